"""Answers: the outcome of matching as reported to one side, for one of its messages.

Wire formats cannot express a result about both sides' messages, only the status of one message under its
sender's reference. An `Answer` is that status, independent of format; mappings render it.
"""

from collections.abc import Iterable, Iterator, Mapping
from datetime import date
from enum import StrEnum
from types import MappingProxyType
from typing import Annotated, ClassVar

from pydantic import ConfigDict, Field

from canonical.answer_status import AnswerStatus, status_of
from canonical.answer_text import (
    SEPARATOR,
    TEXT_CHARACTERS_MAX,
    alleged_text,
    awaited_text,
    calculated_texts,
    figures_text,
    list_warnings,
    problem_text,
    result_text,
    shortened_text,
    unaffirmed_text,
    worked_out,
    working_text,
)
from canonical.base import Canonical
from canonical.calculation.calculation import Calculation
from canonical.difference_words import difference_text, explained
from canonical.identifiers import FundAccount, Links, Reference
from canonical.message import Kind, Role
from canonical.problems import Problem
from canonical.result import (
    Allegement,
    AnyOutcome,
    Awaited,
    Difference,
    FundState,
    Partner,
    Receipt,
    Rejection,
    Result,
    Source,
    parting,
)
from canonical.result import Status as ComponentStatus
from canonical.settlement.identifiers import Uti, uti_of
from canonical.trade import BlockFigures, FundFigures, Terms
from canonical.trade_ids import plain_id

__all__ = ["Answer", "AnswerStatus", "Finality", "FundAnswer", "Parts", "answers", "build_drop_copy"]

ID_CHARACTERS_MAX = 64
Parts = Mapping[str, tuple[FundState, ...]]
"""A side's raw messages that cover only some of a trade's funds, while others cover the rest.

Each maps to its funds as last reported, if the message is to be answered again; usually there are none.
"""
_NO_PARTS: Parts = MappingProxyType({})
_ANSWERS = (
    Kind.BLOCK_RESPONSE,
    Kind.ALLOCATION_RESPONSE,
    Kind.AFFIRMATION,
    Kind.CHANGE_RESPONSE,
    Kind.TRUST_BANK_AFFIRMATION,
)
_STATING = (
    Kind.EXECUTION_NOTICE,
    Kind.ALLOCATION_INSTRUCTION,
    Kind.CONFIRMATION,
    Kind.INVESTOR_CALCULATION,
)


class Finality(StrEnum):
    """The extent to which both sides' nodes have confirmed an answer."""

    FINAL = "final"
    PROVISIONAL = "provisional"  # the other side's node was away for as long as the rules allow
    WITHDRAWN = "withdrawn"  # reported as provisional, then not confirmed: no longer valid


class _AnswerModel(Canonical):
    """Base of answer models: texts that list all funds' differences may be longer than those of messages."""

    __pydantic_config__: ClassVar[ConfigDict] = {
        **Canonical.__pydantic_config__,
        "str_max_length": TEXT_CHARACTERS_MAX,
    }


class FundAnswer(_AnswerModel):
    """The status of one fund in an answer."""

    account: FundAccount
    reference: Reference | None = None
    """The receiver's own reference for this fund."""
    uti: Uti | None = None
    """The unique trade identifier of the fund's trade, once it has both sides."""
    status: ComponentStatus
    reason: str = ""
    """The first field that differs."""
    differences: tuple[Difference, ...] = ()
    unaffirmed: tuple[Difference, ...] = ()
    """The differences from the agreed rules that prevent automatic affirmation."""
    awaits: Awaited | None = None
    """Whose affirmation is missing although both sides agree on the fund."""
    theirs: tuple[Reference, ...] = ()
    """The references of the counterparty's messages that the status is based on."""
    text: str = ""
    """The fund's status in words."""
    text_ja: str = ""
    """The differences and their causes in Japanese. Empty if there are none."""


class FundCalculation(_AnswerModel):
    """One fund's figures as calculated by the agreed rules."""

    id: Annotated[str, Field(max_length=ID_CHARACTERS_MAX)]
    """Unique, like the id of an answer."""
    figures: FundFigures
    text: str
    """The figures in words."""
    working: str
    """How the figures were computed, in words."""
    reference: Reference | None = None
    """The receiver's own reference for this fund."""


