"""Plan the copies of one entry, so that a client holds the counterparty's live funds, and each only once.

The two firms may package a block differently: one message for each fund, or one for all. So the plan does not
translate message by message. It looks up the copies that the client holds (history.held_copies), and marks
the funds that are withdrawn. New figures replace such a copy, and whatever is still outdated then is ended.

A request to cancel ends nothing by itself. Its funds are withdrawn with the rebooking, or with the consent.
Likewise, a cancelled fund stays in the copy of an open block until it is rebooked, or the cancelled quantity
is, or the last fund goes. A client would confirm a smaller block, and so agree a trade that nobody meant.
Once a change is decided, the copies of all statements that it has ended are ended (contracts.ended_messages).
"""

from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import NamedTuple

from canonical.amounts import total
from canonical.capacities import narrow_to_fund
from canonical.contracts.facade import (
    Stating,
    account_key,
)
from canonical.message import Cancellation, Kind, Message, part_reference, whole_reference
from canonical.settlement.annotations import list_parts
from canonical.withheld_amounts import WithMoney
from node.pipeline.clients.client import Client
from node.pipeline.history.held_copies import JOINED_MAX, CopyRecords, generate_name
from node.pipeline.history.withdrawal_copies import index_made_up, index_withdrawals
from node.pipeline.outbound.client_holdings import (
    NO_FUND,
    ClientHoldings,
    CopyLayout,
    CopyState,
    list_accounts,
    name_copy,
)
from node.pipeline.outbound.earlier_messages import (
    CancellationCopy,
    build_cancellation_copies,
    build_cancellation_copy,
    find_echo_fields,
    find_replaced_message,
)
from node.pipeline.outbound.restated_blocks import can_join, move_to_front, restate_block


class CopiedChange(NamedTuple):
    """What an entry does to the change that the author of its copies has requested.

    trade: set while the change is only a request. earlier: the messages of the earlier requests that the
    entry continues, or puts into effect. is_undecided: the entry decides no change; a rebooking may follow.
    ended: made-up cancellations of the statements that have ended, and that their author has not named.
    """

    trade: str = ""
    earlier: tuple[Message, ...] = ()
    is_undecided: bool = True
    ended: tuple[Cancellation, ...] = ()


class PlannedCopy(NamedTuple):
    """A copy to queue. name: unique per client. kind: of the message that causes it. write: encodes it."""

    name: str
    kind: Kind
    write: Callable[[], list[bytes]]


