"""The guards that join execution reports and allocations. `guard_tables` explains the notation."""

from guard_tables import arrange, cases, name_sides, play

from canonical.contracts.matching.engine import order_shares, order_totals, orders, unnamed_blocks
from canonical.contracts.matching.engine.earlier.orders import retire_booked_reports
from canonical.identifiers import LinkKind
from canonical.message import Role

TWO_ORDERS = "fill 600 order=O1; fill2 400 order=O2"


def apply_step(step, text: str, name: str) -> str:
    """Apply a step to a message's side, and return its trade."""
    book = arrange(text)
    step(book, book[name])
    return book.layout(name)


@cases(
    f"{TWO_ORDERS}; allocation order=O1+O2",
    expect="fill fill2",
    order_without_a_report=("allocation order=O1+O2+O3", ""),
    less=("fill2 300", "fill fill2"),
    other_price=("allocation price=101", "fill fill2"),
    more=("fill2 500", ""),
    more_at_the_average=("fill price=99; fill2 600 price=101", "fill fill2"),
    more_beside_the_average=("fill2 600 price=101", ""),
    two_fills_of_an_order=("fill2 300; fill3 100 order=O2", "fill fill2 fill3"),
    two_fills_give_less=("fill2 200; fill3 100 order=O2", ""),
    two_fills_at_another_price=("fill2 300; fill3 100 order=O2 price=101", ""),
    other_date=("fill2 later", ""),
    other_currency=("fill2 dollars", ""),
    other_deal=("fill sell; fill2 sell", ""),
    other_broker_order=("fill broker_order=A; single & allocation broker_order=B", ""),
    paired_elsewhere=("fill2 & fund3", ""),
    confirmed_elsewhere=("fill2, single3", ""),
    report_was_agreed=("fill2 reopened", ""),
    agreed=("report & allocation agreed", "report fill fill2"),
    agreed_for_more=("report & allocation agreed; fill2 300", ""),
    once_agreed_for_more=("report & allocation reopened; fill2 300", ""),
    open_for_more=("report & allocation; fill2 300", "report fill fill2"),
    agreed_for_another_date=("report & allocation later agreed", ""),
    open_for_another_date=("allocation later", "fill fill2"),
    one_order=("allocation order=O1", ""),
    one_order_with_confirmations=("single & allocation order=O1", "single fill"),
    one_order_with_a_further_block=("report & allocation order=O1", ""),
    only_the_confirmations_name_orders=("single order=O1+O2 & allocation order=none", "single fill fill2"),
    two_allocations=("allocation F1:600; fill2 & fund2 order=O1+O2", "fill fill2"),
    second_has_another_price=("allocation F1:600; fund2 order=O1+O2 price=101", ""),
    third_has_another_price=("allocation F1:600; fund2 order=O1+O2; fund3 order=O1+O2 price=9", "fill fill2"),
    second_has_other_orders=("allocation F1:600; fund2 order=O2", ""),
    second_has_the_same_fund=("allocation F1:600; fund2 F1:400 order=O1+O2", ""),
    second_has_its_report=("allocation F1:600; fill3 400 & fund2 order=O1+O2", ""),
)
def test_the_reports_of_a_block(text, expected):
    book = arrange(text)
    assert name_sides(*orders._find_reported(book, book["allocation"], LinkKind.CLIENT_ORDER)) == expected


@cases(
    "fill order=O1 & allocation order=O1",
    expect=True,
    further_order=("allocation order=O1+O2", False),
    report_names_no_order=("fill order=none", True),
    other_quantity=("fill 900", False),
    notice=("fill execution=none", False),
    unpaired=("allocation absent", False),
)
def test_reports_are_fully_allocated(text, expected):
    book = arrange(text)
    assert orders.is_fully_allocated(book, book["fill"]) is expected


@cases(
    f"{TWO_ORDERS}; fill, fill2 combined & allocation order=O1",
    expect=True,
    both_named=("allocation order=O1+O2", False),
    paired_by_total=("allocation order=none", False),
    unpaired=("allocation absent", True),
    confirmed=("fill, single", False),
    agreed=("fill agreed", False),
    once_agreed=("fill reopened", True),
    neither_named=("allocation order=O3", True),
    once_agreed_and_neither_named=("allocation order=O3 reopened", False),
)
def test_combined_reports_separate(text, expected):
    assert ("fill2" not in apply_step(orders._separate_reports, text, "fill")) is expected


