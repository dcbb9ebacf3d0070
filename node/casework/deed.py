"""A deed: what somebody has done for an institution. Its own SPs alone can read it.

queue_deed(connection, deed) -> bool      in the transaction of what is done; False if it is there already
deeds(view.connection, lei, trade=..., first=..., last=...)      those that this node knows, in order

A deed is there from when it is queued: its position is None until the ledger has it.
"""

import sqlite3
from collections.abc import Iterator
from datetime import date
from typing import Annotated, NamedTuple

from pydantic import Field, TypeAdapter

from canonical.base import Canonical, Term
from canonical.encoding import canonical_bytes
from canonical.identifiers import Lei
from node.base.identity import is_same_person
from node.publishing.outbox import queue_beside
from node.store.store import each

ID_CHARACTERS = 300
WORDS_CHARACTERS = 2_000
MESSAGES_CHARACTERS = 300_000
BYTES_MAX = 400_000

_FIND = """
    SELECT deed, position, sp, day FROM deed WHERE institution = ?1
    AND (?2 IS NULL OR trade = ?2) AND (?3 IS NULL OR day >= ?3) AND (?4 IS NULL OR day <= ?4)
    ORDER BY position
"""
_WAITING = """
    SELECT CAST(body AS TEXT) FROM outbox WHERE kind = 'deed' AND sender = ?1
    AND (?2 IS NULL OR json_extract(CAST(body AS TEXT), '$.trade') = ?2) ORDER BY id
"""
_IS_KNOWN = """
    SELECT 1 FROM deed WHERE institution = ?1 AND id = ?2 UNION ALL
    SELECT 1 FROM outbox WHERE kind = 'deed' AND sender = ?1
    AND json_extract(CAST(body AS TEXT), '$.id') = ?2
"""


class Did(Term):
    """What somebody has done with an offer (node.acts.offers)."""

    ACTED = "acted"
    PROPOSED = "proposed"
    APPROVED = "approved"
    TURNED_DOWN = "turned down"


class Deed(Canonical):
    """institution: for which. id: of those with the same one, the first counts.

    person: the name by which somebody signs in; full_name: as people know it. trade: its id. position: of the
    trade as that person saw it. offer: its name; act: what kind of offer it is. at: microseconds since 1970,
    UTC. about: the id of the deed that this one answers. words: what the person says to it. messages: what is
    proposed, as it would arrive.
    """

    institution: Lei
    id: Annotated[str, Field(min_length=1, max_length=ID_CHARACTERS)]
    person: Annotated[str, Field(min_length=1)]
    full_name: str
    did: Did
    trade: Annotated[str, Field(min_length=1)]
    position: int
    offer: str
    at: int
    act: str = ""
    about: Annotated[str, Field(max_length=ID_CHARACTERS)] = ""
    words: Annotated[str, Field(max_length=WORDS_CHARACTERS)] = ""
    messages: Annotated[str, Field(max_length=MESSAGES_CHARACTERS)] = ""

    def is_by(self, name: str, full_name: str) -> bool:
        """Whether that person has done it, under this name or at another SP."""
        return is_same_person((name, full_name), (self.person, self.full_name))


DEED: TypeAdapter[Deed] = TypeAdapter(Deed)


class KnownDeed(NamedTuple):
    """A deed, where it stands on the ledger, through which SP it came, and the business day of its seal."""

    deed: Deed
    position: int | None
    sp: str
    day: date | None


def answer_to(proposal: str) -> str:
    """The id of what answers a proposal, so that one answer counts."""
    return f"answer:{proposal}"


def queue_proposal(connection: sqlite3.Connection, deed: Deed) -> None:
    """Queue a proposal, once; anew where the last one like it was answered."""
    name, number = deed.id, 2
    while each(connection, _IS_KNOWN, deed.institution, answer_to(deed.id)):
        deed = deed.model_copy(update={"id": f"{name}:{number}"})
        number += 1
    queue_deed(connection, deed)


def queue_deed(connection: sqlite3.Connection, deed: Deed) -> bool:
    """Queue it for the ledger; False where a deed with its id is known. Raises ValueError if too long."""
    content = canonical_bytes(deed)
    if len(content) > BYTES_MAX:
        raise ValueError(f"a deed has at most {BYTES_MAX} bytes, this one {len(content)}")
    if each(connection, _IS_KNOWN, deed.institution, deed.id):
        return False
    queue_beside(connection, "deed", content, *[deed.institution] * 3)
    return True


def deeds(
    connection: sqlite3.Connection,
    institution: str,
    *,
    trade: str | None = None,
    first: date | None = None,
    last: date | None = None,
) -> Iterator[KnownDeed]:
    """What was done for an institution, about a trade, and on the days from `first` to `last`."""
    days = (one.isoformat() if one is not None else None for one in (first, last))
    for content, position, sp, day in each(connection, _FIND, institution, trade, *days):
        yield KnownDeed(Deed.model_validate_json(content), position, sp, date.fromisoformat(day))
    if last is None:
        for (content,) in each(connection, _WAITING, institution, trade):
            yield KnownDeed(Deed.model_validate_json(content), None, "", None)
