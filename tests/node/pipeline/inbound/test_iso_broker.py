"""A broker on ISO 20022 confirms a trade with an asset manager that also uses it."""

import itertools
import re
from pathlib import Path

import pytest
from scenes.messages.iso_trade import text_of
from scenes.messages.json_client import speaking_json
from scenes.messages.native_messages import cancellation, list_delivered_texts, response, split, statuses
from scenes.messages.single_funds import canonical
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, OPEN_FIGURES, SERVED, client, founded
from scenes.nodes.scene import Scene, running, two_nodes, until

from canonical.contracts import NEWEST
from node.pipeline.inbound import part_assembly

READS = {"setr.027.001.05": "setr.027.broker", "setr.029.001.02": "setr.029.broker"}


def iso_scene(folder: Path, **network) -> Scene:
    """A broker and an asset manager that both drop ISO 20022 files."""
    scene = two_nodes(folder, MemoryLedger(), agreeing=OPEN_FIGURES, **network)
    copies = {"investor_calculation": "setr.027", "affirmation": "setr.030", "cancellation": "setr.029"}
    broker = client("iso", institution=BROKER, reads=READS, copies=copies)
    scene.sp1.clients = (broker.model_copy(update={"name": "broker-iso"}),)
    scene.sp2.clients = (client("iso", copies={"confirmation": "setr.027", "cancellation": "setr.029"}),)
    return scene


def build_broker_trade(reference: str) -> bytes:
    """A trade as the sample has it, in the broker's references."""
    return split("block-and-two-funds").replace(b">K1", f">{reference}".encode())


def cancelled(reference: str, cancels: str) -> bytes:
    """Build the cancellation of the broker's own message."""
    return cancellation(reference, cancels).replace(b"InstgPtyTxId", b"ExctgPtyTxId")


def messages(texts: list[str]) -> list[str]:
    """The kinds of messages in what a client has had."""
    return re.findall("<(SctiesTradConf[A-Za-z]*)>", "".join(texts))


async def test_each_receives_the_other_sides_figures(tmp_path: Path):
    """Both send the same message type, and get a status with their own and the counterparty's references."""
    scene = iso_scene(tmp_path)
    async with running(scene):
        await scene.sp1.arrives("broker-iso", build_broker_trade("B1"))
        await scene.settled()
        assert messages(list_delivered_texts(scene.sp2, "iso")) == ["SctiesTradConf"] * 3
        await scene.sp2.arrives("iso", split("block-and-two-funds"))
        await scene.settled()
        assert statuses(scene.sp1)[-1] == statuses(scene.sp2)[-1] == "MAGR"
        _, copy, answer = list_delivered_texts(scene.sp1, "broker-iso")
        assert messages([copy]) == ["SctiesTradConf"] * 3
        assert "<InstgPtyTxId>K1-0<" in copy
        assert "<Mtchd" in answer
        assert "<ExctgPtyTxId>B1-0<" in answer
        assert "<InstgPtyTxId>K1-0<" in answer


@pytest.mark.smoke
async def test_affirmations_and_cancellations_arrive_as_messages(tmp_path: Path):
    """A setr.030 reports the affirmation to the broker, who then requests a cancellation by setr.029."""
    scene = iso_scene(tmp_path)
    async with running(scene):
        await scene.sp1.arrives("broker-iso", build_broker_trade("B1"))
        await scene.settled()
        await scene.sp2.arrives("iso", response("X-1", "AFFI", ExctgPtyTxId="B1-0"))
        await scene.settled()
        [affirmed] = [
            text for text in list_delivered_texts(scene.sp1, "broker-iso") if "SctiesTradConfRspn" in text
        ]
        assert "<ExctgPtyTxId>B1-0<" in affirmed
        assert "<Cd>AFFI<" in affirmed
        assert statuses(scene.sp1)[-1] == "MAGR"
        await scene.sp1.arrives("broker-iso", cancelled("B2", "B1-0"))
        await scene.settled()
        [asked] = [text for text in list_delivered_texts(scene.sp2, "iso") if "SctiesTradConfCxl" in text]
        assert "<ExctgPtyTxId>B1-0<" in asked
        await scene.sp2.arrives("iso", response("X-2", "AFFI", ExctgPtyTxId="B2"))
        await scene.settled()
        assert statuses(scene.sp1)[-1] == statuses(scene.sp2)[-1] == "CANA"


