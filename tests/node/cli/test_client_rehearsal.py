"""The rehearsal of `yakujo client add` reports what the running node will do with the samples."""

import re
import shutil
import tomllib
from decimal import Decimal
from pathlib import Path

import pytest
from scenes.manual.manual_shell import CONF
from scenes.nodes.running_node import yakujo
from scenes.trading.tariff_examples import points, tariffs

from canonical.rules import Rules
from node.consortium.network_state.state import NetworkState
from node.operations.rehearsal.report_files import describe_if_outdated, load_summary
from node.operations.rehearsal.rounded_prices import measure_price_rounding

pytestmark = pytest.mark.heavy

BROKER, MANAGER, THIRD = "5493001KJTIIGC8Y1R12", "529900T8BM49AURSDO55", "549300BG2K7M9VQ3F105"
ADMITTED = "YAKUJOTRIALFUNDS0017"
TERMS = "54=1|48=JP3633400001|22=4|167=CS|15=JPY|75=20261120|64=20261125"


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    shutil.copytree(CONF / "samples" / "first", tmp_path, dirs_exist_ok=True)
    monkeypatch.chdir(tmp_path)
    assert yakujo("init", "sp1").returncode == 0


def add(name: str, bodies: tuple[str, ...], *options: str) -> str:
    """Draft a FIX client whose log has these messages, each given from its MsgType on."""
    heads = (one.replace("|", f"|49={name}|56=YAKUJO|34={at}|", 1) for at, one in enumerate(bodies, start=1))
    Path("own.log").write_text("".join(f"8=FIX.4.4|9=1|35={one}|10=000|\n" for one in heads))
    done = yakujo("client", "add", name, "sp1", "--sample=own.log", *options)
    assert done.returncode == 0, done.stdout + done.stderr
    return " ".join(done.stdout.split())


def read_details(client: str = "new") -> str:
    return Path(f"sp1/onboarding/{client}.details.txt").read_text(encoding="utf-8")


def add_broker(*bodies: str, third: str = "") -> str:
    firm = (f"--institution={BROKER}", "--name=Minato", "--role=broker", "--bic=MNTOJPJT")
    others = (f"--counterparty=NEW={MANAGER}", *([f"--counterparty=THIRD={third}"] if third else []))
    return add("minato", bodies, *firm, *others, "--ssis=broker-ssis.csv", "--prepared-by=Ken Sato")


def add_manager(*bodies: str, name: str = "new", lei: str = MANAGER, bic: str = "NEWFJPJT") -> str:
    firm = (f"--institution={lei}", f"--name={name} funds", "--role=investor", f"--bic={bic}")
    lists = ("--funds=funds.csv", "--ssis=manager-ssis.csv", "--prepared-by=Ken Sato")
    return add(name, bodies, *firm, *lists, f"--counterparty={BROKER}")


def list_orders(orders: str) -> str:
    return f"73={len(orders)}" + "".join(f"|11=C{one}|37={one}" for one in orders)


def fill(order: str, quantity: int = 200, price: str = "2800", client: str = "NEW") -> str:
    figures = f"38={quantity}|14={quantity}|151=0|6={price}|453=1|448={client}|447=D|452=3"
    return f"8|37={order}|11=C{order}|17=E{order}|150=F|39=2|{figures}|{TERMS}"


def confirm(orders: str, fund: str, client: str = "NEW") -> str:
    figures = f"79={fund}|80=100|6=2800|381=280000|118=280000|453=1|448={client}|447=D|452=13"
    return f"AK|664=C{orders}{fund}|666=0|773=2|665=4|{list_orders(orders)}|{figures}|{TERMS}"


def allocate(orders: str, *, has_amounts: bool = True) -> str:
    kind, net = (1, "|154=280000") if has_amounts else (2, "")
    block = f"53=200|6=2800|453=1|448=MNTOJPJT|447=B|452=1|78=2|79=F1|80=100{net}|79=F2|80=100{net}"
    return f"J|70=J{orders}|71=0|626={kind}|{list_orders(orders)}|{TERMS}|{block}"


