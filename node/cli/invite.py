"""`yakujo network invite` and `yakujo network join`, and the steps before a vote to admit a member."""

import asyncio
from datetime import date
from pathlib import Path
from typing import Annotated

import typer
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from node.cli.options import HERE, Folder, PassphraseFile, ask_if_missing
from node.cli.prose import print_prose
from node.consortium.network.act import AdmitMember
from node.consortium.network.act_descriptions import fingerprint
from node.consortium.network.loader import load_network
from node.consortium.network.network_file import Member
from node.consortium.network_state.state import ActRejectedError, NetworkState
from node.consortium.network_state.vote_checks import ReleaseLackingError
from node.consortium.setup.cards import SetupError, load_card, validate_sp_name
from node.consortium.setup.data_folder import is_running
from node.consortium.setup.ledger_section import update_ledger_section
from node.consortium.setup.lone_network import NewProvider, check_host, is_wildcard
from node.consortium.setup.monitoring_settings import LOOPBACK
from node.consortium.setup.node_folder import NODE_FILE
from node.consortium.setup.settings import EmbeddedLedger, NodeSettings, load_without_clients
from node.consortium.setup.trial import FIRST_PORT
from node.core.keys.node_keys import format_signing_key
from node.daemon.operator_commands import READ_AGAIN, OperatorCommand, send_command
from node.daemon.ports import ListeningPort
from node.daemon.preflight import load_known_state
from node.operations.governance.act_submission import build_act_entries
from node.operations.governance.candidates import (
    is_deciding_vote,
    list_voters,
    trust_candidate,
    wait_for_candidate,
)
from node.operations.recovery.invitation import accept_invitation, read_invitation, write_invitation
from node.pipeline.replica.ledger_head import read_ledger_head
from node.reporting.inspection.store_reader import open_reader

ASK_SECONDS_MIN = 3.0

Host = Annotated[str | None, typer.Option(metavar="ADDRESS", help="Where other members reach this machine.")]


def invite(
    sp: Annotated[str, typer.Argument(metavar="SP", help="The new provider's or node's name.")],
    folder: Folder = HERE,
    *,
    own: Annotated[
        bool, typer.Option("--own", help="Invite another node of this member, which gets no vote.")
    ] = False,
    host: Host = None,
    output: Annotated[
        Path | None, typer.Option(metavar="FILE", help="The file to write; by default SP.invitation.toml.")
    ] = None,
) -> None:
    """Write an invitation with which another provider sets up its node.

    The file contains the cluster's secret: hand it over like a password. A lone provider's first invitation
    opens its cluster port, which pauses answers for some seconds; clients stay connected. A running node
    reloads its settings. The command can be repeated. With --own, the name begins with this member's, as
    in sp1-b.
    """
    path = output or Path(f"{sp}.invitation.toml")
    if path.exists():
        read_invitation(path)  # no other file is overwritten
    settings = load_without_clients(folder / NODE_FILE)
    network = load_network(settings.network_file)
    _check_invitation(load_known_state(settings, network), settings.sp, validate_sp_name(sp), is_own=own)
    ledger = _embedded(settings)
    if not ledger.routes:
        _open_cluster_port(folder, settings, host)
    elif host not in {None, ledger.host}:
        raise SetupError(f"the cluster port is already open at {ledger.host}: leave out --host")
    settings = load_without_clients(folder / NODE_FILE)
    _reload(settings)
    write_invitation(path, sp, settings, _embedded(settings), is_own=own)
    print_prose(f"Wrote {path}. Hand it over like a password.")
    print_prose(f"network id {network.id.hex()}")
    ports = "the cluster port of every other node" if own else f"port {ledger.cluster_port}"
    print_prose(f"Next: open {ports} to {sp}, which runs `yakujo network join`.")


