"""Write answers and copies in a client's own codes and statuses, as the [dialect] of its file asks.

A client books what it reads. So a code is written only if the node would read it back as the same fund or
security, and if the format can carry it. Otherwise the network's code stays.

FIX 4.2 has a counterparty's code instead of its BIC. Later versions add a party with PartyIDSource (447) D,
which has the LEI of a firm with neither code nor BIC. A security's code is used if the imported list has
exactly one for the trade's date and country. FIX has the ticker in Symbol (55) and the first other code in
SecurityID (48), and CSV has the first code beside the ISIN. A Japanese security keeps its ISIN and local
code. MT and ISO 20022 keep BIC, LEI and ISIN, and free texts keep the network's codes.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any, Final

from adapters.format import NativeMessage
from adapters.mapping.base.paths import Tree
from adapters.mapping.rules.tax_default import TAX
from canonical.answer import Answer, AnswerStatus, Finality
from canonical.identifiers import AccountScheme, FundAccount
from canonical.message import Message, Role
from canonical.settlement.participants import is_among
from node.consortium.network_state.state import NetworkState
from node.consortium.securities.directory import SecurityDirectory
from node.consortium.securities.markets import get_country
from node.consortium.securities.record import BY_MARKET, CUSIP, SEDOL, TICKER
from node.consortium.securities.venues import YEN
from node.consortium.setup.settings import ClientSettings
from node.pipeline.funds.directory import FundDirectory
from node.pipeline.funds.records import build_key

_FUND_OWNER: Final = "@fund_owner"  # echo key: an answer does not name its asset manager
_CODE: Final = "@code"
_ISIN: Final = "isin"
_WITH_ACCOUNTS: Final = ("allocations", "funds", "calculated", "calculation")


class ClientDialect:
    """Adapts one client's answers and copies. state: the master data; without it no code is looked up."""

    def __init__(self, settings: ClientSettings, role: Role) -> None:
        assert settings.dialect is not None
        self.state: NetworkState | None = None
        self._wanted, self._format = settings.dialect, settings.format
        self._can_write = re.compile(self._format.code_pattern).fullmatch
        self._lei, self._role = settings.institution, role
        self._fund_keys = frozenset(map(build_key, self._wanted.fund_codes))
        # The provider's CompID may stand for a session's only counterparty, but is no name of that firm.
        provider = getattr(settings.link, "sender_comp_id", "")
        codes = settings.counterparties.items()
        self._firms = {code: firm for code, firm in codes if code != provider and self._can_write(code)}
        self._funds: tuple[object, FundDirectory] | None = None

    def build_echo(self, message: Message) -> dict[str, str]:
        """Return the values that answers to a message need beside its own fields."""
        return {_FUND_OWNER: message.investor.lei or ""} if self._role is Role.BROKER else {}

    def rename(self, tree: Tree, value: Answer | Message, echo: Mapping[str, str]) -> Tree:
        """Put the client's codes into a dumped answer or copy. value: the same, as the ledger has it."""
        if self._wanted.counterparty_codes:
            tree = tree | {one.value: self._name_firm(tree[one.value]) for one in Role if one.value in tree}
        if self._wanted.omit_zero_tax and not isinstance(value, Answer) and "funds" in tree:
            tree = tree | {"funds": [_drop_zero_tax(one) for one in tree["funds"]]}
        if (state := self.state) is None:
            return tree
        if self._wanted.fund_aliases:
            if self._funds is None or self._funds[0] is not state.now:
                self._funds = state.now, FundDirectory(state)
            investor = echo.get(_FUND_OWNER, self._lei) if isinstance(value, Answer) else value.investor.lei
            tree = self._name_funds(tree, self._funds[1], investor or "")
        if self._wanted.security_codes and "terms" in tree:
            tree = self._name_security(tree, state.securities)
        return tree

    def adjust(
        self, tree: Tree, value: Answer | Message, written: list[NativeMessage]
    ) -> list[NativeMessage]:
        """Adjust the messages that the mappings have written from the result of `rename`."""
        if isinstance(value, Answer):
            return self._accept_pending(value, written) if self._wanted.pending_as_accepted else written
        if not self._wanted.counterparty_codes:
            return written
        firms = (tree[one.value] for one in Role if _CODE in tree[one.value])
        codes = {one[name]: one[_CODE] for one in firms for name in ("bic", "lei") if name in one}
        place = self._format.place_party_codes
        return [replace(one, fields=place(one.fields, codes, self._wanted.party_role)) for one in written]

    def _accept_pending(self, answer: Answer, written: Sequence[NativeMessage]) -> list[NativeMessage]:
        is_pending = answer.status is AnswerStatus.PENDING
        # News is a fund's own status, an unknown code, or that a result is provisional or withdrawn.
        has_news = bool(answer.funds or answer.reason) or answer.finality is not Finality.FINAL
        found = (
            self._format.accept_pending(one, is_pending=is_pending, has_news=has_news) for one in written
        )
        return [one for one in found if one is not None]

    def _name_firm(self, party: Tree) -> Tree:
        names = (party.get("lei"), party.get("bic"))
        if own := next((code for code, firm in self._firms.items() if is_among(firm, names)), ""):
            # A mapping may write the network's local code to the same field.
            return {key: one for key, one in party.items() if key != "local"} | {_CODE: own}
        # FIX 4.4 has no source for an LEI, so a firm without a BIC would not be named at all.
        if self._format.states_code_sources and "bic" not in party and "lei" in party:
            return {_CODE: party["lei"]} | party
        return party

    def _name_funds(self, part: Any, funds: FundDirectory, investor: str) -> Any:
        if not isinstance(part, dict):
            return [self._name_funds(one, funds, investor) for one in part]
        found = {key: self._name_funds(part[key], funds, investor) for key in _WITH_ACCOUNTS if key in part}
        if "account" in part:
            found["account"] = self._name_fund(part["account"], funds, investor)
        if refused := part.get("refused_accounts"):
            found["refused_accounts"] = [self._name_fund(one, funds, investor) for one in refused]
        return part | found

    def _name_fund(self, dumped: Tree, funds: FundDirectory, investor: str) -> Tree:
        if build_key(dumped["code"]) in self._fund_keys:
            return dumped
        account = FundAccount(**dumped)
        fund = funds.get(investor, account, self._lei)
        if fund is None or not fund.aliases:
            return dumped
        own = funds.get_record(self._lei, investor, account) if self._role is Role.BROKER else None
        for one in (
            *(one for one in fund.aliases if build_key(one.code) in self._fund_keys),
            *(own.fund.aliases if own else ()),
            *(one for one in fund.codes if one.scheme is self._wanted.fund_scheme),
        ):
            # Most formats drop the issuer, so the bare code must name this fund too.
            bare = FundAccount(code=one.code, scheme=AccountScheme.PROPRIETARY)
            if self._can_write(one.code) and funds.find(investor, bare, self._lei) == fund:
                return one.model_dump(mode="python")
        return dumped

    def _name_security(self, tree: Tree, securities: SecurityDirectory) -> Tree:
        terms, stated = tree["terms"], tree.get("as_stated", {})
        if "japan_code" in terms["instrument"] or not (isin := terms["instrument"].get(_ISIN)):
            return tree  # every copy has the Japanese code already
        # The sender's node has resolved its CUSIP or SEDOL, which names the very line that was traded.
        given = {_ISIN: isin} | (
            {stated["code"]["scheme"]: stated["code"]["code"]} if "code" in stated else {}
        )
        found = {
            one: given.get(one) or _find_code(securities, terms, one) for one in self._wanted.security_codes
        }
        codes: dict[str, str] = {
            scheme: code for scheme, code in found.items() if code and self._can_write(code)
        }
        tree, instrument = {key: one for key, one in tree.items() if key != "@isin"}, {_ISIN: isin}
        if own := next((code for scheme, code in codes.items() if scheme != _ISIN), ""):
            instrument[_CODE] = own
        # A suffix such as "when issued" belongs to the sender's symbol, which therefore stays.
        if TICKER in codes and "symbol_suffix" not in stated:
            tree["as_stated"] = stated | {"symbol": codes[TICKER]}
        scheme = next((one for one in codes if one != TICKER), _ISIN)
        if self._format.states_code_sources and scheme in (CUSIP, SEDOL):
            instrument["codes"], tree["@isin"] = [{"scheme": scheme, "code": codes[scheme]}], isin
        return tree | {"terms": terms | {"instrument": instrument}}


def _drop_zero_tax(fund: Tree) -> Tree:
    """Leave out a consumption tax of zero outside Japan, where a system may not know that charge."""
    is_stated = fund[TAX]["amount"] or fund[TAX]["currency"] == YEN
    return fund if is_stated else {name: one for name, one in fund.items() if name != TAX}


def _find_code(securities: SecurityDirectory, terms: Tree, scheme: str) -> str:
    """Return a security's only imported code of a scheme for a trade's date and country; else empty."""
    isin, day = terms["instrument"][_ISIN], terms["trade_date"]
    market = terms.get("listing_market")
    country = get_country(market) if market else terms.get("market_country")
    schemes = BY_MARKET if scheme == TICKER else (scheme,)
    valid = [one for one in securities.list_codes(isin) if one.scheme in schemes and one.covers(day)]
    near = [one for one in valid if not one.market or get_country(one.market) == (country or isin[:2])]
    # Another country's code names another line. Only a trade that states no country may have any.
    fitting = near if country else near or valid
    if len({one.code for one in fitting}) != 1:
        return ""
    code = fitting[0].code
    return code if securities.find_by_code(scheme, code, fitting[0].market, day) == isin else ""
