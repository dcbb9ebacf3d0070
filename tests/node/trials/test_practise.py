"""The practice counterparty against the real matching: the client gets to see each status."""

from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest
from scenes.nodes.network_setup import network
from scenes.nodes.running_node import yakujo
from scenes.trading.trades import BROKER, INVESTOR, Replica, message, submission

from canonical.answer_status import status_of
from canonical.contracts import NEWEST
from canonical.contracts.matching.v1.lines import account_key
from canonical.contracts.matching.v1.records import Half
from canonical.identifiers import AccountScheme, FundAccount
from canonical.message import Message, Role
from canonical.result import Rejection, Result
from node.consortium.network.network_file import copy_network
from node.consortium.setup.trial import make_trial
from node.trials.practise.outcomes import PracticeOutcome
from node.trials.practise.steps import PracticeSituation, choose_next_step
from node.trials.practise.trial_check import NoTrialError, check_trial
from node.workflow.trade_actions.offers import PartyTradeState, build_actions

LEIS = {Role.BROKER: BROKER, Role.INVESTOR: INVESTOR}
FUNDS = ["F1 20000", "F2 10000"]
ACCOUNTS = tuple(FundAccount(code=code, scheme=AccountScheme.JASDEC) for code in ("F1", "F2"))


@dataclass
class Practice:
    """A client, and the counterparty that answers it. heard: the statuses that the client receives."""

    client: Role
    turn: PracticeOutcome
    replica: Replica = field(default_factory=lambda: Replica(contract=NEWEST))
    said: dict[Role, list[tuple[Message, ...]]] = field(default_factory=lambda: {r: [] for r in Role})
    taken: list[str] = field(default_factory=list)
    heard: list[str] = field(default_factory=list)
    matched: frozenset[str] = frozenset()
    last: Result | None = None
    spoke: Role | None = None

    def say(self, *words: dict[str, Any]) -> None:
        """The client says something, and the counterparty all that it answers."""
        self._say(self.client, tuple(map(message, words)))
        while step := self._step():
            assert step.name not in self.taken
            self.taken.append(step.name)
            for messages in step.groups:
                self._say(self._other, messages)

    @property
    def _other(self) -> Role:
        return Role.INVESTOR if self.client is Role.BROKER else Role.BROKER

    def _step(self) -> Any:
        heard, said = (self._in_force(role) for role in (self.client, self._other))
        change = self.last.change if self.last is not None else None
        asked = change is not None and change.by is self.client and not change.refused
        asking = self.said[self.client][-1] if asked else ()
        standing = PartyTradeState(
            "T", self.replica.position, self._other, (said,), heard, matched=self.matched,
            asked=asking, cancels=change is not None and change.cancels,
        )  # fmt: skip
        now = PracticeSituation(
            trade="T",
            role=self._other,
            client_messages=heard,
            own_messages=said,
            answers_last=self.spoke is self.client,
            status=self.last.status if self.last is not None else None,
            asked=asked,
            offers=build_actions(standing),
        )
        return choose_next_step(
            now, self.turn, self.taken, ACCOUNTS, consents=self.turn is not PracticeOutcome.REFUSED
        )

    def _in_force(self, role: Role) -> tuple[Message, ...]:
        halves = [one for one in self.replica.state.values() if isinstance(one, Half) and one.role is role]
        holding = {(str(s.source.kind), s.source.reference) for half in halves for s in half.statements}
        every = (one for together in self.said[role] for one in together)
        return tuple(one for one in every if (str(one.kind), one.reference) in holding)

    def _say(self, role: Role, messages: tuple[Message, ...]) -> None:
        outcomes = self.replica.apply(submission(LEIS[role], *messages))
        assert not any(isinstance(one, Rejection) for one in outcomes), outcomes
        self.said[role].append(messages)
        self.spoke = role
        for result in outcomes:
            if isinstance(result, Result):
                self.last = result
                named = {account_key(one.account): one.status.is_matched for one in result.funds}
                self.matched = (self.matched - named.keys()) | {a for a, matches in named.items() if matches}
                self.heard.append(status_of(result, self.client, list(result.funds), whole=True).value)


def said_by(client: Role, *, reference: str = "C1", **changes: Any) -> list[dict[str, Any]]:
    """A whole trade, as a client says it."""
    kinds = ("notice", "confirmation") if client is Role.BROKER else ("instruction", "calculation")
    funds = {"notice": {}}
    return [{kind: reference, **funds.get(kind, {"funds": FUNDS}), **changes} for kind in kinds]


@pytest.mark.parametrize("client", Role)
@pytest.mark.parametrize(
    ("turn", "heard"),
    [
        (PracticeOutcome.MATCHED, ["matched"]),
        (PracticeOutcome.ONE_YEN_OFF, ["funds_mismatched"]),
        (PracticeOutcome.CANCELLED, ["matched", "cancel_asked"]),
        (PracticeOutcome.OTHER_PRICE, ["mismatched"]),
        (PracticeOutcome.LATE, ["pending", "matched"]),
        (PracticeOutcome.WITHDRAWN, ["funds_mismatched", "unmatched"]),
        (PracticeOutcome.AMENDED, ["matched", "amend_asked"]),
    ],
)
def test_each_turn_gives_the_client_its_statuses(client: Role, turn: PracticeOutcome, heard: list[str]):
    practice = Practice(client, turn)
    practice.say(*said_by(client))
    assert practice.heard == heard


