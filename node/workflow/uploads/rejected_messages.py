"""Reads the messages that lacked an alias or a calendar with today's data, and decides which may go on.

Their sender was told of the rejection, and may have dealt with it since. So none goes on unless two users
choose it. `stopped_files` does the same for the rows that a question about a table has stopped.

A message is never read again if the firm has dismissed it, or has reused, corrected or cancelled its
reference. Nor is it if the firm has since stated the same counterparty, security, side and trade date with
the same quantity, in all or for one fund. Of a trade that was rejected under two references, only the later
message is read. All this is checked again after the approval.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from enum import StrEnum
from typing import Any, Final, NamedTuple

from adapters.clock import epoch_microseconds
from adapters.errors import YakujoError
from canonical.identifiers import Party
from canonical.message import Role
from canonical.problems import Problem
from node.consortium.network_state.guests import read_guests_revision
from node.consortium.securities.cross_reference import open_cross_reference
from node.consortium.securities.trade_market import list_currency_countries
from node.consortium.setup.settings import ClientSettings
from node.core.store import raw_table
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.client import Client
from node.pipeline.clients.direct_replies import DirectReply
from node.pipeline.clients.message_parser import MessageParser, ParsedSubmission, get_reference
from node.pipeline.clients.rejection_log import load_problems
from node.pipeline.funds.table import read_revision
from node.pipeline.history.message_state import filter_cancelled, list_echoes
from node.pipeline.history.references import resolve_sent
from node.pipeline.history.same_trade import may_be_among
from node.pipeline.history.trade_outline import TradeOutline, load_outlines
from node.pipeline.inbound.failed_messages import RejectedSource, is_superseded, read_one_by_one
from node.pipeline.inbound.restated_deals import LaterDeals, read_deal
from node.pipeline.inbound.unknown_codes.inspection import is_unknown_code, list_accounts
from node.pipeline.tables.changes.keyed_rows import KEYED_ROWS
from node.pipeline.terms.code_lookup import MasterDataIndex, try_validate
from node.reporting.breaks.base.dismissals import filter_dismissed
from node.reporting.breaks.base.touch_causes import TouchCause
from node.reporting.breaks.rejections.rejections import build_rejection_key, list_trading_clients
from node.reporting.breaks.touches.message_touches import classify_problems
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.trade_actions.approval import DAYS_BACK

REJECTIONS_MAX: Final = 200  # of one link, the latest
BYTES_MAX: Final = 500_000  # of those arrivals, which are parsed again whenever reference data changes
_KEPT_MAX: Final = 2_000
_REJECTIONS: Final = """
    SELECT refused.id, raw, source, refused.reference, problems, codes
    FROM refused CROSS JOIN submission USING (source, client)
    WHERE at >= ? AND +refused.client = ? AND fate = 'answered' ORDER BY at DESC LIMIT ?
"""


class MissingData(NamedTuple):
    """The data for lack of which a message is not read.

    subject: the code, the market's country, or a table's cell. investor, scheme: as in `UnknownCode`.
    """

    cause: TouchCause
    subject: str
    investor: str = ""
    scheme: str = ""


class CurableRejection(NamedTuple):
    """A rejected message. id: its rejection's. missing: what it lacks now. parsed: set once it is valid."""

    id: str
    place: RejectedSource
    reference: str
    cause: TouchCause
    missing: tuple[MissingData, ...]
    parsed: ParsedSubmission | None = None

    @property
    def deal(self) -> TradeOutline | None:
        """Its deal, if it is a valid new trade that stands alone.

        A correction or a keyed row depends on the state of its trade, which its sender has to judge.
        """
        if self.parsed is None or KEYED_ROWS in self.parsed.echo:
            return None
        sent = self.parsed.submission
        return None if any(one.replaces for one in sent.messages) else read_deal(sent.sender, sent.messages)


class RereadVerdict(StrEnum):
    """Whether a rejected message that is valid now may be read again."""

    POSSIBLE = "possible"
    SUPERSEDED = "superseded"  # its sender has reused, corrected or cancelled its reference
    RESTATED = "restated"  # its sender has stated that deal and quantity again


_readings: dict[tuple[object, ...], CurableRejection] = {}  # by rejection and state of the reference data


