"""The columns of a table: what each means, and how its cells are written.

The table:
    source, sheets                   the kind of file; several sheets as one
    notes, terms                     what the text around the table states, and the terms of the whole file
    complete_rule                    completes a contract that lacks its key or constants
    stated_master_data               stands in for master data where there is no node

The meaning of each column:
    layout, meanings, declarations   the confirmed layout, the possible meanings, and how a column's cells
                                     are written; start here
    proposals, column_guess,         propose meanings from names, values and master data
    open_columns
    heading_words, ssi_headings      the headings of trade numbers, times and SSIs
    amounts, action_codes            infer amounts from their sums, and codes from a sample
    column_doubts, unread            find the meanings that are not proved; watch the text that is not read

The headings that are recognised are in adapters.formats.delimited.column_names.

Units and notation:
    units, currencies                settle each column's unit, and each row's currency
    date_orders                      checks the order of day and month against the file's own dates
    quantity_signs                   asks what a negative quantity means
"""
