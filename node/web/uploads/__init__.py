"""Spreadsheets that people upload on the page, read into the canonical messages that are previewed and sent.

table finds the header and the rows. layout and proposals settle the meaning of each column, and questions
records what the person has confirmed. rows reads the cells, drafts and charges build the messages, totals
checks the stated sums, and changes compares each trade with what was sent before. preview joins these steps.
"""
