"""The cash screen: each fund's payments and receipts per settlement date, from open to settled."""

from collections import Counter, defaultdict
from collections.abc import AsyncIterator, Iterable, Iterator
from dataclasses import dataclass, field, fields, replace
from datetime import date, datetime, timedelta
from decimal import Decimal
from functools import cached_property, partial
from itertools import groupby

from adapters.links.http.call import HttpRequest, HttpResponse, parse_query
from canonical.amounts import difference, total
from canonical.trade import Side
from node.core.base.output_model import OutputModel
from node.pipeline.clients.permissions import AccessRights, Permission
from node.pipeline.trade_view.own_terms import role_in
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.cash import CashLine, CashTotals, DateRange
from node.reporting.trade_index.index import TradeIndex
from node.reporting.trade_index.search_query import SearchQuery
from node.web.page.reports.trades_view import open_trades_url
from node.web.page.shell.day_fields import TypedDay
from node.web.page.shell.export import PREPARE_SECONDS, Rows, csv_response, text
from node.web.page.shell.renderer import get_translator
from node.web.page.shell.sources import PageData
from node.web.page.shell.trade_lists import search_trade_lines, wait_for_full_index
from node.web.page.shell.views import PageView, Viewer, ViewResult

DAYS_AHEAD = 30
LATEST = 20  # recent trades, whose most common settlement date is the default day
SECONDS_MAX = 0.5  # for the index to catch up


class CashQuery(OutputModel):
    """The cash screen's URL parameters. day: the settlement date; by default the latest trades'."""

    day: TypedDay | None = None


@dataclass(frozen=True, slots=True)
class FundCash:
    """A fund's cash totals in one currency. investor: the manager's name, unless it is the user's.

    theirs: the open trades at the counterparty's figures. difference: what has settled less what was
    instructed. The other totals are as in CashLine.
    """

    account: str
    investor: str
    agreed: CashTotals
    open: CashTotals
    theirs: CashTotals
    instructed: CashTotals
    settled: CashTotals
    excess: CashTotals = field(default_factory=CashTotals)
    difference: CashTotals = field(default_factory=CashTotals)
    cancelling: CashTotals = field(default_factory=CashTotals)

    @property
    def uninstructed(self) -> CashTotals:
        """The agreed totals that have not been instructed to a custodian."""
        return self.agreed + self.excess + self.difference - self.instructed - self.settled

    @property
    def whole(self) -> CashTotals:
        """The totals of agreed and open trades, by their present terms alone."""
        return self.agreed + self.open + replace(self.difference, trades=0)

    @property
    def may_change(self) -> Decimal:
        """The change in net cash if the counterparty's figures are right; negative for less."""
        return difference(self.theirs.net, self.open.net)

    @property
    def amounts(self) -> dict[str, Decimal]:
        """The amounts by column name."""
        return {
            "cash_paid": self.settled.pays,
            "cash_pays_instructed": self.instructed.pays,
            "cash_pays": self.uninstructed.pays,
            "cash_pays_open": self.open.pays,
            "cash_received": self.settled.receives,
            "cash_receives_instructed": self.instructed.receives,
            "cash_receives": self.uninstructed.receives,
            "cash_receives_open": self.open.receives,
            "cash_left_out": (
                self.whole - self.open - self.uninstructed - self.instructed - self.settled
            ).net,
            "cash_net": self.whole.net,
            "cash_change": self.may_change,
        }

    @property
    def unknown(self) -> dict[str, int]:
        """How many amounts the sums lack, by column name. The direction of such an amount is not kept."""
        return {
            "cash_net": self.whole.unstated,
            "cash_change": abs(self.theirs.unstated - self.open.unstated),
        }

    @property
    def is_open(self) -> bool:
        """Whether it has open trades, even if only the counterparty states them in this currency."""
        return bool(self.open.trades or self.theirs.trades)


