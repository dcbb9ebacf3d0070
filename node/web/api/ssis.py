"""API endpoints that list a firm's SSIs, and preview or propose changes. People approve on the page."""

from collections.abc import Iterator, Sequence
from datetime import date
from typing import Annotated, Any, Final

from pydantic import ConfigDict, Field

from adapters.clock import current_time
from adapters.links.http.call import http_error
from canonical.encoding import canonical_bytes
from canonical.problems import Problem, Rule, shortened
from canonical.settlement.standing_details import StandingDetail
from node.consortium.encryption.document import TEXT_BYTES_MAX
from node.core.base.list_files import FAULTS_MAX, ListRow
from node.core.base.output_model import OutputModel
from node.pipeline.ssis import ssi
from node.pipeline.ssis.ssi_input import format_ssi
from node.pipeline.ssis.ssi_merge import MergedSsis, SsiFault, select_current
from node.reporting.breaks.base.bilingual_text import words
from node.reporting.inspection.store_reader import StoreReader
from node.web.api.actions import dispatch, preview_request
from node.web.api.operation import ApiCall, operation
from node.web.api.parameters import NoParameters
from node.web.api.ssi_review import SsiReview, SsiReviewer
from node.workflow.action_handlers.protocol import ActionStatus

PATH: Final = "/v1/ssis"
BYTES_MAX: Final = 2 * 1024 * 1024
ROWS_MAX: Final = 50_000
_ROOM: Final = TEXT_BYTES_MAX - 4_096  # in a proposal, beside its author


class Ssi(OutputModel):
    """An SSI, with the columns of the spreadsheet. account, market, currency, security: its keys.

    since: the first settlement date. remove: no SSI from then on. In a change, an omitted value stays as it
    is, and "-" deletes it.
    """

    model_config = ConfigDict(frozen=True, extra="forbid")

    account: str | None = None
    market: str | None = None
    currency: str | None = None
    security: str | None = None
    since: date
    place: str | None = None
    agent: str | None = None
    participant: str | None = None
    safekeeping: str | None = None
    account_name: str | None = None
    cash_agent: str | None = None
    cash_account: str | None = None
    stamp_duty: str | None = None
    custodian: str | None = None
    custodian_account: str | None = None
    agent_account: str | None = None
    owner: str | None = None
    intermediary: str | None = None
    intermediary_account: str | None = None
    intermediary2: str | None = None
    intermediary2_account: str | None = None
    remove: bool | None = None


class FirmSsis(OutputModel):
    """Your SSIs that apply today or later, and those that await approval."""

    ssis: tuple[Ssi, ...]
    pending: tuple[Ssi, ...]


class SsisWanted(OutputModel):
    """SSIs to add, change or remove; all others stay. preview: only show the effect."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    ssis: Annotated[tuple[Ssi, ...], Field(min_length=1, max_length=ROWS_MAX)]
    preview: bool = False


@operation(PATH)
async def list_ssis(call: ApiCall, _query: NoParameters) -> FirmSsis:
    """Your SSIs, and those that await approval."""
    return await call.ask(lambda view: _load(view, call.rights.institution))


@operation(PATH, bytes_max=BYTES_MAX, errors=(404, 409))
async def propose_ssis(call: ApiCall, _query: NoParameters, body: SsisWanted) -> SsiReview:
    """Preview or propose changes to your SSIs. Two people approve them on the page."""
    merged, review = await call.ask(lambda view: _review(view, call.rights.institution, body))
    if merged.faults:
        problems = [*map(_build_problem, merged.faults[:FAULTS_MAX])]
        raise http_error(400, "nothing was proposed, as some SSIs are wrong: correct them", problems)
    if body.preview and merged.changes:
        preview = await preview_request(call, "propose details", {"details": merged.changes})
        return review.model_copy(update={"on_approval": preview})
    for request in build_requests(merged.changes):
        response = await dispatch(call, "propose details", request)
        if response.status is not ActionStatus.PROPOSED:
            raise http_error(
                409,
                "a fund has changed, or this provider does not act for you: check both",
            )
    return review


def build_requests(changes: Sequence[StandingDetail]) -> Iterator[dict[str, Any]]:
    """Split changes into requests for "propose details", each of which fits into one proposal."""
    count = min(ssi.DETAILS_MAX, _ROOM // max((len(canonical_bytes(one)) for one in changes), default=1))
    for part in ssi.split_details(changes, count):
        yield {"details": [one.model_dump(mode="json") for one in part]}


def _today(view: StoreReader) -> date:
    return current_time(view.zone).date()


def _load(view: StoreReader, lei: str) -> FirmSsis:
    pending = (
        one for change in ssi.list_pending_changes(view.connection, lei) for one in change.proposed.details
    )
    current = select_current(ssi.list_ssis(view.connection, lei), _today(view))
    return FirmSsis(ssis=tuple(map(_describe, current)), pending=tuple(map(_describe, pending)))


def _describe(detail: StandingDetail) -> Ssi:
    stated = {name: text for name, text in format_ssi(detail).items() if text}
    return Ssi.model_validate({**stated, "remove": detail.is_end or None})


def _review(view: StoreReader, lei: str, wanted: SsisWanted) -> tuple[MergedSsis, SsiReview]:
    reviewer = SsiReviewer(view, lei, _today(view))
    merged = reviewer.merge(
        ListRow(number, {name: str(value or "").strip() for name, value in one})
        for number, one in enumerate(wanted.ssis)
    )
    return merged, reviewer.review(merged.changes)


def _build_problem(fault: SsiFault) -> Problem:
    field = f"ssis.{fault.line}.{fault.field}" if fault.field else "ssis"
    rule = Rule.UNKNOWN_ACCOUNT if fault.cause.endswith("unknown_fund") else Rule.MALFORMED
    return Problem(field=field, value=shortened(fault.value), rule=rule, text=words(fault.cause).en)
