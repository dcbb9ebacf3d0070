"""The corrections and additions of matching/6. Each agreed record here must pass the release check."""

from dataclasses import replace
from decimal import Decimal

import pytest
from pydantic import TypeAdapter
from scenes.settlement.release_checks import iter_agreements
from scenes.trading.amended_trades import (
    CONVERSATIONS,
    CORRECTIONS,
    SINGLES,
    Step,
    answer,
    figures,
    mt515,
    single,
)
from scenes.trading.trades import BROKER, INVESTOR, Replica, message, submission

from canonical.conditions import Conditions
from canonical.contracts import NEWEST
from canonical.contracts.matching.engine.lifecycle import TRANSITIONS
from canonical.difference_words import difference_text, explained
from canonical.encoding import canonical_bytes, from_canonical_bytes
from canonical.message import Message
from canonical.result import Result
from canonical.rules import Rules
from canonical.submission import Submission
from canonical.trade import Figure, Settlement, StepOut
from node.core.rules.readings import list_doubtful_settings
from node.pipeline.contracts.identity import PACKAGE, imported_names

TRADE = {"links": {"client_order": "O1"}, "quantity": "1000", "price": "1000"}
FUNDS, TWO_PRICES, LATE = ["A 600", "B 400"], ["A 600 price=996", "A 400 price=1006"], "2026-11-27"
TARIFF = {"tariffs": [{"bands": [{"rate": "0.001"}]}]}
AUTOMATIC = {"auto_affirm": True, "confirm_by_calculation": True}


def within(limit: int, **more: object) -> dict:
    near = {"code": "MNMX", "below": limit, "above": limit, **more}
    return {"fund": dict.fromkeys(("commission", "consumption_tax", "net"), near)}


class Desk:
    """Both parties of 1,000 shares at 1,000 yen, with a commission of 0.1 % and a tenth of that as tax."""

    def __init__(self, contract: str = NEWEST, **rules: object) -> None:
        self.replica = Replica(stored=True, contract=contract, rules=Rules.model_validate(rules))
        self.accepted: list[Submission] = []

    def send(self, sender: str, *messages: Message):
        """Return an entry's last outcome."""
        entry = submission(sender, *messages)
        outcomes = self.replica.apply(entry)
        for one in iter_agreements(self.replica, self.accepted, entry, outcomes):
            assert one.check() == {}
        return outcomes[-1]

    def broker(self, **words: object):
        """Send one message of the broker."""
        return self.send(BROKER, message(TRADE | words))

    def investor(self, **words: object):
        """Send one message of the investor."""
        return self.send(INVESTOR, message(TRADE | words))

    def agree_singly(self, funds: list[str], *, has_notice: bool) -> None:
        """Agree a trade with the single confirmations C0 and C1."""
        if has_notice:
            self.broker(notice="N")
        for number, fund in enumerate(funds):
            self.broker(confirmation=f"C{number}", block=False, funds=[fund])
        assert self.investor(calculation="K", funds=funds).status == "MAGR"

    def amend(self, old: str, fund: str, **words: object):
        """Replace a single confirmation, with the investor's consent."""
        assert (
            self.broker(confirmation=f"{old}a", replaces=old, block=False, funds=[fund], **words).status
            == "CREQ"
        )
        return self.investor(affirmation=f"U{old}", answers=f"{old}a", affirmed=True)


def nets(result: Result) -> list[Decimal]:
    return [fund.net.amount for fund in sorted(result.agreed.funds, key=lambda one: one.account.code)]


@pytest.mark.parametrize(
    ("words", "cause"),
    [
        (
            {"settlement_date": LATE},
            f"settlement_date {LATE} is inconsistent: the rest of the trade gives 2026-11-25",
        ),
        ({"side": "sell"}, "side sell is inconsistent: the rest of the trade gives buy"),
        ({"isin": "JP3435000009"}, "gives JP3633400001"),
        ({"funds": ["A 1000 net=10011000"]}, "gives 1001100"),
        ({"funds": ["A 1000 price=1100"]}, "gives 1100"),
        ({"funds": ["A 1000 settles=USD:66740 rate=USD/JPY:150"]}, "gives 6674 USD"),
    ],
)
def test_an_affirmed_but_inconsistent_trade_is_a_break(words: dict, cause: str):
    desk = Desk()
    desk.broker(notice="N")
    desk.broker(
        **{"confirmation": "C", "block": False, "funds": ["A 1000"], "links": {"broker_block": "N"}} | words
    )
    result = desk.investor(affirmation="U", answers="C", affirmed=True)
    assert (result.status, result.agreed) == ("MISM", None)
    found = explained(result.block.differences + result.funds[0].differences, result.diagnosis, "A")
    assert cause in difference_text(found)
    assert "不整合" in found[0].explanation_ja


