"""The records and look-ups that all steps of the table reader use.

Modules:
    contract           what identifies a link's row, and what a file means
    limits, findings   size limits; errors and warnings with their cells
    questions          the questions about an upload, and what a person has confirmed
    master_data        looks up counterparties, securities and funds
    summary            summarises messages for the preview
"""
