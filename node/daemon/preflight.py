"""The checks of `yakujo check`: find what would keep a node from running or from serving its clients.

Each part is checked as far as the earlier ones allow. Nothing is changed: no folder is made, no port kept.
"""

import os
import sqlite3
from collections.abc import Iterator
from contextlib import closing
from datetime import time
from enum import StrEnum
from os.path import normpath
from pathlib import Path

from adapters.file_errors import describe_os_error, describe_read_error
from adapters.folder_threads import inspect_folders
from adapters.mapping.file import MappingError
from adapters.secret_files import SecretFileError
from node.consortium.nats.config import NatsServerSettings, settings_problems
from node.consortium.nats.route_certificates import list_cluster_hosts, route_file_fault
from node.consortium.nats.server import NatsServerError, find_nats_binary
from node.consortium.network.loader import NetworkError, load_network
from node.consortium.network.network_file import Network
from node.consortium.network_state.replay import check_same_network, replay_acts
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.data_folder import is_running
from node.consortium.setup.key_protection import load_key_protection
from node.consortium.setup.monitoring_settings import LOOPBACK
from node.consortium.setup.settings import (
    ClientSettings,
    EmbeddedLedger,
    NodeSettings,
    SettingsError,
    count_processors,
)
from node.consortium.setup.toml_folder import find_misnamed_files
from node.consortium.watchdog.disk import find_space_shortage, measure_disk
from node.consortium.watchdog.server_files import NatsStoreFiles
from node.core.base.cpu_quota import default_process_count
from node.core.base.output_model import OutputModel
from node.core.base.version import PREVIOUS_RELEASE, is_earlier, read_release
from node.core.keys.files import KeyFileError, load_keys, load_next_key
from node.core.store.file import StoreOutdatedError, connect_for_reading
from node.core.store.migrations import FIRST_VERSION
from node.core.store.sqlite_version import SqliteTooOldError, require_sqlite
from node.core.store.store import STORE_FILE, StoreError, fetch_all
from node.core.store.write_lock import has_reset_bug
from node.daemon.example_values import find_example_values
from node.daemon.interpreter import PythonBuild, measure_interpreter
from node.daemon.link_checks import check_links
from node.daemon.outside_folders import (
    check_mirror,
    describe_hanging,
    describe_unusable,
)
from node.daemon.own_membership import find_membership_problems
from node.daemon.ports import ListeningPort, has_orphaned_server, list_ports, server_ports
from node.daemon.profile_checks import describe_needs
from node.daemon.route_tls import uses_route_tls
from node.daemon.startup import check_member, disk_marks, find_routes_problem, server_settings
from node.daemon.trial_checks import describe_new_defaults, describe_trial
from node.onboarding.new_client.old_mappings import describe_old_drafts, describe_table_migration
from node.operations.governance.code_validation import describe_missing_kinds
from node.operations.monitoring.calendar_alarms import check_calendars
from node.operations.monitoring.certificates import certificate_faults
from node.operations.monitoring.telemetry import build_exporter
from node.operations.upgrade.trial_report import ClientCoverage
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.links import NullRejectionHandler, build_links
from node.pipeline.clients.settings_files import paths_named_in
from node.pipeline.funds.directory import FundDirectory, include_private_funds
from node.pipeline.funds.table import refresh_rows
from node.pipeline.publishing.block_builder import BlockKey
from node.pipeline.publishing.suspension import iter_causes, list_outdated_nodes
from node.pipeline.publishing.upgrade_state import read_node_release
from node.pipeline.replica.assembly import business_date
from node.pipeline.settlement.dispatch.silent_custodians import reads_statuses
from node.pipeline.settlement.records.custodian_coverage import find_coverage_errors
from node.pipeline.terms.counterparty_codes import describe_shadowed_firms
from node.reporting.inspection.market_notices import (
    Departures,
    format_command,
    list_market_notices,
    read_departures,
)
from node.reporting.inspection.mirror_status import check_missing_mirror
from node.web.api.service import http_settings
from node.workflow.users.checks import find_page_problems, find_unserved_users
from node.workflow.users.origins import list_origins
from node.workflow.users.roster import build_roster

FREE_BYTES_MIN = 1024**3
MARKETS = "markets"


class CheckSeverity(StrEnum):
    """The result of a preflight check. error: the node will not run or will not serve a client."""

    OK = "ok"
    WARNING = "warning"
    ERROR = "error"