@cases(
    f"{TWO_ORDERS}; allocation",
    expect="fill, fill2 & allocation",
    other_price=("fill2 price=101", "fill"),
    other_date=("fill2 later", "fill"),
    further_report=("fill3 100", "fill"),
    further_report_is_paired=("fill3 100 & fund3", "fill, fill2 & allocation"),
    two_allocations=("allocation2", "fill"),
    names_an_order=("allocation order=O1", "fill"),
    once_agreed=("allocation reopened", "fill"),
)
def test_reports_combine_for_a_block_without_orders(text, expected):
    assert apply_step(orders._combine_unnamed_reports, text, "fill") == expected


@cases(
    f"fill3 & allocation3; {TWO_ORDERS}; fill & allocation reopened",
    expect="fill, fill2 & allocation",
    other_quantity=("fill2 300", "fill2"),
    other_price=("fill2 price=101", "fill2"),
    other_date=("fill2 later", "fill2"),
    names_an_order=("allocation order=O1", "fill2"),
    never_agreed=("allocation absent; fill & allocation2", "fill2"),
)
def test_a_report_completes_a_reopened_block(text, expected):
    assert apply_step(orders._complete_unnamed_block, text, "fill2") == expected


@cases(
    f"{TWO_ORDERS}; fill2 500; fill, single & allocation order=O1+O2",
    expect=True,
    between_the_prices=("fill price=99; fill2 price=101", True),
    below_the_prices=("allocation price=99", False),
    above_the_prices=("allocation price=101", False),
    booked_in_full=("fill2 400", False),
    order_without_a_report=("allocation order=O1+O2+O3", False),
    one_order=("fill 1100; allocation order=O1", False),
    unconfirmed=("single absent", False),
    once_agreed=("fill reopened", False),
    combined=("fill combined", False),
    two_own_reports=("fill, fill3 order=O1", False),
    other_report_is_paired=("fill2 & fund3", False),
    other_is_a_notice=("fill2 execution=none", False),
)
def test_a_partly_booked_report_is_set_aside(text, expected):
    assert (apply_step(orders._set_report_aside, text, "fill") == "fill") is expected


@cases(
    "fill order=O1; fund order=O1; fund2 order=O1",
    expect="fill & fund, fund2",
    together_too_much=("fill 900", "fill & fund, fund2"),
    one_takes_all=("fill 600", "fund"),
    other_price=("fund2 price=101", "fund"),
    third_has_another_price=("fund3 order=O1 price=101", "fill & fund, fund2"),
    other_date=("fund2 later", "fund"),
    same_fund=("fund2 F1:400", "fund"),
    other_order=("fund order=O1+O2; fund2 order=O2", "fund"),
    paired_elsewhere=("single2 & fund2", "fund"),
    notice=("fill execution=none", "fund"),
    two_reports=("fill2 order=O1", "fund"),
    second_report_has_another_price=("fill2 order=O1 price=101", "fill & fund, fund2"),
    second_report_is_allocated=("fill2 order=O1 & allocation", "fill & fund, fund2"),
)
def test_the_allocations_of_an_order_merge(text, expected):
    assert apply_step(orders._merge_allocations, text, "fund") == expected


@cases(
    "report order=O1 agreed; fund order=O1; fund2 order=O1 opened",
    expect="fund, fund2",
    other_funds=("report F1:1000", "fund2"),
    allocated=("report & allocation", "fund2"),
    open_block=("report absent; report2 order=O1", "fund2"),
    other_date=("fund later", "fund2"),
    once_agreed=("fund reopened", "fund2"),
    in_a_tie=("fund tied", "fund2"),
    paired=("notice & fund", "fund2"),
    new_one_is_paired=("notice & fund2; fund3 F2:400 order=O1", "notice & fund2"),
)
def test_late_allocations_merge_for_an_affirmed_block(text, expected):
    assert apply_step(orders._merge_late_allocations, text, "fund2") == expected


