"""Trades are found by what people type, in whatever width; nothing that they type is more than a value."""

from collections.abc import Iterator
from contextlib import closing
from datetime import date
from decimal import Decimal
from pathlib import Path
from typing import Any

import pytest
from listed import LONG, viewed
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL
from scenes.stores.trade_days import TradeDays, calculated, noticed

from adapters.mapping.converters.short_references import make_alias
from canonical.result import TradeStatus
from node.cli.why import explain_unknown_reference
from node.core.store.connections import connect
from node.core.store.store import STORE_FILE
from node.reporting.trade_index import trade_search
from node.reporting.trade_index.cash import DateRange
from node.reporting.trade_index.file import INDEX_FILE
from node.reporting.trade_index.index import TradeIndex
from node.reporting.trade_index.search_query import (
    SearchLimit,
    SearchLimitError,
    SearchQuery,
    parse_search_line,
)

TODAY = date(2026, 12, 1)
SONY = {"isin": "JP3435000009"}
LONG_NAME = "a-very-long-reference-of-the-broker"


@pytest.fixture(scope="module")
def index(tmp_path_factory: pytest.TempPathFactory) -> Iterator[TradeIndex]:
    """One agreed, one open of Sony, one with another investor, and one with a long reference."""
    folder = tmp_path_factory.mktemp("store")
    days = TradeDays(folder / STORE_FILE)
    days.submit(BROKER, *noticed("ALPHA-014"), at="09:00:00")
    days.submit(INVESTOR, *calculated("ALPHA-014"), at="09:01:00")
    days.submit(BROKER, *noticed("77", funds=("F9 200",), quantity="200", **SONY), at="10:00:00")
    days.submit(BROKER, *noticed("100%_7"), at="10:00:00", investor=RIVAL)
    days.submit(BROKER, {"notice": LONG_NAME, "trade_date": "2026-11-19"}, at="11:00:00")
    days.write_state()
    with closing(connect(folder / STORE_FILE)) as connection:
        query = "INSERT INTO decided SELECT position, x'00', '', 'final', 0, 'matching/1:' FROM said"
        connection.execute(query)
    with TradeIndex(folder) as found, viewed(folder) as view:
        found.catch_up(view, LONG)
        yield found


def names(index: TradeIndex, asked: SearchQuery, institution: str = BROKER) -> list[str]:
    return [trade.broker_references[0] for trade in index.search(institution, asked).trades]


ALL = [LONG_NAME, "B-100%_7", "B-77", "B-ALPHA-014"]


