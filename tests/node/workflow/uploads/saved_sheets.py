"""Lists as people save them, each in a layout of its own. All say the same trade, or a part of it.

The asset manager buys 30,000 of 7203 at 2845.5 for F1 and F2, as `messages.block` has it.
"""

from collections.abc import Callable, Sequence
from datetime import UTC, date, datetime
from io import BytesIO
from typing import Any

from openpyxl import Workbook

Rows = Sequence[Sequence[Any]]

TRADED, SETTLES = date(2026, 11, 20), date(2026, 11, 25)
FUNDS = (("F1", 20000, 56910, 5691, 56972601), ("F2", 10000, 28455, 2845, 28486300))
MONEY = ("ファンド", "数量", "手数料", "消費税", "受渡金額")


def rows(*common: Any, money: bool = True) -> list[list[Any]]:
    """A row for each fund, behind what all have in common."""
    return [[*common, *(fund if money else fund[:2])] for fund in FUNDS]


def text(*given: Sequence[Any], delimiter: str = ",", encoding: str = "utf-8") -> bytes:
    """Rows as a program saves them as text; a cell with the delimiter is quoted."""
    lines = [delimiter.join(_cell(cell, delimiter) for cell in row) for row in given]
    return ("\r\n".join(lines) + "\r\n").encode(encoding)


def _cell(cell: Any, delimiter: str) -> str:
    said = f"{cell:%Y/%m/%d}" if isinstance(cell, date) else "" if cell is None else str(cell)
    return f'"{said}"' if delimiter in said or "\n" in said else said


def workbook(*given: Sequence[Any], merged: str = "", change: Callable[[Any], None] | None = None) -> bytes:
    """Rows as a workbook. merged: cells, as "A1:B1 C1:D1". change: what else is done to its sheet."""
    book = Workbook()
    sheet: Any = book.active
    for row in given:
        sheet.append(list(row))
    for cells in merged.split():
        sheet.merge_cells(cells)
    if change is not None:
        change(sheet)
    packed = BytesIO()
    book.save(packed)
    return packed.getvalue()


def japanese_text() -> bytes:
    head = ["取引番号", "証券会社", "銘柄コード", "売買", "約定日", "受渡日", "単価", *MONEY]
    return text(head, *rows("A1", "Broker", 7203, "買", TRADED, SETTLES, 2845.5))


def taken_back() -> bytes:
    """As a system spells it that is not ours."""
    head = ["処理区分", "取引番号", "証券会社", "銘柄コード", "売買", "約定日", "受渡日", "単価", *MONEY]
    return text(head, *rows("取消し", "A1", "Broker", 7203, "買", TRADED, SETTLES, 2845.5))


def titled_in_shift_jis() -> bytes:
    """A title, a day and an empty line above, a total below, thousands apart."""
    head = ["証券会社", "銘柄コード", "売買区分", "約定日", "受渡日", "約定単価", *MONEY]
    common = ["Broker", 7203, "買付", "2026年11月20日", "2026年11月25日", "2,845.5"]
    apart = [[*common, fund, *(f"{one:,}" for one in figures)] for fund, *figures in FUNDS]
    total = ["合計", *[""] * 6, "30,000", "85,365", "8,536", "85,458,901"]
    return text(["約定明細表"], ["作成日", "2026/11/20"], [], head, *apart, total, encoding="cp932")


def without_years() -> bytes:
    """As people type days, and as Excel shows them."""
    head = ["証券会社", "銘柄コード", "売買", "約定日", "受渡日", "単価", *MONEY]
    first, second = rows("Broker", 7203, "買", "11/20", "11月25日", 2845.5)
    return text(head, first, [*second[:3], "2026/11/20", "25/11", *second[5:]])


def spelt_in_two_ways() -> bytes:
    """Each row of the trade was written by somebody else."""
    head = ["証券会社", "銘柄", "売買", "約定日", "受渡日", "単価", *MONEY]
    first, second = rows("Broker", 7203, "買", TRADED, SETTLES, 2845.5)
    return text(head, first, ["BRKAJPJT", "Toyota Motor", "買付", *second[3:]])


