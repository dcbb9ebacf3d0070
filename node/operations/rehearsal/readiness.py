"""The result of a rehearsal. Only `Readiness` has anything that another firm has given to the provider."""

from collections.abc import Iterable
from dataclasses import dataclass, field
from datetime import date
from typing import Final, NamedTuple

from node.core.rules.rule_cures import RuleCure
from node.reporting.breaks.base.touch_causes import TouchCause

EXAMPLES_MAX: Final = 5


class RehearsalCounts(NamedTuple):
    """A firm's trades, each counted once however many of its messages are rejected.

    straight: the samples alone agree it, and nobody has to act. made_up: nobody has to act, but it is agreed
    only with made-up messages. unknown: the samples have too little of it.
    """

    straight: int = 0
    touched: int = 0
    made_up: int = 0
    unknown: int = 0

    def describe_rate(self, *, has_gaps: bool = False) -> str:
        """State the straight-through rate, rounded down; a range if the samples leave trades open.

        has_gaps: some later trades are known to need a person, although none of these may.
        """
        if not (total := sum(self)) or total == self.unknown:
            return "unknown"
        if has_gaps and not self.touched:
            return "unproven"
        least, most = 100 * self.straight // total, 100 * (total - self.touched) // total
        if least == most:
            return f"{least}%"
        return f"{least}% to {most}%" if self.straight else f"unproven, at most {most}%"

    def describe(self) -> str:
        """List the counts that are not zero."""
        names = ("straight through", "need a person", "pass with made-up messages", "unknown")
        return "; ".join(f"{name}: {n}" for name, n in zip(names, self, strict=True) if n) or "no trades"


@dataclass(slots=True)
class CauseCount:
    """One cause of touches. references: the firm's own, one for each trade. details: fit for the firm."""

    cause: TouchCause
    cure: str
    references: list[str] = field(default_factory=list[str])
    details: list[str] = field(default_factory=list[str])


class RelationshipResult(NamedTuple):
    """The trades with one counterparty. terms: the proposed ones in words. under_terms: once signed."""

    name: str
    tally: RehearsalCounts
    causes: list[CauseCount]
    terms: list[str]
    under_terms: RehearsalCounts


class CaseResult(NamedTuple):
    """A made-up case. outcome: what happened, with the remedy. answers: the statuses that the firm gets.

    is_ruled_out: the contract of the firm's files does not allow it. That is a limit, and no obstacle.
    """

    name: str
    passes: bool
    outcome: str
    answers: tuple[str, ...] = ()
    is_ruled_out: bool = False


class Specimen(NamedTuple):
    """A message as the node writes it for one of the firm's clients."""

    client: str
    title: str
    text: str


@dataclass(frozen=True, slots=True)
class FirmReport:
    """All that the firm is told. period: the samples' first and last trade date.

    unchecked: the counterparties without a sample here. has_tariff: the terms include rules from --tariff.
    missing_accounts, unknown_marks: the obstacles that the samples' trades need not show.
    """

    name: str
    lei: str
    provider: str
    day: date
    period: tuple[date, date] | None
    relationships: list[RelationshipResult]
    styles: list[CaseResult]
    cases: list[CaseResult]
    specimens: list[Specimen]
    ssi_gaps: list[str]
    made_up: list[str]
    unknown: list[str]
    unchecked: list[str]
    has_tariff: bool
    missing_accounts: list[str]
    unknown_marks: list[str]

    def describe_rate(self, counts: RehearsalCounts) -> str:
        """State a rate under the signed rules."""
        return counts.describe_rate(has_gaps=bool(self.missing_accounts or self.unknown_marks))

    def describe_forecast(self, today: RehearsalCounts, under_terms: RehearsalCounts) -> str:
        """State a rate under the proposed terms. If they help, it shows the firm what signing gains."""
        if under_terms == today or self.missing_accounts:
            return self.describe_rate(under_terms)
        scope = " of new trades" if self.unknown_marks and sum(under_terms) > under_terms.unknown else ""
        return under_terms.describe_rate() + scope

    @property
    def tally(self) -> RehearsalCounts:
        """The counts of all relationships."""
        return add_tallies(one.tally for one in self.relationships)

    @property
    def under_terms(self) -> RehearsalCounts:
        """The counts of all relationships under the proposed terms."""
        return add_tallies(one.under_terms for one in self.relationships)


@dataclass(frozen=True, slots=True)
class Readiness:
    """A rehearsal as the provider sees it. obstacles, instructions: may quote a counterparty's sample.

    terms: proposed, by the counterparty's LEI. signatures: those that no signing request asks for.
    rejected: the number of the firm's rejected messages. accepted: of its trades with an accepted one.
    own_instruction: the text of the firm's first one, if it has any.
    further: the obstacles of custodians that would not be activated yet.
    """

    report: FirmReport
    terms: dict[str, RuleCure]
    obstacles: list[str]
    signatures: list[str]
    instructions: list[Specimen]
    rejected: int
    accepted: int
    own_instruction: str
    further: list[str]


def add_tallies(tallies: Iterable[RehearsalCounts]) -> RehearsalCounts:
    """Add up counts."""
    return RehearsalCounts(*map(sum, zip(*tallies, strict=True)))


def join_examples(texts: Iterable[str]) -> str:
    """Join the first distinct texts, and count the others."""
    found = list(dict.fromkeys(filter(None, texts)))
    more = len(found) - EXAMPLES_MAX
    return ", ".join(found[:EXAMPLES_MAX]) + (f" and {more} more" if more > 0 else "")
