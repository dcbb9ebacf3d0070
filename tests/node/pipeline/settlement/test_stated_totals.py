"""Nothing leaves beyond a total that its firm has stated, or against what stands for the firm's amounts."""

import re
from dataclasses import replace
from datetime import timedelta
from pathlib import Path

import pytest
from desk_messages import REPLACE
from scenes.messages.mapping_scene import fix_bytes
from scenes.nodes.desk_scene import BLOCK, Desks, open_desks, write
from scenes.nodes.network_setup import BROKER, INVESTOR, client
from simulated_desks import DESK_CLIENTS

FUND, QUANTITY = next(iter(BLOCK.funds.items()))
ONE_FUND = replace(BLOCK, funds={FUND: QUANTITY})
TEN_BASIS_POINTS = {"commission": {"tariffs": [{"bands": [{"rate": "0.001"}]}]}}


def count_instructions(desks: Desks) -> list[int]:
    sent = desks.node.link.sent
    return [sum(one.client == f"{firm}-custodian" for one in sent) for firm in ("manager", "broker")]


def declare(monkeypatch, affirmations: str) -> None:
    for name, desk in list(DESK_CLIENTS.items()):
        monkeypatch.setitem(DESK_CLIENTS, name, desk.model_copy(update={"affirmations": affirmations}))


def with_order_size(raw: bytes, size: int | None, further: str = "") -> bytes:
    text = raw.decode().replace("\x01", "|")
    order = f"73=1|11={BLOCK.order}|"
    stated = f"73={1 + bool(further)}|11={BLOCK.order}|" + f"38={size}|" * (size is not None) + further
    return fix_bytes(text[text.index("35=") : text.rindex("10=")].replace(order, stated))


@pytest.mark.parametrize(
    ("sizes", "further", "expected"),
    [
        ((QUANTITY, QUANTITY), "", [1, 1]),
        ((2 * QUANTITY - 1, None), "", [1, 2]),
        ((2 * QUANTITY, 2 * QUANTITY), "", [2, 2]),
        ((None, None), "", [2, 2]),
        ((0, 0), "", [2, 2]),
        ((QUANTITY, QUANTITY), "11=OTHER|", [2, 2]),
    ],
    ids=["both state it", "the manager states it", "equal slices", "no size", "a filler", "two orders"],
)
async def test_a_second_trade_needs_room_in_its_order(tmp_path: Path, sizes, further, expected):
    async with open_desks(tmp_path) as desks:
        for number in (1, 2):
            block = replace(ONE_FUND, price=BLOCK.price + number)
            for firm, kind, size in zip((INVESTOR, BROKER), ("J", "AS"), sizes, strict=True):
                raw = write(firm, kind, f"{kind}{number}", block=block)
                await desks.send(firm, kind, with_order_size(raw, size, further))
        assert count_instructions(desks) == expected
        assert bool(desks.queue(INVESTOR)) is (expected[0] == 1)


@pytest.mark.parametrize(
    ("rate", "terms", "affirmations", "allocation", "is_instructed"),
    [
        (100, TEN_BASIS_POINTS, "automatic", "J-split", False),
        (10, TEN_BASIS_POINTS, "automatic", "J-split", True),
        (100, TEN_BASIS_POINTS, "deliberate", "J-split", True),
        (100, TEN_BASIS_POINTS, "automatic", "J", True),
        (100, {}, "automatic", "J-split", True),
        (
            100,
            {**TEN_BASIS_POINTS, "compare": {"fund": {"commission": {"code": "NUFM"}}}},
            "automatic",
            "J-split",
            True,
        ),
    ],
    ids=["ten times", "as signed", "a decision", "both state it", "no tariff", "not compared"],
)
async def test_the_tariff_stands_for_a_manager_that_only_affirms(
    tmp_path: Path, monkeypatch, *, rate, terms, affirmations, allocation, is_instructed
):
    declare(monkeypatch, affirmations)
    block = replace(ONE_FUND, rate=rate)
    async with open_desks(tmp_path, terms=terms) as desks:
        await desks.state(INVESTOR, allocation, "J", block=block)
        await desks.state(BROKER, "AK", "C", block=block, fund=FUND, allocation="J")
        told = await desks.accept(INVESTOR, "AU", "A", "C")
        assert count_instructions(desks) == [int(is_instructed)] * 2
        assert ("the signed tariff gives" in told.get("manager-desk-fix", "")) is not is_instructed


