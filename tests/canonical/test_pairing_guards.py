"""The guards that put a message on a side and pair two sides. `guard_tables` explains the notation."""

from itertools import permutations

from guard_tables import arrange, cases, decide, name_sides

from canonical.contracts.matching.engine import (
    grouping,
    links,
    pairing,
    repetition,
    results,
    single_funds,
    statement,
)
from canonical.contracts.matching.engine.pairing import Rank
from canonical.contracts.matching.engine.storage import group_links


@cases(
    "notice; allocation",
    expect=Rank.ECONOMICS,
    cited=("notice cites=allocation sell", Rank.BLOCK),
    order_and_block=("notice order=O1 common=T; allocation order=O1 common=T", Rank.BLOCK),
    order=("notice order=O1; allocation order=O1", Rank.ORDER_AND_ECONOMICS),
    order_of_another_deal=("notice order=O1 sell; allocation order=O1", Rank.ORDER),
    unowned_order=("notice 900 unowned=O1; allocation order=O1", Rank.ORDER),
    unowned_order_of_another_deal=("notice unowned=O1 sell; allocation order=O1", Rank.UNOWNED_ORDER),
    unowned_order_is_the_brokers=("notice 900 broker_order=B; allocation unowned=B", Rank.ORDER),
    other_quantity=("notice 900", Rank.NONE),
    other_direction=("notice sell", Rank.NONE),
    other_security=("notice sony", Rank.NONE),
    other_trade_date=("notice yesterday", Rank.NONE),
    local_code_without_isin=("notice code=7203; allocation code=7203 isin=JP3633400001", Rank.ECONOMICS),
    isins_outweigh_local_codes=("notice code=7203 sony; allocation code=7203 isin=JP3633400001", Rank.NONE),
    only_one_local_code=("notice code=7203", Rank.NONE),
)
def test_the_evidence_for_a_pair(text, expected):
    broker, investor = arrange(text).pick("notice allocation")
    assert pairing.rank_pair(broker, investor) is pairing.rank_pair(investor, broker) is expected


@cases(
    "single, single2 & allocation",
    expect=Rank.ORDER,
    one_equal_fund=("single2 absent", Rank.ECONOMICS),
    equal_total=("allocation F3:1000", Rank.ECONOMICS),
    nothing_equal=("allocation F3:900", Rank.NONE),
    other_deal=("allocation sell", Rank.NONE),
    other_order=("single order=O1; allocation order=O2", Rank.NONE),
    once_agreed=("allocation sell reopened", Rank.BLOCK),
    notice_of_another_quantity=("single, notice 900", Rank.NONE),
    running_total=("single, total3", Rank.ECONOMICS),
    running_total_of_other_funds=("single, total3; allocation F4:900", Rank.NONE),
)
def test_the_evidence_that_keeps_a_pair(text, expected):
    book = arrange(text)
    assert {pairing._rank_current(book, side) for side in book.pick("single allocation")} == {expected}


@cases(
    "fill; allocation",
    expect=True,
    rounded_average=("fill price=100.00001", True),
    rounded_notice=("fill price=100.00001 execution=none", False),
    equal_notice=("fill execution=none", True),
    other_price=("fill price=101", False),
    other_currency=("fill dollars", False),
    other_deal=("fill sell", False),
    single_confirmation=("fill absent; single", True),
    several_prices=("fill absent; single, single2 price=101", False),
    version_6=("rules version=6", False),
)
def test_two_sides_have_one_price(text, expected):
    book = arrange(text)
    assert pairing._has_same_price(book, *book.pick("allocation fill single")) is expected


@cases(
    "allocation order=O1; report order=O1; report2 order=O1",
    expect="report report2",
    by_deal=("report F1:900 sell; report2 F1:900", "report2"),
    by_quantity=("report F1:900 sell; report2 F1:1000 sell", "report2"),
    by_price=("report price=101 sell; report2 sell", "report2"),
    by_funds=("report F1:1000", "report2"),
    by_reference=("report2 cites=allocation price=101", "report2"),
    agreed=("report agreed", "report2"),
    other_order=("report order=O2", "report2"),
    would_rename_a_trade=("report reopened", "report2"),
    present_pair_is_as_good=("report & allocation", ""),
    better_price=("report price=101 & allocation", "report2"),
    better_price_after_affirmation=("report price=101 affirmed & allocation", ""),
    better_price_after_rejection=("report price=101 rejected & allocation", "report2"),
    price_does_not_outweigh_a_block=("report price=101 common=T & allocation common=T; report2 common=T", ""),
    rival_is_as_good=("report & allocation2 order=O1", "report2"),
)
def test_the_best_counterparts(text, expected):
    book = arrange(text)
    assert name_sides(*pairing._list_best(book, book["allocation"])) == expected


