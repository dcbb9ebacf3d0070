"""The mapping engine: translates between clients' native fields and canonical messages, both ways.

Loading a mapping:
    file, inheritance                    load the file, and merge it with the one that it extends
    rules, rule_base, paths              the models of rules, and the syntax that addresses a field
    currency, parts_rule, table_rule     the rules for the currency, for multi-part messages and for tables
    check, diagnostics                   validate it, and collect all errors with their lines

Reading a message:
    mapping                              the entry point, for both directions
    objections                           decides which of the format's findings matter
    read                                 applies the rules
    fast_read, plan, steps               the same for a valid message, by steps compiled for its shape
    multipart, shared_values             merge the parts of a submission, which must not contradict each other
    fills                                tells a partial fill from a whole order
    replaced_allocations                 pairs a replacement's allocations with the earlier ones
    bond_terms, second_currency          complete a bond's terms, and an amount in another currency
    stated_amounts, tax_default          tell stated amounts and taxes from absent or default ones
    custodian, custodian_statuses        read a custodian's answer and its statuses

Converting a value:
    converter, converters, field_checks  the interface, the fixed set, and those that only check
    human_input, machine_values,         values as people and programs write them
    spelling_variants
    fund_money, price_units, signs       amounts, prices in percent or pence, and signed numbers
    security_codes, market_names,        codes of securities, markets, order formats and agents
    order_formats, participant
    free_text, reasons                   remarks, and an MT509's reasons as one remark

Reading by the standard, whichever mapping has read the trade:
    settlement_annotations               the entry point for chains and conditions
    settlement_parties, stated_chain,    list the parties, build each side's chain, and read the conditions
    stated_conditions
    execution_reports                    what an execution report says of its order and its fills
    carried_fields, capacities           the carried fields, and the broker's capacity

Rejecting what would be lost or misread:
    field_readers, rule_coverage         find the fields that the rules read
    field_classes, material_fields,      decide whether a standard's unread field may pass
    descriptive_fields
    unread_content, cancel_signals       an unread cancellation, record or fund in a client's own layout
    contradictions                       two values where only one can count
    canonical_errors                     reports a violation of the canonical model at the client's field

Writing:
    write                                turns a canonical object into native fields
    reconstruct                          rebuilds a native message's top-level fields
    written_chain, settling_chain,       write settlement and cash parties
    cash_party
    fee_kinds, short_references          fees that the mapping does not name; aliases of long references

For a trace:
    unread_values                        an unread term, amount or status in such a layout
    unused_fields, losses                the fields that were ignored; the content that a format cannot carry

In the shipped FIX and ISO 20022 mappings, a client requests the shared calculation from the intermediary.
Those messages pass stock dictionaries, and cannot be mistaken for the broker's figures. The alternatives
fail:

- `626=2` is how every asset manager without figures allocates, also where there is no commission table.
- ConfirmationRequest is answered by AK, which binds, and a copy of setr.027 would be booked.
- P has no amounts, and nobody validates free text.

FIX designed this request for give-ups, so a broker's engine may not expect an AS. It gets one only on
request, or if its rules propose figures. setr.044 has fees and net amount only as text.
"""
