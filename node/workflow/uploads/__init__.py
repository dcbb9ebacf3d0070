"""Spreadsheets that people upload on the page: their storage, preview, changes and approval.

Each of these questions has one mechanism. Extend it, and add no second one.

How does a user correct a rejected message of any format?
    `rejected_cells` shows its values, `corrections` decides whether the changed ones may be sent,
    `edit_effects` says what they change, and `correction_preview` takes them through an upload's preview
    and approval.
Which rejected rows are read again once a firm has answered a question about its table?
    `stopped_files` decides. A link's file is stored with the answers (node.pipeline.tables.answered_file)
    that apply to it.
"""
