"""Link blocks that both parties name alike, as in SWIFT MT: the second sender means the first one's block.

An MT names a block by :20C::MAST, whoever assigned that name. A ledger link states whose name it is.
"""

import sqlite3
from collections.abc import Iterator

from canonical.contracts.facade import Half, account_key, link_in, links_of
from canonical.identifiers import LINKS_MAX, Link, LinkKind
from canonical.message import Cancellation, Kind, Message, Role, whole_reference
from canonical.submission import Submission
from node.pipeline.history.by_reference import pair_key
from node.pipeline.history.drafts import find_draft
from node.pipeline.history.pending_submissions import find_pending_by_name, list_fund_lines
from node.pipeline.history.sides import find_linked_sides, find_message_records, iter_fund_lines, load_side

_OF = {LinkKind.BROKER_BLOCK: Role.BROKER, LinkKind.INVESTOR_BLOCK: Role.INVESTOR}
_OTHER = {LinkKind.BROKER_BLOCK: LinkKind.INVESTOR_BLOCK, LinkKind.INVESTOR_BLOCK: LinkKind.BROKER_BLOCK}


def with_block_names(connection: sqlite3.Connection, submission: Submission) -> Submission:
    """Return the submission with links to the counterparty's blocks of the same name."""
    messages = tuple(_with_links_of_both(connection, message) for message in submission.messages)
    return submission.model_copy(update={"messages": messages})


def _with_links_of_both(connection: sqlite3.Connection, message: Message) -> Message:
    between = pair_key(message)
    links = {each: None for link in message.links for each in _blocks_meant(connection, between, link)}
    # Each fund's message adds a name to its block. The first few find it, and later steps need room too.
    added = [one for one in links if one not in message.links]
    for surplus in added[min(LINKS_MAX // 2, LINKS_MAX - len(links) + len(added)) :]:
        del links[surplus]
    # Some clients make a message replace its own reference.
    replaces = message.replaces if message.replaces != message.reference else None
    return message.model_copy(update={"links": tuple(links), "replaces": replaces})


def _blocks_meant(connection: sqlite3.Connection, between: str, link: Link) -> Iterator[Link]:
    """Yield a link, the counterparty's block of the same name, and the links paired with that."""
    if link.kind not in _OTHER:
        yield link
        return
    whole, part = whole_reference(link.value)
    if part is not None and not _is_block(connection, between, link.value):
        if _is_block(connection, between, whole):
            link = link.model_copy(update={"value": whole})
    theirs = Link(kind=_OTHER[link.kind], value=link.value)
    yield from _iter_amended_names(connection, between, theirs)
    yield link
    for half in find_sides_by_block(connection, between, theirs):
        yield theirs
        paired = load_side(connection, half.other)
        names = (link_in(text) for text in (links_of(paired) if paired is not None else ()))
        yield from (name for name in names if name.kind is link.kind)


def _iter_amended_names(connection: sqlite3.Connection, between: str, theirs: Link) -> Iterator[Link]:
    """Yield both parties' names of an agreed block, if a link names its pending amendment."""
    records = find_message_records(connection, between, _OF[theirs.kind], theirs.value)
    side = load_side(connection, next((one.half for one in records if one.asks and one.live), None))
    if side is not None and not _is_block(connection, between, theirs.value):
        for one in filter(None, (side, load_side(connection, side.other))):
            yield from [name for name in map(link_in, links_of(one)) if _OF.get(name.kind) is one.role][:1]
        yield theirs


def _is_block(connection: sqlite3.Connection, between: str, name: str) -> bool:
    """Return whether either side has used `name` as a block reference."""
    return any(find_sides_by_block(connection, between, Link(kind=kind, value=name)) for kind in _OTHER)


def find_sides_by_block(connection: sqlite3.Connection, between: str, link: Link) -> list[Half]:
    """Return the trade sides with this block link that belong to the party that assigned the name."""
    halves = find_linked_sides(connection, between, link.kind, link.value)
    return [half for half in halves if half.role is _OF[link.kind]]


def adds_missing_funds(connection: sqlite3.Connection, submission: Submission) -> bool:
    """Return whether a submission adds funds to an existing trade from which a fund was cancelled.

    The message may still be numbered as one of several parts, although the others arrived long ago.
    """
    first = submission.messages[0]
    between = pair_key(first)
    accounts = {account_key(part.account) for one in submission.messages for part in list_fund_lines(one)}
    own = LinkKind.BROKER_BLOCK if submission.sender == first.broker.lei else LinkKind.INVESTOR_BLOCK
    return bool(accounts) and any(
        _lacks_funds(connection, submission, half, accounts)
        for link in first.links
        if link.kind is own
        for half in find_sides_by_block(connection, between, link)
    )


def _lacks_funds(
    connection: sqlite3.Connection, submission: Submission, half: Half, accounts: set[str]
) -> bool:
    stated = _accounts_of_side(connection, half)
    if accounts.isdisjoint(stated) and _has_cancellation(connection, pair_key(submission.messages[0]), half):
        return True
    # A fund stays in its side until its cancellation takes effect.
    changes = _list_changes(connection, submission, half)
    cancellations = [one for one in changes if isinstance(one, Cancellation)]
    leaving = {account_key(one.account) for one in cancellations if one.account}
    ended = {one.cancels for one in cancellations}
    standing = (one for one in changes if one.reference not in ended)
    rebooked = {account_key(part.account) for one in standing for part in list_fund_lines(one)}
    # If all are cancelled, a new set follows, unless a fund of that set has already gone by itself.
    is_partial = leaving < stated or (bool(rebooked) and accounts.isdisjoint(rebooked))
    return bool(leaving) and is_partial and accounts.isdisjoint(stated - leaving)


def _list_changes(connection: sqlite3.Connection, submission: Submission, half: Half) -> list[Message]:
    """List a firm's messages about its side that are in the outbox, or await consent."""
    first = submission.messages[0]
    names = [one.source.reference for one in half.statements]
    names += (link.value for link in first.links if _OF.get(link.kind) is half.role)
    draft = find_draft(connection, half, half.role)
    requested = (one.messages for one in (draft.requests if draft else ()))
    return [
        one
        for messages in (*find_pending_by_name(connection, submission.sender, *names), *requested)
        for one in messages
        if pair_key(one) == pair_key(first)
    ]


def _accounts_of_side(connection: sqlite3.Connection, half: Half) -> set[str]:
    sources = (statement.source for statement in half.statements)
    return {line.account for source in sources for line in iter_fund_lines(connection, half, source)}


def _has_cancellation(connection: sqlite3.Connection, between: str, half: Half) -> bool:
    mentions = (place.partition("/") for place in half.mentions)
    names = (name for role, _, name in mentions if role == half.role)
    found = (
        record for name in names for record in find_message_records(connection, between, half.role, name)
    )
    return any(record.source.kind is Kind.CANCELLATION for record in found)
