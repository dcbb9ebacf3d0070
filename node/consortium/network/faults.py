"""Consistency checks of a network beyond its schema: duplicate names, dangling references, invalid keys."""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import TypeAlias
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from canonical.contracts import OLDEST_FOR_NEW_MESSAGES, takes_new_messages
from canonical.message import Role
from node.consortium.network.network_file import Institution, Network
from node.core.keys.node_keys import PublicKeyInvalidError, parse_encryption_key, parse_signing_key

EntryNames: TypeAlias = Iterable[Sequence[tuple[str, str | None]]]
"""The identifying field names and values of each entry in a list."""

_IN_WORDS: Mapping[Role, str] = {Role.BROKER: "a broker", Role.INVESTOR: "an asset manager"}


def network_faults(network: Network, before: Network | None = None) -> Iterator[str]:
    """Yield each inconsistency in a network as "place: problem", in file order.

    before: a consistent network, whose securities and funds are not checked again.
    """
    yield from _time_zone(network)
    yield from _members(network)
    yield from _institutions(network)
    yield from _relationships(network)
    if before is None or network.securities is not before.securities:
        yield from _securities(network)
    yield from _find_duplicates("calendars", ([("name", calendar.name)] for calendar in network.calendars))
    yield from _markets(network)
    if before is None or network.funds is not before.funds:
        yield from _funds(network)


def founding_faults(network: Network) -> Iterator[str]:
    """Yield the inconsistencies of a network as it is founded."""
    yield from network_faults(network)
    if network.added_nodes or any(member.owner for member in network.members):
        yield "members: a member adds its other nodes after the founding, with `yakujo network invite --own`"


def find_version_problem(contract: str) -> str | None:
    """Return why no network may begin on a matching version, or go back to it; None if it may."""
    if takes_new_messages(contract):
        return None
    return f"new messages need {OLDEST_FOR_NEW_MESSAGES} or later, not {contract.partition(':')[0]}"


def _time_zone(network: Network) -> Iterator[str]:
    try:
        ZoneInfo(network.time_zone)
    except (ZoneInfoNotFoundError, ValueError, OSError):
        yield f"time_zone: {network.time_zone} is not a known time zone: give one such as Asia/Tokyo"


def _members(network: Network) -> Iterator[str]:
    yield from _find_duplicates(
        "members", ([("sp", m.sp), ("signing_key", m.signing_key)] for m in network.members)
    )
    for number, member in enumerate(network.members):
        yield from _key(f"members.{number}.signing_key", parse_signing_key, member.signing_key)


def _institutions(network: Network) -> Iterator[str]:
    named: EntryNames = (
        [("lei", i.lei), ("bic", i.bic), *(("codes", f"{c.code} of {c.issuer}") for c in i.codes)]
        for i in network.institutions
    )
    yield from _find_duplicates("institutions", named)
    identities: EntryNames = ([("identity_key", i.identity_key)] for i in network.institutions)
    yield from _find_duplicates("institutions", identities)
    members = {member.sp for member in network.nodes}
    for number, institution in enumerate(network.institutions):
        place = f"institutions.{number}"
        yield from _key(f"{place}.identity_key", parse_signing_key, institution.identity_key)
        yield from _delegations(f"{place}.delegations", institution, members)


def _delegations(place: str, institution: Institution, members: set[str]) -> Iterator[str]:
    yield from _find_duplicates(place, ([("sp", d.sp)] for d in institution.delegations))
    for number, delegation in enumerate(institution.delegations):
        if delegation.sp not in members:
            yield f"{place}.{number}.sp: {delegation.sp} is not a member"
        yield from _key(f"{place}.{number}.encryption_key", parse_encryption_key, delegation.encryption_key)
        yield from _key(f"{place}.{number}.signing_key", parse_signing_key, delegation.signing_key)


def _relationships(network: Network) -> Iterator[str]:
    pairs = ([("investor", f"{r.broker} and {r.investor}")] for r in network.relationships)
    yield from _find_duplicates("relationships", pairs)
    for number, relationship in enumerate(network.relationships):
        for role, lei in ((Role.BROKER, relationship.broker), (Role.INVESTOR, relationship.investor)):
            yield from _party(f"relationships.{number}.{role}", network.by_lei, lei, role)


def _securities(network: Network) -> Iterator[str]:
    codes = ([("isin", s.isin), ("japan_code", s.japan_code)] for s in network.securities)
    yield from _find_duplicates("securities", codes)


def _markets(network: Network) -> Iterator[str]:
    """Check each market's latest definition, which replaces earlier ones."""
    known = {calendar.name for calendar in network.calendars}
    last = {market.name: number for number, market in enumerate(network.markets)}
    taken: dict[str, str] = {}
    for number in last.values():
        market = network.markets[number]
        if market.calendar not in known:
            yield f"markets.{number}.calendar: there is no calendar {market.calendar}: add it first"
        for beginning in market.securities:
            if (other := taken.setdefault(beginning, market.name)) != market.name:
                yield f"markets.{number}.securities: {beginning} belongs to {other}: leave it out"


def _funds(network: Network) -> Iterator[str]:
    names = (
        [("account", f"{a.scheme} {a.code} of {fund.investor}") for a in (fund.account, *fund.aliases)]
        for fund in network.funds
    )
    yield from _find_duplicates("funds", names)
    for number, fund in enumerate(network.funds):
        yield from _party(f"funds.{number}.investor", network.by_lei, fund.investor, Role.INVESTOR)


def _party(place: str, known: Mapping[str, Institution], lei: str, role: Role) -> Iterator[str]:
    if lei not in known:
        yield f"{place}: {lei} is not a firm in this network"
    elif known[lei].role is not role:
        yield f"{place}: {lei} is {_IN_WORDS[known[lei].role]}, not {_IN_WORDS[role]}"


def _key(place: str, read: Callable[[str], object], text: str) -> Iterator[str]:
    try:
        read(text)
    except PublicKeyInvalidError as error:
        yield f"{place}: {error}"


def _find_duplicates(place: str, entries: EntryNames) -> Iterator[str]:
    """Yield an error for each value repeated within an entry or across entries."""
    seen: set[tuple[str, str]] = set()
    for number, values in enumerate(entries):
        for name, value in values:
            if value is None:
                continue
            if (name, value) in seen:
                yield f"{place}.{number}.{name}: {value} appears twice"
            seen.add((name, value))
