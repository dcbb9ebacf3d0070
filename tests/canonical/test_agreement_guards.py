"""The guards that agree a trade, and bind a firm to amounts. `guard_tables` explains the notation."""

import pytest
from guard_tables import WITHIN_FIVE, arrange, cases, play

from canonical.contracts.matching.engine import comparison, consent, executions, fields, trust_bank
from canonical.rules.tolerance import Tolerance


def compare(text: str) -> str:
    """Return the status of the first trade, and the fields of its breaks."""
    book = arrange(text)
    trade = book.trade(next(iter(book.items)))
    found = trust_bank.include_trust_bank(trade, comparison.compare_trade(trade))
    return " ".join((found.status, *sorted({difference.field for _, difference in found.breaks})))


@cases(
    "notice, single, single2 & figures",
    expect="MAGR",
    fund_is_missing=("single2 absent", "PEND"),
    other_fund=("single2 F3:400", "MISM account"),
    broker_exceeds_the_block=("notice, single3", "DISQ account funds_quantity"),
    excess_and_another_price=("notice price=101, single3", "MISM account funds_quantity price"),
    block_is_rejected=("notice rejected", "MISM response"),
    block_is_accepted=("notice affirmed", "MAGR"),
    confirmation_is_rejected=("single rejected", "MISM affirmation"),
    allocation_is_rejected=("figures, allocation rejected", "MISM response"),
    fund_has_another_date=("single later", "MISM settlement_date"),
    more_funds_may_follow=("figures F1:600; single2 affirmed", "PEND"),
    tolerated=("single F1:600+commission=65; rules near_amounts", "MAGR"),
    above_the_tolerance=("single F1:600+commission=66; rules near_amounts", "MISM commission net"),
    total_is_exact=("single F1:600+commission=61; rules near_amounts exact_total", "MISM total_net"),
    total_awaits_a_fund=("single2 absent; rules exact_total", "PEND"),
    total_of_an_excess=("notice, single3; rules exact_total", "DISQ account funds_quantity"),
    all_affirmed=("figures absent; single affirmed; single2 affirmed", "MAGR"),
    one_affirmed=("figures absent; single affirmed", "PEND"),
    stepped_out=("single2 absent; figures F1:600 F2:400+step_out=", "MAGR"),
    stepped_out_but_confirmed=("figures F1:600 F2:400+step_out=", "MISM step_out"),
    block_without_the_step_out=("single2 absent; notice 600; figures F1:600 F2:400+step_out=", "MAGR"),
    block_with_half_of_it=(
        "single2 absent; notice 800; figures F1:600 F2:400+step_out=",
        "MISM funds_quantity quantity",
    ),
    trust_bank_must_affirm=("rules trust_bank", "PEND"),
    bilateral=("rules trust_bank; figures matching_model=bilateral", "MAGR"),
    disputed_model=(
        "rules trust_bank; figures matching_model=bilateral; notice matching_model=tripartite",
        "PEND",
    ),
)
def test_two_sides_agree(text, expected):
    assert compare(text) == expected


@cases(
    "single & fund; rules auto_affirm",
    expect="MAGR",
    other_commission=("single F1:600+commission=61", "PEND"),
    tolerated_commission=("single F1:600+commission=61; rules near_amounts", "MAGR"),
    affirmed_anyway=("single F1:600+commission=61 affirmed", "MAGR"),
    price_is_not_compared=("rules any_price", "MAGR"),
    other_price_is_not_compared=("single price=101; rules any_price", "PEND"),
    tolerated_price=("single price=101; rules near_price", "MAGR"),
    second_currency=("single F1:600+settles=USD:400", "PEND"),
    nothing_to_calculate=("single, notice", "PEND"),
)
def test_the_calculation_affirms(text, expected):
    assert compare(text) == expected


@cases(
    "notice & figures; rules by_calculation",
    expect="MAGR",
    other_commission=("figures F1:600+commission=61 F2:400", "MISM commission net"),
    partly_allocated=("figures F1:600", "PEND"),
    one_fund_confirmed=("notice, single", "PEND"),
    one_fund_confirmed_after_the_match=("notice, single agreed", "MAGR"),
    investors_interest=("figures F1:600+accrued=5 F2:400", "PEND"),
    investors_second_currency=("figures F1:600+settles=USD:400 F2:400", "PEND"),
)
def test_the_calculation_confirms(text, expected):
    assert compare(text) == expected


