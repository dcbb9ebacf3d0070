"""Convert one value between a client's text and its canonical form.

Modules:
    converter, converters, field_checks   the interface, the fixed set, and those that only check; start here
    human_input, machine_values           values as people and programs write them
    fund_money, signs                     amounts, and signed numbers
    security_codes, market_names,         codes of securities, markets and agents
    participant
    free_text, reasons                    remarks, and an MT509's reasons as one remark
    custodian_statuses                    a custodian's statuses
    settling_chain, cash_party            write ISO 20022 settlement and cash parties
    short_references                      aliases of long references
"""
