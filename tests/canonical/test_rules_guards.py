"""The rules that firms can sign and how they are read, with a model-written row for each clause."""

from datetime import date, timedelta

import pytest
from pydantic import ValidationError
from scenes.tooling.named_rows import table
from small_trade import SONY

from canonical.rules import Agreeing, Rules
from canonical.rules.charges import ConsumptionTax, FeeRule, Tariff
from canonical.rules.compared import Compare, FundCompared
from canonical.rules.reading import RulesReader, read_rules
from canonical.rules.scope import MissingFact, ScopedClause, TradeFacts
from canonical.rules.timetable import Deadlines, Settlement
from canonical.rules.tolerance import Tolerance
from canonical.rules.versions import RulesVersions, rules_before
from canonical.security import SecurityKind, SecurityTerms
from canonical.trade import OrderFormat

DAY = date(2026, 11, 20)
REQUIRED = {Tariff: {"bands": [{}]}, FeeRule: {"kind": "levy"}}
ONE = {"code": "MNMX", "below": 1, "above": 1}
BROKERS = ONE | {"holds": "broker"}
DOLLARS = {"currency": "USD", "below": 2, "above": 2}
RATE = {"since": DAY, "rate": "0.1"}
LEVY = {"kind": "levy"}
CYCLE = {"kind": "government_bond", "days": 3}


def read(kind, fields: dict):
    return kind.model_validate(REQUIRED.get(kind, {}) | fields, strict=False)


