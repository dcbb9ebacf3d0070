"""Governance acts: the votes and signed statements with which members and institutions change the network.

Reading a change of master data:
    master_files, master_lists       read files of changes, and lists of securities and funds
    security_rows                    reads kind and coupon terms from a row of a list of securities
    code_validation                  detects implausible codes
    merger, calendar_extension       complete a change with the known master data
    market_updates                   turns a folder of markets and calendars into votes on what differs
    long_lists                       splits a long list into acts that each fit an entry

Showing the consequences:
    differences, preview             show a change's effect before it is submitted
    removal                          warns before a vote removes the voter, or a server that the ledger needs
    rule_readings                    warns of doubtful signed rules before a vote for a matching version

Signing and submitting:
    signing_base                     gives a signer its next number and current data
    statements, signing_requests     an institution's signed acts; the file that brings it a rule change to
                                     sign
    documents                        the documents that two sides agree on by an act
    admissions                       turns the rules in an admission into such documents
    staff_acts                       staff sign or decline rules
    candidates                       let a new member catch up before the deciding vote
    act_submission                   puts an act on the ledger and waits for its outcome
    decisions, membership            report proposals, decisions, members and institutions

Other entries:
    key_grants                       grant past days to an auditor or an institution's next service provider
    fund_grants, retention           a firm's grant to manage funds; the minimum retention of its records
    desk_statements                  a firm's grant of roles to its provider's desk
    custodian_notes                  instructions and custodians' answers that a command records
"""
