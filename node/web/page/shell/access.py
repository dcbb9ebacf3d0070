"""Access control for every route of the page: origin, session, rights and CSRF token."""

import hashlib
import hmac
from collections.abc import AsyncGenerator, Awaitable, Callable, Mapping
from contextlib import aclosing
from dataclasses import replace
from urllib.parse import parse_qsl, quote

from adapters.address_rules import normalize_address
from adapters.links.http.call import FORM, HttpError, HttpRequest, HttpResponse, Route, http_error, see_other
from adapters.links.http.streams import EVENT_STREAM, encode_event
from adapters.messages import LANGUAGES
from node.consortium.setup.page_settings import PageSettings
from node.pipeline.clients.permissions import Permission
from node.web.page.shell.form_replies import PRESS, FormReplies
from node.web.page.shell.multipart import parse_text_fields
from node.web.page.shell.renderer import HEADERS, render_page
from node.web.page.shell.views import FIRM_NAME, Viewer
from node.workflow.users.origins import Origin, list_origins
from node.workflow.users.proxy import AuthProxy
from node.workflow.users.sessions import GUEST_COOKIE, GUEST_PATH, SIGN_IN_PATH, PageSessions, Way
from node.workflow.users.user import User

FORM_BYTES_MAX = 64 * 1024
FORM_FIELDS_MAX = 1_100  # enough for per-fund figures, and for two fields in each row of a bulk review
TOKEN = "token"  # noqa: S105 - the field's name
SESSION_ENDED = "ended"  # the parameter with which a guest arrives whose session has ended
_LOOKING = ("GET", "HEAD")
_HSTS = {"Strict-Transport-Security": "max-age=31536000"}

Form = Mapping[str, str]


FormHandler = Callable[[HttpRequest, Viewer, Form], Awaitable[HttpResponse]]


