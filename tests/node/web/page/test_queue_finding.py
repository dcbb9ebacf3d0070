"""A clerk finds an item or a trade by what the page says: counts, search words, references and labels."""

import pytest
from rejected_scene import confirm, open_firms, text_of
from scenes.messages.messages import block, file
from scenes.stores.store_reader import open_reader
from scenes.tooling.fixed_date import TRADE_DAY

from canonical.message import Role
from node.pipeline.history.trade_names import name_trade

pytestmark = pytest.mark.starts_at(TRADE_DAY)
BAD_DATE = ("64=20261125", "64=20261325")


async def test_a_filters_counts_follow_the_other_filters(tmp_path):
    async with open_firms(tmp_path) as firms:
        await firms.manager.arrives(file(block("A1", order="T1")), file(block("A2", order="T2")))
        await firms.broker.arrives(confirm("S9", BAD_DATE, isin="JP3435000009"))

        async def count(query):
            page = await firms.broker.screen(f"/?{query}")
            names = ("counterparty", "cause")
            return [
                [text_of(one) for one in page.xpath(f".//select[@name='{name}']/*")[1:]] for name in names
            ]

        causes = ["To affirm or send (2)", "Rejected messages (1)"]
        assert await count("") == [["Investor (3)"], causes]
        assert await count("cause=rejected") == [["Investor (1)"], causes]
        assert await count("day=2026-11-02&cause=rejected") == [[], ["Rejected messages (0)"]]
        assert await count("mine=1") == [[], []]


async def test_a_rejected_message_is_found_by_its_security_and_state(tmp_path):
    async with open_firms(tmp_path) as firms:
        await firms.broker.arrives(confirm("S1", BAD_DATE))
        for words, count in (
            *((one, 1) for one in ("7203", "toyota", "JP3633400001", "rejected", "investor rejected")),
            *((one, 0) for one in ("6758", "sony rejected")),
        ):
            page = await firms.broker.screen(f"/trades?words={words}")
            assert len(page.xpath(".//section[@data-key='rejected']//li")) == count, words


async def test_a_rejected_message_has_its_own_reference_and_labels(tmp_path):
    async with open_firms(tmp_path) as firms:
        await firms.manager.arrives(file(block("A1", order="ORDER1")))
        await firms.broker.arrives(confirm("S1", BAD_DATE, ("12=56910", "12=0.001|13=2"), order="ORDER1"))
        [item] = await firms.broker.queue()
        assert (item["reference"], "trade" in item) == ("S1", True)
        page = await firms.broker.screen(item["link"])
        labels = {text_of(one) for one in page.xpath(".//span[small]") if text_of(one).endswith("/13")}
        assert {one.rpartition(" ")[0] for one in labels} == {"Commission"}, text_of(page)


async def test_a_trade_that_was_corrected_on_the_page_keeps_its_name(tmp_path):
    """An SSI's review, and the questions about a position, name trades in this way."""
    async with open_firms(tmp_path) as firms:
        await firms.manager.arrives(file(block("A1", order="T1", commission="50000")))
        await firms.broker.arrives(confirm("S1", order="T1"))
        assert await firms.broker.press("S1", "Accept these figures") == "done"
        with open_reader(firms.broker.node) as view:
            assert name_trade(view.connection, firms.broker.trade("S1").trade, Role.BROKER) == "S1"


async def test_a_cash_download_is_named_after_its_day(tmp_path):
    async with open_firms(tmp_path) as firms:
        reply = await firms.broker.clerk.get("/cash.csv?day=2026-11-25")
        assert reply.headers["Content-Disposition"] == 'attachment; filename="cash-2026-11-25.csv"'


async def test_send_tells_a_clerk_where_to_add_an_unknown_fund(tmp_path):
    async with open_firms(tmp_path) as firms:
        await firms.manager.screen("/send")
        rows = file(block("S1")).replace(b"F2", b"F9")
        sent = await firms.manager.clerk.drop("/send", "trades.csv", rows)
        form = (await firms.manager.screen(sent.to)).xpath(".//form[contains(@action, '/answers')]")[0]
        sent = await firms.manager.clerk.post(form.action, **dict(form.form_values()))
        text = text_of(await firms.manager.screen(sent.to))
        assert "add the fund under Settings" in text, text
