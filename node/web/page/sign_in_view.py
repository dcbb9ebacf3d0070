"""Sign-in to the page by password, one-time link, invitation or proxy, and sign-out."""

import asyncio
import secrets
from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from http import HTTPStatus
from typing import Any
from urllib.parse import urlencode

import structlog

from adapters.clock import epoch_microseconds
from adapters.links.http.call import FORM, HttpRequest, HttpResponse, Route, see_other
from adapters.rejected_logons import LogonRejectedError, RejectedLogonLog
from node.consortium.network.guest import Guest
from node.consortium.setup.page_settings import PageSettings
from node.pipeline.settlement.records.quarantine import read_quarantine
from node.web.page.notices import guest_mail
from node.web.page.notices.guest_mail import NOTICE, SPONSOR
from node.web.page.queue import affirm_view
from node.web.page.shell.access import (
    FORM_BYTES_MAX,
    SESSION_ENDED,
    Form,
    PageAccess,
    csrf_token,
    redirect_page,
    safe_local_path,
)
from node.web.page.shell.node_client import OFFLINE, ActionClient
from node.web.page.shell.renderer import render_page
from node.web.page.shell.views import Viewer
from node.web.page.trade import confirmations_view
from node.workflow.action_handlers.protocol import ActionStatus
from node.workflow.users.files import fold_name
from node.workflow.users.guest_users import is_at_guest, split_login
from node.workflow.users.login_throttle import LoginThrottledError, PasswordLogin, TotpNotEnrolledError
from node.workflow.users.passwords import (
    CHARACTERS_MAX,
    CHARACTERS_MIN,
    DEFAULT_COST,
    ScryptCost,
    hash_password,
)
from node.workflow.users.proxy import AuthProxy
from node.workflow.users.second_factor import TotpStore, build_provisioning_uri, new_secret, render_qr_code
from node.workflow.users.sessions import (
    BROWSER_SECONDS,
    GUEST_PATH,
    JOIN_PATH,
    SIGN_IN_PATH,
    PageSessions,
    Way,
)
from node.workflow.users.user import User

SECOND_FACTOR_PATH = "/second-factor"
_RELOADED = "reloaded"
_TO_FIRST = see_other("/")

log = structlog.get_logger(__name__)


