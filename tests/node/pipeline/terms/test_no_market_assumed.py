"""Codes, currency, tax, dates and interest come from the message, the market or the signed rules."""

from datetime import date, time
from decimal import Decimal
from functools import cache

import pytest
from scenes.messages.mapping_scene import fix_bytes
from scenes.nodes.network_setup import BROKER, INVESTOR, SERVED, client, founded

from canonical.calendar import Calendar
from canonical.market import ClockChange, Cycle, Market
from canonical.rules import Rules
from node.consortium.network.act_statements import AgreeRules
from node.consortium.network.network_file import copy_network
from node.consortium.network_state.state import NetworkState
from node.core.rules.document import RulesDocument
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.message_parser import MessageParser
from node.pipeline.clients.staff import build_staff_client, encode_staff_messages
from node.pipeline.terms.code_lookup import MasterDataIndex
from node.reporting.breaks.rejections.japanese_problems import translate_problem

TOYOTA, SONY, APPLE, BAE, HKEX = (
    "JP3633400001",
    "JP3435000009",
    "US0378331005",
    "GB0002634946",
    "HK0388045442",
)
BOND, BARE_BOND = "US037833AK68", "JP1103551K72"
IN_TOKYO, IN_NEW_YORK = "55=7203|15=JPY|6=500", f"48={APPLE}|22=4|15=USD|6=50"
IN_PERCENT = f"48={BOND}|22=4|15=USD|423=1|6=98.5"
FRIDAY = "75=20261113"
FIRST, LAST = date(2026, 1, 1), date(2026, 12, 31)


@cache
def network():
    coupon = {"percent": 6, "frequency": 2, "convention": "30/360", "maturity": date(2031, 8, 15)}
    securities = [
        {"isin": TOYOTA, "japan_code": "7203"},
        {"isin": SONY, "japan_code": "6758"},
        {"isin": BOND, "kind": "corporate_bond", "coupon": coupon},
        *({"isin": isin} for isin in (APPLE, BAE, HKEX, BARE_BOND)),
    ]
    calendars = tuple(Calendar(name=name, first=FIRST, last=LAST) for name in ("JPX", "NYSE"))
    return copy_network(founded(SERVED, plan={"securities": securities}), calendars=calendars)


def with_new_york():
    clock, cycles = (ClockChange(day=FIRST, at=time(0), minutes=-300),), (Cycle(since=FIRST, days=1),)
    market = Market(
        name="US",
        from_trade_date=FIRST,
        securities=("US",),
        time_zone="America/New_York",
        clock=clock,
        calendar="NYSE",
        cycles=cycles,
    )
    return copy_network(network(), markets=(market,))


def with_signed(*, is_decrypted=True, **rules):
    state = NetworkState(network())
    version = {"broker": BROKER, "investor": INVESTOR, "version": 2, "from_trade_date": date(2026, 11, 13)}
    state.agreed.agree(AgreeRules(institution=BROKER, number=1, document="d" * 64, **version), 1)
    if is_decrypted:
        state.agreed.add_document("d" * 64, RulesDocument(rules=Rules.model_validate(rules), **version))
    return state


@cache
def sender(name):
    return build_client(client(name), network(), "YKJOJPJT")


def parse(own, raw, known=None):
    parser, [decoded] = MessageParser(MasterDataIndex(known or network())), own.decode(raw)
    [item] = parser.read(own, own.mapping_name(decoded.message), (decoded,), "a" * 64, None)
    return item


def allocate(block, fund="", dates=f"{FRIDAY}|64=20261117", known=None, quantity=1000):
    text = (
        f"35=J|70=J1|71=0|626=1|54=1|53={quantity}|{block}|{dates}|"
        f"453=1|448=BRKAJPJT|447=B|452=1|78=1|79=F1|80={quantity}|{fund}"
    )
    return parse(sender("fix"), fix_bytes(text.rstrip("|") + "|"), known)


def confirm_mt(security, price="90B::DEAL//ACTU/USD50,", more="", traded="98A::TRAD//20261113", known=None):
    fields = (
        f"16R:GENL;20C::SEME//B1;23G:NEWM;22F::TRTR//TRAD;16S:GENL;16R:CONFDET;{traded};98A::SETT//20261117;"
        f"{price};22H::BUSE//BUYI;22H::PAYM//APMT;{more}16R:CONFPRTY;95P::INVE//ASMGJPJT;97A::SAFE//F1;"
        f"16S:CONFPRTY;36B::CONF//{'FAMT' if 'PRCT' in price else 'UNIT'}/1000,;35B:{security};16S:CONFDET"
    )
    body = "".join(f":{one}\r\n" for one in fields.split(";"))
    raw = f"{{1:F01BRKAJPJTAXXX0000000000}}{{2:I515ASMGJPJTXXXXN}}{{4:\r\n{body}-}}".encode()
    return parse(sender("mt-broker"), raw, known)


