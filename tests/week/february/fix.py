"""The FIX firms' drop copies, allocations, confirmations and automatic replies."""

from collections import Counter
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal

from week_traffic import Message

from .book import average, shares, total
from .world import FIRMS, PROVIDER, later, moment

_FEES = {"sec": 1, "stamp": 5, "levy": 6, "tax": 9}


def _text(value):
    if isinstance(value, datetime):
        return value.astimezone(UTC).strftime("%Y%m%d-%H:%M:%S.%f")[:-3]
    if isinstance(value, date):
        return f"{value:%Y%m%d}"
    return f"{value.normalize():f}" if isinstance(value, Decimal) else str(value)


def _wire(code, kind, sequence, at, fields):
    header = [(35, kind), (49, FIRMS[code].comp_id), (56, PROVIDER), (34, sequence), (52, at)]
    body = "".join(f"{tag}={_text(value)}\x01" for tag, value in header + fields if value is not None)
    data = f"8={FIRMS[code].channel}\x019={len(body)}\x01{body}".encode("latin-1")
    return data + b"10=%03d\x01" % (sum(data) % 256)


def _common(block, code):
    share = block.security
    number, source = share.isin, 4
    if code == "larkspur":
        number, source = (share.cusip, 1) if share.cusip else (share.sedol, 2)
    elif code == "kitano":
        number, source = share.sedol, 2
    market = share.mic
    if FIRMS[code].channel == "FIX.4.2":
        market = {"XTKS": "T", "XNYS": "N", "XNAS": "O"}[market]
    return [
        (54, 1 if block.buy else 2),
        (55, share.ticker),
        (48, number),
        (22, source),
        (207, market),
        (15, share.currency),
        (75, block.day),
        (64, block.settles),
    ]


def _parties(block, code):
    if code == block.manager:
        client = [(448, FIRMS[code].bic), (447, "B"), (452, 13)]
    else:
        client = [(448, FIRMS[code].counterparties[block.manager]), (447, "D"), (452, 3)]
    if code == "kitano":
        return [(109, client[0][1]), (76, "KTND")]
    return [(453, 2), (448, FIRMS[block.broker].bic), (447, "B"), (452, 1), *client]


def _charges(block, share, net_tag):
    fields = [(12, share.commission), (13, 3), (net_tag, share.net), (136, len(share.fees) or None)]
    for kind, amount in share.fees.items():
        fields += [(137, amount), (138, block.security.currency), (139, _FEES[kind])]
    return fields


def _orders(block, terms, detailed):
    orders = sorted({fill.order for fill in terms.fills})
    fields = [(73, len(orders))]
    for order in orders:
        fills = [fill for fill in terms.fills if fill.order == order]
        fields += [*zip((11, 37), block.order_ids(order), strict=False), (66, block.program)]
        if detailed:
            fields += [(38, total(fills)), (799, average(block, fills)), (800, total(fills))]
    return fields


def _execution(block, terms, index, at, action="F"):
    fill, bust = terms.fills[index], action == "H"
    ordered = total(f for f in terms.fills if f.order == fill.order)
    done = [f for f in terms.fills[: index if bust else index + 1] if f.order == fill.order]
    status = 4 if bust else 2 if total(done) == ordered else 1
    prefix = block.broker[0].upper() + "X"
    original = block.name(prefix, f"{index + 1:03}")
    fields = [*zip((11, 37), block.order_ids(fill.order), strict=False), *_parties(block, block.broker)]
    if action == "F":
        fields += [(17, original)]
    else:
        fields += [(17, block.name(prefix, f"{index + 501}")), (19, original)]
    fields += [(20, "FHG".index(action)), (150, status)] if block.broker == "kitano" else [(150, action)]
    return (
        at,
        block.broker,
        "8",
        [
            *fields,
            (39, status),
            (66, block.program),
            *_common(block, block.broker),
            (38, ordered),
            (40, 1),
            (59, 0),
            (32, fill.quantity),
            (31, fill.price),
            (30, "T" if block.broker == "kitano" else block.security.mic),
            (29, 1),
            (151, 0 if bust else ordered - total(done)),
            (14, total(done)),
            (6, average(block, done)),
            (60, at),
        ],
    )


def _allocation_id(block, version):
    return block.name(block.manager[0].upper() + "AL", f"-{version}")


def _allocation(block, terms, at, action=0, version=1):
    code, parts = block.manager, shares(block, terms)
    modern = code == "larkspur"
    fields = [
        (70, _allocation_id(block, version)),
        (71, action),
        (72, _allocation_id(block, 1) if action else None),
    ]
    if modern:
        fields += [(626, 1), (796, (None, 1, 2)[action]), (857, 1), *_parties(block, code)]
    fields += [
        *_orders(block, terms, modern),
        *_common(block, code),
        (53, total(parts)),
        (6, average(block, terms.fills)),
        (60, at),
        (381, total(parts, "gross")),
        (118, total(parts, "net")),
        (78, len(parts)),
    ]
    for i, share in enumerate(parts, 1):
        own = (76, FIRMS[code].counterparties[block.broker])
        if modern:
            own = (467, block.name("LT", f"-{version}{i}"))
        fields += [(79, share.fund), (80, share.quantity), own, *_charges(block, share, 154)]
    return at, code, "J", fields


