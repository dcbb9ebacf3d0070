"""Compressed columns: the codec, damage, and the bytes that a trade takes."""

import hashlib
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest
from scenes.nodes.instructing_node import CustodianBooks, build_scene, send
from scenes.nodes.network_setup import network, opener
from scenes.nodes.scene import running

from node.core.store import delivery_table
from node.core.store.compression import DamagedValueError, compress, expand, reveal_compressed
from node.core.store.compression_dictionary import DICTIONARY
from node.core.store.file import StoreDamagedError
from node.core.store.store import STORE_FILE, Store, open_store, read_store
from node.operations.recovery.salvage import salvage
from node.reporting.audit.scrub import scrub

MESSAGE = b":97A::SAFE//ACCOUNT-4711\r\n" * 20


def test_values_that_are_stored_stay_readable():
    digest = "4ffb36965604a564c59a9c6af88c31ee13b28a96fa7452ba39539fd2a9c81c8d"
    assert hashlib.sha256(DICTIONARY).hexdigest() == digest
    stored = bytes.fromhex("0000ffff0000ffff58a44b8c2bd60bc19672dc0c71a69ddaa1ae1e0079ce51f4")
    assert expand(stored) == '{"account":{"code":"F1","scheme":"proprietary"}}' * 5


def test_values_keep_their_type_and_earlier_ones_are_read_as_they_are():
    for value in (None, "", "null", b"", "約定" * 500, MESSAGE, bytes(range(256)) * 99):
        assert expand(compress(value)) == expand(value) == value
    assert expand(compress(compress(MESSAGE))) == compress(MESSAGE)


def test_no_flipped_bit_or_cut_gives_other_content():
    stored = compress(MESSAGE)
    flipped = [(int.from_bytes(stored) ^ 1 << bit).to_bytes(len(stored)) for bit in range(8 * len(stored))]
    for damaged in (*flipped, *(stored[:end] for end in range(4, len(stored))), stored + b"x"):
        try:
            read = expand(damaged)
        except DamagedValueError:
            continue
        assert read == MESSAGE  # the last byte of a stream has unused bits


@pytest.fixture
def store(tmp_path: Path) -> Path:
    with closing(open_store(tmp_path / STORE_FILE)) as connection:
        for name in "ab":
            delivery_table.insert(connection, (name, "client", "result", "", "", "", MESSAGE, 1, None))
    return tmp_path / STORE_FILE


def test_a_search_of_the_disk_sees_compressed_text(store: Path):
    assert b"ACCOUNT-4711" not in store.read_bytes()
    assert reveal_compressed(store.read_bytes()).count(MESSAGE) == 2


async def test_a_damaged_value_is_store_damage_and_is_not_salvaged(store: Path):
    with closing(sqlite3.connect(store)) as connection, connection:
        connection.execute("UPDATE delivery SET bytes = substr(bytes, 1, 30) WHERE id = 'a'")
    with closing(read_store(store)) as connection:
        [finding] = scrub(connection, opener(network())).findings
    assert finding.text == "row 1 of the table delivery does not match its checksum"
    async with Store(store) as opened:
        with pytest.raises(StoreDamagedError, match="compressed value"):
            await opened.write(lambda connection: delivery_table.read_content(connection, 1))
    with closing(open_store(store.with_name("fresh.db"))) as fresh:
        [report] = (one for one in salvage(store, fresh).tables if one.table == "delivery")
        assert (report.kept, report.broken) == (1, 1)
        assert delivery_table.read_content(fresh, 2) == ("b", "result", MESSAGE)


async def test_the_bytes_stored_for_a_trade_with_ten_funds(tmp_path: Path):
    """The limits are about a tenth above the measured sizes."""
    limits = {"said": 1_450, "outcome": 9_000, "instruction": 8_300, "delivery": 11_600, "state": 10_000}
    funds = [f"{fund} {100 * number}" for number, fund in enumerate("ABCDEFGHIJ", 1)]
    trade = {"links": {"common": "T"}, "quantity": "5500", "price": "1000"}
    async with running(build_scene(tmp_path, "ABCDEFGHIJ")) as scene:
        await send(scene, "broker", {**trade, "notice": "N"}, {**trade, "confirmation": "N", "funds": funds})
        await send(
            scene,
            "manager",
            *({**trade, kind: "J", "funds": funds} for kind in ("instruction", "calculation")),
        )
        assert len(await CustodianBooks(scene).receive()) == 20
        with closing(scene.sp1.reading()) as connection:
            sizes = {table: count_bytes(connection, table) for table in limits}
    assert {table: size for table, size in sizes.items() if size > limits[table]} == {}


def count_bytes(connection: sqlite3.Connection, table: str) -> int:
    rows = connection.execute(f"SELECT * FROM {table}")  # noqa: S608 - the test's own names
    return sum(len(value) for row in rows for value in row if isinstance(value, str | bytes))
