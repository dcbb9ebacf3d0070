"""Parse the value of one SWIFT MT field into its components, with all its faults.

A deviation with a clear meaning is accepted, with an objection. An ambiguous or invalid value stays in the
tree as written, with a doubt.
"""

import re
from collections.abc import Callable, Mapping
from datetime import date
from functools import lru_cache

from adapters.formats.swift_mt.field_formats import SET_X, FieldComponent, FieldFormat, field_format
from adapters.formats.swift_mt.findings import ComponentFault
from adapters.formats.swift_mt.numbers import read_number
from canonical.currencies import MINOR_UNITS
from canonical.problems import Rule

Components = Mapping[str, str]
Value = tuple[Components, tuple[ComponentFault, ...]]

KEPT_CHARACTERS_MAX = 100  # of a field that is cached
NEGATIVE = "N"
NUMBERS = ("amount", "price", "rate", "quantity", "number")
_LETTERS = "ABCDEFHLPQRSU"
_NO_TEXT = re.compile("[\ud800-\udfff]")
_OUTSIDE_X = re.compile(rf"[^{SET_X}\n]")
_ISIN_LINE = re.compile(
    r"\s*(?:ISIN\b[ :]*([A-Z0-9]+)|([A-Z]{2}[A-Z0-9]{9}[0-9]))(?:[ \t]+(.*))?", re.IGNORECASE
)
_LOCAL_LINE = re.compile(r"/([A-Z]{2})/([^/\s]+)")


def read_value(tag: str, text: str) -> Value:
    """Parse a field's value into components and faults. tag: such as "19A". text: "//JPY5691,"."""
    return (_parse if len(text) <= KEPT_CHARACTERS_MAX else _parse.__wrapped__)(tag, text)


@lru_cache(maxsize=64)  # a value is parsed when it is written, and again when its message is read back
def _parse(tag: str, text: str) -> Value:
    if "\n" in text:
        text = "\n".join(line.rstrip() for line in text.split("\n") if line.strip())
    if tag == "35B":
        return _instrument(text)
    form = field_format(tag)
    if form is None:
        advice = f"there is no field {tag}: correct it"
        return {"text": text}, (ComponentFault("", text, Rule.MALFORMED, advice, doubtful=True),)
    found = form.strict.fullmatch(text)
    if found is not None:
        return _components(tag, form, found, is_strict=True)
    text = text.strip()
    if not text.strip("/"):
        return {}, (ComponentFault("", text, Rule.EMPTY, "no value: give one or leave the field out"),)
    if found := form.loose.fullmatch(text):
        return _components(tag, form, found, is_strict=False)
    if found := form.loose.fullmatch(f"/{text}"):
        parts, findings = _components(tag, form, found, is_strict=False)
        return parts, (ComponentFault("", text, Rule.STRUCTURE, f"write /{text}"), *findings)
    return _otherwise(tag, form, text)


def _components(tag: str, form: FieldFormat, found: re.Match[str], *, is_strict: bool) -> Value:
    parts: dict[str, str] = {}
    findings: list[ComponentFault] = []
    for part, given in zip(form.components, found.groups(), strict=True):
        if given is not None:
            parts[part.name] = _taken(part, given, findings, is_strict=is_strict)
        elif not part.is_optional:
            findings.append(ComponentFault(part.name, "", Rule.REQUIRED, f"missing: write {form.notation}"))
    return _whole(tag, parts, findings), tuple(findings)


def _otherwise(tag: str, form: FieldFormat, text: str) -> Value:
    """Parse a value in another option's format, such as a date and time in 98A, or else doubt it.

    An unreadable value goes into the last mandatory component, so that it is reported only once.
    """
    for letter in _LETTERS:
        other = field_format(tag[:2] + letter)
        found = other.strict.fullmatch(text) if other else None
        if other and found:
            parts, findings = _components(tag[:2] + letter, other, found, is_strict=True)
            advice = f"this is option {letter}: write {tag[:2]}{letter}"
            return {"option": letter, **parts}, (ComponentFault("", text, Rule.STRUCTURE, advice), *findings)
    name = next(part.name for part in reversed(form.components) if not part.is_optional)
    advice = f"not in the standard's format: write {form.notation}"
    return {name: text.lstrip("/")}, (ComponentFault(name, text, Rule.MALFORMED, advice, doubtful=True),)


def _taken(part: FieldComponent, text: str, findings: list[ComponentFault], *, is_strict: bool) -> str:
    """Validate one component and convert it to its form in the tree."""

    def note(rule: Rule, advice: str, *, doubtful: bool = False) -> None:
        findings.append(ComponentFault(part.name, text, rule, advice, doubtful=doubtful))

    value = text
    if part.kind == "d":
        try:
            value, objection = read_number(text)
        except ValueError as error:
            note(Rule.MALFORMED, str(error), doubtful=True)
            return text
        if objection:
            note(Rule.MALFORMED, objection)
    elif not is_strict:
        value = _loosely(part, text.strip(), note)
    elif part.kind == "x" and not part.lines:
        value = text.strip()
    check = _CHECKS.get(part.name)
    if check is not None and (fault := check(value)):
        note(*fault)
    return value


