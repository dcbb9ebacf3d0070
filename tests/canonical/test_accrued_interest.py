"""Accrued interest equals the published figures exactly, and QuantLib's for random bonds."""

import tomllib
from collections import Counter
from datetime import date, timedelta
from decimal import Decimal
from fractions import Fraction
from pathlib import Path
from random import Random
from typing import Any

import pytest
import QuantLib as ql  # noqa: N813 - its customary name
from pydantic import ValidationError

from canonical.calculation.accrued import Accrual, accrual_on
from canonical.calculation.day_count import DayCount, count_days
from canonical.calendar import Calendar
from canonical.problems import Problem
from canonical.security import AccrualConvention, Coupon, SecurityTerms

LONDON = Calendar.model_validate(
    tomllib.loads((Path(__file__).parents[2] / "conf/markets/calendar-london.toml").read_text())["calendars"][
        0
    ]
)
LONDON_1999 = Calendar(
    name="LONDON", first=date(1999, 1, 1), last=date(1999, 12, 31), closed=(date(1999, 5, 31),)
)
BONDS = 10_000


def coupon(percent: Any, convention: str, maturity: Any, frequency: int = 2, **more: Any):
    terms = {"percent": percent, "convention": convention, "maturity": maturity, "frequency": frequency}
    return Coupon.model_validate(terms | more)


def accrual(terms: Coupon, day: str, *calendars: Calendar):
    found = accrual_on(terms, date.fromisoformat(day), calendars)
    assert isinstance(found, Accrual), found
    return found


LONG_FIRST = coupon("10.75", "us_treasury", "2005-08-15", dated="1985-07-02", first_coupon="1986-02-15")
GILT = coupon(8, "gilt", "2015-12-07")


@pytest.mark.parametrize(
    ("terms", "settles", "face", "decimals", "days", "amount"),
    [
        # 31 CFR 356, appendix B
        (coupon("6.75", "us_treasury", "2005-05-15"), "2000-08-15", 150_000, 2, 92, "2531.25"),
        (LONG_FIRST, "1985-11-04", 1_000, 5, 44 + 81, "36.72798"),
        (LONG_FIRST, "1985-11-04", 11_000, 2, 44 + 81, "404.01"),
        # Japan: half the coupon at 183 days; cut per 100 yen, where one step would give 16,643,835
        (coupon("2.9", "japan", "2030-11-20"), "2019-11-19", 100, 7, 183, "1.45"),
        (coupon("4.1", "japan", "2020-01-20"), "2016-06-14", 3_000_000, 0, 146, "49200"),
        (coupon("1.35", "japan", "2012-01-25"), "2008-03-10", 100_000_000, 0, 45, "166438"),
        (coupon("1.35", "japan", "2012-01-25"), "2008-03-10", 10_000_000_000, 0, 45, "16643830"),
        # The DMO's 8 % 2015, on its ex-dividend date and a day later
        (GILT, "1999-05-26", 100, 6, 170, "3.736264"),
        (GILT, "1999-05-27", 100, 6, -11, "-0.241758"),
        (coupon(3, "actual/actual", "2020-01-25", 1), "2016-06-09", 1_000, 2, 136, "11.15"),
        # FINRA rule 11620's days, at 3.6 % on 10,000: a dollar a day
        (coupon("3.6", "30/360", "2030-02-23"), "2026-03-03", 10_000, 2, 10, "10"),
        (coupon("3.6", "30/360", "2030-05-15"), "2026-06-06", 10_000, 2, 21, "21"),
    ],
)
def test_published_figures(terms: Coupon, settles: str, face: int, decimals: int, days: int, amount: str):
    found = accrual(terms, settles, LONDON_1999)
    assert (found.days, found.amount(Decimal(face), decimals)) == (days, Decimal(amount))


def test_the_working_shows_each_part_of_a_long_first_period():
    assert accrual(LONG_FIRST, "1985-11-04").formula("11000") == (
        "11000 x 36.72798 / 1000, from 10.75 % x (44 / 362 + 81 / 368)"
    )


