"""Account for each message of a comparison: it is listed with a trade, or rejected with its cause.

`compared_trades` describes the statements in force. Responses, cancellations, repetitions and whatever those
have ended are added here, by the side under which the matching has registered them.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from adapters.bounded_problem import build_problem
from canonical.contracts.facade import relationship
from canonical.message import Role
from canonical.problems import Problem, Rule
from node.core.store.store import fetch_all
from node.operations.rehearsal.stand_in import TradeMessage
from node.operations.translation.compared_trades import describe_trade
from node.operations.translation.placeholders import LEIS
from node.operations.translation.results import FieldDifference, Statement, TradeMatch
from node.pipeline.clients.rejection_log import load_problems
from node.pipeline.history.sides import find_message_records
from node.pipeline.preview.dry_run import DryRun
from node.pipeline.trade_view.trade_ids import resolve_trade_id

_REJECTED: Final = "SELECT rowid, problems, codes FROM refused WHERE rowid > ? ORDER BY rowid"
_UNPLACED: Final = "this message is about one that neither file has: add that one"


class MessageAccounts:
    """Follows a dry run of some statements."""

    def __init__(self, run: DryRun, statements: Sequence[Statement]) -> None:
        self._run, self._statements = run, statements
        self._problems, self._rejected = list[Problem](), set[tuple[Role, str]]()
        self._last_row, self._seen = 0, 0

    def note_rejections(self, statement: Statement) -> None:
        """Note why intake or the matching has rejected the statement that the run has just received."""
        rows = fetch_all(self._run.connection, _REJECTED, self._last_row)
        problems = [problem for _, *stored in rows for problem in load_problems(*stored)]
        problems += (problem for one in self._run.rejections[self._seen :] for problem in one.problems)
        self._last_row, self._seen = rows[-1][0] if rows else self._last_row, len(self._run.rejections)
        self._reject(statement, problems)

    def _reject(self, statement: Statement, problems: Sequence[Problem]) -> None:
        reference = statement.messages[0].reference
        self._problems += (one.model_copy(update={"text": f"{one.text} ({reference})"}) for one in problems)
        if problems:
            self._rejected.add((statement.sender, reference))

    def complete(self, trades: Sequence[TradeMatch]) -> tuple[list[TradeMatch], list[Problem]]:
        """Return the trades with all their messages, followed by those that have ended, and the problems."""
        trades = list(trades)
        listed = {
            (role, one): n for n, trade in enumerate(trades) for role in Role for one in getattr(trade, role)
        }
        places = {name: place for key, place in listed.items() if (name := self._find_trade(*key))}
        for statement in self._statements:
            role, first = statement.sender, statement.messages[0]
            if (role, first.reference) in listed or (role, first.reference) in self._rejected:
                continue
            name = self._find_trade(role, first.reference)
            if name is not None and name not in places and isinstance(first, TradeMessage):
                places[name] = len(trades)
                status = FieldDifference("", "status", *("ended" if one is role else "" for one in Role))
                trades.append(TradeMatch(describe_trade([first]), "unpaired", (), (), (status,)))
            if (place := places.get(name or "")) is None:
                self._reject(
                    statement, [build_problem(field="reference", rule=Rule.UNKNOWN_REFERENCE, text=_UNPLACED)]
                )
                continue
            listed[role, first.reference], trade = place, trades[place]
            own = (*getattr(trade, role), first.reference)
            trades[place] = (
                replace(trade, broker=own) if role is Role.BROKER else replace(trade, investor=own)
            )
        return trades, self._problems

    def _find_trade(self, role: Role, reference: str) -> str | None:
        connection, between = self._run.connection, relationship(LEIS[Role.BROKER], LEIS[Role.INVESTOR])
        records = find_message_records(connection, between, role, reference)
        return resolve_trade_id(connection, records[0].half) if records else None
