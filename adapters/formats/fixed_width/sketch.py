"""Infer a draft layout from a fixed-width sample, preferably with the client's own field list.

Such a list has a row for each field, under headings of its author's choice: name, first byte, length, and
perhaps record type, number format and decimals. COBOL pictures such as S9(9)V99 COMP-3 are understood.
Without a list the fields are guessed from the bytes, which cannot separate two adjacent numbers.
"""

import re
import unicodedata
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from decimal import Decimal
from typing import Any, Final

from pydantic import ValidationError

from adapters.charsets import UTF_8, choose_codec, decode_text
from adapters.formats.fixed_width.ebcdic import decode_field
from adapters.formats.fixed_width.field_guessing import guess_records
from adapters.formats.fixed_width.format import FixedWidthFormat
from adapters.formats.fixed_width.layout import LINE, ROWS, SLOT, FixedWidthLayout, Role
from adapters.layout import FieldSpecification, LayoutFields, LayoutSketch, SampleColumn

_EBCDIC: Final = "cp930"
_BYTES_MIN: Final = 20  # the shortest record that could hold a trade
_ROLES: Final[tuple[Role, ...]] = ("header", "parent", "detail", "trailer")
_ASKED: Final = {  # the columns of a field specification, and their usual names
    "name": ("name", "field", "item", "項目名", "項目", "名称", "フィールド", "内容"),
    "at": (
        "at",
        "start",
        "from",
        "position",
        "pos",
        "offset",
        "column",
        "開始位置",
        "開始",
        "位置",
        "桁位置",
        "範囲",
        "range",
        "positions",
        "columns",
    ),
    "end": ("end", "to", "終了位置", "終了"),
    "bytes": (
        "bytes",
        "length",
        "len",
        "size",
        "width",
        "digits",
        "バイト数",
        "バイト",
        "桁数",
        "長さ",
        "サイズ",
    ),
    "kind": ("kind", "type", "format", "picture", "pic", "attribute", "属性", "型", "タイプ", "形式"),
    "decimals": ("decimals", "decimal", "scale", "小数桁", "小数", "小数部", "小数点以下"),
    "record": ("record", "recordtype", "role", "レコード区分", "レコード種別", "レコード", "データ区分"),
    "codes": ("codes", "values", "description", "remarks", "notes", "説明", "備考", "コード値", "摘要"),
    "value": ("value", "constant", "固定値", "値", "設定値"),
    "depending_on": ("dependingon",),
}
_ROLE_WORDS: Final[dict[str, Role]] = {
    **dict.fromkeys(
        ("header", "head", "h", "ヘッダー", "ヘッダ", "ヘッダーレコード", "ヘッダレコード", "1"), "header"
    ),
    **dict.fromkeys(
        ("parent", "block", "trade", "p", "親", "親レコード", "ブロック", "約定", "約定レコード"), "parent"
    ),
    **dict.fromkeys(("child", "子", "子レコード", "ファンド", "ファンドレコード"), "detail"),
    **dict.fromkeys(
        ("detail", "data", "body", "d", "データ", "明細", "データレコード", "明細レコード", "2"), "detail"
    ),
    **dict.fromkeys(
        ("trailer", "total", "footer", "end", "t", "トレーラー", "トレーラ", "トレーラレコード"), "trailer"
    ),
    **dict.fromkeys(("トレーラーレコード", "合計", "エンド", "8", "9"), "trailer"),
}
_PICTURE: Final = re.compile(r"(?P<sign>S?)(?=V?9)(?P<whole>9*)(?:V(?P<part>9*))?")
_USAGE: Final = re.compile(
    r"(?:USAGE|COMP|BINARY|PACKED|SIGN|LEADING|TRAILING|SEPARATE|DISPLAY|VALUE|パック).*"
)
_BINARY_BYTES: Final = ((4, 2), (9, 4), (18, 8))  # the bytes for up to so many digits
_CODE: Final = re.compile(r"([0-9A-Za-z]+)\s*[:=]\s*([^\s,;、/0-9]+)")
_RANGE: Final = re.compile(r"(\d+) ?[-~–—〜～] ?(\d+)")
_WITH_UNIT: Final = re.compile(
    r"^(\d+) ?(?:bytes?|characters?|chars?|digits?|バイト|桁|文字|B)$", re.IGNORECASE
)
_NUMBER: Final = re.compile(r"num(?:ber|eric)?|9|数字|数値|n|int(?:eger)?|dec(?:imal)?")
_NO_QUANTITY: Final = re.compile(  # identifiers and dates, whose leading zeros matter
    r"code|date|day|ref|\bno\b|number(?! of)|\bid\b|type|flag|class|time|account"
    r"|コード|番号|日|区分|種別|時刻|口座|通番|連番"
)


