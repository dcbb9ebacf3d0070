"""Turn released outcomes into answers, drop copies and instructions, each of which can fail separately."""

import sqlite3
from collections.abc import Sequence
from functools import partial
from typing import NamedTuple

from canonical.answer import Answer, Finality, answers
from canonical.contracts.facade import Alone, WholeView
from canonical.contracts.state import Working
from canonical.finality import with_finality
from canonical.message import Role
from canonical.result import AnyOutcome, Result, TradeStatus
from canonical.withheld_amounts import find_withheld
from node.consortium.encryption.cipher import DaySecret
from node.consortium.network_state.state import NetworkState
from node.core.store import instruction_table
from node.core.store.internal_errors import raise_error_alarm
from node.core.store.set_aside import WorkItem, WorkKind
from node.pipeline.contracts.advice import find_adviser
from node.pipeline.contracts.conflict_answers import correct_answer, correct_readdressed
from node.pipeline.contracts.late_outcomes import find_latest_final, trim_superseded
from node.pipeline.contracts.lone_amounts import compare_lone_amounts
from node.pipeline.contracts.open_change import with_open_change
from node.pipeline.contracts.records import MatchStateCache
from node.pipeline.contracts.resend_answer import build_resend_answer
from node.pipeline.history.generations import find_uti_scope
from node.pipeline.history.partial_messages import find_partial_messages
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.outbound.explanations import drop_broken_diagnosis
from node.pipeline.outbound.retryable import queue_third_party_copies
from node.pipeline.settlement.dispatch.instructor import SettlementInstructor


class _Recipient(NamedTuple):
    """One party to a relationship. secret: the day secret of the answered message."""

    role: Role
    lei: str
    secret: DaySecret


