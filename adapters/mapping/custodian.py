"""Reads a custodian's responses to a settlement instruction."""

import re
from collections.abc import Iterator
from dataclasses import dataclass, replace
from decimal import Decimal
from typing import Any, Final

from pydantic import ValidationError

from adapters.bounded_problem import build_problem
from adapters.format import NativeMessage, NetworkReceipt, ReportStatus
from adapters.mapping.base.field_classes import field_classes
from adapters.mapping.converters.custodian_statuses import unknown_status
from adapters.mapping.guards.contradictions import find_contradictions
from adapters.mapping.reader.multipart import read_parts
from adapters.mapping.reader.read import ReadContext
from adapters.mapping.rules.rules import MappingFile
from canonical.problems import PROBLEMS_PER_MESSAGE_MAX, Problem, Rule
from canonical.settlement.answer import CustodianAnswer, SettledPart, Stage, Text
from canonical.settlement.cancellation_reasons import ALREADY_CANCELLED
from canonical.settlement.markers import Marker, marked_status, with_status
from canonical.settlement.reconciliation import ConfirmedDetails


class ReportedSettlement(SettledPart):
    """A settled quantity as a custodian reports it. remains: may be zero. before: settled earlier."""

    remains: Decimal | None = None
    before: Decimal | None = None


class MappedCustodianAnswer(CustodianAnswer):
    """A custodian's response as a mapping fills it, before conversion to the ledger's form.

    confirms: the instruction details that a confirmation repeats. preliminary: the code of a
    pre-confirmation. is_duplicate: marked as a duplicate or copy. part_remains: more is still to settle.
    quantity: the one that the statuses are about. is_claim: they are about a market claim.
    """

    settled: ReportedSettlement | None = None
    confirms: ConfirmedDetails | None = None
    preliminary: Text | None = None
    is_duplicate: bool = False
    part_remains: bool = False
    quantity: Decimal | None = None
    is_claim: bool = False


_WANTED = frozenset(MappedCustodianAnswer.model_fields)
_REVERSAL: Final = "sese.026"
_CODE_OF_STATUS: Final = re.compile(r"(?:Prcg|Mtchg|Sttlm)Sts/.*Cd$")


@dataclass(frozen=True, slots=True)
class CustodianReadResult:
    """The result of reading a custodian's message: the response, or the problems that reject it.

    reference: the message's own, if readable. before: the quantity settled earlier, if stated.
    quantity: the one that the statuses are about, if stated. is_claim: they are about a market claim.
    """

    answer: CustodianAnswer | None
    problems: tuple[Problem, ...]
    reference: str
    before: Decimal | None = None
    confirms: ConfirmedDetails | None = None
    quantity: Decimal | None = None
    is_claim: bool = False


def read_custodian(
    mapping: MappingFile, decoded: NativeMessage, given: ReadContext, *, is_settlement: bool = True
) -> CustodianReadResult:
    """Read a custodian's status or confirmation. Unknown status or reason codes do not reject it.

    is_settlement: false if its format shows that it is about a market claim.
    """
    doubts = tuple(one for one in decoded.doubts if not _CODE_OF_STATUS.search(one.field))
    reading = read_parts(mapping, (replace(decoded, doubts=doubts),), given, _WANTED, traced=True)
    reading.problems += find_contradictions(mapping, field_classes(mapping.format).custodian.single, decoded)
    name = str(reading.document.get("reference", ""))
    unknown = [one for one in reading.problems if _is_unknown_status(one)]
    problems = tuple(one for one in reading.problems if one not in unknown)
    # A claim settles no part of an instruction, so its quantity is not judged: a claim in cash has zero.
    if not is_settlement or reading.document.get("is_claim"):
        reading.document.pop("settled", None)
    if not problems:
        statuses = [
            *(unknown_status(one.value) for one in unknown),
            *(_as_meant(status) for status in reading.document.get("statuses", ()) if "stage" in status),
        ]
        try:
            mapped = MappedCustodianAnswer.model_validate({**reading.document, "statuses": statuses})
            answer = _marked(mapped, takes_back=mapped.takes_back or decoded.message.startswith(_REVERSAL))
            before = mapped.settled.before if mapped.settled is not None else None
            return CustodianReadResult(
                answer, (), name, before, mapped.confirms, mapped.quantity, mapped.is_claim
            )
        except ValidationError as error:
            problems = tuple(_validation_problems(error))
    return CustodianReadResult(None, problems[:PROBLEMS_PER_MESSAGE_MAX], name)


def read_receipt(receipt: NetworkReceipt, source: str) -> CustodianAnswer:
    """Read the network's final report about a message to a custodian. source: the digest of the report."""
    if receipt.status is ReportStatus.REJECTED:
        status = marked_status(Stage.REFUSED, Marker.NAK, f"NAK {receipt.code[:35]}".rstrip())
    elif receipt.status is ReportStatus.ABORTED:
        status = marked_status(Stage.REFUSED, Marker.ABORTED, receipt.code[:35])
    else:
        assert receipt.status in (ReportStatus.ACKNOWLEDGED, ReportStatus.DELIVERED), (
            "the others are not final"
        )
        status = marked_status(Stage.PROCESSING, Marker.ACK, f"SWIFT has {receipt.status} the message")
    return CustodianAnswer(reference=source[:32], about=receipt.reference, statuses=(status,))


def _is_unknown_status(problem: Problem) -> bool:
    return problem.rule is Rule.UNKNOWN_CODE and problem.path.startswith("statuses")


def _marked(mapped: MappedCustodianAnswer, *, takes_back: bool) -> CustodianAnswer:
    """Convert a mapped answer to its ledger form. A pre-confirmation settles nothing."""
    answer = CustodianAnswer(reference=mapped.reference, about=mapped.about, statuses=mapped.statuses)
    if mapped.preliminary is not None:
        what = "the pre-confirmation is reversed" if takes_back else "pre-confirmed, and not settled yet"
        status = marked_status(Stage.PENDING, Marker.PRECONFIRMED, f"{what} ({mapped.preliminary[:35]})")
        answer = with_status(answer, status)
    elif (part := mapped.settled) is not None:
        settled = SettledPart(
            quantity=part.quantity,
            remains=part.remains or None,
            amount=part.amount,
            settled_on=part.settled_on,
        )
        answer = replace(answer, settled=settled, takes_back=takes_back)
        if mapped.part_remains:
            answer = with_status(
                answer, marked_status(Stage.PROCESSING, Marker.PART_REMAINS, "a part remains")
            )
    if mapped.is_duplicate:
        answer = with_status(answer, marked_status(Stage.PROCESSING, Marker.DUPLICATE, "a duplicate"))
    return answer


def _as_meant(status: dict[str, Any]) -> dict[str, Any]:
    """Treat a cancellation denied as already cancelled (DCAN) as the status cancelled."""
    codes = {reason.get("code") for reason in status.get("reasons", ())}
    if status["stage"] == Stage.CANCEL_REFUSED and ALREADY_CANCELLED in codes:
        return {**status, "stage": Stage.CANCELLED}
    return status


def _validation_problems(error: ValidationError) -> Iterator[Problem]:
    for one in error.errors(include_url=False):
        place = ".".join(map(str, one["loc"]))
        missing = one["type"] == "missing"
        text = "missing: send it" if missing else one["msg"]
        yield build_problem(
            field=place, rule=Rule.REQUIRED if missing else Rule.MALFORMED, text=text, path=place
        )
