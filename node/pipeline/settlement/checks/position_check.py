"""Apply the position rule (canonical.settlement.position) to a new instruction.

Each instruction's exposure is stored with it. A result or a new standing clears that, and it is assessed
again when another instruction enters the position. So a check reads only the instructions that may hold it.

An agreed amendment that keeps position, funds and quantities, such as a new commission, holds no other trade:
its old and new instruction move the same securities, and only one can settle. From matching/8 on, while such
an amendment awaits consent, it holds no trade that is proved distinct and has other quantities. A trade with
an equal block or fund quantity may be the same correction booked as new, and waits. Every trade waits if a
firm asks to cancel, reduce or reallocate, or with `ask_about_further_trades`.
"""

import sqlite3
import sys
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import cache, partial
from itertools import chain

from canonical.contracts.facade import (
    CONSENT_KINDS,
    COUNTERPARTY,
    Change,
    Feature,
    Half,
    account_key,
    change_key,
    half_key,
    has_feature,
    link_in,
    links_of,
    message_of,
    read_drafts,
)
from canonical.identifiers import Link
from canonical.journal.rebookings import collect_allocated_rebookings
from canonical.message import Cancellation, Kind, Role
from canonical.release.finding import (
    CHANGING,
    DUPLICATE,
    OWN_REQUEST,
    UNCANCELLED,
    Finding,
    Supplier,
    build_finding,
)
from canonical.result import Result
from canonical.settlement.instruction import SettlementInstruction
from canonical.settlement.next_step import Standing
from canonical.settlement.position import (
    Exposure,
    Proof,
    assess,
    build_proof,
    find_unproved_side,
    keeps_positions,
    shares_quantity,
    would_keep_positions,
)
from canonical.source import Source
from canonical.trade_ids import plain_id
from node.consortium.network_state.state import NetworkState
from node.core.store import decrypted_table, instruction_table, journal_table, outcome_table
from node.core.store.position_reader import (
    PositionReader,
    PositionRow,
    find_cancelled_quantity,
    list_exposures,
    list_outdated,
    list_uncancelled,
)
from node.pipeline.history.agreed_trades import load_agreed, load_last_revision
from node.pipeline.history.by_reference import pair_key
from node.pipeline.history.trade_names import list_agreed_sources, name_trade
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.settlement.checks.contested_trades import iter_contested
from node.pipeline.settlement.checks.facts import FactLoader
from node.pipeline.settlement.checks.order_budget import iter_beyond_order
from node.pipeline.settlement.checks.rebookings import Figures, RebookingFinder, list_figures
from node.pipeline.settlement.checks.trade_side import SideFacts
from node.pipeline.settlement.records.final_results import (
    awaits_trust_bank,
    find_merged_result,
    find_other_id,
    is_agreed,
    last_final_result,
)
from node.pipeline.settlement.records.holds import find_hold
from node.pipeline.settlement.records.manual_funds import list_manual_funds
from node.pipeline.settlement.records.records import load_instructions
from node.pipeline.trade_notes.clearance import (
    find_cleared_position,
    request_clearance,
    start_request,
)


