"""Parse SSIs as users enter them: in a form on the page, or as rows of a CSV file."""

from collections.abc import Iterable, Mapping
from typing import Any, Final

from pydantic import ValidationError

from adapters.mapping.human_input import parse_typed_date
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
FIELDS: Final = (*KEYS, "since", "place", *SIDE)
_AS_TYPED = frozenset({"account", "participant", "safekeeping", "account_name", "cash_account"})
"""The fields that keep their letter case; all others are upper-cased."""


class SsiFieldsError(ValueError):
    """An entered SSI has invalid fields; `wrong` maps each field to its error."""

    def __init__(self, wrong: Mapping[str, str], line: int | None = None) -> None:
        place = f"line {line}, " if line is not None else ""
        super().__init__("; ".join(f"{place}{name}: {text}" for name, text in wrong.items()))
        self.wrong = wrong


def normalize_ssi_fields(fields: Mapping[str, str | None]) -> dict[str, str]:
    """Return all SSI fields trimmed, with codes in capitals and missing fields empty."""
    stripped = {name: (fields.get(name) or "").strip() for name in FIELDS}
    return {name: text if name in _AS_TYPED else text.upper() for name, text in stripped.items()}


def parse_ssi(fields: Mapping[str, str | None], line: int | None = None) -> StandingDetail:
    """Parse entered fields into an SSI. Raises SsiFieldsError, which cites `line` if given."""
    typed: dict[str, Any] = {name: text or None for name, text in normalize_ssi_fields(fields).items()}
    side = {detail: typed.pop(name) for name, detail in SIDE.items()}
    try:
        return StandingDetail.model_validate({**typed, "own": side if any(side.values()) else None})
    except ValidationError as error:
        raise SsiFieldsError({_field(one["loc"]): one["msg"] for one in error.errors()}, line) from error


def parse_ssi_rows(rows: Iterable[ListRow]) -> tuple[StandingDetail, ...]:
    """Parse the rows of a file with the columns FIELDS into SSIs. Raises SsiFieldsError."""
    return tuple(parse_ssi({**row.cells, "since": _day(row.cells["since"])}, row.line) for row in rows)


def _day(text: str) -> str:
    """Convert a spreadsheet date to ISO format; return any other text unchanged."""
    try:
        return parse_typed_date(text).isoformat()
    except ValueError:
        return text


def _field(place: tuple[int | str, ...]) -> str:
    """Return the input field for a canonical path."""
    return "safekeeping" if place == ("own", "account") else str(place[-1])
