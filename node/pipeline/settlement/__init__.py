"""Settlement: instruct custodians of agreed trades, once and in order, and track their responses.

Subfolders, in import order:
    records    what the store and the ledger keep: instructions, holds, due work and users' decisions
    details    the SSIs and indicators that complete an instruction
    checks     the reasons to hold an instruction
    dispatch   plan each fund's instruction, and send or hold it; start at `instructor`
    status     custodians' answers, and each fund's status
    recovery   after a restore, move or upgrade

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
    a rematch (canonical.contracts.matching.engine.rematch).
Was an instruction sent before a restore or takeover?
    `dispatch` puts each decision on the ledger, and `dispatch_reader` queues the message from there.
Does a custodian's answer change anything?
    `routine_answers` decides it for the plan, the index and the match workers.
"""
