"""A fund's next step, the position rule and the range of instructed trades, clause by clause."""

from contextlib import closing
from dataclasses import replace
from datetime import date
from decimal import Decimal

import pytest
from instruction_samples import instruction
from scenes.nodes.network_setup import INVESTOR

from canonical.amounts import Price
from canonical.encoding import canonical_bytes
from canonical.message import Role
from canonical.settlement.answer import CustodianAnswer, CustodianStatus, Stage
from canonical.settlement.cancelled_part import compare_cancelled_part, with_cancelled_part
from canonical.settlement.instruction import Movement
from canonical.settlement.next_step import Instructed, Standing
from canonical.settlement.plan import FundFacts, plan
from canonical.settlement.position import Exposure, Proof, assess, find_unproved_side
from canonical.settlement.standing_details import StandingDetail
from canonical.settlement.statement import can_outdate, list_current
from node.consortium.encryption.document import DocumentKind, new_document
from node.core.store.store import open_store
from node.pipeline.settlement.records.instructing_range import apply_range_notice, load_instructing_range
from node.pipeline.settlement.records.notes import InstructingNotice
from node.pipeline.ssis.ssi_merge import select_current

SAME = instruction(Movement.RECEIVE)
FEWER = replace(SAME, quantity=Decimal(400))
REPRICED = replace(SAME, price=Price(value=Decimal("231.1501"), currency="EUR"))
NO_PLACE = replace(SAME, place=None)


def answer(stages: str) -> CustodianAnswer:
    statuses = tuple(CustodianStatus(stage=Stage[name.upper()]) for name in stages.split())
    return CustodianAnswer(reference="A1", about=SAME.reference, statuses=statuses)


@pytest.mark.parametrize(
    ("due", "before", "flags", "actions"),
    [
        (SAME, "", "", "send"),
        (None, "", "", ""),
        (NO_PLACE, "", "", "hold"),
        (SAME, "instructed", "", ""),
        (None, "instructed", "", "cancel"),
        (FEWER, "instructed", "", "cancel"),
        (replace(SAME, net=replace(SAME.net, currency="USD")), "instructed", "", "cancel"),
        (replace(SAME, settlement_currency="USD"), "instructed", "", "cancel"),
        (FEWER, "instructed", "is_inherited", ""),
        (REPRICED, "instructed", "", ""),
        (REPRICED, "refused", "", "send"),
        (SAME, "refused", "", ""),
        (SAME, "cancelled", "", "send"),
        (FEWER, "cancelling", "", ""),
        (FEWER, "kept cancelled", "", ""),
        (SAME, "instructed cancelled", "", "cancel"),
        (SAME, "settled", "", ""),
        (FEWER, "settled", "", "keep"),
        (None, "settled", "", "keep"),
        (SAME, "kept", "", ""),
        (SAME, "", "awaits_trust_bank", ""),
        (SAME, "instructed", "awaits_trust_bank", ""),
        (FEWER, "instructed", "awaits_trust_bank", "cancel"),
        (None, "instructed", "awaits_trust_bank", "cancel"),
        (SAME, "instructed", "is_held", "retry"),
        (SAME, "instructed", "is_held is_overdue", "expire"),
        (SAME, "instructed", "is_overdue", ""),
        (None, "incomplete", "is_held", ""),
        (SAME, "instructed", "is_release_requested", "release"),
    ],
)
def test_the_next_step_of_a_fund(due, before, flags, actions):
    earlier = tuple(Instructed(SAME, Standing(name)) for name in before.split())
    steps = plan(FundFacts(due, earlier, **dict.fromkeys(flags.split(), True)))
    assert [step.action for step in steps] == actions.split()


HELD = (Instructed(NO_PLACE, Standing.INSTRUCTED),)
KEPT = (Instructed(SAME, Standing.KEPT),)


@pytest.mark.parametrize(
    ("facts", "actions"),
    [
        (FundFacts(NO_PLACE, requires_details=False), "send"),
        (FundFacts(NO_PLACE, HELD, is_held=True), "update"),
        (FundFacts(NO_PLACE, HELD, is_held=True, requires_details=False), "retry"),
        (FundFacts(FEWER, KEPT, settled=FEWER), "settle"),
        (FundFacts(SAME, KEPT, settled=FEWER), ""),
        (FundFacts(SAME, (Instructed(SAME, Standing.SETTLED),), settled=SAME), ""),
        (FundFacts(FEWER, (Instructed(SAME, Standing.REFUSED, is_repairable=True),)), "cancel"),
        (FundFacts(FEWER, (Instructed(SAME, Standing.CANCELLING, is_repairable=True),)), ""),
    ],
)
def test_the_next_step_after_an_incomplete_partly_settled_or_repairable_instruction(facts, actions):
    assert [step.action for step in plan(facts)] == actions.split()


