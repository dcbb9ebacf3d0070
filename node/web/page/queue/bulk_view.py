"""The bulk screens: review one action for the trades ticked in the queue, send it, and see the result.

Each trade is sent only as the review showed it, so that screen does not refresh itself.
"""

import asyncio
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date
from decimal import Decimal
from functools import partial
from typing import Final
from urllib.parse import parse_qsl, urlencode

from adapters.links.http.call import HttpRequest, HttpResponse, Route, http_error, parse_query, see_other
from canonical.trade import Side
from node.consortium.setup.page_settings import Act
from node.core.base.output_model import OutputModel
from node.pipeline.clients.permissions import Permission
from node.pipeline.preview.models import add_by_currency
from node.pipeline.trade_view.trade_summary import TradeSummary
from node.reporting.breaks.base.models import Words
from node.reporting.breaks.base.queue_models import QueueCause, QueueItem
from node.reporting.breaks.open_trades.reasons import CHARGES
from node.reporting.breaks.queue.conflict_items import CONFLICT_GROUP
from node.reporting.breaks.queue.position_items import LATE_GROUP
from node.reporting.breaks.queue.ssi_items import SSI_GROUP
from node.reporting.inspection.security_names import SecurityNames
from node.reporting.inspection.store_reader import StoreReader
from node.web.page.queue.affirm_view import PATH as AFFIRM_PATH
from node.web.page.queue.affirm_view import build_affirm_table, count_unagreed
from node.web.page.queue.queue_table import load_queue
from node.web.page.shell.access import Form, PageAccess
from node.web.page.shell.node_client import ActionClient
from node.web.page.shell.previews import Previews, fetch_previews
from node.web.page.shell.sources import PageData
from node.web.page.shell.views import Framed, PageView, PreviewRequest, Viewer, ViewResult
from node.web.page.trade.actions_view import (
    NAME_CHARACTERS_MAX,
    ActionButton,
    describe_action,
    read_back,
)
from node.web.page.trade.approvals_view import list_proposal_cards, own_reference, submit_approval
from node.workflow.action_handlers.both_sides import SideCheck, review_for
from node.workflow.action_handlers.protocol import (
    PREVIEWED,
    ActionResponse,
    ActionStatus,
    request_action,
    request_approval,
)
from node.workflow.trade_actions.bulk import (
    LATE_ANSWERS,
    TRADES_MAX,
    BulkAction,
    CurrencyTotal,
    ExcludedTrade,
    Exclusion,
    find_own_trade,
    total_by_currency,
)
from node.workflow.trade_actions.cancellations import REASON_CHARACTERS_MAX

PATH: Final = "/bulk"
APPROVE: Final = "approve"  # beside the values of BulkAction: approve colleagues' proposals
AFFIRM: Final = "affirm"  # likewise: its review is the table of affirm_view
APPROVALS_MAX: Final = 100  # each waits for the ledger
_OUTCOMES = {ActionStatus.DONE: "sent", ActionStatus.LATER: "unanswered", ActionStatus.BACKLOG: "backlog"}
SEND_SECONDS: Final = 90.0  # to check the previews, to send, and to wait for the agreements
CHANGED_MAX: Final = 20  # changed trades listed in the result
FORM_BYTES_MAX: Final = 128 * 1024
_ACTIONS_OF_GROUPS: Final = {
    SSI_GROUP: (BulkAction.REINSTRUCT,),
    LATE_GROUP: LATE_ANSWERS,
    CONFLICT_GROUP: (BulkAction.CONFIRM_FIGURES,),
}
"""The actions on a trade that are chosen through an item of another key: an instruction, or a question."""


class BulkResultQuery(OutputModel):
    """The result screen's URL parameters. skipped: how many had changed. trades: the first ids of these."""

    status: ActionStatus | None = None
    sent: int = 0
    proposed: int = 0
    skipped: int = 0
    unanswered: int = 0
    backlog: int = 0
    trades: str = ""
    back: str = ""
    unagreed: int = 0
    first: date | None = None  # the trade dates of affirmed trades
    last: date | None = None


@dataclass(frozen=True, slots=True)
class TradeLabel:
    """A trade as the bulk screens name it. reference: the firm's own, if it has one."""

    id: str
    reference: str
    security: Words
    side: str
    counterparty: str


