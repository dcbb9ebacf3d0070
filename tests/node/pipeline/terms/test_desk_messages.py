"""Charges, quoted bonds, step-outs and security codes are read in each format, and survive their copies."""

import json
from datetime import UTC, date, datetime
from decimal import Decimal
from functools import cache, partial

import pytest
from scenes.messages.mapping_scene import SENDER, codec, fix_bytes, given_for, mapping, sample
from scenes.nodes.network_setup import BROKER, INVESTOR, SERVED, founded

from adapters.mapping.converters.security_codes import OWN_CODE
from adapters.mapping.mapping import read_native
from adapters.mapping.reconstruct import reconstruct_native
from adapters.mapping.writer.write import write_native
from canonical.charges import list_charges
from canonical.identifiers import Instrument, Link, LinkKind, Party
from canonical.message import Confirmation
from node.pipeline.contracts.unsupported_fields import has_unsupported_fields
from node.pipeline.terms.code_lookup import MasterDataIndex
from node.pipeline.terms.trade_reader import read_trade
from node.pipeline.terms.trade_rules import select_trade_rules

APPLE, BAE, TOYOTA, BOND = "US0378331005", "GB0002634946", "JP3633400001", "US037833AK68"
SHARE, DEBT = f"48={APPLE}|22=4|80=1000|6=50", f"48={BOND}|22=4|80=1000000"
TERMS = "453=1|448=ASMGJPJT|447=B|452=9|54=1|75=20261113|64=20261117|15=USD"


@cache
def directory():
    listed = [{"isin": APPLE}, {"isin": BAE}, {"isin": TOYOTA, "japan_code": "7203"}]
    plan = {"securities": [*listed, {"isin": BOND, "kind": "corporate_bond"}]}
    return MasterDataIndex(founded(SERVED, plan=plan))


def read(name, raw):
    rules, parts = mapping(name), codec(name).decode(raw)
    apply = partial(read_native, rules, parts)
    return read_trade(directory(), rules, parts, given_for(name), apply)


def confirm(fields):
    return read("fix44/AK", fix_bytes(f"35=AK|664=K1|666=0|773=2|665=4|{TERMS}|79=F1|{fields}|"))


def confirm_mt(amounts, price="90B::DEAL//ACTU/USD50,", quantity="UNIT/1000,", isin=APPLE):
    blocks = "".join(f"16R:AMT;19A::{one};16S:AMT;" for one in amounts.split())
    fields = (
        "16R:GENL;20C::SEME//B1;23G:NEWM;22F::TRTR//TRAD;16S:GENL;16R:CONFDET;98A::TRAD//20261113;"
        f"98A::SETT//20261117;{price};22H::BUSE//BUYI;22H::PAYM//APMT;16R:CONFPRTY;95P::INVE//ASMGJPJT;"
        f"97A::SAFE//F1;16S:CONFPRTY;36B::CONF//{quantity};35B:ISIN {isin};16S:CONFDET;"
        f"16R:SETDET;22F::SETR//TRAD;{blocks}16S:SETDET"
    )
    body = "".join(f":{one}\r\n" for one in fields.split(";"))
    return read(
        "mt/MT515", f"{{1:F01BRKAJPJTAXXX0000000000}}{{2:I515ASMGJPJTXXXXN}}{{4:\r\n{body}-}}".encode()
    )


def test_a_second_provider_can_answer_an_mt515_that_names_its_allocation():
    said = message(confirm_mt("SETT//USD50000,"))
    links = tuple(Link(kind=kind, value="J1") for kind in (LinkKind.BROKER_BLOCK, LinkKind.INVESTOR_BLOCK))
    linked = said.model_copy(update={"links": links})
    assert reconstruct_native(mapping("mt/MT515"), [linked], given_for("mt/MT515")) is not None


def message(result):
    assert result.problems == ()
    return result.messages[-1]


def charges(result):
    """Describe a fund's charges and net amount. Those in brackets do not add to it."""
    [fund] = message(result).funds
    lines = ((f"{one.kind} {one.money.amount}", one.adds_to_net) for one in list_charges(fund))
    return ", ".join([*(text if adds else f"({text})" for text, adds in lines), f"net {fund.net.amount}"])


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ("118=50000|136=1|137=20|139=8", "(markup 20), net 50000"),
        ("118=50020|136=1|137=20|139=8", "markup 20, net 50020"),
        ("12=5|136=1|137=0.02|139=8|891=1|2712=1", "commission 5, (markup 20), net 50005"),
        ("12=20|136=1|137=-2|139=4", "commission 20, exchange -2, net 50018"),
        ("2639=2|2640=12|2641=2|2640=8|2641=7", "commission 20, (research 8), net 50020"),
        ("12=20|118=50020|2639=1|2640=8|2641=7", "commission 20, (research 8), net 50020"),
        ("12=20|118=50028|2639=1|2640=8|2641=7", "commission 20, research 8, net 50028"),
        ("12=-2|118=49998", "rebate -2, net 49998"),
        ("12=3.5|13=1|118=50035", "commission 35, net 50035"),
    ],
)
def test_the_net_amount_shows_which_fix_charges_add(fields, expected):
    assert charges(confirm(f"{SHARE}|{fields}")) == expected


