"""Drop copies for third parties, such as trust banks: the messages and results of agreed trades.

A copy has its author's figures. Where the sides match within tolerance, the result says which ones hold.

A third party that holds only some funds gets their figures and nothing that reveals the others': no block
totals, no messages only about other funds, no text about the whole trade. Fields are allow-listed, so those
added by later versions are left out too.
"""

import sqlite3
from collections.abc import Callable, Iterator, Sequence
from collections.abc import Set as AbstractSet
from functools import partial
from typing import NamedTuple

from canonical.amounts import total
from canonical.answer import Answer, answers, overheard
from canonical.contracts.facade import figures_of
from canonical.diagnosis.cause import Diagnosis
from canonical.diagnosis.cause import Kind as CauseKind
from canonical.encoding import digest
from canonical.finality import with_finality
from canonical.identifiers import FundAccount
from canonical.message import (
    AllocationInstruction,
    Confirmation,
    InvestorCalculation,
    Message,
    part_reference,
)
from canonical.result import BlockState, FundState, Outcome, Result, Source, Status, TradeStatus
from canonical.trade import BlockFigures, FundFigures
from node.core.store import decrypted_table, outcome_table
from node.core.store.internal_errors import raise_error_alarm
from node.pipeline.clients.client import Client
from node.pipeline.clients.permissions import DropCopyScope, get_access_rights
from node.pipeline.history.message_state import find_senders
from node.pipeline.outbound.explanations import drop_broken_diagnosis
from node.pipeline.outbound.fund_parts import PartValues, locate_parts

WithFigures = Confirmation | InvestorCalculation
_WITH_FIGURES = (Confirmation, InvestorCalculation)
Wanted = Callable[[Sequence[Message]], Sequence[Message]]
"""Selects the messages of a submission to copy."""


class ThirdPartyCopy(NamedTuple):
    """A drop copy to queue. name: unique per client. status: for operators. write: encodes it."""

    name: str
    status: str
    write: Callable[[], list[bytes]]


def build_drop_copies(
    connection: sqlite3.Connection, client: Client, result: Result, network: str
) -> Iterator[ThirdPartyCopy]:
    """Yield a client's drop copies of a result; none unless it is a third party and it was agreed.

    network: the network's id.
    """
    hears = get_access_rights(client).hears
    known = filter_for_third_party(connection, hears, result) if hears is not None else None
    if hears is None or known is None:
        return
    agreed = (
        tuple(iter_agreed_messages(connection, hears, known, client.select_for_copy))
        if is_agreed_by_both(known)
        else ()
    )
    if not hears.at_once:
        for message in agreed:
            name = f"{digest(message)[:32]}-copy"
            yield ThirdPartyCopy(name, message.kind.value, partial(client.copy, message))
    if _has_affirmed(connection, client, known):
        return  # it is answered
    answer = _as_copied(build_third_party_answer(hears, known, network), known.funds, agreed)
    yield ThirdPartyCopy(answer.id, answer.status.value, partial(client.result_for_third_party, answer))


def filter_for_third_party(
    connection: sqlite3.Connection, hears: DropCopyScope, result: Result
) -> Result | None:
    """Return the part of a final result that a third party may see; None if it is not reported."""
    if not _is_news(connection, result):
        return None
    return restrict_result(connection, hears.funds, result) if hears.funds else result


def build_third_party_answer(hears: DropCopyScope, known: Result, network: str = "") -> Answer:
    """Build a third party's answer from the already filtered result `known`. network: id, for UTIs."""
    answer = overheard(known, hears.role, network)
    return answer.model_copy(update={"to": tuple(redact_source(hears, source) for source in answer.to)})


def redact_source(hears: DropCopyScope, source: Source) -> Source:
    """Remove a source's digest for a holder of only some funds, who could test guesses against it."""
    return source.model_copy(update={"raw": ""}) if hears.funds else source


def restrict_answer(connection: sqlite3.Connection, client: Client, answer: Answer, network: str) -> Answer:
    """Restrict an answer to a third party's own message to the funds that it may see.

    network: the network's id.
    """
    hears = get_access_rights(client).hears
    if hears is None or not hears.funds:
        return answer
    stored = outcome_table.find(connection, answer.outcome)
    if not isinstance(stored, Result):
        return answer  # a receipt or a rejection
    result = drop_broken_diagnosis(stored, partial(raise_error_alarm, connection))
    assert isinstance(result, Result), "as asked for"
    known = restrict_result(connection, hears.funds, result)
    told = answers(known, hears.role, network=network) if known is not None else ()
    same = next((one for one in told if one.to[0].raw == answer.to[0].raw), None)
    if same is None:  # its message is about funds that others hold
        return Answer(
            id=answer.id,
            outcome=answer.outcome,
            to=answer.to,
            status=answer.status,
            finality=answer.finality,
        )
    return with_finality(same, answer.finality).model_copy(update={"id": answer.id})


