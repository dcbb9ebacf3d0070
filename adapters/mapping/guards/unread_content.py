"""Rejects what the field rules of a client's own layout would lose: a cancellation, record, fund or value.

The fields of a standard are classified instead: see `material_fields`. A [table] asks its client.
"""

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Final

from adapters.bounded_problem import build_problem
from adapters.catalog import LAYOUTS
from adapters.document_layout import TEXT, WHOLE_FILE, DocumentFormat, Envelope
from adapters.format import Format, NativeMessage
from adapters.mapping.base.paths import Tree
from adapters.mapping.guards import cancel_signals as signals
from adapters.mapping.guards.material_fields import WITH_TRADE
from adapters.mapping.guards.rule_coverage import RuleCoverage, UnreadPart
from adapters.mapping.guards.unread_values import list_material_names
from adapters.mapping.reader.spelling_variants import clear_null_markers, normalize_spelling
from adapters.mapping.rules.rules import MappingFile
from adapters.messages import CodedText
from adapters.status_words import TEXT_MAX
from canonical.problems import PROBLEMS_PER_MESSAGE_MAX, Problem, Rule

_AROUND_ROWS: Final = ("header", "trailer")  # each message of a file of rows repeats them
_NUMBERING: Final = re.compile(r"\[[0-9]+\]")


class UnreadContentGuard:
    """Decodes a client's files, and adds a problem for each loss. mappings: by native type."""

    def __init__(self, codec: Format, mappings: Mapping[str, MappingFile]) -> None:
        self._codec = codec
        self._document = codec if isinstance(codec, DocumentFormat) else None
        places = {name: place for place, name in self._document.places.items()} if self._document else {}
        self._coverages = {
            name: RuleCoverage(mapping, places.get(name, ()), has_rows=self._document is None)
            for name, mapping in mappings.items()
            if mapping.format in LAYOUTS and any(says.kind in WITH_TRADE for says in mapping.says)
        }

    def decode(self, raw: bytes) -> tuple[NativeMessage, ...]:
        """Decode and check a whole file."""
        if self._document is None:
            return self.check(self._codec.decode(raw))
        return self.check(*self._document.decode_document(raw))

    def check(
        self, messages: tuple[NativeMessage, ...], envelopes: Sequence[Envelope] = ()
    ) -> tuple[NativeMessage, ...]:
        """Check decoded messages. Each keeps its position, by which the store knows it."""
        if not self._coverages:
            return messages
        scans = {name: _EnvelopeScan(one).run(envelopes) for name, one in self._coverages.items()}
        checked = [
            self._check_message(one, number, scans[one.message]) if one.message in scans else one
            for number, one in enumerate(messages)
        ]
        first, *others = (one.records for one in scans.values())
        records = [one for one in first if all(one in other for other in others)]
        return (*checked, UnreadRecords("", {}, tuple(records))) if records else tuple(checked)

    def _check_message(self, message: NativeMessage, number: int, scan: "_EnvelopeScan") -> NativeMessage:
        coverage = scan.coverage
        parts = list(
            coverage.iter_parts(coverage.build_part(coverage.place, "", message.fields, message.line))
        )
        words, values = list(scan.words.get(number, ())), list(scan.values.get(number, ()))
        for part in parts:
            is_envelope = not self._document and part.name in _AROUND_ROWS
            words += _find_cancel_words(part, is_envelope=is_envelope)
            values += _find_values(coverage, part, message.fields, is_envelope=is_envelope)
        # A trade must not be instructed if an unread record of its own file cancels it.
        references = coverage.read_values(message.fields, "reference") if scan.cancelled else ()
        words += (
            _reject("unread_cancel", scan.cancelled[one], one) for one in references if one in scan.cancelled
        )
        cancelling = {one.field for one in words}
        words += (one for one in values if one.field not in cancelling)
        funds = list(_find_dropped_funds(coverage, message, parts))
        if not words and not funds:
            return message
        mapping = coverage.mapping
        fields = normalize_spelling(mapping, clear_null_markers(mapping, message)).fields
        # A cancellation, a consent or a skipped variant books nothing.
        if not any(says.kind in WITH_TRADE and says.holds(fields) for says in mapping.says):
            return message
        # A correction may say that it cancels the version which it replaces.
        if replaced := coverage.read_values(fields, "replaces"):
            words = [one for one in words if not _describes_correction(one, replaced.difference(references))]
        found = (one.model_copy(update={"line": one.line or message.line}) for one in (*words, *funds))
        return replace(message, problems=(*message.problems, *found)[:PROBLEMS_PER_MESSAGE_MAX])


@dataclass(frozen=True, slots=True)
class UnreadRecords(NativeMessage):
    """The rejection of a file's records that no mapping reads. It follows the file's messages."""


