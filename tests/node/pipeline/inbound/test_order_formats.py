"""An order format in any client's bytes selects the tariff whose amounts the custodian is sent."""

import re
from pathlib import Path

import pytest
from scenes.messages import iso_messages, mt_messages
from scenes.messages.native_messages import statuses
from scenes.nodes.network_setup import INVESTOR, client
from scenes.nodes.scene import Scene, running
from scenes.stores.store_reader import open_reader
from scenes.trading.calculated_trades import (
    AT_10_BP,
    allocation,
    calculating,
    delivered,
    execution,
    fixed_allocation,
    instructed,
    json_allocation,
    send,
    tagged,
)

from canonical.encoding import canonical_bytes
from node.consortium.setup.package_data import shared_folder
from node.core.store import decrypted_table
from node.pipeline.clients.client import Client
from node.pipeline.contracts.unsupported_fields import has_unsupported_fields
from node.workflow.trade_actions.amendments import DATE_FIELD, build_figure_form
from node.workflow.trade_actions.party_state import load_party_state

RATES = {"discretionary": "0.0007", "algorithmic": "0.0004", "program": "0.0003"}
MIXED, PROGRAM, ALGORITHMIC = [56_953_820, 28_467_520], [56_928_780, 28_464_389], [56_935_040, 28_467_520]
DISCRETIONARY = [56_953_820, 28_476_909]
FILL = "17=E0 39=1 14=100 151=29900"
TERMS = "54=1 48=JP3633400001 22=4 6=2845.5 15=JPY 75=20261120 64=20261125"
HEADINGS = (
    "Trade Ref,Order ID,Trade Date,Settlement Date,Side,ISIN,Price,Currency,Fund,Quantity,Execution Method"
)


def report(tags: str = "") -> tuple[str, bytes]:
    return "broker", execution(tags)


def rows(**columns: str) -> tuple[str, bytes]:
    return "investor", allocation(columns)


def fix_allocation(first: str = "", last: str = "") -> tuple[str, bytes]:
    head = f"35=J 70=A1 71=0 626=2 73=1 11=O1 53=30000 453=1 448=BRKAJPJT 447=B 452=1 {TERMS}"
    return "fix", tagged(f"{head} 78=2 79=F1 80=20000 {first} 79=F2 80=10000 {last}")


def confirmation(fund: str, quantity: int, commission: int, tags: str = "") -> tuple[str, bytes]:
    head = f"35=AK 664=C{fund} 666=0 773=2 665=4 73=1 11=O1 453=1 448=ASMGJPJT 447=B 452=9 {TERMS}"
    return "broker", tagged(f"{head} 79={fund} 80={quantity} 12={commission} 13=3 {tags}")


def table(first: str, second: str, name: str = "table") -> tuple[str, bytes]:
    terms = "A1,O1,2026-11-20,2026-11-25,Buy,JP3633400001,2845.5,JPY"
    return name, f"{HEADINGS}\n{terms},F1,20000,{first}\n{terms},F2,10000,{second}\n".encode()


def mt514(fund: str, number: int, code: bytes = b"TRAD") -> tuple[str, bytes]:
    return "mt", mt_messages.allocation(f"A{number}", fund, number, 2).replace(
        b"TRTR//TRAD", b"TRTR//" + code
    )


def mt513(field: bytes = b"") -> tuple[str, bytes]:
    return "mt-broker", mt_messages.execution("E1", "30000").replace(b":22H::BUSE", field + b":22H::BUSE")


