"""A client whose files are read like uploads. Its mappings write the answers and copies.

Rows without number or key that a fault stops get one rejection, and the firm may resend the whole file. If
the corrected file has more or fewer rows, or both other securities and other prices, the trades that were
accepted before are rejected as possible repetitions, and stay in force.
"""

import json
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date
from functools import reduce
from hashlib import sha256
from typing import BinaryIO

from typing_extensions import override

from adapters.clock import current_time
from adapters.corrected_cells import correct_table
from adapters.format import NativeMessage
from adapters.formats.delimited.table import Table
from adapters.mapping.mapping import LEFT, Completer, MappingResult
from adapters.messages import CodedText, code_of
from adapters.sections import FileSurvey
from canonical.problems import PROBLEMS_PER_MESSAGE_MAX, Problem, shortened
from canonical.settlement.quantity_type import KindStatement
from canonical.submission import Submission
from node.consortium.network.network_file import Network
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.settings import ClientSettings
from node.pipeline.clients.client import Client
from node.pipeline.clients.control_values import echo_lone_nets
from node.pipeline.clients.fingerprints import digest_item
from node.pipeline.history.trade_outline import TradeOutline, echo_outlines
from node.pipeline.tables.answered_file import FileAnswers, add_answers, split_answers
from node.pipeline.tables.base.findings import Finding
from node.pipeline.tables.base.limits import LINK_ROWS_MAX
from node.pipeline.tables.base.master_data import MasterDataLookup
from node.pipeline.tables.changed_trades import echo_changes, echo_versions
from node.pipeline.tables.changes.identity import IDENTITY, SIBLINGS_MAX, FileChange
from node.pipeline.tables.changes.keyed_rows import KEYED_ROWS, pack_citing_row, pack_rows
from node.pipeline.tables.columns.column_guess import EARLIER
from node.pipeline.tables.columns.meanings import REFERENCE
from node.pipeline.tables.columns.sheets import locate_line
from node.pipeline.tables.columns.source import TableSource
from node.pipeline.tables.columns.terms import OFF_NETWORK
from node.pipeline.tables.link_file import LinkFile, build_finding_problem
from node.pipeline.tables.reader import read_table
from node.pipeline.tables.row_outlines import outline_drafts
from node.pipeline.tables.rows.drafts import Draft
from node.pipeline.tables.rows.other_rows import list_possible_targets
from node.pipeline.terms.security_kind import KIND

ANSWERED_APART = "@apart"
"""The echo key, in the rejection of `StoppedRows`, of the names of their file's other trades."""
_LINES_NAMED_MAX = 30


