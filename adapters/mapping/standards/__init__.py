"""What is read or written by the standard, whichever mapping a client has.

Modules:
    settlement_annotations              the entry point for chains and conditions
    settlement_parties, stated_chain,   list the parties, build each side's chain, and read the conditions
    stated_conditions
    written_chain                       writes a chain
    execution_reports                   what an execution report says of its order and its fills
    carried_fields, capacities,         the carried fields, the broker's capacity, and order formats
    order_formats
"""
