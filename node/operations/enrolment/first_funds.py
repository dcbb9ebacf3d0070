"""Read an asset manager's first list of funds, with their custodians and accounts if it has them."""

import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from difflib import get_close_matches
from functools import partial
from pathlib import Path
from typing import Final

from adapters.formats.delimited.column_names import rank_heading
from adapters.formats.delimited.recogniser import (
    IGNORED,
    SUGGESTIVE,
    ColumnChoiceError,
    ColumnField,
    measure_share,
)
from adapters.layout import SampleColumn
from adapters.mapping.converters.market_names import find_country
from canonical.identifiers import is_isin
from canonical.settlement.participants import is_bic
from node.consortium.setup.cards import SetupError
from node.core.base.list_files import (
    ListColumns,
    check_accounts,
    read_list_rows,
    recognise_list,
)
from node.core.base.toml_files import validate_model
from node.operations.enrolment.fund_accounts import FundCustody
from node.operations.enrolment.list_questions import Choices, ListQuestions, propose_by_words
from node.operations.governance.master_lists import PRIVATE_FUND, read_fund_list
from node.pipeline.funds.records import Fund, build_key
from node.pipeline.tables.columns.ssi_headings import (
    ACCOUNT_AT_GLOBAL,
    BANK_ACCOUNTS,
    BIC,
    HEADINGS,
    OWN_ACCOUNT,
    PARTIES,
    combine_words,
)

_ACCOUNT_WORDS: Final = r"acc|a/c|custod|safe|depot|konto|compte|口座"
_BANKS: Final = f"{PARTIES['custodian']} custody depotbank verwahrstelle"
_NO_ACCOUNT: Final = re.compile(r"-|#?n/a|none|tb[acd]|not applicable|なし", re.IGNORECASE)


def _has_bics(column: SampleColumn) -> bool:
    return 2 * measure_share(column, lambda text: is_bic(text.upper())) > 1


def _has_countries(column: SampleColumn) -> bool:
    return measure_share(column, find_country) > 0


FUND_FIELDS: Final = {
    **PRIVATE_FUND,
    "custodian": ColumnField(f"{combine_words(_BANKS, BIC)} {_BANKS}", _has_bics),
    # A list of funds has no bank's own account, so one that is named after the custodian is held there.
    "safekeeping": ColumnField(
        f"safekeeping {HEADINGS['safekeeping']} {OWN_ACCOUNT} {ACCOUNT_AT_GLOBAL}"
        f" {BANK_ACCOUNTS['custodian_account']}",
        meaning=str,
    ),
    # A column "Country" may be the fund's domicile, and a market such as "Global" is where it invests.
    "market": ColumnField("market marketcode marketname settlementmarket markt 市場 市場名", _has_countries),
}
FUND_MEANINGS: Final = {
    "account": "the fund's code in trades",
    "name": "its name",
    "alias": "another code for it",
    "custodian": "its custodian's BIC",
    "safekeeping": "its account at the custodian",
    "market": "the only market for which that account is used",
    **{name: "" for name in PRIVATE_FUND if name not in ("account", "name", "alias")},
    IGNORED: "not needed",
}


class FundLists:
    """The funds of one firm's lists. custody: by code and market, if a fund has any. Raises SetupError."""

    def __init__(self, lei: str, questions: ListQuestions, notify: Callable[[str], None]) -> None:
        self._lei, self._questions, self._notify = lei, questions, notify
        self.funds, self.custody = dict[str, Fund](), dict[str, dict[str, FundCustody]]()

    def read(self, paths: Sequence[Path]) -> None:
        """Read the lists, and join the rows of each fund. A list without its column of codes must wait."""
        chosen = {path: self._choose_columns(path) for path in paths}
        for path, choices in chosen.items():
            try:
                self._read_file(path, [*choices, *self._questions.list_unused()])
            except SetupError:
                if not self._questions.is_open:
                    raise
        holders = dict[str, Fund]()
        for fund in self.funds.values():
            for one in fund.codes:
                if (other := holders.setdefault(build_key(one.code), fund)) is not fund:
                    both = f"{other.account.code} or {fund.account.code}"
                    raise SetupError(
                        f"{paths[-1]}: {one.code} could mean {both}: give each fund its own codes"
                    )

    def _choose_columns(self, path: Path) -> Choices:
        raw, needed = self._questions.read_file(path), set[str]()
        list_columns = partial(_list_columns, raw, needed)
        choices = self._questions.decide(path, list_columns, _propose, lambda one: one.place in needed)
        with suppress(ColumnChoiceError):  # reading the rows reports it
            choices += _assign_by_context(recognise_list(raw, FUND_FIELDS, choices))
        return choices

    def _read_file(self, path: Path, choices: Choices) -> None:
        charset = self._questions.charset
        for row in read_fund_list(path, self._notify, FUND_FIELDS, choices, "funds.", charset=charset).tables:
            fund = validate_model(Fund, {**row, "investor": self._lei}, SetupError, f"{path}: ")
            earlier = self.funds.get(code := fund.account.code, fund)
            aliases = tuple(dict.fromkeys((*earlier.aliases, *fund.aliases)))
            self.funds[code] = fund.model_copy(update={"aliases": aliases, "name": earlier.name or fund.name})
        for listed in read_list_rows(
            path,
            FUND_FIELDS,
            ("account",),
            SetupError,
            skipped=lambda _: None,
            charset=charset,
            choices=choices,
        ):
            line, cells = listed
            if faults := check_accounts(path, listed, ["safekeeping"]):
                raise SetupError(faults[0])
            bank, account = (
                "" if _NO_ACCOUNT.fullmatch(cells[one]) else cells[one]
                for one in ("custodian", "safekeeping")
            )
            if bank and not is_bic(bank.upper()):
                raise SetupError(f'{path}: line {line}, custodian: "{bank}" is not a BIC: write its BIC')
            if not any(stated := FundCustody(bank.upper(), account)):
                continue
            market = _read_market(cells["market"], f"{path}: line {line}")
            if self.custody.setdefault(cells["account"], {}).setdefault(market, stated) != stated:
                raise SetupError(
                    f"{path}: line {line}: {cells['account']} has a second custodian or account."
                    " Give each its own market, in a column Market"
                )