@cases(
    "fill 600 & fund; total",
    expect=True,
    other_fund=("total F2:600", False),
    other_quantity=("fill 700", False),
    other_price=("fill price=101", False),
    other_date=("fill later", False),
    other_block=("fill block=A; total block=B", False),
    notice=("fill execution=none", False),
    names_an_order=("total order=O1", False),
    paired=("total & fund2", False),
    once_agreed=("total reopened", False),
    stated_block=("total, notice 600", False),
)
def test_confirmations_join_an_allocated_report(text, expected):
    for name in ("total", "fill"):
        assert ("fill, total" in apply_step(orders._join_confirmed_block, text, name)) is expected


@cases(
    "fill 600 order=O1; fund F1:300 order=O1 price=99; fund2 F1:300 order=O1 price=101",
    expect=True,
    other_quantity=("fill 601", False),
    other_currency=("fill dollars", False),
    rounded=("fill price=100.00009", True),
    one_step_off=("fill price=100.0001", False),
    other_deal=("fund2 sell", False),
    several_orders=("fund2 order=O1+O2", False),
    own_report=("fill2 & fund2", False),
    own_notice=("notice & fund2", True),
    further_notice=("fill, notice 600", False),
    once_agreed=("fill reopened", False),
    two_reports=("fill2 order=O1", False),
    one_block=("fill 300 price=99; fund2 sell", False),
)
def test_version_7_ends_a_report_that_blocks_add_up_to(text, expected):
    book = arrange(f"{text}; fund changed; rules version=7")
    retire_booked_reports(book)
    assert (not book.register.list_in_force(Role.BROKER, "fill")) is expected


@cases(
    "fill price=100.00004, single & allocation",
    expect="100",
    one_step_off=("fill price=100.0001", "100.0001"),
    other_currency=("allocation dollars", "100.00004"),
    notice=("fill execution=none", "100.00004"),
    report_comes_first=("fill absent; single, report price=100.0001, fill2 price=100.00004", "100.0001"),
    confirmed_only=("allocation absent", "100"),
    more_decimals_booked=("fill price=100.0001; allocation price=100.00006", "100.00006"),
    few_decimals_are_exact=("fill price=100.001; allocation price=100.00096", "100.001"),
    calculation_confirms=("rules by_calculation", "100.00004"),
    broker_has_confirmed_all=("rules by_calculation; fill, single2", "100"),
    version_6=("rules version=6", "100.00004"),
)
def test_the_booked_price_stands_for_a_rounded_average(text, expected):
    assert arrange(text).trade("single").broker.block["price"] == expected


@cases(
    "fill 700 price=10.1234, fill2 300 price=11 combined & allocation price=10.3863",
    expect="10.3863",
    rounded_up=("allocation price=10.3864", "10.3864"),
    too_coarse=("allocation price=10.39", "10.38638"),
    one_finer_step_off=("allocation price=10.38639", "10.38638"),
    unallocated=("allocation absent", "10.38638"),
    version_7=("rules version=7", "10.38638"),
)
def test_the_calculation_takes_a_rounded_combined_average(text, expected):
    assert arrange(f"{text}; rules by_calculation").trade("fill").broker.block["price"] == expected


@cases(
    "fill dollars gross=100000.09 & allocation dollars gross=100000",
    expect=False,
    more_than_rounding=("fill gross=100000.1", True),
    equal=("fill gross=100000", True),
    not_allocated=("allocation gross=none", True),
)
def test_the_reported_gross_amount_is_compared(text, expected):
    assert ("gross" in arrange(text).trade("fill").broker.block) is expected


# 600 at 98 and 400 at 103 are 1,000 at 100.
TWO_BLOCKS = "fill order=O1 broker_order=B; fund order=O1 price=98; fund2 order=O1 price=103"
BOTH_AGREED = (
    f"{TWO_BLOCKS}; single cites=fund price=98; single2 cites=fund2 price=103; affirm single; affirm2 single2"
)


