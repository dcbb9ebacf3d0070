"""Assemble trades that arrive as several messages. Each part waits for the others and is answered singly.

    arrival    holds an arriving part, or parses all parts together once complete
    review     after a batch: rejects a faulty waiting part, or sends its receipt
    overdue    after a delay: accepts funds without a block message; reports what is missing
    cancel     cancels a part before the others have arrived

A faulty part is rejected by its own reference while the others keep waiting. Parts that came in one file are
answered as one message once complete.
"""

import sqlite3
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import chain

from adapters.mapping.mapping import MappingResult
from adapters.mapping.reader.multipart import own_problems, own_reference, read_own_field
from adapters.mapping.rules.parts_rule import PartsRule
from adapters.messages import CodedText
from canonical.answer import AnswerStatus
from canonical.message import Cancellation, Kind, Message
from canonical.problems import Problem
from canonical.submission import Submission
from node.core.store import part_table
from node.core.store.part_table import RESENT, PartGroup, PartPosition
from node.core.store.raw_table import is_unread
from node.pipeline.clients.client import Client
from node.pipeline.clients.direct_replies import DirectReply, build_answer_source
from node.pipeline.clients.fingerprints import fingerprint
from node.pipeline.clients.message_parser import (
    CheckedMessage,
    Item,
    MessageParser,
    ParsedSubmission,
    UnresolvedMessage,
)
from node.pipeline.clients.stated_objections import read_stated
from node.pipeline.history.by_reference import has_block, has_funds, with_unused_reference
from node.pipeline.history.earlier_fund_messages import check_fund_not_agreed, find_corrected_fund
from node.pipeline.history.pending_submissions import has_pending_cancellation
from node.pipeline.history.references import resolve
from node.pipeline.history.waiting_messages import has_waiting_part
from node.pipeline.inbound.multipart import (
    DecodedPartCache,
    describe_missing_parts,
    digest_parts,
    drop_wrong_parts,
    is_late_block,
    list_missing_parts,
    locate_flagged_part,
    locate_numbered_part,
    locate_uncounted_part,
)
from node.pipeline.inbound.part_records import CancellationRequest, DroppedPart, PartOutcome
from node.pipeline.inbound.part_replies import assign_problems, build_status_reply, reject_fund, reject_part
from node.pipeline.inbound.single_funds import (
    are_separate,
    changes_some_funds,
    locate_replacement,
    release_parts,
    stands_alone,
    with_total,
    without_own_block,
)
from node.pipeline.inbound.steps.block_names import adds_missing_funds
from node.pipeline.publishing.outbox import serialize_submission

HEAD_SECONDS = 2.0  # how long funds wait for their block message, which most clients send with them
_CANCEL_FIRST = "to correct that, cancel it first, and send this again"

_Step = Callable[[sqlite3.Connection, Client, PartGroup], Iterator[PartOutcome]]


