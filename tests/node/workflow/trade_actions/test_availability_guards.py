"""The actions that a stored trade offers, singly and in bulk. No node runs."""

from dataclasses import replace
from itertools import chain

from offline_desk import (
    BROKERS_CLERK,
    CLERK,
    ON_TRADE_DAY,
    READER,
    RIVALS_CLERK,
    build_ssi,
)
from offline_desk import desk as desk  # noqa: PLC0414 - a fixture
from offline_desk import shared_store as shared_store  # noqa: PLC0414 - a fixture
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL
from scenes.tooling.named_rows import table
from small_trade import (
    AGREED,
    AMENDMENT,
    BREAK,
    DEARER,
    DEAREST,
    F2,
    FUNDS,
    affirm,
    allocation,
    cancel,
    figures,
    notice,
    outline,
    report,
    respond,
)

from canonical.trade import SettlementSide
from node.pipeline.clients.staff import encode_staff_messages
from node.workflow.trade_actions.available_actions import find_withdrawal, is_served_here
from node.workflow.trade_actions.bulk import BulkAction, IncludedTrade, review_trades
from node.workflow.trade_actions.effect import classify_effects
from node.workflow.trade_actions.party_state import load_party_state
from node.workflow.trade_actions.preview import list_changes
from node.workflow.trade_actions.rule_breaches import find_rule_breaches

pytestmark = ON_TRADE_DAY
OTHER_ORDER = {"links": {"client_order": "O2"}}
NEAR_MATCH = (report(), figures(**OTHER_ORDER))
CANDIDATES = (report(), report(FUNDS, "B2", **OTHER_ORDER), figures("F1 100, F2 200", links={}))


def list_acts(desk, user=CLERK, reference: str = "B1") -> str:
    return " ".join(offer.act for offer in desk.find_actions(user, reference).offers)


def review(desk, action: str, *names: str, user=CLERK) -> list[str]:
    """Return the action that each trade gets in bulk, or why it is left out."""
    rows = review_trades(desk.view, user.rights, BulkAction(action), names or ["B1"])
    return [str(row.offer.act if isinstance(row, IncludedTrade) else row.why) for row in rows]


@table(
    "history, managers, brokers, in_bulk",
    {
        "a notice": (
            (notice(),),
            "dispute",
            "withdraw",
            {"accept": "no_figures", "withdraw": "not_sent", "pair": "no_partner", "dispute": "dispute"},
        ),
        "an allocation": ((report(), allocation()), "affirm withdraw", "withdraw", {"accept": "affirm"}),
        "a break": (
            BREAK,
            "accept withdraw",
            "accept withdraw",
            {
                "dispute": "already_sent",
                "consent": "not_asked",
                "not_instructed": "not_late",
                "further_trade": "not_proved",
                "recalculate": "unchanged",
            },
        ),
        "another date": (
            (report(settlement_date="2026-11-26"), figures()),
            "accept withdraw",
            "accept withdraw",
            {},
        ),
        "a wrong amount": (
            (report("F1 200 net=99999, F2 100"), figures()),
            "withdraw",
            "accept withdraw",
            {"accept": "wrong_amount"},
        ),
        "a dispute": (
            (notice(), respond("block", "B1", agreed=False)),
            "retract",
            "withdraw",
            {"dispute": "already_disputed"},
        ),
        "an accepted block": ((notice(), respond("block", "B1", agreed=True)), "dispute", "withdraw", {}),
        "a refused confirmation": (
            (report(), allocation(), affirm(affirmed=False)),
            "affirm withdraw",
            "withdraw",
            {},
        ),
        "a near match": (NEAR_MATCH, "pair dispute", "pair withdraw", {"accept": "pair"}),
        "an agreed trade": (
            AGREED,
            "withdraw",
            "withdraw",
            {"accept": "agreed", "reinstruct": "not_possible", "withdraw": "withdraw"},
        ),
        "an amendment": (
            (*AGREED, AMENDMENT),
            "consent refuse",
            "retract",
            {"withdraw": "change_pending", "consent": "consent", "recalculate": "change_pending"},
        ),
        "an own cancellation": (
            (*AGREED, cancel("M1")),
            "retract",
            "cancel refuse",
            {"withdraw": "change_pending"},
        ),
        "a cancelled trade": ((report(), cancel("B1")), "", "", {"accept": "cancelled"}),
    },
)
def test_the_actions_of_each_firm(desk, history, managers, brokers, in_bulk):
    desk.send(*history)
    assert (list_acts(desk), list_acts(desk, BROKERS_CLERK)) == (managers, brokers)
    assert {action: review(desk, action)[0] for action in in_bulk} == in_bulk