def _read_market(text: str, place: str) -> str:
    """Return a row's country; empty if the row is for all markets."""
    if text.casefold() in ("", "all", "any", "*"):
        return ""
    if not (country := find_country(text)):
        raise SetupError(f'{place}, market: "{text}" is not a country: write one code, such as US, or "all"')
    return country


def _list_columns(raw: bytes, needed: set[str], choices: Choices) -> list[tuple[SampleColumn, str]]:
    """List the filled columns with their fields. needed: gets the places without which nothing is read."""
    try:
        implied = _assign_by_context(recognise_list(raw, FUND_FIELDS, choices))
        table = recognise_list(raw, FUND_FIELDS, [*choices, *implied])
    except ColumnChoiceError:  # reading the rows reports it
        return []
    filled = [(one, field) for one, field in table.columns if any(one.values)]
    has_codes = any(field == "account" for _, field in table.columns)
    needed.update(one.place for each in table.rivals for one in (each.column, each.other))
    needed.update(
        one.place
        for one, _ in filled
        if not has_codes or get_close_matches(one.name.lower(), FUND_FIELDS, n=1, cutoff=0.8)
    )
    return [
        (one, field or ("" if one.place in needed or _propose(one) not in ([], [IGNORED]) else IGNORED))
        for one, field in filled
    ]


def _assign_by_context(table: ListColumns) -> Iterator[tuple[str, str]]:
    """Yield the choices that follow from other columns."""
    read = {field: column for column, field in table.columns}
    for column in (one for one, field in table.columns if not field):
        # Beside its BIC, a bank's name adds nothing.
        if "custodian" in read and _has_bank_names(column):
            yield IGNORED, column.name
        # A fund has only one domicile.
        elif "market" not in read and "account" in read and _has_countries(column):
            codes = read["account"].values
            has_several = len(set(zip(codes, column.values, strict=True))) > len(set(codes))
            if has_several and rank_heading(column.name, HEADINGS["market"]) is not None:
                read["market"] = column
                yield "market", column.name


def _has_bank_names(column: SampleColumn) -> bool:
    is_named = rank_heading(column.name, f"{_BANKS} {combine_words(_BANKS, 'name 名')}") is not None
    return is_named and not measure_share(column, lambda text: is_bic(text) or re.search(r"\d", text))


def _propose(column: SampleColumn) -> list[str]:
    """Propose fields for a column that its heading does not decide, the likeliest first."""
    close = get_close_matches(column.name.lower(), FUND_FIELDS, n=1, cutoff=0.8)
    if close and not FUND_FIELDS[close[0]].accepts(column):
        return [IGNORED]
    if _has_bics(column) and re.search(rf"bank|custod|{BIC.replace(' ', '|')}", column.name, re.IGNORECASE):
        return close or ["custodian"]
    if measure_share(column, lambda text: " " in text or is_isin(text)) > SUGGESTIVE:
        return close or [IGNORED]
    has_digits = measure_share(column, lambda text: any(map(str.isdigit, text)))
    words = {"safekeeping": _ACCOUNT_WORDS} if has_digits else {}
    words |= {"account": r"fund|fonds|portfolio|mandate|^(?:code|id|no\.?)$"} if _is_key(column) else {}
    return [*close, *(one for one in propose_by_words(column, words) if one not in close)]


def _is_key(column: SampleColumn) -> bool:
    return len(set(column.values)) == len(column.values) and not re.search(
        r"(?i)lei|ccy|curr|type", column.name
    )
