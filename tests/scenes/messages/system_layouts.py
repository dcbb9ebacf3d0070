"""Model-written JSON and XML exports in the styles of several kinds of system."""

import json
from decimal import ROUND_HALF_UP, Decimal
from typing import NamedTuple

SECURITIES = """isin,name,kind,ticker,market,currency,cusip
US0378331005,Apple Inc,share,AAPL,XNAS,USD,037833100
US1729674242,Citigroup Inc,share,C,XNYS,USD,172967424
"""


class _Trade(NamedTuple):
    number: int
    is_sale: bool
    isin: str
    ticker: str
    fund: str
    quantity: int
    price: Decimal
    commission: Decimal
    fee: Decimal

    @property
    def gross(self) -> Decimal:
        return (self.quantity * self.price).quantize(Decimal("0.01"), ROUND_HALF_UP)

    @property
    def net(self) -> Decimal:
        return self.gross + (self.commission + self.fee) * (-1 if self.is_sale else 1)

    @property
    def cash(self) -> Decimal:
        return self.net if self.is_sale else -self.net

    @property
    def signed(self) -> int:
        return -self.quantity if self.is_sale else self.quantity


TRADES = [
    _Trade(*one[:6], *map(Decimal, one[6].split()))
    for one in (
        (7101, False, "US0378331005", "AAPL", "F1", 600, "227.41 12.00 0"),
        (7102, True, "US1729674242", "C", "F2", 1500, "71.24 30.00 2.97"),
        (7103, True, "US0378331005", "AAPL", "F1", 308, "228.12 6.16 1.96"),
    )
]


def _write_json(content: object) -> bytes:
    return json.dumps(content, indent=1, default=str).encode()


def write_fixml() -> bytes:
    reports = (
        f"""<AllocInstrctn ID="AL{t.number}" TransTyp="0" Typ="1" Side="{1 + t.is_sale}" Qty="{t.quantity}"
 AvgPx="{t.price}" Ccy="USD" TrdDt="2026-12-14" SettlDt="2026-12-15"
 TxnTm="2026-12-14T21:05:{t.number % 60:02}Z">
<Hdr SID="FUNDS" TID="HUB" SeqNum="{t.number - 7000}"/>
<Instrmt Sym="{t.ticker}" ID="{t.isin}" Src="4" SecTyp="CS"/>
<Pty ID="BRKA" R="1"/><Alloc Acct="{t.fund}" Qty="{t.quantity}" IndAllocID="I{t.number}" NetMny="{t.net}">
<Comm Comm="{t.commission}" CommTyp="3"/>
<MiscFees Amt="{t.fee}" Curr="USD" Typ="1"/></Alloc></AllocInstrctn>"""
        for t in TRADES
    )
    return f'<FIXML v="5.0"><Batch>{"".join(reports)}</Batch></FIXML>'.encode()


def write_statement() -> bytes:
    def write(t: _Trade) -> str:
        return f"""<TRADE><INVTRAN><FITID>90{t.number}</FITID><DTTRADE>20261214</DTTRADE>
<DTSETTLE>20261215</DTSETTLE><MEMO>Agency order</MEMO></INVTRAN><SECID><UNIQUEID>{t.isin[2:11]}</UNIQUEID>
<UNIQUEIDTYPE>CUSIP</UNIQUEIDTYPE></SECID><ACCTID>{t.fund}</ACCTID><UNITS>{t.signed}</UNITS>
<UNITPRICE>{t.price}</UNITPRICE><COMMISSION>{t.commission}</COMMISSION><FEES>{t.fee}</FEES>
<TOTAL>{t.cash}</TOTAL><SUBACCTSEC>CASH</SUBACCTSEC><SUBACCTFUND>CASH</SUBACCTFUND></TRADE>"""

    head = "<STATUS><CODE>0</CODE><SEVERITY>INFO</SEVERITY></STATUS>"
    head += "<DTASOF>20261215</DTASOF><CURDEF>USD</CURDEF>"
    return f"<STATEMENT>{head}<INVTRANLIST>{''.join(map(write, TRADES))}</INVTRANLIST></STATEMENT>".encode()


def write_allocation_api() -> bytes:
    return _write_json(
        [
            {
                "type": "allocation_trade",
                "client_trade_id": f"T-{t.number}",
                "timestamp": 1797280000000 + t.number,
                "date": 20261214,
                "from_account_id": "OMNI-1",
                "to_account_id": t.fund,
                "capacity": "agency",
                "solicited": False,
                "quantity": t.quantity,
                "price": t.price,
                "side": {"direction": "sell" if t.is_sale else "buy", "position": "long"},
                "instrument": {"identifier": t.ticker, "identifier_type": "ticker", "country": "USA"}
                | {"currency": "USD"},
                "settlement": {"date": 20261215, "currency": "USD"},
                "fees": {"commission": t.commission, "omit_sec": False, "type": "unit"},
            }
            for t in TRADES
        ]
    )