@table(
    "kind, sound, change, cause",
    {
        "a trust bank has nothing to affirm": (
            Agreeing,
            {"trust_bank_affirms": True},
            {"confirm_by_calculation": True},
            "conflict",
        ),
        "acceptance and a trust bank": (
            Agreeing,
            {"confirm_by_acceptance": True},
            {"trust_bank_affirms": True},
            "excludes",
        ),
        "acceptance and calculation": (
            Agreeing,
            {"confirm_by_calculation": True},
            {"confirm_by_acceptance": True},
            "excludes",
        ),
        "a kind is partly taxed": (
            Rules,
            {"fees": [LEVY | {"taxed": True}, {"kind": "stamp"}]},
            {"fees": [LEVY, LEVY | {"taxed": True}]},
            "only some",
        ),
        "the first band": (Tariff, {}, {"bands": [{"above": 1}]}, "must begin"),
        "a band twice": (Tariff, {}, {"bands": [{}, {}]}, "ascending"),
        "a marginal flat charge": (
            Tariff,
            {"bands": [{}, {"above": 1, "flat": 1}]},
            {"applied": "marginal"},
            "only have a rate",
        ),
        "a marginal charge per share": (
            Tariff,
            {"applied": "marginal"},
            {"bands": [{"per_share": 1}]},
            "only have a rate",
        ),
        "crossed limits": (Tariff, {"minimum": 1, "maximum": 1}, {"minimum": 2}, "exchange the two"),
        "a discount": (
            Tariff,
            {"discount_percent": 100, "minimum": 1},
            {"discount_percent": 101},
            "at most 100",
        ),
        "venue and venues": (Tariff, {"venues": ["XTKS"], "maximum": 1}, {"venue": "XTKS"}, "either venue"),
        "venue and exceptions": (Tariff, {"venue": "XTKS"}, {"except_venues": ["XNGO"]}, "either venue"),
        "a mistyped ISIN": (
            Tariff,
            {"securities": ["JP", SONY]},
            {"securities": ["JP3435000008"]},
            "check digit",
        ),
        "a tax date twice": (ConsumptionTax, {"rates": [RATE]}, {"rates": [RATE, RATE]}, "order of date"),
        "a fee's date twice": (FeeRule, {"rates": [RATE]}, {"rates": [RATE, RATE]}, "order of date"),
        "a rate above one": (FeeRule, {"rate": 1}, {"rate": "1.01"}, "fraction"),
        "rates and a rate": (FeeRule, {"rate": 1}, {"rates": [RATE]}, "each of them"),
        "rates and a flat charge": (FeeRule, {"flat": 1}, {"rates": [RATE]}, "each of them"),
        "rates and a charge per share": (FeeRule, {"per_share": 1}, {"rates": [RATE]}, "each of them"),
        "a date without rates": (
            FeeRule,
            {"dated_by": "trade_date", "rates": [RATE]},
            {"rates": None},
            "selects one",
        ),
        "a threshold's currency": (
            FeeRule,
            {"threshold": 1, "currency": "USD"},
            {"currency": None},
            "are amounts",
        ),
        "a unit's currency": (FeeRule, {}, {"rounding_unit": 1}, "are amounts"),
        "a unit's decimals": (
            FeeRule,
            {"rounding_unit": "0.01", "currency": "USD"},
            {"currency": "JPY"},
            "cannot have more",
        ),
        "a cycle twice": (Settlement, {"by_kind": [CYCLE]}, {"by_kind": [CYCLE, CYCLE]}, "twice"),
        "a deadline's zone": (Deadlines, {}, {"remind_at": ["15:00", "16:00Z"]}, "without a zone"),
        "its fraction": (Deadlines, {}, {"remind_at": ["16:00:00.5"]}, "without a zone"),
        "their order": (Deadlines, {"remind_at": ["15:00"]}, {"remind_at": ["16:00", "15:00"]}, "ascending"),
        "missing limits": (Tolerance, {}, {"code": "MNMX"}, "needs below and above, but has none"),
        "needless limits": (Tolerance, ONE, {"code": "EXCT"}, "needs no limits, but has below, above"),
        "a currency without limits": (Tolerance, {}, {"by_currency": [{"currency": "USD"}]}, "same absolute"),
        "a currency with other limits": (
            Tolerance,
            ONE,
            {"by_currency": [DOLLARS, {"currency": "EUR", "maximum": 1}]},
            "same absolute",
        ),
        "a currency twice": (
            Tolerance,
            ONE | {"by_currency": [DOLLARS]},
            {"by_currency": [DOLLARS] * 2},
            "twice",
        ),
        "a quantity's currency": (
            FundCompared,
            {"quantity": ONE, "net": ONE | {"by_currency": [DOLLARS]}},
            {"quantity": ONE | {"by_currency": [DOLLARS]}},
            "no currency",
        ),
        "a date's limits": (FundCompared, {"fees": ONE}, {"trade_date": ONE}, "not a number"),
        "two holders": (FundCompared, {"net": BROKERS}, {"fees": ONE}, "same `holds`"),
        "a factor's limits": (
            Compare,
            {"bond": {"factor": "TELL"}},
            {"bond": {"factor": ONE}},
            "accepts only",
        ),
        "a calculated conversion": (
            Compare,
            {"fund": {"net": BROKERS}},
            {"second_currency": {"settlement_amount": ONE | {"holds": "calculation"}}},
            "no exchange rate",
        ),
        "a conversion's holder": (
            Compare,
            {"second_currency": {"settlement_amount": BROKERS}},
            {"fund": {"net": ONE}},
            "converted from net",
        ),
        "the net amount's holder": (
            Compare,
            {"second_currency": {"settlement_amount": ONE}, "fund": {"net": ONE}},
            {"fund": {"net": BROKERS}},
            "converted from net",
        ),
    },
)
def test_one_change_makes_a_sound_clause_invalid(kind, sound, change, cause):
    read(kind, sound)
    with pytest.raises(ValidationError, match=cause):
        read(kind, sound | change)


FIRST = {"own_figures_first": True}


