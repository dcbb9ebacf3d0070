"""The details that an instruction takes from SSIs, and those that a firm discloses, clause by clause."""

from dataclasses import replace
from decimal import Decimal

from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.settlement.guard_cases import (
    BANK,
    GUEST,
    PLACE,
    SSIS,
    TRADE_DATE,
    disclose,
    given,
    rows,
    side,
    ssi,
    table,
)

from canonical.conditions import Conditions
from canonical.identifiers import FundAccount
from canonical.message import Role
from canonical.result import Difference, FundState, Status, TradeStatus
from canonical.rules.tolerance import Code, Tolerance
from canonical.settlement.annotations import Annotation, AnnotationKind
from canonical.settlement.disclosed_ssis import DisclosedSsi, name_fund
from canonical.settlement.instruction import CounterpartyClaim, Movement, SettlementInstruction
from canonical.trade import Settlement
from node.core.store.due_marks import DueWork, Task
from node.pipeline.settlement.checks.missing_details import list_failing_differences
from node.pipeline.settlement.checks.party_check import review_parties
from node.pipeline.settlement.details.contradictions import (
    has_outdated_ssi,
    list_contradicted,
    list_contradictions,
)
from node.pipeline.settlement.details.guest_details import (
    check_guest_details,
    differs_from_guest_ssi,
    is_sponsors_deviation,
)
from node.pipeline.settlement.details.own_indicators import check_stamp_status
from node.pipeline.settlement.details.ssi_enrichment import (
    enrich_instruction,
    list_deviations,
    with_accounts,
    with_stated_account,
)
from node.pipeline.trade_notes.clearance import SSI_REQUEST, start_request

AGENT, OTHER_AGENT, OTHER_PLACE = f"agent={BANK}", "agent=ELSEJPJT", "BOJPJPJT"
OWN, BROKERS = f"{AGENT} account=A1", "agent=BAGTJPJT account=B1"
CASH = "cash_agent=CASHJPJT cash_account=C1"
CHAINED = f"agent=LOCLJPJT custodian={BANK} account=A1"


@rows(
    "stated, known, added",
    {
        "the same agent": (AGENT, f"{OWN} {CASH}", f"account=A1 {CASH}"),
        "its head office": (f"{AGENT}XXX account=A1", f"{OWN} {CASH}", CASH),
        "another agent": (f"{OTHER_AGENT} account=A1", f"{OWN} {CASH}", ""),
        "another account": (f"{AGENT} account=A2", f"{OWN} {CASH}", ""),
        "a stated cash account": (f"{OWN} cash_account=C2", f"{OWN} {CASH}", ""),
        "the same cash agent": (f"{OWN} cash_agent=CASHJPJTXXX", f"{OWN} {CASH}", "cash_account=C1"),
        "another cash agent": (f"{OWN} cash_agent=ELSEJPJT", f"{OWN} cash_account=C1", ""),
        "only the account": ("account=A1", OWN, AGENT),
        "only another account": ("account=A2", OWN, ""),
        "only the number": ("participant=1", f"{OWN} participant=1", OWN),
        "only another number": ("participant=2", f"{OWN} participant=1", ""),
        "two numbers without a BIC": ("participant=2", "participant=1 account=A1", ""),
        "only a stated number": ("participant=2", "account=A1", "account=A1"),
        "only a known number": ("account=A1", f"participant=1 account=A1 {CASH}", CASH),
        "no known BIC": (AGENT, "account=A1", ""),
        "the custodian of a chain": (AGENT, CHAINED, CHAINED),
        "the account of a chain": ("account=A1", CHAINED, CHAINED),
        "a bank outside the chain": (OTHER_AGENT, CHAINED, ""),
        "an account outside the chain": (f"{AGENT} account=A2", CHAINED, ""),
        "a party outside the chain": ("agent=LOCLJPJT owner=FUNDJPJT", CHAINED, ""),
        "another local agent": (f"{OTHER_AGENT} custodian={BANK}", CHAINED, "account=A1"),
    },
)
def test_known_accounts_complete_details_at_the_same_bank(stated, known, added):
    assert with_accounts(side(stated), side(known), PLACE) == side(f"{stated} {added}")


