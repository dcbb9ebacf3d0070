"""The operator's screens: alarms, clients, links, members and rejected messages.

They show no figures of a trade unless its institution has granted access.
"""

from collections.abc import Iterable, Iterator
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, replace
from datetime import datetime
from functools import partial
from itertools import groupby, islice
from typing import NamedTuple
from zoneinfo import ZoneInfo

from adapters.link import SessionStatus
from adapters.links.http.call import HttpRequest, parse_query
from adapters.messages import translate
from canonical.problems import Problem
from node.consortium.setup.settings import NodeSettings, SettingsError, load_valid_settings
from node.core.base.output_model import OutputModel
from node.pipeline.clients.direct_replies import NO_REFERENCE
from node.pipeline.clients.permissions import AccessRights, Permission
from node.reporting.breaks.base.models import Words
from node.reporting.breaks.base.queue_models import CureOffer
from node.reporting.breaks.rejections.problem_texts import describe_field
from node.reporting.breaks.touches.cures import name_cause
from node.reporting.inspection.client_traffic import ClientTraffic, count_client_traffic
from node.reporting.inspection.config_errors import list_config_errors
from node.reporting.inspection.rejections import list_rejected_messages
from node.reporting.inspection.status import DeliveryQueue, NodeStatus, read_node_status
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.web.api.data_offers import list_provider_offers
from node.web.page.shell.sources import PageData
from node.web.page.shell.views import PageView, Viewer, ViewResult

REFUSED_FIRST, REFUSED_MAX = 10, 200
SPANS_MAX = 5


class RejectionQuery(OutputModel):
    """Filters for rejected messages. find: text in the message's reference or file name."""

    client: str = ""
    find: str = ""


@dataclass(frozen=True, slots=True)
class ClientLine:
    """One client's row on the operator's screen. sessions: those of its link, if it has any."""

    name: str
    institution: str
    link: str
    day: ClientTraffic
    queue: DeliveryQueue | None
    sessions: tuple[SessionStatus, ...]

    @property
    def is_away(self) -> bool:
        """Whether the client has sessions and none is logged on."""
        return bool(self.sessions) and not any(session.connected for session in self.sessions)


class ProblemLine(NamedTuple):
    """A rejected message's problem. subject: its field; with the value only if the operator has access.

    text: empty without access. lines: its line numbers.
    """

    field: str
    subject: Words
    rule: str
    text: str
    lines: str


@dataclass(frozen=True, slots=True)
class RejectionLine:
    """A rejected message's row. more: how many others from the same file it stands for.

    has_leave: whether the operator may see the message's content.
    """

    at: datetime
    client: str
    reference: str
    came_as: str
    problems: tuple[Problem, ...]
    has_leave: bool
    more: int = 0

    @property
    def problem_lines(self) -> list["ProblemLine"]:
        """The distinct problems, each with all its line numbers."""
        lines = dict[tuple[str, Words, str, str], list[int]]()
        for one in self.problems:
            text, value = (one.text, one.value) if self.has_leave else ("", "")
            subject = describe_field(one.model_copy(update={"value": value, "line": None}))
            found = lines.setdefault((one.field, subject, one.rule, text), [])
            found += [one.line] if one.line else []
        return [ProblemLine(*problem, format_ranges(found)) for problem, found in lines.items()]


@dataclass(frozen=True, slots=True)
class NodePage:
    """The data of the node's status screen. zone: the market's time zone, used for all times."""

    status: NodeStatus
    clients: tuple[ClientLine, ...]
    at: datetime
    zone: ZoneInfo


def views(sources: PageData) -> tuple[PageView, ...]:
    """Return the views of the node's status and of the rejected messages."""
    return (
        PageView("/node", Permission.NODE, partial(_node, sources), tab="node"),
        PageView("/node/refused", Permission.NODE, partial(_refused, sources), tab="refused"),
    )


async def _node(sources: PageData, call: HttpRequest, reader: Viewer) -> ViewResult:
    del call
    at = sources.now()
    found = await sources.query_cached("node", partial(build_node_page, at), reader.language)
    refused = await sources.ask(
        partial(_refused_lines, visible_institutions(reader.rights), RejectionQuery())
    )
    offers = await sources.ask(partial(_list_offers, visible_institutions(reader.rights)), reader.language)
    latest = tuple(islice(_by_file(refused), REFUSED_FIRST))
    return ViewResult(
        "node.html",
        {"page": found, "refused": latest, "offers": offers, "zone": found.zone, "translate": translate},
    )


