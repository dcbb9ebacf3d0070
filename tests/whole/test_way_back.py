"""Real daemons upgrade, run a close, go back, and upgrade again. Custodians' bytes judge it."""

import json
import re
import subprocess
from collections import Counter
from contextlib import ExitStack, closing, suppress
from dataclasses import replace
from datetime import timedelta
from itertools import product
from pathlib import Path
from unittest.mock import patch

import pytest
from api_firms import NAMES, RULES, Firms, build_earlier_program
from consortium import BROKER, MANAGER, SERVED, Consortium, done
from scenes.nodes.running_node import YAKUJO, until
from scenes.settlement.complete_ssis import PLACE
from scenes.settlement.instructed_custodians import status
from scenes.trading.contradicted_trades import SOUND, list_quantities, read_states

from adapters.clock import current_time
from canonical.settlement.standing_details import StandingDetail
from canonical.trade import SettlementSide
from node.core.base.version import PREVIOUS_MATCHING
from node.pipeline.publishing.outbox import queue_public
from node.pipeline.ssis.ssi import SsiProposal, build_ssi_entry

pytestmark = [pytest.mark.timeout(900), pytest.mark.process]

BEFORE, ANSWERED, OBJECTED, CANCELLED, OBJECTED_QUEUED, QUEUED, BACK, AGAIN = range(1, 9)
_MESSAGE = re.compile(r"SEME//(\w+).*?:23G:(\w+).*?SETT//UNIT/(\d+)", re.DOTALL)


class Close:
    """Both firms and their custodians, at one provider or at two of three. All start on `earlier`."""

    def __init__(self, root: Path, stack: ExitStack, earlier: str, *, is_lone: bool) -> None:
        self.earlier, self._answered = earlier, set[str]()
        if is_lone:
            stack.enter_context(patch.dict(SERVED, {"sp1": (BROKER, MANAGER)}, clear=True))
        stack.enter_context(patch.dict("consortium.CLIENTS", clear=True))
        self.network = network = Consortium(root)
        relationships = [{"broker": BROKER, "investor": MANAGER, "rules": RULES}]
        network.found(relationships=relationships, replicas=len(SERVED), contract=PREVIOUS_MATCHING)
        self.firms = Firms(network, {lei: sp for sp, served in SERVED.items() for lei in served})
        for lei, sp in self.firms.at.items():
            network.folder(sp).joinpath("clients").mkdir(exist_ok=True)
            self.firms.connect(lei)
        self.folders = {sp: network.folder(sp) for sp in SERVED}
        stack.callback(self.stop)
        self.start(earlier, *SERVED)
        self.firms.approve_ssis()
        self.link = network.folder(self.firms.at[MANAGER]) / "exchange/manager-custodian/out"

    def start(self, program: str, *nodes: str) -> None:
        """Start stopped nodes with a release."""
        for sp in nodes:
            self.network.daemons[sp].program = (program,)
            self.network.daemons[sp].start()
        for sp in nodes:
            self.network.daemons[sp].wait_until_it_runs()

    def stop(self) -> None:
        """Stop all nodes."""
        for sp in SERVED:
            self.network.daemons[sp].end()

    def upgrade(self) -> None:
        """Upgrade the nodes in turn."""
        for sp in SERVED:
            self.network.daemons[sp].end()
            self.start(YAKUJO, sp)

    def cut_link(self, *numbers: int) -> None:
        """Take the folder of the manager's custodian away, and agree trades."""
        self.link.rename(self.link.with_name("away"))
        messages = self.firms.messages
        # A pending cancellation would hold the other trades of its day.
        earlier = replace(
            messages,
            changed={**messages.changed, "trade_date": str(current_time().date() - timedelta(days=1))},
        )
        for number, step in product(numbers, SOUND.split()):
            self.firms.send(*(earlier if number == CANCELLED else messages).write(number, step))
        query = "SELECT 1 FROM delivery WHERE client = 'manager-custodian' AND delivered IS NULL"
        until(lambda: len(self.firms.rows(self.firms.at[MANAGER], query)) == len(list_quantities(*numbers)))

    def mend_link(self) -> None:
        """Bring that folder back."""
        self.link.with_name("away").rename(self.link)

    def cancel(self, number: int) -> None:
        """Have the broker ask to cancel a trade, and the manager consent."""
        parties = {"broker": {"lei": BROKER}, "investor": {"lei": MANAGER}}
        request = {"kind": "cancellation", "reference": f"BUST-{number}", "cancels": f"CONFIRM-{number}"}
        self.firms.send(BROKER, request | parties)
        consent = {"kind": "change_response", "reference": f"OK-{number}", "answers": f"BUST-{number}"}
        self.firms.send(MANAGER, consent | parties | {"agreed": True})

    def read(self, lei: str) -> list[tuple[str, str, int]]:
        """List reference, function and quantity of each message that a custodian has, with any repetition."""
        files = self.network.root.glob(f"*/exchange/{NAMES[lei]}-custodian/*/[!.]*.fin")
        texts = (one.read_text() for one in files if one.parent.name in ("out", "away"))
        return [(name, kind, int(units)) for text in texts for name, kind, units in _MESSAGE.findall(text)]

    def expect(self, lei: str, instructed: tuple[int, ...], cancelled: tuple[int, ...] = ()) -> None:
        """Wait until a custodian has exactly the messages of these trades, each once."""
        expected = Counter(("NEWM", one) for one in list_quantities(*instructed))
        expected.update(("CANC", one) for one in list_quantities(*cancelled))
        with suppress(AssertionError):  # the comparison below says more
            until(lambda: len(self.read(lei)) >= expected.total())
        assert Counter(one[1:] for one in self.read(lei)) == expected

    def answer(self) -> None:
        """Have each custodian answer its new messages in one file, and wait until the ledger has all."""
        for lei, sp in self.firms.at.items():
            new = {name: kind for name, kind, _ in self.read(lei) if name not in self._answered}
            self._answered.update(new)
            answers = (status(name, "IPRC//PACK" if new[name] == "NEWM" else "CPRC//CAND") for name in new)
            self.network._drop(sp, f"{NAMES[lei]}-custodian", f"{min(new)}.fin", b"\r\n$".join(answers))
        self.expect_answers()

    def expect_answers(self) -> None:
        """Wait until each firm's node has each answer of its custodian, once."""
        # The node itself answers for an instruction that it has withdrawn.
        query = (
            "SELECT about FROM custodian_answer WHERE institution = ? AND reference NOT GLOB 'W*' ORDER BY 1"
        )
        for lei, sp in self.firms.at.items():
            own = sorted((name,) for name, *_ in self.read(lei) if name in self._answered)
            until(lambda lei=lei, sp=sp, own=own: self.firms.rows(sp, query, lei) == own)

    def propose_ssi(self, safekeeping: str) -> None:
        """Propose the manager's SSI for a later date."""
        since, sp = current_time().date() + timedelta(days=60), self.firms.at[MANAGER]
        own = SettlementSide(agent="CUSTJPJT", account=safekeeping)
        details = (StandingDetail(since=since, place=PLACE, own=own),)
        proposal = SsiProposal(person="maker", full_name="Maker", at=0, details=details)
        entry = build_ssi_entry(self.firms.load_state(sp), MANAGER, proposal)
        with closing(self.firms.open_store(sp)) as connection, connection:
            queue_public(connection, entry)

    def expect_proposals(self, *safekeeping: str) -> None:
        """Wait until the manager's node lists exactly these pending SSIs."""

        def list_pending() -> list[str]:
            pending = self.firms.get(MANAGER, "/v1/ssis")["pending"]
            return re.findall(r'"safekeeping": "(\d+)"', json.dumps(pending))

        until(lambda: list_pending() == list(safekeeping))

    def check_health(self, program: str) -> None:
        """Check that a release can read, show and audit all that is stored."""
        for lei, sp in self.firms.at.items():
            self.firms.get(lei, "/v1/queue")
            for command in (("ledger", "audit"), ("trade", "history", f"CONFIRM-{OBJECTED}")):
                subprocess.run([program, *command, self.network.folder(sp)], check=True)
        query = """SELECT text FROM alarm WHERE cleared IS NULL AND key <> 'routes'
            UNION ALL SELECT reason FROM set_aside"""
        assert [self.firms.rows(sp, query) for sp in SERVED] == [[]] * len(SERVED)

    def trade(self, number: int, *since: int) -> None:
        """Agree a further trade. since: the others after the close. Any repetition would leave first."""
        self.firms.play(number, SOUND)
        sound = (BEFORE, ANSWERED, QUEUED, *since, number)
        self.expect(BROKER, (*sound, CANCELLED, OBJECTED_QUEUED), (CANCELLED,))
        self.expect(MANAGER, sound)
        self.answer()


