"""The Guests section of Settings: the list, one form for a guest, the import, and the approval."""

import hashlib
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import date
from functools import partial
from http import HTTPStatus
from pathlib import Path
from typing import Final
from zoneinfo import ZoneInfo

from adapters.clock import current_time
from adapters.links.http.call import FORM, HttpRequest, HttpResponse, Route, http_error, see_other
from adapters.messages import CodedText, render
from canonical.identifiers import FundAccount
from canonical.message import Role
from node.consortium.network.guest import GUESTS_MAX, Guest, format_stated_party
from node.consortium.setup.cards import SetupError
from node.core.base.list_files import FAULTS_MAX, ListRow, read_list_file
from node.pipeline.clients.permissions import Permission
from node.pipeline.funds.directory import FundDirectory
from node.pipeline.funds.records import format_code
from node.pipeline.guests.checks import check_sponsor
from node.pipeline.guests.updates import GuestUpdate
from node.pipeline.history.waiting_messages import UnknownCode, WaitingMessage, list_waiting
from node.pipeline.ssis.ssi import list_ssis
from node.pipeline.ssis.ssi_input import COLUMNS, format_ssi
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.change_impact import ChangeScope, find_impact
from node.web.api.guests import BYTES_MAX, PAGE_PATH, load_guests
from node.web.api.ssi_review import review_guest_ssis
from node.web.page.reports.audit_view import format_change
from node.web.page.settings.guest_rows import FIRM_FIELDS, SUCCESSOR_FIELDS, parse_guest, read_guest_file
from node.web.page.shell.access import Form, PageAccess
from node.web.page.shell.export import CSV, csv_bytes
from node.web.page.shell.multipart import MULTIPART, MultipartField, find_uploaded_file
from node.web.page.shell.node_client import ActionClient
from node.web.page.shell.previews import read_previewed
from node.web.page.shell.renderer import get_translator
from node.web.page.shell.sources import PageData
from node.web.page.shell.views import Framed, PageView, Viewer, ViewResult
from node.workflow.action_handlers.guest_changes import GuestRequest, draft_guests, list_errors
from node.workflow.action_handlers.protocol import ActionStatus
from node.workflow.audit_trail.guests import format_guest, list_guest_entries

ROWS_MAX: Final = 40  # of the form; a spreadsheet takes more
_FIRM: Final = ("id", "closed", "receipt_figures", *FIRM_FIELDS, *SUCCESSOR_FIELDS)

_Show = Callable[[StoreReader, Viewer, Form], ViewResult]


