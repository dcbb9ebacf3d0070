"""Merge the rows of a spreadsheet or an API request into a firm's SSIs, which lose nothing by omission."""

import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import date
from typing import Final, NamedTuple

from pydantic import ValidationError

from adapters.mapping.converters.human_input import is_damaged_code
from canonical.identifiers import AccountScheme, FundAccount
from canonical.settlement.standing_details import Keys, StandingDetail
from node.consortium.network_state.state import NetworkState
from node.core.base.list_files import ListRow
from node.pipeline.funds.directory import FundDirectory, list_investors
from node.pipeline.funds.records import Fund, build_key
from node.pipeline.ssis.ssi_input import (
    CHAIN,
    CLEAR,
    KEYS,
    SIDE,
    VALUES,
    SsiFieldsError,
    format_ssi,
    is_removal,
    parse_ssi,
    parse_ssi_rows,
)

CHANGES_MAX: Final = 2_000
_DATE: Final = re.compile(r"\d{1,4}/\d\d?/\d{1,4}|\d\d?-[A-Z][a-z]{2}|[A-Z][a-z]{2}-\d\d|\d+月\d+日")
_BANKS: Final = {
    "place": VALUES,
    **dict.fromkeys(("agent", "participant", "custodian"), (*SIDE, *CHAIN)),
    "cash_agent": ("cash_account",),
    # Each party of a chain has its account at the party before it.
    "intermediary": ("intermediary_account", "custodian_account"),
    "intermediary2": ("intermediary2_account", "intermediary_account"),
}
"""The fields that name a bank, each with those that may be wrong at another bank."""


class SsiFault(NamedTuple):
    """An invalid field of a row. cause: the code of its text."""

    line: int
    field: str
    value: str
    cause: str


class MergedSsis(NamedTuple):
    """The SSIs to propose. kept: counts the values that stay because their cells are empty."""

    changes: Sequence[StandingDetail] = ()
    unchanged: int = 0
    kept: int = 0
    faults: Sequence[SsiFault] = ()


class SsiBook:
    """A firm's SSIs by fund, keys and effective date."""

    def __init__(self, details: Iterable[StandingDetail]) -> None:
        self._funds = defaultdict[str | None, dict[Keys, dict[date, StandingDetail]]](dict)
        for one in details:
            self.add(one)

    def add(self, detail: StandingDetail) -> None:
        """Add an SSI, in place of one with the same keys and date."""
        self._funds[detail.account].setdefault(detail.keys, {})[detail.since] = detail

    def find_in_force(self, like: StandingDetail) -> StandingDetail | None:
        """Return the SSI that has the keys of another, on the other's effective date."""
        versions = self._funds[like.account].get(like.keys, {})
        day = max((one for one in versions if one <= like.since), default=None)
        return versions[day] if day is not None and not versions[day].is_end else None

    def find_next_date(self, like: StandingDetail) -> date | None:
        """Return the date on which a later SSI with the same keys takes over."""
        return min(
            (one for one in self._funds[like.account].get(like.keys, {}) if one > like.since), default=None
        )

    def list_for(self, account: str) -> list[StandingDetail]:
        """List the SSIs that may apply to a fund."""
        return [
            one for code in (None, account) for dated in self._funds[code].values() for one in dated.values()
        ]