def sales_below_zero() -> bytes:
    """Build a portfolio system's list of changes in holdings, in which sales have a minus."""
    head = ["Broker", "Ticker", "B/S", "Trade Date", "Settle Date", "Price", "Fund", "Shares"]
    common = ["Broker", 7203, "Sell", TRADED, SETTLES, 2845.5]
    return text(head, [*common, "F1", -20000], [*common, "F2", -10000])


def sales_by_their_minus() -> bytes:
    """No column says what is bought and what is sold."""
    head = ["Broker", "Ticker", "Trade Date", "Settle Date", "Price", "Fund", "Shares"]
    sold, bought = ["Broker", 7203, TRADED, SETTLES, 2845.5], ["Broker", 6758, TRADED, SETTLES, 1000]
    return text(head, [*sold, "F1", -20000], [*sold, "F2", -10000], [*bought, "F1", 300])


def sales_by_their_minus_side_by_side() -> bytes:
    """The same with a column for each fund."""
    head = ["Ticker", "Trade Date", "Settle Date", "Price", "F1", "F2"]
    days = [TRADED, SETTLES]
    return text(head, [7203, *days, 2845.5, -20000, -10000], [6758, *days, 1000, 300, ""])


def below_many_titles() -> bytes:
    """A letter's head above one trade."""
    head = ["証券会社", "銘柄コード", "売買", "約定日", "受渡日", "単価", *MONEY]
    titles = [["約定連絡票"], ["宛先：Broker 御中"], ["発信：投信"], ["作成日", "2026/11/20"], ["# 1/1"]]
    return text(*titles, head, *rows("Broker", 7203, "買", TRADED, SETTLES, 2845.5))


def merged_workbook() -> bytes:
    """Build a workbook with the funds' common values in merged cells, and a title across the list."""
    head = ["銘柄コード", "売買", "約定日", "受渡日", "単価", *MONEY]
    first, second = rows(7203, "買", TRADED, SETTLES, 2845.5)
    below = [None] * 5 + second[5:]
    merged = "A1:J1 A4:A5 B4:B5 C4:C5 D4:D5 E4:E5"
    return workbook(["2026年11月20日 約定連絡"], [], head, first, below, merged=merged)


def merged_as_text() -> bytes:
    """The same saved as text: only the first row has what they have in common."""
    head = ["銘柄コード", "売買", "約定日", "受渡日", "単価", *MONEY]
    first, second = rows(7203, "買", TRADED, SETTLES, 2845.5)
    return text(head, first, [""] * 5 + second[5:], encoding="cp932")


def english_workbook() -> bytes:
    head = ["Trade Date", "Settle Date", "Broker", "B/S", "Ticker", "Avg Price", "Fund", "Shares"]
    days = [datetime(2026, 11, day, tzinfo=UTC).replace(tzinfo=None) for day in (20, 25)]
    common = rows(*days, "Broker", "Buy", "7203 JP", 2845.5)
    return workbook([*head, "Commission", "Tax", "Net Amount"], *common)


def unicode_text() -> bytes:
    """As Excel saves "Unicode Text"."""
    head = ["T/D", "S/D", "Broker", "ISIN", "Side", "Price", "Fund", "Quantity", "Comm", "Tax", "Net"]
    common = rows("20-Nov-2026", "25-Nov-2026", "BRKAJPJT", "JP3633400001", "B", 2845.5)
    return text(head, *common, delimiter="\t", encoding="utf-16")


def full_width() -> bytes:
    """Typed by somebody whose keyboard writes wide digits."""
    head = ["銘柄コード", "売買", "約定日", "受渡日", "単価", "ファンド", "数量"]
    common = ["７２０３", "買い", "２０２６/１１/２０", "２０２６/１１/２５", "２，８４５．５"]
    funds = (["Ｆ１", "２０，０００"], ["Ｆ２", "１０，０００"])
    return text(head, *([*common, *fund] for fund in funds), encoding="cp932")


def without_days() -> bytes:
    """The days stand nowhere."""
    return text(["コード", "売買", "単価", "ファンド", "株数"], *rows(7203, "買", 2845.5, money=False))


def by_era() -> bytes:
    head = ["約定日", "受渡日", "銘柄", "売買", "単価", "口座", "株数"]
    common = ("令和8年11月20日", "令和8年11月25日", "7203 Toyota Motor", "買", 2845.5)
    return workbook(head, *rows(*common, money=False))


