"""Completes and checks what a client's mapping writes: settlement instructions, answers and copies.

instruction_writer                       writes a message for a custodian, or names what does not fit
instruction_values, instruction_address  the values and addresses that its mapping needs
read_back, settlement_read_back          compare the written instruction with the agreed trade
standard_instructions                    reads an instruction by the standard's own field names
native_copies, native_settlement         adjust a copy to its standard, and add settlement chains
firm_names                               names a guest by its name or its sponsor's code
client_dialect                           gives answers and copies the client's own codes and statuses
answer_prices                            gives prices the client's own unit

This question has one mechanism. Extend it, and add no second one.

Which codes does a client read?
    `client_dialect` chooses them.
"""
