"""Access control for every route of the page: origin, session, rights and CSRF token."""

import hashlib
import hmac
from collections.abc import AsyncGenerator, Awaitable, Callable, Mapping
from contextlib import aclosing
from dataclasses import replace
from http import HTTPStatus
from urllib.parse import parse_qsl, quote

from adapters.links.http.call import FORM, Call, RefusedError, Reply, Route, refused
from adapters.links.http.peers import neighbourhood
from adapters.links.http.streams import EVENT_STREAM, event
from adapters.messages import LANGUAGES
from node.clients.reading_rights import Right
from node.page.showing import HEADERS, page
from node.page.uploads import fields_in
from node.page.views import Reader
from node.people.origins import Origin, origins_of
from node.people.person import Person
from node.people.proxy import Proxy
from node.people.sign_ins import SIGN_IN_PATH, SignIns, Way
from node.setup.page_settings import PageSettings

FORM_BYTES_MAX = 64 * 1024
FORM_FIELDS_MAX = 1_000  # a trade's figures, fund by fund
TOKEN = "token"  # noqa: S105 - the field's name
_LOOKING = ("GET", "HEAD")
_HSTS = {"Strict-Transport-Security": "max-age=31536000"}

Form = Mapping[str, str]


Acted = Callable[[Call, Reader, Form], Awaitable[Reply]]


class Guard:
    """Authenticates and authorises page requests. Raises SecretFileError without the proxy's secret."""

    def __init__(self, settings: PageSettings, sign_ins: SignIns) -> None:
        self.sign_ins = sign_ins
        self.proxy = Proxy(settings.proxy) if settings.proxy else None
        self._origins = {origin.host: origin for origin in reversed(origins_of(settings))}
        self._port = settings.port

    def act(
        self,
        path: str,
        right: Right | None,
        handler: Acted,
        bytes_max: int = FORM_BYTES_MAX,
        bodies: tuple[str, ...] = (FORM,),
    ) -> Route:
        """Build a POST route that checks the user's right and the form's CSRF token.

        bodies: the accepted content types; include MULTIPART for file uploads.
        """

        async def answer(call: Call) -> Reply:
            reader, form = self.reader(call, right), self.form_in(call)
            if form is None:
                raise refused(
                    403, "this form is not from the page as it is now: open it again, and repeat it"
                )
            return await handler(call, reader, form)

        return Route("POST", path, answer, bytes_max, bodies=bodies)

    def greet(self, method: str, headers: Mapping[str, str]) -> None:
        """Reject a request for an unknown host, or a POST from another origin. See Manners."""
        origin = self._origin(headers)
        if origin is None:
            text = "the page has another address: the service provider names it, in `addresses` under [page]"
            raise refused(421, text)
        if method not in _LOOKING and headers.get("Origin") != str(origin):
            raise refused(403, f"only a form of the page itself can do this: open {origin}")

    def name_of(self, method: str, headers: Mapping[str, str], peer: str, path: str) -> str:
        """Return the signed-in user's name, or raise a redirect to sign-in or a 401. See Manners."""
        cookie = self.cookie_in(headers)
        is_click = headers.get("Sec-Fetch-Mode", "navigate") == "navigate"
        person = self.sign_ins.person_of(cookie, is_there=is_click)
        if person is not None and self._is_backed(person, cookie, headers, peer):
            return person.name
        if method not in _LOOKING or not is_click:
            text = "your sign-in has ended, and nothing was done: open the page again, and sign in"
            raise refused(401, text, headers={"WWW-Authenticate": "Cookie"})
        if not cookie and headers.get("Sec-Fetch-Site") == "cross-site":
            raise RefusedError(onward(path, self.language_of(headers, None)))
        place = f"{SIGN_IN_PATH}?to={quote(path, safe='')}"
        raise RefusedError(Reply(HTTPStatus.SEE_OTHER, b"", headers={"Location": place}))

    def place_of(self, headers: Mapping[str, str], peer: str) -> str:
        """Return the browser's IP address or network, for rate limits. See Manners."""
        address = self.proxy.address_behind(headers, peer) if self.proxy else peer
        return neighbourhood(address) if address else ""

    def dressed(self, headers: Mapping[str, str]) -> Mapping[str, str]:
        """Return the security headers for a response, with HSTS over TLS. See Manners."""
        origin = self._origin(headers)
        if origin is None or not origin.is_encrypted:
            return HEADERS
        if origin.host.startswith("localhost"):  # localhost may also serve other pages without TLS
            return HEADERS
        return {**HEADERS, **_HSTS}

    def cookie_in(self, headers: Mapping[str, str]) -> str:
        """Return the request's session cookie; empty if there is none."""
        return cookies_in(headers).get(self._cookie_name(headers), "")

    def browser_in(self, headers: Mapping[str, str]) -> str:
        """Return the cookie that marks a browser in which a user has signed in before."""
        return cookies_in(headers).get(f"{self._cookie_name(headers)}-browser", "")

    def cookie_for(self, headers: Mapping[str, str], value: str) -> str:
        """Build the Set-Cookie value for a session, until the browser closes. Empty deletes it."""
        return self._cookie(self._cookie_name(headers), headers, value, "" if value else "; Max-Age=0")

    def browser_cookie_for(self, headers: Mapping[str, str], value: str, seconds: float) -> str:
        """Build the Set-Cookie value that marks a browser as known for some seconds."""
        name = f"{self._cookie_name(headers)}-browser"
        return self._cookie(name, headers, value, f"; Max-Age={seconds:.0f}")

    def form_in(self, call: Call) -> Form | None:
        """Parse a posted form; None if it is malformed or has the wrong CSRF token."""
        try:
            form = fields_in(call) or dict(
                parse_qsl(
                    call.body.decode(),
                    keep_blank_values=True,
                    max_num_fields=FORM_FIELDS_MAX,
                    errors="strict",
                )
            )
        except ValueError:
            return None
        cookie = self.cookie_in(call.headers)
        is_ours = bool(cookie) and hmac.compare_digest(
            form.get(TOKEN, "").encode(), token_of(cookie).encode()
        )
        return form if is_ours else None

    def language_of(self, headers: Mapping[str, str], person: Person | None) -> str:
        """Choose the language by the user's cookie, else their settings, else Accept-Language."""
        if (chosen := cookies_in(headers).get("language")) in LANGUAGES:
            return chosen
        if person is not None and person.language is not None:
            return person.language
        asked = [one.strip()[:2].lower() for one in headers.get("Accept-Language", "").split(",")]
        return next((one for one in asked if one in LANGUAGES), LANGUAGES[0])

    def while_signed_in(self, reply: Reply, call: Call) -> Reply:
        """Wrap a streaming response so that it stops when the session ends."""
        if reply.events is None:
            return reply
        is_file = reply.content_type != EVENT_STREAM
        return replace(reply, events=self._heard(reply.events, self.cookie_in(call.headers), is_file=is_file))

    def reader(self, call: Call, right: Right | None) -> Reader:
        """Return the request's user. Raises RefusedError if they lack the right; None needs none."""
        entry = self.sign_ins.roster.entries.get(call.client)
        if entry is None:  # removed in this moment
            raise refused(401, "the service provider does not know you any more: ask it")
        person = entry.person
        if right is not None and not person.may(right):
            raise refused(403, _LACKS[right])
        cookie = self.cookie_in(call.headers)
        return Reader(person, self.language_of(call.headers, person), token_of(cookie))

    def _is_backed(self, person: Person, cookie: str, headers: Mapping[str, str], peer: str) -> bool:
        """Return whether the proxy, if there is one, still vouches for the session's user."""
        if self.proxy is None:
            return self.sign_ins.way_of(cookie) is not Way.PROXY
        named = self.proxy.named(headers, peer)
        return named == person.name or (not named and self.sign_ins.way_of(cookie) is not Way.PROXY)

    async def _heard(
        self, events: AsyncGenerator[bytes, None], cookie: str, *, is_file: bool
    ) -> AsyncGenerator[bytes, None]:
        async with aclosing(events):
            async for one in events:
                if self.sign_ins.person_of(cookie, is_there=False) is None:
                    if is_file:
                        raise ConnectionAbortedError  # the browser reports an incomplete download
                    yield event("signed-out", b"")
                    return
                yield one

    def _origin(self, headers: Mapping[str, str]) -> Origin | None:
        return self._origins.get(headers.get("Host", "").lower())

    def _cookie_name(self, headers: Mapping[str, str]) -> str:
        """Return a cookie name with the port in it: browsers send a host's cookies to all ports."""
        origin = self._origin(headers)
        return f"__Host-yakujo-{self._port}" if origin and origin.is_encrypted else f"yakujo-{self._port}"

    def _cookie(self, name: str, headers: Mapping[str, str], value: str, lasting: str) -> str:
        origin = self._origin(headers)
        secure = "; Secure" if origin and origin.is_encrypted else ""
        return f"{name}={value}; Path=/; HttpOnly; SameSite=Strict{secure}{lasting}"


