"""Numbers and dates as people type them: ambiguous or mistyped ones are rejected with their cause."""

from contextlib import suppress
from datetime import date, timedelta
from decimal import Decimal

import pytest
from hypothesis import given
from hypothesis import strategies as st

from adapters.mapping.converters.converter import ConversionError, RuleOptions
from adapters.mapping.converters.converters import CONVERTERS

YEN = RuleOptions(currency="JPY")


@pytest.mark.parametrize(
    "text",
    [
        "2026/11/05",
        "2026/11/5",
        "2026-11-05",
        "2026-11-05 00:00:00",
        "2026-11-05T00:00:00",
        "2026.11.5",
        "20261105",
        "２０２６/１１/５",
        "2026年11月5日",
        "2026年11月5日(木)",
        "令和8年11月5日",
        "R8.11.5",
        "5-Nov-2026",
        "5 November 2026",
        "Nov 5, 2026",
        "Thu, 5 Nov 2026",
        " 2026/11/5 ",
        "5-Nov-26",
        "05 Nov 26",
        "2026/11/5 3:00 PM",
        "2026/11/5 午後3:00",
        "46331",
        "2026 年 11 月 5 日",
        "2026. 11. 5.",
        "2026–11–05",
        "2026-11-05 (Thu)",
        "Thu Nov 05 2026",
        "5th November 2026",
        "2026-Nov-05",
        "令8.11.5",
        "r8.11.5",
        "2026年11月5日 15時30分",
        "2026-11-05T00:00:00.000Z",
        "2026-11-05T00:00:00+09:00",
        "2026/11/5 木",
        "木曜日, 2026年11月5日",
        "2026-11-05 Thu",
        "2026/11/5(木・祝)",
        "46331.625",
        "2026-11-05Z",
        "2026-11-05+09:00",
    ],
)
def test_one_day_in_many_spellings(text: str):
    assert CONVERTERS["date_slash"].decode(text, YEN) == date(2026, 11, 5)


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("1/2/2026", "may mean 2026/01/02 or 2026/02/01"),
        ("1926/11/13", "the year 1926"),
        ("26/11/13", "not a date"),
        ("2026/13/1", "not a date"),
        ("2026/2/29", "there is no such day"),
        ("11/5", "the year is missing"),
        ("11月5日", "the year is missing"),
        ("20790", "not a date"),
        ("2026-11-04T15:00:00Z", "a time with an offset, which may be another day here"),
        ("2026/11/5 20:00-05:00", "a time with an offset, which may be another day here"),
        ("", "not a date"),
    ],
)
def test_an_ambiguous_date_is_rejected(text: str, cause: str):
    with pytest.raises(ConversionError, match=cause):
        CONVERTERS["date_slash"].decode(text, YEN)


@pytest.mark.parametrize(
    "text", ["05/11/2026", "5.11.2026", "05-11-26", "5/11/2026 16:00", "2026/11/05", "5 Nov 2026"]
)
def test_a_client_that_always_writes_the_day_first(text: str):
    """The client's mapping says so, and a date that is written otherwise for certain is read, too."""
    assert CONVERTERS["date_day_first"].decode(text, YEN) == date(2026, 11, 5)


def test_a_client_that_always_writes_the_month_first():
    converter = CONVERTERS["date_month_first"]
    assert converter.decode("11/5/26", YEN) == date(2026, 11, 5)
    assert converter.decode(converter.encode(date(2026, 11, 5), YEN), YEN) == date(2026, 11, 5)
    with pytest.raises(ConversionError, match="not a date with the month first: write it as MM/DD/YYYY"):
        converter.decode("13/11/2026", YEN)


def test_a_day_behind_the_twelfth_has_one_meaning():
    assert CONVERTERS["date_slash"].decode("13/11/2026", YEN) == date(2026, 11, 13)
    assert CONVERTERS["date_slash"].decode("11/13/2026", YEN) == date(2026, 11, 13)


