"""The guarantees of the matching hold in random conversations. `scripts/invariants SEED` prints one."""

from dataclasses import dataclass, field, replace
from decimal import Decimal
from functools import cache, lru_cache
from itertools import product

import pytest
from matrix_conversation import DETOURS, Conversation, Plan, Step, draw_plan
from matrix_invariants import Checker, find_violations, format_conversation
from matrix_styles import is_possible, parse_cell
from scenes.trading.trades import Replica

from canonical.contracts import NEWEST
from canonical.result import TradeStatus

pytestmark = pytest.mark.heavy

SEEDS = range(240)
MORE_SEEDS = range(240, 1000)
CENT = Decimal("0.01")
# The conversations that break an invariant, by its number. One that no longer does fails its test, so remove
# it with its fix.
KNOWN = {
    # After an agreed cancellation, a fund's late replacement and the block's are both affirmed. matching/8
    # decides these messages alike. The node holds the second trade (`test_late_replacements`).
    4: [654],
}


@lru_cache(len(SEEDS))
def play(seed, version=NEWEST):
    return Conversation(draw_plan(seed), version).play()


@cache
def list_violations(seed, version=NEWEST):
    return find_violations(play(seed, version))


def check_invariant(number, seeds=SEEDS):
    broken = [seed for seed in seeds if any(one.invariant == number for one in list_violations(seed))]
    known = [seed for seed in seeds if seed in KNOWN.get(number, ())]
    assert broken == known, format_conversation(play(min({*broken} ^ {*known})))


def test_1_no_message_is_rejected_for_what_the_counterparty_has_pending():
    check_invariant(1)


def test_2_the_record_changes_only_to_what_both_firms_have_stated_or_accepted():
    check_invariant(2)


def test_3_equal_last_statements_are_the_record_in_any_order():
    check_invariant(3)


def test_4_a_funds_agreed_quantity_never_exceeds_what_both_firms_have_stated_or_affirmed():
    check_invariant(4)


def test_5_a_fund_whose_figures_stay_keeps_its_record():
    check_invariant(5)


@pytest.mark.parametrize("change", ["price", "commission", "quantity", "realloc", "date"])
@pytest.mark.parametrize("version", ["matching/8", NEWEST])
def test_5_replacing_and_rebooking_give_the_same_record_of_the_same_trade(change, version):
    """One firm sends its whole correction first, so that the two never agree on a cancellation."""
    for broker, manager, order in (("AS", "rows", "manager"), ("AK", "J$", "broker")):
        ends = []
        for ways in product(("replace", "rebook"), repeat=2):
            cell = parse_cell("/".join((broker, manager, "one", change, *ways, order)))
            assert is_possible(cell)
            conversation = Conversation(Plan(cell), version).play()
            checker = Checker(conversation)
            assert [one for event in conversation.events for one in checker.check(event)] == [], cell
            statuses = list(conversation.statuses.values())
            # Both firms withdraw everything, and nothing ties the rows at the new price to the old trade.
            if (version, manager, change, *ways) == (NEWEST, "rows", "price", "rebook", "rebook"):
                assert statuses == [TradeStatus.CANCEL_AGREED, TradeStatus.MATCH_AGREED]
                assert [sorted(one) for one in checker.records.values() if one] == list(ends[0].values())
                continue
            assert statuses == [TradeStatus.MATCH_AGREED], cell
            ends.append({trade: sorted(lines) for trade, lines in checker.records.items()})
        assert ends == [ends[0]] * len(ends), cell


def test_6_every_accepted_statement_is_in_force_pending_or_answered_as_ended():
    check_invariant(6)


@dataclass
class CountingReplica(Replica):
    """Counts the records that each entry reads and writes."""

    reads: list[int] = field(default_factory=list)
    writes: list[int] = field(default_factory=list)

    def decide(self, said):
        """See Replica."""
        self.reads.append(0)
        decision = super().decide(said)
        self.writes.append(len(decision.changes))
        return decision

    def view(self, key):
        """See Replica."""
        self.reads[-1] += 1
        return super().view(key)


