"""Only matching/8: finds the draft that a new statement joins, by its likeness to the trade.

A wrong choice moves no money: the statement takes effect only if the counterparty states or accepts the same,
and it becomes an open trade if the agreed one is cancelled instead.

A statement joins a draft if it:

- is new, in the same deal, names no other order, and fills a gap that the draft has left. It needs a link or
  a fund of the trade, or its old or new price and, with several funds, its quantity, and no other trade may
  be waiting for it. While other funds stay, only an asset manager's message with the block's name may restate
  several cancelled ones.
- is new, and has a fund that the counterparty's draft adds, or the lines of its pending replacement: as a
  single confirmation, or as a whole block with a link of the trade.
- is a new block that restates the funds which the draft has cancelled, and repeats those which its author has
  consented to.
- states a fund again that a consent has removed, or whose change was refused, with the trade's order or block
  (`attribution`). After the broker's consent, a new report that cites the allocation replaces the earlier
  one.

A message about one fund that fits different trades equally well is rejected. New statements leave a draft
again, as an open trade, once the counterparty states a further trade with their lines, unless their author
has an open side with those too.
"""

from collections.abc import Sequence
from itertools import permutations
from typing import Final, NamedTuple

from canonical.contracts.matching.engine.admission import COUNTERPARTY, reject
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.draft import (
    Parts,
    collect_parts,
    list_changing,
    list_stated,
    select_current,
    select_draft,
)
from canonical.contracts.matching.engine.draft_gaps import DraftTarget, TryOut, find_target, list_open
from canonical.contracts.matching.engine.links import ORDER_LINKS, is_other_order, list_shared_kinds
from canonical.contracts.matching.engine.pending import Request, list_requests, list_withdrawn
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.single_funds import sends_singly
from canonical.contracts.matching.engine.statement import Statement
from canonical.contracts.matching.engine.storage import group_links
from canonical.problems import Rule

_TRIED_MAX: Final = 4  # of the trades that a statement may belong to, the likeliest


class _Evidence(NamedTuple):
    """The signs that a new statement is about a trade. Trades are ranked by these fields, in this order."""

    is_wanted: bool  # the counterparty's draft has all its lines
    is_first_for_funds: bool  # its author's draft states none of its funds yet
    has_close_link: bool  # it shares a link other than an order, which several trades may have
    has_agreed_lines: bool
    has_fund: bool
    has_new_price: bool  # a price of its author's draft, so it continues a correction
    has_link: bool
    has_agreed_price: bool
    has_fund_quantity: bool  # its only line has an agreed fund with that fund's quantity
    has_block_quantity: bool


def find_joined(book: Book, new: Statement, try_out: TryOut) -> DraftTarget | None:
    """Find the draft in a new statement's deal that has room for it. Raises RejectedError on a tie."""
    ranked = list[tuple[_Evidence, TradeSide]]()
    for trade in list_changing(book, new.header.terms):
        own = book.find_by_role(trade, new.source.author)
        if own and (evidence := _rank(book, own, new)):
            ranked.append((evidence, own))
    ranked.sort(key=lambda candidate: candidate[0], reverse=True)

    targets, best = list[DraftTarget](), None
    for evidence, own in ranked[:_TRIED_MAX]:
        # Once a draft has room, only those with equal evidence are its rivals.
        if targets and evidence != best:
            break
        if target := find_target(book, own, new, try_out, is_wanted=evidence.is_wanted):
            targets.append(target)
            best = evidence
    if not targets:
        return None
    if _is_ambiguous(book, targets, new):
        text = "this message could correct the fund in several trades: add the reference of its block"
        raise reject("reference", new.source.reference, Rule.UNKNOWN_REFERENCE, text)
    return targets[0]


