"""The references of confirmations that a node writes for a trust bank, where the broker has sent none."""

import hashlib
import sqlite3
from collections.abc import Collection
from typing import Final

from adapters.mapping.converters.short_references import lookup_digest
from canonical.agreed.record import AgreedPart, AgreedTrade
from canonical.message import Affirmation, Kind, whole_reference
from canonical.result import Result
from node.core.store import decrypted_table, outcome_table
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.history.agreed_trades import find_agreed, load_agreed

_KIND: Final = "generated"


def generate_reference(subject: str, detail: str) -> str:
    """Derive the same reference on every node. With a part's number it fits SWIFT's 16 characters."""
    number = int.from_bytes(hashlib.sha256(f"{subject}/{detail}".encode()).digest())
    return "Y" + "".join("0123456789ABCDEFGHJKMNPQRSTVWXYZ"[number >> 5 * place & 31] for place in range(11))


def name_confirmation(agreed: AgreedTrade, first_part: str) -> str:
    """Return the reference of a revision's generated confirmation that begins with a part."""
    return generate_reference(agreed.trade, f"{agreed.position} {first_part}")


def index_confirmations(connection: sqlite3.Connection, agreed: AgreedTrade) -> None:
    """Index a revision's generated references like the broker's own, so that a trust bank can cite them."""
    names = (name_confirmation(agreed, part.id) for part in _list_unconfirmed(agreed, ()))
    rows = [
        (one, agreed.position, agreed.broker, _KIND, agreed.investor, lookup_digest(one)) for one in names
    ]
    decrypted_table.insert_references(connection, rows)


def _list_unconfirmed(agreed: AgreedTrade, funds: Collection[str]) -> list[AgreedPart]:
    held = (part for part in agreed.parts if not funds or part.figures.account.code in funds)
    return [part for part in held if all(one.kind is not Kind.CONFIRMATION for one in part.sources)]


def find_cited_parts(
    connection: sqlite3.Connection, message: Affirmation, funds: Collection[str]
) -> list[AgreedPart]:
    """List the parts in force that an affirmation means by a generated reference; none if any has changed.

    funds: the account codes of the trust bank; empty for all.
    """
    name, number = whole_reference(message.answers)
    query = "SELECT position FROM reference WHERE reference = ? AND counterparty = ? AND kind = ?"
    rows = fetch_all(
        connection, declare(query, "reference", reference=1, party=2), name, message.investor.lei, _KIND
    )
    for result in (one for (position,) in rows for one in outcome_table.outcomes_at(connection, position)):
        agreed = load_agreed(connection, result) if isinstance(result, Result) else None
        parts = _list_unconfirmed(agreed, funds) if agreed is not None else []
        if agreed is not None and parts and name_confirmation(agreed, parts[0].id) == name:
            cited = [
                one
                for n, one in enumerate(parts, 1)
                if number in (None, n) and message.account in (None, one.figures.account)
            ]
            current = {
                (one.figures, one.terms): one
                for one in (find_agreed(connection, agreed.trade) or agreed).parts
            }
            found = [current[key] for one in cited if (key := (one.figures, one.terms)) in current]
            return found if len(found) == len(cited) else []
    return []
