"""The guards of what an acceptance or consent binds a firm to. `guard_tables` explains the notation."""

from datetime import date

import pytest
from guard_tables import arrange, cases, name_sides, open_handler, play

from canonical.contracts.matching.engine import (
    acceptance,
    attribution,
    calculation,
    consent,
    contract,
    draft,
    draft_gaps,
    needless,
    parts,
)
from canonical.contracts.matching.engine.earlier import attribution as likeliest
from canonical.contracts.matching.engine.earlier import draft_claims
from canonical.message import Role


@cases(
    "rules by_acceptance; fill; amounts; accept amounts",
    expect=[True, True],
    rejected=("accept no", []),
    incomplete=("fill order=O1; amounts F1:600 order=O1", []),
    amounts_came_separately=("amounts absent; accept absent; allocation; figures; accept2 allocation", []),
    unallocated=("amounts absent; accept absent", []),
    no_rule=("rules absent", []),
    version_6=("rules version=6", []),
)
def test_an_acceptance_confirms_the_allocated_amounts(text, expected):
    accepted = acceptance.derive_accepted_parts(play(text).trade("fill"))
    assert [part.has_amounts for part in parts.flatten(accepted)] == expected


@cases(
    "rules by_acceptance; fill & amounts, amounts2 consented",
    expect=True,
    notice=("fill execution=none", True),
    confirmations_and_a_report=("fill, single", True),
    confirmations_without_a_report=("fill execution=none, single", False),
    one_fund_without_amounts=("amounts, fund3", False),
    brokers_request=("amounts2 absent; fill, fill2 consented", False),
    no_broker=("fill absent", False),
    no_allocation=("amounts absent, figures", False),
    no_rule=("rules absent", False),
)
def test_a_consent_is_the_brokers_acceptance(text, expected):
    book = arrange(text)
    name = name_sides(*book.pick("amounts figures"))
    assert acceptance.accept_allocations(book.trade(name), book.requests(name)) is expected


@pytest.mark.parametrize(("day", "expected"), [(26, [26, 25]), (20, [20, 25]), (19, [25, 25])])
def test_an_accepted_date_moves_only_the_report_and_never_before_the_trade(day, expected):
    book = arrange("fill, single")
    acceptance._accept_date(book, book["fill"], date(2026, 11, day), book["fill"].sources[0])
    assert [header.terms.settlement_date.day for header in book["fill"].headers] == expected


AMENDED = (
    "allocation order=O1; notice order=O1; single order=O1; single2 order=O1; affirm single; affirm2 single2"
)


@cases(
    f"{AMENDED}; single3 F2:400 later replaces=single2; consent single3",
    expect=("100", [25, 25, 26]),
    only_fund=("allocation F2:400; notice 400; single absent; affirm absent", ("100", [26, 26])),
    same_day=(
        "allocation F2:400; notice 400; single absent; affirm absent; single3 settlement_date=2026-11-20",
        ("100", [20, 20]),
    ),
    new_price=("single3 price=105", ("102", [25, 25, 26])),
    notice_moves_all=(
        "single3 absent; consent absent; notice2 later replaces=notice; consent2 notice2",
        ("100", [26, 26, 26]),
    ),
    interest_keeps_the_dates=(
        "single F1:600+accrued=5; single3 absent; consent absent; notice2 later replaces=notice; "
        "consent2 notice2",
        ("100", [25, 25, 26]),
    ),
)
def test_an_amendment_carries_over_to_the_brokers_other_messages(text, expected):
    broker = play(text)["notice"]
    assert (
        broker.block["price"],
        [header.terms.settlement_date.day for header in broker.headers],
    ) == expected


@cases(
    "single, single2 F1:400@101 later; rules version=7",
    expect=[26, 26],
    other_fund=("single2 F2:400", [25, 26]),
    beside_an_unmoved_fund=("single F1:600 F3:100; single2 settlement_date=2026-11-24", [25, 24]),
    interest=("single F1:600+accrued=5", [25, 26]),
    version_8=("rules version=8", [25, 26]),
)
def test_the_parts_of_a_fund_move_together(text, expected):
    book = arrange(text)
    days = consent._derive_dates(book.trade("single"), book["single"].statements[1:])
    assert [moved.day for moved in days.values()] == expected


