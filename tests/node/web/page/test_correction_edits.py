"""What a clerk types over a rejected message is what the preview shows, and what custodians get."""

import json
import re
from random import Random

import pytest
from rejected_scene import confirm, open_firms, table, table_client, text_of
from scenes.messages import iso_messages, mt_messages
from scenes.messages.json_client import calculation, speaking_json
from scenes.messages.messages import block, file, fix
from scenes.nodes.network_setup import client
from scenes.settlement.instructed_custodians import find_matches
from scenes.tooling.fixed_date import TRADE_DAY
from scenes.trading.corrected_tariffs import AT_10

pytestmark = pytest.mark.starts_at(TRADE_DAY)
FUNDS = (("F1", 20000, 56910, 5691, 56972601), ("F2", 10000, 28455, 2845, 28486300))
TERMS = {"side": "buy", "isin": "JP3633400001", "tradeDate": "2026-11-20", "settlementDate": "2026-11-25"}
SPLIT = [dict(zip(("fund", "quantity", "commission", "tax", "net"), one, strict=True)) for one in FUNDS]
TRADE = {"reference": "S1", "action": "new", "broker": "BRKAJPJT", "order": "S1", **TERMS}
JSON = json.dumps({"trades": [TRADE | {"quantity": 30000, "price": 2845.5, "split": SPLIT}]})
XML_FUND = (
    '<Fund code="{}"><Quantity>{}</Quantity><Commission>{}</Commission><Tax>{}</Tax><Net>{}</Net></Fund>'
)
XML = (
    '<Trades><Trade id="S1" action="NEW"><Client>ASMGJPJT</Client><Order>S1</Order><ISIN>JP3633400001</ISIN>'
    "<Side>BUY</Side><TradeDate>2026-11-20</TradeDate><SettlementDate>2026-11-25</SettlementDate>"
    '<Quantity>30000</Quantity><Price currency="JPY">2845.5</Price>'
    f"{''.join(XML_FUND.format(*one) for one in FUNDS)}</Trade></Trades>"
)
FIXED = "".join(
    f"D{'S1':32}N{'':32}{'S1':16}199997203 B2026112020261125{30000:011}{28455000:011}{code:12}{quantity:011}"
    f"{net - commission - tax:013}{commission:011}{tax:011}{net:013}{0:011}XTKS".ljust(220)
    + "\r\n"
    for code, quantity, commission, tax, net in FUNDS
)
MT = [mt_messages.confirmation(f"C{n}", f"F{n}", links=f":99B::ALLO//00{n}\n:99B::TOAL//002") for n in (1, 2)]
CSV = file(block("S1"))


def frame_fix(text):
    return fix(*(tuple(one.split("=", 1)) for one in text.split("\x01")[2:-2]))


def frame_fixed(text):
    total = sum(int(line[189:202]) for line in text.splitlines())
    return f"{'H20261120':220}\r\n{text}{f'T{2:08}{total:015}':220}\r\n".encode()


FIXED_CLIENT = {"format": "fixed_width", "mappings": "fixed_width", "copies": {}}
FORMATS = {  # the client, its sound messages before the faulty one, and that one's text and frame
    "fix": (lambda _: client("broker"), [], confirm("S1").decode(), frame_fix),
    "swift_mt": (lambda _: client("mt-broker"), MT[:1], MT[1].decode(), str.encode),
    "xml": (lambda _: client("xml"), [], XML, str.encode),
    "iso20022": (
        lambda _: client("iso"),
        [iso_messages.head(), iso_messages.fund(1)],
        iso_messages.fund(2).decode(),
        str.encode,
    ),
    "delimited": (lambda _: client("investor"), [], CSV.decode("cp932"), lambda text: text.encode("cp932")),
    "fixed_width": (lambda _: client("investor", **FIXED_CLIENT), [], FIXED, frame_fixed),
    "json": (lambda _: client("json"), [], JSON, str.encode),
    "canonical": (lambda _: speaking_json("investor"), [], calculation("A1", "S1").decode(), str.encode),
    "table": (table_client, [], table("S1").decode(), str.encode),
}
OF_BROKER = ("fix", "swift_mt", "xml")
MISTAKES = (  # each in the spellings of all formats
    {
        "54=1": "54=2",
        "BUYI": "SELL",
        ">BUY<": ">SELL<",
        "買,": "売,",
        " B2": " S2",
        '"buy"': '"sell"',
        "Buy,": "Sell,",
    },
    {"JP3633400001": "JP3435000009", "7203": "6758"},
    {
        "=20261120\x01": "=20261119\x01",
        "/20261120": "/20261119",
        "202611202": "202611192",
        "-11-20": "-11-19",
        "/11/20": "/11/19",
    },
    {"2845.5": "2846.5", "2845,5": "2846,5", "28455000F": "28465000F"},
    {"28486300": "28486400"},
    {"28455": "28457"},
    {"10000": "11000"},
    {"=F2": "=F9", "//F2": "//F9", '"F2"': '"F9"', "Acct>F2": "Acct>F9", ",F2,": ",F9,", "0F2 ": "0F9 "},
)
NO_SUCH_DATE = {"20261125": "20261325", "2026-11-25": "2026-13-25", "2026/11/25": "2026/13/25"}


