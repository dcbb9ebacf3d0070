"""Imported lists identify securities by trade date, release instructions, and reach backup and standby."""

import json
from datetime import date
from functools import cache, partial
from pathlib import Path

import pytest
from openpyxl import Workbook
from scenes.messages.mapping_scene import codec, fix_bytes, given_for, mapping
from scenes.messages.messages import fix
from scenes.messages.one_fund_trade import allocation, report
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import INVESTOR, SERVED, founded
from scenes.nodes.scene import in_folder, running, until
from scenes.nodes.standby_hosts import two_hosts
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.instructed_custodians import list_sent_to, settled
from scenes.stores.store_reader import open_reader
from typer.testing import CliRunner

from adapters.mapping.mapping import read_native
from canonical.contracts import NEWEST
from node.cli import put_together
from node.consortium.network_state.state import NetworkState
from node.consortium.securities.cross_reference import (
    SECURITIES_FILE,
    open_cross_reference,
    write_cross_reference,
)
from node.consortium.securities.resolver import StatedCode, StatedFacts, find_currency, resolve_security
from node.consortium.setup.settings import load_settings
from node.core.keys.node_keys import new_encryption_key
from node.core.store.store import STORE_FILE, close_store, open_store
from node.operations.backup.create import take_backup
from node.operations.backup.restore import restore_backup
from node.operations.backup.vault import Vault, decrypt_vault_key, read_vault_header
from node.operations.securities.importer import ImportOptions, import_securities
from node.operations.securities.list_reader import SecurityListError
from node.pipeline.tables.base.master_data import MasterDataLookup
from node.pipeline.terms.code_lookup import MasterDataIndex
from node.pipeline.terms.trade_reader import read_trade
from node.reporting.inspection.security_names import SecurityNames
from node.reporting.trade_index.index import TradeIndex
from node.reporting.trade_index.trade_search import SearchQuery

APPLE, MICROSOFT, TENCENT, BOND = "US0378331005", "US5949181045", "KYG875721634", "US037833AK68"
TOYOTA, KDDI = "JP3633400001", "JP3496400007"
VENDOR = f"""Daily extract
ID_ISIN;Security Name;Security Type;Ticker;MIC;Ccy;SEDOL;Sector
{APPLE};Apple Inc.;Common Stock;AAPL;XNAS;USD;2046251;Tech
{APPLE};APPLE;Common Stock;APC;XETR;EUR;;Tech
{MICROSOFT};Microsoft;Common Stock;MSFT;XNAS;USD;N/A;Tech
{TENCENT};Tencent;Equity;0700;XHKG;HKD;BMMV2K8;Tech
{BOND};Apple 2.4 2023;Bond;AAPL;XNAS;USD;;Tech
{KDDI};KDDI;Equity;94330;XTKS;JPY;;Telecom
"""


@cache
def network(contract: str):
    return founded(SERVED, contract)


def state_of(folder: Path, contract: str = NEWEST) -> NetworkState:
    state = NetworkState(network(contract))
    state.cross_reference = open_cross_reference(folder)
    return state


def load(folder: Path, text: str | bytes, **options):
    (folder / "list").write_bytes(text.encode() if isinstance(text, str) else text)
    chosen = ImportOptions(**{"since": date(2026, 11, 16), **options})
    return import_securities(folder / "list", folder, state_of(folder).securities, chosen)


def identify(state: NetworkState, fields: str, day: str = "20261113") -> str:
    """The ISIN under which a confirmation goes on the ledger, or else the rule that rejects it."""
    head = "35=AK|664=K1|666=0|773=2|665=4|453=1|448=ASMGJPJT|447=B|452=9|54=1|79=F1|80=10|6=50|118=500"
    rules, index = mapping("fix44/AK"), MasterDataIndex(state)
    parts = codec("fix44/AK").decode(fix_bytes(f"{head}|75={day}|64=20261120|{fields}|"))
    read = read_trade(index, rules, parts, given_for("fix44/AK"), partial(read_native, rules, parts))
    if read.problems:
        return read.problems[0].rule
    parties = {"broker": state.now.relationships[0].broker, "investor": INVESTOR}
    own = read.messages[0]
    message, problems = index.resolve(
        own.model_copy(update={role: type(own.broker)(lei=lei) for role, lei in parties.items()})
    )
    return problems[0].rule if problems else message.terms.instrument.isin


