"""Resolve the relative paths in a settings file against that file's folder."""

import os
from pathlib import Path
from typing import Any, TypeVar

from pydantic import BaseModel

from adapters.secret_files import is_credential

Model = TypeVar("Model", bound=BaseModel)


def anchor_paths(model: Model, folder: Path) -> Model:
    """Return a copy of `model` with relative paths resolved against `folder`."""
    changes: dict[str, Any] = {}
    for name in type(model).model_fields:
        value = getattr(model, name)
        if isinstance(value, Path) and not is_credential(value):
            changes[name] = folder / value
        elif isinstance(value, BaseModel):
            changes[name] = anchor_paths(value, folder)
    return model.model_copy(update=changes)


def anchor_mappings(given: str, folder: Path) -> str:
    """Resolve an existing folder of mappings that begins with ./ or ../. Other names mean shipped ones."""
    own = os.path.normpath(folder.absolute() / given)
    return own if given.startswith(("./", "../")) and os.path.isdir(own) else given  # noqa: PTH112 - it never raises