def swap(text, *mistakes):
    for old, new in (pair for one in mistakes for pair in one.items()):
        text = text.replace(old, new)
    return text


async def open_form(firm):
    [item] = await firm.queue("rejected")
    [form] = (await firm.screen(f"/send?rejected={item['key']}")).xpath(".//form")
    return form, {one.name: one for one in form.xpath(".//label/input")}


@pytest.mark.parametrize("seed", range(2))
@pytest.mark.parametrize("name", FORMATS)
async def test_custodians_get_the_previewed_values_whichever_fields_are_edited(tmp_path, name, seed):
    """Seed 0 makes every mistake. The clerk types the texts of a message whose only fault is its date."""
    build_client, before, sound, frame = FORMATS[name]
    assert all(swap(sound, one) != sound for one in MISTAKES)
    chosen, right = [one for one in MISTAKES if not seed or Random(f"{name} {seed} {one}").random() < 0.5], {}
    for mistakes in ([], chosen):
        (folder := tmp_path / str(bool(right))).mkdir()
        side = "broker" if name in OF_BROKER else "manager"
        async with open_firms(folder, **{side: build_client(folder)}) as firms:
            firm, other = (firms.broker, firms.manager)[:: 1 if name in OF_BROKER else -1]
            await firm.arrives(*before, frame(swap(sound, NO_SUCH_DATE, *mistakes)))
            form, inputs = await open_form(firm)
            if not right:
                mended = {new: old for old, new in NO_SUCH_DATE.items()}
                right = {key: swap(one.value, mended) for key, one in inputs.items()}
                continue
            right = {key: right.get(key, one.value) for key, one in inputs.items()}
            typed = [f"{one.value} → {right[key]}" for key, one in inputs.items() if one.value != right[key]]
            path = (await firm.clerk.post("/send", **dict(form.form_values()) | right)).to
            page = await firm.screen(path)
            assert sorted(map(text_of, page.xpath(".//*[@class='change']"))) == sorted(typed)
            for terms in map(text_of, page.xpath(".//p[@class='terms']")):
                assert re.match(r"buy [13]0,000 · 7203 .*20 Nov 2026.*25 Nov 2026", terms)
            await firm.clerk.post(f"{path}/now", **await firm.fill(path))
            await other.arrives(CSV if name in OF_BROKER else confirm("S1"))
            check_instructions(*await firms.sent())


def check_instructions(of_broker, of_manager):
    for texts, kind in ((of_broker, "543"), (of_manager, "541")):
        assert find_matches(r"\{2:I(\d+)", texts) == [kind] * 2
        for stated in (":98A::TRAD//20261120", ":98A::SETT//20261125", ":35B:ISIN JP3633400001"):
            assert all(stated in one for one in texts)
        figures = find_matches(r"(?s):36B::SETT//UNIT/(\d+),.*:19A::SETT//JPY(\d+),", texts)
        assert sorted(figures) == [("10000", "28486300"), ("20000", "56972601")]


@pytest.mark.parametrize("name", ["delimited", "fixed_width"])
@pytest.mark.parametrize("row", [0, 1])
async def test_rows_that_differ_in_a_blocks_value_have_one_input_for_it(tmp_path, name, row):
    build_client, _, sound, frame = FORMATS[name]
    lines = sound.splitlines(keepends=True)
    lines[row - 2] = swap(lines[row - 2], {"20261125": "20261126", "2026/11/25": "2026/11/26"})
    async with open_firms(tmp_path, manager=build_client(tmp_path)) as firms:
        manager = firms.manager
        await manager.arrives(frame("".join(lines)))
        [both] = [
            one.value for one in (await open_form(manager))[1].values() if re.search("11/?2[56]", one.value)
        ]
        right, wrong = sorted(both.split(" / "))
        assert wrong.endswith("26")
        assert "must be equal" in text_of(await manager.screen(await manager.preview({})))
        assert await manager.correct({both: right}) == "done"
        await firms.broker.arrives(confirm("S1"))
        check_instructions(*await firms.sent())


@pytest.mark.parametrize(
    ("name", "old", "new"),
    [
        ("fix", "2845.5", "2845.50"),
        ("swift_mt", "2845.5", "2845.50"),
        ("delimited", "20000", "20,000"),
        ("table", "20000", "20,000"),
    ],
)
async def test_an_edit_without_effect_is_an_error(tmp_path, name, old, new):
    build_client, before, sound, frame = FORMATS[name]
    side = "broker" if name in OF_BROKER else "manager"
    async with open_firms(tmp_path, **{side: build_client(tmp_path)}) as firms:
        firm = getattr(firms, side)
        await firm.arrives(*before, frame(swap(sound, NO_SUCH_DATE)))
        date = {bad: good for good, bad in NO_SUCH_DATE.items() if good in sound}
        page = await firm.screen(await firm.preview(date | {old: new}))
        [alert] = map(text_of, page.xpath(".//*[@role='alert']"))
        assert "would not change the trade" in alert
        assert "Settlement date" not in alert
        assert not page.xpath(".//form")
        assert await firm.correct(date) == "done"
        await (firms.manager.arrives(CSV) if side == "broker" else firms.broker.arrives(confirm("S1")))
        assert await firms.instructed() == [AT_10, AT_10]
