"""The custodian's answers that count towards an instruction, with a model-written row for each clause."""

import json
from dataclasses import replace
from decimal import Decimal

import pytest
from instruction_samples import instruction
from scenes.tooling.named_rows import table
from small_trade import SONY

from canonical.amounts import Money
from canonical.identifiers import Instrument
from canonical.settlement.answer import (
    CustodianAnswer,
    CustodianStatus,
    DifferingField,
    Reason,
    SettledPart,
    Stage,
)
from canonical.settlement.cancellation_reasons import mark_replacement
from canonical.settlement.identifiers import cancellation_reference
from canonical.settlement.instruction import Movement
from canonical.settlement.lifecycle import progress_of
from canonical.settlement.markers import Marker, has_marker, marked_status
from canonical.settlement.reconciliation import (
    ConfirmedDetails,
    Tally,
    read_tolerance,
    with_discrepancies,
    with_tolerance,
)
from canonical.settlement.statement import ReportTime
from canonical.trade import SettlementSide


def yen(amount: int) -> Money:
    return Money(amount=Decimal(amount), currency="JPY")


# 100 shares for 1,000 yen, due on 22 December.
PURCHASE = replace(
    instruction(Movement.RECEIVE),
    quantity=Decimal(100),
    net=yen(1000),
    other=SettlementSide(agent="BAGTDEFF"),
)
WRONG_ACCOUNT = (DifferingField(field="account", confirmed="A", instructed="B"),)


def answer(text: str, number: int = 0) -> CustodianAnswer:
    """Build an answer from a settled quantity, stages with their reasons, MARKERS and the words below."""
    words = {name: value for name, _, value in (word.partition("=") for word in text.split())}
    statuses = [marked_status(Stage.PROCESSING, Marker[name], "X") for name in words if name.isupper()]
    for name in (name for name in words if name in set(Stage)):
        reasons = tuple(Reason(code=code) for code in words[name].split("/"))
        statuses.append(CustodianStatus(stage=Stage(name), reasons=reasons))
    settled = None
    if text[0].isdigit():
        amount = words.get("for") and {"amount": words["for"], "currency": words.get("in", "JPY")}
        fields = {
            "quantity": text.split(maxsplit=1)[0],
            "amount": amount,
            "remains": words.get("leaves"),
            "settled_on": words.get("on"),
        }
        settled = SettledPart.model_validate_json(json.dumps(fields))
    return CustodianAnswer(
        reference=words.get("reference", f"A{number}"),
        about=cancellation_reference(PURCHASE.reference) if "request" in words else PURCHASE.reference,
        statuses=tuple(statuses),
        settled=settled,
        takes_back="reversal" in words,
        discrepancies=WRONG_ACCOUNT if "wrong" in words else None,
    )


def answers(texts: str) -> list[CustodianAnswer]:
    return [answer(text, number) for number, text in enumerate(texts.split(", "))]