def _check_invitation(state: NetworkState, inviter: str, sp: str, *, is_own: bool) -> None:
    """Raise SetupError if the ledger would not admit the invited node. It changes `state`."""
    if owner := state.owners.get(inviter):
        raise SetupError(f"{inviter} is a node of {owner}, and cannot invite: do this at {owner}")
    if state.is_member(sp):
        raise SetupError(f"{sp} is already a member: choose another name")
    if not is_own:
        return
    if silent := [one for one in state.public.voters if one not in state.installed]:
        raise SetupError(f"{silent[0]} has not announced its release: repeat this once its node has run")
    key = format_signing_key(Ed25519PrivateKey.generate().public_key())  # the node has none yet
    try:
        state.apply(inviter, AdmitMember(member=Member(sp=sp, signing_key=key, owner=inviter)), 0, date.min)
    except ReleaseLackingError as error:
        raise SetupError(f"{sp} cannot be added: {error}, and has run `yakujo node finalize`") from error
    except ActRejectedError as error:
        raise SetupError(f"{sp} cannot be added: {error}") from error


def join(
    invitation: Annotated[
        Path, typer.Argument(metavar="INVITATION", help="The file from `yakujo network invite`.")
    ],
    folder: Folder = HERE,
    *,
    host: Host = None,
    bic: Annotated[str | None, typer.Option(help="This provider's BIC.")] = None,
    port: Annotated[
        int,
        typer.Option(min=1024, max=65_533, help="The first of three ports; members connect to the second."),
    ] = FIRST_PORT,
    passphrase_file: PassphraseFile = None,
) -> None:
    """Create a node from an invitation, and the card that the members vote for.

    At a terminal the command asks for missing values. It can be repeated, and keeps the keys that it made.
    """
    found = read_invitation(invitation)
    bic = ask_if_missing(bic or found.bic, "--bic", "this provider's BIC")
    host = ask_if_missing(host, "--host", "the address at which other members reach this machine")
    provider = NewProvider(found.sp, bic, host, port, passphrase_file)
    card = accept_invitation(folder, found, provider)
    print_prose(f"Made the node of {found.sp} in {folder}.")
    print_prose(f"network id {found.network.id.hex()}")
    print_prose(f"{found.sp} signs with the key {fingerprint(load_card(card).member.signing_key)}")
    if found.owner is not None:
        print_prose(
            f"Next: {found.owner} runs `yakujo network admit` with {card}. Then start `yakujo run {folder}`."
        )
        return
    print_prose(
        f"Next: open {provider.address} to the members, and start `yakujo run {folder}`. "
        f"Send {card} to the members, who vote with `yakujo network admit`. The node waits until then."
    )


def prepare_admission(folder: Path, act: AdmitMember, address: str | None, wait_seconds: float) -> None:
    """Add a route to a candidate, and before the deciding vote wait until it has caught up.

    address: from the card of `yakujo network join`. Raises SetupError, ActSubmissionError.
    """
    settings = load_without_clients(folder / NODE_FILE)
    ledger, sp = settings.ledger, act.member.sp
    with open_reader(settings) as view:
        # No majority waits for an added node. It calls the members itself, and stays out of their routes,
        # from whose number a new nats-server derives its quorum. See node.daemon.added_routes.
        if not isinstance(ledger, EmbeddedLedger) or act.member.owner is not None:
            return
        build_act_entries(view, [act], None)  # rejects a vote without effect
        is_deciding = is_deciding_vote(view.network_state, act, settings.sp)
        sequence = read_ledger_head(view.connection).sequence
    if not (address or view.network.lone_founder):
        if is_deciding:
            _warn_unless_caught_up(settings, act, sequence, wait_seconds)
        return
    if not ledger.routes:
        text = f"{sp} cannot reach this node, yet every later vote would need it: see `yakujo network invite`"
        is_from_init_alone = not view.network.institutions
        if address or is_from_init_alone or is_running(settings.data_folder):
            raise SetupError(text)
        print_prose(text, stderr=True)  # earlier releases let a stopped node get its routes after the vote
        return
    if is_deciding:
        reported = _wait_until_caught_up(settings, act, sequence, wait_seconds)
        address = address or reported
    if address:
        _add_route(folder, settings, address)


