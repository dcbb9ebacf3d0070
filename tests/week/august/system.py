"""What all the firms' systems share: their books, and checking a confirmation against them."""

from collections import Counter
from dataclasses import dataclass
from datetime import date, datetime, timedelta
from decimal import Decimal
from itertools import count

from week_traffic import Message

from august.blocks import Block, Terms
from august.charges import TOLERANCES, work_out
from august.custody import SSIS
from august.firms import ACCOUNT_NUMBERS
from august.markets import local


@dataclass(frozen=True)
class Update:
    """A booking that a system is to pass on, with the terms that it replaces."""

    block: Block
    at: datetime
    before: Terms | None
    after: Terms | None


@dataclass(frozen=True)
class Statement:
    """What a counterparty's message says, in any standard. What it leaves out is None."""

    names: frozenset[str]  # whatever may identify an order, a share or a fund
    buys: bool
    trade_date: date | None
    settlement_date: date | None
    quantity: Decimal | None
    price: Decimal | None
    net: Decimal | None

    def concerns(self, block):
        """Tell whether the share, side and trade date are a block's."""
        security = block.security
        named = self.names & {security.isin, security.sedol, security.cusip, security.ticker}
        return bool(named) and (self.buys, self.trade_date) == (block.buys, block.trade_date)

    def name_fund(self, block, funds):
        """Return the one of `funds` that is named by its code, custody account or broker's account."""
        accounts = ACCOUNT_NUMBERS.get(block.broker, {})
        names = self.names | {accounts[name] for name in self.names if name in accounts}
        country = block.security.country
        return next((fund for fund in funds if names & {fund, SSIS[fund, country].account}), None)

    def equals(self, contract, currency):
        """Tell whether this is a contract of the books, allowing for the rounding of the net amount."""
        return (
            (self.quantity, self.price) == (contract.quantity, contract.price)
            and self.settlement_date in (None, contract.settlement_date)
            and self.net is not None
            and abs(self.net - contract.net) <= TOLERANCES[currency]
        )


def plain(number):
    """Write a number without trailing zeros."""
    return f"{Decimal(number).normalize():f}"


def read_date(text):
    """Read the date at the start of a text, with or without hyphens, or None."""
    return date.fromisoformat(text.replace("-", "")[:8]) if text else None


def read_number(text):
    """Read a number with a decimal point or comma, or None."""
    return Decimal(text.replace(",", ".")) if text else None


class System:
    """A firm's post-trade system. Each kind has a `write_week` that returns what it sends by itself."""

    def __init__(self, firm, blocks):
        self.firm = firm
        self.blocks = [block for block in blocks if firm.code in block.bookings]
        self.serials = count(1)
        self.replies = Counter()  # by block
        self.live = {}  # by block: what the system last sent, and would have to cancel
        for block in self.blocks:
            block.record(self.order_id(block))

    def reply(self, _received, _at):
        """Return the automatic answers to a message: none, unless the kind of system has some."""
        return []

    def order_id(self, block):
        """Return the firm's own number for a block."""
        return block.order_ids[self.firm.code]

    def counterparty(self, block):
        """Return the firm's name for the other firm in a block."""
        return self.firm.counterparties[block.manager if self.firm.role == "broker" else block.broker]

    def business_day(self, at):
        """Return the date at the firm's office."""
        return local(at, self.firm.zone).date()

    def contracts(self, block, terms):
        """Return the firm's own figures for each fund of a block."""
        return work_out(self.firm.code, block, terms)

    def updates(self):
        """List the firm's bookings in the order in which it passes them on."""
        updates = []
        for block in self.blocks:
            before = None
            for booking in block.bookings[self.firm.code]:
                updates.append(Update(block, booking.sent, before, booking.terms))
                before = booking.terms
        return sorted(updates, key=lambda update: update.at)

    def send(self, at, content, blocks, file_name=None):
        """Return a message from the firm about some blocks."""
        references = tuple(dict.fromkeys(block.reference for block in blocks))
        return Message(at, self.business_day(at), self.firm.code, content, references, file_name)

    def send_series(self, at, contents, block):
        """Return messages about a block, a second apart."""
        return [self.send(at + timedelta(seconds=n), content, [block]) for n, content in enumerate(contents)]

    def reserve_reply_ids(self):
        """Record the identifiers that replies will have, with room for every contract to need two."""
        for block in self.blocks:
            bookings = [booking for history in block.bookings.values() for booking in history]
            for number in range(1, sum(len(item.terms.split) for item in bookings if item.terms) + 1):
                block.record(self._reply_id(block, number))

    def next_reply_id(self, block):
        """Return a new identifier for a reply about a block."""
        self.replies[block] += 1
        return self._reply_id(block, self.replies[block])

    def check(self, statement, at):
        """Find the block of a fund's confirmation, or None, and tell whether the books agree with it."""
        found = None
        for block in filter(statement.concerns, self.blocks):
            contracts = self.contracts(block, block.terms_at(self.firm.code, at))
            fund = statement.name_fund(block, self.firm.funds)
            if fund in contracts and statement.equals(contracts[fund], block.security.currency):
                return block, True
            found = block if fund and contracts else found
        return found, False

    def _reply_id(self, block, number):
        return f"{self.order_id(block)}C{number:02d}"
