"""Reads uploads as the page does, for a node that has received nothing yet."""

import atexit
from collections.abc import Callable, Mapping
from datetime import date
from functools import cache
from pathlib import Path
from types import SimpleNamespace
from typing import Any

from scenes.nodes.network_setup import INVESTOR, SERVED, founded
from scenes.stores.plain_store import open_sqlite

from adapters.formats.delimited.table import column_letter
from canonical.contracts import NEWEST
from node.consortium.network.network_file import copy_network
from node.consortium.network_state.state import NetworkState
from node.core.store import store
from node.pipeline.clients.message_parser import MessageParser, ParsedSubmission
from node.pipeline.clients.staff import build_staff_client
from node.pipeline.tables.base.questions import Question
from node.pipeline.terms.code_lookup import MasterDataIndex
from node.web.page.send.upload_preview import describe
from node.web.page.shell.renderer import get_translator
from node.workflow.uploads.preview import Preview, Upload, preview_upload

NETWORK = founded(SERVED, also=("F3",))
UPLOADED = date(2026, 11, 20)


@cache
def empty_view() -> Any:
    connection = open_sqlite(":memory:", check_same_thread=False)
    atexit.register(connection.close)
    connection.executescript((Path(store.__file__).parent / "schema.sql").read_text())
    return SimpleNamespace(
        network_state=NetworkState(copy_network(NETWORK, contract=NEWEST)),
        connection=connection,
        language=None,
    )


def read(
    file: bytes, answers: Mapping[str, str] | None = None, firm: str = INVESTOR, day: date | None = UPLOADED
) -> Preview:
    return preview_upload(empty_view(), firm, Upload("trades", file, day), answers or {})


def answered(
    file: bytes, answer: Callable[[Question], str], firm: str = INVESTOR, day: date | None = UPLOADED
) -> Preview:
    """Answer questions until none is open, or only those to which `answer` has nothing to say."""
    answers = {}
    while True:
        preview = read(file, answers, firm, day)
        new = {one.key: value for one in preview.form.open if one.accepts(value := answer(one))}
        if not new:
            return preview
        answers |= new


def confirmed(
    file: bytes,
    firm: str = INVESTOR,
    day: date | None = UPLOADED,
    columns: Mapping[str, str] | None = None,
    **by_topic: str,
) -> Preview:
    """Confirm what is proposed. columns: other meanings, by the column's name. by_topic: other answers."""

    def answer(question: Question) -> str:
        chosen = (columns or {}).get(question.subject) if question.topic == "column" else None
        return chosen or by_topic.get(question.topic) or question.proposed

    return answered(file, answer, firm, day)


def open_topics(preview: Preview) -> list[str]:
    return [question.topic for question in preview.form.open]


def errors(preview: Preview) -> list[tuple[str, str]]:
    """Each error's cell or row, and its code or rule. Its text exists in both languages."""
    found = [*preview.errors, *(error for trade in preview.trades for error in trade.draft.errors)]
    assert all(describe(get_translator(language), one) for one in found for language in ("en", "ja"))
    return [
        (
            f"{'' if one.column is None else column_letter(one.column)}{one.line or ''}",
            one.code or one.problem.rule,
        )
        for one in found
    ]


def sent(preview: Preview, firm: str = INVESTOR) -> list[list[Any]]:
    """The messages of each trade, as the node reads them from the bytes that it receives."""
    assert preview.can_be_sent, (preview.form.open, errors(preview))
    items = MessageParser(MasterDataIndex(NETWORK)).items(build_staff_client(firm, NETWORK), "", preview.raw)
    assert all(isinstance(item, ParsedSubmission) for item in items)
    return [list(item.submission.messages) for item in items]
