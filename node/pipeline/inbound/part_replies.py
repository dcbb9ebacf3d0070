"""Build the replies to single parts of a multi-part message."""

from collections.abc import Sequence

from adapters.bounded_problem import build_problem
from adapters.mapping.mapping import MappingResult
from adapters.mapping.reader.multipart import attribute_to_part
from adapters.messages import CodedText
from canonical.answer import AnswerStatus
from canonical.message import Kind, Role
from canonical.problems import Problem, Rule
from node.pipeline.clients.client import Client
from node.pipeline.clients.direct_replies import (
    DirectReply,
    build_answer_source,
    build_rejection,
    build_status_answer,
)
from node.pipeline.clients.message_parser import UnresolvedMessage
from node.pipeline.inbound.steps.counterparty import build_reference_problem


def reject_part(
    client: Client, item: UnresolvedMessage, mapped: MappingResult, problems: tuple[Problem, ...]
) -> DirectReply:
    """Reject one part by its own reference."""
    echo = client.echo(item.name, item.decoded)
    return build_rejection(client, item.name, mapped, item.source, echo, problems)


def reject_set_key(client: Client, item: UnresolvedMessage, mapped: MappingResult, key: str) -> DirectReply:
    """Reject a part whose block reference is that of another trade's waiting set."""
    text = CodedText("waiting_other_set", reference=key)
    return reject_part(
        client, item, mapped, (build_problem(field="message", rule=Rule.NOT_ALLOWED, text=text),)
    )


def reject_fund(
    client: Client, item: UnresolvedMessage, mapped: MappingResult, account: str, text: str
) -> DirectReply:
    """Reject a part, pointing at the native field of its account."""
    place = "allocations" if client.institution.role is Role.INVESTOR else "funds"
    path = f"{place}.0.account.code"
    problem = Problem(field=path, value=account, rule=Rule.NOT_ALLOWED, text=text, path=path)
    problems = client.locate_problems(item.name, (item.decoded,), client.given(None, item.source), (problem,))
    return reject_part(client, item, mapped, problems)


def build_status_reply(
    client: Client,
    item: UnresolvedMessage,
    mapped: MappingResult,
    text: str,
    status: AnswerStatus = AnswerStatus.RECEIVED,
) -> DirectReply:
    """Answer one part with a status."""
    answer = build_status_answer(
        build_answer_source(client, mapped, item.source), status, text, mapped.trade_date
    )
    return DirectReply(item.name, client.echo(item.name, item.decoded), answer)


def assign_problems(problems: Sequence[Problem], count: int) -> dict[int, tuple[Problem, ...]]:
    """Assign the problems of a whole message to its `count` parts, by index."""
    found: dict[int, tuple[Problem, ...]] = {}
    for problem in problems:
        number, own = attribute_to_part(problem)
        found[number - 1] = (*found.get(number - 1, ()), own)
    disagree = {
        at for at, own_problems in found.items() if at and all(p.rule is Rule.STRUCTURE for p in own_problems)
    }
    if 1 < len(disagree) == count - 1:  # all differ from the first part
        return {0: tuple(_blame_first_part(problem) for problem in found[1])}
    return found


def _blame_first_part(problem: Problem) -> Problem:
    """Reword a mismatch as the first part's fault, for when all other parts agree."""
    text = f"all others have {problem.value or 'nothing'}: all parts of a trade must have the same value"
    return problem.model_copy(update={"value": "", "text": text})


def reject_unknown_reference(client: Client, item: UnresolvedMessage) -> DirectReply:
    """Reject a message that names an unknown one, under its own reference if it has one."""
    problem = build_reference_problem(client.mapping(item.name), item.decoded)
    own = client.read(item.name, (item.decoded,), client.given(None, item.source))
    reference = problem.value if own.reference in ("", item.source) else own.reference
    # A cancellation may have overtaken its target, so its doubt needs the reference that it cites.
    cited = {"cancels": problem.value} if own.kinds == (Kind.CANCELLATION,) and problem.value else {}
    mapped = MappingResult((), (problem,), reference, None, own.kinds, cited)
    return reject_part(client, item, mapped, (problem,))
