"""Select the signed rules, the market and the tax that cover one mapped trade.

The default calendar and tax of the rules are Japan's, so they cover Japanese trades only.
"""

from dataclasses import dataclass, replace
from datetime import date
from decimal import Decimal
from typing import Final

from adapters.mapping.base.paths import Tree
from adapters.mapping.reader import second_currency
from adapters.messages import CodedText
from canonical.calculation.arithmetic import tax_rate_on
from canonical.calculation.selection import select_tax_rate
from canonical.calendar import calendar_named
from canonical.currencies import MINOR_UNITS
from canonical.identifiers import FundAccount
from canonical.market import Market, market_for
from canonical.rules import Rules
from canonical.rules.charges import ConsumptionTax, Level
from canonical.rules.reading import has_default_tax
from canonical.rules.rounding import Mode
from canonical.rules.scope import MissingFact, TradeFacts
from canonical.rules.timetable import NEXT_DAY, Settlement
from canonical.security import SecurityKind, SecurityTerms
from node.consortium.network_state.market_rules import read_for_currency
from node.consortium.network_state.rules_consent import are_rules_signed
from node.consortium.network_state.rules_history import LATEST, RulesUnavailableError
from node.consortium.securities.resolver import StatedFacts
from node.consortium.securities.trade_market import INTERNATIONAL, choose_countries, list_currency_countries
from node.consortium.securities.venue_cycles import find_bond_cycle
from node.consortium.securities.venues import YEN, is_abroad, is_in_japan
from node.pipeline.terms.code_lookup import MasterDataIndex, try_validate
from node.pipeline.terms.security_lookup import get_currency, read_facts

SETTLES_AFTER: Final = "@settles_after"  # business days from trade to settlement, or a code
_JGB: Final = "JP1"  # only government bonds have such ISINs
_DEFAULT: Final = Rules()
_ZERO: Final = Decimal(0)


@dataclass(frozen=True, slots=True)
class TradeRules:
    """The rules from which one trade's omitted values follow.

    rules: with the settlement cycle of its market and kind. tax_rate, charge_rounding: None if the rules
    leave it open. has_cycle: whether that cycle covers the trade. unusable: why nothing follows from them.
    doubt: why no cycle covers it, although it may have a market.
    """

    rules: Rules = _DEFAULT
    tax_rate: Decimal | None = _ZERO
    charge_rounding: Mode | None = Mode.DOWN
    has_cycle: bool = True
    unusable: str = ""
    doubt: str = ""


def select_trade_rules(directory: MasterDataIndex, document: Tree) -> TradeRules:
    """Return the rules for a document. Unknown parties or dates, reported elsewhere, get the defaults."""
    day = document.get("terms", {}).get("trade_date")
    if not isinstance(day, date):
        return TradeRules()
    sides, state = directory.find_relationship(document), directory.state
    try:
        rules = state.rules_for(*sides, day) if sides else _DEFAULT
    except RulesUnavailableError:
        return TradeRules(unusable=CodedText("derive_rules_unavailable"))
    found = _narrow(rules, directory, document, day)
    is_signed = sides is None or are_rules_signed(state, *sides, day, LATEST)
    if is_signed or _derives_alike(found, _narrow(_DEFAULT, directory, document, day)):
        return found
    return replace(found, unusable=CodedText("derive_rules_unsigned"))


def narrow_to_fund(
    covering: TradeRules, directory: MasterDataIndex, document: Tree, account: object
) -> TradeRules:
    """Return the rules for one of a document's mapped accounts: without tax if that fund is exempt."""
    tax = covering.rules.consumption_tax
    is_exempt = tax.exempt_funds is not None and tax.exempts(find_fund_code(directory, document, account))
    return replace(covering, tax_rate=_ZERO) if is_exempt else covering


def find_fund_code(directory: MasterDataIndex, document: Tree, account: object) -> str:
    """Return the code by which rules name a fund, which its sender may know by an alias; empty if unknown."""
    sides, stated = directory.find_relationship(document), try_validate(FundAccount, account)
    found = directory.fund(sides[1], stated, directory.sender) if sides and stated else None
    return found.code if found is not None else ""


def is_japanese_trade(directory: MasterDataIndex, terms: Tree) -> bool:
    """Return whether the venue is Japanese, or else the security is and the venue is not foreign."""
    isin, venue = terms.get("instrument", {}).get("isin"), terms.get("venue") or terms.get("listing_market")
    if not isin:  # a Japanese code is checked against venue and currency when it is resolved
        return True
    return is_in_japan(venue) or (directory.securities.is_japanese(isin) and not is_abroad(venue))


