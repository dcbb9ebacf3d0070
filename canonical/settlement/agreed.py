"""Adds both sides' settlement details, from their messages, to the funds of an agreed trade."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from decimal import Decimal
from typing import NotRequired, TypedDict, TypeVar

from canonical.agreed import record
from canonical.agreed.builder import group_agreed_parts
from canonical.amounts import Charge, Fees, Money, Price
from canonical.conditions import Conditions
from canonical.contracts.matching.v1.lines import account_key
from canonical.depositories import can_settle_between
from canonical.identifiers import FundAccount, LinkKind
from canonical.message import (
    AllocationInstruction,
    Confirmation,
    ExecutionNotice,
    Kind,
    Message,
    Role,
)
from canonical.result import Result, Source
from canonical.settlement.annotations import (
    COUNTERPARTY_PLACE,
    AnnotationKind,
    Answering,
    StatedAnnotation,
    find_annotations,
    list_in_force,
    list_own_details,
    list_parts,
    list_settlements,
    read_answered_place,
    read_answered_ssi,
    read_notice_ssi,
    with_custodians,
)
from canonical.settlement.conditions import derive_conditions, list_required, list_stated_conditions
from canonical.settlement.instruction import CounterpartyClaim
from canonical.settlement.participants import compare_sides, is_same_agent, list_additions
from canonical.submission import Submission
from canonical.trade import (
    Accrued,
    Allocation,
    FundFigures,
    Settlement,
    SettlementAmount,
    SettlementSide,
    Terms,
)

_UNSTATED = Settlement()


@dataclass(frozen=True, slots=True)
class AgreedFund:
    """One fund's agreed allocation. price: None if it has several. common: a reference both sides know.

    sides: each side's settlement details, from its own messages. place: the broker's, else the investor's.
    statements: the details that each side states, also about the other. last_known: each side's details as
    last stated by the other, even in a message corrected since. settlement_currency: where a side states
    another than the trade's. settlement_amount: None unless all of the fund's parts have one in it.
    terms: the trade's, completed from the fund's messages. annotations: further parties, and conditions.
    stated_in: the source of the latest message in which each side states its own details.
    conditions: those of each side's instruction. answered: the SSI that a side has only answered with.
    answered_places: the place of that SSI. labelled: the charges of each side that names other kinds.
    """

    account: FundAccount
    quantity: Decimal
    price: Price | None
    gross: Charge | None
    commission: Charge
    consumption_tax: Charge
    fees: Fees
    accrued: Accrued | None
    net: Money
    place: str | None
    sides: dict[Role, SettlementSide]
    common: str | None
    statements: dict[Role, Settlement] = field(default_factory=dict)
    last_known: dict[Role, SettlementSide | None] = field(default_factory=dict)
    settlement_currency: str | None = None
    settlement_amount: SettlementAmount | None = None
    terms: Terms | None = None
    annotations: tuple[StatedAnnotation, ...] = ()
    stated_in: dict[Role, str] = field(default_factory=dict)
    conditions: dict[Role, Conditions | None] = field(default_factory=dict)
    answered: dict[Role, SettlementSide] = field(default_factory=dict)
    answered_places: dict[Role, str] = field(default_factory=dict)
    labelled: dict[Role, record.LabelledCharges] = field(default_factory=dict)

    @property
    def paid(self) -> Money:
        """The net amount in the currency in which it is paid."""
        return self.settlement_amount.net if self.settlement_amount is not None else self.net

    def details_for(self, role: Role) -> "InstructedDetails":
        """Return the settlement details for one side's instruction, before its SSIs complete them.

        The place is still the one that the side states: `assign_places` decides which the instruction names.
        """
        other = next(one for one in Role if one is not role)
        ours, theirs = (self.statements.get(one, _UNSTATED) for one in (role, other))
        their_side, their_place = self.find_counterparty(role)
        return InstructedDetails(
            place=ours.place,
            own=self.sides.get(role),
            other=their_side,
            claim=CounterpartyClaim(place=their_place, side=getattr(theirs, role.value)),
            conditions=self.conditions.get(role),
        )

    def find_counterparty(self, role: Role) -> tuple[SettlementSide | None, str | None]:
        """Return the details and the place that the messages give for a side's counterparty."""
        other = Role.INVESTOR if role is Role.BROKER else Role.BROKER
        # The SSI in an answer supplies the counterparty's agent, which is a participant at that SSI's place.
        place = self.answered_places.get(other) or self.statements.get(other, _UNSTATED).place
        return self.sides.get(other) or self.last_known.get(other), place or self.find_expected_place(role)

    def find_expected_place(self, role: Role) -> str | None:
        """Return the place that a side has stated as its counterparty's."""
        stated = (
            one for author, one in self.annotations if author is role and one.kind is AnnotationKind.SSI
        )
        return _first(one.value for one in stated if one.field == COUNTERPARTY_PLACE)

    def is_instructed_by(self, role: Role) -> bool:
        """Return whether a side wants an instruction for this fund."""
        conditions = self.conditions.get(role)
        return conditions is None or not conditions.do_not_instruct


