"""The broker that pushes its contracts as JSON events."""

import json
from collections import Counter

from august.diary import DAYS
from august.markets import moment
from august.system import System

OPENING, CLOSING = "07:30", "19:30"
HEARTBEAT_HOURS = range(8, 20)


def _timestamp(at):
    return f"{at:%Y-%m-%dT%H:%M:%S}Z"


class EventFeed(System):
    """Tsingwan's booking system, which amends a contract under the same identifier."""

    def __init__(self, firm, blocks):
        super().__init__(firm, blocks)
        self.pushes = Counter()  # by day
        self.versions = Counter()  # by tradeId

    def write_week(self):
        """Return the week's pushes."""
        pushes = [(update.at, self._trade_events(update), [update.block]) for update in self.updates()]
        for day in DAYS:
            total = sum(len(events) for at, events, _ in pushes if self.business_day(at) == day)
            pushes += self._status_pushes(day, total)
        return [self._push(*push) for push in sorted(pushes, key=lambda push: push[0])]

    def _status_pushes(self, day, total):
        events = {
            OPENING: {"type": "session.opened", "businessDate": day.isoformat()},
            **{f"{hour:02d}:00": {"type": "heartbeat"} for hour in HEARTBEAT_HOURS},
            CLOSING: {"type": "session.closed", "businessDate": day.isoformat(), "tradeEvents": total},
        }
        return [(moment(day, clock, self.firm.zone), [event], []) for clock, event in events.items()]

    def _push(self, at, events, blocks):
        day = self.business_day(at)
        self.pushes[day] += 1
        envelope = {"feed": "tsingwan.post-trade.v2", "sequence": self.pushes[day], "sentAt": _timestamp(at)}
        content = json.dumps(envelope | {"events": events}).encode(self.firm.encoding)
        return self.send(at, content, blocks, f"tsingwan-{day:%Y%m%d}-{self.pushes[day]:04d}.json")

    def _trade_events(self, update):
        block = update.block
        old, new = self.contracts(block, update.before), self.contracts(block, update.after)
        events = [self._event("cancelled", block, item) for fund, item in old.items() if fund not in new]
        for fund, contract in new.items():
            if old.get(fund) != contract:
                events.append(self._event("amended" if fund in old else "booked", block, contract))
        return events

    def _identify(self, block, fund):
        if (block, fund) not in self.live:
            self.live[block, fund] = block.record(f"trd_{0x5C41A000 + 37 * next(self.serials):x}")
        trade_id = self.live[block, fund]
        self.versions[trade_id] += 1
        return {"tradeId": trade_id, "version": self.versions[trade_id], "orderId": self.order_id(block)}

    def _event(self, action, block, contract):
        security = block.security
        return {
            "type": f"trade.{action}",
            **self._identify(block, contract.fund),
            "orderQuantity": contract.block_quantity,
            "client": self.counterparty(block),
            "account": contract.fund,
            "instrument": {"isin": security.isin, "symbol": security.ticker, "mic": security.mic},
            "side": "B" if block.buys else "S",
            "quantity": contract.quantity,
            "averagePrice": str(contract.price),
            "currency": security.currency,
            "executedAt": _timestamp(block.bookings[self.firm.code][0].at),
            "tradeDate": block.trade_date.isoformat(),
            "settlementDate": contract.settlement_date.isoformat(),
            "grossAmount": str(contract.gross),
            "commission": str(contract.commission),
            "fees": [{"code": name, "amount": str(amount)} for name, amount in contract.fees.items()],
            "netAmount": str(contract.net),
        }
