"""Both sides of generated trades, in every format, through a real node to their custodians.

1. No internal error occurs, and nothing is set aside.
2. Every message gets an answer, and every trade is explained in English and Japanese.
3. An agreed trade has figures that a party stated or the rules calculate.
4. Every instruction has the agreed quantity, price and amount, and so has its confirmation.

YAKUJO_GENERATIVE_MINUTES=N searches for so many minutes in all, with new seeds.
"""

import os
import shutil
import time
from collections import Counter
from contextlib import closing
from random import Random, SystemRandom

import pytest
from generated_network import PARTIES, RULES, TRADES_MAX, Network
from generated_trades import BROKER, MANAGER, scripts
from hypothesis import given, note, seed, settings
from hypothesis import strategies as st
from structlog.testing import capture_logs
from trade_checker import TradeChecker

MINUTES = float(os.environ.get("YAKUJO_GENERATIVE_MINUTES") or 0)
HAS_NEW_SEEDS = MINUTES > 0 or os.environ.get("YAKUJO_TESTS_SEARCH", "") not in ("", "0")
EXAMPLES = 10 if MINUTES else 5
"""In one run of Hypothesis. After ten it goes on with near copies, for which examples are too slow."""
SHARES_MIN = {"agreed": 0.2, "mismatched": 0.08, "rejected": 0.15, "instructed": 0.15, "confirmed": 0.02}
"""The share of all examples that must get so far: a test whose messages are all rejected proves nothing."""


@pytest.mark.timeout(300 + 60 * MINUTES)
@pytest.mark.parametrize("rules", RULES)
def test_generated_trades(rules, tmp_path):
    seeds = SystemRandom() if HAS_NEW_SEEDS else Random(rules)
    until = time.monotonic() + 60 * MINUTES / len(RULES)
    with closing(Search(tmp_path / "node", rules)) as search:
        while not search.reached or time.monotonic() < until:
            for broker in PARTIES[BROKER]:
                search.run(broker, seeds.getrandbits(32))
    print(rules, dict(search.reached))
    shares = {name: search.reached[name] / search.reached["examples"] for name in SHARES_MIN}
    assert all(shares[name] >= least for name, least in SHARES_MIN.items()), shares


class Search:
    """Plays examples on a network, which it replaces when that is full or an example has failed."""

    def __init__(self, folder, rules):
        self._folder, self._rules, self._network = folder, rules, None
        self.reached = Counter()

    def run(self, broker, number):
        """Try one broker's format against asset managers. number: the seed."""
        managers = Random(number).sample(list(PARTIES[MANAGER]), len(PARTIES[MANAGER]))

        @seed(number)
        @settings(max_examples=EXAMPLES, report_multiple_bugs=False)
        @given(st.sampled_from(managers), st.data())
        def test(manager, data):
            note(f"Search.run({broker!r}, {number}) with {self._rules} rules")
            self.play(broker, manager, data.draw(scripts(yen_shares_only=manager.startswith("fixed"))))

        test()

    def play(self, broker, manager, script):
        """Play one example. If it fails, Hypothesis shows the bytes that were sent and received."""
        with capture_logs() as events:
            self._network = self._network or Network(self._folder, self._rules)
            checker = TradeChecker(self._network, broker, manager)
            try:
                checker.play(script)
                errors = [event for event in events if self._is_error(event, script)]
                assert not errors, errors
            except BaseException:
                for line in checker.transcript:
                    note(line)
                self.close()
                raise
            if self._network.trades == TRADES_MAX:
                self.close()
        self.reached.update(["examples", *checker.reached])

    def _is_error(self, event, script):
        """Every alarm is logged as an error. Two holds are due.

        One is for what may be a bond, and is not listed. The other is for a factor that one side omits: its
        amounts can match within tolerance, but do not follow from that factor.
        """
        funds = (fund for step in script if not step.statement.is_bond for fund in step.statement.funds)
        is_in_doubt = not self._network.lists_bonds or any(fund.accrued for fund in funds)
        is_held = event.get("about", "").startswith("kind of security/") and is_in_doubt
        factors = {step.statement.factor for step in script}
        if self._rules == "tolerant" and None in factors and len(factors) > 1:
            is_held |= event.get("about", "").startswith("release check/")
        return event["log_level"] in ("error", "critical") and not is_held

    def close(self):
        """Stop the node, and delete its folder."""
        if self._network is not None:
            self._network.close()
            shutil.rmtree(self._folder)
            self._network = None
