"""The part of `yakujo check` that connects to each client's peer and tries its OpenPGP keys."""

import asyncio
from collections.abc import Sequence
from typing import Final

from adapters.clock import epoch_seconds
from adapters.link import CheckableLink, Link, LinkFinding, implements
from adapters.openpgp.gpg import OpenPgpUnusableError
from adapters.openpgp.settings import OpenPgpSettings
from node.consortium.setup.settings import ClientSettings, NodeSettings, SettingsError
from node.daemon.outside_folders import check_client_folders
from node.pipeline.clients.keyrings import ClientKeyrings, get_openpgp_settings
from node.pipeline.clients.links import NullRejectionHandler, build_links

CHECK_SECONDS_MAX: Final = 30.0
CHECKS_AT_ONCE: Final = 50


async def check_links(settings: NodeSettings) -> list[tuple[str, LinkFinding]]:
    """Check all clients' links concurrently, and return each finding with its client's name."""
    folders = list(check_client_folders(settings))
    try:
        links = build_links(settings, NullRejectionHandler())
    except (SettingsError, OSError):  # the check of the clients' settings reports it
        return folders
    slots = asyncio.Semaphore(CHECKS_AT_ONCE)

    async def check(client: ClientSettings) -> list[tuple[str, LinkFinding]]:
        async with slots:
            found = await _check_peer(links.get(client.link.kind), client.name)
        return [(client.name, finding) for finding in found]

    safe = (one for one in settings.clients if not one.link.exposure_warning)  # no password travels in clear
    checks = await asyncio.gather(*map(check, safe), _check_keyrings(settings.clients))
    return [*folders, *(one for found in checks for one in found)]


async def _check_peer(link: Link | None, client: str) -> Sequence[LinkFinding]:
    if not implements(link, CheckableLink):
        return ()
    try:
        async with asyncio.timeout(CHECK_SECONDS_MAX):
            return await link.check_peer(client)
    except TimeoutError:
        text = f"its server did not respond within {CHECK_SECONDS_MAX:g} s: check host, port and firewalls"
        return (LinkFinding("error", text),)


async def _check_keyrings(clients: Sequence[ClientSettings]) -> list[tuple[str, LinkFinding]]:
    keyrings, found = ClientKeyrings({}), list[tuple[str, LinkFinding]]()
    try:
        for client in clients:
            if (settings := get_openpgp_settings(client)) is not None:
                found += [(client.name, one) for one in await _check_keyring(keyrings, settings)]
    finally:
        await keyrings.close()
    return found


async def _check_keyring(keyrings: ClientKeyrings, settings: OpenPgpSettings) -> list[LinkFinding]:
    """Load a client's keys, sign and encrypt a sample, and name the keys for the operator to compare."""
    try:
        keyring = await keyrings.load(settings)
        warnings = list(keyring.find_warnings(epoch_seconds()))
        if settings.protects_answers and not any(warning.is_unusable for warning in warnings):
            await keyring.protect(b"sample")
    except OpenPgpUnusableError as error:
        return [LinkFinding("error", f"OpenPGP: {error.reason}")]
    sides = (("its", keyring.keys), ("our", keyring.own.keys))
    return [
        *(
            LinkFinding("ok", f"OpenPGP: {whose} key {key.fingerprint}")
            for whose, keys in sides
            for key in keys
        ),
        *(LinkFinding("error" if one.is_unusable else "warning", f"OpenPGP: {one.text}") for one in warnings),
    ]
