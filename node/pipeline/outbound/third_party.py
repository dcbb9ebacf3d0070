"""Drop copies for third parties, such as trust banks: the messages and results of agreed trades.

Confirmations have the agreed figures (see `agreed_confirmations`). Other copies have their author's.

A third party that holds only some funds gets their figures and nothing that reveals the others': no block
totals, no messages only about other funds, no text about the whole trade. Fields are allow-listed, so those
added by later versions are left out too.
"""

import sqlite3
from collections.abc import Callable, Iterator, Sequence
from collections.abc import Set as AbstractSet
from functools import partial
from itertools import groupby

from canonical.amounts import total
from canonical.answer import Answer, answers, build_drop_copy
from canonical.capacities import narrow_to_fund
from canonical.diagnosis.cause import Diagnosis
from canonical.diagnosis.cause import Kind as CauseKind
from canonical.encoding import digest
from canonical.finality import with_finality
from canonical.identifiers import FundAccount
from canonical.message import (
    AllocationInstruction,
    Confirmation,
    InvestorCalculation,
    Kind,
    Message,
    Role,
    part_reference,
    whole_reference,
)
from canonical.result import BlockState, FundState, Outcome, Result, Source, Status, TradeStatus
from canonical.trade import BlockFigures
from node.core.store import outcome_table
from node.core.store.internal_errors import raise_error_alarm
from node.pipeline.clients.client import Client
from node.pipeline.clients.permissions import DropCopyScope, get_access_rights
from node.pipeline.history.cancelled_trades import name_joined_messages
from node.pipeline.history.generations import find_uti_scope
from node.pipeline.history.message_state import find_senders
from node.pipeline.history.trade_results import is_reply_only
from node.pipeline.outbound.agreed_confirmations import ConfirmationPlan
from node.pipeline.outbound.confirmation_copies import (
    ThirdPartyCopy,
    build_confirmation_copies,
    load_plan,
    load_sources,
)
from node.pipeline.outbound.explanations import drop_broken_diagnosis

Wanted = Callable[[Sequence[Message]], Sequence[Message]]
"""Selects the messages of a submission to copy."""


def build_drop_copies(
    connection: sqlite3.Connection, client: Client, result: Result, network: str
) -> Iterator[ThirdPartyCopy]:
    """Yield a client's drop copies of a result; none unless it is a third party and it was agreed.

    network: the network's id.
    """
    copy_scope = get_access_rights(client).copy_scope
    known = filter_for_third_party(connection, copy_scope, result) if copy_scope is not None else None
    if copy_scope is None or known is None:
        return
    plan = (
        load_plan(connection, copy_scope, result)
        if takes_confirmations(copy_scope)
        else ConfirmationPlan(copy_scope.funds)
    )
    if not copy_scope.at_once and is_agreed_by_both(known):
        for message in iter_other_copies(connection, copy_scope, known, client.select_for_copy):
            name = f"{digest(message)[:32]}-copy"
            yield ThirdPartyCopy(name, message.kind.value, partial(client.copy, message))
    is_cancelled = result.status in (TradeStatus.CANCEL_AGREED, TradeStatus.CANCELLED)
    if is_cancelled and not copy_scope.results:  # nothing else would report it
        plan.cancelled = list(plan.held.values())
    if not copy_scope.at_once and (plan.sent or plan.cancelled):
        yield from build_confirmation_copies(client, plan, result)
    if _has_affirmed(connection, client, known):
        return  # it is answered
    answer = build_third_party_answer(copy_scope, known, find_uti_scope(connection, network, result))
    if not (copy_scope.at_once and is_reply_only(known)):  # it then has a copy of the repeating message
        answer = _cite_confirmations(answer, known, plan)
    yield ThirdPartyCopy(answer.id, answer.status.value, partial(client.result_for_third_party, answer))


def takes_confirmations(copy_scope: DropCopyScope) -> bool:
    """Return whether a third party gets confirmations, as only an investor's can."""
    return copy_scope.role is Role.INVESTOR and Kind.CONFIRMATION in copy_scope.copies


def filter_for_third_party(
    connection: sqlite3.Connection, copy_scope: DropCopyScope, result: Result
) -> Result | None:
    """Return the part of a final result that a third party may see; None if it is not reported."""
    if not _is_news(connection, result):
        return None
    result = name_joined_messages(connection, result)
    return restrict_result(connection, copy_scope.funds, result) if copy_scope.funds else result


def build_third_party_answer(copy_scope: DropCopyScope, known: Result, network: str = "") -> Answer:
    """Build a third party's answer from the already filtered result `known`. network: id, for UTIs."""
    answer = build_drop_copy(known, copy_scope.role, network)
    return answer.model_copy(update={"to": tuple(redact_source(copy_scope, source) for source in answer.to)})


