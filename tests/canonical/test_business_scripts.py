"""Ordinary changes of an agreed trade, in each way of stating it. `YAKUJO_SCRIPTS` sets the sample's size."""

import os
import random
from itertools import product
from typing import NamedTuple

import pytest
from scenes.settlement.release_checks import iter_agreements
from scenes.trading.amended_trades import Step, answer, cancel, figures, mt515, notice, report, single
from scenes.trading.trades import BROKER, INVESTOR, Replica, message, submission

from canonical.contracts import NEWEST
from canonical.contracts.facade import find_cancelled_funds
from canonical.result import Result


class Fund(NamedTuple):
    """One fund's figures. The tax is a tenth of the commission."""

    quantity: int
    price: int = 1000
    commission: int = 500


Funds = dict[str, Fund]
CHANGES = {
    "price": lambda funds: {name: one._replace(price=one.price + 10) for name, one in funds.items()},
    "commission": lambda funds: change_first(funds, commission=100),
    "quantity": lambda funds: change_first(funds, quantity=-100),
    "removal": lambda funds: dict(sorted(funds.items())[1:]),
    "other fund": lambda funds: CHANGES["removal"](funds) | {chr(ord(max(funds)) + 1): funds[min(funds)]},
    "cancellation": lambda _: {},
}
STYLES = ("AS", "AK", "notice AK", "MT515", "AS AK", "AS late AK")
MOVES = list(product(("broker", "manager"), CHANGES, ("consent", "consent and repeat", "refusal")))


def change_first(funds: Funds, quantity: int = 0, commission: int = 0) -> Funds:
    old = funds[min(funds)]
    return funds | {min(funds): Fund(old.quantity + quantity, old.price, old.commission + commission)}


