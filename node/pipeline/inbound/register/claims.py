"""What a message says about names, and the terms by which it can be told from its namesakes."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from enum import StrEnum, auto
from typing import Any, Final

from canonical.identifiers import LinkKind
from canonical.message import Kind, Message, Role
from node.consortium.network.network_file import Institution
from node.pipeline.history.dated_names import remove_date
from node.pipeline.history.trade_outline import OutlinedFund, TradeOutline, list_entries, read_outline
from node.pipeline.tables.changes.trade_figures import TradeFigures

BLOCK_LINKS: Final = (LinkKind.INVESTOR_BLOCK, LinkKind.BROKER_BLOCK, LinkKind.COMMON)
"""The links that name one trade. Matching tells recurring order and execution numbers apart by itself."""
OWN_BLOCK: Final = {Role.BROKER: LinkKind.BROKER_BLOCK, Role.INVESTOR: LinkKind.INVESTOR_BLOCK}
_STATEMENTS: Final = frozenset(
    (Kind.EXECUTION_NOTICE, Kind.ALLOCATION_INSTRUCTION, Kind.CONFIRMATION, Kind.INVESTOR_CALCULATION)
)


class Term(StrEnum):
    """A respect, other than a date, in which two statements of a trade can differ."""

    COUNTERPARTY = auto()
    SECURITY = auto()
    SIDE = auto()
    ORDER = auto()
    BLOCK = auto()
    FUNDS = auto()
    QUANTITY = auto()
    PRICE = auto()


DEAL: Final = frozenset((Term.COUNTERPARTY, Term.SECURITY, Term.SIDE))


@dataclass(frozen=True, slots=True)
class Claim:
    """The names and terms of a message. A value that it lacks, or that is unreadable, is empty.

    own: its references, its own first and then its funds'. changed: those that it replaces or cancels.
    answered: the counterparty's that it responds to. links: its `BLOCK_LINKS`.
    reader: the role of the firm for which it is read.
    is_table: it is a table's rows. restates: their number means the same trade although no mark says so.
    has_versions: as an amendment, it may have the reference that it replaces.
    """

    trade: TradeOutline
    own: tuple[str, ...] = ()
    changed: tuple[str, ...] = ()
    answered: tuple[str, ...] = ()
    links: tuple[tuple[LinkKind, str], ...] = ()
    reader: Role = Role.INVESTOR
    is_acceptance: bool = False
    is_table: bool = False
    restates: bool = False
    has_versions: bool = False

    @property
    def is_statement(self) -> bool:
        """Whether the message states a trade, as a new one or as a replacement."""
        return not _STATEMENTS.isdisjoint(self.trade.kinds)

    @property
    def is_cancellation(self) -> bool:
        """Whether the message only cancels."""
        return self.trade.kinds == (Kind.CANCELLATION,)


def read_messages(reader: Institution, messages: Sequence[Message]) -> Claim:
    """Read the claim of a valid submission."""
    return read_documents(reader, [one.model_dump(exclude_none=True) for one in messages])


def read_documents(reader: Institution, documents: Sequence[Mapping[str, Any]]) -> Claim:
    """Read the claim of messages that are given as trees. Any value may be missing or malformed."""
    lines = [
        line for one in documents for name in ("allocations", "funds") for line in list_entries(one, name)
    ]
    links = (
        (kind, value)
        for one in documents
        for link in list_entries(one, "links")
        for kind in BLOCK_LINKS
        if link.get("kind") == kind and isinstance(value := link.get("value"), str)
    )
    verdicts = [one[name] for one in documents for name in ("agreed", "affirmed") if name in one]
    return Claim(
        read_outline(reader.lei, documents),
        own=_list_texts([*documents, *lines], "reference"),
        changed=_list_texts(documents, "cancels", "replaces"),
        answered=_list_texts(documents, "answers"),
        links=tuple(dict.fromkeys(links)),
        reader=reader.role,
        is_acceptance=bool(verdicts) and all(one is True for one in verdicts),
    )


def with_figures(claim: Claim, figures: TradeFigures) -> Claim:
    """Give a table's cancellation the terms that its rows repeat."""
    trade = replace(
        claim.trade,
        isin=figures.isin,
        side=figures.side,
        trade_date=figures.trade_date,
        settlement_date=figures.settlement_date,
        quantity=figures.quantity or None,
        price=figures.price or None,
        funds=tuple(OutlinedFund(code, one.quantity or None) for code, one in figures.funds.items()),
        orders=(f"{LinkKind.CLIENT_ORDER}={figures.order}",) if figures.order else (),
    )
    return replace(claim, trade=trade)


