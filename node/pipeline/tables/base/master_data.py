"""Looks up the counterparties, securities and funds that an institution's uploads name."""

import re
import unicodedata
from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping
from datetime import date
from enum import StrEnum
from functools import cached_property
from typing import Final

from adapters.formats.delimited.column_names import normalize_name
from adapters.mapping.base.paths import Tree
from adapters.mapping.converters.human_input import restore_code
from adapters.mapping.converters.security_codes import detect_scheme
from canonical.calendar import Calendar, calendar_named
from canonical.identifiers import FundAccount, is_japan_code
from canonical.market import market_for
from canonical.message import Role
from canonical.security import SecurityKind
from canonical.trade import Terms
from node.consortium.network.network_file import Institution, Network, Security
from node.consortium.network_state.state import NetworkState
from node.consortium.securities.directory import CODE_LENGTHS
from node.consortium.securities.markets import JAPAN
from node.consortium.securities.record import LOCAL, stem_name
from node.consortium.securities.resolver import ISIN, StatedCode, StatedFacts, resolve_security
from node.pipeline.funds.records import fold_code
from node.pipeline.terms.code_lookup import MasterDataIndex, try_validate
from node.pipeline.terms.counterparty_codes import find_firm
from node.pipeline.terms.trade_rules import select_trade_rules

_CODE: Final = r"(?P<code>[0-9][0-9A-Za-z]{3}|[A-Z]{2}[0-9A-Z]{10})"
_CODE_AND_NAME: Final = (
    re.compile(rf"[(\[<]?{_CODE}(?:0|(?![0-9A-Za-z])[)\]> :/]*(?P<name>.{{0,100}}))"),
    re.compile(rf"(?P<name>.{{1,100}}?) ?[(\[<]{_CODE}[)\]>]"),
    re.compile(rf"(?P<name>.{{1,100}}?)[ /,]+ISIN:? {_CODE}"),
)
_TICKER_AND_NAME: Final = (
    re.compile(r"(?P<code>[A-Z./]{1,6}) (?:- )?(?P<name>.{1,100})"),
    re.compile(r"(?P<name>.{1,100}) \((?P<code>[A-Z./]{1,6})\)"),
)
_WITHOUT_ZEROS = re.compile(r"[0-9]{6,8}")
_ISIN_FORM: Final = re.compile(r"[A-Z]{2}[0-9A-Z]{8,10}[0-9]")  # also a mistyped one
_VENDOR_SUFFIX: Final = re.compile(r"(?:[.\- ]?(?:T|JP|JT|TYO|TSE|OS))?(?: equity)?", re.IGNORECASE)
_LEGAL_FORM: Final = re.compile(
    r"株式会社|有限会社|\(株\)|\b(?:co|ltd|inc|corp|corporation|company|limited|plc|kk|ag)\b\.?",
    re.IGNORECASE,
)
_TRADE_OF_FIRM: Final = re.compile(
    r"証券|アセットマネジメント|投信|\b(?:securities|asset management)\b", re.IGNORECASE
)
_NAME_WORDS_MAX, _START_LETTERS = 12, 3
_FILLERS: Final = ("the", "and", "of", "class", "cl")
_LETTERS_MIN: Final = 2  # shortest partial name that may match


class NameCheck(StrEnum):
    """How a security's name in a file compares with the master data."""

    AGREES = "agrees"
    OTHER_SECURITY = "other_security"
    DIFFERS = "differs"
    UNKNOWN = "unknown"  # the master data has no name, or one in another script


