"""The figures that a correction, an amendment or an acceptance sends, with a row for each clause."""

from dataclasses import replace
from decimal import Decimal

import pytest
from scenes.tooling.named_rows import table
from small_trade import (
    AGREED,
    AMENDMENT,
    DEARER,
    F1,
    F2,
    FUNDS,
    SINGLES,
    SONY,
    affirm,
    agree,
    allocation,
    at_broker,
    at_manager,
    cancel,
    figures,
    notice,
    outline,
    report,
    single,
)

from node.workflow.trade_actions.amendments import build_figure_form, restate_as_agreed
from node.workflow.trade_actions.amounts import derive_block_price, list_wrong_amounts
from node.workflow.trade_actions.offers import build_actions
from node.workflow.trade_actions.restatement import adopt_figures

RECORD = agree(*AGREED)
DOLLARS = "settles=USD:200.22 rate=USD/JPY:100"


def fill_in(state, typed: str):
    """Type "name=text" into F1's fields, or "F2/name=text" into F2's."""
    fields = {}
    for name, text in (word.split("=") for word in typed.split(", ") if word):
        place = f"{F2}/0" if name.startswith("F2/") else f"{F1}/0"
        place = "block" if name == "settlement_date" else place
        fields[f"{'amend/' if state.agreed else ''}{place}/{name.removeprefix('F2/')}"] = text
    return build_figure_form(state, fields)


def describe(form) -> str:
    """Return a form's faults, and the messages that it sends."""
    faults = [
        f"{figure.name}: {figure.fault}" for fund in form.funds for figure in fund.figures if figure.fault
    ]
    return ", ".join(dict.fromkeys(faults)) + (outline(form.offer.groups) if form.offer else "")


@table(
    "own, theirs, typed, expected",
    {
        "a commission": ("", "", "commission=30", 20_032),
        "an empty commission": ("", "", "commission= ", 20_002),
        "a dash": ("", "", "commission=-", 20_002),
        "an empty price": ("", "", "price=", "price: number"),
        "a share's price in percent": ("", "", "price=101%", "price: number"),
        "a quantity in yen": ("", "", "quantity=¥100", "quantity: number"),
        "no quantity": ("", "", "quantity=0", "quantity: range"),
        "forty characters": ("", "", f"commission={'30':>40}", 20_032),
        "more": ("", "", f"commission={'30':>41}", "commission: range"),
        "a price": ("", "", "price=101.5", 20_322),
        "a quantity": ("", "", "quantity=100", 10_022),
        "a price with its gross amount": ("", "", "price=101, gross=20201", 20_223),
        "a wrong gross amount": ("", "", "gross=30000", "gross: arithmetic"),
        "a rounded gross amount stays": ("gross=20001", "", "commission=30", 20_033),
        "also if it is not stated": ("net=20023", "", "commission=30", 20_033),
        "a wrong one does not": ("gross=30000 commission=20", "", "commission=30", 20_032),
        "a net amount beside a gross amount": ("", "", "net=1, commission=30", 20_032),
        "a net amount alone": ("gross=none", "", "net=20023", 20_023),
        "a wrong net amount": ("gross=none", "", "net=30000", "net: arithmetic"),
        "the counterparty's figures as typed": (
            "commission=21 net=20022",
            "gross=none",
            "commission=20",
            20_022,
        ),
        "they do not add up": ("commission=520 tax=2 gross=none", "net=20522", "commission=20", 20_022),
        "one of two fees": ("levy=5 stamp=7", "", "fee levy=6", 20_035),
        "a fee is removed": ("levy=5", "", "fee levy=", 20_022),
        "the counterparty's fee": ("", "levy=5", "fee levy=5", 20_027),
        "a credit": ("other=-5 levy=5", "", "fee other=-6", 20_021),
        "a charge is no credit": ("other=-5 levy=5", "", "fee levy=-6", "fee levy: range"),
        "nor is a fee of nothing": ("levy=0", "", "fee levy=-6", "fee levy: range"),
        "a stale second currency": (DOLLARS, "", "commission=1020", "settlement_amount: conversion"),
        "its new amount": (DOLLARS, "", "commission=1020, settlement_amount=210.22", 21_022),
        "its new rate": (DOLLARS, "", "exchange_rate=50.055, settlement_amount=400", 20_022),
        "no rate": (DOLLARS, "", "exchange_rate=0", "exchange_rate: range"),
        "yen beside dollars": (DOLLARS, "", "commission=20.5", "commission: decimals"),
        "a wrong conversion leaves the gross amount": (
            "gross=20001 settles=USD:9 rate=USD/JPY:100",
            "",
            "settlement_amount=200.23",
            20_023,
        ),
        "a second currency without a rate": ("settles=USD:200", "", "settlement_amount=201", 20_022),
        "a negative commission": ("", "", "commission=-1", "commission: range"),
        "a yen that still adds up": ("net=20022", "commission=50", "commission=21", 20_023),
    },
)
def test_the_net_amount_or_the_fault_of_a_typed_figure(own, theirs, typed, expected):
    state = at_broker(single(f"F1 200 {own}", "B1"), single(f"F1 200 {theirs}", "M1"))
    assert describe(fill_in(state, typed)).removeprefix("confirmation B1 ") == str(expected)


