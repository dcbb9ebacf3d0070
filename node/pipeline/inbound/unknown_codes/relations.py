"""Tell from their references whether a message supersedes a waiting one, or must stay behind it.

A message that overtook a waiting one could revive a trade. For example, an allocation waits for its fund and
is then cancelled. The cancellation ends it, so adding the fund later books nothing.
"""

from collections.abc import Sequence

from canonical.identifiers import LinkKind
from node.pipeline.history.waiting_messages import MessageOutline, WaitingMessage

_CLIENT_ORDER = f"{LinkKind.CLIENT_ORDER}="


def is_resend(new: MessageOutline, old: MessageOutline) -> bool:
    """Return whether a message repeats another's reference, or its place in a multi-part message."""
    if _is_sibling(new, old) and new.number is not None:
        return new.number == old.number and _may_share_trade(new, old)
    return new.reference == old.reference and _has_same_kind(new, old) and _may_share_trade(new, old)


def is_withdrawn_by(new: MessageOutline, waiting: WaitingMessage) -> bool:
    """Return whether a message replaces or cancels a waiting one, or what that was to replace."""
    old = waiting.outline
    if not new.target or old.is_cancellation or not may_share_counterparty(new, old):
        return False
    if (_is_sibling(new, old) and new.target == old.target) or _is_other_order(new, old):
        return False
    is_named = new.target in (old.reference, old.group, old.target, waiting.original)
    return is_named and (new.is_cancellation or _has_same_kind(new, old))


def is_later_report(new: MessageOutline, old: MessageOutline) -> bool:
    """Return whether a cumulative report restates or cancels the order of an earlier one."""
    if new.order != old.order or not new.order or old.is_cancellation:
        return False
    if new.is_cancellation:  # some engines date a bust by its own day
        return may_share_counterparty(new, old) and not _is_other_order(new, old)
    return _may_share_trade(new, old)


def reuses_reference(new: MessageOutline, old: MessageOutline) -> bool:
    """Return whether a new message has another's reference, but is for other orders."""
    if new.target or new.reference != old.reference or not is_resend(new, old):
        return False
    kinds = (_CLIENT_ORDER, f"{LinkKind.BROKER_ORDER}=")
    shared = tuple(kind for kind in kinds if any(link.startswith(kind) for link in old.links))
    orders = {link for link in new.links if link.startswith(shared)}
    return bool(orders) and orders.isdisjoint(old.links)


def would_mix_sets(reader: tuple[str, str], new: MessageOutline, related: Sequence[WaitingMessage]) -> bool:
    """Return whether a part of another trade has the key of a set that waits with only some of its parts.

    It would take the place of a part that is held for that set. reader: the names of client and mapping.
    """
    if new.number is None or new.target:
        return False
    in_group = (one.outline for one in related if one.group == (*reader, new.group))
    others = [old for old in in_group if not _may_share_trade(new, old)]
    return any(len(others) <= old.total for old in others)


def must_follow(new: MessageOutline, waiting: WaitingMessage) -> bool:
    """Return whether a message is about the trade of a waiting one. The parts of a message have no order."""
    old = waiting.outline
    if not may_share_counterparty(new, old) or _is_sibling(new, old) or _is_other_order(new, old):
        return False
    if not list_references(waiting).isdisjoint(new.cited):
        return True
    if new.reference == old.reference:  # on any day, since matching accepts only the first
        return True
    return not set(new.links).isdisjoint(old.links) and _may_share_trade(new, old)


def list_references(waiting: WaitingMessage) -> set[str]:
    """Return the references that a waiting message has or names."""
    old = waiting.outline
    return {old.reference, old.group, waiting.original, *old.cited, *old.funds}


def _is_other_order(new: MessageOutline, old: MessageOutline) -> bool:
    """Return whether two execution reports are of different orders. Their ExecIDs may be equal by chance."""
    if not (new.order and old.order):
        return False
    if new.order != old.order:
        return True
    # The broker's number may recur on another day.
    ours, theirs = ({link for link in one.links if link.startswith(_CLIENT_ORDER)} for one in (new, old))
    return not _may_share_trade(new, old) and bool(ours and theirs) and ours.isdisjoint(theirs)


def _is_sibling(new: MessageOutline, old: MessageOutline) -> bool:
    return bool(new.group) and new.group == old.group and not new.is_fragment


def _has_same_kind(new: MessageOutline, old: MessageOutline) -> bool:
    return not set(new.kinds).isdisjoint(old.kinds)


def may_share_counterparty(new: MessageOutline, old: MessageOutline) -> bool:
    """Return False if two messages are known to be for different counterparties."""
    if new.party_code and old.party_code and not (new.counterparty and old.counterparty):
        return new.party_code == old.party_code
    return len({new.counterparty, old.counterparty} - {""}) <= 1


def _may_share_trade(new: MessageOutline, old: MessageOutline) -> bool:
    """Senders reuse references and order numbers with other counterparties, and on other days."""
    return may_share_counterparty(new, old) and len({new.trade_date, old.trade_date} - {None}) <= 1
