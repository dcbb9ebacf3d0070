"""API endpoints that review and take one action for many trades, as the page's bulk review does."""

from typing import Annotated

from pydantic import Field

from adapters.links.http.call import http_error
from adapters.messages import TEXTS
from canonical.amounts import plain
from node.consortium.setup.page_settings import Act
from node.core.base.output_model import OutputModel
from node.pipeline.preview.models import ActionPreview
from node.reporting.inspection.store_reader import StoreReader
from node.web.api.actions import ChangedFigure, Reason, Text, dispatch
from node.web.api.operation import ApiCall, operation
from node.workflow.action_handlers.both_sides import review_for
from node.workflow.action_handlers.protocol import PREVIEWED, ActionStatus, request_action
from node.workflow.trade_actions.bulk import (
    TRADES_MAX,
    BulkAction,
    ExcludedTrade,
    Exclusion,
    IncludedTrade,
    total_by_currency,
)
from node.workflow.trade_actions.preview import list_amounts, list_changes
from node.workflow.trade_actions.rule_breaches import find_rule_breaches
from node.workflow.users.user import User


class BulkReviewWanted(OutputModel):
    """One action for many trades. trades: their ids, or references of either side. preview: add effects."""

    action: BulkAction
    trades: Annotated[tuple[Text, ...], Field(min_length=1, max_length=TRADES_MAX)]
    preview: bool = False


class IncludedAct(OutputModel):
    """The action for one trade. trade, name: send both to take it. amounts: of the trade, by currency.

    rule_breaches: the fields in which the figures that you would accept break the agreed rules.
    """

    trade: str
    name: str
    act: Act
    amounts: dict[str, str]
    changes: tuple[ChangedFigure, ...]
    rule_breaches: tuple[str, ...] = ()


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
    """The review of a bulk action: its effect on each trade. Nothing has been sent.

    previews: with `preview`, by trade id, assuming that all included actions are taken in this order.
    """

    included: tuple[IncludedAct, ...]
    excluded: tuple[ExcludedAct, ...]
    totals: tuple[BulkTotal, ...]
    previews: dict[str, ActionPreview] | None = None


class BulkActsWanted(OutputModel):
    """Actions to take. acts: names, and previewed: digests of previews, by trade id. reason: for all."""

    acts: Annotated[dict[Text, Text], Field(min_length=1, max_length=TRADES_MAX)]
    reason: Reason = ""
    previewed: Annotated[dict[Text, Text], Field(default_factory=dict, max_length=TRADES_MAX)]


class BulkActsTaken(OutputModel):
    """The trades' ids by outcome. proposed: a colleague has to approve. changed: nothing was sent."""

    sent: tuple[str, ...]
    proposed: tuple[str, ...]
    changed: tuple[str, ...]


@operation("/v1/acts/review")
async def review_acts(call: ApiCall, body: BulkReviewWanted) -> BulkReview:
    """Preview one action on many trades, with the reason for each excluded trade. Nothing is sent."""
    review = await call.ask_named(lambda view: _build_review(view, call.person, body))
    requests = {one.trade: request_action(one.trade, one.name, one.act) for one in review.included}
    previews = (await dispatch(call, "preview", requests)).more if body.preview else None
    return BulkReview.model_validate(dict(review) | {"previews": previews})


@operation("/v1/acts", 202, errors=(404, 409))
async def act_on_many(call: ApiCall, body: BulkActsWanted) -> BulkActsTaken:
    """Take actions on many trades. A trade that has changed since your review is skipped."""
    requests = {
        key: ("act", {"trade": key, "offer": name, "reason": body.reason, PREVIEWED: body.previewed.get(key)})
        for key, name in body.acts.items()
    }
    changed = (await dispatch(call, "check previews", requests)).more["changed"]
    acts = {trade: name for trade, name in body.acts.items() if trade not in changed}
    answer = await dispatch(call, "act on many", {"acts": acts, "reason": body.reason})
    if answer.status is not ActionStatus.DONE:
        raise http_error(409, "nothing was sent: review the trades again with /v1/acts/review")
    return BulkActsTaken.model_validate({**answer.more, "changed": changed + answer.more["changed"]})


def _build_review(view: StoreReader, person: User, wanted: BulkReviewWanted) -> BulkReview:
    every = list(review_for(view, person, wanted.action, wanted.trades))
    included = [
        (one, list_amounts(one.standing, one.offer)) for one in every if isinstance(one, IncludedTrade)
    ]
    return BulkReview(
        included=tuple(
            IncludedAct(
                trade=one.trade.id,
                name=one.offer.name,
                act=one.offer.act,
                rule_breaches=find_rule_breaches(view, one.standing, one.offer).fields,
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
