"""Execution reports beside allocations and confirmations, at two providers, judged by custodians' bytes."""

import re
from decimal import Decimal
from pathlib import Path

import pytest
from scenes.ledger.versions import BY_NAME, activate, vote
from scenes.messages.mapping_scene import FIX_VERSIONS, fix_bytes
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, OPEN_FIGURES, SERVED, client, founded
from scenes.nodes.scene import Scene, in_folder, running
from scenes.settlement.custodians import custodian_settings
from scenes.trading.scripted_conversations import trades_of

from canonical.contracts import NEWEST

SHARE, BOND = "48=JP3633400001|22=4|167=CS", "48=JP1103751Q41|22=4|167=TBOND|423=1"
DATES = "54=1|55=[N/A]|15=JPY|75=20261120|64=20261125|60=20261120-06:31:02"
BOTH = {"F1": 600_000, "F2": 400_000}


class Firms:
    """A broker at sp1 and an asset manager at sp2, each with a custodian. Nobody charges a commission."""

    def __init__(self, folder: Path, version: str = "fix44", security: str = SHARE, contract: str = NEWEST):
        self.version, self.security, self.scene = version, security, in_folder(folder, MemoryLedger(), {})
        self.is_old = version == "fix42"
        reads = {"8": "8", "J": "J.calculated"} if self.is_old else {"8": "8", "AK": "AK", "AS": "AS"}
        known = {"kind": "fix", "begin_string": FIX_VERSIONS[version]}
        for node, name, lei, own in (
            (self.scene.sp1, "broker", BROKER, reads),
            (self.scene.sp2, "fix", INVESTOR, {"J": "J"}),
        ):
            node.clients = (
                client(name, format=known, mappings=version, reads=own, copies={}),
                custodian_settings("mt", {"MT548": "MT548"}, institution=lei),
            )
        for node in self.scene.nodes.values():
            node.network = founded(SERVED, contract, agreeing=OPEN_FIGURES)

    async def send(self, node, kind: str, body: str, dates: str = DATES):
        """Send a message, without waiting for its effects."""
        bic, role = ("ASMGJPJT", 9) if node is self.scene.sp1 else ("BRKAJPJT", 1)
        party = f"128={bic}" if self.is_old else f"453=1|448={bic}|447=B|452={role}"
        head = f"35={kind}|49=CLIENT|56=YAKUJO|34=2|52=20261120-06:31:02|{party}"
        raw = fix_bytes(f"{head}|{dates}|{self.security}|{body}|", FIX_VERSIONS[self.version])
        await node.arrives(node.clients[0].name, raw)

    async def fill(self, order: str, quantity: int, price: str, state: str = "", name: str = ""):
        """Report an order as filled, or in another state."""
        state = state or ("20=0|150=2|39=2" if self.is_old else "150=F|39=2")
        ids = f"37=B{order}|11={order}|17=E{order}{name}"
        await self.send(self.scene.sp1, "8", f"{ids}|{state}|151=0|14={quantity}|6={price}")

    async def end_day(self, order: str, quantity: int, price: str):
        """Report an order as done for the day, without a venue."""
        await self.fill(order, quantity, price, "20=0|" * self.is_old + "150=3|39=3", "d")

    async def bust(self, order: str):
        """Cancel an order's only fill."""
        await self.fill(order, 0, "0", ("20=1|150=4" if self.is_old else "150=H") + f"|39=4|19=E{order}", "h")

    def net(self, quantity: int, price: str) -> int:
        """Return the amount in yen."""
        return int(quantity * Decimal(price) / (100 if self.security == BOND else 1))

    def describe_block(self, funds: dict[str, int], price: str, orders: list[str]) -> str:
        """Return the fields of a block with its funds."""
        lines = "|".join(f"79={one}|80={size}|154={self.net(size, price)}" for one, size in funds.items())
        named = "|".join(one if "=" in one else f"11={one}" for one in orders)
        return f"73={len(orders)}|{named}|53={sum(funds.values())}|6={price}|78={len(funds)}|{lines}"

    async def allocate(self, name: str, funds: dict[str, int], price: str, *orders: str):
        """Send a J with amounts."""
        kind = "" if self.is_old else "626=1|857=1|"
        await self.send(
            self.scene.sp2, "J", f"70={name}|71=0|{kind}{self.describe_block(funds, price, orders)}"
        )

    async def confirm(self, name: str, funds: dict[str, int], price: str, *orders: str):
        """Confirm a J: with an AK for each fund, or in FIX 4.2 with a calculated J."""
        if self.is_old:
            block = self.describe_block(funds, price, orders)
            await self.send(self.scene.sp1, "J", f"70=C{name}|71=4|72={name}|{block}")
        for fund, size in () if self.is_old else funds.items():
            figures = f"79={fund}|80={size}|6={price}|381={self.net(size, price)}|118={self.net(size, price)}"
            await self.send(self.scene.sp1, "AK", f"664={name}{fund}|666=0|773=2|665=4|70={name}|{figures}")

    async def check(self, *funds: tuple[int, str], cancelled: bool = False):
        """Both custodians have exactly these quantities and prices, once each, and nothing is open."""
        await self.scene.settled()
        functions = ("CANC", "NEWM") if cancelled else ("NEWM",)
        right = sorted((one, size, self.net(size, price)) for size, price in funds for one in functions)
        for node in (self.scene.sp1, self.scene.sp2):
            pattern = r"(?s):23G:(\w+).*:36B::SETT//\w+/(\d+),.*SETT//JPY(\d+),"
            found = (re.search(pattern, one.raw.decode()).groups() for one in node.link.to("custodian"))
            assert sorted((function, int(size), int(net)) for function, size, net in found) == right
            assert node.alarms() == {}
        assert {one["status"] for one in trades_of(self.scene).values()} == {"CANA" if cancelled else "MAGR"}


