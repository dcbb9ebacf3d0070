"""Recognises trade numbers and execution times by the words of a heading that no vocabulary has."""

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from adapters.formats.delimited.cell_values import DAY_FIRST, MONTH_FIRST, looks_numeric, read_date
from adapters.formats.delimited.column_names import (
    INFORMATIVE_FIGURES,
    PEOPLE,
    expand_words,
    find_meaning,
    is_identifier_name,
    is_named,
)
from adapters.formats.delimited.recogniser import measure_share
from adapters.layout import SampleColumn
from node.pipeline.tables.columns.column_guess import EARLIER, has_word
from node.pipeline.tables.columns.meanings import ALLOCATION_ID, REFERENCE, TRADE_DATE

_NUMBER: Final = "id no nr num nbr number ref reference ticket key"
_TRADE: Final = "trade deal transaction ticket master block bargain booking confirm confirmation contract"
_FILLER: Final = "our client external internal unique sender system source oms note record of"
_EARLIER: Final = (
    "original prev previous prior old replaces replaced amends amended corrects corrected supersedes"
)
_EXECUTION: Final = "execution executed fill filled trade traded transaction deal activity time"
_RULES: Final = (
    (EARLIER, _EARLIER, f"{_NUMBER} {_TRADE} {_FILLER}"),
    (ALLOCATION_ID, "allocation", f"{_NUMBER} {_FILLER}"),
    (REFERENCE, _TRADE, f"{_NUMBER} {_FILLER}"),
    (TRADE_DATE, _EXECUTION, "date datetime timestamp at on of utc local"),
)
"""Each meaning, the words of which its heading needs one, and the further words that it may have."""
_OF_OTHER_THINGS: Final = f"{PEOPLE} time batch file desk book strategy account fund security instrument name"
_LAST_SUBJECT: Final = re.compile(r"\b(?:trade|transaction|deal|ticket) .+")  # "User Trade ID" is no user's
_CODE: Final = re.compile(r"(?=.*\d)[A-Za-z0-9][\w/.-]+", re.ASCII)


def recognise_by_words(
    free: Sequence[SampleColumn], found: Mapping[str, str]
) -> Iterator[tuple[SampleColumn, str]]:
    """Yield each column that alone fits a missing meaning, with that meaning."""
    for meaning, needed, allowed in _RULES:
        fitting = [one for one in free if _fits(one, meaning, set(needed.split()), set(allowed.split()))]
        if len(fitting) == 1 and meaning not in found.values():
            yield fitting[0], meaning


def _fits(column: SampleColumn, meaning: str, needed: set[str], allowed: set[str]) -> bool:
    words = set(expand_words(column.name))
    if not words & needed or not words <= needed | allowed or words == {"contract", "id"}:  # a security's
        return False
    if meaning == TRADE_DATE:
        return measure_share(column, _is_date) == 1
    return not words.isdisjoint(_NUMBER.split())


def names_client(heading: str) -> bool:
    """Tell whether an order number's heading says that it is the client's, as ClOrdID does."""
    return has_word(heading, "client cl clordid clientorderid")


def may_identify_trade(column: SampleColumn) -> bool:
    """Tell whether an unread column's heading or values are like those of a trade number."""
    words = " ".join(expand_words(column.name))
    subject = found[0] if (found := _LAST_SUBJECT.search(words)) else column.name
    if has_word(subject, _OF_OTHER_THINGS) or is_named(column.name, INFORMATIVE_FIGURES):
        return False
    if find_meaning(column.name) not in ("", REFERENCE):
        return False
    return is_identifier_name(column.name) or all(
        _CODE.fullmatch(one) and not _is_date(one) and not looks_numeric(one) for one in column.values
    )


def _is_date(text: str) -> bool:
    is_serial = looks_numeric(text) and len(text) < len("20261120")  # or a time such as 50000
    return not is_serial and any(read_date(text, one, None) for one in (DAY_FIRST, MONTH_FIRST))