@pytest.mark.parametrize(
    ("line", "found"),
    [
        ("", ALL),
        ("alpha", ["B-ALPHA-014"]),
        ("-014", ["B-ALPHA-014"]),
        ("A-ALPHA", ["B-ALPHA-014"]),  # the other side's
        ("ALPHA-014/2", ["B-ALPHA-014"]),  # an order, of which it may be a part
        ("b-alpha-014/2", ["B-ALPHA-014"]),
        ("ＡＬＰＨＡ　７２０３", ["B-ALPHA-014"]),
        ("7203", [LONG_NAME, "B-100%_7", "B-ALPHA-014"]),
        ("JP3435000009", ["B-77"]),
        ("6758 F9", ["B-77"]),
        ("sony", ["B-77"]),
        ("toyota rival", ["B-100%_7"]),
        ("f9", ["B-77"]),
        ("7203 F2 >1,000,000 investor", ["B-ALPHA-014"]),
        ("<1000000", ["B-77"]),
        ("100万以下", ["B-77"]),
        ("１億～２億", []),
        ("5000万..1億", [LONG_NAME, "B-100%_7", "B-ALPHA-014"]),
        ("30,000", [LONG_NAME, "B-100%_7", "B-ALPHA-014"]),  # a quantity
        ("569,725", ["B-77"]),  # an amount
        ("2026-11-19", [LONG_NAME]),
        ("11/20 照合済", ["B-ALPHA-014"]),
        ("2026年11月1日~11月19日", [LONG_NAME]),
        ("open sony", ["B-77"]),
        ("20/11 照合済", ["B-ALPHA-014"]),
        ("7203 buy", [LONG_NAME, "B-100%_7", "B-ALPHA-014"]),
        ("売", []),
        ("569725", ["B-77"]),
        ("30000 alpha", ["B-ALPHA-014"]),
        ("differs", []),
        ("相手方待ち sony", ["B-77"]),
        ("Friday 20 November, alpha", ["B-ALPHA-014"]),
        ("Nov 19 2026", [LONG_NAME]),
        ("19 Nov 7203", [LONG_NAME]),
        ("11月19日（木）", [LONG_NAME]),
        ("11/18-11/19", [LONG_NAME]),
        ("19.11.2026", [LONG_NAME]),
        ("20261119", [LONG_NAME]),
        ("今日", []),
        ("569,725円", ["B-77"]),
        ("¥569,725", ["B-77"]),
        ("569,725 yen", ["B-77"]),
        ("569,725 USD", []),
        ("30,000株、alpha", ["B-ALPHA-014"]),
        ("2,845.5 sony", ["B-77"]),  # a price
        ("2845.5 200", ["B-77"]),
        (">100,000円 <1,000,000円", ["B-77"]),
        ("B−ALPHA‐014", ["B-ALPHA-014"]),
        ("BーALPHAー014", ["B-ALPHA-014"]),
        ("Waits for the other side", [LONG_NAME, "B-100%_7", "B-77"]),
        ("貴社分が未送信", []),
        (make_alias(LONG_NAME), [LONG_NAME]),
        (make_alias(LONG_NAME, 12), [LONG_NAME]),
        ("%", []),
        ("0%_7", ["B-100%_7"]),
        ('" OR words MATCH "', []),
        ("'; DROP TABLE trade; --", []),
        ("NEAR( ^* :", []),
        ("\0 \u202e", ALL),
    ],
)
def test_a_typed_line(index: TradeIndex, line: str, found: list[str]):
    assert names(index, parse_search_line(line, TODAY)) == found


@pytest.mark.parametrize(
    ("asked", "found"),
    [
        ({"reference": "lpha-0"}, ["B-ALPHA-014"]),
        ({"reference": "7203"}, []),
        ({"security": "7203", "counterparty": "riv"}, ["B-100%_7"]),
        ({"security": "SONY"}, ["B-77"]),
        ({"fund": "F9"}, ["B-77"]),
        ({"fund": "F"}, []),
        ({"counterparty": RIVAL}, ["B-100%_7"]),
        ({"statuses": frozenset({TradeStatus.MATCH_AGREED})}, ["B-ALPHA-014"]),
        ({"amount_to": Decimal("569724.9999")}, []),
        ({"amount_to": Decimal(569725)}, ["B-77"]),
        ({"traded": DateRange(date(2000, 1, 1), date(2026, 11, 19))}, [LONG_NAME]),
    ],
)
def test_conditions(index: TradeIndex, asked: dict[str, Any], found: list[str]):
    assert names(index, SearchQuery(**asked)) == found


def test_pages_and_exports_have_each_trade_once(index: TradeIndex):
    found, before = [], None
    while True:
        page = index.search(BROKER, SearchQuery(before=before, limit=1))
        found += [trade.broker_references[0] for trade in page.trades]
        if (before := page.next) is None:
            break
    assert found == [trade.broker_references[0] for trade in index.search_all(BROKER, SearchQuery())] == ALL


def test_only_of_ones_own(index: TradeIndex):
    assert names(index, SearchQuery(), RIVAL) == ["B-100%_7"]
    assert names(index, parse_search_line("alpha", TODAY), RIVAL) == []
    assert names(index, SearchQuery(), "nobody") == []


