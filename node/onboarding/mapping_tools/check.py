"""`yakujo map check`: find all errors in a mapping file, including conflicts between rules and layout."""

from collections.abc import Iterable, Iterator
from itertools import islice
from pathlib import Path

from pydantic import ValidationError

from adapters.catalog import FORMATS, LAYOUTS
from adapters.layout import LayoutFields
from adapters.mapping.file import MappingError, load_mapping_leniently
from adapters.mapping.rules.diagnostics import OF_FILE, MappingDiagnostic, add_line_numbers, closest_match
from adapters.mapping.rules.rules import HERE, PARENT, FieldRule, MappingFile, RuleLevel
from node.consortium.setup.package_data import shared_folder
from node.core.base.output_model import OutputModel
from node.onboarding.mapping_tools.instruction_check import check_instruction_mapping
from node.onboarding.mapping_tools.selection import find_mapping_file, pair_with_codecs
from node.pipeline.tables.columns.meanings import FIELDS, QUANTITY_OF

FILL_IN = "FILL IN"
"""The placeholder in field rules drafted up to release 0.8.0, for a value that the sample does not give."""
ROWS = "rows"
SUM, SIDE_OF_QUANTITY = "sum", "side_of_quantity"
"""Converters that may take a column of all rows."""


class MappingFinding(OutputModel):
    """An error in a mapping file. rule: the rule's native path; empty for the whole file.

    is_open: not an error, but a placeholder that a person must still fill in.
    """

    file: str
    line: int | None
    rule: str
    text: str
    is_open: bool = False


def check_mapping_file(given: str) -> list[MappingFinding]:
    """List a mapping file's errors in line order, followed by its unfilled placeholders."""
    path = find_mapping_file(given)
    try:
        mapping, found = load_mapping_leniently(path, shared_folder("mappings"))
    except MappingError as error:
        return [MappingFinding(file=given, line=None, rule="", text=str(error).removeprefix(f"{path}: "))]
    opened: list[MappingDiagnostic] = []
    if mapping is not None:
        found += [*_in_layout(mapping), *_in_table(mapping), *_answers(mapping, path)]
        opened = list(_open(mapping))
        if not (found or opened):
            for loaded in islice(pair_with_codecs("", mapping), 1):
                found += check_instruction_mapping(mapping, loaded.settings)
        found = [one for one in found if one.at != FILL_IN]
    text = path.read_text(encoding="utf-8")
    return [
        MappingFinding(file=given, line=one.line, rule=one.at, text=one.text, is_open=mistakes is opened)
        for mistakes in (found, opened)
        for one in add_line_numbers(text, mistakes)
    ]


def _in_layout(mapping: MappingFile) -> Iterator[MappingDiagnostic]:
    """Yield the layout's errors, and the rules that name fields which it lacks."""
    if mapping.format not in FORMATS:
        meant = closest_match(mapping.format, FORMATS)
        yield MappingDiagnostic(
            f"format: there is no {mapping.format}: write {meant or ' or '.join(FORMATS)}", key="format"
        )
        return
    row = LAYOUTS.get(mapping.format)
    if row is None:
        if not list(pair_with_codecs("", mapping)):
            text = (
                f"message: the format {mapping.format} has no {mapping.message}, or not with this layout:"
                " correct `message` or [layout]"
            )
            yield MappingDiagnostic(text, key="message")
        return
    try:
        layout = row.model.model_validate({"name": mapping.message, **mapping.layout})
    except ValidationError as error:
        for fault in error.errors():
            yield _of_layout(fault, row.model.model_fields)
        return
    if row.places is not None:
        yield from _misplaced(mapping, row.places(layout), reads=bool(mapping.says))


def _in_table(mapping: MappingFile) -> Iterator[MappingDiagnostic]:
    """Report the columns of [table] whose field does not exist."""
    for heading, field in mapping.table.columns.items() if mapping.table else ():
        if field not in (*FIELDS, *FIELDS.values()) and not field.startswith(QUANTITY_OF):
            meant = closest_match(field, FIELDS) or f"one of {', '.join(FIELDS)}"
            yield MappingDiagnostic(f"{heading}: {field} is not a field: write {meant}", key=heading)