CONFIRMED = (fill("A"), confirm("A", "F1"), confirm("A", "F2"))


@pytest.mark.parametrize("third", [THIRD, ADMITTED])
def test_fix_messages_to_a_drafted_or_admitted_third_firm_are_no_obstacle(third: str):
    theirs = (fill("B", client="THIRD"), confirm("B", "PRIVATE", "THIRD"))
    add_broker(*CONFIRMED, *theirs, confirm("C", "F9"), third=third)
    add_manager(allocate("B"), name="third", lei=THIRD, bic="THRDJPJT")
    [obstacle] = add_manager(allocate("A")).split("Obstacle:")[1:]
    assert "rejected at 79 F9: not a fund account" in obstacle


@pytest.mark.parametrize("name", ["early", "new"])  # the samples are sent in the order of their names
def test_a_preliminary_allocation_with_several_confirmations_is_agreed(name: str):
    add_broker(*CONFIRMED)
    shown = add_manager(allocate("A", has_amounts=False), name=name)
    assert "trades: 1; rejected messages: 0; instructions: 2." in shown
    assert "is not agreed" not in shown


@pytest.mark.parametrize("name", ["early", "new"])
@pytest.mark.parametrize("price", ["2801", "2801.00002"])
def test_combined_orders_get_one_made_up_confirmation(name: str, price: str):
    add_broker(fill("A", 100, "2799"), fill("B", 100, price))
    shown = add_manager(allocate("AB"), name=name)
    assert "trades: 1; rejected messages: 0; instructions: 2." in shown
    assert "is not agreed" not in shown


def test_combined_orders_get_one_made_up_allocation():
    add_manager(allocate("Z").replace("75=20261120", "75=20261119"))
    reports = (fill("A", 100, "2799"), fill("B", 100, "2801"))
    shown = add_broker(*reports, confirm("AB", "F1"), confirm("AB", "F2"))
    assert "trades: 1; rejected messages: 0; instructions: 2." in shown
    assert "Obstacle" not in shown


def test_unpaired_trades_are_not_also_possible_duplicates():
    add_broker(fill("A", 100), confirm("A", "F1"))
    add_manager(allocate("B").replace(f"|{list_orders('B')}", ""))
    done = yakujo("client", "add", "bank", "sp1", "--custodian=CUSTJPJT", f"--institution={MANAGER}")
    [obstacle] = " ".join(done.stdout.split()).split("Obstacle:")[1:]
    assert "the trades EA and JB are not paired" in obstacle


@pytest.mark.parametrize("is_made_up", [True, False])
def test_only_the_samples_own_possible_duplicates_are_obstacles(*, is_made_up: bool):
    further = allocate("B").replace(f"|{list_orders('B')}", "")
    report = further.replace("J|", "AS|755=R1|", 1).replace("626=1", "794=3|87=3")
    report = report.replace("448=MNTOJPJT|447=B|452=1", "448=NEWFJPJT|447=B|452=9")
    add_broker(*CONFIRMED, *([] if is_made_up else [report]))
    shown = add_manager(allocate("A"), further)
    assert "trades: 2; rejected messages: 0; instructions: 2." in shown
    assert ("possible duplicate" in shown) is not is_made_up


def test_a_broker_that_never_confirms_is_an_obstacle_for_both_firms():
    for shown in (add_broker(fill("A"), "P|70=JA|87=0"), add_manager(allocate("A"))):
        assert "Obstacle: the sample of Minato has execution reports but no confirmation" in shown
        assert "stay pending, also after it accepts the allocation (35=P with 87=0)" in shown
        assert "or both firms sign confirm_by_acceptance." in shown
        assert "need a person: 1." in shown
    assert "rate 0% (under the proposed terms: 100%)" in shown


