"""Which messages join a changing trade from matching/9 on, with a row for each clause.

`guard_tables` explains the texts. A message that joins is answered CREQ, and an open one gets only a receipt.
"""

from guard_tables import cases, play

_UNCHANGED = {"figures & report", "figures2 & report2"}
_CORRECTED = {"figures3 & report3", "figures4 & report4"}


@cases(
    "figures; report; cancel report; report2 F1:500 F3:300 price=101",
    expect="",
    same_funds=("report2 F1:600 F2:400", ""),
    same_price=("report2 price=100", ""),
    common_order=("figures order=O1; report order=O1; report2 order=O1", ""),
    names_the_block=("report block=B1; report2 block=B1", "CREQ"),
    cites_the_allocation=("report2 cites=figures", "CREQ"),
    repeats_a_line=("report2 F1:600 F3:300 price=100", "CREQ"),
    repeats_the_block=("report2 F1:500 F3:500 price=100", "CREQ"),
    one_fund_of_the_blocks_size=("report2 F3:1000 price=100", ""),
    another_order=("figures order=O1; report order=O1; report2 F1:600 F2:400 price=100 order=O2", ""),
)
def test_a_new_block_joins_a_cancellation_only_with_proof(text, expected):
    assert play(text).answer == expected


@cases(
    "fill order=O1; figures order=O1; single order=O1; single2 order=O1; cancel single2; "
    "single3 F3:300 price=101 order=O1",
    expect="CREQ",
    without_a_report=("fill absent", ""),
    without_the_order=("single3 order=none", ""),
    under_a_notice=("fill execution=none; single3 price=100", "CREQ"),
    beside_a_notice=("fill execution=none", ""),
)
def test_an_order_is_proof_only_with_its_report_or_notice(text, expected):
    assert play(text).answer == expected


@cases(
    "figures; report; figures2 price=101 replaces=figures; cancel report; report2 price=101",
    expect="MAGR",
    other_lines=("report2 price=102", ""),
    one_of_its_funds=("report2 absent; single F1:600 price=101", "CREQ"),
    another_order=("figures order=O1; figures2 order=O1; report2 order=O2", ""),
)
def test_the_lines_of_the_counterpartys_draft_are_proof(text, expected):
    assert play(text).answer == expected


@cases(
    "figures; single; single2; figures2 F1:100 F2:400; single3 F1:100; single4 F2:400; "
    "cancel single2; cancel2 single4; single5 F2:400+commission=7",
    expect="",
    only_one_is_changing=("cancel2 absent", "CREQ"),
    cites_one=("single5 cites=figures2", "CREQ"),
    equal_trades=("figures2 F1:600 F2:400; single3 F1:600", "CREQ"),
)
def test_a_fund_that_fits_different_trades_stays_open(text, expected):
    assert play(text).answer == expected


@cases(
    "figures; report; cancel report; report2 F1:500 F3:300 price=101; "
    "figures2 F1:500 F3:300 price=101 replaces=figures",
    expect="MAGR",
    other_lines=("figures2 F1:500 F3:200", "CREQ"),
    a_further_line=("report2 F1:500 F3:300 F4:100", "CREQ"),
    other_amounts=("report2 F1:500+commission=7 F3:300", "CREQ"),
    another_order=("figures order=O1; figures2 order=O1; report2 order=O2", "CREQ"),
    another_deal=("report2 sell", "CREQ"),
    nothing_is_withdrawn=("cancel absent", "CREQ"),
)
def test_an_open_side_completes_the_drafts_only_with_equal_figures(text, expected):
    assert play(text).answer == expected


@cases(
    "figures; report; cancel figures; figures2 price=101; report2 price=101 replaces=report",
    expect="MAGR",
    both_withdraw=("report2 absent; cancel2 report", "CANA"),
    the_cancellation_has_consent=("report2 absent; consent cancel", "CANA"),
)
def test_an_open_allocation_completes_the_brokers_replacement(text, expected):
    assert play(text).answer == expected


@cases(
    "figures; single; single2; cancel single2; single3 F3:400; single4 F4:100; "
    "figures2 F1:600 F3:400 replaces=figures",
    expect="MAGR",
    grouped_by_order=(
        "figures order=O1; figures2 order=O1; single3 order=O1; single4 order=O1",
        "MAGR",
    ),
    a_fund_is_missing=("figures2 F1:600 F3:400 F2:100", "CREQ"),
)
def test_single_confirmations_complete_the_drafts_one_by_one(text, expected):
    assert play(text).answer == expected


@cases(
    "figures; report; cancel report; report2 price=101; affirm report2; figures2 price=101 replaces=figures",
    expect="CANA MAGR",
    has_its_own_allocation=(
        "affirm absent; figures2 absent; figures3 price=101; figures4 price=101 replaces=figures",
        "CREQ",
    ),
)
def test_only_an_affirmed_trade_joins_another(text, expected):
    assert play(text).answer == expected


