"""The release check's comparisons of amounts, with a row for each clause. The examples are model-written."""

import json
from datetime import date
from decimal import Decimal

import pytest

from canonical.calculation.calculation import calculate
from canonical.calculation.deal import deal_of
from canonical.identifiers import Instrument
from canonical.message import Role
from canonical.release.arithmetic import find_amount_error
from canonical.release.comparison import compare_claim, compare_terms
from canonical.release.evidence import Claim
from canonical.release.signed_rules import TradeRules, is_tolerated
from canonical.release.tariff_departures import compare_with_tariff
from canonical.rules import Rules
from canonical.rules.spread import Remainder
from canonical.rules.tolerance import Tolerance
from canonical.trade import BlockFigures, FundFigures, Side, Terms

TOYOTA, SONY = "JP3633400001", "JP3435000009"
BUY = Terms(
    side=Side.BUY,
    instrument=Instrument(isin=TOYOTA),
    trade_date=date(2026, 11, 20),
    settlement_date=date(2026, 11, 25),
)
SELL = BUY.model_copy(update={"side": Side.SELL})
TARIFF = {"bands": [{"rate": "0.001"}]}


def part(text: str = "", currency: str = "JPY") -> FundFigures:
    """Build a part from its differences to 1,000 shares at 100, without charges. `paid` is in EUR."""
    values = {"quantity": "1000", "price": "100", "commission": "0", "tax": "0", "net": "100000"}
    values |= dict(word.split("=") for word in text.split())
    money = {name: {"amount": value, "currency": currency} for name, value in values.items()}
    fields = {name: money.get(name) for name in ("gross", "commission", "accrued", "net")}
    fields |= {"account": {"code": "F1"}, "quantity": values["quantity"], "consumption_tax": money["tax"]}
    fields["price"] = {"value": values["price"], "currency": values.get("priced_in", currency)}
    fields["fees"] = [{"kind": kind, "charge": money[kind]} for kind in ("levy", "other") if kind in money]
    if "derived" in values:
        fields["derived"] = [values["derived"]]
    if "paid" in values:
        fields["settlement_amount"] = {"net": {"amount": values["paid"], "currency": "EUR"}}
    if "rate" in values:
        rate = {"unit_currency": "EUR", "quoted_currency": currency, "value": values["rate"]}
        fields["settlement_amount"]["rate"] = rate
    return FundFigures.model_validate_json(json.dumps(fields))


def within(below: str, above: str, **more) -> dict:
    return {"code": "MNMX", "below": below, "above": above, **more}


def compare_with_ten_basis_points(funds, terms=BUY, currency="JPY", prices=("100",), **options):
    """The tariff charges 100 on 1,000 shares at 100, and 10 of tax."""
    parts = [part(f"price={price}", currency) for price in prices]
    block = BlockFigures(quantity=Decimal(1000 * len(parts)), price=part("", currency).price)
    rules = Rules.model_validate({"commission": {"tariffs": [TARIFF]}}, strict=False)
    calculation = calculate(deal_of(terms, block, parts), rules, Remainder.LARGER_FRACTION)
    return list(compare_with_tariff(funds, calculation, **options))


@pytest.mark.parametrize(
    ("terms", "currency", "stated", "field", "excess"),
    [
        (BUY, "JPY", "commission=100 tax=10 net=100110", None, 0),
        (BUY, "JPY", "commission=200 tax=20 net=100220", "commission", 110),
        (SELL, "JPY", "commission=200 tax=20 net=99780", "commission", 110),
        (SELL, "JPY", "commission=50 tax=5 net=99945", "commission", -55),
        (BUY, "JPY", "commission=101 tax=9 net=100110", "commission", 0),
        (BUY, "JPY", "commission=100 net=100100", "consumption_tax", -10),
        (BUY, "JPY", "commission=100 other=10 net=100110", None, 0),
        (BUY, "JPY", "commission=100 tax=10 levy=7 net=100117", None, 0),
        (BUY, "USD", "commission=100 net=100100", None, 0),
        (BUY, "USD", "commission=100 tax=20 net=100120", "consumption_tax", 10),
    ],
)
def test_a_departure_from_the_tariff(terms, currency, stated, field, excess):
    [found] = compare_with_ten_basis_points([part(stated, currency)], terms, currency)
    assert (found.field if found.departs else None, found.excess) == (field, excess)


@pytest.mark.parametrize(
    ("fund", "options", "count"),
    [
        (part("price=101"), {}, 0),
        (part("price=101"), {"any_price": True}, 1),
        (part(), {"any_price": True, "prices": ("99", "101")}, 0),
        (part("quantity=999"), {"any_price": True}, 0),
        (part("", "USD"), {}, 0),
    ],
)
def test_the_tariff_is_compared_only_with_the_part_that_it_was_calculated_for(fund, options, count):
    assert len(compare_with_ten_basis_points([fund], **options)) == count


