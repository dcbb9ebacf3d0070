"""One fund's purchase, sound or with any wrong value, as an asset manager writes it in each format."""

import json
from typing import NamedTuple

from scenes.messages.iso_trade import text_of
from scenes.messages.mapping_scene import fix_bytes
from scenes.messages.messages import HEADER
from scenes.messages.mt_messages import allocation
from scenes.nodes.network_setup import BROKER

TOYOTA = "JP3633400001"


class Booking(NamedTuple):
    """A block of one fund, without charges. gross: if it is not quantity times price."""

    reference: str
    quantity: int
    fund: str = "F1"
    price: int = 2845
    side: str = "buy"
    traded: str = "2026-11-19"
    settles: str = "2026-11-25"
    order: str = ""
    isin: str = TOYOTA
    gross: int = 0

    @property
    def amount(self) -> int:
        """The gross and net amount."""
        return self.gross or self.quantity * self.price


def write_fix(trade: Booking) -> bytes:
    orders = f"857=1|73=1|11={trade.order}" if trade.order else "857=0"
    dates = f"75={trade.traded}|64={trade.settles}".replace("-", "")
    return fix_bytes(
        f"35=J|49=CLIENT|56=YAKUJO|34=2|52=20261120-01:00:00|70={trade.reference}|71=0|626=1|{orders}"
        f"|54={1 if trade.side == 'buy' else 2}|55=[N/A]|48={trade.isin}|22=4|53={trade.quantity}"
        f"|6={trade.price}|15=JPY|{dates}|453=1|448=BRKAJPJT|447=B|452=1"
        f"|78=1|79={trade.fund}|80={trade.quantity}|12=0|13=3|154={trade.amount}|"
    )


def write_mt(trade: Booking, number: int = 1, of: int = 1) -> bytes:
    figures = {"price": f"{trade.price},"}
    raw = allocation(trade.reference, "F1", number, of, block=trade.order or f"K{trade.reference}", **figures)
    text = raw.decode().replace("SAFE//F1", f"SAFE//{trade.fund}").replace(TOYOTA, trade.isin)
    text = text.replace("UNIT/20000", f"UNIT/{trade.quantity}")
    text = text.replace("TRAD//20261120", f"TRAD//{trade.traded.replace('-', '')}")
    text = text.replace("SETT//20261125", f"SETT//{trade.settles.replace('-', '')}")
    if trade.side == "sell":
        text = (
            text.replace("BUYR", "#").replace(":SELL", ":BUYR").replace("#", "SELL").replace("BUYI", "SELL")
        )
    return text.encode()


def write_iso(trade: Booking) -> bytes:
    text = text_of(
        investors=f"<Invstr><SfkpgAcct>{trade.fund}</SfkpgAcct></Invstr>",
        traded=f"<Dt>{trade.traded}</Dt>",
        settles=f"<Dt><Dt>{trade.settles}</Dt></Dt>",
    )
    values = {
        300: 0,
        30: 0,
        500: trade.price,
        600: trade.quantity,
        300000: trade.amount,
        300330: trade.amount,
    }
    values |= {"T1": trade.reference, "B1": trade.order or f"K{trade.reference}", TOYOTA: trade.isin}
    if trade.side == "sell":
        values |= {"BUYI": "SELL", "ASMGJPJT": "#", "BRKAJPJT": "ASMGJPJT", "#": "BRKAJPJT"}
    for old, new in values.items():
        text = text.replace(f">{old}<", f">{new}<")
    return text.encode()


def write_csv(*trades: Booking) -> bytes:
    """Write the shipped layout, which field rules read."""
    rows = (
        f"{trade.reference},新規,{trade.order},19999,{7203 if trade.isin == TOYOTA else 9999},"
        f"{'買' if trade.side == 'buy' else '売'},{trade.traded},{trade.settles},XTKS,{trade.quantity},"
        f"{trade.price},{trade.fund},1,{trade.quantity},{trade.amount},0,0,{trade.amount},\r\n"
        for trade in trades
    )
    return (HEADER + "".join(rows).replace("-", "/")).encode("cp932")


def write_json(*trades: Booking) -> bytes:
    """Write the shipped layout for a firm's own JSON."""
    listed = [
        {
            "reference": trade.reference,
            "action": "new",
            **({"order": trade.order} if trade.order else {}),
            "broker": "BRKAJPJT",
            "security": 7203 if trade.isin == TOYOTA else 9999,
            "side": trade.side,
            "tradeDate": trade.traded,
            "settlementDate": trade.settles,
            "quantity": trade.quantity,
            "price": trade.price,
            "split": [
                {
                    "fund": trade.fund,
                    "quantity": trade.quantity,
                    "commission": 0,
                    "tax": 0,
                    "net": trade.amount,
                }
            ],
        }
        for trade in trades
    ]
    return json.dumps({"trades": listed}).encode()


def write_canonical(trade: Booking) -> bytes:
    """Write a submission of the API."""
    dates = {"trade_date": trade.traded, "settlement_date": trade.settles}
    message = {
        "kind": "allocation_instruction",
        "reference": trade.reference,
        "broker": {"lei": BROKER},
        "links": [{"kind": "client_order", "value": trade.order}] if trade.order else [],
        "terms": {"side": trade.side, "instrument": {"isin": trade.isin}, **dates},
        "block": {"quantity": str(trade.quantity), "price": {"value": str(trade.price), "currency": "JPY"}},
        "allocations": [{"account": {"code": trade.fund}, "quantity": str(trade.quantity)}],
    }
    return json.dumps({"messages": [message]}).encode()


def list_cells(trade: Booking, key: str) -> dict[str, str]:
    """Return a row of a firm's own table. key: the heading of its reference; empty if it has none."""
    return {
        **({key: trade.reference} if key else {}),
        "ClientOrderId": trade.order,
        "Side": trade.side,
        "ISIN": trade.isin,
        "TradeDate": trade.traded,
        "SettlementDate": trade.settles,
        "Price": str(trade.price),
        "Currency": "JPY",
        "Fund": trade.fund,
        "Quantity": str(trade.quantity),
        "Commission": "0",
        "NetAmount": str(trade.amount),
    }


def write_table(*trades: Booking, key: str = "TradeId") -> bytes:
    rows = [list_cells(trade, key) for trade in trades]
    return "".join(f"{','.join(line)}\n" for line in (rows[0], *(row.values() for row in rows))).encode()
