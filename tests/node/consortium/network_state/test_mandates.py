"""A signature by staff counts only within the firm's mandate, against the rules that it really replaces."""

import json
from datetime import date, timedelta

import pytest
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, SERVED, founded, identity_of

from canonical.rules import Rules
from node.consortium.network.act import AgreeRules, InstalledContracts, Revoke, decode_act, encode_act
from node.consortium.network.act_mandates import DeclineRules, GrantMandate, SignByMandate
from node.consortium.network_state.rules_history import LATEST, RulesUnavailableError
from node.consortium.network_state.state import ActRejectedError, NetworkState
from node.core.rules.document import RulesDocument
from node.core.rules.mandate import MandateBounds, MandateError, measure_changes, parse_bounds
from node.operations.governance.statements import build_statement

TODAY, WEEK = date(2026, 11, 20), timedelta(days=7)
SIDES = (BROKER, INVESTOR)
GENERAL = {"code": "MNMX", "below": "100", "above": "100"}


def bounds(text: str) -> MandateBounds:
    return parse_bounds(text.replace("tariffs", "").split(), future_tariffs="tariffs" in text)


def within(limit: str, **more) -> dict:
    listed = [{"currency": "USD", "below": limit, "above": limit}]
    return {"code": "MNMX", "below": "0", "above": "0", "by_currency": listed, **more}


def rules(rate: str = "", currency: str = "USD", agreeing: dict | None = None, **fund) -> Rules:
    tariff = {"commission": {"tariffs": [{"currency": currency, "bands": [{"rate": rate}]}]}} if rate else {}
    return Rules.model_validate_json(
        json.dumps({"compare": {"fund": fund}, "agreeing": agreeing or {}, **tariff})
    )


class _Ledger:
    """The states of a node that reads the rules, and of one that cannot. They must judge each act alike."""

    def __init__(self, until: date | None = None) -> None:
        self.network, self.position, self.day = founded(SERVED, until=until), 0, TODAY
        self.reader, self.outsider = NetworkState(self.network), NetworkState(self.network)
        for sp in SERVED:
            self.apply(sp, InstalledContracts(contracts=(f"matching/8:{'0' * 64}",)))
        self.agree_by_keys(Rules(), TODAY - 9 * WEEK)

    def apply(self, sp: str, act) -> bool | str:
        self.position += 1
        outcomes = set()
        for state in (self.reader, self.outsider):
            try:
                outcomes.add(state.apply(sp, decode_act(encode_act(act)), self.position, self.day))
            except ActRejectedError as error:
                outcomes.add(str(error))
        assert self.reader.digest() == self.outsider.digest()
        [outcome] = outcomes
        return outcome

    def state(self, kind, lei: str, **fields) -> bool | str:
        number = self.reader.next_number(lei)
        return self.apply("sp3", build_statement(kind, identity_of(lei), self.network, number, **fields))

    def grant(self, text: str) -> bool | str:
        return self.state(GrantMandate, BROKER, bounds=bounds(text))

    def draft(self, new: Rules, start: date = TODAY - WEEK) -> dict:
        self.position += 1
        head = {"broker": BROKER, "investor": INVESTOR, "from_trade_date": start}
        head["version"], name = self.reader.agreed.next_version(*SIDES), f"{self.position:064x}"
        self.reader.agreed.add_document(name, RulesDocument(rules=new, **head))
        return {**head, "document": name}

    def sign(self, draft: dict, uses: str, sp: str = "sp1") -> bool | str:
        return self.apply(sp, SignByMandate(institution=BROKER, note="0" * 64, uses=bounds(uses), **draft))

    def agree_by_keys(self, new: Rules, start: date) -> None:
        draft = self.draft(new, start)
        assert [self.state(AgreeRules, lei, **draft) for lei in SIDES] == [False, True]

    def agree_by_staff(self, new: Rules, uses: str, start: date = TODAY - WEEK) -> None:
        draft = self.draft(new, start)
        assert [self.sign(draft, uses), self.state(AgreeRules, INVESTOR, **draft)] == [False, True]

    def in_force(self, day: date = TODAY) -> Rules:
        """Return a day's rules. A node that gets the documents late, the last first, must have the same."""
        late = self.outsider.copy()
        for name, document in reversed(self.reader.agreed.known(frozenset()).items()):
            late.agreed.list_void(SIDES)
            late.agreed.add_document(name, document)
        found = self.reader.rules_for(*SIDES, day)
        assert late.rules_versions(*SIDES, LATEST).on(day) == found
        return found


@pytest.fixture
def ledger() -> _Ledger:
    return _Ledger()


