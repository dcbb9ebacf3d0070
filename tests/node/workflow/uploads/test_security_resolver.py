"""A trade's codes, market and currency identify one security, in a message and in an upload alike."""

import shutil
from datetime import date
from types import SimpleNamespace

import pytest
from scenes.messages.mapping_scene import fix_bytes
from scenes.messages.messages import block, file
from scenes.nodes.network_setup import INVESTOR, SERVED, client, founded
from uploading import empty_view, errors

from canonical.contracts import NEWEST
from node.consortium.network_state.state import NetworkState
from node.consortium.securities.cross_reference import open_cross_reference
from node.consortium.securities.resolver import StatedFacts
from node.consortium.securities.trade_market import choose_countries, find_settlement_country
from node.consortium.setup.package_data import shared_folder
from node.operations.securities.importer import ImportOptions, import_securities
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.direct_replies import DirectReply
from node.pipeline.clients.message_parser import MessageParser
from node.pipeline.clients.staff import build_staff_client
from node.pipeline.terms.code_lookup import MasterDataIndex
from node.workflow.uploads.preview import Upload, preview_upload

APPLE, IBM, TESLA, VODAFONE = "US0378331005", "US4592001014", "US88160R1014", "GB00BH4HKS39"
SANOFI, SANTANDER, LVMH = "FR0000120578", "ES0113900J37", "FR0000121014"
TOYOTA, ALIBABA, HKEX = "JP3633400001", "KYG017191142", "HK0388045442"
TRACTOR, TESCO, RECEIPT, FUND = "US8923561067", "GB00BLGZ9862", "US92857W3088", "DE0008474008"
LISTINGS = f"""isin,kind,ticker,market,currency,ric,name
{TRACTOR},share,TSCO,XNAS,USD,,Tractor Supply Co
{RECEIPT},adr,VOD,XNAS,USD,,Vodafone Group ADR
{FUND},fund,,,EUR,,DWS Investa
{APPLE},share,AAPL,XNAS,USD,AAPL.O
{APPLE},share,APC,XETR,EUR,
US0846707026,share,BRK/B,XNYS,USD,
US3696041033,share,GE,XNYS,USD,,General Electric
US3696043013,share,,,,,General Electric
US30303M1027,share,,,,,Meta Platforms
{IBM},share,IBM,XNYS,USD,
{TESLA},share,TL0,XETR,EUR,
{VODAFONE},share,VOD,XLON,GBX,
{SANOFI},share,SAN,XPAR,EUR,,Sanofi
{SANTANDER},share,SAN,XMAD,EUR,,Banco Santander
{LVMH},share,MC,XPAR,EUR,
{ALIBABA},share,9988,XHKG,,
{HKEX},share,7203,XHKG,HKD,
SE0000115446,share,VOLV B,XSTO,SEK,
NL0010273215,share,ASML,XAMS,EUR,ASML.AS
US0605051046,share,BAC,XNYS,USD,,Bank of America
US0605056821,share,BAC-B,XNYS,USD,
US9497468044,share,WFC,XNYS,USD,,Wells Fargo
US67066G1040,share,,,USD,NVDA.MI
KYG875721634,share,,,HKD,0700.HK
"""


@pytest.fixture(scope="module")
def state(tmp_path_factory) -> NetworkState:
    folder, found = tmp_path_factory.mktemp("listings"), NetworkState(founded(SERVED, NEWEST))
    found.cross_reference = open_cross_reference(folder)
    (folder / "list").write_text(LISTINGS)
    import_securities(folder / "list", folder, found.securities, ImportOptions(since=date(2026, 1, 1)))
    return found


