"""Writes random trades into random layouts, and answers the questions about them truthfully."""

import random
from dataclasses import dataclass, field
from datetime import date, timedelta
from decimal import Decimal
from typing import Any, NamedTuple

import saved_sheets as saved
from scenes.nodes.network_setup import BROKER

from node.pipeline.tables.base.questions import Question

SECURITIES = (("7203", "JP3633400001", "Toyota Motor"), ("6758", "JP3435000009", "Sony Group"))
NAMES = {  # English, Japanese, German, and a firm's own
    "reference": ("Trade ID", "約定番号", "Referenz", "K1"),
    "counterparty": ("Exec Broker", "証券会社", "Kontrahent", "CP"),
    "terms/trade_date": ("Trade Date", "約定日", "Handelstag", "D1"),
    "terms/settlement_date": ("Value Date", "受渡日", "Valuta", "D2"),
    "terms/side": ("B/S", "売買区分", "Kauf/Verkauf", "Way"),
    "terms/instrument": ("Ticker", "銘柄コード", "Wertpapier", "Sec"),
    "security_name": ("Security Name", "銘柄名", "Bezeichnung", "Txt"),
    "block/price": ("Avg Price", "約定単価", "Kurs", "Lvl"),
    "block/quantity": ("Total Qty", "合計数量", "Gesamtmenge", "Blk"),
    "currency": ("Ccy", "通貨", "Währung", "Cu"),
    "fund/account/code": ("Portfolio", "ファンド", "Fonds", "Book"),
    "fund/quantity": ("Alloc Qty", "株数", "Stück", "Sz"),
    "fund/gross": ("Gross Amount", "約定代金", "Kurswert", "G"),
    "fund/commission": ("Commission", "手数料", "Provision", "C1"),
    "fund/consumption_tax": ("Consumption Tax", "消費税", "Steuer", "C2"),
    "fund/net": ("Net Amount", "受渡金額", "Nettobetrag", "N"),
}
SIDES = (("Buy", "Sell"), ("買付", "売付"), ("Kauf", "Verkauf"), ("1", "2"), ("B", "S"))
DECOYS = {
    "Trader": lambda _: "Kim",
    "Order Qty": lambda rng: rng.randrange(1, 90) * 1000,
    "Limit Price": lambda rng: rng.randrange(100, 9000),
    "Order Date": lambda _: date(2026, 11, 2),
    "Comm Rate (bps)": lambda _: 10,
    "担当者": lambda _: "佐藤",
    "FX Rate": lambda _: 1,
}
DATE_FORMATS = {"%Y-%m-%d": "", "%Y年%m月%d日": "", "%d-%b-%Y": "", "%m/%d/%Y": "month", "%d.%m.%Y": "day"}
DATE_FORMATS |= {"%d/%m/%y": "day", "%y/%m/%d": "year", "%Y%m%d": ""}
UNKNOWN_WORDS = ("lakh", "mille", "單位千", "тыс.", "천", "束", "bundles", "e3", "*", "†")


class Share(NamedTuple):
    """One fund's part of a trade."""

    fund: str
    quantity: Decimal
    money: tuple[Decimal, Decimal, Decimal] | None  # commission, tax and net amount


class Trade(NamedTuple):
    """A trade, independent of any layout."""

    side: str
    isin: str
    trade_date: date
    settlement_date: date
    price: Decimal
    currency: str
    shares: tuple[Share, ...]


def trade_of(messages: list[Any]) -> Trade:
    """A trade as canonical messages state it."""
    split, *figures = messages
    assert split.broker.lei == BROKER
    money = {
        fund.account.code: (fund.commission.amount, fund.consumption_tax.amount, fund.net.amount)
        for one in figures
        for fund in one.funds
    }
    shares = (Share(one.account.code, one.quantity, money.get(one.account.code)) for one in split.allocations)
    terms, price = split.terms, split.block.price
    days = terms.trade_date, terms.settlement_date
    return Trade(terms.side, terms.instrument.isin, *days, price.value, price.currency, tuple(sorted(shares)))