@dataclass(slots=True)
class _EnvelopeScan:
    """The unread content around a file's messages, which is searched once for all of them.

    words, values: each message's problems, by position. records: those of the records that cite a trade.
    cancelled: the path of the unread record that cancels a reference.
    """

    coverage: RuleCoverage
    words: dict[int, list[Problem]] = field(default_factory=lambda: defaultdict(list))
    values: dict[int, list[Problem]] = field(default_factory=lambda: defaultdict(list))
    records: list[Problem] = field(default_factory=list)
    cancelled: dict[str, str] = field(default_factory=dict)

    def run(self, envelopes: Iterable[Envelope]) -> "_EnvelopeScan":
        """Search the envelopes, and return this scan."""
        for place, fields, messages in envelopes:
            part = self.coverage.build_part(place, "".join(f"{name}/" for name in place), fields)
            words = list(self._search(part, may_be_record=not messages))[:1]
            headers = (one for one in self.coverage.iter_children(part) if signals.names_header(one.name))
            around = (part, *headers)
            values = [
                one for each in around for one in _find_values(self.coverage, each, {}, is_envelope=True)
            ]
            for number in messages if words or values else ():
                self.words[number] += words
                self.values[number] += values[:1]
        return self

    def _search(self, part: UnreadPart, *, may_be_record: bool) -> Iterator[Problem]:
        """Note the records in a part, and yield the words that cancel outside them."""
        words = list(_find_cancel_words(part, is_envelope=True))
        if may_be_record and (cited := self._list_cited(part, has_cancel_word=bool(words))):
            if len(self.records) < PROBLEMS_PER_MESSAGE_MAX:
                name, text = next(iter(cited.items()))
                self.records.append(_reject("unread_record", part.path or name, text))
            if words or signals.names_cancellation(part.path):
                self.cancelled |= dict.fromkeys(cited.values(), part.path)
            return
        yield from words
        for child in self.coverage.iter_children(part):
            if not signals.names_summary(child.name):
                # A file's header is no record, but a record may have a header of its own.
                is_header = signals.names_header(child.name) and not may_be_record
                yield from self._search(child, may_be_record=not is_header)

    def _list_cited(self, part: UnreadPart, *, has_cancel_word: bool) -> dict[str, str]:
        """Return the fields by which a part cites a trade; none if it is no such record."""
        texts, coverage, kind = part.texts, self.coverage, _NUMBERING.sub("", part.path)
        own = {name: text for name, text in texts.items() if name in coverage.reference_names}
        ids = own | {name: text for name, text in texts.items() if signals.names_id(name) or name == TEXT}
        # The field's name says that it identifies a trade.
        if named := {name: text for name, text in texts.items() if signals.names_trade_id(name)}:
            return own | named
        # The record has a trade's terms.
        if texts.keys() & coverage.quantity_names and (own or texts.keys() & coverage.term_names):
            return own or texts
        # In a cancellation or correction, any identifier will do.
        if signals.names_cancellation(kind) or signals.names_correction(kind):
            return ids
        # One of several events cancels what it identifies, and not the whole file.
        if has_cancel_word and (not part.path or part.path.endswith("]/")):
            return {name: text for name, text in ids.items() if name != TEXT}
        # Elsewhere, a plain "id" may be the sender's or the file's.
        return own if signals.names_trade(part.name) else {}


def _find_cancel_words(part: UnreadPart, *, is_envelope: bool) -> Iterator[Problem]:
    for name, text in part.texts.items():
        if signals.says_cancelled(part.name, name, text[:TEXT_MAX], is_envelope=is_envelope):
            yield _reject("unread_cancel", part.path + name, text, part.line)


def _find_values(
    coverage: RuleCoverage, part: UnreadPart, message: Tree, *, is_envelope: bool
) -> Iterator[Problem]:
    for name in list_material_names(coverage, part, message, is_envelope=is_envelope):
        yield _reject("unread_value", part.path + name, part.texts[name], part.line)


def _find_dropped_funds(
    coverage: RuleCoverage, message: NativeMessage, parts: Sequence[UnreadPart]
) -> Iterator[Problem]:
    """Yield a problem for each repeated fund that is not read, and for other funds in an unread part."""
    dropped = coverage.find_further_accounts(message.fields)
    elsewhere = {
        part.path + name: part.texts[name]
        for part in parts
        if not coverage.quantity_names.isdisjoint(part.fields)
        for name in coverage.account_names & part.texts.keys()
        if part.path
    }
    read = set(coverage.read_accounts(message.fields).values()) if elsewhere else ()
    dropped |= {path: account for path, account in elsewhere.items() if account not in read}
    return (_reject("unread_fund", path, account) for path, account in dropped.items())


def _describes_correction(problem: Problem, replaced: set[str]) -> bool:
    return problem.value in replaced or signals.names_correction(problem.value)


def _reject(cause: str, path: str, value: str, line: int | None = None) -> Problem:
    path = path.removesuffix(f"/{TEXT}").rstrip("/") or WHOLE_FILE
    text = CodedText(cause, place=_NUMBERING.sub("", path))
    return build_problem(field=path, value=value, rule=Rule.UNSUPPORTED, text=text, line=line)
