"""Each side settles at its own depository, and its instruction names the counterparty's."""

from contextlib import closing
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path

import cbor2
import pytest
from scenes.market_practice.depository_matching import LiveInstruction, match_instructions
from scenes.market_practice.instruction_rules import check_instruction, parse_instruction
from scenes.messages.messages import fix
from scenes.messages.native_messages import affirmed
from scenes.messages.one_fund_trade import allocation, report
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, OPEN_FIGURES, founded
from scenes.nodes.scene import Node, Scene, in_folder, running
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.instructed_custodians import list_sent_to, settled, status
from scenes.stores.plain_store import open_sqlite
from ssi_proposals import JONES, SMITH, SUZUKI, TANAKA, WITH_BACKUP, asked, proposed

from canonical.contracts import NEWEST
from canonical.encoding import canonical_bytes
from canonical.settlement.instruction import SettlementInstruction
from node.core.store.store import STORE_FILE
from node.pipeline.settlement.records.dispatch_record import decode_records, encode_record, start_record
from node.reporting.breaks.day_summary import summarize_day
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.workflow.action_handlers.dispatcher import ActionDispatcher

EUROCLEAR, CLEARSTREAM, FRANKFURT, PARIS = "MGTCBEBEECL", "CEDELULL", "DAKVDEFFXXX", "SICVFRPPXXX"
PRICE, NET = "6=2", "154=2000000"
PLACES = r"(?::23G:|PSET//|:94F::SAFE//)(\S+)"
CORRECTION = "755=A2|71=1|795=A1|796=1"


def build_scene(folder: Path, contract: str = NEWEST, standard: str = "mt", **rules) -> Scene:
    scene = in_folder(
        folder, MemoryLedger(), {"sp1": ["broker"], "sp2": ["fix"]}, WITH_BACKUP, has_ssis=False
    )
    for node in scene.nodes.values():
        node.network = founded(WITH_BACKUP, contract, agreeing=OPEN_FIGURES, **rules)
        node.desk = ActionDispatcher(node.settings, node.network)
    reads = {"MT548": "MT548"} if standard == "mt" else {}
    for node, firm in ((scene.sp1, BROKER), (scene.sp2, INVESTOR)):
        node.clients = (*node.clients, custodian_settings(standard, reads, institution=firm))
    return scene


async def approve_ssi(scene: Scene, node: Node, place: str | None, number: str | None = None, **keys: str):
    is_broker = node is scene.sp1
    maker, checker = (SMITH, JONES) if is_broker else (TANAKA, SUZUKI)
    own = {"agent": "AGNTJPJT" if is_broker else "CUSTJPJT", "participant": number, "account": "777"}
    await scene.settled()
    change = await proposed(node, maker, own=own, place=place, **keys)
    await asked(node, checker, "answer details", change=change, approves="Y")
    await scene.settled()


async def agree(scene: Scene, of_broker: str = "", of_manager: str = ""):
    await scene.settled()
    await scene.sp2.arrives("fix", allocation(PRICE, f"{NET}|{of_manager}"))
    await scene.sp1.arrives("broker", report(PRICE, f"{NET}|{of_broker}"))
    await scene.settled()


def state_place(place: str, source: int = 1, agent: str | None = "AGNTJPJT") -> str:
    """Return a FIX delivery instruction. source: 1 for the broker's, 2 for the asset manager's."""
    bank = f"|782={agent}|783=B|784=30|801=1|785=777|786=10" if agent else ""
    return f"85=1|165={source}|787=S|781={1 + bool(agent)}|782={place}|783=B|784=10{bank}"


async def correct_place(scene: Scene, place: str):
    await scene.sp1.arrives("broker", report(PRICE, f"{NET}|{state_place(place)}", head=CORRECTION))
    await scene.settled()
    await scene.sp2.arrives("fix", affirmed("A2"))
    await scene.settled()


def in_euros(raw: bytes) -> bytes:
    fields = raw.decode().replace("15=JPY", "15=EUR").split("\x01")[2:-2]
    return fix(*(tuple(one.split("=", 1)) for one in fields))


def list_places(scene: Scene) -> tuple[list[str], list[str]]:
    """List function, place of safekeeping and of settlement in the broker's and the manager's messages."""
    return list_sent_to(scene.sp1, "custodian", PLACES), list_sent_to(scene.sp2, "custodian", PLACES)


def list_problems(node: Node, firm: str) -> list[str]:
    with closing(node.reading()) as connection, closing(TradeIndex(node.folder)) as index:
        view, now = (
            StoreReader(node.settings, node.network, connection),
            datetime(2026, 11, 20, 8, tzinfo=UTC),
        )
        return [cause.title.en for cause in summarize_day(view, index, firm, None, now).settlement]


