"""The canonical model as a JSON Schema, for programs in other languages."""

from typing import Any

from pydantic import TypeAdapter
from pydantic.json_schema import GenerateJsonSchema, JsonSchemaValue
from pydantic_core import core_schema

from canonical.answer import Answer
from canonical.result import Receipt, Rejection, Result
from canonical.submission import Submission

_ALL: TypeAdapter[Any] = TypeAdapter(Submission | Receipt | Rejection | Result | Answer)


class ByteForm(GenerateJsonSchema):
    """A schema generator for the canonical encoding: empty fields are omitted, all others required."""

    def nullable_schema(self, schema: core_schema.NullableSchema) -> JsonSchemaValue:
        """Return the schema of the inner value: null is never encoded."""
        return self.generate_inner(schema["schema"])

    def default_schema(self, schema: core_schema.WithDefaultSchema) -> JsonSchemaValue:
        """Return the schema of the inner value, without its default."""
        return self.generate_inner(schema["schema"])

    def field_is_required(
        self,
        field: core_schema.ModelField | core_schema.DataclassField | core_schema.TypedDictField,
        total: bool,  # noqa: FBT001, ARG002 - pydantic calls it so
    ) -> bool:
        """Return whether the field is always encoded."""
        inner: Any = field["schema"]
        may_have_none = inner["type"] == "nullable" or inner.get("default", ...) is None
        return not may_have_none


def layout_schema(generator: type[ByteForm] = ByteForm) -> dict[str, Any]:
    """Build the JSON Schema of submissions, outcomes and answers."""
    found = _ALL.json_schema(schema_generator=generator)
    head = {
        "$schema": GenerateJsonSchema.schema_dialect,
        "title": "Yakujo canonical layout",
        "description": "A submission, what a contract says to it, and what one side hears of it.",
    }
    return {**head, **found}