async def test_a_cancellation_that_names_nothing_says_what_is_missing(tmp_path: Path):
    """A broker may name its message as an asset manager would, in an element that is not its own."""
    scene = iso_scene(tmp_path)
    async with running(scene):
        await scene.sp1.arrives("broker-iso", cancellation("B2", "B1-0"))
        await scene.settled()
        [told] = list_delivered_texts(scene.sp1, "broker-iso")
        assert "Refs/Ref/ExctgPtyTxId: missing: name the message that you have sent" in told


def fund_by_fund(folder: Path) -> Scene:
    """The same with a second client of the broker's, which confirms each fund by itself."""
    scene = iso_scene(folder)
    reads = {**READS, "setr.027.001.05": "setr.027.broker.fund"}
    by_fund = client("iso", institution=BROKER, reads=reads).model_copy(update={"name": "by-fund"})
    scene.sp1.clients = (*scene.sp1.clients, by_fund)
    for node in scene.nodes.values():
        node.network = founded(SERVED, agreeing=OPEN_FIGURES)
    return scene


def one_fund(day: int, *, counted: bool = False, **refs: str) -> bytes:
    """A trade of one fund, as both sides say it. day: of November. counted: as 001 of 001. refs: it names."""
    text = text_of(traded=f"<Dt>2026-11-{day}</Dt>", settles="<Dt><Dt>2026-11-25</Dt></Dt>")
    total = "<TtlNb><CurInstrNb>001</CurInstrNb><TtlOfLkdInstrs>001</TtlOfLkdInstrs></TtlNb>"
    count = f"<NbCnt>{total}</NbCnt>" if counted else ""
    named = "".join(f"<Refs><Ref><{kind}>{name}</{kind}></Ref></Refs>" for kind, name in refs.items())
    text = text.replace("<Refs>", f"{count}<Refs>", 1).replace("</Refs>", f"</Refs>{named}", 1)
    return text.replace(">T1<", f">T{day}<").replace(">B1<", f">B{day}<").encode()


async def test_funds_that_are_confirmed_one_by_one_add_up(tmp_path: Path):
    """The asset manager has split its block, and each message says what one fund has to pay."""
    scene = fund_by_fund(tmp_path)
    _, *funds = re.findall(rb"<Document.*?</Document>", split("block-and-two-funds"), re.DOTALL)
    order = b"<Refs><Ref><ClntOrdrLkId>B-1</ClntOrdrLkId></Ref></Refs><TradDtls>"
    async with running(scene):
        await scene.sp2.arrives("iso", split("block-and-two-funds"))
        for fund in funds:
            alone = re.sub(rb"<NbCnt>.*</NbCnt>", b"", fund).replace(b"<TradDtls>", order)
            await scene.sp1.arrives("by-fund", alone.replace(b">K1", b">B1"))
            await scene.settled()
        assert statuses(scene.sp1) == ["PEND", "MAGR"]


def build_cited_step(name: str) -> bytes:
    """Build a broker's message that cites the order O7. "short" confirms 500 of F1's 600 shares."""
    if name.startswith("cancel"):
        return cancelled(f"X{name[-2:]}", f"T2{name[-2:]}")
    order = b"<Refs><Ref><ClntOrdrLkId>O7</ClntOrdrLkId></Ref></Refs><TradDtls>"
    raw = confirmed_alone(2, "F1" if name == "short" else name[-2:]).replace(b"<TradDtls>", order)
    if name == "short":
        return (
            raw.replace(b">600<", b">500<")
            .replace(b">300000<", b">250000<")
            .replace(b">300330<", b">250330<")
        )
    return raw.replace(b">T2F", b">N2F") if name.startswith("new") else raw


@pytest.mark.parametrize(
    ("steps", "expected"),
    [
        ("split F1 F2", "PEND MAGR"),
        ("split F1+F2", "PEND MAGR"),
        ("split F1 F1 F2 F2", "PEND MAGR"),
        ("F1 split F2", "MISM MAGR"),
        ("split short F2", "MISM MISM"),
        ("split short F2 cancelF1 newF1", "MISM MISM PEND MAGR"),
        ("split F1 F2 cancelF1 cancelF2", "PEND MAGR CREQ CREQ"),
    ],
)
async def test_uncounted_funds_that_cite_their_order_are_pending_unless_wrong(tmp_path, steps, expected):
    scene = iso_scene(tmp_path, contract=NEWEST)
    scene.sp2.clients = (speaking_json("investor"),)
    async with running(scene):
        for number, step in enumerate(steps.split()):
            if step == "split":
                await scene.sp2.arrives(
                    "investor", split_at_once(2, "F1", "F2", links={"client_order": "O7"})
                )
            else:
                for name in step.split("+"):
                    await scene.sp1.arrives("broker-iso", build_cited_step(name), f"{number}{name}")
            await scene.settled()
        assert statuses(scene.sp1) == statuses(scene.sp2) == expected.split()


