"""An ordinary week goes straight through. `scripts/test week -n 0 -s` prints its report.

For each week, this sets a provider up with the commands of Your first provider, from Monday's samples and
with default settings; `week_cases.py` has the firms' tariffs, and the answers that those commands call for.
The firms accept the proposed terms. Then it plays five business days of up to about 150 blocks. The node is
real, but time is virtual, and the ledger and links are in memory, so no FIX session runs. A week may also
stop a node, or cut a custodian's links, for a time. The traffic is model-written from public specifications,
without sight of the product.

Custodians reject what a market's rules reject, a depository matches the two sides, and only matched
instructions settle. The custodian of one firm sends only an MT536 and an MT537 each evening. A model wrote
the rules in market_rules.toml from public market guides, without sight of the product: change one only if
its source shows that it is wrong. They read SWIFT MT only, and one side's cancellation ends a match.

The test prints the straight-through rate: the share of sound blocks that nobody has to touch. A block is
sound if both firms book it alike, including any correction or bust. It counts the touches in both firms'
Reports. As a check on those, it also counts:

- a rejected message, or an answer that reports a break;
- an item in either firm's work queue, once both firms' systems have sent that day's messages about the
  block, unless it only waits before its deadline;
- an instruction that is missing at the end of the week, or is still live after a correction.

A guest's affirmation is its ordinary step. A broker's clerk confirms on the page what is still open on its
settlement day. Each evening the firms accept the cures that Today offers. Any other cause counts again for
each block that meets it. The provider has to act if a rejection names it as the remedy, or if an alarm
other than one for open trades stands at the end of a day.

The test fails on an instruction that differs from the firms' own books, on a real break that no firm is
shown, and on such an alarm. It fails on a rejected or unmatched instruction, and on a sound block that has
not settled when due, at the custodians and on both firms' pages. It also fails on a cause that
`week_cases.py` does not list, and on a listed one that no longer occurs: remove the entry with your fix.

To add a week, have someone who has seen neither the product nor another week write a package beside
`november`. Its `build()` returns the `Week` of week_traffic.py, the only file that its author needs. Then
give it a file like test_april.py, and note its rate before you fix anything. Change a week's traffic only
where it violates a public specification or contradicts itself.

This file plays November, in every gate. The other weeks rotate.
"""

import pytest
from week_cases import NOVEMBER, check_fix_traffic, check_known_causes

pytestmark = pytest.mark.starts_at("2026-11-02T07:00")


@pytest.mark.timeout(900)
async def test_only_known_causes_keep_a_sound_trade_from_going_straight_through(tmp_path, monkeypatch):
    monkeypatch.setattr("week_provider.Provider.validates_output", True)
    monkeypatch.chdir(tmp_path)
    await check_known_causes(NOVEMBER)


@pytest.mark.heavy
def test_a_stock_fix_engine_accepts_the_traffic():
    check_fix_traffic(NOVEMBER)