@rows(
    "stated, place, approved, expected",
    {
        "another account": ("account=A2", PLACE, ssi(f"{OWN} {CASH}"), f"{AGENT} account=A2"),
        "no stated place": ("account=A2", None, ssi(), f"{AGENT} account=A2"),
        "an SSI without a place": ("account=A2", PLACE, ssi(place=None), f"{AGENT} account=A2"),
        "a chain": ("account=A2", PLACE, ssi(CHAINED), f"{CHAINED} account=A2"),
        "another depository": ("account=A2", OTHER_PLACE, ssi(), OWN),
        "another bank": (f"{OTHER_AGENT} account=A2", PLACE, ssi(), OWN),
        "the SSI's cash account": ("account=C1", PLACE, ssi(f"{OWN} {CASH}"), f"{OWN} {CASH}"),
        "no stated account": (AGENT, PLACE, ssi(), OWN),
        "no stated details": ("", PLACE, ssi(), OWN),
        "an SSI with only a place": ("account=A2", PLACE, ssi(""), ""),
    },
)
def test_an_account_for_one_trade_is_at_the_ssis_bank(stated, place, approved, expected):
    due = replace(given().new, own=side(stated), place=place)
    assert with_stated_account(approved, due).own == side(expected)


@rows(
    "stated, known, expected",
    {
        "no details": ("", OWN, ""),
        "the same bank in another role": (f"owner={BANK} account=A1", OWN, ""),
        "another agent": (f"{OTHER_AGENT} account=A1", OWN, "ELSEJPJT"),
        "another name": (f"{OTHER_AGENT} account_name=X", f"{OWN} account_name=Y", "ELSEJPJT"),
        "an added account": (OWN, AGENT, "A1"),
        "an added cash account": (f"{OWN} cash_account=C1", OWN, "C1"),
        "the fund's code": (f"{AGENT} account=F1", AGENT, ""),
    },
)
def test_the_stated_values_that_would_redirect_a_delivery(stated, known, expected):
    assert list_deviations(side(known), side(stated), given().new) == expected.split()


def enrich(case, **stated) -> SettlementInstruction:
    due = replace(case.new, **{"own": None, "place": None} | stated)
    before = [case.record.instructed] if case.record else []
    return enrich_instruction(case.store, due, before, case.state.now, case.trade)


@rows(
    "facts, stated, account",
    {
        "a first instruction": ("unplanned", {}, "A2"),
        "after a cancellation": ("cancelled", {}, "A2"),
        "a live one": ("sent", {}, "A1"),
        "a live one, whose message names the agent": ("sent", {"own": side(AGENT)}, "A1"),
        "or names it in another role": ("sent", {"own": side(f"owner={BANK} account=A1")}, "A1"),
        "a corrected account": ("sent", {"own": side(f"{AGENT} account=A3")}, "A3"),
        "a rejected one": ("rejected", {}, "A1"),
        "rejected and amended": ("rejected", {"quantity": Decimal(200)}, "A2"),
        "incomplete and in time": ("incomplete settlement_day", {}, "A2"),
        "incomplete and overdue": ("incomplete overdue", {}, "A1"),
        "a disclosure adds nothing": ("incomplete overdue disclosed", {}, "A1"),
        "a disclosure completes it": ("no_broker_details overdue disclosed", {}, "A2"),
        "a disclosure after a rejection": ("no_broker_details rejected disclosed", {}, "A1"),
    },
)
def test_a_new_ssi_changes_only_what_nobody_can_have_settled(facts, stated, account):
    assert enrich(given(f"new_account {facts}"), **stated).own == side(f"{AGENT} account={account}")


@rows(
    "stated, claimed_place, added",
    {
        "nothing is stated": ("", None, f"{BROKERS} participant=901"),
        "the same agent": ("agent=BAGTJPJT", PLACE, "account=B1 participant=901"),
        "its own spelling of the number": ("agent=BAGTJPJT participant=0901", None, "account=B1"),
        "another agent": (OTHER_AGENT, None, ""),
        "another account": ("agent=BAGTJPJT account=B2", None, ""),
        "another depository": ("agent=BAGTJPJT", OTHER_PLACE, ""),
    },
)
def test_a_disclosed_ssi_fills_blanks_unless_it_contradicts_a_message(stated, claimed_place, added):
    case = given("unplanned")
    disclose(case, f"{BROKERS} participant=901")
    completed = enrich(case, other=side(stated), claim=CounterpartyClaim(place=claimed_place))
    assert completed.other == side(f"{stated} {added}")


