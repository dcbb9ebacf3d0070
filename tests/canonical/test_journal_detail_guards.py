"""The position, messages and figure that a conflict names, with a model-written row for each clause.

`journal_notation` explains the texts.
"""

from decimal import Decimal

from journal_notation import (
    AFFIRMED,
    ALLOCATED,
    MATCHED,
    REPRICED,
    SONY,
    TOYOTA,
    line,
    list_conflicts,
)
from scenes.tooling.named_rows import table

from canonical.journal.differences import find_difference


@table(
    "text, position, sources",
    {
        "an earlier line counts from the agreement": ("J A:500; S; affirm S", 3, "J"),
        "a later one from its arrival": ("S; affirm S; J A:500", 3, "J"),
        "an amendment does not renew it": (f"J A:500; {AFFIRMED}; {REPRICED}; match S2", 3, "J"),
        "an earlier cancellation": ("J; cancel J; S; affirm S", 4, "J -J"),
        "a later one": ("J; S; affirm S; cancel J", 4, "J -J"),
        "an overruling amendment": (f"{ALLOCATED}; S2 sell replaces=S; affirm S2", 5, "J"),
        "a revision that leaves the fund": (
            f"{MATCHED}; {REPRICED}; J2 replaces=J request; affirm S2; affirm S2",
            6,
            "J2",
        ),
        "a bust": ("E; S; affirm S; cancel E", 4, "E -E"),
        "a refusal": (f"{MATCHED}; cancel J request; refuse -J", 5, ""),
    },
)
def test_a_conflict_names_its_beginning_and_its_messages(text, position, sources):
    [conflict] = list_conflicts(text)
    assert (conflict.position, " ".join(conflict.sources)) == (position, sources)


@table(
    "text, expected",
    {
        "nothing is left": ("J; S; cancel J; affirm S", ("quantity", "600", None)),
        "a replacement": ("J; S; J2 A:500 replaces=J; affirm S", ("quantity", "600", "500")),
        "the security goes first": ("J sony sell; S; affirm S J", ("instrument", TOYOTA, SONY)),
        "the side": ("J sell A:500; S; affirm S J", ("side", "buy", "sell")),
        "the fund": (f"{AFFIRMED}; J C:500", ("account", "A", "C")),
        "the date": (f"{AFFIRMED}; J later", ("settlement_date", "2026-11-25", "2026-11-26")),
        "the currency": ("S USD; affirm S; J EUR price=90", ("currency", "USD", "EUR")),
        "the price": ("S USD; affirm S; J USD price=99.5 net=59700", ("price", "100", "99.5")),
        "an amount": ("S EUR; affirm S; J EUR price=100.004 net=60002.4", ("net", "60000", "60002.4")),
        "an account": (
            f"account 1; {AFFIRMED}; J price=100.004 account=2",
            ("safekeeping_account", "1", "2"),
        ),
        "a bust": (f"E; {AFFIRMED}; cancel E", ("quantity", "600", None)),
        "the rest of two funds": (
            "E; E2 400; S A:600 B:400; affirm S; cancel E",
            ("quantity", "1000", "400"),
        ),
        "a refused change of no figure": (f"{MATCHED}; J2 replaces=J request; refuse J2", None),
    },
)
def test_the_figure_that_is_shown_for_a_conflict(text, expected):
    assert {find_difference(conflict) for conflict in list_conflicts(text)} == {expected}


@table(
    "agreed, stated",
    {
        "no stated amount": ({"net": Decimal(60000)}, {}),
        "no stated account": ({"account": "1"}, {}),
        "no agreed account": ({}, {"account": "1"}),
    },
)
def test_a_figure_that_one_version_lacks_is_no_difference(agreed, stated):
    [refusal] = list_conflicts(f"{MATCHED}; J2 replaces=J request; refuse J2")
    versions = (refusal.agreed._replace(line=line(600, "100")._replace(**more)) for more in (agreed, stated))
    assert find_difference(refusal._replace(agreed=next(versions), stated=next(versions))) is None