@cases(
    "single F1:600+net=60066 affirmed",
    expect="MAGR",
    # 600 at 100, with 66 of charges. The bound is 600 steps of 0.01, and two yen.
    at_the_bound=("single F1:600+net=60074", "MAGR"),
    above=("single F1:600+net=60075", "MISM net"),
    below=("single F1:600+net=60057", "MISM net"),
    sale=("single F1:600+net=59934 sell", "MAGR"),
    interest=("single F1:600+accrued=50+net=60116", "MAGR"),
    gross_at_the_bound=("single F1:600+gross=60008", "MAGR"),
    gross_above=("single F1:600+gross=60009", "MISM gross"),
    three_decimals_below_ten=("single F1:10000@5+gross=50012", "MAGR"),
    beyond_three_decimals=("single F1:10000@5+gross=50013", "MISM gross"),
    four_decimals_below_one=("single F1:100000@0.05+gross=5012", "MAGR"),
    beyond_four_decimals=("single F1:100000@0.05+gross=5013", "MISM gross"),
    written_decimals=("single F1:1000@100.001+gross=100005", "MISM gross"),
    bond=("single F1:600+gross=60003 bond", "MISM gross"),
    factor=("single F1:600 factor=0.5", "MAGR"),
    omitted_charge=("single F1:100000+commission=100+tax=0+net=10000000", "MISM net"),
    omitted_small_charge=("single F1:100000+commission=99+tax=0+net=10000000", "MAGR"),
    omitted_and_rounded=("single F1:100000+commission=100+tax=0+net=9999999", "MISM net"),
    doubled_charge=("single F1:100000+commission=100+tax=0+net=10000200", "MISM net"),
    reversed_charge=("single F1:100000+commission=100+tax=0+net=9999900", "MISM net"),
    no_charge=("single F1:100000+commission=100+tax=0+net=10000250", "MAGR"),
    cents_at_the_bound=("single F1:600+gross=60006.02 dollars", "MAGR"),
    cents_above=("single F1:600+gross=60006.03 dollars", "MISM gross"),
    omitted_dollar=("single F1:600+commission=1+tax=0+net=60000 dollars", "MISM net"),
    # 60,066 yen are 600.66 dollars. The bound is 0.6 cents for the rate, five cents, and one yen.
    converted_at_the_bound=("single F1:600+settles=USD:600.73+rate=USD/JPY:100", "MAGR"),
    converted_above=("single F1:600+settles=USD:600.74+rate=USD/JPY:100", "MISM settlement_amount"),
    # At 0.010000, the rate's last digit is worth six cents.
    small_rate_at_the_bound=("single F1:600+settles=USD:600.78+rate=JPY/USD:0.01", "MAGR"),
    small_rate_above=("single F1:600+settles=USD:600.79+rate=JPY/USD:0.01", "MISM settlement_amount"),
)
def test_affirmed_amounts_must_add_up(text, expected):
    assert compare(text) == expected


@cases(
    "notice, single affirmed, single2 affirmed",
    expect="MAGR",
    within_a_step=("notice price=100.009", "MAGR"),
    one_step_off=("notice price=100.01", "MISM price"),
    tolerated=("notice price=101; rules near_price", "MAGR"),
    coarse_average=("single price=98; single2 price=103; notice price=100.04", "MAGR"),
    too_coarse=("single price=98; single2 price=103; notice price=100.05", "MISM price"),
    one_fund_at_another_price=("single2 price=103", "MISM price"),
    average_without_the_step_out=("single2 F2:400@110+step_out=; notice price=100.001", "MAGR"),
    average_with_the_step_out=("single2 F2:400@110+step_out=; notice price=104", "MAGR"),
    other_direction=("single2 sell", "MISM side"),
    other_security=("single2 sony", "MISM instrument"),
    other_trade_date=("single2 yesterday", "MISM trade_date"),
    other_settlement_date=("single2 later", "MISM settlement_date"),
    other_currency=("single2 dollars", "MISM currency"),
)
def test_affirmed_funds_must_fit_their_block(text, expected):
    assert compare(text) == expected


@cases(
    "figures; report price=101; affirm report",
    expect="MAGR",
    rejected=("affirm no", "MISM"),
    one_fund=("affirm account=F1", "MISM"),
    each_fund_leaves_the_block=("affirm account=F1; affirm2 report account=F2", "MISM"),
    each_line_leaves_the_block=("affirm answers=report/1; affirm2 report answers=report/2", "MISM"),
    unknown_fund=("affirm account=F3", "unknown_account"),
    unknown_line=("affirm answers=report/3", "unknown_reference"),
    own_message=("affirm answers=figures", "unknown_reference"),
    by_the_broker=("affirm figures answers=report", "not_allowed"),
    by_the_trust_bank=("affirm absent; bank report; rules trust_bank", "MISM"),
    trust_bank_is_not_asked=("bank report", "not_allowed"),
    rejected_after_the_match=("affirm2 report no", "not_allowed"),
)
def test_an_affirmation_overrules_the_investors_figures(text, expected):
    assert play(text).answer == expected


@cases(
    "fill, single, single2 price=101; fill later",
    expect=True,
    one_price=("single2 price=100", False),
    notice=("fill execution=none", False),
    version_7=("rules version=7", False),
)
def test_a_new_date_may_be_that_of_one_fill(text, expected):
    book = arrange(text)
    assert consent._may_move_one_fill(book.trade("fill"), book["fill"].statements[:2]) is expected


