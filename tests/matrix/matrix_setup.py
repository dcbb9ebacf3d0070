"""Set up the providers of the matrix with the manual's commands, and run them on a ledger in memory."""

import pickle
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from dataclasses import replace
from datetime import UTC, datetime, time
from pathlib import Path
from unittest.mock import patch

from matrix_firms import FIRMS, choose_rules
from matrix_styles import BOND, DAY, isin
from matrix_wire import SAMPLE_NUMBERS, write_samples
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import lei
from scenes.tooling import virtual_time
from week_provider import Network, run_network, tuned
from week_setup import Setup, add_settings, write_table
from week_traffic import Firm, Message, Ssi, Week

from node.consortium.setup.genesis import NEW_NETWORK_DEFAULTS
from node.core.base.private_file import write_private

CLOSE = datetime.combine(DAY, time(21, 15), UTC)  # a quarter of an hour after New York's
WAVE = 100  # the cells that share a copy of the network, each with a security of its own
FUNDS = ("F1", "F2")
Pairs = Sequence[tuple[str, str]]  # the codes of a broker and a manager that trade with each other
_SAVED = Path("network.pickle")


async def set_up_network(pairs: Pairs, providers: int, version: str) -> None:
    """Set a network up in the current folder, and save its ledger there. The rehearsals are left out."""
    virtual_time.begin()
    week, ledger = describe_firms(pairs), MemoryLedger()
    setup = MatrixSetup(week, providers)
    with (
        tuned(),
        patch.dict(NEW_NETWORK_DEFAULTS, contract=version),
        patch("node.cli.client_proof.run_rehearsal", lambda *_: False),
    ):
        await setup.found_network()
        async with run_network(ledger, setup.firms) as network:
            await setup.add_clients()
            await setup.sign_all_rules()
            guests = [
                await setup.add_guest(network.providers[0], guest, setup.firms[sponsor])
                for guest in setup.guests
                for sponsor in guest.counterparties
            ]
            await network.run_periodic_tasks()
            await network.collect_deliveries()
    saved = (ledger._blocks, ledger._sequences, setup.firms, guests)
    write_private(_SAVED, pickle.dumps(saved))


@asynccontextmanager
async def run_saved_network() -> AsyncIterator[Network]:
    """Run the network that `set_up_network` has left in the current folder."""
    virtual_time.begin()
    ledger = MemoryLedger()
    ledger._blocks, ledger._sequences, firms, guests = _load_saved()
    with tuned():
        async with run_network(ledger, firms) as network:
            yield replace(network, guests=guests)


def _load_saved() -> tuple:
    return pickle.loads(_SAVED.read_bytes())  # noqa: S301 - our own file


class MatrixSetup(Setup):
    """The weeks' set-up for the firms of the matrix. Of two providers, the second serves the managers."""

    def __init__(self, week: Week, providers: int) -> None:
        firms = (
            replace(one, provider=f"sp{providers}")
            if one.role == "manager" and one.channel != "guest"
            else one
            for one in week.firms
        )
        super().__init__(replace(week, firms=(*firms,)), {code: firm.options for code, firm in FIRMS.items()})

    async def activate_clients(self) -> None:
        """See Setup."""
        for firm in self.members:
            if copies := FIRMS[firm.code].copies:
                add_settings(self.get_home(firm) / "onboarding" / f"{firm.code}.toml", "copies", dict(copies))
        await super().activate_clients()

    async def sign_all_rules(self) -> None:
        """Have each pair of firms sign the rules that the manual prescribes for its styles."""
        for broker in (one for one in self.members if one.role == "broker"):
            for manager in broker.counterparties:
                if rules := choose_rules(broker.code, manager):
                    await self.sign_rules(replace(broker, counterparties={manager: ""}), rules)

    def write_securities(self) -> str:
        """List a share and a bond for each cell of a wave, and the samples' shares."""
        listing = {"market": "XNYS", "currency": "USD"}
        bonds = [
            {"isin": isin(one, is_bond=True), "name": f"Sample {one}", "ticker": "", **listing, **BOND}
            for one in range(1, WAVE + 1)
        ]
        shares = [
            {"isin": isin(one), "name": f"Sample {one}", "ticker": f"C{one:05}", **listing, "kind": "share"}
            for one in (*range(1, WAVE + 1), *SAMPLE_NUMBERS)
        ]
        return write_table("securities.csv", bonds + shares)


def describe_firms(pairs: Pairs) -> Week:
    """Describe the firms as on their onboarding forms, with a plain trade of each style as their samples."""
    firms = [_describe_firm(code, pairs) for code in FIRMS if any(code in pair for pair in pairs)]
    samples = (
        Message(CLOSE, DAY, firm.code, raw, (), f"{firm.code}.{FIRMS[firm.code].extension}")
        for firm in firms
        for raw in write_samples(firm.code)
    )
    ssis = (ssi for firm in firms for ssi in describe_ssis(firm))
    return Week((DAY,), "YAKUJO", {"US": "America/New_York"}, (*firms,), (), (*ssis,), (*samples,), (), None)


def _describe_firm(code: str, pairs: Pairs) -> Firm:
    firm, others = FIRMS[code], (one for pair in pairs if code in pair for one in pair if one != code)
    return Firm(
        *(code, f"Example {code}", firm.role, firm.channel, lei(f"MATRIX{code.upper()}"), firm.bic),
        zone="America/New_York",
        comp_id=code.upper() if firm.channel.startswith("FIX") else None,
        funds=FUNDS if firm.role == "manager" else (),
        counterparties={one: FIRMS[one].bic for one in others},
    )


def describe_ssis(firm: Firm) -> list[Ssi]:
    if not firm.funds:
        return [Ssi(firm.code, None, "US", "DTCYUS33XXX", "CLEAUS33XXX", "0418", "B100")]
    return [Ssi(firm.code, fund, "US", "DTCYUS33XXX", "CUSTUS33XXX", "2317", fund) for fund in firm.funds]
