"""The SSI of a listing in the euro area, and the SSI that a message names by its parties and accounts."""

from contextlib import closing
from datetime import date
from pathlib import Path

import pytest
from scenes.messages.native_messages import affirmed
from scenes.messages.one_fund_trade import allocation, report, rewrite
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, OPEN_FIGURES
from scenes.nodes.scene import Scene, running, two_nodes
from scenes.settlement.complete_ssis import approve_ssis
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.instructed_custodians import list_sent_to
from scenes.stores.plain_store import open_sqlite
from stated_messages import fix, iso, mt

from canonical.identifiers import Instrument
from canonical.settlement.annotations import list_parts
from canonical.settlement.approved_details import find_stated_ssi, list_fitting, list_stated_values
from canonical.settlement.participants import build_side
from canonical.settlement.standing_details import StandingDetail, Traded
from canonical.trade import Side, Terms
from node.consortium.securities.trade_market import find_euro_listing
from node.core.store.store import STORE_FILE
from node.pipeline.ssis.ssi_market import choose_by_terms, choose_for_listing
from node.pipeline.trade_notes.clearance import give_clearance, list_open_requests

DAY = date(2026, 11, 25)
DUTCH = "NL0000226223"
WHERE = r"(?:\{2:I54[13]|SAFE//|PSET//|[DR]EAG//|RECU//)([A-Z]{8}|\w+)"


def ssi(place: str, own: str, **keys: str) -> StandingDetail:
    """own: such as "agent=CUSTJPJT account=555"."""
    side = build_side(dict(one.split("=") for one in own.split()))
    return StandingDetail.model_validate({"since": date(2020, 1, 1), "place": place, "own": side, **keys})


@pytest.mark.parametrize(
    ("isin", "currency", "stated", "country"),
    [
        (DUTCH, "EUR", {"listing_market": "XPAR"}, "FR"),
        (DUTCH, "EUR", {"venue": "XPAR"}, "FR"),
        (DUTCH, "EUR", {"listing_market": "XPAR", "venue": "XETR"}, "FR"),
        (DUTCH, "EUR", {"venue": "XOFF"}, ""),
        (DUTCH, "EUR", {"listing_market": "XLON"}, ""),
        (DUTCH, "USD", {"listing_market": "XPAR"}, ""),
        (DUTCH, "EUR", {"listing_market": "XLUX", "bond": {}}, ""),
        ("XS2434891219", "EUR", {"listing_market": "XPAR"}, ""),
    ],
)
def test_only_a_share_in_euros_has_a_listing_in_the_euro_area(isin, currency, stated, country):
    terms = Terms(
        side=Side.BUY, instrument=Instrument(isin=isin), trade_date=DAY, settlement_date=DAY, **stated
    )
    assert find_euro_listing(terms, currency) == country


@pytest.mark.parametrize(
    ("market", "place"), [("FR", "SICVFRPP"), ("FR", "MGTCBEBE"), ("SICVFRPP", "SICVFRPP")]
)
def test_a_listing_selects_the_ssi_of_its_country_unless_a_place_is_stated(market, place):
    french = ssi(place, "agent=CUSTFRPP", market=market)
    book = [french, ssi("DAKVDEFF", "agent=CUSTDEFF", market="DE")]
    traded = Traded("F1", "EUR", DUTCH, None, DAY)
    assert choose_for_listing(book, "FR", traded) == french
    assert choose_for_listing(book, "IT", traded) is None
    assert choose_for_listing(book, "FR", traded._replace(place="NECINL2A")) is None


JAPAN = ssi("JJSDJPJT", "agent=SUBCJPJT custodian=CUSTJPJT account=555", market="JP")
HONG_KONG = ssi("XHKCHKH1", "agent=AGNTHKHH custodian=CUSTJPJT account=555", market="HK")
OF_FUND = ssi("JJSDJPJT", "agent=SUBCJPJT custodian=CUSTJPJT account=777", account="F1")
ENDED = StandingDetail(market="HK", since=date(2026, 1, 1))


