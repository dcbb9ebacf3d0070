"""Instructions and cancellations that this node holds back from custodians, each with its reason.

Each hold is also on the ledger (`dispatch_record`). Only a holder releases it, and tells the other providers
if it withdraws it instead (`withdraw_unsent`). This module alone writes the table `hold`. Match workers
cannot write it, so a reload cannot race with a worker.
"""

import json
import sqlite3
from collections.abc import Collection, Mapping
from datetime import date
from functools import lru_cache
from typing import Final, NamedTuple

from adapters.messages import CodedText
from canonical.base import Term
from canonical.encoding import canonical_bytes
from canonical.release.finding import (
    LATE_RELEASE,
    Finding,
    Supplier,
    build_finding,
)
from canonical.settlement.answer import CustodianAnswer, CustodianStatus, Reason, Stage
from canonical.settlement.identifiers import cancellation_reference, released_instruction
from canonical.settlement.instruction import Function
from canonical.settlement.quantity_type import KindDoubt
from node.consortium.network.network_file import Network
from node.core.store.alarms import sync_alarms
from node.core.store.due_marks import DueWork, Task, build_condition
from node.core.store.instruction_table import touch_instructions
from node.core.store.statements import declare
from node.core.store.store import fetch_all, read_setting, save_setting
from node.pipeline.publishing.outbox import queue_custodian
from node.pipeline.settlement.records.instructing_range import load_instructing_range
from node.pipeline.settlement.records.notes import CustodianResponseNote

_FILE_ALARM: Final = "custodian missing/"
_KIND_ALARM: Final = "kind of security/"
_CHECK_ALARM: Final = "release check/"
_HELD: Final = "held/"  # a setting that outlasts the hold of a reference; the value is a HoldRemedy
WAS_HELD: Final = f"EXISTS (SELECT 1 FROM setting WHERE name = '{_HELD}' || instruction.reference)"  # noqa: S608 - a constant
"""SQL condition on a row of `instruction`."""
_LACKS_SSI: Final = ("release_no_ssi", "release_undisclosed", "release_guest_ssi")


class HoldReason(Term):
    """The reason why a message to a custodian is held back."""

    NO_CUSTODIAN = "no_custodian"  # no client's file here names the fund
    KIND_IN_DOUBT = "kind_in_doubt"
    UNPROVEN = "unproven"  # the release check has findings
    OVERDUE = "overdue"  # it had findings, or no sender, until after its settlement date
    UNWRITABLE = "unwritable"  # writing it, or reading it back, has failed
    DISMISSED = "dismissed"  # by the operator or the firm: it is instructed manually
    BEHIND_INSTRUCTION = "behind_instruction"  # a cancellation or release: see `in_transit`


class HoldRemedy(Term):
    """The kind of work that ends a hold."""

    DETAILS = "details"  # an SSI must be added or completed
    OTHER = "other"


class InstructionHold(NamedTuple):
    """The reason why an instruction is held. details: the doubt, or the fields that cannot be encoded."""

    reason: HoldReason
    details: tuple[str, ...] = ()
    findings: tuple[Finding, ...] = ()

    @property
    def depends_on_trade(self) -> bool:
        """Whether a later result of the trade can end the hold without changing the instruction."""
        return self.reason in (HoldReason.KIND_IN_DOUBT, HoldReason.UNPROVEN)

    @property
    def is_final(self) -> bool:
        """Whether the message is never released, as it may have been instructed manually."""
        return self.reason in (HoldReason.DISMISSED, HoldReason.OVERDUE) or self.doubt is KindDoubt.OVERDUE

    @property
    def remedy(self) -> HoldRemedy | None:
        """The work that ends the hold; None if it only waits for another message or for an answer."""
        faults = [one for one in self.findings if not one.is_wait]
        if self.reason is HoldReason.BEHIND_INSTRUCTION or (self.findings and not faults):
            return None
        if faults and all(
            one.text_code in _LACKS_SSI or get_need(one) not in (None, "venue") for one in faults
        ):
            return HoldRemedy.DETAILS
        return HoldRemedy.OTHER

    @property
    def can_expire(self) -> bool:
        """Whether it is final after the settlement date. A late release asks the firm instead."""
        return all(one.code != LATE_RELEASE for one in self.findings)

    def expire(self) -> "InstructionHold":
        """Return the hold that follows this one after the settlement date, and is never released.

        By then the firm may have settled by hand. For example, an instruction that was due on Tuesday is not
        sent when its security is imported on Friday.
        """
        if self.doubt is not None:
            return InstructionHold(HoldReason.KIND_IN_DOUBT, (KindDoubt.OVERDUE.value,))
        return InstructionHold(HoldReason.OVERDUE, findings=self.findings)

    def list_findings(self) -> tuple[Finding, ...]:
        """List the findings to show, beginning with the one whose remedy applies."""
        if self.reason is HoldReason.DISMISSED:
            return ()  # nothing is left to remedy
        if self.reason is HoldReason.OVERDUE and not any(one.is_manual for one in self.findings):
            return (build_finding("overdue", Supplier.OPERATOR), *self.findings)
        return self.findings

    @property
    def known_as(self) -> str | None:
        """The reference under which the custodian has a dismissed instruction, from a lost ledger."""
        return self.details[0] if self.reason is HoldReason.DISMISSED and self.details else None

    @property
    def doubt(self) -> KindDoubt | None:
        """The doubt about the kind of security, if that is the reason for the hold."""
        return KindDoubt(self.details[0]) if self.reason is HoldReason.KIND_IN_DOUBT else None