_LACKS = {
    Right.OWN: "this shows what an institution has sent, and you belong to none",
    Right.TRADES: "this shows an institution's trades, and you belong to none",
    Right.INSTITUTION: "your institution hears of trades alone: ask the broker or the asset manager",
    Right.CASH: "your institution hears of no amounts: ask the broker or the asset manager",
    Right.ACT: "your role lets you look alone: ask your service provider for the role `act`",
    Right.APPROVE: "your role does not let you approve: ask your service provider for the role `approve`",
    Right.NODE: "this is for the service provider's operators",
}


def token_of(cookie: str) -> str:
    """Derive the CSRF token that a form must carry from the session cookie."""
    return hmac.digest(cookie.encode("utf-8", "replace"), b"form", hashlib.sha256).hex()


def cookies_in(headers: Mapping[str, str]) -> dict[str, str]:
    """Return all cookies of a request, by name."""
    pairs = (one.strip().partition("=") for one in headers.get("Cookie", "").split(";"))
    return {name: value for name, _, value in pairs}


def onward(path: str, language: str) -> Reply:
    """Render an HTML page that redirects at once to a path of this site.

    Browsers send a SameSite=Strict cookie only if the navigation starts on this site.
    """
    return page("onward.html", language, to=own_path(path))


def own_path(path: str) -> str:
    """Return the path if it stays on this site, and "/" otherwise."""
    is_own = path.startswith("/") and path[1:2] not in {"/", "\\"} and path.isprintable()
    return path if is_own and len(path) < 2_000 else "/"  # noqa: PLR2004 - no address is longer
