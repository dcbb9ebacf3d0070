"""Count each posting of a custodian's statements once.

A posting need not have a reference of its own, and comes again in a resent, intraday or overlapping
statement. Yet two equal parts may settle on one day. So equal postings count as often as statements of
separate periods list them, or as they have different references at the custodian or the depository, whichever
is more.
"""

import json
from collections.abc import Sequence
from dataclasses import replace
from typing import Any, Final

from adapters.statement import StatementPage
from canonical.amounts import plain
from canonical.settlement.answer import CustodianAnswer
from canonical.settlement.statement import POSTING_PREFIX
from node.pipeline.clients.statement_lines import ParsedStatementLine
from node.pipeline.statements.statement_records import StatementRecords, digest_key

_STATEMENTS_MAX: Final = 20  # that are remembered for one posting


def take_posting(
    records: StatementRecords,
    item: ParsedStatementLine,
    posting: CustodianAnswer,
    answers: Sequence[CustodianAnswer],
) -> CustodianAnswer | None:
    """Record a posting, and return its answer for the ledger; None if it has counted already.

    answers: the instruction's earlier ones, also queued ones. A single confirmation counts as its posting.
    """
    part = posting.settled
    assert part is not None, "the caller has checked it"
    amount = plain(part.amount.amount) if part.amount is not None else ""
    key = ("posting", posting.about, posting.takes_back, part.settled_on, plain(part.quantity), amount)
    counted = sum(_is_same_posting(one, posting) for one in dict.fromkeys(answers))
    if _count_listed(records, item, key) <= counted:
        return None
    return replace(posting, reference=f"{POSTING_PREFIX}{digest_key(*key)[:12]}#{counted + 1}")


def _is_same_posting(answer: CustodianAnswer, posting: CustodianAnswer) -> bool:
    """Return whether two answers move the same on the same day. Either may omit amount or day."""
    one, other = answer.settled, posting.settled
    if one is None or other is None or answer.takes_back is not posting.takes_back:
        return False
    if one.settled_on and other.settled_on and one.settled_on != other.settled_on:
        return False
    return one.quantity == other.quantity and (
        None in (one.amount, other.amount) or one.amount == other.amount
    )


def _count_listed(records: StatementRecords, item: ParsedStatementLine, key: tuple[object, ...]) -> int:
    """Add a line to the record of equal postings, and return how many there provably are."""
    stored = records.load(*key)
    known: dict[str, Any] = json.loads(stored) if stored else {"statements": {}, "references": {}}
    statement = digest_key(item.page.statement, find_edition(records, item.page))[:12]
    place = digest_key(item.page.number, item.line.place)[:12]
    known["statements"][statement] = places = sorted({place, *known["statements"].get(statement, ())})
    known["statements"] = dict(list(known["statements"].items())[-_STATEMENTS_MAX:])
    periods = known.get("periods", {}) | ({statement: item.page.period} if item.page.period else {})
    known["periods"] = {name: one for name, one in periods.items() if name in known["statements"]}
    for name, value in item.line.custodian_references.items():
        known["references"][name] = sorted({value, *known["references"].get(name, ())})
    if (text := json.dumps(known)) != stored:
        records.save(text, *key)
    counts = [(start, end, len(known["statements"][name])) for name, (start, end) in known["periods"].items()]
    return max(_add_separate_periods(counts), *map(len, (places, *known["references"].values())))


def _add_separate_periods(counts: Sequence[tuple[str, str, int]]) -> int:
    """Return the most postings in periods that do not overlap. counts: each period's start, end and count."""
    totals = list[tuple[str, int]]()
    for start, end, count in sorted(counts):
        totals.append((end, count + max((one for last, one in totals if last <= start), default=0)))
    return max((one for _, one in totals), default=0)


def find_edition(records: StatementRecords, page: StatementPage) -> int:
    """Record a page, and return which edition of its statement it belongs to.

    A custodian may write a statement again under its old number, or number none. A posting that has moved to
    another page must not be taken for a second one, so a page that contradicts an earlier one starts anew.
    """
    edition, last = before = json.loads(records.load("statement", page.statement) or "[0, null]")
    content = records.load("page", page.statement, edition, page.number)
    is_beyond_end = last is not None and (page.number > last or page.is_last != (page.number == last))
    if is_beyond_end or content not in (None, page.content):
        edition, last, content = edition + 1, None, None
    if content is None:
        records.save(page.content, "page", page.statement, edition, page.number)
    if (after := [edition, page.number if page.is_last else last]) != before:
        records.save(json.dumps(after), "statement", page.statement)
    return int(edition)