UNRECORDED: Final = InstructionHold(HoldReason.NO_CUSTODIAN, ("unrecorded",))
"""The hold of a message that a release without dispatch records may have sent, with other files."""
BEHIND_INSTRUCTION: Final = InstructionHold(HoldReason.BEHIND_INSTRUCTION)
BY_HAND: Final = InstructionHold(
    HoldReason.DISMISSED, findings=(build_finding(LATE_RELEASE, Supplier.OPERATOR),)
)
"""The hold of an instruction whose firm has said that it instructed the trade itself."""
OVERDUE_IN_QUEUE: Final = "it was never sent, and its link was down until after its settlement date"
"""The reason in a withdrawal after which the firm is asked about a late trade. Stores have this text."""

HOLD: Final = f"""IIF(instr(instruction.dispatched, '{Function.NEW}'), NULL, COALESCE(
    (SELECT hold.hold FROM hold WHERE hold.reference = instruction.reference),
    (SELECT '{HoldReason.UNWRITABLE}' FROM unwritten
        WHERE id >= instruction.reference AND id < instruction.reference || '.')
))"""  # noqa: S608 - constants
"""SQL for the hold of a row of `instruction`, for `parse_hold`. Earlier releases have filled `unwritten`.

A dispatched instruction has no hold: it may be live, so it must be cancelled and cannot be withdrawn.
"""

_ACCOUNTS = """
    SELECT DISTINCT substr(account, instr(account, ':') + 1), recipients FROM json_each(?)
    CROSS JOIN main.instruction ON reference = value OR taken_back = value
"""
_UNASSIGNED = f"""
    SELECT reference, hold.institution, hold FROM hold LEFT JOIN main.instruction USING (reference)
    WHERE awaits_release AND hold GLOB '{HoldReason.NO_CUSTODIAN}*'
    AND NOT {build_condition("hold.institution", Task.RELEASE, "trade")}
    AND NOT {build_condition("hold.institution", Task.RELEASE_MESSAGE, "reference")}
"""  # noqa: S608 - constants
"""The messages for which no file fits. One that awaits its turn after a reload may have a file by now."""
_INSTRUCTING_FIRMS = "SELECT institution FROM spoke JOIN instructing USING (institution) WHERE sp = ?"


def get_need(finding: Finding) -> str | None:
    """Return the need of a settlement profile that a finding reports as unmet, if it reports one."""
    return dict(finding.values).get("need")


@lru_cache(maxsize=4096)
def parse_hold(text: str) -> InstructionHold:
    """Parse a stored hold: a line with reason and details, then a line for each finding."""
    head, *findings = text.split("\n")
    reason, *details = head.split()
    return InstructionHold(
        HoldReason(reason), tuple(details), tuple(map(Finding.model_validate_json, findings))
    )


