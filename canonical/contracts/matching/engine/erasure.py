"""Erases the sides whose messages both parties have destroyed, and every record that names them."""

from collections.abc import Callable, Mapping

from canonical.base import Canonical
from canonical.contracts.matching.engine.admission import Register, find_role
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.draft import unlist_changing
from canonical.contracts.matching.engine.fund_records import WholeView
from canonical.contracts.matching.engine.lifecycle import Event, Phase
from canonical.contracts.matching.engine.line_index import strike_side
from canonical.contracts.matching.engine.order_totals import list_sharing
from canonical.contracts.matching.engine.released_reports import erase_released
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.single_funds import prune_waiting
from canonical.contracts.matching.engine.storage import (
    LastReport,
    Mentions,
    SideIndex,
    StoredSide,
    change_key,
    discard,
    history_key,
    mentions_key,
    price_keys,
    report_key,
    reports_key,
    requests_key,
    revision_key,
    rules_key,
    side_key,
)
from canonical.contracts.matching.engine.unnamed_blocks import strike_unnamed
from canonical.contracts.state import Decision, Entry, View, Working
from canonical.encoding import digest
from canonical.result import BlockState, Status, TradeStatus
from canonical.rules.versions import RulesOn
from canonical.submission import Submission

Apply = Callable[[View, Entry, RulesOn, str], Decision]
Erase = Callable[[View, tuple[str, ...]], dict[str, Canonical | None]]


def list_sides(view: View, submission: Submission) -> tuple[str, ...]:
    """List the ids of the sides that an accepted submission is about, also if they are gone."""
    found: dict[str, None] = {}
    for message in submission.messages:
        register = Register(Working(view), f"{message.broker.lei}/{message.investor.lei}")
        role = find_role(message, submission.sender)
        record = register.find(role, message.reference, message.kind) if role is not None else None
        if record is not None and (record.digest, record.source.raw) == (digest(message), submission.source):
            found[record.half] = None
    return tuple(dict.fromkeys((*found, *list_sharing(Working(view), found))))


def erase_sides(view: View, names: tuple[str, ...]) -> dict[str, Canonical | None]:
    """Return the changes that erase some sides; None deletes a record. Their references are free again."""
    state, books = Working(whole := WholeView(view)), dict[tuple[str, str], Book]()
    for name in dict.fromkeys(names):
        if (stored := state.get(side_key(name), StoredSide)) is not None:
            parties = (stored.broker, stored.investor)
            book = books.setdefault(parties, Book(state, *parties))
            _erase(book, book.get(name))
        if (mentions := state.get(mentions_key(name), Mentions)) is not None:
            discard(state, *mentions.keys, mentions_key(name))
        erase_released(state, name)
        # An earlier version may have removed the side.
        discard(state, history_key(name), revision_key(name), rules_key(name))
    for book in books.values():
        book.close(None)
    return whole.store(state.changes, by_fund=False)


def extend_erasure(earlier: Erase) -> Erase:
    """Let an earlier version erase this one's records too, for a network that has voted its way back."""

    def erase(view: View, names: tuple[str, ...]) -> dict[str, Canonical | None]:
        state = Working(view)
        names = tuple(dict.fromkeys((*names, *list_sharing(state, names))))
        for name in names:
            erase_released(state, name)
        keys = (key(name) for name in names for key in (history_key, revision_key, requests_key, rules_key))
        own = {key: None for key in keys if view(key) is not None}
        return earlier(view, names) | own | _unlist_sides(state, names)

    return erase


def extend_matching(earlier: Apply) -> Apply:
    """Let a version before 6 take the sides that it changes out of the later indexes, after a vote back.

    It cannot keep them current, and an entry that outlived its side would never be erased.
    """

    def apply(view: View, entry: Entry, rules: RulesOn, contract: str) -> Decision:
        decision, prefix = earlier(view, entry, rules, contract), side_key("")
        changed = (key.removeprefix(prefix) for key in decision.changes if key.startswith(prefix))
        unlisted = _unlist_sides(Working(view), tuple(one for one in changed if "/" not in one))
        return Decision(decision.changes | unlisted, decision.outcomes) if unlisted else decision

    return apply


def update_price_index(view: View, changes: Mapping[str, Canonical | None]) -> dict[str, Canonical | None]:
    """Extend changes that version 1's code has made, which knows nothing of the later indexes."""
    state = Working(lambda key: changes[key] if key in changes else view(key))
    for stored in (one for one in changes.values() if isinstance(one, StoredSide)):
        book = Book(state, stored.broker, stored.investor)
        book.write_cards([side := book.get(stored.id)])
        if side.is_locked and side.block is not None:
            strike_side(state, side)
    return {**changes, **state.changes}


def _unlist_sides(state: Working, names: tuple[str, ...]) -> dict[str, Canonical | None]:
    """Return the changes that take some sides out of the indexes that versions 7 and 8 have added."""
    index = SideIndex(state)
    for side in filter(None, (state.get(side_key(name), StoredSide) for name in names)):
        last = next((one for one in reversed(side.statements) if one.block), None)
        relationship = f"{side.broker}/{side.investor}"
        strike_side(state, TradeSide(state, side))
        strike_unnamed(state, relationship, side.id, side.terms)
        by_price = price_keys(relationship, last.terms, last.block["price"]) if last and last.block else []
        for key in (*by_price, reports_key(relationship, side.terms)):
            if side.id in index.at(key):
                index.strike(key, side.id)
    index.write()
    return state.changes


def _erase(book: Book, side: TradeSide) -> None:
    state, other = book.state, book.find(side.counterpart)
    discard(state, change_key(book.get_trade_id(side)), requests_key(book.get_trade_id(side)))
    unlist_changing(book, side)
    if side.phase is Phase.CHANGE_REQUESTED:
        book.advance(side, Event.DECLINE)
    elif side.phase is Phase.REVISED:  # the trust bank can no longer affirm it
        book.advance(side, Event.VETO)
    book.unpair(side)
    if other is not None and other.is_locked:  # it stays agreed, so that it is not agreed a second time
        other.is_orphaned = False
        block = BlockState(status=Status.MATCHED, sources=other.sources)
        state.put(report_key(other.id), LastReport(status=TradeStatus.MATCH_AGREED, block=block, funds={}))
    for name in dict.fromkeys((*(card.half for card in book.list_neighbours(side, None)), *side.candidates)):
        if (rival := book.find(name)) is not None and side.id in rival.candidates:
            rival.candidates = tuple(one for one in rival.candidates if one != side.id)
            book.touch(rival)
            if (report := state.get(report_key(name), LastReport)) is not None:
                state.put(report_key(name), report.model_copy(update={"candidates": rival.candidates}))
    book.remove(side)
    prune_waiting(book, side.terms)
    strike_unnamed(state, book.relationship, side.id, side.stored.terms)
