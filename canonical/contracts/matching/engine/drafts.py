"""Lets both firms change an agreed trade at once (`DRAFTS`).

The sides stay as they were agreed. Each firm's requests are its `draft`. After an entry that touches one,
`_decide` applies the first rule that fits. No request is rejected for what the counterparty has pending.

A draft has up to 400 requests. A message joins it if it replaces or cancels a message of the trade or of the
draft. Citing a message that the draft has replaced means the latest replacement. Each version's handler
decides which new messages join it.

- A refusal ends the request, the earlier ones that it replaces, and the later ones that rebook its funds. A
  new statement that has other funds, or does not evidently rebook, becomes an open trade.
- Cancelling a pending request withdraws it. With `cancels_earlier`, it also cancels what that request
  replaces. A node sets this for FIX, ISO 20022, SWIFT MT and files, where cancelling a correction cancels the
  trade.
- An asset manager that allocates anew without amounts keeps its affirmations of the broker's unchanged lines.
"""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace

from canonical.contracts.matching.engine.admission import (
    COUNTERPARTY,
    AdmittedMessage,
    RejectedError,
    ResponseMessage,
    StatementMessage,
    is_acceptance,
    reject,
)
from canonical.contracts.matching.engine.draft import (
    follow_replacements,
    load_drafts,
    only_cancels,
    select_current,
    select_draft,
    store_drafts,
)
from canonical.contracts.matching.engine.draft_gaps import DraftTarget
from canonical.contracts.matching.engine.draft_outcomes import DraftOutcomes, Drafts
from canonical.contracts.matching.engine.draft_trial import Verdict
from canonical.contracts.matching.engine.lifecycle import Event, Phase
from canonical.contracts.matching.engine.needless import find_needless
from canonical.contracts.matching.engine.order_totals import find_share
from canonical.contracts.matching.engine.pending import (
    REQUESTS_MAX,
    Request,
    list_requests,
    list_sources,
    list_withdrawn,
    read_as_replacement,
)
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.statement import Statement, read_statement
from canonical.contracts.matching.engine.storage import Change
from canonical.identifiers import LinkKind
from canonical.message import Cancellation, ChangeResponse, Message, Role, TrustBankAffirmation
from canonical.problems import Rule