@pytest.mark.parametrize("has_notice", [False, True])
def test_one_confirmation_of_a_fund_at_two_prices_is_amended(*, has_notice: bool):
    desk = Desk()
    desk.agree_singly(TWO_PRICES, has_notice=has_notice)
    assert nets(desk.amend("C1", "A 400 price=1006 commission=0")) == [597_600 + 597 + 59 + 402_400]


@pytest.mark.parametrize("has_notice", [False, True])
def test_a_price_is_amended_fund_by_fund(*, has_notice: bool):
    desk = Desk()
    desk.agree_singly(FUNDS, has_notice=has_notice)
    first, second = desk.amend("C0", "A 600", price="1100"), desk.amend("C1", "B 400", price="1100")
    assert (nets(first), first.agreed.block.price.value) == ([660_726, 400_440], 1060)
    assert (nets(second), second.agreed.block.price.value) == ([660_726, 440_484], 1100)


@pytest.mark.parametrize("has_notice", [False, True])
def test_a_date_is_amended_fund_by_fund(*, has_notice: bool):
    desk = Desk()
    desk.agree_singly(FUNDS, has_notice=has_notice)
    first = desk.amend("C0", "A 600", settlement_date=LATE).agreed
    assert {one.account.code: one.terms.settlement_date.day for one in first.funds} == {"A": 27, "B": 25}
    second = desk.amend("C1", "B 400", settlement_date=LATE).agreed
    assert {one.terms.settlement_date.day for one in (second, *second.funds)} == {27}


def test_an_amended_notice_moves_all_funds():
    desk = Desk()
    desk.agree_singly(FUNDS, has_notice=True)
    desk.broker(notice="N2", replaces="N", settlement_date=LATE)
    record = desk.investor(change_response="S", answers="N2", agreed=True).agreed
    assert {one.terms.settlement_date.day for one in (record, *record.funds)} == {27}


def test_crossing_amendments_are_carried_out_only_if_they_match():
    desk = Desk("matching/7")
    desk.agree_singly(FUNDS, has_notice=True)
    desk.broker(confirmation="C2", replaces="C1", block=False, funds=["B 400 commission=0"])
    [problem] = desk.investor(calculation="K2", replaces="K", funds=["A 600", "B 400 commission=1"]).problems
    assert "differs in commission, net" in problem.text
    assert nets(desk.investor(calculation="K3", replaces="K", funds=["A 600", "B 400 commission=0"])) == [
        600_660,
        400_000,
    ]


def test_a_tolerated_amount_survives_an_affirmation_and_the_amendment_of_another_fund():
    desk = Desk(compare=within(2))
    for number, fund in enumerate(FUNDS):
        desk.broker(confirmation=f"C{number}", block=False, funds=[fund])
    assert nets(desk.investor(calculation="K", funds=["A 600 commission=601", "B 400"])) == [600_661, 400_440]
    assert desk.investor(affirmation="U", answers="C0", affirmed=True).agreed is None
    assert nets(desk.amend("C1", "B 400 commission=0")) == [600_661, 400_000]
    assert nets(desk.amend("C1a", "B 400 commission=5")) == [600_661, 400_005]


def test_a_cancelled_affirmation_restores_the_investors_own_figures():
    desk = Desk()
    desk.broker(confirmation="C", funds=FUNDS)
    desk.investor(calculation="K", funds=["A 600 commission=1", "B 400 commission=2"])
    assert desk.investor(affirmation="U", answers="C", account="A", affirmed=True).funds_matched == 1
    assert desk.investor(cancellation="X", cancels="U").funds[0].differences[0].investor == "1"


def test_cancelling_the_notice_cancels_an_adopted_trade():
    desk = Desk(commission=TARIFF)
    desk.broker(notice="N")
    desk.investor(calculation="K", funds=FUNDS)
    assert nets(desk.broker(calculation_request="Q", about="N", adopts=True)) == [600_660, 400_440]
    assert desk.broker(cancellation="X", cancels="N").change.cancels
    assert desk.investor(change_response="S", answers="X", agreed=True).status == "CANA"


