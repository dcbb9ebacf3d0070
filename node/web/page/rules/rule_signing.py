"""The form for signing rules under a mandate, and the list of firms that have signed or declined."""

from dataclasses import dataclass
from datetime import date
from typing import NamedTuple

from adapters.messages import CodedText, render
from canonical.encoding import canonical_bytes
from node.consortium.network_state.proposals import Proposal
from node.core.rules.document import RulesDocument
from node.pipeline.clients.permissions import Permission
from node.reporting.inspection.rule_proposals import find_mandate_problem
from node.reporting.inspection.store_reader import StoreReader
from node.web.page.shell.views import Viewer


@dataclass(frozen=True, slots=True)
class SigningOffer:
    """The values of the macro `signing_form`. problem: why the rules need the identity key, if they do."""

    fields: dict[str, str]
    problem: str
    can_sign: bool


class Signer(NamedTuple):
    """A firm's signature or refusal. sp: the provider through which its staff acted; empty for its key."""

    called: str
    position: int
    sp: str
    is_refusal: bool = False


def build_signing_offer(
    store: StoreReader, reader: Viewer, document: RulesDocument, today: date, proposal: str = ""
) -> SigningOffer:
    """Build the form for signing some rules. proposal: its id, if the counterparty has proposed them."""
    problem = find_mandate_problem(store, reader.rights.institution, document, today)
    fields = {"proposal": proposal} if proposal else {"document": canonical_bytes(document).decode()}
    return SigningOffer(
        fields, render_for(reader, problem), not problem and reader.person.may(Permission.ACT)
    )


def list_signers(store: StoreReader, proposal: Proposal) -> list[Signer]:
    """List the signatures of a proposal, and its refusal, in the ledger's order."""
    mandates = store.network_state.mandates
    found = [
        Signer(store.name_of(lei), position, record.sp if (record := mandates.records.get(position)) else "")
        for lei, position in proposal.supporters.items()
    ]
    if (refusal := mandates.find_refusal(proposal)) and proposal.ended is not None:
        found.append(
            Signer(store.name_of(refusal.act.institution), proposal.ended, refusal.sp, is_refusal=True)
        )
    return found


def render_for(reader: Viewer, text: CodedText | None) -> str:
    """Return a text in the reader's language; an empty one for None."""
    return render(reader.language, text.code, **text.parameters) if text else ""
