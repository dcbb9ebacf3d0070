"""Import a list of securities in one transaction, whether or not the node runs."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from datetime import date
from itertools import chain, islice
from pathlib import Path
from typing import Final
from zoneinfo import ZoneInfo

from adapters.clock import current_time
from node.consortium.securities.cross_reference import write_cross_reference
from node.consortium.securities.directory import SecurityDirectory
from node.consortium.securities.record import SecurityRecord
from node.core.base.output_model import OutputModel
from node.operations.securities.list_reader import CODE_FIELDS, ROWS_AT_ONCE, Progress, SecurityListReader
from node.operations.securities.merge import ListMerger

LINES_MAX: Final = 1_000  # of each list in a report
_TYPES_SHOWN: Final = 8


@dataclass(frozen=True, slots=True)
class ImportOptions:
    """How to read a list. since: the first trade date of codes that move; a ticker needs it."""

    since: date | None = None
    market: str = ""
    headings: Mapping[str, str] = field(default_factory=dict[str, str])
    is_dry_run: bool = False
    ignored_headings: tuple[str, ...] = ()
    charset: str = ""  # of a file that is not Unicode; by default the usual one in the network's time zone


class ImportReport(OutputModel):
    """The difference that an import makes. columns: the headings, by field. rejected: rows, with `errors`.

    skipped: rows without an ISIN whose codes are not known.
    """

    is_saved: bool
    columns: dict[str, str]
    unused_columns: tuple[str, ...]
    added: int
    changed: int
    unchanged: int
    rejected: int
    changes: tuple[str, ...]
    warnings: tuple[str, ...]
    errors: tuple[str, ...]
    skipped: int = 0


def import_securities(
    path: Path,
    data_folder: Path,
    known: SecurityDirectory,
    options: ImportOptions,
    progress: Progress = lambda _, __: None,
) -> ImportReport:
    """Merge a list's valid rows into the cross-reference. progress: gets a percentage.

    Raises SecurityListError, CrossReferenceError, OSError.
    """
    reader = SecurityListReader(known, options.market, options.headings, options.ignored_headings)
    charset = options.charset or known.network.find_charset()
    reader.read(path, charset, lambda done, total: progress(40 * done // total, 100))
    since = options.since or current_time(ZoneInfo(known.network.time_zone)).date()
    with write_cross_reference(data_folder) as stored:
        merger = ListMerger(stored, known, reader.records, since, is_dated=options.since is not None)
        for batch in _batches(list(reader.records.values()), progress, 40):
            for record in batch:
                merger.merge(record)
        contests = list(merger.describe_contests())
        written = [one for isin, one in merger.after.items() if one != merger.before[isin]]
        for batch in () if options.is_dry_run else _batches(written, progress, 70):
            stored.save(batch)
    changed = [(old, one) for one in written if (old := merger.before[one.isin]) is not None]
    added = (
        f"+ {_describe(SecurityRecord(one.isin), one)}" for one in written if not merger.before[one.isin]
    )
    changes = [f"~ {_describe(*pair)}" for pair in changed[:LINES_MAX]]
    return ImportReport(
        is_saved=not options.is_dry_run,
        columns=reader.columns,
        unused_columns=tuple(reader.unused),
        added=len(written) - len(changed),
        changed=len(changed),
        unchanged=sum(merger.after[isin] == merger.before[isin] for isin in reader.records),
        rejected=len(reader.rejected),
        skipped=reader.skipped,
        changes=(*changes, *islice(added, LINES_MAX - len(changes))),
        warnings=tuple(islice(chain(contests, _list_warnings(reader, known), merger.warnings), LINES_MAX)),
        errors=tuple(reader.rejected[:LINES_MAX]),
    )


def _batches(records: list[SecurityRecord], progress: Progress, done: int) -> Iterator[list[SecurityRecord]]:
    """Yield records in batches, over 30 % of the progress."""
    for first in range(0, len(records), ROWS_AT_ONCE):
        progress(done + 30 * first // len(records), 100)
        yield records[first : first + ROWS_AT_ONCE]


def _describe(old: SecurityRecord, new: SecurityRecord) -> str:
    texts = zip(map(_plain, old[1:-1]), map(_plain, new[1:-1]), strict=True)
    parts = [
        f"{before} -> {after or 'none'}" if before else after for before, after in texts if before != after
    ]
    parts += [one.describe() for one in new.listings if one not in old.listings]
    return f"{new.isin}  {'; '.join(parts)}".rstrip()


def _plain(value: str) -> str:
    """Write a coupon's JSON as words."""
    is_json = value.startswith('{"')
    return value.strip("{}").replace('"', "").replace(":", " ").replace(",", ", ") if is_json else value


def _list_warnings(reader: SecurityListReader, known: SecurityDirectory) -> Iterator[str]:
    for cause, lines in reader.notes.items():
        more = f" and {len(lines) - 1:,} more" if len(lines) > 1 else ""
        yield f"line {lines[0]}{more}: {cause}"
    if types := reader.unknown_types:
        commonest = ", ".join(f"{name} ({count:,})" for name, count in types.most_common(_TYPES_SHOWN))
        more = " and others" if len(types) > _TYPES_SHOWN else ""
        yield f"the kind is not set where the type is unknown ({types.total():,} in all): {commonest}{more}"
    yield from _list_unread_fields(reader)
    for isin, record in reader.records.items():
        if (voted := known.network.by_isin.get(isin)) is not None and voted.kind is not None:
            coupon = voted.coupon.model_dump_json(exclude_none=True) if voted.coupon else ""
            if record.kind not in ("", voted.kind) or record.coupon not in ("", coupon):
                yield f"{isin}: the members have voted for a different kind or coupon, which stays in force"


def _list_unread_fields(reader: SecurityListReader) -> Iterator[str]:
    if reader.unused and reader.columns.keys().isdisjoint(("kind", "cfi", "is_etf")):
        yield "no column gives the kind of security: if one does, name it with --column kind=HEADING"
    has_market = any(own.market for one in reader.records.values() for own in one.listings)
    if reader.unused and has_market and reader.columns.keys().isdisjoint(CODE_FIELDS):
        yield "no column gives a code besides the ISIN: if one does, name it, as in --column ticker=HEADING"
    for heading in () if "currency" in reader.columns else reader.unused:
        is_named = any(word in heading.lower() for word in ("currency", "ccy", "crncy", "通貨"))
        if is_named or heading in reader.currency_columns:
            yield f'no currency is read: if "{heading}" is that of trading, use --column currency=HEADING'
