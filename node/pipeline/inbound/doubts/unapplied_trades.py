"""Read what a message that is not applied says of each of its trades."""

import sqlite3
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final

from adapters.messages import code_of
from canonical.journal.objections import shorten_digest
from canonical.journal.stances import CHANGES, Stance, StanceKind
from canonical.message import Kind
from canonical.problems import Rule
from canonical.submission import Submission
from node.pipeline.clients.client import Client
from node.pipeline.clients.direct_replies import STATED_DEAL, DirectReply, StatedDeal
from node.pipeline.clients.fingerprints import CHANGED_AT, CONTENT, STAMP, ResponseStamp
from node.pipeline.clients.message_parser import get_reference
from node.pipeline.clients.stated_objections import NegativeStatus
from node.pipeline.executions.reader import load_execution
from node.pipeline.history.message_state import CANCELS, REPLACES
from node.pipeline.history.trade_outline import TradeOutline, load_outlines
from node.pipeline.inbound.register.claims import Claim
from node.pipeline.inbound.steps.seen_versions import is_outdated
from node.pipeline.tables.changed_trades import CHANGED_TRADES, load_changes, load_versions
from node.pipeline.tables.changes.identity import IDENTITY, RowIdentity
from node.pipeline.tables.changes.keyed_rows import KEYED_ROWS, KeyedRows
from node.pipeline.tables.changes.verdicts import Mark
from node.pipeline.terms.code_lookup import MasterDataIndex

_OUTDATED: Final = frozenset(
    f"{prefix}{code}"
    for prefix in ("upload_", "upload_row_")
    for code in ("other_version", "was_cancelled", "cancels_again")
) | {"waiting_overwritten"}
"""The rejections of what may be an old file. It must not stop the trade that has been corrected since."""
_UNAPPLIED_STATES: Final = ("upload_funds_omitted", "upload_awaits_consent", "upload_change_of_counterparty")
_MARKS: Final = {Mark.AMEND: StanceKind.CORRECTS, Mark.CANCEL: StanceKind.CANCELS}


@dataclass(frozen=True, slots=True)
class UnappliedTrade:
    """What can be read of a message, or of one trade in a file.

    content: a text that it shares with its resends. stances: what it says against the messages that it cites.
    kind: the change that it asks for, even of an unreadable reference. has_scope: it states or changes a
    trade, which no response does. valid: the message, if it could be read in full.
    is_sound, version, time: as in `DoubtRecord`. is_resolved: the stances
    have names on the ledger. is_row: it is from a table. is_report: of an execution.
    occasion: as in `Stance`.
    """

    source: str
    reference: str
    content: str
    stances: tuple[Stance, ...] = ()
    trade: TradeOutline = TradeOutline()  # noqa: RUF009 - it is frozen
    kind: StanceKind | None = None
    has_scope: bool = False
    counterparty: str | None = None
    version: int | None = None
    valid: Submission | None = None
    is_resolved: bool = False
    is_row: bool = False
    is_report: bool = False
    is_sound: bool = False
    time: str = ""
    occasion: str = ""


def read_rejected(
    connection: sqlite3.Connection,
    index: MasterDataIndex,
    client: Client,
    reply: DirectReply,
    repeated: TradeOutline | None,
) -> Iterator[UnappliedTrade]:
    """Yield a rejected message's trades, except outdated ones. repeated: a valid cancellation's terms."""
    echo, problems = reply.echo, reply.answer.problems
    codes = [code_of(problem.text) for problem in problems]
    if any(one.get("code") in _OUTDATED for one in codes):
        return
    stances = [*_list_table_changes(reply, codes)] if codes else []
    if reply.has_resolved_objections or not stances:  # a doubt's holders are more than a row can name
        stances += reply.objections
    content, occasion = identify_message(echo, reply.source)
    # The book of executions places a report, but it files a bust or correction under its security.
    report = load_execution(echo)
    is_unplaced = bool(report and report.is_change) and any(
        one.rule is Rule.UNKNOWN_INSTRUMENT for one in problems
    )
    whole = UnappliedTrade(
        reply.source,
        get_reference(reply),
        content,
        counterparty=_find_counterparty(index, client, reply),
        valid=reply.valid,
        is_resolved=reply.has_resolved_objections,
        is_row=IDENTITY in echo or CHANGED_TRADES in echo,
        occasion=occasion,
        # A duplicate repeats what the node has had.
        has_scope=(report is None or is_unplaced) and any(one.rule is not Rule.DUPLICATE for one in problems),
        is_report=report is not None,
        is_sound=reply.valid is not None or all(one.rule is Rule.UNKNOWN_REFERENCE for one in problems),
        time=echo.get(CHANGED_AT, ""),
    )
    outlines = load_outlines(echo) or ()
    if repeated is not None and len(outlines) == 1:
        other = outlines[0].counterparty or repeated.counterparty
        outlines = (replace(repeated, names=outlines[0].names, counterparty=other, answers=""),)
        # It takes back a response, and says to which message that was.
        stances += [Stance(StanceKind.REJECTS, repeated.answers)] * bool(repeated.answers)
    if not whole.is_row and not outlines[1:]:
        # A message whose function cannot be read may be any change.
        is_change = echo.get(REPLACES) or is_unplaced or any(not one.kinds for one in outlines)
        whole = replace(
            whole, kind=StanceKind.CANCELS if CANCELS in echo else StanceKind.CORRECTS if is_change else None
        )
    yield from _drop_outdated(_split(whole, outlines, stances), *_read_versions(connection, client, echo))