@pytest.mark.parametrize(
    ("broker", "manager"),
    [
        ((EUROCLEAR, "92835"), (CLEARSTREAM, "13463")),
        (("MOTIITMM", None), ("IBRCESMMXXX", None)),
        ((EUROCLEAR, "92835"), ("MGTCBEBE", "97816")),
    ],
)
async def test_custodians_accept_and_match_both_sides(tmp_path, broker, manager):
    async with running(scene := build_scene(tmp_path)):
        await approve_ssi(scene, scene.sp1, *broker)
        await approve_ssi(scene, scene.sp2, *manager)
        await scene.sp2.arrives("fix", allocation(PRICE, NET, currency="EUR"))
        await scene.sp1.arrives("broker", in_euros(report(PRICE, NET)))
        await scene.settled()
        live = []
        for node, (own, number), (other, _) in ((scene.sp1, broker, manager), (scene.sp2, manager, broker)):
            [(raw,)] = node.rows("SELECT bytes FROM delivery WHERE client = 'custodian'")
            assert check_instruction(raw, own_place=own, counterparty_place=other) == []
            live.append(LiveInstruction(parse_instruction(raw), own, participant=number))
        assert match_instructions(live).unmatched == []
        assert list_problems(scene.sp1, BROKER) == list_problems(scene.sp2, INVESTOR) == []


async def test_a_sese_023_has_each_sides_own_depository(tmp_path):
    async with running(scene := build_scene(tmp_path, standard="iso")):
        await approve_ssi(scene, scene.sp2, FRANKFURT)
        await agree(scene, state_place(PARIS))
        pattern = r"<(Dlvrg|Rcvg)SttlmPties>\s*<Dpstry>\s*<Id>\s*<AnyBIC>(\w+)"
        for node in (scene.sp1, scene.sp2):
            assert list_sent_to(node, "custodian", pattern) == [("Dlvrg", PARIS), ("Rcvg", FRANKFURT)]


@pytest.mark.parametrize(
    "pair", [("DTCYUS33", "CDSLCATT"), (EUROCLEAR, "CRSTGB22"), (CLEARSTREAM, FRANKFURT)]
)
async def test_two_depositories_without_a_link_hold_both_sides_and_blame_no_ssi(tmp_path, pair):
    async with running(scene := build_scene(tmp_path)):
        await approve_ssi(scene, scene.sp1, pair[0], "901")
        await approve_ssi(scene, scene.sp2, pair[1], "902")
        await agree(scene)
        assert list_places(scene) == ([], [])
        [problem] = list_problems(scene.sp2, INVESTOR)
        assert f"You settle at {pair[1]}" in problem
        assert "no known link" in settled(scene.sp2)[0].why[0][0]


async def test_a_numbers_scheme_tells_the_depository_of_a_side_without_a_place(tmp_path):
    async with running(scene := build_scene(tmp_path)):
        await approve_ssi(scene, scene.sp1, EUROCLEAR, "92835")
        await approve_ssi(scene, scene.sp2, None, "CEDE/13463")
        await agree(scene)
        assert list_places(scene) == (
            ["NEWM", f"ICSD/{EUROCLEAR}", CLEARSTREAM],
            ["NEWM", f"ICSD/{CLEARSTREAM}", EUROCLEAR],
        )


@pytest.mark.parametrize("keys", [{}, {"market": FRANKFURT}, {"market": "JP"}], ids=str)
async def test_an_affirmation_tells_the_broker_the_managers_depository(tmp_path, keys):
    async with running(scene := build_scene(tmp_path)):
        await approve_ssi(scene, scene.sp2, FRANKFURT, **keys)
        if keys == {"market": "JP"}:  # the broker's place must not select the SSI for French securities
            await approve_ssi(scene, scene.sp2, PARIS, market="FR")
        await scene.sp1.arrives("broker", report(PRICE, f"{NET}|{state_place(PARIS)}"))
        await scene.settled()
        await scene.sp2.arrives("fix", affirmed("A1"))
        await scene.settled()
        assert list_places(scene) == (
            ["NEWM", f"NCSD/{PARIS}", FRANKFURT],
            ["NEWM", f"NCSD/{FRANKFURT}", PARIS],
        )


@pytest.mark.parametrize(
    ("stated", "sent"), [(PARIS, ["NEWM", f"NCSD/{FRANKFURT}", PARIS]), ("MOTIITMM", [])]
)
async def test_a_message_may_state_the_counterpartys_place_but_not_a_third(tmp_path, stated, sent):
    async with running(scene := build_scene(tmp_path)):
        await approve_ssi(scene, scene.sp1, PARIS)
        await approve_ssi(scene, scene.sp2, FRANKFURT)
        await agree(scene, of_manager=state_place(stated, 2, None))
        assert list_places(scene) == (["NEWM", f"NCSD/{PARIS}", FRANKFURT], sent)
        assert ["MOTIITMM" in one for one in list_problems(scene.sp2, INVESTOR)] == ([] if sent else [True])


async def test_a_linked_place_beside_the_firms_own_agent_needs_approval(tmp_path):
    async with running(scene := build_scene(tmp_path)):
        await approve_ssi(scene, scene.sp2, FRANKFURT)
        await agree(scene, state_place(PARIS), state_place(PARIS, 2, "CUSTJPJT"))
        assert list_places(scene)[1] == []


