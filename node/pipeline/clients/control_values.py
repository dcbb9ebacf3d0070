"""Read the values of a valid message that have no canonical field, but must fit other messages.

They stay at the sender's node, in the message's echo. node.pipeline.inbound.steps.citations compares them
with the messages that they name, and node.pipeline.contracts.lone_amounts with the counterparty's figures.
node.pipeline.settlement.checks.order_budget adds up an order's trades.
"""

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import date
from decimal import Decimal
from typing import Final

from pydantic import BaseModel

from adapters.format import NativeMessage
from adapters.mapping.base.paths import Tree
from adapters.mapping.mapping import MappingResult, read_reference
from adapters.mapping.reader.multipart import read_parts
from adapters.mapping.rules.rules import MappingFile
from canonical.amounts import total
from canonical.as_stated import CommissionBasis
from canonical.message import AllocationInstruction, AllocationResponse, BlockResponse, Cancellation, Message
from canonical.trade import Side
from node.pipeline.terms.as_stated import read_commissions
from node.pipeline.terms.code_lookup import MasterDataIndex
from node.pipeline.terms.lone_differences import LoneCommission
from node.pipeline.terms.partial_amounts import LONE_NETS, read_lone_commission
from node.pipeline.terms.security_lookup import get_currency
from node.pipeline.terms.stated_codes import list_stated_codes

CONTROL: Final = "@control"
"""The echo key of a message's `ControlValues`."""
RELATED: Final = "@related"
"""The canonical place, in a mapping, of a reference that may or may not name the same trade's message."""
_QUANTITY: Final = re.compile(r"[0-9]{1,18}(\.[0-9]{0,18})?")
_REFUSALS: Final = "refusals"
_FUND_LISTS: Final = ("allocations", "funds")
_PLACES: Final = ("venue", "listing_market", "market_country")


class ControlValues(BaseModel, frozen=True):
    """The values that a message states beside its canonical fields.

    cited: a new message's values in the place where a correction names its original. related: see RELATED.
    isin, side, trade_date, currency, places: as a cancellation repeats them. places: by the name in `Terms`.
    repeated: the number of funds that a cancellation repeats, and their quantity, if its block has no more.
    unknown_security: the code in a bust, if it identifies no security.
    nets: an allocation's lone net amounts, by fund. quantities: those to which a table's nets belong.
    order_size: the quantity of the order that an allocation books.
    commissions: by fund, those of an allocation without full amounts.
    listed: the accounts that an acceptance lists. criticised: those of them with a reason.
    """

    cited: tuple[str, ...] = ()
    related: tuple[str, ...] = ()
    isin: str | None = None
    side: Side | None = None
    trade_date: date | None = None
    currency: str = ""
    places: dict[str, str] = {}
    repeated: tuple[int, Decimal] | None = None
    unknown_security: str = ""
    nets: dict[str, tuple[Decimal, str]] = {}
    quantities: dict[str, Decimal] = {}
    commissions: dict[str, LoneCommission] = {}
    order_size: Decimal | None = None
    listed: tuple[str, ...] = ()
    criticised: tuple[str, ...] = ()


_NONE: Final = ControlValues()


def load_control_values(echo: Mapping[str, str]) -> ControlValues:
    """Read what `echo_control_values` has written."""
    return ControlValues.model_validate_json(echo[CONTROL]) if CONTROL in echo else _NONE


def echo_control_values(
    directory: MasterDataIndex,
    mapping: MappingFile,
    parts: Sequence[NativeMessage],
    mapped: MappingResult,
    messages: Sequence[Message],
    order_size: str,
) -> dict[str, str]:
    """Return the echo of a valid message's control values; empty if it has none. order_size: as stated."""
    first, values = messages[0], _NONE
    if isinstance(first, Cancellation):
        values = _read_repeated_terms(directory, mapped)
        values = values.model_copy(update={"repeated": _read_repeated_funds(mapping, parts, mapped.document)})
        if mapping.cumulative and not values.isin and (codes := list_stated_codes(mapping, parts)):
            values = values.model_copy(update={"unknown_security": codes[0].code[:64]})
    elif isinstance(first, AllocationResponse | BlockResponse) and first.agreed:
        values = _read_listed_accounts(mapping, parts)
    elif hasattr(first, "terms"):
        values = _read_statement(mapping, parts, mapped.document, first)
        if _QUANTITY.fullmatch(order_size) and Decimal(order_size):  # zero is a filler
            values = values.model_copy(update={"order_size": Decimal(order_size)})
    return {} if values == _NONE else {CONTROL: values.model_dump_json(exclude_defaults=True)}


def echo_lone_nets(funds: Sequence[tuple[str, Decimal, Tree | None]]) -> dict[str, str]:
    """Return the echo of a table's net amounts that are not sent. funds: each row's code, quantity and net.

    A row with a key may later be joined by further rows of its fund, so the quantities are kept too.
    """
    nets = dict(_add_nets((code, net) for code, _, net in funds))
    quantities = {code: total(one for own, one, _ in funds if own == code) for code in nets}
    values = ControlValues(nets=nets, quantities=quantities)
    return {CONTROL: values.model_dump_json(exclude_defaults=True)} if nets else {}


