"""Collect what a dry run does, and select what one firm may see."""

import hashlib
import sqlite3
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from functools import cache
from itertools import chain

from canonical.amounts import difference
from canonical.guest_ids import is_guest_id
from canonical.message import Role
from canonical.release.finding import LATE_RELEASE, Finding
from canonical.result import AnyOutcome, Rejection, Result, TradeStatus
from canonical.settlement.identifiers import cancellation_reference
from canonical.settlement.instruction import SettlementInstruction
from canonical.settlement.lifecycle import State
from canonical.settlement.next_step import Standing
from canonical.submission import Submission
from node.consortium.network.network_file import Network
from node.core.store.store import fetch_all
from node.pipeline.clients.client import Client
from node.pipeline.clients.rejection_log import load_problems
from node.pipeline.history.agreed_trades import load_agreed, load_last_revision, states_agreement
from node.pipeline.history.trade_results import is_reply_only
from node.pipeline.history.waiting_messages import list_in_arrival
from node.pipeline.preview.guest_deliveries import list_guest_deliveries
from node.pipeline.preview.models import (
    ActionPreview,
    Condition,
    PreviewedAgreement,
    PreviewedInstruction,
    PreviewedMessage,
    add_by_currency,
)
from node.pipeline.settlement.checks.late_releases import LateCause
from node.pipeline.settlement.records.dispatch_record import MESSAGES, DispatchRecord
from node.pipeline.settlement.records.final_results import last_final_result
from node.pipeline.settlement.records.holds import find_hold
from node.pipeline.settlement.records.records import InstructionRecord, find_instruction, load_instructions
from node.pipeline.settlement.status.fund_status import build_fund_status, describe_finding
from node.pipeline.settlement.status.remainders import list_remainders
from node.pipeline.trade_notes.clearance import list_open_requests
from node.pipeline.trade_view.dry_run import classify_result

OwnDetailsCheck = Callable[[sqlite3.Connection, InstructionRecord], list[Finding]]
_GENERATED = {"reference", "cancels", "releases", "uti", "common"}
_DUE = "SELECT reference, institution FROM due_message"


