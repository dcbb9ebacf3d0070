"""Turns the verdict on each trade of an upload into a question for the user, and the answer into messages.

A trade replaces or cancels an earlier one only after the person has confirmed that change. The messages say
so themselves, so the node has nothing to infer when they arrive.
"""

import hashlib
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from enum import StrEnum
from functools import partial
from typing import Final

from canonical.encoding import canonical_bytes
from canonical.message import Message
from canonical.problems import Problem
from canonical.submission import Submission
from node.pipeline.clients.direct_replies import DirectReply
from node.pipeline.clients.message_parser import MessageParser, ParsedSubmission
from node.pipeline.clients.staff import build_staff_client, encode_staff_messages
from node.pipeline.history.dated_names import remove_date
from node.pipeline.history.own_references import is_generated
from node.pipeline.history.pending_submissions import iter_pending_submissions
from node.pipeline.history.versions import Messages
from node.pipeline.inbound.register.upload_namer import UploadNamer
from node.pipeline.inbound.steps.rewrite_types import Doubt, RewriteContext
from node.pipeline.inbound.steps.rewrites import apply_rewrites
from node.pipeline.ssis.ssi import has_ssis
from node.pipeline.tables.base.findings import Finding
from node.pipeline.tables.base.questions import Question, Scope, options_of
from node.pipeline.tables.base.summary import UploadedTrade, summarise
from node.pipeline.tables.changes.earlier_trades import (
    Verdict,
    build_cancellation,
    build_version,
    judge_rows,
)
from node.pipeline.tables.changes.identity import RowIdentity
from node.pipeline.tables.changes.sent_trades import SentTrade, SentTrades
from node.pipeline.tables.changes.trade_figures import TradeFigures
from node.pipeline.tables.changes.verdicts import Fit, Relation
from node.pipeline.tables.columns.column_guess import COUNTERPARTY
from node.pipeline.tables.columns.layout import Layout
from node.pipeline.tables.columns.unread import CANCEL, SKIP
from node.pipeline.tables.rows.drafts import Draft
from node.pipeline.terms.upload_defaults import generate_reference
from node.reporting.inspection.store_reader import StoreReader


class Outcome(StrEnum):
    """The effect of sending an upload on one of its trades."""

    ERROR = "error"
    UNDECIDED = "undecided"  # it would change an earlier trade, and the person has not confirmed that
    REPLACE = "replace"
    CANCEL = CANCEL
    NEW = "new"
    SKIP = SKIP
    SENT = "sent"  # it was sent before, and is not sent again


@dataclass(frozen=True, slots=True)
class PreviewedTrade:
    """A trade of an upload. before: the trade that it would change. after: what will hold once it is sent.

    messages: what is sent; empty where nothing is. question: what the person decides about it.
    """

    draft: Draft
    outcome: Outcome
    after: UploadedTrade | None = None
    before: UploadedTrade | None = None
    messages: tuple[Message, ...] = ()
    question: Question | None = None

    @property
    def reference(self) -> str:
        """The reference under which the firm finds the trade."""
        sent = (self.after or self.before or self.draft).reference
        return self.draft.reference if is_generated(sent) else sent


_TOPICS: Final[dict[Relation | Fit, str]] = {
    **dict.fromkeys(
        (Relation.CORRECTS, Relation.DIFFERS, Relation.OTHER_VERSION, Relation.SUPERSEDED), "replace"
    ),
    **dict.fromkeys((Relation.ALLOCATED, Relation.OVERLAPS, Relation.RESEMBLES), "same_funds"),
    **dict.fromkeys((Relation.REBOOKS, Relation.REVIVES), "was_cancelled"),
    Relation.MENTIONS: "mentioned",
    Relation.UNKNOWN: "nothing_to_correct",
    **dict.fromkeys((Fit.OTHER_COUNTERPARTY, Fit.NUMBER_ELSEWHERE), "moved"),
    Fit.LEFT_FILE: "left_file",
}
"""The question for a fit, or else for its verdict."""


