"""Apply governance acts and announced day keys from the ledger to the store and the network state."""

import datetime
import sqlite3
from collections.abc import Callable

import structlog

from adapters.errors import YakujoError
from adapters.messages import CodedText
from node.consortium.encryption.day_secrets import DaySecrets
from node.consortium.network.act import (
    ActInvalidError,
    AgreeRules,
    Delegate,
    DestroyDay,
    RemoveMember,
    ReplaceIdentity,
    Revoke,
    decode_act,
)
from node.consortium.network.act_mandates import SignByMandate
from node.consortium.network.act_moves import MoveFirm, MoveStep
from node.consortium.network_state.replay import load_announced_keys, replay_acts
from node.consortium.network_state.rules_history import rules_alarm_key
from node.consortium.network_state.state import ActRejectedError, NetworkState
from node.core.base.log_throttle import ThrottledLog
from node.core.keys.keyring import KeyRing
from node.core.ledger.entry import DayKeysEntry
from node.core.store.alarms import clear_alarm, raise_alarm
from node.core.store.awaited_days import defer_if_unreadable
from node.core.store.set_aside import WorkItem, WorkKind
from node.core.store.store import fetch_all
from node.pipeline.contracts.deferral import DeferralQueue
from node.pipeline.contracts.versions import MatchingVersion
from node.pipeline.replica.day_shredder import DayShredder
from node.pipeline.settlement.recovery.moved_firms import apply_move

log = structlog.get_logger(__name__)
_lines = ThrottledLog(log)


