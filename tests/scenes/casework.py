"""Build user actions and trade notes for tests, and pass them to a node."""

import sqlite3
from contextlib import closing
from typing import Any

from founding import BROKER, INVESTOR
from scene import Node

from node.casework.case import Case, case_of
from node.casework.deed import Deed, deeds, queue_deed
from node.casework.word import Word, queue_word, words
from node.store.store import STORE_FILE


def deed(name: str = "1", **other: Any) -> Deed:
    """Somebody has accepted figures of trade T."""
    said = {"institution": INVESTOR, "id": name, "person": "tanaka", "full_name": "田中 花子", "did": "acted"}
    return Deed.model_validate({**said, "trade": "T", "position": 7, "offer": "accept", "at": 1, **other})


def did(node: Node, *done: Deed) -> list[bool]:
    """Have a node that runs write deeds."""
    with closing(sqlite3.connect(node.folder / STORE_FILE)) as connection, connection:
        return [queue_deed(connection, one) for one in done]


def known(node: Node, lei: str = INVESTOR, **asked: Any) -> list[Deed]:
    """The deeds that a node knows."""
    with closing(node.reading()) as connection:
        return [one.deed for one in deeds(connection, lei, **asked)]


def word(name: str = "1", **other: Any) -> Word:
    """Somebody of the investor has written a note about trade T."""
    said = {
        "institution": INVESTOR,
        "id": name,
        "saying": "note",
        "person": "田中 花子",
        "at": 1,
        "trade": "T",
    }
    return Word.model_validate({**said, "trade": "T", "text": "ours is right", **other})


def says(node: Node, *said: Word) -> list[bool]:
    """Have a node that runs say something to the broker and the investor."""
    with closing(sqlite3.connect(node.folder / STORE_FILE)) as connection, connection:
        return [queue_word(connection, one, BROKER, INVESTOR) for one in said]


def heard(node: Node, *trades: str) -> Case:
    """How a trade of the two stands at a node by the words about it."""
    with closing(node.reading()) as connection:
        return case_of(words(connection, trades or ("T",), BROKER, INVESTOR))
