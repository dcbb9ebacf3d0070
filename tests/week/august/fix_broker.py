"""The FIX 4.4 broker, which reports fills by itself and confirms when it receives an allocation."""

from collections import defaultdict
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from itertools import count

from august import fix
from august.blocks import Block, Fill, average_price
from august.charges import Contract
from august.firms import FUNDS
from august.system import plain

TRADE, CORRECTION, BUST = "F", "G", "H"
NEW, REPLACE, CANCEL = "0", "1", "2"


@dataclass(frozen=True)
class Execution:
    """Something that happens to one fill of an order."""

    at: datetime
    block: Block
    kind: str  # the ExecType
    position: int  # of the fill in the order
    fill: Fill
    standing: tuple[Fill, ...]  # the order's fills afterwards


@dataclass(frozen=True)
class Confirmation:
    """A confirmation that the broker has issued."""

    confirm_id: str
    alloc_id: str
    individual_id: str | None
    contract: Contract


def _list_executions(update):
    """Yield what turns a block's old fills into its new ones."""
    block, before, after = update.block, update.before, update.after
    for position, fill in enumerate((after or before).fills):
        at = update.at + timedelta(seconds=position)
        if before is None:
            yield Execution(fill.at, block, TRADE, position, fill, after.fills[: position + 1])
        elif after is None:
            yield Execution(at, block, BUST, position, fill, before.fills[position + 1 :])
        elif fill != before.fills[position]:
            yield Execution(at, block, CORRECTION, position, fill, after.fills)


def _order_status(execution, unfilled):
    if execution.kind == BUST:
        return 3 if execution.standing else 4
    if not unfilled:
        return 2
    return 1 if execution.kind == TRADE else 3


def _find_fault(statement, terms, shares):
    """Return the AllocRejCode and Text that an allocation deserves, or None."""
    if terms is None:
        return 5, "No such order"
    if statement.quantity != terms.quantity:
        return 1, f"We executed {terms.quantity}"
    if statement.price != terms.price:
        return 2, f"Our average price is {plain(terms.price)}"
    if any(fund is None for fund, _, _ in shares):
        return 0, "Account not set up"
    if sum(quantity for _, quantity, _ in shares) != terms.quantity:
        return 8, "Allocations do not add up"
    return None


def _read_shares(block, accounts):
    """List the fund, quantity and IndividualAllocID of each account in an allocation."""
    shares = []
    for fields in accounts:
        statement = fix.read_statement(fields, 80, 154)
        fund = statement.name_fund(block, FUNDS[block.manager])
        shares.append((fund, int(statement.quantity or 0), dict(fields).get(467)))
    return shares


