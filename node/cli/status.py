"""`yakujo status`: show a node's health."""

import typer
from rich.console import Console
from rich.table import Table

from node.cli.market_clock import MarketClock
from node.cli.market_notice import print_notice
from node.cli.options import HERE, AsJson, Folder, make_console, print_json
from node.cli.prose import format_count
from node.cli.trade_texts import name_status
from node.consortium.setup.node_folder import NODE_FILE
from node.consortium.setup.settings import load_valid_settings
from node.core.base.exit_codes import FOUND, LACKS_CONTRACT
from node.pipeline.contracts.matching_status import NodeState
from node.reporting.audit.scrub import ScrubReport
from node.reporting.inspection.archive_status import UNCONFIRMED_MAX, ArchivedDaysStatus
from node.reporting.inspection.config_errors import list_config_errors
from node.reporting.inspection.disk_forecast import DiskStatus
from node.reporting.inspection.processes import MATCH_WORKER
from node.reporting.inspection.status import NodeStatus, read_node_status
from node.reporting.inspection.store_reader import open_reader
from node.reporting.inspection.upgrade_status import PendingUpgrade


def status(folder: Folder = HERE, *, as_json: AsJson = False) -> None:
    """Show a node's health: ledger, other members, clients, waiting messages, trades, alarms.

    Lines that begin with ! need your attention. The node need not be running. Exit code 0: healthy. 1:
    something needs your attention. 2: there is no such node, or its node.toml is invalid. 3: the node runs
    but matches nothing, because it lacks the matching version that the output names.
    """
    settings, unreadable = load_valid_settings(folder / NODE_FILE)
    with open_reader(settings) as view:
        found = read_node_status(view, list_config_errors(view, unreadable))
        clock = MarketClock(view.network.time_zone)
    if as_json:
        print_json(found)
    else:
        print_status(found, clock, make_console())
    if found.state is NodeState.LACKS_CONTRACT:
        raise typer.Exit(LACKS_CONTRACT)
    raise typer.Exit(FOUND if found.findings else 0)


def print_status(found: NodeStatus, clock: MarketClock, console: Console) -> None:
    """Print a node's status: ledger, members, clients, sessions, votes and findings."""
    table = Table(show_header=False, box=None, pad_edge=False)
    for name, value in _lines(found, clock):
        table.add_row(name, value)
    console.print(table)
    console.print(_members(found, clock))
    for queue in found.deliveries:
        since = f"since {clock.at(queue.oldest)}" if queue.oldest else "for you (alarm `in doubt`)"
        waits = f", {queue.waiting} waiting {since}" if queue.waiting else ""
        held = (
            f", {queue.held_back} not sent: withdrawn, or left to another provider" if queue.held_back else ""
        )
        console.print(f"client {queue.client}: {queue.delivered} delivered{held}{waits}")
    if found.archived_days:
        _print_unconfirmed(console, found.archived_days)
    _print_intake(console, found, clock)
    for session in found.sessions:
        away = "logged off by an operator" if session.held_off else "away"
        state = "logged on" if session.connected else away
        numbers = f"next numbers {session.next_sent} out, {session.next_received} in"
        if session.next_sent is None:
            numbers = f"{session.received:,} received, {session.sent:,} sent"
        console.print(f"{session.protocol} {session.session} at {session.address}: {state}, {numbers}")
    for refused in found.refused_logons:
        times = f", {refused.times} times" if refused.times > 1 else ""
        whose = f"of {refused.client}, " if refused.client else ""
        console.print(
            f"logon rejected, {whose}{refused.peer}, {clock.at(refused.at)}{times}: {refused.reason}"
        )
    for operated in found.operated:
        console.print(f"{clock.at(operated.at)} operator command: {operated.text}")
    _print_attention(console, found)


def _print_upgrade(console: Console, upgrade: PendingUpgrade) -> None:
    console.print(
        f"The upgrade to {upgrade.release} is not final.{' These wait:' if upgrade.waiting else ''}"
    )
    table = Table(show_header=False, box=None, padding=(0, 0, 0, 1))
    for protection in upgrade.waiting:
        table.add_row(" -", protection)
    console.print(table)
    for advice in upgrade.iter_advice():
        console.print(advice, markup=False)


