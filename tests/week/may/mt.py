"""ISO 15022: Kisaragino's advices and confirmations, and Glenvarroch's allocations and affirmations."""

import re
from decimal import Decimal

from may.firms import FIRMS, SSIS

FEES = {
    "sec_fee": "REGF",
    "consumption_tax": "COAX",
    "trading_fee": "STEX",
    "stamp_duty": "STAM",
    "sdrt": "STAM",
    "ptm_levy": "LEVY",
    "sfc_levy": "LEVY",
    "afrc_levy": "LEVY",
}


def comma(value):
    """Write a number with its decimal comma."""
    whole, _, fraction = f"{Decimal(value):f}".partition(".")
    return f"{whole},{fraction.rstrip('0')}"


def sequence(name, *lines):
    """Enclose the lines that are not empty."""
    return "\r\n".join((f":16R:{name}", *filter(None, lines), f":16S:{name}"))


def frame(sender, receiver, kind, *sequences):
    """Make a FIN input message between two BICs."""
    head = f"{{1:F01{sender[:8]}A{sender[8:]}0000000000}}{{2:I{kind}{receiver[:8]}X{receiver[8:]}N}}{{4:"
    return "\r\n".join((head, *sequences, "-}"))


def general(booking, reference, at, cancel, counts=()):
    """Write sequence A."""
    return sequence(
        "GENL",
        f":20C::SEME//{reference}{'X' if cancel else ''}",
        ":23G:CANC" if cancel else ":23G:NEWM",
        f":98C::PREP//{at:%Y%m%d%H%M%S}",
        ":22F::TRTR//TRAD",
        *counts,
        sequence("LINK", f":20C::MAST//{booking.block}"),
        sequence("LINK", f":20C::COMM//{booking.order}"),
        cancel and sequence("LINK", f":20C::PREV//{reference}"),
    )


def details(booking, quantities, share=None):
    """Write the details of a block, or of one fund's share."""
    security, manager = booking.security, FIRMS[booking.manager].bic
    client, broker = ("BUYR", "SELL") if booking.buy else ("SELL", "BUYR")
    return sequence(
        "CONFDET" if share else "ORDRDET",
        f":98A::TRAD//{booking.day:%Y%m%d}",
        f":98A::SETT//{booking.settles:%Y%m%d}",
        f":90B::DEAL//ACTU/{security.currency}{comma(booking.price)}",
        f":94B::TRAD//EXCH/{security.mic}",
        share and f":19A::SETT//{security.currency}{comma(share.net)}",
        f":22H::BUSE//{'BUYI' if booking.buy else 'SELL'}",
        len(booking.fills) > 1 and ":22F::PRIC//AVER",
        ":22H::PAYM//APMT",
        sequence("CONFPRTY", f":95P::{client}//{manager}"),
        sequence("CONFPRTY", f":95P::{broker}//{FIRMS[booking.broker].bic}", ":22F::TRCA//AGEN"),
        share and sequence("CONFPRTY", f":95P::INVE//{manager}", f":97A::SAFE//{share.fund}"),
        *(f":36B::{name}//UNIT/{quantity}," for name, quantity in quantities.items()),
        f":35B:ISIN {security.isin}",
        security.name,
    )


def settlement(booking, share):
    """Write the sender's own settlement chain, and the amounts."""
    is_broker, currency = booking.firm == booking.broker, booking.security.currency
    ssi = SSIS[booking.broker if is_broker else share.fund, booking.security.country]
    party, agent = ("SELL", "DEAG") if booking.buy == is_broker else ("BUYR", "REAG")
    scheme = {"US": f"DTCYID/{ssi.participant:0>8}", "GB": f"CRST/{ssi.participant}"}.get(ssi.country)
    amounts = {"DEAL": share.gross, "EXEC": share.commission, **share.fees_by(FEES)}
    return sequence(
        "SETDET",
        ":22F::SETR//TRAD",
        sequence("SETPRTY", f":95P::{party}//{FIRMS[booking.firm].bic}", f":97A::SAFE//{ssi.account}"),
        sequence("SETPRTY", f":95R::{agent}/{scheme}" if scheme else f":95P::{agent}//{ssi.agent}"),
        sequence("SETPRTY", f":95P::PSET//{ssi.place}"),
        *(sequence("AMT", f":19A::{name}//{currency}{comma(amount)}") for name, amount in amounts.items()),
    )


