"""The guards that regroup open sides by their equal lines. `guard_tables` explains the notation."""

from guard_tables import arrange, cases, name_sides, play

from canonical.contracts.matching.engine import (
    affirmed,
    line_sets,
    line_singles,
    lines,
    pairing,
    running_totals,
    statement,
)
from canonical.contracts.matching.engine.effects import Effects
from canonical.contracts.matching.engine.line_sets import Allocation, Fit
from canonical.contracts.matching.engine.storage import group_links
from canonical.message import Role


@cases(
    "single, single2; figures",
    expect=Fit.AMOUNTS,
    other_amount=("single2 F2:400+commission=1", Fit.LINES),
    other_amount_in_one_line=("single F1:600 F2:400+commission=1; single2 absent", Fit.LINES),
    other_date=("single2 later", Fit.LINES),
    other_price=("single2 price=101", Fit.NONE),
    missing_fund=("single2 absent", Fit.NONE),
    stepped_out_fund=("single2 absent; figures F1:600 F2:400+step_out=", Fit.AMOUNTS),
    stepped_out_in_the_allocation=(
        "single2 absent; figures, allocation F1:600 F2:400+step_out=",
        Fit.AMOUNTS,
    ),
    further_fund=("single, single3", Fit.NONE),
)
def test_how_well_confirmations_fit(text, expected):
    book = arrange(text)
    assert Allocation(book, book["figures"]).rate(book["single"]) is expected


@cases(
    "allocation order=O1; single; report",
    expect="single report",
    agreed=("single agreed changed; report agreed", ""),
    other_order=("single order=O2 changed; report order=O2", ""),
    other_deal=("single sell changed", "report"),
    other_fund=("single F3:100", "report"),
    own_firm=("allocation2 changed", "single report"),
)
def test_the_sides_near_an_allocation(text, expected):
    book = arrange(text)
    assert name_sides(*line_sets.list_near(book, book["allocation"], Role.BROKER)) == expected


@cases(
    "single, notice",
    expect=1,
    names_its_order=("single order=O1", 1),
    names_its_block=("single block=B", 0),
    cites_an_allocation=("single cites=J", 0),
    once_agreed=("single reopened", 0),
    beside_a_report=("single, report F2:400", 0),
)
def test_the_confirmations_that_may_leave_a_side(text, expected):
    assert len(line_sets.list_singles(arrange(text)["single"])) == expected


@cases(
    "report & allocation; allocation2",
    expect=True,
    to_another_quantity=("allocation2 F1:900", True),
    once_agreed=("report reopened", False),
    affirmed=("report affirmed", False),
    rejected=("report rejected", True),
    affirmed_with_other_funds=("report F1:1000 affirmed", False),
    by_order=("report order=O1; allocation order=O1", False),
    both_by_order=("report order=O1; allocation order=O1; allocation2 order=O1", True),
    both_by_block=("report common=T; allocation common=T; allocation2 common=T", False),
    only_single_confirmations=("report absent; single affirmed & allocation", True),
    first_fund_of_a_running_total=("report absent; total affirmed & allocation", True),
    whole_running_total=("report absent; total affirmed, total2 1000 & allocation", False),
)
def test_a_side_may_leave_its_counterpart(text, expected):
    book = arrange(text)
    assert line_sets.may_leave(book, *book.pick("report single total allocation2")) is expected


def regroup(step, text: str) -> str:
    """Apply a step to the allocation. Return the messages of its counterpart."""
    book = arrange(text)
    before, near = book.layout("allocation"), line_sets.list_near(book, book["allocation"], Role.BROKER)
    has_changed = step(book, Allocation(book, book["allocation"]), near)
    assert has_changed is (book.layout("allocation") != before)
    return book.layout("allocation").removesuffix("allocation").removesuffix(" & ")


