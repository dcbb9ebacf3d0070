"""From matching/8 on, both firms may change an agreed trade at once, and saying it again is no error."""

import pytest
from draft_conversation import Conversation, accept, affirm
from scenes.trading.amended_trades import (
    FREE_A,
    FREE_B,
    FUNDS,
    NEAR,
    SINGLES,
    USUAL,
    WITH_BANK,
    Step,
    answer,
    bank,
    cancel,
    figures,
    mt515,
    report,
    single,
    state,
)

from canonical.contracts import FORGET, NEWEST

AGREED = [figures("J"), report("S")]
AMENDED = (600_000, 400_440)
UNLINKED = {"links": {}}


BROKERS_WAYS = {
    "replace": [report("S2", FREE_A, replaces="S")],
    "rebook": [cancel("broker", "S"), report("S2", FREE_A)],
    "rebook and cite": [cancel("broker", "S"), report("S2", FREE_A, replaces="S")],
    "twice": [report("S1", FREE_B, replaces="S"), report("S2", FREE_A, replaces="S1")],
    "twice, citing the first": [report("S1", FREE_B, replaces="S"), report("S2", FREE_A, replaces="S")],
}
MANAGERS_WAYS = {
    "replace": [figures("J2", FREE_A, replaces="J")],
    "rebook": [cancel("manager", "J"), figures("J2", FREE_A)],
}


@pytest.mark.parametrize("broker", BROKERS_WAYS)
@pytest.mark.parametrize("manager", MANAGERS_WAYS)
@pytest.mark.parametrize("order", [1, -1])
def test_equal_drafts_are_one_revision_of_the_same_trade(broker: str, manager: str, order: int):
    talk = Conversation(*AGREED)
    [trade] = talk.live
    first, second = (BROKERS_WAYS[broker], MANAGERS_WAYS[manager])[::order]
    assert talk.play(*first, *second[:-1]).live == {trade: USUAL}
    assert (talk.play(second[-1]).live, talk.revisions, talk.is_pending) == ({trade: AMENDED}, 2, False)


def test_drafts_that_differ_wait_and_name_the_difference():
    talk = Conversation(*AGREED, report("S2", FREE_A, replaces="S"), figures("J2", FREE_B, replaces="J"))
    found = {(one.account.code, one.difference.field) for one in talk.last[-1].change.differences}
    assert found >= {("A", "commission"), ("B", "commission")}
    assert talk.nets == [list(USUAL)]
    assert talk.play(figures("J3", FREE_A, replaces="J2")).nets == [list(AMENDED)]


def test_a_consent_overrules_the_own_draft_and_its_reference_stays_usable():
    talk = Conversation(*AGREED, report("S2", FREE_A, replaces="S"), figures("J2", FREE_B, replaces="J"))
    assert talk.play(answer("manager", "S2")).nets == [list(AMENDED)]
    assert talk.play(cancel("manager", "J2"), answer("broker", "XJ2")).nets == []


def test_a_routine_acceptance_does_not_overrule_the_brokers_draft():
    talk = Conversation(*AGREED, report("S2", FREE_A, replaces="S"), figures("J2", FREE_B, replaces="J"))
    assert (talk.play(accept("J2")).nets, talk.is_pending) == ([list(USUAL)], True)


def test_the_acceptance_of_a_new_allocation_is_no_consent_to_its_amounts():
    talk = Conversation(*AGREED, *MANAGERS_WAYS["rebook"], accept("J2"))
    assert (talk.nets, talk.is_pending) == ([list(USUAL)], True)


def test_a_tolerance_is_no_consent():
    steps = [single("K2", "A 600 commission=603", replaces="K"), single("L2", FREE_B[1], replaces="L")]
    steps.append(figures("J2", FREE_B[1:], quantity="400", replaces="JB"))
    allocations = [figures("JA", FUNDS[:1], quantity="600"), figures("JB", FUNDS[1:], quantity="400")]
    rules = {
        "compare": {
            "fund": {name: one | {"holds": "broker"} for name, one in NEAR["compare"]["fund"].items()}
        }
    }
    talk = Conversation(*SINGLES[:3], *allocations, *steps, **rules)
    assert (talk.nets, talk.is_pending) == ([list(USUAL)], True)


@pytest.mark.parametrize("steps", [[report("S2", replaces="S")], [cancel("broker", "S"), report("S2")]])
def test_the_same_figures_need_no_consent_and_make_no_revision(steps: list[Step]):
    talk = Conversation(*AGREED, *steps)
    assert (talk.last[-1].status, talk.revisions, talk.is_pending) == ("MAGR", 1, False)
    assert talk.play(cancel("broker", "S2"), answer("manager", "XS2")).nets == []


