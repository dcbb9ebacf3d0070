"""The signed-in user of the web page."""

from node.core.base.identity import CLIENT_LOGIN
from node.core.base.output_model import OutputModel
from node.pipeline.clients.permissions import AccessRights, PageRole, Permission
from node.workflow.users.files import Language


class User(OutputModel):
    """A signed-in user. name: the sign-in name, which also appears in the log.

    rights: from `get_access_rights`. A user who is only an SP operator has an empty `rights.institution` and
    only Permission.NODE. language: the page's default language for this user.
    """

    name: str
    full_name: str
    rights: AccessRights
    roles: frozenset[PageRole]
    language: Language | None = None

    @property
    def is_client(self) -> bool:
        """Whether this stands for a system that uses the API. No login has a space."""
        return self.name.startswith(CLIENT_LOGIN)

    def may(self, right: Permission) -> bool:
        """Return whether the user has a right."""
        return right in self.rights.allowed
