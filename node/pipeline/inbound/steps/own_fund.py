"""Resolve the fund that an asset manager names by its own reference when responding to a broker.

That is the reference of its own message about the fund, of a part of its block, or another id given there.
The ledger pairs both parties' messages and stores each fund line with the reference of its part.
"""

import json
import sqlite3
from collections.abc import Callable, Iterator
from dataclasses import replace

from adapters.format import NativeMessage
from adapters.mapping.mapping import FUND
from canonical.contracts.facade import Half, account_of, relationship
from canonical.identifiers import FundAccount
from canonical.message import Affirmation, Role, whole_reference
from node.consortium.network.network_file import Institution
from node.pipeline.history.message_state import find_senders
from node.pipeline.history.sides import find_sides_by_reference, iter_fund_lines, load_side

_ALLOCATION = "IndvAllcnId"  # ISO 20022; other formats have the reference alone


def with_own_fund(
    connection: sqlite3.Connection,
    own: Institution,
    other: str,
    names: tuple[str, str],
    decoded: NativeMessage,
) -> NativeMessage:
    """Add to a decoded message the account of the fund that it names by the sender's own reference.

    other: the counterparty's LEI. names: the references of the counterparty's message and the sender's own.
    """
    theirs, ours = names
    if own.role is not Role.INVESTOR or not theirs or not ours:
        return decoded
    fund = _fund_called(connection, relationship(other, own.lei), theirs, ours)
    return replace(decoded, fields={**decoded.fields, FUND: fund.code}) if fund is not None else decoded


def resolve_affirmed_fund(connection: sqlite3.Connection, message: Affirmation) -> Affirmation:
    """Replace the investor's own name for a fund in an affirmation by the fund's account, if known."""
    assert message.account is not None
    between = relationship(message.broker.lei or "", message.investor.lei or "")
    fund = _fund_called(connection, between, message.answers, message.account.code)
    return message.model_copy(update={"account": fund}) if fund is not None else message


def _fund_called(connection: sqlite3.Connection, between: str, theirs: str, name: str) -> FundAccount | None:
    """Find a fund by the investor's name for it, in the trade of broker message `theirs`."""
    for half in _investor_sides(connection, between, theirs):
        for statement in half.statements:
            given = _names_given(connection, statement.source.raw)
            for line in iter_fund_lines(connection, half, statement.source):
                if line.reference is not None and name in (line.reference, *given(line.reference)):
                    return account_of(line.account)
    return None


def _names_given(connection: sqlite3.Connection, source: str) -> Callable[[str], Iterator[str]]:
    """Return a lookup from a fund's reference to the client's allocation ids for it."""
    echoes: list[dict[str, str]] = [json.loads(echo) for _, echo in find_senders(connection, source).values()]

    def names(reference: str) -> Iterator[str]:
        for echo in echoes:
            if (name := echo.get(f"{reference}/{_ALLOCATION}")) is not None:
                yield name

    return names


def _investor_sides(connection: sqlite3.Connection, between: str, reference: str) -> list[Half]:
    """The investor's sides of the trades that a broker's message is about."""
    found: dict[str, Half] = {}
    for name in dict.fromkeys((reference, whole_reference(reference)[0])):
        for half in find_sides_by_reference(connection, between, Role.BROKER, name):
            pair = (half, load_side(connection, half.other))
            found |= {one.id: one for one in pair if one is not None and one.role is Role.INVESTOR}
    return list(found.values())
