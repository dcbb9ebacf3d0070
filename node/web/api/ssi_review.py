"""Describe a change of SSIs in advance: the difference, and the trades and instructions touched."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from datetime import date, timedelta
from functools import cached_property
from typing import Final, Literal

from pydantic import Field
from pydantic.json_schema import SkipJsonSchema

from canonical.message import Role
from canonical.settlement.next_step import Standing
from canonical.settlement.standing_details import StandingDetail, Traded, TwoFitError, chosen
from node.core.base.list_files import ListRow
from node.core.base.output_model import OutputModel
from node.pipeline.guests.updates import GuestUpdate
from node.pipeline.history.trade_names import name_trade
from node.pipeline.preview.models import ActionPreview
from node.pipeline.settlement.details.contradictions import differs_from_ssi
from node.pipeline.settlement.details.guest_details import differs_from_guest_ssi
from node.pipeline.settlement.details.ssi_enrichment import choose_ssi
from node.pipeline.settlement.details.ssi_gaps import describe_gaps
from node.pipeline.settlement.records.records import was_sent
from node.pipeline.ssis.ssi import list_ssis
from node.pipeline.ssis.ssi_input import KEYS, VALUES, format_ssi
from node.pipeline.ssis.ssi_merge import MergedSsis, SsiBook, SsiFunds, is_altered, merge_ssi_rows
from node.pipeline.trade_view.stated_funds import read_funds
from node.pipeline.trade_view.trade_summary import TradeSummary, read_trade
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.change_impact import ChangeImpact, ChangeScope, find_impact

AFFECTED_MAX: Final = 200


class SsiValue(OutputModel):
    """One field of an SSI, before and after a change. Empty means not stated."""

    field: str
    before: str
    after: str


class SsiDifference(OutputModel):
    """The change to one SSI. scope: its keys. superseded: the date on which a later SSI takes over."""

    kind: Literal["new", "changed", "removed"]
    scope: dict[str, str]
    since: date
    superseded: date | None = None
    fields: tuple[SsiValue, ...]


class AffectedTrade(OutputModel):
    """A trade's fund that gets another SSI. reference: of the instruction, if there is one.

    state: the trade is open, its instruction is held, or the change contradicts a live instruction.
    """

    state: Literal["open", "held", "live"]
    trade: str
    reference: str
    fund: str
    settlement_date: date
    name: SkipJsonSchema[str] = Field(default="", exclude=True)  # for the page: the trade's reference


class SsiReview(OutputModel):
    """The effect of a change of SSIs. affected: the first 200 of affected_count, live instructions first.

    suspect_values: changes that a spreadsheet makes by itself, such as lost leading zeros.
    on_approval: with `preview`, the instructions that would leave if the change were approved now.
    """

    differences: tuple[SsiDifference, ...]
    affected: tuple[AffectedTrade, ...]
    affected_count: int
    suspect_values: tuple[SsiValue, ...] = ()
    on_approval: ActionPreview | None = None


class SsiReviewer:
    """Merges and reviews changes to one firm's or guest's SSIs, on one snapshot of the store."""

    def __init__(self, view: StoreReader, lei: str, today: date) -> None:
        self._view, self._lei, self._today = view, lei, today
        self._owner = view.network_state.public.sponsors.get(lei, lei)  # of the instructions
        self.current = list_ssis(view.connection, lei)
        self.funds = SsiFunds(view.network_state, lei)
        self.charset = view.network_state.now.find_charset(self._owner)
        self._before = SsiBook(self.current)

    def merge(self, rows: Iterable[ListRow], normalize: Callable[[str], str] | None = None) -> MergedSsis:
        """Work out the changes that rows make. normalize: see `merge_ssi_rows`."""
        return merge_ssi_rows(rows, self.current, self.funds.find_code, normalize=normalize)

    def describe_gaps(self, changes: Sequence[StandingDetail]) -> list[tuple[str, str]]:
        """Say what changed SSIs still lack, in English and Japanese."""
        network = self._view.network_state.now
        role = Role.BROKER if self.funds.is_broker else Role.INVESTOR
        return describe_gaps(changes, network.markets, role, network.by_lei[self._lei].bic)

    def review(self, changes: Sequence[StandingDetail]) -> SsiReview:
        """Describe what changes would do if they were approved now."""
        after, affected = SsiBook((*self.current, *changes)), list[AffectedTrade]()
        if changes:
            affected += sorted(self._list_instructions(after), key=lambda one: one.state != "live")
            if self._owner == self._lei:  # a guest's messages carry no SSI
                affected += self._list_trades(after)
        differences = tuple(self._compare(one, after) for one in changes)
        suspect = (
            value for one in differences for value in one.fields if is_altered(value.before, value.after)
        )
        return SsiReview(
            differences=differences,
            suspect_values=tuple(dict.fromkeys(suspect)),
            affected=tuple(affected[:AFFECTED_MAX]),
            affected_count=len(affected),
        )

    def _compare(self, detail: StandingDetail, after: SsiBook) -> SsiDifference:
        before = self._before.find_in_force(detail)
        old, new = format_ssi(before) if before else dict.fromkeys(VALUES, ""), format_ssi(detail)
        stated = (name for name in VALUES if old[name] or new[name])
        return SsiDifference(
            kind="removed" if detail.is_end else "changed" if before else "new",
            scope={name: new[name] for name in KEYS if new[name]},
            since=detail.since,
            superseded=after.find_next_date(detail),
            fields=tuple(SsiValue(field=name, before=old[name], after=new[name]) for name in stated),
        )

    @cached_property
    def _live(self) -> ChangeImpact:
        return find_impact(self._view, ChangeScope(parties={self._lei}), self._owner)

    def _list_instructions(self, after: SsiBook) -> Iterator[AffectedTrade]:
        differs = differs_from_ssi if self._owner == self._lei else differs_from_guest_ssi
        for record in self._live.instructions:
            one = record.instruction
            fund, day = one.account.code, one.terms.settlement_date
            old, new = (choose_ssi(book.list_for(fund), one) for book in (self._before, after))
            if old == new or record.standing not in (Standing.INCOMPLETE, Standing.INSTRUCTED):
                continue
            is_sent = was_sent(self._view.connection, record)
            if not is_sent or (differs(one, new) and day >= self._today - timedelta(days=1)):
                yield AffectedTrade(
                    state="live" if is_sent else "held",
                    trade=record.trade,
                    reference=one.reference,
                    name=name_trade(self._view.connection, record.trade, one.role),
                    fund=fund,
                    settlement_date=day,
                )

    def _list_trades(self, after: SsiBook) -> Iterator[AffectedTrade]:
        for trade, funds in self._open_funds:
            sides = (trade.broker_references, trade.investor_references)
            own, theirs = sides if trade.broker == self._lei else sides[::-1]
            reference, day = (*own, *theirs, trade.id)[0], trade.settlement_date
            for fund in funds:
                traded = Traded(fund, trade.currency or "", trade.isin, None, day)
                if _choose(self._before, traded) != _choose(after, traded):
                    yield AffectedTrade(
                        state="open", trade=trade.id, reference=reference, fund=fund, settlement_date=day
                    )

    @cached_property
    def _open_funds(self) -> list[tuple[TradeSummary, list[str]]]:
        found = list[tuple[TradeSummary, list[str]]]()
        for trade in self._live.trades:
            stored = read_trade(self._view.connection, trade.id)
            sides = read_funds(self._view.connection, stored.halves if stored else ()).values()
            found.append(
                (trade, sorted({key.partition(":")[2] for one in sides for key in one.nets}) or [""])
            )
        return found


def review_guest_ssis(view: StoreReader, updates: Iterable[GuestUpdate], today: date) -> Iterator[SsiReview]:
    """Review the changed SSIs of each admitted guest. A new guest has no trades yet."""
    for one in updates:
        if one.details and one.guest.id in view.network_state.public.sponsors:
            yield SsiReviewer(view, one.guest.id, today).review(one.details)


def _choose(book: SsiBook, traded: Traded) -> object:
    try:
        return chosen(book.list_for(traded.account), traded)
    except TwoFitError as error:
        return error.both