@table(
    "theirs, typed, net, days",
    {
        "interest follows the face amount": ("F1 200 accrued=44", "quantity=100", 92, 10),
        "unless it is typed": ("F1 200 accrued=44", "quantity=100, accrued=30", 102, 10),
        "or the matching checks it": ("F1 100 accrued=44", "quantity=100", 112, 10),
        "the counterparty's brings its days": ("F1 200 accrued=44", "accrued=44", 166, 11),
        "unchanged interest does not": ("F1 200 accrued=40", "commission=30", 172, 10),
        "negative interest": ("F1 200 accrued=44", "accrued=-4", 118, 10),
        "a price in percent": ("F1 200 accrued=44", "price=110%", 172, 10),
    },
)
def test_a_bond_at_par_with_a_factor_of_one_half(theirs, typed, net, days):
    bond = {"price": "1", "factor": "0.5"}
    own = single("F1 200 accrued=40 commission=20", "B1", days_accrued=10, **bond)
    state = at_broker(own, allocation(**bond), single(theirs, "M2", days_accrued=11, **bond))
    [[sent]] = fill_in(state, typed).offer.groups
    assert (sent.funds[0].net.amount, sent.terms.bond.days_accrued) == (net, days)


@table(
    "own, theirs, typed, name, shown",
    {
        "the net amount follows": (
            "",
            "",
            "commission=30",
            "net",
            {"now": "20032", "calculated": "20032", "follows": True},
        ),
        "the gross amount stays": (
            "",
            "",
            "commission=30",
            "gross",
            {"calculated": "", "follows": False, "differs": False},
        ),
        "after a fault": ("", "", "commission=x", "net", {"now": ""}),
        "a typed net amount after a fault": ("gross=none", "", "commission=x", "net", {"now": "20022"}),
        "a fee that they lack": ("levy=5", "", "", "fee levy", {"own": "5", "theirs": "0", "differs": True}),
        "a gross amount that they lack": ("", "gross=none", "", "gross", {"theirs": ""}),
        "another currency": (
            DOLLARS,
            "settles=EUR:150",
            "",
            "settlement_amount",
            {"unit": "USD", "theirs": "150 EUR"},
        ),
        "the same rate": (DOLLARS, DOLLARS, "", "exchange_rate", {"unit": "USD/JPY", "theirs": "100"}),
    },
)
def test_a_figure_in_the_form(own, theirs, typed, name, shown):
    [fund] = fill_in(at_broker(single(f"F1 200 {own}", "B1"), single(f"F1 200 {theirs}", "M1")), typed).funds
    [figure] = [figure for figure in fund.figures if figure.name == name]
    assert {field: getattr(figure, field) for field in shown} == shown