class TableClient(Client):
    """A client whose inbound mapping has [table]."""

    def __init__(self, settings: ClientSettings, network: Network, provider_bic: str | None) -> None:
        super().__init__(settings, network, provider_bic)
        self._network = network
        self._native, self._name = next(iter(settings.reads.items()))
        self.source = replace(TableSource.of(self.mapping(self._name)), charset=self.charset)

    @property
    def layout_id(self) -> str:
        """A digest of its name and its sample's headings: answers never apply to another layout."""
        names = [self.name, *self.source.headings]
        return sha256(json.dumps(names).encode()).hexdigest()[:16]

    def open_file(
        self, stored: bytes, state: NetworkState | Network, day: date | None = None
    ) -> LinkFile | list[Problem]:
        """Read a file's table with the mapping and its stored answers, or say why it has none.

        A day without trades has no problem either. day: of its arrival, if that is not today.
        """
        head, raw = split_answers(stored)
        known = MasterDataLookup(state, self.institution.lei, codes=self.settings.counterparties)
        rule, today = add_answers(self.source.rule, head.answers), day or current_time(self._zone).date()
        table = read_table(raw, known, LINK_ROWS_MAX, replace(self.source, rule=rule))
        if not isinstance(table, Table):
            # A blotter without rows would not say for which trade date it speaks.
            faults = table or ([Finding("no_table")] if self.settings.blotter else [])
            return [build_finding_problem(one) for one in faults]
        if (blotter := self.settings.blotter) is not None:
            others = {f"party:{shortened(one)}": OFF_NETWORK for one in blotter.other_counterparties}
            rule = rule.model_copy(update={"answers": rule.answers | others})
        return LinkFile(
            reduce(correct_table, head.corrections, table),
            raw,
            known,
            rule,
            headings=self.source.headings,
            today=today,
            is_blotter=blotter is not None,
        )

    @override
    def decode(self, raw: bytes) -> tuple[NativeMessage, ...]:
        """Split a file into trades without the node's present master data, as reports do."""
        return self.read_file(raw, self._network)

    def read_file(
        self, raw: bytes, state: NetworkState | Network, digest: str = ""
    ) -> tuple[NativeMessage, ...]:
        """Read a file's trades. Faulty rows without a number or key get one rejection together.

        digest: the file's, by which a rebooking finds the answer to its cancellation.
        """
        return self.split_file(self.open_file(raw, state), self._native, digest)

    @classmethod
    def split_file(
        cls, file: LinkFile | list[Problem], native: str, digest: str = ""
    ) -> tuple[NativeMessage, ...]:
        """Split an opened file as `read_file` does. native: the name of its messages."""
        if not isinstance(file, LinkFile):
            return cls._reject(file) if file else (LeftOutRows("", {}, lines=()),)
        receipt = LeftOutRows("", {}, lines=file.skipped)
        if not file.drafts:
            if file.problems or not file.skipped:
                problems = file.problems or [build_finding_problem(Finding("no_table"))]
                return cls._reject_drafts(problems, file, file.read_partly())
            return (receipt,)
        left_out = [receipt] if file.skipped else []
        titles = repr(
            [one.text for one in file.layout.notes if one.states_terms or one.codes or one.status_word]
        )
        trades = tuple(
            TableTrade(
                native,
                {"@rows": cells, "@titles": titles},
                line=locate_line("", one.line)[1],
                file=file,
                draft=one,
                result=file.read(one),
            )
            for one, cells in sorted(
                file.iter_last_versions(), key=lambda last: last[0].group or last[0].line
            )
        )
        stopped = _list_stopped(file, trades)
        is_whole = any(one.result.problems and file.stops_file(one.draft) for one in stopped)
        if is_whole or 0 < len(stopped) == len(trades):
            problems = list(dict.fromkeys(problem for one in trades for problem in one.result.problems))
            if len(trades) > 1 or any(file.may_change(one.draft) for one in trades):
                problems[PROBLEMS_PER_MESSAGE_MAX - 1 :] = [build_finding_problem(Finding("file_rejected"))]
            return cls._reject_drafts(problems, file, [part for one in trades for part in one.parts])
        lines = {one.draft.line for one in stopped}
        going = [replace(one, is_beside_stopped=bool(lines)) for one in trades if one.draft.line not in lines]
        return (*_order_changes_first(file, going, digest), *_reject_rows(file, stopped), *left_out)

    @classmethod
    def _reject_drafts(
        cls, problems: Sequence[Problem], file: LinkFile, drafts: Sequence[Draft]
    ) -> tuple[NativeMessage]:
        return cls._reject(
            problems, outline_drafts(file, drafts), echo_changes(file, drafts) | echo_versions(file, drafts)
        )

    @staticmethod
    def _reject(
        problems: Sequence[Problem],
        outlines: Sequence[TradeOutline] = (),
        changes: dict[str, str] | None = None,
    ) -> tuple[NativeMessage]:
        distinct = tuple(dict.fromkeys(problems))[:PROBLEMS_PER_MESSAGE_MAX]
        return (RejectedRows("", {}, distinct, outlines=outlines, changes=changes or {}),)

    @override
    def survey(self, file: BinaryIO) -> FileSurvey:
        """Return no sections: titles and totals concern the whole file."""
        return FileSurvey()

    @override
    def read(
        self,
        name: str,
        parts: Sequence[NativeMessage],
        given: Mapping[str, str],
        complete: Completer = LEFT,
        head: NativeMessage | None = None,
        *,
        guests: Collection[str] = (),
    ) -> MappingResult:
        """Return what was read with the file."""
        [trade] = parts
        assert isinstance(trade, TableTrade)
        return trade.result

    @override
    def locate_problems(
        self, name: str, parts: Sequence[NativeMessage], given: Mapping[str, str], problems: Sequence[Problem]
    ) -> tuple[Problem, ...]:
        """Return the problems, each pointing at its cell."""
        [trade] = parts
        assert isinstance(trade, TableTrade)
        return tuple(trade.file.describe(trade.draft.locate(trade.file.layout, one)) for one in problems)

    @override
    def echo(self, name: str, *parts: NativeMessage) -> dict[str, str]:
        """Add the rows' identity and, for the settlement instruction, the kind of security."""
        echo = super().echo(name, *parts)
        if isinstance(parts[0], RejectedRows):
            echo |= echo_outlines(parts[0].outlines) | parts[0].changes
        if isinstance(parts[0], StoppedRows):
            return echo | {ANSWERED_APART: json.dumps(sorted(parts[0].other_names))}
        if not isinstance(trade := parts[0], TableTrade):
            return echo
        echo |= echo_versions(trade.file, trade.parts)
        if trade.result.problems:
            echo |= echo_outlines(outline_drafts(trade.file, trade.parts))
            echo |= echo_changes(trade.file, trade.parts)
        nets = (pair for one in trade.parts for pair in zip(one.shares, one.lone_nets, strict=False))
        echo |= echo_lone_nets([(code, quantity, net) for (_, code, quantity), net in nets])
        rows = trade.file.identities[trade.draft.line]
        mentions = {
            word: at for one in trade.parts for word, at in trade.file.identities[one.line].mentions.items()
        }
        changes = {"changes": trade.changes, "short_changes": trade.short_changes}
        rows = rows.model_copy(update={**changes, "mentions": mentions})
        if not rows.is_numbered:
            rows.file_marks, rows.is_beside_stopped = trade.file.marks, trade.is_beside_stopped
        if trade.draft.group:
            echo[KEYED_ROWS] = pack_rows(trade.parts, trade.draft, trade.file.identities, trade.outdated)
        else:
            echo |= pack_citing_row(trade.file.layout, trade.draft, rows)
        if (kind := trade.draft.state_kind(trade.file.layout)) is not KindStatement.NONE:
            echo[KIND] = kind.value
        return echo | {IDENTITY: rows.model_dump_json(exclude_defaults=True)}

    @override
    def foreign_echo(
        self, submission: Submission, cancelled: Submission | None = None
    ) -> tuple[str, dict[str, str]] | None:
        """Return the only mapping: its answers repeat no cell."""
        return self._name, {"@message": self._native}