@pytest.mark.parametrize("client", Role)
def test_a_refused_trade_is_no_match(client: Role):
    practice = Practice(client, PracticeOutcome.REFUSED)
    practice.say(*said_by(client))
    assert practice.heard[-1] in ("mismatched", "funds_mismatched")
    assert len(practice.taken) == 1  # it says no more until the client does


@pytest.mark.parametrize("client", Role)
@pytest.mark.parametrize("turn", [PracticeOutcome.ONE_YEN_OFF, PracticeOutcome.REFUSED])
def test_a_client_that_corrects_its_figures_ends_with_a_match(client: Role, turn: PracticeOutcome):
    practice = Practice(client, turn)
    practice.say(*said_by(client))
    funds = ["F1 20000 commission=50000", "F2 10000"]
    words = said_by(client, reference="C2", replaces="C1")
    practice.say(words[0], {**words[1], "funds": funds})
    assert practice.heard[-1] == "matched"


@pytest.mark.parametrize("client", Role)
@pytest.mark.parametrize(
    ("turn", "heard"), [(PracticeOutcome.MATCHED, "cancelled"), (PracticeOutcome.REFUSED, "cancel_refused")]
)
def test_a_client_that_asks_to_cancel_gets_yes_or_no(client: Role, turn: PracticeOutcome, heard: str):
    practice = Practice(client, PracticeOutcome.MATCHED)
    practice.say(*said_by(client))
    practice.turn = turn
    practice.say({"cancellation": "X1", "cancels": "C1"})
    assert practice.heard == ["matched", "cancel_requested", heard]


@pytest.mark.parametrize("client", Role)
def test_a_trade_cancelled_before_the_match_is_gone_on_both_sides(client: Role):
    practice = Practice(client, PracticeOutcome.ONE_YEN_OFF)
    practice.say(*said_by(client))
    practice.say({"cancellation": "X1", "cancels": "C1"})
    assert practice.heard[1] == "cancelled"
    assert practice.taken[-1].startswith("back")


@pytest.mark.parametrize("turn", [PracticeOutcome.MATCHED, PracticeOutcome.LATE, PracticeOutcome.ONE_YEN_OFF])
def test_a_broker_that_waits_for_the_split_gets_one(turn: PracticeOutcome):
    practice = Practice(Role.BROKER, turn)
    practice.say({"notice": "N1"})
    split = practice.said[Role.INVESTOR][0][0].allocations
    assert [(one.account.code, int(one.quantity)) for one in split] == [("F1", 15000), ("F2", 15000)]
    own = [f"{one.account.code} {one.quantity}" for one in split]
    practice.say({"confirmation": "K1", "funds": own, "links": {"broker_block": "N1"}})
    assert practice.heard[-1] == ("funds_mismatched" if turn is PracticeOutcome.ONE_YEN_OFF else "matched")


def test_an_asset_manager_that_affirms_gets_figures_to_affirm():
    practice = Practice(Role.INVESTOR, PracticeOutcome.MATCHED)
    practice.say({"instruction": "J1", "funds": FUNDS})
    assert practice.heard == ["pending"]
    confirmed = practice.said[Role.BROKER][0][1].reference
    practice.say({"affirmation": "A1", "answers": confirmed, "affirmed": True})
    assert practice.heard[-1] == "matched"


def test_practice_runs_only_in_a_trial_network(tmp_path: Path):
    made = make_trial(tmp_path / "trial", "sp1", 20_001, None)
    check_trial(tmp_path / "trial", made, made)
    with pytest.raises(NoTrialError, match="not in"):
        check_trial(tmp_path, made, made)
    with pytest.raises(NoTrialError, match="several members, sp1, sp2, sp3"):
        check_trial(tmp_path / "trial", made, network())
    with pytest.raises(NoTrialError, match="shadow"):
        check_trial(tmp_path / "trial", made.model_copy(update={"shadow": True}), made)
    real = made.institutions[0].model_copy(update={"lei": BROKER, "name": "Real Securities"})
    changed = made.model_copy(update={"institutions": (real,)})
    with pytest.raises(NoTrialError, match="Real Securities is not one of the fictitious"):
        check_trial(tmp_path / "trial", changed, changed)
    grown = copy_network(made, institutions=(*made.institutions, real))
    with pytest.raises(NoTrialError, match="Real Securities is not one of the fictitious"):
        check_trial(tmp_path / "trial", made, grown)


def test_practice_rejects_a_lone_providers_network_and_writes_nothing(tmp_path: Path):
    folder = tmp_path / "sp1"
    assert (
        yakujo(
            "init",
            folder,
            "--alone",
            "--sp",
            "sp1",
            "--bic",
            "SPAAJPJT",
            "--name",
            "real",
            "--time-zone",
            "Asia/Tokyo",
        ).returncode
        == 0
    )
    before = sorted(folder.rglob("*"))
    refused = yakujo("client", "practise", folder)
    assert refused.returncode == 2
    assert "not founded with the fictitious trial firms" in " ".join(refused.stderr.split())
    assert sorted(folder.rglob("*")) == before
