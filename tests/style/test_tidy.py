"""The project's style rules. Everyone may change a rule in tidy.py, with its reason beside it."""

import re
from pathlib import Path

import pytest
from project_sources import ROOT, project_files, sources
from scenes.tooling.tidy import (
    FILE_LINES,
    FUNCTION_LINES,
    LAYERS,
    LOCK_FILES,
    PACKAGE_RULES,
    RULES,
    Rule,
    Source,
    by_name,
    connected_elsewhere,
    direction,
    empty_name,
    import_order,
    imported_test_module,
    indeterminate,
    owned_library,
    past_the_facade,
    past_the_trade_view,
    sideways,
    system_clock,
    too_long,
    unexplained,
    words,
)

pytestmark = pytest.mark.smoke


@pytest.mark.parametrize("rule", PACKAGE_RULES + RULES, ids=lambda rule: rule.__name__)
def test_sources(rule: Rule):
    judged = [each for each in sources() if rule in RULES or each.package in LAYERS]
    assert judged
    assert [f"{each.path}: {finding}" for each in judged for finding in rule(each)] == []


def test_words():
    found = {}
    for name in project_files():
        assert Path(name).name not in LOCK_FILES, f"{name}: requirements/ is the only lock"
        found[name] = words((ROOT / name).read_bytes().decode(errors="ignore"))
    assert {name: each for name, each in found.items() if each} == {}


def test_locks_are_plain_and_agree():
    """No lock names an index; every file has a hash; both locks pin the same."""
    pins = {}
    for name in ("runtime", "dev", "mutate"):
        text = (ROOT / "requirements" / f"{name}.txt").read_text()
        assert not re.search(r"^\s*-(?!-hash=sha256:)|://", text, re.MULTILINE)
        entries = [each.split() for each in re.split(r"\n(?=\w)", text) if each[0] != "#"]
        hashes = [{part for part in each if part.startswith("--hash=")} for each in entries]
        assert all(hashes)
        pins[name] = {each[0]: found for each, found in zip(entries, hashes, strict=True)}
    assert pins["runtime"].items() <= pins["dev"].items()


