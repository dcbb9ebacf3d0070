"""A custodian gets the kind of charge that its firm stated, else the counterparty's, and never a guess."""

from contextlib import closing

import pytest
from scenes.messages import mt_messages
from scenes.messages.client_reading import read
from scenes.messages.one_fund_trade import allocation, report
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, OPEN_FIGURES, SERVED, client, founded
from scenes.nodes.scene import Scene, running, two_nodes
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.instructed_custodians import list_sent_to
from stated_messages import with_own_mapping

from canonical.contracts import NEWEST
from node.pipeline.clients.staff import staff_name
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.action_handlers.dispatcher import ActionDispatcher
from node.workflow.uploads.preview import Upload, preview_upload

CHARGES, NETS = r":19A::(?!DEAL|EXEC|SETT)(\w+//\w+)", r":19A::SETT//JPY(\d+)"
FIX_CODES = {"regulatory": 1, "tax": 2, "stamp": 5, "levy": 6, "other": 7, "consumption": 9}


def build_scene(folder, contract=NEWEST, **rules) -> Scene:
    scene = two_nodes(folder, MemoryLedger(), {"sp1": ["broker", "mt-broker"], "sp2": ["fix", "mt"]})
    for node, firm in ((scene.sp1, BROKER), (scene.sp2, INVESTOR)):
        node.network = founded(SERVED, contract, agreeing=OPEN_FIGURES, **rules)
        node.desk = ActionDispatcher(node.settings, node.network)
        node.clients = (*node.clients, custodian_settings("mt", {}, institution=firm))
    return scene


def in_fix(charges: str, *, has_net: bool = True) -> str:
    """Return a fund's amounts: 2,000,000 yen, a commission of 1,000, and charges such as "stamp=100"."""
    pairs = [one.split("=") for one in charges.split()]
    net = f"154={2_001_000 + sum(int(amount) for _, amount in pairs)}" if has_net else ""
    fees = "|".join(f"137={amount}|139={FIX_CODES[kind]}" for kind, amount in pairs)
    return f"12=1000|13=3|{net}|136={len(pairs)}|{fees}"


def list_instructed(scene: Scene, pattern: str = CHARGES) -> list[str]:
    """List the amounts that the broker's and the manager's custodians have got."""
    found = (list_sent_to(node, "custodian", pattern) for node in (scene.sp1, scene.sp2))
    return [" ".join(one).replace("//JPY", "=") for one in found]


@pytest.mark.parametrize(
    ("broker", "manager", "settings", "instructed"),
    [
        ("tax=100", "consumption=100", {}, ["COAX=100"] * 2),
        ("tax=100", "tax=100", {}, ["CHAR=100"] * 2),
        ("tax=100 levy=2", "stamp=100 other=2", {}, ["STAM=100 LEVY=2"] * 2),
        (
            "tax=100 levy=8 regulatory=1",
            "consumption=100 regulatory=9",
            {},
            ["COAX=100 REGF=1 LEVY=8", "COAX=100 REGF=9"],
        ),
        (
            "tax=100 levy=8 regulatory=1",
            "tax=100 regulatory=9",
            {"compare": {"fees_by_kind": True}},
            ["", ""],
        ),
        ("consumption=100", "tax=101", {}, ["", ""]),
        ("consumption=100", "stamp=100 other=0", {}, ["", ""]),
    ],
)
async def test_fix_charges(tmp_path, broker, manager, settings, instructed):
    async with running(scene := build_scene(tmp_path, **settings)):
        await scene.sp2.arrives("fix", allocation("6=2", in_fix(manager, has_net="stamp" in manager)))
        await scene.sp1.arrives("broker", report("6=2", in_fix(broker)))
        await scene.settled()
        assert list_instructed(scene) == instructed
        assert not scene.sp1.rows("SELECT * FROM refused") + scene.sp2.rows("SELECT * FROM refused")


