"""The conflicts of a trade with lines that a firm has withdrawn, with a model-written row for each clause.

`journal_notation` explains the texts. A row expects the conflicts' causes and messages, or "" for none.
"""

from journal_notation import AFFIRMED, ALLOCATED, MATCHED, OTHER, REPRICED, deals, describe_conflicts


@deals(
    cancelled=("J; S; cancel J; affirm S", "cancelled J"),
    cancelled_and_rebooked=("J; S; cancel J; J2; affirm S", ""),
    replaced=("J; S; J2 A:500 replaces=J; affirm S", "other_figures J2, replaced J"),
    replaced_into_another_deal=("J A:500; S; J2 sony replaces=J; affirm S", "replaced J"),
    replaced_by_a_notice=("S; J net=60000; N replaces=S; match J", ""),
    a_paired_line=(f"{ALLOCATED}; cancel J stands", "cancelled J"),
    one_fund_is_cancelled=("J A:600 B:400; S A:600 B:400; cancel J fund=B; affirm S", "cancelled J"),
    only_its_author_ends_a_line=(f"{AFFIRMED}; J replaces=S", ""),
    by_its_first_reference=("J A:500; J2 replaces=J; cancel J; S; affirm S", "cancelled J2"),
    replaced_by_its_first_reference=(
        f"J A:400; J2 A:500 replaces=J; J3 A:300 replaces=J; {AFFIRMED}",
        "other_figures J3",
    ),
    a_version_about_other_funds_stays=(
        f"J C:400; J2 A:500 replaces=J; J3 C:70 price=90 replaces=J; {AFFIRMED}",
        "other_figures J2",
    ),
    a_version_in_force_is_cancelled_alone=(
        f"J C:400; J2 A:500 replaces=J; J3 C:70 price=90 replaces=J; cancel J3; {AFFIRMED}",
        "other_figures J2",
    ),
    a_rebooking_is_no_version=(f"J A:400; J2 A:500 cancels=J; cancel J; {AFFIRMED}", "other_figures J2"),
    the_trade_has_changed_since=(
        f"{MATCHED}; J2 A:500 replaces=J request; S2 A:500 replaces=S; match S2 J2",
        "",
    ),
    the_trade_had_changed_before=(
        f"{AFFIRMED}; {REPRICED}; match S2; J price=110; J2 C:70 price=90 replaces=J",
        "replaced J",
    ),
    the_fund_has_left_and_returned=(
        "J A:600 B:400; S A:600 B:400; match S J; cancel J fund=B request; S2 replaces=S; match S2;"
        " S3 A:600 B:400 replaces=S2; match S3",
        "",
    ),
    the_fund_joins_after_its_cancellation=(
        f"{AFFIRMED}; J B:400; cancel J; S2 A:600 B:400 replaces=S; affirm S2",
        "cancelled J",
    ),
    amended_and_amended_back=(
        f"{MATCHED}; J2 A:500 net=50000 replaces=J request; match J2; S2 replaces=S request; consent S2",
        "",
    ),
    other_figures_of_the_order=("J A:500 order=O1; cancel J; S order=O1; affirm S", "cancelled J"),
    other_figures_that_were_paired=(f"J A:500 stands; cancel J; {AFFIRMED}", "cancelled J"),
    other_figures_before_the_confirmation=(f"J A:500; cancel J; {AFFIRMED}", "cancelled J"),
    other_figures_after_it=("J A:500; S; cancel J; affirm S", "cancelled J"),
    another_fund_at_the_price=("J C:600; S; cancel J; affirm S", "cancelled J"),
    another_fund_in_time=(f"J C:600; cancel J; {AFFIRMED}", ""),
    nothing_in_common=("J C:70 price=90; S; cancel J; affirm S", ""),
    other_figures_that_are_rebooked=("J A:500; S; cancel J; J2 A:400; affirm S J2", "other_figures J2"),
    a_late_line_with_the_quantity=(f"{AFFIRMED}; J price=90; cancel J", "cancelled J"),
    a_late_line_with_the_price=(f"{AFFIRMED}; J A:70; cancel J", "cancelled J"),
    the_funds_next_order=(f"{AFFIRMED}; J A:70 price=90; cancel J", ""),
    a_user_gives_up_other_charges=("J net=60600; S; cancel J; affirm S staff", ""),
    that_outlasts_an_amendment=(
        "J net=60600; S; cancel J; affirm S staff; S2 net=60300 replaces=S; match S2",
        "",
    ),
    a_system_does_not=("J net=60600; S; cancel J; affirm S deliberate", "cancelled J"),
    the_user_affirmed_before=("J net=60600; S; affirm S staff; cancel J", "cancelled J"),
    the_charges_were_equal=("J net=60000; S; cancel J; affirm S staff", "cancelled J"),
    no_charges_were_stated=("J; S; cancel J; affirm S staff", "cancelled J"),
    one_funds_charges_differed=("J A:600 B:400 net=60600; S A:600 B:400; cancel J; affirm S staff", ""),
    the_quantity_differed_too=("J A:500 net=50500; S; cancel J; affirm S staff", "cancelled J"),
    the_fund_differed_too=("J C:600 net=60600; S; cancel J; affirm S staff", "cancelled J"),
    the_broker_has_cancelled_them=("S2 net=60600; J net=60000; cancel S2; affirm J staff", "cancelled S2"),
    the_charges_were_replaced=("J net=60600; S; J2 C:70 price=90 replaces=J; affirm S staff", "replaced J"),
)
def test_a_withdrawn_line_speaks_against_its_fund(text, expected):
    assert describe_conflicts(text) == expected