class MasterDataLookup:
    """Resolves the names in an institution's uploads to its counterparties, securities and funds.

    language: of the counterparties' names in questions. codes: a client's own for them, with LEI or BIC.
    """

    def __init__(
        self,
        source: NetworkState | Network,
        institution: str,
        *,
        language: str | None = None,
        codes: Mapping[str, str] | None = None,
    ) -> None:
        self.language = language
        directory = self.directory = MasterDataIndex(source).for_firm(institution)
        network = directory.network
        self.own = network.by_lei[institution]
        self.charset = network.find_charset(institution)  # of its uploads
        self.partners = tuple(sorted(directory.list_counterparties(institution), key=lambda one: one.name))
        self._securities = directory.securities
        self._network = network
        self._codes = codes or {}
        self._rival_names: dict[tuple[str, str], bool] = {}
        self._parties: dict[str, str] = {}
        self._fund_labels: dict[str, dict[str, str]] = {}
        self._funds: dict[str, str] = {}
        self._ledger_codes: dict[tuple[str | None, str], str] = {}
        self.funds = tuple(one.account.code for one in directory.funds.search(institution))
        in_markets = network.markets and all(
            market_for(network.markets, one.isin, date.max) for one in network.securities
        )
        self.finds_settlement = bool(in_markets) or all(
            self._find_calendar(one.lei, {"terms": {"trade_date": date.max}}) is not None
            for one in self.partners
        )

    def find_calendar(self, counterparty: str, terms: Terms, currency: str) -> Calendar | None:
        """Return the calendar by which a trade settles; None if no market or signed rules give one."""
        block = {"price": {"currency": currency}}
        return self._find_calendar(
            counterparty, {"terms": terms.model_dump(exclude_none=True), "block": block}
        )

    def _find_calendar(self, counterparty: str, document: Tree) -> Calendar | None:
        parties = {self.own.role.value: {"lei": self.own.lei}, self.other.value: {"lei": counterparty}}
        covering = select_trade_rules(self.directory, {**parties, **document})
        name = covering.rules.settlement.calendar
        return calendar_named(self.directory.calendars, name) if covering.has_cycle else None

    @cached_property
    def _by_name(self) -> dict[str, Security]:
        """The securities whose names are unique."""
        stems = [(stem, one) for one in self._network.securities for stem in _stems_of(one)]
        counts = Counter(stem for stem, _ in stems)
        return {stem: one for stem, one in stems if stem and counts[stem] == 1}

    @cached_property
    def _stems(self) -> dict[str, list[str]]:
        """The names of securities, by their first letters."""
        found = defaultdict[str, list[str]](list)
        for stem in self._by_name:
            found[stem[:_LETTERS_MIN]].append(stem)
        return dict(found)

    @property
    def other(self) -> Role:
        """The role of the institution's counterparties."""
        return Role.INVESTOR if self.own.role is Role.BROKER else Role.BROKER

    def party(self, text: str) -> str:
        """Return the LEI of the counterparty that a code or a whole name identifies; empty for none."""
        if text not in self._parties:
            code = fold_code(find_firm(text, self._codes) or text)
            by_code = _only(one.lei for one in self.partners if code in map(fold_code, _codes(one)))
            name = _without_legal_form(text)
            by_name = _only(one.lei for one in self.partners if name in map(_without_legal_form, one.names))
            self._parties[text] = by_code or by_name
        return self._parties[text]

    def similar_party(self, text: str) -> str:
        """Return the only counterparty whose name resembles a text, for the person to confirm."""
        short = _short(text)
        names = ((one.lei, _short(name)) for one in self.partners for name in one.names)
        return _only(
            lei
            for lei, name in names
            if min(len(short), len(name)) >= _LETTERS_MIN and (short in name or name in short)
        )

    def is_own_name(self, text: str) -> bool:
        """Tell whether a text names the institution itself."""
        return text in _codes(self.own) or _without_legal_form(text) in map(
            _without_legal_form, self.own.names
        )

    def security(self, text: str, currency: str = "") -> str:
        """Return the ISIN that a cell identifies. Without a currency, a word or number is no ticker."""
        facts = StatedFacts(currency=currency) if currency else StatedFacts(market=JAPAN)
        isin = resolve_security(self._securities, [self.read_code(text, facts)[0]], facts).isin
        return isin if self._securities.accepts(isin) else ""

    def is_security(self, text: str) -> bool:
        """Tell whether a text names a security, if only together with a market. Numbers may be anything."""
        return bool(self.security(text)) or (
            text.removesuffix(" Equity").isupper() and self._securities.is_code(text)
        )

    def read_code(self, text: str, facts: StatedFacts) -> tuple[StatedCode, str]:
        """Return a cell's code for the resolver, and the name beside it. A known name stands for its ISIN."""
        plain, securities = unicodedata.normalize("NFKC", text), self._securities
        code = StatedCode(LOCAL, restore_code(plain).upper())
        if isin := self._find_by_name(stem_name(text)):
            is_ticker = (facts.venue or facts.currency) and resolve_security(securities, [code], facts).isin
            return code if is_ticker else StatedCode(ISIN, isin), ""
        if securities.list_candidates(code.code, facts.day):
            return code, ""
        if _ISIN_FORM.fullmatch(code.code):
            return StatedCode(ISIN, code.code), ""
        if scheme := detect_scheme(whole := self._restore_zeros(code.code)):
            return StatedCode(scheme, whole), ""
        for found in filter(None, (pattern.fullmatch(plain) for pattern in _CODE_AND_NAME)):
            own, name = found["code"].upper(), found["name"] or ""
            if securities.accepts(own) or securities.list_candidates(own, facts.day):
                is_tokyo = _VENDOR_SUFFIX.fullmatch(name)
                return (StatedCode(LOCAL, own, JAPAN), "") if is_tokyo else (StatedCode(LOCAL, own), name)
        for found in filter(None, (pattern.fullmatch(plain) for pattern in _TICKER_AND_NAME)):
            named = self._find_by_name(stem_name(found["name"]))  # other words may name a class of shares
            if any(one.isin == named for one in securities.list_candidates(found["code"], facts.day)):
                return StatedCode(LOCAL, found["code"]), found["name"]
        return code, ""

    def _restore_zeros(self, code: str) -> str:
        """Return the registered CUSIP or SEDOL of which a spreadsheet has left this number; else the code."""
        lengths = CODE_LENGTHS.items() if _WITHOUT_ZEROS.fullmatch(code) else ()
        padded = ((scheme, code.zfill(length)) for scheme, length in lengths)
        found = [whole for scheme, whole in padded if self._securities.find_by_code(scheme, whole)]
        return found[0] if len(found) == 1 else code

    def is_mistyped(self, code: StatedCode, isin: str, day: date) -> bool:
        """Tell whether a code is an invalid ISIN, or an unknown Japanese code of a security that has one."""
        if code.scheme == ISIN:
            return not self._securities.accepts(code.code)
        is_unknown = is_japan_code(code.code) and not self._securities.list_candidates(code.code, day)
        return is_unknown and bool(self._securities.get_japan_code(isin, day))

    def _find_by_name(self, stem: str) -> str:
        voted = self._by_name.get(stem)
        return voted.isin if voted is not None else _only(self._securities.imported.list_by_stem(stem))

    def compare_name(self, name: str, isin: str) -> NameCheck:
        """Compare a security's name in a file with the master data of the security that its code names."""
        stated, own = stem_name(name), _stems_of(self._securities.get(isin) or Security(isin=isin))
        if stated in own or self.security(name) == isin:
            return NameCheck.AGREES
        if self.security(name) and self._securities.is_listed(isin):
            return NameCheck.OTHER_SECURITY
        if any(_is_abbreviation(stated, one) for one in own):
            return NameCheck.AGREES
        if not self._securities.is_listed(isin):  # a new bond has its issuer's name
            return NameCheck.UNKNOWN
        if any(_is_abbreviation(stated, other) for other in self._stems.get(stated[:_LETTERS_MIN], ())):
            return NameCheck.OTHER_SECURITY
        if (listed := self._securities.get(isin)) and _shortens_words(name, listed.name_in("en")):
            return NameCheck.AGREES
        is_comparable = any(one and stated.isascii() == one.isascii() for one in own)
        return NameCheck.DIFFERS if is_comparable else NameCheck.UNKNOWN

    def may_name_another(self, name: str, isin: str) -> bool:
        """Tell whether a name, whose words may be abbreviated, fits another security better than its own."""
        if self.is_code_of(name, isin):
            return False
        if (name, isin) not in self._rival_names:
            words, listed = _split_name(name), self._securities.get(isin)
            own = _rate_name(words, listed.name, listed.english_name) if listed else 0
            is_open = words and own <= len(words) and self._securities.is_listed(isin)
            starts = (words[0][:_START_LETTERS], f"the{words[0][:_START_LETTERS]}") if is_open else ()
            others = (one for start in starts for one in self._securities.imported.list_by_start(start))
            self._rival_names[name, isin] = any(
                _rate_name(words, one.name, one.english_name) > own for one in others
            )
        return self._rival_names[name, isin]

    def is_code_of(self, text: str, isin: str) -> bool:
        """Tell whether a text is a ticker or other code of a security."""
        return any(one.isin == isin for one in self._securities.list_candidates(text.upper(), date.max))

    def kind_of(self, isin: str) -> SecurityKind | None:
        """Return a security's kind; None if master data has none."""
        one = self._securities.get(isin)
        return one.kind if one is not None else None

    def describe_security(self, isin: str, language: str = "ja") -> str:
        """Return a security's code and name."""
        one = self._securities.get(isin)
        return f"{one.japan_code or one.isin} {one.name_in(language)}".strip() if one is not None else isin

    def fund(self, text: str) -> str:
        """Return the code by which a text names a fund that the institution trades for; empty for none."""
        if text not in self._funds:
            investors = self.partners if self.own.role is Role.BROKER else (self.own,)
            account = try_validate(FundAccount, {"code": text.strip()})
            is_known = account and any(
                self.directory.fund(one.lei, account, self.own.lei) for one in investors
            )
            self._funds[text] = text.strip() if is_known else ""
        return self._funds[text]

    def fund_named(self, name: str, investor: str) -> str:
        """Return the code of an investor's fund with this whole name; empty if the firm knows none."""
        found = self.directory.funds.find_by_name(investor, name) if investor else None
        return found.account.code if found and found.account.code in self.list_funds(investor) else ""

    def list_funds(self, investor: str) -> dict[str, str]:
        """Return the labels of an investor's funds that the institution may see, by code."""
        if investor not in self._fund_labels:
            funds = self.directory.funds.search(investor, viewer=self.own.lei)
            self._fund_labels[investor] = {
                one.account.code: f"{one.account.code} {one.name or ''}".strip() for one in funds
            }
        return self._fund_labels[investor]

    def find_fund_code(self, code: str, counterparty: str | None) -> str:
        """Return the ledger's code for a fund or its alias in a trade; empty if the fund is unknown."""
        investor = self.own.lei if self.own.role is Role.INVESTOR else counterparty
        if (key := (investor, code)) not in self._ledger_codes:
            self._ledger_codes[key] = self.directory.find_fund_code(investor, {"code": code}, self.own.lei)
        return self._ledger_codes[key]

    def own_fund(self, text: str) -> str:
        """Return the ledger's code for one of the institution's own funds; empty for none."""
        account = try_validate(FundAccount, {"code": text.strip()})
        found = self.directory.fund(self.own.lei, account) if account else None
        return found.code if found else ""