class SignInPages:
    """The handlers for sign-in, sign-out and second-factor enrolment. cost: see PasswordLogin."""

    def __init__(
        self,
        settings: PageSettings,
        sign_ins: PageSessions,
        cost: ScryptCost = DEFAULT_COST,
        mail: guest_mail.GuestMail | None = None,
    ) -> None:
        self._mail = mail
        self.guard = self._guard = PageAccess(settings, sign_ins)
        self._sign_ins, self._cost = sign_ins, cost
        self._codes = TotpStore(sign_ins.data_folder)
        self._door = PasswordLogin(sign_ins, self._codes, cost=cost)
        self._refused = RejectedLogonLog("page_sign_in_refused", "person")

    def routes(self, asking: ActionClient = OFFLINE) -> tuple[Route, ...]:
        """Return the routes. Those for signing in need no session."""
        once = f"{SIGN_IN_PATH}/{{secret}}"
        return (
            Route("GET", SIGN_IN_PATH, self._ask, is_open=True),
            Route("POST", SIGN_IN_PATH, self._by_password, FORM_BYTES_MAX, is_open=True, bodies=(FORM,)),
            Route("GET", once, self._ask_once, is_open=True),
            Route("POST", once, self._by_address, FORM_BYTES_MAX, is_open=True, bodies=(FORM,)),
            Route("GET", GUEST_PATH, self._ask_for_address, is_open=True),
            Route("POST", GUEST_PATH, self._by_mail, FORM_BYTES_MAX, is_open=True, bodies=(FORM,)),
            Route("GET", JOIN_PATH, self._ask_for_codes, is_open=True),
            Route(
                "POST", JOIN_PATH, partial(self._join, asking), FORM_BYTES_MAX, is_open=True, bodies=(FORM,)
            ),
            self._guard.act("/sign-out", None, self._out),
            Route("GET", SECOND_FACTOR_PATH, self._ask_for_app),
            self._guard.act(SECOND_FACTOR_PATH, None, self._keep_app),
        )

    async def _ask(self, call: HttpRequest) -> HttpResponse:
        """Show the sign-in form, or sign in a user whom the proxy has authenticated."""
        to, proxy = safe_local_path(call.query.get("to", "/")), self._guard.proxy
        name = proxy.user_name(call.headers, call.peer) if proxy else ""
        if proxy is None or not name:
            return self._form(call, to)
        if (before := self._guard.session_cookie(call.headers)) and name in self._sign_ins.roster.entries:
            person = self._sign_ins.find_user(before)
            if person is None and proxy.sign_out_url:  # expired: the proxy's session must not renew it
                return self._leave_proxy(call, proxy)
            if person is not None and person.name == name:  # a new sign-in would outlast hours_max
                return redirect_page(to, self._guard.choose_language(call.headers, person))
        cookie = self._sign_ins.begin(name, Way.PROXY)
        if cookie is None and self._is_suspended():
            return self._form(call, to, error_key="sign_in_suspended", status=HTTPStatus.FORBIDDEN)
        if cookie is None:
            self._note_refusal(call, "the user signed in by the proxy has no file in people/", None)
            return self._form(call, to, error_key="unknown_to_us", status=HTTPStatus.FORBIDDEN)
        return self._welcomed(call, name, Way.PROXY, cookie, to)

    async def _by_password(self, call: HttpRequest) -> HttpResponse:
        form = self._guard.parse_form(call)
        if form is None:
            return self._form(call, "/", error_key="form_too_old", status=HTTPStatus.FORBIDDEN)
        name, to = fold_name(form.get("name", "").strip()), safe_local_path(form.get("to", "/"))
        known = (
            name if name in self._sign_ins.roster.entries else None
        )  # an unknown name may be a mistyped password
        try:
            cookie = await self._door.sign_in(
                name,
                form.get("password", ""),
                self._address(call),
                self._guard.browser_cookie(call.headers),
                form.get("code", ""),
            )
        except TotpNotEnrolledError:
            self._note_refusal(call, "the user has not set up an authenticator app", known)
            return self._form(call, to, error_key="no_app_yet", status=HTTPStatus.FORBIDDEN)
        except LoginThrottledError as error:
            self._note_refusal(call, "too many sign-in attempts: see docs/operators/users.md", known)
            wait = {"Retry-After": f"{error.seconds + 1:.0f}"}
            status = HTTPStatus.TOO_MANY_REQUESTS
            return self._form(call, to, error_key="too_many_tries", status=status, headers=wait)
        if cookie is None:
            self._note_refusal(call, "name or password is wrong", known)
            error_key = "wrong_code" if self._asks_codes else "wrong_password"
            error_key = "sign_in_suspended" if self._is_suspended() else error_key
            return self._form(call, to, error_key=error_key, status=HTTPStatus.FORBIDDEN)
        return self._welcomed(call, name, Way.PASSWORD, cookie, to)

    def _is_suspended(self) -> bool:
        """Return whether a quarantine keeps any users out. The form does not reveal which."""
        state = read_quarantine(self._sign_ins.data_folder)
        return state is not None and bool(state.users)

    async def _ask_once(self, call: HttpRequest) -> HttpResponse:
        """Show a form, so that previews do not use up the link. A guest clicks: mail scanners run scripts."""
        person = self._sign_ins.find_link_user(call.names["secret"])
        if person is None:
            return await self._refuse_link(call)
        is_guest = is_at_guest(person)
        sponsor = await self._name_sponsor(call, person) if is_guest else ""
        return self._shown(call, "sign_in_once.html", person=person, needs_click=is_guest, sponsor=sponsor)

    async def _by_address(self, call: HttpRequest) -> HttpResponse:
        if self._guard.parse_form(call) is None:
            return self._form(call, "/", error_key="form_too_old", status=HTTPStatus.FORBIDDEN)
        person = self._sign_ins.find_link_user(call.names["secret"])
        cookie = self._sign_ins.redeem_link(call.names["secret"])
        if cookie is None or person is None:
            self._note_refusal(call, "the one-time address was used before, or is too old", None)
            return await self._refuse_link(call)
        first = affirm_view.PATH if SPONSOR in call.query else "/"
        needs_app = self._sign_ins.roster.entries[person.name].second_factor
        return self._welcomed(
            call, person.name, Way.ADDRESS, cookie, SECOND_FACTOR_PATH if needs_app else first
        )

    async def _refuse_link(self, call: HttpRequest) -> HttpResponse:
        if self._mail and SPONSOR in call.query:
            return await self._show_guest_form(call, "guests_link_expired", HTTPStatus.GONE)
        error_key = "guests_link_used" if self._mail else "address_used"
        return self._form(call, "/", error_key=error_key, status=HTTPStatus.GONE)

    async def _ask_for_address(self, call: HttpRequest) -> HttpResponse:
        if self._mail and NOTICE in call.query:
            return await self._open_notice(call)
        if SESSION_ENDED in call.query:
            return await self._show_guest_form(call, "guests_session_ended")
        return await self._show_guest_form(call, "" if self._mail else "guests_no_mail")

    async def _open_notice(self, call: HttpRequest) -> HttpResponse:
        """Show a known browser the form that signs it in, and any other the ordinary sign-in."""
        browser = self._guard.browser_cookie(call.headers)
        if not browser and _RELOADED not in call.query:  # a click in webmail brings no SameSite=Strict cookie
            again = f"{GUEST_PATH}?{urlencode({**call.query, _RELOADED: 1})}"
            return redirect_page(again, self._guard.choose_language(call.headers, None))
        if person := self._sign_ins.find_notice_user(call.query[NOTICE], browser):
            sponsor = await self._name_sponsor(call, person)
            return self._shown(call, "sign_in_once.html", person=person, needs_click=False, sponsor=sponsor)
        guest = self._find_guest(self._sign_ins.find_user(self._guard.session_cookie(call.headers)))
        if guest is not None and guest.sponsor == call.query.get(SPONSOR):
            return see_other(_find_notice_target(call))  # the session lets the user in, not the link
        return await self._show_guest_form(call, "guests_notice_refused")

    async def _by_notice(self, call: HttpRequest) -> HttpResponse:
        secret = call.query[NOTICE]
        person = self._sign_ins.find_notice_user(secret, self._guard.browser_cookie(call.headers))
        if (
            person is not None
            and self._sign_ins.delete_notice(secret)
            and (cookie := self._sign_ins.begin(person.name, Way.ADDRESS))
        ):
            return self._welcomed(call, person.name, Way.ADDRESS, cookie, _find_notice_target(call))
        self._note_refusal(call, "the notice's link is used or too old, or the browser is unknown", None)
        return await self._show_guest_form(call, "guests_notice_refused", HTTPStatus.FORBIDDEN)

    async def _by_mail(self, call: HttpRequest) -> HttpResponse:
        """Sign a guest's user in by a notice, or mail a one-time link."""
        form, show = self._guard.parse_form(call), partial(self._show_guest_form, call)
        if form is None or self._mail is None:
            return await show("guests_no_mail" if form else "form_too_old", HTTPStatus.FORBIDDEN)
        if NOTICE in call.query:
            return await self._by_notice(call)
        if not self._mail.request_link(form.get("address", ""), self._address(call)):
            return await show("guests_wait", HTTPStatus.TOO_MANY_REQUESTS)
        return await show("guests_link_sent")

    async def _show_guest_form(
        self, call: HttpRequest, error_key: str, status: int = HTTPStatus.OK
    ) -> HttpResponse:
        sponsor, action = await self._name_sponsor(call), _build_guest_path(call.query.get(SPONSOR, ""))
        return self._shown(
            call, "guest_sign_in.html", status=status, error_key=error_key, sponsor=sponsor, action=action
        )

    async def _name_sponsor(self, call: HttpRequest, person: User | None = None) -> str:
        lei = guest.sponsor if (guest := self._find_guest(person)) else call.query.get(SPONSOR, "")
        language = self._guard.choose_language(call.headers, None)
        return await self._mail.name_sponsor(lei, language) if self._mail else ""

    def _find_guest(self, person: User | None) -> Guest | None:
        return self._sign_ins.roster.guests.get(person.rights.institution) if person else None

    async def _ask_for_codes(self, call: HttpRequest) -> HttpResponse:
        return self._shown(call, "join.html", cause="", typed={})

    async def _join(self, asking: ActionClient, call: HttpRequest) -> HttpResponse:
        """Set an invited user's password, and sign the user in."""
        form = self._guard.parse_form(call)
        refuse = partial(self._shown, call, "join.html", status=HTTPStatus.FORBIDDEN, typed=form or {})
        if form is None:
            return refuse(cause="form_too_old")
        name, password = fold_name(form.get("name", "").strip()), form.get("password", "")
        entry, codes = (
            self._sign_ins.roster.entries.get(name),
            [form.get("first", ""), form.get("second", "")],
        )
        if not (entry and entry.invitation and entry.invitation.accepts(codes, epoch_microseconds())):
            self._note_refusal(
                call, "the invitation's codes are wrong, used or too old", name if entry else None
            )
            return refuse(cause="join_wrong_codes")
        if not CHARACTERS_MIN <= len(password) <= CHARACTERS_MAX or password != form.get("again"):
            return refuse(cause="join_wrong_password")
        what = {"codes": codes, "password": await asyncio.to_thread(hash_password, password, self._cost)}
        status = (await asking.ask(name, "accept invitation", what)).status
        cookie = self._sign_ins.begin(name, Way.ADDRESS) if status is ActionStatus.DONE else None
        if cookie is None:
            return refuse(cause="join_later" if status is ActionStatus.LATER else "join_wrong_codes")
        return self._welcomed(
            call, name, Way.ADDRESS, cookie, SECOND_FACTOR_PATH if entry.second_factor else "/"
        )

    @property
    def _asks_codes(self) -> bool:
        """Whether any user needs a TOTP code. The form does not reveal who."""
        return any(entry.second_factor for entry in self._sign_ins.roster.entries.values())

    async def _ask_for_app(self, call: HttpRequest) -> HttpResponse:
        """Show the TOTP enrolment form to a user who came by a one-time link."""
        reader = self._guard.authorize(call, None)
        return self._app_form(call, reader, new_secret()) if self._may_set_up(call, reader) else _TO_FIRST

    async def _keep_app(self, call: HttpRequest, reader: Viewer, form: Form) -> HttpResponse:
        if not self._may_set_up(call, reader):
            return _TO_FIRST
        secret = form.get("secret", "")
        if not self._codes.enrol(reader.person, secret, form.get("code", "")):
            return self._app_form(call, reader, new_secret(), error_key="second_factor_wrong")
        log.info("page_second_factor_set_up", person=reader.person.name)
        return _TO_FIRST

    def _may_set_up(self, call: HttpRequest, reader: Viewer) -> bool:
        """Allow enrolment only after a one-time link: the password must not be enough."""
        is_asked = self._sign_ins.roster.entries[reader.person.name].second_factor
        return (
            is_asked
            and self._sign_ins.sign_in_method(self._guard.session_cookie(call.headers)) is Way.ADDRESS
        )

    def _app_form(self, call: HttpRequest, reader: Viewer, secret: str, error_key: str = "") -> HttpResponse:
        key = " ".join(secret[at : at + 4] for at in range(0, len(secret), 4))
        address = build_provisioning_uri(secret, reader.person.name, "Yakujo")
        return self._shown(
            call,
            "second_factor.html",
            secret=secret,
            key=key,
            address=address,
            picture=render_qr_code(address),
            has_one=self._codes.has(reader.person.name),
            error_key=error_key,
        )

    async def _out(self, call: HttpRequest, reader: Viewer, form: Form) -> HttpResponse:
        del form
        self._sign_ins.end(self._guard.session_cookie(call.headers))
        log.info("page_signed_out", person=reader.person.name)
        if (proxy := self._guard.proxy) is not None and proxy.user_name(call.headers, call.peer):
            return self._leave_proxy(call, proxy)
        ended = self._guard.session_cookie_header(call.headers, "")
        return see_other(
            _build_guest_path(reader.guest.sponsor) if reader.guest else SIGN_IN_PATH, cookies=(ended,)
        )

    def _leave_proxy(self, call: HttpRequest, proxy: AuthProxy) -> HttpResponse:
        """Delete the cookie and go to the proxy's sign-out; if it has none, say its session remains.

        Uses a page, not a redirect: the content security policy keeps a form's redirects on this site.
        """
        template = "redirect.html" if proxy.sign_out_url else "signed_out.html"
        shown = render_page(template, self._guard.choose_language(call.headers, None), to=proxy.sign_out_url)
        return replace(shown, cookies=(self._guard.session_cookie_header(call.headers, ""),))

    def _welcomed(self, call: HttpRequest, name: str, way: Way, cookie: str, to: str) -> HttpResponse:
        """Complete a sign-in, always with a new session cookie."""
        log.info("page_signed_in", person=name, way=way.value, peer=self._address(call))
        self._sign_ins.end(self._guard.session_cookie(call.headers))
        cookies: tuple[str, ...] = (self._guard.session_cookie_header(call.headers, cookie),)
        if split_login(name)[1]:  # each sign-in renews a guest's browser, on which its notices depend
            self._sign_ins.forget_browser(self._guard.browser_cookie(call.headers))
        if not self._sign_ins.is_known_browser(self._guard.browser_cookie(call.headers), name):
            browser = self._sign_ins.remember_browser(name) or ""
            cookies += (self._guard.browser_cookie_header(call.headers, browser, BROWSER_SECONDS),)
        if way is Way.PROXY:  # redirected from another site
            return replace(
                redirect_page(to, self._guard.choose_language(call.headers, None)), cookies=cookies
            )
        return see_other(to, cookies=cookies)

    def _form(
        self,
        call: HttpRequest,
        to: str,
        *,
        error_key: str = "",
        status: int = HTTPStatus.OK,
        headers: Mapping[str, str] | None = None,
    ) -> HttpResponse:
        """Render the sign-in form. error_key: the key of an error text."""
        return self._shown(
            call,
            "sign_in.html",
            status=status,
            headers=headers,
            to=to,
            error_key=error_key,
            asks_codes=self._asks_codes,
            has_guests=self._mail is not None,
        )

    def _shown(
        self,
        call: HttpRequest,
        template: str,
        *,
        status: int = HTTPStatus.OK,
        headers: Mapping[str, str] | None = None,
        **values: Any,
    ) -> HttpResponse:
        """Render a public form. A browser without a cookie gets one, for the CSRF token."""
        cookie, cookies = self._guard.session_cookie(call.headers), tuple[str, ...]()
        if not cookie:
            cookie = secrets.token_urlsafe(32)
            cookies = (self._guard.session_cookie_header(call.headers, cookie),)
        language = self._guard.choose_language(call.headers, None)
        shown = render_page(
            template, language, status=status, headers=headers, token=csrf_token(cookie), **values
        )
        return replace(shown, cookies=cookies)

    def _note_refusal(self, call: HttpRequest, reason: str, name: str | None) -> None:
        self._refused.record(self._address(call), LogonRejectedError(reason, name))

    def _address(self, call: HttpRequest) -> str:
        return self._guard.rate_limit_key(call.headers, call.peer)


def _build_guest_path(sponsor: str) -> str:
    """Return the path of the guests' sign-in form that names a sponsor, given by its LEI."""
    return f"{GUEST_PATH}?{urlencode({SPONSOR: sponsor})}" if sponsor else GUEST_PATH


def _find_notice_target(call: HttpRequest) -> str:
    """Return the view that a mailed link opens: a receipt's confirmations, or else the trades to affirm."""
    days = {name: call.query[name] for name in ("day", "to") if name in call.query}
    return f"{confirmations_view.PATH}?{urlencode(days)}" if days else affirm_view.PATH
