"""The fields of an SSI, as the column recogniser finds them in custodians' and brokers' tables."""

from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from itertools import compress, pairwise
from typing import Final

from adapters.formats.delimited.column_names import normalize_name, rank_heading
from adapters.formats.delimited.recogniser import IGNORED, SUGGESTIVE, ColumnField, measure_share
from adapters.layout import SampleColumn
from adapters.mapping.converters.market_names import find_country
from canonical.settlement.participants import is_bic
from node.pipeline.ssis.ssi_input import COLUMNS
from node.pipeline.tables.columns.ssi_headings import (
    ACCOUNT_AT_AGENT,
    BANK_ACCOUNTS,
    BIC,
    HEADINGS,
    LABELS,
    PARTIES,
)

_DEPOSITORIES: Final = {
    **dict.fromkeys(("jasdec", "ほふり", "保振", "証券保管振替機構"), "JJSDJPJT"),
    "dtc": "DTCYUS33",
    "fedwire": "FRNYUS33",
    "crest": "CRSTGB22",
    "euroclearbank": "MGTCBEBE",
}
"""Euroclear and Clearstream are left out: each runs several depositories."""


def read_place(text: str) -> str:
    """Return the BIC for a depository's name; any other text unchanged."""
    return _DEPOSITORIES.get(normalize_name(text), text)


def assign_by_context(columns: Sequence[tuple[SampleColumn, str]]) -> Iterator[tuple[str, SampleColumn]]:
    """Yield the fields that follow from other columns, each with its column.

    columns: each with the field of its own heading, which is empty if the heading alone decides nothing.
    """
    read = {field: column for column, field in columns}
    # Tables often give a bank in two columns, as "Subcustodian" and "SWIFT". Instructions need the BIC, so
    # that column takes the bank's field, and the one with its name is skipped.
    for (previous, _), (column, field) in pairwise(columns):
        if field or rank_heading(column.name, BIC) is None:
            continue
        for bank in _list_named_banks(previous):
            # If a third column has this bank already, the bare BIC may be anyone's, and the user decides.
            if read.get(bank, previous) is previous:
                read[bank] = column
                yield bank, column
                yield IGNORED, previous

    for column, field in columns:
        if not field and _is_participant_number(column, read):
            read["participant"] = column
            yield "participant", column
        if _is_custodians_account(column, read):
            read["custodian_account"] = column
            yield "custodian_account", column
    yield from _assign_bank_accounts([column for column, _ in columns], set(read))


def _list_named_banks(column: SampleColumn) -> list[str]:
    """List the fields of the banks whose names a column holds, by its heading."""
    # A column with BICs or numbers identifies its bank itself, so a BIC beside it may be another bank's.
    if measure_share(column, _read_party):
        return []
    heading = normalize_name(column.name).removesuffix("name").removesuffix("名")
    # The place is left out: beside a depository's name, the BIC may be the agent's.
    banks = ("agent", "custodian", "cash_agent", "intermediary")
    return [bank for bank in banks if heading in PARTIES[bank].split()]


def _is_participant_number(column: SampleColumn, read: Mapping[str, SampleColumn]) -> bool:
    """Return whether a column such as "DTC #" holds the agent's number. read: the columns by field."""
    if "participant" in read or "place" not in read:
        return False
    # A number means something only at its own depository, so all rows that have one must settle there.
    places = {read_place(text)[:8] for text in compress(read["place"].values, column.values)}
    names = [name for name, bic in _DEPOSITORIES.items() if places == {bic}]
    headings = " ".join(f"{name}id {name}participant {name}participantid" for name in names)
    return rank_heading(column.name, headings) is not None


def _is_custodians_account(column: SampleColumn, read: Mapping[str, SampleColumn]) -> bool:
    """Return whether a column such as "Account at Agent" is the custodian's. read: the columns by field."""
    if rank_heading(column.name, ACCOUNT_AT_AGENT) is None:
        return False
    # With only one bank, the account there is the owner's.
    if "agent" not in read or "custodian" not in read:
        return False
    # With an intermediary, that bank is the agent's client. Nor can two columns be the custodian's account.
    if "intermediary" in read or "custodian_account" in read:
        return False
    # The custodian is the agent's client only if it is another bank, in every row that has such an account.
    banks = zip(read["agent"].values, read["custodian"].values, strict=True)
    for agent, custodian in compress(banks, column.values):
        if _read_party(custodian) in ("", _read_party(agent)):
            return False
    return True


def _assign_bank_accounts(columns: list[SampleColumn], read: set[str]) -> Iterator[tuple[str, SampleColumn]]:
    """Yield the field and column of each account that is certain to be a bank's own.

    "Agent Account" may also mean an account that is held at the agent. read: the fields that have a column.
    """
    has_export_headings = all(one.name.lower().replace(" ", "_") in COLUMNS for one in columns)
    # The export defines `agent_account` and `custodian_account` as these banks' own.
    if "since" in read and has_export_headings:
        fields = list(BANK_ACCOUNTS)
    # Without a custodian, the account at the agent is the safekeeping account, which has its column already.
    elif "safekeeping" in read and "custodian" not in read:
        fields = ["agent_account"]
    # A wrong guess would send the account under another party, so the user decides.
    else:
        return
    for field in fields:
        named = [one for one in columns if rank_heading(one.name, normalize_name(field)) is not None]
        if len(named) == 1:
            yield field, named[0]


def _score_bics(names: str, column: SampleColumn) -> float:
    """Prefer "Agent BIC" to "Agent", if that has the bank's name."""
    return SUGGESTIVE if rank_heading(column.name, names) is not None and measure_share(column, is_bic) else 0


def _build_field(name: str) -> ColumnField:
    names = f"{normalize_name(name)} {HEADINGS.get(name, '')}"
    if name in PARTIES and name != "owner":
        return ColumnField(names, evidence=partial(_score_bics, names), meaning=_read_party)
    if name in BANK_ACCOUNTS:
        return ColumnField(names, lambda one: one.name.lower() == name or not any(one.values), meaning=str)
    if name == "market":
        return ColumnField(names, meaning=lambda text: find_country(text) or text)
    return (
        ColumnField(names, evidence=partial(_score_bics, names))
        if name == "owner"
        else ColumnField(names, meaning=str)
    )


def _read_party(text: str) -> str:
    """Return a BIC or a participant's number; empty for a bank's name."""
    return text.removesuffix("XXX") if is_bic(text) or any(map(str.isdigit, text)) else ""


SSI_FIELDS: Final = {**{name: _build_field(name) for name in COLUMNS}, IGNORED: ColumnField(LABELS)}
"""For `read_list_rows`. Any other column may limit an SSI or name an account, so the user decides on it."""