def _as_copied(answer: Answer, states: Sequence[FundState], agreed: Sequence[Message]) -> Answer:
    """Make an answer cite each fund's confirmation by its copy's reference (per fund's part in FIX).

    states: those of the answer's funds, in the same order.
    """
    copied: dict[FundAccount, list[tuple[str, FundFigures]]] = {}
    for message in agreed:
        if isinstance(message, Confirmation):
            for number, fund in enumerate(message.funds, start=1):
                name = part_reference(message.reference, number, len(message.funds))
                copied.setdefault(fund.account, []).append((name, fund))
    places: dict[FundAccount, list[int]] = {}
    for place, state in enumerate(states):
        if state.status is not Status.UNMATCHED or state.awaits:  # a part just withdrawn has no copy
            places.setdefault(state.account, []).append(place)
    funds = list(answer.funds)
    for account, parts in copied.items():
        own = places.get(account, [])
        for state_number, line in _locate([states[place] for place in own], parts).items():
            place = own[state_number]
            funds[place] = funds[place].model_copy(update={"theirs": (parts[line][0],)})
    return answer.model_copy(update={"funds": tuple(funds)})


def _locate(states: Sequence[FundState], parts: Sequence[tuple[str, FundFigures]]) -> dict[int, int]:
    """Map the index of each state of one fund to that of the broker's part."""
    known = [
        PartValues({one.field: one.broker for one in state.differences}, state.broker_reference)
        for state in states
    ]
    return locate_parts(known, [PartValues(figures_of(fund).values, fund.reference) for _, fund in parts])


def _is_news(connection: sqlite3.Connection, result: Result) -> bool:
    """Return whether a trade has become agreed, or is no longer agreed.

    A change request, pending or rejected, leaves the agreed trade in force.
    """
    if result.change is not None or result.status is TradeStatus.CHANGE_REQUESTED:
        return False
    was_agreed = outcome_table.was_agreed_before(connection, result)
    if is_agreed_by_both(result):
        return not (result.requests and was_agreed)
    return was_agreed or result.status is TradeStatus.CANCEL_AGREED


def _has_affirmed(connection: sqlite3.Connection, client: Client, result: Result) -> bool:
    """Return whether a result depends on the client's own affirmation, and its format answers it."""
    raws = dict.fromkeys(source.raw for fund in result.funds for source in fund.sources)
    is_answered = bool(client.settings.reads) and client.alleged_with is not None
    return is_answered and any(client.name in find_senders(connection, raw) for raw in raws)


def is_agreed_by_both(result: Result) -> bool:
    """Return whether broker and investor agree, even if a trust bank has yet to affirm."""
    return result.status is TradeStatus.MATCH_AGREED or result.waiting is not None


def iter_agreed_messages(
    connection: sqlite3.Connection, hears: DropCopyScope, result: Result, wanted: Wanted
) -> Iterator[Message]:
    """Yield the counterparty messages behind an agreed trade that `wanted` selects.

    result: already filtered for the third party.
    """
    sources = dict.fromkeys((*result.block.sources, *(s for fund in result.funds for s in fund.sources)))
    theirs = [source for source in sources if source.author is not hears.role]
    for raw in dict.fromkeys(source.raw for source in theirs):
        named = {(source.kind, source.reference) for source in theirs if source.raw == raw}
        said = [m for m in _source_messages(connection, raw) if (m.kind, m.reference) in named]
        for message in wanted(said):
            if not hears.funds:
                yield from _that_holds(message, result) if isinstance(message, Confirmation) else (message,)
                continue
            parts = _that_holds(message, result) if isinstance(message, _WITH_FIGURES) else (message,)
            yield from (restrict_message(part, message, hears.funds) for part in parts)


def _source_messages(connection: sqlite3.Connection, raw: str) -> tuple[Message, ...]:
    return next((submission.messages for submission in decrypted_table.submissions_of(connection, raw)), ())


