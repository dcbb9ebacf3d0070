"""Find the messages that an unapplied one cites, and the objections that it raises against them."""

import sqlite3
from typing import NamedTuple

from canonical.journal.stances import CHANGES, RESPONSES, Stance, StanceKind
from canonical.message import Role
from node.consortium.network.network_file import Institution
from node.pipeline.clients.client import Client
from node.pipeline.history.by_reference import find_submissions
from node.pipeline.history.references import resolve
from node.pipeline.history.same_trade import has_same_values
from node.pipeline.history.trade_outline import TradeOutline, outline_messages
from node.pipeline.history.versions import find_versions
from node.pipeline.inbound.doubts.unapplied_trades import UnappliedTrade
from node.pipeline.inbound.register.claims import Claim, Term, list_differences
from node.pipeline.inbound.steps.counterparty import list_meant_messages
from node.pipeline.trade_notes.objections import PlacedStance, StanceParties, place_rejected, place_stance


class Citations(NamedTuple):
    """The objections to the cited messages. unknown: the references that name no single submitted one.

    unlike: those that name a message of another security or order, and so may be mistyped.
    """

    held: list[PlacedStance]
    unknown: list[str]
    unlike: list[str]


def place_citations(connection: sqlite3.Connection, client: Client, stated: UnappliedTrade) -> Citations:
    """Place a message's stances. One that only repeats an accepted change raises no objection."""
    found = Citations([], [], [])
    for stance in stated.stances:
        meant = _list_meant(connection, client, stance, stated.counterparty)
        # The register has found each holder that a resolved stance names.
        if not meant or (meant[1:] and not stated.is_resolved):
            found.unknown.append(stance.reference)
            continue
        for between, one in meant:
            if one.kind in CHANGES and _is_unlike(connection, between, one, stated.trade):
                found.unlike.append(one.reference)
            if (
                one.kind is StanceKind.CORRECTS
                and stated.is_row
                and _was_accepted(connection, between, stated.trade)
            ):
                continue  # as in a growing file
            message = stated.reference, stated.content
            placed = place_rejected(connection, between, [one], message, stated.valid, is_local=True)
            found.held.extend(
                each._replace(stance=each.stance._replace(occasion=stated.occasion)) for each in placed
            )
    return found


def name_parties(own: Institution, other: str) -> StanceParties:
    """Return a firm's relationship with a counterparty."""
    return StanceParties(*((own.lei, other) if own.role is Role.BROKER else (other, own.lei)), own.role)


def _list_meant(
    connection: sqlite3.Connection, client: Client, stance: Stance, counterparty: str | None
) -> list[tuple[StanceParties, Stance]]:
    """List the relationship and full reference of each message that a stance may name."""
    own, is_own = client.institution, stance.kind not in RESPONSES
    names = [stance.reference]
    if is_own:  # it may name a correction that was rejected too
        names = [
            one.reference for one in resolve(connection, client.sender, stance.reference).iter_corrected()
        ]
    for name in names:
        found = list_meant_messages(connection, own, name, is_own=is_own)
        # A correction that names another counterparty still means its sender's earlier trade.
        found = {one for one in found if one[1] == counterparty} or found
        meant = [(name_parties(own, other), stance._replace(reference=full)) for full, other in sorted(found)]
        if meant[1:] or any(place_stance(connection, *one, is_local=True) for one in meant):
            return meant
    return []


def _is_unlike(
    connection: sqlite3.Connection, between: StanceParties, stance: Stance, trade: TradeOutline
) -> bool:
    own, other = between.sides
    cited = next(resolve(connection, ("", own), stance.reference, other).iter_submissions(), None)
    differences = list_differences(Claim(trade), Claim(outline_messages(own, cited))) if cited else ()
    return Term.SECURITY in differences or Term.ORDER in differences


def _was_accepted(connection: sqlite3.Connection, between: StanceParties, outline: TradeOutline) -> bool:
    """Return whether a correction with a table's figures has been submitted."""
    if outline.rejected_values or outline.disputed:
        return False
    own, other = between.sides
    for name in filter(None, (*outline.names, *(fund.key for fund in outline.funds))):
        versions = find_versions(connection, own, between.role, other, name, is_upload=False).sent
        for messages in (*versions, *find_submissions(connection, name, own)):
            if messages and messages[0].replaces:
                whole = outline_messages(own, messages)
                if any(
                    has_same_values(outline, one) for one in (whole.split() if outline.is_part else [whole])
                ):
                    return True
    return False