@cases(
    TWO_BLOCKS,
    expect=True,
    other_quantity=("fill 1001", False),
    rounded=("fill price=100.00009", True),
    one_step_off=("fill price=100.0001", False),
    rounded_for_the_calculation=("fill price=100.00009; rules by_calculation", False),
    other_currency=("fund2 dollars", False),
    other_deal=("fund2 sell", False),
    paired_with_another_deal=("fill & fund2 sell", False),
    beside_another_deal=("fund3 order=O1 sell", True),
    several_orders=("fund2 order=O1+O2", False),
    confirmed_for_another_order=("single2 broker_order=C & fund2", False),
    own_report=("fill2 400 & fund2", False),
    only_reported=("fund2 absent; report F2:400 order=O1 price=103", True),
    only_confirmed=("fund2 absent; single2 order=O1 price=103", False),
    only_affirmed=("fund2 absent; single2 order=O1 price=103 agreed", True),
    once_affirmed=("fund2 absent; single2 order=O1 price=103 reopened", True),
    unnamed=("fund2 order=none", False),
    unnamed_with_calculation=("fund2 order=none; rules by_calculation", True),
    unnamed_with_acceptance=("fund2 order=none; rules by_acceptance", True),
    unnamed_but_paired=("single2 & fund2 order=none changed; rules by_acceptance", False),
    other_order_with_acceptance=("fund2 order=O2; rules by_acceptance", False),
    confirmation_is_amended_first=("single2 price=103 amending & fund2 price=104", True),
    confirmation_differs=("single2 price=103 & fund2 price=104", False),
)
def test_blocks_add_up_to_their_report(text, expected):
    book = arrange(text)
    assert order_totals.find_order(book, book["fill"]).fits() is expected


@cases(
    "fill order=O1 broker_order=A; fund order=O1",
    expect=("fill", True),
    other_deal=("fill sell", None),
    notice=("fill execution=none", None),
    other_broker_order=("fund broker_order=B", None),
    several_orders=("fund order=O1+O2", None),
    two_slices=("fill2 order=O1 broker_order=B", None),
    one_slice_is_allocated=("fill2 order=O1 broker_order=B & allocation", ("fill", False)),
    one_slice_is_agreed=("fill2 order=O1 broker_order=B agreed", ("fill", False)),
    one_slice_has_another_deal=("fill2 order=O1 broker_order=B sell", ("fill", False)),
    same_broker_order=("fill2 order=O1 broker_order=A", ("fill", True)),
    investor_names_an_execution=("fund2 order=O1 execution=E", ("fill", True)),
    ordinary_trade=("fill & fund", None),
    further_block=("fill & fund; fund2 order=O1", ("fill", True)),
    further_report=("fill & fund; fill2 order=O1", ("fill", False)),
    other_slice=("fill & fund; fill2 order=O1 broker_order=B & fund2 order=O1", None),
    filled_beside_a_report=("fill 600 & fund; fill2 order=O1; single2 order=O1", None),
    filled_beside_a_confirmation=("fill 600 & fund; single2 order=O1", ("fill", True)),
)
def test_the_report_that_a_block_shares(text, expected):
    book = arrange(text)
    order = order_totals.find_order(book, book["fund"])
    assert (order and (order.report.source.reference, order.is_certain)) == expected


@cases(
    f"{TWO_BLOCKS}; fill & fund agreed; single2 & fund2 F2:401",
    expect=["quantity"],
    fits=("fund2 F2:400", []),
    other_value=("fund2 F2:400 price=104", ["price"]),
    tolerated_value=("fund2 F2:400 price=104; rules near_price", []),
    rounded_value=("fund2 F2:400 price=103.0001", []),
    less=("single2 F2:399; fund2 F2:399 price=104", []),
    open_block_does_not_count=("fund2 F2:400; fund3 order=O1", []),
    agreed_block_counts=("fund2 F2:400; fund4 order=O1; single3 & fund3 order=O1 agreed", ["quantity"]),
    other_is_being_cancelled=("fund, cancel fund requested whole", []),
    too_much_alone=("fund absent; fund2 F2:1001", ["quantity"]),
    may_book_another_slice=("fund absent; fund2 F2:1001; fill2 order=O1 broker_order=C agreed", []),
    of_another_slice=("fund2 broker_order=C", []),
    only_confirmed=("fund2 absent; single2 F2:401 order=O1", ["quantity"]),
    only_a_notice=("fund2 absent; single2 order=O1, notice 401", ["quantity"]),
    agreed=("fund2 agreed", []),
    version_7=("rules version=7", []),
)
def test_a_further_block_books_only_what_was_executed(text, expected):
    assert [found.field for found in order_totals.check_total(arrange(text).trade("single2"))] == expected


