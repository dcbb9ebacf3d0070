"""The built wheel holds our packages and their data, and nothing else."""

import hashlib
import os
import re
import shutil
import subprocess
import sys
import sysconfig
import tarfile
import tomllib
import zipfile
from email.parser import Parser
from pathlib import Path

import pytest
from scenes.nodes.running_node import free_ports

ROOT = Path(__file__).parent.parent.parent
VERSION = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["version"]
DATA = f"yakujo-{VERSION}.data/data/share/yakujo/"


@pytest.fixture(scope="module")
def wheel(tmp_path_factory: pytest.TempPathFactory) -> zipfile.ZipFile:
    """The wheel as hatchling builds it here, without a network."""
    folder = tmp_path_factory.mktemp("wheel")
    build = [sys.executable, "-m", "build", "--wheel", "--no-isolation", "--outdir", str(folder), str(ROOT)]
    done = subprocess.run(build, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    (path,) = folder.glob("*.whl")
    return zipfile.ZipFile(path)


def test_top_level_is_ours_alone(wheel: zipfile.ZipFile):
    """`adapters`, `canonical` and `node` are common names: nothing more is claimed in site-packages."""
    top = {name.split("/")[0] for name in wheel.namelist()}
    assert top == {
        "adapters",
        "canonical",
        "node",
        "yakujo",
        f"yakujo-{VERSION}.data",
        f"yakujo-{VERSION}.dist-info",
    }


@pytest.mark.parametrize("package", ["adapters", "canonical", "node", "yakujo"])
def test_packages_are_complete(wheel: zipfile.ZipFile, package: str):
    ours = {path.relative_to(ROOT).as_posix() for path in (ROOT / package).rglob("*") if path.is_file()}
    wanted = {name for name in ours if "__pycache__" not in name}
    assert {name for name in wheel.namelist() if name.startswith(f"{package}/")} == wanted
    is_offered = package in (
        "canonical",
        "yakujo",
    )  # programs may import these; the other two are Yakujo's own
    assert (f"{package}/py.typed" in wanted) == is_offered


@pytest.mark.parametrize("folder", ["client", "conf", "mappings"])
def test_data_is_shipped(wheel: zipfile.ZipFile, folder: str):
    """An operator finds client, conf and mappings under share/yakujo, as they stand in the checkout."""
    files = (path for path in (ROOT / folder).rglob("*.*") if path.is_file() and path.suffix != ".pyc")
    wanted = {path.relative_to(ROOT).as_posix() for path in files}
    prefix = f"{DATA}{folder}/"
    assert wanted
    assert {n.removeprefix(DATA) for n in wheel.namelist() if n.startswith(prefix)} == wanted


def test_metadata(wheel: zipfile.ZipFile):
    info = Parser().parsestr(wheel.read(f"yakujo-{VERSION}.dist-info/METADATA").decode())
    scripts = wheel.read(f"yakujo-{VERSION}.dist-info/entry_points.txt").decode()
    assert (info["Name"], info["License-Expression"]) == ("yakujo", "Apache-2.0")
    assert info["Requires-Python"] == "<3.15,>=3.11"
    assert "yakujo = node.__main__:main" in scripts


@pytest.mark.skipif(os.name != "posix", reason="the installer is a shell script")
def test_the_lines_of_the_docs_install_it(wheel: zipfile.ZipFile, tmp_path: Path):
    """In a clean prefix with the dependencies of this environment. `make try-installation` does all of it."""
    page = (ROOT / "docs" / "operators" / "run.md").read_text(encoding="utf-8")
    install, service, start = re.findall(r"^```sh\n(.*?)^```$", page, re.DOTALL | re.MULTILINE)[:3]
    archive(Path(wheel.filename or ""), tmp_path)
    sudo = tmp_path / "bin" / "sudo"
    sudo.parent.mkdir()
    sudo.write_text('#!/bin/sh\n[ "$1" != -u ] || shift 2\nexec "$@"\n')
    sudo.chmod(0o755)
    dictionaries = f"ln -s {sys.prefix}/share/quickfix /opt/yakujo/share\n"
    server = f"ln -s {sysconfig.get_path('scripts')}/nats-server /opt/yakujo/bin\n"
    settings = f"/opt/yakujo/bin/yakujo init /srv/yakujo --port {free_ports(3)}\n"
    check, _ = start.splitlines(keepends=True)  # systemd is not in a prefix
    unit_files = service.replace("yakujo node install", f"yakujo node install --root {tmp_path}")
    typed = f"{install}{dictionaries}{server}{unit_files}{settings}{check}"
    typed = re.sub(r"(?<![\w])/(opt|srv)/", rf"{tmp_path}/\1/", typed)
    path = f"{sudo.parent}{os.pathsep}{Path(sys.base_prefix) / 'bin'}{os.pathsep}{os.environ['PATH']}"
    done = subprocess.run(
        ["sh", "-eu"],
        input=typed,
        cwd=tmp_path,
        env={**os.environ, "PATH": path, "PYTHONPATH": sysconfig.get_path("purelib"), "PIP_NO_COMPILE": "1"},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    assert "error" not in done.stdout
    commit = subprocess.check_output(["git", "rev-parse", "HEAD"], cwd=ROOT, text=True)[:7]
    assert f"yakujo {VERSION} (commit {commit}" in done.stdout
    unit = (tmp_path / "etc" / "systemd" / "system" / "yakujo.service").read_text()
    assert f"ExecStart={tmp_path}/opt/yakujo/bin/yakujo run /srv/yakujo\n" in unit


@pytest.mark.parametrize("source", ["wheel", "git"])
def test_an_installation_translates_outside_the_checkout(wheel: zipfile.ZipFile, tmp_path: Path, source: str):
    """With the dependencies of this environment. The git URL installs the last commit."""
    environment = {**os.environ, "PYTHONPATH": sysconfig.get_path("purelib")}

    def run(*command: object) -> str:
        return subprocess.check_output([*map(str, command)], cwd=tmp_path, env=environment, text=True)

    run(sys.executable, "-m", "venv", "--without-pip", "env")
    package = wheel.filename if source == "wheel" else f"git+{ROOT.resolve().as_uri()}"
    options = ["--no-index", "--no-deps", "--no-build-isolation", "--no-compile", "--ignore-installed"]
    run("env/bin/python", "-m", "pip", "install", *options, package)
    (tmp_path / "env/share/quickfix").symlink_to(f"{sys.prefix}/share/quickfix")
    for name in ("confirmation.fix", "manager.csv"):
        shutil.copy(tmp_path / "env/share/yakujo/conf/samples/pair" / name, tmp_path)
    for command in (["env/bin/yakujo"], ["env/bin/python", "-m", "yakujo"]):
        assert ":19A::SETT//USD250110," in run(*command, "map", "try", "confirmation.fix", "--to", "mt")
    page = (ROOT / "docs/integrators/mappings.md").read_text(encoding="utf-8")
    [example] = re.findall(r"```python\n(.*?)```", page, re.DOTALL)
    printed = run("env/bin/python", "-c", f"{example}print(yakujo.__file__)")
    assert "differs ['commission of GROWTH" in printed
    assert str(tmp_path / "env") in printed


def archive(wheel: Path, folder: Path) -> None:
    """Build the archive of `make bundle`, with only our own wheel."""
    name = f"yakujo-{VERSION}-python{sys.version_info.major}{sys.version_info.minor}-any"
    (folder / "made" / name / "wheels").mkdir(parents=True)
    shutil.copy(wheel, folder / "made" / name / "wheels")
    shutil.copy(ROOT / "scripts" / "install_bundle", folder / "made" / name / "install")
    files = [path for path in (folder / "made" / name).rglob("*") if path.is_file()]
    sums = "".join(
        f"{hashlib.sha256(path.read_bytes()).hexdigest()}  ./{path.relative_to(folder / 'made' / name)}\n"
        for path in files
    )
    (folder / "made" / name / "SHA256SUMS").write_text(sums)
    with tarfile.open(folder / f"{name}.tar.gz", "w:gz") as packed:
        packed.add(folder / "made" / name, name)