def _confirmations(block, terms, at, version=1, *, cancel=False):
    for i, share in enumerate(shares(block, terms), 1):
        fields = [
            (664, block.name("HC", f"-{version}{i}{'X' if cancel else ''}")),
            (772, block.name("HC", f"-{version}{i}") if cancel else None),
            (666, 2 if cancel else 0),
            (773, 2),
            (650, "Y"),
            (665, 4),
            *_parties(block, "harlow"),
            *_orders(block, terms, detailed=False),
        ]
        if FIRMS[block.manager].comp_id:
            fields.append((70, _allocation_id(block, version)))
        if block.manager == "larkspur":
            fields.append((467, block.name("LT", f"-{version}{i}")))
        yield (
            at,
            "harlow",
            "AK",
            [
                *fields,
                (60, at),
                *_common(block, "harlow"),
                (80, share.quantity),
                (862, 1),
                (528, "A"),
                (863, share.quantity),
                (79, share.fund),
                (6, average(block, terms.fills)),
                (381, share.gross),
                (58, block.event.upper() if cancel else None),
                *_charges(block, share, 118),
            ],
        )


def _original(block):
    country = block.security.country
    at = moment(country, block.day, *{"JP": (15, 50), "GB": (16, 45), "US": (16, 15)}[country])
    if (block.manager, country) == ("larkspur", "JP"):
        at = moment("US", block.day, 7, 30)
    if (block.manager, country) == ("aoba", "US"):
        at = moment("JP", later("JP", block.day), 8, 20)
    at += timedelta(seconds=block.number * 397 % 1500)
    if FIRMS[block.broker].comp_id and block.manager != "wren":
        for index, fill in enumerate(block.terms.fills):
            yield _execution(block, block.terms, index, fill.at)
    if FIRMS[block.manager].comp_id:
        yield _allocation(block, block.mistaken or block.terms, at)
    if block.broker == "harlow":
        yield from _confirmations(block, block.terms, at + timedelta(minutes=9))


def _amendment(block):
    country = block.security.country
    at, step = moment(country, later(country, block.day), 9, block.number % 30), timedelta(minutes=4)
    if FIRMS[block.broker].comp_id:
        if not block.amended:
            for index in reversed(range(len(block.terms.fills))):
                yield _execution(block, block.terms, index, at, "H")
        elif block.amended.fills != block.terms.fills:
            yield _execution(block, block.amended, len(block.terms.fills) - 1, at, "G")
    if block.manager == "larkspur":
        yield _allocation(block, block.amended or block.terms, at + 2 * step, 1 if block.amended else 2, 2)
    elif block.manager == "aoba":
        yield _allocation(block, block.terms, at + 2 * step, 2, 2)
        if block.amended:
            yield _allocation(block, block.amended, at + 3 * step, 0, 3)
    if block.broker == "harlow":
        yield from _confirmations(block, block.terms, at + 4 * step, cancel=True)
        if block.amended:
            yield from _confirmations(block, block.amended, at + 5 * step, 2)


def fix_messages(blocks):
    """Yield all FIX traffic, numbered in each sender's order."""
    drafts, sequences = [], Counter()
    for block in blocks:
        drafts += [(*draft, block) for draft in _original(block)]
        if block.amended or block.event == "bust":
            drafts += [(*draft, block) for draft in _amendment(block)]
    for at, code, kind, fields, block in sorted(drafts, key=lambda draft: draft[0]):
        day = (at + timedelta(hours=9 if FIRMS[code].zone == "Asia/Tokyo" else -5)).date()
        sequences[code, day] += 1
        content = _wire(code, kind, sequences[code, day] + 1, at, fields)
        yield Message(at, day, code, content, (block.reference,))


def make_reply(blocks):
    """Make the engines' answering function. The session must number the answers."""
    booked = {
        (share.fund, _text(block.day), share.net)
        for block in blocks
        if block.manager == "larkspur"
        for terms in (block.mistaken or block.terms, block.amended)
        if terms
        for share in shares(block, terms)
    }

    def reply(code, content, at):
        """Acknowledge an allocation, or check a confirmation against the manager's own books."""
        tags = dict(item.partition("=")[::2] for item in content.decode("latin-1").split("\x01"))
        dates = [(75, tags.get("75", at.date())), (60, at)]
        if tags.get("35") == "J" and code == "harlow" and "70" in tags:
            return [_wire(code, "P", 1, at, [(70, tags["70"]), *dates, (87, 3)])]
        if tags.get("35") != "AK" or code != "larkspur" or "664" not in tags:
            return []
        answers = [[(940, 1)]]
        if tags.get("666") != "2" and tags.get("773") == "2":
            known = (tags.get("79"), tags.get("75"), Decimal(tags.get("118", 0))) in booked
            answers.append([(940, 3)] if known else [(940, 2), (774, 99), (58, "NET MONEY NOT AS BOOKED")])
        return [_wire(code, "AU", 1, at, [(664, tags["664"]), *dates, *answer]) for answer in answers]

    return reply
