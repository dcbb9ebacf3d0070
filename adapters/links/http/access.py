"""Authenticates API requests by bearer token (RFC 6750); only each token's SHA-256 is stored.

A token is 32 random bytes, so its plain digest gives nothing away that could be guessed.
"""

import hashlib
import hmac
import secrets
from collections.abc import Callable, Iterable
from dataclasses import dataclass

from adapters.links.http.call import HttpError, http_error

PREFIX = "yakujo_"
PERSON = "person "  # begins the name of a caller who is a person, and no client
MOVING_SECONDS = 5  # retry delay while a client's firm moves
_TOKEN_CHARACTERS_MAX = 256


@dataclass(frozen=True, slots=True)
class ApiAccount:
    """An API client and the hexadecimal SHA-256 of each of its tokens.

    It has several tokens during a rotation.
    """

    client: str
    digests: tuple[str, ...]


def generate_token() -> str:
    """Generate a random API bearer token."""
    return PREFIX + secrets.token_urlsafe(32)


def token_digest(token: str) -> str:
    """Return an API token's hexadecimal SHA-256, which the configuration stores in its place."""
    return hashlib.sha256(token.encode()).hexdigest()


class TokenAuthenticator:
    """Identifies API clients by bearer token. Raises ValueError if two clients share a token.

    find_person: returns the login of the person whose token has a digest, if any.
    """

    def __init__(
        self, accounts: Iterable[ApiAccount], find_person: Callable[[str], str | None] = lambda _: None
    ) -> None:
        self._find_person = find_person
        self._known: list[tuple[str, str]] = []
        self._configured: list[str] = []
        self.change(accounts)

    def set_configured(self, accounts: Iterable[ApiAccount]) -> None:
        """Set the accounts of all clients' files. Those that `change` leaves out belong to moving firms."""
        self._configured = [digest for account in accounts for digest in account.digests]

    def change(self, accounts: Iterable[ApiAccount]) -> set[str]:
        """Replace the accounts; return the clients that lost a token. Raises ValueError for duplicates."""
        known = [(digest, account.client) for account in accounts for digest in account.digests]
        if len({digest for digest, _ in known}) != len(known):
            raise ValueError(
                "two clients have the same token: make a separate one for each with `yakujo keys api`"
            )
        lost = {client for digest, client in self._known if (digest, client) not in known}
        self._known = known
        return lost

    def authenticate(self, authorization: str) -> str | None:
        """Return the client whose token is in an Authorization header; None if it is unknown.

        Every known token is compared, each in constant time. Raises HttpError (503) for a moving firm's.
        """
        scheme, _, token = authorization.partition(" ")
        if scheme.lower() != "bearer" or not token or len(token) > _TOKEN_CHARACTERS_MAX:
            return None
        shown = token_digest(token.strip())
        found = [client for digest, client in self._known if hmac.compare_digest(digest, shown)]
        if not found and any(hmac.compare_digest(digest, shown) for digest in self._configured):
            raise _build_moving_error()
        if not found and (login := self._find_person(shown)):
            return PERSON + login
        return found[0] if found else None

    def check_served(self, client: str) -> None:
        """Raise HttpError if the caller is no client, or its access was closed since it was authenticated."""
        if client.startswith(PERSON):
            raise http_error(403, "only a firm's system sends messages and gets answers: use its token")
        if all(name != client for _, name in self._known):
            raise _build_moving_error()


def _build_moving_error() -> HttpError:
    text = (
        "your firm is moving, or has moved, between the provider's nodes:"
        " repeat the request, at the new address if the provider has given you one"
    )
    return http_error(503, text, headers={"Retry-After": str(MOVING_SECONDS)})