def format_hold(hold: InstructionHold) -> str:
    """Write a hold for `parse_hold`."""
    head = " ".join((hold.reason.value, *hold.details))
    return "\n".join((head, *(one.model_dump_json() for one in hold.findings)))


def find_hold(connection: sqlite3.Connection, reference: str) -> InstructionHold | None:
    """Return the hold of the message with this reference, if any."""
    rows = fetch_all(connection, "SELECT hold FROM hold WHERE reference = ?", reference)
    return parse_hold(rows[0][0]) if rows else None


def record_hold(
    connection: sqlite3.Connection, lei: str, reference: str, hold: InstructionHold, *, is_own: bool = True
) -> None:
    """Store a hold on a custodian message, which awaits release unless it is final or another provider's."""
    query = """INSERT INTO hold (reference, institution, hold, awaits_release) VALUES (?1, ?2, ?3, ?4)
        ON CONFLICT (reference) DO UPDATE SET institution = ?2, hold = ?3, awaits_release = ?4,
        basis = NULL"""
    connection.execute(query, (reference, lei, format_hold(hold), is_own and not hold.is_final))
    if hold.remedy is not None:
        save_setting(connection, f"{_HELD}{reference}", hold.remedy.value)
    touch_instructions(connection, (reference,))


def find_past_remedy(connection: sqlite3.Connection, reference: str) -> HoldRemedy | None:
    """Return the work that a message's hold needed, even if the hold has ended."""
    text = read_setting(connection, f"{_HELD}{reference}")
    return HoldRemedy(text) if text is not None else None


def clear_hold(connection: sqlite3.Connection, reference: str) -> None:
    """End a hold: the message was sent, or is not wanted any more."""
    connection.execute("DELETE FROM hold WHERE reference = ?", (reference,))
    touch_instructions(connection, (reference,))


def withdraw_unsent(connection: sqlite3.Connection, lei: str, reference: str) -> None:
    """Record for all of an institution's providers that a never-sent instruction is cancelled."""
    answer = build_withdrawal(reference)
    queue_custodian(connection, lei, canonical_bytes(CustodianResponseNote(answer=answer)))
    for name in (reference, answer.about):
        clear_hold(connection, name)


def build_withdrawal(reference: str, reason: str = "it was never sent") -> CustodianAnswer:
    """Build the response with which a provider itself cancels an instruction that has not left."""
    cancellation = cancellation_reference(reference)
    status = CustodianStatus(stage=Stage.CANCELLED, reasons=(Reason(text=reason),))
    return CustodianAnswer(reference=name_withdrawal(cancellation), about=cancellation, statuses=(status,))


def name_withdrawal(cancellation: str) -> str:
    """Return the reference of the response with which a provider itself confirms a cancellation."""
    return f"W{cancellation[1:]}"


def is_withdrawn(connection: sqlite3.Connection, lei: str, cancellation: str) -> bool:
    """Return whether the ledger has cancelled an instruction as never sent."""
    query = "SELECT 1 FROM custodian_answer WHERE institution = ? AND about = ? AND reference = ?"
    return bool(fetch_all(connection, query, lei, cancellation, name_withdrawal(cancellation)))


def awaits_release(connection: sqlite3.Connection, reference: str) -> bool:
    """Return whether the custodian message with this reference is held and awaits release."""
    return bool(fetch_all(connection, "SELECT 1 FROM hold WHERE reference = ? AND awaits_release", reference))


def list_held_messages(
    connection: sqlite3.Connection, reason: str = ""
) -> list[tuple[str, str, InstructionHold]]:
    """List reference, institution and hold of the messages that await release, in order. reason: only it."""
    query = (
        "SELECT reference, institution, hold FROM hold WHERE awaits_release AND hold GLOB ? ORDER BY rowid"
    )
    rows = fetch_all(connection, query, f"{reason}*")
    return [(reference, lei, parse_hold(text)) for reference, lei, text in rows]


def list_releases(connection: sqlite3.Connection, lei: str = "", reason: str = "") -> list[DueWork]:
    """List the work that retries the held messages, in order: all, or those of one firm and reason."""
    query = """SELECT hold.institution, trade, reference
        FROM hold LEFT JOIN main.instruction USING (reference)
        WHERE awaits_release AND ? IN ('', hold.institution) AND hold GLOB ?
        GROUP BY hold.institution, IFNULL(trade, reference) ORDER BY MIN(hold.rowid)"""
    return [
        DueWork(firm, Task.RELEASE, trade) if trade else DueWork(firm, Task.RELEASE_MESSAGE, reference)
        for firm, trade, reference in fetch_all(connection, declare(query, "instruction"), lei, f"{reason}*")
    ]


