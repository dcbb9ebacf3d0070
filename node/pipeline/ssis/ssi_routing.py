"""Select the custodian that gets a fund's instructions.

The fund's own record decides, then `funds` in the custodians' files, then a sole custodian. If several are
left, the fund's SSI must name exactly one. No instruction ever goes to two, because it would settle twice.
"""

import sqlite3
from collections.abc import Sequence

from canonical.settlement.instruction import SettlementInstruction
from canonical.settlement.participants import find_custodian, is_among, is_bic
from node.consortium.setup.settings import ClientSettings
from node.pipeline.funds.custodians import find_holders, select_by_bank
from node.pipeline.ssis.ssi import find_ssis


def find_receiver(
    connection: sqlite3.Connection, custodians: Sequence[ClientSettings], instruction: SettlementInstruction
) -> str | None:
    """Name the one custodian that gets a new instruction; None if it must be held."""
    names = find_holders(connection, custodians, instruction.owner.lei or "", instruction.account)
    if len(names) > 1:
        holders = [one for one in custodians if one.name in names]
        names = select_by_bank(holders, find_approved_bank(connection, instruction))
    return names[0] if len(names) == 1 else None


def find_approved_bank(connection: sqlite3.Connection, instruction: SettlementInstruction) -> str | None:
    """Return the BIC of the bank that keeps an instruction's account, if an SSI of its fund names that bank.

    A message alone chooses no custodian, because no second person has approved it.
    """
    bank = find_custodian(instruction.own)
    if bank is None or not is_bic(bank):
        return None
    ssis = find_ssis(connection, instruction.owner.lei or "", instruction.account.code)
    return bank if is_among(bank, (find_custodian(one.own) for one in ssis)) else None
