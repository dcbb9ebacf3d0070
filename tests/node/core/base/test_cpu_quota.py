"""The node starts no more processes than its control group's CPU quota can feed."""

from pathlib import Path

import pytest

from node.consortium.setup import settings
from node.core.base.cpu_quota import cpu_quota

V1, V2 = "cgroup cgroup rw,cpu,cpuacct", "cgroup2 cgroup2 rw,nsdelegate"
UNIT = "system.slice/yakujo.service"


def version_1(quota: int) -> dict[str, str]:
    return {"cpu.cfs_quota_us": str(quota), "cpu.cfs_period_us": "100000"}


@pytest.mark.parametrize(
    ("groups", "root", "system", "files", "expected"),
    [
        (f"0::/{UNIT}", "/", V2, {f"{UNIT}/cpu.max": "150000 100000"}, 2),
        (f"0::/{UNIT}", "/", V2, {f"{UNIT}/cpu.max": "max 100000"}, None),
        (
            f"0::/{UNIT}",
            "/",
            V2,
            {f"{UNIT}/cpu.max": "400000 100000", "system.slice/cpu.max": "5000 10000"},
            1,
        ),
        ("0::/", "/", V2, {"cpu.max": "300000 100000"}, 3),  # a container with its own namespace
        ("0::/../other", "/", V2, {"cpu.max": "300000 100000"}, None),
        ("4:cpu,cpuacct:/docker/a1\n3:cpuset:/\n0::/", "/docker/a1", V1, version_1(200_000), 2),
        ("4:cpu,cpuacct:/", "/", V1, version_1(-1), None),
        ("0::/", "/", V2, {"cpu.max": ""}, None),
    ],
)
def test_the_tightest_quota_counts(
    tmp_path: Path, *, groups: str, root: str, system: str, files: dict[str, str], expected: int | None
):
    (tmp_path / "cgroup").write_text(f"{groups}\n")
    mounts = f"22 1 8:1 / / rw - ext4 /dev/sda1 rw\n35 22 0:30 {root} {tmp_path}/fs rw shared:9 - {system}\n"
    (tmp_path / "mountinfo").write_text(mounts)
    for name, text in files.items():
        file = tmp_path / "fs" / name
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(f"{text}\n")
    assert cpu_quota(tmp_path) == expected


def test_a_system_without_control_groups_has_no_quota(tmp_path: Path):
    assert cpu_quota(tmp_path) is None


@pytest.mark.parametrize(("quota", "expected"), [(None, 16), (2, 2), (64, 16)])
def test_a_quota_limits_the_processors(monkeypatch: pytest.MonkeyPatch, quota: int | None, expected: int):
    monkeypatch.setattr("os.sched_getaffinity", lambda _: set(range(16)), raising=False)
    monkeypatch.setattr(settings, "cpu_quota", lambda: quota)
    assert settings.count_processors() == expected