def test_a_trust_bank_affirms_only_what_a_revision_changes():
    desk = Desk(agreeing={"trust_bank_affirms": True})
    desk.broker(confirmation="C", funds=FUNDS)
    assert nets(desk.investor(calculation="K", funds=FUNDS)) == [600_660, 400_440]
    assert desk.investor(trust_bank="T1", answers="C", affirmed=True).status == "MAGR"
    desk.investor(calculation="K2", replaces="K", funds=["A 600", "B 400 commission=0"])
    revised = desk.broker(change_response="S", answers="K2", agreed=True)
    assert (nets(revised), [one.awaits for one in revised.funds]) == (
        [600_660, 400_000],
        [None, "trust_bank"],
    )
    assert desk.investor(trust_bank="T2", answers="C", affirmed=True).kind == "rejection"
    affirmed = desk.investor(trust_bank="T3", answers="S", account="B", affirmed=True)
    assert (affirmed.status, affirmed.agreed) == ("MAGR", None)


def test_equal_notices_of_one_order_count_once_and_are_cancelled_together():
    desk = Desk()
    desk.broker(notice="E1", links={"client_order": "O1", "execution": "E1"})
    trade = desk.investor(calculation="K", funds=FUNDS).trade
    agreed = desk.send(
        BROKER, *(message(TRADE | {kind: "R", "funds": FUNDS}) for kind in ("notice", "confirmation"))
    )
    assert (agreed.status, agreed.trade) == ("MAGR", trade)
    assert not any(key.startswith("open/") for key in desk.replica.state)
    assert desk.broker(notice="E2", links={"client_order": "O1", "execution": "E2"}).kind == "receipt"
    assert desk.broker(cancellation="X", cancels="R").change.cancels


EXECUTION = {"client_order": "O1", "execution": "E"}


def report(desk: Desk, reference: str, **words: object):
    words = TRADE | {"funds": FUNDS} | words
    return desk.send(BROKER, *(message(words | {kind: reference}) for kind in ("notice", "confirmation")))


@pytest.mark.parametrize("cancelled", ["E", "R2"])
def test_either_notice_cancels_an_amended_block(cancelled: str):
    desk = Desk()
    report(desk, "R")
    desk.broker(notice="E", links=EXECUTION)
    desk.investor(calculation="K", funds=FUNDS)
    report(desk, "R2", replaces="R", price="1100")
    assert nets(desk.investor(change_response="S", answers="R2", agreed=True)) == [660_726, 440_484]
    desk.broker(cancellation="X", cancels=cancelled)
    assert desk.investor(change_response="S2", answers="X", agreed=True).status == "CANA"


def test_a_busted_execution_takes_its_confirmations_with_it():
    desk = Desk()
    desk.broker(notice="E", links=EXECUTION)
    desk.agree_singly(FUNDS, has_notice=False)
    assert desk.broker(cancellation="X", cancels="E").change.cancels
    assert desk.investor(change_response="S", answers="X", agreed=True).status == "CANA"


def test_the_confirmations_of_a_busted_open_trade_cannot_be_agreed():
    desk = Desk()
    desk.broker(notice="E", links=EXECUTION)
    for number, fund in enumerate(FUNDS):
        desk.broker(confirmation=f"C{number}", block=False, funds=[fund])
    desk.broker(cancellation="X", cancels="E")
    assert desk.investor(calculation="K", funds=FUNDS).kind == "receipt"
    assert report(desk, "rebooked").status == "MAGR"


def test_a_report_after_equal_confirmations_is_no_second_trade():
    desk = Desk()
    desk.agree_singly(FUNDS, has_notice=True)
    assert report(desk, "other", funds=["A 400", "B 600"]).kind == "receipt"
    assert report(desk, "R").status == "MAGR"
    assert desk.investor(affirmation="U", answers="R", affirmed=True).agreed is None
    assert report(desk, "second").kind == "receipt"


def test_a_confirmation_that_repeats_an_agreed_report_stands_for_its_fund():
    desk = Desk()
    report(desk, "R")
    desk.investor(calculation="K", funds=FUNDS)
    for number, fund in enumerate(FUNDS):
        desk.broker(confirmation=f"C{number}", block=False, funds=[fund])
    assert nets(desk.amend("C1", "B 400 commission=0")) == [600_660, 400_000]
    desk.broker(cancellation="X", cancels="C0")
    assert nets(desk.investor(change_response="S", answers="X", agreed=True)) == [400_000]


