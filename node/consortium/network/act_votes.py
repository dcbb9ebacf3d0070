"""Members' governance votes. A proposal passes once identical votes reach the quorum for its kind.

A vote is published in its member's own block, whose signature also signs the vote. To admit, remove or rekey
an added node, its owner's vote is the only one that counts.
"""

import hashlib
from collections.abc import Mapping
from typing import Annotated, Literal, NamedTuple, Self

from pydantic import Field, model_validator

from canonical.base import WHOLE_NUMBER_MAX, Canonical
from canonical.calendar import Calendar
from canonical.encoding import canonical_bytes
from canonical.identifiers import VISIBLE
from canonical.market import Market
from node.consortium.network.network_file import (
    Institution,
    Member,
    NetworkDeadlines,
    Relationship,
    Security,
    SpName,
)

PART_MAX = 1_000
INSTALLED_MAX = 64
LISTED_MAX = 200  # relationships or securities in one act

ContractId = Annotated[str, Field(pattern=r"^[a-z][a-z0-9_]*/[1-9][0-9]*:[0-9a-f]{64}$")]
"""A contract's name and digest, as node.pipeline.contracts.identity builds it."""
Digest = Annotated[str, Field(pattern=r"^[0-9a-f]{64}$")]
Position = Annotated[int, Field(ge=0, le=WHOLE_NUMBER_MAX)]


class Quorum(NamedTuple):
    """The fraction `part`/`of` of members that a vote needs. over: strictly more than that fraction."""

    over: bool
    part: int
    of: int

    def needed(self, members: int) -> int:
        """Return how many votes are needed among `members` members, at least one."""
        if self.over:
            return members * self.part // self.of + 1
        return max(1, -(-members * self.part // self.of))

    @property
    def fault(self) -> str | None:
        """An error text if the quorum can never be reached, else None."""
        if self.part > self.of or (self.over and self.part == self.of):
            return f"a quorum of {self} of the members can never be reached"
        return None

    def __str__(self) -> str:
        return f"{'more than' if self.over else 'at least'} {self.part}/{self.of}"


MAJORITY = Quorum(over=True, part=1, of=2)
DEFAULT_QUORUMS: Mapping[str, Quorum] = {
    "admit_member": MAJORITY,
    "remove_member": MAJORITY,
    "replace_member_key": MAJORITY,
    "activate_contract": MAJORITY,
    "stop_contract": Quorum(over=False, part=1, of=3),
    "set_quorum": MAJORITY,
    "admit_institution": MAJORITY,
    "list_securities": MAJORITY,
    "set_calendar": MAJORITY,
    "set_deadlines": MAJORITY,
}
"""The quorum for each kind of vote, until the members vote to change it."""


class Vote(Canonical):
    """Base of members' governance votes. Votes with identical content add up."""

    @property
    def kind(self) -> str:
        """The kind of vote, which selects its quorum."""
        return str(type(self).model_fields["act"].default)


class AdmitMember(Vote):
    """A vote to admit an SP as a member of the network."""

    act: Literal["admit_member"] = "admit_member"
    member: Member


class RemoveMember(Vote):
    """A vote to remove a member. Its later blocks are ignored and its delegations end."""

    act: Literal["remove_member"] = "remove_member"
    sp: SpName


class ReplaceMemberKey(Vote):
    """A vote to replace the key with which an SP signs its blocks."""

    act: Literal["replace_member_key"] = "replace_member_key"
    sp: SpName
    signing_key: str


class ActivateContract(Vote):
    """A vote to make a contract (a matching version) decide all entries from some position on.

    since: that position; or notice: so many entries after the deciding vote; with neither, at once. While
    matching is stopped neither is allowed, and the contract resumes from the stop.
    """

    act: Literal["activate_contract"] = "activate_contract"
    contract: ContractId
    since: Position | None = None
    notice: Position | None = None

    @model_validator(mode="after")
    def _one_beginning(self) -> Self:
        if self.since is not None and self.notice is not None:
            raise ValueError(
                "a matching version starts at a position or after a notice period: give only one"
            )
        return self


class StopContract(Vote):
    """A vote to stop matching from the next ledger position until a contract is activated.

    reason: a public note for operators. Earlier decisions stand.
    """

    act: Literal["stop_contract"] = "stop_contract"
    reason: Annotated[str, Field(max_length=200), VISIBLE] = ""


class SetQuorum(Vote):
    """A vote to change the quorum for one kind of vote.

    about: that kind. part, of: the fraction of members. over: strictly more than that fraction is needed.
    """

    act: Literal["set_quorum"] = "set_quorum"
    about: str
    over: bool
    part: Annotated[int, Field(ge=0, le=PART_MAX)]
    of: Annotated[int, Field(ge=1, le=PART_MAX)]


class AdmitInstitution(Vote):
    """A vote to admit an institution and its relationships. The institution then chooses its own SPs."""

    act: Literal["admit_institution"] = "admit_institution"
    institution: Institution
    relationships: Annotated[tuple[Relationship, ...], Field(max_length=LISTED_MAX)] = ()


class ListSecurities(Vote):
    """A vote to add securities to the master data, or to update their names and codes."""

    act: Literal["list_securities"] = "list_securities"
    securities: Annotated[tuple[Security, ...], Field(min_length=1, max_length=LISTED_MAX)]


class SetCalendar(Vote):
    """A vote to add a business day calendar, or replace the one with the same name."""

    act: Literal["set_calendar"] = "set_calendar"
    calendar: Calendar


class SetDeadlines(Vote):
    """A vote to set the times of reminders about open trades, for trade dates after the vote passes."""

    act: Literal["set_deadlines"] = "set_deadlines"
    deadlines: NetworkDeadlines


class SetMarket(Vote):
    """A vote to add or replace a market's definition, for trade dates after the vote passes."""

    act: Literal["set_market"] = "set_market"
    market: Market

    @property
    def kind(self) -> str:
        """The kind "set_calendar": a market needs the same quorum as a calendar."""
        return "set_calendar"


class EnableTakeover(Vote):
    """A vote to let each member's standby take over from its active host (node.core.ledger.host_epoch)."""

    act: Literal["enable_takeover"] = "enable_takeover"

    @property
    def kind(self) -> str:
        """The kind "replace_member_key": both votes change whose blocks count for a member."""
        return "replace_member_key"


class WithdrawVote(Canonical):
    """A member's withdrawal of its vote on an undecided proposal. proposal: its id."""

    act: Literal["withdraw"] = "withdraw"
    proposal: Digest


class InstalledContracts(Canonical):
    """A member's announcement of all contracts installed on its node, replacing its earlier one."""

    act: Literal["installed"] = "installed"
    contracts: Annotated[tuple[ContractId, ...], Field(max_length=INSTALLED_MAX)]


def act_digest(act: Canonical) -> str:
    """Return the digest that identical governance acts share, 64 hexadecimal digits."""
    return hashlib.sha256(b"yakujo act 1\n" + canonical_bytes(act)).hexdigest()
