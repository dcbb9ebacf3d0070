"""FIX tag-value messages, and the session that numbers them."""

from collections import Counter
from datetime import UTC

from august.firms import FIRMS, PROVIDER_COMP_ID
from august.system import Statement, System, read_date, read_number

SOH = "\x01"
FEE_TYPES = {
    "SEC_FEE": 1,
    "AFRC_LEVY": 1,
    "TRADING_FEE": 4,
    "STAMP_DUTY": 5,
    "PTM_LEVY": 6,
    "SFC_LEVY": 6,
    "CONSUMPTION_TAX": 9,
}
NAMING_TAGS = (11, 37, 48, 55, 79, 198, 455)


def timestamp(at):
    """Write a UTCTimestamp with milliseconds."""
    return f"{at.astimezone(UTC):%Y%m%d-%H:%M:%S.%f}"[:-3]


def side(block):
    """Return the Side of the funds in a block."""
    return 1 if block.buys else 2


def is_routed(block):
    """Tell whether a block's order went from the manager to the broker by FIX."""
    return all(FIRMS[firm].comp_id for firm in (block.manager, block.broker))


def instrument(security):
    """Return the fields that name a share by its ISIN."""
    return [(55, security.ticker), (48, security.isin), (22, 4), (207, security.mic)]


def charge_fields(contract):
    """Return a contract's commission as an absolute amount."""
    return [(12, contract.commission), (13, 3)]


def fee_fields(contract, currency):
    """Return a contract's group of taxes and levies."""
    fields = [(136, len(contract.fees) or None)]
    for name, amount in contract.fees.items():
        fields += [(137, amount), (138, currency), (139, FEE_TYPES[name])]
    return fields


def parse(content):
    """Return a message's tags and values in order."""
    fields = (field.partition("=") for field in content.decode("latin-1").split(SOH))
    return [(int(tag), value) for tag, _, value in fields if tag.isdecimal()]


def split_accounts(fields):
    """Return the fields before the first AllocAccount, and those from each AllocAccount to the next."""
    parts = [[]]
    for field in fields:
        if field[0] == 79:
            parts.append([])
        parts[-1].append(field)
    return parts[0], parts[1:]


def read_statement(fields, quantity_tag, net_tag):
    """Return what some fields say about a block or a fund."""
    values = dict(fields)
    return Statement(
        names=frozenset(value for tag, value in fields if tag in NAMING_TAGS),
        buys=values.get(54) in ("1", "3"),
        trade_date=read_date(values.get(75)),
        settlement_date=read_date(values.get(64)),
        quantity=read_number(values.get(quantity_tag)),
        price=read_number(values.get(6)),
        net=read_number(values.get(net_tag)),
    )


class FixSystem(System):
    """A system behind a FIX session that resets at local midnight.

    A day's own messages are numbered from 2. Replies cannot be foreseen, so they take the numbers after them.
    """

    def __init__(self, firm, blocks):
        super().__init__(firm, blocks)
        self.sent = Counter()  # by day

    def frame(self, kind, fields, at):
        """Return a whole message of a MsgType, without the fields whose value is None."""
        day = self.business_day(at)
        self.sent[day] += 1
        header = [(35, kind), (49, self.firm.comp_id), (56, PROVIDER_COMP_ID)]
        header += [(34, self.sent[day] + 1), (52, timestamp(at))]
        body = "".join(f"{tag}={value}{SOH}" for tag, value in header + fields if value is not None)
        message = f"8={self.firm.channel}{SOH}9={len(body)}{SOH}{body}".encode("latin-1")
        return message + f"10={sum(message) % 256:03d}{SOH}".encode()
