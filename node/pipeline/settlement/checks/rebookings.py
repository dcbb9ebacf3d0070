"""Find the changing instructions that a trade may rebook although they are in another position.

A rebooking often corrects the very terms that name a position: trade date, side, security, fund or
counterparty. It usually keeps its quantities, and two of price, security and order. For example, a
purchase of 1,000 shares at 2,845 is cancelled and booked again for the day before. If the new instruction
left before the old one had ended, the fund could pay twice.

Only an instruction that is changing counts, so two equal orders never wait for each other. With another
counterparty the side must be the same too: a broker's purchase for one client and its sale for another are
the two halves of a cross.
"""

import sqlite3
from collections.abc import Callable, Collection
from decimal import Decimal
from functools import cache

from canonical.agreed.record import AgreedTrade
from canonical.amounts import plain
from canonical.settlement.instruction import SettlementInstruction
from canonical.settlement.next_step import Standing
from canonical.settlement.position import Exposure
from node.core.store.position_reader import ChangedRow, PositionRow, has_changed_instructions, list_changed
from node.pipeline.history.agreed_trades import load_last_revision

Figures = set[tuple[Decimal, str]]


class RebookingFinder:
    """Compares a trade with its firm's changing instructions.

    new: one of the trade's instructions. load_figures, load_orders: return the trade's `list_figures`, and
    the orders of its proof.
    """

    def __init__(
        self,
        connection: sqlite3.Connection,
        trade: str,
        new: SettlementInstruction,
        load_figures: Callable[[], Figures],
        load_orders: Callable[[], str],
    ) -> None:
        self._connection, self._trade, self._new = connection, trade, new
        self._lei = new.owner.lei or ""
        self._figures = load_figures() if has_changed_instructions(connection, self._lei) else Figures()
        self._orders = load_orders() if self._figures else ""

    def has_candidates(self) -> bool:
        """Return whether an instruction at the same price or of the same order may be changing."""
        return bool(self._list(Exposure.UNKNOWN) or self._list(Exposure.CHANGING))

    def list_unassessed(self) -> set[str]:
        """Return the trades among those whose instruction has no stored exposure."""
        return {one.row.trade for one in self._list(Exposure.UNKNOWN)}

    def find_rebooked(self, cleared: Collection[str]) -> PositionRow | None:
        """Return an instruction that the trade may rebook. cleared: trades whose kept ones do not count."""

        @cache
        def shares_figures(trade: str, position: int) -> bool:
            earlier = load_last_revision(self._connection, trade, position)
            return not self._figures.isdisjoint(list_figures(earlier))

        for one in self._list(Exposure.CHANGING):
            is_cleared = one.row.standing == Standing.KEPT and one.row.trade in cleared
            if is_cleared or not self._is_related(one):
                continue
            # An instruction that a former provider has handed over has no agreed record here.
            is_same_fund_figures = (Decimal(one.quantity), one.price) in self._figures
            if is_same_fund_figures or self._is_repriced(one) or shares_figures(one.row.trade, one.position):
                return one.row
        return None

    def _list(self, exposure: Exposure) -> list[ChangedRow]:
        if not (prices := {price for _, price in self._figures}):
            return []
        # An instruction's orders are stored only when it is assessed, and the empty word is in all.
        orders = [""] if self._orders and exposure is Exposure.UNKNOWN else self._orders.split()
        return list_changed(self._connection, self._lei, self._trade, exposure, prices, orders)

    def _is_related(self, old: ChangedRow) -> bool:
        new = self._new
        if old.counterparty != new.counterparty.lei and old.movement != new.movement:
            return False
        return self._is_same_order(old) or self._is_same_security(old)

    def _is_repriced(self, old: ChangedRow) -> bool:
        """Return whether the trade has an instruction's order, security and quantity, at any price."""
        is_same_quantity = any(quantity == Decimal(old.quantity) for quantity, _ in self._figures)
        return is_same_quantity and self._is_same_order(old) and self._is_same_security(old)

    def _is_same_order(self, old: ChangedRow) -> bool:
        return not set(self._orders.split()).isdisjoint(old.row.orders.split())

    def _is_same_security(self, old: ChangedRow) -> bool:
        instrument = self._new.terms.instrument
        return old.security == (instrument.isin or instrument.japan_code)


def list_figures(trade: AgreedTrade | None) -> Figures:
    """Return quantity and price of a trade's block and of each fund, since a rebooking may split it anew."""
    if trade is None:
        return set()
    parts = [(trade.block.quantity, trade.block.price), *((one.quantity, one.price) for one in trade.funds)]
    return {(quantity, plain(price.value)) for quantity, price in parts if price is not None}
