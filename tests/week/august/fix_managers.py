"""The two FIX managers, which allocate by themselves and answer their brokers' figures."""

from august import fix
from august.system import plain

NEW, REPLACE, CANCEL = 0, 1, 2
RECEIVED, REJECTED, AFFIRMED = 1, 2, 3


def _totals(contracts):
    return [(381, sum(item.gross for item in contracts)), (118, sum(item.net for item in contracts))]


def _block_fields(block, terms):
    return [
        *[(53, terms.quantity), (30, block.venue(terms)), (6, plain(terms.price))],
        *[(15, block.security.currency), (75, f"{block.trade_date:%Y%m%d}")],
    ]


def _money_fields(block, contract):
    fees = fix.fee_fields(contract, block.security.currency)
    return [*fix.charge_fields(contract), (154, contract.net), *fees]


def _order_fields(block):
    return [(73, 1), (11, block.order_ids[block.manager]), (37, block.order_ids[block.broker])]


class Fix44Manager(fix.FixSystem):
    """Fenwray's order management system, which replaces allocations and affirms confirmations."""

    def write_week(self):
        """Return the week's Allocation Instructions."""
        return [
            self.send(update.at, self.frame("J", self._instruct(update), update.at), [update.block])
            for update in self.updates()
        ]

    def reply(self, received, at):
        """Acknowledge a Confirmation, and affirm or reject it if the trade is in the books."""
        fields = fix.parse(received)
        values = dict(fields)
        if values.get(35) != "AK" or values.get(773) != "2":
            return []
        verdicts = [[(940, RECEIVED)]]
        block, agreed = self.check(fix.read_statement(fields, 80, 118), at)
        if block and values.get(666) != str(CANCEL):
            rejection = [(940, REJECTED), (774, 99), (58, "Differs from our booking")]
            verdicts.append([(940, AFFIRMED)] if agreed else rejection)
        ack = [(664, values[664]), (75, values.get(75)), (60, fix.timestamp(at))]
        return [self.frame("AU", ack + verdict, at) for verdict in verdicts]

    def _instruct(self, update):
        block, terms = update.block, update.after or update.before
        previous = self.live.get(block)
        alloc_id = self.live[block] = block.record(f"AL{update.at:%y%m%d}{next(self.serials):04d}")
        amendment = REPLACE if update.after else CANCEL
        contracts = list(self.contracts(block, terms).values())
        fields = [
            *[(70, alloc_id), (71, amendment if previous else NEW), (626, 1)],
            *([(72, previous), (796, 1 if update.after else 2)] if previous else []),
            *([(857, 1), *_order_fields(block)] if fix.is_routed(block) else [(857, 0)]),
            *[(54, fix.side(block)), *fix.instrument(block.security), *_block_fields(block, terms)],
            *[(453, 2), (448, self.counterparty(block)), (447, "B"), (452, 1)],
            *[(448, self.firm.bic), (447, "B"), (452, 13)],
            *[(60, fix.timestamp(update.at)), (64, f"{terms.settlement_date:%Y%m%d}")],
            *[*_totals(contracts), (78, len(contracts))],
        ]
        for position, contract in enumerate(contracts, 1):
            individual_id = block.record(f"{alloc_id}-{position:02d}")
            fields += [(79, contract.fund), (80, contract.quantity), (467, individual_id)]
            fields += _money_fields(block, contract)
        return fields


class Fix42Manager(fix.FixSystem):
    """Quillmarsh's order management system, which corrects by cancelling and allocating afresh."""

    def write_week(self):
        """Return the week's Allocations."""
        messages = []
        for update in self.updates():
            steps = [(CANCEL, update.before), (NEW, update.after)]
            bodies = [self._allocate(update, action, terms) for action, terms in steps if terms]
            messages += [self.send(update.at, self.frame("J", b, update.at), [update.block]) for b in bodies]
        return messages

    def reply(self, received, at):
        """Accept or reject a broker's calculated Allocation."""
        head, accounts = fix.split_accounts(fix.parse(received))
        values = dict(head)
        if values.get(35) != "J":
            return []
        statements = [fix.read_statement(head + account, 80, 154) for account in accounts]
        agreed = values.get(71) == str(CANCEL) or all(self.check(item, at)[1] for item in statements)
        verdict = [(87, 0)] if agreed else [(87, 1), (88, 7), (58, "DOES NOT MATCH OUR TICKET")]
        return [self.frame("P", [(70, values[70]), (75, values[75]), (60, fix.timestamp(at)), *verdict], at)]

    def _allocate(self, update, action, terms):
        block, security, broker = update.block, update.block.security, self.counterparty(update.block)
        previous = self.live.get(block) if action == CANCEL else None
        self.live[block] = block.record(str(5_203_100 + next(self.serials)))
        contracts = list(self.contracts(block, terms).values())
        fields = [
            *[(128, broker), (70, self.live[block]), (71, action), (72, previous)],
            *(_order_fields(block) if fix.is_routed(block) else [(73, 1), (11, "MANUAL")]),
            *[(54, fix.side(block)), (55, security.ticker)],
            *([(48, security.cusip), (22, 1)] if security.cusip else [(48, security.sedol), (22, 2)]),
            *_block_fields(block, terms),
            *[(60, fix.timestamp(update.at)), (63, 0), (64, f"{terms.settlement_date:%Y%m%d}")],
            *[*_totals(contracts), (58, "CANCELLED BY OPS" if previous else None), (78, len(contracts))],
        ]
        for contract in contracts:
            fields += [(79, contract.fund), (80, contract.quantity), (76, broker)]
            fields += _money_fields(block, contract)
        return fields
