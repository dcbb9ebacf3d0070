"""Recovers the lines of an agreed trade from its messages, where the matching's state is not at hand.

It serves superseded revisions that an earlier release stored without a record.
Nothing is instructed from it: figures that both sides took from the calculation may be in no message.
"""

from collections.abc import Iterator, Sequence

from canonical.agreed.builder import assemble_trade, group_agreed_parts
from canonical.agreed.lines import LinePair, PartLine
from canonical.agreed.record import AgreedTrade
from canonical.contracts.matching.v1.admission import source_of
from canonical.contracts.matching.v1.lines import account_key
from canonical.contracts.matching.v1.records import Values
from canonical.contracts.matching.v1.statements import Stating, block_values
from canonical.contracts.matching.v5.figures import CURRENCY, figures_of
from canonical.message import (
    Affirmation,
    AllocationInstruction,
    Confirmation,
    InvestorCalculation,
    Kind,
    Message,
    Role,
    whole_reference,
)
from canonical.result import FundState, Result, Source
from canonical.submission import Submission

_Messages = dict[Source, Message]


def rebuild_trade(result: Result, submissions: Sequence[Submission]) -> AgreedTrade | None:
    """Rebuild a record from a trade's submissions, oldest first; None if they lack any figure."""
    messages = _index(submissions)
    stating = (messages.get(source) for source in result.block.sources)
    block = next((one.block for one in stating if isinstance(one, Stating) and one.block), None)
    if block is None:
        return None
    return assemble_trade(result, block_values(block), _recover_lines(result, submissions))


def _recover_lines(result: Result, submissions: Sequence[Submission]) -> dict[str, list[LinePair]]:
    """Return both sides' lines by `account_key`, in the order of the result's parts."""
    messages = _index(submissions)
    return {
        key: list(_pair(result, key, states, messages)) for key, states in group_agreed_parts(result).items()
    }


def _index(submissions: Sequence[Submission]) -> _Messages:
    return {source_of(m, m.author, one.source): m for one in submissions for m in one.messages if m.author}


def _pair(result: Result, key: str, states: Sequence[FundState], messages: _Messages) -> Iterator[LinePair]:
    sources = dict.fromkeys(source for state in states for source in state.sources if source in messages)
    lines = {kind: list[PartLine]() for kind in Kind}
    for source in sources:
        lines[source.kind] += _read_lines(source, messages[source], key)
    theirs = lines[Kind.INVESTOR_CALCULATION]
    calculated = result.calculation.funds if result.calculation is not None else ()
    ours = (
        _without_repetitions(lines[Kind.CONFIRMATION], messages)
        or [
            PartLine(figures_of(f).values, result.terms, None)
            for f in calculated
            if account_key(f.account) == key
        ]
        or _after_affirmations(theirs, key, messages, result)
    )
    theirs = list(theirs or lines[Kind.ALLOCATION_INSTRUCTION])
    chosen: dict[int, LinePair] = {}
    for number in sorted(
        range(len(states)), key=lambda n: not states[n].differences
    ):  # these name their lines
        if (line := _take(ours, states[number], Role.BROKER, {})) is not None:
            chosen[number] = LinePair(line, _take(theirs, states[number], Role.INVESTOR, line.values))
    return (chosen[number] for number in sorted(chosen))


def _read_lines(source: Source, message: Message, key: str) -> list[PartLine]:
    found = list[Values]()
    if isinstance(message, AllocationInstruction):
        own = (one.settlement_currency for one in message.allocations if account_key(one.account) == key)
        found = [{CURRENCY: currency} if currency else {} for currency in own]
    elif isinstance(message, Confirmation | InvestorCalculation):
        found = [figures_of(one).values for one in message.funds if account_key(one.account) == key]
    else:
        return []
    return [PartLine(values, message.terms, source) for values in found]


def _without_repetitions(lines: Sequence[PartLine], messages: _Messages) -> list[PartLine]:
    """Drop the lines of a block's report that a confirmation of single funds repeats."""
    singles = [one for one in lines if one.origin and getattr(messages[one.origin], "block", None) is None]
    prices = {one.values["price"] for one in singles}
    return [one for one in lines if one in singles or one.values["price"] not in prices]


def _after_affirmations(
    own: Sequence[PartLine], key: str, messages: _Messages, result: Result
) -> list[PartLine]:
    """Return the investor's lines, or the broker's line that it has affirmed since stating them."""
    confirmations = {s.reference: (s, m) for s, m in messages.items() if isinstance(m, Confirmation)}
    for source, message in reversed(messages.items()) if len(own) == 1 else ():
        if source == own[0].origin:
            break
        if type(message) is not Affirmation or not message.affirmed:
            continue
        name, part = (
            (message.answers, None) if message.answers in confirmations else whole_reference(message.answers)
        )
        if name in confirmations and (message.account is None or account_key(message.account) == key):
            origin, confirmation = confirmations[name]
            meant = confirmation.funds if part is None else confirmation.funds[part - 1 : part]
            if len(lines := _read_lines(origin, confirmation.model_copy(update={"funds": meant}), key)) == 1:
                own = lines
                break
    return [one._replace(terms=result.terms) for one in own]


def _take(lines: list[PartLine], state: FundState, role: Role, other: Values) -> PartLine | None:
    """Remove and return the line that best fits a part's reported figures, sources and other line."""

    def rank(line: PartLine) -> tuple[int, bool, bool]:
        reported = sum(line.values.get(one.field) == getattr(one, role.value) for one in state.differences)
        return reported, line.origin in state.sources, line.values.get("price") == other.get("price")

    return lines.pop(lines.index(max(lines, key=rank))) if lines else None
