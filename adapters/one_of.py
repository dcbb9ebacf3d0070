"""A pydantic annotation for a setting that selects one of several models by `kind`."""

from collections.abc import Mapping
from typing import Any

from pydantic import BaseModel, GetCoreSchemaHandler
from pydantic_core import CoreSchema, PydanticCustomError, core_schema


class OneOf:
    """Pydantic annotation for a union of models tagged by `kind`; a bare string stands for the kind."""

    def __init__(self, models: Mapping[str, type[BaseModel]]) -> None:
        self._models = models

    @property
    def models(self) -> Mapping[str, type[BaseModel]]:
        """The models of the union, keyed by kind."""
        return self._models

    def __get_pydantic_core_schema__(self, _: Any, handler: GetCoreSchemaHandler) -> CoreSchema:
        choices = {kind: handler.generate_schema(model) for kind, model in self._models.items()}
        table = core_schema.tagged_union_schema(choices, "kind")
        word = core_schema.literal_schema(list(self._models))
        return core_schema.no_info_before_validator_function(
            self._table, table, json_schema_input_schema=core_schema.union_schema([word, table])
        )

    def _table(self, given: Any) -> Any:
        if isinstance(given, dict | BaseModel):
            return given
        if isinstance(given, str) and given in self._models:
            return {"kind": given}
        raise PydanticCustomError(
            "kind", "Input should be one of {kinds}", {"kinds": ", ".join(self._models)}
        )