@pytest.mark.parametrize(
    ("rate", "confirms", "is_rejected"), [(100, True, True), (10, True, False), (100, False, False)]
)
async def test_the_tariff_stands_for_a_broker_whose_acceptance_confirms(
    tmp_path: Path, monkeypatch, rate, confirms, is_rejected
):
    declare(monkeypatch, "automatic")
    block = replace(ONE_FUND, rate=rate)
    async with open_desks(tmp_path, terms=TEN_BASIS_POINTS, confirm_by_acceptance=confirms) as desks:
        await desks.state(BROKER, "8", "E", block=block)
        await desks.state(INVESTOR, "J", "J", block=block)
        told = await desks.accept(BROKER, "P", "P", "J")
        assert ("the signed tariff gives" in told.get("broker-desk-fix", "")) is is_rejected
        assert count_instructions(desks) == [int(confirms and not is_rejected)] * 2


@pytest.mark.parametrize(("more", "is_instructed"), [(0, True), (2, True), (3, False)])
async def test_a_system_affirms_no_other_net_amount_than_its_mt514s(
    tmp_path: Path, monkeypatch, more, is_instructed
):
    declare(monkeypatch, "automatic")
    net = f":19A::SETT//JPY{ONE_FUND.calculate(FUND).net + more},\r\n:22H::BUSE".encode()
    async with open_desks(tmp_path) as desks:
        allocation = write(INVESTOR, "MT514", "J", block=ONE_FUND, fund=FUND)
        await desks.send(INVESTOR, "MT514", allocation.replace(b":22H::BUSE", net))
        await desks.state(BROKER, "MT515", "C", block=ONE_FUND, fund=FUND)
        await desks.accept(INVESTOR, "MT517", "A", "C")
        assert count_instructions(desks) == [int(is_instructed)] * 2


@pytest.mark.parametrize(("rate", "is_copied"), [(BLOCK.rate, True), (2 * BLOCK.rate, False)])
async def test_a_trust_bank_gets_no_copy_of_a_trade_that_its_firm_contradicts(
    tmp_path: Path, monkeypatch, rate, is_copied
):
    declare(monkeypatch, "automatic")
    bank = client("fix", drop_copy="agreed", reads={}, copies={"confirmation": "AK"})
    monkeypatch.setitem(DESK_CLIENTS, "bank", bank.model_copy(update={"name": "bank"}))
    async with open_desks(tmp_path) as desks:
        await desks.state(INVESTOR, "J", "J", block=replace(ONE_FUND, rate=rate))
        await desks.state(BROKER, "AK", "C", block=ONE_FUND, fund=FUND, allocation="J")
        await desks.accept(INVESTOR, "AU", "A", "C")
        assert (desks.statuses(), bool(desks.node.link.to("bank"))) == (["MAGR"], is_copied)


@pytest.mark.parametrize("affirmations", ["automatic", "deliberate"])
async def test_a_brokers_system_consents_to_no_other_figures_than_its_own(
    tmp_path: Path, monkeypatch, affirmations
):
    declare(monkeypatch, affirmations)
    dearer = replace(ONE_FUND, price=10 * BLOCK.price)
    async with open_desks(tmp_path) as desks:
        await desks.state(INVESTOR, "J", "J", block=ONE_FUND)
        await desks.state(BROKER, "AS", "C", block=ONE_FUND)
        await desks.state(INVESTOR, "J", "J2", action=REPLACE, earlier="J", block=dearer)
        await desks.accept(BROKER, "P", "P", "J2")
        has_conflict = [any(one.conflict for one in desks.queue(firm)) for firm in (INVESTOR, BROKER)]
        assert (desks.statuses(), has_conflict) == (["MAGR"], [affirmations == "automatic"] * 2)
        await desks.state(BROKER, "AS", "C2", action=REPLACE, earlier="C", block=dearer)
        assert not any(one.conflict for one in desks.queue(BROKER))


