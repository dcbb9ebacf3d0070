"""The guards of changes to an agreed trade. `guard_tables` explains the notation."""

from guard_tables import arrange, cases, decide, name_sides, open_handler, play

from canonical.contracts.matching.engine import (
    draft_gaps,
    implied_consent,
    pending,
    references,
    responses,
    twins,
)
from canonical.contracts.matching.engine.earlier import attribution as likeliest
from canonical.contracts.matching.engine.earlier import draft_claims
from canonical.message import Role


def find_draft(text: str) -> str:
    """Name the side whose draft the new message joins, and the message that it corrects there."""
    book = arrange(text)
    target = draft_claims.find_joined(book, book.statement(), open_handler(book)._try_out)
    if target is None:
        return ""
    return f"replaces {target.replaces}" if target.replaces else name_sides(target.side)


@cases(
    "report order=O1, cancel report requested whole & figures; report2 F3:1 F4:1 price=9 new",
    expect="",
    link=("report2 order=O1", "report"),
    fund=("report2 F1:1 F4:1", "report"),
    fund_of_another_order=("report2 F1:600 order=O2", ""),
    price=("report2 price=100", ""),
    quantity=("report2 F3:999 F4:1", ""),
    price_and_quantity=("report2 F3:999 F4:1 price=100", "report"),
    one_fund_at_the_price=("report2 F3:1 price=100", "report"),
    one_fund_at_one_of_the_prices=("report F1:600 F2:400@9; report2 F3:1", "report"),
    one_fund_at_another_price=("report2 F3:1", ""),
    one_fund_at_the_new_price=("report, single price=9 requested; single3 price=9 new", "report"),
    wanted=("figures, figures2 F3:1 F4:1 price=9 replaces=figures requested", "report"),
    notice_of_the_quantity=("notice price=9 new", "report"),
    notice_of_another_quantity=("notice 900 new", ""),
    awaited_elsewhere=("report2 order=O1; allocation F3:1 F4:1 price=9", ""),
    awaited_for_another_order=("report2 order=O1; allocation F3:1 F4:1 price=9 order=O2", "report"),
    awaited_in_another_deal=("report2 order=O1; allocation F3:1 F4:1 price=9 order=O1 sell", "report"),
    wanted_and_awaited=("figures, fund3 replaces=figures requested; fund4 F3:100; single3 new", "report"),
    repeats_another_trade=("report3 F3:100 & fund3 agreed; single3 new", ""),
    confirmed_in_another_trade=("total3 & fund3 agreed; single3 new", "report"),
    beside_an_open_report=("report3 F3:100; single3 new", "report"),
    beside_another_trade=("report3 F4:100 & fund4 agreed; single3 new", "report"),
)
def test_a_new_statement_rebooks_a_cancelled_trade(text, expected):
    assert find_draft(text) == expected


@cases(
    "single, single2, cancel single requested & allocation; "
    "single5 F1:600, single3, cancel2 single5 requested & allocation2 F1:600 F3:100; single6 F1:600 new",
    expect="unknown_reference",
    equal_trades=("single3 F2:400", "single"),
    both_cancelled=("cancel whole; cancel2 whole", "single"),
    one_cancelled=("cancel whole", "unknown_reference"),
    by_order=("single5 order=O1; single6 order=O1", "single5"),
    by_block=("single order=O1; single5 F1:1 order=O1 common=T; single6 order=O1 common=T", "single5"),
    by_line=("single F1:500", "single5"),
    by_quantity=("single F1:500; single6 price=101", "single5"),
)
def test_a_fund_that_fits_two_drafts(text, expected):
    assert decide(lambda: find_draft(text)) == expected


@cases(
    "single, single2 & allocation, allocation2 F1:500 F2:400 replaces=allocation requested; "
    "single3 F1:500 new",
    expect="replaces single",
    other_quantity=("single3 F1:501", ""),
    unchanged_fund=("single3 F2:400", ""),
    old_message_has_two_funds=("single F1:600 F4:100", ""),
    two_old_messages=("single2 F1:400@101", ""),
    old_message_is_a_report=("single absent, report F1:600", ""),
    no_replacement=("allocation2 replaces=none", ""),
    awaited_elsewhere=("fund F1:500", ""),
    added_fund=("allocation2 F1:600 F2:400 F3:100; single3 F3:100", "single"),
    both_sent_as_new=("allocation2 F3:100 replaces=none; single3 F3:100", ""),
)
def test_a_confirmation_follows_the_counterpartys_draft(text, expected):
    assert find_draft(text) == expected