@dataclass(frozen=True, slots=True)
class BulkRow:
    """A trade that the action applies to. choice: its checkbox's value. person: who proposed the action.

    has_settled: it changes or cancels a fund that has settled, wholly or partly.
    was_off_rules: it recalculates a commission that the firms had agreed apart from their tariff.
    follows_rules: the new amounts are those of the corrected rules.
    """

    label: TradeLabel
    choice: str
    effect: ActionButton
    request: PreviewRequest
    needs_consent: bool = False
    person: str = ""
    has_settled: bool = False
    was_off_rules: bool = False
    follows_rules: bool = False

    @property
    def breaches(self) -> tuple[str, ...]:
        """The fields in which the action's figures break the rules."""
        return self.effect.breaches.fields

    @property
    def is_ticked(self) -> bool:
        """Whether the row is ticked in advance."""
        return not (self.breaches or self.has_settled or self.was_off_rules)

    @property
    def cash_change(self) -> Decimal | None:
        """By how much a change of an agreed trade raises the funds' cash; None if that is not known."""
        effect = self.effect
        if effect.offer.act not in (Act.RECALCULATE, Act.CONSENT) or len(effect.amounts) != 1:
            return None
        # A request with a new price and no amounts changes them too, but does not say by how much.
        if effect.net_change is None or not (effect.offer.revised or "net" in self._changed_fields):
            return None
        return -effect.net_change if effect.amounts[0].side is Side.BUY else effect.net_change

    @property
    def is_folded(self) -> bool:
        """Whether corrected rules change only charges, which `cash_change` sums up."""
        # Amounts of a firm's own choosing could move money between funds, and still add up to nothing.
        if not (self.follows_rules or self.effect.offer.revised):
            return False
        fields = (one for one in self._changed_fields if not one.startswith("fee "))
        return self.cash_change is not None and {*CHARGES, "net"}.issuperset(fields)

    @property
    def _changed_fields(self) -> set[str]:
        return {row.field for table in self.effect.changes for row in table.rows}


@dataclass(frozen=True, slots=True)
class LeftOutRow:
    """An item that the action leaves out. label: of its trade, if any. why: has a text "excluded_WHY"."""

    name: str
    label: TradeLabel | None
    why: str


@dataclass(frozen=True, slots=True)
class BulkScreen:
    """The review screen's data. more: the number of ticked trades beyond the limit."""

    action: str
    rows: tuple[BulkRow, ...]
    left_out: tuple[LeftOutRow, ...]
    more: int
    reason_max: int = REASON_CHARACTERS_MAX

    @property
    def totals(self) -> tuple[CurrencyTotal, ...]:
        """The amounts of the ticked trades, with a line for each currency that can be ticked."""
        ticked = total_by_currency(one for row in self.rows if row.is_ticked for one in row.effect.amounts)
        others = {one.currency for row in self.rows for one in row.effect.amounts} - {
            one.currency for one in ticked
        }
        return (*ticked, *(CurrencyTotal(name, 0, Decimal(0), Decimal(0)) for name in sorted(others)))

    @property
    def cash_changes(self) -> dict[str, Decimal] | None:
        """The ticked trades' changes in cash, by currency; None unless that of every trade is known."""
        known = [(row, change) for row in self.rows if (change := row.cash_change) is not None]
        if len(known) < len(self.rows):
            return None
        return add_by_currency((row.effect.amounts[0].currency, one) for row, one in known if row.is_ticked)


def views(sources: PageData) -> tuple[PageView, ...]:
    """Return the view of a bulk action's result."""
    return (PageView(PATH, Permission.INSTITUTION, partial(_result, sources)),)


def routes(guard: PageAccess, asking: ActionClient, sources: PageData, framed: Framed) -> tuple[Route, ...]:
    """Return the POST routes that review and send. The right that they need depends on the action."""
    forms = _BulkForms(guard, asking, sources, framed)
    return (
        guard.act(PATH, None, forms.review, FORM_BYTES_MAX),
        replace(guard.act(f"{PATH}/send", None, forms.send, FORM_BYTES_MAX), seconds_max=SEND_SECONDS),
    )


