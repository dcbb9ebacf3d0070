"""Partial models of matching outcomes, with only the fields that statistics need, for fast parsing."""

import datetime
from collections.abc import Iterator
from typing import NamedTuple

from pydantic import BaseModel, ConfigDict, TypeAdapter

from canonical.diagnosis.cause import Diagnosis
from canonical.message import Kind, Role
from canonical.problems import Rule
from canonical.result import Status
from node.pipeline.history.trade_results import ResultHeader
from node.reporting.breaks.open_trades.reasons import classify_cause


class _Part(BaseModel):
    model_config = ConfigDict(extra="ignore")


class SourceOutline(_Part):
    """The author, kind and reference of a message that an outcome is based on."""

    author: Role
    kind: Kind
    reference: str


class DifferenceOutline(_Part):
    """A field in which the two sides differ. within: the difference is within tolerance."""

    field: str
    within: bool = False


class AccountOutline(_Part):
    """A fund's account code and its scheme."""

    code: str
    scheme: str


class BlockOutline(_Part):
    """The status, differences and source messages of a trade's block."""

    status: Status
    differences: tuple[DifferenceOutline, ...] = ()
    sources: tuple[SourceOutline, ...] = ()


class FundOutline(_Part):
    """The status, differences and source messages of one fund's allocation."""

    account: AccountOutline
    status: Status
    differences: tuple[DifferenceOutline, ...] = ()
    sources: tuple[SourceOutline, ...] = ()


class Instrument(_Part):
    """The ISIN of a traded security, which determines its market."""

    isin: str | None = None


class Terms(_Part):
    """The trade date and security of a trade."""

    trade_date: datetime.date
    instrument: Instrument
    market_country: str | None = None


class CalculationMarker(_Part):
    """A marker that a result includes a shared calculation; its content is not parsed."""


class ResultOutline(ResultHeader):
    """The fields of a matching result that statistics need."""

    broker: str
    investor: str
    terms: Terms
    block: BlockOutline
    funds: tuple[FundOutline, ...] = ()
    cancelled_by: Role | None = None
    calculation: CalculationMarker | None = None
    diagnosis: Diagnosis | None = None

    def all_sources(self) -> Iterator[SourceOutline]:
        """Yield the source messages of the block and of all funds."""
        yield from self.block.sources
        for fund in self.funds:
            yield from fund.sources


class ProblemOutline(_Part):
    """The validation rule that a rejected message broke."""

    rule: Rule


class AnswerOutline(_Part):
    """The fields of a receipt or rejection that statistics need. to: the sender's side, if any."""

    contract: str
    kind: str
    broker: str
    investor: str
    to: Role | None = None
    sources: tuple[SourceOutline, ...]
    trade_date: datetime.date | None = None
    problems: tuple[ProblemOutline, ...] = ()


RESULT_OUTLINE: TypeAdapter[ResultOutline] = TypeAdapter(ResultOutline)
ANSWER_OUTLINE: TypeAdapter[AnswerOutline] = TypeAdapter(AnswerOutline)


class Cause(NamedTuple):
    """The key by which mismatch causes are counted. kind, parts_at: empty without a diagnosis."""

    field: str
    kind: str = ""
    parts_at: str = ""


def list_mismatch_causes(result: ResultOutline) -> tuple[Cause, ...]:
    """Return a result's distinct mismatch causes: from its diagnosis, or else its mismatched fields."""
    if result.diagnosis is not None:
        found = (Cause(one.field, one.kind, one.parts_at or "") for one in result.diagnosis.causes)
    else:
        unlike = (*result.block.differences, *(d for fund in result.funds for d in fund.differences))
        found = (Cause(one.field) for one in unlike if not one.within)
    return tuple(dict.fromkeys(found))


def list_findings(result: ResultOutline) -> tuple[Cause, ...]:
    """Return a result's causes as the work queue names them: a fee by its kind, and each with its finding."""
    if result.diagnosis is None:
        return list_mismatch_causes(result)
    causes = result.diagnosis.causes
    return tuple(Cause(one.fee or one.field, classify_cause(one), one.parts_at or "") for one in causes)
