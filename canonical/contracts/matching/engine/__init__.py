"""The engine of matching/6 and later versions, whose guarantees are in docs/auditors/matching.md.

An entry arrives:
    contract, context                   the entry point; the entry's market, clock and rules
    fund_steps                          a message about one fund of a large block needs only an excerpt
    admission, needless                 who may send what; messages about ended ones
    processing, effects                 apply each message, and collect what it has done
    responses, acceptance, lapses       affirmations and rejections; a broker's acceptance as its
                                        confirmation; responses that are overtaken
    reminders, rematch, erasure         a deadline; newly signed rules; destroyed messages

Its statements join a side:
    grouping, references                find the side, also after a replacement
    single_funds                        builds blocks from messages about one fund
    repetition                          counts a fund once that a broker confirms twice

Sides become a trade:
    same_trade                          whether two statements can be one trade, and two prices equal
    pairing                             pairs by reference, else by economics
    lines, line_sets, line_index,       regroup open sides by their equal lines
    line_singles
    affirmed, running_totals            confirmations that are affirmed singly, without an allocation
    late_allocations                    allocations that equal an affirmed trade only later

Execution reports:
    executions, booking, orders         read them, as they are booked, and of several orders
    order_totals, order_shares,         an order's blocks against its report; each block's share; blocks that
    unnamed_blocks                      name no order
    order_pieces                        joins what is left of an order that is sent fund by fund
    order_changes, released_reports     later reports; those of a cancelled trade

An agreed trade changes:
    equal_books                         the four rules: begin here
    drafts, pending                     file requests and their answers
    draft_proofs, draft_gaps,           which new statements join a draft at once, and in whose place
    attribution
    draft_completion, draft_strays      which open statements complete the drafts later
    draft_trial, draft_outcomes, twins  what both firms' drafts make of it, also among equal trades
    changes, single_changes             carry a change out, also of a single fund
    consent, implied_consent            the statement that a consent makes, and the report that it covers
    restatement, supersession           messages that only restate a consent, or that change it
    kept_rules                          moves the trade to corrected rules

The trade is compared and reported:
    parts, trade                        derive each side's parts, and the trade from both sides
    calculation, order_formats          the shared calculation, and each part's order format for its tariff
    comparison, part_comparison,        statuses and differences
    fields, details
    record, consistency, revisions      the agreed record, its invariants, and when it gets a new revision
    trust_bank                          the trust bank's affirmation
    results, disclosure                 what the parties are sent, and which amounts are withheld

All steps use:
    lifecycle                           the transition table
    book, side, statement, draft,       the state
    figures
    links                               a side's order and block numbers, and whether two contradict
    storage                             its stored form; no other module imports versions 1 to 5
    fund_records                        a large open side is stored fund by fund
    features, earlier                   where the versions differ; what only 6 to 8 run

Each module's docstring specifies its decisions under matching/10, in these words:

    party, investor   one of the two firms; the asset manager
    statement         a message with figures, or a consent (`statement`)
    side              one party's statements in force about one trade
    line, part        a fund's quantity and price in one statement; the same in the whole trade
    deal              the direction, ISIN and trade date
    link              a reference to an order, execution, block or trade
    notice            the broker's statement of the block
    report            an execution report (FIX 8, AE), or an allocation report with all funds (FIX AS)
    draft             a party's pending requests about an agreed trade

Each of these questions has one mechanism. Extend it, and add no second one.

Can two statements without a common link be the same trade?
    `same_trade` says so, for grouping and for pairing.
Do an order's blocks fit its execution report?
    `order_totals` compares them, and gives each its share.
Which changes to an agreed trade are pending?
    Each firm's draft. One table (`draft_outcomes`) decides what becomes of both, and
    node.pipeline.history.drafts reads them for the node.
Which changing trade is a new statement about?
    The one for which it has proof (`draft_proofs`), or whose drafts it completes (`draft_completion`).
"""