COMMISSION, TAX = ONE_FUND.calculate(FUND)[1:3]
OWN = f"12={COMMISSION}|13=3"


def write_preliminary(stated: str, reference: str = "J", **changes) -> bytes:
    text = (
        write(INVESTOR, "J-split", reference, **{"block": ONE_FUND, **changes}).decode().replace("\x01", "|")
    )
    text = text[text.index("35=") : text.rindex("10=")]
    return fix_bytes(text.replace(f"|80={QUANTITY}|", f"|80={QUANTITY}|{stated}|"))


async def confirm(desks: Desks, rate: int = BLOCK.rate) -> dict[str, str]:
    await desks.state(BROKER, "AK", "C", block=replace(ONE_FUND, rate=rate), fund=FUND, allocation="J")
    return await desks.accept(INVESTOR, "AU", "A", "C")


@pytest.mark.parametrize(
    ("stated", "is_instructed"),
    [
        (f"12={COMMISSION}|13=3", True),
        (f"12={COMMISSION + TAX}|13=3", True),
        (f"12={COMMISSION // 10}|13=3", False),
        (f"12={COMMISSION / QUANTITY}|13=1", True),
        (f"12={COMMISSION / QUANTITY / 10}|13=1", False),
        ("12=0|13=3", False),
        *((f"12={rate}|13=2", True) for rate in ("0.001", "0.1", "10")),
        ("12=0.002|13=2", False),
        (f"12={COMMISSION}", True),
        (f"12={COMMISSION}|13=1", False),
        ("12=7", False),
        ("12=1|13=3|479=USD", True),
    ],
)
async def test_a_system_affirms_no_other_commission_than_its_preliminary_one(
    tmp_path: Path, monkeypatch, stated, is_instructed
):
    declare(monkeypatch, "automatic")
    async with open_desks(tmp_path) as desks:
        await desks.send(INVESTOR, "J", write_preliminary(stated))
        await desks.state(BROKER, "AK", "C", block=ONE_FUND, fund=FUND, allocation="J")
        await desks.accept(INVESTOR, "AU", "A", "C")
        assert count_instructions(desks) == [int(is_instructed)] * 2


@pytest.mark.parametrize(("stated", "is_instructed"), [(f"JPY{COMMISSION}", True), ("JPY7", False)])
async def test_a_system_affirms_no_other_commission_than_its_mt514s(
    tmp_path: Path, monkeypatch, stated, is_instructed
):
    declare(monkeypatch, "automatic")
    lines = ("16R:SETDET", "22F::SETR//TRAD", "16R:AMT", f"19A::EXEC//{stated},", "16S:AMT", "16S:SETDET")
    amounts = "".join(f":{one}\r\n" for one in lines).encode()
    async with open_desks(tmp_path) as desks:
        allocation = write(INVESTOR, "MT514", "J", block=ONE_FUND, fund=FUND)
        await desks.send(INVESTOR, "MT514", allocation.replace(b"-}", amounts + b"-}"))
        await desks.state(BROKER, "MT515", "C", block=ONE_FUND, fund=FUND)
        await desks.accept(INVESTOR, "MT517", "A", "C")
        assert count_instructions(desks) == [int(is_instructed)] * 2


@pytest.mark.parametrize(
    ("stated", "rate", "is_instructed"),
    [
        ("12=0|13=3", 0, True),
        ("12=0|13=3", 10, True),
        ("12=0|13=3", 100, False),
        ("12=0.2|13=2", 20, True),
        ("12=0.2|13=2", 10, False),
        ("12=0.1|13=2", 1000, False),
    ],
    ids=["a waiver", "a filler", "neither", "another rate", "only the manager's rate", "no fraction"],
)
async def test_a_preliminary_commission_beside_a_tariff(
    tmp_path: Path, monkeypatch, stated, rate, is_instructed
):
    declare(monkeypatch, "automatic")
    async with open_desks(tmp_path, terms=TEN_BASIS_POINTS) as desks:
        await desks.send(INVESTOR, "J", write_preliminary(stated))
        await confirm(desks, rate)
        assert count_instructions(desks) == [int(is_instructed)] * 2