@table(
    "history, firm, reference, facts",
    {
        "an own side alone": (
            (report(),),
            BROKER,
            "B1",
            {"has_sent": True, "block_differs": False, "alleged": ()},
        ),
        "a break": (
            BREAK,
            INVESTOR,
            "B1",
            {
                "matched": {F2},
                "is_open": True,
                "block_differs": False,
                "has_trust_bank": False,
                "superseded": (),
            },
        ),
        "one part of a fund differs": (
            (report("F1 150 price=99 tax=9, F1 150 price=101"), figures("F1 150 price=99, F1 150 price=101")),
            INVESTOR,
            "B1",
            {"matched": set()},
        ),
        "the own side of a near match": (
            NEAR_MATCH,
            INVESTOR,
            "M1",
            {"is_near_match": False, "is_open": True, "block_differs": True},
        ),
        "equal candidates": (CANDIDATES, INVESTOR, "M1", {"is_open": False}),
        "the counterparty's candidates": (CANDIDATES, BROKER, "M1", {"partners": ()}),
        "an agreed trade": (AGREED, INVESTOR, "B1", {"is_open": False, "is_agreed": True, "superseded": ()}),
    },
)
def test_a_firms_view_of_a_trade(desk, history, firm, reference, facts):
    desk.send(*history)
    state = load_party_state(desk.view, firm, desk.find_trade(reference))
    assert {name: getattr(state, name) for name in facts} == facts


def test_a_consent_supersedes_the_firms_last_statements(desk):
    desk.send(
        *BREAK,
        figures(DEARER, "M2", replaces="M1"),
        report(DEAREST, "B2", replaces="B1"),
        respond("change", "B2", agreed=True),
    )
    state = load_party_state(desk.view, INVESTOR, desk.find_trade())
    assert [sent.reference for sent in chain(*state.superseded)] == ["M2", "M2"]


def test_only_a_served_party_acts_on_a_final_result(desk):
    desk.send(*BREAK)
    assert list_acts(desk, READER) == ""
    assert load_party_state(desk.view, RIVAL, desk.find_trade()) is None
    assert load_party_state(desk.view, INVESTOR, "unknown") is None
    assert review(desk, "accept", desk.find_trade(), "B1", user=RIVALS_CLERK) == ["not_found"] * 2
    assert not is_served_here(
        replace(desk.view, network=desk.network.model_copy(update={"shadow": True})), INVESTOR
    )
    desk.configure(sp="sp2")
    assert list_acts(desk) == ""
    desk.configure(sp="sp1")
    desk.connection.execute("UPDATE decided SET finality = 'open'")
    assert review(desk, "accept") == ["not_final"]


@table(
    "history, action, names, expected",
    {
        "two names of a trade": (BREAK, "accept", "B1 M1", "accept same_trade"),
        "both trades of a near match": (NEAR_MATCH, "pair", "B1 M1", "pair same_trade"),
        "equal candidates": (CANDIDATES, "pair", "M1", "several_partners"),
    },
)
def test_a_bulk_action_neither_repeats_nor_guesses(desk, history, action, names, expected):
    desk.send(*history)
    assert review(desk, action, *names.split()) == expected.split()


def test_a_bulk_action_leaves_out_what_is_proposed_or_under_way(desk):
    desk.send(*BREAK)
    desk.require_approval("accept")
    desk.ask(CLERK, "act", **desk.choose("accept"))
    assert review(desk, "accept") + review(desk, "withdraw") == ["proposed", "withdraw"]
    desk.has_ledger = False
    desk.ask(CLERK, "act", **desk.choose("withdraw"))
    assert review(desk, "withdraw") == ["under_way"]


def test_withheld_figures_are_neither_shown_nor_offered(desk):
    desk.agree_rules(agreeing={"own_figures_first": True})
    desk.send(report())
    assert outline([desk.find_actions().standing.their_messages]) == "notice"
    assert review(desk, "accept") + review(desk, "reinstruct") == ["withheld", "not_possible"]