class PreflightCheck(OutputModel):
    """The result of one preflight check. text: what was found, or the problem and its remedy."""

    subject: str
    verdict: CheckSeverity
    text: str


class CoverageCheck(PreflightCheck):
    """The check that says how much of one client's recent work was tried."""

    coverage: ClientCoverage


async def run_preflight(settings: NodeSettings, *, tries_all: bool = False) -> list[PreflightCheck]:
    """Run all checks that are possible before a node starts. tries_all: all recent work, not a sample."""
    try:
        require_sqlite()
    except SqliteTooOldError as error:
        return [_error("sqlite", f"{error}. Nothing else can be checked until then")]
    checks = [
        _python(measure_interpreter()),
        _sqlite(sqlite3.sqlite_version_info),
        check_processors(settings, count_processors()),
    ]
    try:
        network = load_network(settings.network_file)
        checks += [_describe_network(settings, network), *_network(network)]
    except NetworkError as error:
        rest = [*_without_secret(settings), *_ports(settings), *_catch_os_error("data", _disk(settings))]
        return [*checks, _error("network", f"{error}. Keys and clients cannot be checked until then"), *rest]
    try:
        network_state = load_known_state(settings, network, FIRST_VERSION)
        checks += [*_check_store_version(settings), *_check_releases(settings, network_state)]
        checks += _check_markets(settings, network_state)
    except (StoreError, NetworkError) as error:
        return [*checks, _error("data", error)]
    ending = check_calendars(network_state.now, business_date(network))
    checks += [_warning("calendars", text) for text in ending.values()]
    if kindless := describe_missing_kinds(network_state.now.securities):
        checks.append(_warning("securities", kindless))
    checks += _catch_os_error("keys", _keys(settings, network_state))
    checks += await _ledger(settings, network)
    checks += _catch_os_error("clients", _clients(settings, network_state))
    for client, finding in await check_links(settings):
        verdict = CheckSeverity(finding.verdict)
        checks.append(PreflightCheck(subject=f"client {client}", verdict=verdict, text=finding.text))
    checks += [_warning("custodians", one) for one in _check_custodians(settings, network_state)]
    for is_warning, text in describe_needs(settings, network_state):
        checks.append(_warning("profiles", text) if is_warning else _ok("profiles", text))
    checks += _check_recent_work(settings, network, tries_all=tries_all)
    checks += _catch_os_error("page", _page(settings, network_state))
    checks += _ports(settings)
    checks += _catch_os_error("data", _disk(settings))
    checks += _catch_os_error("mirror", _mirror(settings, network_state))
    checks += _catch_os_error("certificates", _certificates(settings))
    checks += [_warning("examples", text) for text in find_example_values(settings, network_state.now)]
    checks += _times(settings)
    checks += _names(settings)
    checks += _catch_os_error("old days", check_destinations(settings))
    return checks


def _check_recent_work(
    settings: NodeSettings, network: Network, *, tries_all: bool
) -> Iterator[PreflightCheck]:
    for is_warning, text, coverage in describe_trial(settings, network, tries_all=tries_all):
        verdict = CheckSeverity.WARNING if is_warning else CheckSeverity.OK
        if coverage is None:
            yield PreflightCheck(subject="recent work", verdict=verdict, text=text)
        else:
            yield CoverageCheck(subject="recent work tried", verdict=verdict, text=text, coverage=coverage)


def _catch_os_error(subject: str, found: Iterator[PreflightCheck]) -> Iterator[PreflightCheck]:
    """Yield the checks, and turn an inaccessible file into an error so that the others go on."""
    try:
        yield from found
    except OSError as error:
        yield _error(subject, describe_os_error(error))


def _many(count: int, name: str) -> str:
    return f"{count} {name}" if count == 1 else f"{count} {name}s"


def _ok(subject: str, text: str) -> PreflightCheck:
    return PreflightCheck(subject=subject, verdict=CheckSeverity.OK, text=text)


def _warning(subject: str, text: str) -> PreflightCheck:
    return PreflightCheck(subject=subject, verdict=CheckSeverity.WARNING, text=text)


def _error(subject: str, error: object) -> PreflightCheck:
    return PreflightCheck(subject=subject, verdict=CheckSeverity.ERROR, text=str(error))