@pytest.mark.parametrize(("market", "currency"), [("", "USD"), ("XXXX", "USD"), ("XLON", "")])
def test_a_bond_without_an_exchange_has_its_listed_currency(tmp_path: Path, market: str, currency: str):
    load(tmp_path, f"isin,kind,market,currency\n{BOND},corporate_bond,{market},USD\n")
    securities, facts = state_of(tmp_path).securities, StatedFacts(day=date(2026, 11, 20))
    found = resolve_security(securities, [StatedCode("isin", BOND)], facts)
    assert find_currency(securities, found, facts) == currency


@pytest.fixture(scope="module")
def vendor(tmp_path_factory) -> NetworkState:
    load(folder := tmp_path_factory.mktemp("vendor"), VENDOR)
    return state_of(folder)


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ("48=GB0002634946|22=4|15=GBP", "GB0002634946"),
        ("55=8306|48=JP3902900004|22=4|15=JPY", "JP3902900004"),
        ("55=AAPL|207=XNAS|15=USD", APPLE),
        ("55=AAPL|30=ARCX|15=USD", APPLE),
        ("55=AAPL|15=USD", APPLE),
        ("55=APC|207=XETR|15=EUR", APPLE),
        ("48=700|22=8|207=XHKG|15=HKD", TENCENT),
        ("55=7203|48=BMMV2K8|22=2|207=XHKG|15=HKD", TENCENT),
        ("48=594918104|22=1|15=USD", MICROSOFT),
        ("55=9433|15=JPY", KDDI),
        (f"55=AAPL|48={BOND}|22=4|207=XNAS|15=USD", BOND),
        ("55=APC|15=EUR", APPLE),
        ("55=APC|207=XNYS|15=USD", "unknown_instrument"),
        ("55=AAPL|65=PR|207=XNAS|15=USD", "unknown_instrument"),
        ("55=AAPL|48=037833AL4|22=1|207=XNAS|15=USD", "unknown_instrument"),
        (f"55=MSFT|48={APPLE}|22=4|207=XNAS|15=USD", "unknown_instrument"),
        ("55=7203|48=JP3902900004|22=4|15=JPY", "unknown_instrument"),
    ],
)
def test_a_message_names_its_security(vendor, fields, expected):
    assert identify(vendor, fields) == expected


def test_a_london_ticker_is_found_with_or_without_its_dot(tmp_path):
    load(tmp_path, "ISIN,Security Type,TIDM,MIC\nGB0007980591,ORD,BP.,XLON\n")
    state = state_of(tmp_path)
    assert {identify(state, f"55={code}|207=XLON|15=GBP") for code in ("BP.", "BP", "BP/")} == {
        "GB0007980591"
    }
    assert not state.securities.find_by_code("ticker", ".", "XLON")
    assert state.securities.find_terms("GB0007980591").kind == "share"


def test_uploads_and_the_page_know_imported_securities(vendor):
    known = MasterDataLookup(vendor, INVESTOR)
    assert [known.security(one) for one in ("9433", "APPLE INC", "BMMV2K8", "APC")] == [
        KDDI,
        APPLE,
        TENCENT,
        "",
    ]
    assert SecurityNames(vendor).label(KDDI, None) == "9433 KDDI"