OWN_BLOCKS = (
    single("F1 200", "B2", block=True, quantity="200"),
    single("F2 100", "B3", block=True, quantity="100"),
)
FIVE_MESSAGES = (notice(), notice("B4"), notice("B5"), *SINGLES)
BOND = (report(bond=True), figures(bond=True))
NEXT_DAY = "settlement_date=2026-11-26"


@table(
    "state, typed, expected",
    {
        "only the fund's message": (at_broker(notice(), *SINGLES), "commission=30", "confirmation B2 20032"),
        "a closed trade": (at_broker(*SINGLES, is_open=False), "commission=30", ""),
        "a pending request": (at_broker(*SINGLES, asked=cancel("M1")), "commission=30", ""),
        "an agreed fund": (at_broker(*SINGLES, matched={F1}), "commission=30", ""),
        "another fund's fault": (at_broker(*SINGLES), "commission=30, F2/price=x", "price: number"),
        "an agreed block": (at_broker(report()), "quantity=100", "quantity: sum"),
        "a differing block follows": (
            at_broker(notice(), *SINGLES, block_differs=True),
            "quantity=100",
            "notice B1, confirmation B2 10022",
        ),
        "unless it stays": (
            at_broker(notice(), *SINGLES, block_differs=True),
            "commission=30",
            "confirmation B2 20032",
        ),
        "or nothing is left of it": (
            at_broker(notice(quantity="100"), *SINGLES, block_differs=True),
            "quantity=100",
            "confirmation B2 10022",
        ),
        "the allocation follows": (
            at_manager(figures(), block_differs=True),
            "quantity=100",
            "instruction M1 100 100, calculation M1 10022 10011",
        ),
        "the first of a fund's parts": (
            at_broker(single("F1 200, F1 100 price=101", "B1")),
            "commission=30",
            "confirmation B1 20032 10111",
        ),
        "an amendment starts from the record": (
            at_broker(report(DEARER), agreed=RECORD),
            "F2/commission=20",
            "notice B1, confirmation B1 20022 10021",
        ),
        "an unchanged amendment": (at_broker(report(DEARER), agreed=RECORD), "", ""),
        "an amendment during a request": (
            at_broker(report(), agreed=RECORD, asked=cancel("M1")),
            "commission=30",
            "",
        ),
        "during an own request": (
            at_broker(report(), agreed=RECORD, requested=AMENDMENT),
            "commission=30",
            "",
        ),
        "after a consent all is restated": (
            at_broker(superseded=SINGLES, agreed=RECORD),
            "commission=30",
            "confirmation B2 20032, confirmation B3 10011",
        ),
        "a new date is for all funds": (
            at_broker(*SINGLES, agreed=RECORD),
            NEXT_DAY,
            "confirmation B2 20022, confirmation B3 10011",
        ),
        "the trade date": (
            at_broker(report(), agreed=RECORD),
            "settlement_date=2026-11-20",
            "notice B1, confirmation B1 20022 10011",
        ),
        "before it": (
            at_broker(report(), agreed=RECORD),
            "settlement_date=2026-11-19, commission=30",
            "settlement_date: date",
        ),
        "no date": (at_broker(report(), agreed=RECORD), "settlement_date=soon", "settlement_date: date"),
        "a bond's date": (at_broker(*BOND, agreed=agree(*BOND)), NEXT_DAY, ""),
        "the date of several blocks": (at_broker(notice(), *OWN_BLOCKS, agreed=RECORD), NEXT_DAY, ""),
        "more than one submission": (at_broker(*FIVE_MESSAGES, agreed=RECORD), NEXT_DAY, ""),
        "a wrong figure beside a differing block": (
            at_broker(report(), block_differs=True),
            "quantity=x",
            "quantity: number",
        ),
        "no counterparty yet": (
            at_broker(single("F1 200 net=20022", "B2")),
            "net=20023",
            "confirmation B2 20023",
        ),
        "a bond against shares": (
            at_broker(BOND[0], figures("F1 200 accrued=5, F2 100")),
            "accrued=5",
            "notice B1, confirmation B1 20027 10011",
        ),
        "shares against a bond": (
            at_broker(report(), figures("F1 200 accrued=5, F2 100", bond=True)),
            "accrued=5",
            "notice B1, confirmation B1 20027 10011",
        ),
    },
)
def test_the_messages_of_a_correction(state, typed, expected):
    assert describe(fill_in(state, typed)) == expected


