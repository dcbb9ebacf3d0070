"""Take each kind of item through the register, before any other stage of intake reads its names."""

import sqlite3
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, suppress
from dataclasses import dataclass, replace
from datetime import date
from functools import partial
from typing import Final

from adapters.bounded_problem import build_problem
from adapters.format import NativeMessage
from adapters.mapping.mapping import MappingResult
from adapters.mapping.reader.multipart import read_parts
from adapters.messages import CodedText
from canonical.journal.stances import RESPONSES, Stance, StanceKind
from canonical.problems import Rule
from node.core.store import part_table, raw_table
from node.core.store.errors import ArchivedDayError
from node.core.store.raw_table import StoredArrival
from node.pipeline.clients.client import Client
from node.pipeline.clients.direct_replies import DirectReply, build_rejection, hold_trades
from node.pipeline.clients.message_parser import (
    MessageParser,
    ParsedSubmission,
    UnresolvedMessage,
    decode_with_sources,
    find_mapping,
)
from node.pipeline.clients.native_fields import text_at
from node.pipeline.clients.rejected_outlines import list_stated_documents, with_outlines
from node.pipeline.clients.staff import StaffClient
from node.pipeline.clients.stated_objections import NegativeStatus
from node.pipeline.history.dated_names import add_date, remove_date
from node.pipeline.history.trade_outline import OutlinedFund, TradeOutline, load_outlines
from node.pipeline.history.waiting_messages import list_named
from node.pipeline.inbound.doubts.rejections import reject_doubt
from node.pipeline.inbound.fast_path import UnchangedSubmission
from node.pipeline.inbound.part_assembly import PartAssembler
from node.pipeline.inbound.register.choices import Holder, HolderState
from node.pipeline.inbound.register.claims import (
    Claim,
    read_documents,
    read_messages,
    with_figures,
    with_links,
)
from node.pipeline.inbound.register.holders import HolderReader
from node.pipeline.inbound.register.ledger_names import (
    rename_mentions,
    rename_native,
    rename_reply,
    rename_stance,
    rename_submission,
)
from node.pipeline.inbound.register.message_namer import MessageNamer, Names, OpenCitation
from node.pipeline.inbound.steps.rewrite_types import Doubt
from node.pipeline.inbound.steps.traits import may_reuse_reference
from node.pipeline.inbound.stored_sources import ReadItem
from node.pipeline.tables.changed_trades import CHANGED_TRADES, load_changes
from node.pipeline.tables.changes.identity import IDENTITY, RowIdentity
from node.pipeline.tables.changes.keyed_rows import KEYED_ROWS, KeyedRows
from node.pipeline.tables.changes.verdicts import Mark
from node.pipeline.tables.columns.unread import NEW

_LISTED_MAX: Final = 5
_WITH_FUNDS: Final = frozenset(("broker", "investor", "allocations", "funds"))


@dataclass(frozen=True, slots=True)
class NamedItem:
    """An item with its names on the ledger. rejection: it is in doubt, and gets this unless it is a resend.

    namesakes: the names under which its reference is in use. may_be_resend: see `_may_be_resend`.
    """

    item: ReadItem
    namesakes: tuple[str, ...] = ()
    rejection: DirectReply | None = None
    may_be_resend: bool = True


