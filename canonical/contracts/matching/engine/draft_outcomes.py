"""Decides what becomes of a trade's drafts after an entry, and carries that out (`DRAFTS`).

Both drafts and their acceptances are applied to a copy. The first case that fits decides:

1. Only one firm has a draft, and the other has accepted all of it. That is a `consent`.
2. The drafts leave nothing of either side's funds. The trade is cancelled (`CANA`).
3. They give the same record and settlement details, ask for no other amounts, and do not end with a
   cancellation. They take effect without a revision or a consent.
4. They give `MAGR`, and both firms have stated or accepted each changed fund. That is one revision, under the
   same trade id.
5. They do so together with some open sides, which the version's handler finds. Those join the revision.
6. A cancellation of the trade is accepted, and no later statement evidently rebooks it, or both firms have
   stated that as new. The trade is cancelled, and both firms' new statements become an open trade.
7. A firm accepts the other's draft after sending its own, by a person or by affirming all its funds. That
   consent overrules its own draft. With `EQUAL_BOOKS`, both take effect if each has consent, and one only
   cancels funds.
8. Otherwise the trade is `CREQ`. With two drafts, the result lists their differences.

A statement of a draft "evidently rebooks" if it has a link of the trade, its quantity, or a fund's.
Affirming it also accepts the cancellation before it. A broker's acceptance of a new allocation never does,
because most brokers accept before they check the amounts.
"""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace

from canonical.contracts.matching.engine.admission import COUNTERPARTY, RejectedError, StatementMessage
from canonical.contracts.matching.engine.changes import is_emptied
from canonical.contracts.matching.engine.comparison import compare_trade
from canonical.contracts.matching.engine.consent import list_in_force
from canonical.contracts.matching.engine.disclosure import note_copied
from canonical.contracts.matching.engine.draft import (
    collect_cancelled,
    collect_parts,
    is_statement,
    list_stated,
    load_drafts,
    only_cancels,
    select_current,
    select_draft,
    store_drafts,
)
from canonical.contracts.matching.engine.draft_proofs import is_stated_anew
from canonical.contracts.matching.engine.draft_trial import DraftTrial, TrialOutcome, Verdict
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.implied_consent import list_implied
from canonical.contracts.matching.engine.lifecycle import Event, Phase
from canonical.contracts.matching.engine.links import list_shared_kinds
from canonical.contracts.matching.engine.needless import drop_ended_citations, drop_ended_references
from canonical.contracts.matching.engine.order_totals import list_report_changes
from canonical.contracts.matching.engine.pending import Request, list_sources, list_withdrawn
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.single_changes import follow_funds, retire_request
from canonical.contracts.matching.engine.single_funds import total_broker_blocks
from canonical.contracts.matching.engine.statement import collect_accounts
from canonical.contracts.matching.engine.storage import Change, group_links
from canonical.contracts.matching.engine.trade import read_trade
from canonical.contracts.matching.engine.twins import iter_twins, swap_sides
from canonical.message import Kind, Role
from canonical.result import DIFFERENCES_MAX, ChangeState
from canonical.source import Source


@dataclass(slots=True)
class Drafts:
    """A trade's requests, and what one entry has filed, withdrawn, refused or consented to."""

    side: TradeSide
    requests: list[Request]
    has_filed: bool = False
    withdrawn: list[Change] = field(default_factory=list)
    refused: list[Change] = field(default_factory=list)
    consent: Source | None = None


