"""The Prometheus endpoint: GET /metrics, on its own port."""

import asyncio
import sqlite3
from collections.abc import Callable
from functools import partial
from http import HTTPStatus

import structlog

from adapters.errors import YakujoError
from adapters.links.http.access import TokenAuthenticator
from adapters.links.http.call import HttpRequest, HttpResponse, Route, http_error
from adapters.links.http.limits import HttpLimits
from adapters.links.http.server import HttpServer, ListenAddress
from node.consortium.setup.settings import NodeSettings, SettingsError
from node.core.store.internal_errors import report_request_error
from node.operations.monitoring.metrics import CONTENT_TYPE, render_metrics
from node.operations.monitoring.status_sampler import StatusSampler

AGAIN_SECONDS = 10.0

log = structlog.get_logger(__name__)


def metrics_server(
    settings: NodeSettings, sampler: StatusSampler, is_ready: Callable[[], bool] = lambda: True
) -> HttpServer | None:
    """Build the HTTP server for metrics; None without a [metrics] section. Raises SettingsError.

    With [standby] it also answers /ready, which tells a load balancer whether this host serves clients.
    """
    wanted = settings.metrics
    if wanted is None:
        return None

    async def answer(_: HttpRequest) -> HttpResponse:
        try:
            status = await sampler.now()
        except (YakujoError, OSError, sqlite3.Error) as error:
            raise http_error(503, f"the node's store cannot be read: {error}. See `yakujo status`") from error
        return HttpResponse(HTTPStatus.OK, render_metrics(status).encode(), CONTENT_TYPE)

    async def ready(_: HttpRequest) -> HttpResponse:
        if not is_ready():
            raise http_error(
                503,
                "this host is a standby, is starting, or has lost its connection to the ledger:"
                " see `yakujo status`",
            )
        return HttpResponse(HTTPStatus.OK, b"active\n", "text/plain")

    routes = [Route("GET", "/metrics", answer, is_open=True)]
    if settings.standby is not None:
        routes.append(Route("GET", "/ready", ready, is_open=True))
    try:
        listening = ListenAddress(wanted.host, wanted.port, wanted.certificate_file, wanted.key_file)
        on_error = partial(report_request_error, settings.data_folder)
        return HttpServer(listening, TokenAuthenticator(()), routes, HttpLimits(), on_error=on_error)
    except ValueError as error:
        raise SettingsError(f"[metrics]: {error}") from error


async def serve_metrics(server: HttpServer | None) -> None:
    """Serve metrics until cancelled. A port in use is logged and retried, so trades go on."""
    while server is not None:
        try:
            await server.run()
        except OSError as error:
            log.error("metrics_not_served", reason=error.strerror, again_seconds=AGAIN_SECONDS)  # noqa: TRY400 - the cause is known
        await asyncio.sleep(AGAIN_SECONDS)
