"""Converts terms and figures to the texts in which they are stored, compared and reported, and back.

A decimal has one text, so equal texts are equal figures. An amount is in the price's currency unless it
names another: "100 USD". A name that begins with "_" holds a value that is not compared as text.
"""

from decimal import Decimal
from typing import Final

from canonical.amounts import Charge, Fee, FeeKind, Fees, Money, Price, plain, total
from canonical.conditions import Conditions
from canonical.contracts.matching.engine.storage import Line, Values, account_key, account_of, pack_figures
from canonical.currencies import MINOR_UNITS
from canonical.encoding import canonical_bytes
from canonical.fee_text import parse_fees
from canonical.identifiers import FundAccount
from canonical.trade import (
    Allocation,
    BlockFigures,
    ExchangeRate,
    Figure,
    FundFigures,
    Settlement,
    SettlementAmount,
    Terms,
)

PAID_CURRENCY, PAID_AMOUNT, RATE = "settlement_currency", "settlement_amount", "exchange_rate"
CHAINS, CONDITIONS, STEP_OUT = "_chains", "_conditions", "_step_out"
PRICE_DECIMALS, ORDER_FORMAT = "_price_decimals", "_order_format"
_DISCLOSED, _DERIVED = "_disclosed", "_derived"
_BIC_CHARACTERS: Final = 11

# Stored texts were validated in their messages, so parsing fills in copies instead of validating again.
_CHARGE: Final = Charge(amount=Decimal(0), currency="EUR")
_MONEY: Final = Money(amount=Decimal(0), currency="EUR")
_PRICE: Final = Price(value=Decimal(1), currency="EUR")
_FUND: Final = FundFigures(
    account=FundAccount(code="-"),
    quantity=Decimal(1),
    price=_PRICE,
    commission=_CHARGE,
    consumption_tax=_CHARGE,
    net=_MONEY,
)


def format_terms(terms: Terms) -> Values:
    """Format the stated terms, without those of a bond."""
    stated = {
        "side": terms.side,
        "trade_date": terms.trade_date,
        "settlement_date": terms.settlement_date,
        "isin": terms.instrument.isin,
        "japan_code": terms.instrument.japan_code,
        "venue": terms.venue,
        "listing_market": terms.listing_market,
        "order_format": terms.order_format,
    }
    return {name: str(value) for name, value in stated.items() if value is not None}


def format_block(block: BlockFigures) -> Values:
    """Format a block's figures."""
    currency = block.price.currency
    values = {"quantity": str(block.quantity), "price": str(block.price.value), "currency": currency}
    if block.gross is not None:
        values["gross"] = _format_money(block.gross, currency)
    if block.price.decimals is not None:
        values[PRICE_DECIMALS] = str(block.price.decimals)
    return values


def format_line(part: Allocation | FundFigures) -> Line:
    """Format all that a message states of one fund."""
    values = {"quantity": str(part.quantity)}
    if part.price is not None:
        values["price"], values["currency"] = str(part.price.value), part.price.currency
    if isinstance(part, FundFigures):
        _add_amounts(values, part)
    elif part.settlement_currency is not None:
        values[PAID_CURRENCY] = part.settlement_currency
    if part.settlement is not None:
        values |= format_settlement(part.settlement)
    if part.step_out is not None:
        values[STEP_OUT] = part.step_out.broker or ""
    if part.order_format is not None:
        values[ORDER_FORMAT] = part.order_format.value
    return Line(account_key(part.account), pack_figures(values), part.reference)


def _add_amounts(values: Values, fund: FundFigures) -> None:
    currency = fund.price.currency
    values["commission"] = _format_money(fund.commission, currency)
    values["consumption_tax"] = _format_money(fund.consumption_tax, currency)
    values["fees"] = _format_fees(fund.fees, currency) if fund.fees else ""
    values["accrued"] = _format_money(fund.accrued, currency) if fund.accrued else "0"
    values["net"] = _format_money(fund.net, currency)
    if fund.gross is not None:
        values["gross"] = _format_money(fund.gross, currency)
    if fund.settlement_amount is not None:
        paid, rate = fund.settlement_amount.net, fund.settlement_amount.rate
        values[PAID_CURRENCY], values[PAID_AMOUNT] = paid.currency, f"{paid.amount} {paid.currency}"
        if rate is not None:
            values[RATE] = f"{rate.unit_currency}/{rate.quoted_currency} {rate.value}"
    if fund.disclosed:
        values[_DISCLOSED] = _format_fees(fund.disclosed, currency)
    if fund.derived:
        values[_DERIVED] = " ".join(fund.derived)
    if fund.price.decimals is not None:
        values[PRICE_DECIMALS] = str(fund.price.decimals)


def _format_money(money: Money, currency: str) -> str:
    is_plain = money.currency == currency or not money.amount
    return str(money.amount) if is_plain else f"{money.amount} {money.currency}"


def _format_fees(fees: Fees, currency: str) -> str:
    """Format the total of each kind: "exchange 120, stamp 200"."""
    suffix = "" if fees[0].charge.currency == currency else f" {fees[0].charge.currency}"
    kinds = sorted({fee.kind for fee in fees})
    totals = ((kind, total(fee.charge.amount for fee in fees if fee.kind is kind)) for kind in kinds)
    return ", ".join(f"{kind} {plain(amount)}{suffix}" for kind, amount in totals if amount)


