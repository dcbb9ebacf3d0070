"""The tour's steps on the firms' pages. Their progress is read from the nodes' stores, and kept nowhere."""

from collections.abc import Iterator, Mapping
from typing import Final, NamedTuple

from canonical.result import TradeStatus
from node.consortium.network.act import AgreeRules
from node.pipeline.trade_notes.user_action import UserActionKind, iter_user_actions
from node.reporting.breaks.queue.conflict_items import list_open_conflicts
from node.reporting.inspection.rule_proposals import RULE_SIGNATURE, SignatureRequest
from node.reporting.inspection.store_reader import StoreReader, open_reader
from node.reporting.inspection.trades import TradeRow, list_trades
from node.trials.demo.colleagues import CLERKS, TEAM_LEADS, Colleague
from node.trials.demo.market import BROKER, DemoFirm
from node.trials.demo.providers import DemoProvider
from node.trials.demo.tour.trades import BREAK, CONFLICT, ROUNDED, TourTrade
from node.web.page.rules import rule_changes_view

_ENDED: Final = (TradeStatus.MATCH_AGREED, TradeStatus.CANCELLED, TradeStatus.CANCEL_AGREED)
_ROUNDING_SIDES: Final = (BROKER.lei, ROUNDED[0].manager.lei)

Providers = Mapping[str, DemoProvider]


class TourTask(NamedTuple):
    """One user's part of a step. code: of the text that says what to press. path: on that user's page."""

    code: str
    colleague: Colleague
    path: str
    is_done: bool


class TourStep(NamedTuple):
    """A step on the firms' pages. name: begins the codes of its texts. agreed: how many of its trades are."""

    name: str
    tasks: tuple[TourTask, ...]
    is_done: bool
    agreed: int


def read_steps(providers: Providers) -> tuple[TourStep, ...]:
    """Read the three steps. Raises StoreError."""
    return _read_break(providers), _read_rounding(providers), _read_conflict(providers)


def is_tour_ready(providers: Providers) -> bool:
    """Return whether the breaks and the conflict have arisen. Raises StoreError."""
    for trade in (BREAK, *ROUNDED):
        with open_reader(providers[trade.manager.sp].settings) as view:
            if not list_trades(view, [TradeStatus.MISMATCHED], trade.broker_reference):
                return False
    with open_reader(providers[CONFLICT.manager.sp].settings) as view:
        agreed = list_trades(view, [TradeStatus.MATCH_AGREED], CONFLICT.broker_reference)
        return any(list_open_conflicts(view, CONFLICT.manager.lei, one.trade) for one in agreed)


def _read_break(providers: Providers) -> TourStep:
    with open_reader(providers[BREAK.manager.sp].settings) as view:
        trade = _read_trade(view, BREAK)
    return _build_single_step("break", BREAK.manager, trade, is_done=trade.status in _ENDED)


def _read_conflict(providers: Providers) -> TourStep:
    with open_reader(providers[CONFLICT.manager.sp].settings) as view:
        trade = _read_trade(view, CONFLICT)
        conflicts = list_open_conflicts(view, CONFLICT.manager.lei, trade.trade, with_pending=True)
    is_done = trade.status in _ENDED and not conflicts
    return _build_single_step("conflict", CONFLICT.manager, trade, is_done=is_done)


def _build_single_step(name: str, firm: DemoFirm, trade: TradeRow, *, is_done: bool) -> TourStep:
    task = TourTask(f"tour_{name}_task", CLERKS[firm], f"/trades/{trade.trade}", is_done)
    return TourStep(name, (task,), is_done, int(trade.status is TradeStatus.MATCH_AGREED))


def _read_rounding(providers: Providers) -> TourStep:
    """Accepting the trades one by one does not end the difference, so the step also needs the new rules."""
    manager = ROUNDED[0].manager
    with open_reader(providers[manager.sp].settings) as view:
        trades = [_read_trade(view, one) for one in ROUNDED]
        has_rules = view.network_state.agreed.find_version(_ROUNDING_SIDES, trades[0].trade_date) > 1
    tasks = list[TourTask]()
    for firm, other in ((manager, BROKER), (BROKER, manager)):
        # An approval is done once the counterparty's page can show it: that page is the next task.
        with open_reader(providers[other.sp].settings) as view:
            is_approved = has_rules or firm.lei in _list_signers(view)
        with open_reader(providers[firm.sp].settings) as view:
            tasks += _list_signing_tasks(view, firm, is_approved=is_approved)
    is_done = has_rules and all(one.status in _ENDED for one in trades)
    agreed = sum(one.status is TradeStatus.MATCH_AGREED for one in trades)
    return TourStep("rounding", tuple(tasks), is_done, agreed)


def _list_signing_tasks(view: StoreReader, firm: DemoFirm, *, is_approved: bool) -> Iterator[TourTask]:
    """Yield a firm's two signatures. Either firm may begin: the first takes Today's offer."""
    signers = _list_signers(view)
    is_signed = is_approved or firm.lei in signers or _awaits_approval(view, firm)
    if firm is BROKER or signers - {firm.lei}:
        yield TourTask("tour_rounding_countersign", CLERKS[firm], rule_changes_view.PATH, is_signed)
    else:
        yield TourTask("tour_rounding_sign", CLERKS[firm], "/", is_signed)
    yield TourTask("tour_rounding_approve", TEAM_LEADS[firm], rule_changes_view.PATH, is_approved)


def _list_signers(view: StoreReader) -> set[str]:
    proposals = (one for one in view.network_state.proposals.open if _is_next_rules(view, one.act))
    return {lei for one in proposals for lei in one.supporters}


def _awaits_approval(view: StoreReader, firm: DemoFirm) -> bool:
    actions = [one.action for one in iter_user_actions(view.connection, firm.lei, trade=RULE_SIGNATURE)]
    answered = {one.about for one in actions}
    waiting = (one for one in actions if one.did is UserActionKind.PROPOSED and one.id not in answered)
    return any(
        _is_next_rules(view, SignatureRequest.model_validate_json(one.messages).agreement) for one in waiting
    )


def _is_next_rules(view: StoreReader, act: object) -> bool:
    return (
        isinstance(act, AgreeRules)
        and (act.broker, act.investor) == _ROUNDING_SIDES
        and view.network_state.agreed.is_next(act)
    )


def _read_trade(view: StoreReader, trade: TourTrade) -> TradeRow:
    """Find a trade by the broker's reference: a contradicted allocation is a trade of its own."""
    return list_trades(view, reference=trade.broker_reference)[0]