@deals(
    the_firm_had_asked_to_cancel=(
        f"{MATCHED}; cancel J request; end; S2 net=60600; affirm S2 T2",
        "cancelled J T2",
    ),
    it_followed_and_nothing_changes=(f"{MATCHED}; cancel J ends; S2; affirm S2 T2", "cancelled J T2"),
    it_followed_a_rebooking=(f"{MATCHED}; cancel J ends; S2 net=60600; affirm S2 T2", ""),
    an_equal_slice_is_cancelled_later=(f"{MATCHED}; S2; affirm S2 T2; cancel J request; end", ""),
    the_line_was_replaced=(
        f"{MATCHED}; J2 C:70 price=90 replaces=J request; end; S2; affirm S2 T2",
        "replaced J T2",
    ),
    a_contradicted_trade_is_repeated=(
        "J A:500; S; affirm S J; cancel J request; end; S2; affirm S2 T2",
        "cancelled J T2",
    ),
    it_is_repeated_as_a_sale=("J A:500; S; affirm S J; cancel J request; end; S2 sell; affirm S2 T2", ""),
    an_amended_trade_is_repeated=(
        f"{MATCHED}; {REPRICED}; consent S2; cancel J request; end; S3 price=110; affirm S3 T2",
        "cancelled J T2",
    ),
    a_rebooked_price=(f"{ALLOCATED}; end; S2 price=110; affirm S2 T2 deliberate", ""),
    a_rebooked_side=(f"{ALLOCATED}; end; S2 sell; affirm S2 T2", f"{OTHER} T2"),
    a_user_affirms_that_side=(f"{ALLOCATED}; end; S2 sell; affirm S2 T2 staff", ""),
    nobody_affirms_it=(f"{ALLOCATED}; end; S2 sell; match S2 T2", ""),
    it_was_affirmed_before_the_cancelled_trade=(f"S2 sell; affirm S2 T2; {ALLOCATED}; end", ""),
    the_brokers_line_ends_with_its_trade=(f"{AFFIRMED}; end; J sell net=60000; affirm J T2", ""),
    the_other_trade_has_no_record=(f"J A:500 ends T2; {AFFIRMED}", ""),
    a_held_trade_is_repeated=("J A:500; S; affirm S J; end; S2; affirm S2 T2", f"{OTHER} T2"),
    only_one_of_its_funds_is=("J A:500; S A:600 B:400; affirm S J; end; S2; affirm S2 T2", f"{OTHER} T2"),
    it_is_rebooked_under_its_order=(
        "J A:500 order=O1; S; affirm S J; end; S2 A:400 order=O1; affirm S2 T2",
        f"{OTHER} T2",
    ),
    it_is_rebooked_as_allocated=("J A:500 order=O1; S; affirm S J; end; S2 A:500 order=O1; affirm S2 T2", ""),
    an_unrelated_trade_follows=("J A:500; S; affirm S J; end; S2 A:400; affirm S2 T2", ""),
)
def test_a_cancelled_trades_line_and_a_later_trade(text, expected):
    assert describe_conflicts(text) == expected


BOTH = "J A:700 B:300; S A:700 B:300; affirm S J"
DROPPED = f"{BOTH}; J2 A:700 replaces=J request; match J2"
AGAIN = "S2 B:300; affirm S2 T2"
FOLLOWED = f"{BOTH}; cancel S fund=B request; S3 A:700; match S3 J; cancel J fund=B stands"


