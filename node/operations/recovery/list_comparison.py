"""Pair the rows of a custodian's list with the instructions that a quarantine holds.

A paired instruction is never sent, and every other one is. So a missed pair settles twice, and a wrong pair
leaves one trade unsettled and later cancels the wrong instruction. Each row must therefore be accounted for:

- The node has sent its reference: there is nothing to do.
- It names a held instruction: their terms must be equal.
- Otherwise it must state its security and direction too: its own trade may not have been resent, and another
  may share the other terms. It takes the first free held instruction with its terms, but only if all of those
  would settle alike. If they differ in something that the list does not state, a person chooses.
"""

import sqlite3
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import Final

from canonical.settlement.instruction import SettlementInstruction
from canonical.settlement.next_step import Standing, list_changes
from node.consortium.setup.settings import ClientSettings, SettingsError
from node.core.base.list_files import FAULTS_MAX
from node.operations.recovery.custodian_list import REQUIRED_TERMS, ListedInstruction
from node.pipeline.funds.custodians import find_holders
from node.pipeline.settlement.records.holds import HoldReason, list_undismissed
from node.pipeline.settlement.records.records import InstructionRecord, find_instruction

_LIVE: Final = (Standing.INSTRUCTED, Standing.SETTLED, Standing.KEPT, Standing.CANCELLING)
_IDENTIFYING: Final = ("ISIN", "direction")
_ADD_TERMS: Final = (
    "add the custodian's quantity, amount, date and account, as in 100 2510.50 2027-01-05 1234567"
)
_REMEDY: Final = (
    "Nothing is released. Correct each line, have the clients resend its trade, or have the custodian cancel "
    "it and delete the line. To choose a held instruction yourself, write its reference after the "
    'custodian\'s, or in a column "held instruction"'
)


def compare_list(
    connection: sqlite3.Connection,
    clients: Sequence[ClientSettings],
    custodian: ClientSettings,
    rows: Iterable[ListedInstruction],
    paired: Mapping[str, str],
) -> dict[str, str]:
    """Return the held instructions that a custodian already has, each with its reference there.

    paired: the same, from earlier lists. Raises SettingsError for the rows that are not accounted for.
    """
    comparison = _Comparison(connection, custodian.institution, paired)
    unknown = [row for row in rows if not comparison.take_named(row)]
    candidates = defaultdict[tuple[object, ...], list[SettlementInstruction]](list)
    for held in _list_candidates(connection, clients, custodian, comparison.pairs):
        candidates[_key(_list_terms(held))].append(held)
    comparison.pair_by_terms(unknown, candidates)
    if faults := comparison.faults:
        more = [f"and {len(faults) - FAULTS_MAX:,} more"] if len(faults) > FAULTS_MAX else []
        raise SettingsError("\n".join((*faults[:FAULTS_MAX], *more, _REMEDY)))
    return {held: theirs for held, theirs in comparison.pairs.items() if held not in paired}


