"""The screen of one trade: why it is open, who must act, both sides' figures, near matches and history."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from functools import partial
from http import HTTPStatus
from zoneinfo import ZoneInfo

from adapters.links.http.call import HttpRequest
from canonical.amounts import plain
from canonical.guest_ids import is_guest_id
from canonical.message import Role
from canonical.result import Difference, TradeStatus
from canonical.settlement.conditions import flatten_settlement
from canonical.settlement.would_fail import DISPUTED, knows_best
from canonical.trade import Settlement
from node.consortium.network.guest import Guest
from node.core.store.archived_days import skip_if_unreadable
from node.pipeline.clients.permissions import AccessRights, Permission
from node.pipeline.history.own_references import is_generated
from node.pipeline.settlement.records.records import load_instructions
from node.pipeline.settlement.status.fund_status import FundSettlementStatus, list_settlement_statuses
from node.pipeline.trade_view.dry_run import calculate_trade
from node.pipeline.trade_view.own_terms import summarize_for
from node.pipeline.trade_view.pairing import find_agreed_twins, find_corrected
from node.pipeline.trade_view.trade_summary import read_trade
from node.reporting.breaks.base.models import TradeExplanation, Words
from node.reporting.breaks.base.open_trade import OTHER, OpenTrade
from node.reporting.breaks.base.queue_models import is_holding
from node.reporting.breaks.open_trades.backlog import is_processing
from node.reporting.breaks.open_trades.break_texts import describe_deal
from node.reporting.breaks.open_trades.reasons import MISMATCHES
from node.reporting.inspection.confirmations import list_confirmations, list_confirmed_funds
from node.reporting.inspection.security_names import SecurityNames
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.web.api.trade_explanation import explain_with_approvals
from node.web.api.trade_models import ListedTrade, TradeShown, build_agreement
from node.web.api.trades import add_near_match, load_trade_details
from node.web.page.shell.sources import PageData
from node.web.page.shell.views import PageView, Viewer, ViewResult
from node.web.page.trade.actions_view import ActionPanel, build_action_panel, read_back
from node.web.page.trade.approvals_view import (
    ProposalCard,
    UnsentProposal,
    find_unsent_proposal,
    list_proposal_cards,
)
from node.web.page.trade.fund_figures import FigureRow, FundComparison, build_figure_row, compare_funds
from node.web.page.trade.fund_table import FundTable, tabulate_funds, tabulate_pairs
from node.web.page.trade.notes_view import NotesPanel, build_notes_panel
from node.web.page.trade.proposals_view import may_propose
from node.web.page.trade.trade_timeline import TimelineEvent, build_timeline
from node.workflow.action_handlers.both_sides import SideCheck
from node.workflow.action_handlers.protocol import ActionStatus, request_action, request_approval
from node.workflow.audit_trail.guests import describe_guest_side, find_guest
from node.workflow.trade_actions.offers import ACCEPTING

CANDIDATES_MAX = 5
_OWN_TERMS = ("settlement_date", "side", "isin", "japan_code", "currency", "bond")


@dataclass(frozen=True, slots=True)
class CandidateTrade:
    """A counterparty's trade that may be the same one, compared field by field, with its references."""

    trade: str
    references: tuple[str, ...]
    table: FundTable