@table(
    "texts, tolerance, quantity, cash, faults",
    {
        "no amount": ("40", 0, 40, 400, ""),
        "a part is rounded": ("40 for=401", 0, 40, 401, ""),
        "downwards": ("40 for=399", 0, 40, 399, ""),
        "more than rounding": ("40 for=402", 0, 0, 0, "amount"),
        "the whole is not rounded": ("100 for=1001", 0, 0, 0, "amount"),
        "at the tolerance": ("100 for=995", 5, 100, 995, ""),
        "parts share it": ("40 for=405, 40 for=405", 5, 40, 405, "amount"),
        "a later part makes room": (
            "10 wrong, 20 for=220, 30 for=309, 30 for=296",
            5,
            60,
            605,
            "account amount",
        ),
        "not beyond the quantity": ("60 for=609, 60 for=596", 5, 60, 596, "amount"),
        "parts add up": ("50 for=600 PART_REMAINS, 50 for=400", 0, 100, 1000, ""),
        "but more is to come": ("50 for=600 PART_REMAINS, 50 for=400 PART_REMAINS", 0, 0, 0, "amount"),
        "but not to the quantity": ("40 for=500, 40 for=300", 0, 0, 0, "amount"),
        "but one is wrong": ("50 for=600 wrong, 50 for=400", 0, 0, 0, "account amount"),
        "but one is negative": ("50 for=-600, 50 for=400", 0, 0, 0, "amount"),
        "but one is a reversal": ("50 for=600 reversal, 50 for=400", 0, 0, 0, "amount"),
        "but one has no amount": ("20, 40 for=500, 40 for=300", 0, 20, 200, "amount"),
        "one is paid with the other": ("50 for=0, 50 for=1000", 0, 100, 1000, ""),
        "another currency": ("100 for=1000 in=USD", 0, 0, 0, "amount"),
        "the wrong sign": ("100 for=-1000", 0, 0, 0, "amount"),
        "on the day": ("100 on=2026-12-22", 0, 100, 1000, ""),
        "early": ("100 on=2026-12-21", 0, 0, 0, "settlement_date"),
        "too much": ("60, 41", 0, 60, 600, "quantity"),
        "too much for the right amount": ("101 for=1000", 0, 0, 0, "quantity"),
        "too much remains": ("60 leaves=41", 0, 0, 0, "quantity"),
        "no part is the last": ("60 PART_REMAINS, 40 PART_REMAINS", 0, 60, 600, "quantity"),
        "the last came first": ("60, 40 PART_REMAINS", 0, 100, 1000, ""),
        "a wrong part is not the last": ("10 wrong, 100 PART_REMAINS", 0, 0, 0, "account quantity"),
        "equal parts": ("40, 40", 0, 80, 800, ""),
        "a resend": ("30, 30, 30 reference=A0", 0, 60, 600, ""),
        "a resend that adds the marker": ("40, 40 PART_REMAINS reference=A0", 0, 40, 400, ""),
        "the last part under the same reference": ("50 PART_REMAINS, 50 reference=A0", 0, 100, 1000, ""),
        "the same rest twice": ("50 leaves=50, 50 leaves=50", 0, 50, 500, ""),
        "beyond the quantity": ("60 leaves=40, 60 leaves=40", 0, 60, 600, "quantity"),
        "a duplicate": ("40, 40 DUPLICATE", 0, 40, 400, ""),
        "before its original": ("40 DUPLICATE, 10, 40", 0, 50, 500, ""),
        "of another part": ("40, 40 DUPLICATE PART_REMAINS", 0, 80, 800, ""),
        "of a reversed part": ("40, 40 reversal, 40 DUPLICATE", 0, 0, 0, ""),
        "a reversed part settles again": ("40 leaves=60, 40 reversal, 40 leaves=60", 0, 40, 400, ""),
        "a partial reversal": ("100, 40 reversal", 0, 60, 600, ""),
        "a reversal comes first": ("100 reversal PART_REMAINS", 0, -100, 0, ""),
        "a repeated reversal": ("40, 40 reversal, 40 reversal", 0, 0, 0, ""),
        "two equal reversals": ("40, 40, 40 reversal, 40 reversal", 0, 0, 0, ""),
        "the surplus is reversed": ("100, 100, 100 reversal", 0, 100, 1000, ""),
        "a wrong part is reversed": ("40 for=400 wrong, 40 reversal", 0, 0, 0, ""),
        "only the reversal has an amount": ("40 wrong, 40 for=400 reversal", 0, 0, 0, ""),
        "another amount is reversed": ("40 for=400, 40 for=900 reversal", 0, 40, 400, "amount"),
        "a wrong reversal": ("40, 40 reversal wrong", 0, 40, 400, "account"),
        "it comes first": ("40 reversal wrong, 40", 0, 40, 400, "account"),
        "reversals have their own tolerance": ("100 for=1005, 40 for=405 reversal", 5, 60, 600, ""),
        "nothing is paid, within the tolerance": ("1 for=0", 10, 1, 0, ""),
        "nor is a reversal the last part": (
            "60 PART_REMAINS, 10 reversal, 50 PART_REMAINS",
            0,
            50,
            500,
            "quantity",
        ),
    },
)
def test_the_quantity_and_cash_that_have_settled(texts, tolerance, quantity, cash, faults):
    tally = Tally(PURCHASE, Decimal(tolerance))
    for received in answers(texts):
        before = tally.balance
        assert tally.add(received, received.settled) is (tally.balance != before)
    assert (tally.balance, tally.amount) == (quantity, cash)
    assert {fault.field for fault in tally.discrepancies} == set(faults.split())


@table(
    "texts, recorded, difference",
    {
        "the instructed amount": ("40 for=400, 10, matched", 0, 0),
        "rounding": ("40 for=401", 5, 0),
        "a tolerated amount": ("40 for=404, 10", 5, 4),
        "only a reversal": ("40 for=404 reversal", 5, 0),
    },
)
def test_the_difference_within_a_tolerance_of_5(texts, recorded, difference):
    marked = [with_tolerance(received, PURCHASE, Decimal(5)) for received in answers(texts)]
    assert (read_tolerance(marked), progress_of(PURCHASE, marked, is_cancel_requested=False).difference) == (
        recorded,
        difference,
    )


BY_NUMBER = {"other": SettlementSide(participant="DAKV/1234")}
SALE = {"movement": Movement.DELIVER}


def priced(value: str) -> dict:
    return {"price": replace(PURCHASE.price, value=Decimal(value))}


def named(**codes) -> dict:
    return {"terms": replace(PURCHASE.terms, instrument=Instrument(**codes))}