class Answer(_AnswerModel):
    """The status reported to a client for one raw message, which may hold several canonical messages."""

    id: Annotated[str, Field(max_length=ID_CHARACTERS_MAX)]
    """Unique for each answer to one side, and safe as a file name. A provisional answer has the id of the
    final one with `-p` at its end, and a withdrawn one with `-w`."""
    outcome: str
    """The `id` of the receipt, rejection or result."""
    to: Annotated[tuple[Source, ...], Field(min_length=1)]
    """The messages that are answered. With status `alleged`, those of the counterparty."""
    status: AnswerStatus
    awaits: Awaited | None = None
    """Whose affirmation is missing although both sides agree on the trade."""
    cancels: Reference | None = None
    """The receiver's earlier message that was cancelled, unless that message gets an answer of its own."""
    theirs: tuple[Reference, ...] = ()
    """The references of the counterparty's messages that the status is based on. While the counterparty
    requests a change, they are those of the requests to respond to."""
    trade: str = ""
    """The trade's id, empty before there is one."""
    trade_date: date | None = None
    reason: str = ""
    """The first field that differs, or the `rule` of the first problem."""
    differences: tuple[Difference, ...] = ()
    """The differences in the block trade."""
    funds: tuple[FundAnswer, ...] = ()
    problems: tuple[Problem, ...] = ()
    """The reasons for a rejection."""
    text: str = ""
    """The whole answer in words."""
    text_ja: str = ""
    """The differences and their causes in Japanese. Empty if there are none."""
    summary: str = ""
    """`text` without the texts of the funds, for formats that report each fund separately."""
    summary_ja: str = ""
    """`text_ja` without the texts of the funds."""
    calculation: Calculation | None = None
    """The figures under the agreed rules, if they are reported and cover a fund of the message."""
    calculated: tuple[FundCalculation, ...] = ()
    """The calculation for each fund of the message."""
    finality: Finality = Finality.FINAL
    """Whether both sides' nodes have confirmed the result. If not, every text begins by saying so."""
    terms: Terms | None = None
    """The terms of a calculated or alleged trade."""
    block: BlockFigures | None = None
    """With status `alleged`: the counterparty's block trade."""
    links: Links = ()
    """With status `alleged`: references to find the trade by."""
    partner: Partner | None = None
    """The probable counterpart of an unmatched trade."""
    awaits_cancellation: str | None = None
    """A trade that this one may rebook, and whose cancellation awaits consent. Do not settle yet."""


def answers(
    outcome: AnyOutcome, role: Role, parts: Parts = _NO_PARTS, network: str = ""
) -> tuple[Answer, ...]:
    """Build the answers to side `role`: one for each of its raw messages that the outcome concerns.

    network: the network's id, without which funds have no UTI.
    """
    if isinstance(outcome, Result):
        if outcome.alleged is not None and outcome.alleged.to is role:
            return (_alleged(outcome, outcome.alleged),)
        built = _of_result(outcome, role, parts)
        return tuple(_identified(answer, outcome, network) for answer in built)
    return (_of_entry(outcome),) if outcome.to is role else ()


def build_drop_copy(result: Result, role: Role, network: str = "") -> Answer:
    """Build the drop copy of a result for a third party of side `role`, such as a trust bank.

    The third party has sent nothing to answer, so the copy refers to its side's messages or, without any, to
    the counterparty's. Messages that state trades and figures are preferred to responses.
    """
    resting = (*result.block.sources, *(s for f in result.funds for s in f.sources), *result.cancellations)
    stated = [source for source in resting if source.kind in _STATING] or resting
    cited = tuple(dict.fromkeys(source for source in stated if source.author is role)) or tuple(stated)
    plain = result.model_copy(update={"change": None, "requests": ()})
    answer = _of_message(plain, role, cited, list(result.funds), 0, calculated_texts(result))
    copy = answer.model_copy(update={"id": f"{result.id}-t", "theirs": _references(stated, role)})
    return _identified(copy, result, network)


