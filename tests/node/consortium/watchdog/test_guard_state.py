"""Promises about the guard's state as `yakujo status` shows it."""

import pytest
from structlog.testing import capture_logs

from node.consortium.watchdog.state import ServerCondition, WatchdogReport, WatchdogState


def test_the_gravest_thing_is_shown():
    report = WatchdogReport(clock=lambda: 1.0)
    report.say(ServerCondition.WELL, "10 blocks")
    report.set_disk_low("5 MB free")
    assert (report.state.word, report.state.text) == (ServerCondition.DISK_LOW, "5 MB free")
    report.say(ServerCondition.FENCED, "3 blocks are missing")
    assert (report.state.word, report.state.text) == (ServerCondition.FENCED, "3 blocks are missing")
    report.set_disk_low(None)
    report.say(ServerCondition.WELL, "10 blocks")
    assert report.state.text == "10 blocks"


def test_a_state_has_the_time_it_began():
    now = [1.0]
    report = WatchdogReport(clock=lambda: now[0])
    for moment, word in (
        (2.0, ServerCondition.WELL),
        (3.0, ServerCondition.WELL),
        (4.0, ServerCondition.FENCED),
    ):
        now[0] = moment
        report.say(word, "as it is")
        assert report.state.since == (4.0 if word is ServerCondition.FENCED else 2.0)
        assert report.state.written == moment
    now[0] = 5.0
    report.say(ServerCondition.WELL, "as it is")
    now[0] = 6.0
    report.set_disk_low("low")
    assert report.state.since == 6.0


@pytest.mark.parametrize(
    ("word", "levels"),
    [(ServerCondition.WELL, ["info"]), (ServerCondition.NEEDS_A_PERSON, ["error", "error"])],
)
def test_a_change_is_logged_once(word: ServerCondition, levels: list[str]):
    """A grave state is logged again where its text says something new."""
    report = WatchdogReport(clock=lambda: 1.0)
    with capture_logs() as logs:
        for text in ("a", "a", "b", "b"):
            report.say(word, text)
    assert [entry["log_level"] for entry in logs] == levels


def test_a_state_goes_through_the_pulse_file():
    state = WatchdogReport(clock=lambda: 1.0).state
    assert WatchdogState.model_validate_json(state.model_dump_json()) == state