def write_aggregator() -> bytes:
    rows = [
        {
            "investment_transaction_id": f"oq99Pz{t.number}joHQem4",
            "cancel_transaction_id": None,
            "account_id": t.fund,
            "security_id": t.isin[2:11],
            "date": "2026-12-14",
            "settle_date": "2026-12-15",
            "quantity": t.signed,
            "price": t.price,
            "fees": t.commission + t.fee,
            "amount": -t.cash,
            "type": "sell" if t.is_sale else "buy",
            "subtype": "sell" if t.is_sale else "buy",
            "iso_currency_code": "USD",
        }
        for t in TRADES
    ]
    item = {"item_id": "4z9LPae1nRHWy8pvg9j", "update_type": "background"}
    return _write_json({"item": item, "investment_transactions": rows, "total": 3, "request_id": "iv4q3Z"})


def write_events() -> bytes:
    return _write_json(
        {
            "meta": {
                "schemaVersion": "2.1",
                "generatedAt": "2026-12-14T22:00:00Z",
                "source": "OMS",
                "page": 1,
            },
            "data": [
                {
                    "object": "trade",
                    "kind": "single",
                    "dealKey": f"D{t.number}",
                    "lifecycle": "NEW",
                    "way": "S" if t.is_sale else "B",
                    "asset": {"ref": t.isin, "refType": "ISIN", "class": "EQUITY", "lotSize": 1},
                    "dates": {"trade": "2026-12-14", "settlement": "2026-12-15"},
                    "createdAt": f"2026-12-14T15:00:{t.number % 60:02}Z",
                    "updatedAt": f"2026-12-14T21:00:{t.number % 60:02}Z",
                    "dealer": {"code": "BRKA", "type": "external"},
                    "price": {"value": t.price, "currency": "USD", "type": "unit"},
                    "splits": [
                        {
                            "book": t.fund,
                            "units": t.quantity,
                            "costs": {"brokerage": t.commission, "regulatory": t.fee},
                            "settlementAmount": t.net,
                        }
                    ],
                }
                for t in TRADES
            ],
        }
    )


def write_fills() -> bytes:
    def list_fills(t: _Trade) -> list[dict]:
        parts = (100, t.quantity - 100)
        return [{"id": f"E{t.number}{at}", "shares": one, "venue": "XNAS"} for at, one in enumerate(parts)]

    terms = {"tradeDate": "2026-12-14", "settleDate": "2026-12-15", "currency": "USD", "status": "FILLED"}
    orders = [
        {"tradeId": f"T{t.number}", "account": t.fund, "side": "SELL" if t.is_sale else "BUY", "isin": t.isin}
        | {"quantity": t.quantity, "avgPrice": t.price, "commission": t.commission, **terms}
        | {"splits": list_fills(t)}
        for t in TRADES
    ]
    return _write_json({"orders": orders})


def write_accounting() -> bytes:
    def write(t: _Trade) -> str:
        fee = t.fee and t.fee - Decimal("0.003217")
        return f"""<Transaction Type="Equity" Version="1"><UserTranId>U{t.number}</UserTranId>
<RecordAction>InsertUpdate</RecordAction><TranCode>{"sl" if t.is_sale else "by"}</TranCode>
<Portfolio>{t.fund}</Portfolio><Investment>{t.isin}</Investment><LocationAccount>PB-01</LocationAccount>
<Broker>BRKA</Broker><EventDate>12/14/2026</EventDate><SettleDate>12/15/2026</SettleDate>
<Quantity>{t.quantity}</Quantity><Price>{t.price}</Price><PriceDenomination>CALC</PriceDenomination>
<CounterInvestment>USD</CounterInvestment><TotCommission>{t.commission}</TotCommission><SecFee>{fee}</SecFee>
<NetCounterAmount>{t.net}</NetCounterAmount><FXRate>1</FXRate><Strategy>Core</Strategy></Transaction>"""

    return f'<Loader created="2026-12-14T22:00:00">{"".join(map(write, TRADES))}</Loader>'.encode()


LAYOUTS = {
    "fixml.xml": write_fixml,
    "statement.xml": write_statement,
    "allocation-api.json": write_allocation_api,
    "aggregator.json": write_aggregator,
    "events.json": write_events,
    "fills.json": write_fills,
    "accounting.xml": write_accounting,
}
