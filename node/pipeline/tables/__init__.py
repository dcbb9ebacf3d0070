"""The reader of trade tables in a firm's own layout, for uploads on the page and for clients' links.

From a file to a table, whose header and rows adapters.formats.delimited.table finds:
    reader, link_file                  join all steps, and do so for a link's file; start here
    source, documents, sheets          the kind of file; documents read as tables; several sheets as one
    empty_files                        tells a day without trades from a file that is cut off
    short_rows                         tells a row that only names and changes a trade from a footnote
    limits, findings                   size limits; errors and warnings with their cells
    master_data, stated_master_data    look up counterparties, securities and funds, with or without a node

The meaning of each column:
    meanings, layout, declarations     the possible meanings, the confirmed layout, and how a column's cells
                                       are written
    proposals, column_guess,           propose meanings from names, values and master data
    open_columns
    heading_words, ssi_headings        the headings of trade numbers, times and SSIs
    amounts, action_codes              infer amounts from their sums, and codes from a sample
    column_doubts                      finds the meanings that are not proved
    units, currencies                  settle each column's unit, and each row's currency
    date_orders                        checks the order of day and month against the file's own dates
    quantity_signs                     asks what a negative quantity means
    notes, terms                       what the text around the table states, and the terms of the whole file

Questions:
    questions                          the questions about an upload, and what a person has confirmed
    standing_answers, open_questions,  a link's file: the answers given for it, the questions left, and its
    answered_file                      stored form

From rows to messages:
    selection, block_accounts          select the rows that are trades; recognise a block's own row
    rows, unread                       read the cells, and watch the text that is not read
    document_time                      takes the time of a document for its rows' version
    bonds, conversions, order_formats  read a bond's terms, a second currency and order formats
    rates, rounding, charges           work out each fund's charges and net amount
    row_days                           tells the trades of several days apart that have one number
    row_groups, drafts                 group rows into trades, and build the messages
    totals, summary                    check the stated sums; summarise for the preview
    other_rows                         decides which rows can be trades, and so may stop others
    faulty_rows, row_outlines          the blocks that a bad row stops; outlines of rejected rows

What rows do to earlier trades:
    verdicts, contract                 the decision table, on the terms of a link's contract
    complete_rule                      completes a contract that lacks its key or constants
    identity, earlier_trades,          whole trades: join a file's versions, and compare the last with what
    sent_trades                        was sent
    changed_trades                     the earlier trades that faulty rows change, and the rows' versions
    row_keys, keyed_rows               rows with keys: group them, and carry them to the step that has the
                                       store
    row_history, sent_blocks,          compare each keyed row with what was sent, and rebuild its block
    block_rows
    row_versions, fill_marks           order changes by a version column; tell a resend from a further fill
    trade_figures, outdated_versions   for both kinds: the figures to compare, and whether a row is an old one

Blotters, from which no message is built:
    blotter, book_rows                 read a firm's books into lines
    blotter_history, blotter_gaps      apply cancelled and amended rows; detect an incomplete export

Each of these questions has one mechanism. Extend it, and add no second one.

Which trades does a table hold?
    One `reader` serves the page, `client add` and links.
How is a cell written, and what does a bad row stop?
    A column's declaration (`declarations`) is applied before any cell is read. `other_rows` decides whether a
    bad row can be a trade, and `faulty_rows` then finds the blocks that it may belong to.
What do a table's rows do to earlier trades?
    One decision table (`verdicts`), for whole trades and for keyed rows
    (node.pipeline.inbound.keyed_changes). The page asks about a verdict; a link acts or rejects.
"""