def redact_source(copy_scope: DropCopyScope, source: Source) -> Source:
    """Remove a source's digest for a holder of only some funds, who could test guesses against it."""
    return source.model_copy(update={"raw": ""}) if copy_scope.funds else source


def restrict_answer(connection: sqlite3.Connection, client: Client, answer: Answer, network: str) -> Answer:
    """Restrict an answer to a third party's own message to the funds that it may see.

    network: the network's id.
    """
    copy_scope = get_access_rights(client).copy_scope
    if copy_scope is None or not copy_scope.funds:
        return answer
    stored = outcome_table.find(connection, answer.outcome)
    if not isinstance(stored, Result):
        return answer  # a receipt or a rejection
    result = drop_broken_diagnosis(stored, partial(raise_error_alarm, connection))
    assert isinstance(result, Result), "as asked for"
    known = restrict_result(connection, copy_scope.funds, result)
    scope = find_uti_scope(connection, network, result)
    restricted = answers(known, copy_scope.role, network=scope) if known is not None else ()
    same = next((one for one in restricted if one.to[0].raw == answer.to[0].raw), None)
    if same is None:  # its message is about funds that others hold
        return Answer(
            id=answer.id,
            outcome=answer.outcome,
            to=answer.to,
            status=answer.status,
            finality=answer.finality,
        )
    return with_finality(same, answer.finality).model_copy(update={"id": answer.id})


def _cite_confirmations(answer: Answer, result: Result, plan: ConfirmationPlan) -> Answer:
    """Make an answer cite the confirmations that the third party holds, each fund's by its own reference."""
    names: dict[FundAccount, list[str]] = {}
    for line in plan.held.values():
        names.setdefault(line.figures.account, []).append(line.name)
    funds = list(answer.funds)
    for place, state in enumerate(result.funds):
        is_withdrawn = state.status is Status.UNMATCHED and not state.awaits
        if not is_withdrawn and (own := names.get(state.account)):
            funds[place] = funds[place].model_copy(update={"theirs": (own.pop(0),)})
    held = tuple(dict.fromkeys(line.message.reference for line in plan.held.values()))
    is_cited = all(name in answer.theirs or whole_reference(name)[0] in answer.theirs for name in held)
    return answer.model_copy(update={"funds": tuple(funds), "theirs": answer.theirs if is_cited else held})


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


def iter_other_copies(
    connection: sqlite3.Connection, copy_scope: DropCopyScope, result: Result, wanted: Wanted
) -> Iterator[Message]:
    """Yield the counterparty's messages behind an agreed trade that `wanted` selects, but no confirmations.

    result: already filtered for the third party.
    """
    sources = (*result.block.sources, *(one for fund in result.funds for one in fund.sources))
    theirs = load_sources(connection, (one for one in sources if one.author is not copy_scope.role))
    for _, submitted in groupby(theirs, lambda source: source.raw):
        for message in wanted([theirs[source] for source in submitted]):
            if isinstance(message, Confirmation):
                continue
            if not copy_scope.funds:
                yield message
                continue
            parts = _split_held(message, result) if isinstance(message, InvestorCalculation) else (message,)
            yield from (restrict_message(part, message, copy_scope.funds) for part in parts)


def _split_held(message: InvestorCalculation, result: Result) -> Iterator[InvestorCalculation]:
    """Yield a message whole, or its funds one by one if a restricted result has only some of them."""
    held = {
        fund.account for fund in result.funds if any(s.reference == message.reference for s in fund.sources)
    }
    funds = [(number, fund) for number, fund in enumerate(message.funds, start=1) if fund.account in held]
    if len(funds) == len(message.funds):
        yield message
        return
    for number, fund in funds:
        name = part_reference(message.reference, number, len(message.funds))
        yield narrow_to_fund(message, fund, name)


_SHARED = (
    "side",
    "instrument",
    "trade_date",
    "settlement_date",
    "price",
    "currency",
    "venue",
    "listing_market",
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
    "awaits_cancellation",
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
        sources=_of_block(result, resting, is_reported=bool(own)),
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
    earlier = outcome_table.last_result_naming(connection, result, funds)
    return _held(earlier, funds) if earlier is not None else ()


def _of_block(result: Result, resting: dict[Source, None], *, is_reported: bool) -> tuple[Source, ...]:
    """Return the block's sources among `resting`; if none and not `is_reported`, all of `resting`."""
    found = tuple(source for source in result.block.sources if source in resting)
    return found or (() if is_reported else tuple(resting))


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
