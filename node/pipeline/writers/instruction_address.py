"""Address a settlement instruction to its custodian."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from adapters.mapping.rules.rules import MappingFile
from canonical.release.parties import Recipient, find_stated_custodian
from canonical.settlement.instruction import SettlementInstruction
from canonical.settlement.participants import find_custodian, is_among
from canonical.trade import SettlementSide
from node.consortium.setup.settings import ClientSettings

_RECEIVER: Final = ("header/receiver", "AppHdr/To/FIId/FinInstnId/BICFI")
_OWN_ACCOUNT: Final = (
    "FIAC/97SAFE/account",
    "GENL/97SAFE/account",
    "QtyAndAcctDtls/SfkpgAcct/Id",
    "SfkpgAcct/Id",
)
_RELEASES: Final = {"swift_mt": ("MT530",), "iso20022": ("sese.030",)}


def address_instruction(instruction: SettlementInstruction, recipient: Recipient) -> SettlementInstruction:
    """Make the BIC of the custodian's file the owner's agent, which mappings write as the receiver.

    Another bank stays: the release check holds such an instruction, and a cancellation follows its original.
    """
    if (own := instruction.own) is not None and own.chain is not None:  # the custodian knows its own agents
        instruction = replace(instruction, own=replace(own, agent=find_custodian(own), chain=None))
    agent = instruction.own and instruction.own.agent
    if recipient.bic in (None, agent) or recipient.differs_from(find_stated_custodian(instruction)):
        return instruction
    return replace(instruction, own=replace(instruction.own or SettlementSide(), agent=recipient.bic))


def select_mappings(
    message: SettlementInstruction, names: Sequence[str], mappings: Sequence[MappingFile]
) -> Sequence[str]:
    """Name the custodian's mappings that may write a message.

    A release needs one that writes `releases`. The standard's need not be listed, unless the other mappings
    give the receiver or the account themselves.
    """
    if message.releases is None:
        return names
    own = [
        name
        for name, one in zip(names, mappings, strict=True)
        if any("releases" in rule.to for rule in one.field)
    ]
    is_plain = all(takes_receiver(one) and not sets_account(one) for one in mappings)
    return own or (_RELEASES.get(mappings[0].format, ()) if is_plain else ())


def describe_recipient(settings: ClientSettings, mappings: Sequence[MappingFile]) -> Recipient:
    """Describe a custodian's file for the release check."""
    needs_bic, knows_account = any(map(takes_receiver, mappings)), any(map(sets_account, mappings))
    fixed = (str(one.value) for mapping in mappings for one in mapping.constant if one.at in _RECEIVER)
    return Recipient(
        settings.name, settings.bic, needs_bic, knows_account, is_among(settings.bic or "", fixed)
    )


def takes_receiver(mapping: MappingFile) -> bool:
    """Return whether a mapping takes the receiver from the instruction, and has none of its own."""
    return not any(one.at in _RECEIVER for one in mapping.constant) and any(
        (rule.at[0] in _RECEIVER or {"own/agent", "@client/bic"} <= set(rule.to)) and not rule.native_codes
        for rule in mapping.fields_written
    )


def sets_account(mapping: MappingFile) -> bool:
    """Return whether a mapping itself gives the firm's account, as a constant or by a table of codes."""
    return any(one.at in _OWN_ACCOUNT for one in mapping.constant) or any(
        rule.native_codes and (rule.at[0] in _OWN_ACCOUNT or "account/code" in rule.to)
        for rule in mapping.field
    )
