"""A broker that books whole blocks follows an asset manager that cancels and rebooks fund by fund."""

import asyncio
import re
from dataclasses import replace
from pathlib import Path

import pytest
from desk_messages import CANCEL, REPLACE, _frame_fix, write_acceptance
from scenes.nodes.desk_scene import BLOCK, Desks, open_desks, write
from scenes.nodes.network_setup import BROKER, INVESTOR
from simulated_desks import DESK_CLIENTS

from adapters.origin_marks import REJECTS
from canonical.message import Kind
from node.daemon.operator_commands import DELIVER_AGAIN, OperatorCommand, queue_request
from node.pipeline.clients.client import Client
from node.pipeline.history.held_copies import CopyRecords

OLD, NEW = {"D1": 4000, "D2": 600}, {"D1": 3000, "D2": 1600}
# At 1,500 yen, with 10 basis points of commission and 10 % tax on that.
OLD_INSTRUCTIONS = [(600, 900_990), (4000, 6_006_600)]
NEW_INSTRUCTIONS = [(1600, 2_402_640), (3000, 4_504_950)]


class Counterparties:
    """The broker's FIX engine and both custodians, which only answer what they receive.

    booked: the engine's allocations by AllocID. rate: its commission in basis points; None keeps it silent.
    """

    def __init__(self, desks: Desks, *, accepts: bool = True) -> None:
        self.desks, self.accepts, self.rate = desks, accepts, BLOCK.rate
        self.booked: dict[str, dict[str, int]] = {}
        self.ever_instructed: list[tuple[int, ...]] = []
        self._confirmed: set[str] = set()
        self._instructions = {"broker-custodian": {}, "manager-custodian": {}}
        self._read = 0

    async def follow(self, *messages: bytes) -> None:
        """Send the asset manager's messages, and answer all deliveries after each."""
        for message in messages:
            await self.desks.send(INVESTOR, "setr" if message.startswith(b"<") else "MT514", message)
            await self.answer()

    async def answer(self) -> None:
        """Answer all new deliveries."""
        while self._read < len(self.desks.node.link.sent):
            delivery = self.desks.node.link.sent[self._read]
            self._read += 1
            text = delivery.raw.decode().replace("\x01", "|")
            if delivery.client in self._instructions:
                await self._answer_instruction(delivery.client, text)
            elif "|35=J|" in text:
                await self._answer_allocation(text)

    async def confirm_booked(self) -> None:
        """Confirm the allocations that the engine has left unanswered, and all later ones."""
        self.rate = BLOCK.rate
        for name, funds in self.booked.items():
            self._confirmed.add(name)
            replies = (self._confirm(f"C{name}{fund}", name, funds, fund) for fund in funds)
            await self.desks.send(BROKER, "AK", *replies)
        await self.answer()

    def skip_unread(self) -> None:
        """Leave the deliveries so far unanswered."""
        self._read = len(self.desks.node.link.sent)

    def list_instructed(self) -> list[list[tuple[int, int]]]:
        """List the quantity and amount of each custodian's live instructions."""
        return [sorted(live.values()) for live in self._instructions.values()]

    async def _answer_allocation(self, text: str) -> None:
        tags = dict(re.findall(r"\|(7[012])=([^|]+)", text))
        name, earlier = tags["70"], tags.get("72")
        replies = [write_acceptance("P", BROKER, "", name, "20261120")] if self.accepts else []
        if tags["71"] != "0":
            funds = self.booked.pop(earlier)  # fails for an AllocID that the engine does not hold
            for fund in funds if earlier in self._confirmed else ():
                cited = {"action": CANCEL, "earlier": f"C{earlier}{fund}"}
                replies.append(self._confirm(f"Y{earlier}{fund}", name, funds, fund, **cited))
        if tags["71"] != "2":
            funds = {fund: int(size) for fund, size in re.findall(r"\|79=(\w+).*?\|80=(\d+)", text)}
            self.booked[name] = funds
            if self.rate is not None:
                self._confirmed.add(name)
                replies += [self._confirm(f"C{name}{fund}", name, funds, fund) for fund in funds]
        await self.desks.send(BROKER, "AK", *replies)

    def _confirm(self, reference: str, allocation: str, funds: dict[str, int], fund: str, **cited) -> bytes:
        block = replace(BLOCK, funds=funds, rate=self.rate or BLOCK.rate)
        return write(BROKER, "AK", reference, block=block, fund=fund, allocation=allocation, **cited)

    async def _answer_instruction(self, custodian: str, text: str) -> None:
        live, reference = self._instructions[custodian], re.search(r"SEME//(\w+)", text)[1]
        if ":23G:NEWM" in text:
            live[reference] = tuple(map(int, re.findall(r"SETT//(?:UNIT/|JPY)(\d+)", text)))
            self.ever_instructed.append(live[reference])
            return
        del live[re.search(r"PREV//(\w+)", text)[1]]
        fields = (
            f"16R:GENL;20C::SEME//K{self._read};23G:CAST;16R:LINK;20C::RELA//{reference};16S:LINK;"
            "16R:STAT;25D::CPRC//CAND;16S:STAT;16S:GENL"
        )
        header = "{1:F01" + re.search(r"\{2:I54\d(\w{8})", text)[1] + "AXXX0000000000}{2:I548SPAAJPJTXXXXN}"
        status = "\r\n:".join([header + "{4:", *fields.split(";")]) + "\r\n-}"
        await self.desks.node.arrives(custodian, status.encode())
        await self.desks.scene.settled()


