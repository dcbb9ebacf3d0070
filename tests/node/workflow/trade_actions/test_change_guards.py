"""The requests to change an agreed trade, and the answers to them, with a row for each clause."""

from dataclasses import replace
from datetime import date

from instruction_samples import instruction
from scenes.tooling.named_rows import table
from small_trade import (
    AGREED,
    AMENDMENT,
    DEARER,
    FUNDS,
    SINGLES,
    agree,
    allocation,
    at_broker,
    at_manager,
    build,
    cancel,
    figures,
    notice,
    outline,
    outline_offers,
    report,
    single,
)

from canonical.identifiers import FundAccount
from canonical.message import Role
from canonical.release.recalculation import Recalculation
from canonical.settlement.annotations import list_settlements
from canonical.settlement.instruction import Movement
from canonical.settlement.standing_details import StandingDetail
from canonical.trade import SettlementSide
from node.pipeline.settlement.details.contradictions import OutdatedInstruction
from node.pipeline.trade_view.drafts import Draft
from node.reporting.breaks.agreed_trades.due_revisions import DueRevision
from node.workflow.trade_actions.offers import (
    build_actions,
)
from node.workflow.trade_actions.recalculation import build_recalculations
from node.workflow.trade_actions.reinstruction import build_reinstructions

RECORD = agree(*AGREED)
DEARER_RECORD = agree(report(DEARER), figures(DEARER))
LATER_RECORD = agree(report(settlement_date="2026-11-26"), figures(settlement_date="2026-11-26"))
PURCHASE = instruction(Movement.RECEIVE)


def revise(new=DEARER_RECORD, old=RECORD, *, has_moved=False, is_settled=False, **facts) -> DueRevision:
    return DueRevision(Recalculation(old, new, **facts), has_moved, is_settled, is_refused=False, funds=())


DRAFT = Draft(Role.BROKER, (), (), cancels=False, cancelled=frozenset(), to_accept=("B4",), to_end=("B5",))
CONSENT, REFUSAL = "consent: change_response B2", "refuse: change_response B2 no"


@table(
    "facts, expected, remarks",
    {
        "an amendment": ({}, f"{CONSENT}; {REFUSAL}", []),
        "a cancellation": ({"cancels": True}, f"cancel: change_response B2; {REFUSAL}", []),
        "a draft": ({"their_draft": DRAFT}, "consent: change_response B4; refuse: change_response B5 no", []),
        "a manager with a trust bank": ({"has_trust_bank": True}, f"{CONSENT}; {REFUSAL}", []),
        "a recalculation": ({"revision": revise()}, f"{CONSENT}; {REFUSAL}", []),
        "after its date": (
            {"revision": revise(is_settled=True)},
            f"{CONSENT}; {REFUSAL}",
            ["Already settled"],
        ),
        "after money has moved": ({"revision": revise(has_moved=True)}, REFUSAL, []),
        "another amendment after that": (
            {"revision": revise(LATER_RECORD, has_moved=True)},
            f"{CONSENT}; {REFUSAL}",
            [],
        ),
    },
)
def test_the_answers_to_a_request(facts, expected, remarks):
    answers = build_actions(at_manager(*AGREED, agreed=RECORD, asked=AMENDMENT, **facts))
    assert outline_offers(answers) == expected
    assert [answer.groups[0][0].remarks for answer in answers if answer.groups[0][0].remarks] == remarks


def test_only_the_consent_to_an_adoption_has_its_figures():
    request = build("calculation_request", "B2", about="B1", adopts=True)
    consent, refusal = build_actions(at_manager(*AGREED, asked=request, adopted=DEARER_RECORD))
    assert [fund.net.amount for fund in consent.funds] == [20_132, 10_011]
    assert (refusal.funds, refusal.revised) == ((), None)


FIRST_FUND = single("F1 200 commission=120", "M3", replaces="M1")
WHOLE = figures(DEARER, "M3", replaces="M1")


