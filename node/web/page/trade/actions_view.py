"""The action buttons on a trade's screen, and their POST handler."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from decimal import Decimal
from functools import partial
from types import MappingProxyType
from typing import NamedTuple
from urllib.parse import quote, urlencode

from adapters.clock import current_time
from adapters.links.http.call import HttpRequest, HttpResponse, Route, see_other
from canonical.contracts.facade import block_values, figures_of, terms_values
from canonical.journal.conflicts import Conflict
from canonical.settlement.conditions import adopt_conditions, flatten_settlement
from canonical.trade import FundFigures
from node.consortium.setup.page_settings import Act
from node.pipeline.clients.permissions import AccessRights, Permission
from node.reporting.breaks.agreed_trades.due_revisions import DueRevision, find_due_revision
from node.reporting.breaks.base.models import Words
from node.reporting.breaks.base.queue_models import ComparedTrade, ConflictMessage
from node.reporting.breaks.base.values import format_price, format_value
from node.reporting.breaks.open_trades.break_texts import field_name
from node.reporting.breaks.queue.conflict_items import (
    describe_messages,
    list_open_conflicts,
    split_by_message,
)
from node.reporting.breaks.queue.position_items import compare_trades, find_earlier_trade
from node.reporting.breaks.queue.ssi_items import build_keep_key
from node.reporting.inspection.store_reader import StoreReader
from node.web.page.shell.access import Form, PageAccess, safe_local_path
from node.web.page.shell.node_client import ActionClient
from node.web.page.shell.previews import read_previewed
from node.web.page.shell.views import Viewer
from node.web.page.trade.amendment_warnings import AmendmentWarnings, find_amendment_warnings
from node.web.page.trade.change_tables import ChangeTable, sum_net_change, sum_paid_change, tabulate_changes
from node.web.page.trade.draft_tables import DraftTables, tabulate_drafts
from node.web.page.trade.fund_figures import field_label, field_order
from node.web.page.trade.fund_table import FundTable, tabulate_pairs
from node.workflow.action_handlers.protocol import ActionStatus
from node.workflow.trade_actions.amendments import build_figure_form
from node.workflow.trade_actions.amounts import WrongAmount
from node.workflow.trade_actions.available_actions import AvailableActions, find_available_actions
from node.workflow.trade_actions.bulk import find_own_trade
from node.workflow.trade_actions.cancellations import REASON_CHARACTERS_MAX
from node.workflow.trade_actions.corrections import CorrectionForm
from node.workflow.trade_actions.offers import ACCEPTING, PartyTradeState, TradeAction
from node.workflow.trade_actions.preview import TradeAmount, list_amounts, list_changes
from node.workflow.trade_actions.rule_breaches import RuleBreaches, find_rule_breaches

NAME_CHARACTERS_MAX = 64
BACK = "back"  # the parameter that holds the address of the queue that the user came from
_NOTHING: Mapping[str, str] = MappingProxyType({})
_AS_STATED = CorrectionForm()
_CHANGING = (Act.WITHDRAW, Act.RETRACT, Act.REFUSE)
_BLANK_VALUES = ("", "0")
_NO_FIGURES = ("currency", "gross", "settlement_currency")


@dataclass(frozen=True, slots=True)
class ActionButton:
    """An action's button and its resulting figures: one line per fund, starting with the account.

    whole: the block's resulting values, if they change. changes: the figures that it changes, before and
    after. amounts: of the whole trade. net_change: by how much its net amount rises, if that is known.
    paid_change: the same in each settlement currency.
    """

    offer: TradeAction
    whole: tuple[tuple[Words, str], ...]
    fields: tuple[str, ...]
    lines: tuple[tuple[str, ...], ...]
    changes: tuple[ChangeTable, ...]
    amounts: tuple[TradeAmount, ...]
    net_change: Decimal | None
    paid_change: Mapping[str, Decimal]
    breaches: RuleBreaches

    @property
    def breach_labels(self) -> tuple[Words, ...]:
        """The labels of the counterparty's figures that it adopts, although they break the rules."""
        return tuple(map(field_label, self.breaches.adopted))

    @property
    def answered(self) -> str:
        """The references of the contradicting messages that it answers."""
        return ", ".join(dict.fromkeys(one.reference for one in self.offer.conflicts if one.reference))

    @property
    def columns(self) -> tuple[Words, ...]:
        """The labels of the figures in each line."""
        return tuple(map(field_label, self.fields))

    @property
    def change_table(self) -> FundTable:
        """The changes, with one row for each fund."""
        return tabulate_pairs((one.account, one.rows) for one in self.changes)


