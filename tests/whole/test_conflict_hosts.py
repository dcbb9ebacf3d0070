"""Conflicts with real daemons: a killed provider, a firm's move, and a member on the previous release."""

from collections.abc import Iterator, Mapping
from contextlib import ExitStack
from pathlib import Path
from unittest.mock import patch

import pytest
from api_firms import NAMES, RULES, Firms, build_earlier_program
from consortium import BROKER, MANAGER, SERVED, Consortium, done, level
from scenes.nodes.api_scene import api_node
from scenes.nodes.running_node import until
from scenes.trading.contradicted_trades import CANCELLED_FIRST, list_quantities
from two_nodes import NEW, OLD, TwoNodes

from canonical.contracts import NEWEST
from node.consortium.setup.settings import load_settings
from node.core.base.version import PREVIOUS_MATCHING
from node.reporting.inspection.store_reader import load_current_state

pytestmark = [pytest.mark.timeout(600), pytest.mark.process]


@pytest.fixture
def stack() -> Iterator[ExitStack]:
    with ExitStack() as made:
        yield made


def start_providers(root: Path, stack: ExitStack, programs: Mapping[str, str]) -> Firms:
    """Run three members. programs: the `yakujo` of those on the previous release."""
    network = Consortium(root)
    network.found(
        relationships=[{"broker": BROKER, "investor": MANAGER, "rules": RULES}],
        contract=PREVIOUS_MATCHING if programs else NEWEST,
    )
    (root / "sp2/clients/manager-cp932.toml").unlink()
    firms = Firms(network, {BROKER: "sp1", MANAGER: "sp2"})
    firms.connect(BROKER)
    firms.connect(MANAGER, affirmations="automatic")
    for sp in SERVED:
        if sp in programs:
            network.daemons[sp].program = (programs[sp],)
        network.daemons[sp].start()
        stack.callback(network.daemons[sp].end)
    for sp in SERVED:
        network.daemons[sp].wait_until_it_runs()
    firms.approve_ssis()
    return firms


def test_a_hold_outlasts_a_kill_and_the_answer_instructs_each_fund_once(tmp_path: Path, stack: ExitStack):
    firms = start_providers(tmp_path, stack, {})
    firms.play(1, CANCELLED_FIRST)
    firms.expect({1: "held"})
    daemon = firms.network.daemons["sp2"]
    daemon.kill()
    daemon.start()
    daemon.wait_until_it_runs()
    firms.expect({1: "held"})
    firms.answer(1)
    firms.expect({}, 1)
    firms.play(2, "confirm affirm")  # a repeated instruction would leave before this one
    firms.expect({}, 1, 2)
    level(firms.network, *SERVED)


class NewProvider(TwoNodes):
    """A lone provider that this release has founded, without calendars or sample trades."""

    def __init__(self, root: Path, stack: ExitStack) -> None:
        Consortium.__init__(self, root)
        self.stack = stack
        with patch("node.consortium.setup.trial.with_shipped_markets", dict):
            api_node(self.folder(OLD), RULES)

    def trade(self) -> None:
        """Only wait until the node has announced its release."""
        self.daemons[OLD].wait_until_it_runs()
        until(lambda: OLD in load_current_state(load_settings(self.folder(OLD) / "node.toml")).installed)


def test_a_move_keeps_holds_items_and_answers(tmp_path: Path, stack: ExitStack):
    held, sent, answered, affirmed_later = 1, 2, 3, 4
    network = NewProvider(tmp_path, stack)
    firms = Firms(network, dict.fromkeys(NAMES, OLD))
    firms.connect(BROKER)
    firms.connect(MANAGER, affirmations="automatic")
    network.set_up(has_api=True, approvals=())
    firms.approve_ssis()
    firms.play(held, CANCELLED_FIRST)
    firms.play(sent, "confirm affirm")
    firms.expect({held: "held"}, sent)  # an allocation that overtook the instructions would hold them
    firms.play(sent, "allocate_otherwise")
    firms.play(answered, CANCELLED_FIRST)
    firms.answer(answered)
    firms.play(affirmed_later, "allocate confirm cancel")
    firms.expect({held: "held", sent: "sent"}, sent, answered)

    network.delegate(MANAGER, NEW)
    network.move(MANAGER, NEW)
    firms.at[MANAGER] = NEW
    firms.expect({held: "held", sent: "sent"}, sent, answered)
    firms.play(affirmed_later, "affirm")
    firms.answer(held)
    firms.answer(sent)
    firms.expect({affirmed_later: "held"}, held, sent, answered)
    done("ledger", "audit", network.folder(NEW))


def test_a_broker_on_the_previous_release_follows_both_answers(tmp_path: Path, stack: ExitStack):
    firms = start_providers(tmp_path, stack, {"sp1": build_earlier_program()})

    def expect(held: list[int], *instructed: int) -> None:
        firms.expect(dict.fromkeys(held, "held"), *instructed, only=MANAGER)
        until(lambda: firms.list_instructed(BROKER) == list_quantities(*instructed))
        until(lambda: len(firms.rows("sp1", "SELECT 1 FROM hold")) == 2 * len(held))

    firms.play(9, "allocate_loose")
    firms.play(1, "confirm affirm")
    firms.play(2, "allocate_otherwise confirm affirm")
    expect([1, 2])
    firms.answer(1, act="another_trade")
    expect([2], 1)
    firms.answer(2)
    expect([], 1, 2)
    assert firms.rows("sp1", "SELECT text FROM alarm WHERE cleared IS NULL AND key <> 'routes'") == []
