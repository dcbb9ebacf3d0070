"""The roles that each request needs, and the actions that wait for a second person. No node runs."""

import pytest
from scenes.nodes.network_setup import BROKER, INVESTOR, SERVED, client, founded
from scenes.page.page_users import person

from node.consortium.setup.page_settings import Act, ApprovalSettings, PageSettings
from node.consortium.setup.settings import NodeSettings
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.trade_notes.user_action import UserActionKind
from node.reporting.inspection.rule_proposals import PendingSignature
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.action_handlers.approval_gate import PreparedAction, is_held, submit
from node.workflow.action_handlers.audit_records import build_user_action
from node.workflow.action_handlers.dispatcher import HANDLERS, ActionDispatcher
from node.workflow.action_handlers.late_answers import needs_second_person
from node.workflow.action_handlers.rule_signatures import may_answer
from node.workflow.trade_actions.effect import ActionEffect

NETWORK = founded(SERVED)
TRUST_BANK = build_client(client("mt", reads={"MT517": "MT517"}, drop_copy="agreed"), NETWORK, "SPSPJPJT")
ROLES = {"look", "act", "approve", "administer", "operate"}
NEEDED_ROLES = {
    "act": "act",
    "act on many": "act",
    "answer": "approve",
    "answer details": "approve",
    "answer guests": "approve",
    "assign": "act",
    "correct": "act",
    "decline rules": "act approve",
    "dismiss": "act",
    "list": "act",
    "propose details": "act",
    "propose fund": "act",
    "propose guests": "act",
    "propose table answers": "act",
    "read rule notes": "look act approve administer",
    "request rules": "act",
    "reset layout": "act",
    "sign rules": "act",
    "word": "act",
}
ARGUMENTS = {"trade": "T", "offer": "", "reason": "r", "change": "C", "approves": "Y"}
ARGUMENTS |= {"seen": 1, "figures": {}, "acts": {}}


def with_rules(*rules: dict) -> NodeSettings:
    approvals = tuple(ApprovalSettings(**{"institution": INVESTOR} | rule) for rule in rules)
    return NodeSettings.model_construct(page=PageSettings(port=8000, approvals=approvals))


def record(user, act: str = "accept"):
    return build_user_action(user, UserActionKind.ACTED, id="1", trade="T", position=1, offer="", act=act)


@pytest.mark.parametrize("name", NEEDED_ROLES)
async def test_other_roles_and_third_parties_are_refused_before_anything_is_read(name):
    colleague = person("sato", INVESTOR, *ROLES.difference(NEEDED_ROLES[name].split()))
    third_party = person("kato", INVESTOR, *ROLES, client=TRUST_BANK)
    operator = person("ito", "", *ROLES)
    handler, _ = HANDLERS[name]
    for user in (colleague, third_party, operator):
        assert (await handler(None, user, ARGUMENTS)).status == "forbidden"


async def test_a_user_of_one_client_answers_no_questions_about_another():
    user = person("sato", INVESTOR, "act", client=build_client(client("investor"), NETWORK, None))
    handler, _ = HANDLERS["propose table answers"]
    assert (await handler(None, user, {"client": "other"})).status == "forbidden"


@pytest.mark.parametrize(
    "name", [name for name in HANDLERS if name.startswith(("propose", "answer ")) or "rule" in name]
)
async def test_a_guests_user_changes_no_ssis_rules_or_users(tmp_path, name):
    dispatcher = ActionDispatcher(NodeSettings.model_construct(data_folder=tmp_path), NETWORK)
    assert (await dispatcher.handle_as(person("sato", "GUEST1", *ROLES), name, {})).status == "forbidden"


async def test_a_system_does_not_approve_settlement_details_even_among_other_actions():
    system = person("client oms", INVESTOR, "act")
    actions = [PreparedAction((), record(system, act), None) for act in (Act.ACCEPT, Act.APPROVE_DETAILS)]
    assert (await submit(None, system, actions)).status == "forbidden"


@pytest.mark.parametrize(
    ("rules", "is_needed"),
    [
        pytest.param([], False, id="no rule"),
        pytest.param([{}], True, id="a rule without acts"),
        pytest.param([{"acts": ["not_instructed"]}], True, id="a rule for the answer"),
        pytest.param([{"acts": ["cancel"]}], False, id="a rule for another action"),
        pytest.param([{"acts": ["cancel"]}, {"above": {"JPY": 9}}], True, id="one of two rules"),
        pytest.param([{"institution": BROKER}], False, id="another firm's rule"),
    ],
)
def test_the_advance_answer_needs_a_second_person(rules, is_needed):
    assert needs_second_person(with_rules(*rules), INVESTOR) is is_needed


@pytest.mark.parametrize(
    ("login", "rules", "amounts", "is_forced", "waits"),
    [
        pytest.param("sato", [], [{"JPY": 9}], False, False, id="no rule"),
        pytest.param("sato for GUEST1", [], [], False, True, id="a sponsor's user for a guest"),
        pytest.param("sato", [], [], True, True, id="an action that always needs two"),
        pytest.param("sato", [{"above": {"JPY": 9}}], [{"JPY": 1}], True, True, id="the same below a limit"),
        pytest.param("sato", [{"institution": BROKER}], [{"JPY": 9}], False, False, id="another firm's rule"),
        pytest.param("sato", [{"above": {"JPY": 9}}], [{"JPY": 8}], False, False, id="below the limit"),
        pytest.param(
            "sato", [{"above": {"JPY": 9}}], [{"JPY": 8}, {"JPY": 9}], False, True, id="one of two trades"
        ),
        pytest.param(
            "sato",
            [{"above": {"JPY": 9, "USD": 9}}],
            [{"JPY": 9, "USD": 1}],
            False,
            True,
            id="one of two currencies",
        ),
        pytest.param("sato", [{"above": {"JPY": 9}}], [{"USD": 1}], False, True, id="an unlisted currency"),
    ],
)
def test_an_action_waits_for_approval(login, rules, amounts, is_forced, waits):
    user = person(login, INVESTOR, "act")
    effects = tuple(ActionEffect(frozenset({Act.ACCEPT}), by_currency) for by_currency in amounts)
    action = PreparedAction((), record(user), None, effects, needs_approval=is_forced)
    assert is_held(StoreReader(with_rules(*rules), NETWORK, None, dict), user, action) is waits


@pytest.mark.parametrize(
    ("user", "may_approve", "may_reject"),
    [
        pytest.param(person("kato", INVESTOR, "approve"), True, True, id="an approver"),
        pytest.param(person("kato", INVESTOR, "act"), False, False, id="another clerk"),
        pytest.param(person("kato", INVESTOR, "approve", client=TRUST_BANK), False, False, id="a trust bank"),
        pytest.param(person("ken sato", INVESTOR, "act", "approve"), False, True, id="the author"),
        pytest.param(
            person("ken sato", INVESTOR, "approve"), False, False, id="the author, no longer a clerk"
        ),
        pytest.param(
            person("SATO.KEN", INVESTOR, "act", "approve"), False, True, id="the author's other login"
        ),
    ],
)
def test_who_answers_a_signature(user, may_approve, may_reject):
    pending = PendingSignature(record(person("ken sato", INVESTOR, "act")), None, None, None)
    assert may_answer(user, pending, approves=True) is may_approve
    assert may_answer(user, pending, approves=False) is may_reject
