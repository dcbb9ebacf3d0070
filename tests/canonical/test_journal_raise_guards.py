"""Affirmations that raise, add or revive a fund, and refused rebookings: a model-written row per clause.

`journal_notation` explains the texts.
"""

from journal_notation import (
    AFFIRMED,
    ALLOCATED,
    MATCHED,
    OTHER,
    REDUCED,
    REPRICED,
    deals,
    describe_conflicts,
    list_conflicts,
)
from scenes.tooling.named_rows import table

RAISED = "raised J"
TENFOLD = "S2 A:6000 replaces=S request"
HELD = f"{ALLOCATED}; {TENFOLD}; affirm S2"
TWO_FUNDS = "J A:600 B:400; S A:600 B:400; match S J"
DROPPED = f"{TWO_FUNDS}; S2 replaces=S; affirm S2"


@deals(
    an_automatic_affirmation=(HELD, RAISED),
    by_one_share=(f"{MATCHED}; S2 A:601 replaces=S; affirm S2", RAISED),
    a_link_without_the_setting=(f"{HELD} undeclared", f"{RAISED} show"),
    a_deliberate_one=(f"{HELD} deliberate", ""),
    a_users=(f"{HELD} staff", ""),
    an_explicit_consent=(f"{ALLOCATED}; {TENFOLD}; consent S2", ""),
    a_lower_quantity=(f"{ALLOCATED}; {REDUCED}; affirm S2 undeclared", ""),
    lower_and_up_again=(
        f"{ALLOCATED}; S2 A:400 replaces=S; affirm S2 undeclared; S3 A:500 replaces=S2; affirm S3 undeclared",
        "",
    ),
    a_tolerated_quantity=(
        "rules quantity; J; S; match S J; S2 A:605 price=110 replaces=S; affirm S2 undeclared",
        "",
    ),
    beyond_the_tolerance=("rules quantity; J; S; match S J; S2 A:606 replaces=S; affirm S2", RAISED),
    no_figures_are_stated=(f"{AFFIRMED}; {TENFOLD}; affirm S2", ""),
    only_another_orders_are=(f"J order=O2; S order=O1; affirm S; {TENFOLD}; affirm S2", ""),
    only_another_trades_are=(f"{MATCHED}; S3; affirm S3 T2; S4 A:6000 replaces=S3; affirm S4 T2", ""),
    an_unpaired_line=(f"{AFFIRMED}; J; {TENFOLD}; affirm S2", RAISED),
    the_brokers_line_is_raised=(f"{MATCHED}; J2 A:6000 net=600000 replaces=J; affirm J2", ""),
    the_firm_then_states_it=(f"{HELD}; J2 A:6000 replaces=J", ""),
    the_broker_takes_it_back=(f"{HELD}; S3 price=110 replaces=S2; affirm S3 undeclared", ""),
    it_takes_back_more=(f"{HELD}; S3 A:500 replaces=S2; affirm S3 undeclared", ""),
    it_takes_back_a_part=(f"{HELD}; S3 A:700 replaces=S2; affirm S3", f"{OTHER}, {RAISED}"),
    a_user_accepts_only_a_new_price=(f"{HELD}; S3 A:6000 price=110 replaces=S2; affirm S3 staff", RAISED),
    a_user_accepts_another_quantity=(f"{HELD}; S3 A:5000 replaces=S2; affirm S3 staff", ""),
    within_what_a_user_has_accepted=(f"{HELD} staff; S3 A:5000 replaces=S2; affirm S3 undeclared", ""),
    beyond_what_a_user_has_accepted=(f"{HELD} staff; S3 A:6001 replaces=S2; affirm S3", RAISED),
    a_users_lower_quantity_leaves_the_line=(
        f"{ALLOCATED}; S2 A:400 replaces=S; consent S2; S3 A:500 replaces=S2; affirm S3 undeclared",
        "",
    ),
    beyond_the_firms_correction=(
        f"{MATCHED}; J2 A:500 replaces=J; {REDUCED}; affirm S2 J2; S3 A:550 replaces=S2; affirm S3",
        "raised J2",
    ),
    two_lines_add_up=(
        f"J A:200; J2 A:400; S; affirm S J J2 undeclared; {REPRICED}; affirm S2 undeclared",
        "",
    ),
    beyond_their_total=(f"J A:200; J2 A:400; S; affirm S J J2; {TENFOLD}; affirm S2", "raised J2"),
    shares_move_between_funds=(f"{TWO_FUNDS}; S2 A:500 B:500 replaces=S; affirm S2", f"{OTHER}, {RAISED}"),
    a_first_confirmation_is_named_once=("J; S A:6000; affirm S J", OTHER),
    a_second_excess_is_named_again=(f"J A:500; {AFFIRMED}; {TENFOLD}; affirm S2", f"{RAISED}, {OTHER}"),
    a_later_line_is_named_once=(f"{AFFIRMED}; {TENFOLD}; affirm S2; J", OTHER),
)
def test_an_automatic_affirmation_raises_no_fund_above_the_firms_figures(text, expected):
    assert describe_conflicts(text) == expected


