"""`yakujo fix learn`: draft a client's file from a recorded log, and list what would still be rejected."""

from collections.abc import Sequence
from pathlib import Path

from adapters.formats.fix.format import FixFormat
from adapters.links.fix.settings import FixLinkSettings
from canonical.message import Role
from canonical.problems import Rule
from node.consortium.network.network_file import Institution, Network, copy_network
from node.consortium.network.placeholder import build_placeholder_network
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.settings import ClientSettings, NodeSettings
from node.core.base.output_model import OutputModel
from node.onboarding.fix_tools.client_draft import ADMINISTRATIVE, ClientDraft, draft_client_file
from node.onboarding.fix_tools.conventions import FixConvention, InferenceConfidence, infer_conventions
from node.onboarding.fix_tools.dialect import DialectMapping, draft_dialect
from node.onboarding.fix_tools.log_evidence import (
    ClientNotInLogError,
    LogParties,
    ObservedMessage,
    RecordedHeader,
    collect_tag_values,
    identify_parties,
)
from node.onboarding.fix_tools.recorded_log import read_fix_log
from node.onboarding.fix_tools.trial_parser import TrialParser, TrialRejection
from node.pipeline.clients.client import Client
from node.pipeline.terms.counterparty_codes import get_addressee
from node.reporting.inspection.store_reader import load_current_state

READ_MAX = 5_000  # client messages analysed: more add little, and take minutes
FRONT_OFFICE = frozenset("679BCDEFGHKLMNRSVWXYj")
"""The message types of orders, quotes, news, market data and business rejects, which a sample may have."""

# Placeholder LEIs for when there is no network.
_SOMEBODY = {Role.BROKER: "YAKUJOTRIALBROKER023", Role.INVESTOR: "YAKUJOTRIALFUNDS0017"}


class FixLogAnalysis(OutputModel):
    """The result of `fix learn`: a drafted client's file and the findings from the log.

    messages, sent, read: counts of all messages, the client's business messages, and those parsed. cut: lines
    of truncated messages. mended: lines with a wrong length or checksum. master_data: whether parties,
    securities and funds were looked up. file: the drafted text. dialect: client-specific mappings.
    """

    messages: int
    sent: int
    read: int
    cut: tuple[int, ...]
    mended: tuple[int, ...]
    client: str
    master_data: bool
    lessons: tuple[FixConvention, ...]
    refused: tuple[TrialRejection, ...]
    file: str
    dialect: tuple[DialectMapping, ...]


def analyze_log(
    path: Path,
    node: NodeSettings | None,
    sender: str = "",
    institution: str = "",
    counterparty: str = "",
    *,
    role: Role | None = None,
) -> FixLogAnalysis:
    """Analyze a FIX log and draft the client's file. node: supplies the master data.

    sender, institution: the client's CompID and LEI, if known. counterparty: the LEI of its only one.
    role: the firm's, where the node does not know it.
    Raises LogFileError, ClientNotInLogError, UnsupportedFixVersionError.
    """
    state = load_current_state(node) if node is not None else None
    recording = read_fix_log(path)
    headers = [RecordedHeader.of(message) for message in recording.messages]
    firm = state.now.by_lei.get(institution) if state else None
    parties = identify_parties(headers, sender, firm.role if firm else role)
    headers = [one for one in headers if {one.sender, one.target} <= {parties.client, parties.other, ""}]
    draft = draft_client_file(parties, headers)
    business = [one for one in headers if one.sender == parties.client and one.type not in ADMINISTRATIVE]
    read = business[:READ_MAX]
    settings = draft.client(_SOMEBODY[parties.role])
    codec = settings.whole_format.codec(next(iter(settings.reads)), {})
    assert isinstance(codec, FixFormat)
    observed = [ObservedMessage(one, codec.decode(one.recorded.raw)[0].fields) for one in read]
    known = _institution(state.now if state else None, observed, parties.role, institution)
    if known is not None:
        draft.put("", "institution", known.lei, *_why(known, institution))
    elif institution:
        draft.put("", "institution", institution, InferenceConfidence.CERTAIN, "from the command line")
    for client in node.clients if node is not None else ():
        if isinstance(client.link, FixLinkSettings) and client.link.role == "acceptor":
            draft.put("link", "host", client.link.host, InferenceConfidence.LIKELY, f"same as {client.name}")
            draft.put("link", "port", client.link.port, InferenceConfidence.LIKELY, f"same as {client.name}")
    trial = _trial(draft, state if known else None, known.lei if known else _SOMEBODY[parties.role])
    refused = trial.refused(read)
    if counterparty:
        _put_addressee(draft, read, refused, parties.role, counterparty)
    return FixLogAnalysis(
        messages=len(recording.messages),
        sent=len(business),
        read=len(read),
        cut=recording.cut,
        mended=tuple(message.line for message in recording.messages if message.mended),
        client=parties.client,
        master_data=known is not None,
        lessons=tuple(infer_conventions(observed, codec.dictionary)),
        refused=tuple(refused),
        file=draft.text(),
        dialect=tuple(draft_dialect(trial.client, refused)),
    )