class SsiFunds:
    """The funds for which a firm can have an SSI: its own, or those of a broker's clients."""

    def __init__(self, state: NetworkState, lei: str) -> None:
        self._directory, self._investors, self._lei = FundDirectory(state), list_investors(state, lei), lei
        self.is_broker = lei not in self._investors

    def find(self, code: str) -> Fund | None:
        """Return the fund with a code, or else with that alias; None if it is unknown or ambiguous."""
        stated = FundAccount(scheme=AccountScheme.PROPRIETARY, code=code)
        found = [one for lei in self._investors for one in self._directory.match(lei, stated, self._lei)]
        exact = [one for one in found if one.account.code == code]
        return exact[0] if exact else found[0] if len(found) == 1 else None

    def find_code(self, code: str) -> str | None:
        """Return the code that a fund's trades carry, and so its SSIs."""
        fund = self.find(code)
        return fund.account.code if fund is not None else None

    def identify(self, text: str) -> str | None:
        """Return the code of the one fund that has a text as its code, its alias or its name."""
        with suppress(ValidationError):  # a name may be too long for a code
            if code := self.find_code(text):
                return code
        near = (one for lei in self._investors for one in self._directory.list_similar(lei, text, self._lei))
        return find_named_fund(near, text)

    def list_unknown(self, details: Iterable[StandingDetail]) -> list[str]:
        """List the codes in SSIs that no trade carries. Such an SSI can only be removed."""
        codes = dict.fromkeys(one.account for one in details if not one.is_end)
        return [code for code in codes if code is not None and self.find_code(code) != code]

    def search(self, text: str, limit: int) -> list[Fund]:
        """List the first funds with a text in their name or a code."""
        return [
            one for lei in self._investors for one in self._directory.search(lei, text, self._lei, limit)
        ][:limit]


def find_named_fund(funds: Iterable[Fund], name: str) -> str | None:
    """Return the code of the only fund with a name."""
    codes = [one.account.code for one in funds if one.name and build_key(one.name) == build_key(name)]
    return codes[0] if len(codes) == 1 else None


def merge_ssi_rows(
    rows: Iterable[ListRow],
    current: Sequence[StandingDetail],
    find_code: Callable[[str], str | None],
    *,
    normalize: Callable[[str], str] | None = None,
) -> MergedSsis:
    """Work out the changes that rows make. An empty cell keeps its value, and CLEAR deletes it.

    current: the firm's approved SSIs. find_code: the fund's code for a code or alias; None if it is unknown.
    normalize: what the file's reader does to a text, which alone is no change; None if the rows were typed.
    """
    book, faults, kept = SsiBook(current), list[SsiFault](), 0
    wanted = dict[tuple[Keys, date], StandingDetail]()
    for row in rows:
        # A faulty row does not stop the reading, so that the user sees all faults at once.
        try:
            detail = _merge_row(row, book, find_code, normalize)
        except SsiFieldsError as error:
            faults += (_build_fault(row, name, f"details_wrong_{name}") for name in error.wrong)
            continue
        except _RowError as error:
            cause, *names = error.args
            faults += (_build_fault(row, name, f"details_fault_{cause}") for name in names)
            continue
        # Of two different SSIs for the same trades and date, either may be meant. An exact repeat is fine.
        first = wanted.setdefault((detail.keys, detail.since), detail)
        if first != detail:
            faults.append(_build_fault(row, "since", "details_fault_twice"))
        # The review reports values that stay behind empty cells, in case the user has meant to delete them.
        kept += sum(bool(text) and not row.cells.get(name) for name, text in format_ssi(detail).items())

    changes = list(_select_changes(wanted.values(), book))
    if len(changes) > CHANGES_MAX:
        faults.append(SsiFault(0, "", "", "details_fault_too_many"))
    # A list is proposed whole or not at all: a fund whose row was left out would settle by another SSI.
    if faults:
        return MergedSsis(faults=faults)
    return MergedSsis(changes, unchanged=len(wanted) - len(changes), kept=kept)


class _RowError(ValueError):
    """A row cannot be merged. Its arguments are the cause, then the fields."""


def _build_fault(row: ListRow, name: str, cause: str) -> SsiFault:
    return SsiFault(row.line, name, row.cells.get(name, ""), cause)


