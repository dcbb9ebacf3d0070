"""Reads a COBOL copybook as a field list. A clause that would shift later fields is applied or refused."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from itertools import islice
from typing import Final

from adapters.layout import FieldSpecification

FIELDS_MAX: Final = 5_000
_RECORD_LEVEL, _DATA_LEVEL_MAX = 1, 49  # higher levels only name values or ranges
_CODE_COLUMNS: Final = 72
_ROLES: Final = {"header": "HEAD|HDR", "trailer": "TRAIL|TRL|TOTAL|FOOT|END"}
_LITERAL: Final = re.compile(r"'[^'\n]*'|\"[^\"\n]*\"")
_ENTRY: Final = re.compile(
    r"(?P<level>\d\d?)(?: (?!PIC(?:TURE)? )(?P<name>[\w:-]+))?(?P<clauses> .*)?", re.IGNORECASE
)
_PICTURE: Final = re.compile(r" PIC(?:TURE)?(?: IS)? (\S+)")
_USAGE: Final = re.compile(r" (COMP(?:UTATIONAL)?(?:-\w)?|BINARY|PACKED-DECIMAL|SEPARATE)(?= |$)")
_OCCURS: Final = re.compile(r" OCCURS (?:\d+ TO )?(\d+)")
_DEPENDING: Final = re.compile(r" DEPENDING (?:ON )?(\S+)", re.IGNORECASE)
_UNSUPPORTED: Final = re.compile(r" (REDEFINES|SYNC(?:HRONIZED)?|UNBOUNDED|LEADING(?! SEPARATE))(?= |$)")


@dataclass(slots=True)
class _Item:
    level: int
    name: str
    clauses: str
    children: list["_Item"] = field(default_factory=list["_Item"])


def parse_copybook(text: str) -> FieldSpecification:
    """Return a row for each elementary item; none for any other text. Raises ValueError."""
    code = " ".join(word for line in text.splitlines() for word in _strip_margins(line).split())
    if not re.search(r"(?i)(?:^| )\d\d? [\w:-]+ (?:[\w-]+ )*PIC(?:TURE)? \S+[^.]{0,200}\.(?: |$)", code):
        return []
    items = _build_items(code)
    records = items if items[0].level == _RECORD_LEVEL else [_Item(_RECORD_LEVEL, "", "", items)]
    roles = [
        next((one for one in _ROLES if re.search(_ROLES[one], each.name.upper())), "detail")
        for each in records
    ]
    if roles.count("detail") > 1:  # a block's record, and then that of its funds
        roles[roles.index("detail")] = "parent"
    if len(set(roles)) < len(roles):
        raise ValueError("it has more records than a header, a block, a detail and a trailer")
    rows = (
        {"record": role, **row}
        for role, record in zip(roles, records, strict=True)
        for row in _iter_fields(record.children or [record], "", "", is_last=True)
    )
    if len(found := [*islice(rows, FIELDS_MAX + 1)]) > FIELDS_MAX:
        raise ValueError(f"it has more than {FIELDS_MAX:,} fields")
    return found


def _strip_margins(line: str) -> str:
    """Remove a line's sequence number, identification area and comment."""
    line = re.sub(r"^(?:\d{6}|\w{6}(?=[*/]| +\d\d ))", " " * 6, line)
    if re.fullmatch(r"[ .]\w{1,8}", line[_CODE_COLUMNS - 1 :].rstrip()):
        line = line[:_CODE_COLUMNS]
    return "" if line.lstrip().startswith(("*", "/")) else line.partition("*>")[0]


def _build_items(code: str) -> list[_Item]:
    """Return the outermost items, each with those that it contains."""
    path = [_Item(0, "", "")]
    for sentence in (one.strip() for one in re.split(r"\.(?= |$)", _LITERAL.sub("''", code))):
        entry = _ENTRY.fullmatch(sentence)
        if entry is None and re.search(r"(?i)\b(?:PIC|PICTURE|COPY)\b", sentence):
            raise ValueError(f"“{sentence[:60]}” is no data description")
        if entry and _RECORD_LEVEL <= int(entry["level"]) <= _DATA_LEVEL_MAX:
            item = _Item(int(entry["level"]), entry["name"] or "FILLER", entry["clauses"] or "")
            while path[-1].level >= item.level:
                path.pop()
            path[-1].children.append(item)
            path.append(item)
    if not path[0].children:
        raise ValueError("it has no item of the levels 01 to 49")
    return path[0].children


def _iter_fields(
    items: Sequence[_Item], prefix: str, usage: str, *, is_last: bool
) -> Iterator[dict[str, str]]:
    """Yield the fields, each OCCURS written out. usage: the group's. is_last: the items end their record."""
    for item in items:
        clauses, ends_record = item.clauses.upper(), is_last and item is items[-1]
        own = " ".join(_USAGE.findall(clauses)) or usage
        pictures, occurs, counter = (
            _PICTURE.findall(clauses),
            _OCCURS.search(clauses),
            _DEPENDING.search(item.clauses),
        )
        if unsupported := _UNSUPPORTED.search(clauses):
            raise ValueError(f"{item.name} has {unsupported[1]}")
        if len(pictures) != (0 if item.children else 1):
            raise ValueError(f"{item.name} needs either one picture or items below it")
        if counter and (prefix or not ends_record or not item.children):
            raise ValueError(f"{item.name} has DEPENDING ON, and is not the group that ends its record")
        for number in range(1, int(occurs[1]) + 1) if occurs else (0,):
            name = f"{prefix}{item.name}({number})" if occurs else prefix + item.name
            if pictures:
                yield {"name": name, "picture": f"{pictures[0]} {own}".strip()}
            for row in _iter_fields(
                item.children, f"{name}." if occurs else prefix, own, is_last=ends_record
            ):
                yield row | ({"depending on": counter[1]} if counter else {})
