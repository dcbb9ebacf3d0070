"""Lay out the tariff editor: its fields, their choices, and the problems of a draft or an imported file.

The rules that the editor lacks are carried over from the version of the first trade date, or from today's
version if that date is past.
"""

import hashlib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from adapters.formats.delimited.rows import WHOLE_FILE
from canonical.problems import Problem, Rule
from canonical.rules.charges import Tariff
from node.reporting.breaks.rejections.japanese_problems import translate_problem
from node.web.page.rules.rule_labels import label_rule
from node.web.page.rules.tariff_cells import BAND_COLUMNS, CHOICES, CONDITIONS, FURTHER, LIMITS, label_choice
from node.web.page.rules.tariff_form import SETTINGS, TariffDraft, edit_rows
from node.web.page.rules.tariff_sheet import ImportedTariffs
from node.web.page.shell.renderer import Translator

PROBLEMS_MAX: Final = 500


@dataclass(frozen=True, slots=True)
class EditorProblem:
    """A problem in the reader's language. field: the name of its field in the editor, if it has one."""

    place: str
    field: str
    value: str
    text: str


def lay_out_editor(
    draft: TariffDraft, say: Translator, problems: Sequence[Problem], imported: ImportedTariffs | None
) -> dict[str, object]:
    """Return the values of tariff_editor.html. With `imported`, the problems are those of that file."""
    draft = draft if draft.tariffs else edit_rows(draft, "add")[0]
    names = {
        row.line: label_rule(f"tariffs[{number}]" + (f".bands[{band + 1}]" if band else ""), say)
        for number, rows in enumerate(draft.tariffs, start=1)
        for band, row in enumerate(rows)
    }
    labels = {key: label_rule(key, say) for key in SETTINGS} | {"since": say("rule_key_from_trade_date")}
    lines = [
        _describe_cell(one, say) if imported else _describe_field(one, say, names, labels)
        for one in problems[:PROBLEMS_MAX]
    ]
    return {
        "draft": draft,
        "digest": hashlib.sha256(ascii(draft.fields).encode()).hexdigest()[:12],
        "columns": (*CONDITIONS, *BAND_COLUMNS, *LIMITS),
        "band_columns": BAND_COLUMNS,
        "further": FURTHER,
        "options": _list_options(say),
        "row_names": names,
        "labels": labels,
        "imported": imported,
        "problems": lines,
        "left_out": len(problems) - len(lines),
        "invalid": {one.field: number for number, one in enumerate(lines, start=1)},
    }


def _list_options(say: Translator) -> dict[str, dict[str, str]]:
    """Return the value of each label, by field. A tariff's default is empty, so an untouched row stays so."""
    options = {"order_format": {say("tariff_any"): ""}}
    for name, choices in {**CHOICES, **SETTINGS}.items():
        default = Tariff.model_fields[name].default if name in CHOICES else None
        for one in choices or ():
            label = label_choice(one, say.language)
            options.setdefault(name, {})[label] = "" if one is default else label
    return options


def _describe_cell(problem: Problem, say: Translator) -> EditorProblem:
    row = say("tariff_row", line=problem.line) if problem.line else ""
    cell = say("tariff_cell", cell=problem.path) if problem.path else row
    place = " / ".join(filter(None, (cell, say.texts.get(f"tariff_column_{problem.field}"))))
    return EditorProblem(place, "", problem.value, _translate(problem, say))


def _describe_field(
    problem: Problem, say: Translator, rows: Mapping[int, str], labels: Mapping[str, str]
) -> EditorProblem:
    if problem.line is None:
        place, field = labels.get(problem.field, ""), problem.field
    else:
        place = f"{rows[problem.line]} / {say(f'tariff_column_{problem.field}')}"
        field = f"{problem.line}.{problem.field}"
    return EditorProblem(place, field, problem.value, _translate(problem, say))


def _translate(problem: Problem, say: Translator) -> str:
    if say.language != "ja":
        return say.with_days(problem.text)
    is_unreadable = (problem.field, problem.rule) == (WHOLE_FILE, Rule.UNDECODABLE)
    return say.texts["problem_file_undecodable"] if is_unreadable else translate_problem(problem)
