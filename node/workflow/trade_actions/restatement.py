"""Rewrite a party's own messages so that they carry the counterparty's figures.

Pure. Messages that were submitted together stay together. A fund that the counterparty lacks is dropped, an
extra one is added, and agreed funds stay as they are.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from itertools import chain
from typing import Any

from pydantic import ValidationError

from canonical.contracts.facade import account_key
from canonical.identifiers import LinkKind
from canonical.message import (
    AllocationInstruction,
    Cancellation,
    Confirmation,
    ExecutionNotice,
    InvestorCalculation,
    Message,
)
from canonical.settlement.agreed import other_currency, without_cash
from canonical.settlement.annotations import list_parts
from canonical.settlement.conditions import adopt_conditions
from canonical.trade import Allocation, BlockFigures, BondTerms, FundFigures, OrderFormat, Settlement, Terms

UNNAMED = "-"

Group = tuple[Message, ...]
Parts = Mapping[str, Sequence[FundFigures]]
Calculated = Confirmation | InvestorCalculation
Stating = ExecutionNotice | AllocationInstruction | Confirmation | InvestorCalculation


def figures_by_account(messages: Iterable[Message], without: AbstractSet[str] = frozenset()) -> Parts:
    """Collect the fund figures of messages by account key, skipping the accounts in `without`."""
    found: dict[str, list[FundFigures]] = defaultdict(list)
    for message in messages:
        for fund in message.funds if isinstance(message, Calculated) else ():
            if account_key(fund.account) not in without:
                found[account_key(fund.account)].append(fund)
    return found


def last_block(messages: Iterable[Message]) -> BlockFigures | None:
    """Return the last block figures that the messages state, if any."""
    found = [one.block for one in messages if isinstance(one, Stating) and one.block is not None]
    return found[-1] if found else None


def restate_messages(
    own_groups: Sequence[Group],
    their_messages: Sequence[Message],
    matched: AbstractSet[str],
    *,
    with_block: bool,
) -> Iterator[Group]:
    """Yield replacements with the counterparty's figures. with_block: adopt its block and terms too."""
    taking = _Restater(own_groups, their_messages, matched, with_block=with_block)
    for together in own_groups:
        if any(taking.changes(message) for message in together):
            yield tuple(map(taking.instead, together))
    yield from taking.beside


def adopt_figures(
    own_groups: Sequence[Group], source: Confirmation, *, with_block: bool
) -> tuple[Group, ...]:
    """Return all of a party's messages with another message's figures, under their own references."""
    taking = _Restater(own_groups, [source], frozenset(), with_block=with_block)
    return tuple(tuple(map(taking.adopt, together)) for together in own_groups)


def build_confirmation(own_groups: Sequence[Group], their_messages: Sequence[Message]) -> Group:
    """Build a broker's confirmation from the investor's figures, plus an execution notice if needed."""
    own = [one for together in own_groups for one in together if isinstance(one, ExecutionNotice)]
    theirs = [one for one in their_messages if isinstance(one, InvestorCalculation)]
    block = last_block(their_messages)
    if not theirs:
        return ()
    like = own[-1] if own else theirs[-1]
    both: dict[str, Any] = {
        "reference": UNNAMED,
        "broker": like.broker,
        "investor": like.investor,
        "terms": _with_bond(like.terms, theirs[-1].terms.bond),
    }
    links = tuple(link for link in like.links if link.kind not in (LinkKind.BROKER_BLOCK, LinkKind.EXECUTION))
    funds = tuple(_nameless(fund) for one in theirs for fund in one.funds)
    try:
        figures = Confirmation(**both, links=links, funds=funds)
        if own:
            return (figures,)
        return (ExecutionNotice(**both, links=links, block=block), figures) if block is not None else ()
    except ValidationError:  # duplicate account, which is allowed across messages
        return ()


