"""Compares the settlement parties and conditions of a standard message with what its mapping has read.

A side of the canonical layout has one agent and one account. The account becomes the owner's, and everything
else that the message states becomes an annotation (canonical/settlement/annotations.py), for which the
release check can hold an instruction. The trade itself is confirmed as usual.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from adapters.format import NativeMessage
from adapters.mapping.cash_party import BIC
from adapters.mapping.converters import flatten_text
from adapters.mapping.field_classes import ConditionFields, field_classes, overlaps
from adapters.mapping.free_text import sanitize_remark
from adapters.mapping.paths import Tree, find, parse_path
from adapters.mapping.rules import FieldRule, MappingFile, RuleLevel
from adapters.mapping.settlement_parties import PARTY_READERS, Position, Sides, StatedParty
from canonical.contracts.facade import Stating
from canonical.message import AllocationInstruction, Message, Role
from canonical.settlement.annotations import (
    VALUE_CHARACTERS_MAX,
    Annotation,
    AnnotationKind,
    annotate,
    list_own_details,
    list_parts,
)
from canonical.settlement.participants import is_among, list_details
from canonical.trade import Allocation, FundFigures, Settlement, SettlementSide, Side

IsFirm = Callable[[Message, Role, str], bool]
"""Says whether a BIC, code or name is that of a message's broker or investor."""

SHORT_SALES: Final = {
    "fix": ("54", {"5": "short", "6": "short_exempt"}),
    "iso20022": ("TradDtls/Sd", {"SESH": "short", "SSEX": "short_exempt"}),
}
"""The field of the side in each format, and its codes for short sales."""
_OF_SECURITIES: Final = (Position.AGENT, Position.INTERMEDIARY, Position.CUSTODIAN, Position.OWNER)


def annotate_settlement(
    mapping: MappingFile | None,
    parts: Sequence[NativeMessage],
    messages: Sequence[Message],
    is_firm: IsFirm,
    *,
    keeps_details: bool = True,
) -> tuple[Message, ...]:
    """Annotate the messages that were read from `parts`. keeps_details: the matching version holds them."""
    stating = [one for one in messages if isinstance(one, Stating)]
    if mapping is None or mapping.format not in PARTY_READERS or not stating:  # no field is left unread
        return tuple(one if keeps_details else annotate(one, list_own_details(one)) for one in messages)
    rules: _MappingRules | None = mapping.material_checks.get("settlement")
    if rules is None:
        rules = mapping.material_checks["settlement"] = _MappingRules(mapping)
    fullest = max(stating, key=lambda one: len(list_parts(one)))
    statements = list(_list_statements(rules, parts, fullest))
    if not statements:
        return tuple(messages)
    return tuple(
        _annotated(one, statements, is_firm, rules, keeps_details=keeps_details)
        if isinstance(one, Stating) and (list_parts(one) or one is fullest)
        else annotate(one, (each for it in statements for each in it.short_sales))
        for one in messages
    )


@dataclass(frozen=True, slots=True)
class _Statement:
    """The parties and conditions of one fund, by its index in the message, or of all funds."""

    index: int | None
    parties: Sequence[StatedParty]
    conditions: Sequence[Annotation]

    @property
    def short_sales(self) -> list[Annotation]:
        return [one for one in self.conditions if one.kind is AnnotationKind.SHORT_SALE]


class _MappingRules:
    """The conditions that a mapping does not ignore, and how it reads settlement details."""

    def __init__(self, mapping: MappingFile) -> None:
        self.format, self._ignores = mapping.format, mapping.ignores
        reading = [one for one in _list_rules(mapping) if one.reads and "settlement/" in one.to[0]]
        self.reads_details = any("/broker" in one.to[0] or "/investor" in one.to[0] for one in reading)
        self._codes = {native: code for rule in reading for native, code in rule.codes.items()}
        self._conditions: dict[str, list[tuple[str, ConditionFields]]] = {}
        for fields in field_classes(mapping.format).condition:
            for place in fields.places:
                if not self._is_ignored(place):
                    self._conditions.setdefault(place.partition("/")[0], []).append((place, fields))

    def _is_ignored(self, place: str) -> bool:
        tails = (place, place.rpartition("/")[2], f"78/{place}")
        return any(overlaps(tail, ignored) for tail in tails for ignored in self._ignores)

    def read_parties(self, level: Tree, sides: Sides) -> list[StatedParty]:
        """List a level's parties, with the codes that the mapping translates."""
        return [
            one._replace(name=self._translate(one.name), account=self._translate(one.account))
            for one in PARTY_READERS[self.format](level, sides)
            if one.field not in self._ignores
        ]

    def _translate(self, text: str) -> str:
        return self._codes.get(text) or _clean(text)

    def read_conditions(self, level: Tree, author: Role, *, is_bond: bool) -> Iterator[Annotation]:
        """Yield a level's conditions, except those that state the default."""
        for name in sorted(self._conditions.keys() & level.keys()):
            for place, fields in self._conditions[name]:
                for _, value in find(level, parse_path(place)):
                    if fields.binds(text := _read_code(value), is_bond=is_bond):
                        kind = AnnotationKind.OWN_CONDITION if fields.own else AnnotationKind.CONDITION
                        yield Annotation(kind, place, text, author if fields.own else None)
        place, codes = SHORT_SALES.get(self.format, ("", {}))
        for _, value in find(level, parse_path(place)) if place.partition("/")[0] in level else ():
            if isinstance(value, str) and value in codes:
                yield Annotation(AnnotationKind.SHORT_SALE, "side", codes[value])