def _python(found: PythonBuild) -> PreflightCheck:
    if found.is_slow:
        text = (
            f"Python {found.release} in {found.prefix} was compiled without optimisation: a node takes a "
            "quarter more processor time. Install Yakujo with the Python of your distribution"
        )
        return _warning("python", text)
    return _ok("python", f"Python {found.release}, nothing to do")


def _sqlite(release: tuple[int, ...]) -> PreflightCheck:
    shown = f"SQLite {'.'.join(map(str, release))}"
    if has_reset_bug(release):
        reason = (
            "this SQLite version may damage a file that two programs write to at once. Yakujo's own programs "
            "take turns"
        )
        return _ok("sqlite", f"{shown}. Let no other program write to {STORE_FILE}: {reason}")
    return _ok("sqlite", f"{shown}, nothing to do")


def check_processors(settings: NodeSettings, there: int) -> PreflightCheck:
    """Check that the machine's processors (`there`) suffice for the node's processes."""
    usual = default_process_count(there)
    if (wanted := settings.process_count) > max(usual, there):
        text = f"the node uses {wanted} processes, but this machine has {there} processors"
        return _warning("processes", f"{text}: set `processes` in node.toml to {usual}, or leave it out")
    return _ok("processes", f"{wanted} for the node")


def _describe_network(settings: NodeSettings, network: Network) -> PreflightCheck:
    try:
        members = _many(len(load_known_state(settings, network, FIRST_VERSION).now.members), "member")
    except (StoreError, NetworkError):  # reported by the check of the data
        members = _many(len(network.members), "founding member")
    return _ok("network", f"{network.name}, {members}, id {network.id.hex()}")


def _network(network: Network) -> Iterator[PreflightCheck]:
    """Check the references between the network's members, institutions and relationships."""
    for broker, investor in network.first_rules:
        if unknown := [lei for lei in (broker, investor) if lei not in network.by_lei]:
            yield _error(
                "network",
                f"a relationship names {', '.join(unknown)}, which is not a firm in this network",
            )
    names = {member.sp for member in network.members}
    for institution in network.institutions:
        if unknown := sorted({d.sp for d in institution.delegations} - names):
            yield _error(
                "network", f"{institution.name} delegates to {', '.join(unknown)}, which is not a member"
            )
    if network.replicas > len(network.members):
        yield _error(
            "network",
            f"{network.replicas} replicas need as many members, and there are {len(network.members)}",
        )


def _check_markets(settings: NodeSettings, state: NetworkState) -> Iterator[PreflightCheck]:
    """Warn of drift, and mention a network without markets, whose plan may have asked for none."""
    if not state.now.markets:
        yield _ok(
            MARKETS,
            "the network has no market, so foreign trades must state their settlement date, and no date is "
            f"checked against their holidays. To vote for the shipped ones: `{format_command(settings)}`",
        )
    recorded = Departures()
    if (path := settings.data_folder / STORE_FILE).exists():
        with closing(connect_for_reading(path, FIRST_VERSION)) as connection:
            recorded = read_departures(connection)
    for text in list_market_notices(settings, state, business_date(state.genesis), recorded):
        yield _warning(MARKETS, text)


def load_known_state(settings: NodeSettings, network: Network, oldest: int | None = None) -> NetworkState:
    """Load members, firms and funds from the store, or return the founding state if there is no store.

    oldest: the oldest store version to accept; by default this release's. No migration changes these rows.
    """
    path, state = settings.data_folder / STORE_FILE, NetworkState(network)
    if path.exists():
        with closing(connect_for_reading(path, oldest)) as connection:
            check_same_network(connection, network)
            replay_acts(state, connection)
            if fetch_all(connection, "SELECT 1 FROM sqlite_master WHERE name = 'fund'"):  # since 0.5.0
                refresh_rows(connection, state.fund_rows)
    return state


def _check_store_version(settings: NodeSettings) -> Iterator[PreflightCheck]:
    """Warn that the next start migrates the store, because going back is free only until then."""
    if (path := settings.data_folder / STORE_FILE).exists():
        try:
            connect_for_reading(path).close()
        except StoreOutdatedError:
            text = "To migrate it, start the node with `yakujo run`; first resolve the other findings"
            yield _warning("data", f"{path} is the store of an earlier release. {text}")


