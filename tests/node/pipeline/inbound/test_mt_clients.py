"""An asset manager and a broker on SWIFT MT send and receive all messages that a trade needs."""

import re
from pathlib import Path

import pytest
from scenes.messages.messages import block, file, report
from scenes.messages.mt_messages import (
    affirmation,
    allocation,
    cancelled,
    confirmation,
    execution,
    list_mt_deliveries,
    status,
)
from scenes.messages.native_messages import cancellation, list_delivered_texts, response, split, statuses
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, OPEN_FIGURES, SERVED, client, founded
from scenes.nodes.scene import Scene, in_folder, running
from scenes.page.break_views import day_of
from scenes.stores.store_reader import open_reader

from adapters.mapping.converters.short_references import make_alias
from node.reporting.inspection.status import read_node_status
from node.reporting.inspection.trade_trace import trace
from node.reporting.inspection.trades import find_trade_ids
from node.web.api.submissions import find_submission

UUID = "0d5bd6c5-4f0c-4f4a-9b5e-5d1c2f3a4b6c"


@pytest.fixture
def scene(tmp_path: Path) -> Scene:
    scene = in_folder(tmp_path, MemoryLedger(), {"sp1": ["broker", "mt-broker"], "sp2": ["mt", "iso"]})
    for node in scene.nodes.values():
        node.network = founded(SERVED, agreeing=OPEN_FIGURES)
    return scene


def found(field: str, messages: list[str]) -> list[str]:
    """List the values of a field, such as `20C::SEME`, in the messages that have it."""
    return [match[1] for one in messages for match in re.finditer(rf":{re.escape(field)}//(\S+)", one)]


def about(name: str, messages: list[str]) -> list[str]:
    """The status messages about one that the client has sent."""
    return [one for one in messages if ":20C::RELA//" + name + " " in one]


@pytest.mark.smoke
async def test_a_broker_on_fix_and_a_manager_on_mt(scene: Scene):
    """The manager splits the block, gets the broker's figures, and affirms them, all in MT.

    The broker's reference is longer than MT allows: what stands for it there names the same message.
    """
    async with running(scene):
        await scene.sp1.arrives("broker", report(UUID))
        await scene.settled()
        figures = [one for one in list_mt_deliveries(scene.sp2, "mt") if ":19A::SETT" in one]
        assert found("97A::SAFE", figures) == ["F1", "F2"]
        assert found("19A::SETT", figures) == ["JPY56972601,", "JPY28486300,"]
        names = found("20C::SEME", figures)
        await scene.sp2.arrives("mt", allocation("A-1", "F1", 1, 2))
        await scene.sp2.arrives("mt", allocation("A-2", "F2", 2, 2))
        await scene.settled()
        ((said,),) = scene.sp2.rows("SELECT submission FROM said WHERE sender = ?", INVESTOR)
        assert '"quantity":"30000"' in said
        assert found("25D::AFFM", about("A-1", list_mt_deliveries(scene.sp2, "mt"))) == ["NAFI"]
        await scene.sp2.arrives("mt", cancelled(allocation("X-1", "F2"), "A-2"))
        await scene.settled()
        assert found("25D::CPRC", about("A-2", list_mt_deliveries(scene.sp2, "mt"))) == ["CAND"]
        assert "20000 of 30000 allocated" in about("A-1", list_mt_deliveries(scene.sp2, "mt"))[-1]
        await scene.sp2.arrives("mt", allocation("A-3", "F2"))
        await scene.settled()
        await scene.sp2.arrives("mt", affirmation("E-1", names[0]))
        await scene.sp2.arrives("mt", status("E-2", names[1], "AFFM//NAFI", "NAFI//NARR"))
        await scene.settled()
        assert statuses(scene.sp1)[-1] == "MISM"
        await scene.sp2.arrives("mt", affirmation("E-3", names[1]))
        await scene.settled()
        assert statuses(scene.sp1)[-1] == statuses(scene.sp2)[-1] == "MAGR"
        with open_reader(scene.sp2) as view:
            assert len(find_trade_ids(view, names[0])) == len(find_trade_ids(view, "A-3")) == 1
            lost = {loss for said in trace(view, UUID).messages for d in said.deliveries for loss in d.lost}
        parts = [(f"{UUID}/{number}", make_alias(UUID, number)) for number in (1, 2)]
        short = [(UUID, make_alias(UUID)), *parts]
        [order] = [loss for loss in lost if loss.text.startswith("is left out")]  # nobody knows its alias
        assert order.value == UUID
        told_as = {(loss.value, loss.text) for loss in lost - {order}}
        assert told_as == {(n, f"is shortened to {a}") for n, a in short}
        heard_of = {
            name: about(name, list_mt_deliveries(scene.sp2, "mt"))
            for name in ("A-1", "A-3", "E-1", "E-2", "E-3")
        }
        assert {name: found("25D::MTCH", said)[-1] for name, said in heard_of.items() if name < "B"} == {
            "A-1": "MACH",
            "A-3": "MACH",
        }
        assert found("25D::AFFM", heard_of["E-2"])[0] == "NAFI"
        assert [found("25D::AFFM", heard_of[name])[-1] for name in ("E-1", "E-3")] == ["AFFI", "AFFI"]


