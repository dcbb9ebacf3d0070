"""Instructions and cancellations that this node holds back from custodians, each with its reason.

A hold is local: the institution's other providers assume that the message was sent. So only the holder
releases it, and tells them on the ledger if it withdraws it instead (`withdraw_unsent`). Holds are rows of
`read_setting`, which match workers cannot write, so a reload cannot race with a worker.
A restore and a standby learn them from `hold_journal`.
"""

import sqlite3
from collections.abc import Collection
from typing import Final, NamedTuple

from adapters.messages import CodedText
from canonical.base import Term
from canonical.encoding import canonical_bytes
from canonical.release.finding import Finding, Supplier, build_finding
from canonical.settlement.answer import CustodianAnswer, CustodianStatus, Reason, Stage
from canonical.settlement.identifiers import cancellation_reference
from canonical.settlement.quantity_type import KindDoubt
from node.consortium.network.network_file import Network
from node.core.store.alarms import sync_alarms
from node.core.store.instruction_table import touch_instructions
from node.core.store.set_aside import WorkItem, WorkKind
from node.core.store.statements import declare
from node.core.store.store import drop_setting, fetch_all, read_setting, save_setting, settings_matching
from node.pipeline.publishing.outbox import queue_custodian
from node.pipeline.settlement.instructing_range import load_instructing_range
from node.pipeline.settlement.notes import CustodianResponseNote

_FILE_ALARM: Final = "custodian missing/"
_KIND_ALARM: Final = "kind of security/"
_CHECK_ALARM: Final = "release check/"
_WAITS: Final = "waits for a custodian/"  # its value is the institution
_REASON: Final = "hold reason/"  # none for a missing file, as earlier releases have stored it


class HoldReason(Term):
    """The reason why a message to a custodian is held back."""

    NO_CUSTODIAN = "no_custodian"  # no client's file here names the fund
    KIND_IN_DOUBT = "kind_in_doubt"
    UNPROVEN = "unproven"  # the release check has findings
    OVERDUE = "overdue"  # it had findings until after its settlement date
    UNWRITABLE = "unwritable"  # writing it, or reading it back, has failed
    DISMISSED = "dismissed"  # dismissed by the operator: it is instructed manually


class InstructionHold(NamedTuple):
    """The reason why an instruction is held. details: the doubt, or the fields that cannot be encoded."""

    reason: HoldReason
    details: tuple[str, ...] = ()
    findings: tuple[Finding, ...] = ()

    @property
    def depends_on_trade(self) -> bool:
        """Whether a later result of the trade can end the hold without changing the instruction."""
        return self.reason in (HoldReason.KIND_IN_DOUBT, HoldReason.UNPROVEN)

    def expire(self) -> "InstructionHold":
        """Return the hold that follows this one after the settlement date, and is never released."""
        if self.doubt is not None:
            return InstructionHold(HoldReason.KIND_IN_DOUBT, (KindDoubt.OVERDUE.value,))
        return InstructionHold(HoldReason.OVERDUE, findings=self.findings)

    def list_findings(self) -> tuple[Finding, ...]:
        """List the findings to show, beginning with the one whose remedy applies."""
        if self.reason is HoldReason.OVERDUE and not any(one.is_manual for one in self.findings):
            return (build_finding("overdue", Supplier.OPERATOR), *self.findings)
        return self.findings

    @property
    def doubt(self) -> KindDoubt | None:
        """The doubt about the kind of security, if that is the reason for the hold."""
        return KindDoubt(self.details[0]) if self.reason is HoldReason.KIND_IN_DOUBT else None


HOLD: Final = f"""COALESCE(
    (SELECT value FROM setting WHERE name = '{_REASON}' || instruction.reference),
    (SELECT '{HoldReason.NO_CUSTODIAN}' FROM setting WHERE name = '{_WAITS}' || instruction.reference),
    (SELECT '{HoldReason.UNWRITABLE}' FROM unwritten
        WHERE id >= instruction.reference AND id < instruction.reference || '.')
)"""  # noqa: S608 - constants
"""SQL for the hold of a row of `instruction`, for `parse_hold`. Earlier releases have filled `unwritten`."""

_WAITING = f"""
    SELECT substr(waits.name, ?1), waits.value, COALESCE((
        SELECT value FROM setting WHERE name = '{_REASON}' || substr(waits.name, ?1)
    ), '{HoldReason.NO_CUSTODIAN}') FROM setting AS waits WHERE waits.name GLOB ?2 ORDER BY waits.rowid
"""  # noqa: S608 - constants
_ACCOUNT = """
    SELECT substr(account, instr(account, ':') + 1) FROM instruction WHERE reference = ?1 OR taken_back = ?1
"""
_SPEAKING = "SELECT institution FROM spoke JOIN instructing USING (institution) WHERE sp = ?"


def parse_hold(text: str) -> InstructionHold:
    """Parse a stored hold: a line with reason and details, then a line for each finding."""
    head, *findings = text.split("\n")
    reason, *details = head.split()
    return InstructionHold(
        HoldReason(reason), tuple(details), tuple(map(Finding.model_validate_json, findings))
    )