class PositionCheck:
    """Checks new instructions against the others in their positions. Writer thread only."""

    def __init__(self, network_state: NetworkState, deliveries: DeliveryRouter, facts: FactLoader) -> None:
        self._facts = facts
        self._network_state = network_state
        self._deliveries = deliveries
        # Of the last result, by name. Custodians confirm cancellations fund by fund, each with a check.
        self._funds: tuple[str, list[str]] = ("", [])
        self._figures: tuple[str, Figures] = ("", set())

    def check(self, side: SideFacts, new: SettlementInstruction, *, asks_always: bool) -> list[Finding]:
        """List why an instruction must wait, if it must. asks_always: the firm accepts no proof.

        A trade with an open request waits, because its instruction could settle before it is cancelled. For
        example, a replacement becomes due while the broker asks to bust the trade. It leaves only if the
        manager rejects that.
        """
        connection, result, verdicts = side.connection, side.result, side.position_findings
        if isinstance(change := self._deliveries.find_record(connection, change_key(result.trade)), Change):
            if (answerer := self._find_answerer(connection, result.trade)) is Supplier.BOTH:
                return [build_finding(OWN_REQUEST, answerer, text="both_requested")]
            return [build_finding(OWN_REQUEST, answerer, firm=change.by.value)]
        if not side.is_first and (source := self._find_unconfirmed_decrease(connection, result, new)):
            return [self._describe_wait(connection, new, source)]
        if asks_always not in verdicts:
            verdicts[asks_always] = self._check_trade(connection, result, new, asks_always=asks_always)
        return verdicts[asks_always]

    def _check_trade(
        self, connection: sqlite3.Connection, result: Result, new: SettlementInstruction, *, asks_always: bool
    ) -> list[Finding]:
        """List the first reason why another trade holds this one, if any.

        The whole trade is compared, because as a correction it may move quantity between funds.
        asks_always: the firm accepts no proof, and is asked about every further trade in a position.
        """
        funds = self._list_funds(result)
        others = PositionReader(connection, new.reference, funds)
        manual = self._list_manual(connection, others.key, result.trade, funds)
        read_proof = cache(partial(self._read_proof, connection, result.trade))
        load_figures = partial(self._load_figures, connection, result)
        rebooked = RebookingFinder(connection, result.trade, new, load_figures, lambda: read_proof().orders)
        # A trade that is alone in its position, and rebooks nothing, cannot double another.
        if others.is_empty() and not manual and not rebooked.has_candidates():
            return []

        proof = read_proof()

        @cache
        def can_pass(trade: str) -> bool:
            # A firm that accepts no proof is asked once the other trade stands, so the new one waits.
            return not asks_always and self._is_unrelated_correction(connection, trade, result, proof)

        # The trade may replace one that is changing, and both could settle. No proof alone rules that out.
        if finding := self._find_change(
            connection, result, new, others, rebooked, proof.orders, can_pass=can_pass
        ):
            return [finding]
        # The same holds if the firm has instructed the changing trade by other means.
        manual = [one for one in manual if one.exposure != Exposure.CHANGING or not can_pass(one.trade)]
        for other in manual:
            if other.exposure == Exposure.CHANGING:
                return [self._describe_wait(connection, new, other)]

        # The other trades stand. This one may duplicate any that it is not proved distinct from, until the
        # party that could have proved it says otherwise.
        always_asked = new.role if asks_always else None
        unproved = (
            (role, other)
            for role, other in _list_unproved(others, manual, proof, always_asked)
            if role is always_asked or not _is_proved_by_old_allocation(connection, result, proof, other)
        )
        # No proof counts beside a trade that a firm has tried in vain to cancel: this may be its rebooking.
        contested = iter_contested(connection, self._network_state, result, new, funds)
        beyond = iter_beyond_order(connection, result, new.role, others, proof.orders)
        for role, other in chain(unproved, contested, beyond):
            if finding := self._ask_about(connection, result, new, role, other):
                return [finding]
        return []

    def _list_funds(self, result: Result) -> list[str]:
        if self._funds[0] != (name := f"{result.trade} {result.id}"):
            keys = [account_key(one.account) for one in result.funds if one.status.is_matched]
            self._funds = name, keys
        return self._funds[1]

    def _load_figures(self, connection: sqlite3.Connection, result: Result) -> Figures:
        if self._figures[0] != (name := f"{result.trade} {result.id}"):
            self._figures = name, list_figures(load_agreed(connection, result))
        return self._figures[1]

    def _find_change(
        self,
        connection: sqlite3.Connection,
        result: Result,
        new: SettlementInstruction,
        others: PositionReader,
        rebooked: RebookingFinder,
        orders: str,
        *,
        can_pass: Callable[[str], bool],
    ) -> Finding | None:
        """Return the wait for another trade's instruction. If it is kept for good, ask the firm.

        The new trade may replace the other, and both could settle. For example, a trade is cancelled and
        rebooked at another price. The rebooking leaves once the custodian confirms the cancellation.
        can_pass: tells whether another trade's pending change is no reason to wait.
        """
        lei, cleared, passed = new.owner.lei or "", list[str](), set[str]()
        for trade in sorted(others.list_unassessed() | rebooked.list_unassessed()):
            self._assess(connection, lei, trade)
        while last := (
            others.find_related(Exposure.CHANGING, orders, cleared, passed) or rebooked.find_rebooked(cleared)
        ):
            if self._assess(connection, lei, last.trade)[last.reference] is Exposure.CHANGING:
                # The other trade's current instructions count as standing. Its outdated ones come up again.
                if can_pass(last.trade) and (
                    current := self._list_current(connection, lei, last.trade) - passed
                ):
                    passed |= current
                    continue
                if last.standing != Standing.KEPT:
                    return self._describe_wait(connection, new, last)
                if finding := self._ask_about(connection, result, new, new.role, last):
                    return finding
                cleared.append(last.trade)
        return None

    def _is_unrelated_correction(
        self, connection: sqlite3.Connection, trade: str, result: Result, proof: Proof
    ) -> bool:
        """Return whether a trade only awaits consent to a correction that a new trade cannot be a part of.

        For example, a new commission for 1,000 shares is unanswered, and the funds buy 500 in another order.
        result, proof: the new trade's.
        """
        last = last_final_result(connection, trade)
        # All pending changes must be known. Only drafts list them, and only a final result fixes them.
        if last is None or not has_feature(last.contract, Feature.DRAFTS):
            return False
        drafts = read_drafts(partial(self._deliveries.find_record, connection), trade)
        old, new = load_last_revision(connection, trade, sys.maxsize), load_agreed(connection, result)
        # It is changing for another reason, such as an agreed cancellation, or there is nothing to compare.
        if not drafts or old is None or new is None:
            return False
        # Either firm's draft may be accepted, and the new trade may rebook any quantity that it frees.
        if not all(would_keep_positions(old, one.messages) for one in drafts):
            return False
        # The firms may have booked the correction as a new trade, even under another order number.
        if shares_quantity(old, new):
            return False
        # It needs the same proof as beside a trade that stands.
        return find_unproved_side(proof, self._read_proof(connection, trade)) is None

    def _list_current(self, connection: sqlite3.Connection, lei: str, trade: str) -> set[str]:
        """Return the references of the last instructions of a trade's agreed funds, unless outdated."""
        _, funds = self._read_trade(connection, trade)
        latest = _find_latest(connection, lei, trade, list_exposures(connection, lei, trade))
        current = {reference for fund, reference in latest.items() if fund in (funds or ())}
        return current.difference(list_outdated(connection, lei, trade))

    def _find_unconfirmed_decrease(
        self, connection: sqlite3.Connection, result: Result, new: SettlementInstruction
    ) -> PositionRow | None:
        """If a fund gains, return an instruction of its trade that can settle more than its fund now has.

        The block must never be instructed for more than its quantity. For example, 600 and 400 become 400 and
        600. The second fund's 600 wait until the first fund's are cancelled, or 1,200 could settle.
        """
        side = (new.owner.lei or "", result.trade)
        if new.quantity > find_cancelled_quantity(connection, *side, account_key(new.account)):
            for row, quantity in list_uncancelled(connection, *side):
                fund = self._facts.find_fund(connection, result, row.account)
                if fund is None or fund.quantity < quantity:
                    return row
        return None

    def _list_manual(
        self, connection: sqlite3.Connection, key: str, own: str, accounts: Sequence[str]
    ) -> list[PositionRow]:
        """List the position's other trades that are instructed by other means. They have no reference."""
        read = (
            (one, shared, *self._read_trade(connection, one))
            for one, shared in list_manual_funds(connection, key, accounts).items()
            if one != own
        )
        return [
            PositionRow("", trade, "", "", *proof)
            for trade, shared, proof, funds in read
            if funds is None or not funds.isdisjoint(shared)
        ]

    def _assess(self, connection: sqlite3.Connection, lei: str, trade: str) -> dict[str, Exposure]:
        """Assess a trade's instructions, store what has changed, and return their exposures by reference."""
        proof, funds = self._read_trade(connection, trade)
        if proof.exposure is Exposure.CHANGING:
            proof = proof._replace(orders=read_agreed_orders(connection, trade))
        rows, found = list_exposures(connection, lei, trade), dict[str, Exposure]()
        latest = _find_latest(connection, lei, trade, rows)
        same = _list_same_quantity(connection, lei, trade)
        for one in rows:
            is_due = latest[one.account] == one.reference and (funds is None or one.account in funds)
            now = assess(Standing(one.standing), proof, is_due=is_due, is_same_quantity=one.reference in same)
            if now != (one.exposure, one.orders):
                instruction_table.set_exposure(connection, one.reference, *now)
            found[one.reference] = now.exposure
        return found

    def _read_trade(self, connection: sqlite3.Connection, trade: str) -> tuple[Proof, set[str] | None]:
        """Return a trade's proof, and the account keys of its agreed funds; None if they are not known."""
        result = last_final_result(connection, trade)
        if result is None:
            # Another provider has instructed it, and this node has no result of it. It counts as standing,
            # with the weakest proof, so that a further trade is asked about and does not wait for ever.
            if outcome_table.last_position(connection, trade) is None:
                return Proof(Exposure.AFFIRMED), None
            # Its latest result is not final, and may yet amend or cancel any fund.
            return Proof(Exposure.CHANGING), None
        # Until the trust bank has affirmed the revision, it is open which funds will be instructed.
        if awaits_trust_bank(result):
            return Proof(Exposure.CHANGING), None
        # A trade that is no longer agreed has no funds, nor has one that continues under its other side's id.
        other_id = find_other_id(connection, self._deliveries, trade)
        if not is_agreed(result) or find_merged_result(connection, result, other_id):
            return Proof(Exposure.CHANGING), set()

        funds = {account_key(one.account) for one in result.funds if one.status.is_matched}
        # With an open request the funds stay agreed, but a new trade may be the rebooking of this one.
        if self._deliveries.find_record(connection, change_key(trade)) is not None:
            return Proof(Exposure.CHANGING), funds
        return self._read_proof(connection, trade), funds

    def _read_proof(self, connection: sqlite3.Connection, trade: str) -> Proof:
        """Read the proof of a trade that stands, from the messages and order links of both its sides."""
        other_id = find_other_id(connection, self._deliveries, trade)
        names = [trade, other_id] if other_id else [trade]
        sources, links = list[Source](), list[Link]()
        for name in names:
            side = self._deliveries.find_record(connection, half_key(name))
            if isinstance(side, Half):
                sources += [statement.source for statement in side.statements]
                links += map(link_in, links_of(side))

        # A consent supersedes its author's allocation or notice, which still proves the trade distinct.
        # Without it, each amended trade would make the next one in its position a possible duplicate.
        consenting = {source.author for source in sources if source.kind in CONSENT_KINDS}
        if consenting:
            sources += [one for one in list_agreed_sources(connection, trade) if one.author in consenting]
        proof = build_proof(sources, links)
        if proof.exposure is not Exposure.NOTIFIED:
            return proof
        # A confirmation's cancellation may state the block that is left, which reports no execution.
        confirmed = {one.raw for one in sources if one.kind is Kind.CONFIRMATION}
        notices = (one for one in sources if one.kind is Kind.EXECUTION_NOTICE and one.raw not in confirmed)
        if all(self._cancels_confirmation(connection, one) for one in notices):
            return proof._replace(exposure=Exposure.ALLOCATED)
        return proof

    def _cancels_confirmation(self, connection: sqlite3.Connection, notice: Source) -> bool:
        """Return whether the broker's message with a notice is the cancellation of a confirmation."""
        view = partial(self._deliveries.find_record, connection)
        return any(
            message_of(view, pair_key(one), Role.BROKER, Kind.CONFIRMATION, one.cancels)
            for submission in decrypted_table.submissions_of(connection, notice.raw, distinct=True)
            for one in submission.messages
            if isinstance(one, Cancellation) and one.reference == notice.reference
        )

    def _ask_about(
        self,
        connection: sqlite3.Connection,
        result: Result,
        new: SettlementInstruction,
        role: Role,
        other: PositionRow,
    ) -> Finding | None:
        """Ask a party whether a trade is a further one, and return the finding; None if it has said so.

        A correction that is sent as new looks like a further trade, and only the firm knows which it is. For
        example, a second confirmation of one order is affirmed without a second allocation.
        role: the party to ask. other: an instruction of the trade that this one may duplicate.
        """
        # An answer is about two revisions, so that an amendment of either trade raises the question again.
        own_revision = _find_revision(connection, result)
        other_revision = _find_revision(connection, last_final_result(connection, other.trade))
        # The other instruction should be cancelled, but its custodian has kept it (`KEPT`). The question
        # names it, so that the question can end once that instruction does.
        is_kept = other.standing == Standing.KEPT and other.exposure == Exposure.CHANGING
        request = start_request(connection, result, new, role, DUPLICATE, str(own_revision))
        request = replace(request, kept=other.reference if is_kept else None)

        # An answer about this trade covers every revision of others up to the ledger position that it names.
        if find_cleared_position(connection, request) >= other_revision:
            return None
        # So does an answer about the other trade: the firm need not tell the same two apart twice.
        reverse = replace(request, trade=plain_id(other.trade), subject=str(other_revision))
        if find_cleared_position(connection, reverse) >= own_revision:
            return None

        question = replace(
            request,
            earlier=plain_id(other.trade),
            earlier_position=outcome_table.last_position(connection, other.trade),
            upto=max(own_revision, other_revision),
        )
        request_clearance(connection, question)
        return build_finding(
            DUPLICATE,
            Supplier(role.value),
            trade=other.trade,
            reference=other.reference,
            firm=role.value,
            name=name_trade(connection, other.trade, new.role),
        )

    def _describe_wait(
        self, connection: sqlite3.Connection, new: SettlementInstruction, other: PositionRow
    ) -> Finding:
        names = {"trade": other.trade, "reference": other.reference}
        if other.standing in (Standing.CANCELLING, Standing.KEPT):
            if (hold := find_hold(connection, other.reference)) is not None and hold.known_as:
                names |= {"text": "uncancelled_by_hand", "known_as": hold.known_as}
            return build_finding(UNCANCELLED, Supplier(new.role.value), **names)
        return build_finding(CHANGING, self._find_answerer(connection, other.trade), **names)

    def _find_answerer(self, connection: sqlite3.Connection, trade: str) -> Supplier:
        """Return who must answer a trade's request: either firm, if both or neither have one."""
        authors = [one.by for one in read_drafts(partial(self._deliveries.find_record, connection), trade)]
        return Supplier(COUNTERPARTY[authors[0]].value) if len(authors) == 1 else Supplier.BOTH


