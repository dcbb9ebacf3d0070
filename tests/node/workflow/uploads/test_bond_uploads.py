"""Uploads of bonds, of prices in pence, and of trades that settle in another currency."""

from decimal import Decimal
from types import SimpleNamespace

import pytest
import saved_sheets as saved
import uploading
from scenes.nodes.network_setup import PLAN, SERVED, founded
from uploading import confirmed, empty_view, errors, open_topics

from canonical.calendar import Calendar
from canonical.trade import BondTerms
from node.consortium.network.network_file import copy_network
from node.consortium.network_state.state import NetworkState
from node.workflow.uploads.preview import Preview

GILT, VODAFONE, APPLE = "GB00B16NNR78", "GB00BH4HKS39", "US0378331005"
SECURITIES = [
    *PLAN["securities"],
    {"isin": GILT, "name": "英国債", "english_name": "Treasury 2027", "kind": "government_bond"},
    {"isin": VODAFONE, "kind": "share"},
    {"isin": APPLE, "kind": "share"},
    {"isin": "US91282CJZ59"},
]
HEAD = ["Trade Date", "Settle Date", "Broker", "Side", "Fund", "ISIN", "Quantity", "Price", "Ccy"]
TERMS = [saved.TRADED, saved.SETTLES, "Broker", "Buy", "F1"]
BOND = [*TERMS, GILT, 1_000_000, "97.31", "GBP"]
US = [*TERMS, APPLE, 1000, "231.4", "USD", 0, 0, 231400]
US_HEAD = [*HEAD, "Commission", "Tax", "Net Amount"]


@pytest.fixture(autouse=True)
def _newest_version(monkeypatch: pytest.MonkeyPatch) -> None:
    network = founded(SERVED, plan={"securities": SECURITIES})
    view = SimpleNamespace(
        network_state=NetworkState(network),
        connection=empty_view().connection,
        language=None,
    )
    monkeypatch.setattr(uploading, "empty_view", lambda: view)


def last_messages(preview: Preview):
    assert preview.can_be_sent, (open_topics(preview), errors(preview))
    return [trade.messages[-1] for trade in preview.sending]


def test_a_bond_needs_no_commission_and_keeps_its_terms():
    head = [*HEAD, "Security name", "Factor", "Days accrued", "Accrued interest", "Net Amount"]
    [sent] = last_messages(
        confirmed(saved.text(head, [*BOND, "Treasury 2027", 1.25, -4, -577.45, 1215797.55]))
    )
    [fund] = sent.funds
    assert sent.terms.bond == BondTerms(factor=Decimal("1.25"), days_accrued=-4)
    assert (fund.price.value, fund.accrued.amount) == (Decimal("0.9731"), Decimal("-577.45"))


@pytest.mark.parametrize(
    ("accrued", "net", "expected"), [(-500, -973600, 500), (500, -972600, -500), (-500, 972600, -500)]
)
def test_the_net_amount_shows_what_the_sign_of_interest_means(accrued: int, net: int, expected: int):
    [sent] = last_messages(confirmed(saved.text([*HEAD, "Accrued", "Net"], [*BOND, accrued, net])))
    assert sent.funds[0].accrued.amount == expected


def test_negative_interest_without_a_net_amount_is_asked_about():
    file = saved.text([*HEAD, "Accrued"], [*BOND, -500])
    assert open_topics(confirmed(file)) == ["deducted_interest"]
    assert last_messages(confirmed(file, deducted_interest="yes"))[0].funds[0].net.amount == 972600
    assert errors(confirmed(file, deducted_interest="no")) == [("J2", "negative")]


def test_one_price_column_holds_bonds_pence_and_pounds():
    rows = [BOND, [*TERMS, VODAFONE, 2000, "72.46", "GBp"], [*TERMS, VODAFONE, 3000, "0.73", "GBP"]]
    prices = [sent.block.price for sent in last_messages(confirmed(saved.text(HEAD, *rows)))]
    assert [f"{one.value} {one.currency}" for one in prices] == ["0.9731 GBP", "0.7246 GBP", "0.73 GBP"]


@pytest.mark.parametrize(
    ("price", "code", "currency"),
    [("Price", "GBX", "GBP"), ("Price (pence)", "GBP", "GBP"), ("Price", "ZAc", "ZAR")],
)
def test_only_the_price_is_in_the_minor_unit(price: str, code: str, currency: str):
    head = [*HEAD[:7], price, "Ccy", "Commission", "Tax", "Stamp duty", "Net"]
    row = [*TERMS, VODAFONE, 200_000, "72.46", code, 144.92, 0, 724.6]
    [fund] = last_messages(confirmed(saved.text(head, [*row, 145789.52])))[0].funds
    assert (fund.price.value, fund.net.currency) == (Decimal("0.7246"), currency)
    assert errors(confirmed(saved.text(head, [*row, 14578952]))) == [("M2", "net_differs")]


