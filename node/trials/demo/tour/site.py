"""The tour's web server, in the demo's process.

Its links sign the visitor in as any of the demo's users. So it listens only on the loopback address, and
all its paths but the styles begin with a secret, which only the demo's terminal shows.
"""

import asyncio
import secrets
import socket
from functools import partial
from http import HTTPStatus
from pathlib import Path
from typing import Final
from urllib.parse import urlsplit

from jinja2 import Environment, FileSystemLoader, StrictUndefined

from adapters.links.http.access import TokenAuthenticator
from adapters.links.http.call import Handler, HttpRequest, HttpResponse, Route, http_error, see_other
from adapters.links.http.limits import HttpLimits
from adapters.links.http.server import HttpServer, ListenAddress
from adapters.messages import LANGUAGES
from node.trials.demo.colleagues import COLLEAGUES
from node.trials.demo.english_names import ENGLISH_NAMES
from node.trials.demo.market import BROKER, DemoFirm
from node.trials.demo.providers import DemoProvider
from node.trials.demo.tour.entry import PARTY, RIVAL, EntryReading, compare_readings, shows_privacy
from node.trials.demo.tour.steps import Providers, read_steps
from node.trials.ports import claim_ports
from node.web.page.shell.access import PageAccess, safe_local_path
from node.web.page.shell.renderer import HEADERS, HTML, get_translator
from node.web.page.site import choose_language, serve_static
from node.workflow.users.sessions import PageSessions, Way

_HOST: Final = "127.0.0.1"
_FOLDER: Final = Path(__file__).parent
_OWN_FILES: Final = {"tour.css": "text/css; charset=utf-8", "tour.js": "text/javascript; charset=utf-8"}
_BY_NAME: Final = {one.name: one for one in COLLEAGUES}


class TourSite:
    """The tour of running providers. address: its first page."""

    def __init__(self, providers: Providers) -> None:
        self._providers = providers
        self._port, self._root = claim_ports(1).start, f"/tour/{secrets.token_urlsafe(16)}"
        self._readings: tuple[EntryReading, EntryReading] | None = None
        self._template = Environment(
            loader=FileSystemLoader(_FOLDER), autoescape=True, undefined=StrictUndefined, trim_blocks=True
        ).get_template("tour.html")
        self.address = f"http://{_HOST}:{self._port}{self._root}"

    async def serve(self) -> None:
        """Serve until cancelled."""
        handlers: dict[str, Handler] = {
            self._root: self._show,
            f"{self._root}/as/{{name}}": self._sign_in,
            f"{self._root}/entry": self._read_entry,
            "/language/{language}": choose_language,
            "/static/{name}": serve_static,
            **{f"/{name}": partial(_serve_own_file, name) for name in _OWN_FILES},
        }
        routes = [Route("GET", path, handler, is_open=True) for path, handler in handlers.items()]
        await HttpServer(ListenAddress(_HOST, self._port), TokenAuthenticator(()), routes, HttpLimits()).run()

    def is_listening(self) -> bool:
        """Return whether the server accepts connections."""
        with socket.socket() as probe:
            return probe.connect_ex((_HOST, self._port)) == 0

    async def _show(self, call: HttpRequest) -> HttpResponse:
        language = _build_access(self._providers[BROKER.sp]).choose_language(call.headers, None)
        text = self._template.render(
            say=get_translator(language),
            language=language,
            other=next(one for one in LANGUAGES if one != language),
            root=self._root,
            steps=await asyncio.to_thread(read_steps, self._providers),
            readings=self._readings,
            is_private=self._readings is not None and shows_privacy(*self._readings),
            party=PARTY,
            rival=RIVAL,
            colleagues=COLLEAGUES,
            name_firm=partial(_name_firm, language),
        )
        return HttpResponse(HTTPStatus.OK, text.encode(), HTML, HEADERS)

    async def _sign_in(self, call: HttpRequest) -> HttpResponse:
        """Begin a user's session and open a view. Browsers send a host's cookies to all its ports."""
        if (colleague := _BY_NAME.get(call.names["name"])) is None:
            raise http_error(HTTPStatus.NOT_FOUND, "the demo has no such user: choose one on the tour's page")
        provider = self._providers[colleague.firm.sp]
        name = urlsplit(f"//{call.headers.get('Host', _HOST)}").hostname
        access, there = _build_access(provider), {"Host": f"{name}:{provider.page_port}"}
        access.check_request("GET", there)
        if (session := access.sign_ins.begin(colleague.name, Way.ADDRESS)) is None:
            raise http_error(HTTPStatus.NOT_FOUND, f"the page has no such user any more: see {provider.log}")
        location = f"http://{there['Host']}{safe_local_path(call.query.get('to', '/'))}"
        return see_other(location, cookies=(access.session_cookie_header(there, session),))

    async def _read_entry(self, _: HttpRequest) -> HttpResponse:
        self._readings = await asyncio.to_thread(compare_readings, self._providers)
        return see_other(f"{self._root}#entry")


def _build_access(provider: DemoProvider) -> PageAccess:
    page = provider.settings.page
    assert page is not None, "all providers of a tour serve their page"
    return PageAccess(page, PageSessions(provider.data))


def _name_firm(language: str, firm: DemoFirm) -> str:
    return firm.name if language == "ja" else ENGLISH_NAMES[firm.lei]


async def _serve_own_file(name: str, _: HttpRequest) -> HttpResponse:
    return HttpResponse(HTTPStatus.OK, (_FOLDER / name).read_bytes(), _OWN_FILES[name])