def accepted(item):
    assert hasattr(item, "submission"), item.answer.problems
    return item.submission.messages[-1]


def cause(item):
    [problem] = item.answer.problems
    assert not translate_problem(problem).isascii()
    return problem.text


@pytest.mark.parametrize(
    ("codes", "isin"),
    [
        ("55=AAPL|48=037833100|22=1|15=USD", APPLE),
        ("55=BA.|48=0263494|22=2|15=GBP", BAE),
        ("55=AAPL|454=1|455=037833100|456=1|15=USD", APPLE),
        (f"48=BAES.L|22=5|454=1|455={BAE}|456=4|15=GBP", BAE),
        (f"48=6758|22=8|454=1|455={HKEX}|456=4|207=XHKG|15=HKD", HKEX),
        (f"55=6758|48={HKEX}|22=4|15=HKD", HKEX),
        (f"48=2046251|22=2|454=1|455={APPLE}|456=4|15=USD", APPLE),
        ("55=7203|48=6900643|22=2|30=SBIJ", TOYOTA),
        (f"55=7203.T|48={TOYOTA}|22=4|30=XOFF", TOYOTA),
    ],
)
def test_a_security_is_found_by_any_code_that_master_data_can_check(codes, isin):
    assert accepted(allocate(f"{codes}|6=50")).terms.instrument.isin == isin


@pytest.mark.parametrize(
    ("codes", "words"),
    [
        ("55=6758|15=HKD", "states HKD"),
        ("55=7203|207=XSAU", "states XSAU"),
        ("55=6758.HK|48=6758|22=8", "states 6758.HK"),
        (f"55=6758|48={TOYOTA}|22=4", "two securities"),
        (f"48=6758|22=8|454=1|455={TOYOTA}|456=4", "two securities"),
        (f"48={APPLE}|22=4|454=1|455={BAE}|456=4|15=USD", "two securities"),
        (f"48=594918104|22=1|454=1|455={APPLE}|456=4|15=USD", "two securities"),
        ("55=MSFT|48=594918104|22=1|15=USD", "contains this CUSIP"),
        (f"48={APPLE}|22=4", "send the currency"),
    ],
)
def test_codes_venue_and_currency_must_agree(codes, words):
    assert words in cause(allocate(f"{codes}|6=50", "12=20|13=3"))


def test_mt_and_api_codes_are_checked_alike():
    assert accepted(confirm_mt("/US/037833100")).terms.instrument.isin == APPLE
    assert "two securities" in cause(confirm_mt(f"ISIN {APPLE}\r\n/GB/0263494"))
    raw = encode_staff_messages(allocate(f"48={HKEX}|22=4|15=HKD|6=50").submission.messages[:1])
    raw = raw.replace(f'"isin":"{HKEX}"'.encode(), b'"japan_code":"6758"')
    assert "states HKD" in cause(parse(build_staff_client(INVESTOR, network()), raw))


@pytest.mark.parametrize(
    ("block", "fund", "net"),
    [
        (IN_TOKYO, "12=1000|13=3", "501100"),
        (IN_TOKYO, "12=1000|13=3|136=1|137=0|139=9", "501000"),
        (IN_NEW_YORK, "12=0.035|13=1", "50035"),
        (IN_PERCENT, "", "1000.33"),  # 92 days of 6 %
        (f"{IN_PERCENT}|157=92|223=0.06", "", "1000.33"),
        (IN_PERCENT, "742=0", "985"),
        *((f"{IN_PERCENT}|{flag}", "", "985") for flag in ("258=Y", "870=1|871=1", "2709=1|2710=0")),
        (f"48={BARE_BOND}|22=4|423=1|6=99|167=TBILL", "", "990"),
    ],
)
def test_a_net_amount_that_the_figures_determine_is_derived(block, fund, net):
    assert accepted(allocate(block, fund)).funds[0].net.amount == Decimal(net)


