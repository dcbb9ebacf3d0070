"""Guests of the scene's firms, added as two of the sponsor's users would."""

import asyncio
import sqlite3
from contextlib import closing
from datetime import date

from canonical.identifiers import FundAccount
from canonical.settlement.standing_details import StandingDetail
from canonical.trade import SettlementSide
from node.consortium.network.guest import Guest, new_guest_id
from node.consortium.network_state.replay import load_network_state
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.settings import ClientSettings, GuestSettings
from node.core.store.store import STORE_FILE
from node.pipeline.clients.people_records import PeopleStep
from node.pipeline.funds.records import Fund
from node.pipeline.guests.records import GuestDecision, GuestProposal, build_guest_entry
from node.pipeline.guests.updates import GuestUpdate, split_updates
from node.pipeline.publishing.outbox import queue_public
from scenes.nodes.network_setup import BROKER, lei
from scenes.nodes.scene import PACE, Node, Scene
from scenes.settlement.complete_ssis import PLACE

NAME, LEI, BIC = "Hinoki Capital", lei("TESTHINOKI"), "HINOJPJT"
MAKER, CHECKER = (PeopleStep(person=name, full_name=name.title(), at=0) for name in ("maker", "checker"))


def build_ssi(agent: str = "GCUSJPJT", account: str = "G-700") -> StandingDetail:
    """Build an SSI for all of a guest's trades."""
    return StandingDetail(
        since=date(2020, 1, 1), place=PLACE, own=SettlementSide(agent=agent, account=account)
    )


def new_guest(sponsor: str = BROKER, **fields) -> GuestUpdate:
    """Build a guest with an SSI. The broker's has the funds F1 and F2."""
    guest = Guest(
        **{"id": new_guest_id(sponsor), "name": NAME, "lei": LEI, "bic": BIC, **fields}, sponsor=sponsor
    )
    codes = ("F1", "F2") if sponsor == BROKER else ()
    funds = tuple(Fund(investor=guest.id, account=FundAccount(code=code)) for code in codes)
    return GuestUpdate(guest=guest, funds=funds, details=(build_ssi(),))


def let_sponsor(node: Node, *sponsors: str) -> None:
    """Let firms add guests at a node, and their messages wait for one as long as by default."""
    node.guests = GuestSettings(sponsors=sponsors)
    wait = {"unknown_code_wait_seconds": ClientSettings.model_fields["unknown_code_wait_seconds"].default}
    node.clients = tuple(one.model_copy(update=wait) for one in node.clients)


def queue_guests(node: Node, *updates: GuestUpdate, approvers=(CHECKER,), channel="page") -> None:
    """Have a node publish a proposal of guests, and its approvals."""
    with closing(sqlite3.connect(node.folder / STORE_FILE)) as connection, connection:
        where = (load_network_state(connection, node.network), node.sp, updates[0].guest.sponsor)
        for some in split_updates(updates):
            entry = build_guest_entry(*where, GuestProposal(by=MAKER, channel=channel, updates=some))
            queue_public(connection, entry)
            for by in approvers:
                decision = GuestDecision(by=by, about=entry.document_id.hex(), approves=True)
                queue_public(connection, build_guest_entry(*where, decision))


async def add_guests(scene: Scene, node: Node, *updates: GuestUpdate, **options) -> None:
    """Add or change guests, and wait for all that follows. `node.guests` must list the sponsor."""
    queue_guests(node, *updates, **options)
    await asyncio.sleep(2 * PACE.look)  # the publisher's next round
    await scene.settled()


def load_state(node: Node) -> NetworkState:
    """Load the network state from a node's store."""
    with closing(node.reading()) as connection:
        return load_network_state(connection, node.network)
