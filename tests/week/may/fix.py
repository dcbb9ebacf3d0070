"""FIX 4.4: Ashwenden's fills and confirmations, and Penniquot's allocations and affirmations.

A body is written as text, with a bar after each field.
"""

import re
from dataclasses import replace
from datetime import UTC
from decimal import Decimal

from may.books import average, rounded
from may.desk import number
from may.firms import FIRMS, PROVIDER

FEES = {
    "sec_fee": 1,
    "consumption_tax": 2,
    "trading_fee": 4,
    "stamp_duty": 5,
    "sdrt": 5,
    "ptm_levy": 6,
    "sfc_levy": 6,
    "afrc_levy": 7,
}


def stamp(at):
    """Write a UTC timestamp."""
    return f"{at.astimezone(UTC):%Y%m%d-%H:%M:%S}"


def frame(firm, at, body, sequence=1):
    """Add the header and the trailer to a body that starts with its type."""
    kind, rest = body.split("|", 1)
    inner = f"{kind}|49={firm.comp_id}|56={PROVIDER}|34={sequence}|52={stamp(at)}|{rest}"
    raw = f"8=FIX.4.4|9={len(inner.encode())}|{inner}".replace("|", "\x01").encode()
    return raw + b"10=%03d\x01" % (sum(raw) % 256)


def terms(booking):
    """Write the parties, security, side and dates."""
    security = booking.security
    code, source = security.isin, 4
    if booking.firm == "pen":
        code, source = (security.cusip, 1) if security.cusip else (security.sedol, 2)
    return (
        f"453=2|448={FIRMS[booking.broker].bic}|447=B|452=1|448={FIRMS[booking.manager].bic}|447=B|452=13|"
        f"55={security.ticker}|48={code}|22={source}|167=CS|207={security.mic}|54={1 if booking.buy else 2}|"
        f"15={security.currency}|75={booking.day:%Y%m%d}|64={booking.settles:%Y%m%d}|"
    )


def fees(booking, share):
    """Write the group of fees."""
    currency = booking.security.currency
    rows = [f"137={amount}|138={currency}|139={FEES[kind]}|" for kind, amount in share.fees.items()]
    return f"136={len(rows)}|{''.join(rows)}" if rows else ""


def executions(booking, at):
    """Report the fills as they happen, or the correction of one."""
    old = booking.previous
    for index, fill in enumerate(booking.fills, 1):
        if old and old.fills[index - 1] == fill:
            continue
        done = booking.fills if old else booking.fills[:index]
        total = sum(each.quantity for each in done)
        kind = f"19={old.reference}E{index}|150=G" if old else "150=F"
        when = at if old else fill.at
        body = (
            f"35=8|37={booking.block}|11={booking.order}|17={booking.reference}E{index}|{kind}|"
            f"39={2 if total == booking.quantity else 1}|{terms(booking)}38={booking.quantity}|40=1|"
            f"32={fill.quantity}|31={fill.price}|30={booking.security.mic}|29=1|14={total}|"
            f"151={booking.quantity - total}|6={rounded(average(done), 6)}|60={stamp(when)}|"
        )
        yield when, body


def allocation(booking, at):
    """Write an allocation instruction, its replacement or its cancellation."""
    old = booking.previous
    shares = old.shares if booking.cancelled else booking.shares
    kind = f"71={2 if booking.cancelled else 1}|72={old.reference}|796=1" if old else "71=0"
    body = (
        f"35=J|70={booking.reference}|{kind}|626=1|857=1|73=1|11={booking.order}|"
        f"37={replace(booking, firm=booking.broker).block}|38={booking.quantity}|{terms(booking)}"
        f"53={booking.quantity}|6={booking.price}|60={stamp(at)}|381={sum(each.gross for each in shares)}|"
        f"118={sum(each.net for each in shares)}|78={len(shares)}|"
    )
    for share in shares:
        body += (
            f"79={share.fund}|80={share.quantity}|467={share.reference}|12={share.commission}|13=3|"
            f"153={booking.price}|154={share.net}|{fees(booking, share)}"
        )
    yield at, body


