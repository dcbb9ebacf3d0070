"""The signed-in user of the web page."""

from node.base.printed import PrintedModel
from node.clients.reading_rights import PageRole, Right, Rights
from node.people.files import Language


class Person(PrintedModel):
    """A signed-in user. name: the sign-in name, which also appears in the log.

    rights: from `rights_of`. A user who is only an SP operator has an empty `rights.institution` and only
    Right.NODE. language: the page's default language for this user.
    """

    name: str
    full_name: str
    rights: Rights
    roles: frozenset[PageRole]
    language: Language | None = None

    def may(self, right: Right) -> bool:
        """Return whether the user has a right."""
        return right in self.rights.allowed
