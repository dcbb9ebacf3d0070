"""What a firm's automatic engine knows: its own books and nothing of its counterparties'."""

import re
from decimal import Decimal
from hashlib import sha256

from may.firms import SSIS
from may.markets import MARKETS


def number(text):
    """Read a decimal number, or zero if there is none."""
    text = (text or "").strip().replace(",", ".")
    return Decimal(text) if re.fullmatch(r"\d+\.?\d*", text) else Decimal(0)


class Desk:
    """One firm's middle office."""

    def __init__(self, firm, bookings):
        self.firm = firm
        self.bookings = [booking for booking in bookings if booking.firm == firm.code]
        self.confirmed = {}  # of the FIX broker, by AllocID: the booking, and the IndividualAllocIDs
        self.rounds = {}  # of the FIX broker, by trade: the allocations that it has accepted

    def reference(self, text):
        """Make the reference of the answer to a message."""
        return self.firm.code.upper() + sha256(text.encode()).hexdigest()[:12].upper()

    def live(self, at, text):
        """List the bookings that stand at a time, in a security that a message names."""
        words = set(re.findall(r"[\w.]+", text))
        latest = {booking.number: booking for booking in self.bookings if booking.known <= at}
        return [
            each
            for each in latest.values()
            if not each.cancelled
            and words & {each.security.isin, each.security.sedol, each.security.cusip, each.security.ticker}
        ]

    def agrees(self, at, text, quantity, net, settles):
        """Tell whether a confirmation fits a fund's share in the books."""
        return any(
            share.quantity == number(quantity)
            and abs(share.net - number(net)) <= MARKETS[booking.security.country].tolerance
            and (share.fund in text or SSIS[share.fund, booking.security.country].account in text)
            for booking in self.live(at, text)
            if not settles or settles.replace("-", "")[:8] == f"{booking.settles:%Y%m%d}"
            for share in booking.shares
        )
