"""Ties a settlement allegement to the fund of a trade that it is about, and lists their differences.

A fund *fits* if the allegement states its UTI, or differs in at most one of the `KEY_TERMS`. The funds that
fit best are its *ties*. If there are several, a person must choose.

A matched instruction ends one allegement, and only one that it can have matched. Any other may be the only
sign of a trade that the firm lacks, or that the counterparty has instructed twice.
"""

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import date
from decimal import Decimal
from enum import Enum, auto
from typing import Final, NamedTuple

from canonical.amounts import plain
from canonical.depositories import is_same_depository
from canonical.settlement.allegement import SettlementAllegement
from canonical.settlement.identifiers import REFERENCE_CHARACTERS
from canonical.settlement.instruction import Movement, SettlementInstruction
from canonical.settlement.reconciliation import ConfirmedDetails, ConfirmedParty, Discrepancy, compare_details
from canonical.settlement.statement import Order, ReportTime

KEY_TERMS: Final = frozenset(
    ("security", "direction", "account", "quantity", "trade_date", "settlement_date")
)
BIC_OF_FIRM: Final = 4  # the characters that all of a group's BICs share
_OF_ANOTHER_TRADE: Final = frozenset(("direction", "account", "quantity"))
_CHARGES_MAX: Final = Decimal("0.02")  # of the amount; wrong charges or rounding explain no more
_TRADE: Final = "TRAD"  # the only type of transaction that the node instructs
_OPPOSITE: Final = {Movement.RECEIVE: Movement.DELIVER, Movement.DELIVER: Movement.RECEIVE}


class FundState(Enum):
    """How far a fund has come on the firm's side."""

    UNAGREED = auto()  # the candidate is a whole trade, whose funds are not known yet
    UNWRITTEN = auto()  # it is agreed, and its instruction is still to be written
    MANUAL = auto()  # the firm instructs it by other means
    UNMATCHED = auto()  # its instruction is held, on its way, or with the custodian
    CANCELLED = auto()
    MATCHED = auto()
    SURPLUS = auto()  # its instruction has matched another of the counterparty's


_UNLIKELY: Final = (FundState.UNAGREED, FundState.CANCELLED, FundState.SURPLUS)


@dataclass(frozen=True, slots=True)
class AllegedFund:
    """A fund that an allegement may be about. fund: its `account_key`. reference: of its instruction.

    is_named: the allegement states its UTI. matched: when the firm learned of its instruction's match.
    """

    trade: str
    fund: str
    state: FundState
    differences: tuple[Discrepancy, ...]
    reference: str = ""
    is_named: bool = False
    matched: ReportTime | None = None

    @property
    def fields(self) -> set[str]:
        """The names of the fields that differ."""
        return {one.field for one in self.differences}

    @property
    def doubts(self) -> int:
        """The weight of the reasons to think that the allegement is about another fund.

        Another quantity counts twice: most of a day's trades in a security differ in nothing else.
        A match explains only an equal allegement for certain.
        """
        is_unlikely = self.state in _UNLIKELY or (self.state is FundState.MATCHED and bool(self.differences))
        return len(self.fields & KEY_TERMS) + ("quantity" in self.fields) + is_unlikely

    @property
    def may_be_another_trade(self) -> bool:
        """Whether the counterparty may have instructed the allegement beside this fund, and not for it."""
        amounts = (one for one in self.differences if one.field == "amount")
        return not self.is_named and (
            bool(self.fields & _OF_ANOTHER_TRADE) or any(map(_is_far_apart, amounts))
        )


class FundTerms(NamedTuple):
    """The terms of a fund without an instruction, or of a whole trade.

    accounts: empty if not known. parts: the quantities of a trade's funds; empty until all are allocated.
    """

    movement: Movement
    trade_date: date
    settlement_date: date
    quantity: Decimal | None
    accounts: Collection[str] = ()
    parts: Collection[Decimal] = ()


class OwnBusiness(NamedTuple):
    """The accounts and the counterparties' BICs of the trades that the node instructs; None if not known."""

    accounts: Collection[str] | None = None
    counterparties: Collection[str] | None = None

    def excludes(self, allegement: SettlementAllegement) -> bool:
        """Return whether an allegement shows by itself that the firm instructs such business elsewhere."""
        if allegement.transaction_type not in (None, _TRADE):
            return True
        if self.accounts is not None and (allegement.account or "").lstrip("0") not in self.accounts:
            return True
        # An agent alone may act for any counterparty.
        if self.counterparties is None or not any(allegement.chain[1:][-1:]):
            return False
        return all(bic[:BIC_OF_FIRM] not in self.counterparties for bic in allegement.chain)


def compare_instruction(
    allegement: SettlementAllegement, instruction: SettlementInstruction, isin: str | None
) -> tuple[Discrepancy, ...]:
    """List the stated fields that differ from an instruction. isin: of the alleged security, if known."""
    party = ConfirmedParty(
        agent=next(iter(allegement.chain), None), participant=allegement.participant, issuer=allegement.issuer
    )
    # Between two depositories, each side names the other's.
    is_own_place = is_same_depository(allegement.place or "", instruction.own_depository or "")
    details = ConfirmedDetails(
        isin=isin,
        movement=_get_own_movement(allegement),
        is_free=allegement.is_free,
        quantity_type=allegement.quantity_type,
        price=allegement.price,
        percent=allegement.percent,
        trade_date=allegement.trade_date,
        settlement_date=allegement.settlement_date,
        account=allegement.account,
        place=None if is_own_place else allegement.place,
        delivering=party,
        receiving=party,
    )
    return (*_compare_figures(allegement, instruction), *compare_details(details, instruction))