@cases(
    "report order=O1 & figures, figures2 price=101 replaces=figures requested; "
    "report2 price=101 order=O1 new",
    expect="replaces report",
    no_link=("report2 order=none", ""),
    only_some_lines=("report2 F1:600", ""),
    old_message_is_single=("report absent, single order=O1", ""),
    beside_a_notice=("report, notice", "replaces report"),
)
def test_a_report_follows_the_counterpartys_draft(text, expected):
    assert find_draft(text) == expected


@cases(
    "report & fund common=T order=O1, fund2, fund3, cancel fund requested, cancel2 fund2 requested; "
    "allocation common=T new",
    expect="fund",
    block_and_order=("allocation order=O1", "fund"),
    only_the_order=("allocation common=none order=O1", ""),
    one_fund_still_stands=("cancel2 absent", ""),
    one_fund_is_new=("allocation F1:600 F4:400", ""),
    single_withdrawn_fund=("allocation F1:700 common=none", "fund"),
    single_new_fund=("allocation F4:100", "fund"),
    gap_is_filled=("fund, fund5 F5:1000 requested; allocation F4:100", ""),
    withdrawn_fund_returns=("fund, fund5 F5:1000 requested; allocation F1:600 common=none", "fund"),
)
def test_funds_fill_the_gap_of_a_draft(text, expected):
    assert find_draft(text) == expected


@cases(
    "single common=T, single2, single3, notice 1100, cancel single requested & allocation; "
    "single5 F1:600 new",
    expect="single",
    second_notice=("notice2 1100 new", ""),
    notice_is_cancelled=("cancel notice; notice2 1100 new", "single"),
    several_funds=("single, cancel2 single2 requested; report common=T new", ""),
    all_funds=("single3 absent; single, cancel2 single2 requested; report new", "single"),
    one_of_two_parts=("single2 F1:400@101", "single"),
)
def test_the_brokers_messages_fill_the_gap_of_a_draft(text, expected):
    assert find_draft(text) == expected


@cases(
    "report & fund; fund2",
    expect="fund2",
    paired=("notice & fund2", ""),
    once_agreed=("fund2 reopened", ""),
    other_quantity=("fund2 F2:300", ""),
    known_fund=("fund2 F1:600", ""),
    several_funds=("report F1:600 F2:400 F3:100; fund2 F2:400 F3:100", ""),
    only_the_first=("fund3 F2:400", "fund2"),
)
def test_open_funds_complete_a_draft(text, expected):
    book = arrange(f"{text}; report agreed")
    assert name_sides(*draft_claims.list_added_funds(book, book.pick("report fund"))) == expected


@cases(
    "report & figures; report, report2 replaces=report requested",
    expect="UNCHANGED",
    other_amount=("report2 F1:600+commission=61 F2:400", "PENDING"),
    tolerated_amount=("report2 F1:600+commission=61 F2:400; rules near_amounts", "PENDING"),
    same_tolerated_amount=(
        "figures F1:600; report F1:600+commission=61; report2 F1:600+commission=61; rules near_amounts",
        "UNCHANGED",
    ),
    moves_to_the_agreed_amount=("report F1:600+commission=61 F2:400; rules near_amounts", "UNCHANGED"),
    other_account=("report2 F1:600+broker_account=1 F2:400", "PENDING"),
    other_account_with_consent=("report2 F1:600+broker_account=1 F2:400 consented", "AGREED"),
    both_change=("report2 price=101; figures, figures2 price=101 replaces=figures requested", "AGREED"),
    both_change_differently=(
        "report2 price=101; figures, figures2 price=102 replaces=figures requested",
        "PENDING",
    ),
    both_remove_a_fund=("report2 F1:600; figures, figures2 F1:600 replaces=figures requested", "AGREED"),
    one_cancels=("report, cancel report2 requested", "PENDING"),
    both_cancel=("report, cancel report2 requested; figures, cancel2 figures requested", "CANCELLED"),
    one_cancels_and_one_amends=("figures, cancel figures requested", "PENDING"),
    ends_with_a_cancellation=("report, notice, cancel notice requested", "PENDING"),
)
def test_the_verdict_on_drafts(text, expected):
    book = arrange(text)
    assert open_handler(book).judge(book["report"], book.requests("report")).verdict.name == expected


