"""The fixed set of converters between a client's field texts and canonical values.

A converter has two directions and no settings but those in `RuleOptions`. A text that it cannot read
raises `ConversionError`, which a mapping turns into a problem. Numbers are read as Decimal from digits alone.
"""

import re
from collections.abc import Callable
from datetime import UTC, date, datetime
from decimal import Decimal
from functools import lru_cache, partial
from typing import Any
from zoneinfo import ZoneInfo

from stdnum import bic as stdnum_bic

from adapters.mapping.base.currency import MARKET_CURRENCIES, MINOR_PRICE_UNITS
from adapters.mapping.converters import field_checks, human_input, market_names, participant
from adapters.mapping.converters.cash_party import write_cash_party
from adapters.mapping.converters.converter import ConversionError, Converter, RuleOptions
from adapters.mapping.converters.custodian_statuses import (
    read_cancellation_statuses,
    read_instruction_statuses,
    read_mt548_statuses,
    read_release_statuses,
)
from adapters.mapping.converters.fund_money import (
    check_same_currency,
    from_minor_unit,
    read_currency,
    write_accrued_direction,
    write_cash_direction,
    write_gross,
    write_nonnegative_gross,
    write_percent_price,
    write_rate_direction,
    write_unsigned_amount,
)
from adapters.mapping.converters.human_input import (
    explain_bad_number,
    is_dash,
    normalize_code,
    normalize_number,
    parse_typed_date,
    restore_code,
)
from adapters.mapping.converters.machine_values import fix_time_to_iso, normalize_decimals
from adapters.mapping.converters.reasons import read_status_reasons
from adapters.mapping.converters.security_codes import read_security, read_security_code
from adapters.mapping.converters.settling_chain import write_settlement_chain
from adapters.mapping.converters.short_references import (
    fits_swift,
    long_reference,
    shorten_own_reference,
    shorten_reference,
)
from adapters.mapping.converters.signs import side_from_signs
from canonical.amounts import plain
from canonical.answer_text import problem_text
from canonical.difference_words import difference_text
from canonical.identifiers import short_form
from canonical.problems import Problem, Rule
from canonical.result import Difference
from canonical.rules import BLOCK_FIELDS, FUND_FIELDS

_DIGITS = re.compile(r"[+-]?(?:[0-9]+\.?[0-9]*|\.[0-9]+)")
_OFFSET = re.compile(r"T.*(Z|[+-][0-9]{2}:?[0-9]{2})$")
_FIRMS = {"lei": re.compile(r"[A-Z0-9]{18}[0-9]{2}"), "bic": re.compile(r"[A-Z]{6}[A-Z0-9]{2}([A-Z0-9]{3})?")}
NUMBER_CHARACTERS_MAX = 40
NO_TEXT = "an object or a list, where one value is expected: send that value alone"


def _decimal(text: str, _: RuleOptions) -> Decimal:
    is_whole = text.isascii() and text.isdigit()  # fast path: most yen amounts
    if len(text) > NUMBER_CHARACTERS_MAX or not (is_whole or _DIGITS.fullmatch(text)):
        advice = explain_bad_number(text[: NUMBER_CHARACTERS_MAX + 1])
        raise ConversionError(Rule.MALFORMED, f"not a plain number: {advice}")
    return Decimal(text)


def _grouped(text: str, options: RuleOptions) -> Decimal:
    """Parse a quantity as people and spreadsheets write it: 56,910,000 or 1,000株."""
    return _decimal(normalize_number(text), options)


def _grouped_money(text: str, options: RuleOptions) -> Decimal:
    """Parse money as people and spreadsheets write it: 56,910,000 or ¥300."""
    return _decimal(normalize_number(text, options.currency), options)


def _grouped_amount(text: str, options: RuleOptions) -> Decimal:
    """Parse a typed amount, reading a dash as zero: a fee may be zero, a price never."""
    if not text[-1:].isdecimal() and is_dash(text, options.currency):
        return Decimal(0)
    return _grouped_money(text, options)


def _typed_day(text: str, _: RuleOptions, first: human_input.DateOrder = "") -> date:
    """Parse a date in any unambiguous notation. first: the part that the client writes first."""
    try:
        return human_input.parse_ordered_date(text, first) if first else parse_typed_date(text)
    except ValueError as error:
        raise ConversionError(Rule.MALFORMED, str(error)) from error


