"""Authenticates API requests by bearer token (RFC 6750); only each token's SHA-256 is stored.

A token is 32 random bytes, so its plain digest gives nothing away that could be guessed.
"""

import hashlib
import hmac
import secrets
from collections.abc import Iterable
from dataclasses import dataclass

PREFIX = "yakujo_"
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
    """Identifies API clients by bearer token. Raises ValueError if two clients share a token."""

    def __init__(self, accounts: Iterable[ApiAccount]) -> None:
        self._known: list[tuple[str, str]] = []
        self.change(accounts)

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

        Every known token is compared, each in constant time.
        """
        scheme, _, token = authorization.partition(" ")
        if scheme.lower() != "bearer" or not token or len(token) > _TOKEN_CHARACTERS_MAX:
            return None
        shown = token_digest(token.strip())
        found = [client for digest, client in self._known if hmac.compare_digest(digest, shown)]
        return found[0] if found else None
