"""Dry-run the matching on messages, to predict a trade's result without storing anything."""

from collections.abc import Sequence
from enum import StrEnum
from typing import NamedTuple

from canonical.agreed.record import AgreedTrade
from canonical.base import Canonical
from canonical.contracts.facade import Change, Half, half_key
from canonical.contracts.state import Entry
from canonical.message import ChangeResponse, Message
from canonical.result import Rejection, Result, TradeStatus, parting
from canonical.submission import Submission
from node.consortium.network_state.ledger_time import read_ledger_time, to_local_time
from node.core.store.archive_table import count_entries
from node.pipeline.contracts.versions import VersionSelector, installed_contracts
from node.reporting.inspection.store_reader import StoreReader

_NOWHERE = "0" * 64


class PredictedResult(StrEnum):
    """The predicted matching result of messages that have not been sent."""

    AGREES = "agrees"
    FITS = "fits"  # nothing differs, and a message is still missing
    DIFFERS = "differs"
    REFUSED = "refused"


class MatchSimulation(NamedTuple):
    """The result of a matching dry run. foreseen: None if it cannot be predicted.

    halves: the trade sides that would hold the messages. agrees: at least one trade becomes agreed.
    change: the request that would wait for the counterparty's consent. is_break: the trade ends up as one.
    """

    foreseen: PredictedResult | None
    halves: tuple[Half, ...] = ()
    agrees: bool = False
    change: Change | None = None
    agreed: AgreedTrade | None = None
    is_break: bool = False


def predict_result(
    view: StoreReader, institution: str, trade: str, said: Sequence[tuple[Message, ...]]
) -> PredictedResult | None:
    """Predict a trade's result if an institution sent these submissions; None if unknown."""
    return simulate(view, institution, said).foreseen if view.record(half_key(trade), Half) else None


def simulate(
    view: StoreReader, institution: str, said: Sequence[tuple[Message, ...]], *, reply: Message | None = None
) -> MatchSimulation:
    """Run matching on one relationship's submissions, in order, without storing anything.

    reply: the counterparty's message after them.
    """
    first, position = said[0][0], count_entries(view.connection)
    sides = (first.broker.lei or "", first.investor.lei or "")
    contract = VersionSelector(view.register.contracts, installed_contracts()).at(position)
    if contract is None or view.register.agreed.missing(*sides):
        return MatchSimulation(None)
    rules = view.register.rules_versions(*sides, position)
    time = to_local_time(read_ledger_time(view.connection), view.network.time_zone)
    changed, last, agrees = dict[str, Canonical | None](), PredictedResult.DIFFERS, False

    def state(key: str) -> Canonical | None:
        return changed[key] if key in changed else view.state(key)

    agreed: AgreedTrade | None = None
    is_break = False
    turns = [(institution, messages) for messages in said]
    turns += [(lei, (reply,)) for lei in sides if reply is not None and lei != institution]
    for place, (sender, messages) in enumerate(turns, position):
        submission = Submission(sender=sender, source=_NOWHERE, messages=messages)
        now = view.register.now
        entry = Entry(
            place, submission, time, now.calendars, markets=now.markets, securities=now.security_terms
        )
        decision = contract.apply(state, entry, rules, contract.id)
        for outcome in decision.outcomes:
            if isinstance(outcome, Rejection):
                return MatchSimulation(PredictedResult.REFUSED)
            if isinstance(outcome, Result):
                last, agreed = _classify_result(outcome), outcome.agreed
                is_break = outcome.status in (TradeStatus.MISMATCHED, TradeStatus.DISQUALIFIED)
                agrees |= last is PredictedResult.AGREES
        changed |= decision.changes
    halves = (one for one in changed.values() if isinstance(one, Half))
    change = next((one for one in changed.values() if isinstance(one, Change)), None)
    return MatchSimulation(
        last, tuple(half for half in halves if _holds_simulated(half)), agrees, change, agreed, is_break
    )


def simulate_with_consent(
    view: StoreReader, institution: str, said: Sequence[tuple[Message, ...]]
) -> MatchSimulation:
    """Dry-run a request to change an agreed trade, followed by the counterparty's consent."""
    first = said[0][0]
    consent = ChangeResponse(
        reference=first.reference,
        broker=first.broker,
        investor=first.investor,
        answers=first.reference,
        agreed=True,
    )
    return simulate(view, institution, said, reply=consent)


def _holds_simulated(half: Half) -> bool:
    sources = (*(one.source for one in half.statements), *(one.source for one in half.words))
    return any(source.raw == _NOWHERE for source in sources)


def _classify_result(result: Result) -> PredictedResult:
    if result.status is TradeStatus.MATCH_AGREED or result.waiting is not None:
        return PredictedResult.AGREES
    differences = (*result.block.differences, *(each for fund in result.funds for each in fund.differences))
    is_whole = result.status is TradeStatus.PENDING and not parting(differences)
    return PredictedResult.FITS if is_whole else PredictedResult.DIFFERS
