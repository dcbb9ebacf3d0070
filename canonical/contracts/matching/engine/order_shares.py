"""Puts an order's execution report, or each block's share of it, on the broker's sides (`ORDER_TOTALS`)."""

from collections.abc import Iterable
from dataclasses import replace

from canonical.contracts.matching.engine.admission import reject
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.executions import list_reports
from canonical.contracts.matching.engine.lifecycle import Phase
from canonical.contracts.matching.engine.links import is_other_order
from canonical.contracts.matching.engine.order_totals import (
    Block,
    Order,
    find_order,
    find_report,
    find_share,
    get_confirmed_date,
    get_date,
)
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.single_funds import absorb_side
from canonical.contracts.matching.engine.statement import (
    CONSENT_KINDS,
    Adjustment,
    Reason,
    SharedReport,
    Statement,
)
from canonical.contracts.matching.engine.storage import (
    Header,
    Values,
    group_links,
)
from canonical.identifiers import LinkKind
from canonical.message import Kind, Role
from canonical.problems import Rule
from canonical.source import Source


def share_report(order: Order) -> None:
    """Give each block its share of a report that they add up to, or else the open ones all of it."""
    book, booked = order.book, order.booked
    is_waiting = order.is_dormant and not all(one.report for one in booked)
    if not order.fits() or is_waiting:
        if order.is_shared:
            _withdraw_shares(order)
        return
    if len(booked) == 1 and not booked[0].side.is_locked:
        _give_whole(order, booked[0])
        return
    if len(booked) == 1 and not order.is_shared:
        return
    brokers = [one.broker or _open_broker_side(book, one.side) for one in booked]
    spare = [one for one in order.holders if one not in brokers]
    shares = [_build_share(order, one) for one in booked]
    _place(order, dict(zip(brokers, shares, strict=True)))
    for side in spare:
        _drop_report(book, side, brokers[0])


def _open_broker_side(book: Book, investor: TradeSide) -> TradeSide:
    side = book.open_extra_side(Role.BROKER, investor.terms)
    book.pair(side, investor)
    return side


def _build_share(order: Order, block: Block) -> Statement:
    """Build a block's share. One that still holds stays as it is, also if it came with an earlier report."""
    old, latest, figures = block.report, order.report, block.figures
    assert figures is not None, "only a booked block has a share"
    if old is not None:
        kept = old.with_adjustments(tuple(one for one in old.adjustments if one.shared is None))
        stated = kept.header.block or {}
        if block.side.is_locked or (
            all(stated[name] == figures[name] for name in ("quantity", "price"))
            and kept.header.terms.settlement_date == get_date(block)
        ):
            return kept
    terms, dates = latest.stated.terms, set(map(get_date, order.booked))
    if block.broker and block.broker.is_locked:
        terms = block.broker.terms
    elif (own := get_confirmed_date(block)) and terms.settlement_date in dates and own >= terms.trade_date:
        terms = terms.model_copy(update={"settlement_date": own})
    share = {name: figures[name] for name in ("quantity", "price", "currency")}
    header = latest.stated.model_copy(update={"terms": terms, "block": share})
    return Statement(header, (), (), latest.settlement)


def _withdraw_shares(order: Order) -> None:
    """Compare the open blocks with the whole report again. The last one has it to itself."""
    book, holders = order.book, order.holders
    kept = [one.broker for one in order.booked if one.broker and one.report] or holders[:1]
    if len(kept) == 1 and not kept[0].is_locked:
        _set_report(book, kept[0], order.report)
        _register(book, order.report.source, kept[0])
    else:
        shares = {one: report for one in kept if (report := find_report(one))}
        _place(order, shares, whole=order.executed)
    for side in (one for one in holders if one not in kept):
        _drop_report(book, side, kept[0])


def _give_whole(order: Order, block: Block) -> None:
    """Let an order's only block have its report. An allocation that is alone gets it by pairing."""
    book, broker = order.book, block.broker
    if block.report and order.is_shared:
        _withdraw_shares(order)
    elif broker is not None and block.report is None:
        holders = order.holders
        _set_report(book, broker, order.report)
        _register(book, order.report.source, broker)
        for side in holders:
            _drop_report(book, side, broker)


def _place(order: Order, shares: dict[TradeSide, Statement], whole: Values | None = None) -> None:
    """Put shares on their sides, each with the latest report. whole: the block of the open ones instead."""
    latest = order.report
    shared = SharedReport(
        latest=latest.stated,
        settlement=latest.settlement,
        sides=tuple(one.id for one in shares),
        is_dormant=order.is_dormant or None,
    )
    for side, share in shares.items():
        block = None if side.is_locked or _is_reduced(side) else whole
        note = Adjustment(reason=Reason.SHARED, by=latest.source, block=block, shared=shared)
        others = (one for one in share.adjustments if one.shared is None)
        _set_report(order.book, side, share.with_adjustments((*others, note)))
    _register(order.book, latest.source, *shares)


