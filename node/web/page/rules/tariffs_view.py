"""Edit, import, export and review the tariffs with one counterparty. It ends in a signature."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import date
from functools import partial
from http import HTTPStatus
from typing import Final
from urllib.parse import parse_qsl, urlencode

from adapters.bounded_problem import build_problem
from adapters.links.http.call import FORM, HttpRequest, HttpResponse, Route, http_error
from adapters.messages import CodedText
from canonical.encoding import canonical_bytes
from canonical.problems import Problem, Rule
from node.consortium.encryption.document import TEXT_BYTES_MAX, DocumentKind
from node.core.rules.document import RulesDocument
from node.core.rules.rule_cures import TARIFF_RULES, RuleCure
from node.core.store.archive_table import count_entries
from node.operations.governance.documents import find_signing_problem
from node.operations.governance.signing_requests import build_signing_request
from node.operations.governance.statements import build_document
from node.pipeline.clients.permissions import Permission
from node.reporting.breaks.touches.rule_offers import add_cure, draft_rounding_term, next_weekday
from node.reporting.inspection.rule_proposals import continue_terms
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.web.page.rules.rule_changes_view import send_signing_request
from node.web.page.rules.rule_review import review_rules
from node.web.page.rules.rule_signing import build_signing_offer
from node.web.page.rules.rule_trial import try_rules
from node.web.page.rules.rule_versions import Sides, SignedVersion, list_relationships, list_versions
from node.web.page.rules.tariff_editor import lay_out_editor
from node.web.page.rules.tariff_form import (
    TariffDraft,
    apply_draft,
    draft_rules,
    drop_empty_rows,
    edit_rows,
    read_draft,
    replace_tariffs,
    switch_on,
)
from node.web.page.rules.tariff_sheet import FILE_BYTES_MAX, ImportedTariffs, export_tariffs, import_tariffs
from node.web.page.rules.tariff_table import ROWS_MAX, TariffParser, tabulate_tariffs
from node.web.page.shell.access import Form, PageAccess
from node.web.page.shell.day_fields import parse_day
from node.web.page.shell.multipart import MULTIPART, find_uploaded_file
from node.web.page.shell.renderer import get_translator
from node.web.page.shell.sources import PageData
from node.web.page.shell.views import Framed, PageView, Viewer, ViewResult

PATH: Final = "/rules/tariffs/{name}"
_FIELDS_MAX: Final = 6 * ROWS_MAX  # five for each band, and room for the conditions and settings


def views(sources: PageData) -> tuple[PageView, ...]:
    """Return the editor and the exports."""
    return (
        PageView(PATH, Permission.ACT, partial(_show, sources)),
        PageView(f"{PATH}/tariffs.csv", Permission.INSTITUTION, partial(_export, sources, "csv")),
        PageView(f"{PATH}/tariffs.xlsx", Permission.INSTITUTION, partial(_export, sources, "xlsx")),
    )


def routes(guard: PageAccess, sources: PageData, framed: Framed) -> tuple[Route, ...]:
    """Return the route of the editor's buttons. None of them stores anything."""
    handler, bytes_max = partial(_submit, sources, framed), 2 * FILE_BYTES_MAX
    return (guard.act(PATH, Permission.ACT, handler, bytes_max, (MULTIPART, FORM), fields_max=_FIELDS_MAX),)


