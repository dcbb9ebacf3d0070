"""Describe the installed Python distributions of a folder as a CycloneDX bill of materials."""

import hashlib
import re
from importlib.metadata import Distribution, distributions
from pathlib import Path
from typing import Any
from urllib.parse import quote


def build_bill(libraries: Path, wheels: Path) -> dict[str, Any]:
    """List the distributions in `libraries`, with the digests of the wheels that they came from."""
    files = {_normalize(path.name.partition("-")[0]): path for path in wheels.glob("*.whl")}
    found = {_normalize(one.name): one for one in distributions(path=[str(libraries)])}
    components = {name: _describe(name, found[name], files.get(name)) for name in sorted(found)}
    product = components.pop("yakujo") | {"type": "application"}
    return {
        "bomFormat": "CycloneDX",
        "specVersion": "1.5",
        "version": 1,
        "metadata": {"component": product},
        "components": list(components.values()),
    }


def _describe(name: str, installed: Distribution, wheel: Path | None) -> dict[str, Any]:
    purl = f"pkg:pypi/{name}@{quote(installed.version)}"
    found: dict[str, Any] = {"type": "library", "bom-ref": purl, "name": name, "purl": purl}
    found["version"] = installed.version
    if wheel is not None:
        found["hashes"] = [{"alg": "SHA-256", "content": hashlib.sha256(wheel.read_bytes()).hexdigest()}]
    read = installed.metadata.get_all
    names = [one.rpartition(" :: ")[2] for one in read("Classifier") or () if one.startswith("License ::")]
    if expressions := read("License-Expression"):
        found["licenses"] = [{"expression": expressions[0]}]
    elif names := names or [one.strip().partition("\n")[0] for one in read("License") or ()]:
        found["licenses"] = [{"license": {"name": one}} for one in names]
    return found


def _normalize(name: str) -> str:
    return re.sub(r"[-_.]+", "-", name).lower()