@pytest.mark.parametrize(
    ("answer", "step", "rate"),
    [
        ("JA", "confirm_by_acceptance", "0% (under the proposed terms: 100%)"),
        ("JB", "confirm_by_calculation", "0%;"),
    ],
)
def test_each_relationship_gets_the_rule_that_its_own_messages_support(answer: str, step: str, rate: str):
    """The broker confirms to a third firm, and accepts either this firm's allocation or that firm's."""
    add_broker(fill("A"), confirm("B", "F1", "THIRD"), f"P|70={answer}|87=0", third=THIRD)
    shown = add_manager(allocate("A"))
    assert (re.findall(r"confirm_by_\w+", shown), f"rate {rate}" in shown) == ([step], True)
    assert ("need not confirm" in read_report(MANAGER)) is (answer == "JA")
    assert "net amount may differ" in read_report(MANAGER)


def test_an_acceptance_that_no_sample_shows_is_unproven():
    add_broker(fill("A"), confirm("B", "F1", "THIRD"), third=THIRD)
    shown = add_manager(allocate("A"))
    assert "rate 0% (under the proposed terms: unproven, at most 100%)" in shown
    assert "Unknown: whether Minato accepts allocations" in read_details()


def test_a_broker_may_acknowledge_a_confirmation_although_its_sample_does_not():
    add_broker(*CONFIRMED)
    reads = tomllib.loads(Path("sp1/onboarding/minato.toml").read_text())["reads"]
    assert reads.keys() == {"8", "AE", "AS", "AK", "P", "AT", "AU"}
    with Path("sp1/onboarding/minato.sample").open("ab") as sample:
        sample.write(b"\n8=FIX.4.4|9=1|35=AU|49=minato|56=YAKUJO|34=9|664=X|940=1|10=000|\n")
    done = yakujo("client", "add", "minato", "sp1", f"--institution={BROKER}")
    assert "rejected messages: 0" in " ".join(done.stdout.split())


def test_an_asset_manager_that_only_acknowledges_is_an_obstacle():
    add_broker(*CONFIRMED)
    shown = add_manager(allocate("A", has_amounts=False), "AU|664=CAF1|940=1")
    assert "Obstacle: the sample of new funds has allocations but neither amounts nor affirmations" in shown
    assert "tariffs with auto_affirm" in shown


def test_affirmations_count_whichever_sample_comes_first():
    affirmations = ("AU|664=CAF1|940=3", "AU|664=CAF2|940=3")
    assert "Obstacle" not in add_manager(allocate("A", has_amounts=False), *affirmations, name="early")
    shown = add_broker(*CONFIRMED)
    assert "straight through: 1." in shown
    assert "Obstacle" not in shown
    assert "made up" not in shown


@pytest.mark.parametrize("rule", ["confirm_by_calculation", "auto_affirm"])
def test_a_rule_takes_the_step_of_only_its_own_side(rule: str, monkeypatch: pytest.MonkeyPatch):
    rules = Rules.model_validate(tariffs(points(10)) | {"agreeing": {rule: True}})
    monkeypatch.setattr(NetworkState, "rules_for", lambda *_: rules)
    add("desk", (fill("A"),), "--institution=YAKUJOTRIALBROKER023", f"--counterparty=NEW={ADMITTED}")
    allocation = allocate("A", has_amounts=False).replace("MNTOJPJT", "EXSCJPJT")
    shown = add("new", (allocation,), f"--institution={ADMITTED}")
    assert shown.count("its trades stay pending") == 1
    assert rule not in shown


def test_contract_notes_for_an_absent_firm_are_not_taken_for_execution_reports():
    header = "Ref,Client,Fund,Side,ISIN,Trade Date,Settlement Date,Currency,Price,Quantity,Commission\n"
    Path("own.csv").write_text(header + "T1,NEW,F1,Buy,JP3633400001,2026-11-20,2026-11-25,JPY,2800,100,0\n")
    firm = (f"--institution={BROKER}", "--name=Minato", "--role=broker", f"--counterparty=NEW={MANAGER}")
    answers = ("--answer=tax:(JP, JPY)=none", "--answer=correction=page", "--answer=cancellation=page")
    done = yakujo("client", "add", "minato", "sp1", "--sample=own.csv", *firm, *answers)
    assert (done.returncode, "Obstacle" in done.stdout) == (0, False), done.stdout + done.stderr


