"""The kinds of action and the amount by which the two-person rules judge a submission. No node runs."""

from decimal import Decimal

from offline_desk import ON_TRADE_DAY
from offline_desk import desk as desk  # noqa: PLC0414 - a fixture
from offline_desk import shared_store as shared_store  # noqa: PLC0414 - a fixture
from scenes.tooling.named_rows import table
from small_trade import (
    AGREED,
    AMENDMENT,
    BREAK,
    DEARER,
    DEAREST,
    FUNDS,
    SINGLES,
    affirm,
    allocation,
    cancel,
    figures,
    find_sender,
    notice,
    report,
    respond,
    single,
)

from node.pipeline.clients.staff import encode_staff_messages
from node.workflow.trade_actions.effect import classify_effects

pytestmark = ON_TRADE_DAY
ASKED = (*AGREED, AMENDMENT)
DISPUTE = respond("block", "B1", agreed=False)
OTHER_ORDER = {"links": {"client_order": "O2"}}


def correct(funds: str = FUNDS, **words):
    return figures(funds, "M2", replaces="M1", **words)


def classify(desk, *groups) -> list[tuple[str, dict]]:
    effects = classify_effects(desk.view, find_sender(groups[0]), list(map(encode_staff_messages, groups)))
    return [(" ".join(sorted(effect.acts)), effect.amounts) for effect in effects]


@table(
    "history, sent, acts, yen",
    {
        "a new trade": ((), figures(), "", 30_033),
        "without amounts": ((), allocation(), "", None),
        "other figures than theirs": ((report(DEARER),), figures("F1 100, F2 200"), "", 30_033),
        "their figures": ((report(),), figures(), "affirm", 30_033),
        "their figures for one fund": ((report(DEARER),), figures(), "affirm", 30_033),
        "an allocation takes no figures": ((report(),), allocation(), "", 30_033),
        "a broker states theirs": ((figures(),), report(), "confirm", 30_033),
        "an affirmation": ((report(),), affirm(), "affirm", 30_033),
        "over smaller own figures": (BREAK, affirm(), "accept correct", 30_143),
        "over larger own figures": ((report(), figures(DEARER)), affirm(), "accept correct", 30_143),
        "of the fund that is equal": (BREAK, affirm(account="F2"), "accept", 30_143),
        "of the fund that differs": (BREAK, affirm(account="F1"), "accept correct", 30_143),
        "with own figures for one fund": (
            (report(), allocation(), single("F1 200", "M2")),
            affirm(),
            "accept affirm",
            30_033,
        ),
        "a correction upwards": (BREAK, correct(DEAREST), "correct", 30_253),
        "downwards": (BREAK, correct("F1 200 commission=0, F2 100"), "correct", 30_033),
        "to their figures": (BREAK, correct(DEARER), "accept correct", 30_143),
        "of an unpaired trade": ((figures(),), correct(DEARER), "correct", 30_143),
        "of a date": ((report(), figures(settlement_date="2026-11-26")), correct(), "accept correct", 30_033),
        "after affirming a fund": (
            (report(DEAREST), figures(), affirm(account="F2")),
            correct(DEARER),
            "correct",
            30_253,
        ),
        "a pairing": ((report(), figures(**OTHER_ORDER)), correct(), "accept correct pair", 30_033),
        "each fund's peak counts": (
            (report(), figures(DEAREST), correct("F1 200, F2 100 commission=110")),
            affirm(),
            "accept correct",
            30_363,
        ),
        "so do two corrections ago": (
            (
                figures(DEAREST),
                correct(DEARER),
                figures("F1 200 tax=3, F2 100", "M3", replaces="M2"),
                report(),
            ),
            affirm(),
            "accept correct",
            30_253,
        ),
        "larger withdrawn figures": (
            (figures(DEARER), report(), cancel("M1")),
            affirm(),
            "accept affirm",
            30_143,
        ),
        "smaller withdrawn figures": (
            (figures(), report(DEARER), cancel("M1")),
            affirm(),
            "accept affirm",
            30_143,
        ),
        "a withdrawal": (BREAK, cancel("M1"), "cancel correct withdraw", 30_033),
        "of a block without amounts": ((notice(),), cancel("B1"), "cancel correct withdraw", None),
        "of a partly confirmed block": (
            (notice() + SINGLES[0],),
            cancel("B1"),
            "cancel correct withdraw",
            30_000,
        ),
        "of a sale": ((report(side="sell"),), cancel("B1"), "cancel correct withdraw", 29_967),
        "of an agreed trade": ((*BREAK, affirm()), cancel("M1"), "cancel correct withdraw", 30_143),
        "of its affirmation": (
            (report(), allocation(), affirm()),
            cancel("M7"),
            "cancel correct withdraw",
            30_033,
        ),
        "a dispute": ((report(),), DISPUTE, "cancel correct dispute refuse", 30_033),
        "of a partly confirmed trade": (
            (notice() + SINGLES[0],),
            DISPUTE,
            "cancel correct dispute refuse",
            30_000,
        ),
        "its retraction": ((report(), DISPUTE), cancel("M8"), "cancel correct retract", 30_033),
        "an amendment": (AGREED, correct(DEARER), "correct", 30_143),
        "of an account": (AGREED, correct("F1 200 investor_account=A, F2 100"), "correct reinstruct", 30_033),
        "an account in an open trade": (
            BREAK,
            correct("F1 200 investor_account=A, F2 100"),
            "correct",
            30_033,
        ),
        "a consent": (ASKED, respond("change", "B2", agreed=True), "consent", 30_143),
        "a refusal": (ASKED, respond("change", "B2", agreed=False), "refuse", 30_143),
        "a consent to less": (
            (report(DEAREST), figures(DEAREST), AMENDMENT),
            respond("change", "B2", agreed=True),
            "consent",
            30_253,
        ),
        "a refusal of less": (
            (report(DEAREST), figures(DEAREST), AMENDMENT),
            respond("change", "B2", agreed=False),
            "refuse",
            30_253,
        ),
        "a consent to cancel": (
            (*AGREED, cancel("B1")),
            respond("change", "B1X", agreed=True),
            "cancel",
            30_033,
        ),
        "a consent by equal figures": (ASKED, correct(DEARER), "consent correct", 30_143),
        "a consent by cancelling too": (
            (*AGREED, cancel("B1")),
            cancel("M1"),
            "cancel correct withdraw",
            30_033,
        ),
    },
)
def test_the_effect_of_a_submission(desk, history, sent, acts, yen):
    desk.send(*history)
    assert classify(desk, sent) == [(acts, {"JPY": yen} if yen else {})]


