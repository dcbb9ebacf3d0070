"""The network of `yakujo bench width`: the demo's, with a client of each format, a desk and API tokens."""

import asyncio
import resource
import time
from contextlib import suppress
from dataclasses import replace
from enum import Enum
from functools import partial
from http import HTTPStatus
from pathlib import Path
from typing import Final

import psutil
from aiohttp import ClientSession, ClientTimeout, FormData

from adapters.clock import epoch_microseconds
from adapters.links.http.access import generate_token, token_digest
from node.consortium.network.loader import load_network
from node.consortium.setup.node_folder import NETWORK_FILE, write_toml_data
from node.core.keys.identity import load_identity
from node.operations.governance.act_submission import submit_entries
from node.operations.governance.desk_statements import DeskStatement, build_desk_entries
from node.pipeline.publishing.capabilities import DESK_GRANTS, list_lacking
from node.reporting.inspection.store_reader import open_reader
from node.trials.bench.open_page import fill_index
from node.trials.demo.colleagues import add_pages
from node.trials.demo.custodians import INSTRUCTING, add_custodians, custodian_of, wait_for_ssis
from node.trials.demo.errors import DemoError
from node.trials.demo.ledger_view import query_store
from node.trials.demo.market import (
    ALL_EXTRA_MANAGERS,
    BROKER,
    MANAGER_A,
    build_network_plan,
)
from node.trials.demo.provider_setup import build_client_settings, prepare_providers
from node.trials.demo.runner import PATIENCE_SECONDS, Demo
from node.trials.demo.scenario import Scenario
from node.workflow.users.files import user_file
from node.workflow.users.sessions import PageSessions, Way

JSON_MANAGER: Final = replace(MANAGER_A, client="manager-json", format="json")
XML_BROKER: Final = replace(BROKER, client="broker-xml", format="xml")
BROKER_CUSTODIAN: Final = custodian_of(BROKER)
_DESK: Final = {"desk": "Mei Kato"}
_RETRIED: Final = (HTTPStatus.SERVICE_UNAVAILABLE, HTTPStatus.TOO_MANY_REQUESTS)
_REQUEST_SECONDS_MAX: Final = 600.0


class WidthUser(Enum):
    """A user of the page, by provider and login. The desk works for its provider's four asset managers."""

    BROKER_CLERK = BROKER.sp, BROKER.client
    MANAGER_CLERK = MANAGER_A.sp, MANAGER_A.client
    DESK = MANAGER_A.sp, "desk"


