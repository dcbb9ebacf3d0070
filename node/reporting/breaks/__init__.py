"""Breaks: which trades are open, why, and who must act. Used by the page, the API and commands.

Why a trade is open:
    day_summary, models                   a firm's day and one open trade, and their models; start here
    open_trade_reader, open_trade         read the facts about open trades
    reasons                               classifies why a trade is open, and who must act
    corrections, duplicates,              corrections sent as new trades, duplicates, and funds that a side
    rejected_funds                        has rejected
    overruled_trades                      messages that stay open after their firm has confirmed other figures
    mismatch_cause, net_remainder,        a mismatch's cause, what it leaves unexplained, and departures from
    signed_tariff                         the tariff
    counterparty_timing, backlog, delays  waits for the counterparty, for unread messages, and after an
                                          internal error
    causes, break_groups                  group open trades into breaks

Rejected messages:
    rejections, unlinked_rejections       those that belong to an open trade, and the others
    unresolved_rejections                 tracks each until it is resent, cancelled or dismissed
    resubmissions, rejected_changes,      resolve one by a resend, an accepted change, or an answer on the
    continued_rejections                  page
    answered_objections                   those for which a conflict stands
    earlier_rejections                    outlines those that have no stored outline

Agreed trades:
    trade_settlement, settlement_search   a trade's settlement state, and the search by it or by the queue
    settlement_exceptions,                what is wrong with an instruction; trades that would fail
    settlement_fails
    ssi_holds, unproven_trades,           holds for SSIs; trades that fail the release check; money without an
    uninstructed_money                    instruction
    unknown_answers                       custodians' answers about no known instruction
    recalculations, due_revisions         what corrected rules or calendars ask of a trade

The work queue:
    queue_models, queue_item_builder      an item, with its deadline, market and amount
    queue_items                           breaks and rejected messages
    waiting_items, incomplete_items       messages that wait for a code, or for their other parts
    lost_message_items                    messages that never arrived, and the trades that they may concern
    settlement_queue                      collects all settlement items
    settlement_items, unsettled_items     instructions that are held, failing or overdue
    position_items, conflict_items        questions that hold a trade; contradictions of a firm's own message
    ssi_items, statement_items            instructions that new SSIs contradict; lines that may settle twice
    allegement_items, allegement_funds    custodians' settlement allegements, and the funds that fit them
    revision_items, relationship_items    trades that corrected rules would change; proposed or ended
                                          relationships
    assignments, dismissals               items that a user has assigned or dismissed
    verdicts, outcome                     who must act on one trade, and what is agreed and live

Touches, the steps that needed a person, and their cures:
    touch_causes, touches                 define a touch, and list a firm's
    message_touches, trade_touches,       find them in messages, results, instructions and open settlement
    settlement_touches, open_touches      items
    cures, cure_advice                    the cure of each cause, and the advice that applies
    rounding, rule_offers                 the tolerances and rule changes that would end a cause

Texts:
    bilingual_text, values                a text in both languages; a formatted value
    break_texts, fail_texts               why a trade is open, or would not settle
    problem_texts, japanese_problems      a rejected message's problems
    correction_terms, correction_rows     a correction in the firm's own words and file format
    book_models, book_texts               differences between a firm's books and its trades

Each of these questions has one mechanism. Extend it, and add no second one.

Who must act on a trade, by when, and why?
    `verdicts` reads it from the trade's queue items. `settlement_queue` lists those of agreed trades, and
    `mismatch_cause` gives a break its cause.
What needed a person?
    `touches` derives it from the store's history, and node.reporting.stats.touch_figures ranks it.
What ends a cause?
    The table in `cures`. node.web.api.cure_offers lists them for Today, and `rounding` alone decides
    whether a break gets a tolerance. Cures and terms share one rounding term
    (node.core.rules.rounding_term).
"""