def test_a_moved_code_is_resolved_by_trade_date(tmp_path):
    load(tmp_path, VENDOR)
    moves = f"isin,ticker,mic,ccy\n{MICROSOFT},AAPL,XNAS,USD\n{KDDI},7203,XTKS,JPY\n"
    assert f"~ {APPLE}  ticker AAPL XNAS USD until 2026-11-15" in load(tmp_path, moves).changes
    assert load(tmp_path, moves).changes == ()
    state = state_of(tmp_path)
    for fields, before, after in (
        ("55=AAPL|207=XNAS|15=USD", APPLE, MICROSOFT),
        ("55=MSFT|207=XNAS|15=USD", MICROSOFT, "unknown_instrument"),
        ("55=7203|15=JPY", TOYOTA, KDDI),
    ):
        assert (identify(state, fields), identify(state, fields, "20261116")) == (before, after)
    load(tmp_path, moves, since=date(2026, 1, 1))
    assert identify(state, "55=7203|15=JPY") == KDDI


def test_the_exchanges_list_without_isins_is_merged(tmp_path):
    first = load(tmp_path, VENDOR)
    assert (first.added, first.unused_columns, load(tmp_path, VENDOR).unchanged) == (5, ("Sector",), 5)
    text = "日付,コード,銘柄名,市場・商品区分,33業種コード\n20261130,9433,第二電電,ETF・ETN,-\n"
    text += "20261130,1301,極洋,-,50\n"
    assert load(tmp_path, text.encode("cp932"), is_dry_run=True).changed == 1
    merged = load(tmp_path, text.encode("cp932"))
    assert merged.changes == (f"~ {KDDI}  KDDI -> 第二電電; share -> fund",)
    assert merged.warnings[0].startswith("line 3: no ISIN")


@pytest.mark.parametrize(
    ("text", "market", "expected"),
    [
        ("Name;ISIN;Symbol;Market\nA;{};AB;Euronext Paris, Brussels", "", "A; XPAR; ticker AB XPAR"),
        ("Issuer Name,ISIN,Security Type,MiFIR Identifier\nA,{},DE,SHRS", "", "A; share"),
        (
            "Stock Code,Category,ISIN No\n4902,Debt Securities,{}",
            "XHKG",
            "face_amount; XHKG; local 4902 XHKG",
        ),
        (
            "ASX code,Security type,ISIN code\nAB,ORDINARY FULLY PAID,{}",
            "XASX",
            "share; XASX; ticker AB XASX",
        ),
        ("Instrument,Kennung,Gattung,Ccy\nA,{},ETF,ＵＳＤ", "", "A; fund; USD"),
        ("ISIN,Base Currency,Trading Currency,Ccy,Type\n{},USD,GBX,GBP,ETF", "", "fund; GBP"),
        (f"Old ISIN,Holding ISIN,Type\n{MICROSOFT},{{}},ETF", "", "fund"),
        ("ISIN,Ticker,Exch Code,Ccy\n{},AB,CN,CAD", "", "CA CAD; ticker AB CA CAD"),
        ("ISIN,Exchange\n{},Nyse Euronext - Euronext Paris", "", "XPAR"),
        ("ISIN,Symbol,MIC\n{},0700.HK,XHKG", "", "XHKG; ticker 0700 XHKG"),
        ("ISIN,Symbol,MIC\n{},AB UN,XNYS", "", "XNYS; ticker AB UN XNYS"),
        ("ISIN,Symbol,RIC\n{},AB,AB.N", "", "US; ticker AB US; ric AB.N"),
        ("ISIN,bloomberg_bats,bloomberg_primary,Type\n{},AB EB,AB US,EQTY", "", "share; bloomberg AB US"),
        ("ISIN,Type,DR Ratio,Primary RIC\n{},ADR,2:1,AB.L", "", "share"),
        (f"ShareClass ISIN,Constituent ISIN,Constituent Name,Type\n{KDDI},{{}},A,Stock", "", "A; share"),
        ("Fund Ticker,Holding Ticker,ISIN,Type\nQQQ,AB,{},Stock", "XNAS", "share; XNAS; ticker AB XNAS"),
        ("ISIN,Identifier\n{},037833100", "", "cusip 037833100"),
        ("ISIN,Exchange\n{},PINK", "", "OTCM"),
        ("Title,Number,CFI\nShares,,\nA,{},ESVUFR", "", "share"),
        ("ISIN,Name,Category\n{},Gilt ETF,Bond", "", "Gilt ETF; fund"),
        ("ISIN,Asset Class,Product Type\n{},Fixed Income,ETF", "", "fund"),
    ],
)
def test_exchanges_lists_keep_their_names_kinds_and_codes(tmp_path, text, market, expected):
    found = load(tmp_path, text.format(APPLE), market=market)
    assert (found.changes, found.warnings) == ((f"+ {APPLE}  {expected}",), ())