def allocate(
    name: str, funds: dict[str, int], kind: str = "MT514", replaces: str = "", price: int = BLOCK.price
) -> list[bytes]:
    """Write a numbered set with amounts. The funds' references are name-1, name-2."""
    block, messages = replace(BLOCK, funds=funds, price=price), []
    if kind == "setr":
        return [write(INVESTOR, kind, name, block=block)]
    for number, fund in enumerate(funds, 1):
        cited = {"action": REPLACE, "earlier": f"{replaces}-{number}"} if replaces else {}
        message = write(INVESTOR, kind, f"{name}-{number}", block=block, fund=fund, **cited)
        amounts = write(BROKER, "MT515", name, block=block, fund=fund).partition(b":16S:CONFDET")[2]
        messages.append(message.removesuffix(b"\r\n-}") + amounts)
    return messages


def cancel(name: str, kind: str = "MT514", funds: dict[str, int] = OLD) -> list[bytes]:
    block = replace(BLOCK, funds=funds)
    return [
        write(
            INVESTOR,
            kind,
            f"X{name}-{number}",
            block=block,
            fund=fund,
            action=CANCEL,
            earlier=f"{name}-{number}",
        )
        for number, fund in enumerate(funds, 1)
    ]


@pytest.mark.parametrize(
    ("kind", "accepts", "first_rate"),
    [
        pytest.param("MT514", True, 10, id="agreed"),
        pytest.param("MT514", False, 10, id="agreed-without-ack"),
        pytest.param("MT514", True, 12, id="mismatched"),
        pytest.param("setr", True, 10, id="agreed-setr"),
        pytest.param("setr", False, None, id="unconfirmed-setr"),
    ],
)
async def test_a_reallocation_reaches_the_custodians(tmp_path: Path, kind, accepts, first_rate):
    async with open_desks(tmp_path) as desks:
        others = Counterparties(desks, accepts=accepts)
        others.rate = first_rate
        await desks.state(BROKER, "8", "E1")
        await others.follow(*allocate("A", OLD, kind))
        assert others.list_instructed() == [OLD_INSTRUCTIONS if first_rate == 10 else []] * 2
        others.rate = 10
        await others.follow(*cancel("A", kind), *allocate("B", NEW, kind))
        assert list(others.booked.values()) == [NEW]
        assert others.list_instructed() == [NEW_INSTRUCTIONS] * 2
        assert desks.node.rows("SELECT * FROM refused") == []


@pytest.mark.parametrize("accepts", [False, True])
async def test_a_reallocation_confirmed_with_another_commission_stops(tmp_path: Path, accepts):
    async with open_desks(tmp_path) as desks:
        others = Counterparties(desks, accepts=accepts)
        await others.follow(*allocate("A", OLD))
        others.rate = 12
        await others.follow(*cancel("A"), *allocate("B", NEW))
        assert list(others.booked.values()) == [NEW]
        assert (desks.statuses(), others.list_instructed()) == (["CREQ"], [OLD_INSTRUCTIONS] * 2)


