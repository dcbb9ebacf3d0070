"""Spreadsheets that people upload on the page: their storage, preview, changes and approval.

This question has one mechanism. Extend it, and add no second one.

Which rejected rows are read again once a firm has answered a question about its table?
    `stopped_files` decides. A link's file is stored with the answers (node.pipeline.tables.answered_file)
    that apply to it.
"""
