"""Write a tree of fields as SWIFT MT text, in the tables' order and in exactly the standard's formats.

Names, narratives and descriptions are free text: see `free_text`. Nothing else is changed or cut. A value
that does not fit raises FieldError with its path, and so does a missing mandatory field.
"""

import re
from functools import lru_cache
from typing import Any

from adapters.format import FieldError, Fields
from adapters.formats.swift_mt.envelope import HEAD_OFFICE
from adapters.formats.swift_mt.field_formats import FieldComponent, field_format
from adapters.formats.swift_mt.findings import MtFindings
from adapters.formats.swift_mt.free_text import wrap_text
from adapters.formats.swift_mt.layout import FieldInSequence, MtSequence, load_written_layout
from adapters.formats.swift_mt.network_rules import check_outgoing
from adapters.formats.swift_mt.numbers import write_number
from adapters.formats.swift_mt.read_value import KEPT_CHARACTERS_MAX, NEGATIVE, NUMBERS, read_value
from canonical.currencies import MINOR_UNITS

LINE_END = "\r\n"
DESCRIPTION_LINES = 4
WITH_MOMENT = "98E"  # its date, time and offset are one component in the tree
_BIC = re.compile(r"([A-Z]{6}[A-Z0-9]{2})([A-Z0-9]{3})?")
_ERROR_CODE = re.compile(r"[A-Z]\d\d(?=:)")
_ISIN = re.compile(r"[A-Z]{2}[A-Z0-9]{9}[0-9]")
_REFERENCE = re.compile(r"[A-Za-z0-9/\-?:().,'+ ]{1,16}")
_MOMENT = re.compile(
    r"(\d{4})-(\d\d)-(\d\d)T(\d\d):(\d\d):(\d\d)(?:\.(\d{1,3}))?\d*(?:Z|([+-])(\d\d):?(\d\d))"
)


def write_message(message: str, fields: Fields) -> str:
    """Format one MT message of a type such as "515", with its blocks. Raises ValueError if invalid."""
    top = load_written_layout(message)
    if top is None:
        raise ValueError(f"MT{message}: there is no such message")
    header: Any = fields.get("header", {})
    body = {name: value for name, value in fields.items() if name != "header"}
    written = list[str]()
    _write_sequence(body, top, "", written)
    lines = "\n".join(written).replace("\n", LINE_END)
    notes = MtFindings()
    check_outgoing(message, body, notes)
    for fault in (*notes.doubts, *notes.objections):
        code = _ERROR_CODE.match(fault.text)
        raise FieldError(f"MT{message}: {fault.field}: {fault.text}", fault.field, code[0] if code else "")
    sender, receiver = _address(header, "sender", "A"), _address(header, "receiver", "X")
    reference = header.get("reference", "")
    if reference and not _REFERENCE.fullmatch(reference):
        raise ValueError(f"header/reference: {reference!r} is not a valid reference of up to 16 characters")
    third = f"{{3:{{108:{reference}}}}}" if reference else ""
    blocks = f"{{1:F01{sender}0000000000}}{{2:I{message}{receiver}N}}{third}"
    return f"{blocks}{{4:{LINE_END}{lines}{LINE_END}-}}"


def _address(header: dict[str, Any], name: str, terminal: str) -> str:
    """Build the logical terminal address: the BIC with the terminal letter before the branch."""
    found = _BIC.fullmatch(str(header.get(name, "")))
    if found is None:
        raise FieldError(f"header/{name}: {header.get(name)!r} is not a BIC", f"header/{name}")
    return f"{found[1]}{terminal}{found[2] or HEAD_OFFICE}"


def _write_sequence(fields: dict[str, Any], table: MtSequence, where: str, lines: list[str]) -> None:
    """Append the content of one sequence to `lines`."""
    for name, node, path in _sort_names(tuple(fields), table, where):
        entries = fields[name]
        if not isinstance(entries, list):
            entries = (entries,)
        elif len(entries) > 1 and not node.is_repeated:
            raise FieldError(f"{path}: allowed only once", path, "T89")
        for entry in entries:
            if not isinstance(entry, dict):
                raise ValueError(f"{path}: a part is expected, not a text")
            if isinstance(node, FieldInSequence):
                lines.append(_field(name, entry, node, path))
            else:
                lines.append(f":16R:{name}")
                _write_sequence(entry, node, f"{path}/", lines)
                lines.append(f":16S:{name}")


@lru_cache(maxsize=1024)
def _sort_names(
    names: tuple[str, ...], table: MtSequence, where: str
) -> list[tuple[str, MtSequence | FieldInSequence, str]]:
    """List a sequence's names in the standard's order, each with its definition and path."""
    found = list[tuple[str, MtSequence | FieldInSequence, str]]()
    for name in names:
        if (node := table.sequences.get(name) or table.place(name)) is None:
            raise FieldError(f"{where}{name}: not allowed here", where + name, "T89")
        found.append((name, node, where + name))
    return sorted(found, key=lambda one: one[1].order)


