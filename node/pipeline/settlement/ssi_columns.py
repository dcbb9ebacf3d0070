"""The fields of an SSI, as the column recogniser finds them in custodians' and brokers' tables."""

from collections.abc import Iterator, Sequence
from functools import partial
from itertools import compress, pairwise
from typing import Final

from adapters.formats.delimited.column_names import normalize_name, rank_heading
from adapters.formats.delimited.recogniser import IGNORED, SUGGESTIVE, ColumnField, measure_share
from adapters.layout import SampleColumn
from adapters.mapping.market_names import find_country
from canonical.settlement.participants import is_bic
from node.pipeline.settlement.ssi_input import COLUMNS
from node.pipeline.tables.ssi_headings import (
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
    """Yield the fields that follow from other columns. columns: each with the field of its own heading."""
    read = {to: one for one, to in columns}
    for (before, _), (one, to) in pairwise(columns):
        if not to and rank_heading(one.name, BIC) is not None and not measure_share(before, _read_party):
            bank = normalize_name(before.name).removesuffix("name").removesuffix("名")
            for party in ("agent", "custodian", "cash_agent", "intermediary"):
                if bank in PARTIES[party].split() and read.get(party, before) is before:
                    read[party] = one
                    yield from ((party, one), (IGNORED, before))
    for one, to in columns:
        if not to and "participant" not in read and "place" in read:
            places = {read_place(text)[:8] for text in compress(read["place"].values, one.values)}
            names = (name for name, bic in _DEPOSITORIES.items() if places == {bic})
            headings = " ".join(f"{name}id {name}participant {name}participantid" for name in names)
            if rank_heading(one.name, headings) is not None:
                read["participant"] = one
                yield "participant", one
        if rank_heading(one.name, ACCOUNT_AT_AGENT) is not None and read.keys() >= {"agent", "custodian"}:
            banks = compress(zip(read["agent"].values, read["custodian"].values, strict=True), one.values)
            is_chain = all(_read_party(bank) not in ("", _read_party(agent)) for agent, bank in banks)
            if is_chain and read.keys().isdisjoint(("intermediary", "custodian_account")):
                read["custodian_account"] = one
                yield "custodian_account", one
    yield from _assign_bank_accounts([one for one, _ in columns], set(read))


def _assign_bank_accounts(columns: list[SampleColumn], read: set[str]) -> Iterator[tuple[str, SampleColumn]]:
    """Yield a bank's own account, under the export's headings or where no other party can have it."""
    is_own = "since" in read and all(one.name.lower().replace(" ", "_") in COLUMNS for one in columns)
    is_direct = "safekeeping" in read and "custodian" not in read  # the account at the agent is known
    for name in BANK_ACCOUNTS if is_own else ("agent_account",) if is_direct else ():
        named = [one for one in columns if rank_heading(one.name, normalize_name(name)) is not None]
        yield from ((name, one) for one in named if len(named) == 1)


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
