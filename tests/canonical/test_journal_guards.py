"""The conflicts of a trade with a firm's own messages, with a model-written row for each clause.

`journal_notation` explains the texts. Most rows expect the conflicts' causes and messages, or "" for none.
"""

from decimal import Decimal

from journal_notation import (
    AFFIRMED,
    ALLOCATED,
    MATCHED,
    OTHER,
    REDUCED,
    REPRICED,
    deals,
    describe_conflicts,
)
from scenes.tooling.named_rows import table

TWO_PRICES = "S A:600@99 B:400@101.5; affirm S"  # 100 on average


@table(
    "currency, rules, excess, is_held",
    {
        "equal yen": ("JPY", "exact", "0", False),
        "two yen more": ("JPY", "exact", "2", False),
        "three yen more": ("JPY", "exact", "3", True),
        "two yen less": ("JPY", "exact", "-2", False),
        "three yen less": ("JPY", "exact", "-3", True),
        "two cents more": ("USD", "exact", "0.02", False),
        "three cents more": ("USD", "exact", "0.03", True),
        "a dollar and a half more": ("USD", "exact", "1.50", True),
        "two euro cents less": ("EUR", "exact", "-0.02", False),
        "three euro cents less": ("EUR", "exact", "-0.03", True),
        "two fils more": ("KWD", "exact", "0.002", False),
        "three fils more": ("KWD", "exact", "0.003", True),
        "two units of an unknown currency": ("ZZZ", "exact", "2", False),
        "three units of it": ("ZZZ", "exact", "3", True),
        "five yen are tolerated and two rounded": ("JPY", "net", "-7", False),
        "a yen beyond both": ("JPY", "net", "-8", True),
        "five euros are tolerated and two cents rounded": ("EUR", "net", "-5.02", False),
        "a cent beyond both": ("EUR", "net", "-5.03", True),
        "the tolerance has a direction": ("USD", "net", "0.03", True),
    },
)
def test_a_net_amount_may_differ_by_two_minor_units_and_the_tolerance(currency, rules, excess, is_held):
    """excess: of the investor's amount over the broker's. Either firm may be the one that states it late."""
    investors, brokers = f"J {currency} net={600 * 100 + Decimal(excess)}", f"S {currency}"
    late_investor = describe_conflicts(f"rules {rules}; {brokers}; affirm S; {investors}")
    late_broker = describe_conflicts(f"rules {rules}; {investors}; match J; {brokers}")
    assert (late_investor, late_broker) == (("other_amount J", "other_amount S") if is_held else ("", ""))


@deals(
    silence=(AFFIRMED, ""),
    equal_figures=(f"{AFFIRMED}; J", ""),
    another_quantity=(f"{AFFIRMED}; J A:500", OTHER),
    another_settlement_date=(f"{AFFIRMED}; J later", OTHER),
    euros_for_dollars=("S USD; affirm S; J EUR", OTHER),
    a_cent_more=("S USD; affirm S; J USD price=100.01", OTHER),
    a_cent_less=("S EUR; affirm S; J EUR price=99.99", OTHER),
    the_agreed_price_is_rounded=("S USD; affirm S; J USD price=100.009", ""),
    the_stated_price_is_rounded=("S USD price=100.009; affirm S; J USD", ""),
    another_price_with_an_equal_amount=("S USD; affirm S; J USD price=100.11 net=60000", ""),
    another_price_with_a_higher_amount=("S USD; affirm S; J USD price=100.11 net=60000.01", OTHER),
    another_price_with_a_lower_amount=("S USD; affirm S; J USD price=100.11 net=59999.99", OTHER),
    the_blocks_average=(f"{TWO_PRICES}; J A:600 B:400", ""),
    the_average_as_a_funds_own_price=(f"{TWO_PRICES}; J A:600@100 B:400", OTHER),
    the_funds_price_as_the_blocks=(f"{TWO_PRICES}; J price=99", ""),
    a_tolerated_block_price=(f"rules block_price; {AFFIRMED}; J price=95", ""),
    beyond_that_tolerance=(f"rules block_price; {AFFIRMED}; J price=94.99", OTHER),
    it_is_not_the_funds_tolerance=(f"rules block_price; {AFFIRMED}; J A:600@95", OTHER),
    a_tolerated_fund_price=(f"rules fund_price; {AFFIRMED}; J A:600@95", ""),
    prices_are_not_compared=(f"rules any_price; {AFFIRMED}; J price=1", ""),
    a_tolerated_quantity=("rules quantity; J A:595; S; affirm S J", ""),
    one_share_beyond_it=("rules quantity; J A:594; S; affirm S J", OTHER),
    the_matching_has_compared_it=("J A:500; S; match S J", ""),
    a_user_has_compared_it=("J A:500; S; affirm S J staff", ""),
    a_system_has_overruled_it=("J A:500; S; affirm S J", OTHER),
    an_affirmation_overrules_no_broker=("S A:500; J net=60000; affirm J S", ""),
    the_brokers_own_line=("J net=60000; match J; S A:500", "other_figures S"),
    a_cancelled_trade=(f"{AFFIRMED}; J A:500; end", ""),
    a_trade_that_is_agreed_again=(f"{AFFIRMED}; J A:500; end; affirm S", OTHER),
    a_trade_without_a_record=("J A:500 stands; S", ""),
)
def test_a_line_must_have_the_agreed_figures(text, expected):
    assert describe_conflicts(text) == expected