@pytest.mark.parametrize("first_rate", [10, None])
async def test_a_second_reallocation_follows_the_first(tmp_path: Path, first_rate):
    async with open_desks(tmp_path) as desks:
        others = Counterparties(desks, accepts=False)
        await others.follow(*allocate("A", OLD))
        others.rate = first_rate
        await others.follow(*cancel("A"), *allocate("B", {"D1": 2000, "D2": 2600}))
        others.rate = 10
        await others.follow(*cancel("B"), *allocate("C", NEW))
        assert others.booked == {"C-1": NEW}
        assert others.list_instructed() == [NEW_INSTRUCTIONS] * 2


async def test_an_open_block_is_cancelled_with_its_last_fund(tmp_path: Path):
    async with open_desks(tmp_path) as desks:
        others = Counterparties(desks)
        others.rate = None
        first, last = cancel("A")
        await others.follow(*allocate("A", OLD), first)
        assert list(others.booked.values()) == [OLD]
        await others.follow(last)
        assert others.booked == {}


async def test_the_replacement_of_the_last_fund_replaces_an_open_block(tmp_path: Path):
    async with open_desks(tmp_path) as desks:
        others = Counterparties(desks)
        others.rate = None
        unnumbered = re.sub(rb":99B:.*\n", b"", allocate("B", NEW, replaces="A")[1])
        await others.follow(*allocate("A", OLD), cancel("A")[0], unnumbered)
        assert others.booked == {"B-2": {"D1": 4000, "D2": 1600}}
        await others.follow(*without_numbers(allocate("B", NEW)[:1]))
        assert others.booked == {"B-1": NEW}


async def test_one_rebooked_fund_does_not_unbook_the_other(tmp_path: Path):
    async with open_desks(tmp_path) as desks:
        others = Counterparties(desks, accepts=False)
        await others.follow(*allocate("A", OLD))
        await others.follow(cancel("A")[1], *allocate("B", {"D2": 1600}))
        assert others.booked == {"B-1": {"D1": 4000, "D2": 1600}}
        assert others.list_instructed() == [[(1600, 2_402_640), (4000, 6_006_600)]] * 2


async def test_funds_that_are_rebooked_in_turn_end_the_agreed_block(tmp_path: Path):
    async with open_desks(tmp_path) as desks:
        others = Counterparties(desks, accepts=False)
        await others.follow(*allocate("A", OLD))
        others.rate = None
        for cancellation, new in zip(cancel("A"), allocate("B", NEW), strict=True):
            await others.follow(cancellation, re.sub(rb":99B:.*\n", b"", new))
        assert others.booked == {"B-2": NEW}


def set_copies(monkeypatch: pytest.MonkeyPatch, name: str, **copies: str) -> None:
    settings = DESK_CLIENTS[name].model_copy(update={"copies": {Kind(kind): copies[kind] for kind in copies}})
    monkeypatch.setitem(DESK_CLIENTS, name, settings)


def read_deliveries(desks: Desks, client: str) -> str:
    return "".join(sent.raw.decode() for sent in desks.node.link.sent if sent.client == client)


@pytest.mark.parametrize("rate", [10, None])
async def test_each_funds_own_copy_is_ended_once(tmp_path: Path, monkeypatch, rate):
    set_copies(monkeypatch, "broker-desk-mt", allocation_instruction="MT514")
    async with open_desks(tmp_path) as desks:
        others = Counterparties(desks)
        others.rate = rate
        await others.follow(*allocate("A", OLD), *cancel("A"), *allocate("B", NEW))
        copies = read_deliveries(desks, "broker-desk-mt")
        assert re.findall(r"PREV//(\S+)", copies) == ["A-1/1", "A-1/2"]


async def test_a_client_that_gets_cancellations_keeps_that_of_the_last_fund(tmp_path: Path, monkeypatch):
    set_copies(monkeypatch, "broker-desk-iso", cancellation="setr.029")
    async with open_desks(tmp_path) as desks:
        others = Counterparties(desks)
        others.rate = None
        unnumbered = re.sub(rb":99B:.*\n", b"", allocate("B", NEW, replaces="A")[1])
        await others.follow(*allocate("A", OLD), cancel("A")[0], unnumbered)
        assert re.findall(r"<TxId>([^<]+)", read_deliveries(desks, "broker-desk-iso")) == ["XA-1", "B-2"]