@deals(
    by_an_amendment=(f"{ALLOCATED}; S2 A:600 C:70 replaces=S; affirm S2", RAISED),
    instead_of_the_stated_one=(f"{ALLOCATED}; S2 C:600 replaces=S; affirm S2", RAISED),
    in_the_first_confirmation=("J; S A:600 C:70; affirm S J", RAISED),
    its_allocation_follows=("J; S A:600 C:70; affirm S J; J2 C:70", ""),
    the_first_allocation_comes_later=("S A:600 C:70; affirm S; J", ""),
    an_open_line_of_the_order=("J A:500 order=O1; S A:600 C:70 order=O1; affirm S", f"{OTHER}, {RAISED}"),
    an_open_line_that_is_only_similar=("J A:500; S A:600 C:70; affirm S", OTHER),
    a_stated_fund_returns=(f"{DROPPED}; S3 A:600 B:400 price=110 replaces=S2; affirm S3 undeclared", ""),
    a_cancelled_fund_returns=(
        f"{TWO_FUNDS}; cancel J fund=B request; S2 replaces=S; match S2;"
        " S3 A:600 B:400 replaces=S2; affirm S3",
        RAISED,
    ),
)
def test_an_automatic_affirmation_adds_no_fund(text, expected):
    assert describe_conflicts(text) == expected


@deals(
    a_higher_quantity=(f"{ALLOCATED}; end; S2 A:6000; affirm S2 T2", f"{RAISED} T2"),
    it_comes_before_the_cancellation=(f"{ALLOCATED}; S2 A:6000; affirm S2 T2; end", f"{RAISED} T2"),
    it_is_amended_later=(
        f"{ALLOCATED}; end; S2 price=110; affirm S2 T2; S3 A:6000 replaces=S2; affirm S3 T2",
        f"{RAISED} T2",
    ),
    a_lower_quantity=(f"{ALLOCATED}; end; S2 A:500; affirm S2 T2 undeclared", ""),
    a_further_fund=(f"{ALLOCATED}; end; S2 A:600 C:70; affirm S2 T2", f"{RAISED} T2"),
    the_quantity_moves_to_another_fund=(f"{ALLOCATED}; end; S2 C:600; affirm S2 T2", f"{RAISED} T2"),
    another_fund_of_the_order=(
        "J order=O1; S; affirm S J; end; S2 C:70 price=90 order=O1; affirm S2 T2",
        f"{RAISED} T2",
    ),
    another_fund_at_the_price=(f"{ALLOCATED}; end; S2 C:70; affirm S2 T2", ""),
    another_order=("J order=O1; S; affirm S J; end; S2 A:6000 order=O2; affirm S2 T2", ""),
    a_sale_of_the_order=("J order=O1; S; affirm S J; end; S2 C:70 sell order=O1; affirm S2 T2", ""),
    an_earlier_trade=(f"S2 A:6000; affirm S2 T2; {ALLOCATED}; end", ""),
    the_firm_has_cancelled_its_line=(f"{ALLOCATED}; cancel J ends; S2 A:6000; affirm S2 T2", ""),
    the_firm_has_allocated_anew=(f"{ALLOCATED}; end; J2 A:6000; S2 A:6000; affirm S2 T2", ""),
    a_user_had_accepted_the_quantity=(f"{HELD} staff; end; S3 A:6000 price=110; affirm S3 T2 undeclared", ""),
    a_held_quantity_is_repeated=(f"{HELD}; end; S3 A:6000; affirm S3 T2", f"{RAISED} T2"),
    two_trades_are_rebooked=(
        f"{ALLOCATED}; J2 A:300; S2 A:300; match S2 J2 T2; end; end T2; S3 price=110;"
        f" affirm S3 T3 undeclared",
        "",
    ),
)
def test_a_rebooking_is_measured_by_the_cancelled_trades_lines(text, expected):
    assert describe_conflicts(text) == expected


