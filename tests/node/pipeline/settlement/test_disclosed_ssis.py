"""An approved SSI fills the blanks of the counterparty's held instructions, without a corrected message."""

from contextlib import closing
from dataclasses import replace
from datetime import UTC, date, datetime
from pathlib import Path

import pytest
from instruction_samples import instruction
from scenes.messages.messages import fix
from scenes.messages.one_fund_trade import allocation, report, rewrite
from scenes.nodes.inline_workers import build_worker_factory
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, founded
from scenes.nodes.scene import Node, Scene, in_folder, running
from scenes.nodes.standby_hosts import enabled, take_over, two_hosts
from scenes.settlement.complete_ssis import approve_ssis
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.instructed_custodians import list_sent_to, settled, status
from scenes.stores.audits import own
from scenes.stores.plain_store import open_sqlite
from scenes.stores.store_reader import open_reader
from scenes.trading.touch_lists import list_causes, read_touches
from ssi_proposals import WITH_BACKUP

from adapters.clock import current_time, epoch_microseconds
from canonical.contracts import NEWEST
from canonical.identifiers import Instrument
from canonical.release.parties import check_counterparty
from canonical.settlement.disclosed_ssis import DisclosedSsi
from canonical.settlement.instruction import Movement
from canonical.settlement.participants import build_side
from canonical.settlement.standing_details import StandingDetail
from node.consortium.network_state.ledger_time import to_microseconds
from node.consortium.setup.shipped_markets import with_shipped_markets
from node.core.store.store import STORE_FILE
from node.operations.recovery.restore import restore_store
from node.pipeline.terms.market_dates import find_market_day
from node.pipeline.trade_notes.clearance import CLEARANCE, give_clearance, list_open_requests
from node.reporting.audit.audit import audit
from node.reporting.trade_index.file import INDEX_FILE
from node.reporting.trade_index.index import TradeIndex
from node.web.api.work_queue import WorkQueueReader

NET = "154=2000000"
THEIRS = r"(?::23G:|[DR]EAG//|[DR]EAG/DTCYID/|PSET//)(\w{1,8})"
SENT = ["NEWM", "BAGTJPJT", "JJSDJPJT"]
DAY_MICROSECONDS = 86_400_000_000
NOTES = "SELECT is_answer, note FROM clearance WHERE note ->> 'question' = 'ssis' ORDER BY position"
ELSEWHERE = "85=1|165=1|787=S|781=1|782=ELSEJPJT|783=B|784=30"


def ssi(agent: str, place: str = "JJSDJPJT", keys: dict[str, str] | None = None, **details: str):
    side = build_side({"agent": agent, "account": "A1", **details})
    return StandingDetail.model_validate(
        {"since": date(2020, 1, 1), "place": place, "own": side, **(keys or {})}
    )


def build_scene(folder: Path, contract: str = NEWEST, served=WITH_BACKUP) -> Scene:
    """The asset manager instructs at sp2, with a backup at sp3. The broker instructs elsewhere."""
    scene = in_folder(folder, MemoryLedger(), {"sp1": ["broker"], "sp2": ["fix"]}, served, has_ssis=False)
    for node in scene.nodes.values():
        node.network = founded(served, contract)
    scene.sp2.clients += (custodian_settings("mt", {"MT548": "MT548"}, institution=INVESTOR),)
    return scene


async def send(scene: Scene, node: Node, client: str, raw: bytes, *replacements: tuple[str, str]) -> None:
    await node.arrives(client, rewrite(raw, *replacements))
    await scene.settled()


async def agree(scene: Scene, by_broker: str = "", *, place: str = "JJSDJPJT") -> None:
    """Agree a trade for which only the asset manager has an SSI."""
    await approve_ssis(scene, scene.sp2, INVESTOR, ssi("CUSTJPJT", place))
    await send(scene, scene.sp2, "fix", allocation("6=2", NET))
    await send(scene, scene.sp1, "broker", report("6=2", f"{NET}|{by_broker}"))


def sent(scene: Scene) -> list[str]:
    return list_sent_to(scene.sp2, "custodian", THEIRS)


def list_steps(node: Node, lei: str = INVESTOR) -> list[str]:
    """List the advice of a firm's work queue."""
    with open_reader(node) as view, TradeIndex(node.folder) as index:
        items = WorkQueueReader(lei).read(view, index, current_time(), 60).items
    return [str(one.step) for one in items if one.step]


