"""Build the ledger entries with which commands record custodian instructions and answers."""

import datetime
from collections.abc import Iterator, Sequence

from cryptography.hazmat.primitives.hpke import MLKEM768X25519PublicKey

from adapters.clock import current_time
from canonical.encoding import canonical_bytes
from canonical.settlement.instruction import SettlementInstruction
from canonical.settlement.next_step import Standing
from canonical.trade_ids import plain_id
from node.consortium.encryption.cipher import encrypt_entry, new_secret
from node.consortium.encryption.institution_secrets import encrypt_for_institution
from node.consortium.network_state.shared_day import read_shared_day
from node.consortium.setup.cards import SetupError
from node.core.keys.keyring import KeyRing
from node.core.ledger.entry import (
    DocumentEntry,
    Entry,
    EntryKind,
    GrantEntry,
    KeyEntry,
    SealedEntry,
    decode_entry,
)
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.operations.governance.key_grants import (
    KeyOfDay,
    build_grants,
    document_grants,
    find_sp_keys,
    next_secrets,
    user_action_grants,
)
from node.pipeline.guests.admission import load_identities
from node.pipeline.guests.records import (
    GrantedChange,
    GrantedIdentities,
    GuestStep,
    build_guest_entry,
    list_guest_changes,
)
from node.pipeline.publishing.capabilities import ALLEGEMENTS, GUEST_HANDOVER, list_lacking
from node.pipeline.publishing.dispatch_batch import pack_records
from node.pipeline.publishing.suspension import list_outdated_nodes
from node.pipeline.replica.ledger_head import read_ledger_head
from node.pipeline.settlement.checks.inherited_instructions import find_inherited
from node.pipeline.settlement.records.decisions import build_cancelled
from node.pipeline.settlement.records.dispatch_record import describe_past, encode_record
from node.pipeline.settlement.records.instructing_range import (
    build_end_entry,
    build_start_entry,
    load_instructing_range,
)
from node.pipeline.settlement.records.notes import (
    AllegementNote,
    CustodianResponseNote,
    HandoverInstruction,
    RecordedResponse,
    SettlementNote,
)
from node.pipeline.settlement.records.records import find_instruction, load_responses
from node.pipeline.settlement.status.allegements import list_outstanding
from node.reporting.inspection.store_reader import StoreReader

_INSTRUCTIONS = """
    SELECT entry, trade, account, number, instruction.position, latest, standing, expand(instruction)
    FROM instruction JOIN decided USING (position) JOIN day_key USING (key_id)
    WHERE institution = ? ORDER BY instruction.position, account, number
"""


def build_phone_cancellation(view: StoreReader, reference: str, person: str) -> list[KeyEntry | SealedEntry]:
    """Build the entries that record a custodian's cancellation, confirmed to `person` by telephone.

    reference: of the instruction or its cancellation. Raises SetupError unless a cancellation is awaited, or
    an earlier release sent the instruction with other figures than the agreed ones.
    """
    record = find_instruction(view.connection, reference)
    if record is None:
        raise SetupError(
            f"no custodian was instructed with the reference {reference}: `yakujo trade history --full` "
            "shows the references of a trade's instructions"
        )
    lei, standing = record.institution, record.standing
    inherited = find_inherited(view.connection, record.instruction.reference)
    if standing not in (Standing.CANCELLING, Standing.KEPT) and not (inherited and inherited.changes):
        raise SetupError(
            f"the instruction {reference} is {standing}: no cancellation is pending."
            " Check the reference with `yakujo trade history`"
        )
    if standing != Standing.CANCELLING and record.progress.has_moved:
        raise SetupError(
            f"the instruction {reference} has settled in full or in part, so it cannot be replaced: the firm"
            " must resolve the difference with its custodian"
        )
    answer = build_cancelled(record.instruction.reference, f"by telephone, says {person}")
    today = read_shared_day(view.connection, view.network_state, view.settings.sp)
    return _sealed(
        view,
        lei,
        today,
        view.network_state.institution_reader_keys(lei, today),
        [CustodianResponseNote(answer=answer)],
    )


def build_instructing_switch(view: StoreReader, lei: str, *, begins: bool) -> DocumentEntry:
    """Build the entry by which an institution resumes or stops instructing custodians for new trades.

    Raises SetupError if it changes nothing, or this node does not act for the institution.
    """
    _check_served(view, lei)
    span = load_instructing_range(view.connection, lei)
    if span is None:
        raise SetupError(
            f"{view.name_of(lei)} has never instructed a custodian: to start,"
            " add a client file for its custodian"
        )
    if begins == (span.until is None):
        how = "instructs its custodians already" if begins else "does not instruct custodians any more"
        raise SetupError(f"{view.name_of(lei)} {how}")
    size = read_ledger_head(view.connection).size
    return (
        build_start_entry(view.network_state, lei, size)
        if begins
        else build_end_entry(view.network_state, lei, size)
    )


