"""An upload that may correct an earlier trade shows both versions, and sends nothing without a decision."""

import pytest
from lxml import html
from rejected_scene import open_firms, text_of
from scenes.nodes.network_setup import BROKER, client
from scenes.page.page_forms import confirmed, pressed
from scenes.tooling.fixed_date import TRADE_DAY

pytestmark = pytest.mark.starts_at(TRADE_DAY)
FIRST = {
    **{"Ref": "G-1", "Trade Date": "2026-11-20", "Settlement Date": "2026-11-25", "Counterparty": "ASMGJPJT"},
    **{
        "Side": "Buy",
        "ISIN": "JP3633400001",
        "Fund": "F1",
        "Quantity": "1000",
        "Price": "2860",
        "Currency": "JPY",
        "Commission": "2860",
        "Consumption Tax": "286",
    },
}
OTHER = FIRST | {"Ref": "G-2", "Side": "Sell", "ISIN": "JP3435000009", "Quantity": "700", "Price": "3320"}
MOVED = FIRST | {"Counterparty": "RIVLJPJT", "Fund": "F2"}
DAY_BEFORE = {"Trade Date": "2026-11-19", "Settlement Date": "2026-11-24"}


async def upload(firm, *rows, has_numbers=True):
    names = [one for one in rows[0] if has_numbers or one != "Ref"]
    lines = (",".join(names), *(",".join(row[one] for one in names) for row in rows))
    await firm.clerk.get("/send")
    dropped = await firm.clerk.drop("/send", "day.csv", "\n".join(lines).encode())
    return await confirmed(firm.clerk, dropped.to)


async def send(firm, text):
    assert (await pressed(firm.clerk, text)).endswith("=done")
    await firm.scene.settled()


def list_choices(text):
    return html.fromstring(text).xpath("//form[@class='decide']/button/@value")


async def choose(firm, text, choice):
    [form] = html.fromstring(text).xpath("//form[@class='decide']")
    [key] = form.xpath("button[@value=$choice]/@name", choice=choice)
    return (await firm.clerk.get((await firm.clerk.post(form.action, **{key: choice})).to)).text


async def list_trades(firm):
    rows = (await firm.screen("/trades?words=7203")).xpath(".//tbody/tr")
    return [text for text in map(text_of, rows) if "Toyota" in text]


@pytest.mark.parametrize(
    ("changes", "has_numbers"),
    [
        *((one, True) for one in ({}, {"Fund": "F1"}, {"Quantity": "1100"}, DAY_BEFORE)),
        ({"ISIN": OTHER["ISIN"], "Quantity": "100", "Price": "3310"}, True),
        *((one, False) for one in ({}, DAY_BEFORE, {"ISIN": OTHER["ISIN"]})),
    ],
    ids=str,
)
async def test_a_corrected_counterparty_is_not_booked_beside_the_first(tmp_path, changes, has_numbers):
    async with open_firms(tmp_path) as firms:
        broker = firms.broker
        await send(broker, await upload(broker, FIRST, OTHER, has_numbers=has_numbers))
        text = await upload(broker, MOVED | changes, OTHER, has_numbers=has_numbers)
        before, after = map(
            text_of, html.fromstring(text).xpath("//*[contains(@class, 'is-undecided')]/*[@class='version']")
        )
        assert ("Investor" in before, "Rival" in after) == (True, True)
        assert "in force with another counterparty" in text
        assert ('/now"' in text, list_choices(text)) == (False, ["skip", "new"])
        text = await choose(broker, text, "skip")
        assert '/now"' not in text
        await send(broker, await choose(broker, text, "new"))
        assert len(await list_trades(broker)) == (1 if "ISIN" in changes else 2)
        text = await upload(broker, MOVED | changes, OTHER, has_numbers=has_numbers)
        assert "there is nothing to send" in text


@pytest.mark.parametrize(
    ("changes", "repeated"),
    [({}, ()), (DAY_BEFORE, (OTHER,))],
    ids=["a file of its own", "another day"],
)
async def test_a_number_may_serve_another_counterpartys_trade_in_another_security(
    tmp_path, changes, repeated
):
    async with open_firms(tmp_path) as firms:
        await send(firms.broker, await upload(firms.broker, FIRST, OTHER))
        further = MOVED | {"ISIN": OTHER["ISIN"]} | changes
        await send(firms.broker, await upload(firms.broker, further, *repeated))


async def test_a_trade_moves_in_a_file_that_also_cancels_it(tmp_path):
    async with open_firms(tmp_path) as firms:
        broker = firms.broker
        await send(broker, await upload(broker, FIRST))
        text = await upload(broker, FIRST | {"Action": "Cancel"}, MOVED | {"Action": "New"})
        assert list_choices(text) == ["cancel", "skip"]
        assert "in force with another counterparty" in await choose(broker, text, "skip")