def let_days_pass(scene: Scene, days: int) -> None:
    for node in scene.nodes.values():
        node.clock = lambda: epoch_microseconds() + days * DAY_MICROSECONDS


async def restore(scene: Scene, node: Node) -> None:
    await node.stop()
    for path in (one for name in (STORE_FILE, INDEX_FILE) for one in node.folder.glob(f"{name}*")):
        path.unlink()
    restore_store(node.folder)
    await node.start()
    await scene.settled()


@pytest.mark.parametrize("contract", ["matching/5", NEWEST])
@pytest.mark.usefixtures("earlier_intake")
async def test_a_brokers_ssi_completes_the_instruction_at_another_provider(tmp_path: Path, contract: str):
    async with running(scene := build_scene(tmp_path, contract)):
        await agree(scene)
        assert sent(scene) == []
        assert "approve an SSI that has it" in str(list_steps(scene.sp2))
        others = (ssi("BAGTUS33", "DTCYUS33", {"market": "US"}), ssi("BAGTGB2L", keys={"security": "GB"}))
        await approve_ssis(scene, scene.sp1, BROKER, *others)
        assert sent(scene) == []
        await approve_ssis(scene, scene.sp1, BROKER, ssi("BAGTJPJT", keys={"market": "JP"}))
        assert sent(scene) == SENT
        assert not settled(scene.sp2)[0].is_stuck
        assert list_steps(scene.sp2) == []
        assert "State it" not in str(list_steps(scene.sp1, BROKER))

        query = "SELECT reference, instruction, standing FROM instruction ORDER BY number"
        assert scene.sp3.rows(query) == scene.sp2.rows(query)
        assert [is_answer for is_answer, _ in scene.sp2.rows(NOTES)] == [0, 1]
        assert b"BAGTUS33" not in scene.sp2.bytes_on_disk()
        assert (await audit(scene.sp2.folder / STORE_FILE, scene.sp2.network, own("sp2"))).findings == ()

        # A delivered instruction stays as it is, and its firm learns of the change.
        await approve_ssis(scene, scene.sp1, BROKER, ssi("NEXTJPJT", keys={"market": "JP"}))
        assert sent(scene) == SENT
        assert settled(scene.sp2)[0].contradicted_by == ("message",)
        await restore(scene, scene.sp2)
        assert [standing for *_, standing in scene.sp2.rows(query)] == ["incomplete", "instructed"]
        assert scene.sp3.rows(query) == scene.sp2.rows(query)
        assert len(scene.sp2.rows(NOTES)) == 3


async def test_a_managers_ssi_completes_both_sides_at_one_provider(tmp_path: Path):
    scene = in_folder(
        tmp_path,
        MemoryLedger(),
        {"sp1": ["broker", "fix"]},
        {"sp1": (BROKER, INVESTOR), "sp2": (RIVAL,), "sp3": ()},
        has_ssis=False,
    )
    node = scene.sp1
    node.clients += tuple(
        custodian_settings("mt", {}, name=lei.lower(), institution=lei) for lei in (BROKER, INVESTOR)
    )
    async with running(scene):
        await approve_ssis(scene, node, BROKER, ssi("BAGTJPJT", "MGTCBEBE", participant="11111"))
        await send(scene, node, "fix", allocation("6=2", NET))
        await send(scene, node, "broker", report("6=2", NET))
        assert list_sent_to(node, BROKER.lower()) == []
        assert list_causes(node, BROKER) == ["missing_ssi"]
        await approve_ssis(scene, node, INVESTOR, ssi("CUSTJPJT", "CEDELULL", participant="22222"))
        for lei, place, number in ((BROKER, "CEDELULL", "22222"), (INVESTOR, "MGTCBEBE", "11111")):
            assert list_sent_to(node, lei.lower(), r"(?::23G:|PSET//)(\w{1,8})") == ["NEWM", place]
            assert list_sent_to(node, lei.lower(), number) == [number]
        assert [(one.cause, one.subject) for one in read_touches(node, INVESTOR)] == [("missing_ssi", "JP")]


async def test_an_ssi_that_is_approved_before_the_agreement_is_disclosed_at_once(tmp_path: Path):
    async with running(scene := build_scene(tmp_path)):
        await approve_ssis(scene, scene.sp2, INVESTOR, ssi("CUSTJPJT"))
        await send(scene, scene.sp1, "broker", report("6=2", NET))
        await approve_ssis(scene, scene.sp1, BROKER, ssi("BAGTJPJT"))
        assert scene.sp2.rows(NOTES) == []
        await send(scene, scene.sp2, "fix", allocation("6=2", NET))
        assert sent(scene) == SENT
        assert list_causes(scene.sp2, INVESTOR) == []


