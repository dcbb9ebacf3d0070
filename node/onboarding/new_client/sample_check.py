"""Load a drafted client as the node would, and read its sample with it."""

from collections.abc import Callable, Collection, Iterator, Mapping
from pathlib import Path

from adapters.catalog import LAYOUTS
from adapters.errors import YakujoError
from adapters.messages import code_of
from canonical.message import Kind, Role
from canonical.problems import Rule
from node.consortium.network.network_file import Institution, copy_network
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.settings import ClientSettings, load_client_settings
from node.onboarding.fix_tools.log_analysis import find_log_problems
from node.onboarding.mapping_tools.check import check_mapping_file
from node.onboarding.mapping_tools.selection import load_client_mappings
from node.onboarding.mapping_tools.trial import MappingTrial, try_mappings
from node.onboarding.new_client.client_files import ClientFiles
from node.onboarding.new_client.drafts import is_fix_log, is_other_type
from node.onboarding.new_client.table_mapping import UNFINISHED
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.client import clear_mapping_cache
from node.pipeline.clients.table_client import TableClient

_UNKNOWN = (Rule.UNKNOWN_PARTY, Rule.UNKNOWN_ACCOUNT, Rule.UNKNOWN_INSTRUMENT)
_EFFECTS = ("upload_file_rejected", "upload_rows_rejected", "upload_block_rejected")
_REHEARSED = ("swift_mt", "iso20022")
_TRADES = {
    Role.BROKER: {Kind.EXECUTION_NOTICE, Kind.CONFIRMATION},
    Role.INVESTOR: {Kind.ALLOCATION_INSTRUCTION, Kind.INVESTOR_CALCULATION, Kind.AFFIRMATION},
}


def find_draft_problems(
    files: ClientFiles,
    firm: Institution,
    state: NetworkState,
    provider_bic: str | None,
    try_file: Callable[[bytes, ClientSettings], MappingTrial],
) -> list[str]:
    """List all that keeps a draft from use. Unknown parties, securities and funds do not."""
    network = state.now
    if firm.lei not in network.by_lei:
        network = copy_network(network, institutions=(*network.institutions, firm))
    clear_mapping_cache()
    try:
        settings = load_client_settings(files.draft)
        own = [files.mappings / f"{name}.toml" for name in settings.reads.values()]
        if unfinished := [one for one in own if one.exists() and UNFINISHED.encode() in one.read_bytes()]:
            return [f"{one}:1: {UNFINISHED.removeprefix('# ')}" for one in unfinished]
        if findings := [one for path in own if path.exists() for one in check_mapping_file(str(path))]:
            return [f"{one.file}:{one.line or 1}: {one.text}" for one in findings]
        client = build_client(settings, network, provider_bic)
        if settings.drop_copy:
            return []
        if is_fix_log(files.sample):
            return find_log_problems(files.sample, settings, firm.role, state)
        if isinstance(client, TableClient):
            trials = {path: try_file(path.read_bytes(), settings) for path in files.list_samples()}
            # A blotter has no dry run that would list its unknown codes as obstacles.
            is_unread = settings.blotter is not None and all(
                one.rejected or one.silent for trial in trials.values() for one in trial.messages
            )
            return list(dict.fromkeys(_list_causes(trials, () if is_unread else _UNKNOWN)))
        return _try_file(files, firm.role, state, has_layout=settings.format.kind in LAYOUTS)
    except YakujoError as error:
        return str(error).splitlines()


def find_malformed_samples(files: ClientFiles, state: NetworkState) -> list[str]:
    """List the faults in MT or ISO 20022 samples that no master data cures."""
    if load_client_settings(files.draft).format.kind not in _REHEARSED:
        return []
    # The firm is asked about each type that no mapping reads. The rehearsal counts the rejected ones.
    return _list_rejections(
        {path: _drop_other_types(one) for path, one in _try_samples(files, state).items()}
    )


def _drop_other_types(trial: MappingTrial) -> MappingTrial:
    kept = tuple(one for one in trial.messages if not is_other_type(one))
    return trial.model_copy(update={"messages": kept, "rejected": sum(one.rejected for one in kept)})


def _try_samples(files: ClientFiles, state: NetworkState) -> dict[Path, MappingTrial]:
    mappings = load_client_mappings(str(files.draft), files.draft.parent)
    codes = load_client_settings(files.draft).counterparties
    return {
        path: try_mappings(path.read_bytes(), mappings, state, counterparties=codes)
        for path in files.list_samples()
    }


def _list_rejections(trials: Mapping[Path, MappingTrial]) -> list[str]:
    if not (rejected := sum(one.rejected for one in trials.values())):
        return []
    count = sum(len(one.messages) for one in trials.values())
    return [f"{rejected} of the sample's {count} messages are rejected", *_list_causes(trials)]


def _try_file(files: ClientFiles, role: Role, state: NetworkState, *, has_layout: bool) -> list[str]:
    trials = _try_samples(files, state)
    messages = [one for trial in trials.values() for one in trial.messages]
    has_trades = not _TRADES[role].isdisjoint(kind for message in messages for kind in message.kinds)
    # A standard message may depend on other files and on master data, so the rehearsal judges it.
    if has_trades and not has_layout:
        return []
    if rejections := _list_rejections(trials):
        return rejections
    if not has_trades:
        return [f"the sample has no trade of the role {role.value}: give another sample or --role"]
    return []


def _list_causes(trials: Mapping[Path, MappingTrial], tolerated: Collection[Rule] = ()) -> Iterator[str]:
    """Yield the problems that are causes. The others only say what a cause has stopped."""
    for number, (path, trial) in enumerate(trials.items()):
        file = f"{path.name.partition('-')[2] if number else 'first file'}, " if len(trials) > 1 else ""
        for one in (field for message in trial.messages for field in message.fields):
            if one.problem and one.rule not in tolerated and code_of(one.problem).get("code") not in _EFFECTS:
                yield f"{file}{f'line {one.line}, ' if one.line else ''}{one.native}: {one.problem}"
