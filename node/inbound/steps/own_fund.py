"""Which fund an asset manager means that calls it by a name of its own, beside the broker's message.

The name is that of its own message about the fund, a part of its block, or another that this message gave the
fund. The two sides' messages are paired on the ledger, and what each says of a fund lies there with the
reference of that part.
"""

import json
import sqlite3
from collections.abc import Callable, Iterator
from dataclasses import replace

from adapters.format import Decoded
from adapters.mapping.mapping import FUND
from canonical.contracts.facade import Half, account_of, relationship
from canonical.identifiers import FundAccount
from canonical.message import Affirmation, Role, whole_reference
from node.history.fate import senders_of
from node.history.sides import funds_in, side, sides_of
from node.network.network_file import Institution

_ALLOCATION = "IndvAllcnId"  # ISO 20022; other formats have the reference alone


def with_own_fund(
    connection: sqlite3.Connection, own: Institution, other: str, names: tuple[str, str], decoded: Decoded
) -> Decoded:
    """A message with the account of the fund that it means, if it names one.

    other: the LEI of the other side. names: the references of its message and of the sender's own.
    """
    theirs, ours = names
    if own.role is not Role.INVESTOR or not theirs or not ours:
        return decoded
    fund = _fund_called(connection, relationship(other, own.lei), theirs, ours)
    return replace(decoded, fields={**decoded.fields, FUND: fund.code}) if fund is not None else decoded


def by_own_name(connection: sqlite3.Connection, message: Affirmation) -> Affirmation:
    """An affirmation of one fund with the account of that, where its author calls the fund otherwise."""
    assert message.account is not None
    between = relationship(message.broker.lei or "", message.investor.lei or "")
    fund = _fund_called(connection, between, message.answers, message.account.code)
    return message.model_copy(update={"account": fund}) if fund is not None else message


def _fund_called(connection: sqlite3.Connection, between: str, theirs: str, name: str) -> FundAccount | None:
    """The fund that the investor calls so, in the trade that a broker's message is about."""
    for half in _investor_sides(connection, between, theirs):
        for statement in half.statements:
            given = _names_given(connection, statement.source.raw)
            for line in funds_in(connection, half, statement.source):
                if line.reference is not None and name in (line.reference, *given(line.reference)):
                    return account_of(line.account)
    return None


def _names_given(connection: sqlite3.Connection, source: str) -> Callable[[str], Iterator[str]]:
    """What a client has called the parts of a message beside their references, by these."""
    echoes: list[dict[str, str]] = [json.loads(echo) for _, echo in senders_of(connection, source).values()]

    def names(reference: str) -> Iterator[str]:
        for echo in echoes:
            if (name := echo.get(f"{reference}/{_ALLOCATION}")) is not None:
                yield name

    return names


def _investor_sides(connection: sqlite3.Connection, between: str, reference: str) -> list[Half]:
    """The investor's sides of the trades that a broker's message is about."""
    found: dict[str, Half] = {}
    for name in dict.fromkeys((reference, whole_reference(reference)[0])):
        for half in sides_of(connection, between, Role.BROKER, name):
            pair = (half, side(connection, half.other))
            found |= {one.id: one for one in pair if one is not None and one.role is Role.INVESTOR}
    return list(found.values())