@cases(
    "notice, single, single2 price=105 & allocation",
    expect="102",
    still_the_average=("notice price=102.01", "102.01"),
    incomplete=("notice 1100", "100"),
    implied=("notice absent", "102"),
    no_block=("notice absent; allocation absent", None),
)
def test_the_average_after_an_amended_confirmation(text, expected):
    block = consent._derive_block(arrange(text).trade("single"))
    assert (block and block["price"]) == expected


@cases(
    "report & allocation factor=0.5 days_accrued=3",
    expect=("0.5", None),
    other_security=("report sony", None),
    own_bond_terms=("report, notice factor=0.4", ("0.4", None)),
    share=("allocation factor=none days_accrued=none", None),
)
def test_a_consent_keeps_the_factor_that_only_its_author_states(text, expected):
    book = arrange(text)
    bond = consent._accept_terms(book, *book.pick("allocation report")).bond
    assert (bond and (str(bond.factor), bond.days_accrued)) == expected


@cases(
    "notice bond & allocation factor=0.5",
    expect=["factor"],
    broker_marks_no_bond=("notice bond=none", ["factor"]),
    both_state_it=("notice factor=0.5", []),
    factor_of_one=("allocation factor=1", []),
    second_currency=("allocation factor=1 F1:1000+settles=USD", ["settlement_currency"]),
    own_currency=("allocation factor=1 F1:1000+settles=JPY", []),
)
def test_the_calculation_confirms_no_term_of_the_investor_alone(text, expected):
    amounts = calculation.calculate_trade(arrange("notice & allocation").trade("notice"))
    problems = calculation.iter_unconfirmable(arrange(text).trade("notice"), amounts)
    assert [problem.field for problem in problems] == expected


@cases(
    "notice apple dollars",
    expect=False,
    yen=("notice currency=JPY", True),
    local_code=("notice code=7203", True),
    japanese_isin=("notice sony", True),
)
def test_a_trade_is_japanese(text, expected):
    assert calculation._is_japanese(arrange(text)["notice"]) is expected


# The calculation gives 60,066 yen, or 600.66 dollars.
@cases(
    "single F1:600+settles=USD:600.7+rate=USD/JPY:100 & fund",
    expect="600.7",
    other_net_amount=("single F1:600+commission=61+settles=USD:600.7+rate=USD/JPY:100", "600.66"),
    without_a_rate=("single F1:600+commission=61+settles=USD:600.7", None),
    disputed_currency=("fund F1:600+settles=EUR", None),
    withheld=("rules speaks_first", "600.66"),
    disclosed=("rules speaks_first; fund, figures F1:600+settles=USD:600.7", "600.7"),
)
def test_the_calculated_amount_in_a_second_currency(text, expected):
    paid = calculation.calculate_trade(arrange(text).trade("single")).funds[0].settlement_amount
    assert (paid and str(paid.net.amount)) == expected


@cases(
    "report; report2 new; notice new; cancel report new",
    expect=(True, False),
    with_the_block_that_is_left=("cancel with=notice", (True, False)),
    with_funds=("cancel with=report2", (False, True)),
    notice=("cancel absent", (False, True)),
    adoption=("adopt report new", (False, False)),
)
def test_a_request_only_cancels_or_states_figures(text, expected):
    book = arrange(text)
    change = book.change(book.new)
    assert (draft.only_cancels(change), draft.is_statement(change)) == expected


@cases(
    "single, single2, notice & fund, allocation F2:300 F3:100; cancel single new",
    expect="F1",
    named_fund=("cancel notice account=F2", "F2"),
    notice=("cancel notice", "F1 F2"),
    investors_message=("cancel allocation", "F2 F3"),
)
def test_the_funds_that_a_request_cancels(text, expected):
    book = arrange(text)
    found = draft.collect_cancelled(book, book["single"], book.change("cancel"))
    assert found == {f"jasdec:{code}" for code in expected.split()}


