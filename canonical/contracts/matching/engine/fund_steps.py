"""Decides a confirmation or affirmation of one fund of a large block on an excerpt of its trade.

The excerpt has the side's head (`fund_records`), that fund, and one other that is still open. Running totals
stand for the rest. The usual steps run on it, so each rule is written once. Their decision counts only if it
adds the message to that fund and leaves the trade pending. Otherwise they run again on the whole trade, so an
excerpt never agrees, breaks or regroups one.

The whole trade is also compared while it has a break, or if its rules calculate, or are later than it.
"""

from collections.abc import Callable, Iterator
from dataclasses import replace
from decimal import Decimal

from canonical.amounts import plain
from canonical.base import Canonical
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.comparison import compare_trade, uses_calculation
from canonical.contracts.matching.engine.context import Context
from canonical.contracts.matching.engine.fund_records import (
    HEAD_STATEMENTS,
    Changes,
    FundRecord,
    FundTotals,
    WholeView,
    add_funds,
    fund_key,
    is_head,
    name_message,
    read_lines,
    sum_lines,
    totals_key,
)
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.statement import list_given_links
from canonical.contracts.matching.engine.storage import (
    NEAR_MAX,
    LastReport,
    Lines,
    Standing,
    StoredSide,
    account_key,
    decode_lines,
    disclosed_key,
    lines_key,
    price_keys,
    report_key,
    side_key,
)
from canonical.contracts.matching.engine.trade import read_trade
from canonical.contracts.matching.engine.trust_bank import include_trust_bank
from canonical.contracts.state import Decision, View, Working
from canonical.message import Affirmation, Confirmation, Kind, Message, Role

Apply = Callable[[View, Context], Decision]


def decide_one_fund(stored: View, context: Context, apply: Apply) -> Decision | None:
    """Decide an entry on an excerpt of its trade; None if it takes the whole one."""
    message, *others = context.entry.submission.messages
    if others:
        return None
    book = context.open_book(stored)
    for broker, account in _iter_funds(book, message):
        totals = book.state.get(totals_key(broker.id), FundTotals)
        # Later rules may not have reached the other funds yet.
        if totals and totals.confirmations and not any(map(book.has_later_rules, book.list_pair(broker))):
            excerpt = _Excerpt(book, broker, totals, account)
            if excerpt.cut(is_new=isinstance(message, Confirmation)):
                return _decide(excerpt, broker.id, replace(context, omitted=excerpt.omitted), apply)
    return None


def _decide(excerpt: "_Excerpt", side: str, context: Context, apply: Apply) -> Decision | None:
    book = context.open_book(excerpt.read)
    before = read_trade(book, context, book.get(side))
    if uses_calculation(before.rules):  # a fund's share of a charge depends on all others
        return None
    matched = sum(one.status.is_matched for one in include_trust_bank(before, compare_trade(before)).funds)
    return excerpt.store(apply(excerpt.read, context), matched)


def _iter_funds(book: Book, message: Message) -> Iterator[tuple[TradeSide, str]]:
    """Yield the heads of the sides that a message about one fund may be for, each with the fund's account."""
    if type(message) is Affirmation:
        for record in book.register.list_in_force(Role.BROKER, message.answers, (Kind.CONFIRMATION,)):
            lines = book.state.get(lines_key(record.half, record.source), Lines)
            if lines and (side := book.find(record.half)) and is_head(side.stored):
                yield side, lines.rows[0].partition("\n")[0]
    elif isinstance(message, Confirmation) and message.block is None and len(message.funds) == 1:
        [fund], keys = message.funds, book.build_keys(list_given_links(message), message.terms, None)
        cards = book.look_up(
            keys or price_keys(book.relationship, message.terms, str(fund.price.value)), NEAR_MAX
        )
        paired = (book.get(one.half) for one in cards if one.standing == Standing.PAIRED)
        for side in dict.fromkeys(book.find_by_role(one, Role.BROKER) for one in paired):
            if side and is_head(side.stored):
                yield side, account_key(fund.account)


