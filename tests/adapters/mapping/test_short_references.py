"""References of 16 characters: the alias that MT clients get for a long one is permanent."""

import random

import pytest

from adapters.mapping.converters.short_references import (
    expand_alias,
    fits_swift,
    is_alias_of,
    lookup_digest,
    make_alias,
    parse_alias,
    shorten_reference,
)

UUID = "0d5bd6c5-4f0c-4f4a-9b5e-5d1c2f3a4b6c"


@pytest.mark.parametrize("reference", ["A", "B20261120-1", "K.1/2 (a),+'?:x", "1234567890123456"])
def test_a_reference_that_mt_can_write_stays(reference: str):
    assert fits_swift(reference)
    assert shorten_reference(reference) == reference
    assert lookup_digest(reference) is None


@pytest.mark.parametrize(
    "reference", [UUID, "12345678901234567", "A_1", "A#1", "約定1", "/A", "A/", "A//B", " A", "A ", "A\n"]
)
def test_a_reference_that_mt_cannot_write_has_an_alias(reference: str):
    """The alias always fits, and is found by the digest that stores keep."""
    alias, digest = shorten_reference(reference), lookup_digest(reference)
    assert fits_swift(alias)
    assert is_alias_of(alias, reference)
    found = parse_alias(alias)
    assert found is not None
    assert digest is not None
    assert digest.startswith(found.digest)


def test_an_alias_never_changes():
    """Clients keep them for years: another release and another node give the same."""
    assert make_alias(UUID) == "KWVVB276K7JPTYBW"
    assert make_alias(UUID, 12) == "KWVVB276K7JPT/12"


def test_the_alias_of_a_part_leads_to_its_message():
    chance = random.Random(7)
    for _ in range(200):
        reference, part = f"{chance.getrandbits(200):x}", chance.randint(1, 1000)
        alias = make_alias(reference, part)
        assert fits_swift(alias)
        assert is_alias_of(alias, reference)
        assert expand_alias(alias, reference) == f"{reference}/{part}"
        assert not is_alias_of(alias, f"{reference}0")


@pytest.mark.parametrize(
    "text", ["", "3KAXKWDWLLFYLVV", "3kaxkwdwllfylvvo", "3KAXKWDWLLFYL/0", "1KAXKWDWLLFYLVVO"]
)
def test_other_texts_stand_for_nothing(text: str):
    assert parse_alias(text) is None