@rows(
    "facts, stated, account",
    {
        "no SSI": ("unplanned", "B1", None),
        "a message redirects nothing": ("unplanned guest_ssi", "B2", "B1"),
        "nor does it later": ("sent guest_ssi", "B2", "B1"),
        "the SSI has ended since": ("sent", "B2", "B1"),
        "only the SSI has changed": ("sent new_guest_account", None, "B1"),
        "both have changed": ("sent new_guest_account", "B2", "B2"),
        "both have changed, differently": ("sent new_guest_account", "B3", "B1"),
    },
)
def test_a_guests_account_comes_only_from_its_approved_ssi(facts, stated, account):
    completed = enrich(
        given(f"with_guest {facts}"), other=stated and side(f"agent=BAGTJPJT account={stated}")
    )
    assert completed.other == (account and side(f"agent=BAGTJPJT account={account}"))


REDIRECTED = Settlement(broker=side("agent=BAGTJPJT account=B2"))
PARIS, FRANKFURT = "SICVFRPP", "DAKVDEFF"
OVER_A_LINK = {"place": PARIS, "own_place": FRANKFURT}


@rows(
    "approved, changes, statements, expected",
    {
        "all agree": (ssi(BROKERS), {}, {Role.BROKER: Settlement(place=PLACE)}, []),
        "no SSI for the fund": (ssi(BROKERS, account="F2"), {}, {}, [(None, False)]),
        "an SSI with only a place": (ssi(""), {"other": None}, {}, [(None, False)]),
        "an SSI with other details": (ssi(), {}, {}, [(None, False)]),
        "the guest redirects": (ssi(BROKERS), {}, {Role.BROKER: REDIRECTED}, [("B2", False)]),
        "the sponsor redirects": (ssi(BROKERS), {}, {Role.INVESTOR: REDIRECTED}, [("B2", True)]),
        "the sponsor's place": (ssi(BROKERS, place=OTHER_PLACE), {}, {}, [(PLACE, True)]),
        "the guest's too": (
            ssi(BROKERS, place=OTHER_PLACE),
            {},
            {Role.BROKER: Settlement(place=PLACE)},
            [(PLACE, False)],
        ),
        "an SSI for any place": (ssi(BROKERS, place=None), {}, {}, []),
        "the sponsor's linked place": (
            ssi(BROKERS, place=PARIS),
            OVER_A_LINK,
            {Role.BROKER: Settlement(place=FRANKFURT)},
            [],
        ),
        "a third linked place": (
            ssi(BROKERS, place=PARIS),
            OVER_A_LINK,
            {Role.BROKER: Settlement(place="MOTIITMM")},
            [("MOTIITMM", False)],
        ),
    },
)
def test_a_departure_from_a_guests_ssi_holds(approved, changes, statements, expected):
    """expected: the differing value of each finding, and whether the sponsor can amend it."""
    case = given("with_guest")
    case.approve(GUEST, approved)
    fund = replace(case.fund, statements=statements)
    findings = check_guest_details(case.store, fund, replace(case.new, **changes))
    assert [(dict(each.values).get("value"), is_sponsors_deviation(each)) for each in findings] == expected


@rows(
    "approved, changes, differs",
    {
        "the same": (ssi(BROKERS), {}, False),
        "ended": (None, {}, True),
        "only a place": (ssi(""), {}, True),
        "no instructed details": (ssi(BROKERS), {"other": None}, True),
        "another bank": (ssi(), {}, True),
        "a linked depository": (ssi(BROKERS, place=FRANKFURT), {"place": PARIS}, True),
    },
)
def test_a_guests_ssi_differs_from_a_sent_instruction(approved, changes, differs):
    assert differs_from_guest_ssi(replace(given().new, **changes), approved) is differs


@rows(
    "facts, account, is_outdated",
    {
        "an unchanged SSI": ("", "A1", False),
        "the message departs from it": ("", "A3", False),
        "a new account": ("new_account", "A1", True),
        "the message has that account": ("new_account", "A2", False),
        "the message has neither": ("new_account", "A3", True),
        "a new place": ("new_place", "A1", True),
        "a new place, which it never followed": ("new_place", "A3", False),
        "an ended SSI": ("ssi_ended", "A1", True),
        "an ended SSI, which it never followed": ("ssi_ended", "A3", False),
        "a destroyed message": ("new_account no_messages", "A1", False),
    },
)
def test_a_later_ssi_outdates_a_messages_details(facts, account, is_outdated):
    case = given(facts)
    stated = replace(case.new, own=side(f"{AGENT} account={account}"))
    assert has_outdated_ssi(case.store, stated, case.result.block.sources[0].raw) is is_outdated


