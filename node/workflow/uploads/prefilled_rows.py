"""Write the counterparty's version of a trade as rows for Send, where a user changes figures or funds."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from datetime import date
from decimal import Decimal
from itertools import chain

from canonical.amounts import plain, total
from canonical.identifiers import LinkKind
from canonical.message import Message
from canonical.rules import Rules
from canonical.settlement.annotations import list_parts
from canonical.trade import Allocation, FundFigures, Terms
from node.pipeline.clients.permissions import AccessRights
from node.pipeline.tables.base.questions import Questionnaire, Scope
from node.pipeline.tables.columns import meanings
from node.pipeline.tables.columns.column_guess import COUNTERPARTY, CURRENCY, SECURITY
from node.pipeline.tables.columns.layout import TAX_ADDED
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.trade_actions.amounts import recalculate
from node.workflow.trade_actions.bulk import find_own_trade
from node.workflow.trade_actions.party_state import load_party_state
from node.workflow.trade_actions.restatement import Stating, figures_by_account, last_block

_Row = dict[str, str]


def build_prefilled_rows(
    store: StoreReader, rights: AccessRights, name: str, say: Callable[[str], str], day: Callable[[date], str]
) -> list[_Row]:
    """Return a row for each fund, by column meaning; none unless the firm has an open trade of this name.

    A block without funds gives one row with an empty fund. Withheld figures are never used. A bond's price
    is left to the user, as the firm's saved layout decides whether it is a percentage.
    say, day: give a word and a date in the user's language.
    """
    trade = find_own_trade(store, rights, name)
    if trade is None:
        return []
    state = load_party_state(store, rights.institution, trade.id)
    if state is None or state.is_agreed:
        return []
    theirs = _list_statements(state.their_messages)
    if not theirs:
        return []

    own = _list_statements(chain.from_iterable(state.own_groups))
    counterparty = trade.broker if rights.institution == trade.investor else trade.investor
    shared = {
        # A firm that has sent its side keeps its own reference.
        meanings.REFERENCE: (own or theirs)[0].reference,
        meanings.ORDER: _find_only_order(theirs),
        COUNTERPARTY: store.name_of(counterparty),
        **_describe_block(theirs, say, day),
    }
    parts = _list_funds(theirs)
    rows = [shared | _describe_part(part) for part in parts] or [shared]

    # A bond's net amount stays, as a check of the typed price.
    if state.is_bond:
        return [row | {meanings.PRICE: ""} for row in rows]
    # An empty net amount is derived, and so follows the user's changes.
    if all(_has_derivable_net(part, theirs[-1].terms, state.rules) for part in parts):
        return [row | {meanings.NET: ""} for row in rows]
    return rows


def _list_statements(messages: Iterable[Message]) -> list[Stating]:
    return [message for message in messages if isinstance(message, Stating)]


def _find_only_order(statements: Sequence[Stating]) -> str:
    """Return the client's order number; empty if the statements name none, or several."""
    links = chain.from_iterable(message.links for message in statements)
    orders = {link.value for link in links if link.kind is LinkKind.CLIENT_ORDER}
    return orders.pop() if len(orders) == 1 else ""


def _describe_block(
    statements: Sequence[Stating], say: Callable[[str], str], day: Callable[[date], str]
) -> _Row:
    """Return the cells for the latest terms, and for the block's figures if any are stated."""
    terms, block = statements[-1].terms, last_block(statements)
    row = {
        meanings.TRADE_DATE: day(terms.trade_date),
        meanings.SETTLEMENT_DATE: day(terms.settlement_date),
        meanings.SIDE: say(f"value_{terms.side}"),
        SECURITY: terms.instrument.isin or terms.instrument.japan_code or "",
        meanings.FACTOR: plain(terms.bond.factor) if terms.bond and terms.bond.factor else "",
    }
    if block is not None:
        row[meanings.QUANTITY] = plain(block.quantity)
        row[meanings.PRICE] = plain(block.price.value)
        row[CURRENCY] = block.price.currency
    return row


def _list_funds(statements: Sequence[Stating]) -> Sequence[Allocation | FundFigures]:
    """List the funds with amounts; without any, the bare allocations."""
    with_amounts = list(chain.from_iterable(figures_by_account(statements).values()))
    return with_amounts or list(chain.from_iterable(map(list_parts, statements)))


def _has_derivable_net(part: Allocation | FundFigures, terms: Terms, rules: Rules) -> bool:
    """Tell whether a row's other cells give its net amount, so that the user need not work out a new one.

    They do not if the price is a rounded average. An amount in another currency would not follow either.
    """
    if isinstance(part, Allocation) or part.commission is None or part.settlement_amount is not None:
        return False
    return recalculate(part, part, {"quantity"}, terms, rules).net == part.net


def answer_own_columns(form: Questionnaire, say: Callable[[str], str]) -> dict[str, str]:
    """Answer what prefilled rows settle: their headings' meanings, and that tax is stated apart.

    A heading that the user has changed or added is still asked about.
    """
    by_heading = {say(meanings.label_of(one)): one for one in meanings.MEANINGS}
    columns = [one for one in form.open if one.scope is Scope.COLUMN]
    if any(one.subject not in by_heading for one in columns):
        return {}
    taxes = {one.key: TAX_ADDED for one in form.open if (one.topic, one.proposed) == ("tax", TAX_ADDED)}
    return {one.key: by_heading[one.subject] for one in columns} | taxes


def _describe_part(part: Allocation | FundFigures) -> _Row:
    row = {meanings.ACCOUNT: part.account.code, meanings.QUANTITY: plain(part.quantity)}
    if part.price is not None:
        row |= {meanings.PRICE: plain(part.price.value), CURRENCY: part.price.currency}
    if isinstance(part, Allocation):
        return row | {meanings.SETTLEMENT_CURRENCY: part.settlement_currency or ""}
    paid = part.settlement_amount.net if part.settlement_amount else None
    amounts = {
        meanings.COMMISSION: part.commission,
        meanings.TAX: part.consumption_tax,
        meanings.ACCRUED: part.accrued,
        meanings.NET: part.net,
        meanings.SETTLEMENT_AMOUNT: paid,
    }
    row |= {meaning: plain(one.amount) for meaning, one in amounts.items() if one is not None}
    fees, columns = defaultdict[str, list[Decimal]](list), {kind: one for one, kind in meanings.FEES.items()}
    for fee in part.fees:
        fees[columns.get(fee.kind.value, columns["other"])].append(fee.charge.amount)
    row |= {meaning: plain(total(every)) for meaning, every in fees.items()}
    return row | {meanings.SETTLEMENT_CURRENCY: paid.currency if paid else ""}
