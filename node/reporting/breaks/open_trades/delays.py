"""Describe to an institution's staff the work that is on hold at its service provider."""

from collections.abc import Iterator, Sequence
from datetime import date, timedelta
from typing import Final

from canonical.amounts import plain
from node.core.store import rejected_deliveries
from node.core.store.set_aside import WorkItem, WorkKind, list_dismissed, list_failed_for
from node.pipeline.history.trade_results import has_changed_since
from node.pipeline.publishing.suspended_backlog import has_backlog
from node.pipeline.publishing.suspension import is_suspended
from node.reporting.breaks.base.bilingual_text import join_words, words
from node.reporting.breaks.base.models import Acts, OpenCause, OpenRow, Words
from node.reporting.inspection.entry_times import read_entry_time
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.row_conversion import read_indexed_trade

_BY_HAND: Final = "by-hand"
_DELAYS: Final = {  # the catalogue has delay_NAME and delay_NAME_text for each
    WorkKind.INSTRUCTION: "instruction",
    WorkKind.MATCHING: "matching",
    **dict.fromkeys((WorkKind.ANSWER, WorkKind.REPLY, WorkKind.COPY, WorkKind.THIRD_PARTY), "answer"),
}
_SHOWN_AFTER_SETTLEMENT: Final = timedelta(days=10)


def list_delays(
    view: StoreReader, institution: str, day: date, rows_max: int, only: str = ""
) -> tuple[OpenCause, ...]:
    """List an institution's failed or held work as of `day`, by kind and counterparty. only: a trade."""
    groups: dict[tuple[str, str], list[WorkItem]] = {}
    for item, *_ in list_failed_for(view.connection, institution):
        if item.kind in _DELAYS and only in ("", item.trade):  # a failed message is among the rejections
            groups.setdefault((_DELAYS[item.kind], item.institution), []).append(item)
    found = [_cause(view, institution, _DELAYS[items[0].kind], items, rows_max) for items in groups.values()]
    if has_backlog(view.connection) or is_suspended(view.connection, view.network_state):
        everything = WorkItem(WorkKind.MATCHING, "", "", institution, "")
        found.append(_cause(view, institution, "suspended", [everything], rows_max))
    if changed := list(_changed_by_hand(view, institution, day - _SHOWN_AFTER_SETTLEMENT, only)):
        cause = _cause(view, institution, _BY_HAND, changed, rows_max)
        own = {"acts": Acts.YOU, "whose": words("party_you"), "step": words("delay_by-hand_step")}
        found.append(cause.model_copy(update=own))
    return (*found, *_list_rejected(view, institution, rows_max, only))


def _list_rejected(view: StoreReader, institution: str, rows_max: int, only: str) -> Iterator[OpenCause]:
    """Yield one cause for all messages that an institution's systems have rejected, with the last reason."""
    own = {one.name for one in view.settings.clients if one.institution == institution}
    every = rejected_deliveries.list_open(view.connection)
    if rejects := [one for one in every if one.client in own and only in ("", one.trade)]:
        items = [WorkItem(WorkKind.ANSWER, one.id, "", institution, one.trade) for one in rejects]
        yield _cause(view, institution, "rejected", items, rows_max, reason=rejects[-1].text)


def describe_delay(view: StoreReader, institution: str, trade: str, counterparty: str) -> Words | None:
    """Describe a trade's undelivered or held work; None if there is none."""
    items = (one.item for one in list_failed_for(view.connection, institution))
    own = (item for item in items if trade == item.trade or counterparty in item.institution)
    delays = list(dict.fromkeys(_DELAYS[item.kind] for item in own if item.kind in _DELAYS))
    if any(_changed_by_hand(view, institution, date.min, trade)):
        delays.append(_BY_HAND)
    texts = [
        words("delay_whole", title=words(f"delay_{one}"), text=words(f"delay_{one}_text")) for one in delays
    ]
    rejected = _list_rejected(view, institution, 0, trade)
    texts += [words("delay_whole", title=one.title, text=one.text) for one in rejected]
    return join_words("join_sentences", texts) if texts else None


def _changed_by_hand(view: StoreReader, institution: str, first_day: date, only: str) -> Iterator[WorkItem]:
    """Yield the dismissed instructions whose trades have changed since, and settle from `first_day` on."""
    for item in list_dismissed(view.connection, WorkKind.INSTRUCTION):
        if item.institution != institution or item.position is None or only not in ("", item.trade):
            continue
        if has_changed_since(view.connection, item.trade, item.position):
            trade = read_indexed_trade(view.connection, item.trade, institution)
            if trade is not None and trade.settlement_date >= first_day:
                yield item


def _cause(
    view: StoreReader, institution: str, delay: str, items: Sequence[WorkItem], rows_max: int, **values: str
) -> OpenCause:
    other = next((lei for lei in items[0].institution.split() if lei != institution), institution)
    trades = list(dict.fromkeys(item.trade for item in items if item.trade))
    name = "" if other == institution else view.name_of(other)
    title = words(f"delay_{delay}")
    return OpenCause(
        key=f"delayed-{delay}-{other}",
        acts=Acts.THEY,
        whose=words("party_provider"),
        one_sided=False,
        counterparty=view.name_of(other),
        counterparty_lei=other,
        count=len(trades) or len(items),
        title=words("delay_with", title=title, name=name) if name else title,
        text=words(f"delay_{delay}_text", **values),
        step=None,
        amount=None,
        currency=None,
        rows=tuple(_rows(view, institution, trades[:rows_max])),
        more=max(0, len(trades) - rows_max),
    )


def _rows(view: StoreReader, institution: str, trades: Sequence[str]) -> Iterator[OpenRow]:
    for name in trades:
        if (trade := read_indexed_trade(view.connection, name, institution)) is not None:
            own = trade.broker_references if trade.broker == institution else trade.investor_references
            yield OpenRow(
                trade=trade.id,
                security=trade.japan_code or trade.isin or "",
                side=trade.side,
                account=None,
                quantity=plain(trade.quantity) if trade.quantity is not None else None,
                field=None,
                yours=None,
                theirs=None,
                reference=next(iter(own), None),
                since=read_entry_time(view.connection, trade.opened),
            )
