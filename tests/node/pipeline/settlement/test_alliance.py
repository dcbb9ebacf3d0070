"""Running nodes whose clients and custodians are reached through SWIFT Alliance."""

import asyncio
import re
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing
from dataclasses import replace
from pathlib import Path

import pytest
from instructed_trade import F1, consented, to_do
from scenes.messages.alliance_files import (
    LEFT,
    RIGHT,
    ack,
    delivery_notification,
    key_files,
    mt_pdu,
    prefixed,
    signed,
    system_message,
    transmission_report,
)
from scenes.messages.messages import report
from scenes.messages.mt_messages import allocation
from scenes.messages.native_messages import amended, broker_cancellation, split
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import INVESTOR, client
from scenes.nodes.scene import PACE, Node, Scene, in_folder, running, until
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.instructed_custodians import answered, list_sent_to, settled, status
from scenes.stores.plain_store import open_sqlite

from adapters.link import DeliveryInDoubtError
from node.core.store.delivery_table import queue_again
from node.core.store.store import STORE_FILE
from node.pipeline.settlement.dispatch.obsolete_instructions import resend_current

ALLOCATION = allocation("A-1", "F1")
WATCHFUL = replace(PACE, watch=0.05)


@asynccontextmanager
async def instructed(
    tmp_path: Path, standard: str = "mt", frame: str = "rje"
) -> AsyncIterator[tuple[Scene, str]]:
    """A trade in two funds is instructed through Alliance. Gives the first fund's reference, too."""
    scene = in_folder(tmp_path, MemoryLedger(), {"sp1": ["broker"], "sp2": ["iso"]})
    custodian = custodian_settings(
        standard, {"MT548": "MT548"} if standard == "mt" else {}, institution=INVESTOR
    )
    format_ = type(custodian.format)(alliance={"frame": frame, "key": key_files(tmp_path)})
    scene.sp2.pace = WATCHFUL
    scene.sp2.clients += (custodian.model_copy(update={"format": format_}),)
    async with running(scene):
        await scene.sp1.arrives("broker", report("B-1"))
        await scene.sp2.arrives("iso", split("block-and-two-funds"))
        await scene.settled()
        yield scene, scene.sp2.rows(F1)[0][0]


def manager(tmp_path: Path, *, has_alliance: bool = True) -> Scene:
    """An asset manager sends MT."""
    scene = in_folder(tmp_path, MemoryLedger(), {"sp1": ["broker"]})
    scene.sp2.pace = WATCHFUL
    alliance = {"alliance": {"frame": "rje", "key": key_files(tmp_path)}} if has_alliance else {}
    scene.sp2.clients = (client("mt", format={"kind": "swift_mt", **alliance}),)
    return scene


def sent(node: Node, name: str) -> list[bytes]:
    return [one.raw for one in node.link.sent if one.client == name]


def field_108(raw: bytes) -> str:
    return re.search(rb"\{108:(.*?)\}", raw)[1].decode()


def unsigned(raw: bytes) -> bytes:
    """A FIN message without its signature, which must be right."""
    text = raw.partition(b"{S:")[0]
    assert raw == signed(text)
    return text


async def alarms_become(node: Node, *keys: str) -> list[str]:
    """Wait until these are the alarms about SWIFT, and return their texts."""

    def found() -> dict[str, str]:
        return {key: text for key, text in node.alarms().items() if key.startswith("swift/")}

    await until(lambda: set(found()) == {f"swift/{key}" for key in keys})
    return list(found().values())


async def test_a_lone_nak_reaches_the_instruction_and_raises_an_alarm_until_an_ack(tmp_path: Path):
    async with instructed(tmp_path) as (scene, reference):
        first, second = (field_108(unsigned(raw)) for raw in sent(scene.sp2, "custodian"))
        assert first == reference
        await answered(scene, signed(ack(first, "T27")) + b"$" + signed(ack(second)))
        assert [fund.state for fund in settled(scene.sp2)] == ["refused_by_network", "delivered"]
        assert to_do(scene) == [
            "Your custodian does not have the instruction: SWIFT has rejected the message (NAK T27)."
        ]
        [text] = await alarms_become(scene.sp2, f"custodian/rejected/{reference}")
        assert f"rejected message {reference} to custodian (T27)" in text
        await answered(scene, signed(ack(first)))
        await alarms_become(scene.sp2)
        assert (settled(scene.sp2)[0].state, scene.sp2.rows("SELECT * FROM refused")) == ("delivered", [])


