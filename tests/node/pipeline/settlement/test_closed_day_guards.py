"""The days on which an instruction is held because its market is closed, clause by clause."""

from dataclasses import replace
from datetime import date
from functools import cache

from scenes.nodes.network_setup import SERVED, founded
from scenes.settlement.guard_cases import PLACE, given, rows

from canonical.identifiers import Instrument
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.shipped_markets import with_shipped_markets
from node.pipeline.settlement.checks.closed_days import check_closed_day

TOYOTA, APPLE, TREASURY, EUROBOND = "JP3633400001", "US0378331005", "US912828YK04", "XS0104440986"
NEW_YEARS_EVE, GOOD_FRIDAY = "2026-12-31", "2027-03-26"


@cache
def build_state() -> NetworkState:
    return NetworkState(founded(SERVED, plan=with_shipped_markets({})))


def is_held(case, isin=TOYOTA, currencies="JPY JPY", place=PLACE, day=NEW_YEARS_EVE) -> bool:
    traded, paid = (replace(case.new.net, currency=code) for code in currencies.split())
    bond = {} if isin in (TREASURY, EUROBOND) else None
    terms = replace(
        case.new.terms, instrument=Instrument(isin=isin), settlement_date=date.fromisoformat(day), bond=bond
    )
    new = case.new.model_copy(update={"terms": terms, "original_net": traded, "net": paid, "place": place})
    return bool(list(check_closed_day(case.store, build_state(), case.result, new)))


@rows(
    "isin, currencies, place, day, expected",
    {
        "an open day": (TOYOTA, "JPY JPY", PLACE, "2026-12-30", False),
        "a holiday": (TOYOTA, "JPY JPY", PLACE, NEW_YEARS_EVE, True),
        "paid in an open currency": (TOYOTA, "JPY USD", PLACE, NEW_YEARS_EVE, True),
        "the same without a place": (TOYOTA, "JPY USD", None, NEW_YEARS_EVE, True),
        "the same at Euroclear Bank": (TOYOTA, "JPY USD", "MGTCBEBE", NEW_YEARS_EVE, False),
        "the same in the currency's country": (TOYOTA, "JPY USD", "DTCYUS33", NEW_YEARS_EVE, False),
        "both are closed": (TOYOTA, "JPY USD", "MGTCBEBE", "2027-01-01", True),
        "a Eurobond in a closed currency": (EUROBOND, "JPY JPY", "MGTCBEBE", NEW_YEARS_EVE, True),
        "a Eurobond in an open currency": (EUROBOND, "JPY USD", PLACE, NEW_YEARS_EVE, False),
        "a market without a calendar": ("BRPETRACNPR6", "BRL BRL", None, "2027-01-01", False),
        "a US share on Good Friday": (APPLE, "USD USD", "DTCYUS33", GOOD_FRIDAY, True),
        "a US bond on Good Friday": (TREASURY, "USD USD", "FRNYUS33", GOOD_FRIDAY, False),
        "a US bond on Thanksgiving": (TREASURY, "USD USD", "FRNYUS33", "2026-11-26", True),
        "a US bond on Friday, 25 December": (TREASURY, "USD USD", "FRNYUS33", "2026-12-25", True),
        "a sterling bond on Good Friday": (EUROBOND, "GBP GBP", "MGTCBEBE", GOOD_FRIDAY, True),
    },
)
def test_a_day_is_closed_only_if_that_is_certain(isin, currencies, place, day, expected):
    """currencies: the trade's, and the payment's."""
    assert is_held(given(), isin, currencies, place, day) is expected


def test_an_answer_lasts_until_the_date_changes():
    case = given()
    assert is_held(case)
    case.store_note(replace(*case.list_published("word"), is_answer=True))
    assert not is_held(case)
    assert is_held(case, day="2027-01-01")
