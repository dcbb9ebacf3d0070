"""Raise alarms for link problems that would lock a client out, such as an expiring certificate."""

import asyncio
import sqlite3
from collections.abc import Mapping
from functools import partial
from types import MappingProxyType

from adapters.link import AlertLink, Link, MonitoredLink, implements
from adapters.messages import CodedText
from node.core.store.alarms import raise_alarm, sync_alarms
from node.core.store.store import Store
from node.pipeline.clients.client import Client
from node.pipeline.clients.keyrings import ClientKeyrings

LOOK_SECONDS = 60.0
NEWS_SECONDS = 1.0
SOON_SECONDS = 5.0  # no alarm is cleared before the links have had this long to try their folders and ports
_ABOUT = "link/"


async def watch_links(
    links: Mapping[str, Link],
    store: Store,
    keyrings: ClientKeyrings | None = None,
    clients: Mapping[str, Client] = MappingProxyType({}),
) -> None:
    """Check the links and their OpenPGP keys periodically, raising and clearing alarms, until cancelled."""
    loop = asyncio.get_running_loop()
    settled = loop.time() + SOON_SECONDS
    while True:
        watched = [link for link in links.values() if implements(link, MonitoredLink)]
        faults = [one.faults() for one in (*watched, keyrings) if one is not None]
        found = {
            f"{_ABOUT}{about}": CodedText("alarm_link", fault=text)
            for some in (*faults, _find_unsafe(clients))
            for about, text in some.items()
        }
        left = settled - loop.time()
        await store.write(partial(_update_alarms, found=found, is_starting=left > 0))
        await _pause(links, keyrings, left if left > 0 else LOOK_SECONDS)


def _find_unsafe(clients: Mapping[str, Client]) -> dict[str, str]:
    """Return the faults of the clients whose links the node has not opened."""
    reasons = {name: one.settings.link.exposure_warning for name, one in clients.items()}
    return {
        f"unsafe {name}": CodedText("link_closed", client=name, reason=why)
        for name, why in reasons.items()
        if why
    }


def _update_alarms(
    connection: sqlite3.Connection, found: Mapping[str, CodedText], *, is_starting: bool
) -> None:
    """Raise and clear alarms. While the links start, a fault that they have not found yet is not over."""
    if is_starting:
        for key, text in found.items():
            raise_alarm(connection, key, text)
    else:
        sync_alarms(connection, _ABOUT, found)


async def _pause(links: Mapping[str, Link], keyrings: ClientKeyrings | None, seconds: float) -> None:
    """Sleep this long, or until a link reports an urgent problem."""
    loop = asyncio.get_running_loop()
    end = loop.time() + seconds
    await asyncio.sleep(min(seconds, NEWS_SECONDS))
    while (left := end - loop.time()) > 0:
        if any(implements(link, AlertLink) and link.has_new_faults() for link in links.values()):
            return
        if keyrings is not None and keyrings.has_new_faults():
            return
        await asyncio.sleep(min(left, NEWS_SECONDS))