@dataclass(frozen=True)
class DayCash:
    """The cash of all funds for one day and currency. is_held: the user is their trust bank."""

    day: date
    currency: str
    funds: tuple[FundCash, ...]
    is_held: bool = False

    @cached_property
    def all_funds(self) -> FundCash:
        """The funds added up."""
        columns = ((getattr(fund, one.name) for fund in self.funds) for one in fields(FundCash)[2:])
        return FundCash("", "", *(sum(one, CashTotals()) for one in columns))

    @property
    def excess(self) -> Decimal:
        """The payments and receipts that are instructed or settled, and not agreed."""
        return total(one for fund in self.funds for one in (fund.excess.pays, fund.excess.receives))

    @property
    def is_settled(self) -> bool:
        """Whether every amount has settled in full."""
        rest = self.all_funds.whole - self.all_funds.settled
        return bool(self.all_funds.settled.trades) and not (rest.pays or rest.receives or rest.unstated)

    @property
    def unknown(self) -> Counter[str]:
        """How many amounts the sums lack, by column name."""
        return sum((Counter(fund.unknown) for fund in self.funds), Counter[str]())

    @property
    def with_open(self) -> tuple[FundCash, ...]:
        """The funds with open trades."""
        return tuple(fund for fund in self.funds if fund.is_open)

    @property
    def cancelling(self) -> Decimal:
        """The payments and receipts of the instructions whose cancellation no custodian has confirmed."""
        return total(one for fund in self.funds for one in (fund.cancelling.pays, fund.cancelling.receives))


@dataclass(frozen=True, slots=True)
class UnallocatedCash:
    """The open blocks of one currency and direction that have no funds yet. gross: in whole units."""

    currency: str
    is_payment: bool
    gross: Decimal
    count: int


@dataclass(frozen=True, slots=True)
class CashPage:
    """The cash screen's data. shown: the chosen day by currency, the busiest first.

    others: the days from today on. complete_from: see IndexProgress. is_agreed_alone: the user is a third
    party, which sees no open trades.
    """

    day: date
    shown: tuple[DayCash, ...]
    others: tuple[DayCash, ...]
    has_investors: bool
    at: datetime
    complete_from: date | None
    is_agreed_alone: bool
    blocks: tuple[UnallocatedCash, ...] = ()

    @property
    def is_instructed(self) -> bool:
        """Whether any trade shown is instructed or settled."""
        return any((one.all_funds.instructed + one.all_funds.settled).trades for one in self.shown)

    @property
    def columns_without_figures(self) -> frozenset[str]:
        """The all-zero columns, which are hidden to save space. The net column always stays."""
        amounts = [fund.amounts for one in self.shown for fund in one.funds]
        names = amounts[0].keys() - {"cash_net"} if amounts else ()
        unknown = {name for one in self.shown for name in one.unknown}
        return frozenset(
            name for name in names if name not in unknown and not any(one[name] for one in amounts)
        )


def views(sources: PageData) -> tuple[PageView, ...]:
    """Return the views of the cash screen and its CSV export."""
    return (
        PageView("/cash", Permission.CASH, partial(_cash, sources), tab="cash"),
        PageView("/cash.csv", Permission.CASH, partial(_file, sources), seconds_max=PREPARE_SECONDS),
    )


async def _cash(sources: PageData, call: HttpRequest, reader: Viewer) -> ViewResult:
    asked, rights = parse_query(call, CashQuery), reader.rights
    question = partial(build_cash_page, rights, asked.day, sources.now())
    whose = rights.institution, rights.client if rights.copy_scope is not None else ""
    found = await sources.query_cached(("cash", *whose, asked.day), question, reader.language)
    return ViewResult("cash.html", {"page": found, "open_trades": open_trades_url})


def build_cash_page(
    rights: AccessRights, day: date | None, at: datetime, store: StoreReader, index: TradeIndex
) -> CashPage:
    """Build an institution's cash screen: one day in detail, and the coming days in summary."""
    filled = index.catch_up(store, SECONDS_MAX)
    now = at.astimezone(store.zone)
    today = now.date()
    ahead = DateRange(today, today + timedelta(days=DAYS_AHEAD))
    every = _by_day(store, rights, index, ahead)
    chosen = day or _day_of_latest(rights, today, store, index) or today
    is_ahead = ahead.first <= chosen <= ahead.last
    asked = every if is_ahead else _by_day(store, rights, index, DateRange(chosen, chosen))
    shown = sorted((one for one in asked if one.day == chosen), key=lambda one: -one.all_funds.whole.trades)
    return CashPage(
        day=chosen,
        shown=tuple(shown),
        others=tuple(one for one in every if one.day != chosen),
        has_investors=any(fund.investor for one in shown for fund in one.funds),
        at=now,
        complete_from=filled.complete_from,
        is_agreed_alone=rights.copy_scope is not None,
        blocks=_sum_unallocated(index, rights.institution, chosen) if rights.copy_scope is None else (),
    )


