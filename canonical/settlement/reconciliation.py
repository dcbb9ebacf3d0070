"""Compares a custodian's confirmations with their instruction, and counts what has settled.

Quantity and amount are on the ledger, and every node compares them in `Tally`. The node that receives a
confirmation compares its other fields, and adds what differs, and the custodian's tolerance.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from datetime import date
from decimal import Decimal
from fractions import Fraction
from typing import Final, NamedTuple

from canonical.amounts import Money, difference, plain, total
from canonical.base import Canonical
from canonical.currencies import MINOR_UNITS
from canonical.depositories import is_same_depository
from canonical.settlement.answer import (
    CustodianAnswer,
    DifferingField,
    SettledPart,
    Stage,
)
from canonical.settlement.instruction import Movement, QuantityType, SettlementInstruction
from canonical.settlement.markers import (
    Marker,
    has_marker,
    marked_status,
    marker_of,
    marker_texts,
    with_status,
)
from canonical.settlement.participants import Participant, identify_agent, is_same_participant
from canonical.settlement.standing_details import is_same_place

_DIFFERENCE: Final = re.compile(r"(\w+): confirmed (.*), instructed (.*)", re.DOTALL)
_TOLERANCE: Final = re.compile(r"tolerance ([0-9]+(?:\.[0-9]+)?)")
_VALUE_CHARACTERS_MAX: Final = 100


class ConfirmedParty(Canonical):
    """The delivering or the receiving side in a confirmation.

    place: its depository. agent: a BIC. participant: the agent's number, given by `issuer`.
    """

    place: str | None = None
    agent: str | None = None
    participant: str | None = None
    issuer: str | None = None


class ConfirmedDetails(Canonical):
    """What a confirmation repeats of its instruction. A field that it leaves out is not compared.

    price: of one unit. percent: the price in percent. is_debit: the account's owner pays.
    """

    isin: str | None = None
    japan_code: str | None = None
    movement: Movement | None = None
    is_free: bool | None = None
    quantity_type: QuantityType | None = None
    price: Decimal | None = None
    percent: Decimal | None = None
    trade_date: date | None = None
    settlement_date: date | None = None
    account: str | None = None
    cash_account: str | None = None
    is_debit: bool | None = None
    place: str | None = None
    delivering: ConfirmedParty | None = None
    receiving: ConfirmedParty | None = None


class Discrepancy(NamedTuple):
    """A field in which a confirmation differs from its instruction."""

    field: str
    confirmed: str
    instructed: str


def with_discrepancies(
    answer: CustodianAnswer,
    details: ConfirmedDetails,
    instruction: SettlementInstruction,
    scheme: str | None = None,
) -> CustodianAnswer:
    """Add to a confirmation the details in which it differs from its instruction.

    scheme: the custodian's name for the scheme of the place's participant numbers.
    """
    found = tuple(
        DifferingField(field=one.field, confirmed=one.confirmed, instructed=one.instructed)
        for one in compare_details(details, instruction, scheme)
    )
    return replace(answer, discrepancies=found or None)


def compare_details(
    details: ConfirmedDetails, instruction: SettlementInstruction, scheme: str | None = None
) -> Iterator[Discrepancy]:
    """Yield the details that a custodian states otherwise than an instruction. scheme: as above."""
    for name, stated, instructed in _pairs(details, instruction, scheme):
        if stated is not None and instructed is not None and stated != instructed:
            yield Discrepancy(name, _text(stated), _text(instructed))


def with_tolerance(
    answer: CustodianAnswer, instruction: SettlementInstruction, tolerance: Decimal
) -> CustodianAnswer:
    """Record the tolerance with a confirmation of another amount, so that all nodes judge it alike."""
    part = answer.settled
    if not tolerance or part is None or part.amount is None:
        return answer
    if abs(part.amount.amount) == abs(_prorate(instruction, part.quantity)):
        return answer
    text = f"tolerance {plain(tolerance)}"
    return with_status(answer, marked_status(Stage.PROCESSING, Marker.TOLERANCE, text))


def read_tolerance(answers: Iterable[CustodianAnswer]) -> Decimal:
    """Return the widest tolerance that is recorded with an instruction's answers."""
    found = (_TOLERANCE.fullmatch(text) for one in answers for text in marker_texts(one, Marker.TOLERANCE))
    return max((Decimal(one[1]) for one in found if one is not None), default=Decimal(0))