@pytest.mark.parametrize(
    ("text", "field", "heading", "expected"),
    [
        (f"Name,Ordinary ISIN,DR ISIN\nA,{KDDI},{APPLE}", "isin", "DR ISIN", "A"),
        (f"ISIN,Currency,Market Currency\n{APPLE},USD,CHF", "currency", "Market Currency", "CHF"),
        (
            "ISIN,Ccy,Quoted In\n" + f"{APPLE},USD,USD\n" * 600 + f"{APPLE},CHF,USD",
            "currency",
            "Quoted In",
            "USD",
        ),
        (f"ISIN,Exchange,Primary Exchange\n{APPLE},Xetra,Nasdaq", "market", "Exchange", "XETR"),
        (f"ISIN,Ticker,DR Ticker\n{APPLE},A,B US", "ticker", "DR Ticker", "US; ticker B US"),
        (f"ISIN,Type,Product Type\n{APPLE},Bond,ETF", "kind", "Product Type", "fund"),
        (f"ISIN,MIC,Currency\n{APPLE},XETR,USD\n{TENCENT},XHKG,USD", "currency", "", "XETR"),
    ],
    ids=lambda text: text[:40],
)
def test_a_doubtful_column_is_the_operators_choice(tmp_path, text, field, heading, expected):
    with pytest.raises(SecurityListError, match=f"--column {field}="):
        load(tmp_path, text)
    assert f"+ {APPLE}  {expected}" in load(tmp_path, text, headings={field: heading}).changes


@pytest.mark.parametrize(
    "text",
    [
        f"Symbol,Name,Ordinary ISIN\nKDDIY,KDDI,{KDDI}",
        f"Symbol,Name,ISIN\nKDDIY,KDDI ADR,{KDDI}",
        f"Symbol,ISIN,Ratio\nKDDIY,{KDDI},2:1",
        f"Symbol,ISIN,Delisted\nAAPL,{APPLE},True",
        f"Symbol,ISIN,CFI\nAAPLC,{APPLE},OCASPS",
        f"Symbol,ISIN,Type\nAAPLC,{APPLE},CFD",
        f"Symbol,ISIN,Status\nAAPL,{APPLE},Delisted",
        f"CUSIP,ISIN\n594918104,{APPLE}",
        "Fund ISIN,Ticker,Name\nDE0008474008,IBM,IBM\nDE0008474008,BA,Boeing",
    ],
)
def test_a_code_is_not_given_to_a_related_security(tmp_path, text):
    found = load(tmp_path, text, market="XNYS")
    assert (found.changes, found.rejected + found.skipped) == ((), 1)


def test_a_funds_asset_class_is_not_its_kind(tmp_path):
    found = load(tmp_path, "Name,ISIN,Asset Class,TER\nEuro Govt,IE00B4WXJJ64,Fixed Income,0.1")
    assert found.changes == ("+ IE00B4WXJJ64  Euro Govt",)


def test_each_loss_is_reported(tmp_path):
    found = load(tmp_path, f"ISIN,Type,Market,Ccy,Ticker\n{APPLE},Odd,Atlantis,Gold,A\n,,NYSE,,B\n")
    assert (found.added, found.skipped) == (1, 1)
    assert all(one in " ".join(found.warnings) for one in ("Odd", "Atlantis", "Gold", "needs its market"))


