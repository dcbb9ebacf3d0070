"""Look up the copies that a client holds before an entry, and the counterparty's messages that they show.

A message without a record (history.held_copies) is held as its author sent it.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from decimal import Decimal
from enum import Enum, auto
from typing import Final

from canonical.amounts import total
from canonical.contracts.facade import (
    Half,
    MessageRecord,
    OfAccount,
    Stating,
    account_key,
    block_of,
    half_key,
    message_of,
)
from canonical.contracts.state import View
from canonical.encoding import digest
from canonical.message import Kind, Message, Role
from canonical.result import Result
from canonical.settlement.annotations import list_parts
from canonical.withheld_amounts import has_withheld_amounts
from node.core.store import decrypted_table, delivery_table
from node.pipeline.clients.client import Client
from node.pipeline.history.by_reference import has_same_parties, pair_key
from node.pipeline.history.client_starts import find_client_start
from node.pipeline.history.held_copies import CopyRecords, HeldCopy
from node.pipeline.history.sides import is_superseded, read_superseded
from node.pipeline.history.trade_results import iter_results
from node.pipeline.outbound.earlier_messages import (
    WithheldCheck,
)
from node.pipeline.outbound.restated_blocks import restate_block

NO_FUND: Final = ""  # the account key of a notice


class CopyLayout(Enum):
    """How a client's format packages the funds of a block."""

    EACH_FUND = auto()  # each fund's copy can be replaced or cancelled, as an MT515 or FIX AK
    BLOCK = auto()  # one copy has all funds, and is replaced or cancelled whole, as a FIX J
    REPLACE_ONLY = auto()  # the mapping cannot cancel; the client may get the cancellations themselves


@dataclass
class CopyState:
    """A copy while an entry is planned. withdrawn: what outdates each fund, by reference and account key."""

    copy: HeldCopy
    layout: CopyLayout
    withdrawn: dict[tuple[str, str], Message] = field(default_factory=dict)
    is_changed: bool = False

    @property
    def outdated(self) -> set[str]:
        """The accounts of the withdrawn funds."""
        return {account for _, account in self.withdrawn}

    def select_kept(self, ended: set[str]) -> dict[str, tuple[str, ...]]:
        """Return the funds that remain once some of the outdated accounts are ended."""
        gone = {line for line in self.withdrawn if line[1] in ended}
        kept = {
            reference: tuple(account for account in accounts if (reference, account) not in gone)
            for reference, accounts in self.copy.funds.items()
        }
        return {reference: accounts for reference, accounts in kept.items() if accounts}

    def keep_cancelled(self, lines: Sequence[tuple[str, str]], shortfall: Decimal) -> None:
        """Note the cancelled funds that the copy still shows, and the quantity that awaits its rebooking."""
        update = {"cancelled": tuple(lines), "shortfall": shortfall if lines else Decimal(0)}
        self.copy, self.is_changed = self.copy.model_copy(update=update), True

    def withdraw_cancelled(self, cause: Message) -> None:
        """Stop waiting for a rebooking."""
        if self.copy.cancelled:
            self.withdrawn |= dict.fromkeys(self.copy.cancelled, cause)
            self.keep_cancelled((), Decimal(0))

    def advance(self, name: str, ended: set[str], added: Stating | None = None) -> None:
        """Note that the client is sent the version `name`."""
        funds = self.select_kept(ended) | ({added.reference: list_accounts(added)} if added else {})
        self.copy = self.copy.model_copy(update={"name": name, "funds": funds})
        self.withdrawn = {line: cause for line, cause in self.withdrawn.items() if line[1] not in ended}
        self.is_changed = True