@cases(
    "allocation; report; report2",
    expect="report",
    better_amounts=("report later", "report2"),
    equally_wrong=("report later; report2 later", "report"),
    other_lines=("report F1:1000", "report2"),
    would_rename_a_trade=("report reopened", "report2"),
    rival_fits_as_well=("report & allocation2", "report2"),
    rival_has_other_lines=("report & allocation2 F1:1000", "report"),
    rival_is_cited=("report common=T & allocation2 F1:1000 common=T", "report2"),
    own_break_stays=("report later & allocation", "report"),
    rivals_break_stays=("report & allocation2 later", "report2"),
    two_breaks_swap=("report later & allocation; report2 & allocation2 later", "report2"),
    own_side_is_cited=("notice cites=allocation & allocation", "notice"),
    own_notice_is_left=("notice & allocation", "report"),
)
def test_an_allocation_takes_a_side_with_its_lines(text, expected):
    assert regroup(lines._take_side, text) == expected


@cases(
    "notice & allocation; single block=notice, single2",
    expect=True,
    notice_of_another_order=("notice order=O1; single order=O2", False),
    with_their_own_notice=("single, notice2", False),
    no_notice=("notice absent; single3 & allocation", False),
    report_of_several_blocks=("notice absent; single, fill 2000", True),
    report_of_this_block=("notice absent; single, fill", False),
    books_the_report=("notice execution=E; single2 absent; single, total2 1000", True),
)
def test_an_allocation_takes_only_the_confirmations(text, expected):
    book = arrange(text)
    own = book.find(book["allocation"].counterpart)
    assert lines._gives_only_confirmations(book, book["single"], book["allocation"], own) is expected


@cases(
    "allocation tied; notice; notice2",
    expect="notice",
    other_terms=("notice2 later", ""),
    more_confirmations=("notice2, single", "notice2, single"),
    stray_confirmation=("notice, single3", "notice2"),
    paired=("notice & allocation2", "notice2"),
    other_quantity=("allocation common=T; notice 900 common=T; notice2 common=T", "notice2"),
    other_price=("notice price=101 changed", "notice2"),
    better_reference=("allocation order=O1; notice2 order=O1", "notice2"),
    loose_confirmation=("single", "notice"),
    enough_notices=("allocation2 F1:1000", "notice"),
    too_few_notices=("allocation2 F1:1000; allocation3", ""),
    too_few_for_equal_allocations=("allocation2; allocation3", "notice"),
    rival_is_paired=("allocation2 F1:1000; notice3 & allocation3", "notice"),
    rival_has_another_quantity=("notice order=O1; allocation2 F1:900 order=O1", "notice"),
    rivals_are_weaker=("allocation order=O1; notice order=O1; allocation2 F1:1000", "notice"),
    rival_is_stronger=("notice order=O1; allocation2 order=O1", ""),
    would_rename_a_trade=("notice reopened", ""),
    no_free_notice=("notice, single3; notice2, single4", ""),
)
def test_an_allocation_takes_the_oldest_of_equal_notices(text, expected):
    assert regroup(lines._take_oldest_notice, text) == expected


@cases(
    "allocation; total; total2",
    expect="total, total2",
    missing_fund=("allocation F1:600 F2:400 F3:100", ""),
    other_currency=("total2 dollars", ""),
    with_a_notice=("total2, notice 400", ""),
    after_an_unfit_side=("total dollars; total3 F1:600", "total2, total3"),
    own_side_first=("total3 F2:400 & allocation", "total, total3"),
    own_side_is_cited=("total cites=allocation & allocation", "total, total2"),
    allocated_elsewhere=("total2 & fund2", ""),
    mispaired=("total2 & fund3 F3:400", "total, total2"),
    cited_elsewhere=("total2 common=T & fund3 common=T", ""),
    confirmed_already=("report & allocation", "report"),
    tied_to_a_notice=("notice cites=allocation & allocation", "notice"),
    one_side_has_both=("total, total2 1000", ""),
    once_agreed=("total2 reopened", ""),
)
def test_an_allocation_takes_blocks_of_one_fund(text, expected):
    assert regroup(lines._take_fund_blocks, text) == expected


