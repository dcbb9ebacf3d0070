"""Describe an institution's rejected messages that belong to none of its open trades.

Until the counterparty sends its side, no trade shows that such a message is missing.
"""

import hashlib
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import groupby
from operator import itemgetter
from typing import Any, Final

from adapters.messages import code_of
from canonical.amounts import plain
from canonical.problems import Problem, Rule
from canonical.trade import Side
from node.pipeline.history.trade_outline import TradeOutline, add_up
from node.pipeline.tables.standing_answers import QUESTION_CODES
from node.reporting.breaks.agreed_trades.settlement_fails import KEY_CHARACTERS
from node.reporting.breaks.base.bilingual_text import join_words, untranslated, words
from node.reporting.breaks.base.models import Acts, OpenCause, Words
from node.reporting.breaks.base.open_trade import PartlyAcceptedFile, RejectionSummary
from node.reporting.breaks.base.queue_models import QueueCause, QueueItem, RejectedTrade
from node.reporting.breaks.queue.queue_item_builder import NO_NAME, QueueItemBuilder
from node.reporting.breaks.rejections.problem_texts import describe_problem
from node.reporting.inspection.store_reader import StoreReader

QUESTIONS_PATH = "/questions"
REJECTED_PATH = "/rejected"
PROBLEMS_MAX: Final = 2  # of one rejected message
FILE_ITEMS_MAX: Final = 20  # a file with more rejected trades is one item
NAMED_MAX: Final = 3  # references listed per fault
MISSING_NAMED_MAX: Final = 10  # references listed per file
_WORD: Final = re.compile(r"(?<!\S)[a-z]+(?![\w-])")


def group_rejections(
    view: StoreReader,
    institution: str,
    refusals: Iterable[RejectionSummary],
    unresolved: Sequence[RejectionSummary],
) -> tuple[OpenCause, ...]:
    """Group rejections, given latest first, by their first problem. unresolved: all of the institution's."""
    faults = sorted(((_fault(refusal), refusal) for refusal in refusals), key=itemgetter(0))
    files = describe_files(unresolved)
    return tuple(
        _cause(view, institution, fault, [refusal for _, refusal in group], files)
        for fault, group in groupby(faults, key=itemgetter(0))
    )


def list_rejection_items(
    builder: QueueItemBuilder, refusals: Sequence[RejectionSummary], files: Mapping[int, Words]
) -> Iterator[QueueItem]:
    """Yield an item for each rejection, given latest first, but only one for a file that has many."""
    by_file = defaultdict[str, list[RejectionSummary]](list)
    for one in refusals:
        by_file[one.file_key or one.key].append(one)
    for same in by_file.values():
        if len(same) <= FILE_ITEMS_MAX:
            yield from (build_rejection_item(builder, one, files) for one in same)
            continue
        first = same[-1]
        why = join_words("join_sentences", map(describe_problem, first.problems[:PROBLEMS_MAX]))
        title = words("queue_rejected_rows", count=len(same), file=first.file_name, problems=why)
        fields = describe_rejection(first, files) | _describe_trade(
            builder, [each for one in same for each in one.outlines]
        )
        fields |= {"title": title, "summary": title, "message": None, "dismissible": first.file_key}
        yield builder.without_trade(
            first.at, QueueCause.REJECTED, key=first.file_key, reference=first.file_name, **fields
        )


def build_rejection_item(
    builder: QueueItemBuilder, one: RejectionSummary, files: Mapping[int, Words]
) -> QueueItem:
    """Build the queue item of a rejected message that no open trade shows."""
    fields, reference = describe_rejection(one, files), one.reference or one.file_name or NO_NAME
    fields |= _describe_trade(builder, one.outlines)
    return builder.without_trade(one.at, QueueCause.REJECTED, key=one.key, reference=reference, **fields)


def _describe_trade(builder: QueueItemBuilder, outlines: Sequence[TradeOutline]) -> dict[str, Any]:
    """Return an item's fields for what its trades have in common, and their value if all have one."""
    isin, lei, side, currency = (
        values.pop() if len(values := {getattr(one, name) for one in outlines}) == 1 else ""
        for name in ("isin", "counterparty", "side", "currency")
    )
    quantity = add_up(one.quantity for one in outlines) if isin and side else None
    value = add_up(one.value for one in outlines) if currency else None
    trade = RejectedTrade(
        security=builder.name_security(isin) if isin else untranslated(""),
        side=Side(side) if side in list(Side) else None,
        quantity=plain(quantity) if quantity else None,
        counterparty=builder.view.name_of(lei) if lei else "",
        counterparty_lei=lei,
        isin=isin,
    )
    amount = {"amount": plain(value), "currency": currency} if value else {}
    return {"rejected": trade, **amount} if isin or lei or value else {}