@rows(
    "facts, changes, listed",
    {
        "a new account": ("sent", "new_account", ["A2"]),
        "an ended SSI": ("sent", "ssi_ended", [None]),
        "changed back": ("sent", "new_account same_ssi", []),
        "another fund's SSI": ("sent new_account", "other_funds_ssi", []),
        "a settled instruction": ("sent settled", "new_account", []),
        "an unsent instruction": ("held", "new_account", []),
    },
)
def test_a_changed_ssi_lists_the_live_instructions_that_it_contradicts(facts, changes, listed):
    case = given(f"not_final {facts}")
    for name in changes.split():
        case.instructor.retry_incomplete(case.store, INVESTOR, case.approve(*SSIS[name]))
    found = list_contradicted(case.store, INVESTOR, TRADE_DATE)
    assert [each.ssi and each.replacements[Role.INVESTOR].own.account for each in found] == listed


@table(
    {
        "unproven": ("A2", ()),
        "unproven overdue": ("A1", ()),
        "unproven cancelling": ("A1", ()),
        "unproven wrong_quantity": ("A1", ()),
        "dismissed": ("A1", ()),
        "": ("A1", ()),
        "no_agent": ("A2", ()),
        "no_agent dismissed": ("A1", ()),
        "no_agent inherited": ("A1", ()),
        "no_agent matched": ("A1", ()),
        "addressed unproven": ("A2", ()),
        "sent own_details_stated": ("A1", ()),
        "sent wrong_account": ("A1", ()),
        "sent wrong_account disclosed": ("A1", ("message",)),
        "sent with_guest guest_ssi": ("A1", ()),
        "sent with_guest": ("A1", ("guest_ssi",)),
        "sent with_guest new_guest_account": ("A1", ("guest",)),
    }
)
def test_a_held_instruction_takes_a_new_ssi_and_a_sent_one_is_only_marked(facts, expected):
    case = given(f"new_account {facts}")
    due = replace(case.new, own=None, quantity=Decimal(600))
    review_parties(case.store, case.fund, due, case.record, case.state.now)
    assert (case.record.instruction.own.account, list_contradictions(case.store, case.reference)) == expected


@table(
    {
        "no_broker_details": True,
        "incomplete": False,
        "lacks_account": True,
        "lacks_venue": False,
        "sent": False,
        "expired": False,
        "lacks_account cancelling": False,
        "lacks_account not_final": False,
        "lacks_account busted": False,
        "lacks_account other_sender": False,
    }
)
def test_a_held_instruction_asks_the_counterparty_once(facts, expected):
    case = given(facts)
    work = [DueWork(INVESTOR, Task.ASK, case.trade)]
    case.instructor.due_work.add(case.store, work)
    notes = case.list_published("word")
    assert [note.addressee for note in notes] == [BROKER] * expected
    for note in notes:
        case.store.execute("DELETE FROM outbox")
        case.store_note(replace(note, position=0))
        case.instructor.due_work.add(case.store, work)
        assert case.list_published("word") == []


@table(
    {
        "": ["A1"],
        "two_funds": ["A1"],
        "sent": ["A1"],
        "new_account": ["A2"],
        "new_account sent": [],
        "new_account sent cancelling": ["A2"],
        "own_details_stated": ["A1"],
        "own_details_stated new_account": [],
        "ssi_ended": [],
        "not_final": [],
        "no_figures": [],
        "awaits_trust_bank": [],
        "other_sender": [],
    }
)
def test_the_account_that_is_disclosed_for_the_requested_fund(facts, expected):
    case = given(facts)
    request = start_request(case.store, case.result, case.new, Role.INVESTOR, SSI_REQUEST, "")
    request = replace(request, institution=BROKER, ssis=(DisclosedSsi(fund=name_fund(case.new)),))
    case.store_note(request)
    case.instructor.apply_question(case.store, request)
    answers = [each for note in case.list_published("word") if note.is_answer for each in note.ssis]
    assert [each.side.account for each in answers] == expected
    assert case.read_column("SELECT text FROM alarm") == []


LIABLE, EXEMPT = "CRST/GBSX", "CRST/GBTX"


