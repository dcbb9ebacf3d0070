"""The pointer by which results and agreed records name a message."""

from canonical.base import Canonical
from canonical.identifiers import Reference
from canonical.message import Kind, Role


class Source(Canonical):
    """A pointer to a message by author, kind and reference."""

    author: Role
    kind: Kind
    reference: Reference
    raw: str
    """The SHA-256 of the client's message that contained it, in hexadecimal."""