async def resent(scene: Scene, name: str, reference: str = "") -> tuple[list[str], list[str]]:
    """Resend to a client. Gives the references that went out, and those that were left out."""
    before = len(sent(scene.sp2, name))
    with closing(open_sqlite(scene.sp2.folder / STORE_FILE)) as connection, connection:
        _, left_out = resend_current(connection, name, 0, reference, as_new=True)
    await scene.sp2.stop()
    await scene.sp2.start()
    await scene.settled()
    return [field_108(raw) for raw in sent(scene.sp2, name)[before:]], left_out


async def test_a_refused_instruction_is_resent_alone_as_its_alarm_says(tmp_path: Path):
    async with instructed(tmp_path) as (scene, reference):
        await answered(scene, signed(ack(reference, "T27")))
        [text] = await alarms_become(scene.sp2, f"custodian/rejected/{reference}")
        assert f"`yakujo client resend custodian --reference {reference}`" in text
        assert await resent(scene, "custodian", reference) == ([reference], [])


@pytest.mark.parametrize("is_cancelled", [True, False])
async def test_a_refused_instruction_is_not_resent_once_its_trade_has_changed(
    tmp_path: Path, *, is_cancelled: bool
):
    async with instructed(tmp_path) as (scene, reference):
        await answered(scene, signed(ack(reference, "T27")))
        await alarms_become(scene.sp2, f"custodian/rejected/{reference}")
        await consented(scene, (broker_cancellation if is_cancelled else amended)("B-2", "B-1"), "B-2")
        await alarms_become(scene.sp2)
        others = [one for one in map(field_108, sent(scene.sp2, "custodian")) if one != reference]
        assert others
        assert await resent(scene, "custodian") == (others, [reference])
        assert await resent(scene, "custodian", reference) == ([], [reference])


async def test_a_refused_answer_is_resent_by_its_own_reference(tmp_path: Path):
    async with running(manager(tmp_path)) as scene:
        await answered(scene, signed(ALLOCATION), client="mt")
        first = list(map(field_108, sent(scene.sp2, "mt")))
        await answered(scene, signed(allocation("A-2", "F2", block="K2")), client="mt")
        assert await resent(scene, "mt", first[0]) == (first, [])


async def test_alarms_name_a_truncated_file_and_an_unknown_reference(tmp_path: Path):
    async with running(manager(tmp_path)) as scene:
        truncated = prefixed(transmission_report("R1", "NetworkAcked"))[:-40]
        await answered(scene, truncated, signed(ack("R2", "H50")), client="mt")
        texts = await alarms_become(
            scene.sp2, "mt/unauthenticated/(unnamed, unauthenticated)", "mt/rejected/R2"
        )
        unknown, damaged = sorted(texts)
        assert "truncated" in damaged
        assert ("no record of sending" in unknown, "resend" in unknown) == (True, False)


async def test_a_forged_nak_or_status_changes_nothing(tmp_path: Path):
    async with instructed(tmp_path) as (scene, reference):
        await answered(scene, ack(reference, "T27"), signed(ack(reference, "T27"), RIGHT + LEFT))
        assert scene.sp2.rows("SELECT * FROM refused") == []
        await answered(scene, status(reference, "IPRC//CAND"))
        await alarms_become(scene.sp2, "custodian/unauthenticated/(unnamed, unauthenticated)")
        assert settled(scene.sp2)[0].state == "delivered"


@pytest.mark.parametrize(
    ("kinds", "state", "alarm"),
    [
        (["010"], "delivered", "overdue"),
        (["010", "011"], "delivered", ""),
        (["010", "019"], "refused_by_network", "aborted"),
        (["011", "019"], "delivered", ""),
        (["019", "011"], "delivered", ""),
        (["PACK", "019"], "accepted", "aborted"),
    ],
)
async def test_delivery_reports_after_the_ack(tmp_path: Path, kinds: list[str], state: str, alarm: str):
    async with instructed(tmp_path) as (scene, reference):
        later = [
            status(reference, "IPRC//PACK") if k == "PACK" else system_message(k, reference) for k in kinds
        ]
        await answered(scene, *map(signed, (ack(reference), *later)))
        assert settled(scene.sp2)[0].state == state
        assert scene.sp2.rows("SELECT status FROM swift_message WHERE reference = ?", reference) == [
            (alarm or "delivered",)
        ]
        await alarms_become(scene.sp2, *([f"custodian/{alarm}/{reference}"] if alarm else []))
        if state == "refused_by_network":
            assert "given up delivering the message (MT019 12)" in to_do(scene)[0]