class EffectLog:
    """The effects of a dry run since this log was opened.

    results: the last of each trade. dispatches: the last record of each message to a custodian.
    condition: that of the effects noted from now on. arrivals: the numbers of the new ones.
    assumed: the ISINs of the trades with an assumed consent. The real one may bring details that end a hold.
    """

    def __init__(self, connection: sqlite3.Connection, check: OwnDetailsCheck) -> None:
        self._check = check
        self.condition: Condition = "none"
        self.arrivals = list[int]()
        self._submitted = dict[tuple[str, str], PreviewedMessage]()
        self.assumed = set[str | None]()
        self.disclosed_to = set[str]()
        self.results = dict[str, Result]()
        self.dispatches = dict[str, tuple[Condition, DispatchRecord]]()
        self._connection = connection
        self._sources = dict[str, str]()  # of the first submission that touched each trade
        self._agreements = dict[str, tuple[Condition, Result]]()
        self._due = set(fetch_all(connection, _DUE))
        [(self._last_rejection,)] = fetch_all(connection, "SELECT COALESCE(MAX(rowid), 0) FROM refused")

    def note_submission(self, submission: Submission, outcomes: Collection[AnyOutcome]) -> None:
        """Note a submission with what the matching has made of it."""
        problems = tuple(each for one in outcomes if isinstance(one, Rejection) for each in one.problems)
        nets = (fund.net for one in submission.messages for fund in getattr(one, "funds", ()))
        results = [one for one in outcomes if isinstance(one, Result)]
        message = PreviewedMessage(
            state="rejected" if problems else "submitted",
            reference=submission.messages[0].reference,
            amounts=add_by_currency((one.currency, one.amount) for one in nets),
            problems=problems,
            predicted=classify_result(results[-1]) if results else None,
        )
        self._submitted[submission.sender, submission.source] = message
        for one in results:
            if not is_reply_only(one):
                self._sources.setdefault(one.trade, submission.source)
                self.results[one.trade] = one
                if states_agreement(one) or one.status is TradeStatus.CANCEL_AGREED:
                    self._agreements[one.trade] = self.condition, one

    def note_dispatch(self, record: DispatchRecord) -> None:
        """Note the decision to send or hold a message."""
        if record.function in MESSAGES and not record.is_past:
            self.dispatches[record.reference] = self.condition, record

    def describe(
        self,
        lei: str,
        owner: str,
        clients: Mapping[str, Client],
        actions: Sequence[Collection[str]],
        network: Network,
    ) -> list[ActionPreview]:
        """Return a firm's own messages and instructions, and what it agrees, divided among its actions.

        owner: of the instructions: the firm, or its sponsor. clients: theirs. actions: each one's trade id
        and message sources. The first also gets the effects on all other trades.
        """
        owners = {key: number for number, keys in enumerate(actions) for key in keys}
        owners = {trade: owners.get(source, 0) for trade, source in self._sources.items()} | owners
        found = [dict[str, list[object]]() for _ in actions]
        for field, effects in (
            ("messages", self._list_messages(lei, clients)),
            ("trades", self._list_trades(lei, network, is_guest=is_guest_id(owner))),
            ("instructions", self._list_settled(owner)),
            ("instructions", self._list_instructions(owner, clients)),
        ):
            for key, effect in effects:
                found[owners.get(key, 0)].setdefault(field, []).append(effect)
        late = [dict[str, str]() for _ in actions]
        for trade, reference in self._list_late(owner):
            late[owners.get(trade, 0)][trade] = reference
        return [
            ActionPreview.model_validate({**one, "late_trades": trades or None})
            for one, trades in zip(found, late, strict=True)
        ]

    def _list_late(self, lei: str) -> Iterator[tuple[str, str]]:
        """Yield id and reference of each trade that the run holds as late, and that a review can release."""
        connection = self._connection
        held = (
            one for _, one in self.dispatches.values() if one.row.institution == lei and not one.addressees
        )
        records = filter(None, (find_instruction(connection, one.reference) for one in held))
        for trade in dict.fromkeys(one.trade for one in records):
            for asked in list_open_requests(connection, lei, trade=trade):
                is_late = asked.question == LATE_RELEASE and asked.subject != LateCause.REBOOKED
                if is_late and (result := last_final_result(connection, trade)):
                    sources = (*result.block.sources, *(one for fund in result.funds for one in fund.sources))
                    yield trade, next((one.reference for one in sources if one.author is asked.role), trade)

    def _list_messages(self, lei: str, clients: Collection[str]) -> Iterator[tuple[str, PreviewedMessage]]:
        yield from ((source, one) for (sender, source), one in self._submitted.items() if sender == lei)
        query = "SELECT client, source, reference, problems, codes FROM refused WHERE rowid > ?"
        for client, source, reference, *texts in fetch_all(self._connection, query, self._last_rejection):
            if client in clients and (lei, source) not in self._submitted:
                yield (
                    source,
                    PreviewedMessage(state="rejected", reference=reference, problems=load_problems(*texts)),
                )
        for one in (each for raw in self.arrivals for each in list_in_arrival(self._connection, raw)):
            if one.institution == lei:
                codes = tuple(each.code for each in one.codes)
                yield "", PreviewedMessage(state="waiting", reference=one.outline.reference, codes=codes)

    def _list_trades(
        self, lei: str, network: Network, *, is_guest: bool
    ) -> Iterator[tuple[str, PreviewedAgreement]]:
        for after, result in self._agreements.values():
            role = {result.broker: Role.BROKER, result.investor: Role.INVESTOR}.get(lei)
            if role and (agreed := load_last_revision(self._connection, result.trade, result.position)):
                sources = (*result.block.sources, *(one for part in agreed.parts for one in part.sources))
                deliveries = list_guest_deliveries(self._connection, lei, result, network) if is_guest else ()
                yield (
                    result.trade,
                    PreviewedAgreement(
                        status="cancelled" if result.status is TradeStatus.CANCEL_AGREED else "agreed",
                        after=after,
                        deliveries=tuple(deliveries) or None,
                        reference=next((one.reference for one in sources if one.author is role), ""),
                        amounts=add_by_currency(
                            (fund.net.currency, fund.net.amount) for fund in agreed.funds
                        ),
                    ),
                )

    def _list_settled(self, lei: str) -> Iterator[tuple[str, PreviewedInstruction]]:
        """Yield what has settled of the funds that are cancelled or amended, and what stays uninstructed."""
        for trade, (after, result) in self._agreements.items():
            funds = load_instructions(self._connection, lei, trade).values()
            for one in chain.from_iterable(funds):
                if one.progress.has_moved and (one.is_cancel_requested or one.standing is Standing.KEPT):
                    moved: Mapping[str, object] = (
                        {"reasons": build_fund_status(self._connection, [one]).why}
                        if one.progress.discrepancies  # such a confirmation is not counted
                        else {"quantity": one.progress.settled, "amount": one.progress.settled_amount}
                    )
                    yield trade, _describe(one.instruction, step="settled", after="none", **moved)
            for rest in list_remainders(funds, load_agreed(self._connection, result)):
                if not rest.is_excess:
                    terms = rest._asdict()
                    yield trade, _describe(terms.pop("settled"), step="uninstructed", after=after, **terms)

    def _list_instructions(
        self, lei: str, clients: Mapping[str, Client]
    ) -> Iterator[tuple[str, PreviewedInstruction]]:
        connection, hash_route = self._connection, cache(hash_custodian)
        for after, record in self.dispatches.values():
            stored = find_instruction(connection, record.reference) if record.row.institution == lei else None
            if stored is None:
                continue
            if record.addressees:
                names = [f"{one.bic} ({one.client})" if one.bic else one.client for one in record.addressees]
                route = "".join(hash_route(clients[one.client]) for one in record.addressees)
                paid = difference(stored.progress.settled_amount, stored.progress.difference)
                sent = _describe(
                    stored.instruction,
                    route,
                    step=record.function,
                    after=after,
                    custodians=names,
                    quantity=difference(stored.instruction.quantity, stored.progress.settled),
                    amount=difference(stored.instruction.net.amount, paid),
                )
                yield stored.trade, sent
            elif stored.progress.state is State.HELD or find_hold(connection, record.reference):
                reasons = build_fund_status(connection, [stored]).why
                is_certain = after == "none" or stored.instruction.terms.instrument.isin not in self.assumed
                if not is_certain and (own := self._check(connection, stored)):  # no consent ends these
                    is_certain, reasons = True, tuple(describe_finding(one)[0] for one in own)
                step = "held" if is_certain else "possible"
                yield stored.trade, _describe(stored.instruction, step=step, after=after, reasons=reasons)
        for reference, owner in sorted(set(fetch_all(connection, _DUE)) - self._due):
            if owner == lei and (stored := find_instruction(connection, reference)):
                cancels = reference == cancellation_reference(stored.instruction.reference)
                due = _describe(
                    stored.instruction, step="other_provider", after="none", is_cancellation=cancels
                )
                yield stored.trade, due


def hash_custodian(client: Client) -> str:
    """Hash the set-up that decides how an instruction is written and where it is delivered."""
    parts = (client.settings, *client.instructions)
    return hashlib.sha256("".join(one.model_dump_json() for one in parts).encode()).hexdigest()


def _describe(one: SettlementInstruction, route: str = "", /, **decision: object) -> PreviewedInstruction:
    terms = {
        "fund": one.account.code,
        "account": one.own_account,
        "place": one.place,
        "counterparty_agent": one.other and (one.other.agent or one.other.participant),
        "counterparty_account": one.other and one.other.account,
        "movement": one.movement.value,
        "isin": one.terms.instrument.isin or "",
        "quantity": one.quantity,
        "amount": one.net.amount,
        "currency": one.net.currency,
        "settlement_date": one.terms.settlement_date,
        "digest": hashlib.sha256((one.model_dump_json(exclude=_GENERATED) + route).encode()).hexdigest()[:16],
    }
    return PreviewedInstruction.model_validate(terms | decision)
