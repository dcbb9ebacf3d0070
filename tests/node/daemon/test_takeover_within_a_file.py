"""A host dies between the blocks of one file: no trade or receipt is doubled or lost."""

import asyncio
import re
from collections.abc import Callable
from pathlib import Path

import pytest
from scenes.messages.mt_messages import allocation
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL
from scenes.nodes.scene import in_folder, until
from scenes.nodes.standby_hosts import Host, enabled, take_over, two_hosts

from node.core.ledger.block import parse_archived_block
from node.core.ledger.entry import EntryKind
from node.pipeline.publishing import outbox

GOLDEN = Path(__file__).parents[2] / "golden" / "iso20022"


def mt_trade(name: str) -> bytes:
    """Two MT514, each of which gets a receipt."""
    return b"".join(allocation(f"{name}-{n}", f"F{n}", n, 2, block=name) for n in (1, 2))


def iso_trade(name: str) -> bytes:
    """A block message and its two funds, which get one receipt together."""
    texts = [(GOLDEN / case / "message.xml").read_text() for case in ("block", "fund-1-of-2", "fund-1-of-2")]
    second = {"CurInstrNb": "002", "SfkpgAcct": "F2", "Unit": "10000", "GrssTradAmt": "28455000"}
    second |= {"ExctgBrkrAmt": "28455", "CsmptnTax": "2845", "SttlmAmt": "28486300"}
    for number, changes in enumerate(({}, {}, second)):
        for tag, value in {"TxId": f"{name}-{number}", "BlckId": name, **changes}.items():
            place = rf"(<{tag}>(?:\s*<Amt Ccy=\"JPY\">)?)[^<]+"
            texts[number] = re.sub(place, rf"\g<1>{value}", texts[number])
    texts[2] = texts[2].replace("<Id>F1</Id>", "<Id>F2</Id>")
    return "".join(texts).replace("<BICFI>BRKAJPJT", "<BICFI>ASMGJPJT").encode()


def cut_off_after_one_trade(host: Host, monkeypatch: pytest.MonkeyPatch) -> None:
    """End each block behind its first trade, and let no block follow that one."""

    def fit(entries: list[bytes]) -> int:
        trades = (at + 1 for at, entry in enumerate(entries) if entry[1] == EntryKind.SEALED)
        return next(trades, len(entries))

    async def append(raw: bytes, *rest, append=host.ledger.append) -> int:
        sequence = await append(raw, *rest)
        if any(entry[1] == EntryKind.SEALED for entry in parse_archived_block(raw).entries):
            host.ledger.cut()
        return sequence

    monkeypatch.setattr(outbox, "count_fitting_entries", fit)
    monkeypatch.setattr(host.ledger, "append", append)


@pytest.mark.parametrize(
    ("name", "trade", "expected"),
    [("mt", mt_trade, ["K1-1", "K1-2", "K2-1", "K2-2"]), ("iso", iso_trade, ["K1-0", "K2-0"])],
)
async def test_each_trade_and_each_receipt_comes_once(
    name: str,
    trade: Callable[[str], bytes],
    expected: list[str],
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
):
    served = {"sp1": (INVESTOR,), "sp2": (BROKER,), "sp3": (RIVAL,)}
    scene = in_folder(tmp_path, MemoryLedger(), {"sp1": [name]}, served)
    async with two_hosts(tmp_path, scene) as hosts:
        a, b = hosts.a, hosts.b
        await enabled(hosts)
        cut_off_after_one_trade(a, monkeypatch)
        arriving = asyncio.create_task(a.arrives(name, trade("K1") + trade("K2")))
        await until(lambda: b.rows("SELECT 1 FROM said"))
        arriving.cancel()
        await take_over(hosts, a, b)

        def receipts() -> list[str]:
            text = b"".join(one.raw for one in b.link.to(name)).decode()
            return sorted(re.findall(r"(?:RELA//|<InstgPtyTxId>)(K\d-\d)", text))

        await until(lambda: {"K2-0", "K2-1"} & set(receipts()))  # the ledger's receipt of the last trade
        assert receipts() == expected
        assert b.rows("SELECT COUNT(*) FROM said") == [(2,)]
        assert b.rows("SELECT 1 FROM outcome WHERE kind <> 'receipt'") == []
        assert b.rows("SELECT state FROM raw") == [("ordered",)]