def at(price: str, funds: dict[str, int] = BOTH) -> list[tuple[int, str]]:
    return [(size, price) for size in funds.values()]


@pytest.mark.parametrize(("version", "security"), [("fix44", SHARE), ("fix42", SHARE), ("fix44", BOND)])
async def test_combined_orders_are_instructed_rounded_and_cancelled_after_a_bust(tmp_path, version, security):
    firms = Firms(tmp_path, version, security)
    async with running(firms.scene):
        await firms.fill("a", 700_000, "99.123456")
        await firms.fill("b", 300_000, "100")
        await firms.allocate("J", BOTH, "99.3864", "a", "b")  # 99.3864192
        await firms.scene.settled()
        await firms.confirm("J", BOTH, "99.3864", "a", "b")
        await firms.check(*at("99.3864"))
        assert trades_of(firms.scene)["J"]["quantity"] == "1000000"

        await firms.end_day("a", 700_000, "99.123456")
        await firms.end_day("b", 300_000, "100")
        await firms.check(*at("99.3864"))

        await firms.bust("b")
        await firms.scene.settled()
        await firms.send(firms.scene.sp2, "J", "70=X|71=2|72=J")
        await firms.check(*at("99.3864"), cancelled=True)


@pytest.mark.parametrize("is_burst", [False, True])
async def test_done_for_day_changes_nothing_whatever_venue_the_last_fill_had(tmp_path, is_burst):
    firms = Firms(tmp_path)
    async with running(firms.scene):
        await firms.fill("a", 1_000_000, "99.123456", "150=F|39=2|30=SBIJ|207=XTKS|381=99123456")
        await firms.allocate("J", BOTH, "99.1235", "a")
        if not is_burst:
            await firms.scene.settled()
        await firms.confirm("J", BOTH, "99.1235")
        await firms.fill("a", 1_000_000, "99.123456", "150=3|39=3|207=XTKS", "d")
        await firms.check(*at("99.1235"))


async def test_a_late_report_does_not_replace_the_allocation_report_that_rounds_it(tmp_path):
    firms = Firms(tmp_path)
    async with running(firms.scene):
        await firms.allocate("J", BOTH, "99.1235", "a")
        block = firms.describe_block(BOTH, "99.1235", ["11=a|37=Ba"])
        await firms.send(firms.scene.sp1, "AS", f"755=S|71=0|794=3|87=3|857=1|{block}")
        await firms.check(*at("99.1235"))
        await firms.fill("a", 1_000_000, "99.123456")
        await firms.check(*at("99.1235"))