@table(
    "later, position",
    {
        "a new price": ("S3 A:6000 price=110", 5),
        "a smaller excess": ("S3 A:5000", 5),
        "a greater one": ("S3 A:7000", 7),
    },
)
def test_only_a_further_raise_needs_a_new_answer(later, position):
    [conflict] = list_conflicts(f"{HELD}; {later} replaces=S2; affirm S3 undeclared")
    assert conflict.position == position


@deals(
    a_price=(f"{ALLOCATED}; {REPRICED}; affirm S2", OTHER),
    a_lower_quantity=(f"{ALLOCATED}; {REDUCED}; affirm S2", OTHER),
    a_settlement_date=(f"{ALLOCATED}; S2 later replaces=S; affirm S2", OTHER),
    a_net_amount=("J net=60000; S; match S J; S2 net=60900 replaces=S; affirm S2", "other_amount J"),
    a_net_amount_after_a_decided_price=(
        f"J net=60000; S; match S J; {REPRICED}; affirm S2 staff;"
        f" S3 price=110 net=66900 replaces=S2; affirm S3",
        OTHER,
    ),
    an_amount_that_the_firm_has_not_stated=(f"{ALLOCATED}; S2 net=60900 replaces=S; affirm S2", ""),
    a_price_beside_the_same_amount=(
        "J net=60000; S; match S J; S2 price=110 net=60000 replaces=S; affirm S2",
        "",
    ),
    a_decided_price_stays=(
        f"{ALLOCATED}; {REPRICED}; affirm S2 staff; S3 price=110 net=66900 replaces=S2; affirm S3",
        "",
    ),
    a_decision_about_another_figure=(
        f"{ALLOCATED}; {REPRICED}; affirm S2; S3 A:500 price=110 replaces=S2; affirm S3 staff",
        OTHER,
    ),
    a_return_to_a_decided_price=(
        f"{ALLOCATED}; {REPRICED}; affirm S2 staff; S3 replaces=S2; affirm S3;"
        f" S4 price=110 replaces=S3; affirm S4",
        OTHER,
    ),
    a_rebooked_price=(f"{ALLOCATED}; end; S2 price=110; affirm S2 T2", f"{OTHER} T2"),
    it_was_decided_in_the_cancelled_trade=(
        f"{ALLOCATED}; {REPRICED}; affirm S2 staff; end; S3 price=110; affirm S3 T2",
        "",
    ),
    the_total_of_two_lines=(f"J A:200; J2 A:400; S; affirm S J J2; {REPRICED}; affirm S2 staff", ""),
    the_firm_restates_it=(f"{ALLOCATED}; {REPRICED}; affirm S2; J2 price=110 replaces=J", ""),
    the_broker_takes_it_back=(f"{ALLOCATED}; {REPRICED}; affirm S2; S3 replaces=S2; affirm S3", ""),
    the_brokers_own_line=(f"{MATCHED}; J2 price=110 net=66000 replaces=J; affirm J2", ""),
)
def test_an_automatic_affirmation_overrides_no_stated_figure(text, expected):
    assert describe_conflicts(text) == expected


def test_only_a_further_change_of_a_stated_figure_needs_a_new_answer():
    held = f"{ALLOCATED}; {REPRICED}; affirm S2"
    for later, position in (("price=110 net=66900", 5), ("price=120", 7)):
        [conflict] = list_conflicts(f"{held}; S3 {later} replaces=S2; affirm S3")
        assert conflict.position == position


def test_an_added_fund_has_no_stated_figures():
    [conflict] = list_conflicts("J; S A:600 C:70; affirm S J")
    assert (conflict.agreed.line.fund, conflict.stated) == ("C", None)


OVERRULED = "J; J2 B:400; S A:6000 B:400; affirm S J J2"
ACCEPTED = "J3 B:300 replaces=J2 request; S2 A:6000 B:300; match S2 J J3"