@pytest.mark.parametrize(
    ("stated", "due"),
    [
        ("commission=100 tax=10 net=100110 paid=1001 rate=100", Decimal(1001)),
        ("paid=1000 rate=100", Decimal("1001.10")),
        ("paid=1000", None),
    ],
)
def test_the_amount_in_a_second_currency_follows_the_tariff(stated, due):
    [found] = compare_with_ten_basis_points([part(stated)])
    paid = found.due.settlement_amount
    assert (paid and paid.net.amount) == due


@pytest.mark.parametrize(
    ("terms", "stated", "field"),
    [
        # The price may be 0.01 off for each share, and rounding adds two yen.
        (BUY, "net=100012", None),
        (BUY, "net=100013", "net"),
        (BUY, "net=99987", "net"),
        (BUY, "gross=100012 net=100012", None),
        (BUY, "gross=100013 net=100013", "gross"),
        (BUY, "gross=100000 net=100001", "net"),
        (BUY, "price=5 net=5003", None),
        (BUY, "price=5 net=5004", "net"),
        (BUY, "price=100.001 net=100005", "net"),
        (BUY, "priced_in=USD net=7", None),
        (BUY, "commission=100 tax=20 levy=30 accrued=500 net=100650", None),
        (SELL, "commission=100 tax=20 levy=30 accrued=500 net=100350", None),
        # In a large trade, a charge that is omitted, doubled or reversed is within that bound.
        (BUY, "quantity=100000 commission=100 levy=30 net=10000030", "net"),
        (BUY, "quantity=100000 commission=100 levy=30 net=10000000", "net"),
        (BUY, "quantity=100000 commission=100 net=10000201", "net"),
        (BUY, "quantity=100000 commission=100 net=10000202", None),
        (SELL, "quantity=100000 commission=100 net=10000100", "net"),
        (BUY, "quantity=100000 commission=99 net=10000000", None),
        # A conversion may be off by five cents, one yen, and the rate's sixth digit.
        (BUY, "paid=1000.07 rate=100", None),
        (BUY, "paid=1000.08 rate=100", "settlement_amount"),
        (BUY, "paid=7", None),
    ],
)
def test_an_amount_must_follow_from_the_other_figures(terms, stated, field):
    error = find_amount_error(part(stated), terms)
    assert (error and error.field) == field


@pytest.mark.parametrize(
    ("tolerance", "lowest", "highest"),
    [
        ("EXCT", 100, 100),
        ("NUFM", 100, 100),
        (within("1", "3"), 99, 103),
        ({"code": "PTOL", "percent": "20"}, 80, 125),
        ({"code": "PTMX", "percent": "20", "maximum": "22"}, 80, 122),
    ],
)
def test_the_brokers_figures_that_a_tolerance_allows_against_100(tolerance, lowest, highest):
    rule = Tolerance.model_validate(tolerance, strict=False)
    allowed = [figure for figure in range(200) if is_tolerated(rule, Decimal(figure), Decimal(100))]
    assert allowed == list(range(lowest, highest + 1))


FIVE = within("5", "5")
FIVE_DOLLARS = within("0", "0", by_currency=[{"currency": "USD", "below": "5", "above": "5"}])


