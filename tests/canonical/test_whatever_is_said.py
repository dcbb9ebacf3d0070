"""The contract answers every message that the layout accepts, so no message can stop the nodes."""

from datetime import date, time
from decimal import Decimal

import pytest
from dialogues import MOST, conversations
from hypothesis import given, settings
from hypothesis import strategies as st
from pydantic import TypeAdapter
from scenes.trading.trades import BROKER, INVESTOR, MORNING, Replica, message, submission

from canonical.answer import answers
from canonical.calendar import Calendar
from canonical.contracts import CONTRACTS, NEWEST, WITHOUT_SETTLEMENT_DETAILS
from canonical.contracts.matching.v1.statements import figures_of
from canonical.diagnosis.english import in_english
from canonical.diagnosis.japanese import in_japanese
from canonical.encoding import canonical_bytes, from_canonical_bytes
from canonical.message import Reminder, Role
from canonical.problems import Rule as ProblemRule
from canonical.result import AnyOutcome, Rejection, Result
from canonical.rules import BLOCK_FIELDS, FUND_FIELDS, SETTLEMENT_FIELDS, Rules
from canonical.rules.charges import Level
from canonical.security import AccrualConvention, Coupon, SecurityKind, SecurityTerms
from canonical.submission import Submission
from canonical.trade import FundFigures
from node.pipeline.contracts.unsupported_fields import is_kind_of_matching3

OUTCOME = TypeAdapter[AnyOutcome](AnyOutcome)
EVENING = MORNING.replace(hour=18)
YEARS = (1, 2026, 9999)
CALENDARS = [Calendar(name="JPX", first=date(year, 1, 1), last=date(year, 12, 31)) for year in YEARS]
COMMISSION = {"tariffs": [{"bands": [{"rate": Decimal("0.001")}]}]}
GREEDY = {
    "commission": {"level": "block", "tariffs": [{"bands": [{"per_share": MOST, "flat": MOST}]}]},
    "fees": [{"kind": "levy", "level": level, "per_share": MOST, "rate": 1} for level in Level],
}
LOOSE = {"code": "MNMX", "below": MOST, "above": MOST}
DOCUMENTS = [
    {},
    {"agreeing": {"resolve": "propose"}, "commission": COMMISSION, "settlement": {"days": 0}},
    {"deadlines": {"remind_at": [time(16), time(17)], "allege_at_once": True}},
    {"agreeing": {"trust_bank_affirms": True}, "deadlines": {"remind_at": [time(16), time(17)]}},
    {"agreeing": {"trust_bank_affirms": True, "auto_affirm": True}, "commission": COMMISSION},
    {"agreeing": {"auto_affirm": True}, "commission": COMMISSION, "settlement": {"days": 10}},
    {"agreeing": {"confirm_by_calculation": True, "auto_affirm": True}, "commission": COMMISSION},
    {"agreeing": {"resolve": "propose", "confirm_by_calculation": True}, **GREEDY},
    {"compare": {"block": {"price": LOOSE, "gross": LOOSE}, "fund": {"net": LOOSE, "commission": LOOSE}}},
    {
        "compare": {
            "block": dict.fromkeys(BLOCK_FIELDS, "CPOP"),
            "fund": dict.fromkeys(FUND_FIELDS, "NUFM"),
            "total": {"net": {"code": "PTMX", "percent": 100, "maximum": MOST}},
            "settlement": dict.fromkeys(SETTLEMENT_FIELDS, "EXCT"),
        }
    },
]
RULES = st.sampled_from([Rules.model_validate(document) for document in DOCUMENTS])


@pytest.mark.heavy
@pytest.mark.parametrize("contract", CONTRACTS)
@given(conversations(), RULES, st.lists(st.sampled_from(CALENDARS), max_size=1))
@settings(max_examples=200, deadline=None)
def test_every_entry_is_answered(
    contract: str, entries: list[Submission], rules: Rules, calendars: list[Calendar]
):
    """Each receipt, rejection or result has one encoding, and a text for both sides."""
    replica = Replica(contract=contract, rules=rules, time=EVENING, calendars=tuple(calendars))
    for entry in entries:
        if contract in WITHOUT_SETTLEMENT_DETAILS and any(map(is_kind_of_matching3, entry.messages)):
            continue  # a node skips it
        outcomes = replica.apply(entry)
        assert outcomes or isinstance(entry.messages[0], Reminder)
        for outcome in outcomes:
            assert from_canonical_bytes(OUTCOME, canonical_bytes(outcome)) == outcome
            check_answers(outcome)


