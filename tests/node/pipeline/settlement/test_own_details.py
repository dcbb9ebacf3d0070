"""A firm's own settlement details come from that firm. What the counterparty states is only compared."""

from contextlib import closing
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path

import pytest
from scenes.messages.native_messages import affirmed
from scenes.messages.one_fund_trade import allocation, report
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, OPEN_FIGURES, founded
from scenes.nodes.scene import Scene, in_folder, running
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.instructed_custodians import list_sent_to, settled, status
from scenes.stores.plain_store import open_sqlite
from ssi_proposals import SUZUKI, TANAKA, WITH_BACKUP, asked, proposed

from canonical.encoding import canonical_bytes
from canonical.settlement.instruction import SettlementInstruction
from canonical.trade import SettlementSide
from node.core.store.file import open_store
from node.core.store.store import STORE_FILE, save_setting
from node.pipeline.inbound.steps.unapproved_details import read_choice, save_choices
from node.reporting.breaks.day_summary import summarize_day
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.workflow.action_handlers.dispatcher import ActionDispatcher

PRICE, NET = "6=2", "154=2000000"
TRADE_DAY = datetime(2026, 11, 20, 8, tzinfo=UTC)
WHERE = r"(?:\{2:I541|SAFE//|PSET//)([A-Z]{8}|\w+)"


def party(source: int, agent: str, account: str, place: str = "JJSDJPJT"):
    """Return a FIX delivery instruction. source: 1 for the broker's, 2 for the investor's."""
    role = {1: 30, 2: 28}[source]
    depository = f"165={source}|787=S|781=2|782={place}|783=B|784=10"
    return f"{depository}|782={agent}|783=B|784={role}|801=1|785={account}|786=10"


def of_broker(claim: str = "", place: str = "JJSDJPJT", **head: str):
    groups = [party(1, "AGNTJPJT", "9000001", place), *filter(None, [claim])]
    return report(PRICE, f"{NET}|85={len(groups)}|{'|'.join(groups)}", **head)


@pytest.fixture
def scene(tmp_path: Path):
    made = in_folder(
        tmp_path, MemoryLedger(), {"sp1": ["broker"], "sp2": ["fix"]}, WITH_BACKUP, has_ssis=False
    )
    for node in made.nodes.values():
        node.network = founded(WITH_BACKUP, agreeing=OPEN_FIGURES)
        node.desk = ActionDispatcher(node.settings, node.network)
    made.sp2.clients = (*made.sp2.clients, custodian_settings("mt", {"MT548": "MT548"}, institution=INVESTOR))
    return made


async def approve(scene: Scene, cash_account: str | None = None, **keys: str):
    own = {"agent": "CUSTJPJT", "account": "1234567", "cash_account": cash_account}
    change = await proposed(scene.sp2, TANAKA, own=own, **keys)
    await asked(scene.sp2, SUZUKI, "answer details", change=change, approves="Y")
    await scene.settled()


async def agree(scene: Scene, broker: bytes, own: str = ""):
    await scene.settled()
    await scene.sp2.arrives("fix", allocation(PRICE, f"{NET}|{own}"))
    await scene.sp1.arrives("broker", broker)
    await scene.settled()


def disputes(scene: Scene, acts: str = "they") -> list[tuple[str | None, str | None, str | None]]:
    """Return the field and both values of each row that Today lists under "would not settle"."""
    node = scene.sp2
    with closing(node.reading()) as connection, closing(TradeIndex(node.folder)) as index:
        found = summarize_day(
            StoreReader(node.settings, node.network, connection), index, INVESTOR, None, TRADE_DAY
        )
    assert all("not instructed" in cause.title.en and cause.acts == acts for cause in found.settlement)
    return sorted((row.field, row.yours, row.theirs) for cause in found.settlement for row in cause.rows)


async def test_a_claim_against_the_book_holds_the_instruction_until_it_is_corrected(scene: Scene):
    async with running(scene):
        await scene.settled()
        await approve(scene)
        await scene.sp1.arrives("broker", of_broker(party(2, "OTHRJPJT", "7654321")))
        await scene.settled()
        await scene.sp2.arrives("fix", affirmed("A1"))  # the firm only affirms
        await scene.settled()
        assert list_sent_to(scene.sp2, "custodian", WHERE) == []
        assert disputes(scene) == [
            ("investor_account", "1234567", "7654321"),
            ("investor_agent", "CUSTJPJT", "OTHRJPJT"),
        ]
        assert "states your settlement details differently" in settled(scene.sp2)[0].why[0][0]
        right = of_broker(party(2, "CUSTJPJTXXX", "1234567"), head="755=A2|71=1|795=A1|796=1")
        await scene.sp1.arrives("broker", right)
        await scene.settled()
        await scene.sp2.arrives("fix", affirmed("A2"))
        await scene.settled()
        assert list_sent_to(scene.sp2, "custodian", WHERE) == ["CUSTJPJT", "1234567", "9000001", "JJSDJPJT"]


async def test_other_figures_after_an_affirmation_change_no_instruction(scene: Scene):
    async with running(scene):
        await scene.settled()
        await approve(scene)
        await scene.sp1.arrives("broker", of_broker())
        await scene.settled()
        await scene.sp2.arrives("fix", affirmed("A1"))
        await scene.settled()
        await scene.sp2.arrives("fix", allocation(PRICE, "12=100|13=3|154=2000110"))
        await scene.settled()
        assert list_sent_to(scene.sp2, "custodian", r"(?::23G:|:19A::SETT//)(\w+)") == ["NEWM", "JPY2000000"]


