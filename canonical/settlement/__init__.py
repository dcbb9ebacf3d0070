"""Settlement of agreed trades: instructions to custodians, and their responses.

Pure, like all of canonical.

Each side's settlement details:
    agreed, annotations,              what the two sides' messages state
    carried_fields
    standing_details, disclosed_ssis  the SSI that applies; the one that a firm discloses to its counterparty
    places, participants, conditions  each side's depository, agents' numbers there, and the conditions
    approved_details, disputes        compare a firm's details with its SSI, and with the counterparty's
                                      version
    would_fail                        finds what would make the trade fail, and who must correct it

The instruction:
    instruction, identifiers          one fund's instruction, with its UTI and reference
    quantity_type, breakdown          units or face amount; the amounts that add up to the settlement amount
    plan, next_step                   decide a fund's next messages to its custodian
    position                          the rule that a custodian never holds more than was traded

The custodian's answers:
    answer, markers, reason_words     an answer, further facts about it, and its reason codes in words
    statement                         what a line of a statement adds to earlier answers
    lifecycle                         the instruction's state machine
    cancellation_reasons,             whether anything can still settle after a cancellation
    cancelled_part
    reconciliation                    compares confirmations with the instruction, and counts what has settled
    allegement, allegement_ties       a counterparty's instruction that the custodian reports; its trade

Each of these questions has one mechanism. Extend it, and add no second one.

Where does each side settle?
    `places` decides, by the BICs and links in canonical.depositories.
Can anything settle after a custodian's "cancelled"?
    The table in `cancellation_reasons`. If so, the `lifecycle` keeps the instruction live until a person ends
    it.
"""
