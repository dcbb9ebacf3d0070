"""One module writes each table of the store, and few modules query the four tables of the message route."""

import ast
import re
from collections.abc import Iterator
from fnmatch import fnmatch
from functools import cache
from pathlib import Path

import pytest
from scenes.tooling.tidy import Source

from node.core.store.file import SCHEMA
from node.core.store.lifetimes import TABLES as DECLARED

ROOT = Path(__file__).parent.parent.parent
TABLES = frozenset(re.findall(r"CREATE TABLE IF NOT EXISTS (\w+)", SCHEMA.read_text()))

OWNERS = {
    f"node/{owner.replace('.', '/')}.py": {name for name, one in DECLARED.items() if one.owner == owner}
    for owner in {table.owner for name, table in DECLARED.items() if name in TABLES}
}
"""The tables that each module writes."""

WRITE_ANY_TABLE = {
    "node/core/store/replicated_rows.py": "copies rows from the active host's store into its standby's",
    "node/core/store/moved_rows.py": "copies a moving firm's rows from its old node's store",
    "node/core/store/bundles.py": "moves the rows of closed trades out of the store and back, unchanged",
    "node/core/store/migrations.py": "upgrades the tables of an earlier release",
    "node/core/store/position_migration.py": "the same",
    "node/core/store/answer_migration.py": "the same",
    "node/core/store/reversal.py": "gives the previous release its tables back",
    "node/operations/upgrade/store_extract.py": "copies a sample of each table into its own database",
    "node/operations/recovery/salvage.py": "copies what is left of a damaged store into a new one",
    "node/trials/bench/store_filler.py": "fills a benchmark's scratch store with copies of rows",
}
WRITE_BY_VARIABLE = {
    "node/pipeline/publishing/unconfirmed_blocks.py": "its own two tables, which are alike",
    "node/operations/backup/day_archiving.py": "the tables of a sealed day's file",
    "node/pipeline/match_workers/recording_connection.py": "a judge's copies of tables, in memory",
    "node/reporting/stats/store_extract.py": "its copy of some trades' rows, in memory",
}
"""The modules whose statements name a table by a variable, and which tables those are."""

GUARDED = ("outbox", "outcome", "said", "delivery")
READERS = {
    "node/core/store/outbox_table.py": "owner",
    "node/pipeline/publishing/outbox.py": "owner",
    "node/core/store/outcome_table.py": "owner",
    "node/core/store/decrypted_table.py": "owner",
    "node/core/store/delivery_table.py": "owner",
    "node/core/store/rejected_deliveries.py": "joins deliveries with the rejects in swift_message",
    "node/core/store/decided_table.py": "joins with its own table",
    "node/core/store/instruction_table.py": "the same",
    "node/core/store/journal_table.py": "the same",
    "node/core/store/raw_table.py": "the same",
    "node/core/store/attempt_table.py": "the same",
    "node/core/store/shared_ids.py": "finds the relationship that uses an id",
    "node/core/store/reference_uses.py": "leaves out the uses that the matching has rejected",
    "node/pipeline/history/message_state.py": "the same",
    "node/pipeline/history/pending_submissions.py": "joins the outbox with its own index of references",
    "node/operations/backup/day_archiving.py": "chooses the rows that move into a sealed day's file",
    "node/operations/backup/closed_trades.py": "the same",
    "node/operations/backup/old_keys.py": "keeps the day secrets of live submissions",
    "node/core/store/bundle_files.py": "checks that a day has not been destroyed",
    "node/core/store/history.py": "finds the archived trades that destroying a day needs",
    "node/core/store/slice_counts.py": "counts the live rows for `yakujo status`",
    "node/trials/drill/*": "checks stores, also of earlier releases, independently of the code under test",
    "node/trials/demo/ledger_view.py": "the same",
    "node/trials/bench/*": "measures from the rows that a run has left",
    "node/pipeline/history/received_messages.py": "the sender's own message that a resend repeats",
    "node/pipeline/history/trade_results.py": "the results by which a trade stands",
    "node/reporting/inspection/trades.py": "finds trades by the references of their messages",
    "node/pipeline/trade_view/trade_ids.py": "the parties of a cancelled trade",
    "node/pipeline/trade_view/store_snapshot.py": "follows the outcomes row by row",
    "node/reporting/stats/store_extract.py": "copies some trades' rows for the reports",
    "node/operations/upgrade/recent_work.py": "chooses a sample in the tables of any release",
}
"""The modules that may query the guarded tables, beside those that write any table."""