async def test_an_instruction_that_went_out_twice_stays_live_when_one_copy_is_aborted(tmp_path: Path):
    async with instructed(tmp_path) as (scene, reference):
        scene.sp2.change(
            "UPDATE delivery SET delivered = NULL WHERE client = 'custodian'"
        )  # as after a crash
        await scene.sp2.stop()
        await scene.sp2.start()
        await answered(scene, signed(ack(reference)), signed(system_message("019", reference)))
        first, _, again, _ = map(unsigned, sent(scene.sp2, "custodian"))
        assert again == first + b"{5:{PDE:}}"
        await alarms_become(scene.sp2, f"custodian/aborted/{reference}")
        await consented(scene, amended("B-2", "B-1"), "B-2")
        assert list_sent_to(scene.sp2, "custodian")[2:] == ["CANC"]


async def test_xml_reports_about_iso_20022_instructions(tmp_path: Path):
    async with instructed(tmp_path, "iso", "xml_v2") as (scene, _):
        files = sent(scene.sp2, "custodian")
        assert files == [prefixed(raw[31:]) for raw in files]
        first, second = (re.search(rb"SenderReference>(\w+)<", raw)[1].decode() for raw in files)
        copy = re.search(r"<Saa:Body>(.*)</Saa:Body>", files[0].decode())[1]
        reports = (
            transmission_report(first, "NetworkNacked", "<Code>Sw.Stds.D00001</Code>", copy),
            transmission_report(second, "NetworkAcked"),
        )
        await answered(scene, b"".join(map(prefixed, reports)))
        assert [fund.state for fund in settled(scene.sp2)] == ["refused_by_network", "delivered"]
        await answered(scene, prefixed(delivery_notification(f"SNL00001-{second}", "RcvAborted")))
        assert settled(scene.sp2)[1].state == "refused_by_network"
        await alarms_become(scene.sp2, f"custodian/rejected/{first}", f"custodian/aborted/{second}")
        assert scene.sp2.rows("SELECT * FROM refused") == []


async def test_only_a_signed_message_reaches_the_ledger(tmp_path: Path):
    async with running(manager(tmp_path)) as scene:
        await answered(scene, ALLOCATION + b"{S:{MDG:" + b"0" * 64 + b"}}", ALLOCATION, client="mt")
        assert scene.sp2.rows("SELECT * FROM said") == []
        rejections = [unsigned(raw) for raw in sent(scene.sp2, "mt")]
        assert [(b"REJT" in raw, b"LAU" in raw, b"A-1" in raw) for raw in rejections] == [
            (True, True, False)
        ] * 2
        [text] = await alarms_become(scene.sp2, "mt/unauthenticated/(unnamed, unauthenticated)")
        assert "yakujo client alliance check mt FILE" in text
        await answered(scene, prefixed(mt_pdu(ALLOCATION)), client="mt")
        assert len(scene.sp2.rows("SELECT * FROM said")) == 1
        assert b":20C::RELA//A-1" in unsigned(sent(scene.sp2, "mt")[2])
    assert LEFT not in scene.sp2.bytes_on_disk()


async def test_a_file_that_failed_for_a_wrong_key_is_processed_when_it_comes_again(tmp_path: Path):
    scene = manager(tmp_path)
    key_files(tmp_path, RIGHT, LEFT)
    async with running(scene):
        await answered(scene, signed(ALLOCATION), client="mt")
        await scene.sp2.stop()
        scene.sp2.clients = manager(tmp_path).sp2.clients
        await scene.sp2.start()
        await answered(scene, signed(ALLOCATION), client="mt")
        assert b":20C::RELA//A-1" in unsigned(sent(scene.sp2, "mt")[1])