@pytest.mark.parametrize(
    ("recorded", "stated", "tolerances", "circumstances", "found"),
    [
        ("net=100001", "", {}, "", "net:unconfirmed"),
        ("net=100001", "", {"net": within("0", "1")}, "", ""),
        ("net=100001", "", {"net": within("0", "1")}, "broker", "net:unconfirmed"),
        ("net=100001", "", {"net": FIVE}, "unsigned", "net:unsigned"),
        ("net=100001", "", {"net": FIVE}, "USD", "net:tolerance_currency"),
        ("net=100000.05", "", {"net": FIVE}, "USD", ""),
        ("net=99999.95", "", {"net": FIVE}, "USD", ""),
        ("net=99999.94", "", {"net": FIVE}, "USD", "net:tolerance_currency"),
        ("net=100000.05", "", {"net": FIVE_DOLLARS}, "USD", ""),
        ("net=100001", "", {"net": FIVE_DOLLARS}, "", "net:unconfirmed"),
        ("quantity=999", "", {}, "", "quantity:unconfirmed"),
        ("paid=1000", "paid=1001", {}, "", "settlement_amount:unconfirmed"),
        ("", "paid=1000", {}, "", "settlement_currency:unconfirmed"),
        ("paid=1000", "", {}, "", ""),
        # A figure that does not settle passes if the rules ignore it, or within any tolerance.
        ("commission=1", "", {}, "", "commission:unconfirmed"),
        ("commission=1", "", {"commission": "NUFM"}, "", ""),
        ("commission=1", "", {"commission": FIVE}, "unsigned", ""),
        ("gross=100000", "", {}, "", ""),
        ("tax=10", "other=10", {}, "", ""),
        ("price=101", "", {}, "", "price:unconfirmed"),
        ("price=101 derived=price", "", {}, "", ""),
        ("price=101", "derived=price", {}, "", ""),
        # A net amount that is not compared may move only as far as its tolerated components, plus 2 %.
        ("net=100001", "", {"net": "NUFM"}, "", "net:unconfirmed"),
        ("net=100005 commission=5", "", {"net": "NUFM", "commission": FIVE}, "", ""),
        ("net=100005 commission=5", "", {"commission": FIVE}, "", "net:unconfirmed"),
        ("net=100005 commission=5", "", {"net": "NUFM", "commission": "NUFM"}, "", "net:unconfirmed"),
        ("net=101020 price=101", "", {"net": "NUFM", "price": FIVE}, "", ""),
        ("net=101021 price=101", "", {"net": "NUFM", "price": FIVE}, "", "net:unconfirmed"),
        (
            "net=100006 price=101 gross=100005",
            "gross=100000",
            {"net": "NUFM", "price": FIVE, "gross": FIVE},
            "",
            "net:unconfirmed",
        ),
    ],
)
def test_a_recorded_part_against_a_sides_claim(recorded, stated, tolerances, circumstances, found):
    currency = "USD" if circumstances == "USD" else "JPY"
    role = Role.BROKER if circumstances == "broker" else Role.INVESTOR
    rules = Rules.model_validate({"compare": {"fund": tolerances}}, strict=False)
    claims = (Claim(BUY, part(text, currency)) for text in (recorded, stated))
    deviations = compare_claim(*claims, role, TradeRules(rules, is_signed=circumstances != "unsigned"))
    assert [f"{deviation.field}:{deviation.code}" for deviation in deviations] == found.split()


@pytest.mark.parametrize(
    ("recorded", "stated", "shown"),
    [
        ({"isin": TOYOTA}, {"isin": SONY}, [(TOYOTA, SONY)]),
        ({"japan_code": "7203"}, {"japan_code": "6758"}, [("7203", "6758")]),
        ({"isin": TOYOTA, "japan_code": "7203"}, {"japan_code": "7203"}, []),
        ({"japan_code": "7203"}, {"isin": TOYOTA, "japan_code": "7203"}, []),
        ({"isin": TOYOTA, "japan_code": "7203"}, {"isin": TOYOTA}, []),
    ],
)
def test_securities_are_compared_by_a_code_that_both_have(recorded, stated, shown):
    terms = (BUY.model_copy(update={"instrument": Instrument(**codes)}) for codes in (recorded, stated))
    assert [(deviation.recorded, deviation.stated) for deviation in compare_terms(*terms)] == shown


@pytest.mark.parametrize(
    ("rules", "is_in_tokyo", "currency", "amounts", "is_covered"),
    [
        ({}, True, "JPY", "5", True),
        ({}, True, "USD", "5", False),
        ({}, True, "USD", "5 0.5", True),
        ({}, False, "USD", "5", True),
        ({"settlement": {"calendar": "NYSE"}}, True, "USD", "5", True),
        ({"currency": "USD"}, True, "USD", "5", True),
        ({"currency": "USD"}, True, "JPY", "5", False),
        ({"commission": {"tariffs": [TARIFF | {"currency": "USD"}]}}, True, "USD", "5", True),
        ({"commission": {"tariffs": [TARIFF | {"currency": "USD"}, TARIFF]}}, True, "USD", "5", False),
    ],
)
def test_the_currency_of_amounts_that_state_none(rules, is_in_tokyo, currency, amounts, is_covered):
    signed = TradeRules(Rules.model_validate(rules, strict=False), is_in_tokyo=is_in_tokyo)
    assert signed.covers(currency, None, *map(Decimal, amounts.split())) is is_covered


@pytest.mark.parametrize(("currency", "fields"), [("EUR", []), ("JPY", ["settlement_amount"])])
def test_a_converted_amount_takes_the_limits_of_the_currency_that_is_paid(currency, fields):
    tolerance = within("0", "0", by_currency=[{"currency": currency, "below": "5", "above": "5"}])
    rules = Rules.model_validate(
        {"compare": {"second_currency": {"settlement_amount": tolerance}}}, strict=False
    )
    claims = (Claim(BUY, part(text)) for text in ("paid=1000", "paid=1001"))
    assert [found.field for found in compare_claim(*claims, Role.INVESTOR, TradeRules(rules))] == fields