def _sum_unallocated(index: TradeIndex, institution: str, day: date) -> tuple[UnallocatedCash, ...]:
    """Sum the blocks that settle on a day, and that the funds' totals lack."""
    found = defaultdict[tuple[str, bool], list[Decimal]](list)
    for one in index.list_open(institution):
        is_due = one.settlement_date == day and one.rejected_by is not role_in(one, institution)
        if is_due and not one.funds_total and one.quantity and one.price and one.currency:
            is_payment = (one.side is Side.BUY) is (one.investor == institution)
            factor = (one.bond.factor if one.bond else None) or 1
            found[one.currency, is_payment].append(one.quantity * one.price * factor)
    return tuple(
        UnallocatedCash(*key, total(amounts).to_integral_value(), len(amounts))
        for key, amounts in sorted(found.items())
    )


def _day_of_latest(rights: AccessRights, today: date, store: StoreReader, index: TradeIndex) -> date | None:
    """Return the settlement date of most of the latest trades."""
    asked = SearchQuery(limit=LATEST)
    if rights.copy_scope is None:
        latest = index.latest_day(rights.institution, today)
        if latest is None:
            return None
        asked = replace(asked, traded=DateRange(latest, latest))
    days = Counter(line.settlement_date for line in search_trade_lines(rights, asked, store, index).lines)
    return next((day for day, _ in days.most_common(1)), None)


def _by_day(store: StoreReader, rights: AccessRights, index: TradeIndex, days: DateRange) -> list[DayCash]:
    found: Iterable[CashLine]
    if rights.copy_scope is None:
        found = index.deduplicated_cash(store, rights.institution, days)
    else:
        found = _agreed(index.cash(rights.institution, days, funds=rights.copy_scope.funds or None))
    ordered = sorted(found, key=lambda line: (line.settlement_date, line.currency, line.account.code))
    return [
        DayCash(
            day,
            currency,
            tuple(_fund(store, rights.institution, line) for line in of_day),
            is_held=rights.copy_scope is not None,
        )
        for (day, currency), of_day in groupby(
            ordered, key=lambda line: (line.settlement_date, line.currency)
        )
    ]


def _agreed(every: Iterable[CashLine]) -> Iterator[CashLine]:
    """Keep only the agreed totals, without open trades or settlement progress."""
    for line in every:
        if line.agreed.trades:
            yield CashLine(
                line.settlement_date, line.investor, line.account, line.currency, line.agreed, CashTotals()
            )


def _fund(store: StoreReader, institution: str, line: CashLine) -> FundCash:
    investor = store.name_of(line.investor) if line.investor != institution else ""
    sums = (line.agreed, line.open, line.theirs, line.instructed, line.settled, line.excess)
    return FundCash(line.account.code, investor, *sums, line.over - line.short, line.cancelling)


async def _file(sources: PageData, call: HttpRequest, reader: Viewer) -> HttpResponse:
    return await export_cash(sources, reader.rights, parse_query(call, CashQuery).day, reader.language)


async def export_cash(
    sources: PageData, rights: AccessRights, day: date | None, language: str
) -> HttpResponse:
    """Export each fund's cash on a settlement date, for the page and the API."""
    header = get_translator(language).texts["cash_columns"].split("|")
    await wait_for_full_index(sources)
    page = await sources.ask(partial(build_cash_page, rights, day, sources.now()))
    return await csv_response(f"cash-{page.day}", header, _rows(page))


async def _rows(page: CashPage) -> AsyncIterator[Rows]:
    for one in page.shown:
        yield [_row(one, fund) for fund in one.funds]


def _row(of: DayCash, fund: FundCash) -> list[object]:
    """Format a fund as an export row, with plain numbers. A sum of only unknown amounts is left empty."""
    agreed, still, whole = fund.agreed, fund.open, fund.whole
    sums = (
        *((part.pays, part.unstated) for part in (agreed, still)),
        *((part.receives, part.unstated) for part in (agreed, still)),
        (whole.net, whole.unstated),
        (fund.may_change, fund.unknown["cash_change"]),
    )
    amounts = ("" if unknown and not amount else f"{amount:f}" for amount, unknown in sums)
    counts = (whole.trades, still.trades, whole.unstated)
    carried_out = (fund.instructed.pays, fund.settled.pays, fund.instructed.receives, fund.settled.receives)
    adjustment = fund.amounts["cash_left_out"]
    cells = (of.day.isoformat(), text(fund.account), text(fund.investor), of.currency)
    carried_cells = (
        "" if of.is_held else f"{amount:f}" for amount in (*carried_out, adjustment)
    )  # a third party may not know
    return [*cells, *amounts, *counts, *carried_cells]
