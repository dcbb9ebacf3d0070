"""The work queue's items for custodians' settlement allegements.

An allegement is tied anew at each reading, so it may come before its trade, its instruction or its match.
"""

import sqlite3
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import lru_cache, partial
from typing import Any, Final

from canonical.amounts import plain
from canonical.settlement.allegement import AllegementReport
from canonical.settlement.allegement_ties import AllegedFund, FundState, list_matches, select_ties
from canonical.settlement.lifecycle import State
from canonical.settlement.next_step import Standing
from canonical.settlement.reason_words import CONFIRMED_FIELDS, value_in_words
from canonical.settlement.statement import ReportTime
from node.core.store.archived_days import skip_if_unreadable
from node.core.store.position_reader import list_position_keys
from node.pipeline.settlement.records.records import find_instruction, load_instructions
from node.pipeline.settlement.status.allegements import count_removed, list_outstanding, name_allegement
from node.pipeline.settlement.status.fund_status import build_fund_status
from node.pipeline.trade_view.store_snapshot import StoreMarks, StoreSnapshot
from node.reporting.breaks.agreed_trades.allegement_funds import AllegedFundFinder
from node.reporting.breaks.agreed_trades.settlement_fails import CUSTODIAN
from node.reporting.breaks.base.bilingual_text import join_words, words
from node.reporting.breaks.base.dismissals import build_item_key, filter_dismissed
from node.reporting.breaks.base.models import WaitsFor, Words
from node.reporting.breaks.base.queue_models import ColumnValues, QueueCause, QueueItem
from node.reporting.breaks.base.values import format_value
from node.reporting.breaks.queue.queue_item_builder import QueueItemBuilder
from node.reporting.trade_index.trades import IndexedTrade

ALLEGEMENT_GROUP: Final = "allegement"  # followed by a digest of the custodian and the finding
_NAMED_MAX: Final = 5  # trades in one title
_COLUMNS: Final = {"amount": "net", **{one: one for one in ("quantity", "trade_date", "settlement_date")}}
_FINDINGS: Final = {
    FundState.UNAGREED: "unagreed",
    FundState.UNWRITTEN: "unwritten",
    FundState.SURPLUS: "surplus",
    State.HELD: "held",
    State.WRITTEN: "undelivered",
    State.REFUSED_BY_NETWORK: "rejected",
    State.REJECTED: "rejected",
    State.CANCELLATION_REQUESTED: "cancelled",
    State.CANCELLED: "cancelled",
}


class AllegementItems:
    """Lister of one firm's allegements. Not thread-safe.

    Those that a match has ended are skipped until an instruction in its position is added or answered.
    """

    def __init__(self) -> None:
        self._ended = dict[tuple[object, ...], set[str]]()  # the position keys, by group of allegements
        self._marks: StoreMarks | None = None

    def list_items(self, builder: QueueItemBuilder, only: str = "") -> list[QueueItem]:
        """List an item for each allegement that needs one. only: a trade's id."""
        connection, lei = builder.view.connection, builder.institution
        reports = [one.report for one in list_outstanding(connection, lei, builder.at.date())]
        if not reports:
            return []
        finder = AllegedFundFinder(builder.view, lei)
        if only:
            reports = _select_for_trade(builder, finder, reports, only)
        dismissed = filter_dismissed(connection, lei, map(_build_key, reports))
        items = (
            _build_item(builder, finder, report, ties)
            for report, ties in self._iter_ties(builder, finder, reports)
            if _build_key(report) not in dismissed and _needs_item(finder, report, ties)
        )
        return [one for one in items if not only or (one.trade is not None and one.trade.id == only)]

    def _iter_ties(
        self, builder: QueueItemBuilder, finder: AllegedFundFinder, reports: Sequence[AllegementReport]
    ) -> Iterator[tuple[AllegementReport, list[AllegedFund]]]:
        """Yield the allegements with their ties, except those that are known to have ended."""
        connection, lei = builder.view.connection, builder.institution
        list_keys, snapshot = partial(list_position_keys, connection, lei), StoreSnapshot(connection)
        trades = snapshot.instructed_since(self._marks) if self._marks and self._ended else ()
        changed = {key for trade in trades for key in list_keys(trade)}
        before, self._ended, self._marks = self._ended, {}, snapshot.known
        groups = defaultdict[tuple[object, ...], list[AllegementReport]](list)
        for report in reports:
            groups[report.allegement.terms].append(report)
        for group in groups.values():
            removed = count_removed(connection, lei, group[0].allegement)
            name = (removed, *map(name_allegement, group))
            if name in before and changed.isdisjoint(before[name]):
                self._ended[name] = before[name]
                continue
            found = list(_tie_group(connection, finder, group, removed))
            funds = [ties[0] for ties in found if _is_certain(ties) and ties[0].state is FundState.MATCHED]
            if len(funds) == len(group):
                self._ended[name] = {key for one in funds for key in list_keys(one.trade)}
            yield from zip(group, found, strict=True)