def by_name() -> bytes:
    """A security by its name, and headings of the firm's own."""
    head = ["日付", "受渡", "銘柄名", "売/買", "取得単価", "運用口", "株数", "備考"]
    common = [TRADED, SETTLES, "Toyota Motor", "買", "2,845.50"]
    return text(head, [*common, "F1", "20,000株", "至急"], [*common, "F2", "10,000株", ""], encoding="cp932")


def two_lines_of_names() -> bytes:
    """The names of the columns stand in two lines, the upper ones in merged cells."""
    upper = ["約定", None, None, None, None, "ファンド", None, "費用", None, None]
    lower = ["銘柄コード", "売買", "約定日", "受渡日", "単価", "コード", *MONEY[1:]]
    common = rows(7203, "買", TRADED, SETTLES, 2845.5)
    return workbook(upper, lower, *common, merged="A1:E1 F1:G1 H1:J1")


def without_names() -> bytes:
    """No heading at all."""
    return text(*rows(TRADED, SETTLES, 7203, "B", 2845.5))


def funds_side_by_side() -> bytes:
    """A column for each fund."""
    head = ["銘柄コード", "売買", "約定日", "受渡日", "単価", "F1", "F2"]
    return workbook(head, [7203, "買", TRADED, SETTLES, 2845.5, 20000, 10000])


def in_thousands() -> bytes:
    head = ["銘柄コード", "売買", "約定日", "受渡日", "単価", "ファンド", "数量"]
    common = [7203, "買", TRADED, SETTLES, 2845.5]
    return text(head, [*[""] * 6, "(千株)"], [*common, "F1", 20], [*common, "F2", 10])


def of_a_stranger() -> bytes:
    """A firm that nobody knows by this name."""
    head = ["証券会社", "銘柄コード", "売買", "約定日", "受渡日", "単価", "ファンド", "数量"]
    return text(head, *rows("日本橋", 7203, "買", TRADED, SETTLES, 2845.5, money=False))


def confirmation() -> bytes:
    """A broker's, with a row for each fund."""
    head = ["顧客", "約定番号", "銘柄コード", "売買", "約定日", "受渡日", "約定単価", *MONEY]
    return text(head, *rows("Investor", "B77", 7203, "買", TRADED, SETTLES, 2845.5), encoding="cp932")


def english_confirmation() -> bytes:
    head = ["Client", "Deal No", "Security", "Buy/Sell", "Trade date", "Value date", "Price"]
    common = rows("ASMGJPJT", 4711, "JP3633400001", "BUY", TRADED, SETTLES, 2845.5)
    money = ["Account", "Qty", "Brokerage", "VAT", "Net money"]
    return workbook(["Confirmation of trades"], [], [*head, *money], *common)


def report_of_blocks() -> bytes:
    """A broker's, of whole trades, as spreadsheets in Europe save it."""
    head = ["Ref", "Client", "Stock", "Side", "Total Qty", "Avg Px", "Date", "Settles"]
    row = ["X-9", "Investor", "7203.T", "Bought", "30000", "2845.50", "2026-11-20", "2026-11-25"]
    return text(head, row, delimiter=";")


def funds_by_number() -> bytes:
    """A column for each fund, called by the number that its trust bank has given it; one has none of it."""
    head = ["銘柄コード", "売買", "約定日", "受渡日", "単価", "00000001", "F2", "合計"]
    return text(head, [7203, "買", TRADED, SETTLES, 2845.5, "20,000", "10,000", "30,000"])


def with_two_prices() -> bytes:
    """Build a file with two price columns, whose names do not show which is meant."""
    head = ["銘柄コード", "売買", "約定日", "受渡日", "単価1", "単価2", "ファンド", "数量"]
    return text(head, *rows(7203, "買", TRADED, SETTLES, 2840, 2845.5, money=False))


def of_one_side() -> bytes:
    """Build a workbook without a side column. Its file name says that all trades are purchases."""
    head = ["銘柄コード", "約定日", "受渡日", "単価", "ファンド", "数量"]
    return workbook(head, *rows(7203, TRADED, SETTLES, 2845.5, money=False))


def without_figures() -> bytes:
    head = ["銘柄コード", "売買", "約定日", "受渡日", "ファンド"]
    return text(head, [7203, "買", TRADED, SETTLES, "F1"])
