"""Builds one side's settlement chain from the parties that a standard message states."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

from adapters.mapping.standards.settlement_parties import Position, StatedParty
from canonical.chain import INTERMEDIARIES_MAX, ChainParty, ChainRole
from canonical.message import Role
from canonical.settlement.annotations import Annotation, AnnotationKind
from canonical.settlement.participants import is_among, is_bic, list_details
from canonical.trade import Settlement, SettlementSide

_OF_SECURITIES: Final = (Position.AGENT, Position.INTERMEDIARY, Position.CUSTODIAN, Position.OWNER)
_SUB_CUSTODIAN: Final = "784=31"
_NEXT_TO_AGENT: Final = ("95DEI2", "95REI2", "Pty2", _SUB_CUSTODIAN)


class StatedChain:
    """The parties that a message states for one side. A custodian counts only if it is not the agent."""

    def __init__(self, side: Role, parties: Sequence[StatedParty]) -> None:
        self.side, self.parties = side, parties
        custodians, between = self._at(Position.CUSTODIAN), self._at(Position.INTERMEDIARY)
        is_fix = any(one.field.startswith("784") for one in custodians)
        agents = self._at(Position.AGENT) or [
            one for one in between if is_fix and one.field == _SUB_CUSTODIAN
        ]
        names = [one.name for one in agents]
        is_agent = (is_fix and not agents and not between) or any(
            is_among(one.name, names) for one in custodians
        )
        self._agents = [*custodians, *agents] if is_agent else agents
        self._custodians = [] if is_agent else [one for one in custodians if one.name]
        self._between = [
            one for one in between if self._custodians and one.name and not is_among(one.name, names)
        ]
        # An account under a custodian is its omnibus account, except in a FIX chain that ends there.
        holders = self._at(Position.OWNER)
        if not self._custodians:
            holders += self._agents
        elif is_fix and not holders:
            holders = custodians
        self._account = next((one.account for one in holders if one.account), None)

    def _at(self, position: Position) -> list[StatedParty]:
        return [one for one in self.parties if one.position is position]

    def complete(self, details: Settlement, every: Sequence[StatedParty]) -> Settlement:
        """Give the side its chain, and the agent, place and cash account that the mapping has not read."""
        side = self._with_chain(getattr(details, self.side.value) or SettlementSide())
        if side == SettlementSide():
            return details
        if side.cash_account is None:
            holders = (*self._at(Position.CASH_OWNER), *self._at(Position.CASH_AGENT))
            cash = (one.account for one in holders if not one.name)
            side = side.model_copy(update={"cash_account": next(filter(None, cash), None)})
        place = details.place or _first_bic([one for one in every if one.field == "784=10"])
        return details.model_copy(update={self.side.value: side, "place": place})

    def _with_chain(self, read: SettlementSide) -> SettlementSide:
        if read.chain is not None:  # the firm's own mapping has read it
            return read
        custodians = [one.name for one in self._custodians]
        agent, number = (None if one in custodians else one for one in (read.agent, read.participant))
        if agent is None and number is None:
            agent = _first_bic(self._agents)
            number = next((one.name for one in self._agents if one.is_participant), None)
        is_from_chain = read.account is None or any(one.account == read.account for one in self.parties)
        account = self._account if is_from_chain else read.account
        return replace(
            read, agent=agent, participant=number, account=account, chain=tuple(self._build_chain()) or None
        )

    def _build_chain(self) -> Iterator[ChainParty]:
        if account := self._find_other_account(self._agents):
            yield ChainParty(role=ChainRole.AGENT, account=account)
        between = sorted(self._between, key=lambda one: one.field not in _NEXT_TO_AGENT)
        for name in list(dict.fromkeys(one.name for one in between))[:INTERMEDIARIES_MAX]:
            yield self._build_party(ChainRole.INTERMEDIARY, [one for one in between if one.name == name])
        if self._custodians:
            yield self._build_party(ChainRole.CUSTODIAN, self._custodians)
        if owners := [one for one in self._at(Position.OWNER) if one.name]:
            yield ChainParty(role=ChainRole.OWNER, party=_first_bic(owners) or owners[0].full_name)

    def _build_party(self, role: ChainRole, entries: Sequence[StatedParty]) -> ChainParty:
        name = _first_bic(entries) or entries[0].full_name
        return ChainParty(role=role, party=name, account=self._find_other_account(entries))

    def _find_other_account(self, entries: Sequence[StatedParty]) -> str | None:
        return next((one.account for one in entries if one.account not in ("", self._account)), None)

    def list_unread(self, details: Settlement) -> Iterator[Annotation]:
        """Yield an annotation for each party and account that the side's details lack."""
        known = list_details(getattr(details, self.side.value))
        for party in self.parties:
            for one in list_missing(party, known):
                is_own = self._decides_own_instruction(party, one.value)
                if is_own:
                    yield one
                if not is_own or party in self._custodians:
                    yield one._replace(kind=AnnotationKind.CHAIN)

    def _decides_own_instruction(self, party: StatedParty, value: str) -> bool:
        """Return whether a value may be the receiver or an account of the side's own instruction."""
        if party.position not in _OF_SECURITIES or value == self._account:
            return True
        if value != party.name:
            return party.position is Position.OWNER
        if party in self._custodians:
            return is_bic(value) or _first_bic(self._custodians) is None
        if party.position is Position.OWNER:  # a bank there may be the custodian
            return is_bic(value)
        return not self._custodians


def _first_bic(parties: Sequence[StatedParty]) -> str | None:
    return next((one.name for one in parties if is_bic(one.name) and not one.scheme), None)


def list_missing(party: StatedParty, known: Sequence[str | None]) -> Iterator[Annotation]:
    """Yield an annotation for a party's name and for its account, unless they are known."""
    for value in (party.name, party.account):
        if value and not is_among(value, known):
            yield Annotation(AnnotationKind.DETAIL, party.field, value, party.side)
