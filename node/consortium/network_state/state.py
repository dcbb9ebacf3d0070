"""The network state: the network file with all later governance acts applied.

Every node derives the same state from the same ledger. An act takes effect from the next entry. A rejected
act is stored with its reason and changes nothing.
"""

import datetime
import hashlib
from bisect import bisect_left
from collections.abc import Iterable, Mapping
from copy import deepcopy
from dataclasses import replace
from operator import itemgetter
from typing import Any

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey
from cryptography.hazmat.primitives.hpke import MLKEM768X25519PublicKey

from canonical.contracts import WITH_AGREED_TRADE
from canonical.rules import Rules
from canonical.rules.timetable import Deadlines
from canonical.rules.versions import RulesVersions
from node.consortium.network.act import (
    ActivateContract,
    AdmitInstitution,
    AdmitMember,
    AgreeRules,
    CorrectEntry,
    DeclareCodes,
    DeclareFunds,
    Delegate,
    DestroyDay,
    EnableTakeover,
    EndRelationship,
    GovernanceAct,
    InstalledContracts,
    InstitutionAct,
    JointStatement,
    ListSecurities,
    MembersAct,
    RemoveMember,
    ReplaceMemberKey,
    Revoke,
    SetCalendar,
    SetDeadlines,
    SetMarket,
    SetQuorum,
    StartRelationship,
    StopContract,
    Vote,
    WithdrawStatement,
    WithdrawVote,
    act_digest,
)
from node.consortium.network.act_mandates import DeclineRules, GrantMandate, SignByMandate
from node.consortium.network.act_moves import MoveFirm
from node.consortium.network.act_votes import DEFAULT_QUORUMS, Quorum
from node.consortium.network.network_file import Delegation, Institution, Network
from node.consortium.network_state import vote_checks as checks
from node.consortium.network_state.announced_keys import AnnouncedKeys
from node.consortium.network_state.contract_history import ContractHistory
from node.consortium.network_state.departures import Departures
from node.consortium.network_state.fund_rows import FundRows
from node.consortium.network_state.guests import GuestDirectory
from node.consortium.network_state.list_index import FundListIndex, SecurityListIndex, check_admission
from node.consortium.network_state.mandates import Mandates, StaffRecord
from node.consortium.network_state.master_data import (
    add_institution,
    apply_master_data,
    apply_vote,
    check_not_retroactive,
)
from node.consortium.network_state.member_changes import PastKeys, apply_statement, check_members, check_voter
from node.consortium.network_state.moves import FirmMoves
from node.consortium.network_state.proposals import ActRejectedError, Proposals
from node.consortium.network_state.relationship_starts import RelationshipStarts
from node.consortium.network_state.rules_history import LATEST, MandateClaim, RulesHistory
from node.consortium.network_state.state_encoder import StateEncoder
from node.consortium.securities.cross_reference import CrossReference
from node.consortium.securities.directory import SecurityDirectory
from node.core.keys.identity import verify_statement
from node.core.rules.mandate import MandateBounds

__all__ = ["ActRejectedError", "NetworkState"]

BOTH_SIDES = 2