@table(
    "instructed, confirmed, faults",
    {
        "nothing is repeated": ({"own": None, "price": None}, {}, ""),
        "equal ISINs decide": (named(isin=SONY, japan_code="6758"), {"isin": SONY, "japan_code": "7203"}, ""),
        "none is confirmed": (named(isin=SONY, japan_code="6758"), {"japan_code": "7203"}, "security"),
        "none is instructed": (named(japan_code="6758"), {"isin": SONY, "japan_code": "7203"}, "security"),
        "a cent off": ({}, {"price": "231.16"}, "price"),
        "one decimal": ({}, {"price": "231.1"}, "price"),
        "in percent": ({}, {"percent": "23115"}, ""),
        "a buyer is paid": ({}, {"is_debit": False}, "cash_direction"),
        "a seller pays": (SALE | {"net": yen(0)}, {"is_debit": True}, "cash_direction"),
        "its charges exceed the proceeds": (SALE | {"net": yen(-1)}, {"is_debit": True}, ""),
        "the direction explains the rest": ({}, {"movement": "deliver", "is_debit": False}, "direction"),
        "another agent": ({}, {"delivering": {"agent": "ELSEDEFF"}}, "agent"),
        "its head office": ({}, {"delivering": {"agent": "BAGTDEFFXXX", "participant": "9"}}, ""),
        "the own side's": ({}, {"receiving": {"agent": "ELSEDEFF", "place": "SICVFRPP"}}, ""),
        "another number": (BY_NUMBER, {"delivering": {"participant": "9"}}, "agent"),
        "in the custodian's name for the scheme": (
            BY_NUMBER,
            {"delivering": {"participant": "9", "issuer": "CBFR"}},
            "agent",
        ),
        "in another scheme": (BY_NUMBER, {"delivering": {"participant": "9", "issuer": "ECLR"}}, ""),
        "leading zeros": (BY_NUMBER, {"delivering": {"participant": "01234"}}, ""),
        "a BIC for a number": (BY_NUMBER, {"delivering": {"agent": "ELSEDEFF"}}, ""),
        "another place": ({}, {"place": "SICVFRPP"}, "place"),
        "the party's place decides": ({}, {"place": "SICVFRPP", "delivering": {"place": "DAKVDEFFXXX"}}, ""),
        "no instructed place": ({"place": None}, {"place": "SICVFRPP"}, ""),
        "the own place over a link": ({"own_place": "SICVFRPP"}, {"receiving": {"place": "SICVFRPPXXX"}}, ""),
        "another own place": ({"own_place": "SICVFRPP"}, {"receiving": {"place": "DAKVDEFF"}}, "place"),
        "it is not repeated": ({"own_place": "SICVFRPP"}, {}, ""),
        "the same whole price": (priced("231"), {"price": "231"}, ""),
        "a cut price": (priced("231.156"), {"price": "231.15"}, ""),
    },
)
def test_the_details_in_which_a_confirmation_differs(instructed, confirmed, faults):
    details = ConfirmedDetails.model_validate_json(json.dumps(confirmed))
    found = with_discrepancies(answer("100"), details, replace(PURCHASE, **instructed), "CBFR")
    assert [fault.field for fault in found.discrepancies or ()] == faults.split()


@table(
    "texts, state, warnings",
    {
        "SWIFT rejects it": ("NAK", "refused_by_network", ""),
        "another copy arrived": ("ACK, NAK", "delivered", ""),
        "an acknowledged one is aborted": ("ACK, ABORTED", "refused_by_network", ""),
        "an unknown code proves its arrival": ("NAK, UNKNOWN, ABORTED", "delivered", ""),
        "so does a wrong confirmation": ("NAK, 100 wrong, NAK, ABORTED", "delivered", ""),
        "a duplicate status": ("matched, pending, matched DUPLICATE", "pending", ""),
        "its original is lost": ("pending, matched DUPLICATE", "matched", ""),
        "a status returns": ("matched, pending, matched", "matched", ""),
        "live again": ("cancelled, matched", "matched", "reinstated"),
        "after a part": ("40, cancelled, matched", "partly_settled", "reinstated"),
        "a part ends the doubt": ("cancelled, matched, 40", "partly_settled", ""),
        "both in one answer": ("cancelled matched", "cancelled", ""),
        "a rejection is no sign of life": ("cancelled, refused", "cancelled", ""),
        "nor is a reversal": ("cancelled, 100, 100 reversal", "cancelled", ""),
        "a split": ("cancelled=CANZ", "accepted", "replaced"),
        "it was overtaken": ("cancelled, cancelled=CANI/CANZ", "accepted", "replaced"),
        "all of it settles": ("cancelled=CANZ, 100", "settled", ""),
        "cancelled as requested": ("request cancelled, matched", "cancelled", ""),
        "under its own reference": ("request ACK, cancelled, matched", "cancelled", ""),
        "after a denial": (
            "request cancel_refused, cancelled, matched",
            "matched",
            "reinstated cancellation_refused",
        ),
        "a request is lost": ("matched, request NAK", "matched", "cancellation_refused"),
        "a copy of it arrived": ("request ACK, request NAK", "cancellation_requested", ""),
        "nothing ever arrived": ("NAK, request UNKNOWN", "cancelled", ""),
        "a rejected one is not found": (
            "refused, request refused=NARR/NRGN",
            "cancelled",
            "cancellation_refused",
        ),
        "another reason": ("refused, request refused=NARR", "rejected", "cancellation_refused"),
        "the search goes on": ("refused, request cancel_pending=NRGN", "cancellation_requested", ""),
        "a live one is not found": ("matched, request refused=NRGN", "matched", "cancellation_refused"),
        "a split one is cancelled": (
            "cancelled=CANZ, request cancelled",
            "accepted",
            "replaced cancellation_refused",
        ),
        "all is reversed": ("40, 40 reversal", "reversed", ""),
        "it was cancelled already": (
            "cancelled=CANZ, cancelled=DCAN, request NAK, request ACK",
            "accepted",
            "replaced cancellation_refused",
        ),
    },
)
def test_the_state_after_some_answers(texts, state, warnings):
    progress = progress_of(PURCHASE, answers(texts), is_cancel_requested="request" in texts)
    raised = [
        name for name in ("reinstated", "replaced", "cancellation_refused") if getattr(progress, f"is_{name}")
    ]
    assert (progress.state, raised) == (state, warnings.split())