def read_report(lei: str) -> str:
    return " ".join(Path(f"sp1/onboarding/{lei}.readiness.html").read_text(encoding="utf-8").split())


def charge(confirmation: str, yen: int) -> str:
    return confirmation.replace("118=280000", f"12={yen}|13=3|118={280000 + yen}")


def test_a_made_up_message_proves_nothing_until_the_real_one_is_rehearsed():
    assert "rate unproven, at most 100%" in add_broker(*CONFIRMED)
    again = f"client add minato sp1 --institution {BROKER}"
    add_manager(allocate("A"))
    assert again in read_details()
    before = {one: one.read_bytes() for one in Path().rglob("*") if one.is_file()}
    assert "straight-through rate 100%;" in yakujo(*again.split()).stdout
    changed = {one.name for one in Path().rglob("*") if one.is_file() and one.read_bytes() != before.get(one)}
    assert changed == {f"{BROKER}.readiness.html", f"{BROKER}.readiness.json", "minato.details.txt"}
    assert yakujo(*again.split(), "--port=9877").returncode == 2  # a change is never ignored


def test_the_terms_end_a_rounding_but_no_real_difference():
    rounded = (fill("A"), charge(confirm("A", "F1"), 1), confirm("A", "F2"))
    add_broker(*rounded, fill("B"), charge(confirm("B", "F1"), 500), confirm("B", "F2"))
    shown = add_manager(allocate("A"), allocate("B"))
    assert "Rounding difference: 1" in shown
    assert "Charges differ: 1" in shown
    assert "rate 0% (under the proposed terms: 50%)" in shown
    assert shown.count("Obstacle:") == 1
    assert "A fund can lose at most 5 JPY on each allocation." in read_report(MANAGER)


def test_a_report_has_nothing_of_another_firms_sample_or_ssis():
    Path("broker-ssis.csv").write_text("market,place,agent,safekeeping\nJP,MGTCBEBE,SECRJPJT,SECRET1\n")
    broken = (fill("B"), charge(confirm("B", "F1"), 7391), confirm("B", "F2"))
    add_broker(*CONFIRMED, *broken, confirm("C", "SECRET2"), confirm("D", "SECRET3", "THIRD"), third=ADMITTED)
    shown = add_manager(allocate("A"), allocate("B").replace("70=JB", "70=<b>JB"))
    report = read_report(MANAGER)
    for secret in ("287391", "MGTCBEBE", "SECRET2", "CBF1"):
        assert secret in shown + read_details()
        assert secret not in report
    assert "SECR" not in report
    assert "THIRD" not in report
    assert "&lt;b&gt;JB" in report
    for own in ("Charges differ", "|35=P|", "{2:I541CUSTJPJT", "{2:I543CUSTJPJT", ":23G:CANC"):
        assert own in report


def test_a_market_that_the_sample_lacks_is_tried_with_the_custodians_requirements():
    rows = ",JP,JJSDJPJT,CUSTJPJT,,1\n,GB,CRSTGB22,CUSTJPJT,AB1,2\n"
    Path("manager-ssis.csv").write_text(f"account,market,place,agent,participant,safekeeping\n{rows}")
    [obstacle] = add_manager(allocate("A")).split("Obstacle:")[1:]
    assert "a purchase in GB (GBP): the instruction is held" in obstacle
    assert "stamp" in obstacle


