"""Which logons and resend requests show that a FIX client has reset its numbers, and what is lost."""

import os
from functools import partial
from pathlib import Path

import pytest
from scenes.peers.fix_peers import fix_text

from adapters.links.fix.field_scanner import read_wanted_number
from adapters.links.fix.logon_diagnosis import list_gap_faults, list_reset_faults
from adapters.links.fix.reset_record import record_move
from adapters.links.fix.sequence_gaps import SessionGaps
from adapters.links.fix.store import StoredWatermark
from adapters.links.fix.unannounced_resets import ResetVerdict, UnannouncedResets

LOCKED, UNREAD = "sequence numbers", "unread messages"


def play(
    folder: Path, steps: str, expected: int = 20, *, follows: bool = False, confirmed: int = 0
) -> tuple[str, list[str]]:
    """Return the last verdict and the alarms. A step is a word, a Logon `A34`, or a ResendRequest `R34:7`."""
    (folder / "S.session").touch()
    (stored := StoredWatermark(folder, "S")).set(expected - 1)
    resets, verdict = UnannouncedResets(folder, "S", stored, lambda: None, follows=follows), None
    for step in steps.split():
        if step[0] == "A":
            number, *more = step[1:].split("|")
            fields = [(int(tag), text) for tag, text in (one.split("=") for one in more)]
            verdict = resets.judge_logon(fix_text((35, "A"), (34, number), *fields), expected)
            if verdict is not ResetVerdict.REJECT:
                resets.on_logon()
        elif step[0] == "R":
            number, first = step[1:].split(":")
            verdict = resets.judge_resend_request(fix_text((35, "2"), (34, number), (7, first)), confirmed)
        elif step in ("move", "restart"):
            if step == "move":
                record_move(folder, "S")
            resets = UnannouncedResets(folder, "S", stored, lambda: None, follows=follows)
        else:
            {
                "operator": partial(resets.before_operator_reset, may_announce=False),
                "opening-soon": partial(resets.before_scheduled_reset, 120),
                "opening-later": partial(resets.before_scheduled_reset, -1),
                "refused": partial(resets.resume, 1),
            }[step]()
    return verdict.name, [one.removeprefix("c/") for one in list_reset_faults(folder, "S", "c")]


@pytest.mark.parametrize(
    ("steps", "verdict", "alarms"),
    [
        ("A20", "CONTINUE", []),
        ("A25", "CONTINUE", []),
        ("A1|141=Y", "CONTINUE", []),
        ("A1", "REJECT", [LOCKED]),
        ("A19", "REJECT", [LOCKED]),
        # counting up, by one number or two, with or without queued messages
        ("A16 A18 A20", "REJECT", [LOCKED]),
        ("A19 A21", "REJECT", [LOCKED]),
        ("A19 restart A21 A30", "REJECT", [LOCKED]),
        ("A14 A17 A20", "REJECT", [LOCKED]),
        ("A1 A3 A25 R26:3", "REJECT", [LOCKED]),
        ("A1 A25 R26:1", "REJECT", [LOCKED]),
        ("A1 A20 R21:1", "REJECT", [LOCKED]),
        ("A1 A25 R26:1 A27", "REJECT", [LOCKED]),
        # repairs
        ("A18 A20", "CONTINUE", [UNREAD]),
        ("A1 A17 A19 A17 A20", "CONTINUE", [UNREAD]),
        ("A17 A20", "CONTINUE", [UNREAD]),
        ("A19 A21 A23 A20", "CONTINUE", [UNREAD]),
        ("A1 A3 A25 R26:4", "CONTINUE", [UNREAD]),
        ("A1 A1|141=Y", "CONTINUE", [UNREAD]),
        ("A1 operator", "REJECT", []),
        ("A5 operator opening-later A1|141=Y", "CONTINUE", []),
        ("A1 A1 operator", "REJECT", [UNREAD]),  # its engine resets at each logon
        ("A1 A25 R26:1 operator", "REJECT", []),
        ("A1 opening-soon", "REJECT", []),  # the client's clock is a little ahead
        ("A1 opening-later", "REJECT", [UNREAD]),
        # a reset that only the request shows
        ("A25 R26:1", "REJECT", [LOCKED]),
        ("A25|789=1", "REJECT", [LOCKED]),
        ("A25|789=9", "CONTINUE", []),
        ("A25 R26:2", "CONTINUE", []),
        ("A25 R27:1", "CONTINUE", []),
        ("A20 R21:1", "CONTINUE", [UNREAD]),
        ("A1|141=Y R2:1", "CONTINUE", []),
        # a reset that is awaited
        ("move A3", "RESTART", []),
        ("move A20 R21:1", "RESTART", []),
        ("move A20 A3", "REJECT", [LOCKED]),
        ("A1 move A3", "RESTART", []),
        ("opening-later refused A25 A3", "RESTART", []),
        ("opening-later A25 A3", "REJECT", [LOCKED]),
        ("refused A3", "REJECT", [LOCKED]),
    ],
)
def test_a_session_without_a_rule(tmp_path: Path, steps: str, verdict: str, alarms: list[str]):
    assert play(tmp_path, steps) == (verdict, alarms)