def confirmations(booking, links, alloc_id, at, *, cancel=False):
    """Confirm each fund of an allocation, or cancel those confirmations."""
    for share, link in zip(booking.shares, links, strict=False):
        own = f"{share.reference}X|772={share.reference}|666=2" if cancel else f"{share.reference}|666=0"
        individual = f"467={link}|" if link else ""
        yield (
            f"35=AK|664={own}|773=2|650=Y|665=4|73=1|11={booking.order}|37={booking.block}|70={alloc_id}|"
            f"{individual}60={stamp(at)}|{terms(booking)}711=0|555=0|80={share.quantity}|"
            f"862=1|528=A|863={share.quantity}|79={share.fund}|6={booking.price}|381={share.gross}|"
            f"118={share.net}|12={share.commission}|13=3|{fees(booking, share)}"
        )


def fields(text):
    """Read the first value of each tag."""
    return {int(tag): value for tag, value in reversed(re.findall(r"\x01(\d+)=([^\x01|]+)", text))}


def examine(desk, text, split, at):
    """Find the order that an allocation is for: the booking, or else the AllocRejCode."""
    tags = fields(text)
    orders = desk.live(at, text)
    tests = (
        (5, lambda each: (tags.get(75), tags.get(54) == "1") == (f"{each.day:%Y%m%d}", each.buy)),
        (0, lambda each: all(fund in FIRMS[each.manager].funds for fund, _ in split)),
        (1, lambda each: each.quantity == number(tags.get(53))),
        (8, lambda each: each.quantity == sum(quantity for _, quantity in split)),
        (2, lambda each: abs(each.price - number(tags.get(6))) <= Decimal("0.0001")),
    )
    for code, test in tests:
        orders = list(filter(test, orders))
        if not orders:
            return None, code
    return orders[0], None


def answer_allocation(desk, text, at):
    """Acknowledge an allocation, withdraw what it replaces, and confirm it."""
    tags = fields(text)
    rows = [fields(part) for part in re.split(r"(?=\x0179=)", text)[1:]]
    split = tuple((row.get(79), int(number(row.get(80)))) for row in rows)
    ack = f"35=P|70={tags[70]}|75={tags.get(75, stamp(at)[:8])}|60={stamp(at)}|"
    yield ack + "87=3|"
    booking, refusal = (None, None) if tags.get(71) == "2" else examine(desk, text, split, at)
    if refusal is not None:
        yield ack + f"87=1|88={refusal}|"
        return
    yield ack + "87=0|"
    if tags.get(72) in desk.confirmed:
        yield from confirmations(*desk.confirmed[tags[72]], tags[70], at, cancel=True)
    if booking:
        rounds = desk.rounds.setdefault(booking.number, {})
        version = rounds.setdefault((tags[70], split, booking.price), len(rounds) + 1)
        links = [row.get(467) for row in rows]
        desk.confirmed[tags[70]] = replace(booking, split=split, version=version), links
        yield from confirmations(*desk.confirmed[tags[70]], tags[70], at)


def answer_confirmation(desk, text, at):
    """Acknowledge a confirmation, and affirm or reject it."""
    tags = fields(text)
    ack = f"35=AU|664={tags[664]}|75={tags.get(75, stamp(at)[:8])}|60={stamp(at)}|"
    yield ack + "940=1|"
    if tags.get(666) != "2" and tags.get(773) != "1":
        good = desk.agrees(at, text, tags.get(80), tags.get(118), tags.get(64))
        yield ack + ("940=3|573=0|" if good else "940=2|774=99|58=Differs from our booking|")


def reply(desk, text, at):
    """Answer as a FIX engine."""
    tags, bodies = fields(text), ()
    if desk.firm.role == "broker" and tags.get(35) == "J" and 70 in tags:
        bodies = answer_allocation(desk, text, at)
    if desk.firm.role == "manager" and tags.get(35) == "AK" and 664 in tags:
        bodies = answer_confirmation(desk, text, at)
    return [frame(desk.firm, at, body) for body in bodies]
