"""Recognise a resend from the record of what was received, before any other step can interpret it.

Resent parts are held apart from new ones, so that a whole set is repeated on the ledger only once.

A resend must not become a second trade. For example, a client loses its connection before the answer, and
sends the same allocation again. It is still one allocation.
"""

import sqlite3
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from datetime import date

from adapters.bounded_problem import build_problem
from adapters.mapping.mapping import MappingResult
from adapters.mapping.reader.multipart import is_head, own_reference
from adapters.messages import CodedText
from canonical.answer import AnswerStatus
from canonical.contracts.facade import account_key
from canonical.message import Cancellation, Kind, Message, Role
from canonical.problems import Rule
from canonical.result import Source
from node.core.store import part_table
from node.core.store.part_table import RESENT, PartGroup, PartPosition
from node.pipeline.clients.client import Client
from node.pipeline.clients.departed_firms import check_counterparty
from node.pipeline.clients.direct_replies import DirectReply, build_rejection, build_status_answer
from node.pipeline.clients.fingerprints import CONTENT, fingerprint
from node.pipeline.clients.message_parser import (
    MessageParser,
    ParsedSubmission,
    UnresolvedMessage,
    get_reference,
)
from node.pipeline.clients.native_fields import text_at
from node.pipeline.history.drafts import find_draft
from node.pipeline.history.message_state import WHOLE, is_processed, is_withdrawn_consent, link_parts
from node.pipeline.history.pending_submissions import has_pending_cancellation, list_fund_lines
from node.pipeline.history.received_messages import (
    MessageIdentity,
    ReceivedMessage,
    find_accepted,
    find_queued,
)
from node.pipeline.history.references import State, resolve, resolve_sent
from node.pipeline.history.sides import iter_fund_lines, load_side
from node.pipeline.history.versions import find_own_versions
from node.pipeline.history.waiting_messages import MessageOutline, SupersededMessage, has_waiting_part
from node.pipeline.inbound.decisions import DECISIONS, Action, Intent
from node.pipeline.inbound.destroyed_resends import hold_destroyed, is_verdict_destroyed
from node.pipeline.inbound.doubts.keeper import DoubtDesk
from node.pipeline.inbound.fast_path import UnchangedSubmission
from node.pipeline.inbound.multipart import digest_parts, list_missing_parts
from node.pipeline.inbound.part_assembly import PartAssembler
from node.pipeline.inbound.part_records import PartOutcome
from node.pipeline.inbound.part_replies import build_status_reply
from node.pipeline.inbound.steps.execution_reports import is_correction, name_execution
from node.pipeline.inbound.steps.link_changes import is_unnumbered
from node.pipeline.inbound.unknown_codes.inspection import TradeItem
from node.pipeline.inbound.unknown_codes.replies import REQUESTED
from node.pipeline.outbound.after_consent import CONSENTS
from node.pipeline.publishing.outbox import serialize_submission
from node.pipeline.tables.changes.identity import IDENTITY
from node.pipeline.tables.changes.keyed_rows import KEYED_ROWS

SentItem = TradeItem | UnchangedSubmission


