"""Has the node do what people want, from the page's process: a line of JSON for each question."""

import asyncio
from collections.abc import Callable, Mapping
from itertools import count
from typing import Any

from node.desk.topic import REQUEST_BYTES_MAX, Answer, Answered, Asked, Told

ANSWER_SECONDS = 15.0


class Asking:
    """Asks, and waits for the answers. write: to the node."""

    def __init__(self, write: Callable[[bytes], object]) -> None:
        self._write = write
        self._numbers = count()
        self._waiting: dict[int, asyncio.Future[Answer]] = {}

    async def ask(self, person: str, about: str, what: Mapping[str, Any]) -> Answer:
        """What a topic answers (node.desk). LATER, too, where that is not known: ask again then."""
        number = next(self._numbers)
        line = Asked(number=number, person=person, about=about, what=what).model_dump_json().encode() + b"\n"
        if len(line) > REQUEST_BYTES_MAX:
            return Answer(Told.FORBIDDEN, {"too_large": True})
        answer: asyncio.Future[Answer] = asyncio.get_running_loop().create_future()
        self._waiting[number] = answer
        try:
            self._write(line)
            async with asyncio.timeout(ANSWER_SECONDS):
                return await answer
        except TimeoutError:
            return Answer(Told.LATER)
        finally:
            del self._waiting[number]

    def hear(self, answered: Answered) -> None:
        """Take an answer of the node's."""
        waiting = self._waiting.get(answered.number)
        if waiting is not None and not waiting.done():
            waiting.set_result(Answer(answered.told, answered.more))
