"""The node's supervisor of the page's process. A failure in that process never stops the node."""

import asyncio
import pickle
from contextlib import suppress
from functools import partial
from typing import Final

import structlog

from adapters.child_process import RESTART_SECONDS_MAX, python_child, supervise
from adapters.crash_report import error_location
from node.consortium.network.network_file import Network
from node.consortium.setup.settings import NodeSettings
from node.core.keys.keyring import KeyRing
from node.core.store.internal_errors import report_request_error
from node.workflow.action_handlers.dispatcher import ActionDispatcher
from node.workflow.action_handlers.protocol import (
    REQUEST_BYTES_MAX,
    ActionRequest,
    ActionResponse,
    ActionStatus,
    ResponseEnvelope,
)
from node.workflow.users.checks import find_page_problems

RULES_SECONDS = 1.0  # between checks for new rules documents
_PROGRAM: Final = "node.web.page.server"

log = structlog.get_logger(__name__)


class PageSupervisor:
    """Keeps the page's process running, and passes its users' requests to `desk`."""

    def __init__(self, settings: NodeSettings, network: Network, ring: KeyRing | None = None) -> None:
        self._settings = settings
        self._network = network
        self.desk = ActionDispatcher(settings, network, ring)
        self._process: asyncio.subprocess.Process | None = None
        self._requests: set[asyncio.Task[None]] = set()

    def apply_settings(self, settings: NodeSettings) -> None:
        """Use these settings from now on, in the page's process too."""
        self._settings = settings
        self.desk.apply_settings(settings)
        if self._process is not None and self._process.stdin is not None:
            self._process.stdin.write(pickle.dumps(settings))

    async def run(self) -> None:
        """Run the page's process until cancelled, restarting it whenever it exits."""
        try:
            if self._settings.page is not None:
                await supervise(self._run_once, partial(log.error, "page_process_exited"))
        finally:
            for task in self._requests:
                task.cancel()
            await asyncio.gather(*self._requests, return_exceptions=True)

    async def _run_once(self) -> int | None:
        if self._settings.page is None:
            return None
        if faults := await asyncio.to_thread(list, find_page_problems(self._settings.page)):
            log.error("page_unavailable", reason="; ".join(faults), again_seconds=RESTART_SECONDS_MAX)
            return None
        async with python_child(_PROGRAM, limit=REQUEST_BYTES_MAX) as process:
            self._process = process
            assert process.stdin is not None
            process.stdin.write(pickle.dumps((self._settings, self._network.model_dump_json())))
            sending = asyncio.create_task(self._send_rules(process.stdin), name="page rules")
            try:
                with suppress(ConnectionError):
                    await process.stdin.drain()
                    await self._serve_requests(process)
                return await process.wait()
            finally:
                sending.cancel()
                self._process = None

    async def _send_rules(self, pipe: asyncio.StreamWriter) -> None:
        """Pass each signed rules document to the page's process, which has no keys to decrypt it."""
        sent = set[str]()
        while not pipe.is_closing():
            if new := {name: one for name, one in self.desk.get_rules().items() if name not in sent}:
                pipe.write(pickle.dumps(new))
                sent.update(new)
            await asyncio.sleep(RULES_SECONDS)

    async def _serve_requests(self, process: asyncio.subprocess.Process) -> None:
        """Handle each request in its own task until the process exits. Skip invalid lines."""
        assert process.stdout is not None
        while True:
            try:
                if not (line := await process.stdout.readline()):
                    return
                asked = ActionRequest.model_validate_json(line)
            except ValueError as error:
                log.error("page_request_invalid", error=type(error).__name__)  # noqa: TRY400 - its text quotes the request
                continue
            task = asyncio.create_task(self._reply(process, asked), name="page request")
            self._requests.add(task)
            task.add_done_callback(self._requests.discard)

    async def _reply(self, process: asyncio.subprocess.Process, asked: ActionRequest) -> None:
        assert process.stdin is not None
        status, more = await self._answer(asked)
        if not process.stdin.is_closing():
            process.stdin.write(pickle.dumps(ResponseEnvelope(asked.number, status, dict(more))))

    async def _answer(self, asked: ActionRequest) -> ActionResponse:
        try:
            return await self.desk.answer(asked)
        except Exception as error:  # noqa: BLE001 - no error may stop the node
            log.error("page_action_failed", error=type(error).__name__, where=error_location(error))  # noqa: TRY400 - its text may quote the store
            report_request_error(self._settings.data_folder, "an action on the page", error)
            return ActionResponse(ActionStatus.LATER)
