"""The format of CSV, TSV and other delimited files, and of Excel workbooks.

The codec, for a file whose layout a mapping states:
    format, settings, layout         the entry point, a client's settings, and the mapping's [layout]
    wrong_file_types                 recognises a PDF or another file that is no table
    dialect                          detects the delimiter and quoting
    sections, rows                   split a very large file into sections, and text into rows
    header, columns                  find the columns, and fit each row to them
    non_trade_rows, row_labels       recognise totals, notes and repeated headers
    cells                            normalises incoming cells, and escapes outgoing ones
    cell_errors, ambiguous_numbers   detect #N/A and the like, and numbers with two readings
    fill_down, shared_values         values that are stated once for several rows, or must be equal in them

Excel workbooks:
    workbook_xls, workbook_file      convert an .xls file; open a workbook
    workbook, workbook_sheet         choose the sheet with the trades; read its rows
    workbook_numbers, workbook_grid  numbers as Excel displays them; cells with their formats

A file of unknown layout:
    unknown_text, grid, grid_cells   read it as cells without meaning
    table                            finds the header, the trades, the totals and the text around them
    recogniser, column_names         decide which column holds which field, by the known names
    hints, leftovers                 the currencies and units that headers state; the text that stays
                                     unexplained
    cell_values, date_patterns       read numbers and dates in the confirmed notation
    sample_table, sketch             reduce a sample for a mapping, and infer how to answer alike

This question has one mechanism. Extend it, and add no second one.

Which column is which?
    The `recogniser` reads headers and values, for trades, securities, SSIs and funds.
"""