class OutcomeReporter:
    """Queues the answers, drop copies and instructions for outcomes at provider `sp`. Single-threaded."""

    def __init__(
        self,
        sp: str,
        network_state: NetworkState,
        deliveries: DeliveryRouter,
        records: MatchStateCache,
        instructing: SettlementInstructor,
    ) -> None:
        self._sp = sp
        self._network_state = network_state
        self._deliveries = deliveries
        self._records = records
        self._instructing = instructing

    def queue(
        self,
        connection: sqlite3.Connection,
        secret: DaySecret,
        outcomes: Sequence[AnyOutcome],
        finality: Finality,
        *,
        is_new: bool = False,
    ) -> None:
        """Queue both parties' deliveries for outcomes. is_new: just matched, and possibly a resend."""
        alone = Alone(Working(WholeView(partial(self._records.get_stored, connection)))) if outcomes else None
        for result in (one for one in outcomes if isinstance(one, Result)):  # before any is instructed
            parties, is_agreed = (result.broker, result.investor), result.status is TradeStatus.MATCH_AGREED
            instruction_table.clear_exposures(connection, parties, result.trade, is_agreed=is_agreed)
        for stored in outcomes:
            assert alone is not None, "there are outcomes"
            outcome = drop_broken_diagnosis(stored, partial(raise_error_alarm, connection))
            for to in _recipients(secret):
                if self._deliveries.serves(to.lei) and (isinstance(outcome, Result) or outcome.to is to.role):
                    answer = partial(self._answer, connection, alone, outcome, to, finality, is_new=is_new)
                    self._deliveries.attempt(connection, partial(_answer_item, outcome, to, finality), answer)
                # Trades agreed before this SP served the institution were passed on by other SPs.
                is_final = isinstance(outcome, Result) and finality is Finality.FINAL
                if is_final and self._network_state.delegation(to.lei, self._sp, outcome.position):
                    assert isinstance(outcome, Result), "it is final"
                    queue_third_party_copies(connection, self._deliveries, to.lei, outcome)
                    self._instructing.instruct_result(connection, to.lei, outcome)
                elif is_final and isinstance(outcome, Result):
                    self._instructing.note_manual_funds(connection, to.lei, outcome)

    def retry(
        self, connection: sqlite3.Connection, item: WorkItem, secret: DaySecret, stored: AnyOutcome, now: str
    ) -> None:
        """Queue what is still true of an outcome that was set aside. now: its finality in the store."""
        view, on_error = partial(self._records.get, connection), partial(raise_error_alarm, connection)
        if item.kind is WorkKind.THIRD_PARTY:
            assert isinstance(stored, Result), "third parties are told of results alone"
            result = drop_broken_diagnosis(find_latest_final(connection, view, stored), on_error)
            queue_third_party_copies(connection, self._deliveries, item.institution, result)
            return
        finality = Finality(item.detail)
        if isinstance(stored, Result) and finality is not Finality.WITHDRAWN and now != finality:
            return  # it has been confirmed or withdrawn since, with an answer of its own
        outcome = stored if finality is Finality.WITHDRAWN else trim_superseded(connection, view, stored)
        if outcome is not None:
            to = next(one for one in _recipients(secret) if one.lei == item.institution)
            outcome, alone = drop_broken_diagnosis(outcome, on_error), Alone(Working(view))
            answer = partial(self._answer, connection, alone, outcome, to, finality, is_new=True)
            self._deliveries.attempt(connection, lambda: item, answer)

    def _answer(
        self,
        connection: sqlite3.Connection,
        alone: Alone,
        outcome: AnyOutcome,
        to: _Recipient,
        finality: Finality,
        *,
        is_new: bool,
    ) -> None:
        view, network = partial(self._records.get, connection), self._network_state.id.hex()
        again = build_resend_answer(connection, view, outcome, network) if is_new else None
        outcome, waited = with_open_change(view, outcome), partial(find_withheld, view)
        parts = find_partial_messages(connection, outcome, to.role) if isinstance(outcome, Result) else {}
        plain = answers(outcome, to.role, parts, find_uti_scope(connection, network, outcome))
        correct = partial(correct_answer, connection, self._instructing.conflicts, outcome)
        correct_earlier = partial(correct_readdressed, connection, self._instructing.conflicts, outcome)
        again = again and correct(again)
        for answer in _with_advice(connection, alone, outcome, to.role, plain):
            compared = compare_lone_amounts(connection, self._network_state, outcome, correct(answer))
            own = with_finality(compared, finality)
            self._deliveries.queue_answer(
                connection, to.lei, own, to.secret.day, again, waited, correct=correct_earlier
            )


def _recipients(secret: DaySecret) -> tuple[_Recipient, _Recipient]:
    return _Recipient(Role.BROKER, secret.broker, secret), _Recipient(Role.INVESTOR, secret.investor, secret)


def _answer_item(outcome: AnyOutcome, to: _Recipient, finality: Finality) -> WorkItem:
    trade, source = (outcome.trade, "") if isinstance(outcome, Result) else ("", outcome.sources[0].raw)
    about = f"about trade {trade}" if trade else f"to position:{outcome.position}"
    return WorkItem(
        WorkKind.ANSWER,
        key=f"{outcome.id}/{to.lei}/{finality}",
        subject=f"writing the {to.role}'s answer {about}",
        institution=to.lei,
        trade=trade,
        source=source,
        position=outcome.position,
        detail=finality,
    )


def _with_advice(
    connection: sqlite3.Connection, alone: Alone, outcome: AnyOutcome, role: Role, plain: Sequence[Answer]
) -> Sequence[Answer]:
    """Add to answers which trade was probably meant, or what to send instead, unless that fails."""
    try:
        advise = find_adviser(connection, alone, outcome, role)
        return [advise(answer) for answer in plain] if advise else plain
    except Exception as error:  # noqa: BLE001 - an alarm is raised
        subject = f"adding advice to the answer to position:{outcome.position}"
        raise_error_alarm(connection, subject, "The answer was sent without the advice", error)
        return plain