def test_a_trust_bank_still_affirms_the_same_figures_in_a_new_confirmation():
    talk = Conversation(*AGREED, bank("T", "S"), report("S2", replaces="S"), **WITH_BANK)
    assert talk.last[-1].status == "CREQ"


def test_a_rebooked_allocation_without_amounts_keeps_its_affirmations():
    allocation, again = (state("manager", "instruction", one) for one in ("J", "J2"))
    talk = Conversation(allocation, report("S"), affirm("S"), cancel("manager", "J"), again)
    assert (talk.nets, talk.revisions, talk.is_pending) == ([list(USUAL)], 1, False)


def test_affirming_a_rebooked_confirmation_amends_its_trade():
    talk = Conversation(report("S"), affirm("S"), *BROKERS_WAYS["rebook"], affirm("S2"))
    assert (talk.nets, talk.is_pending) == ([list(AMENDED)], False)


@pytest.mark.parametrize(("contract", "beside"), [("matching/8", []), (NEWEST, [[45_049]])])
def test_affirming_an_unrelated_trade_cancels_nothing(contract: str, beside: list):
    other = report("S2", ["A 50"], quantity="50", price="900", **UNLINKED)
    talk = Conversation(report("S", **UNLINKED), affirm("S"), cancel("broker", "S"), contract=contract)
    assert (talk.play(other, affirm("S2")).nets, talk.is_pending) == ([*beside, list(USUAL)], True)
    assert talk.play(answer("manager", "XS")).nets == [[45_049]]


@pytest.mark.parametrize(("contract", "statuses"), [("matching/8", ["CANA", "NMAT"]), (NEWEST, ["CANA"])])
def test_a_new_trade_outlives_the_cancellation_before_it(contract: str, statuses: list[str]):
    other = {"funds": ["A 50"], "quantity": "50", "price": "900", **UNLINKED}
    talk = Conversation(figures("J", **UNLINKED), report("S", **UNLINKED), contract=contract)
    talk.play(cancel("broker", "S"), report("S2", **other), answer("manager", "XS"))
    assert [one.status for one in talk.last[1:]] == statuses
    assert talk.play(figures("J2", **other)).nets == [[45_049]]


def test_refusing_the_new_statement_leaves_the_accepted_cancellation():
    talk = Conversation(*AGREED, *BROKERS_WAYS["rebook"], answer("manager", "XS"))
    assert talk.nets == [list(USUAL)]
    assert talk.play(answer("manager", "S2", agreed=False)).nets == []


@pytest.mark.parametrize(
    ("fund", "statuses"), [("A 600 commission=0", ["MAGR"]), ("C 600", ["MAGR", "NMAT"])]
)
def test_a_refusal_keeps_only_the_new_statement_about_another_fund(fund: str, statuses: list[str]):
    talk = Conversation(*SINGLES, cancel("broker", "K"), single("K2", fund))
    talk.play(answer("manager", "XK", agreed=False))
    assert sorted({one.status for one in talk.last[1:]}) == statuses
    assert (talk.nets, talk.is_pending) == ([list(USUAL)], False)


def test_a_new_allocation_before_its_cancellation_meets_a_replacement():
    steps = [figures("J2", FREE_A), report("S2", FREE_A, replaces="S"), cancel("manager", "J")]
    talk = Conversation(*AGREED, *steps)
    assert (talk.nets, talk.is_pending) == ([list(AMENDED)], False)


@pytest.mark.parametrize(("cancels_earlier", "nets"), [(True, []), (None, [list(USUAL)])])
def test_a_cancelled_correction_cancels_the_trade_unless_it_is_only_withdrawn(cancels_earlier, nets: list):
    talk = Conversation(*AGREED, report("S2", FREE_A, replaces="S"))
    talk.play(cancel("broker", "S2"), cancels_earlier=cancels_earlier)
    assert talk.is_pending is bool(cancels_earlier)
    assert talk.play(cancel("manager", "J")).nets == nets


@pytest.mark.parametrize("ending", ["amended", "cancelled"])
def test_equal_trades_change_places_if_each_firm_changes_another_one(ending: str):
    twins = [build(f"{name}{n}", **UNLINKED) for build, name in ((figures, "J"), (report, "S")) for n in "12"]
    talk = Conversation(*twins)
    trades = set(talk.live)
    if ending == "cancelled":
        assert talk.play(cancel("broker", "S1"), cancel("manager", "J2")).nets == [list(USUAL)]
    else:
        talk.play(
            report("S3", FREE_A, replaces="S1", **UNLINKED), figures("J3", FREE_A, replaces="J2", **UNLINKED)
        )
        assert (talk.nets, set(talk.live)) == ([list(AMENDED), list(USUAL)], trades)
    assert not talk.is_pending
    assert list(USUAL) not in talk.play(cancel("broker", "S2"), cancel("manager", "J1")).nets


