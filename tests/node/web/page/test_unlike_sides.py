"""Trades whose sides differ in fund, side or quantity: what each side is shown, and what it can accept."""

import json
from collections.abc import AsyncIterator
from contextlib import closing
from decimal import Decimal

import pytest
import pytest_asyncio
from lxml import html
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, SERVED, client, founded
from scenes.nodes.scene import Scene, in_folder, running
from scenes.page.page_tables import headline, read_funds, read_table
from scenes.page.page_users import person
from scenes.page.page_views import viewing

from node.consortium.setup.settings import ClientSettings
from node.reporting.inspection.store_reader import StoreReader
from node.web.page.shell.renderer import get_translator
from node.workflow.trade_actions.bulk import BulkAction, Exclusion, IncludedTrade, review_trades

pytestmark = pytest.mark.asyncio(loop_scope="module")


def figures(name: str, day: int, funds: dict[str, int], **terms: str) -> bytes:
    """A side's figures at a price of 100, settling on a day of December. name: A... is the manager's."""
    currency = terms.get("currency", "JPY")
    price, charge = {"value": "100", "currency": currency}, Decimal(terms.get("commission", "0"))
    amounts = {"commission": charge, "consumption_tax": 0}
    message = {
        "kind": "investor_calculation" if name[0] == "A" else "confirmation",
        "reference": name,
        "broker": {"lei": BROKER},
        "investor": {"lei": INVESTOR},
        "links": [{"kind": "client_order", "value": f"ORDER{day}"}],
        "terms": {
            "side": terms.get("side", "buy"),
            "instrument": {"isin": "JP3633400001"},
            "trade_date": "2026-11-20",
            "settlement_date": f"2026-12-{day:02}",
        },
        "block": None if "block" in terms else {"quantity": str(sum(funds.values())), "price": price},
        "funds": [
            {"account": {"code": code, "scheme": "proprietary"}, "quantity": str(quantity), "price": price}
            | {
                field: {"amount": str(amount), "currency": currency}
                for field, amount in (amounts | {"net": quantity * 100 + charge}).items()
            }
            for code, quantity in funds.items()
        ],
    }
    return json.dumps({"messages": [message]}).encode()


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def scene(tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[Scene]:
    """Each trade settles on a day of its own, and its references end in that day."""
    made = in_folder(tmp_path_factory.mktemp("unlike"), MemoryLedger())
    for node, name in ((made.sp1, "broker"), (made.sp2, "investor")):
        usual = client(name).model_dump(exclude={"format", "mappings", "reads", "copies"})
        node.clients = (ClientSettings.model_validate({**usual, "format": "canonical"}),)
    for node in made.nodes.values():
        node.network = founded(SERVED, agreeing={"own_figures_first": False})
    trades = (
        (figures("A1", 1, {"F1": 10}), figures("B1", 1, {"F2": 10})),
        (figures("A2", 2, {"F1": 20}, side="sell"), figures("B2", 2, {"F1": 20})),
        (figures("A3", 3, {"F1": 30}), figures("B3", 3, {"F1": 40})),
        (figures("A4", 4, {"F1": 50, "F2": 5}), figures("B4", 4, {"F1": 50}, block="unstated")),
        (figures("A7", 7, {"F1": 70}), figures("B7", 7, {"F1": 70}, commission="1")),
        (
            figures("A8", 8, {"F1": 80}, currency="EUR", commission="1.5"),
            figures("B8", 8, {"F1": 80}, currency="EUR", commission="2.5"),
        ),
    )
    async with running(made):
        for side, (node, name) in enumerate(((made.sp2, "investor"), (made.sp1, "broker"))):
            for trade in trades:
                await node.arrives(name, trade[side])
            await made.settled()
        yield made


async def show(scene: Scene, lei: str, path: str) -> str:
    async with viewing(scene.sp1 if lei == BROKER else scene.sp2) as seen:
        return await seen.text(path, person("clerk", lei, "act"))


async def test_a_trade_counts_once_if_the_sides_name_different_funds(scene: Scene):
    cash = await show(scene, INVESTOR, "/cash?day=2026-12-01")
    assert headline(cash).startswith("On 1 Dec 2026 you pay 1,000 yen net.")
    rows = {fund: (row["Net received"], row["May change by"]) for (*_, fund), row in read_table(cash).items()}
    assert rows == {"F1": ("−1,000", "+1,000"), "F2": ("0", "−1,000")}
    assert "you receive 1,000 yen net" in headline(await show(scene, BROKER, "/cash?day=2026-12-01"))
    listed = html.fromstring(await show(scene, INVESTOR, "/trades?reference=A1"))
    assert listed.xpath("string(//td[@data-of='Amount'])") == "1,000 JPY"


async def test_funds_that_a_side_has_yet_to_confirm_count_with_the_others_figures(scene: Scene):
    assert "you receive 5,500 yen net" in headline(await show(scene, BROKER, "/cash?day=2026-12-04"))


@pytest.mark.parametrize("lei", [BROKER, INVESTOR])
async def test_cash_follows_the_readers_own_side(scene: Scene, lei: str):
    """The manager has sold, and the broker has the manager buying: each expects to be paid."""
    said = headline(await show(scene, lei, "/cash?day=2026-12-02"))
    assert said.startswith("On 2 Dec 2026 you receive 2,000 yen net.")
    assert said.endswith("It may change by 4,000 yen.")


async def test_accepting_the_other_side_shows_that_a_sale_becomes_a_purchase(scene: Scene):
    page = html.fromstring(await show(scene, INVESTOR, "/trades/A2"))
    for name in ("What changes", "Figures of both sides"):
        assert read_funds(page, name)[0]["Side"] == "sell buy"


async def test_another_quantity_of_a_single_fund_can_be_accepted(scene: Scene):
    with closing(scene.sp2.reading()) as connection:
        view, clerk = (
            StoreReader(scene.sp2.settings, scene.sp2.network, connection),
            person("x", INVESTOR, "act"),
        )
        found, partial = review_trades(view, clerk.rights, BulkAction.ACCEPT, ["A3", "A4"])
    assert isinstance(found, IncludedTrade)
    [[message]] = found.offer.groups
    assert (message.replaces, message.block.quantity, message.funds[0].net.amount) == ("A3", 40, 4000)
    assert partial.why is Exclusion.NO_FIGURES, "the broker has none for F2"


async def test_amounts_keep_their_cents_and_are_never_rounded(scene: Scene):
    assert "you pay 8,001.50 EUR net" in headline(await show(scene, INVESTOR, "/cash?day=2026-12-08"))
    assert "8,001.50 EUR" in await show(scene, INVESTOR, "/trades?reference=A8")
    assert get_translator("en").money("-1234.125", "EUR") == "−1,234.125 EUR"
