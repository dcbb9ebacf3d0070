"""Each table and setting declares its lifetime, and a row lasts as long as its declaration says."""

import ast
import re
import sqlite3
from collections.abc import Iterator
from contextlib import closing
from importlib import import_module
from pathlib import Path

import pytest

from node.core.store.lifetimes import (
    SETTINGS,
    TABLES,
    Destruction,
    Rows,
    find_setting,
    import_owners,
    list_tables,
)
from node.core.store.replicated_rows import ChangeRecorder, apply_change
from node.core.store.statements import declare
from node.core.store.store import close_store, open_store, save_setting, settings_matching
from node.operations.recovery.salvage import salvage
from node.reporting.audit.tables import COMPARISONS

ROOT = Path(__file__).parent.parent.parent
# The index of archived trades needs their files, and is tested with them.
LOCAL = list_tables(lambda table: table.rows not in (None, Rows.BUNDLE_INDEX))


@pytest.fixture
def store(tmp_path: Path) -> Iterator[sqlite3.Connection]:
    with closing(open_store(tmp_path / "store.db")) as connection:
        yield connection


def run(connection: sqlite3.Connection, query: str, *values) -> list:
    return sqlite3.Connection.execute(connection, query, values).fetchall()


def test_each_table_is_declared_with_its_client_column(store):
    tables = run(store, "SELECT name FROM sqlite_master WHERE type = 'table' AND name NOT GLOB 'sqlite_*'")
    assert {name for (name,) in tables} == set(TABLES), "declare it in node/core/store/lifetimes.py"
    for name, table in TABLES.items():
        columns = {row[1] for row in run(store, f"PRAGMA table_info({name})")}
        assert table.has_client == ("client" in columns), name
        assert {*table.archive_key} <= {*columns, "rowid"}, name
        parents = {row[2] for row in run(store, f"PRAGMA foreign_key_list({name})")}
        assert parents <= set(list(TABLES)[: list(TABLES).index(name)]), name


def test_owners_have_the_functions_that_their_declarations_promise():
    declared = [*TABLES.values(), *SETTINGS.values()]
    for owner in import_owners(one for one in declared if one.destroyed is Destruction.BY_MESSAGE):
        assert callable(owner.delete_destroyed)
    for owner in import_owners(table for table in TABLES.values() if table.has_client):
        assert callable(owner.rename_client)


def test_each_audited_table_has_a_comparison():
    assert sorted(one.name for one in COMPARISONS) == sorted(list_tables(lambda table: table.audit))


def leading_texts(node: ast.expr, tree: ast.Module, names: dict) -> list[str]:
    """Return the texts that an expression may begin with. A name that a loop has read gives none."""
    match node:
        case ast.Constant(str(text)):
            return [text]
        case ast.JoinedStr([first, *_]) | ast.FormattedValue(first) | ast.BinOp(first):
            return leading_texts(first, tree, names)
        case ast.Attribute(ast.Name(module), name):
            return [getattr(names[module], name)]
        case ast.Name(name) if name in names:
            return [names[name]]
        case ast.Name(name):
            pairs = [(one.targets[0], one.value) for one in ast.walk(tree) if isinstance(one, ast.Assign)]
            for targets, values in list(pairs):
                if isinstance(targets, ast.Tuple) and isinstance(values, ast.Tuple):
                    pairs += zip(targets.elts, values.elts, strict=True)
            found = [v for t, v in pairs if ast.unparse(t) == name and isinstance(v, ast.JoinedStr)]
            return [text for value in found for text in leading_texts(value, tree, names)]
        case ast.Call(ast.Name(name)):
            [function] = [one for one in tree.body if getattr(one, "name", "") == name]
            return leading_texts(function.body[-1].value, tree, names)
    raise AssertionError(f"begin the setting's name with a constant: {ast.unparse(node)}")