@cases(
    "report; fund; fund2",
    expect="report & fund, fund2",
    missing_fund=("report F1:600 F2:400 F3:100", "report"),
    block_is_incomplete=("report, notice 1100", "notice, report"),
    allocated_already=("report & allocation", "report & allocation"),
    mispaired=("report & allocation F3:1000", "report & fund, fund2"),
    tied_elsewhere=("report common=T & allocation F3:1000 common=T", "report & allocation"),
    own_side_first=("report & fund3 F2:400", "report & fund, fund3"),
    fund_is_confirmed_elsewhere=("single2 & fund2", "report"),
    a_later_fund_is_free=("single2 & fund2; fund3 F2:400", "report & fund, fund3"),
    fund_is_mispaired=("notice 400 & fund2", "report & fund, fund2"),
    fund_is_cited_elsewhere=("notice cites=fund2 & fund2", "report"),
    two_prices_in_a_block=("report F1:600 F2:400@101; fund2 price=101", "report"),
    a_later_fund_has_the_currency=("fund2 dollars; fund3 F2:400", "report & fund, fund3"),
    several_funds_in_a_message=("report F1:600 F2:400 F3:100; fund2 F2:400 F3:100", "report"),
    one_side_has_both=("fund, fund2", "report"),
)
def test_a_report_takes_allocations_of_one_fund(text, expected):
    book = arrange(text)
    has_changed = lines._take_allocations(book, book["report"], book["report"])
    assert (book.layout("report"), has_changed) == (expected, "fund" in expected)


@cases(
    "single order=O1, single2; fund; fund2 price=101 order=O1",
    expect="fund fund2",
    unlinked=("fund2 order=none changed", ""),
    other_deal=("fund2 sell", ""),
    stated_block=("single, notice", ""),
    equal_price_first=("fund3 F2:400", "fund fund3"),
)
def test_linked_funds_follow_even_at_another_price(text, expected):
    book = arrange(text)
    found = lines._choose_allocations(book, book["single"], set(pairing.collect_quantities(book["single"])))
    assert name_sides(*found) == expected


@cases(
    "allocation; single F3:1000 changed",
    expect=True,
    other_total=("single F3:999", False),
    other_deal=("single sell", False),
    other_order=("single order=O1; allocation order=O2", False),
    two_allocations=("allocation2", False),
    two_totals=("single2 F4:1000", False),
    second_has_another_total=("single2 changed", True),
    second_has_another_deal=("single2 F4:1000 sell changed", True),
    second_is_paired=("single2 F4:1000 changed & fund", True),
    beside_a_report=("report", True),
    stated_block=("single, notice", False),
    in_a_tie=("allocation tied", False),
    agreed=("single agreed", False),
    would_rename_a_trade=("single reopened", False),
)
def test_leftover_confirmations_pair_by_their_total(text, expected):
    book = arrange(text)
    for side in book.pick("allocation single"):
        lines._pair_by_total(book, side)
    assert (book["single"].counterpart is not None) is expected


@cases(
    "allocation; single; single2",
    expect="single, single2",
    only_one=("single2 absent", "single"),
    out_of_a_group=("single2, single3", "single, single2"),
    better_amounts=("single2 later; single3 F2:400", "single, single3"),
    joins_the_notice=("notice & allocation", "notice, single, single2"),
    has_a_report=("report F1:600 & allocation", "report"),
    once_agreed=("allocation reopened", ""),
    once_agreed_with_a_notice=("notice & allocation reopened", "notice, single, single2"),
    other_order=("allocation order=O1; single2 order=O2, single3 order=O1", "single"),
    completes_a_rival=("single2 & fund2", "single"),
    rival_is_incomplete=("single2 & allocation2", "single, single2"),
    rival_has_the_order=("single2 order=O1 & allocation2 order=O1", "single"),
    both_stay_incomplete=("single absent; single2 & allocation2", ""),
    rival_lacks_the_line=("single2 & fund3", "single, single2"),
    rivals_notice_covers_it=("single2, notice & allocation2", "single"),
    unallocated_notice=("single2, notice", "single"),
    extra_leaves=("single, single3 & allocation", "single, single2"),
    extra_stays_with_a_notice=("single, single3, notice & allocation", "notice, single, single2, single3"),
    extra_at_another_price=("single, single3 price=101, notice & allocation", "notice, single, single2"),
    incomplete_keeps_its_extra=("single2 absent; single, single3 & allocation", "single, single3"),
    further_funds_may_follow=("single, single2 & allocation F1:600", "single, single2"),
    wrong_quantity_stays_a_break=("notice, single3 F2:300 & allocation", "notice, single, single3"),
)
def test_an_allocation_takes_single_confirmations(text, expected):
    assert regroup(line_singles.take_singles, text) == expected