def test_cancelling_another_fund_is_no_consent():
    desk = Desk("matching/7")
    desk.agree_singly(FUNDS, has_notice=True)
    desk.broker(cancellation="X", cancels="C0")
    assert "other funds" in desk.investor(cancellation="Y", cancels="K", account="B").problems[0].text
    assert nets(desk.investor(cancellation="Z", cancels="K", account="A")) == [400_440]


def test_equal_isins_decide_whatever_the_local_codes():
    desk = Desk()
    desk.broker(confirmation="C", funds=FUNDS, links={}, isin="JP3633400001", code="7203")
    assert (
        desk.investor(calculation="K", funds=FUNDS, links={}, isin="JP3633400001", code="720A").status
        == "MAGR"
    )


def test_a_calculated_figure_applies_only_within_tolerance_of_both_sides():
    desk = Desk(commission=TARIFF, compare=within(1, holds="calculation"))
    desk.broker(confirmation="C", funds=["A 1000 commission=500"])
    assert nets(desk.investor(calculation="K", funds=["A 1000 commission=501"])) == [1_000_551]


def with_last_fund(stated: Message, **changes: object) -> Message:
    name = "funds" if hasattr(stated, "funds") else "allocations"
    *others, last = getattr(stated, name)
    return replace(stated, **{name: (*others, replace(last, **changes))})


def test_a_stepped_out_fund_needs_no_confirmation():
    desk = Desk(commission=TARIFF, agreeing=AUTOMATIC)
    desk.broker(notice="N")
    result = desk.send(
        INVESTOR, with_last_fund(message(TRADE | {"instruction": "J", "funds": FUNDS}), step_out=StepOut())
    )
    assert (nets(result), [one.quantity for one in result.agreed.stepped_out]) == ([600_660], [400])


@pytest.mark.parametrize(("quantity", "is_agreed"), [("600", True), ("500", False), ("700", False)])
def test_a_broker_that_confirms_singly_leaves_out_a_stepped_out_fund(quantity, is_agreed):
    desk = Desk()
    desk.send(
        INVESTOR, with_last_fund(message(TRADE | {"calculation": "K", "funds": FUNDS}), step_out=StepOut())
    )
    result = desk.broker(confirmation="C", quantity=quantity, funds=[f"A {quantity}"])
    assert (result.agreed and nets(result)) == ([600_660] if is_agreed else None)


@pytest.mark.parametrize(
    ("derived", "price", "status"),
    [
        ((Figure.PRICE,), "1000.0004", "MAGR"),
        ((Figure.PRICE,), "1000.001", "MISM"),
        (None, "1000.0004", "MISM"),
    ],
)
def test_a_derived_price_matches_one_that_gives_the_same_amount(derived, price, status):
    desk, one_fund = Desk(), TRADE | {"funds": ["A 1000"]}
    desk.send(BROKER, with_last_fund(message(one_fund | {"confirmation": "C"}), derived=derived))
    own = message(one_fund | {"calculation": "K"})
    exact = replace(own.block.price, value=Decimal(price))
    own = replace(own, block=replace(own.block, price=exact), funds=(replace(own.funds[0], price=exact),))
    assert desk.send(INVESTOR, own).status == status


def test_special_ex_dividend_binds_only_once_it_is_affirmed():
    desk, special = Desk(commission=TARIFF, agreeing={"auto_affirm": True}), Conditions(trade=("SPEX",))
    desk.investor(instruction="J", funds=FUNDS)
    confirmation = with_last_fund(
        message(TRADE | {"confirmation": "C", "funds": FUNDS}), settlement=Settlement(conditions=special)
    )
    assert [one.status for one in desk.send(BROKER, confirmation).funds] == ["MACH", "MISM"]
    record = desk.investor(affirmation="U", answers="C", affirmed=True).agreed
    assert [one.conditions for one in record.parts] == [None, special]


IN_POUNDS = {"by_currency": [{"currency": "GBP", "below": 5, "above": 5}]}


def test_limits_by_currency_are_read_back_from_the_ledger():
    rules = Rules.model_validate({"compare": within(100, **IN_POUNDS), "currency": "JPY"})
    assert from_canonical_bytes(TypeAdapter(Rules), canonical_bytes(rules)) == rules