def read(state: NetworkState, sender, raw: bytes) -> str:
    """The ISIN and currency that go on the ledger, or the texts of the rejection."""
    [item] = MessageParser(MasterDataIndex(state)).items(sender, "a" * 64, raw)
    if isinstance(item, DirectReply):
        return " ".join(one.text for one in item.answer.problems)
    first = item.submission.messages[0]
    return f"{first.terms.instrument.isin} in {first.block.price.currency}"


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ("55=AAPL", f"{APPLE} in USD"),
        ("48=AAPL.O|22=5", f"{APPLE} in USD"),
        ("55=BRK.B", "US0846707026 in USD"),
        ("55=BRK-B", "US0846707026 in USD"),
        *((f"55={code}", "SE0000115446 in SEK") for code in ("VOLV-B", "VOLVB SS")),
        *((f"55={code}", "have the code imported") for code in ("VOLVB", "VOLVA SS", "BAC.B")),
        ("55=BAC|167=PS", "states PS"),
        ("55=BAC|461=EPXXXX", "states preferred"),
        ("55=BAC|167=PS|48=US0605056821|22=4", "US0605056821 in USD"),
        ("55=BAC|167=CS|461=EPXXXX", "states preferred"),
        ("55=BAC|167=CS|461=ESXXXX", "US0605051046 in USD"),
        ("48=US0605051046|22=4|167=PS", "states PS"),
        ("48=060505104|22=1|167=PS", "states PS"),
        ("48=US0605051046|22=4|167=CS", "US0605051046 in USD"),
        ("48=US9497468044|22=4|167=PS", "US9497468044 in USD"),  # listed under its issuer's ticker
        ("55=BAC-B|167=PS", "US0605056821 in USD"),
        ("55=ASML.AS", "NL0010273215 in EUR"),
        ("55=0700.HK", "KYG875721634 in HKD"),
        ("55=NVDA.MI", "send the currency"),
        ("55=IBM.N", f"{IBM} in USD"),
        ("48=SAN SM Equity|22=A|55=SAN", f"{SANTANDER} in EUR"),
        ("55=7203.HK", f"{HKEX} in HKD"),
        ("55=IBM LN", "have the code imported"),
        ("55=APC", f"{APPLE} in EUR"),
        ("55=IBM|48=IBM|22=8", f"{IBM} in USD"),
        ("55=AAPL|48=AAPL.O|22=5|15=USD", f"{APPLE} in USD"),
        *((f"55=IBM|15=USD|30={venue}", f"{IBM} in USD") for venue in ("N", "XOFF", "XBOS", "SGMT")),
        ("55=MC|15=EUR|30=CHIX", f"{LVMH} in EUR"),
        ("55=SAN|207=XMAD", f"{SANTANDER} in EUR"),
        ("55=SAN|30=XPAR|15=EUR", f"{SANOFI} in EUR"),
        (f"55=SAN|48={SANOFI}|22=4", f"{SANOFI} in EUR"),
        (f"55=NEW|48={IBM}|22=4", f"{IBM} in USD"),
        ("55=7203|15=JPY", f"{TOYOTA} in JPY"),
        ("55=7203.T", f"{TOYOTA} in JPY"),
        ("55=7203|15=HKD", f"{HKEX} in HKD"),
        ("55=7203|207=XHKG", f"{HKEX} in HKD"),
        ("55=9988|15=HKD", f"{ALIBABA} in HKD"),
        ("55=7203", f"several securities ({HKEX} XHKG, {TOYOTA} JP)"),
        ("55=SAN|15=EUR", "several securities"),
        ("55=9988", "send the market"),
        ("55=9988|15=JPY", "not a security of this network"),
        ("55=MC|15=USD", "states USD"),
        ("55=MC|15=EUR|30=XWBO", "states XWBO"),
        ("55=NEW", "have the code imported"),
        ("55=IBM|65=PR", "have the code imported"),
        ("55=IBM|48=BBG000000001|22=J|15=USD", "ISIN"),
        (f"55=AAPL|48={IBM}|22=4|15=USD", "two securities"),
        ("55=VOD|207=LN", "send the currency"),
        *((f"55=TSCO|{tag}={at}", f"states {at}") for tag in (207, 30, 100) for at in ("LN", "LSE", "XLON")),
        *((f"55=TSCO|207={at}", f"{TRACTOR} in USD") for at in ("UW", "US", "NASDAQ", "OQ")),
        *((f"55=TSCO|30={at}", f"not known to trade on {at}") for at in ("CHIX", "SGMX")),
        ("55=TSCO|470=GB", "states GB"),
        ("55=TSCO|470=GB|15=USD|100=SG", f"{TRACTOR} in USD"),
        ("55=TSCO|207=XNAS|107=A BRAND", f"{TRACTOR} in USD"),
        ("55=TSCO|15=USD|107=TSCO US", f"{TRACTOR} in USD"),
        ("55=TSCO|15=USD|107=Tesco", "states Tesco"),
        ("55=GE|48=US3696043013|22=4|15=USD", "US3696043013 in USD"),
        ("55=GE|48=US30303M1027|22=4|15=USD|107=META PLATFORMS", "US30303M1027 in USD"),
        ("55=GE|48=US30303M1027|22=4|15=USD|107=GENERAL ELECTRIC", "two securities"),
        ("55=GE|48=US30303M1027|22=4|15=USD", "two securities"),
        ("55=TSCO|107=TESCO PLC ORD", "states TESCO"),
        ("55=TSCO|107=TRACTOR SUP", f"{TRACTOR} in USD"),
        ("55=TSCO|107=COMMON STOCK", f"{TRACTOR} in USD"),
        ("55=TSCO|167=CORP|423=1|15=USD", "states a bond"),
        ("55=SAN|15=EUR|106=Santander", f"{SANTANDER} in EUR"),
        ("55=SAN|470=FR", f"{SANOFI} in EUR"),
        ("55=SAN|207=XPAR|107=Santander", "states Santander"),
        ("55=VOD|167=ADR", f"{RECEIPT} in USD"),
        ("55=VOD|207=XNAS|15=GBP", "states GBP"),
        ("55=MC|167=ADR", "states ADR"),
        ("55=7203|207=TT", "states TT"),
        ("55=7203|470=TW", "states TW"),
        (f"48={VODAFONE}|22=4|167=ADR|15=USD", "states ADR"),
        (f"55=VOD US|48={VODAFONE}|22=4|15=USD", "two securities"),
        (f"55=VOD|48={VODAFONE}|22=4|207=XNAS|15=USD", "two securities"),
        (f"55=VOD|48={VODAFONE}|22=4|15=USD", f"{VODAFONE} in USD"),
        (f"55=AAPL|48={FUND}|22=4", "two securities"),
        *((f"55=AAPL|48={one}|22=4|15=USD", "two securities") for one in (FUND, TESCO, "US5949181045")),
        ("55=AAPL|48=US037833AK68|22=4|15=USD", "US037833AK68 in USD"),
        (f"55=TSCO|48={TESCO}|22=4|15=GBP", f"{TESCO} in GBP"),
        ("55=MC|48=DE0007164600|22=4|15=EUR", "DE0007164600 in EUR"),
        (f"55=IBM|48={TOYOTA}|22=4", f"{TOYOTA} in JPY"),
        (f"48={APPLE}|22=4", "send the currency"),
        (f"48={TESLA}|22=4", "send the currency"),
    ],
)
def test_a_message(state, fields, expected):
    text = f"35=J|70=J1|71=0|626=2|54=1|53=100|{fields}|6=50|75=20261113|64=20261117|"
    raw = fix_bytes(f"{text}453=1|448=BRKAJPJT|447=B|452=1|78=1|79=F1|80=100|")
    assert expected in read(state, build_client(client("fix"), state.now, "YKJOJPJT"), raw)


