"""API endpoints that review and take one action for many trades, as the page's bulk review does."""

from http import HTTPStatus
from typing import Annotated, Final

from pydantic import Field

from adapters.links.http.call import HttpRequest, HttpResponse, http_error, json_response, parse_body
from adapters.messages import TEXTS
from canonical.amounts import plain
from node.consortium.setup.page_settings import Act
from node.core.base.output_model import OutputModel
from node.pipeline.clients.permissions import AccessRights, Permission
from node.reporting.inspection.store_reader import StoreReader
from node.web.action_handlers.dispatcher import ActionDispatcher
from node.web.action_handlers.protocol import ActionStatus
from node.web.api.actions import BYTES_MAX, ChangedFigure, Reason, Text, dispatch, with_right_to_act
from node.web.api.endpoints import Endpoint
from node.web.api.query_runner import QueryRunner
from node.web.trade_actions.bulk import (
    TRADES_MAX,
    BulkAction,
    ExcludedTrade,
    Exclusion,
    IncludedTrade,
    review_trades,
    total_by_currency,
)
from node.web.trade_actions.preview import list_amounts, list_changes

PATH: Final = "/v1/acts"


class BulkReviewWanted(OutputModel):
    """One action for many trades. trades: their ids, or references of either side."""

    action: BulkAction
    trades: Annotated[tuple[Text, ...], Field(min_length=1, max_length=TRADES_MAX)]


class IncludedAct(OutputModel):
    """The action for one trade. trade, name: send both to take it. amounts: of the trade, by currency."""

    trade: str
    name: str
    act: Act
    amounts: dict[str, str]
    changes: tuple[ChangedFigure, ...]


class ExcludedAct(OutputModel):
    """A trade that the action does not apply to. trade: as you named it. text: why, in English."""

    trade: str
    why: Exclusion
    text: str


class BulkTotal(OutputModel):
    """The included trades in one currency: their number, and the amounts bought and sold."""

    currency: str
    trades: int
    bought: str
    sold: str


class BulkReview(OutputModel):
    """The review of a bulk action: its effect on each trade. Nothing has been sent."""

    included: tuple[IncludedAct, ...]
    excluded: tuple[ExcludedAct, ...]
    totals: tuple[BulkTotal, ...]


class BulkActsWanted(OutputModel):
    """Actions to take. acts: each action's name, by the id of its trade. reason: for all of them."""

    acts: Annotated[dict[Text, Text], Field(min_length=1, max_length=TRADES_MAX)]
    reason: Reason = ""


class BulkActsTaken(OutputModel):
    """The trades' ids by outcome. proposed: a colleague has to approve. changed: nothing was sent."""

    sent: tuple[str, ...]
    proposed: tuple[str, ...]
    changed: tuple[str, ...]


class BulkEndpoints:
    """The handlers of /v1/acts/review and /v1/acts."""

    def __init__(self, questions: QueryRunner, desk: ActionDispatcher, seconds_max: float) -> None:
        self._questions, self._desk, self._seconds_max = questions, desk, seconds_max

    def endpoints(self) -> tuple[Endpoint, ...]:
        """Return the two POST endpoints."""
        seconds = 2 * self._seconds_max + 1
        return (
            Endpoint(f"{PATH}/review", Permission.INSTITUTION, self._review, seconds, BYTES_MAX),
            Endpoint(PATH, Permission.INSTITUTION, self._act, seconds, BYTES_MAX),
        )

    async def _review(self, call: HttpRequest, rights: AccessRights) -> HttpResponse:
        wanted, own = parse_body(call, BulkReviewWanted), with_right_to_act(rights)
        return json_response(await self._questions.ask(lambda view: _build_review(view, own, wanted)))

    async def _act(self, call: HttpRequest, rights: AccessRights) -> HttpResponse:
        wanted = parse_body(call, BulkActsWanted)
        answer = await dispatch(self._desk, rights, "act on many", wanted.model_dump())
        if answer.told is not ActionStatus.DONE:
            raise http_error(409, "nothing was sent: ask again what can be done")
        outcomes = {name: tuple(trades) for name, trades in answer.more.items()}
        return json_response(BulkActsTaken(**outcomes), HTTPStatus.ACCEPTED)


def _build_review(view: StoreReader, rights: AccessRights, wanted: BulkReviewWanted) -> BulkReview:
    every = list(review_trades(view, rights, wanted.action, wanted.trades))
    included = [
        (one, list_amounts(one.standing, one.offer)) for one in every if isinstance(one, IncludedTrade)
    ]
    return BulkReview(
        included=tuple(
            IncludedAct(
                trade=one.trade.id,
                name=one.offer.name,
                act=one.offer.act,
                amounts={each.currency: plain(each.amount) for each in amounts},
                changes=tuple(
                    ChangedFigure(**each._asdict()) for each in list_changes(one.standing, one.offer)
                ),
            )
            for one, amounts in included
        ),
        excluded=tuple(
            ExcludedAct(trade=one.name, why=one.why, text=TEXTS["en"][f"excluded_{one.why}"])
            for one in every
            if isinstance(one, ExcludedTrade)
        ),
        totals=tuple(
            BulkTotal(
                currency=one.currency, trades=one.trades, bought=plain(one.bought), sold=plain(one.sold)
            )
            for one in total_by_currency(each for _, amounts in included for each in amounts)
        ),
    )
