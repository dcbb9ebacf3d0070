"""Build the actions that end the wait of a trade's instructions. None of them has a message of its own."""

import hashlib
from collections import defaultdict
from collections.abc import Iterable, Iterator
from itertools import chain

from canonical.agreed.record import AgreedTrade
from canonical.release.finding import CLOSED_DAY, DUPLICATE, LATE_RELEASE, UNAPPROVED
from canonical.result import Result
from canonical.settlement.annotations import read_annotations
from canonical.settlement.approved_details import UnapprovedDetail
from canonical.trade import FundFigures
from node.consortium.setup.page_settings import Act
from node.core.store import instruction_table
from node.core.store.decrypted_table import submissions_of
from node.pipeline.history.trade_results import iter_results
from node.pipeline.inbound.steps.unapproved_details import find_unapproved
from node.pipeline.settlement.records.answered_conflicts import name_answer
from node.pipeline.settlement.records.decisions import ALREADY_SENT, BY_BOOKS, is_uncancelled
from node.pipeline.settlement.records.on_hold import list_releasable
from node.pipeline.settlement.records.records import InstructionRecord, load_instructions
from node.pipeline.settlement.records.withdrawals import list_untaken
from node.pipeline.trade_notes.clearance import Clearance, find_trade, list_open_requests
from node.reporting.books.results import is_proved_by_books
from node.reporting.breaks.queue.conflict_items import list_open_conflicts
from node.reporting.breaks.queue.position_items import find_earlier_trade
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.trade_actions.offers import REFERENCE_CHARACTERS, TradeAction

_ANSWERS = {DUPLICATE: Act.FURTHER_TRADE, UNAPPROVED: Act.APPROVE_DETAILS, CLOSED_DAY: Act.CONFIRM_DATE}


def list_decisions(
    view: StoreReader, lei: str, trade: str, agreed: AgreedTrade | None
) -> Iterator[TradeAction]:
    """Yield a firm's answers to open questions, its release, and its confirmations of cancellations."""
    funds = tuple(part.figures for part in agreed.parts) if agreed is not None else ()
    for request in list_open_requests(view.connection, lei, trade=trade):
        yield from _list_answers(view, lei, request, funds)

    # Only an agreed record has figures to confirm.
    if agreed is not None:
        for found in list_open_conflicts(view, lei, trade):
            for act, conflicts, upto in found.answers:
                key = name_answer(act, agreed.position, conflicts, upto)
                yield TradeAction(act, (), funds, key=key, conflicts=conflicts)

    # A trade's instructions on hold are released together.
    if on_hold := list_releasable(view.connection, lei, trade):
        key = _digest(*(instruction.reference for instruction in on_hold))
        yield TradeAction(Act.RELEASE, (), instructions=on_hold, key=key)

    # Those that wait for the custodian's link are taken over together too.
    if untaken := list_untaken(view.connection, view.settings.sp, lei, trade):
        queued = tuple(record.instruction for record in untaken)
        key = _digest(Act.TAKE_OVER, *(instruction.reference for instruction in queued))
        yield TradeAction(Act.TAKE_OVER, (), instructions=queued, key=key)

    # A possible duplicate may have been meant to replace the trade for which it waits.
    earlier, is_duplicate = find_earlier_trade(view, lei, trade) or ("", False)
    if is_duplicate:
        key = _digest(Act.REPLACE_EARLIER, trade, earlier)
        yield TradeAction(Act.REPLACE_EARLIER, (), key=key, earlier=earlier)

    # The earlier trade's uncancelled instructions hold this trade up, so they can be confirmed here too.
    yield from _list_custodian_cancellations(view, lei, dict.fromkeys((trade, earlier or trade)))


def _list_custodian_cancellations(
    view: StoreReader, lei: str, trades: Iterable[str]
) -> Iterator[TradeAction]:
    """Yield the actions by which staff record that a custodian has cancelled or reversed instructions.

    Each custodian has its own. An instruction that has ended can only be reversed, which is another action.
    """
    by_custodian = defaultdict[tuple[tuple[str, ...], bool], list[InstructionRecord]](list)
    for trade in trades:
        for record in chain.from_iterable(load_instructions(view.connection, lei, trade).values()):
            if is_uncancelled(record):
                sent = instruction_table.read_dispatch(view.connection, record.instruction.reference)
                by_custodian[tuple(sent.recipients), record.has_ended].append(record)
    for (_, has_ended), records in by_custodian.items():
        # The key counts the custodian's responses, so that a further response ends a proposal.
        versions = (f"{record.instruction.reference}/{len(record.answers)}" for record in records)
        yield TradeAction(
            Act.CUSTODIAN_CANCELLED,
            (),
            instructions=tuple(record.instruction for record in records),
            settled=tuple(record.progress for record in records),
            reverses=has_ended,
            key=_digest(Act.CUSTODIAN_CANCELLED, *versions),
        )


def _list_answers(
    view: StoreReader, lei: str, one: Clearance, funds: tuple[FundFigures, ...]
) -> Iterator[TradeAction]:
    if one.question in _ANSWERS:
        details = _list_details(view, one) if one.question == UNAPPROVED else ()
        yield TradeAction(_ANSWERS[one.question], (), funds, key=one.name, details=details)
    if one.question == DUPLICATE and is_proved_by_books(view, lei, one.name):
        yield TradeAction(Act.FURTHER_TRADE, (), funds, key=one.name + BY_BOOKS, is_by_books=True)
    if one.question == LATE_RELEASE:
        yield TradeAction(Act.NOT_INSTRUCTED, (), funds, key=one.name)
        yield TradeAction(Act.INSTRUCTED_BY_HAND, (), funds, key=one.name + ALREADY_SENT)


def _list_details(view: StoreReader, request: Clearance) -> tuple[UnapprovedDetail, ...]:
    """List the details that a question is about, from the latest message with their mark."""
    trade = find_trade(view.connection, request, request.trade)
    for result in map(Result.model_validate_json, iter_results(view.connection, trade)):
        sources = (*result.block.sources, *(one for fund in result.funds for one in fund.sources))
        for raw in dict.fromkeys(one.raw for one in sources if one.author is request.role):
            for message in (
                one for each in submissions_of(view.connection, raw, distinct=True) for one in each.messages
            ):
                if any(one.value == request.subject for one in read_annotations(message)):
                    state = view.network_state
                    firm = state.now.by_lei[request.addressee]
                    return tuple(find_unapproved(view.connection, state.securities, firm, message))
    return ()


def _digest(*words: str) -> str:
    return hashlib.sha256(" ".join(words).encode()).hexdigest()[:REFERENCE_CHARACTERS]