@dataclass(frozen=True, slots=True)
class TradeScreen:
    """The data of one trade's screen.

    why: None for a third party. sides: the two column headings; the first is empty for the user's own side.
    has_submitted: which sides have submitted. withheld: the counterparty's figures wait for the user's own.
    beside: the near match if is_meant, else the equally good candidates. corrects: own earlier messages that
    this one was probably meant to replace. references: the firm's own. story: None if it needs an archived
    day whose file cannot be read.
    """

    trade: ListedTrade
    title: Words
    references: tuple[str, ...]
    why: TradeExplanation | None
    sides: tuple[str, str]
    has_submitted: tuple[bool, bool]
    withheld: bool
    sheets: tuple[FundComparison, ...]
    beside: tuple[CandidateTrade, ...]
    is_meant: bool
    corrects: tuple[str, ...]
    story: tuple[TimelineEvent, ...] | None
    also: tuple[ListedTrade, ...]
    acts: ActionPanel
    notes: NotesPanel | None
    settling: tuple[FundSettlementStatus, ...]
    lacks_ssi: bool
    funds: FundTable
    zone: ZoneInfo
    support_email: str | None
    guest: Guest | None
    guest_side: str

    @property
    def tolerated(self) -> FundTable:
        """Both sides' figures that match only within tolerance."""
        return tabulate_pairs((one.account, one.tolerated) for one in self.sheets)

    @property
    def relabelled(self) -> FundTable:
        """Both sides' charges that differ only in their labels."""
        return tabulate_pairs((one.account, one.relabelled) for one in self.sheets)

    @property
    def settlement_reasons(self) -> dict[Words, list[str]]:
        """The funds under each reason for an instruction's state, except the reason that the banner gives."""
        found = dict[Words, list[str]]()
        is_disputed = any(is_holding(card.message) for card in self.acts.conflicts)
        for fund in self.settling:
            if is_disputed and fund.is_dismissed:  # its reason asks for an instruction by hand
                continue
            for english, japanese in fund.why:
                found.setdefault(Words(en=english, ja=japanese), []).append(fund.account)
        if self.why is None or self.trade.status is not TradeStatus.MATCH_AGREED or not self.why.cause:
            return found
        if len(found) == 1 and self.why.outcome.settlement.state == "held":
            return {}
        banner = self.why.reason.en.casefold()
        return {
            one: funds
            for one, funds in found.items()
            if re.split("[.;] ", one.en)[0].casefold() not in banner
        }

    @property
    def button(self) -> str:
        """The name of the button that resolves the break by the tariff; empty if the user has none."""
        why, acts = self.why, self.acts
        if why is None or why.is_others_cause or (why.cause or "").partition("-")[0] not in MISMATCHES:
            return ""
        resolving = (
            one.offer.text_code
            for one in acts.acts
            if one.offer.is_by_tariff or (one.offer.act in ACCEPTING and not one.breaches.departures)
        )
        return next(resolving, "correct" if acts.own.funds else "")

    @property
    def accepts_off_tariff(self) -> bool:
        """Whether the counterparty's figures can be accepted, but depart from the signed tariff."""
        return any(one.offer.act in ACCEPTING and one.breaches.departures for one in self.acts.acts)


def views(sources: PageData) -> tuple[PageView, ...]:
    """Return the view of a trade's screen."""
    return (PageView("/trades/{name}", Permission.TRADES, partial(_trade, sources)),)


async def _trade(sources: PageData, call: HttpRequest, reader: Viewer) -> ViewResult:
    name, at = call.names["name"], sources.now()

    def question(
        store: StoreReader, index: TradeIndex
    ) -> tuple[TradeScreen, tuple[ProposalCard, ...], UnsentProposal | None, bool] | None:
        del index
        shown = build_trade_page(store, reader.rights, name, at)
        if shown is None:
            return None
        trade = shown.trade.trade
        waiting = list_proposal_cards(store, reader, trade=trade)
        if is_barred := may_propose(reader) and SideCheck(store, reader.person).bars_trade(trade):
            allowed = reader.rights.allowed - {Permission.ACT}  # so that no button or form is offered
            read_only = build_trade_page(store, replace(reader.rights, allowed=allowed), name, at)
            shown = replace(read_only or shown, notes=shown.notes)
            waiting = tuple(replace(one, can_answer=False) for one in waiting)
        return shown, waiting, find_unsent_proposal(store, reader, trade, shown.acts.seen), is_barred

    response = await sources.ask(question, reader.language)
    if response is None:  # forbidden and unknown trades get the same response
        is_behind = await sources.ask(lambda store, _: is_processing(store, reader.rights))
        return ViewResult("no_trade.html", {"name": name, "is_processing": is_behind}, HTTPStatus.NOT_FOUND)
    found, waiting, down, is_barred = response
    acted, noted, answered = (
        one if (one := call.query.get(name, "")) in set(ActionStatus) else ""
        for name in ("told", "noted", "answered")
    )
    back = read_back(call.query)
    results = {"acted": acted, "noted": noted, "answered": answered}
    return show_trade_page(found, waiting, down=down, back=back, is_barred=is_barred, **results)


