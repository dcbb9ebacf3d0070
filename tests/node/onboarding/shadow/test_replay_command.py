"""`yakujo client replay`: what a client has sent in the past, read as the node would, without a node."""

import gzip
import shutil
from pathlib import Path

import pytest
from scenes.messages.fix_logs import SPOKEN, lines, message
from scenes.nodes.running_node import as_data, yakujo

CLIENT = "manager-cp932"
OWN_WORDS = """
extends = "delimited/allocations"
[[field]]
at = "注文番号"
to = "links[kind=client_order]/value"
nothing = ["ORDER-7203-1"]
"""


@pytest.fixture(scope="module")
def trial(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("replay") / "trial"
    assert yakujo("init", folder).returncode == 0
    (folder / "past").mkdir()
    for sample in (folder / "samples").glob("*.*"):
        shutil.copy(sample, folder / "past")
    return folder


def test_past_files_are_read_and_each_cause_is_reported_once(trial: Path) -> None:
    """The shipped samples: three are read, and one has two faults, each with where to find it."""
    found = as_data("client", "replay", trial / "past", trial, "--client", CLIENT)
    result = found["result"]
    assert (found["files"], result["read"], result["refused"]) == (4, 3, 1)
    assert [(c["values"], c["messages"], c["place"], c["reference"]) for c in result["causes"]] == [
        (["2,84x"], 1, "refused.csv", "A20261120-2"),
        (["9999"], 1, "refused.csv", "A20261120-2"),
    ]
    shown = yakujo("client", "replay", trial / "past", trial, "--client", CLIENT)
    assert shown.returncode == 1
    assert "3 read, 1 rejected" in shown.stdout
    assert yakujo("client", "replay", trial / "past", trial, "--client", "broker-files").returncode == 0


def test_a_candidate_is_compared_with_the_mapping_in_use(trial: Path, tmp_path: Path) -> None:
    """Each difference is reported by field, with both values and an example."""
    candidate = tmp_path / "allocations.toml"
    candidate.write_text(OWN_WORDS, "utf-8")
    found = as_data("client", "replay", trial / "past", trial, "--client", CLIENT, "--mapping", candidate)
    compared = found["candidate"]
    assert (compared["same"], compared["changed"], compared["accepted"], compared["refused"]) == (0, 3, 0, 0)
    changes = {c["field"]: (c["before"], c["after"], c["messages"]) for c in compared["changes"]}
    assert changes["allocation_instruction/links/value"] == ("ORDER-7203-1", "", 3)


def test_a_log_gives_the_client_s_own_business_messages(trial: Path, tmp_path: Path) -> None:
    """Neither logons nor what the service provider answered counts, whatever separates the fields."""
    (tmp_path / "monday.log").write_bytes(lines(b"|", b"06:30:00 "))
    result = as_data("client", "replay", tmp_path, trial, "--client", "broker-files")["result"]
    assert result["read"] + result["refused"] == 2 < len(SPOKEN)
    assert {cause["place"] for cause in result["causes"]} <= {"monday.log:3", "monday.log:5"}


def test_archives_and_drop_copies_are_read_as_they_lie(trial: Path, tmp_path: Path) -> None:
    """A compressed file is unpacked, and a hub's message belongs to the sender in its tag 115."""
    (tmp_path / "old.csv.gz").write_bytes(gzip.compress((trial / "samples" / "allocations.csv").read_bytes()))
    assert as_data("client", "replay", tmp_path, trial, "--client", CLIENT)["result"]["read"] == 1
    hub = [message("AS", 3, (115, name), (755, "R1"), sender="HUB") for name in ("ABC", "XYZ")]
    (tmp_path / "drop.log").write_bytes(b"\n".join(hub))
    found = as_data(
        "client", "replay", tmp_path / "drop.log", trial, "--client", "broker-files", "--sender", "XYZ"
    )
    assert {cause["place"] for cause in found["result"]["causes"]} == {"drop.log:2"}


def test_client_text_cannot_colour_the_screen(trial: Path, tmp_path: Path) -> None:
    """A text from outside stays a text."""
    sample = (trial / "samples" / "refused.csv").read_bytes()
    (tmp_path / "red.csv").write_bytes(sample.replace(b"2,84x", b"\x1b]0;red"))
    shown = yakujo("client", "replay", tmp_path, trial, "--client", CLIENT).stdout
    assert ("\x1b" in shown, "\\x1b]0;red" in shown) == (False, True)


@pytest.mark.parametrize(
    ("arguments", "told"),
    [
        (("nowhere", "--client", CLIENT), "does not exist"),
        (("past", "--client", "nobody"), "its clients are broker-files, manager-cp932"),
        (("keys", "--client", CLIENT), "none matches the client's file name pattern"),
    ],
)
def test_an_impossible_replay_is_rejected_in_one_sentence(
    trial: Path, arguments: tuple[str, ...], told: str
) -> None:
    """With what to give instead."""
    folder, *rest = arguments
    ended = yakujo("client", "replay", trial / folder, trial, *rest)
    assert (ended.returncode, ended.stdout) == (2, "")
    assert told in ended.stderr
