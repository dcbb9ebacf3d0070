"""Outline a rejected message: its values without the rejected ones, in the ledger's codes."""

import re
from collections.abc import Iterable, Sequence
from copy import deepcopy
from dataclasses import replace
from typing import Any, Final

from adapters.mapping.mapping import MappingResult
from canonical.identifiers import Instrument, LinkKind, Party
from canonical.message import Kind, Message, Role
from canonical.problems import Problem, Rule
from node.pipeline.clients.client import Client
from node.pipeline.clients.direct_replies import DirectReply
from node.pipeline.clients.stated_objections import STATED_MESSAGES
from node.pipeline.history.same_trade import is_unbalanced
from node.pipeline.history.trade_outline import (
    OUTLINES,
    TradeOutline,
    echo_outlines,
    keep_values,
    list_entries,
    load_outlines,
    outline_messages,
    read_outline,
)
from node.pipeline.tables.changes.keyed_rows import KEYED_ROWS, KeyedRows, list_unnumbered_keys
from node.pipeline.terms.code_lookup import MasterDataIndex, try_validate
from node.pipeline.terms.defaults import PLACEHOLDER_PRICE
from node.pipeline.terms.security_lookup import read_facts, resolve_instrument

_FUND_LISTS: Final = ("allocations", "funds")
_DISPUTABLE: Final = ("settlement_date", "gross", "net")
_SINGLE_VALUES: Final = ("side", "trade_date", "quantity", "value", "code", "answers")
_Document = dict[str, Any]


def with_outlines(index: MasterDataIndex, client: Client, reply: DirectReply) -> DirectReply:
    """Return a rejection with its outlines in its echo, and any other reply as it is."""
    if not reply.answer.problems or OUTLINES in reply.echo:
        return reply
    outlines = outline_rejection(index, client, reply)
    # A message that has waited is rejected without being read. Reports parse it when they need it.
    if not outlines and reply.content and reply.content.kinds:
        return reply
    return replace(reply, echo=reply.echo | echo_outlines(outlines))


def outline_rejection(index: MasterDataIndex, client: Client, reply: DirectReply) -> Sequence[TradeOutline]:
    """Outline the trades of a rejected message; none if nothing of it could be read."""
    if (recorded := load_outlines(reply.echo)) is not None:
        return recorded
    mapped, problems, own = reply.content, reply.answer.problems, client.institution
    if mapped is None or not (documents := _list_documents(mapped)):
        return ()
    for document in documents:
        _remove_rejected(document, problems)
        _resolve_codes(index.for_firm(own.lei, mapped.trade_date), client, document)
    rejected = {step for problem in problems for step in _split(problem.path)}
    # A fund's amounts are checked together, so that problem names only the fund.
    if any(problem.rule is Rule.SUM for problem in problems) and "gross" not in rejected:
        rejected.add("net")
    outline = replace(
        read_outline(own.lei, documents),
        names=(mapped.reference,) if mapped.reference else (),
        kinds=tuple(dict.fromkeys(kind.value for kind in mapped.kinds)),
        disputed=tuple(name for name in _DISPUTABLE if name in rejected),
        rejected_values=keep_values(problem.value for problem in problems),
    )
    # The format has dropped a value before the mapping saw it, so the date may be a default in its place.
    if any(problem.rule is Rule.MALFORMED and not problem.path for problem in problems):
        outline = replace(outline, settlement_date=None)
    return _divide(client, reply.name, reply.echo, outline)


def outline_valid(
    client: Client, name: str, echo: dict[str, str], messages: Sequence[Message]
) -> Sequence[TradeOutline]:
    """Outline the trades of a valid message that is rejected all the same. name: of its mapping."""
    return _divide(client, name, echo, outline_messages(client.institution.lei, messages))


def list_stated_documents(index: MasterDataIndex, client: Client, mapped: MappingResult) -> list[_Document]:
    """Return all that a valid or rejected message states, with the ledger's codes."""
    documents = _list_documents(replace(mapped, messages=()) if mapped.document else mapped)
    for document in documents:
        _resolve_codes(index.for_firm(client.institution.lei, mapped.trade_date), client, document)
    return documents