class _Comparison:
    """The pairs and faults that one list has given so far."""

    def __init__(self, connection: sqlite3.Connection, lei: str, paired: Mapping[str, str]) -> None:
        self._connection, self._lei = connection, lei
        self.pairs, self.faults = dict(paired), list[str]()
        self._listed = set(paired.values())

    def take_named(self, row: ListedInstruction) -> bool:
        """Account for a row by its references; return False if only its terms can."""
        reference = row.held or row.reference
        record = find_instruction(self._connection, reference)
        if not row.reference:
            self._reject(row, "write the instruction's reference of 16 characters, which begins with Y")
        elif record is None and not row.held:
            return False
        elif record is None or (record.institution, record.instruction.reference) != (self._lei, reference):
            self._reject(row, f"this node has no instruction {reference} of this firm")
        else:
            self._take_record(row, record)
        return True

    def _take_record(self, row: ListedInstruction, record: InstructionRecord) -> None:
        reference = record.instruction.reference
        is_renamed = reference != row.reference
        if record.standing not in _LIVE:
            self._reject(row, f"{reference} is {record.standing} here")
        elif record.hold is None and is_renamed:
            self._reject(row, f"{reference} has been sent, so {row.reference} is a duplicate")
        elif is_renamed and find_instruction(self._connection, row.reference) is not None:
            self._reject(row, f"{row.reference} is another instruction of this node than {reference}")
        elif reference in self.pairs:
            self._reject(row, f"{reference} is listed twice")
        elif record.hold and record.hold.reason is not HoldReason.DISMISSED and self._admit(row, _ADD_TERMS):
            self.pairs[reference] = row.reference
            self._reject(row, *_list_differences(row, record.instruction))

    def pair_by_terms(
        self,
        rows: Iterable[ListedInstruction],
        candidates: Mapping[tuple[object, ...], Sequence[SettlementInstruction]],
    ) -> None:
        """Pair rows with unknown references. candidates: by their required terms."""
        groups = defaultdict[frozenset[object], list[ListedInstruction]](list)
        for row in rows:
            if not self._admit(row, f"this node has no instruction {row.reference}: {_ADD_TERMS}"):
                continue
            if lacking := " and ".join(name for name in _IDENTIFYING if name not in row.terms):
                self._reject(row, f"{row.reference} may be another trade's: add a column for its {lacking}")
            else:
                groups[frozenset(row.terms.items())].append(row)
        for equal in sorted(groups.values(), key=lambda some: -len(some[0].terms)):  # the most precise first
            free = (
                one for one in candidates.get(_key(equal[0].terms), ()) if one.reference not in self.pairs
            )
            fitting = [one for one in free if not _list_differences(equal[0], one)]
            if rival := next((one for one in fitting if _list_distinctions(fitting[0], one)), None):
                names = ", ".join(_list_distinctions(fitting[0], rival))
                for row in equal:
                    self._reject(
                        row, f"{fitting[0].reference} and {rival.reference} fit, but differ in: {names}"
                    )
                continue
            self.pairs |= {one.reference: row.reference for one, row in zip(fitting, equal, strict=False)}
            for row in equal[len(fitting) :]:
                self._reject_unpaired(row, (one for some in candidates.values() for one in some))

    def _reject_unpaired(self, row: ListedInstruction, held: Iterable[SettlementInstruction]) -> None:
        """Reject a row, and name an instruction that differs in one term: a trade or SSI may have changed."""
        free = (
            (one for one in held if one.reference not in self.pairs) if len(self.faults) < FAULTS_MAX else ()
        )
        near = next((found for one in free if len(found := _list_differences(row, one)) == 1), ())
        self._reject(
            row, ": ".join((f"no held instruction is left with the terms of {row.reference}", *near))
        )

    def _admit(self, row: ListedInstruction, if_incomplete: str) -> bool:
        """Return whether a row is new and states usable terms; otherwise reject it."""
        faults = row.faults or ([if_incomplete] if None in _key(row.terms) else [])
        if row.reference in self._listed:
            faults = [f"{row.reference} is listed twice"]
        self._listed.add(row.reference)
        self._reject(row, *faults)
        return not faults

    def _reject(self, row: ListedInstruction, *faults: str) -> None:
        self.faults += (f"{row.place}: {one}" for one in faults)


def _list_candidates(
    connection: sqlite3.Connection,
    clients: Sequence[ClientSettings],
    custodian: ClientSettings,
    paired: Collection[str],
) -> Iterator[SettlementInstruction]:
    """Yield the firm's held instructions, also overdue ones, except those for its other custodians."""
    lei = custodian.institution
    custodians = [one for one in clients if one.instructions and one.institution == lei]
    for reference in list_undismissed(connection, lei):
        record = find_instruction(connection, reference)
        if record is None or record.instruction.reference != reference or reference in paired:
            continue
        holders = find_holders(connection, custodians, lei, record.instruction.account) or [custodian.name]
        if record.hold is not None and record.standing is Standing.INSTRUCTED and custodian.name in holders:
            yield record.instruction


def _list_terms(held: SettlementInstruction) -> dict[str, object]:
    return {
        "quantity": held.quantity,
        "amount": abs(held.net.amount),
        "settlement date": held.terms.settlement_date,
        "account": held.own_account,
        "ISIN": held.terms.instrument.isin,
        "direction": held.movement,
        "currency": held.net.currency,
        "trade date": held.terms.trade_date,
    }


def _key(terms: Mapping[str, object]) -> tuple[object, ...]:
    return tuple(map(terms.get, REQUIRED_TERMS))


def _list_differences(row: ListedInstruction, held: SettlementInstruction) -> list[str]:
    return [
        f"the custodian has the {name} {row.terms[name]}, but {held.reference} has {ours}"
        for name, ours in _list_terms(held).items()
        if row.terms.get(name, ours) != ours
    ]


def _list_distinctions(one: SettlementInstruction, other: SettlementInstruction) -> list[str]:
    """Name what would settle differently by two instructions."""
    changes = {*list_changes(one, other), *list_changes(other, one)}
    return sorted(changes | {"counterparty"} if one.counterparty != other.counterparty else changes)
