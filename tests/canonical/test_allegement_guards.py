"""Which settlement allegements are outstanding, which funds they fit and what ends them, by clause."""

from dataclasses import replace
from datetime import date
from decimal import Decimal
from itertools import permutations

import pytest

from canonical.settlement.allegement import AllegementReport, SettlementAllegement, replay_reports
from canonical.settlement.allegement_ties import (
    AllegedFund,
    FundState,
    FundTerms,
    OwnBusiness,
    compare_terms,
    is_fitting,
    select_ties,
)
from canonical.settlement.instruction import Movement
from canonical.settlement.reconciliation import Discrepancy
from canonical.settlement.statement import ReportTime

FRIDAY, WEDNESDAY = date(2026, 11, 20), date(2026, 11, 25)
DAY = 86_400_000_000
NEW = SettlementAllegement(
    function="new",
    reference="A1",
    account="F1",
    security="X",
    movement=Movement.DELIVER,
    quantity=Decimal(100),
    trade_date=FRIDAY,
    settlement_date=WEDNESDAY,
    transaction_type="TRAD",
    chain=("BAGTJPJT", "BRKAJPJT"),
)
MESSAGES = {
    "new": NEW,
    "more": replace(NEW, quantity=Decimal(200)),
    "later": replace(NEW, settlement_date=date(2026, 11, 26)),
    "account": replace(NEW, account="F2"),
    "security": replace(NEW, security="Y"),
    "day": replace(NEW, trade_date=date(2026, 11, 19)),
    "remove": replace(NEW, function="remove"),
    "cancel": replace(NEW, function="cancel"),
    "bare": SettlementAllegement(function="cancel", reference="A1"),
}


def replay(names, step: int = 1) -> tuple[set[str], set[str]]:
    """Replay messages in this order of arrival. "new@2" was prepared at two o'clock."""
    reports = []
    for number, one in enumerate(names):
        name, _, hour = one.partition("@")
        allegement = replace(MESSAGES[name], prepared=f"2026-11-20T0{hour}:00:00" if hour else None)
        reports.append(
            AllegementReport(custodian="c", sender="c", received=number * step, allegement=allegement)
        )
    named = {one: name for name, one in MESSAGES.items()}
    outstanding, removed = (
        {named[one.allegement.content] for one in some} for some in replay_reports(reports)
    )
    return outstanding, removed


@pytest.mark.parametrize(
    ("messages", "outstanding", "removed"),
    [
        ("new", "new", ""),
        ("remove", "", ""),
        ("new remove", "", "new"),
        ("new remove@1", "", "new"),
        ("new@1 remove", "", "new"),
        ("new account remove", "account", "new"),
        ("new cancel", "", ""),
        ("new bare", "", ""),
        ("new@1 remove@1", "", "new"),
        ("new@1 remove@2 new", "", "new"),  # a marked duplicate has no time
        ("new@1 new@2 remove@3", "", "new"),
        ("new@1 more@2", "more", ""),
        ("new@1 more@2 new", "more", ""),
        ("new@1 more@2 bare@3", "", ""),
        ("new@1 bare@2 more@3", "more", ""),
        ("new@1 cancel@2 new@3", "new", ""),
        ("cancel@1 new@2", "new", ""),
        ("new account", "new account", ""),
        ("new security", "new security", ""),
        ("new day", "new day", ""),
        ("new@1 security@2 bare@3", "new", ""),
        ("more cancel", "more", ""),
        ("later cancel", "later", ""),
        ("account cancel", "account", ""),
        ("security cancel", "security", ""),
    ],
)
def test_the_order_of_arrival_does_not_matter(messages: str, outstanding: str, removed: str):
    for order in permutations(messages.split()):
        assert replay(order) == (set(outstanding.split()), set(removed.split())), order


@pytest.mark.parametrize(
    ("messages", "days_apart", "outstanding"),
    [
        ("new more", 1, "more"),
        ("new bare more", 1, "more"),
        ("new cancel bare more", 1, "more"),
        ("bare new security", 1, "security"),
        ("bare new", 7, ""),
        ("bare new", 8, "new"),
    ],
)
def test_without_times_a_reused_reference_goes_by_arrival(messages: str, days_apart: int, outstanding: str):
    assert replay(messages.split(), days_apart * DAY)[0] == set(outstanding.split())


def fund(text: str) -> AllegedFund:
    """Build a fund from its name, its state and its differing fields. A match was reported at noon."""
    name, state, *fields = text.split()
    alleged = {"far": "10201 JPY", "less": "9799 JPY", "dollars": "10000 USD"}  # 10,000 yen are instructed
    differences = tuple(
        Discrepancy("amount" if one in alleged else one, alleged.get(one, "10200 JPY"), "10000 JPY")
        for one in fields
        if one != "named"
    )
    noon = ReportTime.parse("2026-11-20T12:00:00") if state == "matched" else None
    return AllegedFund(name, "", FundState[state.upper()], differences, name, "named" in fields, noon)


@pytest.mark.parametrize(
    ("fields", "changes", "fits"),
    [
        ("amount agent place", {}, True),
        ("amount", {"trade_date": None}, True),
        ("quantity amount", {}, True),
        ("quantity account", {}, False),
        ("trade_date settlement_date", {}, False),
        ("named quantity account security", {}, True),
        ("security", {}, False),
        ("quantity agent", {}, False),
        ("settlement_date agent", {}, True),
        ("settlement_date", {"trade_date": None}, False),
        ("trade_date", {"settlement_date": None}, False),
        ("quantity", {"trade_date": None}, True),
    ],
)
def test_a_fund_fits_with_one_other_key_term(fields: str, changes: dict, *, fits: bool):
    assert is_fitting(replace(NEW, **changes), fund(f"A unmatched {fields}")) is fits