class InstructedDetails(TypedDict):
    """The fields of a SettlementInstruction that say where and how it settles."""

    place: str | None
    own: SettlementSide | None
    other: SettlementSide | None
    claim: CounterpartyClaim
    conditions: NotRequired[Conditions | None]


def add_settlement_details(
    funds: Iterable[record.AgreedFund],
    result: Result,
    submissions: Iterable[Submission],
    earlier: Iterable[Submission] = (),
) -> tuple[AgreedFund, ...]:
    """Return the recorded funds with their settlement details. submissions: those the result is based on.

    earlier: the trade's earlier submissions, in order: an affirmation does not repeat settlement details.
    """
    messages, past = _MessageIndex(submissions), _MessageIndex(earlier)
    of_block = (*past.find_sources(result.block.sources), *messages.find_sources(result.block.sources))
    notices = [message for _, message in of_block if isinstance(message, ExecutionNotice)]
    states = group_agreed_parts(result)
    has_conditions = _has_conditions((*past.messages, *messages.messages))

    found = []
    for fund in funds:
        key = account_key(fund.account)
        # A submission can hold messages of other trades too, so only those that the result names are current.
        sources = (source for state in states[key] for source in state.sources)
        current_by_raw, before_by_raw = messages.find_sources(sources, key), past.find_fund(key)
        current = [message for _, message in current_by_raw]
        before = [message for _, message in before_by_raw]
        detailed = _with_details(fund, current, before, notices, past)

        # A side that has only affirmed or consented states no details, but its counterparty's instruction
        # needs its agent and account.
        for role in Role:
            if role not in detailed.sides:
                detailed = _with_answered_ssi(detailed, (*before, *current), role)

        # Most trades have no conditions, and are spared the search for each fund.
        if has_conditions or fund.parts[0].conditions:
            in_force = list_in_force(before, (*notices, *current), fund.account)
            detailed = _with_conditions(detailed, fund, in_force)

        found.append(replace(detailed, stated_in=_find_detail_sources((*before_by_raw, *current_by_raw))))
    return tuple(found)


def _has_conditions(messages: Iterable[Message]) -> bool:
    """Return whether any message states a settlement condition, for its block or for any fund."""
    stated = (details for message in messages for details in list_settlements(message))
    return any(details is not None and details.conditions is not None for details in stated)


class _MessageIndex:
    """Messages by source and by fund. Each is found with its raw message's digest, and with one fund only.

    replaced: kind and reference of those that another replaces. common: the latest common reference.
    """

    def __init__(self, submissions: Iterable[Submission]) -> None:
        self._raws = list[str]()
        self.messages = list[Message]()
        for submission in submissions:
            for message in submission.messages:
                self._raws.append(submission.source)
                self.messages.append(message)
        self.replaced = _list_replaced(self.messages)
        self.common = _find_common(reversed(self.messages))

        # Each index holds positions in `messages`. Without them, a block would cost the square of its funds.
        self._notices = list[int]()
        self._answers = defaultdict[str, list[int]](list)  # by the fund's key, which is empty for all
        self._first_answers = dict[tuple[str, Kind, str, str, FundAccount | None], int]()
        self._by_source = defaultdict[tuple[str, Kind, str], list[int]](list)
        self._parts = defaultdict[str, dict[int, list[Allocation | FundFigures]]](dict)
        for number, message in enumerate(self.messages):
            self._by_source[self._raws[number], message.kind, message.reference].append(number)
            if isinstance(message, ExecutionNotice):
                self._notices.append(number)
            # An answer has no settlement details, but its remarks can carry its author's SSIs.
            if isinstance(message, Answering) and message.remarks:
                self._add_answer(number, message)
            for part in list_parts(message):
                self._parts[account_key(part.account)].setdefault(number, []).append(part)

    def _add_answer(self, number: int, answer: Answering) -> None:
        """Index an answer under its fund, or under the empty key if it names none."""
        account: FundAccount | None = getattr(answer, "account", None)
        self._answers[account_key(account) if account else ""].append(number)

        # A resent answer may carry a later SSI, but gives no result on which both sides would act. Only one
        # side would then use that SSI, so the first submission stands in for each resend.
        identity = (self._raws[number], answer.kind, answer.reference, answer.answers, account)
        first = self._first_answers.setdefault(identity, number)
        self.messages[number] = self.messages[first]

    def find_sources(self, sources: Iterable[Source], key: str = "") -> list[tuple[str, Message]]:
        """List the messages that some sources name, in order. key: the fund's `account_key`."""
        numbers = {number for one in sources for number in self._by_source[one.raw, one.kind, one.reference]}
        return [self._select(number, key) for number in sorted(numbers)]

    def find_fund(self, key: str) -> list[tuple[str, Message]]:
        """List the notices and the messages that state a fund or its SSI, in order."""
        numbers = (*self._notices, *self._parts[key], *self._answers[""], *self._answers[key])
        return [self._select(number, key) for number in sorted(numbers)]

    def _select(self, number: int, key: str) -> tuple[str, Message]:
        message, parts = self.messages[number], tuple(self._parts[key].get(number, ()))
        if len(parts) < len(list_parts(message)):
            name = "allocations" if isinstance(message, AllocationInstruction) else "funds"
            message = message.model_copy(update={name: parts})
        return self._raws[number], message