def scene_of(folder: Path, rates: dict[str, str] = RATES, **more: object) -> Scene:
    scene, own = calculating(folder, rates, **more), folder / "mappings"
    own.mkdir()
    (own / "refusal.toml").write_bytes((shared_folder("mappings") / "delimited/refusal.toml").read_bytes())
    for name, columns in (("table", ""), ("ignoring", '"Execution Method" = "ignored"')):
        head = f'format = "delimited"\nmessage = "{name}"\nrefusal = ["refusal"]'
        layout = f'[layout]\nname = "{name}"\ncolumns = {HEADINGS.split(",")}'
        (own / f"{name}.toml").write_text(f"{head}\n{layout}\n[table]\ncolumns = {{{columns}}}\n")
        settings = client("investor", mappings=str(own), reads={name: name}, copies={})
        scene.sp2.clients += (settings.model_copy(update={"name": name}),)
    scene.sp1.clients += (client("mt-broker"), client("xml", staff={"confirmation": "trades"}))
    scene.sp2.clients += (client("mt"), client("iso", copies={"execution_notice": "setr.027"}))
    return scene


async def play(scene: Scene, steps) -> list[int]:
    async with running(scene):
        for step in steps:
            await send(scene, *step)
        assert scene.sp1.rows("SELECT * FROM set_aside") == []
        return instructed(scene)


STATED = {
    "only the manager": (ALGORITHMIC, report(), rows(執行区分="アルゴ")),
    "only 847": (ALGORITHMIC, report("21=1 847=1"), rows()),
    "only a fill": (ALGORITHMIC, report(f"{FILL} 847=1"), report("21=1"), rows()),
    "another order's fill": (DISCRETIONARY, report(f"{FILL} 847=1 37=B2"), report("21=3"), rows()),
    "only a corrected report": (ALGORITHMIC, report("847=1 6=2800"), report("17=E2 19=E1 150=G"), rows()),
    "only the 8": (
        ALGORITHMIC,
        report("847=1"),
        confirmation("F1", 20000, 22764),
        confirmation("F2", 10000, 11382),
        rows(),
    ),
    "principal without a tariff": (ALGORITHMIC, report("528=P 847=1"), rows(執行区分="アルゴ")),
    "529": (PROGRAM, report("21=1 529=1"), rows(執行区分="プログラム")),
    "after a J's accounts": (ALGORITHMIC, report(), fix_allocation(last="847=1")),
    "in a J's accounts": (MIXED, report(), fix_allocation("21=3", "847=1")),
    "in AKs": (
        MIXED,
        confirmation("F1", 20000, 39837, "21=3"),
        confirmation("F2", 10000, 11382, "847=1"),
        rows(),
    ),
    "csv": (MIXED, report(), rows(執行区分="裁量", 明細執行区分="|アルゴ")),
    "json": (MIXED, report(), ("json", json_allocation({"orderFormat": "Care"}, orderFormat="algorithmic"))),
    "fixed width": (MIXED, report(), ("fixed", fixed_allocation("D".rjust(64), "A".rjust(64)))),
    "table": (MIXED, report(), table("計らい注文", "ALGO")),
    "MT514": ([AT_10_BP[0], PROGRAM[1]], mt513(), mt514("F1", 1), mt514("F2", 2, b"PROG")),
    "MT513": (DISCRETIONARY, mt513(b":22F::TOOR//DISC\r\n"), mt514("F1", 1), mt514("F2", 2)),
}


@pytest.mark.parametrize("case", STATED)
async def test_a_stated_format_selects_the_tariff(tmp_path: Path, case: str):
    scene, (nets, *steps) = scene_of(tmp_path), STATED[case]
    assert await play(scene, steps) == nets, [delivered(scene, one)[-1:] for one in dict(steps)]


async def test_a_principal_tariff_goes_before_the_handling(tmp_path: Path):
    scene = scene_of(tmp_path, {"algorithmic": "0.0004", "principal": "0.0003"})
    assert await play(scene, (report(f"{FILL} 847=1"), report("47=P"), rows())) == PROGRAM


async def test_two_formats_are_a_break(tmp_path: Path):
    assert await play(scene := scene_of(tmp_path), (report("21=3"), rows(執行区分="アルゴ"))) == []
    assert statuses(scene.sp2)[-1] == "MISM"


@pytest.mark.parametrize(
    "manager", [rows(執行区分="アルゴ", 明細執行区分="|VWAP"), table("Algo", "VWAP")], ids=["csv", "table"]
)
async def test_without_a_tariff_for_it_a_format_changes_nothing(tmp_path: Path, manager):
    assert await play(scene_of(tmp_path, {}), (report("21=3"), manager)) == AT_10_BP