def _codes(one: Institution) -> tuple[str, ...]:
    return (
        one.lei,
        *([one.bic, one.bic[:8], f"{one.bic[:8]}XXX"] if one.bic else []),
        *(code.code for code in one.codes),
    )


def _only(found: Iterable[str]) -> str:
    """Return the single distinct value; empty if there are none or several."""
    names = set(found)
    return names.pop() if len(names) == 1 else ""


def _without_legal_form(name: str) -> str:
    return normalize_name(_LEGAL_FORM.sub(" ", unicodedata.normalize("NFKC", name)))


def _short(name: str) -> str:
    """Return the part of a firm's name that other firms do not have."""
    return _without_legal_form(_TRADE_OF_FIRM.sub(" ", unicodedata.normalize("NFKC", name)))


def _stems_of(security: Security) -> tuple[str, ...]:
    """Return the stems of a security's name and of its English name."""
    return tuple(dict.fromkeys(map(stem_name, (security.name, security.english_name or security.name))))


def _split_name(name: str) -> list[str]:
    words = re.findall(r"\w+", _LEGAL_FORM.sub(" ", unicodedata.normalize("NFKC", name)).casefold())
    return [one for one in words if one not in _FILLERS][:_NAME_WORDS_MAX]


def _rate_name(stated: list[str], *names: str | None) -> int:
    """Count the words that fit, if one name is the beginning of the other. Equal names get one more."""
    best = 0
    for known in map(_split_name, filter(None, names)):
        pairs = list(zip(stated, known, strict=False))
        if all(_is_shortened(*one) for one in pairs):
            best = max(best, len(pairs) + (stated == known))
    return best


def _is_shortened(short: str, word: str) -> bool:
    letters = iter(word)
    return short[0] == word[0] and all(letter in letters for letter in short)


def _shortens_words(stated: str, known: str) -> bool:
    """Tell whether a name begins with all words of another, one of them shortened: INTL, GRP."""
    short, full = (re.findall(r"\w+", _LEGAL_FORM.sub(" ", one).casefold()) for one in (stated, known))
    unequal = [(one, word) for one, word in zip(short, full, strict=False) if one != word]
    if not len(short) >= len(full) > len(unequal) == 1:
        return False
    [(one, word)] = unequal
    return len(one) > _LETTERS_MIN and _is_shortened(one, word)


def _is_abbreviation(one: str, other: str) -> bool:
    return min(len(one), len(other)) >= _LETTERS_MIN and (one.startswith(other) or other.startswith(one))
