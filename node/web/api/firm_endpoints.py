"""The base of the API's paths on which a firm reads its data with GET, and acts on it with POST."""

from abc import ABC, abstractmethod

from adapters.links.http.call import HttpRequest, HttpResponse
from node.pipeline.clients.permissions import AccessRights, Permission
from node.web.action_handlers.dispatcher import ActionDispatcher
from node.web.api.endpoints import Endpoint
from node.web.api.query_runner import QueryRunner


class FirmEndpoints(ABC):
    """The two handlers of one path. bytes_max: of a POST's body. seconds_max: of one query."""

    path: str
    bytes_max: int

    def __init__(self, questions: QueryRunner, desk: ActionDispatcher, seconds_max: float) -> None:
        self._questions, self._desk, self._seconds = questions, desk, 2 * seconds_max + 1

    def endpoints(self) -> tuple[Endpoint, ...]:
        """Return the GET and POST endpoints."""
        return (
            Endpoint(self.path, Permission.INSTITUTION, self._get, self._seconds),
            Endpoint(self.path, Permission.INSTITUTION, self._post, self._seconds, self.bytes_max),
        )

    @abstractmethod
    async def _get(self, call: HttpRequest, rights: AccessRights) -> HttpResponse: ...

    @abstractmethod
    async def _post(self, call: HttpRequest, rights: AccessRights) -> HttpResponse: ...