COUPON = Coupon(
    percent=Decimal(100), frequency=2, convention=AccrualConvention.GILT, maturity=date(2026, 12, 1)
)
SECURITIES = [
    SecurityTerms(isin="JP3633400001", kind=SecurityKind.SHARE),
    SecurityTerms(isin="JP3633400001", kind=SecurityKind.GOVERNMENT_BOND),
    *(
        SecurityTerms(
            isin="JP3633400001", kind=SecurityKind.CORPORATE_BOND, coupon=COUPON.model_copy(update=change)
        )
        for change in ({}, {"maturity": date(2299, 12, 31)}, {"convention": AccrualConvention.JAPAN})
    ),
]
FREE = {"commission": {"tariffs": [{"bands": [{"rate": 0}]}]}}
BOND_RULES = RULES | st.sampled_from(
    [
        Rules.model_validate({"agreeing": {"resolve": "propose", name: True}, **FREE})
        for name in ("auto_affirm", "confirm_by_calculation", "own_figures_first")
    ]
)


@pytest.mark.heavy
@given(
    conversations(bonds=True),
    BOND_RULES,
    st.lists(st.sampled_from(CALENDARS), max_size=1),
    st.lists(st.sampled_from(SECURITIES), max_size=1),
)
@settings(max_examples=200, deadline=None)
def test_every_entry_with_bonds_is_answered(
    entries: list[Submission], rules: Rules, calendars: list[Calendar], securities: list[SecurityTerms]
):
    replica = Replica(contract=NEWEST, rules=rules, time=EVENING, calendars=tuple(calendars))
    replica.securities = {one.isin: one for one in securities}
    for entry in entries:
        for outcome in replica.apply(entry):
            assert from_canonical_bytes(OUTCOME, canonical_bytes(outcome)) == outcome
            check_answers(outcome)


def check_answers(outcome: AnyOutcome) -> None:
    if isinstance(outcome, Result):
        for role in Role:
            for answer in answers(outcome, role):
                assert canonical_bytes(answer)
        for diagnosis in (outcome.diagnosis, outcome.unaffirmed):
            for cause in diagnosis.causes if diagnosis is not None else ():
                assert in_english(cause)
                assert in_japanese(cause)


@pytest.mark.parametrize("contract", ["matching/3", "matching/4", "matching/5"])
def test_funds_that_add_up_to_more_than_a_quantity(contract: str):
    """A request to calculate such a trade is rejected as out of range."""
    replica, links = Replica(contract=contract), {"common": "T1"}
    large, small = (
        message(
            {"calculation": name, "quantity": quantity, "price": "0.000001", "links": links, "funds": funds}
        )
        for name, quantity, funds in (
            ("R1", "800000000000000000", ["F1 400000000000000000 net=1", "F2 400000000000000000 net=1"]),
            ("R2", "0.000001", ["F3 0.000001 net=0"]),
        )
    )
    replica.apply(submission(INVESTOR, small, large))
    asked = message({"calculation_request": "R3", "about": "R1", "links": links})
    (rejection,) = replica.apply(submission(BROKER, asked))
    assert isinstance(rejection, Rejection)
    assert rejection.problems[0].rule is ProblemRule.OUT_OF_RANGE


def test_fees_that_add_up_to_more_than_an_amount():
    """Several fees of one kind are compared as one, however large."""
    fund = FundFigures.model_validate(
        {
            "account": {"code": "F1"},
            "quantity": Decimal(1),
            "price": {"value": MOST, "currency": "JPY"},
            "commission": {"amount": Decimal(0), "currency": "JPY"},
            "consumption_tax": {"amount": Decimal(0), "currency": "JPY"},
            "fees": [{"kind": "levy", "charge": {"amount": MOST, "currency": "JPY"}}] * 20,
            "net": {"amount": MOST, "currency": "JPY"},
        }
    )
    assert figures_of(fund).values["fees"] == "levy 19999999999999999980"


def test_the_first_day_of_all():
    """A trade date before which there is no other."""
    calendar = CALENDARS[0]
    assert calendar.first == date.min
    assert calendar.business_day_after(date.min, 0) == date.min
