"""Refuse a vote for an earlier matching version that would stop comparing fields of open trades.

Such a trade could become agreed although its sides differ. A node can read only its own clients' trades, so
each member checks before it votes, and the ledger's rules stay the same for all releases.
"""

from collections.abc import Iterator

from canonical.contracts import CONTRACTS, WITH_AGREED_TRADE
from canonical.contracts.facade import Half, Stating, says_more
from canonical.message import Message
from node.consortium.network.act import ActivateContract
from node.pipeline.compatibility.known_charges import has_later_figures
from node.pipeline.compatibility.known_settlement import has_chains_or_conditions
from node.pipeline.history.sides import find_pending_change, iter_open_sides, list_messages_in_force
from node.reporting.inspection.store_reader import StoreReader

_NAMED_MAX = 5
_VERSIONS = tuple(CONTRACTS)  # the oldest first


def find_rollback_problem(view: StoreReader, act: ActivateContract) -> str | None:
    """Return an error text if open trades have fields that the proposed version no longer compares."""
    history, target = view.register.contracts, act.contract.partition(":")[0]
    current = next((one.contract for one in reversed(history.all) if one.contract), "").partition(":")[0]
    if target not in _VERSIONS or current not in _VERSIONS:
        return None
    if target not in WITH_AGREED_TRADE and view.register.agreed.has_backdated:
        return (
            f"{target} would apply backdated rules to trades agreed before them: choose matching/6 or later"
        )
    dropped = _VERSIONS[_VERSIONS.index(target) + 1 : _VERSIONS.index(current) + 1]
    fields, references = set[str](), dict[frozenset[str | None], str]()
    for side in iter_open_sides(view.connection) if dropped else ():
        for message in _iter_messages(view, side):
            if lost := {field for field, since in _iter_versioned_fields(message) if since in dropped}:
                fields |= lost
                references.setdefault(frozenset((side.id, side.other)), message.reference)
    if not references:
        return None
    names = sorted(references.values())
    more = f" and {len(names) - _NAMED_MAX:,} more" if len(names) > _NAMED_MAX else ""
    remedy = "Agree" if history.stopped_since is None else f"Resume with {current}, agree"
    return (
        f"{target} does not compare the {', '.join(sorted(fields))} of these open trades, so a difference "
        f"would go unnoticed: {', '.join(names[:_NAMED_MAX])}{more}. {remedy} or cancel them, and vote again"
    )


def _iter_messages(view: StoreReader, side: Half) -> Iterator[Message]:
    """Yield a side's messages in force, and those of a change that waits for consent."""
    for _, messages in list_messages_in_force(view.connection, side):
        yield from messages
    if (change := find_pending_change(view.connection, side)) is not None:
        yield from change.messages


def _iter_versioned_fields(message: Message) -> Iterator[tuple[str, str]]:
    """Yield the stated fields that not every version compares, each with the first version that does."""
    if not isinstance(message, Stating):
        return
    allocations, funds = getattr(message, "allocations", ()), getattr(message, "funds", ())
    if any(one.settlement for one in (*allocations, *funds)):
        yield "settlement details", "matching/3"
    if says_more(message):
        yield "transaction type or account details", "matching/4"
    if message.terms.bond is not None:
        yield "bond terms", "matching/5"
    if any(one.settlement_currency for one in allocations):
        yield "settlement currency", "matching/5"
    if any(one.settlement_amount for one in funds):
        yield "settlement amount", "matching/5"
    if has_chains_or_conditions(message):
        yield "settlement chains or conditions", "matching/6"
    if has_later_figures(message):
        yield "itemised figures", "matching/6"