def _list_documents(mapped: MappingResult) -> list[_Document]:
    """Return copies of the trees that a message was read into."""
    if mapped.messages:
        return [message.model_dump(mode="json", exclude_none=True) for message in mapped.messages]
    is_canonical = STATED_MESSAGES in mapped.document
    stated = list_entries(mapped.document, STATED_MESSAGES) if is_canonical else [mapped.document]
    return [deepcopy(document) for document in stated if document]


def _remove_rejected(document: _Document, problems: Iterable[Problem]) -> None:
    # A wrong sum does not tell which of its values is wrong. The comparison finds that out.
    for problem in (problem for problem in problems if problem.rule is not Rule.SUM):
        *steps, last = _split(problem.path)
        if "price" in (*steps, last):
            _remove_placeholder_prices(document)
        if last not in _SINGLE_VALUES:
            continue
        trees = [document]
        if steps[1:] and steps[0] in _FUND_LISTS and steps[1].isdecimal():  # both lists have the fund
            number, steps = int(steps[1]), steps[2:]
            trees = [line for name in _FUND_LISTS for line in list_entries(document, name)[number:][:1]]
        for step in steps:
            trees = [tree[step] for tree in trees if isinstance(tree.get(step), dict)]
        for tree in trees:
            tree.pop(last, None)


def _remove_placeholder_prices(document: _Document) -> None:
    for fund in list_entries(document, "funds"):
        if isinstance(price := fund.get("price"), dict) and price.get("value") == PLACEHOLDER_PRICE:
            del price["value"]


def _resolve_codes(index: MasterDataIndex, client: Client, document: _Document) -> None:
    """Replace the codes of parties, security and funds by the ledger's. Unknown ones become empty."""
    own = client.institution
    other_role = Role.INVESTOR if own.role is Role.BROKER else Role.BROKER
    party = try_validate(Party, document.get(other_role.value))
    other = index.institution(party) if party else None
    document[own.role.value] = {"lei": own.lei}
    document[other_role.value] = {"lei": other.lei if other and other.lei in index.partners(own.lei) else ""}
    if isinstance(terms := document.get("terms"), dict):
        stated = try_validate(Instrument, terms.get("instrument"))
        found = resolve_instrument(index.securities, stated, read_facts({})) if stated else None
        terms["instrument"] = {"isin": found.isin} if isinstance(found, Instrument) else {}
    lines = (document, *(line for name in _FUND_LISTS for line in list_entries(document, name)))
    for line in (line for line in lines if line.get("account")):
        code = index.find_fund_code(document["investor"]["lei"], line["account"], own.lei)
        line["account"] = {"code": code}


def _divide(client: Client, name: str, echo: dict[str, str], whole: TradeOutline) -> list[TradeOutline]:
    """Divide an outline into the units in which its client sends a trade again."""
    if KEYED_ROWS in echo and whole.funds:
        others = KeyedRows.model_validate_json(echo[KEYED_ROWS]).parts.values()
        blocks = (whole, *(outline_messages(client.institution.lei, messages) for messages in others))
        rows = [row for block in blocks for row in block.split()]
        if list_unnumbered_keys(echo):
            return [replace(row, names=(row.funds[0].key,)) for row in rows]
        return rows
    # A single confirmation may reach the ledger together with the block that it implies.
    if whole.kinds == (Kind.CONFIRMATION,) and len(whole.funds) == 1 and not is_unbalanced(whole):
        return whole.split()
    if client.format.unmapped or name not in client.settings.reads.values():
        return [whole]
    # Each report states the totals of its order so far, and takes the place of those before it.
    if client.is_cumulative(name):
        orders = (order for order in whole.orders if order.startswith(LinkKind.BROKER_ORDER))
        return [replace(whole, names=(*whole.names, *orders))]
    rule = client.mapping(name).parts
    is_fund_message = rule is not None and not rule.last and len(whole.funds) == 1
    return whole.split() if is_fund_message else [whole]


def _split(path: str) -> list[str]:
    return re.split(r"[./]", path)
