"""The inputs of `yakujo bench width` that the demo's firms do not write."""

import io
import json
from collections.abc import Mapping
from dataclasses import replace

from openpyxl import Workbook

from node.trials.demo.custodians import DEPOSITORY, custodian_of
from node.trials.demo.figures import DemoFigures
from node.trials.demo.market import BROKER, MANAGER_A, PROVIDER_BICS, DemoFirm
from node.trials.demo.native_messages import BrokerReporting, build_broker_messages, build_investor_message
from node.trials.demo.scenario import DemoPayload

Trades = Mapping[str, DemoFigures]
"""One side's trades, by reference."""

_COLUMNS = (
    *("Trade Ref", "Broker BIC", "ISIN", "Side", "Trade Date", "Settlement Date", "Currency", "Price"),
    *("Fund", "Quantity", "Commission", "Consumption Tax", "Net Amount"),
)


def write_native(manager: DemoFirm, trades: Trades) -> list[DemoPayload]:
    """Write an asset manager's trades as in the demo: as one file if that has a list of rows or messages."""
    messages = [build_investor_message(reference, manager, one) for reference, one in trades.items()]
    if isinstance(messages[0].content, list):
        messages = [replace(messages[0], content=[part for one in messages for part in one.content])]
    return [one.sending() for one in messages]


def write_fix(manager: DemoFirm, trades: Trades) -> list[DemoPayload]:
    """Write the broker's trades with an asset manager as AllocationReports."""
    reports = (
        build_broker_messages(BrokerReporting.REPORT, name, manager, one) for name, one in trades.items()
    )
    return [message.sending() for (message,) in reports]


def write_json(_: DemoFirm, trades: Trades) -> list[DemoPayload]:
    """Write an asset manager's trades as one file for the shipped JSON mapping."""
    listed = [
        {"reference": reference, "action": "new", "order": one.order, "broker": BROKER.bic}
        | {"security": one.security.code, "side": "buy" if one.buys else "sell"}
        | {"tradeDate": str(one.dates.traded), "settlementDate": str(one.dates.settles)}
        | {"quantity": one.quantity, "price": str(one.price)}
        | {
            "split": [
                {"fund": share.fund.code, "quantity": share.quantity, "commission": share.commission}
                | {"tax": share.tax, "net": share.net}
                for share in one.shares
            ]
        }
        for reference, one in trades.items()
    ]
    return [DemoPayload("", f"{min(trades)}.json", json.dumps({"trades": listed}).encode())]


def write_xml(manager: DemoFirm, trades: Trades) -> list[DemoPayload]:
    """Write the broker's trades with an asset manager as one file for the shipped XML mapping."""
    listed = (
        f'<Trade id="{reference}" action="new"><Client>{manager.bic}</Client><Order>{one.order}</Order>'
        f"<Code>{one.security.code}</Code><Side>{'BUY' if one.buys else 'SELL'}</Side>"
        f"<TradeDate>{one.dates.traded}</TradeDate><SettlementDate>{one.dates.settles}</SettlementDate>"
        f'<Quantity>{one.quantity}</Quantity><Price currency="JPY">{one.price}</Price>'
        + "".join(
            f'<Fund code="{share.fund.code}"><Quantity>{share.quantity}</Quantity><Net>{share.net}</Net>'
            f"<Commission>{share.commission}</Commission><Tax>{share.tax}</Tax></Fund>"
            for share in one.shares
        )
        + "</Trade>"
        for reference, one in trades.items()
    )
    return [DemoPayload("", f"{min(trades)}.xml", f"<Trades>{''.join(listed)}</Trades>".encode())]


def write_workbook(trades: Trades) -> bytes:
    """Write an asset manager's trades as a workbook with a row for each fund."""
    book, file = Workbook(write_only=True), io.BytesIO()
    sheet = book.create_sheet()
    sheet.append(_COLUMNS)
    for reference, one in trades.items():
        terms = reference, BROKER.bic, one.security.isin, "Buy" if one.buys else "Sell", *one.dates, "JPY"
        for share in one.shares:
            sheet.append(
                [*terms, one.price, share.fund.code, share.quantity, share.commission, share.tax, share.net]
            )
    book.save(file)
    return file.getvalue()


def write_allegements(trades: Trades) -> bytes:
    """Write one file with an MT578 to the broker for the first fund of each trade."""
    messages = []
    for reference, one in trades.items():
        day, share = f"{one.dates.traded:%y%m%d}", one.shares[0]
        movement, agent = ("RECE", "REAG") if one.buys else ("DELI", "DEAG")
        sent = f"1500{day}{custodian_of(BROKER).bic}AXXX0001000001{day}1500N"
        messages.append(
            f"""{{1:F01{PROVIDER_BICS[BROKER.sp]}AXXX0000000000}}{{2:O578{sent}}}{{4:
:16R:GENL\n:20C::SEME//{reference}\n:23G:NEWM\n:16S:GENL
:16R:TRADDET\n:98A::SETT//{one.dates.settles:%Y%m%d}\n:98A::TRAD//{one.dates.traded:%Y%m%d}
:35B:ISIN {one.security.isin}\n:22H::REDE//{movement}\n:22H::PAYM//APMT\n:16S:TRADDET
:16R:FIAC\n:36B::SETT//UNIT/{share.quantity},\n:97A::SAFE//70{BROKER.bic[:4]}\n:16S:FIAC
:16R:SETDET\n:22F::SETR//TRAD
:16R:SETPRTY\n:95P::{agent}//{custodian_of(MANAGER_A).bic}\n:16S:SETPRTY
:16R:SETPRTY\n:95P::PSET//{DEPOSITORY}\n:16S:SETPRTY
:16R:AMT\n:19A::SETT//JPY{share.net},\n:16S:AMT\n:16S:SETDET\n-}}"""
        )
    return "$".join(messages).replace("\n", "\r\n").encode()