@dataclass
class RandomUpload:
    """A file and the trades that it states. is_damaged: a cell was garbled, or a row lost from a total."""

    seed: int
    trades: list[Trade] = field(default_factory=list)
    answers: dict[str, str] = field(default_factory=dict)

    def __post_init__(self) -> None:
        rng = self.rng = random.Random(self.seed)
        self.language, self.is_workbook = rng.randrange(4), rng.random() < 0.5
        self.currency = rng.choice(["JPY", "JPY", "JPY", "USD", "EUR"])
        self.currency_at = rng.choice(["column", "title", "header", "cell", "nowhere"])
        self.by_column, self.scale = rng.random() < 0.25, rng.choice([1, 1, 1, 1000])
        self.has_money = not self.by_column and rng.random() < 0.6
        self.tax = rng.choice(["column", "included", "added"]) if self.currency == "JPY" else "none"
        self.comma, self.grouped = rng.random() < 0.3, rng.random() < 0.6
        self.date_format, self.dates_in_title = rng.choice(list(DATE_FORMATS)), rng.random() < 0.25
        self.sides, self.signed = rng.choice(SIDES), rng.random() < 0.15
        self.repeats, self.identifier = rng.choice(["full", "full", "blank", "〃"]), rng.randrange(2)
        self.traded = date(2026, 11, 2) + timedelta(days=rng.choice([0, 1, 7, 8, 14, 15]))
        prices = rng.sample(range(1000, 90_000), rng.randint(1, 6))
        self.trades = [
            self._trade(Decimal(price) / rng.choice([1, 10, 100]) + n) for n, price in enumerate(prices)
        ]
        self.meanings = self._choose_columns()
        self.is_damaged = rng.random() < 0.1
        self.odd_column, self.odd_word, self.odd_unit = self._choose_unknown_unit()
        self.file = self._write()

    def accept_default(self, question: Question) -> str:
        """Keep what is preselected, and answer the rest truthfully."""
        return question.proposed or self.answer(question)

    def _choose_unknown_unit(self) -> tuple[str, str, int]:
        """Choose a column whose header has a word that no vocabulary knows, and the word's factor."""
        rng = random.Random(f"unit {self.seed}")
        column = rng.choice(["fund/quantity", "block/price", "fund/commission", "fund/gross", "", ""])
        word = rng.choice([rng.choice(UNKNOWN_WORDS), "".join(rng.choices("jqvwz", k=4))])
        return column, rng.choice([" ({})", " {}", " [{}]", "/{}"]).format(word), rng.choice([1, 1000, 1000])

    def answer(self, question: Question) -> str:
        """Answer as the author of the file would."""
        if question.topic == "column":
            return self.meanings[int(question.evidence)]
        if question.column is not None and self.columns[question.column] == self.odd_column:
            return str(self.odd_unit * (self.scale if question.topic == "quantity_unit" else 1))
        if question.topic == "side_code":
            return dict(zip(self.sides, ("buy", "sell"), strict=True)).get(question.subject, "")
        return {
            "decimal_mark": "comma" if self.comma else "point",
            "date_order": DATE_FORMATS[self.date_format],
            **dict.fromkeys(("currency", "currency_of_country"), self.currency),
            "quantity_unit": str(self.scale),
            **dict.fromkeys(("amount_unit", "price_unit"), "1"),
            "tax": "added" if self.tax == "column" else self.tax,
            "minus": "sell",
            "side": "buy",  # asked only where the signs give the side, and none is a minus
            "trade_date": str(self.traded),
            "settlement_date": str(self.traded + timedelta(days=2)),
            **dict.fromkeys(("row_void", "note"), "skip"),
            "bare_total": "total",
            "status": "send",
            "ratios": "quantities",
        }.get(question.topic, "")

    def _trade(self, price: Decimal) -> Trade:
        rng, side = self.rng, self.rng.choice(["buy", "sell"])
        shares = []
        for fund in sorted(rng.sample(["F1", "F2", "F3"], rng.randint(1, 3))):
            quantity = Decimal(rng.randint(1, 400) * 100)
            commission = quantity * price // 1000
            tax = commission // 10 if self.tax != "none" else Decimal(0)
            net = quantity * price + (commission + tax) * (1 if side == "buy" else -1)
            shares.append(Share(fund, quantity, (commission, tax, net) if self.has_money else None))
        days = self.traded, self.traded + timedelta(days=2)
        return Trade(side, rng.choice(SECURITIES)[1], *days, price, self.currency, tuple(shares))

    def _choose_columns(self) -> list[str]:
        rng = self.rng
        optional = ["reference", "counterparty", "security_name", "block/quantity"]
        optional += ["fund/gross", "fund/net"] * self.has_money
        found = ["terms/instrument", "block/price", *(one for one in optional if rng.random() < 0.5)]
        found += ["terms/side"] * (not self.signed) + ["currency"] * (self.currency_at == "column")
        found += ["terms/trade_date", "terms/settlement_date"] * (not self.dates_in_title)
        found += (
            [f"quantity of F{n}" for n in (1, 2, 3)]
            if self.by_column
            else ["fund/account/code", "fund/quantity"]
        )
        found += ["fund/commission"] * self.has_money
        found += ["fund/consumption_tax"] * (self.has_money and self.tax == "column")
        found += rng.sample(list(DECOYS), rng.randint(0, 5)) + ["Status"] * (rng.random() < 0.2)
        rng.shuffle(found)
        self.columns = found
        return ["ignored" if one in DECOYS or one == "Status" else one for one in found]

    def _header(self, column: str) -> str:
        name = NAMES[column][self.language] if column in NAMES else column.removeprefix("quantity of ")
        name += self.odd_word * (column == self.odd_column)
        if column == "block/price" and self.currency_at == "header":
            return f"{name} ({self.currency})"
        if column == "fund/commission" and self.tax == "included":
            return f"{name}（税込）" if self.language == 1 else f"{name} (incl. tax)"
        return name

    def _cell(self, value: Any, *, is_money: bool = False) -> Any:
        if isinstance(value, date):
            return value if self.is_workbook and self.grouped else value.strftime(self.date_format)
        if not isinstance(value, Decimal):
            return value
        mark = {"JPY": "¥", "USD": "US$", "EUR": "€"}[self.currency] * (
            is_money and self.currency_at == "cell"
        )
        if self.is_workbook and not mark:
            return float(value)
        text = f"{value.normalize():,f}" if self.grouped else f"{value.normalize():f}"
        return mark + (text.translate(str.maketrans(",.", ".,")) if self.comma else text)

    def _rows(self, number: int, trade: Trade) -> list[dict[str, Any]]:
        code, isin, name = next(one for one in SECURITIES if one[1] == trade.isin)
        factor = Decimal(-1 if self.signed and trade.side == "sell" else 1) / self.scale
        common = {
            "reference": f"T{self.seed}-{number}",
            "counterparty": self.rng.choice(["Broker", "BRKAJPJT"]),
            "terms/trade_date": trade.trade_date,
            "terms/settlement_date": trade.settlement_date,
            "terms/side": self.sides[trade.side == "sell"],
            "terms/instrument": (code, isin)[self.identifier or self.currency != "JPY"],
            "security_name": name,
            "block/price": trade.price,
            "block/quantity": sum(share.quantity for share in trade.shares) * factor,
            "currency": trade.currency,
        }
        if self.by_column:
            empty = dict.fromkeys((f"quantity of F{n}" for n in (1, 2, 3)), self.rng.choice(["-", None]))
            return [
                common | empty | {f"quantity of {one.fund}": one.quantity * factor for one in trade.shares}
            ]
        rows = []
        for share in trade.shares:
            commission, tax, net = share.money or (0, 0, 0)
            row = {"fund/account/code": share.fund, "fund/quantity": share.quantity * factor}
            row |= {"fund/gross": share.quantity * trade.price, "fund/consumption_tax": tax, "fund/net": net}
            row["fund/commission"] = commission + tax * (self.tax == "included")
            repeated = {"full": common, "blank": {}, "〃": dict.fromkeys(common, "〃")}[self.repeats]
            rows.append((repeated if rows else common) | row)
        return rows

    def _titles(self) -> list[list[Any]]:
        titles = [[self.rng.choice(["約定明細表", "Daily allocations"])]] * (self.rng.random() < 0.5)
        if self.dates_in_title:
            days = (day.strftime(self.date_format) for day in (self.traded, self.traded + timedelta(days=2)))
            labels = ("約定日：", "受渡日：") if self.language == 1 else ("Trade date: ", "Settlement date: ")
            titles += [[label + day] for label, day in zip(labels, days, strict=True)]
        titles += [[f"Currency: {self.currency}"]] * (self.currency_at == "title")
        unit = "（単位：千株）" if self.language == 1 else "Quantities in thousands"
        return titles + [[unit]] * (self.scale > 1) + [[]] * (self.rng.random() < 0.5)

    def _write(self) -> bytes:
        rng = self.rng
        rows = [row for number, trade in enumerate(self.trades) for row in self._rows(number, trade)]
        for row in rows:
            row.update({name: decoy(rng) for name, decoy in DECOYS.items()}, Status="Done")
            if isinstance(row.get(self.odd_column), Decimal):
                row[self.odd_column] /= self.odd_unit
        summed = [one for one in self.columns if one.startswith(("quantity of", "fund/quantity", "fund/net"))]
        total = {
            one: sum(Decimal(0) if row[one] in ("-", None) else row[one] for row in rows) for one in summed
        }
        has_total = rng.random() < 0.4
        if "Status" in self.columns:
            rows += [
                row | {"Status": rng.choice(["取消", "VOID"])}
                for row in self._rows(9, self._trade(Decimal(7)))
            ]
        if self.is_damaged and has_total and len(rows) > 1:
            del rows[0]
        elif self.is_damaged:
            rows[0][rng.choice(["block/price", "terms/instrument", summed[0]])] = rng.choice(
                ["#N/A", "1O0", "?"]
            )
        if has_total:
            label = next(one for one in self.columns if one not in summed)
            rows.append({**total, label: rng.choice(["合計", "Total"])})
        money = {"block/price", "fund/gross", "fund/net"}
        body = [[self._cell(row.get(one), is_money=one in money) for one in self.columns] for row in rows]
        every = [*self._titles(), [self._header(one) for one in self.columns], *body]
        if self.is_workbook:
            return saved.workbook(*every)
        encoding = rng.choice(["utf-8", "utf-8-sig", "utf-16"])
        return saved.text(*every, delimiter=";" if self.comma else rng.choice(",\t"), encoding=encoding)
