"""Begin a quarantine, list its open steps, and record people's confirmations until it ends."""

import asyncio
import sqlite3
from collections.abc import Iterator, Sequence
from functools import partial
from typing import Final

from adapters.clock import current_time
from canonical.guest_ids import is_guest_id
from node.consortium.network.network_file import Network
from node.consortium.network_state.replay import load_network_state
from node.consortium.setup.settings import NodeSettings, SettingsError
from node.core.store.store import Store
from node.operations.recovery.custodian_list import read_custodian_list
from node.operations.recovery.list_comparison import compare_list
from node.pipeline.settlement.dispatch.dismissals import dismiss_held
from node.pipeline.settlement.dispatch.pairing import publish_pairing
from node.pipeline.settlement.records.dispatch_record import Addressee
from node.pipeline.settlement.records.holds import list_held_messages
from node.pipeline.settlement.records.quarantine import (
    Quarantine,
    read_quarantine,
    store_quarantine,
    write_quarantine,
)
from node.pipeline.settlement.records.records import InstructionRecord, find_instruction
from node.reporting.inspection.possible_loss import LOSS_FILE, find_last_own_block
from node.reporting.inspection.store_reader import StoreReader

POLL_SECONDS: Final = 1.0


def begin_quarantine(connection: sqlite3.Connection, settings: NodeSettings, network: Network) -> None:
    """Quarantine a stopped node. Earlier confirmations no longer count."""
    served = load_network_state(connection, network).now.served_by(settings.sp)
    firms = tuple(sorted({*served, *(one.institution for one in settings.clients)}))  # the store may be empty
    firms = tuple(one for one in firms if not is_guest_id(one))  # a sponsor confirms for its guests
    since, earlier = find_last_own_block(connection, settings.sp), read_quarantine(settings.data_folder)
    if earlier is not None and not earlier.has_ended:
        since = min(since, earlier.since) if since and earlier.since else None
    users = (*firms, settings.sp) if settings.page is not None else ()
    if firms or users:
        (settings.data_folder / LOSS_FILE).unlink(missing_ok=True)  # which says that receipts are safe
        write_quarantine(
            settings.data_folder, Quarantine(since=since, ssis=firms, users=users, sp=settings.sp)
        )


async def follow_quarantine(settings: NodeSettings, store: Store) -> None:
    """Apply each confirmation in the running node, until cancelled."""
    applied = None
    while (state := read_quarantine(settings.data_folder)) is not None:
        if state != applied:
            await store.write(partial(apply_quarantine, state=state))
            applied = state
        if state.has_ended:
            return
        await asyncio.sleep(POLL_SECONDS)


def apply_quarantine(connection: sqlite3.Connection, state: Quarantine | None) -> None:
    """Store the state, in one transaction with pairing the instructions that custodians already have."""
    if state is not None:
        for reference in state.instructed:
            known_as = state.known_as.get(reference, "")
            if custodian := state.paired_with.get(reference):
                publish_pairing(connection, reference, known_as, Addressee(*custodian, ()))
            else:
                dismiss_held(connection, reference, known_as)
    store_quarantine(connection, state)


def list_open_custodians(settings: NodeSettings, state: Quarantine) -> list[str]:
    """List the custodians whose instructions have not been compared."""
    return sorted({one.name for one in settings.clients if one.instructions}.difference(state.compared))


def list_held_instructions(connection: sqlite3.Connection) -> Iterator[InstructionRecord]:
    """Yield the instructions that await release, for comparison with the custodians' lists."""
    for reference, _, _ in list_held_messages(connection):
        record = find_instruction(connection, reference)
        if record is not None and record.instruction.reference == reference:
            yield record


def pair_instructions(view: StoreReader, state: Quarantine, name: str, raw: bytes) -> Quarantine:
    """Return the state with the pairs from a custodian's list. Raises SettingsError, FileRejectedError."""
    clients = view.settings.clients
    custodian = next(one for one in clients if one.name == name)
    charset = custodian.charset or view.network_state.now.find_charset(custodian.institution)
    rows = read_custodian_list(raw, charset)
    found = compare_list(view.connection, clients, custodian, rows, state.known_as)
    update: dict[str, object] = {
        "instructed": (*state.instructed, *found),
        "known_as": state.known_as | found,
        "paired_with": state.paired_with | dict.fromkeys(found, (name, custodian.bic)),
    }
    return state.model_copy(update=update)


def confirm_steps(
    settings: NodeSettings, state: Quarantine, person: str, step: str, names: Sequence[str]
) -> Quarantine:
    """Return the state after a person's confirmations. step: "users", "ssis" or "custodian"."""
    pending = {"users": state.users, "ssis": state.ssis, "custodian": list_open_custodians(settings, state)}
    if wrong := [name for name in names if name not in pending[step]]:
        open_ones = ", ".join(pending[step]) or "none"
        raise SettingsError(f"--{step} {wrong[0]} is not an open step. These are: {open_ones}")
    lines = (f"{current_time():%Y-%m-%dT%H:%M:%SZ} {person}: {step} {name}" for name in names)
    update: dict[str, object] = {"confirmations": (*state.confirmations, *lines)}
    if step == "custodian":
        update["compared"] = (*state.compared, *names)
    else:
        update[step] = tuple(one for one in pending[step] if one not in names)
    state = state.model_copy(update=update)
    is_open = state.users or state.ssis or list_open_custodians(settings, state)
    return state.model_copy(update={"has_ended": not is_open})