@pytest.mark.parametrize(
    ("mandate", "uses", "sp", "reason"),
    [
        ("", "USD=0.01", "sp1", "no mandate"),
        ("", "", "sp1", "no mandate"),
        ("USD=0.05", "USD=0.06", "sp1", "above the bound"),
        ("USD=0.05", "EUR=0.01", "sp1", "no tolerance in EUR"),
        ("USD=0.05", "USD=0.01", "sp2", "does not act for"),
        ("tariffs", "tariffs", "sp1", "today's or earlier"),
    ],
)
def test_every_node_rejects_a_signature_outside_the_mandate(ledger, mandate, uses, sp, reason):
    if mandate:
        ledger.grant(mandate)
    assert reason in ledger.sign(ledger.draft(rules(), TODAY), uses, sp)
    assert not ledger.reader.pending


def test_steps_do_not_add_up_and_an_understated_version_never_applies(ledger):
    ledger.grant("USD=0.05")
    ledger.agree_by_staff(rules(net=within("0.05")), "USD=0.05")
    ledger.agree_by_staff(rules(net=within("0.1")), "USD=0.05")
    ledger.agree_by_staff(rules(net=within("0.09")), "USD=0")  # narrower only than the void version
    assert ledger.in_force() == rules(net=within("0.05"))
    assert list(ledger.reader.agreed.list_void(SIDES)) == [4, 5]
    ledger.agree_by_staff(rules(), "USD=0")
    assert ledger.in_force() == rules()


def test_a_node_without_the_replaced_rules_does_not_trust_the_signature(ledger):
    ledger.grant("USD=0.05")
    ledger.agree_by_staff(rules(net=within("9")), "USD=0.05")
    ledger.outsider.agreed.add_document(*ledger.reader.agreed.known(frozenset()).popitem())
    with pytest.raises(RulesUnavailableError):
        ledger.outsider.rules_for(*SIDES, TODAY)


def test_staff_cannot_backdate_a_tariff_or_undo_a_later_version(ledger):
    later, cured = rules("0.001", agreeing={"trust_bank_affirms": True}), rules("0.001", net=within("0.01"))
    ledger.grant("USD=0.05 tariffs")
    ledger.agree_by_keys(rules("0.001"), TODAY)
    ledger.agree_by_keys(later, TODAY + 2 * WEEK)
    ledger.agree_by_staff(cured, "USD=0.01", TODAY - WEEK)
    ledger.agree_by_staff(rules("0.002"), "tariffs", TODAY + WEEK)
    ledger.agree_by_staff(cured, "USD=0.01", TODAY)
    assert [ledger.in_force(TODAY + n * WEEK) for n in (-1, 0, 1, 2)] == [rules(), cured, cured, later]


def test_of_two_parallel_proposals_only_one_counts(ledger):
    ledger.grant("USD=0.05")
    assert ledger.sign(draft := ledger.draft(rules(net=within("0.01"))), "USD=0.01") is False
    ledger.agree_by_keys(rules("0.001"), TODAY)
    assert "the next one is 4" in ledger.state(AgreeRules, INVESTOR, **draft)


@pytest.mark.parametrize("change", ["", "USD=0.01", "provider"])
def test_a_revocation_ends_a_waiting_signature_and_leaves_agreed_rules(ledger, change):
    ledger.grant("USD=0.05")
    ledger.agree_by_staff(rules(net=within("0.02")), "USD=0.02")
    ledger.sign(draft := ledger.draft(rules(net=within("0.05"))), "USD=0.05")
    assert (ledger.state(Revoke, BROKER, sp="sp1") if change == "provider" else ledger.grant(change)) is True
    assert ledger.state(AgreeRules, INVESTOR, **draft) is False
    assert ledger.in_force() == rules(net=within("0.02"))


def test_a_tariff_needs_its_mandate_and_both_signatures_before_it_starts(ledger):
    draft = ledger.draft(rules("0.001"), TODAY + WEEK)
    ledger.grant("USD=1")
    assert "does not cover tariffs" in ledger.sign(draft, "tariffs")
    ledger.grant("tariffs")
    assert ledger.sign(draft, "tariffs") is False
    ledger.day += WEEK
    assert "today's or earlier" in ledger.state(AgreeRules, INVESTOR, **draft)