@pytest.mark.smoke
async def test_a_broker_on_mt_and_a_manager_on_iso_20022(scene: Scene):
    """The broker gets the split as MT514 and its figures as MT518, and corrects the reported difference."""
    async with running(scene):
        await scene.sp2.arrives("iso", split("block-and-two-funds"))
        await scene.settled()
        instructions = list_mt_deliveries(scene.sp1, "mt-broker")
        assert found("36B::ALLO", instructions) == ["UNIT/20000,", "UNIT/10000,"]
        assert found("20C::MAST", instructions) == ["K1"] * 4
        alleged = [one for one in instructions if ":36B::CONF" in one]
        assert found("19A::SETT", alleged) == ["JPY56972601,", "JPY28486300,"]
        await scene.sp1.arrives("mt-broker", confirmation("C-1", "F1"))
        await scene.sp1.arrives("mt-broker", confirmation("C-2", "F2", commission="28456", net="28486301"))
        await scene.settled()
        unlike = about("C-2", list_mt_deliveries(scene.sp1, "mt-broker"))[-1]
        assert found("24B::NMAT", [unlike]) == ["EXEC", "DMON"]
        assert "28455" in unlike
        await scene.sp1.arrives("mt-broker", cancelled(confirmation("C-3", "F2"), "C-2"))
        await scene.settled()
        assert found("25D::CPRC", about("C-3", list_mt_deliveries(scene.sp1, "mt-broker")))[-1] == "CAND"
        await scene.sp1.arrives("mt-broker", confirmation("C-4", "F2"))
        await scene.settled()
        assert statuses(scene.sp1)[-1] == statuses(scene.sp2)[-1] == "MAGR"
        assert found("25D::MTCH", about("C-4", list_mt_deliveries(scene.sp1, "mt-broker")))[-1] == "MACH"
        assert "K1-2" in list_delivered_texts(scene.sp2, "iso")[-1]


