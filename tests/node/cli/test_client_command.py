"""`yakujo client add` and `sign`, beside a node that has never run."""

import re
import shutil
import tomllib
from pathlib import Path

import openpyxl
import pytest
from scenes.manual.manual_shell import CONF, ROOT
from scenes.messages.question_files import list_required, read_details
from scenes.nodes.running_node import CommandResult, yakujo

from node.consortium.setup.cards import SetupError
from node.onboarding.mapping_tools.selection import select_mapping
from node.operations.enrolment.request import read_consent

pytestmark = pytest.mark.heavy

KNOWN = ("--institution", "YAKUJOTRIALFUNDS0017")
NEW = ("--institution", "529900T8BM49AURSDO55", "--name", "New Funds", "--role", "investor")
LISTS = ("--funds", "funds.csv", "--ssis", "manager-ssis.csv", "--prepared-by", "Hanako Tanaka")
REQUEST, SAMPLE = Path("sp1/onboarding/new.request.json"), Path("trades.csv")


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    shutil.copytree(CONF / "samples" / "first", tmp_path, dirs_exist_ok=True)
    monkeypatch.chdir(tmp_path)
    assert yakujo("init", "sp1").returncode == 0


def add(*options: str, sample: Path = SAMPLE) -> CommandResult:
    return yakujo("client", "add", "new", "sp1", "--sample", sample, *options)


def test_an_english_sample_gets_english_answers_and_copies():
    done = add(*KNOWN)
    assert done.returncode == 0, done.stderr
    assert not REQUEST.exists()
    for name in ("result", "result_fund", "refusal", "notice", "confirmation"):
        text = Path(f"sp1/mappings/new/{name}.toml").read_text(encoding="utf-8")
        assert text.isascii()
        assert '_ja"' not in text
        assert 'encoding = "utf-8"' in text
    Path("sp1").rename("moved")
    assert yakujo("map", "try", SAMPLE, "--client", "moved/onboarding/new.toml").returncode == 0


@pytest.mark.parametrize("encoding", ["cp932", "utf-8-sig"])
def test_a_japanese_sample_is_answered_in_its_encoding(encoding: str):
    SAMPLE.write_bytes((CONF / "samples/allocations.csv").read_bytes().decode("cp932").encode(encoding))
    done = add(*KNOWN)
    assert done.returncode == 0, done.stderr
    layout = select_mapping("sp1/mappings/new/result.toml").mapping.layout
    assert (layout["encoding"], layout["columns"][0]) == (encoding, "結果番号")


def test_an_english_workbook_is_answered_in_unicode():
    book = openpyxl.Workbook()
    for line in SAMPLE.read_text().splitlines():
        book.worksheets[0].append(line.split(","))
    book.save("trades.xlsx")
    assert add(*KNOWN, sample=Path("trades.xlsx")).returncode == 0
    assert select_mapping("sp1/mappings/new/result.toml").mapping.layout["encoding"] == "utf-8-sig"


@pytest.mark.parametrize("form", ["json", "fixed_width", "xml", "iso20022", "mt"])
def test_other_formats_are_drafted(form: str):
    [sample] = (ROOT / "tests/golden/faces/two-funds" / form).glob("*/1/message.*")
    firm = KNOWN[1] if form in ("json", "fixed_width") else "YAKUJOTRIALBROKER023"
    done = add("--institution", firm, sample=sample)
    assert "The draft reads the sample" in done.stdout, done.stderr


def test_fixed_width_records_are_drafted_from_their_field_list():
    orders = CONF / "samples" / "orders"
    options = (*KNOWN, "--fields", str(orders / "fields.csv"), "--replace")
    add(*options, sample=orders / "orders.txt")
    asked = list_required(Path("sp1/onboarding/new.questions.csv"))
    unknown = [one.removeprefix("column:") for one in asked if one.startswith("column:")]
    assert "信託口座番号" in unknown
    assert "消費税率" not in unknown, "it is a constant that cannot mean a status"
    done = add(*options, *(f"--column=ignored={one}" for one in unknown), sample=orders / "orders.txt")
    assert "rejected messages: 0" in done.stdout, done.stderr
    assert "The draft reads the sample" in done.stdout, done.stderr


def test_a_draft_that_rejects_its_sample_is_not_called_correct():
    sound = SAMPLE.read_text()
    SAMPLE.write_text(sound.replace("2026-11-25", "2026-11-19"))
    done = add(*KNOWN)
    assert done.returncode == 1
    assert "is not ready" in done.stderr
    assert "no mistakes\n" not in yakujo("map", "new", SAMPLE, "--output", "own/trades.toml").stdout
    SAMPLE.write_text(sound)
    assert "--replace" in add(*KNOWN).stderr
    assert add(*KNOWN, "--replace").returncode == 0


