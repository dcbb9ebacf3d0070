"""The work queue as the page shows it: its tabs, filters and rows."""

import re
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from decimal import Decimal
from functools import partial
from threading import Lock
from typing import Annotated, Any, ClassVar, Final, Literal
from urllib.parse import quote, urlencode
from weakref import WeakKeyDictionary
from zoneinfo import ZoneInfo

from pydantic import Field
from typing_extensions import override

from node.core.base.identity import is_same_person
from node.pipeline.clients.permissions import Permission
from node.reporting.breaks.base.models import Words
from node.reporting.breaks.base.queue_models import (
    ColumnValues,
    QueueCause,
    QueueFilter,
    QueueItem,
    WorkQueue,
    sort_items,
    sum_amounts,
)
from node.reporting.breaks.open_trades.break_texts import field_name
from node.reporting.breaks.open_trades.reasons import Kind
from node.reporting.breaks.queue.position_items import LATE_GROUP
from node.reporting.breaks.queue.ssi_items import SSI_GROUP
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.web.api.people import PEOPLE_ACTION
from node.web.api.queue_approvals import SSI_ACTION
from node.web.api.work_queue import WorkQueueReader, select_page
from node.web.page.queue.queue_columns import (
    ColumnCells,
    RevisionTotal,
    describe_note,
    format_columns,
    total_revisions,
    value_at_debt,
)
from node.web.page.queue.requested_changes import RequestedChanges
from node.web.page.shell.day_fields import TypedDay
from node.web.page.shell.desk_routes import DESK_PATH
from node.web.page.shell.renderer import Translator, in_language
from node.web.page.shell.sources import PageData
from node.web.page.shell.views import Viewer
from node.workflow.trade_actions.bulk import LATE_ANSWERS, BulkAction
from node.workflow.users.user import User

PAGE_ITEMS: Final = 100
_INDEX_SECONDS: Final = 2.0
_BULK_ACTIONS: Final = {
    QueueCause.UNSENT: "accept dispute",
    QueueCause.CONSENT: "consent refuse",
    QueueCause.RECALCULATION: "recalculate",
    QueueCause.REJECTED: "",
    QueueCause.REMINDER: "withdraw",
    QueueCause.OVERDUE: "withdraw",
}
_OPTIONS: Final[Mapping[str, Callable[[QueueItem], Iterable[str]]]] = {
    "firm": lambda one: [one.firm],
    "counterparty": lambda one: [trade.counterparty_lei] if (trade := one.trade or one.rejected) else [],
    "market": lambda one: [one.trade.market] if one.trade else [],
    "cause": lambda one: dict.fromkeys(
        (one.cause.value, (QueueCause.BOOKS if one.books else one.cause).value)
    ),
    "day": lambda one: [str(one.day)],
}
"""The options of each filter under which an item is listed."""
_READERS: Final = WeakKeyDictionary[
    PageData, dict[tuple[str, str], tuple[WorkQueueReader, RequestedChanges, Lock]]
]()


class TodayQuery(QueueFilter):
    """The home screen's URL parameters: the queue's filters, and its tab, which is empty for "Needs us".

    cure: the key of an offer, for its items. sort: a column, with "-" before it for descending order.
    """

    PATH: ClassVar[str] = "/"

    cure: str = ""
    day: TypedDay | None = None
    mine: bool = False
    overdue: bool = False
    page: Annotated[int, Field(ge=1)] = 1
    sort: Annotated[str, Field(pattern="^(-?(due|reference|security|counterparty|cause|value))?$")] = ""
    tab: Literal["", "them", "custodian"] = ""

    @property
    def is_filtered(self) -> bool:
        """Whether any filter is set."""
        return any((self.mine, self.overdue, self.cure, self.counterparty, self.market, self.cause, self.day))

    def link(self, **changes: object) -> str:
        """Build the screen's URL, with some parameters replaced."""
        values = {**dict(self), "mine": int(self.mine), "overdue": int(self.overdue), **changes}
        query = urlencode({name: one for name, one in values.items() if one and (name, one) != ("page", 1)})
        return f"{self.PATH}?{query}" if query else self.PATH

    def link_to_tab(self, tab: str) -> str:
        """Build the URL of a tab without filters."""
        return f"{self.PATH}?tab={tab}" if tab else self.PATH