def _loosely(part: FieldComponent, text: str, note: Callable[..., None]) -> str:
    if part.kind == "N":
        note(Rule.MALFORMED, "write N before a negative number, and no sign before a positive one")
        return "" if text == "+" else NEGATIVE
    if _NO_TEXT.search(text):
        note(Rule.UNDECODABLE, "bytes that are not text: send letters and digits", doubtful=True)
        return text
    plain = text.upper() if part.kind in "acB" else text
    if part.name in ("date", "time"):
        plain = "".join(sign for sign in text if sign.isdigit())
    if re.fullmatch(part.pattern(), plain) is None:
        note(Rule.MALFORMED, _advice(part, plain))
    elif plain != text:
        note(Rule.MALFORMED, f"write {plain}")
    return plain


def _advice(part: FieldComponent, text: str) -> str:
    foreign = _OUTSIDE_X.search(text)
    if foreign is not None:
        return f"{foreign[0]} is not in character set X: write a-z A-Z 0-9 / - ? : ( ) . , ' +"
    if part.kind == "B":
        return "T27: not a BIC: write its 8 or 11 letters and digits"
    many = f"{part.lines} lines of {part.length}" if part.lines else str(part.length)
    return f"write {'exactly' if part.is_exact else 'at most'} {many} {_WORDS[part.kind]}"


_WORDS = {"n": "digits", "a": "letters", "c": "letters and digits", "x": "characters", "O": "digits"}


def _whole(tag: str, parts: dict[str, str], findings: list[ComponentFault]) -> Components:
    """Combine components: signs with their numbers, and times with their offsets."""
    if "sign" in parts:
        number = next(name for name in NUMBERS if name in parts)
        if parts["sign"]:
            if not parts[number].strip("0."):
                advice = "T14: zero has no sign: leave N out"
                findings.append(ComponentFault("sign", NEGATIVE, Rule.MALFORMED, advice))
            parts[number] = f"-{parts[number]}"
        else:
            del parts["sign"]
    if tag == "19A" and not any(finding.doubtful for finding in findings):
        decimals = MINOR_UNITS.get(parts.get("currency", ""), 5)
        if len(parts["amount"].partition(".")[2]) > decimals:
            advice = f"C03: {parts['currency']} has {decimals} decimals: round it"
            findings.append(ComponentFault("amount", parts["amount"], Rule.DECIMALS, advice))
    if tag == "98E":
        parts["moment"] = _moment(parts)
    return parts


def _moment(parts: dict[str, str]) -> str:
    """Format the date and time as ISO 8601, in UTC if no offset is given."""
    day, time = parts["date"], parts["time"]
    fraction = f".{parts.pop('decimals')}" if "decimals" in parts else ""
    offset = parts.pop("offset", "")
    zone = "Z"
    if offset:
        digits = offset.lstrip(NEGATIVE).ljust(4, "0")
        zone = f"{'-' if offset.startswith(NEGATIVE) else '+'}{digits[:2]}:{digits[2:]}"
    return f"{day[:4]}-{day[4:6]}-{day[6:]}T{time[:2]}:{time[2:4]}:{time[4:]}{fraction}{zone}"


def _instrument(text: str) -> Value:
    """Parse field 35B: an ISIN line, a local code such as "/JP/7203", and a description."""
    parts: dict[str, str] = {}
    findings: list[ComponentFault] = []
    lines = text.split("\n") if text else []
    isin = _ISIN_LINE.fullmatch(lines[0]) if lines else None
    if isin is not None:
        parts["isin"] = (isin[1] or isin[2]).upper()
        if isin[2] or isin[3]:
            advice = "write ISIN, a space and the twelve characters on the first line, and the rest below"
            findings.append(ComponentFault("isin", lines[0], Rule.STRUCTURE, advice))
        lines[:1] = [isin[3]] if isin[3] else []
    local = _LOCAL_LINE.fullmatch(lines[0]) if lines else None
    if local is not None:
        parts["issuer"], parts["code"] = local.groups()
        del lines[0]
    if lines:
        parts["description"] = description = "\n".join(lines)
        if _NO_TEXT.search(description):
            advice = "bytes that are not text: send letters and digits"
            findings.append(
                ComponentFault("description", description, Rule.UNDECODABLE, advice, doubtful=True)
            )
    if not parts:
        findings.append(ComponentFault("", "", Rule.EMPTY, "no security: send its ISIN"))
    return parts, tuple(findings)


Fault = tuple[Rule, str]


@lru_cache(maxsize=1024)
def _date(text: str) -> Fault | None:
    try:
        date(int(text[:4]), int(text[4:6]), int(text[6:]))
    except ValueError:
        return Rule.MALFORMED, "T50: not a date: write a real one as YYYYMMDD"
    return None


def _time(text: str) -> Fault | None:
    if text[:2] < "24" and text[2:4] < "60" and text[4:] < "60":
        return None
    return Rule.MALFORMED, "T38: not a time: write a real one as HHMMSS"


def _currency(text: str) -> Fault | None:
    if text in MINOR_UNITS:
        return None
    return Rule.UNKNOWN_CODE, "T52: not a currency: write its ISO 4217 code"


def _slashes(text: str) -> Fault | None:
    if text[0] != "/" and text[-1] != "/" and "//" not in text:
        return None
    return Rule.MALFORMED, "T26: must not start or end with a slash, or contain two in a row"


_CHECKS: Mapping[str, Callable[[str], Fault | None]] = {
    "date": _date,
    "time": _time,
    "currency": _currency,
    "to_currency": _currency,
    "reference": _slashes,
    "party": _slashes,
}
