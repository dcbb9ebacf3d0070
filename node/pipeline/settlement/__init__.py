"""Settlement: instruct custodians of agreed trades, once and in order, and track their responses.

Planning a trade's instructions:
    instructor, attempts                  instruct each fund of a final trade, atomically; start here
    final_results, facts, records         load the result to follow, the facts, and the earlier instructions
    trade_side                            the facts that all funds of one side share
    instructing_range,                    when a firm instructs, through which custodian, and which funds by
    custodian_coverage, manual_funds      other means
    kind_evidence, own_indicators         the kind of security, and the indicators that a firm adds

Completing the details:
    ssi_enrichment, provisional_ssis      fill blanks from SSIs, and choose again once the market is known
    missing_details, ssi_gaps             the details that a trade lacks, and those that a firm's SSIs lack
    ssi_disclosure                        asks the counterparty for details, and answers it

Checks that can hold an instruction:
    checks, holds                         the one list of checks; the held messages with their reasons
    release_gate, party_check             the parties' own messages must prove figures, parties and conditions
    conflicts, answered_conflicts         a firm's own message contradicts the trade; the firm's answer
    position_check, rebookings,           the position rule, and the instructions that a trade may rebook
    contested_trades, order_budget        or may double
    advance_answers                       "is this a further trade?", as answered with the affirmation
    outdated_details                      either firm's SSI has changed since its message
    guest_details                         the details differ from a guest's approved SSI
    profile_needs, closed_days            the depository needs a missing detail; the market is closed
    late_releases                         the firm may have instructed by hand

Sending:
    due_work                              does the work of one cause in bounded portions, firm by firm
    ssi_changes                           the instructions that a change of SSIs concerns
    due_messages                          the messages that have no dispatch record yet
    dispatch, dispatch_record,            decide to send or hold, record it on the ledger, and queue the
    dispatch_reader                       message from there
    notes, in_transit                     the records that a firm's providers share; dispatched but
                                          undelivered messages
    queued_instructions, withdrawals      check an instruction when its link takes it, or take it back
    queued_copies                         the same check for a third party's copies of agreed trades
    dismissals, obsolete_instructions     instructions that must not be sent, or not again

Following an instruction:
    network_reports, custodian_responses  apply SWIFT's reports and custodians' answers
    allegements                           keeps custodians' settlement allegements, which only the queue reads
    routine_answers                       recognises the answers that change no plan
    on_hold, silent_custodians            instructions on hold at a custodian; unanswered cancellations
    contradictions, decisions             instructions that a later SSI or message contradicts; users'
                                          decisions
    fund_status, remainders               each fund's status, and what is left after it settled on other terms

After a restore, move or upgrade:
    recovery                              decides which messages go out again
    quarantine, pairing                   a node that may have lost the ledger's end; the references that
                                          custodians have from it
    moved_firms                           passes the sending from one node to another
    inherited_instructions,               compare instructions from before 0.5.0 with the agreed records
    upgrade_review

Each of these questions has one mechanism. Extend it, and add no second one.

What does a custodian get next?
    `facts` loads, the pure plan (canonical.settlement.plan) decides, and the `instructor` records.
How does a held instruction get the counterparty's details?
    `ssi_disclosure` asks by a clearance and answers from approved SSIs. `ssi_enrichment` fills the blanks.
Is an instruction held?
    One list of `checks`, with the release check (canonical.release.check) and the position rule
    (canonical.settlement.position). A clearance (node.pipeline.trade_notes.clearance) ends a hold for both
    sides; an affirmation can answer in advance (`advance_answers`).
May a queued instruction still leave?
    `queued_instructions` repeats the plan and the checks. One that fails is withdrawn and planned anew.
May a firm have instructed a late trade by hand?
    `late_releases` finds the cause, asks by a clearance, and reads the answer. New rules reach open trades by
    a rematch (canonical.contracts.matching.v6.rematch).
Was an instruction sent before a restore or takeover?
    `dispatch` puts each decision on the ledger, and `dispatch_reader` queues the message from there.
Does a custodian's answer change anything?
    `routine_answers` decides it for the plan, the index and the match workers.
"""
