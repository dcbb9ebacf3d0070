"""One day of three firms in FIX, MT514 and JSON, with 17 kinds of change for each asset manager.

A model wrote the files in `year_end` from the manual, without sight of the source; all firms are invented.
`traffic.jsonl` has each file's round, client, name and text. Round 1 is an ordinary day with two real breaks,
rounds 2 to 6 are the changes, and rounds 7 to 9 cancel the correction of a further block.
`books.csv` has the funds that both firms have booked after round 6, by the firms' own arithmetic.
"""

import csv
import json
import re
import shlex
import shutil
from collections import Counter
from decimal import Decimal
from itertools import count
from pathlib import Path
from typing import NamedTuple

import pytest
from custodian_messages import parse_message
from scenes.nodes.running_node import free_ports
from scenes.tooling import virtual_time
from week_provider import run_provider, tuned
from week_setup import type_command

FILES = Path(__file__).with_name("year_end")
FIRMS = {"brk": "549300HALVARDSEC7778", "alder": "213800ALDERASSET4118", "birch": "529900BIRCHCAPIT6362"}
INIT = """init sp1 --alone --sp sp1 --bic PROVGB2L --name example --host 127.0.0.1 --port {port} \
    --time-zone Europe/London --mirror none"""
COMMANDS = """
client add brk sp1 --sample brk.log --files --institution {brk} --name Halvard --role broker --bic HALVGB2L \
    --counterparty {alder} --counterparty {birch} --ssis brk-ssis.csv --securities securities.csv \
    --prepared-by Ames
client add alder sp1 --sample alder.fin --institution {alder} --name Alder --role investor --bic ALDRGB2L \
    --counterparty {brk} --funds alder-funds.csv --ssis alder-ssis.csv --prepared-by Bell
client add birch sp1 --sample birch.json --institution {birch} --name Birch --role investor --bic BRCHLU2L \
    --counterparty {brk} --funds birch-funds.csv --ssis birch-ssis.csv --prepared-by Cole \
    --column ignored=/header/createdAt
client add brk-custodian sp1 --custodian PARBFRPP --institution {brk}
client add alder-custodian sp1 --custodian CITIGB2L --institution {alder}
client add birch-custodian sp1 --custodian SBOSLULX --institution {birch} --answer format=iso20022
client sign brk-identity sp1/onboarding/brk.request.json --approved-by Dunn --accept terms
client sign alder-identity sp1/onboarding/alder.request.json --approved-by Dunn --accept terms
client sign birch-identity sp1/onboarding/birch.request.json --approved-by Dunn --accept terms
client activate sp1 brk.signed.json alder.signed.json birch.signed.json \
    brk-custodian alder-custodian birch-custodian
"""
ORDINARY = r"[AB]D\d+"
# The position rule holds these blocks, since the broker never answers the cancellation of a similar one.
BESIDE_A_CANCELLATION = "AM14N|BM14N"


class Instruction(NamedTuple):
    """The terms of an instruction at a firm's custodian."""

    firm: str
    receives: bool
    isin: str
    quantity: int
    currency: str
    amount: Decimal
    settles: str
    account: str
    their_account: str


class Custodians:
    """The three custodians, which confirm each cancellation."""

    def __init__(self, provider):
        self._provider, self._live, self._numbers = provider, {}, count(1)

    async def play(self, *rounds):
        """Send the firms' files of some rounds, and answer after each until the node sends no more."""
        rows = [json.loads(line) for line in (FILES / "traffic.jsonl").read_text("utf-8").splitlines()]
        for number in rounds:
            for _, client, name, text in (row for row in rows if row[0] == number):
                await self._provider.deliver(client, name, text.encode(), name)
                await self._answer()
            await self._provider.run_periodic_tasks()
            await self._answer()

    async def _answer(self):
        while sent := await self._provider.collect_deliveries():
            for one in (one for one in sent if one.client.endswith("-custodian")):
                message, _ = parse_message(one.raw)
                reference, cancels, _ = message.identify()
                if cancels:
                    del self._live[cancels]
                    number = next(self._numbers)
                    status = message.write_status(number, "CAND").encode()
                    await self._provider.deliver(one.client, str(number), status, f"status-{number}")
                else:
                    assert reference not in self._live
                    self._live[reference] = describe(one.client.removesuffix("-custodian"), message.terms)

    def count_live(self):
        """Count the instructions that are not cancelled."""
        return Counter(self._live.values())


def describe(firm, terms):
    quantity = int(terms.quantity.removeprefix("UNIT/").rstrip(","))
    amount = terms.amount[:3], Decimal(terms.amount[3:].rstrip(",").replace(",", "."))
    accounts = terms.account, terms.their_account
    return Instruction(firm, terms.receives, terms.isin, quantity, *amount, terms.settlement_date, *accounts)


def expect(pattern):
    """Count both sides' instructions for the booked blocks whose reference matches a pattern."""
    expected = Counter()
    for row in csv.DictReader((FILES / "books.csv").read_text("utf-8").splitlines()):
        if re.fullmatch(pattern, row["block"]):
            figures = row["isin"], int(row["quantity"]), row["currency"], Decimal(row["net"]), row["settles"]
            buys, accounts = row["side"] == "B", (row["account"], row["broker_account"])
            expected[Instruction(row["manager"], buys, *figures, *accounts)] += 1
            expected[Instruction("brk", not buys, *figures, *reversed(accounts))] += 1
    return expected


def list_items(provider, firm):
    return {(one.cause.value, one.reference) for one in provider.read_queue(FIRMS[firm]).items}


@pytest.mark.timeout(900)
@pytest.mark.starts_at("2027-01-01T07:00")
async def test_the_custodians_hold_what_both_firms_have_booked(tmp_path, monkeypatch):
    shutil.copytree(FILES, tmp_path, dirs_exist_ok=True)
    monkeypatch.chdir(tmp_path)
    virtual_time.begin()
    with tuned():
        await type_command(*shlex.split(INIT.format(port=free_ports(1))))
        async with run_provider(tmp_path / "sp1") as provider:
            for line in COMMANDS.format(**FIRMS).strip().splitlines():
                await type_command(*shlex.split(line))
            custodians = Custodians(provider)

            await custodians.play(1)
            assert custodians.count_live() == expect(ORDINARY)
            assert list_items(provider, "brk") == {("price", "HC000249"), ("charges", "HC000255")}

            await custodians.play(2, 3, 4, 5, 6)
            booked, live = expect(".*"), custodians.count_live()
            assert (booked - live, live - booked) == (expect(BESIDE_A_CANCELLATION), Counter())
            assert ("settlement", "AL0000845") in list_items(provider, "alder")
            assert ("settlement", "BM14N") in list_items(provider, "birch")

            await custodians.play(7, 8, 9)
            assert ("consent", "HC002397") in list_items(provider, "brk")
