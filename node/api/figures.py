"""Statistics and scorecards over the API: the figures of `yakujo stats --institution`."""

import csv
import datetime
import io
import sqlite3
from typing import Annotated, Literal

from pydantic import BaseModel, ConfigDict, Field

from adapters.links.http.call import refused
from canonical.base import WHOLE_NUMBER_MAX
from node.api.asked import ClockTime
from node.base.printed import PrintedModel
from node.inspection.view import View
from node.stats.compiling import BY, Asked, assert_served, report
from node.stats.counting import FiguresError
from node.stats.report import Card, FiguresReport
from node.stats.tables import tables

CSV = "text/csv; charset=utf-8; header=present"
StatisticsTable = Literal["total", "days", "relationships", "funds", "fields", "causes", "rules", "ledger"]
ScorecardTable = Literal["cards", "card_fields", "ledger"]


class FiguresAsked(BaseModel):
    """Report parameters. by: the on-time cut-off, in market time. at: the last position to count."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    by: ClockTime = BY
    at: Annotated[int, Field(ge=0, le=WHOLE_NUMBER_MAX)] | None = None
    format: Literal["json", "csv"] | None = None


class StatisticsAsked(FiguresAsked):
    """The parameters of /v1/statistics. table: the table to return as CSV."""

    table: StatisticsTable = "total"


class ScorecardsAsked(FiguresAsked):
    """The parameters of /v1/scorecards. table: the table to return as CSV."""

    table: ScorecardTable = "cards"


class Scorecards(PrintedModel):
    """An institution's scorecards, one for each counterparty. Other fields: as in the statistics."""

    network: str
    network_id: str
    position: int
    root: str
    time: datetime.datetime | None
    time_zone: str
    by: datetime.time
    institution: str
    cards: tuple[Card, ...]


def figures_of(view: View, institution: str, asked: FiguresAsked) -> FiguresReport:
    """Build an institution's statistics report. Raises RefusedError."""
    try:
        assert_served(view.connection, view.network, view.settings.sp, institution)
        return report(view.connection, view.network, Asked(asked.by, asked.at, institution))
    except FiguresError as error:
        if isinstance(error.__cause__, sqlite3.OperationalError):  # it took too long: see node.api.questions
            raise error.__cause__ from None
        raise refused(409, str(error)) from None


def scorecards(found: FiguresReport) -> Scorecards:
    """Extract the counterparty scorecards from a statistics report."""
    names = set(Scorecards.model_fields)
    return Scorecards.model_validate(found.model_dump(include=names))


def as_csv(found: FiguresReport, table: str) -> bytes:
    """Format one table of a statistics report as `yakujo stats --csv` does."""
    chosen = next(one for one in tables(found) if one.name == table)
    written = io.StringIO(newline="")
    csv.writer(written).writerows([chosen.columns, *chosen.rows])
    return written.getvalue().encode()