@pytest.mark.parametrize(
    ("fees", "holds", "charges", "net"),
    [
        ("stamp=2 regulatory=21", "broker", "REGF=21 STAM=2", "2001123"),
        ("stamp=2 regulatory=21", "investor", "REGF=20 STAM=2", "2001122"),
        ("stamp=2 regulatory=22", "broker", "", ""),
    ],
)
async def test_both_custodians_get_the_fees_that_apply(tmp_path, fees, holds, charges, net):
    limits = {"fees": 1, "net": 5}
    fund = {
        name: {"code": "MNMX", "below": one, "above": one, "holds": holds} for name, one in limits.items()
    }
    async with running(scene := build_scene(tmp_path, compare={"fund": fund})):
        await scene.sp2.arrives("fix", allocation("6=2", in_fix("consumption=100 stamp=2 regulatory=20")))
        await scene.sp1.arrives("broker", report("6=2", in_fix(f"consumption=100 {fees}")))
        await scene.settled()
        assert list_instructed(scene) == [charges and f"COAX=100 {charges}"] * 2
        assert list_instructed(scene, NETS) == [net] * 2


@pytest.mark.parametrize(
    ("broker", "heading", "instructed"),
    [
        ("stamp=100 levy=2", "Tax", "STAM=100 LEVY=2"),
        ("consumption=100 levy=2", "Tax", "COAX=100 LEVY=2"),
        ("stamp=100 levy=2", "FTT", ""),
    ],
)
async def test_a_table_with_tax_and_fees(tmp_path, broker, heading, instructed):
    file = (
        "Broker,ISIN,Side,Trade Date,Settlement Date,Currency,Price,Fund,Quantity,"
        f"Commission,{heading},Fees,Net\n"
        "BRKAJPJT,JP3633400001,Buy,2026-11-20,2026-11-25,JPY,2,F1,1000000,1000,100,2,2001102\n"
    )
    async with running(scene := build_scene(tmp_path)):
        await scene.sp1.arrives("broker", report("6=2", in_fix(broker)))
        await scene.settled()
        with closing(scene.sp2.reading()) as connection:
            view, answers = StoreReader(scene.sp2.settings, scene.sp2.network, connection), {}
            for _ in range(4):
                preview = preview_upload(view, INVESTOR, Upload("trades", file.encode()), answers)
                answers |= {one.key: one.proposed or "none" for one in preview.form.open}
        assert preview.can_be_sent, preview.form.open
        await scene.sp2.arrives(staff_name(INVESTOR), preview.raw)
        await scene.settled()
        assert list_instructed(scene) == [instructed] * 2


def mt514(name: str, fund: str, number: int = 1, of: int = 1, *, extra: int = 0, only: str = "") -> bytes:
    """Build an MT514 with amounts. extra: more commission than the broker's. only: the amounts in it."""
    _, gross, commission, tax, net = map(int, mt_messages.FIGURES[fund])
    amounts = {"DEAL": gross, "EXEC": commission + extra, "CHAR": tax, "SETT": net + extra}
    listed = "".join(
        f":16R:AMT\n:19A::{code}//JPY{one},\n:16S:AMT\n"
        for code, one in amounts.items()
        if code in (only or amounts)
    )
    return mt_messages.allocation(
        name, fund, number, of, after=f":16R:SETDET\n:22F::SETR//TRAD\n{listed}:16S:SETDET"
    )


async def confirm_both_funds(scene: Scene) -> None:
    for fund in ("F1", "F2"):
        await scene.sp1.arrives("mt-broker", mt_messages.confirmation(f"C{fund}", fund))
    await scene.settled()


@pytest.mark.parametrize("correction", ["replace", "cancel", "affirm"])
async def test_an_mt514_with_other_amounts_stops_until_it_is_corrected(tmp_path, correction):
    async with running(scene := build_scene(tmp_path)):
        await scene.sp2.arrives("mt", mt514("M1", "F1", 1, 2))
        await scene.sp2.arrives("mt", mt514("M2", "F2", 2, 2, extra=1))
        await confirm_both_funds(scene)
        assert list_instructed(scene, NETS) == ["", ""]
        cancellation = mt_messages.cancelled(mt514("M3", "F2"), "M2")
        for raw in {
            "replace": [cancellation.replace(b":23G:CANC", b":23G:NEWM")],
            "cancel": [cancellation, mt514("M4", "F2")],
            "affirm": [mt_messages.affirmation(f"A{one}", f"C{one}") for one in ("F1", "F2")],
        }[correction]:
            await scene.sp2.arrives("mt", raw)
            await scene.settled()
        assert list_instructed(scene, NETS) == ["56972601 28486300"] * 2
        assert list_instructed(scene) == ["COAX=5691 COAX=2845"] * 2


