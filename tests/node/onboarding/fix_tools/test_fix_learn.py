"""`yakujo fix learn`: from a log as people send it to a client's file that the node takes."""

import gzip
import json
import tomllib
from pathlib import Path
from shutil import copytree

import pytest
from scenes.messages.fix_logs import BUY_IN_WORDS, HUB, OWN, SPOKEN, UNKNOWN_FUND, lines, message, report
from scenes.nodes.running_node import free_ports, yakujo

from adapters.mapping.file import load_mapping
from node.consortium.setup.settings import load_settings
from node.onboarding.fix_tools.recorded_log import RecordedLog, read_fix_log

ROOT = Path(__file__).parents[4]


def wrapped(width: int, margin: bytes) -> bytes:
    """As a mail has it: long lines are broken, and all are quoted."""
    every = [line for raw in lines(b"|").splitlines() for line in pieces(raw, width)]
    return b"\n".join(margin + line for line in every)


def pieces(raw: bytes, width: int) -> list[bytes]:
    return [raw[at : at + width] for at in range(0, len(raw), width)]


def in_utf_16() -> bytes:
    """As an editor on Windows saves a log in Shift_JIS."""
    return b"\xff\xfe" + lines(b"|", end=b"\r\n").decode("cp932").encode("utf-16-le")


@pytest.mark.parametrize(
    "log",
    [
        lines(b"\x01"),
        lines(b"\x01", b"20261120-06:30:00.123456 : ", b"\r\n"),
        lines(b"\x01", end=b""),
        lines(b"|", b"[INFO] <- "),
        lines(b"^A"),
        lines(b" <SOH> "),
        wrapped(70, b"> "),
        in_utf_16(),
        gzip.compress(lines(b"\x01")),
    ],
    ids=["quickfix", "with times", "without lines", "bars", "^A", "<SOH>", "mail", "UTF-16", "gzip"],
)
def test_every_shape_of_log_has_the_same_messages(tmp_path: Path, log: bytes):
    (tmp_path / "log").write_bytes(log)
    found = read_fix_log(tmp_path / "log")
    assert [one.raw for one in found.messages] == SPOKEN
    assert not any(one.mended for one in found.messages)
    assert found.cut == ()


def test_an_engine_may_write_the_length_with_zeros(tmp_path: Path):
    """jspurefix does. The checksum counts them."""
    head, _, rest = SPOKEN[2].partition(b"\x019=")
    before = head + b"\x019=0000" + rest[: rest.rfind(b"10=")]
    padded = before + b"10=%03d\x01" % (sum(before) % 256)
    (tmp_path / "log").write_bytes(padded.replace(b"\x01", b"|"))
    [found] = read_fix_log(tmp_path / "log").messages
    assert (found.raw, found.mended) == (padded, False)


def test_cut_and_altered_messages_are_reported(tmp_path: Path):
    """A log that hides passwords, and whose last line is not whole."""
    hidden = lines(b"|").replace(b"Secret1", b"***")
    (tmp_path / "log").write_bytes(hidden + SPOKEN[2][:100])
    found: RecordedLog = read_fix_log(tmp_path / "log")
    assert found.cut == (6,)
    assert [one.line for one in found.messages if one.mended] == [1]
    assert b"\x01554=***\x01" in found.messages[0].raw


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("learn") / "node"
    made = yakujo("init", folder, "--port", str(free_ports(3)))
    assert made.returncode == 0, made.stderr
    (folder / "messages.log").write_bytes(lines(b"\x01"))
    other = (ROOT / "conf" / "clients" / "broker-fix.toml").read_text()
    (folder / "clients" / "broker-fix.toml").write_text(other.replace("9876", "9999"))
    return folder


def test_the_proposed_file_serves_the_client(node: Path):
    """The node loads it as it is; the client's engine keeps its CompIDs."""
    proposed = node / "clients" / "abcsec.toml"
    done = yakujo("fix", "learn", node / "messages.log", "--node", node, "--output", proposed)
    assert done.returncode == 1, done.stderr
    assert "Secret1" not in done.stdout + proposed.read_text()
    client = next(one for one in load_settings(node / "node.toml").clients if one.name == "abcsec")
    assert client.institution == "YAKUJOTRIALBROKER023", "by its BIC among the parties"
    link = client.link.model_dump()
    assert (link["role"], link["sender_comp_id"], link["target_comp_id"]) == ("acceptor", HUB, OWN)
    assert (link["begin_string"], link["heartbeat_seconds"]) == ("FIX.4.4", 20)
    assert 'AS = "AS" # certain: line 3' in proposed.read_text()
    assert "port = 9999 # likely: same as broker-fix" in proposed.read_text()


