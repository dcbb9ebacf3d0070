"""Applies an affirmation, acceptance or rejection to the counterparty's statement that it answers.

A broker's correction may come as a new block. So an affirmation alone does not agree an unpaired block that
shares a link or the quantity with another trade, and names no other order, in these cases:

- The broker has asked to cancel that trade, and the block has one of its funds. The investor must answer the
  cancellation first (only before `EQUAL_BOOKS`).
- The block repeats the funds and quantities of that trade's pending amendment, which must be decided first.
- That trade is reopened, and the block has one of its funds. The broker must cancel its earlier confirmation.
- That trade was amended and is agreed. The block repeats its funds and quantities, or cites it and has one of
  its funds. The broker must cancel the block, or the investor must allocate it as another trade.

With `EQUAL_BOOKS`, only the broker's own pending amendment stops an affirmation while a request is pending.

Any other affirmed block is a further trade, which only the node's position rule can hold.
"""

from collections import Counter
from decimal import Decimal
from functools import reduce
from typing import Final

from canonical.amounts import plain
from canonical.conditions import Conditions, accept_conditions, overlay_conditions
from canonical.contracts.matching.engine.admission import (
    COUNTERPARTY,
    RejectedError,
    ResponseMessage,
    is_acceptance,
    reject,
)
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.booking import read_booked_block, read_booked_terms
from canonical.contracts.matching.engine.context import Context
from canonical.contracts.matching.engine.disclosure import check_disclosed
from canonical.contracts.matching.engine.draft import select_draft
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.figures import CHAINS, CONDITIONS, ORDER_FORMAT, parse_conditions
from canonical.contracts.matching.engine.lifecycle import NEEDS_CONSENT, Phase
from canonical.contracts.matching.engine.line_sets import Allocation, list_near
from canonical.contracts.matching.engine.links import contradict
from canonical.contracts.matching.engine.order_totals import is_part_of_order
from canonical.contracts.matching.engine.pairing import (
    Rank,
    collect_quantities,
    is_affirmed_apart,
    is_inseparable,
    rank_pair,
)
from canonical.contracts.matching.engine.parts import derive_parts, sum_quantities
from canonical.contracts.matching.engine.pending import find_rival_cancellation, list_requests
from canonical.contracts.matching.engine.repetition import get_part_key
from canonical.contracts.matching.engine.revisions import is_awaiting_trust_bank
from canonical.contracts.matching.engine.running_totals import awaits_funds, join_allocation
from canonical.contracts.matching.engine.same_trade import is_paired_by_chance, is_same_deal
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.single_funds import total_investor_block
from canonical.contracts.matching.engine.statement import Adjustment, Reason, Statement, list_funds
from canonical.contracts.matching.engine.storage import Line, Response, Values, account_key
from canonical.contracts.matching.engine.trade import read_trade
from canonical.contracts.matching.engine.trust_bank import needs_trust_bank
from canonical.encoding import canonical_bytes
from canonical.journal.acceptance import Acceptance, read_acceptance
from canonical.message import (
    Affirmation,
    AllocationResponse,
    BlockResponse,
    Kind,
    Role,
    TrustBankAffirmation,
    whole_reference,
)
from canonical.problems import Rule
from canonical.source import Source
from canonical.trade import Terms

ANSWERED_KINDS: Final = {
    Kind.AFFIRMATION: (Kind.CONFIRMATION,),
    Kind.BLOCK_RESPONSE: (Kind.EXECUTION_NOTICE, Kind.CONFIRMATION),
    Kind.ALLOCATION_RESPONSE: (Kind.ALLOCATION_INSTRUCTION,),
    # The broker's figures may also stand in its adoption, or in its consent to an amendment.
    Kind.TRUST_BANK_AFFIRMATION: (
        Kind.CONFIRMATION,
        Kind.CALCULATION_REQUEST,
        Kind.CHANGE_RESPONSE,
        Kind.ALLOCATION_RESPONSE,
    ),
}

Selection = dict[Statement, tuple[int, ...]]
"""The numbers of some lines of each statement."""