@table(
    "asked, has_trust_bank, expected",
    {
        "no trust bank": (FIRST_FUND, False, "change_response M3"),
        "one fund": (FIRST_FUND, True, "confirmation B2 20132"),
        "a cancellation": (cancel("M1"), True, "change_response M1X"),
        "one fund, and the other is cancelled": (
            FIRST_FUND + cancel("M2"),
            True,
            "confirmation B2 20132, cancellation B3",
        ),
        "the cancellation names a third fund": (
            FIRST_FUND + cancel("M2", account="F3"),
            True,
            "confirmation B2 20132",
        ),
        "the same figures": (single("F1 200", "M3", replaces="M1"), True, "confirmation B3 10011"),
        "a new date of all funds": (
            figures(FUNDS, "M3", settlement_date="2026-11-26"),
            True,
            "confirmation B2 20022, confirmation B3 10011",
        ),
    },
)
def test_a_broker_consents_by_confirming_if_a_trust_bank_must_affirm(asked, has_trust_bank, expected):
    theirs = (single("F1 200", "M1"), single("F2 100", "M2"))
    consent, _ = build_actions(at_broker(*SINGLES, *theirs, asked=asked, has_trust_bank=has_trust_bank))
    assert outline(consent.groups) == expected


def test_a_broker_whose_block_cannot_hold_the_new_funds_consents_by_a_response():
    state = at_broker(*AGREED, asked=single("F1 500", "M3", replaces="M1"), has_trust_bank=True)
    assert outline(build_actions(state)[0].groups) == "change_response M3"


CALCULATED = replace(
    RECORD, funds=tuple(replace(fund, parts=(replace(fund.parts[0], origin=None),)) for fund in RECORD.funds)
)
PARTLY_CALCULATED = replace(RECORD, funds=(RECORD.funds[0], CALCULATED.funds[1]))
DEARER_AND_LATER = agree(*(side(DEARER, settlement_date="2026-11-26") for side in (report, figures)))
RESTATED = "notice B1, confirmation B1 20132 10011"
ALLOCATED = "instruction M1 200 100, calculation M1 20132 10011"
BOTH_SINGLES = "confirmation B2 20132, confirmation B3 10011"


@table(
    "state, revision, expected",
    {
        "stated amounts": (at_broker(report()), revise(), [RESTATED, "calculation_request B1"]),
        "nothing is due": (at_broker(report()), None, []),
        "settled": (at_broker(report()), revise(is_settled=True), []),
        "a person must supply a figure": (at_broker(report()), revise(is_complete=False), []),
        "the counterparty's request": (at_broker(report(), asked=WHOLE), revise(), []),
        "an own request": (at_broker(report(), requested=AMENDMENT), revise(), []),
        "a calculated broker": (at_broker(notice()), revise(), ["calculation_request B1", RESTATED]),
        "the same with a new date": (
            at_broker(notice()),
            revise(DEARER_AND_LATER),
            ["notice B1", RESTATED, "calculation_request B1"],
        ),
        "a calculated manager": (
            at_manager(allocation()),
            revise(old=CALCULATED),
            ["calculation_request M1", ALLOCATED],
        ),
        "it has affirmed a fund": (
            at_manager(allocation()),
            revise(old=PARTLY_CALCULATED),
            [ALLOCATED, "calculation_request M1"],
        ),
        "it has stated amounts": (
            at_manager(figures()),
            revise(old=CALCULATED),
            [ALLOCATED, "calculation_request M1"],
        ),
        "only a new date": (
            at_manager(allocation()),
            revise(LATER_RECORD),
            [
                "instruction M1 200 100",
                "instruction M1 200 100, calculation M1 20022 10011",
                "calculation_request M1",
            ],
        ),
        "the changed fund first": (
            at_broker(*SINGLES),
            revise(),
            ["confirmation B2 20132", BOTH_SINGLES, "calculation_request B3"],
        ),
        "a new date is for all funds": (
            at_broker(*SINGLES),
            revise(DEARER_AND_LATER),
            [BOTH_SINGLES, "calculation_request B3"],
        ),
        "superseded statements": (at_broker(superseded=SINGLES), revise(), [BOTH_SINGLES]),
        "a superseded notice": (at_broker(superseded=(notice(),)), revise(), [RESTATED]),
        "four messages": (
            at_broker(superseded=(notice(), notice("B4"), *SINGLES)),
            revise(),
            [f"notice B1, notice B4, {BOTH_SINGLES}"],
        ),
        "five messages": (
            at_broker(superseded=(notice(), notice("B4"), notice("B5"), *SINGLES)),
            revise(),
            [],
        ),
    },
)
def test_the_requests_to_recalculate_with_the_best_first(state, revision, expected):
    requests = build_recalculations(replace(state, agreed=RECORD, revision=revision))
    assert list(dict.fromkeys(outline(request.groups) for request in requests)) == expected