class ReferenceRegister:
    """Names the items of a batch. parser: gives the current parser. Writer thread only."""

    def __init__(self, parser: Callable[[], MessageParser], parts: PartAssembler) -> None:
        self._parser, self._parts = parser, parts
        self._readers: dict[str, HolderReader] = {}
        self._decoded: tuple[int, dict[str, NativeMessage]] = (-1, {})  # the last arrival that was read again
        self._counterparties: dict[str, str] = {}
        self._repeated: dict[str, TradeOutline] = {}
        self._reused = set[str]()
        parts.decoded.rename = self._name_reopened

    def close(self) -> None:
        """Clear the batch's caches."""
        self._readers, self._decoded, self._counterparties = {}, (-1, {}), {}
        self._repeated, self._reused = {}, set()

    def get_counterparty(self, item: UnresolvedMessage) -> str:
        """Return the counterparty of the holder that a named message cites; empty if it has none."""
        return self._counterparties.get(item.source, "")

    def get_repeated(self, source: str) -> TradeOutline | None:
        """Return the terms that a named cancellation repeats."""
        return self._repeated.get(source)

    def is_reused(self, source: str) -> bool:
        """Return whether an earlier message has the name that a valid one has got."""
        return source in self._reused

    def name(
        self, connection: sqlite3.Connection, client: Client, raw: StoredArrival | None, item: ReadItem
    ) -> NamedItem:
        """Name an item. raw: its arrival; None if it was made of native messages that were named before."""
        if not isinstance(
            item, UnchangedSubmission | ParsedSubmission | DirectReply | UnresolvedMessage | NegativeStatus
        ):
            return NamedItem(item)
        # The page cites names on the ledger, which an upload has got from `upload_namer` in its preview.
        # The book of executions places a cumulative report.
        if isinstance(client, StaffClient) or (item.name and client.is_cumulative(item.name)):
            return NamedItem(item)
        with suppress(ArchivedDayError):  # the matching waits for that day's file, and then decides
            match item:
                case UnchangedSubmission():
                    named = self._name_valid(connection, client, raw, parsed := item.parse())
                    return (
                        replace(named, item=item._replace(parsed=parsed)) if named.item is parsed else named
                    )
                case ParsedSubmission() if not item.is_resend:
                    return self._name_valid(connection, client, raw, item)
                case DirectReply() if item.answer.problems and not item.has_resolved_objections:
                    return self._name_rejected(connection, client, item, is_resolved=raw is None)
                case UnresolvedMessage() if raw is not None:
                    return self._name_native(connection, client, item)
                case NegativeStatus() if raw is not None:
                    return self._name_status(connection, client, raw, item)
                case _:
                    pass
        return NamedItem(item)

    def name_alone(
        self,
        connection: sqlite3.Connection,
        client: Client | None,
        raw: StoredArrival,
        items: Sequence[ReadItem],
    ) -> list[ReadItem]:
        """Name the messages that a link's engine has rejected, outside any batch, for their objections."""
        with closing(self._parts), closing(self):
            named = [self.name(connection, client, raw, one) for one in items] if client else []
        return [one.rejection or one.item for one in named]

    def _name_valid(
        self,
        connection: sqlite3.Connection,
        client: Client,
        raw: StoredArrival | None,
        ready: ParsedSubmission,
    ) -> NamedItem:
        claim = with_rows(read_messages(client.institution, ready.submission.messages), ready.echo)
        if (
            claim.is_cancellation
            and not claim.is_table
            and raw is not None
            and find_mapping(client, ready.name)
        ):
            repeated = self._read_again(client, raw, ready.name, ready.source)
            claim = replace(claim, trade=replace(repeated, counterparty=claim.trade.counterparty))
        if claim.is_cancellation:
            funds = claim.trade.funds or self._read_funds(client, raw, ready)
            self._repeated.setdefault(ready.source, replace(claim.trade, funds=funds))
        claim = replace(claim, has_versions=claim.is_statement and may_reuse_reference(client, ready.name))
        namer = self._open(connection, client, claim, is_resolved=raw is None)
        names = namer.name_all()
        named = ready if names.is_plain else rename_submission(ready, names)
        named = rename_mentions(named, namer.name_mention)
        if named.submission.messages[0].reference in names.namesakes:
            self._reused.add(ready.source)
        if not names.doubts:
            return NamedItem(named, names.namesakes)
        doubt = build_doubt(claim, names.doubts)
        rejection = reject_doubt(client, named, doubt)
        return NamedItem(named, names.namesakes, rejection, _may_be_resend(claim))

    def _name_rejected(
        self, connection: sqlite3.Connection, client: Client, reply: DirectReply, *, is_resolved: bool
    ) -> NamedItem:
        """Name a rejected message by what can be read of it. In doubt, it objects to each holder."""
        outlined = with_outlines(self._parser().directory, client, reply)
        claim = self._read_stated(client, reply.content) if reply.content else Claim(TradeOutline())
        if not claim.trade.isin and (outlines := load_outlines(outlined.echo)):
            claim = replace(claim, trade=outlines[0])
        stances = (*reply.objections, *(load_changes(reply.echo) if CHANGED_TRADES in reply.echo else ()))
        own = dict.fromkeys(
            (reply.answer.to[0].reference, *claim.own, *(one.key for one in claim.trade.funds))
        )
        claim = with_rows(_with_stances(replace(claim, own=tuple(filter(None, own))), stances), reply.echo)
        names = self._open(connection, client, claim, is_resolved=is_resolved).name_all()
        named = reply if names.is_plain else rename_reply(outlined, names)
        if doubts := [one for one in names.doubts if not one.moves_date]:
            named = hold_trades(named, _spread(stances, names, doubts))
        return NamedItem(named, names.namesakes)

    def _name_status(
        self, connection: sqlite3.Connection, client: Client, raw: StoredArrival, status: NegativeStatus
    ) -> NamedItem:
        claim = _with_stances(
            Claim(self._read_again(client, raw, status.name, status.source)), status.objections
        )
        names = self._open(connection, client, claim).name_all()
        return NamedItem(status._replace(objections=_spread(status.objections, names, names.doubts)))

    def _name_native(
        self, connection: sqlite3.Connection, client: Client, item: UnresolvedMessage
    ) -> NamedItem:
        """Name a part, or a message without a counterparty. The submission that it becomes is named again."""
        mapping, mapped = client.mapping(item.name), self._parts.read_alone(client, item).mapped
        claim = self._read_native(client, item, mapped)
        names = self._open(connection, client, claim).name_all()
        self._counterparties[item.source] = names.counterparty
        if claim.is_cancellation:
            funds = self._read_decoded_funds(client, item)
            answers = next(iter(claim.answered), "")
            self._repeated[item.source] = replace(
                claim.trade, funds=claim.trade.funds or funds, answers=answers
            )
        if client.is_part(item.name, item.decoded):
            self._avoid_stale_set(connection, client, item, claim, names)
        else:  # its own reference is named once its counterparty is certain
            names.own, names.doubts = {}, [one for one in names.doubts if not one.moves_date]
        if names.doubts:
            doubt, echo = build_doubt(claim, names.doubts), client.echo(item.name, item.decoded)
            [problem] = client.locate_problems(
                item.name, (item.decoded,), client.given(None, item.source), (doubt.problem,)
            )
            if claim.answered:  # the reference itself is sound, and names the response in the work queue
                problem = problem.model_copy(update={"path": ""})
            reply = rename_reply(
                build_rejection(client, item.name, mapped, item.source, echo, (problem,)), names
            )
            is_marked = client.format.read_sending(item.decoded).is_marked
            return NamedItem(
                item, names.namesakes, hold_trades(reply, doubt.between), is_marked or _may_be_resend(claim)
            )
        if not names.is_plain:
            self._parts.forget_alone(client, item)
            item = replace(item, decoded=rename_native(mapping, item.decoded, names))
        return NamedItem(item, names.namesakes)

    def _read_native(self, client: Client, item: UnresolvedMessage, mapped: MappingResult) -> Claim:
        """Read a native message's claim. The mapping of a response has its trade date only for writing."""
        mapping, claim = client.mapping(item.name), self._read_stated(client, mapped)
        answered = (text_at(item.decoded, mapping.looks_up),) if mapping.looks_up else claim.answered
        stated = [
            (kind, text) for at, kind in mapping.looks_up_links.items() if (text := text_at(item.decoded, at))
        ]
        claim = with_links(replace(claim, answered=tuple(filter(None, answered))), stated)
        if claim.answered and claim.trade.trade_date is None:
            texts = (text_at(item.decoded, one.at[0]) for one in mapping.field if one.to[0] == "trade_date")
            with suppress(ValueError):
                day = date.fromisoformat(next(filter(None, texts), ""))
                claim = replace(claim, trade=replace(claim.trade, trade_date=day))
        return claim

    def _avoid_stale_set(
        self,
        connection: sqlite3.Connection,
        client: Client,
        item: UnresolvedMessage,
        claim: Claim,
        names: Names,
    ) -> None:
        """Keep a part from joining an earlier day's incomplete set that has its key."""
        rule, day = client.mapping(item.name).parts, claim.trade.trade_date
        key = text_at(item.decoded, rule.key) if rule else ""
        table = names.own if key in names.own else names.links
        if day is None or not key or table.get(key, key) != key:
            return
        if any(one not in (None, day) for one in self._iter_stale_dates(connection, client, item.name, key)):
            table[key] = add_date(key, day)

    def _iter_stale_dates(
        self, connection: sqlite3.Connection, client: Client, mapping: str, key: str
    ) -> Iterator[date | None]:
        """Yield the trade dates of a set's parts that have been held or waiting since an earlier day."""
        group, is_today = (client.name, mapping, key), self._get_reader(connection, client).is_today
        held = part_table.find_first(connection, group)
        if held is not None and not is_today(raw_table.read_sender(connection, held.raw)[1]):
            first = self._parts.decoded.open(connection, client, mapping, held)
            yield self._parts.read_alone(client, first).mapped.trade_date
        waiting = list_named(connection, client.institution.lei, [key])
        yield from (
            one.outline.trade_date for one in waiting if one.group == group and not is_today(one.turn)
        )

    def _name_reopened(
        self,
        connection: sqlite3.Connection,
        client: Client,
        item: UnresolvedMessage,
        part: part_table.HeldPart,
    ) -> UnresolvedMessage:
        """Give a held part that is decoded again the names under which it is held."""
        place = part_table.find_held(connection, part.raw, part.item)
        key = place[0][2] if place else ""
        names = Names()
        if client.cites_own_message(item.name, item.decoded):
            mapped = self._parser().check(client, item.name, (item.decoded,), item.source).mapped
            claim = replace(self._read_stated(client, mapped), own=(), links=())
            names = MessageNamer(self._get_reader(connection, client), client, claim, lambda _: ()).name_all()
            # A holder has come since. Under a name that none has, the matching rejects the change.
            names.changed |= {
                one.reference: add_date(one.reference, date.max.replace(year=2099)) for one in names.doubts
            }
        names.own, names.links = {remove_date(part.reference): part.reference}, {remove_date(key): key}
        return replace(item, decoded=rename_native(client.mapping(item.name), item.decoded, names))

    def _open(
        self, connection: sqlite3.Connection, client: Client, claim: Claim, *, is_resolved: bool = False
    ) -> MessageNamer:
        list_held = partial(self._iter_held, connection, client)
        return MessageNamer(
            self._get_reader(connection, client), client, claim, list_held, is_resolved=is_resolved
        )

    def _get_reader(self, connection: sqlite3.Connection, client: Client) -> HolderReader:
        if client.name not in self._readers:
            self._readers[client.name] = HolderReader(connection, client)
        return self._readers[client.name]

    def _iter_held(self, connection: sqlite3.Connection, client: Client, reference: str) -> Iterator[Holder]:
        """Yield the client's held parts with a reference, and the first part of each set with that key."""
        for name, mapping, part in part_table.list_namesakes(connection, client.name, reference):
            item = self._parts.decoded.open(connection, client, mapping, part)
            claim = self._read_stated(client, self._parts.read_alone(client, item).mapped)
            yield Holder(name, claim, HolderState.WAITING)

    def _read_stated(self, client: Client, mapped: MappingResult) -> Claim:
        """Read all that a message states, including the terms that a cancellation repeats."""
        documents = list_stated_documents(self._parser().directory, client, mapped)
        claim = read_documents(client.institution, documents) if documents else Claim(TradeOutline())
        kinds = tuple(dict.fromkeys(kind.value for kind in mapped.kinds))
        return replace(claim, trade=replace(claim.trade, kinds=kinds))

    def _read_again(self, client: Client, raw: StoredArrival, name: str, source: str) -> TradeOutline:
        """Read the terms that a message repeats, and for which its canonical form has no fields."""
        if self._decoded[0] != raw.id:
            self._decoded = (
                raw.id,
                {one: each for each, one in decode_with_sources(client, raw.digest, raw.raw)},
            )
        if (decoded := self._decoded[1].get(source)) is None:
            return TradeOutline(kinds=("cancellation",))
        return self._read_stated(client, self._parser().check(client, name, (decoded,), source).mapped).trade

    def _read_funds(
        self, client: Client, raw: StoredArrival | None, ready: ParsedSubmission
    ) -> tuple[OutlinedFund, ...]:
        decoded = self._decoded[1].get(ready.source) if raw and raw.id == self._decoded[0] else None
        return (
            self._read_decoded_funds(client, UnresolvedMessage(ready.name, decoded, ready.source))
            if decoded
            else ()
        )

    def _read_decoded_funds(self, client: Client, item: UnresolvedMessage) -> tuple[OutlinedFund, ...]:
        """Read the funds that a cancellation repeats, which only its doubt needs."""
        given, mapping = client.given(None, item.source), client.mapping(item.name)
        document = read_parts(mapping, (item.decoded,), given, _WITH_FUNDS).document
        return self._read_stated(client, MappingResult((), (), "", None, (), document)).trade.funds


