"""Setup of providers' folders by this release or the previous one, with its documented commands."""

import shutil
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

from node.consortium.setup.cards import CARD_FILE
from node.consortium.setup.node_folder import NETWORK_FILE, write_toml_data
from node.trials.demo.market import (
    FIRMS,
    MANAGER_G,
    PROVIDER_BICS,
    PROVIDERS,
    DemoFirm,
    build_network_plan,
)
from node.trials.demo.program import YakujoProgram
from node.trials.demo.provider_setup import configure_providers
from node.trials.demo.providers import DemoProvider

TRADING: Final = (*FIRMS, MANAGER_G)
"""The firms of the upgrade drill: FIX, the API, CSV and ISO 20022."""


async def found_providers(
    program: YakujoProgram,
    folder: Path,
    firms: Sequence[DemoFirm] = TRADING,
    plan: dict[str, Any] | None = None,
) -> tuple[DemoProvider, ...]:
    """Create a provider for each replica in the plan, with the commands of `program`. Raises DemoError."""
    plan = plan or _plan()
    members = PROVIDERS[: plan["replicas"]]
    first, *others = founders = [folder / sp for sp in members]
    write_toml_data(folder / "plan.toml", plan)
    cards = [one / CARD_FILE for one in founders]
    assemble = ("network", "assemble", folder / "plan.toml", *cards, "--output", first / NETWORK_FILE)
    await program.run_all([*_cards(folder, firms, members), assemble, ("network", "sign", first)])
    for other in others:
        shutil.copy(first / NETWORK_FILE, other)
    signatures = [one / f"{one.name}.signature.toml" for one in founders]
    collect = [
        ("network", "sign", one, *(file for file in signatures if file.parent != one)) for one in founders
    ]
    if others:
        await program.run_all([*(("network", "sign", other) for other in others), *collect])
    return tuple(
        replace(one, program=program) for one in configure_providers(folder, firms, members, is_older=True)
    )


def _cards(folder: Path, trading: Sequence[DemoFirm], members: Sequence[str]) -> Iterator[tuple[str, ...]]:
    """Yield the commands that create all keys and have the institutions sign their providers' cards."""
    for firm in trading:
        yield "firm", "identity", str(folder / "institutions" / firm.lei), "--institution", firm.lei
    for sp in members:
        firms = [firm for firm in trading if firm.sp == sp]
        institutions = [word for firm in firms for word in ("--institution", firm.lei)]
        yield "init", str(folder / sp), "--member", "--sp", sp, "--bic", PROVIDER_BICS[sp], *institutions
        for firm in firms:
            identity, card = folder / "institutions" / firm.lei, folder / sp / CARD_FILE
            yield "firm", "delegate", str(identity), str(card), "--founding", build_network_plan()["name"]


def _plan() -> dict[str, Any]:
    # After Tokyo's shipped deadline, the clients would get reminders, which the scenario does not expect.
    deadlines: dict[str, object] = {"from_trade_date": "2026-01-01", "remind_at": []}
    return {**build_network_plan((MANAGER_G,)), "deadlines": [deadlines]}
