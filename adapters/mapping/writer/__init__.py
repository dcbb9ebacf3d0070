"""Write a canonical object as native fields.

Modules:
    write       applies the rules; start here
    fee_kinds   fees that the mapping does not name
"""
