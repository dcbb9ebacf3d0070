"""The outline of a trade: the values by which a stopped message is recognised when it is sent again.

An outline is read from canonical values, valid or not. A rejection stores the outlines of its trades in its
echo, so they are replicated, archived and destroyed with the message.
"""

from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import date
from decimal import Decimal, InvalidOperation
from typing import Any, Final

from pydantic import TypeAdapter

from canonical.amounts import total
from canonical.calculation.arithmetic import gross_of
from canonical.currencies import MINOR_UNITS
from canonical.identifiers import LinkKind
from canonical.message import Message
from canonical.rules.rounding import Mode

OUTLINES: Final = "@outlines"
"""The echo key of a rejected message's outlines. Releases before 0.9.0 stored none."""
OUTLINES_MAX: Final = 2_000  # of one rejection; with more, only references or a person end it
_TEXT_CHARACTERS_MAX: Final = 100
_VALUES_MAX: Final = 10
_DIGITS_MAX: Final = 20  # on either side of the decimal point
_ORDERS: Final = (LinkKind.CLIENT_ORDER, LinkKind.BROKER_ORDER)


@dataclass(frozen=True, slots=True)
class OutlinedFund:
    """One fund's part of a trade. key: its own reference."""

    code: str = ""
    quantity: Decimal | None = None
    price: Decimal | None = None
    gross: Decimal | None = None
    net: Decimal | None = None
    key: str = ""


@dataclass(frozen=True, slots=True)
class TradeOutline:
    """The readable values of a message. A value that is missing, unreadable or rejected is empty.

    names: the references under which its sender knows the trade. orders: as "client_order=O1".
    answers: the message that a response is about. changes: the trade that a file's row corrects or cancels.
    disputed: the fields that were rejected, of "settlement_date", "gross" and "net". Their values are kept,
    since another value may be the wrong one. is_part: it states one fund of a block that may have more.
    cells: a digest of a table's rows that have no reference, by which their copy in another file is known.
    rejected_values: the texts that were rejected, such as a mistyped ISIN or an unknown fund code.
    currency, factor: only for showing its value. Releases before 0.10.0 stored neither.
    """

    names: tuple[str, ...] = ()
    kinds: tuple[str, ...] = ()
    counterparty: str = ""
    isin: str = ""
    side: str = ""
    trade_date: date | None = None
    settlement_date: date | None = None
    quantity: Decimal | None = None
    price: Decimal | None = None
    funds: tuple[OutlinedFund, ...] = ()
    orders: tuple[str, ...] = ()
    answers: str = ""
    changes: str = ""
    disputed: tuple[str, ...] = ()
    is_part: bool = False
    cells: str = ""
    rejected_values: tuple[str, ...] = ()
    currency: str = field(default="", compare=False)
    factor: Decimal | None = field(default=None, compare=False)

    @property
    def value(self) -> Decimal | None:
        """Quantity times price, with a bond's factor, if they and the currency are known."""
        if not self.quantity or not self.price or self.currency not in MINOR_UNITS:
            return None
        return gross_of(self.quantity * (self.factor or 1), self.price, MINOR_UNITS[self.currency], Mode.DOWN)

    @property
    def deal(self) -> tuple[str, str, str, str]:
        """ISIN, counterparty, side and trade date."""
        return self.isin, self.counterparty, self.side, str(self.trade_date or "")

    def without_fund_figures(self) -> "TradeOutline":
        """Return the outline with only the codes of its funds."""
        return replace(self, funds=tuple(OutlinedFund(one.code) for one in self.funds))

    def split(self) -> list["TradeOutline"]:
        """Return an outline for each fund."""
        return [
            replace(self, quantity=fund.quantity, price=fund.price or self.price, funds=(fund,), is_part=True)
            for fund in self.funds
        ]


_STORED: Final = TypeAdapter(tuple[TradeOutline, ...])


def echo_outlines(outlines: Sequence[TradeOutline]) -> dict[str, str]:
    """Return the echo that stores a rejection's outlines."""
    kept = tuple(outlines) if len(outlines) <= OUTLINES_MAX else ()
    return {OUTLINES: _STORED.dump_json(kept, exclude_defaults=True).decode()}


def load_outlines(echo: Mapping[str, str]) -> tuple[TradeOutline, ...] | None:
    """Return the outlines in an echo; None if it has no record of them."""
    return _STORED.validate_json(echo[OUTLINES]) if OUTLINES in echo else None


