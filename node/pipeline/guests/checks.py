"""Validate additions and changes of guests against the current records."""

from collections import defaultdict
from collections.abc import Iterator, Sequence

from adapters.messages import CodedText
from canonical.encoding import canonical_bytes
from canonical.guest_ids import is_guest_id, is_guest_of
from canonical.message import Role
from node.consortium.network.guest import GUESTS_MAX, Guest
from node.consortium.network.network_file import Institution
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.settings import NodeSettings
from node.core.keys.node_keys import PublicKeyInvalidError, parse_signing_key
from node.pipeline.funds.directory import FundDirectory
from node.pipeline.funds.records import build_key, fold_code
from node.pipeline.guests.updates import PROPOSAL_BYTES_MAX, GuestUpdate

_Fault = tuple[str, CodedText]


def check_sponsor(settings: NodeSettings, state: NetworkState, sponsor: str) -> CodedText | None:
    """Return why a firm cannot manage guests at this node; None if it can."""
    is_served = sponsor in state.served_by(settings.sp) and not is_guest_id(sponsor)
    if not is_served or sponsor not in settings.guests.sponsors:
        return CodedText("sponsor_not_listed")
    if others := list_other_providers(state, settings.sp, sponsor):
        return CodedText("sponsor_other_provider", names=", ".join(others))
    return None


def list_other_providers(state: NetworkState, sp: str, sponsor: str) -> list[str]:
    """List a sponsor's providers that lack its guests' records."""
    return [one.sp for one in state.public.by_lei[sponsor].delegations if one.sp != sp]


def check_updates(
    state: NetworkState, sponsor: str, updates: Sequence[GuestUpdate]
) -> Iterator[tuple[int, str, CodedText]]:
    """Yield each fault with the index of its update and its field. The field "" stands for all."""
    changed, known = {one.guest.id for one in updates}, state.guests.of_sponsor(sponsor)
    kept = {one.id: one for one in known if one.id not in changed}
    taken = {code: one.name for one in kept.values() for code in _list_codes(one)}
    partners = {sponsor, *(lei for sides in state.public.first_rules if sponsor in sides for lei in sides)}
    members = {code: lei for lei in sorted(partners) for code in _list_codes(state.public.by_lei[lei])}
    for index, update in enumerate(updates):
        guest, faults = update.guest, list(_check_update(state, sponsor, update))
        if guest.id in kept:
            faults.append(("", CodedText("sponsor_outdated")))
        elif len(kept) >= GUESTS_MAX:
            faults.append(("", CodedText("sponsor_too_many", count=GUESTS_MAX)))
        earlier = _list_codes(update.before) if update.before else {}
        for code, text in _list_codes(guest).items():
            member = state.public.by_lei[members[code]] if code in members and code not in earlier else None
            if holder := taken.get(code) or (member.name if member else ""):
                faults.append((code[0], CodedText("sponsor_code_taken", value=text, firm=holder)))
            taken[code] = guest.name
        kept[guest.id] = guest
        yield from ((index, *one) for one in faults)
    firms: list[Guest | Institution] = [
        *kept.values(),
        *(state.public.by_lei[lei] for lei in sorted(partners)),
    ]
    yield from _check_plain_codes(updates, firms)


def _check_plain_codes(
    updates: Sequence[GuestUpdate], firms: Sequence[Guest | Institution]
) -> Iterator[tuple[int, str, CodedText]]:
    """Reject a code that counts without its issuer, if another firm has the same text as any identifier."""
    holders = defaultdict[str, list[Guest | Institution]](list)
    for firm in firms:
        for text in _list_codes(firm).values():
            holders[fold_code(text)].append(firm)
    for index, update in enumerate(updates):
        guest, earlier = update.guest, _list_codes(update.before) if update.before else {}
        for key, text in _list_codes(guest).items():
            rivals = (
                one
                for one in holders[fold_code(text)]
                if one is not guest and (isinstance(one, Guest) or key not in earlier)
                if _is_plain_code(guest, text) or _is_plain_code(one, text)
            )
            if (rival := next(rivals, None)) and key not in _list_codes(rival):  # else it is reported already
                yield index, key[0], CodedText("sponsor_code_taken", value=text, firm=rival.name)


def _is_plain_code(firm: Guest | Institution, text: str) -> bool:
    if not isinstance(firm, Guest):
        return False
    codes = firm.own_codes if firm.lei or firm.bic else [firm.code, *firm.own_codes]
    return fold_code(text) in map(fold_code, codes)


def _list_codes(firm: Guest | Institution) -> dict[tuple[str, ...], str]:
    """Return a firm's codes by their field and the form that all spellings share."""
    bic = firm.bic or ""
    codes: dict[tuple[str, ...], str] = {
        ("lei", firm.lei or ""): firm.lei or "",
        ("bic", bic.ljust(11, "X")): bic,
    }
    codes |= {("codes", fold_code(one.code), fold_code(one.issuer)): one.code for one in firm.codes}
    return {key: text for key, text in codes.items() if text}


def _check_update(state: NetworkState, sponsor: str, update: GuestUpdate) -> Iterator[_Fault]:
    guest = update.guest
    is_own = guest.sponsor == sponsor and is_guest_of(guest.id, sponsor)
    is_taken = update.before is None and guest.id in state.public.by_lei
    if not is_own or is_taken or state.guests.get(guest.id) != update.before:
        yield "", CodedText("sponsor_outdated")
        return
    if len(canonical_bytes(update)) > PROPOSAL_BYTES_MAX:
        yield "", CodedText("sponsor_too_large")
    if cause := _check_successor(state, guest):
        yield "successor", cause
    yield from _check_funds(state, update)


def _check_successor(state: NetworkState, guest: Guest) -> CodedText | None:
    if guest.successor is None:
        return None
    sides, key = (guest.sponsor, guest.successor.lei), guest.successor.identity_key
    if is_guest_id(sides[1]) or not (state.is_relationship(*sides) or state.is_relationship(*sides[::-1])):
        return CodedText("sponsor_successor_unrelated", lei=sides[1])
    if key is None:
        return None
    try:
        parse_signing_key(key)
    except PublicKeyInvalidError:
        return CodedText("sponsor_successor_key")
    is_used = any(one.identity_key == key and one.lei != guest.id for one in state.public.institutions)
    return CodedText("sponsor_successor_key") if is_used else None


def _check_funds(state: NetworkState, update: GuestUpdate) -> Iterator[_Fault]:
    guest, directory = update.guest, FundDirectory(state)
    investor = guest.id if state.public.by_lei[guest.sponsor].role is Role.BROKER else guest.sponsor
    if any(not one.investor == investor == guest.id for one in update.funds):
        yield "funds", CodedText("sponsor_foreign_funds")
        return
    stated = {one.account for one in update.funds}
    kept = [one for one in directory.search(guest.id) if one.account not in stated] if update.before else []
    holders = dict[str, int]()
    for number, fund in enumerate(funds := (*kept, *update.funds)):
        for code in fund.codes:
            if (other := holders.setdefault(build_key(code.code), number)) != number:
                yield "funds", CodedText("funds_code_taken", value=code.code, fund=funds[other].account.code)
    for account in dict.fromkeys(one.account for one in update.details if one.account):
        if all(one.account.code != account for one in (*funds, *directory.list_similar(investor, account))):
            yield "details", CodedText("funds_unknown", fund=account)