def test_a_brokers_log_is_no_sample_of_an_asset_manager():
    assert "has the role broker" in add(*KNOWN, sample=Path("broker.log")).stderr


def test_the_copy_of_a_log_has_no_password():
    log = Path("broker.log")
    text = log.read_text().replace("\x01", "|").replace("108=30|", "108=30|553=ken|554=Sesame|", 1)
    log.write_text(f"Session started\n{text}")
    done = add("--institution", "YAKUJOTRIALBROKER023", sample=log)
    assert "The draft reads the sample" in done.stdout, done.stderr
    copy = Path("sp1/onboarding/new.sample").read_text()
    assert "Sesame" not in copy
    assert "35=AS" in copy.splitlines()[3]


def test_wrong_options_write_nothing():
    assert "--name and --role" in add(*NEW[:2]).stderr
    assert "different values for bic" in add(*KNOWN, "--bic", "OTHRJPJT").stderr
    assert "first client" in add(*KNOWN, *LISTS).stderr
    assert "does not list: F1, F2" in add(*NEW, *LISTS[2:]).stderr
    assert not REQUEST.parent.exists()


def test_a_second_person_signs_away_from_the_node():
    assert add(*NEW, *LISTS).returncode == 0

    def sign(identity: str, person: str) -> CommandResult:
        return yakujo("client", "sign", identity, REQUEST, "--approved-by", person)

    assert "another person" in sign("firm", "TANAKA Hanako").stderr
    assert "in a node's folder" in sign("sp1/firm", "Taro Suzuki").stderr
    assert "safekeeping 7654321" in sign("firm", "Taro Suzuki").stdout
    signed = Path("new.signed.json")
    assert read_consent(signed).delegation.delegation.sp == "sp1"
    signed.write_text(signed.read_text().replace("Taro Suzuki", "Jiro Suzuki"))
    with pytest.raises(SetupError, match="changed after it was signed"):
        read_consent(signed)


BROKER_LEI = "5493001KJTIIGC8Y1R12"


def add_broker(*options: str) -> str:
    log = Path("broker.log")
    log.write_text(log.read_text().replace("EXAMJPJT", "NEWFJPJT"))
    firm = ("--institution", BROKER_LEI, "--name", "Minato Securities", "--role", "broker")
    done = yakujo(
        "client", "add", "minato", "sp1", "--sample", log, *firm, "--counterparty", NEW[1], *options
    )
    assert done.returncode == 0, done.stderr
    return done.stdout


def add_manager(*options: str) -> str:
    SAMPLE.write_text(SAMPLE.read_text().replace("Broker BIC", "Broker").replace("EXSCJPJT", "MNT"))
    options += ("--answer=correction=page", "--answer=cancellation=page")  # its sample has no change
    done = add(*NEW, "--bic", "NEWFJPJT", *LISTS, "--counterparty", BROKER_LEI, "--replace", *options)
    assert done.returncode == 0, done.stderr
    return f"{' '.join(done.stdout.split())} {read_details('new')}"


def test_both_samples_give_an_instruction_before_anybody_signs():
    Path("funds.csv").write_text("Fund Code,Fund Name\nF1,Growth\nF2,Income\n")
    assert "Obstacle" not in add_broker("--ssis", "broker-ssis.csv", "--prepared-by", "Ken Sato")
    shown = add_manager()
    assert "MNT is read as Minato Securities" in shown
    assert ":19A::SETT//JPY56972601," in shown
    assert "Obstacle" not in shown
    assert "is made up" not in shown
    assert '"Growth"' in REQUEST.read_text()
    done = yakujo("client", "add", "bank", "sp1", "--custodian", "CUSTJPJT", *NEW[:2])
    assert "{2:I541CUSTJPJT" in read_details("bank"), done.stderr
    assert not Path("sp1/exchange/bank").exists()
    Path("desk.csv").write_text(
        "Trade Date,Settle Date,Side,ISIN,Price,F1,F2\n2026-11-20,2026-11-25,Sell,JP3633400001,2800,,700\n"
    )
    done = yakujo("client", "add", "second-desk", "sp1", "--sample", "desk.csv", *NEW[:2])
    assert "trades: 2; rejected messages: 0; instructions: 3." in done.stdout, done.stderr
    assert ":36B::SETT//UNIT/700," in read_details("second-desk")


