"""The figures by which a table's rows are compared with each other, and with trades that were sent."""

from collections import defaultdict
from collections.abc import Sequence
from datetime import date
from decimal import Decimal
from typing import NamedTuple, Self

from pydantic import BaseModel

from canonical.amounts import total
from canonical.currencies import MINOR_UNITS
from canonical.message import Role
from node.pipeline.tables.base.summary import UploadedTrade
from node.pipeline.tables.columns.column_guess import COUNTERPARTY, CURRENCY, SECURITY
from node.pipeline.tables.columns.layout import Layout
from node.pipeline.tables.columns.meanings import (
    ACCOUNT,
    ALLOCATION_ID,
    AMOUNTS,
    BLOCK_QUANTITY,
    ORDER,
    PRICE,
    QUANTITY,
    SETTLEMENT_DATE,
    SIDE,
    TRADE_DATE,
)
from node.pipeline.tables.rows.drafts import Draft
from node.pipeline.tables.rows.rows import Row


class FundShare(NamedTuple):
    """A fund's part of a trade. amounts: by name, without their signs."""

    quantity: Decimal | None
    allocation_id: str | None
    amounts: dict[str, Decimal]

    def describes(self, other: Self) -> bool:
        """Tell whether the stated figures are those of another share. A commission may include its tax."""
        taxed = total(other.amounts.get(one, Decimal(0)) for one in ("commission", "consumption_tax"))
        # A tax of unknown kind counts among a row's fees, and may have been sent as consumption tax.
        charged = total(other.amounts.get(one, Decimal(0)) for one in ("fees", "consumption_tax"))
        sums = {"commission": taxed} | ({} if "consumption_tax" in self.amounts else {"fees": charged})
        return _agree(self.quantity, other.quantity) and all(
            amount in (other.amounts.get(name, amount), sums.get(name))
            for name, amount in self.amounts.items()
            if amount or any(self.amounts.values())  # a cancelling row may have zeros throughout
        )