def repeat_admission(folder: Path, act: AdmitMember, address: str) -> str | None:
    """If this member's vote is cast or needless, only add the route, and return what to report."""
    settings, sp = load_without_clients(folder / NODE_FILE), act.member.sp
    with open_reader(settings) as view:
        state = view.network_state
    if act.member in state.now.added_nodes:
        return f"{sp} is already a node of {act.member.owner}."
    if act.member in state.now.members:
        text = f"{sp} is already a member."
    elif settings.sp in list_voters(state, act) and not is_deciding_vote(state, act, settings.sp):
        text = f"{settings.sp} has already voted for {sp}, which needs more votes."
    else:
        return None
    _add_route(folder, settings, address)
    return text


def _add_route(folder: Path, settings: NodeSettings, address: str) -> None:
    ledger = settings.ledger
    if isinstance(ledger, EmbeddedLedger) and ledger.routes and not is_wildcard(address.rpartition(":")[0]):
        if address not in ledger.routes:
            update_ledger_section(folder / NODE_FILE, {"routes": [*ledger.routes, address]})
        _reload(settings)


def _wait_until_caught_up(settings: NodeSettings, act: AdmitMember, sequence: int, seconds: float) -> str:
    """Let the candidate connect, and return its address once it has applied block `sequence`."""
    sp = act.member.sp
    if not is_running(settings.data_folder):
        raise SetupError(f"{sp} must catch up with this node before the deciding vote: start the node")
    trust_candidate(settings.data_folder, act.member)
    print_prose(f"Waiting until the node of {sp} has read the ledger.", stderr=True)
    report = asyncio.run(wait_for_candidate(settings, act.member, sequence, max(seconds, ASK_SECONDS_MIN)))
    if report is None:
        raise SetupError(
            f"{sp} has not caught up with the ledger, so no vote was cast. Check that its node runs this "
            "release and reaches the members' cluster ports, then repeat this command"
        )
    return report.address


def _warn_unless_caught_up(settings: NodeSettings, act: AdmitMember, sequence: int, seconds: float) -> None:
    """Wait for a candidate, but allow the vote anyway: earlier releases do not report their progress."""
    sp = act.member.sp
    if seconds and is_running(settings.data_folder):
        print_prose(f"Waiting up to {seconds:g} s until the node of {sp} has read the ledger.", stderr=True)
        if asyncio.run(wait_for_candidate(settings, act.member, sequence, seconds)):
            return
    print_prose(
        f"{sp} has not reported that it has read the ledger, but counts towards every majority after this "
        "vote. Check that its node runs.",
        stderr=True,
    )


def _embedded(settings: NodeSettings) -> EmbeddedLedger:
    if not isinstance(settings.ledger, EmbeddedLedger):
        raise SetupError("this node's nats-server is external: add a member with `yakujo init --member`")
    return settings.ledger


def _open_cluster_port(folder: Path, settings: NodeSettings, host: str | None) -> None:
    """Give a lone founder's server a route to itself, with encryption unless node.toml turns it off."""
    ledger = _embedded(settings)
    if load_network(settings.network_file).lone_founder != settings.sp:
        raise SetupError("routes under [ledger] is empty: list the members' cluster ports there first")
    known = None if ledger.host in LOOPBACK else ledger.host
    host = ask_if_missing(host or known, "--host", "the address at which other members reach this machine")
    check_host(host)
    if problem := ListeningPort(host, ledger.cluster_port, "cluster_port under [ledger]").why_taken():
        raise SetupError(problem)
    routes, is_encrypted = [f"{host}:{ledger.cluster_port}"], ledger.route_tls is not False
    update_ledger_section(folder / NODE_FILE, {"host": host, "routes": routes, "route_tls": is_encrypted})


def _reload(settings: NodeSettings) -> None:
    if not is_running(settings.data_folder):
        return
    if refused := send_command(settings, OperatorCommand(word=READ_AGAIN)).refused:
        raise SetupError("\n".join((*refused, "correct this, and repeat the command")))
