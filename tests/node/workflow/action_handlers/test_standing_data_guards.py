"""The changes of SSIs, funds, guests and rules that two people can make. No node runs."""

from datetime import date

import pytest
from offline_desk import (
    APPROVER,
    BROKERS_CLERK,
    CLERK,
    CUSTODIAN,
    DAY,
    ON_TRADE_DAY,
    READER,
    RIVALS_CLERK,
    SECOND_APPROVER,
    build_ssi,
)
from offline_desk import desk as desk  # noqa: PLC0414 - a fixture
from offline_desk import shared_store as shared_store  # noqa: PLC0414 - a fixture
from scenes.ledger.managed_funds import sign_grant
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, identity_of
from scenes.page.page_users import person
from scenes.tooling.named_rows import table
from small_trade import report

from canonical.encoding import canonical_bytes
from node.consortium.encryption.document import DocumentKind, new_document
from node.consortium.network.act_mandates import GrantMandate
from node.consortium.setup.settings import GuestSettings
from node.core.rules.mandate import parse_bounds
from node.operations.governance.fund_grants import build_grant_entry
from node.operations.governance.staff_acts import REASON_CHARACTERS_MAX
from node.operations.governance.statements import build_statement
from node.pipeline.guests.records import list_guest_changes
from node.pipeline.publishing.outbox import queue_public
from node.pipeline.settlement.checks.late_releases import ADVANCE_ANSWER
from node.pipeline.ssis.ssi import apply_ssi_document, has_ssis, list_pending_changes
from node.reporting.inspection.rule_proposals import list_rule_proposals
from node.workflow.action_handlers import ssi_changes
from node.workflow.action_handlers.fund_changes import FundRequest, draft_change, plan_fund_proposal
from node.workflow.action_handlers.guest_changes import GuestRequest, draft_guests
from node.workflow.action_handlers.ssi_changes import plan_ssi_approval, plan_ssi_proposal

pytestmark = ON_TRADE_DAY
SYSTEM = person("client oms", INVESTOR, "act")
SSI = build_ssi()


@table(
    "user, details, status",
    {
        "one": (CLERK, [SSI], "proposed"),
        "none": (CLERK, [], "changed"),
        "too many": (CLERK, [SSI, SSI], "changed"),
        "an invalid one": (CLERK, [{}], "changed"),
        "an unknown fund": (CLERK, [build_ssi(account="F9")], "forbidden"),
        "another provider's firm": (RIVALS_CLERK, [SSI], "forbidden"),
    },
)
def test_a_repeated_proposal_of_ssis(desk, monkeypatch, user, details, status):
    monkeypatch.setattr(ssi_changes, "DETAILS_MAX", 1)
    assert [desk.ask(user, "propose details", details=details).status for _ in range(2)] == [status] * 2
    assert len(list(list_pending_changes(desk.connection, INVESTOR))) == (status == "proposed")


# Each row has the proposer, then each answer with its status, and whether the change takes effect.
ANSWERS = {
    "a colleague": (
        CLERK,
        [
            (CLERK, "Y", "forbidden"),
            (BROKERS_CLERK, "Y", "changed"),
            (APPROVER, "Y", "done"),
            (APPROVER, "", "changed"),
        ],
        True,
    ),
    "a rejection": (CLERK, [(APPROVER, "", "done"), (SECOND_APPROVER, "Y", "changed")], False),
    "a system needs two": (
        SYSTEM,
        [(APPROVER, "Y", "proposed"), (APPROVER, "Y", "forbidden"), (SECOND_APPROVER, "Y", "done")],
        True,
    ),
    "but one rejects it": (SYSTEM, [(APPROVER, "", "done")], False),
}


@table("proposer, answers, is_approved", ANSWERS)
def test_the_answers_to_a_change_of_ssis(desk, proposer, answers, is_approved):
    desk.ask(proposer, "propose details", details=[SSI])
    [change] = list_pending_changes(desk.connection, INVESTOR)
    approval = {"change": change.id, "approves": "Y"}
    planned = plan_ssi_approval(desk.context, APPROVER, approval)
    assert (planned.ssis, planned.funds, planned.is_proposed) == ((SSI,), (), True)
    assert plan_ssi_approval(desk.context, APPROVER, approval | {"approves": ""}) is None
    for user, approves, status in answers:
        assert desk.ask(user, "answer details", change=change.id, approves=approves).status == status
    assert has_ssis(desk.connection, INVESTOR) is is_approved
    assert plan_ssi_approval(desk.context, APPROVER, approval) is None