class GovernanceHandler:
    """Applies governance acts from the ledger. Writer thread only.

    ring: of a running node, which loads new keys when their institution delegates.
    """

    def __init__(
        self,
        sp: str,
        network_state: NetworkState,
        secrets: DaySecrets,
        shredding: DayShredder,
        deferral: DeferralQueue,
    ) -> None:
        self._sp = sp
        self._network_state = network_state
        self._secrets = secrets
        self._shredding = shredding
        self._deferral = deferral
        self.ring: KeyRing | None = None
        self.before_destruction: Callable[[sqlite3.Connection, int], None] = lambda _, __: None

    def load_stored(self, connection: sqlite3.Connection) -> None:
        """Load the stored governance acts and announced keys into the network state."""
        replay_acts(self._network_state, connection)
        load_announced_keys(self._network_state, connection)

    def take(
        self, connection: sqlite3.Connection, sp: str, position: int, day: datetime.date, raw: bytes
    ) -> None:
        """Record and apply a governance act from a block that provider `sp` built on `day`."""
        in_effect, fault, act = False, None, None
        try:
            act = decode_act(raw)
            in_effect = self._network_state.apply(sp, act, position, day)
        except (ActInvalidError, ActRejectedError) as error:
            fault = str(error)
            log.warning("governance_act_rejected", position=position, sp=sp, fault=fault)
        connection.execute(
            "INSERT INTO act VALUES (?, ?, ?, ?, ?, ?)",
            (position, sp, day.isoformat(), raw.decode("utf-8", "backslashreplace"), in_effect, fault),
        )
        if in_effect and act is not None:
            log.info("governance_act_in_force", position=position, sp=sp, act=act.act)
            match act:
                case Delegate() | Revoke() | ReplaceIdentity():
                    self._load_added_keys()
                    self._secrets.retire_institution(connection, act.institution)
                case MoveFirm():
                    self._move(connection, position, act)
                case DestroyDay():
                    self.before_destruction(connection, position)
                    self._shred(connection, position, act.institution, act.day, in_portions=True)
                case AgreeRules() | SignByMandate():
                    self._check_rules(connection, act if isinstance(act, AgreeRules) else act.agreement)
                case RemoveMember():
                    for gone in self._network_state.at(position).nodes:
                        if act.sp in (gone.sp, gone.owner):
                            clear_alarm(connection, f"diverged/{gone.sp}")
                            self._retire_all(connection, gone.sp, position)

    def shred_again(self, connection: sqlite3.Connection, *leis: str) -> None:
        """Repeat these institutions' orders to destroy days, for data that has become readable since."""
        for lei in leis:
            for day in self._network_state.shredded.get(lei, ()):
                self._shred(
                    connection, self._network_state.shredded_at(lei, day), lei, day, in_portions=False
                )

    def shred_now(
        self,
        connection: sqlite3.Connection,
        position: int,
        lei: str,
        day: datetime.date,
        contract: MatchingVersion,
        *,
        in_portions: bool = True,
    ) -> bool:
        """Destroy an institution's day, or defer that while a relationship is on hold or a file is away.

        Return False if only a portion is done: the order is then deferred, and all matching waits behind it.
        """
        is_ready = False
        if not self._deferral.holds_back_shred(lei):
            subject = f"destroying {day} for {self._network_state.now.by_lei[lei].name}"
            with defer_if_unreadable(
                connection, lambda: WorkItem(WorkKind.MATCHING, str(position), subject, lei)
            ):
                self._shredding.recall(connection, lei, day)
                is_ready = True
        if not is_ready:
            self._deferral.hold_shred(connection, position, lei, day)
        elif in_portions and self._shredding.erase_portion(connection, lei, day, contract):
            self._deferral.defer_shred(connection, position, lei, day)
            return False
        else:
            self._shredding.take(connection, lei, day, contract)
        return True

    def store_day_keys(
        self, connection: sqlite3.Connection, sp: str, position: int, entry: DayKeysEntry
    ) -> None:
        """Store the public keys that a provider announces for an institution's coming days."""
        try:
            for number, key in enumerate(entry.keys):
                day = entry.first_day + datetime.timedelta(days=number)
                self._network_state.announce(sp, entry.delegation, day, key)
                connection.execute(
                    "INSERT OR REPLACE INTO announced VALUES (?, ?, ?, ?, ?)",
                    (sp, entry.delegation, day.isoformat(), key, position),
                )
        except (ActRejectedError, OverflowError) as error:
            _lines.warning("announced_keys_skipped", sp=sp, fault=str(error))

    def _move(self, connection: sqlite3.Connection, position: int, act: MoveFirm) -> None:
        apply_move(connection, self._sp, position, act)
        if act.step is MoveStep.FINISH:
            self._secrets.retire_institution(connection, act.institution)

    def _load_added_keys(self) -> None:
        """Load new keys without waiting for a reload: the very next entry may be encrypted for them."""
        if self.ring is not None:
            try:
                self.ring.add(self.ring.read_added())
            except (YakujoError, OSError) as error:  # the alarm `membership` follows
                log.warning("new_keys_not_loaded", reason=str(error))

    def _shred(
        self,
        connection: sqlite3.Connection,
        position: int,
        lei: str,
        day: datetime.date,
        *,
        in_portions: bool,
    ) -> None:
        contract = self._deferral.contract(position)
        if contract is None:
            self._deferral.defer_shred(connection, position, lei, day)
        else:
            self.shred_now(connection, position, lei, day, contract, in_portions=in_portions)

    def _check_rules(self, connection: sqlite3.Connection, act: AgreeRules) -> None:
        """Raise an alarm if new rules are void, or unreadable so that this node cannot match."""
        sides = (act.broker, act.investor)
        if self._secrets.is_complete(*sides) and not self._network_state.agreed.is_known(act):
            text = CodedText(
                "alarm_rules_unreadable", broker=act.broker, investor=act.investor, version=act.version
            )
            raise_alarm(connection, rules_alarm_key(*sides), text)
        key = f"mandate/{act.broker}/{act.investor}"
        if reason := self._network_state.agreed.list_void(sides).get(act.version):
            named = act.model_dump(include={"broker", "investor", "version"})
            raise_alarm(connection, key, CodedText("alarm_rules_void", **named, reason=reason))
        else:
            clear_alarm(connection, key)

    def _retire_all(self, connection: sqlite3.Connection, sp: str, position: int) -> None:
        """Retire the secrets that a departed member could read."""
        for institution in self._network_state.at(position).institutions:
            if any(d.sp == sp for d in institution.delegations):
                self._secrets.retire_institution(connection, institution.lei)


def empty_announced_keys(connection: sqlite3.Connection, rows: list[tuple[bytes, str, int]]) -> None:
    """Drop the bytes of announced keys that an archived day holds. rows: delegation, day and position."""
    # Deleted and inserted again: an UPDATE would leave the pages nearly empty.
    query = """DELETE FROM announced WHERE delegation = ? AND day = ? AND position = ?
        RETURNING sp, delegation, day, position"""
    deleted = [row for one in rows for row in fetch_all(connection, query, *one)]
    connection.executemany("INSERT INTO announced VALUES (?, ?, ?, x'', ?)", deleted)
