"""FIX 4.4: a manager's allocations, a broker's confirmations, and their engines."""

from datetime import UTC

from october.blocks import in_books
from october.charges import grouped
from october.firms import PROVIDER_COMP_ID

FEES = {"stamp": 5, "ptm": 6, "sfc": 6, "afrc": 1, "sec": 1, "trading": 4}


def stamp(at):
    return f"{at.astimezone(UTC):%Y%m%d-%H:%M:%S}.000"


def encode(firm, kind, at, fields, sequence=1):
    """Frame a message. A live session must renumber it, since replies fall between the others."""
    header = [(35, kind), (49, firm.comp_id), (56, PROVIDER_COMP_ID), (34, sequence), (52, stamp(at))]
    body = "".join(f"{tag}={value}\x01" for tag, value in header + fields if value not in (None, ""))
    raw = f"8=FIX.4.4\x019={len(body)}\x01{body}".encode("latin-1")
    return raw + b"10=%03d\x01" % (sum(raw) % 256)


def instrument(security, cusip=None):
    return [(55, security.ticker), (48, cusip or security.sedol), (22, 1 if cusip else 2), (167, "CS")]


def orders(booking):
    block = booking.block
    return [
        (73, 1),
        (11, block.identifier(block.manager)),
        (37, block.identifier(block.broker)),
        (38, booking.quantity),
    ]


def parties(block, client, source):
    return [(453, 2), (448, block.broker.bic), (447, "B"), (452, 1), (448, client), (447, source), (452, 13)]


def fees(share, currency):
    totals = grouped(share.fees, FEES)
    fields = [(136, len(totals) or None)]
    for code, amount in totals.items():
        fields += [(137, amount), (138, currency), (139, code)]
    return fields


def allocation(booking):
    block, firm, security = booking.block, booking.firm, booking.block.security
    fields = [(70, block.identifier(firm, f"-A{booking.version}")), (71, booking.action(0, 1, 2)), (626, 1)]
    if booking.previous:
        fields += [(72, block.identifier(firm, f"-A{booking.version - 1}")), (796, 1)]
    fields += [(857, 1), *orders(booking), (799, booking.price), (800, booking.quantity)]
    fields += [(54, 1 if block.buy else 2), *instrument(security), (207, security.mic)]
    fields += [(53, booking.quantity), (6, booking.price), (15, security.currency)]
    fields += [*parties(block, firm.bic, "B"), (75, f"{block.day:%Y%m%d}"), (60, stamp(booking.at))]
    fields += [(64, f"{booking.terms.settles:%Y%m%d}"), (381, sum(row.figures.gross for row in booking.rows))]
    fields += [(118, sum(row.figures.net for row in booking.rows)), (78, len(booking.rows))]
    for reference, share in booking.rows:
        fields += [(79, share.fund), (80, share.quantity), (467, reference), (12, share.commission), (13, 3)]
        fields += [(153, share.price), (154, share.net), *fees(share, security.currency)]
    return fields


def confirmation(booking, row, cancel=None):
    block, share, security = booking.block, row.figures, booking.block.security
    fields = [(664, row.reference), (666, 0)]
    if cancel:
        fields = [(664, cancel), (772, row.reference), (666, 2), (58, "CANCELLED AS AGREED")]
    fields += [(773, 2), (650, "Y"), (665, 4)]
    fields += parties(block, booking.firm.counterparties[block.manager.code], "D")
    fields += [*orders(booking), (60, stamp(booking.at)), (75, f"{block.day:%Y%m%d}")]
    fields += [*instrument(security, security.cusip), (107, security.name), (711, 0), (555, 0)]
    fields += [(80, share.quantity), (54, 1 if block.buy else 2), (15, security.currency)]
    fields += [(862, 1), (528, "A"), (863, share.quantity), (79, share.fund), (6, share.price)]
    fields += [(381, share.gross), (118, share.net), (64, f"{share.settles:%Y%m%d}")]
    return [*fields, (12, share.commission), (13, 3), *fees(share, security.currency)]


def bodies(booking):
    if booking.firm.role == "manager":
        yield "J", allocation(booking)
        return
    for n, row in enumerate(booking.withdrawn, 1):
        yield "AK", confirmation(booking, row, booking.block.identifier(booking.firm, f"-X{n}"))
    for row in booking.added:
        yield "AK", confirmation(booking, row)


def write(firm, bookings):
    queue = [(booking, *body) for booking in bookings for body in bodies(booking)]
    for sequence, (booking, kind, fields) in enumerate(queue, 2):
        yield booking.message(encode(firm, kind, booking.at, fields, sequence))


def reply(blocks, firm, raw, now):
    tags = dict(part.split("=", 1) for part in raw.decode("latin-1").split("\x01") if "=" in part)
    kind, dates = tags["35"], [(75, tags["75"]), (60, stamp(now))]
    if kind == "J":
        return [encode(firm, "P", now, [(70, tags["70"]), *dates, (87, 3)])]
    if kind == "AS":
        return [
            encode(firm, "AT", now, [(755, tags["755"]), (70, tags.get("70", tags["755"])), *dates, (87, 3)])
        ]
    if kind != "AK" or firm.role != "manager":
        return []
    statuses = [[(940, 1)]]
    if tags["666"] != "2" and tags["773"] == "2":
        agreed = in_books(blocks, firm, now, tags["80"], tags["118"], tags.get("64"))
        statuses.append([(940, 3)] if agreed else [(940, 2), (774, 99), (58, "DIFFERS FROM OUR ALLOCATION")])
    return [encode(firm, "AU", now, [(664, tags["664"]), *dates, *status]) for status in statuses]
