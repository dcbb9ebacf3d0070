"""The messages of the matrix's FIX firms. The traffic is model-written from FIX 4.4, volume 5."""

import re
from datetime import date
from decimal import Decimal

from matrix_books import BOND, DAY
from matrix_desk import Heard
from matrix_firms import BICS

TODAY = f"75={DAY:%Y%m%d}|60={DAY:%Y%m%d}-21:10:00"


def write(desk, said):
    """Return the bytes of the messages."""
    return b"".join(WRITERS[one.kind](desk, one) for one in said)


def read(text):
    """Read a message whose fields end with bars.

    A request is also found in an answer's text, which only a system adapted to Yakujo does.
    """

    def get(tag):
        return re.findall(rf"\|{tag}=([^|]+)", text)

    def read_figures(amounts):
        nets = [Decimal(one) for one in amounts] or [None] * len(get(79))
        lines = tuple(zip(get(79), (int(Decimal(one)) for one in get(80)), nets, strict=False))
        return (lines, Decimal(get(6)[0]), date.fromisoformat(get(64)[0])) if get(6) and get(64) else (lines,)

    if get(35) == ["J"]:
        return [Heard("allocation", get(70)[0], int(get(71)[0]), *read_figures(get(154)))]
    if get(35) == ["AK"] and get(773) == ["2"]:
        return [Heard("confirmation", get(664)[0], int(get(666)[0]), *read_figures(get(118)))]
    asked = re.search(r"asks to \w+ it by ([^:]+): consent", text)
    return [Heard("request", one) for one in asked[1].split(", ")] if asked else []


def fix(desk, kind, *parts):
    """Frame a FIX message. Fields without a value are left out."""
    header = f"35={kind}|49={desk.firm.upper()}|56=YAKUJO|34=2|52={DAY:%Y%m%d}-21:10:00"
    body = "".join(f"{one}\x01" for one in "|".join((header, *parts)).split("|") if one.partition("=")[2])
    raw = f"8=FIX.4.4\x019={len(body)}\x01{body}".encode()
    return raw + b"10=%03d\x01" % (sum(raw) % 256)


def terms(talk, block):
    parties = f"453=2|448={BICS[talk.broker.firm]}|447=B|452=1|448={BICS[talk.manager.firm]}|447=B|452=13"
    security = f"55={talk.tag}|48={talk.isin}|22=4|167=CS|207=XNYS"
    if block.is_bond:
        coupon = f"541={BOND['maturity']:%Y%m%d}|223={BOND['coupon']}"
        security = f"55=[N/A]|48={talk.isin}|22=4|460=3|167=CORP|{coupon}|207=XNYS|423=1"
    return f"54={2 if block.is_sale else 1}|{security}|15=USD|{parties}|{TODAY}|64={block.settles:%Y%m%d}"


def orders(talk, block):
    return f"73={len(block.orders)}|" + "|".join(f"11={talk.tag}{one}" for one in block.orders)


def accounts(block, *, has_amounts):
    fields = [f"53={block.quantity}|6={block.price}"]
    if has_amounts and block.is_bond:
        fields.append(f"157={block.days_accrued}|540={block.accrued(block.quantity)}")
    fields.append(f"78={len(block.funds)}")
    for fund, quantity in block.funds:
        _, fee, net = block.money(quantity)
        amounts = f"154={net}|742={block.accrued(quantity)}" if block.is_bond else f"12={fee}|13=3|154={net}"
        fields += [f"79={fund}|80={quantity}", amounts if has_amounts else ""]
    return "|".join(fields)


def write_8(desk, said):
    (order, quantity, price, ordered, total, average, done), tag = said.fill, desk.talk.tag
    head = f"37={tag}X{order}|11={tag}{order}|17={said.ref}|19={said.earlier}|150={'FGH'[said.action]}"
    state = f"39={2 if total == ordered else 4 if done else 1}|151={0 if done else ordered - total}"
    figures = f"38={ordered}|32={quantity}|31={price}|14={total}|6={average}"
    return fix(desk, "8", head, state, terms(desk.talk, said.block), figures)


def write_j(desk, said):
    talk, block, has_amounts = desk.talk, said.block, said.kind == "J$"
    head = f"70={said.ref}|71={said.action}|72={said.earlier}|796={said.earlier and 1}"
    kind = f"626={1 if has_amounts else 2}|857=1"
    funds = accounts(block, has_amounts=has_amounts)
    return fix(desk, "J", head, kind, orders(talk, block), terms(talk, block), funds)


def write_as(desk, said):
    talk, block = desk.talk, said.block
    head = f"755={said.ref}|70={said.cites}|71={said.action}|795={said.earlier}|796={said.earlier and 1}"
    kind = f"794={3 if said.cites else 4}|87=0|857=1"
    funds = accounts(block, has_amounts=True)
    return fix(desk, "AS", head, kind, orders(talk, block), terms(talk, block), funds)


def write_ak(desk, said):
    talk, block = desk.talk, said.block
    quantity = dict(block.funds)[said.fund]
    head = f"664={said.ref}|772={said.earlier}|666={said.action}|773=2|665=4|70={said.cites}"
    fund = f"80={quantity}|862=1|528=A|863={quantity}|79={said.fund}|6={block.price}"
    gross, fee, net = block.money(quantity)
    extra = f"157={block.days_accrued}|159={block.accrued(quantity)}" if block.is_bond else f"12={fee}|13=3"
    amounts = f"381={gross}|{extra}|118={net}"
    return fix(desk, "AK", head, orders(talk, block), terms(talk, block), fund, amounts)


WRITERS = {
    "8": write_8,
    "J": write_j,
    "J$": write_j,
    "AS": write_as,
    "AK": write_ak,
    "P": lambda desk, said: fix(desk, "P", f"70={said.earlier}", TODAY, "87=0"),
    "P-": lambda desk, said: fix(desk, "P", f"70={said.earlier}", TODAY, "87=1|88=7|58=rejected"),
    "AT": lambda desk, said: fix(desk, "AT", f"755={said.earlier}|70={said.earlier}", TODAY, "87=0"),
    "AU": lambda desk, said: fix(desk, "AU", f"664={said.earlier}", TODAY, "940=3"),
}