@deals(
    one_line_backs_one_trade=(f"{AFFIRMED}; S2; affirm S2 T2; J; J2 A:500", "other_figures J2 T2"),
    a_trade_takes_its_own_line=(f"{AFFIRMED}; J; S2; match S2 J T2; J2 A:500", "other_figures J2"),
    a_backed_fund_ignores_other_lines=(f"{AFFIRMED}; J; J2 A:500", ""),
    it_takes_no_second_line=(f"{AFFIRMED}; J; J2 net=60600", ""),
    equal_amounts_go_first=(f"{AFFIRMED}; S2 net=60600; affirm S2 T2; J net=60600; J2 net=60000", ""),
    a_line_of_another_order=("S order=O1; affirm S; J order=O2; J2 A:500", "other_figures J2"),
    two_lines_add_up=(f"{AFFIRMED}; J A:200@98; J2 A:400@101", ""),
    but_not_to_the_price=(f"{AFFIRMED}; J A:200@98; J2 A:400@102", f"other_figures J2, {OTHER}"),
    but_one_is_cancelled=(f"{AFFIRMED}; J A:200@98; J2 A:400@101; cancel J2", OTHER),
    but_one_is_of_another_order=("S order=O1; affirm S; J A:200; J2 A:400 order=O2", OTHER),
    but_one_is_another_trades=(f"{AFFIRMED}; J A:200; J2 A:400; S2 A:400; match S2 J2 T2", OTHER),
    two_paired_lines_add_up=("J A:200@98; J2 A:400@101; S; affirm S J J2", ""),
    one_line_for_two_trades=("S A:200@98; affirm S; S2 A:400@101; affirm S2 T2; J", ""),
    it_names_the_order_of_one=("S A:200 order=O1; affirm S; S2 A:400 order=O2; affirm S2 T2; J order=O1", ""),
    three_lines_for_two_trades=("S A:250; affirm S; S2 A:350; affirm S2 T2; J A:100; J2 A:200; J3 A:300", ""),
    two_other_lines_for_two_trades=(
        "S A:250; affirm S; S2 A:350; affirm S2 T2; J A:200; J2 A:400",
        f"other_figures J2, other_figures J2 T2, {OTHER}, {OTHER} T2",
    ),
    a_part_has_no_comparable_amount=(f"{AFFIRMED}; J A:200 net=20000; J2 A:400 net=40000", ""),
    a_paired_line_ends_by_consent=(f"{MATCHED}; {REPRICED}; consent S2", ""),
    an_unpaired_line_does_too=(f"{AFFIRMED}; J; {REPRICED}; consent S2", ""),
    but_only_one=(f"{AFFIRMED}; J; J2; {REPRICED}; consent S2; cancel J", "cancelled J, other_figures J2"),
    one_for_two_equal_revisions=(
        f"{AFFIRMED}; J; J2; affirm S; {REPRICED}; consent S2; cancel J",
        "cancelled J, other_figures J2",
    ),
    none_beside_a_compared_line=(
        f"J A:500; S; match S J; J2; {REPRICED}; consent S2; cancel J",
        "cancelled J, other_figures J2",
    ),
    but_not_a_later_one=(f"{AFFIRMED}; {REPRICED}; consent S2; J", OTHER),
    an_unpaired_line_ends_with_its_trade=(f"{AFFIRMED}; J; end; S2 price=110; match S2 T2", ""),
    a_second_end_does_not_move_the_first=(
        f"{AFFIRMED}; end; J; end; S2 price=110; match S2 T2",
        f"{OTHER} T2",
    ),
    an_agreed_line_supersedes_an_earlier_one=(
        "J A:500 stands; J2; S; match S J2; S2 price=110 replaces=S request; consent S2",
        "",
    ),
    but_no_later_one=(f"{MATCHED}; J2 A:500 stands; {REPRICED}; consent S2", "other_figures J2"),
    a_repeated_confirmation=(f"{MATCHED}; S2 reply; J2 A:500 net=50000 replaces=J request; match J2", ""),
    an_equal_one_that_repeats_nothing=(
        f"{MATCHED}; S2 reply; S3; J2 A:500 net=50000; match J2 T2",
        "other_figures S3 T2",
    ),
    a_withdrawn_line_counts_once=(f"J; cancel J; {AFFIRMED}; S2; affirm S2 T2", "cancelled J"),
    the_last_withdrawn_line_counts=(
        f"J; J2; cancel J; cancel J2; {AFFIRMED}; S2; affirm S2 T2",
        "cancelled J T2, cancelled J2",
    ),
)
def test_each_line_stands_for_one_trade(text, expected):
    assert describe_conflicts(text) == expected


