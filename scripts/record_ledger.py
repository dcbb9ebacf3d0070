"""Regenerate tests/golden/ledger: a simulated market's entries, and each matching version's decisions.

Use it only for a version that no network runs yet: the files of all others must never change.
"""

import sys
from pathlib import Path

ROOT = Path(__file__).parent.parent
FOLDER = ROOT / "tests" / "golden" / "ledger"
sys.path[:0] = [str(ROOT), str(ROOT / "tests" / "canonical"), str(ROOT / "tests" / "scenes"), str(FOLDER)]

from replay import ENTRIES, decisions  # noqa: E402 - after the paths
from test_contract_simulation import market  # noqa: E402 - after the paths

from canonical.contracts import CONTRACTS  # noqa: E402 - after the paths
from canonical.encoding import canonical_bytes  # noqa: E402 - after the paths
from node.pipeline.contracts.identity import RELEASED  # noqa: E402 - after the paths

ENTRIES.write_bytes(b"".join(canonical_bytes(entry) + b"\n" for entry in market(7)))
for name in CONTRACTS.keys() - RELEASED.keys():
    (FOLDER / f"{name.replace('/', '-')}.txt").write_text("\n".join(decisions(name)) + "\n")