def read_status(status: NegativeStatus, stances: Sequence[Stance]) -> UnappliedTrade:
    """Read a status that is only recorded, with some of its objections."""
    # A status has a reference of its own, unless it bears that of the confirmation that it is about.
    has_reference = status.reference not in ("", stances[0].reference)
    content, occasion = identify_message(status.echo, status.source)
    return UnappliedTrade(
        status.source, status.source, content, tuple(stances), occasion="" if has_reference else occasion
    )


def identify_message(echo: Mapping[str, str], source: str) -> tuple[str, str]:
    """Return a text that a message shares with its resends, and its occasion (see `Stance`)."""
    if STAMP not in echo:
        return echo.get(CONTENT) or source, ""
    stamp = ResponseStamp.parse(echo[STAMP])
    if stamp.is_marked and not stamp.time:
        return stamp.content, ""
    return stamp.content, shorten_digest(stamp.time or source)  # without a time, a rejection counts


def _split(
    whole: UnappliedTrade, outlines: Sequence[TradeOutline], stances: Sequence[Stance]
) -> Iterator[UnappliedTrade]:
    """Give each outlined trade the stances that name it. The others have no figures."""
    left = defaultdict[str, list[Stance]](list)
    for one in dict.fromkeys(stances):
        left[one.reference].append(one)
    for trade in outlines:
        names = (
            (trade.changes, *trade.names, *(fund.key for fund in trade.funds)) if outlines[1:] else [*left]
        )
        own = tuple(one for name in names for one in left.pop(name, ()))
        kinds = (one.kind for one in own if one.kind in CHANGES)
        kind = next(kinds, whole.kind or (StanceKind.CORRECTS if trade.changes else None))
        is_trade = Claim(trade).is_statement or trade.kinds in ((), (Kind.CANCELLATION,))
        part = replace(whole, trade=trade, stances=own, kind=kind, has_scope=whole.has_scope and is_trade)
        if outlines[1:]:
            content = f"{whole.content} {trade.names} {trade.cells} {[one.code for one in trade.funds]}"
            part = replace(part, content=content, reference=next(iter(trade.names), whole.reference))
        yield part
    for name, same in left.items():
        content = f"{whole.content} {name}" if outlines or len(left) > 1 else whole.content
        yield replace(whole, content=content, stances=tuple(same), has_scope=False)


def _drop_outdated(
    trades: Iterable[UnappliedTrade], versions: Mapping[str, int], outdated: set[str]
) -> Iterator[UnappliedTrade]:
    """Give each trade its rows' version, and leave out the rows that are below an accepted one."""
    for one in trades:
        names = {*one.trade.names, *(fund.key for fund in one.trade.funds), one.trade.changes}
        names.update(each.reference for each in one.stances)
        current = [versions[name] for name in names if name in versions]
        if current or names.isdisjoint(outdated):
            own = (
                each for each in one.stances if each.reference in versions or each.reference not in outdated
            )
            yield replace(one, stances=tuple(own), version=max(current, default=None))


def _read_versions(
    connection: sqlite3.Connection, client: Client, echo: Mapping[str, str]
) -> tuple[dict[str, int], set[str]]:
    """Return the versions of a table's rows by key, and the keys of those that are below an accepted one."""
    current, outdated = dict[str, int](), set[str]()
    for one in load_versions(echo):
        if is_outdated(connection, client, one):
            outdated.update(one.keys)
        else:
            current |= dict.fromkeys(one.keys, one.version)
    return current, outdated


def _find_counterparty(index: MasterDataIndex, client: Client, reply: DirectReply) -> str | None:
    """Return the LEI of the stated counterparty, because references recur among counterparties."""
    if reply.valid is not None:
        parties = (reply.valid.messages[0].broker.lei, reply.valid.messages[0].investor.lei)
        return next(one for one in parties if one != client.institution.lei)
    deal = StatedDeal.model_validate_json(reply.echo.get(STATED_DEAL, "{}"))
    if deal.counterparty is None:
        return None
    known = index.for_firm(client.institution.lei, deal.trade_date).institution(deal.counterparty)
    return known.lei if known else deal.counterparty.lei


def _list_table_changes(reply: DirectReply, codes: Sequence[Mapping[str, object]]) -> Iterator[Stance]:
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