class ChangeFinder:
    """Reads drafts as the node will read them, against the store as it is now."""

    def __init__(self, view: StoreReader, layout: Layout, identities: Mapping[int, RowIdentity]) -> None:
        self._connection, self._layout, self._own = view.connection, layout, layout.known.own
        self._identities, self._sent = identities, dict[str, SentTrades]()
        self._repeated = set[tuple[str, str]]()
        self._allocated = dict[tuple[str, str], int]()  # the line that sends an ISIN and allocation ID
        self._cancelled, self._pending = set[tuple[str, str]](), defaultdict[object, list[Messages]](list)
        for messages in iter_pending_submissions(view.connection, self._own.lei):
            if trade := self._summarise(messages):
                for key in (trade.terms.instrument.isin, trade.quantity):
                    self._pending[key].append(messages)
        self._parser = MessageParser(layout.known.directory)
        self._client = build_staff_client(self._own.lei, view.network_state.now)

    def preview_all(self, drafts: Sequence[Draft]) -> tuple[PreviewedTrade, ...]:
        """Return what sending each draft does. A cancellation that is rebooked is part of that correction."""
        shown = [one for one in drafts if not (one.cancels and one.successor)]
        namer = UploadNamer(self._connection, self._client)
        shown = [one if one.errors else namer.name(one, self._identities[one.line]) for one in shown]
        for draft in (one for one in shown if one.messages and not one.errors):
            if stated := self._open_sent(draft).find_current(draft.reference):
                self._repeated.add((draft.terms[COUNTERPARTY], stated.reference))
        found = {one.line: self._preview(one) for one in sorted(shown, key=lambda one: not one.cancels)}
        return tuple(found[one.line] for one in shown)

    def _preview(self, draft: Draft) -> PreviewedTrade:
        """Preview one draft. An error that the node would find is added to it."""
        stated = self._read(draft, draft.messages) if draft.messages else None
        if draft.errors:
            return PreviewedTrade(draft, Outcome.ERROR)
        sent, stated = self._open_sent(draft), None if draft.cancels else stated
        if draft.successor:
            trade = PreviewedTrade(draft, Outcome.SKIP, stated)
            return (
                trade if sent.find_versions(draft.reference).sent else self._ask(trade, "superseded", (SKIP,))
            )
        rows = self._identities[draft.line]
        verdict = judge_rows(sent, rows, draft.reference, stated)
        before = verdict.trades[0].summary if verdict.trades else None
        trade = PreviewedTrade(draft, Outcome.UNDECIDED, stated, before)
        separate = stated and sent.find_current(_separate_reference(draft, stated))
        match verdict.relation:
            case Relation.UNCHANGED | Relation.CANCELLED:
                return PreviewedTrade(draft, Outcome.SENT, before)
            case Relation.SUPERSEDED if (
                not rows.is_change and not sent.find_versions(draft.reference).in_force
            ):
                return PreviewedTrade(draft, Outcome.SENT, stated)
            case _ if separate and separate.summary == stated:
                return PreviewedTrade(draft, Outcome.SENT, separate.summary)
            case Relation.INVALID if verdict.error:
                draft.errors.append(replace(verdict.error, line=draft.line))
                return PreviewedTrade(draft, Outcome.ERROR, None, before)
            case Relation.NEW:
                return self._sending(
                    PreviewedTrade(draft, Outcome.NEW), build_version(draft.messages, draft.reference, None)
                )
            case _:
                return self._change(trade, stated, verdict) if stated else self._cancellation(trade, verdict)

    def _open_sent(self, draft: Draft) -> SentTrades:
        if (party := draft.terms[COUNTERPARTY]) not in self._sent:
            self._sent[party] = SentTrades(
                self._connection, self._own, party, self._list_pending, is_upload=True
            )
            self._sent[party].cancelled, self._sent[party].repeated = self._cancelled, self._repeated
        return self._sent[party]

    def _list_pending(self, figures: TradeFigures) -> list[Messages]:
        return [*self._pending[figures.isin], *self._pending[figures.quantity]]

    def _change(self, trade: PreviewedTrade, stated: UploadedTrade, verdict: Verdict) -> PreviewedTrade:
        """Ask whether rows replace an earlier trade, or are another one."""
        draft, sent = trade.draft, self._open_sent(trade.draft)
        topic = _TOPICS.get(verdict.fit) or _TOPICS[verdict.relation]
        own, figures = sent.find_versions(draft.reference), self._identities[draft.line].figures
        choices = [Outcome.REPLACE, Outcome.NEW, SKIP] if trade.before else [Outcome.NEW, SKIP]
        if trade.before and trade.before.counterparty != sent.counterparty:
            topic, choices = "moved", [SKIP, Outcome.NEW]  # a replacement cannot reach that counterparty
        elif len({message.reference for one in verdict.trades for message in one.messages}) > 1:
            topic = "funds_sent" if _is_covered(stated, verdict.trades) else "several_earlier"
            choices = [SKIP, Outcome.NEW]
        elif verdict.relation is Relation.DIFFERS:
            omitted = figures.list_omitted_funds(verdict.trades[0].figures)[:1]
            draft.warnings += (Finding("funds_omitted", draft.line, values={"fund": one}) for one in omitted)
        elif not trade.before and verdict.relation is not Relation.UNKNOWN and not own.is_cancelled:
            topic = "no_longer_open"
        trade = self._ask(trade, topic, choices)
        if trade.outcome is Outcome.REPLACE:
            return self._sending(trade, build_version(draft.messages, own.free, verdict.trades[0]))
        if trade.outcome is Outcome.NEW:
            if sent.find_current(draft.reference):
                own = sent.find_versions(_separate_reference(draft, stated))
            return self._sending(trade, build_version(draft.messages, own.free, None))
        return trade

    def _cancellation(self, trade: PreviewedTrade, verdict: Verdict) -> PreviewedTrade:
        if not verdict.trades:
            return self._ask(trade, "nothing_to_cancel", (SKIP,))
        topic = "cancel_again" if verdict.relation is Relation.MAY_CANCEL else "cancel"
        trade, sent = self._ask(trade, topic, (CANCEL, SKIP)), self._open_sent(trade.draft)
        if trade.outcome is not Outcome.SKIP:
            self._cancelled.add((sent.counterparty, verdict.trades[0].reference))
        if trade.outcome is not Outcome.CANCEL:
            return trade
        reference = sent.find_versions(trade.draft.reference).free
        return self._sending(trade, [build_cancellation(sent, reference, verdict.trades[0])])

    def _ask(self, trade: PreviewedTrade, topic: str, choices: Sequence[str]) -> PreviewedTrade:
        """Ask what to do. The answer lapses if the earlier trade or the new one changes."""
        evidence = f"{trade.draft.line} {trade.before!r} {trade.after!r}"
        options = options_of("change", *choices)
        question = Question(topic, trade.draft.reference, options, Scope.CHANGE, evidence=evidence)
        return replace(
            trade, outcome=Outcome(self._layout.form.ask(question) or "undecided"), question=question
        )

    def _sending(self, trade: PreviewedTrade, messages: Sequence[Message]) -> PreviewedTrade:
        after = self._read(trade.draft, tuple(messages), with_store=True)
        rows, line = self._identities[trade.draft.line].figures, trade.draft.line
        for other in (
            self._open_sent(trade.draft).list_allocated(rows) if trade.outcome is Outcome.NEW else ()
        ):
            trade.draft.errors.append(Finding("allocation_used", line, values={"stated": other.reference}))
        for name in () if trade.draft.cancels else sorted(rows.allocation_ids):
            if (first := self._allocated.setdefault((rows.isin, name), line)) != line:
                trade.draft.errors.append(Finding("allocation_repeated", line, values={"line": str(first)}))
        if trade.draft.errors:
            return replace(trade, outcome=Outcome.ERROR)
        return replace(trade, after=after, messages=tuple(messages))

    def _read(
        self, draft: Draft, messages: tuple[Message, ...], *, with_store: bool = False
    ) -> UploadedTrade | None:
        """Summarise messages as the node will submit them. with_store: after its look-ups in the store."""
        raw = encode_staff_messages(messages)
        [item] = self._parser.items(self._client, hashlib.sha256(raw).hexdigest(), raw)
        result: object = item
        if isinstance(item, ParsedSubmission):
            books = partial(has_ssis, self._connection)
            sent = RewriteContext(self._connection, self._client, item, self._parser, lambda _: False, books)
            result = apply_rewrites(sent) if with_store else item.submission
        if isinstance(result, Submission):
            return self._summarise(result.messages)
        result = result.problem if isinstance(result, Doubt) else result
        problems = result.answer.problems if isinstance(result, DirectReply) else ()
        problems = (result,) if isinstance(result, Problem) else problems
        found = [draft.locate(self._layout, problem) for problem in problems]
        draft.errors += found or [Finding("not_possible", draft.line)]
        return None

    def _summarise(self, messages: Sequence[Message]) -> UploadedTrade | None:
        return summarise(messages, self._own.role)


def _separate_reference(draft: Draft, stated: UploadedTrade) -> str:
    """Return the reference for a trade whose number is taken: the same whenever it is uploaded again."""
    content = canonical_bytes(draft.messages[0].model_copy(update={"remarks": None})).decode()
    return generate_reference({}, remove_date(f"{stated.reference} {content}"))


def _is_covered(trade: UploadedTrade, sent: Sequence[SentTrade]) -> bool:
    """Tell whether each fund row of a trade was sent as it stands."""
    alike = (
        one.summary for one in sent if (one.summary.terms, one.summary.price) == (trade.terms, trade.price)
    )
    funds = [fund for one in alike for fund in one.funds]
    return bool(trade.funds) and all(fund in funds for fund in trade.funds)