def apply_response(book: Book, context: Context, message: ResponseMessage, source: Source) -> TradeSide:
    """Apply a response, and return the side that it answers. Raises RejectedError."""
    side, answered, number = _find_answered(book, message, source)
    accepts = is_acceptance(message)
    if isinstance(message, TrustBankAffirmation):
        _check_trust_bank(book, context, side, message.answers)
    if answered is None:
        _check_answer_to_repetition(side, message)
        return side

    selected = _select_lines(side, answered, message, number)
    reason = message.remarks or ("" if accepts else "refused")
    responses = [
        Response(source=source, answers=statement.source, lines=numbers, agreed=accepts, reason=reason)
        for statement, numbers in selected.items()
    ]
    book.add_responses(side, responses)
    # Only the investor's own affirmation changes its figures. The trust bank's, a subclass, does not.
    if type(message) is Affirmation and accepts:
        lines = [statement.lines[n] for statement, numbers in selected.items() for n in numbers]
        is_whole = message.account is None and number is None
        _leave_other_allocation(book, side, message)
        return _affirm(book, side, lines, message.answers, source, is_whole=is_whole)
    return side


def _check_answer_to_repetition(side: TradeSide, message: ResponseMessage) -> None:
    """Check a response to a message that is no statement, as it only repeated funds of an agreed trade."""
    if not side.is_locked:
        raise _reject_unknown(message)
    # An allocation repeats a trade only by restating its author's consent.
    if isinstance(message, AllocationResponse) and not side.restatements:
        raise _reject_unknown(message)
    # An acceptance changes nothing, but a rejection would undo the agreement.
    if not is_acceptance(message):
        raise reject("answers", message.answers, Rule.NOT_ALLOWED, NEEDS_CONSENT)


def _leave_other_allocation(book: Book, broker: TradeSide, message: Affirmation) -> None:
    """Separate affirmed confirmations from an allocation that only their order or total has brought."""
    investor = book.find(broker.counterpart)
    if investor is None or broker.is_locked:
        return
    if not (is_affirmed_apart(book, broker, investor) or _is_allocated_elsewhere(book, broker)):
        return
    # A user has seen both sides' figures, and so means this allocation.
    if read_acceptance(message) is not Acceptance.STAFF:
        book.unpair(broker)


def _is_allocated_elsewhere(book: Book, broker: TradeSide) -> bool:
    """Return whether another allocation awaits the lines that only a total pairs with the present one."""
    near = list_near(book, broker, Role.INVESTOR) if is_paired_by_chance(book, broker) else []
    others = (Allocation(book, one) for one in near if one.id != broker.counterpart)
    return any(one.lacks(broker.lines) for one in others)


def _affirm(
    book: Book, broker: TradeSide, lines: list[Line], reference: str, by: Source, *, is_whole: bool
) -> TradeSide:
    """Let the investor take some affirmed lines, and return the side that now has them. Raises RejectedError.

    is_whole: the affirmation is of the whole message `reference`, and not of one fund or line.
    """
    check_disclosed(book, broker, lines, reference)
    investor = book.find(broker.counterpart)
    # Without an allocation, the affirmation alone may agree the trade.
    if investor is None and (broker.block or book.has(Feature.LINES)) and not broker.is_locked:
        _check_not_doubled(book, broker, reference)
        broker = join_allocation(book, broker)
        investor = book.find(broker.counterpart)
    if investor is None:
        return broker
    # Figures on which the two sides agree already stay as they are.
    if broker.is_locked or is_awaiting_trust_bank(book, broker):
        return broker

    # The broker's block is taken too, unless it is a whole order's, or a total that is still growing.
    takes_block = (
        is_whole
        and _is_all_affirmed(broker, investor)
        and not is_part_of_order(book, broker)
        and not awaits_funds(book, broker, investor)
    )
    accept_figures(book, investor, broker, lines, by, takes_block=takes_block)
    return broker


def _check_not_doubled(book: Book, side: TradeSide, reference: str) -> None:
    """Reject an affirmation that alone would agree a correction beside the trade that it corrects."""
    # With `EQUAL_BOOKS` that may be a separate block. The node holds it until the cancellation is answered.
    if not book.has(Feature.EQUAL_BOOKS) and (request := find_rival_cancellation(book, side)) is not None:
        text = f"the broker's {request} asks to cancel a similar trade: answer that, then affirm this again"
        raise reject("answers", reference, Rule.NOT_ALLOWED, text)
    for card in () if side.was_agreed else book.list_neighbours(side):
        is_candidate = card.role != side.role and not contradict(side.names, card.names)
        if is_candidate and (reason := _describe_overlap(book, side, book.get(card.half))):
            raise reject("answers", reference, Rule.NOT_ALLOWED, reason)