def list_markets(directory: MasterDataIndex, document: Tree, day: date) -> list[Market | None]:
    """List the market of a mapped trade, or each that it may be. None stands for one that the network lacks.

    A market that names a security by more than its country decides a doubt.
    """
    terms, markets = document.get("terms", {}), directory.network.markets
    if not markets:
        return [None]
    isin, countries = directory.find_isin(terms), list_countries(directory, document)
    own = market_for(markets, isin, day) if len(countries) > 1 else None
    if own is not None and any(one[2:] and isin.startswith(one) for one in own.securities):
        return [own]
    found = (market_for(markets, isin, day, one) for one in countries)
    return list({one and one.name: one for one in found}.values())


def list_countries(directory: MasterDataIndex, document: Tree) -> tuple[str, ...]:
    """List the country of a mapped trade's market, or each that it may be."""
    isin = directory.find_isin(document.get("terms", {}))
    return choose_countries(directory.securities, isin, _read_stated_facts(document))


def _read_stated_facts(document: Tree) -> StatedFacts:
    terms = document.get("terms", {})
    return read_facts(terms)._replace(
        currency=get_currency(document),
        country=terms.get("market_country") or "",
        product="a bond" if "bond" in terms else "",
    )


def is_international(market: Market | None, isin: str) -> bool:
    """Return whether a market has a security only as one of all XS bonds, which have no common currency."""
    return market is not None and [one for one in market.securities if isin.startswith(one)] == [
        INTERNATIONAL
    ]


def _narrow(rules: Rules, directory: MasterDataIndex, document: Tree, day: date) -> TradeRules:
    """Narrow rules to a trade. If its market or kind is in doubt, all candidates must give the same date."""
    terms, facts = document["terms"], _collect_facts(directory, document)
    is_japanese, markets = is_japanese_trade(directory, terms), list_markets(directory, document, day)
    found = [
        _narrow_to_market(rules, directory, replace(facts, security=kind), market, is_japanese=is_japanese)
        for market in markets
        for kind in _list_kinds(facts)
    ]
    found = [_follow_venue(one, directory, document, facts.isin or "") for one in found]
    if is_international(markets[0], facts.isin or "") and len(markets) == 1:
        return _follow_currency(found[0], directory, document, day)
    if len(found) == 1 or not any(one.has_cycle for one in found):
        return found[0]
    days = {one.has_cycle and _count_days(directory, one.rules.settlement, terms) for one in found}
    doubt = CodedText("derive_market_in_doubt" if len(markets) > 1 else "derive_kind_in_doubt")
    return found[0] if len(days) == 1 else replace(found[0], has_cycle=False, doubt=doubt)


def _follow_venue(covering: TradeRules, directory: MasterDataIndex, document: Tree, isin: str) -> TradeRules:
    """Give a bond the cycle that its venue's law prescribes, unless the trade states its date or its days."""
    terms, cycle = document["terms"], covering.rules.settlement
    if not covering.has_cycle or "settlement_date" in terms or terms.get(SETTLES_AFTER, "").isdecimal():
        return covering
    facts = _read_stated_facts(document)
    days = find_bond_cycle(directory.securities, directory.network.markets, isin, facts, cycle.days)
    if days == cycle.days:
        return covering
    if days is None:
        return replace(covering, has_cycle=False, doubt=CodedText("derive_venue_in_doubt"))
    shorter = cycle.model_copy(update={"days": days})
    return replace(covering, rules=covering.rules.model_copy(update={"settlement": shorter}))


def _follow_currency(
    covering: TradeRules, directory: MasterDataIndex, document: Tree, day: date
) -> TradeRules:
    """Count an international bond's cycle by the calendar of its currency's market."""
    unknown = replace(covering, has_cycle=False, doubt=CodedText("derive_currency_calendar"))
    currency, cycle = get_currency(document), covering.rules.settlement
    # With a payment in another currency, the two sides may count by either.
    if _list_paid_currencies(document) - {currency}:
        return unknown
    homes = (market_for(directory.network.markets, one, day) for one in list_currency_countries(currency))
    home = next(filter(None, homes), None)
    # The holidays of this currency are not known.
    if home is None:
        return unknown
    counted = cycle.model_copy(update={"calendar": home.calendar})
    own, depositories = (calendar_named(directory.calendars, one.calendar) for one in (counted, cycle))
    settles = _count_days(directory, counted, document["terms"])
    if settles is None or own is None or depositories is None:
        return unknown
    # The depositories close on some holidays of the market's calendar, as on 25 December, when Tokyo is open.
    if any(map(own.is_open, depositories.closed_between(day, settles))):
        return replace(unknown, doubt=CodedText("derive_depositories_closed", calendar=cycle.calendar))
    return replace(covering, rules=covering.rules.model_copy(update={"settlement": counted}))