BAD: list[tuple[Rule, str, str]] = [
    (system_clock, "node/core/store/a.py", "now = time.time()"),
    (system_clock, "adapters/a.py", "now = datetime.now(UTC)"),
    (direction, "canonical/a.py", "from adapters import fix"),
    (direction, "adapters/a.py", "import node.core.ledger.ledger"),
    (direction, "canonical/contracts/a.py", "from ... import node"),
    (import_order, "node/core/store/a.py", "from node.pipeline.replica.replica import read_ledger_head"),
    (import_order, "node/pipeline/publishing/a.py", "def f():\n    import node.cli"),
    (import_order, "node/a.py", ""),
    (import_order, "node/somewhere/a.py", ""),
    (import_order, "node/core/a.py", ""),
    (import_order, "node/core/somewhere/a.py", ""),
    (import_order, "node/core/__init__.py", "from node.web import api"),
    (import_order, "node/core/ledger/a.py", "from node.core import store"),
    (
        sideways,
        "adapters/formats/fix/conditional_rules.py",
        "from adapters.formats.iso20022.format import read",
    ),
    (sideways, "adapters/links/folder/link.py", "from ..fix import engine"),
    (by_name, "node/pipeline/clients/client.py", 'def f(form): return form == "fix"'),
    (by_name, "node/pipeline/clients/client.py", 'def f(link): return link.kind not in ("http", "mqtt")'),
    (by_name, "node/daemon/compose.py", 'fix = links["fix"]'),
    (by_name, "node/daemon/compose.py", 'match kind:\n    case "folder" | "http": pass'),
    (by_name, "node/daemon/compose.py", "from adapters.links.folder.link import FolderLink"),
    (by_name, "adapters/links/folder/link.py", 'def f(form): return form == "delimited"'),
    (owned_library, "adapters/links/fix/link.py", "import quickfix as fix"),
    (owned_library, "adapters/formats/delimited/format.py", "from lxml import etree"),
    (connected_elsewhere, "node/a.py", "import sqlite3\nsqlite3.connect(path, timeout=1)"),
    (connected_elsewhere, "node/core/store/store.py", "from sqlite3 import connect"),
    (
        past_the_facade,
        "node/pipeline/history/a.py",
        "from canonical.contracts.matching.v1.records import Half",
    ),
    (past_the_facade, "adapters/a.py", "from canonical.contracts import matching"),
    (past_the_facade, "canonical/contracts/matching/v5/a.py", "from canonical.contracts.facade import Half"),
    (past_the_trade_view, "node/web/page/a.py", "from canonical.contracts.facade import half_key"),
    (past_the_trade_view, "node/web/api/a.py", "from node.pipeline.history import sides"),
    (past_the_trade_view, "node/reporting/stats/a.py", 'query = "SELECT value FROM main.state"'),
    (indeterminate, "canonical/a.py", "import time"),
    (indeterminate, "canonical/a.py", "from os import environ"),
    (indeterminate, "canonical/a.py", "RATE = 0.1"),
    (indeterminate, "canonical/a.py", "def f(x: float): ..."),
    (indeterminate, "canonical/a.py", "when = datetime.now(UTC)"),
    (indeterminate, "canonical/contracts/a.py", "for x in {1, 2}: pass"),
    (indeterminate, "canonical/contracts/a.py", "seen = set(a)\nb = [x for x in seen]"),
    (indeterminate, "canonical/contracts/a.py", "def f(a: frozenset[str]): return ','.join(a)"),
    (indeterminate, "canonical/contracts/a.py", "HALF = 1 / 2"),
    (indeterminate, "canonical/contracts/a.py", "same = given.upper() == other.upper()"),
    (indeterminate, "canonical/contracts/a.py", "SEEN = {}\ndef f(x): SEEN[x] = 1"),
    (indeterminate, "canonical/contracts/a.py", "SEEN = []\ndef f(x): SEEN.append(x)"),
    (indeterminate, "canonical/contracts/a.py", "def f():\n    global x\n    x = 1"),
    (indeterminate, "canonical/contracts/a.py", "def f(x): return f(x - 1)"),
    (indeterminate, "canonical/contracts/a.py", "class A:\n    def f(self): return self.f()"),
    (indeterminate, "canonical/contracts/a.py", "while True: pass"),
    (indeterminate, "canonical/a.py", "key = hash(name)"),
    (too_long, "node/a.py", "x = 1\n" * (FILE_LINES + 1)),
    (too_long, "node/a.py", "def f():\n" + "    x = 1\n" * FUNCTION_LINES),
    (imported_test_module, "tests/test_a.py", "from test_b import scene"),
    (imported_test_module, "tests/test_a.py", "from . import test_b"),
    (imported_test_module, "scripts/a.py", "def f():\n    import test_b"),
    (empty_name, "node/string_utils.py", ""),
    (unexplained, "node/a.py", "def f(): ..."),
    (unexplained, "tests/a.py", "x = y  # no" + "qa: F821"),
    (unexplained, "tests/a.py", "x = y  # type: ig" + "nore[misc]"),
]
GOOD: list[tuple[Rule, str, str]] = [
    (
        import_order,
        "node/pipeline/replica/a.py",
        "from node.core.store.store import Store\nfrom node.pipeline.replica import acts",
    ),
    (import_order, "node/__main__.py", "from node.cli import app"),
    (direction, "node/a.py", "from adapters import fix\nfrom canonical.message import Kind"),
    (
        sideways,
        "adapters/formats/fix/conditional_rules.py",
        "from adapters.formats.fix.format import read\nfrom adapters import mapping",
    ),
    (by_name, "adapters/formats/fix/dictionary.py", 'def f(root): return root.tag != "fix"'),
    (by_name, "adapters/catalog.py", 'FORMATS = {"fix": 1}\nfrom adapters.links.fix.link import fix_link'),
    (
        by_name,
        "node/pipeline/clients/client.py",
        'def f(form): return form.carried_alone and form.kind == "x"',
    ),
    (by_name, "node/trials/demo/clients.py", "from adapters.links.fix.link import FixLink"),
    (owned_library, "adapters/formats/iso20022/read.py", "from lxml import etree"),
    (connected_elsewhere, "node/core/store/connections.py", "sqlite3.connect(path)"),
    (connected_elsewhere, "node/a.py", "sqlite3.connect(':memory:', isolation_level=None)"),
    (past_the_facade, "node/pipeline/history/a.py", "from canonical.contracts.facade import Half"),
    (past_the_facade, "canonical/contracts/a.py", "from canonical.contracts.matching.v1 import records"),
    (indeterminate, "canonical/a.py", "from canonical import b\nfrom stdnum import isin"),
    (past_the_trade_view, "node/web/page/a.py", "from canonical.contracts.facade import account_key"),
    (indeterminate, "canonical/a.py", "RATE = Decimal('0.1')"),
    (indeterminate, "canonical/contracts/a.py", "for x in sorted({1, 2}): pass\ny = {x for x in set(a)}"),
    (
        indeterminate,
        "canonical/contracts/a.py",
        "CODES = {1: 2}\ndef f(x):\n    found = []\n    found.append(CODES[x])",
    ),
    (indeterminate, "canonical/contracts/a.py", "def f(x): return x // 2, x.f()"),
    (imported_test_module, "tests/test_a.py", "from aiohttp.test_utils import TestServer"),
    (too_long, "node/a.py", '"""A docstring."""\n' + "x = 1\n\n# A reason.\n" * FILE_LINES),
    (
        too_long,
        "node/a.py",
        'def f():\n """One.\n Two."""\n' + " # A reason.\n x = 1\n" * (FUNCTION_LINES - 1),
    ),
    (unexplained, "node/a.py", "def _f(): ...\nx = y  # no" + "qa: F821 - made by the loader"),
]


@pytest.mark.parametrize(("rule", "path", "text"), BAD)
def test_rule_finds(rule: Rule, path: str, text: str):
    assert list(rule(Source(path, text)))


@pytest.mark.parametrize(("rule", "path", "text"), GOOD)
def test_rule_lets_pass(rule: Rule, path: str, text: str):
    assert list(rule(Source(path, text))) == []


@pytest.mark.parametrize(
    "bad", ["/wo" + "rk/main/x", "see py" + "pi.org", "TO" + "DO: later", "In this ses" + "sion"]
)
def test_words_are_found(bad: str):
    assert words(bad)
