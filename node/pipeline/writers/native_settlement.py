"""Adds settlement chains and conditions to the copies and instructions that a mapping has written."""

import re
from collections.abc import Iterator, Sequence
from copy import deepcopy
from dataclasses import replace
from typing import Final, TypeVar

from adapters.catalog import FORMATS
from adapters.format import NativeMessage
from adapters.mapping.base.paths import Tree
from adapters.mapping.standards.settlement_parties import PARTY_READERS
from adapters.mapping.standards.stated_conditions import SHORT_SALES
from adapters.mapping.standards.written_chain import (
    name_owner,
    refer_to_database,
    write_fix_chain,
    write_iso_chain,
    write_mt_chain,
)
from canonical.chain import ChainParty
from canonical.contracts.facade import Stating
from canonical.identifiers import REMARK_CHARACTERS_MAX
from canonical.message import BaseMessage, ExecutionNotice, Message, Role
from canonical.settlement.annotations import list_parts, list_settlements
from canonical.settlement.conditions import list_conditions
from canonical.settlement.instruction import Movement, SettlementInstruction
from canonical.settlement.participants import find_custodian
from canonical.trade import Settlement, Side
from node.pipeline.writers.firm_names import name_firm

_WRITERS: Final = {"swift_mt": write_mt_chain, "iso20022": write_iso_chain}
_INSTRUCTIONS: Final = ("MT541", "MT543", "sese.023")
_TRADES: Final = ("MT513", "MT514", "MT515", "MT518", "setr.027")
_BLOCKING: Final = ("do_not_instruct", "hold")  # in its field, a receiver would take one for its own
_ACCOUNT: Final = re.compile(r"[A-Za-z0-9/?:().,'+ -]{1,35}")
_Message = TypeVar("_Message", bound=BaseMessage)


def is_standard_instruction(native: NativeMessage) -> bool:
    """Return whether a message is a standard's instruction, which has fields for chains and conditions."""
    return native.message.startswith(_INSTRUCTIONS)


def complete_instruction(
    kind: str, instruction: SettlementInstruction, native: NativeMessage
) -> NativeMessage:
    """Add the counterparty's chain to a standard instruction. kind: of the format.

    Before matching/3 its agent or the place may be unknown. An MT then refers to the custodian's SSIs.
    """
    if kind not in _WRITERS or not is_standard_instruction(native):
        return native
    fields: Tree = native.fields
    firm, is_buyer = name_firm(instruction.counterparty), instruction.movement is Movement.DELIVER
    if instruction.other is not None and instruction.other.chain is not None:
        fields = deepcopy(fields)
        _WRITERS[kind](fields, name_owner(instruction.other.chain, firm), is_buyer=is_buyer)
    if "SETDET" in fields:
        fields = fields | {"SETDET": refer_to_database(fields["SETDET"], firm, is_buyer=is_buyer)}
    return replace(native, fields=fields)


def direct_credits(instruction: SettlementInstruction, native: NativeMessage) -> NativeMessage:
    """Write a sese.023's negative fees as ISO 20022 does: unsigned, with their direction."""
    if (direction := find_credit_direction(instruction)) is None or "OthrAmts" not in native.fields:
        return native
    fields: Tree = deepcopy(native.fields)
    for part in fields["OthrAmts"].values():
        if part["Amt"]["#"].startswith("-"):
            part["Amt"]["#"], part["CdtDbtInd"] = part["Amt"]["#"][1:], direction
    return replace(native, fields=fields)


def find_credit_direction(instruction: SettlementInstruction) -> str | None:
    """Return how the instruction's owner books a fee that is credited to the fund; None without one."""
    if all(fee.charge.amount >= 0 for fee in instruction.fees):
        return None
    return "CRDT" if instruction.role is Role.INVESTOR else "DBIT"