@dataclass(frozen=True, slots=True)
class _BulkForms:
    guard: PageAccess
    asking: ActionClient
    sources: PageData
    framed: Framed

    async def review(self, call: HttpRequest, reader: Viewer, form: Form) -> HttpResponse:
        """Show what the action would do to each ticked trade. Nothing is sent."""
        return await self._show(call, reader, form, _repeated(call, "trade"))

    async def send(self, call: HttpRequest, reader: Viewer, form: Form) -> HttpResponse:
        """Send the action for the trades that are still ticked, and redirect to the result."""
        action = self._authorize(call, form)
        choices = _repeated(call, "chosen")[: _limit(action)]
        chosen = {trade: name for trade, _, name in (one.partition(".") for one in choices)}
        status, checked = await self._check(reader, form, chosen)
        outdated = checked.get("changed", ())
        current = {trade: name for trade, name in chosen.items() if trade not in outdated}
        if status not in (ActionStatus.DONE, ActionStatus.CHANGED):
            answer = ActionResponse(status)
        elif action == APPROVE:
            answer = await _approve(self.asking, reader, current)
        else:
            further = {trade: form.get(f"further-{trade}", "") for trade in current}
            what = {"acts": current, "reason": form.get("reason", ""), "further": further}
            answer = await self.asking.ask(reader.person.name, "act on many", what)
        if answer.status is ActionStatus.BAD_REASON or answer.more.get("too_large"):
            fault = "too_large" if answer.more.get("too_large") else answer.status
            return await self._show(call, reader, form, list(chosen), fault)
        changed = (*outdated, *answer.more.get("changed", ()))
        values = {
            name: len(answer.more.get(name, ())) for name in ("sent", "proposed", "unanswered", "backlog")
        }
        query = {"status": answer.status, **values, "skipped": len(changed), "back": read_back(form)}
        query["trades"] = ",".join(one[:NAME_CHARACTERS_MAX] for one in changed[:CHANGED_MAX])
        if action == AFFIRM:
            query["unagreed"] = await count_unagreed(self.sources, reader, answer.more.get("sent", ()))
            query |= {name: form.get(name, "")[:NAME_CHARACTERS_MAX] for name in ("first", "last")}
        place = f"{PATH}?{urlencode({name: value for name, value in query.items() if value})}"
        return see_other(place)

    async def _check(self, reader: Viewer, form: Form, chosen: Mapping[str, str]) -> ActionResponse:
        """Ask the node which chosen trades no longer have the effect that the review showed."""
        requests = dict[str, PreviewRequest]()
        for trade, name in chosen.items():
            action = "act", {"trade": trade, "offer": name, "reason": form.get("reason", "")}
            action[1]["further"] = form.get(f"further-{trade}", "")
            about, what = request_approval(name) if form["action"] == APPROVE else action
            requests[trade] = about, {**what, PREVIEWED: form.get(f"{PREVIEWED}-{trade}", "")}
        return await self.asking.ask(reader.person.name, "check previews", requests, len(requests))

    def _authorize(self, call: HttpRequest, form: Form) -> str:
        """Check the right that the form's action needs, and return the action."""
        action = form.get("action", "")
        self.guard.authorize(call, Permission.APPROVE if action == APPROVE else Permission.ACT)
        if action not in (APPROVE, AFFIRM, *BulkAction):
            raise http_error(400, "unknown action: reload the queue and try again")
        return action

    async def _show(
        self, call: HttpRequest, reader: Viewer, form: Form, names: Sequence[str], fault: str = ""
    ) -> HttpResponse:
        action = self._authorize(call, form)
        if action == AFFIRM:
            self.guard.authorize(call, Permission.INSTITUTION)
            table = await build_affirm_table(self.sources, self.asking, reader, set(names))
            here = call.path.partition(PATH)[0] + AFFIRM_PATH
            return self.framed(
                replace(table, values={**table.values, "fault": fault, "path": here}), call, reader
            )
        keys, trades, others = _repeated(call, "item"), dict.fromkeys(names), list[LeftOutRow]()
        items = {one.key: one for one in (await load_queue(self.sources, reader)).items} if keys else {}
        for item in map(items.get, keys):
            if item and item.trade and action in _ACTIONS_OF_GROUPS.get(item.group, ()):
                trades[item.trade.id] = None
            else:
                others.append(_leave_out(item))
        page = await self.sources.ask(
            lambda store, _: _build_screen(store, reader, action, list(trades)), reader.language
        )
        page = replace(page, left_out=(*page.left_out, *others))
        previews = await self._preview(reader, page)
        settled = {
            trade
            for trade, one in previews.items()
            if one and any(each.step == "settled" for each in one.instructions)
        }
        if settled:  # without these rows, the others may have another effect
            page = replace(
                page, rows=tuple(replace(row, has_settled=row.label.id in settled) for row in page.rows)
            )
            previews = await self._preview(reader, page)
        values = {"page": page, "back": read_back(form), "reason": form.get("reason", ""), "fault": fault}
        return self.framed(
            ViewResult("bulk.html", values | {"path": PATH, "previews": previews}), call, reader
        )

    async def _preview(self, reader: Viewer, page: BulkScreen) -> Previews:
        """Preview the ticked rows together, and then the others."""
        previews = Previews()
        for is_ticked in (True, False):
            requests = {row.label.id: row.request for row in page.rows if row.is_ticked is is_ticked}
            previews |= await fetch_previews(self.asking, reader, requests)
        return previews


def _repeated(call: HttpRequest, field: str) -> list[str]:
    """Return the distinct values of a field of a form that the guard has already checked.

    Each group of radio buttons needs a name of its own, so "FIELD-ANYTHING" counts too.
    """
    pairs = parse_qsl(call.body.decode())
    return list(dict.fromkeys(value for name, value in pairs if name.partition("-")[0] == field))


def _leave_out(item: QueueItem | None) -> LeftOutRow:
    """Account for a selected item that is no open trade. item: None if it has left the queue."""
    if item is None:
        return LeftOutRow("–", None, "gone")
    return LeftOutRow(
        item.reference, None, "rejected_message" if item.cause is QueueCause.REJECTED else "other_item"
    )