def list_held_in_trade(connection: sqlite3.Connection, lei: str, trade: str) -> list[str]:
    """List a firm's instructions for a trade that await release, in order."""
    query = """SELECT reference FROM main.instruction CROSS JOIN hold USING (reference)
        WHERE instruction.institution = ? AND trade = ? AND awaits_release ORDER BY hold.rowid"""
    return [reference for (reference,) in fetch_all(connection, declare(query, "instruction"), lei, trade)]


def list_lacking_needs(connection: sqlite3.Connection) -> list[tuple[str, str]]:
    """List firm and trade of the instructions that are held for a need of their settlement profile."""
    query = """SELECT DISTINCT hold.institution, trade, hold FROM hold
        CROSS JOIN main.instruction USING (reference) WHERE awaits_release AND instr(hold, 'need')"""
    rows = fetch_all(connection, declare(query, "instruction"))
    return [(lei, trade) for lei, trade, text in rows if any(map(get_need, parse_hold(text).findings))]


def list_undismissed(connection: sqlite3.Connection, lei: str) -> list[str]:
    """List an institution's held messages in order, also those that are never released, unless dismissed."""
    query = "SELECT reference FROM hold WHERE institution = ? AND hold NOT GLOB ? ORDER BY rowid"
    return [reference for (reference,) in fetch_all(connection, query, lei, f"{HoldReason.DISMISSED}*")]


def list_left_to_firm(connection: sqlite3.Connection, lei: str, since: date, only: str = "") -> list[str]:
    """List the trades, due from a day on, with an instruction that the operator has dismissed.

    only: a trade's id. A hold that says more, such as BY_HAND, means that the custodian has it already.
    """
    query = """SELECT DISTINCT trade FROM hold CROSS JOIN main.instruction USING (reference)
        WHERE hold.institution = ?1 AND hold = ?2 AND ?3 IN ('', trade) AND +standing = 'instructed'
        AND json_extract(expand(instruction), '$.terms.settlement_date') >= ?4"""
    values = lei, HoldReason.DISMISSED.value, only, since.isoformat()
    return [trade for (trade,) in fetch_all(connection, declare(query, "instruction"), *values)]


def list_bases(connection: sqlite3.Connection) -> list[tuple[str, str, InstructionHold, str | None]]:
    """List firm, trade, hold and basis of the instructions that await release from a finding."""
    query = f"""SELECT DISTINCT hold.institution, trade, hold, basis
        FROM hold CROSS JOIN instruction USING (reference)
        WHERE awaits_release AND hold GLOB '{HoldReason.UNPROVEN}*' AND basis IS NOT ''
        ORDER BY hold.rowid"""  # noqa: S608 - a constant
    rows = fetch_all(connection, declare(query, "instruction"))
    return [(lei, trade, parse_hold(text), basis) for lei, trade, text, basis in rows]


def set_basis(connection: sqlite3.Connection, reference: str, basis: str) -> None:
    """Store the digest of the facts on which a hold was decided."""
    connection.execute("UPDATE hold SET basis = ? WHERE reference = ?", (basis, reference))


def delete_destroyed(connection: sqlite3.Connection) -> None:
    """Delete the holds of the instructions at the positions in the table `gone`: findings have figures."""
    query = """SELECT reference FROM hold JOIN instruction USING (reference)
        WHERE position IN (SELECT position FROM gone)"""
    for (reference,) in fetch_all(connection, declare(query, "instruction")):
        clear_hold(connection, reference)


