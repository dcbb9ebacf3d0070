"""The base class of data that commands print, as a table or JSON, and that the API returns."""

from pydantic import BaseModel, ConfigDict


class OutputModel(BaseModel):
    """Base class of the immutable pydantic models that commands print and the API returns."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)  # a command uses few of them
