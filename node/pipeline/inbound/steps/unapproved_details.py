"""Mark a message whose details contradict its sender's approved SSI.

The mark travels with the message, so both sides' nodes hold their instructions until a second person of the
sender has approved the details (node.pipeline.settlement.checks.checks).

One person or system must not be able to redirect a delivery. For example, an allocation names account 7002
where the SSI has 7001. A stated place that fits two SSIs is marked too: it may be the counterparty's.
"""

import hashlib
import json
import sqlite3
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cache, partial
from typing import Any, Final

from canonical.guest_ids import is_guest_id
from canonical.message import Message
from canonical.settlement.annotations import (
    Annotation,
    AnnotationKind,
    annotate,
    list_parts,
    read_annotations,
)
from canonical.settlement.approved_details import (
    UnapprovedDetail,
    describe_part,
    list_own_statements,
    list_unapproved,
)
from canonical.settlement.standing_details import StandingDetail
from canonical.submission import Submission
from node.consortium.network.network_file import Institution
from node.consortium.securities.directory import SecurityDirectory
from node.core.store.store import read_setting, save_setting
from node.pipeline.ssis.ssi import find_ssis
from node.pipeline.ssis.ssi_market import find_rival_ssi

_CHOICES: Final = "unapproved details"
_FUNDS_MAX: Final = 20  # with more, the mark holds the whole message


def save_choices(connection: sqlite3.Connection, choices: Mapping[str, str]) -> None:
    """Store the firms' choices from the node's settings, for every process that reads messages."""
    save_setting(connection, _CHOICES, json.dumps(dict(choices)))


def save_choice(connection: sqlite3.Connection, lei: str, choice: str) -> None:
    """Store the choice that a firm brings from another node. From the next start on, node.toml gives it."""
    save_setting(connection, _CHOICES, json.dumps({**_load_choices(connection), lei: choice}))


def read_choice(connection: sqlite3.Connection, lei: str) -> str:
    """Return "hold" or "instruct"."""
    if is_guest_id(lei):  # nobody can approve a guest's details for one trade: see settlement.guest_details
        return "instruct"
    return _load_choices(connection).get(lei, "hold")


def _load_choices(connection: sqlite3.Connection) -> dict[str, str]:
    return dict(json.loads(read_setting(connection, _CHOICES) or "{}"))


def mark_unapproved(
    connection: sqlite3.Connection, securities: SecurityDirectory, submission: Submission, firm: Institution
) -> Submission:
    """Mark the messages that contradict their sender's SSIs. A mark that a message brings is replaced."""
    messages = tuple(_mark(connection, securities, firm, one) for one in submission.messages)
    return (
        submission
        if messages == submission.messages
        else submission.model_copy(update={"messages": messages})
    )


def find_unapproved(
    connection: sqlite3.Connection, securities: SecurityDirectory, firm: Institution, message: Message
) -> list[UnapprovedDetail]:
    """List a message's details that contradict its author's present SSIs, or leave open which one applies."""
    if message.author is None:
        return []
    find_book = cache(partial(find_ssis, connection, firm.lei))
    contradicting = [
        one
        for traded, stated in list_own_statements(message)
        for one in list_unapproved(find_book(traded.account), traded, stated, message.author, firm.bic)
    ]
    doubtful = _iter_doubtful_places(find_book, securities, message)
    return [*contradicting, *(one for one in doubtful if one not in contradicting)]


def _iter_doubtful_places(
    find_book: Callable[[str], Sequence[StandingDetail]], securities: SecurityDirectory, message: Any
) -> Iterator[UnapprovedDetail]:
    for part in list_parts(message):
        traded, own = describe_part(message, part), getattr(part.settlement, message.author.value, None)
        book = find_book(traded.account) if traded.place else ()
        if usual := find_rival_ssi(book, securities, message.terms, traded, own):
            yield UnapprovedDetail(traded.account, "settlement_place", usual.place or "", traded.place or "")


def _mark(
    connection: sqlite3.Connection, securities: SecurityDirectory, firm: Institution, message: Message
) -> Message:
    before = list(read_annotations(message))
    after = [one for one in before if one.kind is not AnnotationKind.UNAPPROVED]
    found = find_unapproved(connection, securities, firm, message)
    if found and read_choice(connection, firm.lei) == "hold":
        digest = hashlib.sha256(json.dumps(sorted(found)).encode()).hexdigest()[:32]
        funds = tuple(dict.fromkeys(one.account for one in found if one.account))
        named = funds if len(funds) <= _FUNDS_MAX else ()
        after.append(Annotation(AnnotationKind.UNAPPROVED, "details", digest, message.author, named))
    return message if after == before else annotate(message, after)