def _describe_overlap(book: Book, broker: TradeSide, own: TradeSide) -> str | None:
    """Say why an unpaired block may repeat an amendment of the trade of an investor's side, if it may."""
    if not is_same_deal(broker.terms, own.terms):
        return None
    parts = collect_quantities(broker).keys()
    requests = list_requests(book, own)
    if book.has(Feature.EQUAL_BOOKS):  # the investor's own request waits for just such a confirmation
        requests = select_draft(requests, Role.BROKER)
    requested = (each for one in requests for each in one.change.messages)
    funds = (fund for one in requested for fund in list_funds(one))
    if parts <= {(account_key(one.account), plain(one.quantity)) for one in funds}:
        return "a pending amendment of another trade has the same funds: have that decided first"
    # The block may be the rebooking that a request lacks. The node holds it while that is pending.
    if book.has(Feature.EQUAL_BOOKS) and own.phase is Phase.CHANGE_REQUESTED:
        return None
    if not is_inseparable(book, own) or own.accounts.isdisjoint(broker.accounts):
        return None
    if not own.is_locked:
        return "a similar trade is reopened: the broker must first cancel its old confirmation"
    if parts <= collect_quantities(own).keys() or rank_pair(broker, own) is Rank.BLOCK:
        return "an amended trade has these funds: have this cancelled, or allocate it if it is another trade"
    return None


def _check_trust_bank(book: Book, context: Context, side: TradeSide, reference: str) -> None:
    if not needs_trust_bank(read_trade(book, context, side)):
        text = "the rules do not require a trust bank to affirm this trade: no action is needed"
        raise reject("answers", reference, Rule.NOT_ALLOWED, text)
    if side.phase is Phase.CHANGE_REQUESTED and is_awaiting_trust_bank(book, side):
        text = "another change of this trade awaits consent: answer again once it is decided"
        raise reject("answers", reference, Rule.NOT_ALLOWED, text)


def _find_answered(
    book: Book, message: ResponseMessage, source: Source
) -> tuple[TradeSide, Statement | None, int | None]:
    """Find the answered statement, and the number of one line: "R1/3" is a message, or else line 3 of R1."""
    author = COUNTERPARTY[source.author]
    for reference, number in ((message.answers, None), whole_reference(message.answers)):
        for record in book.register.list_in_force(author, reference, ANSWERED_KINDS[message.kind]):
            if (
                (side := book.find(record.half))
                and (side := book.find_by_role(side, author))
                and not record.asks
            ):
                return side, side.find_statement(record.source), number
    raise _reject_unknown(message)


def _reject_unknown(message: ResponseMessage) -> RejectedError:
    text = "the counterparty has no message in force with this reference and fund: check both"
    return reject("answers", message.answers, Rule.UNKNOWN_REFERENCE, text)


def _select_lines(
    side: TradeSide, answered: Statement, message: ResponseMessage, number: int | None
) -> Selection:
    """Select the lines that a response is about; none for a response to the block."""
    if isinstance(message, BlockResponse):
        return {answered: ()}
    if isinstance(message, TrustBankAffirmation) and message.parts is not None:
        return {answered: _select_parts(answered, message, set(message.parts))}
    named = message.refused_accounts if isinstance(message, AllocationResponse) else (message.account,)
    accounts = {account_key(account) for account in named if account is not None}

    selected = _select_named(side, answered, accounts, number)
    if not selected:
        if isinstance(message, Affirmation) and message.account is not None:
            text = "the message that you answer has no such fund: use the account code from that message"
            raise reject("account", message.account.code, Rule.UNKNOWN_ACCOUNT, text)
        raise _reject_unknown(message)
    # A response that names several funds applies to all of them or to none.
    known = {statement.lines[n].account for statement, numbers in selected.items() for n in numbers}
    if not accounts <= known:
        raise _reject_unknown(message)
    return selected


def _select_named(side: TradeSide, answered: Statement, accounts: set[str], number: int | None) -> Selection:
    """Select a statement's lines in force. Accounts and a line's number, if given, each narrow the choice."""
    cited = [get_part_key(line) for n, line in enumerate(answered.stated_lines, 1) if n == number]

    def is_meant(line: Line) -> bool:
        if accounts and line.account not in accounts:
            return False
        return number is None or get_part_key(line) in cited

    selected: Selection = {}
    for statement in side.statements:
        # An answer to a report also answers the single confirmations that stand for its lines.
        if statement is answered or (answered.is_report and statement.is_single):
            if numbers := tuple(n for n, line in statement.lines.items() if is_meant(line)):
                selected[statement] = numbers
    return selected


def _select_parts(answered: Statement, message: ResponseMessage, ids: set[str]) -> tuple[int, ...]:
    """Select lines by the ids of their agreed parts, which number a fund's lines in the order of price."""
    by_price = sorted(answered.lines.items(), key=lambda one: Decimal(one[1].figures.values.get("price", 0)))
    counts, numbers = Counter[str](), []
    for number, line in by_price:
        counts[line.account] += 1
        if f"{line.account}/{counts[line.account]}" in ids:
            numbers.append(number)
    if len(numbers) < len(ids):
        raise _reject_unknown(message)
    return tuple(numbers)


