"""Detects the format of a client's own files, and reads its samples as tables of one layout."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final

from pydantic import ValidationError

from adapters.catalog import LAYOUTS
from adapters.charsets import UTF_8
from adapters.document_tree import DocumentError, Element
from adapters.formats.delimited.column_names import find_meaning
from adapters.formats.delimited.table import Table
from adapters.layout import SampleColumn
from adapters.mapping.rules.table_rule import TableRule
from node.onboarding.mapping_tools.draft_options import AnswerError, SampleError
from node.onboarding.mapping_tools.field_list import parse_field_list
from node.onboarding.new_client.document_shape import FUNDS, NO_FUNDS, RECORDS, find_shape
from node.pipeline.tables.base.limits import LINK_ROWS_MAX
from node.pipeline.tables.base.master_data import MasterDataLookup
from node.pipeline.tables.columns.action_codes import read_action_word
from node.pipeline.tables.columns.column_guess import ACTION
from node.pipeline.tables.columns.meanings import SIDE, SIDES
from node.pipeline.tables.columns.source import DELIMITED, TableSource
from node.pipeline.tables.documents.flatten import flatten_documents
from node.pipeline.tables.link_file import build_finding_problem
from node.pipeline.tables.reader import read_table

_BEFORE_DOCUMENT: Final = b"\xef\xbb\xbf\xff\xfe\0 \t\r\n"  # byte order marks, and white space in any UTF
_DOCUMENTS: Final = {b"{": "json", b"[": "json", b"<": "xml"}
_FIXED_WIDTH: Final = "fixed_width"


def detect_source(
    samples: Sequence[bytes],
    fields: bytes | None = None,
    answers: Sequence[tuple[str, str]] = (),
    charset: str = UTF_8,
) -> TableSource:
    """Return how samples become tables. fields: a field list. Raises SampleError, FieldListError."""
    if not samples[0].strip():
        raise SampleError("the sample is empty: give a file with some trades")
    source = _detect_format(samples[0], fields, charset)
    given = {name: path for name, path in answers if name in (RECORDS, FUNDS)}
    if not source.is_document:
        if given:
            fault = "needs a JSON, XML or fixed-width sample: leave it out"
            raise AnswerError(min(given), "", fault, is_moot=True, text=f"--answer {min(given)} {fault}")
        return source
    return _shape_source(samples, source, given)


def flatten_funds(samples: Sequence[bytes], source: TableSource) -> TableSource:
    """Return a document's source with the same records, and no list of funds."""
    return _shape_source(samples, source, {RECORDS: "/".join(source.record_path), FUNDS: NO_FUNDS})


def _shape_source(samples: Sequence[bytes], source: TableSource, given: Mapping[str, str]) -> TableSource:
    try:
        roots = [root for raw in samples for root in source.read_elements(raw)]
        source = find_shape(roots, source, given)
        paths = flatten_documents(roots, source, LINK_ROWS_MAX).paths
        LAYOUTS[source.format].model.model_validate({"name": "sample", **source.layout})
    except ValidationError as error:
        raise SampleError(
            "no element of the sample is a trade: give another, or --answer records=PATH"
        ) from error
    except DocumentError as error:
        line = f", line {error.problem.line}" if error.problem.line else ""
        raise SampleError(f"{'a' if samples[1:] else 'the'} sample{line}: {error}") from error
    lists = {path: code for path, code in source.rule.lists.items() if code}
    return replace(source, rule=source.rule.model_copy(update={"paths": paths, "lists": lists}))


def list_layout_names(samples: Sequence[bytes], fields: bytes | None, charset: str) -> set[str]:
    """List the samples' headings or paths, which no answer changes; none if the samples are unreadable."""
    try:
        if not (source := _detect_format(samples[0], fields, charset)).is_document:
            return set(source.headings)
        return {one for raw in samples for root in source.read_elements(raw) for one in _iter_paths(root, "")}
    except (SampleError, DocumentError):  # `detect_source` names the cause
        return set()


def _iter_paths(element: Element, path: str) -> Iterator[str]:
    if not element.children:
        yield path
    for child in element.children:
        yield from _iter_paths(child, f"{path}/{child.name}")


def _detect_format(raw: bytes, fields: bytes | None, charset: str) -> TableSource:
    """A field list means fixed width, whatever the bytes of its binary numbers look like."""
    if fields is None and (form := _DOCUMENTS.get(raw.lstrip(_BEFORE_DOCUMENT)[:1])):
        return TableSource(form, {"messages": "unknown"}, charset=charset)
    described = parse_field_list(fields, charset) if fields is not None else ()
    for form in (_FIXED_WIDTH,) if described else (DELIMITED, _FIXED_WIDTH):
        try:
            sketch = LAYOUTS[form].sketch(raw, described, charset)
        except ValueError as error:
            raise SampleError(f"the client's list of fields: {error}: correct it") from error
        if sketch is not None:
            return TableSource(
                form,
                sketch.layout,
                TableRule(answers=dict(_iter_listed_codes(sketch.columns))),
                sketch.remarks,
                charset,
            )
    text = "the sample is not a table, a fixed-width file, or a document or message with trades"
    raise SampleError(f"{text}: give another one; save workbooks as .xlsx without a password")


def _iter_listed_codes(columns: Sequence[SampleColumn]) -> Iterator[tuple[str, str]]:
    """Yield the answers that a field list gives with a legend such as "1:売 3:買"."""
    for column in columns:
        for code, word in column.codes.items():
            if find_meaning(column.name) == SIDE and word.upper() in SIDES:
                yield f"side_code:{code}", SIDES[word.upper()]
            elif find_meaning(column.name) == ACTION and read_action_word(word):
                yield f"action_code:{code}", read_action_word(word)


def read_samples(
    samples: Mapping[str, bytes], known: MasterDataLookup, source: TableSource
) -> list[tuple[Table, bytes]]:
    """Return each sample's table and bytes. samples: by name. Raises SampleError."""
    found = list[tuple[Table, bytes]]()
    tables = {name: read_table(raw, known, LINK_ROWS_MAX, source) for name, raw in samples.items()}
    has_trades = any(isinstance(one, Table) for one in tables.values())
    for name, raw in samples.items():
        if not isinstance(table := tables[name], Table):
            # A day without trades shows nothing that the other days lack.
            if has_trades and all(one.code in ("no_table", "no_records") for one in table):
                continue
            texts = " ".join(build_finding_problem(one).text for one in table)
            raise SampleError(f"{name}: {texts}" if name else texts)
        if found and table.names != found[0][0].names:
            raise SampleError(f"{name} has other columns than the first sample: give files of one layout")
        found.append((table, raw))
    return found
