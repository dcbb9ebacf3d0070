"""The FIX engines' automatic answers to what the provider forwards."""

from decimal import Decimal

from .firms import FIRMS
from .wire import decode, encode


class Engines:
    """Engines that acknowledge receipt, and accept only what agrees with their firm's own book."""

    def __init__(self, blocks):
        self._blocks = blocks

    def reply(self, code, content, at):
        """Answer a message. The session that carries the answers must give them its own sequence numbers."""
        firm, received = FIRMS[code], decode(content)
        kind, answers = received.get(35), []
        dates = {75: received.get(75, at.date()), 60: at}
        if kind == "J" and 70 in received and code in ("kirishima", "harlan"):
            accepted = received.get(71) == "2" or self._knows_block(code, received, at)
            statuses = (3, 0) if accepted else (3,)
            answers = [{35: "P", 70: received[70], **dates, 87: status} for status in statuses]
        elif kind == "AK" and 664 in received and code == "brackwater":
            live = received.get(666) != "2" and received.get(773) == "2"
            statuses = (1, 3) if live and self._knows_share(code, received, at) else (1,)
            answers = [{35: "AU", 664: received[664], **dates, 940: status} for status in statuses]
        elif kind == "J" and 70 in received and code == "glenorrin":
            answers = [{35: "P", 70: received[70], **dates, 87: 3}]
        return [encode(firm, number, at, fields) for number, fields in enumerate(answers, 2)]

    def _booked(self, code, received, at):
        for block in self._blocks:
            if code in (block.manager, block.broker) and f"{block.day:%Y%m%d}" == received.get(75):
                book = block.manager_book if code == block.manager else block.broker_book
                terms = next((entry for entry in reversed(book) if entry.at <= at), book[0]).terms
                if terms:
                    yield block, terms

    def _knows_block(self, code, received, at):
        quantity, price = Decimal(received.get(53, 0)), Decimal(received.get(6, 0))
        return any(
            block.quantity == quantity and abs(terms.price - price) < Decimal("0.0001")
            for block, terms in self._booked(code, received, at)
        )

    def _knows_share(self, code, received, at):
        stated = (received.get(79), Decimal(received.get(80, 0)), Decimal(received.get(118, 0)))
        return any(
            (share.fund, share.quantity, share.net) == stated
            for block, terms in self._booked(code, received, at)
            for share in block.shares(terms)
        )