def test_a_list_without_isins_names_known_tickers_but_no_underlying(tmp_path):
    load(tmp_path, f"isin,ticker,mic\n{APPLE},AAPL,XNAS\n")
    found = load(tmp_path, "Symbol|Security Name|ETF\nAAPL|Apple - Common Stock|N\n", market="XNAS")
    assert found.changes == (f"~ {APPLE}  Apple - Common Stock; share",)
    assert load(tmp_path, f"Symbol,Name,Underlying ISIN\nW1,Call,{APPLE}\n", market="XNAS").changes == ()


def test_a_workbook_gives_a_coupon_in_percent(tmp_path):
    book = Workbook()
    book.active.append(["ISIN", "Type", "Coupon Rate", "Frequency", "Day Count", "Maturity Date"])
    book.active.append([BOND, "Corporate Bond", 0.024, 2, "30/360", date(2033, 5, 3)])
    book.active["C2"].number_format = "0.0%"
    book.save(tmp_path / "bonds.xlsx")
    load(tmp_path, (tmp_path / "bonds.xlsx").read_bytes())
    coupon = state_of(tmp_path).securities.find_terms(BOND).coupon
    assert (str(coupon.percent), coupon.maturity) == ("2.4", date(2033, 5, 3))


def test_invalid_and_contradicting_rows_are_left_out(tmp_path):
    rows = f"US0378331006,,\n{APPLE},share,\n{APPLE},国債,\n{KDDI},,2046252\n{BOND},a,,b\n{TENCENT},share,\n"
    found = load(tmp_path, "isin,kind,sedol\n" + rows)
    assert [one[:6] for one in found.errors] == ["line 2", "line 4", "line 5", "line 6"]
    assert found.changes == (f"+ {TENCENT}  share",)
    for text in ("", "a,b\n1,2\n", 'isin\n"x\n', "%PDF-1.4\n"):
        with pytest.raises(SecurityListError):
            load(tmp_path, text)


def test_a_damaged_file_stops_no_trade_by_isin(tmp_path):
    (tmp_path / SECURITIES_FILE).write_bytes(b"x" * 4096)
    state = state_of(tmp_path)
    assert identify(state, f"48={APPLE}|22=4|15=USD") == APPLE
    assert "not a database" in state.cross_reference.fault
    (tmp_path / SECURITIES_FILE).unlink()
    load(tmp_path, VENDOR)
    assert identify(state, "55=AAPL|15=USD") == APPLE


def test_a_copy_with_another_history_is_replaced_page_by_page(tmp_path):
    (other := tmp_path / "other").mkdir()
    load(other, "isin\nGB0002634946\n")
    load(tmp_path, VENDOR)
    load(tmp_path, f"isin,name\n{APPLE},Pear\n")
    source, copy = open_cross_reference(tmp_path), open_cross_reference(other)
    while page := source.read_changes(copy.read_revision(), 2):
        with write_cross_reference(other) as stored:
            stored.apply(page)
    assert copy.search("", 9) == source.search("", 9)


@pytest.mark.heavy
def test_the_command_imports_and_a_backup_restores(tmp_path):
    folder, vault, restored, key = (
        tmp_path / "node",
        tmp_path / "vault",
        tmp_path / "new",
        new_encryption_key(),
    )
    run = partial(CliRunner().invoke, put_together(), catch_exceptions=False)
    run(["init", str(folder)])
    (tmp_path / "list.csv").write_text(VENDOR)
    assert "5 added" in run(["data", "securities", "import", str(tmp_path / "list.csv"), str(folder)]).output
    close_store(open_store(store := folder / "data" / STORE_FILE), store)
    take_backup(load_settings(folder / "node.toml"), folder, vault, key.public)
    restore_backup(Vault(vault, decrypt_vault_key(read_vault_header(vault), key.private)), None, restored)
    listed = json.loads(run(["data", "securities", str(restored), "--search", "msft", "--json"]).output)
    assert [one["name"] for one in listed["securities"]] == ["Microsoft"]


