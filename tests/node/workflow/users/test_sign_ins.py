"""A cookie identifies a signed-in user, until the session or the user's rights end."""

import stat
from pathlib import Path

import pytest
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.page.page_users import cookie_of, let_in, person

from node.daemon.settings_diff import diff_users
from node.workflow.users.roster import Roster
from node.workflow.users.roster_entry import RosterEntry
from node.workflow.users.sessions import ADDRESS_SECONDS, PageSessions, SessionLifetime, Way


class Clock:
    """A clock that stands still until a test advances it."""

    def __init__(self) -> None:
        self.now = 1_800_000_000.0

    def __call__(self) -> float:
        """Seconds since 1970."""
        return self.now


def test_a_cookie_is_the_person_who_has_signed_in(tmp_path: Path):
    sign_ins = let_in(tmp_path)
    cookies = {name: cookie_of(sign_ins, name) for name in ("tanaka", "sato")}
    assert sign_ins.find_user(cookies["tanaka"]).rights.institution == INVESTOR
    assert sign_ins.find_user(cookies["sato"]).rights.institution == BROKER
    assert sign_ins.find_user("") is None
    assert sign_ins.find_user("x" * 43) is None


def test_nothing_that_is_kept_signs_anybody_in(tmp_path: Path):
    """The folder, and so a backup, contains no cookie."""
    sign_ins = let_in(tmp_path)
    secrets = [cookie_of(sign_ins, "tanaka"), sign_ins.create_link("tanaka")]
    files = [path for path in tmp_path.rglob("*") if path.is_file()]
    assert len(files) == 3
    for path in files:
        assert stat.S_IMODE(path.stat().st_mode) == 0o600
        assert not any(secret in path.read_text() + path.name for secret in secrets)
        assert sign_ins.find_user(path.name) is None


def test_an_address_signs_in_once(tmp_path: Path):
    sign_ins = let_in(tmp_path)
    secret = sign_ins.create_link("tanaka")
    assert sign_ins.find_link_user(secret).name == "tanaka"  # looking at it does not use it up
    cookie = sign_ins.redeem_link(secret)
    assert sign_ins.find_user(cookie).name == "tanaka"
    assert sign_ins.sign_in_method(cookie) is Way.ADDRESS
    assert cookie != secret
    assert sign_ins.redeem_link(secret) is None
    assert sign_ins.redeem_link("x" * 43) is None
    assert sign_ins.create_link("nobody") is None


def test_an_address_is_short_lived(tmp_path: Path):
    let_in(tmp_path)
    clock = Clock()
    sign_ins = PageSessions(tmp_path, clock=clock)
    secret = sign_ins.create_link("tanaka")
    clock.now += ADDRESS_SECONDS
    assert sign_ins.redeem_link(secret) is None


@pytest.mark.parametrize(("step", "ends"), [(119, 24 * 60), (121, 121)])
def test_a_sign_in_ends_when_idle_and_in_any_case(tmp_path: Path, step: int, ends: int):
    """Two hours without a request, and a day at most."""
    let_in(tmp_path)
    clock = Clock()
    sign_ins = PageSessions(tmp_path, SessionLifetime(idle_seconds=2 * 3_600, seconds_max=24 * 3_600), clock)
    cookie, minutes = cookie_of(sign_ins, "tanaka"), 0
    while sign_ins.find_user(cookie) is not None:
        clock.now += step * 60
        minutes += step
    assert ends <= minutes < ends + step


def test_an_open_page_keeps_nobody_signed_in(tmp_path: Path):
    """The page's automatic requests do not show that a person is there."""
    let_in(tmp_path)
    clock = Clock()
    sign_ins = PageSessions(tmp_path, SessionLifetime(idle_seconds=2 * 3_600), clock)
    cookie = cookie_of(sign_ins, "tanaka")
    for _ in range(3):
        assert sign_ins.find_user(cookie, is_there=False) is not None
        clock.now += 45 * 60
    assert sign_ins.find_user(cookie, is_there=False) is None


def test_signing_out_ends_one_sign_in(tmp_path: Path):
    sign_ins = let_in(tmp_path)
    at_work, at_home = cookie_of(sign_ins, "tanaka"), cookie_of(sign_ins, "tanaka")
    sign_ins.end(at_work)
    assert sign_ins.find_user(at_work) is None
    assert sign_ins.find_user(at_home).name == "tanaka"


def test_changed_rights_and_removal_end_sign_ins(tmp_path: Path):
    """The page's process follows the node's changes to the roster; other users notice nothing."""
    sign_ins = let_in(tmp_path, person(), person("sato", BROKER), person("mori"), person("abe"))
    cookies = {name: cookie_of(sign_ins, name) for name in ("tanaka", "sato", "mori", "abe")}
    secret = sign_ins.create_link("mori")
    renamed = person().model_copy(update={"full_name": "Hanako Tanaka"})
    after = [renamed, person("sato", BROKER, "look", "act"), person("abe")]
    entries = {
        one.name: RosterEntry(person=one, password="new" if one.name == "abe" else None) for one in after
    }
    roster = Roster(tmp_path)
    told = {one.name: (one.change, "signed out" in one.text) for one in diff_users(roster.entries, entries)}
    assert told == {
        "tanaka": ("changed", False),
        "sato": ("changed", True),
        "mori": ("removed", True),
        "abe": ("changed", True),
    }
    PageSessions(tmp_path).update_roster(entries)
    assert sign_ins.find_user(cookies["tanaka"]).full_name == "Hanako Tanaka"
    assert [sign_ins.find_user(cookies[name]) for name in ("sato", "mori", "abe")] == [None] * 3
    assert sign_ins.redeem_link(secret) is None
    assert list(diff_users(roster.entries, entries)) == []
