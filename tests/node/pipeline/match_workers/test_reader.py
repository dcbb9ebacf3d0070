"""The process that reads what clients send: what it cannot say is read by the node itself."""

import io
from pathlib import Path
from typing import Any

import pytest
from scenes.messages.mapping_scene import fix_bytes
from scenes.messages.messages import fix, report
from scenes.nodes.inline_workers import build_worker_factory
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import client
from scenes.nodes.scene import in_folder, running, until

from node.core.base import worker_process
from node.pipeline.clients.open_orders import OpenOrder
from node.pipeline.inbound import parse_worker_proxy
from node.pipeline.inbound.fast_path import UnchangedSubmission
from node.pipeline.inbound.processor import MessageProcessor

AFFIRMATION = fix(
    *(("35", "AU"), ("49", "INVESTOR"), ("56", "YAKUJO"), ("34", "1"), ("52", "20261120-06:31:00.000")),
    *(("664", "UNKNOWN-1"), ("666", "1"), ("75", "20261120"), ("60", "20261120-06:31:00.000")),
)


async def test_a_message_that_needs_the_store_is_answered(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """An affirmation names a confirmation, which the reader cannot look up."""
    monkeypatch.setattr(parse_worker_proxy, "WORTH_ASKING", 1)
    scene = in_folder(tmp_path, MemoryLedger(), {})
    scene.sp2.clients = (client("fix"),)
    scene.sp2.make_workers = build_worker_factory(0, reads=True)
    async with running(scene):
        await scene.sp2.arrives("fix", AFFIRMATION)
        await until(lambda: scene.sp2.link.to("fix"))
        assert b"UNKNOWN-1" in scene.sp2.link.to("fix")[0].raw


async def test_a_plain_message_reaches_the_writer_as_bytes(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """The writer has only its bytes, and names it all the same."""
    monkeypatch.setattr(parse_worker_proxy, "WORTH_ASKING", 1)
    scene, plain = in_folder(tmp_path, MemoryLedger()), list[bool]()
    scene.sp1.make_workers, keep = build_worker_factory(0, reads=True), MessageProcessor.process_batch

    def kept(processor: MessageProcessor, connection: Any, read: Any) -> None:
        plain.extend(isinstance(item, UnchangedSubmission) for _, items in read for item in items)
        keep(processor, connection, read)

    monkeypatch.setattr(MessageProcessor, "process_batch", kept)
    async with running(scene):
        await scene.sp1.arrives("broker", report("B-1", order="MANUAL"))
        await scene.settled()
        assert plain == [True]
        assert scene.sp1.rows("SELECT DISTINCT reference FROM reference WHERE reference LIKE 'B-_'") == [
            ("B-1",)
        ]


async def test_a_partial_fill_can_leave_the_reader(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(parse_worker_proxy, "WORTH_ASKING", 1)
    scene, kinds = in_folder(tmp_path, MemoryLedger(), {}), list[type]()
    scene.sp1.clients = (client("broker", reads={"8": "8"}),)
    scene.sp1.make_workers, keep = build_worker_factory(0, reads=True), MessageProcessor.process_batch

    def kept(processor: MessageProcessor, connection: Any, read: Any) -> None:
        kinds.extend(type(item) for _, items in read for item in items)
        keep(processor, connection, read)

    monkeypatch.setattr(MessageProcessor, "process_batch", kept)
    fill = (
        "35=8|49=BROKER|56=YAKUJO|34=2|52=20261120-06:31:00|37=B1|11=O1|17=E1|150=F|39=1|54=1|55=7203|38=500"
        "|32=100|31=10|151=400|14=100|6=10|"
    )
    async with running(scene):
        await scene.sp1.arrives("broker", fix_bytes(fill))
        await scene.settled()
    assert kinds == [OpenOrder]


def test_a_node_that_is_killed_in_the_middle_of_a_word_has_ended():
    """The worker's process ends with the node, and reports no fault."""
    said = worker_process._framed("a question")
    assert worker_process._read_frame(io.BytesIO(said)) == "a question"
    for length in range(len(said)):
        with pytest.raises(EOFError):
            worker_process._read_frame(io.BytesIO(said[:length]))