@pytest.mark.parametrize("agreed", [None, RECORD], ids=["open", "agreed"])
def test_fields_of_a_correction_and_an_amendment_do_not_mix(agreed):
    fields = {f"{F1}/0/commission": "30", f"amend/{F2}/0/commission": "30"}
    assert build_figure_form(at_broker(report(), agreed=agreed), fields).offer is None


@table("groups, expected", {"shares": (AGREED, [True, False, False]), "a bond": (BOND, [False] * 3)})
def test_only_the_block_of_shares_has_a_date_to_amend(groups, expected):
    form = fill_in(at_broker(*groups, agreed=agree(*groups)), "")
    assert form.is_amendment
    assert [fund.figures[-1].name == "settlement_date" for fund in form.funds] == expected


@table(
    "own, theirs, quantity, gross",
    {
        "the counterparty's block": ({"gross": "30000"}, True, 100, 20_000),
        "another block": ({"gross": "30000"}, True, 150, None),
        "no own gross amount": ({}, True, 100, None),
        "no counterparty": ({"gross": "30000"}, False, 100, None),
    },
)
def test_the_block_after_a_corrected_quantity(own, theirs, quantity, gross):
    others = [figures("F1 100, F2 100", quantity="200", gross="20000")] if theirs else []
    form = fill_in(at_broker(notice(**own), *SINGLES, *others, block_differs=True), f"quantity={quantity}")
    [[sent, fund]] = form.offer.groups
    assert (sent.block.quantity, sent.block.gross and sent.block.gross.amount, fund.block) == (
        quantity + 100,
        gross,
        None,
    )
    shown = [(figure.own, figure.now, figure.follows) for figure in form.funds[0].figures]
    assert shown == [("300", str(quantity + 100), True), ("100", "100", True)]


@table(
    "state, before, after, price",
    {
        "all funds move": (at_broker(), FUNDS, "F1 300 price=103", "103"),
        "from other prices": (at_broker(), "F1 300 price=99", "F1 300 price=103", "100"),
        "the same in an amendment": (at_broker(agreed=RECORD), "F1 300 price=99", "F1 300 price=103", "103"),
        "only a quantity is amended": (at_broker(agreed=RECORD), "F1 300 price=99", "F1 200 price=99", "100"),
        "one fund moves": (at_broker(), FUNDS, "F1 200 price=103, F2 100", "100"),
        "one fund is amended": (at_broker(agreed=RECORD), FUNDS, "F1 200 price=103, F2 100", "102"),
        "no price is amended": (
            at_broker(agreed=RECORD),
            "F1 200 price=103, F2 100",
            "F1 200 price=103, F2 100",
            "100",
        ),
        "a bond has eight decimals": (
            at_broker(*BOND, agreed=RECORD),
            FUNDS,
            "F1 200, F2 100 price=101",
            "100.33333333",
        ),
    },
)
def test_the_price_of_a_block_at_100(state, before, after, price):
    old, new = (single(funds, "B1")[0].funds for funds in (before, after))
    assert derive_block_price(state, RECORD.block.price, old, new).value == Decimal(price)


STEPPED_OUT = "F1 200, F2 100 step_out=1"
LATER_FUND = agree(*(side(settlement_date="2026-11-26") for side in (report, figures))).funds[1]