@cases(
    "notice order=O1, single order=O1; allocation2",
    expect=False,
    other_price=("single price=101", False),
    report=("notice execution=E", True),
    further_funds_may_fill_the_report=("notice execution=E; allocation2 F1:600", False),
    report_under_version_9=("notice execution=E; rules version=9", False),
    report_at_another_price=("notice execution=E; single price=101; rules version=9", True),
    one_line_has_the_price=("notice execution=E; single F1:600@101 F2:400; rules version=9", False),
    further_order=("single order=O1+O2", True),
    notice_names_no_order=("notice order=none", False),
    fully_allocated=("notice & allocation F3:1000", True),
    partly_allocated=("notice & allocation F3:400", False),
    partly_allocated_at_another_price=("notice & allocation F3:400; single price=101", True),
)
def test_a_confirmation_is_no_part_of_its_notice(text, expected):
    book = arrange(text)
    [single] = line_sets.list_singles(book["single"])
    assert line_singles._is_beyond_block(book, single, book["allocation"], book["allocation2"]) is expected


@cases(
    "allocation order=O1; allocation2 order=O1; single order=O1 new",
    expect="allocation",
    agreed=("allocation agreed", "allocation2"),
    confirmed=("single2 F1:600 & allocation", "allocation2"),
    other_fund_confirmed=("single2 & allocation", "allocation"),
    other_deal=("allocation sell", "allocation2"),
    other_lines=("allocation F1:1000", "allocation2"),
    other_order=("allocation order=O2", "allocation2"),
    names_a_block=("single block=B", ""),
    whole_block=("report new", ""),
    only_a_report=("allocation F1:1000; allocation2 F1:1000; report", ""),
)
def test_the_allocation_that_awaits_a_confirmation(text, expected):
    book = arrange(text)
    given = group_links(statement.list_given_links(book.submission(book.new).messages[0]))
    near = book.list_neighbours(book["allocation2"])
    assert name_sides(line_singles.find_awaiting(book, book.statement(), given, near)) == expected


@cases(
    "total affirmed; allocation",
    expect="total & allocation",
    rejected=("total rejected", "total"),
    agreed=("total agreed", "total"),
    once_agreed=("total reopened", "total"),
    stated_block=("total, notice", "notice, total"),
    paired=("total & fund3", "total & fund3"),
    version_7=("rules version=7", "total"),
    allocation_was_agreed=("allocation reopened", "total"),
    no_further_fund=("allocation F1:600", "total"),
    joins_another_total=("total2 & allocation", "total, total2 & allocation"),
    fund_is_confirmed=("total2 F1:600 & allocation", "total"),
    total_of_another_order=("total order=O1; total2 order=O2 & allocation", "total"),
    total_with_a_stray_fund=("total3 & allocation; rules version=9", "total"),
    total_of_another_trade=("total3 & allocation", "total & allocation"),
    joins_the_execution=("fill & allocation", "fill, total & allocation"),
    names_an_order=("fill & allocation; total order=O1", "total"),
    notice=("notice & allocation", "total"),
    single_confirmation=("single2 & allocation", "total"),
    unconfirmed_first=("total2 & allocation; allocation2", "total & allocation2"),
    execution_is_unconfirmed=("fill & allocation; allocation2", "fill, total & allocation"),
    different_allocations=("fill & allocation; allocation2 F1:600 F3:100", "total"),
    rest_is_a_younger_trade=("total2 agreed", "total"),
)
def test_an_affirmed_running_total_joins_its_allocation(text, expected):
    book = arrange(text)
    running_totals.join_allocation(book, book["total"])
    assert book.layout("total") == expected