def _list_rules(level: RuleLevel) -> Iterator[FieldRule]:
    yield from level.field
    for group in level.group:
        yield from _list_rules(group)


def _read_code(value: object) -> str:
    """Return a condition's code, after its issuer if it has one: "CRST/GBSX"."""
    if isinstance(value, dict):
        if "Prtry" in value:
            return _read_code(value["Prtry"])
        parts = (value.get(name) for name in ("issuer", "Issr", "code", "Id", "bic"))
        value = "/".join(one for one in parts if isinstance(one, str) and one) or value
    return _clean(flatten_text(value))


def _clean(text: str) -> str:
    text = text if text.isalnum() else sanitize_remark(text).replace("\n", " ")
    return text[:VALUE_CHARACTERS_MAX]


def _list_statements(
    rules: _MappingRules, parts: Sequence[NativeMessage], message: Stating
) -> Iterator[_Statement]:
    assert message.author is not None, "each kind that states a trade has one author"
    roles = (Role.INVESTOR, Role.BROKER)
    sides = Sides(message.author, *(roles if message.terms.side is Side.BUY else (roles[1], roles[0])))
    funds = list_parts(message)
    is_bond = message.terms.bond is not None or any(getattr(one, "accrued", None) for one in funds)
    for index, level in _list_levels(parts, len(funds)):
        parties = rules.read_parties(level, sides)
        conditions = list(rules.read_conditions(level, message.author, is_bond=is_bond))
        if parties or conditions:
            yield _Statement(index, parties, conditions)


def _list_levels(parts: Sequence[NativeMessage], funds: int) -> Iterator[tuple[int | None, Tree]]:
    """Yield the native messages and their FIX accounts and sides, each with the index of its fund."""
    heads = [one.fields for one in parts]
    accounts, sides = (
        [entry for head in heads for entry in head.get(group, ()) if isinstance(entry, dict)]
        for group in ("78", "552")
    )
    levels = [*heads, *sides, *accounts]
    is_aligned = len(accounts) == funds if accounts else len(levels) - funds in (0, 1)
    first = len(levels) - funds if is_aligned else len(levels)
    return ((number - first if number >= first else None, one) for number, one in enumerate(levels))


def _annotated(
    message: Stating,
    statements: Sequence[_Statement],
    is_firm: IsFirm,
    rules: _MappingRules,
    *,
    keeps_details: bool,
) -> Message:
    """Annotate one message, and complete its funds' details if the mapping reads any."""
    completes = rules.reads_details and keeps_details
    funds, found = list(list_parts(message)), list[Annotation]()
    for statement in statements:
        index = statement.index if statement.index is not None and statement.index < len(funds) else None
        fund = funds[index] if index is not None else None
        parties = list(_with_owners(statement.parties, message, fund, is_firm))
        details = (fund.settlement if fund and keeps_details else None) or Settlement()
        own = list(statement.conditions)
        for side in Role:
            chain = _Chain(side, [one for one in parties if one.side is side])
            if chain.parties and index is not None and completes:
                details = chain.complete(details, parties)
                funds[index] = funds[index].model_copy(update={"settlement": details})
            own += chain.list_unread(details, is_completed=index is not None and completes)
        known = [details.place, *list_details(details.broker), *list_details(details.investor)]
        own += (each for one in parties if one.side is None for each in _list_missing(one, known))
        found += (one._replace(funds=(fund.account.code,) if fund else ()) for one in own)
    if funds:
        name = "allocations" if isinstance(message, AllocationInstruction) else "funds"
        message = message.model_copy(update={name: tuple(funds)})
    return annotate(message, found)


