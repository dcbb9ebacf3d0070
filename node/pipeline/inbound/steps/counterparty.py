"""Find the counterparty of a message that names none, from the message that it refers to.

An affirmation should cite the broker's message, and a cancellation the client's own. Citing the order, the
block or the client's own message also works if that identifies exactly one message.
"""

import sqlite3
from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import NamedTuple

from adapters.format import NativeMessage
from adapters.mapping.base.paths import parse_path, replace_text
from adapters.mapping.file import MappingFile
from adapters.mapping.mapping import MEANT
from canonical.contracts.facade import Half, relationship
from canonical.identifiers import SHORT_CHARACTERS
from canonical.message import Affirmation, Cancellation, Confirmation, Kind, Message, Role, whole_reference
from canonical.problems import Problem, Rule, shortened
from canonical.submission import Submission
from node.consortium.network.network_file import Institution
from node.core.store import decrypted_table
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.clients.client import Client
from node.pipeline.clients.message_parser import Item, MessageParser, UnresolvedMessage
from node.pipeline.clients.native_fields import text_at
from node.pipeline.history.by_reference import find_pending_messages
from node.pipeline.history.references import resolve_sent
from node.pipeline.history.short_references import resolve_alias
from node.pipeline.history.sides import find_linked_sides, find_sides_by_reference, load_side
from node.pipeline.inbound.steps.own_fund import resolve_affirmed_fund, with_own_fund

_SENT_TO = "sender FROM reference WHERE counterparty = ? AND"
_SENT_BY = "counterparty FROM reference WHERE sender = ? AND"
_REFERENCE_CHARACTERS_MAX = 64
_ANSWERED = (Kind.CONFIRMATION, Kind.ALLOCATION_INSTRUCTION)
_OTHER = {Role.BROKER: "investor", Role.INVESTOR: "broker"}


class FoundCounterparty(NamedTuple):
    """A counterparty's LEI, and the decoded message with its cited reference expanded in full.

    If it cites a counterparty message and names a fund by the sender's own reference, the account is added.
    """

    lei: str
    decoded: NativeMessage


def find_counterparty(
    connection: sqlite3.Connection,
    own: Institution,
    mapping: MappingFile,
    decoded: NativeMessage,
    partners: Iterable[str] = (),
    *,
    cited: str = "",
) -> FoundCounterparty | None:
    """Find the counterparty from the message that `decoded` cites; None if unknown or ambiguous.

    Messages sent to the institution are searched first, then its own. partners: the LEIs of its
    counterparties, for messages that cite only a trade. cited: the counterparty that the register has chosen.
    """
    meant = _counterparty_by_trade(connection, own, partners, mapping, decoded) if partners else None
    if meant is not None:
        lei, whole = meant
        ours = text_at(decoded, mapping.looks_up_own) if mapping.looks_up else ""
        return FoundCounterparty(
            lei, with_own_fund(connection, own, lei, (text_at(whole, MEANT), ours), whole)
        )
    for at, is_own in ((mapping.looks_up, False), (mapping.looks_up_own or mapping.party_of, True)):
        reference = text_at(decoded, at) if at else ""
        found = list_meant_messages(connection, own, reference, is_own=is_own) if reference else set()
        found = {one for one in found if one[1] == cited} or found
        if len(found) == 1:
            ((full, lei),) = found
            # A copy's generated reference can be too long for a message; `expand_aliases` resolves it later.
            fields = (
                decoded.fields
                if full == reference or len(full) > _REFERENCE_CHARACTERS_MAX
                else replace_text(decoded.fields, parse_path(at), reference, full)
            )
            whole = replace(decoded, fields=fields)
            if at == mapping.looks_up and mapping.looks_up_own:
                ours = text_at(decoded, mapping.looks_up_own)
                whole = with_own_fund(connection, own, lei, (full, ours), whole)
            return FoundCounterparty(lei, whole)
        if found:
            return None
    return None


def read_change(
    connection: sqlite3.Connection, parser: MessageParser, client: Client, item: UnresolvedMessage, cited: str
) -> list[Item]:
    """Read a message that may leave its counterparty to the own message that it cites."""
    mapping, parts = client.mapping(item.name), (item.decoded,)
    found = find_counterparty(connection, client.institution, mapping, item.decoded, cited=cited)
    checked = parser.check(client, item.name, parts, item.source, counterparty=found.lei if found else None)
    if found is None:
        problems = blame_unknown_reference(mapping, item.decoded, client.institution, checked.problems)
        checked = replace(checked, problems=problems)
    return [*parser.build_item(client, item.name, parts, item.source, checked)]


def _counterparty_by_trade(
    connection: sqlite3.Connection,
    own: Institution,
    partners: Iterable[str],
    mapping: MappingFile,
    decoded: NativeMessage,
) -> tuple[str, NativeMessage] | None:
    """Find the counterparty's LEI and fill in the message's missing reference; None if unclear.

    partners: the LEIs of the institution's counterparties.
    """
    wanted = mapping.looks_up or mapping.looks_up_own
    if text_at(decoded, wanted):
        return None
    found: dict[str, tuple[str, Half]] = {}
    for partner in partners:
        sides = (own.lei, partner) if own.role is Role.BROKER else (partner, own.lei)
        between = relationship(*sides)
        for half in _sides_named(connection, own, between, mapping, decoded):
            pair = (half, load_side(connection, half.other))
            is_ours = not mapping.looks_up
            found |= {h.id: (partner, h) for h in pair if h is not None and (h.role is own.role) is is_ours}
    if len(found) != 1:
        return None
    ((partner, half),) = found.values()
    references = dict.fromkeys(
        s.source.reference for s in half.statements if not mapping.looks_up or s.source.kind in _ANSWERED
    )
    if len(references) != 1:
        return None
    return partner, replace(decoded, fields={**decoded.fields, MEANT: next(iter(references))})


