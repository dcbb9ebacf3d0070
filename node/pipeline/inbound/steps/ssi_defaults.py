"""Fill in the settlement details that a message omits from its sender's SSIs.

So each party sees on the trade date what the other will instruct. Details that a client states are kept,
but take the roles that they have in the SSI, if one SSI has them all.

That may be another SSI than the trade's keys select, if it is the only one for the fund, currency and
security that has them all. It must have the same place, or the message must state its place or local agent: a
custodian and an account alone do not move a trade to another market.
"""

import sqlite3
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import product
from typing import Any, TypeAlias

from canonical.amounts import total
from canonical.chain_comparison import flatten_side
from canonical.depositories import is_same_depository
from canonical.message import (
    Affirmation,
    AllocationInstruction,
    Confirmation,
    ExecutionNotice,
    InvestorCalculation,
    Message,
    Role,
)
from canonical.problems import Problem, Rule
from canonical.settlement.annotations import (
    VALUE_CHARACTERS_MAX,
    Annotation,
    AnnotationKind,
    Answering,
    annotate,
    list_parts,
    read_annotations,
    with_settlements,
)
from canonical.settlement.approved_details import describe_part, find_stated_ssi, list_stated_values
from canonical.settlement.standing_details import StandingDetail, Traded, TwoFitError
from canonical.submission import Submission
from canonical.trade import Allocation, FundFigures, Settlement, SettlementSide, Terms
from node.consortium.securities.directory import SecurityDirectory
from node.consortium.securities.trade_market import list_trade_countries
from node.pipeline.history.by_reference import find_pending_submissions, pair_key
from node.pipeline.history.references import resolve_answered
from node.pipeline.history.sides import find_linked_sides
from node.pipeline.inbound.steps.stated_places import with_own_places
from node.pipeline.settlement.details.provisional_ssis import build_mark
from node.pipeline.settlement.details.ssi_enrichment import is_part_of_chain, with_accounts
from node.pipeline.ssis.ssi import find_ssis, has_fund_ssis
from node.pipeline.ssis.ssi_market import choose_by_terms, choose_for_market, find_rival_ssi

_Choose = Callable[[Terms, Traded], StandingDetail | None]
_ACCOUNTS = ("account", "account_name", "cash_agent", "cash_account")
_OF_PARTIES = (AnnotationKind.DETAIL, AnnotationKind.CHAIN)
_Part: TypeAlias = Allocation | FundFigures
_WithFunds: TypeAlias = AllocationInstruction | Confirmation | InvestorCalculation


def apply_ssis(
    connection: sqlite3.Connection, submission: Submission, role: Role, securities: SecurityDirectory
) -> Submission | Problem:
    """Add the sender's SSIs to each fund; return a problem if two fit equally well. role: the sender's."""

    def choose(terms: Terms, traded: Traded) -> StandingDetail | None:
        book = find_ssis(connection, submission.sender, traded.account)
        return choose_for_market(book, securities, terms, traded)

    find_book = partial(find_ssis, connection, submission.sender)
    try:
        messages = tuple(
            _with_ssis_of_answer(connection, _with_details(connection, one, role, securities, choose), role)
            for one in (with_own_places(stated, role, find_book) for stated in submission.messages)
        )
    except TwoFitError as error:
        remedy = "correct one of them, or state the settlement details in the message"
        text = f"two SSIs fit this fund equally well ({error}): {remedy}"
        return Problem(field="settlement", rule=Rule.DUPLICATE, text=text[:512], path="settlement")
    if messages == submission.messages:
        return submission
    return submission.model_copy(update={"messages": messages})


def add_ssi_to_notice(
    connection: sqlite3.Connection,
    submission: Submission,
    notice: ExecutionNotice,
    securities: SecurityDirectory,
) -> Submission:
    """Annotate a notice with the broker's SSI, for a trade that may be agreed without its confirmation.

    A notice names no fund, so a broker with SSIs for single funds has to confirm.
    """
    if notice.settlement is not None and notice.settlement.broker is not None:
        return submission
    terms, book = notice.terms, find_ssis(connection, submission.sender, "")
    traded = Traded("", notice.block.price.currency, terms.instrument.isin, None, terms.settlement_date)
    try:
        found = choose_for_market(book, securities, terms, traded)
    except TwoFitError:  # the instructions are held for the missing agent
        return submission
    if found is None or found.own is None or has_fund_ssis(connection, submission.sender):
        return submission
    if found.own.chain is not None:
        details = replace(notice.settlement or Settlement(), place=found.place, broker=found.own)
        return submission.model_copy(update={"messages": (replace(notice, settlement=details),)})
    fields = {"place": found.place, **found.own.model_dump()}
    ssi = (
        Annotation(AnnotationKind.SSI, name, value[:VALUE_CHARACTERS_MAX])
        for name, value in fields.items()
        if value
    )
    others = (one for one in read_annotations(notice) if one.kind is not AnnotationKind.SSI)
    return submission.model_copy(update={"messages": (annotate(notice, (*others, *ssi)),)})


