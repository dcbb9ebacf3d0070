"""Plan the confirmations that bring a trust bank from one revision of an agreed trade to the next. Pure.

Figures come from the agreed record. The broker's confirmation of a part gives it its reference, links and
settlement details; a part without one, as after an adoption or the broker's consent, gets a generated
reference. A trust bank holds each part once: a later confirmation replaces or cancels the earlier one.
A broker that leaves the figures to the calculation gets the generated confirmations in the same way.
"""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, field
from typing import NamedTuple

from adapters.mapping.reader.replaced_allocations import match_replaced_allocations
from canonical.agreed.record import AgreedPart, AgreedTrade
from canonical.as_stated import AsStated
from canonical.capacities import narrow_to_fund, select_capacities
from canonical.conditions import Conditions, merge_conditions
from canonical.contracts.facade import figures_of
from canonical.message import Confirmation, Kind, Message, Role, part_reference
from canonical.result import Source
from canonical.settlement.agreed import other_currency, without_cash
from canonical.settlement.conditions import adopt_conditions
from canonical.trade import FUNDS_MAX, FundFigures, Terms
from node.pipeline.history.generated_references import name_confirmation


class ConfirmedPart(NamedTuple):
    """One line of a confirmation. number: from 0."""

    message: Confirmation
    number: int

    @property
    def name(self) -> str:
        """The line's reference in formats with one message for each fund."""
        return part_reference(self.message.reference, self.number + 1, len(self.message.funds))

    @property
    def figures(self) -> FundFigures:
        """The line's figures."""
        return self.message.funds[self.number]

    def alone(self) -> Confirmation:
        """Return the line as a confirmation of its own, without the totals of the others."""
        if len(self.message.funds) == 1:
            return self.message
        return narrow_to_fund(self.message, self.figures, self.name)


class Replacement(NamedTuple):
    """A confirmation to send, with the whole message or the single line that it replaces, if any."""

    message: Confirmation
    earlier: Confirmation | ConfirmedPart | None


class _Draft(NamedTuple):
    """A part's line as it is due. stated: the broker's own line for it."""

    id: str
    figures: FundFigures
    terms: Terms
    stated: ConfirmedPart | None