def _numbers(found: str | list[list[Any]], options: RuleOptions) -> list[Decimal]:
    """Parse all numbers at one native path, such as the quantities of all rows."""
    texts = [found] if isinstance(found, str) else found[0]
    if not all(isinstance(text, str) for text in texts):
        raise ConversionError(Rule.STRUCTURE, NO_TEXT)
    return [_grouped(text, options) for text in texts]


def _side(found: str | list[list[Any]], options: RuleOptions) -> str:
    """Derive buy or sell from the sign of one quantity, or of all rows' quantities."""
    try:
        return side_from_signs(_numbers(found, options))
    except ValueError as error:
        raise ConversionError(Rule.OUT_OF_RANGE, str(error)) from error


def _integer(text: str, _: RuleOptions) -> int:
    if len(text) > NUMBER_CHARACTERS_MAX or not text.isascii() or not text.isdigit():
        raise ConversionError(Rule.MALFORMED, "not a whole number")
    return int(text)


def _signed_integer(text: str, options: RuleOptions) -> int:
    value = _grouped(text, options)
    if value != value.to_integral_value():
        raise ConversionError(Rule.MALFORMED, "not a whole number")
    return int(value)


def _in(
    kind: str, number: Callable[[str, RuleOptions], Decimal]
) -> Callable[[str, RuleOptions], dict[str, Any]]:
    """Build a decoder for a number with a currency. kind: "value" (price) or "amount" (money)."""

    def decode(text: str, options: RuleOptions) -> dict[str, Any]:
        value = normalize_decimals(kind, text, number(text, options), options.currency)
        if options.minor_unit:
            value = from_minor_unit(kind, value, options)
        return {kind: value, "currency": options.currency}

    return decode


def _out(kind: str) -> Callable[[Any, RuleOptions], str | None]:
    def encode(value: Any, _: RuleOptions) -> str:
        return plain(value[kind])

    return encode


_NO_OPTIONS = RuleOptions()


def _day(separator: str) -> Converter:
    """Build a converter for YYYY, MM and DD joined by `separator`."""
    shape = separator.join(("YYYY", "MM", "DD"))

    @lru_cache(maxsize=1024)  # a day's messages have few dates
    def parse(text: str) -> date:
        digits = text.replace(separator, "") if separator else text
        try:
            parsed = date(int(digits[:4]), int(digits[4:6]), int(digits[6:8]))
        except ValueError:
            parsed = None
        # int() also takes "+1", " 1" and digits of other scripts; accept only the exact form.
        if parsed is None or encode(parsed, _NO_OPTIONS) != text:
            raise ConversionError(Rule.MALFORMED, f"not a date: write it as {shape}")
        return parsed

    def encode(value: date, _: RuleOptions) -> str:
        return f"{value.year:04}{separator}{value.month:02}{separator}{value.day:02}"

    return Converter(lambda text, _: parse(text), encode)


def _day_of_time(found: str | list[list[Any]], options: RuleOptions) -> date:
    """Return an ISO 8601 timestamp's date; with an offset, in the time zone of the second field."""
    texts = [found] if isinstance(found, str) else [place[0] for place in found]
    text = texts[0] if isinstance(texts[0], str) else ""
    day: date = CONVERTERS["date_iso"].decode(text[:10], options)
    if len(texts) == 1 or not _OFFSET.search(text):
        return day
    try:
        return datetime.fromisoformat(text).astimezone(ZoneInfo(texts[1])).date()
    except (ValueError, OverflowError):
        raise ConversionError(Rule.MALFORMED, "not a time: write it as 2026-11-20T15:00:00+09:00") from None


def _day_of_fix_time(found: str | list[list[Any]], options: RuleOptions) -> date:
    """Return the date of a FIX UTC timestamp. Other forms are rejected: their zone is unknown."""
    (value, *_), *zone = [[found]] if isinstance(found, str) else found
    text = fix_time_to_iso(value) if isinstance(value, str) else None
    if text is None:
        advice = "not a FIX UTC timestamp: write it as 20261120-06:00:00, or send the trade date"
        raise ConversionError(Rule.MALFORMED, advice)
    return _day_of_time([[text], *zone], options)


def _boolean(text: str, _: RuleOptions) -> bool:
    if text not in ("true", "false"):
        raise ConversionError(Rule.UNKNOWN_CODE, "neither yes nor no")
    return text == "true"


