"""Parse SSIs as users enter them: in a form on the page, or as rows of a CSV file."""

from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Final

from pydantic import ValidationError

from adapters.mapping.human_input import parse_typed_date
from adapters.mapping.market_names import find_country
from canonical.chain import ChainParty, ChainRole
from canonical.chain_comparison import flatten_side
from canonical.settlement.participants import build_side, is_bic
from canonical.settlement.standing_details import StandingDetail
from node.core.base.list_files import ListRow

KEYS: Final = ("account", "market", "currency", "security")
SIDE: Final = {
    "agent": "agent",
    "participant": "participant",
    "safekeeping": "account",
    "account_name": "account_name",
    "cash_agent": "cash_agent",
    "cash_account": "cash_account",
}
"""What is typed of one's own side, by the names that canonical/trade.py has for it."""
CHAIN: Final = (
    "custodian",
    "custodian_account",
    "agent_account",
    "owner",
    "intermediary",
    "intermediary_account",
    "intermediary2",
    "intermediary2_account",
)
"""The further parties of a chain, as `flatten_side` names them."""
VALUES: Final = ("place", *SIDE, "stamp_duty", *CHAIN)
FIELDS: Final = (*KEYS, "since", *VALUES)
COLUMNS: Final = ("account", "fund_name", *FIELDS[1:], "remove")
"""The columns of a spreadsheet. The fund's name counts only in a row without its code."""
CLEAR: Final = "-"
_YES: Final = ("yes", "y", "true", "1", "はい", "削除")
_NO: Final = ("", "no", "n", "false", "0", CLEAR, "いいえ")
_AS_TYPED = frozenset({"account", "participant", "safekeeping", "account_name", "owner"})
"""The fields that keep their letter case, as do all accounts; all others are upper-cased."""


class SsiFieldsError(ValueError):
    """An entered SSI has invalid fields; `wrong` maps each field to its error."""

    def __init__(self, wrong: Mapping[str, str], line: int | None = None) -> None:
        place = f"line {line}, " if line is not None else ""
        super().__init__("; ".join(f"{place}{name}: {text}" for name, text in wrong.items()))
        self.wrong = wrong


def normalize_ssi_fields(fields: Mapping[str, str | None]) -> dict[str, str]:
    """Return all SSI fields trimmed, with codes in capitals and missing fields empty."""
    stripped = {name: (fields.get(name) or "").strip() for name in FIELDS}
    return {
        name: text if name in _AS_TYPED or name.endswith("_account") else text.upper()
        for name, text in stripped.items()
    }


def parse_ssi(fields: Mapping[str, str | None], line: int | None = None) -> StandingDetail:
    """Parse entered fields into an SSI. Raises SsiFieldsError, which cites `line` if given."""
    typed: dict[str, Any] = {name: text or None for name, text in normalize_ssi_fields(fields).items()}
    side = {detail: typed.pop(name) for name, detail in SIDE.items()}
    chain = {name: typed.pop(name) for name in CHAIN}
    if wrong := dict(_check_chain(chain, has_agent=bool(side["agent"] or side["participant"]))):
        raise SsiFieldsError(wrong, line)
    if typed["market"] == "UK" and (typed["place"] or any(side.values())):  # it can still be removed
        raise SsiFieldsError({"market": "UK is not a market code: write GB"}, line)
    if typed["stamp_duty"] and not (typed["place"] or any(side.values())):  # it would end the SSI
        raise SsiFieldsError({"stamp_duty": "a stamp status needs a place or an agent"}, line)
    side["chain"] = build_side(chain).chain
    try:
        return StandingDetail.model_validate({**typed, "own": side if any(side.values()) else None})
    except ValidationError as error:
        raise SsiFieldsError({_field(one["loc"]): one["msg"] for one in error.errors()}, line) from error


def _check_chain(chain: Mapping[str, str | None], *, has_agent: bool) -> Iterator[tuple[str, str]]:
    """Yield each faulty field of a chain with its error."""
    if any(chain.values()) and not has_agent:
        yield "agent", "a chain must begin with an agent or a participant number: add that of this market"
    for name, text in chain.items():
        try:
            ChainParty(role=ChainRole.OWNER, party=text)
        except ValidationError as error:
            yield name, error.errors()[0]["msg"]
    for name, behind in (
        ("custodian", "intermediary"),
        ("intermediary", "intermediary2"),
        ("intermediary2", ""),
    ):
        if (chain[name] or chain[f"{name}_account"] or chain.get(behind)) and not is_bic(chain[name]):
            yield name, "the chain needs this party's BIC"


def parse_ssi_rows(rows: Iterable[ListRow]) -> tuple[StandingDetail, ...]:
    """Parse the rows of a file with COLUMNS into whole SSIs. Raises SsiFieldsError."""
    return tuple(map(_parse_row, rows))


def _parse_row(row: ListRow) -> StandingDetail:
    names = () if is_removal(row) else (name for name in VALUES if row.cells.get(name) != CLEAR)
    cells = {name: row.cells.get(name) for name in (*KEYS, *names)}
    market = cells["market"] or ""
    if market[2:] or not market.isascii() or any(map(cells.get, VALUES)):  # an SSI under UK stays removable
        cells["market"] = find_country(market) or market
    return parse_ssi({**cells, "since": _day(row.cells["since"])}, row.line)


def is_removal(row: ListRow) -> bool:
    """Return whether a row asks to end its SSI. Raises SsiFieldsError."""
    text = row.cells.get("remove", "").lower()
    if text not in (*_YES, *_NO):
        raise SsiFieldsError({"remove": "write yes, or leave it empty"}, row.line)
    return text in _YES


def format_ssi(detail: StandingDetail) -> dict[str, str]:
    """Return an SSI's FIELDS as `parse_ssi` reads them."""
    side = flatten_side(detail.own) if detail.own is not None else {}
    details = (*map(side.get, SIDE.values()), detail.stamp_duty, *map(side.get, CHAIN))
    values = (*detail.keys, detail.since.isoformat(), detail.place, *details)
    return {name: value or "" for name, value in zip(FIELDS, values, strict=True)}


def _day(text: str) -> str:
    """Convert a spreadsheet date to ISO format; return any other text unchanged."""
    try:
        return parse_typed_date(text).isoformat()
    except ValueError:
        return text


def _field(place: tuple[int | str, ...]) -> str:
    """Return the input field for a canonical path."""
    return "safekeeping" if place == ("own", "account") else str(place[-1])