def _with_ssis_of_answer(connection: sqlite3.Connection, message: Message, role: Role) -> Message:
    """Annotate an affirmation or a consent with its sender's SSIs, which the other side's instructions need.

    Each value names its funds. If that does not fit into the remarks, an answer for a whole block states the
    usual values without funds. If the funds' own accounts still do not fit, only the agents are stated.
    """
    if not isinstance(message, Answering):
        return message
    own = (message.broker if role is Role.BROKER else message.investor).lei or ""
    is_affirmation = isinstance(message, Affirmation)
    accepts, account = (
        (message.affirmed, message.account) if isinstance(message, Affirmation) else (message.agreed, None)
    )
    cited = (
        resolve_answered(connection, own, message, message.answers).find_ordered(message) if accepts else ()
    )
    details, is_whole = dict[str, dict[str, str]](), False
    for answered in (one for one in cited if is_affirmation or getattr(one, "replaces", None)):
        parts = [one for one in list_parts(answered) if account in (None, one.account)]
        block = getattr(answered, "block", None)
        is_whole |= block is not None and total(one.quantity for one in parts) == block.quantity
        for part in parts:
            details[part.account.code] = _describe_own_ssi(connection, own, answered, part)
    others = [one for one in read_annotations(message) if one.kind is not AnnotationKind.SSI]
    for left_out, is_short in product(((), _ACCOUNTS), (False, True) if is_whole else (False,)):
        found = annotate(message, (*others, *_list_annotations(details, left_out, role, is_short=is_short)))
        if all(one.kind is not AnnotationKind.OVERFLOW for one in read_annotations(found)):
            return found
    return annotate(message, others)


def _describe_own_ssi(connection: sqlite3.Connection, lei: str, answered: Any, part: _Part) -> dict[str, str]:
    """Name the details and the place of the SSI that a firm's own instruction takes for an answered fund."""
    traded, book = describe_part(answered, part), find_ssis(connection, lei, part.account.code)
    ssi = choose_by_terms(book, answered.terms, traded._replace(place=None), traded.place)
    if ssi is None or ssi.own is None:
        return {}
    return flatten_side(ssi.own) | ({"place": ssi.place} if ssi.place else {})


def _list_annotations(
    details: Mapping[str, Mapping[str, str]], left_out: Sequence[str], role: Role, *, is_short: bool
) -> Iterator[Annotation]:
    """Yield each value once, with its funds. is_short: none for the usual value of a common detail."""
    funds_of = defaultdict[str, dict[str, list[str]]](dict)
    for code, named in details.items():
        for name in (one for one in named if one not in left_out):
            funds_of[name].setdefault(named[name][:VALUE_CHARACTERS_MAX], []).append(code)
    for name, values in funds_of.items():
        is_of_all = is_short and sum(map(len, values.values())) == len(details)
        usual = max(values.items(), key=lambda one: len(one[1]))[0] if is_of_all else None
        for value, codes in values.items():
            yield Annotation(AnnotationKind.SSI, name, value, role, () if value == usual else tuple(codes))


def _with_details(
    connection: sqlite3.Connection,
    message: Message,
    role: Role,
    securities: SecurityDirectory,
    choose: _Choose,
) -> Message:
    """Add the sender's SSIs to its own message. They are provisional while its market is in doubt."""
    if (
        message.author is not role
        or not isinstance(message, _WithFunds)
        or not (parts := list_parts(message))
    ):
        return message
    terms, currency = message.terms, describe_part(message, parts[0]).currency
    countries = list_trade_countries(securities, terms, currency)
    if len(countries) > 1:
        others = (
            list_trade_countries(securities, one, currency) for one in _list_linked(connection, message)
        )
        if len(known := {one[0] for one in others if len(one) == 1 and one[0] in countries}) == 1:
            terms, countries = replace(terms, market_country=known.pop()), ()
    filled = [
        one
        if _fits_two_ssis(connection, securities, message, one, role)
        else _with_stated_ssi(connection, message, one, terms, choose)
        or _filled(one, describe_part(message, one), terms, role, choose)
        for one in parts
    ]
    marks = [
        build_mark(country, old.account.code, own)
        for country in (countries if len(countries) > 1 else ())
        for old, new in zip(parts, filled, strict=True)
        if not ((own := getattr(old.settlement, role.value, None)) and own.chain)  # that names its market
        if new != old and _differs_in(country, terms, describe_part(message, old), choose)
    ]
    found = with_settlements(message, [one.settlement for one in filled])
    if not marks:
        return found
    found = annotate(found, (*read_annotations(found), *marks))
    # Without its marks, a guess would pass for a statement.
    return message if any(one.kind is AnnotationKind.OVERFLOW for one in read_annotations(found)) else found


