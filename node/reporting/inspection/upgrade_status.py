"""The state of a node's upgrade for `yakujo status`: what waits until it is final, and what to do."""

import datetime
import re
import sqlite3
from collections.abc import Iterator, Sequence
from typing import Final

from pydantic import TypeAdapter

from canonical.contracts import CONTRACTS
from node.consortium.network.act_descriptions import short_contract
from node.consortium.network_state.state import NetworkState
from node.core.base.output_model import OutputModel
from node.core.base.version import read_release
from node.core.store.store import drop_setting, read_setting, save_setting
from node.pipeline.publishing import capabilities
from node.pipeline.publishing.upgrade_state import is_pending, read_upgrade

_MATCHING: Final = "voting for a new matching version"
_AWAITED: Final = "upgrade awaits"  # a setting


class AwaitedHost(OutputModel):
    """A standby or added node that keeps an upgrade from becoming final. release: None if it is silent."""

    host: str
    release: str | None

    @property
    def remedy(self) -> str:
        """The host's obstacle to the upgrade, with its remedy."""
        if self.release is not None:
            return f"{self.host} runs {self.release}: upgrade it first"
        return (
            f"{self.host} does not respond, and may run an earlier release: start it, or if it is gone for"
            f" good, run `yakujo node finalize --gone {self.host}`"
        )


class PendingUpgrade(OutputModel):
    """An upgrade that is not final.

    final_after: the day after which it becomes final by itself; None if it does not. is_held: the operator
    has said to wait. follows: the owner of an added node. waiting: the protections that wait.
    new_matching: a version that the members have voted in, and that the earlier release lacks.
    """

    release: str
    final_after: datetime.date | None
    is_held: bool
    follows: str | None
    waiting: tuple[str, ...]
    awaited_hosts: tuple[AwaitedHost, ...]
    new_matching: str | None

    def iter_advice(self) -> Iterator[str]:
        """Yield the sentences that say what to do."""
        yield from (f"Host {host.remedy}." for host in self.awaited_hosts)
        if self.new_matching is not None:
            yield f"The members have voted for {self.new_matching}, which your earlier release lacks."
        if self.follows is not None:
            yield f"This node follows its owner: run `yakujo node finalize` at {self.follows}."
        elif self.final_after is None and self.awaited_hosts and not self.is_held:
            yield "Clients' messages stay unread until no host holds it back. It is then final at once."
        elif self.final_after is None:
            yield "Run `yakujo node finalize` when you no longer need the way back."
        elif self.awaited_hosts:
            yield f"Once no host holds it back, it becomes final by itself after {self.final_after}."
            yield "That closes the way back. With `yakujo node finalize --wait`, it waits for your command."
        else:
            yield f"It becomes final by itself after {self.final_after}, which closes the way back."
            yield "`yakujo node finalize` does that now. With --wait, it waits for your command."


_HOSTS: Final = TypeAdapter(tuple[AwaitedHost, ...])


def read_pending_upgrade(
    connection: sqlite3.Connection, state: NetworkState, sp: str
) -> PendingUpgrade | None:
    """Return the state of this node's upgrade; None if it is final, or the node has never run."""
    upgrade, names = read_upgrade(connection, sp), capabilities.read_names(connection, sp)
    if upgrade.is_final if upgrade is not None else (names is None and sp not in state.installed):
        return None
    owner, is_held = state.provider_of(sp), upgrade is not None and upgrade.has_way_back and upgrade.is_held
    voted = (one.contract for one in state.contracts.all[1:] if one.contract is not None)
    lacked = next((one for one in voted if one not in state.installed.get(sp, (one,))), None)
    is_timed = upgrade is not None and upgrade.has_way_back and not is_held and owner == sp
    waiting = [one.protection for one in capabilities.CAPABILITIES]
    if len(state.installed.get(sp, ())) < len(CONTRACTS):
        waiting.append(_MATCHING)
    return PendingUpgrade(
        release=read_release(),
        final_after=upgrade.last_open_day if upgrade is not None and is_timed else None,
        is_held=is_held,
        follows=owner if owner != sp else None,
        waiting=tuple(waiting),
        awaited_hosts=_HOSTS.validate_json(read_setting(connection, _AWAITED) or "[]"),
        new_matching=short_contract(lacked) if lacked else None,
    )


def suggest_finalizing(connection: sqlite3.Connection, state: NetworkState, fault: str) -> str:
    """Return a sentence to follow an act's fault, if that names nodes whose upgrades are not final."""
    words = re.findall(r"[a-z0-9-]+", fault)
    names = " and ".join(
        one.sp for one in state.now.nodes if one.sp in words and is_pending(connection, one.sp)
    )
    return f". The upgrade of {names} counts only once it is final: `yakujo node finalize`" if names else ""


def save_awaited_hosts(connection: sqlite3.Connection, hosts: Sequence[AwaitedHost]) -> None:
    """Keep the active host's last survey for `yakujo status`."""
    text, stored = _HOSTS.dump_json(tuple(hosts)).decode(), read_setting(connection, _AWAITED)
    if hosts and text != stored:
        save_setting(connection, _AWAITED, text)
    elif not hosts and stored is not None:
        drop_setting(connection, _AWAITED)