@cases(
    "notice order=O1; allocation order=O2",
    expect=(True, True),
    one_common_order=("notice order=O1+O2", (False, False)),
    same_broker_order=("notice broker_order=B; allocation broker_order=B", (True, False)),
    other_executions=("notice order=O2 execution=E1; allocation execution=E2", (False, False)),
    other_block=("notice order=O2 cites=J", (True, False)),
    unowned=("notice order=none unowned=O1", (False, False)),
    unowned_and_other_broker_order=(
        "notice order=none unowned=O1 broker_order=A; allocation broker_order=B",
        (True, True),
    ),
)
def test_links_contradict_or_name_another_order(text, expected):
    for ours, theirs in permutations(side.names for side in arrange(text).pick("notice allocation")):
        assert (links.contradict(ours, theirs), links.is_other_order(ours, theirs)) == expected


def search(book) -> grouping.SideSearch:
    """Begin the search for the side of the new message."""
    first, messages = book.admitted(book.new)[0], book.submission(book.new).messages
    given = group_links(statement.list_given_links(first.message))
    return grouping.SideSearch(book, statement.read_statement(first.message, first.source), given, messages)


@cases(
    "notice; report new",
    expect="notice",
    other_quantity=("notice 900", ""),
    other_price=("notice price=101", ""),
    other_order=("notice order=O1; report order=O2", ""),
    order_of_another_deal=("notice order=O1 sell; report order=O1", ""),
    confirmed_already=("notice, report2", ""),
    two_fit=("notice2", ""),
    open_before_agreed=("notice agreed; notice2", "notice2"),
    named_block=("notice 900; report block=notice", "notice"),
    cited_allocation=("notice sell & allocation; report cites=allocation", "notice"),
    cited_with_another_order=("notice order=O1 & allocation; report cites=allocation order=O2", ""),
    cited_but_confirmed=("notice, report2 & allocation; report cites=allocation", ""),
)
def test_the_side_of_a_report(text, expected):
    assert name_sides(search(arrange(text)).find_side()) == expected


@cases(
    "single & allocation; notice new",
    expect="single",
    other_quantity=("notice 900", ""),
    other_order=("single order=O1; notice order=O2", ""),
    two_fit=("single2 & allocation2", ""),
)
def test_a_notice_finds_confirmations_through_their_allocation(text, expected):
    assert name_sides(search(arrange(text)).find_side()) == expected


@cases(
    "notice order=O1; notice2 order=O1; single order=O1 new",
    expect="",
    only_one_is_open=("notice agreed", "notice2"),
    only_one_has_room=("notice 599; notice2 600", "notice2"),
    only_one_has_the_price=("notice price=101", "notice2"),
    only_one_is_allocated=("notice2 & allocation order=O1", "notice2"),
    reports_of_its_orders=(
        "notice execution=E1; notice2 order=O2 execution=E2; single order=O1+O2",
        "notice",
    ),
    reports_of_one_order=("notice execution=E1; notice2 execution=E2", ""),
    a_report_and_a_notice=("notice execution=E1; notice2 order=O2; single order=O1+O2", ""),
    both_agreed=("notice agreed; notice2 agreed", "unknown_reference"),
    both_named=("single block=notice+notice2", "unknown_reference"),
    whole_block=("report order=O1 new", "unknown_reference"),
    version_7=("rules version=7", "unknown_reference"),
)
def test_a_confirmation_that_fits_two_sides(text, expected):
    assert decide(lambda: name_sides(search(arrange(text)).find_side())) == expected


@cases(
    "single; single2 F1:600@101 new",
    expect=True,
    other_fund=("single2 F2:400@101", False),
    one_of_its_funds=("single2 F1:600@101 F2:400", True),
    with_a_notice=("single, notice", False),
    agreed=("single agreed", False),
    whole_block=("report new", False),
    version_7=("rules version=7", False),
)
def test_a_fund_at_another_price_is_another_slice(text, expected):
    book = arrange(text)
    assert search(book)._is_other_slice(book["single"]) is expected


