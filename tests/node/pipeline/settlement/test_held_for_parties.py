"""A node holds an instruction for its parties or conditions, and sends it once they are supplied."""

from pathlib import Path

import pytest
from scenes.messages.messages import fix
from scenes.messages.native_messages import affirmed
from scenes.messages.one_fund_trade import allocation, report
from scenes.nodes.instructing_node import build_scene as one_node
from scenes.nodes.instructing_node import send as send_canonical
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, founded
from scenes.nodes.scene import Scene, in_folder, running, until
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.instructed_custodians import list_sent_to, settled
from scenes.trading.amended_trades import figures
from scenes.trading.amended_trades import report as canonical_report
from ssi_proposals import JONES, OF_BROKER, SMITH, SUZUKI, TANAKA, WITH_BACKUP, asked, proposed

from node.workflow.action_handlers.dispatcher import ActionDispatcher

WHERE = r"(?:\{2:I541|SAFE//|DEAG//)([A-Z]{8}|\w+)"
NET = "154=2000000"
BROKERS = "85=1|165=1|787=S|781=2|782=JJSDJPJT|783=B|784=10|782=AGNTJPJT|783=B|784=30"
CHAIN = "85=1|165=2|787=S|781=2|782=SUBCJPJT|783=B|784=30|782=CUSTJPJT|783=B|784=28|801=1|785=A1|786=10"


def build_scene(folder: Path, **rules) -> Scene:
    scene = in_folder(
        folder, MemoryLedger(), {"sp1": ["broker"], "sp2": ["fix"], "sp3": ["fix"]}, WITH_BACKUP
    )
    scene.has_ssis = False
    for sp, node in scene.nodes.items():
        node.network = founded(WITH_BACKUP, **rules)
        node.desk = ActionDispatcher(node.settings, node.network)
        if sp != "sp1":
            node.clients = (*node.clients, custodian_settings("mt", {}, institution=INVESTOR))
    return scene


def fields_of(raw: bytes) -> list[tuple[str, ...]]:
    return [tuple(one.split("=")) for one in raw.decode().split("\x01")[2:-2]]


def postpone(raw: bytes) -> bytes:
    """Give a message a settlement date that is yet to come."""
    return fix(*((tag, "20991125" if tag == "64" else value) for tag, value in fields_of(raw)))


async def send(scene: Scene, sp: str, raw: bytes):
    await scene.settled()
    await scene.nodes[sp].arrives("broker" if sp == "sp1" else "fix", postpone(raw))
    await scene.settled()


async def approve(scene: Scene, account: str):
    change = await proposed(scene.sp2, TANAKA, own={"agent": "CUSTJPJT", "account": account})
    await asked(scene.sp2, SUZUKI, "answer details", change=change, approves="Y")
    await scene.settled()


@pytest.mark.smoke
async def test_a_fund_waits_for_its_ssi_and_a_later_change_is_listed(tmp_path: Path):
    async with running(scene := build_scene(tmp_path)):
        await send(scene, "sp2", allocation("6=2", NET))
        await send(scene, "sp1", report("6=2", f"{NET}|{BROKERS}"))
        assert list_sent_to(scene.sp2, "custodian") == []
        assert "SSI" in settled(scene.sp2)[0].why[0][0]
        await approve(scene, "A1")
        query = "SELECT reference, instruction FROM instruction"
        assert scene.nodes["sp3"].rows(query) == scene.sp2.rows(query)
        assert not settled(scene.sp2)[0].is_stuck
        await approve(scene, "A2")
        assert settled(scene.sp2)[0].contradicted_by == ("ssi",)
        await approve(scene, "A1")
        assert not settled(scene.sp2)[0].is_stuck
        assert list_sent_to(scene.sp2, "custodian", WHERE) == ["CUSTJPJT", "A1", "AGNTJPJT"]