def record_hold(connection: sqlite3.Connection, lei: str, reference: str, hold: InstructionHold) -> None:
    """Record a hold on a custodian message, which awaits release unless dismissed or overdue."""
    if hold.reason in (HoldReason.DISMISSED, HoldReason.OVERDUE) or hold.doubt is KindDoubt.OVERDUE:
        drop_setting(connection, f"{_WAITS}{reference}")
    else:
        save_setting(connection, f"{_WAITS}{reference}", lei)
    lines = (" ".join((hold.reason.value, *hold.details)), *(one.model_dump_json() for one in hold.findings))
    save_setting(connection, f"{_REASON}{reference}", "\n".join(lines))
    touch_instructions(connection, (reference,))


def clear_hold(connection: sqlite3.Connection, reference: str) -> None:
    """End a hold: the message was sent, or is not wanted any more."""
    for prefix in (_WAITS, _REASON):
        drop_setting(connection, f"{prefix}{reference}")
    touch_instructions(connection, (reference,))


def withdraw_unsent(connection: sqlite3.Connection, lei: str, reference: str) -> None:
    """Record for all of an institution's providers that a never-sent instruction is cancelled."""
    cancellation = cancellation_reference(reference)
    status = CustodianStatus(stage=Stage.CANCELLED, reasons=(Reason(text="it was never sent"),))
    answer = CustodianAnswer(reference=f"W{cancellation[1:]}", about=cancellation, statuses=(status,))
    queue_custodian(connection, lei, canonical_bytes(CustodianResponseNote(answer=answer)))
    for name in (reference, cancellation):
        clear_hold(connection, name)


def dismiss_hold(connection: sqlite3.Connection, item: WorkItem) -> None:
    """Mark a held instruction as dismissed by an operator, so that it is never released."""
    reference = item.key.rpartition("/")[2]
    if item.kind is WorkKind.INSTRUCTION and awaits_release(connection, reference):
        record_hold(connection, item.institution, reference, InstructionHold(HoldReason.DISMISSED))


def awaits_release(connection: sqlite3.Connection, reference: str) -> bool:
    """Return whether the custodian message with this reference is held and awaits release."""
    return read_setting(connection, f"{_WAITS}{reference}") is not None


def list_held_messages(connection: sqlite3.Connection) -> list[tuple[str, str, InstructionHold]]:
    """List reference, institution and hold of the custodian messages that await release, in order."""
    rows = fetch_all(connection, _WAITING, len(_WAITS) + 1, f"{_WAITS}*")
    return [(reference, lei, parse_hold(text)) for reference, lei, text in rows]


def read_hold_reasons(connection: sqlite3.Connection) -> dict[str, str]:
    """Return the stored reason of every hold, without its findings, by the message's reference."""
    stored = settings_matching(connection, f"{_REASON}*")
    return {name.removeprefix(_REASON): text.partition("\n")[0] for name, text in stored.items()}


def delete_destroyed(connection: sqlite3.Connection) -> None:
    """Delete the holds of the instructions at the positions in the table `gone`: findings have figures."""
    query = "SELECT reference FROM instruction WHERE position IN (SELECT position FROM gone)"
    statement = declare(query, "instruction")
    for reference in read_hold_reasons(connection).keys() & {
        row[0] for row in fetch_all(connection, statement)
    }:
        clear_hold(connection, reference)


def raise_hold_alarms(
    connection: sqlite3.Connection, sp: str, network: Network, known: Collection[str]
) -> None:
    """Raise alarms for the holds that an operator can end. known: the institutions with a custodian here."""
    waiting = list_held_messages(connection)
    unfiled = dict[str, set[str]]()
    for reference, lei, hold in waiting:
        if hold.reason is HoldReason.NO_CUSTODIAN:
            unfiled.setdefault(lei, set()).update(
                code for (code,) in fetch_all(connection, declare(_ACCOUNT, "instruction", text=1), reference)
            )
    _raise_missing_custodian_alarms(connection, sp, network, known, unfiled)
    unlisted = {lei for _, lei, hold in waiting if hold.doubt not in (None, KindDoubt.PRICE)}
    found = {
        f"{_KIND_ALARM}{lei}": CodedText("alarm_security_kind", name=network.by_lei[lei].name)
        for lei in sorted(unlisted & network.by_lei.keys())
    }
    sync_alarms(connection, _KIND_ALARM, found)
    unproven = {lei for _, lei, hold in waiting if not all(one.is_manual for one in hold.findings)}
    found = {
        f"{_CHECK_ALARM}{lei}": CodedText("alarm_release_check", name=network.by_lei[lei].name)
        for lei in sorted(unproven & network.by_lei.keys())
    }
    sync_alarms(connection, _CHECK_ALARM, found)


def _raise_missing_custodian_alarms(
    connection: sqlite3.Connection,
    sp: str,
    network: Network,
    known: Collection[str],
    unfiled: dict[str, set[str]],
) -> None:
    """Raise an alarm for each institution that lacks a custodian here. unfiled: its funds that wait."""
    speaking = {
        lei
        for (lei,) in fetch_all(connection, _SPEAKING, sp)
        if lei in network.served_by(sp)
        and (span := load_instructing_range(connection, lei))
        and span.until is None
    }
    found = {
        f"{_FILE_ALARM}{lei}": CodedText("alarm_custodian_missing", name=network.by_lei[lei].name)
        for lei in sorted((speaking | unfiled.keys()).difference(known))
    }
    for lei in sorted(unfiled.keys() & set(known)):
        found[f"{_FILE_ALARM}{lei}"] = CodedText(
            "alarm_custodian_missing_funds",
            name=network.by_lei[lei].name,
            funds=", ".join(sorted(unfiled[lei])),
        )
    sync_alarms(connection, _FILE_ALARM, found)
