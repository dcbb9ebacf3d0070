"""Three members upgrade, and vote from matching/7 to 8, while trades are open, agreed and changing."""

import re
from contextlib import ExitStack
from unittest.mock import patch

from api_firms import build_earlier_program
from consortium import CONF, SERVED, Consortium, done, level
from growing_network import INSTRUCTION, NET_AMOUNTS, SETTLEMENT_COLUMNS
from scenes.nodes.network_setup import allow_earlier_versions
from scenes.nodes.running_node import YAKUJO, as_data, until
from scenes.peers.fix_peers import fix_text
from scenes.settlement.instructed_custodians import status

from node.consortium.setup.genesis import NEW_NETWORK_DEFAULTS

AGREED, ONLY_REPORTED, ONLY_ALLOCATED, AMENDED, REBOOKED, CANCELLED, DURING_THE_VOTE = range(1, 8)
CORRECTED_NET = "56965000"
CORRECTION = {"56910": "50000", "5691": "5000", "56972601": CORRECTED_NET}  # F1's commission, tax and net


class VotingNetwork(Consortium):
    """The broker at sp1, and the manager with its custodian at sp2. A trade's number is in its accounts."""

    def start(self, stack: ExitStack) -> None:
        """Found the network with matching/7, and run it with the last release that reads messages on that."""
        with allow_earlier_versions(), patch.dict(NEW_NETWORK_DEFAULTS, contract="matching/7"):
            self.found()
        self.serve("sp2", "custodian")
        self.confirmed = set[str]()
        for sp in SERVED:
            self.daemons[sp].program = (build_earlier_program("0.10.0"),)
            self.daemons[sp].start()
            stack.callback(self.daemons[sp].end)
        for sp in SERVED:
            self.daemons[sp].wait_until_it_runs()

    def send_report(self, number: int, head: str = "", *, is_corrected: bool = False) -> None:
        """Send the broker's AS. head: its reference and action, if it is not the first."""
        text = re.sub(r"(B20261120|7203)-1", rf"\1-{number}", (CONF / "samples" / "report.fix").read_text())
        text = text.replace("\x01", "|").replace(
            f"755=B20261120-{number}|71=0", head or f"755=B{number}|71=0"
        )
        changes = CORRECTION if is_corrected else {}
        fields = [(int(tag), changes.get(value, value)) for tag, value in re.findall(r"(\d+)=([^|]*)", text)]
        self._drop("sp1", "broker-files", f"{dict(fields)[755]}.fix", fix_text(*fields[2:-1]))

    def send_allocation(self, number: int, action: str = "新規") -> None:
        """Send the manager's file: new, corrected (訂正) or cancelled (取消)."""
        sample = (CONF / "samples" / ("corrected.csv" if action == "訂正" else "allocations.csv")).read_text(
            "cp932"
        )
        text = re.sub(r"(A20261120|7203)-1", rf"\1-{number}", sample).replace("新規", action)
        for old, new in CORRECTION.items() if action == "訂正" else ():
            text = text.replace(f'"{int(old):,}"', f'"{int(new):,}"')
        details = (
            SETTLEMENT_COLUMNS,
            *(f"JJSDJPJT,BAGTJPJT,CUSTJPJT,{number}-{fund}" for fund in NET_AMOUNTS),
        )
        rows = "".join(f"{row},{added}\r\n" for row, added in zip(text.splitlines(), details, strict=True))
        self._drop("sp2", "manager-cp932", f"{number}-{action}.csv", rows.encode("cp932"))

    def read_trades(self, sp: str) -> dict[str, str]:
        """Return the status of each trade, by its id."""
        return {one["trade"]: one["status"] for one in as_data("trade", "list", self.folder(sp))}

    def await_statuses(self, *statuses: str) -> None:
        """Wait until both firms' nodes have trades in these statuses, and no others."""
        until(lambda: all(sorted(self.statuses(sp)) == sorted(statuses) for sp in ("sp1", "sp2")))

    def list_messages(self, function: str) -> list[tuple[str, str, str]]:
        """List the reference, account and amount in each of the custodian's messages of one function."""
        files = (self.folder("sp2") / "exchange" / "custodian" / "out").glob("*.fin")
        messages = (
            one for file in files for one in file.read_text().split("{1:") if f":23G:{function}" in one
        )
        return [found for one in messages for found in INSTRUCTION.findall(one)]

    def list_instructions(self, function: str) -> list[tuple[str, str]]:
        """List their accounts and amounts."""
        return sorted(one[1:] for one in self.list_messages(function))

    def confirm_cancellations(self) -> int:
        """Have the custodian confirm each new cancellation, and return the number of all its messages."""
        for reference in {one[0] for one in self.list_messages("CANC")} - self.confirmed:
            self._drop("sp2", "custodian", f"{reference}.fin", status(reference, "CPRC//CAND"))
            self.confirmed.add(reference)
        return len(self.list_messages("NEWM")) + len(self.confirmed)


