"""Spreadsheets that people upload on the page, read into the canonical messages that are previewed and sent.

adapters.formats.delimited.table finds the header and the rows, and sheets joins several. layout and proposals
settle the meaning of each column, units its unit, and questions records what the person has confirmed. rows
reads the cells; drafts, rates and charges build the messages; totals checks the stated sums; and changes
compares each trade with what was sent before. preview joins these steps.
"""
