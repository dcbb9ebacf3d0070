"""The release check holds what the parties' messages do not prove, and nothing that they do."""

import tomllib
from dataclasses import replace
from datetime import date
from decimal import Decimal
from itertools import product

import pytest
from scenarios import FOLDER, replica_of, steps
from scenes.settlement.release_checks import Agreement, iter_agreements
from scenes.trading.trades import BROKER, INVESTOR, Replica, message, submission

from canonical.agreed import builder
from canonical.contracts import CONTRACTS, NEWEST, WITH_AGREED_TRADE
from canonical.identifiers import Instrument
from canonical.release.arithmetic import find_amount_error
from canonical.rules import Rules
from canonical.trade import BondTerms, Side
from node.pipeline.settlement.status.fund_status import describe_finding

TARIFF = "commission.tariffs = [{minimum = 2000, bands = [{rate = 0.001}]}]\n"
AUTOMATIC = "agreeing = {confirm_by_calculation = true, auto_affirm = true}\n"
LONDON = {"isin": "GB0007980591", "currency": "GBP", "price": "4.5"}
LATER = {"settlement_date": "2026-11-27"}
WHOLE = "F1 30000"


def tolerance(limit: str, holds: str = "investor") -> str:
    code = f'{{code = "MNMX", below = {limit}, above = {limit}, holds = "{holds}"}}'
    return "".join(f"compare.fund.{name} = {code}\n" for name in ("commission", "consumption_tax", "net"))


def send(sender: str, kinds: str, reference: str, *funds: str, **fields):
    fields |= {"funds": funds, "links": {"client_order": "O"}}
    return submission(sender, *(message({kind: reference, **fields}) for kind in kinds.split()))


def notice(reference: str = "S", **fields):
    return send(BROKER, "notice", reference, **fields)


def report(*funds: str, reference: str = "S", **fields):
    return send(BROKER, "notice confirmation", reference, *funds, **fields)


def confirm(fund: str, reference: str = "K", **fields):
    return send(BROKER, "confirmation", reference, fund, block=False, **fields)


def allocate(*funds: str, **fields):
    return send(INVESTOR, "instruction", "J", *funds, **fields)


def calculate(*funds: str, **fields):
    return send(INVESTOR, "instruction calculation", "J", *funds, **fields)


def affirm(reference: str):
    return send(INVESTOR, "affirmation", f"A{reference}", answers=reference, affirmed=True)


def agree(rules: str, *submissions, version: str = "matching/5") -> Agreement:
    """Return the trade that the last submission agrees."""
    replica = Replica(contract=version, rules=Rules.model_validate(tomllib.loads(rules, parse_float=Decimal)))
    accepted = []
    return [list(iter_agreements(replica, accepted, one, replica.apply(one))) for one in submissions][-1][0]


def in_london(rules: str, broker: str, investor: str):
    figures = f"{WHOLE} tax=0 commission="
    return rules, report(figures + broker, **LONDON), calculate(figures + investor, **LONDON)


HELD = {
    "The fund's settlement date is 2026-11-27, but the block's is 2026-11-25": (
        "",
        notice(),
        confirm(WHOLE, **LATER),
        affirm("K"),
    ),
    "The net amount is 854,589,010 JPY, but the fund's other figures give 85,458,901 JPY": (
        "",
        report(f"{WHOLE} net=854589010"),
        affirm("S"),
    ),
    "prices average 3,845.5, but the block's price is 2,845.5": (
        "",
        notice(),
        confirm(f"{WHOLE} price=3845.5"),
        affirm("K"),
    ),
    "prices average 2,605.5": (TARIFF + AUTOMATIC, notice(), allocate("F1 20000 price=2485.5", "F2 10000")),
    "The broker has neither stated nor affirmed the accrued interest of 4,109,580": (
        TARIFF + AUTOMATIC,
        notice(),
        calculate(f"{WHOLE} accrued=4109580"),
    ),
    "would be 85,458,901, but the broker has agreed only to 85,370,505": (
        TARIFF + tolerance("1", "calculation"),
        report(f"{WHOLE} commission=5005"),
        calculate(f"{WHOLE} commission=5005 tax=501"),
    ),
    "The side would be sell, but the asset manager has agreed only to buy": (
        'compare.block.side = "NUFM"\ncompare.fund = {side = "NUFM", net = "CPOP"}',
        report(WHOLE, side="sell"),
        calculate(WHOLE),
    ),
    "would be 135,005, but the asset manager has agreed only to 135,104": in_london(
        'compare.fund = {commission = "NUFM", net = "NUFM"}', "5", "104"
    ),
    "but the broker has 135,005, and the rules' tolerance is in yen": in_london(tolerance("100"), "5", "104"),
    "would be 2,845.5 JPY, but the asset manager has agreed only to 2,000 JPY": (
        TARIFF + AUTOMATIC + 'compare.block.price = "NUFM"',
        notice(),
        allocate(WHOLE, price="2000"),
    ),
    "137,200 GBP was calculated with": (TARIFF + AUTOMATIC, notice(**LONDON), allocate(WHOLE, **LONDON)),
    "135,148.5 GBP was calculated with": (
        TARIFF.replace("2000", "0") + AUTOMATIC,
        notice(**LONDON),
        allocate(WHOLE, **LONDON),
    ),
}
NEEDS_RULES = {
    "a yen": (tolerance("1"), report(WHOLE), calculate(f"{WHOLE} tax=8537")),
    "a penny": in_london(tolerance("1"), "5", "5.01"),
    "limits with decimals": in_london(tolerance("2.5"), "5", "7"),
    "rules for London": in_london(tolerance("5") + 'settlement.calendar = "LSE"', "5", "9"),
    "calculated": (TARIFF + AUTOMATIC, notice(), allocate("F1 15000 price=2845", "F2 15000 price=2846")),
    "a tariff in pounds": (
        TARIFF.replace("2000", '200, currency = "GBP"') + AUTOMATIC + 'consumption_tax.currency = "JPY"',
        notice(**LONDON),
        allocate(WHOLE, **LONDON),
    ),
}


