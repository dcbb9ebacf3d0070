"""Apply a mapping together with master data and the signed rules, for a node and `yakujo map try` alike."""

from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Final

from adapters.bounded_problem import build_problem
from adapters.format import NativeMessage
from adapters.mapping.base.currency import CURRENCY_OF_OTHER_PARTS
from adapters.mapping.base.paths import Tree
from adapters.mapping.converters.human_input import parse_market_code
from adapters.mapping.mapping import Completer, MappingResult, ReadContext
from adapters.mapping.reader.multipart import is_head_of_several
from adapters.mapping.rules.inheritance import WITHOUT_AMOUNTS
from adapters.mapping.rules.rules import MappingFile
from adapters.messages import CodedText
from canonical.market import market_for
from canonical.message import CLASSES
from canonical.problems import PROBLEMS_PER_MESSAGE_MAX, Problem, Rule
from canonical.trade import TransactionType
from node.consortium.securities.venues import YEN
from node.pipeline.terms.amount_flags import NO_FLAGS, AmountFlags
from node.pipeline.terms.code_lookup import MasterDataIndex
from node.pipeline.terms.defaults import ConsistencyChecker
from node.pipeline.terms.market_dates import apply_market_clock
from node.pipeline.terms.order_formats import read_format_codes, read_format_words
from node.pipeline.terms.partial_amounts import LONE_NETS, has_partial_amounts, list_stated_nets
from node.pipeline.terms.security_kind import gather_price_evidence
from node.pipeline.terms.security_lookup import get_currency, get_trade_date, note_listing
from node.pipeline.terms.stated_charges import read_vague_charges
from node.pipeline.terms.stated_codes import SecurityReading
from node.pipeline.terms.trade_rules import is_japanese_trade, list_markets

_TYPE_BY_SIDE: Final = ("fix",)  # formats with no field for the transaction type of a purchase or sale
_STANDARDS: Final = ("fix", "swift_mt", "iso20022")
_WITH_TERMS: Final = frozenset(kind for kind, layout in CLASSES.items() if "terms" in layout.model_fields)


def read_trade(
    directory: MasterDataIndex,
    mapping: MappingFile,
    parts: Sequence[NativeMessage],
    given: ReadContext,
    read: Callable[[ReadContext, Completer], MappingResult],
) -> MappingResult:
    """Identify a message's security, map the message with `read`, and fill in what it omits."""
    evidence = gather_price_evidence(mapping, parts)
    is_debt = bool(evidence.is_face) or (evidence.in_percent and not evidence.may_be_pence)
    security = SecurityReading(mapping, parts, directory.securities, is_debt=is_debt)
    context, checker = security.context, ConsistencyChecker(directory)
    flags = AmountFlags(parts) if mapping.format in _STANDARDS else NO_FLAGS

    def complete(document: Tree) -> Sequence[Problem]:
        problems = [*security.complete(document, context)]
        if "terms" in document:
            terms, (listing, venue) = document["terms"], security.markets
            place = listing or ("" if terms.get("venue") else venue)
            note_listing(terms, directory.find_isin(terms), place, get_currency(document))
            _separate_markets(terms, listing, venue)
        problems += apply_market_clock(mapping, parts[0].fields, document, directory)
        read_format_codes(directory, mapping, parts, document)
        problems += read_format_words(directory, document)
        for fund in document.get("funds", ()):
            read_vague_charges(fund)
        problems += checker(document, evidence, flags)
        if mapping.format in _TYPE_BY_SIDE and _needs_transaction_type(document, directory):
            document["terms"].setdefault("transaction_type", TransactionType.TRADE.value)
        return problems

    result = read({**given, **context}, complete)
    if security.context != context:
        context = security.context
        result = read({**given, **context}, complete)
    if has_partial_amounts(mapping, result):
        nets = list_stated_nets(result.document)
        result = read({**given, **context, WITHOUT_AMOUNTS: "Y"}, complete)
        result.document[LONE_NETS] = nets
    if _WITH_TERMS.isdisjoint(result.kinds):
        return result
    return _explain_problems(directory, mapping, parts, security, result)


def _explain_problems(
    directory: MasterDataIndex,
    mapping: MappingFile,
    parts: Sequence[NativeMessage],
    security: SecurityReading,
    result: MappingResult,
) -> MappingResult:
    """Name the security or a missing currency as the cause of a trade's problems."""
    problems = security.explain(result.problems)
    has_currency = security.stated_currency or CURRENCY_OF_OTHER_PARTS in security.context
    if not has_currency and _assumes_yen(mapping, parts, result.document.get("terms", {}), directory):
        field, text = (*mapping.currency.at, "message")[0], CodedText("derive_no_currency")
        missing = build_problem(
            field=field, rule=Rule.REQUIRED, text=text, path="block.price.currency", line=parts[0].line
        )
        problems = (missing, *(one for one in problems if not _follows_from_currency(one)))
    return replace(result, messages=(), problems=problems[:PROBLEMS_PER_MESSAGE_MAX]) if problems else result


def _needs_transaction_type(document: Tree, directory: MasterDataIndex) -> bool:
    """Return whether the market asks for the type. FIX states it by the side: other kinds are rejected."""
    if not (directory.network.markets and (terms := document.get("terms"))):
        return False
    day = get_trade_date(terms)
    by_isin = market_for(directory.network.markets, directory.find_isin(terms), day)  # before matching/7
    return any(
        one and "transaction_type" in one.needs for one in (by_isin, *list_markets(directory, document, day))
    )


def _separate_markets(terms: Tree, listing: str, venue: str) -> None:
    """Record the listing market. FIX mappings take it for the venue if none is stated."""
    if listing and (market := parse_market_code(listing)):
        terms.setdefault("listing_market", market)
        if not venue and terms.get("venue") == market:
            del terms["venue"]


def _assumes_yen(
    mapping: MappingFile, parts: Sequence[NativeMessage], terms: Tree, directory: MasterDataIndex
) -> bool:
    """Return whether a trade without a currency is foreign, and yet got the mapping's default of yen."""
    if mapping.currency.default != YEN or is_japanese_trade(directory, terms):
        return False
    is_head = len(parts) == 1 and mapping.parts is not None and is_head_of_several(mapping.parts, parts[0])
    return not is_head  # a fund's message may state it


def _follows_from_currency(problem: Problem) -> bool:
    is_tax = isinstance(problem.text, CodedText) and problem.text.code == "derive_tax_unknown"
    return is_tax or problem.rule is Rule.DECIMALS