@table(
    "state, expected",
    {
        "an allocation gets amounts": (
            at_manager(allocation(), agreed=RECORD),
            "instruction 200 100, calculation 20022 10011",
        ),
        "another own block": (
            at_broker(report("F1 200", quantity="200"), agreed=RECORD),
            "notice, confirmation 20022 10011",
        ),
        "an open trade": (at_broker(report()), ""),
        "no message": (at_manager(agreed=RECORD), ""),
        "a response": (at_manager(figures(), affirm(), agreed=RECORD), ""),
        "a missing fund": (at_broker(SINGLES[0], agreed=RECORD), ""),
        "a step-out": (at_broker(report(), agreed=agree(report(STEPPED_OUT), figures(STEPPED_OUT))), ""),
        "two dates": (at_broker(report(), agreed=replace(RECORD, funds=(RECORD.funds[0], LATER_FUND))), ""),
        "a fund does not fit its block": (
            at_broker(single("F1 50", "B2", block=True, quantity="50"), SINGLES[1], agreed=RECORD),
            "",
        ),
    },
)
def test_own_messages_with_the_agreed_figures(state, expected):
    assert outline(restate_as_agreed(state)) == expected


def read(record, path: str) -> str | None:
    """Return the value at a dotted path as text; None if the path ends early."""
    for name in path.split("."):
        record = record and (record[int(name)] if name.isdigit() else getattr(record, name))
    return None if record is None else str(record)


TWO_PARTS = {"funds": "F1 150 price=99 reference=X, F1 150 price=101 reference=Y"}


@table(
    "own, theirs, path, expected",
    {
        "another ISIN": ({}, {"isin": SONY}, "terms.instrument.isin", SONY),
        "the same ISIN": (
            {"isin": SONY, "code": "6758"},
            {"isin": SONY},
            "terms.instrument.japan_code",
            "6758",
        ),
        "only they lack the ISIN": (
            {"isin": SONY, "code": "6758"},
            {"code": "6758"},
            "terms.instrument.isin",
            SONY,
        ),
        "only we lack it": ({"code": "6758"}, {"isin": SONY, "code": "6758"}, "terms.instrument.isin", None),
        "another venue": ({"venue": "XTKS"}, {"venue": "XNGO"}, "terms.venue", "XNGO"),
        "only our venue": ({"venue": "XTKS"}, {}, "terms.venue", "XTKS"),
        "only theirs": ({}, {"venue": "XNGO"}, "terms.venue", None),
        "their gross amount": ({"gross": "30001"}, {"gross": "30000"}, "block.gross.amount", "30000"),
        "only our gross amount": ({"gross": "30000"}, {}, "block.gross.amount", "30000"),
        "it is stale": ({"gross": "30000"}, {"price": "101"}, "block.gross", None),
        "only their gross amount": ({}, {"gross": "30000"}, "block.gross", None),
        "another factor": ({"factor": "0.5"}, {"factor": "0.4"}, "terms.bond.factor", "0.4"),
        "only our factor": ({"factor": "0.5"}, {"bond": True, "price": "99"}, "terms.bond.factor", "0.5"),
        "only our days": ({"days_accrued": 5}, {"bond": True, "price": "99"}, "terms.bond.days_accrued", "5"),
        "only their bond": ({}, {"days_accrued": 6, "price": "99"}, "terms.bond.days_accrued", "6"),
        "other days alone": (
            {"factor": "1", "days_accrued": 5},
            {"factor": "1", "days_accrued": 6},
            "terms.bond.days_accrued",
            "5",
        ),
        "their factor alone": ({}, {"factor": "1"}, "terms.bond", None),
        "our factor alone": ({"factor": "1"}, {"days_accrued": 6}, "terms.bond.days_accrued", None),
        "our reference": ({"funds": "F1 300 reference=R"}, TWO_PARTS, "parts.0.reference", "R"),
        "it is used once": ({"funds": "F1 300 reference=R"}, TWO_PARTS, "parts.1.reference", None),
        "a fund's price": ({"funds": "F1 300 price=100"}, TWO_PARTS, "parts.1.price.value", "101"),
        "our account": (
            {"funds": "F1 300 investor_account=A"},
            {"funds": "F1 300 investor_account=B"},
            "parts.0.settlement.investor.account",
            "A",
        ),
        "no account of an added fund": (
            {"funds": "F1 300"},
            {"funds": "F1 200, F2 100 broker_account=B"},
            "parts.1.settlement",
            None,
        ),
        "their fund's format": (
            {"funds": "F1 300 format=basic"},
            {"funds": "F1 300 format=program"},
            "parts.0.order_format",
            "program",
        ),
        "their block's format": (
            {"funds": "F1 300 format=basic"},
            {"order_format": "program"},
            "parts.0.order_format",
            "program",
        ),
        "only our format": ({"funds": "F1 300 format=basic"}, {}, "parts.0.order_format", "basic"),
        "only their block's": ({}, {"order_format": "program"}, "parts.0.order_format", None),
        "their mixed formats": (
            {},
            {"order_format": "program", "funds": "F1 200, F2 100 format=basic"},
            "parts.0.order_format",
            "program",
        ),
        "our cash account": (
            {"funds": "F1 300 investor_cash_account=C"},
            {},
            "parts.0.settlement.investor.cash_account",
            "C",
        ),
        "it is for another currency": (
            {"funds": "F1 300 investor_account=A investor_cash_account=C"},
            {"funds": "F1 200 settles=USD:200, F2 100 settles=USD:100"},
            "parts.0.settlement.investor.cash_account",
            None,
        ),
    },
)
def test_a_field_after_adopting_the_counterpartys_figures(own, theirs, path, expected):
    [(allocated, calculated)] = adopt_figures([figures(**own)], report(**theirs)[1], with_block=True)
    assert read(allocated, path.replace("parts", "allocations")) == expected
    assert read(calculated, path.replace("parts", "funds")) == expected


