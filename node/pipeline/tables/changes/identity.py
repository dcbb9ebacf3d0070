"""Joins the versions of each trade in a file, and collects the evidence of which earlier trade they mean.

A file may tell a trade's history. Only the last version counts, so that a change is never applied by half.

An unread cell with another trade's number may mean a replacement. Digits also match by chance, so a number of
one or two digits does not count, and a longer one without letters counts only for the same security.
"""

import re
from collections import defaultdict, deque
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from pydantic import BaseModel

from node.pipeline.tables.base.contract import RowKey
from node.pipeline.tables.base.findings import Finding
from node.pipeline.tables.base.questions import Question, options_of
from node.pipeline.tables.changes.fill_marks import digest_fill_marks
from node.pipeline.tables.changes.row_versions import read_version
from node.pipeline.tables.changes.trade_figures import TradeFigures
from node.pipeline.tables.columns.column_guess import ACTION, COUNTERPARTY, EARLIER, SECURITY
from node.pipeline.tables.columns.declarations import name_column
from node.pipeline.tables.columns.layout import Layout
from node.pipeline.tables.columns.meanings import ACCOUNT, ALLOCATION_ID, ORDER, REFERENCE
from node.pipeline.tables.columns.unread import AMEND, CANCEL, NEW, iter_unread_cells
from node.pipeline.tables.rows.drafts import Draft

IDENTITY: Final = "@identity"
"""The echo key of a RowIdentity."""
SIBLINGS_MAX: Final = 100
_NEIGHBOURS: Final = 3
_WORD: Final = re.compile(r"[A-Za-z0-9]+(?:[-_/.:][A-Za-z0-9]+)*")
_REFERENCE: Final = re.compile(r"(?!\d{1,2}$)\S{2,64}")  # shorter numbers are counters and codes


class FileChange(NamedTuple):
    """A cancellation, correction or reversal in a link's file. source: the digest of its message.

    start: its first action. It is empty for a row of an unknown kind, which is a change only if its target
    was sent.
    """

    line: int
    source: str
    target: str
    start: str


class RowIdentity(BaseModel):
    """The facts of a trade's rows that its messages lack, for the comparison with earlier trades.

    history: the versions that the file states above these rows, oldest first; start: the first row's action.
    targets: the references under which the trade may have been sent.
    is_rebooked: the file has cancelled the trade and booked it again.
    is_unclear: the file leaves open whether its cancellation comes before or after its new rows.
    is_superseded: a later row with another number makes these rows void.
    siblings: the references of the file's similar trades without a number; equal_count: the equal ones.
    neighbours: those of the file's first other trades without one. Two files that share one overlap.
    mentions: unread words that may be references, with their headings.
    changes: the changes in a link's file that these rows may rebook.
    short_changes: those that state too little to tell. The trades that they name must show it.
    holds_state: the file has the current state of its trades. is_restated: these rows have no action there.
    needs_key: the link's contract allows no change by figures. is_rebuilt: the trade comes from keyed rows.
    row_keys: the keys of a new rebuilt block without a number. Only they link its rejection to its rows.
    file_marks: the `marks` of the file, if they have no number. is_beside_stopped: it is to be corrected.
    is_unaddressed: as in `Draft`. version: from a declared column. is_newest: it is above all that were seen.
    fill_marks: a digest of the skipped cells that could tell two fills apart; empty if there are none.
    """

    line: int | None = None
    figures: TradeFigures = TradeFigures()
    action: str = NEW
    start: str = NEW
    history: tuple[TradeFigures, ...] = ()
    targets: tuple[str, ...] = ()
    is_numbered: bool = True
    is_rebooked: bool = False
    is_unclear: bool = False
    is_superseded: bool = False
    has_errors: bool = False
    siblings: tuple[str, ...] = ()
    equal_count: int = 0
    neighbours: tuple[str, ...] = ()
    mentions: dict[str, str] = {}
    changes: tuple[FileChange, ...] = ()
    short_changes: tuple[FileChange, ...] = ()
    holds_state: bool = False
    is_restated: bool = False
    needs_key: bool = False
    is_rebuilt: bool = False
    row_keys: tuple[str, ...] = ()
    file_marks: tuple[str, ...] = ()
    is_beside_stopped: bool = False
    is_unaddressed: bool = False
    version: int | None = None
    is_newest: bool = False
    fill_marks: str = ""

    @property
    def expected(self) -> tuple[TradeFigures, ...]:
        """The versions that a change may find in force."""
        return self.history or (self.figures,)

    @property
    def is_change(self) -> bool:
        """Whether the rows correct, cancel or rebook a trade."""
        return self.action != NEW or bool(self.history)

    @property
    def is_file_cumulative(self) -> bool:
        """Whether the rows may rebook a trade that their file states too, which shows that the file grows."""
        return any(one.start == NEW for one in self.changes)

    def describes(self, trade: TradeFigures, *, is_exact: bool = True) -> bool:
        """Tell whether a trade has the figures and IDs of an expected version."""
        return any(_is_same(one, trade, is_exact=is_exact) for one in self.expected)

    def may_cite(self, word: str, isin: str) -> bool:
        """Tell whether a mention means the trade with that reference. Digits can be equal by chance."""
        return not word.isdecimal() or isin == self.figures.isin