def test_a_pending_proposal_of_release_0_9_0_is_approved_with_its_preview(desk):
    stored = (  # as in the store of tests/released/e716302/settlement.tar.xz
        b'{"at":1799034966850870,"details":[{"account":"F1","own":{"account":"SAFE-F1","agent":"CUSTJPJT"},'
        b'"place":"JJSDJPJT","since":"2020-01-01"}],"full_name":"Trial","person":"trial","said":"proposed"}'
    )
    document = new_document(
        desk.view.network_state.id, INVESTOR, INVESTOR, DocumentKind.STANDING_DETAILS, stored
    )
    apply_ssi_document(desk.connection, 0, document)
    [change] = list_pending_changes(desk.connection, INVESTOR)
    approval = {"change": change.id, "approves": "Y"}
    digest = desk.ask(APPROVER, "preview", ssi=("answer details", approval)).more["ssi"]["digest"]
    for seen, status in (("of the earlier release", "changed"), (digest, "done")):
        assert desk.ask(APPROVER, "answer details", **approval, previewed=seen).status == status
    assert has_ssis(desk.connection, INVESTOR)


def allow_funds(desk) -> None:
    desk.announce_releases()
    queue_public(desk.connection, build_grant_entry(desk.view, sign_grant(desk)))
    desk.reconnect()


FUND = {"account": {"code": "F1"}}
NEW_FUND = {"account": {"code": "F9"}, "is_new": True}
ALIAS, OLD_ALIAS = {"code": "X"}, {"code": "00000001", "scheme": "jasdec"}
BY_BROKER = {"investor": INVESTOR}


@table(
    "custodians, fields, errors",
    {
        "a name": (2, {"name": "Growth"}, ""),
        "nothing": (1, {}, ":unchanged"),
        "only an SSI": (1, {"ssis": [SSI]}, ""),
        "another fund's SSI": (1, {"ssis": [SSI, build_ssi(account="F2")]}, "ssis:ssi_of_other"),
        "a new fund": (1, NEW_FUND, ""),
        "without a custodian": (0, NEW_FUND, ""),
        "with two": (2, NEW_FUND, "custodian:choose_custodian"),
        "one of them is chosen": (2, NEW_FUND | {"custodian": "bank1"}, ""),
        "the choice is removed": (2, {"custodian": ""}, "custodian:choose_custodian"),
        "an unknown custodian": (1, {"custodian": "other"}, "custodian:choose_custodian"),
        "a code in use": (1, {"is_new": True}, "code:code_taken"),
        "an unknown fund": (1, NEW_FUND | {"is_new": False}, "code:unknown"),
        "a space in a code": (1, NEW_FUND | {"account": {"code": "F9 "}}, "code:wrong_code"),
        "in an alias": (1, {"aliases": [{"code": "X "}]}, "aliases:wrong_code"),
        "an alias is removed": (1, {"remove_aliases": [OLD_ALIAS]}, ""),
        "an unknown one": (1, {"remove_aliases": [ALIAS]}, "aliases:no_such_alias"),
        "added and removed": (
            1,
            {"aliases": [OLD_ALIAS], "remove_aliases": [OLD_ALIAS]},
            "aliases:no_such_alias",
        ),
        "closed and reopened": (
            1,
            {"reopen": True, "last_trade_date": DAY},
            "last_trade_date:close_or_reopen",
        ),
        "a broker's alias": (1, BY_BROKER | {"aliases": [ALIAS]}, ""),
        "a broker's custodian": (1, BY_BROKER | {"custodian": "bank0"}, ":aliases_only"),
        "a broker's new fund": (1, BY_BROKER | {"is_new": True}, ":aliases_only"),
    },
)
def test_the_errors_of_a_change_of_a_fund(desk, custodians, fields, errors):
    allow_funds(desk)
    banks = (CUSTODIAN.model_copy(update={"name": f"bank{number}"}) for number in range(custodians))
    desk.configure(
        clients=(desk.settings.clients[0], CUSTODIAN.model_copy(update={"institution": RIVAL}), *banks)
    )
    draft = draft_change(
        desk.view, BROKER if "investor" in fields else INVESTOR, FundRequest.model_validate(FUND | fields)
    )
    assert [
        f"{field}:{text.code.removeprefix('funds_')}" for field, text in draft.errors.items()
    ] == errors.split()