@pytest.mark.parametrize(
    ("steps", "expected", "verdict"),
    [
        ("A1", 20, "RESTART"),
        ("A1 A1", 20, "RESTART"),  # a second day's reset is no sign of a loss
        ("A20", 20, "CONTINUE"),
        ("A20 R21:1", 20, "RESTART"),
        ("A5 R6:1", 3, "RESTART"),
        ("A5 R6:1", 2, "CONTINUE"),  # the answer to its first Logon may have been lost
    ],
)
def test_a_session_that_follows_its_client(tmp_path: Path, steps: str, expected: int, verdict: str):
    assert play(tmp_path, steps, expected, follows=True) == (verdict, [])


@pytest.mark.parametrize(
    ("steps", "receiving", "resumed", "is_announced"),
    [
        ("A20 opening-later", 1, 20, True),
        ("A20 opening-later", 7, 7, True),  # the client has joined the reset, and the node's store is behind
        ("A1 operator", 1, 1, True),
        ("A1 opening-soon", 1, 1, True),
        ("A1", 1, 1, False),
        ("A20 R21:1", 1, 1, False),
    ],
)
def test_what_follows_a_rejected_reset(
    tmp_path: Path, steps: str, receiving: int, resumed: int, *, is_announced: bool
):
    play(tmp_path, steps)
    resets = UnannouncedResets(tmp_path, "S", StoredWatermark(tmp_path, "S"), lambda: None, follows=False)
    assert resets.resume(receiving) == resumed
    assert resets.before_operator_reset(may_announce=True) is is_announced


@pytest.mark.parametrize(("wanted", "alarms"), [(30, [UNREAD]), (31, [])])
def test_a_request_for_confirmed_messages_is_served_with_an_alarm(
    tmp_path: Path, wanted: int, alarms: list[str]
):
    assert play(tmp_path, f"A22 R23:{wanted}", follows=True, confirmed=30) == ("CONTINUE", alarms)


@pytest.mark.parametrize(("line", "verdict"), [("1f 5 awaited", "RESTART"), ("1f 5", "REJECT")])
def test_the_record_of_an_earlier_release_is_read(tmp_path: Path, line: str, verdict: str):
    (tmp_path / "S.moved").write_text(line)
    assert play(tmp_path, "A3")[0] == verdict


def play_gaps(folder: Path, steps: str) -> str:
    """Return the alarm's text. A step is a word, or `TYPE:NUMBER:EXPECTED`; a SequenceReset adds `:NEW`."""
    (epoch := folder / "S.session").touch()
    gaps = SessionGaps(folder, "S", lambda: None)
    for step in steps.split():
        kind, *numbers = step.split(":")
        if kind == "reset":
            os.utime(epoch, ns=(epoch.stat().st_mtime_ns + 10**9,) * 2)
        elif kind == "restart":
            gaps = SessionGaps(folder, "S", lambda: None)
        elif not kind[0].isdigit() and kind != "A":
            getattr(gaps, kind)(*map(int, numbers))
        else:
            number, expected, following, *_ = *numbers, ""
            raw = fix_text((35, kind[0]), (34, number))
            if kind != "A":
                gaps.on_message(raw.replace(b"10=", b"10=9") if kind.endswith("?") else raw, int(expected))
            gaps.on_admin_message(kind, int(number), int(expected), following)
    return "".join(list_gap_faults(folder, "S", "c").values())


