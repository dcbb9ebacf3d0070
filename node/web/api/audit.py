"""The API's audit trail: what an institution's users did and approved."""

from typing import Annotated

from pydantic import BaseModel, ConfigDict, Field

from adapters.links.http.call import http_error
from node.pipeline.clients.permissions import AccessRights
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.web.api.parameters import Day
from node.workflow.audit_trail.entries import load_audit_page
from node.workflow.audit_trail.models import ENTRIES_MAX, TEXT_CHARACTERS_MAX, AuditPage, AuditSearch
from node.workflow.audit_trail.records import TRADES_MAX, TooManyTradesError


class AuditQuery(BaseModel):
    """The parameters of /v1/audit. person: words from a name or login. trade: any reference, or an id.

    first, last: days in the network's time zone. before: the previous page's `next`. limit: approximate.
    """

    model_config = ConfigDict(frozen=True, extra="forbid")

    person: Annotated[str, Field(max_length=TEXT_CHARACTERS_MAX)] | None = None
    trade: Annotated[str, Field(max_length=TEXT_CHARACTERS_MAX)] | None = None
    first: Day | None = None
    last: Day | None = None
    before: Annotated[int, Field(ge=0, lt=2**62)] | None = None
    limit: int = Field(default=50, ge=1, le=ENTRIES_MAX)


def load_audit(view: StoreReader, rights: AccessRights, asked: AuditQuery) -> AuditPage:
    """Load one page of the audit trail of the client's institution."""
    if asked.first is not None and asked.last is not None and asked.first > asked.last:
        raise http_error(400, "`first` is after `last`: swap them")
    search = AuditSearch(**asked.model_dump(exclude_none=True))
    try:
        with TradeIndex(view.settings.data_folder) as index:
            return load_audit_page(view, index, rights.institution, search)
    except TooManyTradesError as error:
        text = f"`trade` matches more than {TRADES_MAX} trades: give more of the reference"
        raise http_error(400, text) from error
