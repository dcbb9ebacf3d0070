"""Restate a rejection's problems in terms of the fields of the client's own message."""

import sqlite3
from collections.abc import Iterator
from itertools import islice

from adapters.mapping.rules.rules import MappingFile
from canonical.answer import Answer, AnswerStatus
from canonical.answer_text import problem_text
from canonical.identifiers import FundAccount
from canonical.message import Affirmation, AllocationResponse, Kind, Message
from canonical.problems import Problem, Rule
from canonical.submission import Submission
from node.core.store import decrypted_table, raw_table
from node.pipeline.clients.client import Client
from node.pipeline.clients.message_parser import decode_with_sources
from node.pipeline.clients.native_fields import find_native_field, strip_selectors
from node.pipeline.history.by_reference import find_ledger_submissions
from node.pipeline.history.earlier_fund_messages import check_fund_not_agreed, find_earlier_fund_message

_ANSWERS = "answers"  # the canonical field that names a message of the other side
_UNDECIDED = ("or no such fund in it", "this reference and fund")  # before matching/6, and since
_ACCOUNT = "account"  # the field that names one of several funds
_ELSEWHERE = ("stands in another message of yours", "another of your messages")
_REPLACES = "replaces"  # the field that names the corrected message
_OF_TRADES = frozenset(
    (Kind.ALLOCATION_INSTRUCTION, Kind.INVESTOR_CALCULATION, Kind.EXECUTION_NOTICE, Kind.CONFIRMATION)
)


def locate_in_native_fields(
    connection: sqlite3.Connection, client: Client, mapping: str, answer: Answer
) -> Answer:
    """Return a rejection with each problem pointing at a field of the client's native message.

    mapping: the one that read it. A message in a multi-message file is located by the mapping alone.
    """
    if answer.status is not AnswerStatus.REFUSED or client.format.unmapped:
        return answer
    if not client.format.carried_alone:
        rules = client.mapping(mapping)
        problems = tuple(
            _by_mapping(rules, _naming_the_other(connection, rules, answer.to[0].raw, problem))
            for problem in answer.problems
        )
        return answer.model_copy(update={"problems": problems, "text": problem_text(problems)})
    source = answer.to[0].raw
    for raw_digest, raw in raw_table.read_contents(connection, source, client.name):
        for decoded, name in decode_with_sources(client, raw_digest, raw):
            if name == source:
                given = client.given(None, source)
                found = _precise(connection, source, answer.problems)
                located = [
                    (one, *client.locate_problems(mapping, (decoded,), given, (one,))) for one in found
                ]
                problems = tuple(one if own.field == decoded.message else own for one, own in located)
                return answer.model_copy(update={"problems": problems, "text": problem_text(problems)})
    return answer


def _naming_the_other(
    connection: sqlite3.Connection, mapping: MappingFile, source: str, problem: Problem
) -> Problem:
    """Add to a duplicate-fund problem the reference of the earlier message with that fund."""
    if problem.path != _ACCOUNT or not any(one in problem.text for one in _ELSEWHERE):
        return problem
    for submission in islice(decrypted_table.submissions_of(connection, source), 1):
        earlier = find_earlier_fund_message(connection, submission, problem.value)
        if earlier is not None and (advice := _how_to_correct(mapping, earlier)):
            text = f"this fund is already in {earlier}. {advice}"
            return problem.model_copy(update={"text": text, "path": "account.code"})
        if not any(rule.reads and rule.to[0] == _REPLACES for rule in mapping.field):
            return check_fund_not_agreed(connection, submission) or problem
    return problem


def _by_mapping(mapping: MappingFile, problem: Problem) -> Problem:
    """Locate a problem at its native field, if the mapping has exactly one for it."""
    update = {"field": find_native_field(mapping, problem.path.replace(".", "/")) or problem.field}
    if problem.rule is Rule.REUSED_REFERENCE and (advice := _how_to_correct(mapping, problem.value)):
        update["text"] = f"{problem.text.partition(':')[0]}: give this message its own. {advice}"
    return problem.model_copy(update=update)


def _how_to_correct(mapping: MappingFile, reference: str) -> str:
    """Explain how to correct a message in this format; empty if it states no trade."""
    if mapping.table is not None:
        return f"To correct {reference}, write AMEND in a column Action"
    own = [rule.at for rule in mapping.field if rule.reads and rule.to[0] == "reference" and not rule.when]
    for rule in mapping.field:
        if rule.reads and rule.to[0] == _REPLACES and rule.at not in own:  # one field cannot hold both
            steps = [f"name it in {strip_selectors(rule.at[0])}"]
            for at, (code, *_) in rule.when.items():
                if code not in mapping.says[0].when.get(at, ())[:1]:
                    steps.append(f"write {code} in {at}")
            return f"To correct {reference}, {' and '.join(steps)}"
    return f"To correct {reference}, cancel it first" if mapping.says[0].kind in _OF_TRADES else ""


def _precise(connection: sqlite3.Connection, source: str, problems: tuple[Problem, ...]) -> Iterator[Problem]:
    """Refine problems to say whether the answered message or one of its funds is unknown."""
    for problem in problems:
        update: dict[str, str] = {}
        if problem.path == _ANSWERS and any(one in problem.text for one in _UNDECIDED):
            update["text"] = "no message of the counterparty with this reference is in force: check it"
        elif problem.path == _ACCOUNT:
            update["path"] = _place_of(connection, source, problem)
        unknown = list(_unknown_funds(connection, source)) if update else []
        yield from unknown or [problem.model_copy(update=update)]


def _place_of(connection: sqlite3.Connection, source: str, problem: Problem) -> str:
    """Return the canonical path of the fund that a problem names by its code."""
    for submission in islice(decrypted_table.submissions_of(connection, source), 1):
        for name in ("allocations", "funds"):
            for number, part in enumerate(getattr(submission.messages[0], name, ())):
                if part.account.code == problem.value:
                    return f"{name}.{number}.account.code"
    return problem.path


def _unknown_funds(connection: sqlite3.Connection, source: str) -> Iterator[Problem]:
    """Yield a problem for each fund in a response that the answered message lacks."""
    for submission in islice(decrypted_table.submissions_of(connection, source), 1):
        for number, message in enumerate(submission.messages):
            place, account = _meant(message)
            if account is None or not isinstance(message, AllocationResponse | Affirmation):
                continue
            known = _funds_of(connection, message.answers, submission)
            if known and account not in known:
                path, advice = (
                    f"refusals.{number}.{place}",
                    f"no such fund in {message.answers}: check the code",
                )
                yield Problem(field=path, path=path, rule=Rule.UNKNOWN_ACCOUNT, text=advice)


def _meant(message: Message) -> tuple[str, FundAccount | None]:
    """Return the path and account of the fund that a response names; no account means all."""
    if isinstance(message, AllocationResponse) and message.refused_accounts:
        return "refused_accounts.0.code", message.refused_accounts[0]
    return "account.code", message.account if isinstance(message, Affirmation) else None


def _funds_of(connection: sqlite3.Connection, reference: str, submission: Submission) -> set[FundAccount]:
    """Return the funds of the counterparty's last message with this reference."""
    first = submission.messages[0]
    other = next(one.lei or "" for one in (first.broker, first.investor) if one.lei != submission.sender)
    messages = next(find_ledger_submissions(connection, reference, other, first), ())
    parts = [p for m in messages for p in (*getattr(m, "allocations", ()), *getattr(m, "funds", ()))]
    return {part.account for part in parts}