@dataclass(slots=True)
class _Record:
    role: Role
    fields: list[dict[str, Any]] = field(default_factory=list)
    starts: str = ""
    depending_on: dict[str, str] = field(default_factory=dict[str, str])


def sketch(raw: bytes, described: FieldSpecification, charset: str) -> LayoutSketch | None:
    """Infer a draft layout and its columns from a sample; None if its records vary in length.

    Raises ValueError, with the reason, if the client's field list (`described`) contradicts itself.
    """
    records = _described(described)
    size = max((_end(record.fields) for record in records), default=0)
    lines, has_ends = _cut(raw, size)
    if not lines or (not records and not _alike(lines, charset)):
        return None
    size = max(size, *map(len, lines))
    encoding = _encoding(raw, charset)
    if not records:
        guessed = guess_records(lines, "cp037" if encoding == _EBCDIC else encoding)
        records = [_Record(role, guessed[role]) for role in _ROLES if role in guessed]
    _name_starts(records, lines, encoding)
    layout = {
        "record_bytes": size,
        "encoding": encoding,
        **({} if has_ends else {"newline": ""}),
        "records": [
            {
                "role": record.role,
                **({"starts": record.starts} if record.starts else {}),
                **({"depending_on": record.depending_on} if record.depending_on else {}),
                "fields": [*_fill_gaps(record, size)],
            }
            for record in records
        ],
    }
    remarks = {} if described else {"records": "guessed from the bytes: compare with the client's list"}
    names = (_in_places(_cell(row, _ASKED["name"])) for row in described)
    if lost := [name for name in names if name not in _named(records)]:
        remarks["records"] = f"the client's list has no length for {', '.join(lost)}"
    if encoding == _EBCDIC:
        remarks["encoding"] = "EBCDIC; use cp939 or cp037 if lower-case letters come out as katakana"
    try:
        columns = _columns(raw, layout, _codes(described))
    except ValidationError as error:
        if not described:
            return None
        raise ValueError(error.errors()[0]["msg"].removeprefix("Value error, ")) from error
    _add_counts(layout, columns)
    return LayoutSketch(layout, columns, remarks)


def places(layout: FixedWidthLayout) -> LayoutFields:
    """Return the field paths that a mapping may use, such as `header/name`, per message and per row."""
    details = frozenset((*(each.name for each in layout.record("detail").fields), LINE))
    around = frozenset(
        f"{record.role}/{each.name}"
        for record in layout.records
        for each in record.fields
        if record.role in ("header", "trailer")
    )
    if layout.has_parents:
        return LayoutFields(frozenset((*layout.names("parent"), LINE, ROWS)) | around, details)
    if not layout.group_by:
        return LayoutFields(details | around)
    return LayoutFields(frozenset((*layout.group_by, *layout.shared, LINE, ROWS)) | around, details)


