"""An ordinary week, 26 to 30 April 2027. Tokyo is closed on Thursday for Showa Day.

The week is model-written from public specifications by an author who had seen neither the product nor the
other week. The firms, custodians and prices are invented; the securities and depositories are real.
"""

from week_traffic import Settlement, Trade, Week

from .dealing import deal
from .engines import Engines
from .files import file_messages
from .firms import FIRMS, PROVIDER, SSIS
from .fix import fix_messages
from .markets import DAYS, SECURITIES, ZONES


def build():
    """Return the week. Every call gives the same traffic."""
    blocks = deal()
    messages = sorted(fix_messages(blocks) + file_messages(blocks), key=lambda message: message.at)
    return Week(
        days=DAYS,
        provider_comp_id=PROVIDER,
        market_zones=dict(ZONES),
        firms=tuple(FIRMS.values()),
        securities=SECURITIES,
        ssis=tuple(SSIS.values()),
        messages=tuple(messages),
        trades=tuple(_trade(block) for block in blocks),
        reply=Engines(blocks).reply,
    )


def _agreed(block, index):
    terms = block.broker_book[index].terms
    if terms is None or terms != block.manager_book[index].terms:
        return ()
    security, settlements = block.security, []
    for share in block.shares(terms):
        fund = SSIS[block.manager, share.fund, security.country]
        broker = SSIS[block.broker, None, security.country]
        parties = (fund, broker) if block.buys else (broker, fund)
        dates = (block.day, terms.settles)
        settlements.append(
            Settlement(security.isin, share.quantity, share.net, security.currency, *dates, *parties)
        )
    return tuple(settlements)


def _trade(block):
    final = _agreed(block, -1)
    summary = f"{block.day:%a} {block.side} {block.quantity} {block.security.ticker}, {block.style}"
    return Trade(
        reference=block.reference,
        manager=block.manager,
        broker=block.broker,
        description=f"{summary}; {block.note}" if block.note else summary,
        sound=[entry.terms for entry in block.broker_book] == [entry.terms for entry in block.manager_book],
        settlements=final,
        superseded=tuple(settlement for settlement in _agreed(block, 0) if settlement not in final),
        identifiers=frozenset(block.identifiers.values()),
    )