def ssi(account: str | None = "NEW", place: str | None = "JJSDJPJT") -> StandingDetail:
    return StandingDetail(
        since=date(2020, 1, 1), place=place, own=account and SettlementSide(account=account)
    )


NEW = ssi()


def outdate(fund: str = "F1", new=NEW, **facts) -> OutdatedInstruction:
    sent = replace(PURCHASE, role=Role.BROKER, account=FundAccount(code=fund))
    return OutdatedInstruction("T", sent, new, is_sent=True, **facts)


@table(
    "state, outdated, expected",
    {
        "the agreed figures count": (
            at_broker(report(DEARER)),
            [outdate()],
            ["notice B1, confirmation B1 20022 10011"],
        ),
        "a removed SSI": (at_broker(report()), [outdate(new=None)], []),
        "the counterparty's request": (at_broker(report(), asked=WHOLE), [outdate()], []),
        "an own request": (at_broker(report(), requested=AMENDMENT), [outdate()], []),
        "only the fund's message": (at_broker(*SINGLES), [outdate()], ["confirmation B2 20022"]),
        "each fund's message": (
            at_broker(*SINGLES),
            [outdate(), outdate("F2")],
            ["confirmation B3 10011", "confirmation B2 20022"],
        ),
        "a notice for all funds": (at_broker(notice()), [outdate(), outdate("F2")], ["notice B1"]),
        "a notice for one fund": (at_broker(notice()), [outdate()], []),
        "a notice for two SSIs": (at_broker(notice()), [outdate(), outdate("F2", ssi("OTHER"))], []),
        "a notice for a guest's SSI": (
            at_broker(notice()),
            [outdate(fund, None, guest_ssi=NEW) for fund in ("F1", "F2")],
            [],
        ),
    },
)
def test_instructing_again(state, outdated, expected):
    assert not list(build_reinstructions(replace(state, outdated=outdated))), "it is not agreed"
    requests = build_reinstructions(replace(state, agreed=RECORD, outdated=outdated))
    assert [outline(request.groups) for request in requests] == expected


@table(
    "outdated, expected",
    {
        "both": (outdate(), ("JJSDJPJT", "NEW", "THEIRS")),
        "the account": (outdate(new=ssi(place=None)), ("DAKVDEFF", "NEW", "THEIRS")),
        "the place": (outdate(new=ssi(None)), ("JJSDJPJT", "OLD", "THEIRS")),
        "the guest's": (outdate(new=None, guest_ssi=NEW), ("JJSDJPJT", "OLD", "NEW")),
    },
)
def test_the_details_that_a_new_ssi_replaces(outdated, expected):
    own = report("F1 200 settlement_place=DAKVDEFF broker_account=OLD investor_account=THEIRS, F2 100")
    [offer] = build_reinstructions(at_broker(own, agreed=RECORD, outdated=(outdated,)))
    first, second = list_settlements(offer.groups[0][1])
    assert (first.place, first.broker.account, first.investor.account) == expected
    assert second is None