class DraftOutcomes(DraftTrial):
    """Ends drafts: by consent, by agreement, or by cancelling their trade."""

    def decide(self, drafts: Drafts) -> None:
        """Apply the first rule that fits."""
        side, requests = drafts.side, self._drop_ended(drafts)
        store_drafts(self.book, side, ())
        if not requests:
            self.book.advance(side, Event.DECLINE)
            return
        is_alone = len({one.change.by for one in requests}) == 1
        if is_alone and self._join_twin(side, requests):
            return
        if is_alone and (consent := self._find_consent(side, requests)):
            self._accept(side, requests, drafts.consent or consent)
            return
        found = self.judge(side, requests)
        if found.verdict is Verdict.CANCELLED:
            self._cancel(side, requests, ())
        elif found.verdict is Verdict.UNCHANGED:
            self._renew(side, requests)
            self.book.advance(side, Event.DECLINE)
        elif found.verdict is Verdict.AGREED:
            self._agree(side, requests, ())
        elif added := self._find_completion(side, requests, found):
            self._agree(side, requests, added)
        elif (kept := self._select_rebooked(drafts, requests)) is not None:
            self._cancel(side, requests, kept)
        elif is_alone or not (self._accept_both(side, requests) or self._prefer_accepted(drafts, requests)):
            self._wait(drafts, requests, found)

    def _find_completion(
        self, side: TradeSide, requests: Sequence[Request], found: TrialOutcome
    ) -> list[TradeSide]:
        """List the open sides with which some pending drafts agree; none if they still would not."""
        raise NotImplementedError

    def _agree(self, side: TradeSide, requests: Sequence[Request], added: Sequence[TradeSide]) -> None:
        """Make one revision of both drafts, and of the open sides that complete them."""
        raise NotImplementedError

    def _join_twin(self, side: TradeSide, draft: Sequence[Request]) -> bool:
        """End a draft with the counterparty's draft of an equal trade. Return False if no such two agree."""
        book = self.book
        for own, twin in iter_twins(book, side, COUNTERPARTY[draft[0].change.by]):
            requests = sorted((*draft, *load_drafts(book, twin)), key=lambda one: one.change.position)
            found, added = self.judge(side, requests, (own, twin)), list[TradeSide]()
            if found.verdict is Verdict.PENDING and book.has(Feature.EQUAL_BOOKS):
                added = self._find_completion(side, requests, replace(found, twins=(own, twin)))
            if not added and found.verdict not in (Verdict.AGREED, Verdict.CANCELLED):
                continue
            store_drafts(book, side, ())
            store_drafts(book, twin, ())
            book.advance(twin, Event.DECLINE)
            swap_sides(book, own, twin)
            if found.verdict is Verdict.CANCELLED:
                self._cancel(side, requests, ())
            else:
                self._agree(side, requests, added)
            return True
        return False

    def _drop_ended(self, drafts: Drafts) -> list[Request]:
        """End the refused and withdrawn requests, with those that depend on them. Return the others."""
        requests = drafts.requests
        if not (drafts.refused or drafts.withdrawn):
            return requests
        for role in Role:
            draft = select_draft(requests, role)
            ended = self._select_ended(drafts.side, draft, [*drafts.refused, *drafts.withdrawn])
            separate = self._select_separate(drafts, draft, ended)
            for request in ended:
                if request not in separate:
                    self._end_request(drafts, draft, request)
            self._release(separate)
            requests = [request for request in requests if request not in ended and request not in separate]
        return requests

    def _select_separate(
        self, drafts: Drafts, draft: Sequence[Request], ended: Sequence[Request]
    ) -> list[Request]:
        """Select the new statements that were no part of an ended correction, and so become an open trade."""
        cancelled = set[str]()
        for request in ended:
            cancelled |= collect_cancelled(self.book, drafts.side, request.change)
        # No cancellation has ended, so no statement has lost the gap that it filled.
        if not cancelled:
            return []
        # The correction goes on while another request withdraws something.
        if any(list_withdrawn(request.change.messages) for request in draft if request not in ended):
            return []
        standing = (request for request in select_current(draft) if request.change not in drafts.withdrawn)
        return [request for request in standing if self._is_own_trade(drafts.side, request, cancelled)]

    def _end_request(self, drafts: Drafts, draft: Sequence[Request], request: Request) -> None:
        """End one request of a draft. A refusal is reported only for what its author still asks for."""
        change = request.change
        is_refused = drafts.refused and change not in drafts.withdrawn and request in select_current(draft)
        if not is_refused:
            retire_request(self.book, drafts.side, change)
            return
        self._decline(drafts.side, change)
        # The request has ended with another, so its own refusal may follow.
        if change not in drafts.refused:
            self.book.register.suspend(*list_sources(change))

    def _is_own_trade(self, side: TradeSide, request: Request, cancelled: set[str]) -> bool:
        """Return whether a new statement has none of some cancelled funds, or does not evidently rebook."""
        accounts = collect_accounts(request.change.messages)
        if not accounts or list_withdrawn(request.change.messages):
            return False
        return accounts.isdisjoint(cancelled) or not self._restates(side, [request])

    def _select_ended(
        self, side: TradeSide, draft: Sequence[Request], named: Sequence[Change]
    ) -> list[Request]:
        """Select some requests, the earlier ones that they replace, and the later ones that rebook them."""
        ended, replaced = [one for one in draft if one.change in named], set[str]()
        for one in reversed(draft):
            if one not in ended and any(each.reference in replaced for each in one.change.messages):
                ended.append(one)
            if one in ended:
                replaced.update(list_withdrawn(one.change.messages))
        restored, gone = set[str](), set[str]()
        for one in draft:
            messages = one.change.messages
            states_again = is_statement(one.change) and not (
                restored.isdisjoint(collect_accounts(messages) or restored)
            )
            if one not in ended and (states_again or not gone.isdisjoint(list_withdrawn(messages))):
                ended.append(one)
            if one in ended:
                restored |= collect_cancelled(self.book, side, one.change)
                gone.update(each.reference for each in messages)
        return [one for one in draft if one in ended]

    def _find_consent(self, side: TradeSide, draft: Sequence[Request]) -> Source | None:
        """Return the last consent to a draft, if the counterparty has accepted all that is current in it."""
        current = select_current(draft)
        consents = [one.consent for one in current if one.consent]
        waiting = [one.change for one in current if one.consent is None]
        if consents and list_report_changes(self.book, waiting):
            implied = list_implied(self.book, side, draft, self._try_out)
            waiting = [one for one in waiting if one not in implied]
        if not consents or not all(map(only_cancels, waiting)):
            return None
        return consents[-1] if all(self._is_rebooked(side, one, current) for one in waiting) else None

    def _is_rebooked(self, side: TradeSide, cancellation: Change, draft: Sequence[Request]) -> bool:
        """Return whether the affirmation of later statements also accepts a cancellation.

        It does if they evidently restate its funds. A broker's acceptance of a new allocation never does:
        most brokers accept before they have checked the amounts.
        """
        later = [
            one
            for one in draft
            if one.change.position > cancellation.position
            and one.consent
            and one.consent.kind in (Kind.AFFIRMATION, Kind.CHANGE_RESPONSE)
        ]
        if not self._restates(side, later):
            return False
        new = list(list_stated(later))
        has_block = any(one.is_report and len(one.lines) > 1 for one in new)
        stated = {account for account, _, _ in collect_parts(new)}
        return has_block or collect_cancelled(self.book, side, cancellation) <= stated

    def _restates(self, side: TradeSide, requests: Sequence[Request]) -> bool:
        """Return whether some requests state funds with a link of the trade, or an agreed quantity."""
        new, pair = list(list_stated(requests)), self.book.list_pair(side)
        stated = {(account, quantity) for account, quantity, _ in collect_parts(new)}
        agreed = {(line.account, line.figures.quantity) for one in pair for line in one.lines}
        names = group_links(link for one in new for link in one.header.links)
        is_linked = any(list_shared_kinds(names, one.names) for one in pair)
        blocks = {one.header.block["quantity"] for one in new if one.header.block and len(one.lines) > 1}
        has_block = any(one.get_figure("quantity") in blocks for one in pair)
        return bool(stated) and (is_linked or has_block or not stated.isdisjoint(agreed))

    def _select_rebooked(self, drafts: Drafts, requests: Sequence[Request]) -> list[Request] | None:
        """If both firms have given up the agreed trade, select the requests that outlive it; else None."""
        side = drafts.side
        if drafts.consent is not None:
            draft = select_draft(requests, COUNTERPARTY[drafts.consent.author])
            if (position := self._find_accepted_cancellation(side, draft)) is not None:
                return [one for one in requests if one not in draft or one.change.position > position]
        return self._select_restated(side, requests) if self.book.has(Feature.EQUAL_BOOKS) else None

    def _select_restated(self, side: TradeSide, requests: Sequence[Request]) -> list[Request] | None:
        """Select the requests that outlive an accepted cancellation, if both firms have rebooked alike."""
        for role in Role:
            draft, answer = select_draft(requests, role), select_draft(requests, COUNTERPARTY[role])
            # A firm that withdraws its own messages is amending the trade.
            if any(list_withdrawn(one.change.messages) for one in answer):
                continue
            if (position := self._find_accepted_cancellation(side, draft, is_answered=True)) is None:
                continue
            later = [one for one in draft if one.change.position > position]
            if is_stated_anew(self.book, side, later, answer):
                return [one for one in requests if one in later or one in answer]
        return None

    def _find_accepted_cancellation(
        self, side: TradeSide, draft: Sequence[Request], *, is_answered: bool = False
    ) -> int | None:
        """Return the position of the accepted cancellation with which a draft leaves nothing of the trade.

        One that the draft evidently rebooks is half an amendment, and waits for the answer to the other half.
        is_answered: the counterparty has answered that half by stating the same as new.
        """
        current = select_current(draft)
        accepted = [one for one in current if one.consent and only_cancels(one.change)]
        if not accepted:
            return None
        position = accepted[-1].change.position
        later = [one for one in current if one.change.position > position]
        if self._restates(side, later) and not is_answered:
            return None
        changes = [one.change for one in draft if one in accepted or one not in current]
        with suppress(RejectedError):  # they may depend on a request that is not accepted
            trial = self._try_out(side, [one for one in changes if one.position <= position])
            return position if is_emptied(trial, side, draft[0].change.by) else None
        return None

    def _accept_both(self, side: TradeSide, requests: Sequence[Request]) -> bool:
        """Carry out two accepted drafts in turn, if the second only cancels funds. Return False if not.

        Two drafts that both state figures contradict each other, whatever their consents say.
        """
        if not self.book.has(Feature.EQUAL_BOOKS):
            return False
        drafts = [select_draft(requests, role) for role in Role]
        drafts.sort(key=lambda draft: all(only_cancels(one.change) for one in draft))
        steps = [(draft, consent) for draft in drafts if (consent := self._find_consent(side, draft))]
        if len(steps) < len(drafts) or not all(only_cancels(one.change) for one in drafts[-1]):
            return False
        trial = self._copy()
        try:
            fits = trial._accept_in_turn(trial.book.get(side.id), steps)
        except RejectedError:  # the first draft has ended what the second cancels
            return False
        return fits and self._accept_in_turn(side, steps)

    def _accept_in_turn(self, side: TradeSide, steps: Sequence[tuple[list[Request], Source]]) -> bool:
        """Carry out some drafts with their consents. Return whether a trade is left, and matches."""
        book, amended = self.book, set[str]()
        for draft, consent in steps:
            for one in book.list_pair(side):
                one.phase = Phase.CHANGE_REQUESTED
            store_drafts(book, side, ())
            self._accept(side, draft, consent)
            if side.phase is not Phase.AMENDING:
                return False
            amended |= self.effects.amendments[book.get_trade_id(side)]
        self.effects.amendments[book.get_trade_id(side)] = amended
        return compare_trade(read_trade(book, self.context, side)).record is not None

    def _prefer_accepted(self, drafts: Drafts, requests: Sequence[Request]) -> bool:
        """Let a firm's consent to the counterparty's whole draft overrule its own. Return False if not.

        A broker's routine acceptance does not, nor an affirmation of only some of the funds.
        """
        side, consent = drafts.side, drafts.consent
        if consent is None or consent.kind not in (Kind.AFFIRMATION, Kind.CHANGE_RESPONSE):
            return False
        own, theirs = (select_draft(requests, one) for one in (consent.author, COUNTERPARTY[consent.author]))
        if self._find_consent(side, theirs) is None:
            return False
        ours, accepted = (
            collect_accounts(each for one in select_current(draft) for each in one.change.messages)
            for draft in (own, theirs)
        )
        if consent.kind is Kind.AFFIRMATION and not (ours and ours <= accepted):
            return False
        if is_emptied(self._try_out(side, [one.change for one in own]), side, consent.author):
            for one in own:
                retire_request(self.book, side, one.change)
            own = []
        # Its own messages are applied first, so that their references stand for the consent afterwards.
        self._accept(side, theirs, consent, [one.change for one in own])
        return True

    def _wait(self, drafts: Drafts, requests: list[Request], found: TrialOutcome) -> None:
        """Keep the drafts, and report the new request or the next one to answer."""
        side, requests = drafts.side, _mark_cancellations(requests, found.sides)
        filed = requests[-1].change if drafts.has_filed else None
        has_both = len({one.change.by for one in requests}) > 1
        if has_both and filed is not None:
            own = select_draft(requests, filed.by)
            if not any(one.consent for one in own) and self.judge(side, own).verdict is Verdict.UNCHANGED:
                self._renew(side, own)
                store_drafts(self.book, side, [one for one in requests if one not in own])
                return
        differences = found.differences[:DIFFERENCES_MAX] if has_both else None
        waiting = store_drafts(self.book, side, requests, differences)
        if (change := filed or waiting) is not None:
            state = ChangeState(by=change.by, cancels=change.cancels, differences=differences)
            self.effects.changes.setdefault(self.book.get_trade_id(side), []).append((change, state))

    def _renew(self, side: TradeSide, requests: Sequence[Request]) -> None:
        """Put requests in force that leave the record as it is."""
        book, changes = self.book, [one.change for one in requests]
        before = read_trade(book, self.context, side)
        self._apply_all(side, changes)
        total_broker_blocks(book, ())
        follow_funds(before, changes)
        self._join_drafts(side, requests)
        for one in book.list_pair(side):
            one.phase = Phase.CHANGE_REQUESTED

    def _cancel(self, side: TradeSide, requests: Sequence[Request], kept: Sequence[Request]) -> None:
        """Cancel a trade by agreement. The current statements among `kept` become open trades."""
        book, before = self.book, read_trade(self.book, self.context, side)
        current = [one for role in Role for one in select_current(select_draft(requests, role))]
        released = [one for one in kept if one in current and is_statement(one.change)]
        ended = [one for one in requests if one not in released]
        stated = [source for one in book.list_pair(side) for source in list_in_force(one)]
        book.advance(side, Event.CONSENT)
        for one in ended:
            book.register.retire(*list_sources(one.change))
        sources = [source for one in ended if one in current for source in list_sources(one.change)]
        self._end_trade(side, before, (*sources, *(one.consent for one in ended if one.consent), *stated))
        self._release(released)

    def _release(self, requests: Sequence[Request]) -> None:
        """Make an open side of each firm's statements, with the acceptances that they have."""
        book, sides = self.book, dict[Role, TradeSide]()
        for request in requests:
            messages = drop_ended_citations(book, drop_ended_references(book, self._admit(request.change)))
            change = replace(request.change, messages=tuple(one.message for one in messages))
            first = next(one for one in messages if isinstance(one.message, StatementMessage))
            if change.by not in sides and isinstance(first.message, StatementMessage):
                named = book.register.list_in_force(change.by, first.message.replaces or "")
                found = next(filter(None, (book.find(one.half) for one in named)), None)
                sides[change.by] = found or book.open_side(first, first.message.terms)
                sides[change.by].is_orphaned = True  # it was answered as a request
            self._apply_to(sides[change.by], change)
            note_copied(book, self.context, sides[change.by])
            self._add_acceptance(sides[change.by], request)
            if request.consent and (record := book.register.find(*_identify(request.consent))):
                book.register.store(replace(record, half=sides[change.by].id))


def _mark_cancellations(requests: Sequence[Request], applied: Sequence[TradeSide]) -> list[Request]:
    """Mark the requests that cancel the trade. Only a firm whose draft leaves it no statement has any.

    The cancellation of its only confirmation, of 700, cancels the trade. Once a confirmation of 800 follows
    in the draft, the two are an amendment.
    """
    emptied = {one.role for one in applied if not one.headers}
    last = {one.change.by: one for one in requests}

    def cancels(one: Request) -> bool:
        return one.change.by in emptied and (one.change.cancels or one is last[one.change.by])

    return [replace(one, change=replace(one.change, cancels=cancels(one))) for one in requests]


def _identify(source: Source) -> tuple[Role, str, Kind]:
    return source.author, source.reference, source.kind
