"""The agreed versions of each relationship's rules; part of the network state.

Every node knows which document was agreed and from when it applies. Only the two sides' nodes know its
contents, without which they cannot match the relationship's trades.

Staff who sign under a mandate state in public how much of it the rules need. A version that needs more is
void: it keeps its number, and never applies. That depends only on the ledger's documents, and a node matches
only once it has them all, so every node that matches, replays or audits the trades uses the same rules.
"""

import datetime
from collections.abc import Sequence, Set
from typing import NamedTuple

from adapters.errors import YakujoError
from adapters.messages import CodedText
from canonical.rules import Rules
from canonical.rules.versions import RulesVersions
from node.consortium.network.act_statements import AgreeRules
from node.consortium.network.network_file import Network
from node.consortium.network_state.proposals import ActRejectedError
from node.core.rules.document import RulesDocument, take_terms
from node.core.rules.mandate import MandateBounds, MandateError, measure_changes

FIRST_VERSION = 1
LATEST = 2**63  # a ledger position after all entries


def rules_alarm_key(broker: str, investor: str) -> str:
    """Return the key of the alarm raised when a node lacks the rules to match a relationship's trades."""
    return f"rules/{broker}/{investor}"


class RulesUnavailableError(YakujoError):
    """The document of the rules in force is not decrypted here."""


class ScheduledRules(NamedTuple):
    """A version in a relationship's order of precedence. position: of the signature that put it there.

    revised_on: the ledger date of that signature, if trades that were agreed before it keep their rules.
    terms: a version that was signed later, whose terms this one has taken.
    """

    position: int
    act: AgreeRules
    revised_on: datetime.date | None
    terms: AgreeRules | None = None


class MandateClaim(NamedTuple):
    """The bounds that staff stated when signing a version. first: the relationship's first rules."""

    uses: Sequence[MandateBounds]
    first: Rules


class _Agreement(NamedTuple):
    scheduled: ScheduledRules
    proposed_on: datetime.date
    claim: MandateClaim | None


class _Verdicts(NamedTuple):
    """A relationship's schedule without its void versions. void: their reasons, by version.

    basis: how many agreements and documents were known. unjudged: the first version that lacks a document.
    """

    basis: tuple[int, int]
    schedule: list[ScheduledRules]
    void: dict[int, CodedText]
    unjudged: ScheduledRules | None