@pytest.mark.parametrize(
    ("amounts", "expected"),
    [
        ("EXEC//USD20, RSCH//USD8, SETT//USD50020,", "commission 20, (research 8), net 50020"),
        ("EXEC//USD20, VATA//USD3,", "commission 20, consumption_tax 3, net 50023"),
        ("SPCN//USD5, SETT//USD49995,", "rebate -5, net 49995"),
        ("CREB//NUSD5,", "rebate -5, net 49995"),
        ("WITH//USD5, SETT//USD49995,", "withholding_tax -5, net 49995"),
    ],
)
def test_the_net_amount_shows_which_mt_charges_add(amounts, expected):
    assert charges(confirm_mt(amounts)) == expected


@pytest.mark.parametrize("fields", ["12=-2", "12=-2|118=50002", "12=-2|118=50000"])
def test_a_minus_alone_does_not_make_commission_a_rebate(fields):
    assert "12" in [one.field for one in confirm(f"{SHARE}|{fields}").problems]


@pytest.mark.parametrize("amounts", ["SPCN//USD5,", "WITH//USD5,", "SPCN//USD5, SETT//USD49997,"])
def test_a_sign_is_never_guessed(amounts):
    assert "added or deducted" in confirm_mt(amounts).problems[0].text


@pytest.mark.parametrize(
    ("fields", "derived"),
    [
        (f"{SHARE}|12=20|118=50020", None),
        (f"{SHARE}|12=0.02|13=1", ("commission", "net")),
        (f"48={APPLE}|22=4|80=333|6=50.1234|381=16691.0922|118=16691.09", ("gross",)),
        (f"{DEBT}|423=1|6=98.5|381=1000333.33|159=15333.33|118=1000333.33", ("gross",)),
        (f"{DEBT}|423=4|6=4|381=989888.89|118=989888.89", ("price",)),
    ],
)
def test_derived_figures_are_marked(fields, derived):
    assert message(confirm(fields)).funds[0].derived == derived


@pytest.mark.parametrize(
    ("fields", "price"),
    [
        ("423=4|6=98.988889|381=989888.89|118=989888.89", "0.98988889"),
        ("423=4|6=4|118=989888.89", "0.98988889"),  # 91 days at 4 %
        ("423=9|6=-0.1|381=1001000|118=1001000", "1.001"),
        ("423=6|6=120|860=98.5|159=0", "0.985"),
        ("423=1|6=99.119140625|159=0", "0.99119140625"),
        ("423=9|6=4.35|159=0", None),
        ("423=9|6=4.35|118=995217.39", None),  # it may include interest
        ("423=9|6=98.5|381=975000|118=975000", None),
        ("423=9|6=4.35|381=43500|118=43500", None),
    ],
)
def test_a_rate_is_never_taken_for_the_price(fields, price):
    result = confirm(f"{DEBT}|{fields}")
    if price is None:
        assert [one.field for one in result.problems] == ["423"]
    else:
        assert message(result).funds[0].price.value == Decimal(price)


def test_a_bill_at_a_discount_in_mt():
    result = confirm_mt("DEAL//USD989888,89 SETT//USD989888,89", "90A::DEAL//DISC/4,", "FAMT/1000000,", BOND)
    assert message(result).funds[0].price.value == Decimal("0.98988889")


def test_a_bond_by_the_piece_needs_more_than_its_price_type():
    assert message(confirm(f"{DEBT}|423=2|6=950.25|118=950250000")).terms.per_piece
    for fields in ("6=98.5|159=0", "6=98.5|118=985000", "6=950.25"):
        assert confirm(f"{DEBT}|423=2|{fields}").problems


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ("207=XNYS|30=BATS", ("XNYS", "BATS")),
        ("207=XNYS", ("XNYS", None)),
    ],
)
def test_the_listing_market_is_not_the_venue(fields, expected):
    terms = message(confirm(f"{SHARE}|{fields}")).terms
    assert (terms.listing_market, terms.venue) == expected


