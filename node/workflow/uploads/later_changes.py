"""Finds the stopped rows of a link's file that the firm has changed since. A resent row changes nothing."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import NamedTuple

from canonical.identifiers import Party
from canonical.message import Cancellation, Message, Role
from node.pipeline.history.references import resolve_sent
from node.pipeline.tables.changes.sent_blocks import SentBlock, find_blocks
from node.pipeline.tables.changes.sent_trades import SentTrades
from node.pipeline.tables.changes.trade_figures import TradeFigures
from node.pipeline.tables.columns.column_guess import ACTION, SECURITY
from node.pipeline.tables.columns.meanings import ALLOCATION_ID, REFERENCE, TRADE_DATE
from node.pipeline.tables.columns.unread import AMEND, CANCEL, NEW
from node.pipeline.tables.link_file import LinkFile
from node.pipeline.tables.rows.drafts import Draft


class LastVersion(NamedTuple):
    """The last that a file states of a keyed row or, if `key` is empty, of a whole trade.

    figures: of its whole draft. has_history: the file has an earlier version too.
    is_unclear: it has an error or an open question, so it may mean anything.
    """

    draft: Draft
    key: str
    action: str
    figures: TradeFigures
    has_history: bool
    is_unclear: bool

    @property
    def is_plain_booking(self) -> bool:
        """Whether it is marked as new, and so can replace nothing."""
        is_restated = any(row.is_restated for row in self.draft.rows)
        return self.action == NEW and not (self.has_history or self.is_unclear or is_restated)

    def list_names(self) -> set[str]:
        """List its key and the references of its trade."""
        draft = self.draft
        keys = (row.values.get(ALLOCATION_ID, "") for row in (*draft.rows, *draft.removed))
        return {draft.reference, draft.target, *((self.key,) if self.key else keys)} - {""}


def list_last_versions(file: LinkFile, parts: Sequence[Draft]) -> list[LastVersion]:
    """List what a trade, or a group of keyed rows, finally states."""
    found = dict[str, LastVersion]()
    stated = [(one, [row]) for one in parts if one.group for row in one.rows]
    stated += [(one, [*one.sources, *one.removed]) for one in parts if not one.group]
    for draft, rows in sorted(stated, key=lambda one: one[1][0].line):
        identity, key = file.identities[draft.line], rows[0].values[ALLOCATION_ID] if draft.group else ""
        found[key] = LastVersion(
            draft,
            key,
            rows[0].values[ACTION] if key else identity.action,
            identity.figures,
            has_history=key in found or bool(identity.history),
            is_unclear=any(row.errors or file.form.unanswered.get(row.line) for row in rows),
        )
    return list(found.values())


class LaterRows:
    """The rows of later files that do not go on, whether they were accepted or rejected."""

    def __init__(self) -> None:
        self._by_name = defaultdict[object, list[LastVersion]](list)

    def add(self, versions: Iterable[LastVersion]) -> None:
        """Add the rows of a trade or group."""
        for one in versions:
            if not one.draft.successor or one.draft.successor.reference != one.draft.reference:
                for name in _iter_names(one):
                    self._by_name[name, bool(one.key)].append(one)

    def find(self, own: LastVersion) -> Iterator[LastVersion]:
        """Yield those that concern the same row or trade. Another keyed row of its block does not."""
        block = own.draft.terms.get(REFERENCE)
        for name in _iter_names(own):
            yield from self._by_name.get((name, False), ())
            for one in self._by_name.get((name, True), ()) if own.key in ("", name) else ():
                if not own.key or (one.key, one.draft.terms.get(REFERENCE)) == (own.key, block):
                    yield one


def _iter_names(version: LastVersion) -> Iterator[object]:
    """Yield what a trade's versions share. Rows without any key share only their security and day."""
    yield from version.list_names()
    if REFERENCE not in (terms := version.draft.terms) and not version.key:
        yield terms.get(SECURITY), terms.get(TRADE_DATE)


