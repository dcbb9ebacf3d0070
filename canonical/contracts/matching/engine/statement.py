"""A party's statement, kept as it came. Later messages add adjustments, from which its effect is derived.

A statement is a notice, an allocation, a confirmation, an investor's calculation, an adoption of the shared
calculation, or a consent. A later message can only withdraw it, or add one of these adjustments:

- cancelled: its author has cancelled one fund, whose line no longer counts.
- repeated: a single confirmation (AK) with equal figures stands for a line of the block's report (AS).
- affirmed: the broker's figures apply instead of the asset manager's, until the affirmation is cancelled, the
  broker withdraws them, or the pair is separated.
- amended: both parties have agreed on another settlement date or average price.
- consented: its author has accepted the counterparty's new price or terms, from which the calculation
  confirms.
"""

from collections.abc import Iterable, Sequence
from typing import Final

from canonical.base import Canonical, Term
from canonical.contracts.matching.engine.admission import StatementMessage
from canonical.contracts.matching.engine.figures import format_block, format_line
from canonical.contracts.matching.engine.storage import (
    Header,
    Line,
    Values,
    account_key,
    encode_link,
    pack_figures,
)
from canonical.identifiers import LinkKind
from canonical.message import (
    AllocationInstruction,
    Confirmation,
    ExecutionNotice,
    InvestorCalculation,
    Kind,
    Message,
    Role,
)
from canonical.source import Source
from canonical.trade import Allocation, FundFigures, Settlement, Terms

OWN_BLOCK: Final = {Role.BROKER: LinkKind.BROKER_BLOCK, Role.INVESTOR: LinkKind.INVESTOR_BLOCK}
CONSENT_KINDS: Final = frozenset(
    (Kind.AFFIRMATION, Kind.BLOCK_RESPONSE, Kind.ALLOCATION_RESPONSE, Kind.CHANGE_RESPONSE)
)
_NO_REFERENCE: Final = "NONREF"  # SWIFT's filler for a reference field


class Reason(Term):
    """The reason why a statement no longer applies as it came."""

    CANCELLED = "cancelled"  # its author cancelled one fund, or replaced one of a consent
    REPEATED = "repeated"  # a confirmation of single funds stands for lines of this report
    AFFIRMED = "affirmed"  # its author affirmed the broker's figures instead
    AMENDED = "amended"  # both sides agreed on another date or average price
    CONSENTED = "consented"  # its author accepted the counterparty's block for the shared calculation
    SHARED = "shared"  # it is an execution report that several blocks add up to


class SharedReport(Canonical):
    """An order's latest execution report as it came, and the broker's sides that have a share of it.

    is_dormant: one of the blocks was cancelled by agreement, and the broker has not acted since.
    """

    latest: Header
    sides: tuple[str, ...]
    settlement: Settlement | None = None
    is_dormant: bool | None = None


class Adjustment(Canonical):
    """The effect of the message `by` on an earlier statement. Lines are numbered as they came, from 0.

    dropped: the lines that no longer count. figures, terms, block: what applies instead of the stated.
    repeated: the lines of an agreed trade that count only until `by` is withdrawn.
    """

    reason: Reason
    by: Source
    dropped: tuple[int, ...] = ()
    figures: tuple[tuple[int, Values], ...] = ()
    terms: Terms | None = None
    block: Values | None = None
    repeated: tuple[int, ...] | None = None
    shared: SharedReport | None = None


class Statement:
    """A notice, allocation, confirmation, calculation, adoption or consent that is in force. Immutable.

    stated, stated_lines: as they came. settlement: a notice's details for all funds.
    header, lines: as they apply; the lines by their original numbers.
    """

    __slots__ = ("adjustments", "header", "lines", "settlement", "source", "stated", "stated_lines")

    def __init__(
        self,
        stated: Header,
        lines: tuple[Line, ...],
        adjustments: tuple[Adjustment, ...] = (),
        settlement: Settlement | None = None,
    ) -> None:
        self.stated, self.stated_lines, self.adjustments = stated, lines, adjustments
        self.source, self.settlement = stated.source, settlement
        self.header, self.lines = stated, dict(enumerate(lines))
        for one in (each for each in adjustments if not each.repeated):
            for number, values in one.figures:
                self.lines[number] = lines[number]._replace(figures=pack_figures(values))
            for number in one.dropped:
                del self.lines[number]
            terms, block = one.terms or self.header.terms, one.block or self.header.block
            self.header = stated.model_copy(update={"terms": terms, "block": block, "funds": len(self.lines)})

    def adjust(self, adjustment: Adjustment) -> "Statement":
        """Return this statement with one more adjustment."""
        return Statement(self.stated, self.stated_lines, (*self.adjustments, adjustment), self.settlement)

    def revert(self, withdrawn: Source) -> "Statement":
        """Return this statement without an affirmation's effect, or without a repetition's lines."""
        repeated = (n for one in self.adjustments if one.by == withdrawn for n in one.repeated or ())
        if dropped := tuple(n for n in repeated if n in self.lines):
            return self.adjust(Adjustment(reason=Reason.REPEATED, by=withdrawn, dropped=dropped))
        kept = tuple(one for one in self.adjustments if (one.reason, one.by) != (Reason.AFFIRMED, withdrawn))
        return self.with_adjustments(kept)

    def with_adjustments(self, kept: tuple[Adjustment, ...]) -> "Statement":
        """Return this statement with other adjustments; itself if they are equal."""
        return (
            self
            if kept == self.adjustments
            else Statement(self.stated, self.stated_lines, kept, self.settlement)
        )

    @property
    def has_amounts(self) -> bool:
        """Whether it states what funds pay or receive."""
        return bool(self.lines) and self.source.kind is not Kind.ALLOCATION_INSTRUCTION

    @property
    def is_report(self) -> bool:
        """Whether it confirms a whole block, as FIX AS does."""
        return self.source.kind is Kind.CONFIRMATION and self.stated.block is not None

    @property
    def is_single(self) -> bool:
        """Whether it confirms funds without their block, as FIX AK does."""
        return self.source.kind is Kind.CONFIRMATION and self.stated.block is None


def read_statement(message: StatementMessage, source: Source) -> Statement:
    """Build a message's statement. Its own reference is the last of its links."""
    lines = tuple(map(format_line, list_funds(message)))
    links = (*list_given_links(message), encode_link(OWN_BLOCK[source.author], source.reference))
    block = format_block(message.block) if message.block is not None else None
    header = Header(
        source=source, terms=message.terms, block=block, funds=len(lines), links=tuple(dict.fromkeys(links))
    )
    return Statement(header, lines, (), message.settlement if isinstance(message, ExecutionNotice) else None)


def list_funds(message: Message) -> Sequence[Allocation | FundFigures]:
    """List the funds of a message of any kind."""
    if isinstance(message, AllocationInstruction):
        return message.allocations
    return message.funds if isinstance(message, Confirmation | InvestorCalculation) else ()


def collect_accounts(messages: Iterable[Message]) -> set[str]:
    """Return the account keys of the funds in some messages."""
    return {account_key(fund.account) for message in messages for fund in list_funds(message)}


def list_given_links(message: StatementMessage) -> list[str]:
    """List the orders, executions and blocks that a message names."""
    return [encode_link(link.kind, link.value) for link in message.links if link.value != _NO_REFERENCE]
