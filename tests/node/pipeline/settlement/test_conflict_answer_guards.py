"""An answer covers only the conflicts that its user saw, also as release 0.9.0 reads it. Model-written."""

from dataclasses import replace
from datetime import date
from decimal import Decimal

from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.settlement.guard_cases import given, rows

from canonical.journal.conflicts import Cause, Conflict, Effect, Figures
from canonical.journal.entry import Line, Subject
from canonical.message import Role
from canonical.trade import Side
from node.consortium.setup.page_settings import Act
from node.pipeline.settlement.records.answered_conflicts import (
    Parties,
    find_summary_position,
    list_unanswered,
    mark_conflict,
    name_answer,
)
from node.pipeline.settlement.records.decisions import publish_decision

DAY = date(2026, 11, 20)


def conflict(position=7, fund="A", trade="T", **changes):
    line = Line(fund, Decimal(600), Decimal(100), Decimal(1), DAY)
    agreed = Figures(Subject(Side.BUY, "JP3633400001", DAY, "JPY"), line)
    found = Conflict(
        trade, Role.INVESTOR, Cause.OTHER_FIGURES, Effect.HOLD, position, "J", agreed, None, ("j",)
    )
    return found._replace(**changes)


def answer(case, name, seen=()):
    """Take the decision, and put its notes on the ledger."""
    marks = tuple(map(mark_conflict, seen)) or None
    publish_decision(
        case.store,
        case.store_action(Act.CONFIRM_FIGURES, institution=INVESTOR, offer=name, instructions=marks),
    )
    notes = case.list_published("word")
    for note in notes:
        case.store_note(note)
    return notes


def is_open(case, one):
    return bool(list_unanswered(case.store, Parties(BROKER, INVESTOR), [one], Role.BROKER))


@rows(
    "changes, expected",
    {
        "the conflict that was shown": ({}, False),
        "it has begun to hold": ({"effect": Effect.SHOW}, False),
        "an older message": ({"position": 3, "reference": "K", "sources": ("k",)}, True),
        "another message under its reference": ({"sources": ("k",)}, True),
        "another row of its file": ({"reference": "K"}, True),
        "another fund of its message": ({"fund": "B"}, True),
        "another cause": ({"cause": Cause.OTHER_ACCOUNT}, True),
        "it has arisen anew": ({"position": 9}, True),
        "the other firm's": ({"firm": Role.BROKER}, True),
    },
)
def test_an_answer_ends_only_what_was_shown(changes, expected):
    case = given()
    seen = [conflict(trade=case.trade)]
    answer(case, name_answer("confirm_figures", 5, seen, 7), seen)
    assert is_open(case, conflict(trade=case.trade, **changes)) is expected


def test_an_answer_about_many_funds_ends_each():
    case = given()
    seen = [conflict(trade=case.trade, fund=f"F{number}") for number in range(25)]
    notes = answer(case, name_answer("confirm_figures", 5, seen, 7), seen)
    assert not any(is_open(case, one) for one in seen)
    assert [one for one in notes if one.subject == "investor"] == []


def test_a_summary_that_release_0_10_0_has_added_ends_nothing():
    case = given()
    [note] = answer(case, "investor_7")
    case.store.execute("DELETE FROM clearance")
    case.store_note(replace(note, earlier=note.trade))
    assert is_open(case, conflict(trade=case.trade))


@rows(
    "changes, expected",
    {
        "up to its position": ({}, False),
        "a later message": ({"position": 8}, True),
        "a cause that it could not show": ({"cause": Cause.RAISED}, True),
    },
)
def test_an_answer_of_release_0_9_0_stays_valid(changes, expected):
    case = given()
    answer(case, "investor_7")
    assert is_open(case, conflict(trade=case.trade, **changes)) is expected


@rows(
    "answered, covered, left, expected",
    {
        "all are covered": ([], [5, 9], [], 9),
        "a later one is left": ([], [5], [9], 5),
        "an earlier one is left": ([], [9], [5], 0),
        "one of the same position is left": ([], [5], [5], 0),
        "one between them is left": ([], [3, 9], [5], 3),
        "a later one was answered before": ([9], [5], [], 9),
    },
)
def test_an_answers_name_has_the_position_that_release_0_10_0_gives_it(answered, covered, left, expected):
    answered, covered, left = (
        [conflict(position, reference=str(kind)) for position in positions]
        for kind, positions in enumerate((answered, covered, left))
    )
    assert find_summary_position([*answered, *covered, *left], [*covered, *left], covered) == expected


def test_a_cause_that_release_0_9_0_does_not_find_neither_stops_nor_widens_that_position():
    early, known, late = conflict(3, cause=Cause.RAISED), conflict(5), conflict(9, cause=Cause.RAISED)
    assert find_summary_position([early, known, late], [early, known, late], [known, late]) == 5


def test_an_answers_name_changes_with_what_is_shown_and_means_no_firm_to_release_0_9_0():
    one, other = conflict(), conflict(3, reference="K")
    names = {
        name_answer("confirm_figures", 5, [one], 7),
        name_answer("another_trade", 5, [one], 7),
        name_answer("confirm_figures", 6, [one], 7),
        name_answer("confirm_figures", 5, [one, other], 7),
    }
    assert len(names) == 4
    for firm, _, upto in (name.partition("_") for name in names):
        assert (firm in ("broker", "investor"), int(upto)) == (False, 7)


def test_a_mark_is_the_same_in_every_release():
    """The expected value is the base32 SHA-256 of the fields, from coreutils."""
    assert mark_conflict(conflict()) == "F7RPK4G6F"