async def test_a_cancelled_fund_resent_after_the_allocation_changes_nothing(tmp_path: Path):
    scene = iso_scene(tmp_path, contract=NEWEST)
    scene.sp2.clients = (speaking_json("investor"),)
    async with running(scene):
        for name in ("F1", "cancelF1"):
            await scene.sp1.arrives("broker-iso", build_cited_step(name))
            await scene.settled()
        await scene.sp2.arrives("investor", split_at_once(2, "F1", "F2", links={"client_order": "O7"}))
        await scene.settled()
        before = statuses(scene.sp1)
        await scene.sp1.arrives("broker-iso", build_cited_step("F1") + b"\n", "again")
        await scene.settled()
        assert statuses(scene.sp1) == before
        assert "<Rjctd>" not in "".join(list_delivered_texts(scene.sp1, "broker-iso"))


async def test_uncounted_funds_that_wait_for_the_ledger_match(tmp_path: Path):
    """Only the later funds cite the order."""
    scene = iso_scene(tmp_path)
    scene.sp2.clients = (speaking_json("investor"),)
    for node in scene.nodes.values():
        node.network = founded(SERVED, NEWEST, also=("F3",), agreeing=OPEN_FIGURES)
    async with running(scene):
        await scene.sp2.arrives("investor", split_at_once(2, "F1", "F2", "F3", links={"client_order": "O7"}))
        await scene.settled()
        scene.ledger.available = False
        for raw in (confirmed_alone(2, "F1"), build_cited_step("F2"), build_cited_step("F3")):
            await scene.sp1.arrives("broker-iso", raw)
            await until(lambda: not scene.sp1.rows("SELECT 1 FROM raw WHERE state = 'stored'"))
        scene.ledger.available = True
        await scene.settled()
        assert statuses(scene.sp1)[-1] == statuses(scene.sp2)[-1] == "MAGR"


