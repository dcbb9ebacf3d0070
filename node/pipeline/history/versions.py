"""Finds the versions of a trade that a firm has sent under one number: A1, then A1-2, A1-3 and so on."""

import sqlite3
from itertools import count
from typing import Final, NamedTuple

from canonical.contracts.facade import relationship
from canonical.message import Cancellation, Message, Role
from node.pipeline.history.by_reference import find_ledger_submissions, find_pending_submissions
from node.pipeline.history.sides import find_message_records, is_replaceable

_STEM_CHARACTERS: Final = 59  # leaves room for "-1000"

Messages = tuple[Message, ...]


class SentVersions(NamedTuple):
    """The versions of a trade that a firm has sent under one number.

    sent: oldest first. in_force: the latest that still holds. free: the next version's reference.
    """

    sent: tuple[Messages, ...]
    in_force: Messages
    free: str

    @property
    def latest(self) -> Messages:
        """The messages of the last version, whether it holds or not."""
        return self.sent[-1] if self.sent else ()


def find_versions(
    connection: sqlite3.Connection, sender: str, role: Role, counterparty: str, number: str
) -> SentVersions:
    """Return what a firm has sent to a counterparty under a number, including what waits for the ledger."""
    parties = (sender, counterparty) if role is Role.BROKER else (counterparty, sender)

    def named(candidates: list[Messages]) -> Messages:
        own = (one for one in candidates if (one[0].broker.lei, one[0].investor.lei) == parties)
        return next((one for one in own if one[0].reference == name), ())

    name, sent = number, list[Messages]()
    in_force: Messages = ()
    for version in count(2):
        waiting = named([*find_pending_submissions(connection, name, sender)])
        records = find_message_records(connection, relationship(*parties), role, name)
        if not waiting and not records:
            break
        sent.append(waiting or named([*find_ledger_submissions(connection, name, sender)]))
        if waiting or any(is_replaceable(connection, record) for record in records):
            in_force = () if any(isinstance(one, Cancellation) for one in sent[-1]) else sent[-1]
        name = f"{number[:_STEM_CHARACTERS]}-{version}"
    return SentVersions(tuple(sent), in_force, name)
