"""The sections of Settings about a firm's own data.

Modules:
    funds_view, fund_form     funds
    ssi_view                  SSIs
    people_view               users
    guests_view, guest_rows   guests, from a form or a spreadsheet
"""
