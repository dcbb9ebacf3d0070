"""The models of a mapping file.

Modules:
    rules                    the rules that link native and canonical fields; start here
    parts_rule, table_rule   the rules for multi-part messages and for tables
    fills                    tells a partial fill from a whole order
    tax_default              tells a stated tax from a default one
    inheritance              merges a file with the one that it extends
    diagnostics              collects all errors with their lines
"""