@pytest.mark.parametrize(
    ("block", "fund", "words"),
    [
        (f"{IN_PERCENT}|258=Y", "742=15", "258=Y"),
        (f"{IN_PERCENT}|230=20261112", "", "230=20261112"),
        (f"{IN_PERCENT}|870=1|871=15", "", "871=15"),
        (f"{IN_PERCENT}|167=TIPS", "", "index ratio"),
        (f"{IN_PERCENT}|157=30", "", "92 days"),
        (f"48={BARE_BOND}|22=4|423=1|6=99", "", "no coupon"),
        (IN_NEW_YORK, "136=1|137=20|139=8|2709=1|2710=1", "2710=1"),
        (IN_NEW_YORK, "12=12|2653=1|2654=8|2655=7", "commission"),
        (IN_NEW_YORK, "12=3.5|13=1", "cents or pence"),
        (IN_NEW_YORK, "12=3.5|13=1|154=50036", "leaves 36"),
        (IN_NEW_YORK, "12=0.011655|13=1", "how to round"),
        (f"48={BAE}|22=4|15=GBX|6=2500", "12=0.1|13=1", "cents or pence"),
        (f"48={APPLE}|22=4|15=JPY|6=7500", "12=1000|13=3", "is taxed"),
    ],
)
def test_any_other_is_rejected_with_the_cause(block, fund, words):
    assert words in cause(allocate(block, fund))


def test_a_price_with_nine_decimals_needs_its_net_amount():
    block = IN_PERCENT.replace("98.5", "99.119140624")
    assert "eight decimals" in cause(allocate(block, "742=0", quantity=500_000_000))
    assert accepted(allocate(block, "742=0|154=495595703.12", quantity=500_000_000))


def test_an_mt_confirmation_ex_coupon_gets_no_positive_interest():
    security, price = f"ISIN {BOND};16R:FIA;11A::DENO//USD;16S:FIA", "90A::DEAL//PRCT/98,5"
    assert accepted(confirm_mt(security, price)).funds[0].net.amount == Decimal("1000.33")
    assert "22TTCO=XCPN" in cause(confirm_mt(security, price, "22F::TTCO//XCPN;"))


@pytest.mark.parametrize("commission", ["11.65", "11.66"])
def test_a_commission_per_share_is_rounded_as_the_net_amount_shows(commission):
    item = allocate(IN_NEW_YORK, f"12=0.035|13=1|154={16650 + Decimal(commission)}", quantity=333)
    assert accepted(item).funds[0].commission.amount == Decimal(commission)


@pytest.mark.parametrize("dates", [FRIDAY, f"{FRIDAY}|63=0", f"{FRIDAY}|63=2"])
def test_a_us_share_settles_by_its_market_and_never_by_tokyo(dates):
    assert "send the settlement date" in cause(allocate(IN_NEW_YORK, dates=dates))
    terms = accepted(allocate(IN_NEW_YORK, dates=dates, known=with_new_york())).terms
    assert terms.settlement_date == date(2026, 11, 16)


def test_a_new_york_afternoon_keeps_its_trade_date():
    security, in_utc, local = f"ISIN {APPLE}", "98E::TRAD//20261112193000/00", "98E::TRAD//20261112143000/N05"
    assert "time zone" in cause(confirm_mt(security, traded=in_utc))
    for item in (
        confirm_mt(security, traded=in_utc, known=with_new_york()),
        confirm_mt(security, traded=local),
    ):
        assert accepted(item).terms.trade_date == date(2026, 11, 12)


@pytest.mark.parametrize("moment", ["20261113023000/00", "20261112213000/N05"])
def test_an_mt_confirmation_of_a_new_york_night_is_asked_for_its_trade_date(moment):
    for known in ({}, {"known": with_new_york()}):
        assert "next day's session" in cause(
            confirm_mt(f"ISIN {APPLE}", traded=f"98E::TRAD//{moment}", **known)
        )


@pytest.mark.parametrize(("dates", "day", "tax"), [("75=20261112", 16, 100), (FRIDAY, 18, 101)])
def test_the_rules_signed_for_the_trade_date_apply(dates, day, tax):
    state = with_signed(settlement={"days": 3}, consumption_tax={"rounding": "half_up"})
    message = accepted(allocate(IN_TOKYO, "12=1005|13=3", dates, state))
    assert (message.terms.settlement_date.day, message.funds[0].consumption_tax.amount) == (day, tax)


def test_a_tax_that_is_signed_for_a_currency_applies_to_it():
    state = with_signed(consumption_tax={"currency": "USD"})
    assert accepted(allocate(IN_NEW_YORK, "12=20|13=3", known=state)).funds[0].net.amount == 50022


def test_nothing_is_derived_from_rules_that_the_node_cannot_read():
    state = with_signed(is_decrypted=False)
    assert "cannot read the signed rules" in cause(allocate(IN_TOKYO, "12=1000|13=3", known=state))
    assert accepted(allocate(IN_TOKYO, "154=500000", known=state))
