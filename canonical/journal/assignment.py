"""Cancel a firm's lines out against the agreed funds of a deal. Each line stands for one trade at most."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from decimal import Decimal
from typing import Final, NamedTuple

from canonical.currencies import MINOR_UNITS
from canonical.journal.acceptance import Acceptance
from canonical.journal.deal import Deal, StatedLine, Trade
from canonical.journal.entry import AgreedLine, Line, Revision, Subject, add_lines
from canonical.message import Role
from canonical.release.signed_rules import is_tolerated
from canonical.rules import Rules
from canonical.rules.tolerance import Tolerance

ROUNDING_UNITS: Final = 2
"""The minor units by which two systems' amounts for one fund may differ by rounding alone."""


class TradeFund(NamedTuple):
    """A fund in one revision of a trade."""

    trade: Trade
    revision: Revision
    agreed: AgreedLine

    @property
    def key(self) -> tuple[str, str]:
        """The trade's id and the fund's code."""
        return self.trade.id, self.agreed.line.fund


class Assignment:
    """One firm's lines, assigned to the deal's trades. It sets their `trade` and `was_agreed`.

    backing: the lines in force that have an agreed fund's present figures, by `TradeFund.key`.
    """

    def __init__(self, deal: Deal, role: Role, rules: Rules) -> None:
        self.role, self.lines = role, deal.lines[role]
        self.backing = dict[tuple[str, str], list[StatedLine]]()
        self._compared, self.compares_amounts = rules.compare, rules.compare.fund.net.compares
        self._overruled = _find_overruled(deal.trades.values()) if role is Role.INVESTOR else {}
        self._owned = defaultdict[tuple[str, str], list[StatedLine]](list)
        self._free = defaultdict[tuple[str, Decimal], list[StatedLine]](list)
        for one in self.lines:
            if one.trade is not None:
                self._owned[one.trade.id, one.line.fund].append(one)
            else:
                self._free[one.line.fund, one.line.quantity].append(one)

        # A trade first takes its own lines, so that a conflict among equal slices names the right one.
        present, former = list[TradeFund](), list[tuple[TradeFund, int]]()
        for fund, until in _iter_funds(deal.trades.values()):
            own = self._take_owned(fund, until)
            if own and until is None:
                self.backing[fund.key] = own
            elif until is None:
                present.append(fund)
            elif not own:
                former.append((fund, until))
        self._assign_free(present, former)

    def list_owned(self, fund: TradeFund) -> Sequence[StatedLine]:
        """List the lines of a fund that belong to its trade, ended ones too."""
        return self._owned.get(fund.key, ())

    def is_equal(self, stated: StatedLine, fund: TradeFund) -> bool:
        """Return whether a line has a fund's terms, quantity and price. Charges are not compared."""
        return self._has_figures(stated.statement.subject, stated.line, fund)

    def has_amount(self, stated: Line, fund: TradeFund) -> bool:
        """Return whether a line states no other net amount than a fund's, beyond rounding and tolerance."""
        own, agreed = stated.net, fund.agreed.line.net
        if own is None or agreed is None:
            return True
        rounding = Decimal(ROUNDING_UNITS).scaleb(-MINOR_UNITS.get(fund.revision.subject.currency, 0))
        nearest = max(own - rounding, min(agreed, own + rounding))
        return self._is_tolerated(self._compared.fund.net, nearest, agreed)

    def was_compared(self, stated: StatedLine, fund: TradeFund) -> bool:
        """Return whether the matching or a user has compared a line, so that nothing has overruled it."""
        if stated.entry.source not in fund.revision.sources:
            return False
        return stated.entry.position > self._overruled.get((*fund.key, fund.revision.position), 0)

    def _has_figures(self, subject: Subject, stated: Line, fund: TradeFund) -> bool:
        agreed = fund.agreed.line
        if (subject, stated.settlement_date) != (fund.revision.subject, agreed.settlement_date):
            return False
        if not self.has_quantity(stated.quantity, agreed.quantity):
            return False
        # Equal amounts settle alike, whichever price was derived from them.
        return stated.net == agreed.net or self.has_price(stated, fund)

    def has_quantity(self, stated: Decimal, agreed: Decimal) -> bool:
        """Return whether a stated quantity is the agreed one, apart from the tolerance."""
        return self._is_tolerated(self._compared.fund.quantity, stated, agreed)

    def has_price(self, stated: Line, fund: TradeFund) -> bool:
        """Return whether a line has a fund's price, apart from rounding and tolerance."""
        # An allocation at the block's average leaves it to the broker which fund gets which fill.
        if stated.is_block_price and self._is_near(stated, fund, fund.revision.price):
            return True
        return self._is_near(stated, fund, fund.agreed.line.price)

    def _is_near(self, stated: Line, fund: TradeFund, price: Decimal) -> bool:
        if abs(stated.price - price) < max(stated.step, fund.agreed.line.step):
            return True
        tolerance = self._compared.block.price if stated.is_block_price else self._compared.fund.price
        return not tolerance.compares or self._is_tolerated(tolerance, stated.price, price)

    def _is_tolerated(self, tolerance: Tolerance, own: Decimal, agreed: Decimal) -> bool:
        broker, investor = (own, agreed) if self.role is Role.BROKER else (agreed, own)
        return own == agreed or is_tolerated(tolerance, broker, investor)

    def _take_owned(self, fund: TradeFund, until: int | None) -> list[StatedLine]:
        """Return a trade's own lines that have a fund's figures. until: when those were superseded."""
        lines = [one for one in self.list_owned(fund) if until is not None or one.ended_by is None]
        equal = [one for one in lines if self.was_compared(one, fund) or self.is_equal(one, fund)]
        if not equal and self._add_up(lines, [fund]):
            equal = lines
        # They supersede the firm's earlier lines of that fund, as a corrected confirmation does its report.
        last = max((one.entry.position for one in equal), default=-1)
        for one in lines:
            one.was_agreed |= one.entry.position <= last
        return equal

    def _add_up(self, lines: Sequence[StatedLine], funds: Sequence[TradeFund]) -> bool:
        """Return whether lines and agreed funds have the same total, as for a fund at several prices."""
        if not lines or len(lines) == len(funds):
            return False
        whole = funds[0]._replace(agreed=AgreedLine(add_lines([one.agreed.line for one in funds])))
        return self._has_figures(lines[0].statement.subject, add_lines([one.line for one in lines]), whole)

    def _assign_free(self, present: list[TradeFund], former: list[tuple[TradeFund, int]]) -> None:
        """Assign the lines that the matching has left open or has dropped."""
        # Equal amounts go first, so that two trades that differ only in their charges keep their own lines.
        for needs_amount in (True, False):
            for fund in self._iter_unbacked(present):
                if line := self._find_in_force(fund, needs_amount=needs_amount):
                    self.backing[fund.key] = self._assign([line], fund)
        self._assign_totals(self._iter_unbacked(present))

        # A line whose figures were agreed and then changed has ended by its author's consent.
        for fund, until in former:
            if not any(self.is_equal(stated, fund) for stated in self.list_owned(fund)):
                earlier = [stated for stated in self._iter_free(fund) if stated.entry.position < until]
                self._assign(earlier[:1], fund)
        # A withdrawn line speaks against one equal trade, and not against the others.
        for fund in self._iter_unbacked(present):
            withdrawn = list(self._iter_free(fund))
            self._assign(withdrawn[-1:], fund)
        self._assign_repetitions()

    def _iter_unbacked(self, funds: Iterable[TradeFund]) -> Iterator[TradeFund]:
        return (fund for fund in funds if fund.key not in self.backing)

    def _find_in_force(self, fund: TradeFund, *, needs_amount: bool) -> StatedLine | None:
        """Find the first free line with a fund's figures that its author has not ended."""
        for stated in self._iter_free(fund):
            if stated.ended_by is None and (not needs_amount or self.has_amount(stated.line, fund)):
                return stated
        return None

    def _assign_repetitions(self) -> None:
        """Assign the confirmations that only repeat a report's line, and so are no further lines."""
        trades = dict.fromkeys(stated.trade for stated in self.lines if stated.trade)
        for fund, _ in _iter_funds(trades):
            if replies := fund.trade.replies:
                repeats = [stated for stated in self._iter_free(fund) if stated.entry.source in replies]
                self._assign(repeats, fund)

    def _assign_totals(self, funds: Iterable[TradeFund]) -> None:
        """Assign by each fund's total: confirmations that are only affirmed give a trade for each price."""
        agreed = defaultdict[object, list[TradeFund]](list)
        stated = defaultdict[object, list[StatedLine]](list)
        for fund in funds:
            line = fund.agreed.line
            agreed[line.fund, line.settlement_date, fund.revision.subject].append(fund)
        for one in self.lines:
            if one.trade is None and one.ended_by is None:
                stated[one.line.fund, one.line.settlement_date, one.statement.subject].append(one)
        for key, same in agreed.items():
            lines = [one for one in stated[key] if not all(one.is_apart(fund.trade) for fund in same)]
            if self._add_up(lines, same):
                self.backing |= {fund.key: self._assign(lines, fund) for fund in same}

    def _iter_free(self, fund: TradeFund) -> Iterator[StatedLine]:
        for one in self._free.get((fund.agreed.line.fund, fund.agreed.line.quantity), ()):
            if one.trade is None and not one.is_apart(fund.trade) and self.is_equal(one, fund):
                yield one

    def _assign(self, lines: list[StatedLine], fund: TradeFund) -> list[StatedLine]:
        for one in lines:
            one.trade, one.was_agreed = fund.trade, True
        self._owned[fund.key] += lines
        return lines


def _find_overruled(trades: Iterable[Trade]) -> dict[tuple[str, str, int], int]:
    """Return, by trade, fund and revision, the position at which a system's affirmation was last agreed.

    The matching keeps the affirmed figures in the place of the firm's own. So they stay uncompared, also once
    the broker's consent to another change has taken the affirmation out of the record.
    """
    found, last = dict[tuple[str, str, int], int](), dict[tuple[str, str], int]()
    for fund, _ in _iter_funds(trades):
        if (acceptance := fund.agreed.acceptance) is not None:
            last[fund.key] = 0 if acceptance is Acceptance.STAFF else fund.revision.position
        found[*fund.key, fund.revision.position] = last.get(fund.key, 0)
    return found


def _iter_funds(trades: Iterable[Trade]) -> Iterator[tuple[TradeFund, int | None]]:
    """Yield each revision's funds, with the position at which it was superseded; None if it is in force."""
    for trade in trades:
        ends = [*(one.position for one in trade.revisions[1:]), trade.ended_at]
        for revision, until in zip(trade.revisions, ends, strict=False):
            for agreed in revision.funds:
                yield TradeFund(trade, revision, agreed), until
