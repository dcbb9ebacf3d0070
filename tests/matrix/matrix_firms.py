"""The matrix's fictitious firms, with what the users' manual prescribes for setting each one up."""

from typing import NamedTuple

from matrix_books import CENTS
from matrix_cells import BROKERS, MANAGERS, states

TABLE = ("--column=reference=Block ID", "--column=allocation_id=Allocation ID")
ISO_COPIES = (("confirmation", "setr.027"), ("cancellation", "setr.029"))  # for a manager to answer


class Firm(NamedTuple):
    """A firm with one client."""

    role: str
    bic: str
    channel: str  # "FIX.4.4", "ISO20022", "MT", "files" or "guest"
    options: tuple = ()  # of `yakujo client add`
    copies: tuple = ()  # of (kind, mapping): what `[copies]` in its client's file must have

    @property
    def extension(self):
        """The extension of the firm's files."""
        return {"FIX.4.4": "fix", "ISO20022": "xml", "MT": "fin", "files": "csv"}[self.channel]


FIRMS = {
    "fixb": Firm("broker", "FIXBUS33", "FIX.4.4"),
    "ackb": Firm("broker", "ACKBUS33", "FIX.4.4"),
    "rowb": Firm("broker", "ROWBUS33", "files", TABLE),
    "mtb": Firm("broker", "MTBRUS33", "MT", copies=(("allocation_instruction", "MT514"),)),
    "isob": Firm("broker", "ISOBUS33", "ISO20022"),
    "isfb": Firm("broker", "ISFBUS33", "ISO20022"),
    "fixm": Firm("manager", "FIXMUS33", "FIX.4.4"),
    "calcm": Firm("manager", "CALMUS33", "FIX.4.4"),
    "rowm": Firm("manager", "ROWMUS33", "files", TABLE),
    "guest": Firm("manager", "GUESUS33", "guest"),
    "isom": Firm("manager", "ISOMUS33", "ISO20022", copies=ISO_COPIES),
    "isfm": Firm("manager", "ISFMUS33", "ISO20022", copies=ISO_COPIES),
    "mtm": Firm("manager", "MTMGUS33", "MT", copies=(("confirmation", "MT515"),)),
}
BICS = {code: firm.bic for code, firm in FIRMS.items()}


def list_pairs(cells):
    """List the brokers and managers that trade with each other in these cells."""
    return sorted({(BROKERS[cell.broker][0], MANAGERS[cell.manager][0]) for cell in cells})


def list_deliberate(cells):
    """List the firms that accept other figures than their own, and do not state them."""
    changed = [one for one in cells if one.change not in ("none", "bust")]
    managers = {
        MANAGERS[one.manager][0] for one in changed if one.m_way == "ack" and states(MANAGERS[one.manager])
    }
    return sorted(managers | {BROKERS[one.broker][0] for one in changed if one.b_way == "ack"})


def choose_rules(broker, manager):
    """Return the rules that a pair of firms signs because one states no amounts. Others keep the defaults."""
    if manager != "calcm":
        return "rules.agreeing.confirm_by_acceptance = true\n" if broker == "ackb" else ""
    return (
        "rules.agreeing.auto_affirm = true\n"
        + ("rules.agreeing.confirm_by_calculation = true\n" if broker == "ackb" else "")
        + 'rules.gross = "half_even"\n'
        + f'[[rules.commission.tariffs]]\ncurrency = "USD"\nbands = [{{ per_share = {CENTS} }}]\n'
    )
