"""Decide whether a firm's messages stay unread, because its new node still waits for `keys grant`.

A message is completed from its sender's SSIs and private funds when it is read, and cannot be completed
later. A new node gets those documents with the grant, ahead of the day secrets.
"""

import sqlite3

from node.consortium.encryption.day_secrets import DaySecrets, secret_parties
from node.consortium.network_state.state import NetworkState
from node.core.ledger.entry import EntryKind
from node.core.store.decrypted_table import last_provider
from node.core.store.store import fetch_all
from node.pipeline.history.catch_ups import list_catch_ups
from node.pipeline.ssis.ssi import has_ssis


def awaits_grant(
    connection: sqlite3.Connection, lei: str, *, sp: str, network_state: NetworkState, secrets: DaySecrets
) -> bool:
    """Return whether a firm's messages must wait at node `sp`. Writer thread only."""
    # Its messages would be read against trades as they once were.
    if any(lei in one.sides for one in list_catch_ups(connection)):
        return True
    # A firm that already trades through this node is never stopped for the sake of one relationship.
    if last_provider(connection, lei) == sp or not secrets.acts_for(lei):
        return False
    relationships = (sides for sides in network_state.public.first_rules if lei in sides)
    if all(secrets.is_complete(*sides) or secrets.awaits_first(*sides) for sides in relationships):
        return False
    # This node has lost the firm's keys, and no other has documents to grant.
    if network_state.beginnings.list_all_providers(lei) == {sp}:
        return False
    # The former node may be lost for good. The firm then approves its SSIs anew, and trades where it can.
    # While another node acts for it, the SSIs here may be the outdated beginning of a grant.
    is_only_node = all(one.sp == sp for one in network_state.public.by_lei[lei].delegations)
    if is_only_node and has_ssis(connection, lei):
        return False
    # Even a grant that leaves gaps has brought all documents.
    return not _has_granted_secret(connection, lei, secrets)


def _has_granted_secret(connection: sqlite3.Connection, lei: str, secrets: DaySecrets) -> bool:
    query = "SELECT key_id FROM day_key WHERE substr(entry, 2, 1) = ?"  # an entry's second byte is its kind
    granted = fetch_all(connection, query, bytes([EntryKind.GRANT]))
    return any(lei in (secret_parties(secrets.by_id(key_id)) or ()) for (key_id,) in granted)
