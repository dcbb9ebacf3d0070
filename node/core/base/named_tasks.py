"""Running a group of asyncio tasks under names that appear in logs and errors."""

import asyncio
from collections.abc import Callable, Coroutine, Iterable
from typing import Any

NamedTask = tuple[str, Coroutine[Any, Any, None]]


async def run_together(tasks: Iterable[NamedTask], *begun: Callable[[], object]) -> None:
    """Run named tasks until one fails or all are cancelled. begun: called once all are created."""
    async with asyncio.TaskGroup() as group:
        for name, task in tasks:
            group.create_task(task, name=name)
        for tell in begun:
            tell()


def first_exception(error: BaseException) -> BaseException:
    """Return the first leaf of an exception group, or the exception itself if it is not a group."""
    return first_exception(error.exceptions[0]) if isinstance(error, BaseExceptionGroup) else error
