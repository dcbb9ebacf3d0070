"""The guards of a side's block, and of the agreed record. `guard_tables` explains the notation."""

from decimal import Decimal

import pytest
from guard_tables import arrange, cases, play

from canonical.contracts.matching.engine import (
    comparison,
    consistency,
    features,
    order_formats,
    order_totals,
    parts,
    responses,
    revisions,
    single_changes,
    single_funds,
    supersession,
)


@cases(
    "single & figures F1:600; rules near_amounts",
    expect=("EQUAL", 60066),
    affirmed=("single affirmed", ("AFFIRMED", 60066)),
    tolerated=("single F1:600+commission=61", ("INVESTOR", 60066)),
    only_allocated=("figures absent; single F1:600+commission=61 affirmed & fund", ("AFFIRMED", 60067)),
    affirmed_by_the_rules=("figures absent; single & fund; rules auto_affirm", ("AFFIRMED", 60066)),
    tolerated_allocated_price=(
        "figures absent; single affirmed & fund F1:600@101; rules near_price",
        ("AFFIRMED", 60066),
    ),
)
def test_the_line_that_is_recorded(text, expected):
    [part] = comparison.compare_trade(arrange(text).trade("single")).record.parts
    assert (part.basis.name, part.figures.net.amount) == expected


@cases(
    "single affirmed factor=0.5; single2 F1:600 affirmed factor=0.5",
    expect=True,
    other_amount=("single2 F1:600+commission=1", True),
    other_security=("single2 sony", False),
    other_local_code=("single code=7203; single2 code=6758", False),
    other_factor=("single2 factor=0.4", False),
    factor_of_one=("single factor=none; single2 factor=1", True),
    other_conditions=("single2 F1:600+stamp_duty=CRST/GBSX", False),
)
def test_two_revisions_of_a_part_have_one_deal(text, expected):
    book = arrange(text)
    old, new = (comparison.compare_trade(book.trade(name)).record.parts[0] for name in ("single", "single2"))
    assert (revisions._describe_deal(old) == revisions._describe_deal(new)) is expected


@cases(
    "rules trust_bank; figures; report; bank report",
    expect="MAGR",
    one_fund=("bank account=F1", "PEND"),
    rejects_one_fund=("bank account=F1 no", "MISM"),
    amended=("figures2 F1:600 F2:300 replaces=figures; consent figures2", "PEND"),
    changed_fund_is_affirmed=(
        "figures2 F1:600 F2:300 replaces=figures; consent figures2; bank2 consent account=F2",
        "MAGR",
    ),
    amendment_is_vetoed=(
        "figures2 F1:600 F2:300 replaces=figures; consent figures2; bank2 consent no",
        "MISM",
    ),
)
def test_the_trust_bank_affirms_each_revision(text, expected):
    assert play(text).answer == expected


@cases(
    "notice & allocation, fund3 F3:100; notice 1100",
    expect="1100",
    unpaired=("notice absent", "1100"),
    exceeds_the_brokers_block=("notice 100", "1100"),
)
def test_an_investors_block_is_its_total(text, expected):
    book = arrange(text)
    single_funds.total_investor_block(book, book["allocation"])
    assert book["allocation"].block["quantity"] == expected


@cases(
    "total 900 changed",
    expect="900",
    second_total=("total, total2 900", "1000"),
    second_total_when_agreed=("total, total2 900 agreed", "900"),
    stated_block=("total, notice 900", "900"),
    redrafted_under_a_name=("total block=B amending", "600"),
    redrafted_without_a_name=("total amending", "900"),
    named=("total block=B", "900"),
    redrafted_in_version_7=("total block=B amending; rules version=7", "900"),
    execution_comes_first=("total, fill 800, total2 900", "800"),
    total_names_its_order=("total, fill 800, total2 900 order=O1", "900"),
    execution_in_version_7=("total, fill 800, total2 900; rules version=7", "900"),
    total_names_an_execution=("total execution=E", "900"),
)
def test_a_brokers_block_is_its_total(text, expected):
    book = arrange(text)
    single_funds.total_broker_blocks(book, ())
    assert book["total"].block["quantity"] == expected