def identify_drafts(layout: Layout, drafts: Sequence[Draft]) -> dict[int, RowIdentity]:
    """Return each draft's identity by its line. A trade that mentions another of the file is asked about."""
    found = {draft.line: _identify(layout, draft) for draft in drafts}
    by_line = {draft.line: draft for draft in drafts}
    by_key = defaultdict[object, deque[Draft]](lambda: deque(maxlen=SIBLINGS_MAX))
    isins = {draft.reference: draft.terms.get(SECURITY, "") for draft in drafts if REFERENCE in draft.terms}
    first = [one.reference for one in drafts if not found[one.line].is_numbered][:_NEIGHBOURS]
    for draft in drafts:
        layout.form.line = draft.line
        rows = found[draft.line]
        if not rows.is_numbered:
            rows.neighbours = tuple(one for one in first if one != draft.reference)
        keys = _list_keys(draft, rows)
        above = [other for key in keys for other in reversed(by_key[key]) if not other.successor]
        if old := by_line.get(draft.follows) or _find_predecessor(draft, above, found):
            _join(old, draft, found)
        elif _cancels_only_part(draft, above, found):
            draft.errors.append(Finding("cancels_other_trade", draft.line))
        for key in keys:
            by_key[key].append(draft)
        _ask_about_mentions(layout, draft, rows, isins)
    _note_outcomes(drafts, found)
    for draft in drafts:
        if not found[draft.line].is_numbered:
            _note_siblings(draft, found[draft.line], _list_similar(draft, by_key, found))
    return found


def _cancels_only_part(draft: Draft, above: Sequence[Draft], found: dict[int, RowIdentity]) -> bool:
    """Tell whether a cancellation without a number states a part of a trade above it."""
    rows = found[draft.line]
    if not draft.cancels or rows.is_numbered:
        return False
    booked = (found[other.line].figures for other in above if not other.cancels)
    return any(rows.figures.is_part_of([figures], is_exact=False) for figures in booked)


def _ask_about_mentions(layout: Layout, draft: Draft, rows: RowIdentity, isins: dict[str, str]) -> None:
    """Ask about unread cells that cite another trade. isins: of the file's numbered trades, by number."""
    for word, heading in rows.mentions.items():
        is_cited = word in isins and rows.may_cite(word, isins[word])
        if is_cited and layout.form.ask(_build_question(heading, word)) == "matters":
            draft.errors.append(Finding("mentions", draft.line, values={"heading": heading, "stated": word}))