def _field(name: str, part: dict[str, Any], place: FieldInSequence, where: str) -> str:
    """Render one field with its tag. Short ones are cached: sides, dates and parties repeat all day."""
    try:
        write = _written if len("".join(part.values())) <= KEPT_CHARACTERS_MAX else _written.__wrapped__
    except TypeError:
        raise ValueError(f"{where}: its components must be texts") from None
    try:
        return write(name, tuple(part.items()), place, where)
    except ValueError as error:
        raise FieldError(str(error), where) from error


@lru_cache(maxsize=4096)
def _written(name: str, part: tuple[tuple[str, str], ...], place: FieldInSequence, where: str) -> str:
    given = {component: text for component, text in part if text and component != "sign"}
    option = given.pop("option", "") or _option(name, given, place, where)
    tag = name[:2] + option
    if option not in place.options and field_format(tag):
        raise ValueError(f"{where}: the options are {'/'.join(place.options)}, not {option}")
    value = _instrument(given, where) if tag == "35B" else _value(tag, given, where)
    _, findings = read_value(tag, value)
    for finding in findings:
        raise ValueError(f"{where}/{finding.component}: {finding.text}, not {finding.value!r}")
    qualifier = name[2:]
    return f":{tag}:{':' if qualifier else ''}{qualifier}{value}"


def _option(name: str, given: dict[str, str], place: FieldInSequence, where: str) -> str:
    """Choose the first option that holds all the given components and requires no others."""
    for letter in place.options:
        form = field_format(name[:2] + letter)
        if form is None:
            return letter  # 35B, which has its own format
        names = set(form.names)
        needed = names - {part.name for part in form.components if part.is_optional}
        if name[:2] + letter == WITH_MOMENT:
            names, needed = {"date", "time", "moment"}, {"moment"}
        if needed <= given.keys() <= names:
            return letter
    raise ValueError(f"{where}: no option {'/'.join(place.options)} can hold {', '.join(given) or 'nothing'}")


def _value(tag: str, given: dict[str, str], where: str) -> str:
    form = field_format(tag)
    if form is None:
        raise ValueError(f"{where}: there is no option {tag}")
    if tag == WITH_MOMENT and "moment" in given:
        given = _parts_of_moment(given["moment"], where)
    unknown = given.keys() - set(form.names)
    if unknown:
        raise ValueError(f"{where}: {tag} has no {', '.join(sorted(unknown))}")
    number = next((given[each] for each in NUMBERS if each in given), "")
    is_negative = number.startswith("-") and bool(number.strip("-0."))
    if is_negative and "sign" not in form.names:
        raise ValueError(f"{where}: {tag} cannot be negative")
    pieces: list[str] = []
    for part in form.components:
        text = NEGATIVE * is_negative if part.name == "sign" else _component(part, given, where)
        pieces.append(part.outer + (part.inner + text if text else ""))
    return "".join(pieces)


def _component(part: FieldComponent, given: dict[str, str], where: str) -> str:
    text = given.get(part.name, "")
    if not text:
        if part.is_optional:
            return ""
        raise ValueError(f"{where}/{part.name}: missing")
    if part.lines:
        return "\n".join(wrap_text(text, part.lines, is_name=part.name == "name"))
    text = text.removeprefix("-") if part.kind in "dn" else text
    if part.kind == "n" and part.name == "number":
        return text.zfill(part.length if part.is_exact else 1)
    if part.kind != "d":
        return text
    decimals = MINOR_UNITS.get(given.get("currency", "")) if part.name == "amount" else None
    try:
        return write_number(text, part.length, decimals)
    except ValueError as error:
        raise ValueError(f"{where}/{part.name}: {error}") from None


def _parts_of_moment(moment: str, where: str) -> dict[str, str]:
    found = _MOMENT.fullmatch(moment)
    if found is None:
        raise ValueError(f"{where}/moment: {moment!r} is not an ISO 8601 date and time with an offset")
    parts = {"date": "".join(found.groups()[:3]), "time": "".join(found.groups()[3:6])}
    if found[7]:
        parts["decimals"] = found[7]
    if found[8]:
        parts["offset"] = f"{NEGATIVE * (found[8] == '-')}{found[9]}{found[10]}"
    return parts


def _instrument(given: dict[str, str], where: str) -> str:
    """Render field 35B: the ISIN, local code and description on separate lines."""
    isin = given.get("isin", "")
    if isin and not _ISIN.fullmatch(isin):
        raise ValueError(f"{where}/isin: {isin!r} is not an ISIN")
    lines = [f"ISIN {isin}"] if isin else []
    local = [f"/{given['issuer']}/{given['code']}"] if "code" in given and "issuer" in given else []
    if "description" in given:
        local += wrap_text(given["description"], DESCRIPTION_LINES - len(local), starts_line=True)
    if not lines and not local:
        raise ValueError(f"{where}: an ISIN, a local code or a description is needed")
    return "\n".join(lines + local)
