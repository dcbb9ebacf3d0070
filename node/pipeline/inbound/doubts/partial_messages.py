"""Raise the doubts of messages that the node has only in part: an incomplete set, and a damaged file."""

import sqlite3
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from typing import Final

from adapters.format import NativeMessage
from canonical.problems import Rule
from node.core.store.part_table import RESENT, find_held
from node.core.store.raw_table import StoredArrival
from node.pipeline.clients.client import Client
from node.pipeline.clients.direct_replies import UNAPPLIED, DirectReply
from node.pipeline.clients.message_parser import Item, MessageParser, UnresolvedMessage, find_mapping
from node.pipeline.clients.table_client import digest_source
from node.pipeline.history.trade_outline import OUTLINES_MAX, load_outlines
from node.pipeline.inbound.doubts.keeper import DoubtDesk
from node.pipeline.inbound.part_assembly import PartAssembler
from node.pipeline.inbound.part_records import PartOutcome
from node.pipeline.inbound.part_replies import reject_part
from node.pipeline.inbound.register.register import ReferenceRegister

DAMAGED_BYTES_MAX: Final = 1_000_000
_SYNTAX: Final = (Rule.UNDECODABLE, Rule.STRUCTURE, Rule.MALFORMED)


class PartialMessages:
    """Hands such messages to their firm's keeper. parser: gives the current parser. Writer thread only."""

    def __init__(
        self,
        parser: Callable[[], MessageParser],
        parts: PartAssembler,
        register: ReferenceRegister,
        doubts: DoubtDesk,
    ) -> None:
        self._parser, self._parts, self._register, self._doubts = parser, parts, register, doubts

    def review_parts(
        self, connection: sqlite3.Connection, client: Client, arrived: Sequence[PartOutcome]
    ) -> Iterator[PartOutcome]:
        """Yield the replies to an arrival's parts, and hold what those that still wait are to replace."""
        yield from self._parts.review(connection, client, arrived)
        for one in arrived:
            place = find_held(connection, one.raw, one.number)
            if not isinstance(one.item, UnresolvedMessage) or not place or place[0][2].startswith(RESENT):
                continue
            if self._parts.read_alone(client, one.item).mapped.document.get("replaces"):
                named = self._register.name(
                    connection, client, StoredArrival(one.raw, client.name, "", b""), one.item
                )
                if isinstance(part := named.item, UnresolvedMessage):
                    reply = reject_part(
                        client, part, self._parts.read_alone(client, part).mapped, (UNAPPLIED,)
                    )
                    self._doubts.open(connection, client).take_part(reply)

    def take_damaged(
        self, connection: sqlite3.Connection, client: Client, raw: StoredArrival, reply: DirectReply
    ) -> None:
        """Hold what the readable part of a file may mean, if it is rejected as a whole."""
        if reply.source != raw.digest or reply.objections or load_outlines(reply.echo):
            return
        if len(raw.raw) > DAMAGED_BYTES_MAX:
            return
        rules, parser, items = {one.rule for one in reply.answer.problems}, self._parser(), list[Item]()
        if rules == {Rule.REQUIRED}:
            for number, one in enumerate(_decode_without_required(client, raw.raw)):
                items += parser.items_of_message(client, one, digest_source(raw.digest, number, one))
        elif not rules.isdisjoint(_SYNTAX):
            mended = client.format.mend_syntax(raw.raw)
            if mended is not None and mended != raw.raw:
                items, raw = parser.items(client, raw.digest, mended), replace(raw, raw=mended)
        for item in items[:OUTLINES_MAX]:
            named = self._register.name(connection, client, raw, item)
            self._doubts.open(connection, client).take_unread(named.rejection or named.item, raw.id)


def _decode_without_required(client: Client, raw: bytes) -> Iterator[NativeMessage]:
    """Decode a file of field rules whose header lacks columns, as if those were optional."""
    for name in client.settings.reads.values():
        mapping = find_mapping(client, name)
        if mapping is not None and (layout := client.format.relax_layout(mapping.layout)) is not None:
            yield from client.format.build_reader(mapping.message, layout, client.charset).decode(raw)
