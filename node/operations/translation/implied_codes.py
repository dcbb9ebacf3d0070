"""Give both sides' messages the same firms, funds and securities, as a node's master data would."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any

from canonical.identifiers import FundAccount, Instrument, Link, LinkKind, Party
from canonical.message import Message, Role
from canonical.settlement.annotations import list_parts
from canonical.trade import Terms
from node.consortium.network.network_file import Delegation, FundEntry, Network, copy_network
from node.operations.rehearsal.stand_in import TradeMessage
from node.operations.translation.placeholders import LEIS, NO_DATE, build_isin, build_network
from node.operations.translation.results import TranslationNote
from node.pipeline.funds.records import fold_code
from node.pipeline.tables.columns.stated_master_data import NO_COUNTRY


class ImpliedCodes:
    """The master data that two files imply. notes: what was assumed to restate their messages."""

    def __init__(self, messages: Sequence[Message]) -> None:
        self.notes = list[TranslationNote]()
        self._references = {message.reference for message in messages}
        self._funds = {
            fold_code(part.account.code): FundAccount(code=part.account.code)
            for message in messages
            for part in list_parts(message)
        }
        trades = [message for message in messages if isinstance(message, TradeMessage)]
        self._isins = defaultdict[str, set[str]](set)  # by the placeholders of their other codes
        for message in trades:
            for code in _iter_other_codes(message):
                self._isins[build_isin(code)].add(_get_isin(message.terms))
        self._presumed = self._presume_isins(trades)
        self._settlement_dates = {
            (self._choose_isin(message.terms), message.terms.trade_date): message.terms.settlement_date
            for message in trades
            if message.terms.settlement_date != NO_DATE
        }

    def build_network(self) -> Network:
        """Build a network with all the funds, whose only provider serves both firms."""
        network = build_network()
        served = (Delegation(sp=network.members[0].sp, encryption_key="", signing_key=""),)
        return copy_network(
            network,
            institutions=tuple(replace(firm, delegations=served) for firm in network.institutions),
            funds=tuple(
                FundEntry(investor=LEIS[Role.INVESTOR], account=fund) for fund in self._funds.values()
            ),
        )

    def restate(self, message: Message, *, as_one_order: bool) -> Message:
        """Return a message in the codes of that network. as_one_order: pair it, whatever it cites."""
        changes: dict[str, Any] = {role.value: Party(lei=LEIS[role]) for role in Role}
        if as_one_order:
            changes["links"] = (Link(kind=LinkKind.CLIENT_ORDER, value="PLACEHOLDER"),)
        if message.replaces and message.replaces not in self._references:
            changes["replaces"] = None
            self.notes.append(
                TranslationNote("assumed", f"{message.reference} is new: no file has {message.replaces}")
            )
        for name in ("allocations", "funds"):
            if parts := getattr(message, name, ()):
                changes[name] = tuple(
                    replace(part, account=self._funds[fold_code(part.account.code)]) for part in parts
                )
        if isinstance(message, TradeMessage):
            changes["terms"] = self.restate_terms(message.terms)
        return message.model_copy(update=changes)

    def restate_terms(self, terms: Terms) -> Terms:
        """Return terms with the ISIN and the settlement date that the dry run uses."""
        isin, settles = self._choose_isin(terms), terms.settlement_date
        if settles == NO_DATE:
            settles = self._settlement_dates.get((isin, terms.trade_date), terms.trade_date)
            self.notes.append(
                TranslationNote("assumed", "the settlement dates are equal, since a side states none")
            )
        return replace(terms, instrument=Instrument(isin=isin), settlement_date=settles)

    def _presume_isins(self, trades: Sequence[TradeMessage]) -> dict[str, str]:
        """Take an unknown code for the only ISIN in the files, so that at least the figures are compared."""
        isins = sorted(
            {self.identify(message.terms) for message in trades}, key=lambda isin: isin[:2] != NO_COUNTRY
        )
        is_unknown = [isin.startswith(NO_COUNTRY) for isin in isins]
        return {isins[0]: isins[1]} if is_unknown == [True, False] else {}

    def _choose_isin(self, terms: Terms) -> str:
        isin = self.identify(terms)
        return self._presumed.get(isin, isin)

    def identify(self, terms: Terms) -> str:
        """Return the ISIN that a message states, or the only one that another message has for its code."""
        own = _get_isin(terms)
        others = self._isins.get(own, set()) - {own}
        if len(others) != 1:
            return own
        [isin] = others
        self.notes.append(TranslationNote("assumed", f"{own} is {isin}: their messages have the same code"))
        return isin


def _get_isin(terms: Terms) -> str:
    instrument = terms.instrument
    return instrument.isin or build_isin(
        instrument.codes[0].code if instrument.codes else instrument.japan_code or ""
    )


def _iter_other_codes(message: TradeMessage) -> Iterator[str]:
    instrument, stated = message.terms.instrument, message.as_stated
    if instrument.japan_code:
        yield instrument.japan_code
    # A suffix names another class of shares, and a bond has its issuer's ticker.
    if stated and stated.symbol and not stated.symbol_suffix and message.terms.bond is None:
        yield stated.symbol
    # These ISINs contain the CUSIP or the SEDOL.
    if instrument.isin and instrument.isin.startswith(("US", "CA", "GB", "IE")):
        yield instrument.isin[2:-1]