def _list_replaced(messages: Iterable[Message]) -> set[tuple[Kind, str | None]]:
    return {(one.kind, one.replaces) for one in messages if one.replaces not in (None, one.reference)}


def _find_common(messages: Iterable[Message]) -> str | None:
    return _first(link.value for one in messages for link in one.links if link.kind is LinkKind.COMMON)


def _with_answered_ssi(fund: AgreedFund, messages: Sequence[Message], role: Role) -> AgreedFund:
    """Record the SSI of a side that has only answered, and give it to the counterparty's instruction.

    role: that side. messages: those about the fund, the latest last.
    """
    answers = (one for one in reversed(messages) if isinstance(one, Answering) and one.author in (None, role))
    answer = next((one for one in answers if read_answered_ssi(one, fund.account, role)), None)
    if answer is None or (ssi := read_answered_ssi(answer, fund.account, role)) is None:
        return fund
    fund = replace(fund, answered=fund.answered | {role: ssi})
    if place := read_answered_place(answer, fund.account, role):
        fund = replace(fund, answered_places=fund.answered_places | {role: place})

    # The counterparty's own statement stays if it fits the SSI: an answer may have room only for the agent.
    claimed = fund.last_known.get(role)
    if claimed is not None and _fits_ssi(claimed, ssi):
        return fund
    # Otherwise the SSI prevails, or a plain affirmation would let the counterparty choose this side's banks.
    return replace(fund, last_known=fund.last_known | {role: ssi})


def _fits_ssi(claimed: SettlementSide, ssi: SettlementSide) -> bool:
    """Return whether details name an SSI's agent, differ from it in nothing, and add no party to it."""
    if not is_same_agent(ssi, claimed):
        return False
    return not any(compare_sides(ssi, claimed)) and not any(list_additions(ssi, claimed))


def _with_conditions(
    detailed: AgreedFund, fund: record.AgreedFund, in_force: Sequence[Message]
) -> AgreedFund:
    stated = list(list_stated_conditions(fund, in_force))
    return replace(
        detailed,
        conditions={role: derive_conditions(fund, stated, role) for role in Role},
        annotations=tuple(dict.fromkeys((*detailed.annotations, *list_required(fund, stated)))),
    )


def _find_detail_sources(messages: Sequence[tuple[str, Message]]) -> dict[Role, str]:
    """Find the latest source of each side's own details. A notice counts only if no other message has any."""
    of_notices = {one.author: raw for raw, one in messages if one.author and read_notice_ssi((one,))}
    return of_notices | {
        message.author: raw
        for raw, message in messages
        for part in list_parts(message)
        if message.author is not None and getattr(part.settlement, message.author.value, None)
    }


