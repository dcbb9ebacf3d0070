"""Reads the order format of each part, on which its tariff may depend (Feature.PART_TARIFFS).

Often only one firm's messages state the format, so either party's counts. Two different ones are a break.

A party's format of a part is that of its line, else that of the message with the line, else, for the broker,
that of its notice. The record keeps it in its terms if each party has one format for the whole block, and
otherwise in each part's figures.

- Under `CPOP`, a format that only one party states is a break.
- Under `NUFM`, or once the investor affirms the fund, the broker's format counts where the two differ.
- If one is `principal`, and only other formats have tariffs, the other counts, since `principal` is then only
  the broker's capacity.
- If a party consents to an amendment with amounts, or adopts the calculation, the format is kept, unless the
  amendment states another.
- If a block combines execution reports in different formats, and tariffs name a format, nothing is calculated
  until each fund states its own, since no message says which fund has which order.
- If a late message states a format that changes an agreed calculation, it is rejected: that needs an
  amendment.
"""

from collections.abc import Iterator
from typing import Final

from canonical.contracts.matching.engine.executions import list_reports
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.fields import compare_fields
from canonical.contracts.matching.engine.figures import ORDER_FORMAT
from canonical.contracts.matching.engine.parts import Part, PartPair, get_either
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.storage import Values, account_of
from canonical.contracts.matching.engine.trade import Position, Trade
from canonical.problems import Problem, Rule
from canonical.result import Difference
from canonical.rules.tolerance import EXACT, Code
from canonical.trade import FundFigures, OrderFormat, Terms

_FIELD: Final = "order_format"
_Formats = tuple[OrderFormat | None, OrderFormat | None]


class OrderFormats:
    """The order formats that the two parties of one trade state.

    is_used: the version has the feature, and some message states a format. Otherwise no part has one.
    of_blocks: each party's format, the broker's first; None if a party's parts differ in it. Formats are then
    compared and recorded part by part.
    """

    def __init__(self, trade: Trade) -> None:
        self._trade = trade
        self.is_used = trade.book.has(Feature.PART_TARIFFS) and (
            trade.states(ORDER_FORMAT)
            or any(one.terms.order_format for side in trade.sides for one in side.headers)
        )
        self.of_blocks: _Formats | None = (None, None)
        if self.is_used:
            self._by_source = {
                one.source: one.terms.order_format for side in trade.sides for one in side.headers
            }
            self._of_orders = _list_order_formats(trade.broker.side)
            self._general = (self._of_orders[0] if len(self._of_orders) == 1 else None, None)
            broker, investor = self._collect(0, trade.broker), self._collect(1, trade.investor)
            self.of_blocks = (
                self._drop_capacity(broker.pop(), investor.pop())
                if len(broker) == len(investor) == 1
                else None
            )

    def _collect(self, party: int, position: Position) -> set[OrderFormat | None]:
        """Collect the formats of a party's parts, and of those that it has yet to name."""
        found = {self.read(pair)[party] for pair in self._trade.pair_parts() if pair[party] is not None}
        return found if found and position.is_complete else found | {self._general[party]}

    def read(self, pair: PartPair) -> _Formats:
        """Return each party's format of a part. An affirmation accepts the broker's, like its amounts."""
        if not self.is_used:
            return None, None
        ours, theirs = pair
        confirmed, reported = self._drop_capacity(self._read_stated(ours), self._general[0])
        broker, investor = self._drop_capacity(confirmed or reported, self._read_stated(theirs))
        return (broker, broker) if broker and ours is not None and ours.is_affirmed else (broker, investor)

    def _drop_capacity(self, one: OrderFormat | None, other: OrderFormat | None) -> _Formats:
        """Replace a format that only states a capacity by the other: principal yields to algorithmic."""
        is_capacity = self._trade.rules.is_mere_capacity
        return other if other and is_capacity(one) else one, one if one and is_capacity(other) else other

    def _read_stated(self, part: Part | None) -> OrderFormat | None:
        """Return the format in a part's lines, or else in the terms of their messages."""
        if part is None or part.statement is None:
            return None
        for figures in (part.figures, part.allocation):
            if figures is not None and ORDER_FORMAT in figures.names:
                return OrderFormat(figures.values[ORDER_FORMAT])
        return next(filter(None, map(self._by_source.get, reversed(part.sources))), None)

    def choose(self, pair: PartPair) -> OrderFormat | None:
        """Return the format that selects a part's tariff. Of two different ones, it is the broker's."""
        broker, investor = self.read(pair)
        return broker or investor

    def record_in_terms(self, terms: Terms) -> Terms:
        """Return agreed terms with the format of the whole block, or with none if each part has its own."""
        shared = next(filter(None, self.of_blocks or ()), None)
        return terms.model_copy(update={_FIELD: shared}) if self.is_used else terms

    def record_in_figures(self, figures: FundFigures, pair: PartPair) -> FundFigures:
        """Return a part's agreed figures with its format, unless the terms have that."""
        return figures.model_copy(update={_FIELD: self.choose(pair)}) if self.of_blocks is None else figures

    def find_problem(self) -> Problem | None:
        """Return a problem if a block combines orders in different formats, and a part's own is unknown."""
        if not self.is_used or len(self._of_orders) <= 1 or not self._trade.rules.names_order_format:
            return None
        for pair in self._trade.pair_parts():
            broker, investor = self.read(pair)
            is_possible = investor in self._of_orders or None in self._of_orders
            if broker is None and (investor is None or not is_possible):
                code = account_of(get_either(pair).account).code
                formats = ", ".join(one or "none" for one in self._of_orders)
                text = (
                    f"the block's orders differ in format: state that of {code}, or allocate them separately"
                )
                return Problem(field=_FIELD, value=formats, rule=Rule.REQUIRED, text=text)
        return None

    def compare_blocks(self) -> Iterator[Difference]:
        """Yield the difference between two parties that each have one format for the whole block."""
        if self.of_blocks is not None:
            yield from self._compare(self.of_blocks)

    def compare_part(self, pair: PartPair) -> Iterator[Difference]:
        """Yield the difference in a part's format, unless the block's covers it."""
        if self.of_blocks is None:
            yield from self._compare(self.read(pair))

    def _compare(self, formats: _Formats) -> Iterator[Difference]:
        rules = self._trade.rules
        tolerance = rules.compare.block.order_format
        if tolerance.code is Code.CPOP and all(formats) and rules.names_order_format:
            tolerance = EXACT  # CPOP accepts any two values, but only one of them can select the tariff
        broker, investor = (with_order_format({}, one) for one in formats)
        return compare_fields({_FIELD: tolerance}, broker, investor, {})


def _list_order_formats(broker: TradeSide | None) -> list[OrderFormat | None]:
    """List the different formats in the broker's execution reports, or else give that of its last notice."""
    headers = broker.headers if broker is not None else ()
    reported = list(dict.fromkeys(one.terms.order_format for one in list_reports(headers)))
    if any(reported):
        return reported
    # A notice that comes in one message with some funds speaks only for those.
    with_funds = {one.source.raw for one in headers if one.funds and one.terms.order_format}
    notices = (one for one in reversed(headers) if not one.funds and one.source.raw not in with_funds)
    return [next((one.terms.order_format for one in notices if one.terms.order_format), None)]


def with_order_format(values: Values, order_format: OrderFormat | None, name: str = _FIELD) -> Values:
    """Return the values of a block or a line with another order format, or without any."""
    others = {key: one for key, one in values.items() if key != name}
    return others | {name: order_format.value} if order_format is not None else others
