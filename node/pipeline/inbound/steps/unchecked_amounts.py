"""Reject a system's acceptance of amounts that contradict what stands for its firm's own.

A system may affirm or accept without comparing, so its answer supplies only what is otherwise open. The
matching compares a firm's full amounts. Without those, two things stand for them: a net amount or commission
that the firm has stated alone, as an MT514, a preliminary allocation or a table may, and the commission of
the tariff that both firms have signed.

For example, both have signed 3 cents a share, the allocation charges 30, and the broker's system accepts it.
The trade stays open until a firm corrects it, or a user accepts it on the page.

A lone amount that only comes after the agreement is rejected instead, as an objection to the trade.
"""

import datetime
import sqlite3
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from decimal import Decimal
from typing import TypeAlias

from adapters.bounded_problem import build_problem
from adapters.messages import CodedText
from canonical.amounts import plain, total
from canonical.contracts.facade import Half
from canonical.journal.citations import is_live, iter_rivals
from canonical.journal.deal import replay_deal
from canonical.journal.entry import Entry, Line, Statement, read_entry
from canonical.journal.stances import Stance, StanceKind
from canonical.message import (
    Affirmation,
    AllocationResponse,
    BlockResponse,
    ChangeResponse,
    Confirmation,
    InvestorCalculation,
    Kind,
    Message,
    Role,
    whole_reference,
)
from canonical.problems import Problem, Rule
from canonical.release.signed_rules import TradeRules
from canonical.release.tariff_departures import compare_with_tariff
from canonical.rules import Rules
from canonical.submission import Submission
from canonical.trade import FundFigures
from node.consortium.network_state.market_rules import read_for_currency
from node.consortium.network_state.state import NetworkState
from node.core.store.journal_table import list_entries, name_deal
from node.pipeline.clients.client import Client
from node.pipeline.clients.control_values import ControlValues, load_control_values
from node.pipeline.clients.staff import StaffClient
from node.pipeline.history.by_reference import pair_key
from node.pipeline.history.drafts import list_drafts
from node.pipeline.history.message_state import list_echoes
from node.pipeline.history.references import resolve_sent
from node.pipeline.history.sides import (
    find_sides_by_reference,
    find_trade_id,
    list_messages_in_force,
    load_side,
    open_state,
)
from node.pipeline.inbound.steps.rewrite_types import Doubt
from node.pipeline.terms.lone_differences import LoneAmounts, LoneDifference, differs, iter_differences
from node.pipeline.terms.tariff_amounts import calculate_alone, find_signed_tariff

_Answer: TypeAlias = Affirmation | AllocationResponse | BlockResponse | ChangeResponse
_Amounts: TypeAlias = Confirmation | InvestorCalculation


def check_accepted_amounts(
    connection: sqlite3.Connection, state: NetworkState, client: Client, submission: Submission
) -> Problem | None:
    """Return the first such contradiction among a submission's answers, unless they are decisions."""
    if isinstance(client, StaffClient) or client.settings.affirmations != "automatic":
        return None
    author = Role.INVESTOR if submission.sender == submission.messages[0].broker.lei else Role.BROKER
    for answer in (one for one in submission.messages if isinstance(one, _Answer)):
        if answer.affirmed if isinstance(answer, Affirmation) else answer.agreed:
            for text in _iter_contradictions(connection, state, author, answer):
                return build_problem(field="answers", value=answer.answers, rule=Rule.NOT_ALLOWED, text=text)
    return None


def check_late_amounts(
    connection: sqlite3.Connection, state: NetworkState, submission: Submission, values: ControlValues
) -> Doubt | None:
    """Reject an allocation of an agreed fund if its lone amounts are new, and are not the agreed ones."""
    first = submission.messages[0]
    parties = first.broker.lei or "", first.investor.lei or ""
    for own in read_entry(0, submission).statements if values.nets or values.commissions else ():
        entries, day = list_entries(connection, name_deal(*parties, own.subject)), own.subject.trade_date
        confirmed = [
            one for one in iter_rivals(entries, Role.BROKER, own) if one.statement.subject == own.subject
        ]
        for line in _list_late_lines(connection, entries, submission, own, values) if confirmed else ():
            figures = line.fund, line.quantity, line.price
            same = [one for one in confirmed if (one.line.fund, one.line.quantity, one.line.price) == figures]
            # A confirmation that is still open is compared when it is affirmed.
            if not same or not all(one.trade and one.trade.is_agreed for one in same):
                continue
            names = [one.statement.references[0] for one in same]
            lone = _read_lone(values, line.fund, line.quantity)
            if found := _differ_from_all(connection, state, first, names, lone, day):
                figure, agreed, stated = found
                text = CodedText(f"agreed_other_{figure}", fund=line.fund, agreed=agreed, stated=stated)
                stance = Stance(StanceKind.REJECTS, names[0], line.fund)
                return Doubt(build_problem(field=figure, rule=Rule.NOT_ALLOWED, text=text), (stance,))
    return None