@deals(
    a_quantity=(f"{OVERRULED}; {ACCEPTED}", OTHER),
    a_price=("J; S price=110; affirm S J; S2 price=110 replaces=S; match S2 J", OTHER),
    a_deliberate_affirmation=(f"{OVERRULED} deliberate; {ACCEPTED}", f"{OTHER} answer"),
    a_users=(f"{OVERRULED} staff; {ACCEPTED}", ""),
    a_user_has_accepted_it_since=(f"{OVERRULED}; affirm S J J2 staff; {ACCEPTED}", ""),
    the_matching_has_compared_a_later_line=(f"{OVERRULED}; J4 A:5999 replaces=J; match S J4 J2", ""),
)
def test_affirmed_figures_never_become_the_firms_own(text, expected):
    """The last record names the allocation, but no longer the affirmation that has overruled it."""
    assert describe_conflicts(text) == expected


BY_FUND = "J A:600 B:400; S; S2 B:400; S9 A:600 B:400 reply; match S9 S S2 J"
REBOOKED = f"{BY_FUND}; cancel S2 request; S3 B:400 net=40500 request; refuse S3 reply"
REFUSED = "refused broker show"


@deals(
    the_cancellation_is_still_pending=(REBOOKED, REFUSED),
    it_is_then_accepted=(f"{REBOOKED}; consent S", REFUSED),
    another_fund_is_rebooked_meanwhile=(f"{REBOOKED}; S4 net=60500 replaces=S request; consent S4", REFUSED),
    the_fund_is_rebooked_again=(f"{REBOOKED}; consent S; S4 B:400 request", ""),
    the_counterparty_states_the_fund=(f"{REBOOKED}; consent S; J2 B:400 request", REFUSED),
    only_the_counterparty_had_asked_for_it=(
        f"{BY_FUND}; J2 B:500 request; S3 net=60500 replaces=S request; refuse S3 reply; consent S3",
        "",
    ),
)
def test_a_refused_rebooking_is_shown_after_its_fund_has_left(text, expected):
    assert {*describe_conflicts(text).split(", ")} == {expected}


@table(
    "text, expected",
    {
        "by the pairing": ("J A:500; S; affirm S J; J2 A:3000", [("J", True), ("J2", False)]),
        "by the order": ("J A:500 order=O1; S order=O1; affirm S; J2 A:3000", [("J", True), ("J2", False)]),
        "as a correction": (
            f"{AFFIRMED}; J; J2 A:500 replaces=J; J3 A:400 replaces=J2",
            [("J3", True), ("J", True)],
        ),
        "two that later trades have taken": (
            f"J A:500; J2 A:400; {AFFIRMED}; S2 A:500; match S2 J T2; S3 A:400; match S3 J2 T3",
            [("J", False), ("J2", False)],
        ),
    },
)
def test_every_message_is_listed_and_those_tied_to_the_trade_come_first(text, expected):
    assert [(one.reference, one.is_tied) for one in list_conflicts(text, "T1")] == expected


GIVEN_UP = f"{MATCHED}; cancel J request; end"
REVIVED = f"{GIVEN_UP}; S2 price=110; affirm S2 T2"


@deals(
    another_price=(REVIVED, "cancelled J T2"),
    ten_times_the_shares=(f"{GIVEN_UP}; S2 A:6000; affirm S2 T2", "cancelled J T2"),
    a_link_without_the_setting=(f"{REVIVED} undeclared", "cancelled J show T2"),
    a_deliberate_affirmation=(f"{REVIVED} deliberate", "cancelled J show T2"),
    a_users=(f"{REVIVED} staff", ""),
    the_firm_allocates_it=(f"{REVIVED}; J2 price=110", ""),
    it_has_and_then_consents=(
        f"{GIVEN_UP}; J2 price=110; S2 price=110; affirm S2 J2 T2 undeclared;"
        f" S3 price=120 replaces=S2; affirm S3 T2 undeclared",
        "",
    ),
    it_followed_the_broker=(f"{MATCHED}; cancel J ends; S2 price=110; affirm S2 T2", ""),
    it_was_affirmed_before=(f"{MATCHED}; S2 price=110; affirm S2 T2; cancel J request; end", ""),
    another_order=(
        "J order=O1; S; match S J; cancel J request; end; S2 price=110 order=O2; affirm S2 T2",
        "",
    ),
    a_sale=(f"{GIVEN_UP}; S2 price=110 sell; affirm S2 T2", ""),
    the_broker_had_cancelled=(f"{MATCHED}; cancel S request; end; J2 price=110; affirm J2 T2", ""),
)
def test_an_affirmation_never_overrules_the_firms_cancellation_in_silence(text, expected):
    assert describe_conflicts(text) == expected
