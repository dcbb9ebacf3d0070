"""`yakujo map test`: examples of a mapping, each a folder with what goes in and what has to come out.

message.* and parse_example.json      a client's file, and what it says
object.json and written.*    a canonical message or an answer, and the bytes that the client gets
"""

import json
from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import datetime
from pathlib import Path
from typing import Any, Final
from zoneinfo import ZoneInfo

from pydantic import ValidationError

from adapters.errors import YakujoError
from adapters.format import NativeMessage
from adapters.mapping.mapping import MappingResult, write_native
from canonical.answer import Answer
from canonical.message import MESSAGE, Message
from node.consortium.setup.package_data import shared_folder
from node.core.base.output_model import OutputModel
from node.onboarding.mapping_tools.client_file import read_client_file
from node.onboarding.mapping_tools.selection import LoadedMapping, NoMappingError, find_mapping_file
from node.onboarding.mapping_tools.tree_diff import ChangedValue, diff_trees
from node.onboarding.mapping_tools.trial import apply_mapping, group_fragments
from node.pipeline.clients.table_client import LeftOutRows, TableTrade

_OF_PROJECT: Final = "tests/golden/mapping"
_HEADER: Final = {"49": "SP1", "56": "CLIENT", "34": "2", "52": "20261120-06:31:02"}
"""The header fields that a FIX session adds, which examples may omit."""

MESSAGE_FILE, CANONICAL, OBJECT, WRITTEN = "message.*", "said.json", "object.json", "written.*"

EXAMPLE_CONTEXT = {
    "@now": datetime(2026, 11, 20, 15, 31, 2, tzinfo=ZoneInfo("Asia/Tokyo")),
    "@message": "J",
    "@echo": {"34": "7"},
    "@copy": "2b57e2fc1a964e57742dd12e7fd396f3",
    "@client": {"name": "ASMG", "bic": "ASMGJPJT", "provider_bic": "SPCCJPJT", "role": "investor"},
}
"""The context values that a node supplies when writing, fixed for all examples."""


class MappingExample(OutputModel):
    """The result of one mapping example.

    changes: deviations. accepted: the output is now the expected one.
    """

    name: str
    changes: tuple[ChangedValue, ...]
    accepted: bool = False


def locate_examples(given: str) -> Path:
    """Return the default folder of a mapping's examples: examples/NAME/ beside the mapping."""
    path = find_mapping_file(given)
    return path.parent / "examples" / path.stem


def find_example_folders(given: str) -> tuple[Path, ...]:
    """Return the folders with a mapping's examples; a shipped mapping's are in the project's tests."""
    beside, path = locate_examples(given), find_mapping_file(given)
    project = path.resolve().parent.parent.parent / _OF_PROJECT
    shipped = [project / way / path.parent.name / path.stem for way in ("read", "write")]
    found = tuple(folder for folder in shipped if folder.is_dir())
    return (beside,) if beside.is_dir() or not found else found


def run_example_cases(chosen: LoadedMapping, *folders: Path, accept: bool = False) -> list[MappingExample]:
    """Run the examples in the folders. accept: save outputs as expected. Raises NoMappingError if none."""
    cases = [case for folder in folders for case in sorted(folder.glob("*")) if case.is_dir()]
    found = [example for case in cases for example in _run(chosen, case, accept=accept)]
    if not found:
        text = f"there are no examples: put a client's file as CASE/message.txt into {folders[0]}"
        if folders[0].is_relative_to(shared_folder("mappings")):
            text = "there are no examples of this shipped mapping: name a folder with some by --examples"
        raise NoMappingError(f"{chosen.name}: {text}")
    return found


