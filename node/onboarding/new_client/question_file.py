"""All questions about a new client, in one spreadsheet that its firm fills in.

Any part of `client add` calls `QuestionFile.ask`, which lists the question and returns a person's answer. A
proposal is never returned until somebody has given it. A question may quote only the firm's own data.

Answers come from the spreadsheet, from the command's options and from the terminal. They are recorded beside
the spreadsheet, so that an older copy that the firm returns erases none.

The keys of the sample's questions are those of `--answer`. Any other part begins its keys with its name and a
dot, as in "ssis.column:Depot".
"""

import glob
import hashlib
import re
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final, TypeVar, get_args

from pydantic import BaseModel, Field, ValidationError

from adapters.charsets import UTF_8, Charset
from adapters.formats.delimited.cells import normalize_cell
from node.consortium.setup.cards import SetupError
from node.core.base.private_file import make_private_folder, write_private
from node.onboarding.mapping_tools.draft_options import AnswerError
from node.onboarding.new_client.question_rows import AGREED, QuestionRow, read_rows, write_rows

UNANSWERED: Final = "?"
"""In the spreadsheet it withdraws an answer. In an option it is a placeholder."""
CHARSET_KEY: Final = "files.charset"
_SHARED_NAMES_MIN: Final = 2 / 3  # of two samples in one layout: documents omit their empty fields
_T = TypeVar("_T")


@dataclass(frozen=True, slots=True)
class FirmQuestion:
    """A question for a client's firm. choices: each with its meaning, which may be empty.

    is_required: the client is not ready without an answer.
    check: for a question that takes other texts than its choices; returns what is wrong with one, or "".
    """

    key: str
    text: str
    evidence: str = ""
    proposed: str = ""
    choices: Mapping[str, str] = field(default_factory=dict[str, str])
    is_required: bool = True
    check: Callable[[str], str] | None = None

    def find_fault(self, answer: str) -> str:
        """Return what is wrong with an answer, or ""."""
        if self.check:
            return self.check(answer)
        return f"give one of {', '.join(self.choices)}" if self.choices and answer not in self.choices else ""


class _Record(BaseModel):
    """The saved state. rows: by key. digests: of the spreadsheets that were read or written.

    is_waiting: a run has stopped for answers. unapplied: the keys of answers that no draft has used yet.
    layout: the names in the samples. other_layouts: those of earlier samples, each with its answers.
    charset: the usual one in the firm's country, in which its spreadsheet program saves.
    """

    institution: str
    charset: str = UTF_8
    rows: dict[str, QuestionRow] = Field(default_factory=dict[str, QuestionRow])
    digests: list[str] = Field(default_factory=list[str])
    is_waiting: bool = False
    unapplied: tuple[str, ...] = ()
    layout: frozenset[str] = frozenset()
    other_layouts: tuple[tuple[frozenset[str], dict[str, QuestionRow]], ...] = ()