@deals(
    the_same_fund=(f"{AFFIRMED}; J A:70 price=90", OTHER),
    the_same_price=(f"{AFFIRMED}; J C:70", OTHER),
    one_of_its_prices=(f"{TWO_PRICES}; J C:70@99 D:30@90", f"{OTHER}, {OTHER}"),
    one_of_its_funds=(f"{AFFIRMED}; J A:70 C:30 price=90", OTHER),
    only_the_quantity=(f"{AFFIRMED}; J C:600 price=90", ""),
    only_the_order=("S order=O1; affirm S; J C:70 price=90 order=O1", OTHER),
    only_the_cited_allocation=("J C:70 price=90; S cites=J; affirm S", OTHER),
    only_the_pairing=("J C:70 price=90; S; affirm S J", OTHER),
    only_the_matchings_reply=(f"{AFFIRMED}; J C:70 price=90 reply", OTHER),
    another_order=("S order=O1; affirm S; J A:500 order=O2", ""),
    another_order_that_is_cited=("J A:500 order=O2; S order=O1 cites=J; affirm S", OTHER),
    another_order_that_is_paired=("J A:500 order=O2; S order=O1; affirm S J", OTHER),
    another_order_that_is_answered=("S order=O1; affirm S; J A:500 order=O2 reply", OTHER),
    only_the_line_has_an_order=(f"{AFFIRMED}; J A:500 order=O2", OTHER),
    only_the_trade_has_one=("S order=O1; affirm S; J A:500", OTHER),
    another_security=(f"{AFFIRMED}; J sony", ""),
    another_trade_date=(f"{AFFIRMED}; J yesterday", ""),
    a_sale_of_the_fund_and_quantity=(f"{AFFIRMED}; J sell", OTHER),
    a_sale_of_another_quantity=(f"{AFFIRMED}; J A:500 sell", ""),
    a_sale_for_another_fund=(f"{AFFIRMED}; J C:600 sell", ""),
    a_line_of_the_trades_other_fund=("S A:600 B:400; affirm S; J B:500", OTHER),
    another_fund_that_was_agreed=(f"J C:70; S2 C:70; match S2 J T2; end T2; {AFFIRMED}", ""),
    its_agreed_sale_of_the_same_order=(
        "J C:70 sell order=O1; S2 C:70 sell; match S2 J T2; end T2; S order=O1; affirm S",
        "",
    ),
    a_line_that_was_never_agreed_is_no_consent=(
        f"J A:500; S; affirm S J; {REPRICED}; consent S2; J2 A:400",
        f"{OTHER}, other_figures J2",
    ),
    the_next_slice_after_a_consent=(f"{MATCHED}; J2 A:500; {REPRICED}; consent S2", ""),
    an_answered_line_after_a_consent=(
        f"{MATCHED}; {REPRICED}; consent S2; J2 A:500 reply",
        "other_figures J2",
    ),
    a_consent_for_only_one_fund=(
        "J; S A:600 B:400; match S J; J2 A:500; S2 A:600 B:400 price=110 replaces=S request; consent S2",
        "other_figures J2",
    ),
    a_second_consent=(
        f"{MATCHED}; J2 A:500; S2 A:600 B:400 replaces=S; match S2; S3 price=110 replaces=S2; match S3",
        "",
    ),
    one_backed_fund_is_no_consent=("S A:600 B:400; affirm S; J; J2 B:500", "other_figures J2"),
)
def test_a_line_with_other_figures_counts_only_if_it_may_mean_the_trade(text, expected):
    assert describe_conflicts(text) == expected


