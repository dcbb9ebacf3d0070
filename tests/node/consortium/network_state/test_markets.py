"""Members adopt markets by files: what they vote on, what is refused, and what stays as it was."""

import datetime
import tomllib
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest
from scenes.ledger.adopted_markets import FOLDER, NAMES, calendars, market, markets
from scenes.ledger.governance_acts import enact
from scenes.nodes.network_setup import SERVED, founded, network

from node.consortium.network.act import InstalledContracts, SetCalendar, SetMarket, decode_act, encode_act
from node.consortium.network.act_descriptions import describe_act
from node.consortium.network.faults import founding_faults
from node.consortium.network.network_file import Network
from node.consortium.network_state.state import ActRejectedError, NetworkState
from node.consortium.setup.cards import SetupError
from node.consortium.setup.market_clocks import with_clocks
from node.core.rules.calendar_draft import draft_calendar
from node.operations.governance.master_files import load_member_votes
from node.pipeline.contracts.identity import contract_id

DAY = datetime.date(2026, 11, 20)
AHEAD = datetime.date(2026, 12, 1)


@pytest.fixture
def network_state() -> NetworkState:
    """A network that matches by the version that knows markets, which all members have."""
    made = NetworkState(founded(SERVED, contract="matching/4"))
    for sp in SERVED:
        made.apply(sp, InstalledContracts(contracts=(contract_id("matching/4"),)), 1, DAY)
    return made


def refusal(network_state: NetworkState, act: SetMarket) -> str:
    with pytest.raises(ActRejectedError) as caught:
        network_state.apply("sp1", act, 5, DAY)
    return str(caught.value)


def test_members_adopt_a_market(network_state: NetworkState):
    london = SetMarket(market=market("London", AHEAD))
    assert "there is no calendar LONDON" in refusal(network_state, london)
    before = network_state.digest()
    enact(network_state, *(SetCalendar(calendar=one) for one in calendars()), london)
    assert network_state.now.markets == (london.market,)
    assert network_state.digest() != before
    assert "already has these settings" in refusal(network_state, london)
    assert "name a later day" in refusal(network_state, SetMarket(market=market("London", DAY)))
    thief = market("Euro area", AHEAD).model_copy(update={"securities": ("DE", "GB")})
    assert "GB belongs to London" in refusal(network_state, SetMarket(market=thief))


def test_a_member_with_an_earlier_release_comes_first(network_state: NetworkState):
    """That member's node would skip the vote, and sign another state than the others."""
    enact(network_state, *(SetCalendar(calendar=one) for one in calendars()))
    network_state.apply("sp3", InstalledContracts(contracts=(contract_id("matching/3"),)), 90, DAY)
    assert "sp3 runs a release that does not support" in refusal(
        network_state, SetMarket(market=market("London", AHEAD))
    )


def test_a_market_is_changed_for_trades_to_come(network_state: NetworkState):
    """The previously adopted market applies until then."""
    enact(network_state, *(SetCalendar(calendar=one) for one in calendars()))
    later = AHEAD + datetime.timedelta(days=30)
    changes = {"from_trade_date": later, "remind_at": (datetime.time(17),)}
    first, second = market("London", AHEAD), market("London", AHEAD).model_copy(update=changes)
    enact(network_state, SetMarket(market=first), SetMarket(market=second))
    assert network_state.now.markets == (first, second)


@pytest.mark.parametrize("contract", ["matching/1", "matching/2", "matching/3"])
def test_earlier_versions_know_no_markets(contract: str):
    network_state = NetworkState(founded(SERVED, contract=contract))
    enact(network_state, *(SetCalendar(calendar=one) for one in calendars()))
    assert "vote on it first (yakujo propose contract matching/4)" in refusal(
        network_state, SetMarket(market=market("London", AHEAD))
    )


def test_a_network_state_without_markets_keeps_its_digest():
    """The digest is in the checkpoints of nodes of earlier releases."""
    network_state = NetworkState(founded(SERVED, "matching/1"))
    assert network_state.digest().hex() == DIGEST
    assert "markets" not in network().model_dump(mode="json", exclude_none=True)


DIGEST = "1df94211dd673737d260c614d0667270ca88d735cfa8afc0c1730c855429d89c"


def test_the_shipped_markets_can_be_voted_on_and_are_described():
    for name in NAMES:
        act = SetMarket(market=market(name, AHEAD))
        assert decode_act(encode_act(act)) == act
        assert f"market {name} for trades" in describe_act(act)
        assert "2026-12-01" in describe_act(act)
    words = describe_act(SetMarket(market=market("Euro area", AHEAD)))
    assert "reminded at 18:00, 23:00 by the clock of Europe/Brussels;" in words
    assert "T+2, T+1 from 2027-10-11 on by calendar T2" in words


