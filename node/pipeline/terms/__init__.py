"""Resolves, completes and checks the terms of a mapped trade, whichever format it came in.

Start here:
    trade_reader                         applies a mapping with master data and the signed rules

Parties, securities and orders:
    code_lookup, counterparty_codes      resolve parties, securities and accounts
    party_fields, further_parties        the fund and asset manager that an MT or ISO 20022 message names
    several_firms, several_orders        reject two counterparties; link all named orders
    stated_codes, security_lookup        collect a message's security codes, and resolve them by trade date

Terms and prices:
    trade_rules, market_dates            the signed rules, tax, cycle and clock that cover a trade
    order_formats                        the order format in codes or words, where a tariff depends on it
    defaults, upload_defaults            fill in omitted fields, and cross-check those that are stated twice
    security_kind, bonds, quoted_prices  tell bonds from shares; read prices in percent, or as a yield

Amounts:
    mapped_figures                       arithmetic on figures that are not validated yet
    tax_lots                             sums an account that a FIX allocation lists once for each lot
    stated_charges, block_net            the charges and net amounts that a message states
    fix_amounts, partial_amounts         what FIX tag 381 covers; an MT514 with too few amounts to compare
    derived_amounts, derived_interest,   derive a missing net amount, unless the message's flags forbid it
    amount_flags
    tariff_amounts                       the amounts that the signed tariff gives for a message's funds
    agent_numbers                        one form for a settlement agent that is named by its number
    as_stated                            the sender's symbol, code and preliminary commissions, for copies

Checks:
    self_check, scale                    find figures that contradict each other, or are in another unit
    lone_differences                     compares a confirmed fund with its allocation's lone amounts
    block_gross                          compares a block's gross amount with its price and its funds
    percent_as_rate, minor_units         a percentage that is sent as a rate; an unreadable code of a minor
                                         unit

Each of these questions has one mechanism. Extend it, and add no second one.

Which firm does a code name?
    `counterparty_codes` reads the client's own codes first, and `code_lookup` finds the rest in master data.
Which fund and asset manager does an MT or ISO 20022 message name?
    `party_fields` lists the fields, and `further_parties` decides.
"""