def build_handover(
    view: StoreReader,
    ring: KeyRing,
    lei: str,
    sp: str,
    days: tuple[datetime.date | None, datetime.date | None] = (None, None),
) -> list[Entry]:
    """Build all entries that give another SP of an institution its history. Raises SetupError."""
    keys = find_sp_keys(view, lei, sp)
    # It would skip instructions that it cannot read, and could send them again.
    if sp in list_outdated_nodes(view.connection, view.network_state):
        raise SetupError(f"{sp} runs an outdated release: repeat the command once it has upgraded")
    documents = document_grants(view, ring, lei, keys.lasting, is_sp=True)
    secrets: list[Entry] = [
        *next_secrets(view, ring, lei),  # first: they show a returning SP that it has missed some
        *build_grants(view, ring, lei, keys.of_day, *days),
    ]
    state = view.network_state
    firms = sorted(state.served_by(view.settings.sp) & {lei, *state.public.list_guests(lei)})
    actions = [one for firm in firms for one in user_action_grants(view, firm, keys.of_day, *days)]
    guests = _guest_grants(view, ring, lei, sp)
    # Custodian state goes first: the other SP starts instructing once it has the rest.
    custodians = [
        *instruction_grants(view, lei, keys.of_day),
        *_allegement_grants(view, lei, sp, keys.of_day),
    ]
    return [*custodians, *documents, *guests, *secrets, *actions]


def _allegement_grants(
    view: StoreReader, lei: str, sp: str, grantee: KeyOfDay
) -> list[KeyEntry | SealedEntry]:
    """Build the entries that give another SP a firm's open settlement allegements, if it reads them."""
    by_day = dict[datetime.date, list[AllegementNote]]()
    if not list_lacking(view.connection, ALLEGEMENTS, (view.settings.sp, sp)):
        for day, report in list_outstanding(view.connection, lei, current_time(view.zone).date()):
            by_day.setdefault(day, []).append(AllegementNote(report=report))
    return [one for day, notes in by_day.items() for one in _sealed(view, lei, day, [grantee(day)], notes)]


def _guest_grants(view: StoreReader, ring: KeyRing, lei: str, sp: str) -> list[DocumentEntry]:
    """Build the entries that give another SP a sponsor's guests. Raises SetupError."""
    state = view.network_state
    changes = [one for one in list_guest_changes(view.connection, lei) if one.state == "approved"]
    if not changes:
        return []
    if lacking := list_lacking(view.connection, GUEST_HANDOVER, (view.settings.sp, sp)):
        raise SetupError(
            f"the firm has guests: repeat the command once {lacking[0]} has upgraded, and has run"
            " `yakujo node finalize`"
        )
    keys = load_identities(view.connection, state, ring, lei)
    identities = GrantedIdentities(keys={guest: key.private_bytes_raw().hex() for guest, key in keys.items()})
    # The keys go first, so that the other SP can sign for each guest as soon as it knows of it.
    steps: list[GuestStep] = [identities, *(GrantedChange(change=one) for one in changes)]
    return [build_guest_entry(state, sp, lei, one) for one in steps]


def instruction_grants(view: StoreReader, lei: str, grantee: KeyOfDay) -> list[KeyEntry | SealedEntry]:
    """Build entries that give another SP of an institution all its instructions and their answers.

    They are destroyed with their trades' days there too. Raises SetupError unless this node acts for it.
    """
    by_day = dict[datetime.date, list[HandoverInstruction]]()
    for day, instruction in _list_handover_instructions(view, lei):
        by_day.setdefault(day, []).append(instruction)
    return [one for day, notes in by_day.items() for one in _sealed(view, lei, day, [grantee(day)], notes)]


def _list_handover_instructions(
    view: StoreReader, lei: str
) -> Iterator[tuple[datetime.date, HandoverInstruction]]:
    for raw, trade, account, number, position, latest, standing, text in fetch_all(
        view.connection, declare(_INSTRUCTIONS, "instruction decided"), lei
    ):
        entry = decode_entry(raw)
        assert isinstance(entry, KeyEntry | GrantEntry), "the store keeps nothing else there"
        instruction = SettlementInstruction.model_validate_json(text)
        yield (
            entry.day,
            HandoverInstruction(
                trade=plain_id(trade),
                account=account,
                number=number,
                position=position,
                latest=latest,
                standing=Standing(standing),
                instruction=instruction,
                answers=tuple(
                    RecordedResponse(
                        position=one.position,
                        day=one.day,
                        answer=one.answer,
                        part=one.part or None,
                    )
                    for one in load_responses(view.connection, lei, instruction.reference)
                ),
            ),
        )


def _sealed(
    view: StoreReader,
    lei: str,
    day: datetime.date,
    readers: Sequence[MLKEM768X25519PublicKey],
    notes: Sequence[SettlementNote],
) -> list[KeyEntry | SealedEntry]:
    _check_served(view, lei)
    network_state, sp = view.network_state, view.settings.sp
    secret = new_secret(network_state.id, lei, lei, day, acts=network_state.acts)
    entries = encrypt_for_institution(secret, sp, readers, EntryKind.CUSTODIAN, map(canonical_bytes, notes))
    for note in notes:
        if isinstance(note, HandoverInstruction) and (
            stored := find_instruction(view.connection, note.instruction.reference)
        ):
            records = [encode_record(one) for one in describe_past(view.connection, stored)]
            entries.append(encrypt_entry(secret, sp, pack_records(records), EntryKind.DISPATCH))
    return entries


def _check_served(view: StoreReader, lei: str) -> None:
    if lei not in view.network_state.served_by(view.settings.sp):
        raise SetupError(
            f"{view.settings.sp} does not act for {lei}: ask one of the firm's providers to do this"
        )