def _limit(action: str) -> int:
    return APPROVALS_MAX if action == APPROVE else TRADES_MAX


def _build_screen(store: StoreReader, reader: Viewer, action: str, names: Sequence[str]) -> BulkScreen:
    label = partial(_label, store, SecurityNames(store.network_state), reader)
    asked = [name[:NAME_CHARACTERS_MAX] for name in names[: _limit(action)]]
    rows, left_out = list[BulkRow](), list[LeftOutRow]()
    if action == APPROVE:
        for found in _review_proposals(store, reader, asked, label):
            if isinstance(found, BulkRow):
                rows.append(found)
            else:
                left_out.append(found)
    for one in review_for(store, reader.person, BulkAction(action), asked) if action != APPROVE else ():
        if isinstance(one, ExcludedTrade):
            left_out.append(LeftOutRow(one.name, label(one.trade) if one.trade else None, one.why))
        else:
            effect, choice = (
                describe_action(store, one.standing, one.offer),
                f"{one.trade.id}.{one.offer.name}",
            )
            needs_consent = action == BulkAction.WITHDRAW and one.standing.is_agreed
            request = request_action(one.trade.id, one.offer.name, one.offer.act)
            due = (
                one.standing.revision if action == BulkAction.RECALCULATE else one.standing.requested_revision
            )
            is_special = due is not None and due.recalculation.was_off_rules and action != BulkAction.REFUSE
            rows.append(
                BulkRow(
                    label(one.trade),
                    choice,
                    effect,
                    request,
                    needs_consent,
                    was_off_rules=is_special,
                    follows_rules=due is not None,
                )
            )
    return BulkScreen(action, tuple(rows), tuple(left_out), len(names) - len(asked))


def _review_proposals(
    store: StoreReader, reader: Viewer, names: Sequence[str], label: "partial[TradeLabel]"
) -> Iterator[BulkRow | LeftOutRow]:
    """Yield for each trade the one proposal that the user can approve, or why there is none."""
    check = SideCheck(store, reader.person)
    for name in names:
        trade = find_own_trade(store, reader.rights, name)
        cards = list_proposal_cards(store, reader, trade=trade.id) if trade is not None else ()
        if trade is None:
            yield LeftOutRow(name, None, Exclusion.NOT_FOUND)
        elif len(cards) != 1:
            yield LeftOutRow(
                name, label(trade), Exclusion.SEVERAL_PROPOSALS if cards else Exclusion.NO_PROPOSAL
            )
        elif not cards[0].can_answer:
            yield LeftOutRow(name, label(trade), Exclusion.OWN_PROPOSAL)
        elif check.bars_trade(trade.id):
            yield LeftOutRow(name, label(trade), Exclusion.BOTH_SIDES)
        else:
            [card] = cards
            choice, request = f"{trade.id}.{card.id}", request_approval(card.id)
            yield BulkRow(label(trade), choice, card.effect, request, person=card.person)


def _label(store: StoreReader, securities: SecurityNames, reader: Viewer, trade: TradeSummary) -> TradeLabel:
    own = reader.rights.institution
    security = Words(
        en=securities.label(trade.isin, trade.japan_code, "en"),
        ja=securities.label(trade.isin, trade.japan_code),
    )
    counterparty = store.name_of(trade.investor if own == trade.broker else trade.broker)
    return TradeLabel(trade.id, own_reference(trade, own) or trade.id, security, trade.side, counterparty)


async def _approve(asking: ActionClient, reader: Viewer, proposals: Mapping[str, str]) -> ActionResponse:
    """Approve proposals, given by trade, and sort the trades by outcome like the bulk handler does."""
    answers = await asyncio.gather(
        *(submit_approval(asking, reader, name, {"approves": "Y"}) for name in proposals.values())
    )
    outcomes: dict[str, list[str]] = {}
    for trade, status in zip(proposals, answers, strict=True):
        outcomes.setdefault(_OUTCOMES.get(status, "changed"), []).append(trade)
    return ActionResponse(ActionStatus.DONE, outcomes)


async def _result(sources: PageData, call: HttpRequest, reader: Viewer) -> ViewResult:
    asked = parse_query(call, BulkResultQuery)

    def question(store: StoreReader, _: object) -> list[TradeLabel]:
        names, securities = (
            filter(None, asked.trades.split(",")[:CHANGED_MAX]),
            SecurityNames(store.network_state),
        )
        trades = (find_own_trade(store, reader.rights, name) for name in names)
        return [_label(store, securities, reader, one) for one in trades if one is not None]

    values = {
        "asked": asked,
        "changed": await sources.ask(question, reader.language),
        "back": read_back(call.query),
    }
    return ViewResult("bulk_result.html", values)
