"""A sound message is read by a short cut; it must come to what reading with care comes to."""

import random
from dataclasses import replace
from typing import Any

import pytest
from scenes.messages.mapping_scene import GIVEN, MAPPINGS, codec, mapping, native_bytes

from adapters.format import NativeMessage
from adapters.mapping.reader.multipart import read_parts
from adapters.mapping.reader.read import LINE
from canonical.message import CLASSES

SAMPLES = MAPPINGS.parent / "tests" / "golden" / "mapping" / "read"
EVERYTHING = frozenset(name for layout in CLASSES.values() for name in layout.model_fields)


@pytest.mark.heavy
def test_the_short_cut_reads_what_care_reads() -> None:
    """Of every sample of every format: the same values, and as many problems."""
    short_cuts = 0
    for file in sorted(SAMPLES.glob("*/*/*/message.*")):
        name = "/".join(file.parts[-4:-2])
        for decoded in codec(name).decode(native_bytes(file)):
            quick, careful = (
                read_parts(mapping(name), [decoded], GIVEN, EVERYTHING, traced=traced)
                for traced in (False, True)
            )
            assert (quick.document, len(quick.problems)) == (careful.document, len(careful.problems)), file
            short_cuts += not quick.problems
    assert short_cuts > 50


def varied(value: Any, chance: random.Random) -> Any:
    """Fields of which some are gone, empty, another text, or there twice."""
    if isinstance(value, str):
        return chance.choice(("", "0", "P", "CANC")) if chance.random() < 0.02 else value
    if isinstance(value, list):
        return [varied(entry, chance) for entry in value for _ in range(1 + (chance.random() < 0.05))]
    return {
        name: below if name == LINE else varied(below, chance)
        for name, below in value.items()
        if name == LINE or chance.random() > 0.02
    }


@pytest.mark.heavy
def test_the_short_cut_reads_what_care_reads_of_any_message() -> None:
    """Also where fields are missing, empty or repeated: what is known of one message misleads no other."""
    chance, short_cuts = random.Random(7), 0
    for file in sorted(SAMPLES.glob("*/*/*/message.*")):
        name = "/".join(file.parts[-4:-2])
        for decoded in codec(name).decode(native_bytes(file)):
            for _ in range(6):
                other: NativeMessage = replace(decoded, fields=varied(decoded.fields, chance))
                quick, careful = (
                    read_parts(mapping(name), [other], GIVEN, EVERYTHING, traced=traced)
                    for traced in (False, True)
                )
                assert (quick.document, len(quick.problems)) == (careful.document, len(careful.problems)), (
                    file,
                    other.fields,
                )
                short_cuts += not quick.problems
    assert short_cuts > 300


@pytest.mark.heavy
def test_accounts_read_the_fields_of_their_block_alike_on_both_paths() -> None:
    """Accrued interest, net money and settlement amounts stand in an account, in its block, or in both."""
    chance, short_cuts = random.Random(11), 0
    values = {"159": "5", "742": "6", "154": "7", "119": "8", "120": "USD", "155": "1.5", "156": "M"}
    outer = values | {"892": "2", "893": "N", "136": [{"137": "9", "139": "9"}]}

    def some(fields: dict[str, Any]) -> dict[str, Any]:
        return {tag: value for tag, value in fields.items() if chance.random() < 0.3}

    for name in ("fix44/AS", "fix44/J"):
        samples = (
            codec(name).decode(native_bytes(file)) for file in sorted(SAMPLES.glob(f"{name}/*/message.*"))
        )
        for decoded in (one for sample in samples for one in sample if one.fields.get("78")):
            for _ in range(8):
                first = {
                    tag: value for tag, value in decoded.fields["78"][0].items() if tag not in some(outer)
                }
                accounts = [first | some(values) for _ in range(chance.choice((1, 1, 2, 21)))]
                other = replace(decoded, fields={**decoded.fields, **some(outer), "78": accounts})
                quick, careful = (
                    read_parts(mapping(name), [other], GIVEN, EVERYTHING, traced=traced)
                    for traced in (False, True)
                )
                assert quick.document == careful.document, other.fields
                assert len(quick.problems) == len(careful.problems), other.fields
                short_cuts += not quick.problems
    assert short_cuts > 30
