"""Report the governance proposals and decisions in a node's store."""

from node.base.printed import PrintedModel
from node.governance.act_submission import SubmissionError
from node.inspection.view import View
from node.network.act import Agreement
from node.network.act_words import deadlines_in_words, in_words
from node.network.market_words import market_in_words
from node.register.proposals import Proposal, State
from node.register.register import Register
from node.register.stored import stored_register

PREFIX_DIGITS_MIN = 4


class WordShown(PrintedModel):
    """One approval of a proposal, and its ledger position. by: a member, or an institution's LEI."""

    by: str
    position: int


class DecisionShown(PrintedModel):
    """A governance proposal and its state. act: its description. said, needed: approvals given and required.

    ended: the position at which it was decided, withdrawn or made obsolete. effective_from: the first
    position to which it applies. document: the id of the agreed document, which only its two sides can read.
    """

    id: str
    kind: str
    act: str
    said: tuple[WordShown, ...]
    needed: int
    state: State
    ended: int | None
    effective_from: int | None
    document: str | None = None


class ChoiceShown(PrintedModel):
    """The matching version (`contract`) in force from a position on; None if matching is stopped."""

    since: int
    contract: str | None


class Decisions(PrintedModel):
    """All governance proposals, in the order first proposed, and the settings that result.

    contracts: matching versions by position, including future ones. installed: the versions that each member
    reports. quorums: the votes needed per kind of act, as text. deadlines, markets: the network's, as text.
    """

    decisions: tuple[DecisionShown, ...]
    contracts: tuple[ChoiceShown, ...]
    installed: dict[str, tuple[str, ...]]
    quorums: dict[str, str]
    deadlines: tuple[str, ...]
    markets: tuple[str, ...] = ()


def decisions_of(view: View) -> Decisions:
    """Read all governance proposals and decisions that this node knows."""
    register = stored_register(view.connection, view.network)
    members = len(register.now.members)
    return Decisions(
        decisions=tuple(_shown(one, register) for one in register.proposals.all),
        contracts=tuple(ChoiceShown(since=c.since, contract=c.contract) for c in register.contracts.all),
        installed=dict(sorted(register.installed.items())),
        quorums={
            kind: f"{quorum}: {quorum.needed(members)} of {members}"
            for kind, quorum in sorted(register.quorums.items())
        },
        deadlines=tuple(map(deadlines_in_words, register.now.deadlines)),
        markets=tuple(map(market_in_words, register.now.markets)),
    )


def proposal_of(register: Register, prefix: str, *, pending: bool = False) -> Proposal:
    """Find the last proposal with an id prefix. pending: undecided ones only. Raises SubmissionError."""
    if len(prefix) < PREFIX_DIGITS_MIN:
        raise SubmissionError(
            f"give at least {PREFIX_DIGITS_MIN} digits of the id that `yakujo decisions` shows"
        )
    among = register.proposals.open if pending else register.proposals.all
    found = {one.id: one for one in among if one.id.startswith(prefix.lower())}
    if len(found) > 1:
        raise SubmissionError(f"{prefix} begins the ids of {len(found)} proposals: give more digits")
    for one in found.values():
        return one
    raise SubmissionError(f"no {'pending ' if pending else ''}proposal has an id that begins with {prefix}")


def _shown(one: Proposal, register: Register) -> DecisionShown:
    return DecisionShown(
        id=one.id,
        kind=str(type(one.act).model_fields["act"].default),
        act=in_words(one.act),
        said=tuple(WordShown(by=by, position=at) for by, at in sorted(one.said.items(), key=lambda s: s[1])),
        needed=register.needed_for(one.act) if one.state is State.PENDING else one.needed,
        state=one.state,
        ended=one.ended,
        effective_from=one.since,
        document=one.act.document if isinstance(one.act, Agreement) else None,
    )