def _fits_two_ssis(
    connection: sqlite3.Connection,
    securities: SecurityDirectory,
    message: _WithFunds,
    part: _Part,
    role: Role,
) -> bool:
    """Return whether a fund's place leaves its SSI open. It stays as stated, for `unapproved_details`."""
    if part.settlement is None or not part.settlement.place:
        return False
    book = find_ssis(connection, getattr(message, role.value).lei, part.account.code)
    own = getattr(part.settlement, role.value)
    return find_rival_ssi(book, securities, message.terms, describe_part(message, part), own) is not None


def _list_linked(connection: sqlite3.Connection, message: _WithFunds) -> list[Terms]:
    """List the terms in both parties' messages, sent or queued, of the same order, security and day."""
    found, own = list[Terms | None](), message.terms
    for link in message.links:
        for side in find_linked_sides(connection, pair_key(message), link.kind, link.value):
            found += (one.terms for one in side.statements)
        for party in (message.broker, message.investor):
            for queued in find_pending_submissions(connection, link.value, party.lei or "", message):
                found += (getattr(one, "terms", None) for one in queued if link in one.links)
    key = own.instrument.isin, own.trade_date
    return [one for one in found if one is not None and (one.instrument.isin, one.trade_date) == key]


def _differs_in(country: str, terms: Terms, traded: Traded, choose: _Choose) -> bool:
    """Return whether a fund would take another SSI if its trade's market were in this country."""
    try:
        return choose(replace(terms, market_country=country), traded) != choose(terms, traded)
    except TwoFitError:
        return True


def _with_stated_ssi(
    connection: sqlite3.Connection, message: _WithFunds, part: _Part, terms: Terms, choose: _Choose
) -> _Part | None:
    """Give a fund the one SSI that has all the details that its sender states about itself; else None."""
    role, stated = message.author, part.settlement
    own: SettlementSide | None = getattr(stated, role.value, None) if role else None
    if role is None or stated is None or own is None:
        return None
    unread = [one for one in read_annotations(message, part.account) if one.side is role]
    # Before matching/6 an annotation replaces the agent, and would replace the SSI's too.
    if any(one.kind is AnnotationKind.CUSTODIAN for one in unread):
        return None
    values = [*list_stated_values(own), *(one.value for one in unread if one.kind in _OF_PARTIES)]

    traded, firm = describe_part(message, part), message.broker if role is Role.BROKER else message.investor
    try:
        usual = tuple(filter(None, [choose(terms, traded)]))
    except TwoFitError as error:
        usual = error.both
    ssi = find_stated_ssi(find_ssis(connection, firm.lei or "", traded.account), usual, traded, values)
    if ssi is None or ssi.own is None:
        return None
    side = replace(ssi.own, account_name=own.account_name or ssi.own.account_name)
    details = {"place": stated.place or ssi.place, role.value: side}
    return part.model_copy(update={"settlement": stated.model_copy(update=details)})


def _filled(part: _Part, traded: Traded, terms: Terms, role: Role, choose: _Choose) -> _Part:
    """Add the sender's SSI to a fund. One that names the sender's agent gets only the rest of its chain."""
    stated = part.settlement or Settlement()
    own = getattr(stated, role.value)
    has_agent = own is not None and bool(own.agent or own.participant)
    try:
        found = choose(terms, traded)
    except TwoFitError:
        if has_agent:
            return part
        raise
    place = stated.place or (found.place if found else None)
    if has_agent and not (
        own and found and found.own and found.own.chain and is_part_of_chain(own, found.own, place)
    ):
        return part
    if found is None or (stated.place and found.place and not is_same_depository(stated.place, found.place)):
        return part
    completed = found.own
    if own is not None:
        completed = with_accounts(own, found.own, place)
        if found.own is None or (
            completed.agent is None and not (completed.chain and completed.participant)
        ):  # another account than the SSI's
            return part
        completed = completed.model_copy(update={"participant": found.own.participant})
    details = {"place": place, role.value: completed}
    return part.model_copy(update={"settlement": stated.model_copy(update=details)})