def test_an_amount_counts_in_its_settlement_currency_too(desk):
    assert classify(desk, single("F1 300 settles=USD:300.33", "M1")) == [
        ("", {"JPY": 30_033, "USD": Decimal("300.33")})
    ]


def test_a_retraction_counts_with_at_least_the_amount_of_its_amendment(desk):
    desk.send(*ASKED)
    [(acts, amounts)] = classify(desk, cancel("B2"))
    assert acts == "cancel correct retract"
    assert amounts["JPY"] >= 30_143


def test_the_parts_of_one_action_are_added_up(desk):
    assert classify(desk, *SINGLES) == [("", {"JPY": 30_033})]


def test_an_original_that_waits_for_the_ledger_counts(desk):
    desk.has_ledger = False
    desk.send(figures(DEAREST))
    assert classify(desk, correct()) == [("correct", {"JPY": 30_253})]


ANEW = figures(DEARER, "M2", **OTHER_ORDER)


@table(
    "history, waiting, sent, acts",
    {
        "the cancellation waits": (BREAK, cancel("M1"), ANEW, "accept affirm"),
        "the new figures wait": (BREAK, ANEW, cancel("M1"), "accept affirm"),
        "a broker": (BREAK, cancel("B1"), report(FUNDS, "B2", **OTHER_ORDER), "accept confirm"),
        "other quantities": (BREAK, cancel("M1"), figures("F1 300", "M2", **OTHER_ORDER), ""),
        "no own figures": ((report(DEARER), allocation()), cancel("M1"), ANEW, ""),
        "an agreed trade": (AGREED, cancel("M1"), ANEW, ""),
        "a correction is no new trade": (BREAK, correct(DEAREST), cancel("M1"), ""),
    },
)
def test_cancelling_and_stating_anew_is_an_acceptance(desk, history, waiting, sent, acts):
    desk.send(*history)
    desk.has_ledger = False
    desk.send(waiting)
    assert classify(desk, sent)[1:] == ([(acts, {"JPY": 30_143})] if acts else [])
