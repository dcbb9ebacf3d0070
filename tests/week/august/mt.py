"""The two SWIFT MT firms: a broker (MT 513 and 515) and a manager (MT 514 and 517)."""

import re
from datetime import timedelta

from august.custody import SSIS
from august.firms import ACCOUNT_NUMBERS, FIRMS, PROVIDER_BICS
from august.markets import MARKETS, local
from august.system import Statement, System, plain, read_date, read_number

FEE_QUALIFIERS = {"STAMP_DUTY": "STAM", "PTM_LEVY": "LEVY", "SEC_FEE": "REGF"}
CONFIRMATION_DELAY = timedelta(minutes=7)


def _number(value):
    text = plain(value)
    return text.replace(".", ",") if "." in text else text + ","


def _sequence(name, *lines):
    return [f":16R:{name}", *lines, f":16S:{name}"]


def _link(qualifier, reference, kind=None):
    linked = [f":13A::LINK//{kind}"] if kind else []
    return _sequence("LINK", *linked, f":20C::{qualifier}//{reference}")


def _deal(block, terms):
    venue = block.venue(terms)
    return [
        f":98A::TRAD//{block.trade_date:%Y%m%d}",
        f":98A::SETT//{terms.settlement_date:%Y%m%d}",
        f":90B::DEAL//ACTU/{block.security.currency}{_number(terms.price)}",
        *([f":94B::TRAD//EXCH/{venue}"] if venue else []),
    ]


def _sides(block):
    client, broker = ("BUYR", "SELL") if block.buys else ("SELL", "BUYR")
    return [
        f":22H::BUSE//{'BUYI' if block.buys else 'SELL'}",
        ":22H::PAYM//APMT",
        *_sequence("CONFPRTY", f":95P::{client}//{FIRMS[block.manager].bic}"),
        *_sequence("CONFPRTY", f":95P::{broker}//{FIRMS[block.broker].bic}", ":22F::TRCA//AGEN"),
    ]


def _instrument(security):
    return [f":35B:ISIN {security.isin}", security.name]


def _contract_details(block, terms, contract, investor, quantities):
    return _sequence(
        "CONFDET",
        *_deal(block, terms),
        f":19A::SETT//{block.security.currency}{_number(contract.net)}",
        *_sides(block),
        *_sequence("CONFPRTY", *investor),
        *(f":36B::{qualifier}//UNIT/{quantity}," for qualifier, quantity in quantities.items()),
        *_instrument(block.security),
    )


def _settlement_details(block, contract, parties):
    amounts = {"DEAL": contract.gross, "EXEC": contract.commission}
    amounts |= {FEE_QUALIFIERS[name]: amount for name, amount in contract.fees.items()}
    lines = [*parties, *_sequence("SETPRTY", f":95P::PSET//{MARKETS[block.security.country].depository}")]
    for qualifier, amount in amounts.items():
        lines += _sequence("AMT", f":19A::{qualifier}//{block.security.currency}{_number(amount)}")
    return _sequence("SETDET", ":22F::SETR//TRAD", *lines)


def _find(pattern, text):
    found = re.search(pattern, text)
    return found[1] if found else None


def _read_confirmation(text):
    return Statement(
        names=frozenset(re.split(r"[\s/:]+", text)),
        buys=":22H::BUSE//BUYI" in text,
        trade_date=read_date(_find(r":98[ACE]::TRAD//(\d{8})", text.partition(":16R:CONFDET")[2])),
        settlement_date=read_date(_find(r":98[AC]::SETT//(\d{8})", text)),
        quantity=read_number(_find(r":36B::CONF//UNIT/([\d,]+)", text)),
        price=read_number(_find(r"(?s):16R:CONFDET.*?:90B::DEAL//ACTU/[A-Z]{3}([\d,]+)", text)),
        net=read_number(_find(r":19A::SETT//N?[A-Z]{3}([\d,]+)", text)),
    )


class MtSystem(System):
    """A system behind a SWIFT interface, which corrects only the funds that change."""

    def frame(self, kind, lines):
        """Return a FIN input message to the firm's provider."""
        bic, provider = self.firm.bic, PROVIDER_BICS[self.firm.provider]
        header = f"{{1:F01{bic[:8]}A{bic[8:]}0000000000}}{{2:I{kind}{provider}XXXXN}}{{4:"
        return "\r\n".join([header, *lines, "-}"]).encode("ascii")

    def general(self, reference, function, at, lines):
        """Return the sequence of general information."""
        prepared = f":98C::PREP//{local(at, self.firm.zone):%Y%m%d%H%M%S}"
        return _sequence("GENL", f":20C::SEME//{reference}", f":23G:{function}", prepared, *lines)

    def begin(self, block, subject, function, at, *, counts=(), links=()):
        """Return the general information that states or cancels a subject: a fund, or None for the block."""
        reference = block.record(f"{self.firm.bic[:4]}{at:%y%m%d}{next(self.serials):05d}")
        lines = [":22F::TRTR//TRAD", *counts, *_link("MAST", self.order_id(block)), *links]
        if function == "CANC":
            lines += _link("PREV", self.live.pop((block, subject)))
        else:
            self.live[block, subject] = reference
        return self.general(reference, function, at, lines)

    def changes(self, update):
        """List the function, terms and contracts of an update's cancellations, and then of its new ones."""
        old, new = (self.contracts(update.block, terms) for terms in (update.before, update.after))
        return [
            ("CANC", update.before, [item for fund, item in old.items() if new.get(fund) != item]),
            ("NEWM", update.after, [item for fund, item in new.items() if old.get(fund) != item]),
        ]


