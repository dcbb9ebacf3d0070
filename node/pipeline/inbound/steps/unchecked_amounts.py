"""Reject a system's acceptance of amounts that contradict what stands for its firm's own.

A system may affirm or accept without comparing, so its answer supplies only what is otherwise open. The
matching compares a firm's full amounts. Without those, two things stand for them: a net amount or commission
that the firm has stated alone, as an MT514, a preliminary allocation or a table may, and the commission of
the tariff that both firms have signed.

For example, both have signed 3 cents a share, the allocation charges 30, and the broker's system accepts it.
The trade stays open until a firm corrects it, or a user accepts it on the page.

A lone net amount that only comes after the agreement is rejected instead, as an objection to the trade.
"""

import sqlite3
from collections.abc import Iterator, Sequence
from decimal import Decimal
from typing import TypeAlias

from adapters.bounded_problem import build_problem
from adapters.messages import CodedText
from canonical.amounts import plain, total
from canonical.contracts.facade import Half
from canonical.currencies import MINOR_UNITS
from canonical.journal.assignment import ROUNDING_UNITS
from canonical.journal.citations import iter_rivals
from canonical.journal.deal import replay_deal
from canonical.journal.entry import read_entry
from canonical.journal.stances import Stance, StanceKind
from canonical.message import (
    Affirmation,
    AllocationResponse,
    Confirmation,
    InvestorCalculation,
    Kind,
    Role,
    whole_reference,
)
from canonical.problems import Problem, Rule
from canonical.release.signed_rules import TradeRules, is_tolerated
from canonical.release.tariff_departures import compare_with_tariff
from canonical.rules import Rules
from canonical.rules.tolerance import Tolerance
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
from node.pipeline.terms.tariff_amounts import calculate_alone, find_signed_tariff

_Answer: TypeAlias = Affirmation | AllocationResponse
_Amounts: TypeAlias = Confirmation | InvestorCalculation


def check_accepted_amounts(
    connection: sqlite3.Connection, state: NetworkState, client: Client, submission: Submission
) -> Problem | None:
    """Return the first such contradiction among a submission's answers, unless they are decisions."""
    if isinstance(client, StaffClient) or client.settings.affirmations != "automatic":
        return None
    for answer in submission.messages:
        is_affirmed = isinstance(answer, Affirmation) and answer.affirmed
        if isinstance(answer, _Answer) and (is_affirmed or getattr(answer, "agreed", False)):
            for text in _iter_contradictions(connection, state, answer):
                return build_problem(field="answers", value=answer.answers, rule=Rule.NOT_ALLOWED, text=text)
    return None


def check_late_nets(
    connection: sqlite3.Connection, state: NetworkState, submission: Submission, values: ControlValues
) -> Doubt | None:
    """Reject a firm's first allocation of an agreed fund if its lone net amount is not the agreed one."""
    first = submission.messages[0]
    parties = first.broker.lei or "", first.investor.lei or ""
    for own in read_entry(0, submission).statements if values.nets else ():
        entries, day = list_entries(connection, name_deal(*parties, own.subject)), own.subject.trade_date
        # A firm that has allocated the fund before now rebooks it, or allocates a further slice.
        allocated = {one.line.fund for one in replay_deal(entries).lines[Role.INVESTOR]}
        confirmed = [
            one for one in iter_rivals(entries, Role.BROKER, own) if one.statement.subject == own.subject
        ]
        for line in (one for one in own.lines if one.fund in values.nets.keys() - allocated):
            figures = line.fund, line.quantity, line.price
            same = [one for one in confirmed if (one.line.fund, one.line.quantity, one.line.price) == figures]
            # A confirmation that is still open is compared when it is affirmed.
            if not same or not all(one.trade and one.trade.is_agreed for one in same):
                continue
            net, currency = values.nets[line.fund]
            rules = read_for_currency(state.rules_for(*parties, day), state.now, day, currency)
            agreed = [one.line.net or net for one in same]
            if all(_differs(rules.compare.fund.net, one, net, currency) for one in agreed):
                text = CodedText(
                    "agreed_other_net", fund=line.fund, agreed=plain(agreed[0]), stated=plain(net)
                )
                stance = Stance(StanceKind.REJECTS, same[0].statement.references[0], line.fund)
                return Doubt(build_problem(field="net", rule=Rule.NOT_ALLOWED, text=text), (stance,))
    return None


