"""Find the references and the unknown codes of a message, without changing the store."""

import re
import sqlite3
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from typing import Any, Final, NamedTuple

from adapters.format import NativeMessage
from adapters.mapping.mapping import MEANT, MappingResult
from adapters.messages import code_of
from canonical.contracts.facade import relationship
from canonical.guest_ids import is_guest_id
from canonical.identifiers import FundAccount, LinkKind, Party
from canonical.message import Kind, Role, whole_reference
from canonical.problems import Problem, Rule
from node.core.store.part_table import list_held
from node.pipeline.clients.client import Client
from node.pipeline.clients.direct_replies import DirectReply
from node.pipeline.clients.fingerprints import CONTENT, fingerprint
from node.pipeline.clients.message_parser import MessageParser, ParsedSubmission, UnresolvedMessage
from node.pipeline.clients.native_fields import text_at
from node.pipeline.executions.reader import load_execution
from node.pipeline.history.references import resolve_sent
from node.pipeline.history.sides import find_sides_by_reference, load_side
from node.pipeline.history.waiting_messages import MessageOutline, UnknownCode, list_named
from node.pipeline.inbound.multipart import locate_numbered_part
from node.pipeline.inbound.part_assembly import PartAssembler
from node.pipeline.inbound.steps.counterparty import find_counterparty
from node.pipeline.inbound.steps.execution_reports import find_unknown_security
from node.pipeline.tables.changes.keyed_rows import list_unnumbered_keys
from node.pipeline.terms.code_lookup import try_validate

TradeItem = ParsedSubmission | DirectReply | UnresolvedMessage

_INCURABLE: Final = ("security_codes_differ", "security_code_ambiguous", "funds_ambiguous")
"""The causes that no addition to the reference data removes."""
_BY_SECURITY: Final = frozenset(
    ("settlement_date", "price", "gross", "net", "commission", "consumption_tax", "accrued", "bond")
)
"""The fields that cannot be derived or checked without a security's kind and market."""
_CITING: Final = ("replaces", "cancels", "answers", "about")
_FUND_LISTS: Final = ("allocations", "funds")
_RESPONSES: Final = frozenset((Kind.BLOCK_RESPONSE, Kind.ALLOCATION_RESPONSE, Kind.AFFIRMATION))
_STAND_IN: Final = "UNKNOWN0000000000041"
"""The LEI with which a message is inspected if it takes an unknown counterparty from a waiting message."""
_Document = dict[str, Any]


class Inspection(NamedTuple):
    """The findings about a message. is_sound: it has no problem besides the unknown `codes`.

    item: the message, parsed as far as possible. lacks_party: only an earlier message can name that.
    is_partial: it is a fragment, and more will follow.
    """

    item: TradeItem
    outline: MessageOutline
    codes: tuple[UnknownCode, ...]
    is_sound: bool
    mapped: MappingResult
    lacks_party: bool = False
    is_partial: bool = False