async def test_a_participant_number_is_added_to_the_stated_agent(tmp_path: Path):
    expected = ["NEWM", "00000901", "DTCYUS33"]
    async with running(scene := build_scene(tmp_path)):
        await agree(scene, ELSEWHERE, place="DTCYUS33")
        assert sent(scene) == []
        await approve_ssis(scene, scene.sp1, BROKER, ssi("ELSEJPJT", "DTCYUS33", participant="00000901"))
        assert sent(scene) == expected
        for reference in list_sent_to(scene.sp2, "custodian", r"SEME//(\S+)"):
            await scene.sp2.arrives("custodian", status(reference, "IPRC//PACK"))
        await restore(scene, scene.sp3)
        assert sent(scene) == expected, "the stated agent without its number cancels nothing"
        assert {one for (one,) in scene.sp3.rows("SELECT standing FROM instruction")} == {"instructed"}


async def test_a_complete_trade_discloses_nothing_and_a_cancelled_one_neither(tmp_path: Path):
    async with running(scene := build_scene(tmp_path)):
        await agree(scene)
        await send(scene, scene.sp1, "broker", report("6=2", NET, head="755=A2|71=2|795=A1|796=1"))
        await send(scene, scene.sp2, "fix", allocation("6=2", NET, head="70=J2|71=2|72=J1|796=1|626=1"))
        order = ("11=O1", "11=O2")
        await send(scene, scene.sp2, "fix", allocation("6=3", "154=3000000", head="70=J3|71=0|626=1"), order)
        await send(
            scene, scene.sp1, "broker", report("6=3", f"154=3000000|{ELSEWHERE}", head="755=A3|71=0"), order
        )
        await approve_ssis(scene, scene.sp1, BROKER, ssi("BAGTJPJT"))
        assert sent(scene) == ["NEWM", "ELSEJPJT", "JJSDJPJT"]
        assert [is_answer for is_answer, _ in scene.sp2.rows(NOTES)] == [0]


async def test_an_amended_date_takes_the_ssi_of_that_date(tmp_path: Path):
    async with running(scene := build_scene(tmp_path)):
        await agree(scene)
        later = ssi("NEXTJPJT", keys={"since": "2099-11-26"})
        await approve_ssis(scene, scene.sp1, BROKER, ssi("BAGTJPJT"), later)
        amendment = allocation("6=2", NET, head="70=J2|71=1|72=J1|796=1|626=1")
        await send(scene, scene.sp2, "fix", amendment, ("64=20261125", "64=20991126"))
        assert sent(scene) == SENT
        await send(
            scene,
            scene.sp1,
            "broker",
            fix(("35", "P"), ("70", "J2"), ("60", "20261120-06:31:00"), ("87", "0")),
        )
        first = list_sent_to(scene.sp2, "custodian", r"SEME//(\S+)")[0]
        await scene.sp2.arrives("custodian", status(first, "IPRC//CAND"))
        await scene.settled()
        assert sent(scene) == [*SENT, "CANC", *SENT[1:], "NEWM", "NEXTJPJT", "JJSDJPJT"]


async def test_a_held_instruction_takes_the_ssi_as_it_was_last_approved(tmp_path: Path):
    async with running(scene := build_scene(tmp_path)):
        await scene.settled()
        await send(scene, scene.sp1, "broker", report("6=2", NET))
        await send(scene, scene.sp2, "fix", allocation("6=2", NET))
        for agent in ("BAGTJPJT", "NEXTJPJT", "BAGTJPJT"):
            await approve_ssis(scene, scene.sp1, BROKER, ssi(agent))
        await approve_ssis(scene, scene.sp1, BROKER, StandingDetail(since=date(2020, 1, 1)))
        await approve_ssis(scene, scene.sp2, INVESTOR, ssi("CUSTJPJT"))
        assert sent(scene) == [], "the broker has removed its SSI"
        await approve_ssis(scene, scene.sp1, BROKER, ssi("BAGTJPJT"))
        assert sent(scene) == SENT