def raise_hold_alarms(
    connection: sqlite3.Connection, sp: str, network: Network, known: Collection[str]
) -> None:
    """Raise alarms for the holds that an operator can end, and end the alarms whose holds are over.

    Each institution gets at most one alarm of each kind. known: the institutions with a custodian here.
    """
    unassigned = dict[str, dict[str, InstructionHold]]()
    kind_in_doubt, unproven = set[str](), set[str]()
    # Only the operator can add a custodian's file, or a fund to it.
    for reference, lei, text in fetch_all(connection, declare(_UNASSIGNED, "instruction")):
        unassigned.setdefault(lei, {})[reference] = parse_hold(text)
    query = "SELECT DISTINCT institution, hold FROM hold WHERE awaits_release"
    for lei, text in fetch_all(connection, query):
        hold = parse_hold(text)
        # The operator can import a security's kind, but only the firm can correct a doubtful price.
        if hold.doubt is not None and hold.doubt is not KindDoubt.PRICE:
            kind_in_doubt.add(lei)
        # A wait is the firms' daily work, and a trade to instruct by hand may be right: neither is a fault.
        # Nor is a missing detail, which only the firms can supply.
        if not all(one.is_manual or one.is_wait or get_need(one) for one in hold.findings):
            unproven.add(lei)

    _raise_missing_custodian_alarms(connection, sp, network, known, unassigned)
    kind_alarms = {
        f"{_KIND_ALARM}{lei}": CodedText("alarm_security_kind", name=network.by_lei[lei].name)
        for lei in sorted(kind_in_doubt & network.by_lei.keys())
    }
    sync_alarms(connection, _KIND_ALARM, kind_alarms)
    check_alarms = {
        f"{_CHECK_ALARM}{lei}": CodedText("alarm_release_check", name=network.by_lei[lei].name)
        for lei in sorted(unproven & network.by_lei.keys())
    }
    sync_alarms(connection, _CHECK_ALARM, check_alarms)


def _raise_missing_custodian_alarms(
    connection: sqlite3.Connection,
    sp: str,
    network: Network,
    known: Collection[str],
    unassigned: Mapping[str, Mapping[str, InstructionHold]],
) -> None:
    """Raise an alarm for each institution that lacks a custodian here.

    known: the institutions with any custodian's file here. unassigned: the holds of the messages for which no
    file fits, by institution and reference.
    """
    # The provider that a firm last sent through issues its instructions. It needs the custodian's file before
    # anything is held, unless the firm has left it or has stopped instructing.
    instructing = set[str]()
    for (lei,) in fetch_all(connection, _INSTRUCTING_FIRMS, sp):
        if lei not in network.served_by(sp):
            continue
        span = load_instructing_range(connection, lei)
        if span is not None and span.until is None:
            instructing.add(lei)

    alarms = dict[str, CodedText]()
    # A firm without any custodian's file here needs the one that its other provider has.
    for lei in sorted(instructing.union(unassigned).difference(known)):
        alarms[f"{_FILE_ALARM}{lei}"] = CodedText("alarm_custodian_missing", name=network.by_lei[lei].name)
    # If the firm has some, the operator must learn which funds or banks they leave out.
    for lei in sorted(set(unassigned).intersection(known)):
        name = network.by_lei[lei].name
        alarms[f"{_FILE_ALARM}{lei}"] = _describe_missing(connection, name, unassigned[lei])
    sync_alarms(connection, _FILE_ALARM, alarms)


def _describe_missing(
    connection: sqlite3.Connection, name: str, held: Mapping[str, InstructionHold]
) -> CodedText:
    """Name the funds without a custodian, or else the removed clients that have their instructions.

    name: the institution's. held: the holds of its messages for which no file fits, by reference.
    """
    references = json.dumps([released_instruction(one) for one in held])
    unsent_funds, removed_clients = set[str](), set[str]()
    for fund, recipients in fetch_all(connection, declare(_ACCOUNTS, "instruction"), references):
        if recipients:
            # A cancellation or release must go to the bank that has the instruction, whose file is gone.
            removed_clients.update(json.loads(recipients))
        else:
            unsent_funds.add(fund)

    if not unsent_funds:
        return CodedText("alarm_custodian_removed", name=name, clients=", ".join(sorted(removed_clients)))
    funds = ", ".join(sorted(unsent_funds))
    # An earlier release may have sent a held instruction without a record, so its custodian is asked first.
    if UNRECORDED in held.values():
        return CodedText("alarm_custodian_unrecorded", name=name, funds=funds)
    return CodedText("alarm_custodian_missing_funds", name=name, funds=funds)