class DeskQuery(TodayQuery):
    """The URL parameters of a desk user's home screen. firm: an LEI."""

    PATH: ClassVar[str] = DESK_PATH

    firm: str = ""

    @property
    @override
    def is_filtered(self) -> bool:
        """Whether any filter is set."""
        return bool(self.firm) or super().is_filtered

    @override
    def matches(self, item: QueueItem) -> bool:
        """Return whether an item passes all filters."""
        return self.firm in ("", item.firm) and super().matches(item)


@dataclass(frozen=True, slots=True)
class QueueRow:
    """An item for one user. due: its deadline in the network's time zone. link: empty without a screen.

    actions: the bulk actions that may apply, separated by spaces. can_approve: the user may answer it.
    """

    item: QueueItem
    due: datetime
    link: str
    actions: str
    can_approve: bool

    @property
    def field(self) -> str:
        """The name of the row's checkbox."""
        return "trade" if self.item.trade and self.item.key == self.item.trade.id else "item"

    @property
    def group(self) -> str:
        """What it shares with the rows that are selected with it: its cause, or the message that holds it."""
        return _name_group(self.item)

    @property
    def advice(self) -> Words | None:
        """The next step, unless the row opens its trade's page, which shows it."""
        return self.item.step if self.item.trade is None or self.item.link else None

    def described(self, say: Translator) -> str:
        """Say what is wrong. Some titles count the trades of their whole group, so a row has its own text."""
        if self.item.to_affirm and self.item.proposal is None:
            return say("affirm_state")
        if self.item.brief and self.item.proposal is None and self.item.summary is None:
            return in_language(self.item.brief, say.language)
        prefix = "queue_short" if self.item.waits_for == "us" else "queue_awaited"
        short = say.texts.get(f"{prefix}_{self.item.group.partition('-')[0]}")
        return short or in_language(self.item.summary or self.item.title, say.language)

    def format_columns(self, say: Translator) -> ColumnCells | None:
        """Format Yours, Theirs and Difference, if the item has values to compare."""
        return format_columns(self.item, say)

    def name_values(self, values: ColumnValues, say: Translator) -> str:
        """Name the columns' fund, and their field unless a break's title does."""
        funds = values.account or ""
        if funds and values.more:
            funds = say("today_more_funds", account=funds, count=values.more)
        if self.item.figure and not self.item.proposal:
            return funds
        field = in_language(field_name(values.field), say.language)
        return f"({say('and_money').join(filter(None, (field, funds)))})"

    def describe_note(self, say: Translator) -> str:
        """Say what the title and the columns leave out."""
        return describe_note(self.item, say)


@dataclass(frozen=True, slots=True)
class QueueTable:
    """The page of the queue that a user asked for. whole: the unfiltered queue. shown: the filtered one.

    first: the number of the first row. choices: value, label and count of each filter's options. tabs,
    groups: the number of items in each tab, and of filtered ones with each explanation.
    revisions: the totals of the filtered recalculations and amounts owed, on all pages.
    """

    whole: WorkQueue
    shown: WorkQueue
    rows: tuple[QueueRow, ...]
    first: int
    page: int
    mine: int
    tabs: dict[str, int]
    groups: Counter[str]
    choices: dict[str, list[tuple[str, str, int]]]
    revisions: tuple[RevisionTotal, ...]


async def load_queue(sources: PageData, viewer: Viewer, *, is_fresh: bool = False) -> WorkQueue:
    """Load the whole queue of a user's institution. is_fresh: as in `load_firm_queue`."""
    return await load_firm_queue(sources, viewer.rights.institution, viewer.language, is_fresh=is_fresh)


