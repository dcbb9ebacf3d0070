"""Bonds, prices in pence and settlement in a second currency are read and copied alike in every format."""

import json
from decimal import Decimal
from pathlib import Path

import pytest
from scenes.messages.mapping_scene import MAPPINGS
from scenes.nodes.network_setup import BROKER, INVESTOR, client, network

from canonical.message import MESSAGE
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.direct_replies import DirectReply
from node.pipeline.clients.message_parser import MessageParser
from node.pipeline.terms.code_lookup import MasterDataIndex


def money(amount, currency):
    return {"amount": amount, "currency": currency}


def trade(currency, quantity, price, gross, net, bond=None, *, side="buy", **more):
    """A trade of one fund without charges, in the canonical layout."""
    terms = {"side": side, "instrument": {"isin": "JP3633400001", "japan_code": "7203"}}
    terms |= {"trade_date": "2026-11-20", "settlement_date": "2026-11-25"}
    terms |= {} if bond is None else {"bond": bond}
    block = {"quantity": quantity, "price": {"value": price, "currency": currency}}
    amounts = {"gross": gross, "commission": "0", "consumption_tax": "0", "net": net}
    fund = {"account": {"code": "F1"}, **block, **{k: money(v, currency) for k, v in amounts.items()}, **more}
    return {"terms": terms, "block": block, "funds": [fund]}


def in_yen(unit="USD", quoted="JPY", value="150.25"):
    return {
        "net": money("2253750", "JPY"),
        "rate": {"unit_currency": unit, "quoted_currency": quoted, "value": value},
    }


JGB = ("JPY", "100000000", "0.995", "99500000", "99666438", {"days_accrued": 45})
GILT = ("GBP", "500000", "1.01", "505000", "504700", {"days_accrued": -5})
SHARES = ("USD", "300", "50", "15000", "15000")
TRADES = {
    "JGB": trade(*JGB, accrued=money("166438", "JPY")),
    "bill": trade("JPY", "300000000", "0.999", "299700000", "299700000", {}),
    "gilt bought ex dividend": trade(*GILT, accrued=money("-300", "GBP")),
    "gilt sold ex dividend": trade(*GILT, side="sell", accrued=money("-300", "GBP")),
    "pool": trade("USD", "3100000", "1.02", "1581000", "1581000", {"factor": "0.5"}),
    "yen per dollar": trade(*SHARES, settlement_amount=in_yen()),
    "dollars per yen": trade(*SHARES, side="sell", settlement_amount=in_yen("JPY", "USD", "0.00665557")),
    "yen without a rate": trade(*SHARES, settlement_amount={"net": money("2253750", "JPY")}),
    "Treasury in yen": trade("USD", "15000", "1", "15000", "15000", {}, settlement_amount=in_yen()),
    "Treasury in yen without a rate": trade(
        "USD", "15000", "1", "15000", "15000", {}, settlement_amount={"net": money("2253750", "JPY")}
    ),
}
LONDON = trade("GBP", "20000", "1.25375", "25075", "25075")

ISO = {"format": "iso20022", "mappings": "iso20022"}
FIX = {
    "fix42": {"kind": "fix", "begin_string": "FIX.4.2"},
    "fix44": {"kind": "fix"},
    "fix50sp2": {"kind": "fix", "begin_string": "FIXT.1.1"},
}
# The client's settings, the kind of message, the mapping that writes it, and the one that reads it again.
ROUTES = {
    **{
        f"{name} J": ("fix", {"format": form, "mappings": name}, "investor_calculation", "J", "J")
        for name, form in FIX.items()
    },
    "fix44 AK": ("broker", {}, "confirmation", "AK", "AK"),
    "fix50sp2 AK": (
        "broker",
        {"format": FIX["fix50sp2"], "mappings": "fix50sp2"},
        "confirmation",
        "AK",
        "AK",
    ),
    "MT515": ("mt-broker", {}, "confirmation", "MT515", "MT515"),
    "setr.027": ("broker", ISO, "confirmation", "setr.027", "setr.027.broker"),
    "delimited": ("investor", {}, "investor_calculation", "allocations", "allocations"),
    "fixed width": (
        "investor",
        {"format": "fixed_width", "mappings": "fixed_width"},
        "investor_calculation",
        *["allocations_extended"] * 2,
    ),
    "json": ("json", {}, "investor_calculation", "trades", "trades"),
    "xml": ("xml", {}, "confirmation", "trades", "trades"),
}