@pytest.mark.parametrize("is_lone", [True, False], ids=["a lone provider", "three members"])
def test_a_close_on_the_new_release_leaves_the_way_back_open(tmp_path: Path, *, is_lone: bool):
    with ExitStack() as stack:
        close = Close(tmp_path, stack, build_earlier_program(), is_lone=is_lone)
        close.firms.play(BEFORE, SOUND)
        close.upgrade()
        close.propose_ssi("1243")
        close.propose_ssi("1234")  # it replaces the first
        run_close(close)
        close.expect_proposals("1234")
        close.stop()
        close.mend_link()
        for folder in close.folders.values():
            done("node", "downgrade", folder, "--to", close.earlier)
        close.start(close.earlier, *SERVED)
        close.trade(BACK)
        close.expect_proposals("1234")
        close.check_health(close.earlier)

        close.upgrade()
        close.trade(AGAIN, BACK)
        for lei, state in ((BROKER, "sent"), (MANAGER, "held")):
            assert read_states(close.firms.get(lei, "/v1/queue")) == {
                OBJECTED: "held",
                OBJECTED_QUEUED: state,
            }
        close.check_health(YAKUJO)


def run_close(close: Close) -> None:
    """Play custodians' answers and an objection, and then changes while only the broker's link is up."""
    close.firms.play(ANSWERED, SOUND)
    close.firms.play(OBJECTED, "allocate confirm")
    _, correction = close.firms.messages.write(OBJECTED, "miscorrect")
    assert close.firms.reach(MANAGER).submit(correction).status == 400
    close.firms.play(OBJECTED, "affirm")
    close.firms.expect({OBJECTED: "held"}, BEFORE, ANSWERED)
    close.answer()
    close.cut_link(CANCELLED, OBJECTED_QUEUED, QUEUED)
    sent = (BEFORE, ANSWERED, CANCELLED, OBJECTED_QUEUED, QUEUED)
    close.expect(BROKER, sent)
    close.cancel(CANCELLED)
    close.firms.play(OBJECTED_QUEUED, "reject")
    close.expect(BROKER, sent, (CANCELLED,))
    close.expect(MANAGER, (BEFORE, ANSWERED))