async def test_a_condition_holds_at_another_provider_until_it_is_corrected(tmp_path: Path):
    """A correction that leaves the record as it is needs no consent."""
    async with running(scene := build_scene(tmp_path)):
        await send(scene, "sp2", allocation("6=2", f"{NET}|{CHAIN}"))
        await send(scene, "sp1", report("6=2", f"{NET}|780=4|{BROKERS}"))
        assert list_sent_to(scene.sp2, "custodian") == []
        assert "780 4" in settled(scene.sp2)[0].why[0][0]
        await send(scene, "sp1", report("6=2", f"{NET}|{BROKERS}", head="755=A2|71=1|795=A1|796=1"))
        assert list_sent_to(scene.sp2, "custodian") == ["NEWM"]
        await send(scene, "sp2", affirmed("A2"))
        assert list_sent_to(scene.sp2, "custodian", WHERE) == ["CUSTJPJT", "A1", "AGNTJPJT"]
        await send(scene, "sp1", report("6=2", f"{NET}|780=4|{BROKERS}", head="755=A3|71=1|795=A2|796=1"))
        await send(scene, "sp2", affirmed("A3"))
        assert settled(scene.sp2)[0].contradicted_by == ("message",)


async def test_the_brokers_ssi_goes_with_its_notice(tmp_path: Path):
    automatic = {"confirm_by_calculation": True, "auto_affirm": True}
    scene = build_scene(tmp_path, agreeing=automatic, commission={"tariffs": [{"bands": [{"rate": 0}]}]})
    async with running(scene):
        await scene.settled()
        change = await proposed(scene.sp1, SMITH, **OF_BROKER)
        await asked(scene.sp1, JONES, "answer details", change=change, approves="Y")
        await send(scene, "sp2", allocation("6=2", CHAIN, head="70=J1|71=0|626=2"))
        await send(scene, "sp1", fix(*fields_of(report("6=2"))[:-3]))
        assert list_sent_to(scene.sp2, "custodian", WHERE) == ["CUSTJPJT", "A1", "67890", "AGNTJPJT"]


@pytest.mark.parametrize(("second", "sent"), [("A1", ["NEWM"]), ("A2", [])])
async def test_the_parts_of_a_fund_must_name_one_account(tmp_path: Path, second: str, sent: list[str]):
    def in_two_parts(write, one: str, other: str) -> bytes:
        raw = write("6=2", f"366=1|154=500000|{one}|79=F1|366=3|80=500000|154=1500000|{other}")
        return fix(*((tag, {"78": "2", "80": "500000"}.get(tag, value)) for tag, value in fields_of(raw)))

    async with running(scene := build_scene(tmp_path)):
        await send(scene, "sp2", in_two_parts(allocation, CHAIN, CHAIN.replace("A1", second)))
        await send(scene, "sp1", in_two_parts(report, BROKERS, BROKERS))
        assert list_sent_to(scene.sp2, "custodian") == sent


@pytest.mark.parametrize("end", ["correction", "former SSI"])
async def test_the_counterparty_waits_too_if_an_ssi_changes_while_the_links_are_down(
    tmp_path: Path, end: str
):
    scene = build_scene(tmp_path)
    scene.sp1.clients = (*scene.sp1.clients, custodian_settings("mt", {}, institution=BROKER))
    async with running(scene):
        await scene.settled()
        await approve(scene, "A1")
        scene.sp1.link.away, scene.sp2.link.away = {"custodian"}, {"custodian"}
        await scene.sp2.arrives("fix", postpone(allocation("6=2", NET)))
        await scene.sp1.arrives("broker", postpone(report("6=2", f"{NET}|{BROKERS}|801=1|785=B1|786=10")))
        queued = "SELECT 1 FROM delivery WHERE status = 'new instruction'"
        await until(lambda: scene.sp1.rows(queued) and scene.sp2.rows(queued))
        change = await proposed(scene.sp2, TANAKA, own={"agent": "CUSTJPJT", "account": "A2"})
        await asked(scene.sp2, SUZUKI, "answer details", change=change, approves="Y")
        await until(
            lambda: scene.sp1.rows("SELECT 1 FROM clearance WHERE note ->> 'question' = 'outdated_ssi'")
        )
        scene.sp1.link.away, scene.sp2.link.away = set(), set()
        await scene.settled()
        assert count_delivered(scene) == [0, 0]
        assert "their_outdated_ssi" in str(scene.sp1.rows("SELECT * FROM hold"))
        if end == "correction":
            await send(scene, "sp2", allocation("6=2", NET, head="70=J2|71=1|72=J1|796=1|626=1"))
            await send(scene, "sp1", fix(("35", "P"), ("70", "J2"), ("60", "20261120-06:31:00"), ("87", "0")))
        else:
            await approve(scene, "A1")
        assert count_delivered(scene) == [1, 1]


