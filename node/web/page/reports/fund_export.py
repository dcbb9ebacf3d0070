"""The export for reconciliation: a row for each fund of a trade, with both sides' amounts and references."""

from collections.abc import Iterator, Mapping, Sequence
from decimal import Decimal
from typing import Final

from canonical.amounts import LATER_FEE_KINDS, FeeKind, total
from canonical.contracts.facade import account_key
from canonical.fund_amounts import FUND_AMOUNTS
from canonical.message import Role
from canonical.result import TradeStatus
from node.pipeline.clients.permissions import AccessRights
from node.reporting.breaks.base.values import in_percent
from node.reporting.inspection.store_reader import StoreReader
from node.web.api.trade_models import FundDetails
from node.web.api.trades import load_fund_details
from node.web.page.shell.renderer import Translator, in_language
from node.web.page.shell.trade_lists import TradeLine
from node.web.page.shell.workbook import Cell
from node.web.page.trade.fund_figures import field_label, split_fees
from node.web.page.trade.fund_pairs import FundPair, FundSide, list_stepped_out, pair_funds
from node.workflow.audit_trail.guests import describe_guest_side

_FEES: Final = tuple(f"fee {kind}" for kind in FeeKind if kind not in LATER_FEE_KINDS)
_LATER_FEES: Final = tuple(f"fee {kind}" for kind in FeeKind if kind in LATER_FEE_KINDS)  # appended
_OF_SIDE: Final = (
    *("quantity", "price", "percent_price", "currency", "factor", "days_accrued", "amount_currency"),
    *FUND_AMOUNTS,
    *("settlement_currency", "settlement_amount", "rate_pair", "exchange_rate"),
)
_TEXTS: Final = ("currency", "amount_currency", "settlement_currency", "rate_pair")


def list_columns(say: Translator) -> list[str]:
    """Return the header: the trade, the fund, each side's figures and fees by kind, and the agreed ones."""
    figures = [say(f"export_{name}") for name in _OF_SIDE]
    fees = [in_language(field_label(name), say.language) for name in _FEES]
    later = [in_language(field_label(name), say.language) for name in _LATER_FEES]
    sides = ("export_yours", "export_theirs")
    return [
        *say.texts["export_columns"].split("|"),
        *(say(side, name=name) for names in (figures, fees) for side in sides for name in names),
        *(say("export_agreed", name=name) for name in (*figures, *fees)),
        *(say(side, name=name) for side in (*sides, "export_agreed") for name in later),
        say("export_settlement_state"),
        say("guests_side"),
    ]


def build_fund_rows(
    store: StoreReader, rights: AccessRights, lines: Sequence[TradeLine], say: Translator
) -> list[list[Cell]]:
    """Build the rows of some trades. A trade without funds has one row, with its block's figures."""
    rows = list[list[Cell]]()
    for line in lines:
        origin = describe_guest_side(store, rights, line.id, say.language)
        rows += (
            [*row, origin] for row in _rows(load_fund_details(store, rights, line.id), rights, line, say)
        )
    return rows


def _rows(
    shown: FundDetails | None, rights: AccessRights, line: TradeLine, say: Translator
) -> Iterator[list[Cell]]:
    pairs = [FundPair("", None, FundSide({}), FundSide({}))]
    if shown is not None:
        reader = Role.BROKER if rights.institution == shown.broker else Role.INVESTOR
        pairs = pair_funds(shown, reader)
    stepped_out = list_stepped_out(shown)
    is_cancelled = shown is not None and shown.status is TradeStatus.CANCELLED
    for pair in pairs:
        both = [_figures(side.values, is_bond=line.is_bond) for side in (pair.yours, pair.theirs)]
        nets, currencies = ([one.get(name) for one in both] for name in ("net", "amount_currency"))
        amounts = [net for net in nets if isinstance(net, Decimal)]
        is_comparable = len(amounts) == len(both) and currencies[0] == currencies[1]
        state, agreed = pair.state, _figures(pair.agreed, is_bond=line.is_bond)
        status = state and ("stepped_out" if account_key(state.account) in stepped_out else state.status)
        yield [
            line.trade_date,
            line.settlement_date,
            say(f"value_{line.side}"),
            line.japan_code,
            line.isin,
            line.security_in(say.language),
            line.counterparty,
            say(line.state),
            pair.account,
            say(f"export_fund_{status}") if status else "",
            line.ours[0] if line.ours else "",
            line.theirs[0] if line.theirs else "",
            pair.yours.reference,
            pair.theirs.reference,
            " ".join(pair.yours.messages or line.ours),
            " ".join(pair.theirs.messages or line.theirs),
            line.id,
            state.uti if state is not None else "",
            total((amounts[0], amounts[1].copy_negate())) if is_comparable else None,
            say("export_withheld") if pair.theirs.is_withheld and not is_cancelled else "",
            *(one.get(name) for names in (_OF_SIDE, _FEES) for one in both for name in names),
            *(agreed.get(name) for name in (*_OF_SIDE, *_FEES)),
            *(one.get(name) for one in (*both, agreed) for name in _LATER_FEES),
            say(f"outcome_{line.settlement}") if line.settlement else "",
        ]


def _figures(values: Mapping[str, str], *, is_bond: bool) -> dict[str, Cell]:
    """Convert one side's values, which are texts as the matching compares them, into typed cells."""
    texts = {name: text for name, text in values.items() if name in _OF_SIDE and name != "fees" and text}
    fees = {
        name: Decimal(text.partition(" ")[0]) for name, text in split_fees(values.get("fees", "")).items()
    }
    if rate := texts.get("exchange_rate"):
        texts["rate_pair"], texts["exchange_rate"] = rate.split()
    if is_bond and "price" in texts:
        texts["percent_price"] = in_percent(texts["price"])
    if stated := [texts[name] for name in FUND_AMOUNTS if name in texts]:  # one names a currency of its own
        named = (text.partition(" ")[2] for text in stated)
        texts["amount_currency"] = next(filter(None, named), texts.get("currency", ""))
    if "net" in texts and "settlement_currency" not in values:
        texts |= {"settlement_currency": texts["amount_currency"], "settlement_amount": texts["net"]}
    found: dict[str, Cell] = {
        name: text if name in _TEXTS else Decimal(text.partition(" ")[0]) for name, text in texts.items()
    }
    return {**found, **fees, **({"fees": total(fees.values())} if "fees" in values else {})}
