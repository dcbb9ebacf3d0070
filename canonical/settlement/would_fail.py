"""What would keep an agreed trade from settling, so that the right side corrects it on the trade date.

    knows_best(field) -> Role | None        the side whose detail it is; None where both must come to one
    lacking(instruction)                    the details without which a custodian rejects it
    who_acts(status) -> Turn                by what a custodian says of an instruction

Details are called as in canonical.market.DETAILS.
"""

from canonical.base import Term
from canonical.message import Role
from canonical.settlement.answer import CustodianStatus, Stage
from canonical.settlement.disputes import find_disputes
from canonical.settlement.instruction import SettlementInstruction
from canonical.settlement.participants import identify_agent

DISPUTED = "undisputed_details"
"""What an instruction lacks while the counterparty states its owner's details differently."""


class Turn(Term):
    """Who must act, from the side whose custodian has answered."""

    NOBODY = "nobody"
    OURS = "ours"
    THEIRS = "theirs"
    BOTH = "both"


_OURS = frozenset(("LACK", "MONY", "PREA", "YCOL", "BLOC", "SBLO", "LALO", "NOFX", "DOCY", "SAFE"))
_THEIRS = frozenset(("CLAC", "CMON", "PRCY", "DOCC", "CLAT", "CPCA"))
_NOBODY = frozenset(("FUTU", "PART", "CSDH", "CVAL", "PRSY", "LINK", "LAAW", "CYCL", "NMAS", "CMIS", "NORE"))
_TELLING = (Stage.UNMATCHED, Stage.PENDING, Stage.FAILING)


def knows_best(field: str) -> Role | None:
    """The side that a detail belongs to.

    The other side has it in its records, and corrects them; unless the owner's own details are wrong.
    """
    return next((role for role in Role if field.startswith(f"{role.value}_")), None)


def lacking(instruction: SettlementInstruction) -> tuple[str, ...]:
    """What a custodian must know and is not told: the depository, and the other side's agent there.

    And which account of a broker's it is: an asset manager's own is that of the fund.
    DISPUTED stands for all that `find_disputes` lists.
    """
    other = Role.INVESTOR if instruction.role is Role.BROKER else Role.BROKER
    told = {
        "settlement_place": instruction.place,
        f"{other.value}_agent": identify_agent(instruction.other, instruction.place),
    }
    if instruction.role is Role.BROKER:
        told["broker_account"] = instruction.own.account if instruction.own is not None else None
    missing = tuple(field for field, value in told.items() if value is None)
    return (*missing, DISPUTED) if find_disputes(instruction) else missing


def who_acts(status: CustodianStatus) -> Turn:
    """Who must act on what a custodian says; most of it needs nobody, such as waiting for the day."""
    if status.stage in (Stage.CANCEL_ASKED, Stage.CHANGE_ASKED):
        return Turn.OURS
    codes = {reason.code for reason in status.reasons}
    if status.stage not in _TELLING or (codes <= _NOBODY and status.stage is not Stage.FAILING):
        return Turn.NOBODY
    if codes & _OURS:
        return Turn.OURS
    return Turn.THEIRS if codes and codes <= _THEIRS | _NOBODY and codes & _THEIRS else Turn.BOTH
