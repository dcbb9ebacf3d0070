"""Samples in their clients' own formats beside what the shipped mappings make of them, and the reverse.

A new sample is a new folder: golden/mapping/read/<dialect>/<mapping>/<case>/ with message.* and said.json,
golden/mapping/write/<dialect>/<mapping>/<case>/ with object.json and written.*.
"""

import json
from pathlib import Path
from typing import Any

import pytest
from scenes.messages.golden_mappings import GOLDEN, WRITE, name_of, pieces_of, written
from scenes.messages.mapping_scene import codec, native_bytes, read_with_mapping, settings_of
from scenes.messages.outside_standards import as_for_new_link, list_violations

from adapters.format import merge_files
from canonical.problems import Rule
from node.onboarding.mapping_tools.examples import to_example_json

READ = sorted(GOLDEN.glob("read/*/*/*"))


def named(case: Path) -> str:
    return "-".join(case.parts[-3:])


@pytest.mark.parametrize("case", READ, ids=named)
def test_client_message_says(case: Path) -> None:
    """A client's message becomes exactly these canonical messages, or is refused for exactly this."""
    [file] = case.glob("message.*")
    expected = json.loads((case / "said.json").read_text(encoding="utf-8"))
    assert [
        to_example_json(read) for read in read_with_mapping(name_of(case), native_bytes(file))
    ] == expected


@pytest.mark.parametrize("case", READ, ids=named)
def test_every_problem_says_what_to_do_at_a_field_of_the_client(case: Path) -> None:
    """No problem names a canonical path or one of our reserved names as the field."""
    [file] = case.glob("message.*")
    for read in read_with_mapping(name_of(case), native_bytes(file)):
        for problem in read.problems:
            assert not problem.field.startswith(("@", "terms", "block", "funds"))
            assert problem.text
            assert problem.rule in Rule


@pytest.mark.parametrize("case", WRITE, ids=named)
def test_answers_to_a_file_can_go_out_together(case: Path) -> None:
    """One file with several answers says what each of them says."""
    name, [raw, *others] = name_of(case), pieces_of(case)
    if settings_of(name).sends_alone or others:
        pytest.skip("each goes out by itself")
    together, alone = codec(name).decode(merge_files(codec(name), [raw, raw])), codec(name).decode(raw)
    fields = [without_lines(each.fields) for each in alone]
    assert [without_lines(each.fields) for each in together] == 2 * fields
    assert not any(each.problems for each in together)


def without_lines(told: Any) -> Any:
    """Fields without the lines on which they stand."""
    if isinstance(told, list):
        return [without_lines(each) for each in told]
    if isinstance(told, dict):
        return {name: without_lines(each) for name, each in told.items() if name != "@line"}
    return told


@pytest.mark.parametrize("case", WRITE, ids=named)
def test_object_is_written_so(case: Path) -> None:
    """A canonical object goes out to a client as exactly this, free of fault by the format's own rules."""
    [file] = case.glob("written.*")
    name = name_of(case)
    assert written(case) == file.read_bytes()
    assert list_violations(map(as_for_new_link, pieces_of(case))) == []
    for piece in pieces_of(case):
        assert [
            fault for one in codec(name).decode(piece) for fault in (*one.problems, *one.objections)
        ] == []