@dataclass(frozen=True, slots=True)
class GuestPages:
    """The views and form handlers of the Guests section."""

    guard: PageAccess
    sources: PageData
    node: ActionClient
    framed: Framed

    def views(self) -> tuple[PageView, ...]:
        """Return the list, the form, the template of the import, and the review of a change."""
        reading = Permission.INSTITUTION
        return (
            PageView(PAGE_PATH, reading, partial(self._serve, _show_list), section="guests_title"),
            PageView(f"{PAGE_PATH}/new", reading, partial(self._serve, self._open_form)),
            PageView(f"{PAGE_PATH}/edit", reading, partial(self._serve, self._open_form)),
            PageView(f"{PAGE_PATH}/change", reading, partial(self._serve, _show_change)),
            PageView(f"{PAGE_PATH}/guests.csv", reading, _download_template),
        )

    def routes(self) -> tuple[Route, ...]:
        """Return the POST routes that propose and approve."""
        return (
            self.guard.act(PAGE_PATH, Permission.ACT, self._propose, BYTES_MAX, (MULTIPART, FORM)),
            self.guard.act(f"{PAGE_PATH}/answer", Permission.APPROVE, self._answer),
        )

    @property
    def _today(self) -> date:
        return self.sources.now().astimezone(ZoneInfo(self.sources.time_zone)).date()

    async def _serve(self, show: _Show, call: HttpRequest, reader: Viewer) -> ViewResult:
        return await self.sources.ask(lambda view, _: show(view, reader, call.query), reader.language)

    def _open_form(self, view: StoreReader, reader: Viewer, query: Form) -> ViewResult:
        """Fill the form with a guest's record, or with the codes of a message that waits."""
        guest, sponsor = _find_own(view, reader, query), reader.rights.institution
        typed = _prefill(list_waiting(view.connection, sponsor), sponsor, query, self._today)
        if guest:
            typed |= {"id": guest.id, "seen": _hash_record(guest), **format_guest(guest)}
        return self._show_form(view, reader, typed, {})

    def _show_form(
        self, view: StoreReader, reader: Viewer, typed: Form, errors: Mapping[str, str]
    ) -> ViewResult:
        guest = _find_own(view, reader, typed)
        values = {
            "typed": typed,
            "errors": errors,
            "guest": guest,
            "funds": FundDirectory(view.network_state).search(guest.id) if guest else (),
            "ssis": [*map(format_ssi, list_ssis(view.connection, guest.id))] if guest else (),
            "lines": range(1, min(len(_read_rows(typed)) + ("more" in typed), ROWS_MAX) + 1),
            "rows_max": ROWS_MAX,
            "columns": COLUMNS,
            "today": self._today,
            "is_still": True,
        }
        return ViewResult("guest_form.html", _describe_sponsor(view, reader) | values)

    async def _propose(self, call: HttpRequest, reader: Viewer, form: Form) -> HttpResponse:
        file = find_uploaded_file(call)
        found = await self.sources.ask(
            lambda view, _: (
                self._read_file(view, reader, file) if file else self._read_form(view, reader, form)
            ),
            reader.language,
        )
        if isinstance(found, ViewResult):
            return self.framed(found, call, reader)
        what = {"guests": [one.model_dump(mode="json", exclude_unset=True) for one in found]}
        status, more = await self.node.ask(reader.person.name, "propose guests", what, len(found))
        if status is ActionStatus.PROPOSED:
            return see_other(f"{PAGE_PATH}?told={status}")
        text = render(
            reader.language, "guests_too_large" if more.get("too_large") else f"details_told_{status}"
        )
        again = await self.sources.ask(
            lambda view, _: (
                _show_list(view, reader, {}, [text])
                if file
                else self._show_form(view, reader, form, {"": text})
            )
        )
        return self.framed(again, call, reader)

    def _read_form(self, view: StoreReader, reader: Viewer, form: Form) -> list[GuestRequest] | ViewResult:
        """Return the form's request, or the form again with its errors or with a further row."""
        if "more" in form:
            return self._show_form(view, reader, form, {})
        guest = _find_own(view, reader, form)
        if guest and form.get("seen") not in (None, _hash_record(guest)):  # it would undo the other change
            return self._show_form(view, reader, form, {"": render(reader.language, "sponsor_outdated")})
        firm = {name: form[name].strip() for name in _FIRM if name in form}
        request = parse_guest(reader.rights.institution, firm, _read_rows(form))
        if isinstance(request, GuestRequest):
            faults = draft_guests(view, reader.rights.institution, [request]).errors
            if not faults:
                return [request]
            errors = {name: _translate(text, reader) for _, name, text in faults}
        else:
            say = get_translator(reader.language)
            errors = {f"{name}-{line}" if line else name: say(code) for (line, name), code in request.items()}
        return self._show_form(view, reader, form, errors)

    def _read_file(
        self, view: StoreReader, reader: Viewer, file: MultipartField
    ) -> list[GuestRequest] | ViewResult:
        """Return a spreadsheet's requests, or the list with its errors."""
        sponsor, say = reader.rights.institution, get_translator(reader.language)
        try:
            known = view.network_state.guests.of_sponsor(sponsor)
            name = file.file or "-"
            raw = read_list_file(
                Path(name), SetupError, view.network_state.now.find_charset(sponsor), file.content
            )
            found = read_guest_file(sponsor, name, raw, known, today=self._today, say=say)
        except SetupError as error:
            return _show_list(view, reader, {}, str(error).splitlines())
        lines, requests = list(found), list(found.values())
        if len(requests) > GUESTS_MAX:
            return _show_list(view, reader, {}, [say("guests_too_large")])
        errors = [
            _translate(text, reader)
            if at is None
            else say("guests_line", line=lines[at], field=name, text=_translate(text, reader))
            for at, name, text in draft_guests(view, sponsor, requests).errors[:FAULTS_MAX]
        ]
        return _show_list(view, reader, {}, errors) if errors else requests

    async def _answer(self, _call: HttpRequest, reader: Viewer, form: Form) -> HttpResponse:
        what = {"change": form.get("change", ""), "approves": form.get("approves") == "Y"}
        what["words"] = form.get("words", "")
        status, _ = await self.node.ask(reader.person.name, "answer guests", what | read_previewed(form))
        return see_other(f"{PAGE_PATH}?told={status}")


