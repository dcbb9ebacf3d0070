"""The CSV files of the three firms that have no FIX engine, each in the firm's own layout."""

import csv
import io
from datetime import UTC, datetime, time
from zoneinfo import ZoneInfo

from week_traffic import Message

from .firms import DAYS, FIRMS


def write_files(blocks):
    """Write, at each of a firm's export times, what it has booked since the last, if anything."""
    for code, (times, write) in EXPORTS.items():
        firm = FIRMS[code]
        waiting = [change for block in blocks for change in list_changes(block, firm)]
        for at in (datetime.combine(day, clock, ZoneInfo(firm.zone)) for day in DAYS for clock in times):
            due = [change[1:] for change in waiting if change[0] <= at]
            waiting = [change for change in waiting if change[0] > at]
            if due:
                name, rows = write(firm, at, due)
                text = io.StringIO()
                csv.writer(text).writerows(rows)
                trades = tuple(dict.fromkeys(block.reference for _, block, _ in due))
                yield Message(
                    at.astimezone(UTC), at.date(), code, text.getvalue().encode(firm.encoding), trades, name
                )
        assert not waiting, f"{code} books something after its last export"


def list_changes(block, firm):
    """List (time, action, block, booking). A cancellation repeats the figures that it cancels."""
    if firm.code not in (block.manager, block.broker):
        return
    previous = None
    for at, booking in block.broker_bookings if firm.role == "broker" else block.manager_bookings:
        yield at, "new" if previous is None else "amend" if booking else "cancel", block, booking or previous
        previous = booking


def write_thamesgate(firm, at, changes):
    """Write a report with a title, thousands separators, empty cells for no charge, and a count."""
    rows = []
    for action, block, booking in changes:
        security, pence = block.security, block.security.currency == "GBP"
        for number, share in enumerate(booking.shares, 1):
            charges = [
                f"{share.charges[name]:,}" if name in share.charges else ""
                for name in ("stamp", "levy", "sec")
            ]
            rows.append([
                block.register(f"TG{410000 + block.number}/{number}"),
                block.register(f"TG{410000 + block.number}"),
                {"new": "NEW", "amend": "AMEND", "cancel": "CANCEL"}[action],
                firm.counterparties[block.manager], share.fund,
                f"{block.day:{firm.date_format}}", f"{block.settlement_date:{firm.date_format}}",
                "Buy" if block.buys else "Sell", security.isin, security.name, security.mic,
                f"{share.quantity:,}",
                f"{booking.price * 100 if pence else booking.price:.4f}",
                "GBp" if pence else security.currency,
                f"{share.gross:,}", f"{share.commission:,}", *charges, f"{share.net:,}", security.currency,
            ])  # fmt: skip
    header = (
        "Trade Ref,Block Ref,Status,Client,Account,Trade Date,Settlement Date,Client B/S,ISIN,Security,"
        "Market,Quantity,Price,Price Ccy,Consideration,Commission,Stamp Duty,PTM Levy,SEC Fee,"
        "Net Amount,Settlement Ccy"
    )
    title = [f"Thamesgate Capital Markets - client confirmations - {at:%d/%m/%Y %H:%M}"]
    return f"TGCM_CONFIRMS_{at:%Y%m%d_%H%M}.csv", [
        title,
        header.split(","),
        *rows,
        ["Total records", len(rows)],
    ]


def write_shirakaba(firm, at, changes):
    rows = [
        [
            {"new": "新規", "amend": "訂正", "cancel": "取消"}[action],
            block.register(f"S{block.day:%y%m%d}{block.number:03}"),
            f"{block.day:{firm.date_format}}", f"{block.settlement_date:{firm.date_format}}",
            firm.counterparties[block.broker], share.fund, block.security.ticker, block.security.name, "東証",
            "買" if block.buys else "売", share.quantity, f"{booking.price.normalize():f}",
            share.gross, share.commission, share.charges["tax"], share.net,
        ]
        for action, block, booking in changes
        for share in booking.shares
    ]  # fmt: skip
    header = (
        "処理区分,約定番号,約定日,受渡日,証券会社,ファンドコード,銘柄コード,銘柄名,市場,売買,"
        "数量,単価,約定金額,手数料,消費税,受渡金額"
    )
    title = [f"国内株式約定一覧 {at.year}年{at.month}月{at.day}日"]
    return f"yakujo_ichiran_{at:%Y%m%d%H%M}.csv", [title, header.split(","), *rows]


def write_copperfield(firm, at, changes):
    rows = [
        [
            block.register(f"{90000 + block.number}{number:02}"), block.orders[0].last_client_id,
            {"new": "N", "amend": "A", "cancel": "C"}[action], share.fund, firm.counterparties[block.broker],
            {"buy": "B", "sell": "S", "short": "SS", "cover": "BC"}[block.side], block.security.ticker,
            block.security.cusip,
            f"{block.day:{firm.date_format}}", f"{block.settlement_date:{firm.date_format}}",
            share.quantity, booking.price, share.commission, share.charges.get("sec", "0.00"), share.net,
            block.security.currency,
        ]
        for action, block, booking in changes
        for number, share in enumerate(booking.shares, 1)
    ]  # fmt: skip
    header = (
        "TradeID,BlockID,Action,Account,ExecBroker,Side,Symbol,CUSIP,TradeDate,SettleDate,"
        "Quantity,Price,Commission,SECFee,NetAmount,Currency"
    )
    return f"copperfield.trades.{at:%Y%m%d.%H%M}.csv", [header.split(","), *rows]


# The local times of each firm's exports. The morning's carries corrections only.
EXPORTS = {
    "thamesgate": ((time(8), time(13), time(17, 30), time(22)), write_thamesgate),
    "shirakaba": ((time(8), time(16, 30)), write_shirakaba),
    "copperfield": ((time(8), time(17)), write_copperfield),
}
