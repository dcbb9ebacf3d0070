"""A client sends one message for each of three funds. In every format, each is answered about its fund."""

import re
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import pytest
from scenes.messages.json_client import speaking_json
from scenes.messages.mapping_scene import fix_bytes
from scenes.messages.mt_messages import FIGURES, cancelled, confirmation
from scenes.messages.single_funds import (
    canonical,
    csv,
    csv_taken_back,
    fixed_width,
    fixed_width_taken_back,
    iso,
    iso_taken_back,
    own_json,
    own_json_taken_back,
    own_xml,
    own_xml_taken_back,
    split_in_fix,
    split_in_fix_taken_back,
    split_in_mt,
    split_in_mt_taken_back,
)
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, OPEN_FIGURES, SERVED, client, founded
from scenes.nodes.scene import Node, running, two_nodes

from node.consortium.setup.settings import ClientSettings

FUNDS = ("F1", "F2", "F3")
SIDES = {"broker": BROKER, "investor": INVESTOR}


class Row(NamedTuple):
    """A format. told: the codes in an answer, where it names a reference.

    hears: the codes for the message that is refused, the one that is affirmed or confirmed, the one that is
    cancelled, and its cancellation. block: what the broker's notice names, where an asset manager splits that
    block fund by fund.
    """

    client: str
    says: Callable[[str, str], bytes]
    takes_back: Callable[[str, str], bytes]
    told: Callable[[str, str], list[str]]
    hears: tuple[str, str, str, str]
    block: dict[str, object] | None = None


def fix(name: str, fund: str, head: str = "666=0") -> bytes:
    parties = "453=1|448=ASMGJPJT|447=B|452=9"
    terms = "73=1|11=O1|54=1|55=[N/A]|48=JP3633400001|22=4|75=20261116|60=20261116-01:00:00|64=20261118"
    figures = "6=500|15=JPY|381=300000|118=300330|12=300|13=3|136=1|137=30|138=JPY|139=9"
    session = "49=CLIENT|56=YAKUJO|34=2|52=20261116-01:00:00"
    more = f"773=2|665=4|{terms}|{parties}|80=600|862=1|528=A|863=600|79={fund}|{figures}"
    return fix_bytes(f"35=AK|{session}|664={name}|{head}|{more}|")


def mt(name: str, fund: str) -> bytes:
    return confirmation(name, fund).replace(b"20261120", b"20261117").replace(b"20261125", b"20261119")


def own(name: str, fund: str) -> bytes:
    return confirmed(name, fund, {"trade_date": "2026-11-19", "links": {"client_order": "O4"}})


def confirmed(name: str, fund: str, terms: dict[str, object]) -> bytes:
    return canonical({"confirmation": name, "block": False, "funds": [f"{fund} 10000"], **terms, **SIDES})


def taken_back(name: str, cancels: str) -> bytes:
    return canonical({"cancellation": name, "cancels": cancels, **SIDES})


def affirmed(name: str, answers: str, *, yes: bool) -> bytes:
    said = {"affirmation": name, "answers": answers, "affirmed": yes, **SIDES}
    return canonical(said | ({} if yes else {"remarks": "not ours"}))


def refused(name: str, answers: str) -> bytes:
    """The broker does not take a split."""
    said = {"allocation_response": name, "answers": answers, "agreed": False, "remarks": "not ours"}
    return canonical(said | SIDES)


def of(trade_date: str, settlement_date: str, **links: str) -> dict[str, object]:
    """Build the dates and links of a broker's notice."""
    return {"trade_date": trade_date, "settlement_date": settlement_date, "links": links}


def codes(mention: str, code: str) -> Callable[[str, str], list[str]]:
    """Return a function that finds the codes in a text, if the text mentions a reference."""
    return lambda text, name: re.findall(code, text) if re.search(mention.format(name), text) else []


def behind(pattern: str, flags: re.RegexFlag = re.DOTALL) -> Callable[[str, str], list[str]]:
    """Return a function that finds the code after a reference, in a text about several messages."""
    return lambda text, name: re.findall(pattern.format(name), text, flags)


