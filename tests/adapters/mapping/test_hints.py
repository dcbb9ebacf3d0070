"""Currencies, units and tax notes in titles, headers and formats, and the meanings of column names."""

import pytest

from adapters.formats.delimited.hints import (
    FigureHints,
    find_cancel_word,
    find_format_hints,
    find_hints,
    strip_hints,
)
from adapters.layout import SampleColumn
from node.pipeline.tables.columns.column_guess import guess_columns

TEXTS = {
    FigureHints(): "ALL|TOP 10|TRY|Avg Price|千葉銀行|1,000株|1'000|10,000|"
    "dd/mm/yyyy|円谷|ハンドル|Lot No|EUR001|"
    "口座|国内税|Price excl. commission|Operation|M Fund|(1,000)|T+2|株式約定連絡票（国内株式）|7203.T",
    FigureHints(
        "USD"
    ): "Price (USD)|Currency: USD|US$|単価（米ドル）|price_usd|PriceUSD|USD ($)|in U.S. dollars|USD 100",
    FigureHints("EUR"): "€|ユーロ建|Kurs in Euro",
    FigureHints("JPY"): "¥1,000|単価（円）|円建て|￥",
    FigureHints("$"): "Price ($)|ドル",
    FigureHints("GBX"): "Price (GBp)|in pence|GBX",
    FigureHints("TRY"): "Price (TRY)|Currency: TRY",
    FigureHints("?"): "USD/JPY|円・ユーロ",
    FigureHints(
        quantity_scale=1000
    ): "数量（千株）|thousand shares|単位：1,000株|Qty ('000 shs)|in thousands of shares",
    FigureHints(quantity_scale=100): "百株|100株単位",
    FigureHints(quantity_scale=10_000): "万口",
    FigureHints("JPY", quantity_scale=1000): "（単位：千株、円）",
    FigureHints("JPY", money_scale=1000): "千円|JPY '000|Unit: thousand yen|¥000|(unit: JPY 1,000)",
    FigureHints("JPY", money_scale=10**6): "百万円",
    FigureHints("USD", money_scale=10**6): "USD mn|US$m|USD in millions",
    FigureHints("EUR", money_scale=1000): "TEUR|Tsd. EUR",
    FigureHints(scale=1000): "in thousands|(000s)|単位：千|Qty (k)|Qty x1000",
    FigureHints(scale=0): "Qty (lots)|単元|単価（1万口当たり）",
    FigureHints(includes_tax=True): "手数料（税込）|内税|Comm incl. tax|incl. VAT|tax included|うち消費税",
    FigureHints(includes_tax=False): "税抜|外税|Comm (excl.)|excl. VAT|tax not included",
    FigureHints(is_percent=True): "%|Comm (bps)|配分比率|手数料率|Ratio|weight",
}


@pytest.mark.parametrize("hints", TEXTS, ids=lambda hints: TEXTS[hints].partition("|")[0])
def test_a_text_states_currency_unit_and_tax(hints: FigureHints):
    texts = TEXTS[hints].split("|")
    assert {text: find_hints(text) for text in texts} == dict.fromkeys(texts, hints)


def test_a_number_format_states_currency_and_unit():
    formats = {
        "#,##0.00 [$€-407]": FigureHints("EUR"),
        '"€"#,##0.00': FigureHints("EUR"),
        '[$¥-411]#,##0;[Red]"¥"-#,##0': FigureHints("JPY"),
        "[$$-409]#,##0": FigureHints("$"),
        "[$USD] #,##0": FigureHints("USD"),
        "[$-411]yyyy/mm/dd": FigureHints(),
        "#,##0_);(#,##0)": FigureHints(),
        "#,##0.00\\ _€": FigureHints(),
        "0.0%": FigureHints(is_percent=True),
        '#,##0"千株"': FigureHints(quantity_scale=1000),
        '#,##0,"千円"': FigureHints("JPY"),
    }
    assert {code: find_format_hints(code) for code in formats} == formats


def test_a_name_is_stripped_of_its_hints():
    names = {
        "手数料（税込）": "手数料",
        "Price (USD)": "Price",
        "数量（単位：千株）": "数量",
        "数量(株)": "数量",
    }
    names |= {
        "Net in JPY '000": "Net",
        "Comm incl. VAT": "Comm",
        "手数料率": "手数料率",
        "税込手数料": "手数料",
    }
    names |= {"Price (avg)": "Price (avg)", "（千株）": "", "Qty (in thousands)": "Qty"}
    assert {name: strip_hints(name) for name in names} == names


def test_a_cancel_word_counts_as_a_word_of_its_own():
    words = {
        "12/25 取消済": "取消",
        "** VOID **": "VOID",
        "was cancelled by PM": "cancelled",
        "ｷｬﾝｾﾙ": "キャンセル",
    }
    words |= {"avoid": "", "Robust Inc": "", "Cancer Research": ""}
    assert {text: find_cancel_word(text) for text in words} == words


def meanings_of(columns: dict[str, str]) -> dict[str, str]:
    found = guess_columns(
        [SampleColumn(name, name, tuple(values.split("|"))) for name, values in columns.items()]
    )
    return {guess.column.name: guess.to for guess in found}


def test_the_columns_of_an_order_system_are_distinguished():
    decoys = (
        "Trader|PM|担当者番号|Trader ID|Trade Time|Order Qty|Leaves Qty|Limit Price|Arrival Price|Comm Rate|"
    )
    decoys += "Commission (bps)|手数料率|注文数量|指値単価|Community"
    expected = {"Block ID": "reference", "Filled Qty": "block/quantity", "Alloc Qty": "fund/quantity"}
    expected |= {"Exec Broker": "broker", "Price (USD)": "block/price", "手数料（税込）": "fund/commission"}
    assert meanings_of(dict.fromkeys(decoys.split("|"), "10")) == {}
    assert meanings_of(dict.fromkeys(["No.", *decoys.split("|"), *expected], "10")) == expected
    assert meanings_of({"No.": "1"}) == {"No.": "reference"}


@pytest.mark.parametrize("names", ["Stück|Kurs|Depot|Kontrahent", "Quantité|Cours|Portefeuille|Contrepartie"])
def test_german_and_french_names_are_known(names: str):
    found = meanings_of(dict.fromkeys(names.split("|"), "10"))
    assert list(found.values()) == ["fund/quantity", "block/price", "fund/account/code", "counterparty"]


def test_an_odd_cell_does_not_change_the_meaning_of_its_column():
    found = meanings_of({"Qty": "100|tbc", "Price": "-|〃|10", "Side": "Buy|Bye"})
    assert found == {"Qty": "fund/quantity", "Price": "block/price", "Side": "terms/side"}