def count_delivered(scene: Scene) -> list[int]:
    return [sum(one.client == "custodian" for one in node.link.sent) for node in (scene.sp1, scene.sp2)]


@pytest.mark.parametrize("stated", ["", CHAIN])
async def test_an_ssi_that_changes_before_the_agreement_holds(tmp_path: Path, stated: str):
    async with running(scene := build_scene(tmp_path)):
        await scene.settled()
        await approve(scene, "A1")
        await send(scene, "sp2", allocation("6=2", NET))
        await approve(scene, "A2")
        await send(scene, "sp1", report("6=2", f"{NET}|{BROKERS}"))
        assert list_sent_to(scene.sp2, "custodian") == []
        assert "SSI has changed" in settled(scene.sp2)[0].why[0][0]
        await send(scene, "sp2", allocation("6=2", f"{NET}|{stated}", head="70=J2|71=1|72=J1|796=1|626=1"))
        await send(scene, "sp1", fix(("35", "P"), ("70", "J2"), ("60", "20261120-06:31:00"), ("87", "0")))
        assert list_sent_to(scene.sp2, "custodian", WHERE) == (
            [] if stated else ["CUSTJPJT", "A2", "AGNTJPJT"]
        )
        assert ("than its approved SSI" in str(settled(scene.sp2)[0].why)) == bool(stated)  # it restates A1


@pytest.mark.parametrize(
    ("stated", "is_completed"),
    [
        ("780=3|169=2|171=ACCESS1", True),
        ("85=1|165=2|787=S|781=1|782=ASMGJPJT|783=B|784=27|801=1|785=A1|786=10", True),
        ("85=1|165=2|787=S|781=1|782=ASMGJPJT|783=B|784=27|801=1|785=OTHER|786=10", False),
    ],
)
async def test_the_counterparty_learns_the_agent_from_the_ssi(tmp_path: Path, stated: str, is_completed):
    async with running(scene := build_scene(tmp_path)):
        await scene.settled()
        await approve(scene, "A1")
        await send(scene, "sp2", allocation("6=2", f"{NET}|{stated}"))
        [(received,)] = scene.sp1.rows("SELECT submission FROM said")
        assert ("CUSTJPJT" in received) == is_completed


async def test_the_account_of_a_failed_amendment_is_never_instructed(tmp_path: Path):
    other, head = CHAIN.replace("A1", "REFUSED"), "70=J2|71=1|72=J1|796=1|626=1"
    refusal = fix(("35", "P"), ("70", "J2"), ("60", "20261120-06:31:00"), ("87", "1"), ("88", "7"))
    async with running(scene := build_scene(tmp_path)):
        await send(scene, "sp2", allocation("6=2", f"{NET}|{CHAIN}"))
        await send(scene, "sp1", report("6=2", f"{NET}|780=4|{BROKERS}"))
        await send(scene, "sp2", allocation("6=2", f"{NET}|{other}", head=head))
        await send(scene, "sp1", refusal)
        await send(scene, "sp1", report("6=3", f"154=3000000|{BROKERS}", head="755=A2|71=1|795=A1|796=1"))
        await send(scene, "sp2", affirmed("A2"))
        assert list_sent_to(scene.sp2, "custodian", WHERE) == ["CUSTJPJT", "A1", "AGNTJPJT"]


