"""Record, with the approval of a cure, that a firm has not instructed the trades of its review by hand.

The guard for late releases (node.pipeline.settlement.checks.late_releases) takes a recent record as its
answer.
"""

import sqlite3
from asyncio import to_thread
from collections.abc import Callable, Iterable, Mapping
from typing import Any, Final

from adapters.clock import epoch_microseconds
from node.consortium.setup.page_settings import Act
from node.consortium.setup.settings import NodeSettings
from node.pipeline.preview.previewer import PlannedChange
from node.pipeline.settlement.checks.late_releases import ADVANCE_ANSWER
from node.pipeline.trade_notes.user_action import UserAction, UserActionKind, queue_user_action
from node.pipeline.trade_view.trade_ids import find_parties
from node.workflow.action_handlers.audit_records import build_user_action
from node.workflow.action_handlers.protocol import HandlerContext
from node.workflow.users.user import User

NOT_INSTRUCTED: Final = "not_instructed"  # the argument, and the form field, with trade ids between spaces
Planner = Callable[[HandlerContext, User, Mapping[str, Any]], PlannedChange | None]


def answer_in_advance(
    connection: sqlite3.Connection, person: User, trades: Iterable[str], *, colleague: str = ""
) -> None:
    """Queue a user's answer for those of some trades that are the firm's own.

    Call it in the transaction that queues the cure, and before that. colleague: the cure's first person.
    """
    for trade in dict.fromkeys(trades):
        if person.rights.institution in (find_parties(connection, trade) or ()):
            queue_user_action(connection, _build_answer(person, trade, colleague))


async def build_advance_answers(
    tools: HandlerContext, person: User, what: Mapping[str, Any], plan: Planner
) -> list[UserAction]:
    """Build the answers to queue with an approval: for the trades that its user names, and it releases late.

    Only a dry run can tell, since a trade whose messages all wait does not exist yet.
    """
    lei, named = person.rights.institution, str(what.get(NOT_INSTRUCTED, "")).split()
    if not named or tools.previewer is None or needs_second_person(tools.settings, lei):
        return []
    if (change := await to_thread(plan, tools, person, what)) is None or not change.is_proposed:
        return []
    [preview] = (await tools.previewer.preview(lei, {"": change})).values()
    return [_build_answer(person, trade, "") for trade in preview.late_trades or () if trade in named]


def needs_second_person(settings: NodeSettings, lei: str) -> bool:
    """Return whether a firm's approval rules cover the answer, so that one person cannot give it."""
    rules = (one for one in (settings.page.approvals if settings.page else ()) if one.institution == lei)
    return any(not one.acts or Act.NOT_INSTRUCTED in one.acts for one in rules)


def _build_answer(person: User, trade: str, colleague: str) -> UserAction:
    name = f"{ADVANCE_ANSWER}:{trade}:{epoch_microseconds()}"
    about = {"trade": trade, "position": 0, "offer": "", "words": colleague}
    return build_user_action(person, UserActionKind.ACTED, id=name, act=ADVANCE_ANSWER, **about)
