"""Base classes of mapping rules, with their path types and conditions."""

from functools import cached_property
from typing import Annotated, Any

from pydantic import AfterValidator, BaseModel, BeforeValidator, ConfigDict, Field

from adapters.mapping.base.paths import FieldCondition, parse_conditions, parse_path


class MappingModel(BaseModel):
    """Base class of the tables in a mapping file: immutable, and strict about unknown keys."""

    model_config = ConfigDict(frozen=True, extra="forbid")


def _one_is_a_list(value: Any) -> Any:
    return (value,) if isinstance(value, str) else value


def _is_path(text: str) -> str:
    parse_path(text)
    return text


Place = Annotated[str, AfterValidator(_is_path)]
OptionalPlace = Annotated[str, AfterValidator(lambda text: text and _is_path(text))]
AnyPlaces = Annotated[
    tuple[Place, ...], BeforeValidator(_one_is_a_list, json_schema_input_type=str | tuple[str, ...])
]
Places = Annotated[AnyPlaces, Field(min_length=1)]
Conditions = dict[Place, tuple[str, ...]]


class ReadConditionRule(MappingModel):
    """Base class of mapping rules that apply conditionally when reading."""

    when: Conditions = {}
    """Conditions on the native message under which the rule is read, as `{ place = [values] }`. `""` means no
    value, and `"*"` any value. A field rule also writes the first value. In `[[says]]` and
    `silent_variants`, the value of an XML choice is the name of its only element."""

    @cached_property
    def conditions(self) -> tuple[FieldCondition, ...]:
        """The parsed `when` conditions, which a native message must meet for the rule to be read."""
        return parse_conditions(self.when)


class WriteConditionRule(MappingModel):
    """Base class of rules that apply conditionally when writing."""

    where: Conditions = {}
    """Conditions on the canonical message for writing, as `{ place = [values] }`."""

    @cached_property
    def write_conditions(self) -> tuple[FieldCondition, ...]:
        """The parsed `where` conditions, which a canonical object must meet to be written."""
        return parse_conditions(self.where)
