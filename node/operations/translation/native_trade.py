"""Read one native message as a node does, with placeholders where the node would use its master data."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import product

from adapters.format import NativeMessage
from adapters.mapping.base.paths import Tree
from adapters.mapping.converters.security_codes import IDENTIFIED_ISIN
from adapters.mapping.mapping import (
    BROKER,
    COUNTERPARTY,
    INVESTOR,
    RAW,
    SENDER,
    ZONE,
    Completer,
    MappingResult,
    ReadContext,
)
from adapters.mapping.reader.multipart import read_parts
from adapters.mapping.reader.unused_fields import find_unused_fields
from adapters.mapping.rules.tax_default import DefaultText
from adapters.mapping.standards.capacities import read_capacities
from adapters.mapping.standards.carried_fields import read_carried_fields
from adapters.mapping.standards.settlement_annotations import annotate_settlement
from canonical.as_stated import AsStated
from canonical.currencies import MINOR_UNITS
from canonical.identifiers import Party, SecurityCode, SecurityScheme, short_form
from canonical.message import Message, Role
from canonical.problems import Problem, Rule
from canonical.settlement.participants import is_among
from node.consortium.securities.markets import JAPAN, list_countries
from node.consortium.securities.resolver import ISIN, StatedFacts, find_foreign_sign
from node.consortium.securities.venues import YEN
from node.onboarding.mapping_tools.pasted_text import NO_BIC
from node.onboarding.mapping_tools.selection import LoadedMapping
from node.onboarding.mapping_tools.trial import read_checked
from node.operations.rehearsal.stand_in import TradeMessage
from node.operations.translation.missing_currency import (
    CURRENCY_NOTE,
    READING_CURRENCY,
    has_amounts,
    is_missing_currency,
    relabel_prices,
)
from node.operations.translation.placeholders import LEIS, NO_DATE, OPPOSITE, UNNAMED, build_isin, note_isin
from node.operations.translation.results import ParsedInput, Statement, TranslationNote
from node.operations.translation.senders import find_firm
from node.operations.translation.stated_amounts import note_block_net, read_stated_amounts
from node.operations.translation.stated_fields import list_stated_fields
from node.pipeline.clients.native_fields import text_at
from node.pipeline.terms.as_stated import note_as_stated
from node.pipeline.terms.code_lookup import MasterDataIndex, try_validate
from node.pipeline.terms.counterparty_codes import get_addressee
from node.pipeline.terms.market_dates import find_market_date, find_timestamps
from node.pipeline.terms.security_kind import detect_security_kind, mark_units
from node.pipeline.terms.security_lookup import get_currency, list_codes
from node.pipeline.terms.stated_codes import SecurityReading
from node.pipeline.terms.tax_lots import sum_tax_lots
from node.pipeline.terms.trade_rules import is_japanese_trade

# The envelope, fields that the node checks without a rule, and the party that `restate_decoded` has moved.
_READ_ELSEWHERE = re.compile(
    r"8|34|49|52|56|1128|.*/(option|22PAYM/code|36\w+/type)"
    r"|(header|AppHdr|GENL/98PREP|ConfPties/TradBnfcryPty)/.*"
)


class NativeTrade:
    """One native message, or the parts of one with the head first."""

    def __init__(
        self, chosen: LoadedMapping, parts: Sequence[NativeMessage], sender: Role, index: MasterDataIndex
    ) -> None:
        self._chosen, self._mapping = chosen, chosen.mapping
        self._parts, self._sender, self._index = sum_tax_lots(self._mapping, parts), sender, index
        self._security = SecurityReading(self._mapping, parts, index.securities, is_debt=False)
        self._notes = list[TranslationNote]()

    def read(self) -> ParsedInput:
        """Return the canonical messages with their notes, or the problems."""
        trade, mapped, given = self._map_in_any_currency()
        reading = trade._describe(mapped, given)
        if trade is self or not reading.statements:
            return reading
        return ParsedInput((relabel_prices(reading.statements[0]),), notes=(*reading.notes, CURRENCY_NOTE))

    def trace(self) -> MappingResult:
        """Return the same reading for a table of fields, whose values have no stand-in currency or date."""
        trade, mapped, _ = self._map_in_any_currency()
        document = mapped.document
        if document.get("terms", {}).get("settlement_date") == NO_DATE:
            del document["terms"]["settlement_date"]
        for part in (
            (document.get("block", {}), *document.get("allocations", ())) if trade is not self else ()
        ):
            part.get("price", {}).pop("currency", None)
        return mapped

    def _map_in_any_currency(self) -> tuple["NativeTrade", MappingResult, ReadContext]:
        """Map the message. Without a currency, which a node would look up, a copy in a stand-in is mapped."""
        mapped, given = self._map()
        if not any(map(is_missing_currency, mapped.problems)):
            return self, mapped, given
        parts = [replace(part, fields={**part.fields, "15": READING_CURRENCY}) for part in self._parts]
        other = NativeTrade(self._chosen, parts, self._sender, self._index)
        retried, context = other._map()
        # Amounts cannot be checked without their currency. Otherwise it is no fault, even beside a real one.
        return (self, mapped, given) if other._has_amounts(retried, context) else (other, retried, context)

    def _has_amounts(self, mapped: MappingResult, given: ReadContext) -> bool:
        if statements := self._describe(mapped, given).statements:
            return has_amounts(statements[0])
        return bool(mapped.document.get("funds") or mapped.document.get("block", {}).get("gross"))

    def _map(self) -> tuple[MappingResult, ReadContext]:
        given = self._build_context()
        mapped = read_checked(self._index, self._chosen, self._parts, given, self._extend)
        # Decimals were judged by the mapping's default currency, which a broken message need not have.
        is_stated = self._security.stated_currency in MINOR_UNITS
        causes = tuple(each for each in mapped.problems if is_stated or each.rule is not Rule.DECIMALS)
        return replace(mapped, problems=causes or mapped.problems), given

    def _describe(self, mapped: MappingResult, given: ReadContext) -> ParsedInput:
        mapping, parts = self._mapping, self._parts
        if mapped.problems:
            return ParsedInput(problems=mapped.problems)
        if not mapped.messages:
            text = "a status or a partial fill, which states no completed trade"
            return ParsedInput(notes=(TranslationNote("unread", text),))
        messages = annotate_settlement(mapping, parts, mapped.messages, _is_firm)
        messages = read_carried_fields(mapping, parts, messages)
        messages = tuple(read_capacities(mapping.format, parts, message) for message in messages)
        messages = note_as_stated(self._index, mapping.format, parts, mapped, messages)
        messages = mark_units(
            messages, detect_security_kind(mapping, parts, messages), self._index.securities
        )
        notes = (*self._notes, *self._note_defaults(mapped, given), *self._note_unused())
        messages = tuple(map(self._keep_security_code, messages))
        amounts = tuple(read_stated_amounts(mapping, parts, given, messages))
        statement = Statement(self._sender, messages, list_stated_fields(parts), amounts)
        return ParsedInput((statement,), notes=(*notes, *note_block_net(statement)))

    def _keep_security_code(self, message: Message) -> Message:
        """Keep a CUSIP or SEDOL beside its placeholder ISIN, as a node does beside the real one."""
        if not isinstance(message, TradeMessage):
            return message
        for stated in self._security.codes:
            is_replaced = message.terms.instrument.isin == build_isin(stated.code)
            if is_replaced and stated.scheme in (SecurityScheme.CUSIP, SecurityScheme.SEDOL):
                code = try_validate(SecurityCode, {"scheme": stated.scheme, "code": stated.code})
                as_stated = (message.as_stated or AsStated()).model_copy(update={"code": code})
                return message.model_copy(update={"as_stated": as_stated})
        return message

    def _build_context(self) -> dict[str, str]:
        given = {
            SENDER: LEIS[self._sender],
            BROKER: LEIS[Role.BROKER],
            INVESTOR: LEIS[Role.INVESTOR],
            RAW: short_form(ascii(self._parts[0].fields)),
            ZONE: self._index.network.time_zone,
        }
        if self._mapping.looks_up or self._mapping.looks_up_own:
            given[COUNTERPARTY] = LEIS[OPPOSITE[self._sender]]
        if code := self._find_unknown_code(given):
            given[IDENTIFIED_ISIN] = build_isin(code)
            self._notes.append(note_isin(code))
        return given

    def _find_unknown_code(self, given: ReadContext) -> str:
        """Return the code of a security that only a node's list could identify; else empty."""
        security = self._security
        # A stated ISIN counts, and one with a wrong check digit must stay rejected.
        if any(code.scheme == ISIN for code in security.codes):
            return ""
        document = read_parts(self._mapping, self._parts, given, frozenset({"terms"})).document
        instrument = document.get("terms", {}).get("instrument", {})
        if "isin" in instrument:
            return ""
        # The canonical layout has a place for a Japanese code. Hong Kong and Taiwan have four digits too.
        market, venue = security.markets
        facts = StatedFacts(market=market, venue=venue, currency=security.stated_currency)
        may_be_tokyo = facts.currency == YEN or not facts.place or JAPAN in list_countries(facts.place)
        if "japan_code" in instrument and may_be_tokyo and not find_foreign_sign(security.codes, facts):
            self._notes.append(
                TranslationNote("assumed", f"{instrument['japan_code']} is a Japanese security code")
            )
            return ""
        return next((code.code for code in (*security.codes, *list_codes(instrument))), "")

    def _extend(self, complete: Completer) -> Completer:
        return partial(self._complete, complete)

    def _complete(self, complete: Completer, document: Tree) -> Sequence[Problem]:
        self._name_firms(document)
        terms = document.get("terms", {})
        self._date_timestamps(document, terms)
        lacks_date = "trade_date" in terms and "settlement_date" not in terms
        problems = complete(document)
        if not lacks_date:
            return problems
        if "settlement_date" in terms:
            text = f"settlement date {terms['settlement_date']}, by its market's shipped calendar"
            self._notes.append(TranslationNote("derived", text))
            return problems
        terms["settlement_date"] = NO_DATE
        text = f"settlement date {NO_DATE}: none is stated, and a node counts it by the market's calendar"
        self._notes.append(TranslationNote("placeholder", text))
        return [
            problem
            for problem in problems
            if (problem.path, problem.rule) != ("terms.settlement_date", Rule.REQUIRED)
        ]

    def _name_firms(self, document: Tree) -> None:
        """Replace the placeholders that the mapping was given by whatever the message calls the firms."""
        for role in Role:
            stated = {
                name: code
                for name, code in document.get(role.value, {}).items()
                if not str(code).startswith((LEIS[role], NO_BIC))
            }
            # Published samples often have a mask in the header, which names nobody.
            is_masked = stated == {"bic": text_at(self._parts[0], "header/receiver")} and not try_validate(
                Party, stated
            )
            # Only master data leads from an Account (1) to its asset manager.
            is_account = stated.get("local", {}).get("code") == text_at(self._parts[0], "1")
            if not stated or is_masked or (is_account and get_addressee(self._parts[0].fields)):
                firm = find_firm(self._parts[0], role, self._sender) or UNNAMED
                stated = firm.model_dump(exclude_none=True)
            document[role.value] = stated

    def _date_timestamps(self, document: Tree, terms: Tree) -> None:
        """Date timestamps by the trade's own market, because there is no network with a clock."""
        for name, moment in find_timestamps(self._mapping, self._parts[0].fields):
            if name not in terms:
                continue
            if not is_japanese_trade(self._index, terms):
                is_trade = name == "trade_date"
                terms[name] = find_market_date(self._index, document, moment) if is_trade else moment.date()
            text = f"{name.replace('_', ' ')} {terms[name]}, from the time {moment.isoformat()}"
            self._notes.append(TranslationNote("derived", text))

    def _note_defaults(self, mapped: MappingResult, given: ReadContext) -> Iterator[TranslationNote]:
        currency = get_currency(mapped.document)
        if currency and not self._security.stated_currency:
            yield TranslationNote(
                "assumed", f"currency {currency}, the default of {self._chosen.name}: none is stated"
            )
        funds = getattr(mapped.messages[-1], "funds", ())
        if not funds:
            return
        origins = (
            read_parts(self._mapping, self._parts, given, frozenset({"funds"}), traced=True).places or {}
        )
        for (number, fund), name in product(enumerate(funds), ("commission", "consumption_tax")):
            origin = origins.get(f"funds/{number}/{name}")
            is_stated = origin and origin.text and not isinstance(origin.text, DefaultText)
            is_relevant = name == "commission" or fund.net.currency == YEN
            if is_relevant and not is_stated and not getattr(fund, name).amount:
                yield TranslationNote(
                    "assumed", f"{name.replace('_', ' ')} 0, the default of {self._chosen.name}"
                )

    def _note_unused(self) -> Iterator[TranslationNote]:
        fields = dict[str, None]()
        for part in self._parts:
            for unused in find_unused_fields(self._mapping, part):
                place = re.sub(r"\[\d+\]", "", unused.field)
                is_repeated = "/" in place and part.fields.get(place.rpartition("/")[2]) == unused.value
                if unused.value and not is_repeated and not _READ_ELSEWHERE.fullmatch(place):
                    fields[place] = None
        if fields:
            yield TranslationNote("unread", f"no rule of {self._chosen.name} uses {', '.join(fields)}")


def _is_firm(message: Message, role: Role, name: str) -> bool:
    firm: Party = getattr(message, role.value)
    return is_among(name, (firm.lei, firm.bic, firm.local.code if firm.local else None))