@dataclass(frozen=True, slots=True, kw_only=True)
class TableTrade(NativeMessage):
    """The rows of one trade, which are already read. outdated: as in `FileAnswers`.

    is_beside_stopped: its file has `StoppedRows`.
    """

    file: LinkFile
    draft: Draft
    result: MappingResult
    changes: tuple[FileChange, ...] = ()
    short_changes: tuple[FileChange, ...] = ()
    outdated: frozenset[int] = frozenset()
    is_beside_stopped: bool = False

    @property
    def parts(self) -> Sequence[Draft]:
        """All drafts of a group of keyed rows; else only `draft`."""
        return self.file.list_parts(self.draft)


@dataclass(frozen=True, slots=True, kw_only=True)
class RejectedRows(NativeMessage):
    """One rejection for several trades, or for a whole file. outlines: of those that could be read.

    changes: the echo of their corrections, cancellations and versions.
    """

    outlines: Sequence[TradeOutline]
    changes: dict[str, str]


@dataclass(frozen=True, slots=True, kw_only=True)
class StoppedRows(RejectedRows):
    """The rejection of faulty rows without a number or key, and of their trades. names: as in `Draft`."""

    lines: Sequence[int]
    names: frozenset[str]
    other_names: frozenset[str]


@dataclass(frozen=True, slots=True, kw_only=True)
class LeftOutRows(NativeMessage):
    """The rows that are no trades or outdated, which the receipt counts. An empty file may have none."""

    lines: Sequence[int]

    @property
    def text(self) -> CodedText:
        """The receipt's text."""
        if not self.lines:
            return CodedText("upload_no_trades")
        return CodedText("upload_rows_left_out", count=len(self.lines), lines=_format_lines(self.lines))


