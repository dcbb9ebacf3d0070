"""Monday 2 to Friday 6 November 2026, with Tokyo closed on Tuesday for Culture Day.

The week is model-written from public specifications, before its author had seen the product. The firms,
prices and accounts are invented; the securities and the market charges are real. Change the traffic only
where it violates a public specification or contradicts itself, never to suit the product.
"""

from week_traffic import Week

from . import books, files, firms, fix


def build():
    blocks = books.trade_the_week()
    messages = sorted(
        [*fix.write_messages(blocks), *files.write_files(blocks)], key=lambda message: message.at
    )
    return Week(
        days=firms.DAYS,
        provider_comp_id=firms.PROVIDER_COMP_ID,
        market_zones={country: market.zone for country, market in firms.MARKETS.items()},
        firms=tuple(firms.FIRMS.values()),
        securities=tuple(firms.SECURITIES.values()),
        ssis=tuple(firms.SSIS.values()),
        messages=tuple(messages),
        trades=tuple(books.state_truth(block) for block in blocks),
        reply=fix.Engines(blocks).reply,
    )
