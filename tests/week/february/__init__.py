"""An ordinary week, 8 to 12 February 2027.

The week is model-written from public specifications by an author who had seen neither the product nor the
other weeks. Tokyo is closed on Thursday 11 February, and New York on Monday 15 February.
"""

from decimal import Decimal

from week_traffic import Settlement, Trade, Week

from .book import make_blocks, shares
from .files import file_messages
from .fix import fix_messages, make_reply
from .world import DAYS, FIRMS, PROVIDER, SECURITIES, SSIS, ZONES


def _settlements(block, terms):
    security = block.security
    for share in shares(block, terms):
        sides = SSIS[block.manager, share.fund, security.country], SSIS[block.broker, None, security.country]
        yield Settlement(
            security.isin,
            Decimal(share.quantity),
            share.net,
            security.currency,
            block.day,
            block.settles,
            *(sides if block.buy else sides[::-1]),
        )


def _trade(block):
    final = superseded = ()
    if block.event != "bust" and not block.mistaken:
        final = tuple(_settlements(block, block.amended or block.terms))
    if block.event == "bust" or block.amended:
        superseded = tuple(_settlements(block, block.terms))
    style = "program" if block.program else "sliced" if block.terms.fills[-1].order else "single order"
    description = f"{block.event}: {'buy' if block.buy else 'sell'} {block.security.ticker}, {style}"
    return Trade(
        block.reference,
        block.manager,
        block.broker,
        description,
        not block.mistaken,
        final,
        superseded,
        frozenset(block.identifiers),
    )


def build():
    """Build the week; every call gives the same traffic."""
    blocks = make_blocks()
    messages = sorted([*fix_messages(blocks), *file_messages(blocks)], key=lambda message: message.at)
    return Week(
        DAYS,
        PROVIDER,
        dict(ZONES),
        tuple(FIRMS.values()),
        SECURITIES,
        tuple(SSIS.values()),
        tuple(messages),
        tuple(map(_trade, blocks)),
        make_reply(blocks),
    )