def _is_reduced(side: TradeSide) -> bool:
    """Return whether a block follows an agreed change of single funds, which leaves the others agreed."""
    return side.content.summed_quantity is not None and side.was_agreed


def _set_report(book: Book, side: TradeSide, new: Statement) -> None:
    old = find_report(side)
    if old is None or (old.stated, old.adjustments) != (new.stated, new.adjustments):
        if old is None or old.header.block != new.header.block:
            side.content.summed_quantity = None
        book.restate(side, (*(one for one in side.statements if one is not old), new))


def _register(book: Book, report: Source, *holders: TradeSide) -> None:
    """Keep a report in force, under a side that has it. The end of one block's trade does not end it."""
    record = book.register.find(report.author, report.reference, report.kind)
    if record is None:
        return  # it is a request that is only tried out
    if all(record.half != one.id for one in holders):
        mention = f"{report.author}/{report.reference}"
        holders[0].mentions = tuple(dict.fromkeys((*holders[0].mentions, mention)))
        book.touch(holders[0])
        book.register.store(record.model_copy(update={"half": holders[0].id, "live": True}))
    elif not record.live:
        book.register.reinstate(report)


def _drop_report(book: Book, side: TradeSide, heir: TradeSide) -> None:
    """Take the report from a side that books nothing of it."""
    report = find_report(side)
    book.restate(side, [one for one in side.statements if one is not report])
    if not side.headers:
        book.unpair(side)
        absorb_side(book, heir, side)


def follow_changes(book: Book, side: TradeSide, latest: Statement | None = None) -> None:
    """Bring the share of a trade that is being amended in line with its block, or with a later report."""
    broker = book.find_by_role(side, Role.BROKER)
    order = find_order(book, broker, latest) if broker and find_share(broker) else None
    block = next((one for one in order.blocks if one.broker is broker), None) if order else None
    if order is None or broker is None or block is None or block.report is None:
        return
    fits = block.figures is not None and order.fits()
    share, old = _build_share(order, block) if fits else block.report, find_share(broker)
    assert old is not None, "the side has a share"
    shared = replace(old, latest=order.report.stated, settlement=order.report.settlement)
    whole = None if fits or (latest is None and _is_reduced(broker)) else order.executed
    note = Adjustment(reason=Reason.SHARED, by=order.report.source, block=whole, shared=shared)
    others = (one for one in share.adjustments if one.shared is None)
    _set_report(book, broker, share.with_adjustments((*others, note)))


def is_left_out(book: Book, side: TradeSide, latest: Statement) -> bool:
    """Return whether a later report has nothing left for a side's block."""
    order = find_order(book, side, latest)
    return order is not None and order.leaves_out(side)


def rejoin_reports(
    book: Book, side: TradeSide, cancelled: Iterable[Statement], new: Statement | None
) -> None:
    """Give a block that a draft states anew the reports that the draft has cancelled with it.

    new: a further report, which adds to those of other orders, and takes the place of its own order's.
    """
    names, kept = group_links(new.stated.links) if new else {}, list[Statement]()
    for one in cancelled:
        if new is not None and not is_other_order(names, group_links(one.stated.links)):
            book.register.retire(one.source)
        elif book.register.list_in_force(Role.BROKER, one.source.reference):
            kept.append(one)
    if kept:
        book.restate(side, (*kept, *side.statements))
    if new and any(is_other_order(names, group_links(one.links)) for one in list_reports(side.headers)):
        side.content.is_combined = True


def check_unshared(side: TradeSide, field: str, withdrawn: Source) -> None:
    """Reject one block's message about a report of several, which could reach the wrong trade."""
    shared, report = find_share(side), find_report(side)
    if shared is not None and report is not None and withdrawn in (shared.latest.source, report.source):
        text = "this report covers several blocks: correct the report, or change this block's own messages"
        raise reject(field, withdrawn.reference, Rule.NOT_ALLOWED, text)


def is_bust(side: TradeSide, cancelled: Header) -> bool:
    """Return whether a side has lost an execution, and its other messages would hide that.

    It is the side's only execution, or one of those that are confirmed at their common average.
    """
    executions = group_links(cancelled.links).get(LinkKind.EXECUTION)
    if cancelled.source.kind is not Kind.EXECUTION_NOTICE or not executions:
        return False
    stated = (link for one in side.headers if one.source.kind not in CONSENT_KINDS for link in one.links)
    is_only = all(one in executions for one in group_links(tuple(stated)).get(LinkKind.EXECUTION, ()))
    if not (is_only or side.content.is_combined):
        return False
    return side.phase is Phase.AMENDING or bool(side.lines)