@pytest.mark.parametrize("named", ["first", "x"])
async def test_an_allocation_may_name_an_order_or_the_request_that_cancelled_its_rest(tmp_path, named):
    firms = Firms(tmp_path)
    async with running(firms.scene):
        await firms.fill("x", 1_000_000, "99", "150=4|39=4|41=first|38=1500000")
        await firms.allocate("J", BOTH, "99", named)
        await firms.scene.settled()
        await firms.confirm("J", BOTH, "99")
        await firms.check(*at("99"))


async def test_orders_that_were_given_by_hand_are_combined_by_the_brokers_numbers(tmp_path):
    firms = Firms(tmp_path)
    async with running(firms.scene):
        await firms.fill("a", 700_000, "99")
        await firms.fill("b", 300_000, "100")
        await firms.allocate("J", BOTH, "99.3", "11=MANUAL|37=Ba", "11=MANUAL|37=Bb")
        await firms.scene.settled()
        await firms.confirm("J", BOTH, "99.3")
        await firms.check(*at("99.3"))


@pytest.mark.parametrize("executed", [1_000_000, 900_000])
async def test_the_brokers_number_finds_the_report_of_a_replaced_order(tmp_path, executed):
    firms = Firms(tmp_path)
    async with running(firms.scene):
        await firms.fill("a", executed, "99")
        await firms.allocate("J", BOTH, "99", "11=original|37=Ba")
        await firms.scene.settled()
        await firms.confirm("J", BOTH, "99")
        await firms.scene.settled()
        assert trades_of(firms.scene)["Ea"]["status"] == ("MAGR" if executed == 1_000_000 else "MISM")


async def test_fills_that_are_busted_in_a_burst_cancel_the_instructions(tmp_path):
    firms = Firms(tmp_path)
    async with running(firms.scene):
        await firms.fill("a", 1_000_000, "99")
        await firms.allocate("J", BOTH, "99", "a")
        await firms.scene.settled()
        await firms.confirm("J", BOTH, "99")
        await firms.check(*at("99"))
        await firms.fill("a", 400_000, "99", "150=H|39=3|19=E1", "1")
        await firms.bust("a")
        await firms.scene.settled()
        await firms.send(firms.scene.sp2, "J", "70=X|71=2|72=J")
        await firms.check(*at("99"), cancelled=True)


@pytest.mark.parametrize("is_on_ledger", [True, False])
@pytest.mark.parametrize("state", ["150=H|39=0|14=0|6=0", "150=G|39=1|14=1000000|6=98"])
async def test_a_change_of_a_working_order_is_rejected_if_a_block_has_other_orders(
    tmp_path, state, is_on_ledger
):
    firms = Firms(tmp_path)
    broker = firms.scene.sp1
    async with running(firms.scene):
        await firms.send(broker, "8", f"37=Ba|11=a|17=E1|19=E0|151=500|{state}")
        block = firms.describe_block(BOTH, "99", ["a", "b"])
        await firms.send(broker, "AS", f"755=S|71=0|794=3|87=0|857=1|{block}")
        if is_on_ledger:
            await firms.scene.settled()
        await firms.send(broker, "8", f"37=Ba|11=a|17=E2|19=E0|151=500|{state}")
        await firms.scene.settled()
        (rejection,) = [one.raw.decode() for one in broker.link.to("broker") if b"379=E" in one.raw]
        assert "379=E2" in rejection
        assert "replace the affected confirmations (S)" in rejection


@pytest.mark.parametrize(("is_reported", "contract"), [(False, NEWEST), (True, "matching/7")])
@pytest.mark.usefixtures("earlier_intake")
async def test_a_bust_that_cannot_reach_an_agreed_trade_is_rejected_with_its_remedy(
    tmp_path, is_reported, contract
):
    """The order still works, or matching/7 has ended its report once two blocks added up to it."""
    firms = Firms(tmp_path, contract=contract)
    async with running(firms.scene):
        for name, price in (("J", "99"), ("L", "100")):
            await firms.allocate(name, BOTH, price, "a")
            await firms.scene.settled()
            await firms.confirm(name, BOTH, price)
            await firms.scene.settled()
        if is_reported:
            await firms.fill("a", 2_000_000, "99.5")
        await firms.check(*at("99"), *at("100"))
        for name, left, price, state in (
            ("1", 2_000_000, "100", "G"),
            ("2", 1_000_000, "100", "H"),
            ("3", 0, "0", "H"),
        ):
            await firms.fill("a", left, price, f"150={state}|39=3|19=E0", name)
            await firms.check(*at("99"), *at("100"))
            answer = firms.scene.sp1.link.to("broker")[-1].raw.decode()
            assert f"379=Ea{name}" in answer
            assert "replace the affected confirmations (JF1, JF2, LF1, LF2)" in answer