def _prorate(instruction: SettlementInstruction, quantity: Decimal) -> Decimal:
    """Return a quantity's share of the net amount."""
    net = instruction.net
    return _round(Fraction(net.amount) * Fraction(quantity) / Fraction(instruction.quantity), net.currency)


def _round(amount: Fraction, currency: str) -> Decimal:
    decimals = MINOR_UNITS[currency]
    return Decimal(round(amount * 10**decimals)).scaleb(-decimals)


def _pairs(
    details: ConfirmedDetails, instruction: SettlementInstruction, scheme: str | None
) -> Iterator[tuple[str, object, object]]:
    """Yield each field's name, its confirmed value and its instructed value.

    The caller reports a pair as a discrepancy if neither value is None and the two differ.
    """
    terms, own = instruction.terms, instruction.own
    yield "security", details.isin, terms.instrument.isin
    # Without two ISINs to compare, only the Japanese code can show that another security has moved.
    if details.isin is None or terms.instrument.isin is None:
        yield "security", details.japan_code, terms.instrument.japan_code
    yield "direction", details.movement, instruction.movement
    # Every instruction is against payment, so a free delivery has moved the securities without the cash.
    if details.is_free:
        yield "payment", "free", "against payment"
    yield "quantity_type", details.quantity_type, instruction.quantity_type
    yield from _price_pairs(details, instruction)
    yield "trade_date", details.trade_date, terms.trade_date
    yield "settlement_date", details.settlement_date, terms.settlement_date
    yield "account", details.account, instruction.own_account
    if own is not None:
        yield "cash_account", details.cash_account, own.cash_account

    # The wrong direction is reported above. Payer and parties are then swapped too, which adds nothing.
    if details.movement not in (None, instruction.movement):
        return
    if details.is_debit is not None:
        yield "cash_direction", "debit" if details.is_debit else "credit", _find_cash_direction(instruction)
    yield from _party_pairs(details, instruction, scheme)


def _price_pairs(
    details: ConfirmedDetails, instruction: SettlementInstruction
) -> Iterator[tuple[str, Decimal, Decimal]]:
    """Yield each confirmed price that differs from the instructed one by more than rounding."""
    # A fund whose parts have several prices is instructed without one.
    if instruction.price is None:
        return
    per_unit = instruction.price.value
    for confirmed, instructed in ((details.price, per_unit), (details.percent, per_unit.scaleb(2))):
        if confirmed is not None and not _is_rounded(confirmed, instructed):
            yield "price", confirmed, instructed


def _find_cash_direction(instruction: SettlementInstruction) -> str:
    """Return "debit" if the instructing firm pays, and "credit" if it is paid."""
    is_receiving = instruction.movement is Movement.RECEIVE
    # A negative net amount, as when a sale's charges exceed its proceeds, is paid by the side that delivers.
    if instruction.net.amount < 0:
        return "credit" if is_receiving else "debit"
    return "debit" if is_receiving else "credit"


def _party_pairs(
    details: ConfirmedDetails, instruction: SettlementInstruction, scheme: str | None
) -> Iterator[tuple[str, object, object]]:
    """Yield the place and the counterparty's agent, where both messages state them and they differ."""
    # An instruction names no agent of its own side: the custodian chooses its sub-custodian itself.
    party = details.delivering if instruction.movement is Movement.RECEIVE else details.receiving
    if party is None:
        party = ConfirmedParty()

    # The agent is compared in the form in which it was instructed, by number or by BIC. A number and a BIC
    # may well name the same bank.
    agent = identify_agent(instruction.other, instruction.place)
    if isinstance(agent, Participant) and _is_other_participant(party, agent, scheme):
        yield "agent", party.participant, agent.number
    place = party.place or details.place
    if place and instruction.place and not is_same_depository(place, instruction.place):
        yield "place", place, instruction.place
    # Between two depositories, a sese.025 states the owner's too.
    own = details.receiving if instruction.movement is Movement.RECEIVE else details.delivering
    own_place = own.place if own is not None and instruction.has_two_places else None
    if own_place and not is_same_depository(own_place, instruction.own_depository or ""):
        yield "place", own_place, instruction.own_depository
    if isinstance(agent, str) and _is_other_bic(party.agent, agent):
        yield "agent", party.agent, agent