@pytest.mark.parametrize(
    ("settles", "is_by_hand"), [("20991125", False), ("20261125", False), ("20991125", True)]
)
async def test_an_ssi_of_a_later_day_asks_whether_the_trade_was_instructed_by_hand(
    tmp_path, settles, is_by_hand
):
    async with running(scene := build_scene(tmp_path)):
        await approve_ssis(scene, scene.sp2, INVESTOR, ssi("CUSTJPJT"))
        for node, client, raw in ((scene.sp2, "fix", allocation), (scene.sp1, "broker", report)):
            await node.arrives(client, raw("6=2", NET) if settles == "20261125" else rewrite(raw("6=2", NET)))
        await scene.settled()
        let_days_pass(scene, 2)
        await approve_ssis(scene, scene.sp2, INVESTOR, ssi("CUSTUS33", "DTCYUS33", {"market": "US"}))
        await approve_ssis(scene, scene.sp1, BROKER, ssi("BAGTJPJT"))
        assert sent(scene) == []
        assert "may have instructed this trade yourself" in str(settled(scene.sp2)[-1].why)
        with closing(open_sqlite(scene.sp2.folder / STORE_FILE)) as connection, connection:
            [question] = list_open_requests(connection, INVESTOR)
            assert list(list_open_requests(connection, BROKER)) == []
            give_clearance(connection, INVESTOR, question.trade, question.name, is_by_hand=is_by_hand)
        await scene.settled()
        assert sent(scene) == ([] if is_by_hand else SENT)


@pytest.mark.parametrize(("held_on", "expected"), [(0, []), (1, SENT)])
async def test_an_own_ssi_of_a_later_day_asks_although_ledger_time_stands_still(
    tmp_path, monkeypatch, held_on, expected
):
    def advance_only_sp2(days: int) -> None:
        scene.sp2.clock = lambda: epoch_microseconds() + days * DAY_MICROSECONDS
        monkeypatch.setattr(
            "node.pipeline.settlement.checks.late_releases.epoch_microseconds", scene.sp2.clock
        )

    async with running(scene := build_scene(tmp_path)):
        await approve_ssis(scene, scene.sp1, BROKER, ssi("BAGTJPJT"))
        await approve_ssis(scene, scene.sp2, INVESTOR, ssi("CUSTUS33", "DTCYUS33", {"market": "US"}))
        await send(scene, scene.sp1, "broker", report("6=2", NET))
        advance_only_sp2(held_on)
        await send(scene, scene.sp2, "fix", allocation("6=2", NET))
        assert sent(scene) == []
        advance_only_sp2(1)
        await approve_ssis(scene, scene.sp2, INVESTOR, ssi("CUSTJPJT", keys={"market": "JP"}))
        assert sent(scene) == expected
        assert expected or "may have instructed this trade yourself" in str(settled(scene.sp2)[-1].why)


async def test_a_request_is_answered_after_the_counterpartys_store_is_restored(tmp_path: Path):
    async with running(scene := build_scene(tmp_path)):
        await agree(scene)
        await restore(scene, scene.sp1)
        await scene.sp2.stop()
        await approve_ssis(scene, scene.sp1, BROKER, ssi("BAGTJPJT"))
        await restore(scene, scene.sp2)
        assert sent(scene) == SENT
        assert len(scene.sp2.rows(NOTES)) == 2


async def test_a_standby_answers_a_request_and_sends_its_own_instruction_once(tmp_path: Path):
    scene = in_folder(tmp_path, MemoryLedger(), {"sp1": ["broker"], "sp2": ["fix"]}, has_ssis=False)
    for node, lei in ((scene.sp1, BROKER), (scene.sp2, INVESTOR)):
        node.clients += (custodian_settings("mt", {}, institution=lei),)
    async with two_hosts(tmp_path, scene) as hosts:
        await enabled(hosts)
        await send(scene, scene.sp2, "fix", allocation("6=2", NET))
        await send(scene, hosts.a, "broker", report("6=2", NET))
        await take_over(hosts, hosts.a, hosts.b)
        await approve_ssis(scene, hosts.b, BROKER, ssi("BAGTJPJT"))
        await approve_ssis(scene, scene.sp2, INVESTOR, ssi("CUSTJPJT"))
        assert sent(scene) == SENT
        assert list_sent_to(hosts.a, "custodian") == []
        assert list_sent_to(hosts.b, "custodian", THEIRS) == ["NEWM", "CUSTJPJT", "JJSDJPJT"]