async def test_reports_about_answers_are_never_answered_and_a_nak_raises_an_alarm(tmp_path: Path):
    async with running(manager(tmp_path)) as scene:
        await answered(scene, signed(ALLOCATION), client="mt")
        before = sent(scene.sp2, "mt")
        answer, reference = unsigned(before[0]), field_108(before[0])
        reports = (ack(reference, "H50") + answer, ack("OTHER"), system_message("081", ""), ack("", "T13"))
        await answered(scene, b"$".join(map(signed, reports)), client="mt")
        await alarms_become(scene.sp2, f"mt/rejected/{reference}", "mt/rejected/(unnamed, rejected)")
        assert (sent(scene.sp2, "mt"), scene.sp2.rows("SELECT * FROM refused")) == (before, [])
        with closing(open_sqlite(scene.sp2.folder / STORE_FILE)) as connection, connection:
            queue_again(connection, "mt", 0, "", as_new=True)
        await scene.sp2.stop()
        await scene.sp2.start()
        await scene.settled()
        assert unsigned(sent(scene.sp2, "mt")[len(before)]) == answer + b"{5:{PDE:}}"
        await alarms_become(scene.sp2, "mt/rejected/(unnamed, rejected)")


async def test_only_the_message_whose_transfer_failed_is_a_possible_duplicate(tmp_path: Path):
    async with running(manager(tmp_path)) as scene:
        faults = [DeliveryInDoubtError("the connection broke")]

        def fail_once() -> None:
            if faults:
                raise faults.pop()

        scene.sp2.link.after_send = fail_once
        await answered(scene, signed(ALLOCATION) + signed(allocation("A-2", "F2", block="K2")), client="mt")
        first, again, *others = map(unsigned, sent(scene.sp2, "mt"))
        assert again == first + b"{5:{PDE:}}"
        assert others
        assert all(raw.endswith(b"-}") for raw in others)


async def test_a_flood_of_naks_raises_a_limited_number_of_alarms(tmp_path: Path):
    async with running(manager(tmp_path)) as scene:
        await answered(scene, b"$".join(signed(ack(f"R{n}", "H50")) for n in range(30)), client="mt")
        await alarms_become(scene.sp2, *(f"mt/rejected/R{n}" for n in range(10)), "mt/more")


async def test_without_alliance_a_signature_is_not_checked_and_answers_are_as_before(tmp_path: Path):
    async with running(manager(tmp_path, has_alliance=False)) as scene:
        await answered(scene, ack() + ALLOCATION + b"{S:{MDG:" + b"0" * 64 + b"}}", client="mt")
        before = sent(scene.sp2, "mt")
        assert len(scene.sp2.rows("SELECT * FROM said")) == 1
        assert before == [raw for (raw,) in scene.sp2.rows("SELECT bytes FROM delivery ORDER BY number")]
        await answered(scene, ack("", "H50") + before[0], client="mt")
        reference = re.search(rb"SEME//(\S+)", before[0])[1].decode()
        await alarms_become(scene.sp2, f"mt/rejected/{reference}")
        assert sent(scene.sp2, "mt") == before


async def test_attempts_during_an_outage_are_not_copies(tmp_path: Path):
    async with running(manager(tmp_path)) as scene:
        scene.sp2.link.away.add("mt")
        asyncio.get_running_loop().call_later(2, scene.sp2.link.away.clear)
        await answered(scene, signed(ALLOCATION), client="mt")
        assert {b"PDE" in raw for raw in sent(scene.sp2, "mt")} == {False}
        assert scene.sp2.rows("SELECT DISTINCT attempts FROM swift_message") == [(1,)]


async def test_a_delayed_nak_is_matched_by_its_input_reference_and_silence_raises_an_alarm(tmp_path: Path):
    async with instructed(tmp_path) as (scene, reference):
        head = system_message("015", "").partition(b"{4:")[0]
        nak = head + b"{4:{405:V22}}{5:{CHK:0A1B2C3D4E5F}{SYS:1049261120YKJOJPJTAXXX0077000419}}"
        await answered(scene, signed(ack(reference)), signed(nak))
        assert [fund.state for fund in settled(scene.sp2)] == ["refused_by_network", "delivered"]
        aborted, other = f"custodian/aborted/{reference}", settled(scene.sp2)[1].reference
        await alarms_become(scene.sp2, aborted)
        scene.sp2.change("UPDATE swift_message SET changed = changed - ?", 15 * 60_000_000)
        await alarms_become(scene.sp2, aborted, f"custodian/unacknowledged/{other}")
        await answered(scene, signed(ack(other)))
        await alarms_become(scene.sp2, aborted)