@pytest.mark.parametrize(
    ("book", "values", "place", "found"),
    [
        ([JAPAN, HONG_KONG], "CUSTJPJT 555", None, JAPAN),  # the market decides
        ([JAPAN, HONG_KONG], "AGNTHKHH CUSTJPJTXXX 555", None, HONG_KONG),
        ([JAPAN, HONG_KONG], "CUSTJPJT 555", "XHKCHKH1", HONG_KONG),
        ([HONG_KONG], "CUSTJPJT 555", None, None),  # nothing says that the trade settles in Hong Kong
        ([JAPAN, HONG_KONG], "AGNTHKHH 555", "JJSDJPJT", None),
        ([JAPAN, HONG_KONG], "AGNTHKHH SUBCJPJT", None, None),
        ([JAPAN, HONG_KONG, ENDED], "AGNTHKHH 555", None, None),
        ([JAPAN], "SUBCJPJT CUSTJPJT 556", None, None),
        ([JAPAN], "ELSEJPJT CUSTJPJT 555", None, None),
        ([JAPAN, OF_FUND], "CUSTJPJT 777", None, OF_FUND),  # the two tie by their keys
        ([JAPAN, OF_FUND], "CUSTJPJT", None, None),
        ([JAPAN, OF_FUND.model_copy(update={"account": "F2"})], "CUSTJPJT 777", None, None),
    ],
)
def test_exactly_one_ssi_must_have_all_stated_values(book, values, place, found):
    traded = Traded("F1", "JPY", "JP3633400001", place, DAY)
    chosen = find_stated_ssi(book, list_fitting(book, traded), traded, values.split())
    assert (chosen and (chosen.place, chosen.own)) == (found and (found.place, found.own))


@pytest.mark.parametrize(
    ("read", "parties", "role"),
    [
        (mt, ("DEAG SUBCJPJT", "SELL CUSTJPJT 555"), "broker"),
        (mt, ("DEAG CUSTJPJT 555", "DECU SUBCJPJT"), "broker"),
        (iso, ("SUBCJPJT", "CUSTJPJT 555"), "investor"),
        (fix, ("30 SUBCJPJT", "27 CUSTJPJT 555"), "investor"),
    ],
)
def test_each_format_may_give_the_ssis_banks_other_roles(read, parties, role):
    stated = list_parts(read(*parties))[0].settlement
    traded = Traded("F1", "JPY", "JP3633400001", stated.place, DAY)
    assert find_stated_ssi([JAPAN], [JAPAN], traded, list_stated_values(getattr(stated, role))) == JAPAN


def build_scene(folder: Path, **rules) -> Scene:
    scene = two_nodes(folder, MemoryLedger(), {"sp1": ["broker"], "sp2": ["fix"]}, has_ssis=False, **rules)
    scene.sp1.clients += (custodian_settings("mt", {}, institution=BROKER),)
    scene.sp2.clients += (custodian_settings("mt", {}, institution=INVESTOR, bic="CUSTJPJT"),)
    return scene


async def agree(scene: Scene, stated: str = "", *replacements: tuple[str, str]) -> None:
    for node, client, raw in (
        (scene.sp2, "fix", allocation("6=2", f"154=2000000|{stated}")),
        (scene.sp1, "broker", report("6=2", "154=2000000")),
    ):
        await node.arrives(client, rewrite(raw, *replacements))
        await scene.settled()


def as_buyer(account: str) -> str:
    agent = "782=SUBCJPJT|783=B|784=30"
    return f"85=1|165=2|787=S|781=2|{agent}|782=CUSTJPJT|783=B|784=27|801=1|785={account}|786=10"


@pytest.mark.parametrize("is_approved_first", [True, False])
async def test_a_custodian_in_the_buyers_role_is_instructed_by_the_ssi(tmp_path: Path, is_approved_first):
    async with running(scene := build_scene(tmp_path)):
        await approve_ssis(scene, scene.sp1, BROKER, ssi("JJSDJPJT", "agent=BAGTJPJT account=B1"))
        if is_approved_first:
            await approve_ssis(scene, scene.sp2, INVESTOR, JAPAN)
        await agree(scene, as_buyer("555"))
        if not is_approved_first:
            assert list_sent_to(scene.sp2, "custodian") == []
            await approve_ssis(scene, scene.sp2, INVESTOR, JAPAN)
        assert list_sent_to(scene.sp2, "custodian", WHERE) == [
            "CUSTJPJT",
            "555",
            "B1",
            "BAGTJPJT",
            "JJSDJPJT",
        ]
        assert {"SUBCJPJT", "555"} <= set(list_sent_to(scene.sp1, "custodian", WHERE))

        # A later SSI cancels nothing, although the trade is planned again.
        await approve_ssis(
            scene, scene.sp2, INVESTOR, ssi("JJSDJPJT", "agent=CUSTJPJT account=9", market="JP")
        )
        await scene.sp1.arrives(
            "broker", rewrite(report("6=2", "154=2000000", head="755=A2|71=1|795=A1|796=1"))
        )
        await scene.settled()
        assert list_sent_to(scene.sp2, "custodian") == ["NEWM"]


