"""ISO 15022: a manager's MT514 and MT517, a broker's MT513 and MT515, and the MT509 of both."""

import re
from zlib import crc32

from october.blocks import answer_id, in_books
from october.charges import grouped
from october.firms import ssi
from october.markets import MARKETS

FEES = {
    "kel": {"stamp": "STAM", "sfc": "LEVY", "afrc": "LEVY", "trading": "CHAR"},
    "str": {"stamp": "STAM", "sec": "REGF", "ptm": "LEVY", "sfc": "OTHR", "afrc": "OTHR", "trading": "OTHR"},
}


def number(value):
    whole, _, fraction = str(value).partition(".")
    return f"{whole},{fraction.rstrip('0')}"


def sequence(name, *lines):
    return "\r\n".join([f":16R:{name}", *lines, f":16S:{name}"])


def link(qualifier, reference):
    return sequence("LINK", f":20C::{qualifier}//{reference}")


def fin(firm, receiver, kind, parts, serial):
    head = f"{{1:F01{firm.bic[:8]}AXXX0412{serial:06}}}{{2:I{kind}{receiver[:8]}X{receiver[8:]}N}}{{4:"
    return "\r\n".join([head, *parts, "-}"]).encode("latin-1")


def general(booking, reference, cancels=None, counts=()):
    block = booking.block
    lines = [f":20C::SEME//{reference}", ":23G:CANC" if cancels else ":23G:NEWM", ":22F::TRTR//TRAD", *counts]
    lines.append(link("MAST", block.identifier(booking.firm)))
    if booking.firm is block.broker:
        lines.append(link("RELA", block.identifier(block.manager)))
    if cancels:
        lines.append(link("PREV", cancels))
    return sequence("GENL", *lines)


def details(name, booking, quantities, share=None):
    block, security = booking.block, booking.block.security
    client, broker = ("BUYR", "SELL") if block.buy else ("SELL", "BUYR")
    lines = [f":98A::TRAD//{block.day:%Y%m%d}", f":98A::SETT//{booking.terms.settles:%Y%m%d}"]
    lines.append(f":90B::DEAL//ACTU/{security.currency}{number(booking.price)}")
    if booking.firm is block.broker:
        lines.append(f":94B::TRAD//EXCH/{security.mic}")
    if share:
        lines.append(f":19A::SETT//{security.currency}{number(share.net)}")
    lines += [f":22H::BUSE//{'BUYI' if block.buy else 'SELL'}", ":22H::PAYM//APMT"]
    lines.append(sequence("CONFPRTY", f":95P::{client}//{block.manager.bic}"))
    lines.append(sequence("CONFPRTY", f":95P::{broker}//{block.broker.bic}", ":22F::TRCA//AGEN"))
    if share:
        lines.append(sequence("CONFPRTY", f":95P::INVE//{block.manager.bic}", f":97A::SAFE//{share.fund}"))
    lines += [f":36B::{code}//UNIT/{number(quantity)}" for code, quantity in quantities.items()]
    return sequence(name, *lines, f":35B:ISIN {security.isin}", security.name)


def settlement(booking, share):
    block, firm, security = booking.block, booking.firm, booking.block.security
    own = ssi(firm.code, share.fund if firm is block.manager else None, security.country)
    role, scheme = "REAG" if block.buy == (firm is block.manager) else "DEAG", MARKETS[own.country].scheme
    participant = own.participant.zfill(8) if own.country == "US" else own.participant
    agent = f":95R::{role}/{scheme}/{participant}" if scheme else f":95P::{role}//{own.agent}"
    lines = [":22F::SETR//TRAD", sequence("SETPRTY", agent), sequence("SETPRTY", f":95P::PSET//{own.place}")]
    amounts = {"DEAL": share.gross, "EXEC": share.commission} | grouped(share.fees, FEES[firm.code])
    for code, amount in amounts.items():
        lines.append(sequence("AMT", f":19A::{code}//{security.currency}{number(amount)}"))
    return sequence("SETDET", *lines)


def series(booking, rows, cancel):
    for n, (reference, share) in enumerate(rows, 1):
        kind, counts, quantities = 515, (), {"CONF": share.quantity}
        if booking.firm.role == "manager":
            kind, counts = 514, (f":99B::ALLO//{n:03}", f":99B::TOAL//{len(rows):03}")
            quantities = {"ALLO": share.quantity, "TQBT": booking.quantity}
        own = booking.block.identifier(booking.firm, f"-C{n}") if cancel else reference
        head = general(booking, own, reference if cancel else None, counts)
        yield kind, [head, details("CONFDET", booking, quantities, share), settlement(booking, share)]


def advice(booking, cancel):
    references = [booking.block.identifier(booking.firm, f"-E{booking.version}")]
    if cancel:
        references.insert(0, booking.block.identifier(booking.firm, "-EC"))
    return 513, [general(booking, *references), details("ORDRDET", booking, {"ADVI": booking.quantity})]


def bodies(booking):
    old = booking.previous
    yield from series(old, booking.withdrawn, cancel=True)
    if booking.firm.role == "broker" and (not old or booking.cancelled or old.price != booking.price):
        if old:
            yield advice(old, cancel=True)
        if not booking.cancelled:
            yield advice(booking, cancel=False)
    yield from series(booking, booking.added, cancel=False)


def write(firm, bookings):
    queue = [(booking, *body) for booking in bookings for body in bodies(booking)]
    for serial, (booking, kind, parts) in enumerate(queue, 20418):
        other = booking.block.manager if firm.role == "broker" else booking.block.broker
        yield booking.message(fin(firm, other.bic, kind, parts, serial))


def reply(blocks, firm, raw, now):
    def first(pattern):
        return re.findall(pattern, raw.decode("latin-1"))[0]

    direction, kind = first(r"\{2:([IO])(\d{3})")
    if kind != ("514" if firm.role == "broker" else "515"):
        return []
    address = first(r"\{1:F01(\w{12})" if direction == "I" else r"\{2:O\d{13}(\w{12})")
    reference = first(r":20C::SEME//([^\r\n]+)")
    related = sequence("LINK", f":13A::LINK//{kind}", f":20C::RELA//{reference}")
    answer, cancel = 509, first(r":23G:(\w{4})") == "CANC"
    if firm.role == "broker":
        function, status = ("CAST", "CPRC") if cancel else ("INST", "IPRC")
        lines = [f":23G:{function}", related, sequence("STAT", f":25D::{status}//PACK")]
    elif cancel:
        return []
    else:
        quantity = first(r":36B::CONF//\w{4}/([\d,]+)").replace(",", ".")
        net = first(r":19A::SETT//N?[A-Z]{3}([\d,]+)").replace(",", ".")
        if in_books(blocks, firm, now, quantity, net, first(r":98[AC]::SETT//(\d{8})")):
            answer, lines = 517, [":23G:NEWM", f":95P::AFFM//{firm.bic}", related]
        else:
            lines = [":23G:INST", related, sequence("STAT", ":25D::AFFM//NAFI")]
    body = sequence("GENL", f":20C::SEME//{answer_id(firm, raw)}", *lines)
    return [fin(firm, address[:8] + address[9:], answer, [body], crc32(raw) % 1000000)]
