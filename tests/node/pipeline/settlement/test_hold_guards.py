"""The parties for which an instruction is held, and the holds that are never released. No node runs."""

from contextlib import closing
from dataclasses import replace

import pytest
from instruction_samples import instruction
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL

from canonical.message import Role
from canonical.release.finding import LATE_RELEASE, Supplier, build_finding
from canonical.release.parties import Recipient, check_annotations, check_receiver
from canonical.settlement.annotations import Annotation, AnnotationKind, StatedAnnotation
from canonical.settlement.instruction import Movement
from canonical.settlement.participants import build_side
from canonical.settlement.quantity_type import KindDoubt
from node.core.store.store import open_store
from node.pipeline.settlement.records.holds import HoldReason, InstructionHold, awaits_release, record_hold
from node.pipeline.settlement.records.quarantine import Quarantine, check_quarantine, store_quarantine

PURCHASE = instruction(Movement.RECEIVE)  # of the manager ASMGJPJT, whose custodian is CUSTDEFF
BANK = {"bic": "CUSTDEFF"}
OWN, OTHER = Role.INVESTOR, Role.BROKER


@pytest.fixture(scope="module")
def connection(tmp_path_factory):
    with closing(open_store(tmp_path_factory.mktemp("holds") / "store.db")) as store:
        yield store


def side(text: str):
    return build_side(dict(word.split("=") for word in text.split())) if text else None


@pytest.mark.parametrize(
    ("own", "recipient", "has_ssis", "code"),
    [
        ("agent=CUSTDEFF123 account=A1", BANK, True, ""),
        ("agent=CUSTDEFF", BANK, True, "no_ssi"),
        ("agent=CUSTDEFF", BANK | {"knows_account": True}, True, ""),
        ("agent=CUSTDEFF", {}, True, ""),
        ("agent=ELSEDEFF", BANK, True, "other_custodian"),
        ("agent=ELSEDEFF account=A1", BANK | {"is_fixed": True}, True, ""),
        ("agent=ASMGJPJT account=A1", BANK, True, ""),
        ("agent=ASMGJPJT", {}, True, "no_receiver"),
        ("participant=DAKV/1234", {}, True, "no_receiver"),
        ("account=A1", {}, True, "no_ssi"),
        ("", {}, False, "no_ssi"),
        ("", BANK, False, "no_ssi"),
        ("", BANK | {"knows_account": True}, True, ""),
        ("", {"needs_bic": False}, True, "no_ssi"),
        ("", {"needs_bic": False}, False, ""),
        ("agent=LOCLDEFF custodian=CUSTDEFF account=A1", BANK, True, ""),
        ("agent=LOCLDEFF custodian=CUSTDEFF custodian_account=A1", BANK, True, "no_ssi"),
        ("agent=LOCLDEFF custodian=ASMGJPJT account=A1", BANK, True, "unread_party"),
        ("agent=CUSTDEFF owner=ASMGJPJT", {}, True, ""),
        ("agent=CUSTDEFF agent_account=A1", {}, True, ""),
        ("agent=LOCLDEFF owner=CUSTDEFF", {}, True, "no_receiver"),
        ("agent=LOCLDEFF owner=CUSTDEFF", BANK | {"is_fixed": True}, True, "no_ssi"),
        ("agent=CUSTDEFF owner=CUSTDEFF account=A1", BANK, True, ""),
        ("agent=CUSTDEFF owner=FUNDDEFF account=A1", BANK, True, ""),
    ],
)
def test_an_instruction_goes_to_the_bank_that_keeps_the_account(own, recipient, has_ssis, code):
    new = replace(PURCHASE, own=side(own))
    findings = check_receiver(new, Recipient("custodian", **recipient), has_ssis=has_ssis)
    assert [finding.code for finding in findings] == code.split()