@deals(
    by_a_replacement=(f"{DROPPED}; {AGAIN}", "replaced J T2"),
    with_other_figures=(f"{DROPPED}; S2 B:70 price=90; affirm S2 T2", "replaced J T2"),
    the_allocation_is_cited=(f"{DROPPED}; S2 B:300 cites=J; affirm S2 T2", "replaced J T2"),
    a_link_without_the_setting=(f"{DROPPED}; {AGAIN} undeclared", "replaced J show T2"),
    a_user_affirms=(f"{DROPPED}; {AGAIN} staff", ""),
    moved_to_another_fund=(f"{BOTH}; J2 A:700 C:300 replaces=J request; match J2; {AGAIN}", "replaced J T2"),
    by_both_firms_cancellations=(
        f"{BOTH}; cancel J fund=B request; S3 A:700 replaces=S; match S3 J; S2 B:300 net=30009; affirm S2 T2",
        "cancelled J T2",
    ),
    the_same_order=(
        f"{BOTH}; J2 A:700 order=O1 replaces=J request; match J2; S2 B:300 order=O1; affirm S2 T2",
        "replaced J T2",
    ),
    another_order=(
        "J A:700 B:300 order=O1; S A:700 B:300; affirm S J; J2 A:700 replaces=J request; match J2;"
        " S2 B:300 order=O2; affirm S2 T2",
        "",
    ),
    a_further_block_with_its_allocation=(f"{DROPPED}; J3 B:300; S2 B:300; affirm S2 J3 T2", ""),
    its_allocation_follows=(f"{DROPPED}; {AGAIN}; J3 B:300", ""),
    the_fund_that_was_kept=(f"{DROPPED}; S2 A:70; affirm S2 T2", ""),
    it_was_affirmed_before=(f"{BOTH}; {AGAIN}; J2 A:700 replaces=J request; match J2", ""),
    the_request_is_pending=(f"{BOTH}; J2 A:700 replaces=J request; {AGAIN}", ""),
    it_followed_and_nothing_changes=(f"{FOLLOWED}; {AGAIN}", "cancelled J T2"),
    it_followed_a_rebooking=(f"{FOLLOWED}; S2 B:300 net=30009; affirm S2 T2", ""),
    it_followed_with_a_new_allocation=(
        f"{BOTH}; S3 A:700 replaces=S; match S3; J2 A:700 replaces=J stands; S2 B:300 price=90; affirm S2 T2",
        "replaced J T2",
    ),
)
def test_a_dropped_fund_does_not_return_as_a_further_trade(text, expected):
    assert describe_conflicts(text) == expected


CANCELLED = "J A:700 B:300; cancel J"
LATE = "S A:700 price=101; affirm S"


@deals(
    another_price=(f"{CANCELLED}; {LATE}", "cancelled J"),
    another_split=(f"{CANCELLED}; S A:600 B:400; affirm S", "cancelled J, cancelled J"),
    a_deliberate_affirmation=(f"{CANCELLED}; {LATE} deliberate", "cancelled J show"),
    a_user_affirms=(f"{CANCELLED}; {LATE} staff", ""),
    a_systems_consent_has_no_position=(f"{CANCELLED}; {LATE} at=0", "cancelled J"),
    another_fund=(f"{CANCELLED}; S C:700; affirm S", ""),
    a_sale=(f"{CANCELLED}; S A:700 price=101 sell; affirm S", ""),
    another_order=("J order=O1; cancel J; S price=101 order=O2; affirm S", ""),
    corrected_by_cancel_and_new=(f"{CANCELLED}; J2 A:700 price=101; {LATE} J2", ""),
    the_new_one_came_first=(f"J; J2 A:500; cancel J; {LATE} deliberate", "other_figures J2 answer"),
    the_new_one_is_cancelled_too=(f"{CANCELLED}; J2 A:500; cancel J2; {LATE}", "cancelled J2"),
    the_new_one_has_its_trade=(f"{CANCELLED}; J2 A:500; S2 A:500; match S2 J2 T2; {LATE}", ""),
    the_new_one_is_another_orders=(
        f"{CANCELLED}; J2 order=O2; S A:700 price=101 order=O1; affirm S",
        "cancelled J",
    ),
    an_earlier_block_has_the_fund=(f"J2; S2; match S2 J2 T2; {CANCELLED}; {LATE}", "cancelled J"),
    a_disputed_fund_is_rebooked=(
        "J C:600; S; affirm S J; cancel J request; end; S2 price=110; affirm S2 T2",
        "cancelled J T2",
    ),
)
def test_a_cancelled_allocation_speaks_against_its_funds_with_any_figures(text, expected):
    assert describe_conflicts(text) == expected
