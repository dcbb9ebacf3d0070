"""Find chains of day secrets that a wrong clock or an expired delegation has led astray.

A chain that is only ahead is rewound: its next secret is today's. A chain has parted if one party could not
read a secret. The sides have matched different messages since, so the side that could read it must replay the
ledger without it (node.operations.recovery.rejoin).
"""

import datetime
import sqlite3
from typing import Final, NamedTuple

from adapters.messages import CodedText
from node.consortium.encryption.cipher import DaySecret
from node.consortium.encryption.day_secrets import DaySecrets, list_excluded
from node.consortium.network_state.ledger_time import read_ledger_time, to_local_time
from node.consortium.network_state.state import NetworkState
from node.core.ledger.entry import KeyEntry
from node.core.store import decided_table
from node.core.store.alarms import sync_alarms
from node.core.store.store import fetch_all

ALARM: Final = "day secret/"
_TOLERANCE: Final = datetime.timedelta(days=1)  # earlier releases begin a day by their own clocks


class PartedChain(NamedTuple):
    """The end of a chain that one party does not follow. position: of its first secret. excluded: the LEI."""

    secrets: list[DaySecret]
    position: int
    excluded: str


class ChainMonitor:
    """Raises the alarms of parted chains, rewinds those that are ahead, and begins awaited ones.

    Writer thread only.
    """

    def __init__(self, network_state: NetworkState, secrets: DaySecrets) -> None:
        self._network_state = network_state
        self._secrets = secrets
        self._rewound = set[tuple[bytes, int, datetime.date]]()

    def check(
        self, connection: sqlite3.Connection, today: datetime.date, *, may_rewind: bool
    ) -> list[KeyEntry]:
        """Update the alarms, and return the key entries to publish. may_rewind: every node would follow."""
        network_state, alarms, entries = self._network_state, dict[str, CodedText](), list[KeyEntry | None]()
        if today != to_local_time(read_ledger_time(connection), network_state.genesis.time_zone).date():
            return []
        for last in self._secrets.list_current():
            key, attempt = f"{ALARM}{last.broker}/{last.investor}", (last.key_id, network_state.acts, today)
            broker, investor = (network_state.now.by_lei[lei].name for lei in (last.broker, last.investor))
            if (parted := find_parted(connection, network_state, self._secrets, last)) is not None:
                name, day = network_state.now.by_lei[parted.excluded].name, parted.secrets[0].day
                alarms[f"{key}/parted"] = CodedText(
                    "alarm_secrets_parted", broker=broker, investor=investor, name=name, day=day
                )
            elif may_rewind and last.day > today + _TOLERANCE and attempt not in self._rewound:
                self._rewound.add(attempt)
                entries.append(self._secrets.create_entry(last.broker, last.investor, today, rewinds=True))
        sync_alarms(connection, ALARM, alarms)
        entries += self._secrets.create_first_entries(today)
        return [entry for entry in entries if entry is not None]


def find_parted(
    connection: sqlite3.Connection, network_state: NetworkState, secrets: DaySecrets, last: DaySecret
) -> PartedChain | None:
    """Return the parted end of the chain that ends with `last`. No result under its secrets is final."""
    found, later = None, list[DaySecret]()
    secret: DaySecret | None = last
    while secret is not None and not decided_table.has_final(connection, secret.key_id):
        later.insert(0, secret)
        [(position,)] = fetch_all(connection, "SELECT position FROM day_key WHERE key_id = ?", secret.key_id)
        then = network_state.at(position)
        for lei in list_excluded(then, secret):
            # An SP that came later follows the chain, once it is granted the secrets.
            if any(lei in network_state.served_by(one.sp) for one in then.by_lei[lei].delegations):
                found = PartedChain(later.copy(), position, lei)
        query = "SELECT 1 FROM day_key WHERE key_id = ? AND length(entry)"  # open trades keep theirs live
        secret = secrets.by_id(secret.previous) if fetch_all(connection, query, secret.previous) else None
    return found