@pytest.mark.parametrize(
    ("headings", "cells", "answer", "expected"),
    [
        ("Ticker", "AAPL", "", f"{APPLE} in USD"),
        ("Ticker", "AAPL US Equity", "", f"{APPLE} in USD"),
        ("Ticker,ISIN", f"IBM,{IBM}", "", f"{IBM} in USD"),
        ("Ticker,Exchange", "IBM,NYSE", "", f"{IBM} in USD"),
        ("Ticker,Exchange", "SAN,XPAR", "", f"{SANOFI} in EUR"),
        ("Code", "7203", "HKD", f"{HKEX} in HKD"),
        ("Code", "7203", "JPY", f"{TOYOTA} in JPY"),
        ("Ticker,Currency", "SAN,EUR", "", "code_ambiguous"),
        ("Ticker,Currency", "MC,USD", "", "code_abroad"),
        ("Ticker,ISIN", f"AAPL,{IBM}", "", "other_security"),
        ("Security", "TSCO TRACTOR SUPPLY CO", "", f"{TRACTOR} in USD"),
        ("Security", "Banco Santander (SAN)", "", f"{SANTANDER} in EUR"),
        ("Security", "TSCO TRACTOR SUPPLY PFD", "", "unknown_security"),
        ("Security", "Sanofi (IBM)", "", "unknown_security"),
        ("ISIN,Settle Ccy", f"{IBM},USD", "", f"{IBM} in USD"),
        ("ISIN,Settle Ccy", f"{IBM},EUR", "EUR", f"{IBM} in EUR"),
        ("Symbol,ISIN,Currency,Gross", f"VOD.L,{VODAFONE},GBP,50", "", f"{VODAFONE} in GBP"),
        ("ISIN,Gross (GBP)", f"{VODAFONE},50", "", f"{VODAFONE} in GBP"),
    ],
)
def test_an_upload(state, headings, cells, answer, expected):
    text = f"Trade Date,Settle Date,Broker,Side,Fund,Quantity,Price,{headings}\n"
    text += f"2026-11-20,2026-11-25,BRKAJPJT,Buy,F1,100,50,{cells}\n"
    view, answers = SimpleNamespace(**{**vars(empty_view()), "network_state": state}), {}
    for _ in range(3):
        preview = preview_upload(view, INVESTOR, Upload("trades", text.encode(), date(2026, 11, 20)), answers)
        answers |= {one.key: one.proposed or answer for one in preview.form.open}
    assert not preview.form.open
    found = [code for _, code in errors(preview)]
    assert (found or [read(state, build_staff_client(INVESTOR, state.now), preview.raw)]) == [expected]