def _of_layout(fault: object, known: Iterable[str]) -> MappingDiagnostic:
    assert isinstance(fault, dict)
    *holder, key = [str(part) for part in fault["loc"]] or [""]
    text = fault["msg"].removeprefix("Value error, ")
    if fault["type"] == "extra_forbidden":
        meant = closest_match(key, known) if not holder else ""
        advice = f"write {meant}" if meant else "leave it out"
        text = f"no such setting: {OF_FILE if key in MappingFile.model_fields else advice}"
    return MappingDiagnostic(": ".join(filter(None, ("layout", ".".join((*holder, key)), text))), key=key)


def _misplaced(mapping: MappingFile, places: LayoutFields, *, reads: bool) -> Iterator[MappingDiagnostic]:
    """Report rules for native fields that the layout lacks, or has at another level."""
    above = places.outside if reads else places.outside | places.inside
    asked = [at for says in mapping.says for at in (*says.when, *says.present, *says.unless)]
    asked += [*mapping.currency.at, mapping.looks_up, mapping.looks_up_own, mapping.party_of]
    for at in dict.fromkeys(filter(None, asked)):
        if fault := _fault(at, above, places.inside):
            yield MappingDiagnostic(f"{at}: {fault}", key=at)
    yield from _in_level(mapping, above, places.inside)


def _in_level(rules: RuleLevel, known: frozenset[str], inside: frozenset[str]) -> Iterator[MappingDiagnostic]:
    """Check one level's rules. known: fields they may name. inside: fields that row groups may name."""
    of_rows = {f"{ROWS}/{name}" for name in inside} if ROWS in known else set()
    for rule in rules.field:
        for at in (*rule.at, *rule.when, *([rule.currency] if rule.currency else ())):
            takes_rows = rule.convert in (SUM, SIDE_OF_QUANTITY, "ordinary")
            if takes_rows and at in of_rows:
                continue
            if takes_rows and f"{ROWS}/{at}" in of_rows and at not in known:
                yield MappingDiagnostic(
                    f"it may differ from row to row: write {ROWS}/{at}", rule.at[0], _to(rule)
                )
            elif fault := _fault(at, known, inside):
                yield MappingDiagnostic(
                    f"{at}: {fault}" if at != rule.at[0] else fault, rule.at[0], _to(rule)
                )
    for constant in rules.constant:
        if fault := _fault(constant.at, known, inside):
            yield MappingDiagnostic(fault, constant.at)
    for group in rules.group:
        if group.at != HERE and (fault := _fault(group.at, known, frozenset())):
            yield MappingDiagnostic(fault, group.at, group.to)
        yield from _in_level(group, known if group.at == HERE else inside or known, inside)


def _to(rule: FieldRule) -> str:
    return rule.to[0]


def _fault(at: str, known: frozenset[str], inside: frozenset[str]) -> str:
    """Return the error in a native path; empty if the path exists."""
    if at in known or at.startswith((HERE, PARENT)) or at == FILL_IN:
        return ""
    if at in inside:
        text = 'it may differ from row to row: move the rule into a [[group]] with at = "rows"'
        return f"{text}, or name the field under shared"
    meant = closest_match(at, known | inside)
    return "the layout has no such field" + (f": write {meant}" if meant else ": name one of its fields")


def _answers(mapping: MappingFile, path: Path) -> Iterator[MappingDiagnostic]:
    """Report answer, rejection and copy mappings that are missing from the file's folder."""
    for key in ("answer", "refusal", "copies"):
        for name in getattr(mapping, key):
            if not (path.parent / f"{name}.toml").is_file():
                text = f"there is no {name}.toml beside this file: copy one from the shipped mappings"
                yield MappingDiagnostic(f"{key}: {text}", key=key)


def _open(rules: RuleLevel, place: str = "") -> Iterator[MappingDiagnostic]:
    """Report a draft's rules that still have the FILL_IN placeholder."""
    for rule in rules.field:
        if FILL_IN in rule.at:
            text = f"name the field that has {place}{rule.to[0]}"
            if rule.to[0] in ("broker/local", "investor/local"):
                text += ", the client's code for its counterparty"
            yield MappingDiagnostic(text, FILL_IN, rule.to[0])
    for group in rules.group:
        yield from _open(group, f"{place}{group.to}/")
