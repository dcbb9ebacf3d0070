"""Exits the FIX engine process on an unexpected error, reporting the location but no content."""

import os
from collections.abc import Callable
from functools import wraps
from typing import ParamSpec, TypeVar

from adapters.crash_report import error_location

EXIT_BUG, EXIT_NOT_STORED, EXIT_CANNOT_START = 70, 71, 72

P = ParamSpec("P")
T = TypeVar("T")


def exit_on_error(function: Callable[P, T], code: int = EXIT_BUG) -> Callable[P, T]:
    """Wrap a function so that any exception exits the process: none may propagate into quickfix."""

    @wraps(function)
    def call(*args: P.args, **kwargs: P.kwargs) -> T:
        try:
            return function(*args, **kwargs)
        except (BrokenPipeError, ConnectionResetError):
            os._exit(0)  # the daemon is gone
        except BaseException as error:  # noqa: BLE001  # whatever it is, quickfix must not see it
            abort_engine(f"{type(error).__name__} at {error_location(error)}", code)
            raise AssertionError from None

    return call


def abort_engine(reason: str, code: int) -> None:
    """Write the reason to stderr and exit the engine process at once, whatever its threads do."""
    os.write(2, f"fix engine ends: {reason}\n".encode())
    os._exit(code)