class WidthNetwork(Demo):
    """Three daemons with their clients and custodians. The API serves the broker and the desk."""

    poll_seconds = 0.2

    def __init__(self, folder: Path) -> None:
        plan, also = build_network_plan(ALL_EXTRA_MANAGERS), ALL_EXTRA_MANAGERS
        prepared = partial(prepare_providers, planned=plan, also=also, sftp=True)
        super().__init__(Scenario(()), folder, prepared, guests=also)
        self._token, self._cookies = generate_token(), dict[WidthUser, str]()
        broker, manager = self.providers[BROKER.sp], self.providers[MANAGER_A.sp]
        for provider in self.providers.values():
            add_custodians(provider, INSTRUCTING)
        for firm in (JSON_MANAGER, XML_BROKER):
            provider = self.providers[firm.sp]
            provider.write_client(build_client_settings(firm, provider) | {"reads": {"trades": "trades"}})
        self.firms += (JSON_MANAGER, XML_BROKER, BROKER_CUSTODIAN)
        add_pages({one.sp: one for one in (broker, manager)}, ())
        tokens = {"token_sha256": [token_digest(self._token)]}
        client = {"name": "broker-api", "institution": BROKER.lei, "format": "canonical"}
        broker.write_client(client | {"link": {"kind": "http", **tokens}})
        with broker.editing() as node:
            node["api"] = {"port": broker.api_port}
        for login, name in _DESK.items():
            write_toml_data(user_file(manager.folder, login), {"full_name": name, "desk": True, **tokens})
        self._paged = broker.settings, manager.settings
        self._network = load_network(broker.folder / NETWORK_FILE)

    async def prepare(self) -> None:
        """Wait for the SSIs, have the asset managers grant the desk, and sign the users in."""
        await wait_for_ssis(self, INSTRUCTING)
        await self.wait_unless_stalled(self._may_grant, "the desk may be granted")
        await asyncio.to_thread(self._grant_desk)
        for user in WidthUser:
            sessions = PageSessions(self.providers[user.value[0]].data)
            begin = partial(sessions.begin, user.value[1], Way.ADDRESS)
            await self.wait_unless_stalled(begin, f"{user.value[1]} can sign in")
            self._cookies[user] = f"yakujo-{self.providers[user.value[0]].page_port}={begin()}; language=en"

    def _may_grant(self) -> bool:
        with open_reader(self.providers[MANAGER_A.sp].settings) as view:
            return not list_lacking(view.connection, DESK_GRANTS, [MANAGER_A.sp])

    def _grant_desk(self) -> None:
        settings, sp, entries = self.providers[MANAGER_A.sp].settings, MANAGER_A.sp, []
        with open_reader(settings) as view:
            for lei in view.network_state.now.served_by(sp):
                grant = DeskStatement(
                    institution=lei, provider=sp, users=_DESK, roles=("act",), at=epoch_microseconds()
                )
                identity = load_identity(self.folder / "institutions" / lei, None)
                entries += build_desk_entries(view, grant.sign(identity, view.network_state.id), _DESK)
        submit_entries(settings, entries, PATIENCE_SECONDS)

    def check(self) -> None:
        """Also raise DemoError if a client's message has been rejected."""
        super().check()
        for sp, provider in self.providers.items() if self._cookies else ():
            if rejected := query_store(provider, "SELECT * FROM refused LIMIT 1"):
                raise DemoError(f"{sp} has rejected a message: {rejected[0]}")

    def fill_indexes(self) -> None:
        """Bring the pages' trade indexes up to date."""
        for settings in self._paged:
            fill_index(settings, self._network)

    def read_processor_seconds(self) -> float:
        """Return the CPU time that the nodes' processes and the finished commands have used."""
        seconds = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
        for daemon in (psutil.Process(one.pid) for one in self.providers.values()):
            for process in (daemon, *daemon.children(recursive=True)):
                with suppress(psutil.NoSuchProcess, OSError):  # its time then counts among its parent's
                    # The id of clock_getcpuclockid(3): psutil counts in steps of 10 ms.
                    seconds += time.clock_gettime(~process.pid << 3 | 2) + sum(process.cpu_times()[2:4])
        return seconds

    async def request(self, user: WidthUser, path: str, form: FormData | None = None) -> bytes:
        """Get a path of the page or the API, or post a form, also while it is busy. Raises DemoError."""
        provider, is_api = self.providers[user.value[0]], path.startswith("/v1/")
        origin = f"http://127.0.0.1:{provider.api_port if is_api else provider.page_port}"
        signed_in = {"Authorization": f"Bearer {self._token}"} if is_api else {"Cookie": self._cookies[user]}
        headers = signed_in | ({"Origin": origin} if form else {})
        timeout, deadline = ClientTimeout(_REQUEST_SECONDS_MAX), time.monotonic() + _REQUEST_SECONDS_MAX
        async with ClientSession(origin, headers=headers, timeout=timeout) as session:
            while True:
                async with session.request("POST" if form else "GET", path, data=form) as response:
                    body = await response.read()
                if response.status == HTTPStatus.OK:
                    return body
                if response.status not in _RETRIED or time.monotonic() > deadline:
                    raise DemoError(f"{path} answers {response.status}: {body[-300:]!r}")
                await asyncio.sleep(self.poll_seconds)