def test_an_overtaken_change_of_a_fund_can_only_be_rejected(desk):
    closing, naming = FUND | {"last_trade_date": DAY}, FUND | {"name": "Growth"}
    assert desk.ask(CLERK, "propose fund", request=closing).status == "changed", "the firm has not allowed it"
    allow_funds(desk)
    assert plan_fund_proposal(desk.context, READER, {"request": closing}) is None
    assert plan_ssi_proposal(desk.context, READER, {"details": [SSI]}) is None
    for request in (closing, naming):
        desk.ask(CLERK, "propose fund", request=request)
    first, second = sorted(
        list_pending_changes(desk.connection, INVESTOR), key=lambda change: change.proposed.funds[0].fund.name
    )
    assert desk.ask(APPROVER, "answer details", change=first.id, approves="Y").status == "done"
    assert plan_ssi_approval(desk.context, APPROVER, {"change": second.id, "approves": "Y"}) is None
    for approves, status in (("Y", "changed"), ("", "done")):
        assert desk.ask(APPROVER, "answer details", change=second.id, approves=approves).status == status
    for request, last_day in ((naming, DAY), (FUND | {"reopen": True}, None)):
        [change] = plan_fund_proposal(desk.context, CLERK, {"request": request}).funds
        assert change.fund.last_trade_date == last_day


GUEST = {"name": "Kaede", "bic": "KAEDJPJT"}
KNOWN = {"id": "KAEDJPJT"}
CODE = {"codes": [{"code": "17777", "issuer": "TSE"}]}


def propose_guest(desk, user=CLERK, **fields) -> str:
    desk.configure(guests=GuestSettings(sponsors=(INVESTOR,)))
    for _ in range(2):
        assert desk.ask(user, "propose guests", guests=[fields or GUEST]).status == "proposed"
    [change] = list_guest_changes(desk.connection, INVESTOR, pending_only=True)
    return change.id


@table("proposer, answers, is_approved", ANSWERS)
def test_the_answers_to_a_new_guest(desk, proposer, answers, is_approved):
    change = propose_guest(desk, proposer)
    for user, approves, status in answers:
        assert desk.ask(user, "answer guests", change=change, approves=approves).status == status
    assert bool(desk.view.network_state.guests.of_sponsor(INVESTOR)) is is_approved


@table("identifier", {"a code": CODE, "an LEI": {"lei": RIVAL}})
def test_a_former_sponsor_can_only_reject_its_guest(desk, identifier):
    change = propose_guest(desk, name="Kaede", **identifier)
    desk.configure(guests=GuestSettings())
    assert desk.ask(CLERK, "propose guests", guests=[GUEST]).status == "changed"
    for approves, status in (("Y", "changed"), ("", "done")):
        assert desk.ask(APPROVER, "answer guests", change=change, approves=approves).status == status


@table(
    "requests, errors",
    {
        "a new name": ([KNOWN | {"name": "Momiji"}], ""),
        "nothing new": ([KNOWN | {"closed": False, "ssis": [SSI]}], ":unchanged"),
        "the same SSI from a later day": ([KNOWN | {"ssis": [build_ssi(since=DAY)]}], ":unchanged"),
        "from an earlier day": ([KNOWN | {"ssis": [build_ssi(since=date(2019, 1, 1))]}], ""),
        "another SSI": ([KNOWN | {"ssis": [build_ssi(BROKER)]}], ""),
        "two for the same day": ([KNOWN | {"ssis": [SSI, build_ssi(BROKER)]}], "ssis:ssi_twice"),
        "a mistyped id, and no identifier": (
            [{"id": "TYPO"}, {"name": "Momiji"}],
            "id:wrong_id codes:wrong_codes",
        ),
        "a BIC as a code": (
            [KNOWN | {"codes": [*CODE["codes"], {"code": "X", "issuer": "BIC"}]}],
            "codes:not_other_code",
        ),
        "nothing that SWIFT can name": ([CODE | {"name": "楓証券"}], "name:no_latin_name"),
        "a BIC or an LEI is enough": ([KNOWN | {"name": "楓証券"}, {"name": "紅葉証券", "lei": RIVAL}], ""),
    },
)
def test_the_errors_of_a_change_of_guests(desk, requests, errors):
    desk.ask(APPROVER, "answer guests", change=propose_guest(desk, **GUEST, ssis=[SSI]), approves="Y")
    draft = draft_guests(desk.view, INVESTOR, list(map(GuestRequest.model_validate, requests)))
    assert [
        f"{field}:{text.code.removeprefix('guests_')}" for _, field, text in draft.errors
    ] == errors.split()


