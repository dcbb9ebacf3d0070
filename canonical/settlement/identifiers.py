"""The identifiers of a fund's allocation in settlement: its UTI, and references of instructions.

The UTI is the same for all parties and survives amendments. Each message to a custodian has its own
reference.
"""

import hashlib
from functools import lru_cache
from typing import Annotated

from pydantic import Field

from canonical.guest_ids import is_guest_of
from canonical.identifiers import FundAccount
from canonical.result import Result, TradeStatus
from canonical.trade_ids import plain_id

UTI_CHARACTERS = 32  # after the LEI of the party that makes it: ISO 23897
_SIGNS = "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
_PAIRS = [low + high for high in _SIGNS for low in _SIGNS]
REFERENCE_CHARACTERS = 16  # SWIFT MT has room for no more
_ALONE = (TradeStatus.UNMATCHED, TradeStatus.CANCELLED, TradeStatus.UNKNOWN)
"""The statuses of a trade that has at most one side."""

Uti = Annotated[str, Field(pattern=r"^[A-Z0-9]{20,52}$")]
InstructionReference = Annotated[str, Field(pattern=r"^[A-Z0-9]{16}$")]


@lru_cache(maxsize=2048)  # needed for each fund in both sides' answers
def unique_trade_identifier(network: str, broker: str, trade: str, account: FundAccount) -> str:
    """Derive the UTI of a fund's allocation. network: its id, as trade ids are unique only within one."""
    return broker + _name("trade", network, plain_id(trade), f"{account.scheme}:{account.code}")


def uti_of(result: Result, account: FundAccount, network: str) -> str | None:
    """Return the UTI of a fund in a result; None while the trade has at most one side."""
    if result.status in _ALONE:
        return None
    return unique_trade_identifier(network, get_uti_issuer(result), result.trade, account)


def get_uti_issuer(result: Result) -> str:
    """Return the LEI with which a trade's UTIs begin: the broker's, or the sponsor's of a guest broker."""
    return result.investor if is_guest_of(result.broker, result.investor) else result.broker


def instruction_reference(uti: str, institution: str, number: int) -> str:
    """Derive the reference of a settlement instruction. number: counts a fund's instructions from 1.

    Every node derives the same reference, so a custodian can recognise a duplicate.
    """
    return f"Y{_name('instruction', uti, institution, str(number))}"[:REFERENCE_CHARACTERS]


@lru_cache(maxsize=1024)  # needed when an instruction is stored, queued, sent and answered
def cancellation_reference(instruction: str) -> str:
    """Derive the reference of the message that cancels an instruction."""
    return f"Y{_name('cancellation', instruction)}"[:REFERENCE_CHARACTERS]


def name_stand_in(cancellation: str) -> str:
    """Return the reference of a confirmation that a person, or a delivery, gives in a custodian's place."""
    return f"T{cancellation[1:]}"


def release_reference(instruction: str) -> str:
    """Derive the reference of the message that releases an instruction, from which it can be read again."""
    return f"R{instruction[1:]}"


def released_instruction(reference: str) -> str:
    """Return the instruction that a release's reference stands for; any other reference as it is."""
    return f"Y{reference[1:]}" if reference.startswith("R") else reference


def _name(*parts: str) -> str:
    """Hash the parts to 32 letters and digits."""
    number = int.from_bytes(hashlib.sha256("\n".join(("yakujo 1", *parts)).encode()).digest())
    signs, base = [], len(_PAIRS)
    for _ in range(UTI_CHARACTERS // 2):
        number, pair = divmod(number, base)
        signs.append(_PAIRS[pair])
    return "".join(signs)