class TradeFigures(BaseModel, frozen=True):
    """One version of a trade. A cancellation may leave any figure empty.

    is_whole: the rows state the block too, so a fund that they omit has no share.
    """

    isin: str = ""
    side: str = ""
    trade_date: date | None = None
    settlement_date: date | None = None
    quantity: Decimal | None = None
    price: Decimal | None = None
    currency: str = ""
    order: str = ""
    funds: dict[str, FundShare] = {}
    is_whole: bool = False

    @classmethod
    def from_draft(cls, layout: Layout, draft: Draft) -> Self:
        """Return what a draft's rows state, even if they have errors."""
        terms, rows = draft.terms, (*draft.removed, *draft.rows)
        named = [
            (row, row.values[ACCOUNT], row.values.get(QUANTITY)) for row in rows if ACCOUNT in row.values
        ]
        funds = {
            _resolve_fund(layout, draft, code): (row, quantity)
            for row, code, quantity in (*(named if ACCOUNT in layout.columns else ()), *draft.shares)
        }
        summed = total(one for _, _, one in draft.shares) or draft.rows[0].values.get(QUANTITY)
        return cls(
            isin=terms.get(SECURITY, ""),
            side=terms.get(SIDE, ""),
            trade_date=terms.get(TRADE_DATE),
            settlement_date=terms.get(SETTLEMENT_DATE),
            quantity=summed or terms.get(BLOCK_QUANTITY),
            price=terms.get(PRICE),
            currency=terms.get(CURRENCY, "") if terms.get(PRICE) else "",
            order=terms.get(ORDER, ""),
            funds={code: _read_share(*share) for code, share in funds.items()},
            is_whole=BLOCK_QUANTITY in terms or bool(layout.fund_columns),
        )

    @classmethod
    def from_trade(cls, trade: UploadedTrade) -> Self:
        """Return the figures of a trade's messages."""
        return cls(
            isin=trade.terms.instrument.isin or "",
            side=trade.terms.side.value,
            trade_date=trade.terms.trade_date,
            settlement_date=trade.terms.settlement_date,
            quantity=trade.quantity,
            price=trade.price.value,
            currency=trade.price.currency,
            order=trade.order,
            funds={
                one.account: FundShare(
                    one.quantity, one.allocation_id, {name: abs(each) for name, each in one.amounts.items()}
                )
                for one in trade.funds
            },
        )

    @property
    def position(self) -> tuple[str, str, date | None]:
        """Security, side and trade date."""
        return self.isin, self.side, self.trade_date

    @property
    def allocation_ids(self) -> set[str]:
        """The funds' allocation IDs. One or two digits are only a counter."""
        stated = (one.allocation_id or "" for one in self.funds.values())
        return {one for one in stated if len(one) > 1 + one.isdecimal()}

    def list_rebooking_keys(self) -> list[object]:
        """List what a rebooking shares with its trade, even if it corrects security, side or trade date."""
        shared = (("order", self.order), (self.quantity, self.price, *sorted(self.funds)))
        return [self.position, *(one for one in shared if all(one))]

    def without_amounts(self) -> Self:
        """Return the terms and quantities alone."""
        funds = {code: one._replace(amounts={}) for code, one in self.funds.items()}
        return self.model_copy(update={"funds": funds})

    def describes(self, other: Self, *, is_exact: bool = True) -> bool:
        """Tell whether all that is stated is true of another whole trade. is_exact: no price is rounded."""
        names = ("isin", "side", "trade_date", "settlement_date", "quantity", "currency")
        own, theirs = self._list_allocated(), other._list_allocated()
        return (
            all(_agree(getattr(self, one), getattr(other, one)) for one in names)
            and (_agree(self.price, other.price) or (not is_exact and self._has_rounded_price(other)))
            and _agree(own, theirs)
            and all(self.funds[one].describes(other.funds[one]) for one in own & theirs)
        )

    def is_part_of(self, versions: Sequence[Self], *, is_exact: bool = True) -> bool:
        """Tell whether each fund's share is in one of some versions, on the same terms."""
        terms = self.model_copy(update={"quantity": None, "funds": {}})
        alike = [
            one
            for one in versions
            if terms.describes(one, is_exact=is_exact) and _agree(self.order, one.order)
        ]
        return bool(self.funds) and all(
            any(
                stated.quantity
                and stated.describes(share)
                and _agree(stated.allocation_id, share.allocation_id)
                for one in alike
                if (stated := one.funds.get(code))
            )
            for code, share in self.funds.items()
        )

    def may_be_moved(self, other: Self, role: Role) -> bool:
        """Tell whether this may be a firm's other trade, with the counterparty corrected.

        A manager's funds stay the same. A broker's are its client's, and change with the client.
        """
        own, theirs = ({code: one.quantity for code, one in each.funds.items()} for each in (self, other))
        is_equal = (self.position, self.quantity) == (other.position, other.quantity)
        return is_equal and _agree(self.order, other.order) and (role is Role.BROKER or own == theirs)

    def may_correct(self, other: Self, *, is_moved: bool) -> bool:
        """Tell whether this may be another trade, corrected. is_moved: that has another counterparty.

        With another counterparty, security or trade date, only equal side, quantity and price suggest it.
        """
        if self.has_other_ids(other):
            return False
        if is_moved or (self.isin, self.trade_date) != (other.isin, other.trade_date):
            return (self.side, self.quantity, self.price) == (other.side, other.quantity, other.price)
        shares_fund = not self.funds or not self.funds.keys().isdisjoint(other.funds)
        return self.quantity == other.quantity or (shares_fund and self.side == other.side)

    def has_other_ids(self, other: Self) -> bool:
        """Tell whether order or allocation IDs show that another trade is not this one."""
        return not (_agree(self.order, other.order) and _agree(self.allocation_ids, other.allocation_ids))

    def list_omitted_funds(self, before: Self) -> list[str]:
        """List the funds that a correction would remove without saying so. A move to another fund says so."""
        old = before._list_allocated()
        is_moved = self.quantity == before.quantity and not old.issuperset(self.funds)
        return [] if self.is_whole or is_moved or not self.funds else sorted(old.difference(self.funds))

    def may_repeat(self, other: Self) -> bool:
        """Tell whether two trades have one order, one price, or prices that differ only by rounding."""
        return bool(self.order and self.order == other.order) or self._has_rounded_price(other)

    def overlaps(self, other: Self) -> bool:
        """Tell whether two trades of one position have a fund with the same order, price or quantity.

        Equal blocks at two prices are common, and get a warning instead. Two orders are two trades, and two
        allocation IDs are two allocations.
        """
        is_equal = self.quantity == other.quantity
        if not _agree(self.order, other.order) or (is_equal and not self.may_repeat(other)):
            return False
        if not self.funds or not other.funds:
            return is_equal
        return any(
            self.price == other.price or (self.order and other.order) or old.quantity == fund.quantity
            for code, fund in self.funds.items()
            if (old := other.funds.get(code)) and _agree(old.allocation_id, fund.allocation_id)
        )

    def _list_allocated(self) -> set[str]:
        return {code for code, one in self.funds.items() if one.quantity} or set(self.funds)

    def _has_rounded_price(self, other: Self) -> bool:
        if self.price is None or other.price is None:
            return False
        decimals = min(-int(one.normalize().as_tuple().exponent) for one in (self.price, other.price))
        step = Decimal(1).scaleb(-max(decimals, MINOR_UNITS.get(other.currency, 0)))
        return abs(self.price - other.price) < step


def _resolve_fund(layout: Layout, draft: Draft, code: str) -> str:
    """Return the code that sent trades have for a row's fund. An unknown or ambiguous one stays as stated."""
    known = layout.known
    if not draft.is_unaddressed:
        return known.find_fund_code(code, draft.terms.get(COUNTERPARTY)) or code
    found = {known.find_fund_code(code, firm.lei) for firm in known.partners} - {""}
    return found.pop() if len(found) == 1 else code


def _read_share(row: Row, quantity: Decimal | None) -> FundShare:
    amounts = defaultdict[str, Decimal](Decimal)
    for meaning in (one for one in AMOUNTS if one in row.values):
        amounts[AMOUNTS[meaning].name] += abs(row.values[meaning])
    return FundShare(quantity, row.values.get(ALLOCATION_ID), dict(amounts))


def _agree(one: object, other: object) -> bool:
    return not one or not other or one == other
