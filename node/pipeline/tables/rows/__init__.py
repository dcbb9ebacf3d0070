"""From the rows of a table to canonical messages.

Reading a row:
    selection, block_accounts           select the rows that are trades; recognise a block's own row
    rows                                reads the cells; start here
    document_time                       takes the time of a document for its rows' version
    bonds, conversions, order_formats   read a bond's terms, a second currency and order formats
    rates, rounding, charges            work out each fund's charges and net amount

Building trades:
    row_days                            tells the trades of several days apart that have one number
    row_groups, row_keys                group rows into trades, or by their keys
    drafts, totals                      build the messages; check the stated sums

Bad rows:
    short_rows                          tells a row that only names and changes a trade from a footnote
    other_rows                          decides which rows can be trades, and so may stop others
    faulty_rows                         the blocks that a bad row stops
"""