@pytest.mark.parametrize(
    ("rows", "fund", "rate"),
    [
        pytest.param("F1,JP,{},1\nF2,JP,{},", "F2", "0%", id="in the sample"),
        pytest.param("F1,JP,{},1\nF2,JP,{},2\nF3,JP,{},", "F3", "unproven", id="another fund"),
        pytest.param(",JP,{},1\n,CH,INSECHZZ,CUSTCHZZ,", "F1", "unproven", id="another market"),
        pytest.param("F1,JP,{},F1\nF2,JP,{},F2", "", "100%", id="the custodian uses the fund's code"),
    ],
)
def test_a_funds_code_in_place_of_its_account_is_an_obstacle(rows: str, fund: str, rate: str):
    Path("funds.csv").write_text("account\nF1\nF2\nF3\n")
    rows = rows.replace("{}", "JJSDJPJT,CUSTJPJT")
    Path("manager-ssis.csv").write_text(f"account,market,place,agent,safekeeping\n{rows}\n")
    add_broker(*CONFIRMED)
    shown = add_manager(allocate("A"))
    assert f"straight-through rate {rate};" in shown
    for text in (shown, read_report(MANAGER).replace("&#39;", "'")):
        assert re.findall(r"for (\w+) have the fund's code in place of", text) == [fund][: bool(fund)]
        assert ("100%" in text.partition("</style>")[2] + shown) is not bool(fund)


def test_specimens_and_terms_are_in_the_report_and_not_on_the_terminal():
    add_broker(*CONFIRMED)
    shown = add_manager(allocate("A"))
    for text in ("{2:I541CUSTJPJT", "may differ by up to"):
        assert (text in shown, text in read_report(MANAGER)) == (False, True)
    assert re.search(r"first instruction: :97A::SAFE//(1234567|7654321) ", shown)


def test_a_correction_of_a_trade_before_the_sample_is_unknown():
    shown = add_manager(allocate("A"), allocate("B").replace("71=0", "71=2|72=EARLIER"))
    assert "Unknown: the messages JB" in read_details()
    assert "Obstacle" not in shown


def test_a_trade_counts_once_however_many_of_its_messages_are_rejected():
    add_manager(allocate("A"))
    shown = add_broker(
        *CONFIRMED,
        *(fill("B"), confirm("B", "F4"), confirm("B", "F5")),  # the funds of a reported block
        *(confirm("C", "F4"), confirm("C", "F5")),  # all of a block
        confirm("C", "F6").replace("20261120", "20261119"),  # that order on another day
        confirm("C", "F7").replace("JP3633400001", "JP3242800005"),  # and in another security
    )
    assert "trades: 2; rejected messages: 6;" in shown
    assert "With new funds: straight through: 1; need a person: 4. Unknown fund code: 4." in shown
    assert "rate 20%;" in shown


def test_a_report_of_one_side_says_so_and_is_outdated_by_the_other():
    def check(lei):
        return describe_if_outdated(Path("sp1").absolute(), lei, load_summary(Path("sp1"), lei))

    shown = add_broker(*CONFIRMED)
    assert ("only its own side was checked" in shown, "obstacles:" in shown) == (True, False)
    assert ("Only your own side was checked" in read_report(BROKER), check(BROKER)) == (True, None)
    assert "rate 100%; obstacles: 0." in add_manager(allocate("A"))
    assert "is outdated. Added or changed since: new." in check(BROKER)
    assert check(MANAGER) is None
    Path("sp1/onboarding/new.sample").write_text("")
    assert "is outdated" in check(MANAGER)