async def test_the_disclosed_place_selects_an_ssi_that_is_keyed_by_it(tmp_path: Path):
    scene = build_scene(tmp_path)
    scene.sp1.clients += (custodian_settings("mt", {}, institution=BROKER),)
    for node in (scene.sp1, scene.sp2):
        node.make_workers = build_worker_factory(2)
    async with running(scene):
        await approve_ssis(scene, scene.sp2, INVESTOR, ssi("CUSTJPJT", keys={"market": "JJSDJPJT"}))
        await send(scene, scene.sp2, "fix", allocation("6=2", NET))
        await send(scene, scene.sp1, "broker", report("6=2", NET))
        await approve_ssis(scene, scene.sp1, BROKER, ssi("BAGTJPJT"))
        assert sent(scene) == SENT
        assert list_sent_to(scene.sp1, "custodian", THEIRS) == ["NEWM", "CUSTJPJT", "JJSDJPJT"]


@pytest.mark.parametrize(
    ("stated", "disclosed", "is_proven"),
    [(None, "BAGTJPJT", True), ("BAGTJPJT", None, True), (None, "NEXTJPJT", False), (None, None, False)],
)
def test_the_release_check_needs_a_source_for_each_detail_of_the_counterparty(stated, disclosed, is_proven):
    new = replace(instruction(Movement.RECEIVE), other=ssi("BAGTJPJT").own)
    found = DisclosedSsi(fund="-", side=ssi(disclosed).own) if disclosed else None
    assert (list(check_counterparty(new, stated and ssi(stated).own, found)) == []) == is_proven


@pytest.mark.parametrize(("isin", "day"), [("US0378331005", 24), ("JP3633400001", 25)])
def test_a_hold_counts_the_days_of_its_market(isin: str, day: int):
    network, held = founded(WITH_BACKUP, plan=with_shipped_markets({})), instruction(Movement.RECEIVE)
    terms = replace(held.terms, instrument=Instrument(isin=isin), trade_date=date(2026, 11, 20))
    moment = to_microseconds(datetime(2026, 11, 24, 15, 30, tzinfo=UTC))  # 00:30 in Tokyo, 10:30 in New York
    assert find_market_day(network, replace(held, terms=terms), moment) == date(2026, 11, day)


def state_account(account: str, **head: str) -> bytes:
    """Return an allocation whose only settlement detail is the fund's safekeeping account."""
    party = f"85=1|165=2|787=S|781=1|782=ASMGJPJT|783=B|784=27|801=1|785={account}|786=10"
    return allocation("6=2", f"{NET}|{party}", **head)


async def approve_details(scene: Scene, node: Node) -> None:
    with closing(open_sqlite(node.folder / STORE_FILE)) as connection, connection:
        [question] = list_open_requests(connection, INVESTOR)
        give_clearance(connection, INVESTOR, question.trade, question.name)
    await scene.settled()


def list_parties(node: Node, client: str) -> list[str]:
    """List the receiver, function, accounts, banks and place in all that a custodian has got."""
    return list_sent_to(node, client, r"(?:\{2:I54.|:23G:|(?:SAFE|CASH|[DR]EAG|[DR]ECU|PSET)/\w*/)(\w{1,8})")


async def agree_on_another_account(scene: Scene, manager: Node, approved: StandingDetail) -> None:
    place = approved.place or ""
    await approve_ssis(scene, scene.sp1, BROKER, ssi("BAGTJPJT", place, account="B1", participant="11111"))
    await approve_ssis(scene, manager, INVESTOR, approved)
    await send(scene, manager, "fix", state_account("A2"))
    await send(scene, scene.sp1, "broker", report("6=2", NET))


