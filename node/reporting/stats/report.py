"""The models of the statistics report, shared by the text, JSON and CSV outputs.

docs/clerks/reports.md defines each figure; node.reporting.stats.outcome_counter computes them.
"""

import datetime
from decimal import Decimal

from canonical.message import Role
from canonical.problems import Rule
from node.core.base.output_model import OutputModel


class StatsModel(OutputModel):
    """Base class of the statistics models: plain data, equal on every node that counts the same."""


class Span(StatsModel):
    """A summary of durations, in seconds of ledger time; None if there were none.

    median, p95: the smallest duration that 50% or 95% do not exceed.
    """

    count: int = 0
    median_seconds: Decimal | None = None
    p95_seconds: Decimal | None = None


class Figures(StatsModel):
    """Confirmation statistics for a set of trades. The ten counts after `trades`, plus `unknown`, sum to it.

    unknown: trades that depend on a destroyed day. disputed: the sides' nodes reached different results.
    not_final: other trades whose last result is not yet attested by both. change_waiting: agreed trades with
    a pending change request. funds, funds_matched: compared funds. on_time, late: of the agreed trades.
    on_time_share: of all trades not cancelled. to_match: from the second side's first message to match
    agreed. mismatches: block or fund fields. amended_before_match, amended_after_match: replacements.
    cancellations: messages. messages_refused: whole submissions rejected.
    """

    trades: int = 0
    agreed_exactly: int = 0
    agreed_within_tolerance: int = 0
    agreed_by_calculation: int = 0
    unmatched: int = 0
    pending: int = 0
    mismatched: int = 0
    disqualified: int = 0
    cancelled: int = 0
    cancelled_after_match: int = 0
    disputed: int = 0
    not_final: int = 0
    change_waiting: int = 0
    funds: int = 0
    funds_matched: int = 0
    on_time: int = 0
    late: int = 0
    on_time_share: Decimal | None = None
    to_match: Span = Span()
    mismatches: int = 0
    amended_before_match: int = 0
    amended_after_match: int = 0
    cancellations: int = 0
    amendments_asked: int = 0
    cancellations_asked: int = 0
    changes_consented: int = 0
    changes_refused: int = 0
    changes_taken_back: int = 0
    messages_refused: int = 0
    unknown: int = 0


class DayFigures(StatsModel):
    """The statistics of one trade date; the date is None for rejected messages that name none."""

    trade_date: datetime.date | None
    figures: Figures


class PairFigures(StatsModel):
    """The statistics of one broker-investor relationship. broker, investor: LEIs."""

    broker: str
    investor: str
    figures: Figures


class FundFigures(StatsModel):
    """The statistics of one investor's fund: its trades by how they were agreed, and those still open.

    mismatches: the number of its fields on which the two sides differed.
    """

    investor: str
    scheme: str
    account: str
    agreed_exactly: int = 0
    agreed_within_tolerance: int = 0
    agreed_by_calculation: int = 0
    open: int = 0
    mismatches: int = 0


class FieldFigures(StatsModel):
    """The mismatches of one field in one relationship. place: block or fund.

    ended_by_broker, ended_by_investor: resolved by that side's message. dissolved: the trade was unpaired or
    cancelled. open: unresolved. These four add up to `mismatches`.
    """

    broker: str
    investor: str
    place: str
    field: str
    mismatches: int = 0
    ended_by_broker: int = 0
    ended_by_investor: int = 0
    dissolved: int = 0
    open: int = 0


class CauseFigures(StatsModel):
    """The number of a relationship's trades with one mismatch cause. kind, parts_at: empty if undiagnosed."""

    broker: str
    investor: str
    field: str
    kind: str
    parts_at: str
    trades: int


class RuleFigures(StatsModel):
    """The number of messages rejected for breaking a rule. author: None if the sender was neither side."""

    broker: str
    investor: str
    author: Role | None
    rule: Rule
    messages: int


class CardField(StatsModel):
    """The mismatches of one field with a counterparty, by which side's message resolved them."""

    place: str
    field: str
    mismatches: int
    ended_by_counterparty: int
    ended_by_institution: int


class Card(StatsModel):
    """An institution's scorecard for one counterparty.

    response: the time from the institution's first message to the counterparty's, where that came second.
    own_response: the reverse.
    """

    counterparty: str
    role: Role
    trades: int
    agreed: int
    on_time: int
    on_time_share: Decimal | None
    mismatches: int
    ended_by_counterparty: int
    ended_by_institution: int
    response: Span
    own_response: Span
    fields: tuple[CardField, ...]


class Verification(StatsModel):
    """The result of checking statistics against a replay of the archive.

    same: the stored outcomes, and so the figures, equal the replay's. differing: the figures that do not.
    findings: other audit findings. found: their number. not_checked: what could not be replayed.
    """

    same: bool
    differing: tuple[str, ...]
    findings: tuple[str, ...]
    found: int
    not_checked: tuple[str, ...]


class FiguresReport(StatsModel):
    """The complete statistics report, with the parameters needed to reproduce it.

    network_id, root: hexadecimal. root: the Merkle root of the entries up to `position`, which is -1 for an
    empty ledger. time: ledger time there. contracts: the matching versions counted. by: the cut-off for an
    on-time match, in the market's time zone, or else in time_zone. institution: only its relationships; None
    for all that this node reads. verification: None unless requested.
    """

    network: str
    network_id: str
    position: int
    root: str
    time: datetime.datetime | None
    contracts: tuple[str, ...]
    time_zone: str
    by: datetime.time
    institution: str | None
    total: Figures
    days: tuple[DayFigures, ...]
    relationships: tuple[PairFigures, ...]
    funds: tuple[FundFigures, ...]
    fields: tuple[FieldFigures, ...]
    causes: tuple[CauseFigures, ...]
    rules: tuple[RuleFigures, ...]
    cards: tuple[Card, ...]
    verification: Verification | None = None
