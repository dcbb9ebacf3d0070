"""The description of an API operation, from which the OpenAPI document is built."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from pydantic import BaseModel

from canonical.base import Model


@dataclass(frozen=True, slots=True)
class ApiOperation:
    """One method of one API path, as the OpenAPI document describes it.

    name: the operation id, and its examples file. asked: the query model. named: describes the path
    parameter. takes: the body. gives: the responses by status. refuses: error statuses beyond the common
    ones. csv: it also returns CSV. events: its server-sent events by name.
    """

    name: str
    method: str
    path: str
    summary: str
    gives: Mapping[int, type[Model]]
    asked: type[BaseModel] | None = None
    named: str = ""
    takes: type[Model] | None = None
    refuses: tuple[int, ...] = ()
    is_open: bool = False
    csv: bool = False
    events: Mapping[str, type[Model]] = field(default_factory=dict)
