"""Code that serves only the previous release names the release that deletes it."""

import re
from pathlib import Path

import pytest

from node.core.base.version import PREVIOUS_RELEASE, is_earlier, read_release
from node.pipeline.publishing.capabilities import CAPABILITIES

ROOT = Path(__file__).parents[2]
PUBLISHING = "node/pipeline/publishing"
# File, a text in it, and the first release that must no longer have that text.
EXPIRING = (
    ("node/core/base/version.py", 'PREVIOUS_RELEASE = "0.10.0"', "0.12.0"),
    ("canonical/contracts/__init__.py", 'OLDEST_FOR_NEW_MESSAGES = "matching/8"', "0.12.0"),
    (f"{PUBLISHING}/capabilities.py", '"answer-packs", "clearances"', "0.12.0"),
    (f"{PUBLISHING}/capabilities.py", '"doubts"', "0.12.0"),
    (f"{PUBLISHING}/capabilities.py", '"guest-handover"', "0.12.0"),
    (f"{PUBLISHING}/capabilities.py", '"continuing-terms"', "0.12.0"),
    (f"{PUBLISHING}/capabilities.py", '"desk-grants"', "0.12.0"),
    (f"{PUBLISHING}/capabilities.py", '"allegements"', "0.12.0"),
    ("node/pipeline/settlement/status/allegements.py", "def share_allegements", "0.12.0"),
    ("node/core/store/reversal.py", "'suspended/*'", "0.12.0"),
    ("node/operations/upgrade/rollback.py", "It would publish a waiting withdrawal", "0.12.0"),
    ("node/pipeline/settlement/records/answered_conflicts.py", "def find_summary_position", "0.12.0"),
    ("node/daemon/trial_checks.py", "def describe_new_defaults", "0.12.0"),
    ("node/daemon/host_monitor.py", "alarm_standby_outdated", "0.12.0"),
    ("node/pipeline/settlement/dispatch/dispatch.py", "a provider on release 0.8.0", "0.12.0"),
)
# These name the previous release only for what it has stored, which opens in every later release.
STORED_DATA = {
    "canonical/journal/acceptance.py",
    "node/core/store/file.py",
    "node/pipeline/settlement/records/dispatch_record.py",
}


@pytest.mark.parametrize(("path", "text", "release"), EXPIRING)
def test_code_for_the_previous_release_is_deleted_in_time(path: str, text: str, release: str):
    assert text in (ROOT / path).read_text(encoding="utf-8"), "it is gone: delete its row"
    assert is_earlier(read_release(), release), f"{release} is reached: delete this code, and its row"


def test_each_capability_has_a_row():
    listed = " ".join(text for path, text, _ in EXPIRING if path == f"{PUBLISHING}/capabilities.py")
    assert [one.name for one in CAPABILITIES if f'"{one.name}"' not in listed] == []


def test_each_file_that_names_the_previous_release_has_a_row():
    named = re.compile(rf"(?<!before ){re.escape(PREVIOUS_RELEASE)}")
    files = (path for name in ("adapters", "canonical", "node") for path in (ROOT / name).rglob("*.py"))
    found = {str(path.relative_to(ROOT)) for path in files if named.search(path.read_text(encoding="utf-8"))}
    assert found - {path for path, *_ in EXPIRING} == STORED_DATA