@cases(
    "fill, single",
    expect=True,
    fully_confirmed=("fill, single2", False),
    notice=("fill execution=none", False),
    own_block=("fill absent; single, report F2:100, fill2", False),
    version_7=("rules version=7", False),
)
def test_confirmations_are_a_part_of_their_order(text, expected):
    book = arrange(text)
    assert order_totals.is_part_of_order(book, book["single"]) is expected


@cases(
    f"{BOTH_AGREED}; fill2 order=O1 broker_order=B replaces=fill",
    expect=["agreed", "agreed"],
    other_price=("fill2 price=101", ["change requested"] * 2),
    other_date=("fill2 later", ["change requested"] * 2),
    without_one_block=("fill2 600 price=98", ["agreed", "change requested"]),
    consent_to_that=("fill2 600 price=98; consent fill2", ["agreed"]),
    consent_reopens_all=("fill2 price=101; consent fill2", ["open", "open"]),
    refusal_keeps_all=("fill2 price=101; consent fill2 no", ["agreed", "agreed"]),
    corrected_back=("fill2 price=101; fill3 order=O1 broker_order=B replaces=fill2", ["agreed", "agreed"]),
    bust=("cancel fill2", ["change requested"] * 2),
    bust_is_accepted=("cancel fill2; consent cancel", []),
    bust_is_withdrawn=("cancel fill2; cancel2 cancel", ["agreed", "agreed"]),
    bust_is_restated=("cancel fill2; fill3 order=O1 broker_order=B", ["agreed", "agreed"]),
    bust_and_another_deal=("cancel fill2; fill3 order=O1 broker_order=B sell", ["change requested"] * 2),
)
def test_a_later_report_of_several_blocks(text, expected):
    assert [side.phase for side in play(text).pick("fund fund2")] == expected


@cases(
    "single; fill new",
    expect=True,
    notice=("fill execution=none", False),
    confirmation=("single2 execution=E new", False),
    names_the_execution=("single execution=fill", True),
    further_execution=("single execution=fill, fill2", False),
    combined=("single, fill2 combined", True),
    unconfirmed=("single absent; notice", False),
    unconfirmed_but_agreed=("single absent; notice amending", True),
)
def test_a_cancellation_busts_the_side(text, expected):
    book = arrange(text)
    assert order_shares.is_bust(*book.pick("single notice"), book.statement().header) is expected


@cases(
    "fill order=O1 broker_order=B; figures order=O1; report order=O1; cancel figures; consent cancel",
    expect=False,
    allocated_again=("allocation order=O1", False),
    accepted=("allocation order=O1; accept allocation", True),
    rejected=("allocation order=O1; accept allocation no", False),
    accepted_without_an_order=("allocation; accept allocation", True),
    accepted_with_its_own_notice=("allocation; notice; accept allocation", False),
    confirmed=("report2 order=O1", True),
    cites_the_allocation=("allocation order=O1; report2 cites=allocation", True),
    cites_one_without_an_order=("allocation; report2 cites=allocation", False),
    other_order=("report2 order=O2", False),
    other_slice=("report2 order=O1 broker_order=C", False),
    unrelated_number=("fill broker_order=none; report2 broker_order=C", False),
    new_report=("fill2 order=O1", False),
    running_total=("total order=O1", True),
    busted_since=("cancel2 fill; report2 order=O1", False),
)
def test_the_report_of_a_cancelled_trade_returns(text, expected):
    assert (play(text)["fill"] is not None) is expected


@cases(
    "allocation",
    expect=True,
    names_an_order=("allocation order=O1", False),
    paired=("report & allocation", False),
    agreed_alone=("allocation agreed", False),
    of_the_broker=("allocation absent; report", False),
)
def test_an_open_allocation_names_no_order(text, expected):
    assert unnamed_blocks._is_unnamed(arrange(text).pick("allocation report")[0]) is expected


@cases(
    "report F1:600 order=O1; report2 F2:400 order=O1; fill order=O1; "
    "figures F1:600 order=O1; figures2 F2:400 order=O1",
    expect="MAGR",
    one_block_settles_later=("report2 later; figures2 later", "MAGR"),
    no_block_has_the_reports_date=("fill later", "MISM"),
)
def test_a_block_keeps_its_own_date_if_another_has_the_reports(text, expected):
    assert play(text).answer == expected