def message_of(kind, figures):
    parties = {
        "broker": {"lei": BROKER, "bic": "BRKAJPJT", "local": {"code": "19999", "issuer": "TSE"}},
        "investor": {"lei": INVESTOR, "bic": "ASMGJPJT"},
    }
    links = [{"kind": "client_order", "value": "O1"}]
    return MESSAGE.validate_json(
        json.dumps({"kind": kind, "reference": "R1", "links": links} | parties | figures)
    )


def client_of(name, changes, kind, writer, reader):
    settings = client(
        name, **{"price_units": ["percent"], **changes, "copies": {kind: writer}, "reads": {"any": reader}}
    )
    return build_client(settings, network(), "YKJOJPJT")


def read_back(own, reader, pieces):
    """Parse the copy as if a client had sent it."""
    parts = [one for raw in pieces for one in own.decode(raw.replace(b">YKJOJPJT<", b">BRKAJPJT<"))]
    parser = MessageParser(MasterDataIndex(network()))
    other = INVESTOR if own.institution.lei == BROKER else BROKER
    [item] = parser.read(own, reader, parts, "a" * 64, other)
    return item


def figures_of(message):
    names = ("quantity", "price", "accrued", "net", "settlement_amount")
    return message.terms.bond, [{name: getattr(fund, name) for name in names} for fund in message.funds]


@pytest.mark.parametrize("route", ROUTES)
@pytest.mark.parametrize("name", TRADES)
def test_a_copy_states_all_that_the_trade_has(name, route):
    *_, kind, _, reader = ROUTES[route]
    own, message = client_of(*ROUTES[route]), message_of(kind, TRADES[name])
    if route == "delimited" and message.funds[0].net.currency != "JPY":
        pytest.skip("the copy of a manager's own rows has no currency")
    item = read_back(own, reader, own.copy(message))
    assert not isinstance(item, DirectReply), item.answer.text
    assert figures_of(item.submission.messages[-1]) == figures_of(message)


@pytest.mark.parametrize("route", [name for name in ROUTES if name != "MT515"])
def test_pence_go_out_and_come_in_for_prices_alone(route):
    name, changes, kind, writer, reader = ROUTES[route]
    own = client_of(name, {**changes, "price_units": ["ZAc", "GBX"]}, kind, writer, reader)
    message = message_of(kind, LONDON)
    pieces = own.copy(message)
    assert b"GBX" in pieces[-1]
    assert b"125.375" in pieces[-1] or b"0000012537500000" in pieces[-1]
    item = read_back(own, reader, pieces)
    assert not isinstance(item, DirectReply), item.answer.text
    assert figures_of(item.submission.messages[-1]) == figures_of(message)


def test_swift_mt_gets_pounds_since_its_network_knows_no_pence():
    own = client_of("mt-broker", {"price_units": ["GBX"]}, "confirmation", "MT515", "MT515")
    assert b":90B::DEAL//ACTU/GBP1,25375" in own.copy(message_of("confirmation", LONDON))[0]


