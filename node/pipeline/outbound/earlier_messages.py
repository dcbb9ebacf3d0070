"""Complete answers and copies with data from earlier messages.

FIX 5.0 SP2 reports differences to an investor in the Confirmation (AK), so the confirmations that an answer
cites are loaded. Several desks may share a session (FIX 115 and 116): a copy is routed to the desk whose
message the counterparty cites.

Matching reports a cancellation for the whole trade. Clients know each fund by its own reference, so the funds
are recovered from the messages that named them.

SWIFT MT and FIX can end an allocation or figures, or drop a fund in a replacement, only by cancelling. A
client that got a copy therefore gets a copy that cancels it.
"""

import re
import sqlite3
from collections.abc import Callable, Iterator, Sequence
from decimal import Decimal
from functools import partial
from typing import NamedTuple

from adapters.mapping.reader.replaced_allocations import dump_accounts, match_replaced_allocations
from canonical.amounts import Charge, Money, Price, plain
from canonical.answer import Answer, AnswerStatus, Finality, FundAnswer
from canonical.capacities import narrow_to_fund
from canonical.contracts.facade import OfAccount, account_key
from canonical.encoding import digest
from canonical.identifiers import FundAccount, LinkKind
from canonical.message import (
    AllocationInstruction,
    Cancellation,
    Confirmation,
    InvestorCalculation,
    Message,
    part_reference,
)
from canonical.result import Source, Status
from canonical.settlement.annotations import list_parts
from canonical.trade import FundFigures
from node.core.store import decrypted_table
from node.pipeline.clients.client import Client
from node.pipeline.history.by_reference import find_ledger_submissions, has_same_parties

_ENDED = (AnswerStatus.CANCELLED, AnswerStatus.UNMATCHED)
_NAMES_FUNDS = (AllocationInstruction, Confirmation, InvestorCalculation)
_OWN = (LinkKind.INVESTOR_BLOCK, LinkKind.BROKER_BLOCK)


def add_ended_funds(connection: sqlite3.Connection, lei: str, answer: Answer) -> Answer:
    """Complete an answer about an ended trade from its recipient's messages: `cancels`, and missing funds."""
    if not answer.trade or answer.status not in _ENDED:
        return answer
    if answer.funds:
        messages = (message for source in answer.to for message in _source_messages(connection, lei, source))
        names = (message.cancels for message in messages if isinstance(message, Cancellation))
        return answer.model_copy(update={"cancels": next(names, None)})
    found: dict[str, FundAnswer] = {}
    answered = {source.reference for source in answer.to}
    cancels = None
    for message, account in _messages(connection, lei, answer):
        cancels = cancels or (message.reference if message.reference not in answered else None)
        for fund in _funds(message):
            if account in (None, fund.account):
                found.setdefault(fund.account.model_dump_json(), fund)
    return answer.model_copy(update={"funds": tuple(found.values()), "cancels": cancels})


def _messages(
    connection: sqlite3.Connection, lei: str, answer: Answer
) -> Iterator[tuple[Message, FundAccount | None]]:
    """Yield the answered messages, or those that they cancel, with the cancelled fund if any."""
    for source in answer.to:
        for message in _source_messages(connection, lei, source):
            if isinstance(message, Cancellation):
                for taken in _iter_cancelled(connection, lei, message, answer):
                    yield taken, message.account
            else:
                yield message, None


def _source_messages(connection: sqlite3.Connection, lei: str, source: Source) -> Iterator[Message]:
    for submission in decrypted_table.submissions_of(connection, source.raw):
        for message in submission.messages if submission.sender == lei else ():
            if (message.kind, message.reference) == (source.kind, source.reference):
                yield message


def _iter_cancelled(
    connection: sqlite3.Connection, lei: str, by: Cancellation, answer: Answer
) -> Iterator[Message]:
    """Yield the messages that `by` cancels, unless the same outcome answers them directly."""
    for submission in decrypted_table.submissions_not_in(connection, by.cancels, lei, answer.outcome):
        for message in submission.messages:
            if message.reference == by.cancels and has_same_parties(message, by):
                yield message


def _funds(message: Message) -> Iterator[FundAnswer]:
    if isinstance(message, _NAMES_FUNDS):
        named = message.allocations if isinstance(message, AllocationInstruction) else message.funds
        for fund in named:
            yield FundAnswer(account=fund.account, reference=fund.reference, status=Status.UNMATCHED)


WithheldCheck = Callable[[Message], OfAccount]
"""A function that tells for which accounts a message's amounts were withheld from the counterparty."""


def nothing_withheld(message: Message) -> OfAccount:  # noqa: ARG001 - as WithheldCheck has it
    """Return a predicate saying that no account's amounts were withheld: the default check."""
    return lambda _: False


class CancellationCopy(NamedTuple):
    """A copy that cancels an earlier copy. name: unique per client. write: encodes it."""

    name: str
    write: Callable[[], list[bytes]]


def find_replaced_message(connection: sqlite3.Connection, message: Message, sender: str) -> Message | None:
    """Return the earlier message that `message` replaces, or None if none is known."""
    if message.replaces is None:
        return None
    return next(
        (one for one in _earlier(connection, message.replaces, sender, message) if one.kind is message.kind),
        None,
    )