@cases(
    "total",
    expect=(True, True),
    two_funds=("total F1:600 F2:400", (False, False)),
    stated_block=("total, notice", (False, False)),
    report_of_one_fund=("total, report F2:400", (False, True)),
    no_block=("total absent; single", (False, True)),
    no_funds=("total absent; notice", (False, False)),
    investors_fund=("total absent; fund", (False, True)),
    split_allocation=("total absent; allocation, fund3", (False, True)),
    calculated_whole=("total absent; fund, figures", (False, False)),
)
def test_a_side_is_a_running_total_or_sent_singly(text, expected):
    book = arrange(text)
    side = book[next(iter(book.items))]
    assert (side.is_running_total, single_funds.sends_singly(book, side)) == expected


@cases(
    "single, single2 & allocation; cancel single new",
    expect="jasdec:F1",
    two_funds=("single F1:600 F3:100", None),
    with_the_block_that_is_left=("notice with=cancel new", "jasdec:F1"),
    with_a_new_fund=("single3 with=cancel new", None),
    two_cancellations=("cancel2 single2 with=cancel new", None),
    investors_equal_reference=("cancel allocation cancels=single", None),
)
def test_a_request_only_cancels_one_confirmation(text, expected):
    book = arrange(text)
    assert single_changes.find_cancelled_fund(book, book["single"], book.change(book.new)) == expected


@cases(
    "figures; report; single block=report; single3 F1:600 replaces=single new",
    expect=True,
    other_fund=("single3 F2:400", False),
    other_amount=("single3 F1:600+commission=1", False),
    other_reference=("single3 replaces=report", False),
    with_a_block=("report2 F1:600 replaces=single new", False),
    with_a_notice=("notice with=single3 new", False),
)
def test_an_equal_repetition_needs_no_consent(text, expected):
    book = play(text)
    assert (
        single_changes.renew_repetition(book, book["report"], book.admitted(book.new)) is not None
    ) is expected


# The broker consents to another quantity for F2, and to the new fund F3.
REALLOCATED = (
    "amounts order=O1; single order=O1; single2 order=O1; "
    "amounts2 F1:600 F2:300 F3:100 replaces=amounts order=O1; accept amounts2"
)


@cases(
    f"{REALLOCATED}; single3 new",
    expect=True,
    added_with_other_amounts=("single3 F3:100+commission=1", True),
    added_with_another_quantity=("single3 F3:99", False),
    without_amounts=("fund3 new", False),
    two_funds=("single3 F2:300 F3:100", False),
    outdated_fund=("single3 F2:300", True),
    outdated_with_other_amounts=("single3 F2:300+commission=1", False),
    outdated_with_a_block=("report F2:300 new", False),
    confirmed_fund=("single3 F1:600", False),
)
def test_a_message_states_a_fund_of_the_consent(text, expected):
    book = play(text)
    assert bool(supersession.select_added(book["single"], book.statement())) is expected


@cases(
    f"{REALLOCATED}; cancel single2 new",
    expect=True,
    unchanged_fund=("cancel single", False),
    calculation_confirms=("rules by_calculation", False),
    consent_by_a_person=("accept absent; consent amounts2", False),
)
def test_a_broker_cancels_in_order_to_confirm_again(text, expected):
    book = play(text)
    assert (
        single_changes.is_reconfirming(book.trade("single"), book["single"], book.change("cancel"))
        is expected
    )


@cases(
    REALLOCATED,
    expect=([True, False, False], [False, False]),
    removed=("amounts2 F1:600", ([True, False, False], [False, True])),
)
def test_the_confirmations_that_still_stand_or_are_redundant(text, expected):
    book = play(text)
    side = book["single"]
    standing = [single_changes.is_confirmed_singly(book, side, f"jasdec:F{number}") for number in "123"]
    assert (standing, [supersession.is_redundant(side, part) for part in side.superseded.parts]) == expected


@cases(
    "fill, report; fill2 replaces=fill new",
    expect=True,
    with_its_order=("fill2 order=O1", True),
    bust=("cancel fill new", True),
    further_report=("fill2 replaces=none", True),
    notice=("fill2 execution=none", False),
    confirmation=("single execution=E replaces=fill new", False),
    with_funds=("total execution=E replaces=fill new", False),
    cancels_a_confirmation=("cancel report new", False),
    investors_equal_reference=("allocation; cancel allocation cancels=fill new", False),
)
def test_a_request_only_changes_an_execution_report(text, expected):
    book = arrange(text)
    assert bool(order_totals.list_report_changes(book, [book.change(book.new)])) is expected


