"""Load a recipient's confirmations of an agreed trade, and encode those that a revision changes."""

import sqlite3
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from typing import NamedTuple

from adapters.mapping.file import MappingFile
from adapters.mapping.reader.replaced_allocations import match_replaced_allocations
from adapters.mapping.writer.write import TAKEN_BACK
from canonical.agreed.record import AgreedTrade
from canonical.encoding import digest
from canonical.identifiers import FundAccount
from canonical.message import Cancellation, Confirmation, Kind, Message, Role
from canonical.result import Result, Source, TradeStatus
from node.core.store import decrypted_table, outcome_table
from node.pipeline.clients.client import Client
from node.pipeline.clients.permissions import DropCopyScope
from node.pipeline.history.agreed_trades import load_last_revision
from node.pipeline.history.generated_references import generate_reference
from node.pipeline.outbound.agreed_confirmations import ConfirmationPlan, ConfirmedPart


class ThirdPartyCopy(NamedTuple):
    """A drop copy to queue. name: unique per client. status: for operators. write: encodes it."""

    name: str
    status: str
    write: Callable[[], list[bytes]]


def load_plan(connection: sqlite3.Connection, copy_scope: DropCopyScope, result: Result) -> ConfirmationPlan:
    """Replay a trade's revisions up to a result. Nothing is to be sent unless that result starts one."""
    revisions, position = list[AgreedTrade](), result.position
    if result.status is TradeStatus.CANCELLED:  # the same entry may go on to agree the remaining side again
        position -= 1
    while (agreed := load_last_revision(connection, result.trade, position)) is not None:
        revisions.append(agreed)
        position = agreed.position - 1
    plan = (
        _start_plan(connection, copy_scope, revisions[-1])
        if revisions
        else ConfirmationPlan(copy_scope.funds)
    )
    plan.is_for_broker = copy_scope.role is Role.BROKER
    cancellations = [] if copy_scope.results else outcome_table.list_cancellations(connection, result.trade)
    ends = [result.position, *(one.position + 1 for one in revisions)]
    for agreed, end in reversed(list(zip(revisions, ends, strict=False))):
        messages = load_sources(connection, (source for part in agreed.parts for source in part.sources))
        for joined in _list_joined(connection, result, agreed) if agreed is not revisions[-1] else ():
            plan.skip_references(load_plan(connection, copy_scope, joined))
        plan.revise(agreed, messages, as_stated=copy_scope.at_once or agreed.is_reconstructed)
        if any(agreed.position < one < end for one in cancellations):  # its confirmations were cancelled
            plan.held = {}
    if revisions and revisions[0].position != result.position:
        plan.sent, plan.cancelled = [], []
    return plan


def _list_joined(connection: sqlite3.Connection, result: Result, agreed: AgreedTrade) -> list[Result]:
    """List the ends of the trades that a revision has taken in. Their confirmations were sent already."""
    if not outcome_table.list_cancelled_at(connection, agreed.position):
        return []
    found = outcome_table.results_at(connection, agreed.position)
    return [one for one in found if isinstance(one, Result) and one.joined == result.trade]


def _start_plan(
    connection: sqlite3.Connection, copy_scope: DropCopyScope, first: AgreedTrade
) -> ConfirmationPlan:
    """Continue the references of a cancelled trade whose confirmations this one reuses under another id."""
    sources = (one for part in first.parts for one in part.sources if one.kind is Kind.CONFIRMATION)
    for raw in () if copy_scope.results else dict.fromkeys(one.raw for one in sources):
        found = outcome_table.list_cancellations_naming(connection, raw, first.position + 1)
        for cancelled in sorted(found, key=lambda one: -one.position):
            if (plan := load_plan(connection, copy_scope, cancelled)).held:
                plan.held = {}
                return plan
    return ConfirmationPlan(copy_scope.funds)


def load_sources(connection: sqlite3.Connection, sources: Iterable[Source]) -> dict[Source, Message]:
    """Load the messages that sources point to, in the order of each submission."""
    wanted = {(one.raw, one.kind, one.reference): one for one in sources}
    found = dict[Source, Message]()
    for raw in dict.fromkeys(one.raw for one in wanted.values()):
        for submission in decrypted_table.submissions_of(connection, raw):
            for message in submission.messages:
                if (source := wanted.get((raw, message.kind, message.reference))) is not None:
                    found.setdefault(source, message)
    return found