def build_cancellation_copies(
    connection: sqlite3.Connection,
    client: Client,
    message: Message,
    sender: str,
    waited: WithheldCheck = nothing_withheld,
) -> Iterator[CancellationCopy]:
    """Yield copies that cancel the funds a message withdraws, for a client that got a copy per fund.

    waited: the figures withheld from earlier copies.
    """
    if isinstance(message, Cancellation):
        copies: dict[
            str, CancellationCopy
        ] = {}  # by the mapping that writes it, which several kinds may share
        for earlier in _earlier(connection, message.cancels, sender, message):
            if client.can_copy_cancellation(earlier):
                every, copied = dump_accounts(earlier), _copied_fund_numbers(earlier, waited)
                gone = [
                    n for n in copied if message.account is None or every[n] == message.account.model_dump()
                ]
                if gone or not every:
                    copies.setdefault(
                        client.settings.copies[earlier.kind],
                        build_cancellation_copy(client, earlier, message, gone),
                    )
        yield from copies.values()
        return
    before = find_replaced_message(connection, message, sender)
    if before is not None and client.can_copy_cancellation(before):
        kept = match_replaced_allocations(list_parts(message), list_parts(before))
        gone = [number for number in _copied_fund_numbers(before, waited) if number not in kept]
        if gone:
            yield build_cancellation_copy(client, before, message, gone)


def _copied_fund_numbers(message: Message, waited: WithheldCheck) -> list[int]:
    """Return the indexes (from 0) of a message's funds that were copied, not withheld."""
    accounts, waits = dump_accounts(message), waited(message)
    return [number for number, a in enumerate(accounts) if not waits("{scheme}:{code}".format(**a))]


def build_cancellation_copy(
    client: Client, earlier: Message, by: Message, gone: list[int]
) -> CancellationCopy:
    """Build the copy that cancels some funds of `earlier`. gone: their indexes, from 0."""
    name = f"{digest(by)[:32]}-{earlier.kind.value}-end"
    return CancellationCopy(name, partial(client.copy_of_cancellation, earlier, by, gone))


def read_ended_kind(delivery_id: str) -> str | None:
    """Return the kind of message whose copy a delivery cancels; None if it is no such delivery."""
    found = re.match(r"\w+-(\w+)-end-", delivery_id)
    return found[1] if found else None


def _earlier(connection: sqlite3.Connection, reference: str, sender: str, like: Message) -> Iterator[Message]:
    """Yield a sender's messages with a reference, one per kind. like: gives the parties."""
    kinds = set()
    for messages in find_ledger_submissions(connection, reference, sender, like):
        for message in messages:
            if message.reference == reference and message.kind not in kinds:
                kinds.add(message.kind)
                yield message


def find_mismatched_confirmations(
    connection: sqlite3.Connection, investor: str, answer: Answer, waited: WithheldCheck = nothing_withheld
) -> Iterator[tuple[Confirmation, FundAnswer]]:
    """Yield each differing fund of a final answer, with the investor's copy of its confirmation.

    waited: the figures withheld from the investor.
    """
    if answer.finality is not Finality.FINAL:
        return
    for fund in answer.funds:
        if fund.differences:
            for reference in fund.theirs:
                found = _confirmation(connection, (answer.outcome, investor), reference, fund, waited)
                if found is not None:
                    yield found, fund


def _confirmation(
    connection: sqlite3.Connection,
    to: tuple[str, str],
    reference: str,
    fund: FundAnswer,
    waited: WithheldCheck,
) -> Confirmation | None:
    """Return the broker's confirmation reduced to one fund. to: outcome id and investor LEI."""
    outcome, investor = to
    found = decrypted_table.broker_submissions_with(connection, reference, outcome)
    messages = (message for submission in found for message in submission.messages)
    for message in messages:
        if not isinstance(message, Confirmation):
            continue
        if (message.reference, message.investor.lei) == (reference, investor):
            if waited(message)(account_key(fund.account)):
                return None
            number = _meant(message.funds, fund)
            if number is not None:
                name = part_reference(reference, number + 1, len(message.funds))
                return narrow_to_fund(message, message.funds[number], name)
    return None


def _meant(funds: Sequence[FundFigures], fund: FundAnswer) -> int | None:
    """Return the index (from 0) of the figures that a fund's answer is about, or None.

    If a fund has several prices (FIX 366), prefer the figures with the broker's reported values.
    """
    broker_values = {each.field: each.broker for each in fund.differences}
    found = [number for number, one in enumerate(funds) if one.account == fund.account]
    with_values = (
        n
        for n in found
        if all(_value(funds[n], name) in (None, broker_values[name]) for name in broker_values)
    )
    return next(with_values, found[0] if found else None)


def _value(figures: FundFigures, name: str) -> str | None:
    """Format one figure as differences show it; None if it is absent or not a number."""
    value = getattr(figures, name, None)
    if isinstance(value, Charge | Money):
        value = value.amount
    elif isinstance(value, Price):
        value = value.value
    return plain(value) if isinstance(value, Decimal) else None


def find_echo_fields(
    connection: sqlite3.Connection, client: str, lei: str, message: Message
) -> dict[str, str]:
    """Return the fields to echo from the client's message that `message` links to; empty if none."""
    other = message.investor.lei if message.broker.lei == lei else message.broker.lei
    for link in message.links:
        if link.kind in _OWN:
            echo = decrypted_table.last_echo(connection, link.value, lei, client, other)
            if echo is not None:
                return echo
    return {}
