"""The Prometheus endpoint: GET /metrics, on its own port."""

import asyncio
import sqlite3
from functools import partial
from http import HTTPStatus

import structlog

from adapters.errors import YakujoError
from adapters.links.http.access import Access
from adapters.links.http.call import Call, Reply, Route, refused
from adapters.links.http.limits import HttpLimits
from adapters.links.http.server import HttpServer, Listening
from node.monitoring.metrics import CONTENT_TYPE, exposition
from node.monitoring.sampling import Sampler
from node.setup.settings import NodeSettings, SettingsError
from node.store.internal_errors import report_request_error

AGAIN_SECONDS = 10.0

log = structlog.get_logger(__name__)


def metrics_server(settings: NodeSettings, sampler: Sampler) -> HttpServer | None:
    """Build the HTTP server for metrics; None without a [metrics] section. Raises SettingsError."""
    wanted = settings.metrics
    if wanted is None:
        return None

    async def answer(_: Call) -> Reply:
        try:
            status = await sampler.now()
        except (YakujoError, OSError, sqlite3.Error) as error:
            raise refused(503, f"the node's store cannot be read: {error}") from error
        return Reply(HTTPStatus.OK, exposition(status).encode(), CONTENT_TYPE)

    try:
        listening = Listening(wanted.host, wanted.port, wanted.certificate_file, wanted.key_file)
        route = Route("GET", "/metrics", answer, is_open=True)
        on_error = partial(report_request_error, settings.data_folder)
        return HttpServer(listening, Access(()), (route,), HttpLimits(), on_error=on_error)
    except ValueError as error:
        raise SettingsError(f"[metrics]: {error}") from error


async def serve_metrics(server: HttpServer | None) -> None:
    """Serve metrics until cancelled. A port in use is logged and retried, so trades go on."""
    while server is not None:
        try:
            await server.run()
        except OSError as error:
            log.error("the metrics cannot be served", reason=error.strerror, again_seconds=AGAIN_SECONDS)  # noqa: TRY400 - the cause is known
        await asyncio.sleep(AGAIN_SECONDS)
