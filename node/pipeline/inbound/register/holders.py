"""Read the messages and blocks that hold a name: on the ledger, in the outbox, waiting or rejected."""

import json
import sqlite3
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import date
from functools import partial
from itertools import islice
from typing import Final

from adapters.clock import epoch_microseconds
from canonical.contracts.facade import Half, relationship
from canonical.identifiers import LinkKind
from canonical.message import Cancellation, Message, Role
from canonical.settlement.annotations import Answering
from canonical.submission import SUBMISSION, Submission
from node.core.store import archive_table, decrypted_table, reference_uses
from node.core.store.errors import ArchivedDayError
from node.pipeline.clients.client import Client
from node.pipeline.history import waiting_messages
from node.pipeline.history.dated_names import add_date, iter_dated_names, remove_date
from node.pipeline.history.message_state import CANCELS
from node.pipeline.history.pending_submissions import (
    find_last_pending,
    find_pending,
    list_fund_lines,
    list_pending_bodies,
    name_block,
    name_fund,
    name_holder,
)
from node.pipeline.history.references import resolve_sent
from node.pipeline.history.sides import find_linked_sides
from node.pipeline.history.trade_outline import TradeOutline, load_outlines
from node.pipeline.history.versions import find_own_versions
from node.pipeline.history.waiting_messages import MessageOutline, SupersededMessage
from node.pipeline.inbound.register.choices import Holder, HolderState
from node.pipeline.inbound.register.claims import OWN_BLOCK, Claim, read_messages
from node.pipeline.inbound.steps.citations import list_live_funds
from node.pipeline.inbound.steps.consent import is_consent

RECENT_USES_MAX: Final = 7  # of one reference with one counterparty; an older one is found by its trade date
WORKING_DAY: Final = 12 * 3_600_000_000  # microseconds; the firm's own midnight is not known
_CITATIONS_MAX: Final = 2  # a response to the cancellation of a statement
_PARTS_MAX: Final = 50  # of a block that is confirmed fund by fund