async def load_firm_queue(
    sources: PageData, institution: str, language: str, *, is_fresh: bool = False
) -> WorkQueue:
    """Load an institution's whole queue; all readers with the same language share one query.

    In a burst, that query leaves new trades to the next refresh. is_fresh: for a view that has none.
    """

    def question(store: StoreReader, index: TradeIndex) -> WorkQueue:
        if is_fresh:
            index.catch_up(store, _INDEX_SECONDS)
        with lock:
            queue = reader.read(store, index, sources.now(), with_waiting=True)
            filled = tuple(requests.fill_columns(store, (*queue.items, *queue.waiting)))
        items, waiting = (
            sort_items(map(value_at_debt, filled[: len(queue.items)])),
            filled[len(queue.items) :],
        )
        return queue.model_copy(update={"items": items, "waiting": waiting, "totals": sum_amounts(items)})

    reader, requests, lock = _READERS.setdefault(sources, {}).setdefault(
        (institution, language), (WorkQueueReader(institution), RequestedChanges(institution), Lock())
    )
    if is_fresh:
        return await sources.ask(question, language)
    return await sources.query_cached(("queue", institution), question, language, with_news=True)


def build_table(
    queue: WorkQueue, asked: TodayQuery, readers: Sequence[Viewer], say: Translator, zone: ZoneInfo
) -> QueueTable:
    """Filter the queue for a user. A page past the end, as after clearing the last one, shows the last.

    readers: the user as each firm of the queue knows them.
    """
    people = {one.rights.institution: one.person for one in readers}
    is_mine = partial(_is_mine, people)
    tabs = {
        "": queue.items,
        **{name: [one for one in queue.waiting if one.waits_for == name] for name in ("them", "custodian")},
    }
    cured = {key for offer in queue.cures if offer.key == asked.cure for key in offer.items}
    in_view = [
        one
        for one in tabs[asked.tab]
        if (one.overdue or not asked.overdue) and (one.key in cured or not asked.cure)
    ]
    choosable = [one for one in in_view if not asked.mine or is_mine(one)]
    items = list(filter(asked.matches, choosable))
    page = min(asked.page, max(1, -(-len(items) // PAGE_ITEMS)))
    shown = select_page(
        queue,
        sort_by_column(items, asked.sort, say) if asked.sort else items,
        (page - 1) * PAGE_ITEMS,
        PAGE_ITEMS,
    )
    back = asked.link(page=page)
    return QueueTable(
        whole=queue,
        shown=shown,
        rows=tuple(
            _build_row(one, people[one.firm], zone, back, is_waiting=bool(asked.tab)) for one in shown.items
        ),
        first=(page - 1) * PAGE_ITEMS + 1,
        page=page,
        mine=sum(map(is_mine, filter(asked.matches, in_view))),
        tabs={name: len(some) for name, some in tabs.items()},
        groups=Counter(map(_name_group, items)),
        choices=_list_choices(tabs[asked.tab], choosable, asked, say, readers),
        revisions=tuple(total_revisions(items, say)),
    )


def sort_by_column(items: Sequence[QueueItem], order: str, say: Translator) -> list[QueueItem]:
    """Sort by a column, descending after "-". Empty cells come last, and ties keep the queue's order."""
    column, is_descending = order.removeprefix("-"), order.startswith("-")
    keys = {(one.firm, one.key): _sort_key(one, column, say) for one in items}
    filled = sorted(
        (one for one in items if keys[one.firm, one.key]),
        key=lambda one: keys[one.firm, one.key],
        reverse=is_descending,
    )
    if column == "value":  # amounts of different currencies are not compared
        filled.sort(key=lambda one: one.currency or "")
    return [*filled, *(one for one in items if not keys[one.firm, one.key])]


def _sort_key(item: QueueItem, column: str, say: Translator) -> tuple[Any, ...]:
    trade = item.trade or item.rejected
    match column:
        case "reference":  # A9 before A10
            return (re.sub(r"\d+", lambda number: number[0].zfill(20), item.reference.casefold()),)
        case "security":
            return (in_language(trade.security, say.language).casefold(),) if trade else ()
        case "counterparty":
            return (trade.counterparty.casefold(),) if trade else ()
        case "cause":
            return say(f"cause_{item.cause}"), item.figure.field if item.figure else "", item.group
        case "value":
            return (Decimal(item.amount),) if item.amount is not None else ()
        case _:
            return (item.deadline,)


def may_approve(person: User, item: QueueItem) -> bool:
    """Return whether an item is a colleague's proposal that a user may answer."""
    proposal = item.proposal
    return (
        proposal is not None
        and person.may(Permission.ADMINISTER if proposal.act == PEOPLE_ACTION else Permission.APPROVE)
        and not is_same_person((person.name, person.full_name), (proposal.person, proposal.full_name))
    )


def _name_group(item: QueueItem) -> str:
    return f"held by {item.file or item.message}" if item.conflict and item.message else item.group


def _is_mine(people: Mapping[str, User], item: QueueItem) -> bool:
    """Return whether an item is assigned to a user, or awaits an approval that the user can give."""
    person = people[item.firm]
    is_assigned = item.assignee_firm is None and item.assignee == person.full_name
    return is_assigned or may_approve(person, item)


def _build_row(item: QueueItem, person: User, zone: ZoneInfo, back: str, *, is_waiting: bool) -> QueueRow:
    can_approve, actions = may_approve(person, item), list[str]()
    if item.proposal is not None:
        actions += ["approve"] if can_approve and item.trade else []
    elif person.may(Permission.ACT):
        if item.trade is not None and item.key == item.trade.id:
            usual = _BULK_ACTIONS.get(item.cause, "accept withdraw dispute")
            usual = "affirm dispute" if item.to_affirm else usual
            usual += " recalculate" if item.group.startswith(Kind.OFF_TARIFF) else ""
            actions += ["withdraw"] if is_waiting else usual.split()
        if item.group == LATE_GROUP:
            actions += LATE_ANSWERS
        if item.conflict is not None and item.message:
            actions += [BulkAction.CONFIRM_FIGURES]
        if item.dismissible:
            actions += ["reinstruct", "keep"] if item.group == SSI_GROUP else ["dismiss"]
    actions += ["assign"] if person.may(Permission.ACT) and not is_waiting else []
    link = _link(item, back, can_approve=can_approve)
    return QueueRow(item, item.deadline.astimezone(zone), link, " ".join(actions), can_approve)


def _link(item: QueueItem, back: str, *, can_approve: bool) -> str:
    if item.link is not None:
        return item.link
    if item.trade is not None:
        notes = "#notes" if item.cause is QueueCause.REMINDER else ""
        return f"/trades/{quote(item.trade.id, safe='')}?{urlencode({'back': back})}{notes}"
    if item.cause is QueueCause.RULES:
        return f"/rules#{quote(item.reference, safe='')}"
    if item.proposal is not None and item.proposal.act == SSI_ACTION:
        return "/settlement"
    return f"/lists/{quote(item.proposal.id, safe='')}" if item.proposal and can_approve else ""


def _list_choices(
    every: Sequence[QueueItem],
    items: Sequence[QueueItem],
    asked: TodayQuery,
    say: Translator,
    readers: Sequence[Viewer],
) -> dict[str, list[tuple[str, str, int]]]:
    """List each filter's options, the most frequent first. A chosen one stays, even without items.

    An option counts the items that choosing it would show, with the other filters as they are.
    """
    names = {
        trade.counterparty_lei: trade.counterparty for one in every if (trade := one.trade or one.rejected)
    }
    names |= {cause.value: say(f"cause_{cause}") for cause in QueueCause}
    names |= {one.rights.institution: one.firm for one in readers if one.firm}
    names.setdefault(asked.cause, say("queue_one_group"))
    choices, fields = {}, type(asked).model_fields
    for name, read in ((name, read) for name, read in _OPTIONS.items() if name in fields):
        others = asked.model_copy(update={name: fields[name].default})
        counted = Counter(value for one in filter(others.matches, items) for value in read(one) if value)
        if chosen := str(getattr(asked, name) or ""):
            counted[chosen] = sum(map(asked.matches, items))
        choices[name] = [
            (one, names.get(one) or say.cell(one), count) for one, count in counted.most_common()
        ]
    return choices