def _check_releases(settings: NodeSettings, state: NetworkState) -> Iterator[PreflightCheck]:
    """Fail in a network that would suspend this release, and warn of an upgrade without a way back."""
    if (path := settings.data_folder / STORE_FILE).exists():
        with closing(connect_for_reading(path, FIRST_VERSION)) as connection:
            yield from (_error(name, text) for name, text in iter_causes(connection, state, settings.sp))
            if settings.sp in list_outdated_nodes(connection, state):
                text = f"{settings.sp} has not made {PREVIOUS_RELEASE} final, so its upgrade is final at once"
                yield _warning("upgrade", f"{text}, and it cannot go back to the release that it has now")
            if is_earlier(read_node_release(connection, settings.sp), read_release()):
                yield from (_ok("new defaults", text) for text in describe_new_defaults(settings))


def _check_custodians(settings: NodeSettings, state: NetworkState) -> list[str]:
    directory = FundDirectory(state)
    funds = (one for lei in state.served_by(settings.sp) for one in directory.search(lei))
    chosen = {(one.investor, one.account.code) for one in funds if one.custodian}
    return list(find_coverage_errors(settings.clients, include_private_funds(state), chosen))


def _keys(settings: NodeSettings, network_state: NetworkState) -> Iterator[PreflightCheck]:
    try:
        wrapping = load_key_protection(settings)
        keys = load_keys(settings.keys_folder, wrapping)
        following = load_next_key(settings.keys_folder, wrapping)
        check_member(settings, network_state.genesis, keys)
    except (KeyFileError, SecretFileError, SettingsError) as error:
        yield _error("keys", error)
        return
    owned = [keys.signing, *([following] if following else [])]
    faults = find_membership_problems(
        settings, network_state, keys, BlockKey(settings.sp, network_state, owned)
    )
    for about, fault in faults.items():
        yield _warning(about, fault) if about == "member" else _error("member", fault)
    encrypted = "unencrypted, readable only by this user"
    if settings.passphrase_file or settings.token:
        encrypted = "encrypted"
    yield _ok("keys", f"for {settings.sp} and {_many(len(keys.institutions), 'firm')}, {encrypted}")


def _without_secret(settings: NodeSettings) -> list[PreflightCheck]:
    """Return an error if the cluster secret is missing or inaccessible."""
    if not isinstance(settings.ledger, EmbeddedLedger):
        return []
    path = settings.ledger.cluster_secret_file
    try:
        path.stat()
    except FileNotFoundError:
        remedy = "copy it from another member, as all members share this secret"
        if not settings.ledger.routes:
            remedy += ". If you are the only member, write 32 random letters into it, with mode 0600"
        return [_error("ledger", f"there is no {path}: {remedy}")]
    except OSError as error:
        return [_error("ledger", describe_read_error(path, error))]
    return []


async def _ledger(settings: NodeSettings, network: Network) -> list[PreflightCheck]:
    chosen = settings.ledger
    if not isinstance(chosen, EmbeddedLedger):
        return [_warning("ledger", f"external at {', '.join(chosen.servers)}: checked when the node starts")]
    if faults := _without_secret(settings):
        return faults
    checks = []
    if chosen.cluster_secret_file.stat().st_mode & 0o077:
        checks.append(
            _error("ledger", f"{chosen.cluster_secret_file} is open to other users: run chmod 600 on it")
        )
    if (others := network.replicas - 1) > len(chosen.routes):
        text = (
            f"{network.replicas} replicas need routes to {others} other members, and {len(chosen.routes)} "
            "are set:"
            " add their cluster ports to routes under [ledger]"
        )
        checks.append(_error("ledger", text))
    try:
        server = server_settings(settings, chosen, network)
        binary = await find_nats_binary(server)
        stored = NatsStoreFiles(server.directory, str(server.stream)).read_replicas()
        replicas = _many(stored or network.replicas, "replica")
        if not stored and network.lone_founder and chosen.routes:  # grown: the founding count is outdated
            replicas = "no replica on this host"
        checks.append(_ok("ledger", f"embedded, {binary}, {replicas}"))
        checks += [_error("ledger", problem) for problem in settings_problems(server)]
        checks += _routes(settings, network, server)
    except (SecretFileError, NatsServerError) as error:
        checks.append(_error("ledger", error))
    return checks