@pytest.mark.parametrize(
    ("text", "quantity", "is_break"), [("fill", 1001, True), ("fill", 999, False), ("notice", 1001, False)]
)
def test_a_block_does_not_outgrow_its_execution_report(text, quantity, is_break):
    book = arrange(f"{text}, single")
    book.set_quantity(book["single"], Decimal(quantity))
    assert bool(order_totals.check_total(book.trade("single"))) is is_break


@cases(
    "notice, single & fund",
    expect=(None, None),
    notice=("notice order_format=basic", ("basic", None)),
    message_before_notice=("notice order_format=basic; single order_format=program", ("program", None)),
    line_before_message=("single F1:600+format=basic order_format=program", ("basic", None)),
    another_funds_message=("notice, total2 order_format=basic", (None, None)),
    disputed=("single order_format=basic; fund order_format=program", ("basic", "program")),
    affirmed=("single order_format=basic affirmed; fund order_format=program", ("basic", "basic")),
    only_allocated=("single affirmed; fund F1:600+format=program, figures F1:600", (None, "program")),
    orders_differ=("notice, fill order_format=basic, fill2", (None, None)),
    version_6=("notice order_format=basic; rules version=6", (None, None)),
)
def test_each_firms_order_format_of_a_part(text, expected):
    trade = arrange(text).trade("single")
    assert order_formats.OrderFormats(trade).read(trade.pair_parts()[0]) == expected


@cases(
    "single affirmed, single2 affirmed & allocation",
    expect=True,
    further_allocated_fund=("allocation, fund3", False),
    whole_block=("allocation, fund3; single, notice", True),
    unaffirmed_part=("single, single3 F2:100@101", False),
)
def test_the_investor_has_affirmed_everything(text, expected):
    assert responses._is_all_affirmed(*arrange(text).pick("single allocation")) is expected


@cases(
    "single affirmed, single2 affirmed",
    expect="1000",
    one_is_rejected=("single2 rejected", None),
    two_currencies=("single2 dollars", None),
    version_7=("rules version=7", None),
)
def test_affirmed_confirmations_make_a_block(text, expected):
    block = arrange(text).trade("single").broker.block
    assert (block and block["quantity"]) == expected


@cases(
    "allocation F1:600+reference=A, figures F1:600+reference=C",
    expect="C",
    only_allocated=("figures F1:600", "A"),
)
def test_the_reference_of_a_calculated_part(text, expected):
    [part] = parts.flatten(arrange(text).trade("figures").investor.parts)
    assert part.reference == expected


@cases(
    "notice, single price=98, single2 price=110 & fund price=98, fund2 price=110",
    expect=[False, True],
    one_price=("fund2 price=98", [False, False]),
    several_funds=("fund2 F2:300 F3:100", [False, False]),
)
def test_a_firm_states_no_average(text, expected):
    assert list(map(consistency._prices_singly, arrange(text).pick("notice fund"))) == expected


def test_a_stored_response_keeps_its_fund_after_another_is_cancelled():
    book = play("report; affirm report account=F2 no; cancel report account=F1")
    assert [response.lines for response in book["report"].responses] == [(1,)]


@pytest.mark.parametrize(
    ("name", "expected"), [("matching/8:abc", True), ("matching/7", False), (None, False)]
)
def test_a_version_has_a_feature(name, expected):
    assert features.has_feature(name, features.Feature.LINES) is expected


@cases(
    "single & allocation F1:600+investor_account=A1, figures F1:600",
    expect="A1",
    own_account=("figures F1:600+investor_account=A2", "A2"),
    other_details=("figures F1:600+investor_agent=CUSTJPJT", None),
)
def test_only_figures_without_settlement_details_take_those_of_the_allocation(text, expected):
    trade = arrange(text).trade("single")
    assert trade.read_part(trade.pair_parts()[0][1]).get("investor_account") == expected
