"""Reads the docstrings of a model's fields, for the published schemas and the manual's appendix.

pydantic's `use_attribute_docstrings` would parse the sources whenever a model is imported. Here they are
parsed only when a schema is built.
"""

import ast
import inspect
import sys
from functools import cache
from itertools import pairwise

from pydantic.json_schema import GenerateJsonSchema, JsonSchemaValue
from pydantic_core import core_schema
from typing_extensions import override

from canonical.schema import ByteForm


class DescribedFields(GenerateJsonSchema):
    """A schema generator that gives each field its docstring as its description."""

    @override
    def model_schema(self, schema: core_schema.ModelSchema) -> JsonSchemaValue:
        return _add_descriptions(super().model_schema(schema), schema["cls"])

    @override
    def dataclass_schema(self, schema: core_schema.DataclassSchema) -> JsonSchemaValue:
        return _add_descriptions(super().dataclass_schema(schema), schema["cls"])


class DescribedByteForm(DescribedFields, ByteForm):
    """A schema generator for the canonical encoding, with the fields' descriptions."""


def read_field_docs(model: type) -> dict[str, str]:
    """Return the docstrings of a class's own and inherited attributes by name, each as one line."""
    docs: dict[str, str] = {}
    for base in reversed(model.__mro__):
        if base.__module__.startswith(("canonical.", "adapters.")):
            docs |= _read_module(base.__module__).get(base.__name__, {})
    return docs


def _add_descriptions(schema: JsonSchemaValue, model: type) -> JsonSchemaValue:
    fields = schema.get("properties", {})
    for name, text in read_field_docs(model).items():
        if name in fields:
            fields[name] = {**fields[name], "description": text}
    return schema


@cache
def _read_module(name: str) -> dict[str, dict[str, str]]:
    body = ast.parse(inspect.getsource(sys.modules[name])).body
    return {node.name: _read_class(node) for node in body if isinstance(node, ast.ClassDef)}


def _read_class(definition: ast.ClassDef) -> dict[str, str]:
    docs: dict[str, str] = {}
    for pair in pairwise(definition.body):
        match pair:
            case (
                ast.AnnAssign(target=ast.Name(id=name)) | ast.Assign(targets=[ast.Name(id=name)]),
                ast.Expr(value=ast.Constant(value=str(text))),
            ):
                docs[name] = " ".join(text.split())
            case _:
                pass
    return docs
