"""The Today screen: the work queue as one table, with a tab for each party that must act."""

import json
from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from datetime import date
from functools import partial
from http import HTTPStatus
from typing import NamedTuple
from zoneinfo import ZoneInfo

from adapters.links.http.call import HttpRequest, HttpResponse, parse_query
from canonical.guest_ids import is_guest_id
from canonical.result import TradeStatus
from node.core.base.output_model import OutputModel
from node.pipeline.clients.permissions import Permission
from node.reporting.breaks.agreed_trades.uninstructed_money import describe_uninstructed
from node.reporting.breaks.base.models import Acts, OpenCause, Words
from node.reporting.breaks.base.queue_models import QueueItem, WorkQueue
from node.reporting.breaks.open_trades.counterparty_timing import TimingTracker, describe_timing
from node.reporting.breaks.open_trades.delays import list_delays
from node.reporting.breaks.open_trades.reasons import Kind
from node.reporting.inspection.rule_proposals import list_rule_proposals
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.reporting.trade_index.row_conversion import read_indexed_trade
from node.web.page.home.third_party_view import show_third_party_home
from node.web.page.queue.affirm_view import awaits_answer
from node.web.page.queue.queue_table import TodayQuery, build_table, load_queue, may_approve
from node.web.page.reports.compare_view import build_books_values
from node.web.page.shell.renderer import get_translator
from node.web.page.shell.sources import PageData
from node.web.page.shell.views import PageView, Viewer, ViewResult
from node.web.page.trade.approvals_view import LapseNotice, list_lapse_notices
from node.web.page.trade.proposals_view import ProposalRow, list_proposal_news, may_propose

ENDED_MAX = 50


class TradeIdsQuery(OutputModel):
    """The URL parameters of /ended. trades: comma-separated trade ids."""

    trades: str = ""


class _Notices(NamedTuple):
    """The lines around the table. day, agreed: the latest trade date, and the number of its agreed trades.

    delays: the work that is on hold at the service provider.
    """

    day: date | None
    agreed: int
    delays: tuple[OpenCause, ...]
    has_rule_changes: bool


def views(sources: PageData) -> tuple[PageView, ...]:
    """Return the views of Today and of /ended, which reports the trades that have closed."""
    return (
        PageView("/", Permission.TRADES, partial(_today, sources), tab="today"),
        PageView("/ended", Permission.INSTITUTION, partial(_ended, sources)),
    )


async def _today(sources: PageData, call: HttpRequest, reader: Viewer) -> ViewResult:
    if reader.rights.copy_scope is not None:
        return await show_third_party_home(sources, reader)
    chosen = {name: value for name, value in call.query.items() if value}  # a form also sends "All days"
    asked = parse_query(replace(call, query=chosen), TodayQuery)
    institution, zone = reader.rights.institution, ZoneInfo(sources.time_zone)
    queue = await load_queue(sources, reader)
    at = queue.at.astimezone(zone).replace(second=0, microsecond=0)  # constant within a minute
    table = build_table(queue, asked, [reader], get_translator(reader.language), zone)
    read = partial(_read_notices, institution, at.date())
    notices = await sources.query_cached(("today", institution), read, reader.language, with_news=True)
    unanswered = [one for one in queue.items if awaits_answer(one)]  # the trades that /affirm lists
    values = notices._asdict() | {
        "asked": asked,
        "table": table,
        "timings": await _load_timings(sources, reader, table.shown.items, at.date()) if asked.tab else {},
        "lapses": await _load_lapses(sources, reader),
        "proposal_news": await _load_proposal_news(sources, reader),
        "uninstructed": queue.uninstructed and describe_uninstructed(queue.uninstructed),
        "backlog": queue.backlog,
        "backlog_time": queue.backlog and f"{queue.backlog.oldest.astimezone(zone):%H:%M:%S}",
        "to_affirm": len(unanswered) if reader.guest or any(one.to_affirm for one in unanswered) else 0,
        "awaited_guests": _count_awaited_guests(queue),
        "guest_approvals": Counter(
            (one.guest_trade.counterparty_lei, one.guest_trade.counterparty)
            for one in queue.items
            if one.guest_trade and may_approve(reader.person, one)
        ),
        **build_books_values(sources, reader, queue),
        "at": at,
        "zone": sources.time_zone,
    }
    return ViewResult("today.html", values)