def list_rejected(view: StoreReader, lei: str) -> list[CurableRejection]:
    """List a firm's recent rejections for missing data, unless it has dismissed, cancelled or resent them."""
    names, connection = list_trading_clients(view, lei), view.connection
    since, found = epoch_microseconds() - DAYS_BACK * 86_400 * 1_000_000, list[CurableRejection]()
    for client in (one for one in view.settings.clients if one.name in names):
        rows = fetch_all(connection, declare(_REJECTIONS, "submission"), since, client.name, REJECTIONS_MAX)
        cancelled = filter_cancelled(connection, (name for name, *_ in rows))
        dismissed = filter_dismissed(connection, lei, (build_rejection_key(name) for name, *_ in rows))
        # The same message may have been rejected several times, and the queue shows only the last.
        ended = {row[3] for row in rows if row[0] in cancelled or build_rejection_key(row[0]) in dismissed}
        own = dict[str, CurableRejection]()
        for name, raw, source, reference, *texts in rows:
            missing = list_missing(load_problems(*texts))
            is_open = missing and reference not in ended and source not in own
            if is_open and not resolve_sent(connection, lei, reference).is_used_after(
                raw, _list_outlines(view, source)
            ):
                place = RejectedSource(client.name, raw, source)
                own[source] = CurableRejection(name, place, reference, missing[0].cause, missing)
        with suppress(YakujoError):  # a mapping that is being edited, or a lost archive, has its own alarm
            found += _read_again(view, client, list(own.values())) if own else ()
    return sorted(found, key=lambda one: (one.place.raw, one.reference))


def _list_outlines(view: StoreReader, source: str) -> list[TradeOutline]:
    return [one for echo in list_echoes(view.connection, source) for one in load_outlines(echo) or ()]


def list_missing(problems: Iterable[Problem]) -> tuple[MissingData, ...]:
    """List the data whose lack has caused some of a message's problems."""
    found = list[MissingData]()
    for one in problems:
        cause = incident.cause if (incident := classify_problems([one])) else TouchCause.REJECTED
        if cause in (TouchCause.UNDECLARED_CELL, TouchCause.NO_CALENDAR):
            found.append(MissingData(cause, ""))
        elif is_unknown_code(one) or (cause is TouchCause.UNKNOWN_COUNTERPARTY and one.value):
            found.append(MissingData(cause, one.value.strip()))
    # Funds are looked up under the counterparty, and the market under the security.
    causes = {one.cause for one in found}
    unproven = {
        TouchCause.UNKNOWN_FUND: TouchCause.UNKNOWN_COUNTERPARTY,
        TouchCause.NO_CALENDAR: TouchCause.UNKNOWN_SECURITY,
    }
    return tuple(one for one in dict.fromkeys(found) if unproven.get(one.cause) not in causes)


def _read_again(
    view: StoreReader, settings: ClientSettings, messages: Sequence[CurableRejection]
) -> Iterator[CurableRejection]:
    """Yield a link's messages as they are read now; beyond `BYTES_MAX`, as they were rejected."""
    connection, revision = view.connection, _read_revision(view, settings)
    arrivals, size = defaultdict[int, list[CurableRejection]](list), 0
    for one in messages:
        arrivals[one.place.raw].append(one)
    if len(_readings) > _KEPT_MAX:
        _readings.clear()
    reader: tuple[MessageParser, Client] | None = None
    for raw, own in arrivals.items():
        size += raw_table.read_column(connection, raw, "length(bytes)")
        known = [found for one in own if (found := _readings.get((one.id, revision)))]
        if len(known) == len(own):
            yield from known
        elif size > BYTES_MAX or all(one.cause is TouchCause.UNDECLARED_CELL for one in own):
            yield from own
        else:
            reader = reader or (_build_parser(view), _build_client(view, settings))
            batch = raw_table.load_batch(connection, [raw])
            items = {item.source: item for arrival in batch for item in read_one_by_one(*reader, arrival)}
            for one in own:
                _readings[one.id, revision] = read = _describe(*reader, one, items.get(one.place.source))
                yield read