@cases(
    "single order=O1, single2 & allocation order=O1 agreed; single3 new",
    expect=False,
    new_price=("single3 price=101", True),
    one_known_price=("single3 F3:100@101 F4:100", False),
    open_allocation=("allocation2 order=O1", True),
    open_notice=("notice order=O1", False),
    notice_is_full=("single, notice; single3 price=101", True),
    notice_has_room=("single, notice 1100; single3 price=101", False),
    equal_block=("notice new; allocation2 order=O1", False),
    differing_block=("notice 900 new; allocation2 order=O1", False),
    block_of_an_open_allocation=("notice 600 new; allocation2 order=O1; fund order=O1", True),
    second_block=("single, notice; notice2 600 new; fund order=O1", False),
    larger_notice=("notice 1100 new", False),
    larger_execution=("fill 1100 new", True),
    smaller_execution=("fill 900 new", False),
    execution_of_one_order=("single order=O1+O2; fill 900 new", True),
    execution_of_one_order_in_version_6=("single order=O1+O2; fill 900 new; rules version=6", False),
    execution_of_all_orders=("single order=O1+O2; fill new", False),
    affirmed_total=("allocation absent; single agreed; notice new", False),
    affirmed_at_another_price=("allocation absent; single agreed; notice price=101 new", True),
    more_than_affirmed=("allocation absent; single agreed; notice 1100 new", True),
    repeats_affirmed_prices=("allocation absent; single agreed price=99; report F1:600@99 F2:400 new", False),
)
def test_a_message_is_beyond_an_agreed_side(text, expected):
    book = arrange(text)
    assert search(book)._is_other_block(book["single"], book.list_neighbours(book["single"])) is expected


@cases(
    "total & fund agreed; single2 new",
    expect=True,
    same_fund=("single2 F1:600", False),
    stated_block=("total, notice", False),
    several_funds=("single2 F2:400 F3:100", False),
    several_funds_without_any_block=("total absent; single & fund; single2 F2:400 F3:100", True),
    notice=("total absent; single & fund; notice new", False),
)
def test_a_trade_is_closed_to_further_funds(text, expected):
    book = arrange(text)
    assert search(book)._is_closed(*book.pick("total single")) is expected


@cases(
    "fill order=O1; notice order=O1 new",
    expect="fill",
    other_quantity=("notice 900", ""),
    other_price=("notice price=101", ""),
    other_currency=("notice dollars", ""),
    other_deal=("notice sell", ""),
    other_date=("notice later", ""),
    other_execution=("notice execution=E2", ""),
    other_block=("fill block=A; notice block=B", ""),
    two_fit=("fill2 order=O1", ""),
    no_execution=("fill execution=none", ""),
    execution_comes_second=("fill execution=none; notice execution=E", "fill"),
    open_report=("fill execution=none, report", "fill"),
    agreed_report=("fill execution=none, report agreed", ""),
    single_confirmation=("fill execution=none, single", ""),
    cites_the_allocation=("fill & allocation; notice order=none cites=allocation", "fill"),
    cites_it_with_the_order=("fill & allocation; notice cites=allocation", "fill"),
    cites_an_unpaired_allocation=("allocation; notice cites=allocation", "fill"),
    cites_no_execution=("fill execution=none, report & allocation; notice order=none cites=allocation", ""),
    rounded_with_funds=("fill price=100.00001; total 1000 order=O1 new", "fill"),
    rounded_in_version_6=("fill price=100.00001; total 1000 order=O1 new; rules version=6", ""),
    rounded_for_another_date=("fill price=100.00001 later; total 1000 order=O1 new", ""),
    not_rounded=("fill price=101; total 1000 order=O1 new", ""),
    rounded_without_funds=("fill price=100.00001", ""),
    two_rounded_executions=("notice price=100.00001 execution=fill", ""),
    rounded_without_an_execution=("fill execution=none, report; notice price=100.00001", ""),
)
def test_a_second_notice_of_the_same_block(text, expected):
    assert name_sides(search(arrange(text))._find_equal_notice()) == expected


@cases(
    "fund F1:600@100; fund2 F1:600@101 new",
    expect=None,
    same_price=("fund2 F1:500@100", "F1"),
    new_has_no_price=("fund2 F1:600", "F1"),
    old_has_no_price=("fund F1:600", "F1"),
    other_fund=("fund2 F2:400", None),
    other_kind=("figures new", None),
)
def test_a_fund_is_stated_twice(text, expected):
    book = arrange(text)
    assert grouping.find_duplicate_account(book["fund"], book.statement()) == expected