RESET = "reset A:1:1"


@pytest.mark.parametrize(
    ("steps", "lost"),
    [
        (f"8:2:2 on_logout:3 {RESET}", ""),
        # a reset, whenever it comes
        (f"0:5:2 on_logout:2 {RESET}", "messages 2 to 4"),
        (f"5:3:2 on_logout:2 restart {RESET}", "message 2"),
        (f"0:5:2 restart {RESET} restart", "messages 2 to 4"),
        ("0:5:2 reset restart", "messages 2 to 4"),
        ("0:5:2 reset on_logout:1", "messages 2 to 4"),
        (f"0:5:2 8:6:2 3:7:2 0:8:2 on_logout:2 restart {RESET}", "messages 2 to 4 and 6 to 7"),
        (f"0:5:2 8:2:2 on_logout:3 {RESET}", "messages 3 to 4"),
        (f"A:5:2 on_logout:2 {RESET}", "messages 2 to 4"),
        (f"0:5:2 4:2:2:3 on_logout:3 {RESET}", "messages 2 to 4"),
        (f"8?:5:2 on_logout:2 {RESET}", ""),  # garbled
        # a gap fill
        ("0:5:2 4:2:2:6", "messages 2 to 4"),
        ("8:5:2 4:2:2:5 advance:6", "messages 2 to 4"),
        ("8:5:2 4:2:2:6", "messages 2 to 5"),
        ("0:5:2 on_logout:2 restart A:8:2 4:2:2:9", "messages 2 to 4"),
        (f"A:5:2 4:2:2:6 on_logout:6 {RESET}", ""),
        pytest.param(f"0:5:2 4:2:2:{'9' * 5_000} 4:2:2:3 8:3:3 4:4:4:6", "", id="NewSeqNo is no number"),
        # a resend
        (f"0:5:2 on_logout:2 restart A:6:2 8:2:2 4:3:3:7 on_logout:7 {RESET}", ""),
        ("0:3:2 8:2:2 0:4:4 0:7:5 4:5:5:8", "messages 5 to 6"),
        # the ends count from different resets
        (f"A:25:20 8:26:20 undo_logon on_logout:20 {RESET}", ""),
        (f"0:5:2 on_logout:2 A:25:2 undo_logon on_logout:2 {RESET}", "messages 2 to 4"),
        (f"reset A:9:1 8:10:1 undo_reset on_logout:1 {RESET}", ""),
        ("0:5:2 on_logout:2 reset A:6:1 undo_reset on_logout:2", ""),
        (f"0:5:2 on_logout:2 reset A:6:1 undo_reset on_logout:2 {RESET}", "messages 2 to 4"),
    ],
)
def test_which_messages_of_a_gap_are_reported_as_lost(tmp_path: Path, steps: str, lost: str):
    assert play_gaps(tmp_path, steps).partition(" never arrived")[0] == (lost and f"client c: its {lost}")


@pytest.mark.parametrize(
    ("fields", "wanted"),
    [
        ({58: "MsgSeqNum too low, expecting 7 but received 1"}, 7),
        ({58: "MsgSeqNum too low, expecting 7 but received 1", 789: "8"}, 8),
        ({58: "MsgSeqNum too low, expecting 7 but received 1", 789: "x"}, 7),
        ({58: "below the expected number", 789: "11"}, 11),
        ({1409: "9", 789: "7"}, 7),
        ({58: "Sequence Too Low", 789: "7"}, 7),
        ({58: "end of day", 789: "10"}, None),
        ({1409: "9"}, None),
    ],
)
def test_the_number_that_a_logout_asks_for(fields: dict[int, str], wanted: int | None):
    assert read_wanted_number(fix_text((35, "5"), *fields.items()), 10) == wanted