async def test_the_standby_gets_each_import(tmp_path):
    async with two_hosts(tmp_path) as hosts:
        copy = state_of(hosts.b.settings.data_folder)
        load(hosts.a.settings.data_folder, VENDOR)
        await until(lambda: copy.securities.find_by_code("ticker", "AAPL", "XNAS") == APPLE)
        load(hosts.a.settings.data_folder, f"isin,name\n{APPLE},Pear\n")
        await until(lambda: copy.securities.get(APPLE).name == "Pear")


def build_scene(folder: Path):
    scene = in_folder(folder, MemoryLedger(), {"sp1": ["broker"], "sp2": ["fix"], "sp3": []})
    for node in scene.nodes.values():
        node.network = network(NEWEST)
    scene.sp2.clients = (*scene.sp2.clients, custodian_settings("mt", {}, institution=INVESTOR))
    return scene


async def trade(scene, *figures: str):
    for node, client, raw in (
        (scene.sp2, "fix", allocation(*figures)),
        (scene.sp1, "broker", report(*figures)),
    ):
        fields = (one.split("=") for one in raw.decode().split("\x01")[2:-2])
        own = {"48": KDDI, "64": "20991125"}
        await scene.settled()
        await node.arrives(client, fix(*((tag, own.get(tag, value)) for tag, value in fields)))
    await scene.settled()


async def test_a_held_instruction_leaves_once_the_kind_is_imported(tmp_path):
    async with running(scene := build_scene(tmp_path)):
        await trade(scene, "6=2", "154=2000000")
        assert list_sent_to(scene.sp2, "custodian") == []
        assert "kind of this security is unknown" in settled(scene.sp2)[0].why[0][0]
        load(scene.sp2.settings.data_folder, VENDOR)
        await until(lambda: list_sent_to(scene.sp2, "custodian"))
        assert list_sent_to(scene.sp2, "custodian", r"36B::SETT//(\S+)") == ["UNIT/1000000,"]
        with TradeIndex(scene.sp2.folder) as index, open_reader(scene.sp2) as view:
            index.catch_up(view, 60)
            load(scene.sp2.settings.data_folder, f"isin,name\n{KDDI},Daini Denden\n")
            index.catch_up(view, 60)
            assert len(index.search(INVESTOR, SearchQuery(security="denden")).trades) == 1


@pytest.mark.parametrize("block", ["6=2|167=CS", "6=2"])
async def test_a_message_or_the_other_provider_may_give_the_kind(tmp_path, block):
    async with running(scene := build_scene(tmp_path)):
        if "167" not in block:
            load(scene.sp1.settings.data_folder, VENDOR)
        await trade(scene, block, "154=2000000")
        assert list_sent_to(scene.sp2, "custodian", r"36B::SETT//(\S+)") == ["UNIT/1000000,"]


async def test_an_imported_coupon_gives_the_interest(tmp_path):
    """From 15 November, 10 days at 3.65 % on 1,000,000 are 1,000."""
    terms = f"isin,kind,coupon,frequency,convention,maturity\n{KDDI},社債,3.65,2,actual/365,2100/11/15\n"
    async with running(scene := build_scene(tmp_path)):
        for node in (scene.sp1, scene.sp2):
            load(node.settings.data_folder, terms)
        await trade(scene, "6=99.5", "12=0|13=3")
        assert list_sent_to(scene.sp2, "custodian", r"(?:36B|19A)::SETT//(\S+)") == [
            "FAMT/1000000,",
            "JPY996000,",
        ]


def test_unread_codes_and_currencies_are_reported(tmp_path):
    codes, currency = load(tmp_path, f"ISIN,Type,MIC,Kod,Px Base Ccy\n{APPLE},share,XNAS,AAPL,USD").warnings
    assert "--column ticker=" in codes
    assert "Px Base Ccy" in currency
    assert "Waluta" in load(tmp_path, f"ISIN,Type,Waluta\n{APPLE},share,USD").warnings[0]


def test_an_assigned_code_is_enough_to_find_the_header(tmp_path):
    load(tmp_path, VENDOR)
    assert load(tmp_path, "Kod,Nazwa\nAAPL,Apple", market="XNAS", headings={"ticker": "Kod"}).skipped == 0


