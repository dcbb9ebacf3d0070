"""A firm's signed statement that users of its provider's desk may work for it, or no longer may."""

from collections.abc import Mapping
from typing import Annotated, Final, Literal

from pydantic import Field

from adapters.clock import epoch_microseconds
from canonical.base import Canonical
from canonical.encoding import canonical_bytes
from canonical.identifiers import Lei
from node.consortium.setup.cards import SetupError
from node.core.keys.identity import InstitutionIdentity, sign_statement, verify_statement
from node.core.ledger.entry import DocumentEntry
from node.pipeline.clients.people_changes import ChangeState, PeopleChange, list_people_changes
from node.pipeline.clients.people_records import (
    DESK_ACTIONS,
    PeopleAction,
    PeopleProposal,
    PeopleStep,
    build_people_entry,
    list_people_records,
)
from node.pipeline.clients.permissions import PageRole
from node.pipeline.publishing.capabilities import DESK_GRANTS, list_lacking
from node.reporting.inspection.store_reader import StoreReader

USERS_MAX: Final = 200
_SIGNER: Final = "(identity key)"  # no user has this login
_AHEAD_MICROSECONDS: Final = 300 * 1_000_000  # by which a signer's clock may be fast


class DeskStatement(Canonical):
    """A firm's grant of roles to a provider's staff. Without roles it ends their access.

    users: the full name of each, by login. at: when the identity key signed, in microseconds since 1970.
    """

    grant: Literal["desk"] = "desk"
    institution: Lei
    provider: str
    users: Annotated[dict[str, str], Field(min_length=1, max_length=USERS_MAX)]
    roles: tuple[Literal["look", "act", "approve"], ...]
    at: int
    signature: str = ""

    def bytes_to_sign(self, network: bytes) -> bytes:
        """Return the bytes that the identity key signs. network: the network's id."""
        return f"{network.hex()}\n".encode() + canonical_bytes(self.model_copy(update={"signature": ""}))

    def sign(self, identity: InstitutionIdentity, network: bytes) -> "DeskStatement":
        """Return the statement with the firm's signature."""
        signature = sign_statement(identity.signing, self.bytes_to_sign(network))
        return self.model_copy(update={"signature": signature})


def build_desk_entries(
    view: StoreReader, statement: DeskStatement, desk: Mapping[str, str]
) -> list[DocumentEntry]:
    """Check a statement, and return its ledger entries. desk: the desk users' names. Raises SetupError."""
    state, sp, lei = view.network_state, view.settings.sp, statement.institution
    if statement.provider != sp or lei not in state.now.served_by(sp):
        raise SetupError(f"this is for {statement.provider}, if it acts for {lei}: submit it at that node")
    firm = state.now.by_lei[lei]
    if not verify_statement(firm.identity_key, statement.bytes_to_sign(state.id), statement.signature):
        raise SetupError("not signed for this network by the firm's identity key: sign it again")
    if list_lacking(view.connection, DESK_GRANTS, [sp]):
        raise SetupError("a desk needs this node's upgrade to be final: see `yakujo status`")
    changes = list_people_changes(list_people_records(view.connection, lei))
    by, entries = PeopleStep(person=_SIGNER, full_name=firm.name, at=statement.at), list[DocumentEntry]()
    for name, full_name in statement.users.items():
        done = (one for one in changes if one.state is ChangeState.DONE and one.proposal.name == name)
        earlier = [one for one in done if one.proposal.action in DESK_ACTIONS]
        if statement.roles:
            _check_grant(statement, name, desk, earlier)
        elif not earlier:
            raise SetupError(f"the firm has granted nothing to {name}: check the login, and sign again")
        proposal = PeopleProposal(
            by=by if statement.roles else by.model_copy(update={"at": epoch_microseconds()}),
            channel="signature",
            action=PeopleAction.GRANT if statement.roles else PeopleAction.REVOKE,
            name=name,
            full_name=full_name or earlier[-1].proposal.full_name,
            roles_before=earlier[-1].proposal.roles if earlier else (),
            roles=tuple(map(PageRole, statement.roles)),
        )
        entries.append(build_people_entry(state, sp, lei, proposal))
    return entries


def _check_grant(
    statement: DeskStatement, name: str, desk: Mapping[str, str], earlier: list[PeopleChange]
) -> None:
    if desk.get(name) != statement.users[name]:
        raise SetupError(
            f"no desk user has the login {name} and the name {statement.users[name]!r}: compare them with"
            " `yakujo user list`"
        )
    if statement.at > epoch_microseconds() + _AHEAD_MICROSECONDS:
        raise SetupError("the statement is dated in the future: correct the signer's clock, and sign again")
    # The provider keeps the file, and must not be able to undo a revocation with it.
    if any(step.at >= statement.at for one in earlier for step in (one.proposal.by, *one.approvals)):
        raise SetupError(
            f"the statement was used already, or the firm has changed the access of {name} since it signed:"
            " ask for a new one"
        )
