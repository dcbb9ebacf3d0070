"""The simulation's custodians, for sales and several markets too, and their books against the truth."""

import re
from collections.abc import Iterator
from datetime import datetime, time
from decimal import Decimal
from typing import NamedTuple
from zoneinfo import ZoneInfo

from custodian_messages import MtMessage
from instruction_terms import Terms
from simulated_custodians import Instruction, SimulatedCustodians
from week_setup import name_custodian
from week_traffic import Settlement, Ssi, Trade, Week

SETTLES_AT = time(14)
DTC_DIGITS = 8  # an instruction has participant 0983 as 00000983


class MarketMessage(MtMessage):
    """An instruction to any bank, whose counterparty's agent may be named by its number at the depository."""

    def read(self, tag: str) -> str:
        """See MtMessage."""
        if tag.startswith("95P::") and (
            number := re.search(rf"^:95R::{tag[5:]}/\w+/(\S+)", self.body, re.MULTILINE)
        ):
            return number[1]
        return super().read(tag)

    def write_confirmation(self, number: int, *, is_delivery: bool, is_reversal: bool) -> str:  # noqa: ARG002 - a broker also buys
        """See MtMessage."""
        text = super().write_confirmation(
            number, is_delivery=not self.terms.receives, is_reversal=is_reversal
        )
        numbered = re.search(r"^:95R::[DR]EAG/\S+", self.body, re.MULTILINE)
        return re.sub(r":95P::[DR]EAG//\S+", numbered[0], text) if numbered else text

    def _write(self, number: int, kind: int, function: str, rest: str) -> str:
        provider = re.search(r"\{1:F01(\w{8})", self.head)[1]
        text = super()._write(number, kind, function, rest)
        return text.replace("CUSTJPJT", self.terms.agent, 1).replace("YKJOJPJT", provider, 1)


class WeekCustodians(SimulatedCustodians):
    """Custodians that accept each instruction, cancel what has not settled, and settle on the day."""

    def __post_init__(self) -> None:
        super().__post_init__()
        self.unanswered: list[Instruction] = []
        self.hand_over = self._take

    def _take(self, new: Instruction) -> bool:
        new.message = MarketMessage(new.message.body, new.message.head)
        self.unanswered.append(new)
        return True

    async def answer(self) -> None:
        """Answer all that has arrived."""
        while self.unanswered:
            one = self.unanswered.pop(0)
            if one.cancels:
                await self.answer_cancellation(
                    one, "DEND" if self.books[one.cancels].state == "settled" else "CAND"
                )
            else:
                await self._send_status(one, "PACK")

    async def settle(self, country: str, day: datetime) -> None:
        """Confirm a market's open instructions that are due."""
        for one in self.list_live():
            terms = one.message.terms
            if (
                one.state == "open"
                and terms.place[4:6] == country
                and terms.settlement_date <= f"{day:%Y%m%d}"
            ):
                await self.confirm(one)


def list_settlement_runs(week: Week) -> list[tuple[datetime, str]]:
    """List when each market's custodians confirm the day's settlements."""
    return [
        (datetime.combine(day, SETTLES_AT, ZoneInfo(zone)), country)
        for day in week.days
        for country, zone in week.market_zones.items()
    ]


class Expected(NamedTuple):
    """An instruction that the truth requires, or allows until it is cancelled."""

    trade: Trade
    custodian: str
    terms: Terms
    their_participant: str
    is_final: bool

    def list_differences(self, found: Instruction) -> list[str]:
        """Compare an instruction. It may name the other agent by number, and omit the other account."""
        terms = found.message.terms
        number = self.their_participant
        if terms.their_agent == (number.zfill(DTC_DIGITS) if terms.place.startswith("DTCY") else number):
            terms = terms._replace(their_agent=self.terms.their_agent)
        currency, amount = terms.amount[:3], terms.amount[3:]
        return terms._replace(
            amount=currency + format_number(Decimal(amount.replace(",", "."))),
            their_account=terms.their_account or None,
        ).list_differences(self.terms)


class Reconciliation(NamedTuple):
    """The custodians' books against the truth. stale: trades whose live instruction a correction outdated."""

    wrong: list[tuple[Trade, str]]
    stale: list[Trade]
    missing: list[Trade]


def reconcile(week: Week, custodians: SimulatedCustodians) -> Reconciliation:
    """Pair each instruction at a custodian with one of the truth, which serves only once."""
    every = list(list_expected(week))
    unused, found = dict(enumerate(every)), Reconciliation([], [], [])
    instructions = [one for one in custodians.books.values() if not one.cancels]
    for one in sorted(instructions, key=lambda one: one.state == "cancelled"):
        key = (one.custodian, one.message.terms.isin)
        alike = {
            number: expected.list_differences(one)
            for number, expected in enumerate(every)
            if (expected.custodian, expected.terms.isin) == key
        }
        equal = [number for number, differences in alike.items() if not differences]
        if one.state == "cancelled" and equal:
            continue
        if free := [number for number in equal if number in unused]:
            expected = unused.pop(free[0])
            if not expected.is_final:
                found.stale.append(expected.trade)
        elif equal:
            found.wrong.append((every[equal[0]].trade, f"{one.custodian} has an instruction twice"))
        else:
            assert alike, f"{one.custodian} has a security that its firm never traded: {one.message.terms}"
            nearest = min(alike, key=lambda number: len(alike[number]))
            found.wrong.append((every[nearest].trade, f"{one.custodian} has {'; '.join(alike[nearest])}"))
    found.missing.extend(expected.trade for expected in unused.values() if expected.is_final)
    return found


def list_expected(week: Week) -> Iterator[Expected]:
    """Yield both parties' instructions for each settlement, the final ones first. A guest gets none."""
    firms = {firm.code: firm for firm in week.firms}
    for is_final in (True, False):
        for trade in week.trades:
            for one in trade.settlements if is_final else trade.superseded:
                for own, other in ((one.buyer, one.seller), (one.seller, one.buyer)):
                    if firms[own.firm].channel != "guest":
                        terms = expect_terms(one, own, other, firms[other.firm].bic)
                        yield Expected(trade, name_custodian(own.firm), terms, other.participant, is_final)


def expect_terms(settlement: Settlement, own: Ssi, other: Ssi, counterparty: str | None) -> Terms:
    return Terms(
        receives=own is settlement.buyer,
        isin=settlement.isin,
        quantity=f"UNIT/{format_number(settlement.quantity)}",
        amount=settlement.currency + format_number(settlement.net),
        trade_date=f"{settlement.trade_date:%Y%m%d}",
        settlement_date=f"{settlement.settlement_date:%Y%m%d}",
        place=own.place,
        agent=own.agent[:8],
        account=own.account,
        counterparty=counterparty,
        their_agent=other.agent,
        their_account=other.account,
    )


def format_number(value: Decimal) -> str:
    """Write a number as SWIFT does, without trailing zeros."""
    whole, _, fraction = f"{value.normalize():f}".partition(".")
    return f"{whole},{fraction}"