@dataclass(frozen=True, slots=True)
class _Editor:
    """One request to the editor, on a snapshot of the store.

    opened: the version from which the table starts: today's, or a later one that the address names.
    step, since: the automatic step and the first trade date that Today's offer fills in, if any.
    """

    store: StoreReader
    reader: Viewer
    counterparty: str
    sides: Sides
    opened: SignedVersion
    today: date
    step: str = ""
    since: str = ""

    @property
    def next_version(self) -> int:
        """The number of the version being drafted."""
        return self.store.network_state.agreed.next_version(*self.sides)

    def open(self) -> ViewResult:
        """Show the signed tariffs."""
        return self._show(self._start_draft())

    def _start_draft(self) -> TariffDraft:
        since = max(next_weekday(self.today), self.opened.since or self.today)
        draft = draft_rules(self.opened.rules, self.reader.language)
        if self.step:
            draft = switch_on(draft, self.step, self.reader.language)
            offered, problems = self._parse_start(self.since)
            since = since if problems else offered
        return replace(draft, since=since.isoformat(), version=str(self.next_version))

    def _import(self, content: bytes, typed: Form) -> ViewResult:
        """Replace the table by that of a file without problems. The editor's other fields stay as typed."""
        draft, rules = read_draft(typed) if typed else self._start_draft(), self.opened.rules
        charset = self.store.network_state.now.find_charset(self.reader.rights.institution)
        imported = import_tariffs(content, TariffParser(rules.currency), charset)
        if imported.tariffs:
            rows = tabulate_tariffs(replace_tariffs(rules, imported.tariffs), self.reader.language)
            draft = replace(draft, tariffs=rows)
        return self._show(draft, imported.problems, imported)

    def submit(self, index: TradeIndex, call: HttpRequest, form: Form) -> ViewResult | HttpResponse:
        """Carry out the button that was pressed."""
        command = form.get("do", "")
        if command == "import":
            file = find_uploaded_file(call)
            return self._import(file.content if file else b"", dict(parse_qsl(form.get("draft", ""))))
        if command not in ("review", "request"):
            draft, line = edit_rows(read_draft(form), command)
            return self._show(draft, focus=line)
        draft = drop_empty_rows(read_draft(form))
        found = self._build_document(draft)
        if not isinstance(found, RulesDocument):
            return self._show(replace(draft, version=str(self.next_version)), found)
        if self.step:
            found = self._add_rounding_term(index, found)
        found = continue_terms(self.store, found, self.today)
        firm, text = self.reader.rights.institution, canonical_bytes(found)
        if len(text) > TEXT_BYTES_MAX:
            return self._show(draft, [_report(CodedText("tariff_bad_size", limit=TEXT_BYTES_MAX // 1024))])
        document = build_document(self.store.network, *self.sides, DocumentKind.RULES, text)
        if cause := find_signing_problem(self.store, document):
            return self._show(draft, [_report(CodedText("tariff_bad_rules", cause=cause))])
        if command == "request":
            request = build_signing_request(self.store, firm, document)
            return send_signing_request(request.model_dump_json(), found.version)
        review = review_rules(self.store, found, self.reader, self.today, self.today)
        trial = try_rules(self.store, index, found, firm, self.today, review=review)
        offer = build_signing_offer(self.store, self.reader, found, self.today)
        return self._render(
            "tariff_review.html", offer=offer, review=review, trial=trial, document=found, draft=draft
        )

    def _add_rounding_term(self, index: TradeIndex, document: RulesDocument) -> RulesDocument:
        """Complete Today's offer: the tariff and a firm's system will round apart one day."""
        term = draft_rounding_term(self.store, index, self.reader.rights.institution, self.sides, self.today)
        rules = add_cure(self.store, document.rules, RuleCure(term), document.from_trade_date)
        return document.model_copy(update={"rules": rules or document.rules})

    def _build_document(self, draft: TariffDraft) -> RulesDocument | list[Problem]:
        """Return the document to be signed, or all that is wrong with the draft.

        The other rules are those of its first trade date. A backdated draft takes today's: it also governs
        the trades to come, and must not undo what the firms have changed since.
        """
        since, problems = self._parse_start(draft.since)
        if draft.version != str(self.next_version):
            problems.append(_report(CodedText("tariff_bad_outdated")))
        base = list_versions(self.store, self.sides, max(since, self.today))[0].rules
        parser = TariffParser(base.currency)
        rules = apply_draft(draft, base, parser)
        if rules is None or problems:
            return [*parser.problems, *problems]
        broker, investor = self.sides
        return RulesDocument(
            broker=broker, investor=investor, version=self.next_version, from_trade_date=since, rules=rules
        )

    def _parse_start(self, text: str) -> tuple[date, list[Problem]]:
        try:
            since = parse_day(text)
        except ValueError:
            return self.today, [_report(CodedText("tariff_bad_day"), "since", text)]
        cause = self.store.network_state.find_start_problem(
            since, self.today, count_entries(self.store.connection)
        )
        return since, [_report(CodedText("tariff_bad_past", cause=cause), "since", text)] if cause else []

    def _show(
        self,
        draft: TariffDraft,
        problems: Sequence[Problem] = (),
        imported: ImportedTariffs | None = None,
        focus: int = 0,
    ) -> ViewResult:
        values = lay_out_editor(draft, get_translator(self.reader.language), problems, imported)
        return self._render("tariff_editor.html", **values, focus=focus)

    def _render(self, template: str, /, **values: object) -> ViewResult:
        called = self.store.name_of(self.counterparty)
        values["address"] = f"{PATH.format(name=self.counterparty)}?version={self.opened.number}"
        if self.step:
            values["address"] = f"{values['address']}&{urlencode({'step': self.step, 'since': self.since})}"
        return ViewResult(template, {**values, "called": called, "step": self.step})


def _report(text: str, field: str = "", value: str = "") -> Problem:
    return build_problem(field=field, value=value, rule=Rule.NOT_ALLOWED, text=text)


def _load_editor(sources: PageData, store: StoreReader, call: HttpRequest, reader: Viewer) -> _Editor:
    """Find the relationship with the counterparty in the path. Raises HttpError."""
    counterparty = call.names["name"]
    sides = list_relationships(store, reader.rights.institution).get(counterparty)
    if sides is None or not reader.person.may(Permission.INSTITUTION):
        raise http_error(HTTPStatus.NOT_FOUND, "your firm has no rules with this firm: see Settings, Rules")
    today = sources.now().astimezone(store.zone).date()
    if not (versions := list_versions(store, sides, today)):
        raise http_error(HTTPStatus.NOT_FOUND, CodedText("tariff_unreadable"))
    opened = next((one for one in versions if str(one.number) == call.query.get("version")), versions[0])
    editor = _Editor(store, reader, counterparty, sides, opened, today)
    if (step := call.query.get("step", "")) in TARIFF_RULES:
        return replace(editor, step=step, since=call.query.get("since", ""))
    return editor


async def _show(sources: PageData, call: HttpRequest, reader: Viewer) -> ViewResult:
    return await sources.ask(
        lambda store, _: _load_editor(sources, store, call, reader).open(), reader.language
    )


async def _export(sources: PageData, suffix: str, call: HttpRequest, reader: Viewer) -> HttpResponse:
    opened = await sources.ask(lambda store, _: _load_editor(sources, store, call, reader).opened)
    file = f"tariffs-{call.names['name']}-{opened.number}.{suffix}"
    return await export_tariffs(tabulate_tariffs(opened.rules, reader.language), file, reader.language)


async def _submit(
    sources: PageData, framed: Framed, call: HttpRequest, reader: Viewer, form: Form
) -> HttpResponse:
    if (suffix := form.get("do")) in ("csv", "xlsx"):  # lets a clerk keep an unfinished table
        tariffs = drop_empty_rows(read_draft(form)).tariffs
        return await export_tariffs(tariffs, f"tariffs-draft.{suffix}", reader.language)

    def run(store: StoreReader, index: TradeIndex) -> HttpResponse:
        found = _load_editor(sources, store, call, reader).submit(index, call, form)
        return framed(found, call, reader) if isinstance(found, ViewResult) else found

    return await sources.ask(run, reader.language)
