"""Select the custodian that gets a fund's instructions."""

import sqlite3
from collections.abc import Sequence

from canonical.identifiers import FundAccount
from canonical.settlement.participants import is_among
from node.consortium.setup.settings import ClientSettings
from node.pipeline.funds.records import Fund
from node.pipeline.funds.table import read_record


def find_holders(
    connection: sqlite3.Connection, custodians: Sequence[ClientSettings], firm: str, account: FundAccount
) -> list[str]:
    """Name those of a firm's custodians that hold a fund."""
    record = read_record(connection, firm, firm, account)
    return select_holders(custodians, account.code, record.fund if record is not None else None)


def select_holders(custodians: Sequence[ClientSettings], code: str, fund: Fund | None) -> list[str]:
    """Name the custodian of a fund's record, or else those whose files cover its code.

    Another provider may have other names for its clients, so there the BIC decides.
    """
    if fund is None or fund.custodian is None:
        return [one.name for one in custodians if not one.funds or code in one.funds]
    bic = fund.custodian_bic
    same_bank = [one.name for one in custodians if bic and one.bic and is_among(one.bic, [bic])]
    possible = [one.name for one in custodians if one.name in same_bank or not (bic and one.bic)]
    if fund.custodian in possible:
        return [fund.custodian]
    return same_bank if len(same_bank) == 1 else []
