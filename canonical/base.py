"""The base classes of the canonical model: immutable values with a closed set of fields."""

from collections.abc import Mapping
from enum import StrEnum
from typing import Any, ClassVar, Self, dataclass_transform

from pydantic import BaseModel, ConfigDict, GetCoreSchemaHandler
from pydantic.dataclasses import dataclass
from pydantic.fields import FieldInfo
from pydantic_core import CoreSchema, SchemaSerializer, SchemaValidator, core_schema

WHOLE_NUMBER_MAX = 2**53 - 1
"""The largest integer accepted outside quantities: every JSON reader holds it exactly (RFC 8259, 6)."""


class Term(StrEnum):
    """A string enumeration that is fast to serialise."""

    @property
    def value(self) -> str:
        """The member's string, without the overhead of Enum's descriptor."""
        return self._value_

    @classmethod
    def __get_pydantic_core_schema__(cls, source: Any, handler: GetCoreSchemaHandler) -> CoreSchema:
        """Serialise a member as a plain string, without looking up its value."""
        schema = handler(source)
        inner: Any = schema
        inner["serialization"] = core_schema.simple_ser_schema("str")
        return schema


def in_order(schema: CoreSchema) -> CoreSchema:
    """Sort the fields of a class's schema by code point, the order of the canonical encoding."""
    inner: Any = schema
    while inner["type"] not in ("model-fields", "dataclass-args"):
        if inner["type"] == "dataclass":
            inner["fields"] = sorted(inner["fields"])
        inner = inner["schema"]
    if inner["type"] == "model-fields":
        inner["fields"] = dict(sorted(inner["fields"].items()))
    else:
        inner["fields"] = sorted(inner["fields"], key=lambda field: str(field["name"]))
    return schema


@dataclass_transform(kw_only_default=True, frozen_default=True)
class Canonical:
    """An immutable value with a closed set of fields; a field without a value is None.

    Each subclass is a dataclass that pydantic validates on construction, and serialises in the canonical
    encoding without sorting (canonical/encoding.py). It is not a BaseModel because hundreds are read and
    compared for each message, which costs a dataclass half as much or less. It offers the BaseModel methods
    that are needed under the same names.
    """

    __pydantic_config__: ClassVar[ConfigDict] = ConfigDict(extra="forbid", str_max_length=4096)
    __pydantic_validator__: ClassVar[SchemaValidator]
    __pydantic_serializer__: ClassVar[SchemaSerializer]
    __pydantic_core_schema__: ClassVar[CoreSchema]
    __pydantic_fields__: ClassVar[dict[str, FieldInfo]]
    model_fields: ClassVar[Mapping[str, FieldInfo]]

    def __init_subclass__(cls) -> None:
        super().__init_subclass__()
        dataclass(frozen=True, kw_only=True)(cls)
        cls.model_fields = cls.__pydantic_fields__

    @classmethod
    def __get_pydantic_core_schema__(cls, source: Any, handler: GetCoreSchemaHandler) -> CoreSchema:
        return in_order(handler(source))

    @classmethod
    def model_validate(cls, value: Any) -> Self:
        """Validate a mapping or an instance. Raises pydantic's ValidationError."""
        made: Self = cls.__pydantic_validator__.validate_python(value)
        return made

    @classmethod
    def model_validate_json(cls, raw: str | bytes) -> Self:
        """Parse and validate a JSON text. Raises pydantic's ValidationError."""
        made: Self = cls.__pydantic_validator__.validate_json(raw)
        return made

    def model_copy(self, *, update: Mapping[str, Any] | None = None) -> Self:
        """Return a copy with some fields replaced, without validating them."""
        copied = object.__new__(type(self))
        copied.__dict__.update(self.__dict__)
        copied.__dict__.update(update or {})
        return copied

    def model_dump(self, **options: Any) -> dict[str, Any]:
        """Return the fields as nested dicts. options: those of pydantic's SchemaSerializer.to_python."""
        fields: dict[str, Any] = self.__pydantic_serializer__.to_python(self, **options)
        return fields

    def model_dump_json(self, **options: Any) -> str:
        """Return the fields as JSON. options: those of pydantic's SchemaSerializer.to_json."""
        return self.__pydantic_serializer__.to_json(self, **options).decode()


Model = BaseModel | Canonical
"""Any object that pydantic validates and serialises."""