def _list_stopped(file: LinkFile, trades: Sequence[TableTrade]) -> list[TableTrade]:
    """List the rejected trades without a number or key, and those that may rebook one of them."""
    faulty = {
        one.draft.line: one.draft for one in trades if one.result.problems and file.is_nameless(one.draft)
    }
    changed = {
        key for one in faulty.values() if file.may_change(one) for key in _list_rebooking_keys(file, one)
    }
    return [
        one
        for one in (trades if faulty else ())
        if one.draft.line in faulty
        or any(
            changed.intersection(_list_rebooking_keys(file, part)) for part in one.parts if not part.cancels
        )
    ]


def _reject_rows(file: LinkFile, stopped: Sequence[TableTrade]) -> Iterator[StoppedRows]:
    parts = [part for one in stopped for part in one.parts]
    if lines := sorted({row.line for part in parts for row in part.sources}):
        problems = dict.fromkeys(problem for one in stopped for problem in one.result.problems)
        causes = [one for one in problems if code_of(one.text).get("code") != "upload_block_rejected"] or [
            *problems
        ]
        causes[PROBLEMS_PER_MESSAGE_MAX - 1 :] = [
            build_finding_problem(Finding("rows_rejected", values={"lines": _format_lines(lines)}))
        ]
        names = frozenset(name for part in parts for name in part.names)
        others = frozenset(name for one in file.drafts for name in one.names) - names
        yield StoppedRows(
            "",
            {},
            tuple(causes),
            lines=lines,
            names=names,
            other_names=others,
            outlines=outline_drafts(file, parts),
            changes=echo_changes(file, parts) | echo_versions(file, parts),
        )


def _format_lines(lines: Sequence[int]) -> str:
    return ", ".join(map(str, lines[:_LINES_NAMED_MAX])) + (", …" if lines[_LINES_NAMED_MAX:] else "")


def digest_source(digest: str, number: int, message: NativeMessage) -> str:
    """Return the source of a file's message. Where rows may yet join a block, it is named by its lines.

    Their position would not do: once its code is known, a rejected row joins its block, and the later blocks
    of the same file would take each other's sources.
    """
    if isinstance(message, StoppedRows | LeftOutRows):
        return sha256(f"{digest} not applied {list(message.lines)}".encode()).hexdigest()
    # A new code can reorder numbered trades. For files that 0.7.0 has stored, see `keep_stored_sources`.
    if isinstance(message, TableTrade) and REFERENCE in message.draft.terms:
        last = max(row.line for part in message.parts for row in (*part.rows, *part.removed))
        return sha256(f"{digest} {message.draft.reference} to {last:d}".encode()).hexdigest()
    if isinstance(message, TableTrade) and (message.draft.row_keys or message.is_beside_stopped):
        lines = sorted(row.line for part in message.parts for row in part.rows)
        return sha256(f"{digest} {lines}".encode()).hexdigest()
    return digest_item(digest, number)


def select_continued(
    decoded: Sequence[NativeMessage], digest: str, head: FileAnswers
) -> list[tuple[NativeMessage, str]]:
    """Return the trades that go on after an answer, with their sources; or else the file's rejection.

    A rebooking still depends on the file's rejected cancellations, but not on those that were accepted.
    """
    trades = {
        digest_source(digest, at, one): one for at, one in enumerate(decoded) if isinstance(one, TableTrade)
    }
    if not trades:
        return [(decoded[0], digest)]
    wanted, unsettled = set(head.references), {*head.references, *head.rejected}
    sources = {source for source, one in trades.items() if one.draft.names & unsettled}
    outdated = frozenset(head.outdated)
    going: list[tuple[NativeMessage, str]] = [
        (
            replace(
                one,
                outdated=outdated,
                changes=tuple(change for change in one.changes if change.source in sources),
                short_changes=tuple(change for change in one.short_changes if change.source in sources),
            ),
            source,
        )
        for source, one in trades.items()
        if one.draft.reference in wanted
    ]
    # An answer can uncover a further error, which must be reported in its place.
    faulty = (one for one in decoded if isinstance(one, StoppedRows) and one.names & wanted)
    return going + [(one, digest_source(digest, 0, one)) for one in faulty]