async def test_an_account_outside_the_ssi_still_holds_both_sides(tmp_path: Path):
    async with running(scene := build_scene(tmp_path)):
        await approve_ssis(scene, scene.sp1, BROKER, ssi("JJSDJPJT", "agent=BAGTJPJT account=B1"))
        await approve_ssis(scene, scene.sp2, INVESTOR, JAPAN)
        await agree(scene, as_buyer("556"))
        assert [list_sent_to(node, "custodian") for node in (scene.sp1, scene.sp2)] == [[], []]


@pytest.mark.parametrize(("markets", "place"), [("FR", "SICVFRPP"), ("FR NL", "NECINL2A")])
async def test_a_dutch_share_in_paris_takes_the_french_ssi_unless_there_is_a_dutch_one(
    tmp_path, markets, place
):
    places = {"FR": "SICVFRPP", "NL": "NECINL2A"}
    async with running(scene := build_scene(tmp_path)):
        for node, lei, agent in ((scene.sp1, BROKER, "BAGTFRPP"), (scene.sp2, INVESTOR, "CUSTJPJT")):
            book = (ssi(places[one], f"agent={agent} account={one}1", market=one) for one in markets.split())
            await approve_ssis(scene, node, lei, *book)
        await agree(
            scene, "", ("48=JP3633400001|22=4", f"48={DUTCH}|22=4|167=CS|207=XPAR"), ("15=JPY", "15=EUR")
        )
        for node in (scene.sp1, scene.sp2):
            assert list_sent_to(node, "custodian", r"PSET//(\w{8})") == [place]


ITALIAN, IRISH, BRITISH = "IT0003128367", "IE00BYTBXV33", "GB00BP6MXD84"
PLACES = {"IT": "DAKVDEFF", "DE": "DAKVDEFF", "IE": "MGTCBEBE", "XS": "CEDELULL", "GB": "CRSTGB22"}


def build_book(agent: str, prefix: str, **other_places: str) -> list[StandingDetail]:
    return [
        ssi(place, f"agent={agent} participant=92835 account={prefix}{market}", market=market)
        for market, place in (PLACES | other_places).items()
    ]


@pytest.mark.parametrize(
    ("isin", "currency", "place", "more", "account"),
    [
        ("XS2434891219", "EUR", "CEDELULL", {}, "XS"),
        ("XS2434891219", "EUR", "DTCYUS33", {}, None),
        (ITALIAN, "EUR", "DAKVDEFFXXX", {}, "IT"),
        (ITALIAN, "EUR", "DAKVDEFF", {"market": "DE", "security": "IT"}, "special"),
        (IRISH, "EUR", "MGTCBEBE", {"market": "MGTCBEBE"}, "special"),
        (IRISH, "EUR", "DAKVDEFF", {}, "DE"),
        ("CNE1000002H1", "HKD", "XHKCHKH1", {}, "HK"),  # an H share, beside an SSI for Stock Connect
    ],
)
def test_a_stated_place_keeps_the_usual_ssi_only_if_that_settles_there(isin, currency, place, more, account):
    book = build_book("CUSTJPJT", "", CN="XHKCHKH1", HK="XHKCHKH1")
    book += [ssi(place, "agent=CUSTJPJT account=special", **more)] if more else []
    terms = Terms(side=Side.BUY, instrument=Instrument(isin=isin), trade_date=DAY, settlement_date=DAY)
    found = choose_by_terms(book, terms, Traded("F1", currency, isin, place, DAY), None)
    assert (found and found.own.account) == account


