"""Raise a doubt for each message that is not applied, apply it to the firm's later messages, and end it.

For example, a manager cancels J10 where it means J1. The cancellation repeats the security and the funds, so
J1 gets an objection, and so does an equal trade J2. The manager's cancellation of J1 ends both.
"""

import sqlite3
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import replace
from datetime import date, timedelta
from itertools import groupby, islice
from typing import Final

from adapters.clock import epoch_microseconds
from canonical.answer import AnswerStatus
from canonical.journal.acceptance import Acceptance, read_acceptance
from canonical.journal.entry import name_security, shorten_source
from canonical.journal.objections import shorten_digest
from canonical.journal.stances import (
    ACCEPTANCES,
    CHANGES,
    Stance,
    StanceKind,
    read_objections,
    read_responses,
)
from canonical.message import TrustBankAffirmation
from node.consortium.network_state.ledger_time import to_local_time
from node.core.store import raw_table
from node.core.store.archive_table import count_entries
from node.core.store.errors import ArchivedDayError
from node.pipeline.clients.client import Client
from node.pipeline.clients.direct_replies import UNAPPLIED, DirectReply
from node.pipeline.clients.fingerprints import CHANGED_AT, CONTENT
from node.pipeline.clients.message_parser import (
    MessageParser,
    ParsedSubmission,
    UnresolvedMessage,
    get_reference,
    reject_valid_message,
)
from node.pipeline.clients.rejected_outlines import with_outlines
from node.pipeline.clients.stated_objections import NegativeStatus
from node.pipeline.executions.reader import load_execution
from node.pipeline.history.dated_names import remove_date
from node.pipeline.history.message_state import list_rejected
from node.pipeline.history.pending_submissions import list_fund_lines
from node.pipeline.history.received_messages import MessageIdentity, find_accepted
from node.pipeline.history.references import State, resolve, resolve_answered, resolve_sent
from node.pipeline.history.same_trade import Likeness, compare_trades
from node.pipeline.history.trade_outline import TradeOutline, outline_messages
from node.pipeline.inbound.doubts.citations import name_parties, place_citations
from node.pipeline.inbound.doubts.scope import ScopeReader, has_same_figures, is_in_scope
from node.pipeline.inbound.doubts.unapplied_trades import (
    UnappliedTrade,
    identify_message,
    read_rejected,
    read_status,
)
from node.pipeline.inbound.failed_messages import RejectedSource, queue_early
from node.pipeline.inbound.fast_path import UnchangedSubmission
from node.pipeline.inbound.register.holders import WORKING_DAY
from node.pipeline.inbound.register.register import ReferenceRegister
from node.pipeline.inbound.steps.execution_reports import ExecutionIntake
from node.pipeline.inbound.steps.seen_versions import is_below_rejected
from node.pipeline.tables.changed_trades import load_versions
from node.pipeline.tables.changes.identity import IDENTITY, RowIdentity
from node.pipeline.tables.changes.keyed_rows import STATED_KEYS
from node.pipeline.trade_notes.doubt_records import (
    KEPT_DAYS,
    DoubtRecord,
    DoubtState,
    Topic,
    delete_doubts,
    find_doubt,
    has_doubts,
    iter_doubts,
    publish_doubt,
)
from node.pipeline.trade_notes.objections import (
    PlacedStance,
    list_noted,
    place_rejected,
    place_stance,
    publish_stance,
)

_COMPARED_MAX: Final = 200  # doubts in one security, for each later message
_DECISIONS: Final = (Acceptance.STAFF, Acceptance.DELIBERATE)


