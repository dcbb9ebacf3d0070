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

from canonical.identifiers import FundAccount
from node.consortium.setup.settings import load_settings
from node.core.base.garbage_collection import rare_collections
from node.core.ledger.entry import Entry
from node.onboarding.fix_tools.trial_parser import TrialParser
from node.operations.governance.act_submission import submit_entries
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.message_parser import ParsedSubmission
from node.pipeline.funds.records import Fund, FundChange
from node.pipeline.ssis.ssi import DETAILS_MAX, SsiDecision, SsiProposal, build_ssi_entry
from node.reporting.inspection.store_reader import load_current_state

YAKUJO = str(Path(sys.executable).with_name("yakujo"))
INVESTOR = "YAKUJOTRIALFUNDS0017"
SIZES = ((5_000, 0, 50, 0), (500_000, 0, 20_000, 0), (500_000, 0, 50, 20_000), (0, 24_400, 50, 0))
"""Imported and voted securities, public and private funds."""
_MESSAGES, _VOTED_AT_ONCE, _RUNS = 500, 20_000, 3
_REPORT = (
    "35=AS|49=A|56=B|34=1|52=20261120-07:00:00|755=B1|71=0|794=3|87=3|857=0|54=1|55=7203|53=100|6=50|15=JPY|"
    "453=1|448=EXAMJPJT|447=B|452=13|75=20261120|64=20261125|78=1|79={fund}|80=100|154=5000|"
)


def measure(node: Path, port: str, size: tuple[int, int, int, int]) -> dict[str, float]:
    """Fill a new node, and return the lowest cost of each step."""
    imported, voted, funds, private = size
    _run("init", node, "--port", port)
    costs, identity, signed = dict[str, float](), node / "institutions" / INVESTOR, node / "funds.json"
    (node / "funds.csv").write_text("account\n" + "".join(f"FUND{one}\n" for one in range(funds)))
    where = ("--network", node / "network.toml", "--number", 1, "--output", signed)
    _run("propose", "own-data", identity, node / "funds.csv", *where)
    add = ("propose", "master-data") if voted else ("data", "securities", "import")
    with _running(node):
        _run("firm", "submit", signed, node, "--wait", 300)
        if private:
            _approve_funds(node, identity, private)
        for first in range(0, voted, _VOTED_AT_ONCE):
            numbers = range(first, min(voted, first + _VOTED_AT_ONCE))
            _run(*add, _write_list(node, numbers, has_codes=False), node, "--wait", 300)
        if imported:
            costs["import"] = _run(*add, _write_list(node, range(imported), has_codes=True), node)
    for new in range(10**6, 10**6 + _RUNS):
        with _running(node) as start:
            run = {"start": start, "trades": _run("trade", "list", node)}
            run["add one"] = _run(*add, _write_list(node, range(new, new + 1), has_codes=not voted), node)
        run["read 1,000 messages"] = _read_messages(node, "OWN7" if private else "FUND7") * 1000 / _MESSAGES
        costs |= {name: min(cost, costs.get(name, cost)) for name, cost in run.items()}
    return costs


def _approve_funds(node: Path, identity: Path, count: int) -> None:
    """Publish private funds as the investor's staff would, but many in each change."""
    _run("propose", "fund-management", identity, "--network", node, "--output", node / "grant.json")
    _run("firm", "submit", node / "grant.json", node)
    settings = load_settings(node / "node.toml")
    state, entries = load_current_state(settings), list[Entry]()
    for first in range(0, count, DETAILS_MAX):
        codes = (FundAccount(code=f"OWN{one}") for one in range(first, min(count, first + DETAILS_MAX)))
        funds = tuple(FundChange(fund=Fund(investor=INVESTOR, account=one)) for one in codes)
        proposal = SsiProposal(person="a", full_name="A", at=0, details=(), funds=funds)
        entry = build_ssi_entry(state, INVESTOR, proposal)
        about = entry.document_id.hex()
        approval = SsiDecision(person="b", full_name="B", at=0, about=about, approves=True, number=first + 10)
        entries += (entry, build_ssi_entry(state, INVESTOR, approval))
    assert submit_entries(settings, entries, 300)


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
def _read_messages(node: Path, fund: str) -> float:
    settings = load_settings(node / "node.toml")
    state, own = load_current_state(settings), next(c for c in settings.clients if c.name == "broker-files")
    parser = TrialParser(build_client(own, state.now, settings.provider_bic), state, master_data=True)
    body = _REPORT.format(fund=fund)
    raw = f"8=FIX.4.4|9={len(body)}|{body}".replace("|", "\x01").encode()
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
            found = measure(Path(folder) / "node", (*sys.argv, "24222")[1], size)
        title = "{:,} imported, {:,} voted, {:,} public and {:,} private funds".format(*size)
        sys.stdout.write(f"{title}: {', '.join(f'{name} {cost:.2f}' for name, cost in found.items())}\n")
        sys.stdout.flush()
