"""A stand-in for master data, with which a table is read where there is no node."""

from collections.abc import Container, Iterator, Sequence
from hashlib import sha256
from typing import Final

from stdnum.isin import calc_check_digit
from stdnum.iso7064.mod_97_10 import calc_check_digits
from typing_extensions import override

from adapters.formats.delimited.cell_values import is_blank
from adapters.formats.delimited.table import Table
from adapters.layout import SampleColumn
from adapters.mapping.rules.table_rule import TableRule
from canonical.currencies import MINOR_UNITS
from canonical.identifiers import FundAccount, is_japan_code, short_form
from canonical.message import Role
from node.consortium.network.placeholder import build_placeholder_network
from node.consortium.securities.directory import SecurityDirectory
from node.consortium.securities.record import Listing
from node.consortium.securities.resolver import ISIN, StatedCode, StatedFacts
from node.consortium.securities.venues import YEN, is_in_japan
from node.pipeline.tables.base.master_data import MasterDataLookup
from node.pipeline.tables.columns.column_guess import COUNTERPARTY, SECURITY, guess_columns, is_lei
from node.pipeline.tables.columns.layout import list_headings
from node.pipeline.tables.columns.meanings import ACCOUNT, QUANTITY_OF, SECURITY_NAME, name_field
from node.pipeline.tables.columns.notes import read_notes
from node.pipeline.terms.code_lookup import try_validate

NO_COUNTRY: Final = "XF"
"""The prefix that ISO 6166 leaves to internally assigned ISINs."""
ROLE, LISTING_CURRENCY = "trial_role", "trial_currency"
"""The answers that replace a node's knowledge of the sender and of listings. A node does not read them."""


class StatedMasterData(MasterDataLookup):
    """Takes the funds, counterparties and securities in a table's assigned columns as they are stated.

    A firm without a LEI and a security without an ISIN get a placeholder, so nothing read here may be sent.
    Without a table it knows no code, which is enough to find a file's rows and most of its columns.
    """

    def __init__(self, rule: TableRule, table: Table | None = None) -> None:
        network = build_placeholder_network(_invent_lei(Role.BROKER), _invent_lei(Role.INVESTOR))
        super().__init__(network, _invent_lei(find_role(rule)))
        self._rule, self._table = rule, table
        self._notes = tuple(read_notes(table.notes)) if table else ()
        self._placeholders = dict[str, str]()
        self.directory.securities = self._securities = _PlaceholderListings(
            self._securities, self._placeholders, rule.answers.get(LISTING_CURRENCY, "")
        )
        self._fund_codes = {one: _code_fund(one) for one in self._iter_funds() if one}
        self.funds = tuple(self._fund_codes.values())
        self._leis = self._collect_parties()
        self.partners = tuple(
            self.partners[0].model_copy(update={"lei": one}) for one in dict.fromkeys(self._leis.values())
        )
        self._isins = self._collect_securities()

    @override
    def fund(self, text: str) -> str:
        """Return the code of a fund that the table or the mapping names; else empty."""
        return self._fund_codes.get(text.strip(), "")

    @override
    def own_fund(self, text: str) -> str:
        """Return a fund's code if the sender is its asset manager; else empty."""
        return self.fund(text) if self.own.role is Role.INVESTOR else ""

    @override
    def party(self, text: str) -> str:
        """Return the LEI or placeholder of a counterparty that the table names; else empty."""
        return self._leis.get(text, "")

    @override
    def read_code(self, text: str, facts: StatedFacts) -> tuple[StatedCode, str]:
        """Return an ISIN for a row's main code. Only a stated market or currency makes it Japanese."""
        if text not in self._isins:
            return super().read_code(text, facts)
        titles = (one.hints.currency for one in self._notes if one.hints.currency)
        currency = facts.currency or next(titles, self._rule.answers.get(LISTING_CURRENCY))
        is_japanese = is_japan_code(text[:4]) and (currency == YEN or is_in_japan(facts.place))
        if not (isin := self._isins[text]):
            isin = _invent_isin("JP" if is_japanese else NO_COUNTRY, text)
            self._placeholders[isin] = text
        return StatedCode(ISIN, isin), ""

    @override
    def describe_security(self, isin: str, language: str = "ja") -> str:
        """Return a security as the table names it."""
        return self._placeholders.get(isin, isin)

    def _iter_funds(self) -> Iterator[str]:
        yield from (text for row in self._list_cells(ACCOUNT) for text in row)
        fields = self._rule.columns.values()
        yield from (one.removeprefix(QUANTITY_OF) for one in fields if one.startswith(QUANTITY_OF))
        yield self._rule.answers.get("fund", "")

    def _collect_parties(self) -> dict[str, str]:
        """Return the LEIs by text. Without a column, all trades have the same counterparty."""
        if stated := dict.fromkeys(text for row in self._list_cells(COUNTERPARTY) for text in row):
            return {one: one if is_lei(one) else _invent_lei(f"firm {one}") for one in stated}
        lei = self._rule.answers.get(COUNTERPARTY, self.partners[0].lei)
        return dict.fromkeys((lei, *(one for note in self._notes for one in note.firms)), lei)

    def _collect_securities(self) -> dict[str, str]:
        """Return the main code of each row without an ISIN, with the ISIN that another row has beside it."""
        beside, bare = dict[str, str](), list[str]()
        for texts in dict.fromkeys(filter(None, self._list_cells(SECURITY, SECURITY_NAME))):
            codes = (MasterDataLookup.read_code(self, one, StatedFacts())[0] for one in texts)
            isins = (one.code for one in codes if one.scheme == ISIN or self._securities.accepts(one.code))
            if isin := next(isins, ""):
                beside |= dict.fromkeys(texts, isin)
            else:
                bare.append(texts[0])
        return {one: beside.get(one, "") for one in bare}

    def _list_cells(self, *meanings: str) -> Sequence[tuple[str, ...]]:
        """List each row's filled cells with some meanings."""
        if self._table is None:
            return ()
        assigned = {heading.casefold(): field for heading, field in self._rule.columns.items()}
        fields = [assigned.get(one.casefold()) for one in list_headings(self._table)]
        columns = [at for one in meanings for at, field in enumerate(fields) if field == name_field(one)]
        return [
            tuple(text for at in columns if not is_blank(text := row.cells[at].text))
            for row in self._table.trade_rows
        ]