def tolerate(yen: int) -> dict:
    limits = {"below": 0, "above": 0, "by_currency": [{"currency": "JPY", "below": yen, "above": yen}]}
    return {"compare": {"fund": {"net": {"code": "MNMX", **limits}}}}


@table(
    "rule, answers", {"no rule for the answer": ("accept", 1), "it needs two people": ("not_instructed", 0)}
)
def test_only_the_signers_own_clerk_submits_signed_rules(desk, rule, answers):
    desk.send(report())
    desk.require_approval(rule)
    file, _ = desk.sign_rules(**tolerate(1))
    for user, text in ((READER, file), (BROKERS_CLERK, file), (CLERK, "{}")):
        assert desk.ask(user, "submit rules", file=text).status == "forbidden"
    for _ in range(2):
        assert (
            desk.ask(CLERK, "submit rules", file=file, not_instructed=[desk.find_trade()]).status
            == "proposed"
        )
    assert [record.act for record in desk.list_records()].count(ADVANCE_ANSWER) == answers


@pytest.mark.parametrize("role", ["act", "approve"])
def test_one_person_declines_rules_with_a_reason_that_only_the_two_firms_read(desk, role):
    file, _ = desk.sign_rules(**tolerate(1))
    desk.ask(CLERK, "submit rules", file=file)
    [proposal] = list_rule_proposals(desk.view, BROKER, DAY)
    requests = [
        desk.ask(user, "request rules", proposal=proposal.id).status for user in (BROKERS_CLERK, RIVALS_CLERK)
    ]
    assert requests == ["done", "forbidden"]
    for length, status in (
        (0, "bad_reason"),
        (REASON_CHARACTERS_MAX + 1, "bad_reason"),
        (REASON_CHARACTERS_MAX, "done"),
        (1, "changed"),
    ):
        assert (
            desk.ask(
                person("sato", BROKER, role), "decline rules", proposal=proposal.id, reason="x" * length
            ).status
            == status
        )
    assert desk.ask(CLERK, "submit rules", file=file).status == "changed"
    for user, positions, people in (
        (READER, range(99), [["Sato"]]),
        (READER, [], []),
        (RIVALS_CLERK, range(99), []),
    ):
        notes = desk.ask(user, "read rule notes", positions=positions).more
        assert [note["people"] for note in notes.values()] == people


def test_two_people_at_each_firm_sign_within_its_mandate(desk):
    desk.announce_releases()
    for firm in (BROKER, INVESTOR):
        bounds = parse_bounds(["JPY=1"], future_tariffs=False)
        desk.publish_act(build_statement(GrantMandate, identity_of(firm), desk.network, 1, bounds=bounds))
    within, beyond = (canonical_bytes(desk.draft_rules(**tolerate(yen))).decode() for yen in (1, 50))
    for user, document, status in (
        (CLERK, beyond, "changed"),
        (CLERK, "{}", "changed"),
        (RIVALS_CLERK, within, "forbidden"),
    ):
        assert desk.ask(user, "sign rules", document=document).status == status

    [rejected] = {desk.ask(CLERK, "sign rules", document=within).more["id"] for _ in range(2)}
    for user, approves, status in (
        (CLERK, True, "forbidden"),
        (APPROVER, False, "done"),
        (APPROVER, True, "changed"),
    ):
        assert desk.ask(user, "answer rules", id=rejected, approve=approves).status == status

    for clerk, approver, status in (
        (CLERK, APPROVER, "proposed"),
        (BROKERS_CLERK, person("kato", BROKER, "approve"), "done"),
    ):
        signature = desk.ask(clerk, "sign rules", document=within).more["id"]
        assert desk.ask(approver, "answer rules", id=signature, approve=True).status == status