@pytest.mark.parametrize(
    ("name", "kind", "holding", "failing"),
    [
        (
            "speaks_first",
            Agreeing,
            [FIRST],
            [
                {},
                FIRST | {"way": "affirmation"},
                FIRST | {"auto_affirm": True},
                FIRST | {"confirm_by_calculation": True},
                FIRST | {"confirm_by_acceptance": True},
            ],
        ),
        (
            "is_free",
            Tariff,
            [{}],
            [
                {"minimum": 1},
                {"bands": [{}, {"above": 1, "rate": 1}]},
                {"bands": [{"flat": 1}]},
                {"bands": [{"per_share": 1}]},
            ],
        ),
        (
            "taxes_any_fee",
            Rules,
            [{"consumption_tax": {"on_fees": True}}, {"fees": [LEVY, {"kind": "stamp", "taxed": True}]}],
            [{}],
        ),
        (
            "rests_on_calculation",
            FundCompared,
            [{"net": ONE | {"holds": "calculation"}}],
            [{"net": ONE}, {"net": {"holds": "calculation"}}],
        ),
        ("asks_for_figures", FundCompared, [{"gross": "CPOP"}], [{}]),
    ],
)
def test_a_property_of_a_clause(name, kind, holding, failing):
    assert [fields for fields in holding + failing if getattr(read(kind, fields), name)] == holding


@table(
    "conditions, facts, expected",
    {
        "none": ({}, {}, True),
        "a listed security": ({"securities": ["JP"]}, {"isin": SONY}, True),
        "another": ({"securities": ["GB"]}, {"isin": SONY}, False),
        "an exception": ({"except_securities": [SONY]}, {"isin": SONY}, False),
        "no venue": ({"venues": ["XTKS"]}, {}, MissingFact("venue")),
        "an excepted venue": ({"except_venues": ["XTKS"]}, {"venue": "XTKS"}, False),
        "another venue": ({"except_venues": ["XTKS"]}, {"venue": "XNGO"}, True),
        "another currency": ({"currency": "USD"}, {"currency": "JPY"}, False),
        "a known fact decides": ({"currency": "USD", "venues": ["XTKS"]}, {"currency": "JPY"}, False),
        "no bond": ({"kinds": ["government_bond"]}, {}, False),
        "some bond": ({"kinds": ["government_bond"]}, {"face_amount": True}, MissingFact("kind")),
        "master data without a kind": (
            {"kinds": ["government_bond"]},
            {"face_amount": True, "security": SecurityTerms(isin=SONY)},
            MissingFact("kind"),
        ),
        "with the kind": (
            {"kinds": ["government_bond"]},
            {"security": SecurityTerms(isin=SONY, kind=SecurityKind.GOVERNMENT_BOND)},
            True,
        ),
    },
)
def test_the_trades_that_a_charge_covers(conditions, facts, expected):
    assert read(ScopedClause, conditions).covers(TradeFacts(**facts)) == expected


@pytest.mark.parametrize(
    ("fund", "price", "is_covered"),
    [("F1", 99, True), ("F1", 100, False), ("F1", None, False), ("F2", 99, False)],
)
def test_a_tariff_for_one_fund_below_100(fund, price, is_covered):
    tariff = read(Tariff, {"funds": ["F1"], "price_below": 100})
    assert tariff.covers_part(TradeFacts(account=fund, price=price)) is is_covered


@table(
    "formats, stated, expected",
    {
        "only other formats have tariffs": (["basic", None], "principal", True),
        "it has its own": (["basic", "principal"], "principal", False),
        "no format has one": ([None], "principal", False),
        "another format": (["basic"], "program", False),
    },
)
def test_principal_is_a_mere_capacity(formats, stated, expected):
    rules = read(
        Rules, {"commission": {"tariffs": [{"bands": [{}], "order_format": name} for name in formats]}}
    )
    assert rules.is_mere_capacity(OrderFormat(stated)) is expected


