"""Take an upload's trades through the register in its preview, so that the person sees what each row means.

The rules are those of a link's file. They differ only where the preview can show an earlier trade beside the
rows, and ask: see `UploadNamer._find_earlier`.
"""

import sqlite3
from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import replace

from typing_extensions import override

from canonical.message import Kind
from canonical.submission import SUBMISSION, Submission
from node.core.store import outbox_table
from node.pipeline.clients.client import Client
from node.pipeline.history.pending_submissions import list_keys
from node.pipeline.history.trade_outline import TradeOutline
from node.pipeline.inbound.register.claims import Claim, read_messages
from node.pipeline.inbound.register.holders import HolderReader
from node.pipeline.inbound.register.ledger_names import rename_message, rename_rows
from node.pipeline.inbound.register.message_namer import MessageNamer, Names
from node.pipeline.inbound.register.register import build_doubt, with_rows
from node.pipeline.tables.base.findings import Finding
from node.pipeline.tables.changes.identity import IDENTITY, RowIdentity
from node.pipeline.tables.columns.column_guess import COUNTERPARTY
from node.pipeline.tables.rows.drafts import Draft


class UploadNamer:
    """Names the trades of one upload, from top to bottom."""

    def __init__(self, connection: sqlite3.Connection, client: Client) -> None:
        self._client, self._reader = client, _UploadHolders(connection, client)
        self._stated = set[tuple[str, str]]()  # counterparty and name of the trades above

    def name(self, draft: Draft, rows: RowIdentity) -> Draft:
        """Return a draft with its names on the ledger, and rename its rows. A doubt may become its error."""
        own, party = self._client.institution, draft.terms[COUNTERPARTY]
        claim = (
            Claim(TradeOutline(kinds=(Kind.CANCELLATION,), counterparty=party), own=(draft.reference,))
            if draft.cancels
            else read_messages(own, draft.messages)
        )
        claim = with_rows(claim, {IDENTITY: rows.model_dump_json(exclude_defaults=True)})
        names = self._name_all(claim)
        name, earlier = names.own.get(draft.reference, draft.reference), self._find_earlier(claim, names)
        if any((party, one) in self._stated for one in earlier.values()):
            earlier = {}  # the file states that trade too
        if any(one.reference not in earlier for one in names.doubts):
            draft.errors.append(Finding(line=draft.line, problem=build_doubt(claim, names.doubts).problem))
        names.changed |= earlier
        rename_rows(rows, names)
        messages = tuple(rename_message(one, names) for one in draft.messages)
        if not (draft.cancels or draft.successor or draft.errors):
            self._stated.add((party, name))
            if name not in names.namesakes:
                self._reader.add(Submission(sender=own.lei, source=f"{draft.line:064x}", messages=messages))
        return replace(draft, reference=name, messages=messages)

    def _find_earlier(self, claim: Claim, names: Names) -> dict[str, str]:
        """Find the one trade that a person must be asked about, by the text that may mean it.

        A link rejects a doubt. It also books a number with another date and other figures as a further trade,
        because a system marks its corrections. A person corrects a row in place, as a state file does.
        """
        if names.doubts:
            return {one.reference: one.between[0].name for one in names.doubts if len(one.between) == 1}
        number = claim.own[0]
        if claim.changed or not names.namesakes or names.own.get(number, number) in names.namesakes:
            return {}
        return {number: self._name_all(replace(claim, restates=True)).own.get(number, number)}

    def _name_all(self, claim: Claim) -> Names:
        return MessageNamer(self._reader, self._client, claim, lambda _: ()).name_all()


class _UploadHolders(HolderReader):
    """Reads holders without the writer's index of the outbox, and as if the trades above were queued."""

    def __init__(self, connection: sqlite3.Connection, client: Client) -> None:
        super().__init__(connection, client)
        self._queued, self._added = defaultdict[tuple[str, str], list[Submission]](list), set[str]()
        for _, body in outbox_table.list_submissions(connection, client.institution.lei):
            self._index(SUBMISSION.validate_json(body))

    def add(self, submission: Submission) -> None:
        """Count a trade of the upload as the latest in the outbox."""
        self._added.add(submission.source)
        self._index(submission)

    def _index(self, submission: Submission) -> None:
        for key in list_keys(submission):
            self._queued[submission.sender, key].append(submission)

    @override
    def _iter_queued(self, author: str, *keys: str) -> Iterator[Submission]:
        return (one for key in keys for one in reversed(self._queued[author, key]))

    @override
    def _find_last_queued(self, keys: Iterable[str]) -> list[tuple[Submission, list[str]]]:
        return [(one, [key]) for key in keys for one in self._queued[self._own.lei, key][-1:]]

    @override
    def _is_live(self, submission: Submission, name: str) -> bool:
        return submission.source in self._added or super()._is_live(submission, name)
