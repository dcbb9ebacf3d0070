"""The actions that a trade's state allows, and the messages of each, with a row for each clause."""

from dataclasses import replace
from decimal import Decimal
from itertools import chain

import pytest
from instruction_samples import instruction
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.tooling.named_rows import table
from small_trade import (
    AGREED,
    AMENDMENT,
    BREAK,
    DEARER,
    DEAREST,
    F1,
    F2,
    SINGLES,
    SONY,
    affirm,
    agree,
    allocation,
    at_broker,
    at_manager,
    cancel,
    figures,
    notice,
    outline_offers,
    report,
    single,
)

from canonical.calculation.calculation import calculate
from canonical.calculation.deal import deal_of
from canonical.message import Role
from canonical.rules import Rules
from canonical.rules.spread import Remainder
from canonical.settlement.instruction import Movement
from canonical.settlement.lifecycle import Progress, State
from node.consortium.setup.page_settings import Act
from node.pipeline.trade_view.drafts import Draft
from node.workflow.trade_actions import cancellations, offers, pairing, replaced_funds, tariff_correction
from node.workflow.trade_actions.available_actions import build_all_actions
from node.workflow.trade_actions.cancellations import build_cancellations, is_valid_reason, with_reason
from node.workflow.trade_actions.offers import (
    LikelyPartner,
    OwnResponse,
    TradeAction,
    assign_references,
    build_actions,
    list_touched,
)
from node.workflow.trade_actions.pairing import build_pairings
from node.workflow.trade_actions.replaced_funds import build_fund_withdrawals, find_single_funds
from node.workflow.trade_actions.tariff_correction import build_tariff_corrections

RECORD = agree(*AGREED)
SMALLER = report("F1 100, F2 100", quantity="200")
FIVE_FUNDS = "F1 60, F2 60, F3 60, F4 60, F5 60"
PURCHASE = instruction(Movement.RECEIVE)


@table(
    "state, expected",
    {
        "a manager's figures give way": (at_manager(*BREAK), "accept: affirmation B1"),
        "a broker's are replaced": (at_broker(*BREAK), "accept: notice B1, confirmation B1 20022 10011"),
        "withheld figures": (at_manager(*BREAK, waits=True), ""),
        "nothing is open": (at_manager(*BREAK, is_open=False), ""),
        "the counterparty has no amounts": (at_manager(notice(), figures()), ""),
        "it has only another block": (
            at_manager(notice(price="101"), allocation(), block_differs=True),
            "affirm: instruction M1 200 100",
        ),
        "nothing would change": (at_broker(*AGREED), ""),
        "another split": (
            at_manager(report("F1 100, F2 200"), figures()),
            "accept: instruction M1 100 200, calculation M1 10011 20022",
        ),
        "another date": (
            at_manager(report(settlement_date="2026-11-26"), figures(), block_differs=True),
            "accept: instruction M1 200 100, calculation M1 20022 10011",
        ),
        "the same funds fill a smaller block": (
            at_manager(SMALLER, figures()),
            "accept: instruction M1 100 100, calculation M1 10011 10011",
        ),
        "other funds fill it": (at_manager(report("F1 200", quantity="200"), figures()), ""),
        "the same funds fill no block": (at_manager(notice(), single("F1 100, F2 100", "B2"), figures()), ""),
        "a manager without amounts": (at_manager(report(), allocation()), "affirm: affirmation B1"),
        "the same with another split": (
            at_manager(report("F1 100, F2 200"), allocation()),
            "affirm: instruction M1 100 200, affirmation B1",
        ),
        "one fund is agreed": (at_manager(*BREAK, matched={F2}), "accept: affirmation B1 F1"),
        "one confirmation is agreed": (at_manager(*SINGLES, matched={F1}), "affirm: affirmation B3"),
        "four open funds": (
            at_manager(report(FIVE_FUNDS), matched={F1}),
            "affirm: affirmation B1 F2, affirmation B1 F3, affirmation B1 F4, affirmation B1 F5",
        ),
        "five open funds": (
            at_manager(report(f"{FIVE_FUNDS}, F6 60", quantity="360"), matched={F1}),
            "affirm: affirmation B1",
        ),
        "a broker without amounts": (at_broker(notice(), figures()), "confirm: confirmation 20022 10011"),
        "a broker without a message": (at_broker(figures()), "confirm: notice, confirmation 20022 10011"),
        "no block to confirm": (at_broker(single("F1 200", "M1")), ""),
        "no amounts to confirm": (at_broker(allocation(), block_differs=True), ""),
        "another fund against single confirmations": (
            at_broker(*SINGLES, figures("F1 200, F3 100")),
            "accept: cancellation B3, confirmation 10011",
        ),
        "another fund against a block": (
            at_broker(report(), figures("F1 200, F3 100")),
            "accept: notice B1, confirmation B1 20022 10011",
        ),
        "a fund in two own messages counts once": (
            at_broker(single("F1 200", "B2"), single("F1 100", "B3"), figures("F1 300")),
            "accept: confirmation B2 30033, cancellation B3",
        ),
        "a fund in two own parts counts once": (
            at_manager(report("F1 300"), figures("F1 150 price=99, F1 150 price=101"), block_differs=True),
            "accept: instruction M1 300, calculation M1 30033",
        ),
        "an agreed fund stays": (
            at_manager(report(DEARER), figures("F1 200, F2 100 tax=2"), matched={F2}, block_differs=True),
            "accept: instruction M1 200 100, calculation M1 20132 10012",
        ),
        "one of the messages would be invalid": (at_broker(report(), single("F1 100, F2 100", "M1")), ""),
        "the own funds fill no block": (
            at_broker(notice(quantity="400"), *SINGLES, figures("F1 100, F2 100", quantity="200")),
            "accept: confirmation B2 10011",
        ),
    },
)
def test_taking_the_counterpartys_figures(state, expected):
    assert outline_offers(build_actions(state)) == expected