@cases(
    "total, total2 1000",
    expect=True,
    only_fund=("total2 absent", False),
    stated_block=("total, notice", False),
)
def test_an_amended_running_total_is_about_its_fund(text, expected):
    book = arrange(text)
    assert consent._amends_single_funds(book.trade("total"), book["total"].statements[:2]) is expected


@cases(
    "rules version=8; report & fund F1:500, fund2",
    expect=True,
    version_9=("rules version=9", False),
    fully_allocated=("fund F1:600", False),
    replaces_all_its_messages=("fund2 absent", False),
)
def test_another_fund_may_take_what_is_reduced(text, expected):
    book = arrange(text)
    assert consent._awaits_funds(book.trade("fund"), book["fund"], book.change("fund")) is expected


@cases(
    "rules by_calculation auto_affirm; notice; allocation; notice2 replaces=notice price=101; "
    "consent notice2",
    expect="MAGR",
    other_date=("notice2 price=100 later", "MAGR"),
    other_quantity=("notice2 1100", "MISM"),
    allocated_prices=("allocation F1:600@100 F2:400@100", "MAGR"),
)
def test_consent_to_a_block_has_it_calculated_again(text, expected):
    assert play(text).answer == expected


@cases(
    "figures; report; figures2 price=101 replaces=figures; consent figures2; "
    "report2 price=101 replaces=report",
    expect="MAGR",
    other_price=("report2 price=102", "CREQ"),
    other_date=("report2 later", "CREQ"),
    tolerated_amount=("report2 F1:600+commission=61 F2:400; rules near_amounts", "CREQ"),
    other_account=("report2 F1:600+broker_account=1 F2:400", "CREQ"),
    cancels_one_fund=("report2 absent; cancel report account=F2; consent2 cancel", "MAGR"),
    cancels_a_removed_fund=("report2 absent; figures2 F1:600; cancel report account=F2", ""),
    cancels_the_last_fund=(
        "report2 absent; figures2 F1:600; cancel report account=F1; consent2 cancel",
        "CANA",
    ),
    cancels_an_unknown_fund=("report2 absent; cancel report account=F3", "unknown_account"),
    cancels_the_consent=("report2 absent; cancel consent; consent2 cancel", "CANA"),
)
def test_a_firms_own_messages_after_its_consent(text, expected):
    assert play(text).answer == expected


@cases(
    "notice, single affirmed, single2 affirmed",
    expect=True,
    one_is_unanswered=("single2 absent; notice, single3 F2:400", False),
    incomplete=("single2 absent", False),
)
def test_affirming_all_funds_answers_the_block(text, expected):
    assert comparison.compare_trade(arrange(text).trade("notice")).block.status.is_matched is expected


@cases(
    "notice & fund F1:600, fund2 F2:400; rules by_calculation auto_affirm; fund2 F2:1000",
    expect="DISQ funds_quantity",
    complete=("fund absent", "MAGR"),
)
def test_the_calculation_confirms_no_excess(text, expected):
    assert compare(text) == expected


@cases(
    "fill, fill2",
    expect=True,
    other_security=("fill2 sony", False),
    other_local_code=("fill code=7203; fill2 code=6758", False),
    one_local_code=("fill sony; fill2 sony code=6758", True),
)
def test_reports_settle_alike(text, expected):
    assert executions.settle_alike(*arrange(text)["fill"].headers) is expected


@pytest.mark.parametrize(
    ("broker", "investor", "expected"),
    [
        ("98", "100", True),
        ("100", "98", True),
        ("97.99", "100", False),
        ("995", "1000", True),
        ("994", "1000", False),
        ("100 USD", "100", False),
    ],
)
def test_two_percent_of_the_larger_figure_up_to_five(broker, investor, expected):
    tolerance = Tolerance.model_validate({"code": "PTMX", "percent": "2", "maximum": "5"}, strict=False)
    assert fields.is_within(tolerance, broker, investor) is expected


@pytest.mark.parametrize(
    ("net", "commission", "applies"),
    [("102", "10", "102"), ("106", "10", "104"), ("98", "10", "104"), ("102", "16", "104")],
    ids=["between", "far_from_the_broker", "far_from_the_investor", "another_figure_is_far"],
)
def test_a_calculated_figure_applies_only_near_both_firms(net, commission, applies):
    near = Tolerance.model_validate(WITHIN_FIVE | {"holds": "calculation"}, strict=False)
    tolerances = {
        "net": near,
        "commission": near,
        "fees": near,
        "gross": Tolerance.model_validate("NUFM", strict=False),
    }
    equal = {"commission": "10", "gross": "90", "fees": "levy 1"}
    calculated = {"net": net, "commission": commission, "gross": "1", "fees": "levy 2", "currency": "JPY"}
    [found] = fields.compare_fields(tolerances, equal | {"net": "100"}, equal | {"net": "104"}, calculated)
    assert found.holds == applies
