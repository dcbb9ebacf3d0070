"""A similar trade resolves a rejected message, but never a rejected cancellation."""

from canonical.problems import Problem, Rule
from node.reporting.breaks.resubmissions import TradeFingerprint, is_resubmission


def test_a_rejected_cancellation_stays_open_after_a_similar_trade():
    trade = TradeFingerprint(9, "A2", (b"JP3633400001",), (b"500", b"1000"))
    for path, resolves in (("replaces", True), ("cancels", False)):
        problem = Problem(field="72", path=path, rule=Rule.UNKNOWN_REFERENCE, text="not in force", value="A1")
        assert is_resubmission(trade, {*trade.codes, *trade.amounts}, [problem]) is resolves