def _count_awaited_guests(queue: WorkQueue) -> Counter[tuple[str, str]]:
    """Count the trades that wait for each guest's answer, by its id and name."""
    overdue = (one for one in queue.items if one.awaits_guest)
    trades = (one.trade for one in (*filter(awaits_answer, queue.waiting), *overdue) if one.trade)
    return Counter(
        (one.counterparty_lei, one.counterparty) for one in trades if is_guest_id(one.counterparty_lei)
    )


def _read_notices(institution: str, today: date, store: StoreReader, index: TradeIndex) -> _Notices:
    with index.with_pending(store, 0):
        day = index.latest_day(institution, today)
        agreed = index.counted(institution, day or today)[TradeStatus.MATCH_AGREED]
    return _Notices(
        day,
        agreed,
        delays=tuple(one for one in list_delays(store, institution, today, 0) if one.acts is Acts.THEY),
        has_rule_changes=any(one.is_signed for one in list_rule_proposals(store, institution, today)),
    )


async def _load_timings(
    sources: PageData, reader: Viewer, items: Sequence[QueueItem], today: date
) -> dict[str, Words | None]:
    """Say, by name, when each counterparty that has yet to send a trade of today usually finishes."""
    unsent = (one.trade for one in items if one.day == today and one.group.startswith(Kind.ONE_SIDED))
    awaited = {one.counterparty: one.counterparty_lei for one in unsent if one is not None}

    def question(store: StoreReader, index: TradeIndex) -> dict[str, Words | None]:
        find = partial(TimingTracker().of, store, index, reader.rights.institution)
        with index.with_pending(store, 0):
            return {name: describe_timing(find(lei, today)) for name, lei in awaited.items()}

    key = "timings", reader.rights.institution, *awaited.values()
    return await sources.query_cached(key, question, reader.language, with_news=True)


async def _load_lapses(sources: PageData, reader: Viewer) -> tuple[LapseNotice, ...]:
    """Load a user's approvals that were not carried out. The store is read only if there can be any."""
    page, person = sources.settings.page, reader.person
    has_rule = page is not None and any(
        one.institution == reader.rights.institution for one in page.approvals
    )
    if not person.may(Permission.APPROVE) and not (has_rule and person.may(Permission.ACT)):
        return ()
    return await sources.ask(lambda store, _: list_lapse_notices(store, reader, sources.now().date()))


async def _load_proposal_news(sources: PageData, reader: Viewer) -> list[ProposalRow] | None:
    if reader.guest or not may_propose(reader):
        return None
    return await sources.ask(lambda store, _: list_proposal_news(store, reader, sources.now()))


async def _ended(sources: PageData, call: HttpRequest, reader: Viewer) -> HttpResponse:
    """Report which of the given trades are now agreed or cancelled."""
    asked, institution = parse_query(call, TradeIdsQuery).trades.split(","), reader.rights.institution

    def question(store: StoreReader, index: TradeIndex) -> dict[str, TradeStatus]:
        del index
        found = (read_indexed_trade(store.connection, name, institution) for name in asked[:ENDED_MAX])
        return {
            one.id: one.status
            for one in found
            if one is not None and institution in (one.broker, one.investor) and one.status in _ENDED
        }

    say = get_translator(reader.language)
    texts = {name: say(_ENDED[status]) for name, status in (await sources.ask(question)).items()}
    return HttpResponse(HTTPStatus.OK, json.dumps(texts).encode())


_ENDED = {
    TradeStatus.MATCH_AGREED: "became_agreed",
    TradeStatus.CANCELLED: "became_cancelled",
    TradeStatus.CANCEL_AGREED: "became_cancelled",
}