async def test_a_trade_that_has_one_fund_matches(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """By its quantity where its message states the block, else by the order or the asset manager's block."""
    monkeypatch.setattr(part_assembly, "HEAD_SECONDS", 0)
    scene = fund_by_fund(tmp_path)
    async with running(scene):
        for name, trade in (
            ("broker-iso", one_fund(18)),
            ("by-fund", one_fund(19, counted=True)),
            ("by-fund", one_fund(20, ClntOrdrLkId="O7")),
            ("by-fund", one_fund(17, InstgPtyTxId="B17")),
        ):
            await scene.sp1.arrives(name, trade)
        for trade in (one_fund(18), one_fund(19), one_fund(20, ClntOrdrLkId="O7"), one_fund(17)):
            await scene.sp2.arrives("iso", trade)
        await until(lambda: statuses(scene.sp1).count("MAGR") == 4)


def split_at_once(day: int, *funds: str, **more) -> bytes:
    """Build the asset manager's allocation and calculation for all funds of a day's trade."""
    dates = {"trade_date": f"2026-11-{day:02}", "settlement_date": "2026-11-30"}
    terms = {
        "price": "500",
        "quantity": str(600 * len(funds)),
        **dates,
        "broker": BROKER,
        "investor": INVESTOR,
    }
    split = {"funds": [f"{fund} 600 commission=300 tax=30" for fund in funds], **terms, **more}
    return canonical({"instruction": f"S{day}", **split}, {"calculation": f"S{day}", **split})


def confirmed_alone(day: int, fund: str) -> bytes:
    """A broker's message for one fund of that trade, which names nothing but its own block."""
    dates = {"traded": f"<Dt>2026-11-{day:02}</Dt>", "settles": "<Dt><Dt>2026-11-30</Dt></Dt>"}
    text = text_of(investors=f"<Invstr><SfkpgAcct>{fund}</SfkpgAcct></Invstr>", **dates)
    return text.replace(">T1<", f">T{day}{fund}<").replace(">B1<", f">B{day}<").encode()


async def test_three_funds_that_are_confirmed_one_by_one_match_in_any_order(tmp_path: Path):
    """Each day's trade comes in another order. On the last day the first fund is cancelled."""
    scene = iso_scene(tmp_path)
    scene.sp2.clients = (speaking_json("investor"),)
    for node in scene.nodes.values():
        node.network = founded(SERVED, also=("F3",), agreeing=OPEN_FIGURES)
    orders = list(enumerate(itertools.permutations(("F1", "F2", "F3", "split")), start=1))
    async with running(scene):
        for turn in range(4):
            for day, order in orders:
                if order[turn] == "split":
                    await scene.sp2.arrives("investor", split_at_once(day, "F1", "F2", "F3"))
                else:
                    await scene.sp1.arrives("broker-iso", confirmed_alone(day, order[turn]))
            await scene.settled()
        for fund in ("F1", "F2", "F3"):
            await scene.sp1.arrives("broker-iso", confirmed_alone(25, fund))
        await scene.sp1.arrives(
            "broker-iso", cancellation("X1", "T25F1").replace(b"InstgPtyTxId", b"ExctgPtyTxId")
        )
        await scene.sp2.arrives("investor", split_at_once(25, "F2", "F3"))
        await scene.settled()
        assert statuses(scene.sp1).count("MAGR") == statuses(scene.sp2).count("MAGR") == 25


async def test_one_fund_is_cancelled_and_sent_again(tmp_path: Path):
    """The broker names its own message for the fund. The new one need not wait for the others."""
    scene = iso_scene(tmp_path)
    for node in scene.nodes.values():
        node.network = founded(SERVED, agreeing=OPEN_FIGURES)
    whole = build_broker_trade("B1")
    wrong = whole.replace(b">28455<", b">28456<").replace(b">28486300<", b">28486301<")
    [fund] = [one for one in re.findall(rb"<Document.*?</Document>", whole, re.DOTALL) if b">B1-2<" in one]
    corrected = fund.replace(b">B1-2<", b">B1-3<")
    async with running(scene):
        await scene.sp2.arrives("iso", split("block-and-two-funds"))
        await scene.sp1.arrives("broker-iso", wrong)
        await scene.settled()
        assert statuses(scene.sp1)[-1] == "MISM"
        await scene.sp1.arrives("broker-iso", corrected, "too early")
        await scene.settled()
        refused = list_delivered_texts(scene.sp1, "broker-iso")[-1]
        assert "<ExctgPtyTxId>B1-3<" in refused
        assert "SfkpgAcct: this fund is already in B1-2: to correct that, cancel it first" in refused
        await scene.sp1.arrives("broker-iso", cancelled("X1", "B1-2"))
        await scene.settled()
        assert "<CxlCmpltd" in list_delivered_texts(scene.sp1, "broker-iso")[-1]
        await scene.sp1.arrives("broker-iso", corrected, "now")
        await scene.settled()
        assert statuses(scene.sp1)[-1] == statuses(scene.sp2)[-1] == "MAGR"


@pytest.mark.parametrize("cancels", ["K1-0", "K1-2"])
@pytest.mark.usefixtures("earlier_intake")
async def test_a_correction_before_consent_is_rejected_with_advice_that_works(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, cancels: str
):
    monkeypatch.setattr(part_assembly, "HEAD_SECONDS", 0)
    # From matching/8 on, a block's rebooking joins its sender's draft.
    scene, whole = iso_scene(tmp_path, contract="matching/7"), split("block-and-two-funds")
    new = whole.replace(b">K1-", b">K2-")
    if cancels == "K1-2":
        [new] = [one for one in re.findall(rb"<Document.*?</Document>", new, re.DOTALL) if b">K2-2<" in one]
    async with running(scene):
        await scene.sp1.arrives("broker-iso", build_broker_trade("B1"))
        await scene.sp2.arrives("iso", whole)
        await scene.settled()
        await scene.sp2.arrives("iso", cancellation("X1", cancels))
        await scene.sp2.arrives("iso", new, "too early")
        await until(
            lambda: (
                "resend once the counterparty has consented"
                in "".join(list_delivered_texts(scene.sp2, "iso"))
            )
        )
        await scene.settled()
        await scene.sp1.arrives("broker-iso", cancelled("X2", cancels.replace("K", "B")))
        await scene.settled()
        await scene.sp2.arrives("iso", new, "after consent")
        await until(lambda: ">K2-" in "".join(list_delivered_texts(scene.sp1, "broker-iso")))


async def test_a_fund_is_affirmed_by_the_brokers_own_message(tmp_path: Path):
    """The asset manager may know it from elsewhere: the copy calls it by its place in the block."""
    scene = iso_scene(tmp_path)
    async with running(scene):
        await scene.sp1.arrives("broker-iso", build_broker_trade("B1"))
        await scene.settled()
        await scene.sp2.arrives("iso", response("X-1", "AFFI", ExctgPtyTxId="B1-1"))
        await scene.settled()
        assert statuses(scene.sp1)[-1] == "PEND"
        await scene.sp2.arrives("iso", response("X-2", "AFFI", ExctgPtyTxId="B1-2"))
        await scene.settled()
        assert statuses(scene.sp1)[-1] == statuses(scene.sp2)[-1] == "MAGR"