def test_a_wrong_clock_is_named_before_anybody_approves_it():
    """A month without summer time, and a change that comes an hour late."""
    right = market("London", AHEAD)
    late = right.clock[3].model_copy(update={"at": datetime.time(2)})
    for clock in ((*right.clock[:3], late, *right.clock[4:]), (*right.clock[:3], *right.clock[5:])):
        told = describe_act(SetMarket(market=right.model_copy(update={"clock": clock})))
        assert "instead of" in told
        assert "do not approve it" in told
    assert "do not approve" not in describe_act(SetMarket(market=right))


def begins(file: Path, since: datetime.date | None = None) -> datetime.date:
    """The first trade date that a file is for if it is proposed on DAY."""
    [act] = load_member_votes(file, since, today=DAY)
    assert isinstance(act, SetMarket)
    return act.market.from_trade_date


def test_a_market_begins_in_a_week_unless_somebody_says_when(tmp_path: Path):
    file = FOLDER / "tokyo.toml"
    assert begins(file) == DAY + datetime.timedelta(days=7)
    own = tmp_path / "own.toml"
    own.write_text(file.read_text(encoding="utf-8") + "from_trade_date = 2027-01-04\n", encoding="utf-8")
    assert begins(own) == datetime.date(2027, 1, 4)
    assert begins(own, AHEAD) == AHEAD
    for year in (1, 9999):
        with suppress(SetupError):
            load_member_votes(file, datetime.date(year, 12, 31))
    with pytest.raises(SetupError, match="has no market"):
        load_member_votes(FOLDER / "calendar-jpx.toml", AHEAD)


@pytest.mark.parametrize(
    ("old", "new", "reason"),
    [
        ("Asia/Tokyo", "Asia/Edo", "time_zone: Asia/Edo is not a known time zone"),
        ('"investor_agent"', '"investors_agent"', "investors_agent is not a detail of a trade"),
        ("16:00:00", "15:00:00", "times must be in ascending order"),
        ("remind_at", "remind", "there is no remind here: do you mean remind_at"),
    ],
)
def test_mistakes_in_a_file_are_reported(tmp_path: Path, old: str, new: str, reason: str):
    own = tmp_path / "own.toml"
    own.write_text((FOLDER / "tokyo.toml").read_text(encoding="utf-8").replace(old, new), encoding="utf-8")
    with pytest.raises(SetupError, match=reason):
        load_member_votes(own, AHEAD)


def planned(**changes: Any) -> Network:
    """A new network with London in its plan, without clock and date, as the shipped file has it."""
    [table] = tomllib.loads((FOLDER / "london.toml").read_text(encoding="utf-8")).values()
    known = [one.model_dump() for one in calendars()]
    plan = with_clocks({"calendars": known, "markets": [table], **changes})
    return Network.model_validate({**network().model_dump(), "contract": "matching/4", **plan})


def test_a_new_network_begins_with_markets():
    """For all trades that its calendar knows."""
    whole = planned()
    assert list(founding_faults(whole)) == []
    assert whole.markets == (market("London", datetime.date(2026, 1, 1)),)
    assert any("there is no calendar LONDON" in fault for fault in founding_faults(planned(calendars=[])))


def test_calendars_that_are_shipped_are_the_drafts():
    """So that what an operator drafts for later years goes on from there."""
    pytest.importorskip("holidays")
    for calendar in calendars():
        assert draft_calendar(calendar.name, 2026, 2037).calendar == calendar
    names = "united-states switzerland canada hong-kong australia sweden norway denmark"
    others = map(market, names.split())
    assert {one.calendar for one in (*markets(), *others)} == {one.name for one in calendars()}


@pytest.mark.parametrize(
    ("name", "traded", "settles"),
    [
        ("canada", "2027-03-01", "2027-03-02"),
        ("canada", "2027-06-30", "2027-07-02"),  # Canada Day
        ("canada", "2027-11-10", "2027-11-12"),  # shares trade on Remembrance Day, but nothing settles
        ("canada", "2027-11-11", "2027-11-12"),
        ("hong-kong", "2027-02-04", "2027-02-11"),  # a half day, a weekend, and the Lunar New Year
        ("australia", "2027-01-22", "2027-01-27"),  # Australia Day
    ],
)
def test_shipped_markets_settle_around_their_holidays(name: str, traded: str, settles: str):
    day, shipped = datetime.date.fromisoformat(traded), market(name)
    [calendar] = (one for one in calendars() if one.name == shipped.calendar)
    assert str(calendar.business_day_after(day, shipped.settlement_days(day))) == settles
