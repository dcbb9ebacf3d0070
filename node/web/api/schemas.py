"""JSON Schemas of the API's requests and responses, with the patterns that the node enforces.

A request may omit fields that have defaults; a response has them all. A class used in both gets a second
schema for requests if the two differ.
"""

import json
import re
from collections.abc import Iterable, Sequence
from typing import Any, get_args

from pydantic import BaseModel
from pydantic.json_schema import GenerateJsonSchema, JsonSchemaMode, JsonSchemaValue, models_json_schema
from pydantic_core import core_schema
from typing_extensions import override

from adapters.field_docs import DescribedByteForm
from canonical.base import Model
from canonical.identifiers import VISIBLE, Bic, Instrument, Isin, Lei, Party, Remarks
from node.web.api.parameters import CLOCK_TIME

REF = "#/components/schemas/{model}"
_SENT = "Sent"
# pydantic tells classes of one name apart by their modules. Programs that were generated from this document
# have classes of the released names, so these stay when a module moves.
_RELEASED_NAMES = {
    "node__reporting__stats__report__FundFigures": "node__figures__FundFigures",
    "canonical__rules__timetable__Settlement": "Settlement",
}

_CONTROLS = r"\u0000-\u001f\u007f-\u009f\u00ad\u200b-\u200f\u2028-\u202e\u2060-\u206f\ufeff\ufff9-\ufffb"
_JAPAN_CODE = get_args(Instrument.model_fields["japan_code"].annotation)[0]
PATTERNS = {
    get_args(kind)[-1].func: pattern
    for kind, pattern in (
        (Lei, "^[A-Z0-9]{18}[0-9]{2}$"),
        (Bic, "^[A-Z0-9]{4}[A-Z]{2}[A-Z0-9]{2}([A-Z0-9]{3})?$"),
        (Isin, "^[A-Z]{2}[A-Z0-9]{9}[0-9]$"),
        (_JAPAN_CODE, "^[1-9][0-9ACDFGHJKLMNPRSTUWXY][0-9][0-9ACDFGHJKLMNPRSTUWXY][0-9]?$"),
        (Remarks, rf"^([^{_CONTROLS}]|\n)*$"),
    )
} | {VISIBLE.func: f"^[^{_CONTROLS}]*$"}
"""The regular expression for each validator in canonical/identifiers.py; check digits are not covered."""

_NAMED = {name for kind in (Party, Instrument) for name in (kind.__name__, f"{_SENT}{kind.__name__}")}
"""Schemas that require at least one of their properties."""


def build_schemas(response_models: Sequence[type[Model]], sent: Sequence[type[Model]]) -> dict[str, Any]:
    """Build the schemas, by name, of the response (told) and request (sent) models and their parts."""
    models: list[tuple[Any, JsonSchemaMode]] = [(model, "serialization") for model in response_models]
    models.extend((model, "validation") for model in sent)
    _, schema = models_json_schema(models, ref_template=REF, schema_generator=_Form)
    text = json.dumps(schema["$defs"])
    for ours, released in _RELEASED_NAMES.items():
        text = text.replace(ours, released)
    text = re.sub(r"\b(?:\w+__)?(\w+)-Input\b", rf"{_SENT}\1", text).replace("-Output", "")
    found = dict(sorted(json.loads(text).items()))
    for name in _NAMED.intersection(found):
        found[name]["not"] = schema_without(found[name]["properties"])
    return found


def schema_without(members: Iterable[str]) -> JsonSchemaValue:
    """Build the schema of an object in which all these members are absent or null."""
    return {"properties": {member: {"type": "null"} for member in members}}


def query_schema(asked: type[BaseModel]) -> dict[str, Any]:
    """Build the JSON Schema of a model of query parameters."""
    return asked.model_json_schema(ref_template=REF, schema_generator=_Query)


class _Patterned(GenerateJsonSchema):
    """A schema generator that adds the patterns that the node enforces on strings."""

    @override
    def ser_schema(self, schema: Any) -> JsonSchemaValue | None:
        """Return None for values serialized as text: their validation schema is more precise."""
        return None if schema["type"] == "to-string" else super().ser_schema(schema)

    @override
    def lax_or_strict_schema(self, schema: core_schema.LaxOrStrictSchema) -> JsonSchemaValue:
        """Describe quantities, prices and amounts by exactly the strings that are accepted."""
        return {**self.generate_inner(schema["strict_schema"]), "format": "decimal"}

    @override
    def time_schema(self, schema: core_schema.TimeSchema) -> JsonSchemaValue:
        """Describe a time in the network's zone; the format `time` would require an offset."""
        return {"type": "string", "pattern": f"^{CLOCK_TIME}$"}

    @override
    def function_after_schema(self, schema: core_schema.AfterValidatorFunctionSchema) -> JsonSchemaValue:
        """Add the validator's pattern, if it has one."""
        found = super().function_after_schema(schema)
        pattern = PATTERNS.get(schema["function"]["function"])
        return {**found, "pattern": pattern} if pattern is not None else found


class _Query(_Patterned):
    """The schema generator for query parameters."""


class _Form(_Patterned, DescribedByteForm):
    """The schema generator for bodies: responses in the byte form, requests with optional defaults."""

    @override
    def nullable_schema(self, schema: core_schema.NullableSchema) -> JsonSchemaValue:
        """Allow null in requests, where it means omitted."""
        if self.mode == "validation":
            return GenerateJsonSchema.nullable_schema(self, schema)
        return super().nullable_schema(schema)

    @override
    def field_is_required(
        self,
        field: core_schema.ModelField | core_schema.DataclassField | core_schema.TypedDictField,
        total: bool,
    ) -> bool:
        """Return whether a request must have the field, or a response always has it."""
        if self.mode == "validation":
            return GenerateJsonSchema.field_is_required(self, field, total)
        return super().field_is_required(field, total)