class MessageInspector:
    """Inspects messages for the gate. parser: gives the current parser. Writer thread only."""

    def __init__(self, parser: Callable[[], MessageParser], parts: PartAssembler) -> None:
        self._parser = parser
        self._parts = parts

    def may_lack_code(self, client: Client, item: object) -> bool:
        """Return False, cheaply, for most messages whose codes are all known."""
        if isinstance(item, DirectReply):
            return any(self._may_be_added(client, one) for one in item.answer.problems)
        if not isinstance(item, UnresolvedMessage):
            return False
        mapping = client.mapping(item.name)
        return not (mapping.looks_up or mapping.looks_up_own)

    def _may_be_added(self, client: Client, problem: Problem) -> bool:
        """Return whether a new fund, security or guest can remove a problem."""
        own, place = client.institution, _split(problem.path)
        if problem.rule is not Rule.UNKNOWN_PARTY:
            return is_unknown_code(problem)
        is_counterparty = place[-1] in Party.model_fields and own.role.value not in place
        return is_counterparty and self._is_sponsor(client)

    def _is_sponsor(self, client: Client) -> bool:
        """Return whether a client's firm may add guests."""
        return client.institution.lei in self._parser().directory.state.guests.enabled

    def inspect(
        self,
        connection: sqlite3.Connection,
        client: Client,
        item: TradeItem,
        earlier: MessageOutline | None = None,
    ) -> Inspection:
        """Inspect a message. earlier: a waiting one, whose counterparty applies if it names none."""
        if isinstance(item, ParsedSubmission):
            messages = item.submission.messages
            mapped = MappingResult(messages, (), messages[0].reference, None, tuple(m.kind for m in messages))
            unknown = find_unknown_security(connection, messages[0], item.echo)
            return self._describe(connection, client, item, mapped, (unknown,) if unknown else ())
        if isinstance(item, DirectReply):
            mapped = item.content or MappingResult((), (), "", None, ())
            return self._describe(connection, client, item, mapped, item.answer.problems)
        if client.is_part(item.name, item.decoded):
            return self._inspect_part(connection, client, item)
        return self._inspect_citing(connection, client, item, earlier)

    def _inspect_part(
        self, connection: sqlite3.Connection, client: Client, item: UnresolvedMessage
    ) -> Inspection:
        """Inspect a numbered part by itself, and the last fragment together with those before it."""
        rule, checked = client.mapping(item.name).parts, self._parts.read_alone(client, item)
        assert rule is not None
        group = (client.name, item.name, text_at(item.decoded, rule.key))
        mapped, problems, number = checked.mapped, checked.problems, None
        parts, total = list[NativeMessage](), 0
        if is_partial := bool(rule.last and text_at(item.decoded, rule.last) == "N"):
            problems = ()
        elif rule.last and (held := list_held(connection, group)):
            parts = [self._parts.decoded.open(connection, client, item.name, one).decoded for one in held]
            checked = self._parser().check(client, item.name, (*parts, item.decoded), item.source)
            mapped, problems = checked.mapped, checked.problems
        elif group[2] and not rule.last:
            place = locate_numbered_part(client.name, item.name, rule, item.decoded)
            number, total = (place.number, place.total) if place is not None else (None, 0)
            if problems:
                mapped, problems = self._parts.own_faults(connection, client, group, int(number != 0), item)
                problems += tuple(one for one in checked.problems if self._may_be_added(client, one))
        found = self._describe(connection, client, item, mapped, problems)
        flags = {"has_head": bool(rule.head_lacks), "is_fragment": bool(rule.last)}
        content = fingerprint(client.format, (*parts, item.decoded))
        position = {"group": group[2], "number": number, "total": total, "content": content, **flags}
        return found._replace(outline=found.outline.model_copy(update=position), is_partial=is_partial)

    def _inspect_citing(
        self,
        connection: sqlite3.Connection,
        client: Client,
        item: UnresolvedMessage,
        earlier: MessageOutline | None,
    ) -> Inspection:
        """Inspect a message that takes its counterparty from an earlier one, which may be waiting."""
        parser, mapping, own = self._parser(), client.mapping(item.name), client.institution
        partners = parser.partners(own) if mapping.looks_up or mapping.looks_up_own else ()
        known = find_counterparty(connection, own, mapping, item.decoded, partners)
        counterparty, stated = (earlier.counterparty, earlier.party) if earlier else ("", None)
        if earlier and stated and not counterparty:
            added = parser.directory.for_firm(own.lei, earlier.trade_date).institution(stated)
            counterparty = added.lei if added else _STAND_IN
        lei, decoded = known or (counterparty or None, _with_linked_message(connection, client, item))
        checked = parser.check(client, item.name, (decoded,), item.source, counterparty=lei)
        found = self._describe(connection, client, item, checked.mapped, checked.problems, inherited=stated)
        cited = [text_at(decoded, at) for at in (mapping.looks_up_own, mapping.party_of) if at]
        outline = found.outline.model_copy(update={"cited": (*found.outline.cited, *filter(None, cited))})
        built = next(parser.build_item(client, item.name, (decoded,), item.source, checked), None)
        return found._replace(
            item=built if lei not in (None, _STAND_IN) and isinstance(built, TradeItem) else item,
            outline=outline,
            lacks_party=not (outline.counterparty or outline.party),
        )

    def _describe(
        self,
        connection: sqlite3.Connection,
        client: Client,
        item: TradeItem,
        mapped: MappingResult,
        problems: Sequence[Problem],
        *,
        inherited: Party | None = None,
    ) -> Inspection:
        documents = [one.model_dump(exclude_none=True) for one in mapped.messages] or [mapped.document]
        own = client.institution
        party = try_validate(Party, documents[0].get("investor" if own.role is Role.BROKER else "broker"))
        if inherited and party and party.lei == _STAND_IN:
            party = inherited
        other = (
            self._parser().directory.for_firm(own.lei, mapped.trade_date).institution(party)
            if party
            else None
        )
        outline = _build_outline(mapped, documents, other.lei if other is not None else "")
        content = (
            fingerprint(client.format, [item.decoded])
            if isinstance(item, UnresolvedMessage)
            else item.echo.get(CONTENT, "")
        )
        order = next((one for one in outline.links if one.startswith(f"{LinkKind.BROKER_ORDER}=")), "")
        order = order if order and client.is_cumulative(item.name) else ""
        day = outline.trade_date
        if order and outline.is_cancellation and not isinstance(item, UnresolvedMessage):
            day = bust.stated_day if (bust := load_execution(item.echo)) else None  # it has no terms
        outline = outline.model_copy(update={"content": content, "order": order, "trade_date": day})
        if other is not None and (answers := documents[0].get("answers")):
            outline = _with_answered_trade(connection, client, outline, str(answers))
        investor = outline.counterparty if own.role is Role.BROKER else own.lei
        codes = tuple(dict.fromkeys(_list_codes(problems, documents, investor)))
        lacks_security = any(one.kind == "security" for one in codes)
        if party is not None and self._is_sponsor(client):
            accounts = list_accounts(documents) if other is None and own.role is Role.BROKER else ()
            outline = outline.model_copy(update={"party": party, "accounts": accounts})
            # A guest's admission may fall between parsing and this inspection: the next check finds it.
            is_early = is_guest_id(outline.counterparty) and any(
                one.rule is Rule.UNKNOWN_PARTY and self._may_be_added(client, one) for one in problems
            )
            if other is None or is_early:  # its funds are looked up once it is a guest
                codes = (_name_party(party), *(one for one in codes if one.kind != "fund" or one.investor))
                problems = [one for one in problems if not self._may_be_added(client, one)]
        is_sound = all(is_unknown_code(one) or (lacks_security and _needs_security(one)) for one in problems)
        if isinstance(item, DirectReply) and list_unnumbered_keys(item.echo):
            is_sound = False  # the rows cannot wait: they may form other blocks once the code is known
        return Inspection(item, outline, codes, is_sound and bool(mapped.reference and mapped.kinds), mapped)


