"""Attach a pending change request to results that are reported while it awaits the counterparty."""

from canonical.contracts.facade import Change, asked_for, change_key, read_drafts
from canonical.contracts.state import View
from canonical.result import AnyOutcome, Result, TradeStatus


def with_open_change(view: View, outcome: AnyOutcome) -> AnyOutcome:
    """Return a result with its trade's pending change request attached, if it lacks that.

    Otherwise the result would read as if the agreed trade were mismatched. A warning about another trade's
    cancellation is dropped once that is answered.
    """
    awaited = outcome.awaits_cancellation if isinstance(outcome, Result) else None
    if awaited is not None and not isinstance(view(change_key(awaited)), Change):
        outcome = outcome.model_copy(update={"awaits_cancellation": None})
    if not isinstance(outcome, Result) or outcome.change is not None:
        return outcome
    if outcome.status is not TradeStatus.CHANGE_REQUESTED:
        return outcome
    change = view(change_key(outcome.trade))
    if not isinstance(change, Change):
        return outcome
    asked, drafts = asked_for(change), read_drafts(view, outcome.trade)
    state = asked.state.model_copy(update={"differences": drafts[0].differences})
    theirs = (source for source in outcome.block.sources if source.author is not asked.state.by)
    block = outcome.block.model_copy(update={"sources": (*asked.sources, *theirs)})
    return outcome.model_copy(update={"change": state, "block": block, "funds": ()})