def with_links(claim: Claim, links: Sequence[tuple[LinkKind, str]]) -> Claim:
    """Add the order and block numbers that a message states only so that its trade can be found."""
    orders = (f"{kind}={value}" for kind, value in links if kind not in BLOCK_LINKS)
    trade = replace(claim.trade, orders=(*claim.trade.orders, *orders))
    return replace(claim, trade=trade, links=(*claim.links, *(one for one in links if one[0] in BLOCK_LINKS)))


def list_differences(one: Claim, other: Claim) -> frozenset[Term]:
    """List the terms that both state, and that differ. One may have only some of the other's funds."""
    ours, theirs = one.trade, other.trade
    pairs = {
        Term.COUNTERPARTY: (ours.counterparty, theirs.counterparty),
        Term.SECURITY: (ours.isin, theirs.isin),
        Term.SIDE: (ours.side, theirs.side),
        Term.PRICE: _pair_prices(ours, theirs),
    }
    found = {term for term, (own, their) in pairs.items() if own and their and own != their}
    if _contradict(_group_orders(ours), _group_orders(theirs)):
        found.add(Term.ORDER)
    if _contradict(_group_links(one), _group_links(other)):
        found.add(Term.BLOCK)
    return frozenset((*found, *_compare_funds(ours, theirs)))


def has_same_amounts(one: Claim, other: Claim) -> bool:
    """Return whether each net amount of a message is one of the other's, and no term differs."""
    nets = [{fund.net for fund in each.trade.funds} for each in (one, other)]
    return nets[0] <= nets[1] and not list_differences(one, other)


def _list_texts(trees: Sequence[Mapping[str, Any]], *names: str) -> tuple[str, ...]:
    values = (tree.get(name) for tree in trees for name in names)
    return tuple(dict.fromkeys(value for value in values if value and isinstance(value, str)))


def _pair_prices(ours: TradeOutline, theirs: TradeOutline) -> tuple[object, object]:
    """Return two prices to compare. A message about one fund has that fund's, and not the block's average."""
    return (
        (None, None) if any(ours.price == one.price for one in theirs.funds) else (ours.price, theirs.price)
    )


def _group_orders(trade: TradeOutline) -> list[tuple[str, str]]:
    return [(kind, value) for kind, _, value in (one.partition("=") for one in trade.orders)]


def _group_links(claim: Claim) -> list[tuple[str, str]]:
    """List the links that last. One to the counterparty's block changes with each of its replacements."""
    lasting = (OWN_BLOCK[claim.reader], LinkKind.COMMON)
    return [(kind, remove_date(value)) for kind, value in claim.links if kind in lasting]


def _contradict(ours: Sequence[tuple[str, str]], theirs: Sequence[tuple[str, str]]) -> bool:
    """Return whether both have numbers of some kind, and share none of those."""
    shared = {kind for kind, _ in set(ours).intersection(theirs)}
    return bool({kind for kind, _ in ours} & {kind for kind, _ in theirs} - shared)


def _compare_funds(ours: TradeOutline, theirs: TradeOutline) -> Iterator[Term]:
    own, their = ({(one.code, one.quantity) for one in each.funds if one.code} for each in (ours, theirs))
    if not (own and their):
        sizes = {theirs.quantity, *(one.quantity for one in theirs.funds)}
        if ours.quantity and theirs.quantity and ours.quantity not in sizes:
            yield Term.QUANTITY
        return
    if not {code for code, _ in own} <= {code for code, _ in their}:
        yield Term.FUNDS
    if not {size for _, size in own if size} <= {size for _, size in their}:
        yield Term.QUANTITY