def _that_holds(message: WithFigures, result: Result) -> Iterator[WithFigures]:
    """Yield a message, or only its funds still in force if others were replaced."""
    holding = {fund.account for fund in result.funds if any(_is_of(s, message) for s in fund.sources)}
    funds = [(number, fund) for number, fund in enumerate(message.funds, start=1) if fund.account in holding]
    if len(funds) == len(message.funds):
        yield message
        return
    for number, fund in funds:
        name = part_reference(message.reference, number, len(message.funds))
        of_all = {"capacities": None} if isinstance(message, Confirmation) else {}  # they add up to all funds
        yield message.model_copy(update={"reference": name, "funds": (fund,), "block": None, **of_all})


def _is_of(source: Source, message: Message) -> bool:
    return (source.kind, source.reference) == (message.kind, message.reference)


_SHARED = (
    "side",
    "instrument",
    "trade_date",
    "settlement_date",
    "price",
    "currency",
    "venue",
    "order_format",
)
"""Fields of the block that each of its funds has too. The others are sums."""
_OF_TRADE = (
    *Outcome.model_fields,
    "trade",
    "status",
    "terms",
    "cancelled_by",
    "requests",
    "deadline",
    "waiting",
)
"""What a result says of the trade that is no figure of a fund."""
_OF_MESSAGE = frozenset(
    {"account", "kind", "reference", "broker", "investor", "replaces", "links", "terms", "funds"}
)
"""The fields kept, besides the required ones, when a message is restricted to some funds."""


def restrict_result(connection: sqlite3.Connection, funds: AbstractSet[str], result: Result) -> Result | None:
    """Return a result restricted to these funds; None if the trade has none of them.

    A fund counts if it was in the trade when that was agreed.
    """
    own = _held(result, funds)
    known = own or _named_before(connection, funds, result)
    if not known:
        return None
    resting = dict.fromkeys(source for fund in known for source in fund.sources)
    block = BlockState(
        status=result.block.status,
        differences=tuple(each for each in result.block.differences if each.field in _SHARED),
        sources=_of_block(result, resting, is_told=bool(own)),
    )
    return Result(
        **{name: getattr(result, name) for name in _OF_TRADE},
        block=block,
        funds=own,
        funds_matched=sum(fund.status.is_matched for fund in own),
        funds_total=len(own),
        diagnosis=_of_one_fund_each(result.diagnosis),
        unaffirmed=_of_one_fund_each(result.unaffirmed),
    )


def _held(result: Result, funds: AbstractSet[str]) -> tuple[FundState, ...]:
    return tuple(fund for fund in result.funds if fund.account.code in funds)


def _named_before(
    connection: sqlite3.Connection, funds: AbstractSet[str], result: Result
) -> tuple[FundState, ...]:
    """Return the states of `funds` from the last result that names any of them."""
    told = outcome_table.last_result_naming(connection, result, funds)
    return _held(told, funds) if told is not None else ()


def _of_block(result: Result, resting: dict[Source, None], *, is_told: bool) -> tuple[Source, ...]:
    """Return the block's sources among `resting`; if none and not `is_told`, all of `resting`."""
    found = tuple(source for source in result.block.sources if source in resting)
    return found or (() if is_told else tuple(resting))


def _of_one_fund_each(diagnosis: Diagnosis | None) -> Diagnosis | None:
    """Drop the causes that reveal the figures of two funds at once."""
    causes = [one for one in diagnosis.causes if one.kind is not CauseKind.EXCHANGED] if diagnosis else ()
    return diagnosis.model_copy(update={"causes": tuple(causes)}) if diagnosis and causes else None


def restrict_message(message: Message, whole: Message, funds: AbstractSet[str]) -> Message:
    """Return a message, or a part of it, without data on funds other than `funds`.

    whole: the message as it was sent.
    """
    parts = getattr(whole, "funds", ()) or getattr(whole, "allocations", ())
    if parts and all(part.account.code in funds for part in parts):
        return message
    fields = type(message).model_fields.items()
    update = {name: one.default for name, one in fields if not one.is_required() and name not in _OF_MESSAGE}
    if isinstance(message, AllocationInstruction):
        own = tuple(part for part in message.allocations if part.account.code in funds)
        share = BlockFigures(quantity=total(part.quantity for part in own), price=message.block.price)
        update |= {"allocations": own, "block": share}
    return message.model_copy(update=update)