@cases(
    "allocation; report; affirm report; report2; affirm2 report2; cancel report",
    expect="CREQ",
    allocated_again=("allocation2 replaces=allocation", "CREQ"),
    other_amounts=("report2 F1:600+commission=7 F2:400", "CREQ"),
)
def test_an_affirmed_twin_does_not_take_the_place_of_a_busted_block(text, expected):
    book = play(text)
    assert (book.answer, book.layout("report2")) == (expected, "report2")


@cases(
    "rules by_calculation auto_affirm; allocation; notice; cancel notice; notice2 price=101; "
    "allocation2 price=101 replaces=allocation",
    expect="MAGR",
    another_block=("notice2 900", "CREQ"),
)
def test_an_open_notice_completes_the_drafts_of_a_calculated_trade(text, expected):
    assert play(text).answer == expected


@cases(
    "rules by_calculation auto_affirm; allocation; notice; cancel allocation; allocation2 price=101; "
    "notice2 price=101 replaces=notice",
    expect="MAGR",
    another_block=("notice2 900", "CREQ"),
)
def test_an_open_allocation_completes_a_corrected_notice(text, expected):
    assert play(text).answer == expected


@cases(
    "figures; report; cancel report; report2 F1:500 F3:300 price=101; figures2 F1:500 F3:300 price=101",
    expect=True,
    only_the_price_is_common=("report2 F3:500 F4:300 price=100; figures2 F3:500 F4:300 price=100", True),
    nothing_is_common=("report2 F3:500 F4:300; figures2 F3:500 F4:300", False),
    another_order=("report order=O1; report2 order=O2", False),
    nothing_is_pending=("cancel absent", False),
    under_version_8=("rules version=8; report2 order=O2; report order=O1", False),
)
def test_a_possible_rebooking_names_the_trade_that_awaits_its_cancellation(text, expected):
    book = play(text)
    awaited = book.get_trade_id(book["report"]) if expected else None
    assert (book.answer, book.outcomes[-1].awaits_cancellation) == ("MAGR", awaited)


@cases(
    "figures; report; cancel figures; figures2 F1:600 F3:100; accept cancel; report2 F1:600 F3:100",
    expect="CANA MAGR",
    fund_by_fund=("report2 absent; single; single3", "CANA MAGR"),
    the_new_fund_first=("report2 absent; single3; single", "CANA MAGR"),
    only_the_new_fund=("report2 absent; single3", "CREQ"),
    amends_its_own=("report2 absent; report3 F1:600+commission=7 F3:100 replaces=report", "CREQ"),
    without_consent=("accept absent", ""),
    other_lines=("report2 F1:600 F3:200", ""),
    another_order=("figures2 order=O1; report2 order=O2", ""),
    another_deal=("report2 sell", ""),
)
def test_a_consent_to_a_cancellation_is_the_withdrawal_before_an_equal_rebooking(text, expected):
    assert play(text).answer == expected


@cases(
    "figures; single; single2; figures2 F1:600 F3:400 replaces=figures; accept figures2; single3 F3:400",
    expect=True,
    after_its_cancellation=("single3 absent; cancel single2; single4 F3:400", True),
    another_price=("single3 price=101", False),
    another_quantity=("single3 F3:300", False),
    another_order=("figures order=O1; figures2 order=O1; single3 order=O2", False),
    confirmed_already=("single4 F3:400", False),
    a_fund_that_was_not_added=("single3 F1:600", False),
    another_allocation_waits=("single3 absent; figures3 F3:400; single4 F3:400", False),
)
def test_an_equal_confirmation_stands_for_the_fund_that_a_consent_has_added(text, expected):
    book = play(text)
    assert (book[list(book.items)[-1]] is book["single"]) is expected
    assert not book.requests("single")


@cases(
    "figures; report venue=XTKS; figures2 F1:600 F3:400 replaces=figures; accept figures2",
    expect="XTKS",
    the_requester_drops_it=("figures venue=XTKS", None),
    the_requester_states_another=("figures2 venue=XNGO", "XNGO"),
    another_security=("figures2 sony", None),
    under_version_8=("rules version=8", None),
)
def test_a_consent_keeps_the_market_that_only_its_author_states(text, expected):
    assert play(text)["report"].terms.venue == expected


@cases(
    "figures; single; single2; figures2 F1:600 F3:400+gross=none replaces=figures; accept figures2; "
    "single3 F3:400+broker_account=1",
    expect="MAGR",
    another_amount=("single3 F3:400+broker_account=1+commission=7", "CREQ"),
    another_date=("single3 later", "CREQ"),
)
def test_a_gross_amount_that_a_consent_lacks_needs_no_second_consent(text, expected):
    assert play(text).answer == expected


@cases(
    "figures; report; figures2; report2; cancel report2; report3 price=101; cancel2 report; "
    "report4 F1:590 F2:400; figures3 price=101 replaces=figures2; figures4 F1:590 F2:400 replaces=figures",
    expect=_CORRECTED,
    the_other_slices=("figures3 replaces=figures; figures4 replaces=figures2", _CORRECTED),
    other_lines=("figures4 F1:580 F2:400", _UNCHANGED),
    one_is_not_corrected=("figures4 absent", _UNCHANGED),
)
def test_a_rebooking_of_equal_slices_follows_the_counterpartys_correction(text, expected):
    book = play(text)
    found = {book.layout(name) for name in ("figures", "figures2")}
    assert {" & ".join(sorted(one.split(" & "))) for one in found} == expected