@pytest.mark.parametrize(
    "text",
    [
        "Ticker,ISIN,Coupon,Maturity\nAAPL,DE0001102580,2.4,2033-05-03",
        f"Holding Ticker,ISIN\nAAPL,{BOND}",
        "Ticker,CUSIP\nAAPL,037833AK6",
        "Ticker,ISIN\nAAPL,XS0971721963",
        "Fund ISIN,Holding Ticker\nIE00B4WXJJ64,AAPL",
    ],
)
def test_a_list_of_holdings_leaves_a_ticker_with_its_share(tmp_path, text):
    load(tmp_path, VENDOR)
    load(tmp_path, text, market="XNAS")
    assert state_of(tmp_path).securities.find_by_code("ticker", "AAPL", "XNAS") == APPLE


@pytest.mark.parametrize(
    ("rows", "holder"),
    [
        ("Apple Inc MTN RegS", APPLE),
        ("Apple 4.5% Pfd,Equity", APPLE),
        (f"Apple Inc\nXX,{TENCENT}\nXX,{MICROSOFT}", APPLE),
        ("Apple Inc", "DE0001102580"),
        ("Apple Pfd,Equity,2026-11-16", "DE0001102580"),
        ("First Preferred Bank,Equity", "DE0001102580"),
    ],
)
def test_a_ticker_moves_to_a_successor_but_not_to_a_senior_security(tmp_path, rows, holder):
    load(tmp_path, VENDOR)
    done = load(tmp_path, f"Ticker,ISIN,Name,Type,Valid From\nAAPL,DE0001102580,{rows}", market="XNAS")
    assert state_of(tmp_path).securities.find_by_code("ticker", "AAPL", "XNAS") == holder
    assert any(f"AAPL stays with {APPLE}" in one for one in done.warnings) == (holder == APPLE)


@pytest.mark.parametrize("winner", [APPLE, "DE0001102580"])
def test_a_ticker_is_contested_until_an_import_has_a_date(tmp_path, winner):
    load(tmp_path, f"Ticker,ISIN\nAAPL,{APPLE}", market="XNAS")
    done = load(tmp_path, "Ticker,ISIN,Currency\nAAPL,DE0001102580,USD", market="XNAS", since=None)
    assert f"AAPL is contested between {APPLE} and DE0001102580" in done.warnings[0]

    def resolve(*isins):
        codes = [*(StatedCode("isin", one) for one in isins), StatedCode("ticker", "AAPL")]
        found = resolve_security(
            state_of(tmp_path).securities, codes, StatedFacts(market="XNAS", currency="USD")
        )
        return found.cause or found.isin

    assert (resolve(), resolve(winner)) == ("security_code_contested", winner)
    load(tmp_path, f"Ticker,ISIN\nAAPL,{winner}", market="XNAS", since=None)
    assert resolve() == "security_code_contested"
    load(tmp_path, f"Ticker,ISIN\nAAPL,{winner}", market="XNAS")
    assert resolve() == winner


def test_a_ticker_that_moves_is_reported_and_can_be_moved_back(tmp_path):
    load(tmp_path, VENDOR)
    [warning] = load(tmp_path, "Ticker,ISIN\nAAPL,DE0001102580", market="XNAS").warnings
    assert "AAPL moves from another security to DE0001102580" in warning
    load(tmp_path, VENDOR)
    assert state_of(tmp_path).securities.find_by_code("ticker", "AAPL", "XNAS") == APPLE


@pytest.mark.parametrize("terms", ["2.4,2033-05-03,2,30/360", "floating,perpetual,7,none"])
def test_a_row_without_a_type_is_imported_without_its_coupon(tmp_path, terms):
    done = load(tmp_path, f"Ticker,ISIN,Coupon,Maturity,Frequency,Day Count\nAAPL,{BOND},{terms}")
    assert (done.changes, done.errors) == ((f"+ {BOND}",), ())