class ConflictCard(NamedTuple):
    """A contradicting message. another_trade: the name of the answer that it is about another trade."""

    message: ConflictMessage
    another_trade: str


@dataclass(frozen=True, slots=True)
class ActionPanel:
    """A trade's action buttons and correction form. is_under_way: an action is pending.

    own: the correction form. seen: the ledger position shown.
    falls_short: accepting the counterparty's figures would not resolve the break. is_agreed: cancelling
    needs the counterparty's consent. wrong_amounts: the counterparty's, each with its field's name.
    is_bound: the matching lets only the counterparty ask to change or cancel the agreed trade.
    """

    acts: tuple[ActionButton, ...] = ()
    is_under_way: bool = False
    own: CorrectionForm = _AS_STATED
    falls_short: bool = False
    seen: int = 0
    is_agreed: bool = False
    is_bound: bool = False
    wrong_amounts: tuple[tuple[Words, WrongAmount], ...] = ()
    reason_max: int = REASON_CHARACTERS_MAX
    keep_keys: tuple[str, ...] = ()  # the queue items of the instructions that an SSI contradicts
    warnings: AmendmentWarnings | None = None
    compared: tuple[ComparedTrade, ...] = ()  # the trade for which this one waits, and this one
    conflicts: tuple[ConflictCard, ...] = ()
    revision: DueRevision | None = None  # by corrected rules or calendars, unless a button shows it
    typed_breaches: RuleBreaches | None = None  # of the figures in the correction form
    drafts: DraftTables | None = None

    @property
    def names(self) -> Mapping[str, Words]:
        """The labels of the correction form's figures, by field."""
        return {
            one.name: field_label(one.name, is_bond=fund.is_bond)
            for fund in self.own.funds
            for one in fund.figures
        }


def build_action_panel(
    view: StoreReader, rights: AccessRights, trade: str, typed: Mapping[str, str] = _NOTHING
) -> ActionPanel:
    """Build a user's action panel for a trade. typed: edits to own figures, by field name."""
    found = find_available_actions(view, rights, trade)
    earlier = find_earlier_trade(view, rights.institution, trade) if rights.copy_scope is None else None
    compared = compare_trades(view, rights.institution, earlier[0], trade) if earlier else ()
    opened = list_open_conflicts(view, rights.institution, trade) if rights.copy_scope is None else ()
    conflicts = _build_cards(
        view, rights.institution, [one for each in opened for one in each.conflicts], found
    )
    revision = _find_revision(view, rights, trade, found)
    if found.standing is None or found.is_under_way:
        return ActionPanel(
            is_under_way=found.is_under_way, compared=compared, conflicts=conflicts, revision=revision
        )
    own = build_figure_form(found.standing, typed)
    # Nobody is invited to take figures that one of the firms has just given up or refused.
    declined = (*ACCEPTING, Act.PAIR) if found.standing.is_counterpartys_turn else ()
    open_offers = [one for one in found.offers if one.act not in declined]
    pairings = [_content(one) for one in open_offers if one.act is Act.PAIR]
    offers = (one for one in open_offers if one.act is Act.PAIR or _content(one) not in pairings)
    return ActionPanel(
        tuple(describe_action(view, found.standing, one) for one in offers),
        own=own,
        typed_breaches=find_rule_breaches(view, found.standing, own.offer) if own.offer else None,
        falls_short=found.falls_short and not pairings and not declined,
        seen=found.standing.position,
        drafts=tabulate_drafts(found.standing),
        keep_keys=tuple(
            build_keep_key(one)
            for one in found.standing.outdated
            if one.is_sent and not (found.standing.requested or found.standing.asked)
        ),
        compared=compared,
        conflicts=conflicts,
        revision=revision,
        warnings=find_amendment_warnings(view, rights.institution, found, own.offer),
        is_agreed=found.standing.is_agreed,
        is_bound=found.standing.is_agreed and all(one.act not in _CHANGING for one in found.offers),
        wrong_amounts=tuple((field_name(one.error.field), one) for one in found.wrong_amounts),
    )


def _build_cards(
    view: StoreReader, lei: str, conflicts: Sequence[Conflict], found: AvailableActions
) -> tuple[ConflictCard, ...]:
    names = {one.conflicts: one.name for one in found.offers if one.act is Act.ANOTHER_TRADE}
    messages = zip(describe_messages(view, lei, conflicts), split_by_message(conflicts), strict=True)
    return tuple(ConflictCard(one, names.get(same, "")) for one, same in messages)


