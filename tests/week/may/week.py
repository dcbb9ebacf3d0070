"""Put the week together: the messages, the truth and the engines."""

import re
from collections import Counter, defaultdict
from dataclasses import replace
from decimal import Decimal
from zoneinfo import ZoneInfo

from week_traffic import Message, Settlement, Trade, Week

from may import files, fix, iso, mt
from may.books import tariffs
from may.business import stories
from may.desk import Desk
from may.firms import FIRMS, PROVIDER, SSIS
from may.markets import DAYS, LISTINGS, MARKETS

WRITERS = {
    "ash": fix.executions,
    "pen": fix.allocation,
    "kis": mt.messages,
    "gle": mt.messages,
    "vel": iso.messages,
    "lim": iso.messages,
}
EXPORTS = {"nag": files.json_file, "cor": files.xml_file}
ENGINES = {"FIX.4.4": fix.reply, "MT": mt.reply, "ISO20022": iso.reply}


def traffic(sent):
    """Write everything that the firms send unprompted, in order."""
    drafts, batches, counts = [], defaultdict(list), Counter()
    for at, booking in sent:
        if booking.firm in EXPORTS:
            batches[at, booking.firm].append(booking)
            continue
        for when, text in WRITERS[booking.firm](booking, at):
            drafts.append((when, booking.firm, [booking], None, text))
    for (at, code), bookings in batches.items():
        drafts.append((at, code, bookings, *EXPORTS[code](bookings, at)))
    for when, code, bookings, name, text in sorted(drafts, key=lambda draft: draft[0]):
        firm = FIRMS[code]
        at = when.astimezone(ZoneInfo(firm.zone))
        counts[code, at.date()] += 1
        content = fix.frame(firm, at, text, counts[code, at.date()] + 1) if firm.comp_id else text.encode()
        yield Message(at, at.date(), code, content, tuple(each.trade for each in bookings), name)


def settlements(booking):
    """List what a broker's booking settles."""
    security, dates = booking.security, (booking.day, booking.settles)
    for share in booking.shares:
        fund, broker = SSIS[share.fund, security.country], SSIS[booking.broker, security.country]
        parties = (fund, broker) if booking.buy else (broker, fund)
        yield Settlement(
            security.isin, Decimal(share.quantity), share.net, security.currency, *dates, *parties
        )


def identifiers(story, messages):
    """Collect a block's references, with those that the FIX broker keeps for its confirmations."""
    first = story.sent[0][1]
    text = " ".join(message.content.decode() for message in messages if first.trade in message.trades)
    found = {first.order}
    for _, booking in story.sent:
        found.update(re.findall(booking.block + r"[\w-]*", text))
    if first.broker == "ash":
        for version in range(1, 5):
            for share in replace(first, version=version).shares:
                found.update((share.reference, share.reference + "X"))
    return frozenset(found)


def truth(story, messages):
    """Say what really happened to a block."""
    last = [booking for _, booking in story.sent if booking.firm == booking.broker][-1]
    summary = f"{'Buy' if last.buy else 'Sell'} {last.quantity} {last.security.name}"
    return Trade(
        reference=last.trade,
        manager=last.manager,
        broker=last.broker,
        description=f"{summary}; {story.event}" if story.event else summary,
        sound=story.sound,
        settlements=tuple(settlements(last)) if story.settles else (),
        superseded=tuple(settlements(last.previous)) if story.sound and last.previous else (),
        identifiers=identifiers(story, messages),
    )


def build():
    """Build the week. The FIX broker's engine remembers what it confirmed, so build afresh for each run."""
    told = stories()
    sent = [each for story in told for each in story.sent]
    messages = tuple(traffic(sent))
    desks = {code: Desk(firm, [booking for _, booking in sent]) for code, firm in FIRMS.items()}

    def reply(code, raw, at):
        engine = ENGINES.get(FIRMS[code].channel)
        return engine(desks[code], raw.decode(errors="replace"), at) if engine else []

    return Week(
        days=DAYS,
        provider_comp_id=PROVIDER,
        market_zones={country: market.zone for country, market in MARKETS.items()},
        firms=tuple(FIRMS.values()),
        securities=tuple(listing.security for listing in LISTINGS),
        ssis=tuple(SSIS.values()),
        messages=messages,
        trades=tuple(truth(story, messages) for story in told),
        reply=reply,
        tariffs=tuple(tariffs()),
    )