@pytest.mark.parametrize(
    ("rules", "tolerated", "too_much"),
    [
        ({"compare": within(100)}, "11", "11.01"),
        ({"compare": within(100), "currency": "JPY"}, "10", "10.01"),
        ({"compare": within(100), "currency": "GBP"}, "110", "110.01"),
        ({"compare": within(100, **IN_POUNDS), "currency": "JPY"}, "15", "15.01"),
    ],
)
def test_a_tolerance_applies_in_its_currency(rules: dict, tolerated: str, too_much: str):
    for commission, status in ((tolerated, "MAGR"), (too_much, "MISM")):
        desk = Desk(**rules)
        desk.broker(confirmation="C", currency="GBP", funds=[f"A 1000 commission={commission} tax=0"])
        assert (
            desk.investor(calculation="K", currency="GBP", funds=["A 1000 commission=10 tax=0"]).status
            == status
        )


def test_neither_a_yen_minimum_nor_japans_tax_applies_to_pounds():
    tariffs = [{"minimum": 2000, "bands": [{"rate": "0.001"}]}, {"bands": [{"rate": "0.0005"}]}]
    desk = Desk(commission={"tariffs": tariffs}, agreeing=AUTOMATIC)
    desk.broker(notice="N", currency="GBP")
    assert nets(desk.investor(instruction="J", currency="GBP", funds=["A 1000"])) == [1_000_500]
    doubtful = dict(list_doubtful_settings(desk.replica.rules, is_in_tokyo=True))
    assert list(doubtful) == ["commission.tariffs[1]", "consumption_tax"]
    assert "in JPY" in doubtful["commission.tariffs[1]"]


def test_rules_with_a_currency_leave_no_doubt():
    rules = Rules.model_validate({"currency": "JPY", "compare": within(100), "commission": TARIFF})
    assert list(list_doubtful_settings(rules, is_in_tokyo=True)) == []


def test_the_specification_has_the_transition_table():
    text = (PACKAGE.parent / "docs" / "auditors" / "matching.md").read_text()
    assert "".join(f"| {old} | {event} | {new} |\n" for (old, event), new in TRANSITIONS.items()) in text


def test_one_module_imports_earlier_versions():
    earlier = tuple(f"canonical.contracts.matching.v{number}" for number in range(1, 6))
    sources = (PACKAGE / "contracts" / "matching" / "engine").glob("*.py")
    assert [
        one.name
        for one in sources
        if any(name.startswith(earlier) for name in imported_names(one.read_text()))
    ] == ["storage.py"]


def play(steps: list[Step], contract: str = NEWEST, **rules: object):
    """Check what each step expects, and return the last outcome."""
    desk, amounts, outcome = Desk(contract, **rules), [], None
    for step in (one.under(contract) for one in steps):
        outcome = desk.send(BROKER if step.party == "broker" else INVESTOR, *map(message, step.messages))
        amounts = nets(outcome) if getattr(outcome, "agreed", None) else amounts
        assert step.status in (None, getattr(outcome, "status", outcome.kind)), step
        assert step.status != "MAGR" or tuple(amounts) == step.nets, step
    return outcome


@pytest.mark.parametrize("contract", ["matching/7", NEWEST])
@pytest.mark.parametrize("name", [*CONVERSATIONS, *CORRECTIONS])
def test_later_messages_change_only_what_they_mean(name: str, contract: str):
    rules, steps = CONVERSATIONS.get(name) or ({}, CORRECTIONS[name])
    play(steps, contract, **rules)


@pytest.mark.parametrize("own", ["", "stamp_duty=CRST/GBSX"])
def test_a_condition_lasts_while_a_party_states_it_itself(own: str):
    steps = [figures("J", [f"A 1000 {own}"]), single("K", "A 1000")]
    steps += single("K2", "A 1000 stamp_duty=CRST/GBSX", replaces="K"), answer("manager", "K2")
    stamped = Conditions(stamp_duty="CRST/GBSX")
    assert play(steps).agreed.parts[0].conditions == stamped
    steps += single("K3", "A 1000", replaces="K2"), answer("manager", "K3")
    assert play(steps).agreed.parts[0].conditions == (stamped if own else None)