def _note_outcomes(drafts: Sequence[Draft], found: dict[int, RowIdentity]) -> None:
    """Note which drafts have errors, and which are made void by a sound last version of their trade."""
    last_versions = dict[int, Draft]()
    for draft in reversed(drafts):
        rows, later = found[draft.line], draft.successor
        rows.has_errors = bool(draft.errors)
        if later is None:
            last_versions[draft.line] = draft
            continue
        last = last_versions[draft.line] = last_versions.get(later.line, later)
        # A trade's first number stays in use, so that later files can cite it.
        is_first = not draft.cancels and draft.target == draft.reference
        stays_in_use = is_first and not last.cancels
        rows.is_superseded = not last.errors and not stays_in_use


def _list_similar(
    draft: Draft, by_key: defaultdict[object, deque[Draft]], found: dict[int, RowIdentity]
) -> list[tuple[Draft, TradeFigures]]:
    """List the drafts that share a key with a draft and cancel nothing, each once, with their figures."""
    keys = _list_keys(draft, found[draft.line])
    similar = {other.line: other for key in keys for other in by_key[key] if not other.cancels}
    return [(other, found[line].figures) for line, other in similar.items()]


def _note_siblings(draft: Draft, rows: RowIdentity, alike: Sequence[tuple[Draft, TradeFigures]]) -> None:
    """Note the similar trades. Cancellations go first, so for other rows their trades should be gone."""
    if rows.action == CANCEL:
        rows.equal_count = sum(
            _is_same(rows.expected[-1], figures)
            for one, figures in alike
            if not one.successor or one.line > draft.line
        )
    kept = (one for one, _ in alike if rows.action == CANCEL or not (one.successor and one.successor.cancels))
    rows.siblings = tuple(sorted({one.reference for one in kept}.difference(rows.targets)))


def _identify(layout: Layout, draft: Draft) -> RowIdentity:
    action = AMEND if draft.target != draft.reference and not draft.cancels else draft.terms[ACTION]
    return RowIdentity(
        line=draft.line,
        figures=TradeFigures.from_draft(layout, draft),
        action=action,
        start=action,
        targets=(draft.target,),
        is_numbered=REFERENCE in draft.terms or EARLIER in draft.terms,
        mentions=dict(_iter_mentions(layout, draft)),
        fill_marks=digest_fill_marks(layout, [row.source for row in draft.sources]),
        version=read_version((*draft.rows, *draft.removed)),
        holds_state=layout.contract.holds_state,
        is_restated=all(row.is_restated for row in draft.rows),
        is_unaddressed=draft.is_unaddressed,
        needs_key=_lacks_key(layout, draft),
    )


def _lacks_key(layout: Layout, draft: Draft) -> bool:
    has_key = REFERENCE in draft.terms or all(ALLOCATION_ID in row.values for row in draft.rows)
    return layout.contract.key is RowKey.NONE or (layout.contract.is_declared and not has_key)


def _list_keys(draft: Draft, rows: RowIdentity) -> list[object]:
    """List the keys that a draft shares with other versions of its trade, and with similar trades."""
    if draft.group:  # keyed rows are joined one by one, when they are applied
        return []
    party, own = (draft.terms.get(COUNTERPARTY), draft.rows[0].day), rows.figures
    if rows.is_numbered:
        return [(party, one) for one in dict.fromkeys((draft.target, draft.reference))]
    shared = (
        own.price,
        own.order,
        (own.quantity,),
        *((code, one.quantity) for code, one in own.funds.items()),
    )
    keys = (*sorted(own.allocation_ids), *((own.position, one) for one in shared if one))
    return [(party, one) for one in keys]


def _find_predecessor(draft: Draft, above: Sequence[Draft], found: dict[int, RowIdentity]) -> Draft | None:
    """Return the draft that a later one corrects, cancels or rebooks. above: the latest first."""
    rows = found[draft.line]
    if rows.action == NEW:
        # Without a number, nothing tells a rebooking from a further trade.
        return _find_cancellation(draft.reference, above) if rows.is_numbered else None
    if draft.cancels:  # a cancellation is not cancelled again
        above = [old for old in above if not old.cancels]
    if rows.is_numbered:  # the drafts above share a number with it
        return above[0] if above else None
    if rows.action == AMEND:
        return _find_amended(rows.figures, above, found)
    # A cancellation repeats its trade's figures. It may round the price, but an exact fit goes first.
    for is_exact in (True, False):
        for old in above:
            if _is_same(rows.figures, found[old.line].figures, is_exact=is_exact):
                return old
    return None


