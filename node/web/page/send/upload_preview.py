"""Prepares an upload's questions, or its preview with warnings and totals, for the templates."""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from decimal import Decimal
from itertools import islice
from typing import Final, NamedTuple

from adapters.formats.delimited.grid import GridRow
from adapters.formats.delimited.table import TableColumn, column_letter
from canonical.amounts import plain
from canonical.fund_amounts import FUND_AMOUNTS
from canonical.problems import Problem
from node.pipeline.clients.rejection_log import latest_rejection
from node.pipeline.clients.staff import staff_name
from node.pipeline.history.trade_outline import TradeOutline
from node.pipeline.inbound.restated_deals import read_deal
from node.pipeline.tables.base.findings import Finding
from node.pipeline.tables.base.questions import Question, Scope
from node.pipeline.tables.base.summary import FundSummary, Total, UploadedTrade, sum_by_side
from node.pipeline.tables.columns.column_guess import format_examples
from node.pipeline.tables.columns.meanings import IGNORED, QUANTITY_OF, label_of
from node.reporting.breaks.base.models import Words
from node.reporting.breaks.queue.queue_item_builder import QueueItemBuilder
from node.reporting.breaks.rejections.japanese_problems import translate_problem
from node.reporting.breaks.rejections.problem_texts import describe_problem
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.cash import DateRange
from node.reporting.trade_index.index import TradeIndex
from node.reporting.trade_index.search_query import SearchQuery
from node.web.page.send.rejected_view import explain, label_cell
from node.web.page.shell.renderer import Translator, in_language
from node.web.page.shell.views import ViewResult
from node.workflow.uploads.changes import Outcome, PreviewedTrade
from node.workflow.uploads.correction_preview import CorrectionPreview
from node.workflow.uploads.plausibility import (
    RECENT_DAYS,
    RECENT_TRADES_MAX,
    collect_trades,
    describe_block,
    find_duplicate,
    find_tariff_departures,
    find_warnings,
)
from node.workflow.uploads.preview import Preview
from node.workflow.uploads.worked_rows import WorkedRow

QUESTIONS_SHOWN_MAX: Final = 500  # the rest follow on the next screen
_INDEX_SECONDS: Final = 0.5
_ORDER: Final = tuple(Outcome)


class PreviewEntry(NamedTuple):
    """An uploaded trade with its warnings. rejection: why the node rejected it when last sent."""

    trade: PreviewedTrade
    warnings: tuple[Finding, ...] = ()
    rejection: tuple[Problem, ...] = ()

    @property
    def amounts(self) -> list[str]:
        """The names of the amounts that the trade has, before or after."""
        funds = [fund for one in (self.trade.before, self.trade.after) if one for fund in one.funds]
        return [name for name in FUND_AMOUNTS if any(name in fund.amounts for fund in funds)]


@dataclass(frozen=True, slots=True)
class PreviewPage:
    """An upload as the page shows it. trades: those that need the reader stand first.

    corrected: the trades of a correction, each with the names of its counterparty and security.
    """

    preview: Preview
    trades: tuple[PreviewEntry, ...]
    institutions: Mapping[str, str]
    corrected: tuple[tuple[TradeOutline, str, Words], ...] = ()

    def show(self, *, shows_all: bool = False, **values: object) -> ViewResult:
        """Return the questions while any are open or `shows_all` is set, and else the preview."""
        preview = self.preview
        asks = preview.layout is not None and (shows_all or preview.questions or preview.has_column_errors)
        defaults = {
            "name": "",
            "sent": "",
            "proposal": None,
            "answered": "",
            "is_typed": False,
            "shows_all": shows_all,
        }
        helpers = {
            "describe": describe,
            "letter": column_letter,
            "number": format_number,
            "price": _price,
            "paid": _paid,
            "samples": format_examples,
        }
        template = "upload_questions.html" if asks and not values.get("proposal") else "upload_preview.html"
        if isinstance(preview, CorrectionPreview):
            template = "correction_preview.html"
            values |= {"label": label_cell, "explain": explain, "trades": self.corrected}
        return ViewResult(template, {**defaults, **helpers, **values, "page": self, "preview": preview})

    @property
    def totals(self) -> tuple[Total, ...]:
        """The totals of the trades that will be sent; once they are sent, of those."""
        trades = self.preview.sending or [one for one in self.preview.trades if one.outcome is Outcome.SENT]
        return sum_by_side(trade.after for trade in trades if trade.after is not None)

    @property
    def warnings(self) -> int:
        """The number of warnings about what will be sent."""
        return sum(len(one.warnings) for one in self.trades if one.trade.messages)

    def columns(self) -> Iterator[tuple[TableColumn, Question]]:
        """Yield each column with the question for its meaning."""
        asked = (one for one in self.preview.form.questions.values() if one.scope is Scope.COLUMN)
        yield from zip(self.preview.layout.table.columns if self.preview.layout else (), asked, strict=True)

    def unit_question(self, index: int) -> Question | None:
        """Return the question for a column's unit; None unless the column is numeric."""
        return next((one for one in self.preview.form.questions.values() if one.column == index), None)

    @staticmethod
    def describe_amounts(say: Translator, row: WorkedRow) -> str:
        """List the amounts of a worked row, as they follow from their columns' units."""
        return " · ".join(
            f"{say(label_of(name))} {say.money(plain(one), row.currency)}"
            for name, one in row.amounts.items()
        )

    def questions(self, *, answered: bool) -> Sequence[Question]:
        """Return the questions about notation and rows that are answered, or else those that are open."""
        form = self.preview.form
        asked = (one for one in form.questions.values() if one.scope in (Scope.LAYOUT, Scope.FILE))
        found = sorted((one for one in asked if (one.key in form.answers) == answered), key=_is_of_file)
        return found[:QUESTIONS_SHOWN_MAX]

    @property
    def ignored(self) -> list[str]:
        """The names of the columns that the firm has chosen not to send."""
        meanings = self.preview.layout.meanings if self.preview.layout else {}
        return [one.name or one.letter for one, _ in self.columns() if meanings[one.index] == IGNORED]

    def meaning(self, say: Translator, index: int) -> str:
        """Return the label of a column's meaning."""
        meaning = self.preview.layout.meanings[index] if self.preview.layout else IGNORED
        if meaning.startswith(QUANTITY_OF):
            return say("means_quantity_of", text=meaning.removeprefix(QUANTITY_OF))
        return say(label_of(meaning or IGNORED))

    def source_rows(self, lines: Sequence[int | None]) -> list[GridRow]:
        """Return rows as they stand in the file."""
        rows = self.preview.layout.table.rows_by_line if self.preview.layout else {}
        return [rows[line] for line in dict.fromkeys(lines) if line is not None and line in rows]