class PartAssembler:
    """Assembles multi-message trades. parser: gives the current parser. Writer thread only."""

    def __init__(
        self,
        parser: Callable[[], MessageParser],
        record: Callable[[sqlite3.Connection, Client, DroppedPart], None],
    ) -> None:
        self._record = record
        self._parser = parser
        self.decoded = DecodedPartCache()
        # Per-batch caches. _alone: each part parsed by itself, by client and source. _joined: for parts that
        # arrived separately, the whole's reference and their content, by raw message and number.
        self._alone: dict[tuple[str, str], CheckedMessage] = {}
        self._joined: dict[tuple[int, int], tuple[str, MappingResult]] = {}
        # Overdue groups already checked, with the time of their last part.
        self._seen: dict[tuple[PartGroup, bool], int] = {}

    def take(
        self, connection: sqlite3.Connection, client: Client, raw: int, number: int, item: UnresolvedMessage
    ) -> list[PartOutcome]:
        """Hold a part, and return the resulting submissions or replies; empty if it has to wait."""
        rule = _parts_rule(client, item.name)
        if rule.last:
            place = locate_flagged_part(connection, client.name, item.name, rule, item.decoded, raw)
        else:
            place = locate_numbered_part(client.name, item.name, rule, item.decoded)
            place = place or locate_uncounted_part(connection, client.name, item.name, rule, item.decoded)
            place = place or locate_replacement(
                connection, client, item, self.read_alone(client, item).mapped
            )
        if place is None:
            return self._take_alone(connection, client, raw, number, item)
        if rule.head_lacks and place.number and not part_table.list_held(connection, place.group):
            alone = [one for one in self._items_alone(client, item) if isinstance(one, ParsedSubmission)]
            mapped = self.read_alone(client, item).mapped
            if any(adds_missing_funds(connection, one.submission) for one in alone):
                if not self._standing_trade(connection, client, item, mapped):
                    return self._take_alone(connection, client, raw, number, item)
                part_table.hold(connection, place, raw, number, mapped.reference)  # a cancelled fund's resend
                self.decoded.add(connection, client, raw, number, item)
                return list(self._repeated_trade(connection, client, place.group))
            corrected = (find_corrected_fund(connection, one.submission) for one in alone)
            if found := next(filter(None, corrected), None):
                text = f"this fund is already in {found[1]}: {_CANCEL_FIRST}"
                return [PartOutcome(raw, number, reject_fund(client, item, mapped, found[0], text))]
        return self._hold(connection, client, place, (raw, number), item)

    def _hold(
        self,
        connection: sqlite3.Connection,
        client: Client,
        place: PartPosition,
        at: tuple[int, int],
        item: UnresolvedMessage,
    ) -> list[PartOutcome]:
        """Put a part in its place, and process the set if it is complete. at: its arrival and number."""
        group, released = place.group, list[PartOutcome]()
        if not _parts_rule(client, item.name).last and (
            held := part_table.list_held(connection, group, place.number)
        ):
            mapped, problems = self.own_faults(connection, client, group, place.number, item)
            if problems:  # the part that it was to correct stays
                return [PartOutcome(*at, reject_part(client, item, mapped, problems))]
            is_new = held[0].reference != mapped.reference
            if not (is_new and (released := list(self.release_singles(connection, client, group)))):
                old = self.decoded.open(connection, client, item.name, held[0])
                target = mapped.document.get("replaces", "")
                if is_new or len(set(fingerprint(client.format, (old.decoded, item.decoded)).split())) > 1:
                    self._record(connection, client, DroppedPart(held[0].raw, old, mapped.reference, target))
        part_table.hold(connection, place, *at, own_reference(client.mapping(item.name), item.decoded))
        self.decoded.add(connection, client, *at, item)
        if not part_table.is_complete(connection, group):
            return released
        alone = list[PartOutcome]()
        if client.sends_funds_alone(item.name):
            alone = list(self.release_singles(connection, client, group))
            alone = alone or list(self._release_correction(connection, client, group))
        return alone or list(self._whole_trade(connection, client, group, PartOutcome(*at, item)))

    def release_singles(
        self, connection: sqlite3.Connection, client: Client, group: PartGroup
    ) -> Iterator[PartOutcome]:
        """Submit held parts one by one, if each only replaces or adds a fund of a submitted trade."""
        held, found = part_table.list_held(connection, group), list[ParsedSubmission]()
        for part in held if not _parts_rule(client, group[1]).last else ():
            one = next(self._items_alone(client, self.decoded.open(connection, client, group[1], part)), None)
            if not isinstance(one, ParsedSubmission) or not stands_alone(
                connection, client, one, part.total + 1
            ):
                return
            found.append(one)
        if found and (not part_table.is_complete(connection, group) or are_separate(connection, found)):
            yield from release_parts(connection, client, group, found)

    def _release_correction(
        self, connection: sqlite3.Connection, client: Client, group: PartGroup
    ) -> Iterator[PartOutcome]:
        """Submit a complete set's parts one by one, if it corrects only some funds of a submitted trade."""
        held, mapping = part_table.list_held(connection, group), client.mapping(group[1])
        parts = [self.decoded.open(connection, client, group[1], part) for part in held]
        if not any(read_own_field(mapping, part.decoded, "replaces") for part in parts):
            return
        items = (next(self._items_alone(client, part), None) for part in parts)
        found = [one for one in items if isinstance(one, ParsedSubmission)]
        if len(found) == len(held) and changes_some_funds(connection, client, found):
            yield from release_parts(connection, client, group, found)

    def release_named(
        self, connection: sqlite3.Connection, client: Client, ready: ParsedSubmission
    ) -> Iterator[PartOutcome]:
        """Release a block's held single funds, so that a cancellation does not overtake them."""
        first = ready.submission.messages[0]
        if isinstance(first, Cancellation) and client.sends_funds_alone(ready.name):
            for name in (first.cancels, *(link.value for link in first.links)):
                for group in resolve(connection, client.sender, name).groups:
                    yield from self.release_singles(connection, client, group)

    def _take_alone(
        self, connection: sqlite3.Connection, client: Client, raw: int, number: int, item: UnresolvedMessage
    ) -> list[PartOutcome]:
        """Process a part that waits for no others."""
        found = (without_own_block(client, item, one) for one in self._items_alone(client, item))
        return [PartOutcome(raw, number, with_total(connection, client, one)) for one in found]

    def review(
        self, connection: sqlite3.Connection, client: Client, arrived: Sequence[PartOutcome]
    ) -> Iterator[PartOutcome]:
        """Yield replies to parts that arrived singly: rejections first, then what the others wait for.

        arrived: all items of one raw message. Parts that are answered through others get no reply.
        """
        waiting: list[tuple[PartOutcome, UnresolvedMessage, MappingResult, PartGroup]] = []
        for one in arrived:
            item = one.item
            if not isinstance(item, UnresolvedMessage) or not client.is_part(item.name, item.decoded):
                continue
            rule = _parts_rule(client, item.name)
            if (joined := self._joined.get((one.raw, one.number))) is not None:
                key, mapped = joined
                mapped = mapped if mapped.reference else self.read_alone(client, item).mapped
                text = CodedText("part_complete", block=key)
                yield replace(one, item=build_status_reply(client, item, mapped, text))
            elif (place := part_table.find_held(connection, one.raw, one.number)) and not rule.last:
                group, number = place
                if group[2].startswith(RESENT):
                    mapped = self.read_alone(client, item).mapped
                    reply = build_status_reply(client, item, mapped, CodedText("part_again"))
                    yield from [] if number else [replace(one, item=reply)]  # the others have had receipts
                    continue
                mapped, problems = self.own_faults(connection, client, group, number, item)
                if problems:
                    drop_wrong_parts(connection, group, [number])
                    yield replace(one, item=reject_part(client, item, mapped, problems))
                elif self._standing_trade(connection, client, item, mapped):  # process_overdue answers it
                    text = CodedText("part_complete", block=group[2])
                    yield replace(one, item=build_status_reply(client, item, mapped, text))
                elif not number and is_late_block(connection, client, group[2], mapped):
                    part_table.drop(connection, group, [number])
                    text = CodedText("part_late_block", block=group[2])
                    yield replace(one, item=build_status_reply(client, item, mapped, text))
                else:
                    waiting.append((one, item, mapped, group))
        left = {
            group: describe_missing_parts(connection, group, _parts_rule(client, group[1]))
            for group in {w[3] for w in waiting}
        }
        for one, item, mapped, group in waiting:
            reply = build_status_reply(client, item, mapped, f"received; {group[2]} waits for {left[group]}")
            yield replace(one, item=reply)

    def process_overdue(
        self, connection: sqlite3.Connection, clients: Mapping[str, Client], now: int, repeat: _Step
    ) -> Iterator[tuple[Client, Iterator[PartOutcome]]]:
        """Yield the outcomes of waiting message parts, trade by trade. repeat: for resent parts."""
        waiting = part_table.list_incomplete(connection)
        self._seen = {key: since for key, since in self._seen.items() if (key[0], since) in waiting}
        for group, since in waiting:
            client, seconds = clients.get(group[0]), (now - since) / 1_000_000
            if client is None or is_unread(connection, client.name):  # its other parts may await their turn
                continue
            is_resent = group[2].startswith(RESENT)
            if self._is_due((group, False), since, seconds, HEAD_SECONDS):
                steps: Sequence[_Step] = (
                    [repeat] if is_resent else [self._repeated_trade, self._trade_of_what_is_there]
                )
                yield client, chain.from_iterable([step(connection, client, group) for step in steps])
            if not is_resent and self._is_due(
                (group, True), since, seconds, client.settings.missing_after_seconds
            ):
                yield client, self._reminder(connection, client, group)

    def reset_overdue(self) -> None:
        """Have all waiting parts checked again for being overdue."""
        self._seen = {}

    def cancel_parts(
        self,
        connection: sqlite3.Connection,
        client: Client,
        raw: int,
        number: int,
        asked: CancellationRequest,
    ) -> Iterator[PartOutcome]:
        """Cancel the waiting parts that a cancellation names, and yield the replies; none if no match.

        Naming the block message, or the key that all parts share, cancels all of them.
        """
        for group in resolve(connection, client.sender, asked.cancels).groups:
            rule, held = _parts_rule(client, group[1]), part_table.list_held(connection, group)
            named = [part for part in held if part.reference == asked.cancels]
            if group[2] == asked.cancels or rule.last or (rule.head_lacks and not named[0].number):
                named = held
            parts = [self.decoded.open(connection, client, group[1], part) for part in named]
            part_table.drop(connection, group, [part.number for part in named])
            left = describe_missing_parts(connection, group, rule) if len(named) < len(held) else ""
            text = f"{asked.cancels} is cancelled" + (f"; {group[2]} waits for {left}" if left else "")
            yield PartOutcome(raw, number, asked.confirm(text))
            for place, part in zip(named, parts, strict=True):
                mapped = self.read_alone(client, part).mapped
                by = asked.source.reference
                self._record(
                    connection, client, DroppedPart(place.raw, part, by, asked.cancels, is_cancelled=True)
                )
                text = f"cancelled by {by}"
                reply = build_status_reply(client, part, mapped, text, AnswerStatus.CANCELLED)
                yield PartOutcome(place.raw, place.item, reply)

    def unaddressed_cancellation(self, client: Client, item: UnresolvedMessage) -> CancellationRequest | None:
        """Parse a message with an unknown counterparty as a cancellation; None if it is not one."""
        mapped = self.read_alone(client, item).mapped
        cancels = mapped.document.get("cancels")
        if mapped.kinds != (Kind.CANCELLATION,) or not isinstance(cancels, str):
            return None
        echo, source = client.echo(item.name, item.decoded), build_answer_source(client, mapped, item.source)
        return CancellationRequest(item.name, echo, source, cancels, "account" not in mapped.document)

    def close(self) -> None:
        """Clear the per-batch caches."""
        self.decoded.shrink()
        self._alone.clear()
        self._joined.clear()

    def read_alone(self, client: Client, item: UnresolvedMessage) -> CheckedMessage:
        """Parse and check a part as if it were a whole message, with caching."""
        key = client.name, item.source
        if key not in self._alone:
            self._alone[key] = self._parser().check(client, item.name, (item.decoded,), item.source)
        return self._alone[key]

    def forget_alone(self, client: Client, item: UnresolvedMessage) -> None:
        """Drop what `read_alone` has cached, because the part has been renamed."""
        del self._alone[client.name, item.source]

    def _items_alone(self, client: Client, item: UnresolvedMessage) -> Iterator[Item]:
        checked = self.read_alone(client, item)
        return self._parser().build_item(client, item.name, (item.decoded,), item.source, checked)

    def _standing_trade(
        self, connection: sqlite3.Connection, client: Client, item: UnresolvedMessage, mapped: MappingResult
    ) -> tuple[Message, ...]:
        """Return the submitted trade that a part repeats; empty if the part is new."""
        for messages in resolve(connection, client.sender, mapped.reference).iter_submissions():
            alone = self._items_alone(client, item)
            fund = next((one.submission.messages for one in alone if isinstance(one, ParsedSubmission)), None)
            if has_funds(messages, fund) if fund else has_block(messages, mapped.document):
                return messages
        return ()

    def _repeated_trade(
        self, connection: sqlite3.Connection, client: Client, group: PartGroup
    ) -> Iterator[PartOutcome]:
        """Resubmit a trade that single parts repeat, so that the client gets its status."""
        found: list[PartOutcome] = []
        for part in part_table.list_held(connection, group) if not _parts_rule(client, group[1]).last else ():
            item = self.decoded.open(connection, client, group[1], part)
            mapped = self.read_alone(client, item).mapped
            if messages := self._standing_trade(connection, client, item, mapped):
                part_table.drop(connection, group, [part.number])
                sender, echo = client.institution.lei, client.echo(item.name, item.decoded)
                submission = Submission(sender=sender, source=item.source, messages=messages)
                ready = ParsedSubmission(
                    item.name, item.source, echo, submission, *serialize_submission(submission)
                )
                found.append(PartOutcome(part.raw, part.item, ready))
                first = found[0].item
                assert isinstance(first, ParsedSubmission)
                self.decoded.link_held(connection, client, group, [part], first.source)
        yield from found[:1]

    def _is_due(self, key: tuple[PartGroup, bool], since: int, seconds: float, after: float) -> bool:
        """Return True once a group has waited `after` seconds, and only once per new part."""
        if seconds < after or self._seen.get(key) == since:
            return False
        self._seen[key] = since
        return True

    def _trade_of_what_is_there(
        self, connection: sqlite3.Connection, client: Client, group: PartGroup
    ) -> Iterator[PartOutcome]:
        """Submit the parts held so far as a whole trade, if they add up; else keep waiting.

        They must be all funds without a block message, or the block and its funds, whatever their count.
        """
        if has_waiting_part(connection, client.institution.lei, group):
            return
        if has_pending_cancellation(connection, client.institution.lei):  # it may leave a gap for these parts
            self._seen.pop((group, False), None)
            return
        yield from self.release_singles(connection, client, group)
        held = part_table.list_held(connection, group)
        is_headless = bool(held and held[0].number)
        if not held or not _parts_rule(client, group[1]).head_lacks:
            return
        if is_headless and (list_missing_parts(held) != (0,) or part_table.awaits_head(connection, group)):
            for part in held:  # the correction of an agreed fund would wait in vain for the other funds
                fund = self.decoded.open(connection, client, group[1], part)
                one, mapped = (
                    next(self._items_alone(client, fund), None),
                    self.read_alone(client, fund).mapped,
                )
                if isinstance(one, ParsedSubmission):
                    if problem := check_fund_not_agreed(connection, one.submission):
                        part_table.drop(connection, group, [part.number])
                        reply = reject_fund(client, fund, mapped, problem.value, problem.text)
                        yield PartOutcome(part.raw, part.item, reply)
            return
        decoded = [self.decoded.open(connection, client, group[1], part).decoded for part in held]
        for item in self._parser().read(client, group[1], decoded, digest_parts(held), None):
            if isinstance(item, ParsedSubmission):
                part_table.drop(connection, group, [part.number for part in held])
                self.decoded.link_held(connection, client, group, held, item.source)
                named = (
                    with_unused_reference(connection, item.submission) if held[0].number else item.submission
                )
                yield PartOutcome(held[-1].raw, held[-1].item, item.saying(named))

    def _reminder(
        self, connection: sqlite3.Connection, client: Client, group: PartGroup
    ) -> Iterator[PartOutcome]:
        """Yield a reply to the first held part that lists the missing parts."""
        held = part_table.list_held(connection, group)
        if not held or has_waiting_part(connection, client.institution.lei, group):
            return
        part = self.decoded.open(connection, client, group[1], held[0])
        mapped = self.read_alone(client, part).mapped
        missing = describe_missing_parts(connection, group, _parts_rule(client, group[1]))
        text = f"{group[2]} still waits for {missing}"
        reply = build_status_reply(client, part, mapped, text, AnswerStatus.PENDING)
        answer = reply.answer.model_copy(update={"id": f"{digest_parts(held)[:40]}-missing"})
        objections = read_stated(mapped)  # a correction that stays incomplete must not be overlooked
        yield PartOutcome(held[0].raw, held[0].item, replace(reply, answer=answer, objections=objections))

    def _whole_trade(
        self, connection: sqlite3.Connection, client: Client, group: PartGroup, last: PartOutcome
    ) -> Iterator[PartOutcome]:
        """Combine all parts into one message, or reject the invalid ones while the rest wait."""
        held = part_table.list_held(connection, group)
        parts = [self.decoded.open(connection, client, group[1], part) for part in held]
        decoded = [part.decoded for part in parts]
        checked = self._parser().check(client, group[1], decoded, digest_parts(held))
        whole = list(self._parser().build_item(client, group[1], decoded, digest_parts(held), checked))
        refused = next((item for item in whole if isinstance(item, DirectReply)), None)
        if refused is None or _parts_rule(client, group[1]).last:
            part_table.drop(connection, group, [part.number for part in held])
            by_itself = not _parts_rule(client, group[1]).head_lacks  # no head represents the whole
            if by_itself or len({part.raw for part in held}) > 1:  # the ledger's receipt is the head's
                self._joined |= {
                    (part.raw, part.item): (group[2], replace(checked.mapped, reference=part.reference))
                    for part in held
                    if part.number and refused is None
                }
                self.decoded.link_held(connection, client, group, held, digest_parts(held))
            self.decoded.forget(held)
            yield from (replace(last, item=item) for item in whole)
            return
        wrong = self._wrong_parts(connection, client, group, parts, refused.answer.problems)
        drop_wrong_parts(connection, group, [held[at].number for at in wrong])
        for at, problems in wrong.items():
            mapped = self.read_alone(client, parts[at]).mapped
            yield PartOutcome(held[at].raw, held[at].item, reject_part(client, parts[at], mapped, problems))

    def _wrong_parts(
        self,
        connection: sqlite3.Connection,
        client: Client,
        group: PartGroup,
        parts: Sequence[UnresolvedMessage],
        problems: Sequence[Problem],
    ) -> dict[int, tuple[Problem, ...]]:
        """Assign the whole message's `problems` to the parts that cause them, by index."""
        if any(problem.field == "message" for problem in problems):  # no single part is at fault
            return dict.fromkeys(range(len(parts)), tuple(problems))
        alone = {at: self.own_faults(connection, client, group, at, part)[1] for at, part in enumerate(parts)}
        if wrong := {at: found for at, found in alone.items() if found}:
            return wrong
        return assign_problems(problems, len(parts))

    def own_faults(
        self,
        connection: sqlite3.Connection,
        client: Client,
        group: PartGroup,
        number: int,
        item: UnresolvedMessage,
    ) -> tuple[MappingResult, tuple[Problem, ...]]:
        """Return a part's content and the problems that are its alone. number: 0 for the head."""
        heads = part_table.list_held(connection, group, 0) if number else []
        head = self.decoded.open(connection, client, item.name, heads[0]).decoded if heads else None
        checked = (
            self.read_alone(client, item)
            if head is None
            else self._parser().check(client, item.name, (item.decoded,), item.source, head=head)
        )
        rule = _parts_rule(client, item.name)
        problems = own_problems(rule, checked.problems, is_head=not number, knows_head=head is not None)
        return checked.mapped, problems


def _parts_rule(client: Client, name: str) -> PartsRule:
    rule = client.mapping(name).parts
    assert rule is not None
    return rule