async def test_a_calculated_j_may_cite_an_allocation_with_the_id_of_an_earlier_one_of_its_own(tmp_path):
    firms = Firms(tmp_path, "fix42")
    async with running(firms.scene):
        for name, order, price in (("J", "a", "99"), ("CJ", "b", "100")):
            await firms.fill(order, 1_000_000, price)
            await firms.allocate(name, BOTH, price, order)
            await firms.scene.settled()
            await firms.confirm(name, BOTH, price, order)
        await firms.check(*at("99"), *at("100"))


async def test_busts_reach_the_blocks_of_an_order_one_by_one(tmp_path):
    firms = Firms(tmp_path)
    async with running(firms.scene):
        await firms.fill("a", 2_000_000, "99.5")
        for name, price in (("J", "99"), ("L", "100")):
            await firms.allocate(name, BOTH, price, "a")
            await firms.scene.settled()
            await firms.confirm(name, BOTH, price)
        await firms.end_day("a", 2_000_000, "99.5")
        await firms.check(*at("99"), *at("100"))

        await firms.fill("a", 1_000_000, "100", "150=H|39=3|19=E0", "1")
        await firms.scene.settled()
        assert [trades_of(firms.scene)[one]["status"] for one in "JL"] == ["CREQ", "MAGR"]
        await firms.send(firms.scene.sp2, "J", "70=X|71=2|72=J")
        await firms.scene.settled()
        await firms.bust("a")
        await firms.scene.settled()
        await firms.send(firms.scene.sp2, "J", "70=Y|71=2|72=L")
        await firms.check(*at("99"), *at("100"), cancelled=True)


def calculate_for(firms: Firms) -> None:
    """Let the calculation confirm for a broker that sends only reports, and acceptances."""
    rules = {
        "agreeing": OPEN_FIGURES | {"confirm_by_calculation": True},
        "commission": {"tariffs": [{"bands": [{"rate": "0"}]}]},
    }
    broker, *others = firms.scene.sp1.clients
    firms.scene.sp1.clients = (broker.model_copy(update={"reads": {"8": "8", "P": "P"}}), *others)
    for node in firms.scene.nodes.values():
        node.network = founded(SERVED, NEWEST, **rules)


async def test_the_release_check_adds_up_the_blocks_that_the_calculation_confirms(tmp_path):
    calculate_for(firms := Firms(tmp_path))
    async with running(firms.scene):
        await firms.fill("a", 2_000_000, "99.5")
        await firms.allocate("J", BOTH, "99", "a")
        await firms.allocate("L", BOTH, "100", "a")
        await firms.check(*at("99"), *at("100"))


@pytest.mark.parametrize(
    ("late", "act", "status"),
    [("", "P", "MAGR"), ("", "fill", "MAGR"), ("done for day", "", "NMAT"), ("bust", "P", "PEND")],
)
async def test_a_cancelled_trades_report_confirms_again_only_after_the_broker(tmp_path, late, act, status):
    calculate_for(firms := Firms(tmp_path))
    scene = firms.scene
    async with running(scene):
        await firms.fill("a", 1_000_000, "99")
        await firms.allocate("J", BOTH, "99", "a")
        await firms.check(*at("99"))
        await firms.send(scene.sp2, "J", "70=X|71=2|72=J")
        await scene.settled()
        await firms.send(scene.sp1, "P", "70=X|87=0")
        await firms.check(*at("99"), cancelled=True)

        if late:
            await (firms.bust("a") if late == "bust" else firms.end_day("a", 1_000_000, "99"))
        await firms.allocate("L", {"F1": 1_000_000}, "99", "a")
        await scene.settled()
        assert trades_of(scene)["L"]["status"] == "NMAT"
        if act:
            await (
                firms.send(scene.sp1, "P", "70=L|87=0")
                if act == "P"
                else firms.fill("a", 1_000_000, "99", name="2")
            )
        await scene.settled()
        assert trades_of(scene)["L"]["status"] == status


