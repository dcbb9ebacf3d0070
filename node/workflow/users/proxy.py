"""Sign-in through an OpenID Connect proxy in front of the page."""

import hmac
from collections.abc import Mapping
from ipaddress import ip_address

from adapters.secret_files import read_secret_text
from node.consortium.setup.page_settings import ProxySettings
from node.workflow.users.files import fold_name


class AuthProxy:
    """A sign-in proxy, trusted by its IP address and a shared secret. Raises SecretFileError."""

    def __init__(self, settings: ProxySettings) -> None:
        self.sign_out_url = settings.sign_out_url
        self._settings = settings
        self._secret = read_secret_text(settings.secret_file).encode()

    def user_name(self, headers: Mapping[str, str], peer: str) -> str:
        """Return the user whom the proxy signed in; empty if none, or if the sender is untrusted."""
        if not self._is_from(headers, peer):
            return ""
        return fold_name(headers.get(self._settings.name_header, "").strip(" \t"))

    def client_address(self, headers: Mapping[str, str], peer: str) -> str:
        """Return the browser's IP address as forwarded by the trusted proxy, or else the peer's."""
        last = headers.get("X-Forwarded-For", "").rpartition(",")[2].strip()
        try:
            return str(ip_address(last)) if self._is_from(headers, peer) else peer
        except ValueError:
            return peer

    def _is_from(self, headers: Mapping[str, str], peer: str) -> bool:
        shown = headers.get(self._settings.secret_header, "").encode("utf-8", "surrogateescape")
        if not hmac.compare_digest(shown, self._secret):
            return False
        address = ip_address(peer.partition("%")[0])
        mapped = getattr(address, "ipv4_mapped", None) or address
        return any(mapped in network for network in self._settings.addresses)