def test_trades_of_different_orders_do_not_change_places():
    orders = [{"links": {"client_order": f"O{n}"}} for n in "12"]
    twins = [
        build(f"{name}{n}", **orders[n]) for build, name in ((figures, "J"), (report, "S")) for n in (0, 1)
    ]
    talk = Conversation(*twins, cancel("broker", "S0"), cancel("manager", "J1"))
    assert (talk.nets, talk.is_pending) == ([list(USUAL)] * 2, True)


CANCELLED = [*AGREED, cancel("broker", "S"), answer("manager", "XS")]


@pytest.mark.parametrize("step", [cancel("manager", "J"), affirm("S"), affirm("XS"), accept("J")])
def test_a_needless_message_gets_only_a_receipt(step: Step):
    assert len(Conversation(*CANCELLED, step).last) == 1


@pytest.mark.parametrize("step", [cancel("manager", "J9"), affirm("S9"), figures("J2", replaces="J9")])
def test_a_reference_that_was_never_accepted_stays_an_error(step: Step):
    Conversation(*CANCELLED).play(step, is_rejected=True)


@pytest.mark.parametrize(
    "steps",
    [
        [report("S2", FREE_A, replaces="S"), figures("J2", FREE_A, replaces="J"), cancel("manager", "J")],
        [figures("J2", FREE_A, replaces="J"), answer("broker", "J2", agreed=False), cancel("manager", "J2")],
        [cancel("broker", "S"), cancel("broker", "XS"), answer("manager", "XS")],
    ],
    ids=["replaced", "refused", "withdrawn"],
)
def test_no_receipt_hides_that_a_trade_is_in_force(steps: list[Step]):
    Conversation(*AGREED, *steps[:-1]).play(steps[-1], is_rejected=True)


def test_a_replacement_after_the_cancellation_is_a_new_trade_whatever_it_cites():
    cited = {"links": {"client_order": "O1", "investor_block": "J"}}
    talk = Conversation(*CANCELLED, report("S2", FREE_A, **cited), figures("J2", FREE_A, replaces="J"))
    assert talk.nets == [list(AMENDED)]


def test_a_replacement_may_name_its_authors_cancelled_message():
    steps = [mt515("K", "A 600 commission=9"), mt515("L", "B 400"), figures("J"), cancel("broker", "K")]
    assert Conversation(*steps, mt515("K2", "A 600", replaces="K")).nets == [list(USUAL)]


DEARER = {"price": "1010"}


@pytest.mark.parametrize("order", [1, -1])
@pytest.mark.parametrize("style", ["report", "single"])
def test_a_refused_correction_can_be_corrected(style: str, order: int):
    first, again = report("S2", FREE_B, replaces="S"), report("S3", FREE_A, replaces="S2")
    if style == "single":
        first, again = single("S2", "A 600 tax=0", replaces="K"), single("S3", FREE_A[0], replaces="S2")
    talk = Conversation(
        *(AGREED if style == "report" else SINGLES), first, answer("manager", "S2", agreed=False)
    )
    talk.play(*[again, figures("J2", FREE_A, replaces="J")][::order])
    assert (talk.nets, talk.is_pending) == ([list(AMENDED)], False)


def test_a_new_report_that_equals_a_pending_amendment_agrees_it():
    talk = Conversation(*AGREED, figures("J2", replaces="J", **DEARER), report("S2", **DEARER))
    assert (talk.nets, talk.is_pending) == ([[606_666, 404_444]], False)


@pytest.mark.parametrize("is_allocated", [True, False])
def test_a_second_trade_outlives_the_refused_cancellation_of_single_funds(*, is_allocated: bool):
    def confirm(name: str, fund: str, **more: str) -> Step:
        return single(name, fund, **UNLINKED, **more)

    def allocate(name: str, fund: str, **more: str) -> Step:
        return figures(name, [fund], quantity=fund.split()[1], **UNLINKED, **more)

    agreed = [
        build(f"{name}{one[0]}", one) for one in FUNDS for build, name in ((confirm, "K"), (allocate, "J"))
    ]
    second = ["A 200", "B 50"]
    talk = Conversation(*agreed, cancel("broker", "KA"), cancel("broker", "KB"))
    talk.play(*(confirm(f"L{one[0]}", one, **DEARER) for one in second))
    talk.play(
        *(allocate(f"M{one[0]}", one, **DEARER) if is_allocated else affirm(f"L{one[0]}") for one in second)
    )
    talk.play(answer("manager", "XKA", agreed=False), answer("manager", "XKB", agreed=False))
    assert sorted(one for trade in talk.nets for one in trade) == [50_555, 202_222, 400_440, 600_660]
    assert not talk.is_pending