def describe_rejection(refusal: RejectionSummary, files: Mapping[int, Words]) -> dict[str, Any]:
    """Return the fields of a queue item about a rejected message. files: from `describe_files`."""
    distinct = {(one.field, one.rule): one for one in reversed(refusal.problems)}  # each by its first line
    problems = [one for one in refusal.problems if distinct[one.field, one.rule] is one][:PROBLEMS_MAX]
    file = files.get(refusal.file.arrival) if refusal.file is not None else None
    why = join_words("join_sentences", map(describe_problem, problems))
    return {
        "group": QueueCause.REJECTED.value,
        "title": _name_rejection(refusal, why),
        "summary": words("queue_rejected_short", problems=why),
        "step": words("advice_question") if has_question(refusal.problems) else suggest_resending(refusal),
        "link": f"{REJECTED_PATH}/{refusal.key}",
        "note": file,
        "message": refusal.reference or None,
        "file": refusal.file_name or None,
        "dismissible": refusal.key,
    }


def has_question(problems: Iterable[Problem]) -> bool:
    """Return whether a rejection asks its firm about a table's layout."""
    return any(code_of(one.text).get("code") in QUESTION_CODES for one in problems)


def _name_rejection(refusal: RejectionSummary, why: Words) -> Words:
    if refusal.is_response:
        return words("queue_rejected_response", reference=refusal.called, problems=why)
    if refusal.reference:
        return words("queue_rejected", reference=refusal.called, problems=why)
    if refusal.file_name and refusal.file is None:
        return words("queue_rejected_file", file=refusal.file_name, problems=why)
    return words("queue_rejected_unnamed", problems=why)


def describe_files(unresolved: Iterable[RejectionSummary]) -> dict[int, Words]:
    """Say which trades of each partly accepted file were accepted and which are missing, by its arrival."""
    files = dict[PartlyAcceptedFile, list[RejectionSummary]]()
    for one in unresolved:
        if one.file is not None:
            files.setdefault(one.file, []).append(one)
    return {
        file.arrival: join_words("join_sentences", _describe_file(file, rejected))
        for file, rejected in files.items()
    }


def _describe_file(file: PartlyAcceptedFile, rejected: Sequence[RejectionSummary]) -> Iterator[Words]:
    """Yield the sentences about a file. A reused reference is not called missing: a trade has it."""
    yield words(
        "file_partly_accepted" if file.named else "file_partly_accepted_unnamed",
        file=file.name,
        count=file.accepted,
        total=file.total,
        accepted=_list_names(file.named, file.accepted),
    )
    reused = {
        one.reference for one in rejected if any(each.rule is Rule.REUSED_REFERENCE for each in one.problems)
    }
    missing = {one.reference for one in rejected if one.reference} - reused
    for code, names in (("file_missing", missing), ("file_reused", reused)):
        if names:
            yield words(code, names=_list_names(sorted(names)[:MISSING_NAMED_MAX], len(names)))


def suggest_resending(refusal: RejectionSummary) -> Words:
    """Say what to do about a rejected message."""
    first = _first(refusal)
    if first is not None and code_of(first.text).get("code") == "waiting_restated":
        return words("waiting_restated_step")
    return words("step_later" if first is not None and first.rule is Rule.UNAVAILABLE else "step_refused")


def _list_names(names: Sequence[str], count: int) -> Words:
    named = join_words("join_comma", map(untranslated, names))
    return words("and_more", names=named, count=count - len(names)) if count > len(names) else named


def _fault(refusal: RejectionSummary) -> str:
    """Identify the first problem. One rule has many causes, so its words count too, but no values."""
    if (first := _first(refusal)) is None:
        return ""
    return " ".join((first.field, first.rule, *_WORD.findall(first.text)))


def _first(refusal: RejectionSummary) -> Problem | None:
    return next(iter(refusal.problems), None)


def _cause(
    view: StoreReader,
    institution: str,
    fault: str,
    refusals: Sequence[RejectionSummary],
    files: Mapping[int, Words],
) -> OpenCause:
    """Build one cause from rejections with the same fault, given latest first."""
    title, text = _words(refusals)
    arrivals = list(dict.fromkeys(one.file.arrival for one in refusals if one.file is not None))
    text = join_words("join_sentences", (text, *(files[one] for one in arrivals[:NAMED_MAX])))
    return OpenCause(
        key=f"rejected-{hashlib.sha256(fault.encode()).hexdigest()[:KEY_CHARACTERS]}",
        acts=Acts.YOU,
        whose=Words(en="you", ja="貴社"),
        one_sided=False,
        counterparty=view.name_of(institution),
        counterparty_lei=institution,
        count=len(refusals),
        title=title,
        text=text,
        step=suggest_resending(refusals[0]),
        amount=None,
        currency=None,
        rows=(),
        more=0,
    )


def _words(refusals: Sequence[RejectionSummary]) -> tuple[Words, Words]:
    """Return the title and the text of rejections with the same fault."""
    names = list(dict.fromkeys(one.called for one in refusals))
    first = _first(refusals[0])
    is_one = len(refusals) == 1  # several would have different line numbers
    fault = describe_problem(first, with_line=is_one) if first else untranslated("")
    if is_one:
        return words("break_refused_own", reference=names[0]), fault
    title, named = (
        words("break_refused_many", count=len(refusals)),
        _list_names(names[:NAMED_MAX], len(names)),
    )
    return title, words("break_refused_names", fault=fault, names=named)