def _rank(book: Book, own: TradeSide, new: Statement) -> _Evidence | None:
    """Return the evidence that a statement is about a trade; None if there is too little."""
    names, pair = group_links(new.header.links), book.list_pair(own)
    if any(is_other_order(names, side.names) for side in pair):
        return None
    requests, parts = list_requests(book, own), collect_parts([new])
    draft = select_draft(requests, own.role)
    their_draft = select_current(select_draft(requests, COUNTERPARTY[own.role]))
    is_wanted = bool(parts) and parts <= collect_parts(list_stated(their_draft))

    has_withdrawn = any(list_withdrawn(request.change.messages) for request in draft)
    if not has_withdrawn:
        # The firm has left no gap, so it can only be following the counterparty.
        if not is_wanted:
            return None
        # Beside an equal new statement of the counterparty, this is a trade of its own.
        sent_as_new = (request for request in their_draft if not list_withdrawn(request.change.messages))
        if any(collect_parts(list_stated([request])) == parts for request in sent_as_new):
            return None

    shared = [kind for side in pair for kind in list_shared_kinds(names, side.names)]
    evidence = _collect_evidence(own, draft, new, parts, shared, is_wanted=is_wanted)
    return evidence if _is_sufficient(evidence, parts) else None


def _collect_evidence(
    own: TradeSide,
    draft: Sequence[Request],
    new: Statement,
    parts: Parts,
    shared: Sequence[str],
    *,
    is_wanted: bool,
) -> _Evidence:
    """Compare a statement and its parts with a side and its draft. shared: the kinds of common links."""
    agreed, restated = collect_parts(own.statements), collect_parts(list_stated(draft))
    accounts = {account for account, _, _ in parts}
    prices = {price for _, _, price in parts}
    funds = {(account, quantity) for account, quantity, _ in parts}
    block = new.header.block or {}
    return _Evidence(
        is_wanted=is_wanted,
        is_first_for_funds=accounts.isdisjoint(account for account, _, _ in restated),
        has_close_link=any(kind not in ORDER_LINKS for kind in shared),
        has_agreed_lines=bool(parts) and parts <= agreed,
        has_fund=not accounts.isdisjoint(own.accounts),
        has_new_price=any(price in prices for _, _, price in restated),
        has_link=bool(shared),
        has_agreed_price=any(price in prices for _, _, price in agreed),
        has_fund_quantity=len(parts) == 1 and any((fund, quantity) in funds for fund, quantity, _ in agreed),
        has_block_quantity=block.get("quantity", "") == own.get_figure("quantity"),
    )


def _is_sufficient(evidence: _Evidence, parts: Parts) -> bool:
    """Return whether a statement with some parts has enough in common with a trade to join its draft."""
    if evidence.is_wanted or evidence.has_link or evidence.has_fund:
        return True
    # A notice has no funds, so its quantity decides.
    if not parts:
        return evidence.has_block_quantity
    has_price = evidence.has_agreed_price or evidence.has_new_price
    # A single fund may be any share of the block.
    if len({account for account, _, _ in parts}) == 1:
        return has_price
    # Another trade may have the quantity or the price by chance, so a block of other funds needs both.
    return has_price and evidence.has_block_quantity


def _is_ambiguous(book: Book, targets: Sequence[DraftTarget], new: Statement) -> bool:
    """Return whether it matters which of some equally likely drafts a statement joins."""
    # Equal trades and whole blocks are interchangeable, but one fund of different trades is not.
    distinct_trades = {frozenset(collect_parts(target.side.statements)) for target in targets}
    if len(distinct_trades) == 1 or len(new.lines) != 1:
        return False
    # Trades that the firm cancels as a whole keep nothing in which they differ.
    return not all(_is_all_cancelled(book, target.side) for target in targets)


def _is_all_cancelled(book: Book, side: TradeSide) -> bool:
    return any(one.change.cancels for one in select_draft(list_requests(book, side), side.role))


def list_added_funds(book: Book, applied: Sequence[TradeSide]) -> list[TradeSide]:
    """List the unpaired sides with lines that a firm's side lacks, and that the counterparty's draft has.

    A firm that sends its funds singly adds one by a new message. If that comes first, there is no draft yet.
    applied: copies of the trade's sides, with their drafts applied.
    """
    found = list[TradeSide]()
    for own, other in permutations(applied, 2):
        accounts = own.accounts
        missing = {one for one in collect_parts(other.statements) if one[0] not in accounts}
        for side in list_open(book, own, own.role, other.statements) if missing and accounts else ():
            is_free = side.counterpart is None and not side.was_agreed and sends_singly(book, side)
            if is_free and (parts := collect_parts(side.statements)) <= missing:
                missing -= parts
                found.append(side)
    return found
