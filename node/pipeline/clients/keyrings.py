"""Keep the OpenPGP keyrings of a node's clients loaded, and report what keeps them from working.

Key files are read at the start and on a reload. After a fault they are read again at each attempt, so that
correcting a file is enough.
"""

import asyncio
from collections import defaultdict
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from dataclasses import replace
from typing import Final, TypeVar

import structlog

from adapters.clock import epoch_seconds, monotonic
from adapters.link import ClientUnreachableError, Delivery, FileLinkSettings
from adapters.messages import CodedText
from adapters.openpgp.gpg import OpenPgpUnusableError, check_installed
from adapters.openpgp.keyring import ClientKeyring, OwnKeyring
from adapters.openpgp.keys import KeyFiles, OwnKeyFile, read_key_files
from adapters.openpgp.settings import OpenPgpSettings
from node.consortium.setup.settings import ClientSettings
from node.core.store.internal_errors import describe_error
from node.pipeline.clients.client import Client

RETRY_SECONDS = 5.0
FAILURE_KEPT_SECONDS = 30.0  # trying a wrong passphrase costs up to a second of processor time
RUNS_AT_ONCE: Final = 4
_CLIENTS_NAMED_MAX: Final = 5
_LOADING: Final = "loading"

_Result = TypeVar("_Result")

log = structlog.get_logger(__name__)


