"""The list of all API operations, with the handlers of those that only read."""

from functools import partial
from typing import Annotated, Literal

from pydantic import BaseModel, Field

from adapters.formats.canonical_json.format import Submitted
from adapters.links.http.call import HttpResponse
from adapters.links.http.link import ANSWERS_PATH, SUBMISSIONS_PATH, AnswersQuery, Taken
from canonical.answer import Answer
from canonical.message import Message
from node.core.base.output_model import OutputModel
from node.pipeline.clients.permissions import Permission
from node.reporting.breaks.base.models import Today
from node.reporting.breaks.base.queue_models import WorkQueue
from node.reporting.inspection import securities
from node.reporting.stats.report import FiguresReport
from node.reporting.stats.touch_figures import TouchReport
from node.web.api import actions, bulk_actions, desk, exports, funds, guests, notes, people, ssis
from node.web.api.audit import AuditQuery, load_audit
from node.web.api.events import ANSWER_EVENT, TRADE_EVENT
from node.web.api.operation import ApiCall, ApiOperation, operation, or_404
from node.web.api.parameters import NoParameters
from node.web.api.rules import RelationshipRules, RulesQuery, load_relationship_rules
from node.web.api.statistics import Scorecards, ScorecardsQuery, StatisticsQuery, render_report
from node.web.api.submissions import SubmissionShown, find_submission
from node.web.api.today import OverviewQuery, load_day_overview
from node.web.api.touches import TouchesQuery, load_touch_report
from node.web.api.trade_models import ListedTrade, TradeListQuery, TradePage, TradeShown
from node.web.api.trades import load_trade_list, load_trade_with_outcome
from node.web.api.work_queue import WorkQueueQuery, load_work_queue
from node.workflow.audit_trail.models import AuditPage


class ToldAnswer(OutputModel):
    """One answer or copy delivered to you. id: stable across redelivery. content: answer or message.

    possible_duplicate: present if you may have had this id before the provider's takeover or restore.
    """

    id: str
    kind: Literal["result", "refusal", "copy"]
    possible_duplicate: Literal[True] | None = None
    content: Answer | Message


class ToldAnswers(OutputModel):
    """Your answers in order, or an empty list. Send the last id as `after` in the next request."""

    answers: tuple[ToldAnswer, ...]


class Health(OutputModel):
    """The node's health status.

    reading: the progress of replaying the ledger after a start. Submissions are accepted once it is done.
    """

    status: Literal["up"] = "up"
    reading: str | None = None


class SecuritiesQuery(BaseModel, frozen=True, extra="forbid"):
    """The parameters of /v1/securities. search: only securities with this text in a code or a name."""

    search: Annotated[str, Field(max_length=140)] | None = None


@operation("/v1/submissions/{name}", right=Permission.OWN, name_help="The submission's id.")
async def get_submission(call: ApiCall) -> SubmissionShown:
    """The state of a submission and its answers."""
    found = await call.ask(lambda view: find_submission(view, call.rights.client, call.name))
    return or_404(found, "submission with this id")


@operation(
    "/v1/events",
    right=Permission.OWN,
    responses={},
    events={ANSWER_EVENT: ToldAnswer, TRADE_EVENT: ListedTrade},
)
async def follow_events(call: ApiCall, _query: NoParameters) -> HttpResponse:
    """Follow your answers and your trades live, as server-sent events. This acknowledges no answer."""
    return await call.backend.events.follow(call.request, call.rights)


@operation("/v1/trades", right=Permission.TRADES, errors=())
async def list_trades(call: ApiCall, query: TradeListQuery) -> TradePage:
    """Your trades, the latest first."""
    return await call.ask_named(lambda view: load_trade_list(view, call.rights, query))


@operation("/v1/audit")
async def get_audit(call: ApiCall, query: AuditQuery) -> AuditPage:
    """Your users' actions and approvals, with the values before and after, the latest first."""
    return await call.ask_named(lambda view: load_audit(view, call.rights, query))


@operation("/v1/trades/{name:.+}", right=Permission.TRADES)
async def get_trade(call: ApiCall, _query: NoParameters) -> TradeShown:
    """One trade: both sides' figures, the differences and their causes."""
    return or_404(await call.ask_named(lambda view: load_trade_with_outcome(view, call.rights, call.name)))