class PageAccess:
    """Authenticates and authorises page requests. Raises SecretFileError without the proxy's secret."""

    def __init__(self, settings: PageSettings, sign_ins: PageSessions) -> None:
        self.sign_ins = sign_ins
        self.proxy = AuthProxy(settings.proxy) if settings.proxy else None
        self._origins = {origin.host: origin for origin in reversed(list_origins(settings))}
        self._port = settings.port
        self.replies = FormReplies()

    def act(
        self,
        path: str,
        right: Permission | None,
        handler: FormHandler,
        bytes_max: int = FORM_BYTES_MAX,
        bodies: tuple[str, ...] = (FORM,),
        *,
        fields_max: int = FORM_FIELDS_MAX,
    ) -> Route:
        """Build a POST route that checks the user's right and the form's CSRF token, and acts once a press.

        bodies: the accepted content types; include MULTIPART for file uploads.
        """

        async def answer(call: HttpRequest) -> HttpResponse:
            reader, form = self.authorize(call, right), self.parse_form(call, fields_max)
            if form is None:
                raise http_error(403, "this form has expired: reload the page and try again")

            async def handle() -> HttpResponse:
                return await handler(call, reader, {name: form[name] for name in form if name != PRESS})

            return await self.replies.answer_once(call, reader, right, form, handle)

        return Route("POST", path, answer, bytes_max, bodies=bodies)

    def check_request(self, method: str, headers: Mapping[str, str]) -> None:
        """Reject a request for an unknown host, or a POST from another origin. See BrowserPolicy."""
        origin = self._origin(headers)
        if origin is None:
            text = "the page is not served at this address: your provider sets `addresses` under [page]"
            raise http_error(421, text)
        if method not in _LOOKING and headers.get("Origin") != str(origin):
            raise http_error(403, f"this request came from another site: open {origin}")

    def authenticate(self, method: str, headers: Mapping[str, str], peer: str, path: str) -> str:
        """Return the signed-in user's name, or raise a redirect to sign-in or a 401. See BrowserPolicy."""
        cookie = self.session_cookie(headers)
        is_click = headers.get("Sec-Fetch-Mode", "navigate") == "navigate"
        person = self.sign_ins.find_user(cookie, is_there=is_click)
        if person is not None and self._is_backed(person, cookie, headers, peer):
            return person.name
        if method not in _LOOKING or not is_click:
            text = "your sign-in has ended, and nothing was done: open the page again, and sign in"
            raise http_error(401, text, headers={"WWW-Authenticate": "Cookie"})
        if not cookie and headers.get("Sec-Fetch-Site") == "cross-site":
            raise HttpError(redirect_page(path, self.choose_language(headers, None)))
        if cookie.startswith(GUEST_COOKIE):
            raise HttpError(see_other(f"{GUEST_PATH}?{SESSION_ENDED}=1"))
        place = f"{SIGN_IN_PATH}?to={quote(path, safe='')}"
        raise HttpError(see_other(place))

    def rate_limit_key(self, headers: Mapping[str, str], peer: str) -> str:
        """Return the browser's IP address or network, for rate limits. See BrowserPolicy."""
        address = self.proxy.client_address(headers, peer) if self.proxy else peer
        return normalize_address(address) if address else ""

    def response_headers(self, headers: Mapping[str, str]) -> Mapping[str, str]:
        """Return the security headers for a response, with HSTS over TLS. See BrowserPolicy."""
        origin = self._origin(headers)
        if origin is None or not origin.is_encrypted:
            return HEADERS
        if origin.host.startswith("localhost"):  # localhost may also serve other pages without TLS
            return HEADERS
        return {**HEADERS, **_HSTS}

    def session_cookie(self, headers: Mapping[str, str]) -> str:
        """Return the request's session cookie; empty if there is none."""
        return parse_cookies(headers).get(self._cookie_name(headers), "")

    def browser_cookie(self, headers: Mapping[str, str]) -> str:
        """Return the cookie that marks a browser in which a user has signed in before."""
        return parse_cookies(headers).get(f"{self._cookie_name(headers)}-browser", "")

    def session_cookie_header(self, headers: Mapping[str, str], value: str) -> str:
        """Build the Set-Cookie value for a session, until the browser closes. Empty deletes it."""
        return self._cookie(self._cookie_name(headers), headers, value, "" if value else "; Max-Age=0")

    def browser_cookie_header(self, headers: Mapping[str, str], value: str, seconds: float) -> str:
        """Build the Set-Cookie value that marks a browser as known for some seconds."""
        name = f"{self._cookie_name(headers)}-browser"
        return self._cookie(name, headers, value, f"; Max-Age={seconds:.0f}")

    def parse_form(self, call: HttpRequest, fields_max: int = FORM_FIELDS_MAX) -> Form | None:
        """Parse a posted form; None if it is malformed or has the wrong CSRF token."""
        try:
            form = parse_text_fields(call) or dict(
                parse_qsl(
                    call.body.decode(),
                    keep_blank_values=True,
                    max_num_fields=fields_max,
                    errors="strict",
                )
            )
        except ValueError:
            return None
        cookie = self.session_cookie(call.headers)
        is_ours = bool(cookie) and hmac.compare_digest(
            form.get(TOKEN, "").encode(), csrf_token(cookie).encode()
        )
        return form if is_ours else None

    def choose_language(self, headers: Mapping[str, str], person: User | None) -> str:
        """Choose the language by the user's cookie, else their settings, else Accept-Language."""
        if (chosen := parse_cookies(headers).get("language")) in LANGUAGES:
            return chosen
        if person is not None and person.language is not None:
            return person.language
        asked = [one.strip()[:2].lower() for one in headers.get("Accept-Language", "").split(",")]
        return next((one for one in asked if one in LANGUAGES), LANGUAGES[0])

    def while_signed_in(self, reply: HttpResponse, call: HttpRequest) -> HttpResponse:
        """Wrap a streaming response so that it stops when the session ends, or a desk user's grant."""
        if reply.events is None:
            return reply
        is_file = reply.content_type != EVENT_STREAM
        return replace(reply, events=self._stream_events(reply.events, call, is_file=is_file))

    def authorize(self, call: HttpRequest, right: Permission | None) -> Viewer:
        """Return the request's user. Raises HttpError if they lack the right; None needs none."""
        person = self.sign_ins.roster.find_user(call.client)
        if person is None:  # the user was just removed
            raise http_error(401, "your user has been removed: contact your provider")
        if right is not None and not person.may(right):
            raise http_error(403, _LACKS[right])
        cookie = self.session_cookie(call.headers)
        guest = self.sign_ins.roster.guests.get(person.rights.institution)
        language, firm = self.choose_language(call.headers, person), call.names.get(FIRM_NAME, "")
        return Viewer(person, language, csrf_token(cookie), guest, firm)

    def _is_backed(self, person: User, cookie: str, headers: Mapping[str, str], peer: str) -> bool:
        """Return whether the proxy, if there is one, still vouches for the session's user."""
        if self.proxy is None:
            return self.sign_ins.sign_in_method(cookie) is not Way.PROXY
        named = self.proxy.user_name(headers, peer)
        return named == person.name or (not named and self.sign_ins.sign_in_method(cookie) is not Way.PROXY)

    async def _stream_events(
        self, events: AsyncGenerator[bytes, None], call: HttpRequest, *, is_file: bool
    ) -> AsyncGenerator[bytes, None]:
        cookie, sessions = self.session_cookie(call.headers), self.sign_ins
        async with aclosing(events):
            async for one in events:
                if not (
                    sessions.find_user(cookie, is_there=False) and sessions.roster.find_user(call.client)
                ):
                    if is_file:
                        raise ConnectionAbortedError  # the browser reports an incomplete download
                    yield encode_event("signed-out", b"")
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
    Permission.OWN: "only a firm's users can see its messages: sign in as one",
    Permission.TRADES: "only a firm's users can see its trades: sign in as one",
    Permission.INSTITUTION: "your firm receives only drop copies: ask the broker or the asset manager",
    Permission.CASH: "your firm receives no amounts: ask the broker or the asset manager",
    Permission.ACT: "your role is read-only: ask your provider for the role `act`",
    Permission.APPROVE: ("your role does not let you approve: ask your provider for the role `approve`"),
    Permission.ADMINISTER: "this is for your firm's administrators, who have the role `administer`",
    Permission.DESK: "this is for the provider's desk, whose users work for several firms",
    Permission.NODE: "this is for the provider's operators, who have the role `operate`",
}


def csrf_token(cookie: str) -> str:
    """Derive the CSRF token that a form must carry from the session cookie."""
    return hmac.digest(cookie.encode("utf-8", "replace"), b"form", hashlib.sha256).hex()


def parse_cookies(headers: Mapping[str, str]) -> dict[str, str]:
    """Return all cookies of a request, by name."""
    pairs = (one.strip().partition("=") for one in headers.get("Cookie", "").split(";"))
    return {name: value for name, _, value in pairs}


def redirect_page(path: str, language: str) -> HttpResponse:
    """Render an HTML page that redirects at once to a path of this site.

    Browsers send a SameSite=Strict cookie only if the navigation starts on this site.
    """
    return render_page("redirect.html", language, to=safe_local_path(path))


def safe_local_path(path: str) -> str:
    """Return the path if it stays on this site, and "/" otherwise."""
    is_own = path.startswith("/") and path[1:2] not in {"/", "\\"} and path.isprintable()
    return path if is_own and len(path) < 2_000 else "/"  # noqa: PLR2004 - no address is longer