@cases(
    "report F1:600+commission=61 & figures F1:600, figures2 F1:600+commission=61 replaces=figures requested",
    expect="AGREED",
    only_within_tolerance=("figures2 F1:600+commission=62", "PENDING"),
    with_consent=("figures2 F1:600+commission=62 consented", "AGREED"),
    with_another_account=("figures2 F1:600+commission=61+investor_account=1", "PENDING"),
    only_one_of_two_funds=(
        "report, single2, notice; figures F1:600 F2:400; figures2 F1:600+commission=61 F2:400+commission=41",
        "PENDING",
    ),
)
def test_one_firm_moves_to_the_amounts_of_the_other(text, expected):
    book = arrange(f"{text}; rules near_amounts")
    assert open_handler(book).judge(book["report"], book.requests("report")).verdict.name == expected


@cases(
    "notice 600, single, cancel single requested & figures F1:600, cancel2 figures requested",
    expect="CANCELLED",
    a_fund_is_left=("notice, single2", "PENDING"),
    states_the_block_anew=("notice, notice2 replaces=notice requested", "PENDING"),
    never_had_funds=("single absent; notice, notice2 600; cancel notice2", "PENDING"),
    no_allocation=("figures absent; cancel2 absent", "PENDING"),
)
def test_both_firms_have_withdrawn(text, expected):
    book = arrange(text)
    assert open_handler(book).judge(book["notice"], book.requests("notice")).verdict.name == expected


@cases(
    "report order=O1, cancel report requested, report2 price=101 consented & allocation",
    expect=True,
    same_quantity=("report2 F3:999 F4:1", True),
    same_order=("report2 F3:1 F4:1 order=O1", True),
    one_equal_fund=("report2 F1:600 F4:1", True),
    nothing_in_common=("report2 F3:1 F4:1", False),
    only_one_fund=("report2 F1:600", False),
    the_cancelled_fund=("cancel account=F1; report2 F1:600", True),
    some_funds_without_a_block=("report2 absent; report, single F1:600 F4:1 consented", False),
    all_funds_singly=("report2 absent; report, single consented, single2 consented", True),
    a_statement_is_unanswered=("report, single3 requested", False),
    later_cancellation=("report, single3, cancel2 single3 requested", False),
    brokers_acceptance=(
        "report2 absent; cancel absent; allocation, cancel2 allocation requested, allocation2 consented",
        False,
    ),
)
def test_an_affirmation_also_accepts_the_cancellation_before_it(text, expected):
    book = arrange(text)
    assert (open_handler(book)._find_consent(book["report"], book.requests("report")) is not None) is expected


@cases(
    "fill, single, single2, fill2 900 replaces=fill requested, single3 F2:300 replaces=single2 consented",
    expect=True,
    other_quantity=("fill2 800", False),
    other_price=("fill2 price=101", False),
    other_date=("fill2 later", False),
    other_date_with_several_prices=("fill2 later price=101; single3 price=103", True),
    only_the_report=("single3 absent; fill2 1000", False),
    bust_of_further_funds=("fill2 absent; fill, cancel fill requested", False),
)
def test_consent_to_confirmations_covers_their_report(text, expected):
    book = arrange(text)
    found = implied_consent.list_implied(
        book, book["fill"], book.requests("fill"), open_handler(book)._try_out
    )
    assert bool(found) is expected


@cases(
    "report & figures agreed; report2 & figures2, cancel figures2 requested",
    expect="figures2",
    other_block=("figures2 price=101", ""),
    cited=("report cites=figures", ""),
    both_firms_change_it=("report2, cancel2 report2 requested", ""),
    own_is_unpaired=("report absent", ""),
    twin_is_unpaired=("report2 absent", ""),
)
def test_equal_trades_may_swap_sides(text, expected):
    book = arrange(text)
    assert (
        name_sides(*(twin for _, twin in twins.iter_twins(book, book["figures"], Role.INVESTOR))) == expected
    )


@cases(
    "report & figures agreed; report2 & figures2 agreed",
    expect=True,
    other_funds=("report2 F1:1000; figures2 F1:1000", False),
    other_account=("figures2 F1:600+investor_account=1 F2:400", False),
    no_record=("report later", False),
    one_lacks_an_affirmation=("figures absent; report affirmed & allocation agreed", False),
)
def test_swapped_trades_keep_their_record(text, expected):
    book = arrange(text)
    assert open_handler(book)._swap_if_equal(*book.pick("figures allocation figures2")) is expected