def _read_repeated_terms(directory: MasterDataIndex, mapped: MappingResult) -> ControlValues:
    terms = mapped.document.get("terms", {})
    side = terms.get("side")
    return ControlValues(
        isin=directory.find_isin(terms) or None,
        side=side if side in list(Side) else None,
        trade_date=mapped.trade_date,
        currency=get_currency(mapped.document),
        places={name: terms[name] for name in _PLACES if terms.get(name)},
    )


def _read_repeated_funds(
    mapping: MappingFile, parts: Sequence[NativeMessage], document: Tree
) -> tuple[int, Decimal] | None:
    """Read a cancellation's funds by the rules for those of a trade."""
    read = read_parts(mapping, parts, {}, set(_FUND_LISTS)).document
    funds = next(filter(None, map(read.get, _FUND_LISTS)), ())
    quantity = total(one.get("quantity", Decimal(0)) for one in funds)
    # Beside the quantity of the whole block, one fund may only fill the fields that a layout requires.
    if not quantity or document.get("block", {}).get("quantity", quantity) != quantity:
        return None
    return len({one.get("account", {}).get("code") for one in funds}), quantity


def _read_listed_accounts(mapping: MappingFile, parts: Sequence[NativeMessage]) -> ControlValues:
    """Read an acceptance's accounts by the rules for those of a rejection."""
    if not any(group.to == _REFUSALS and group.get_entries(parts[0].fields) for group in mapping.group):
        return _NONE
    reasons = dict[str, bool]()
    for entry in read_parts(mapping, parts, {}, {_REFUSALS}).document.get(_REFUSALS, ()):
        for account in (*entry.get("refused_accounts", ()), entry.get("account", {})):
            if code := account.get("code"):
                reasons[code] = reasons.get(code) or bool(entry.get("remarks"))
    return ControlValues(listed=tuple(reasons), criticised=tuple(code for code in reasons if reasons[code]))


def _read_statement(
    mapping: MappingFile, parts: Sequence[NativeMessage], document: Tree, first: Message
) -> ControlValues:
    cited, related = tuple[str, ...](), tuple[str, ...]()
    # A cumulative report replaces its order's notice, whatever it cites.
    if first.replaces is None and not mapping.cumulative:
        # In FIX 4.2, the same field links a broker's figures to the asset manager's allocation.
        used = {first.reference, *(link.value for link in first.links)}
        cited = tuple(one for one in _list_references(mapping, parts, "replaces") if one not in used)
        related = tuple(one for one in _list_references(mapping, parts, RELATED) if one != first.reference)
    codes = (one.account.code for one in getattr(first, "allocations", ()))
    nets = dict(_add_nets(zip(codes, document.get(LONE_NETS, ()), strict=False)))
    commissions = (
        _read_commissions(parts, document, first) if isinstance(first, AllocationInstruction) else {}
    )
    if not (cited or related or nets or commissions):
        return _NONE
    return ControlValues(cited=cited, related=related, nets=nets, commissions=commissions)


def _read_commissions(
    parts: Sequence[NativeMessage], document: Tree, allocation: AllocationInstruction
) -> dict[str, LoneCommission]:
    """Read the commissions that an allocation states without full amounts."""
    if document.get("funds"):
        return {}
    currency, found = allocation.block.price.currency, dict[str, LoneCommission]()
    if len(parts) == len(allocation.allocations):
        for line, part in zip(allocation.allocations, parts, strict=True):
            if (amount := read_lone_commission(part, currency)) is not None:
                found[line.account.code] = LoneCommission(line.quantity, amount, CommissionBasis.AMOUNT)
    for one in read_commissions([part.fields for part in parts], allocation):
        if one.currency in (None, currency):
            found[one.account.code] = LoneCommission(one.quantity, one.value, one.basis)
    # A fund's parts at several prices may be confirmed in other parts.
    counts = Counter(one.account.code for one in allocation.allocations)
    return {code: one for code, one in found.items() if counts[code] == 1}


def _list_references(mapping: MappingFile, parts: Sequence[NativeMessage], place: str) -> list[str]:
    """List the values of the native fields that are read to a place, even if the rule does not apply."""
    texts = (
        text
        for rule in mapping.readers.get(place, ())
        for get_all in rule.all_getters
        for part in parts
        for text in get_all(part.fields)
        if text not in rule.nothing
    )
    return list(dict.fromkeys(filter(None, (read_reference({"reference": one}) for one in texts))))


def _add_nets(nets: Iterable[tuple[str, Tree | None]]) -> Iterator[tuple[str, tuple[Decimal, str]]]:
    """Yield each fund's net amount and currency, unless one of its parts has none."""
    by_fund = dict[str, list[Tree | None]]()
    for code, net in nets:
        by_fund.setdefault(code, []).append(net)
    for code, own in by_fund.items():
        if len(stated := [one for one in own if one]) == len(own):
            yield code, (total(one["amount"] for one in stated), stated[0]["currency"])