async def test_a_bust_cancels_its_own_orders_report(tmp_path):
    """The confirmations name both orders, and are a break against the first."""
    firms = Firms(tmp_path)
    async with running(firms.scene):
        await firms.fill("b", 500_000, "100")
        await firms.fill("a", 700_000, "99")
        await firms.allocate("J", BOTH, "101", "11=a|37=Ba", "11=b|37=Bb")
        await firms.scene.settled()
        named = f"73=2|11=a|37=Ba|11=b|37=Bb|79=F1|80=600000|6=101|118={600_000 * 101}"
        await firms.send(firms.scene.sp1, "AK", f"664=K|666=0|773=2|665=4|70=J|{named}")
        await firms.scene.settled()
        await firms.bust("b")
        await firms.scene.settled()
        trades = trades_of(firms.scene)
        assert (trades["Ebh"]["status"], trades["Ea"]["status"]) == ("CANC", "MISM")


async def test_reports_that_separate_again_are_listed_as_two_trades(tmp_path):
    firms = Firms(tmp_path)
    async with running(firms.scene):
        await firms.fill("a", 700_000, "99")
        await firms.fill("b", 300_000, "100")
        await firms.allocate("J", BOTH, "99.3", "a", "b")
        await firms.scene.settled()
        await firms.send(firms.scene.sp2, "J", "70=X|71=2|72=J")
        await firms.scene.settled()
        trades = trades_of(firms.scene)
        assert [(trades[one]["status"], trades[one]["quantity"]) for one in ("Ea", "Eb")] == [
            ("NMAT", "700000"),
            ("NMAT", "300000"),
        ]


@pytest.mark.usefixtures("earlier_intake")
async def test_open_reports_follow_the_vote_for_version_7(tmp_path):
    firms = Firms(tmp_path, contract="matching/6")
    scene: Scene = firms.scene
    async with running(scene):
        await firms.fill("a", 700_000, "99")
        await firms.fill("b", 300_000, "100")
        await firms.fill("c", 500_000, "98.123456")
        await firms.allocate("L", {"F1": 500_000}, "98.1235", "c")
        await scene.settled()
        assert trades_of(scene)["L"]["status"] == "MISM"
        await vote(scene, activate(BY_NAME["matching/7"]), "sp1", "sp3")
        await firms.allocate("J", BOTH, "99.3", "a", "b")
        await scene.settled()
        await firms.confirm("J", BOTH, "99.3")
        await firms.confirm("L", {"F1": 500_000}, "98.1235")
        await firms.check(*at("99.3"), (500_000, "98.1235"))


@pytest.mark.parametrize(
    ("report", "rejection"),
    [
        ("150=G|39=2|19=Ea|151=0|14=1000|6=98", ""),
        ("150=G|39=1|19=Ea|151=100|14=900|6=99", ""),
        ("150=3|39=3|151=0|14=1000|6=99", "was reported for 2026-11-20"),
        ("150=G|39=2|19=Ea|151=0|14=1000|6=98|75=20261120", ""),
        ("150=3|39=3|151=0|14=1000|6=99|75=20261124", ""),
        ("150=G|39=1|19=E9|151=100|14=900|6=99", "may belong to your trade of 2026-11-20"),
        ("150=3|39=3|151=0|14=500|6=99", ""),
        ("150=F|39=2|151=0|14=1000|6=99", ""),
    ],
)
async def test_the_time_of_a_late_report_moves_no_trade_to_another_day(tmp_path, report, rejection):
    firms = Firms(tmp_path)
    broker = firms.scene.sp1
    async with running(firms.scene):
        await firms.fill("a", 1000, "99")
        await firms.scene.settled()
        dates = "54=1|55=[N/A]|15=JPY|64=20261125|60=20261124-00:10:00"
        await firms.send(broker, "8", f"37=Ba|11=a|17=E2|{report}", dates)
        await firms.scene.settled()
        answers = [one.raw.decode() for one in broker.link.to("broker") if b"379=E2" in one.raw]
        assert [rejection in one for one in answers] == [True] * bool(rejection)