def _local_code(text: str, options: RuleOptions) -> dict[str, str]:
    return {"code": restore_code(text), "issuer": options.issuer}


def _text(value: Any, options: RuleOptions) -> str | None:
    """Encode free text, truncated with "..." to fit. Not for numbers, dates, codes or references."""
    text = " ".join(map(str, value)) if isinstance(value, tuple) else str(value)  # a list of codes
    if options.characters_max and len(text) > options.characters_max:
        return text[: options.characters_max - 3] + "..."
    return text or None


def _ascii(value: Any, options: RuleOptions) -> str | None:
    """Encode text for an ASCII-only field (FIX 58), with "?" for other characters; see `non_ascii`."""
    text = str(value).replace("…", "...").encode("ascii", "replace").decode()
    return _text(
        text if text.isprintable() else "".join(c if c.isprintable() else " " for c in text), options
    )


def _non_ascii(value: Any, options: RuleOptions) -> str | None:
    """Return the text for an encoded field (FIX 355), if its ASCII twin loses characters."""
    text = str(value)
    return None if text.replace("…", "").isascii() else _text(text, options)


def _party(text: str, options: RuleOptions) -> dict[str, Any]:
    """Decode a firm from a field that holds a LEI, a BIC or a code of `issuer`."""
    known = next((name for name, shape in _FIRMS.items() if shape.fullmatch(text)), None)
    is_sound = known != "bic" or stdnum_bic.is_valid(text)  # a code such as CLIENT01 only has a BIC's shape
    return {known: text} if known and is_sound else {"local": _local_code(text, options)}


def _party_id(found: Any, _: RuleOptions) -> dict[str, Any]:
    """Decode an ISO 20022 party: a BIC, or a LEI or other code with its issuer."""
    if isinstance(found, str):
        return {"bic": found}
    return _party(_text_in(found, "Id"), RuleOptions(issuer=_text_in(found, "Issr")))


_ACCOUNT_SCHEMES = {"JASDEC": "jasdec", "OMGEO": "omgeo", "DTCC": "dtcc"}  # by issuer


def _account_id(found: Any, _: RuleOptions) -> dict[str, str]:
    """Decode a fund from an ISO 20022 investor: a BIC, or a code with its issuer."""
    if bic := _text_in(found, "AnyBIC"):
        return {"code": bic, "scheme": "bic"}
    own = _part(found, "PrtryId")
    scheme = _ACCOUNT_SCHEMES.get(_text_in(own, "Issr").upper(), "proprietary")
    return {"code": _text_in(own, "Id"), "scheme": scheme} if own else {}


def _firm(value: Any, _: RuleOptions) -> str | None:
    """Encode a party by a guest's code, else BIC, else local code, else LEI."""
    names = (value.get("@code"), value.get("bic"), value.get("local", {}).get("code"), value.get("lei"))
    return next((str(name) for name in names if name), None)


def _settling(chain: Any, _: RuleOptions) -> dict[str, str]:
    """Decode SSIs from an ISO 20022 party chain, whose first party settles at the depository.

    The account is that party's, or else its client's.
    """
    first, client = _part(chain, "Pty1"), _part(chain, "Pty2")
    named = _part(first, "Id")
    own, place = _part(named, "PrtryId"), _text_in(_part(_part(chain, "Dpstry"), "Id"), "AnyBIC")
    scheme = _text_in(own, "Issr"), _text_in(own, "SchmeNm")
    found = {
        "agent": _text_in(named, "AnyBIC"),
        "participant": participant.read_iso_participant(_text_in(own, "Id"), *scheme, place),
        "account": _safekeeping_account(first) or _safekeeping_account(client),
    }
    return {name: text for name, text in found.items() if text}


def _safekeeping_account(party: Any) -> str:
    """Return a party's account, which is a text in setr.027 and has an Id in settlement messages."""
    return _text_in(party, "SfkpgAcct") or _text_in(_part(party, "SfkpgAcct"), "Id")


def _plain_text(text: str, _: RuleOptions) -> str:
    return text


def _number(value: Any, _: RuleOptions) -> str:
    return plain(value) if isinstance(value, Decimal) else str(value)


_DEBIT, _CREDIT = "DBIT", "CRDT"  # ISO 20022: the fund pays, or receives