def _is_proved_by_old_allocation(
    connection: sqlite3.Connection, result: Result, proof: Proof, other: PositionRow
) -> bool:
    """Return whether two trades are distinct once a rebooking counts as allocated. proof: the result's.

    For example, a manager accepts a cancellation and affirms the rebooking, and then allocates a further
    block. From matching/9 on such a rebooking is seldom an amendment, which would have kept the allocation.
    """
    proofs = {result.trade: proof, other.trade: Proof(Exposure(other.exposure), other.orders)}
    affirmed = [trade for trade, one in proofs.items() if one.exposure is Exposure.AFFIRMED]
    if not affirmed or not has_feature(result.contract, Feature.EQUAL_BOOKS):
        return False
    old, new = load_last_revision(connection, other.trade, sys.maxsize), load_agreed(connection, result)
    # With a common quantity, either may still be the other's correction that was sent as new.
    if old is None or new is None or shares_quantity(old, new):
        return False
    deal = journal_table.name_deal(result.broker, result.investor, result.terms)
    for trade in collect_allocated_rebookings(journal_table.list_entries(connection, deal)) & {*affirmed}:
        proofs[trade] = proofs[trade]._replace(exposure=Exposure.ALLOCATED)
    return find_unproved_side(proofs[result.trade], proofs[other.trade]) is None