@pytest.mark.parametrize(
    ("before", "after", "later"),
    [
        (FRANKFURT, PARIS, ["CANC", FRANKFURT, "NEWM", f"NCSD/{FRANKFURT}", PARIS]),
        (PARIS, FRANKFURT, ["CANC", f"NCSD/{FRANKFURT}", PARIS, "NEWM", FRANKFURT]),
        (PARIS, "CRSTGB22", ["CANC", f"NCSD/{FRANKFURT}", PARIS]),
        (PARIS, "SICVFRPP", []),
    ],
)
async def test_a_corrected_place_replaces_the_counterpartys_instruction(tmp_path, before, after, later):
    async with running(scene := build_scene(tmp_path)):
        await approve_ssi(scene, scene.sp2, FRANKFURT)
        await agree(scene, state_place(before))
        first, [fund] = list_places(scene)[1], settled(scene.sp2)
        await correct_place(scene, after)
        if later:
            await scene.sp2.arrives("custodian", status(fund.reference, "IPRC//CAND"))
            await scene.settled()
        assert list_places(scene)[1] == first + later


async def test_an_instruction_that_named_the_owners_depository_stays_until_a_person_decides(tmp_path):
    """Release 0.7.0 sent such an instruction for a firm without SSIs."""
    async with running(scene := build_scene(tmp_path)):
        await agree(scene, state_place(PARIS), state_place(FRANKFURT, 2, "CUSTJPJT"))
        [(text,)] = scene.sp2.rows("SELECT expand(instruction) FROM instruction")
        sent = SettlementInstruction.model_validate_json(text)
        earlier = canonical_bytes(replace(sent, place=FRANKFURT, own_place=None)).decode()
        with closing(open_sqlite(scene.sp2.folder / STORE_FILE)) as connection, connection:
            connection.execute("UPDATE instruction SET instruction = ?", (earlier,))
        await scene.sp2.arrives("custodian", status(sent.reference, "IPRC//PACK"))
        await scene.settled()
        await correct_place(scene, PARIS)  # the same details again
        assert list_sent_to(scene.sp2, "custodian") == ["NEWM"]
        assert [(one.reference, one.contradicted_by) for one in settled(scene.sp2)] == [
            (sent.reference, ("message",))
        ]


@pytest.mark.parametrize(
    ("place", "is_sent"),
    [
        (PARIS, True),
        ("CRSTGB22", False),
    ],
)
async def test_linked_places_are_equal(tmp_path, place, is_sent):
    scene = build_scene(tmp_path, compare={"settlement": {"settlement_place": "EXCT"}})
    async with running(scene):
        await approve_ssi(scene, scene.sp2, FRANKFURT)
        await agree(scene, state_place(place))
        assert len(scene.sp2.rows("SELECT 1 FROM instruction")) == is_sent
        assert list_sent_to(scene.sp2, "custodian") == ["NEWM"] * is_sent
        assert list_problems(scene.sp2, INVESTOR) == []


async def test_the_own_place_is_read_from_the_ledger_also_where_release_0_10_0_wrote_it(tmp_path):
    async with running(scene := build_scene(tmp_path)):
        await approve_ssi(scene, scene.sp2, FRANKFURT)
        await agree(scene, state_place(PARIS))
        [(text,)] = scene.sp2.rows("SELECT expand(instruction) FROM instruction")
        with closing(scene.sp2.reading()) as connection:
            record = start_record(connection, SettlementInstruction.model_validate_json(text))
        without = record.row._replace(content=record.row.content.replace(f'"own_place":"{FRANKFURT}",', ""))
        released = cbor2.loads(encode_record(record)) | {"row": without, "own_place": FRANKFURT}
        assert "own_place" not in without.content
        assert decode_records([encode_record(record), cbor2.dumps(released)]) == [record, record]
        assert f'"own_place":"{FRANKFURT}"' in record.row.content


@pytest.mark.parametrize(
    "ssis",
    [[(FRANKFURT, "DE")], [(FRANKFURT, FRANKFURT), ("MOTIITMM", "MOTIITMM")], [(PARIS, "FR")]],
    ids=["for another country", "at two linked depositories", "for the counterparty's country"],
)
async def test_a_link_selects_no_ssi_that_may_be_meant_for_other_securities(tmp_path, ssis):
    async with running(scene := build_scene(tmp_path)):
        for place, market in ssis:
            await approve_ssi(scene, scene.sp2, place, market=market)
        await scene.sp1.arrives("broker", report(f"30=XTKS|{PRICE}", f"{NET}|{state_place(PARIS)}"))
        await scene.settled()
        await scene.sp2.arrives("fix", affirmed("A1"))
        await scene.settled()
        of_broker, of_manager = list_places(scene)
        assert of_broker == []
        assert not any(place in one for one in of_manager for place, _ in ssis)
