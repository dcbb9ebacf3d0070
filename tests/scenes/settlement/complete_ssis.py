"""The SSIs of the scene's firms, with which each of their trades can be instructed."""

from contextlib import closing
from datetime import date

from canonical.encoding import canonical_bytes
from canonical.settlement.standing_details import StandingDetail
from canonical.trade import SettlementSide
from node.consortium.encryption.document import DocumentKind, encrypt_document, new_document
from node.consortium.encryption.document_store import long_lived_readers
from node.consortium.network_state.replay import load_network_state
from node.core.store.store import STORE_FILE
from node.pipeline.publishing.outbox import queue_public
from node.pipeline.ssis.ssi import (
    SsiDecision,
    SsiProposal,
    build_ssi_entry,
    has_ssis,
    next_decision_number,
)
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL
from scenes.stores.plain_store import open_sqlite

PLACE = "JJSDJPJT"
OWN_SIDES = {
    BROKER: SettlementSide(agent="BAGTJPJT", account="B-100"),
    INVESTOR: SettlementSide(agent="CUSTJPJT"),
    RIVAL: SettlementSide(agent="CUSTJPJT"),
}


def queue_ssis(node, firms) -> None:
    """Have a node publish one approved SSI for each of these firms that has none yet."""
    with closing(open_sqlite(node.folder / STORE_FILE)) as connection, connection:
        state = load_network_state(connection, node.network)
        for firm in firms:
            if has_ssis(connection, firm):
                continue
            detail = StandingDetail(since=date(2020, 1, 1), place=PLACE, own=OWN_SIDES[firm])
            queue_approved(connection, state, firm, 1, details=(detail,))


async def approve_ssis(scene, node, firm: str, *details: StandingDetail) -> None:
    """Have two users of a firm approve SSIs at a node, and wait for all that follows."""
    await scene.settled()
    with closing(open_sqlite(node.folder / STORE_FILE)) as connection, connection:
        state = load_network_state(connection, node.network)
        queue_approved(connection, state, firm, next_decision_number(connection, firm), details=details)
    await scene.settled()


def queue_approved(connection, state, firm: str, number: int, **changes) -> None:
    """Queue a proposal of SSIs or funds, and its approval."""
    proposal = SsiProposal(person="maker", full_name="Maker", at=0, **changes)
    document = new_document(state.id, firm, firm, DocumentKind.STANDING_DETAILS, canonical_bytes(proposal))
    approval = SsiDecision(
        person="checker", full_name="Checker", at=0, about=document.id.hex(), approves=True, number=number
    )
    queue_public(connection, encrypt_document(document, long_lived_readers(state, firm, firm)))
    queue_public(connection, build_ssi_entry(state, firm, approval))