@dataclass
class ConfirmationPlan:
    """The confirmations that a trust bank holds of one trade. funds: its account codes; empty for all.

    held: by the id of the agreed part. sent, cancelled: what the last revision has changed.
    is_for_broker: the recipient is the broker, which holds none for a fund that it has ever confirmed itself.
    """

    funds: AbstractSet[str]
    is_for_broker: bool = False
    held: dict[str, ConfirmedPart] = field(default_factory=dict)
    sent: list[Replacement] = field(default_factory=list)
    cancelled: list[ConfirmedPart] = field(default_factory=list)
    _issued: Counter[str] = field(default_factory=Counter[str])
    _self_confirmed: set[str] = field(default_factory=set)

    def revise(self, agreed: AgreedTrade, messages: Mapping[Source, Message], *, as_stated: bool) -> None:
        """Apply the next revision. messages: its sources.

        as_stated: the trust bank got the broker's messages unchanged, as from releases before 0.5.0.
        """
        self.sent, self.cancelled = [], []
        every = list(_draft_parts(agreed, messages, as_stated=as_stated))
        if not every or not messages:
            return
        drafts = [one for one in every if not self.funds or one.figures.account.code in self.funds]
        if self.is_for_broker:
            self._self_confirmed |= {one.figures.account.code for one in drafts if one.stated}
            drafts = [one for one in drafts if one.figures.account.code not in self._self_confirmed]
        earlier = _pair_with_held(drafts, list(self.held.values()))
        kept = {one.name for one in earlier.values()}
        self.cancelled = [one for one in self.held.values() if one.name not in kept]
        self.held = {}
        groups: dict[str, list[_Draft]] = {}
        for one in drafts:
            groups.setdefault(one.stated.message.reference if one.stated else "", []).append(one)
        for reference, group in groups.items():
            own = group if reference else _generate(agreed, messages, group, earlier)
            self._confirm(agreed, own, earlier, is_generated=not reference)
        self.held = {one.id: self.held[one.id] for one in drafts}

    def skip_references(self, other: "ConfirmationPlan") -> None:
        """Use none of the references that the plan of another trade has sent."""
        self._issued |= other._issued

    def _confirm(
        self,
        agreed: AgreedTrade,
        group: list[_Draft],
        earlier: Mapping[str, ConfirmedPart],
        *,
        is_generated: bool,
    ) -> None:
        """Confirm the parts of one message: together if they replace at most one whole message."""
        lines = {one.id: one.stated for one in group if one.stated is not None}
        before = {name: earlier[name] for name in lines if name in earlier}
        self.held |= before
        changed = [
            one
            for one in group
            if not (is_generated or self._issued[lines[one.id].name]) or _differs(one, before.get(one.id))
        ]
        whole = lines[group[0].id].message
        replaced = next((one.message for one in before.values()), None)
        gone = [one for one in self.cancelled if one.message is replaced]
        is_whole = len(group) == len(whole.funds) and len({one.terms for one in group}) == 1
        replaces_whole = replaced is None or (
            all(one.message is replaced for one in before.values())
            and len(before) + len(gone) == len(replaced.funds)
        )
        is_new = not any(self._issued[one.name] for one in lines.values())
        if (changed or gone) and is_whole and replaces_whole and is_new:
            self.cancelled = [one for one in self.cancelled if one.message is not replaced]
            self._issued.update(one.name for one in lines.values())
            self._send(agreed, whole, sorted(group, key=lambda one: lines[one.id].number), replaced)
            return
        for one in changed:
            self._send(agreed, self._issue_alone(lines[one.id]), [one], before.get(one.id))

    def _issue_alone(self, line: ConfirmedPart) -> Confirmation:
        """Detach a line. Each reissue adds FUNDS_MAX to its number, since no reference may be used twice."""
        message, issued = line.alone(), self._issued[line.name]
        self._issued[line.name] += 1
        if self.funds and any(one.account.code not in self.funds for one in line.message.funds):
            message = message.model_copy(update={"remarks": None})
        name = f"{line.message.reference}/{issued * FUNDS_MAX + line.number + 1}"
        return message.model_copy(update={"reference": name}) if issued else message

    def _send(
        self,
        agreed: AgreedTrade,
        stated: Confirmation,
        drafts: Sequence[_Draft],
        earlier: Confirmation | ConfirmedPart | None,
    ) -> None:
        """Put agreed figures in a confirmation, and record it as sent."""
        funds = tuple(one.figures for one in drafts)
        replaces = earlier.name if isinstance(earlier, ConfirmedPart) else earlier and earlier.reference
        update: dict[str, object] = {"funds": funds, "terms": drafts[0].terms, "replaces": replaces}
        if [one.quantity for one in funds] != [one.quantity for one in stated.funds]:
            update |= {"capacities": select_capacities(stated, funds), "block": None}
        if stated.block is not None and len(funds) == len(agreed.parts):
            update["block"] = agreed.block
        message = stated.model_copy(update=update)
        self.sent.append(Replacement(message, earlier))
        self.held |= {one.id: ConfirmedPart(message, number) for number, one in enumerate(drafts)}


def _draft_parts(
    agreed: AgreedTrade, messages: Mapping[Source, Message], *, as_stated: bool
) -> Iterator[_Draft]:
    lines = _find_stated_lines(agreed, messages)
    for part in agreed.parts:
        line = lines.get(part.id)
        if line is None:
            if not as_stated:
                yield _Draft(part.id, _with_conditions(part.figures, part.conditions), part.terms, None)
            continue
        figures, terms = line.figures, line.message.terms
        if not as_stated and _amounts(figures) != _amounts(part.figures):
            own = {"reference": figures.reference, "settlement": figures.settlement}
            figures = part.figures.model_copy(update=own)
        figures = figures if as_stated else _with_conditions(figures, part.conditions)
        yield _Draft(
            part.id, figures, terms if as_stated or _is_same_deal(terms, part.terms) else part.terms, line
        )