def _order_changes_first(file: LinkFile, trades: Sequence[TableTrade], digest: str) -> Iterator[TableTrade]:
    """Yield each trade with the changes that it may rebook, after them unless it is changed itself."""
    keys = {
        one.draft.line: {key for part in one.parts for key in _list_rebooking_keys(file, part)}
        for one in trades
    }
    changing = {one.draft.line for one in trades if file.may_change(one.draft)}
    changed = {key for line in changing for key in keys[line]}
    # Any trade may rebook a short change. A trade without a number must keep its place, which names it.
    may_rebook_any = all(REFERENCE in one.draft.terms for one in trades) and any(
        one.draft.line in changing and _is_short(file, one.draft) and not one.result.problems
        for one in trades
    )

    def is_deferred(trade: TableTrade) -> bool:
        draft = trade.draft
        is_unrelated = not may_rebook_any and changed.isdisjoint(keys[draft.line])
        return not (draft.line in changing or draft.successor or is_unrelated)

    above, unknown = defaultdict[object, list[FileChange]](list), _list_unknown_changes(file)
    ordered = sorted(trades, key=is_deferred)
    rejected, sound = _list_short_changes(file, ordered, digest)
    for number, trade in enumerate(ordered):
        draft = trade.draft
        changes = {one for key in keys[draft.line] for one in above[key][: SIBLINGS_MAX + 1]}
        changes.update(unknown if draft.can_be_trade else ())
        changes.update(rejected if len(rejected) > SIBLINGS_MAX else ())  # too many to compare
        # The answer to a sound row is known only once that row has been applied.
        applied = (one for at, one in sound[:SIBLINGS_MAX] if at < number)
        short = tuple(one for one in (*rejected, *applied) if one.line != trade.line)
        yield trade if draft.cancels else replace(trade, changes=tuple(sorted(changes)), short_changes=short)
        for key in keys[draft.line] if draft.line in changing and not draft.successor else ():
            above[key].append(
                FileChange(
                    trade.line or 0,
                    digest_source(digest, number, trade),
                    draft.target,
                    file.identities[draft.line].start,
                )
            )


def _is_short(file: LinkFile, draft: Draft) -> bool:
    rows = file.identities[draft.line]
    is_whole = all((*rows.figures.position, rows.figures.quantity, rows.figures.price))
    return rows.is_numbered and not (draft.successor or is_whole)


def _list_short_changes(
    file: LinkFile, trades: Sequence[TableTrade], digest: str
) -> tuple[list[FileChange], list[tuple[int, FileChange]]]:
    """List the changes that lack their trade's figures: the faulty ones, and the others with their places."""
    rejected, sound = list[FileChange](), list[tuple[int, FileChange]]()
    for number, trade in enumerate(trades):
        draft, rows = trade.draft, file.identities[trade.draft.line]
        if not _is_short(file, draft):
            continue
        change = FileChange(trade.line or 0, digest_source(digest, number, trade), draft.target, rows.start)
        if trade.result.problems and echo_changes(file, trade.parts):
            rejected.append(change)
        elif file.may_change(draft):
            sound.append((number, change))
    return rejected[: SIBLINGS_MAX + 1], sound


def _list_unknown_changes(file: LinkFile) -> list[FileChange]:
    """List what the rows of an unknown kind may cancel. Without a number, any new trade may rebook that."""
    others = (one for one in file.drafts if not one.can_be_trade and REFERENCE not in one.terms)
    found = {
        target: FileChange(locate_line("", draft.line)[1] or 0, "", target, "")
        for draft in others
        for target in list_possible_targets(file.layout, draft.rows[0])
    }
    return [*found.values()][: SIBLINGS_MAX + 1]


def _list_rebooking_keys(file: LinkFile, draft: Draft) -> list[object]:
    """List what a rebooking shares with its trade: figures, or the number that it cites."""
    cited = draft.rows[0].values.get(EARLIER, draft.reference)
    return [cited, *file.identities[draft.line].figures.list_rebooking_keys()]
