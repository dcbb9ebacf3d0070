"""The origins under which browsers may reach the page. Requests for any other are rejected.

This prevents DNS rebinding, by which another site could read the page.
"""

from dataclasses import dataclass
from urllib.parse import urlsplit

from adapters.settings_text import is_loopback
from node.consortium.setup.page_settings import EVERYWHERE, PageSettings

_USUAL = {"http": ":80", "https": ":443"}


@dataclass(frozen=True, slots=True)
class Origin:
    """A web origin: scheme and host, with the port unless it is the default."""

    scheme: str
    host: str

    def __str__(self) -> str:
        return f"{self.scheme}://{self.host}"

    @property
    def is_encrypted(self) -> bool:
        """Whether the origin uses HTTPS."""
        return self.scheme == "https"


def list_origins(page: PageSettings) -> tuple[Origin, ...]:
    """List the page's allowed origins. The first is the one to show to users."""
    scheme = "https" if page.certificate_file else "http"
    is_here = is_loopback(page.host) or page.host in EVERYWHERE
    own = ("127.0.0.1", "localhost", "[::1]") if is_here else (page.host,)
    names = (f"[{name}]" if ":" in name and name[0] != "[" else name for name in own)
    return tuple(
        _origin(address)
        for address in (*page.addresses, *(f"{scheme}://{name}:{page.port}" for name in names))
    )


def _origin(address: str) -> Origin:
    parts = urlsplit(address.lower())
    return Origin(parts.scheme, parts.netloc.removesuffix(_USUAL[parts.scheme]))