@pytest.mark.parametrize("broker_first", [False, True])
async def test_a_broker_without_a_notice_needs_no_common_name(scene: Scene, *, broker_first: bool):
    """Each MT515 says what the confirmations have come to, also after one is cancelled or replaced."""
    figures = [
        confirmation("C-1", "F1", "B9"),
        confirmation("C-2", "F2", "B9", commission="1", net="28457846"),
    ]
    said = [("sp1", "mt-broker", one) for one in figures]
    said.insert(2 if broker_first else 0, ("sp2", "iso", split("block-and-two-funds")))
    right = confirmation("C-4", "F2", "B9")
    said += [("sp1", "mt-broker", cancelled(confirmation("C-3", "F2", "B9"), "C-2"))]
    said += [("sp1", "mt-broker", right)]
    async with running(scene):
        for sp, client, message in said:
            await scene.nodes[sp].arrives(client, message)
            await scene.settled()
        assert statuses(scene.sp1)[-1] == statuses(scene.sp2)[-1] == "MAGR"
        for name in ("C-1", "C-4"):
            assert found("25D::MTCH", about(name, list_mt_deliveries(scene.sp1, "mt-broker")))[-1] == "MACH"
        changed = confirmation("C-5", "F2", "B9", commission="28450", net="28486295")
        await scene.sp1.arrives("mt-broker", cancelled(changed, "C-4").replace(b":23G:CANC", b":23G:NEWM"))
        await scene.settled()
        assert statuses(scene.sp1)[-1] == "CREQ"
        await scene.sp2.arrives("iso", response("Y-1", "AFFI", ExctgPtyTxId="C-5"))
        await scene.settled()
        assert statuses(scene.sp1)[-1] == statuses(scene.sp2)[-1] == "MAGR"


@pytest.mark.parametrize(("code", "is_amended"), [("MTCH//MACH", True), ("MTCH//NMAT", False)])
@pytest.mark.parametrize("copies", [("A2/1", "A2/2"), ("A2/2", "A2/1")])
async def test_consent_to_one_copy_does_not_amend_the_other_funds(
    tmp_path: Path, copies: tuple[str, str], code: str, *, is_amended: bool
):
    scene = in_folder(tmp_path, MemoryLedger(), {"sp1": ["broker", "mt-broker"], "sp2": ["investor"]})
    amended = file(block("A2", order="B1", commission="1")).decode("cp932")
    amended = amended.replace("処理区分", "処理区分,元参照番号").replace("新規", "訂正,A1").encode("cp932")
    async with running(scene):
        for node, client, raw in (
            (scene.sp1, "broker", report("B1")),
            (scene.sp2, "investor", file(block("A1", order="B1"))),
            (scene.sp2, "investor", amended),
            (scene.sp1, "mt-broker", status("Y-0", "A1/2", "MTCH//MACH")),  # late, about the old allocation
            (scene.sp1, "mt-broker", status("Y-1", copies[0], "MTCH//MACH")),
        ):
            await node.arrives(client, raw)
            await scene.settled()
        assert statuses(scene.sp2)[-1] == "CREQ"
        assert day_of(scene.sp1, BROKER).needs_you == 1
        await scene.sp1.arrives("mt-broker", status("Y-2", copies[1], code))
        await scene.settled()
        stored = scene.sp2.rows("SELECT * FROM outcome WHERE kind = 'result' ORDER BY position")
        assert (statuses(scene.sp2)[-1], str(56_910_000 + 1 + 5691) in str(stored[-1])) == (
            "MAGR",
            is_amended,
        )


@pytest.mark.parametrize(("code", "at_once"), [("MTCH//MACH", True), ("CPRC//CAND", False)])
async def test_a_broker_consents_by_answering_each_copy(scene: Scene, code: str, *, at_once: bool):
    async with running(scene):
        await scene.sp2.arrives("iso", split("block-and-two-funds"))
        await scene.settled()
        await scene.sp1.arrives("mt-broker", confirmation("C-1", "F1") + b"$" + confirmation("C-2", "F2"))
        await scene.settled()
        await scene.sp2.arrives("iso", cancellation("X1", "K1-0"))
        await scene.settled()
        answers = [status(f"Y-{number}", f"X1/{number}", code) for number in (1, 2)]
        for one in [b"$".join(answers)] if at_once else answers:
            await scene.sp1.arrives("mt-broker", one)
            await scene.settled()
        assert statuses(scene.sp2)[-2:] == ["CREQ", "CANA"]
        assert found("25D::IPRC", about("Y-2", list_mt_deliveries(scene.sp1, "mt-broker"))) == ["PACK"]


