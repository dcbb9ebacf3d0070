"""Takes a block's messages apart into rows, and builds them from rows again.

A message has each fund once, so several fills of one fund are sent as their sum. The rows behind a sum stay
in the submission's echo, which the provider recovers from the ledger after a restore or a takeover.
"""

import re
from base64 import b32encode
from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property, reduce
from hashlib import sha256
from typing import Final, NamedTuple, TypeAlias, TypeVar

from pydantic import TypeAdapter

from canonical.amounts import Charge, Money, total
from canonical.message import (
    AllocationInstruction,
    Confirmation,
    ExecutionNotice,
    InvestorCalculation,
    Message,
    Role,
)
from canonical.trade import FUNDS_MAX, Allocation, Figure, FundFigures, OrderFormat
from node.pipeline.history.versions import Messages
from node.pipeline.tables.base.findings import Finding
from node.pipeline.tables.base.summary import UploadedTrade, summarise

FILLS: Final = "@keyed/fills"
"""The echo key of the rows behind each sum."""
_SUM: Final = "SUM-"
_SUM_NAME: Final = re.compile(f"{_SUM}[A-Z2-7]{{12}}")
_Amount = TypeVar("_Amount", bound=Money)


class BlockError(Exception):
    """Keyed rows cannot be applied."""

    def __init__(self, code: str, line: int | None = None, **values: object) -> None:
        super().__init__(code)
        self.finding = Finding(code, line, values=values)


class RowLine(NamedTuple):
    """A row's entries in the messages. A broker sends no allocation, and some firms send no amounts."""

    allocation: Allocation | None
    amounts: FundFigures | None

    @property
    def entry(self) -> Allocation | FundFigures:
        """Either entry, for the fund, the quantity and the key."""
        found = self.allocation or self.amounts
        assert found is not None
        return found


Fills: TypeAlias = dict[str, list[RowLine]]
FILLS_JSON: Final = TypeAdapter(Fills)


@dataclass(frozen=True)
class BlockRow:
    """One version of a row. messages: those that stated it, for its terms."""

    messages: Messages
    line: RowLine

    @property
    def key(self) -> str:
        """The row's key; empty if it has none, or is a sum of unknown rows."""
        name = self.line.entry.reference or ""
        return "" if _SUM_NAME.fullmatch(name) else name

    def with_key(self, key: str) -> "BlockRow":
        """Return this version as that of the row with another key."""
        allocation, amounts = self.line
        line = RowLine(
            allocation and replace(allocation, reference=key), amounts and replace(amounts, reference=key)
        )
        return BlockRow(self.messages, line)

    @cached_property
    def summary(self) -> UploadedTrade:
        """The row as a trade of its own, by which versions are compared. Remarks belong to the block."""
        found = summarise(_with_lines(self.messages, [self.line]), Role.INVESTOR)
        assert found is not None
        return replace(found, remarks="")

    @cached_property
    def terms(self) -> object:
        """All that the rows of one block have in common."""
        return self.summary.terms, self.summary.price, self.summary.order


def split_block(messages: Messages, fills: Mapping[str, Sequence[RowLine]]) -> list[BlockRow]:
    """List a block's rows. Each has its own order format, and no settlement details: SSIs apply anew."""
    allocations, amounts = (
        {
            one.account: replace(
                one, settlement=None, order_format=one.order_format or _get_order_format(each)
            )
            for each in messages
            for one in getattr(each, name, ())
        }
        for name in ("allocations", "funds")
    )
    rows = list[BlockRow]()
    for account in allocations | amounts:
        row = BlockRow(messages, RowLine(allocations.get(account), amounts.get(account)))
        behind = fills.get(row.line.entry.reference or "", ())
        is_intact = behind and BlockRow(messages, _sum_lines(behind)).summary == row.summary
        rows += [BlockRow(messages, one) for one in behind] if is_intact else [row]
    return rows


def arrange_by_number(
    blocks: Sequence[Mapping[str, BlockRow]], now: Mapping[str, BlockRow | None], added: Sequence[BlockRow]
) -> list[list[BlockRow]]:
    """Return the rows of the one block that a column names. Raises BlockError if their terms differ.

    blocks: the rows in force, by key. now: each key's version after the file. added: those with new keys.
    """
    rows = [*(row for block in blocks for key in block if (row := now[key])), *added]
    for one in (row for row in rows if row.messages is not rows[0].messages and row.terms != rows[0].terms):
        raise BlockError("terms_of_rows", key=one.key, other=rows[0].key)
    return [rows] if rows or blocks else []


def arrange_by_terms(
    blocks: Sequence[Mapping[str, BlockRow]], now: Mapping[str, BlockRow | None], added: Sequence[BlockRow]
) -> list[list[BlockRow]]:
    """Return the rows of each block in force, and then of each new one, where no column names the block.

    A row whose terms part from those of its block leaves it. A fund's second fill starts another block,
    because only a key that is on the ledger can be found without a block's number.
    """
    found, moved = list[list[BlockRow]](), list[BlockRow]()
    for block in blocks:
        rows = [row for key in block if (row := now[key])]
        staying = [row for row in rows if row.terms == block[row.key].terms] or rows
        kept = dict[object, BlockRow]()
        for row in sorted(rows, key=lambda one: one is not block[one.key]):  # an unchanged row stays
            if row.terms != staying[0].terms or kept.setdefault(row.line.entry.account, row) is not row:
                moved.append(row)
        found.append(list(kept.values()))
    by_terms = {rows[0].terms: [rows] for rows in found if rows}
    fills = Counter((row.terms, row.line.entry.account) for [rows] in by_terms.values() for row in rows)
    # A moved row joins no block in force: that block may be submitted before the one that the row leaves.
    for terms, row in (*((one.terms, one) for one in added), *(((one.terms,), one) for one in moved)):
        alike, number = by_terms.setdefault(terms, []), fills[terms, row.line.entry.account]
        if number == len(alike):
            alike.append([])
            found.append(alike[-1])
        alike[number].append(row)
        fills[terms, row.line.entry.account] += 1
    return found