def test_a_given_tariff_affirms_only_the_amounts_that_follow_it():
    def rehearse(*options):
        done = yakujo("client", "add", "new", "sp1", f"--institution={MANAGER}", *options)
        return " ".join((done.stdout + done.stderr).split())

    charged = {"A": 280, "B": 350}  # 10 basis points of 280,000 yen are 280
    confirmations = (charge(confirm(one, fund), charged[one]) for one in charged for fund in ("F1", "F2"))
    add_broker(fill("A"), fill("B"), *confirmations)
    assert "give --tariff FILE" in add_manager(*(allocate(one, has_amounts=False) for one in charged))
    head = f'broker = "{BROKER}"\ninvestor = "{MANAGER}"\nversion = 3\nfrom_trade_date = 2026-11-20\n'
    head += "rules.consumption_tax.rates = [{ since = 2019-10-01, rate = 0 }]\n"
    whole = head + "rules.commission.tariffs = [{ bands = [{ rate = 0.001 }] }]"
    for text, expected in (
        (head, "has no tariff"),
        (whole.replace(BROKER, THIRD), "one of its counterparties"),
        (whole, "under the given rules, the broker's amounts for JB depart"),
    ):
        Path("tariff.toml").write_text(text)
        assert expected in rehearse("--tariff=tariff.toml")
    shown = rehearse()
    assert "rate 0% (under the proposed terms and the given rules: 50%)" in shown
    assert "auto_affirm needs a tariff. Sign both together" in shown


@pytest.mark.parametrize(
    ("first", "second", "limit"),
    [
        ("111.455882", "111.4559", "0.00005"),
        ("111.4558", "111.455882", "0.000099"),
        ("111.449982", "111.45", "0.00005"),
        ("111.455882", "111.45588", "0.000005"),
        ("111.455882", "111.4557", "0"),
        ("111.4558", "111.4559", "0.0001"),
        ("111.4557", "111.4559", "0"),
        ("111.455882", "111.455883", "0.000001"),
        ("111.45", "111.46", "0"),
        ("2800.4", "2800", "0"),
        ("2800", "2800", "0"),
    ],
)
def test_only_a_price_with_fewer_decimals_is_a_rounding(first: str, second: str, limit: str):
    assert measure_price_rounding(Decimal(first), Decimal(second), 4) == Decimal(limit)


def test_a_cent_is_a_price_step_whatever_decimals_the_rules_keep():
    assert measure_price_rounding(Decimal("111.45"), Decimal("111.46"), 2) == 0


def test_a_rounded_price_gets_a_term_under_which_another_price_still_stops():
    def enlarge(body: str, price: str, amount: int) -> str:
        """Give each fund a million shares."""
        body = body.replace("=100|", "=1000000|").replace("=200|", "=2000000|")
        return body.replace("=280000", f"={amount}").replace("|6=2800|", f"|6={price}|")

    sent = (*CONFIRMED, fill("B"), confirm("B", "F1"), confirm("B", "F2"))
    add_broker(*(enlarge(body, "28.444262", 28_444_262) for body in sent))
    rounded, wrong = (
        enlarge(allocate("A"), "28.4443", 28_444_300),
        enlarge(allocate("B"), "28.4444", 28_444_400),
    )
    shown = add_manager(rounded, wrong)
    assert "price may differ by up to 0.00005 JPY." in read_report(MANAGER)
    # 50 yen for the price, and 1 for each of the four rounded parts.
    assert "net amount may differ by up to 54 JPY." in read_report(MANAGER)
    assert "rate 0% (under the proposed terms: 50%)" in shown


def test_given_rules_may_have_only_tolerances():
    add_broker(*CONFIRMED)
    add_manager(allocate("A").replace("|6=2800|", "|6=2800.001|"))
    assert "price may differ" not in read_report(MANAGER)
    lines = [f'broker = "{BROKER}"', f'investor = "{MANAGER}"', "version = 2", "from_trade_date = 2026-11-20"]
    tolerance = '{ code = "MNMX", below = 0.001, above = 0.001 }'
    lines += (f"rules.compare.{level}.price = {tolerance}" for level in ("block", "fund"))
    Path("rules.toml").write_text("\n".join(lines))
    done = yakujo("client", "add", "new", "sp1", f"--institution={MANAGER}", "--tariff=rules.toml")
    assert "rate 0% (under the proposed terms and the given rules: 100%)" in " ".join(done.stdout.split())