async def test_a_claim_is_never_used_by_a_firm_that_states_nothing(scene: Scene):
    async with running(scene):
        await agree(scene, of_broker(party(2, "CUSTJPJT", "1234567")))
        assert list_sent_to(scene.sp2, "custodian", WHERE) == []
        assert disputes(scene) == [("investor_account", "F1", "1234567")]
        await approve(scene)
        assert list_sent_to(scene.sp2, "custodian", WHERE) == ["CUSTJPJT", "1234567", "9000001", "JJSDJPJT"]


async def test_two_depositories_without_a_link_hold_a_firm_without_ssis_too(scene: Scene):
    async with running(scene):
        await agree(scene, of_broker(place="DAKVDEFF"), f"85=1|{party(2, 'CUSTJPJT', '1234567')}")
        assert list_sent_to(scene.sp2, "custodian", WHERE) == []
        assert disputes(scene, "both") == [("settlement_place", "JJSDJPJT", "DAKVDEFF")]


async def test_a_firm_instructs_its_own_place_if_the_counterpartys_is_not_known(scene: Scene):
    async with running(scene):
        await agree(scene, of_broker(place="JASDJPJT"), f"85=1|{party(2, 'CUSTJPJT', '1234567')}")
        assert list_sent_to(scene.sp2, "custodian", WHERE) == ["CUSTJPJT", "1234567", "9000001", "JJSDJPJT"]


async def test_a_countrys_ssi_that_settles_abroad_is_compared_too(scene: Scene):
    async with running(scene):
        await scene.settled()
        await approve(scene, market="JP", place="MGTCBEBE")
        await agree(scene, of_broker())
        assert list_sent_to(scene.sp2, "custodian", WHERE) == []
        assert disputes(scene, "both") == [("settlement_place", "MGTCBEBE", "JJSDJPJT")]


@pytest.mark.parametrize("keys", [{}, {"market": "JP"}, {"market": "JJSDJPJT"}], ids=str)
async def test_another_place_than_the_books_holds_the_instruction(scene: Scene, keys: dict[str, str]):
    async with running(scene):
        await scene.settled()
        await approve(scene, **keys)
        await agree(scene, of_broker(place="MGTCBEBE"))
        assert list_sent_to(scene.sp2, "custodian", WHERE) == []
        assert disputes(scene, "both") == [("settlement_place", "JJSDJPJT", "MGTCBEBE")]
        await scene.sp1.arrives("broker", of_broker(head="755=A2|71=1|795=A1|796=1"))
        await scene.settled()
        await scene.sp2.arrives("fix", affirmed("A2"))
        await scene.settled()
        assert list_sent_to(scene.sp2, "custodian", WHERE) == ["CUSTJPJT", "1234567", "9000001", "JJSDJPJT"]


@pytest.mark.parametrize(
    ("agent", "account", "cash"),
    [("CUSTJPJTXXX", "1234567", ["CASH-F1"]), ("CUSTJPJT", "7654321", []), ("OTHRJPJT", "1234567", [])],
)
async def test_the_books_cash_account_goes_with_its_agent_and_account(
    scene: Scene, agent: str, account: str, cash: list[str]
):
    async with running(scene):
        await scene.settled()
        await approve(scene, "CASH-F1")
        with closing(open_sqlite(scene.sp2.folder / STORE_FILE)) as connection, connection:
            save_choices(connection, {INVESTOR: "instruct"})  # without a second person
        await agree(scene, of_broker(), f"85=1|{party(2, agent, account)}")
        await scene.sp2.arrives("custodian", status(settled(scene.sp2)[0].reference, "IPRC//PACK"))
        await scene.settled()
        assert list_sent_to(scene.sp2, "custodian", r"(?::23G:|:97A::CASH//)(\S+)") == ["NEWM", *cash]


@pytest.mark.parametrize("own", ["", f"85=1|{party(2, 'CUSTJPJT', '1234567')}"])
async def test_an_instruction_of_an_earlier_release_is_not_cancelled(scene: Scene, own: str):
    """That release used the broker's place of settlement, and its details where the firm stated none."""
    async with running(scene):
        await agree(scene, of_broker(party(2, "OTHRJPJT", "7654321", "DAKVDEFF"), "DAKVDEFF"), own)
        [(text,)] = scene.sp2.rows("SELECT instruction FROM instruction WHERE institution != ?", BROKER)
        held = SettlementInstruction.model_validate_json(text)
        side = held.own or SettlementSide(agent="OTHRJPJT", account="7654321")
        earlier = canonical_bytes(replace(held, claim=None, place="DAKVDEFF", own=side)).decode()
        with closing(open_sqlite(scene.sp2.folder / STORE_FILE)) as connection, connection:
            connection.execute("UPDATE instruction SET standing = 'instructed', instruction = ?", (earlier,))
        await scene.sp2.arrives("custodian", status(held.reference, "IPRC//PACK"))
        await scene.settled()
        assert list_sent_to(scene.sp2, "custodian", r":23G:(\w+)") == []
        assert [one.reference for one in settled(scene.sp2)] == [held.reference]


def test_a_firm_that_has_not_chosen_holds_on_an_upgraded_store_too(tmp_path):
    """Releases 0.6.0 to 0.10.0 noted the upgrade there, and instructed until the firm had chosen."""
    with closing(open_store(tmp_path / "store")) as store:
        save_setting(store, "unapproved details", '{"upgraded": ""}')
        assert read_choice(store, INVESTOR) == "hold"
        save_choices(store, {BROKER: "instruct"})
        assert [read_choice(store, one) for one in (INVESTOR, BROKER)] == ["hold", "instruct"]
