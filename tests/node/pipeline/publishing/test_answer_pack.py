"""The form of a pack of answers, and the store's migration for it."""

import sqlite3
import zlib
from contextlib import closing
from random import Random

import cbor2
import pytest

from canonical.encoding import canonical_bytes
from node.consortium.encryption.cipher import BadCiphertextError, size_class
from node.core.store import answer_migration
from node.pipeline.publishing.answer_pack import pack_answers, unpack_answers
from node.pipeline.settlement.records.notes import NOTE, RecordedResponse

STATUS = (
    '{"answer":{"about":"Y%015X","reference":"%016X","statuses":[{"stage":"matched"}]},"said":"answered"}'
)


@pytest.mark.parametrize("count", [2, 12, 13, 100, 200])
def test_the_size_does_not_tell_statuses_from_settlements(count: int):
    bits = Random(count).getrandbits
    statuses = [(STATUS % (bits(60), bits(64))).encode() for _ in range(count)]
    part = (
        b'"settled":{"amount":{"amount":"%d","currency":"JPY"},"day":"2026-11-25","quantity":"%d"},"statuses"'
    )
    settlements = [note.replace(b'"statuses"', part % (bits(36), bits(20))) for note in statuses]
    assert len({size_class(len(pack_answers(notes)) + 1) for notes in (statuses, settlements)}) == 1
    assert unpack_answers(pack_answers(settlements)) == settlements


@pytest.mark.parametrize("content", [None, 7, ["text"], [b""] * 1_001, [bytes(600_000)]])
def test_a_malformed_pack_is_refused(content: object):
    with pytest.raises(BadCiphertextError):
        unpack_answers(zlib.compress(cbor2.dumps(content)) if content else b"not compressed")


def test_the_handover_of_a_single_answer_has_no_new_field():
    answer = NOTE.validate_json(STATUS % (1, 2)).answer
    response = RecordedResponse.model_validate({"position": 1, "day": "2026-11-20", "answer": answer})
    assert b"part" not in canonical_bytes(response)


@pytest.mark.parametrize(("before", "after"), [("4 4", "4 9 23"), ("2 4", "2 9 0")])
def test_the_migration_keeps_all_answers_and_looks_for_skipped_packs(before: str, after: str):
    rows = [(3 * number, "L", "2026-11-20", "Y1", f"C{number}", "{}", None) for number in range(5_001)]
    with closing(sqlite3.connect(":memory:")) as connection:
        connection.executescript("""
            CREATE TABLE custodian_answer (position INTEGER PRIMARY KEY, a, b, c, d, e, f);
            CREATE TABLE archive AS SELECT 9 AS sequence;
            CREATE TABLE setting (name, value)""")
        connection.execute("INSERT INTO setting VALUES ('passed over', ?)", (before,))
        connection.executemany("INSERT INTO custodian_answer VALUES (?, ?, ?, ?, ?, ?, ?)", rows)
        answer_migration.add_answer_parts(connection)
        assert connection.execute("SELECT * FROM custodian_answer").fetchall() == [(*row, 0) for row in rows]
        assert connection.execute("SELECT value FROM setting").fetchall() == [(after,)]