@table(
    "texts, shown",
    {
        "a late receipt": ("matched, accepted", "matched"),
        "a late rejection": ("40, refused", None),
        "a rejection": ("matched, refused", "refused"),
        "the counterparty's request": ("matched, cancel_asked", "cancel_asked"),
        "after settlement": ("100, failing", None),
        "a copy has arrived": ("NAK, ACK", None),
        "SWIFT's answers hide nothing": ("matched, ACK, request NAK", "matched"),
    },
)
def test_the_status_that_users_see(texts, shown):
    status = progress_of(PURCHASE, answers(texts), is_cancel_requested=False).status
    assert (status and status.stage) == shown


@table(
    "reasons, is_requested, is_replaced, stays_live",
    {
        "a final reason": ("CANI", False, False, False),
        "after a replacement": ("CANI", True, True, True),
        "a split": ("CANZ", True, False, True),
        "an unknown reason": ("CANI/ZZZZ", False, False, True),
        "our request explains it": ("ZZZZ", True, False, False),
    },
)
def test_a_cancellation_that_leaves_its_instruction_live(reasons, is_requested, is_replaced, stays_live):
    marked = mark_replacement(
        answer(f"cancelled={reasons}"), is_requested=is_requested, is_replaced=is_replaced
    )
    assert has_marker(marked, Marker.REPLACED) is stays_live


@table(
    "first, second, orders",
    {
        "the day": ("21T19:00:00", "22T08:00:00", "EARLIER LATER"),
        "the time": ("21T08:00:00#2", "21T19:00:00#1", "EARLIER LATER"),
        "the number": ("21T08:00:00#1", "21T08:00:00#2", "EARLIER LATER"),
        "the same": ("21#1", "21#1", "SAME SAME"),
        "nothing in common": ("21#1", "21T08:00:00", "UNKNOWN UNKNOWN"),
    },
)
def test_the_order_of_two_reports(first, second, orders):
    left, right = (ReportTime.parse(f"2026-12-{text}") for text in (first, second))
    assert [left.compare(right).name, right.compare(left).name] == orders.split()
    assert right.format() == f"2026-12-{second}"


@pytest.mark.parametrize(
    ("texts", "settled", "has_moved"), [("40", 40, True), ("40 wrong", 0, True), ("40 reversal", 0, False)]
)
def test_a_wrong_confirmation_has_moved_something_too(texts, settled, has_moved):
    progress = progress_of(PURCHASE, answers(texts), is_cancel_requested=False)
    assert (progress.settled, progress.has_moved) == (settled, has_moved)


def test_the_widest_recorded_tolerance_counts():
    assert (
        read_tolerance(with_tolerance(answer("40 for=404"), PURCHASE, Decimal(limit)) for limit in (3, 5))
        == 5
    )


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ("60 leaves=41", ("101", "100")),
        ("100 for=9", ("9 JPY", "1000 JPY")),
        ("40 for=9", ("9 JPY", "1000 JPY (40/100)")),
    ],
)
def test_the_figures_of_a_discrepancy(text, shown):
    [fault] = progress_of(PURCHASE, [answer(text)], is_cancel_requested=False).discrepancies
    assert (fault.confirmed, fault.instructed) == shown