@cases(
    "figures; report; figures2 price=101 replaces=figures; report2 price=102 replaces=report",
    expect="CREQ",
    person_consents=("consent report2", "MAGR"),
    affirms_all_its_funds=("affirm report2", "MAGR"),
    affirms_other_funds=("figures2 F1:600 F3:400; affirm report2", "CREQ"),
    person_consents_to_other_funds=("figures2 F1:600 F3:400; consent report2", "MAGR"),
    affirms_after_cancelling=("figures2 absent; cancel figures; affirm report2", "CREQ"),
    consents_after_cancelling=("figures2 absent; cancel figures; consent report2", "MAGR"),
    brokers_routine_acceptance=("accept figures2", "CREQ"),
    consents_to_its_own=("consent report2 answers=figures2", "unknown_reference"),
    trust_bank_cannot_consent=("bank report2", "unknown_reference"),
)
def test_a_consent_overrules_the_firms_own_draft(text, expected):
    assert play(text).answer == expected


@cases(
    "figures; report; cancel report",
    expect="CREQ",
    accepted=("consent cancel", "CANA"),
    accepted_twice=("consent cancel; consent2 cancel", ""),
    rejected_after_acceptance=("consent cancel; consent2 cancel no", "unknown_reference"),
    accepted_after_refusal=("consent cancel no; consent2 cancel", "unknown_reference"),
    accepted_after_withdrawal=("cancel2 cancel; consent cancel", "unknown_reference"),
    cancelled_too=("consent cancel; cancel2 figures", ""),
    trust_bank_affirms_late=("consent cancel; bank report", "unknown_reference"),
    accepted_with_a_rebooking=("report2 F1:600 F2:300; consent cancel", "CREQ"),
    accepted_with_a_likely_one=("rules version=8; report2 price=101; consent cancel", "CREQ"),
    accepted_with_another_trade=("rules version=8; report2 F1:1; consent cancel", "CANA NMAT"),
    refused_with_another_trade=("rules version=8; report2 F1:1; consent cancel no", "MAGR NMAT"),
    accepted_beside_an_open_one=("report2 price=101; consent cancel", "CANA"),
    refused_beside_an_open_one=("report2 price=101; consent cancel no", "MAGR"),
    refused_with_other_funds=("report2 F3:999 F4:1; consent cancel no", "MAGR NMAT"),
    fallen_rebooking_is_affirmed=(
        "report2 F1:600 F2:300; consent cancel no; affirm report2",
        "unknown_reference",
    ),
    fallen_rebooking_is_rejected=("report2 F1:600 F2:300; consent cancel no; affirm report2 no", ""),
    rebooked_as_an_open_trade=("report2 price=101; figures2 price=101; cancel2 figures", "CANA"),
)
def test_the_answers_to_a_cancellation(text, expected):
    assert play(text).answer == expected


@cases(
    "report, cancel report requested whole & allocation; report2",
    expect="cancel",
    other_funds=("report2 F3:1000", None),
    other_deal=("report order=O1; report2 order=O1 sell", None),
    other_order=("report order=O1; report2 order=O2", None),
    investors_cancellation=("cancel absent; allocation, cancel2 allocation requested whole", None),
)
def test_a_new_block_may_stand_for_one_that_is_being_cancelled(text, expected):
    book = arrange(text)
    assert pending.find_rival_cancellation(book, book["report2"]) == expected


@cases(
    "report & allocation reopened; report2",
    expect="not_allowed",
    other_funds=("report2 F3:1000", None),
    one_of_its_funds=("report2 F1:1000", "not_allowed"),
    other_deal=("allocation order=O1; report2 order=O1 sell", None),
    other_order=("allocation order=O1; report2 order=O2", None),
    once_agreed_itself=("report2 reopened", None),
    amended_and_agreed=("report agreed", "not_allowed"),
    amended_with_other_quantities=("report agreed; report2 F1:1000", None),
    amended_and_cited=("report agreed; report2 F1:1000 cites=allocation", "not_allowed"),
    pending_amendment=("report, single3 F3:1000 requested; report2 F3:1000", "not_allowed"),
    investors_request=("allocation, fund F3:1000 requested; report2 F3:1000", None),
    investors_in_version_8=(
        "rules version=8; allocation, fund F3:1000 requested; report2 F3:1000",
        "not_allowed",
    ),
    amended_and_changing=("report agreed, cancel report requested", None),
    never_amended=("allocation absent; report & allocation2 agreed", None),
)
def test_an_affirmation_does_not_double_a_trade(text, expected):
    book = arrange(text)
    assert decide(lambda: responses._check_not_doubled(book, book["report2"], "report2")) == expected