def _list_offers(visible: AbstractSet[str], store: StoreReader, _: TradeIndex) -> list[tuple[str, CureOffer]]:
    """List the cures that only the provider can make, by firm. A code is content, and needs its leave."""
    firms = sorted(
        {one.institution for one in store.settings.clients} & store.network_state.now.by_lei.keys()
    )
    return [
        (
            store.name_of(lei),
            one if lei in visible else one.model_copy(update={"title": name_cause(one.cause)}),
        )
        for lei in firms
        for one in list_provider_offers(store, lei)[:REFUSED_FIRST]
    ]


async def _refused(sources: PageData, call: HttpRequest, reader: Viewer) -> ViewResult:
    asked = parse_query(call, RejectionQuery)
    found = await sources.ask(partial(_refused_lines, visible_institutions(reader.rights), asked))
    zone = await sources.ask(lambda store, _: store.zone)
    clients = tuple(client.name for client in sources.settings.clients)
    values = {"refused": found, "asked": asked, "clients": clients, "zone": zone, "most": REFUSED_MAX}
    return ViewResult("refused.html", values)


def visible_institutions(rights: AccessRights) -> AbstractSet[str]:
    """Return the LEIs of the institutions whose figures a user may see."""
    own = {rights.institution} if Permission.INSTITUTION in rights.allowed else set()
    return rights.shown | own


def build_node_page(at: datetime, store: StoreReader, index: TradeIndex) -> NodePage:
    """Build the node's status screen."""
    del index
    zone = store.zone
    status = read_node_status(store, list_config_errors(store, _unreadable(store.settings)), is_brief=True)
    morning = at.astimezone(zone).replace(hour=0, minute=0, second=0, microsecond=0)
    days, queues = count_client_traffic(store, morning), {queue.client: queue for queue in status.deliveries}
    clients = (
        ClientLine(
            name=client.name,
            institution=store.name_of(client.institution),
            link=client.link.kind,
            day=days.get(client.name, ClientTraffic(client=client.name)),
            queue=queues.get(client.name),
            sessions=tuple(one for one in status.sessions if one.client == client.name),
        )
        for client in store.settings.clients
    )
    return NodePage(status, tuple(sorted(clients, key=_urgency)), at.astimezone(zone), zone)


def _unreadable(settings: NodeSettings) -> tuple[str, ...]:
    """Return the current errors in the client files, which `yakujo reload` would reject."""
    if settings.file is None:
        return ()
    try:
        return load_valid_settings(settings.file)[1]
    except SettingsError as error:
        return tuple(str(error).splitlines())


def _urgency(client: ClientLine) -> tuple[bool, bool, str]:
    """Sort disconnected clients first, then those with queued deliveries."""
    return not client.is_away, client.queue is None, client.name


def format_ranges(lines: Iterable[int]) -> str:
    """Format line numbers as ranges, such as "2-6, 9"."""
    found = list[list[int]]()
    for line in sorted(set(lines)):
        if found and found[-1][-1] == line - 1:
            found[-1][1:] = [line]
        else:
            found.append([line])
    more = [", …"] if len(found) > SPANS_MAX else []
    return ", ".join("-".join(map(str, span)) for span in found[:SPANS_MAX]) + "".join(more)


def _by_file(refused: Iterable[RejectionLine]) -> Iterator[RejectionLine]:
    """Yield one row per file, since its messages mostly have the same problem."""
    for _, several in groupby(refused, key=lambda one: (one.client, one.came_as)):
        last, *others = several
        yield replace(last, more=len(others))


def _refused_lines(
    leave: AbstractSet[str], asked: RejectionQuery, store: StoreReader, index: TradeIndex
) -> tuple[RejectionLine, ...]:
    del index
    whose = {client.name: client.institution for client in store.settings.clients}
    found = list_rejected_messages(store, asked.client or None, asked.find or None, REFUSED_MAX)
    return tuple(
        RejectionLine(
            at=one.at,
            client=one.client,
            reference=one.reference if one.reference != NO_REFERENCE else "",
            came_as=one.came_as,
            problems=one.problems,
            has_leave=whose.get(one.client) in leave,
        )
        for one in found
    )