class HolderReader:
    """Reads the holders of names for one client. It caches what is on the ledger, so use it for one batch."""

    def __init__(self, connection: sqlite3.Connection, client: Client) -> None:
        self._connection, self._client, self._own = connection, client, client.institution
        self._since = epoch_microseconds() - WORKING_DAY
        self._claims: dict[str, Claim] = {}
        self._ordered: dict[int, tuple[Submission, bool]] = {}
        self._pending: dict[bytes, Submission] = {}
        self._deals: dict[tuple[str, LinkKind, str], tuple[date, str] | None] = {}
        self._blocks: dict[tuple[str, LinkKind, str], list[Holder]] = {}

    def list_submitted(self, author: str, reference: str, day: date | None) -> list[Holder]:
        """List the latest uses of a firm's reference that this client's firm is a party to, newest first."""
        found = dict[tuple[str, str], Holder]()
        for submission in self._iter_queued(author, name_holder(reference)):
            if self._own.lei in _list_parties(submission):
                for name in (one for one in self._read(submission).own if remove_date(one) == reference):
                    one = self._build(name, submission, is_recent=True)
                    found[name, one.claim.trade.counterparty] = one  # the first in the outbox keeps the name
        ordered, counts = dict[tuple[str, str], Holder](), dict[str, int]()
        for name, other, position in self._list_ordered(author, reference, day):
            counts[other] = counts.get(other, 0) + 1
            is_old = counts[other] > RECENT_USES_MAX
            if is_old and name != reference and not (day and name.startswith(add_date(reference, day)[:-1])):
                continue
            if position is None:
                ordered[name, other] = _build_offline(name)
            elif (one := self._build(name, *self._load(position))).has_date(day) or not is_old:
                ordered[name, one.claim.trade.counterparty] = one
            elif name == reference:  # it keeps its name, but no change is taken to mean it
                ordered[name, other] = replace(_build_offline(name), claim=_build_lapsed(one))
        return [*(found | ordered).values()]

    def _list_ordered(
        self, author: str, reference: str, day: date | None
    ) -> list[tuple[str, str, int | None]]:
        """List the accepted uses. One whose archived day is not mounted has no position."""
        viewer, dated = self._own.lei, add_date(reference, day) if day else reference
        try:
            return [*reference_uses.list_accepted(self._connection, author, viewer, reference, dated)]
        except ArchivedDayError as error:
            if day is None or day.isoformat() <= error.day:  # the message may repeat or change that trade
                raise
            live = reference_uses.list_accepted(self._connection, author, viewer, reference, None)
            return [*live, (reference, "", None)]

    def list_later_reports(self, broker: str, exec_id: str) -> list[Holder]:
        """List the reports that the book of executions has renamed, because their ExecID has recurred."""
        if self._own.role is Role.BROKER:
            return []
        found = reference_uses.list_later_reports(self._connection, broker, self._own.lei, exec_id)
        return [self._build(name, *self._load(position)) for name, position in found[:RECENT_USES_MAX]]

    def list_authors(self, reference: str) -> list[str]:
        """List the counterparties that have used a reference with this client's firm."""
        return reference_uses.list_authors(self._connection, self._own.lei, reference)

    def find_latest(self, counterparty: str, names: Sequence[str]) -> dict[str, Holder]:
        """Find the latest unarchived holder of each of the firm's names, as they are on the ledger."""
        own, found = self._own.lei, dict[str, Holder]()
        for name, position in reference_uses.find_latest(self._connection, own, counterparty, names):
            found[name] = self._build(name, *self._load(position))
        keys = {name_fund(name, counterparty): name for name in names}
        for submission, own_keys in self._find_last_queued(keys):
            found |= {keys[key]: self._build(keys[key], submission, is_recent=True) for key in own_keys}
        return found

    def list_waiting(self, reference: str) -> list[Holder]:
        """List the firm's messages with a reference that wait for an unknown code."""
        waiting = waiting_messages.list_namesakes(self._connection, self._own.lei, reference)
        return [
            Holder(one.outline.reference, Claim(_outline_stopped(one.outline)), HolderState.WAITING)
            for one in waiting
        ]

    def list_rejected(self, reference: str) -> list[Holder]:
        """List the client's latest statements with a reference that intake or matching has rejected."""
        found = []
        for name, source, text in reference_uses.list_rejected(
            self._connection, self._client.name, reference
        ):
            echo = json.loads(text)
            trades = load_outlines(echo) or [
                self._read(one).trade for one in decrypted_table.submissions_of(self._connection, source)
            ]
            if ended := echo.get("@superseded"):
                trades = trades or [_outline_stopped(SupersededMessage.model_validate_json(ended).outline)]
            if trades and CANCELS not in echo:
                found.append(
                    Holder(name, Claim(trades[0]), HolderState.REJECTED, is_live=partial(bool, not ended))
                )
        return found

    def find_usual_block(self, claim: Claim, kind: LinkKind, text: str, day: date) -> str | None:
        """Return a link's name if it is plain: just one of its uses is for the message's day and security.

        This reads only the first side of each use, so a message about one fund does not read the others.
        """
        other, dated = claim.trade.counterparty, [*islice(iter_dated_names(text, day), 2)]
        fitting = [
            name for name in (text, *dated) if self._read_deal(other, kind, name) == (day, claim.trade.isin)
        ]
        if len(fitting) != 1 or fitting[0] == dated[-1]:
            return None
        later = dated[fitting[0] != text]  # a use that has yet to reach the ledger may fit too
        author = self._own.lei if kind is OWN_BLOCK[self._own.role] else other
        recipient = other if author == self._own.lei else self._own.lei
        keys = name_fund(later, recipient), name_block(kind, later, recipient)
        return None if any(self._iter_queued(author, *keys)) else fitting[0]

    def _read_deal(self, counterparty: str, kind: LinkKind, name: str) -> tuple[date, str] | None:
        if (key := (counterparty, kind, name)) not in self._deals:
            side = None
            with suppress(ArchivedDayError):  # `list_blocks` stands in for it
                side = next(
                    find_linked_sides(self._connection, self._name_pair(counterparty), kind, name), None
                )
            self._deals[key] = (side.terms.trade_date, side.terms.instrument.isin or "") if side else None
        return self._deals[key]

    def _name_pair(self, counterparty: str) -> str:
        own = self._own.lei
        return (
            relationship(own, counterparty)
            if self._own.role is Role.BROKER
            else relationship(counterparty, own)
        )

    def list_blocks(self, counterparty: str, kinds: Sequence[LinkKind], name: str) -> list[Holder]:
        """List both firms' blocks that have a name on the ledger, as their own or as a link."""
        found, own = list[Holder](), self._own.lei
        for kind in kinds:
            if (key := (counterparty, kind, name)) not in self._blocks:
                self._blocks[key] = [*self._iter_sides(counterparty, kind, name)]
            found += self._blocks[key]
        for author, other in ((own, counterparty), (counterparty, own)):
            keys = (name_block(kind, name, other) for kind in kinds)
            sent = (one for one in self._iter_queued(author, *keys) if self._read(one).is_statement)
            if first := next(sent, None):
                others = partial(self._list_claims, sent)
                found.append(replace(self._build(name, first, is_recent=True), list_others=others))
        return found

    def _iter_sides(self, counterparty: str, kind: LinkKind, name: str) -> Iterator[Holder]:
        try:
            sides = [*find_linked_sides(self._connection, self._name_pair(counterparty), kind, name)]
        except ArchivedDayError:
            yield _build_offline(name)
            return
        for side in sides:
            sent = (
                one for each in side.statements[:_PARTS_MAX] for one in self._load_source(each.source.raw)
            )
            if first := next(sent, None):
                yield replace(
                    self._build(name, first, is_recent=self._is_recent(side.opened)),
                    list_others=partial(self._list_stated, side, sent),
                    is_accepted=partial(bool, side.agreed),
                )

    def _list_stated(self, side: Half, others: Iterable[Submission]) -> list[Claim]:
        """List a side's other messages, and its dates, which a consent may have changed without any."""
        first = self._read(next(self._load_source(side.statements[0].source.raw)))
        terms = side.terms
        trade = replace(first.trade, trade_date=terms.trade_date, settlement_date=terms.settlement_date)
        return [*self._list_claims(others), replace(first, trade=trade)]

    def _list_claims(self, submissions: Iterable[Submission]) -> list[Claim]:
        return [self._read(one) for one in submissions]

    def _iter_queued(self, author: str, *keys: str) -> Iterator[Submission]:
        return map(self._parse, list_pending_bodies(self._connection, author, *keys))

    def _find_last_queued(self, keys: Iterable[str]) -> list[tuple[Submission, list[str]]]:
        found = find_last_pending(self._connection, self._own.lei, keys)
        return [(self._parse(body), own_keys) for body, own_keys in found]

    def _parse(self, body: bytes) -> Submission:
        if body not in self._pending:
            self._pending[body] = SUBMISSION.validate_json(body)
        return self._pending[body]

    def _load_source(self, source: str) -> Iterator[Submission]:
        return islice(decrypted_table.submissions_of(self._connection, source), 1)

    def _load(self, position: int) -> tuple[Submission, bool]:
        if position not in self._ordered:
            submission = next(decrypted_table.submissions_at(self._connection, position))
            self._ordered[position] = submission, self._is_recent(position)
        return self._ordered[position]

    def _is_recent(self, position: int) -> bool:
        if self.is_today(archive_table.read_time_at(self._connection, position)):
            return True
        return position >= archive_table.count_entries(self._connection)  # a dry run has only just added it

    def is_today(self, moment: int) -> bool:
        """Return whether a time in microseconds is of the present working day."""
        return moment > self._since

    def _build(self, name: str, submission: Submission, is_recent: bool) -> Holder:  # noqa: FBT001 - from _load
        claim, is_own = self._read(submission), submission.sender == self._own.lei
        return Holder(
            name,
            claim,
            is_recent=is_recent,
            is_own=is_own,
            list_others=partial(self._list_versions, submission, name) if is_own else tuple,
            is_live=partial(self._is_live, submission, name if name in claim.own else claim.own[0]),
            is_accepted=partial(self._is_accepted, submission, name),
        )

    def _read(self, submission: Submission) -> Claim:
        key = f"{submission.source} {submission.messages[0].reference}"
        if key not in self._claims:
            self._claims[key] = self._read_sent(submission.sender, submission.messages)
        return self._claims[key]

    def _read_sent(self, sender: str, messages: Sequence[Message], depth: int = 0) -> Claim:
        """Read a claim. A cancellation or response gets the terms of the message that it cites."""
        claim, first = read_messages(self._own, messages), messages[0]
        if claim.is_statement or not (cited := (*claim.changed, *claim.answered)) or depth > _CITATIONS_MAX:
            return claim
        other = first.investor if sender == first.broker.lei else first.broker
        author = sender if claim.changed else other.lei or ""
        with suppress(ArchivedDayError):  # its date stays unknown
            sent = resolve_sent(self._connection, author, cited[0]).iter_submissions(first)
            if about := next((one for one in sent if cited[0] in _list_own_names(one)), None):
                trade = self._read_sent(author, about, depth + 1).trade
                return replace(claim, trade=replace(trade, kinds=claim.trade.kinds))
        return claim

    def _list_versions(self, submission: Submission, name: str) -> list[Claim]:
        """List the amendments that have kept a reference."""
        later = find_own_versions(self._connection, submission, name).sent[1:]
        return [
            read_messages(self._own, one) for one in later if one and not isinstance(one[0], Cancellation)
        ]

    def _is_live(self, submission: Submission, name: str) -> bool:
        return not self._read(submission).is_statement or bool(
            list_live_funds(self._connection, submission, name)
        )

    def _is_accepted(self, submission: Submission, name: str) -> bool:
        first = submission.messages[0]
        queued = (
            one for each in find_pending(self._connection, self._own.lei, name) for one in each.messages
        )
        if any(isinstance(one, Answering) and one.answers == name and is_consent(one) for one in queued):
            return True
        sides = resolve_sent(self._connection, submission.sender, first.reference).iter_sides(first)
        return any(word.agreed and word.answers.reference == name for one in sides for word in one.words)


def _list_parties(submission: Submission) -> tuple[str, str]:
    first = submission.messages[0]
    return first.broker.lei or "", first.investor.lei or ""


def _list_own_names(messages: Sequence[Message]) -> list[str | None]:
    return [part.reference for one in messages for part in (one, *list_fund_lines(one))]


def _outline_stopped(outline: MessageOutline) -> TradeOutline:
    kinds = tuple(kind.value for kind in outline.kinds)
    return TradeOutline(kinds=kinds, counterparty=outline.counterparty, trade_date=outline.trade_date)


def _build_offline(name: str) -> Holder:
    """Stand in for a holder that cannot be read, and is older than the message."""
    return Holder(name, Claim(TradeOutline(trade_date=date.min)), is_recent=False, is_live=bool)


def _build_lapsed(holder: Holder) -> Claim:
    return Claim(TradeOutline(trade_date=date.min, counterparty=holder.claim.trade.counterparty))


def is_citable(holder: Holder) -> bool:
    """Return whether a holder can be meant: not if it only stands in for an old one."""
    return holder.claim.trade.trade_date != date.min
