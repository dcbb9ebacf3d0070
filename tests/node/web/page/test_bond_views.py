"""A gilt and a US sale settled in yen, from FIX through the page to the custodian."""

from pathlib import Path

import pytest
from custodians import custodian_settings
from memory_ledger import MemoryLedger
from messages import fix
from network_setup import INVESTOR, SERVED, founded
from page_views import viewing
from scene import Scene, in_folder, running
from test_funds_of_custodians import told
from test_trade_view import plain

GILT, APPLE = "GB00B16NNR78", "US0378331005"
SECURITIES = [
    {"isin": GILT, "name": "英国債", "english_name": "Treasury 4.25%", "kind": "government_bond"},
    {"isin": APPLE, "name": "アップル", "english_name": "Apple", "kind": "share"},
]
BOND = f"54=1|48={GILT}|22=4|53=1000000|6=97.31|423=1|15=GBP|228=1.25|157=-4"
SALE = f"54=2|48={APPLE}|22=4|53=1000|6=231.4|15=USD"
EX_DIVIDEND = "80=1000000|742=-577.45|154=1215797.55"
IN_YEN = "80=1000|154=231400|737=34767850|736=JPY|155=150.25|156=M"
AMOUNTS = r":(?:19A|92B|36B|97A)::((?:SETT|OCMT|EXCH|ACRU|CASH)\S+)"


def message(head: str, party: str, block: str, fund: str, source: str, order: str = "O1") -> bytes:
    details = (
        f"85=1|{source}|787=S|781=2|782=DTCYUS33|783=B|784=10|782=AGNTJPJT|783=B|784=30|801=1|785=9|786=10"
    )
    text = (
        f"{head}|857=1|73=1|11={order}|55=[N/A]|{block}|75=20261120|64=20261124|453=1|{party}|78=1|79=F1|{fund}"
        f"|{details.replace('DTCYUS33', 'MGTCBEBE') if source else ''}"
    )
    return fix(*(part.partition("=")[::2] for part in text.split("|") if part))


async def send(scene: Scene, block: str, of_broker: str, of_manager: str) -> None:
    head = "49=CLIENT|56=YAKUJO|34=1|52=20261120-07:00:00|71=0"
    await scene.settled()
    report = message(f"35=AS|{head}|755=A1|794=3|87=3", "448=ASMGJPJT|447=B|452=9", block, of_broker, "165=1")
    await scene.sp1.arrives("broker", report)
    allocation = message(f"35=J|{head}|70=J1|626=1", "448=BRKAJPJT|447=B|452=1", block, of_manager, "")
    await scene.sp2.arrives("fix", allocation)
    await scene.settled()


@pytest.fixture
def scene(tmp_path: Path) -> Scene:
    made = in_folder(tmp_path, MemoryLedger(), {"sp1": ["broker"], "sp2": ["fix"]})
    for node in made.nodes.values():
        node.network = founded(SERVED, "matching/5", plan={"securities": SECURITIES})
    made.sp2.clients = (*made.sp2.clients, custodian_settings("mt", {"MT548": "MT548"}, institution=INVESTOR))
    return made


async def test_a_bond_is_shown_and_instructed_as_it_is_quoted(scene: Scene):
    async with running(scene), viewing(scene.sp2) as seen:
        await send(scene, BOND, EX_DIVIDEND, EX_DIVIDEND)
        text = plain(await seen.text("/trades/J1"))
        assert f"Buy 1,000,000 of {GILT} Treasury 4.25% at 97.31%" in text
        assert all(part in text for part in ("Face amount", "Price (%)", "Factor", "Days accrued", "-577.45"))
        assert "英国債" in plain(await seen.text("/trades/J1", language="ja"))
        assert "Treasury 4.25% 1,000,000 97.31%" in plain(await seen.text("/trades"))
        for word, is_found in (("97.31", True), ("treasury", True), ("97.32", False)):
            assert ("97.31%" in plain(await seen.text(f"/trades?words={word}"))) is is_found
        assert told(scene.sp2, "custodian", AMOUNTS) == [
            "SETT//FAMT/1000000,",
            "ACRU//NGBP577,45",
            "SETT//GBP1215797,55",
        ]


async def test_cash_shows_a_bond_that_only_one_side_has_sent(scene: Scene):
    head = "35=J|49=CLIENT|56=YAKUJO|34=1|52=20261120-07:00:00|71=0|70=J1|626=1"
    async with running(scene), viewing(scene.sp2) as seen:
        await scene.settled()
        await scene.sp2.arrives("fix", message(head, "448=BRKAJPJT|447=B|452=1", BOND, EX_DIVIDEND, ""))
        await scene.settled()
        assert "1,215,797.55" in plain(await seen.text("/cash?day=2026-11-24"))


async def test_cash_and_the_custodian_get_the_currency_that_is_paid(scene: Scene):
    async with running(scene), viewing(scene.sp2) as seen:
        await send(scene, SALE, IN_YEN, IN_YEN)
        text = plain(await seen.text("/trades/J1"))
        assert "34,767,850 JPY" in text
        assert "USD/JPY 150.25" in text
        cash = plain(await seen.text("/cash?day=2026-11-24"))
        assert "34,767,850" in cash
        assert "USD" not in cash
        assert "231,400.00 USD" in plain(await seen.text("/trades"))
        assert told(scene.sp2, "custodian", AMOUNTS) == [
            "SETT//UNIT/1000,",
            "SETT//JPY34767850,",
            "OCMT//USD231400,",
            "EXCH//USD/JPY/150,25",
        ]


async def test_a_fund_that_wants_yen_is_never_instructed_in_dollars(scene: Scene):
    async with running(scene), viewing(scene.sp2) as seen:
        await send(scene, SALE, "80=1000|154=231400", "80=1000|154=231400|736=JPY")
        assert told(scene.sp2, "custodian", AMOUNTS) == []
        assert "ettlement currency" in plain(await seen.text("/trades/J1"))