@dataclass(frozen=True, slots=True)
class DraftHandler(DraftOutcomes):
    """Collects one entry's requests and answers. touched: the drafts that it changes, by trade."""

    touched: dict[str, Drafts] = field(default_factory=dict)

    def request_implicitly(self, messages: list[AdmittedMessage]) -> bool:
        """File an entry that belongs to a draft, or adds a fund to an agreed trade. Return False if not."""
        book, role, stated = self.book, messages[0].source.author, [one.message for one in messages]
        if any(book.register.find(role, one.reference, one.kind) for one in stated):
            return False  # it is a duplicate
        if list_withdrawn(stated):
            joined = DraftTarget(side) if (side := self._find_pending(role, stated)) else None
        elif isinstance(last := stated[-1], StatementMessage):
            joined = self._find_joined(messages, read_statement(last, messages[-1].source))
        else:
            return False
        if joined is not None:
            meant = read_as_replacement(messages, joined.replaces) if joined.replaces else messages
            self.request(joined.side, meant, is_implied=bool(joined.replaces))
        return joined is not None

    def _find_joined(self, messages: list[AdmittedMessage], new: Statement) -> DraftTarget | None:
        """Find the draft that an entry joins, although it withdraws nothing. new: its last statement."""
        raise NotImplementedError

    def _find_pending(self, role: Role, messages: Sequence[Message]) -> TradeSide | None:
        """Find the trade with a request that an entry replaces or cancels, unless it only withdraws it."""
        if not any(isinstance(one, StatementMessage) or _cancels_more(one) for one in messages):
            return None
        found = (self._find_request(role, one) for one in list_withdrawn(messages))
        return next((one[0] for one in found if one), None)

    def request(self, side: TradeSide, messages: list[AdmittedMessage], *, is_implied: bool = False) -> None:
        """Add an entry to its author's draft. Raises RejectedError if it does not fit that draft."""
        drafts, sent = self._load(side), self._record(side, messages)
        own = select_draft(drafts.requests, sent.by)
        change = follow_replacements(own, sent)
        if own and change == sent and self._is_beside(own, change):
            with suppress(RejectedError):
                if self._take_as_equal(side, messages, change, self._try_out(side, [change])):
                    return
        # A rebooking has a cancellation and a new statement for each message.
        if len(own) >= 2 * REQUESTS_MAX:
            waiting = own[0].change.messages[0].reference
            text = f"your {waiting} awaits the counterparty's consent: send this again once it is answered"
            raise reject("reference", change.messages[0].reference, Rule.NOT_ALLOWED, text)
        trial = self._try_out(side, [*(one.change for one in own), change])
        if not own and self._take_as_equal(side, messages, change, trial):
            return
        drafts.requests.append(Request(change=change, is_implied=is_implied or None))
        drafts.has_filed = True
        if side.phase is not Phase.CHANGE_REQUESTED:
            self.book.advance(side, Event.WITHDRAW)

    def _is_beside(self, draft: Sequence[Request], change: Change) -> bool:
        """Return whether a request is about none of the messages that a draft has or withdraws."""
        pending = [each for one in draft for each in one.change.messages]
        if not (named := set(list_withdrawn(change.messages))):
            return not any(only_cancels(one.change) for one in draft)
        return named.isdisjoint((*(one.reference for one in pending), *list_withdrawn(pending)))

    def respond(self, incoming: AdmittedMessage) -> bool:
        """Apply a message that answers or withdraws a request, or is needless. Return False for any other."""
        message = incoming.message
        if isinstance(message, Cancellation) and self._withdraw(incoming, message):
            return True
        if isinstance(message, ResponseMessage | ChangeResponse) and self._answer(incoming, message):
            return True
        if (ended := find_needless(self.book, incoming)) is not None:
            self.book.record_message(incoming, ended.half)
            return True
        if isinstance(message, ChangeResponse):
            text = "the counterparty has no pending change request with this reference"
            raise reject("answers", message.answers, Rule.UNKNOWN_REFERENCE, text)
        return False

    def _withdraw(self, incoming: AdmittedMessage, message: Cancellation) -> bool:
        """Withdraw a pending request, or the acceptance of one that has not taken effect yet."""
        book, source = self.book, incoming.source
        for record in book.register.list_in_force(source.author, message.cancels):
            if (side := book.find(record.half)) is None or side.phase is not Phase.CHANGE_REQUESTED:
                continue
            loaded = self.touched.get(book.get_trade_id(side))
            requests = loaded.requests if loaded else load_drafts(book, side)
            if request := next((one for one in requests if record.source in list_sources(one.change)), None):
                self._load(side).withdrawn.append(request.change)
            elif any(one.consent == record.source for one in requests):
                book.register.retire(record.source)
                self._load(side).requests = [
                    replace(one, consent=None) if one.consent == record.source else one for one in requests
                ]
            else:
                continue
            book.record_message(incoming, side.id)
            self.effects.cancellations.setdefault(side.id, []).append(source)
            return True
        return False

    def _answer(self, incoming: AdmittedMessage, message: ResponseMessage | ChangeResponse) -> bool:
        """Note the answer to a pending request. Return False if the message answers none."""
        book, source = self.book, incoming.source
        author = COUNTERPARTY[source.author]
        records = book.register.list_records(author, message.answers)
        side = next((book.find(one.half) for one in records if one.asks), None)
        if (
            side is None
            or side.phase is not Phase.CHANGE_REQUESTED
            or isinstance(message, TrustBankAffirmation)
        ):
            return False
        drafts, sources = self._load(side), {one.source for one in records}
        draft = select_draft(drafts.requests, author)
        request = next((one for one in draft if not sources.isdisjoint(list_sources(one.change))), None)
        if request is None:
            return False
        book.record_message(incoming, side.id)
        if is_acceptance(message):
            drafts.requests = [
                replace(one, consent=source) if one is request else one for one in drafts.requests
            ]
            drafts.consent = source
        elif request in select_current(draft):  # its author's later request is still to be answered
            drafts.refused.append(request.change)
        return True

    def _load(self, side: TradeSide) -> Drafts:
        trade = self.book.get_trade_id(side)
        if trade not in self.touched:
            self.touched[trade] = Drafts(side, load_drafts(self.book, side))
        return self.touched[trade]

    def finish(self) -> None:
        """Decide each trade whose drafts the entry has changed."""
        for drafts in self.touched.values():
            if drafts.side.phase is Phase.CHANGE_REQUESTED and not self._agree_order(drafts.side):
                self.decide(drafts)

    def _agree_order(self, side: TradeSide) -> bool:
        """Revise all blocks of a shared report that both firms have changed. Return False unless all agree.

        A new price for the whole order fits the report only once each block has it, so none can go first.
        """
        blocks = list(self._iter_changed_blocks(side))
        if len(blocks) <= 1 or all(one not in self.book.list_pair(side) for one, _ in blocks):
            return False
        for own, requests in blocks:
            others = [one for one in blocks if one[0] is not own]
            if self.judge(own, requests, beside=others).verdict is not Verdict.AGREED:
                return False
        for own, requests in blocks:
            store_drafts(self.book, own, ())
            self._agree(own, requests, ())
        return True

    def _iter_changed_blocks(self, side: TradeSide) -> Iterator[tuple[TradeSide, list[Request]]]:
        """Yield each side that shares a trade's report and has both firms' drafts, with their requests."""
        book = self.book
        shared = find_share(book.find_by_role(side, Role.BROKER))
        for holder in filter(None, map(book.find, shared.sides if shared else ())):
            drafts = self.touched.get(book.get_trade_id(holder)) or Drafts(
                holder, list_requests(book, holder)
            )
            has_both = len({one.change.by for one in drafts.requests}) > 1
            if (
                has_both
                and holder.phase is Phase.CHANGE_REQUESTED
                and not (drafts.refused or drafts.withdrawn)
            ):
                yield holder, drafts.requests


def _cancels_more(message: Message) -> bool:
    """Return whether a cancellation does more than withdraw the request that it names, as a bust does."""
    is_bust = any(one.kind is LinkKind.EXECUTION for one in message.links)
    return isinstance(message, Cancellation) and bool(message.account or message.cancels_earlier or is_bust)
