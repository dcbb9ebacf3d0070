"""Keeps a trade together when a message is replaced, and the counterparty cites its old or new reference.

Any reference of a side's messages names its block. A statement therefore also gets the link by which
the two sides know that block already.

An agreed amendment that changes a link, such as the order number, does not separate the sides. A confirmation
that cites an agreed allocation, or an amendment of it, opens no second trade. Unless it joins a draft, it is
rejected, except if a cancellation is pending, the asset manager has more funds open under that name, or it
allocates fund by fund and this fund is new. Even then, a fund that only a rejected or withdrawn amendment
adds needs an allocation first.
"""

from collections.abc import Iterator, Sequence

from canonical.contracts.matching.engine.admission import (
    COUNTERPARTY,
    AdmittedMessage,
    StatementMessage,
    reject,
)
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.links import contradict, list_shared_kinds
from canonical.contracts.matching.engine.pending import list_requests, list_withdrawn
from canonical.contracts.matching.engine.same_trade import is_same_deal
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.single_funds import allocates_singly, list_waiting
from canonical.contracts.matching.engine.statement import (
    OWN_BLOCK,
    collect_accounts,
    list_funds,
    list_given_links,
)
from canonical.contracts.matching.engine.storage import (
    NEAR_MAX,
    Card,
    LinksByKind,
    Standing,
    account_key,
    encode_link,
    group_links,
    link_key,
)
from canonical.identifiers import LINKS_MAX, Link
from canonical.message import Cancellation, Confirmation, Message, Role
from canonical.problems import Rule


def link_known_references(book: Book, messages: list[AdmittedMessage]) -> list[AdmittedMessage]:
    """Add to an entry's statements the known names of the blocks that it replaces or cites."""
    author, linked = messages[0].source.author, list[AdmittedMessage]()
    withdrawn = dict.fromkeys(list_withdrawn(one.message for one in messages))
    kept = [link for reference in withdrawn for link in _iter_aliases(book, author, reference)]
    for one in messages:
        message, added = one.message, list[Link]()
        if isinstance(message, StatementMessage):
            added = [*kept, *_iter_cited_names(book, COUNTERPARTY[author], message)]
        if added:
            links = tuple(dict.fromkeys((*message.links, *added)))[:LINKS_MAX]
            message = message.model_copy(update={"links": links})
        linked.append(one._replace(message=message))
    return linked


def _iter_cited_names(book: Book, role: Role, message: StatementMessage) -> Iterator[Link]:
    """Yield the names in use of the counterparty's blocks that a message cites."""
    for link in (one for one in message.links if one.kind is OWN_BLOCK[role]):
        side = _find_side(book, role, link.value)
        if side is not None and link.value not in (names := side.names.get(link.kind, frozenset[str]())):
            yield from (
                Link(kind=link.kind, value=one) for one in (_list_cited(book, side) or sorted(names))[:1]
            )
        elif side is not None and role is Role.INVESTOR and book.has(Feature.SPLIT_ORDER):
            # Its allocations are one block, which the broker's other confirmations may cite by another name.
            yield from (Link(kind=link.kind, value=one) for one in _list_cited(book, side)[:1])
            yield from _iter_aliases(book, role, link.value)
        else:
            yield from _iter_aliases(book, role, link.value)


def _iter_aliases(book: Book, role: Role, reference: str) -> Iterator[Link]:
    """Yield the references by which the counterparty cites a message's block, but no other statement's."""
    if (side := _find_side(book, role, reference)) is not None:
        others = {one.reference for one in side.sources} - {reference}
        yield from (
            Link(kind=OWN_BLOCK[role], value=one) for one in _list_cited(book, side) if one not in others
        )


def _find_side(book: Book, role: Role, reference: str) -> TradeSide | None:
    sides = (book.find(one.half) for one in book.register.list_records(role, reference))
    return next((one for one in sides if one is not None and one.role is role), None)


def _list_cited(book: Book, side: TradeSide) -> list[str]:
    """List the references of a side's messages, in force or not, that link it to its counterpart."""
    kind, other = OWN_BLOCK[side.role], book.find(side.counterpart)
    if other is None or kind not in other.names:
        return []
    mentions = set(side.mentions)
    shared = other.names[kind].intersection(side.names.get(kind, ()))
    return sorted(one for one in shared if f"{side.role}/{one}" in mentions)