async def test_an_unclear_format_is_rejected_at_its_cell(tmp_path: Path):
    async with running(scene_of(tmp_path)) as scene:
        await send(scene, *report())
        for step, *words in (
            (rows(明細執行区分="アルゴ|VWAP"), "3,明細執行区分,VWAP", "this one is unknown"),
            (("fixed", fixed_allocation("X".rjust(64))), "order_format", "commission depends"),
            (table("Algo", "VWAP"), "Execution Method", "this one is unknown"),
            (table("Algo", ""), "State it in every row"),
            (table("Algo", "Algo", "ignoring"), "Execution Method: Algo"),
        ):
            await send(scene, *step)
            assert all(one in delivered(scene, step[0])[-1] for one in words), delivered(scene, step[0])[-1]
        assert instructed(scene) == []


AMOUNTS = {"手数料": "39837|11382", "消費税": "3983|1138", "受渡金額": "56953820|28467520"}


async def test_a_program_trade_in_iso_20022(tmp_path: Path):
    messages = (
        iso_messages.head().replace(b">TRAD<", b">PROG<", 1),
        iso_messages.fund(1, ExctgBrkrAmt="17073", CsmptnTax="1707", SttlmAmt="56928780"),
        iso_messages.fund(2, ExctgBrkrAmt="8536", CsmptnTax="853", SttlmAmt="28464389"),
    )
    scene = scene_of(tmp_path)
    assert await play(scene, (report("37=ORD-778120"), ("iso", *messages))) == PROGRAM


async def test_copies_have_the_formats(tmp_path: Path):
    scene = scene_of(tmp_path)
    await play(scene, (report("529=1"), rows()))
    marks = {
        "mt": "TRTR//PROG",
        "iso": "<Cd>PROG<",
        "investor": "プログラム",
        "json": '"program"',
        "xml": ">program<",
    }
    assert [name for name, mark in marks.items() if mark not in "".join(delivered(scene, name))] == []


async def test_a_backup_provider_can_answer_messages_with_formats(tmp_path: Path):
    await play(scene := scene_of(tmp_path), (report("847=1"), rows(明細執行区分="アルゴ")))
    for node, name, reference in ((scene.sp1, "broker", "E1"), (scene.sp2, "investor", "A1")):
        own = Client(next(one for one in node.clients if one.name == name), node.network, None)
        with open_reader(node) as view:
            [sent] = decrypted_table.submissions_with(view.connection, reference, own.institution.lei)
        assert own.foreign_echo(sent) is not None, name


async def test_an_amendment_from_the_page_keeps_each_funds_format(tmp_path: Path):
    scene = scene_of(tmp_path)
    canonical = {"format": "canonical", "mappings": "canonical", "reads": {"submission": "canonical"}}
    scene.sp2.clients += (client("rival", institution=INVESTOR, **canonical, copies={}),)
    async with running(scene):
        await send(scene, *report())
        await send(scene, *rows(明細執行区分="裁量|アルゴ"))
        [(trade,)] = scene.sp2.rows("SELECT DISTINCT trade FROM outcome WHERE status = 'MAGR'")
        with open_reader(scene.sp2) as view:
            state = load_party_state(view, INVESTOR, trade)
        [messages] = build_figure_form(state, {DATE_FIELD: "2026-11-26"}).offer.groups
        assert all(has_unsupported_fields(one, "matching/6") for one in messages)
        named = (canonical_bytes(one.model_copy(update={"reference": "A2"})) for one in messages)
        await send(scene, "rival", b'{"messages": [%b]}' % b",".join(named))
        await send(scene, "broker", tagged("35=P 70=A2 87=0 75=20261120"))
        replacement = re.findall(r"<(?:SettlementDate|OrderFormat|Net)>([^<]+)", delivered(scene, "xml")[-1])
        assert replacement == ["2026-11-26", "discretionary", "56953820", "algorithmic", "28467520"]
