"""Check that a client's next draft names each trade as its active mapping does.

Under another name, a resent trade would be booked again, and its cancellation would leave it standing.
"""

import re
from collections.abc import Callable, Iterable
from typing import Final

from adapters.mapping.mapping import RAW
from node.consortium.setup.settings import ClientSettings, load_client_settings
from node.onboarding.mapping_tools.selection import load_client_mappings
from node.onboarding.mapping_tools.trial import MappingTrial, MappingTrialField, try_mappings
from node.onboarding.new_client.client_files import ClientFiles
from node.pipeline.tables.columns.meanings import ALLOCATION_ID, REFERENCE

_KEYS: Final = {"reference": REFERENCE, "allocation_id": rf"{ALLOCATION_ID}|\w+/[0-9]+/reference"}
"""The canonical places of each key in a trial. A trade is known by the first key that it has."""

TableTrial = Callable[[bytes, ClientSettings], MappingTrial]


def find_key_problems(files: ClientFiles, try_table: TableTrial) -> list[str]:
    """Read the samples with both mappings, and say how to make the draft keep the active one's key."""
    if files.redraft is None or files.redraft.settings.blotter is not None:
        return []
    old, new = (_read_samples(files, try_table, is_draft=one) for one in (False, True))
    if not old:
        return ["the active mapping reads no sample, so their keys cannot be compared: add an earlier file"]
    for key, places in _KEYS.items():
        before, after = _select(old, places), _select(new, places)
        if before.keys() & after.keys():
            return []
        if name := next(iter(before.values()), ""):
            return [f"the open trades are known by {name}: give its heading as --column {key}=HEADING"]
        if name := next(iter(after.values()), ""):
            return [
                f"the open trades were sent without {name}, and could double: give --column ignored={name}"
            ]
    return []


def _read_samples(files: ClientFiles, try_table: TableTrial, *, is_draft: bool) -> list[MappingTrialField]:
    path = files.draft if is_draft else files.active
    settings, mappings = load_client_settings(path), load_client_mappings(str(path), path.parent)
    is_table = any(one.mapping.table for one in mappings.values())
    samples = (one.read_bytes() for one in files.list_samples())
    trials = (try_table(raw, settings) if is_table else try_mappings(raw, mappings) for raw in samples)
    return [field for trial in trials for one in trial.messages if one.reference for field in one.fields]


def _select(fields: Iterable[MappingTrialField], places: str) -> dict[str, str]:
    """Return the client's name of each field that is read into some places, by its text."""
    stated = (one for one in fields if one.text and one.native != RAW)
    return {one.text: one.native for one in stated if re.fullmatch(places, one.canonical)}