class ClientKeyrings:
    """The keyrings of all clients that use OpenPGP. Nothing is started for a node without such clients.

    clients: by name; a reload updates them in place.
    """

    def __init__(self, clients: Mapping[str, Client]) -> None:
        self._clients = clients
        self._own: dict[OwnKeyFile, OwnKeyring] = {}
        self._failed: dict[OwnKeyFile, tuple[float, str]] = {}
        self._loaded: dict[str, ClientKeyring] = {}
        self._faults: dict[tuple[str, str], str] = {}
        """The reason of the last failure, by client and purpose."""
        self._reported: dict[str, str] = {}
        self._protected: dict[str, tuple[Delivery, Delivery]] = {}
        """The last delivery to each client, plain and protected: it is retried while the client is away."""
        self._loading = asyncio.Lock()
        self._slots = asyncio.Semaphore(RUNS_AT_ONCE)

    async def run(self) -> None:
        """Load all keyrings, so that faults show before a file arrives. When cancelled, close them."""
        try:
            while True:
                for client in list(self._clients):
                    if self._settings_of(client) is not None:
                        with suppress(OpenPgpUnusableError):  # it is recorded as a fault
                            await self.use(client, _LOADING, _do_nothing)
                await asyncio.sleep(RETRY_SECONDS)
        finally:
            await self.close()

    async def close(self) -> None:
        """Stop all agents and delete their folders."""
        own, self._own, self._loaded = self._own, {}, {}
        await asyncio.gather(*(keyring.home.close() for keyring in own.values()))

    async def use(
        self, client: str, purpose: str, work: Callable[[ClientKeyring], Awaitable[_Result]]
    ) -> _Result:
        """Call `work` with a client's keyring. Raises OpenPgpUnusableError, which also becomes an alarm.

        purpose: the alarm lasts until work of this purpose succeeds.
        """
        try:
            if client in self._loaded:
                with suppress(OpenPgpUnusableError):  # the agent may have been killed: load it again
                    return await self._attempt(client, purpose, work)
            return await self._attempt(client, purpose, work)
        except OpenPgpUnusableError as error:
            self._record_fault(client, purpose, error.reason)
            raise
        except Exception as error:  # a bug must hold up this client alone
            reason = CodedText("openpgp_internal_error", error=describe_error(error))
            self._record_fault(client, purpose, reason)
            raise OpenPgpUnusableError(reason) from error

    def _record_fault(self, client: str, purpose: str, reason: str) -> None:
        if self._faults.get((client, purpose)) != reason:
            log.warning("OpenPGP does not work", client=client, purpose=purpose, reason=reason)
        self._faults[client, purpose] = reason

    async def _attempt(
        self, client: str, purpose: str, work: Callable[[ClientKeyring], Awaitable[_Result]]
    ) -> _Result:
        settings, keyring = self._settings_of(client), self._loaded.get(client)
        if settings is None:
            raise OpenPgpUnusableError(f"client {client} no longer uses OpenPGP")
        if keyring is None or keyring.settings != settings:
            async with self._loading:
                keyring = self._loaded[client] = await self.load(settings)
                await self._close_unused()
        try:
            async with self._slots:
                result = await work(keyring)
        except OpenPgpUnusableError:
            self._loaded.pop(client, None)
            raise
        self._faults.pop((client, purpose), None)
        return result

    def _settings_of(self, client: str) -> OpenPgpSettings | None:
        return get_openpgp_settings(self._clients[client].settings) if client in self._clients else None

    async def load(self, settings: OpenPgpSettings) -> ClientKeyring:
        """Load a keyring from its files. Calls must not overlap. Raises OpenPgpUnusableError."""
        check_installed()
        files = await asyncio.to_thread(read_key_files, settings)
        if files.own in self._own:
            try:
                await self._own[files.own].probe(settings.secret_key_file)
            except OpenPgpUnusableError:
                await self._own.pop(files.own).home.close()
        if files.own not in self._own:
            self._own[files.own] = await self._load_own(files, settings)
        return await self._own[files.own].add_client(files, settings)

    async def _load_own(self, files: KeyFiles, settings: OpenPgpSettings) -> OwnKeyring:
        now = monotonic()
        self._failed = {own: last for own, last in self._failed.items() if last[0] > now}
        if files.own in self._failed:
            raise OpenPgpUnusableError(self._failed[files.own][1])
        try:
            return await OwnKeyring.load(files.own, settings.secret_key_file)
        except OpenPgpUnusableError as error:
            self._failed[files.own] = now + FAILURE_KEPT_SECONDS, error.reason
            raise

    async def _close_unused(self) -> None:
        for own in self._own.keys() - {keyring.files.own for keyring in self._loaded.values()}:
            await self._own.pop(own).home.close()

    async def protect(self, delivery: Delivery) -> Delivery:
        """Return a delivery signed and encrypted as its client's settings ask.

        Raises ClientUnreachableError while that is impossible, so that the delivery stays queued.
        """
        client = delivery.client
        if not self.protects_answers(client):
            return delivery
        if client in self._protected and self._protected[client][0] == delivery:
            return self._protected[client][1]
        try:
            raw = await self.use(client, "sending", lambda keyring: keyring.protect(delivery.raw))
        except OpenPgpUnusableError as error:
            raise ClientUnreachableError(error.reason) from error
        self._protected[client] = delivery, replace(delivery, raw=raw)
        return self._protected[client][1]

    def protects_answers(self, client: str) -> bool:
        """Return whether a client's deliveries must pass through `protect`."""
        settings = self._settings_of(client)
        return settings is not None and settings.protects_answers

    async def prepare(self, clients: Mapping[str, Client]) -> list[str]:
        """Try the keys that a reload would change, and return their errors.

        A client whose keys do not work already does not prevent the reload of others.
        """
        errors = []
        async with self._loading:
            for name, client in clients.items():
                if (settings := get_openpgp_settings(client.settings)) is None:
                    continue
                is_known = self._settings_of(name) == settings
                if is_known and (name not in self._loaded or await _is_current(self._loaded[name])):
                    continue
                try:
                    await self.load(settings)
                except OpenPgpUnusableError as error:
                    errors.append(f"client {name}: {error.reason}")
            await self._close_unused()
        return errors

    async def refresh(self) -> None:
        """After a reload, forget the keyrings whose settings or files have changed."""
        async with self._loading:
            for name, keyring in list(self._loaded.items()):
                if keyring.settings != self._settings_of(name) or not await _is_current(keyring):
                    self._loaded.pop(name, None)
            # The file or answer that was held may be gone. If not, its fault recurs within seconds.
            self._faults = {key: reason for key, reason in self._faults.items() if key[1] == _LOADING}
            self._protected.clear()
            await self._close_unused()

    def faults(self) -> dict[str, str]:
        """Return the alarm texts by subject. Clients with the same fault share one alarm."""
        self._reported = self._find_faults()
        return self._reported

    def has_new_faults(self) -> bool:
        """Return whether the faults differ from those that `faults` returned last."""
        return self._find_faults() != self._reported

    def _find_faults(self) -> dict[str, str]:
        found, held, now = dict[str, str](), defaultdict[str, set[str]](set), epoch_seconds()
        for (client, _), reason in self._faults.items():
            if self._settings_of(client) is not None:
                held[reason].add(client)
        for reason, clients in held.items():
            names = sorted(clients)
            shown = ", ".join(names[:_CLIENTS_NAMED_MAX]) + (", ..." if names[_CLIENTS_NAMED_MAX:] else "")
            found[f"OpenPGP of client {names[0]}"] = CodedText("openpgp_held", clients=shown, reason=reason)
        for keyring in self._loaded.values():
            for warning in keyring.find_warnings(now):
                if warning.text not in held:
                    found[f"OpenPGP key {warning.file}"] = warning.text
        return found


def get_openpgp_settings(client: ClientSettings) -> OpenPgpSettings | None:
    """Return a client's OpenPGP settings; None if it has none."""
    return client.link.openpgp if isinstance(client.link, FileLinkSettings) else None


async def _is_current(keyring: ClientKeyring) -> bool:
    """Return whether a keyring's files still have the contents that it was loaded from."""
    try:
        return await asyncio.to_thread(read_key_files, keyring.settings) == keyring.files
    except OpenPgpUnusableError:
        return False


async def _do_nothing(_: ClientKeyring) -> None:
    return