def _iter_contradictions(
    connection: sqlite3.Connection, state: NetworkState, answer: _Answer
) -> Iterator[CodedText]:
    author = Role.BROKER if isinstance(answer, Affirmation) else Role.INVESTOR
    reference = whole_reference(answer.answers)[0]
    parties = answer.broker.lei or "", answer.investor.lei or ""
    theirs = next(find_sides_by_reference(connection, pair_key(answer), author, reference), None)
    if theirs is None or state.agreed.missing(*parties):
        return
    # An answer changes nothing once the trade is agreed, unless a change awaits it.
    if theirs.agreed and not (
        theirs.waits or list_drafts(connection, find_trade_id(open_state(connection), theirs.id))
    ):
        return
    own, day = load_side(connection, theirs.other), theirs.terms.trade_date
    rules, tariff = state.rules_for(*parties, day), find_signed_tariff(state, parties, day)
    # Without that rule a broker's acceptance confirms no amounts.
    if author is Role.INVESTOR and not rules.agreeing.confirm_by_acceptance:
        return
    values = _load_values(connection, own) if own is not None and author is Role.BROKER else []
    nets = _list_lone_nets(connection, own, values) if own is not None else {}
    commissions = {code: stated for one in values for code, stated in one.commissions.items()}
    if not (nets or commissions) and tariff is None:
        return

    if (found := _find_accepted(connection, parties[author is Role.INVESTOR], answer)) is None:
        return
    message, funds = found
    rules = read_for_currency(rules, state.now, day, message.funds[0].net.currency)
    for fund in funds:
        yield from _compare_net(rules, fund, nets.get(fund.account.code))
        yield from _compare_commission(rules, fund, commissions.get(fund.account.code))
    if tariff is not None:
        stated = nets.keys() | commissions.keys() | _list_priced_funds(connection, own)
        unstated = [one for one in funds if one.account.code not in stated]
        yield from _compare_tariff(state, rules, message, unstated)


def _find_accepted(
    connection: sqlite3.Connection, author: str, answer: _Answer
) -> tuple[_Amounts, Sequence[FundFigures]] | None:
    """Find the counterparty's message that an answer accepts, with the funds that it means."""
    reference, number = whole_reference(answer.answers)
    sent = resolve_sent(connection, author, reference).find_ordered(answer)
    message = next((one for one in sent if isinstance(one, _Amounts) and one.reference == reference), None)
    if message is None:
        return None
    funds = message.funds[number - 1 : number] if number else message.funds
    if isinstance(answer, Affirmation) and answer.account is not None:
        funds = tuple(one for one in funds if one.account.code == answer.account.code)
    return message, funds


def _load_values(connection: sqlite3.Connection, own: Half) -> list[ControlValues]:
    """Load what the firm's allocations state beside their quantities."""
    sources = (one.source for one in own.statements)
    raws = dict.fromkeys(one.raw for one in sources if one.kind is Kind.ALLOCATION_INSTRUCTION)
    return [load_control_values(echo) for raw in raws for echo in list_echoes(connection, raw)[:1]]


def _list_lone_nets(
    connection: sqlite3.Connection, own: Half, stated: Sequence[ControlValues]
) -> dict[str, tuple[Decimal, Decimal, str]]:
    """Return quantity, net amount and currency of each fund whose net amount the firm has stated alone."""
    nets = {code: values for values in stated for code in values.nets}
    parts = [
        part
        for _, messages in (list_messages_in_force(connection, own) if nets else ())
        for one in messages
        for part in getattr(one, "allocations", ())
    ]
    allocated = {code: total(one.quantity for one in parts if one.account.code == code) for code in nets}
    return {code: (one.quantities.get(code, allocated[code]), *one.nets[code]) for code, one in nets.items()}


def _list_priced_funds(connection: sqlite3.Connection, own: Half | None) -> set[str]:
    """List the funds whose amounts the firm has stated in full."""
    in_force = list_messages_in_force(connection, own) if own is not None else ()
    priced = (one for _, messages in in_force for one in messages if isinstance(one, _Amounts))
    return {fund.account.code for one in priced for fund in one.funds}


def _compare_net(
    rules: Rules, fund: FundFigures, stated: tuple[Decimal, Decimal, str] | None
) -> Iterator[CodedText]:
    # Another quantity is a conflict by itself, or only one of the fund's parts.
    if stated is None or (stated[0], stated[2]) != (fund.quantity, fund.net.currency):
        return
    if _differs(rules.compare.fund.net, fund.net.amount, stated[1], stated[2]):
        values = {"confirmed": plain(fund.net.amount), "stated": plain(stated[1])}
        yield CodedText("accepts_other_net", fund=fund.account.code, **values)


def _compare_commission(
    rules: Rules, fund: FundFigures, stated: tuple[Decimal, Decimal] | None
) -> Iterator[CodedText]:
    if stated is None or stated[0] != fund.quantity:
        return
    # A firm may state its commission with the tax on it.
    charged, tolerance = fund.commission.amount, rules.compare.fund.commission
    readings = (charged, charged + fund.consumption_tax.amount)
    if all(_differs(tolerance, one, stated[1], fund.net.currency) for one in readings):
        values = {"charged": plain(charged), "stated": plain(stated[1])}
        yield CodedText("accepts_unstated_commission", fund=fund.account.code, **values)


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
        if _differs(rules.compare.fund.commission, *pair, currency):
            values = {"charged": plain(charged), "due": plain(due)}
            yield CodedText("accepts_other_commission", fund=one.stated.account.code, **values)


def _differs(tolerance: Tolerance, broker: Decimal, investor: Decimal, currency: str) -> bool:
    """Return whether two amounts differ by more than rounding and the signed tolerance."""
    rounding = Decimal(ROUNDING_UNITS).scaleb(-MINOR_UNITS.get(currency, 0))
    nearest = max(investor - rounding, min(broker, investor + rounding))
    return tolerance.compares and not is_tolerated(tolerance, broker, nearest)
