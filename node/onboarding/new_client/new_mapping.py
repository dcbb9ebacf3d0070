"""`yakujo map new`: create a first mapping for a client's files from a sample."""

import re
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

from adapters.catalog import LAYOUTS
from adapters.charsets import UTF_8
from adapters.formats.delimited.column_names import find_meaning
from adapters.formats.delimited.table import RowKind
from canonical.message import Role
from canonical.problems import Rule
from node.consortium.setup.package_data import shared_folder
from node.core.base.output_model import OutputModel
from node.onboarding.mapping_tools.draft_options import SampleError
from node.onboarding.mapping_tools.draft_text import format_toml
from node.onboarding.mapping_tools.selection import (
    LoadedMapping,
    count_problems,
    find_fitting_mappings,
)
from node.onboarding.mapping_tools.trial import MappingTrialField, try_mappings
from node.onboarding.new_client.answer_mappings import name_answer_mappings
from node.onboarding.new_client.contract_questions import list_missing_fields
from node.onboarding.new_client.contract_text import format_question
from node.onboarding.new_client.sample_source import detect_source
from node.onboarding.new_client.stated_draft import list_undecided, render_stated_mapping, survey_stated
from node.onboarding.new_client.table_mapping import list_saved_answers
from node.onboarding.new_client.table_survey import TableSurvey
from node.pipeline.tables.answered_file import COLUMN_PREFIX
from node.pipeline.tables.columns.column_guess import format_examples
from node.pipeline.tables.columns.meanings import IGNORED

SCHEMA = "mapping.schema.json"


class UncertainGuess(OutputModel):
    """A guess in a draft mapping. at: the client's field, or a question. to: its meaning, or the answer."""

    at: str
    to: str
    why: str


class NewMapping(OutputModel):
    """A mapping drafted by `map new`. file: its text. beside: other files that it needs, by name.

    fitting: shipped mappings that already read the sample. unsure: guesses that a person must check. unused:
    non-empty fields that are not read. undecided: what must be settled before the mapping is used.
    """

    format: str
    message: str
    fitting: tuple[str, ...]
    file: str
    beside: dict[str, str]
    unsure: tuple[UncertainGuess, ...] = ()
    unused: tuple[str, ...] = ()
    undecided: tuple[str, ...] = ()


def draft_new_mapping(
    raw: bytes,
    name: str,
    role: Role | None,
    fields: bytes | None = None,
    columns: Sequence[tuple[str, str]] = (),
    *,
    charset: str = UTF_8,
) -> NewMapping:
    """Draft a mapping from a sample. name: the kind of file. fields: the client's field specification.

    columns: assigned pairs of field and heading. Raises SampleError, FieldListError, ColumnChoiceError.
    """
    known = find_fitting_mappings(raw)
    if known and fields is None and next(iter(known.values())).mapping.format not in LAYOUTS:
        return _extending(raw, known)
    if known and charset == UTF_8:  # the headings of a shipped mapping prove its character set
        charset = next(iter(known.values())).mapping.layout.get("encoding", UTF_8)
    survey = survey_stated(raw, detect_source([raw], fields, charset=charset), role, columns)
    _check_has_trades(survey)
    text, undecided = render_stated_mapping(survey, name), list_undecided(survey)
    form, file = survey.source.format, survey.file
    first = int(survey.source.is_document)  # a record's name is a column, but no field
    names = tuple(one.name for one in known.values() if not count_problems(one.decode(raw)))
    return NewMapping(
        format=form,
        message=name,
        fitting=() if undecided or columns else names,
        file=text,
        beside=_extend_answers(form, [one for each in name_answer_mappings(form).values() for one in each]),
        unsure=tuple(_iter_guesses(survey)),
        unused=tuple(
            file.headings[at] for at, one in file.layout.assigned.items() if one == IGNORED and at >= first
        ),
        undecided=tuple(undecided),
    )


def message_name(path: Path) -> str:
    """Derive a message name from a sample's file name: "orders" for orders-20261120.csv."""
    name = re.sub(r"[^a-z0-9]+", "-", path.stem.lower())
    return re.sub(r"(-?\d+)+$", "", name).strip("-") or "trades"