def _with_linked_message(
    connection: sqlite3.Connection, client: Client, item: UnresolvedMessage
) -> NativeMessage:
    """Fill in the reference of the one waiting message that a cancellation names only by a link."""
    mapping, decoded = client.mapping(item.name), item.decoded
    if mapping.looks_up or not mapping.looks_up_links:
        return decoded
    links = [f"{kind}={text_at(decoded, at)}" for at, kind in mapping.looks_up_links.items()]
    linked = list_named(connection, client.institution.lei, links)
    names = {one.outline.group or one.outline.reference for one in linked}
    is_meant = len(names) == 1 and not text_at(decoded, mapping.looks_up_own)
    return replace(decoded, fields={**decoded.fields, MEANT: names.pop()}) if is_meant else decoded


def is_unknown_code(problem: Problem) -> bool:
    """Return whether adding a fund or a security can remove a problem."""
    if not problem.value or code_of(problem.text).get("code") in _INCURABLE:
        return False
    is_fund = problem.rule is Rule.UNKNOWN_ACCOUNT and _split(problem.path)[-1] == "code"
    return is_fund or problem.rule is Rule.UNKNOWN_INSTRUMENT


def _name_party(party: Party) -> UnknownCode:
    lei = None if is_guest_id(party.lei or "") and (party.bic or party.local) else party.lei  # not stated
    if party.local is not None and not (lei or party.bic):
        return UnknownCode(kind="counterparty", code=party.local.code, scheme=f"local:{party.local.issuer}")
    return UnknownCode(kind="counterparty", code=lei or party.bic or "", scheme="lei" if lei else "bic")


