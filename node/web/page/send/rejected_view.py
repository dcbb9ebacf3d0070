"""A rejected message's page, and the form on Send in which a user corrects its cells."""

from dataclasses import dataclass
from functools import partial
from http import HTTPStatus
from itertools import groupby
from typing import Final

from adapters.links.http.call import HttpRequest, HttpResponse, see_other
from canonical.problems import Problem, Rule
from node.pipeline.clients.permissions import Permission
from node.pipeline.tables.columns.meanings import label_of
from node.reporting.breaks.base.queue_models import QueueItem
from node.reporting.breaks.queue.queue_item_builder import QueueItemBuilder
from node.reporting.breaks.queue.unlinked_rejections import (
    REJECTED_PATH,
    build_rejection_item,
    describe_files,
    has_question,
)
from node.reporting.breaks.rejections.problem_texts import describe_problem, name_problem_field
from node.reporting.breaks.rejections.unresolved_rejections import list_unresolved
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.web.page.shell.access import Form
from node.web.page.shell.renderer import Translator, in_language
from node.web.page.shell.sources import PageData
from node.web.page.shell.views import PageView, Viewer, ViewResult
from node.workflow.uploads.correction_preview import CorrectionRequest, read_request
from node.workflow.uploads.corrections import CorrectableMessage, Obstacle
from node.workflow.uploads.rejected_cells import CellRole, RejectedCell
from node.workflow.uploads.storage import load_upload, save_upload

_TEXT_CHARACTERS_MAX: Final = 500
_FUND_LISTS: Final = ("allocations", "funds")


@dataclass(frozen=True, slots=True)
class RejectedPage:
    """A rejected message as the page shows it. id: its rejection's."""

    id: str
    item: QueueItem
    problems: tuple[Problem, ...]
    cells: list[RejectedCell]
    obstacle: Obstacle | None

    @property
    def has_question(self) -> bool:
        """Whether an answer about its table's layout may let it go on."""
        return has_question(self.problems)

    def list_groups(self) -> list[tuple[tuple[str, int], list[RejectedCell]]]:
        """List the cells that are read or faulty: the block's, and then each row's or fund's."""
        shown = (one for one in self.cells if one.role is not CellRole.OTHER or one.problems)
        return [(name, list(own)) for name, own in groupby(sorted(shown, key=_find_group), _find_group)]

    @property
    def others(self) -> list[RejectedCell]:
        """The remaining cells, which go on as they are."""
        return [one for one in self.cells if one.role is CellRole.OTHER and not one.problems]


def _find_group(cell: RejectedCell) -> tuple[str, int]:
    """Return the text key and the number of a cell's row or fund; an empty key for the block."""
    name, number, *_ = (*cell.path.split("."), "")
    if name in _FUND_LISTS and number.isdecimal():
        return "rejected_fund", int(number) + 1
    return ("rejected_line", cell.line) if cell.line and not cell.path else ("", 0)


def views(sources: PageData) -> tuple[PageView, ...]:
    """Return the view of one rejected message."""
    return (PageView(f"{REJECTED_PATH}/{{name}}", Permission.INSTITUTION, partial(_show, sources)),)


async def _show(sources: PageData, call: HttpRequest, reader: Viewer) -> ViewResult:
    page = await _load(sources, reader, call.names["name"])
    return _render("rejected.html", page, may_act=reader.person.may(Permission.ACT))


async def show_form(sources: PageData, call: HttpRequest, reader: Viewer) -> ViewResult:
    """Show Send with a rejected message's cells, and with the texts of an earlier attempt."""
    page = await _load(sources, reader, call.query["rejected"])
    upload = load_upload(sources.settings.data_folder, reader.rights.institution, call.query.get("again", ""))
    request = read_request(upload) if upload else None
    if page is not None and page.obstacle is not None:
        return _render("rejected.html", page)
    texts = request.texts if request and page and request.rejection == page.id else {}
    return _render("send_correction.html", page, texts=texts)


async def save_form(sources: PageData, reader: Viewer, form: Form) -> HttpResponse:
    """Save the changed cells as an upload, and redirect to its preview."""
    if (page := await _load(sources, reader, form["rejected"])) is None:
        return see_other(f"{REJECTED_PATH}/-")
    typed = ((one, form[one.key].strip()[:_TEXT_CHARACTERS_MAX]) for one in page.cells if one.key in form)
    texts = {one.key: text for one, text in typed if one.is_editable and text != _as_input(one.text)}
    upload = CorrectionRequest(rejection=page.id, texts=texts).to_upload(page.item.reference)
    return see_other(f"/send/{save_upload(sources.settings.data_folder, reader.rights.institution, upload)}")


def _as_input(text: str) -> str:
    """Return what a browser sends for an untouched cell: an input has no line breaks."""
    return text.replace("\r", "").replace("\n", "").strip()[:_TEXT_CHARACTERS_MAX]


async def _load(sources: PageData, reader: Viewer, key: str) -> RejectedPage | None:
    """Load one of the user's firm's unresolved rejections, by its key in the work queue."""
    lei, own = reader.rights.institution, reader.rights.client

    def load(store: StoreReader, _: TradeIndex) -> RejectedPage | None:
        unresolved = list_unresolved(store, lei)
        found = next((one for one in unresolved if one.refusal.key == key), None)
        if found is None:
            return None
        files = describe_files([one.refusal for one in unresolved])
        item = build_rejection_item(QueueItemBuilder(store, lei, sources.now()), found.refusal, files)
        if own not in ("", found.client):  # a user with one client's rights may not read another's messages
            return RejectedPage(found.id, item, found.refusal.problems, [], Obstacle.UNREAD)
        message = CorrectableMessage(store, lei, found, unresolved)
        return RejectedPage(found.id, item, found.refusal.problems, message.cells, message.obstacle)

    return await sources.ask(load, reader.language)


def _render(template: str, page: RejectedPage | None, **values: object) -> ViewResult:
    if page is None:
        return ViewResult("rejected.html", {"page": None}, status=HTTPStatus.NOT_FOUND)
    return ViewResult(template, {"page": page, "label": label_cell, "explain": explain, **values})


def label_cell(say: Translator, cell: RejectedCell) -> str:
    """Name what a cell means; empty if only its sender has a name for it."""
    if cell.meaning:
        return say.texts.get(label_of(cell.meaning), "")
    if (part := cell.path.rpartition(".")[2]) in ("currency", "scheme"):  # these only qualify another value
        return say.texts.get(label_of(part), "")
    path = ".".join(step for step in cell.path.split(".") if step not in _FUND_LISTS)  # they name no value
    name = name_problem_field(Problem(field=cell.field[:256], path=path[:256], rule=Rule.REQUIRED, text=""))
    text = in_language(name, say.language) if name else ""
    return text[:1].upper() + text[1:]


def explain(say: Translator, problem: Problem) -> str:
    """Say what is wrong, and where."""
    return in_language(describe_problem(problem), say.language)
