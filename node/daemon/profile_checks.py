"""Tells `yakujo check` whose instructions a settlement profile can hold, and how to waive that.

The SSIs are read as they are stored, so the check also works before an upgraded node has started.
"""

import sqlite3
from collections.abc import Iterator, Sequence
from contextlib import closing
from datetime import date
from typing import Final

from adapters.mapping.standards.settlement_parties import PARTY_READERS
from canonical.settlement.standing_details import StandingDetail, in_words
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.profiles import Need, find_profile
from node.consortium.setup.settings import ClientSettings, NodeSettings
from node.core.store.file import connect_for_reading
from node.core.store.migrations import FIRST_VERSION
from node.core.store.store import STORE_FILE, fetch_all
from node.pipeline.replica.assembly import business_date
from node.pipeline.settlement.details.ssi_gaps import select_current
from node.pipeline.ssis.ssi import list_ssis

_EXAMPLES_MAX: Final = 3


def describe_needs(settings: NodeSettings, state: NetworkState) -> Iterator[tuple[bool, str]]:
    """Yield the findings, each with whether it is a warning. Only an incomplete SSI is one."""
    if not (path := settings.data_folder / STORE_FILE).exists():
        return
    with closing(connect_for_reading(path, FIRST_VERSION)) as connection:
        ssis = _load_ssis(connection, business_date(state.now))
    for lei in sorted(ssis.keys() & state.now.by_lei.keys()):
        firm = state.now.by_lei[lei]
        yield from ((True, text) for text in _describe_ssis(firm.name, firm.bic, ssis[lei]))
    for client in settings.clients:
        if client.instructions and client.format.kind in PARTY_READERS:  # the standards
            own = ssis.get(client.institution, ())
            yield from ((False, text) for text in _describe_custodian(client, own))


def _load_ssis(connection: sqlite3.Connection, today: date) -> dict[str, list[StandingDetail]]:
    """Return each firm's current SSIs that name a place; none from a store that is older than SSIs."""
    if not fetch_all(connection, "SELECT 1 FROM sqlite_master WHERE name = 'standing_detail'"):
        return {}
    return {
        lei: [one for one in select_current(list_ssis(connection, lei), today) if one.place]
        for (lei,) in fetch_all(connection, "SELECT DISTINCT institution FROM standing_detail")
    }


def _describe_ssis(name: str, bic: str | None, ssis: Sequence[StandingDetail]) -> Iterator[str]:
    """Name a firm's SSIs for which its counterparties' instructions are held, by place and need."""
    lacking = dict[tuple[str, Need], list[str]]()
    for ssi in ssis:
        for need in find_profile((), ssi.place).list_unmet_needs(ssi.own, ssi.place, bic) if ssi.own else ():
            lacking.setdefault(((ssi.place or "")[:8], need), []).append(in_words(ssi))
    for (place, need), found in sorted(lacking.items()):
        more = f"; and {len(found) - _EXAMPLES_MAX} more" if len(found) > _EXAMPLES_MAX else ""
        detail = "a valid participant number" if need == "participant" else "a safekeeping account"
        waiver = _describe_waiver(place, need)
        yield (
            f"{name} has SSIs for {place} without {detail} ({'; '.join(found[:_EXAMPLES_MAX])}{more}), so "
            "its counterparties' instructions are held. Have the firm complete them. A counterparty's "
            f"custodian that supplies it can waive it with {waiver}"
        )


def _describe_custodian(client: ClientSettings, ssis: Sequence[StandingDetail]) -> Iterator[str]:
    """Name what a custodian's instructions need at each place where its firm settles."""
    places = sorted({(one.place or "")[:8] for one in ssis})
    profiles = {place: find_profile(client.profiles, place) for place in places}
    if needs := [f"{place} ({', '.join(one.needs)})" for place, one in profiles.items() if one.needs]:
        yield (
            f"client {client.name}: instructions are held without these details: {', '.join(needs)}. To "
            "waive one that the custodian supplies, list the others as `needs` under [[profiles]] in its file"
        )


def _describe_waiver(place: str, waived: Need) -> str:
    needs = ", ".join(f'"{one}"' for one in find_profile((), place).needs if one != waived)
    return f'`needs = [{needs}]` under [[profiles]] with `places = ["{place}"]` in its file'