class ResendDetector:
    """Answers resent messages. parser: gives the current parser. Writer thread only."""

    def __init__(self, parser: Callable[[], MessageParser], parts: PartAssembler, doubts: DoubtDesk) -> None:
        self._parser = parser
        self._doubts = doubts
        self._parts = parts

    def answer(
        self,
        connection: sqlite3.Connection,
        client: Client,
        raw: int,
        number: int,
        item: SentItem,
        namesakes: Sequence[str],
    ) -> list[PartOutcome] | None:
        """Return the outcomes of message `number` of arrival `raw`; None if it is not a resend.

        namesakes: the names on the ledger of its reference's earlier uses.
        """
        sent = _identify(client, item)
        # A table's rows have the name of their own trade. Any other message's may depend on its time.
        if namesakes not in ((), (sent.reference,)) and IDENTITY not in _echo(client, item):
            uses = (sent._replace(reference=name) for name in namesakes)
            sent = next((one for one in uses if self._find(connection, client, one, item)), sent)
        if not sent.reference or not item.name or client.settings.drop_copy:
            return None
        # A consent for some funds of a change never reaches the ledger, which so cannot know its resend.
        if (
            isinstance(item, UnresolvedMessage)
            and client.mapping(item.name).looks_up
            and is_withdrawn_consent(connection, client.name, sent.reference, sent.content)
        ):
            mapped, text = self._parts.read_alone(client, item).mapped, CodedText("advice_cancelled")
            reply = build_status_reply(client, item, mapped, text, AnswerStatus.CANCELLED)
            return [PartOutcome(raw, number, reply)]
        state, found = self._find_copy(connection, client, sent, item)
        network = self._parser().directory.state
        if state is State.UNKNOWN and is_verdict_destroyed(
            connection, network, client, raw, sent, self._read_day(client, item)
        ):
            hold_destroyed(connection, client, raw, sent)
            self._doubts.open(connection, client).take_unread(item, None)
            return []
        match DECISIONS[state][Intent.RESEND], item, found:
            case Action.WAIT, UnresolvedMessage() as part, _:
                rule, mapped = client.mapping(part.name).parts, self._parts.read_alone(client, part).mapped
                text = CodedText("waiting_behind", reference=_get_group(client, part)[2])
                reply = build_status_reply(client, part, mapped, text, AnswerStatus.PENDING)
                return [] if rule and rule.last else [PartOutcome(raw, number, reply)]  # fragments get none
            case Action.REPEAT, _, ReceivedMessage() as old:
                if isinstance(item, UnresolvedMessage) and " " in old.echo.get(CONTENT, ""):
                    return list(self._take_part(connection, client, (raw, number), item, old))
                return [PartOutcome(raw, number, _repeat(item.name, sent.source, _echo(client, item), old))]
            case Action.REPORT, _, SupersededMessage() as ended:
                return [PartOutcome(raw, number, self._report_end(client, sent, item, ended))]
        return None

    def _read_day(self, client: Client, item: SentItem) -> date | None:
        """Return the trade date of a message that states a trade, if its firm has destroyed any day."""
        if isinstance(item, DirectReply) or not self._parser().directory.state.shredded:
            return None
        if isinstance(item, UnresolvedMessage):
            return (
                self._parts.read_alone(client, item).mapped.trade_date
                if client.is_part(item.name, item.decoded)
                else None
            )
        first = (item.parse() if isinstance(item, UnchangedSubmission) else item).submission.messages[0]
        return terms.trade_date if (terms := getattr(first, "terms", None)) else None

    def _find_copy(
        self, connection: sqlite3.Connection, client: Client, sent: MessageIdentity, item: SentItem
    ) -> tuple[State, ReceivedMessage | SupersededMessage | None]:
        """Find the earlier message with the same content. UNKNOWN: also if a resend may just overwrite it."""
        if isinstance(item, UnresolvedMessage) and (rule := client.mapping(item.name).parts):
            group = _get_group(client, item)
            is_waiting = has_waiting_part(connection, sent.sender, group)
            held = part_table.list_held(connection, group) if rule.last or is_waiting else []
            named = (one for one in held if one.reference == sent.reference)
            parts = (self._parts.decoded.open(connection, client, item.name, one).decoded for one in named)
            if sent.content in fingerprint(client.format, parts):
                return State.HELD_PART, None
            if held and not is_waiting:
                return State.UNKNOWN, None  # it continues a message whose first fragment is new
        names = [_name_report(connection, client, item) or sent.reference]
        if isinstance(item, ParsedSubmission) and (
            IDENTITY in item.echo or item.submission.messages[0].replaces == sent.reference
        ):
            if is_unnumbered(item.echo):
                return State.UNKNOWN, None
            versions = find_own_versions(connection, item.submission, sent.reference).sent
            names += (one[0].reference for one in versions[1:] if one)
        for name in reversed(names[-1:] if _is_judged_by_row(connection, client, item) else names):
            if (found := self._find(connection, client, sent._replace(reference=name), item)) is not None:
                if name == names[-1]:
                    return State.QUEUED if found.is_queued else State.ACCEPTED, found
                outline = MessageOutline(reference=name, kinds=(found.submission.messages[0].kind,))
                return State.REPLACED, SupersededMessage(
                    source=sent.source, outline=outline, by=sent.reference, is_overwritten=True
                )
        old = resolve(connection, client.sender, sent.reference).find_ended_copy(sent)
        if old is None or (old.is_overwritten and client.restates(item.name)):
            return State.UNKNOWN, None
        return State.CANCELLED if old.is_cancelled else State.REPLACED, old

    def _report_end(
        self, client: Client, sent: MessageIdentity, item: SentItem, old: SupersededMessage
    ) -> DirectReply:
        """Answer a message that was cancelled or superseded before it reached the ledger."""
        text = CodedText("waiting_overwritten" if old.is_overwritten else "waiting_superseded", by=old.by)
        echo = _echo(client, item)
        if old.is_overwritten and old.by == sent.reference:  # a correction back must not get a receipt
            mapped = MappingResult((), (), sent.reference, old.outline.trade_date, old.outline.kinds)
            problem = build_problem(field="message", rule=Rule.NOT_ALLOWED, text=text)
            return build_rejection(client, item.name, mapped, sent.source, echo, (problem,))
        if old.outline.is_cancellation and old.is_cancelled:
            text, echo = CodedText("waiting_cancelled", reference=old.outline.target), echo | REQUESTED
        elif old.is_cancelled:
            text = CodedText("waiting_resent_cancelled", by=old.by)
        role, kind = client.institution.role, old.outline.kinds[0]
        to = Source(author=role, kind=kind, reference=sent.reference, raw=sent.source)
        status = AnswerStatus.CANCELLED if old.is_cancelled else AnswerStatus.RECEIVED
        answer = build_status_answer(to, status, text, old.outline.trade_date)
        return DirectReply(item.name, echo, answer)

    def _find(
        self, connection: sqlite3.Connection, client: Client, sent: MessageIdentity, item: SentItem
    ) -> ReceivedMessage | None:
        """Find the submission that a message repeats, if this node may still submit it."""
        if client.restates(item.name):  # a user who uploads earlier figures means to restore them
            return None
        found = find_accepted(connection, sent)
        if found is None and not _is_plain(item):
            found = find_queued(connection, sent)
        if found is None or not (parser := self._parser()).speaks_for(sent.sender):
            return None
        has_left = check_counterparty(
            parser.directory.state, found.submission.messages, client.institution.role
        )
        return None if has_left else found

    def _take_part(
        self,
        connection: sqlite3.Connection,
        client: Client,
        at: tuple[int, int],
        item: UnresolvedMessage,
        found: ReceivedMessage,
    ) -> Iterator[PartOutcome]:
        """Answer a resent part whose fund has its own status; else hold it until the others are resent."""
        sent, contents = _identify(client, item), found.echo[CONTENT].split()
        mapped, rule = self._parts.read_alone(client, item).mapped, client.mapping(item.name).parts
        if rule is not None and not rule.last:
            own = _find_fund_status(connection, client.institution.role, found, sent.reference)
            status, text = own or (
                AnswerStatus.RECEIVED,
                CodedText("part_complete", block=text_at(item.decoded, rule.key)),
            )
            heads = part_table.list_held(connection, (client.name, item.name, RESENT + contents[0]), 0)
            is_with_head = rule.head_lacks and any(  # the answer to the block in its file covers it
                is_head(rule, self._parts.decoded.open(connection, client, item.name, one).decoded)
                for one in heads
                if one.raw == at[0]
            )
            if own or not (is_with_head or sent.reference == found.submission.messages[0].reference):
                yield PartOutcome(*at, build_status_reply(client, item, mapped, text, status))
            if own:
                return
        number = contents.index(sent.content) if sent.content in contents else 0
        place = PartPosition(client.name, item.name, RESENT + contents[0], number, len(contents) - 1)
        part_table.hold(connection, place, *at, RESENT + _get_group(client, item)[2])
        self._parts.decoded.add(connection, client, *at, item)
        if part_table.is_complete(connection, place.group):
            yield from self.repeat_held(connection, client, place.group)

    def join_changed(
        self, connection: sqlite3.Connection, client: Client, arrived: Iterable[PartOutcome]
    ) -> Iterator[PartOutcome]:
        """Assemble a set that was sent again under its old reference with some parts changed.

        Matching rejects it. By themselves, the changed parts would wait for ever or become a second trade.
        """
        lei = client.institution.lei
        items = (one.item for one in arrived if isinstance(one.item, UnresolvedMessage))
        for group in dict.fromkeys(_get_group(client, one) for one in items):
            resent = part_table.find_groups(connection, client.name, RESENT + group[2]) if group[2] else []
            if (
                not resent
                or has_waiting_part(connection, lei, group)
                or has_pending_cancellation(connection, lei)
            ):
                continue
            new, old = part_table.list_held(connection, group), part_table.list_held(connection, resent[0])
            old = [one for one in old if one.number not in {part.number for part in new}]
            if not new or not old or list_missing_parts([*new, *old]) != ():
                continue
            if singles := list(self._parts.release_singles(connection, client, group)):
                yield from singles
            elif not old[0].number or resolve(connection, client.sender, new[0].reference).submitted:
                parts = [self._parts.decoded.open(connection, client, group[1], one) for one in old]
                part_table.drop(connection, resent[0], [one.number for one in old])
                for one, part in zip(old, parts, strict=True):
                    yield from self._parts.take(connection, client, one.raw, one.item, part)

    def repeat_held(
        self, connection: sqlite3.Connection, client: Client, group: PartGroup
    ) -> Iterator[PartOutcome]:
        """Repeat the submission of a group of resent parts."""
        held, name = part_table.list_held(connection, group), group[1]
        parts = [self._parts.decoded.open(connection, client, name, one) for one in held]
        part_table.drop(connection, group, [one.number for one in held])
        pairs, source = list(zip(held, parts, strict=True)), digest_parts(held)
        found = self._find(connection, client, _identify(client, parts[0]), parts[0])
        if found is None:  # matching has rejected the original meanwhile
            for one, part in pairs:
                yield from self._parts.take(connection, client, one.raw, one.item, part)
            return
        new = [(part.source, client.name, one.raw) for one, part in pairs]
        link_parts(connection, name, [one for one in new if not is_processed(connection, *one[:2])], source)
        echo = client.echo(name, *(part.decoded for part in parts))
        yield PartOutcome(held[-1].raw, held[-1].item, _repeat(name, source, echo, found))


