"""The shipped layouts for delimited, fixed-width, JSON and XML files, and the canonical layout.

None of them has a price in percent: a bond's price is that of one unit of its face amount.
"""

import json
from decimal import Decimal

from generated_trades import BROKER, MANAGER
from network_setup import BROKER as BROKER_LEI
from network_setup import INVESTOR as MANAGER_LEI
from party_messages import AGENTS, BICS, BROKER_CODE, DEPOSITORY, TRADE_DATE, element, text

ACTIONS = {"new": "new", "correct": "replace", "cancel": "cancel", "accept": "consent", "refuse": "refuse"}
ACTIONS_JA = {"new": "新規", "correct": "訂正", "cancel": "取消", "accept": "同意", "refuse": "不同意"}


def delimited(draft):
    """Write an asset manager's CSV file in CP932, with a row for each fund."""
    said = draft.statement
    block = {
        "取引参照番号": draft.reference,
        "処理区分": ACTIONS_JA[draft.action],
        "元参照番号": draft.earlier,
    }
    block |= {"注文番号": said.given("order", draft.order), "証券会社コード": BROKER_CODE, "ISIN": draft.isin}
    block |= {"売買区分": "買" if said.buys else "売", "約定日": TRADE_DATE.replace("-", "/")}
    block |= {"受渡日": said.settles.replace("-", "/"), "市場": said.given("venue", said.venue)}
    block |= {"合計数量": said.quantity, "平均単価": said.price, "通貨": _currency(said)}
    if "settlement" not in said.absent:
        block |= {"決済場所": DEPOSITORY}
        for firm, role in (("証券会社", BROKER), ("運用会社", MANAGER)):
            block |= dict(zip((f"{firm}決済代理人", f"{firm}保管口座"), AGENTS[role], strict=True))
    rows = [
        block
        | {"ファンドコード": fund.code, "数量": fund.quantity, "単価": said.given("fund_price", said.price)}
        | {"約定代金": fund.gross, "手数料": fund.commission, "消費税": fund.tax, "その他費用": fund.fee}
        | {"受渡金額": fund.net}
        for fund in said.funds[: None if draft.states else 1]
    ]
    lines = [rows[0], *(["" if cell is None else text(cell) for cell in row.values()] for row in rows)]
    return "".join(",".join(line) + "\r\n" for line in lines).encode("cp932")


def fixed_width(draft):
    """Write an asset manager's records of 220 bytes: a header, one for each fund, and a trailer."""
    said = draft.statement
    block = f"D{draft.reference:32}{ {'new': 'N', 'correct': 'R', 'cancel': 'C'}[draft.action] }"
    block += f"{draft.earlier or '':32}{said.given('order', draft.order) or '':16}{BROKER_CODE}{draft.code:5}"
    block += f"{'B' if said.buys else 'S'}{TRADE_DATE}{said.settles}".replace("-", "")
    block += _digits(said.quantity, 11) + _digits(said.price * 10_000, 11)
    details = [
        f"{block}{fund.code:12}{_digits(fund.quantity, 11)}{_digits(fund.gross, 13)}"
        f"{_digits(fund.commission, 11)}{_digits(fund.tax, 11)}{_digits(fund.net, 13)}{_digits(fund.fee, 11)}"
        f"{said.given('venue', said.venue) or ''}"
        for fund in said.funds
    ]
    records = ["H20261120FUNDS", *details, f"T{len(details):08}{_digits(said.total('net'), 15)}"]
    return "".join(f"{record:220}\r\n" for record in records).encode()


def _digits(value, width):
    return " " * width if value is None else f"{int(value):0{width}}"


def own_json(draft):
    """Write an asset manager's JSON document."""
    said = draft.statement
    trade = {"reference": draft.reference, "action": ACTIONS[draft.action], "earlier": draft.earlier}
    trade |= {"broker": BICS[BROKER]}
    if draft.states:
        trade |= {"order": said.given("order", draft.order), "isin": draft.isin, "currency": _currency(said)}
        trade |= {"side": "buy" if said.buys else "sell", "venue": said.given("venue", said.venue)}
        trade |= {"tradeDate": TRADE_DATE, "settlementDate": said.settles}
        trade |= {"quantity": said.quantity, "price": said.price}
        trade["split"] = [
            {"fund": fund.code, "quantity": fund.quantity, "price": said.given("fund_price", said.price)}
            | {name: getattr(fund, name) for name in ("gross", "commission", "tax", "accrued", "net")}
            | {"fees": None if fund.fee is None else [{"kind": "other", "amount": fund.fee}]}
            for fund in said.funds
        ]
    return _json({"trades": [trade]})