def test_learned_settings_and_open_points_are_listed(node: Path, tmp_path: Path):
    """Each with its line. A code of the client's own gets a mapping, and then it is taken."""
    found = json.loads(yakujo("fix", "learn", node / "messages.log", "--node", node, "--json").stdout)
    lessons = {(one["what"], one["line"]): one["text"] for one in found["lessons"]}
    assert "78/7001, a number: 10.5" in lessons["user-defined tag", 3]
    assert "Shift_JIS" in lessons["character set", 3]
    assert "3 decimals" in lessons["precision", 3]
    refused = {one["field"]: (*one["values"], one["line"], one["messages"]) for one in found["refused"]}
    assert refused == {"54": (BUY_IN_WORDS, 3, 1), "78/79": (UNKNOWN_FUND, 5, 1)}
    [draft] = found["dialect"]
    copytree(ROOT / "mappings" / "fix44", tmp_path / "own")
    (tmp_path / "own" / draft["name"]).write_text(draft["text"])
    mapping = load_mapping(tmp_path / "own" / draft["name"], ROOT / "mappings")
    side = next(rule for rule in mapping.field if rule.at == ("54",))
    assert side.codes[BUY_IN_WORDS] == side.codes["1"] == "buy", "its first letter gives it away"
    assert side.native_codes["buy"] == "1"


def test_values_from_a_log_stay_text(tmp_path: Path):
    """A log's values cannot inject lines into the client file, or make it unreadable."""
    logon = message("A", 1, (108, "99999"), (553, 'x"\nbackup = true\n'), (554, "Secret1"))
    (tmp_path / "log").write_bytes(logon + report(2))
    done = yakujo("fix", "learn", tmp_path / "log", "--output", tmp_path / "client.toml")
    assert done.returncode == 1, done.stderr
    proposed = tomllib.loads((tmp_path / "client.toml").read_text())
    assert "backup" not in {*proposed, *proposed["link"]}
    assert "heartbeat_seconds" not in proposed["link"]


def test_broken_messages_are_listed_like_others(tmp_path: Path):
    """A message type that is no text, and a CompID that the node cannot have."""
    odd = message("J\N{LATIN SMALL LETTER E WITH ACUTE}", 4).replace("é".encode(), b"\xe9")
    (tmp_path / "log").write_bytes(b"\n".join([report(2), odd]).replace(OWN.encode(), b"ABC/SEC"))
    found = json.loads(yakujo("fix", "learn", tmp_path / "log", "--json").stdout)
    assert {one["line"] for one in found["refused"]} == {1, 2}
    assert "cannot have the CompID 'ABC/SEC'" in found["file"]


def split(number: int, *more: tuple[int, str]) -> bytes:
    """An asset manager's instruction."""
    return message(
        "J", number, (70, f"S{number}"), (54, "1"), (55, "7203"), (53, "300"), (6, "2845"), (75, "20261120"),
        (64, "20261125"), (453, "1"), (448, "EXSCJPJT"), (447, "B"), (452, "1"), *more,
    )  # fmt: skip


def test_cancellations_and_parts_are_read_like_others(tmp_path: Path):
    """Two parts of an instruction, a cancellation, and a part whose others are not in the log."""
    new = (71, "0"), (626, "2"), (857, "0")
    parts = [(*new, (893, is_last), (78, "1"), (79, fund), (80, "150")) for is_last, fund in ("NA", "YB")]
    cancelled = split(2, (71, "2"), (72, "S1"), (626, "2"), (857, "0"))
    said = [*(split(3, *part) for part in parts), cancelled, split(4, *parts[0])]
    (tmp_path / "log").write_bytes(b"\n".join(said))
    found = json.loads(yakujo("fix", "learn", tmp_path / "log", "--json").stdout)
    assert (found["read"], found["refused"]) == (4, [])


def test_types_that_the_node_only_sends_are_not_proposed_as_input(tmp_path: Path):
    """A system that rejects trades by Q, and answers AE by AR: the node reads only the first."""
    new = (71, "0"), (626, "2"), (857, "0"), (78, "1"), (79, "F1"), (80, "300")
    answers = message("Q", 3, (17, "E1"), (127, "A")), message("AR", 4, (571, "T1"), (939, "0"))
    (tmp_path / "log").write_bytes(b"\n".join([split(2, *new), *answers]))
    found = json.loads(yakujo("fix", "learn", tmp_path / "log", "--json").stdout)
    assert {(one["field"], *one["values"]) for one in found["refused"]} == {("message", "AR")}
    assert tomllib.loads(found["file"])["reads"] == {"J": "J", "AT": "AT", "AU": "AU", "Q": "Q.response"}


@pytest.mark.parametrize(
    ("log", "told"),
    [
        (b"", "it is empty"),
        (b"no FIX at all", "no FIX message"),
        (b"".join(SPOKEN[:2]), "give a log with trades"),
        (b"".join(SPOKEN).replace(b"8=FIX.4.4", b"8=FIX.4.0"), "the node supports FIX.4.2, FIX.4.4"),
    ],
    ids=["empty", "another file", "only logons", "an old version"],
)
def test_a_log_that_teaches_nothing(tmp_path: Path, log: bytes, told: str):
    (tmp_path / "log").write_bytes(log)
    done = yakujo("fix", "learn", tmp_path / "log")
    assert done.returncode == 2
    assert told in done.stderr