def _find_stated_lines(agreed: AgreedTrade, messages: Mapping[Source, Message]) -> dict[str, ConfirmedPart]:
    """Find each part's line in the broker's confirmation that it rests on, by the part's id."""
    parts: dict[Source, list[AgreedPart]] = {}
    for part in agreed.parts:
        if source := next((one for one in reversed(part.sources) if one.kind is Kind.CONFIRMATION), None):
            parts.setdefault(source, []).append(part)
    found = dict[str, ConfirmedPart]()
    for source, own in parts.items():
        if isinstance(message := messages.get(source), Confirmation):
            numbers = match_replaced_allocations([one.figures for one in own], message.funds)
            pairs = zip(own, numbers, strict=True)
            found |= {one.id: ConfirmedPart(message, number) for one, number in pairs if number is not None}
    return found


def _pair_with_held(drafts: Sequence[_Draft], held: Sequence[ConfirmedPart]) -> dict[str, ConfirmedPart]:
    numbers = match_replaced_allocations([one.figures for one in drafts], [one.figures for one in held])
    return {one.id: held[number] for one, number in zip(drafts, numbers, strict=True) if number is not None}


def _generate(
    agreed: AgreedTrade,
    messages: Mapping[Source, Message],
    drafts: Sequence[_Draft],
    earlier: Mapping[str, ConfirmedPart],
) -> list[_Draft]:
    """Put the parts that the broker has not confirmed in a generated confirmation."""
    known = [*(one.message for one in earlier.values()), *messages.values()]
    like = min(known, key=lambda one: (not one.links, one.author is not Role.BROKER))
    funds = tuple(_with_brokers_details(one.figures, earlier.get(one.id)) for one in drafts)
    message = Confirmation(
        reference=name_confirmation(agreed, drafts[0].id),
        broker=like.broker,
        investor=like.investor,
        links=like.links,
        terms=drafts[0].terms,
        as_stated=_find_names(like, drafts[0].terms),
        funds=(funds[0].model_copy(update={"gross": None}),),  # the release check judges the arithmetic
    ).model_copy(update={"funds": funds, "block": agreed.block if len(funds) == len(agreed.parts) else None})
    return [
        one._replace(figures=funds[number], stated=ConfirmedPart(message, number))
        for number, one in enumerate(drafts)
    ]


def _find_names(message: Message, terms: Terms) -> AsStated | None:
    """Return a confirmation's symbol and code, unless an amendment has changed the security."""
    is_same = isinstance(message, Confirmation) and message.terms.instrument == terms.instrument
    return getattr(message, "as_stated", None) if is_same else None


def _with_brokers_details(figures: FundFigures, earlier: ConfirmedPart | None) -> FundFigures:
    """Keep the broker's own reference and settlement details. The investor may have amended its own."""
    if earlier is None:
        return figures
    details = earlier.figures.settlement
    if details is not None:
        details = details.model_copy(update={"investor": None})
        details = (
            details if other_currency(earlier.figures) == other_currency(figures) else without_cash(details)
        )
    details = adopt_conditions(details, _binding_conditions(figures))
    return figures.model_copy(update={"reference": earlier.figures.reference, "settlement": details})


def _differs(draft: _Draft, held: ConfirmedPart | None) -> bool:
    if held is None or not _is_same_deal(held.message.terms, draft.terms):
        return True
    return any(read(held.figures) != read(draft.figures) for read in (_amounts, _binding_conditions))


def _binding_conditions(figures: FundFigures) -> Conditions | None:
    return merge_conditions(figures.settlement.conditions, None) if figures.settlement else None


def _with_conditions(figures: FundFigures, agreed: Conditions | None) -> FundFigures:
    if _binding_conditions(figures) == agreed:
        return figures
    return figures.model_copy(update={"settlement": adopt_conditions(figures.settlement, agreed)})


def _amounts(figures: FundFigures) -> dict[str, str]:
    """Return a line's values but the gross amount, which follows from them and which some formats lack."""
    return {name: value for name, value in figures_of(figures).values.items() if name != "gross"}


def _is_same_deal(one: Terms, other: Terms) -> bool:
    def essentials(terms: Terms) -> tuple[object, ...]:
        security = terms.instrument.isin or terms.instrument
        return (
            terms.side,
            security,
            terms.trade_date,
            terms.settlement_date,
            (terms.bond and terms.bond.factor) or 1,
        )

    return essentials(one) == essentials(other)