def _compare_figures(
    allegement: SettlementAllegement, instruction: SettlementInstruction
) -> Iterator[Discrepancy]:
    amount, net = allegement.amount, instruction.net
    # A longer common reference has no place in an instruction.
    common = instruction.common if len(instruction.common or "") <= REFERENCE_CHARACTERS else None
    return _select_differing(
        ("quantity", allegement.quantity, instruction.quantity),
        (
            "amount",
            f"{plain(abs(amount.amount))} {amount.currency}" if amount else None,
            f"{plain(abs(net.amount))} {net.currency}",
        ),
        ("transaction_type", allegement.transaction_type, _TRADE),
        ("common", allegement.common, common),
    )


def compare_terms(
    allegement: SettlementAllegement, terms: FundTerms, *, is_block: bool
) -> tuple[Discrepancy, ...]:
    """List the key terms that differ. Amounts are left out: the counterparty's may still be withheld."""
    quantity, account = allegement.quantity, allegement.account
    is_part = (
        is_block
        and quantity is not None
        and (quantity in terms.parts if terms.parts else quantity <= (terms.quantity or 0))
    )
    pairs = _select_differing(
        ("direction", _get_own_movement(allegement), terms.movement),
        ("quantity", None if is_part else quantity, terms.quantity),
        ("trade_date", allegement.trade_date, terms.trade_date),
        ("settlement_date", allegement.settlement_date, terms.settlement_date),
        ("account", None if account in terms.accounts else account, " / ".join(terms.accounts) or None),
    )
    return tuple(pairs)


def _get_own_movement(allegement: SettlementAllegement) -> Movement | None:
    return _OPPOSITE[allegement.movement] if allegement.movement else None


def _select_differing(*pairs: tuple[str, object, object]) -> Iterator[Discrepancy]:
    for field, *values in pairs:
        if None not in values and values[0] != values[1]:
            yield Discrepancy(
                field, *(plain(one) if isinstance(one, Decimal) else str(one) for one in values)
            )


def is_fitting(allegement: SettlementAllegement, fund: AllegedFund) -> bool:
    """Return whether an allegement may be about a fund."""
    differing = fund.fields & KEY_TERMS
    if fund.is_named or not differing:
        return True
    if len(differing) > 1:
        return False
    # With another agent too, it is another counterparty's trade in the same security.
    if differing & _OF_ANOTHER_TRADE:
        return "agent" not in fund.fields
    # If the only stated date differs, it may be the same order on another day.
    return "security" not in differing and None not in (allegement.trade_date, allegement.settlement_date)


def list_matches(funds: Iterable[AllegedFund]) -> list[AllegedFund]:
    """List the matched funds whose instruction can have matched the alleged one, the earliest first."""
    matched = (one for one in funds if one.state is FundState.MATCHED)
    found = [one for one in matched if not one.may_be_another_trade]
    return sorted(found, key=lambda one: one.matched.format() if one.matched else "")


def select_ties(
    funds: Sequence[AllegedFund],
    times: Iterable[ReportTime],
    used: Collection[str] = (),
    *,
    is_excluded: bool = False,
) -> list[AllegedFund]:
    """Select the best of some fitting funds. A matched one comes alone, and ends the allegement.

    times: when the allegement was received, and when it was prepared. used: the matched instructions that
    have ended another allegement. is_excluded: by `OwnBusiness`.
    """
    funds = [one for one in funds if one.is_named] or funds
    # A fund that needs no item must not hide what may be another trade.
    fitting = [
        one
        for one in funds
        if one.state is not FundState.MATCHED
        and not (one.state is FundState.MANUAL and one.may_be_another_trade)
    ]
    received, prepared = times
    for one in list_matches(funds):
        orders = [time.compare(one.matched) if one.matched else None for time in (received, prepared)]
        # An equal allegement may only have crossed the match. Another one needs a time to prove that.
        is_new = orders[1] is not Order.EARLIER if one.differences else orders[1] is Order.LATER
        is_later = orders[0] is Order.LATER and is_new
        fitting.append(replace(one, state=FundState.SURPLUS) if is_later or one.reference in used else one)
    if is_excluded:
        fitting = [one for one in fitting if one.is_named or _is_mislabelled(one)]
    best = _select_best(fitting)
    if best[1:] and all("quantity" in one.fields and not one.is_named for one in best):
        return []  # the firm has traded this security that day, but nothing points to one of the trades
    # Of equal instructions, the counterparty's can be waiting only for one that has not matched.
    return [one for one in best if one.state is not FundState.MATCHED] or best[:1]


def _is_far_apart(amounts: Discrepancy) -> bool:
    (alleged, currency), (own, own_currency) = amounts.confirmed.split(), amounts.instructed.split()
    return currency != own_currency or abs(Decimal(alleged) - Decimal(own)) > Decimal(own) * _CHARGES_MAX


def _is_mislabelled(fund: AllegedFund) -> bool:
    """Return whether a live trade is so close that the counterparty must have meant it."""
    is_live = fund.state not in (FundState.MANUAL, FundState.CANCELLED, FundState.SURPLUS)
    return is_live and not fund.fields & {"quantity", "direction"}


def _select_best(funds: Sequence[AllegedFund]) -> list[AllegedFund]:
    """Select those with the fewest doubts. Among those without any, the other fields decide."""
    fewest = min((one.doubts for one in funds), default=0)
    best = [one for one in funds if one.doubts == fewest]
    kinds = {frozenset(one.fields) for one in best}
    return [one for one in best if fewest or not any(kind < one.fields for kind in kinds)]