def test_only_the_counterparty_declines_and_only_once_all_members_can_read_it(ledger):
    ledger.state(AgreeRules, INVESTOR, **(draft := ledger.draft(rules())))
    refusals = {lei: DeclineRules(institution=lei, note="0" * 64, **draft) for lei in SIDES}
    assert "does not act for" in ledger.apply("sp3", refusals[BROKER])
    assert "no proposal" in ledger.apply("sp2", refusals[INVESTOR])
    ledger.apply("sp3", InstalledContracts(contracts=(f"matching/7:{'0' * 64}",)))
    for outcome in (ledger.apply("sp1", refusals[BROKER]), ledger.grant("USD=1"), ledger.sign(draft, "")):
        assert "sp3 runs a release" in outcome


@pytest.mark.parametrize(
    ("old", "new", "needed"),
    [
        (rules(), rules(net=within("0.02"), gross=within("0.01")), "USD=0.02"),
        (rules(net=within("9")), rules(net=within("5")), "USD=0"),
        (rules(net=within("9", holds="broker")), rules(), "USD=0"),
        (rules(net=within("9")), rules(net=within("9"), gross=within("1")), "USD=1"),
        (rules(net=within("9")), rules(net=within("9", holds="broker")), "USD=9"),
        (rules(net=within("0", **GENERAL)), rules(net=GENERAL), "USD=100"),
        (rules("0.001"), rules("0.002"), "tariffs"),
    ],
)
def test_a_change_needs_the_whole_of_each_limit_that_it_widens(old, new, needed):
    assert measure_changes([(old, new)]) == bounds(needed)


@pytest.mark.parametrize(
    ("old", "new"),
    [
        (rules(), rules(agreeing={"confirm_by_acceptance": True})),
        (rules("0.001"), rules("0.001", agreeing={"auto_affirm": True})),
        (rules(), rules(price=within("0.01"))),
        (rules(), rules(net="NUFM")),
        (rules(), rules(net={"code": "PTOL", "percent": "1"})),
        (rules(), rules(net=GENERAL)),
        (rules(), rules(net=within("0.01", holds="calculation"))),
        (rules(net=GENERAL), rules(net=GENERAL | {"holds": "broker"})),
        (rules(net="NUFM"), rules(net="NUFM", gross=within("0.01", holds="broker"))),
        (rules("0.001"), rules()),
        (rules("0.001", "JPY", net=GENERAL), rules("0.001", "USD", net=GENERAL)),
    ],
)
def test_all_else_needs_the_key(old, new):
    with pytest.raises(MandateError):
        measure_changes([(old, new)])


@pytest.mark.parametrize("text", ["USD", "0.05", "USD=-1", "USD=NaN", "ABC=1", "USD=1 usd=2"])
def test_an_unclear_bound_is_rejected(text):
    with pytest.raises(MandateError, match="is not a bound"):
        bounds(text)


@pytest.mark.parametrize(("days_later", "outcome"), [(0, False), (1, "sp2 does not act for the firm")])
def test_a_provider_signs_until_the_last_day_of_its_delegation(days_later, outcome):
    ledger = _Ledger(until=TODAY)
    ledger.state(GrantMandate, INVESTOR, bounds=bounds("USD=1"))
    ledger.day += timedelta(days=days_later)
    act = SignByMandate(institution=INVESTOR, note="0" * 64, uses=bounds("USD=1"), **ledger.draft(rules()))
    assert ledger.apply("sp2", act) == outcome


@pytest.mark.parametrize(
    ("firm", "reason"), [(RIVAL, "only the two firms"), ("5493001KJTIIGC8Y1R12", "does not act for")]
)
def test_no_other_firm_decides_on_a_relationships_rules(ledger, firm, reason):
    ledger.state(AgreeRules, INVESTOR, **(draft := ledger.draft(rules())))
    provider = next(sp for sp, firms in SERVED.items() if RIVAL in firms)
    assert reason in ledger.apply(provider, DeclineRules(institution=firm, note="0" * 64, **draft))


@pytest.mark.parametrize(
    ("before", "after", "is_accepted"), [("USD=1", "", True), ("USD=1", "USD=2", False), ("", "", False)]
)
def test_beside_an_earlier_release_a_mandate_can_only_be_revoked(ledger, before, after, is_accepted):
    if before:
        ledger.grant(before)
    ledger.apply("sp3", InstalledContracts(contracts=(f"matching/7:{'0' * 64}",)))
    assert (ledger.grant(after) is True) == is_accepted


def test_a_wider_mandate_keeps_a_waiting_signature(ledger):
    ledger.grant("USD=0.05")
    ledger.sign(draft := ledger.draft(rules(net=within("0.05"))), "USD=0.05")
    ledger.grant("USD=1")
    assert ledger.state(AgreeRules, INVESTOR, **draft) is True