async def test_a_purchase_in_crest_waits_for_the_stamp_status_of_its_ssi(tmp_path: Path):
    async def approve_in_crest(**more: str):
        own = {"agent": "CUSTJPJT", "account": "A1"}
        change = await proposed(scene.sp2, TANAKA, place="CRSTGB22", own=own, **more)
        await asked(scene.sp2, SUZUKI, "answer details", change=change, approves="Y")
        await scene.settled()

    async with running(scene := build_scene(tmp_path)):
        await approve_in_crest()
        await send(scene, "sp2", allocation("6=2", NET))
        in_crest = "85=1|165=1|787=S|781=2|782=CRSTGB22|783=B|784=10|782=686|783=H|784=30"
        await send(scene, "sp1", report("30=XLON|6=2", f"{NET}|{in_crest}"))
        assert list_sent_to(scene.sp2, "custodian") == []
        assert "settles at CRSTGB22 needs a stamp status" in settled(scene.sp2)[0].why[0][0]
        assert scene.sp2.rows("SELECT 1 FROM set_aside") == []
        await approve_in_crest(stamp_duty="CRST/GBSX")
        assert list_sent_to(scene.sp2, "custodian", r":22F::STAM/(\S+)") == ["CRST/GBSX"]
        [ssi] = scene.nodes["sp3"].rows("SELECT detail ->> 'stamp_duty' FROM standing_detail")
        assert ssi[0] == "CRST/GBSX"
        # Release 0.5.0 would skip a change with that field.
        assert scene.sp2.rows("SELECT 1 FROM standing_change WHERE content LIKE '%stamp_duty%'") == []


@pytest.mark.parametrize(
    ("sellers", "buyers", "sent"), [("GB1X", "", []), ("GBSX", "", ["GBSX"]), ("GB1X", "GB1X", ["GB1X"])]
)
async def test_the_seller_alone_cannot_override_the_buyers_stamp_status(tmp_path, sellers, buyers, sent):
    scene = one_node(tmp_path, "A")
    async with running(scene):
        await scene.settled()
        own = {"agent": "CUSTJPJT", "account": "A1"}
        change = await proposed(scene.sp1, TANAKA, account="A", own=own, stamp_duty="CRST/GBSX")
        await asked(scene.sp1, SUZUKI, "answer details", change=change, approves="Y")
        for write, code in ((figures, buyers), (canonical_report, sellers)):
            await scene.settled()
            step = write("T", funds=[f"A 1000 stamp_duty=CRST/{code}" if code else "A 1000"])
            await send_canonical(scene, step.party, *step.messages)
        await scene.settled()
        assert list_sent_to(scene.sp1, "manager", r":22F::STAM/CRST/(\w+)") == sent


async def test_an_ssi_that_changes_after_the_affirmation_holds_until_the_next(tmp_path):
    async def affirm(name: str, fund: str):
        message = {"affirmation": name, "answers": "T", "affirmed": True, "account": fund}
        await send_canonical(scene, "manager", message)
        await scene.settled()

    async def enter(account: str):
        change = await proposed(scene.sp1, TANAKA, account="A", own={"agent": "CUSTJPJT", "account": account})
        await asked(scene.sp1, SUZUKI, "answer details", change=change, approves="Y")
        await scene.settled()

    async with running(scene := one_node(tmp_path, "AB")):
        await send_canonical(scene, "broker", *canonical_report("T").messages)
        await scene.settled()
        await enter("OLD")
        await affirm("U1", "A")
        await enter("NEW")
        await affirm("U2", "B")
        assert list_sent_to(scene.sp1, "manager", "SAFE//(OLD|NEW)") == []
        await affirm("U1", "A")  # a resend sends the broker nothing
        await enter("OTHER")
        await enter("NEW")
        assert list_sent_to(scene.sp1, "manager", "SAFE//(OLD|NEW)") == []
        await affirm("U3", "A")
        assert list_sent_to(scene.sp1, "manager", "SAFE//(OLD|NEW)") == ["NEW"]
