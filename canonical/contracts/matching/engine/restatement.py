"""Compares a party's funds before and after a change, to find the messages that only restate its consent."""

from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.figures import (
    CHAINS,
    CONDITIONS,
    PAID_CURRENCY,
    STEP_OUT,
    without_internals,
)
from canonical.contracts.matching.engine.parts import Part, Parts, derive_parts
from canonical.contracts.matching.engine.statement import Reason
from canonical.contracts.matching.engine.storage import Values
from canonical.contracts.matching.engine.trade import Position, Trade
from canonical.encoding import digest_of_bytes
from canonical.message import Role
from canonical.rules.compared import SETTLEMENT_FIELDS

Funds = dict[str, list[Values]]
"""The terms and figures of a party's parts, by account key."""


def read_funds(trade: Trade, role: Role) -> Funds:
    """Read a party's funds, without their settlement details."""
    position = _get_position(trade, role)
    average = {"price": position.block["price"]} if position.block else {}

    def read(part: Part) -> Values:
        values = average | trade.read_part(part)
        stated = {
            name: one for name, one in without_internals(values).items() if name not in SETTLEMENT_FIELDS
        }
        essential = ("price", "net", PAID_CURRENCY, CONDITIONS, STEP_OUT)  # their absence is a difference
        return stated | {name: values.get(name, "-") for name in essential}

    return {
        account: sorted(map(read, parts), key=lambda one: (one["price"], one["quantity"]))
        for account, parts in position.parts.items()
    }


def collect_changed(old: Funds, new: Funds) -> set[str]:
    """Return the funds that are added or removed, or differ in a value that is stated both times."""
    return {
        account
        for account in old | new
        if len(old.get(account, ())) != len(new.get(account, ()))
        or any(one | other != other | one for one, other in zip(old[account], new[account], strict=True))
    }


def digest_details(trade: Trade, role: Role) -> dict[str, str]:
    """Return a digest of the settlement details that a party has last stated, for each fund it has named."""
    position, digests = _get_position(trade, role), dict[str, str]()
    superseded = position.side.superseded if position.side else None
    for account, parts in _read_unaffirmed(trade, position).items():
        own = [
            trade.read_part(one) for one in parts if not superseded or superseded.consent not in one.sources
        ]
        stated = {
            f"{name}={one[name]}" for one in own for name in (CHAINS, *SETTLEMENT_FIELDS) if name in one
        }
        if own:
            digests[account] = digest_of_bytes("\n".join(sorted(stated)).encode())
        elif superseded and account in superseded.details:
            digests[account] = superseded.details[account]
    return digests


def _read_unaffirmed(trade: Trade, position: Position) -> Parts:
    """Read a party's own parts. An affirmed one has the broker's details, which it has never stated."""
    statements = position.side.statements if position.side and trade.book.has(Feature.NEEDLESS) else ()
    if not any(each.reason is Reason.AFFIRMED for one in statements for each in one.adjustments):
        return position.parts
    own = derive_parts(
        [
            one.with_adjustments(
                tuple(each for each in one.adjustments if each.reason is not Reason.AFFIRMED)
            )
            for one in statements
        ]
    )
    return {account: own[account] for account in position.parts}


def _get_position(trade: Trade, role: Role) -> Position:
    return trade.broker if role is Role.BROKER else trade.investor