@rows(
    "approved, changes, stated, is_held",
    {
        "the seller overrules the buyer's SSI": ({}, {}, (Role.BROKER, EXEMPT), True),
        "the buyer states it": ({}, {}, (Role.INVESTOR, EXEMPT), False),
        "the buyer states something else": ({}, {}, (Role.INVESTOR, "NPAR"), True),
        "a sale": ({}, {"movement": Movement.DELIVER}, None, False),
        "no stated status": ({}, {"conditions": None}, None, False),
        "the approved status": ({"stamp_duty": EXEMPT}, {}, None, False),
        "no approved status": ({"stamp_duty": None}, {}, None, False),
        "an SSI for any place": ({"place": None}, {}, None, True),
        "an SSI at another place": ({"place": OTHER_PLACE}, {}, None, False),
    },
)
def test_a_seller_cannot_change_the_buyers_stamp_status(approved, changes, stated, is_held):
    case = given()
    case.approve(INVESTOR, ssi(**{"account": "F1", "stamp_duty": LIABLE} | approved))
    new = replace(case.new, **{"conditions": Conditions(stamp_duty=EXEMPT)} | changes)
    annotations = [(stated[0], Annotation(AnnotationKind.CONDITION, "field", stated[1]))] if stated else []
    assert bool(list(check_stamp_status(case.store, new, annotations))) is is_held


@rows(
    "facts, field, values, served, is_listed",
    {
        "nobody has it": ("", "broker_cash_account", ("", ""), (BROKER,), True),
        "another provider's firm has it": ("", "broker_cash_account", ("", ""), (), False),
        "nothing is instructed without it": ("unplanned", "broker_cash_account", ("", ""), (), True),
        "the instruction is incomplete": ("incomplete", "broker_cash_account", ("", ""), (), True),
        "a message has it": ("", "broker_agent", ("", ""), None, False),
        "no message has it": ("no_broker_details", "broker_agent", ("", ""), None, True),
        "it is disclosed": ("no_broker_details disclosed", "broker_agent", ("", ""), None, False),
        "only the broker states it": ("", "broker_agent", ("A", ""), (), True),
        "only the manager states it": ("", "investor_cash_account", ("", "A"), None, True),
        "a gap of the SSI": ("", "investor_cash_account", ("", ""), None, False),
        "no SSI": ("ssi_ended", "investor_cash_account", ("", ""), None, True),
        "nobody's detail": ("no_broker_details sent kept", "settlement_place", ("", ""), (), True),
    },
)
def test_a_missing_detail_is_a_trades_own_problem(facts, field, values, served, is_listed):
    case = given(facts)
    funds = tuple(replace(fund, differences=(report(field, *values),)) for fund in case.result.funds)
    result = case.result.model_copy(update={"funds": funds})
    assert bool(list(list_failing_differences(case.store, result, served))) is is_listed


@rows(
    "status, fund_status, is_listed",
    {
        "a fund that an amendment has removed": (TradeStatus.MATCH_AGREED, Status.UNMATCHED, False),
        "an agreed fund": (TradeStatus.MATCH_AGREED, Status.MATCHED, True),
        "a fund that awaits its counterpart": (TradeStatus.PENDING, Status.UNMATCHED, True),
    },
)
def test_only_a_fund_that_will_settle_needs_details(status, fund_status, is_listed):
    case, missing = given("no_broker_details"), (report("broker_agent", "", ""),)
    further = FundState(account=FundAccount(code="F2"), status=fund_status, differences=missing)
    funds = (*(replace(fund, differences=()) for fund in case.result.funds), further)
    result = case.result.model_copy(update={"status": status, "funds": funds})
    assert bool(list(list_failing_differences(case.store, result))) is is_listed


@rows(
    "facts, field, values, is_listed",
    {
        "a venue before any instruction": ("unplanned", "venue", ("", ""), True),
        "a venue after it": ("sent", "venue", ("", ""), False),
        "a venue that holds it": ("lacks_venue", "venue", ("", ""), True),
        "another hold": ("lacks_account", "venue", ("", ""), False),
        "only the broker's venue": ("sent", "venue", ("XTKS", ""), True),
        "only the manager's venue": ("sent", "venue", ("", "XTKS"), True),
        "the type of transaction": ("unplanned", "transaction_type", ("", ""), False),
    },
)
def test_a_blocks_missing_detail_needs_a_correction(facts, field, values, is_listed):
    case = given(facts)
    block = replace(case.result.block, differences=(report(field, *values),))
    result = case.result.model_copy(update={"block": block})
    assert bool(list(list_failing_differences(case.store, result))) is is_listed


def report(field: str, broker: str, investor: str) -> Difference:
    return Difference(field=field, broker=broker, investor=investor, tolerance=Tolerance(code=Code.TELL))
