"""Loads the field classes of a standard format: `mappings/FORMAT.fields.toml`.

Every field of every message that a node reads is in one of four classes:

    read      the shipped mappings read it, and no money is misstated by a mapping that does not
    harmless  ignoring it changes nothing about the trade
    material  it changes quantity, money or the kind of transaction
    condition it changes how the trade settles

`material_fields` rejects messages by the third class, and `stated_conditions` reads
the fourth. The first two lists record the decision for all other fields, so that a test can show that none
was overlooked.
"""

import re
import tomllib
from collections.abc import Callable
from decimal import Decimal
from functools import cache, cached_property
from typing import Annotated, Any, Final, Literal

from pydantic import BeforeValidator, Field

from adapters.mapping.base.paths import Tree, compile_all_getter, parse_path
from adapters.mapping.base.rule_base import MappingModel
from adapters.package_data import shared_folder

_NUMBER: Final = re.compile(r"[+-]?(?:[0-9]{1,20}\.?[0-9]{0,20}|\.[0-9]{1,20})")


def _split(value: Any) -> Any:
    return value.split() if isinstance(value, str) else value


Words = Annotated[tuple[str, ...], BeforeValidator(_split)]
"""A list written as one whitespace-separated string."""


class MaterialFields(MappingModel):
    """Fields that change quantity, money or the kind of transaction for the same reason.

    at: their places; "19?" is any qualifier of an MT field that has no class of its own.
    within: the groups or sequences that `at` and all other places count from; "." is the message itself, and
    a place that starts with "/" counts from there. The default is that of the file.
    cause: the code of the rejection in the message catalogue. topic: of entries with the same topic, only the
    first that applies is reported.
    scope: "trade" applies to every message that describes a trade, "amounts" only to those that state what a
    fund pays or receives.
    values, pattern: only these values are material. neutral: all but these are; numbers count by value.
    equals: places where the same figure, or its parts, make the field a mere repetition; "@currency" is the
    currency of the message.
    when: the fields are material only if all these conditions hold. unless: only if none of these holds.
    even_if_read: the layout cannot hold what the field means, so a rule that reads it does not help.
    descriptive: the fields pass if the message states amounts, and these add up without them.
    """

    at: Words
    within: Words = ()
    cause: str
    topic: str = ""
    scope: Literal["trade", "amounts"] = "trade"
    values: Words = ()
    pattern: str = ""
    neutral: Words = ()
    equals: Words = ()
    when: dict[str, tuple[str, ...]] = Field(default={})
    unless: dict[str, tuple[str, ...]] = Field(default={})
    even_if_read: bool = False
    descriptive: bool = False


class ConditionFields(MappingModel):
    """Fields that state a condition of settlement. A FIX tag also counts in an account or a side.

    values: only these are conditions. neutral: all but these are. to: the field of `Conditions`; without
    one, both instructions are held. codes: the canonical codes of those values that have others.
    """

    at: Words
    within: Words = ("",)
    values: Words = ()
    neutral: Words = ()
    to: str = ""
    codes: dict[str, str] = Field(default={})

    @property
    def places(self) -> list[str]:
        """The fields' paths from the message."""
        return [f"{holder}/{at}".lstrip("/") for holder in self.within for at in self.at]

    def binds(self, value: str) -> bool:
        """Return whether a value states a condition."""
        code = _normalize_code(value)
        return bool(code) and (code in self.values if self.values else code not in self.neutral)

    def translate(self, value: str) -> tuple[str, ...]:
        """Return the canonical codes of a value."""
        return tuple(self.codes.get(_normalize_code(value), "").split()) or (value.upper(),)


def _normalize_code(value: str) -> str:
    return (value.lstrip("0") or "0") if value.isdecimal() else value.upper()


class SingleValue(MappingModel):
    """Fields that may occur several times, but must agree. `contradictions` checks them.

    at: their places. component: the one that is compared. per: the components that make it another figure,
    such as the currency. values: only these exclude one another.
    """

    at: Words
    component: str
    per: Words = ()
    values: Words = ()

    @cached_property
    def getters(self) -> tuple[Callable[[Tree], list[Any]], ...]:
        """For each place, a getter of all its occurrences."""
        return tuple(compile_all_getter(parse_path(at)) for at in self.at)


class CustodianFields(MappingModel):
    """The classes of the fields in custodians' answers. No answer is rejected for a material field."""

    read: Words = ()
    harmless: Words = ()
    material: Words = ()
    single: tuple[SingleValue, ...] = ()


class FieldClasses(MappingModel):
    """The classes of all fields of one format. A group, sequence or component stands for all it contains."""

    within: Words = (".",)
    read: Words = ()
    harmless: Words = ()
    material: tuple[MaterialFields, ...] = ()
    condition: tuple[ConditionFields, ...] = ()
    single: tuple[SingleValue, ...] = ()
    custodian: CustodianFields = CustodianFields()

    def places(self, fields: MaterialFields) -> list[tuple[str, str]]:
        """List each place of `fields` with each holder that it may stand in; "" is the message itself."""
        return [(holder.strip("."), at) for holder in fields.within or self.within for at in fields.at]

    def is_material(self, place: str) -> bool:
        """Return whether `place` is a material field or holds one, other than as a whole sequence."""
        try:
            depth = len(parse_path(place))
        except ValueError:
            return False
        material = (pair for fields in self.material for pair in self.places(fields))
        wholes = (
            f"{holder}/{at}".lstrip("/")
            for holder, at in material
            if depth > len(holder.split("/")) or not holder
        )
        return any(overlaps(place, whole) and whole.count("/") <= depth for whole in wholes)


@cache
def field_classes(format_name: str) -> FieldClasses:
    """Load the classes of a format. They are empty where the client defines the fields, as in CSV."""
    path = shared_folder("mappings") / f"{format_name}.fields.toml"
    if not format_name.isidentifier() or not path.is_file():
        return FieldClasses()
    return FieldClasses.model_validate(tomllib.loads(path.read_text(encoding="utf-8")))


def to_comparable(text: str) -> str | Decimal:
    """Return a number's value, and any other text unchanged."""
    return Decimal(text) if _NUMBER.fullmatch(text) else text


def overlaps(one: str, other: str) -> bool:
    """Return whether two places are the same or one contains the other, whichever entries they choose.

    "19?" in `other` matches any qualifier in `one`.
    """
    return all(
        a.name == b.name or (b.name.endswith("?") and a.name.startswith(b.name[:-1]))
        for a, b in zip(parse_path(one), parse_path(other), strict=False)
    )