def _is_other_participant(party: ConfirmedParty, agent: Participant, scheme: str | None) -> bool:
    """Return whether a confirmation gives the agent another number in the instructed scheme.

    scheme: the custodian's own name for that scheme.
    """
    if not party.participant or is_same_participant(party.participant, agent.number):
        return False
    # One bank has different numbers in different schemes, so a number from another issuer proves nothing.
    # ISO 20022 has only the scheme's first four characters. A number without an issuer is always compared.
    issuer = party.issuer or ""
    return any(name.startswith(issuer) for name in (agent.scheme, scheme) if name)


def _is_other_bic(confirmed: str | None, instructed: str | None) -> bool:
    """Return whether both BICs are stated, and differ by more than the head office's branch code."""
    if not confirmed or not instructed:
        return False
    return not is_same_place(confirmed, instructed)


def _is_rounded(confirmed: Decimal, price: Decimal) -> bool:
    """Return whether a confirmed price is the instructed one, or that cut to two or more decimals."""
    decimals = len(f"{confirmed:f}".partition(".")[2])
    distance = abs(Fraction(confirmed) - Fraction(price))
    return not distance or (decimals > 1 and distance < Fraction(1, 10**decimals))


def _text(value: object) -> str:
    return (plain(value) if isinstance(value, Decimal) else str(value))[:_VALUE_CHARACTERS_MAX]


class _Entry(NamedTuple):
    """A confirmation or a reversal that is no repetition. One with discrepancies does not count.

    gap: how far its amount is above its share of the net amount, beyond rounding; negative if below.
    """

    answer: CustodianAnswer
    part: SettledPart
    discrepancies: tuple[Discrepancy, ...]
    gap: Fraction = Fraction(0)


