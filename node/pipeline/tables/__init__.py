"""The reader of trade tables in a firm's own layout, for uploads on the page and for clients' links.

Subfolders, in import order:
    base        the contract, limits, findings and questions that all steps use
    columns     the meaning, unit and notation of each column
    documents   JSON, XML and fixed-width files, read as tables
    rows        cells become trades and messages, with their charges and totals
    changes     what rows do to earlier trades: repeat, correct or cancel them
    blotters    a firm's books, from which no message is built

The modules here join those steps. adapters.formats.delimited.table finds a file's header and rows:
    reader, link_file                  read a table, and do so for a link's file; start here
    empty_files                        tells a day without trades from a file that is cut off
    standing_answers, open_questions,  a link's file: the answers given for it, the questions left, and its
    answered_file                      stored form
    row_outlines, changed_trades       outlines of rejected rows; the earlier trades that they change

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