FOUR = {"D1": 1000, "D2": 2000, "F1": 1200, "F2": 400}
MOVED = {"F1": 200, "F2": 1400}


def expect_instructions(funds: dict[str, int]) -> list[list[tuple[int, int]]]:
    """Each hundred shares cost 150,000 yen, 150 of commission and 15 of tax."""
    return [sorted((size, size // 100 * 150_165) for size in funds.values())] * 2


def without_numbers(messages: list[bytes]) -> list[bytes]:
    return [re.sub(rb":99B:.*\n", b"", message) for message in messages]


def read_mt_book(desks: Desks, client: str) -> list[tuple[str, int]]:
    """Book a client's MT514s and MT515s. Citing a message that it does not hold is an error."""
    booked = {}
    for text in re.findall(r"\{2:I51[45].*?-\}", read_deliveries(desks, client), re.DOTALL):
        if earlier := re.search(r"PREV//([^\r]+)", text):
            del booked[earlier[1]]
        if ":23G:CANC" not in text:
            fund, size = re.search(r"SAFE//([DF]\d)", text)[1], re.search(r"UNIT/(\d+)", text)[1]
            booked[re.search(r"SEME//([^\r]+)", text)[1]] = fund, int(size)
    return sorted(booked.values())


@pytest.mark.parametrize(
    ("first_rate", "changes"),
    [
        pytest.param(10, cancel("A", funds=FOUR)[2:] + allocate("B", MOVED), id="agreed"),
        pytest.param(12, cancel("A", funds=FOUR)[2:] + allocate("B", MOVED), id="mismatched"),
        pytest.param(
            10, cancel("A", funds=FOUR)[2:] + without_numbers(allocate("B", MOVED)), id="unnumbered"
        ),
        pytest.param(10, without_numbers(allocate("B", FOUR | MOVED, replaces="A")[2:]), id="replaced"),
    ],
)
async def test_two_of_four_funds_are_rebooked(tmp_path: Path, monkeypatch, first_rate, changes):
    set_copies(monkeypatch, "broker-desk-fix", allocation_instruction="J", investor_calculation="J")
    set_copies(monkeypatch, "broker-desk-mt", allocation_instruction="MT514")
    async with open_desks(tmp_path) as desks:
        others = Counterparties(desks)
        others.rate = first_rate
        await desks.state(BROKER, "8", "E1")
        await others.follow(*allocate("A", FOUR))
        others.rate = 10
        await others.follow(*changes)
        assert list(others.booked.values()) == [FOUR | MOVED]
        assert read_mt_book(desks, "broker-desk-mt") == sorted((FOUR | MOVED).items())
        assert desks.node.rows("SELECT * FROM refused") == []
        assert others.list_instructed() == expect_instructions(FOUR | MOVED)
        assert read_mt_book(desks, "manager-desk-mt") == sorted((FOUR | MOVED).items())
        assert (desks.statuses(), desks.queue(BROKER), desks.queue(INVESTOR)) == (["MAGR"], (), ())


async def test_rebooked_funds_with_another_commission_stop(tmp_path: Path):
    async with open_desks(tmp_path) as desks:
        others = Counterparties(desks)
        await others.follow(*allocate("A", FOUR))
        others.rate = 12
        await others.follow(*cancel("A", funds=FOUR)[2:], *allocate("B", MOVED))
        assert (desks.statuses(), others.list_instructed()) == (["CREQ"], expect_instructions(FOUR))
        assert desks.queue(BROKER)


@pytest.mark.parametrize("new", [{"D1": 4600}, {"F1": 4000, "F2": 600}], ids=["dropped", "other-funds"])
async def test_an_agreed_block_leaves_its_funds(tmp_path: Path, monkeypatch, new):
    set_copies(monkeypatch, "broker-desk-mt", allocation_instruction="MT514")
    async with open_desks(tmp_path) as desks:
        others = Counterparties(desks)
        await others.follow(*allocate("A", OLD), *cancel("A"), *allocate("B", new))
        assert others.booked == {"B-1": new}
        assert read_mt_book(desks, "broker-desk-mt") == sorted(new.items())
        assert others.list_instructed() == expect_instructions(new)


async def test_an_agreed_fund_leaves_the_copies_with_the_consent(tmp_path: Path, monkeypatch):
    set_copies(monkeypatch, "broker-desk-mt", allocation_instruction="MT514")
    async with open_desks(tmp_path) as desks:
        others = Counterparties(desks)
        await others.follow(*allocate("A", OLD), cancel("A")[1])
        assert (others.booked, read_mt_book(desks, "broker-desk-mt")) == ({"A-1": OLD}, sorted(OLD.items()))
        await desks.state(BROKER, "AK", "Y1", fund="D2", action=CANCEL, earlier="CA-1D2", allocation="A-1")
        del others.booked["A-1"]["D2"]
        await others.answer()
        assert "A-1" not in others.booked
        assert list(others.booked.values()) == [{"D1": 4000}]
        assert read_mt_book(desks, "broker-desk-mt") == [("D1", 4000)]
        assert (desks.statuses(), others.list_instructed()) == (["MAGR"], expect_instructions({"D1": 4000}))


async def test_a_broker_that_rejects_a_rebooking_keeps_its_copy(tmp_path: Path):
    async with open_desks(tmp_path) as desks:
        await Counterparties(desks).follow(*allocate("A", OLD))
        await desks.send(INVESTOR, "MT514", cancel("A")[1])
        await desks.send(INVESTOR, "MT514", *allocate("B", {"D2": 1600}))
        await desks.send(BROKER, "P", _frame_fix("P", "70=B-1|75=20261120|60=20261120-00:00:00|87=1|88=1"))
        received = await desks.send(INVESTOR, "MT514", *allocate("C", {"D2": 800}))
        assert re.findall(r"\|(?:72|80)=([^|]+)", received["broker-desk-fix"]) == ["A-1", "4000", "800"]


async def test_a_fund_at_another_price_gets_a_copy_of_its_own(tmp_path: Path):
    async with open_desks(tmp_path) as desks:
        others = Counterparties(desks, accepts=False)
        await others.follow(*allocate("A", OLD))
        others.rate = None
        [repriced] = allocate("B", {"D2": 600}, price=1600)
        await others.follow(cancel("A")[1], repriced)
        assert list(others.booked.values()) == [{"D1": 4000}, {"D2": 600}]
        assert others.list_instructed() == [OLD_INSTRUCTIONS] * 2


async def test_released_amounts_end_with_their_fund_and_the_others_stay_withheld(tmp_path: Path, monkeypatch):
    set_copies(monkeypatch, "broker-desk-fix", allocation_instruction="J", investor_calculation="J")
    async with open_desks(tmp_path, own_figures_first=True) as desks:
        others = Counterparties(desks)
        others.rate = None
        await others.follow(*allocate("A", OLD))
        await desks.state(BROKER, "AK", "C1", fund="D1", allocation="A-1")
        await others.answer()
        assert others.booked == {"A-1": OLD, "A-1/1": {"D1": 4000}}
        await others.follow(cancel("A")[0])
        assert list(others.booked.values()) == [OLD]
        assert "900990" not in read_deliveries(desks, "broker-desk-fix")
        assert desks.node.rows("SELECT * FROM refused") == []


async def test_a_report_that_drops_an_agreed_fund_cancels_its_confirmation(tmp_path: Path):
    async with open_desks(tmp_path) as desks:
        await desks.send(INVESTOR, "MT514", *allocate("A", OLD))
        await desks.state(BROKER, "AS", "R1")
        assert desks.statuses() == ["MAGR"]
        await desks.state(
            BROKER, "AS", "R2", action=REPLACE, earlier="R1", block=replace(BLOCK, funds={"D1": 4600})
        )
        assert read_mt_book(desks, "manager-desk-mt") == [("D1", 4600)]


async def test_accepting_a_restated_block_accepts_its_kept_funds(tmp_path: Path):
    async with open_desks(tmp_path) as desks:
        others = Counterparties(desks, accepts=False)
        others.rate = None
        await others.follow(*allocate("A", OLD))
        await desks.send(BROKER, "P", _frame_fix("P", "70=A-1|75=20261120|60=20261120-00:00:00|87=1|88=1"))
        others.rate, others.accepts, new = 10, True, {"D1": 4000, "F1": 600}
        await others.follow(*without_numbers(allocate("B", new, replaces="A")[1:]))
        assert others.booked == {"B-2": new}
        assert others.list_instructed() == expect_instructions(new)


async def test_a_setr_029_for_one_fund_cites_that_funds_copy(tmp_path: Path, monkeypatch):
    set_copies(monkeypatch, "manager-desk-iso", confirmation="setr.027", cancellation="setr.029")
    async with open_desks(tmp_path) as desks:
        await desks.state(BROKER, "setr", "R")
        for fund, copy in (("R-2", "R/2"), ("R-1", "R")):  # the last fund ends the block too
            received = await desks.state(BROKER, "setr", f"X{fund}", action=CANCEL, earlier=fund)
            assert re.findall(r"<ExctgPtyTxId>([^<]+)", received["manager-desk-iso"]) == [copy]


async def test_a_copy_that_was_replaced_before_the_upgrade_is_not_ended_again(tmp_path: Path, monkeypatch):
    async with open_desks(tmp_path) as desks:
        others = Counterparties(desks)
        await others.follow(*allocate("A", OLD), *cancel("A"))
        with monkeypatch.context() as earlier_release:
            earlier_release.setattr(CopyRecords, "add", lambda *_: None)
            await desks.send(INVESTOR, "MT514", *allocate("B", NEW))
        await others.answer()
        assert (others.booked, others.list_instructed()) == ({"B-1": NEW}, [NEW_INSTRUCTIONS] * 2)


@pytest.mark.parametrize(
    ("reference", "cited"), [("R", 0), ("R", 1), ("R" * 35, 1)], ids=["block", "fund", "long"]
)
async def test_a_block_and_its_only_fund_have_distinct_ids(tmp_path: Path, monkeypatch, reference, cited):
    set_copies(monkeypatch, "manager-desk-iso", confirmation="setr.027")
    async with open_desks(tmp_path) as desks:
        received = await desks.state(BROKER, "AS", reference, block=replace(BLOCK, funds={"D1": 4000}))
        names = re.findall(r"<TxId>([^<]+)", received["manager-desk-iso"])
        assert names[0] == reference != names[1]
        await desks.accept(INVESTOR, "setr", "N1", names[cited])
        custodians = Counterparties(desks)
        await custodians.answer()
        assert custodians.list_instructed() == expect_instructions({"D1": 4000})


SPLIT = {"F1": 1000, "F2": 3000}
FIRST_TWO = {"D1": 500, "D2": 2500}
REBOOKINGS = {
    "whole": (OLD, cancel("A") + allocate("B", NEW), NEW),
    "whole-setr": (OLD, cancel("A", "setr") + allocate("B", NEW, "setr"), NEW),
    "whole-unnumbered": (OLD, cancel("A") + without_numbers(allocate("B", NEW)), NEW),
    "partial": (FOUR, cancel("A", funds=FOUR)[:2] + allocate("B", FIRST_TWO), FOUR | FIRST_TWO),
    "partial-unnumbered": (
        FOUR,
        cancel("A", funds=FOUR)[:2] + without_numbers(allocate("B", FIRST_TWO)),
        FOUR | FIRST_TWO,
    ),
    "split": (OLD, cancel("A")[:1] + without_numbers(allocate("B", SPLIT)), SPLIT | {"D2": 600}),
}


@pytest.mark.parametrize("confirms", ["new-copies", "old-copy-too"])
@pytest.mark.parametrize("case", REBOOKINGS)
async def test_no_intermediate_state_of_an_open_block_is_instructed(tmp_path: Path, case, confirms):
    old, (first, *changes), new = REBOOKINGS[case]
    async with open_desks(tmp_path) as desks:
        others = Counterparties(desks)
        others.rate = None
        await others.follow(*allocate("A", old, "setr" if "setr" in case else "MT514"))
        others.rate = 10
        await others.follow(first)
        if confirms == "old-copy-too":
            await others.confirm_booked()
        assert (list(others.booked.values()), "MAGR" in desks.statuses()) == ([old], False)
        await others.follow(*changes)
        assert sorted(others.ever_instructed) == sorted(expect_instructions(new)[0] * 2)
        assert others.list_instructed() == expect_instructions(new)
        assert sorted(fund for funds in others.booked.values() for fund in funds.items()) == sorted(
            new.items()
        )


async def test_a_block_that_is_agreed_during_its_rebooking_is_held(tmp_path: Path):
    """The confirmations of the kept funds come first, and equal what is left of the allocation."""
    *_, third, fourth = cancel("A", funds=FOUR)
    async with open_desks(tmp_path) as desks:
        others = Counterparties(desks)
        others.rate = None
        await others.follow(*allocate("A", FOUR), fourth)
        await others.confirm_booked()
        await others.follow(third, *allocate("B", MOVED))
        assert others.ever_instructed == []
        assert desks.queue(BROKER)
        assert desks.queue(INVESTOR)


async def test_a_drop_copy_loses_a_cancelled_fund_at_once(tmp_path: Path, monkeypatch):
    name = "broker-desk-fix"
    monkeypatch.setitem(
        DESK_CLIENTS, name, DESK_CLIENTS[name].model_copy(update={"drop_copy": True, "reads": {}})
    )
    async with open_desks(tmp_path) as desks:
        await desks.send(INVESTOR, "MT514", *allocate("A", OLD))
        received = await desks.send(INVESTOR, "MT514", cancel("A")[0])
        assert re.findall(r"\|(?:72|80)=([^|]+)", received[name]) == ["A-1", "600"]


async def test_an_agreed_fund_stays_until_its_quantity_is_rebooked(tmp_path: Path):
    old, changes, new = REBOOKINGS["split"]
    async with open_desks(tmp_path) as desks:
        others = Counterparties(desks, accepts=False)
        await others.follow(*allocate("A", old), *changes[:-1])
        assert others.list_instructed() == expect_instructions(old)
        await others.follow(changes[-1])
        assert (others.booked, others.list_instructed()) == ({"B-2": new}, expect_instructions(new))


@pytest.mark.parametrize("number", [0, 1])
async def test_the_confirmation_of_a_dropped_fund_is_a_break(tmp_path: Path, number):
    async with open_desks(tmp_path) as desks:
        others = Counterparties(desks)
        others.rate = None
        await others.follow(*allocate("A", OLD), cancel("A")[number])
        await others.confirm_booked()
        assert others.ever_instructed == []
        assert desks.queue(INVESTOR)


@pytest.mark.parametrize("later", [[], cancel("B", funds={"D2": 1600})], ids=["live", "cancelled-again"])
async def test_a_rejected_restated_block_is_mapped_again(tmp_path: Path, monkeypatch, later):
    async with open_desks(tmp_path) as desks:
        for message in (*allocate("A", OLD), cancel("A")[1], *allocate("B", {"D2": 1600}), *later):
            await desks.send(INVESTOR, "MT514", message)
        name, write_copy = "broker-desk-fix", Client.copy
        *_, rejected = before = list(desks.node.link.to(name))
        await desks.node.arrives(name, _frame_fix("3", "45=9|372=J|373=1"), f"9{REJECTS}{rejected.id}")
        await desks.scene.settled()

        def write_mended(client, message, *more):
            return write_copy(client, message.model_copy(update={"remarks": "mended"}), *more)

        monkeypatch.setattr(Client, "copy", write_mended)  # stands for an edited mapping
        order = OperatorCommand(word=DELIVER_AGAIN, client=name)
        queue_request(desks.node.folder, order.model_dump_json().encode())
        await asyncio.sleep(1)
        await desks.scene.settled()
        [resent] = desks.node.link.to(name)[len(before) :]
        assert re.findall(r"\x01(?:70|72|80)=([^\x01]+)", resent.raw.decode()) == [
            "B-1",
            "A-1",
            "4000",
            "1600",
        ]
        assert b"mended" in resent.raw


@pytest.mark.parametrize(("accepted", "instructed"), [("B-2", NEW_INSTRUCTIONS), ("B-1", OLD_INSTRUCTIONS)])
async def test_only_the_last_copy_accepts_a_whole_rebooking(tmp_path: Path, accepted, instructed):
    async with open_desks(tmp_path, confirm_by_acceptance=True) as desks:
        others = Counterparties(desks)
        others.rate = None
        await desks.state(BROKER, "8", "E1")
        await others.follow(*allocate("A", OLD))
        await desks.send(INVESTOR, "MT514", *cancel("A"), *without_numbers(allocate("B", NEW)))
        others.skip_unread()
        await desks.accept(BROKER, "P", "", accepted)
        await others.answer()
        assert others.list_instructed() == [instructed] * 2