def _find_latest(
    connection: sqlite3.Connection, lei: str, trade: str, rows: Sequence[PositionRow]
) -> dict[str, str]:
    """Return the reference of each fund's instruction, which a withdrawn replacement may have given back."""
    latest = {one.account: one for one in rows}
    if len(latest) < len(rows) and any(one.standing == Standing.CANCELLED for one in latest.values()):
        funds = load_instructions(connection, lei, trade)
        return {key: records[-1].instruction.reference for key, records in funds.items()}
    return {key: one.reference for key, one in latest.items()}


def _find_revision(connection: sqlite3.Connection, result: Result | None) -> int:
    """Return the ledger position of a result's agreed record, or else of the result; 0 without a result."""
    if result is None:
        return 0
    agreed = load_agreed(connection, result)
    return agreed.position if agreed is not None else result.position


def _list_same_quantity(connection: sqlite3.Connection, lei: str, trade: str) -> set[str]:
    """Return the references of a side's outdated instructions whose trade has kept positions and quantities.

    Such an instruction holds up no other trade: it moves the same securities as its replacement, and only one
    of the two can settle. For example, an amendment has changed only the commission.
    """
    outdated = list_outdated(connection, lei, trade)
    if not outdated:
        return set()
    # Unless the trade is agreed and final, nobody knows which quantities will replace them.
    result = last_final_result(connection, trade)
    if result is None:
        return set()
    agreed = load_agreed(connection, result)
    if agreed is None:
        return set()

    # Each is compared by the revision from which it was written. Without that record nothing is proved.
    unchanged = set[int]()
    for position in set(outdated.values()):
        revision = load_last_revision(connection, trade, position)
        if revision is not None and keeps_positions(revision, agreed):
            unchanged.add(position)
    return {reference for reference, position in outdated.items() if position in unchanged}


