"""A firm's answers about its links' files: the form, its proposal, and what an approval sends."""

import hashlib
from collections.abc import Iterator, Mapping
from typing import Final, NamedTuple

from adapters.link import Arrival
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.table_answers import (
    AnswerProposal,
    TableAnswer,
    extract_values,
    list_answer_proposals,
    load_answers,
    merge_answers,
)
from node.pipeline.clients.table_client import TableClient
from node.pipeline.tables.base.questions import Question
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.uploads.stopped_files import StoppedFile, StoppedFiles

QUESTIONS_MAX: Final = 20  # in one proposal


class AnswerForm(NamedTuple):
    """A link's open questions and the user's answers, by name. files: as they are read with these answers."""

    questions: dict[str, Question]
    chosen: dict[str, TableAnswer]
    files: list[StoppedFile]


def fill_form(view: StoreReader, client: TableClient, fields: Mapping[str, str]) -> AnswerForm:
    """Take the valid answers from a form's fields. An answer may raise a further question, which is added."""
    stopped, saved = StoppedFiles(view, client), load_answers(view.connection, client)
    questions, chosen = dict[str, Question](), dict[str, TableAnswer]()
    while True:
        files = stopped.read(extract_values(saved | chosen))
        questions |= {name: one for file in files for name, one in file.questions.items()}
        questions = dict([*questions.items()][:QUESTIONS_MAX])
        new = {
            name: TableAnswer(topic=one.topic, subject=one.subject, option=option)
            for name, one in questions.items()
            for option in one.options
            if name not in chosen and option.value == fields.get(name_form_field(client, name))
        }
        if not new:
            return AnswerForm(questions, chosen, files)
        chosen |= new


def name_form_field(client: TableClient, question: str) -> str:
    """Return the form's field for a question, whose own name has a cell's text."""
    return "q" + hashlib.sha256(f"{client.name} {question}".encode(errors="replace")).hexdigest()[:12]


def iter_table_clients(view: StoreReader, institution: str) -> Iterator[TableClient]:
    """Yield a firm's clients that send tables in a layout of their own."""
    for settings in view.settings.clients:
        if settings.institution == institution and settings.reads and not settings.drop_copy:
            client = build_client(settings, view.network_state.now, view.settings.provider_bic)
            if isinstance(client, TableClient):
                yield client


def list_open_proposals(view: StoreReader, institution: str) -> list[AnswerProposal]:
    """List the proposals that can be decided at this provider, which alone has their files."""
    proposals = list_answer_proposals(view.connection, institution)
    return [one for one in proposals if one.decision is None and one.sp == view.settings.sp]


def find_answer_proposal(view: StoreReader, institution: str, name: str) -> AnswerProposal | None:
    """Find one of this provider's proposals by its id, decided or not."""
    proposals = list_answer_proposals(view.connection, institution)
    return next((one for one in proposals if one.action.id == name and one.sp == view.settings.sp), None)


def find_proposal_client(view: StoreReader, proposal: AnswerProposal) -> TableClient | None:
    """Return the client that a proposal is about; None if it was removed, renamed or drafted anew."""
    clients = iter_table_clients(view, proposal.action.institution)
    return next((one for one in clients if one.layout_id == proposal.change.layout), None)


def list_continued_files(
    view: StoreReader, client: TableClient, proposal: AnswerProposal
) -> tuple[Arrival, ...]:
    """Return the files that a proposal's approval has yet to send on; none unless one has its question."""
    planned = proposal.change.answers if proposal.decision is None else {}
    answers = extract_values(merge_answers((load_answers(view.connection, client), planned)))
    stopped = StoppedFiles(view, client)
    name, own = proposal.action.id, proposal.change.answers.keys() & answers.keys()
    before = stopped.read({question: one for question, one in answers.items() if question not in own})
    is_concerned = any(not own.isdisjoint(file.questions) for file in before)
    return tuple(stopped.build_arrivals(name, answers)) if is_concerned else ()
