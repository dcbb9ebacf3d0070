"""Blotters: tables of a firm's books, for a comparison with its trades. No message is built from them.

Modules:
    blotter, book_rows   read a blotter into lines; start here
    blotter_history      applies cancelled and amended rows
    blotter_gaps         detects an incomplete export
"""
