"""The API's overview of an institution's open trades on one trade date."""

from pydantic import BaseModel, ConfigDict

from adapters.clock import current_time
from node.pipeline.clients.permissions import AccessRights
from node.reporting.breaks.base.models import Today
from node.reporting.breaks.day_summary import summarize_day
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.web.api.parameters import Day
from node.web.api.work_queue import WorkQueueReader


class OverviewQuery(BaseModel):
    """The parameters of /v1/today. trade_date: by default the latest that has trades."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    trade_date: Day | None = None


def load_day_overview(view: StoreReader, rights: AccessRights, asked: OverviewQuery) -> Today:
    """Load the overview of a trade date for the client's institution."""
    with TradeIndex(view.settings.data_folder) as index:
        at = current_time()
        queue = WorkQueueReader(rights.institution).read(view, index, at)
        return summarize_day(view, index, rights.institution, asked.trade_date, at, queue=queue)
