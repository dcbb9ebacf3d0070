"""Read a table of SSIs, for the page and the commands alike.

An SSI without a fund, market or currency serves all of them. A row is read so only if nothing else in the
file may restrict it: another column, a title, or the cell above.
"""

import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from datetime import date
from pathlib import Path
from typing import Final

from adapters.formats.delimited.column_names import normalize_name, rank_heading
from adapters.formats.delimited.recogniser import IGNORED, ColumnChoiceError
from adapters.layout import SampleColumn
from adapters.mapping.human_input import infer_date_order, is_ordered_date, parse_ordered_date
from adapters.mapping.market_names import find_country
from adapters.messages import CodedText
from canonical.currencies import MINOR_UNITS
from canonical.settlement.participants import identify_agent, is_among, is_bic
from canonical.settlement.standing_details import StandingDetail
from node.consortium.setup.cards import SetupError
from node.core.base.list_files import (
    FAULTS_MAX,
    ListColumns,
    ListRow,
    describe_column_option,
    read_list_file,
    read_list_rows,
    recognise_list,
)
from node.pipeline.settlement.ssi_columns import SSI_FIELDS, assign_by_context, read_place
from node.pipeline.settlement.ssi_input import CHAIN, CLEAR, KEYS, VALUES, SsiFieldsError, parse_ssi_rows
from node.pipeline.tables.ssi_headings import (
    ACCOUNT_AT_AGENT,
    ACCOUNT_AT_GLOBAL,
    BANK_ACCOUNTS,
    FREE_TEXT,
    SECURITIES_ACCOUNT,
)

_SCOPES: Final = {"account": "fund", "market": "market", "currency": "currency"}
_EVERY: Final = re.compile(
    r"\*|(all|any)( (funds?|accounts?|markets?|currenc(y|ies)))?|すべて|全て|共通", re.I
)
_PLACEHOLDER: Final = re.compile(r"#?n/a|none|tb[acd]|not applicable|なし", re.IGNORECASE)
_BARE_ACCOUNT: Final = "acno accountno 口座番号"
_WHOSE_ACCOUNT: Final = (
    "may be safekeeping (the owner's account at its bank), custodian_account (the custodian's at the local "
    "agent) or agent_account (the agent's at the depository). A global custodian needs a column with its BIC"
)
_TITLE_WORDS_MAX: Final = 60
_NAME_WORDS_MAX: Final = 8


