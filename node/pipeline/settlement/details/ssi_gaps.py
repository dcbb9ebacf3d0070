"""Finds the details that a firm's SSIs lack, so that it is told once, and not on every trade.

A gap is either a need of the depository's shipped profile, which holds the counterparties' instructions, or a
detail that the network's market requires of a trade, which holds nothing.
"""

import sqlite3
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import date
from functools import lru_cache
from typing import Final, NamedTuple

from adapters.messages import render_both
from canonical.chain_comparison import flatten_side
from canonical.depositories import DEPOSITORIES, find_depository
from canonical.market import Market, market_for
from canonical.message import Role
from canonical.settlement.participants import is_bic
from canonical.settlement.standing_details import Keys, StandingDetail
from node.consortium.network.network_file import Network
from node.consortium.securities.markets import HOME_CURRENCIES
from node.consortium.setup.profiles import find_profile
from node.core.store.store import fetch_all

_COLUMNS: Final = {"account": "safekeeping"}  # where an SSI's column is not named as its detail


class SsiGap(NamedTuple):
    """Details that some SSIs lack. required_by: a depository's BIC if `is_blocking`, else a market's name."""

    is_blocking: bool
    required_by: str
    details: tuple[str, ...]


def load_gaps(
    connection: sqlite3.Connection, lei: str, today: date, network: Network, role: Role
) -> Mapping[SsiGap, int]:
    """Count the gaps of a firm's approved SSIs, as `count_gaps` does."""
    rows = fetch_all(connection, "SELECT detail FROM standing_detail WHERE institution = ?", lei)
    stored = tuple(text for (text,) in rows)
    return _count_stored_gaps(stored, today, network.markets, role, network.by_lei[lei].bic)


@lru_cache(maxsize=256)  # the work queue asks whenever the store changes, and SSIs seldom do
def _count_stored_gaps(
    stored: tuple[str, ...], today: date, markets: tuple[Market, ...], role: Role, bic: str | None
) -> Mapping[SsiGap, int]:
    ssis = select_current(map(StandingDetail.model_validate_json, stored), today)
    return count_gaps(ssis, markets, role, bic)


def count_gaps(
    ssis: Iterable[StandingDetail], markets: Sequence[Market], role: Role, bic: str | None
) -> dict[SsiGap, int]:
    """Count the SSIs with each gap, first those that hold instructions. role, bic: of their firm."""
    counts = Counter(gap for ssi in ssis for gap in _find_gaps(ssi, markets, role, bic))
    return {gap: counts[gap] for gap in sorted(counts, key=lambda gap: (not gap.is_blocking, gap))}


def _find_gaps(
    ssi: StandingDetail, markets: Sequence[Market], role: Role, bic: str | None
) -> Iterator[SsiGap]:
    # Such an entry ends an SSI, or leaves all parties to the firm's messages.
    if ssi.own is None:
        return
    place = get_place(ssi)
    unmet: tuple[str, ...] = tuple(find_profile((), place).list_unmet_needs(ssi.own, place, bic))
    # Only the owner's own instruction can do without the local agent.
    if not (ssi.own.agent or ssi.own.participant) and ssi.own.chain:
        unmet = ("agent", *unmet)
    if unmet:
        yield SsiGap(is_blocking=True, required_by=place or ssi.market or "*", details=unmet)

    market = market_for(markets, find_ssi_country(ssi), date.max)
    if market is None:
        return
    prefix, known = f"{role.value}_", {*flatten_side(ssi.own), *unmet}
    required = (one.removeprefix(prefix) for one in market.needs if one.startswith(prefix))
    if missing := tuple(one for one in required if one not in known):
        yield SsiGap(is_blocking=False, required_by=market.name, details=missing)


def get_place(ssi: StandingDetail) -> str | None:
    """Return the depository that an SSI names, as its place or as its market."""
    return ssi.place or (ssi.market if is_bic(ssi.market) else None)


def find_ssi_country(ssi: StandingDetail) -> str:
    """Return the country of an SSI's market, else of its securities or depository; empty if it has none."""
    code = ssi.market or (ssi.security or "")[:2] or ssi.place or ""
    return code[4:6] if is_bic(code) else code


def find_ssi_currency(ssi: StandingDetail) -> str:
    """Return an SSI's currency, or else that of its market; empty if it has neither."""
    return ssi.currency or HOME_CURRENCIES.get(find_ssi_country(ssi), "")


def list_ssi_currencies(ssis: Iterable[StandingDetail], today: date) -> set[str]:
    """List the currencies of the SSIs that are in force today or later."""
    return {find_ssi_currency(one) for one in select_current(ssis, today) if not one.is_end} - {""}


def select_current(ssis: Iterable[StandingDetail], today: date) -> list[StandingDetail]:
    """Select the SSIs that are in force today or later, without those that a later one has replaced."""
    in_force, coming = dict[Keys, StandingDetail](), list[StandingDetail]()
    for one in sorted(ssis, key=lambda one: one.since):
        if one.since <= today:
            in_force[one.keys] = one
        else:
            coming.append(one)
    return [*in_force.values(), *coming]


def describe_gap(gap: SsiGap, count: int) -> tuple[str, str]:
    """Say what SSIs lack and what follows from it, in English and Japanese. count: of those SSIs."""
    names = [render_both(f"ssi_{one}") for one in gap.details]
    commas = render_both("join_comma")
    return render_both(
        "ssi_gap_depository" if gap.is_blocking else "ssi_gap_market",
        count=count,
        required_by=gap.required_by,
        details=tuple(comma.join(one[at] for one in names) for at, comma in enumerate(commas)),
        columns=", ".join(_COLUMNS.get(one, one) for one in gap.details),
    )


def describe_gaps(
    ssis: Iterable[StandingDetail], markets: Sequence[Market], role: Role, bic: str | None
) -> list[tuple[str, str]]:
    """Describe each gap and unknown place of SSIs that are being imported. Arguments: as in `count_gaps`."""
    imported = list(ssis)
    gaps = (describe_gap(*one) for one in count_gaps(imported, markets, role, bic).items())
    return [*gaps, *_describe_unknown_places(imported)]


def _describe_unknown_places(ssis: Iterable[StandingDetail]) -> Iterator[tuple[str, str]]:
    """Warn of each unknown place in a country with known depositories. It may still be right."""
    places = Counter(get_place(one) or "" for one in ssis if not one.is_end)
    for place, count in sorted(places.items()):
        country = place[4:6]
        known = ", ".join(f"{one.bic} ({one.name})" for one in DEPOSITORIES if one.bic[4:6] == country)
        if known and is_bic(place) and find_depository(place) is None:
            yield render_both("ssi_unknown_place", count=count, place=place, country=country, known=known)