def build_block(rows: Sequence[BlockRow], reference: str) -> tuple[Messages, Fills]:
    """Build the messages of rows with equal terms. Raises BlockError."""
    if len({(one.line.allocation is None, one.line.amounts is None) for one in rows}) > 1:
        raise BlockError("amounts_of_some_rows")
    by_fund = defaultdict[object, list[RowLine]](list)
    for row in rows:
        by_fund[row.line.entry.account].append(row.line)
    if len(by_fund) > FUNDS_MAX:
        raise BlockError("block_too_large")
    sums = [(_sum_lines(own), own) for own in by_fund.values()]
    formats = {one.line.entry.order_format for one in rows}
    shared = formats.pop() if len(formats) == 1 else None
    lines = [_without_order_format(line) if shared else line for line, _ in sums]
    messages = _with_lines(rows[-1].messages, lines, shared)
    return (
        tuple(replace(one, reference=reference, replaces=None) for one in messages),
        {line.entry.reference or "": own for line, own in sums if len(own) > 1},
    )


def _get_order_format(message: Message) -> OrderFormat | None:
    return terms.order_format if (terms := getattr(message, "terms", None)) else None


def _without_order_format(line: RowLine) -> RowLine:
    allocation, amounts = line
    return RowLine(
        allocation and replace(allocation, order_format=None), amounts and replace(amounts, order_format=None)
    )


def _with_lines(
    messages: Messages, lines: Sequence[RowLine], order_format: OrderFormat | None = None
) -> Messages:
    quantity, found = total(one.entry.quantity for one in lines), list[Message]()
    for message in messages:
        update = dict[str, object]()
        if terms := getattr(message, "terms", None):
            update["terms"] = terms.model_copy(update={"order_format": order_format})
        if (block := getattr(message, "block", None)) and block.quantity != quantity:
            update["block"] = replace(block, quantity=quantity, gross=None)
        if isinstance(message, AllocationInstruction):
            update["allocations"] = tuple(one.allocation for one in lines if one.allocation)
        elif isinstance(message, Confirmation | InvestorCalculation):
            update["funds"] = tuple(one.amounts for one in lines if one.amounts)
        elif not isinstance(message, ExecutionNotice):
            continue  # a consent that was sent with the figures
        found.append(message.model_copy(update=update))
    return tuple(found)


def _sum_lines(lines: Sequence[RowLine]) -> RowLine:
    """Add up one fund's fills, each as the firm has rounded it. The sum is named by a digest of its rows."""
    if len(lines) == 1:
        return lines[0]
    if len(set(map(_get_shared_terms, lines))) > 1:
        raise BlockError("fills_differ", fund=lines[0].entry.account.code)
    name = _SUM + b32encode(sha256(FILLS_JSON.dump_json({"": list(lines)})).digest()).decode()[:12]
    quantity, first = total(one.entry.quantity for one in lines), lines[0].allocation
    amounts = [one.amounts for one in lines if one.amounts]
    return RowLine(
        first and replace(first, quantity=quantity, reference=name),
        replace(reduce(_add_amounts, amounts), quantity=quantity, reference=name) if amounts else None,
    )


def _get_shared_terms(line: RowLine) -> object:
    """Return what cannot be added up: currencies, the exchange rate, and the order format."""
    allocation, paid = line.allocation, line.amounts and line.amounts.settlement_amount
    return (
        allocation and allocation.settlement_currency,
        paid and (paid.net.currency, paid.rate),
        line.entry.order_format,
    )


def _add_amounts(one: FundFigures, other: FundFigures) -> FundFigures:
    fees = {fee.kind: fee for fee in (*one.fees, *other.fees)}
    accrued = [each.accrued for each in (one, other) if each.accrued]
    paid, more = one.settlement_amount, other.settlement_amount
    derived = (*(one.derived or ()), *(other.derived or ()))
    return replace(
        one,
        gross=_plus(one.gross, other.gross) if one.gross and other.gross else None,
        commission=_plus(one.commission, other.commission),
        consumption_tax=_plus(one.consumption_tax, other.consumption_tax),
        fees=tuple(
            replace(fee, charge=_add(each.charge for each in (*one.fees, *other.fees) if each.kind is kind))
            for kind, fee in fees.items()
        ),
        accrued=_add(accrued) if accrued else None,
        net=_plus(one.net, other.net),
        settlement_amount=paid and more and replace(paid, net=_plus(paid.net, more.net)),
        derived=tuple(figure for figure in Figure if figure in derived) or None,
    )


def _plus(one: _Amount, other: _Amount) -> _Amount:
    return replace(one, amount=total((one.amount, other.amount)))


def _add(amounts: Iterable[Money]) -> Money:
    """Add amounts that may be credits."""
    first, *others = amounts
    amount = total(one.amount for one in (first, *others))
    return (Money if amount < 0 else Charge)(amount=amount, currency=first.currency)