def count_work(name, slices, *, has_one_order, price_step):
    """Agree some slices of a deal, and correct the first. Return the most reads and writes of an entry."""
    conversation = Conversation(Plan(parse_cell(name)))
    replica = conversation.replica = CountingReplica(**vars(conversation.replica))
    talk, first = conversation.talk, conversation.talk.books[1]
    for number in range(201, 200 + slices):  # no number begins with another
        fill = ("O1" if has_one_order else f"O{number}", first.quantity, first.price + number * price_step)
        talk.books[number] = talk.first_books[number] = replace(first, number=number, fills=(fill,))
    for phase in (0, 1):
        for step in talk.phase(phase):
            for desk, said in step:
                conversation.send(desk, said)
            conversation.deliver_all()
    assert list(conversation.statuses.values()).count(TradeStatus.MATCH_AGREED) == slices
    return max(replica.reads), max(replica.writes)


READS_EACH_SLICE = pytest.mark.xfail(reason="an entry reads every open confirmation of its order")


@pytest.mark.parametrize(
    ("name", "has_one_order", "price_step", "growth"),
    [
        ("AS/J$/one/price/replace/rebook/broker", False, 0, 1.1),
        ("AK/J+AU/one/price/rebook/replace/manager", False, 0, 1.1),
        ("8+P/J$/one/price/replace/replace/manager", False, 0, 1.1),
        # Without order numbers, the matching searches among up to 32 slices.
        ("rows/rows/one/price/rebook/replace/broker", False, CENT, 2),
        pytest.param("AK/J$/one/price/rebook/replace/broker", True, CENT, 2, marks=READS_EACH_SLICE),
    ],
)
def test_7_an_entrys_work_is_bounded(name, has_one_order, price_step, growth):
    (reads, writes), (more_reads, more_writes) = (
        count_work(name, slices, has_one_order=has_one_order, price_step=price_step) for slices in (10, 100)
    )
    assert more_writes <= 1.1 * writes
    assert more_reads <= growth * reads


def test_the_conversations_have_every_detour_and_every_kind_of_answer():
    steps = [one for seed in SEEDS for one in play(seed).events if isinstance(one, Step)]
    assert {draw_plan(seed).detour for seed in SEEDS} == {"", *DETOURS}
    assert {"AU", "AT", "P", "refusal", "withdrawal"} <= {
        one.sent.kind for one in steps if not one.is_rejected
    }


@pytest.mark.parametrize(
    "seed",
    [
        pytest.param(274, id="rebooking of two orders"),
        pytest.param(525, id="each firm changes another equal trade"),
        pytest.param(759, id="reopened and cancelled"),
        pytest.param(1418, id="confirmations repeat a pending report"),
        pytest.param(1749, id="confirmations repeat a second pending report"),
    ],
)
def test_a_rare_rebooking_keeps_every_invariant(seed):
    assert not list_violations(seed), format_conversation(play(seed))


@pytest.mark.parametrize(("invariant", "seed"), [(1, 142), (3, 142), (4, 5), (5, 253)])
def test_the_checker_finds_the_faults_of_matching_7(invariant, seed):
    assert invariant in {one.invariant for one in list_violations(seed, "matching/7")}


def test_the_checker_finds_a_record_that_one_firm_has_changed_alone():
    conversation = Conversation(Plan(parse_cell("AS/J$/one/price/replace/replace/broker"))).play()
    events = conversation.events
    request, consent = events[-3:-1]
    events[-3:-1] = [request._replace(outcomes=consent.outcomes)]
    assert [one.invariant for one in find_violations(conversation)][:1] == [2]


def test_the_checker_finds_a_statement_that_no_result_names():
    conversation = Conversation(Plan(parse_cell("AS/AU/one/none/replace/ack/broker"))).play()
    report, *_, rest = conversation.events
    conversation.events[:] = [report, rest]
    assert [one.invariant for one in find_violations(conversation)] == [6]


@pytest.mark.timeout(1800)
def test_many_more_conversations():
    for number in range(1, 7):
        check_invariant(number, MORE_SEEDS)
