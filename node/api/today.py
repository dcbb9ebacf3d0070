"""The API's overview of an institution's open trades on one trade date."""

from datetime import UTC, datetime

from pydantic import BaseModel, ConfigDict

from node.api.asked import Day
from node.clients.reading_rights import Rights
from node.inspection.view import View
from node.overview.telling import today
from node.overview.today import Today
from node.trade_index.index import TradeIndex


class TodayAsked(BaseModel):
    """The parameters of /v1/today. trade_date: by default the latest that has trades."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    trade_date: Day | None = None


def day_of(view: View, rights: Rights, asked: TodayAsked) -> Today:
    """Load the overview of a trade date for the client's institution."""
    with TradeIndex(view.settings.data_folder) as index:
        return today(view, index, rights.institution, asked.trade_date, datetime.now(UTC))