@pytest.mark.parametrize(("net", "price"), [("45.25", "0.4025"), ("4030.00", "40.25")])
def test_a_net_amount_proves_pence_beside_large_charges(net: str, price: str):
    file = saved.text([*HEAD, "Commission", "Tax", "Net"], [*TERMS, VODAFONE, 100, "40.25", "GBP", 5, 0, net])
    assert last_messages(confirmed(file))[0].funds[0].price.value == Decimal(price)


def test_a_price_in_both_units_is_an_error():
    file = saved.text([*HEAD[:7], "Price (GBP)", "Ccy"], [*TERMS, VODAFONE, 2000, "72.46", "GBX"])
    assert errors(confirmed(file)) == [("H2", "pence")]


@pytest.mark.parametrize(("rate", "pair"), [("160", ("USD", "JPY")), ("0.00625", ("JPY", "USD"))])
def test_a_rate_is_sent_in_the_direction_of_the_file(rate: str, pair: tuple[str, str]):
    head = [*US_HEAD, "Settlement currency", "Settlement amount", "FX rate"]
    paid = (
        last_messages(confirmed(saved.text(head, [*US, "JPY", 37024000, rate])))[0].funds[0].settlement_amount
    )
    assert (paid.net.amount, paid.net.currency) == (37024000, "JPY")
    assert (paid.rate.unit_currency, paid.rate.quoted_currency, paid.rate.value) == (*pair, Decimal(rate))


@pytest.mark.parametrize(
    ("cells", "expected"),
    [
        (["JPY", "", ""], ("2", "missing")),
        (["", 37024000, ""], ("N2", "settlement_currency_missing")),
        (["JPY", 37024000, 16], ("O2", "not_allowed")),
        (["JPY", "37024000.5", 160], ("N2", "decimals")),
    ],
)
def test_an_incomplete_conversion_is_an_error_at_its_cell(cells: list[object], expected: tuple[str, str]):
    head = [*US_HEAD, "Settlement currency", "Settlement amount", "FX rate"]
    assert errors(confirmed(saved.text(head, [*US, *cells]))) == [expected]


def test_an_allocation_carries_its_settlement_currency():
    [sent] = last_messages(confirmed(saved.text([*HEAD, "Settlement currency"], [*US[:9], "JPY"])))
    assert sent.allocations[0].settlement_currency == "JPY"


def test_an_answer_that_tax_is_added_does_not_tax_a_us_trade():
    file = saved.text([*HEAD, "Commission"], [*TERMS, APPLE, 1000, "300.5", "USD", 300])
    [trade] = confirmed(file, tax="added").trades
    assert trade.draft.messages[-1].funds[0].net.amount == 300_800


def test_the_settlement_date_of_a_us_trade_is_asked_for_despite_a_tokyo_calendar():
    state = uploading.empty_view().network_state
    tokyo = Calendar(name="JPX", first=saved.TRADED, last=saved.TRADED.replace(year=2030))
    state.public = copy_network(state.now, calendars=(tokyo,))
    file = saved.text([HEAD[0], *HEAD[2:]], [TERMS[0], *TERMS[2:], APPLE, 1000, "300.5", "USD"])
    assert open_topics(confirmed(file)) == ["settlement_date"]
    [trade] = confirmed(file, settlement_date="2026-11-23").trades
    assert str(trade.draft.messages[0].terms.settlement_date) == "2026-11-23"


def test_the_net_amount_of_a_bond_is_not_derived_without_its_interest():
    preview = confirmed(saved.text([*HEAD, "Commission"], [*BOND, 10]), tax="none")
    assert errors(preview) == [("2", "interest_unknown")]


def test_a_probable_bond_of_unknown_kind_has_no_default_price_unit():
    file = saved.text(HEAD, [*TERMS, "US91282CJZ59", 145_000, "99.5", "USD"])
    assert open_topics(confirmed(file)) == ["price_unit"]


def test_an_apostrophe_groups_thousands_unless_it_may_mark_32nds():
    [sent] = last_messages(confirmed(saved.text(HEAD, [*TERMS, APPLE, "10'220", "1'231", "CHF"])))
    assert (sent.block.quantity, sent.block.price.value) == (10220, 1231)
    assert errors(confirmed(saved.text(HEAD, [*TERMS, GILT, 1000, "110'165", "GBP"]))) == [
        ("H2", "bad_number")
    ]


def test_charges_that_are_all_negative_are_asked_about():
    head, row = [*HEAD, "Commission", "Tax"], [*TERMS, APPLE, 10, "200", "USD"]
    file = saved.text(head, [*row, -5, 0])
    assert open_topics(confirmed(file)) == ["negative_charges"]
    assert last_messages(confirmed(file, negative_charges="yes"))[0].funds[0].net.amount == 2005
    mixed = saved.text(head, [*row, -5, 0], [*TERMS, APPLE, 20, "201", "USD", 5, 0])
    assert errors(confirmed(mixed, negative_charges="yes")) == [("J2", "negative")]