class _Excerpt:
    """Some funds of a trade, as the records of a smaller one. omitted: each side's quantity in the others."""

    def __init__(self, book: Book, broker: TradeSide, totals: FundTotals, account: str) -> None:
        self._state, self._totals, self._account = book.state, totals, account
        self._head, self._investor = broker.stored, book.get(broker.counterpart or "").stored
        self._report_key, self._whole = report_key(book.get_trade_id(broker)), WholeView(book.state.view)
        self._records: dict[str, Canonical] = {}
        self._broker, self._report = self._head, book.state.must(self._report_key, LastReport)
        self._funds: dict[int, FundRecord] = {}
        self._line = 0  # the fund's in the allocation
        self.omitted: dict[str, Decimal] = {}

    def cut(self, *, is_new: bool) -> bool:
        """Choose the funds. False if this one is not allocated, is in the head, or is the last open one."""
        allocation = next(one for one in reversed(self._investor.statements) if one.funds)
        rows = self._state.must(lines_key(self._investor.id, allocation.source), Lines).rows
        prefix, numbers = f"{self._account}\n", self._totals.confirmations
        if (line := next((n for n, row in enumerate(rows) if row.startswith(prefix)), None)) is None:
            return False
        if not (numbers[line] < 0 if is_new else numbers[line] >= HEAD_STATEMENTS):
            return False
        if (other := self._find_open_line(line, is_new=is_new)) is None:
            return False
        self._line = line
        lines = sorted({line, other, *(n for n, one in enumerate(numbers) if 0 <= one < HEAD_STATEMENTS)})
        for number in sorted(numbers[n] for n in lines if numbers[n] >= HEAD_STATEMENTS):
            self._funds[number] = self._state.must(fund_key(self._head.id, number), FundRecord)
        self._cut_sides(lines)
        self._cut_report([rows[n].partition("\n")[0] for n in lines])
        return True

    def _find_open_line(self, own: int, *, is_new: bool) -> int | None:
        """Find another line that keeps the excerpt as incomplete as its trade."""
        numbers = self._totals.confirmations
        unconfirmed = next((n for n, one in enumerate(numbers) if one < 0 and n != own), None)
        if unconfirmed is not None or is_new:
            return unconfirmed
        return next((numbers.index(one) for one in self._totals.unanswered if one != numbers[own]), None)

    def _cut_sides(self, lines: list[int]) -> None:
        investor, places = self._investor, {line: place for place, line in enumerate(lines)}
        for header in (one for one in investor.statements if one.funds):
            whole = self._state.must(key := lines_key(investor.id, header.source), Lines)
            self._records[key] = kept = Lines(names=whole.names, rows=tuple(whole.rows[n] for n in lines))
            self.omitted[investor.id] = Decimal(self._totals.allocated) - sum_lines(decode_lines(kept))
        numbered = ((one, tuple(places[n] for n in one.lines if n in places)) for one in investor.words)
        words = tuple(one.model_copy(update={"lines": own}) for one, own in numbered if own or not one.lines)
        self._records[side_key(investor.id)] = investor.model_copy(update={"words": words})
        self._records[side_key(self._head.id)] = self._broker = broker = add_funds(
            self._head, [*self._funds.values()]
        )
        confirmed = (
            line for one in broker.statements if one.funds for line in read_lines(self._state, broker.id, one)
        )
        self.omitted[broker.id] = Decimal(self._totals.confirmed) - sum_lines(confirmed)

    def _cut_report(self, accounts: list[str]) -> None:
        funds = {account: self._report.funds.get(account, "") for account in accounts}
        funds |= (one.reported for one in self._funds.values() if one.reported)
        self._records[self._report_key] = self._report = self._report.model_copy(update={"funds": funds})

    def read(self, key: str) -> Canonical | None:
        """Return a record of the state in which the trade has only the excerpt's funds."""
        return self._records.get(key) or self._whole(key)

    def store(self, decision: Decision, matched_before: int) -> Decision | None:
        """Turn a decision on the excerpt into one on its trade; None unless it only adds to the fund."""
        changes = {key: one for key, one in decision.changes.items() if one != self._records.get(key, ...)}
        broker, report = changes.pop(side_key(self._head.id), None), changes.pop(self._report_key, None)
        if not (isinstance(broker, StoredSide) and isinstance(report, LastReport)):
            return None
        digest = report.funds.get(self._account, "")
        expected = {"funds": self._report.funds | {self._account: digest}, "matched": report.matched}
        if report != self._report.model_copy(update=expected) or (fund := self._read_fund(broker)) is None:
            return None
        own = [disclosed_key(one.id) for one in (self._head, self._investor)]
        own.append(lines_key(broker.id, fund.statement.source))
        if any(key.startswith(side_key("")) and key not in own for key in changes):
            return None
        receipt, *results = decision.outcomes
        if len(results) != 1:
            return None
        matched = (self._totals.matched or 0) + report.matched - matched_before
        changes |= self._store_fund(
            fund.model_copy(update={"reported": (self._account, digest)}), matched, changes
        )
        counts = {"funds_matched": matched, "funds_total": len(self._totals.confirmations)}
        return Decision(changes, (receipt, results[0].model_copy(update=counts)))

    def _read_fund(self, after: StoredSide) -> FundRecord | None:
        """Return the fund's new record, if the side has only gained its confirmation or a response to it."""
        before, old = self._broker, self._funds.get(self._totals.confirmations[self._line])
        if old is None:
            fund, added = FundRecord(statement=after.statements[-1]), after.statements[-1].source
            gained: dict[str, object] = {"statements": (*before.statements, fund.statement)}
        elif after.words and (response := after.words[-1]).answers == old.statement.source:
            fund, added = old.model_copy(update={"responses": (*old.responses, response)}), response.source
            gained = {"words": (*before.words, response)}
        else:
            return None
        mentions = (*before.mentions, name_message(added))
        return fund if after == before.model_copy(update={**gained, "mentions": mentions}) else None

    def _store_fund(self, fund: FundRecord, matched: int, changes: Changes) -> Changes:
        totals, name = self._totals, self._head.id
        if (number := totals.confirmations[self._line]) >= 0:
            counted: dict[str, object] = {
                "unanswered": tuple(one for one in totals.unanswered if one != number)
            }
        else:
            number, numbers = totals.count, [*totals.confirmations]
            numbers[self._line] = number
            lines = read_lines(Working(changes.get), name, fund.statement)
            counted = {
                "count": number + 1,
                "confirmations": tuple(numbers),
                "unanswered": (*totals.unanswered, number),
                "confirmed": plain(Decimal(totals.confirmed) + sum_lines(lines)),
            }
        return {
            fund_key(name, number): fund,
            totals_key(name): totals.model_copy(update={**counted, "matched": matched}),
        }
