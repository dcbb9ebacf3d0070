"""Finds the trades that a firm has sent to one counterparty: by number, by position or by allocation ID."""

import json
import sqlite3
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from datetime import date
from decimal import Decimal
from functools import cached_property

from canonical.contracts.facade import Half
from canonical.currencies import MINOR_UNITS
from canonical.identifiers import Instrument
from canonical.message import Cancellation, Message, Role
from canonical.trade import Side, Terms
from node.consortium.network.network_file import Institution
from node.pipeline.history.by_reference import find_pending_submissions
from node.pipeline.history.drafts import find_draft, has_drafts, list_drafts
from node.pipeline.history.message_state import find_senders
from node.pipeline.history.own_references import find_accepted, is_generated
from node.pipeline.history.pending_submissions import UNNUMBERED
from node.pipeline.history.references import resolve_sent
from node.pipeline.history.sides import (
    find_own_sides,
    find_sides_of_day,
    find_sides_of_quantity,
    find_sides_of_security,
    list_messages_in_force,
    list_superseded,
)
from node.pipeline.history.versions import Messages, SentVersions, find_versions
from node.pipeline.tables.base.summary import UploadedTrade, summarise
from node.pipeline.tables.changes.identity import IDENTITY, RowIdentity
from node.pipeline.tables.changes.trade_figures import TradeFigures


@dataclass(frozen=True)
class SentTrade:
    """A version of a trade, as the firm sent it."""

    messages: Messages
    summary: UploadedTrade

    @property
    def reference(self) -> str:
        """The reference on the ledger."""
        return self.messages[0].reference

    @cached_property
    def figures(self) -> TradeFigures:
        """The figures that rows are compared with."""
        return TradeFigures.from_trade(self.summary)