async def test_a_block_has_more_funds_than_a_message_has_links(scene: Scene):
    funds = tuple(f"G{number}" for number in range(21))
    for node in scene.nodes.values():
        node.network = founded(SERVED, also=funds, agreeing=OPEN_FIGURES)
    allocations, confirmations = [], []
    for number, fund in enumerate(funds, 1):
        account = b"//F1", f"//{fund}".encode()
        allocations.append(allocation(f"A-{number}", "F1", number, len(funds)).replace(*account))
        confirmations.append(confirmation(f"C-{number}", "F1").replace(*account))
    async with running(scene):
        await scene.sp2.arrives("mt", b"$".join(allocations))
        await scene.settled()
        for raw in (b"$".join(confirmations[:-1]), confirmations[-1]):
            await scene.sp1.arrives("mt-broker", raw)
            await scene.settled()
        assert found("25D::AFFM", about("C-21", list_mt_deliveries(scene.sp1, "mt-broker"))) == ["NAFI"]


async def test_the_block_of_single_funds_has_their_average_price(scene: Scene):
    """20,000 at 2,845.5 and 10,000 at 2,846.5 average 2,845.8333."""
    dearer = confirmation("C-2", "F2", "B9", price="2846,5", net="28496300").replace(b"28455000", b"28465000")
    async with running(scene):
        await scene.sp2.arrives("iso", split("block-and-two-funds"))
        for message in (confirmation("C-1", "F1", "B9"), dearer):
            await scene.sp1.arrives("mt-broker", message)
            await scene.settled()
        assert "2845.8333" in list_delivered_texts(scene.sp2, "iso")[-1]


async def test_the_sum_of_single_funds_is_no_message(scene: Scene):
    """The asset manager gets a copy for each fund; the broker's cancellation is answered by itself."""
    async with running(scene):
        for fund in ("F1", "F2"):
            await scene.sp1.arrives("mt-broker", confirmation(f"C-{fund}", fund, "B9"))
        await scene.sp1.arrives("mt-broker", cancelled(confirmation("X-1", "F1", "B9"), "C-F1"))
        await scene.settled()
        copies = list_mt_deliveries(scene.sp2, "mt")
        assert found("97A::SAFE", copies) == ["F1", "F2", "F1"]
        assert len(copies) == 3
        heard_of = about("X-1", list_mt_deliveries(scene.sp1, "mt-broker"))
        assert [re.findall(r":25D::(\S+)", one) for one in heard_of] == [["CPRC//PACK"], ["CPRC//CAND"]]


@pytest.mark.parametrize("broker_first", [False, True])
async def test_both_on_mt_call_the_block_alike(scene: Scene, *, broker_first: bool):
    """The master reference joins them, whichever side sends first, and whether or not a notice was sent."""
    said = [("sp2", "mt", allocation("A-1", "F1")), ("sp1", "mt-broker", confirmation("C-1", "F1"))]
    async with running(scene):
        for sp, client, message in reversed(said) if broker_first else said:
            await scene.nodes[sp].arrives(client, message)
            await scene.settled()
        await scene.sp2.arrives("mt", affirmation("E-1", "C-1"))
        await scene.settled()
        assert statuses(scene.sp1)[-1] == "MAGR"


async def test_a_block_may_be_called_like_a_part_of_a_message(scene: Scene):
    """A master reference with a slash and a number names a whole block, unless there is such a message."""
    said = (("sp2", "mt", allocation("A-1", "F1")), ("sp1", "mt-broker", confirmation("C-1", "F1")))
    async with running(scene):
        for sp, client, message in said:
            assert b":20C::MAST//" in message
            await scene.nodes[sp].arrives(client, re.sub(rb"(:20C::MAST//\S+)", rb"\1/1", message))
            await scene.settled()
        await scene.sp2.arrives("mt", affirmation("E-1", "C-1"))
        await scene.settled()
        assert statuses(scene.sp1)[-1] == "MAGR"


