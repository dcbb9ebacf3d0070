"""The contents of the Debian package, built from a tiny bundle. `make try-deb` installs the real one."""

import hashlib
import json
import os
import shutil
import subprocess
import sys
import sysconfig
import zipfile
from pathlib import Path

import pytest
from scenes.manual.manual_shell import ROOT


def test_the_package_has_the_program_its_units_and_its_bill(tmp_path: Path):
    probe = ["/usr/bin/python3", "-c", "import ensurepip"]
    if not (shutil.which("dpkg-deb") and shutil.which(probe[0])) or subprocess.call(probe):
        pytest.skip("needs Debian with python3-venv")
    python = Path(probe[0]).resolve().name
    bundle = tmp_path / f"yakujo-9.8.7-{python.replace('.', '')}-linux"
    write_wheel(bundle, "yakujo")
    library = write_wheel(bundle, "some_library")
    shutil.copy(ROOT / "scripts" / "install_bundle", bundle / "install")
    server = Path(shutil.copy(Path(sysconfig.get_path("scripts"), "nats-server"), bundle))
    (bundle / "SHA256SUMS").write_bytes(subprocess.check_output(["sha256sum", "install"], cwd=bundle))
    archive = shutil.make_archive(str(bundle), "gztar", tmp_path, bundle.name)
    subprocess.run([sys.executable, ROOT / "scripts" / "debian_package.py", archive, "2"], check=True)
    [package], tree = tmp_path.glob("yakujo_9.8.7-2_*.deb"), tmp_path / "unpacked"
    subprocess.run(["dpkg-deb", "--raw-extract", package, tree], check=True)

    program = (tree / "opt/yakujo/bin/yakujo").read_text()
    assert "/opt/yakujo/bin/python" in program
    assert str(tmp_path) not in program
    assert f"Depends: {python}, systemd" in (tree / "DEBIAN/control").read_text()
    assert (tree / "usr/lib/systemd/system/yakujo.service").is_file()
    assert not (tree / "srv").exists()  # dpkg removes only what the package has
    bill = json.loads((tree / "usr/share/doc/yakujo/bom.cdx.json").read_text())
    [listed] = [one for one in bill["components"] if one["purl"] == "pkg:pypi/some-library@9.8.7"]
    assert listed["hashes"][0]["content"] == hashlib.sha256(library.read_bytes()).hexdigest()
    assert listed["licenses"] == [{"license": {"name": "MIT"}}]
    [listed] = [one for one in bill["components"] if one["name"] == "github.com/nats-io/nats-server/v2"]
    assert listed["hashes"][0]["content"] == hashlib.sha256(server.read_bytes()).hexdigest()
    assert subprocess.call([tree / "opt/yakujo/bin/nats-server", "--version"]) == 0


def test_the_package_does_not_overwrite_an_installed_archive(tmp_path: Path):
    script, environment = ROOT / "scripts/debian/preinst", {**os.environ, "DPKG_ROOT": str(tmp_path)}
    assert subprocess.call([script, "install"], env=environment) == 0
    (tmp_path / "opt/yakujo").mkdir(parents=True)
    (tmp_path / "opt/yakujo/pyvenv.cfg").touch()
    assert subprocess.call([script, "install"], env=environment) == 1
    assert subprocess.call([script, "upgrade"], env=environment) == 0


def write_wheel(bundle: Path, name: str) -> Path:
    path, about = bundle / "wheels" / f"{name}-9.8.7-py3-none-any.whl", f"{name}-9.8.7.dist-info"
    path.parent.mkdir(parents=True, exist_ok=True)
    with zipfile.ZipFile(path, "w") as wheel:
        wheel.writestr(f"{name}.py", "def main(): pass\n")
        wheel.writestr(
            f"{about}/METADATA", f"Metadata-Version: 2.1\nName: {name}\nVersion: 9.8.7\nLicense: MIT\n"
        )
        wheel.writestr(f"{about}/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n")
        wheel.writestr(f"{about}/entry_points.txt", f"[console_scripts]\n{name} = {name}:main\n")
        wheel.writestr(f"{about}/RECORD", "")
    return path