class NetworkState:
    """The network's members, delegations and rules.

    Only the writer's thread changes it; results are immutable.

    genesis: the network file. public: the network after the last act. contracts: the matching version by
    position. installed: the contracts that each member has announced. quorums: by kind of vote. corrections:
    by position, each with where it was agreed. numbers: of each institution's last statement. shredded: each
    institution's destroyed days. beginnings: where relationships and delegations began.
    """

    def __init__(self, genesis: Network) -> None:
        self.genesis = genesis
        self.id = genesis.id
        self.public = genesis
        self.proposals = Proposals()
        self.contracts = ContractHistory(genesis.first_contract)
        self.installed: dict[str, tuple[str, ...]] = {}
        self.quorums: Mapping[str, Quorum] = DEFAULT_QUORUMS
        self.is_takeover_enabled = False
        self.agreed, self.mandates = RulesHistory(), Mandates()
        self.fund_rows, self.guests = FundRows(), GuestDirectory()
        self.corrections: dict[int, list[tuple[int, CorrectEntry]]] = {}
        self.shredded: dict[str, tuple[datetime.date, ...]] = {}
        self._shredded_at: dict[tuple[str, datetime.date], int] = {}
        self.numbers: dict[str, int] = {}
        self._past_keys = PastKeys(genesis)
        self.owners: Mapping[str, str] = self._past_keys.owners  # of each node that was ever added
        self._announced = AnnouncedKeys(genesis)
        self._history: list[tuple[int, Network]] = [(-1, genesis)]
        self.beginnings = RelationshipStarts(genesis, self.delegation, self._history)
        self.departures, self.moves = Departures(genesis), FirmMoves()
        self._digest: bytes | None = None
        self.encoder = StateEncoder()
        self.calendar_history = [(-1, genesis.calendars)]  # each with the position that set them
        self._security_list, self._fund_list = SecurityListIndex(), FundListIndex()
        self.cross_reference = CrossReference()
        self._securities: SecurityDirectory | None = None

    @property
    def now(self) -> Network:
        """The network after the last act, whose `by_lei` has the real names of this provider's guests."""
        return self.guests.add_names(self.public)

    @property
    def securities(self) -> SecurityDirectory:
        """The voted securities with `cross_reference`; another object after each change of either."""
        known, revision = self._securities, self.cross_reference.read_revision()
        if known is None or known.network is not self.now or known.revision != revision:
            known = self._securities = SecurityDirectory(self.now, self.cross_reference)
        return known

    def copy(self) -> "NetworkState":
        """Return an independent state that shares the immutable networks and acts."""
        shared = (*(one for _, one in self._history), *(one.act for one in self.proposals.all))
        return deepcopy(self, {id(one): one for one in (*shared, self._securities)})

    @property
    def signing_keys(self) -> dict[str, Ed25519PublicKey]:
        """The keys of all nodes, by name."""
        return self.public.signing_keys

    @property
    def pending(self) -> dict[str, tuple[Vote | JointStatement, tuple[str, ...]]]:
        """The undecided proposals by id, each with its act and its supporters."""
        return {one.id: (one.act, tuple(sorted(one.supporters))) for one in self.proposals.open}

    def is_relationship(self, broker: str, investor: str) -> bool:
        """Return whether this broker and investor have a relationship for confirming trades."""
        return (broker, investor) in self.public.first_rules

    def rules_versions(self, broker: str, investor: str, position: int) -> RulesVersions:
        """Return a relationship's rules for all trade dates, as of a position. All must be known here."""
        agreed = self.agreed.on(self.public, broker, investor, position)
        deadlines = self._deadlines_at(position)
        return replace(agreed, deadlines=deadlines) if deadlines else agreed

    def rules_for(
        self, broker: str, investor: str, trade_date: datetime.date, position: int = LATEST
    ) -> Rules:
        """Return a relationship's rules in force on a trade date, as of a ledger position.

        Raises RulesUnavailableError.
        """
        rules = self.agreed.select(self.public, (broker, investor), trade_date, position)
        return RulesVersions(rules, deadlines=self._deadlines_at(position)).on(trade_date)

    def find_start_problem(self, start: datetime.date, today: datetime.date, position: int) -> str | None:
        """Return why rules that are signed at a position cannot start on a trade date; None if they can."""
        if start > today:
            return None
        remedy = checks.find_backdating_remedy(
            self.contracts.at(position).contract, self.installed, self.public
        )
        text = f"the rules apply to trades from {start} on, but it is already {today}"
        return remedy and f"{text}: choose a later from_trade_date, or {remedy}"

    def _deadlines_at(self, position: int) -> tuple[tuple[datetime.date, Deadlines], ...]:
        return tuple((one.from_trade_date, one) for one in self.at(position).deadlines)

    def past_keys(self, sp: str) -> tuple[str, ...]:
        """Return all signing keys that an SP has had as a member, oldest first."""
        return self._past_keys.of(sp)

    def is_member(self, sp: str) -> bool:
        """Return whether an SP is currently a member or a member's added node, and so can publish."""
        return any(one.sp == sp for one in self.public.nodes)

    def provider_of(self, sp: str) -> str:
        """Return the member that runs or ran a node: an added node's owner, else `sp` itself."""
        return self.owners.get(sp, sp)

    def served_by(self, sp: str) -> frozenset[str]:
        """Return the LEIs of the institutions that an SP currently acts for."""
        return self.public.served_by(sp)

    def at(self, position: int) -> Network:
        """Return the network as it applied to the entry at a ledger position."""
        return self._history[bisect_left(self._history, position, key=itemgetter(0)) - 1][1]

    def delegation(self, lei: str, sp: str, position: int) -> Delegation | None:
        """Return an institution's delegation to an SP at a ledger position; None if there was none."""
        institution = self.at(position).by_lei.get(lei)
        return next((d for d in institution.delegations if d.sp == sp), None) if institution else None

    def served_throughout(self, sp: str, leis: Iterable[str], first: int, last: int) -> bool:
        """Return whether an SP acted for one of `leis` at every count of acts from `first` to `last`."""
        either = frozenset(leis)
        return all(network.served_by(sp) & either for _, network in self._history[first : last + 1])

    def reader_keys(self, broker: str, investor: str, day: datetime.date) -> list[MLKEM768X25519PublicKey]:
        """Return the public keys to which a relationship's day secret is encrypted, one per delegation."""
        return [*self.institution_reader_keys(broker, day), *self.institution_reader_keys(investor, day)]

    def institution_reader_keys(self, lei: str, day: datetime.date) -> list[MLKEM768X25519PublicKey]:
        """Return the public encryption keys of an institution's delegations that are valid on a day."""
        return [
            self._announced.reader_key(self._find_key_owner(lei, delegation), delegation, day)
            for delegation in self.public.by_lei[lei].delegations
            if delegation.is_valid_on(day)
        ]

    def reader_key(self, lei: str, sp: str, day: datetime.date) -> MLKEM768X25519PublicKey | None:
        """Return an SP's public encryption key for an institution's day; None without a delegation."""
        own = self._now(lei, sp)
        return self._announced.reader_key(self._find_key_owner(lei, own), own, day) if own else None

    def _find_key_owner(self, lei: str, delegation: Delegation) -> str:
        """Return whose day keys a delegation uses: a guest that repeats its sponsor's keys announces none."""
        sponsor = self.public.sponsors.get(lei, lei)
        shared = self._now(sponsor, delegation.sp)
        return sponsor if shared and shared.encryption_key == delegation.encryption_key else lei

    def next_number(self, lei: str) -> int:
        """Return the number that the institution's next governance statement must have."""
        return self.numbers.get(lei, 0) + 1

    @property
    def acts(self) -> int:
        """The number of governance acts that have changed the network so far."""
        return len(self._history) - 1

    def needed(self, kind: str) -> int:
        """Return how many members must vote for a proposal of this kind."""
        return self.quorums[kind].needed(len(self.public.members))

    def needed_for(self, act: Vote | JointStatement) -> int:
        """Return how many parties must support a vote or joint statement for it to take effect."""
        if self._past_keys.find_owner(act):
            return 1
        return self.needed(act.kind) if isinstance(act, Vote) else BOTH_SIDES

    def shredded_at(self, lei: str, day: datetime.date) -> int:
        """Return the ledger position at which an institution ordered a day destroyed."""
        return self._shredded_at[lei, day]

    def announce(self, sp: str, delegation: bytes, day: datetime.date, public: bytes) -> None:
        """Record an SP's public key for one delegation and day. Raises ActRejectedError."""
        self._announced.announce(sp, delegation, day, public)

    def announced_days(self, lei: str, sp: str) -> frozenset[datetime.date]:
        """Return the days for which an SP has announced keys for an institution."""
        own = self._now(lei, sp)
        return self._announced.days(self._find_key_owner(lei, own), own) if own else frozenset()

    def apply(
        self, sp: str, act: GovernanceAct, position: int, day: datetime.date, *, is_stored: bool = False
    ) -> bool:
        """Apply a governance act from a block of `sp`; return False if it still needs others' approval.

        day: the block's date in the network's time zone. Raises ActRejectedError if the act is rejected.
        is_stored: it was accepted before, so an admission is not compared with all firms and releases again.
        """
        if not self.is_member(sp):
            raise ActRejectedError(f"{sp} is not a member")  # removed earlier in the same block
        self._digest = None
        before = self.public
        match act:
            case WithdrawVote(proposal=name):
                self.proposals.withdraw(name, sp, position)
                in_effect = True
            case InstalledContracts():
                self.installed[sp] = act.contracts
                in_effect = True
            case MoveFirm():
                self._set_network(self.moves.apply(sp, act, self.public))
                self.departures.record_providers(self.public.by_lei[act.institution])
                in_effect = True
            case SignByMandate() | DeclineRules():
                in_effect = self._apply_staff_act(sp, act, position, day)
            case Vote():
                in_effect = self._vote(sp, act, position, day, is_stored=is_stored)
            case _:
                in_effect = self._apply_statement(act, position, day)
        if self.public is not before:
            self._history.append((position, self.public))
            if isinstance(act, SetCalendar):
                self.calendar_history.append((position, self.public.calendars))
        return in_effect

    def digest(self) -> bytes:
        """Return a 32-byte digest of the state, equal on all nodes that have applied the same acts."""
        self._digest = self._digest or _compute_state_digest(self)
        return self._digest

    def _now(self, lei: str, sp: str) -> Delegation | None:
        return next((one for one in self.public.by_lei[lei].delegations if one.sp == sp), None)

    def _vote(self, sp: str, act: MembersAct, position: int, day: datetime.date, *, is_stored: bool) -> bool:
        check_voter(sp, act, self._past_keys)
        if isinstance(act, AdmitMember) and act.member.owner and not is_stored:
            checks.check_added_nodes(self.installed, self.public)
        if not (is_stored and isinstance(act, AdmitInstitution)):
            self._check_vote(act)
        check_not_retroactive(act, day)
        if sp in self.owners:
            self.proposals.request(act_digest(act), act, sp, self.needed_for(act))
            return False
        decided = self.proposals.say(act_digest(act), act, sp, self.needed_for(act), position)
        if decided is None:
            return False
        decided.since = self._enact(act, position)
        self._review(position)
        return True

    def _review(self, position: int) -> None:
        self.proposals.prune(self._is_possible, self.is_member, position)

    def _is_possible(self, act: Vote | JointStatement) -> bool:
        """Return whether a pending act can still be decided."""
        if isinstance(act, JointStatement):
            return not isinstance(act, AgreeRules) or self.agreed.is_next(act)
        try:
            self._check_vote(act)
        except ActRejectedError:
            return False
        return True

    def _check_vote(self, act: Vote) -> None:
        """Raise ActRejectedError where a vote can never take effect as things are."""
        match act:
            case ActivateContract():
                checks.check_activation(
                    act, self.contracts, self.installed, self.public, self.needed_for(act)
                )
            case StopContract():
                checks.check_stop(self.contracts)
            case EnableTakeover():
                checks.check_takeover(self.installed, self.public, is_enabled=self.is_takeover_enabled)
            case SetQuorum():
                checks.check_quorum(act, self.quorums)
            case AdmitMember() | RemoveMember() | ReplaceMemberKey():
                check_members(act, self.public, self._past_keys)
            case AdmitInstitution() | ListSecurities() | SetCalendar() | SetDeadlines() | SetMarket():
                for feature, versions in checks.list_needed_features(act):
                    checks.check_feature(feature, versions, self.contracts, self.installed, self.public)
                if isinstance(act, ListSecurities):
                    self._security_list.check(self.public, act)
                elif isinstance(act, AdmitInstitution):
                    check_admission(self.public, act)
                else:
                    apply_master_data(self.public, act)
            case _:
                raise AssertionError(f"members do not vote on {type(act).__name__}")

    def _enact(self, act: MembersAct, position: int) -> int:
        """Apply a decided act; return the position from which it takes effect."""
        match act:
            case ActivateContract():
                since = act.since if act.since is not None else position + 1 + (act.notice or 0)
                return self.contracts.activate(act.contract, since, position)
            case StopContract():
                return self.contracts.stop(position)
            case EnableTakeover():
                self.is_takeover_enabled = True
            case SetQuorum():
                self.quorums = {**self.quorums, act.about: Quorum(act.over, act.part, act.of)}
            case AdmitInstitution():
                self._set_network(add_institution(self.public, act))
            case ListSecurities():
                self._set_network(self._security_list.apply(self.public, act))
            case _:
                self._set_network(apply_vote(self.public, act))
                self._past_keys.record(self.public.nodes)
        return position + 1

    def _apply_statement(self, act: InstitutionAct, position: int, day: datetime.date) -> bool:
        """Apply an institution's statement, and return whether it is in effect."""
        institution = self.public.by_lei.get(act.institution)
        if institution is None:
            raise ActRejectedError("the firm is not in this network")
        if act.number != (expected := self.next_number(act.institution)):
            raise ActRejectedError(f"the statement has number {act.number}; the next one is {expected}")
        if not verify_statement(institution.identity_key, act.bytes_to_sign(self.id.hex()), act.signature):
            raise ActRejectedError("not signed by the firm's identity key, or altered since")
        in_effect = self._dispatch_statement(institution, act, position, day)
        self.numbers[act.institution] = act.number
        return in_effect

    def _dispatch_statement(
        self, institution: Institution, act: InstitutionAct, position: int, day: datetime.date
    ) -> bool:
        match act:
            case WithdrawStatement(proposal=name):
                self.proposals.withdraw(name, institution.lei, position)
            case AgreeRules():
                return self._apply_rules(act, position, day)
            case GrantMandate():
                self.mandates.grant(self, act, position)
            case DestroyDay():
                self._shred(act, position, day)
            case DeclareCodes() | DeclareFunds():
                self._set_network(
                    self._fund_list.apply(self.public, act)
                    if isinstance(act, DeclareFunds)
                    else apply_master_data(self.public, act)
                )
            case EndRelationship():
                checks.check_releases("ending a relationship", WITH_AGREED_TRADE, self.installed, self.public)
                self.departures.end(self.public, act)
            case StartRelationship():
                sides = (act.broker, act.investor)
                if act.institution not in sides or sides not in self.departures.endings:
                    apply_master_data(self.public, act)
                return self._apply_joint(act, position)
            case CorrectEntry():
                checks.check_correction(act, self.public, position)
                return self._apply_joint(act, position)
            case _:
                self._set_network(apply_statement(self.public, institution, act, self.is_member))
                self._record_providers(act)
                self.mandates.review(self, act.institution, position)
        return True

    def _record_providers(self, act: InstitutionAct) -> None:
        if isinstance(act, Delegate | Revoke):
            self.departures.record_providers(self.public.by_lei[act.institution])
        if isinstance(act, Delegate):
            self.beginnings.record_delegation(act.institution, act.delegation)

    def _apply_staff_act(
        self, sp: str, act: SignByMandate | DeclineRules, position: int, day: datetime.date
    ) -> bool:
        self.mandates.check(self, sp, act, day)
        in_effect = True
        if isinstance(act, SignByMandate):
            in_effect = self._apply_rules(act.agreement, position, day, act.uses)
        else:
            self.proposals.decline(act.agreement.id, act.institution, position)
        self.mandates.records[position] = StaffRecord(act, sp, day)
        return in_effect

    def _apply_rules(self, act: AgreeRules, position: int, day: datetime.date, *uses: MandateBounds) -> bool:
        """Count one side's signature of rules, and return whether they are now agreed. uses: if by staff."""
        self.agreed.check(self.public, act)
        if problem := self.find_start_problem(act.from_trade_date, day, position):
            raise ActRejectedError(problem)
        uses = (*uses, *self.mandates.collect_uses(self, act, day))
        if not self._apply_joint(act, position):
            self.agreed.note_proposal(act, day)
            return False
        can_revise = self.find_start_problem(day, day, position) is None
        claim = MandateClaim(uses, self.public.first_rules[act.broker, act.investor]) if uses else None
        self.agreed.agree(act, position, day if can_revise else None, claim)
        self._review(position)
        return True

    def _apply_joint(self, act: AgreeRules | CorrectEntry | StartRelationship, position: int) -> bool:
        """Count one side's statement, and return whether both sides have now made it."""
        decided = self.proposals.say(act.id, act, act.institution, BOTH_SIDES, position)
        if decided is None:
            return False
        decided.since = position + 1
        if isinstance(act, CorrectEntry):
            self.corrections.setdefault(act.position, []).append((position, act))
        elif isinstance(act, StartRelationship):
            if self.departures.endings.pop((act.broker, act.investor), None) is None:  # else it resumes
                self.beginnings.record_relationship(act.broker, act.investor, position)
                self._set_network(apply_master_data(self.public, act))
        return True

    def _shred(self, act: DestroyDay, position: int, day: datetime.date) -> None:
        if act.day >= day:
            raise ActRejectedError("only a past day can be destroyed")
        self.shredded[act.institution] = (*self.shredded.get(act.institution, ()), act.day)
        self._shredded_at.setdefault((act.institution, act.day), position)

    def _set_network(self, network: Network) -> None:
        before, self.public = self.public, network
        if network.institutions != before.institutions:
            self._announced.update_delegations(network)
            self.moves.review(network)


def _compute_state_digest(network_state: NetworkState) -> bytes:
    """Hash the state to 32 bytes. Members sign it in checkpoints, so it excludes node-local data."""
    now = network_state.public
    state: list[Any] = [
        sorted((digest, voters) for digest, (_, voters) in network_state.pending.items()),
        sorted(network_state.numbers.items()),
        sorted((lei, [day.isoformat() for day in days]) for lei, days in network_state.shredded.items()),
        [list(one) for one in network_state.contracts.all],
        sorted((sp, list(ids)) for sp, ids in network_state.installed.items()),
        sorted((kind, list(quorum)) for kind, quorum in network_state.quorums.items()),
        network_state.agreed.state(),
        network_state.encoder.digest_master_data(now),
        sorted((at, [act.id for _, act in acts]) for at, acts in network_state.corrections.items()),
    ]
    if network_state.is_takeover_enabled:  # until then, the same digest as releases without it
        state.append("takeover")
    if endings := network_state.departures.endings:  # likewise
        state.append(sorted(map(act_digest, endings.values())))
    if mandates := network_state.mandates.state():  # likewise
        state.append(["mandates", mandates])
    return hashlib.sha256(b"yakujo register 2\n" + network_state.encoder.encode(now, state)).digest()
