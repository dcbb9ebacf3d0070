"""Decides at which depository each side settles. An instruction names the counterparty's.

For example, a fund at Clearstream Luxembourg buys from a broker at Euroclear Bank. The fund's instruction
names Euroclear Bank, and the broker's names Clearstream.

A side's depository is that of its participant number's scheme, as in CEDE/13463, if it states no place or a
linked one. Otherwise it is the place in its message or SSI, and without one the counterparty's.

A place can also select the SSI. The counterparty's place selects a firm's SSI for that place's country, as
for a share with two listings, unless `keeps_usual_ssi`. A place on T2S does not, if both the ISIN and the
venue or listing are another country's. A firm that states the place of its usual SSI keeps that SSI: an
Italian share that it holds at DAKVDEFF takes its Italian SSI. Only an SSI for that very depository, or for
that security in its country, takes precedence. At an unlinked depository, the SSI for its country does too.
"""

from collections.abc import Iterable, Sequence

from canonical.depositories import are_linked, find_depository, find_issuer, is_same_depository
from canonical.settlement.instruction import CounterpartyClaim, SettlementInstruction
from canonical.settlement.participants import parse_participant
from canonical.settlement.standing_details import StandingDetail, Traded, TwoFitError, chosen
from canonical.trade import SettlementSide


def assign_places(due: SettlementInstruction, *, is_approved: bool) -> SettlementInstruction:
    """Give an instruction both sides' depositories. Its claim keeps a place that is to hold it.

    due: with the owner's place in `place`, and the counterparty's in `claim`, as far as they are stated.
    is_approved: the owner's place is that of its SSI.
    """
    claim = due.claim or CounterpartyClaim()
    own, other = locate_sides((due.own, due.place), (due.other, claim.place))
    # Instructions at two depositories without a link never meet. An unknown place may only be another name
    # for the owner's, so it holds nothing unless it contradicts an SSI. The trade's result reports it.
    is_compared = is_approved or (find_depository(own) is not None and find_depository(other) is not None)
    compared = claim.model_copy(update={"place": other if is_compared else None})
    return _with_places(due, own, other).model_copy(update={"claim": compared})


def keep_places(due: SettlementInstruction, recorded: SettlementInstruction) -> SettlementInstruction:
    """Give an instruction the places of the recorded one, unless a message has changed them.

    due: as for `assign_places`, with the details of both sides that are kept.
    """
    claimed = due.claim.place if due.claim else None
    # The depository has no link, or an earlier release recorded one place for both sides: the owner's, or
    # the counterparty's. Either stands, so that an upgrade cancels nothing.
    if recorded.own_place is None:
        is_kept = not due.place or _is_at(recorded.place, due.place) or _is_at(recorded.place, claimed)
        return due.model_copy(update={"place": recorded.place if is_kept else due.place})

    own, other = locate_sides((due.own, due.place), (due.other, claimed))
    if other is None and are_linked(recorded.own_place, recorded.place):
        other = recorded.place
    changed = _with_places(due, own or recorded.own_place, other)
    # Another BIC of the same depository is no reason to cancel an instruction.
    if _is_at(changed.place, recorded.place) and _is_at(changed.own_depository, recorded.own_place):
        return due.model_copy(update={"place": recorded.place, "own_place": recorded.own_place})
    return changed


def locate_sides(
    one: tuple[SettlementSide | None, str | None], other: tuple[SettlementSide | None, str | None]
) -> tuple[str | None, str | None]:
    """Return the depositories of a trade's two sides, each given by its details and the place it states."""
    ours, theirs = locate_side(*one), locate_side(*other)
    # A side whose number is from a linked depository has stated the counterparty's place.
    if ours is None and are_linked(theirs, other[1]):
        return other[1], theirs
    if theirs is None and are_linked(ours, one[1]):
        return ours, one[1]
    return ours, theirs


def locate_side(side: SettlementSide | None, stated: str | None) -> str | None:
    """Return a side's depository: the place that it states, unless its agent's number tells another."""
    number = parse_participant(side.participant, None) if side and side.participant else None
    issuer = find_issuer(number.scheme) if number else None
    if issuer is not None and (stated is None or are_linked(issuer.bic, stated)):
        return issuer.bic
    return stated


def keeps_usual_ssi(book: Sequence[StandingDetail], traded: Traded) -> bool:
    """Return whether a firm's SSI for a trade's market applies, although the counterparty settles elsewhere.

    traded: with the counterparty's place. For example, a fund keeps its French shares at Euroclear France.
    A broker at Clearstream Frankfurt reaches them there, so its place must not select the SSI for Germany.
    """
    # An SSI that is keyed by the counterparty's depository was written for such trades.
    if not traded.place or any(one.market and is_same_depository(one.market, traded.place) for one in book):
        return False
    try:
        usual = chosen(book, traded._replace(place=None))
    except TwoFitError:
        return False
    return (
        usual is not None and bool(usual.market or usual.security) and are_linked(usual.place, traded.place)
    )


def list_linked_places(book: Iterable[StandingDetail], place: str | None) -> list[str]:
    """List the places by which a firm's SSIs may be selected over a link with a place, alphabetically.

    They are the BICs of at most one depository.
    """
    linked = [one for one in book if one.place and are_linked(one.place, place)]
    # With accounts at several linked depositories, nothing says which of them holds this security.
    if len({find_depository(one.place) for one in linked}) > 1:
        return []
    # An SSI for France is meant for French securities, although its depository could reach others.
    keyed = (one.market for one in linked if one.market and _is_at(one.market, one.place))
    return sorted(set(keyed))


def _with_places(due: SettlementInstruction, own: str | None, other: str | None) -> SettlementInstruction:
    if are_linked(own, other):
        return due.model_copy(update={"place": other, "own_place": own})
    # A side without any place settles at the other's. Of two BICs for one depository, the owner's is written.
    place = own or other
    known = find_depository(place)
    return due.model_copy(update={"place": place, "own_place": place if known and known.link else None})


def _is_at(place: str | None, other: str | None) -> bool:
    return place is not None and other is not None and is_same_depository(place, other)
