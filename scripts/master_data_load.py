"""Measure, in processor seconds, what long lists of securities and funds cost a trial node.

.venv/bin/python scripts/master_data_load.py [PORT]
"""

import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import psutil
from stdnum import isin

from node.consortium.setup.settings import load_settings
from node.core.base.garbage_collection import rare_collections
from node.onboarding.fix_tools.trial_parser import TrialParser
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.message_parser import ParsedSubmission
from node.reporting.inspection.store_reader import load_current_state

YAKUJO = str(Path(sys.executable).with_name("yakujo"))
INVESTOR = "YAKUJOTRIALFUNDS0017"
SIZES = ((5_000, 0, 50), (500_000, 0, 20_000), (0, 24_400, 50))  # imported, voted, funds
_MESSAGES, _VOTED_AT_ONCE = 500, 20_000
_REPORT = (
    "35=AS|49=A|56=B|34=1|52=20261120-07:00:00|755=B1|71=0|794=3|87=3|857=0|54=1|55=7203|53=100|6=50|15=JPY|"
    "453=1|448=EXAMJPJT|447=B|452=13|75=20261120|64=20261125|78=1|79=FUND7|80=100|154=5000|"
)


def measure(node: Path, port: str, imported: int, voted: int, funds: int) -> dict[str, float]:
    """Fill a new node, and return the cost of each step."""
    _run("init", node, "--port", port)
    costs, identity, signed = dict[str, float](), node / "institutions" / INVESTOR, node / "funds.json"
    (node / "funds.csv").write_text("account\n" + "".join(f"FUND{one}\n" for one in range(funds)))
    where = ("--network", node / "network.toml", "--number", 1, "--output", signed)
    _run("propose", "own-data", identity, node / "funds.csv", *where)
    add = ("propose", "master-data") if voted else ("securities", "import")
    with _running(node):
        _run("submit", signed, node, "--wait", 300)
        for first in range(0, voted, _VOTED_AT_ONCE):
            numbers = range(first, min(voted, first + _VOTED_AT_ONCE))
            _run(*add, _write_list(node, numbers, has_codes=False), node, "--wait", 300)
        if imported:
            costs["import"] = _run(*add, _write_list(node, range(imported), has_codes=True), node)
    with _running(node) as costs["start"]:
        costs["trades"] = _run("trades", node)
        costs["add one"] = _run(*add, _write_list(node, range(10**6, 10**6 + 1), has_codes=not voted), node)
    return costs | {"read 1,000 messages": _read_messages(node) * 1000 / _MESSAGES}


def _write_list(node: Path, numbers: range, *, has_codes: bool) -> Path:
    with (path := node / "list.csv").open("w") as file:
        file.write("isin,name,kind" + ",ticker,mic,currency,sector" * has_codes + "\n")
        for one in numbers:
            codes = f",T{one},XNYS,USD,Industry" * has_codes
            file.write(f"{isin.from_natid('US', str(one * 7919 % 10**9))},Issuer {one} Inc.,share{codes}\n")
    return path


def _run(*words: object) -> float:
    before = os.times()
    done = subprocess.run([YAKUJO, *map(str, words)], check=False, capture_output=True)
    assert done.returncode == 0, done
    after = os.times()
    return after.children_user + after.children_system - before.children_user - before.children_system


@contextmanager
def _running(node: Path) -> Iterator[float]:
    """Run the node, and yield the cost of its start."""
    log = node / "run.log"
    with log.open("w") as out, subprocess.Popen([YAKUJO, "run", node], stdout=out, stderr=out) as process:
        try:
            while "node runs" not in log.read_text():
                assert process.poll() is None, log.read_text()
                time.sleep(0.1)
            yield sum(psutil.Process(process.pid).cpu_times()[:2])
        finally:
            process.terminate()


@rare_collections()  # as in a node
def _read_messages(node: Path) -> float:
    settings = load_settings(node / "node.toml")
    state, own = load_current_state(settings), next(c for c in settings.clients if c.name == "broker-files")
    parser = TrialParser(build_client(own, state.now, settings.provider_bic), state, master_data=True)
    raw = f"8=FIX.4.4|9={len(_REPORT)}|{_REPORT}".replace("|", "\x01").encode()
    raw += b"10=%03d\x01" % (sum(raw) % 256)
    [first] = parser.items(raw)
    assert isinstance(first, ParsedSubmission), first
    before = time.process_time()
    for _ in range(_MESSAGES):
        list(parser.items(raw))
    return time.process_time() - before


if __name__ == "__main__":
    for size in SIZES:
        with tempfile.TemporaryDirectory() as folder:
            found = measure(Path(folder) / "node", (*sys.argv, "24222")[1], *size)
        title = "{:,} imported, {:,} voted, {:,} funds".format(*size)
        sys.stdout.write(f"{title}: {', '.join(f'{name} {cost:.2f}' for name, cost in found.items())}\n")
        sys.stdout.flush()
