"""The details that a depository needs, and SSIs that are outdated or were guessed, clause by clause."""

from dataclasses import replace
from types import SimpleNamespace

from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.settlement.guard_cases import BANK, TRADE_DATE, custodian, given, rows, side, ssi, unproven
from scenes.trading.trades import message, submission

from canonical.identifiers import Instrument
from canonical.message import Role
from canonical.release.parties import UNDISCLOSED, Recipient
from canonical.settlement.annotations import (
    Annotation,
    AnnotationKind,
    StatedAnnotation,
    annotate,
    list_parts,
    read_annotations,
    with_settlements,
)
from canonical.settlement.next_step import Standing
from canonical.trade import Settlement
from node.pipeline.history.agreed_trades import load_agreed
from node.pipeline.history.message_state import MessageState, record_message
from node.pipeline.settlement.checks.checks import list_approvals
from node.pipeline.settlement.checks.party_check import check_parties
from node.pipeline.settlement.checks.profile_needs import check_needs
from node.pipeline.settlement.details.contradictions import Contradiction, mark_contradicted, select_outdated
from node.pipeline.settlement.details.provisional_ssis import (
    build_mark,
    drop_refuted_ssis,
    without_provisional_ssis,
)
from node.pipeline.settlement.details.ssi_enrichment import enrich_instruction
from node.pipeline.settlement.details.ssi_gaps import SsiGap, count_gaps, list_ssi_currencies
from node.pipeline.settlement.records.holds import get_need
from node.pipeline.terms.security_kind import KIND

DTC, CREST = "DTCYUS33", "CRSTGB22"


@rows(
    "facts, place, other, venue, expected",
    {
        "a missing number": ("", DTC, "agent=BAGTJPJT", None, "participant broker"),
        "a guest's missing number": ("with_guest", DTC, "agent=BAGTJPJT", None, "guest_participant investor"),
        "a stated number": ("", DTC, "participant=0901", None, ""),
        "a missing venue": ("", CREST, "participant=ABC01", None, "venue both"),
        "a stated venue": ("", CREST, "participant=ABC01", "XLON", ""),
    },
)
def test_a_depositorys_need_and_who_supplies_it(facts, place, other, venue, expected):
    new = given(facts).new
    new = replace(new, place=place, other=side(other), terms=replace(new.terms, venue=venue))
    findings = list(check_needs(new, [custodian()]))
    assert " ".join(f"{get_need(each)} {each.supplier.value}" for each in findings) == expected
    assert all(("place", place) in each.values for each in findings)


@rows(
    "facts, answered, expected",
    {
        "stated details": ("own_details_stated", "", ""),
        "their SSI has changed": ("own_details_stated new_account", "", "outdated_ssi"),
        "the SSI of its affirmation": ("", "account=A1", ""),
        "it affirmed with another": ("", "account=A2", "outdated_answer"),
        "an account that nobody has stated": ("wrong_account", "", "undisclosed"),
        "no bank": ("no_agent", "", "no_ssi"),
    },
)
def test_an_instruction_has_the_details_that_both_sides_know(facts, answered, expected):
    case = given(facts)
    fund = replace(case.fund, answered={Role.INVESTOR: side(answered)})
    findings = check_parties(case.store, fund, case.new, [custodian()])
    assert [each.text_code.removeprefix("release_") for each in findings] == expected.split()


def state_own_details(case):
    """Return the case's fund as if a message after all SSIs had stated the manager's details."""
    return replace(case.fund, stated_in={Role.INVESTOR: "later"})


@rows(
    "ssis, bic, expected",
    {
        "an SSI for another fund": ([ssi(account="F2")], None, "no_ssi"),
        "one for another market": ([ssi("agent=OTHRUS33", market="US")], None, "no_ssi"),
        "one without parties": ([ssi(""), ssi(account="F2")], None, "no_ssi"),
        "that market has the same bank": ([ssi(market="US")], None, ""),
        "a contradicted SSI has its own hold": ([ssi("agent=OTHRJPJT")], None, ""),
        "the file names the bank": ([ssi(account="F2")], BANK, ""),
        "the firm keeps no SSIs": ([], None, ""),
    },
)
def test_a_message_alone_chooses_no_bank(ssis, bic, expected):
    case = given("no_ssis")
    if ssis:
        case.approve(INVESTOR, *ssis)
    findings = check_parties(case.store, state_own_details(case), case.new, [custodian(bic=bic)])
    assert [each.code for each in findings] == expected.split()


def test_the_bank_needs_no_approval_if_no_message_chooses_it_or_another_finding_comes_first():
    case = given("no_ssis other_funds_ssi")
    fixed = SimpleNamespace(recipient=Recipient("custodian", needs_bic=False))
    assert check_parties(case.store, state_own_details(case), case.new, [fixed]) == []
    assert check_parties(case.store, replace(case.fund, stated_in={}), case.new, [custodian()]) == []
    case.add("wrong_account")
    assert check_parties(case.store, state_own_details(case), case.new, [custodian()]) == [UNDISCLOSED]