@pytest.mark.parametrize(
    ("standings", "is_due", "is_same_quantity", "exposure"),
    [
        ("cancelling kept", True, True, "allocated"),
        ("cancelling kept", True, False, "changing"),
        ("cancelling kept instructed settled", False, True, "changing"),
        ("instructed settled incomplete refused", True, False, "allocated"),
        ("incomplete refused", False, False, "ended"),
        ("cancelled", True, True, "ended"),
    ],
)
def test_an_instructions_exposure_in_its_position(standings, is_due, is_same_quantity, exposure):
    trade = Proof(Exposure.ALLOCATED)
    for standing in map(Standing, standings.split()):
        assert assess(standing, trade, is_due=is_due, is_same_quantity=is_same_quantity).exposure == exposure


@pytest.mark.parametrize(
    ("first", "second", "asked"),
    [
        ("affirmed c1", "affirmed c2", None),
        ("affirmed c1", "affirmed b2", Role.INVESTOR),
        ("affirmed c1 b1", "affirmed c1 b2", Role.INVESTOR),
        ("affirmed c1", "allocated", Role.INVESTOR),
        ("allocated", "allocated", None),
        ("allocated", "notified", Role.BROKER),
    ],
)
def test_the_party_that_must_prove_two_trades_distinct(first, second, asked):
    """c1 is a client's order number, and b1 a broker's."""
    proofs = [Proof(Exposure(text.split()[0]), text.partition(" ")[2]) for text in (first, second)]
    assert find_unproved_side(*proofs) is find_unproved_side(*reversed(proofs)) is asked


@pytest.mark.parametrize(
    ("stages", "quantity", "confirmed", "is_in_doubt"),
    [
        ("cancelled", 600, 399, True),
        ("matched cancelled", 600, 0, True),
        ("cancelled", 600, 400, False),
        ("cancelled", 1000, 0, False),
        ("cancelled", 0, 0, False),
        ("cancelled", None, 0, False),
        ("pending", 600, 0, False),
    ],
)
def test_a_partial_cancellation_leaves_the_rest_in_doubt(stages, quantity, confirmed, is_in_doubt):
    marked = with_cancelled_part(answer(stages), quantity and Decimal(quantity), Decimal(1000))
    assert bool(compare_cancelled_part([marked], Decimal(confirmed), Decimal(1000))) is is_in_doubt


@pytest.mark.parametrize(
    ("notices", "expected"),
    [
        pytest.param([0], (0, None), id="a start with the ledger"),
        pytest.param([-9], None, id="an end without a start"),
        pytest.param([5, 7], (5, None), id="a second start"),
        pytest.param([5, -5], (5, None), id="the end of an earlier range"),
        pytest.param([5, -9, -12], (5, 9), id="a second end"),
        pytest.param([5, -9, 8], (5, 9), id="a late start"),
        pytest.param([5, -9, 9], (9, None), id="a new start"),
    ],
)
def test_the_range_in_which_a_firm_instructs(tmp_path, notices, expected):
    with closing(open_store(tmp_path / "store.db")) as store:
        for position in notices:
            text = canonical_bytes(InstructingNotice(since=position))
            apply_range_notice(
                store, new_document(bytes(32), INVESTOR, INVESTOR, DocumentKind.INSTRUCTING, text)
            )
        assert load_instructing_range(store, INVESTOR) == expected


@pytest.mark.parametrize(
    ("answers", "current"),
    [
        ("unmatched matched", "matched"),
        ("pending matched", "matched pending"),
        ("matched cancelled", "cancelled"),
        ("cancelled matched", "matched"),
    ],
)
def test_the_statuses_in_force_after_two_answers(answers, current):
    assert {status.stage for status in list_current(map(answer, answers.split()))} == set(current.split())


@pytest.mark.parametrize(
    ("later", "line", "is_outdated"),
    [
        ("matched", "unmatched", True),
        ("accepted", "unmatched", False),
        ("accepted matched", "unmatched", True),
        ("accepted", "cancelled", True),
        ("cancel_pending", "cancelled", False),
        ("cancel_pending matched", "cancelled", True),
    ],
)
def test_a_mere_receipt_outdates_only_an_ended_line_of_a_statement(later, line, is_outdated):
    assert can_outdate(answer(later), answer(line).statuses) is is_outdated


@pytest.mark.parametrize(
    ("second", "today", "days"),
    [
        ({"place": "CEDELULL"}, 9, [1, 10]),
        ({"place": "CEDELULL"}, 10, [10]),
        ({"place": "CEDELULL", "currency": "EUR"}, 10, [1, 10]),
        ({}, 9, [1, 10]),
        ({}, 10, []),
    ],
)
def test_an_ssi_ends_on_the_first_day_of_its_successor_or_removal(second, today, days):
    ssis = [
        StandingDetail(since=date(2026, 12, 1), place="DAKVDEFF"),
        StandingDetail(since=date(2026, 12, 10), **second),
    ]
    assert sorted(ssi.since.day for ssi in select_current(ssis, date(2026, 12, today))) == days
