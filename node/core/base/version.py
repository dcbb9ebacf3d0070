"""The version and commit of this installation, as `yakujo --version` prints them.

The build imports this module too, so it uses the standard library alone.
"""

import re
import subprocess
import tomllib
from functools import cache
from importlib.metadata import Distribution, distribution, distributions
from pathlib import Path

import node

ROOT = Path(node.__file__).resolve().parent.parent
COMMIT_FILE = "commit"  # in a wheel's extra metadata
GIT_SECONDS_MAX = 10
PREVIOUS_RELEASE = "0.10.0"  # the only one that a member runs beside, and goes back to
PREVIOUS_MATCHING = "matching/9"  # the newest version that it has
UNNUMBERED = "0.9.0 or earlier"  # the releases that tell other hosts no number


@cache
def read_release() -> str:
    """Return this release's three numbers, such as "0.4.0", by which hosts compare their releases."""
    version = _read_source_version(ROOT) or _find_distribution(ROOT).version
    return ".".join(re.findall(r"\d+", version)[:3])


def is_earlier(release: str | None, than: str) -> bool:
    """Return whether a release precedes another. None: one that was too early to state its number."""
    return release is None or [*map(int, release.split("."))] < [*map(int, than.split("."))]


def describe_version(root: Path = ROOT) -> str:
    """Return a line such as "yakujo 0.4.0 (commit 1a2b3c4)". root: the folder that holds the packages."""
    version = _read_source_version(root)  # the metadata of an editable install can be out of date
    if version is None:
        installed = _find_distribution(root)
        version, commit = installed.version, installed.read_text(f"extra_metadata/{COMMIT_FILE}")
    else:
        commit = find_commit(root)
    return f"yakujo {version} (commit {commit or 'unknown'})"


def _find_distribution(root: Path) -> Distribution:
    beside_the_code = distributions(name="yakujo", path=[str(root)])
    return next(iter(beside_the_code), None) or distribution("yakujo")


def _read_source_version(root: Path) -> str | None:
    """Return the version in pyproject.toml; None if `root` is not Yakujo's source tree."""
    file = root / "pyproject.toml"
    project = tomllib.loads(file.read_text(encoding="utf-8")).get("project", {}) if file.is_file() else {}
    return str(project["version"]) if project.get("name") == "yakujo" else None


def find_commit(root: Path) -> str | None:
    """Return a checkout's commit, marked if tracked files have changed; None if git cannot tell."""
    if not (root / ".git").exists():  # git would report an enclosing repository
        return None
    try:
        commit = _run_git(root, "rev-parse", "--short=7", "HEAD")
        changes = _run_git(root, "status", "--porcelain", "--untracked-files=no")
    except (OSError, subprocess.SubprocessError):
        return None
    return f"{commit} with local changes" if changes else commit


def _run_git(root: Path, *arguments: str) -> str:
    command = ["git", "--no-optional-locks", "-C", str(root), *arguments]
    return subprocess.run(
        command, capture_output=True, text=True, check=True, timeout=GIT_SECONDS_MAX
    ).stdout.strip()
