"""Send a request from a command to the running node's nats-server."""

import nats
import nats.errors
from nats.aio.client import Client
from tenacity import retry, retry_if_exception_type, stop_after_attempt, wait_fixed

from adapters.secret_files import read_secret_text
from node.consortium.nats.config import USER
from node.consortium.setup.settings import EmbeddedLedger, NodeSettings
from node.core.ledger.ledger import LedgerUnavailableError

REQUEST_SECONDS = 5.0
RETRY_SECONDS = 0.5


async def send_request(settings: NodeSettings, subject: str, body: bytes) -> bytes:
    """Return the response to one request. Raises LedgerUnavailableError."""
    servers, user, password = _access(settings)
    try:
        client = await _connect(servers, user, password)
        try:
            message = await client.request(subject, body, timeout=REQUEST_SECONDS)
        finally:
            await client.close()
    except (nats.errors.Error, OSError, TimeoutError) as error:
        raise LedgerUnavailableError(
            f"the ledger does not answer: {error}. Check that the node runs"
        ) from error
    return message.data


@retry(
    retry=retry_if_exception_type((nats.errors.Error, OSError)),
    stop=stop_after_attempt(2),
    wait=wait_fixed(RETRY_SECONDS),
    reraise=True,
)
async def _connect(servers: list[str], user: str, password: str) -> Client:
    """Log in, twice if needed: a server reloads soon after a removal, which ends a login in progress."""
    return await nats.connect(
        servers,
        user=user,
        password=password,
        allow_reconnect=False,
        connect_timeout=REQUEST_SECONDS,
        error_cb=_ignore_error,
    )


def _access(settings: NodeSettings) -> tuple[list[str], str, str]:
    """Return the servers, user and password of this node's ledger connection."""
    chosen = settings.ledger
    if isinstance(chosen, EmbeddedLedger):
        password = settings.data_folder / "nats" / "client.password"
        return [f"nats://127.0.0.1:{chosen.client_port}"], USER, read_secret_text(password)
    return list(chosen.servers), chosen.user, read_secret_text(chosen.password_file)


async def _ignore_error(_: Exception) -> None:
    """Keep the client from logging a traceback for each attempt: the request fails with the cause."""
