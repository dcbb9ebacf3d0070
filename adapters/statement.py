"""A page of a custodian's statement, as a format gives it: see `FormatSettings.read_statement`."""

import datetime
from collections.abc import Mapping
from dataclasses import dataclass
from decimal import Decimal
from typing import Final, NamedTuple

from canonical.problems import Problem
from canonical.settlement.instruction import Movement
from canonical.settlement.statement import ReportTime

NO_REFERENCE: Final = "NONREF"
MOVEMENTS: Final = {"RECE": Movement.RECEIVE, "DELI": Movement.DELIVER}


@dataclass(frozen=True, slots=True)
class StatementPage:
    """The general part of a page. reference: its own. as_of: None if it has postings.

    statement: shared by the pages of one statement. content: a digest of this page's lines.
    is_whole: a line has all the statuses of its transaction. has_postings: it lists no pending transactions.
    proves_settlement: its postings are by the day of settlement, not by trade date or contract.
    period: the first and last moment of its postings as YYYYMMDDHHMMSS; None if it is not stated in full.
    """

    reference: str
    statement: str
    number: int
    is_last: bool
    content: str
    as_of: ReportTime | None
    is_whole: bool
    has_postings: bool
    proves_settlement: bool
    period: tuple[str, str] | None = None


class LineTerms(NamedTuple):
    """The terms by which a line of other origin is compared with instructions. security: ISIN or code."""

    account: str
    security: str
    movement: Movement
    quantity: Decimal
    trade_date: datetime.date | None
    settlement_date: datetime.date | None


@dataclass(frozen=True, slots=True)
class StatementLine:
    """A transaction of a page. place: its path there. reference: the account owner's; empty if it has none.

    custodian_references: the custodian's and then the depository's, by qualifier. is_settlement: it is no
    corporate action, claim, loan or collateral. problems: why it cannot be read.
    """

    place: str
    reference: str
    custodian_references: Mapping[str, str]
    terms: LineTerms | None
    is_settlement: bool
    problems: tuple[Problem, ...]