def select(funds: str, times: str = "11 11", **more) -> str:
    moments = [
        ReportTime.parse("2026-11-20" if hour == "day" else f"2026-11-20T{hour}:00:00")
        for hour in times.split()
    ]
    ties = select_ties([fund(one) for one in funds.split(",")], moments, **more)
    return ", ".join(f"{one.trade} {one.state.name.lower()}" for one in ties)


@pytest.mark.parametrize(
    ("funds", "more", "ties"),
    [
        ("A unmatched, B unmatched", {}, "A unmatched, B unmatched"),
        ("A unmatched, B unmatched named quantity", {}, "B unmatched"),
        ("A unmatched amount, B unmatched", {}, "B unmatched"),
        ("A unmatched amount, B unmatched agent", {}, "A unmatched, B unmatched"),
        ("A unmatched amount, B unmatched account", {}, "A unmatched"),
        ("A unmatched quantity, B unagreed", {}, "B unagreed"),
        ("A unmatched quantity", {}, "A unmatched"),
        ("A unmatched quantity, B unmatched quantity", {}, ""),
        ("A unmatched quantity, B unmatched direction", {}, "B unmatched"),
        ("A manual settlement_date", {}, "A manual"),
        ("A manual quantity", {}, ""),
        ("A unmatched far", {}, "A unmatched"),
        ("A matched amount, B unagreed", {}, "B unagreed"),
        ("A matched, B unagreed", {}, "A matched"),
        ("A matched amount", {"times": "13 day"}, "A surplus"),
        ("A matched amount", {"times": "13 11"}, "A matched"),
        ("A matched amount", {"times": "11 day"}, "A matched"),
        ("A matched", {"times": "13 day"}, "A matched"),
        ("A matched far", {}, ""),
        ("A matched less", {}, ""),
        ("A matched dollars", {}, ""),
        ("A matched named far", {}, "A matched"),
        ("A unmatched amount, B unagreed, C cancelled", {}, "A unmatched"),
        ("A matched, B matched", {}, "A matched"),
        ("A matched, B unmatched", {}, "B unmatched"),
        ("A matched, B unmatched amount", {}, "A matched"),
        ("A matched settlement_date amount", {}, "A matched"),
        ("A matched quantity", {}, ""),
        ("A matched account", {}, ""),
        ("A matched direction", {}, ""),
        ("A matched named quantity", {}, "A matched"),
        ("A matched", {"used": "A"}, "A surplus"),
        ("A matched, B matched", {"used": "A"}, "B matched"),
        ("A matched", {"times": "13 13"}, "A surplus"),
        ("A matched", {"times": "13 11"}, "A matched"),
        ("A matched", {"times": "11 13"}, "A matched"),
        ("A unmatched account", {"is_excluded": True}, "A unmatched"),
        ("A matched", {"is_excluded": True}, "A matched"),
        ("A unmatched quantity, B unmatched direction, C cancelled", {"is_excluded": True}, ""),
        ("A unagreed", {"is_excluded": True}, "A unagreed"),
        ("A cancelled named", {"is_excluded": True}, "A cancelled"),
    ],
)
def test_the_best_funds_are_its_ties(funds: str, more: dict, ties: str):
    assert select(funds, **more) == ties


KNOWN = OwnBusiness({"F1", "123"}, {"BRKA"})


@pytest.mark.parametrize(
    ("business", "changes", "is_excluded"),
    [
        (KNOWN, {}, False),
        (KNOWN, {"transaction_type": "REPU"}, True),
        (KNOWN, {"transaction_type": None}, False),
        (KNOWN, {"account": "F9"}, True),
        (KNOWN, {"account": "00123"}, False),
        (OwnBusiness(), {"account": "F9", "chain": ("BAGTJPJT", "ELSEJPJT")}, False),
        (KNOWN, {"chain": ("BAGTJPJT", "ELSEJPJT")}, True),
        (KNOWN, {"chain": ("BAGTJPJT", "BRKAGB2L")}, False),
        (KNOWN, {"chain": ("BRKAJPJT", "ELSEJPJT")}, False),
        (KNOWN, {"chain": ("ELSEJPJT",)}, False),
        (KNOWN, {"chain": ("BAGTJPJT", "ELSEJPJT", "")}, False),
    ],
)
def test_only_evidence_makes_it_other_business(business: OwnBusiness, changes: dict, *, is_excluded: bool):
    assert business.excludes(replace(NEW, **changes)) is is_excluded


@pytest.mark.parametrize(
    ("changes", "is_block", "fields"),
    [
        ({}, False, ""),
        ({"quantity": Decimal(300)}, True, ""),
        ({"quantity": Decimal(300)}, False, "quantity"),
        ({"quantity": Decimal(50)}, True, "quantity"),
        ({"quantity": None}, True, ""),
        ({"quantity": Decimal(300), "parts": [Decimal(100), Decimal(200)]}, True, ""),
        ({"quantity": Decimal(300), "parts": [Decimal(150)]}, True, "quantity"),
        ({"accounts": ["F1", "F2"]}, False, ""),
        ({"accounts": ["F2"]}, False, "account"),
        ({"movement": Movement.DELIVER, "trade_date": WEDNESDAY}, False, "direction trade_date"),
        ({"settlement_date": FRIDAY}, False, "settlement_date"),
    ],
)
def test_the_terms_of_a_trade_without_an_instruction(changes: dict, *, is_block: bool, fields: str):
    terms = FundTerms(Movement.RECEIVE, FRIDAY, WEDNESDAY, Decimal(100))._replace(**changes)
    assert [one.field for one in compare_terms(NEW, terms, is_block=is_block)] == fields.split()