def _find_cancellation(number: str, above: Sequence[Draft]) -> Draft | None:
    """Return the latest draft that cancels a trade under that trade's own number."""
    return next((old for old in above if old.cancels and old.reference == old.target == number), None)


def _find_amended(
    figures: TradeFigures, above: Sequence[Draft], found: dict[int, RowIdentity]
) -> Draft | None:
    """Return the only draft that shares an ID with an amendment. Cancellations count if no other does."""
    sharing = {old.line: old for old in above if _shares_id(figures, found[old.line].figures)}
    standing = [old for old in sharing.values() if not old.cancels]
    candidates = standing or list(sharing.values())
    return candidates[0] if len(candidates) == 1 else None


def _is_same(stated: TradeFigures, other: TradeFigures, *, is_exact: bool = True) -> bool:
    return stated.describes(other, is_exact=is_exact) and not stated.has_other_ids(other)


def _shares_id(one: TradeFigures, other: TradeFigures) -> bool:
    """Tell whether two trades have an allocation ID in common or, without such IDs, their order."""
    if one.allocation_ids and other.allocation_ids:
        return one.isin == other.isin and not one.allocation_ids.isdisjoint(other.allocation_ids)
    return bool(one.order) and one.order == other.order and not one.funds.keys().isdisjoint(other.funds)


def _join(old: Draft, new: Draft, found: dict[int, RowIdentity]) -> None:
    """Make a draft the next version of another, and check it against that one."""
    before, rows = found[old.line], found[new.line]
    if new.cancels and not rows.figures.describes(before.figures, is_exact=False):
        if new.reference != old.reference:
            return  # it may mean a version from another file
        if before.is_change or rows.figures.is_part_of([before.figures], is_exact=False):
            new.errors.append(Finding("cancels_other_trade", new.line))
        else:  # the rebooking may stand above its cancellation
            old, new, before, rows = new, old, rows, before
            rows.is_unclear = True
    if before.start == CANCEL and not before.history:
        rows.is_unclear |= before.figures.describes(rows.figures, is_exact=False)
    if not rows.is_numbered:
        new.reference, rows.targets = old.reference, ()
    old.successor, rows.start, rows.is_rebooked = new, before.start, old.cancels or before.is_rebooked
    rows.history = before.expected if old.cancels else (*before.history[-SIBLINGS_MAX:], before.figures)
    rows.targets = tuple(dict.fromkeys((*rows.targets, *before.targets[:SIBLINGS_MAX])))
    if old.cancels:
        new.errors += old.errors[:1]
    elif omitted := rows.figures.list_omitted_funds(before.figures):
        new.errors += (
            () if new.cancels else (Finding("funds_omitted", new.line, values={"fund": omitted[0]}),)
        )
        rows.figures = before.figures  # later rows are checked against the last valid version


def _iter_mentions(layout: Layout, draft: Draft) -> Iterator[tuple[str, str]]:
    for row in draft.sources:
        own = (draft.reference, draft.target, *map(row.values.get, (ORDER, ALLOCATION_ID, ACCOUNT)))
        for index, _, text in iter_unread_cells(layout, row.source):
            heading = name_column(layout.table, index)
            if layout.form.known_answer(question := _build_question(heading)) == "irrelevant":
                layout.form.ask(question)  # so that the answer is saved with the layout
                continue
            words = (text, *(one for one in _WORD.findall(text) if not one.isalpha()))
            yield from ((one, heading) for one in words if one not in own and _REFERENCE.fullmatch(one))


def _build_question(heading: str, example: str = "") -> Question:
    return Question("mentions", heading, options_of("unread", "irrelevant", "matters"), example=example)