@pytest.mark.parametrize(
    "changes",
    [{"Side": "Sell"}, DAY_BEFORE, {"Quantity": "1100", "Price": "2870"}, {"Price": "2870"}],
    ids=str,
)
async def test_an_unnumbered_row_may_replace_the_one_that_has_left_the_file(tmp_path, changes):
    async with open_firms(tmp_path) as firms:
        broker = firms.broker
        await send(broker, await upload(broker, FIRST, OTHER, has_numbers=False))
        for row in (FIRST | changes, FIRST | changes | {"Price": "2880"}):  # a correction is corrected
            text = await upload(broker, row, OTHER, has_numbers=False)
            assert ('/now"' in text, list_choices(text)) == (False, ["replace", "new", "skip"])
            await send(broker, await choose(broker, text, "replace"))
            assert len(await list_trades(broker)) == 1


async def test_an_unnumbered_row_may_correct_its_security(tmp_path):
    async with open_firms(tmp_path) as firms:
        broker = firms.broker
        await send(broker, await upload(broker, FIRST | {"ISIN": OTHER["ISIN"]}, OTHER, has_numbers=False))
        text = await upload(broker, FIRST, OTHER, has_numbers=False)
        assert ('/now"' in text, list_choices(text)) == (False, ["replace", "new", "skip"])
        await send(broker, await choose(broker, text, "replace"))
        rows = (await broker.screen("/trades?words=6758")).xpath(".//tbody/tr")
        assert (len(await list_trades(broker)), sum("Sony" in text_of(one) for one in rows)) == (1, 1)


FURTHER = FIRST | {"Quantity": "1100", "Price": "2870"}


@pytest.mark.parametrize(
    "rows",
    [
        (FIRST, OTHER, FURTHER),
        (FURTHER,),
        (OTHER, FURTHER | DAY_BEFORE),
        (OTHER, FURTHER | {"Fund": "F2"}),
        (OTHER, FURTHER | {"Side": "Sell"}),
        (FIRST, OTHER, MOVED),
        (OTHER, MOVED | {"Price": "2870"}),
    ],
    ids=[
        *("a longer file", "a file of its own", "another day", "another fund", "another side"),
        *("an equal trade with another client", "another client at another price"),
    ],
)
async def test_a_further_unnumbered_trade_needs_no_decision(tmp_path, rows):
    async with open_firms(tmp_path) as firms:
        broker = firms.broker
        await send(broker, await upload(broker, FIRST, OTHER, has_numbers=False))
        await send(broker, await upload(broker, *rows, has_numbers=False))
        assert len(await list_trades(broker)) == 2


async def test_a_numbered_trade_or_another_order_has_not_left_the_file(tmp_path):
    first, other, further = (one | {"ClOrdID": f"O{at}"} for at, one in enumerate((FIRST, OTHER, FURTHER)))
    async with open_firms(tmp_path) as firms:
        broker = firms.broker
        await send(broker, await upload(broker, FIRST | {"Quantity": "500", "Price": "2850"}))
        await send(broker, await upload(broker, first, other, has_numbers=False))
        await send(broker, await upload(broker, other, further, has_numbers=False))
        assert len(await list_trades(broker)) == 3


@pytest.mark.parametrize(
    ("changes", "is_booked"),
    [({}, False), ({"Quantity": "1100"}, True), ({"Side": "Sell"}, True), ({"Order": "O2"}, True)],
    ids=str,
)
async def test_a_brokers_link_rejects_the_same_trade_with_another_client(tmp_path, changes, is_booked):
    first = FIRST | {"Order": "O1"}
    (tmp_path / "trades.toml").write_text(f"""
        format = "delimited"
        message = "trades"
        answer = ["result"]
        refusal = ["refusal"]
        layout.columns = {[*first]}
        table.key = "reference"
        table.columns = {{ Ref = "reference", Order = "order" }}
    """)
    for name in ("result", "refusal"):
        (tmp_path / f"{name}.toml").write_text(f'extends = "delimited/{name}"\n')
    link = client(
        "investor", institution=BROKER, mappings=str(tmp_path), reads={"trades": "trades"}, copies={}
    )
    async with open_firms(tmp_path, broker=link) as firms:
        for row in (first, first | MOVED | changes):
            await firms.broker.arrives(f"{','.join(row)}\n{','.join(row.values())}\n".encode())
        assert len(await list_trades(firms.broker)) == 1 + is_booked
        assert ("in force with another counterparty" in firms.broker.answers()[-1]) is not is_booked
