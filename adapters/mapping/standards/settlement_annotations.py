"""Reads the settlement chains and conditions of a standard message, whichever mapping has read the trade.

A party or condition that the canonical layout cannot hold becomes an annotation
(canonical/settlement/annotations.py), for which the release check can hold an instruction.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass

from adapters.format import NativeMessage
from adapters.mapping.base.paths import Tree
from adapters.mapping.rules.rules import FieldRule, MappingFile, RuleLevel
from adapters.mapping.standards.settlement_parties import PARTY_READERS, Position, Sides, StatedParty
from adapters.mapping.standards.stated_chain import StatedChain, list_missing
from adapters.mapping.standards.stated_conditions import ConditionReader, clean_value
from canonical.conditions import Conditions, overlay_conditions
from canonical.contracts.facade import Stating
from canonical.message import Message, Role
from canonical.settlement.annotations import (
    Annotation,
    annotate,
    list_parts,
    list_settlements,
    with_settlements,
)
from canonical.settlement.conditions import annotate_conditions
from canonical.settlement.participants import list_details
from canonical.trade import Allocation, FundFigures, Settlement, Side

IsFirm = Callable[[Message, Role, str], bool]
"""Says whether a BIC, code or name is that of a message's broker or investor."""


def annotate_settlement(
    mapping: MappingFile | None,
    parts: Sequence[NativeMessage],
    messages: Sequence[Message],
    is_firm: IsFirm,
) -> tuple[Message, ...]:
    """Complete the messages that were read from `parts`."""
    stating = [one for one in messages if isinstance(one, Stating)]
    if mapping is None or mapping.format not in PARTY_READERS or not stating:  # no field is left unread
        return tuple(messages)
    rules: _MappingRules | None = mapping.material_checks.get("settlement")
    if rules is None:
        rules = mapping.material_checks["settlement"] = _MappingRules(mapping)
    fullest = max(stating, key=lambda one: len(list_parts(one)))
    statements = list(_list_statements(rules, parts, fullest))
    if not statements:
        return tuple(messages)
    return tuple(
        _annotated(one, statements, is_firm, rules)
        if isinstance(one, Stating) and (list_parts(one) or one is fullest)
        else _with_short_sale(one, statements)
        for one in messages
    )


@dataclass(frozen=True, slots=True)
class _Statement:
    """The parties and conditions of one fund, by its index in the message, or of all funds."""

    index: int | None
    parties: Sequence[StatedParty]
    conditions: Conditions | None
    unread: Sequence[Annotation]


class _MappingRules:
    """The conditions that a mapping does not ignore, and how it reads settlement details."""

    def __init__(self, mapping: MappingFile) -> None:
        self.format, self._ignores = mapping.format, mapping.ignores
        reading = [one for one in _list_rules(mapping) if one.reads and "settlement/" in one.to[0]]
        self.reads_details = any("/broker" in one.to[0] or "/investor" in one.to[0] for one in reading)
        self._codes = {native: code for rule in reading for native, code in rule.codes.items()}
        self.conditions = ConditionReader(mapping.format, mapping.ignores)

    def read_parties(self, level: Tree, sides: Sides) -> list[StatedParty]:
        """List a level's parties, with the codes that the mapping translates."""
        return [
            one._replace(
                field=clean_value(one.field),
                name=self._translate(one.name),
                account=self._translate(one.account),
            )
            for one in PARTY_READERS[self.format](level, sides)
            if one.field not in self._ignores
        ]

    def _translate(self, text: str) -> str:
        return self._codes.get(text) or clean_value(text)


def _list_rules(level: RuleLevel) -> Iterator[FieldRule]:
    yield from level.field
    for group in level.group:
        yield from _list_rules(group)


def _list_statements(
    rules: _MappingRules, parts: Sequence[NativeMessage], message: Stating
) -> Iterator[_Statement]:
    assert message.author is not None, "each kind that states a trade has one author"
    roles = (Role.INVESTOR, Role.BROKER)
    sides = Sides(message.author, *(roles if message.terms.side is Side.BUY else (roles[1], roles[0])))
    funds = list_parts(message)
    levels = list(list_levels(parts, len(funds)))
    for index, level in levels:
        parties = rules.read_parties(level, sides)
        conditions, unread = rules.conditions.read(level, message.author)
        if len(funds) > 1 and len(levels) > 1 and levels[-1][0] is None:  # their fund is not known
            unread += annotate_conditions(conditions, message.author, is_bond=message.terms.bond is not None)
            conditions = None
        if parties or conditions or unread:
            yield _Statement(index, parties, conditions, unread)


def list_levels(parts: Sequence[NativeMessage], funds: int) -> Iterator[tuple[int | None, Tree]]:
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
    message: Stating, statements: Sequence[_Statement], is_firm: IsFirm, rules: _MappingRules
) -> Message:
    """Add a message's conditions, and its funds' chains if the mapping reads any details."""
    funds, found = list_parts(message), list[Annotation]()
    settlements, conditions = list_settlements(message), dict[int | None, Conditions | None]()
    for statement in statements:
        index = statement.index if statement.index is not None and statement.index < len(funds) else None
        fund = funds[index] if index is not None else None
        parties = list(_with_owners(statement.parties, message, fund, is_firm))
        details = (fund.settlement if fund else None) or Settlement()
        conditions[index] = overlay_conditions(conditions.get(index), statement.conditions)
        own = list(statement.unread)
        for side in Role:
            chain = StatedChain(side, [one for one in parties if one.side is side])
            if chain.parties and index is not None and rules.reads_details:
                details = settlements[index] = chain.complete(details, parties)
            own += chain.list_unread(details)
        known = [details.place, *list_details(details.broker), *list_details(details.investor)]
        own += (each for one in parties if one.side is None for each in list_missing(one, known))
        found += (one._replace(funds=(fund.account.code,) if fund else ()) for one in own)
    for number, read in enumerate(settlements):
        settlements[number] = _with_conditions(
            read, overlay_conditions(conditions.get(None), conditions.get(number))
        )
    return annotate(with_settlements(message, settlements), found)


def _with_conditions(details: Settlement | None, conditions: Conditions | None) -> Settlement | None:
    if conditions is None:
        return details
    details = details or Settlement()
    return details.model_copy(update={"conditions": overlay_conditions(conditions, details.conditions)})


def _with_short_sale(message: Message, statements: Sequence[_Statement]) -> Message:
    """Mark the notice that comes with a confirmation, for its copy."""
    stated = (one.conditions.short_sale for one in statements if one.conditions)
    if (sale := next(filter(None, stated), None)) is None:
        return message
    return with_settlements(
        message,
        [
            _with_conditions(one, Conditions.model_validate({"short_sale": sale}))
            for one in list_settlements(message)
        ],
    )


def _with_owners(
    parties: Sequence[StatedParty], message: Message, fund: Allocation | FundFigures | None, is_firm: IsFirm
) -> Iterator[StatedParty]:
    """Blank the name of a party behind the agent that is the firm or its fund: instructions name the firm.

    In the chain of the fund F1, an owner with the name F1 keeps only its account.
    """
    for one in parties:
        is_client = one.position in (Position.OWNER, Position.CASH_OWNER, Position.OTHER)
        is_fund = one.side is Role.INVESTOR and fund is not None and one.name == fund.account.code
        is_known = is_client and one.side is not None and (is_fund or is_firm(message, one.side, one.name))
        yield one._replace(name="") if is_known else one