VARIABLE = "{}"
WRITE = re.compile(
    r"\b(?:(?:INSERT|REPLACE)(?: OR \w+)?\s+INTO|UPDATE(?: OR \w+)?|DELETE\s+FROM)\s+(?:main\.)?([\w.{}]+|$)"
)
READ = re.compile(rf"\b(?:FROM|JOIN)\s+(?:\w+(?: AS \w+)?,\s*)*(?:main\.|store\.)?({'|'.join(GUARDED)})\b")


def strings(source: Source) -> Iterator[str]:
    """Yield a module's strings except its docstrings, with VARIABLE for each field of an f-string."""
    skipped = {id(node.value) for node in source.nodes if isinstance(node, ast.Expr)}
    for node in source.nodes:  # a parent comes before its children
        if isinstance(node, ast.JoinedStr):
            skipped.update(map(id, node.values))
            yield "".join(part.value if isinstance(part, ast.Constant) else VARIABLE for part in node.values)
        elif isinstance(node, ast.Constant) and isinstance(node.value, str) and id(node) not in skipped:
            yield node.value


def written(source: Source) -> set[str]:
    """Return the store's tables that a module writes, and VARIABLE if it computes the name of one."""
    names = {name for text in strings(source) for name in WRITE.findall(text)}
    return {VARIABLE for name in names if not name or name.startswith("{")} | (names & TABLES)


def queried(source: Source) -> set[str]:
    """Return the guarded tables that a module names after FROM or JOIN."""
    return {name for text in strings(source) for name in READ.findall(text)}


@cache
def modules() -> tuple[Source, ...]:
    texts = {path.relative_to(ROOT).as_posix(): path.read_text() for path in (ROOT / "node").rglob("*.py")}
    has_sql = re.compile("INTO|UPDATE|FROM|JOIN").search
    return tuple(Source(name, text) for name, text in sorted(texts.items()) if has_sql(text))


@pytest.mark.heavy
def test_only_its_owner_writes_a_table():
    found = {}
    for source in modules():
        own = {*OWNERS.get(source.path, ()), *[VARIABLE] * (source.path in WRITE_BY_VARIABLE)}
        if source.path not in WRITE_ANY_TABLE and (others := written(source) - own):
            found[source.path] = others
    assert found == {}, "call a function of the table's owner"


def test_only_listed_modules_query_the_guarded_tables():
    allowed = (*READERS, *WRITE_ANY_TABLE)
    others = (one for one in modules() if not any(fnmatch(one.path, pattern) for pattern in allowed))
    assert {one.path: queried(one) for one in others if queried(one)} == {}, "call a function of a reader"


def test_the_lists_name_nothing_needless():
    writers = {one.path for one in modules() if written(one)}
    assert {*OWNERS, *WRITE_ANY_TABLE, *WRITE_BY_VARIABLE} - writers == set()
    readers = [one.path for one in modules() if queried(one)]
    assert [pattern for pattern in READERS if not any(fnmatch(path, pattern) for path in readers)] == []


@pytest.mark.parametrize(
    ("code", "writes", "reads"),
    [
        ('q = "INSERT OR IGNORE INTO said VALUES (?)"', {"said"}, set()),
        ('q = "REPLACE INTO main.raw VALUES (?)"', {"raw"}, set()),
        ('q = ("DELETE "\n"FROM delivery")', {"delivery"}, {"delivery"}),
        ('q = f"UPDATE part SET {column} = 1"', {"part"}, set()),
        ('q = f"UPDATE {table} SET client = ?"', {VARIABLE}, set()),
        ('q = "DELETE FROM " + table', {VARIABLE}, set()),
        ('q = "INSERT INTO gone SELECT position FROM said"', set(), {"said"}),
        ('q = "SELECT 1 FROM raw AS r, outcome JOIN main.delivery"', set(), {"outcome", "delivery"}),
        ('q = "SELECT outcome FROM decided"', set(), set()),
        ('"""A docstring: DELETE FROM said."""', set(), set()),
    ],
)
def test_statements_are_recognised(code: str, writes: set[str], reads: set[str]):
    source = Source("node/a.py", code)
    assert (written(source), queried(source)) == (writes, reads)