class RulesHistory:
    """All versions of every relationship's rules. The first version applies from the beginning."""

    def __init__(self) -> None:
        self._agreed: dict[tuple[str, str], list[_Agreement]] = {}
        self._verdicts: dict[tuple[str, str], _Verdicts] = {}
        self._schedule: dict[
            tuple[str, str], list[ScheduledRules]
        ] = {}  # as all nodes see it, with void ones
        self._proposed_on: dict[str, datetime.date] = {}
        self._documents: dict[str, RulesDocument] = {}

    def add_document(self, name: str, document: RulesDocument) -> None:
        """Record the decrypted rules document with the id `name`."""
        self._documents[name] = document

    def document(self, name: str) -> RulesDocument | None:
        """Return the rules document with an id; None if this node lacks it. Thread-safe."""
        return self._documents.get(name)

    def known(self, but: Set[str]) -> dict[str, RulesDocument]:
        """Return the known rules documents by id, except the ids in `but`. Thread-safe."""
        if len(self._documents) == len(but):
            return {}
        return {name: one for name, one in self._documents.copy().items() if name not in but}

    def missing(self, broker: str, investor: str) -> tuple[AgreeRules, ...]:
        """Return a relationship's agreements on rules whose documents this node lacks."""
        agreed = self._agreed.get((broker, investor), ())
        return tuple(one.scheduled.act for one in agreed if not self.is_known(one.scheduled.act))

    def is_known(self, act: AgreeRules) -> bool:
        """Return whether this node has the document that an agreement names, and the two match."""
        return matches_agreement(self._documents.get(act.document), act)

    def on(self, network: Network, broker: str, investor: str, position: int) -> RulesVersions:
        """Return a relationship's rules by trade date, as of a ledger position. network: the current one.

        None of their documents may be missing.
        """
        known = [one for one in self._judge((broker, investor)).schedule if one.position < position]
        later = tuple((one.act.from_trade_date, self._get_scheduled(one)) for one in known)
        signed_at = tuple(one.position if one.revised_on else 0 for one in known)
        return RulesVersions(
            network.first_rules[broker, investor], later, signed_at=signed_at if any(signed_at) else ()
        )

    def select(self, network: Network, sides: tuple[str, str], day: datetime.date, position: int) -> Rules:
        """Return the version that covers a trade date, as of a position. Raises RulesUnavailableError."""
        _, schedule, _, unjudged = self._judge(sides)
        if (found := _find_scheduled(schedule, day, position)) is None:
            return network.first_rules[sides]
        if unjudged is not None and unjudged.position < position:
            raise _report_unavailable(unjudged.act)
        return self._get_scheduled(found)

    def find_rules(self, act: AgreeRules) -> Rules | None:
        """Return an agreed version with the terms that it has taken since; None if this node lacks them."""
        schedule = self._judge((act.broker, act.investor)).schedule
        found = next((one for one in reversed(schedule) if one.act == act), None)
        is_known = found is not None and self.is_known(act) and self.is_known(found.terms or act)
        return self._get_scheduled(found) if found is not None and is_known else None

    def list_kept(self, document: RulesDocument, proposed_on: datetime.date) -> list[Rules]:
        """List the later versions that the next one leaves in place. Raises RulesUnavailableError."""
        schedule = self._judge((document.broker, document.investor)).schedule
        return [
            self._get_scheduled(one) for one in _list_kept(schedule, document.from_trade_date, proposed_on)
        ]

    def _get_scheduled(self, one: ScheduledRules) -> Rules:
        rules = self._get_rules(one.act)
        return take_terms(rules, self._get_rules(one.terms)) if one.terms else rules

    def _get_rules(self, act: AgreeRules) -> Rules:
        if not self.is_known(act):
            raise _report_unavailable(act)
        return self._documents[act.document].rules

    def find_version(self, sides: tuple[str, str], day: datetime.date, position: int = LATEST) -> int:
        """Return the number of the version that covers a trade date, as of a position."""
        found = _find_scheduled(self._judge(sides).schedule, day, position)
        return found.act.version if found is not None else FIRST_VERSION

    def list_upcoming(self, sides: tuple[str, str], day: datetime.date) -> list[AgreeRules]:
        """List the versions that will come into force after a day, the earliest first."""
        return [one.act for one in _list_upcoming(self._judge(sides).schedule, day)]

    def list_void(self, sides: tuple[str, str]) -> dict[int, CodedText]:
        """Return the versions that staff signed beyond what they stated, each with the reason."""
        return self._judge(sides).void

    def measure(self, network: Network, document: RulesDocument, proposed_on: datetime.date) -> MandateBounds:
        """Return the least mandate for the next version. Raises MandateError, RulesUnavailableError."""
        sides = (document.broker, document.investor)
        for act in self.missing(*sides):
            raise _report_unavailable(act)
        return self._measure(self._judge(sides).schedule, network.first_rules[sides], document, proposed_on)

    def _judge(self, sides: tuple[str, str]) -> _Verdicts:
        agreed = self._agreed.get(sides, [])
        basis = (len(agreed), len(self._documents))
        if (known := self._verdicts.get(sides)) is not None and known.basis == basis:
            return known
        schedule, void, unjudged = list[ScheduledRules](), dict[int, CodedText](), None
        for one in agreed:
            try:
                if unjudged is None and (excess := self._find_excess(schedule, one)):
                    void[one.scheduled.act.version] = excess
                    continue
            except RulesUnavailableError:
                unjudged = one.scheduled
            # A document that this node lacks may pass its terms on, so the later versions are unknown too.
            document = self._documents.get(one.scheduled.act.document)
            _extend(schedule, one, passes_terms=document is None or bool(document.terms_continue))
        found = self._verdicts[sides] = _Verdicts(basis, schedule, void, unjudged)
        return found

    def _find_excess(self, schedule: Sequence[ScheduledRules], agreement: _Agreement) -> CodedText | None:
        """Return where a version goes beyond a signature by staff. Raises RulesUnavailableError."""
        scheduled, proposed_on, claim = agreement
        if claim is None:
            return None
        if not self.is_known(scheduled.act):
            raise _report_unavailable(scheduled.act)
        try:
            needed = self._measure(
                schedule, claim.first, self._documents[scheduled.act.document], proposed_on
            )
        except MandateError as error:
            return error.reason
        return next(filter(None, (one.find_excess(needed) for one in claim.uses)), None)

    def _measure(
        self, schedule: Sequence[ScheduledRules], first: Rules, new: RulesDocument, proposed_on: datetime.date
    ) -> MandateBounds:
        """Measure a new version against the rules that it would change on any trade date."""
        start, changes = new.from_trade_date, list[tuple[Rules, Rules]]()
        kept = _list_kept(schedule, start, proposed_on)
        for one in (_find_scheduled(schedule, start), *_list_upcoming(schedule, start)):
            if one not in kept:
                changes.append((self._get_scheduled(one) if one else first, new.rules))
        for later in map(self._get_scheduled, kept if new.terms_continue else ()):
            changes.append((later, take_terms(later, new.rules)))
        return measure_changes(changes)

    def list_revisions(self) -> list[ScheduledRules]:
        """List all relationships' versions that left the trades agreed before them as they were."""
        return [one for each in self._schedule.copy().values() for one in each if one.revised_on]

    def count_known(self) -> int:
        """Count the agreements and decrypted documents. The count rises whenever rules become usable."""
        return len(self._documents) + sum(map(len, self._agreed.values()))

    def next_version(self, broker: str, investor: str) -> int:
        """Return the version number that a relationship's next rules must have."""
        return len(self._agreed.get((broker, investor), ())) + FIRST_VERSION + 1

    def is_next(self, act: AgreeRules) -> bool:
        """Return whether proposed rules have the next version number."""
        return act.version == self.next_version(act.broker, act.investor)

    def check(self, network: Network, act: AgreeRules) -> None:
        """Raise ActRejectedError if these rules have the wrong parties or version number."""
        if (act.broker, act.investor) not in network.first_rules:
            raise ActRejectedError("this network has no such relationship")
        if act.institution not in (act.broker, act.investor):
            raise ActRejectedError("only the two firms of a relationship can agree on its rules")
        if act.version != (due := self.next_version(act.broker, act.investor)):
            raise ActRejectedError(f"these rules have version {act.version}; the next one is {due}")

    def note_proposal(self, act: AgreeRules, day: datetime.date) -> None:
        """Record the ledger date of a version's first signature."""
        self._proposed_on[act.id] = day

    def get_proposal_day(self, act: AgreeRules) -> datetime.date | None:
        """Return the ledger date of a pending version's first signature."""
        return self._proposed_on.get(act.id)

    def agree(
        self,
        act: AgreeRules,
        position: int,
        revised_on: datetime.date | None = None,
        claim: MandateClaim | None = None,
    ) -> None:
        """Record agreed rules, which apply to the entries after `position`. claim: if staff signed them."""
        sides, proposed_on = (act.broker, act.investor), self._proposed_on.pop(act.id, datetime.date.min)
        agreement = _Agreement(ScheduledRules(position, act, revised_on), proposed_on, claim)
        self._agreed.setdefault(sides, []).append(agreement)
        _extend(self._schedule.setdefault(sides, []), agreement, passes_terms=False)

    def list_signed_by_keys(self, broker: str, investor: str) -> list[tuple[int, AgreeRules]]:
        """Return those of `versions` that both firms signed with their identity keys."""
        return [one.scheduled[:2] for one in self._agreed.get((broker, investor), ()) if one.claim is None]

    def versions(self, broker: str, investor: str) -> list[tuple[int, AgreeRules]]:
        """Return a relationship's agreements after version 1, each with the position that completed it."""
        return [one.scheduled[:2] for one in self._agreed.get((broker, investor), ())]

    def state(self) -> list[object]:
        """Return all agreements and their positions as plain data, for the network state's digest."""
        return [
            [broker, investor, [[at, act.id] for at, act in self.versions(broker, investor)]]
            for broker, investor in sorted(self._agreed)
        ]