class SentTrades:
    """A firm's trades with one counterparty, as they will stand once its own requests are granted.

    find_pending: gives at least those submissions in the outbox that some figures may repeat or correct.
    is_upload: a person decides, so a mere resemblance is worth a question, and one of two equal trades can
    be offered for cancellation. A link would have to reject both. See also `find_versions`.
    cancelled: counterparty and reference of the trades that an upload is about to cancel.
    repeated: those of the trades in force that an upload states again.
    """

    def __init__(
        self,
        connection: sqlite3.Connection,
        own: Institution,
        counterparty: str,
        find_pending: Callable[[TradeFigures], Iterable[Messages]],
        *,
        is_upload: bool,
    ) -> None:
        self.connection, self.own, self.is_upload = connection, own, is_upload
        self.cancelled, self.repeated = set[tuple[str, str]](), set[tuple[str, str]]()
        self.counterparty, self._find_pending = counterparty, find_pending
        self._versions, self._positions = dict[str, SentVersions](), dict[object, list[SentTrade]]()

    def find_versions(self, number: str) -> SentVersions:
        """Return what was sent under a number."""
        if number not in self._versions:
            parties = (self.own.lei, self.own.role, self.counterparty)
            self._versions[number] = find_versions(
                self.connection, *parties, number, is_upload=self.is_upload
            )
        return self._versions[number]

    def list_versions(self, number: str) -> list[SentTrade]:
        """List the figures that were sent under a number, or cancelled under it, oldest first."""
        sent = (one for one in self.find_versions(number).sent if one)
        stated = (
            next(iter(self.find_versions(one[0].cancels).sent), ())
            if isinstance(one[0], Cancellation)
            else one
            for one in sent
        )
        return list(filter(None, map(self.read, stated)))

    def list_skipped(self, version: SentTrade) -> list[TradeFigures]:
        """List the earlier versions that stood above one in a link's file."""
        return [old for one in self.iter_identities(version) for old in one.history if old.quantity]

    def iter_identities(self, version: SentTrade) -> Iterator[RowIdentity]:
        """Yield what is known of the rows from which a version was sent."""
        records = resolve_sent(self.connection, self.own.lei, version.reference).list_accepted(
            version.messages[0]
        )
        echoes = (
            echo for one in records[:1] for _, echo in find_senders(self.connection, one.source.raw).values()
        )
        return (RowIdentity.model_validate_json(json.loads(one).get(IDENTITY, "{}")) for one in echoes)

    def find_current(self, number: str) -> SentTrade | None:
        """Return the latest version of a trade, also under another number; None if it is cancelled."""
        versions = self.find_versions(number)
        if trade := self.read(versions.in_force):
            return self.follow(trade)
        if not versions.latest or isinstance(last := versions.latest[0], Cancellation):
            return None
        sides = resolve_sent(self.connection, self.own.lei, last.reference).iter_sides(last)
        own = (self._iter_replaceable(one, last) for one in sides if one.role is self.own.role)
        later = {part[0].reference: part for parts in own for part in parts if part[0].replaces}
        trade = self.read(later.popitem()[1]) if len(later) == 1 else None
        return trade and self.follow(trade)

    def _iter_replaceable(self, side: Half, like: Message) -> Iterator[Messages]:
        """Yield a side's messages in force, and those that stand for its consent to an amendment."""
        yield from (part for _, part in list_messages_in_force(self.connection, side))
        for source in list_superseded(self.connection, side):
            if accepted := find_accepted(self.connection, self.own.lei, source.reference, like):
                yield tuple(one for one in accepted.messages if one.reference == source.reference)

    def is_cancelled(self, version: SentTrade) -> bool:
        """Tell whether a version's trade was cancelled, even if its reference has been booked again."""
        current, later = self.find_current(version.reference), self.find_versions(version.reference).sent[1:]
        is_rebooked = any(one and not one.messages[0].replaces for one in map(self.read, later))
        return current is None or is_rebooked

    def follow(self, trade: SentTrade) -> SentTrade | None:
        """Apply the firm's changes that wait for the ledger or for consent; None if they cancel the trade."""
        seen = set(self._list_corrected(trade))
        while True:
            requests = [one for name in sorted(seen) for one in self._iter_requests(name, trade.messages[0])]
            if (trade.summary.counterparty, trade.reference) in self.cancelled or any(
                isinstance(one, Cancellation) and one.cancels in seen and one.account is None
                for one, *_ in requests
            ):
                return None
            later = (one for one in requests if one[0].replaces in seen and one[0].reference not in seen)
            if (found := self.read(next(later, ()))) is None:
                return trade
            trade = found
            seen.add(trade.reference)

    def _iter_requests(self, reference: str, like: Message) -> Iterator[Messages]:
        cited = resolve_sent(self.connection, self.own.lei, reference)
        for messages in find_pending_submissions(self.connection, reference, self.own.lei, like):
            records = resolve_sent(self.connection, self.own.lei, messages[0].reference).list_accepted(like)
            if all(one.source.kind is not messages[0].kind for one in records):  # otherwise it is a resend
                yield messages
        if (side := next(cited.iter_sides(like), None)) and side.other:
            draft = find_draft(self.connection, side, self.own.role)
            yield from (one.messages for one in (draft.requests if draft else ()))

    def find_agreed_reference(self, trade: SentTrade) -> str:
        """Return a version's reference or, while it awaits consent, that of the agreed version."""
        return self._list_corrected(trade)[-1]

    def _list_corrected(self, trade: SentTrade) -> list[str]:
        """List the references from a version back to the agreed one; only its own if it awaits no consent."""
        first, names = trade.messages[0], list[str]()
        if not first.replaces:
            return [first.reference]
        for cited in resolve_sent(self.connection, self.own.lei, first.reference).iter_corrected(first):
            names.append(cited.reference)
            records = cited.list_accepted(first)
            if records and not any(one.asks and one.live for one in records):
                is_agreed = len(names) == 1 or any(one.agreed for one in cited.iter_sides(first))
                return names if is_agreed else names[:1]
        return names[:1]

    def must_await_consent(self, trade: SentTrade) -> bool:
        """Tell whether a version awaits consent, and cannot be corrected meanwhile, as before matching/8."""
        if (agreed := self.find_agreed_reference(trade)) == trade.reference:
            return False
        sides = resolve_sent(self.connection, self.own.lei, agreed).iter_sides(trade.messages[0])
        names = (name for side in sides for name in (side.id, side.other) if name)
        return not any(has_drafts(self.connection, name) for name in names)

    def search(self, figures: TradeFigures, wanted: Callable[[TradeFigures], bool]) -> list[SentTrade]:
        """List the current versions of the wanted trades with some figures' security, side and trade date."""
        key = figures.position if self.is_upload else (figures.position, figures.price, figures.order)
        if key not in self._positions:
            self._positions[key] = list(filter(None, map(self.read, self._iter_stored(figures))))
        pending = filter(None, map(self.read, self._find_pending(figures)))
        candidates = (
            one
            for one in (*self._positions[key], *pending)
            if one.summary.counterparty == self.counterparty
            and one.figures.position == figures.position
            and wanted(one.figures)
        )
        current = (one for one in map(self.follow, candidates) if one and wanted(one.figures))
        return list({one.reference: one for one in current}.values())

    def list_equal_quantity(self, figures: TradeFigures) -> list[SentTrade]:
        """List the current versions of the trades on the ledger with some figures' quantity, at any price."""
        if figures.trade_date is None or figures.quantity is None:
            return []
        sides = find_sides_of_quantity(
            self.connection, *self._locate(figures, figures.trade_date), figures.quantity
        )
        stored = (self.read(self._list_in_force(one)) for one in sides if one.role is self.own.role)
        current = (self.follow(one) for one in stored if one)
        return [
            one
            for one in current
            if one and not figures.has_other_ids(one.figures) and one.figures.quantity == figures.quantity
        ]

    def list_dropped(self, figures: TradeFigures) -> list[SentTrade]:
        """List the unnumbered trades that have left an upload's file, and that figures may correct."""
        if not self.repeated or figures.trade_date is None or figures.quantity is None:
            return []
        size = (figures.side, figures.quantity)
        searches = {  # each reads the store only when it is iterated
            figures.isin: find_sides_of_security(self.connection, *self._locate(figures, figures.trade_date)),
            size: find_own_sides(self.connection, self.own.lei, self.own.role, *size),
        }
        for key, sides in searches.items():
            if key not in self._positions:
                stored = (self._list_in_force(one) for one in sides if one.role is self.own.role)
                self._positions[key] = self._list_unnumbered((*stored, *self._find_pending(figures)))
        return [
            one
            for one in (*self._positions[figures.isin], *self._positions[size])
            if self.has_left_file(one)
            and figures.may_correct(one.figures, is_moved=one.summary.counterparty != self.counterparty)
        ]

    def has_left_file(self, trade: SentTrade) -> bool:
        """Tell whether an upload omits a trade, although it repeats others."""
        return bool(self.repeated) and (trade.summary.counterparty, trade.reference) not in self.repeated

    def _list_unnumbered(self, sent: Iterable[Messages]) -> list[SentTrade]:
        trades = filter(None, map(self.read, sent))
        own = (one for one in trades if UNNUMBERED.fullmatch(one.reference) or is_generated(one.reference))
        return list(filter(None, map(self.follow, own)))

    def _locate(self, figures: TradeFigures, day: date) -> tuple[tuple[str, str], Terms]:
        """Return broker and investor, and the terms by which the matching indexes some figures' trades."""
        lei, other = self.own.lei, self.counterparty
        security = Instrument(isin=figures.isin)
        terms = Terms(side=Side(figures.side), instrument=security, trade_date=day, settlement_date=day)
        return (lei, other) if self.own.role is Role.BROKER else (other, lei), terms

    def _list_in_force(self, side: Half) -> Messages:
        return tuple(one for _, part in list_messages_in_force(self.connection, side) for one in part)

    def _iter_stored(self, figures: TradeFigures) -> Iterator[Messages]:
        if figures.trade_date is None:
            return
        parties, terms = self._locate(figures, figures.trade_date)
        # An upload reads a position once. A link reads it for each trade, and needs only possible repeats.
        price, unit = figures.price, Decimal(1).scaleb(-MINOR_UNITS.get(figures.currency, 0))
        prices = (price - unit, price + unit) if price and not self.is_upload else None
        for side in find_sides_of_day(self.connection, parties, terms, prices, figures.order):
            if side.role is self.own.role:
                yield self._list_in_force(side)
            own = (one for one in list_drafts(self.connection, side.id) if one.by is self.own.role)
            yield from (one.messages for draft in own for one in draft.requests)

    def list_allocated(self, figures: TradeFigures) -> list[SentTrade]:
        """List the current trades that have one of some figures' allocation IDs, with any counterparty."""
        found, ids = dict[str, SentTrade | None](), figures.allocation_ids
        for name in sorted(ids):
            if any(one and name in one.figures.allocation_ids for one in found.values()):
                continue
            for messages in resolve_sent(self.connection, self.own.lei, name).iter_submissions():
                trade = None if messages[0].reference in found else self.read(messages)
                if trade and (not name.isdecimal() or trade.figures.isin == figures.isin):
                    parties = (self.own.lei, self.own.role, trade.summary.counterparty)
                    versions = find_versions(self.connection, *parties, trade.reference, is_upload=False)
                    standing = self.read(versions.in_force)
                    found[trade.reference] = standing and self.follow(standing)
        return list(
            {
                one.reference: one for one in found.values() if one and ids & one.figures.allocation_ids
            }.values()
        )

    def iter_other_counterparties(self, name: str) -> Iterator[tuple["SentTrades", Message]]:
        """Yield the trades with each other counterparty that was sent a number or key, and one message."""
        sent = resolve_sent(self.connection, self.own.lei, name).iter_submissions()
        parties = {party.lei: first for first, *_ in sent for party in (first.broker, first.investor)}
        for lei, like in parties.items():
            if lei and lei not in (self.own.lei, self.counterparty):
                other = SentTrades(self.connection, self.own, lei, self._find_pending, is_upload=False)
                other.cancelled = self.cancelled
                yield other, like

    def read(self, messages: Messages) -> SentTrade | None:
        """Return the trade that messages state, if any."""
        summary = summarise(messages, self.own.role)
        return SentTrade(messages, summary) if summary else None