def test_a_second_request_about_one_message_is_advised_to_wait():
    steps = [*SINGLES, single("K2", "A 600 tax=0", replaces="K"), single("K3", "A 600 tax=1", replaces="K")]
    assert "K2 awaits the counterparty's consent: send" in play(steps, "matching/7").problems[0].text
    play([*steps, answer("manager", "K3").gives("MAGR", 600_601, 400_440)])


@pytest.mark.parametrize("party", ["broker", "manager"])
def test_a_message_about_one_fund_moves_no_other(party: str):
    steps = [mt515("C", "A 600"), mt515("D", "B 400")]
    steps += figures("I", ["A 600"], quantity="600"), figures("J", ["B 400"], quantity="400")
    if party == "broker":
        steps += mt515("X", "A 600", replaces="C", settlement_date=LATE), answer("manager", "X")
    else:
        steps += (
            figures("X", ["A 600"], quantity="600", replaces="I", settlement_date=LATE),
            answer("broker", "X"),
        )
    assert {one.account.code: one.terms.settlement_date.day for one in play(steps).agreed.funds} == {
        "A": 27,
        "B": 25,
    }


def test_a_bond_that_only_one_provider_knows_stays_a_bond():
    steps = [figures("J", ["A 1000"], price="1", bond=True), single("K", "A 1000", price="1")]
    assert play(steps).agreed.terms.bond is not None
    steps += single("K2", "A 1000 commission=0", price="1", replaces="K"), answer("manager", "K2")
    assert play(steps).agreed.parts[0].terms.bond is not None


@pytest.mark.parametrize("contract", ["matching/7", NEWEST])
def test_a_superseded_confirmation_of_one_fund_cannot_cancel_the_block(contract: str):
    desk = Desk(contract)
    desk.agree_singly(FUNDS, has_notice=True)
    desk.investor(calculation="K2", replaces="K", funds=["A 600", "B 400 commission=0"])
    desk.broker(change_response="S", answers="K2", agreed=True)
    assert not desk.broker(cancellation="X", cancels="C0").change.cancels
    desk.investor(change_response="R", answers="X", agreed=False)
    of_one_fund = desk.broker(cancellation="Y", cancels="N", account="A")
    if contract == "matching/7":
        assert of_one_fund.kind == "rejection"
    else:  # it asks to cancel only that fund
        assert not of_one_fund.change.cancels
        assert nets(desk.investor(change_response="T", answers="Y", agreed=True)) == [400_000]
    assert desk.broker(cancellation="Z", cancels="N").change.cancels


def test_an_affirmation_does_not_follow_the_investor_to_another_trade():
    desk = Desk()
    desk.broker(confirmation="C", links={}, funds=["A 600 commission=1", "B 400 commission=2"])
    desk.investor(calculation="K", funds=FUNDS)
    desk.investor(affirmation="U", answers="C", account="A", affirmed=True)
    outcomes = desk.replica.apply(submission(BROKER, message(TRADE | {"confirmation": "D", "funds": FUNDS})))
    assert [nets(one) for one in outcomes[1:] if one.agreed] == [[600_660, 400_440]]


JGB = {"isin": "JP1103001AA0", "quantity": "100000000", "price": "0.995", "settlement_date": "2026-11-24"}
COUPON = {"percent": "1.35", "frequency": 2, "convention": "japan", "maturity": "2030-10-10"}
KNOWN = {"bond": True, "security_terms": {"isin": JGB["isin"], "kind": "government_bond", "coupon": COUPON}}
SHARE = {"security_terms": {"isin": JGB["isin"], "kind": "share"}}


@pytest.mark.parametrize(
    ("broker", "investor", "status"),
    [(KNOWN, KNOWN, "MAGR"), (KNOWN, {}, "PEND"), ({}, KNOWN, "PEND"), (KNOWN, SHARE, "MISM")],
)
def test_a_coupon_binds_only_a_party_whose_provider_has_it(broker: dict, investor: dict, status: str):
    desk = Desk(commission={"tariffs": [{"bands": [{"rate": "0"}]}]}, agreeing=AUTOMATIC)
    desk.broker(notice="N", **JGB, **broker)
    result = desk.investor(instruction="J", funds=["A 100000000"], **JGB, **investor)
    assert result.status == status
    assert status != "MAGR" or nets(result) == [99_500_000 + 166_438]  # 45 days of interest
    assert status != "PEND" or [one.field for one in result.problems] == ["security_terms"]