def _extend(schedule: list[ScheduledRules], agreement: _Agreement, *, passes_terms: bool) -> None:
    new = agreement.scheduled
    kept = _list_kept(schedule, new.act.from_trade_date, agreement.proposed_on)
    schedule.extend(
        [new, *(new._replace(act=one.act, terms=new.act if passes_terms else one.terms) for one in kept)]
    )


def _list_kept(
    schedule: Sequence[ScheduledRules], start: datetime.date, proposed_on: datetime.date
) -> list[ScheduledRules]:
    """List the later versions that a new one leaves in place.

    A version replaces all others from its first trade date on. A backdated one corrects only the rules
    that had started when it was proposed: a tariff that is signed for next month still starts then.
    """
    return _list_upcoming(schedule, proposed_on) if start <= proposed_on else []


def _list_upcoming(schedule: Sequence[ScheduledRules], day: datetime.date) -> list[ScheduledRules]:
    latest = {one.act.version: one for one in schedule if one.act.from_trade_date > day}
    due = (one for one in latest.values() if _find_scheduled(schedule, one.act.from_trade_date) == one)
    return sorted(due, key=lambda one: one.act.from_trade_date)


def _find_scheduled(
    schedule: Sequence[ScheduledRules], day: datetime.date, position: int = LATEST
) -> ScheduledRules | None:
    known = (one for one in reversed(schedule) if one.position < position)
    return next((one for one in known if one.act.from_trade_date <= day), None)


def _report_unavailable(act: AgreeRules) -> RulesUnavailableError:
    return RulesUnavailableError(
        f"version {act.version} of the rules of {act.broker} and {act.investor} is encrypted: "
        "only a running node of either firm can read it"
    )


def matches_agreement(document: RulesDocument | None, act: AgreeRules) -> bool:
    """Return whether a rules document has the parties, version and start date that an agreement names."""
    if document is None:
        return False
    stated = (document.broker, document.investor, document.version, document.from_trade_date)
    return stated == (act.broker, act.investor, act.version, act.from_trade_date)
