"""Select the custodians that may hold a fund. Among several, node.pipeline.ssis.ssi_routing chooses."""

import sqlite3
from collections.abc import Sequence
from typing import Final

from canonical.identifiers import FundAccount
from canonical.settlement.participants import is_among
from node.consortium.setup.settings import ClientSettings
from node.pipeline.funds.records import Fund
from node.pipeline.funds.table import read_record

BIC_OF_BANK: Final = 8
"""The characters of a BIC before its branch code."""


def find_holders(
    connection: sqlite3.Connection, custodians: Sequence[ClientSettings], firm: str, account: FundAccount
) -> list[str]:
    """Name those of a firm's custodians that may hold a fund."""
    record = read_record(connection, firm, firm, account)
    return select_holders(custodians, account.code, record.fund if record is not None else None)


def select_holders(custodians: Sequence[ClientSettings], code: str, fund: Fund | None) -> list[str]:
    """Name the custodian of a fund's record, else those whose files list it, else those that list no funds.

    Another provider may have other names for its clients, so there the BIC decides.
    """
    if fund is None or fund.custodian is None:
        listing = [one.name for one in custodians if code in one.funds]
        return listing or [one.name for one in custodians if not one.funds]
    bic = fund.custodian_bic
    same_bank = [one.name for one in custodians if bic and one.bic and is_among(one.bic, [bic])]
    possible = [one.name for one in custodians if one.name in same_bank or not (bic and one.bic)]
    if fund.custodian in possible:
        return [fund.custodian]
    return same_bank if len(same_bank) == 1 else []


def select_by_bank(custodians: Sequence[ClientSettings], bank: str | None) -> list[str]:
    """Name the custodians with a BIC, or else those at another branch of that bank."""
    if bank is None:
        return []
    exact = [one.name for one in custodians if is_among(bank, [one.bic])]
    return exact or [one.name for one in custodians if (one.bic or "")[:BIC_OF_BANK] == bank[:BIC_OF_BANK]]


def has_distinct_bics(custodians: Sequence[ClientSettings]) -> bool:
    """Return whether each custodian has a BIC of its own, by which an SSI can name it."""
    return len({one.bic.removesuffix("XXX") for one in custodians if one.bic}) == len(custodians)
