"""Run the matching versions ("contracts") of canonical/contracts on clients' submissions.

Choosing the version:
    versions, identity               the matching version for an entry; the digest that identifies it
    determinism                      checks that a matching version gives the same results at every node
    deferral, matching_status        entries that wait for a missing matching version, or behind a failed
                                     entry

Matching:
    matcher                          validates submissions and passes them to the matching version
    unsupported_fields               the entries that an earlier version cannot hold, and so skips
    records                          the state of all trades
    colliding_ids                    keeps apart two relationships' halves that have the same id
    submissions                      stores submissions and their outcomes
    agreed_records                   the agreed record that is stored with a result
    entry_judgements                 preserves the status of trades that depended on a destroyed day

Making a result final:
    attester                         signs this node's results for the parties that it acts for
    finality, attestation            hold a result back until both parties' nodes have signed the same

Reporting it:
    outcome_reporter, late_outcomes  queue the answers, copies and instructions for a result; update late ones
    open_change, in_force            pending changes of agreed trades; messages that are in force
    conflict_answers                 corrects answers that the matching's status alone would make untrue
    lone_amounts                     compares an allocation's net amount that the matching does not have
    late_cancellations               answers the cancellation of a cancelled trade as done
    advice                           adds advice to answers: the likely trade, or what to send instead
    ambiguous_matches,               advice for a trade that fits several, or may be meant as a correction
    likely_corrections
    copies                           decides which counterparty messages each party may see
    ended_messages                   finds the statements that end with a change, so that their copies end too
    resend_answer                    answers a resent message with its current status
    rejected_resends                 writes anew what a client has rejected

A FIX allocation report is both a notice and a confirmation, and its sender takes "accepted" to cover both. So
one raw message is one entry. With smaller entries a crash could leave half of it; with larger ones a bad row
would reject its neighbours.

An entry gives one result for each trade that it changes, with an id that every node derives from version,
position and trade. Results by fund would make 42 deliveries for 20 funds, none about the whole trade. A
result compares two sides' messages and belongs to neither, so a client gets an answer: the result as seen
from its own message.
"""