def _cut(raw: bytes, size: int) -> tuple[list[bytes], bool]:
    """Split a sample into records; also return whether it uses line ends. Packed numbers can mimic those."""
    ends = (b"\r\n", b"\n", b"\r", *((b"\r\x25", b"\x25", b"\x15") if _is_ebcdic(raw) else ()))
    for end in (*ends, b"") if size else ():
        starts = range(0, len(raw), size + len(end))
        if len(raw) % (size + len(end)) == 0 and all(raw.startswith(end, at + size) for at in starts):
            return [raw[at : at + size] for at in starts], bool(end)
    if size and len(raw) >= 2 * size and not re.search(rb"[\r\n]", raw):
        raise ValueError(
            f"its records have {size} bytes, and the sample's {len(raw)} are no multiple of that"
        )
    lines = [line for line in re.split(rb"\r\n|\n|\r", raw.removesuffix(b"\x1a")) if line.strip()]
    return lines, True


def _alike(lines: Sequence[bytes], charset: str) -> bool:
    """Return whether lines look like fixed-width records, allowing for trimmed trailing spaces."""
    lengths = [len(line) for line in lines]
    is_text = decode_text(b"".join(lines), charset, is_strict=False)[:4_096].rstrip("\x1a").isprintable()
    is_other = lines[0].lstrip()[:1] in (b"<", b"{", b"[") or max(lengths) < _BYTES_MIN
    return is_text and not is_other and lengths.count(max(lengths)) > len(lines) // 3


def _is_ebcdic(raw: bytes) -> bool:
    """EBCDIC has other bytes for spaces and digits than all other character sets."""
    return sum(map(raw.count, " 0123456789".encode("cp037"))) > sum(map(raw.count, b" 0123456789"))


def _encoding(raw: bytes, charset: str) -> str:
    if _is_ebcdic(raw):
        return _EBCDIC
    return charset if raw.isascii() or choose_codec(raw, charset) != UTF_8 else UTF_8


def _described(rows: FieldSpecification) -> list[_Record]:
    """Convert the client's field specification to records with layout fields."""
    records: dict[Role, _Record] = {}
    role: Role = "detail"
    has_lengths = any(_cell(row, _ASKED["bytes"]) for row in rows)  # then X is a type, not PIC X(1)
    if len({_cell(row, _ASKED["record"]) for row in rows} - {""}) > len(_ROLES):
        raise ValueError("it has more kinds of records than a header, a block, a detail and a trailer")
    for row in rows:
        cells = _placed({asked: _cell(row, names) for asked, names in _ASKED.items()})
        role = _ROLE_WORDS.get(cells["record"].casefold(), role)
        is_open = has_lengths and len(cells["kind"]) == 1 and not cells["bytes"] + cells["end"]
        found = {} if is_open else _field(cells)
        if not found and cells["name"] and cells["kind"] and not has_lengths and not cells["at"]:
            raise ValueError(f"{cells['name']} is {cells['kind']}, whose length is not known")
        if not found:
            continue
        record = records.setdefault(role, _Record(role))
        names = [each["name"] for each in record.fields]
        number = next(n for n in range(1, len(names) + 2) if _numbered(found["name"], n) not in names)
        record.fields.append({**found, "name": _numbered(found["name"], number)})
        if cells["depending_on"] and (slot := SLOT.match(found["name"])):
            record.depending_on[slot["list"]] = cells["depending_on"]
        if cells["value"] and len(record.fields) == 1:
            record.starts = cells["value"]
    return [records[role] for role in _ROLES if role in records]


def _named(records: Sequence[_Record]) -> set[str]:
    """Return the names of the specification's fields that were understood."""
    return {"", *(re.sub(r" \d+$", "", each["name"]) for record in records for each in record.fields)}


def _in_places(name: str) -> str:
    """Replace the characters that are special in a mapping path."""
    return re.sub(r"[/\[\]@]", "-", name)


def _numbered(name: str, number: int) -> str:
    return name if number == 1 else f"{name} {number}"


def _cell(row: Mapping[str, str], names: Sequence[str]) -> str:
    """Return a field list row's text in the first column that has one of these names."""
    plain = {re.sub(r"[\W_]", "", unicodedata.normalize("NFKC", name).casefold()): name for name in row}
    return next(
        (unicodedata.normalize("NFKC", row[plain[name]]).strip() for name in names if name in plain), ""
    )