@dataclass(frozen=True)
class SsiListReader:
    """Reads one firm's lists.

    find_fund: the code for a fund's code or name. since: the effective date in a file that has none.
    choices: the user's pairs of field and heading. is_broker: the firm has no funds of its own.
    """

    find_fund: Callable[[str], str | None]
    since: date
    choices: Sequence[tuple[str, str]] = ()
    is_broker: bool = False

    def read_details(self, path: Path, prefix: str = "") -> tuple[StandingDetail, ...]:
        """Read whole SSIs for a command. prefix: of the fields in its --column. Raises SetupError."""
        rows = self.read_rows(path, read_list_file(path, SetupError), describe_column_option(prefix))
        for _, cells in rows:  # a lone custodian in the depository's country is the agent
            is_alone = not any(cells[one] for one in ("agent", "participant", *CHAIN) if one != "custodian")
            if is_alone and cells["custodian"][4:6] == cells["place"][4:6] != "":
                cells["agent"], cells["custodian"] = cells["custodian"], ""
        try:
            details = parse_ssi_rows(rows)
        except SsiFieldsError as error:
            raise SetupError(f"{path}, {error}") from error
        first: dict[object, StandingDetail] = {}
        for one in details:
            if first.setdefault((one.keys, one.since), one) != one:
                text = (
                    f"two SSIs for {one.account or 'all funds'} apply to the same trades from {one.since} on"
                )
                raise SetupError(f"{path}: {text}: keep one")
        return tuple(first.values())

    def list_columns(self, raw: bytes) -> list[tuple[SampleColumn, str]]:
        """List the filled columns, each with its field; that is empty where the user must decide."""
        try:
            table = recognise_list(raw, SSI_FIELDS, self._complete_choices(raw))
        except ColumnChoiceError:  # reading the rows reports it
            table = recognise_list(raw, SSI_FIELDS)
        doubtful = {column.place for column, _ in _list_restricting(table)}
        doubtful |= {column.place for column in (*self._list_bare(table), *_list_unclear_accounts(table))}
        return [(one, "" if one.place in doubtful else to) for one, to in table.columns if any(one.values)]

    def read_rows(self, path: Path, raw: bytes, remedy: str) -> list[ListRow]:
        """Read the rows, each with its fund's code and date. remedy: for a column. Raises SetupError."""
        choices = self._complete_choices(raw)
        try:
            table = recognise_list(raw, SSI_FIELDS, choices)
        except ColumnChoiceError as error:
            raise SetupError(f"{path}: {error}") from error
        if unclear := [f'{path}: "{one.name}" {_WHOSE_ACCOUNT}' for one in _list_unclear_accounts(table)]:
            raise SetupError("\n".join([*unclear, remedy]))
        rows = read_list_rows(path, SSI_FIELDS, (), SetupError, raw=raw, choices=choices, remedy=remedy)
        doubts = [
            f'{path}: the column "{column.name}" may restrict an SSI that would otherwise serve every {scope}'
            for column, scope in _list_restricting(table)
        ]
        doubts += (
            f'{path}: "{one.name}" may be account (a fund) or safekeeping' for one in self._list_bare(table)
        )
        if doubts:
            raise SetupError("\n".join([*doubts, remedy]))
        is_own = _is_own_layout(table)
        faults = (
            [] if is_own else [*self._check_titles(table), *_check_blanks(rows), *self._check_words(rows)]
        )
        faults += _check_global_custodian(table, rows)
        has_dates = any(to == "since" and any(one.values) for one, to in table.columns)
        _apply_date_order(rows)
        for row in rows:
            row.cells["since"] = row.cells["since"] if has_dates else self.since.isoformat()
            faults += self._complete_keys(row, is_own=is_own)
        if faults:
            raise SetupError("\n".join(f"{path}: {one}" for one in faults[:FAULTS_MAX]))
        return rows

    def _list_bare(self, table: ListColumns) -> Iterator[SampleColumn]:
        """Yield a broker's column "Account" if it names no known fund, and no other has the account."""
        has_account = any(to == "safekeeping" for _, to in table.columns)
        if self.is_broker and not (has_account or _is_own_layout(table)):
            for one, _ in table.columns:
                is_open = one.name in ("Account", "ACCOUNT") and one.place not in table.chosen
                if is_open and not all(map(self.find_fund, filter(None, one.values))):
                    yield one

    def _complete_choices(self, raw: bytes) -> Sequence[tuple[str, str]]:
        """Add the columns whose meaning follows from the others.

        A bare "A/C No" is the safekeeping account, unless it may be a fund, a cash account or a bank's.
        """
        try:
            table = recognise_list(raw, SSI_FIELDS, self.choices)
        except ColumnChoiceError:  # reading the rows reports it
            return self.choices
        columns, assigned = table.columns, dict(self.choices).keys() - {IGNORED}
        choices = [*self.choices] + [
            (to, one.name)
            for to, one in assign_by_context(columns)
            if one.place not in table.chosen and to not in assigned
        ]
        for one, to in columns if self.is_broker else ():  # one name throughout is the broker's own
            is_name = to == "account_name" and to not in assigned and len(set(one.values)) == 1
            choices += [(to, one.name)] if is_name and not self.find_fund(one.values[0]) else []
        read = {to for _, to in columns} | dict(choices).keys()
        bare = [one for one, to in columns if not to and rank_heading(one.name, _BARE_ACCOUNT) is not None]
        is_free = read.isdisjoint(("safekeeping", "cash_agent")) and (self.is_broker or "account" in read)
        is_free &= not read >= {"agent", "custodian"}
        if len(bare) != 1 or not is_free or any(map(self.find_fund, filter(None, bare[0].values))):
            return choices
        return [*choices, ("safekeeping", bare[0].name)]

    def complete_rows(self, rows: Sequence[ListRow]) -> list[str]:
        """Complete the keys of one firm's rows in a list of several firms. Return the errors."""
        faults = [*_check_blanks(rows), *self._check_words(rows)]
        return faults + [fault for row in rows for fault in self._complete_keys(row, is_own=False)]

    def _check_titles(self, table: ListColumns) -> Iterator[str]:
        """Yield an error for each title that names a fund, market or currency that has no column."""
        stated = {to for column, to in table.columns if any(column.values)}
        tests: dict[str, Callable[[str], object]] = {
            "account": self.find_fund,
            "market": lambda text: not text.islower() and find_country(text),
            "currency": lambda text: text in MINOR_UNITS and text != "ALL",
        }
        stated |= {"account"} if "fund_name" in stated else set[str]()
        for title in (": ".join(filter(None, cells)) for cells in table.titles):
            for key in (one for one in _SCOPES if one not in stated):
                names = SSI_FIELDS[key].names + (
                    f" {SSI_FIELDS['fund_name'].names}" if key == "account" else ""
                )
                is_labelled = any(
                    rank_heading(one, names) is not None for one in re.split("[:：]", title)[:-1]
                )
                if is_labelled or any(map(tests[key], _list_phrases(title))):
                    scope = _SCOPES[key]
                    yield f'"{title}" may name a {scope}: add a column {scope}, with "all" for every {scope}'

    def _check_words(self, rows: Sequence[ListRow]) -> Iterator[str]:
        """Yield an error for each word that would pass for a code, and each name of another fund."""
        for line, cells in rows:
            for name in (one for one in VALUES if _PLACEHOLDER.fullmatch(cells[one])):
                yield f'line {line}, {name}: "{cells[name]}" is no value: write the value, or - for none'
            market, security = (
                "" if _EVERY.fullmatch(cells[one]) else cells[one] for one in ("market", "security")
            )
            if market[2:] and not (find_country(market) or is_bic(market)):
                yield f'line {line}, market: "{market}" is unknown: write a country or a depository\'s BIC'
            is_prefix = not security[3:] and find_country(market or security[:2]) == security[:2].upper()
            if security[2:] and security.isalpha() and not is_prefix:
                yield f'line {line}, security: "{security}" is not an ISIN or its prefix: skip this column'
            funds = {self.find_fund(cells[one]) for one in ("account", "fund_name") if cells[one]} - {None}
            if len(funds) > 1:
                yield f"line {line}: {cells['account']} and {cells['fund_name']} are two funds: correct one"

    def _complete_keys(self, row: ListRow, *, is_own: bool) -> list[str]:
        """Replace names by codes, and "all" by an empty cell. Return the errors."""
        cells = row.cells
        cells["place"] = read_place(cells["place"])
        fund = cells["account"] or cells["fund_name"]
        code = self.find_fund(fund) if fund else None
        if fund and not (code or cells["account"] or _EVERY.fullmatch(fund)):
            return [f'line {row.line}: no single fund is named "{fund}": write its code']
        if not (is_own and cells["account"]):  # an SSI under an alias must remain removable
            cells["account"] = code or fund
        literal = {"account": code, "currency": find_country(cells["market"]) == "AL"}  # the lek is ALL
        cells.update({key: "" for key in KEYS if _EVERY.fullmatch(cells[key]) and not literal.get(key)})
        return []