def find_confirmed_side(book: Book, messages: Sequence[Message]) -> TradeSide | None:
    """Find the broker's agreed side whose allocation a new confirmation cites, with the same deal.

    An amendment that is not in force counts too. In SWIFT MT, the broker's block name may cite it.
    """
    if not isinstance(new := messages[-1], Confirmation) or list_withdrawn(messages):
        return None
    for link in (one for one in new.links if one.kind in OWN_BLOCK.values()):
        side = _find_side(book, Role.INVESTOR, link.value)
        if side is None or not side.is_locked or not is_same_deal(side.terms, new.terms):
            continue
        if not _may_continue(book, side, link.value, collect_accounts(messages)):
            return book.find(side.counterpart)
    return None


def _may_continue(book: Book, side: TradeSide, name: str, accounts: set[str]) -> bool:
    """Return whether an investor has more funds open under an agreed block's name, or may yet send these."""
    kind = OWN_BLOCK[side.role]
    cards = book.look_up([link_key(book.relationship, encode_link(kind, name))])
    if any(one.role == side.role and one.standing != Standing.AGREED for one in cards):
        return True
    asked = collect_accounts(each for one in list_requests(book, side) for each in one.change.messages)
    is_single = side.superseded.is_summed if side.superseded else allocates_singly(side.headers)
    return is_single and name in side.names.get(kind, ()) and accounts.isdisjoint(side.accounts | asked)


def check_unconfirmed(book: Book, messages: Sequence[Message]) -> None:
    """Raise RejectedError if a new side would confirm an agreed allocation again, or an amendment of it."""
    if (side := find_confirmed_side(book, messages) or _find_amended_side(book, messages)) is None:
        return
    requests = list_requests(book, side)
    if any(_only_cancels(one.change.messages) for one in requests):
        return
    remedy = "send a correction as a replacement"
    if any(one.change.by is Role.INVESTOR for one in requests):
        remedy = "first answer its amendment"
    elif all(collect_accounts(messages).isdisjoint(one.accounts) for one in book.list_pair(side)):
        remedy = "resend this once its fund is allocated"
    text = f"the allocation of this block is agreed already: {remedy}"
    raise reject("reference", messages[-1].reference, Rule.NOT_ALLOWED, text)


def _only_cancels(messages: Sequence[Message]) -> bool:
    return any(isinstance(one, Cancellation) for one in messages) and not collect_accounts(messages)


def _find_amended_side(book: Book, messages: Sequence[Message]) -> TradeSide | None:
    """Find the investor's agreed side that has a new confirmation's fund only in an amendment."""
    if not isinstance(new := messages[-1], Confirmation) or list_withdrawn(messages):
        return None
    links, accounts = list_given_links(new), collect_accounts(messages)
    given, cards = group_links(links), book.look_up(book.build_keys(links, new.terms, None), NEAR_MAX)
    agreed = (one for one in cards if one.standing == Standing.AGREED and not contradict(given, one.names))
    for side in dict.fromkeys(book.find_by_role(book.get(one.half), Role.INVESTOR) for one in agreed):
        if side is None or contradict(given, side.names) or not is_same_deal(side.terms, new.terms):
            continue
        if _is_proposed(book, side, new, given) and not any(
            accounts <= one.accounts and not contradict(given, one.names)
            for one in _iter_open_blocks(book, side, cards)
        ):
            return side
    return None


def _is_proposed(book: Book, side: TradeSide, new: Confirmation, given: LinksByKind) -> bool:
    """Return whether an amendment that is not in force adds a confirmation's fund to an investor's side.

    An order may have further blocks. So unless the block is named, only an equal pending part counts.
    """
    changes = (one.change for one in list_requests(book, side) if one.change.by is side.role)
    asked = [fund for one in changes for message in one.messages for fund in list_funds(message)]
    shared = (kind for one in book.list_pair(side) for kind in list_shared_kinds(given, one.names))
    if any(kind in OWN_BLOCK.values() for kind in shared):
        proposed = {*(account_key(one.account) for one in asked), *(side.content.declined or ())}
    else:
        parts = {(account_key(one.account), one.quantity) for one in new.funds}
        proposed = {
            account for account, _ in parts & {(account_key(one.account), one.quantity) for one in asked}
        }
    return bool(proposed) and not (proposed - side.accounts).isdisjoint(collect_accounts([new]))


def _iter_open_blocks(book: Book, side: TradeSide, cards: Sequence[Card]) -> Iterator[TradeSide]:
    """Yield the open sides of an agreed side's author and deal: among some cards, or of single funds."""
    near = (book.get(one.half) for one in cards if one.role == side.role and one.standing != Standing.AGREED)
    yield from (one for one in near if is_same_deal(one.terms, side.terms))
    yield from list_waiting(book, side)