def _with_details(
    fund: record.AgreedFund,
    basis: Sequence[Message],
    before: Sequence[Message],
    notices: Sequence[Message],
    past: _MessageIndex,
) -> AgreedFund:
    """Combine a fund's agreed figures with the settlement details that the two sides state.

    basis: the messages that the result names for the fund. before: the earlier ones about it. notices: the
    block's execution notices. past: all earlier messages of the trade.
    """
    account, currency = fund.account, fund.settlement_currency
    history = [*before, *basis]
    current = [*_list_unreplaced(before, basis, past), *basis]
    statements = {role: _statement(history, current, role, account, currency) for role in Role}

    # Under rules that let a calculation or an acceptance confirm, the notice may be the broker's only
    # statement. The asset manager's instruction would otherwise lack the broker's agent.
    has_confirmation = any(isinstance(one, Confirmation) for one in basis)
    if statements[Role.BROKER] == _UNSTATED and not has_confirmation:
        statements[Role.BROKER] = _from_notice((*before, *notices), statements[Role.INVESTOR].place, currency)

    # A firm's own details come only from its own messages, so that the counterparty cannot choose the account
    # that is debited.
    sides: dict[Role, SettlementSide] = {}
    for role in Role:
        own = getattr(statements[role], role.value)
        if own is not None:
            sides[role] = own

    return AgreedFund(
        annotations=find_annotations(before, (*notices, *basis), account) + _list_part_details(fund, basis),
        account=account,
        terms=fund.terms,
        quantity=fund.quantity,
        price=fund.price,
        gross=fund.gross,
        commission=fund.commission,
        consumption_tax=fund.consumption_tax,
        fees=fund.fees,
        labelled={one.role: one for one in fund.list_labelled()},
        accrued=fund.accrued,
        net=fund.net,
        settlement_currency=currency,
        settlement_amount=fund.settlement_amount,
        place=_first(one.place for one in statements.values()),
        sides=sides,
        statements=statements,
        last_known=_find_last_known(history, account, currency),
        common=_find_common(basis) or past.common,
    )


def _list_unreplaced(
    before: Sequence[Message], basis: Sequence[Message], past: _MessageIndex
) -> list[Message]:
    """List the messages of `before` that neither an earlier message nor one of `basis` replaces."""
    replaced_now = _list_replaced(basis)
    kept = (one for one in before if (one.kind, one.reference) not in past.replaced)
    return [one for one in kept if (one.kind, one.reference) not in replaced_now]


def _find_last_known(
    history: Sequence[Message], account: FundAccount, currency: str | None
) -> dict[Role, SettlementSide | None]:
    """Find each side's details as its counterparty last stated them, even in a message corrected since."""
    found: dict[Role, SettlementSide | None] = {}
    for author, side in ((Role.BROKER, Role.INVESTOR), (Role.INVESTOR, Role.BROKER)):
        latest_first = _details(history, author, account, currency)
        found[side] = _first(getattr(one, side.value) for one in latest_first)
    return found


def _list_part_details(fund: record.AgreedFund, basis: Sequence[Message]) -> tuple[StatedAnnotation, ...]:
    """List the agent and account of each of several parts: the fund's one instruction must suit them all."""
    details = (one for message in basis if len(fund.parts) > 1 for one in list_own_details(message))
    return tuple(
        StatedAnnotation(one.side, one) for one in details if one.side and fund.account.code in one.funds
    )


def _from_notice(messages: Sequence[Message], place: str | None, currency: str | None) -> Settlement:
    """Return the SSI in a broker's notice, unless the investor's place or currency rules it out."""
    ssi = read_notice_ssi(messages)
    if (
        ssi is None
        or currency is not None
        or (place and ssi.place and not can_settle_between(place, ssi.place))
    ):
        return Settlement()
    return ssi


def other_currency(part: Allocation | FundFigures) -> str | None:
    """Return the currency in which a part settles, if that is not the trade's."""
    if isinstance(part, Allocation):
        return part.settlement_currency
    return part.settlement_amount.net.currency if part.settlement_amount is not None else None


def _details(
    messages: Sequence[Message], role: Role, account: FundAccount, currency: str | None
) -> Iterator[Settlement]:
    """Yield what one side states about how a fund settles, the latest first.

    currency: the agreed settlement currency. Cash accounts that were stated for another one are left out.
    """
    for message in reversed(messages):
        for part in list_parts(message) if message.author is role else ():
            if part.settlement is not None:
                details = with_custodians(part.settlement, message, account)
                yield details if other_currency(part) == currency else without_cash(details)


def without_cash(details: Settlement) -> Settlement:
    """Return settlement details without the cash accounts, which hold for one currency only."""
    broker, investor = (
        side and replace(side, cash_agent=None, cash_account=None)
        for side in (details.broker, details.investor)
    )
    return replace(details, broker=broker, investor=investor)


def _statement(
    messages: Sequence[Message],
    current: Sequence[Message],
    role: Role,
    account: FundAccount,
    currency: str | None,
) -> Settlement:
    """Merge what one side states about how a fund settles. current: the messages that none replaces.

    A correction that leaves out the firm's own details keeps them. One that leaves out the counterparty's
    no longer disputes them.
    """
    every = tuple(_details(messages, role, account, currency))
    return Settlement(
        place=_first(one.place for one in every),
        **{
            side.value: _first(
                getattr(one, side.value)
                for one in (every if side is role else _details(current, role, account, currency))
            )
            for side in Role
        },
    )


_Found = TypeVar("_Found")


def _first(values: Iterable[_Found | None]) -> _Found | None:
    return next((value for value in values if value is not None), None)