class QuestionFile:
    """The questions and answers of one client. Raises SetupError.

    path: the spreadsheet. options: the command's answers, by key. problems: the answers that do not count.
    charset: the usual one in the firm's country; by default as recorded.
    """

    def __init__(self, path: Path, institution: str, charset: str = "") -> None:
        self.path, self._client = path, path.name.removesuffix(".questions.csv")
        self._record_path = path.with_name(f"{self._client}.answers.json")
        self.options, self.problems = dict[str, str](), dict[str, str]()
        self._asked, self._changed = dict[str, FirmQuestion](), dict[str, str]()
        self._given, self._record = list[tuple[str, str]](), self._load_record(institution)
        self._record.charset = charset or self._record.charset
        for one in self._list_copies():
            self.read_answers(one.read_bytes(), str(one))

    def ask(self, question: FirmQuestion) -> str:
        """List a question, and return its valid answer, or "". An invalid option raises SetupError."""
        key = question.key
        self._asked[key] = question
        if (answer := self.get_answer(key)) and (fault := question.find_fault(answer)):
            self.reject(key, fault)
        return self.get_answer(key)

    def apply(self, use: Callable[[Sequence[tuple[str, str]]], _T]) -> _T:
        """Call a step of the draft with its answers, and again without each that raises AnswerError."""
        own = self.sample_answers
        answers = [one for one in own.items() if one[0] not in self.options]
        answers += (one for one in self._given if one[0] in own)
        while True:
            try:
                return use(answers)
            except AnswerError as error:
                if error.key not in dict(answers) or self.options.pop(error.key, ""):
                    raise
                answers = [one for one in answers if one[0] != error.key]
                is_new, was_asked = error.key in self._changed, bool(self._record.rows[error.key].question)
                if not was_asked and not is_new:
                    if not error.is_moot:  # an option of a run that failed before it was checked
                        self.withdraw(error.key)
                elif not (error.is_moot and was_asked):  # that answer is kept for further samples
                    self.reject(error.key, error.fault)

    def choose_layout(self, names: Collection[str]) -> None:
        """Keep only the answers about samples with these headings or paths: 1 may be a sale in another."""
        record, names = self._record, frozenset(names)
        if names and record.layout and not _is_one_layout(record.layout, names):
            own = {key: one for key, one in record.rows.items() if _is_about_sample(key)}
            earlier = next((one for one in record.other_layouts if _is_one_layout(one[0], names)), None)
            others = (one for one in record.other_layouts if one is not earlier)
            record.other_layouts = (*others, (record.layout, own))
            record.rows = {key: one for key, one in record.rows.items() if key not in own}
            record.rows |= earlier[1] if earlier else {}
        record.layout = names or record.layout

    def get_answer(self, key: str) -> str:
        """Return an answer without listing its question; "" if there is none, or it was rejected."""
        row = self._record.rows.get(key)
        return "" if key in self.problems else self.options.get(key) or (row.answer if row else "")

    def is_unanswered(self, key: str) -> bool:
        """Return whether the last saved run has asked a question, and it has no valid answer."""
        row = self._record.rows.get(key)
        return row is not None and bool(row.question) and bool(row.problem or not row.answer)

    @property
    def charset(self) -> str:
        """The character set of the firm's files that are not Unicode."""
        answer = self.get_answer(CHARSET_KEY)
        return answer if answer in get_args(Charset) else self._record.charset

    @property
    def answers(self) -> dict[str, str]:
        """All answers that have not been rejected, by key."""
        keys = (*self._record.rows, *self.options)
        return {key: answer for key in keys if (answer := self.get_answer(key))}

    @property
    def sample_answers(self) -> dict[str, str]:
        """The answers that belong to no other part than the draft of the client itself."""
        return {key: one for key, one in self.answers.items() if _is_about_sample(key)}

    @property
    def open(self) -> list[FirmQuestion]:
        """The questions of this run that have no valid answer, the required ones first."""
        unanswered = (one for key, one in self._asked.items() if not self.get_answer(key))
        return sorted(unanswered, key=lambda one: not one.is_required)

    @property
    def is_complete(self) -> bool:
        """Whether each required question has an answer, and no answer is invalid."""
        return not self.problems and not any(one.is_required for one in self.open)

    @property
    def is_resumed(self) -> bool:
        """Whether the last run stopped for answers, or the draft lacks some of the spreadsheet's."""
        return self._record.is_waiting or bool(self._record.unapplied)

    def check_applied(self) -> None:
        """Raise SetupError if a draft lacks an answer that a person has given: an unread or invalid one."""
        if keys := [*self._record.unapplied, *(one.key for one in self._rows if one.problem)]:
            raise SetupError(
                f"the draft lacks the answer to {keys[0]} in {self.path}: repeat `yakujo client add`"
            )

    def list_faults(self) -> dict[str, str]:
        """Return why answers do not count, by key: in this run, and where a contradiction has left none."""
        return {one.key: one.problem for one in self._rows if one.problem and not one.answer} | self.problems

    @property
    def _rows(self) -> Iterable[QuestionRow]:
        return self._record.rows.values()

    def propose_charset(self, charset: str) -> None:
        """Read the firm's files in another set than its country's, unless it answers otherwise."""
        self._record.charset = charset

    def give(self, answers: Iterable[tuple[str, str]]) -> None:
        """Take answers from options or the terminal. They replace those of earlier runs."""
        for key, answer in (one for one in answers if one[1] != UNANSWERED):
            self._given.append((key, answer))
            self.options[key] = answer
            if _fold(self._changed.get(key) or answer) != _fold(answer):
                del self.options[key]
                self.problems[key] = f"“{self._changed[key]}” in the file, but “{answer}” in the command"

    def reject(self, key: str, fault: str) -> None:
        """Keep an answer from counting. An option's raises SetupError, and replaces no earlier answer."""
        if key in self.options:
            raise SetupError(f"--answer {key}={self.options.pop(key)}: {fault}")
        self.problems.setdefault(key, f"“{self.get_answer(key)}” is no valid answer: {fault}")

    def withdraw(self, key: str) -> None:
        """Delete an answer that a later one has replaced."""
        self._set_answer(key, "")

    def read_answers(self, raw: bytes, name: str) -> None:
        """Take the answers of a copy of the spreadsheet, unless that copy has been read before."""
        if (digest := hashlib.sha256(raw).hexdigest()) in self._record.digests:
            return
        before = self.answers
        for row in read_rows(raw, name, self._client, self._record.charset):
            key, answer = self._find_key(row.key), row.answer
            answer = row.proposed if _fold(answer) == AGREED and row.proposed else answer
            answer = _match_choice(self._record.rows[key], answer) if key in self._record.rows else answer
            if not answer or _fold(answer) == _fold(before.get(key, "")):
                continue  # an empty cell erases nothing: this copy may be older than the answer
            answer = "" if answer == UNANSWERED else answer
            if _fold(self._changed.setdefault(key, answer)) != _fold(answer):
                self.problems[key] = f"both “{self._changed[key]}” and “{answer}” are given: give one again"
                answer = ""
            self._set_answer(key, answer)
            self._record.unapplied += (key,)
        self._record.digests.append(digest)

    def drop_outdated(self) -> None:
        """Forget the open questions of earlier runs, once this run has asked all of its own."""
        self._record.is_waiting, self._record.unapplied = not self.is_complete, ()
        self._record.rows = {key: one for key, one in self._record.rows.items() if one.answer}

    def keep_waiting(self) -> None:
        """Let the next run resume this one, which has stopped for another cause than its questions."""
        self._record.is_waiting = True

    def save(self) -> None:
        """Write the record, and the spreadsheet with the open questions first."""
        for key, answer in self.options.items():
            self._set_answer(key, answer)
        earlier = self._record.rows
        asked = {key: self._build_row(one) for key, one in self._asked.items()}
        rows = asked | {key: one for key, one in earlier.items() if key not in asked}
        self._record.rows = {
            key: one.model_copy(update={"problem": self.problems.get(key, "")})
            for key, one in rows.items()
            if one.question or one.answer
        }
        if not (self._record.rows or self._record.is_waiting or self.path.exists()):
            return
        noted = sorted(self._rows, key=lambda one: (not one.problem, bool(one.answer), not one.is_required))
        raw = write_rows(noted, self._client)
        make_private_folder(self.path.parent)
        # The record comes first: after a crash between the two, the old spreadsheet counts as read.
        digests = dict.fromkeys((*self._record.digests, hashlib.sha256(raw).hexdigest()))
        self._record.digests = list(digests)
        write_private(self._record_path, self._record.model_dump_json(indent=1).encode())
        write_private(self.path, raw)

    def _load_record(self, institution: str) -> _Record:
        if not self._record_path.exists():
            return _Record(institution=institution)
        try:
            record = _Record.model_validate_json(self._record_path.read_bytes())
        except ValidationError as error:
            raise SetupError(f"{self._record_path} is damaged: delete it, and check {self.path}") from error
        if record.institution == institution:
            return record
        # The name now belongs to another firm, which must neither see nor inherit the first one's answers.
        present = [hashlib.sha256(one.read_bytes()).hexdigest() for one in self._list_copies()]
        return _Record(institution=institution, digests=[*record.digests, *present])

    def _list_copies(self) -> list[Path]:
        """List the spreadsheet and its copies, under names such as "x.questions (1).csv" too."""
        copies = self.path.parent.glob(f"{glob.escape(self.path.stem)}*")
        return sorted(one for one in copies if one.is_file() and not one.name.endswith(".tmp"))

    def _find_key(self, written: str) -> str:
        """Return the key that a cell means. Saving may narrow its letters, or replace some by ?."""
        pattern = re.compile(".".join(map(re.escape, _fold(written).split("?"))))
        fitting = [key for key in self._record.rows if pattern.fullmatch(_fold(key))]
        return fitting[0] if len(fitting) == 1 else written

    def _set_answer(self, key: str, answer: str) -> None:
        row = self._record.rows.get(key) or QuestionRow(key=key)
        self._record.rows[key] = row.model_copy(update={"answer": answer})

    def _build_row(self, question: FirmQuestion) -> QuestionRow:
        earlier = self._record.rows.get(question.key)
        return QuestionRow(
            key=question.key,
            question=question.text,
            evidence=question.evidence,
            proposed=question.proposed,
            choices=dict(question.choices),
            is_required=question.is_required,
            answer=earlier.answer if earlier else "",
        )


@contextmanager
def open_question_file(path: Path, institution: str, charset: str = "") -> Iterator[QuestionFile]:
    """Read a client's answers, and save them with the questions however the block ends."""
    questions = QuestionFile(path, institution, charset)
    try:
        yield questions
    finally:
        questions.save()


def _is_about_sample(key: str) -> bool:
    return "." not in key.partition(":")[0]


def _is_one_layout(names: frozenset[str], others: frozenset[str]) -> bool:
    shared = names & others
    return shared in (names, others) or len(shared) >= _SHARED_NAMES_MIN * len(names | others)


def _match_choice(row: QuestionRow, answer: str) -> str:
    """Return the only choice that an answer means, by its value or its meaning; else the answer."""
    meant = [
        value
        for value, meaning in row.choices.items()
        if _fold(answer) in (_fold(value), _fold(meaning), _fold(f"{value} = {meaning}"))
    ]
    return meant[0] if answer and len(meant) == 1 and answer not in row.choices else answer


def _fold(text: str) -> str:
    """Return a text without what a spreadsheet or a typist may change: case, width, a decimal comma."""
    return re.sub(r"^0,(?=\d+$)", "0.", normalize_cell(text).casefold())