def advice(booking, at, cancel):
    """Write an MT513."""
    currency = booking.security.currency
    fills = [
        sequence(
            "PAFILL", f":36B::PAFI//UNIT/{fill.quantity},", f":90B::DEAL//ACTU/{currency}{comma(fill.price)}"
        )
        for fill in booking.fills
    ]
    totals = f":36B::ORDR//UNIT/{booking.quantity},", ":36B::PREX//UNIT/0,", ":36B::REMI//UNIT/0,"
    return frame(
        FIRMS[booking.broker].bic,
        FIRMS[booking.manager].bic,
        513,
        general(booking, booking.reference, at, cancel),
        sequence("RCAP", *fills, *totals),
        details(booking, {"ADVI": booking.quantity}),
    )


def fund_message(booking, share, at, cancel):
    """Write the broker's MT515 or the manager's MT514."""
    kind, receiver, counts, quantities = 515, booking.manager, (), {"CONF": share.quantity}
    if booking.firm == booking.manager:
        kind, receiver, quantities = 514, booking.broker, {"ALLO": share.quantity, "TQBT": booking.quantity}
        counts = f":99B::ALLO//{share.number:03}", f":99B::TOAL//{len(booking.shares):03}"
    return frame(
        FIRMS[booking.firm].bic,
        FIRMS[receiver].bic,
        kind,
        general(booking, share.reference, at, cancel, counts),
        details(booking, quantities, share),
        settlement(booking, share),
    )


def messages(booking, at):
    """Cancel the previous version, if any, and send this one."""
    old = booking.previous
    advise = booking.firm == booking.broker and (not old or booking.cancelled or old.fills != booking.fills)
    if old:
        yield from ((at, fund_message(old, share, at, cancel=True)) for share in old.shares)
        if advise:
            yield at, advice(old, at, cancel=True)
    if not booking.cancelled:
        if advise:
            yield at, advice(booking, at, cancel=False)
        yield from ((at, fund_message(booking, share, at, cancel=False)) for share in booking.shares)


def reply(desk, text, at):
    """Answer the sender of a FIN message."""

    def find(pattern):
        match = re.search(pattern, text)
        return match[1] if match else ""

    kind, related = find(r"\{2:[IO](\d{3})"), find(r":20C::SEME//([^\r\n]+)")
    sender = find(r"\{2:O\d{13}(\w{12})") or find(r"\{1:F01(\w{12})")
    cancel = ":23G:CANC" in text
    expected = ("514",) if desk.firm.role == "broker" else ("513", "515") if cancel else ("515",)
    if kind not in expected or not related or not sender:
        return []
    link = sequence("LINK", f":13A::LINK//{kind}", f":20C::RELA//{related}")
    figures = (
        find(r":36B::CONF//\w+/([\d,]+)"),
        find(r":19A::SETT//[A-Z]+([\d,]+)"),
        find(r":98.::SETT//(\d+)"),
    )
    if cancel:
        answer, function, lines = 509, "CAST", (link, sequence("STAT", ":25D::CPRC//PACK"))
    elif kind == "514":
        answer, function, lines = 509, "INST", (link, sequence("STAT", ":25D::IPRC//PACK"))
    elif desk.agrees(at, text, *figures):
        answer, function, lines = 517, "NEWM", (f":95P::AFFM//{desk.firm.bic}", link)
    else:
        reason = sequence("REAS", ":24B::NAFI//NARR", ":70D::REAS//DIFFERS FROM OUR BOOKING")
        answer, function, lines = 509, "INST", (link, sequence("STAT", ":25D::AFFM//NAFI", reason))
    body = sequence("GENL", f":20C::SEME//{desk.reference(text)}", f":23G:{function}", *lines)
    return [frame(desk.firm.bic, sender[:8] + sender[9:], answer, body).encode()]