def _may_be_resend(in_doubt: Claim) -> bool:
    """Return whether equal content proves a resend. An undated cancellation can equal yesterday's."""
    return in_doubt.trade.trade_date is not None or in_doubt.is_acceptance


def with_rows(claim: Claim, echo: dict[str, str]) -> Claim:
    """Add what a table's rows say of their trade: its number is a citation if a row changes anything."""
    if IDENTITY not in echo and KEYED_ROWS not in echo:
        return claim
    rows = RowIdentity.model_validate_json(echo.get(IDENTITY, "{}"))
    keyed = KeyedRows.model_validate_json(echo[KEYED_ROWS]).rows if KEYED_ROWS in echo else []
    claim = (
        claim
        if claim.is_statement
        else with_figures(claim, rows.figures if IDENTITY in echo else keyed[0].cancels)
    )
    # What the file itself has booked above is no earlier trade.
    first_marks = {one.key: one.mark for one in reversed(keyed)}
    changed = [one.key for one in keyed if first_marks[one.key] in (Mark.AMEND, Mark.CANCEL)]
    is_change = bool(changed) if keyed else rows.start != NEW
    keys = [one.key for one in keyed] or sorted(rows.figures.allocation_ids)
    is_moved = any(one.trade_date != claim.trade.trade_date for one in rows.history)
    others = (one for one in (*claim.changed, *rows.targets) if rows.is_numbered and one not in claim.own)
    cited = (*claim.changed, *rows.targets, *claim.own[:1]) if is_change else tuple(others)
    return replace(
        claim,
        own=tuple(dict.fromkeys((*claim.own, *keys))),
        changed=tuple(
            dict.fromkeys(cited if rows.is_numbered or not is_change else (*cited, *(changed or keys)[:1]))
        ),
        is_table=True,
        restates=rows.holds_state or (not is_change and is_moved),
    )