class FixBroker(fix.FixSystem):
    """Kurohama's order and confirmation system."""

    def __init__(self, firm, blocks):
        super().__init__(firm, blocks)
        self.executions = defaultdict(lambda: count(1))  # by day
        self.exec_ids = {}  # the latest of each fill
        self.instructions = {}  # the block of each AllocID received
        self.fragments = {}  # the accounts so far of each AllocID that is not yet complete
        self.reserve_reply_ids()

    def write_week(self):
        """Return the week's Execution Reports."""
        executions = [execution for update in self.updates() for execution in _list_executions(update)]
        return [
            self.send(item.at, self.frame("8", self._report(item), item.at), [item.block])
            for item in sorted(executions, key=lambda execution: execution.at)
        ]

    def reply(self, received, at):
        """Acknowledge an Allocation Instruction, and issue or cancel its confirmations."""
        fields = fix.parse(received)
        values = dict(fields)
        repeated = "Y" in (values.get(43), values.get(97)) and values.get(70) in self.instructions
        if values.get(35) != "J" or repeated:
            return []
        head, accounts = fix.split_accounts(fields)
        accounts = self.fragments.pop(values[70], []) + accounts
        if values.get(893) == "N":
            self.fragments[values[70]] = accounts
            return []
        answers = self._answer(head, accounts, at)
        return [self.frame(kind, body, at) for kind, body in answers]

    def _address(self, block):
        return [(128, self.counterparty(block) if fix.is_routed(block) else None)]

    def _parties(self, block):
        broker = [(448, self.firm.bic), (447, "B"), (452, 1)]
        return [(453, 2), *broker, (448, self.counterparty(block)), (447, "D"), (452, 3)]

    def _number_execution(self, execution):
        """Return an ExecID that the order has not had, and the ExecRefID of the one that it follows."""
        day, key = self.business_day(execution.at), (execution.block, execution.position)
        exec_ids = (f"KX{number:07d}" for number in self.executions[day])
        unused = next(exec_id for exec_id in exec_ids if exec_id not in execution.block.identifiers)
        previous = self.exec_ids.get(key)
        self.exec_ids[key] = execution.block.record(unused)
        return [(17, self.exec_ids[key]), (19, previous)]

    def _report(self, execution):
        block, fill = execution.block, execution.fill
        ordered = block.bookings[self.firm.code][0].terms
        filled = sum(item.quantity for item in execution.standing)
        unfilled = ordered.quantity - filled
        return [
            *self._address(block),
            (37, self.order_id(block)),
            (11, block.order_ids[block.manager] if fix.is_routed(block) else None),
            *self._parties(block),
            *self._number_execution(execution),
            *[(150, execution.kind), (39, _order_status(execution, unfilled))],
            (64, f"{ordered.settlement_date:%Y%m%d}"),
            *fix.instrument(block.security),
            *[(54, fix.side(block)), (38, ordered.quantity), (15, block.security.currency)],
            *[(32, fill.quantity), (31, plain(fill.price)), (30, fill.venue), (29, 1)],
            *[(151, unfilled if execution.kind == TRADE else 0), (14, filled)],
            (6, plain(average_price(execution.standing, ordered.decimals))),
            *[(75, f"{block.trade_date:%Y%m%d}"), (60, fix.timestamp(execution.at))],
        ]

    def _recognise(self, statement, accounts, at):
        """Find an allocation's block by its order identifiers, or else by its funds and terms."""
        blocks = list(filter(statement.concerns, self.blocks))
        named = [block for block in blocks if statement.names.intersection(block.order_ids.values())]
        owned = [block for block in blocks if any(fund for fund, _, _ in _read_shares(block, accounts))]
        candidates = named or owned
        for block in candidates:
            terms = block.terms_at(self.firm.code, at)
            if terms and (terms.quantity, terms.price) == (statement.quantity, statement.price):
                return block
        return next(iter(candidates), None)

    def _answer(self, head, accounts, at):
        values, statement = dict(head), fix.read_statement(head, 53, 118)
        block = self.instructions.get(values.get(72)) or self._recognise(statement, accounts, at)
        self.instructions[values[70]] = block
        ack = [*(self._address(block) if block else []), (70, values[70]), (75, values.get(75))]
        ack.append((60, fix.timestamp(at)))
        received, accepted = ("P", [*ack, (87, 3)]), ("P", [*ack, (87, 0)])
        if block and values.get(71) == CANCEL:
            return [received, accepted, *self._withdraw(block, values.get(72), at)]
        terms = block and block.terms_at(self.firm.code, at)
        shares = _read_shares(block, accounts) if block else []
        if fault := _find_fault(statement, terms, shares):
            return [received, ("P", [*ack, (87, 1), (88, fault[0]), (58, fault[1])])]
        return [received, accepted, *self._confirm(block, values[70], shares, at)]

    def _withdraw(self, block, alloc_id, at):
        """Cancel the confirmations of an instruction, unless a later instruction has taken them over."""
        live = self.live.get(block, {})
        if alloc_id in self.instructions and any(item.alloc_id != alloc_id for item in live.values()):
            return []
        self.live[block] = {}
        return [self._cancel(block, item, at) for item in live.values()]

    def _confirm(self, block, alloc_id, shares, at):
        split = {fund: quantity for fund, quantity, _ in shares}
        contracts = self.contracts(block, replace(block.terms_at(self.firm.code, at), split=split))
        old, self.live[block] = self.live.get(block, {}), {}
        answers = [self._cancel(block, item, at) for fund, item in old.items() if fund not in split]
        for fund, _, individual_id in shares:
            issued = Confirmation(self.next_reply_id(block), alloc_id, individual_id, contracts[fund])
            action = [(772, old[fund].confirm_id), (666, REPLACE)] if fund in old else [(666, NEW)]
            answers.append(self._write_confirmation(block, issued, action, at))
            self.live[block][fund] = issued
        return answers

    def _cancel(self, block, confirmation, at):
        action = [(772, confirmation.confirm_id), (666, CANCEL), (58, "Allocation withdrawn")]
        cancellation = replace(confirmation, confirm_id=self.next_reply_id(block))
        return self._write_confirmation(block, cancellation, action, at)

    def _write_confirmation(self, block, confirmation, action, at):
        contract, security = confirmation.contract, block.security
        executed = block.bookings[self.firm.code][0].at
        client_order = block.order_ids[block.manager] if fix.is_routed(block) else "MANUAL"
        return "AK", [
            *self._address(block),
            *[(664, confirmation.confirm_id), *action, (773, 2), (650, "Y"), (665, 4)],
            *self._parties(block),
            *[(73, 1), (11, client_order), (37, self.order_id(block))],
            *[(70, confirmation.alloc_id), (467, confirmation.individual_id)],
            *[(60, fix.timestamp(at)), (75, f"{block.trade_date:%Y%m%d}")],
            *[(768, 1), (769, fix.timestamp(executed)), (770, 1)],
            *[*fix.instrument(security), (711, 0), (555, 0)],
            *[(80, contract.quantity), (54, fix.side(block)), (15, security.currency), (30, security.mic)],
            *[(862, 1), (528, "A"), (863, contract.quantity)],
            *[(79, contract.fund), (6, plain(contract.price)), (381, contract.gross), (118, contract.net)],
            (64, f"{contract.settlement_date:%Y%m%d}"),
            *fix.charge_fields(contract),
            *fix.fee_fields(contract, security.currency),
        ]