@pytest.mark.parametrize(
    ("is_japan_code", "code", "expected"),
    [
        (True, "7203", f"{TOYOTA} in JPY"),
        (False, "AAPL", f"{APPLE} in USD"),
        (False, "SAN", "several securities"),
    ],
)
def test_a_mapped_file_without_market_or_currency(state, tmp_path, is_japan_code, code, expected):
    path = shutil.copytree(shared_folder("mappings") / "delimited", tmp_path / "own") / "allocations.toml"
    if not is_japan_code:
        text = path.read_text(encoding="utf-8").replace(', default = "JPY"', "")
        text = text.replace('/japan_code"\nconvert = "security_code"', '"\nconvert = "security"')
        path.write_text(text, encoding="utf-8")
    sender = build_client(client("investor", mappings=str(path.parent)), state.now, "YKJOJPJT")
    assert expected in read(state, sender, file(block("A-1", security=code).replace("XTKS", "")))


@pytest.mark.parametrize(
    ("isin", "currency", "venue", "country"),
    [
        (ALIBABA, "HKD", "", "HK"),
        (ALIBABA, "USD", "", "KY"),
        (APPLE, "USD", "", "US"),
        (APPLE, "EUR", "", "DE"),
        (LVMH, "EUR", "XETR", "FR"),
        ("CA7800871021", "USD", "XNYS", "US"),
        ("XS0971721963", "GBP", "XLON", "XS"),
    ],
)
def test_the_market_of_settlement(state, isin, currency, venue, country):
    countries = choose_countries(state.securities, isin, StatedFacts(venue=venue, currency=currency))
    assert find_settlement_country(countries, isin, currency) == country


@pytest.mark.parametrize(("unit", "is_bond"), [("0.01", True), ("1", False)])
def test_a_users_answer_decides_whether_a_listed_face_amount_is_marked_as_a_bond(tmp_path, unit, is_bond):
    known, isin = NetworkState(founded(SERVED)), "JP1103451GC0"
    known.cross_reference = open_cross_reference(tmp_path)
    (tmp_path / "list").write_text(f"isin,kind\n{isin},bond\n")
    import_securities(tmp_path / "list", tmp_path, known.securities, ImportOptions(since=date(2026, 1, 1)))
    text = (
        "Broker,ISIN,Side,Trade Date,Settlement Date,Currency,Price,Fund,Quantity\n"
        f"BRKAJPJT,{isin},Buy,2026-11-20,2026-11-25,JPY,1.02,F1,1000000\n"
    )
    view, answers = SimpleNamespace(**vars(empty_view()) | {"network_state": known}), {}
    for _ in range(4):
        preview = preview_upload(view, INVESTOR, Upload("trades", text.encode(), date(2026, 11, 20)), answers)
        answers |= {one.key: unit if one.topic == "price_unit" else one.proposed for one in preview.form.open}
    [trade] = preview.trades
    assert (trade.draft.messages[0].terms.bond is not None) == is_bond