@cases(
    "report & allocation agreed; single3 cites=allocation new",
    expect="not_allowed",
    as_its_block_name=("single3 cites=none block=allocation", "not_allowed"),
    other_deal=("single3 sell", None),
    replacement=("single3 replaces=report", None),
    notice=("notice cites=allocation new", None),
    pending_cancellation=("report, cancel report requested", None),
    pending_notice=("report, notice requested", "not_allowed"),
    further_funds_are_open=("fund4 cites=allocation", None),
    further_confirmation_is_open=("single4 cites=allocation", "not_allowed"),
    fund_by_fund=("allocation F1:600", None),
    fund_by_fund_again=("allocation F3:100", "not_allowed"),
    fund_is_requested=("allocation F1:600, fund3 requested", "not_allowed"),
    cites_a_request=("allocation F1:600, fund4 requested; single3 cites=fund4", "not_allowed"),
)
def test_an_agreed_allocation_is_not_confirmed_again(text, expected):
    book = arrange(text)
    assert decide(lambda: references.check_unconfirmed(book, book.submission(book.new).messages)) == expected


@cases(
    "report order=O1 & allocation, fund3 requested; single3 order=O1 new",
    expect="not_allowed",
    other_quantity=("single3 F3:99", None),
    other_quantity_in_the_block=("single3 F3:99 block=report", "not_allowed"),
    agreed_fund=("fund3 F1:100; single3 F1:100", None),
    other_deal=("single3 sell", None),
    other_block=("single3 block=B", None),
    other_allocation=("single3 cites=J", None),
    replacement=("single3 replaces=report", None),
    allocated_separately=("fund4 F3:100", None),
    allocated_in_another_block=("allocation2 F3:100 F4:1 order=O1", None),
    allocated_for_another_order=("fund4 F3:100 order=O2", "not_allowed"),
    another_fund_is_open=("fund4", "not_allowed"),
    only_confirmed_separately=("single4 F3:100 order=O1", "not_allowed"),
)
def test_a_fund_of_a_pending_amendment_opens_no_trade(text, expected):
    book = arrange(text)
    assert decide(lambda: references.check_unconfirmed(book, book.submission(book.new).messages)) == expected


@cases(
    "report order=O1 & allocation order=O1 agreed; single order=O1 new",
    expect="report",
    investors_fund=("fund order=O1 new", "allocation"),
    two_funds=("single F1:600 F2:400", ""),
    with_a_block=("report2 F1:600 order=O1 new", ""),
    replacement=("single replaces=report", ""),
    other_deal=("single sell", ""),
    other_block=("single block=B", ""),
    other_allocation=("report order=none; single cites=J", ""),
    beside_an_open_trade=("report2 order=O1", "report"),
)
def test_the_agreed_sides_that_a_fund_may_change(text, expected):
    book = arrange(text)
    found = pending.list_agreed_sides(book, book.role(book.new), book.submission(book.new).messages)
    assert name_sides(*found) == expected


@cases(
    "figures order=O1; single order=O1; single2 order=O1; cancel single; consent cancel no; "
    "single3 F1:600 order=O1 new",
    expect="single",
    other_quantity=("single3 F1:500 cites=figures", None),
    other_price=("single3 price=101", None),
    other_price_in_the_block=("single3 price=101 cites=figures", "single"),
    other_fund=("single3 F2:400", None),
    awaited_elsewhere=("fund order=O1", None),
    open_in_another_deal=("fund order=O1 sell", "single"),
    open_for_another_order=("allocation order=O2", "single"),
)
def test_the_broker_tries_a_refused_change_again(text, expected):
    book = play(text)
    claim = likeliest.find_claim(book, book.admitted("single3"))
    assert (claim and claim.replaces) == expected


@cases(
    "allocation; allocation2 new",
    expect="allocation",
    beside_another_kind=("allocation, figures", "allocation"),
    beside_the_same_kind=("allocation, fund3", None),
    of_another_kind=("figures new", None),
)
def test_a_statement_follows_the_only_one_of_its_kind(text, expected):
    book = arrange(text)
    found = draft_gaps._find_predecessor(book["allocation"], book.statement())
    assert (found and found.source.reference) == expected