WRONG = report("F1 200 net=99999, F2 100")


@table(
    "state, expected",
    {
        "an open fund": (at_manager(WRONG), [["F1"]]),
        "an agreed fund": (at_manager(WRONG, matched={F1}), [[]]),
        "a consent, but not a refusal": (at_manager(*AGREED, asked=WRONG), [["F1"], []]),
    },
)
def test_the_wrong_amounts_that_an_action_would_agree_to(state, expected):
    assert [
        [wrong.account for wrong in list_wrong_amounts(state, offer)] for offer in build_actions(state)
    ] == expected


def test_an_unchanged_form_shows_its_block_and_offers_nothing():
    form = fill_in(at_broker(report(), block_differs=True), "")
    assert (form.funds[0].figures[0].now, form.offer) == ("300", None)
    assert fill_in(at_broker(notice(), block_differs=True), "").funds == ()


def test_a_typed_amount_is_no_longer_marked_as_derived():
    [own] = single("F1 200", "B1")
    own = replace(own, funds=(replace(own.funds[0], derived=("consumption_tax", "net")),))
    assert fill_in(at_broker((own,)), "consumption_tax=3").offer.funds[0].derived == ("net",)


@pytest.mark.parametrize(("block_differs", "day"), [(True, 26), (False, 25)])
def test_an_added_fund_has_their_bond_terms_and_only_with_the_block_their_date(block_differs, day):
    theirs = (
        single(FUNDS, "M2", days_accrued=6),
        allocation(settlement_date="2026-11-26", days_accrued=6 if block_differs else 1),
    )
    [offer] = build_actions(at_broker(SINGLES[0], *theirs, block_differs=block_differs))
    terms = offer.groups[0][-1].terms
    assert (terms.settlement_date.day, terms.bond.days_accrued) == (day, 6)
