"""Reads what a custodian answers to a settlement instruction."""

from collections.abc import Iterator
from dataclasses import dataclass
from decimal import Decimal
from typing import Any, Final

from pydantic import ValidationError

from adapters.bounded_problem import build_problem
from adapters.format import Decoded
from adapters.mapping.parts import gather
from adapters.mapping.read import Given
from adapters.mapping.rules import MappingFile
from canonical.problems import PROBLEMS_PER_MESSAGE_MAX, Problem, Rule
from canonical.settlement.answer import CustodianAnswer, SettledPart, Stage


class PartSaid(SettledPart):
    """What has settled, as a custodian says it: nothing may remain. before: how much had settled before."""

    remains: Decimal | None = None
    before: Decimal | None = None


class AnswerSaid(CustodianAnswer):
    """What a mapping fills."""

    settled: PartSaid | None = None


_WANTED = frozenset(CustodianAnswer.model_fields)
_DONE_ALREADY: Final = "DCAN"


@dataclass(frozen=True, slots=True)
class ReadAnswer:
    """The answer, or all that is wrong with it. reference: its own, as far as that could be read.

    before: how much had settled before what it tells of, where that is said.
    """

    answer: CustodianAnswer | None
    problems: tuple[Problem, ...]
    reference: str
    before: Decimal | None = None


def read_custodian(mapping: MappingFile, decoded: Decoded, given: Given) -> ReadAnswer:
    """What a custodian's message says."""
    reading = gather(mapping, (decoded,), given, _WANTED, traced=True)
    name, problems = str(reading.document.get("reference", "")), tuple(reading.problems)
    if not problems:
        known = [status for status in reading.document.get("statuses", ()) if "stage" in status]
        document = {**reading.document, "statuses": list(map(_as_meant, known))}
        try:
            settled = AnswerSaid.model_validate(document).settled
            if settled is not None:
                left_out = {"before"} if settled.remains else {"before", "remains"}
                document["settled"] = {
                    name: value for name, value in document["settled"].items() if name not in left_out
                }
            before = settled.before if settled is not None else None
            return ReadAnswer(CustodianAnswer.model_validate(document), (), name, before)
        except ValidationError as error:
            problems = tuple(_told(error))
    return ReadAnswer(None, problems[:PROBLEMS_PER_MESSAGE_MAX], name)


def _as_meant(status: dict[str, Any]) -> dict[str, Any]:
    """A status. Whoever does not cancel since that is done already says that it is."""
    codes = {reason.get("code") for reason in status.get("reasons", ())}
    if status["stage"] == Stage.CANCEL_REFUSED and _DONE_ALREADY in codes:
        return {**status, "stage": Stage.CANCELLED}
    return status


def _told(error: ValidationError) -> Iterator[Problem]:
    for one in error.errors(include_url=False):
        place = ".".join(map(str, one["loc"]))
        missing = one["type"] == "missing"
        text = "missing: send it" if missing else one["msg"]
        yield build_problem(
            field=place, rule=Rule.REQUIRED if missing else Rule.MALFORMED, text=text, path=place
        )
