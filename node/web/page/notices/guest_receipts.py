"""Decide the receipts that guests are mailed for their new, amended and cancelled confirmations.

Receipts follow the ledger, so it does not matter who has affirmed. A file records how far the ledger is read
and what each address is still owed; a standby has a copy. Without that file, as after a restore, the last
day is read again: a repeated receipt has the same references, whereas a lost one could hide an affirmation.
"""

from collections.abc import Awaitable, Callable, Mapping
from functools import partial
from itertools import islice
from pathlib import Path
from typing import Final, NamedTuple

import structlog
from pydantic import BaseModel, ValidationError

from adapters.clock import epoch_microseconds, epoch_seconds
from adapters.messages import LANGUAGES
from node.consortium.network.guest import Guest
from node.core.base.private_file import write_private
from node.core.store import archive_table, outcome_table
from node.core.store.bundle_names import NUMBER_MAX
from node.reporting.inspection.confirmations import list_confirmations
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.web.page.shell.export import table_bytes
from node.web.page.shell.renderer import get_translator
from node.web.page.shell.sources import PageData
from node.web.page.trade.confirmation_layout import ConfirmationLayout, lay_out
from node.workflow.audit_trail.guests import find_guest, list_guest_sources
from node.workflow.users.roster import RECEIPTS_FILE, SIGN_INS

QUIET_SECONDS: Final = 300.0  # between two receipts to one address, so that a batch takes few mails
TRADES_MAX: Final = 100  # in one receipt
ENTRIES_AT_ONCE: Final = 10_000
_DAY: Final = 86_400_000_000  # microseconds

log = structlog.get_logger(__name__)


class Receipt(NamedTuple):
    """The content of one mail. lines: its list of confirmations, by language. files: by name.

    days: the URL parameters that select their trade dates.
    """

    lines: Mapping[str, str]
    files: Mapping[str, bytes]
    days: str


class _Progress(BaseModel):
    """The file's content. position: the first unread entry. time: the ledger time of the one before.

    owed: by guest and address, each trade with the position of its first confirmation that is not mailed.
    """

    position: int
    time: int
    owed: dict[str, dict[str, int]] = {}


class _Scan(NamedTuple):
    """A stretch of the ledger up to `end`, with guest, trade and position of each confirmation in it."""

    end: int
    time: int
    found: list[tuple[Guest, str, int]]


class GuestReceipts:
    """Collects the receipts that are due. send: mails one, and returns False if it is to be retried."""

    def __init__(
        self, sources: PageData, data_folder: Path, send: Callable[[Guest, str, Receipt], Awaitable[bool]]
    ) -> None:
        self._sources, self._send = sources, send
        self._file = data_folder / SIGN_INS / RECEIPTS_FILE
        self._sent_at = dict[str, float]()
        try:
            self._progress = _Progress.model_validate_json(self._file.read_bytes())
        except (FileNotFoundError, ValidationError) as error:
            log.info("guest_receipts_start_a_day_back", reason=type(error).__name__)
            self._progress = _Progress(position=NUMBER_MAX, time=epoch_microseconds() - _DAY)

    async def collect(self) -> list[str]:
        """Read the new ledger entries, and return the recipients for `mail`. Raises HttpError and OSError."""
        progress = self._progress
        while scan := await self._sources.ask(self._scan):
            for guest, trade, position in scan.found:
                for address in guest.open_addresses:
                    progress.owed.setdefault(f"{guest.id} {address}", {}).setdefault(trade, position)
            progress.position, progress.time = scan.end, scan.time
            if scan.found:  # not after every scan: the standby's copy is a ledger entry itself
                self._save()
        return [one for one in progress.owed if epoch_seconds() - self._sent_at.get(one, 0) >= QUIET_SECONDS]

    async def mail(self, recipient: str) -> None:
        """Mail all that a recipient is owed, unless it has been removed. Raises HttpError and OSError."""
        (lei, address), owed = recipient.split(), self._progress.owed[recipient]
        while some := dict(islice(owed.items(), TRADES_MAX)):
            guest = await self._sources.ask(lambda view, _: view.network_state.guests.get(lei))
            if guest is not None and address in guest.open_addresses:
                receipt = await self._sources.ask(partial(self._build, guest, some))
                if receipt is not None and not await self._send(guest, address, receipt):
                    return
            for trade in some:
                del owed[trade]
            if not owed:
                del self._progress.owed[recipient]
            self._sent_at[recipient] = epoch_seconds()
            self._save()

    def _save(self) -> None:
        write_private(self._file, self._progress.model_dump_json().encode())

    def _scan(self, view: StoreReader, _index: TradeIndex) -> _Scan | None:
        """Read the next stretch, up to a guest's first result that is not final yet; None if it is empty.

        Entries that are later than the recorded time are unread at any position: the ledger has been rewound.
        """
        connection, progress = view.connection, self._progress
        first = archive_table.count_entries_until(connection, progress.position, progress.time)
        end = min(first + ENTRIES_AT_ONCE, archive_table.count_entries(connection))
        results = outcome_table.list_guest_results(connection, first, end - 1) if first < end else []
        end = min((position for _, position, is_open in results if is_open), default=end)
        found = [
            (guest, trade, one.position)
            for trade in dict.fromkeys(trade for trade, *_ in results)
            if (guest := find_guest(view, trade)) is not None and guest.open_addresses
            for one in list_confirmations(view, guest.id, trade)
            if first <= one.position < end
        ]
        return _Scan(end, archive_table.read_time_at(connection, end - 1), found) if first < end else None

    def _build(
        self, guest: Guest, trades: Mapping[str, int], view: StoreReader, _index: TradeIndex
    ) -> Receipt | None:
        """Build a receipt; None if the days of all its trades have been destroyed since."""
        due = {
            one.reference: one
            for trade, first in trades.items()
            for one in list_confirmations(view, guest.id, trade)
            if first <= one.position < self._progress.position
        }
        if not due:
            return None
        days = [one.record.terms.trade_date for one in due.values()]
        english = get_translator("en")
        layouts = [lay_out(view, guest.id, one, english) for one in due.values()]
        files = dict[str, bytes]()
        if guest.receipt_figures:
            rows = [row for one in layouts for row in one.list_rows()]
            files["confirmations.csv"] = table_bytes(english("confirmation_columns").split("|"), rows)
        lines = [_describe(view, one) for one in layouts]
        texts = {name: "\n".join(one[name] for one in lines) for name in LANGUAGES}
        return Receipt(texts, files, f"day={min(days)}&to={max(days)}")


def _describe(view: StoreReader, layout: ConfirmationLayout) -> dict[str, str]:
    """Name a confirmation in each language, without security, figure or account."""
    one, found = layout.confirmation, dict[str, str]()
    origins = dict.fromkeys(source.origin for source in list_guest_sources(view, one.record.trade) or ())
    for say in map(get_translator, LANGUAGES):
        parts = (
            say(f"receipt_{one.kind}", reference=one.reference, replaces=one.replaces),
            layout.broker.references or layout.investor.references,
            say.day(one.record.terms.trade_date),
            *(say(f"guests_origin_{origin}") for origin in origins),
        )
        found[say.language] = " | ".join(filter(None, parts))
    return found
