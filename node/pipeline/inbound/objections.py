"""Publish the objection in a message that intake rejects or only records (canonical.journal.objections).

Otherwise the figures that its firm has tried to reject, correct or cancel would be instructed.
"""

import sqlite3
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import groupby
from typing import Final

from adapters.messages import code_of
from canonical.answer import AnswerStatus
from canonical.journal.objections import shorten_digest
from canonical.journal.stances import RESPONSES, Stance, StanceKind
from canonical.message import Role
from canonical.problems import Problem, Rule
from canonical.submission import Submission
from node.core.store.errors import ArchivedDayError
from node.pipeline.clients.client import Client
from node.pipeline.clients.direct_replies import STATED_DEAL, DirectReply, StatedDeal
from node.pipeline.clients.fingerprints import CONTENT, STAMP, ResponseStamp
from node.pipeline.clients.message_parser import (
    MessageParser,
    ParsedSubmission,
    UnresolvedMessage,
    get_reference,
    reject_valid_message,
)
from node.pipeline.clients.stated_objections import NegativeStatus
from node.pipeline.history.by_reference import find_submissions
from node.pipeline.history.dated_names import remove_date
from node.pipeline.history.message_state import list_rejected
from node.pipeline.history.received_messages import MessageIdentity, find_accepted
from node.pipeline.history.references import resolve
from node.pipeline.history.same_trade import has_same_values
from node.pipeline.history.trade_outline import TradeOutline, load_outlines, outline_messages
from node.pipeline.history.versions import find_versions
from node.pipeline.inbound.steps.counterparty import list_meant_messages
from node.pipeline.inbound.steps.execution_reports import ExecutionIntake
from node.pipeline.inbound.steps.seen_versions import is_below_rejected, is_outdated
from node.pipeline.tables.changed_trades import CHANGED_TRADES, load_changes, load_versions
from node.pipeline.tables.identity import IDENTITY, RowIdentity
from node.pipeline.tables.keyed_rows import KEYED_ROWS, KeyedRows
from node.pipeline.tables.verdicts import Mark
from node.pipeline.trade_notes.objections import (
    StanceParties,
    list_noted,
    place_rejected,
    place_stance,
    publish_stance,
)

_OUTDATED: Final = frozenset(
    f"{prefix}{code}"
    for prefix in ("upload_", "upload_row_")
    for code in ("other_version", "was_cancelled", "cancels_again")
) | {"waiting_overwritten"}
"""The rejections of what may be an old file. It must not stop the trade that has been corrected since."""
_BY_ENGINE: Final = Problem(field="message", rule=Rule.STRUCTURE, text="the link has rejected the message")
_UNAPPLIED_STATES: Final = ("upload_funds_omitted", "upload_awaits_consent", "upload_change_of_counterparty")
_MARKS: Final = {Mark.AMEND: StanceKind.CORRECTS, Mark.CANCEL: StanceKind.CANCELS}