def test_an_amount_is_in_the_currency_of_the_price(tmp_path: Path):
    days = TradeDays(tmp_path / STORE_FILE)
    days.submit(BROKER, *noticed("1", funds=("F1 30000 currency=USD",)), at="09:00:00")
    days.write_state()
    with TradeIndex(tmp_path) as index, viewed(tmp_path) as view:
        index.catch_up(view, LONG)
        (trade,) = index.search(BROKER, SearchQuery()).trades
        assert (trade.amount, trade.currency) == (Decimal(85_365_000), "JPY")
        paid = index.cash(BROKER, DateRange(trade.settlement_date, trade.settlement_date))
        assert {one.currency for one in paid} == {"USD"}


def test_a_price_is_not_looked_for_in_every_trade(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """With hundreds of thousands it would take seconds, and mostly be refused."""
    days = TradeDays(tmp_path / STORE_FILE)
    days.submit(BROKER, *noticed("1"), at="09:00:00")
    days.write_state()
    with TradeIndex(tmp_path) as index, viewed(tmp_path) as view:
        index.catch_up(view, LONG)
        with closing(connect(tmp_path / INDEX_FILE)) as many:
            names = {"trade": "relationship", "shown": "id"}
            for table, second in names.items():
                rest = [name for _, name, *_ in many.execute(f"PRAGMA table_info({table})")][2:]
                columns = ", ".join([second, *rest]).replace(" facts", " replace(facts, '2845.5', '2900.5')")
                query = (
                    "WITH RECURSIVE more (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM more LIMIT 5000)"  # noqa: S608 - our own words
                    f" INSERT INTO {table} SELECT number + n, {columns} FROM {table} CROSS JOIN more"
                )
                many.execute(query)
        monkeypatch.setattr(trade_search, "SECONDS_MAX", 0)  # whatever looks at all of them is refused
        for line, found in (("9999.25", 0), ("2,845.5", 1), ("7203 2845.5", 1)):
            for reader in (BROKER, INVESTOR):
                assert len(index.search(reader, parse_search_line(line, TODAY)).trades) == found, line


def test_an_unknown_reference_is_explained_also_without_an_index(tmp_path: Path):
    days = TradeDays(tmp_path / STORE_FILE)
    days.submit(BROKER, *noticed("ALPHA-014"), at="09:00:00")
    days.write_state()
    with viewed(tmp_path) as view:
        assert explain_unknown_reference(view, [BROKER], "b-alpha-014").endswith("did you mean B-ALPHA-014?")
        (tmp_path / INDEX_FILE).unlink()
        (tmp_path / INDEX_FILE).mkdir()
        assert "`yakujo trade history`" in explain_unknown_reference(view, [BROKER], "b-alpha-014")


def test_too_much_is_refused(index: TradeIndex):
    for line, reason in (
        ("x" * 201, SearchLimit.TOO_LONG),
        ("a b c d e f g h i", SearchLimit.TOO_MANY_WORDS),
    ):
        with pytest.raises(SearchLimitError) as caught:
            parse_search_line(line, TODAY)
        assert caught.value.reason is reason
    with pytest.raises(SearchLimitError):
        index.search(BROKER, SearchQuery(reference="x" * 201))


def test_another_firms_reference_does_not_change_a_search(tmp_path: Path):
    days = TradeDays(tmp_path / STORE_FILE)
    days.submit(BROKER, *noticed("OWN", funds=("F9 7000",), quantity="7000"), at="09:00:00")
    days.submit(BROKER, *noticed("X7000"), at="10:00:00", investor=RIVAL)
    days.write_state()
    with closing(connect(tmp_path / STORE_FILE)) as connection:
        query = "INSERT INTO decided SELECT position, x'00', '', 'final', 0, 'matching/1:' FROM said"
        connection.execute(query)
    with TradeIndex(tmp_path) as index, viewed(tmp_path) as view:
        index.catch_up(view, LONG)
        assert names(index, SearchQuery(words=("7000",)), INVESTOR) == ["B-OWN"]
        assert names(index, SearchQuery(words=("7000",)), RIVAL) == ["B-X7000"]