@dataclass(slots=True)
class Tally:
    """Adds up the confirmations and reversals of one instruction, in any order and repeated.

    tolerance: how far the amounts of all parts together may be from the instructed one.
    balance: the quantity confirmed less that reversed; below zero while a reversal is ahead.
    """

    instruction: SettlementInstruction
    tolerance: Decimal = Decimal(0)
    balance: Decimal = Decimal(0)
    _open: list[_Entry] = field(default_factory=list)  # not offset by their opposite
    _offset: list[_Entry] = field(default_factory=list)

    @property
    def discrepancies(self) -> tuple[Discrepancy, ...]:
        """The differences of all confirmations that are not reversed."""
        return tuple(dict.fromkeys(one for entry in self._open for one in entry.discrepancies))

    @property
    def amount(self) -> Decimal:
        """The cash that has settled, with the currency and sign of the instruction's net amount.

        Confirmations without an amount count with their quantity's share.
        """
        whole, net = self.instruction.quantity, self.instruction.net
        if self.balance <= 0:
            return Decimal(0)
        cash = Fraction(0)
        for answer, part, discrepancies, _ in self._open:
            share = Fraction(net.amount) * Fraction(part.quantity) / Fraction(whole)
            moved = abs(share if part.amount is None else Fraction(part.amount.amount))
            if not discrepancies:
                cash += -moved if answer.takes_back else moved
        return _round(cash, net.currency).copy_sign(net.amount)

    @property
    def difference(self) -> Decimal:
        """The settled cash less its instructed amount, if the tolerance has let another amount count."""
        if self.balance <= 0 or not any(one.gap for one in self._open if not one.discrepancies):
            return Decimal(0)
        return difference(self.amount, _prorate(self.instruction, self.balance))

    def add(self, answer: CustodianAnswer, part: SettledPart) -> bool:
        """Take a confirmation or a reversal; return whether it has changed the balance."""
        # Custodians resend messages, and a part that counted twice would show as settled what has not.
        if self._is_repeated(answer, part) or self._replace_duplicate(answer, part):
            return False

        opposite = self._find_opposite(answer, part)
        if opposite is not None:
            # The two cancel out. If the earlier one never counted, this one must not move the balance either.
            self._open.remove(opposite)
            self._offset += (opposite, _Entry(answer, part, ()))
            discrepancies = opposite.discrepancies
        else:
            gap = self._measure_gap(part)
            discrepancies = (*self._faults(answer, part), *self._compare(answer, part, gap))
            self._open.append(_Entry(answer, part, discrepancies, gap))

        is_counted = not discrepancies
        if is_counted:
            self.balance = total((self.balance, -part.quantity if answer.takes_back else part.quantity))
            self._count_tolerated()
        has_completed = self._count_complete()
        return is_counted or has_completed

    def _count_complete(self) -> bool:
        """Count all open parts if together they settle the instruction; return whether this call did so.

        Two parts may be 100 above and 100 below their shares of the net amount. Neither counts by itself, but
        the custodian has paid exactly what was instructed.
        """
        if not all(self._is_summable(entry) for entry in self._open):
            return False
        # The net amount is a measure only for the whole quantity.
        quantity = total(entry.part.quantity for entry in self._open)
        if quantity != self.instruction.quantity:
            return False
        # All parts have counted by themselves, so nothing changes.
        if self.balance >= quantity:
            return False
        # If even the last part says that a part remains, the custodian means to settle more than instructed.
        if all(has_marker(entry.answer, Marker.PART_REMAINS) for entry in self._open):
            return False
        # The parts share one tolerance, so their differences are added with their signs.
        excess = sum((self._measure_excess(entry.part) for entry in self._open), Fraction(0))
        if abs(excess) > Fraction(self.tolerance):
            return False

        self._open[:] = [entry._replace(discrepancies=()) for entry in self._open]
        self.balance = quantity
        return True

    def _is_summable(self, entry: _Entry) -> bool:
        """Return whether an entry is a confirmation whose amount the other parts' amounts can make up for."""
        # An open reversal takes back a part of some confirmation, so the confirmations overstate the total.
        if entry.answer.takes_back:
            return False
        # Without every part's payment in the instructed currency, the total that was paid is unknown.
        amount = entry.part.amount
        if amount is None or amount.currency != self.instruction.net.currency:
            return False
        # Amounts are added by their size, which would hide a payment in the wrong direction.
        if amount.amount < 0:
            return False
        # A right total does not excuse a wrong security, account, date or quantity.
        return all(one.field == "amount" for one in entry.discrepancies)

    def _count_tolerated(self) -> None:
        """Count the parts whose amount was too far off, if the running total now has room for them."""
        for index, entry in enumerate(self._open):
            answer, part = entry.answer, entry.part
            # Other parts can make up only for a confirmation's amount.
            if answer.takes_back or [one.field for one in entry.discrepancies] != ["amount"]:
                continue
            # The balance has changed since the part came, so its quantity is compared again too.
            if self._faults(answer, part) or any(self._compare(answer, part, entry.gap)):
                continue
            self._open[index] = entry._replace(discrepancies=())
            self.balance = total((self.balance, part.quantity))
            # The new running total may have room for a part that this loop has passed over.
            self._count_tolerated()
            return

    def _is_repeated(self, answer: CustodianAnswer, part: SettledPart) -> bool:
        """Return whether a message only repeats an earlier one, and so must not count again.

        Two messages are alike if they state the same, whatever their references. An earlier one is either
        still open, or offset by its opposite.
        """
        open_alike = [entry.answer for entry in self._open if _is_alike(entry, answer, part)]
        is_known = bool(open_alike) or any(_is_alike(entry, answer, part) for entry in self._offset)

        # The custodian calls it a duplicate. It still counts if its original has not arrived.
        if has_marker(answer, Marker.DUPLICATE):
            return is_known
        # Equal parts have equal reversals, so a known reversal is new while it finds a part to take back.
        if answer.takes_back:
            return is_known and self._find_opposite(answer, part) is None
        # The confirmation is the first of its kind, or a reversed part settles again, even under its old
        # reference.
        if not open_alike:
            return False
        # The same statement under the same reference is a resend.
        if any(one.reference == answer.reference for one in open_alike):
            return True
        # Under a new reference it may be a second part of the same size, unless it states what remains.
        if part.remains is None:
            return False
        # Two parts cannot leave the same rest, so it is a repetition. But if it would exceed the instructed
        # quantity, the trade may have settled twice, and it must show as a discrepancy.
        return total((self.balance, part.quantity)) <= self.instruction.quantity

    def _replace_duplicate(self, answer: CustodianAnswer, part: SettledPart) -> bool:
        """Put a confirmation in the place of its duplicate that came first; return whether there is one."""
        for index, one in enumerate(self._open):
            if has_marker(one.answer, Marker.DUPLICATE) and _is_alike(one, answer, part):
                self._open[index] = one._replace(answer=answer)
                return True
        return False

    def _find_opposite(self, answer: CustodianAnswer, part: SettledPart) -> _Entry | None:
        """Find the open confirmation that a reversal takes back; None if there is none.

        Messages come in any order, so for a confirmation this finds the reversal that has overtaken it.
        """
        candidates = [entry for entry in self._open if _is_opposite(entry, answer, part)]
        faults = self._faults(answer, part)

        # A reversal repeats the details of its confirmation, so the two are right or wrong in the same way.
        with_same_faults = [entry for entry in candidates if self._faults(entry.answer, entry.part) == faults]
        if with_same_faults:
            return _choose_offset(with_same_faults)
        # A reversal need not repeat the wrong detail, and must still be able to end the discrepancy.
        if answer.takes_back and not faults:
            return _choose_offset(candidates)
        # The reversal of a wrong booking must not undo a right confirmation, whichever of them comes first.
        return None

    def _faults(self, answer: CustodianAnswer, part: SettledPart) -> tuple[Discrepancy, ...]:
        """Return the discrepancies other than of quantity and amount. Settling late is none."""
        due = self.instruction.terms.settlement_date
        if part.settled_on is None or part.settled_on >= due:
            return _marked(answer)
        return (*_marked(answer), Discrepancy("settlement_date", str(part.settled_on), str(due)))

    def _compare(self, answer: CustodianAnswer, part: SettledPart, gap: Fraction) -> Iterator[Discrepancy]:
        """Yield a message's discrepancy in quantity, and then that in amount. gap: see `_measure_gap`."""
        whole, net = self.instruction.quantity, self.instruction.net
        # A reversal may overtake its confirmation, so it is not measured against the balance.
        reached = part.quantity if answer.takes_back else total((self.balance, part.quantity))
        with_rest = total((part.quantity, part.remains or Decimal(0)))

        if reached > whole or with_rest > whole:
            # The custodian has settled more than was instructed, or says that it is going to.
            yield Discrepancy("quantity", plain(max(reached, with_rest)), plain(whole))
        elif reached == whole and not answer.takes_back and self._is_open_ended(answer):
            # The quantity is complete, yet no confirmation is the last one: the custodian expects more.
            yield Discrepancy("quantity", f"{plain(reached)}+", plain(whole))

        # A confirmation need not state its amount, and then counts with its quantity's share.
        if part.amount is None or self._is_tolerated(answer, part, part.amount, gap):
            return
        instructed = _money(net)
        # Beside the whole net amount, a part's amount makes sense to a reader only with its share.
        if part.quantity < whole:
            instructed += f" ({plain(part.quantity)}/{plain(whole)})"
        yield Discrepancy("amount", _money(part.amount), instructed)

    def _is_open_ended(self, answer: CustodianAnswer) -> bool:
        """Return whether this and all counted confirmations say that a part remains."""
        counted = (one.answer for one in self._open if not one.discrepancies and not one.answer.takes_back)
        return all(has_marker(one, Marker.PART_REMAINS) for one in (answer, *counted))

    def _is_tolerated(self, answer: CustodianAnswer, part: SettledPart, amount: Money, gap: Fraction) -> bool:
        """Return whether the running total of the counted parts and this one is within the tolerance.

        amount: the part's. gap: its excess over its share of the net amount, beyond rounding.
        """
        net = self.instruction.net
        # The node converts nothing, so no tolerance covers another currency.
        if amount.currency != net.currency:
            return False
        # A negative amount for a net amount that is not negative has gone the wrong way. A positive amount
        # for a negative one may be right, because ISO 20022 states a direction instead of a sign.
        if amount.amount < 0 <= net.amount:
            return False

        # The parts share one tolerance, or a custodian could exceed it by settling in many parts.
        # Confirmations and reversals each have their own running total.
        exact_total, total_beyond_rounding = self._measure_excess(part), gap
        for entry in self._open:
            if entry.answer.takes_back is answer.takes_back and not entry.discrepancies:
                exact_total += self._measure_excess(entry.part)
                total_beyond_rounding += entry.gap

        # The exact or the rounded total may pass. Rounded parts miss their exact shares even without a
        # tolerance, while the allowance for rounding can leave a gap between parts that add up exactly.
        return min(abs(exact_total), abs(total_beyond_rounding)) <= self.tolerance

    def _measure_gap(self, part: SettledPart) -> Fraction:
        """Return how far a part's amount is above its share of the net amount, beyond rounding.

        Parts are rounded and the last one takes the remainder, so each part may add one minor unit.
        """
        whole, net = self.instruction.quantity, self.instruction.net
        parts = len(self._open) + 1 if part.quantity < whole else 0
        slack = Fraction(parts, 10 ** MINOR_UNITS[net.currency])
        excess = self._measure_excess(part)
        return excess - max(-slack, min(excess, slack))

    def _measure_excess(self, part: SettledPart) -> Fraction:
        """Return a part's amount less its exact share of the net amount."""
        if part.amount is None:
            return Fraction(0)
        whole, net = self.instruction.quantity, self.instruction.net
        share = Fraction(abs(net.amount)) * Fraction(min(part.quantity, whole)) / Fraction(whole)
        return Fraction(abs(part.amount.amount)) - share