@cases(
    "allocation; cancel allocation account=F1 new; fund with=cancel new",
    expect=True,
    all_funds=("cancel account=none", False),
    other_fund=("cancel account=F2", False),
    further_cancellation=("cancel2 allocation with=fund new", False),
)
def test_an_entry_replaces_one_fund(text, expected):
    book = arrange(text)
    assert contract._is_fund_replacement(book.admitted(book.new)) is expected


@cases(
    "report, report2 requested; cancel report2 new",
    expect="",
    one_fund=("cancel account=F1", "report"),
    bust=("cancel execution=E order=O1", "report"),
    names_its_order=("cancel order=O1", ""),
    with_a_statement=("notice with=cancel new", "report"),
    replacement=("report3 replaces=report2 new", "report"),
    replaces_the_agreed_message=("report3 replaces=report new", ""),
)
def test_a_message_changes_a_request_and_does_not_withdraw_it(text, expected):
    book = arrange(text)
    found = open_handler(book)._find_pending(Role.BROKER, book.submission(book.new).messages)
    assert name_sides(found) == expected


@cases(
    "single, single2, single3 replaces=single requested; single4 new",
    expect=True,
    after_a_cancellation=("single, cancel single2 requested", False),
    replaces_another=("single4 replaces=single2", True),
    replaces_the_same=("single4 replaces=single", False),
    replaces_the_request=("single4 replaces=single3", False),
)
def test_a_request_stands_beside_the_draft(text, expected):
    book = arrange(text)
    assert open_handler(book)._is_beside(book.requests("single"), book.change("single4")) is expected


@cases(
    "single, single2, cancel single requested, single3 requested",
    expect=["cancel"],
    restates_the_fund=("single3 F1:500", ["cancel", "single3"]),
    states_the_block=("single, notice requested", ["cancel", "notice"]),
    replaces_the_restatement=(
        "single3 F1:500, single4 replaces=single3 requested",
        ["cancel", "single3", "single4"],
    ),
)
def test_the_requests_that_end_with_a_refused_cancellation(text, expected):
    book = arrange(text)
    ended = open_handler(book)._select_ended(book["single"], book.requests("single"), [book.change("cancel")])
    assert [request.change.messages[0].reference for request in ended] == expected


@cases(
    "single, single2 & allocation; single, report F1:1 F3:1 requested",
    expect=True,
    replacement=("report replaces=single", False),
    notice=("single, notice requested", False),
    quantity_of_the_block=("report F1:999 F3:1", False),
    one_fund_of_that_quantity=("report F1:1000", True),
)
def test_a_statement_outlives_a_refusal_as_a_trade(text, expected):
    book = arrange(text)
    request = book.requests("single")[-1]
    assert open_handler(book)._is_own_trade(book["single"], request, {"jasdec:F1"}) is expected


@cases(
    "report affirmed & allocation, cancel allocation requested, allocation2 requested",
    expect=[True, True],
    own_amounts=("allocation, figures F1:600 requested", [False, True]),
    one_fund=("allocation2 F1:600", [True, False]),
    only_cancelled=("allocation2 absent", [False, False]),
    rejected=("report rejected", [False, False]),
)
def test_a_new_allocation_keeps_the_responses_that_affirm_its_funds(text, expected):
    book = arrange(text)
    changes = [request.change for request in book.requests("report")]
    broker = open_handler(book)._try_out(book["report"], changes).get(book["report"].id)
    assert [any(line in response.lines for response in broker.responses) for line in (0, 1)] == expected


@cases(
    "single, single2, cancel single requested & figures, cancel2 figures account=F1 requested",
    expect="AGREED",
    only_the_broker=("cancel2 absent", "PENDING"),
    different_funds=("cancel2 account=F2", "PENDING"),
)
def test_both_firms_remove_a_fund(text, expected):
    book = arrange(text)
    assert open_handler(book).judge(book["single"], book.requests("single")).verdict.name == expected