@table(
    "state, quantity",
    {
        "equal blocks": (at_manager(*BREAK), None),
        "unequal blocks": (at_manager(SMALLER, figures()), 200),
        "no own block": (at_manager(report()), 300),
    },
)
def test_the_block_that_an_acceptance_takes(state, quantity):
    [offer] = build_actions(state)
    assert (offer.block and offer.block.quantity) == quantity


DRAFT = Draft(Role.BROKER, (), (), cancels=False, cancelled=frozenset(), to_accept=("B4",), to_end=("B5",))
AFFIRMED = OwnResponse("M7", agreed=True, is_dispute=False)
DISPUTED = OwnResponse("M8", agreed=False, is_dispute=True)
RESPONSES = (AFFIRMED, DISPUTED)
CONFLICT, RELEASE = (TradeAction(act, ()) for act in (Act.CONFIRM_FIGURES, Act.RELEASE))


@table(
    "state, expected",
    {
        "an own trade": (at_manager(*BREAK, alleged=report()), "withdraw: cancellation M1"),
        "affirmations go first": (
            at_manager(*BREAK, responses=RESPONSES),
            "withdraw: cancellation M7, cancellation M1; retract: cancellation M8",
        ),
        "an agreed trade": (
            at_manager(*AGREED, agreed=RECORD, responses=RESPONSES),
            "withdraw: cancellation M1",
        ),
        "the counterparty's request": (at_manager(*AGREED, asked=AMENDMENT), ""),
        "an own request": (at_broker(*AGREED, requested=AMENDMENT), "retract: cancellation B2"),
        "an own draft": (
            at_broker(*AGREED, requested=AMENDMENT, own_draft=DRAFT),
            "retract: cancellation B5",
        ),
        "a broker's trade": (at_manager(alleged=report()), "dispute: block_response B1 no"),
        "a manager's trade": (
            at_broker(alleged=allocation() + single("F1 200", "M2")),
            "dispute: allocation_response M1 no",
        ),
        "a near match": (
            at_manager(*BREAK, alleged=report(), is_near_match=True),
            "dispute: block_response B1 no",
        ),
        "disputed already": (at_manager(alleged=report(), responses=RESPONSES), "retract: cancellation M8"),
        "only affirmed": (
            at_manager(alleged=report(), agreed=RECORD, responses=RESPONSES[:1], decisions=(RELEASE,)),
            "",
        ),
        "affirmed in conflict": (
            at_manager(agreed=RECORD, responses=RESPONSES, decisions=(RELEASE, CONFLICT)),
            "withdraw: cancellation M7",
        ),
    },
)
def test_ending_a_trade(state, expected):
    assert outline_offers(build_cancellations(state)) == expected


@table(
    "act, length, options, is_valid",
    {
        "a dispute needs one": (Act.DISPUTE, 0, {}, False),
        "a withdrawal does not": (Act.WITHDRAW, 0, {}, True),
        "the longest": (Act.DISPUTE, 200, {}, True),
        "too long": (Act.DISPUTE, 201, {}, False),
        "an acceptance takes none": (Act.ACCEPT, 1, {}, False),
        "except for a guest": (Act.ACCEPT, 1, {"is_for_guest": True}, True),
    },
)
def test_a_reason(act, length, options, is_valid):
    assert is_valid_reason(act, "x" * length, **options) is is_valid