class LaterChanges:
    """Compares a stopped trade or group with what was sent. is_later: a message came after their file."""

    def __init__(
        self, sent: SentTrades, stopped: Sequence[LastVersion], is_later: Callable[[Message], bool]
    ) -> None:
        self._sent, self._stopped, self._is_later = sent, stopped, is_later
        self._blocks = self._find_blocks()
        self._rows_before = [one.list_rows_before(is_later) for one in self._blocks]

    def find_outdated(self, later: LaterRows) -> set[str]:
        """Return the keys that must not go on. The key of a whole trade is empty."""
        every, changed = {one.key for one in self._stopped}, self._find_changed()
        rest = [one for one in self._stopped if one.key not in changed and not self._is_repeat(one)]
        contradicted = [one for one in rest if self._is_contradicted(one, later)]
        if not (outdated := changed | {one.key for one in contradicted}):
            return outdated
        going = {one.action for one in rest if one.key not in outdated}
        if NEW in going and any(one.action == CANCEL and one.key in changed for one in self._stopped):
            return every  # a rebooking would stand beside the row that it was to replace
        return outdated if going and self._has_single_rows else every

    @property
    def _has_single_rows(self) -> bool:
        """Whether the block was booked before the stopped file, and its rows can still change alone."""
        is_standing = any(self._rows_before) and any(one.trade for one in self._blocks)
        return is_standing and all(one.has_keys for one in self._blocks)

    def _find_blocks(self) -> list[SentBlock]:
        sent, draft = self._sent, self._stopped[0].draft
        if not draft.group or not sent.counterparty:
            return []
        if REFERENCE in draft.terms:
            return [SentBlock(sent, draft.reference)]
        own, other = Party(lei=sent.own.lei), Party(lei=sent.counterparty)
        broker, investor = (own, other) if sent.own.role is Role.BROKER else (other, own)
        like = Cancellation(reference="any", cancels="any", broker=broker, investor=investor)
        return find_blocks(sent, like, {one.key: one.figures.isin for one in self._stopped})

    def _find_changed(self) -> set[str]:
        """Find the keys that a later file, a user or another link has changed."""
        every = {one.key for one in self._stopped}
        if self._has_single_rows:
            return every & {key for one in self._blocks for key in one.find_changed_keys(self._is_later)}
        names = {name for one in self._stopped for name in one.list_names()}
        names.update(one.number for one in self._blocks)
        return every if any(self._is_later(one) for name in names for one in self._iter_sent(name)) else set()

    def _iter_sent(self, name: str) -> Iterator[Message]:
        sent = self._sent
        yield from (one[0] for one in resolve_sent(sent.connection, sent.own.lei, name).iter_submissions())
        yield from (one[0] for one in sent.find_versions(name).sent if one)
        if current := sent.find_current(name):
            yield current.messages[0]

    def _is_contradicted(self, own: LastVersion, later: LaterRows) -> bool:
        """Tell whether a later row without any effect says otherwise. It cannot undo a cancellation.

        It may be a rejected cancellation, or a correction back to the figures that are still in force.
        """
        return own.action != CANCEL and not all(
            (own.action == AMEND and one.is_plain_booking) or self._is_repeat(one) for one in later.find(own)
        )

    def _is_repeat(self, stated: LastVersion) -> bool:
        """Tell whether both action and figures were sent before the stopped file."""
        if stated.is_unclear:
            return False
        if stated.key:
            rows = (row for one in self._rows_before for row in one.get(stated.key, ()))
            before = [TradeFigures.from_trade(row.summary) for row in rows]
            fits = [one.is_part_of([stated.figures]) for one in before]
        else:
            names = dict.fromkeys((stated.draft.target, stated.draft.reference))
            sent = (one for name in names for one in self._sent.list_versions(name))
            before = [one.figures for one in sent if not self._is_later(one.messages[0])]
            fits = [stated.figures.describes(one) for one in before]
        if stated.action == CANCEL:
            return any(fits) and not fits[-1]
        return any(fits[1:] if stated.action == AMEND and not stated.has_history else fits)