@pytest.mark.parametrize(
    ("converter", "text", "value"),
    [
        ("grouped_decimal", "1,000株", "1000"),
        ("grouped_decimal", "６００", "600"),
        ("grouped_decimal", "1 000 shares", "1000"),
        ("grouped_money", "¥300,000", "300000"),
        ("grouped_money", "\\300", "300"),
        ("grouped_money", "３００，３３０円", "300330"),
        ("grouped_money", "JPY 300", "300"),
        ("grouped_money", "▲300", "-300"),
        ("grouped_money", "△1,300円", "-1300"),
        ("grouped_money", "(300)", "-300"),
        ("grouped_money", "300-", "-300"),
        ("grouped_money", "¥-300", "-300"),
        ("grouped_money", "¥300.-", "300"),
        ("grouped_money", "1,300.--", "1300"),
        ("grouped_decimal", "1、000", "1000"),
        ("grouped_price", "2,845.5", "2845.5"),
        ("grouped_decimal", "1'000'000", "1000000"),
        ("grouped_money", "¥56’910’000", "56910000"),
        ("grouped_price", "2'845.5", "2845.5"),
        ("grouped_money", "-", "0"),
        ("grouped_money", "--", "0"),
        ("grouped_money", "¥ -", "0"),
    ],
)
def test_numbers_with_what_people_write_beside_them(converter: str, text: str, value: str):
    found = CONVERTERS[converter].decode(text, YEN)
    assert (found if isinstance(found, Decimal) else next(iter(found.values()))) == Decimal(value)


@pytest.mark.parametrize(
    "text", ["1,00", "1.234,56", "$300", "300株", "1,0000", "85O", "--3", "1e3", "¥", "1'00", "1'000,000"]
)
def test_an_ambiguous_amount_is_rejected(text: str):
    """Another currency, a separator that is none, a letter for a digit."""
    with pytest.raises(ConversionError, match="not a plain number"):
        CONVERTERS["grouped_money"].decode(text, YEN)


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("EUR 56,910", "a currency that does not belong here"),
        ("$300", "a currency that does not belong here"),
        ("3万", "write all its digits"),
        ("30千円", "write all its digits"),
        ("1.5m", "write all its digits"),
    ],
)
def test_the_cause_is_reported_where_it_is_plain(text: str, cause: str):
    with pytest.raises(ConversionError, match=cause):
        CONVERTERS["grouped_money"].decode(text, YEN)


def test_a_price_in_dollars_may_have_parts_of_32_behind_an_apostrophe():
    """Dealers in bonds write 110'165 for 110 and 16.5/32."""
    dollars = RuleOptions(currency="USD")
    with pytest.raises(ConversionError, match="an apostrophe, for thousands or 32nds"):
        CONVERTERS["grouped_price"].decode("110'165", dollars)
    assert CONVERTERS["grouped_price"].decode("1'110.5", dollars)["value"] == Decimal("1110.5")
    assert CONVERTERS["grouped_money"].decode("110'165", dollars)["amount"] == Decimal(110165)


@pytest.mark.parametrize("converter", ["grouped_price", "grouped_decimal"])
def test_a_price_or_quantity_is_never_nothing(converter: str):
    with pytest.raises(ConversionError, match="a dash: write 0, or leave it empty"):
        CONVERTERS[converter].decode("-", YEN)


@given(st.integers(0, 36_000), st.sampled_from(["{0:%Y}/{0.month}/{0.day}", "{0:%Y}年{0.month}月{0.day}日"]))
def test_every_day_is_read_as_itself(days: int, form: str):
    day = date(2000, 1, 1) + timedelta(days=days)
    assert CONVERTERS["date_slash"].decode(form.format(day), YEN) == day


@given(st.text())
def test_no_text_raises_anything_else(text: str):
    for converter in ("date_slash", "grouped_money", "grouped_decimal"):
        with suppress(ConversionError):
            CONVERTERS[converter].decode(text, YEN)