def _placed(cells: dict[str, str]) -> dict[str, str]:
    """Reduce positions and lengths to bare numbers, also from "8-19" and "12 bytes"."""
    if found := _RANGE.fullmatch(cells["at"]):
        cells |= {"at": found[1], "end": cells["end"] or found[2]}
    return cells | {asked: _WITH_UNIT.sub(r"\1", cells[asked]) for asked in ("at", "end", "bytes")}


def _field(cells: Mapping[str, str]) -> dict[str, Any]:
    """Convert a specification row to a layout field; empty if it has no name or length."""
    at, end, length = (int(cells[name]) if cells[name].isdecimal() else 0 for name in ("at", "end", "bytes"))
    kind, decimals, needed = _written(cells["kind"], cells["name"])
    size = length or (end - at + 1 if at and end else 0) or needed
    if not cells["name"] or size < 1:
        return {}
    decimals = int(cells["decimals"]) if cells["decimals"].isdecimal() else decimals
    found: dict[str, Any] = {"name": _in_places(cells["name"])}
    found |= {"at": at} if at else {}
    found["bytes"] = size
    if decimals and kind == "text":
        kind = "number"
    found |= {"kind": kind} if kind != "text" else {}
    return found | ({"decimals": decimals} if decimals else {})


def _written(kind: str, name: str) -> tuple[str, int, int]:
    """Return a field's kind, decimals and length, as far as a type or COBOL picture gives them."""
    word = kind.upper().removeprefix("PIC ").strip().replace("COMPUTATIONAL", "COMP")
    usage = "".join(_USAGE.findall(word))
    picture = re.sub(
        r"(.)\((\d{1,5})\)",
        lambda one: one[1] * int(one[2]),
        word.removesuffix(usage).replace(" ", "").rstrip("."),
    )
    found = _PICTURE.fullmatch(picture)
    digits, decimals = (picture.count("9"), len(found["part"] or "")) if found else (0, 0)
    if re.search("COMP-[^34]", usage) or (re.fullmatch("[S9VP]+", picture) and "9" in picture and not found):
        raise ValueError(f"{name} is {kind}, which is not supported")
    if re.search("COMP-?3|PACKED|パック", word):
        return "packed", decimals, digits and digits // 2 + 1
    if re.search("COMP|BINARY", usage):
        return (
            "binary",
            decimals,
            digits and next((size for most, size in _BINARY_BYTES if digits <= most), 16),
        )
    if re.search("ZONED|ゾーン", word) or (found and found["sign"] and "SEPARATE" not in usage):
        return "zoned", decimals, digits
    if found:
        return _plain(name, decimals), decimals, digits + bool(found["sign"])
    if re.fullmatch(r"[XAN9ZB0/,.+*$-]+(?:CR|DB)?", picture):  # text, or a number as it is printed
        return "text", 0, len(picture) + picture.count("N")
    return _plain(name, 0) if _NUMBER.fullmatch(word.casefold()) else "text", 0, 0


def _plain(name: str, decimals: int) -> str:
    return "text" if not decimals and _NO_QUANTITY.search(name.rpartition(").")[2].casefold()) else "number"


def _fill_gaps(record: _Record, size: int) -> Iterator[dict[str, Any]]:
    """Yield a record's fields, and one for each run of unlisted bytes, where a cancellation may be marked."""
    end = len(record.starts) if record.fields[0].get("at", 1) > 1 else 0
    for each in (*record.fields, {"at": size + 1, "bytes": 0}):
        if (start := each.get("at", end + 1) - 1) > end and record.role in ("parent", "detail"):
            yield {"name": f"FILLER at {end + 1}", "at": end + 1, "bytes": start - end}
        end = start + each["bytes"]
        yield from [each] if each["bytes"] else []


def _end(fields: Sequence[Mapping[str, Any]]) -> int:
    end = 0
    for each in fields:
        end = each.get("at", end + 1) - 1 + each["bytes"]
    return end


