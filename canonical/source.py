"""The pointer by which results and agreed records name a message."""

from canonical.base import Canonical
from canonical.identifiers import Reference
from canonical.message import Kind, Role


class Source(Canonical):
    """A pointer to a message by author, kind and reference. raw: SHA-256 of its raw message."""

    author: Role
    kind: Kind
    reference: Reference
    raw: str
