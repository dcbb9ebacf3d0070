"""Breaks: which trades are open, why, and who must act. Used by the page, the API and commands.

Subfolders, in import order:
    base            the models that the page and the API show, and texts in both languages
    rejections      rejected messages, until they are resent, cancelled or dismissed
    open_trades     why a trade is open, in which words, and with which others it forms a break
    agreed_trades   what is wrong with an agreed trade's settlement
    queue           the items of the work queue, one module for each kind
    touches         the steps that needed a person, and their cures

The modules here join them:
    day_summary         a firm's day and one open trade; start here
    verdicts, outcome   who must act on one trade, and what is agreed and live
    settlement_search   the search by settlement state or by the queue
    book_texts          words a difference between a firm's books and its trades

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