@pytest.mark.parametrize("text", HELD)
def test_matching_6_agrees_nothing_that_would_be_held(text: str):
    rules, *entries = HELD[text]
    replica, accepted = (
        Replica(contract=NEWEST, rules=Rules.model_validate(tomllib.loads(rules, parse_float=Decimal))),
        [],
    )
    agreed = (each for one in entries for each in iter_agreements(replica, accepted, one, replica.apply(one)))
    assert not any(one.check() for one in agreed)


@pytest.mark.parametrize("version", sorted(CONTRACTS.keys() - WITH_AGREED_TRADE))
@pytest.mark.parametrize("text", HELD)
def test_an_unproven_trade_is_held_with_its_cause(text: str, version: str):
    (english, japanese), _ = describe_finding(agree(*HELD[text], version=version).check()["F1"])
    assert text in english
    assert "_" not in japanese


@pytest.mark.parametrize("text", list(HELD)[1:2] + list(HELD)[3:])
def test_an_amendment_with_consent_ends_a_hold(text: str):
    terms = LONDON if HELD[text][1].messages[0].block.price.currency == "GBP" else {}
    amended = report(f"{WHOLE} commission=7", reference="S2", replaces="S", **terms)
    assert agree(*HELD[text], amended, affirm("S2")).check() == {}


def test_a_replaced_notice_ends_the_hold_of_a_confirmation_with_another_date():
    consent = send(INVESTOR, "change_response", "C", answers="S2", agreed=True)
    assert agree(*next(iter(HELD.values())), notice("S2", replaces="S", **LATER), consent).check() == {}


def test_affirming_one_fund_does_not_move_the_date_of_another():
    confirmed = (notice(**LATER), confirm("F1 20000", **LATER), confirm("F2 10000", "L", **LATER))
    messages = (calculate("F1 20000", "F2 10000"), *confirmed, affirm("K"))
    assert list(agree("", *messages).check()) == ["F2"]
    assert agree("", *messages, affirm("L")).check() == {}


@pytest.mark.parametrize("name", NEEDS_RULES)
def test_rules_prove_an_amount_only_if_both_firms_signed_them(name: str):
    agreed = agree(*NEEDS_RULES[name])
    assert agreed.check() == {}
    assert replace(agreed, rules=replace(agreed.rules, is_signed=False)).check()["F1"].code == "unsigned"


def test_one_message_for_each_fund_adds_up_to_the_block():
    funds = {"F1": "20000", "F2": "10000"}
    singles = [
        send(INVESTOR, "instruction", f"J{one}", f"{one} {units}", quantity=units)
        for one, units in funds.items()
    ]
    agreed = agree("", *singles, confirm("F1 20000"), confirm("F2 10000", "L"), affirm("K"), affirm("L"))
    assert (len(agreed.record.funds), agreed.check()) == (2, {})
    incomplete = replace(agreed.record, funds=agreed.record.funds[:1] * 2)
    assert replace(agreed, record=incomplete).check()["F1"].code == "sum"


@pytest.mark.parametrize("version", CONTRACTS)
def test_a_price_in_another_currency_proves_no_amount(version: str):
    agreed = agree("", report(f"{WHOLE} currency=USD"), affirm("S"), version=version)
    (english, _), _ = describe_finding(agreed.check()["F1"])
    assert english.startswith("The price is in JPY and the amounts are in USD")


def test_equal_figures_need_no_signed_rules():
    agreed = agree(TARIFF + AUTOMATIC, report(WHOLE), calculate(WHOLE))
    assert replace(agreed, rules=replace(agreed.rules, is_signed=False)).check() == {}


@pytest.mark.heavy
def test_the_matching_scenarios_are_released_unless_the_sides_differ_in_a_date():
    held, count = set(), 0
    for path, version in product(FOLDER.glob("*.toml"), (None, NEWEST)):
        replica, accepted = replica_of(path, contract=version), []
        for step in steps(path):
            for agreed in iter_agreements(replica, accepted, step.submission, step.apply(replica)):
                count += 1
                held |= {path.stem for _ in agreed.check()}
    assert count > 100
    assert held == {"field_not_used_and_field_required"}


