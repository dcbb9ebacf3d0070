"""Tells `yakujo check` how this release would treat the node's recent work."""

from collections.abc import Iterator

from adapters.errors import YakujoError
from node.consortium.network.network_file import Network
from node.consortium.setup.key_protection import load_key_protection
from node.consortium.setup.settings import NodeSettings
from node.core.keys.keyring import KeyRing
from node.core.store.file import STORE_FILE
from node.core.store.internal_errors import describe_error
from node.operations.upgrade.trial import try_recent_work


def describe_trial(settings: NodeSettings, network: Network) -> Iterator[tuple[bool, str]]:
    """Yield the findings, each with whether it is a warning. A node without traffic has none."""
    if not (settings.data_folder / STORE_FILE).exists():
        return
    try:
        report = try_recent_work(
            settings, network, lambda: KeyRing.load(settings.keys_folder, load_key_protection(settings))
        )
    except Exception as error:  # noqa: BLE001 - it is reported, and must not hide the other checks
        reason = str(error) if isinstance(error, YakujoError) else describe_error(error)
        yield True, f"recent messages and instructions could not be tried: {reason}"
        return
    warnings = list(report.iter_warnings())
    yield from ((True, text) for text in warnings)
    if not warnings and (report.messages or report.instructions):
        counts = f"messages: {report.messages.total()}, instructions: {report.instructions.total()}"
        yield False, f"nothing would now be rejected, read differently or held ({counts})"
