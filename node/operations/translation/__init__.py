"""Read, write and compare messages without a node, for `import yakujo` and `yakujo map try`.

mappings/        the few directions of shipped mappings that a node has no use for
results          what the three functions return, and their notes
placeholders     stand-ins for the firms, securities and markets that a node has in its master data
senders          which side has sent a message, and the BICs that only a node would check
stated_fields    follows parties and references, of which the canonical layout drops some
stated_amounts   reads and compares the amounts that no matching reads
missing_currency shows a trade that has neither currency nor amounts
native_trade     reads one message by a mapping's field rules
table_trades     reads a table in a firm's own layout
reader           recognises a file, and reads all its messages
losses           compares messages with what is read back from their translation
writer           writes messages as the node writes a client's copies
implied_codes    gives both sides' messages the same firms, funds and securities
compared_trades  describes the trades of a dry run, with their differences
comparison       matches two sides' messages in a dry run
"""
