"""The incidents of the recoveries drill, each with its repair by the manual's commands."""

import asyncio
import shutil
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from pathlib import Path
from random import Random
from typing import Final

from node.consortium.setup.cards import CARD_FILE
from node.consortium.setup.node_folder import NETWORK_FILE, NODE_FILE
from node.core.base.command_protocol import SOCKET_FILE
from node.trials.demo.errors import DemoError
from node.trials.demo.market import PROVIDERS
from node.trials.demo.providers import DemoProvider
from node.trials.drill.recovery_network import BACKED_UP_FIRMS, RecoveryNetwork

MEANWHILE_SECONDS: Final = (1.0, 4.0)
STORE_FILES: Final = "yakujo.db*"
OWN: Final = ("clients", "data", "keys", CARD_FILE, NETWORK_FILE, NODE_FILE)
"""The entries of a provider's folder that belong to the node, unlike the clients' exchange folders."""
DUPLICATE_KEY_REASON: Final = "another node runs with the same key"


@dataclass(frozen=True, slots=True)
class IncidentContext:
    """The drill network and the random source with which a simulated incident runs."""

    stage: RecoveryNetwork
    random: Random

    def pick_provider(self) -> DemoProvider:
        """Pick one of the three providers at random."""
        return self.stage.providers[self.random.choice(PROVIDERS)]

    async def trade_on(self) -> None:
        """Wait a few seconds while the firms keep trading."""
        await asyncio.sleep(self.random.uniform(*MEANWHILE_SECONDS))


async def lose_store(scene: IncidentContext) -> None:
    """Kill a random node and delete its store; then restore and restart it."""
    provider = scene.pick_provider()
    await _lost(scene, provider)
    for file in provider.data.glob(STORE_FILES):
        file.unlink()
    await scene.stage.restore(provider.sp)


async def restore_older_backup(scene: IncidentContext) -> None:
    """Lose a random node's whole host, and rebuild it from a slightly older backup."""
    provider, folder = scene.pick_provider(), scene.stage.folder
    key, backups, made = folder / "backup-key", folder / f"backups-{provider.sp}", folder / "made-anew"
    if not key.exists():
        await scene.stage.run(provider.sp, "keys", "reader", key, "--name", "backups")
    await scene.stage.run(
        provider.sp, "backup", "take", backups, provider.folder, "--reader", key / "reader.toml"
    )
    await scene.trade_on()
    await _lost(scene, provider)
    for name in OWN:
        _remove(provider.folder / name)
    await scene.stage.run(provider.sp, "backup", "restore", backups, made, "--key", key)
    for name in OWN:
        (made / name).rename(provider.folder / name)
    _remove(made)
    await scene.stage.restore(provider.sp)


async def replace_host(scene: IncidentContext) -> None:
    """Move a random node to a new host, and check that the old host then refuses to start."""
    provider = scene.pick_provider()
    old, new = (provider.folder / name for name in ("old-host", "new-host"))
    await scene.stage.end(provider.sp)
    shutil.copytree(provider.data, old, ignore=shutil.ignore_patterns(SOCKET_FILE))
    shutil.rmtree(provider.data / "nats")
    await scene.stage.start(provider.sp)
    await scene.trade_on()
    await scene.stage.level()
    await scene.stage.end(provider.sp)
    provider.data.rename(new)
    old.rename(provider.data)
    reason = await scene.stage.refused(provider.sp)
    if DUPLICATE_KEY_REASON not in reason:
        raise DemoError(f"the old host of {provider.sp} exited for an unexpected reason: {reason}")
    _remove(provider.data)
    new.rename(provider.data)
    await scene.stage.start(provider.sp)


async def lose_keys(scene: IncidentContext) -> None:
    """Lose a node's keys, issue new ones, and have another provider grant it access to past days."""
    other, second, provider = (scene.stage.providers[sp] for sp in PROVIDERS)
    leis = [firm.lei for firm in BACKED_UP_FIRMS]
    await _lost(scene, provider)
    secret = provider.folder / "keys" / "cluster.secret"
    shutil.rmtree(secret.parent)
    given = [word for lei in leis for word in ("--institution", lei)]
    await scene.stage.run(provider.sp, "init", provider.folder, "--member", "--sp", provider.sp, *given)
    card = provider.folder / CARD_FILE
    for voter in (other, second):
        await scene.stage.run(voter.sp, "network", "replace-key", card, voter.folder)
    members = await scene.stage.run_json(other.sp, "network", "members")
    numbers = {one["lei"]: one["next_number"] for one in members["institutions"]}
    for lei in leis:
        identity, statement = scene.stage.folder / "institutions" / lei, scene.stage.folder / f"{lei}.json"
        network = ("--network", other.folder / NETWORK_FILE, "--number", str(numbers[lei]))
        await scene.stage.run(other.sp, "firm", "delegate", identity, card, *network, "--output", statement)
        await scene.stage.run(other.sp, "firm", "submit", statement, other.folder)
        statement.unlink()
    shutil.copy2(other.folder / "keys" / secret.name, secret)
    await scene.stage.restore(provider.sp)
    for lei in leis:
        await scene.stage.run(
            second.sp, "keys", "grant", second.folder, "--institution", lei, "--sp", provider.sp
        )


INCIDENTS: Final[dict[str, Callable[[IncidentContext], Awaitable[None]]]] = {
    "a lost store": lose_store,
    "an older backup": restore_older_backup,
    "a replaced host": replace_host,
    "lost keys": lose_keys,
}


async def _lost(scene: IncidentContext, provider: DemoProvider) -> None:
    """Kill a provider's host, and record that its store is lost."""
    await scene.stage.kill_host(provider.sp)
    await provider.end()  # stop the host's other processes
    scene.stage.mark_store_lost()


def _remove(path: Path) -> None:
    if path.is_dir():
        shutil.rmtree(path)
    else:
        path.unlink(missing_ok=True)