def build_page(
    store: StoreReader, index: TradeIndex, institution: str, preview: Preview, at: datetime
) -> PreviewPage:
    """Add the warnings to a preview, and order its trades."""
    if isinstance(preview, CorrectionPreview):
        name_security = QueueItemBuilder(store, institution, at).name_security
        deals = filter(None, (read_deal(institution, one) for one in preview.corrected.messages))
        named = ((one, store.name_of(one.counterparty), name_security(one.isin)) for one in deals)
        return PreviewPage(preview, (), {}, tuple(named))
    network, today = store.network_state.now, at.astimezone(store.zone).date()
    recent = SearchQuery(traded=DateRange(today - timedelta(days=RECENT_DAYS), today + timedelta(days=1)))
    if preview.trades:
        index.catch_up(store, _INDEX_SECONDS)
    trades = islice(index.search_all(institution, recent), RECENT_TRADES_MAX if preview.trades else 0)
    own = collect_trades(trades, network.by_lei[institution].role)
    orders = Counter(one.after.order for one in preview.sending if one.after is not None)
    cancelled = {
        describe_block(one.before)
        for one in preview.trades
        if one.before and one.draft.cancels and one.outcome is not Outcome.SKIP
    }
    shown = []
    for trade in preview.trades:
        if preview.layout is None or trade.after is None or trade.outcome in (Outcome.SENT, Outcome.SKIP):
            shown.append(PreviewEntry(trade))
            continue
        warnings = [*trade.draft.warnings, *find_warnings(trade.after, preview.layout.known, own, today)]
        warnings += find_tariff_departures(store, trade.draft.messages)
        if (
            trade.outcome is Outcome.NEW
            and trade.question is None
            and describe_block(trade.after) not in cancelled
        ):
            warnings += find_duplicate(trade.after, own)
        if trade.after.order and orders[trade.after.order] > 1:
            warnings.append(Finding("order_twice", values={"order": trade.after.order}))
        rejection = latest_rejection(store.connection, staff_name(institution), trade.after.reference)
        shown.append(PreviewEntry(trade, tuple(warnings), rejection))
    shown.sort(key=lambda one: (_ORDER.index(one.trade.outcome), not one.warnings))
    return PreviewPage(preview, tuple(shown), {lei: store.name_of(lei) for lei in network.by_lei})


def _is_of_file(question: Question) -> bool:
    return question.scope is Scope.FILE


def format_number(value: Decimal | None) -> str:
    """Format a figure with thousands separators."""
    return "" if value is None else f"{Decimal(plain(value)):,f}".replace("-", "−")


def _price(trade: UploadedTrade) -> str:
    return (
        f"{format_number(trade.price.value.scaleb(2))}%"
        if trade.is_bond
        else format_number(trade.price.value)
    )


def _paid(fund: FundSummary) -> str:
    """Format what a fund pays in another currency: the amount and rate as far as they are stated."""
    paid = fund.settlement_amount
    if paid is None:
        return fund.settlement_currency or ""
    rate = paid.rate and f" ({paid.rate.unit_currency}/{paid.rate.quoted_currency} {paid.rate.value})"
    return f"{format_number(paid.net.amount)} {paid.net.currency}{rate or ''}"


def describe(say: Translator, finding: Finding | Problem) -> str:
    """Return the text of a finding or a problem in the reader's language."""
    problem = finding if isinstance(finding, Problem) else finding.problem
    if problem is not None:
        of_file = say.texts.get(f"problem_{problem.field}_{problem.rule}")  # advice that fits spreadsheets
        if of_file and say.language == "ja":
            return of_file
        if isinstance(finding, Problem) or finding.column is None:
            return in_language(describe_problem(problem.model_copy(update={"line": None})), say.language)
        return translate_problem(problem) if say.language == "ja" else problem.text  # beside its marked cell
    assert isinstance(finding, Finding)
    values = {
        name: format_number(one) if isinstance(one, Decimal) else one for name, one in finding.values.items()
    }
    if "meaning" in values:
        values["meaning"] = say(str(values["meaning"]))
    return say(f"upload_{finding.code}", **values)