def in_euros(isin: str, listing: str = "") -> tuple[tuple[str, str], ...]:
    stated = f"|207={listing}" if listing else ""
    return ("48=JP3633400001|22=4", f"48={isin}|22=4|167=CS{stated}"), ("15=JPY", "15=EUR")


def list_accounts(scene: Scene) -> list[list[str]]:
    return [list_sent_to(node, "custodian", r":97A::SAFE//([BF]\w+)") for node in (scene.sp1, scene.sp2)]


@pytest.mark.parametrize(
    ("isin", "listing", "place", "market"),
    [
        (ITALIAN, "MTAA", "DAKVDEFF", "IT"),
        (ITALIAN, "MTAA", "MOTIITMM", "IT"),
        (IRISH, "XDUB", "MGTCBEBE", "IE"),
        (BRITISH, "MTAA", "", "IT"),
    ],
)
async def test_a_markets_ssi_at_a_foreign_depository_is_instructed(tmp_path, isin, listing, place, market):
    async with running(scene := build_scene(tmp_path)):
        await approve_ssis(scene, scene.sp1, BROKER, *build_book("BAGTFRPP", "B", IT="MOTIITMM"))
        await approve_ssis(scene, scene.sp2, INVESTOR, *build_book("CUSTJPJT", "F"))
        stated = f"85=1|165=2|787=S|781=1|782={place}|783=B|784=10" if place else ""
        await agree(scene, stated, *in_euros(isin, listing))
        assert list_accounts(scene) == [[f"B{market}", f"F{market}"], [f"F{market}", f"B{market}"]]


AT_FRANKFURT = "85=1|165=2|787=S|781=1|782=DAKVDEFF|783=B|784=10"
WITH_ACCOUNT = AT_FRANKFURT.replace("781=1", "781=2") + "|782=CUSTJPJT|783=B|784=30|801=1|785={}|786=10"


@pytest.mark.parametrize(
    ("stated", "listing", "key", "is_held"),
    [
        (AT_FRANKFURT, "MTAA", "DE", True),
        (AT_FRANKFURT, "", "DE", True),
        (AT_FRANKFURT, "XETR", "DE", False),
        (AT_FRANKFURT, "MTAA", "DAKVDEFF", False),
        (WITH_ACCOUNT.format("FDE"), "MTAA", "DE", False),
    ],
)
async def test_a_place_that_fits_two_ssis_holds_both_sides_until_approved(
    tmp_path, stated, listing, key, is_held
):
    italian = ssi("MOTIITMM", "agent=CUSTJPJT account=FIT", market="IT")
    german = ssi("DAKVDEFF", "agent=CUSTJPJT account=FDE", market=key)
    async with running(scene := build_scene(tmp_path)):
        await approve_ssis(scene, scene.sp1, BROKER, ssi("DAKVDEFF", "agent=BAGTFRPP account=B1"))
        await approve_ssis(scene, scene.sp2, INVESTOR, italian, german)
        await agree(scene, stated, *in_euros(ITALIAN, listing))
        if is_held:
            assert list_accounts(scene) == [[], []]
            with closing(open_sqlite(scene.sp2.folder / STORE_FILE)) as connection, connection:
                [question] = list_open_requests(connection, INVESTOR)
                give_clearance(connection, INVESTOR, question.trade, question.name)
            await scene.settled()
        assert list_accounts(scene) == [["B1", "FDE"], ["FDE", "B1"]]


async def test_an_affirmation_carries_the_ssi_of_its_senders_instruction(tmp_path):
    async with running(scene := build_scene(tmp_path, agreeing=OPEN_FIGURES)):
        await approve_ssis(scene, scene.sp1, BROKER, *build_book("BAGTFRPP", "B"))
        await approve_ssis(scene, scene.sp2, INVESTOR, *build_book("CUSTJPJT", "F"))
        await scene.sp1.arrives("broker", rewrite(report("6=2", "154=2000000"), *in_euros(ITALIAN)))
        await scene.settled()
        await scene.sp2.arrives("fix", affirmed("A1"))
        await scene.settled()
        assert list_accounts(scene) == [["BIT", "FIT"], ["FIT", "BIT"]]