@table(
    "builder, reason, remarks",
    {
        "a withdrawal": (build_cancellations, "Booked twice", "Booked twice"),
        "no reason": (build_cancellations, "", None),
        "an acceptance": (build_actions, "By telephone", None),
    },
)
def test_the_reason_that_the_counterparty_reads(builder, reason, remarks):
    [offer] = builder(state := at_manager(*BREAK))
    sent = with_reason(state, offer, reason)
    assert (sent.reason, sent.groups[0][0].remarks) == (reason, remarks)


def near(theirs, own, apart: str, **facts):
    partner = LikelyPartner("P", ("B1",), theirs[0].terms, theirs[0].links, frozenset(apart.split()))
    return at_manager(theirs, own, partners=(partner,), **facts)


@table(
    "state, expected",
    {
        "own amounts stay": (
            near(report(DEARER), figures(), "trade_date"),
            "pair: instruction M1 200 100, calculation M1 20022 10011",
        ),
        "a side brings its amounts": (
            near(report(side="sell"), figures(), "side"),
            "pair: instruction M1 200 100, calculation M1 19978 9989",
        ),
        "they are withheld": (near(report(side="sell"), figures(), "side", waits=True), ""),
        "there are none": (near(notice(side="sell"), figures(), "side"), ""),
        "the only fund takes the block": (
            near(notice(), allocation("F1 30", quantity="30"), "quantity"),
            "pair: instruction M1 300",
        ),
        "two funds cannot": (near(notice(quantity="30"), allocation(), "quantity"), ""),
    },
)
def test_pairing(state, expected):
    assert outline_offers(build_pairings(state)) == expected


@table(
    "apart, day, is_sony, links",
    {
        "the date": ("trade_date", 19, False, "O1 OURS"),
        "the security": ("instrument", 20, True, "O1 OURS"),
        "the order": ("client_order", 20, False, "O2 OURS"),
        "equal candidates": ("", 20, False, "O1 OURS THEIRS"),
    },
)
def test_a_pairing_takes_only_what_keeps_the_trades_apart(apart, day, is_sony, links):
    their_links = {"client_order": "O2", "broker_block": "THEIRS", "investor_block": "OURS"}
    [offer] = build_pairings(
        near(notice(trade_date="2026-11-19", isin=SONY, links=their_links), allocation(), apart)
    )
    [[sent]] = offer.groups
    assert (sent.terms.trade_date.day, sent.terms.instrument.isin == SONY) == (day, is_sony)
    assert sorted(link.value for link in sent.links) == links.split()
    assert list_touched(offer) == {("P",), (BROKER, INVESTOR, "M1")}


@table(
    "groups, expected",
    {
        "single confirmations": ((notice(), *SINGLES), {"B2": F1, "B3": F2}),
        "single allocations": ((allocation("F1 300"), allocation("F2 300", "M2")), {"M1": F1, "M2": F2}),
        "beside a whole block": ((report(), *SINGLES), {}),
        "one fund twice": ((single("F1 100", "B1"), SINGLES[0]), {}),
    },
)
def test_funds_that_were_stated_singly(groups, expected):
    assert find_single_funds(groups) == expected


def replaced_by(funds: str, quantity: str, agreed=RECORD):
    later = agree(report(funds, quantity=quantity), figures(funds, quantity=quantity))
    return at_broker(notice(), *SINGLES, agreed=agreed, successors=(("L", later),))


ALL_WITHDRAWN = "withdraw: cancellation B1, cancellation B2, cancellation B3"


@table(
    "state, expected",
    {
        "one fund": (replaced_by("F1 200", "200"), "withdraw: cancellation B2"),
        "both funds": (replaced_by("F1 100, F2 100", "200"), ALL_WITHDRAWN),
        "the same total in one fund": (replaced_by("F1 300", "300"), ALL_WITHDRAWN),
        "another fund": (replaced_by("F3 200", "200"), ""),
        "an open trade": (replaced_by("F1 200", "200", None), ""),
    },
)
def test_the_funds_that_a_later_trade_replaces(state, expected):
    assert outline_offers(build_fund_withdrawals(state)) == expected


def by_tariff(*groups, **facts):
    """Return the broker's state under a tariff of 10 bp, with a tax of 10 %."""
    rules = Rules.model_validate_json('{"commission": {"tariffs": [{"bands": [{"rate": "0.001"}]}]}}')
    stated = report()[1]
    deal = deal_of(stated.terms, stated.block, stated.funds)
    return at_broker(*groups, **{"tariff": (calculate(deal, rules, Remainder.LARGER_FRACTION),)} | facts)


