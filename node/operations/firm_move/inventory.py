"""Find what prevents a firm's move, and list what its new node must know before it takes over."""

import json
from collections.abc import Iterator, Sequence

from canonical.settlement.instruction import Function
from node.consortium.encryption.document_store import load_documents
from node.consortium.securities.cross_reference import SECURITIES_FILE
from node.core.keys.keyring import KeyRing
from node.core.store import decrypted_table
from node.core.store.instruction_table import PAIRED, VOUCHED, WITHDRAWN
from node.core.store.set_aside import list_failed_for
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.operations.governance.key_grants import load_day_secrets
from node.pipeline.clients.action_origins import staff_name
from node.pipeline.clients.people_records import is_people_document
from node.pipeline.history.waiting_messages import list_waiting
from node.pipeline.settlement.records.quarantine import is_in_quarantine
from node.reporting.inspection.store_reader import StoreReader


def list_obstacles(view: StoreReader, lei: str) -> Iterator[str]:
    """Yield the reasons why a node can neither hand a firm over nor take it now, each with its remedy."""
    connection, firm = view.connection, view.name_of(lei)
    if guests := view.network_state.public.list_guests(lei):
        yield f"{firm} has guests ({len(guests)}), whose records only this node can read: move another firm"
    for one in view.settings.clients:
        if one.institution == lei and one.link.list_sharing():
            yield (
                f"client {one.name} shares its link with other firms, and only one node can read that:"
                " give it a file and an in_folder of its own, under the same name"
            )
    if waiting := list_waiting(connection, lei):
        yield (
            f"messages of {firm} wait for an unknown fund, security or counterparty ({len(waiting)}):"
            " add the code, or have the firm cancel them"
        )
    query = "SELECT client, MAX(key) FROM part WHERE client IN (SELECT value FROM json_each(?)) GROUP BY 1"
    for client, key in fetch_all(connection, query, json.dumps(list_senders(view, lei))):
        yield f"message {key} of client {client} waits for its other parts: have it completed or cancelled"
    if list_failed_for(connection, lei):
        yield f"work for {firm} is set aside: retry or dismiss it, as `yakujo status` describes"
    if is_in_quarantine(connection):
        yield "the node is in quarantine after a recovery: end that first"


def list_senders(view: StoreReader, lei: str) -> list[str]:
    """List the names of a firm's clients, and the name under which its staff send."""
    return [staff_name(lei), *(one.name for one in view.settings.clients if one.institution == lei)]


def has_securities(view: StoreReader) -> bool:
    """Return whether the operator has imported securities, which each node keeps for itself."""
    return (view.settings.data_folder / SECURITIES_FILE).exists()


def has_earlier_open_results(view: StoreReader, ring: KeyRing, lei: str, target: str) -> bool:
    """Return whether a result from before the new node's delegation is not final.

    The new node neither attests nor instructs such a result.
    """
    secrets = load_day_secrets(view, ring, lei)
    query = "SELECT position, key_id FROM decided WHERE finality IN ('open', 'provisional')"
    return any(
        (secret := secrets.by_id(key_id)) is not None and lei in (secret.broker, secret.investor)
        for position, key_id in fetch_all(view.connection, declare(query, "decided"))
        if view.network_state.delegation(lei, target, position) is None
    )


def take_inventory(view: StoreReader, ring: KeyRing, lei: str, *, is_source: bool = False) -> dict[str, int]:
    """Name all that a node has from the ledger about a firm, each with a measure that only grows."""
    connection, secrets, found = view.connection, load_day_secrets(view, ring, lei), dict[str, int]()
    for sides in (one for one in view.network_state.now.first_rules if lei in one):
        # Only the old node can make the first secret of a relationship that has never traded. A grant does.
        if secrets.is_complete(*sides) or (is_source and secrets.awaits_first(*sides)):
            found[f"the relationship of {' and '.join(sides)}"] = 0
    for secret in secrets.for_institution(lei):
        name = f"the trades of {secret.day} between {secret.broker} and {secret.investor}"
        if secrets.is_complete(secret.broker, secret.investor):
            found[f"{name} ({secret.key_id.hex()[:8]})"] = decrypted_table.last_position(
                connection, secret.key_id
            )
    for document in load_documents(connection, view.network.id, ring):
        if lei in (document.broker, document.investor) and not is_people_document(document):
            found[f"the document {document.id.hex()[:16]} ({document.about.value})"] = 0
    # A grant hands a withdrawn instruction over as never sent, with its answer or hold.
    unsent = WITHDRAWN if is_source else ""
    query = """SELECT reference, IIF(dispatched = ?2, '', dispatched) FROM main.instruction
        WHERE institution = ?1
        AND (dispatched NOT IN ('', ?2) OR reference IN (SELECT reference FROM hold))"""
    for reference, dispatched in fetch_all(connection, declare(query, "instruction"), lei, unsent):
        found[f"the instruction {reference}"] = measure_dispatch(dispatched.split())
    query = """SELECT instruction.reference, COUNT(*) FROM main.instruction CROSS JOIN custodian_answer AS one
        ON one.institution = ?1 AND about IN (instruction.reference, taken_back)
        WHERE instruction.institution = ?1 GROUP BY instruction.reference"""
    for reference, count in fetch_all(connection, declare(query, "instruction"), lei):
        found[f"the answers to instruction {reference}"] = count
    [(found["the users' actions"],)] = fetch_all(
        connection, "SELECT COUNT(*) FROM deed WHERE institution = ?", lei
    )
    return found


def measure_dispatch(functions: Sequence[str]) -> int:
    """Measure how far an instruction's dispatch has come, as a length: earlier releases send that too."""
    # The new node has read a withdrawal since the old node took its inventory. Nothing follows that.
    if WITHDRAWN in functions:
        return len(" ".join((*Function, PAIRED, WITHDRAWN)))
    # Whether a report of delivery leaves this mark differs between a firm's nodes.
    return len(" ".join(one for one in functions if one != VOUCHED))


def list_missing(own: dict[str, int], theirs: dict[str, int]) -> list[str]:
    """List the items of the old node's inventory that the new node's later one lacks."""
    return [name for name, measure in theirs.items() if name not in own or own[name] < measure]


def list_days(view: StoreReader, ring: KeyRing, lei: str) -> list[str]:
    """List the days on which a firm has messages or users' actions."""
    days = {one.day.isoformat() for one in load_day_secrets(view, ring, lei).for_institution(lei)}
    query = "SELECT DISTINCT day FROM deed WHERE institution = ?"
    return sorted(days.union(day for (day,) in fetch_all(view.connection, query, lei)))