class DoubtDesk:
    """Opens the keepers of a batch. parser: gives the current parser. Writer thread only."""

    def __init__(self, parser: Callable[[], MessageParser]) -> None:
        self._parser = parser
        self._keepers = dict[str, DoubtKeeper]()
        self._firms = dict[str, "_FirmCache"]()
        self._pruned = date.min

    def open(self, connection: sqlite3.Connection, client: Client) -> "DoubtKeeper":
        """Return the keeper for a client's messages."""
        if client.name not in self._keepers:
            parser, own = self._parser(), client.institution
            today = to_local_time(epoch_microseconds(), parser.directory.state.genesis.time_zone).date()
            if today > self._pruned:
                delete_doubts(connection, today - timedelta(KEPT_DAYS))
                self._pruned = today
            if own.lei not in self._firms:
                scopes = ScopeReader(connection, own, parser.partners(own))
                self._firms[own.lei] = _FirmCache(scopes, has_doubts=has_doubts(connection, own.lei))
            self._keepers[client.name] = DoubtKeeper(connection, parser, client, today, self._firms[own.lei])
        return self._keepers[client.name]

    def end_batch(self) -> None:
        """End the doubts of the messages that wait no longer, behind what has taken their place."""
        for keeper in self._keepers.values():
            keeper.end_waits()

    def close(self) -> None:
        """Clear the batch's caches."""
        self._keepers, self._firms = {}, {}


class _FirmCache:
    """What the keepers of one firm share in a batch."""

    def __init__(self, scopes: ScopeReader, *, has_doubts: bool) -> None:
        self.scopes, self.has_doubts = scopes, has_doubts