class _PlaceholderListings(SecurityDirectory):
    """Lists the placeholder securities in the currency that the mapping gives, and in no market."""

    def __init__(self, empty: SecurityDirectory, isins: Container[str], currency: str) -> None:
        super().__init__(empty.network, empty.imported)
        self._isins, self._currency = isins, currency

    @override
    def list_codes(self, isin: str) -> tuple[Listing, ...]:
        is_listed = isin in self._isins and self._currency in MINOR_UNITS
        return (Listing("", "", currency=self._currency),) if is_listed else ()


def find_role(rule: TableRule) -> Role:
    """Return the sender's role. Unless it is answered: a broker names an asset manager, or no funds."""
    if (answer := rule.answers.get(ROLE)) in tuple(Role):
        return Role(answer)
    names = dict.fromkeys(name.lstrip("@") for one in rule.columns for name in one.split("/"))
    named = {one.to for one in guess_columns([SampleColumn(one, one, ()) for one in names])}
    has_funds = any(one.startswith((name_field(ACCOUNT), QUANTITY_OF)) for one in rule.columns.values())
    is_investor = Role.BROKER in named or "fund" in rule.answers or (has_funds and Role.INVESTOR not in named)
    return Role.INVESTOR if is_investor else Role.BROKER


def _code_fund(text: str) -> str:
    """Return a fund's text as its code; a digest for a name that is too long for one."""
    return text if try_validate(FundAccount, {"code": text}) else short_form(text)


def _invent_lei(text: str) -> str:
    body = f"TRIAL{_digest(text)[:13]}"
    return body + calc_check_digits(body)


def _invent_isin(country: str, text: str) -> str:
    body = f"{country}X{_digest(text)[:8]}"
    return body + calc_check_digit(body)


def _digest(text: str) -> str:
    return sha256(text.encode(errors="replace")).hexdigest().upper()