class CopyPlanner:
    """Plans one entry's copies for one client."""

    def __init__(self, held: ClientHoldings) -> None:
        self.held, self.client, self.records = held, held.client, held.records
        self._planned: list[PlannedCopy] = []
        self._entry: Sequence[Message] = ()
        self._is_final = False
        self._dropped: set[tuple[str | None, str]] = set()
        self._replaced: dict[tuple[str, str], str] = {}  # by the new copy's mapping and reference

    def plan_entry(
        self, messages: Sequence[Message], change: CopiedChange, unreported: Sequence[Message]
    ) -> list[PlannedCopy]:
        """Plan and record the copies. unreported: requests to cancel that the firm learns of in no answer."""
        # A third party has no request to answer, and must not unbook a trade that still stands.
        may_end = not (change.trade and self.client.settings.drop_copy)
        stated = [message for message in messages if isinstance(message, Stating)]
        self._entry, self._is_final = messages, not (change.is_undecided and messages)
        self._apply_earlier(change)
        for message in messages:
            if isinstance(message, Cancellation):
                # Withdrawing a pending request needs no consent, even if other requests remain.
                is_due = not (change.trade and self.held.is_pending(message)) or (
                    may_end and message in unreported
                )
                self._cancel(message, is_due=is_due, is_rebooked=bool(stated))
            elif message.replaces and may_end:
                self._end_dropped(message)

        is_complete = not change.trade or self._is_rebooked(messages, change)
        selected = [one for one in self.client.select_for_copy(messages) if not self._is_repeated(one)]
        copies = [
            self._plan_message(message, change, may_end=may_end, is_complete=is_complete)
            for message in selected
        ]
        if may_end and is_complete:
            for holding in list(self.held.found.values()):
                if self._is_final and not stated:
                    holding.withdraw_cancelled(self.held.like)
                if holding.withdrawn:
                    self._end(holding, holding.outdated, stated[-1] if stated else None)
        for holding in self.held.found.values():
            if holding.is_changed:
                self.records.add(self.held.position, holding.copy.model_copy(update={"trade": change.trade}))
        return [*self._planned, *copies]

    def plan_release(self, messages: Sequence[Message]) -> list[PlannedCopy]:
        """Plan the copies of amounts that were withheld, and record those that stand beside their block's."""
        for message in self.client.select_for_copy(messages):
            if isinstance(message, WithMoney) and self.held.classify(message) is CopyLayout.BLOCK:
                self._planned += (
                    plan_copy(self.client, self.records, part) for part in self._release(message)
                )
            else:
                self._planned.append(plan_copy(self.client, self.records, message))
        return self._planned

    def _release(self, figures: WithMoney) -> Iterator[WithMoney]:
        """Yield the copies of released amounts for a client that gets whole blocks."""
        whole, mapping = figures.reference, self.client.settings.copies[figures.kind]
        if self.held.find_record(figures) is None:
            whole, parts = whole_reference(whole)[0], [figures]
        elif any(len(copy.funds) > 1 for _, copy in self.records.iter_versions(whole)):
            # The client knows this reference as that of a copy with further funds.
            parts = [
                narrow_to_fund(figures, fund, f"{whole}/{number}")
                for number, fund in enumerate(figures.funds, 1)
            ]
        else:
            yield figures
            return
        # The message without amounts has replaced the earlier copy already.
        is_beside = len(self.held.list_forms(whole, mapping)) > 1
        for part in parts:
            update = {"funds": {whole: list_accounts(part)}, "released_from": whole}
            self.records.add(self.held.position, self.held.describe(part).model_copy(update=update))
            yield part.model_copy(update={"replaces": None}) if is_beside else part

    def _apply_earlier(self, change: CopiedChange) -> None:
        """Withdraw the funds that earlier requests cancel or drop, and the statements that have ended."""
        for message in (*change.earlier, *change.ended):
            if not isinstance(message, Cancellation):
                if self.client.settings.drop_copy and not change.trade:
                    self._end_dropped(message)
                continue
            if self._is_final and self.held.predates_client(message.cancels):
                continue
            if self.held.was_replaced_unrecorded(message.cancels, change.earlier):
                continue
            holdings = self._withdraw(message, message.cancels, _get_account(message))
            if holdings and message in change.ended:
                parties = self.records.author, self.records.recipient
                index_made_up(self.records.connection, self.held.position, parties, [message.reference])
                if Kind.CANCELLATION in self.client.settings.copies and _has_unmarked(holdings):
                    self._planned.append(self._plan_cancellation(message))

    def _plan_cancellation(self, message: Cancellation) -> PlannedCopy:
        """Plan the copy of a cancellation itself, which ends copies that cannot be marked as cancelled."""
        account, holdings = _get_account(message), list(self.held.iter_holdings(message.cancels))
        unmarked = [one for one in holdings if one.layout is CopyLayout.REPLACE_ONLY]
        for holding in unmarked:
            accounts = {account} if account else set(holding.copy.funds.get(message.cancels, ()))
            holding.withdrawn |= {(message.cancels, one): message for one in accounts}
            holding.advance(holding.copy.name, accounts)
        # The last fund's cancellation ends the block's own message too.
        is_last = bool(unmarked) and not any(one.copy.funds for one in unmarked)
        return plan_copy(self.client, self.records, message if is_last else self._cite_fund(message))

    def _is_repeated(self, message: Message) -> bool:
        """Return whether a message cancels a statement whose copies had ended before this entry."""
        return isinstance(message, Cancellation) and self.held.had_ended(message.cancels)

    def _cancel(self, message: Cancellation, *, is_due: bool, is_rebooked: bool) -> None:
        """Apply a cancellation of this entry. is_rebooked: the entry has new figures too."""
        account = _get_account(message)
        # With its last fund, the whole message has ended, and so has a notice that came with it.
        if account and not self.held.has_live_funds(message.cancels):
            account = None
        for holding in self._withdraw(message, message.cancels, account) if is_due or is_rebooked else ():
            # One replacement of the block shows both the end of a fund and its new figures.
            if is_rebooked and message.account and holding.layout is not CopyLayout.EACH_FUND:
                if holding.layout is CopyLayout.BLOCK or Kind.CANCELLATION not in self.client.settings.copies:
                    continue
            if is_due:
                self._end(holding, holding.outdated, message)

    def _withdraw(self, cause: Message, reference: str, account: str | None) -> list[CopyState]:
        """Mark a message's funds, or one of them, as outdated. Return the copies that show them."""
        holdings = list(self.held.iter_holdings(reference))
        for holding in holdings:
            for held in holding.copy.funds.get(reference, ()):
                if account in (None, held) and (reference, held) not in holding.copy.cancelled:
                    holding.withdrawn.setdefault((reference, held), cause)
        return [holding for holding in holdings if holding.withdrawn]

    def _end_dropped(self, replacement: Message) -> None:
        """Cancel the copies of the funds that a replacement leaves out."""
        connection, author = self.records.connection, self.records.author
        mapping = self.client.settings.copies.get(replacement.kind)
        # An allocation and its figures may share their copies, which end only once.
        if (mapping, replacement.reference) not in self._dropped:
            for copy in build_cancellation_copies(
                connection, self.client, replacement, author, self.held.lacks
            ):
                self._add(copy, replacement)
                self._dropped.add((mapping, replacement.reference))

    def _plan_message(
        self, message: Message, change: CopiedChange, *, may_end: bool, is_complete: bool
    ) -> PlannedCopy:
        if isinstance(message, Cancellation):
            return self._plan_cancellation(message)
        if not isinstance(message, Stating):
            return plan_copy(self.client, self.records, message)
        layout = self.held.classify(message)
        # A copy cannot be replaced once it has ended. Copies of single funds are looked at one by one.
        if message.replaces and layout is not CopyLayout.EACH_FUND and self.held.had_ended(message.replaces):
            message = message.model_copy(update={"replaces": None})
        if layout is CopyLayout.BLOCK:
            copied = self._replace_block(message, is_request=bool(change.trade), is_complete=is_complete)
            planned = plan_copy(self.client, self.records, copied)
        else:
            # A client that was sent the cancellation itself holds nothing to replace.
            is_ended = layout is CopyLayout.REPLACE_ONLY and Kind.CANCELLATION in self.client.settings.copies
            # In canonical JSON, an allocation and its figures are two copies. Both replace the same message.
            key = self.client.settings.copies[message.kind], message.reference
            replaces = message.replaces or self._replaced.get(key)
            holding = None if is_ended else self._find_outdated(message, replaces)
            if holding is not None:
                replaces = self._replaced[key] = holding.copy.name
            copied = message.model_copy(update={"replaces": replaces}) if replaces else message
            planned = plan_copy(self.client, self.records, copied, self.held.collect_ended)
            if holding is not None:
                is_each = layout is CopyLayout.EACH_FUND
                holding.advance(
                    holding.copy.name, set(list_accounts(message)) if is_each else holding.outdated
                )
        if copied.replaces != message.replaces:
            self._index(copied)
        # The new copy can cite only one. Any other with the same funds ends first, or they would count twice.
        for other in self.held.list_alike(message) if may_end else ():
            if doubled := other.outdated.intersection(list_accounts(message)) - {NO_FUND}:
                self._end(other, doubled, message)
        return planned

    def _find_outdated(self, new: Stating, cited: str | None) -> CopyState | None:
        """Find the copy that new figures replace for a client that gets no restated blocks."""
        for holding in (one for one in self.held.list_alike(new) if cited in (None, one.copy.name)):
            # Replacing a message that keeps a fund would make the client unbook that fund.
            if holding.layout is CopyLayout.REPLACE_ONLY and holding.select_kept(holding.outdated):
                continue
            if holding.outdated.intersection(list_accounts(new)):
                return holding
        return None

    def _replace_block(self, new: Stating, *, is_request: bool, is_complete: bool) -> Stating:
        """Return new figures as the replacement of their block's copy, with the funds that it keeps."""
        self._withdraw_replaced(new, is_request=is_request)
        for holding in self._list_blocks(new):
            choices = [holding.outdated]
            # Funds that await their new message stay for now. Otherwise the client could agree the smaller
            # block, and that message would be rejected.
            if not is_complete:
                replaced = {line[1] for line, cause in holding.withdrawn.items() if cause in self._entry}
                choices.insert(0, replaced | holding.outdated.intersection(list_accounts(new)))
            for ended in choices:
                kept = holding.select_kept(ended)
                if (is_request or len(kept) < JOINED_MAX) and (copied := self._join(holding, kept, new)):
                    holding.advance(new.reference, ended, new)
                    return copied
        # The replaced funds leave a copy that keeps others, so the new figures become a copy of their own.
        blocks = self._list_blocks(new)
        if any(new in one.withdrawn.values() or new.replaces not in one.copy.funds for one in blocks):
            return new.model_copy(update={"replaces": None})
        return new

    def _withdraw_replaced(self, new: Stating, *, is_request: bool) -> None:
        """Withdraw the funds that new figures replace or rebook in the copies of their block."""
        for holding in self.held.iter_holdings(new.replaces) if new.replaces else ():
            if holding.copy.mapping == self.client.settings.copies[new.kind]:
                for account in holding.copy.funds.get(new.replaces or "", ()):
                    holding.withdrawn[new.replaces or "", account] = new
        # Look up the copy of the block that the new funds join, if that copy has changed.
        if not new.replaces and list_parts(new) and (oldest := self.held.find_oldest_message(new)):
            if any(self.records.iter_versions(oldest)):
                list(self.held.iter_holdings(oldest))
        for holding in self.held.list_alike(new):
            if holding.copy.cancelled and list_parts(new):
                self._rebook(holding, new, is_request=is_request)

    def _rebook(self, holding: CopyState, new: Stating, *, is_request: bool) -> None:
        """Withdraw the cancelled funds whose place new figures take."""
        parts, accounts = list_parts(new), list_accounts(new)
        shortfall = self.held.sum_shortfall(holding) - total(part.quantity for part in parts)
        # A set of funds is a whole rebooking. A request shows that the trade was agreed without these funds.
        if shortfall <= 0 or len(parts) > 1 or is_request:
            holding.withdraw_cancelled(new)
            return
        cancelled = holding.copy.cancelled
        holding.withdrawn |= {line: new for line in cancelled if line[1] in accounts}
        holding.keep_cancelled([line for line in cancelled if line not in holding.withdrawn], shortfall)

    def _list_blocks(self, new: Stating) -> list[CopyState]:
        """List the copies that new figures may replace or join."""
        live = [held for held in self.held.list_alike(new) if held.copy.funds and not held.copy.released_from]
        if new.replaces:
            # A cancelled fund may have left its block's copy before its replacement comes.
            earlier = [held for held in self.held.iter_holdings(new.replaces) if held in live]
            return [held for held in live if new.replaces in held.copy.funds] or earlier
        accounts = list_accounts(new)
        same_funds = [held for held in live if held.outdated.intersection(accounts)]
        if same_funds or not list_parts(new):
            return same_funds
        return [held for held in live if held.outdated - {NO_FUND} or held.copy.cancelled]

    def _join(self, holding: CopyState, kept: dict[str, tuple[str, ...]], new: Stating) -> Stating | None:
        """Build the replacement with the kept funds and the new ones; None if they cannot share a copy."""
        if not kept:
            return new.model_copy(update={"replaces": holding.copy.name})
        pieces, added = self.held.load_pieces(holding.copy, kept, new.kind), list_accounts(new)
        if not pieces or not all(
            can_join(old, new) and set(funds).isdisjoint(added) for old, funds in pieces
        ):
            return None
        block = restate_block([*pieces, (new, added)], new.reference, holding.copy.name)
        # A client confirms in the copy's order. Its first few funds must equal neither the unfinished request
        # nor the agreed trade: it would consent to the one, or end its own change with the other.
        waiting = [account for reference, account in holding.withdrawn if account in kept.get(reference, ())]
        return move_to_front(block, (*waiting, *added)) if waiting else block

    def _is_rebooked(self, messages: Sequence[Message], change: CopiedChange) -> bool:
        """Return whether a request is evidently complete. If not, the next one may replace another copy."""
        if any(message.replaces or len(list_parts(message)) > 1 for message in filter(list_parts, messages)):
            return True
        requested = (*change.earlier, *messages)
        new = {message.reference: list_parts(message) for message in requested if list_parts(message)}
        cancelled = [
            part.quantity
            for message in requested
            if isinstance(message, Cancellation)
            for form in self.held.load_messages(message.cancels)[-1:]
            for part in list_parts(form)
            if message.account in (None, part.account)
        ]
        rebooked = total(part.quantity for parts in new.values() for part in parts)
        return bool(cancelled) and rebooked >= total(cancelled)

    def _end(self, holding: CopyState, accounts: set[str], cause: Message | None) -> None:
        """End some outdated funds of a copy. cause: this entry's message; None if it is a consent."""
        if holding.layout is CopyLayout.BLOCK:
            self._end_block(holding, cause)
        elif holding.layout is CopyLayout.EACH_FUND:
            self._end_funds(holding, accounts, cause)
        elif isinstance(cause, Cancellation):
            holding.withdrawn.clear()

    def _end_funds(self, holding: CopyState, accounts: set[str], cause: Message | None) -> None:
        by = cause or next(iter(holding.withdrawn.values()))
        # Accepting a cancellation that the node has made up is no consent: see history.withdrawal_copies.
        if not isinstance(by, Cancellation):
            by = by.model_copy(update={"replaces": holding.copy.name})
            self._index(by)
        for form in self.held.list_forms(holding.copy.name, holding.copy.mapping):
            is_withheld = self.held.waited(form)
            keys = [account_key(part.account) for part in list_parts(form)]
            gone = [number for number, key in enumerate(keys) if key in accounts and not is_withheld(key)]
            if gone or not keys:
                self._add(build_cancellation_copy(self.client, form, by, gone), by)
                break
        holding.advance(holding.copy.name, accounts)

    def _end_block(self, holding: CopyState, cause: Message | None) -> None:
        copy, by = holding.copy, cause or next(iter(holding.withdrawn.values()))
        name = generate_name(copy, by)
        lines = [(reference, account) for reference in copy.funds for account in copy.funds[reference]]
        gone = [line for line in lines if line in holding.withdrawn or line in copy.cancelled]
        if gone == lines:
            holding.withdraw_cancelled(by)
        if kept := holding.select_kept(holding.outdated):
            # Accepting a smaller block would not answer a request to cancel, so that waits for the consent.
            if isinstance(by, Cancellation) and self.held.is_pending(by):
                return
            # A rebooking may follow. A third party agrees nothing, and no break would tell it of the fund.
            may_wait = not (self._is_final or self.client.settings.drop_copy)
            if may_wait and isinstance(cause, Cancellation) and not self.held.is_agreed_as(holding, kept):
                holding.keep_cancelled(gone, self.held.sum_shortfall(holding))
                holding.withdrawn.clear()
                return
            if not (pieces := self.held.load_pieces(holding.copy, kept)):
                return
            self._planned.append(plan_copy(self.client, self.records, restate_block(pieces, name, copy.name)))
        elif shown := self._rebuild(holding):
            # The cancellation of the very message keeps its reference, also if it takes effect only now.
            is_exact = isinstance(by, Cancellation) and (by.cancels, by.account) == (copy.name, None)
            if not (isinstance(cause, Cancellation) or is_exact) or copy.released_from:
                by = Cancellation(reference=name, broker=by.broker, investor=by.investor, cancels=copy.name)
            name = by.reference
            self._add(build_cancellation_copy(self.client, shown, by, [*range(len(list_parts(shown)))]), by)
        holding.advance(name, holding.outdated)

    def _rebuild(self, holding: CopyState) -> Stating | None:
        """Rebuild a block's copy, which its cancellation repeats; None if the client never got it."""
        copy = holding.copy
        if copy.released_from:
            form, number = self.held.load_messages(copy.released_from)[-1], whole_reference(copy.name)[1]
            assert isinstance(form, WithMoney), "only amounts are withheld"
            return narrow_to_fund(form, form.funds[(number or 1) - 1], copy.name)
        if list(copy.funds) == [copy.name]:
            return next(filter(self.held.is_disclosed, self.held.list_forms(copy.name, copy.mapping)), None)
        pieces = self.held.load_pieces(holding.copy, dict(copy.funds))
        return restate_block(pieces, copy.name, copy.name) if pieces else None

    def _cite_fund(self, cancellation: Cancellation) -> Cancellation:
        """Let the copy of one fund's cancellation cite that fund's copy. The block's would end all funds."""
        if cancellation.account is None or not self.held.has_live_funds(cancellation.cancels):
            return cancellation
        for form in self.held.load_messages(cancellation.cancels):
            if isinstance(form, WithMoney) and self.client.numbers_funds(form.kind):
                for number, fund in enumerate(form.funds, 1):
                    if fund.account == cancellation.account:
                        name = part_reference(form.reference, number, len(form.funds))
                        return cancellation.model_copy(update={"cancels": name})
        return cancellation

    def _add(self, copy: CancellationCopy, cause: Message) -> None:
        self._planned.append(PlannedCopy(copy.name, cause.kind, copy.write))

    def _index(self, replacement: Message) -> None:
        parties = self.records.author, self.records.recipient
        index_withdrawals(self.records.connection, self.held.position, parties, [replacement])