def _name_report(connection: sqlite3.Connection, client: Client, item: SentItem) -> str | None:
    """Return the reference under which an execution report is submitted; None for any other message."""
    if isinstance(item, ParsedSubmission) and client.is_cumulative(item.name):
        return name_execution(connection, item.submission.messages[0], item.echo)
    return None


def _is_judged_by_row(connection: sqlite3.Connection, client: Client, item: SentItem) -> bool:
    """Tell whether a message is keyed rows, which a later version of their block need not have replaced.

    While a change of the block waits for a code, an old file is stopped here: it would take that one's place.
    """
    if not isinstance(item, ParsedSubmission) or KEYED_ROWS not in item.echo:
        return False
    return not resolve(connection, client.sender, get_reference(item)).is_in(State.WAITING)


def _get_group(client: Client, item: UnresolvedMessage) -> PartGroup:
    rule = client.mapping(item.name).parts
    return client.name, item.name, text_at(item.decoded, rule.key) if rule else ""


def _identify(client: Client, item: SentItem) -> MessageIdentity:
    sender = client.institution.lei
    if isinstance(item, UnresolvedMessage):
        reference = own_reference(client.mapping(item.name), item.decoded)
        return MessageIdentity(reference, sender, item.source, fingerprint(client.format, [item.decoded]))
    reference = item.reference if isinstance(item, UnchangedSubmission) else get_reference(item)
    if isinstance(item, DirectReply) and not item.answer.problems:  # a fill, or a copy for information
        reference = ""
    return MessageIdentity(reference, sender, item.source, item.echo.get(CONTENT, item.source))