def _charges(found: str | list[list[Any]], options: RuleOptions, *, signed: bool = False) -> dict[str, Any]:
    """Sum a charge's amounts, subtracting ISO 20022 credits (CRDT). Alternative fields must agree."""
    if isinstance(found, str):
        return {"amount": _decimal(found, options), "currency": options.currency}
    first, *others = [_added_up(entries, options) for entries in found]
    for other in others:
        if other != first:
            amounts = " and ".join(f"{each['currency']} {plain(each['amount'])}" for each in (first, other))
            raise ConversionError(Rule.SUM, f"given twice, as {amounts}: correct one, or send it once")
    if not signed and first["amount"] < 0 and any(_text_in(one, "CdtDbtInd") == _CREDIT for one in found[0]):
        text = "credited to the fund (CdtDbtInd CRDT): only charges are supported, not credits: check it"
        raise ConversionError(Rule.UNSUPPORTED, text)
    return first


def _added_up(entries: list[Any], options: RuleOptions) -> dict[str, Any]:
    whole, currency = Decimal(0), ""
    for entry in entries:
        amount = _part(entry, "Amt") or entry
        text = entry if isinstance(entry, str) else _text_in(amount, "#")
        value = normalize_decimals("amount", text, _decimal(text, options), options.currency)
        direction = _text_in(entry, "CdtDbtInd")
        if direction not in ("", _DEBIT, _CREDIT):
            raise ConversionError(Rule.UNKNOWN_CODE, f"its CdtDbtInd is unknown: send {_DEBIT} or {_CREDIT}")
        whole += -value if direction == _CREDIT else value
        own = read_currency(_text_in(amount, "@Ccy") or options.currency, options)
        if _text_in(amount, "@Ccy") in MINOR_PRICE_UNITS:
            raise ConversionError(Rule.UNKNOWN_CODE, "not an ISO 4217 currency: send its three letters")
        if own != (currency or own):
            text = "in several currencies: send all parts in the currency of the net amount"
            raise ConversionError(Rule.UNSUPPORTED, text)
        currency = own
    return {"amount": whole, "currency": currency}


def _part(tree: Any, name: str) -> Any:
    return tree.get(name) if isinstance(tree, dict) else None


def _text_in(tree: Any, name: str) -> str:
    found = _part(tree, name)
    return found if isinstance(found, str) else ""


def _own_currency(text: str, options: RuleOptions) -> None:
    if MARKET_CURRENCIES.get(text, text) != (options.minor_unit or options.currency):
        raise ConversionError(Rule.UNSUPPORTED, "a currency other than the message's: send the same one")


def flatten_text(found: Any) -> str:
    """Join all texts in a native value with spaces, for display: "JPY 300 CRDT"."""
    if isinstance(found, str):
        return found
    return " ".join(flatten_text(each) for each in (found.values() if isinstance(found, dict) else found))


def _same(found: str | list[list[Any]], _: RuleOptions) -> None:
    if not isinstance(found, str) and len({flatten_text(value) for place in found for value in place}) > 1:
        raise ConversionError(Rule.STRUCTURE, "the fields that state this value differ: correct one of them")


def _nothing(_: Any, __: RuleOptions) -> None:
    """Return None: the converter has no output in this direction."""


def _percent(text: str, options: RuleOptions) -> Decimal:
    """Decode a FIX percentage: 0.05 is 5 percent."""
    return _decimal(text, options) * 100


def _part_of_hundred(text: str, options: RuleOptions) -> Decimal:
    return _decimal(text, options) / 100


def _total(values: Any, _: RuleOptions) -> str:
    """Sum several charges, for a format with one field for them all."""
    return plain(sum((charge["amount"] for charge in values), Decimal(0)))


def _difference(value: Any, options: RuleOptions) -> str | None:
    return _text(difference_text((Difference(**value),)), options)


def _problem(value: Any, options: RuleOptions) -> str | None:
    return _text(problem_text((Problem(**value),)), options)


# The canonical fields that formats have reason codes for.
_SUBJECTS = frozenset((*BLOCK_FIELDS, *FUND_FIELDS, "account", "broker", "investor"))


def _problem_subject(value: Any, _: RuleOptions) -> str:
    """Return a problem's subject: the canonical field in its path, else the violated rule."""
    names = [name for name in value.get("path", "").split(".") if name in _SUBJECTS]
    return names[-1] if names else str(value["rule"])


