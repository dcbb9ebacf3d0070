"""Try a table with the columns of each list's own reader, and say why a reader would not take it."""

import re
from collections.abc import Callable, Mapping
from typing import Final

from adapters.formats.delimited.column_names import expand_words, find_meaning
from adapters.formats.delimited.recogniser import IGNORED, ColumnField, measure_share
from adapters.layout import SampleColumn
from canonical.depositories import find_depository
from canonical.identifiers import is_isin
from canonical.message import Role
from canonical.settlement.participants import is_bic
from node.core.base.list_files import recognise_list
from node.operations.enrolment.broker_accounts import ACCOUNT_FIELDS
from node.operations.enrolment.counterparty_codes import COUNTERPARTY_FIELDS
from node.operations.enrolment.first_funds import FUND_FIELDS
from node.pipeline.ssis.ssi_columns import SSI_FIELDS

_SSI_KEYS: Final = ("currency", "security", "since")
_HOLDING_WORDS: Final = {"quantity", "holding", "holdings", "position", "balance", "nominal", "shares"}
_HOLDINGS: Final = "it has holdings of securities"


class ListTrial:
    """One table of a firm. columns: by their values alone, since its header may be unknown."""

    def __init__(self, raw: bytes, columns: list[SampleColumn], role: Role) -> None:
        self._raw, self._columns, self._role = raw, columns, role
        self._ssi, self._fund = self._find_fields(SSI_FIELDS), self._find_fields(FUND_FIELDS)
        self._named = [one for one, _ in recognise_list(raw, FUND_FIELDS).columns]
        self._has_isins = any(is_mostly(one, is_isin) for one in columns)
        self._has_holdings = self._has_isins and (
            any(map(_is_holding, self._named)) or self._repeats_accounts()
        )

    def list_reasons(self) -> dict[str, str]:
        """Return why each kind of list does not fit, by its name; empty for one that does."""
        own = (
            {"accounts": self._try_accounts()} if self._role is Role.BROKER else {"funds": self._try_funds()}
        )
        reasons = {"ssis": self._try_ssis(), **own, "counterparties": self._try_counterparties()}
        return reasons | {"securities": self._try_securities(reasons)}

    def _try_ssis(self) -> str:
        ssi = self._ssi
        has_places = "place" in ssi or any(is_mostly(one, _is_depository) for one in self._columns)
        has_bank = bool(ssi.keys() & {"agent", "participant", "custodian", "safekeeping"})
        if self._has_holdings:
            return _HOLDINGS
        # A vendor's list of securities may name their depositories, but no bank or account.
        if ssi.keys() & {"agent", "participant"} or (has_places and (has_bank or not self._has_isins)):
            return ""
        if not (has_bank and "market" in ssi):
            return "it has no agent, no depository, and no bank for each market"
        if self._role is Role.BROKER or "account" not in ssi:
            return ""
        # Beside a market, a currency or a date restricts the account, as only an SSI can.
        codes = ssi["account"].values
        is_domicile = len(set(codes)) == len(codes) and re.search("(?i)country|国", ssi["market"].name)
        return "it only has each fund's account" if is_domicile or ssi.keys().isdisjoint(_SSI_KEYS) else ""

    def _try_funds(self) -> str:
        if self._has_holdings:
            return _HOLDINGS
        if not self._try_ssis():
            return "it says where trades settle"
        has_codes = self._fund.keys() & {"account", "safekeeping"}
        if not has_codes or all(is_mostly(one, is_isin) for one in self._fund.values()):
            return "it has no column of funds' codes or accounts"
        return ""

    def _try_accounts(self) -> str:
        if self._has_isins or not self._try_ssis():
            return "it has securities, or says where trades settle"
        is_found = len(self._columns) > 1 and self._find_fields(ACCOUNT_FIELDS).keys() & {"alias", "fund"}
        return "" if is_found else "it has no column of account numbers or funds"

    def _try_counterparties(self) -> str:
        found = self._find_fields(COUNTERPARTY_FIELDS)
        if "code" not in found or found.keys().isdisjoint(("bic", "lei")):
            return "it has no counterparties' codes beside BICs or LEIs"
        if not (
            self._try_ssis() and self._try_funds() and (self._role is not Role.BROKER or self._try_accounts())
        ):
            return "it has funds, accounts or SSIs"
        return ""

    def _try_securities(self, others: Mapping[str, str]) -> str:
        if not self._has_isins:
            return "it has no column of ISINs"
        # An SSI may be for one security, and a fund with a name or a bank may have its own ISIN.
        is_of_funds = others.get("funds") == "" and self._fund.keys() - {"account"}
        return "its ISINs describe SSIs or funds" if not others["ssis"] or is_of_funds else ""

    def _repeats_accounts(self) -> bool:
        """Tell whether an account has several securities, and the table names no bank as an SSI would."""
        account = self._fund.get("account") or self._fund.get("safekeeping")
        if account is None or self._ssi.keys() & {"agent", "participant", "place"}:
            return False
        isins = (one.values for one in self._named if is_mostly(one, is_isin))
        return len({*zip(account.values, *isins, strict=True)}) > len({*account.values})

    def _find_fields(self, fields: Mapping[str, ColumnField]) -> dict[str, SampleColumn]:
        """Return the filled columns that one kind of list would read, or between which it must choose."""
        table = recognise_list(self._raw, fields)
        found = {field: one for one, field in table.columns if field not in ("", IGNORED) and any(one.values)}
        return found | {one.field: one.column for one in table.rivals}


def is_mostly(column: SampleColumn, test: Callable[[str], object]) -> bool:
    """Return whether most of a column's filled cells pass a test."""
    return 2 * measure_share(column, test) > 1


def _is_depository(text: str) -> bool:
    return is_bic(text) and find_depository(text) is not None


def _is_holding(column: SampleColumn) -> bool:
    words = set(expand_words(column.name))
    is_named = (
        words & _HOLDING_WORDS
        or words >= {"market", "value"}
        or find_meaning(column.name).endswith("quantity")
    )
    return bool(is_named) and is_mostly(column, re.compile(r"-?[\d.,' ]+").fullmatch)