@cases(
    "figures; report; cancel figures; report2 price=101 replaces=report; accept cancel; figures2 price=101",
    expect=True,
    other_figures=("figures2 price=102", False),
)
def test_a_brokers_replacement_waits_for_the_managers_rebooking(text, expected):
    assert (play(text).answer == "MAGR") is expected


@cases(
    "figures; report; figures2 price=101 replaces=figures; cancel report; affirm cancel; report2 price=101",
    expect="MAGR",
)
def test_a_managers_replacement_waits_for_the_brokers_rebooking(text, expected):
    assert play(text).answer == expected


@cases(
    "allocation order=O1 price=99; single order=O1; single2 order=O1; affirm single; affirm2 single2; "
    "cancel allocation; allocation2 order=O1",
    expect="MAGR",
    not_allocated_anew=("allocation2 absent", "CANC"),
    another_price=("allocation2 price=101", "MISM"),
    another_quantity=("allocation2 F1:500 F2:400", "MISM"),
    another_date=("allocation2 later", "MISM"),
    the_affirmation_is_cancelled=("allocation2 absent; cancel2 affirm; allocation3 order=O1", "PEND"),
    rejected_before=(
        "cancel absent; allocation2 absent; affirm3 single no; cancel2 allocation; allocation3 order=O1",
        "PEND",
    ),
    rejected_afterwards=("allocation2 absent; affirm3 single no; allocation3 order=O1", "MISM"),
    under_version_8=("rules version=8", "PEND"),
)
def test_affirmations_apply_again_to_a_rebooked_allocation(text, expected):
    assert play(text).answer == expected


@cases(
    "single; affirm single; allocation; cancel single; single3 F1:600+commission=7 cites=allocation; "
    "single2 cites=allocation; affirm2 single2; affirm3 single3",
    expect=("MAGR", True),
    a_fund_is_not_affirmed=("affirm2 absent", ("PEND", False)),
    no_line_is_repeated=("allocation F1:500 F2:400; single3 F1:500", ("MAGR", False)),
    nothing_is_withdrawn=("cancel absent", ("MAGR", False)),
    under_version_8=("rules version=8", ("MAGR", False)),
)
def test_an_affirmed_trade_is_rebooked_with_the_allocation_that_repeats_a_line(text, expected):
    book = play(text)
    is_one_trade = book.get_trade_id(book["allocation"]) == book.get_trade_id(book["single"])
    assert (book.answer, is_one_trade) == expected


@cases(
    "single; affirm single; figures F1:600+commission=7 F2:400; single2; "
    "single3 F1:600+commission=9; single4 F1:600+commission=7 replaces=single",
    expect="CREQ",
    without_its_own_confirmation=("single3 absent", "MAGR"),
)
def test_an_allocation_with_its_own_confirmation_of_the_line_is_a_further_trade(text, expected):
    assert play(text).answer == expected


@cases(
    "figures F1:600 F2:400 F3:100; single; single2; single3; figures2 F1:600 F2:400 replaces=figures; "
    "cancel single2; accept figures2; affirm cancel",
    expect=[("F1", 600, 100)],
    in_the_other_order=("accept absent; accept2 figures2", [("F1", 600, 100)]),
    beside_a_new_price=("figures2 F1:600 F2:400 F3:100 price=101", [("F1", 600, 101), ("F3", 100, 101)]),
    without_amounts=(
        "figures absent; figures2 absent; accept absent; cancel absent; affirm absent; "
        "allocation F1:600 F2:400 F3:100; affirm2 single; affirm3 single2; affirm4 single3; "
        "allocation2 F1:600 F2:400 replaces=allocation; cancel2 single2; accept2 allocation2; "
        "affirm5 cancel2",
        [("F1", 600, 100)],
    ),
    only_the_brokers_consent=("affirm absent", []),
    only_the_managers_consent=("accept absent", []),
    both_state_figures=(
        "affirm absent; cancel absent; accept absent; single4 F2:300 replaces=single2; affirm2 single4; "
        "accept2 figures2",
        [],
    ),
    under_version_8=("rules version=8", []),
)
def test_crossed_consents_both_take_effect_if_one_only_cancels_funds(text, expected):
    records = [one.agreed for one in play(text).outcomes[1:] if one.agreed]
    lines = [part.figures for record in records for part in record.parts]
    assert [(one.account.code, one.quantity, one.price.value) for one in lines] == expected


@cases(
    "figures F1:600 F2:400 F3:100; report F1:600 F2:400 F3:100; figures2 F1:600 F2:400 replaces=figures; "
    "report2 F1:600 F3:100 replaces=report; accept figures2; affirm report2",
    expect=True,
    both_send_what_is_left=("figures3 F1:600 replaces=figures2; report3 F1:600 replaces=report2", False),
)
def test_crossed_consents_to_two_different_blocks_wait_for_equal_figures(text, expected):
    assert bool(play(text).requests("report")) is expected