def show_trade_page(page: TradeScreen, waiting: Sequence[ProposalCard] = (), **context: object) -> ViewResult:
    """Pair a trade's screen with its template. context: further values, such as an action's status."""
    defaults = {"acted": "", "noted": "", "answered": "", "down": None, "back": "", "is_barred": False}
    return ViewResult(
        "trade.html",
        {"page": page, "waiting": waiting, **defaults, **context},
        previews={
            one.offer.name: request_action(page.trade.trade, one.offer.name, one.offer.act)
            for one in page.acts.acts
        }
        | {one.id: request_approval(one.id) for one in waiting},
    )


def build_trade_page(store: StoreReader, rights: AccessRights, name: str, at: datetime) -> TradeScreen | None:
    """Build the screen of the latest trade with this reference or id; None if the user may see none."""
    shown = load_trade_details(store, rights, name)
    if shown is None:
        return None
    trade, is_whole = shown.trade, rights.copy_scope is None
    reader = Role.BROKER if rights.institution == trade.broker_lei else Role.INVESTOR
    if is_whole:
        shown = _with_last_agreement(store, add_near_match(store, shown))
        trade = _with_own_terms(store, trade, reader)
    names = {Role.BROKER: trade.broker, Role.INVESTOR: trade.investor}
    statements = {Role.BROKER: shown.broker_said, Role.INVESTOR: shown.investor_said}
    calculation = shown.calculation
    if is_whole and (calculation is None or shown.agreed is None):  # an open trade's rules may have changed
        calculation = calculate_trade(store.connection, store.network_state, trade.trade)
    own = trade.broker_references if reader is Role.BROKER else trade.investor_references
    sheets = tuple(compare_funds(shown, calculation, reader))
    settling = list_settlement_statuses(store.connection, rights.institution, trade.trade) if is_whole else ()
    instructed = dict(_list_instructed_details(store, rights.institution, trade.trade)) if is_whole else {}
    lacking = {field for fund in settling for field in fund.lacks if Permission.ACT in rights.allowed}
    is_two_sided = all(statements.values()) or any(row.differs for one in sheets for row in one.rows)
    return TradeScreen(
        trade=trade,
        title=_title(store, trade, at),
        references=_heading_references(own) if is_whole else (),
        why=explain_with_approvals(store, rights.institution, trade.trade, at) if is_whole else None,
        sides=("" if is_whole else names[reader], names[OTHER[reader]]),
        has_submitted=(bool(statements[reader]), bool(statements[OTHER[reader]])),
        withheld=any(line.withheld for one in statements[OTHER[reader]] for line in one.funds),
        sheets=sheets,
        beside=tuple(_beside(store, rights, shown, reader)),
        is_meant=shown.partner is not None,
        corrects=_earlier(store, trade.trade) if is_whole and own else (),
        story=_story(store, rights, trade.trade, own) if is_whole else (),
        also=tuple(one.trade for name in shown.also if (one := load_trade_details(store, rights, name))),
        acts=build_action_panel(store, rights, trade.trade),
        notes=build_notes_panel(store, rights, trade.trade),
        settling=settling,
        lacks_ssi=any(one != DISPUTED and knows_best(one) is not OTHER[reader] for one in lacking),
        funds=tabulate_funds(sheets, settling, instructed, is_two_sided=is_two_sided),
        zone=store.zone,
        guest=find_guest(store, trade.trade),
        guest_side=describe_guest_side(store, rights, trade.trade, store.language or "en"),
        support_email=store.settings.page.support_email if store.settings.page else None,
    )


def _list_instructed_details(
    store: StoreReader, institution: str, trade: str
) -> Iterator[tuple[str, dict[str, str]]]:
    """Yield each fund's place, agents and accounts as instructed. An amendment need not repeat them.

    A guest has no instructions, and sees the details of its confirmation.
    """
    found = [one[-1].instruction for one in load_instructions(store.connection, institution, trade).values()]
    for last in list_confirmations(store, institution, trade)[-1:] if is_guest_id(institution) else ():
        found += (fund.delivery for fund in list_confirmed_funds(store, institution, last))
    for one in found:
        details = {"place": one.place, one.role.value: one.own, OTHER[one.role].value: one.other}
        named = dict(flatten_settlement(Settlement.model_validate(details)))
        if one.has_two_places:
            named |= {
                "settlement_place": (one.own_place if is_guest_id(institution) else one.place) or "",
                f"{one.role}_depository": one.own_place or "",
                f"{OTHER[one.role]}_depository": one.place or "",
            }
        yield one.account.code, named


