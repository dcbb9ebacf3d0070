"""The code of matching/6 and later versions, whose guarantees are in docs/auditors/matching.md.

The modules, in the order of an entry:

    contract, admission, needless        the entry points; who may send what; messages about ended ones
    processing, effects, lapses          the effect of each message
    drafts, draft_claims, attribution    which messages ask to change an agreed trade
    draft_trial, draft_outcomes, twins   what both firms' drafts make of it
    changes, consent, supersession       carrying a change out; the statement that a consent makes
    grouping, pairing, single_funds      which messages make one side, and which sides make one trade
    lines, line_singles, affirmed        regrouping open sides by their equal lines
    executions, orders, booking          execution reports: of several orders, and as they are booked
    order_totals, order_changes          an order's blocks against its report; later reports
    trade, calculation                   the trade as derived from both sides; the shared calculation
    comparison, fields, details          statuses and differences
    record, consistency, revisions       the agreed record, its invariants, and the trust bank's affirmation
    results, disclosure                  what the parties are sent
    reminders, rematch                   the entries that a node submits: at a deadline, and for new rules

All of them use `lifecycle` (the transition table) and the state: `book`, `side`, `statement`, `draft`,
`links` and `figures`. Only `storage` imports versions 1 to 5. `features` lists where the versions differ,
and the folder `earlier` has what only 6 and 7 run.

Each module's docstring specifies its decisions under matching/8, in these words:

    party, investor   one of the two firms; the asset manager
    statement         a message with figures, or a consent (`statement`)
    side              one party's statements in force about one trade
    line, part        a fund's quantity and price in one statement; the same in the whole trade
    deal              the direction, ISIN and trade date
    link              a reference to an order, execution, block or trade
    notice            the broker's statement of the block
    report            an execution report (FIX 8, AE), or an allocation report with all funds (FIX AS)
    draft             a party's pending requests about an agreed trade
"""