class DoubtKeeper:
    """Keeps the doubts of one client's messages."""

    def __init__(
        self,
        connection: sqlite3.Connection,
        parser: MessageParser,
        client: Client,
        today: date,
        firm: _FirmCache,
    ) -> None:
        self._connection, self._parser, self._client, self._today = connection, parser, client, today
        self._firm, self._lei = firm, client.institution.lei
        self._shared = dict[PlacedStance, PlacedStance]()
        self._behind = list[tuple[DoubtRecord, PlacedStance]]()  # a change would end what stood before it
        self._resumed, self._raised, self._rejected = dict[str, None](), set[str](), set[str]()
        # A third party does not speak for the firm. A note without a delegation would never leave.
        self._speaks_for_firm = not client.settings.drop_copy and parser.speaks_for(self._lei)

    def take_reply(
        self,
        reply: DirectReply,
        state: DoubtState = DoubtState.OPEN,
        *,
        arrival: int | None,
        repeated: TradeOutline | None = None,
    ) -> None:
        """Raise the doubts of an answered message. arrival: its number. repeated: see `_precede`."""
        if not reply.answer.problems and not reply.objections:
            self._end_repeated_rows(reply)
            return
        self._rejected.add(reply.source)
        index = self._parser.directory
        trades = read_rejected(
            self._connection, index, self._client, with_outlines(index, self._client, reply), repeated
        )
        if not any([self._raise(one, state, arrival) for one in trades]):  # noqa: C419 - each is raised
            self._end_repeated_rows(reply)

    def take_status(self, status: NegativeStatus) -> None:
        """Raise the doubt of a status, for each holder of the first of its references that is known."""
        for _, namesakes in groupby(status.objections, lambda one: (one.kind, remove_date(one.reference))):
            if self._raise(read_status(status, [*namesakes]), DoubtState.OPEN, None):
                return

    def take_unread(self, item: object, arrival: int | None) -> None:
        """Raise the doubts of a message that is set aside or that a link's engine has rejected.

        arrival: None if it is a replay, which is older than all that the node has of its trade.
        """
        item = item.parse() if isinstance(item, UnchangedSubmission) else item
        if isinstance(item, UnresolvedMessage):
            item = next(self._parser.read(self._client, item.name, (item.decoded,), item.source, None), None)
        if not isinstance(item, ParsedSubmission | DirectReply):
            return
        sent = MessageIdentity(
            get_reference(item), self._lei, item.source, item.echo.get(CONTENT, item.source)
        )
        if find_accepted(self._connection, sent) is None:
            reply = (
                item if isinstance(item, DirectReply) else reject_valid_message(self._client, item, UNAPPLIED)
            )
            aimed = ExecutionIntake(self._connection, self._parser, self._client).aim_objections(reply)
            self.take_reply(aimed, arrival=arrival)

    def take_part(self, part: DirectReply) -> None:
        """Hold the open trade that an incomplete set corrects. part: one of it, as if it were rejected."""
        stances = tuple(one for one in part.objections if one.kind is StanceKind.CORRECTS)
        stated = UnappliedTrade(
            part.source, get_reference(part), f"part {part.source}", stances, kind=StanceKind.CORRECTS
        )
        with suppress(ArchivedDayError):
            held = (
                place_citations(self._connection, self._client, stated).held if self._speaks_for_firm else []
            )
            # An agreed trade has nearly always left, and a replaced one is cited only by a resend.
            if held := [one for one in held if self._firm.scopes.is_open(one)]:
                self._hold(self._open(stated, DoubtState.OPEN, [], is_scoped=False), held)

    def end_wait(self, source: str) -> None:
        """Note that a message waits no longer. Its doubt goes on if it is raised again in this batch."""
        self._resumed[source] = None

    def end_waits(self) -> None:
        """End the doubts of the messages in `end_wait`."""
        for source in self._resumed:
            for one in self._iter(Topic.SOURCE, shorten_source(source)):
                has_waited = one.state is DoubtState.WAITING and one.content not in self._raised
                if has_waited or (one.state is DoubtState.RETRIED and source not in self._rejected):
                    self._end(one)

    def end_rejected(self, source: str) -> None:
        """End the doubt of a rejected new trade that the firm has replaced or withdrawn."""
        for one in self._iter(Topic.SOURCE, shorten_source(source)):
            # A firm that withdraws a rejected change has not said that the trade is right as it stands.
            if one.state is DoubtState.OPEN and one.is_scoped and one.kind is None:
                self._end(one)

    def take_retry(self, source: str) -> bool:
        """Note that a message is read again, and return whether that is because its target has arrived."""
        self.end_wait(source)
        return any(
            one.state is DoubtState.RETRIED for one in self._iter(Topic.SOURCE, shorten_source(source))
        )

    @contextmanager
    def enclose(self, ready: ParsedSubmission, arrival: int, register: ReferenceRegister) -> Iterator[None]:
        """Put the objections to a submission, and to what it accepts, next to it in the outbox."""
        source = ready.source
        self._precede(ready, arrival, register.get_repeated(source), is_reused=register.is_reused(source))
        yield
        self._follow(ready)

    def _precede(
        self, ready: ParsedSubmission, arrival: int, repeated: TradeOutline | None, *, is_reused: bool
    ) -> None:
        """Publish the objections to a submission, which is queued next.

        repeated: the terms that a cancellation repeats. is_reused: its reference may be in use.
        """
        self._behind = []
        if ready.is_resend:
            return
        with suppress(ArchivedDayError):  # the trades of an archived day are settled or cancelled
            if not self._speaks_for_firm:
                self._take_trust_bank(ready)
            elif self._will_be_rejected(ready, is_reused=is_reused):
                reply = reject_valid_message(self._client, ready, UNAPPLIED)
                self.take_reply(reply, arrival=arrival, repeated=repeated)
            elif self._firm.has_doubts:
                self._apply_to_later(ready, arrival)

    def _follow(self, ready: ParsedSubmission) -> None:
        """Object to what a queued response accepts, if a message that is not applied has other figures."""
        self._firm.scopes.forget()
        behind, self._behind = self._behind, []
        for doubt, target in behind:
            self._hold(doubt, self._sign(doubt, [target]))
        first = ready.submission.messages[0]
        if (
            ready.is_resend
            or not (self._speaks_for_firm and self._firm.has_doubts)
            or read_acceptance(first) in _DECISIONS
        ):
            return
        between = name_parties(self._client.institution, self._get_counterparty(ready))
        with suppress(ArchivedDayError):
            for stance in (
                one for one in read_responses(ready.submission.messages) if one.kind in ACCEPTANCES
            ):
                for accepted in place_stance(self._connection, between, stance):
                    for doubt in islice(self._iter(Topic.SECURITY, accepted.security), _COMPARED_MAX):
                        if found := [*self._firm.scopes.iter_accepted(doubt)]:
                            self._hold(doubt, self._sign(doubt, found))
                            break

    def _take_trust_bank(self, ready: ParsedSubmission) -> None:
        """Hold an agreed trade that a trust bank rejects. The matching weighs that for an open one."""
        connection, between = (
            self._connection,
            name_parties(self._client.institution, self._get_counterparty(ready)),
        )
        for one in ready.submission.messages:
            if isinstance(one, TrustBankAffirmation) and not one.affirmed:
                if resolve_answered(connection, self._lei, one, one.answers).is_agreed():
                    stance = Stance(
                        StanceKind.REJECTS, one.answers, one.account.code if one.account else None
                    )
                    for placed in place_rejected(
                        connection, between, [stance], (one.reference, one.reference), None
                    ):
                        publish_stance(connection, ready.source, placed)

    def _raise(self, stated: UnappliedTrade, state: DoubtState, arrival: int | None) -> bool:
        """Record a doubt, and hold what it cites or may mean. Return whether it cites anything."""
        if not self._speaks_for_firm:
            return False
        with suppress(ArchivedDayError):  # the trades of an archived day are settled or cancelled
            stated = self._date_content(stated)
            held, unknown, unlike = place_citations(self._connection, self._client, stated)
            is_cited = bool(stated.stances) and not unknown
            is_scoped = stated.has_scope and (bool(unlike) or not is_cited)
            if not held and not is_scoped:
                return is_cited
            doubt = self._open(stated, state, unknown if stated.kind else [], is_scoped=is_scoped)
            self._raised.add(doubt.content)
            # A resend is as old as its original, and says nothing against a later version.
            is_spent = bool(doubt.held) or doubt.state is DoubtState.ENDED
            if is_spent and not stated.occasion:
                held = []
            if is_scoped and doubt.state is not DoubtState.ENDED:
                first = self._find_arrival(doubt)
                if doubt.source == stated.source and not is_spent:
                    first = arrival and min(arrival, first or arrival)
                held += self._sign(doubt, self._firm.scopes.list_meant(doubt, first))
            self._hold(doubt, held)
            return is_cited
        return False

    def _date_content(self, stated: UnappliedTrade) -> UnappliedTrade:
        """Tell a change without a trade date from an equal one of an earlier day, since references recur."""
        if stated.kind is None or stated.trade.trade_date is not None or stated.is_row:
            return stated
        old = find_doubt(self._connection, self._lei, shorten_digest(stated.content))
        is_old = old is not None and epoch_microseconds() - old.received >= WORKING_DAY
        return replace(stated, content=f"{stated.content} {self._today}") if is_old else stated

    def _open(
        self, stated: UnappliedTrade, state: DoubtState, unknown: list[str], *, is_scoped: bool
    ) -> DoubtRecord:
        """Return a message's record: a new one, or that of its first arrival with what can be read now."""
        content = shorten_digest(stated.content)
        if (old := find_doubt(self._connection, self._lei, content)) is not None:
            is_rejected = old.state is DoubtState.WAITING and state is DoubtState.OPEN
            if old.state is DoubtState.WAITING and (old.resend or old.source) in self._resumed:
                old = old.model_copy(update={"resend": stated.source * (stated.source != old.source)})
            return old.model_copy(update={"state": state}) if is_rejected else old
        cited = (resolve(self._connection, self._client.sender, one) for one in unknown)
        own = (*stated.trade.names, *(one.key for one in stated.trade.funds)) if stated.version else ()
        arrivals = raw_table.list_arrivals_of(self._connection, stated.source)
        received = min(
            (raw_table.read_sender(self._connection, one)[1] for one in arrivals),
            default=epoch_microseconds(),
        )
        keys = (*(one.key for one in stated.trade.funds), *(one.reference for one in stated.stances))
        orders = stated.trade.orders if stated.is_report else ()
        return DoubtRecord(
            firm=self._lei,
            content=content,
            source=stated.source,
            reference=stated.reference,
            day=to_local_time(received, self._parser.directory.state.genesis.time_zone).date(),
            position=count_entries(self._connection),
            received=received,
            state=state,
            kind=stated.kind,
            trade=stated.trade,
            version=stated.version,
            awaits=tuple(dict.fromkeys(filter(None, (*unknown, *own, *orders)))) if is_scoped else (),
            is_unknown=bool(orders)
            or any(one.is_in(State.UNKNOWN) or one.reference in stated.trade.names for one in cited),
            is_sound=stated.is_sound,
            time=stated.time,
            keys=tuple(dict.fromkeys(filter(None, keys))) if stated.is_row else (),
            is_scoped=is_scoped,
        )

    def _sign(self, doubt: DoubtRecord, found: Iterable[PlacedStance]) -> Iterator[PlacedStance]:
        """Give objections a doubt's digest, unless it has them already. A batch raises each only once."""
        known = {one._replace(stance=one.stance._replace(content="")) for one in doubt.held}
        for one in (each for each in found if each not in known):
            yield self._shared.setdefault(
                one, one._replace(stance=one.stance._replace(content=doubt.content))
            )

    def _hold(self, doubt: DoubtRecord, held: Iterable[PlacedStance]) -> None:
        """Publish a doubt's further objections, and then its record."""
        known = set(doubt.held)
        new = [one for one in dict.fromkeys(held) if one not in known]
        for one in new:
            if one.stance.content == doubt.content:
                publish_stance(self._connection, doubt.source, one)
        self._save(doubt.model_copy(update={"held": (*doubt.held, *new)}))

    def _end(self, doubt: DoubtRecord) -> None:
        """End a doubt, and those of its objections that no other one has."""
        self._save(doubt.model_copy(update={"state": DoubtState.ENDED, "held": ()}))
        for one in {(each.deal, each.stance.content): each for each in doubt.held}.values():
            if not any(self._iter(Topic.OBJECTION, one.stance.content)):
                kept = one.stance._replace(kind=StanceKind.KEEPS, name="")
                publish_stance(self._connection, doubt.source, one._replace(stance=kept))
                self._shared.clear()

    def _save(self, doubt: DoubtRecord) -> None:
        self._firm.has_doubts = True
        publish_doubt(self._connection, self._parser.directory.state, doubt, self._today)

    def _iter(self, topic: Topic, value: str) -> Iterator[DoubtRecord]:
        return iter_doubts(self._connection, self._lei, topic, value) if self._firm.has_doubts else iter(())

    def _find_arrival(self, doubt: DoubtRecord) -> int | None:
        return min(raw_table.list_arrivals_of(self._connection, doubt.source), default=None)

    def _get_counterparty(self, ready: ParsedSubmission) -> str:
        return next(one for one in ready.parties if one != self._lei)

    def _will_be_rejected(self, ready: ParsedSubmission, *, is_reused: bool) -> bool:
        """Return whether the matching will find a change's target unknown, or a new reference used."""
        messages, other = ready.submission.messages, self._get_counterparty(ready)
        if load_execution(ready.echo) is not None:
            return False

        def is_submitted(name: str) -> bool:
            return bool(resolve(self._connection, ("", self._lei), name, other).submitted)

        if cited := [one.reference for one in read_objections(messages) if one.kind in CHANGES]:
            return not any(map(is_submitted, cited))
        return is_reused and hasattr(messages[0], "terms") and is_submitted(messages[0].reference)

    def _apply_to_later(self, ready: ParsedSubmission, arrival: int) -> None:
        """Apply the firm's doubts to a statement or cancellation that has come after them."""
        messages = ready.submission.messages
        changes = [one for one in read_objections(messages) if one.kind in CHANGES]
        kind = changes[0].kind if changes else None
        if not (is_statement := hasattr(messages[0], "terms")):
            cited = resolve_sent(self._connection, self._lei, changes[0].reference if changes else None)
            messages = cited.find_latest(messages[0])
        if not messages or (terms := getattr(messages[0], "terms", None)) is None:
            return
        trade, between = (
            outline_messages(self._lei, messages),
            name_parties(self._client.institution, self._get_counterparty(ready)),
        )
        stance = Stance(StanceKind.CORRECTS, messages[0].reference)
        own = PlacedStance(between, name_security(terms), terms.trade_date, stance)
        content = shorten_digest(identify_message(ready.echo, ready.source)[0])
        revived = find_doubt(self._connection, self._lei, content)

        parts = (part for one in messages for part in (one, *list_fund_lines(one)) if is_statement)
        for name in dict.fromkeys(
            filter(None, (*(one.reference for one in parts), *trade.orders * is_statement))
        ):
            for doubt in self._iter(Topic.AWAITS, name):
                if doubt.content != content and _is_overtaken(doubt, trade, ready.echo, revived):
                    self._hold_target(doubt, own, trade, arrival, messages[0].replaces)
        if is_statement and messages[0].replaces:
            self._carry_over(messages[0].replaces, own, ready.echo)
        self._end_repaired(ready.submission.messages[0].reference, own, trade, kind)
        if revived is not None and revived.is_scoped:
            self._apply_revived(revived.model_copy(update={"trade": trade}), own if kind is None else None)

    def _carry_over(self, replaced: str, own: PlacedStance, echo: Mapping[str, str]) -> None:
        """Hold a correction in the place of the message that it replaces, if it does not answer the doubt."""
        for doubt in self._iter(Topic.TARGET, replaced):
            if _outlasts(doubt, echo):
                funds = {one.stance.fund for one in doubt.held}
                kept = own.stance._replace(
                    kind=doubt.kind or own.stance.kind, fund=funds.pop() if len(funds) == 1 else None
                )
                self._behind.append((doubt, own._replace(stance=kept)))

    def _end_repaired(
        self, reference: str, own: PlacedStance, trade: TradeOutline, kind: StanceKind | None
    ) -> None:
        """End the doubts that a message repairs. own, trade: what it states, or what it cancels."""
        named, kept = [*self._iter(Topic.REFERENCE, reference)], {one.content for one, _ in self._behind}
        alike = islice(self._iter(Topic.HOLDS, own.security), _COMPARED_MAX)
        for doubt in named or [
            one for one in alike if compare_trades(replace(one.trade, kinds=()), trade) is Likeness.SAME
        ]:
            # A change that comes again as a new trade leaves its target as it was.
            is_alike = doubt.kind is kind or (doubt.kind is None and kind is StanceKind.CORRECTS)
            is_held = kind is None and reference in (one.stance.reference for one in doubt.held)
            if is_alike and not is_held and doubt.state is DoubtState.OPEN and doubt.content not in kept:
                self._end(doubt)

    def _hold_target(
        self, doubt: DoubtRecord, own: PlacedStance, trade: TradeOutline, arrival: int, replaced: str | None
    ) -> None:
        """Hold the message that an early one cites, and have that read again if it can mean no other."""
        if doubt.kind is not StanceKind.CANCELS and doubt.is_sound and has_same_figures(doubt.trade, trade):
            self._end(doubt)  # the rows have come again as new
            return
        is_clear = (
            doubt.is_sound and doubt.kind and all(one.stance.reference == replaced for one in doubt.held)
        )
        raw = self._find_arrival(doubt)
        if is_clear and doubt.state is DoubtState.OPEN and raw is not None and raw != arrival:
            client, _ = raw_table.read_sender(self._connection, raw)
            if queue_early(self._connection, RejectedSource(client, raw, doubt.source)):
                doubt = doubt.model_copy(update={"state": DoubtState.RETRIED})
        self._behind.append(
            (doubt, own._replace(stance=own.stance._replace(kind=doubt.kind or StanceKind.CORRECTS)))
        )

    def _apply_revived(self, doubt: DoubtRecord, new: PlacedStance | None) -> None:
        """End the doubt of a message that is applied after all. Hold a new trade that may be booked since."""
        later = self._firm.scopes.iter_resends(doubt, self._find_arrival(doubt)) if new else iter(())
        # A message that has itself been stopped was not sent to get around this one.
        twin = next(
            (
                one
                for one in later
                if not any(self._iter(Topic.SOURCE, shorten_source(one.submission.source)))
            ),
            None,
        )
        self._end(doubt)
        if new is not None and twin is not None:
            update = {"content": shorten_digest(f"{doubt.content} again"), "repeats": twin.reference}
            again = doubt.model_copy(update={**update, "state": DoubtState.ENDED, "held": ()})
            self._hold(again, [new._replace(stance=new.stance._replace(content=again.content))])

    def _end_repeated_rows(self, reply: DirectReply) -> None:
        """End the objections of a table's rows that have come again, and prove to change nothing."""
        connection, echo = self._connection, reply.echo
        if IDENTITY not in echo or reply.answer.status is AnswerStatus.CANCELLED:
            return
        if not (rejected := list_rejected(connection, self._client.name, get_reference(reply))):
            return
        is_change = RowIdentity.model_validate_json(echo[IDENTITY]).is_change and not reply.answer.problems
        # An older version says nothing about the rejected one.
        if any(is_below_rejected(connection, self._client, one) for one in load_versions(echo)):
            return
        for source, content in rejected:
            if is_change or (content == echo.get(CONTENT) and not reply.answer.problems):
                for one in list_noted(connection, source):
                    kept = one.stance._replace(kind=StanceKind.KEEPS, name="")
                    publish_stance(connection, source, one._replace(stance=kept))