@cases(
    "total2 agreed; total3 agreed; allocation F1:600 F2:400 F3:100; total",
    expect=False,
    only_one_agreed=("total3 absent", True),
    one_is_not_allocated=("total3 F4:100", True),
    one_has_the_same_fund=("total3 F1:600", True),
    one_has_a_notice=("total3, notice 100", True),
    one_has_its_own_allocation=("total3 & fund3", True),
    one_has_another_order=("total3 order=O2; allocation order=O1", True),
    one_has_the_blocks_name=("total block=B; total2 block=B", True),
    the_named_one_is_not_allocated=("total block=B; total2 F4:100 block=B", False),
)
def test_an_allocation_can_gain_only_one_agreed_trade(text, expected):
    book = arrange(text)
    assert running_totals._can_complete(book, Allocation(book, book["allocation"]), book["total"]) is expected


@cases(
    "total affirmed & allocation",
    expect=True,
    whole_quantity=("total F1:1000", False),
    all_funds=("allocation F1:1000", False),
    rejected=("total rejected", False),
)
def test_a_running_total_awaits_funds(text, expected):
    book = arrange(text)
    assert running_totals.awaits_funds(book, *book.pick("total allocation")) is expected


@cases(
    "single affirmed agreed; single2 affirmed changed",
    expect="single, single2",
    rejected=("single2 rejected", "single"),
    other_date=("single2 later", "single"),
    same_fund=("single2 F1:400", "single"),
    other_order=("single order=O1; single2 order=O2", "single"),
    own_notice=("single2, notice 400", "single"),
    agreed_too=("single2 agreed", "single"),
    once_agreed=("single2 reopened", "single"),
    being_cancelled=("single, cancel single requested", "single"),
    allocated=("single2 & allocation", "single, single2 & allocation"),
    allocated_with_other_amounts=("single2 & figures F1:600+commission=1 F2:400", "single, single2"),
    allocated_with_further_funds=("single2 & allocation F1:600 F2:400 F3:100", "single"),
    allocated_for_another_date=("single2 later & allocation later", "single"),
    allocated_alone=("single2 & fund2", "single"),
    version_7=("rules version=7", "single"),
)
def test_an_affirmed_trade_grows(text, expected):
    book = arrange(text)
    affirmed.join_affirmed(book, book.context, Effects())
    assert book.layout("single") == expected


@cases(
    "single affirmed agreed, single2 affirmed; fund; fund2 opened",
    expect="fund, fund2",
    paired=("notice & fund", "fund2"),
    once_agreed=("fund reopened", "fund2"),
    other_currency=("fund dollars", "fund2"),
    incomplete=("single, single3", "fund2"),
    complete_without_it=("fund2 F2:400 F4:100; fund3 F2:400", "fund2"),
)
def test_late_funds_merge_for_an_affirmed_trade(text, expected):
    book = arrange(text)
    affirmed._regroup(book, book["fund2"])
    assert book.layout("fund2") == expected


@cases(
    "single affirmed agreed; report F3:600 & fund opened",
    expect="fund",
    other_lines=("single F1:500", "report & fund"),
    cited=("report cites=fund", "report & fund"),
    has_the_line_too=("report F1:600", "report & fund"),
    unconfirmed_notice=("report absent; notice & fund", "notice & fund"),
)
def test_a_late_allocation_leaves_another_block(text, expected):
    book = arrange(text)
    affirmed._regroup(book, book["fund"])
    assert book.layout("fund") == expected


@cases(
    "single, single2 price=101 affirmed",
    expect="single2",
    same_price=("single2 price=100", "single, single2"),
    other_date=("single2 price=100 later", "single2"),
    partly_affirmed=("single, single3 price=101", "single, single2, single3"),
    agreed=("single agreed", "single, single2"),
    once_agreed=("single reopened", "single, single2"),
    allocated=("single & allocation", "single, single2 & allocation"),
    stated_block=("single, notice", "notice, single, single2"),
)
def test_each_affirmed_price_is_a_trade(text, expected):
    book = arrange(text)
    affirmed._regroup(book, book["single"])
    assert book.layout("single2") == expected


def test_a_notice_stays_unmatched_beside_confirmations_that_do_not_cite_it():
    """A documented limit: the notice has another settlement date, and stops nothing."""
    book = play("notice later; figures F1:1000; single F1:1000")
    assert sorted(outcome.status for outcome in book.outcomes if outcome.kind == "result") == ["MAGR", "NMAT"]
