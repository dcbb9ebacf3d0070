"""The network of `yakujo bench whole --funds`: a broker confirms each fund, and the manager affirms each."""

import time
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any, Final

from typing_extensions import override

from adapters.clock import current_time
from adapters.format import Fields, NativeMessage
from node.trials.bench.close_network import LargeManager
from node.trials.bench.scene import FIELDS_OF_KIND, build_trade
from node.trials.bench.whole_network import CUSTODIAN, DELIVERED, WholePathNetwork
from node.trials.demo.custodians import custodian_of
from node.trials.demo.dates import TOKYO, list_trade_dates
from node.trials.demo.fix_messages import build_affirmation
from node.trials.demo.market import BROKER, DemoFirm
from node.trials.demo.program import YakujoProgram
from node.trials.demo.scenario import DemoPayload

_ALLOCATION: Final = "35=J"


class FundByFundNetwork(WholePathNetwork):
    """One provider, whose asset manager has many funds. Its methods raise DemoError."""

    def __init__(self, program: YakujoProgram, folder: Path, funds: int) -> None:
        super().__init__(program, folder, 1)
        self._manager = LargeManager(**asdict(replace(self._firms[1], format="fix")), fund_count=funds)
        self._firms = (BROKER, self._manager)

    async def confirm_block(self, funds: int) -> None:
        """Allocate a block, confirm and then affirm each of its funds, and wait for the instructions."""
        self._trades += 1
        [dates] = list_trade_dates(current_time(TOKYO).date())
        quantities = {one.code: 100 * number for number, one in enumerate(self._manager.funds[:funds], 10)}
        trade = build_trade(self._trades, quantities, (BROKER.bic, self._manager.bic), dates)
        shares, block = trade["78"], f"J{self._trades:08}"
        assert isinstance(shares, list), "a repeating group"
        split: list[Fields] = [{"79": one["79"], "80": one["80"]} for one in shares]
        allocation: Fields = {**trade, **FIELDS_OF_KIND["J"], "626": "2", "70": block, "78": split}
        self._due[BROKER.client, _ALLOCATION] += 1
        await self._send([[self._encode(self._manager, "J", block, allocation)]])

        names, nets = [f"K{self._trades}-{one['79']}" for one in shares], [str(one["154"]) for one in shares]
        self._due.update((self._manager.client, net) for net in nets)
        confirmations = (
            self._encode(BROKER, "AK", name, _build_confirmation(name, block, trade, share))
            for name, share in zip(names, shares, strict=True)
        )
        await self._send([[one] for one in confirmations])

        self._due.update((bank, net) for bank in self._out_folders for net in nets)
        affirmations = {name: build_affirmation(name, str(trade["75"]), affirmed=True) for name in names}
        await self._send([[self._encode(self._manager, "AU", *one)] for one in affirmations.items()])

    def _encode(self, firm: DemoFirm, kind: str, reference: str, fields: Fields) -> DemoPayload:
        raw = self._format.encode([NativeMessage(kind, self._format.sort_fields(kind, fields))])
        return DemoPayload(firm.client, f"{kind}-{reference}", raw)

    @override
    def _build_plan(self) -> dict[str, Any]:
        funds = ({"code": one.code, "scheme": "proprietary"} for one in self._manager.funds)
        rules = {"agreeing": {"own_figures_first": False}}  # the manager states no amounts
        return super()._build_plan() | {
            "relationships": [{"broker": BROKER.lei, "investor": self._manager.lei, "rules": rules}],
            "funds": [{"investor": self._manager.lei, "account": one} for one in funds],
        }

    @override
    def _add_banks(self) -> None:
        for firm in self._firms:
            self._add_bank(custodian_of(firm), CUSTODIAN)

    @override
    def _receive(self, client: str, raw: bytes) -> tuple[()]:
        """Count net amounts and the allocation's copy, but no statuses: each message has its own."""
        self._last_progress = time.monotonic()
        self._due.subtract((client, net) for net, _ in DELIVERED.findall(raw.decode()) if net)
        if _ALLOCATION.encode() in raw:
            self._due[client, _ALLOCATION] -= 1
        return ()


def _build_confirmation(reference: str, block: str, trade: Fields, share: Fields) -> Fields:
    """Build the fields of a Confirmation (35=AK) of one of a trade's funds. block: the allocation's id."""
    return {
        **{tag: value for tag, value in trade.items() if tag not in ("53", "78")},
        **{tag: share[tag] for tag in ("79", "80", "12", "13", "136")},
        "664": reference,
        "666": "0",
        "773": "2",
        "665": "4",
        "70": block,
        "55": "[N/A]",
        "862": [{"528": "A", "863": share["80"]}],
        "381": str(int(str(share["80"])) * int(str(trade["6"]))),
        "118": share["154"],
    }