def _is_overtaken(
    doubt: DoubtRecord, trade: TradeOutline, echo: Mapping[str, str], revived: DoubtRecord | None
) -> bool:
    """Return whether a doubt's message was sent after a statement that it cites, which arrives only now."""
    # A reference may recur, so it must be the same deal. A correction may change the funds and the order.
    bare = replace(doubt.trade, funds=(), orders=(), side="", quantity=None)
    if not is_in_scope(doubt.model_copy(update={"trade": bare}), trade):
        return False
    # The sender's own order counts.
    version = max((one.version for one in load_versions(echo)), default=None)
    if None not in (version, doubt.version) and version != doubt.version:
        return (version or 0) < (doubt.version or 0)
    if doubt.kind is None:
        return False
    if revived is not None and revived.received < doubt.received:
        return True
    # Other figures than those that were to be cancelled are the rebooking.
    if doubt.kind is StanceKind.CANCELS and not has_same_figures(doubt.trade, trade):
        return False
    return doubt.is_unknown and (
        doubt.trade.trade_date is not None or epoch_microseconds() - doubt.received < WORKING_DAY
    )


def _outlasts(doubt: DoubtRecord, echo: Mapping[str, str]) -> bool:
    """Return whether a doubt goes on, although a correction replaces the message that it holds."""
    # By the sender's own times, the correction is the older of the two.
    if "" < echo.get(CHANGED_AT, "") < doubt.time:
        return True
    # A table's rows replace their whole block on the ledger, but say nothing of its other rows.
    keys = set(doubt.keys)
    return bool(keys) and STATED_KEYS in echo and keys.isdisjoint(echo[STATED_KEYS].split("\n"))