def _is_alike(entry: _Entry, answer: CustodianAnswer, part: SettledPart) -> bool:
    """Return whether two messages say the same, whatever their references."""
    other = entry.answer
    if (other.takes_back, entry.part, _marked(other)) != (answer.takes_back, part, _marked(answer)):
        return False
    is_same_part = has_marker(other, Marker.PART_REMAINS) is has_marker(answer, Marker.PART_REMAINS)
    is_unmarked = all(marker_of(one) == Marker.TOLERANCE for one in other.statuses)
    return is_same_part or (other.reference == answer.reference and is_unmarked)


def _is_opposite(entry: _Entry, answer: CustodianAnswer, part: SettledPart) -> bool:
    """Return whether an entry and a message are a confirmation and a reversal with the same figures."""
    if entry.answer.takes_back is answer.takes_back:
        return False
    if entry.part.quantity != part.quantity:
        return False
    # Either message may leave out its amount, and the quantity then decides alone.
    if entry.part.amount is None or part.amount is None:
        return True
    return entry.part.amount == part.amount


def _choose_offset(candidates: Sequence[_Entry]) -> _Entry | None:
    """Choose the first entry with a discrepancy, or else the first one; None if there are none."""
    # If a trade is confirmed twice and reversed once, the surplus confirmation ends and the right one stays.
    for entry in candidates:
        if entry.discrepancies:
            return entry
    return candidates[0] if candidates else None


def _marked(answer: CustodianAnswer) -> tuple[Discrepancy, ...]:
    """Return the discrepancies that the receiving node has recorded: as fields, or else as sentences."""
    if answer.discrepancies:
        return tuple(Discrepancy(one.field, one.confirmed, one.instructed) for one in answer.discrepancies)
    found = (_DIFFERENCE.fullmatch(text) for text in marker_texts(answer, Marker.DIFFERS))
    return tuple(Discrepancy(*one.groups()) for one in found if one is not None)


def _money(money: Money) -> str:
    return f"{plain(money.amount)} {money.currency}"