@pytest.mark.parametrize(
    ("kind", "value", "author", "about", "changes", "code"),
    [
        ("condition", "NPAR", OTHER, None, {}, "condition"),
        ("own_condition", "N", OWN, OWN, {}, "own_condition"),
        ("own_condition", "N", OTHER, OWN, {}, ""),
        ("own_condition", "N", OWN, OTHER, {}, ""),
        ("chain", "GLOBDEFF", OTHER, OTHER, {"other": side("agent=AGNTDEFF custodian=GLOBDEFF")}, ""),
        ("chain", "ELSEDEFF", OTHER, OTHER, {"other": side("agent=AGNTDEFF custodian=GLOBDEFF")}, "chain"),
        ("chain", "AGNTDEFF", OTHER, OTHER, {}, "chain"),
        ("chain", "AGNTDEFF", OTHER, OTHER, {"other": None}, "chain"),
        ("chain", "ELSEDEFF", OWN, OWN, {}, ""),
        ("custodian", "CUSTDEFF", OWN, OWN, {}, ""),
        ("custodian", "CUSTDEFF", OWN, OWN, {"own": side("agent=CUSTDEFF")}, "no_ssi"),
        ("custodian", "CUSTDEFF", OWN, OWN, {"own": None}, "no_ssi"),
        ("custodian", "ELSEDEFF", OWN, OWN, {}, "unread_party"),
        ("detail", "DE1", OTHER, OTHER, {}, ""),
        ("detail", "DE1", OWN, OWN, {}, "unread_party"),
        ("detail", "DE7788990", OTHER, OTHER, {}, "unread_party"),
        ("detail", "DE2", OTHER, OTHER, {"other": None}, ""),
        ("detail", "DAKVDEFF", OTHER, None, {"own_place": "CEDELULL"}, ""),
        ("detail", "DE", OTHER, None, {}, ""),
        ("detail", "MGTCBEBE", OTHER, None, {}, "unread_party"),
        ("detail", "MGTCBEBE", OTHER, None, {"place": None}, ""),
        ("overflow", "1", OTHER, None, {}, "unread_details"),
    ],
)
def test_an_instruction_lacks_nothing_that_was_stated(kind, value, author, about, changes, code):
    stated = StatedAnnotation(author, Annotation(AnnotationKind(kind), "field", value, about))
    findings = check_annotations(replace(PURCHASE, **changes), [stated])
    assert [finding.code for finding in findings] == code.split()


def unproven(*codes: str) -> InstructionHold:
    return InstructionHold(
        HoldReason.UNPROVEN, findings=tuple(build_finding(code, Supplier.BOTH) for code in codes)
    )


DOUBT = InstructionHold(HoldReason.KIND_IN_DOUBT, (KindDoubt.PRICE.value,))


@pytest.mark.parametrize(
    ("hold", "is_own", "may_leave"),
    [
        (unproven("record"), True, True),
        (unproven("record"), False, False),
        (unproven("record").expire(), True, False),
        (DOUBT, True, True),
        (DOUBT.expire(), True, False),
        (InstructionHold(HoldReason.NO_CUSTODIAN), True, True),
        (InstructionHold(HoldReason.DISMISSED), True, False),
    ],
)
def test_a_final_hold_or_another_providers_is_never_released(connection, hold, is_own, may_leave):
    record_hold(connection, INVESTOR, "Y1", hold, is_own=is_own)
    assert awaits_release(connection, "Y1") is may_leave


@pytest.mark.parametrize(
    ("codes", "can_expire", "remedy"),
    [
        ((), True, "other"),
        (("no_ssi",), True, "details"),
        (("no_ssi", "record"), True, "other"),
        ((LATE_RELEASE,), False, None),
        ((LATE_RELEASE, "no_ssi"), False, "details"),
    ],
)
def test_the_end_of_a_hold_depends_on_all_its_findings(codes, can_expire, remedy):
    hold = unproven(*codes)
    assert (hold.can_expire, hold.remedy) == (can_expire, remedy)


@pytest.mark.parametrize(
    ("state", "is_held"),
    [
        ({}, False),
        ({"ssis": (INVESTOR,)}, True),
        ({"ssis": (BROKER,)}, True),
        ({"ssis": (RIVAL,)}, False),
        ({"compared": ("first",)}, True),
        ({"compared": (), "has_ended": True}, False),
    ],
)
def test_a_quarantine_holds_until_both_firms_and_all_custodians_are_confirmed(connection, state, is_held):
    confirmed = {"since": None, "ssis": (), "users": (), "sp": "sp1", "compared": ("first", "second")}
    store_quarantine(connection, Quarantine(**confirmed | state))
    assert (check_quarantine(connection, PURCHASE, ["first", "second"]) is not None) is is_held