def with_parts(record, change):
    return replace(record, funds=tuple(replace(one, parts=change(one.parts)) for one in record.funds))


def with_terms(record, **changes):
    terms = replace(record.terms, **changes)
    return with_parts(
        replace(record, terms=terms), lambda parts: tuple(replace(one, terms=terms) for one in parts)
    )


def with_line(record, line: str):
    """Replace the first part by other figures that add up in themselves."""
    figures, (fund, *others) = confirm(line).messages[0].funds[0], record.funds
    parts = (replace(fund.parts[0], figures=figures), *fund.parts[1:])
    return replace(record, funds=(replace(fund, parts=parts), *others))


FIRST = "F1 10000 price=2845"
PLANTED = {
    "a part counted twice": lambda r: with_parts(r, lambda parts: (*parts, parts[0])),
    "a part left out": lambda r: with_parts(r, lambda parts: parts[:1]),
    "one part in place of another": lambda r: with_parts(r, lambda parts: parts[:1] * len(parts)),
    "a fund left out": lambda r: replace(
        r, funds=r.funds[:1], block=replace(r.block, quantity=Decimal(20000))
    ),
    "another fund's figures": lambda r: with_line(r, "F1 10000"),
    "replaced figures": lambda r: with_line(r, f"{FIRST} commission=9000"),
    "an amount between both sides'": lambda r: with_line(r, f"{FIRST} tax=2846"),
    "invented interest": lambda r: with_line(r, f"{FIRST} accrued=500"),
    "another currency": lambda r: with_line(r, f"{FIRST} currency=USD"),
    "an invented conversion": lambda r: with_line(r, f"{FIRST} settles=USD:190000"),
    "the other side": lambda r: with_terms(r, side=Side.SELL),
    "another security": lambda r: with_terms(r, instrument=Instrument(isin="JP3435000009")),
    "another settlement date": lambda r: with_terms(r, settlement_date=date(2026, 11, 26)),
    "another trade date": lambda r: with_terms(r, trade_date=date(2026, 11, 19)),
    "an invented factor": lambda r: with_terms(r, bond=BondTerms(factor=Decimal("0.6"))),
}


@pytest.mark.parametrize("error", PLANTED)
def test_an_error_in_the_builder_is_held(error: str, monkeypatch: pytest.MonkeyPatch):
    rest = ("F1 10000 price=2846", "F2 10000")
    conversation = (
        tolerance("2"),
        report(f"{FIRST} commission=9000", *rest),
        calculate(f"{FIRST} tax=2847", *rest),
        report(FIRST, *rest, reference="S2", replaces="S"),
    )
    assert agree(*conversation).check() == {}
    assemble = builder.assemble_trade
    monkeypatch.setattr(builder, "assemble_trade", lambda *arguments: PLANTED[error](assemble(*arguments)))
    assert "F1" in agree(*conversation).check()


@pytest.mark.parametrize(
    ("fund", "terms", "wrong"),
    [
        ("F1 10000 net=28486402", {}, None),
        ("F1 10000 net=28486403", {}, "net"),
        ("F1 10000 net=28423700", {"side": "sell"}, None),
        ("F1 10000 net=28486300", {"side": "sell"}, "net"),
        ("F1 1000000 commission=4000 tax=400 net=150004400", {"price": "150", "side": "sell"}, "net"),
        ("F1 1000000 commission=4000 tax=400 net=150004000", {"price": "150"}, "net"),
        ("F1 1000000 commission=4000 tax=400 gross=149999600", {"price": "150"}, None),
        ("F1 1000000 commission=4000 tax=400 net=150003900", {"price": "150"}, None),
        ("F1 1000 commission=0 settles=USD:18938.44 rate=JPY/USD:0.006656", {}, None),  # 1 / 150.25
        ("F1 1000 commission=0 settles=USD:18935 rate=JPY/USD:0.006656", {}, "settlement_amount"),
        ("F1 3000000 gross=301000000", {"price": "100.3333"}, None),
        ("F1 3000000 gross=301001000", {"price": "100.3333"}, "gross"),
        ("F1 1000000 commission=0 accrued=-100 net=596900", {"price": "0.995", "factor": "0.6"}, None),
        ("F1 1000000 commission=0 net=995010", {"price": "0.995", "bond": True}, "net"),
        ("F1 1000 commission=0 settles=USD:18970 rate=USD/JPY:150", {}, None),
        ("F1 1000 commission=0 settles=USD:18971 rate=USD/JPY:150", {}, "settlement_amount"),
    ],
)
def test_amounts_follow_from_the_other_figures_within_rounding(fund: str, terms: dict, wrong: str | None):
    [stated] = confirm(fund, **terms).messages
    error = find_amount_error(stated.funds[0], stated.terms)
    assert (error and error.field) == wrong