async def test_a_fund_s_part_of_the_block_stands_for_the_block(scene: Scene):
    async with running(scene):
        await scene.sp1.arrives("mt-broker", confirmation("C-1", "F1"))
        await scene.settled()
        await scene.sp2.arrives("mt", allocation("A-1", "F1", block="K1/1"))
        await scene.settled()
        await scene.sp2.arrives("mt", affirmation("E-1", "C-1"))
        await scene.settled()
        assert statuses(scene.sp1)[-1] == "MAGR"


@pytest.mark.parametrize("own_first", [False, True])
async def test_an_affirmation_may_also_name_the_split(scene: Scene, *, own_first: bool):
    """The affirmation applies to the broker's message, at any position among its links."""

    def naming_both(message: bytes) -> bytes:
        own = b":16R:LINK\r\n:13A::LINK//514\r\n:20C::RELA//A-1\r\n:16S:LINK\r\n"
        at = message.index(b":16R:LINK") if own_first else message.rindex(b":16S:LINK\r\n") + 11
        return message[:at] + own + message[at:]

    said = [
        ("sp2", "mt", allocation("A-1", "F1")),
        ("sp1", "mt-broker", confirmation("C-1", "F1")),
        ("sp2", "mt", naming_both(status("E-1", "C-1", "AFFM//NAFI", "NAFI//NARR"))),
    ]
    async with running(scene):
        for sp, client, message in said:
            await scene.nodes[sp].arrives(client, message)
            await scene.settled()
        assert statuses(scene.sp1)[-1] == "MISM"
        await scene.sp2.arrives("mt", naming_both(affirmation("E-2", "C-1")))
        await scene.settled()
        assert statuses(scene.sp1)[-1] == "MAGR"


async def test_an_affirmation_of_an_unknown_message_is_rejected_with_its_field(scene: Scene):
    """The rejection uses the standard's terms, and not the links that the mapping skips."""
    async with running(scene):
        await scene.sp2.arrives("mt", affirmation("E-1", "C-9"))
        await scene.settled()
        [said] = list_mt_deliveries(scene.sp2, "mt")
        assert ":70D::REAS//GENL/LINK/20RELA/reference: " in said


async def test_a_fill_is_no_block_trade(scene: Scene):
    """Each fill is recorded, even the last. The block is copied once nothing is left on order."""
    fills = [
        execution("N-1", "12000", ordered="30000", left="18000"),
        execution("N-2", "18000", ordered="30000", before="12000"),
    ]
    async with running(scene):
        for fill in (*fills, cancelled(execution("N-3", "12000", ordered="30000", left="18000"), "N-1")):
            await scene.sp1.arrives("mt-broker", fill)
            await scene.settled()
        assert scene.sp1.rows("SELECT submission FROM said") == []
        heard_of = {
            name: about(name, list_mt_deliveries(scene.sp1, "mt-broker")) for name in ("N-1", "N-2", "N-3")
        }
        assert [found("25D::IPRC", heard_of[name]) for name in ("N-1", "N-2")] == [["PACK"], ["PACK"]]
        assert found("25D::CPRC", heard_of["N-3"]) == ["CAND"]
        await scene.sp1.arrives("mt-broker", execution("N-4", "30000", ordered="30000", before="12000"))
        await scene.settled()
        [copy] = [one for one in list_mt_deliveries(scene.sp2, "mt") if ":16R:ORDRDET" in one]
        assert found("36B::ADVI", [copy]) == ["UNIT/30000,"]


async def test_a_rejected_message_of_a_file_is_not_on_its_way(scene: Scene):
    """The file's other messages are published: trace, status and the API show the difference."""
    sound, wrong = confirmation("C-1", "F1"), confirmation("C-2", "F2").replace(b"BUYI", b"BUYX")
    async with running(scene):
        await scene.sp1.arrives("mt-broker", sound + b"$" + wrong)
        await scene.settled()
        with open_reader(scene.sp1) as view:
            said = {name: trace(view, name).messages for name in ("C-1", "C-2")}
            states = {name: one.arrivals[0].state for name, [one] in said.items()}
            assert states == {"C-1": "ordered", "C-2": "answered"}
            for name, [one] in said.items():
                shown = find_submission(view, "mt-broker", one.source)
                assert shown is not None
                assert shown.state == states[name]
            found = read_node_status(view)
            assert (found.arrivals, found.refused_among_ordered) == ({"ordered": 1}, 1)


