"""Resolves, completes and checks the terms of a mapped trade, whichever format it came in.

trade_reader                       applies a mapping with master data; start here
code_lookup, counterparty_codes    resolve parties, securities and accounts
stated_codes, security_lookup      collect a message's security codes, and resolve them by trade date
trade_rules, market_dates          the signed rules, tax, cycle and clock that cover a trade
defaults, upload_defaults          fill in omitted fields, and cross-check those that are stated twice
stated_charges, block_net          the charges and net amounts that a message states
derived_amounts, derived_interest  derive a missing net amount, unless amount_flags forbid it
bonds, quoted_prices               prices in percent, or as a yield; security_kind tells bonds from shares
self_check, scale                  find figures that contradict each other, or are in another unit
order_formats                      the order format in codes or words, where a tariff depends on it
as_stated                          the sender's symbol, code and preliminary commissions, for copies
"""
