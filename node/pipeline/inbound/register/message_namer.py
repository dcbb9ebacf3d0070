"""Find the name on the ledger of each reference, citation and link in one message."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from datetime import UTC, date, datetime
from itertools import chain

from adapters.clock import epoch_microseconds
from canonical.identifiers import LinkKind
from canonical.message import Kind
from node.pipeline.clients.client import Client
from node.pipeline.history.dated_names import (
    STEM_CHARACTERS_MAX,
    add_date,
    iter_dated_names,
    remove_date,
)
from node.pipeline.inbound.register.choices import (
    Holder,
    HolderState,
    OneHolder,
    Unclear,
    Use,
    choose_answered,
    choose_changed,
    compare_blocks,
    compare_uses,
)
from node.pipeline.inbound.register.claims import DEAL, OWN_BLOCK, Claim
from node.pipeline.inbound.register.holders import HolderReader, is_citable


@dataclass(frozen=True, slots=True)
class OpenCitation:
    """A name that leaves its message in doubt. moves_date: it is a new message's own, or its block's."""

    reference: str
    between: tuple[Holder, ...]
    is_response: bool = False
    moves_date: bool = False


@dataclass(slots=True)
class Names:
    """The names on the ledger, by the texts in a message. A text that is not listed stays as it is.

    counterparty: that of the cited message. namesakes: the names of all uses of its own reference.
    """

    own: dict[str, str] = field(default_factory=dict)
    changed: dict[str, str] = field(default_factory=dict)
    answered: dict[str, str] = field(default_factory=dict)
    links: dict[str, str] = field(default_factory=dict)
    counterparty: str = ""
    namesakes: tuple[str, ...] = ()
    doubts: list[OpenCitation] = field(default_factory=list)

    @property
    def is_plain(self) -> bool:
        """Whether each text is its own name."""
        tables = (self.own, self.changed, self.answered, self.links)
        return all(text == name for table in tables for text, name in table.items())


class MessageNamer:
    """Names one message. list_held: gives the client's held parts with a reference, as holders.

    is_resolved: its citations are names on the ledger already.
    """

    def __init__(
        self,
        reader: HolderReader,
        client: Client,
        claim: Claim,
        list_held: Callable[[str], Iterable[Holder]],
        *,
        is_resolved: bool = False,
    ) -> None:
        self._reader, self._client, self._claim = reader, client, claim
        self._list_held, self._is_resolved = list_held, is_resolved
        self._names = Names(counterparty=claim.trade.counterparty)
        self._about: list[Holder] = []  # the holders of its own trade, whose names its funds and links keep

    def name_all(self) -> Names:
        """Resolve the citations first: a cancellation or response takes its trade date from them."""
        claim, names = self._claim, self._names
        for reference in claim.answered:
            self._resolve_answered(reference)
        for reference in claim.changed:
            self._resolve_changed(reference)
        self._claim = replace(
            claim,
            changed=tuple(names.changed.get(one, one) for one in claim.changed),
            answered=tuple(names.answered.get(one, one) for one in claim.answered),
        )
        if claim.own:
            self._name_reference(claim.own[0])
            self._name_funds(claim.own[1:])
        for kind, value in claim.links:
            self._name_link(kind, value)
        return names

    def name_mention(self, reference: str) -> str:
        """Name an own reference that a new message mentions. Only one of its own trade keeps its name."""
        holders = self._list_own(reference)
        same = (one.name for one in holders if compare_blocks(self._claim, one) is not Use.RECURS)
        return next(same, add_date(reference, self._day) if holders else reference)

    @property
    def _trade_date(self) -> date | None:
        stated = self._claim.trade.trade_date if self._claim.is_statement or not self._about else None
        return stated or next((one.claim.trade.trade_date for one in self._about), None)

    @property
    def _day(self) -> date:
        """The date in a new name. Without a trade date, any will do that gives a free name."""
        return self._trade_date or datetime.fromtimestamp(epoch_microseconds() // 1_000_000, UTC).date()

    def _resolve_answered(self, text: str) -> None:
        day, stem, other = self._claim.trade.trade_date, remove_date(text), self._names.counterparty
        authors = [other] if other else self._reader.list_authors(stem)
        holders = [one for author in authors for one in self._reader.list_submitted(author, stem, day)]
        if text != stem or self._is_resolved:  # the name in a copy, which several counterparties may have
            holders = [one for one in holders if one.name == text]
        elif any(Kind.EXECUTION_NOTICE in one.claim.trade.kinds for one in holders):
            holders += (one for author in authors for one in self._reader.list_later_reports(author, text))
        if holders := [one for one in holders if is_citable(one) and not one.claim.answered]:
            self._take(text, choose_answered(self._claim, holders), self._names.answered, is_response=True)

    def _resolve_changed(self, text: str) -> None:
        claim, stem = self._claim, remove_date(text)
        holders = self._list_changeable(stem)
        if text != stem or self._is_resolved:
            # The first use has no date in its name, but a firm can still cite it by one.
            named = [one for one in holders if one.name == text] or [
                one
                for one in holders
                if (day := one.claim.trade.trade_date) and add_date(one.name, day) == text
            ]
            holders = named[:1] if self._is_resolved or len(named) == 1 else named
        if not holders:
            return
        is_exact = self._is_resolved or (text != stem and len(holders) == 1)
        choice = OneHolder(holders[0]) if is_exact else choose_changed(claim, holders)
        if isinstance(choice, OneHolder):
            choice = self._check_counterparty(choice, holders)
        # Some systems make each new message cite itself, in a format that marks no replacement.
        is_unmarked = claim.is_statement and not (claim.is_table or self._client.format.marks_replacements)
        if is_unmarked and claim.own[:1] == (text,) and not _is_earlier_version(claim, choice):
            return
        self._take(text, choice, self._names.changed)

    def _list_changeable(self, reference: str) -> list[Holder]:
        """List the sender's uses of a reference with any counterparty, since a correction may change that."""
        claim, own = self._claim, self._client.institution.lei
        submitted = self._reader.list_submitted(own, reference, claim.trade.trade_date)
        holders = [one for one in submitted if is_citable(one)]
        stopped = (self._list_held(reference), self._reader.list_waiting(reference))
        for one in chain(*stopped, self._reader.list_rejected(reference)):
            if (apart := _set_apart(one, holders)) is not None:
                holders.append(apart)
        # A cancellation cannot be changed. A change with terms is about a trade, and not about a response.
        holders = [one for one in holders if one.claim.trade.kinds != (Kind.CANCELLATION,)] or holders
        stating = [one for one in holders if one.claim.is_statement] if claim.trade.isin else []
        return stating or holders

    def _check_counterparty(self, choice: OneHolder, holders: Sequence[Holder]) -> OneHolder | Unclear:
        """Doubt a change for another counterparty if the matching would apply it to this one's namesake."""
        stated, best = self._claim.trade.counterparty, choice.holder
        if not stated or best.claim.trade.counterparty in ("", stated):
            return choice
        exposed = [one for one in holders if (one.name, one.claim.trade.counterparty) == (best.name, stated)]
        return Unclear((best, *exposed)) if exposed else choice

    def _take(
        self, text: str, choice: OneHolder | Unclear, table: dict[str, str], *, is_response: bool = False
    ) -> None:
        match choice:
            case OneHolder(holder):
                table[text] = holder.name
                self._about.append(holder)
                self._names.counterparty = self._names.counterparty or holder.claim.trade.counterparty
            case Unclear(between):
                self._names.doubts.append(OpenCitation(text, between, is_response))

    def _list_own(self, reference: str) -> list[Holder]:
        """List the holders that keep a reference from being used again with the message's counterparty."""
        own, other = self._client.institution.lei, self._names.counterparty
        holders = self._reader.list_submitted(own, reference, self._trade_date)
        holders += self._reader.list_waiting(reference)
        return [one for one in holders if not other or one.claim.trade.counterparty in ("", other)]

    def _name_reference(self, text: str) -> None:
        claim, names, stem = self._claim, self._names, remove_date(text)
        if len(stem) > STEM_CHARACTERS_MAX:
            return
        holders = self._list_own(stem)
        names.namesakes = tuple(one.name for one in holders if one.state is HolderState.SUBMITTED)
        if text != stem:
            return
        if text in names.changed and (claim.is_table or claim.has_versions or self._about[-1].is_recent):
            names.own[text] = names.changed[text]  # an amendment that keeps its reference
            return
        uses = {one: compare_uses(claim, self._trade_date, one) for one in holders if is_citable(one)}
        same = [one for one in uses if uses[one] is Use.SAME]
        self._about += same[:1]
        names.own[text] = self._choose_name(text, holders, same)
        # A message that has waited finds itself among the holders.
        if all(one.state is not HolderState.SUBMITTED for one in same):
            self._doubt_moved(text, [one for one in uses if uses[one] is Use.MOVES_DATE])
        # It changes only its own earlier version, which may stand above it in its file.
        if claim.is_table or (text in claim.changed and claim.is_statement):
            names.changed.setdefault(text, names.own[text])

    def _choose_name(self, text: str, holders: Sequence[Holder], same: Sequence[Holder]) -> str:
        taken = {one.name for one in holders}
        return same[0].name if same else next(one for one in self._iter_names(text) if one not in taken)

    def _iter_names(self, text: str) -> Iterator[str]:
        return chain((text,), iter_dated_names(text, self._day))

    def _doubt_moved(self, text: str, holders: Sequence[Holder]) -> None:
        if holders:
            self._names.doubts.append(OpenCitation(text, tuple(holders), moves_date=True))

    def _name_funds(self, texts: Sequence[str]) -> None:
        """Name the funds' own references. One may stand in many messages, so none raises a doubt."""
        names = self._names
        kept = {
            remove_date(name): name for one in self._about for each in one.versions for name in each.own[1:]
        }
        texts = [one for one in texts if one == remove_date(one) and len(one) <= STEM_CHARACTERS_MAX]
        names.own |= {one: kept[one] for one in texts if one in kept}
        if not (new := [one for one in texts if one not in kept]):
            return
        dated = {one: add_date(one, self._day) for one in new}
        latest = self._reader.find_latest(names.counterparty, [*new, *dated.values()])
        uses = {one: compare_uses(self._claim, self._trade_date, one) for one in latest.values()}
        for text in new:
            is_free = dated[text] not in latest and (
                text not in latest or uses[latest[text]] is not Use.RECURS
            )
            names.own[text] = text if is_free else dated[text]

    def _name_link(self, kind: LinkKind, text: str) -> None:
        names, own_kind = self._names, OWN_BLOCK[self._client.institution.role]
        if text != remove_date(text) or len(text) > STEM_CHARACTERS_MAX or not names.counterparty:
            return
        if kind is own_kind and text in (names.changed | names.own):
            names.links[text] = (names.changed | names.own)[text]
            return
        linked = (name for one in self._about for each in one.versions for _, name in each.links)
        if kept := next((name for name in linked if remove_date(name) == text), None):
            names.links[text] = kept
        elif self._trade_date is not None:
            claim = replace(self._claim, trade=replace(self._claim.trade, counterparty=names.counterparty))
            usual = self._reader.find_usual_block(claim, kind, text, self._trade_date)
            names.links[text] = usual or self._name_like_head(kind, text) or self._find_block(kind, text)

    def _name_like_head(self, kind: LinkKind, text: str) -> str:
        """Name a fund's link as its block's own message is named, if the firm gives both one reference."""
        if (
            kind is not OWN_BLOCK[self._client.institution.role]
            or self._claim.changed
            or self._claim.answered
        ):
            return ""
        holders = self._list_own(text)
        if not any((kind, one.name) in one.claim.links for one in holders):
            return ""
        return self._choose_name(text, holders, [one for one in holders if one.has_date(self._trade_date)])

    def _find_block(self, kind: LinkKind, text: str) -> str:
        """Find the name of the block that a link means, or a free one. Both firms arrive at the same."""
        claim = replace(self._claim, trade=replace(self._claim.trade, trade_date=self._trade_date))
        other, is_alike = self._names.counterparty, self._client.format.names_blocks_alike
        kinds = tuple(OWN_BLOCK.values()) if is_alike and kind is not LinkKind.COMMON else (kind,)
        holders, free = list[Holder](), list[str]()
        if kind not in (LinkKind.COMMON, OWN_BLOCK[self._client.institution.role]):
            holders += self._reader.list_submitted(other, text, self._trade_date)
        for name in self._iter_names(text):
            holders += self._reader.list_blocks(other, kinds, name)
            if all(one.name != name for one in holders):
                free.append(name)
                if name != text:
                    break
        same_day = [one for one in holders if one.has_date(self._trade_date)]
        if fitting := [one for one in same_day if compare_blocks(claim, one) is Use.SAME]:
            return min(fitting, key=lambda one: (len(one.compare(claim)), not one.is_recent)).name
        # The sender's own block shows best whether the name has recurred.
        others = [one for one in holders if one not in same_day and is_citable(one)]
        uses = {one: compare_blocks(claim, one) for one in [one for one in others if one.is_own] or others}
        if same := next((one for one in uses if uses[one] is Use.SAME), None):
            return same.name
        if kind is OWN_BLOCK[self._client.institution.role] and not claim.changed:
            self._doubt_moved(text, [one for one in uses if uses[one] is Use.MOVES_DATE])
        return free[0]


def _is_earlier_version(claim: Claim, choice: OneHolder | Unclear) -> bool:
    """Return whether the holder is the message's own trade, as sent on an earlier day."""
    if not isinstance(choice, OneHolder) or choice.holder.is_recent:
        return False
    return choice.holder.has_date(claim.trade.trade_date) and choice.holder.compare(claim).isdisjoint(DEAL)


def _set_apart(stopped: Holder, others: Sequence[Holder]) -> Holder | None:
    """Return a stopped message as a holder of its own; None if another holder is its repair or resend."""
    trade = stopped.claim.trade
    sharing = [
        one
        for one in others
        if one.name == stopped.name and len({trade.counterparty, one.claim.trade.counterparty} - {""}) <= 1
    ]
    if not sharing:
        return stopped
    if trade.trade_date is None or any(
        one.has_date(trade.trade_date) or not one.compare(stopped.claim) for one in sharing
    ):
        return None
    # Another day's message has since taken its name. Under a dated one, its change reaches no trade.
    return replace(stopped, name=add_date(remove_date(stopped.name), trade.trade_date))
