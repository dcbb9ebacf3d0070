"""Decides which of the counterparty's messages a side may see, if each must state its amounts first.

    copies(before, decision, submission, look_up)  the messages, also earlier ones, that an entry discloses
    find_withheld(view, message)                   the funds whose amounts are still withheld
    has_withheld_amounts(view, message)            whether there are any

matching/4 records the disclosures (`Heard`), and all reports follow it. Earlier versions withhold nothing.
"""

from collections.abc import Callable, Iterator
from typing import NamedTuple

from canonical.base import Canonical
from canonical.capacities import narrow_to_fund
from canonical.contracts.matching.engine.fund_records import read_after
from canonical.contracts.matching.v1.lines import account_key
from canonical.contracts.matching.v1.messages import message_of
from canonical.contracts.matching.v1.records import Half, Values, relationship
from canonical.contracts.matching.v4.records import MONEY, Heard, OfAccount, unheard
from canonical.contracts.matching.v5.figures import AMOUNT
from canonical.contracts.state import Decision, View
from canonical.message import (
    AllocationInstruction,
    Confirmation,
    ExecutionNotice,
    InvestorCalculation,
    Kind,
    Message,
    Role,
    part_reference,
)
from canonical.submission import Submission
from canonical.trade import Allocation

WithMoney = Confirmation | InvestorCalculation
MessageLookup = Callable[[str], tuple[Message, ...]]
"""A lookup of the canonical messages in a raw message, by its digest."""

_WITHHELD = (*MONEY, AMOUNT)
_KINDS_WITHOUT_AMOUNTS = {
    Kind.CONFIRMATION: Kind.EXECUTION_NOTICE,
    Kind.INVESTOR_CALCULATION: Kind.ALLOCATION_INSTRUCTION,
}


class Copied(NamedTuple):
    """Messages copied to one side together. source: the digest of their raw message."""

    to: Role
    messages: tuple[Message, ...]
    source: str


def copies(
    before: View, decision: Decision, submission: Submission, look_up: MessageLookup
) -> Iterator[Copied]:
    """Yield the messages that an accepted entry discloses to each side. before: the state before it."""
    after, first = read_after(before, decision.changes), submission.messages[0]
    to = Role.INVESTOR if submission.sender == first.broker.lei else Role.BROKER
    yield from _of_entry(before, after, submission, to)
    for key, record in decision.changes.items():
        if isinstance(record, Heard):
            yield from _iter_newly_disclosed(
                before, before(key), record, after(_half_of(key)), submission, look_up
            )


def find_withheld(view: View, message: Message, reference: str = "") -> OfAccount:
    """Return a predicate for the accounts of an accepted message whose amounts are still withheld.

    reference: selects another message of the same kind and author instead.
    """
    if not isinstance(message, WithMoney):
        return lambda _: False
    role = Role.BROKER if isinstance(message, Confirmation) else Role.INVESTOR
    between = relationship(str(message.broker.lei), str(message.investor.lei))
    record = message_of(view, between, role, message.kind, reference or message.reference)
    return unheard(view, record.half) if record is not None else lambda _: False


def has_withheld_amounts(view: View, message: Message) -> bool:
    """Return whether any amounts of an accepted message are still withheld from the counterparty."""
    is_withheld = find_withheld(view, message)
    return isinstance(message, WithMoney) and any(is_withheld(account_key(f.account)) for f in message.funds)


def without_money(values: Values) -> Values:
    """Return a fund's values without the amounts: the part that is disclosed at once."""
    return {name: value for name, value in values.items() if name not in _WITHHELD}


def _half_of(key: str) -> str:
    """Return the key of the `Half` that a `Heard` key belongs to."""
    return key.rpartition("/")[0]


def _of_entry(before: View, after: View, submission: Submission, to: Role) -> Iterator[Copied]:
    """Yield the entry's own messages, as far as they may be disclosed."""
    together: list[Message] = []
    parts: list[Message] = []
    kinds = [message.kind for message in submission.messages]
    for message in submission.messages:
        if not isinstance(message, WithMoney) or not has_withheld_amounts(after, message):
            together.append(_drop_unseen_replaces(before, message))
            continue
        if _KINDS_WITHOUT_AMOUNTS[message.kind] not in kinds and message.block is not None:
            together.append(_strip_amounts(message))
        parts += _parts_of(message, _not(find_withheld(after, message)))
    yield from (
        Copied(to, tuple(some), submission.source) for some in (together, *([one] for one in parts)) if some
    )


def _not(is_so: OfAccount) -> OfAccount:
    return lambda account: not is_so(account)


def _iter_newly_disclosed(
    view: View,
    before: Canonical | None,
    now: Heard,
    half: Canonical | None,
    submission: Submission,
    look_up: MessageLookup,
) -> Iterator[Copied]:
    """Yield the newly disclosed parts of one side's earlier messages. view: the state before the entry."""
    assert isinstance(half, Half), "a side exists as long as its disclosures do"
    known = before.accounts if isinstance(before, Heard) else ()
    news = frozenset(now.accounts) - frozenset(known)
    to = Role.INVESTOR if half.role is Role.BROKER else Role.BROKER
    for source in (statement.source for statement in half.statements):
        if source.kind not in _KINDS_WITHOUT_AMOUNTS or source.raw == submission.source:
            continue
        for message in look_up(source.raw):
            if (message.kind, message.reference) == (source.kind, source.reference):
                assert isinstance(message, WithMoney), "as its kind is"
                # A message may come from another side, where some of its amounts were disclosed already.
                withheld = frozenset(filter(find_withheld(view, message), sorted(news)))
                for part in _parts_of(message, withheld.__contains__):
                    is_first = not any(account_key(fund.account) in known for fund in message.funds)
                    copied = part.model_copy(update={"replaces": None}) if is_first else part
                    yield Copied(to, (copied,), source.raw)


def _drop_unseen_replaces(before: View, message: Message) -> Message:
    """Drop `replaces` if the counterparty never saw the amounts of the replaced message."""
    if message.replaces is None or not isinstance(message, WithMoney):
        return message
    was_withheld = find_withheld(before, message, message.replaces)
    is_unseen = all(was_withheld(account_key(fund.account)) for fund in message.funds)
    return message.model_copy(update={"replaces": None}) if is_unseen else message


def _strip_amounts(message: WithMoney) -> Message:
    """Build the message without amounts that is disclosed while the amounts are withheld."""
    names = ("reference", "broker", "investor", "replaces", "links", "terms", "block", "as_stated")
    stated = {name: getattr(message, name) for name in names}
    if isinstance(message, Confirmation):
        return ExecutionNotice(**stated)
    assert message.block is not None, "a message without a block is copied whole"
    average = message.block.price
    parts = tuple(
        Allocation(
            account=fund.account,
            quantity=fund.quantity,
            price=fund.price if fund.price != average else None,
            reference=fund.reference,
            settlement=fund.settlement,
            settlement_currency=fund.settlement_amount.net.currency if fund.settlement_amount else None,
        )
        for fund in message.funds
    )
    return AllocationInstruction(**stated, allocations=parts)


def _parts_of(message: WithMoney, is_meant: OfAccount) -> Iterator[WithMoney]:
    """Yield a message per selected fund, under its part reference; the whole message if all are selected."""
    meant = [(n, fund) for n, fund in enumerate(message.funds, 1) if is_meant(account_key(fund.account))]
    if len(meant) == len(message.funds):
        yield message
        return
    for number, fund in meant:
        name = part_reference(message.reference, number, len(message.funds))
        yield narrow_to_fund(message, fund, name)