@pytest.mark.parametrize(
    ("route", "name", "expected"),
    [
        ("fix44 AK", "JGB", "|6=99.5| |423=1| |157=45| |159=166438| |381=99500000|"),
        ("fix44 AK", "pool", "|6=102| |228=0.5| |381=1581000|"),
        ("fix44 AK", "yen per dollar", "|118=15000| |119=2253750| |120=JPY| |155=150.25| |156=M|"),
        ("fix44 J", "dollars per yen", "|737=2253750| |736=JPY| |155=0.00665557| |156=D|"),
        ("fix42 J", "yen per dollar", "|119=2253750| |120=JPY|"),
        ("MT515", "JGB", ":90A::DEAL//PRCT/99,5 :36B::CONF//FAMT/100000000, :99A::DAAC//045"),
        ("MT515", "gilt bought ex dividend", ":19A::ACRU//NGBP300, :99A::DAAC//N005"),
        ("MT515", "pool", ":92A::CUFC//0,5"),
        ("MT515", "yen per dollar", "SETT//USD15000, RESU//JPY2253750, :92B::EXCH//USD/JPY/150,25"),
        ("MT515", "yen without a rate", "SETT//JPY2253750, OCMT//USD15000,"),
        ("setr.027", "JGB", "<FaceAmt>100000000< <Rate>99.5< <Tp>PRCT< <NbOfDaysAcrd>45<"),
        ("setr.027", "gilt bought ex dividend", ">300</Amt><CdtDbtInd>CRDT< <IntrstTp>XINT<"),
        ("setr.027", "gilt sold ex dividend", ">300</Amt><CdtDbtInd>DBIT<"),
        ("setr.027", "yen per dollar", "<UnitCcy>USD< <QtdCcy>JPY< <XchgRate>150.25< >2253750</ConvtdAmt>"),
    ],
)
def test_a_copy_uses_the_fields_of_its_standard(route, name, expected):
    own = client_of(*ROUTES[route])
    raw = own.copy(message_of(ROUTES[route][2], TRADES[name]))[-1]
    text = "".join(raw.decode().replace("\x01", "|").split())
    assert [each for each in expected.split() if each not in text] == []
    assert [fault for one in own.decode(raw) for fault in one.problems] == []


@pytest.mark.parametrize("name", ["JGB", "pool"])
@pytest.mark.parametrize(
    ("sender", "changes", "mapping"),
    [
        ("broker", {}, "AS"),
        ("broker", {"format": FIX["fix42"], "mappings": "fix42"}, "8"),
        ("mt-broker", {}, "MT513"),
        ("xml", {}, "trades"),
    ],
)
def test_the_notice_of_a_bond_keeps_its_terms_and_currency(sender, changes, mapping, name):
    own = client_of(sender, changes, "execution_notice", mapping, mapping)
    notice = message_of("execution_notice", {key: TRADES[name][key] for key in ("terms", "block")})
    item = read_back(own, mapping, own.copy(notice))
    assert not isinstance(item, DirectReply), item.answer.text
    [read] = item.submission.messages
    assert (read.terms.bond, read.block) == (notice.terms.bond, notice.block)


@pytest.mark.parametrize("side", ["buy", "sell"])
@pytest.mark.parametrize(("sender", "mapping"), [("fix", "J"), ("mt", "MT514")])
def test_an_allocation_keeps_its_settlement_currency(sender, mapping, side):
    own, figures = client_of(sender, {}, "allocation_instruction", mapping, mapping), TRADES["pool"]
    part = {"account": {"code": "F1"}, "quantity": "3100000", "settlement_currency": "JPY"}
    sent = {"terms": {**figures["terms"], "side": side}, "block": figures["block"], "allocations": [part]}
    message = message_of("allocation_instruction", sent)
    item = read_back(own, mapping, own.copy(message))
    assert not isinstance(item, DirectReply), item.answer.text
    [read] = item.submission.messages
    assert (read.terms.bond, read.block) == (message.terms.bond, message.block)
    assert read.allocations[0].settlement_currency == "JPY"


def test_a_file_has_the_new_columns_only_where_it_needs_them():
    own = build_client(client("investor", price_units=["percent"]), network(), None)
    [shares], [bond] = (own.copy(message_of("confirmation", one)) for one in (LONDON, TRADES["JGB"]))
    assert shares.decode("cp932").splitlines()[0].endswith("受渡金額,備考")
    row = dict(zip(*(line.split(",") for line in bond.decode("cp932").splitlines()), strict=True))
    assert (row["単価"], row["価格種別"], row["経過日数"]) == ("99.5", "パーセント", "45")