def _identified(answer: Answer, result: Result, network: str) -> Answer:
    """Add each fund's UTI, once the trade has both sides."""
    if not network or not answer.funds:
        return answer
    named = (fund.model_copy(update={"uti": uti_of(result, fund.account, network)}) for fund in answer.funds)
    return answer.model_copy(update={"funds": tuple(named)})


def _of_entry(outcome: Receipt | Rejection) -> Answer:
    problems = outcome.problems if isinstance(outcome, Rejection) else ()
    return Answer(
        id=f"{outcome.id}-0",
        outcome=outcome.id,
        to=outcome.sources,
        status=AnswerStatus.REFUSED if problems else AnswerStatus.RECEIVED,
        trade_date=outcome.trade_date,
        reason=problems[0].rule if problems else "",
        problems=problems,
        text=problem_text(problems),
    )


def _of_result(result: Result, role: Role, parts: Parts) -> tuple[Answer, ...]:
    """Build one answer per raw message of `role`, with its funds, in order of first mention.

    A message that covers only some funds is answered about those, and only if one has changed.
    """
    sources: dict[str, dict[Source, None]] = {}
    funds: dict[str, list[FundState]] = {}
    resting: list[tuple[Source, FundState | None]] = [(s, None) for s in result.block.sources]
    resting += [(s, fund) for fund in result.funds for s in fund.sources]
    for source, fund in (*resting, *((s, None) for s in result.cancellations)):
        if source.author is role:
            sources.setdefault(source.raw, {})[source] = None
            shown = funds.setdefault(source.raw, [])
            if fund is not None and (not shown or shown[-1] is not fund):
                shown.append(fund)
    calculated = calculated_texts(result)
    return tuple(
        _of_message(result, role, tuple(answered), funds[raw], number, calculated, part=parts.get(raw))
        for number, (raw, answered) in enumerate(sources.items())
        if funds[raw] or parts.get(raw) != ()
    )


def _of_message(
    result: Result,
    role: Role,
    answered: tuple[Source, ...],
    funds: list[FundState],
    number: int,
    calculated: dict[FundAccount, list[str]],
    *,
    part: tuple[FundState, ...] | None = None,
) -> Answer:
    """Build one answer. calculated: each fund's calculation as text. part: as in `Parts`, or None."""
    whole = part is None and any(source in result.block.sources for source in answered)
    standing = [*funds, *(part or ())]
    cancelling = _is_cancelling(result, answered)
    differences = explained(result.block.differences, result.diagnosis, None) if whole else ()
    shown = tuple(_fund_answer(f, role, result, calculated.get(f.account, [])) for f in funds)
    parted, name = parting(differences), f"{result.id}-{number}"
    first = next((d.field for d in parted), next((f.reason for f in shown if f.reason), ""))
    worked = tuple(_calculated(result, shown, name, whole=whole))
    summary = result_text(result, role, differences, ())
    warning = SEPARATOR.join(list_warnings(result))
    of_funds = [(f.account.code, f.text) for f in shown if f.text not in ("", warning)]
    return Answer(
        id=name,
        outcome=result.id,
        to=answered,
        status=AnswerStatus.CANCELLED if cancelling else status_of(result, role, standing, whole=whole),
        awaits=result.waiting.of if whole and result.waiting is not None else None,
        theirs=_references(result.block.sources, role) if whole else (),
        trade=result.trade,
        trade_date=result.terms.trade_date,
        reason=first,
        differences=differences,
        funds=shown,
        text=result_text(result, role, differences, of_funds) if of_funds else summary,
        text_ja=_japanese(result, role, differences, shown),
        summary=summary,
        summary_ja=_japanese(result, role, differences, ()),
        calculation=result.calculation if worked else None,
        calculated=worked,
        terms=result.terms if worked else None,
        awaits_cancellation=result.awaits_cancellation and plain_id(result.awaits_cancellation),
    )


