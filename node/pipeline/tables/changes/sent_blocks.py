"""Finds the blocks that keyed rows belong to, with the versions of each of their rows."""

import json
from collections.abc import Callable, Iterator, Mapping
from functools import cached_property

from canonical.contracts.facade import account_key
from canonical.message import Cancellation, Message
from node.pipeline.history.drafts import find_draft
from node.pipeline.history.message_state import find_senders
from node.pipeline.history.references import resolve_sent
from node.pipeline.history.sides import iter_fund_lines, load_side
from node.pipeline.history.versions import Messages
from node.pipeline.tables.changes.block_rows import FILLS, FILLS_JSON, BlockRow, Fills, split_block
from node.pipeline.tables.changes.sent_trades import SentTrades


class SentBlock:
    """A firm's block, under its first reference. trade: the version in force, if there is one."""

    def __init__(self, sent: SentTrades, number: str) -> None:
        self._sent, self.number, self.trade = sent, number, sent.find_current(number)
        self._versions = [one for one in sent.find_versions(number).sent if one]
        self._fills: Fills = {}
        for messages in self._versions:
            for echo in self._iter_echoes(messages[0]):
                self._fills |= FILLS_JSON.validate_json(echo.get(FILLS, "{}"))
        rows = split_block(self.trade.messages, self._fills) if self.trade else []
        self.rows = {one.key: one for one in rows if one.key}
        self.has_keys = self.trade is None or 0 < len(rows) == len(self.rows)

    def _iter_echoes(self, first: Message) -> Iterator[Mapping[str, str]]:
        connection, lei = self._sent.connection, self._sent.own.lei
        for source in resolve_sent(connection, lei, first.reference).find_sources(first):
            yield from (json.loads(echo) for _, echo in find_senders(connection, source).values())

    def is_as_sent(self) -> bool:
        """Tell whether the firm's last messages still describe the block, so that its rows can be kept.

        They do not once the firm has consented to the counterparty's amendment, or cancelled one fund by
        other means. Sending them again would ask for the old figures, or bring that fund back.
        """
        assert self.trade is not None
        connection, first = self._sent.connection, self.trade.messages[0]
        records = resolve_sent(connection, self._sent.own.lei, first.reference).list_accepted(first)
        if not records:  # they are still in the outbox
            return True
        if not all(one.live for one in records) or (side := load_side(connection, records[0].half)) is None:
            return False
        # A correction that awaits consent has no lines yet. Only a later request can have changed it.
        if any(one.asks for one in records):
            draft = find_draft(connection, side, self._sent.own.role)
            return draft is not None and draft.requests[-1].raw == records[0].source.raw
        standing = {line.account for one in records for line in iter_fund_lines(connection, side, one.source)}
        return standing == {account_key(one.line.entry.account) for one in self.rows.values()}

    def list_keys(self) -> list[str]:
        """List the keys that the block has or had."""
        return list(dict.fromkeys(key for rows in (*self._earlier_rows, self.rows) for key in rows))

    def list_versions(self, key: str) -> list[BlockRow | None]:
        """List a row's versions from its first on, with None wherever it has left the block."""
        found, before = list[BlockRow | None](), None
        for rows in (*self._earlier_rows, self.rows):
            row = rows.get(key)
            if (stated := row and row.summary) != before:
                found.append(row)
            before = stated
        return found

    def list_rows_before(self, is_later: Callable[[Message], bool]) -> dict[str, list[BlockRow]]:
        """List each key's versions, oldest first, without those of later messages."""
        found = dict[str, list[BlockRow]]()
        for messages, rows in zip(self._versions, self._earlier_rows, strict=True):
            for key, row in () if is_later(messages[0]) else rows.items():
                if key not in found or found[key][-1].summary != row.summary:
                    found.setdefault(key, []).append(row)
        return found

    def find_changed_keys(self, is_later: Callable[[Message], bool]) -> set[str]:
        """Find the keys whose rows later messages have added, changed or removed, also on the page."""
        found, versions = set[str](), [*self._versions, *([self.trade.messages] if self.trade else [])]
        for messages in (one for one in versions if is_later(one[0])):  # grows
            first = messages[0]
            cited = first.cancels if isinstance(first, Cancellation) else first.replaces
            replaced: Messages = next(iter(self._sent.find_versions(cited).sent), ()) if cited else ()
            if replaced and replaced not in versions:
                versions.append(replaced)
            old, new = (
                {one.key: one.summary for one in split_block(each, self._fills)}
                for each in (replaced, messages)
            )
            found.update(key for key in old | new if old.get(key) != new.get(key))
        return found

    @cached_property
    def _earlier_rows(self) -> list[dict[str, BlockRow]]:
        return [{one.key: one for one in split_block(each, self._fills)} for each in self._versions]


def find_blocks(sent: SentTrades, like: Message, securities: Mapping[str, str]) -> list[SentBlock]:
    """Find the blocks that have had some keys, where no column names them. securities: the ISIN by key."""
    numbers = dict[str, str]()
    for key, isin in securities.items():
        for messages in reversed(
            list(resolve_sent(sent.connection, sent.own.lei, key).iter_submissions(like))
        ):
            if (name := messages[0].reference) not in numbers and _has_row(sent, messages, key, isin):
                *_, first = resolve_sent(sent.connection, sent.own.lei, name).iter_corrected(like)
                numbers[name] = first.reference
    return [SentBlock(sent, one) for one in dict.fromkeys(numbers.values())]


def _has_row(sent: SentTrades, messages: Messages, key: str, isin: str) -> bool:
    """Tell whether a sent trade has a row with a key.

    Two of a firm's systems may both use the key 17, so it counts only in the same security. A17 counts in
    any.
    """
    trade = sent.read(messages)
    if trade is None or (key.isdecimal() and isin not in ("", trade.figures.isin)):
        return False
    return any(one.allocation_id == key for one in trade.summary.funds)