def _story(
    store: StoreReader, rights: AccessRights, trade: str, own: Sequence[str]
) -> tuple[TimelineEvent, ...] | None:
    """Build the timeline; None without its day's file, since an open trade can be resolved without it."""
    story = None
    with skip_if_unreadable(store.connection):
        story = build_timeline(store, rights, trade, own)
    return story  # noqa: RET504 - the block may end early


def _with_own_terms(store: StoreReader, trade: ListedTrade, reader: Role) -> ListedTrade:
    """Put a side's own terms in the API's trade, which has those of the side that sent first."""
    stored = read_trade(store.connection, trade.trade)
    assert stored is not None, "it was read from the same snapshot"
    own = summarize_for(store.connection, stored, reader)
    terms = {name: getattr(own, name) for name in _OWN_TERMS}
    figures = {"quantity": own.quantity, "price": own.price}
    return trade.model_copy(
        update=terms | {name: plain(one) for name, one in figures.items() if one is not None}
    )


def _with_last_agreement(store: StoreReader, shown: TradeShown) -> TradeShown:
    """Give a trade that both sides have cancelled the figures on which they had agreed."""
    is_cancelled = shown.trade.status is TradeStatus.CANCEL_AGREED
    stored = read_trade(store.connection, shown.trade.trade) if is_cancelled else None
    return shown.model_copy(update={"agreed": build_agreement(stored.last_agreed)}) if stored else shown


def _heading_references(own: tuple[str, ...]) -> tuple[str, ...]:
    """Return the references that the firm itself has given a trade."""
    return tuple(one for one in own if not is_generated(one))


def _earlier(store: StoreReader, trade: str) -> tuple[str, ...]:
    """Return own messages that this trade may be meant to correct: open ones, else agreed ones."""
    return find_corrected(store.connection, trade) or find_agreed_twins(store.connection, trade)


def _title(store: StoreReader, trade: ListedTrade, at: datetime) -> Words:
    names = SecurityNames(store.network_state)
    deal = OpenTrade(
        id=trade.trade,
        broker=trade.broker_lei,
        investor=trade.investor_lei,
        side=trade.side,
        security=names.label(trade.isin, trade.japan_code),
        english_security=names.label(trade.isin, trade.japan_code, "en"),
        bond=trade.bond,
        trade_date=trade.trade_date,
        settlement_date=trade.settlement_date,
        since=at,
        status=trade.status,
        quantity=trade.quantity,
        price=trade.price,
    )
    return describe_deal(deal)


def _beside(
    store: StoreReader, rights: AccessRights, shown: TradeShown, reader: Role
) -> Iterator[CandidateTrade]:
    """Yield the trades that may be the missing side of an unmatched trade."""
    partner = shown.partner
    for name in (partner.trade,) if partner is not None else shown.candidates[:CANDIDATES_MAX]:
        other = load_trade_details(store, rights, name)
        if other is not None:
            is_readers = bool(shown.broker_said if reader is Role.BROKER else shown.investor_said)
            pair = (shown.trade, other.trade) if is_readers else (other.trade, shown.trade)
            references = (*other.trade.broker_references, *other.trade.investor_references)
            rows = _compared(*pair, partner.apart if partner is not None else (), reader)
            yield CandidateTrade(other.trade.trade, references, tabulate_pairs([(None, tuple(rows))]))


def _compared(
    yours: ListedTrade, theirs: ListedTrade, apart: Sequence[Difference], reader: Role
) -> Iterator[FigureRow]:
    """Compare two trades' terms, the differing fields first."""
    is_bond = yours.bond is not None or theirs.bond is not None
    for each in apart:
        values = (each.broker, each.investor) if reader is Role.BROKER else (each.investor, each.broker)
        yield build_figure_row(each.field, *values, {}, differs=True, is_bond=is_bond)
    differing = {each.field for each in apart}
    for field in ("instrument", "side", "quantity", "price", "trade_date", "settlement_date"):
        ours, others = _value(yours, field), _value(theirs, field)
        if field not in differing:
            yield build_figure_row(field, ours, others, {}, differs=ours != others, is_bond=is_bond)


def _value(trade: ListedTrade, field: str) -> str:
    if field == "instrument":
        return trade.japan_code or trade.isin or ""
    return str(getattr(trade, field) or "")