def _merge_row(
    row: ListRow,
    book: SsiBook,
    find_code: Callable[[str], str | None],
    normalize: Callable[[str], str] | None,
) -> StandingDetail:
    """Return the SSI, or the end of one, that a row asks for. Raises SsiFieldsError and _RowError."""
    # The row's keys and date, without values, are also the entry that would end its SSI.
    (end,) = parse_ssi_rows([ListRow(row.line, {name: row.cells.get(name, "") for name in (*KEYS, "since")})])
    code = find_code(end.account) if end.account is not None else None
    # Trades carry a fund's code, so an alias is replaced by that. If an SSI is in force under the alias
    # itself, the row means that one, which could not be removed otherwise.
    if code is not None and book.find_in_force(end) is None:
        end = replace(end, account=code)
    before = book.find_in_force(end)

    if is_removal(row):
        # A removal that finds nothing may have a mistyped key, and the SSI that is meant would stay in force.
        # One that repeats an approved removal is accepted, so that an export can be imported again.
        if before is None and end not in book.list_for(end.account or ""):
            raise _RowError("nothing_to_remove", "remove")
        return end

    old = format_ssi(before or end)
    values = {name: _merge_cell(row.cells.get(name, ""), old[name], normalize or str) for name in VALUES}
    # A row that changes nothing is not checked, so that an export imports even if a fund is now unknown.
    if before is not None and all(old[name] == text for name, text in values.items()):
        return replace(before, since=end.since)
    # No trade carries an unknown code or an alias, so an SSI under it would never be used.
    if code != end.account:
        raise _RowError("unknown_fund", "account")
    # A spreadsheet changes such values unasked, so only a person who types one can mean it.
    if normalize is not None and (
        altered := [name for name in VALUES if is_altered(old[name], values[name])]
    ):
        raise _RowError("altered", *altered)
    detail = parse_ssi(format_ssi(end) | values)
    # An entry without values ends an SSI, and that must be asked for in the column `remove`.
    if detail.is_end:
        raise _RowError("empty", "remove")
    # An account at the former bank may be wrong at the new one, so the user must state or delete it.
    if doubtful := _list_doubtful(old, format_ssi(detail), row.cells):
        raise _RowError("other_bank", *doubtful)
    return detail


def _merge_cell(cell: str, old: str, normalize: Callable[[str], str]) -> str:
    return old if cell in ("", old, normalize(old)) else "" if cell == CLEAR else cell


def is_altered(before: str, after: str) -> bool:
    """Return whether a code has lost its leading zeros or its last digits, or become a number or date."""
    if not after or before == after:
        return False
    if not before or is_damaged_code(after):
        return is_damaged_code(after) and not is_damaged_code(before)
    digits = before.lstrip("0")
    is_number = before.isdecimal() and after in (digits, digits[:15].ljust(len(digits), "0"))
    return is_number or bool(_DATE.fullmatch(after) and not _DATE.fullmatch(before))


def _list_doubtful(old: Mapping[str, str], new: Mapping[str, str], cells: Mapping[str, str]) -> list[str]:
    """List the fields whose value an empty cell would carry over to another bank.

    old, new: an SSI's fields before and after the merge. cells: the row as the user has written it.
    """
    dependent = set[str]()
    for bank, fields in _BANKS.items():
        if old[bank] == new[bank]:
            continue
        # The values that go with a replaced or deleted bank may be wrong without it.
        is_replaced = bool(old[bank])
        # A bank that is named for the first time only completes the SSI, except for a custodian: the owner's
        # account is then at that bank, and no longer at the agent.
        if is_replaced or bank == "custodian":
            dependent.update(fields)
    # A filled cell is the user's decision, even if it repeats the old value.
    carried_over = [name for name in VALUES if old[name] and not cells.get(name)]
    return [name for name in carried_over if name in dependent]


def _select_changes(wanted: Iterable[StandingDetail], book: SsiBook) -> Iterator[StandingDetail]:
    """Yield the SSIs that differ from what would apply on their dates, and add them to the book."""
    for one in sorted(wanted, key=order_ssi):
        before = book.find_in_force(one)
        if (replace(before, since=one.since) != one) if before else not one.is_end:
            book.add(one)
            yield one


def order_ssi(detail: StandingDetail) -> tuple[list[str], date]:
    """Return the sort key of an SSI: its keys, then its effective date."""
    return [key or "" for key in detail.keys], detail.since


def select_current(details: Iterable[StandingDetail], today: date) -> list[StandingDetail]:
    """Return the SSIs and removals that apply today or later, in order."""
    found = list[StandingDetail]()
    for one in sorted(details, key=order_ssi):
        if found and found[-1].keys == one.keys and one.since <= today:
            found.pop()
        found.append(one)
    return [one for one in found if not (one.is_end and one.since <= today)]