@pytest.mark.parametrize(
    "fields",
    [
        f"{SHARE}|207=XNYS|136=2|137=20|139=8|137=3|139=7|2712=1",
        f"{DEBT}|423=1|6=99.119140625|159=0",
        f"{SHARE}|136=1|137=-2|139=4",
        f"{SHARE}|81=3",
        f"{DEBT}|423=2|6=950.25|159=0",
    ],
)
def test_an_earlier_version_cannot_hold_itemised_figures(fields):
    stated = message(confirm(fields))
    assert [has_unsupported_fields(stated, one) for one in ("matching/5", "matching/8")] == [True, False]


@pytest.mark.parametrize(
    ("writer", "reader"),
    [
        ("fix44/AK", "fix44/AK"),
        ("fix50sp2/AK", "fix50sp2/AK"),
        ("mt/MT515", "mt/MT515"),
        ("iso20022/setr.027.fund", "iso20022/setr.027.broker"),
    ],
)
def test_a_copy_carries_charges_step_out_listing_and_the_clients_code(writer, reader):
    result = confirm("48=037833100|22=1|207=XNYS|80=1000|6=50|381=50000|136=1|137=9|139=8|2712=1")
    document = message(result).model_dump(exclude_none=True)
    amounts = {"research": 8, "rebate": -2, "markup": 1, "withholding_tax": 30, "shared_commission": 400}
    document["funds"][0].update(
        fees=[{"kind": k, "charge": {"amount": Decimal(v), "currency": "USD"}} for k, v in amounts.items()],
        net={"amount": Decimal(50437), "currency": "USD"},
        step_out={"broker": "BRKBJPJT"},
    )
    beside = {
        "@now": datetime(2026, 11, 13, tzinfo=UTC),
        "@copy": "C1",
        "@client": {"bic": "ASMGJPJT", "provider_bic": "YKJOJPJT"},
        "@echo": {OWN_CODE: result.document[OWN_CODE]},
    }
    raw = codec(writer).encode(write_native(mapping(writer), Confirmation.model_validate(document), beside))
    assert b"037833100" in raw.replace(APPLE.encode(), b"")
    copy = message(read(reader, raw))
    assert (copy.terms.instrument.isin, copy.terms.listing_market) == (APPLE, "XNYS")
    assert sorted(fee.charge.amount for fee in copy.funds[0].fees) == [-2, 1, 8, 30, 400]
    assert copy.funds[0].step_out is not None


@pytest.mark.parametrize(
    ("stated", "isin"),
    [
        ({"codes": [{"scheme": "cusip", "code": "037833100"}]}, APPLE),
        ({"codes": [{"scheme": "ticker", "code": "BA."}, {"scheme": "sedol", "code": "0263494"}]}, BAE),
        ({"codes": [{"scheme": "local", "code": "7203", "market": "XTKS"}]}, TOYOTA),
        ({"codes": [{"scheme": "local", "code": "7203", "market": "XSAU"}]}, None),
        ({"codes": [{"scheme": "local", "code": "7203"}]}, None),
        ({"codes": [{"scheme": "cusip", "code": "0263494"}]}, None),
        ({"isin": BAE, "codes": [{"scheme": "cusip", "code": "037833100"}]}, None),
    ],
)
def test_a_code_counts_only_in_its_scheme_and_market(stated, isin):
    sent = message(confirm(SHARE))
    terms = sent.terms.model_copy(update={"instrument": Instrument.model_validate(stated)})
    sent = sent.model_copy(update={"terms": terms, "broker": Party(bic="BRKAJPJT")})
    resolved, problems = directory().resolve(sent)
    assert [one.path for one in problems] == ([] if isin else ["terms/instrument/codes/0/code"])
    assert problems or (resolved.terms.instrument.isin, resolved.terms.instrument.codes) == (isin, None)


def test_a_foreign_ticker_alone_asks_for_the_isin():
    [problem] = confirm("55=AAPL|207=XNAS|80=1000|6=50").problems
    assert (problem.field, problem.value) == ("55", "AAPL")
    assert "states XNAS: send the ISIN" in problem.text


def test_an_own_layout_steps_out_one_fund():
    document = json.loads(sample("json/trades/two-funds")[1])
    document["trades"][0]["split"][1]["stepOut"] = "BRKBJPJT"
    split, figures = read("json/trades", json.dumps(document).encode()).messages
    for kept, stepped_out in (split.allocations, figures.funds):
        assert (kept.step_out, stepped_out.step_out.broker) == (None, "BRKBJPJT")