def read_agreed_orders(connection: sqlite3.Connection, trade: str) -> str:
    """Read the orders from the messages of a trade's agreed results: a cancelled side has lost its links."""
    raws = dict.fromkeys(one.raw for one in list_agreed_sources(connection, trade))
    read = (one for raw in raws for one in decrypted_table.submissions_of(connection, raw, distinct=True))
    return build_proof((), (link for each in read for one in each.messages for link in one.links)).orders


def _list_unproved(
    others: PositionReader, manual: list[PositionRow], proof: Proof, always_asked: Role | None
) -> Iterator[tuple[Role, PositionRow]]:
    """Yield the standing trades to ask about, each as the party that must answer and an instruction.

    proof: the new trade's. manual: the trades that are instructed by other means. always_asked: the party
    that accepts no proof, if any. A trade is yielded twice if both parties must answer.
    """
    # A trade that is instructed by other means may be live at any time, so each is compared.
    for other in manual:
        for role in _list_answerers(proof, Proof(Exposure(other.exposure), other.orders), always_asked):
            yield role, other

    for exposure in (Exposure.AFFIRMED, Exposure.ALLOCATED, Exposure.NOTIFIED):
        # If their messages alone prove such trades distinct, it does not matter which orders they name.
        if not _list_answerers(proof, Proof(exposure), always_asked):
            continue
        for orders in others.list_orders(exposure):
            for role in _list_answerers(proof, Proof(exposure, orders), always_asked):
                # Only a trade that may be live or came first counts, or two new ones would hold each other.
                for other in others.iter_ahead(exposure, orders):
                    yield role, other


def _list_answerers(proof: Proof, other: Proof, always_asked: Role | None) -> list[Role]:
    """List the parties that must say that two trades are distinct: first the one whose proof is missing."""
    unproved = find_unproved_side(proof, other)
    roles = [] if unproved is None else [unproved]
    if always_asked is not None and always_asked is not unproved:
        roles.append(always_asked)
    return roles
