"""The guards that only matching/6 and 7 run. `guard_tables` explains the notation."""

from guard_tables import arrange, cases, name_sides, play

from canonical.contracts.matching.engine import statement
from canonical.contracts.matching.engine.earlier import crossing, suspension
from canonical.contracts.matching.engine.earlier.single_funds import find_allocation, merge_by_funds
from canonical.contracts.matching.engine.storage import group_links


@cases(
    "single order=O1, single2 changed; fund order=O1; fund2 order=O1",
    expect=True,
    other_deal=("fund2 sell", False),
    other_quantity=("fund2 F2:300", False),
    two_fit=("fund3 F2:400 order=O1", False),
    different_orders=("fund broker_order=A; fund2 broker_order=B", False),
    one_is_paired_here=("single & fund", True),
    one_is_confirmed_elsewhere=("single3 F2:400 & fund2", False),
    covered=("single & allocation", False),
    agreed=("single agreed", False),
    several_funds_in_a_message=("single, single3; fund2 F2:400 F3:100", False),
    running_total=("single2 absent; single changed, total2 1000; fund2 order=none", True),
    running_total_at_another_price=("single2 absent; single changed, total2 1000; fund2 price=101", False),
)
def test_single_funds_cover_a_side(text, expected):
    book = arrange(f"rules version=7; notice sony changed; {text}")
    merge_by_funds(book)
    assert book.layout("single").endswith("fund, fund2") is expected


@cases(
    "rules version=7; fund order=O1; fund2 order=O1; single order=O1 new",
    expect="fund",
    other_deal=("fund sell", ""),
    other_price=("fund price=101", ""),
    other_order=("fund broker_order=A; single broker_order=B", ""),
    two_fit=("fund2 F1:600", ""),
    only_side=("fund2 absent", ""),
    beside_a_report=("report order=O1", "fund"),
    names_a_block=("single block=B", ""),
    whole_block=("report F1:600 new", ""),
    version_6=("rules version=6", ""),
)
def test_the_allocation_of_a_single_confirmation(text, expected):
    book = arrange(text)
    given = group_links(statement.list_given_links(book.submission(book.new).messages[0]))
    found = find_allocation(book, book.statement(), given, book.list_neighbours(book["fund"]))
    assert name_sides(found) == expected


@cases(
    "rules version=7; fill, fill2 replaces=fill requested; fill3 replaces=fill new",
    expect=True,
    names_the_request=("fill3 replaces=fill2", True),
    bust=("cancel fill execution=E new", True),
    new_is_a_notice=("fill3 execution=none order=O1", False),
    new_is_a_confirmation=("report execution=E replaces=fill new", False),
    new_has_funds=("total execution=E replaces=fill new", False),
    old_is_a_notice=("fill2 execution=none", False),
    old_has_funds=("fill2 absent; fill, total execution=E replaces=fill requested", False),
    old_is_a_bust=("fill2 absent; fill, cancel fill execution=E requested; fill3 replaces=cancel", False),
    version_6=("rules version=6", False),
)
def test_a_later_report_overtakes_a_request(text, expected):
    book = arrange(text)
    assert (suspension.find_outdated_request(book, book.admitted(book.new)) is not None) is expected


@cases(
    "report & allocation, allocation2 F1:500 F2:400 F3:100 requested; single F1:500 new",
    expect=True,
    other_quantity=("single F1:501", False),
    unchanged_fund=("single F2:400", False),
    added_fund=("single F3:100", False),
    open_block=("allocation3", False),
    open_notice=("notice", True),
    beside_a_cancellation=("allocation, cancel allocation requested", True),
    brokers_own_request=("allocation2 absent; report, report2 F1:500 requested", False),
)
def test_a_confirmation_anticipates_the_brokers_consent(text, expected):
    book = arrange(text)
    assert suspension.anticipates_consent(book, book["report"], book.statement()) is expected


@cases(
    "single, cancel single requested whole, single2 requested",
    expect=False,
    replacement=("single2 replaces=single", True),
    notice=("single2 absent; single, notice requested", True),
)
def test_cancelling_the_last_confirmation_cancels_the_trade(text, expected):
    book = arrange(text)
    limited = suspension.limit_cancellations(book, book["single"], book.requests("single"))
    assert limited[0].change.cancels is expected
    assert len(suspension.select_changes(limited)) == (1 if expected else 2)


@cases(
    "total & allocation; total2 new",
    expect=True,
    other_price=("total2 price=101", False),
    one_other_price=("total2 F2:400 F3:100@101", False),
    other_price_with_amounts=("total2 price=101; allocation, figures", True),
    notice=("notice new", False),
    report=("report new", False),
    stated_block=("total, notice", False),
)
def test_a_crossing_block_is_only_a_running_total(text, expected):
    book = arrange(text)
    assert crossing._is_running_total(book.trade("total"), book.change(book.new)) is expected


@cases(
    "rules version=7; report & allocation; fill new",
    expect=True,
    with_funds=("total new", False),
    sides_agree=("total new; report affirmed", True),
    version_6=("rules version=6", False),
)
def test_a_block_answers_all_corrected_reports(text, expected):
    book = arrange(text)
    assert (
        crossing.answers_all(book.trade("report"), book.change(book.new), book.change("allocation"))
        is expected
    )


@cases(
    "rules version=7; figures; report; report2 price=101 replaces=report",
    expect="CREQ",
    rival_amendment=("report3 price=102 replaces=report", "not_allowed"),
    replaces_the_request=("report3 price=102 replaces=report2", "not_allowed"),
    cancels_instead=("cancel report", "CREQ"),
    cancels_twice=("report2 absent; cancel report; cancel2 report", "not_allowed"),
    cancels_fund_by_fund=("report2 absent; cancel report account=F1; cancel2 report account=F2", "CREQ"),
    equal_amendment=("figures2 price=101 replaces=figures", "MAGR"),
    other_amendment=("figures2 price=102 replaces=figures", "not_allowed"),
    same_fund_cancelled=("report2 absent; cancel report account=F1; cancel2 figures account=F1", "MAGR"),
    other_fund_cancelled=(
        "report2 absent; cancel report account=F1; cancel2 figures account=F2",
        "not_allowed",
    ),
    amendment_crosses_a_cancellation=(
        "report2 absent; cancel report; figures2 F1:600 replaces=figures",
        "not_allowed",
    ),
    consent_fund_by_fund=(
        "report2 absent; cancel report; cancel2 figures account=F1; cancel3 figures account=F2",
        "CANA",
    ),
    trust_bank_cannot_consent=("bank report2", "unknown_reference"),
    consent_after_refusal=("consent report2 no; consent2 report2", "unknown_reference"),
)
def test_a_second_message_while_a_request_is_pending(text, expected):
    assert play(text).answer == expected