def _put_addressee(
    draft: ClientDraft,
    sent: Sequence[RecordedHeader],
    refused: Sequence[TrialRejection],
    role: Role,
    lei: str,
) -> None:
    """Let a log's only addressee stand for the counterparty, if messages are rejected for naming none."""
    missing = {(one.type, one.field) for one in refused if one.rule is Rule.REQUIRED}
    if missing and len(codes := {get_addressee(one.fields) for one in sent}) == 1:
        draft.put("counterparties", code := codes.pop(), lei, InferenceConfidence.LIKELY)
        if missing - {(one.type, one.field) for one in _trial(draft, None, _SOMEBODY[role]).refused(sent)}:
            draft.notes.append(f"messages to {code} that name no counterparty go to {lei}")
        else:
            draft.settings["counterparties"].clear()


def find_log_problems(path: Path, client: ClientSettings, role: Role, state: NetworkState) -> list[str]:
    """List why a client's settings would reject its first messages in a log, apart from master data."""
    parties, business = list_sent_messages(path, client)
    if parties.role is not role:
        return [f"{parties.client} has the role {parties.role.value} in the log: correct --role or --sender"]
    firms = build_placeholder_network(_SOMEBODY[Role.BROKER], _SOMEBODY[Role.INVESTOR])
    [weekdays] = firms.calendars  # it also covers a log that is older than the network's calendar
    calendars = (weekdays, *(one for one in state.now.calendars if one.name != weekdays.name))
    known = NetworkState(copy_network(firms, markets=state.now.markets, calendars=calendars))
    placeholder = Client(client.model_copy(update={"institution": _SOMEBODY[role]}), known.now, None)
    known.cross_reference = state.cross_reference  # a listing may supply the currency
    refused = TrialParser(placeholder, known, master_data=False).refused(business[:READ_MAX])
    return [
        f"line {one.line}, {one.type}, {one.field}: {one.text}" for one in refused if one.type in client.reads
    ]


def list_sent_messages(path: Path, client: ClientSettings) -> tuple[LogParties, list[RecordedHeader]]:
    """Return the parties of a log, and the post-trade messages that a client has sent in it."""
    headers = [RecordedHeader.of(message) for message in read_fix_log(path).messages]
    link = client.link
    parties = identify_parties(headers, link.target_comp_id if isinstance(link, FixLinkSettings) else "")
    own = (one for one in headers if one.sender == parties.client and one.target in (parties.other, ""))
    skipped = ADMINISTRATIVE | FRONT_OFFICE.difference(client.reads)
    return parties, [one for one in own if one.type not in skipped]


def _institution(
    network: Network | None, observed: Sequence[ObservedMessage], role: Role, lei: str
) -> Institution | None:
    """Find the client's institution: by `lei`, by party ids in the log, or as the only one in its role."""
    if network is None:
        return None
    if lei and lei not in network.by_lei:
        raise ClientNotInLogError(
            f"{lei} is not a firm in the node's network: list the firms with `yakujo network members`"
        )
    if lei:
        return network.by_lei[lei]
    able = [one for one in network.institutions if one.role is role]
    codes = collect_tag_values(observed)
    named = {value for place, seen in codes.items() if place.endswith("448") for value in seen.values}
    found = [one for one in able if named & {one.lei, one.bic, *(code.code for code in one.codes)}]
    return next(iter(found or able), None) if len(found or able) == 1 else None


def _why(known: Institution, given: str) -> tuple[InferenceConfidence, str]:
    return (
        (InferenceConfidence.CERTAIN, "from the command line")
        if given
        else (InferenceConfidence.LIKELY, f"{known.name}, by the parties in the log")
    )


def _trial(draft: ClientDraft, state: NetworkState | None, institution: str) -> TrialParser:
    """Build a trial parser; without a network, use two placeholder institutions and no master data."""
    looked_up = state is not None
    network = (
        state.now if state else build_placeholder_network(_SOMEBODY[Role.BROKER], _SOMEBODY[Role.INVESTOR])
    )
    return TrialParser(
        Client(draft.client(institution), network, None), state or network, master_data=looked_up
    )