@deals(
    the_same_fund=(f"J A:500; {AFFIRMED}; S2 A:500; match S2 J T2", OTHER),
    the_same_quantity_and_price=(f"J C:600; {AFFIRMED}; S2 C:600; match S2 J T2", OTHER),
    after_an_unrelated_line=(f"J2 C:70 price=90; J A:500; {AFFIRMED}; S2 A:500; match S2 J T2", OTHER),
    two_such_lines=(f"J A:500 C:600; {AFFIRMED}; S2 A:500 C:600; match S2 J T2", OTHER),
    only_the_same_quantity=(f"J C:600 price=90; {AFFIRMED}; S2 C:600 price=90; match S2 J T2", ""),
    a_sale_of_the_fund=(f"J A:500 sell; {AFFIRMED}; S2 A:500 sell; match S2 J T2", ""),
    only_the_same_price=(f"J C:70; {AFFIRMED}; S2 C:70; match S2 J T2", ""),
    another_order=("J A:500 order=O2; S order=O1; affirm S; S2 A:500; match S2 J T2", ""),
    it_came_after_the_agreement=(f"{AFFIRMED}; J A:500; S2 A:500; match S2 J T2", ""),
    it_was_taken_before=(f"J A:500; S2 A:500; match S2 J T2; {AFFIRMED}", ""),
    the_later_trade_is_cancelled=(f"J A:500; {AFFIRMED}; S2 A:500; match S2 J T2; end T2", ""),
    the_firm_has_stated_this_trade_too=(
        "J A:500; J2 B:400; S A:600 B:400; affirm S J2 deliberate; S2 A:500; match S2 J T2",
        "",
    ),
)
def test_an_open_line_still_counts_after_a_later_trade_has_taken_it(text, expected):
    assert describe_conflicts(text) == expected