def saved_settings(code: str, names: dict) -> Iterator[str]:
    tree = ast.parse(code)
    for call in (node for node in ast.walk(tree) if isinstance(node, ast.Call)):
        if ast.unparse(call.func) == "save_setting":
            yield from leading_texts(call.args[1], tree, names)
        elif call.args and ast.unparse(call.args[0]) == "save_setting":  # a partial
            [name] = [one.value for one in call.keywords if one.arg == "name"]
            yield from leading_texts(name, tree, names)


def test_each_setting_is_declared_by_the_module_that_names_it():
    migrations = (ROOT / "node/core/store/migrations.py").read_text()
    saved = set(re.findall(r"INTO setting VALUES \('([^']+)'", migrations))
    saved.add("delayed correction/")  # by release 0.10.0; the upgrade converts them
    for path in (ROOT / "node").rglob("*.py"):
        if "save_setting" in (code := path.read_text()):
            module = import_module(".".join(path.relative_to(ROOT).with_suffix("").parts))
            saved.update(saved_settings(code, vars(module)))
    assert {"".join(name.partition("/")[:2]) for name in saved} == set(SETTINGS), (
        "declare it in node/core/store/lifetimes.py"
    )
    for name, setting in SETTINGS.items():
        [owner] = import_owners([setting])
        assert f'"{name}' in Path(owner.__file__).read_text(), name


def test_an_undeclared_setting_is_noticed():
    code = 'save_setting(connection, f"{_NEW}{sp}", "1")\nwrite(partial(save_setting, name="other"))'
    found = list(saved_settings(code, {"_NEW": "new/"}))
    assert sorted(found) == ["new/", "other"]
    assert [find_setting(name) for name in found] == [None, None]


def insert_local_rows(connection: sqlite3.Connection, tables) -> None:
    """Insert one row into each table. The delivery is an answer that only this host has made."""
    by_type = {"TEXT": "text", "INTEGER": 1, "BLOB": b"bytes"}
    by_name = {"outcome": "", "echo": "{}", "state": "held", "parties": "[]", "secrets": "[]"}
    for table in tables:
        columns = [row for row in run(connection, f"PRAGMA table_info({table})") if row[3] or row[5]]
        values = {row[1]: by_name.get(row[1], by_type[row[2]]) for row in columns}
        query = f"INSERT INTO {table} ({', '.join(values)}) VALUES (:{', :'.join(values)})"  # noqa: S608 - our names
        connection.execute(declare(query, table), values)


def read_rows(connection: sqlite3.Connection, tables) -> dict[str, list]:
    found = {table: run(connection, f"SELECT * FROM {table}") for table in tables}  # noqa: S608 - our names
    return {table: rows for table, rows in found.items() if rows}


def test_a_local_row_reaches_the_standby_unless_its_declaration_says_why_not(store, tmp_path: Path):
    recorder = ChangeRecorder(store)
    insert_local_rows(store, LOCAL)
    with closing(open_store(tmp_path / "standby.db")) as standby:
        for change in recorder.take(store):
            apply_change(standby, change)
        expected = [name for name in LOCAL if not TABLES[name].not_replicated]
        assert list(read_rows(standby, LOCAL)) == expected
        assert read_rows(standby, LOCAL) == read_rows(store, expected)


def test_a_local_row_is_salvaged_unless_its_declaration_says_why_not(store, tmp_path: Path):
    insert_local_rows(store, LOCAL)
    names = {name + "raw" * name.endswith("/"): setting for name, setting in SETTINGS.items()}
    del names["renamed clients"]  # part of the index of archived trades
    for name in names:
        save_setting(store, name, "1-1")
    expected = read_rows(store, [name for name in LOCAL if not TABLES[name].not_salvaged])
    close_store(store, tmp_path / "store.db")
    with closing(open_store(tmp_path / "new.db")) as new:
        salvage(tmp_path / "store.db", new)
        assert read_rows(new, LOCAL) == expected
        kept = {name for name, setting in names.items() if setting.is_local and not setting.not_salvaged}
        assert set(settings_matching(new, "*")) == kept
