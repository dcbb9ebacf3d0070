"""`yakujo --version` tells releases and commits apart, and the manual's table of releases is true."""

import re
import sqlite3
import subprocess
import tarfile
import tomllib
from contextlib import closing
from pathlib import Path

import pytest

from node.core.base.version import ROOT, describe_version
from node.core.store.migrations import SCHEMA_VERSION

PROJECT = '[project]\nname = "yakujo"\nversion = "9.8.7"\n'
RELEASES = (ROOT / "docs" / "operators" / "upgrade.md").read_text(encoding="utf-8")
NEWEST, *EARLIER = re.findall(r"^\| (\d+\.\d+\.\d+) \| ([^|]+) \| (\d+) \|", RELEASES, re.MULTILINE)


def git(folder: Path, *arguments: str) -> str:
    command = ["git", "-c", "user.name=A", "-c", "user.email=a@example.org", "-c", "commit.gpgsign=false"]
    return subprocess.check_output([*command, *arguments], cwd=folder, text=True)


@pytest.fixture
def checkout(tmp_path: Path) -> Path:
    (tmp_path / "pyproject.toml").write_text(PROJECT)
    git(tmp_path, "init", "--quiet")
    git(tmp_path, "add", ".")
    git(tmp_path, "commit", "--quiet", "--message", "First")
    return tmp_path


def test_a_checkout_names_its_commit_and_local_changes(checkout: Path):
    commit = git(checkout, "rev-parse", "HEAD")[:7]
    assert describe_version(checkout) == f"yakujo 9.8.7 (commit {commit})"
    (checkout / "pyproject.toml").write_text(PROJECT + "\n")
    assert describe_version(checkout) == f"yakujo 9.8.7 (commit {commit} with local changes)"


def test_sources_inside_another_repository_do_not_take_its_commit(checkout: Path):
    (checkout / "copy").mkdir()
    (checkout / "copy" / "pyproject.toml").write_text(PROJECT)
    assert describe_version(checkout / "copy") == "yakujo 9.8.7 (commit unknown)"


def test_without_git_the_commit_is_unknown(checkout: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setenv("PATH", str(checkout))
    assert describe_version(checkout) == "yakujo 9.8.7 (commit unknown)"


def test_table_and_changelog_begin_with_this_release():
    version = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["version"]
    assert (NEWEST[0], int(NEWEST[2])) == (version, SCHEMA_VERSION)
    sections = re.findall(r"^## (\S+)", (ROOT / "CHANGELOG.md").read_text(encoding="utf-8"), re.MULTILINE)
    assert sections == [row[0] for row in (NEWEST, *EARLIER)]


@pytest.mark.parametrize(("commit", "store"), [row[1:] for row in EARLIER])
def test_the_table_has_the_store_version_that_a_release_wrote(commit: str, store: str, tmp_path: Path):
    with tarfile.open(ROOT / "tests" / "released" / commit.strip("`") / "node.tar.xz") as node:
        [name] = [name for name in node.getnames() if name.endswith("/yakujo.db")]
        (tmp_path / "store").write_bytes(node.extractfile(name).read())
    with closing(sqlite3.connect(tmp_path / "store")) as connection:
        assert connection.execute("PRAGMA user_version").fetchone() == (int(store),)