@deals(
    a_deliberate_affirmation=("J A:500; S; affirm S deliberate", f"{OTHER} answer"),
    an_undeclared_one=("J A:500; S; affirm S undeclared", f"{OTHER} show"),
    an_automatic_one=("J A:500; S; affirm S", OTHER),
    a_user_has_not_seen_the_line=("J A:500; S; affirm S staff", OTHER),
    another_side=("J sell; S; affirm S J deliberate", OTHER),
    another_security=("J sony; S; affirm S J deliberate", OTHER),
    the_line_came_later=("S; affirm S deliberate; J A:500", OTHER),
    the_brokers_line=("S A:500; J net=60000; affirm J deliberate", "other_figures S"),
    it_outlasts_an_amendment=(f"J A:500; S; affirm S deliberate; {REPRICED}; consent S2", f"{OTHER} answer"),
    a_first_line_after_the_confirmation=("S; J A:500; affirm S deliberate", f"{OTHER} answer"),
    a_crossed_correction=("J A:400; S; J2 A:500 replaces=J; affirm S deliberate", "other_figures J2"),
    a_crossed_rebooking=("J A:400; cancel J; S; J2 A:500; affirm S deliberate", "other_figures J2"),
    a_correction_in_time=("J A:400; J2 A:500 replaces=J; S; affirm S deliberate", "other_figures J2 answer"),
    it_changes_nothing=("J A:500; S; J2 A:500 replaces=J; affirm S deliberate", "other_figures J2 answer"),
    it_changes_only_the_currency=(
        "J A:500 USD; S; J2 A:500 replaces=J; affirm S deliberate",
        "other_figures J2",
    ),
    only_the_last_version_is_compared=(
        "J A:400; J2 A:500 replaces=J; S; J3 A:500 replaces=J2; affirm S deliberate",
        "other_figures J3 answer",
    ),
    it_brings_in_the_fund=("J C:500; S; J2 A:500 replaces=J; affirm S deliberate", "other_figures J2"),
    a_line_that_ends_later_is_not_corrected=(
        "J A:400; S; J2 A:500; affirm S deliberate; J3 C:70 price=90 replaces=J",
        "other_figures J2 answer",
    ),
    a_cancelled_trades_line_is_not_corrected=(
        "J A:400; S2 A:400; match S2 J T2; cancel J ends T2; S; J2 A:500; affirm S deliberate",
        "other_figures J2 answer",
    ),
    the_gravest_comes_first=(
        "J A:500; S; affirm S undeclared; J2 A:400; J3 A:300",
        f"other_figures J3, other_figures J2, {OTHER} show",
    ),
)
def test_the_effect_of_an_affirmation_of_other_figures(text, expected):
    assert describe_conflicts(text) == expected


@deals(
    other_charges_are_affirmed=("J net=60600; S; affirm S deliberate", ""),
    other_charges_are_matched=("S; match S; J net=60600; match S J", ""),
    no_amount_is_agreed=("J; match J; S", ""),
    they_come_between_affirmation_and_agreement=("S; N; J net=60600; affirm S at=2", "other_amount J"),
    they_come_after_the_affirmation=(f"{AFFIRMED}; J net=60600", "other_amount J"),
    they_come_before_an_agreement=("J net=60600; S; match S", ""),
    a_later_revision_repeats_the_fund=(f"{AFFIRMED}; J net=60600; affirm S", "other_amount J"),
    they_cross_the_affirmation=("J net=60000; S; J2 net=60600 replaces=J; affirm S", "other_amount J2"),
    the_amount_was_changed_by_consent=(f"{AFFIRMED}; J net=60000; S2 net=60600 replaces=S; match S2", ""),
    the_amount_was_agreed_since=(
        f"{AFFIRMED}; J net=60600; S2 net=60600 replaces=S; match S2; S3 replaces=S2; match S3",
        "",
    ),
    the_amount_in_force_is_changed_back=(
        f"{AFFIRMED}; S2 net=60600 replaces=S; match S2; J net=60600; S3 replaces=S2; match S3",
        "",
    ),
    an_amount_that_was_superseded=(
        f"{AFFIRMED}; S2 net=60600 replaces=S; match S2; J net=60000",
        "other_amount J",
    ),
    other_charges_before_an_amendment=(f"{AFFIRMED}; J net=60300; S2 net=60600 replaces=S; match S2", ""),
    the_last_own_line_counts=("J net=60000; S; affirm S J; J2 net=60600 stands", "other_amount J2"),
    the_agreed_account=(f"account 1; {AFFIRMED}; J account=1", ""),
    another_account=(f"account 1; {AFFIRMED}; J account=2", "other_account J"),
    no_stated_account=(f"account 1; {AFFIRMED}; J", ""),
    no_known_account=(f"{AFFIRMED}; J account=2", ""),
    the_record_supplies_the_account=("account 1; J account=2; S; affirm S J", ""),
    a_corrected_account=(f"{AFFIRMED}; J account=1; J2 account=2 replaces=J", "other_account J2"),
    corrected_to_the_agreed_account=(f"account 2; {AFFIRMED}; J account=1; J2 account=2 replaces=J", ""),
)
def test_the_amount_and_account_of_a_line_with_the_agreed_figures(text, expected):
    assert describe_conflicts(text) == expected