def test_holds_and_breaks_are_listed_as_obstacles():
    for path in (SAMPLE, Path("broker.log")):
        path.write_text(path.read_text().replace("JP3633400001", "JP3496400007").replace("167=CS|", ""))
    add_broker()
    assert "for F1, F2 is held" in add_manager()
    add_broker("--replace", "--ssis", "broker-ssis.csv", "--prepared-by", "Ken Sato")
    Path("list.csv").write_text("ISIN,Type\nJP3496400007,Equity\n")
    assert ":36B::SETT//UNIT/20000," in add_manager("--securities", "list.csv")
    SAMPLE.write_text(SAMPLE.read_text().replace("56910,5691,56972601", "57910,5791,56973701"))
    assert "is not agreed: commission is 56910" in add_manager()


def test_two_places_of_settlement_are_named_with_a_remedy():
    Path("own.csv").write_text("place,agent,agent_account,safekeeping\nMGTCBEBE,AGNTGB2L,91234,9\n")
    add_broker("--ssis", "own.csv", "--prepared-by", "Ken Sato")
    assert "place is JJSDJPJT for New Funds and MGTCBEBE for its counterparty" in add_manager()
    ssis = Path("manager-ssis.csv")
    ssis.write_text(ssis.read_text().replace("JJSDJPJT", "MGTCBEBE"))
    assert ":95P::DEAG//AGNTGB2L :97A::SAFE//91234" in add_manager()


def test_a_lone_sample_is_judged_with_a_made_up_counterparty():
    header = "Ref,Broker,ISIN,Way,Trade Date,Settlement Date,Currency,Price,Fund,Size\n"
    SAMPLE.write_text(header + "T1,MNT,JP3633400001,S,2026-11-20,2026-11-25,JPY,2845.5,F9,200\n")
    columns = ("--replace", "--column", "side=Way", "--column", "quantity=Size")
    shown = " ".join(add(*KNOWN, *columns).stdout.split())
    assert "--counterparty CODE=LEI" in shown
    assert "F9: This fund is not registered" in shown
    SAMPLE.write_text(SAMPLE.read_text().replace("F9", "F1"))
    done = add(*KNOWN, *columns, "--counterparty", "MNT=YAKUJOTRIALBROKER023")
    assert "message_rejected" not in shown
    assert "need a person: 1. The asset manager's system does not affirm: 1." in done.stdout, done.stderr


def test_a_counterpartys_missing_signature_is_an_obstacle():
    done = add(*NEW, *LISTS, "--counterparty", "YAKUJOTRIALBROKER023")
    assert "must also sign the relationship with New Funds" in " ".join(done.stdout.split()), done.stderr


def test_an_ordinary_log_needs_no_correction():
    log = Path("broker.log")
    text = log.read_text().replace("\x01", "|").replace("448=EXAMJPJT|447=B|452=9", "448=MNTO|447=D|452=1")
    for body in ("9|49=BROKER|56=YAKUJO|34=3|11=C1", "P|49=BROKER|56=YAKUJO|34=4|70=J1|87=0"):
        text += f"8=FIX.4.4|9=1|35={body}|10=000|\n"
    log.write_text(text)
    Path("securities.csv").write_text("isin,kind\nJP3633400001,share\nJP3633400002,share\n")
    lists = ("--ssis", "broker-ssis.csv", "--securities", "securities.csv", "--prepared-by", "Ken Sato")
    shown = " ".join(add_broker(*lists).split())
    assert f"name no counterparty go to {NEW[1]}" in shown
    assert "35=9 are skipped" in shown
    assert "1 rejected" in shown
    shown = add_manager()
    assert ":19A::SETT//JPY56972601," in shown
    assert "Obstacle" not in shown
    assert "is made up" not in shown


def test_an_unknown_cusip_beside_a_ticker_is_only_an_obstacle():
    SAMPLE.write_text(
        SAMPLE.read_text().replace("ISIN", "Symbol,CUSIP").replace("JP3633400001", "ZZ,36467W109")
    )
    done = add(*KNOWN)
    assert done.returncode == 0, done.stderr
    assert "--securities" in done.stdout


def test_a_log_may_leave_the_currency_to_the_imported_listing():
    log = Path("broker.log")
    text = log.read_text().replace("\x01", "|").replace("JP3633400001", "US0378331005")
    log.write_text(re.sub(r"\|(15|30|55|138|207)=[^|]*", "", text))
    Path("list.csv").write_text("isin,kind,market,currency\nUS0378331005,share,XNAS,USD\n")
    assert "The draft reads the sample" in add_broker("--securities", "list.csv")


def write_log(*bodies: str, version: str = "FIX.4.4") -> Path:
    """Write a log of messages, each given from its MsgType on."""
    heads = (body.replace("|", f"|49=FIRM|56=YAKUJO|34={at}|", 1) for at, body in enumerate(bodies, start=1))
    (log := Path("own.log")).write_text("".join(f"8={version}|9=1|35={one}|10=000|\n" for one in heads))
    return log