async def test_the_rejection_of_another_message_type_lists_the_accepted_ones(scene: Scene):
    """The list omits the types of custodians and the counterparty, which the format also knows."""
    async with running(scene):
        other = allocation("A-1", "F1", 1, 2).replace(b"{2:I514", b"{2:I502")
        await scene.sp2.arrives("mt", other)
        await scene.settled()
        [said] = list_mt_deliveries(scene.sp2, "mt")
        assert "your connection does not accept this message type: send one of MT514" in " ".join(
            said.split()
        )
        assert "MT541" not in said


async def test_the_provider_is_no_party_of_a_trade(scene: Scene):
    """The provider is only the recipient. A counterparty given by name alone is rejected with advice."""
    async with running(scene):
        message = confirmation("C-1", "F1").replace(b"I515ASMGJPJT", b"I515YKJOJPJT")
        message = message.replace(b"95P::INVE//ASMGJPJT", b"95Q::INVE//ASSET MANAGER")
        assert b":95P::BUYR" not in message
        await scene.sp1.arrives("mt-broker", message)
        await scene.settled()
        text = about("C-1", list_mt_deliveries(scene.sp1, "mt-broker"))[-1]
        assert "this is your service provider: name the counterparty by its BIC" in text


@pytest.mark.parametrize("reference", ["B23456789012345", "B234567890123456"])
async def test_copies_are_affirmed_if_only_the_funds_number_does_not_fit(scene: Scene, reference: str):
    async with running(scene):
        await scene.sp1.arrives("broker", report(reference))
        await scene.settled()
        copies = [one for one in list_mt_deliveries(scene.sp2, "mt") if ":23G:NEWM" in one]
        for number, name in enumerate(found("20C::SEME", copies)):
            await scene.sp2.arrives("mt", affirmation(f"E-{number}", name))
        await scene.settled()
        assert statuses(scene.sp1)[-1] == "MAGR"


@pytest.mark.parametrize("reference", ["B2", UUID])
async def test_the_copy_that_cancels_a_dropped_fund_can_be_answered(scene: Scene, reference: str):
    """The manager's file drops F2 and changes F1. Accepting F2's end does not accept F1's figures."""
    first = f"{UUID}-1" if reference == UUID else "B1"
    row = block(reference, order="O1", commission="1").splitlines(keepends=True)[0]
    moved = file(row.replace("30,000", "20,000")).decode("cp932")
    moved = moved.replace("処理区分", "処理区分,元参照番号").replace("新規", f"訂正,{first}").encode("cp932")
    scene.sp2.clients = (client("investor"),)
    async with running(scene):
        for node, name, raw in (
            (scene.sp2, "investor", file(block(first, order="O1"))),
            (scene.sp2, "investor", moved),
        ):
            await node.arrives(name, raw)
            await scene.settled()
        name, _ = re.findall(
            r":20C::SEME//([^:]+) :23G:CANC", " ".join(list_mt_deliveries(scene.sp1, "mt-broker"))
        )
        before = statuses(scene.sp2)
        await scene.sp1.arrives("mt-broker", status("Y-1", name, "MTCH//MACH"))
        await scene.settled()
        assert (statuses(scene.sp2), len(about("Y-1", list_mt_deliveries(scene.sp1, "mt-broker")))) == (
            before,
            1,
        )
        await scene.sp1.arrives("mt-broker", status("Y-2", name, "MTCH//NMAT"))
        await scene.settled()
        assert statuses(scene.sp2)[-1] == "MISM"
        assert not scene.sp1.rows("SELECT id FROM delivery WHERE kind = 'refusal'")