def _list_late_lines(
    connection: sqlite3.Connection,
    entries: Sequence[Entry],
    submission: Submission,
    own: Statement,
    values: ControlValues,
) -> list[Line]:
    """List an allocation's lines whose lone amounts nothing else would compare with an agreed trade."""
    allocated = replay_deal(entries).lines[Role.INVESTOR]
    ended = {one.reference for one in read_entry(0, submission).endings}
    replaced = {
        one.line for one in allocated if is_live(one) and ended.intersection(one.statement.references)
    }
    if replaced != set(own.lines):
        # A firm that has allocated a fund before now amends or rebooks it, or allocates a further slice.
        funds = {one.line.fund for one in allocated}
        return [one for one in own.lines if one.fund not in funds]

    # The matching sees no change in this correction. An amount that it only repeats may have been overruled.
    sent = (resolve_sent(connection, submission.sender, one) for one in sorted(ended))
    before = _load_values(
        connection, (raw for one in sent for raw in one.find_sources(submission.messages[0]))
    )
    return [
        line
        for line in own.lines
        if _read_lone(values, line.fund, line.quantity)
        not in (_read_lone(one, line.fund, line.quantity) for one in before)
    ]


def _differ_from_all(
    connection: sqlite3.Connection,
    state: NetworkState,
    allocation: Message,
    confirmations: Sequence[str],
    lone: LoneAmounts,
    day: datetime.date,
) -> LoneDifference | None:
    """Return how a fund's lone amounts differ from its first confirmation, unless they fit any."""
    parties = allocation.broker.lei or "", allocation.investor.lei or ""
    rules, has_tariff = state.rules_for(*parties, day), find_signed_tariff(state, parties, day) is not None
    found = list[LoneDifference | None]()
    for message in filter(
        None, (_find_amounts(connection, parties[0], one, allocation) for one in confirmations)
    ):
        signed = read_for_currency(rules, state.now, day, message.funds[0].net.currency)
        for fund in (one for one in message.funds if one.account.code == lone.fund):
            found.append(
                next(
                    iter_differences(
                        signed, message.terms.side, fund, lone.drop_filler(fund, has_tariff=has_tariff)
                    ),
                    None,
                )
            )
    return found[0] if found and all(found) else None


def _iter_contradictions(
    connection: sqlite3.Connection, state: NetworkState, author: Role, answer: _Answer
) -> Iterator[CodedText]:
    """Yield the reasons to reject an acceptance. author: of the message that it accepts."""
    reference = whole_reference(answer.answers)[0]
    parties = answer.broker.lei or "", answer.investor.lei or ""
    theirs = next(find_sides_by_reference(connection, pair_key(answer), author, reference), None)
    if theirs is None or state.agreed.missing(*parties) or not _decides_amounts(connection, theirs, answer):
        return
    own, day = load_side(connection, theirs.other), theirs.terms.trade_date
    rules, has_tariff = state.rules_for(*parties, day), find_signed_tariff(state, parties, day) is not None
    # Without that rule a broker's acceptance confirms no amounts.
    if author is Role.INVESTOR and not rules.agreeing.confirm_by_acceptance:
        return
    stated = _list_lone_amounts(connection, own) if own is not None and author is Role.BROKER else {}
    if not (stated or has_tariff):
        return

    if (found := _find_accepted(connection, parties[author is Role.INVESTOR], answer)) is None:
        return
    message, funds = found
    rules = read_for_currency(rules, state.now, day, message.funds[0].net.currency)
    priced, unstated = _list_priced_funds(connection, own) if has_tariff else set(), list[FundFigures]()
    for fund in funds:
        code = fund.account.code
        lone = stated.get(code, LoneAmounts(code)).drop_filler(fund, has_tariff=has_tariff)
        for figure, accepted, expected in iter_differences(rules, message.terms.side, fund, lone):
            yield CodedText(f"accepts_against_{figure}", fund=code, accepted=accepted, stated=expected)
        if lone == LoneAmounts(code) and code not in priced:
            unstated.append(fund)
    if has_tariff:
        yield from _compare_tariff(state, rules, message, unstated)