def test_the_variants_of_30_360_part_at_month_ends():
    variants = (DayCount.THIRTY_360, DayCount.THIRTY_360_US, DayCount.THIRTY_E_360)
    assert [count_days(each, date(2026, 2, 28), date(2026, 3, 31)) for each in variants] == [33, 30, 32]


def test_japanese_truncation_is_exact():
    """Floats cut some of these wrongly, such as 4.1 % for 146 days to 1.6399999."""
    for tenths in range(1, 42):
        terms = coupon(Decimal(tenths) / 10, "japan", "2030-11-20")
        for days in range(183):
            found = accrual_on(terms, date(2027, 5, 20) + timedelta(days))
            assert found.amount(Decimal(10**9), 0) == tenths * days * 10**6 // 365


@pytest.mark.parametrize(
    ("terms", "settles", "days"),
    [
        (coupon(4, "us_treasury", "2029-02-28"), "2026-09-01", 1),  # pays on 31 August
        (coupon(4, "us_treasury", "2028-02-28"), "2026-09-01", 4),  # not a month end in a leap year
        (
            coupon(4, "actual/360", "2030-06-30", dated="2026-07-15", first_coupon="2026-12-30"),
            "2027-01-04",
            5,
        ),
        (coupon(4, "japan", "2030-06-20", dated="2026-08-03"), "2026-08-05", 2),
        (coupon(4, "japan", "2030-06-20"), "2026-12-20", 0),
        (coupon(4, "gilt", "2030-06-07"), "2027-05-26", 170),  # 31 May is a holiday
        (coupon(4, "gilt", "2030-06-07"), "2027-05-27", -11),
    ],
)
def test_days_from_the_last_coupon(terms: Coupon, settles: str, days: int):
    assert accrual(terms, settles, LONDON).days == days


@pytest.mark.parametrize(
    ("terms", "settles", "words"),
    [
        (GILT, "2015-12-07", "matures on 2015-12-07"),
        (LONG_FIRST, "1985-07-01", "accrues interest from 1985-07-02"),
        (GILT, "1999-05-27", "add calendar LONDON"),  # the shipped one does not reach back so far
    ],
)
def test_nothing_is_guessed(terms: Coupon, settles: str, words: str):
    found = accrual_on(terms, date.fromisoformat(settles), [LONDON])
    assert isinstance(found, Problem)
    assert words in found.text


def test_a_gilt_needs_no_calendar_far_from_its_coupon():
    assert accrual(GILT, "1999-01-07").days == 31


@pytest.mark.parametrize(
    ("more", "words"),
    [
        ({"percent": 150}, "in percent"),
        ({"dated": "2030-06-20"}, "not before maturity"),
        ({"first_coupon": "2026-12-20"}, "needs the dated date"),
        ({"dated": "2027-01-04", "first_coupon": "2026-12-20"}, "after the dated date"),
        ({"dated": "2026-07-01", "first_coupon": "2026-12-21"}, "whole number of periods"),
        ({"dated": "2016-07-01", "first_coupon": "2026-12-20"}, "more than two years"),
        ({"maturity": "0030-06-20"}, "check its year"),
        ({"maturity": "9999-12-31"}, "check its year"),
    ],
)
def test_impossible_coupon_terms_are_rejected(more: Any, words: str):
    with pytest.raises(ValidationError, match=words):
        coupon(**{"percent": 1, "convention": "japan", "maturity": "2030-06-20", **more})


def test_a_share_has_no_coupon():
    with pytest.raises(ValidationError, match="only a bond"):
        SecurityTerms.model_validate({"isin": "JP3633400001", "kind": "share", "coupon": GILT})


def of_quantlib(day: date):
    return ql.Date(day.day, day.month, day.year)


def from_quantlib(day: Any):
    return date(day.year(), day.month(), day.dayOfMonth())


