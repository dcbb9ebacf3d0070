"""Instructions that a later SSI or message contradicts. A person decides whether to replace them.

The change may be meant only for later trades, and a replacement near the cut-off can make a trade fail. For
example, a fund's SSI gets a new account on Tuesday. Monday's instruction stays live, and is queued.
"""

import sqlite3
from collections.abc import Iterable, Iterator, Sequence
from datetime import date
from typing import Final, NamedTuple

from canonical.base import Term
from canonical.message import Role
from canonical.settlement.disputes import find_disputes
from canonical.settlement.instruction import CounterpartyClaim, SettlementInstruction
from canonical.settlement.next_step import Standing
from canonical.settlement.standing_details import StandingDetail
from node.core.store import decrypted_table, instruction_table
from node.core.store.statements import declare
from node.core.store.store import drop_setting, fetch_all, read_setting, save_setting
from node.pipeline.settlement.details.guest_details import is_sponsors_deviation
from node.pipeline.settlement.details.ssi_enrichment import choose_ssi, find_guest_ssi
from node.pipeline.settlement.records.records import InstructionRecord, find_instruction
from node.pipeline.ssis.ssi import find_former_ssis, find_ssis


class Contradiction(Term):
    """The source that contradicts a sent instruction."""

    SSI = "ssi"
    MESSAGE = "message"  # with a condition or a party that the instruction lacks
    GUEST = "guest"  # a message about its details
    GUEST_SSI = "guest_ssi"


_PREFIX: Final = "contradicted/"
IS_CONTRADICTED: Final = f"EXISTS (SELECT 1 FROM setting WHERE name = '{_PREFIX}' || instruction.reference)"  # noqa: S608 - a constant
"""SQL condition on a row of `instruction`."""
OUTDATED_SSI: Final = "outdated_ssi"  # a finding of the release check
_CONTRADICTED: Final = """
    SELECT reference FROM instruction WHERE reference IN (
        SELECT substr(name, length('contradicted/') + 1) FROM setting
        WHERE name > 'contradicted/' AND name < 'contradicted0')
    AND +institution = ? AND expand(instruction) ->> '$.terms.settlement_date' >= ?
"""


def has_outdated_ssi(
    connection: sqlite3.Connection,
    instruction: SettlementInstruction,
    source: str,
    book: Sequence[StandingDetail] = (),
) -> bool:
    """Return whether an instruction contradicts an SSI of its owner that has changed since its message.

    source: the digest of the latest message in which the owner states its own details.
    book: the fund's present SSIs, if the caller has loaded them.
    """
    lei = instruction.owner.lei or ""
    book = book or find_ssis(connection, lei, instruction.account.code)
    # Without any SSI there is nothing to compare with, and the message's details are used as they are.
    if not book:
        return False
    present = choose_ssi(book, instruction)
    if not differs_from_ssi(instruction, present):
        return False

    # Only the message's ledger position tells which SSIs are later than it.
    rows = decrypted_table.rows_for_message(connection, source)
    if not rows:
        return False
    # If no SSI has changed since, the message itself departs from them: the check for approval covers that.
    former_book = find_former_ssis(connection, lei, rows[0].position)
    if former_book is None:
        return False

    # A first SSI, or one with other agents or accounts, is the firm's later decision about these details. It
    # counts even if the message did not follow the former SSI.
    former = choose_ssi(former_book, instruction)
    if present is not None and (former is None or former.own != present.own):
        return True
    # Otherwise the SSI has ended, or at most its place has changed. That outdates only what followed it.
    return not differs_from_ssi(instruction, former)


def differs_from_ssi(instruction: SettlementInstruction, ssi: StandingDetail | None) -> bool:
    """Return whether an SSI states other details than an instruction."""
    if ssi is None:  # it has been ended
        return True
    claim = CounterpartyClaim(place=ssi.place, side=ssi.own)
    update = {"place": instruction.own_depository, "claim": claim}
    return bool(find_disputes(instruction.model_copy(update=update)))


def mark_contradicted(
    connection: sqlite3.Connection, reference: str, source: Contradiction, *, applies: bool
) -> None:
    """Record whether a source contradicts an instruction."""
    known = set(list_contradictions(connection, reference))
    if applies == (source in known):
        return
    if sources := known ^ {source}:
        save_setting(connection, f"{_PREFIX}{reference}", " ".join(sorted(sources)))
    else:
        drop_setting(connection, f"{_PREFIX}{reference}")
    instruction_table.touch_instructions(connection, (reference,))


def list_contradictions(connection: sqlite3.Connection, reference: str) -> tuple[Contradiction, ...]:
    """List the sources that contradict an instruction."""
    return tuple(map(Contradiction, (read_setting(connection, f"{_PREFIX}{reference}") or "").split()))


class OutdatedInstruction(NamedTuple):
    """An instruction that follows a former SSI of its owner, of the owner's guest, or of both.

    ssi, guest_ssi: the present ones; None if that SSI is unchanged or was removed.
    """

    trade: str
    instruction: SettlementInstruction
    ssi: StandingDetail | None
    is_sent: bool
    is_of_guest: bool = False
    guest_ssi: StandingDetail | None = None

    @property
    def replacements(self) -> dict[Role, StandingDetail]:
        """The changed SSIs, by the side whose details they hold."""
        sides = ((role, self.ssi if role is self.instruction.role else self.guest_ssi) for role in Role)
        return {role: ssi for role, ssi in sides if ssi is not None}


def list_contradicted(connection: sqlite3.Connection, lei: str, since: date) -> list[OutdatedInstruction]:
    """List a firm's live instructions that its SSIs contradict. since: the first settlement date."""
    rows = fetch_all(connection, declare(_CONTRADICTED, "instruction"), lei, since.isoformat())
    records = (find_instruction(connection, reference) for (reference,) in rows)
    return [one for one in select_outdated(connection, filter(None, records)) if one.is_sent]


def select_outdated(
    connection: sqlite3.Connection, records: Iterable[InstructionRecord]
) -> Iterator[OutdatedInstruction]:
    """Yield the instructions that are live although their SSI has changed, or held because of that."""
    for record in records:
        # Only an instruction that is still to settle can be replaced. A held one has this standing too.
        if record.standing is not Standing.INSTRUCTED:
            continue
        instruction = record.instruction
        findings = record.hold.list_findings() if record.hold else ()
        sources = list_contradictions(connection, instruction.reference)

        # A changed SSI marks a sent instruction as contradicted, and gives an unsent one a finding.
        is_own = Contradiction.SSI in sources or any(finding.code == OUTDATED_SSI for finding in findings)
        # A sponsor can amend only its own message, so a hold for the guest's own message does not count.
        is_of_guest = Contradiction.GUEST_SSI in sources or any(map(is_sponsors_deviation, findings))
        if not is_own and not is_of_guest:
            continue

        # A replacement takes only the SSI that has changed: the other side's details stay as they are.
        ssi, guest_ssi = None, None
        if is_own:
            ssi = choose_ssi(find_ssis(connection, record.institution, instruction.account.code), instruction)
        if is_of_guest:
            guest_ssi = find_guest_ssi(connection, instruction)
        yield OutdatedInstruction(
            record.trade, instruction, ssi, is_sent=not findings, is_of_guest=is_of_guest, guest_ssi=guest_ssi
        )