def plan_again(client: Client, records: CopyRecords, messages: Sequence[Message]) -> list[PlannedCopy]:
    """Plan the copies of messages as their author sent them, to write a rejected one again."""
    endings = [
        PlannedCopy(copy.name, message.kind, copy.write)
        for message in messages
        for copy in build_cancellation_copies(records.connection, client, message, records.author)
    ]
    return endings + [plan_copy(client, records, message) for message in client.select_for_copy(messages)]


def plan_copy(
    client: Client,
    records: CopyRecords,
    message: Message,
    ended: Callable[[Message], set[str]] = lambda _: set(),
) -> PlannedCopy:
    """Plan the copy of one message. ended: gives the accounts of the replaced one whose copy has ended."""
    echo = find_echo_fields(records.connection, client.name, records.recipient, message)
    earlier = find_replaced_message(records.connection, message, records.author)
    write = partial(client.copy, message, echo, earlier, ended(earlier) if earlier else ())
    return PlannedCopy(name_copy(message), message.kind, write)


def _has_unmarked(holdings: Sequence[CopyState]) -> bool:
    return any(one.layout is CopyLayout.REPLACE_ONLY for one in holdings)


def _get_account(cancellation: Cancellation) -> str | None:
    return account_key(cancellation.account) if cancellation.account else None