def test_a_second_trade_does_not_cancel_the_first_for_a_broker_that_has_withdrawn_nothing():
    first, second = ({"quantity": "600", **UNLINKED}, {"quantity": "200", **DEARER, **UNLINKED})
    talk = Conversation(
        figures("J", ["A 600"], **first), single("K", "A 600", **first), cancel("manager", "J")
    )
    talk.play(figures("J2", ["A 200"], **second), single("K2", "A 200", **second))
    assert talk.play(answer("broker", "XJ", agreed=False)).nets == [[202_222], [600_660]]


def test_affirming_a_statement_that_fell_with_its_refused_cancellation_is_rejected():
    talk = Conversation(*AGREED, *BROKERS_WAYS["rebook"], answer("manager", "XS", agreed=False))
    talk.play(affirm("S2"), is_rejected=True)


@pytest.mark.parametrize(("funds", "price"), [(["C 600", "D 400"], "1010"), (["C 1000"], "1000")])
def test_a_trade_of_other_funds_is_agreed_beside_a_pending_cancellation(funds: list[str], price: str):
    talk = Conversation(figures("J", **UNLINKED), report("S", **UNLINKED), cancel("broker", "S"))
    talk.play(
        *(build(name, funds, price=price, **UNLINKED) for build, name in ((report, "T"), (figures, "K")))
    )
    assert (len(talk.live), talk.is_pending) == (2, True)


def test_a_rebooking_of_version_7_goes_on_as_a_draft():
    talk = Conversation(*SINGLES, cancel("broker", "K"), single("K2", FREE_A[0]), contract="matching/7")
    talk.replica.contract = NEWEST
    assert talk.play(figures("J2", FREE_A, replaces="J")).nets == [list(AMENDED)]


def test_erasure_leaves_nothing_of_a_trade_with_two_drafts():
    talk = Conversation(*AGREED, *BROKERS_WAYS["rebook"], figures("J2", FREE_B, replaces="J"))
    state = dict(talk.replica.state)
    sides = tuple(key.split("/")[1] for key in state if key.startswith("half/") and key.count("/") == 1)
    left = {key for key, one in (state | FORGET[NEWEST](talk.replica.view, sides)).items() if one is not None}
    assert not [key for key in left if key.startswith(("half/", "change/", "economics/", "reference/"))]


def cancel_fund(reference: str, fund: str) -> Step:
    """Cancel one fund of the asset manager's block, as an MT514 CANC does."""
    return Step("manager", [{"cancellation": f"X{fund}", "cancels": reference, "account": fund}])


HAS_CONSENTED = [*AGREED, report("S2", FREE_A, replaces="S"), answer("manager", "S2")]


@pytest.mark.parametrize("names", [{}, {"replaces": "J"}])
def test_a_block_is_rebooked_fund_by_fund_after_a_consent(names: dict[str, str]):
    talk = Conversation(*HAS_CONSENTED)
    for fund in "AB":
        talk.play(cancel_fund("J", fund))
        assert (talk.last[-1].status, talk.nets) == ("CREQ", [list(AMENDED)])
    talk.play(figures("J2", FREE_A, **names))
    assert (talk.nets, talk.revisions, talk.is_pending) == ([list(AMENDED)], 2, False)


def test_cancelling_one_fund_after_a_consent_needs_the_brokers_consent():
    talk = Conversation(*HAS_CONSENTED, cancel_fund("J", "A"))
    assert (talk.nets, talk.is_pending) == ([list(AMENDED)], True)
    assert talk.play(answer("broker", "XA")).nets == [[AMENDED[1]]]


def test_only_a_fund_that_a_consent_has_removed_is_cancelled_with_a_receipt():
    reduced = report("S2", ["A 600"], replaces="S", quantity="600")
    talk = Conversation(*AGREED, reduced, answer("manager", "S2"), cancel_fund("J", "B"))
    assert (talk.nets, talk.is_pending) == ([[USUAL[0]]], False)
    talk.play(cancel_fund("J", "C"), is_rejected=True)


def test_version_7_rejects_cancelling_one_fund_after_a_consent():
    Conversation(*HAS_CONSENTED, contract="matching/7").play(cancel_fund("J", "A"), is_rejected=True)
