"""A client's book of the copies that it has got, kept as a system that books from copies would keep it.

The reading is model-written from FIX 4.4, SWIFT MT514 and MT515, ISO 20022 setr.027 and setr.029, and the
manual's CSV layout.
"""

import csv
import re
from collections import Counter
from datetime import date
from decimal import Decimal
from typing import NamedTuple

import matrix_iso
import matrix_mt
from lxml import etree
from matrix_desk import CANCEL


class Copy(NamedTuple):
    """One delivered message. ends: the reference that it cancels or replaces. lines: None if it only ends."""

    name: tuple  # the type of message, and its reference
    ends: str
    lines: list | None  # of fund, quantity, price and settlement date
    may_repeat_end: bool = False  # an MT with the function NEWM may cite a cancelled one


class CopyBook:
    """held: the lines of each copy in force. faults: the messages that could not be booked."""

    def __init__(self):
        self.held, self.ended, self.faults = {}, set(), []
        self._replaced = {}  # the copies that each one has ended

    def take(self, text):
        """Book a delivery of copies. A FIX message has bars between its fields."""
        readers = {"8=": _read_fix, "{1": _read_mt, "<?": _read_iso}
        for one in readers.get(text.lstrip()[:2], _read_rows)(text):
            if one.ends:
                self._end(one)
            if one.lines is not None:
                if one.name in self.held or one.name in self.ended:
                    self.faults.append(f"{one.name[1]} comes twice")
                self.held[one.name] = one.lines

    def reject(self, name):
        """Go back to the copies that a rejected one has replaced, unless that has been replaced too."""
        if self.held.pop(name, None) is not None:
            self.held |= self._replaced[name]
            self.ended -= self._replaced[name].keys()

    def count_lines(self):
        """Count the funds of all copies in force."""
        return Counter(line for lines in self.held.values() for line in lines)

    def _end(self, by):
        kind, cited = by.name[0], by.ends
        # A setr.029 that cites a block ends the copies of its funds too.
        names = [
            one
            for one in self.held
            if one == (kind, cited) or (kind == "setr" and one[1].rpartition("/")[0] == cited)
        ]
        if not names and not by.may_repeat_end:
            state = "has ended" if (kind, cited) in self.ended else "was never sent"
            self.faults.append(f"{by.name[1]} ends {cited}, which {state}")
        self.ended.update(names)
        self._replaced[by.name] = {one: self.held.pop(one) for one in names}


def _read_fix(text):
    def get(tag):
        return re.findall(rf"\|{tag}=([^|]+)", text)

    [kind] = get(35)
    tags = {"J": (70, 71, 72), "AK": (664, 666, 772), "AS": (755, 71, 795)}.get(kind)
    if tags is None or get(773) == ["1"]:
        return
    [name], [action], cited = get(tags[0]), get(tags[1]), get(tags[2]) or get(72)
    terms = (Decimal(get(6)[0]), date.fromisoformat(get(64)[0]))
    lines = [(fund, int(Decimal(size)), *terms) for fund, size in zip(get(79), get(80), strict=True)]
    yield Copy((kind, name), cited[0] if action != "0" else "", None if action == "2" else lines)


def _read_mt(text):
    for kind, body in re.findall(r"\{2:[IO](51[45])(.*?)\n-\}", text, re.S):
        heard, cited = matrix_mt.read_message(kind, body), re.search(r":20C::PREV//(\S+)", body)
        lines = None if heard.action == CANCEL else _list_lines([heard])
        yield Copy((kind, heard.ref), cited[1] if cited else "", lines, may_repeat_end=lines is not None)


def _read_iso(text):
    for [message] in etree.fromstring(text.encode()).iter("{*}Document"):
        kind, name = etree.QName(message).localname, ("setr", message.findtext("{*}Id/{*}TxId"))
        if kind == "SctiesTradConf":
            yield Copy(name, "", _list_lines(matrix_iso.read_message(message)))
        elif kind == "SctiesTradConfCxl":
            paths = (f"{{*}}Refs/{{*}}Ref/{{*}}{one}" for one in matrix_iso.REFERENCES.values())
            yield Copy(name, next(filter(None, map(message.findtext, paths))), None)


def _read_rows(text):
    """Read a file of confirmations, or one of notices, whose rows are shorter and have no fund."""
    for name, action, cited, *row in list(csv.reader(text.splitlines()))[1:]:
        has_fund = len(row) > 17
        lines = [(row[12], int(row[14]), Decimal(row[15]), date.fromisoformat(row[8]))] if has_fund else []
        yield Copy((has_fund, name), cited, lines if action in ("new", "amend") else None)


def _list_lines(heard):
    return [(*line[:2], one.price, one.settles) for one in heard for line in one.lines]
