"""Match both sides' messages in a dry run, as a rehearsal does, under the default rules."""

from collections.abc import Sequence
from dataclasses import replace
from datetime import UTC
from typing import Final

from adapters.bounded_problem import build_problem
from adapters.clock import current_time
from adapters.errors import YakujoError
from canonical.problems import Problem, Rule
from node.consortium.network_state.state import NetworkState
from node.operations.translation.compared_trades import ComparedTrades, get_superseded
from node.operations.translation.implied_codes import ImpliedCodes
from node.operations.translation.message_accounts import MessageAccounts
from node.operations.translation.missing_currency import (
    lacks_currency,
)
from node.operations.translation.placeholders import LEIS, OPPOSITE, ROLE_NAMES
from node.operations.translation.reader import SENDER_NOTES, read_messages
from node.operations.translation.results import (
    MatchReport,
    ParsedInput,
    Statement,
    TradeMatch,
    TranslationNote,
)
from node.pipeline.clients.staff import encode_staff_messages, staff_name
from node.pipeline.preview.dry_run import scratch_run

MESSAGES_MAX: Final = 2000
_FILES: Final = ("first file", "second file")
_OTHERWISE: Final = {"agreed": "all figures agree", "consistent": "all figures that both sides state agree"}
_RULES_NOTE: Final = TranslationNote(
    "assumed", "the default rules, without the tariffs and tolerances that two firms sign"
)


def read_sides(first: ParsedInput | bytes | str, second: ParsedInput | bytes | str) -> list[ParsedInput]:
    """Read two files. One that either side may have sent is taken for the other's counterparty's."""
    sources = (first, second)
    readings = []
    for name, source in zip(_FILES, sources, strict=True):
        try:
            readings.append(source if isinstance(source, ParsedInput) else read_messages(source))
        except YakujoError as error:
            raise YakujoError(f"{name}: {error}") from error
    for own, other in ((1, 0), (0, 1)):
        source, senders = sources[own], {statement.sender for statement in readings[other].statements}
        if len(senders) == 1 and not isinstance(source, ParsedInput):
            [sender] = senders
            if SENDER_NOTES[sender] in readings[own].notes:
                readings[own] = read_messages(source, sender=OPPOSITE[sender])
    return readings


def compare_readings(first: ParsedInput, second: ParsedInput) -> MatchReport:
    """Match the messages of two readings. Raises YakujoError unless they are of both sides."""
    first, second = _require_currency(first), _require_currency(second)
    problems, notes = list[Problem](), list[TranslationNote]()
    for name, reading in zip(_FILES, (first, second), strict=True):
        notes += (replace(note, text=f"{note.text} ({name})") for note in reading.notes)
        problems += (
            problem.model_copy(update={"text": f"{problem.text} ({name})"}) for problem in reading.problems
        )
    if not (statements := [*first.statements, *second.statements]):
        return MatchReport((), tuple(problems), tuple(notes))
    if first.statements and second.statements and len({statement.sender for statement in statements}) == 1:
        own = statements[0].sender
        raise YakujoError(
            f"both files are the {ROLE_NAMES[own]}'s: give one of the {ROLE_NAMES[OPPOSITE[own]]}"
        )
    if len(statements) > MESSAGES_MAX:
        raise YakujoError(f"the files have more than {MESSAGES_MAX:,} messages: compare a part of them")
    codes = ImpliedCodes([*first.messages, *second.messages])
    trades, rejections = _match(statements, codes, as_one_order=False)
    # Two files with one trade each are meant to be the same, so their figures are of interest too.
    if len(trades) == 1 and trades[0].verdict == "unpaired":
        forced, _ = _match(statements, codes, as_one_order=True)
        known = {difference.field for difference in trades[0].differences}
        further = [each for trade in forced for each in trade.differences if each.field not in known]
        differences = [*trades[0].differences, *further]
        if differences and len(forced) == 1 and (rest := _OTHERWISE.get(forced[0].verdict)):
            differences[-1] = replace(differences[-1], explanation=f"{differences[-1].explanation}; {rest}")
        trades = [replace(trades[0], differences=tuple(differences))]
    return MatchReport(
        (*trades,), (*problems, *rejections), tuple(dict.fromkeys((*notes, *codes.notes, _RULES_NOTE)))
    )


def _require_currency(reading: ParsedInput) -> ParsedInput:
    """Reject the trades without a currency: equal numbers need not be equal prices."""
    statements, problems = list[Statement](), [*reading.problems]
    for statement in reading.statements:
        if lacks_currency(statement.messages):
            text = f"the price of {statement.messages[0].reference} cannot be compared: add its currency"
            problems.append(build_problem(field="15", rule=Rule.REQUIRED, text=text))
        else:
            statements.append(statement)
    return replace(reading, statements=tuple(statements), problems=tuple(problems))


def _match(
    statements: Sequence[Statement], codes: ImpliedCodes, *, as_one_order: bool
) -> tuple[list[TradeMatch], list[Problem]]:
    network = codes.build_network()
    with scratch_run(NetworkState(network), network.members[0].sp, {}, current_time(UTC).date()) as run:
        compared, accounts = ComparedTrades(run, statements, codes), MessageAccounts(run, statements)
        # A response needs the message that it answers. A change after the match would wait for consent.
        changing = {each.sender for each in statements if get_superseded(each.messages[0])}
        for statement in sorted(
            statements, key=lambda each: (hasattr(each.messages[0], "answers"), each.sender not in changing)
        ):
            messages = tuple(
                codes.restate(message, as_one_order=as_one_order) for message in statement.messages
            )
            run.receive(staff_name(LEIS[statement.sender]), encode_staff_messages(messages))
            compared.take_results()
            accounts.note_rejections(statement)
        return accounts.complete([*compared.describe()])
