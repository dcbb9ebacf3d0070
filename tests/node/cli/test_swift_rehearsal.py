"""`yakujo client add` rehearses ISO 20022 and MT samples as the running node would read them."""

import re
import shutil
from pathlib import Path

import pytest
from scenes.manual.manual_shell import CONF
from scenes.messages.iso_messages import fund
from scenes.messages.mt_messages import affirmation, confirmation
from scenes.nodes.running_node import yakujo

pytestmark = pytest.mark.heavy

BROKER, MANAGER = "5493001KJTIIGC8Y1R12", "529900T8BM49AURSDO55"
AS_BROKER = (
    *(f"--institution={BROKER}", "--role=broker", "--bic=EXSCJPJT", f"--counterparty={MANAGER}"),
    "--ssis=broker-ssis.csv",
)
AS_MANAGER = (
    *(f"--institution={MANAGER}", "--role=investor", "--bic=ASMGJPJT", f"--counterparty={BROKER}"),
    *("--ssis=manager-ssis.csv", "--funds=funds.csv"),
)


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    shutil.copytree(CONF / "samples" / "first", tmp_path, dirs_exist_ok=True)
    monkeypatch.chdir(tmp_path)
    network = ("--sp=sp1", "--bic=SPAAJPJT", "--name=example", "--host=127.0.0.1", "--port=14222")
    assert yakujo("init", "sp1", "--alone", *network, "--time-zone=Asia/Tokyo", "--mirror=m").returncode == 0


def add(firm: tuple[str, ...], *messages: bytes, code: int = 0) -> str:
    Path("sample").mkdir()
    for number, raw in enumerate(messages):
        Path("sample", f"{number}.{'fin' if raw.startswith(b'{') else 'xml'}").write_bytes(raw)
    done = yakujo("client", "add", "new", "sp1", "--sample=sample", "--name=New", "--prepared-by=Ken", *firm)
    assert done.returncode == code, done.stdout + done.stderr
    return " ".join((done.stdout + done.stderr).split())


def test_funds_without_a_message_for_their_block_are_a_trade():
    shown = add(AS_MANAGER, fund(1), fund(2).replace(b">F1<", b">F2<"), fund(1, "K2"))
    assert "trades: 1; rejected messages: 0" in shown
    assert "Obstacle: the trades K2 of new wait for further messages" in shown


def test_an_asset_manager_may_only_affirm():
    assert "Obstacle" not in add(AS_MANAGER, affirmation("E-1", "C-1"))


def test_a_broker_may_not_only_affirm():
    assert "is not ready" in add(AS_BROKER, affirmation("E-1", "C-1"), code=1)


def test_the_provider_is_not_taken_for_a_counterparty():
    shown = add(AS_BROKER, confirmation("C-1", "F1").replace(b"I515ASMGJPJT", b"I515SPAAJPJT"))
    assert re.search(r"Obstacle: the sample of New is rejected at \S+ SPAAJPJT", shown), shown
    assert not yakujo(
        "client", "add", "bank", "sp1", "--custodian=EXSCJPJT", f"--institution={BROKER}"
    ).returncode


def test_a_bond_in_the_sample_holds_no_made_up_share():
    bond = confirmation("C-1", "F1").replace(b"90B::DEAL//ACTU/JPY2845,5", b"90A::DEAL//PRCT/100,")
    add(AS_BROKER, bond.replace(b"UNIT/20000", b"FAMT/56910000").replace(b"JP3633400001", b"JP333479AS60"))
    done = yakujo("client", "add", "bank", "sp1", "--custodian=EXSCJPJT", f"--institution={BROKER}")
    assert re.search(r"Go-live cases: (\d+) of \1 pass", done.stdout), done.stdout


def test_a_malformed_sample_fails_the_command():
    malformed = confirmation("C-2", "F2").replace(b"TRAD//20261120", b"TRAD//20261340")
    assert "1 of the sample's 2 messages" in add(AS_BROKER, confirmation("C-1", "F1"), malformed, code=1)


FREE_TEXT = b"{1:F01EXSCJPJTAXXX0000000000}{2:I599SPAAJPJTXXXXN}{4:\r\n:20:EOD1\r\n:79:END OF DAY\r\n-}"


@pytest.mark.parametrize(("answers", "rejected"), [((), 0), (("--answer=informs:MT599=reject",), 1)])
def test_a_message_that_is_no_trade_is_one_question(answers, rejected):
    shown = add((*AS_MANAGER, *answers), affirmation("E-1", "C-1"), FREE_TEXT)
    assert ("Obstacle" in shown, "informs:MT599" in Path("sp1/onboarding/new.questions.csv").read_text()) == (
        bool(rejected),
        True,
    )