def _build_key(report: AllegementReport) -> str:
    return f"{ALLEGEMENT_GROUP}-{name_allegement(report)}"


def _select_for_trade(
    builder: QueueItemBuilder, finder: AllegedFundFinder, reports: Sequence[AllegementReport], name: str
) -> list[AllegementReport]:
    """Select the allegements in a trade's security, or with the UTI of one of its funds."""
    trade = finder.get_trade(name)
    funds = load_instructions(builder.view.connection, builder.institution, name)
    instructions = [one.instruction for records in funds.values() for one in records]
    securities = {trade and trade.isin, *(one.terms.instrument.isin for one in instructions)}
    utis = {one.uti for one in instructions}
    return [
        one for one in reports if one.allegement.uti in utis or finder.find_isin(one.allegement) in securities
    ]


def _tie_group(
    connection: sqlite3.Connection, finder: AllegedFundFinder, group: Sequence[AllegementReport], removed: int
) -> Iterator[list[AllegedFund]]:
    """Yield the ties of each of some equal allegements.

    removed: how many further ones the custodian has removed. Each of those has used up an instruction.
    """
    used = set[str]()
    # Each search is wider, and ends the tying if no fund outside it can have so few doubts. Another quantity
    # counts as two.
    searches = ((finder.list_exact, 0), (finder.list_of_quantity, 1), (finder.list_similar, 0))
    for report in group:
        allegement, received = report.allegement, finder.convert_time(report.received)
        times = received, ReportTime.parse(allegement.prepared or "") or ReportTime(received.day)
        is_excluded, ties = finder.business.excludes(allegement), list[AllegedFund]()
        for list_funds, doubts_max in searches:
            funds = list[AllegedFund]()
            with skip_if_unreadable(connection):  # an archived trade awaits no match, and the item stays
                funds = list_funds(allegement)
            used.update(one.reference for one in list_matches(funds)[:removed])
            ties = select_ties(funds, times, used, is_excluded=is_excluded)
            if _is_certain(ties, doubts_max):
                break
        if ties and ties[0].state is FundState.MATCHED:
            used.add(ties[0].reference)
        yield ties


def _is_certain(ties: Sequence[AllegedFund], doubts_max: int = 0) -> bool:
    return any(one.is_named or one.doubts <= doubts_max for one in ties)


def _needs_item(finder: AllegedFundFinder, report: AllegementReport, ties: Sequence[AllegedFund]) -> bool:
    """Return whether an allegement has not ended, and may be about business that the node instructs."""
    if not ties:
        return finder.is_instructing and not finder.business.excludes(report.allegement)
    states = {one.state for one in ties} - {FundState.MATCHED, FundState.MANUAL}
    return bool(states if finder.is_instructing else states - {FundState.UNAGREED})