def _with_stances(claim: Claim, stances: tuple[Stance, ...]) -> Claim:
    answered = (one.reference for one in stances if one.kind in RESPONSES)
    changed = (one.reference for one in stances if one.kind not in RESPONSES)
    return replace(
        claim,
        answered=tuple(dict.fromkeys((*claim.answered, *answered))),
        changed=tuple(dict.fromkeys((*claim.changed, *changed))),
    )


def _spread(stances: tuple[Stance, ...], names: Names, doubts: list[OpenCitation]) -> tuple[Stance, ...]:
    """Point each stance at its holder, or at each that it may mean."""
    unclear = {one.reference: one.between for one in doubts}
    found = list[Stance]()
    for stance in stances:
        each = [stance._replace(reference=one.name) for one in unclear.get(stance.reference, ())]
        found += each or [rename_stance(stance, names)]
    return tuple(dict.fromkeys(found))


def build_doubt(claim: Claim, doubts: list[OpenCitation]) -> Doubt:
    """Say why a message is in doubt, and what it would say against each holder."""
    first = doubts[0]
    dated = [(one, one.claim.trade.trade_date) for one in first.between[:_LISTED_MAX]]
    days = ", ".join(dict.fromkeys(str(day) for _, day in dated if day))
    exact = ", ".join(
        dict.fromkeys(
            add_date(one.name, day) if day and one.name == first.reference else one.name for one, day in dated
        )
    )
    if first.moves_date:
        field, kind, text = "reference", StanceKind.CORRECTS, CodedText("reference_moves_date", days=days)
    elif first.is_response:
        field, kind, text = "answers", StanceKind.REJECTS, CodedText("response_in_doubt", days=days)
    else:
        field, kind = (
            ("cancels", StanceKind.CANCELS) if claim.is_cancellation else ("replaces", StanceKind.CORRECTS)
        )
        text = CodedText("change_in_doubt", days=days, names=exact)
    rule = Rule.REUSED_REFERENCE if first.moves_date else Rule.UNKNOWN_REFERENCE
    problem = build_problem(field=field, value=first.reference, rule=rule, text=text, path=field)
    holders = [holder for one in doubts for holder in one.between]
    # An acceptance says nothing against a trade. Nor need a new one whose dates are both new.
    if claim.is_acceptance or (first.moves_date and not holders[0].settles_on(claim.trade.settlement_date)):
        holders = []
    names = (one.claim.own[0] if first.moves_date and one.claim.own else one.name for one in holders)
    return Doubt(problem, tuple(Stance(kind, name) for name in dict.fromkeys(names)))