def _sides_named(
    connection: sqlite3.Connection,
    own: Institution,
    between: str,
    mapping: MappingFile,
    decoded: NativeMessage,
) -> Iterator[Half]:
    """Yield the trade sides that a message names: by the sender's own reference, else by links."""
    ours = text_at(decoded, mapping.looks_up_own) if mapping.looks_up_own else ""
    if ours:
        for messages in resolve_sent(connection, own.lei, ours).iter_ordered():
            for message in messages:
                yield from find_sides_by_reference(connection, between, own.role, message.reference)
        return
    for at, kind in mapping.looks_up_links.items():
        if value := text_at(decoded, at):
            yield from find_linked_sides(connection, between, kind, value)


def list_meant_messages(
    connection: sqlite3.Connection, own: Institution, reference: str, *, is_own: bool
) -> set[tuple[str, str]]:
    """Resolve a full, truncated or aliased reference to (full reference, counterparty LEI) pairs.

    is_own: of a message that `own` has sent, even if it is pending: a file may cancel its own rows.
    """
    rows, found = _SENT_BY if is_own else _SENT_TO, set[tuple[str, str]]()
    statement = declare(f"SELECT DISTINCT {rows} reference = ?", "reference", party=1, reference=2)
    for name in dict.fromkeys((reference, whole_reference(reference)[0])):
        if not found:
            queued = find_pending_messages(connection, name, own.lei) if is_own else ()
            found = {(reference, getattr(one, _OTHER[own.role]).lei or "") for one in queued}
            found |= {(reference, lei) for (lei,) in fetch_all(connection, statement, own.lei, name)}
    if len(reference) == SHORT_CHARACTERS:
        statement = declare(f"SELECT DISTINCT reference, {rows} short = ?", "reference", party=1, alias=2)
        found |= {(full, lei) for full, lei in fetch_all(connection, statement, own.lei, reference)}
    return found | set(resolve_alias(connection, reference, rows, own.lei))


def with_affirmed_accounts(connection: sqlite3.Connection, submission: Submission) -> Submission:
    """Return the submission with the account added to affirmations that cite a part by its number.

    The number would change if the counterparty later confirmed that account separately.
    """
    messages = tuple(_with_affirmed_account(connection, message) for message in submission.messages)
    return submission if messages == submission.messages else replace(submission, messages=messages)


def _with_affirmed_account(connection: sqlite3.Connection, message: Message) -> Message:
    if not isinstance(message, Affirmation):
        return message
    if message.account is not None:
        return resolve_affirmed_fund(connection, message)
    if (meant := _fund_called_by_broker(connection, message)) is not None:
        return meant
    whole, number = whole_reference(message.answers)
    if number is None or any(
        decrypted_table.confirmations_with(connection, message.answers, message.broker.lei)
    ):
        return message
    # The copy of a cancellation numbers the funds of the confirmation that it cancels.
    cited = resolve_sent(connection, message.broker.lei, whole).find_ordered(message)
    name = next((one.cancels for one in cited if isinstance(one, Cancellation)), whole)
    for submission in decrypted_table.confirmations_with(connection, name, message.broker.lei):
        for sent in submission.messages:
            accounts = [fund.account for fund in sent.funds] if isinstance(sent, Confirmation) else []
            if (
                sent.reference == name
                and number <= len(accounts)
                and accounts.count(accounts[number - 1]) == 1
            ):
                return message.model_copy(update={"answers": whole, "account": accounts[number - 1]})
    return message


def _fund_called_by_broker(connection: sqlite3.Connection, message: Affirmation) -> Affirmation | None:
    """Point an affirmation that names a fund's reference at its confirmation; else None."""
    for messages in resolve_sent(connection, message.broker.lei, message.answers).iter_ordered(message):
        if any(one.reference == message.answers for one in messages):
            return None
        for one in messages:
            funds = one.funds if isinstance(one, Confirmation) else ()
            accounts = [fund.account for fund in funds if fund.reference == message.answers]
            if len(accounts) == 1 and [fund.account for fund in funds].count(accounts[0]) == 1:
                return message.model_copy(update={"answers": one.reference, "account": accounts[0]})
    return None


def build_reference_problem(mapping: MappingFile, decoded: NativeMessage) -> Problem:
    """Build the problem for a message whose cited reference is missing, unknown or ambiguous."""
    places = [at for at in (mapping.looks_up, mapping.looks_up_own, mapping.party_of) if at]
    at = next((at for at in places if text_at(decoded, at)), places[0])
    whose = "was sent to you" if at == mapping.looks_up else "you have sent"
    if not text_at(decoded, at):
        return Problem(field=at, rule=Rule.REQUIRED, text=f"missing: name the message that {whose}")
    text = f"this reference does not identify exactly one message that {whose}: check it"
    return Problem(field=at, value=shortened(text_at(decoded, at)), rule=Rule.UNKNOWN_REFERENCE, text=text)


def blame_unknown_reference(
    mapping: MappingFile, decoded: NativeMessage, own: Institution, problems: Iterable[Problem]
) -> tuple[Problem, ...]:
    """Replace "counterparty missing" problems by one about the cited reference that was not found.

    A message that cites an earlier one may omit the counterparty, so the reference is what must be fixed.
    """
    other = _OTHER[own.role]
    cause = build_reference_problem(mapping, decoded)
    blamed = (cause if p.rule is Rule.REQUIRED and p.path.partition(".")[0] == other else p for p in problems)
    return tuple(dict.fromkeys(blamed))
