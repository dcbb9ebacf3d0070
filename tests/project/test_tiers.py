"""The lists of tiers.py are current, and only browsers, drills and outside peers wait for a near change."""

from pathlib import Path

import pytest
from scenes.tooling.tiers import NEAR_ONLY_TESTS, REAL_DATE, ROTATING_DRILLS, choose_kind, matches

TESTS = Path(__file__).parents[1]
FILES = sorted(str(path.relative_to(TESTS)) for path in TESTS.rglob("test_*.py"))


def test_every_pattern_names_a_test():
    for patterns in (*NEAR_ONLY_TESTS.values(), *REAL_DATE.values(), ROTATING_DRILLS):
        for pattern in patterns:
            place, _, test = pattern.partition("::")
            found = [file for file in FILES if matches(file, place)]
            assert found, pattern
            assert test.rstrip("*") in (TESTS / found[0]).read_text(), pattern


@pytest.mark.parametrize(
    ("file", "markers", "kind"),
    [
        ("canonical/test_unlisted.py", "", "quick"),
        ("canonical/test_unlisted.py", "scene smoke", "quick"),
        ("canonical/test_unlisted.py", "heavy", "long"),
        ("whole/test_unlisted.py", "process", "long"),
        ("whole/test_firm_move.py", "process", "long"),
        ("whole/test_firm_move_fix.py", "process", "long"),
        ("whole/test_standby_hosts.py", "process", "long"),
        ("whole/test_host_loss.py", "process", "long"),
        ("whole/test_rolling_upgrade.py", "process", "long"),
        ("whole/test_drill_upgrade.py", "process", "long"),
        ("whole/test_drill_failover.py", "process", "long"),
        ("whole/test_drill_kills.py", "process", "near_only"),
        ("adapters/links/test_amqp_link.py", "process", "near_only"),
        ("node/web/page/test_unlisted.py", "scene browser smoke", "near_only"),
        ("whole/test_unlisted.py", "process release", "release"),
        ("style/test_tidy.py", "smoke", "style"),
    ],
)
def test_kind(file, markers, kind):
    assert choose_kind(f"{file}::test[a/test_fix_many.py]", set(markers.split())) == kind