ALLOCATION = "J|70=A1|71=0|54=1|48=JP3633400001|22=4|53=100|6=2800|15=JPY|75=20261120|63=0|76=EXSCJPJT|78=1"


def test_a_fix_42_asset_manager_is_drafted_as_one():
    done = add(*KNOWN, sample=write_log(f"{ALLOCATION}|79=F1|80=100", version="FIX.4.2"))
    assert "The draft reads the sample" in done.stdout, done.stderr
    assert tomllib.loads(Path("sp1/onboarding/new.toml").read_text())["reads"]["J"] == "J"


def test_a_fix_42_broker_that_sends_only_its_figures_is_no_asset_manager():
    log = write_log(f"{ALLOCATION}|79=F1|80=100|154=280000".replace("71=0", "71=5"), version="FIX.4.2")
    assert 'J = "J.calculated"' in yakujo("fix", "learn", log).stdout


def test_a_log_may_leave_the_settlement_date_to_the_networks_market():
    shutil.rmtree("sp1")
    init = "init sp1 --alone --sp sp1 --bic SPAAJPJT --name example --host 127.0.0.1 --port 14222"
    assert yakujo(*init.split(), "--time-zone", "Asia/Tokyo").returncode == 0
    london = ALLOCATION.replace("JP3633400001", "GB0007980591").replace("JPY", "GBP")
    done = add(*NEW, sample=write_log(f"{london}|79=F1|80=100", version="FIX.4.2"))
    assert "The draft reads the sample" in done.stdout, done.stderr


TERMS = "54=1|48=JP3633400001|22=4|167=CS|15=JPY|75=20261120|64=20261125|453=1|448=EXAMJPJT|447=B|452=9"


def fill(order: str, quantity: int) -> str:
    return f"8|37={order}|11=C{order}|17=E{order}|150=F|39=2|38={quantity}|14={quantity}|151=0|6=2800|{TERMS}"


def confirm(order: str, fund: str, quantity: int) -> str:
    figures = f"79={fund}|80={quantity}|6=2800|381={quantity * 2800}|118={quantity * 2800}"
    return f"AK|664=C{order}{fund}|666=0|773=2|665=4|73=1|11=C{order}|37={order}|{figures}|{TERMS}"


@pytest.mark.parametrize(("confirmed", "agreed"), [(4, 2), (3, 1)])
def test_confirmations_may_follow_two_orders_in_one_security(confirmed: int, agreed: int):
    funds = [confirm(order, fund, size) for order, size in (("A", 100), ("B", 200)) for fund in ("F1", "F2")]
    log = write_log(fill("A", 200), fill("B", 400), *funds[:confirmed])
    done = add("--institution", "YAKUJOTRIALBROKER023", sample=log)
    assert f"pass with made-up messages: {agreed}" in done.stdout, done.stdout + done.stderr


def test_a_counterpartys_trades_with_a_third_firm_are_no_obstacle():
    header = "Ref,Client,Fund,Side,ISIN,Trade Date,Settlement Date,Currency,Price,Quantity,Commission\n"
    rows = (
        f"T{code},{code},F1,Buy,JP3633400001,2026-11-20,2026-11-25,JPY,2800,100,0\n"
        for code in ("THIRD", "UNLISTED")
    )
    Path("own.csv").write_text(header + "".join(rows))
    firm = ("--institution", BROKER_LEI, "--name", "Minato Securities", "--role", "broker")
    others = ("--counterparty", NEW[1], "--counterparty", f"THIRD={KNOWN[1]}")
    done = yakujo(
        "client", "add", "minato", "sp1", "--sample", "own.csv", *firm, *others, "--answer=tax:(JP, JPY)=none"
    )
    assert done.returncode == 0, done.stderr
    shown = add_manager()
    assert "THIRD" not in shown
    assert "UNLISTED: This is not one of your counterparties" in shown  # it may be the new firm's code


def test_a_custodian_may_have_another_bic_in_each_market():
    add_broker("--ssis", "broker-ssis.csv", "--prepared-by", "Ken Sato")
    add_manager()

    def add_bank(*bics: str) -> CommandResult:
        options = (f"--custodian={one}" for one in bics)
        return yakujo("client", "add", "bank", "sp1", *options, *NEW[:2], "--replace")

    assert "is held" in add_bank("CUSTUS33").stdout
    shown = add_bank("CUSTJPJT", "CUSTUS33").stdout
    assert "{2:I541CUSTJPJT" in read_details("bank")
    assert "also name" not in shown
    assert "also name CUSTJPJT" in add_bank("CUSTGB2L", "CUSTUS33").stdout
    assert "is not a BIC" in add_bank("CUSTJPJT", "London").stderr