def test_an_own_layout_without_a_column_for_the_unit_keeps_prices_per_unit(tmp_path: Path):
    layout = '[layout]\nname = "confirmation"\ncolumns = ["取引参照番号", "数量", "単価"]\n'
    (tmp_path / "own.toml").write_text(f'extends = "delimited/confirmation"\n{layout}', encoding="utf-8")
    for name in ("allocations", "result", "result_fund", "refusal"):
        (tmp_path / f"{name}.toml").write_bytes((MAPPINGS / "delimited" / f"{name}.toml").read_bytes())
    settings = client("investor", mappings=str(tmp_path), copies={"confirmation": "own"}, price_units=["GBX"])
    own = build_client(settings, network(), None)
    copies = [own.copy(message_of("confirmation", one))[0] for one in (TRADES["JGB"], LONDON)]
    prices = [Decimal(raw.decode().splitlines()[1].split(",")[2]) for raw in copies]
    assert prices == [Decimal("0.995"), Decimal("1.25375")]


@pytest.mark.parametrize("route", ["fix44 J", "fix44 AK", "MT515", "json"])
@pytest.mark.parametrize("name", ["bill", "pool", "gilt bought ex dividend", "yen per dollar"])
def test_a_backup_provider_can_answer_what_it_has_not_read(name, route):
    *_, kind, _, reader = ROUTES[route]
    own = client_of(*ROUTES[route])
    item = read_back(own, reader, own.copy(message_of(kind, TRADES[name])))
    assert own.foreign_echo(item.submission)[0] == reader


def test_a_file_states_market_charges_by_kind():
    header = "取引参照番号,処理区分,証券会社コード,ISIN,売買区分,約定日,受渡日,合計数量,平均単価,通貨,"
    header += "ファンドコード,数量,手数料,消費税,印紙税,賦課金,取引税,規制手数料,受渡金額"
    row = "A1,新規,19999,JP3633400001,買,2026/11/20,2026/11/25,28000,432.55,GBp,"
    row += "F1,28000,60.55,0,605.57,1.50,2,3,121786.62"
    own = client_of(*ROUTES["delimited"])
    item = read_back(own, "allocations", [f"{header}\r\n{row}\r\n".encode("cp932")])
    fees = {fee.kind.value: str(fee.charge.amount) for fee in item.submission.messages[-1].funds[0].fees}
    assert fees == {"stamp": "605.57", "levy": "1.5", "transaction_tax": "2", "regulatory": "3"}


@pytest.mark.parametrize("route", ["json", "xml"])
def test_the_copy_of_a_single_fund_names_its_currency(route):
    name, changes, _, writer, reader = ROUTES[route]
    own = client_of(name, changes, "confirmation", writer, reader)
    assert b'"GBP"' in own.copy(message_of("confirmation", {**LONDON, "block": None}))[0]


@pytest.mark.parametrize("route", ["delimited", "fixed width", "json", "xml"])
def test_a_file_keeps_prices_per_unit_unless_its_client_asks_for_percent(route):
    name, changes, kind, writer, reader = ROUTES[route]
    own = client_of(name, {**changes, "price_units": []}, kind, writer, reader)
    unmarked = trade(*JGB[:-1], accrued=money("166438", "JPY"))  # as before matching/5
    assert own.copy(message_of(kind, TRADES["JGB"])) == own.copy(message_of(kind, unmarked))
    pool = message_of(kind, trade("JPY", "3100000", "1.02", "1581000", "1581000", {"factor": "0.5"}))
    if route != "fixed width":  # its numbers have no decimal point
        [copy] = own.copy(pool)
        assert b"1.02" in copy
        assert b"0.5" in copy


@pytest.mark.parametrize(
    ("route", "isin", "is_stated"),
    [
        ("fix42 J", "JP3633400001", True),
        ("fix42 J", "JP3756600007", False),
        ("fix44 J", "JP3756600007", True),
    ],
)
def test_fix42_states_a_price_by_the_piece_only_for_a_listed_security(route, isin, is_stated):
    figures = trade(*SHARES)
    figures["terms"] |= {"per_piece": True, "instrument": {"isin": isin}}
    [raw] = client_of(*ROUTES[route]).copy(message_of("investor_calculation", figures))
    assert (b"\x01423=2\x01" in raw) is is_stated