ASKED = f"{ALLOCATED}; J2 A:500 replaces=J request"


@deals(
    an_amended_price=(f"{ALLOCATED}; {REPRICED}; affirm S2 deliberate", ""),
    an_amended_side=(f"{ALLOCATED}; S2 sell replaces=S request; affirm S2", OTHER),
    a_user_affirms_it=(f"{ALLOCATED}; S2 sell replaces=S request; affirm S2 staff", ""),
    the_firm_consents_to_it=(f"{ALLOCATED}; S2 sell replaces=S request; consent S2", ""),
    the_brokers_side_is_amended=(f"{MATCHED}; J2 sell net=60000 replaces=J request; affirm J2", ""),
    a_new_fund_on_the_other_side=(f"{ALLOCATED}; S2 C:600 sell replaces=S request; affirm S2", OTHER),
    each_fund_names_its_own_line=(
        "J; J2 B:400; S A:600 B:400; affirm S J J2; S2 A:600 B:400 sell replaces=S; affirm S2",
        f"{OTHER}, other_figures J2",
    ),
    another_trades_side_is_amended=(f"{MATCHED}; S2; affirm S2 T2; S3 sell replaces=S2; affirm S3 T2", ""),
    a_new_fund=(f"{ALLOCATED}; S2 A:600 C:70 replaces=S request; affirm S2 deliberate", ""),
    a_new_fund_is_amended=(
        f"{ALLOCATED}; S2 replaces=S; affirm S2; S3 A:600 C:70 replaces=S2; affirm S3 deliberate",
        "",
    ),
    a_correction_back_is_crossed=(
        f"{MATCHED}; {REPRICED}; J2 replaces=J request; affirm S2",
        "other_figures J2",
    ),
    it_came_before_the_amendment=(f"{MATCHED}; J2 replaces=J stands; {REPRICED}; affirm S2 deliberate", ""),
    it_came_between_two_amendments=(
        f"{ALLOCATED}; {REPRICED}; affirm S2 deliberate; J2 replaces=J request;"
        f" S3 price=120 replaces=S2; affirm S3 deliberate",
        "",
    ),
    a_first_allocation_is_crossed=(f"{AFFIRMED}; {REPRICED}; J; affirm S2 deliberate", ""),
    the_request_was_taken_back=(f"{ASKED}; cancel J2 stands; {REDUCED}; affirm S2", OTHER),
    it_was_not_taken_back=(
        f"{ALLOCATED}; J2 A:500 request; {REDUCED}; affirm S2 deliberate; S3 A:400 replaces=S2;"
        f" affirm S3 deliberate",
        "",
    ),
    another_request_was=(f"{ASKED}; cancel J2 stands; {REPRICED}; affirm S2 deliberate", ""),
    it_was_corrected_back=(f"{ASKED}; J3 replaces=J2 request; {REDUCED}; affirm S2", "other_figures J3"),
    it_was_taken_back_before_another_revision=(
        f"{ASKED}; cancel J2 stands; S3 replaces=S; match S3; S2 A:500 replaces=S3 request;"
        f" affirm S2 deliberate",
        "",
    ),
    a_later_revision_leaves_the_fund=(
        f"{ASKED}; cancel J2 stands; {REDUCED}; affirm S2; S3 A:500 replaces=S2; affirm S3",
        OTHER,
    ),
    a_later_consent_ends_the_line=(
        f"{ASKED}; cancel J2 stands; {REDUCED}; affirm S2; S3 A:400 replaces=S2 request; consent S3",
        "",
    ),
)
def test_an_affirmed_amendment_is_consent_unless_the_firm_has_said_otherwise(text, expected):
    assert describe_conflicts(text) == expected