@table(
    "rules, tariff, currency",
    {
        "a rate alone": ({}, {}, None),
        "whole amounts in Tokyo": ({}, {"minimum": 1}, "JPY"),
        "a fraction": ({}, {"minimum": 1, "maximum": "1.5"}, None),
        "another calendar": ({"settlement": {"calendar": "NYSE"}}, {"minimum": 1}, None),
        "its own": ({}, {"minimum": 1, "currency": "USD"}, "USD"),
        "certain securities": ({}, {"minimum": 1, "securities": ["GB"]}, None),
        "certain venues": ({}, {"minimum": 1, "venues": ["XLON"]}, None),
        "one venue": ({}, {"minimum": 1, "venue": "XLON"}, None),
        "the document's": ({"currency": "EUR"}, {"minimum": 1, "venue": "XLON"}, "EUR"),
        "that of all tariffs": (
            {"commission": {"tariffs": [{"bands": [{}], "currency": "USD"}]}},
            {"minimum": 1},
            "USD",
        ),
        "tariffs in two": (
            {"commission": {"tariffs": [{"bands": [{}], "currency": code} for code in ("USD", "EUR")]}},
            {"minimum": 1},
            "JPY",
        ),
    },
)
def test_the_currency_of_a_charge(rules, tariff, currency):
    assert (
        RulesReader(read(Rules, rules), is_in_tokyo=True).find_charge_currency(read(Tariff, tariff))
        == currency
    )


@table(
    "rules, field, signed, expected",
    {
        "an essential field": ({}, "fund.quantity", "NUFM", "EXCT"),
        "another field": ({}, "fund.price", "NUFM", "NUFM"),
        "a quantity's limits": ({}, "fund.quantity", ONE, ONE),
        "a withheld amount": ({"agreeing": FIRST}, "fund.net", "CPOP", "NUFM"),
        "it must be equal": ({"agreeing": FIRST}, "fund.net", "EXCT", "EXCT"),
        "a total": ({"agreeing": FIRST}, "total.net", "CPOP", "CPOP"),
        "a gross amount": ({"agreeing": FIRST}, "fund.gross", "CPOP", "CPOP"),
        "nothing is withheld": ({}, "fund.net", "CPOP", "CPOP"),
        "limits in dollars": ({"currency": "USD"}, "fund.net", ONE, ONE),
        "limits in yen": ({"currency": "JPY"}, "fund.net", ONE, "EXCT"),
        "no limits": ({"currency": "JPY"}, "fund.net", "NUFM", "NUFM"),
        "listed limits": (
            {"currency": "JPY"},
            "fund.net",
            ONE | {"by_currency": [DOLLARS]},
            ONE | {"below": 2, "above": 2},
        ),
        "limits without a currency": ({}, "fund.net", ONE, ONE | {"below": "0.01", "above": "0.01"}),
    },
)
def test_the_tolerance_of_a_trade_in_dollars(rules, field, signed, expected):
    level, name = field.split(".")
    found = read_rules(read(Rules, rules | {"compare": {level: {name: signed}}}), "USD", is_in_tokyo=True)
    assert getattr(getattr(found.compare, level), name) == Tolerance.model_validate(expected, strict=False)


@table(
    "signed_at, agreed_at, days, currency",
    {
        "an open trade": ((3, 5), None, 0, "EUR"),
        "an earlier trade date": ((3, 5), None, -1, "JPY"),
        "agreed after both": ((3, 5), 6, 0, "EUR"),
        "agreed with the second": ((3, 5), 5, 0, "USD"),
        "agreed before both": ((3, 5), 2, 0, "JPY"),
        "signed before matching/7": ((0, 5), 0, 0, "USD"),
    },
)
def test_the_version_of_a_trade(signed_at, agreed_at, days, currency):
    later = ((DAY, Rules(currency="USD")), (DAY, Rules(currency="EUR")))
    versions = RulesVersions(Rules(currency="JPY"), later, signed_at=signed_at)
    assert rules_before(versions, agreed_at).on(DAY + timedelta(days)).currency == currency