def _list_paid_currencies(document: Tree) -> set[str]:
    """List the settlement currencies that a mapped trade states, in any of their places."""
    found = set[str | None]()
    for part in (document.get("block", {}), *document.get("allocations", ()), *document.get("funds", ())):
        paid = part.get(second_currency.AMOUNT, {}).get("net", {})
        found |= {part.get("settlement_currency"), part.get(second_currency.CURRENCY), paid.get("currency")}
    return {one for one in found if one}


def _list_kinds(facts: TradeFacts) -> list[SecurityTerms | None]:
    """List what a security may be. A bond of unknown kind may be a government's, and settle earlier."""
    isin = facts.isin or ""
    if not (facts.face_amount and isin.startswith(NEXT_DAY)) or (facts.security and facts.security.kind):
        return [facts.security]
    government = try_validate(SecurityTerms, {"isin": isin, "kind": SecurityKind.GOVERNMENT_BOND})
    return [government] if isin.startswith(_JGB) else [facts.security, government]


def _count_days(directory: MasterDataIndex, cycle: Settlement, terms: Tree) -> date | None:
    after, calendar = terms.get(SETTLES_AFTER, ""), calendar_named(directory.calendars, cycle.calendar)
    days = int(after) if after.isdecimal() else cycle.days
    found = calendar.business_day_after(terms["trade_date"], days) if calendar is not None else None
    return found if isinstance(found, date) else None


def _narrow_to_market(
    rules: Rules, directory: MasterDataIndex, facts: TradeFacts, market: Market | None, *, is_japanese: bool
) -> TradeRules:
    day = facts.trade_date
    assert day is not None, "rules are selected by it"
    if market is not None:
        rules = market.rules_on(day, rules, directory.calendars)
    tax_rate = _find_tax_rate(rules.consumption_tax, facts, day, is_japanese=is_japanese)
    if facts.currency and facts.currency in MINOR_UNITS:
        if not has_default_tax(rules) and not tax_rate:
            tax_rate = _find_own_tax_rate(rules, facts)
        rules = read_for_currency(rules, directory.network, day, facts.currency)
    cycle, tariffs = rules.settlement.for_security(facts.security), rules.commission
    rounds = facts.currency == YEN or (tariffs and any(one.covers(facts) is True for one in tariffs.tariffs))
    return TradeRules(
        rules.model_copy(update={"settlement": cycle}),
        tax_rate,
        (tariffs.rounding if tariffs else Mode.DOWN) if rounds else None,
        has_cycle=market is not None
        or is_japanese
        or cycle.calendar != _DEFAULT.settlement.calendar
        or (facts.currency == YEN and not is_abroad(facts.venue)),
    )


def _collect_facts(directory: MasterDataIndex, document: Tree) -> TradeFacts:
    terms, parts = document["terms"], (document.get("block", {}), *document.get("funds", ()))
    return TradeFacts(
        currency=next((part["price"].get("currency", "") for part in parts if "price" in part), None),
        isin=directory.find_isin(terms) or None,
        venue=terms.get("venue") or terms.get("listing_market"),
        security=directory.find_security_terms(document),
        face_amount="bond" in terms,
        trade_date=terms["trade_date"],
    )


def _find_tax_rate(tax: ConsumptionTax, facts: TradeFacts, day: date, *, is_japanese: bool) -> Decimal | None:
    """Return the rate of tax on commission. A tax that names no currency, security or venue is Japan's."""
    rate = select_tax_rate(tax, facts)
    if isinstance(rate, MissingFact):
        return None
    if not rate or tax.currency or tax.securities or tax.venues or (is_japanese and facts.currency == YEN):
        return rate or _ZERO
    is_default = rate == tax_rate_on(_DEFAULT.consumption_tax.rates, day)
    return _ZERO if is_default and facts.currency != YEN else None


def _find_own_tax_rate(rules: Rules, facts: TradeFacts) -> Decimal | None:
    """Return the rate that matching applies; None if the rules may not be meant for this currency."""
    rate = select_tax_rate(rules.consumption_tax, facts)
    if isinstance(rate, MissingFact) or (rate and rules.currency != facts.currency):
        return None
    return rate or _ZERO


def _derives_alike(one: TradeRules, other: TradeRules) -> bool:
    first, second = (
        (
            each.tax_rate,
            each.charge_rounding,
            each.rules.settlement,
            each.rules.gross,
            each.rules.consumption_tax.rounding,
            each.rules.consumption_tax.exempt_funds,
            {fee.kind for fee in each.rules.fees if fee.taxed},
            each.rules.consumption_tax.level is Level.ACCOUNT,
        )
        for each in (one, other)
    )
    return first == second