@pytest.mark.parametrize("consent", ["AU", "AT", "MT509", "CSV"])
@pytest.mark.parametrize(
    ("stated", "terms", "cause"),
    [("", TEN_BASIS_POINTS, "tariff|料率"), (OWN, {}, "have stated|通知して"), ("", {}, None)],
    ids=["the tariff", "its own", "nothing stands for it"],
)
async def test_no_consent_to_an_amendment_gets_around_the_commission(
    tmp_path: Path, monkeypatch, *, consent, stated, terms, cause
):
    declare(monkeypatch, "automatic")
    async with open_desks(tmp_path, terms=terms) as desks:
        await desks.send(
            INVESTOR,
            "J",
            write_preliminary(stated) if stated else write(INVESTOR, "J-split", "J", block=ONE_FUND),
        )
        await desks.state(BROKER, "AS", "C", block=ONE_FUND, allocation="J")
        await desks.accept(INVESTOR, "AU", "A", "C")
        dearer = replace(ONE_FUND, rate=100)
        await desks.state(BROKER, "AS", "C2", action=REPLACE, earlier="C", block=dearer, allocation="J")
        told = await desks.accept(INVESTOR, consent, "A2", "C2")
        assert count_instructions(desks) == [1 if cause else 2] * 2  # the second is a cancellation
        assert not cause or re.search(cause, " ".join(" ".join(told.values()).split()))


@pytest.mark.parametrize(("stated", "objects"), [(OWN, False), ("12=7|13=3", True)])
@pytest.mark.parametrize("is_correction", [False, True], ids=["a late allocation", "a correction"])
async def test_another_commission_after_the_agreement_is_an_objection(
    tmp_path: Path, monkeypatch, stated, objects, is_correction
):
    declare(monkeypatch, "automatic")
    async with open_desks(tmp_path) as desks:
        if is_correction:
            await desks.send(INVESTOR, "J", write_preliminary("12=0.1|13=2"))
        await desks.state(BROKER, "AK", "C", block=ONE_FUND, fund=FUND, names_custodians=True)
        await desks.accept(INVESTOR, "AU", "A", "C")
        changes = {"action": REPLACE, "earlier": "J"} if is_correction else {}
        told = await desks.send(INVESTOR, "J", write_preliminary(stated, "J2", **changes))
        assert ("is agreed with the commission" in told["manager-desk-fix"]) is objects
        assert [any(one.conflict for one in desks.queue(firm)) for firm in (INVESTOR, BROKER)] == [
            objects
        ] * 2


@pytest.mark.parametrize("other", ["the same commission", "another date", "after the broker"])
async def test_a_correction_with_a_commission_can_be_sound(tmp_path: Path, monkeypatch, other):
    declare(monkeypatch, "deliberate")
    later = replace(ONE_FUND, settlement_date=ONE_FUND.settlement_date + timedelta(days=1))
    cheaper = replace(ONE_FUND, rate=5)
    async with open_desks(tmp_path) as desks:
        await desks.send(INVESTOR, "J", write_preliminary("12=7|13=3"))
        await confirm(desks)
        if other == "after the broker":
            await desks.state(
                BROKER, "AK", "C2", action=REPLACE, earlier="C", block=cheaper, fund=FUND, allocation="J"
            )
        stated = "12=7|13=3" if other == "the same commission" else "12=5|13=2"
        block = later if other == "another date" else ONE_FUND
        told = await desks.send(
            INVESTOR, "J", write_preliminary(stated, "J2", action=REPLACE, earlier="J", block=block)
        )
        assert "is agreed with the commission" not in told.get("manager-desk-fix", "")
        assert not any(one.conflict for one in desks.queue(INVESTOR))