class ObjectionPublisher:
    """Publishes the objections of one client's messages."""

    def __init__(self, connection: sqlite3.Connection, parser: MessageParser, client: Client) -> None:
        self._connection, self._parser, self._client = connection, parser, client

    def take_reply(self, reply: DirectReply) -> None:
        """Publish the objections of a message that intake has answered."""
        codes = [code_of(problem.text) for problem in reply.answer.problems]
        stances = [*self._list_table_changes(reply, codes)] if codes else []
        if reply.has_resolved_objections or not stances:  # a doubt's holders are more than a row can name
            stances += reply.objections
        stances = self._drop_outdated(reply.echo, stances)
        if stances and not any(one.get("code") in _OUTDATED for one in codes):
            deal = StatedDeal.model_validate_json(reply.echo.get(STATED_DEAL, "{}"))
            other = deal.counterparty.lei if deal.counterparty else None
            if deal.counterparty:  # references recur among counterparties
                directory = self._parser.directory.for_firm(self._client.institution.lei, deal.trade_date)
                other = known.lei if (known := directory.institution(deal.counterparty)) else other
            self._publish(reply, get_reference(reply), stances, reply.valid, other)
        elif IDENTITY in reply.echo:
            self._end_earlier(reply)

    def take_status(self, status: NegativeStatus) -> None:
        """Publish the objection of a status, to each holder of the first of its references that is known."""
        for _, namesakes in groupby(status.objections, lambda one: (one.kind, remove_date(one.reference))):
            if self._publish(status, status.source, [*namesakes]):
                return

    def take_engine_reject(self, item: object) -> None:
        """Publish the objections of a message that a link's engine has rejected, unless it is a resend."""
        if isinstance(item, UnresolvedMessage):
            meant = self._parser.read(self._client, item.name, (item.decoded,), item.source, None)
            item = next(meant, None)
        if not isinstance(item, ParsedSubmission | DirectReply):
            return
        lei, reference = self._client.institution.lei, get_reference(item)
        sent = MessageIdentity(reference, lei, item.source, item.echo.get(CONTENT, item.source))
        if find_accepted(self._connection, sent) is not None:
            return
        executions = ExecutionIntake(self._connection, self._parser, self._client)
        if isinstance(item, DirectReply):
            self.take_reply(executions.aim_objections(item))
        else:
            reply = reject_valid_message(self._client, item, _BY_ENGINE)
            self._publish(item, reference, executions.aim_objections(reply).objections, item.submission)

    def _drop_outdated(self, echo: Mapping[str, str], stances: list[Stance]) -> list[Stance]:
        """Leave out the stances of a table's rows whose version is below an accepted one."""
        outdated, current = set[str](), set[str]()
        for one in load_versions(echo) if stances else ():
            (outdated if is_outdated(self._connection, self._client, one) else current).update(one.keys)
        return [one for one in stances if one.reference not in outdated or one.reference in current]

    def _list_table_changes(
        self, reply: DirectReply, codes: Sequence[Mapping[str, object]]
    ) -> Iterator[Stance]:
        """Yield the trades and rows that a table's rejected rows correct or cancel, or may do so."""
        yield from load_changes(reply.echo) if CHANGED_TRADES in reply.echo else ()
        if reply.valid is not None and KEYED_ROWS in reply.echo:
            rows = KeyedRows.model_validate_json(reply.echo[KEYED_ROWS]).rows
            yield from (Stance(_MARKS[one.mark], one.key) for one in rows if one.mark in _MARKS)
        elif reply.valid is not None and IDENTITY in reply.echo:
            identity = RowIdentity.model_validate_json(reply.echo[IDENTITY])
            # A state file's rows change in place, without a mark.
            if identity.holds_state and not identity.is_change and codes[0].get("code") in _UNAPPLIED_STATES:
                yield Stance(StanceKind.CORRECTS, reply.valid.messages[0].reference)
        for one in codes:
            # An unread cell names the trade, so the rows may replace it.
            if one.get("code") == "upload_mentions" and isinstance(values := one["parameters"], dict):
                yield Stance(StanceKind.CORRECTS, str(values["stated"]))

    def _publish(
        self,
        item: DirectReply | NegativeStatus | ParsedSubmission,
        reference: str,
        stances: Sequence[Stance],
        valid: Submission | None = None,
        counterparty: str | None = None,
    ) -> bool:
        """Publish those of a message's stances that name a known one; return whether there is any."""
        client, is_found = self._client, False
        is_doubt = isinstance(item, DirectReply) and item.has_resolved_objections
        # A third party does not speak for the firm. A note without a delegation would never leave.
        if client.settings.drop_copy or not self._parser.speaks_for(client.institution.lei):
            return False
        if valid is not None:
            first = valid.messages[0]
            counterparty = (first.investor if client.institution.role is Role.BROKER else first.broker).lei
        with suppress(ArchivedDayError):  # the trades of an archived day are settled or cancelled
            for stance in dict.fromkeys(stances):
                found = self._list_meant(stance, counterparty)
                # The register has found a doubt's holders. Otherwise nothing shows which of several is meant.
                for between, meant in found if is_doubt or not found[1:] else ():
                    if self._is_applied(item.echo, between, stance):
                        continue
                    content, occasion = _identify(item, stance)
                    message = reference, content
                    for one in place_rejected(
                        self._connection, between, [meant], message, valid, is_local=True
                    ):
                        dated = one._replace(stance=one.stance._replace(occasion=occasion))
                        publish_stance(self._connection, item.source, dated)
                        is_found = True
        return is_found

    def _list_meant(self, stance: Stance, counterparty: str | None) -> list[tuple[StanceParties, Stance]]:
        """List the relationship and full reference of each message that a stance may name."""
        own, is_own = self._client.institution, stance.kind not in RESPONSES
        names = [stance.reference]
        if is_own:  # it may name a correction that was rejected too
            cited = resolve(self._connection, self._client.sender, stance.reference)
            names = [one.reference for one in cited.iter_corrected()]
        for name in names:
            found = list_meant_messages(self._connection, own, name, is_own=is_own)
            # A correction that names another counterparty still means its sender's earlier trade.
            found = {one for one in found if one[1] == counterparty} or found
            meant = [
                (
                    StanceParties(
                        *((own.lei, other) if own.role is Role.BROKER else (other, own.lei)), own.role
                    ),
                    stance._replace(reference=full),
                )
                for full, other in sorted(found)
            ]
            if meant[1:] or any(place_stance(self._connection, *one, is_local=True) for one in meant):
                return meant
        return []

    def _is_applied(self, echo: Mapping[str, str], between: StanceParties, stance: Stance) -> bool:
        """Return whether a table only repeats an accepted correction, as a growing file does."""
        if stance.kind is not StanceKind.CORRECTS or not (IDENTITY in echo or CHANGED_TRADES in echo):
            return False
        outlines = [
            one
            for one in load_outlines(echo) or ()
            if stance.reference in (one.changes, *(fund.key for fund in one.funds))
        ]
        return bool(outlines) and all(self._was_accepted(between, one) for one in outlines)

    def _was_accepted(self, between: StanceParties, outline: TradeOutline) -> bool:
        if outline.rejected_values or outline.disputed:
            return False
        own, other = between.sides
        for name in filter(None, (*outline.names, *(fund.key for fund in outline.funds))):
            versions = find_versions(self._connection, own, between.role, other, name, is_upload=False).sent
            for messages in (*versions, *find_submissions(self._connection, name, own)):
                if messages and messages[0].replaces:
                    whole = outline_messages(own, messages)
                    if any(
                        has_same_values(outline, one)
                        for one in (whole.split() if outline.is_part else [whole])
                    ):
                        return True
        return False

    def _end_earlier(self, reply: DirectReply) -> None:
        """End the objections of a table's rows that have come again, and prove to change nothing."""
        rejected = list_rejected(self._connection, self._client.name, get_reference(reply))
        if not rejected or reply.answer.status is AnswerStatus.CANCELLED:
            return
        is_change = (
            RowIdentity.model_validate_json(reply.echo[IDENTITY]).is_change and not reply.answer.problems
        )
        # An older version says nothing about the rejected one.
        if any(is_below_rejected(self._connection, self._client, one) for one in load_versions(reply.echo)):
            return
        for source, content in rejected:
            if is_change or content == reply.echo.get(CONTENT):
                for one in list_noted(self._connection, source):
                    kept = one.stance._replace(kind=StanceKind.KEEPS, name="")
                    publish_stance(self._connection, source, one._replace(stance=kept))


def _identify(item: DirectReply | NegativeStatus | ParsedSubmission, stance: Stance) -> tuple[str, str]:
    """Return a text that a message shares with its resends, and its occasion (see `Stance`)."""
    if STAMP not in item.echo:
        return item.echo.get(CONTENT, item.source), ""
    stamp = ResponseStamp.parse(item.echo[STAMP])
    # A status has a reference of its own, unless it bears that of the confirmation that it is about.
    has_reference = isinstance(item, NegativeStatus) and item.reference not in ("", stance.reference)
    if has_reference or (stamp.is_marked and not stamp.has_first_time):
        return stamp.content, ""
    return stamp.content, shorten_digest(stamp.time or item.source)  # without a time, a rejection counts