class Script:
    """Both parties' systems, which know only their own messages. A key is a party, or a fund.

    cites: the allocation that the broker names, as in FIX tag 70: the "first", the "latest", or none.
    """

    def __init__(self, style: str, correction: str, cites: str = "", contract: str = NEWEST) -> None:
        self.style, self.correction, self.cites = style.split(), correction, cites
        self.replica, self.accepted = Replica(stored=True, contract=contract), []
        self.sent: dict[str, tuple[str, Funds]] = {}
        self.funds = {"A": Fund(600), "B": Fund(500), "C": Fund(400), "D": Fund(700)}
        self.nets, self.status, self.log = {}, None, []
        self.is_single = style != "AS"
        # From matching/8 on no consent overrules an execution report, and this broker never corrects one.
        self.has_execution = contract == "matching/7"
        if "notice" in style:
            execution = {"execution": "E"} if self.has_execution else {}
            self.send(notice("N", quantity="2200", links={"client_order": "O1"} | execution))
        keys = [*(["broker"] if "AS" in style else []), *(self.funds if self.is_single else ())]
        keys.insert(1 if "late" in style else len(keys), "manager")
        self.first_allocation = f"M{len(self.log) + keys.index('manager')}"
        for key in keys:
            self.state(key, self.funds)

    def send(self, step: Step) -> str:
        """Send a message, which must be accepted, and return its reference."""
        entry = submission(BROKER if step.party == "broker" else INVESTOR, *map(message, step.messages))
        outcomes = self.replica.apply(entry)
        self.log.append(step.messages[-1])
        assert outcomes[0].kind == "receipt", outcomes[0].problems[0].text
        for one in iter_agreements(self.replica, self.accepted, entry, outcomes):
            assert not one.check(), one.check()
            self.record = one.record
            self.nets = {part.figures.account.code[-1]: part.figures.net.amount for part in one.record.parts}
        results = [one for one in outcomes if isinstance(one, Result) and self.nets]
        self.released = [one for one in results if one.status == "NMAT"] if len(results) > 1 else []
        for one in (each for each in results if each not in self.released):
            self.status = one.status
            assert self.status in ("MAGR", "CREQ", "CANA"), f"reopened as {self.status}"
        return entry.messages[0].reference

    def state(self, key: str, funds: Funds) -> list[str]:
        """Bring one message up to date, and return the reference that does so."""
        funds = {name: one for name, one in funds.items() if key in (name, "broker", "manager")}
        old, stated = self.sent.get(key, (None, {}))
        if funds == stated:
            return []
        if old and (not funds or (key in funds and self.correction == "cancel and new")):
            del self.sent[key]
            step = cancel("manager" if key == "manager" else "broker", old)
            step.messages[0]["cancellation"] = f"X{len(self.log)}"
            reference = self.send(step)
            return self.state(key, funds) or [reference]
        lines = [f"{name} {one.quantity} commission={one.commission}" for name, one in funds.items()]
        more = {
            "quantity": str(sum(one.quantity for one in funds.values())),
            "price": str(funds[min(funds)].price),
        }
        build = {"broker": report, "manager": figures}.get(key, mt515 if "MT515" in self.style else single)
        more |= {"replaces": old} if old else {}
        if self.cites and key != "manager":
            latest = self.sent.get("manager") if self.cites == "latest" else None
            more["links"] = {
                "client_order": "O1",
                "investor_block": latest[0] if latest else self.first_allocation,
            }
            more["links"] |= {"broker_block": "M"} if "MT515" in self.style else {}
        self.sent[key] = (
            self.send(build(f"M{len(self.log)}", lines[0] if key in funds else lines, **more)),
            funds,
        )
        return [self.sent[key][0]]

    def confirm(self, funds: Funds, names: set[str]) -> list[str]:
        """Bring some single confirmations up to date."""
        return [one for name in sorted(names) for one in self.state(name, funds)]

    def request(self, party: str, change: str, names: set[str], *, is_refused: bool) -> list[str]:
        """Send a change of some funds, and return the references that need an answer."""
        new = CHANGES[change](self.funds)
        if party == "manager" or ("AS" in self.style and not (self.is_single and change == "removal")):
            return self.state(party, new)
        if "notice" not in self.style or new:
            return self.confirm(new, names)
        funds = self.confirm(new, {min(names)} if self.has_execution else names)
        bust = self.send(Step("broker", [{"cancellation": f"X{len(self.log)}", "cancels": "N"}]))
        return [bust, *funds] if is_refused or not self.has_execution else [bust]

    def move(self, party: str, change: str, reply: str) -> None:
        """Request a change, answer it, and check the record against the script's own arithmetic."""
        new, before, start = CHANGES[change](self.funds), dict(self.sent), len(self.log)
        names = {name for name in new | self.funds if new.get(name) != self.funds.get(name)}
        requests = self.request(party, change, names, is_refused=reply == "refusal")
        for one in list(requests):
            assert self.status == "CREQ", "the request is lost"
            self.send(answer("manager" if party == "broker" else "broker", one, agreed=reply != "refusal"))
            if self.released:  # a refused draft's new fund is an open trade, which its broker cancels
                nets, self.nets = self.nets, {}
                requests.append(self.send(cancel("broker", requests[-1])))
                self.nets = nets
                break
        if reply == "refusal":
            self.sent = before
            for one in [each["cancellation"] for each in self.log[start:] if "cancellation" in each]:
                if one not in requests:  # it is pending again, since its new confirmation is refused
                    self.send(answer("manager", one, agreed=False))
        else:
            self.funds = new
            if new and self.is_single and ("repeat" in reply or change == "other fund"):
                for name in sorted(names):
                    if (sent := self.state(name, new)) and self.status == "CREQ" and name not in before:
                        self.send(answer("manager", sent[0]))
        assert self.status == ("MAGR" if self.funds else "CANA"), self.status
        due = {name: one.quantity * one.price + one.commission * 11 // 10 for name, one in self.funds.items()}
        assert not due or self.nets == due, "wrong amounts"


# From matching/9 on, a changed fund that names no block is no request, but an open confirmation.
SCRIPTS = [
    (style, correction, cites, contract)
    for style, correction, cites in product(STYLES, ("replace", "cancel and new"), ("", "first", "latest"))
    for contract in ("matching/7", "matching/8", NEWEST)
    if contract != NEWEST or cites or style in ("AS", "MT515")
]


@pytest.mark.heavy
@pytest.mark.parametrize(("style", "correction", "cites", "contract"), SCRIPTS)
def test_the_record_is_what_both_parties_last_meant(style: str, correction: str, cites: str, contract: str):
    scripts = list(product(MOVES, repeat=3))
    for moves in random.Random(style + correction + cites).sample(
        scripts, int(os.environ.get("YAKUJO_SCRIPTS", "2"))
    ):
        script = Script(style, correction, cites, contract)
        for move in moves:
            if script.funds:
                script.move(*move)


@pytest.mark.parametrize("style", ["AK", "notice AK", "MT515", "AS AK", "AS late AK"])
@pytest.mark.parametrize("is_cancelled", [True, False])
def test_a_new_confirmation_after_a_refusal_amends_its_fund(style: str, *, is_cancelled: bool):
    script = Script(style, "cancel and new")
    [request] = script.state("A", {} if is_cancelled else {"A": Fund(600, commission=900)})
    script.send(answer("manager", request, agreed=False))
    script.sent.pop("A", None)
    [request] = script.state("A", {"A": Fund(600, commission=700)})
    script.send(answer("manager", request))
    assert (script.status, script.nets["A"], len(script.nets)) == ("MAGR", 600_770, 4)


@pytest.mark.parametrize("style", ["AK", "MT515", "AS late AK"])
@pytest.mark.parametrize("net", [600_770, None])
def test_cancelling_the_new_confirmation_renews_the_cancellation(style: str, net: int | None):
    script = Script(style, "cancel and new")
    [request] = script.state("A", {})
    script.state("A", {"A": Fund(600, commission=900)})
    script.state("A", {})
    if net:
        [request] = script.state("A", {"A": Fund(600, commission=700)})
    script.send(answer("manager", request))
    assert (script.status, script.nets.get("A"), script.nets["B"]) == ("MAGR", net, 500_550)


def test_a_second_block_leaves_a_cancellation_pending():
    script = Script("AK", "replace")
    [request] = script.state("A", {})
    script.send(figures("J2", ["A 600 commission=500"], quantity="600", price="1010"))
    script.state("A", {"A": Fund(600, 1010)})
    assert script.nets == {"A": 606_550}
    script.send(answer("manager", request))
    assert sorted(script.nets) == ["B", "C", "D"]


def test_new_confirmations_that_equal_an_unanswered_amendment_agree_it():
    script = Script("AK", "replace")
    funds = CHANGES["price"](script.funds)
    script.state("manager", funds)
    script.sent = {}
    script.confirm(funds, set(funds))
    assert script.status == "MAGR"
    assert script.nets == {"A": 606_550, "B": 505_550, "C": 404_550, "D": 707_550}


def test_a_confirmation_of_an_unanswered_amendment_opens_no_second_trade():
    script = Script("AK", "replace", contract="matching/7")
    script.state("manager", CHANGES["price"](script.funds))
    with pytest.raises(AssertionError, match="accept or reject that first"):
        script.send(single("K2", "A 600 commission=500", quantity="600", price="1010"))


def test_an_only_mt515_can_be_cancelled_and_sent_anew():
    script = Script("MT515", "cancel and new")
    for _ in range(3):
        script.move("broker", "removal", "consent")
    [request] = script.state("D", {"D": Fund(700, commission=900)})
    script.send(answer("manager", request))
    assert not any(key.startswith("change/") for key in script.replica.state)
    assert (script.status, script.nets) == ("MAGR", {"D": 700_990})


def test_a_second_block_replaces_no_contested_confirmation():
    script = Script("AK", "replace")
    [request] = script.state("A", {})
    script.send(answer("manager", request, agreed=False))
    script.nets = {}
    script.state("A", {"A": Fund(600, 1010)})
    script.send(figures("J2", ["A 600 commission=500"], quantity="600", price="1010"))
    assert not any(key.startswith("change/") for key in script.replica.state)
    assert script.nets == {"A": 606_550}


@pytest.mark.parametrize("agreed", [True, False])
def test_a_correction_is_not_affirmed_beside_an_unanswered_cancellation(*, agreed: bool):
    script = Script("MT515", "replace", contract="matching/7")
    script.nets = {}
    script.send(mt515("K", "A 100 commission=500", links={}))
    script.send(Step("manager", [{"affirmation": "U", "answers": "K", "affirmed": True}]))
    script.send(cancel("broker", "K"))
    script.nets = {}
    script.send(mt515("K2", "A 100 commission=900", links={}))
    affirmation = Step("manager", [{"affirmation": "U2", "answers": "K2", "affirmed": True}])
    with pytest.raises(AssertionError, match="XK asks to cancel a similar trade"):
        script.send(affirmation)
    script.send(answer("manager", "XK", agreed=agreed))
    script.send(affirmation)
    assert (script.status, script.nets) == ("MAGR", {"A": 100_990})


@pytest.mark.parametrize("is_refused", [False, True])
def test_an_early_confirmation_of_a_second_block_does_not_reprice_the_first(*, is_refused: bool):
    script = Script("AK", "replace", contract="matching/7")
    [cancellation] = script.state("A", {})
    [early] = script.state("A", {"A": Fund(600, 1010)})
    script.nets = {}
    script.send(figures("J2", ["A 600 commission=500"], quantity="600", price="1010"))
    with pytest.raises(AssertionError, match="fits your open one"):
        script.send(answer("manager", early))
    if is_refused:
        script.send(answer("manager", early, agreed=False))
        del script.sent["A"]
    script.state("A", {})
    script.state("A", {"A": Fund(600, 1010)})
    assert script.nets == {"A": 606_550}
    script.send(answer("manager", cancellation))
    assert sorted(script.nets) == ["B", "C", "D"]


def test_the_allocation_of_a_second_block_takes_its_early_confirmation_out_of_a_draft():
    script = Script("AK", "replace")
    [cancellation] = script.state("A", {})
    script.state("A", {"A": Fund(600, 1010)})
    script.nets = {}
    script.send(figures("J2", ["A 600 commission=500"], quantity="600", price="1010"))
    assert script.nets == {"A": 606_550}
    script.send(answer("manager", cancellation))
    assert sorted(script.nets) == ["B", "C", "D"]


@pytest.mark.parametrize("style", STYLES[1:])
@pytest.mark.parametrize("ending", ["all funds", "consent", "rejection"])
def test_a_broker_answers_a_cancellation_fund_by_fund(style: str, ending: str):
    script = Script(style, "replace")
    [request] = script.state("manager", {})
    first, second, third = script.confirm({}, set("ABC"))
    script.send(answer("manager", first))
    assert script.status == "CREQ"
    if ending == "all funds":
        script.send(answer("manager", *script.state("D", {})))
    else:
        script.send(answer("broker", request, agreed=ending == "consent"))
    script.send(answer("manager", second))
    if ending == "rejection":
        script.send(answer("manager", third, agreed=False))
        assert (script.status, sorted(script.nets)) == ("MAGR", ["C", "D"])
    else:
        assert script.status == "CANA"


@pytest.mark.parametrize("style", ["AK", "MT515", "AS late AK"])
@pytest.mark.parametrize("step", [1, -1])
@pytest.mark.parametrize(
    ("cancels", "amends", "net"), [(True, True, 600_990), (True, False, None), (False, False, 600_550)]
)
def test_a_cancellation_and_its_new_confirmation_are_answered_in_any_order(
    style: str, step: int, net: int | None, *, cancels: bool, amends: bool
):
    script = Script(style, "cancel and new")
    [cancellation] = script.state("A", {})
    [new] = script.state("A", {"A": Fund(600, commission=900)})
    for request, agreed in [(cancellation, cancels), (new, amends)][::step]:
        script.send(answer("manager", request, agreed=agreed))
    assert (script.status, script.nets.get("A"), script.nets["B"]) == ("MAGR", net, 500_550)


def test_a_pending_cancellation_names_the_funds_that_consent_removes():
    script = Script("AS late AK", "replace")
    script.state("B", {})
    assert [one[-1] for one in find_cancelled_funds(script.replica.view, script.record)] == ["B"]
    script.state("B", {"B": Fund(500, commission=900)})
    assert not find_cancelled_funds(script.replica.view, script.record)


def test_an_equal_block_of_another_order_is_affirmed_beside_a_cancellation():
    script = Script("AS", "replace")
    script.state("broker", {})
    script.nets = {}
    script.send(report("S", ["A 2200 commission=500"], quantity="2200", links={"client_order": "O2"}))
    script.send(Step("manager", [{"affirmation": "U", "answers": "S", "affirmed": True}]))
    assert script.nets == {"A": 2_200_550}


def test_a_repetition_of_a_second_report_replaces_no_cancelled_confirmation():
    script, funds = Script("AK", "replace"), ["A 600 commission=500", "B 400 commission=500"]
    script.nets = {}
    script.send(figures("J2", funds, price="1010"))
    script.send(report("S2", funds, price="1010"))
    [request] = script.state("A", {})
    script.send(single("K", funds[0], price="1010"))
    script.send(answer("manager", request))
    assert (script.status, sorted(script.nets)) == ("MAGR", ["B", "C", "D"])


@pytest.mark.parametrize("style", ["AK", "MT515", "AS late AK"])
@pytest.mark.parametrize(("cites", "contract"), [("", "matching/8"), ("first", NEWEST)])
def test_refusing_the_new_confirmation_renews_the_cancellation(style: str, cites: str, contract: str):
    script = Script(style, "cancel and new", cites, contract)
    [cancellation] = script.state("A", {})
    [new] = script.state("A", {"A": Fund(100, 1010)})
    script.send(answer("manager", new, agreed=False))
    assert script.status == "CREQ"
    script.send(answer("manager", cancellation))
    assert (script.status, sorted(script.nets)) == ("MAGR", ["B", "C", "D"])


def test_one_fund_is_corrected_in_two_blocks_at_once():
    script, second = Script("AK", "replace", contract="matching/8"), {"price": "1010"}
    script.nets = {}
    script.send(figures("J2", ["A 600 commission=500", "B 400 commission=500"], **second))
    script.send(single("K", "A 600 commission=500", **second))
    script.send(single("L", "B 400 commission=500", **second))
    script.state("A", {})
    script.send(cancel("broker", "K"))
    with pytest.raises(AssertionError, match="in several trades"):
        script.send(single("N", "A 600 commission=900", price="1020"))
    for price, net, funds in (("1010", 606_990, 2), ("1000", 600_990, 4)):
        script.send(single(f"N{price}", "A 600 commission=900", price=price))
        script.send(answer("manager", f"N{price}"))
        assert (script.status, script.nets["A"], len(script.nets)) == ("MAGR", net, funds)


@pytest.mark.parametrize("style", ["AK", "MT515"])
@pytest.mark.parametrize(
    ("cancelled", "renewed", "rejected", "status"),
    [
        ("ABCD", "ABCD", 0, "CANA"),
        ("ABCD", "A", 0, "CANA"),
        ("ABC", "ABC", 0, "CREQ"),
        ("ABCD", "AB", 1, "CREQ"),
    ],
)
def test_new_confirmations_do_not_keep_a_trade_that_both_have_cancelled(
    style: str, cancelled: str, renewed: str, rejected: int, status: str
):
    script = Script(style, "cancel and new", contract="matching/7")
    cancellations = script.confirm({}, set(cancelled))
    script.confirm(CHANGES["price"](script.funds), set(renewed))
    for one in cancellations[:rejected]:
        script.send(answer("manager", one, agreed=False))
    script.state("manager", {})
    assert script.status == status
