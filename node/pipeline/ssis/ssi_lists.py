"""Read a table of SSIs, for the page and the commands alike.

An SSI without a fund, market or currency serves all of them. A row is read so only if nothing else in the
file may restrict it: another column, a title, or the cell above.
"""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import date
from pathlib import Path
from typing import Final

from adapters.charsets import UTF_8
from adapters.formats.delimited.column_names import normalize_name, rank_heading
from adapters.formats.delimited.grid import to_unicode
from adapters.formats.delimited.recogniser import IGNORED, ColumnChoiceError
from adapters.formats.delimited.rows import FileRejectedError
from adapters.layout import SampleColumn
from adapters.mapping.converters.human_input import infer_date_order, is_ordered_date, parse_ordered_date
from adapters.mapping.converters.market_names import find_country
from adapters.messages import CodedText
from canonical.currencies import MINOR_UNITS
from canonical.settlement.participants import is_among, is_bic
from canonical.settlement.standing_details import StandingDetail
from node.consortium.setup.cards import SetupError
from node.consortium.setup.profiles import find_profile
from node.core.base.list_files import (
    FAULTS_MAX,
    ListColumns,
    ListRow,
    check_accounts,
    describe_column_option,
    read_list_file,
    read_list_rows,
    recognise_list,
)
from node.pipeline.ssis.ssi_columns import SSI_FIELDS, assign_by_context, read_place
from node.pipeline.ssis.ssi_input import CHAIN, CLEAR, KEYS, VALUES, SsiFieldsError, parse_ssi_rows
from node.pipeline.tables.columns.ssi_headings import (
    ACCOUNT_AT_AGENT,
    ACCOUNT_AT_GLOBAL,
    BANK_ACCOUNTS,
    FREE_TEXT,
    OWN_ACCOUNT,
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
    charset: of a file that is not Unicode.
    """

    find_fund: Callable[[str], str | None]
    since: date
    choices: Sequence[tuple[str, str]] = ()
    is_broker: bool = False
    charset: str = UTF_8

    def read_details(
        self, path: Path, prefix: str = "", *, is_partial: bool = False
    ) -> tuple[StandingDetail, ...]:
        """Read whole SSIs for a command. prefix: of the fields in its --column. Raises SetupError.

        is_partial: another list may yet tell two SSIs for the same trades apart.
        """
        rows = self.read_rows(
            path, read_list_file(path, SetupError, self.charset), describe_column_option(prefix)
        )
        accounts = ("safekeeping", *(one for one in VALUES if one.endswith("_account")))
        if faults := [fault for row in rows for fault in check_accounts(path, row, accounts)]:
            raise SetupError("\n".join(faults[:FAULTS_MAX]))
        for _, cells in rows:
            # A custodian in the depository's country needs no other bank there, so it is the agent itself.
            if _has_only_local_custodian(cells):
                cells["agent"], cells["custodian"] = cells["custodian"], ""
        try:
            details = parse_ssi_rows(rows)
        except SsiFieldsError as error:
            raise SetupError(f"{path}, {error}") from error
        return details if is_partial else drop_repeats(details, str(path))

    def list_columns(self, raw: bytes) -> list[tuple[SampleColumn, str]]:
        """List the filled columns, each with its field; that is empty where the user must decide."""
        with suppress(FileRejectedError):  # reading the rows reports it
            raw = to_unicode(raw, self.charset)
        try:
            table = recognise_list(raw, SSI_FIELDS, self._complete_choices(raw))
        except ColumnChoiceError:  # reading the rows reports it
            table = recognise_list(raw, SSI_FIELDS)
        doubtful = {column.place for column, _ in _list_restricting(table)}
        doubtful |= {column.place for column in (*self._list_bare(table), *_list_unclear_accounts(table))}
        return [(one, "" if one.place in doubtful else to) for one, to in table.columns if any(one.values)]

    def read_rows(self, path: Path, raw: bytes, remedy: str) -> list[ListRow]:
        """Read the rows, each with its fund's code and its date. Raises SetupError.

        path: names the file in errors. raw: its content. remedy: tells the user how to assign a column.
        """
        raw = read_list_file(path, SetupError, self.charset, raw)
        choices = self._complete_choices(raw)
        try:
            table = recognise_list(raw, SSI_FIELDS, choices)
        except ColumnChoiceError as error:
            raise SetupError(f"{path}: {error}") from error
        # An account that is given to the wrong party of a chain is instructed so, and the user must say whose
        # it is. This comes first, since reading the rows would only call its column unknown.
        if unclear := [f'{path}: "{one.name}" {_WHOSE_ACCOUNT}' for one in _list_unclear_accounts(table)]:
            raise SetupError("\n".join([*unclear, remedy]))
        rows = read_list_rows(path, SSI_FIELDS, (), SetupError, raw=raw, choices=choices, remedy=remedy)
        # The rows cannot be judged while it is open which column holds their keys.
        if doubts := [f"{path}: {one}" for one in self._describe_doubtful_keys(table)]:
            raise SetupError("\n".join([*doubts, remedy]))

        faults = list[str]()
        is_own = _is_own_layout(table)
        # Under the export's headings, each cell means what it says and an empty key means all. Any other
        # table may mean less than all by a title or a blank, or have words in place of codes.
        if not is_own:
            faults += (*self._check_titles(table), *_check_blanks(rows), *self._check_words(rows))
        faults += _check_sections(table, rows)
        faults += _check_global_custodian(table, rows)

        has_dates = any(field == "since" and any(column.values) for column, field in table.columns)
        _apply_date_order(rows)
        for row in rows:
            # A list without dates gives the SSIs in force. In one with dates, a missing date is not guessed.
            if not has_dates:
                row.cells["since"] = self.since.isoformat()
            faults += self._complete_keys(row, is_own=is_own)
        if faults:
            raise SetupError("\n".join(f"{path}: {one}" for one in faults[:FAULTS_MAX]))
        return rows

    def _describe_doubtful_keys(self, table: ListColumns) -> Iterator[str]:
        """Yield an error for each column that may or may not say for which trades an SSI is meant."""
        for column, scope in _list_restricting(table):
            yield f'the column "{column.name}" may restrict an SSI that would otherwise serve every {scope}'
        for column in self._list_bare(table):
            yield f'"{column.name}" may be account (a fund) or safekeeping'

    def _list_bare(self, table: ListColumns) -> Iterator[SampleColumn]:
        """Yield a broker's column "Account" if it may hold its safekeeping account, and not funds."""
        # An asset manager's accounts are its funds, but a broker has none of its own.
        if not self.is_broker:
            return
        # The column means funds if another has the safekeeping account, or the export's headings define it.
        has_safekeeping = any(field == "safekeeping" for _, field in table.columns)
        if has_safekeeping or _is_own_layout(table):
            return
        for column, _ in table.columns:
            if column.name not in ("Account", "ACCOUNT") or column.place in table.chosen:
                continue
            # An account that is taken for a fund would give an SSI that fits no trade. So the user is asked
            # unless every value is a known fund.
            if not all(map(self.find_fund, filter(None, column.values))):
                yield column

    def _complete_choices(self, raw: bytes) -> Sequence[tuple[str, str]]:
        """Return the user's pairs of field and heading, and then those that follow from the other columns."""
        try:
            table = recognise_list(raw, SSI_FIELDS, self.choices)
        except ColumnChoiceError:  # reading the rows reports it
            return self.choices
        choices = list(self.choices)
        chosen_fields = dict(self.choices).keys() - {IGNORED}
        for field, column in assign_by_context(table.columns):
            # The user knows the table, so a choice of either this column or this field prevails.
            if column.place not in table.chosen and field not in chosen_fields:
                choices.append((field, column.name))

        # An account name may stand for a fund, and then stops the import. But one name throughout a broker's
        # list is the broker's own, unless a fund has that name. So are several under the field's own name.
        if self.is_broker and "account_name" not in chosen_fields:
            for column, field in table.columns:
                is_own = field == "account_name" and (len(set(column.values)) == 1 or column.name == field)
                if is_own and not any(map(self.find_fund, set(column.values))):
                    choices.append((field, column.name))

        if (bare := self._find_bare_safekeeping(table, choices)) is not None:
            choices.append(("safekeeping", bare.name))
        return choices

    def _find_bare_safekeeping(
        self, table: ListColumns, choices: Sequence[tuple[str, str]]
    ) -> SampleColumn | None:
        """Return the column with a bare heading such as "A/C No", if it must be the safekeeping account."""
        fields = {field for _, field in table.columns} | dict(choices).keys()
        undecided = [column for column, field in table.columns if not field]
        bare = [column for column in undecided if rank_heading(column.name, _BARE_ACCOUNT) is not None]
        # Of two such columns, either may be meant.
        if len(bare) != 1:
            return None
        # Beside a safekeeping account or a cash agent, it may be a cash account.
        if "safekeeping" in fields or "cash_agent" in fields:
            return None
        # In an asset manager's list without a column for the fund, it may be that column.
        if not self.is_broker and "account" not in fields:
            return None
        # Beside two banks, it may be the custodian's account at the agent.
        if "agent" in fields and "custodian" in fields:
            return None
        # If any value is a known fund, the column may say for which fund its row is meant.
        if any(map(self.find_fund, filter(None, bare[0].values))):
            return None
        return bare[0]

    def complete_rows(self, rows: Sequence[ListRow]) -> list[str]:
        """Complete the keys of one firm's rows in a list of several firms. Return the errors."""
        faults = [*_check_blanks(rows), *self._check_words(rows)]
        return faults + [fault for row in rows for fault in self._complete_keys(row, is_own=False)]

    def _check_titles(self, table: ListColumns) -> Iterator[str]:
        """Yield an error for each title that names a fund, market or currency that has no column.

        If only the sheet's name says "F1", every fund would settle on the account of F1.
        """
        # A key that has a filled column is stated by the rows, so a title cannot be its only source.
        stated = {field for column, field in table.columns if any(column.values)}
        if "fund_name" in stated:
            stated.add("account")
        unstated = {key: scope for key, scope in _SCOPES.items() if key not in stated}
        for cells in table.titles:
            title = ": ".join(filter(None, cells))
            for key, scope in unstated.items():
                if self._may_name_key(title, key):
                    yield f'"{title}" may name a {scope}: add a column {scope}, with "all" for every {scope}'

    def _may_name_key(self, title: str, key: str) -> bool:
        """Return whether a title may state a key: "account", "market" or "currency"."""
        headings = SSI_FIELDS[key].names
        if key == "account":
            headings += f" {SSI_FIELDS['fund_name'].names}"
        # A label, as in "Portfolio: X9", restricts the list even if the node does not know its value.
        labels = re.split("[:：]", title)[:-1]
        if any(rank_heading(label, headings) is not None for label in labels):
            return True

        phrases = _list_phrases(title)
        if key == "account":
            return any(map(self.find_fund, phrases))
        # Short words in small letters, such as "in" and "are", are prose, though they spell country codes.
        if key == "market":
            names = (one for one in phrases if not one.islower() or one[3:] or one in ("uk", "usa"))
            return any(map(find_country, names))
        # ALL is the code of the Albanian lek, but in a title it means all.
        return any(one in MINOR_UNITS for one in phrases - {"ALL"})

    def _check_words(self, rows: Sequence[ListRow]) -> Iterator[str]:
        """Yield an error for each word that would pass for a code, and each name of another fund."""
        for line, cells in rows:
            # A placeholder such as "N/A" or "TBC" would be sent to the custodian as an account.
            for name in VALUES:
                if _PLACEHOLDER.fullmatch(cells[name]):
                    yield f'line {line}, {name}: "{cells[name]}" is no value: write the value, or - for none'

            market = "" if _EVERY.fullmatch(cells["market"]) else cells["market"]
            security = "" if _EVERY.fullmatch(cells["security"]) else cells["security"]
            # Anything longer than a country's code must be a country's name or a BIC, or no trade would fit.
            if market[2:] and not find_country(market) and not is_bic(market):
                yield f'line {line}, market: "{market}" is unknown: write a country or a depository\'s BIC'
            # A type such as "Equity" has the form of an ISIN's prefix, but its SSI would fit no trade.
            if _is_security_type(security, market):
                yield f'line {line}, security: "{security}" is not an ISIN or its prefix: skip this column'

            # If code and name are two known funds, either might get the other's account.
            funds = {self.find_fund(cells[one]) for one in ("account", "fund_name") if cells[one]} - {None}
            if len(funds) > 1:
                yield f"line {line}: {cells['account']} and {cells['fund_name']} are two funds: correct one"

    def _complete_keys(self, row: ListRow, *, is_own: bool) -> list[str]:
        """Replace a row's names by codes, and "all" by an empty cell. Return the errors.

        is_own: whether the list has the export's headings.
        """
        cells = row.cells
        cells["place"] = read_place(cells["place"])
        fund = cells["account"] or cells["fund_name"]
        code = self.find_fund(fund) if fund else None
        # A row that gives only an unknown or ambiguous name has no code, and would serve every fund. An
        # unknown code passes here, since its SSI may have to be removed.
        has_only_name = bool(cells["fund_name"]) and not cells["account"]
        if has_only_name and not code and not _EVERY.fullmatch(fund):
            return [f'line {row.line}: no single fund is named "{fund}": write its code']
        # Trades carry the fund's code, so it replaces a name or an alias. Only the export's column stays as
        # it is written, so that an SSI that is stored under an alias can be removed.
        if not (is_own and cells["account"]):
            cells["account"] = code or fund

        is_albanian = find_country(cells["market"]) == "AL"
        for key in KEYS:
            if not _EVERY.fullmatch(cells[key]):
                continue
            # A fund may really be called "All", and its account must not serve the others.
            if key == "account" and code:
                continue
            # In Albania, ALL is the lek.
            if key == "currency" and is_albanian:
                continue
            cells[key] = ""
        return []


def drop_repeats(details: Sequence[StandingDetail], source: str) -> tuple[StandingDetail, ...]:
    """Return each SSI once. source: names their files in errors. Raises SetupError."""
    unique: dict[object, StandingDetail] = {}
    for one in details:
        # Of two different SSIs for the same trades and date, either may be meant. A repeat counts once.
        if unique.setdefault((one.keys, one.since), one) != one:
            text = f"two SSIs for {one.account or 'all funds'} apply to the same trades from {one.since} on"
            raise SetupError(f"{source}: {text}: keep one")
    return tuple(unique.values())


def describe_unsent_numbers(details: Sequence[StandingDetail]) -> list[CodedText]:
    """Warn of each participant number that an instruction omits, because it names the agent by BIC."""
    notes = list[CodedText]()
    for ssi in details:
        own = ssi.own
        # Only a BIC can displace a number, and only the place says whether it does.
        if not (own and own.agent and own.participant and ssi.place):
            continue
        # The place's profile has the number written, in place of the BIC or beside it.
        profile = find_profile((), ssi.place)
        if profile.participant_form != "bic" and profile.find_number(own, ssi.place) is not None:
            continue
        # A number that is also an account of the chain, as `agent_account`, is sent beside the BIC.
        if any(party.account == own.participant for party in own.chain or ()):
            continue
        notes.append(
            CodedText("details_unsent_number", number=own.participant, agent=own.agent, place=ssi.place)
        )
    return list(dict.fromkeys(notes))[:FAULTS_MAX]


def _has_only_local_custodian(cells: Mapping[str, str]) -> bool:
    """Return whether a row has no agent, and no chain but a custodian in the country of its depository."""
    if any(cells[name] for name in ("agent", "participant", *CHAIN) if name != "custodian"):
        return False
    country = cells["place"][4:6]  # of a BIC
    return country != "" and cells["custodian"][4:6] == country


def _is_security_type(security: str, market: str) -> bool:
    """Return whether a row's security is a word, and no ISIN or prefix. market: the row's, or empty."""
    # Two letters are a country's prefix, and a digit shows a code.
    if not security[2:] or not security.isalpha():
        return False
    # Four letters or more are taken for a word, whatever they begin with.
    if security[3:]:
        return True
    # Three letters are a prefix if they begin with the row's country, or with any if the row has no market.
    # So "TRY" in the US is a type, and no Turkish prefix.
    return find_country(market or security[:2]) != security[:2].upper()


def _is_own_layout(table: ListColumns) -> bool:
    """Return whether a list has the export's headings, under which an empty key is defined to mean all."""
    read = {to: column.name for column, to in table.columns if to not in ("", IGNORED)}
    return "since" in read and all(normalize_name(to) == normalize_name(name) for to, name in read.items())


def _list_unclear_accounts(table: ListColumns) -> Iterator[SampleColumn]:
    """Yield each column of accounts that may belong to several parties of the chain."""
    filled = [(column, field) for column, field in table.columns if any(column.values)]
    fields = [field for _, field in filled]
    has_two_banks = "agent" in fields and "custodian" in fields

    # "Custodian Account" may be the bank's own account, or one that is held there.
    unclear = list(BANK_ACCOUNTS.values())
    # With two banks, the account at the agent, or a bare "A/C No", may be the owner's or the custodian's.
    if has_two_banks:
        unclear += (ACCOUNT_AT_AGENT, OWN_ACCOUNT, _BARE_ACCOUNT)
    # An account at a global custodian that the table does not name would be instructed at the agent.
    if "custodian" not in fields:
        unclear.append(ACCOUNT_AT_GLOBAL)

    for at, (column, field) in enumerate(filled):
        # A column is settled once the user has assigned it, or it is read as anything but safekeeping.
        if column.place in table.chosen or field not in ("", "safekeeping"):
            continue
        headings = " ".join(unclear)
        # "Securities Account" is usually the owner's. After the agent's column and before the custodian's,
        # it may be the custodian's account at that agent.
        if has_two_banks and fields.index("agent") < at < fields.index("custodian"):
            headings += f" {SECURITIES_ACCOUNT}"
        if rank_heading(column.name, headings) is not None:
            yield column


def _check_global_custodian(table: ListColumns, rows: Sequence[ListRow]) -> Iterator[str]:
    """Yield an error for each row that would instruct a local agent on an account at a global custodian."""
    heading = next((column.name for column, field in table.columns if field == "safekeeping"), "")
    # Only a heading such as "Account at Global Custodian" says that the agent does not keep the account.
    if rank_heading(heading, ACCOUNT_AT_GLOBAL) is None:
        return
    custodians = {cells["custodian"] for _, cells in rows}
    for line, cells in rows:
        stated = {name for name in ("agent", "safekeeping", "custodian") if cells[name] not in ("", CLEAR)}
        # The instruction goes to the row's custodian, if it has one. Without an agent or an account, nothing
        # can go to the wrong bank.
        if stated != {"agent", "safekeeping"}:
            continue
        # In its home market, a bank that other rows name as custodian is its own agent.
        if is_among(cells["agent"], custodians):
            continue
        yield (
            f'line {line}: "{heading}" has no custodian, so instructions would go to the agent '
            f'{cells["agent"]}: name the custodian in a column "Global Custodian BIC". If the agent '
            'keeps this account, change the heading to "Safekeeping Account"'
        )


def _list_restricting(table: ListColumns) -> Iterator[tuple[SampleColumn, str]]:
    """Yield each column that the user has not assigned, and that may hold a key which its row omits.

    Each comes with the first such key, as "fund", "market" or "currency". Its SSI would serve all of those.
    """
    values = {field: column.values for column, field in table.columns}
    is_own = _is_own_layout(table)
    for column, field in table.columns:
        # The user has said what this column means.
        if column.place in table.chosen:
            continue
        # A remark or an SSI's name may state any key, as in "USD only".
        if field == IGNORED and rank_heading(column.name, FREE_TEXT) is not None:
            keys = list(_SCOPES)
        # An account name or a beneficiary may be a fund, as "Growth Fund" is.
        elif field in ("account_name", "owner"):
            # The export defines these columns. It is recognised by their exact names, or by its fund column.
            if is_own and (column.name == field or "account" in values):
                continue
            keys = ["account"]
        else:
            continue
        for key in keys:
            if _has_text_without_key(column, key, values):
                yield column, _SCOPES[key]
                break


def _has_text_without_key(column: SampleColumn, key: str, values: Mapping[str, Sequence[str]]) -> bool:
    """Return whether any row has a text in a column, and omits a key. values: the table's, by field."""
    fields = ("account", "fund_name") if key == "account" else (key,)
    key_columns = [values[field] for field in fields if field in values]
    for at, text in enumerate(column.values):
        # A BIC names a bank or firm, and so restricts nothing.
        if not text or is_bic(text):
            continue
        if not any(cells[at] for cells in key_columns):
            return True
    return False


def _check_sections(table: ListColumns, rows: Sequence[ListRow]) -> Iterator[str]:
    """Yield an error for each title between the rows that may give a key to those below it."""
    for line, text in table.remarks.items():
        below = next((row.cells for row in rows if row.line > line), None)
        keys = {field for _, field in table.columns}.intersection((*KEYS, "fund_name"))
        if below is not None and (not keys or not all(below[key] for key in keys - {"security", "currency"})):
            yield f'line {line}: "{text}" may restrict the rows below it: state it in each, or delete it'


def _check_blanks(rows: Sequence[ListRow]) -> Iterator[str]:
    """Yield an error for each empty key that may continue the cell above, and each row without details."""
    above: dict[str, str] = {}  # the last value of each key, however far up; empty if that was "all"
    for line, cells in rows:
        for key in KEYS:
            text = cells[key]
            if key == "account" and not text:
                text = cells["fund_name"]
            # Below "all", both readings of an empty cell are the same.
            if _EVERY.fullmatch(text):
                above[key] = ""
            elif text:
                above[key] = text
            # An empty cell below F1 may mean F1 again. Read as all, it would give F1's account to every fund.
            elif above.get(key):
                scope = _SCOPES.get(key, key)
                yield f'line {line}: the {scope} is empty: write {above[key]} as above, or write "all"'
        # A row with keys alone would end its SSI, and that must be asked for in the column `remove`.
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
