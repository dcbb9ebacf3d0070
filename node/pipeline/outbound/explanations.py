"""Keeps a bug in the wording of a diagnosis from holding up its result."""

from collections.abc import Callable
from typing import TypeVar

from canonical.difference_words import explained
from canonical.result import AnyOutcome, Result

Outcome = TypeVar("Outcome", bound=AnyOutcome)
OnError = Callable[[str, str, Exception], None]
"""Raises an alarm, given its subject, its consequence and the exception."""

WITHOUT_EXPLANATION = "The result is shown and sent with both figures, without the explanation"


def drop_broken_diagnosis(outcome: Outcome, on_error: OnError) -> Outcome:
    """Return an outcome for people to read: without its diagnosis, if that cannot be put into words.

    The stored and attested outcome stays as it is.
    """
    if not isinstance(outcome, Result) or (outcome.diagnosis is None and outcome.unaffirmed is None):
        return outcome
    try:
        explained(outcome.block.differences, outcome.diagnosis, None)
        for fund in outcome.funds:
            explained(fund.differences, outcome.diagnosis, fund.account.code)
            explained(fund.unaffirmed, outcome.unaffirmed, fund.account.code)
    except Exception as error:  # noqa: BLE001 - an alarm is raised
        on_error(f"explaining trade {outcome.trade}", WITHOUT_EXPLANATION, error)
        return outcome.model_copy(update={"diagnosis": None, "unaffirmed": None})
    return outcome
