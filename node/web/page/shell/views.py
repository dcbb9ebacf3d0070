"""The types that declare a view of the page. node.web.page.site joins the views, and one test walks all.

Each view module declares its views like this:

    def views(sources: Sources) -> tuple[View, ...]:
        return (PageView("/cash", Permission.CASH, partial(_cash, sources), tab="cash"),)
"""

from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field
from http import HTTPStatus
from typing import Any

from adapters.links.http.call import HttpRequest, HttpResponse
from node.consortium.network.guest import Guest
from node.pipeline.clients.permissions import AccessRights, Permission
from node.workflow.users.guest_users import is_entered
from node.workflow.users.user import User

FIRM_NAME = "firm name"
"""Among a request's path parameters: the name of the firm for which a desk user acts."""

PreviewRequest = tuple[str, Mapping[str, Any]]
"""The name of an action handler, and the arguments that a button would send it."""


@dataclass(frozen=True, slots=True)
class Viewer:
    """The user behind a page request, with the page's language and the CSRF token for its forms.

    guest: the one for which the user acts, if any. firm: the name of the firm for which a desk user acts.
    """

    person: User
    language: str
    token: str = ""
    guest: Guest | None = None
    firm: str = ""

    @property
    def is_sponsor(self) -> bool:
        """Whether a sponsor's user acts for a guest."""
        return is_entered(self.person.name)

    @property
    def name(self) -> str:
        """The user's full name."""
        return self.person.full_name

    @property
    def rights(self) -> AccessRights:
        """The user's rights."""
        return self.person.rights


@dataclass(frozen=True, slots=True)
class ViewResult:
    """A view's result: a template and its values. The site adds the common layout.

    previews: the requests whose previews the template gets, under the same keys.
    """

    template: str
    values: Mapping[str, Any] = field(default_factory=dict)
    status: int = HTTPStatus.OK
    previews: Mapping[str, PreviewRequest] = field(default_factory=dict)


Framed = Callable[[ViewResult, HttpRequest, Viewer], HttpResponse]
"""Renders the result of a form in the common layout."""


@dataclass(frozen=True, slots=True)
class PageView:
    """A GET path of the page and its handler. right: needed to open it; None for any signed-in user.

    tab: the text key of its navigation tab; empty for none. seconds_max: the handler's time limit.
    section: the text key of its link in the Settings area, whose templates extend settings.html.
    """

    path: str
    right: Permission | None
    handler: Callable[[HttpRequest, Viewer], Awaitable[ViewResult | HttpResponse]]
    tab: str = ""
    seconds_max: float = 30.0
    section: str = ""

    def is_open_to(self, person: User) -> bool:
        """Return whether a user may open the view."""
        return self.right is None or person.may(self.right)