def own_xml(draft):
    """Write a broker's XML document."""
    said = draft.statement
    content = [element("Earlier", draft.earlier), element("Client", BICS[MANAGER])]
    if draft.states:
        terms = {"Order": said.given("order", draft.order), "ISIN": draft.isin, "TradeDate": TRADE_DATE}
        terms |= {"Side": "BUY" if said.buys else "SELL", "SettlementDate": said.settles}
        terms |= {"Venue": said.given("venue", said.venue), "Quantity": said.quantity}
        content += [element(*each) for each in terms.items()]
        content += [element("Price", said.price, currency=_currency(said))]
        for fund in said.funds if "amounts" not in said.absent else ():
            names = ("Quantity", "Gross", "Commission", "Tax", "Accrued", "Net")
            figures = (element(name, getattr(fund, name.lower())) for name in names)
            content += [element("Fund", *figures, element("Fee", fund.fee, kind="other"), code=fund.code)]
    return element("Trades/Trade", *content, id=draft.reference, action=ACTIONS[draft.action]).encode()


def canonical(draft):
    """Write a submission in the canonical layout, for either side."""
    said, is_broker = draft.statement, draft.role == BROKER
    head = {"reference": draft.reference, "broker": {"lei": BROKER_LEI}, "investor": {"lei": MANAGER_LEI}}
    if draft.action == "cancel":
        return _json({"messages": [head | {"kind": "cancellation", "cancels": draft.earlier}]})
    if not draft.states:
        kind, word = ("change_response", "agreed") if is_broker else ("affirmation", "affirmed")
        answer = {"kind": kind, "answers": draft.earlier, word: draft.action == "accept"}
        remarks = {"remarks": "not ours" if draft.action == "refuse" else None}
        return _json({"messages": [head | answer | remarks]})
    price = {"value": said.price, "currency": said.currency}
    gross = _money(said, said.given("block_gross", said.total("gross")))
    terms = {"side": "buy" if said.buys else "sell", "instrument": {"isin": draft.isin}}
    terms |= {"trade_date": TRADE_DATE, "settlement_date": said.settles}
    head |= {"terms": terms | {"venue": said.given("venue", said.venue)}, "replaces": draft.earlier}
    head |= {"links": said.given("order", [{"kind": "client_order", "value": draft.order}])}
    head |= {"block": {"quantity": said.quantity, "price": price, "gross": gross}}
    shares = [_share(said, fund) for fund in said.funds]
    block = {"kind": "execution_notice"}
    messages = [head | (block if is_broker else {"kind": "allocation_instruction", "allocations": shares})]
    if "amounts" not in said.absent:
        funds = [_share(said, fund) | {"price": price} | _amounts(said, fund) for fund in said.funds]
        messages += [head | {"kind": "confirmation" if is_broker else "investor_calculation", "funds": funds}]
    return _json({"messages": messages})


def _share(said, fund):
    broker, manager = ({"agent": agent, "account": account} for agent, account in AGENTS.values())
    settlement = said.given("settlement", {"place": DEPOSITORY, "broker": broker, "investor": manager})
    account = {"code": fund.code, "scheme": "proprietary"}
    return {"account": account, "quantity": fund.quantity, "settlement": settlement}


def _amounts(said, fund):
    amounts = {name: _money(said, getattr(fund, name)) for name in ("gross", "commission", "accrued", "net")}
    fees = None if fund.fee is None else [{"kind": "other", "charge": _money(said, fund.fee)}]
    return amounts | {"consumption_tax": _money(said, fund.tax), "fees": fees}


def _money(said, amount):
    return None if amount is None else {"amount": amount, "currency": said.currency}


def _currency(said):
    return said.given("currency", "JPY") if said.currency == "JPY" else said.currency


def _json(document):
    def plain(value):
        if isinstance(value, dict):
            return {name: plain(each) for name, each in value.items() if each is not None}
        if isinstance(value, list):
            return [plain(each) for each in value]
        return text(value) if isinstance(value, Decimal) else value

    return json.dumps(plain(document)).encode()
