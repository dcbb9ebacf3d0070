"""Admits messages: who may send each kind, and that a reference is used only once.

An entry is accepted whole, with a receipt, or rejected whole under one of these rules:

    not_allowed         the sender is not one of the parties, or may not send that kind
    duplicate           it repeats an accepted entry, or a fund that another message of its kind has
    reused_reference    it uses a reference again for other content
    unknown_reference   it replaces, cancels or answers a message that is not in force (but see `needless`)
    unsupported         it is no purchase or sale
"""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final, NamedTuple

from canonical.contracts.matching.engine.storage import MessageRecord, Messages, messages_key, store_message
from canonical.contracts.state import Entry, Working
from canonical.encoding import digest
from canonical.message import (
    Affirmation,
    AllocationInstruction,
    AllocationResponse,
    BlockResponse,
    ChangeResponse,
    Confirmation,
    ExecutionNotice,
    InvestorCalculation,
    Kind,
    Message,
    Role,
)
from canonical.problems import Problem, Rule, shortened
from canonical.source import Source
from canonical.trade import TransactionType

StatementMessage = ExecutionNotice | AllocationInstruction | Confirmation | InvestorCalculation
ResponseMessage = Affirmation | BlockResponse | AllocationResponse
COUNTERPARTY: Final = {Role.BROKER: Role.INVESTOR, Role.INVESTOR: Role.BROKER}
_ROLE_NAMES: Final = {Role.BROKER: "broker", Role.INVESTOR: "asset manager"}


class RejectedError(Exception):
    """Rejects the whole entry. It never leaves the contract."""

    def __init__(self, *problems: Problem) -> None:
        super().__init__(problems)
        self.problems = problems


def reject(field: str, value: str, rule: Rule, text: str, path: str = "") -> RejectedError:
    """Build the rejection for one problem."""
    return RejectedError(
        Problem(field=field, value=shortened(value), rule=rule, text=text, path=path or field)
    )


class AdmittedMessage(NamedTuple):
    """A message with its place on the ledger. number: within its entry, from 0."""

    message: Message
    source: Source
    digest: str
    position: int
    number: int


def admit_entry(entry: Entry) -> list[AdmittedMessage]:
    """Return an entry's messages. Raises RejectedError if the sender may not send any of them."""
    submission, admitted, problems = entry.submission, list[AdmittedMessage](), list[Problem]()
    digests = entry.digests or tuple(map(digest, submission.messages))
    for number, message in enumerate(submission.messages):
        try:
            source = build_source(message, check_author(message, submission.sender), submission.source)
            _check_transaction(message)
            admitted.append(AdmittedMessage(message, source, digests[number], entry.position, number))
        except RejectedError as error:
            problems += error.problems
    if problems:
        raise RejectedError(*problems)
    return admitted


def build_source(message: Message, author: Role, raw: str) -> Source:
    """Build the pointer by which results name a message."""
    return Source(author=author, kind=message.kind, reference=message.reference, raw=raw)


def find_role(message: Message, sender: str) -> Role | None:
    """Return the sender's role; None unless it is exactly one of the two parties."""
    roles = {message.broker.lei: Role.BROKER, message.investor.lei: Role.INVESTOR}
    return roles.get(sender) if len(roles) > 1 else None


def check_author(message: Message, sender: str) -> Role:
    """Return the sender's role. Raises RejectedError if that role may not send the message."""
    if (role := find_role(message, sender)) is None:
        raise reject(
            "sender",
            sender,
            Rule.NOT_ALLOWED,
            "the sender must be either the broker or the asset manager of the trade",
        )
    if message.author not in (None, role):
        text = f"only the {_ROLE_NAMES[COUNTERPARTY[role]]} can send a message of this kind"
        raise reject("kind", message.kind.value, Rule.NOT_ALLOWED, text)
    return role


def _check_transaction(message: Message) -> None:
    kind = message.terms.transaction_type if isinstance(message, StatementMessage) else None
    if kind not in (None, TransactionType.TRADE):
        text = "only purchases and sales are confirmed here: agree on this transaction by other means"
        raise reject("transaction_type", str(kind), Rule.UNSUPPORTED, text, "terms/transaction_type")


def is_acceptance(message: ResponseMessage | ChangeResponse) -> bool:
    """Return whether a response accepts the message that it answers."""
    return message.affirmed if isinstance(message, Affirmation) else message.agreed


@dataclass(frozen=True, slots=True)
class Register:
    """The accepted messages of one relationship, by author and reference."""

    state: Working
    relationship: str

    def list_records(self, author: Role, reference: str) -> tuple[MessageRecord, ...]:
        """List the messages with a reference, one of each kind, in force or not."""
        found = self.state.get(messages_key(self.relationship, author, reference), Messages)
        return found.messages if found is not None else ()

    def find(self, author: Role, reference: str, kind: Kind) -> MessageRecord | None:
        """Find one message, in force or not."""
        return next((one for one in self.list_records(author, reference) if one.source.kind is kind), None)

    def list_in_force(
        self, author: Role, reference: str, kinds: Iterable[Kind] = Kind
    ) -> list[MessageRecord]:
        """List the messages with a reference that are neither replaced nor cancelled, ordered as `kinds`."""
        live = {one.source.kind: one for one in self.list_records(author, reference) if one.live}
        return [live[kind] for kind in kinds if kind in live] if live else []

    def check_unused(self, incoming: AdmittedMessage) -> None:
        """Raise RejectedError if a message's reference was used before."""
        source = incoming.source
        if (earlier := self.find(source.author, source.reference, source.kind)) is None:
            return
        if earlier.digest != incoming.digest:
            raise _reject_reuse(source.reference)
        text = "this message was already processed: no action is needed"
        if not earlier.live:
            text = "this message was already replaced or cancelled: to send it again, give it a new reference"
        raise reject("reference", source.reference, Rule.DUPLICATE, text)

    def store(self, record: MessageRecord) -> None:
        """Add or update a message's record."""
        store_message(self.state, self.relationship, record)

    def retire(self, *sources: Source) -> None:
        """Record that messages are no longer in force."""
        for source in sources:
            if (record := self.find(source.author, source.reference, source.kind)) is not None:
                self.store(record.model_copy(update={"live": False, "asks": False}))

    def suspend(self, *sources: Source) -> None:
        """Record that a request's messages are not in force, but may still be answered."""
        for source in sources:
            if (record := self.find(source.author, source.reference, source.kind)) is not None:
                self.store(record.model_copy(update={"live": False, "asks": True}))

    def find_suspended(self, author: Role, reference: str) -> MessageRecord | None:
        """Find a suspended message."""
        return next((one for one in self.list_records(author, reference) if one.asks and not one.live), None)

    def reinstate(self, source: Source) -> None:
        """Put a suspended message, or one that a consent has superseded, in force again."""
        if (record := self.find(source.author, source.reference, source.kind)) is not None:
            self.store(record.model_copy(update={"live": True}))


def merge_problems(problems: list[Problem], messages: int) -> RejectedError:
    """Build one rejection for an entry. It counts as a duplicate only if all its messages are."""
    duplicates = [one for one in problems if one.rule is Rule.DUPLICATE and one.field == "reference"]
    if 0 < len(duplicates) < messages:
        others = [one for one in problems if one not in duplicates]
        problems = [*_reject_reuse(duplicates[0].value).problems, *others]
    return RejectedError(*dict.fromkeys(problems))


def _reject_reuse(reference: str) -> RejectedError:
    text = (
        "this reference was used for other content: send a correction as a replacement, "
        "and only a different trade as new"
    )
    return reject("reference", reference, Rule.REUSED_REFERENCE, text)