@pytest.mark.parametrize(
    ("currency", "tax", "rounding"), [("AUD", Decimal("0.1"), "down"), ("USD", None, None)]
)
def test_omitted_amounts_follow_rules_only_in_their_currency(currency, tax, rounding):
    """Australia's tax has the same rate as Japan's."""
    rules = {
        "currency": "AUD",
        "consumption_tax": {"rates": [{"since": date(2000, 7, 1), "rate": "0.1"}]},
        "commission": {"tariffs": [{"minimum": "20", "bands": [{"rate": "0.001"}]}]},
    }
    document = {
        "broker": {"lei": BROKER},
        "investor": {"lei": INVESTOR},
        "terms": {"trade_date": date(2026, 11, 13), "instrument": {"isin": APPLE}},
        "block": {"price": {"currency": currency}},
    }
    found = select_trade_rules(MasterDataIndex(founded(SERVED, **rules)), document)
    assert (found.tax_rate, found.charge_rounding) == (tax, rounding)


def test_a_derived_tax_follows_exemptions_and_is_spread_over_a_funds_parts():
    """F1's tax is 10 % of 16,634, rounded once."""
    network = founded(SERVED, consumption_tax={"level": "account", "exempt_funds": ["F2"]})
    parts = "79=F1|366=2000|80=400|12=8296|13=3|79=F1|366=2010|80=400|12=8338|13=3|"
    parts += "79=f2|366=2005|80=100|12=2305|13=3"
    raw = fix_bytes(
        f"35=J|70=J1|71=0|626=1|857=0|54=1|48={TOYOTA}|22=4|53=900|6=2005|15=JPY|75=20261113|64=20261117|"
        f"453=2|448={BROKER}|447=N|452=1|448={INVESTOR}|447=N|452=13|78=3|{parts}|"
    )
    given = given_for("fix44/J") | {SENDER: INVESTOR}
    rules, native = mapping("fix44/J"), codec("fix44/J").decode(raw)
    found = read_trade(MasterDataIndex(network), rules, native, given, partial(read_native, rules, native))
    amounts = [(one.consumption_tax.amount, one.net.amount) for one in message(found).funds]
    assert amounts == [(829, 809_125), (834, 813_172), (0, 202_805)]


def test_an_own_layout_names_a_security_by_cusip():
    trade = json.loads(sample("json/trades/two-funds")[1])["trades"][0]
    trade = {name: value for name, value in trade.items() if name not in ("security", "isin")}
    raw = json.dumps({"trades": [{**trade, "cusip": "037833100", "currency": "USD"}]}).encode()
    assert message(read("json/trades", raw)).terms.instrument == Instrument(isin=APPLE)


@pytest.mark.parametrize(
    ("fields", "outcome"),
    [
        ("150=F|39=1|151=4000", "silent"),
        ("150=3|39=3|151=4000|59=1|425=0", "silent"),
        ("150=4|39=4|151=0|59=1|425=0|426=0", "silent"),
        ("150=C|39=C|59=1|425=0", "silent"),
        ("150=3|39=3|151=4000|59=1|425=400|426=50", 400),
        ("150=3|39=3|151=4000", 1000),
        ("150=3|39=3|151=4000|59=1", "rejected"),  # 14 may cover several days
        ("150=F|39=2|151=4000", "rejected"),
        ("150=F|39=2|151=0|425=0", "rejected"),  # a fill contradicts a day without fills
    ],
)
def test_only_listed_execution_reports_pass_without_an_answer(fields, outcome):
    result = read("fix44/8", fix_bytes(f"35=8|37=R|17=E|{TERMS}|48={APPLE}|22=4|14=1000|6=50|{fields}|"))
    otherwise = "rejected" if result.problems else "silent"
    assert (result.messages[0].block.quantity if result.messages else otherwise) == outcome


@pytest.mark.parametrize(
    ("name", "change"),
    [("fix44/8", "150=G"), ("fix44/8", "150=H"), ("fix42/8", "20=1|150=1"), ("fix42/8", "20=2|150=3")],
)
@pytest.mark.parametrize(
    ("fields", "quantities"),
    [
        ("39=3|151=4000", [1000]),
        ("39=3|151=4000|59=1|425=400|426=50", [400]),
        ("39=3|151=4000|59=1", []),  # 14 may cover several days
        ("39=3|151=4000|59=1|425=0", []),
        ("39=1|151=4000|59=1|425=0", []),
        ("39=6|151=4000|59=1|425=0", []),
        ("39=4|151=0|59=1|425=0", []),
    ],
)
def test_a_change_of_a_fill_is_used_or_rejected_after_the_days_end(name, change, fields, quantities):
    terms = TERMS if name == "fix44/8" else TERMS.replace("453=1|448=ASMGJPJT|447=B|452=9", "109=ASMGJPJT")
    body = f"35=8|37=R|17=E|19=D|{terms}|48={APPLE}|22=4|14=1000|6=50|{change}|{fields}|"
    result = read(name, fix_bytes(body, f"FIX.4.{name[4]}"))
    assert [one.block.quantity for one in result.messages] == quantities
    assert len(result.problems) == (not quantities)