def _identifier(value: Any, options: RuleOptions) -> str:
    """Encode an identifier, in its short form (which replies may quote) if it does not fit."""
    text = str(value)
    return text if len(text) <= options.characters_max else short_form(text)


def _count(values: Any, options: RuleOptions) -> str | None:
    """Write the number of values, zero-padded to the field's width; None if it does not fit."""
    text = str(len(values)).zfill(options.characters_max)
    return text if len(text) <= options.characters_max else None


_TIMESTAMP = "%Y%m%d-%H:%M:%S.%f"

# scripts/mapping_docs.py publishes the comment above each entry.
CONVERTERS: dict[str, Converter] = {
    # Reads and writes the text as it is.
    "text": Converter(_plain_text, _text),
    # Writes the text with `?` for each character outside ASCII.
    "ascii": Converter(_plain_text, _ascii),
    # Writes the text only if `ascii` would lose a character of it.
    "non_ascii": Converter(_plain_text, _non_ascii),
    # A number without exponent or thousands separators.
    "decimal": Converter(_decimal, _number),
    # A number as people write it, such as `56,910,000` or `1,000株`. Writes plain digits.
    "grouped_decimal": Converter(_grouped, _number),
    # Reads the sum over a trade's rows. With `at = "rows/Qty"`, that is the block quantity.
    "sum": Converter(lambda found, options: sum(_numbers(found, options), Decimal(0)), _nothing, takes="all"),
    # Reads a negative quantity as a sale. With `at = "rows/Qty"`, all rows must have one sign. With `to =
    # "terms/@side"`, the sign is compared with the side in another field.
    "side_of_quantity": Converter(_side, _nothing, takes="all"),
    # Reads `0.05` as 5, and writes 5 as `0.05`.
    "percent": Converter(_percent, lambda value, _: plain(value / 100)),
    # A whole number without a sign.
    "integer": Converter(_integer, _number),
    # A whole number that may be negative, such as days accrued.
    "signed_integer": Converter(_signed_integer, _number),
    # A `decimal` with a currency. Floating-point noise, as in 500550.00000000006 yen, is dropped.
    "money": Converter(_in("amount", _decimal), _out("amount")),
    # Like `money`, for an amount as people write it.
    "grouped_money": Converter(_in("amount", _grouped_amount), _out("amount")),
    # A `decimal` with a currency, rounded to 10 decimals unless it is in 1,024ths of a percent.
    "price": Converter(_in("value", _decimal), _out("value")),
    # Reads a commission rate in percent: `0.5` becomes 0.005.
    "percent_money": Converter(_in("amount", _part_of_hundred), _nothing),
    # A bond's price in percent: `99.5` is 0.995 for each unit of face amount.
    "percent_price": Converter(_in("value", _part_of_hundred), write_percent_price),
    # Reads an amount as negative, where another field gives its direction. Writes it without the sign.
    "negative_money": Converter(_in("amount", lambda *read: -abs(_decimal(*read))), write_unsigned_amount),
    # The currency of a payment, in either letter case. GBX counts as GBP.
    "currency": Converter(read_currency, _number),
    # Like `price`, for a price as people write it.
    "grouped_price": Converter(
        _in(
            "value",
            lambda text, options: _decimal(human_input.normalize_price(text, options.currency), options),
        ),
        _out("value"),
    ),
    # A date as `20261120`.
    "date_basic": _day(""),
    # A date as `2026-11-20`.
    "date_iso": _day("-"),
    # Reads any unambiguous date. Writes `2026-11-20`.
    "date_typed": Converter(_typed_day, _day("-").encode),
    # Reads any unambiguous date. Writes `2026/11/20`.
    "date_slash": Converter(_typed_day, _day("/").encode),
    # Reads `05.11.2026` or `5/11/26` as 5 November. Writes `05/11/2026`.
    "date_day_first": Converter(partial(_typed_day, first="day"), lambda value, _: f"{value:%d/%m/%Y}"),
    # Reads like `date_day_first`. Writes `05.11.2026`.
    "date_dotted": Converter(partial(_typed_day, first="day"), lambda value, _: f"{value:%d.%m.%Y}"),
    # Reads `11/5/26` as 5 November. Writes `11/05/2026`.
    "date_month_first": Converter(partial(_typed_day, first="month"), lambda value, _: f"{value:%m/%d/%Y}"),
    # Reads like `date_of_time`, from a FIX time in UTC such as `20261120-06:00:00`. Rejects other forms.
    "date_of_fix_time": Converter(_day_of_fix_time, _nothing, takes="all"),
    # Reads the date of `2026-11-20T15:00:00+09:00`. With `"@zone"` as a second place, it is the date in that
    # time zone. Writes the date.
    "date_of_time": Converter(_day_of_time, lambda value, _: value.isoformat(), takes="all"),
    # Writes the sum of several charges.
    "total": Converter(_plain_text, _total, gathers=True),
    # Writes the number of a list's entries in `characters_max` digits, or nothing if it does not fit.
    "count": Converter(_plain_text, _count, gathers=True),
    # Rejects the message if the whole text marks a cancellation or a derivative, such as `Void` or `Swap`.
    "ordinary": Converter(field_checks.check_ordinary, _nothing, takes="all"),
    # Rejects any message that has this field or part.
    "unsupported": Converter(field_checks.reject_unsupported, _nothing, takes="part"),
    # Reads ISO 20022 amounts with their currency and direction. Amounts at one place are added up, less
    # credits. A second place may only repeat them.
    "charges": Converter(_charges, _nothing, takes="all"),
    # Reads like `charges`, and allows a credit as a negative amount.
    "signed_charges": Converter(partial(_charges, signed=True), _nothing, takes="all"),
    # Writes `CRDT` for a negative amount.
    "credit": Converter(_plain_text, lambda value, _: _CREDIT if value["amount"] < 0 else None),
    # Sets a canonical part that needs no value, such as `step_out`. Writes `true` if it is set.
    "mark": Converter(lambda *_: {}, lambda *_: "true", takes="part"),
    # Reads the sum of several amounts at one place. Writes one amount.
    "amounts": Converter(_charges, _out("amount"), takes="all"),
    # Rejects the message if two places have different texts.
    "same": Converter(_same, _nothing, takes="all"),
    # Rejects the message if two places have different currencies. A minor unit counts as its currency.
    "same_currency": Converter(check_same_currency, _nothing, takes="all"),
    # Reads all texts at a place. `@orders` thus gets the numbers of all orders that a block trade fills.
    "every": Converter(lambda found, _: found[0], _nothing, takes="all"),
    # Rejects a currency that differs from the message's.
    "own_currency": Converter(_own_currency, _nothing),
    # Writes a difference in words, with `to = "@"`.
    "difference": Converter(_plain_text, _difference),
    # Writes a problem in words, with `to = "@"`.
    "problem": Converter(_plain_text, _problem),
    # Writes what a problem is about, for use with a code table.
    "problem_subject": Converter(_plain_text, _problem_subject),
    # Writes an id or the counterparty's reference. One that is too long becomes 32 hexadecimal digits of its
    # SHA-256, by which `looks_up` still finds the message.
    "identifier": Converter(_plain_text, _identifier),
    # Writes a reference as it is if it fits in 16 characters of SWIFT's set X, and otherwise its alias.
    "alias": Converter(_plain_text, lambda value, _: shorten_reference(str(value))),
    # With `to = "@"`, writes the `alias` of the message's own reference, also for one fund among several.
    "alias_of_own": Converter(_plain_text, lambda value, _: shorten_own_reference(value)),
    # Writes a reference only if it has 17 to 52 characters of SWIFT's set X.
    "long_reference": Converter(_plain_text, lambda value, _: long_reference(str(value))),
    # Writes a reference only if it fits in 16 characters of SWIFT's set X.
    "fitting": Converter(_plain_text, lambda value, _: str(value) if fits_swift(str(value)) else None),
    # Writes a fund's gross amount, which FIX AK requires as GrossTradeAmt (381) and AS lacks. A missing one
    # is derived from the net amount and charges, not from quantity and price, so that a broker's error stays
    # visible.
    "gross": Converter(_plain_text, write_gross),
    # Writes like `gross`, but nothing if the amount is below zero.
    "gross_above_zero": Converter(_plain_text, write_nonnegative_gross),
    # Writes an amount without its sign.
    "size": Converter(_plain_text, write_unsigned_amount),
    # Writes whether a fund, or the firm that instructs, `pays` or `receives` its net amount.
    "flow": Converter(_plain_text, write_cash_direction),
    # Writes whether a fund `pays` or `receives` accrued interest, only if that is negative.
    "accrued_flow": Converter(_plain_text, write_accrued_direction),
    # With `to = "settlement_amount"`, writes whether to `multiply` or `divide` the net amount by the rate.
    "rate_direction": Converter(_plain_text, write_rate_direction),
    # Reads the statuses of a sese.024, with their reasons.
    "custodian_statuses": Converter(read_instruction_statuses, _nothing, takes="all"),
    # Reads the statuses of a sese.027, with their reasons.
    "cancellation_statuses": Converter(read_cancellation_statuses, _nothing, takes="all"),
    # Reads the statuses of a sese.031, with their reasons.
    "release_statuses": Converter(read_release_statuses, _nothing, takes="all"),
    # Reads the statuses of an MT548, with their reasons.
    "mt548_statuses": Converter(read_mt548_statuses, _nothing, takes="all"),
    # Reads all reasons of an MT509 or setr.044, each on its own lines. One without a text gives its code.
    "reasons": Converter(read_status_reasons, _nothing, takes="all"),
    # `true` or `false`. Use `codes` for other words.
    "boolean": Converter(_boolean, lambda value, _: "true" if value else "false"),
    # A market's code, or Reuters' name for a Japanese exchange. Any other text is read as no value.
    "market": Converter(lambda text, _: human_input.parse_market_code(text), lambda value, _: str(value)),
    # Reads a MIC, or an exchange's name such as NYSE or Euronext Paris. Writes the MIC.
    "market_name": Converter(lambda text, _: market_names.find_mic(text) or text, lambda mic, _: str(mic)),
    # A code of letters and digits, such as an ISIN, a BIC or a MIC. Reads either letter case.
    "code": Converter(lambda text, _: normalize_code(text), lambda value, _: str(value)),
    # A firm's code in the numbering of the rule's `issuer`.
    "local_code": Converter(_local_code, lambda value, _: str(value["code"])),
    # A Japanese securities code. Also reads `7203.T`, `7203 JP` and `7,203`.
    "security_code": Converter(read_security_code, lambda value, _: str(value)),
    # Reads an ISIN, CUSIP, SEDOL, ticker or Japanese code. Writes the ISIN, or else the Japanese code.
    "security": Converter(read_security, lambda value, _: str(value.get("isin") or value.get("japan_code"))),
    # Writes the text before the colon in `unknown account: F9 was closed`, for use with a code table.
    "leading": Converter(_plain_text, lambda value, _: str(value).partition(": ")[0]),
    # Reads an LEI, a BIC or a code of `issuer`. Writes the first that it has of a guest's code, the BIC, the
    # local code and the LEI.
    "party": Converter(_party, _firm),
    # Writes the text only if it is a BIC.
    "bic": Converter(_plain_text, lambda value, _: value if _FIRMS["bic"].fullmatch(value) else None),
    # The settlement parties of one side in ISO 20022.
    "settling_chain": Converter(_settling, write_settlement_chain, takes="part"),
    # An agent's number in the MT field 95R. The rule's second place is the BIC of the place of settlement.
    "participant": Converter(
        participant.read_mt_participant, participant.write_mt_participant, gathers=True, takes="all"
    ),
    # Writes the account that accompanies the field 95R.
    "participant_account": Converter(_plain_text, participant.write_mt_participant_account, gathers=True),
    # Writes the bank and the cash account of one side in ISO 20022.
    "cash_party": Converter(_plain_text, write_cash_party),
    # Reads a firm in ISO 20022: a BIC, or a code with its issuer. Writes like `party`.
    "party_id": Converter(_party_id, _firm, takes="part"),
    # Reads a fund in ISO 20022: a BIC, or a code with its issuer.
    "account_id": Converter(_account_id, _nothing, takes="part"),
    # Writes a FIX time in UTC. Times are only written, so nothing depends on a client's clock.
    "fix_time": Converter(_plain_text, lambda value, _: value.astimezone(UTC).strftime(_TIMESTAMP)[:-3]),
    # Writes a time in the zone in which it is given, as `2026/11/20 15:00:00`.
    "local_time": Converter(_plain_text, lambda value, _: f"{value:%Y/%m/%d %H:%M:%S}"),
    # Writes an ISO 20022 time in UTC.
    "iso_time": Converter(_plain_text, lambda value, _: value.astimezone(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")),
}