def list_funds(*numbers: int) -> list[tuple[str, str]]:
    return [(f"{number}-{fund}", net) for number in numbers for fund, net in NET_AMOUNTS.items()]


def test_nothing_is_lost_or_sent_twice(tmp_path):
    network = VotingNetwork(tmp_path)
    with ExitStack() as stack:
        network.start(stack)
        before = open_trades_under_7(network)
        for daemon in (network.daemons[sp] for sp in SERVED):
            daemon.end()
            daemon.program = (YAKUJO,)
            daemon.start()
            daemon.wait_until_it_runs()
        network.told("propose", "contract", "matching/8", network.folder("sp3"))
        network.send_report(DURING_THE_VOTE)
        network.send_allocation(DURING_THE_VOTE)
        assert network.told("propose", "contract", "matching/8", network.folder("sp1"))["in_effect"]

        network.send_allocation(ONLY_REPORTED)
        network.send_report(ONLY_ALLOCATED)
        network.send_allocation(AMENDED, "訂正")
        # The broker cancels and rebooks across the manager's amendment, which only 8 takes as a consent.
        network.send_report(REBOOKED, f"755=C{REBOOKED}|71=2|795=B{REBOOKED}|796=1")
        network.send_report(REBOOKED, f"755=R{REBOOKED}|71=0", is_corrected=True)
        network.send_report(CANCELLED, f"755=C{CANCELLED}|71=2|795=B{CANCELLED}|796=1")
        network.await_statuses(*["MAGR"] * 6, "CANA")

        corrected = [(f"{number}-F1", CORRECTED_NET) for number in (AMENDED, REBOOKED)]
        outdated = [(f"{number}-F1", NET_AMOUNTS["F1"]) for number in (AMENDED, REBOOKED)]
        expected = sorted(list_funds(*range(1, 8)) + corrected), sorted(list_funds(CANCELLED) + outdated)
        until(lambda: network.confirm_cancellations() >= sum(map(len, expected)))
        level(network, *SERVED)
        after = network.read_trades("sp1")
        assert after == network.read_trades("sp2")
        assert {trade for trade, one in before.items() if one != "NMAT"} <= after.keys()
        used = [
            name.partition(":")[0] for name in as_data("trade", "stats", network.folder("sp2"))["contracts"]
        ]
        assert used == ["matching/7", "matching/8"]
    assert (network.list_instructions("NEWM"), network.list_instructions("CANC")) == expected
    for sp, client in (("sp1", "broker-files"), ("sp2", "manager-cp932")):
        answers = [one.read_bytes() for one in (network.folder(sp) / "exchange" / client / "out").iterdir()]
        assert len(set(answers)) == len(answers) > len(after)
        assert list((network.folder(sp) / "exchange" / client / "error").iterdir()) == []
        done("ledger", "audit", network.folder(sp))


def open_trades_under_7(network: VotingNetwork) -> dict[str, str]:
    """Leave one trade agreed, two open and three changing. Return their statuses."""
    agreed = (AGREED, AMENDED, REBOOKED, CANCELLED)
    for number in (*agreed, ONLY_REPORTED):
        network.send_report(number)
    for number in (*agreed, ONLY_ALLOCATED):
        network.send_allocation(number)
    until(lambda: network.list_instructions("NEWM") == sorted(list_funds(*agreed)))
    network.send_report(AMENDED, f"755=R{AMENDED}|71=1|795=B{AMENDED}|796=1", is_corrected=True)
    network.send_allocation(REBOOKED, "訂正")
    network.send_allocation(CANCELLED, "取消")
    network.await_statuses("MAGR", "NMAT", "NMAT", "CREQ", "CREQ", "CREQ")
    return network.read_trades("sp1")