@rows(
    "hold, source, sides",
    {
        "held for its own SSI": (unproven("record", "outdated_ssi"), None, [[Role.INVESTOR]]),
        "held for the sponsor's message": (unproven("no_ssi", author="sponsor"), None, [[Role.BROKER]]),
        "held for the guest's message": (unproven("no_ssi"), None, []),
        "sent before the guest's change": (None, Contradiction.GUEST_SSI, [[Role.BROKER]]),
        "contradicted by a message": (None, Contradiction.MESSAGE, []),
    },
)
def test_a_replacement_takes_only_the_ssi_that_has_changed(hold, source, sides):
    case = given("with_guest guest_ssi")
    if source:
        mark_contradicted(case.store, case.reference, source, applies=True)
    live = replace(case.record, hold=hold)
    outdated = select_outdated(case.store, [replace(live, standing=Standing.SETTLED), live])
    assert [list(each.replacements) for each in outdated] == sides


@rows(
    "is_approved, expected",
    {"unapproved": (False, "account=A2"), "approved": (True, f"agent={BANK} account=A2")},
)
def test_another_account_gets_the_ssis_bank_once_it_is_approved(is_approved, expected):
    case = given()
    stated = StatedAnnotation(Role.INVESTOR, Annotation(AnnotationKind.UNAPPROVED, "details", "digest"))
    fund, due = replace(case.fund, annotations=(stated,)), replace(case.new, own=side("account=A2"))
    [(request, _)] = list_approvals(case.store, case.result, fund, due)
    case.store_note(replace(request, is_answer=is_approved))
    assert list(list_approvals(case.store, case.result, fund, due)) == [(request, is_approved)]
    assert enrich_instruction(case.store, due, (), case.state.now, case.trade).own == side(expected)


GUESSED = Settlement(place=CREST, investor=side(f"agent={BANK} account=A1"))


@rows(
    "country, stated, expected",
    {
        "the trade's market refutes it": ("JP", "", None),
        "a stated account stands": ("JP", "account=A1", Settlement(investor=side("account=A1"))),
        "another market would": ("US", "", GUESSED),
    },
)
def test_a_guessed_ssi_yields_to_the_trades_market(country, stated, expected):
    case = given()
    allocation = message({"instruction": "J", "quantity": "2", "funds": ["F1 1", "F2 1"]})
    marked = annotate(with_settlements(allocation, [GUESSED] * 2), [build_mark(country, "F1", side(stated))])
    carried = [Annotation(AnnotationKind.SSI, "agent", BANK)]
    answers = (
        annotate(message({"change_response": f"Y{name}", "answers": name, "agreed": True}), carried)
        for name in "JK"
    )
    current, [earlier] = drop_refuted_ssis(
        load_agreed(case.store, case.result),
        [submission(BROKER, answer) for answer in answers],
        [submission(INVESTOR, marked)],
    )
    assert [fund.settlement for fund in list_parts(*earlier.messages)] == [expected, GUESSED]
    assert [bool(list(read_annotations(*each.messages))) for each in current] == [expected is GUESSED, True]
    assert list_parts(without_provisional_ssis(marked))[0].settlement != GUESSED


@rows(
    "approved, gaps, currency",
    {
        "a missing number": (ssi(place=DTC), ["participant"], "USD"),
        "the depository is its market": (ssi(place=None, market=DTC), ["participant"], "USD"),
        "a country is no depository": (ssi(place=None, market="US"), [], "USD"),
        "a stated number": (ssi("participant=0901", place=DTC, security="JP"), [], "JPY"),
        "only a place": (ssi("", place=DTC, currency="EUR"), [], "EUR"),
    },
)
def test_the_gaps_and_currency_of_an_ssi(approved, gaps, currency):
    found = count_gaps([approved], (), Role.INVESTOR, None)
    assert list(found) == [SsiGap(is_blocking=True, required_by=DTC, details=(gap,)) for gap in gaps]
    assert list_ssi_currencies([approved], TRADE_DATE) == {currency}
    removal = replace(approved, since=TRADE_DATE, place=None, own=None)
    assert list_ssi_currencies([approved, removal], TRADE_DATE) == set()


@rows(
    "statement, isin, own, percent_price",
    {
        "a price in percent": ("percent_of_face", "JP3633400001", "percent_of_face", 1000),
        "units": ("units", "JP3633400001", "units", 0),
        "a security that was corrected since": ("percent_of_face", "JP3435000009", "none", 0),
    },
)
def test_the_managers_message_is_evidence_for_the_kind_of_its_security(statement, isin, own, percent_price):
    case = given()
    [source] = case.read_column("SELECT source FROM said WHERE sender = ?", INVESTOR)
    record_message(
        case.store, source, "desk", MessageState.RECORDED, mapping="J", echo={KIND: statement}, raw=1
    )
    case.change_result(terms=replace(case.result.terms, instrument=Instrument(isin=isin)))
    manager, broker = (
        case.loader.find_evidence(case.store, case.result, firm) for firm in (INVESTOR, BROKER)
    )
    assert (manager.own, manager.percent_price) == (own, percent_price)
    assert (broker.own, broker.other_says_face) == ("none", bool(percent_price))