def _print_attention(console: Console, found: NodeStatus) -> None:
    if found.upgrade is not None:
        _print_upgrade(console, found.upgrade)
    for vote in found.votes:
        console.print(f"open vote {vote}. `yakujo network approve` votes for it", soft_wrap=True)
    for notice in found.market_notices:
        print_notice(console, notice)
    for finding in found.findings:
        console.print(f"! {finding}", style="bold red")


def _lines(found: NodeStatus, clock: MarketClock) -> list[tuple[str, str]]:
    running = "not running"
    if found.running:
        running = f"running, process {found.pid}" if found.pid else "starting"
    if found.reading:
        running += f", {found.reading.description}"
    last = f", last block {clock.at(found.last_block)} by {found.last_block_sp}" if found.last_block else ""
    passed = f", {found.passed_over} blocks skipped" if found.passed_over else ""
    agreed = f"all members have signed up to {found.agreed_size}" if found.agreed_size is not None else "open"
    waiting = f"{found.outbox} {'entry' if found.outbox == 1 else 'entries'}"
    return [
        ("node", f"{found.sp}, {running}"),
        ("release", f"{found.release}{', the upgrade is not final' if found.upgrade else ''}"),
        *(found.host.lines if found.host else ()),
        *([("other nodes", others)] if (others := _releases(found)) else []),
        ("processes", _processes(found)),
        ("network", found.network),
        ("times", f"in {clock.time_zone}"),
        ("ledger", f"{found.sequence} blocks, {found.size} entries{last}{passed}"),
        ("root", found.root),
        ("ledger time", _time(found, clock)),
        ("agreement", agreed),
        ("watchdog", f"{found.guard.word.value}: {found.guard.text}" if found.guard else "-"),
        ("redundancy", _redundancy(found)),
        *([("mirror", str(found.mirror or "none"))] if found.mirror or found.replicas == 1 else []),
        ("scrub", _scrub(found.last_scrub, clock)),
        ("unpublished", f"{waiting}{', a block is in flight' if found.in_flight else ''}"),
        ("matching", _matching(found)),
        ("arrived", _arrived(found)),
        ("results", _counted(found.results)),
        ("trades", _trades(found)),
        *([("archived", _archived(found.archived_days))] if found.archived_days else []),
        ("disk", f"{_disk(found.disk)}, store {_size(found.disk.store_bytes)}"),
        ("forecast", _forecast(found.disk)),
        *([("archive disk", f"{_disk(other)}; {_forecast(other)}")] if (other := found.archive_disk) else []),
    ]


def _releases(found: NodeStatus) -> str:
    return "\n".join(
        f"{one.sp}, release {one.release or 'unknown'}{', not final' if one.is_upgrade_pending else ''}"
        for one in (*found.members, *found.added_nodes)
        if one.sp != found.sp
    )


def _redundancy(found: NodeStatus) -> str:
    measured = found.guard.failures_survived if found.guard else None
    replicas = (found.guard.replicas if found.guard else None) or found.replicas
    if replicas == 1:
        return "1 replica, the ledger survives no host failure"
    count = replicas // 2 if measured is None else measured
    failures = f"{count or 'no'} host {'failures' if count > 1 else 'failure'}"
    return f"{replicas} replicas, the ledger survives {'at most ' if measured is None else ''}{failures}"


def _disk(disk: DiskStatus) -> str:
    return f"{disk.used_percent} % used, {_size(disk.free_bytes)} free"


def _forecast(disk: DiskStatus) -> str:
    if disk.growth_bytes_per_day is None:
        return "none until the node has run for a day"
    if disk.days_left is None:
        return "disk usage has not grown"
    days = "day" if disk.days_left == 1 else "days"
    return f"grows by {_size(disk.growth_bytes_per_day)} a day, {disk.days_left:,} {days} left"


def _processes(found: NodeStatus) -> str:
    text = ", ".join(f"{one.name} {one.memory_bytes / 1_000_000:.0f} MB" for one in found.processes)
    return text.replace(MATCH_WORKER, "match worker") or "-"


