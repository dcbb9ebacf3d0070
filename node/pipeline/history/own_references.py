"""Find a party's own reference for a trade.

Its message may have none, like a FIX acknowledgement, or one that an action on the page has generated.
"""

import json
import re
import sqlite3
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Final

from canonical.answer import Answer
from canonical.derived_references import is_own_reference
from canonical.message import Cancellation, Message, Role
from canonical.result import Source
from canonical.submission import Submission
from node.core.store import decrypted_table, outcome_table

_GENERATED: Final = re.compile(r"P[A-Z2-7]{13}[A-Z0-9]{2}")  # see node.workflow.trade_actions.offers
_DATED: Final = re.compile(r"-\d{8}(-\d+)?$")  # see node.pipeline.executions.ledger_names
_OWN: Final = "@own_references"  # echo key: the sender's references by the generated ones, as JSON


def is_generated(reference: str) -> bool:
    """Return whether a reference has the form of those that actions on the page generate."""
    return _GENERATED.fullmatch(reference) is not None


def echo_own_references(sent: Submission, submitted: Submission) -> dict[str, str]:
    """Return the echo of a message whose own or cited reference has become a generated or a dated one."""
    found = {
        name: own
        for field in ("reference", "cancels")
        if (is_generated(name := getattr(submitted.messages[0], field, "")) or _DATED.search(name))
        and (own := getattr(sent.messages[0], field, name)) != name
    }
    return {_OWN: json.dumps(found)} if found else {}


def with_own_references(answer: Answer, echo: Mapping[str, str]) -> Answer:
    """Put the references that `echo_own_references` has noted back into an answer."""
    if _OWN not in echo:
        return answer
    own = json.loads(echo[_OWN])
    to = tuple(replace(one, reference=own.get(one.reference, one.reference)) for one in answer.to)
    return replace(answer, to=to, cancels=own.get(answer.cancels, answer.cancels))


def find_own_references(
    connection: sqlite3.Connection, trade: str, author: str, sources: Iterable[tuple[str, str]]
) -> list[str]:
    """Return the references of a party's messages about a trade, or else its last block reference.

    sources: each message's reference and digest. A message without a reference has a stand-in.
    """
    every = list(sources)
    named = dict.fromkeys(reference for reference, digest in every if is_own_reference(reference, digest))
    if named or not every:
        return list(named)
    return outcome_table.last_block_reference(connection, trade, author)


def find_booked_references(
    connection: sqlite3.Connection, trade: str, author: Role, sources: Iterable[tuple[str, str]]
) -> list[str]:
    """Like `find_own_references`, but with the firm's earlier references in place of generated ones.

    A generated reference stays only if the firm has never given the trade one of its own.
    """
    every = list(sources)
    named = [(reference, digest) for reference, digest in every if is_own_reference(reference, digest)]
    booked = [each for one in named or every for each in _booked(connection, trade, author, *one)]
    return find_own_references(connection, trade, author, booked or every)


def find_original_reference(connection: sqlite3.Connection, sender: str, message: Message) -> str:
    """Return the firm's own reference that a message replaces or cancels; empty if there is none."""
    return next((one.reference for one in _originals(connection, sender, message)), "")


def _booked(
    connection: sqlite3.Connection, trade: str, author: Role, reference: str, digest: str
) -> Iterator[tuple[str, str]]:
    if is_own_reference(reference, digest) and not is_generated(reference):
        yield reference, digest
        return
    originals = (
        list(_find_originals(connection, reference, digest)) if is_own_reference(reference, digest) else []
    )
    yield from ((one.reference, one.raw) for one in originals)
    request = outcome_table.change_request_before(connection, trade, digest) if not originals else None
    for one in request.block.sources if request is not None else ():  # a consent replaces without naming
        if one.author is author and one.raw != digest:
            yield from _booked(connection, trade, author, one.reference, one.raw)


def _find_originals(connection: sqlite3.Connection, reference: str, digest: str) -> Iterator[Source]:
    """Yield the firm's own messages that a generated one replaces or cancels, through earlier actions."""
    for submission in decrypted_table.submissions_of(connection, digest, distinct=True):
        message = next((one for one in submission.messages if one.reference == reference), None)
        if message is not None:
            yield from _originals(connection, submission.sender, message)


def _originals(connection: sqlite3.Connection, sender: str, message: Message) -> Iterator[Source]:
    seen, role = {message.reference}, Role.BROKER if sender == message.broker.lei else Role.INVESTOR
    while (name := message.cancels if isinstance(message, Cancellation) else message.replaces) is not None:
        earlier = find_accepted(connection, sender, name, message) if name not in seen else None
        if earlier is None:
            return
        named = [one for one in earlier.messages if one.reference == name]
        if not is_generated(name):
            yield from (
                Source(author=role, kind=one.kind, reference=name, raw=earlier.source) for one in named
            )
            return
        seen.add(name)
        message = next((one for one in named if one.kind is message.kind), named[0])


def find_accepted(connection: sqlite3.Connection, sender: str, name: str, like: Message) -> Submission | None:
    """Return the submission that the matching accepted under a reference, between the same two firms."""
    for one in decrypted_table.submissions_with(connection, name, sender):
        first = one.messages[0]
        is_it = (first.broker.lei, first.investor.lei) == (like.broker.lei, like.investor.lei) and any(
            message.reference == name for message in one.messages
        )
        if is_it and decrypted_table.submissions_by(connection, one.source, sender, accepted=True):
            return one
    return None