@pytest.mark.parametrize(
    ("sp", "approved", "banks"),
    [
        ("sp1", ssi("CUSTJPJT"), ["CUSTJPJT"]),
        ("sp2", ssi("CUSTJPJT", cash_account="CASHOFA1"), ["CUSTJPJT"]),
        ("sp2", ssi("LOCLJPJT", custodian="CUSTJPJT"), ["CUSTJPJT", "LOCLJPJT"]),
        ("sp2", ssi("CUSTJPJT", "MGTCBEBE", participant="22222"), ["CUSTJPJT", "22222"]),
    ],
    ids=["one provider", "two providers", "chain", "participant"],
)
async def test_an_account_approved_for_one_trade_reaches_both_custodians(tmp_path: Path, sp, approved, banks):
    together = {"sp1": (BROKER, INVESTOR), "sp2": (RIVAL,), "sp3": ()}
    scene = build_scene(tmp_path, served=together if sp == "sp1" else WITH_BACKUP)
    if sp == "sp1":
        scene.sp1.clients, scene.sp2.clients = scene.sp1.clients + scene.sp2.clients, ()
    scene.sp1.clients += (custodian_settings("mt", {}, name="agent", institution=BROKER),)
    manager = scene.nodes[sp]
    async with running(scene):
        await agree_on_another_account(scene, manager, approved)
        assert list_parties(manager, "custodian") == list_parties(scene.sp1, "agent") == []
        assert [is_answer for is_answer, _ in scene.sp1.rows(NOTES)] == [0]

        await approve_details(scene, manager)
        brokers = ["BAGTJPJT", "11111"] if approved.place == "MGTCBEBE" else ["BAGTJPJT"]
        ours, theirs = list_parties(manager, "custodian"), list_parties(scene.sp1, "agent")
        assert (ours[:3], sorted(ours[3:])) == (
            ["CUSTJPJT", "NEWM", "A2"],
            sorted([*brokers, "B1", approved.place]),
        )
        assert (theirs[:3], sorted(theirs[3:])) == (
            ["BAGTJPJT", "NEWM", "B1"],
            sorted([*banks, "A2", approved.place]),
        )
        assert "CASHOFA1" not in str(scene.sp1.rows(NOTES))
        assert list_steps(manager) == list_steps(scene.sp1, BROKER) == []
        if sp == "sp2":
            query = "SELECT reference, instruction, standing FROM instruction ORDER BY number"
            assert scene.sp3.rows(query) == (before := manager.rows(query))
            await restore(scene, manager)
            assert manager.rows(query) == before


@pytest.mark.parametrize("has_moved", [False, True])
async def test_a_firm_that_instructs_elsewhere_is_asked_to_approve_its_account(tmp_path: Path, has_moved):
    scene = build_scene(tmp_path)
    scene.sp2.clients = scene.sp2.clients[:1]
    scene.sp1.clients += (custodian_settings("mt", {}, name="agent", institution=BROKER),)
    async with running(scene):
        await agree_on_another_account(scene, scene.sp2, ssi("CUSTJPJT"))
        if has_moved:  # the stated account is not known to be at the new bank
            await approve_ssis(scene, scene.sp2, INVESTOR, ssi("NEXTJPJT"))
        await approve_details(scene, scene.sp2)
        assert list_sent_to(scene.sp1, "agent", THEIRS) == (
            [] if has_moved else ["NEWM", "CUSTJPJT", "JJSDJPJT"]
        )


async def agree_for_two_funds(scene: Scene, by_broker: str = "") -> None:
    """Agree a trade for F2 and F1. by_broker: further fields of F1."""
    split = ("78=1|79=F1|80=1000000", "78=2|79=F2|80=400000|154=800000|79=F1|80=600000")
    await send(scene, scene.sp2, "fix", allocation("6=2", "154=1200000"), split)
    await send(scene, scene.sp1, "broker", report("6=2", f"154=1200000|{by_broker}"), split)


async def test_only_the_requested_funds_ssi_is_disclosed(tmp_path: Path):
    async with running(scene := build_scene(tmp_path)):
        await approve_ssis(scene, scene.sp2, INVESTOR, ssi("CUSTJPJT"))
        await agree_for_two_funds(scene, ELSEWHERE)
        await approve_ssis(scene, scene.sp1, BROKER, ssi("ELSEJPJT"))
        [asked], disclosed = (CLEARANCE.validate_json(note).ssis for _, note in scene.sp2.rows(NOTES))
        assert [entry.fund for entry in disclosed] == [asked.fund]


async def test_a_second_late_ssi_asks_again(tmp_path: Path):
    async with running(scene := build_scene(tmp_path)):
        await approve_ssis(scene, scene.sp2, INVESTOR, ssi("CUSTJPJT"))
        await agree_for_two_funds(scene)
        for number, fund in enumerate(("F1", "F2")):
            let_days_pass(scene, 2 + number)
            unrelated = ssi("CUSTUS33", "DTCYUS33", {"market": "US", "account": fund})
            await approve_ssis(scene, scene.sp2, INVESTOR, unrelated)  # its block advances the ledger's time
            await approve_ssis(scene, scene.sp1, BROKER, ssi("BAGTJPJT", keys={"account": fund}))
            assert sent(scene) == SENT * number
            await approve_details(scene, scene.sp2)
            assert sent(scene) == SENT * (number + 1)
