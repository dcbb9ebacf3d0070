"""Describe a rejected message's problem for a clerk: the field in words, its tag or column, and its value."""

import re
from collections.abc import Iterator
from typing import Final

from adapters.messages import TEXTS
from canonical.diagnosis import english, japanese
from canonical.fund_amounts import FUND_AMOUNTS
from canonical.problems import Problem
from node.reporting.breaks.base.bilingual_text import join_words, untranslated, words
from node.reporting.breaks.base.models import Words
from node.reporting.breaks.rejections.japanese_problems import NO_FIELDS, translate_problem

_FIX_PLACE: Final = re.compile(r"(?:\d+(?:\[[^]]*\])?/)*(\d{1,5})(?:\[[^]]*\])?")
_NAMED_TAG: Final = re.compile(r"(\d+) \((\w+)\)")
_ENTRY: Final = re.compile(r"\[(\d+)\]")
_SEPARATORS: Final = re.compile(r"\[[^]]*\]|[/.@#: ]")
_NATIVE_NAMES: Final = {
    "side": "54 22BUSE Sd",
    "instrument": "48 22 55 35B isin ISIN FinInstrmId",
    "quantity": "53 80 32 14 38 36ALLO 36CONF 36SETT 36ESTT 36ORDR 36ADVI ConfQty SttldQty",
    "price": "6 31 153 366 90DEAL DealPric",
    "currency": "15 138 479 Ccy",
    "trade_date": "75 98TRAD TradDt",
    "settlement_date": "64 98SETT SttlmDt",
    "venue": "30 207 94TRAD PlcOfTrad",
    "account": "1 79 97SAFE SfkpgAcct",
    "gross": "381 19DEAL GrssTradAmt",
    "net": "118 154 19SETT SttlmAmt block_net",
    "commission": "12 13 19EXEC ExctgBrkrAmt",
    "consumption_tax": "19COAX CsmptnTax",
    "fees": "136 137 139 891 OthrAmts",
    "accrued": "159 742 19ACRU AcrdIntrstAmt",
    "reference": "17 70 467 571 664 755 20SEME TxId Refs",
    "replaces": "72 572 772 795 20PREV",
    "client_order": "11 73",
    "broker_order": "37",
    "funds": "78",
    "party": "447 448 452 453 CONFPRTY ConfPties firms",
    "function": "71 487 666 23G",
    "kind": "35 150 626 773 794 808",
    "order_format": "TradTxCond",
    "time": "52 60",
    "affirmed": "940 AffirmSts",
    "remarks": "58 354 355",
}
"""The FIX tags, MT fields and ISO 20022 elements of each field, for problems found before any mapping."""
_BY_NATIVE_NAME: Final = {name: key for key, names in _NATIVE_NAMES.items() for name in names.split()}
_GROUPS: Final = {"allocations": "funds", "cancels": "replaces", "answers": "replaces", "about": "replaces"}
_OWN_PARTS: Final = ("settlement", "settlement_amount", "fees")  # their parts' names mean other things


def describe_problem(problem: Problem, *, with_line: bool = True) -> Words:
    """Say what is wrong with a message, and where. with_line: name the line and the value too."""
    subject = describe_field(problem if with_line else problem.model_copy(update={"line": None, "value": ""}))
    text, in_japanese = problem.text.removesuffix("."), translate_problem(problem)
    text = re.sub(rf"^{re.escape(problem.field)} (\(\w+\) )?", "", text) if _has_field(problem) else text
    text += "" if text.endswith("…") else "."
    if not subject.en:
        return Words(en=f"{text[:1].upper()}{text[1:]}", ja=in_japanese)
    return Words(en=f"{subject.en}: {text}", ja=f"{subject.ja}: {in_japanese}")


def describe_field(problem: Problem) -> Words:
    """Name a problem's field, place and value, as in: Quantity (tag 53) is "0". Empty if it has none."""
    name, places = name_problem_field(problem), list(_list_places(problem))
    if name is None and places:
        name = places.pop(0)
    if name is None:
        return words("problem_only_value", value=problem.value) if problem.value else untranslated("")
    both = []
    for language in ("en", "ja"):
        repeats = {getattr(one, language).lower() for one in (name, words("problem_column", name=name))}
        own = [one for one in places if getattr(one, language).lower() not in repeats]
        text = words("problem_at", name=name, places=join_words("problem_and", own)) if own else name
        text = words("problem_value", field=text, value=problem.value) if problem.value else text
        both.append(getattr(text, language))
    return Words(en=both[0][:1].upper() + both[0][1:], ja=both[1])


def _has_field(problem: Problem) -> bool:
    return problem.field not in ("", *NO_FIELDS)


def name_problem_field(problem: Problem) -> Words | None:
    """Name the field by its canonical path, or else by its place in the sender's format."""
    if not _has_field(problem) and not problem.path:
        return None
    native = [part for part in _SEPARATORS.split(problem.field) if part]
    tag = _FIX_PLACE.fullmatch(problem.field)
    for parts in (problem.path.split("."), [] if tag else native):
        own = [part for part in parts if part in _OWN_PARTS]
        for key in own or reversed(parts):
            if (name := _name_of(_GROUPS.get(key, key))) is not None:
                return name
    for part in [tag[1]] if tag else (one for one in reversed(native) if not one.isdecimal()):
        if part in _BY_NATIVE_NAME:
            return _name_of(_BY_NATIVE_NAME[part])
    standard = _NAMED_TAG.match(problem.text)  # the dictionary's name, for a tag that Yakujo does not use
    return untranslated(standard[2]) if tag and standard and standard[1] == tag[1] else None


def _name_of(key: str) -> Words | None:
    if f"problem_field_{key}" in TEXTS["en"]:
        return words(f"problem_field_{key}")
    if (amount := FUND_AMOUNTS.get(key)) is not None:
        return Words(en=amount.english, ja=amount.japanese)
    if key in english.FIELD_NAMES:
        return Words(en=english.FIELD_NAMES[key], ja=japanese.FIELD_NAMES[key])
    return None


def _list_places(problem: Problem) -> Iterator[Words]:
    if tag := _FIX_PLACE.fullmatch(problem.field):
        yield words("problem_tag", tag=tag[1])
        if entries := _ENTRY.findall(problem.field):
            yield words("problem_entry", number=".".join(entries))
    elif _has_field(problem) and not problem.field.startswith("@"):
        yield words("problem_column", name=problem.field)
    if problem.line:
        yield words("fault_line", line=problem.line)