@cases(
    "notice changed; fund; fund2",
    expect="notice & fund, fund2",
    other_total=("notice 1001", "notice"),
    other_price=("fund2 price=101", "notice"),
    other_currency=("fund2 dollars", "notice"),
    same_fund=("fund2 F1:400", "notice"),
    different_orders=("fund order=O1; fund2 order=O2; fund3; notice 1100", "notice"),
    not_the_blocks_order=("notice order=O1; fund2 order=O2", "notice"),
    paired_elsewhere=("notice2 500 & fund2", "notice"),
    paired_here=("notice & fund2", "notice & fund, fund2"),
    paired_with_a_whole_allocation=("notice & allocation F3:1 F4:1", "notice & allocation"),
    filled_already=("notice & fund3 F3:1000", "notice & fund3"),
    equal_block=("notice2", "notice"),
    equal_block_is_paired=("notice2 & allocation", "notice & fund, fund2"),
    block_at_another_price=("notice2 price=101", "notice & fund, fund2"),
    block_of_another_deal=("notice order=O1; notice2 order=O1 sell", "notice & fund, fund2"),
    equal_allocation=("allocation", "notice & fund, fund2"),
    agreed_block=("notice agreed; fund changed", "notice"),
    once_agreed_fund=("fund2 reopened", "notice"),
    would_rename_a_trade=("fund reopened", "notice"),
    only_one_fund=("notice 600; fund2 absent", "notice"),
)
def test_single_funds_add_up_to_a_block(text, expected):
    book = arrange(text)
    single_funds.merge_by_quantity(book)
    assert book.layout("notice") == expected


@cases(
    "fund; notice; fund2",
    expect="notice & fund, fund2",
    reopened_together=("notice & fund reopened", "notice & fund, fund2"),
    fund_was_agreed_elsewhere=("notice2 & fund reopened", "notice"),
    block_was_agreed_elsewhere=("fund absent; notice & allocation reopened; fund3", "notice & allocation"),
)
def test_merging_loses_no_agreed_trade(text, expected):
    book = arrange(text)
    single_funds.merge_sides(book, *book.pick("notice fund fund2 fund3"))
    assert book.layout("notice") == expected


@cases(
    "report order=O1; single order=O1 new",
    expect="report",
    other_amount=("single F1:600+commission=1", ""),
    other_amount_in_the_named_block=("single F1:600+commission=1 block=report", "duplicate"),
    other_fund_in_the_named_block=("single F3:100 block=report", ""),
    other_deal=("single yesterday", ""),
    other_broker_order=("report broker_order=A; single broker_order=B", ""),
    two_reports=("report2 order=O1", ""),
    one_of_two_is_named=("report2 order=O1; single block=report2", "report2"),
)
def test_the_report_that_a_confirmation_repeats(text, expected):
    book = arrange(text)
    new, given = book.statement(), search(book).given
    assert decide(lambda: name_sides(repetition.find_reported_side(book, new, given))) == expected


@cases(
    "report; single new",
    expect=True,
    further_line=("single F1:600 F3:100", False),
    other_deal=("single yesterday", False),
    other_date=("single later", False),
    other_currency=("single F1:600+settles=USD:400", False),
    other_conditions_in_one_line=("single F1:600+stamp_duty=CRST/GBSX F2:400", False),
    no_report=("report absent; single2 F1:600", False),
)
def test_a_repetition_settles_alike(text, expected):
    book = arrange(text)
    [side] = book.pick("report single2")
    assert repetition.is_reported(side.statements, book.statement()) is expected


@cases(
    "single, single2; report new",
    expect=True,
    other_amount=("single2 F2:400+commission=1", False),
    missing_fund=("single, single3", False),
    second_report=("single, report2", False),
    with_a_notice=("single, notice", True),
)
def test_a_report_repeats_all_confirmations(text, expected):
    book = arrange(text)
    assert repetition.repeats_singles(book.statement().stated_lines, book["single"]) is expected


@cases(
    "report affirmed agreed; allocation",
    expect="report",
    other_quantity=("report order=O1; allocation F1:900 order=O1", ""),
    other_deal=("report order=O1; allocation sell order=O1", ""),
    names_the_block=("report order=O1; allocation F1:900 block=report order=O1", "report"),
    other_order=("report order=O1; allocation order=O2", ""),
    allocated=("report & allocation2", ""),
    one_fund_unaffirmed=("report, single3", ""),
    two_fit=("report2 affirmed agreed", ""),
    second_is_open=("report2 affirmed", "report"),
    second_has_no_funds=("notice agreed", "report"),
    second_has_another_price=("report2 affirmed agreed price=101", "report"),
)
def test_the_affirmed_trade_of_a_late_allocation(text, expected):
    book = arrange(text)
    assert name_sides(results._find_affirmed(book, book["allocation"])) == expected