def outline_messages(sender: str, messages: Iterable[Message]) -> TradeOutline:
    """Outline the messages of a valid submission."""
    return read_outline(sender, [message.model_dump(exclude_none=True) for message in messages])


def read_outline(sender: str, documents: Sequence[Mapping[str, Any]]) -> TradeOutline:
    """Outline a submission's messages, given as trees. Any value may be missing or malformed."""
    first = next((document for document in documents if "terms" in document), documents[0])
    funds = _read_funds(documents)
    parties = (_read_text(first, role, "lei") for role in ("broker", "investor"))
    links = (link for document in documents for link in list_entries(document, "links"))
    orders = (
        f"{link['kind']}={_read_text(link, 'value')}"
        for link in links
        if link.get("kind") in _ORDERS and _read_text(link, "value")
    )
    priced = (first.get("block"), *(line for one in documents for line in list_entries(one, "funds")))
    return TradeOutline(
        names=_list_distinct(_read_text(document, "reference") for document in documents),
        kinds=_list_distinct(_read_text(document, "kind") for document in documents),
        counterparty=next((lei for lei in parties if lei != sender), ""),
        isin=_read_text(first, "terms", "instrument", "isin"),
        side=_read_text(first, "terms", "side"),
        trade_date=_read_date(first, "terms", "trade_date"),
        settlement_date=_read_date(first, "terms", "settlement_date"),
        quantity=_read_number(first, "block", "quantity") or add_up(fund.quantity for fund in funds),
        price=_read_number(first, "block", "price", "value") or next((fund.price for fund in funds), None),
        funds=funds,
        orders=_list_distinct(orders),
        answers=_read_text(first, "answers"),
        currency=next(filter(None, (_read_text(one, "price", "currency") for one in priced)), ""),
        factor=_read_number(first, "terms", "bond", "factor"),
    )


def keep_values(values: Iterable[str]) -> tuple[str, ...]:
    """Return the first few rejected values, as an outline stores them."""
    return _list_distinct(map(_read_text, values))[:_VALUES_MAX]


def add_up(numbers: Iterable[Decimal | None]) -> Decimal | None:
    """Return the sum of some numbers; None if there is none, or if any is unknown."""
    listed = list(numbers)
    return total(filter(None, listed)) if listed and None not in listed else None


def list_entries(tree: object, name: str) -> list[dict[str, Any]]:
    """Return the trees in a tree's list, whatever stands in its place."""
    entries = _read(tree, name)
    if not isinstance(entries, list | tuple):
        return []
    return [entry for entry in entries if isinstance(entry, dict)]


def _read_funds(documents: Sequence[Mapping[str, Any]]) -> tuple[OutlinedFund, ...]:
    """Read the funds with amounts, or else the allocations, or else the fund of a response."""
    with_amounts = [line for document in documents for line in list_entries(document, "funds")]
    allocated = [line for document in documents for line in list_entries(document, "allocations")]
    answered = [document for document in documents if document.get("account")]
    lists: tuple[Sequence[Mapping[str, Any]], ...] = (with_amounts, allocated, answered)
    lines = max(lists, key=len)
    return tuple(
        OutlinedFund(
            code=_read_text(line, "account", "code"),
            quantity=_read_number(line, "quantity"),
            price=_read_number(line, "price", "value"),
            gross=_read_number(line, "gross", "amount"),
            net=_read_number(line, "net", "amount"),
            key=_read_text(line, "reference"),
        )
        for line in lines
    )


def _list_distinct(texts: Iterable[str]) -> tuple[str, ...]:
    return tuple(dict.fromkeys(filter(None, texts)))


def _read(tree: object, *path: str) -> object:
    for name in path:
        tree = tree.get(name) if isinstance(tree, dict) else None
    return tree


def _read_text(tree: object, *path: str) -> str:
    value = _read(tree, *path)
    if not isinstance(value, str | int | float | Decimal | date):
        return ""
    return str(value)[:_TEXT_CHARACTERS_MAX].encode(errors="replace").decode()


def _read_date(tree: object, *path: str) -> date | None:
    with suppress(ValueError):
        return date.fromisoformat(_read_text(tree, *path))
    return None


def _read_number(tree: object, *path: str) -> Decimal | None:
    try:
        number = Decimal(_read_text(tree, *path) or 0)
    except InvalidOperation:
        return None
    if not number.is_finite() or number <= 0:
        return None
    return number if max(number.adjusted(), -int(number.as_tuple().exponent)) <= _DIGITS_MAX else None