def _routes(settings: NodeSettings, network: Network, server: NatsServerSettings) -> Iterator[PreflightCheck]:
    """Check the routes between the members' nats-servers."""
    if problem := find_routes_problem(server, network):
        yield _error("routes", problem)
    if fault := route_file_fault(server):
        yield (_error if is_running(settings.data_folder) else _warning)("routes", fault)
    if server.cluster_host in LOOPBACK and not LOOPBACK.issuperset(list_cluster_hosts(server)):
        text = "no other machine can reach: set it to this machine's address, unless a tunnel leads here"
        yield _warning("routes", f"host under [ledger] is {server.cluster_host}, which {text}")
    if uses_route_tls(settings, network):
        hosts = ", ".join(list_cluster_hosts(server))
        yield _ok("routes", f"encrypted. The other members must reach this nats-server as one of {hosts}")
    elif server.routes and server.cluster_host not in LOOPBACK:
        text = "unencrypted, so the cluster secret can be intercepted: set route_tls in node.toml"
        yield _warning("routes", text)


def _clients(settings: NodeSettings, network_state: NetworkState) -> Iterator[PreflightCheck]:
    for client in settings.clients:
        yield from _client(client, network_state.now, settings)
        yield from _link(client)
        if settings.standby is not None and client.link.standby_obstacle:
            yield _error(f"client {client.name}", client.link.standby_obstacle)
    try:
        build_links(settings, NullRejectionHandler())
        http_settings(settings)
    except SettingsError as error:
        yield _error("links", error)
    if not settings.clients:
        yield _warning("clients", "no clients are set up: add their files to clients/")
    served = network_state.served_by(settings.sp).difference(
        network_state.now.sponsors
    )  # guests need no client
    for lei in sorted(served - {client.institution for client in settings.clients}):
        name = network_state.now.by_lei[lei].name
        yield _warning("clients", f"{name} ({lei}) has delegated to {settings.sp}, but no client has its LEI")


def _page(settings: NodeSettings, network_state: NetworkState) -> Iterator[PreflightCheck]:
    if settings.page is None:
        if settings.user_files:
            yield _warning("page", "nobody in people/ can sign in: node.toml has no [page]")
        return
    entries, faults = build_roster(settings, network_state.now)
    faults += settings.page.check_approvals(network_state.now.by_lei)
    for fault in (*find_page_problems(settings.page), *faults):
        yield _error("page", fault)
    for text in find_unserved_users(entries, network_state.served_by(settings.sp)):
        yield _warning("page", text)
    many = "1 person" if len(entries) == 1 else f"{len(entries)} people"
    yield _ok("page", f"{list_origins(settings.page)[0]}, for {many}")


def _client(settings: ClientSettings, network: Network, node: NodeSettings) -> Iterator[PreflightCheck]:
    subject = f"client {settings.name}"
    if settings.institution not in network.by_lei:
        text = "is not in this network: check the LEI, or add the firm"
        yield _error(subject, f"institution {settings.institution} {text}")
        return
    try:
        client = build_client(settings, network, node.provider_bic)
        client.format.load_secrets()
    except (MappingError, SettingsError, SecretFileError) as error:
        yield _error(subject, error)
    else:
        receives = "receives instructions" if settings.instructions else "receives only copies"
        does = f"reads {', '.join(settings.reads)}" if settings.reads else receives
        format_and_link = f"{settings.format.kind}, {does}, {settings.link.description}"
        yield _ok(subject, f"{client.institution.name}, {format_and_link}")
        yield from (_warning(subject, text) for text in describe_table_migration(settings))
        yield from (
            _warning(subject, text) for text in describe_shadowed_firms(settings.counterparties, network)
        )
        folder = node.file.parent if node.file else Path()
        yield from (_warning(subject, text) for text in describe_old_drafts(client, folder))
        given = settings.model_fields_set
        if "affirmations" not in given and client.may_affirm:
            text = (
                "a trade is held if it affirms other figures than the firm's own. Set"
                ' affirmations = "automatic" to confirm that, or "deliberate" if it compares first'
            )
            yield _warning(subject, text)
        if settings.instructions and "confirms_cancellations" not in given and not reads_statuses(client):
            text = (
                "it reads no status, so a replacement waits until a user records the cancellation. Set"
                " confirms_cancellations = false if the bank confirms none, or true if it does so otherwise"
            )
            yield _warning(subject, text)