def _with_owners(
    parties: Sequence[StatedParty], message: Message, fund: Allocation | FundFigures | None, is_firm: IsFirm
) -> Iterator[StatedParty]:
    """Drop the name where a party behind the agent is the firm or its fund: instructions name the firm."""
    for one in parties:
        is_client = one.position in (Position.OWNER, Position.CASH_OWNER, Position.OTHER)
        is_fund = one.side is Role.INVESTOR and fund is not None and one.name == fund.account.code
        is_known = is_client and one.side is not None and (is_fund or is_firm(message, one.side, one.name))
        yield one._replace(name="") if is_known else one


class _Chain:
    """The parties that a message states for one side. custodian: only if it is not the agent itself."""

    def __init__(self, side: Role, parties: Sequence[StatedParty]) -> None:
        self.side, self.parties = side, parties
        agents, custodians = self._at(Position.AGENT), self._at(Position.CUSTODIAN)
        is_fix = any(one.field.startswith("784") for one in custodians)
        is_alone = is_fix and not agents and not self._at(Position.INTERMEDIARY)
        is_agent = is_alone or any(is_among(one.name, (each.name for each in agents)) for one in custodians)
        self._agents = [*custodians, *agents] if is_agent else agents
        self._custodians = [] if is_agent else [one for one in custodians if one.name]
        # An account under a custodian is its omnibus account, except in a FIX chain that ends there.
        holders = self._at(Position.OWNER)
        if not self._custodians:
            holders += self._agents
        elif is_fix and not holders:
            holders = custodians
        self._account = next((one.account for one in holders if one.account), None)

    def _at(self, position: Position) -> list[StatedParty]:
        return [one for one in self.parties if one.position is position]

    def complete(self, details: Settlement, every: Sequence[StatedParty]) -> Settlement:
        """Give the side its owner's account, and the agent, place and cash account that were not read."""
        read: SettlementSide = getattr(details, self.side.value) or SettlementSide()
        is_from_chain = read.account is None or any(one.account == read.account for one in self.parties)
        update = {"account": self._account if is_from_chain else read.account}
        if read.agent is None and read.participant is None:
            update["agent"] = _first_bic(self._agents or self._custodians)
        side = read.model_copy(update=update)
        if side == SettlementSide():
            return details
        if side.cash_account is None:
            holders = (*self._at(Position.CASH_OWNER), *self._at(Position.CASH_AGENT))
            cash = (one.account for one in holders if not one.name)
            side = side.model_copy(update={"cash_account": next(filter(None, cash), None)})
        place = details.place or _first_bic(
            [one for one in every if one.position is Position.PLACE and one.field == "784=10"]
        )
        return details.model_copy(update={self.side.value: side, "place": place})

    def list_unread(self, details: Settlement, *, is_completed: bool) -> Iterator[Annotation]:
        """Yield an annotation for each party and account that the side's details lack."""
        known = list_details(getattr(details, self.side.value))
        if self._custodians:
            name = _first_bic(self._custodians) or self._custodians[0].name
            kinds = (
                (AnnotationKind.CUSTODIAN,) if is_completed else (AnnotationKind.DETAIL, AnnotationKind.CHAIN)
            )
            yield from (Annotation(kind, self._custodians[0].field, name, self.side) for kind in kinds)
            known.append(name)
        for party in self.parties:
            for one in _list_missing(party, known):
                if self._decides_own_instruction(party, one.value):
                    yield one
                elif not self._custodians:  # else the counterparty's instruction is held already
                    yield one._replace(kind=AnnotationKind.CHAIN)

    def _decides_own_instruction(self, party: StatedParty, value: str) -> bool:
        """Return whether a value may be the receiver or an account of the side's own instruction."""
        if party.position not in _OF_SECURITIES or value == self._account:
            return True
        if value != party.name:
            return party.position is Position.OWNER
        if party.position is Position.OWNER or party in self._custodians:  # a bank there may be the custodian
            return BIC.fullmatch(value) is not None
        return not self._custodians


def _first_bic(parties: Sequence[StatedParty]) -> str | None:
    return next((one.name for one in parties if BIC.fullmatch(one.name)), None)


def _list_missing(party: StatedParty, known: Sequence[str | None]) -> Iterator[Annotation]:
    for value in (party.name, party.account):
        if value and not is_among(value, known):
            yield Annotation(AnnotationKind.DETAIL, _clean(party.field), value, party.side)
