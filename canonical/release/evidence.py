"""Read what each side of a trade stated or accepted from its original messages."""

from collections.abc import Iterable, Iterator
from decimal import Decimal
from typing import Final, NamedTuple, TypeAlias

from canonical.amounts import Price, total
from canonical.identifiers import FundAccount, LinkKind
from canonical.journal.acceptance import Acceptance, read_acceptance
from canonical.message import (
    Affirmation,
    AllocationInstruction,
    AllocationResponse,
    BlockResponse,
    CalculationRequest,
    Cancellation,
    ChangeResponse,
    Confirmation,
    ExecutionNotice,
    InvestorCalculation,
    Kind,
    Message,
    Role,
    whole_reference,
)
from canonical.result import Result, Source
from canonical.settlement.annotations import list_parts
from canonical.submission import Submission
from canonical.trade import Allocation, BlockFigures, FundFigures, OrderFormat, Terms

Statement: TypeAlias = ExecutionNotice | AllocationInstruction | Confirmation | InvestorCalculation
_Response: TypeAlias = Affirmation | AllocationResponse | BlockResponse | ChangeResponse
Portion: TypeAlias = tuple[Decimal, Price]
_Key: TypeAlias = tuple[Role, Kind, str]  # a message's author, kind and reference

_OTHER: Final = {Role.BROKER: Role.INVESTOR, Role.INVESTOR: Role.BROKER}


class Claim(NamedTuple):
    """The terms and figures of one part of a fund, as a message or the calculation has them."""

    terms: Terms
    figures: FundFigures