def day_counter(convention: str, regular: Any):
    """Without the regular schedule, QuantLib would step back from 30 September to 30 March, not to 31."""
    return {
        "japan": ql.Actual365Fixed(),
        "actual/365": ql.Actual365Fixed(),
        "actual/360": ql.Actual360(),
        "30/360": ql.Thirty360(ql.Thirty360.BondBasis),
        "30/360us": ql.Thirty360(ql.Thirty360.USA),
        "30e/360": ql.Thirty360(ql.Thirty360.European),
    }.get(convention, ql.ActualActual(ql.ActualActual.ISMA, regular))


UK = ql.UnitedKingdom(ql.UnitedKingdom.Settlement)


def draw_bond(random: Random):
    """Return a bond's terms, QuantLib's bond, and a settlement date. QuantLib works out all dates."""
    convention, frequency = random.choice(list(AccrualConvention)), random.choice((1, 2, 2, 2, 4, 12))
    maturity = ql.Date(1, 1, 2030) + random.randrange(1461)
    maturity = ql.Date.endOfMonth(maturity) if random.random() < 0.2 else maturity
    months, at_month_end = 12 // frequency, ql.Date.isEndOfMonth(maturity)
    plain = (ql.NullCalendar(), ql.Unadjusted, ql.Unadjusted, ql.DateGeneration.Backward, at_month_end)
    tenor = ql.Period(months, ql.Months)
    schedule = ql.Schedule(ql.Date(1, 1, 2024), maturity, tenor, *plain)
    regular = [day for day in schedule if day > ql.Date(1, 1, 2026)]
    first_period = random.choice(("regular", "short", "long"))
    dated = regular[0] + (0 if first_period == "regular" else random.randrange(1, regular[1] - regular[0]))
    first = regular[2 if first_period == "long" else 1]
    percent, is_gilt = Decimal(random.randint(1, 12_000)) / 1000, convention is AccrualConvention.GILT
    bond = ql.FixedRateBond(
        *(0, 100.0, ql.Schedule(dated, maturity, tenor, *plain, first), [float(percent) / 100]),
        *(day_counter(convention, schedule), ql.Unadjusted, 100.0, dated, ql.NullCalendar()),
        *((ql.Period(6, ql.Days), UK) if is_gilt else ()),  # its six business days are the DMO's seven
    )
    latest = random.choice((first, regular[-2]))
    settles = random.choice(
        (dated + random.randrange(latest - dated), max(dated, latest - random.randrange(15)))
    )
    stated = {"dated": from_quantlib(dated)} | (
        {"first_coupon": from_quantlib(first)} if first_period == "long" else {}
    )
    terms = coupon(percent, convention, from_quantlib(maturity), frequency, **stated)
    return terms, bond, UK.adjust(settles), first_period if settles < first else "regular"


@pytest.mark.heavy
def test_random_bonds_agree_with_quantlib():
    """Apart from Japan's 183 days, which it lacks. It uses floats, so amounts are compared unrounded."""
    first, last = ql.Date(1, 1, 2026), ql.Date(31, 12, 2034)
    closed = tuple(from_quantlib(day) for day in UK.holidayList(first, last))
    london = Calendar(name="LONDON", first=from_quantlib(first), last=from_quantlib(last), closed=closed)
    random, seen, wrong = Random(20261226), Counter(), []
    for _ in range(BONDS):
        terms, bond, settles, period = draw_bond(random)
        found = accrual_on(terms, from_quantlib(settles), [london])
        expected, per_100 = bond.accruedAmount(settles), float(found.unrounded(Decimal(100)))
        if terms.convention is AccrualConvention.JAPAN and terms.frequency == 2 and found.days == 183:
            expected = float(Fraction(terms.percent) / 2)
            seen["183 days"] += 1
        rounding_per_100 = {"japan": 1e-7, "us_treasury": 5e-7}.get(terms.convention, 0)
        if abs(per_100 - expected) > rounding_per_100 + 1e-11:
            wrong.append((terms, settles, per_100, expected))
        seen.update((terms.convention.value, period, "ex-dividend" if found.days < 0 else "cum"))
    assert wrong == []
    assert min(seen[each] for each in (*AccrualConvention, "short", "long", "ex-dividend")) > 200, seen
    assert seen["183 days"]