CORRECTED = "correct: notice B1, confirmation B1 20022 10011"
IN_DOLLARS = "F1 200 commission=120 settles=USD:201.32"


@table(
    "state, expected",
    {
        "a departure": (by_tariff(report(DEARER)), CORRECTED),
        "no departure": (by_tariff(report()), ""),
        "no tariff": (by_tariff(report(DEARER), tariff=()), ""),
        "another trade's messages": (by_tariff(report(DEARER), is_near_match=True), ""),
        "the blocks differ": (by_tariff(report(DEARER), block_differs=True), ""),
        "only a near match differs": (
            by_tariff(
                report(DEARER), block_differs=True, partners=near(report(), figures(), "side").partners
            ),
            CORRECTED,
        ),
        "accepting is the remedy": (by_tariff(*BREAK), ""),
        "both depart": (by_tariff(report(DEARER), figures(DEAREST)), CORRECTED),
        "one of two messages": (
            by_tariff(single("F1 200 commission=120", "B2"), SINGLES[1]),
            "correct: confirmation B2 20022",
        ),
        "a second currency": (by_tariff(report(f"{IN_DOLLARS} rate=USD/JPY:100, F2 100")), CORRECTED),
        "without its rate": (by_tariff(report(f"{IN_DOLLARS}, F2 100 commission=20")), ""),
    },
)
def test_correcting_to_the_tariff(state, expected):
    corrections = list(build_tariff_corrections(state))
    assert outline_offers(corrections) == expected
    assert all(offer.text_code == "use_tariff" for offer in corrections)


@table(
    "module, builder, state, count",
    {
        "acceptance": (offers, build_actions, at_broker(*BREAK), 2),
        "withdrawal": (cancellations, build_cancellations, at_broker(*SINGLES), 2),
        "pairing": (pairing, build_pairings, near(*BREAK, "trade_date"), 2),
        "replaced funds": (replaced_funds, build_fund_withdrawals, replaced_by("F1 300", "300"), 3),
        "tariff": (tariff_correction, build_tariff_corrections, by_tariff(report(DEARER)), 2),
    },
)
def test_an_action_with_too_many_messages_is_not_offered(monkeypatch, module, builder, state, count):
    monkeypatch.setattr(module, "ACT_MESSAGES_MAX", count)
    assert list(builder(state))
    monkeypatch.setattr(module, "ACT_MESSAGES_MAX", count - 1)
    assert not list(builder(state))


def test_a_cancelled_trade_has_only_its_decisions():
    assert build_all_actions(replace(at_manager(*BREAK, decisions=(RELEASE,)), parties=())) == (RELEASE,)


@pytest.mark.parametrize(("count", "submissions"), [(4, 1), (5, 2), (37, 10)])
def test_references_are_unique_and_submissions_full(count, submissions):
    groups = assign_references(at_manager(), Act.AFFIRM, [affirm()] * count)
    references = {sent.reference for sent in chain(*groups)}
    assert (len(groups), len(references), set(map(len, references))) == (submissions, count, {16})


@pytest.mark.parametrize(("act", "count"), [(Act.RECALCULATE, 3), (Act.CORRECT, 2)])
def test_a_recalculation_has_a_reference_for_each_that_it_replaces(act, count):
    groups = [notice("B9", replaces="B1"), *(single("F1 1", "B9", replaces=name) for name in ("B2", "B3"))]
    assert len({sent.reference for sent in assign_references(at_broker(), act, groups)[0]}) == count


@table(
    "reverses, doubts, amounts, code",
    {
        "a reversal": (True, (), {"EUR": 14}, "custodian_reversed"),
        "a confirmation in doubt": (True, ("amount",), {}, "custodian_reversed"),
        "a cancellation": (False, (), {}, "custodian_cancelled"),
    },
)
def test_the_cash_that_is_recorded_as_reversed(reverses, doubts, amounts, code):
    sound = Progress(State.SETTLED, settled_amount=Decimal(7))
    settled = (sound, replace(sound, discrepancies=doubts))
    offer = TradeAction(
        Act.CUSTODIAN_CANCELLED, (), instructions=(PURCHASE,) * 2, settled=settled, reverses=reverses
    )
    assert (offer.reversed_amounts, offer.text_code) == (amounts, code)


@table(
    "state, currency, is_bond",
    {
        "shares": (at_manager(*BREAK, asked=cancel("B1")), "JPY", False),
        "one side differs": (at_manager(report(currency="USD", bond=True), figures()), None, True),
    },
)
def test_a_trades_currency_and_kind(state, currency, is_bond):
    assert (state.currency, state.is_bond) == (currency, is_bond)
