"""Governance acts: the votes and signed statements with which members and institutions change the network.

statements, master_files    build and sign acts
signing_base                gives a signer its next number and current data
merger, calendar_extension  complete a change with the known master data
differences, preview        show a change's effect before it is submitted
security_rows               reads kind and coupon terms from a row of a list of securities
documents                   the documents that two sides agree on by an act
act_submission              puts an act on the ledger and waits for its outcome
decisions, membership       report proposals, decisions, members and institutions
candidates                  let a new member catch up before the deciding vote
key_grants                  grant past days to an auditor or an institution's next service provider
"""
