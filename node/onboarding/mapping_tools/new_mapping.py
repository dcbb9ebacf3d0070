"""`yakujo map new`: create a first mapping for a client's files from a sample."""

import re
from collections.abc import Iterator, Mapping
from pathlib import Path

from adapters.catalog import LAYOUTS
from adapters.layout import FieldSpecification, LayoutSketch
from canonical.message import Role
from canonical.problems import Rule
from node.consortium.setup.package_data import shared_folder
from node.core.base.output_model import OutputModel
from node.onboarding.mapping_tools.draft import AnswerMappingNames, MappingDraft, UncertainGuess
from node.onboarding.mapping_tools.draft_options import DraftOptions, SampleError
from node.onboarding.mapping_tools.draft_text import format_toml
from node.onboarding.mapping_tools.field_list import parse_field_list
from node.onboarding.mapping_tools.selection import (
    LoadedMapping,
    count_problems,
    find_fitting_mappings,
    list_shipped_mappings,
)
from node.onboarding.mapping_tools.trial import MappingTrialField, try_mappings
from node.pipeline.tables.column_guess import format_examples

SCHEMA = "mapping.schema.json"


class NewMapping(OutputModel):
    """A mapping drafted by `map new`. file: its text. beside: other files that it needs, by name.

    fitting: shipped mappings that already read the sample. unsure: guesses that a person must check. unused:
    non-empty fields that no rule reads. undecided: what must be settled before the mapping is used.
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
    raw: bytes, name: str, role: Role | None, fields: bytes | None = None, options: DraftOptions | None = None
) -> NewMapping:
    """Draft a mapping from a sample. name: the kind of file. fields: the client's field specification.

    Raises SampleError, FieldListError.
    """
    if not raw.strip():
        raise SampleError("the sample is empty: give a file with some trades")
    known = find_fitting_mappings(raw)
    if known and fields is None and next(iter(known.values())).mapping.format not in LAYOUTS:
        return _extending(raw, known)
    form, sketch = _sketched(raw, parse_field_list(fields) if fields is not None else ())
    answers = _answers(form)
    draft = MappingDraft(
        sketch,
        form,
        name,
        role,
        AnswerMappingNames(answers.mapping.answer, answers.mapping.refusal),
        options or DraftOptions(),
    )
    stubs = {
        f"{each}.toml": f'extends = "{_folder(answers)}/{each}"\n'
        for each in dict.fromkeys((*answers.mapping.answer, *answers.mapping.refusal))
    }
    names = tuple(one.name for one in known.values() if not count_problems(one.decode(raw)))
    text = draft.text()
    return NewMapping(
        format=form,
        message=name,
        fitting=() if draft.undecided or (options and options.columns) else names,
        file=text,
        beside=stubs,
        unsure=tuple(draft.unsure.values()),
        unused=tuple(column.place for column in draft.unused),
        undecided=tuple(draft.undecided),
    )


def message_name(path: Path) -> str:
    """Derive a message name from a sample's file name: "orders" for orders-20261120.csv."""
    name = re.sub(r"[^a-z0-9]+", "-", path.stem.lower())
    return re.sub(r"(-?\d+)+$", "", name).strip("-") or "trades"


def _sketched(raw: bytes, rows: FieldSpecification) -> tuple[str, LayoutSketch]:
    """Return the first format that recognises the sample (using the field list, if any), and its layout."""
    for form, row in LAYOUTS.items():
        try:
            sketch = row.sketch(raw, rows)
        except ValueError as error:
            raise SampleError(f"the client's list of fields: {error}: correct it") from error
        if sketch is not None:
            return form, sketch
    text = "the sample is not a table, a fixed-width file, or a document or message with trades"
    raise SampleError(f"{text}: give another one; save workbooks as .xlsx without a password")


def _answers(form: str) -> LoadedMapping:
    """Find a shipped mapping of this format that has answer mappings."""
    return next(one for one in list_shipped_mappings() if one.mapping.format == form and one.mapping.answer)


def _folder(chosen: LoadedMapping) -> str:
    return chosen.name.partition("/")[0]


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
        beside={
            f"{name}.toml": f'extends = "{_folder(one)}/{name}"\n'
            for name in dict.fromkeys((*one.mapping.answer, *one.mapping.refusal))
        },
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