class Evidence:
    """A trade's accepted messages. The result says only which of them are in force for the block and a fund.

    submissions: those in force, and optionally earlier ones, as an affirmation outlives what it affirmed.
    """

    def __init__(self, result: Result, submissions: Iterable[Submission]) -> None:
        self._messages: dict[_Key, Message] = {}
        for submission in submissions:
            role = Role.BROKER if submission.sender == result.broker else Role.INVESTOR
            for one in submission.messages:
                if (one.broker.lei, one.investor.lei) == (result.broker, result.investor):
                    self._messages[role, one.kind, one.reference] = one
        self._block = self._index(result.block.sources)
        self._funds: dict[str, dict[_Key, Message]] = {}
        for fund in result.funds:
            self._funds.setdefault(fund.account.code, {}).update(self._index(fund.sources))
        self._claims: dict[str, dict[_Key, list[Claim]]] = {}
        self._allocations: dict[str, list[Allocation | FundFigures]] = {}
        self._acceptances: dict[tuple[Role, str], list[_Response]] = {}
        for key, message in self._messages.items():
            self._read(key, message)

    def _index(self, sources: Iterable[Source]) -> dict[_Key, Message]:
        keys = ((one.author, one.kind, one.reference) for one in sources)
        return {key: self._messages[key] for key in keys if key in self._messages}

    def _read(self, key: _Key, message: Message) -> None:
        if isinstance(message, Confirmation | InvestorCalculation):
            for fund in message.funds:
                claims = self._claims.setdefault(fund.account.code, {})
                claims.setdefault(key, []).append(Claim(message.terms, fund))
                self._allocations.setdefault(fund.account.code, []).append(fund)
        elif isinstance(message, AllocationInstruction):
            for allocation in message.allocations:
                self._allocations.setdefault(allocation.account.code, []).append(allocation)
        elif isinstance(message, _Response) and self._accepts_amounts(key, message):
            for reference in {message.answers, whole_reference(message.answers)[0]}:
                self._acceptances.setdefault((key[0], reference), []).append(message)

    def _accepts_amounts(self, key: _Key, message: _Response) -> bool:
        """Tell an affirmation or a consent from a refusal, and from a routine acknowledgement."""
        if isinstance(message, Affirmation):
            return message.affirmed and message.kind is Kind.AFFIRMATION
        if isinstance(message, AllocationResponse):
            return message.agreed and key in self._block
        if isinstance(message, BlockResponse):
            return message.agreed and any(key in fund for fund in self._funds.values())
        return message.agreed

    def list_stated(self, role: Role, account: FundAccount) -> list[Claim]:
        """List the amounts of a fund in a side's own messages that are in force."""
        claims = self._claims.get(account.code, {})
        return [one for key in self._in_force(role, account) for one in claims.get(key, ())]

    def iter_affirmed(self, role: Role, account: FundAccount) -> Iterator[Claim]:
        """Yield the amounts of a fund in the counterparty's messages that a side has accepted by name."""
        in_force = self._in_force(role, account).values()
        for key, claims in self._claims.get(account.code, {}).items():
            responses = self._acceptances.get((role, key[2]), ()) if key[0] is not role else ()
            if any(one in in_force or self._names_fund(one, key, account) for one in responses):
                yield from claims

    def list_accepted(self, account: FundAccount) -> list[Claim]:
        """List the investor's amounts of a fund in the allocations that the broker has accepted."""
        claims, stated = self._claims.get(account.code, {}), self._in_force(Role.INVESTOR, account)
        keys = (
            (Role.INVESTOR, Kind.INVESTOR_CALCULATION, reference)
            for one in self._in_force(Role.BROKER, account).values()
            if isinstance(one, AllocationResponse) and one.agreed
            for reference in dict.fromkeys((one.answers, whole_reference(one.answers)[0]))
        )
        return [one for key in keys if key in stated for one in claims.get(key, ())]

    def _names_fund(self, response: _Response, answered: _Key, account: FundAccount) -> bool:
        if isinstance(response, Affirmation) and response.account is not None:
            return response.account.code == account.code
        number = whole_reference(response.answers)[1]
        if response.answers == answered[2] or number is None:
            return True
        funds: tuple[FundFigures, ...] = getattr(self._messages[answered], "funds", ())
        return any(one.account.code == account.code for one in funds[number - 1 : number])

    def accepts_counterparty(self, role: Role, account: FundAccount) -> bool:
        """Return whether a side's affirmation or consent is in force for a fund."""
        messages = self._in_force(role, account).items()
        return any(isinstance(one, _Response) and self._accepts_amounts(key, one) for key, one in messages)

    def list_overruled(self, account: FundAccount) -> list[Statement]:
        """List the investor's statements of a fund that are in force beside its system's affirmation."""
        messages = self._in_force(Role.INVESTOR, account).values()
        marks = [read_acceptance(one) for one in messages if one.kind is Kind.AFFIRMATION]
        if not marks or Acceptance.STAFF in marks:
            return []
        return [one for one in messages if isinstance(one, Statement)]

    def list_amendments(self) -> list[Statement]:
        """List the replacing statements in force that the counterparty has accepted or crossed."""
        cancelling = {author for author, kind, _ in self._messages if kind is Kind.CANCELLATION}
        replacing: list[tuple[Role, Statement]] = []
        for (author, _, _), message in self._all_in_force().items():
            if not isinstance(message, Statement):
                continue
            # A firm may also correct a single fund by cancelling its message and sending a new one, which
            # does not name the old. So any cancellation by the author counts.
            is_rebooking = message.block is None and author in cancelling
            if message.replaces or is_rebooking:
                replacing.append((author, message))

        # One firm cannot amend a trade alone. The counterparty accepts the amendment, or crosses it with one
        # of its own. Only the settlement dates of the two are compared here.
        days = {(author, message.terms.settlement_date) for author, message in replacing}
        amendments: list[Statement] = []
        for author, message in replacing:
            is_accepted = (_OTHER[author], message.reference) in self._acceptances
            is_crossed = (_OTHER[author], message.terms.settlement_date) in days
            if is_accepted or is_crossed:
                amendments.append(message)
        return amendments

    def has_agreed_cancellation(self) -> bool:
        """Return whether a cancellation was accepted or crossed, so that a stated block may be outdated.

        All of the trade's messages count, also those that are no longer in force.
        """
        cancellations = set[tuple[Role, str]]()
        for (author, _, reference), message in self._messages.items():
            if isinstance(message, Cancellation):
                cancellations.add((author, reference))

        # Crossing requests need no consent. Any cancellation from each side counts, whatever it cancels.
        if {author for author, _ in cancellations} == set(Role):
            return True

        # One firm cannot take a fund out of an agreed trade alone: the counterparty must say yes to it.
        for (author, _, _), message in self._messages.items():
            if isinstance(message, _Response) and _is_positive(message):
                if (_OTHER[author], message.answers) in cancellations:
                    return True
        return False

    def rests_on_consents(self) -> bool:
        """Return whether consents have replaced every message that stated the whole block."""
        consenting = {
            key[0]
            for key, one in self._block.items()
            if isinstance(one, _Response) and self._accepts_amounts(key, one)
        }
        is_stated = any(isinstance(one, Statement) for one in self._block.values())
        return consenting == set(Role) or (bool(consenting) and not is_stated and self._allocates_singly())

    def _allocates_singly(self) -> bool:
        return all(len(list_parts(one)) == 1 for one in self.list_statements(Role.INVESTOR))

    def list_superseded(self, role: Role, account: FundAccount) -> list[Claim]:
        """List a side's earlier amounts of a fund for which only both sides' consents are in force."""
        if any(self.list_stated(one, account) or not self.accepts_counterparty(one, account) for one in Role):
            return []
        return [
            one
            for key, claims in self._claims.get(account.code, {}).items()
            if key[0] is role
            for one in claims
        ]

    def list_accepted_blocks(self, role: Role) -> list[Statement]:
        """List the counterparty's replacing statements that a side has accepted for the block."""
        # Only a response that is in force for the whole block binds the side to new terms for all funds.
        accepted = set[str]()
        for (author, _, _), message in self._block.items():
            if author is role and isinstance(message, _Response) and _is_positive(message):
                accepted.add(message.answers)
        if not accepted:
            return []

        # Accepting a first statement is routine, and is no consent to other terms than the side's own.
        amendments: list[Statement] = []
        for (author, _, reference), message in self._messages.items():
            if author is role or reference not in accepted:
                continue
            if isinstance(message, Statement) and message.replaces:
                amendments.append(message)
        return amendments

    def find_adoption(self, role: Role, account: FundAccount) -> CalculationRequest | None:
        """Return the request by which a side has adopted the calculation for a fund."""
        messages = self._in_force(role, account).values()
        return next((one for one in messages if isinstance(one, CalculationRequest) and one.adopts), None)

    def list_statements(self, role: Role, account: FundAccount | None = None) -> list[Statement]:
        """List a side's statements in force about the block or a fund; without any, its earlier ones."""
        in_force = (self._in_force(role, account) if account else {}, self._block, self._messages)
        for messages in in_force:
            if found := [m for key, m in messages.items() if key[0] is role and isinstance(m, Statement)]:
                return found
        return []

    def find_order_format(self, role: Role, figures: FundFigures) -> OrderFormat | None:
        """Return the order format that a side's messages in force give a part, if they give exactly one."""
        # A side's consent or affirmation may have replaced the format that it had stated.
        if self.list_accepted_blocks(role) or self.accepts_counterparty(role, figures.account):
            return None

        formats = self._collect_fund_formats(role, figures)

        # A broker that only reports executions names no fund, so its notices speak for every part. A notice
        # without a format adds None, so the notices give a format only if all of them state it.
        if not formats and role is Role.BROKER:
            for message in self._block.values():
                if isinstance(message, ExecutionNotice):
                    formats.add(message.terms.order_format)

        # Several formats do not say which tariff the firm expects.
        if len(formats) != 1:
            return None
        return formats.pop()

    def _collect_fund_formats(self, role: Role, figures: FundFigures) -> set[OrderFormat | None]:
        """Collect the order formats that a side's statements in force give a part, without None."""
        formats = set[OrderFormat | None]()
        for message in self._in_force(role, figures.account).values():
            if not isinstance(message, Statement):
                continue
            for part in list_parts(message):
                if part.account.code != figures.account.code:
                    continue
                # A fund can have a part at each of several prices. An allocation without a price covers all.
                if part.price is not None and part.price.value != figures.price.value:
                    continue
                # A fund's own format overrides the block's.
                formats.add(part.order_format or message.terms.order_format)
        return formats - {None}

    def sum_single_funds(self, role: Role) -> BlockFigures | None:
        """Return the block of a side that sends one message for each fund; None for any other side.

        Such a side states each fund as a block of its own, and never the total. The average is not rounded.
        """
        statements: list[Statement] = []
        for (author, _, _), message in self._all_in_force().items():
            if author is role and isinstance(message, Statement):
                statements.append(message)

        # A confirmation without a block takes the price of the notice that has the same reference.
        block_prices = {one.reference: one.block.price for one in statements if one.block is not None}

        singles: dict[tuple[str, Price], Portion] = {}
        for statement in statements:
            parts = list_parts(statement)
            # A notice names no fund.
            if not parts:
                continue
            # A side that puts several parts into one message does not send fund by fund.
            if len(parts) > 1:
                return None
            # The funds' own prices are what the block must prove, so they cannot stand in for its price.
            block_price = block_prices.get(statement.reference)
            if block_price is None:
                return None
            # An allocation and the amounts for it state the same part, which must count only once.
            part = parts[0]
            singles[part.account.code, part.price or block_price] = (part.quantity, block_price)

        if not singles:
            return None
        quantity = total(units for units, _ in singles.values())
        average = total(units * price.value for units, price in singles.values()) / quantity
        first_price = next(iter(block_prices.values()))  # for its currency and decimals
        return BlockFigures(quantity=quantity, price=first_price.model_copy(update={"value": average}))

    def sum_executions(self) -> BlockFigures | None:
        """Return the block of the broker's execution reports, if several are in force for it."""
        notices = [one for one in self._block.values() if isinstance(one, ExecutionNotice)]
        blocks = [one.block for one in notices if self.is_execution_report(one)]
        if len(blocks) <= 1:
            return None
        quantity = total(one.quantity for one in blocks)
        average = total(one.quantity * one.price.value for one in blocks) / quantity
        price = blocks[0].price.model_copy(update={"value": average})
        return BlockFigures(quantity=quantity, price=price)  # the average is not rounded

    def is_execution_report(self, notice: ExecutionNotice) -> bool:
        """Return whether a notice names an execution, and came without funds."""
        has_funds = (Role.BROKER, Kind.CONFIRMATION, notice.reference) in self._messages
        return not has_funds and any(link.kind is LinkKind.EXECUTION for link in notice.links)

    def read_order(self, sources: Iterable[Source]) -> tuple[BlockFigures, list[Portion]] | None:
        """Return an order's reported total, and its other blocks' parts; None if either is unknown.

        sources: the order's execution report, followed by the messages with the funds of its other blocks.
        """
        report, *others = (self._messages.get((one.author, one.kind, one.reference)) for one in sources)

        # Only an execution report states an order's total. Any other notice states just one block.
        if not isinstance(report, ExecutionNotice) or not self.is_execution_report(report):
            return None

        portions = list[Portion]()
        for message in others:
            # If one block's message is missing, the remaining ones prove nothing about the total.
            if not isinstance(message, Statement):
                return None
            block_price = message.block.price if message.block is not None else None
            for part in list_parts(message):
                # An allocation has a price of its own only where it is not allocated at the block's average.
                price = part.price or block_price
                if price is None:
                    return None
                portions.append((part.quantity, price))
        return report.block, portions

    def list_stepped_out(self) -> list[Allocation | FundFigures]:
        """List the parts that the investor's messages in force leave to another broker."""
        found: list[Allocation | FundFigures] = []
        for code, allocations in self._allocations.items():
            if not any(one.step_out for one in allocations):
                continue
            # A correction may have ended the step-out, so only the messages that now allocate the fund count.
            for statement in self._list_allocating(allocations[0].account):
                parts = [one for one in list_parts(statement) if one.account.code == code]
                stepped_out = [one for one in parts if one.step_out]
                # Several messages may repeat a step-out. Only the first counts, or its quantity doubles.
                if stepped_out:
                    found += stepped_out
                    break
        return found

    def _list_allocating(self, account: FundAccount) -> list[Statement]:
        """List the investor's statements of a fund, or the broker's if its consent has replaced them."""
        for role in (Role.INVESTOR, Role.BROKER):
            if found := [one for one in self._in_force(role, account).values() if isinstance(one, Statement)]:
                return found
        return self.list_statements(Role.INVESTOR)[::-1]

    def list_allocations(self, account: FundAccount) -> list[Allocation | FundFigures]:
        """List the parts of a fund in either side's messages, with or without amounts."""
        return self._allocations.get(account.code, [])

    def _in_force(self, role: Role, account: FundAccount) -> dict[_Key, Message]:
        return {key: one for key, one in self._funds.get(account.code, {}).items() if key[0] is role}

    def _all_in_force(self) -> dict[_Key, Message]:
        """Return both sides' messages that are in force for the block or for any fund, the block's first."""
        messages = dict(self._block)
        for of_fund in self._funds.values():
            messages.update(of_fund)
        return messages


def _is_positive(response: _Response) -> bool:
    """Return whether a response says yes. A routine acknowledgement and a trust bank's affirmation do too."""
    return response.affirmed if isinstance(response, Affirmation) else response.agreed