def _decides_amounts(connection: sqlite3.Connection, theirs: Half, answer: _Answer) -> bool:
    """Return whether an acceptance can make the amounts of the counterparty's side its firm's own."""
    if not theirs.agreed:
        return isinstance(answer, Affirmation | AllocationResponse)
    # An answer changes nothing once the trade is agreed, unless a change awaits it.
    return bool(theirs.waits or list_drafts(connection, find_trade_id(open_state(connection), theirs.id)))


def _find_accepted(
    connection: sqlite3.Connection, author: str, answer: _Answer
) -> tuple[_Amounts, Sequence[FundFigures]] | None:
    """Find the counterparty's message that an answer accepts, with the funds that it means."""
    reference, number = whole_reference(answer.answers)
    if (message := _find_amounts(connection, author, reference, answer)) is None:
        return None
    funds = message.funds[number - 1 : number] if number else message.funds
    if isinstance(answer, Affirmation) and answer.account is not None:
        funds = tuple(one for one in funds if one.account.code == answer.account.code)
    return message, funds


def _find_amounts(
    connection: sqlite3.Connection, author: str, reference: str, like: Message
) -> _Amounts | None:
    sent = resolve_sent(connection, author, reference).find_ordered(like)
    return next((one for one in sent if isinstance(one, _Amounts) and one.reference == reference), None)


def _load_values(connection: sqlite3.Connection, raws: Iterable[str]) -> list[ControlValues]:
    """Load what some allocations state beside their quantities."""
    return [
        load_control_values(echo) for raw in dict.fromkeys(raws) for echo in list_echoes(connection, raw)[:1]
    ]


def _read_lone(values: ControlValues, fund: str, allocated: Decimal) -> LoneAmounts:
    net = (values.quantities.get(fund, allocated), *values.nets[fund]) if fund in values.nets else None
    return LoneAmounts(fund, net, values.commissions.get(fund))


def _list_lone_amounts(connection: sqlite3.Connection, own: Half) -> dict[str, LoneAmounts]:
    """Return, by fund, the amounts that the firm's allocations state alone."""
    sources = (one.source for one in own.statements)
    stated = _load_values(connection, (one.raw for one in sources if one.kind is Kind.ALLOCATION_INSTRUCTION))
    by_fund = {code: values for values in stated for code in (*values.nets, *values.commissions)}
    allocated = defaultdict[str, list[Decimal]](list)
    for _, messages in list_messages_in_force(connection, own) if by_fund else ():
        for part in (part for one in messages for part in getattr(one, "allocations", ())):
            allocated[part.account.code].append(part.quantity)
    return {code: _read_lone(one, code, total(allocated[code])) for code, one in by_fund.items()}


def _list_priced_funds(connection: sqlite3.Connection, own: Half | None) -> set[str]:
    """List the funds whose amounts the firm has stated in full."""
    in_force = list_messages_in_force(connection, own) if own is not None else ()
    priced = (one for _, messages in in_force for one in messages if isinstance(one, _Amounts))
    return {fund.account.code for one in priced for fund in one.funds}


def _compare_tariff(
    state: NetworkState, rules: Rules, message: _Amounts, funds: Sequence[FundFigures]
) -> Iterator[CodedText]:
    terms, currency = message.terms, message.funds[0].net.currency
    tariffs = rules.commission.tariffs if rules.commission is not None else ()
    # The firm's own messages may choose another tariff than this one shows.
    if (terms.order_format is None and rules.names_order_format) or (
        terms.market is None and any(one.venue for one in tariffs)
    ):
        return
    # The tariff's amounts may be meant for another currency.
    if not TradeRules(rules, is_in_tokyo=state.now.time_zone == "Asia/Tokyo").covers(currency):
        return
    calculation = calculate_alone(state, message, message.block) if funds else None
    for one in compare_with_tariff(funds, calculation) if calculation is not None else ():
        charged, due = one.stated.commission.amount, one.due.commission.amount
        pair = (charged, due) if isinstance(message, Confirmation) else (due, charged)
        if differs(rules.compare.fund.commission, *pair, currency):
            values = {"charged": plain(charged), "due": plain(due)}
            yield CodedText("accepts_other_commission", fund=one.stated.account.code, **values)