@pytest.mark.parametrize(
    ("first", "second"),
    [("SETT", "SETT"), ("DEAL SETT", ""), ("", "DEAL EXEC SETT"), ("", "none"), ("none", "")],
)
async def test_mt514s_with_incomplete_amounts_wait_for_their_affirmation(tmp_path, first, second):
    async with running(scene := build_scene(tmp_path)):
        await scene.sp2.arrives("mt", mt514("M1", "F1", 1, 2, only=first))
        await scene.sp2.arrives("mt", mt514("M2", "F2", 2, 2, only=second))
        await confirm_both_funds(scene)
        assert list_instructed(scene, NETS) == ["", ""]
        statuses = set(list_sent_to(scene.sp2, "mt", r":25D::\w+//(\w+)"))
        assert statuses
        assert statuses.isdisjoint(("REJT", "NMAT"))
        for fund in ("F1", "F2"):
            await scene.sp2.arrives("mt", mt_messages.affirmation(f"A{fund}", f"C{fund}"))
        await scene.settled()
        assert list_instructed(scene, NETS) == ["56972601 28486300"] * 2


def test_an_mt514_with_a_malformed_amount_is_rejected():
    assert read("mt", mt514("M1", "F1").replace(b"JPY56910,", b"JPY56910,5")).answer.problems


@pytest.mark.parametrize(("charge", "tax"), [("tax=0", 0), ("other=0", 100)])
def test_a_stated_tax_of_zero_stays_zero(charge, tax):
    [fund] = read("fix", allocation("6=2", in_fix(charge, has_net=False))).submission.messages[-1].funds
    assert (fund.consumption_tax.amount, fund.net.amount) == (tax, 2_001_000 + tax)


def test_an_mt514_is_only_an_allocation_without_a_net_amount(tmp_path):
    def count(sender, raw):
        return len(read(sender, raw).submission.messages)

    own = '[[group]]\nat = "@"\nto = "allocations"\nleaves_out = ["settlement/place"]'
    assert count("mt", mt514("M1", "F1")) == count("mt", mt514("M1", "F1", only="EXEC CHAR SETT")) == 2
    assert count("mt", mt514("M1", "F1", only="SETT")) == 1
    assert count("mt", mt514("M1", "F1", only="EXEC")) == 1
    assert count(with_own_mapping(client("mt"), tmp_path, "MT514", own), mt514("M1", "F1")) == 1


def test_a_firm_declares_that_its_fix_tax_is_a_transaction_tax(tmp_path):
    own = '[[group]]\nat = "78"\nto = "funds"\n'
    own += '[[group.group]]\nat = "136[139!=9]"\nto = "fees"\nleaves_out = ["@vague"]'
    sender = with_own_mapping(client("fix"), tmp_path, "J", own)
    [fund] = read(sender, allocation("6=2", in_fix("tax=100"))).submission.messages[-1].funds
    assert [fee.kind for fee in fund.fees] == ["transaction_tax"]


@pytest.mark.parametrize("is_counted", [True, False])
async def test_an_incomplete_replacement_withdraws_the_earlier_amounts(tmp_path, is_counted):
    async with running(scene := build_scene(tmp_path)):
        for number in (1, 2):
            await scene.sp2.arrives(
                "mt", mt514(f"M{number}", f"F{number}", *((number, 2) if is_counted else ()))
            )
        await scene.settled()
        cancellation = mt_messages.cancelled(mt514("M3", "F2", extra=1, only="SETT"), "M2")
        await scene.sp2.arrives("mt", cancellation.replace(b":23G:CANC", b":23G:NEWM"))
        await scene.settled()
        await confirm_both_funds(scene)
        assert list_instructed(scene, NETS) == ["", ""]
        for fund in ("F1", "F2"):
            await scene.sp2.arrives("mt", mt_messages.affirmation(f"A{fund}", f"C{fund}"))
        await scene.settled()
        assert list_instructed(scene, NETS) == ["56972601 28486300"] * 2