def _time(found: NodeStatus, clock: MarketClock) -> str:
    if found.time is None:
        return "none yet"
    stands = (
        f", does not advance: it waits for {', '.join(held)}" if (held := found.time.held_back_by) else ""
    )
    return f"{clock.at(found.time.at)}, {found.time.lag_seconds:.1f} s behind this clock{stands}"


def _arrived(found: NodeStatus) -> str:
    refused = found.refused_among_ordered
    return _counted(found.arrivals) + (
        f"; {refused} messages in ordered files were rejected" if refused else ""
    )


def _trades(found: NodeStatus) -> str:
    waits = found.awaiting_trust_bank
    counts = ", ".join(
        f"{name_status(code).lower()}: {count:,}" for code, count in found.trades.items() if count
    )
    return (counts or "none") + (f"; {waits} wait for a trust bank's affirmation" if waits else "")


def _matching(found: NodeStatus) -> str:
    if found.waits is None:
        return "running" if found.running else "not running"
    return f"stopped: {found.waits.text}; {found.waits.submissions} submissions wait"


def _scrub(last: ScrubReport | None, clock: MarketClock) -> str:
    if last is None:
        return "none yet"
    if last.found:
        return f"{clock.at(last.began)}: {format_count(last.found, 'finding')}"
    read = f"{format_count(last.blocks, 'block')} checked" if last.blocks else "no blocks to check"
    return f"{clock.at(last.began)}: {read}, no findings"


def _archived(days: ArchivedDaysStatus) -> str:
    if not days.days:
        after = days.after_days
        return (
            "off: see [old_days]"
            if after is None
            else f"none yet: days are archived after {format_count(after, 'day')}"
        )
    span = days.first if days.days == 1 else f"{days.first} to {days.last}"
    stopped = "; off now" if days.after_days is None else ""
    return f"{format_count(days.days, 'day')}, {span}, {_size(days.bytes)}{stopped}"


def _print_unconfirmed(console: Console, days: ArchivedDaysStatus) -> None:
    for group in days.unconfirmed:
        at_least = "at least " if group.count == UNCONFIRMED_MAX else ""
        console.print(
            f"client {', '.join(group.custodians)}: {at_least}{format_count(group.count, 'instruction')}"
            f" of {group.institution} never confirmed, due since {group.since};"
            f" oldest: {', '.join(group.references)}",
            markup=False,
        )
    if days.unconfirmed:
        console.print(
            "Unconfirmed instructions cannot be archived, so the store grows. Ask the custodian for its"
            " confirmations (MT544 to MT547, sese.025), for a statement of transactions (MT536), or to"
            " report them as cancelled."
        )


def _print_intake(console: Console, found: NodeStatus, clock: MarketClock) -> None:
    for file in found.files:
        console.print(f"file {file.name} of {file.client}: {file.stored:,} of {file.rows:,} rows stored")
    for code in found.unknown_codes:
        waiting = f"{code.count:,} of {', '.join(code.clients)} waiting until {clock.at(code.deadline)}"
        console.print(f"unknown {code.kind} {code.code}: {waiting}", markup=False)


def _members(found: NodeStatus, clock: MarketClock) -> Table:
    table = Table(
        "member", "blocks", "last block", "signed up to", "entries since", "agrees", box=None, pad_edge=False
    )
    for member in found.members:
        for node in (member, *(one for one in found.added_nodes if one.owner == member.sp)):
            agrees = {True: "yes", False: "NO", None: "-"}[node.agrees]
            signed, lag = ("-" if n is None else str(n) for n in (node.signed_size, node.lag))
            name = node.sp if node is member else f"+ {node.sp}"
            table.add_row(name, str(node.blocks), clock.at(node.last_block), signed, lag, agrees)
    if found.added_nodes:
        table.caption, table.caption_justify = "+ a node of the member above, without a vote", "left"
    return table


def _size(count: int) -> str:
    return f"{count / 1_000_000_000:.1f} GB" if count >= 1_000_000_000 else f"{count / 1_000_000:.1f} MB"  # noqa: PLR2004 - bytes in a GB


def _counted(counts: dict[str, int]) -> str:
    return ", ".join(f"{count} {name}" for name, count in counts.items()) or "none"
