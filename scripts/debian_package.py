"""Build a Debian package from an archive of `make bundle`.

    scripts/debian_package.py ARCHIVE [REVISION]

The package is written beside the archive. It is for the Debian release and architecture that build it.
"""

import json
import os
import platform
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from bill_of_materials import build_bill

ROOT = Path(__file__).resolve().parent.parent
PROGRAM, DOCUMENTS = "opt/yakujo", "usr/share/doc/yakujo"
PLACES = {
    ".container": f"{DOCUMENTS}/yakujo.container",
    ".sysusers": "usr/lib/sysusers.d/yakujo.conf",
    ".tmpfiles": "usr/lib/tmpfiles.d/yakujo.conf",
}
CONTROL = """\
Package: yakujo
Version: {version}
Architecture: {architecture}
Maintainer: {maintainer}
Installed-Size: {kibibytes}
Depends: {depends}
Suggests: gnupg
Section: net
Priority: optional
Description: trade confirmation between brokers and institutional investors
 A node matches trades over a shared, encrypted ledger and instructs custodians.
"""


def build_package(archive: Path, revision: str = "1") -> Path:
    """Install the archive into a temporary tree, and pack that with the units and the bill of materials."""
    named = re.fullmatch(r"(yakujo-([^-]+)-python(\d)(\d+)-.+)\.tar\.gz", archive.name)
    if named is None:
        sys.exit(f"{archive} is not an archive of `make bundle`")
    version, python = f"{named[2]}-{revision}", f"python{named[3]}.{named[4]}"
    if shutil.which("dpkg-deb") is None or not Path("/usr/bin", python).exists():
        sys.exit(f"This needs Debian with /usr/bin/{python}: build with `make deb PYTHON=/usr/bin/python3`")
    architecture = _run("dpkg", "--print-architecture").strip()
    package = archive.with_name(f"yakujo_{version}_{architecture}.deb")
    with tempfile.TemporaryDirectory(dir=archive.parent) as temporary:
        work = Path(temporary).resolve()
        bundle, tree = work / named[1], work / "tree"
        _run("tar", "-xzf", archive, "-C", work)
        _install(bundle, tree, python)
        package.with_suffix(".cdx.json").write_text(json.dumps(build_bill(bundle), indent=2) + "\n")
        _copy(package.with_suffix(".cdx.json"), tree / DOCUMENTS / "bom.cdx.json")
        _add_system_files(tree)
        control = CONTROL.format(
            version=version,
            architecture=architecture,
            maintainer=os.environ.get("DEB_MAINTAINER", "Yakujo <root@localhost>"),
            kibibytes=sum(path.lstat().st_size for path in tree.rglob("*")) // 1024,
            depends=", ".join([python, "systemd", "tzdata", *_list_system_libraries(tree)]),
        )
        (tree / "DEBIAN" / "control").write_text(control)
        _run("dpkg-deb", "--root-owner-group", "-Zgzip", "--build", tree, package)
    return package


def _install(bundle: Path, tree: Path, python: str) -> None:
    """Run the archive's installer, and take the temporary folder out of the paths that it writes."""
    program = tree / PROGRAM
    _run("env", f"PYTHON=/usr/bin/{python}", bundle / "install", program)
    if (program / "bin" / "python").resolve() != Path("/usr/bin", python):
        sys.exit(f"/usr/bin/{python} lacks venv: apt-get install python3-venv")
    for path in (program / "pyvenv.cfg", *(program / "bin").iterdir()):
        if path.is_file() and not path.is_symlink():
            path.write_bytes(path.read_bytes().replace(bytes(tree), b""))
    for cache in list(program.rglob("__pycache__")):
        shutil.rmtree(cache)


def _add_system_files(tree: Path) -> None:
    for path in (ROOT / "systemd").iterdir():
        _copy(path, tree / PLACES.get(path.suffix, f"usr/lib/systemd/system/{path.name}"))
    for path in (ROOT / "scripts" / "debian").iterdir():
        _copy(path, tree / "DEBIAN" / path.name, 0o755)
    _copy(ROOT / "LICENSE", tree / DOCUMENTS / "copyright")
    (tree / "usr" / "bin").mkdir()
    (tree / "usr" / "bin" / "yakujo").symlink_to(f"/{PROGRAM}/bin/yakujo")


def _list_system_libraries(tree: Path) -> list[str]:
    """List the Debian packages of the shared libraries that the compiled modules load."""
    linked = "".join(_run("ldd", path) for path in tree.rglob("*.so"))
    paths = {Path(one).resolve() for one in re.findall(r"=> (/.+) \(0x", linked)}
    patterns = [f"*/{one.parent.name}/{one.name}" for one in paths if not one.is_relative_to(tree)]
    owners = _run("dpkg-query", "--search", *patterns) if patterns else ""
    names = set(re.findall(r"^([a-z0-9.+-]+)[:,]", owners, re.MULTILINE)) - {"libc6"}
    return [f"libc6 (>= {platform.libc_ver()[1]})", *sorted(names)]


def _copy(source: Path, target: Path, mode: int = 0o644) -> None:
    target.parent.mkdir(parents=True, exist_ok=True)
    shutil.copyfile(source, target)
    target.chmod(mode)


def _run(*command: str | Path) -> str:
    return subprocess.check_output(command, text=True)


if __name__ == "__main__":
    os.umask(0o022)  # the service's user must be able to read the program
    print(build_package(Path(sys.argv[1]), *sys.argv[2:]))
