"""matching/6 decides as matching/5 does but for its listed corrections, and takes over earlier trades."""

import os
from collections import Counter
from pathlib import Path

import pytest
from scenarios import FOLDER, actual, first_version_of, replica_of, steps
from scenes.trading.trades import BROKER, INVESTOR, Replica, message, submission
from side_by_side import CORRECTIONS, list_figures, name_correction, play

from canonical.agreed.builder import build_agreed
from canonical.result import Rejection, Result

CONVERSATIONS = int(os.environ.get("YAKUJO_CONVERSATIONS", "100"))
CHANGELOG = Path(__file__).parents[2] / "CHANGELOG.md"
EARLIER = [f"matching/{number}" for number in range(1, 6)]


@pytest.mark.heavy
def test_each_difference_is_a_listed_correction():
    counts, unexplained = Counter[str | None](), []
    for seed in range(CONVERSATIONS):
        pair, is_equal = play(seed)
        counts[name := "equal" if is_equal else name_correction(pair)] += 1
        unexplained += [seed] * (name is None)
    print(dict(counts))
    assert unexplained == []
    assert counts["equal"] > CONVERSATIONS * 0.75


def test_the_changelog_lists_the_corrections():
    assert [name for name in CORRECTIONS if f"| {name} |" not in CHANGELOG.read_text()] == []


@pytest.mark.heavy
def test_each_scenario_goes_on_after_a_vote_in_its_middle():
    for number, path in enumerate(sorted(FOLDER.glob("*.toml"))):
        if "contract =" in (text := path.read_text()) or "\nuntil =" in text or '"matching/6"' in text:
            continue
        if first_version_of(path) not in EARLIER:
            continue
        script = steps(path)
        replica = replica_of(path, stored=True, contract=EARLIER[-1 if "since =" in text else number % 5])
        for place, step in enumerate(script):
            replica.contract = "matching/6" if place >= len(script) // 2 else replica.contract
            assert actual(step.apply(replica)) == step.expected, f"{path.stem}, step {place + 1}"


@pytest.mark.parametrize("version", EARLIER)
@pytest.mark.parametrize("first", ["F1 20000", "F1 20000 net=569726010"], ids=["sound", "tenfold"])
def test_an_agreed_trade_keeps_its_record_until_both_amend_it(version: str, first: str):
    replica, funds = Replica(stored=True, contract=version), [first, "F2 10000"]

    def send(sender: str, **words: object) -> Result:
        result = replica.apply(submission(sender, message(words)))[-1]
        assert not isinstance(result, Rejection)
        return result

    send(BROKER, confirmation="C1", funds=funds)
    agreed = send(INVESTOR, calculation="K1", funds=funds)
    record = build_agreed(replica.view, agreed)
    replica.contract = "matching/6"
    routine = send(INVESTOR, affirmation="U1", answers="C1", affirmed=True)
    assert (routine.status, routine.trade, routine.agreed) == ("MAGR", agreed.trade, None)
    assert list_figures(build_agreed(replica.view, agreed)) == list_figures(record)
    assert (
        send(BROKER, confirmation="C2", replaces="C1", funds=["F1 20000", "F2 10000 tax=2846"]).status
        == "CREQ"
    )
    amended = send(INVESTOR, change_response="S1", answers="C2", agreed=True)
    assert [one.net.amount for one in amended.agreed.funds] == [56_972_601, 28_486_301]