def complete_copies(
    kind: str, message: BaseMessage, copies: Sequence[NativeMessage]
) -> Sequence[NativeMessage]:
    """Add each fund's chains and conditions to the copies of a message. kind: of the format."""
    if kind not in PARTY_READERS or not isinstance(message, Stating) or not has_chains_or_conditions(message):
        return copies
    copies = [replace(one, fields=deepcopy(one.fields)) for one in copies]
    heads: list[Tree] = [
        one.fields for one in copies if kind not in _WRITERS or one.message.startswith(_TRADES)
    ]
    levels = [account for head in heads for account in head.get("78", ())] or heads
    stated = list_settlements(message)
    if len(levels) - len(stated) in (0, 1):  # the block's message may come first
        for level, details in zip(levels[-len(stated) :], stated, strict=True):
            _complete_fund(kind, message, level, details or Settlement())
    return copies


def _complete_fund(kind: str, message: Stating, level: Tree, details: Settlement) -> None:
    for role in Role:
        if stated := getattr(getattr(details, role.value), "chain", None):
            firm = name_firm(getattr(message, role.value))
            chain = [_fit_account(one) for one in name_owner(stated, firm)]
            if kind in _WRITERS:
                is_buyer = (role is Role.INVESTOR) is (message.terms.side is Side.BUY)
                _WRITERS[kind](level, chain, is_buyer=is_buyer)
            else:
                write_fix_chain(level, chain, role)
    conditions = (one for one in list_conditions(details.conditions) if one[0] != "short_sale")
    if written := [one for one in conditions if _has_copy_field(kind, *one)]:
        FORMATS[kind].write_conditions(level, written)


def _has_copy_field(kind: str, name: str, code: str) -> bool:
    if name == "short_sale":
        return kind in SHORT_SALES
    return name not in _BLOCKING and kind in _WRITERS and FORMATS[kind].has_copy_field(name, code)


def _fit_account(party: ChainParty) -> ChainParty:
    """Leave out an account for which the standards have no room, so that the copy is still sent."""
    return party if _ACCOUNT.fullmatch(party.account or "") else replace(party, account=None)


def with_conditions_in_remarks(kind: str, message: _Message) -> _Message:
    """Begin a copy's remarks with the conditions that are in none of its fields."""
    stated, funds_of = list_settlements(message), dict[tuple[str, str], list[int]]()
    for number, details in enumerate(stated):
        for condition in _list_for_remarks(kind, details) if details else ():
            funds_of.setdefault(condition, []).append(number)
    texts = []
    for (name, code), funds in funds_of.items():
        codes = [list_parts(message)[one].account.code for one in funds if len(funds) < len(stated)]
        if not _has_copy_field(kind, name, code) or (codes and name == "short_sale"):
            text = f"{name} {code}".replace("_", " ").removesuffix(" true").removesuffix(" short")
            text += f" for the {message.author}'s side only" if name in _BLOCKING else ""
            texts.append(f"{text} ({' '.join(codes)})" if codes else text)
    if not texts:
        return message
    remarks = f"Settlement: {', '.join(texts)}. {message.remarks or ''}"
    return message.model_copy(update={"remarks": remarks[:REMARK_CHARACTERS_MAX].strip()})


def _list_for_remarks(kind: str, details: Settlement) -> Iterator[tuple[str, str]]:
    """Yield the conditions, and for a firm's own layout the custodians at which the accounts are."""
    yield from list_conditions(details.conditions)
    for role in Role if kind not in PARTY_READERS else ():
        side = getattr(details, role.value)
        if (custodian := find_custodian(side)) and custodian != side.agent:
            yield f"{role.value}_custodian", custodian


def has_chains_or_conditions(message: Message) -> bool:
    """Return whether a message has a chain or conditions, or is a notice with settlement details."""
    if isinstance(message, ExecutionNotice):
        return message.settlement is not None
    return any(
        one.conditions or (one.broker and one.broker.chain) or (one.investor and one.investor.chain)
        for one in list_settlements(message)
        if one is not None
    )