@dataclass
class ClientHoldings:
    """One client's copies before the entry at `position`. view: the state after it.

    like: any message of the two firms. waited: the figures withheld from earlier copies. found: the copies
    looked up so far, by mapping and first reference.
    """

    client: Client
    records: CopyRecords
    view: View
    position: int
    like: Message
    waited: WithheldCheck
    found: dict[tuple[str, str], CopyState] = field(default_factory=dict)
    _messages: dict[str, list[Stating]] = field(default_factory=dict)
    _rejected: dict[str, set[str]] = field(default_factory=dict)

    def iter_holdings(self, reference: str) -> Iterator[CopyState]:
        """Yield the present version of each copy that has shown a message's funds."""
        forms = self.load_messages(reference)
        for form in self.client.select_for_copy(forms):
            mapping = self.client.settings.copies[form.kind]
            versions = [copy for copy in self._iter_standing(reference) if copy.mapping == mapping]
            main = next((copy for copy in versions if not copy.released_from), None) or self.describe(form)
            # Later versions are recorded under the copy's first reference.
            if main.origin != reference and (mapping, main.origin) not in self.found:
                later = (copy for copy in self._iter_standing(main.origin) if not copy.released_from)
                main = next((copy for copy in later if copy.mapping == mapping), main)
            released = {copy.origin: copy for copy in reversed(versions) if copy.released_from}
            for copy in (*released.values(), main):
                yield self.found.setdefault((mapping, copy.origin), CopyState(copy, self.classify(form)))

    def _iter_standing(self, reference: str) -> Iterator[HeldCopy]:
        """Yield the earlier records. A client that rejects a request keeps the version before it."""
        for position, copy in self.records.iter_versions(reference):
            if position < self.position and not (copy.trade and self._was_rejected(copy.trade, position)):
                yield copy

    def _was_rejected(self, trade: str, position: int) -> bool:
        """Return whether the client's firm has rejected the request at a ledger position."""
        connection = self.records.connection
        sources = {row.source for row in decrypted_table.rows_at(connection, position)}
        if trade not in self._rejected:
            texts = iter_results(connection, trade, unreleased=True)
            results = (Result.model_validate_json(text) for text in texts if '"refused":true' in text)
            self._rejected[trade] = {source.raw for result in results for source in result.block.sources[:1]}
        return not sources.isdisjoint(self._rejected[trade])

    def was_replaced_unrecorded(self, reference: str, requested: Sequence[Message]) -> bool:
        """Return whether release 0.8.0, which kept no records, has copied a request as a replacement."""
        if any(self.records.iter_versions(reference)):
            return False
        accounts = {account for form in self.load_messages(reference) for account in list_accounts(form)}
        for new in requested:
            if isinstance(new, Stating) and not new.replaces and accounts.intersection(list_accounts(new)):
                name = name_copy(new.model_copy(update={"replaces": reference}))
                if delivery_table.exists(self.records.connection, f"{name}-0-{self.client.name}"):
                    return True
        return False

    def had_ended(self, reference: str) -> bool:
        """Return whether the client got copies of a message, and all of them had ended before this entry."""
        holdings = list(self.iter_holdings(reference))
        return bool(holdings) and not any(one.copy.funds or one.is_changed for one in holdings)

    def predates_client(self, reference: str) -> bool:
        """Return whether a message is older than the client, which has therefore got no copy of it."""
        connection = self.records.connection
        if not (start := find_client_start(connection, self.client.name)):
            return False
        return (decrypted_table.find_first_position(connection, reference, self.records.author) or 0) < start

    def describe(self, message: Message) -> HeldCopy:
        """Describe the copy of a message as its author sent it."""
        name, mapping = message.reference, self.client.settings.copies[message.kind]
        funds = {name: list_accounts(message)}
        return HeldCopy(client=self.client.name, mapping=mapping, origin=name, name=name, funds=funds)

    def classify(self, message: Message) -> CopyLayout:
        """Say how the client's copies of a kind of message are packaged."""
        if not self.client.can_copy_cancellation(message):
            return CopyLayout.REPLACE_ONLY
        return CopyLayout.EACH_FUND if self.client.copies_each_fund(message.kind) else CopyLayout.BLOCK

    def list_alike(self, message: Message) -> list[CopyState]:
        """List the copies looked up so far that are written by the same mapping as a message."""
        mapping = self.client.settings.copies[message.kind]
        return [holding for holding in self.found.values() if holding.copy.mapping == mapping]

    def lacks(self, message: Message) -> OfAccount:
        """Return a predicate for a message's accounts whose copy was withheld, or has ended."""
        is_withheld, ended = self.waited(message), self.collect_ended(message)
        return lambda account: account in ended or is_withheld(account)

    def collect_ended(self, message: Message) -> set[str]:
        """Return the accounts of a message whose copy has ended."""
        accounts, mapping = set(list_accounts(message)), self.client.settings.copies[message.kind]
        for holding in self.iter_holdings(message.reference):
            if holding.copy.mapping == mapping:
                accounts.difference_update(holding.copy.funds.get(message.reference, ()))
        return accounts

    def sum_shortfall(self, holding: CopyState) -> Decimal:
        """Total a copy's cancelled quantity that is not yet rebooked, with that of its withdrawn funds."""
        quantities = (
            part.quantity
            for reference in holding.copy.funds
            for form in self.list_forms(reference, holding.copy.mapping)[-1:]
            for part in list_parts(form)
            if (reference, account_key(part.account)) in holding.withdrawn
        )
        return total((holding.copy.shortfall, *quantities))

    def is_agreed_as(self, holding: CopyState, kept: dict[str, tuple[str, ...]]) -> bool:
        """Return whether some funds of a copy make up their agreed trade, so that no rebooking is due."""
        pieces = self.load_pieces(holding.copy, kept)
        record = self.find_record(pieces[0][0]) if pieces else None
        side = self.view(half_key(record.half)) if record else None
        if not isinstance(side, Half) or not side.agreed or (block := block_of(side)) is None:
            return False
        parts = (
            one for form, funds in pieces for one in list_parts(form) if account_key(one.account) in funds
        )
        return total(one.quantity for one in parts) == Decimal(block["quantity"])

    def iter_restated(self, name: str) -> Iterator[Stating]:
        """Yield the forms in which a recorded version of a block's copy may have been sent."""
        if (copy := self.records.find_version(name)) is None:
            return
        earlier = {version.name for _, version in self.records.iter_versions(copy.origin)} | {copy.origin}
        for kind in self.client.settings.copies:
            if pieces := self.load_pieces(copy, dict(copy.funds), kind):
                for replaced in sorted(earlier - {name}):
                    yield restate_block(pieces, name, replaced)
                    yield pieces[-1][0].model_copy(update={"replaces": replaced})

    def load_pieces(
        self, copy: HeldCopy, funds: dict[str, tuple[str, ...]], kind: Kind | None = None
    ) -> list[tuple[Stating, tuple[str, ...]]]:
        """Load the messages of some funds, in the fullest kind that discloses nothing, or else in `kind`."""
        by_kind = dict[Kind, list[tuple[Stating, tuple[str, ...]]]]()
        for reference, accounts in funds.items():
            for form in self.list_forms(reference, copy.mapping):
                if kind in (None, form.kind) and list_parts(form) and self.is_disclosed(form):
                    by_kind.setdefault(form.kind, []).append((form, accounts))
        return next((pieces for pieces in reversed(by_kind.values()) if len(pieces) == len(funds)), [])

    def is_disclosed(self, message: Stating) -> bool:
        """Return whether the client may see all of a message. A retry knows only the present state."""
        return not any(map(self.waited(message), list_accounts(message))) and not has_withheld_amounts(
            self.view, message
        )

    def list_forms(self, reference: str, mapping: str) -> list[Stating]:
        """List the messages under a reference that one mapping writes, as an allocation and its figures."""
        copies = self.client.settings.copies
        return [form for form in self.load_messages(reference) if copies.get(form.kind) == mapping]

    def load_messages(self, reference: str) -> list[Stating]:
        """Load the counterparty's accepted statements with a reference."""
        if reference not in self._messages:
            self._messages[reference] = [
                *{form.kind: form for form in self._iter_accepted(reference)}.values()
            ]
        return self._messages[reference]

    def _iter_accepted(self, reference: str) -> Iterator[Stating]:
        connection, author = self.records.connection, self.records.author
        for submission in decrypted_table.submissions_with(connection, reference, author):
            for message in submission.messages:
                if isinstance(message, Stating) and message.reference == reference:
                    record = self.find_record(message) if has_same_parties(message, self.like) else None
                    # The ledger also has the messages that were rejected for reusing the reference.
                    if record is not None and record.source.raw == submission.source:
                        yield message

    def has_live_funds(self, reference: str) -> bool:
        """Return whether a message has a fund in force, in a pending request, or in its author's consent."""
        records = (self.find_record(form) for form in self.load_messages(reference) if list_parts(form))
        return any(one is not None and (one.live or is_superseded(self.view, one)) for one in records)

    def is_pending(self, message: Message) -> bool:
        """Return whether a message is a request that awaits consent."""
        record = self.find_record(message)
        return record is not None and record.asks

    def find_oldest_message(self, new: Stating) -> str:
        """Return the reference of the first other message with funds on the side that a message joins."""
        record = self.find_record(new)
        side = self.view(half_key(record.half)) if record else None
        if isinstance(side, Half) and side.role is not new.author:
            side = self.view(half_key(side.other)) if side.other else None
        statements = side.statements if isinstance(side, Half) else ()
        # A consent stands in place of the messages that the client holds.
        superseded = read_superseded(self.view, side.id) if isinstance(side, Half) else ()
        sources = (*superseded, *(statement.source for statement in statements if statement.funds))
        references = (one.reference for one in sources if one.kind is not Kind.EXECUTION_NOTICE)
        return next((reference for reference in references if reference != new.reference), "")

    def find_record(self, message: Message) -> MessageRecord | None:
        """Return the matching's record of a message of the counterparty."""
        role = Role.BROKER if self.records.author == message.broker.lei else Role.INVESTOR
        return message_of(self.view, pair_key(message), role, message.kind, message.reference)


def name_copy(message: Message) -> str:
    """Return the name under which a message's copy is queued."""
    return f"{digest(message)[:32]}-copy"


def list_accounts(message: Message) -> tuple[str, ...]:
    """List a message's account keys. A notice has none, and counts as one line."""
    return tuple(dict.fromkeys(account_key(part.account) for part in list_parts(message))) or (NO_FUND,)