def _read_revision(view: StoreReader, client: ClientSettings) -> tuple[object, ...]:
    """Identify the state of all data that can cure a link's rejections."""
    connection, folder = view.connection, view.settings.data_folder
    [acts] = fetch_all(connection, "SELECT COUNT(*) FROM act")
    stored = (acts, read_revision(connection), read_guests_revision(connection), len(view.rules()))
    return folder, stored, open_cross_reference(folder).read_revision(), client.model_dump_json()


def _build_parser(view: StoreReader) -> MessageParser:
    return MessageParser(MasterDataIndex(view.network_state))


def _build_client(view: StoreReader, settings: ClientSettings) -> Client:
    return build_client(settings, view.network_state.now, view.settings.provider_bic)


def _describe(parser: MessageParser, client: Client, one: CurableRejection, item: object) -> CurableRejection:
    """Update a rejected message by what the parser makes of it now."""
    # A new code can reorder a table's trades, so that another one has this source.
    if not isinstance(item, ParsedSubmission | DirectReply) or get_reference(item) != one.reference:
        return one
    if isinstance(item, ParsedSubmission):
        return one._replace(missing=(), parsed=item)
    if item.content is None:
        return one
    own = client.institution
    documents = [each.model_dump(exclude_none=True) for each in item.content.messages] or [
        item.content.document
    ]
    named = try_validate(Party, documents[0].get("investor"))
    investor = (
        own if own.role is Role.INVESTOR else named and parser.directory.for_firm(own.lei).institution(named)
    )
    schemes = {each.code: each.scheme.value for each in list_accounts(documents)}
    missing = list[MissingData]()
    for each in list_missing(item.answer.problems):
        if each.cause is TouchCause.UNKNOWN_FUND and investor:
            missing.append(each._replace(investor=investor.lei, scheme=schemes.get(each.subject, "")))
        elif each.cause is TouchCause.NO_CALENDAR:
            country = _find_country(documents[0])
            # A new market applies to later trades. This one stays rejected, but no data is missing.
            if not any(country in market.securities for market in parser.directory.network.markets):
                missing.append(each._replace(subject=country))
        else:
            missing.append(each)
    return one._replace(missing=tuple(missing))


def _find_country(document: dict[str, Any]) -> str:
    """Return the country of a mapped trade's market, as far as the message tells; else an empty text."""
    terms = document.get("terms", {})
    currency = document.get("block", {}).get("price", {}).get("currency", "")
    home, possible = terms.get("instrument", {}).get("isin", "")[:2], list_currency_countries(currency)
    return str(terms.get("market_country") or (possible[0] if len(possible) == 1 else home))


def judge_rejected(view: StoreReader, lei: str) -> list[tuple[CurableRejection, RereadVerdict]]:
    """Decide for each of a firm's rejected trades that is valid now whether it may be read again."""
    valid = [
        (one, deal, one.parsed.submission)
        for one in list_rejected(view, lei)
        if one.parsed and (deal := one.deal)
    ]
    if not valid:
        return []
    connection, names = view.connection, {one.place.client for one, _, _ in valid}
    clients = {one.name: _build_client(view, one) for one in view.settings.clients if one.name in names}
    later = LaterDeals(connection, lei, raw_table.read_sender(connection, valid[0][0].place.raw)[1])
    found = list[tuple[CurableRejection, RereadVerdict]]()
    for one, deal, sent in valid:
        client, raw, source = one.place
        # A second attempt under a new reference was rejected too. Only the last may go on.
        attempts = [
            stated
            for other, stated, again in valid
            if other.place.raw > raw and again.messages[0].kind is sent.messages[0].kind
        ]
        if is_superseded(connection, clients[client], raw, sent, {source}):
            found.append((one, RereadVerdict.SUPERSEDED))
        elif may_be_among(deal, (*later.list_after(raw, deal), *attempts)):
            found.append((one, RereadVerdict.RESTATED))
        else:
            found.append((one, RereadVerdict.POSSIBLE))
    return found


def select_rereadable(view: StoreReader, lei: str, chosen: Collection[str]) -> list[CurableRejection]:
    """Return those of the chosen rejections, given by id, whose messages may be read again now."""
    judged = judge_rejected(view, lei) if chosen else ()
    return [one for one, verdict in judged if verdict is RereadVerdict.POSSIBLE and one.id in chosen]