def _prefill(waiting: Iterable[WaitingMessage], sponsor: str, query: Form, today: date) -> dict[str, str]:
    """Return the form's values from the messages that wait for a counterparty, or for a guest's funds.

    The SSIs begin on the first of their trade dates: a later start would hold their instructions.
    """
    awaited = UnknownCode(kind="counterparty", code=query.get("code", ""), scheme=query.get("scheme", ""))
    typed, funds, since = dict[str, str](), [query["fund"]] if query.get("fund") else [], today
    for one in waiting:
        missing = [code for code in one.codes if "fund" in query and code.investor == query.get("id")]
        if awaited in one.codes and one.outline.party:
            stated = format_stated_party(one.outline.party, sponsor)
            typed |= {name: text for name, text in stated.items() if text}
            funds += map(format_code, one.outline.accounts)
        elif missing:
            named = (code.model_dump(include={"code", "scheme"}) for code in missing if code.kind == "fund")
            funds += (format_code(FundAccount.model_validate(code)) for code in named)
        else:
            continue
        since = min(since, one.outline.trade_date or today)
    for line, code in enumerate(dict.fromkeys(funds or [""]), start=1):
        typed |= {f"account-{line}": code, f"since-{line}": since.isoformat()}
    return typed


def _find_own(view: StoreReader, reader: Viewer, values: Form) -> Guest | None:
    """Return the guest that `id` names, if any. Raises HttpError unless it is the firm's own."""
    guest = view.network_state.guests.get(values.get("id", ""))
    if values.get("id") and (guest is None or guest.sponsor != reader.rights.institution):
        raise http_error(404, "your firm has no such guest: choose one under Settings")
    return guest


def _hash_record(guest: Guest) -> str:
    return hashlib.sha256(guest.model_dump_json().encode()).hexdigest()


def _read_rows(form: Form) -> list[ListRow]:
    return [
        ListRow(line, {name: form.get(f"{name}-{line}", "").strip() for name in COLUMNS})
        for line in range(1, ROWS_MAX + 1)
        if f"account-{line}" in form
    ]


def _show_list(view: StoreReader, reader: Viewer, query: Form, errors: Sequence[str] = ()) -> ViewResult:
    values = {
        "page": load_guests(view, reader.rights.institution),
        "told": query.get("told"),
        "errors": errors,
    }
    return ViewResult("guests.html", _describe_sponsor(view, reader) | values | {"is_still": bool(errors)})


def _show_change(view: StoreReader, reader: Viewer, query: Form) -> ViewResult:
    today = current_time().astimezone(view.zone).date()
    sponsor, person = reader.rights.institution, reader.person
    for change, entry in list_guest_entries(view, sponsor):
        if (change.id, change.state) == (query.get("id"), "pending"):
            values = {
                "change": change,
                "reviews": list(review_guest_ssis(view, change.proposal.updates, today)),
                "closings": _count_unfinished(view, sponsor, change.proposal.updates),
                "lines": [format_change(one, get_translator(reader.language)) for one in entry.changes],
                "errors": [
                    _translate(text, reader)
                    for *_, text in list_errors(view, sponsor, change.proposal.updates)
                ],
                "can_answer": person.may(Permission.APPROVE)
                and not change.is_by(person.name, person.full_name),
                "is_still": True,
            }
            approval = ("answer guests", {"change": change.id, "approves": True})
            return ViewResult("guest_change.html", values, previews={"approval": approval})
    return _show_list(view, reader, {"told": ActionStatus.CHANGED})


def _count_unfinished(
    view: StoreReader, sponsor: str, updates: Iterable[GuestUpdate]
) -> list[tuple[str, int, int]]:
    """List each guest that would be closed: its name, open trades, and held or live instructions."""
    closing = [one.guest for one in updates if one.guest.closed and one.before and not one.before.closed]
    if not closing:
        return []
    impact = find_impact(view, ChangeScope(parties={sponsor if closing[1:] else closing[0].id}), sponsor)
    trades = Counter(firm for one in impact.trades for firm in (one.broker, one.investor))
    instructions = Counter(one.instruction.counterparty.lei for one in impact.instructions)
    return [(one.name, trades[one.id], instructions[one.id]) for one in closing]


def _describe_sponsor(view: StoreReader, reader: Viewer) -> dict[str, object]:
    sponsor = reader.rights.institution
    obstacle = check_sponsor(view.settings, view.network_state, sponsor)
    return {
        "obstacle": _translate(obstacle, reader) if obstacle else "",
        "can_propose": obstacle is None and reader.person.may(Permission.ACT),
        "has_funds": view.network_state.now.by_lei[sponsor].role is Role.BROKER,
    }


def _translate(text: CodedText, reader: Viewer) -> str:
    return render(reader.language, text.code, **text.parameters)


async def _download_template(_call: HttpRequest, _reader: Viewer) -> HttpResponse:
    return HttpResponse(HTTPStatus.OK, csv_bytes((*FIRM_FIELDS, "fund", *COLUMNS[1:]), ()), CSV)