def describe_unsent_numbers(details: Sequence[StandingDetail]) -> list[CodedText]:
    """Warn of each participant number that an instruction omits, because it names the agent by BIC."""
    notes = (
        CodedText("details_unsent_number", number=own.participant, agent=own.agent, place=one.place)
        for one in details
        if (own := one.own) and one.place and own.agent and own.participant
        if identify_agent(own, one.place) == own.agent
        and all(party.account != own.participant for party in own.chain or ())
    )
    return list(dict.fromkeys(notes))[:FAULTS_MAX]


def _is_own_layout(table: ListColumns) -> bool:
    """Return whether a list has the export's headings, under which an empty key is defined to mean all."""
    read = {to: column.name for column, to in table.columns if to not in ("", IGNORED)}
    return "since" in read and all(normalize_name(to) == normalize_name(name) for to, name in read.items())


def _list_unclear_accounts(table: ListColumns) -> Iterator[SampleColumn]:
    """Yield each column of accounts that may belong to several parties of the chain."""
    filled = [(one, to) for one, to in table.columns if any(one.values)]
    fields = [to for _, to in filled]
    has_chain = {"agent", "custodian"}.issubset(fields)
    names = " ".join(BANK_ACCOUNTS.values()) + (f" {ACCOUNT_AT_AGENT} {_BARE_ACCOUNT}" if has_chain else "")
    names += "" if "custodian" in fields else f" {ACCOUNT_AT_GLOBAL}"
    for at, (one, to) in enumerate(filled):
        is_open = to in ("", "safekeeping") and one.place not in table.chosen
        is_beside_agent = has_chain and fields.index("agent") < at < fields.index("custodian")
        if is_open and rank_heading(one.name, f"{names} {SECURITIES_ACCOUNT * is_beside_agent}") is not None:
            yield one