def _run(chosen: LoadedMapping, case: Path, *, accept: bool) -> Iterator[MappingExample]:
    for file in case.glob(MESSAGE_FILE):
        expected = _json(case / CANONICAL) if (case / CANONICAL).exists() else None
        found = parse_example(chosen, read_client_file(file))
        if differing := diff_trees(expected, found):
            if accept:
                text = json.dumps(found, indent=1, ensure_ascii=False) + "\n"
                (case / CANONICAL).write_text(text, encoding="utf-8")
        yield MappingExample(name=case.name, changes=differing, accepted=accept and bool(differing))
    if (case / OBJECT).exists():
        raw = encode_example(chosen, load_canonical(case / OBJECT))
        file = next(case.glob(WRITTEN), case / "written.txt")
        before = file.read_bytes() if file.exists() else b""
        differing = _byte_changes(chosen, before, raw)
        if accept and differing:
            file.write_bytes(raw)
        yield MappingExample(name=case.name, changes=differing, accepted=accept and bool(differing))


def parse_example(chosen: LoadedMapping, raw: bytes) -> list[dict[str, Any]]:
    """Parse a client's file into the JSON form that an example's parse_example.json holds."""
    if chosen.mapping.table is not None:
        return [to_example_json(one) for one in _iter_table_results(chosen.decode(raw))]
    return [
        to_example_json(apply_mapping(chosen, parts)) for parts in group_fragments(chosen, chosen.decode(raw))
    ]


def _iter_table_results(messages: Sequence[NativeMessage]) -> Iterator[MappingResult]:
    for one in messages:
        if isinstance(one, TableTrade):
            yield one.result
        elif not isinstance(one, LeftOutRows):
            yield MappingResult((), one.problems, "", None, ())


def to_example_json(read: MappingResult) -> dict[str, Any]:
    """Convert a parsed message to its form in said.json, without problem texts, which may change."""
    problems = [
        {"line": p.line, "field": p.field, "value": p.value, "rule": p.rule.value} for p in read.problems
    ]
    return {
        "kinds": [kind.value for kind in read.kinds],
        "reference": read.reference,
        "trade_date": read.trade_date.isoformat() if read.trade_date else None,
        "problems": problems,
        "messages": [message.model_dump(mode="json", exclude_defaults=True) for message in read.messages],
    }


def load_canonical(path: Path) -> Answer | Message:
    """Load a canonical message or answer from a JSON file. Raises YakujoError if it is neither."""
    raw = path.read_bytes()
    try:
        is_answer = "status" in json.loads(raw)
        return Answer.model_validate_json(raw) if is_answer else MESSAGE.validate_json(raw)
    except ValidationError as error:
        fault = error.errors()[0]
        place = ".".join(map(str, fault["loc"]))
        raise YakujoError(f"{path}: not a canonical message or answer: {place}: {fault['msg']}") from error
    except ValueError as error:
        raise YakujoError(f"{path}: {error}") from error


def encode_example(chosen: LoadedMapping, value: Answer | Message) -> bytes:
    """Encode a canonical message or answer as the bytes that a client would receive."""
    messages = write_native(chosen.mapping, value, EXAMPLE_CONTEXT)
    if not messages:
        return b""
    codec = chosen.codec
    if chosen.settings.carried_alone:
        messages = tuple(replace(message, fields={**_HEADER, **message.fields}) for message in messages)
    if chosen.settings.sends_alone:
        return b"".join(codec.encode([message]) for message in messages)
    return codec.encode(messages)


def _byte_changes(chosen: LoadedMapping, before: bytes, after: bytes) -> tuple[ChangedValue, ...]:
    """Compare two files by their decoded fields."""
    if before == after:
        return ()
    trees = [_fields(chosen.decode(raw)) if raw else [] for raw in (before, after)]
    if chosen.settings.carried_alone:
        trees = [[{at: one[at] for at in one.keys() - _HEADER} for one in messages] for messages in trees]
        return diff_trees(*trees)
    found = diff_trees(*trees)
    lengths = ChangedValue(place="bytes", before=str(len(before)), after=str(len(after)))
    return found or (lengths,)


def _fields(messages: Sequence[NativeMessage]) -> list[Any]:
    return [message.fields for message in messages]


def _json(path: Path) -> Any:
    try:
        return json.loads(path.read_text(encoding="utf-8"))
    except ValueError as error:
        raise YakujoError(f"{path} is not JSON: {error}") from error
