"""Tells `yakujo check` how this release would treat the node's recent work."""

from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from node.consortium.network.network_file import Network
from node.consortium.setup.key_protection import load_key_protection
from node.consortium.setup.settings import NodeSettings
from node.core.keys.keyring import KeyRing
from node.core.store.file import STORE_FILE
from node.operations.upgrade.recent_work import DAYS
from node.operations.upgrade.trial import try_recent_work
from node.operations.upgrade.trial_report import CAUSES_MAX, ClientCoverage, TrialReport
from node.pipeline.terms.further_parties import PARTY_READERS

_NAMED_MAX: Final = 10  # clients in one warning


class TrialFinding(NamedTuple):
    """A finding of the trial. coverage: set if it says how much of one client's work was tried."""

    is_warning: bool
    text: str
    coverage: ClientCoverage | None = None


def describe_trial(
    settings: NodeSettings, network: Network, *, tries_all: bool = False
) -> Iterator[TrialFinding]:
    """Yield the findings, and then each client's coverage. A node without traffic has none."""
    if not (settings.data_folder / STORE_FILE).exists():
        return
    report = try_recent_work(
        settings,
        network,
        lambda: KeyRing.load(settings.keys_folder, load_key_protection(settings)),
        tries_all=tries_all,
    )
    if not (report.faults or report.senders or report.recent_messages or report.recent_instructions):
        return
    clients = [report.get_coverage(client) for client in report.clients]
    skipped = [one.client for one in clients if _is_skipped(one)]
    idle = [one.client for one in clients if one.client in report.senders and _is_idle(one)]

    warnings = [*_describe_faults(report), *report.iter_warnings()]
    if skipped:
        remedy = "Run `yakujo check --try-all`" if report.is_sample else "Use `yakujo map try` on a sample"
        warnings.append(f"{_name(skipped)}: no recent message, or no instruction, was tried. {remedy}")
    if idle:
        reason = f"no message was accepted in the last {DAYS} days of traffic"
        warnings.append(
            f"{_name(idle)}: nothing was tried, because {reason}. Use `yakujo map try` on a sample"
        )
    yield from (TrialFinding(is_warning=True, text=text) for text in warnings)
    if not warnings:
        text = f"{_format_counts(clients)}: none of those would now be rejected, read differently or held"
        more = ". `yakujo check --try-all` tries the others too" if report.is_sample else ""
        yield TrialFinding(is_warning=False, text=text + more)

    for one in clients:
        is_warning = bool(report.faults) or report.has_changes(one.client) or one.client in (*skipped, *idle)
        yield TrialFinding(is_warning, f"client {one.client}: {_format_counts([one])}", one)


def describe_new_defaults(settings: NodeSettings) -> Iterator[str]:
    """Yield the changes for the clients that rely on a default which the upgrade changes."""
    for client in settings.clients:
        if client.drop_copy or client.blotter is not None:  # it sends no trades
            continue
        if "unknown_code_wait_seconds" not in client.model_fields_set:
            yield (
                f"client {client.name}: a message with an unknown fund or security will wait a day for it."
                " To reject it at once, set unknown_code_wait_seconds = 0"
            )
        if client.format.kind in PARTY_READERS and "all_parties" not in client.reading.model_fields_set:
            yield (
                f"client {client.name}: a message whose party fields name two funds or asset managers will be"
                " rejected. To prefer the usual fields, set all_parties = false under [reading]"
            )


def _is_skipped(one: ClientCoverage) -> bool:
    return one.messages > one.messages_tried == 0 or one.instructions > one.instructions_tried == 0


def _is_idle(one: ClientCoverage) -> bool:
    return not one.messages and not one.instructions


def _describe_faults(report: TrialReport) -> Iterator[str]:
    for reason, _ in report.faults.most_common(CAUSES_MAX):
        yield f"recent messages and instructions could not be tried: {reason}"


def _name(clients: Sequence[str]) -> str:
    more = f" and {len(clients) - _NAMED_MAX} more" if len(clients) > _NAMED_MAX else ""
    return f"client{'s' if len(clients) > 1 else ''} {', '.join(clients[:_NAMED_MAX])}{more}"


def _format_counts(clients: Sequence[ClientCoverage]) -> str:
    """Say how much was tried of these clients' work together."""
    messages = f"{sum(one.messages_tried for one in clients)} of {sum(one.messages for one in clients)}"
    sent = f"{sum(one.instructions_tried for one in clients)} of {sum(one.instructions for one in clients)}"
    return f"tried {messages} messages and {sent} instructions"