def agree_tariff(desk, rate: str) -> None:
    desk.agree_rules(commission={"tariffs": [{"bands": [{"rate": rate}]}]})


@table(
    "history, breaches, in_bulk",
    {
        "the broker departs": (BREAK, {"accept": ("commission", 110), "withdraw": ("", 0)}, "unchanged"),
        "the manager departs": (
            (report(), figures(DEARER)),
            {"accept": ("", 0), "withdraw": ("", 0)},
            "needs_amendment",
        ),
        "both depart": (
            (report(DEAREST), figures(DEARER)),
            {"correct": ("", 0), "accept": ("commission", 220), "withdraw": ("", 0)},
            "correct",
        ),
        "an amendment departs": (
            (*AGREED, AMENDMENT),
            {"consent": ("commission", 110), "refuse": ("", 0)},
            "change_pending",
        ),
    },
)
def test_the_actions_that_take_over_a_departure_from_the_tariff(desk, history, breaches, in_bulk):
    agree_tariff(desk, "0.001")
    desk.send(*history)
    actions = desk.find_actions()
    found = {offer.act: find_rule_breaches(desk.view, actions.standing, offer) for offer in actions.offers}
    assert {act: (" ".join(breach.adopted), breach.excess) for act, breach in found.items()} == breaches
    assert review(desk, "recalculate") == [in_bulk]


AT_20_BP = "F1 200 commission=40, F2 100 commission=20"


@table(
    "funds, acts, in_bulk",
    {
        "the new amounts": (AT_20_BP, "correct recalculate", "consent"),
        "with another account": (
            f"{AT_20_BP} broker_account=X",
            "correct recalculate reinstruct",
            "change_pending",
        ),
        "other amounts": (DEARER, "correct", "change_pending"),
    },
)
def test_a_request_after_a_corrected_tariff(desk, funds, acts, in_bulk):
    desk.send(*AGREED)
    agree_tariff(desk, "0.002")
    assert list_acts(desk) == "recalculate withdraw"
    request = report(funds, "B2", replaces="B1")
    [effect] = classify_effects(desk.view, BROKER, [encode_staff_messages(request)])
    assert sorted(effect.acts) == acts.split()
    desk.send(request)
    assert review(desk, "recalculate") == [in_bulk]


CANCELLED = (*AGREED, cancel("B1"), cancel("M1"))


@table(
    "history, reference, acts",
    {
        "queued for its link": (AGREED, "B1", "take_over withdraw"),
        "a possible duplicate": (
            (*AGREED, report(FUNDS, "B2", price="101"), affirm("B2")),
            "B2",
            "further_trade replace_earlier",
        ),
        "a cancellation": (CANCELLED, "B1", "custodian_cancelled"),
        "its rebooking": (
            (*CANCELLED, report(FUNDS, "B2"), figures(FUNDS, "M2")),
            "B2",
            "custodian_cancelled withdraw",
        ),
    },
)
def test_the_decisions_about_instructions(desk, history, reference, acts):
    desk.instruct()
    desk.send(*history)
    assert list_acts(desk, CLERK, reference) == acts


def test_both_firms_see_the_account_that_instructing_again_changes(desk):
    desk.instruct()
    desk.send(*AGREED)
    desk.connection.execute("UPDATE delivery SET delivered = 1")
    desk.change_standing_data(INVESTOR, [build_ssi(account="F1", own=SettlementSide(agent="ELSEJPJT"))])
    for user, act in ((CLERK, "reinstruct"), (BROKERS_CLERK, "consent")):
        (offer, *_), state, *_ = desk.find_actions(user)
        assert (offer.act, list_changes(state, offer)) == (
            act,
            (("F1", "investor_agent", "CUSTJPJT", "ELSEJPJT"),),
        )
        desk.ask(user, "act", trade=state.trade, offer=offer.name)


@table("user, may", {"a party's clerk": (CLERK, True), "another firm's clerk": (RIVALS_CLERK, False)})
def test_who_can_withdraw_a_trade_that_a_later_one_replaces(desk, user, may):
    desk.send(*AGREED)
    found = find_withdrawal(desk.view, user.rights, desk.find_trade("B1"), "later")
    assert (found is not None) is may