def _link(client: ClientSettings) -> Iterator[PreflightCheck]:
    subject, link = f"client {client.name}", client.link
    if link.exposure_warning:
        yield _error(subject, link.exposure_warning)
    if link.caution:
        yield _warning(subject, link.caution)
    if link.pattern_warning:  # other patterns of the client may take files
        yield _warning(subject, link.pattern_warning)
    if link.advice:
        yield _warning(subject, link.advice)


def _ports(settings: NodeSettings) -> Iterator[PreflightCheck]:
    """Check that each port is free, except those that this node already holds."""
    uses: dict[tuple[str, int], dict[str, ListeningPort]] = {}
    for port in list_ports(settings):
        uses.setdefault((port.host, port.port), {})[port.setting] = port
    running, old = is_running(settings.data_folder), has_orphaned_server(settings)
    if old and not running:
        yield _warning("ports", "a killed node's nats-server is still running: `yakujo run` stops it first")
    own = tuple(server_ports(settings.ledger)) if old and isinstance(settings.ledger, EmbeddedLedger) else ()
    for (host, number), by_setting in uses.items():
        first = next(iter(by_setting.values()))
        if len(by_setting) > 1:
            yield _error("ports", f"{host}:{number} is set as {' and as '.join(by_setting)}: change one")
        elif not running and first not in own and (reason := first.why_taken()):
            yield _error("ports", reason)


def _disk(settings: NodeSettings) -> Iterator[PreflightCheck]:
    folder = settings.data_folder
    if fault := describe_unusable(folder, "the node needs a folder"):
        yield _error("data", fault)
        return
    space = measure_disk(folder)
    shown = f"{folder}, {space.free_bytes / 1024**3:.1f} GiB free"
    if want := find_space_shortage(space, disk_marks(settings), is_low=False):
        yield _warning("data", f"clients' messages will be rejected: {want}")
    elif space.free_bytes < FREE_BYTES_MIN:
        yield _warning("data", f"{shown}: free up disk space")
    else:
        yield _ok("data", shown)


def _mirror(settings: NodeSettings, state: NetworkState) -> Iterator[PreflightCheck]:
    for missing in check_missing_mirror(settings, state).values():
        yield _warning("mirror", f"no new client can be activated, because {missing}")
    if text := check_mirror(settings):
        yield _warning("mirror", text)


def _certificates(settings: NodeSettings) -> Iterator[PreflightCheck]:
    for text in certificate_faults(settings).values():
        yield _warning("certificates", text)


def _times(settings: NodeSettings) -> Iterator[PreflightCheck]:
    """Warn of times written as a number, such as 2.30, which means seconds after midnight."""
    times = {"scrub_at": settings.scrub_at}
    if settings.old_days is not None:
        times["old_days.at"] = settings.old_days.at
    for name, at in times.items():
        if at.hour == at.minute == 0 and at != time.min:
            text = f'{name} is {at:%H:%M:%S}: if another time is meant, write it as "02:30"'
            yield _warning("settings", text)


def _names(settings: NodeSettings) -> Iterator[PreflightCheck]:
    """Warn of client and user files that the node ignores, and of unexpanded ~ or $ in paths."""
    if settings.file is not None:
        own = settings.file.parent
        for path in {path for part in (settings, *settings.clients) for path in paths_named_in(part)}:
            parts = path.parts[len(own.parts) :] if path.is_relative_to(own) else ()
            if strange := next((part for part in parts if part == "~" or part.startswith("$")), ""):
                text = f"{normpath(path)} contains {strange}, which is not expanded: write the full path"
                yield _warning("settings", text)
        for subject in ("clients", "people"):
            for text in find_misnamed_files(settings.file.parent / subject):
                yield _warning(subject, text)


def check_destinations(settings: NodeSettings) -> Iterator[PreflightCheck]:
    """Check the folder for archived days and the settings of the telemetry collector."""
    if settings.old_days is not None:
        folder = settings.old_days.folder
        found = inspect_folders([folder], lambda one: one.is_dir() and os.access(one, os.W_OK | os.X_OK))
        if not found:
            yield _warning("old days", describe_hanging(folder))
        elif found[folder]:
            yield _ok("old days", f"archived in {folder}")
        else:
            text = "is not a writable folder: create or mount it, or no days can be archived"
            yield _warning("old days", f"{folder} {text}")
    try:
        if collector := build_exporter(settings):
            collector.close()
    except SettingsError as error:
        yield _error("telemetry", error)