class _Restater:
    """Copies the counterparty's figures into own messages. beside: new messages for extra funds."""

    def __init__(
        self,
        own_groups: Sequence[Group],
        their_messages: Sequence[Message],
        matched: AbstractSet[str],
        *,
        with_block: bool,
    ) -> None:
        statements = [message for message in their_messages if isinstance(message, Stating)]
        self._terms = statements[-1].terms if with_block and statements else None
        self._bond = _find_bond_terms(statements)
        self._block = last_block(their_messages) if with_block else None
        self._theirs, self._matched = figures_by_account(their_messages, matched), matched
        self._formats = _list_order_formats(statements)
        self._has_one_format = len(set(self._formats.values())) <= 1

        # A fund in several of our messages gets all of their parts in the first, so that none counts twice.
        own = [message for message in chain.from_iterable(own_groups) if isinstance(message, Calculated)]
        self._first = _find_first_references(own)

        # The funds that only they have go into our first message with a block.
        extra = (parts for key, parts in self._theirs.items() if key not in self._first)
        self._more = tuple(map(_nameless, chain.from_iterable(extra)))
        self._takes_more = next((message.reference for message in own if message.block is not None), None)

        # If none has a block, each such fund gets a message of its own.
        self.beside: tuple[Group, ...] = ()
        if self._more and own and self._takes_more is None:
            self.beside = self._build_extra_messages(own[-1])

    def _build_extra_messages(self, model: Calculated) -> tuple[Group, ...]:
        """Build a new message like `model` for each fund that only the counterparty has."""
        terms = self._terms or _with_bond(model.terms, self._bond)
        new = {"reference": UNNAMED, "replaces": None, "terms": terms}
        return tuple((model.model_copy(update={**new, "funds": (fund,)}),) for fund in self._more)

    def changes(self, message: Message) -> bool:
        """Return whether a message needs replacing."""
        return self.adopt(message) != message

    def instead(self, message: Message) -> Message:
        """Return a message's replacement, or its cancellation if no fund is left."""
        taken = self.adopt(message)
        if isinstance(taken, Calculated) and not taken.funds:
            return Cancellation(
                reference=UNNAMED,
                broker=message.broker,
                investor=message.investor,
                cancels=message.reference,
            )
        return taken.model_copy(update={"reference": UNNAMED, "replaces": message.reference})

    def adopt(self, message: Message) -> Message:
        """Return a message with the counterparty's figures."""
        if not isinstance(message, Stating):
            return message
        changes: dict[str, object] = {}
        if self._terms is not None:
            changes["terms"] = _terms(message.terms, self._terms)
        if self._block is not None and message.block is not None:
            changes["block"] = _block(message.block, self._block)
        if isinstance(message, Calculated):
            changes["funds"] = tuple(self._funds(message))
        elif isinstance(message, AllocationInstruction):
            changes["allocations"] = tuple(self._allocations(message))
        taken = message.model_copy(update=changes)
        own, theirs = ((one and one.factor) for one in (message.terms.bond, self._bond))
        if taken != message or (own and theirs and own != theirs):  # their figures rest on their bond terms
            return taken.model_copy(update={"terms": _with_bond(taken.terms, self._bond)})
        return taken

    def _funds(self, message: Calculated) -> Iterator[FundFigures]:
        """Yield the counterparty's figures with the party's own accounts, references and settlement."""
        restated = set[str]()
        for fund in message.funds:
            key = account_key(fund.account)
            if key in self._matched:
                yield fund
            elif key not in restated and self._first[key] == message.reference:
                restated.add(key)
                for number, part in enumerate(self._theirs.get(key, ())):
                    own = {
                        "account": fund.account,
                        "settlement": _own_details(fund, part),
                        "order_format": self._order_format(fund, part),
                    }
                    yield part.model_copy(update={**own, "reference": None if number else fund.reference})
        if message.reference == self._takes_more:
            yield from self._more

    def _order_format(self, own: Allocation | FundFigures, theirs: FundFigures) -> OrderFormat | None:
        """Return their order format of a fund, else ours. If both state only a block's, the terms have it."""
        if own.order_format is None and self._has_one_format:
            return theirs.order_format
        return theirs.order_format or self._formats[account_key(theirs.account)] or own.order_format

    def _allocations(self, message: AllocationInstruction) -> Iterator[Allocation]:
        restated = set[str]()
        for part in message.allocations:
            key = account_key(part.account)
            if key in self._matched or not self._theirs:
                yield part
            elif key not in restated:
                restated.add(key)
                for number, fund in enumerate(self._theirs.get(key, ())):
                    taken = _allocated(part, fund, is_first=not number)
                    yield taken.model_copy(update={"order_format": self._order_format(part, fund)})
        for key, funds in self._theirs.items():
            if key not in restated:
                yield from (
                    Allocation(
                        account=one.account,
                        quantity=one.quantity,
                        settlement_currency=other_currency(one),
                        order_format=one.order_format,
                    )
                    for one in funds
                )


