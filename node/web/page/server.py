"""The process that serves the page. It reads the node's store, and exits when the node does.

Standard input brings the settings, again after each reload, the decrypted rules documents, and the node's
responses. Users' requests go to the node on standard output.
"""

import asyncio
import os
import pickle
import sys
import threading
from contextlib import ExitStack, closing, suppress
from functools import partial

import structlog

from adapters.links.http.access import TokenAuthenticator
from adapters.links.http.limits import HttpLimits
from adapters.links.http.server import HttpServer, ListenAddress
from node.consortium.network.network_file import Network
from node.consortium.setup.settings import NodeSettings
from node.core.base.garbage_collection import rare_collections
from node.core.base.logs import capture_library_errors, configure_logging
from node.core.base.named_tasks import run_together
from node.core.base.priority import lower_priority
from node.core.rules.document import RulesDocument
from node.core.store.internal_errors import report_request_error
from node.pipeline.clients.client import clear_mapping_cache
from node.reporting.inspection.store_reader import KnownRules, load_current_network
from node.reporting.trade_index.background_update import index_updater
from node.web.api.query_runner import QueryRunner
from node.web.page.notices.guest_mail import GuestMail
from node.web.page.notices.notice_sender import NoticeSender
from node.web.page.shell.change_watcher import StoreChangeWatcher
from node.web.page.shell.node_client import ActionClient
from node.web.page.shell.sources import PageData
from node.web.page.sign_in_view import SignInPages
from node.web.page.site import PageSite
from node.workflow.action_handlers.protocol import ResponseEnvelope
from node.workflow.users.roster import build_roster
from node.workflow.users.sessions import PageSessions, session_lifetime

AGAIN_SECONDS = 10.0
# Anonymous users can post forms too, and each open page holds an event stream.
LIMITS = HttpLimits(body_seconds=10.0, connections=2_000, streams=1_000)
QUESTIONS = 4  # concurrent queries per user
ANSWER_SECONDS = 20.0
_LESS_URGENT = 5

log = structlog.get_logger(__name__)


async def serve_page(
    settings: NodeSettings, network: Network, asking: ActionClient, rules: KnownRules = dict
) -> None:
    """Serve a node's page until cancelled. If the port is taken, log that and retry.

    asking: sends users' requests to the node.
    """
    assert settings.page is not None
    page = settings.page
    listening = ListenAddress(page.host, page.port, page.certificate_file, page.key_file)
    with ExitStack() as stack:
        changes = StoreChangeWatcher(settings)
        questions = QueryRunner(settings, network, QUESTIONS, ANSWER_SECONDS, rules)
        sources = stack.enter_context(closing(PageData(settings, questions, changes)))
        stack.enter_context(questions)
        stack.enter_context(index_updater(settings, network))
        sessions = PageSessions(settings.data_folder, session_lifetime(page))
        mail = GuestMail(sources, sessions) if page.guest_mail_from else None
        signing_in = SignInPages(page, sessions, mail=mail)
        site = PageSite(sources, changes, signing_in, asking)
        on_error = partial(report_request_error, settings.data_folder)
        server = HttpServer(listening, TokenAuthenticator(()), site.routes(), LIMITS, site, on_error=on_error)
        tasks = (
            ("page", _keep_serving(server)),
            ("changes", changes.run()),
            ("filling", sources.refresh_while_indexing()),
            ("notices", NoticeSender(sources, sessions.roster).run()),
            *([("guest links", mail.send_links()), ("guest notices", mail.keep_notifying())] if mail else []),
        )
        await run_together(tasks)


async def _keep_serving(server: HttpServer) -> None:
    while True:
        try:
            await server.run()
        except OSError as error:
            log.error("page_unavailable", reason=error.strerror, again_seconds=AGAIN_SECONDS)  # noqa: TRY400 - the cause is known
        await asyncio.sleep(AGAIN_SECONDS)


def _publish_roster(settings: NodeSettings) -> None:
    """Publish the roster now, because the node itself may wait long for the ledger."""
    entries, faults = build_roster(settings, load_current_network(settings))
    PageSessions(settings.data_folder).update_roster(entries)
    for fault in faults:
        log.error("page_user_invalid", reason=fault)


async def _run(asking: ActionClient) -> None:
    given: asyncio.Queue[NodeSettings | None] = asyncio.Queue()
    settings, network = pickle.load(sys.stdin.buffer)  # noqa: S301 - from the node
    await asyncio.to_thread(_publish_roster, settings)
    loop, rules = asyncio.get_running_loop(), dict[str, RulesDocument]()

    def listen() -> None:
        """Pass on the node's messages, and None once it has stopped."""
        with suppress(EOFError):
            while True:
                message = pickle.load(sys.stdin.buffer)  # noqa: S301 - from the node
                if isinstance(message, ResponseEnvelope):
                    loop.call_soon_threadsafe(asking.on_response, message)
                elif isinstance(message, dict):
                    rules.update(message)
                else:
                    loop.call_soon_threadsafe(given.put_nowait, message)
        loop.call_soon_threadsafe(given.put_nowait, None)

    threading.Thread(target=listen, daemon=True).start()
    while settings is not None:
        serving = asyncio.create_task(
            serve_page(settings, Network.model_validate_json(network), asking, rules.copy)
        )
        next_settings = asyncio.create_task(given.get())
        await asyncio.wait({serving, next_settings}, return_when=asyncio.FIRST_COMPLETED)
        if serving.done():
            serving.result()  # re-raises the task's exception
        serving.cancel()
        with suppress(asyncio.CancelledError):
            await serving
        settings = await next_settings
        clear_mapping_cache()


def _write_all(pipe: int, line: bytes) -> None:
    """Write the whole line, even if a signal interrupts a write."""
    left = memoryview(line)
    while left:
        left = left[os.write(pipe, left) :]


def main() -> None:
    """Serve the page with the settings that the parent node writes to standard input."""
    configure_logging()
    capture_library_errors()
    lower_priority(_LESS_URGENT)  # the node's own work comes first
    to_node, sys.stdout = partial(_write_all, sys.stdout.fileno()), sys.stderr
    with rare_collections():
        asyncio.run(_run(ActionClient(to_node)))


if __name__ == "__main__":
    main()
