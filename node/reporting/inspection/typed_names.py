"""The name of a trade or message that a person has typed."""

from adapters.errors import YakujoError


class TraceNotFoundError(YakujoError):
    """Raised when nothing in the store has the reference or id to trace."""


def escape_non_utf8(typed: str) -> str:
    """Escape the non-UTF-8 bytes in user input, so that it can be passed to SQLite."""
    return typed.encode(errors="backslashreplace").decode()
