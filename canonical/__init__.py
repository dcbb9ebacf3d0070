"""The canonical trade model and the rules that match trades. Pure: no I/O, clock or randomness.

Values and master data:
    base, encoding, schema, problems    immutable values, their bytes, their JSON Schema, and validation
                                        problems
    amounts, currencies                 quantities, prices and money; each currency's decimals
    identifiers, guest_ids, trade_ids   codes with their check digits; guests' pseudonyms; qualified trade ids
    market, calendar, security,         markets, business days, coupon terms, and the links between
    depositories                        depositories

What a firm sends:
    submission, message                 the unit that is accepted or rejected whole; the kinds of message
    derived_references                  the reference of a response that has none of its own
    trade, fund_amounts                 terms, block and funds; the table of a fund's amounts
    chain, conditions                   the parties and conditions of settlement
    capacities, as_stated               a confirmation's capacities; the sender's own codes, for copies

Matching:
    rules, calculation                  the document that two firms sign, and a trade's figures under it
    contracts                           the matching versions
    charges, charge_kinds, fee_text     pair, compare and parse charges
    chain_comparison                    compares two statements of a settlement chain
    diagnosis                           finds why two sides' figures differ
    result, source, agreed              the outcomes, their pointers to messages, and the agreed record

What a firm receives:
    answer, answer_status, answer_text  an outcome as seen from one message, with its status and text
    difference_words,                   describe a difference, or a probable input error
    difference_japanese, advice
    finality                            marks an answer as provisional or withdrawn
    withheld_amounts                    decides which of the counterparty's messages a side may see

After the agreement:
    journal, release                    check the agreed trade and its instructions against the firms' own
                                        messages
    settlement                          instructions, SSIs and custodians' answers

Canonical messages are JSON. CBOR would be a third smaller, but unreadable during an incident, and every
consumer would need a library that sorts alike and tags decimals. Padding hides most of the difference.
Figures are text, since JSON implementations disagree on exact numbers.

A confirmation carries one or more funds. With exactly one, a file's wrong sum would show only after its last
fund. With whole blocks only, each FIX AK would wait for the last.

Canonical values are pydantic dataclasses, at half the cost of models. Rules are models, to tell explicit
values from defaults. Unvalidated objects might have no byte form, and msgspec would be a second definition of
validity. Compiling saved little with mypyc, and nothing with Cython on the 44 busiest modules; the running
code would also not be what the members voted on.

This question has one mechanism. Extend it, and add no second one.

Are two firms' charges the same, and of which kind?
    `charge_kinds` compares them, and names those of unknown kind.
"""