@operation("/v1/today")
async def get_today(call: ApiCall, query: OverviewQuery) -> Today:
    """The open trades of a trade date, by cause, and who must act. In English and Japanese."""
    return await call.ask_named(lambda view: load_day_overview(view, call.rights, query))


@operation("/v1/queue")
async def get_queue(call: ApiCall, query: WorkQueueQuery) -> WorkQueue:
    """Your firm's work queue for all days, by deadline and amount."""
    return await call.ask_named(lambda view: load_work_queue(view, call.rights, query))


@operation("/v1/statistics", responses={200: FiguresReport}, errors=(404, 409), csv=True)
async def get_statistics(call: ApiCall, query: StatisticsQuery) -> HttpResponse:
    """Statistics on how your trades were confirmed. docs/clerks/reports.md explains them."""
    return await _report(call, query)


@operation("/v1/scorecards", responses={200: Scorecards}, errors=(404, 409), csv=True)
async def get_scorecards(call: ApiCall, query: ScorecardsQuery) -> HttpResponse:
    """A scorecard for each counterparty: how quickly and correctly you confirm trades with each other."""
    return await _report(call, query)


async def _report(call: ApiCall, query: StatisticsQuery | ScorecardsQuery) -> HttpResponse:
    report = partial(render_report, firm=call.rights.institution, query=query, accepts=call.request.accepts)
    return await call.backend.queries.ask_long(report)


@operation("/v1/touches", errors=(404,))
async def get_touches(call: ApiCall, query: TouchesQuery) -> TouchReport:
    """Your straight-through rate, and the causes for which a person had to act, each with its cure."""
    queries, firm = call.backend.queries, call.rights.institution
    return await queries.ask_long(
        partial(load_touch_report, firm=firm, asked=query, rules=queries.get_rules(firm))
    )


@operation("/v1/rules/{name}", name_help="The counterparty's LEI.")
async def get_rules(call: ApiCall, query: RulesQuery) -> RelationshipRules:
    """All versions of the rules that you and a counterparty have agreed on."""
    sides = call.rights.institution, call.name
    found = await call.ask_named(
        lambda view: load_relationship_rules(view, call.backend.documents, sides, query)
    )
    return or_404(found, "relationship with the firm that has this LEI")


@operation("/v1/securities")
async def list_securities(call: ApiCall, query: SecuritiesQuery) -> securities.ListedSecurities:
    """The network's securities, with the kinds and coupon terms that the calculation uses."""
    return await call.ask(lambda view: securities.list_securities(view, query.search))


@operation("/v1/health", right=None, errors=())
async def get_health(call: ApiCall) -> Health:
    """Check that the node is up."""
    progress = call.backend.progress()
    return Health(reading=progress.description if progress else None)


OPERATIONS = (
    ApiOperation(
        "submit",
        SUBMISSIONS_PATH,
        "Send one to four messages in the canonical layout. Either all of them are accepted or none.",
        {202: Taken},
        body=Submitted,
        errors=(409,),
        has_key=True,
    ),
    get_submission,
    ApiOperation(
        "get_answers",
        ANSWERS_PATH,
        "Receive your answers in order: results, rejections and copies of the counterparty's messages.",
        {200: ToldAnswers},
        AnswersQuery,
    ),
    follow_events,
    list_trades,
    get_audit,
    notes.get_notes,
    notes.write_note,
    actions.get_acts,
    actions.act,
    bulk_actions.review_acts,
    bulk_actions.act_on_many,
    get_trade,  # after the longer paths, because a reference can contain a slash
    funds.list_funds,
    funds.propose_fund,
    guests.list_guests,
    guests.propose_guests,
    get_today,
    get_queue,
    desk.assign_items,
    desk.get_desk_queue,
    desk.search_desk_trades,
    ssis.list_ssis,
    ssis.propose_ssis,
    people.list_people,
    people.propose_person,
    exports.export_cash,
    exports.export_funds,
    get_statistics,
    get_scorecards,
    get_touches,
    get_rules,
    list_securities,
    get_health,
)