def _find_bond_terms(statements: Sequence[Stating]) -> BondTerms | None:
    """Return the bond terms on which a side's latest amounts rest, or else those of its last statement."""
    if not statements:
        return None
    with_amounts = [message for message in statements if isinstance(message, Calculated)]
    return (with_amounts or statements)[-1].terms.bond


def _list_order_formats(statements: Sequence[Stating]) -> dict[str, OrderFormat | None]:
    """Return each fund's order format, by account key. A fund without its own has its message's."""
    return {
        account_key(fund.account): fund.order_format or message.terms.order_format
        for message in statements
        for fund in list_parts(message)
    }


def _find_first_references(messages: Sequence[Calculated]) -> dict[str, str]:
    """Return the reference of the first message that has each fund, by account key."""
    references = dict[str, str]()
    for message in messages:
        for fund in message.funds:
            references.setdefault(account_key(fund.account), message.reference)
    return references


def _allocated(part: Allocation, fund: FundFigures, *, is_first: bool) -> Allocation:
    changes: dict[str, object] = {
        "quantity": fund.quantity,
        "settlement": _own_details(part, fund),
        "settlement_currency": other_currency(fund),
        "step_out": fund.step_out,
    }
    if part.price is not None:
        changes["price"] = fund.price
    if not is_first:
        changes["reference"] = None
    return part.model_copy(update=changes)


def _own_details(own: Allocation | FundFigures, theirs: FundFigures) -> Settlement | None:
    """Return our settlement details for their figures. Our cash account may be for another currency."""
    details = adopt_conditions(own.settlement, theirs.settlement.conditions if theirs.settlement else None)
    return (
        details if details is None or other_currency(own) == other_currency(theirs) else without_cash(details)
    )


def _with_bond(terms: Terms, theirs: BondTerms | None) -> Terms:
    """Return our terms with the counterparty's factor and days accrued, if it states a bond."""
    if theirs is None:
        return terms
    own = terms.bond or BondTerms()
    days = own.days_accrued if theirs.days_accrued is None else theirs.days_accrued
    return terms.model_copy(update={"bond": BondTerms(factor=theirs.factor or own.factor, days_accrued=days)})


def _nameless(fund: FundFigures) -> FundFigures:
    """Strip the counterparty's own reference and settlement details, but keep what binds both."""
    details = adopt_conditions(None, fund.settlement.conditions if fund.settlement else None)
    return fund.model_copy(update={"reference": None, "settlement": details})


def _terms(own: Terms, theirs: Terms) -> Terms:
    """Return our terms with the counterparty's values, for fields that both sides give."""
    changes: dict[str, object] = {
        "side": theirs.side,
        "trade_date": theirs.trade_date,
        "settlement_date": theirs.settlement_date,
    }
    one, other = own.instrument, theirs.instrument
    is_same = one.isin == other.isin if one.isin and other.isin else one.japan_code == other.japan_code
    if not is_same:
        changes["instrument"] = other
    for name in ("venue", "listing_market", "order_format"):
        if getattr(own, name) is not None and getattr(theirs, name) is not None:
            changes[name] = getattr(theirs, name)
    return own.model_copy(update=changes)


def _block(own: BlockFigures, theirs: BlockFigures) -> BlockFigures:
    """Return our block with the counterparty's figures; gross only if ours had one and it is known."""
    is_same = (own.quantity, own.price.value) == (theirs.quantity, theirs.price.value)
    gross = None if own.gross is None else theirs.gross or (own.gross if is_same else None)
    return own.model_copy(update={"quantity": theirs.quantity, "price": theirs.price, "gross": gross})
