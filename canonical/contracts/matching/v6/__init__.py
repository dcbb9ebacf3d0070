"""matching/6, as specified in docs/matching.md. In the order in which an entry passes through it:

    contract, admission                  the entry points; who may send what, and references
    processing, changes, lapses          the effect of each message; amendments and cancellations by consent
    pending, attribution                 unanswered requests; the trade that a message about one fund is for
    consent, supersession                the statement that a consent makes, and later changes to it
    grouping, pairing, single_funds      which messages make one side, and which sides make one trade
    executions, orders, booking          execution reports: of several orders, and as they are booked
    trade, calculation                   the trade as derived from both sides; the shared calculation
    comparison, fields, details          statuses and differences
    record, consistency, revisions       the agreed record, its invariants, and the trust bank's affirmation
    results, disclosure, reminders       what the parties are sent

All of them use `lifecycle` (the transition table) and the state: `book`, `side`, `statement`, `links` and
`figures`. Only `storage` imports earlier versions. Later versions run this code too, with their `features`.
"""  # noqa: D400 - the summary introduces a table