def _find_revision(
    view: StoreReader, rights: AccessRights, trade: str, found: AvailableActions
) -> DueRevision | None:
    """Return the revision of a settled trade, also for a mere reader, or one that cannot be requested."""
    if (state := found.standing) is None:
        own = find_own_trade(view, rights, trade)
        due = find_due_revision(view, own, current_time()) if own is not None else None
        return due if due is not None and due.is_settled and not due.is_refused else None
    if (due := state.revision) is None or due.is_refused:
        return None
    is_shown = state.asked or state.requested or any(one.act is Act.RECALCULATE for one in found.offers)
    return due if due.is_settled or not (is_shown or found.is_under_way) else None


def _content(offer: TradeAction) -> list[object]:
    """Return an action's messages without their references, to find two actions that send the same."""
    return [one.model_copy(update={"reference": ""}) for together in offer.groups for one in together]


def describe_action(view: StoreReader, standing: PartyTradeState, offer: TradeAction) -> ActionButton:
    """Describe an action's effect, as it is shown before its button."""
    values, changes = [_list_values(fund) for fund in offer.funds], list_changes(standing, offer)
    names = {name for one in values for name, value in one.items() if value not in _BLANK_VALUES}
    fields = sorted(names.difference(_NO_FIGURES), key=field_order)
    return ActionButton(
        offer,
        whole=tuple(_list_block_values(offer)),
        fields=tuple(fields),
        lines=tuple(
            (
                fund.account.code,
                *(_format(offer, field, one.get(field, ""), fund.net.currency) for field in fields),
            )
            for fund, one in zip(offer.funds, values, strict=True)
        ),
        changes=tabulate_changes(changes, is_bond=standing.is_bond, currency=standing.currency),
        amounts=list_amounts(standing, offer),
        net_change=sum_net_change(changes),
        paid_change=sum_paid_change(changes),
        breaches=find_rule_breaches(view, standing, offer),
    )


def _list_values(fund: FundFigures) -> dict[str, str]:
    """Return a fund's figures, and the conditions that are accepted with them."""
    binding = adopt_conditions(None, fund.settlement.conditions if fund.settlement else None)
    return {**figures_of(fund).values, **flatten_settlement(binding)}


def _format(offer: TradeAction, field: str, value: str, currency: str | None = None) -> str:
    """Format a figure. A bond's price carries its sign, as one table may also hold shares."""
    if field == "price":
        return format_price(value, is_bond=offer.is_bond)
    return format_value(field, value, currency)


def _list_block_values(offer: TradeAction) -> Iterator[tuple[Words, str]]:
    """Yield the label and value of the quantity, price and dates that an action adopts, if any."""
    if offer.block is not None and offer.terms is not None:
        values = {**terms_values(offer.terms), **block_values(offer.block)}
        for field in ("quantity", "price", "trade_date", "settlement_date"):
            yield field_label(field), _format(offer, field, values[field])


def routes(guard: PageAccess, asking: ActionClient) -> tuple[Route, ...]:
    """Return the POST route of the action buttons."""
    return (guard.act("/trades/{name}/act", Permission.ACT, partial(_act, asking)),)


async def _act(asking: ActionClient, call: HttpRequest, reader: Viewer, form: Form) -> HttpResponse:
    """Take the action, and redirect to the trade with the resulting status."""
    trade, offer = call.names["name"], form.get("offer", "")
    if max(len(trade), len(offer)) > NAME_CHARACTERS_MAX:
        status = ActionStatus.CHANGED  # no such action
    else:
        what = {"trade": trade, "offer": offer, "reason": form.get("reason", ""), **read_previewed(form)}
        status, _ = await asking.ask(reader.person.name, "act", what)
    return redirect_to_trade(trade, form, told=status)


def redirect_to_trade(trade: str, form: Form, **status: str) -> HttpResponse:
    """Redirect to a trade's screen with an action's status, and keep the way back to the queue."""
    back = read_back(form)
    place = f"/trades/{quote(trade, safe='')}?{urlencode({BACK: back, **status} if back else status)}"
    return see_other(place)


def read_back(values: Mapping[str, str]) -> str:
    """Return the queue's address from a form or a query; empty if it has none."""
    return safe_local_path(values[BACK]) if values.get(BACK) else ""