def _is_plain(item: SentItem) -> bool:
    """Return whether a message is whole and names no other. Indexing the outbox for these would be slow."""
    if isinstance(item, ParsedSubmission):
        first = item.submission.messages[0]
        return not is_correction(first, item.echo) and not isinstance(first, Cancellation)
    return isinstance(item, UnchangedSubmission)


def _echo(client: Client, item: SentItem) -> dict[str, str]:
    return client.echo(item.name, item.decoded) if isinstance(item, UnresolvedMessage) else item.echo


def _repeat(name: str, source: str, echo: dict[str, str], found: ReceivedMessage) -> ParsedSubmission:
    """Build a recorded submission again, with the echo of its resend and the node's own earlier notes."""
    noted = {key: text for key, text in found.echo.items() if key != WHOLE and (key[0] == "@" or "/" in key)}
    again = replace(found.submission, source=source)
    return ParsedSubmission(name, source, echo | noted, again, *serialize_submission(again), is_resend=True)


def _find_fund_status(
    connection: sqlite3.Connection, role: Role, found: ReceivedMessage, reference: str
) -> tuple[AnswerStatus, CodedText] | None:
    """Return the status of a part whose fund is cancelled, replaced, or about to be cancelled."""
    first = found.submission.messages[0]
    funds = (one for message in found.submission.messages for one in list_fund_lines(message))
    account = next((one.account for one in funds if one.reference == reference), None)
    cited = resolve_sent(connection, found.submission.sender, first.reference)
    if account is None or not (records := cited.list_accepted(first)):
        return None
    cancelled = AnswerStatus.CANCELLED, CodedText("advice_cancelled")
    if (side := load_side(connection, records[0].half)) is None:
        return cancelled
    stating = {
        one.source.reference
        for one in side.statements
        if any(line.account == account_key(account) for line in iter_fund_lines(connection, side, one.source))
    }
    if first.reference in stating:
        draft = find_draft(connection, side, role)
        asked: tuple[Message, ...] = draft.messages if draft else ()
        if asked and all(isinstance(one, Cancellation) and one.account in (None, account) for one in asked):
            return AnswerStatus.CANCEL_REQUESTED, CodedText("resend_cancel_requested", by=asked[0].reference)
        return None
    if not any(one.live and not one.asks for one in records):
        return None  # the whole message has one status
    for name in stating:
        kinds = {one.source.kind for one in replace(cited, reference=name).list_accepted(first)}
        if Kind.CANCELLATION in kinds:  # with figures, that is the replacement of one fund
            return AnswerStatus.RECEIVED, CodedText("advice_replaced", reference=name)
        if not kinds.isdisjoint(CONSENTS):
            return None
    return cancelled