def _name_starts(records: Sequence[_Record], lines: Sequence[bytes], encoding: str) -> None:
    """Infer each record type's prefix from typical records of the sample."""
    if len(records) < 2:  # noqa: PLR2004 - a single record type needs no marker
        return
    typical = {"header": lines[0], "detail": lines[len(lines) // 2], "trailer": lines[-1]}
    if any(record.role == "parent" for record in records):
        typical["parent"], typical["detail"] = lines[records[0].role == "header" :][:2]
    size = 1
    if len({typical[record.role][:size] for record in records}) < len(records):
        size = records[0].fields[0]["bytes"]
    for record in records:
        record.starts = record.starts or decode_field(typical[record.role][:size], encoding).rstrip()


def _codes(described: FieldSpecification) -> dict[str, dict[str, str]]:
    """Parse each field's codes, such as "1:売 3:買", from the client's field list."""
    rows = ((_cell(row, _ASKED["name"]), _cell(row, _ASKED["codes"])) for row in described)
    return {name: dict(_CODE.findall(text)) for name, text in rows}


def _columns(
    raw: bytes, layout: Mapping[str, Any], codes: Mapping[str, Mapping[str, str]]
) -> tuple[SampleColumn, ...]:
    """Decode the sample with the layout and return each field with its values."""
    messages = FixedWidthFormat(FixedWidthLayout.model_validate({"name": "sample", **layout})).decode(raw)
    found = _each_column(layout, [message.fields for message in messages])
    return tuple(replace(column, codes=codes.get(column.name, {})) for column in found)


def _each_column(layout: Mapping[str, Any], messages: Sequence[Mapping[str, Any]]) -> Iterator[SampleColumn]:
    has_parents = any(record["role"] == "parent" for record in layout["records"])
    rows = [row for one in messages for row in one.get(ROWS, ())]
    for record in layout["records"]:
        role = record["role"]
        is_around = role in ("header", "trailer")
        is_inside = has_parents and role == "detail"
        holders = rows if is_inside else [one.get(role, {}) if is_around else one for one in messages]
        for each in record["fields"]:
            name = each["name"]
            values = tuple(str(holder.get(name, "")) for holder in holders)
            yield SampleColumn(
                f"{role}/{name}" if is_around else name, name, values, ROWS if is_inside else ""
            )


def _add_counts(layout: Mapping[str, Any], columns: Sequence[SampleColumn]) -> None:
    """Mark the trailer's fields whose sample values equal a count or a total of the records."""
    trailer = next((record for record in layout["records"] if record["role"] == "trailer"), None)
    if trailer is None:
        return
    above = [column for column in columns if "/" not in column.place and not column.group]
    details = [column for column in columns if column.group] or above
    numbers = {"detail": len(details[0].values)} | (
        {"parent": len(above[0].values)} if details != above else {}
    )
    sums: dict[str, Decimal | None] = {}
    for column in (*reversed(details), *reversed(above)):
        sums.setdefault(column.place, _sum(column.values))
    counts: dict[str, str] = {}
    totals: dict[str, str] = {}
    for each in trailer["fields"]:
        [value] = [
            column.values[0]
            for column in columns
            if column.place == f"trailer/{each['name']}" and column.values
        ] or [""]
        if each.get("kind", "text") == "text" or not value:
            continue
        free = (
            role for role, number in numbers.items() if role not in counts.values() and value == str(number)
        )
        if role := next(free, ""):
            counts[each["name"]] = role
        elif of := next(
            (place for place, total in sums.items() if total is not None and total == Decimal(value)), ""
        ):
            totals[each["name"]] = of
    if counts:
        trailer["counts"] = counts if details != above else next(iter(counts))
    if totals:
        trailer["totals"] = totals


def _sum(values: Sequence[str]) -> Decimal | None:
    if not all(re.fullmatch(r"-?\d+(\.\d+)?", value) for value in values):
        return None
    return sum(map(Decimal, values), Decimal(0))
