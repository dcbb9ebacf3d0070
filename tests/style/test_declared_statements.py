"""Every statement on an archived table is declared, however rarely it runs."""

import ast
import re
from collections.abc import Iterator
from functools import cache

import pytest
from scenes.tooling.sql_calls import ROOT, UNKNOWN, Module, SqlCall, load_module

from node.core.store.bundle_names import KEY_KINDS
from node.core.store.bundles import TABLES

USES = re.compile(
    r"\b(?:FROM|JOIN|INTO|UPDATE)\s+(?:[\w.]+(?:\([^()]*\))?(?: AS \w+)?,\s*)*?(?:\w+\.)?"
    rf"({'|'.join(TABLES)}|\{{\w*\}})(?!\w)"
)
COMPARES_KEY = re.compile(
    r"\b(?:position|source|trade|origin|key_id) (?:= |IN \((?:SELECT value FROM json_each\()?)\?"
)
EXEMPT_CALLS = ("run_live", "query_store", "format", "join")  # live rows by name, and text operations
EXEMPT = {
    "node/core/store/archived_days.py": "reads a day's file",
    "node/core/store/bundles.py": "moves rows out of the store and back",
    "node/core/store/migrations.py": "runs before the archive is opened",
    "node/core/store/position_migration.py": "the same",
    "node/core/store/set_aside.py remove_destroyed": "names a temporary table",
    "node/operations/backup/day_archiving.py _write": "writes a day's file",
    "node/operations/upgrade/message_trial.py": "reads an extract, which has no archive",
    "node/operations/upgrade/recent_work.py": "reads stores of any release, without their archives",
    "node/operations/upgrade/store_extract.py": "the same",
    "node/pipeline/inbound/steps/counterparty.py find_counterparty": "passes parts of statements on",
    "node/pipeline/match_workers/recording_connection.py": "fills the batch's tables",
    "node/pipeline/publishing/unconfirmed_blocks.py": "names its own two tables",
    "node/reporting/inspection/status.py _count": "names tables that are not archived",
    "node/reporting/stats/store_extract.py _insert": "fills its own database",
    "node/trials/demo/ledger_view.py": "opens stores of any release, without their archives",
}
"""The modules and functions whose SQL is not declared, and why."""
ASSEMBLED = {
    "node/core/store/slice_counts.py": "triggers, and counts of live rows",
    "node/pipeline/history/short_references.py": "`_stored` declares the whole statement",
    "node/trials/bench/store_filler.py": "`_build_inserts` declares the whole statement",
}
"""The modules that pass parts of statements between functions, where the check cannot follow them."""


def list_faults(module: Module, path: str = "") -> Iterator[str]:
    for one in module.calls:
        used = {name if name in TABLES else UNKNOWN for name in USES.findall(one.text)}
        if one.callee == "declare":
            yield from (f"{path}:{one.call.lineno} {fault}" for fault in check_declaration(one, used))
        elif used and one.callee not in EXEMPT_CALLS and not {path, f"{path} {one.scope}"} & EXEMPT.keys():
            yield f"{path}:{one.call.lineno} is undeclared"


def check_declaration(one: SqlCall, used: set[str]) -> Iterator[str]:
    tables, named = one.call.args[1], {each.arg: each.value for each in one.call.keywords}
    if isinstance(tables, ast.Constant):
        declared = set(tables.value.split())
        if used - {UNKNOWN} - declared or declared - TABLES.keys():
            yield f"uses {sorted(used)}"
    if named.keys() - {*KEY_KINDS, "index", "only_at", "changes", None}:
        yield "has an unknown kind of key"
    if COMPARES_KEY.search(one.text) and not named and "main." not in one.text:
        yield "selects by a key: declare it, or write main.TABLE for live rows only"
    if "INDEXED BY" in one.text and named and "index" not in named:
        yield "lacks its index"


@cache
def load_modules() -> dict[str, Module]:
    has_sql = re.compile("INTO|UPDATE|FROM|execute|fetch_all").search
    paths = (path for path in sorted((ROOT / "node").rglob("*.py")) if has_sql(path.read_text()))
    return {str(path.relative_to(ROOT)): load_module(path) for path in paths}


@pytest.mark.heavy
def test_no_sql_on_archived_tables_escapes_the_check():
    checked = "\n".join(one.text for module in load_modules().values() for one in module.calls)
    escaped = {
        path
        for path, module in load_modules().items()
        for node in ast.walk(module.tree)
        if isinstance(node, ast.Constant) and isinstance(node.value, str)
        for part in re.split(r"\{\w*\}", node.value)
        if USES.search(part) and part not in checked
    }
    assert escaped - EXEMPT.keys() == ASSEMBLED.keys(), escaped - EXEMPT.keys() - ASSEMBLED.keys()


@pytest.mark.heavy
def test_all_statements_on_archived_tables_are_declared():
    faults = [one for path, module in load_modules().items() for one in list_faults(module, path)]
    assert not faults, "\n".join(faults)


@pytest.mark.parametrize(
    ("code", "fault"),
    [
        ('run(f"SELECT 1 {PART}")', "is undeclared"),
        ('query = "SELECT 1 "; query += PART; run(query)', "is undeclared"),
        ('run(f"DELETE FROM {table}")', "is undeclared"),
        ('run(declare(f"SELECT 1 {PART} JOIN outcome", "said"))', "uses ['outcome', 'said']"),
        ('run(declare(f"SELECT 1 {PART} WHERE position IN (?)", "said"))', "selects by a key"),
        ('run(declare(f"SELECT 1 {PART}", "said", place=1))', "unknown kind"),
    ],
)
def test_faults_are_found(code: str, fault: str):
    [found] = list_faults(Module(f'PART = "FROM said"\ndef read():\n    {code}'))
    assert fault in found