def format_settlement(settlement: Settlement) -> Values:
    """Format the details that rules can name. Chains with more than these, and conditions, are JSON."""
    stated = {"settlement_place": _shorten_bic(settlement.place), "standing_instruction": settlement.standing}
    for role, side in (("broker", settlement.broker), ("investor", settlement.investor)):
        if side is not None:
            stated[f"{role}_agent"] = _shorten_bic(side.agent)
            stated[f"{role}_participant"] = side.participant
            stated[f"{role}_account"] = side.account
            if side.chain or side.account_name or side.cash_agent or side.cash_account:
                stated[CHAINS] = canonical_bytes(settlement, "conditions", "place", "standing").decode()
    if settlement.conditions is not None:
        stated[CONDITIONS] = canonical_bytes(settlement.conditions).decode()
    return {name: value for name, value in stated.items() if value is not None}


def _shorten_bic(bic: str | None) -> str | None:
    """Remove the head office's branch code, which means the same as none (ISO 9362)."""
    return bic.removesuffix("XXX") if bic is not None and len(bic) == _BIC_CHARACTERS else bic


def parse_block(values: Values) -> BlockFigures:
    """Parse a block's figures."""
    amount, _, currency = values.get("gross", "").partition(" ")
    gross = _parse_money(amount, currency or values["currency"]) if amount else None
    return BlockFigures(quantity=Decimal(values["quantity"]), price=parse_price(values), gross=gross)


def parse_price(values: Values) -> Price:
    """Parse the price of a block or a line."""
    decimals = int(values[PRICE_DECIMALS]) if PRICE_DECIMALS in values else None
    return _PRICE.model_copy(
        update={"value": Decimal(values["price"]), "currency": values["currency"], "decimals": decimals}
    )


def fits_derived_price(line: Values, price: str) -> bool:
    """Return whether a line's price was derived from its amount, and another price fits that amount too.

    1,000 yen for 3 shares gives the price 333.3333. The price 333.33 fits: on 3 shares, it differs by less
    than one yen.
    """
    if Figure.PRICE not in line.get(_DERIVED, "").split():
        return False
    units = Decimal(line["quantity"]) * Decimal(line.get("factor", 1))
    gap = abs(Decimal(line["price"]) - Decimal(price)) * units
    return gap.scaleb(MINOR_UNITS[line["currency"]]) < 1


def parse_fund(account: str, values: Values, *, is_bond: bool = False) -> FundFigures:
    """Parse a line with amounts. Accrued interest of zero is kept only for a bond."""
    currency = get_net_currency(values)
    fields: dict[str, object] = {
        "account": account_of(account),
        "quantity": Decimal(values["quantity"]),
        "price": parse_price(values),
        "commission": _parse_money(values["commission"], currency),
        "consumption_tax": _parse_money(values["consumption_tax"], currency),
        "net": _parse_signed(values["net"], currency),
    }
    if "gross" in values:
        fields["gross"] = _parse_money(values["gross"], currency)
    if is_bond or values["accrued"] != "0":
        parse = _parse_signed if values["accrued"].startswith("-") else _parse_money
        fields["accrued"] = parse(values["accrued"], currency)
    if values["fees"]:
        fields["fees"] = _parse_fee_list(values["fees"], currency)
    if values.get(_DISCLOSED):
        fields["disclosed"] = _parse_fee_list(values[_DISCLOSED], currency)
    if _DERIVED in values:
        fields["derived"] = tuple(map(Figure, values[_DERIVED].split()))
    if PAID_AMOUNT in values:
        fields["settlement_amount"] = parse_settlement_amount(values)
    return _FUND.model_copy(update=fields)


def get_net_currency(values: Values) -> str:
    """Return the currency of a line's amounts. A zero names none."""
    if values["net"] != "0":
        return values["net"].partition(" ")[2] or values["currency"]
    amounts = (values.get(name, "") for name in ("gross", "commission", "consumption_tax", "accrued"))
    return next((one.partition(" ")[2] for one in amounts if " " in one), values["currency"])


def _parse_money(text: str, currency: str) -> Charge:
    return _CHARGE.model_copy(update={"amount": Decimal(text.partition(" ")[0]), "currency": currency})


def _parse_signed(text: str, currency: str) -> Money:
    return _MONEY.model_copy(update={"amount": Decimal(text.partition(" ")[0]), "currency": currency})


def _parse_fee_list(text: str, currency: str) -> Fees:
    """Parse and validate fees: the total of a kind may be too large."""
    totals = ((kind, Decimal(amount.partition(" ")[0])) for kind, amount in parse_fees(text).items())
    return tuple(Fee(kind=FeeKind(kind), charge=Money(amount=one, currency=currency)) for kind, one in totals)


def parse_settlement_amount(values: Values) -> SettlementAmount:
    """Parse a line's amount in a second currency, with its rate."""
    rate = None
    if RATE in values:
        unit, quoted, value = values[RATE].replace("/", " ").split()
        rate = ExchangeRate(unit_currency=unit, quoted_currency=quoted, value=Decimal(value))
    return SettlementAmount(net=_parse_signed(*values[PAID_AMOUNT].split()), rate=rate)


def parse_conditions(values: Values) -> Conditions | None:
    """Parse a line's conditions."""
    return Conditions.model_validate_json(values[CONDITIONS]) if CONDITIONS in values else None


def without_internals(values: Values) -> Values:
    """Return the values that are compared, and can be shown, as text."""
    return {name: value for name, value in values.items() if not name.startswith("_")}


def select_amounts(values: Values) -> Values:
    """Return the figures that decide what a line pays. Some formats omit the gross amount."""
    names = ("quantity", "price", "currency", "commission", "consumption_tax", "fees", "accrued", "net")
    return {name: values[name] for name in (*names, PAID_AMOUNT) if name in values}