class MtBroker(MtSystem):
    """Aldermoor's back office, which advises blocks and confirms to funds without being asked."""

    def write_week(self):
        """Return the week's advices of execution and confirmations."""
        messages = []
        for update in self.updates():
            block, later = update.block, update.at + CONFIRMATION_DELAY
            messages += self.send_series(update.at, self._advise(update), block)
            confirmations = [
                self._confirm(block, function, terms, contract, later)
                for function, terms, contracts in self.changes(update)
                for contract in contracts
            ]
            messages += self.send_series(later, confirmations, block)
        return messages

    def _advise(self, update):
        block = update.block
        old, new = (terms and self._order_details(block, terms) for terms in (update.before, update.after))
        return [
            self.frame(513, self.begin(block, None, function, update.at) + details)
            for function, details in (("CANC", old), ("NEWM", new))
            if details and old != new
        ]

    def _order_details(self, block, terms):
        quantity = f":36B::ADVI//UNIT/{terms.quantity},"
        return _sequence(
            "ORDRDET", *_deal(block, terms), *_sides(block), quantity, *_instrument(block.security)
        )

    def _confirm(self, block, function, terms, contract, at):
        numbers = {fund: number for number, fund in ACCOUNT_NUMBERS[self.firm.code].items()}
        investor = [f":95P::INVE//{self.counterparty(block)}", f":97A::SAFE//{numbers[contract.fund]}"]
        links = _link("RELA", self.live[block, None], 513) if function == "NEWM" else []
        lines = self.begin(block, contract.fund, function, at, links=links)
        lines += _contract_details(block, terms, contract, investor, {"CONF": contract.quantity})
        return self.frame(515, lines + _settlement_details(block, contract, self._own_chain(block)))

    def _own_chain(self, block):
        ssi = SSIS[self.firm.code, block.security.country]
        party, agent = ("SELL", "DEAG") if block.buys else ("BUYR", "REAG")
        participant = f"DTCYID/{ssi.participant:0>8}" if ssi.country == "US" else f"CRST/{ssi.participant}"
        return [
            *_sequence("SETPRTY", f":95P::{party}//{self.firm.bic}", f":97A::SAFE//{ssi.account}"),
            *_sequence("SETPRTY", f":95R::{agent}/{participant}"),
        ]


class MtManager(MtSystem):
    """Norrvinga's portfolio system, which allocates fund by fund and affirms confirmations."""

    def __init__(self, firm, blocks):
        super().__init__(firm, blocks)
        self.reserve_reply_ids()

    def write_week(self):
        """Return the week's allocation instructions."""
        messages = []
        for update in self.updates():
            contents = [text for change in self.changes(update) for text in self._allocate(update, *change)]
            messages += self.send_series(update.at, contents, update.block)
        return messages

    def reply(self, received, at):
        """Affirm a new MT 515 that equals the books."""
        text = received.decode("latin-1")
        if not re.search(r"\{2:[IO]515", text) or ":23G:NEWM" not in text:
            return []
        block, agreed = self.check(_read_confirmation(text), at)
        if not agreed:
            return []
        lines = [f":95P::AFFM//{self.firm.bic}", *_link("RELA", _find(r":20C::SEME//([^\r\n]+)", text), 515)]
        return [self.frame(517, self.general(self.next_reply_id(block), "NEWM", at, lines))]

    def _allocate(self, update, function, terms, contracts):
        block = update.block
        for position, contract in enumerate(contracts, 1):
            counts = [f":99B::ALLO//{position:03d}", f":99B::TOAL//{len(contracts):03d}"]
            account = SSIS[contract.fund, block.security.country].account
            investor = [f":95Q::INVE//{contract.fund}", f":97A::SAFE//{account}"]
            quantities = {"ALLO": contract.quantity, "TQBT": terms.quantity}
            lines = self.begin(block, contract.fund, function, update.at, counts=counts)
            lines += _contract_details(block, terms, contract, investor, quantities)
            yield self.frame(514, lines + _settlement_details(block, contract, []))
