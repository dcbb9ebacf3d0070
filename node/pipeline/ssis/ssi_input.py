"""Parse SSIs as users enter them: in a form on the page, or as rows of a CSV file."""

import hashlib
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Final

from pydantic import ValidationError

from adapters.mapping.converters.human_input import parse_typed_date
from adapters.mapping.converters.market_names import find_country
from canonical.chain import ChainParty, ChainRole
from canonical.chain_comparison import flatten_side
from canonical.encoding import canonical_bytes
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
    """Parse entered fields into an SSI. Raises SsiFieldsError, which cites `line` if given.

    Fields that have only keys and a date give the entry that ends the SSI with those keys.
    """
    typed: dict[str, Any] = {name: text or None for name, text in normalize_ssi_fields(fields).items()}
    side = {detail: typed.pop(name) for name, detail in SIDE.items()}
    chain = {name: typed.pop(name) for name in CHAIN}
    has_agent = bool(side["agent"] or side["participant"])
    if wrong := dict(_check_chain(chain, has_agent=has_agent)):
        raise SsiFieldsError(wrong, line)

    is_end = not typed["place"] and not any((*side.values(), *chain.values()))
    # ISINs and BICs have GB, so an SSI for UK would fit no trade. A row may still end a stored SSI for UK.
    if typed["market"] == "UK" and not is_end:
        raise SsiFieldsError({"market": "UK is not a market code: write GB"}, line)
    # A user who enters only a stamp status means to add it, but the entry would end the SSI.
    if typed["stamp_duty"] and is_end:
        raise SsiFieldsError({"stamp_duty": "a stamp status needs a place or an agent"}, line)

    side["chain"] = build_side(chain).chain
    own = side if any(side.values()) else None
    try:
        return StandingDetail.model_validate({**typed, "own": own})
    except ValidationError as error:
        raise SsiFieldsError({_field(one["loc"]): one["msg"] for one in error.errors()}, line) from error


def _check_chain(chain: Mapping[str, str | None], *, has_agent: bool) -> Iterator[tuple[str, str]]:
    """Yield each faulty field of a chain with its error.

    chain: the fields of CHAIN. has_agent: whether the SSI has an agent's BIC or a participant number.
    """
    # A global custodian knows its own agent, so its client need not. Any other party stands behind the
    # agent, and the depository cannot reach it without that.
    if not has_agent and any(text for name, text in chain.items() if name != "custodian"):
        yield "agent", "a chain must begin with an agent or a participant number: add that of this market"

    # Parties and accounts share one format. Each text is validated alone, so that its error names its field.
    for name, text in chain.items():
        try:
            ChainParty(role=ChainRole.OWNER, party=text)
        except ValidationError as error:
            yield name, error.errors()[0]["msg"]

    # A chain with a gap cannot be instructed. So a bank needs its BIC if it is named at all, if it has an
    # account, or if the chain goes on from it towards the agent.
    for bank, next_bank in (
        ("custodian", "intermediary"),
        ("intermediary", "intermediary2"),
        ("intermediary2", ""),
    ):
        is_in_chain = chain[bank] or chain[f"{bank}_account"] or chain.get(next_bank)
        if is_in_chain and not is_bic(chain[bank]):
            yield bank, "the chain needs this party's BIC"


def parse_ssi_rows(rows: Iterable[ListRow]) -> tuple[StandingDetail, ...]:
    """Parse the rows of a file with COLUMNS into whole SSIs. Raises SsiFieldsError."""
    return tuple(map(_parse_row, rows))


def _parse_row(row: ListRow) -> StandingDetail:
    """Parse one row into a whole SSI, or into the end of one. Raises SsiFieldsError."""
    cells = {name: row.cells.get(name) for name in KEYS}
    # An entry without values ends its SSI. So a removal drops those that its row still has from the export.
    if not is_removal(row):
        cells |= {name: row.cells.get(name) for name in VALUES if row.cells.get(name) != CLEAR}

    # Users write markets by name, as "France" or "日本", but trades are compared by the country's code. Only
    # an ending keeps two letters as they are, so that an SSI that is stored under UK can be removed.
    market = cells["market"] or ""
    is_code = market.isascii() and not market[2:]
    is_end = not any(map(cells.get, VALUES))
    if not (is_end and is_code):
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


def mark_ssi(detail: StandingDetail) -> str:
    """Return the name by which an address selects an SSI for editing. It shows none of its details."""
    return hashlib.sha256(canonical_bytes(detail)).hexdigest()[:16]