ROWS = (
    Row(
        "broker",
        fix,
        lambda name, of: fix(name, "F3", f"666=2|772={of}"),
        codes(r"\x01664={}\x01", r"\x01940=(\d)"),
        ("1 2", "1 1 3", "1 1", "1 1"),
    ),
    Row(
        "mt-broker",
        mt,
        lambda name, of: cancelled(mt(name, "F3"), of),
        codes(r"20C::RELA//{}\r", r":25D::\w+//(\w+)"),
        ("PACK NMAT", "PACK NMAT MACH", "PACK NMAT", "PACK CAND"),
    ),
    Row(
        "own",
        own,
        taken_back,
        codes(r'"reference":"{}"', r'"status":"([a-z_]+)"'),
        (
            "received funds_mismatched",
            "received pending matched",
            "received pending",
            "received cancelled",
        ),
    ),
    Row(
        "iso",
        iso,
        iso_taken_back,
        behind(r"<ExctgPtyTxId>{}<(?:(?!</Document>).)*?<(?:PrcgSts|MtchgSts|CxlPrcgSts)>\s*<(\w+)"),
        (
            "AckdAccptd Umtchd Umtchd",
            "AckdAccptd PdgPrcg Umtchd Mtchd Mtchd",
            "AckdAccptd PdgPrcg Umtchd CxlCmpltd",
            "AckdAccptd CxlCmpltd",
        ),
    ),
    Row(
        "xml",
        own_xml,
        own_xml_taken_back,
        behind(r"<Reference>{}<.*?<Status>(\w+)"),
        ("received funds_mismatched", "received matched", "received", "received cancelled"),
    ),
    Row(
        "fix",
        split_in_fix,
        split_in_fix_taken_back,
        behind(r"\x0170={}\x01.*?\x0187=(\d)"),
        ("3 3 2 2", "3 3 0 0", "3 3", "3 0"),
        of("2026-11-12", "2026-11-16", client_order="O6"),
    ),
    Row(
        "mt",
        split_in_mt,
        split_in_mt_taken_back,
        codes(r"20C::RELA//{}\r", r":25D::\w+//(\w+)"),
        ("PACK NMAT NMAT NMAT", "PACK NMAT NAFI NMAT", "PACK NMAT CAND", "PACK"),
        of("2026-11-20", "2026-11-25", investor_block="K7"),
    ),
    Row(
        "csv",
        csv,
        csv_taken_back,
        behind(r"^[^,]*,{}(?:,[^,]*){{4}},([^,]*)", re.MULTILINE),
        (
            "受付 照合中 照合中 ファンド不一致 不一致 ファンド不一致",
            "受付 照合中 照合中 一致 一致 一致",
            "受付 照合中 照合中 取消済",
            "受付 取消済",
        ),
        of("2026-11-11", "2026-11-13", client_order="O8"),
    ),
    Row(
        "json",
        own_json,
        own_json_taken_back,
        behind(r'"reference": ?"{}".*?"status": ?"(\w+)"'),
        (
            "received pending funds_mismatched funds_mismatched",
            "received pending matched matched",
            "received pending",
            "received cancelled",
        ),
        of("2026-11-10", "2026-11-12", client_order="O9"),
    ),
    Row(
        "fixed-width",
        fixed_width,
        fixed_width_taken_back,
        behind(r"^.{{64}}{:<32}.{{28}}(\w+)", re.MULTILINE),
        (
            "RECV PEND PEND DIFF DIFF DIFF",
            "RECV PEND PEND MACH MACH MACH",
            "RECV PEND PEND CANC",
            "RECV CANC",
        ),
        of("2026-11-09", "2026-11-11", client_order="O10"),
    ),
)


def clients_of_brokers() -> tuple[ClientSettings, ...]:
    reads = {"setr.027.001.05": "setr.027.broker", "setr.029.001.02": "setr.029.broker"}
    canonical_broker = speaking_json("broker").model_copy(update={"name": "own"})
    in_iso = client("iso", institution=BROKER, reads=reads)
    return client("broker"), client("mt-broker"), canonical_broker, in_iso, client("xml")


def clients_of_managers() -> tuple[ClientSettings, ...]:
    in_csv = client("investor", copies={})
    in_fixed_width = client("investor", copies={}, format="fixed_width", mappings="fixed_width")
    return (
        speaking_json("investor"),
        *(client(name, copies={}) for name in ("fix", "mt", "json")),
        in_csv.model_copy(update={"name": "csv"}),
        in_fixed_width.model_copy(update={"name": "fixed-width"}),
    )


def list_codes_about(node: Node, client_name: str, told: Callable[[str, str], list[str]], name: str) -> str:
    """The codes that a client has had about one of its messages, in order."""
    encoding = "cp932" if client_name == "csv" else "utf-8"
    texts = [one.raw.decode(encoding) for one in node.link.to(client_name)]
    pieces = [piece for text in texts for piece in re.split(r"(?=\{1:)", text)]
    return " ".join(code for piece in pieces for code in told(piece, name))


async def test_each_message_is_answered_about_its_own_fund(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """The first fund is refused, the second accepted, and the message about the third cancelled."""
    monkeypatch.setitem(FIGURES, "F3", FIGURES["F2"])
    scene = two_nodes(tmp_path, MemoryLedger())
    scene.sp1.clients, scene.sp2.clients = clients_of_brokers(), clients_of_managers()
    for node in scene.nodes.values():
        node.network = founded(SERVED, also=("F3",), agreeing=OPEN_FIGURES)
    rows = [(number, row, scene.sp2 if row.block else scene.sp1) for number, row in enumerate(ROWS)]
    async with running(scene):
        for fund in FUNDS:
            for number, row, node in rows:
                await node.arrives(row.client, row.says(f"R{number}{fund}", fund))
        await scene.settled()
        for number, row, _ in rows:
            if row.block:
                notice = {"notice": f"N{number}", "quantity": "30000", **row.block, **SIDES}
                await scene.sp1.arrives("own", canonical(notice))
        await scene.settled()
        for fund, yes in (("F1", False), ("F2", True)):
            for number, row, _ in rows:
                name, answers = f"A{number}{fund}", f"R{number}{fund}"
                if not row.block:
                    await scene.sp2.arrives("investor", affirmed(name, answers, yes=yes))
                else:
                    said = confirmed(name, fund, row.block) if yes else refused(name, answers)
                    await scene.sp1.arrives("own", said)
            await scene.settled()
        for number, row, node in rows:
            await node.arrives(row.client, row.takes_back(f"R{number}X", f"R{number}F3"))
        await scene.settled()
        told = {
            row.client: tuple(
                list_codes_about(node, row.client, row.told, f"R{number}{each}") for each in (*FUNDS, "X")
            )
            for number, row, node in rows
        }
    assert told == {row.client: row.hears for row in ROWS}
