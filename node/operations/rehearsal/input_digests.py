"""Digest the files that a firm's rehearsal reads, so that the activation can tell an outdated report."""

import hashlib
from collections.abc import Collection, Iterable, Iterator
from contextlib import suppress
from pathlib import Path

from adapters.errors import YakujoError
from canonical.encoding import canonical_bytes
from node.consortium.setup.settings import load_client_settings
from node.onboarding.new_client.client_files import DRAFTS_FOLDER, ClientFiles
from node.operations.enrolment.request import read_request
from node.operations.enrolment.tolerance_list import locate_tolerances
from node.operations.rehearsal.tariff_files import list_tariff_files


def digest_inputs(folder: Path, lei: str, counterparties: Collection[str]) -> dict[str, str]:
    """Return by name a digest of a firm's tariffs, and of both sides' drafts and tolerances."""
    found = dict[str, str]()
    for path in sorted((folder / DRAFTS_FOLDER).glob("*.toml")):
        with suppress(YakujoError):  # a draft with errors takes no part
            firms = {one.institution for one in load_client_settings(path).list_per_firm()}
            if firms & {lei, *counterparties}:
                found[path.stem] = _digest(_read_draft(ClientFiles(folder, path.stem)))
    found["a tariff"] = _digest(one.read_bytes() for one in list_tariff_files(folder, lei))
    for firm in (one for one in (lei, *counterparties) if locate_tolerances(folder, one).exists()):
        found[f"the tolerances of {firm}"] = _digest([locate_tolerances(folder, firm).read_bytes()])
    return found


def _read_draft(files: ClientFiles) -> Iterator[bytes]:
    paths = (files.draft, *files.list_samples(), *sorted(files.mappings.glob("*.toml")))
    yield from (one.read_bytes() for one in paths if one.exists())
    # The request's terms are a result of the rehearsal. Its funds and SSIs are inputs.
    for proposal in read_request(files.request)[0].proposals if files.request.exists() else ():
        yield from map(canonical_bytes, (*proposal.details, *(proposal.funds or ())))


def _digest(contents: Iterable[bytes]) -> str:
    return hashlib.sha256(b"".join(hashlib.sha256(one).digest() for one in contents)).hexdigest()