AMENDED = f"{MATCHED}; J2 A:500 replaces=J request"
REFUSED = "refused investor show"


@deals(
    a_pending_amendment=(AMENDED, ""),
    a_pending_cancellation=(f"{MATCHED}; cancel J request", ""),
    a_pending_addition=(f"{MATCHED}; J2 net=60600 request", ""),
    a_reply_leaves_it_pending=(f"{AMENDED}; S2 reply", ""),
    it_is_taken_back=(f"{AMENDED}; cancel J2 stands", ""),
    that_ends_the_whole_draft=(f"{AMENDED}; J3 A:400 replaces=J2 request; cancel J3 stands", ""),
    another_request_stays=(
        f"{AMENDED}; J3 C:70 request; cancel J3 request; {REPRICED}; affirm S2",
        "other_figures J2",
    ),
    one_fund_of_it_is_cancelled=(f"{AMENDED}; cancel J2 fund=A stands", "cancelled J2, replaced J"),
    an_affirmation_overrules_it=(
        f"{AMENDED}; S2 replaces=S request; affirm S2",
        "other_figures J2, replaced J",
    ),
    a_consent_gives_it_up=(f"{AMENDED}; S2 replaces=S request; consent S2", ""),
    but_not_without_an_agreement=(
        f"{AMENDED}; consent; S2 replaces=S request; affirm S2",
        "other_figures J2, replaced J",
    ),
    a_consent_keeps_the_counterpartys=(
        f"{MATCHED}; cancel S request; J2 net=60000 replaces=J request; consent J2",
        "cancelled S",
    ),
    a_record_names_it=(
        f"{MATCHED}; J2 replaces=J request; consent S J2; cancel J2 stands",
        "cancelled J2, replaced J",
    ),
    a_refused_amendment=(f"{AMENDED}; refuse J2", f"{REFUSED}, {REFUSED}"),
    while_another_is_pending=(f"{AMENDED}; {REPRICED}; refuse J2 request", f"{REFUSED}, {REFUSED}"),
    a_refused_cancellation=(f"{MATCHED}; cancel S request; refuse -S", "refused broker show"),
    a_refused_change_of_no_figure=(f"{MATCHED}; J2 replaces=J request; refuse J2", REFUSED),
    that_ends_with_an_amendment=(f"{MATCHED}; J2 replaces=J request; refuse J2; {REPRICED}; consent S2", ""),
    a_refusal_outlasts_an_amendment=(
        f"{MATCHED}; cancel J request; refuse -J; {REPRICED}; consent S2",
        REFUSED,
    ),
    the_amendment_meets_the_request=(f"{AMENDED}; refuse J2; {REDUCED}; consent S2", ""),
    a_new_request_ends_the_refusal=(f"{AMENDED}; refuse J2; J3 A:400 replaces=J2 request", ""),
    the_counterpartys_does_not=(f"{MATCHED}; cancel J request; refuse -J; {REPRICED}", REFUSED),
    nor_does_a_message_that_asks_nothing=(f"{MATCHED}; cancel J request; refuse -J; J2 stands", REFUSED),
    nor_does_a_consent=(f"{MATCHED}; cancel J request; refuse -J; {REPRICED}; consent", REFUSED),
    the_other_firms_request_is_not_refused=(
        f"{MATCHED}; cancel S request; cancel J request; refuse -J",
        f"cancelled S, {REFUSED}",
    ),
    a_refusal_in_a_cancelled_trade=(f"{AMENDED}; refuse J2; end", ""),
)
def test_a_request_counts_unless_it_is_pending_taken_back_or_refused(text, expected):
    assert describe_conflicts(text) == expected


@table("only, expected", {"all": (None, f"{OTHER}, {OTHER} T2"), "one": ("T2", f"{OTHER} T2")})
def test_one_trade_can_be_checked_alone(only, expected):
    assert describe_conflicts(f"{AFFIRMED}; S2; affirm S2 T2; J A:500", only) == expected