def _needs_security(problem: Problem) -> bool:
    is_derived = problem.rule in (Rule.REQUIRED, Rule.SUM, Rule.DECIMALS)
    return is_derived and not _BY_SECURITY.isdisjoint(_split(problem.path))


def _split(path: str) -> list[str]:
    return re.split(r"[./]", path)


def _build_outline(
    mapped: MappingResult, documents: Sequence[_Document], counterparty: str
) -> MessageOutline:
    first = documents[0]
    is_cancellation = mapped.kinds == (Kind.CANCELLATION,)
    target = None if "account" in first else first.get("cancels" if is_cancellation else "replaces")
    cited = [str(one[name]) for one in documents for name in _CITING if one.get(name)]
    days = (one["terms"]["trade_date"] for one in documents if mapped.messages and "terms" in one)
    return MessageOutline(
        reference=mapped.reference,
        kinds=mapped.kinds,
        counterparty=counterparty,
        trade_date=next(days, mapped.trade_date),
        target=str(target or ""),
        cited=tuple(dict.fromkeys(cited)),
        funds=tuple(sorted({str(one["reference"]) for one in _list_funds(documents) if "reference" in one})),
        links=_list_links(documents),
    )


def _list_funds(documents: Sequence[_Document]) -> list[_Document]:
    return [fund for one in documents for name in _FUND_LISTS for fund in one.get(name, ())]


def list_accounts(documents: Sequence[_Document]) -> tuple[FundAccount, ...]:
    """List the distinct funds that mapped messages state."""
    stated = (try_validate(FundAccount, one.get("account")) for one in _list_funds(documents))
    return tuple(dict.fromkeys(filter(None, stated)))


def _list_links(documents: Sequence[_Document]) -> tuple[str, ...]:
    links = (link for one in documents for link in one.get("links", ()) if link.get("value"))
    return tuple(sorted({f"{link.get('kind')}={link['value']}" for link in links}))


def _with_answered_trade(
    connection: sqlite3.Connection, client: Client, outline: MessageOutline, answers: str
) -> MessageOutline:
    """Add to a response the links of the answered message, and the sender's references in its trade.

    Once the sender has a side there, the references suffice: links would add other trades of the order.
    """
    own, other = client.institution, outline.counterparty
    is_broker = own.role is Role.BROKER
    between = relationship(own.lei, other) if is_broker else relationship(other, own.lei)
    cited, links = set[str](), set(outline.links)
    for name in {answers, whole_reference(answers)[0]}:
        for messages in resolve_sent(connection, other, name).iter_submissions():
            links.update(_list_links([one.model_dump(include={"links"}) for one in messages]))
        role = Role.INVESTOR if is_broker else Role.BROKER
        for theirs in find_sides_by_reference(connection, between, role, name):
            if (ours := load_side(connection, theirs.other)) is not None:
                cited.update(one.source.reference for one in ours.statements)
    if cited and _RESPONSES.issuperset(outline.kinds):
        links.clear()
    cited.update(outline.cited)
    return outline.model_copy(update={"cited": tuple(sorted(cited)), "links": tuple(sorted(links))})


def _list_codes(
    problems: Sequence[Problem], documents: Sequence[_Document], investor: str
) -> Iterator[UnknownCode]:
    accounts = (fund["account"] for fund in _list_funds(documents) if "account" in fund)
    schemes = {str(one.get("code")).strip(): str(one.get("scheme", "")) for one in accounts}
    for problem in filter(is_unknown_code, problems):
        code = problem.value.strip()
        if problem.rule is Rule.UNKNOWN_ACCOUNT:
            yield UnknownCode(kind="fund", code=code, investor=investor, scheme=schemes.get(code, ""))
        else:
            yield UnknownCode(kind="security", code=code)
