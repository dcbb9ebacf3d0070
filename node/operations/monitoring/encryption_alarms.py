"""Alarms for firms whose messages this node cannot encrypt, or cannot match for lack of a grant."""

import datetime
import sqlite3
from collections.abc import Collection, Iterator
from typing import Final, NamedTuple

from adapters.clock import monotonic
from adapters.messages import CodedText
from node.consortium.encryption.day_secrets import DaySecrets
from node.consortium.network_state.rules_history import rules_alarm_key
from node.consortium.network_state.shared_day import read_shared_day
from node.consortium.network_state.state import NetworkState
from node.core.store.alarms import active_alarms, is_alarm_active, sync_alarms
from node.core.store.raw_table import is_unread
from node.core.store.store import read_setting
from node.pipeline.clients.action_origins import staff_name
from node.pipeline.publishing.outbox import list_first_rows
from node.pipeline.publishing.suspension import list_outdated_nodes

PREFIX = "encryption/"
BLOCKS_MIN: Final = 5  # own blocks that pass a row; a secret needs one, or a few if acts come between


class _Wait(NamedTuple):
    """The start of a wait. since: monotonic seconds. blocks: the number of this node's last block then."""

    since: float
    blocks: int


class EncryptionMonitor:
    """Raises one alarm for each firm that is stalled here, with cause and remedy. Writer thread only."""

    def __init__(self, sp: str, network_state: NetworkState, secrets: DaySecrets) -> None:
        self._sp = sp
        self._network_state = network_state
        self._secrets = secrets
        self._waits = dict[tuple[str, int], _Wait]()

    def check(self, connection: sqlite3.Connection, clients: Collection[str], patience: float) -> None:
        """Update the alarms. clients: the LEIs that have a client here. patience: seconds before an alarm.

        Meanwhile another node may publish the missing secret, or finish a grant.
        """
        today = read_shared_day(connection, self._network_state, self._sp)
        now = _Wait(monotonic(), int(read_setting(connection, f"seq/{self._sp}") or 0))
        active = {one.key for one in active_alarms(connection, PREFIX)}
        waits, found = dict[tuple[str, int], _Wait](), dict[str, CodedText]()
        for lei, row, cause in self._iter_stalls(connection, today, clients):
            wait, key = waits.setdefault((lei, row), self._waits.get((lei, row), now)), f"{PREFIX}{lei}"
            # Without a known cause, the row may only wait for a ledger that is down, which has its own alarm.
            is_certain = cause is not None or now.blocks - wait.blocks >= BLOCKS_MIN
            if (is_certain and now.since - wait.since >= patience) or (key in active and cause is not None):
                found.setdefault(key, cause or CodedText("alarm_secret_unusable", name=self._name(lei)))
        self._waits = waits
        sync_alarms(connection, PREFIX, found)

    def _iter_stalls(
        self, connection: sqlite3.Connection, today: datetime.date, clients: Collection[str]
    ) -> Iterator[tuple[str, int, CodedText | None]]:
        """Yield a firm with the cause of its stall, or else with the outbox row that waits."""
        secrets, waiting, unexplained = self._secrets, set[str](), list[tuple[str, int, None]]()
        # Beside an outdated node the rows wait anyway, and get no secret.
        rows = [] if list_outdated_nodes(connection, self._network_state) else list_first_rows(connection)
        for row, lei, broker, investor in rows:
            if not secrets.acts_for(lei):
                yield lei, 0, CodedText("alarm_delegation_ended", name=self._name(lei), sp=self._sp)
            elif secrets.current_secret(broker, investor, today) is not None:
                continue
            elif not secrets.is_reader(broker, investor, today):
                yield lei, 0, CodedText("alarm_delegation_expired", name=self._name(lei), sp=self._sp)
            else:
                waiting.add(lei)
                unexplained.append((lei, row, None))
        for lei in sorted(self._list_ungranted(connection)):
            others = [d.sp for d in self._network_state.public.by_lei[lei].delegations if d.sp != self._sp]
            # Otherwise nothing depends on this node yet, as between a delegation and a move.
            if lei in waiting or lei in clients or not others or is_unread(connection, staff_name(lei)):
                yield lei, 0, self._describe_missing_grant(lei, others)
        yield from unexplained

    def _list_ungranted(self, connection: sqlite3.Connection) -> set[str]:
        """Return this node's firms that have a relationship whose secrets or rules it lacks."""
        network_state, secrets, found = self._network_state, self._secrets, set[str]()
        served, unused = network_state.served_by(self._sp), secrets.list_awaiting_first()
        for sides in network_state.public.first_rules:
            if served.isdisjoint(sides):
                continue
            has_secrets = secrets.is_complete(*sides) or sides in unused
            if not has_secrets or (
                network_state.agreed.missing(*sides)
                and not is_alarm_active(connection, rules_alarm_key(*sides))
            ):
                found.update(served.intersection(sides))
        return found

    def _describe_missing_grant(self, lei: str, others: list[str]) -> CodedText:
        values = {"name": self._name(lei), "lei": lei, "sp": self._sp}
        if others:
            return CodedText("alarm_grant_missing", others=", ".join(others), **values)
        return CodedText("alarm_grant_missing_revoked", **values)

    def _name(self, lei: str) -> str:
        firm = self._network_state.now.by_lei.get(lei)
        return firm.name if firm is not None else lei