@cases(
    "rules version=8; single, single2, fill, fill2 1100 replaces=fill requested & allocation; single3 new",
    expect=True,
    lowered=("fill2 900", False),
    unchanged=("fill2 1000", False),
    lowered_with_a_gap=("fill2 600; single, cancel single2 requested", True),
    notice=("fill execution=none; fill2 execution=none", False),
)
def test_a_raised_report_makes_room_for_a_fund(text, expected):
    book = arrange(text)
    assert bool(draft_claims.find_joined(book, book.statement(), open_handler(book)._try_out)) is expected


@cases(
    "figures; report; report2 price=101 replaces=report; consent report2; cancel figures account=F2; "
    "figures2 F1:600 F2:300 price=101 new",
    expect="figures",
    other_funds=("figures2 F1:600 F3:300", None),
    changes_the_consented_fund=("figures2 F1:500 F2:300", None),
    other_kind=("allocation price=101 new", None),
)
def test_a_block_rebooks_what_a_consent_has_left(text, expected):
    book = play(text)
    left = open_handler(book)._try_out(book["figures"], [book.change("cancel")]).get(book["figures"].id)
    assert draft_gaps._find_consented(book["figures"], left, book.statement()) == expected


@cases(
    "figures; report; report2 F1:600 replaces=report; consent report2; single3 new",
    expect=[],
    removed_fund=("single3 F2:400", ["VACANT"]),
    agreed_fund=("single3 F1:600", []),
)
def test_a_trade_expects_a_fund_again(text, expected):
    book = play(text)
    claims = attribution.list_claims(book, book["report"], book.statement())
    assert [claim.priority.name for claim in claims] == expected


@cases(
    "notice & allocation",
    expect=True,
    reported=("notice, report", True),
    confirmed=("notice, single", False),
    other_fund_confirmed=("notice, single2", True),
    not_its_fund=("allocation F2:1000", False),
)
def test_a_trade_awaits_a_single_confirmation(text, expected):
    book = arrange(text)
    assert likeliest._awaits(book, book["notice"], "jasdec:F1") is expected


@cases(
    "single F1:600 F4:100, single2, report F3:100; single5 F1:1 new",
    expect="single",
    other_fund=("single5 F2:1", "single2"),
    two_messages=("single5 F1:1 F2:1", None),
    reported_fund=("single5 F3:1", None),
    report=("report2 new", "report"),
)
def test_the_agreed_message_of_some_funds(text, expected):
    book = arrange(text)
    assert needless._find_agreed(book["single"], book.statement()) == expected


@cases(
    "figures order=O1; notice order=O1; single order=O1; single2 order=O1; "
    "figures2 price=101 replaces=figures; consent figures2; single3 F1:1 new",
    expect="single",
    unknown_fund=("single3 F3:1", None),
    report_of_one_fund=("report F2:1 new", "single2"),
    notice=("notice2 new", "notice"),
)
def test_the_superseded_message_of_some_funds(text, expected):
    book = play(text)
    assert needless._find_agreed(book["single"], book.statement()) == expected


@cases(
    "report; report2 replaces=report; affirm report new",
    expect=True,
    one_line=("affirm answers=report/1", True),
    rejection=("affirm no", False),
    in_force=("affirm report2", False),
    trust_bank=("bank report new", False),
    consent_in_an_open_trade=("consent report2 new", False),
    consent_in_an_agreed_trade=("figures; consent report2 new", True),
    pending_request=("figures; report3 later replaces=report2; consent report3 new", False),
    cancellation_that_took_effect=("cancel report2 account=F1; consent cancel new", True),
    cancellation_while_the_side_lives=("cancel report new", False),
)
def test_a_message_needs_only_a_receipt(text, expected):
    book = play(text)
    assert (needless.find_needless(book, book.admitted(book.new)[0]) is not None) is expected


@cases(
    "allocation order=O1; accept allocation no; single order=O1",
    expect=[(1,)],
    all_funds=("single F1:600 F2:400", []),
    only_the_block=("single absent; notice", [(0, 1)]),
    second_statement=("single2 order=O1", [(1,)]),
    acceptance=("accept absent; accept2 allocation; single absent; report", [(0, 1)]),
)
def test_a_rejection_ends_for_the_funds_that_are_confirmed(text, expected):
    assert [response.lines for response in play(text)["allocation"].responses] == expected