def _is_all_affirmed(broker: TradeSide, investor: TradeSide) -> bool:
    """Return whether the investor has affirmed all its own funds, or else the broker's whole block."""
    parts = derive_parts(broker.statements, broker.responses)
    affirmed = {account: own for account, own in parts.items() if all(one.is_affirmed for one in own)}
    return investor.accounts <= affirmed.keys() or plain(sum_quantities(affirmed)) == broker.get_figure(
        "quantity"
    )


def accept_figures(
    book: Book, investor: TradeSide, broker: TradeSide, lines: list[Line], by: Source, *, takes_block: bool
) -> None:
    """Let affirmed figures apply instead of the investor's own. takes_block: also terms and block."""
    affirmed, statements = _AffirmedLines(broker, lines), []
    for statement in investor.statements:
        figures = affirmed.list_changes(statement)
        terms, block, is_changed = None, None, bool(figures)
        if takes_block:
            header = statement.header
            terms = _accept_terms(book, broker, investor, header.terms)
            # A statement without a block gains none, and keeps its own if the broker states none.
            block = header.block and (read_booked_block(book, broker, broker.block) or header.block)
            is_changed |= (terms, block) != (header.terms, header.block)
        adjustment = Adjustment(reason=Reason.AFFIRMED, by=by, figures=figures, terms=terms, block=block)
        statements.append(statement.adjust(adjustment) if is_changed else statement)
    if takes_block and broker.block is not None:
        investor.content.summed_quantity = None
    book.restate(investor, statements)
    total_investor_block(book, investor)


class _AffirmedLines:
    """Some affirmed lines of a broker's side, found by the investor's lines that they overrule."""

    def __init__(self, broker: TradeSide, lines: list[Line]) -> None:
        self._counts = Counter(line.account for line in broker.lines)
        self._by_price = {get_part_key(line): line for line in lines}
        self._by_account = {line.account: line for line in lines}
        conditions = (stated.settlement.conditions for stated in broker.statements if stated.settlement)
        self._general = reduce(overlay_conditions, conditions, None)

    def list_changes(self, statement: Statement) -> tuple[tuple[int, Values], ...]:
        """List the lines of an investor's statement that change, by number, with their new values."""
        own_counts, changes = Counter(line.account for line in statement.lines.values()), []
        for number, line in statement.lines.items():
            affirmed = self._by_account.get(line.account)
            # If either firm has the fund in several parts, only the price tells which one is affirmed.
            if affirmed and max(self._counts[line.account], own_counts[line.account]) > 1:
                affirmed = self._by_price.get(get_part_key(line))
            if affirmed is None:
                continue
            values = _accept_line(line, affirmed, self._general)
            if values != line.figures.values:
                changes.append((number, values))
        return tuple(changes)


def _accept_terms(book: Book, broker: TradeSide, investor: TradeSide, own: Terms) -> Terms:
    """Return the broker's terms, with those of the investor's that an affirmation does not overrule."""
    kept: dict[str, object] = {"matching_model": own.matching_model, "security_terms": own.security_terms}
    # OrderFormats lets an affirmed order format prevail, part by part.
    if book.has(Feature.PART_TARIFFS):
        kept["order_format"] = own.order_format
    return read_booked_terms(book, broker, investor).model_copy(update=kept)


def _accept_line(own: Line, affirmed: Line, general: Conditions | None) -> Values:
    """Return the affirmed values. An allocation takes only those that it states, and so gains no amounts."""
    ours, theirs = own.figures.values, affirmed.figures.values
    values = dict(theirs) if "net" in ours else {name: theirs.get(name, one) for name, one in ours.items()}
    if ORDER_FORMAT in ours:
        values.setdefault(ORDER_FORMAT, ours[ORDER_FORMAT])
    return keep_own_details(values, ours, overlay_conditions(general, parse_conditions(theirs)))


def keep_own_details(accepted: Values, own: Values, prevailing: Conditions | None) -> Values:
    """Return accepted values with the party's own chains, and its conditions unless they are overruled."""
    values = {name: one for name, one in accepted.items() if name not in (CHAINS, CONDITIONS)}
    if CHAINS in own:
        values[CHAINS] = own[CHAINS]
    if (conditions := accept_conditions(prevailing, parse_conditions(own))) is not None:
        values[CONDITIONS] = canonical_bytes(conditions).decode()
    return values