def with_plain_id(answer: Answer) -> Answer:
    """Return an answer as a client gets it: with the trade id that every node has."""
    trade = plain_id(answer.trade)
    return answer if trade == answer.trade else answer.model_copy(update={"trade": trade})


def _is_cancelling(result: Result, answered: tuple[Source, ...]) -> bool:
    """Return whether a message cancels something and states at most the remaining block."""
    left = [source for source in answered if source not in result.cancellations]
    return len(left) < len(answered) and all(source.kind is Kind.EXECUTION_NOTICE for source in left)


def _references(sources: Iterable[Source], role: Role) -> tuple[Reference, ...]:
    """List the references of the counterparty's messages, responses last: many have none of their own."""
    theirs = sorted([source for source in sources if source.author is not role], key=_is_answer)
    return tuple({source.reference: None for source in theirs})


def _is_answer(source: Source) -> bool:
    return source.kind in _ANSWERS


def _calculated(
    result: Result, funds: tuple[FundAnswer, ...], answer: str, *, whole: bool
) -> Iterator[FundCalculation]:
    """Yield the calculated figures and working of all funds, or of those that the message covers.

    A fund may appear several times, at different prices.
    """
    if result.calculation is None:
        return
    references = {fund.account: fund.reference for fund in funds}
    for number, (fund, steps) in enumerate(worked_out(result.calculation), start=1):
        if whole or fund.account in references:
            yield FundCalculation(
                id=f"{answer}-c{number}",
                figures=fund,
                text=figures_text(fund),
                working=working_text(steps),
                reference=references.get(fund.account),
            )


def _alleged(result: Result, alleged: Allegement) -> Answer:
    """Build the allegement for the side that has sent nothing: it answers no message of that side."""
    return Answer(
        id=f"{result.id}-a",
        outcome=result.id,
        to=result.block.sources,
        status=AnswerStatus.ALLEGED,
        trade=result.trade,
        trade_date=result.terms.trade_date,
        text=alleged_text(result, alleged),
        terms=result.terms,
        block=alleged.block,
        links=alleged.links,
    )


def _fund_answer(fund: FundState, role: Role, result: Result, calculated: list[str]) -> FundAnswer:
    """Build one fund's status. calculated: its calculation as text."""
    own = fund.broker_reference if role is Role.BROKER else fund.investor_reference
    theirs = _references(fund.sources, role)
    warnings = list_warnings(result) if fund.status.is_matched else []
    if not (fund.differences or fund.unaffirmed or fund.awaits or calculated or warnings):  # as most are
        return FundAnswer(account=fund.account, reference=own, status=fund.status, theirs=theirs)
    differences = explained(fund.differences, result.diagnosis, fund.account.code)
    unaffirmed = explained(fund.unaffirmed, result.unaffirmed, fund.account.code)
    awaited = [] if fund.awaits is None else [awaited_text(fund.awaits)]
    texts = [*warnings, difference_text(differences), unaffirmed_text(unaffirmed), *awaited, *calculated]
    japanese = [
        *(list_warnings(result, japanese=True) if warnings else ()),
        difference_text(differences, japanese=True),
        unaffirmed_text(unaffirmed, japanese=True),
        *calculated,
    ]
    is_explained = any(d.explanation_ja for d in (*differences, *unaffirmed))
    return FundAnswer(
        account=fund.account,
        reference=own,
        status=fund.status,
        reason=next((d.field for d in parting(differences)), ""),
        differences=differences,
        unaffirmed=unaffirmed,
        awaits=fund.awaits,
        theirs=theirs,
        text=shortened_text(SEPARATOR.join(filter(None, texts))),
        text_ja=shortened_text(SEPARATOR.join(filter(None, japanese))) if is_explained else "",
    )


def _japanese(
    result: Result, role: Role, differences: tuple[Difference, ...], funds: tuple[FundAnswer, ...]
) -> str:
    """Format the differences and their causes in Japanese; empty if there are none."""
    if not any(d.explanation_ja for d in differences) and not any(fund.text_ja for fund in funds):
        return ""
    fund_texts = [(fund.account.code, fund.text_ja or fund.text) for fund in funds]
    return result_text(result, role, differences, fund_texts, japanese=True)