def _check_has_trades(survey: TableSurvey) -> None:
    """Refuse a document that is only an envelope, as of a day without trades: its root would pass for one."""
    source, missing = survey.source, set(list_missing_fields(survey.file))
    is_single = sum(kind is RowKind.TRADE for kind, _ in survey.file.layout.table.body) <= 1
    if source.is_document and is_single and missing >= {"security", "quantity", "price"}:
        raise SampleError(
            "no security, quantity or price was found in the sample: give a file with some trades, "
            "or name those fields with --column"
        )


def _iter_guesses(survey: TableSurvey) -> Iterator[UncertainGuess]:
    """Yield the columns whose headings are not known, and the answers that the sample has suggested."""
    file = survey.file
    for column in file.layout.table.columns:
        heading, meaning = file.headings[column.index], file.layout.assigned[column.index]
        is_named = any(map(find_meaning, column.names)) or COLUMN_PREFIX + heading in survey.given
        if meaning not in ("", IGNORED) and not is_named:
            yield UncertainGuess(at=heading, to=meaning, why=f"it has {format_examples(column.values)}")
    for _, answer, question in list_saved_answers(survey):
        if question is not None and question.name not in survey.given:
            yield UncertainGuess(at=question.name, to=answer, why=format_question(question))


def _extend_answers(folder: str, names: Sequence[str]) -> dict[str, str]:
    return {f"{one}.toml": f'extends = "{folder}/{one}"\n' for one in names}


def _extending(raw: bytes, known: Mapping[str, LoadedMapping]) -> NewMapping:
    """Build a mapping that extends the shipped one with the client's differences."""
    native, one = next(iter(known.items()))
    found = try_mappings(raw, {native: one})
    fields = [field for message in found.messages if one.reads(message.message) for field in message.fields]
    remark = "" if found.rejected else " # it reads the sample as it is: a client may name it in its file"
    lines = [f'extends = "{one.name}"{remark}', "", *_own_codes(fields), *_unused(fields)]
    names = tuple(each.name for each in known.values())
    return NewMapping(
        format=one.mapping.format,
        message=native,
        fitting=() if found.rejected else names,
        file="\n".join(lines) + "\n",
        beside=_extend_answers(one.name.partition("/")[0], (*one.mapping.answer, *one.mapping.refusal)),
    )


def _own_codes(fields: list[MappingTrialField]) -> Iterator[str]:
    """Yield a commented-out rule for each field whose code the shipped mapping does not know."""
    wrong = {_unnumbered(field.native): field for field in fields if field.problem and field.canonical}
    if wrong:
        yield "# The node would reject these. A rule with the same at and to changes the shipped one:"
    for place, field in wrong.items():
        yield f"# {field.problem}"
        to = re.sub(r"/[0-9]+", "", field.canonical)
        yield f"# [[field]]\n# at = {format_toml(place)}\n# to = {format_toml(to)}"
        if field.rule is Rule.UNKNOWN_CODE:
            yield f'# codes = {{ {format_toml(field.text)} = "" }}'


def _unused(fields: list[MappingTrialField]) -> Iterator[str]:
    unused: dict[str, list[str]] = {}
    for field in fields:
        if field.unused:
            unused.setdefault(_unnumbered(field.native), []).append(field.text)
    if unused:
        yield "# No rule uses these fields. Write one for each that affects the trade:"
    yield from (f"# {format_toml(place)}: {format_examples(values)}" for place, values in unused.items())


def _unnumbered(place: str) -> str:
    return re.sub(r"\[\d+\]", "", place)


def save_new_mapping(start: NewMapping, output: Path) -> list[Path]:
    """Write the mapping, plus its schema and answer mappings if missing; return the paths written.

    Raises SampleError if the mapping file exists.
    """
    if output.exists():
        raise SampleError(f"{output} exists: name another file, or remove it")
    output.parent.mkdir(parents=True, exist_ok=True)
    schema = shared_folder("mappings") / SCHEMA
    files = {output.name: f"#:schema ./{SCHEMA}\n{start.file}", SCHEMA: schema.read_text(encoding="utf-8")}
    done = []
    for name, text in (files | start.beside).items():
        path = output.parent / name
        if not path.exists():
            path.write_text(text, encoding="utf-8")
            done.append(path)
    return done
