"""The preview of a master data change: its differences, and the open trades and instructions it touches."""

from collections.abc import Iterator, Sequence
from datetime import date

from adapters.clock import current_time
from canonical.result import TradeStatus
from canonical.settlement.next_step import Standing
from node.consortium.network.act import GovernanceAct
from node.consortium.network_state.rules_history import RulesUnavailableError
from node.core.base.output_model import OutputModel
from node.operations.governance.differences import Difference, compare_acts
from node.pipeline.settlement.records.records import InstructionRecord
from node.pipeline.trade_view.trade_summary import TradeSummary
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.change_impact import find_impact

LINES_MAX = 30  # of each list
_SIGNS = {"removed": "-", "changed": "~", "added": "+"}


class TouchedTrade(OutputModel):
    """An open trade that a change concerns. references: of both sides' messages."""

    trade: str
    status: TradeStatus
    trade_date: date
    isin: str | None
    references: tuple[str, ...]


class TouchedInstruction(OutputModel):
    """A held or live instruction that a change concerns."""

    reference: str
    trade: str
    account: str
    settlement_date: date
    standing: Standing
    is_held: bool


class ChangePreview(OutputModel):
    """The effect of a change, as far as this node can read the trades. consequences: for those listed."""

    differences: tuple[Difference, ...]
    trades: tuple[TouchedTrade, ...]
    instructions: tuple[TouchedInstruction, ...]
    consequences: tuple[str, ...]


def preview_change(view: StoreReader, acts: Sequence[GovernanceAct]) -> ChangePreview:
    """Work out what governance acts would change in the master data, without submitting them."""
    compared = list(compare_acts(view.network_state.now, acts))
    impacts = [
        (find_impact(view, one.scope), one.consequence)
        for one in compared
        if one.scope is not None and (not one.new_calendar or _is_followed(view, one.new_calendar))
    ]
    trades = {one.id: one for impact, _ in impacts for one in impact.trades}
    instructions = {one.instruction.reference: one for impact, _ in impacts for one in impact.instructions}
    return ChangePreview(
        differences=tuple(each for one in compared for each in one.differences),
        trades=tuple(map(_touched_trade, trades.values())),
        instructions=tuple(map(_touched_instruction, instructions.values())),
        consequences=(
            *(text for impact, text in impacts if text and any(impact)),
            *(one.warning for one in compared if one.warning),
        ),
    )


def _is_followed(view: StoreReader, calendar: str) -> bool:
    """Return whether a market or a relationship names a calendar, or may do so. Else no trade follows it."""
    state, today = view.network_state, current_time(view.zone).date()
    try:
        signed = [state.rules_for(*sides, today).settlement for sides in state.public.first_rules]
    except RulesUnavailableError:
        return True
    return calendar in {*(one.calendar for one in signed), *(one.calendar for one in state.now.markets)}


def _touched_trade(trade: TradeSummary) -> TouchedTrade:
    references = tuple(dict.fromkeys((*trade.broker_references, *trade.investor_references)))
    return TouchedTrade(
        trade=trade.id,
        status=trade.status,
        trade_date=trade.trade_date,
        isin=trade.isin,
        references=references,
    )


def _touched_instruction(record: InstructionRecord) -> TouchedInstruction:
    return TouchedInstruction(
        reference=record.instruction.reference,
        trade=record.trade,
        account=record.instruction.account.code,
        settlement_date=record.instruction.terms.settlement_date,
        standing=record.standing,
        is_held=record.hold is not None,
    )


def format_preview(preview: ChangePreview) -> Iterator[str]:
    """Yield the lines of a preview for an operator."""
    yield from format_differences(preview.differences)
    if not preview.trades and not preview.instructions:
        yield "The change affects no open trade or live instruction at this node."
    trades = [
        f"{one.trade}  {one.status}  {one.trade_date}  {one.isin or '-'}  {' '.join(one.references[:2])}"
        for one in preview.trades
    ]
    instructions = [
        f"{one.reference}  {'held' if one.is_held else one.standing.value}  "
        f"settles {one.settlement_date}  fund {one.account}"
        for one in preview.instructions
    ]
    for title, lines in (("Open trades", trades), ("Held or live instructions", instructions)):
        if lines:
            yield f"{title} affected at this node: {len(lines):,}"
            yield from (f"  {line}" for line in _shorten(lines))
    yield from preview.consequences


def format_differences(differences: Sequence[Difference]) -> Iterator[str]:
    """Yield a line for each difference, removals first."""
    if not differences:
        yield "The master data stays as it is."
    for change, sign in _SIGNS.items():
        texts = [one.text for one in differences if one.change == change]
        yield from (f"{sign} {text}" for text in _shorten(texts))


def _shorten(lines: list[str]) -> list[str]:
    more = len(lines) - LINES_MAX
    return [*lines[:LINES_MAX], f"and {more:,} more"] if more > 1 else lines
