"""The layouts that a firm's people have confirmed: a file for each, in data/layouts."""

import re
from collections.abc import Mapping
from datetime import datetime
from pathlib import Path
from typing import Final

import structlog
from pydantic import BaseModel, ValidationError

from node.core.base.private_file import write_private
from node.pipeline.tables.base.questions import Option, Questionnaire, Scope

FOLDER: Final = "layouts"
RESET_ACTION: Final = "layout_reset"
"""The kind of action that is recorded for resetting a layout."""
LAYOUTS_MAX: Final = 100  # per institution; the least recently confirmed is dropped
ANSWERS_MAX: Final = 5_000  # per layout; the oldest are dropped
_VERSION: Final = 2
_UNITS: Final = ("quantity_unit", "amount_unit", "price_unit")
_ID: Final = re.compile(r"[0-9a-f]{16}")

log = structlog.get_logger(__name__)


class SavedAnswer(BaseModel):
    """An answer, with what is needed to show its question again. version: 1 before release 0.5.0."""

    topic: str
    subject: str
    option: Option
    version: int = 1


class SavedLayout(BaseModel):
    """A confirmed layout. file, person, at: of the last confirmation. answers: by the question's key."""

    id: str
    file: str
    person: str
    at: datetime
    answers: dict[str, SavedAnswer]

    @property
    def in_force(self) -> list[SavedAnswer]:
        """The answers, without the units that earlier releases saved: those are asked for again."""
        return [one for one in self.answers.values() if one.version >= _VERSION or one.topic not in _UNITS]


class LayoutFolder:
    """The saved layouts of one institution."""

    def __init__(self, data_folder: Path, institution: str) -> None:
        self._folder = data_folder / FOLDER / institution

    def load(self, layout_id: str) -> SavedLayout | None:
        """Return a layout; None where there is none, or its file is damaged."""
        path = self._folder / f"{layout_id}.json"
        try:
            return SavedLayout.model_validate_json(path.read_bytes()) if _ID.fullmatch(layout_id) else None
        except FileNotFoundError:
            return None
        except ValidationError:
            log.warning("saved_layout_damaged", file=str(path))
            return None

    def start_form(self, layout_id: str, given: Mapping[str, str]) -> Questionnaire:
        """Return a questionnaire with a layout's saved answers, and those given for one file."""
        layout = self.load(layout_id)
        saved = layout.answers if layout else {}
        outdated = frozenset(key for key, one in saved.items() if one.version < _VERSION)
        return Questionnaire(given, {key: one.option.value for key, one in saved.items()}, outdated)

    def list(self) -> tuple[SavedLayout, ...]:
        """Return all layouts, the last confirmed first."""
        found = filter(None, (self.load(path.stem) for path in self._folder.glob("*.json")))
        return tuple(sorted(found, key=lambda layout: layout.at, reverse=True))

    def save(self, confirmed: SavedLayout) -> None:
        """Add answers to a layout. Nothing is written if it has them all."""
        before = self.load(confirmed.id)
        answers = {**(before.answers if before else {}), **confirmed.answers}
        if answers == (before.answers if before else {}):
            return
        kept = dict([*answers.items()][-ANSWERS_MAX:])
        self._folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        content = confirmed.model_copy(update={"answers": kept}).model_dump_json(indent=1)
        write_private(self._folder / f"{confirmed.id}.json", content.encode())
        for oldest in self.list()[LAYOUTS_MAX:] if before is None else ():
            self.reset(oldest.id)

    def reset(self, layout_id: str) -> None:
        """Forget a layout, so that its next upload is confirmed again."""
        if _ID.fullmatch(layout_id):
            (self._folder / f"{layout_id}.json").unlink(missing_ok=True)


def answers_to_save(form: Questionnaire) -> dict[str, SavedAnswer]:
    """Return the answers that hold for every file of the layout."""
    found = {}
    for key, value in form.answers.items():
        question = form.questions[key]
        if question.scope in (Scope.COLUMN, Scope.UNIT, Scope.LAYOUT):
            option = next(one for one in question.options if one.value == value)
            subject = question.subject or (
                f"#{int(question.evidence) + 1}" if question.scope is Scope.COLUMN else ""
            )
            found[key] = SavedAnswer(topic=question.topic, subject=subject, option=option, version=_VERSION)
    return found