def _build_item(
    builder: QueueItemBuilder,
    finder: AllegedFundFinder,
    report: AllegementReport,
    ties: Sequence[AllegedFund],
) -> QueueItem:
    # An allegement can fit several funds of one trade, which is then its trade all the same.
    names = list(dict.fromkeys(one.trade for one in ties))
    trade = finder.get_trade(names[0]) if len(names) == 1 else None
    fields: dict[str, Any] = {"key": _build_key(report), "dismissible": _build_key(report)}
    if len(ties) == 1:
        code, findings = _describe_tie(builder, ties[0])
        fields["columns"] = _select_columns(ties[0])
    else:
        named = filter(None, map(finder.get_trade, names[:_NAMED_MAX]))
        cited = {one.id: builder.name_trade(one) for one in named}
        funds = (
            f"{cited.get(one.trade, one.trade)} {one.fund.partition(':')[2]}".strip()
            for one in ties[:_NAMED_MAX]
        )
        code = "several" if ties else "unknown"
        findings = [words(f"allegement_{code}", count=len(ties), trades=", ".join(funds))]
        fields["cited"] = tuple((reference, one) for one, reference in cited.items() if trade is None)
    security = builder.name_security(finder.find_isin(report.allegement))
    # The amount is the counterparty's, which an open trade may withhold until the firm has stated its own.
    if any(one.state is FundState.UNAGREED for one in ties):
        report = replace(report, allegement=replace(report.allegement, amount=None))
    fields |= {
        "group": build_item_key(ALLEGEMENT_GROUP, report.custodian, code),
        "title": join_words(
            "join_sentences", [_describe_report(report, (security.en, security.ja)), *findings]
        ),
        "step": words(f"allegement_{code}_step"),
    }
    if trade is not None:
        return _build_trade_item(builder, trade, fields, is_crossing=code == "equal")
    if (amount := report.allegement.amount) is not None:
        fields |= {"amount": plain(abs(amount.amount)), "currency": amount.currency}
    arose = builder.view.market_time(report.received)
    return builder.without_trade(
        arose, QueueCause.SETTLEMENT, reference=report.allegement.reference, **fields
    )


def _build_trade_item(
    builder: QueueItemBuilder, trade: IndexedTrade, fields: dict[str, Any], *, is_crossing: bool
) -> QueueItem:
    """Build the item. is_crossing: the firm has sent an equal instruction, which has yet to match.

    Such an item waits for the custodian, until it is time to chase.
    """
    item = builder.for_trade(trade, QueueCause.SETTLEMENT, due_by_cut_off=True, **fields)
    if is_crossing and not builder.is_time_to_chase(trade, item.deadline):
        return item.model_copy(update={"waits_for": WaitsFor.CUSTODIAN, "awaited": CUSTODIAN})
    return item


@lru_cache(maxsize=4096)
def _describe_report(report: AllegementReport, security: tuple[str, str]) -> Words:
    one = report.allegement
    amount = one.amount and format_value("net", f"{plain(abs(one.amount.amount))} {one.amount.currency}")
    return words(
        f"allegement_{one.movement}",
        custodian=report.custodian,
        reference=one.reference,
        party=next(filter(None, reversed(one.chain)), one.participant) or words("allegement_party"),
        quantity=format_value("quantity", plain(one.quantity)) if one.quantity else "",
        security=security,
        account=one.account,
        payment=words("allegement_free")
        if one.is_free
        else words("allegement_against", amount=amount or words("allegement_payment")),
        day=str(one.settlement_date) if one.settlement_date else words("allegement_open_date"),
    )


def _describe_tie(builder: QueueItemBuilder, fund: AllegedFund) -> tuple[str, list[Words]]:
    """Return the code of the finding, and the sentences on the instruction's state and on what differs."""
    record = find_instruction(builder.view.connection, fund.reference) if fund.reference else None
    status = build_fund_status(builder.view.connection, [record]) if record is not None else None
    code = _FINDINGS.get(fund.state)
    # An instruction that another provider has sent stays `written` here.
    if (
        code is None
        and status
        and (status.state is not State.WRITTEN or status.standing is Standing.INCOMPLETE)
    ):
        code = _FINDINGS.get(status.state)
    code = code or ("differs" if fund.differences else "equal")
    findings = [words(f"allegement_{code}", reference=fund.reference)]
    if status is not None and status.why and code in ("held", "rejected"):
        reasons = (Words(en=en.rstrip("."), ja=ja.rstrip("。")) for en, ja in status.why)
        findings.append(words("allegement_reasons", reasons=join_words("allegement_joint", reasons)))
    for field, *values in fund.differences:
        alleged, own = (
            value_in_words(field, format_value(_COLUMNS.get(field, field), one)) for one in values
        )
        name = CONFIRMED_FIELDS.get(field) or words(f"allegement_field_{field}")
        code_of_text = "allegement_direction" if field == "direction" else "allegement_difference"
        findings.append(words(code_of_text, field=name, alleged=alleged, own=own))
    return code, findings


def _select_columns(fund: AllegedFund) -> ColumnValues | None:
    """Return the first differing figure or date, for the columns Yours and Theirs."""
    first = next((one for one in fund.differences if one.field in _COLUMNS), None)
    if first is None:
        return None
    account = fund.fund.partition(":")[2] or None
    return ColumnValues(_COLUMNS[first.field], first.instructed, first.confirmed, account)