def _check_global_custodian(table: ListColumns, rows: Sequence[ListRow]) -> Iterator[str]:
    """Yield an error for each row that would instruct a local agent on an account at a global custodian."""
    heading = next((one.name for one, to in table.columns if to == "safekeeping"), "")
    custodians = {cells["custodian"] for _, cells in rows}  # at home, such a bank is its own agent
    for line, cells in () if rank_heading(heading, ACCOUNT_AT_GLOBAL) is None else rows:
        stated = {one for one in ("agent", "safekeeping", "custodian") if cells[one] not in ("", CLEAR)}
        if stated == {"agent", "safekeeping"} and not is_among(cells["agent"], custodians):
            yield (
                f'line {line}: "{heading}" has no custodian, so instructions would go to the agent '
                f'{cells["agent"]}: name the custodian in a column "Global Custodian BIC". If the agent '
                'keeps this account, change the heading to "Safekeeping Account"'
            )


def _list_restricting(table: ListColumns) -> Iterator[tuple[SampleColumn, str]]:
    """Yield each column that the user has not assigned, and that may hold a key which its row omits."""
    values = {to: column.values for column, to in table.columns}
    is_own = _is_own_layout(table)
    for column, to in table.columns:
        is_defined = is_own and (column.name == to or "account" in values)
        if column.place in table.chosen or (is_defined and to != IGNORED):
            continue
        is_label = to == IGNORED and rank_heading(column.name, FREE_TEXT) is not None
        filled = [at for at, text in enumerate(column.values) if text and not is_bic(text)]
        for key in _SCOPES if is_label else ("account",) if to in ("account_name", "owner") else ():
            sources = [
                values[one] for one in (key, "fund_name" if key == "account" else key) if one in values
            ]
            if any(not any(one[at] for one in sources) for at in filled):
                yield column, _SCOPES[key]
                break


def _check_blanks(rows: Sequence[ListRow]) -> Iterator[str]:
    """Yield an error for each empty key that may continue the cell above, and each row without details."""
    above: dict[str, str] = {}
    for line, cells in rows:
        for key in KEYS:
            scope = _SCOPES.get(key, key)
            if text := cells[key] or (cells["fund_name"] if key == "account" else ""):
                above[key] = "" if _EVERY.fullmatch(text) else text
            elif above.get(key):
                yield f'line {line}: the {scope} is empty: write {above[key]} as above, or write "all"'
        if not any(cells[name] for name in (*VALUES, "remove")):
            yield f"line {line}: the row states no details: delete it, or write yes in a column remove"


def _list_phrases(title: str) -> set[str]:
    words = re.findall(r"[^\s:：,()（）]+", title)[:_TITLE_WORDS_MAX]
    return {
        " ".join(words[at : at + more + 1]) for at in range(len(words)) for more in range(_NAME_WORDS_MAX)
    }


def _apply_date_order(rows: Sequence[ListRow]) -> None:
    """Rewrite dates such as 03.02.2027 in ISO format, if other rows show whether the day comes first."""
    if order := infer_date_order(row.cells["since"] for row in rows):
        for _, cells in rows:
            if is_ordered_date(cells["since"], order):
                cells["since"] = parse_ordered_date(cells["since"], order).isoformat()