def build_confirmation_copies(
    client: Client, plan: ConfirmationPlan, result: Result
) -> Iterator[ThirdPartyCopy]:
    """Yield the cancellations of withdrawn parts, and then the new and the replacing confirmations."""
    writers = _list_writers(client)
    is_per_fund = bool(writers and writers[0].each)
    cancelled = [*plan.cancelled, *(_list_dropped(plan) if is_per_fund else ())]
    if not is_per_fund and len(writers) == 1 and _can_cancel(writers[0]):
        counts = Counter(line.message.reference for line in cancelled)  # its lines have no references
        for line in cancelled:
            if line.number == 0 and counts[line.message.reference] == len(line.message.funds):
                yield _cancel_whole(client, line.message, generate_reference(result.id, line.name))
        cancelled = [one for one in cancelled if counts[one.message.reference] < len(one.message.funds)]
    for line in cancelled:
        yield _cancel(client, line, generate_reference(result.id, line.name), is_per_fund=is_per_fund)
    for message, earlier in plan.sent:
        if isinstance(earlier, ConfirmedPart) and is_per_fund:
            write = partial(_replace_line, client, message, earlier)
        else:
            write = partial(
                client.copy,
                message,
                earlier=earlier.alone() if isinstance(earlier, ConfirmedPart) else earlier,
            )
        yield ThirdPartyCopy(f"{digest(message)[:32]}-copy", message.kind.value, write)


def _list_writers(client: Client) -> list[MappingFile]:
    if client.format.unmapped:
        return []
    named = client.copies[Kind.CONFIRMATION]
    return [client.mapping(name) for name in named.copies] or [named]


def _list_dropped(plan: ConfirmationPlan) -> Iterator[ConfirmedPart]:
    """Yield the lines that the replacement of a whole message leaves out."""
    for message, earlier in plan.sent:
        if isinstance(earlier, Confirmation):
            kept = set(match_replaced_allocations(message.funds, earlier.funds))
            yield from (ConfirmedPart(earlier, one) for one in range(len(earlier.funds)) if one not in kept)


def _replace_line(client: Client, message: Confirmation, earlier: ConfirmedPart) -> list[bytes]:
    """Cite a line through its whole message, from which the alias of a long reference was derived."""
    funds = list(earlier.message.funds)
    funds[earlier.number] = message.funds[0]  # lines are paired by account and price
    whole = earlier.message.model_copy(update={"funds": tuple(funds)})
    return client.copy(message.model_copy(update={"replaces": whole.reference}), earlier=whole)


def _build_cancellation(message: Confirmation, reference: str, account: FundAccount | None) -> Cancellation:
    return Cancellation(
        reference=reference,
        broker=message.broker,
        investor=message.investor,
        cancels=message.reference,
        account=account,
    )


def _cancel_whole(client: Client, message: Confirmation, reference: str) -> ThirdPartyCopy:
    by = _build_cancellation(message, reference, None)
    write = partial(client.copy_of_cancellation, message, by, range(len(message.funds)))
    return ThirdPartyCopy(f"{digest(by)[:32]}-copy", by.kind.value, write)


def _cancel(client: Client, line: ConfirmedPart, reference: str, *, is_per_fund: bool) -> ThirdPartyCopy:
    """Cancel a line with the confirmation's mappings if they can, or else with a copy of a cancellation."""
    message = line.message
    by = _build_cancellation(message, reference, line.figures.account if len(message.funds) > 1 else None)
    if not any(map(_can_cancel, _list_writers(client))):
        write = partial(client.copy, by)
    elif is_per_fund:
        write = partial(client.copy_of_cancellation, message, by, [line.number])
    else:
        write = partial(client.copy_of_cancellation, line.alone().model_copy(update={"block": None}), by, [0])
    return ThirdPartyCopy(f"{digest(by)[:32]}-copy", by.kind.value, write)


def _can_cancel(mapping: MappingFile) -> bool:
    places = (mapping.where, *(one.where for one in mapping.constant), *(one.to for one in mapping.field))
    return any(TAKEN_BACK in place for place in places)
