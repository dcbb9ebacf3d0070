"""Raise alarms when the page or the metrics cannot be served. The node keeps running without them."""

import asyncio
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial

import psutil

from adapters.messages import CodedText
from node.consortium.setup.settings import NodeSettings
from node.core.store.alarms import sync_alarms
from node.core.store.file import StoreFullError
from node.core.store.store import Store
from node.daemon.ports import ListeningPort, optional_ports
from node.workflow.users.checks import find_page_problems

LOOK_SECONDS = 60.0
SOON_SECONDS = 5.0
CONFIRM_SECONDS = 1.0
_ABOUT = "port/"


async def watch_ports(current: Callable[[], NodeSettings], store: Store) -> None:
    """Check the page and metrics periodically, raising and clearing alarms. current: the settings."""
    pause = SOON_SECONDS
    while True:
        found = await asyncio.to_thread(_unserved, current())
        if found:  # the page's own process may have bound its port, and not listen yet
            await asyncio.sleep(CONFIRM_SECONDS)
            found = await asyncio.to_thread(_unserved, current())
        with suppress(StoreFullError):  # the next check reports it
            await store.write(partial(sync_alarms, about=_ABOUT, found=found))
        await asyncio.sleep(SOON_SECONDS if found else pause)
        pause = LOOK_SECONDS


def _unserved(settings: NodeSettings) -> dict[str, CodedText]:
    """Return the alarms about the page and the metrics, by alarm key."""
    found = {name: why for name, port in optional_ports(settings).items() if (why := _held(port))}
    if settings.page is not None and (faults := list(find_page_problems(settings.page))):
        found["page"] = "; ".join(faults)
    return {f"{_ABOUT}{name}": CodedText(f"alarm_port_{name}", reason=why) for name, why in found.items()}


def _held(port: ListeningPort) -> str:
    """Return why the node cannot listen on a port; empty if it does or can."""
    if not port.why_taken() or port.port in set(_own_ports()):
        return ""
    return port.why_taken()  # the page's own process may have held it, and exited since


def _own_ports() -> Iterator[int]:
    """Yield the ports on which this process and its children listen."""
    own = psutil.Process()
    for process in (own, *own.children(recursive=True)):
        with suppress(psutil.Error):  # the process may have just exited
            for one in process.net_connections("tcp"):
                if one.status == psutil.CONN_LISTEN:
                    yield one.laddr.port
