"""A settlement chain: the parties from the depository's participant to the buyer or seller."""

from collections.abc import Iterable
from typing import Annotated, Final, LiteralString

from pydantic import Field

from canonical.base import Canonical, Term
from canonical.identifiers import Reference
from canonical.problems import Rule, violation

INTERMEDIARIES_MAX: Final = 2  # MT and ISO 20022 have room for five parties


class ChainRole(Term):
    """A party's role, in the order of the chain."""

    AGENT = "agent"  # the depository's participant: DEAG and REAG, Pty1, 784=30
    INTERMEDIARY = "intermediary"  # DEI2 and REI2, then DEI1 and REI1; 784=29 and 31
    CUSTODIAN = "custodian"  # the owner's custodian, if that is not the agent: DECU and RECU, 784=28
    OWNER = "owner"  # SELL and BUYR, the last Pty, 784=27


class ChainParty(Canonical):
    """One party in the chain from the settlement agent to the owner of the securities."""

    role: ChainRole
    """The parties of a chain are in the order of these roles."""
    party: Reference | None = None
    """A BIC, a code as `SCHEME/number`, or a name. Absent for an owner that is the trading firm or its fund,
    and for an agent that has only a participant number."""
    account: Reference | None = None
    """The party's account at the party before it. The agent's account is at the depository."""


Chain = Annotated[tuple[ChainParty, ...], Field(min_length=1, max_length=INTERMEDIARIES_MAX + 3)]


def complete_chain(
    parties: Iterable[ChainParty], agent: str | None, account: str | None
) -> tuple[ChainParty, ...]:
    """Return a chain in order, from `agent` to the owner with `account`. Raises a validation error."""
    stated = tuple(parties)
    agents, between, custodians, owners = ([one for one in stated if one.role is role] for role in ChainRole)
    if max(len(agents), len(custodians), len(owners)) > 1 or len(between) > INTERMEDIARIES_MAX:
        text: LiteralString = "a chain has at most one agent, two intermediaries, one custodian and one owner"
        raise violation(Rule.NOT_ALLOWED, text)
    if (between and not custodians) or any(one.party is None for one in (*between, *custodians)):
        raise violation(Rule.REQUIRED, "the chain has a gap: name its custodian, and each intermediary")
    first = agents[0] if agents else ChainParty(role=ChainRole.AGENT)
    last = owners[0] if owners else ChainParty(role=ChainRole.OWNER)
    if (agent and first.party not in (None, agent)) or (account and last.account not in (None, account)):
        text = "agent and account differ from the chain's agent and its owner's account: state them once"
        raise violation(Rule.NOT_ALLOWED, text)
    first = first.model_copy(update={"party": first.party or agent})
    return (first, *between, *custodians, last.model_copy(update={"account": last.account or account}))
