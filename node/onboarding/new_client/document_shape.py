"""Finds the structure of sample documents: where the trades and their funds are, and which lists have codes.

The result is printed and saved with the contract. A wrong guess loses nothing: a value that then repeats
rejects its trade, and the operator names the right path.
"""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Final

from adapters.document_tree import Element
from adapters.formats.delimited.cell_values import looks_numeric
from adapters.formats.delimited.column_names import expand_words, find_meaning
from node.onboarding.mapping_tools.draft_options import AnswerError, SampleError
from node.pipeline.tables.base.limits import DOCUMENT_PATHS_MAX
from node.pipeline.tables.columns.column_guess import SECURITY, is_isin
from node.pipeline.tables.columns.meanings import (
    ACCOUNT,
    BLOCK_QUANTITY,
    PRICE,
    QUANTITY,
    REFERENCE,
    SIDE,
    TRADE_DATE,
)
from node.pipeline.tables.columns.source import TableSource
from node.pipeline.tables.documents.coded_lists import CHARGE_WORDS, find_code_name
from node.pipeline.tables.documents.labels import names_change

RECORDS, FUNDS = "records", "funds"
"""The answers by which the operator names the path of the trades, and that of a trade's funds."""
NO_FUNDS: Final = "none"
_CORE: Final = frozenset((PRICE, QUANTITY, SECURITY))
_WORDS: Final = {
    PRICE: {"price"},
    QUANTITY: {"quantity", "shares", "units", "percent", "pct", "ratio", "weight"},
    SECURITY: {"security", "symbol", "sym", "ticker", "isin", "cusip", "sedol", "instrument", "instrmt"},
    ACCOUNT: {"account", "accounts", "fund", "funds", "portfolio", "portfolios"},
}
_TRADE_WORDS: Final = frozenset(
    ("trade", "transaction", "execution", "deal", "block", "confirmation", "confirm", "約定")
)
_FUND_WORDS: Final = frozenset(
    ("allocation", "allocations", "allocs", "split", "splits", "配分", *_WORDS[ACCOUNT])
)


@dataclass(eq=False)
class _Part:
    """All elements of the samples that have one path. count: how many. example: a value of one."""

    path: tuple[str, ...]
    parent: "_Part | None" = None
    children: dict[str, "_Part"] = field(default_factory=dict[str, "_Part"])
    count: int = 0
    is_list: bool = False
    example: str = ""

    @property
    def name(self) -> str:
        return "".join(self.path[-1:])

    @cached_property
    def terms(self) -> set[str]:
        """The terms of a trade that its name or value suggests."""
        meaning, words = find_meaning(self.name), set(expand_words(self.name))
        meaning = SECURITY if meaning.startswith(SECURITY) or is_isin(self.example) else meaning
        named = {term for term, own in _WORDS.items() if own & words}
        return (
            named | {QUANTITY if meaning == BLOCK_QUANTITY else meaning}
            if self.example or self.children
            else set()
        )

    @cached_property
    def code_name(self) -> str:
        filled = (one.name for one in self.children.values() if one.example and not one.children)
        return (
            find_code_name(self.name, filled, is_list=self.is_list)
            if len(self.children) + bool(self.example) > 1
            else ""
        )

    def iter_parts(self) -> Iterator["_Part"]:
        yield self
        for child in self.children.values():
            yield from child.iter_parts()

    def collect_terms(self, *, in_lists: bool, without: Sequence["_Part"] = ()) -> set[str]:
        """Collect the terms that its children suggest, at any depth."""
        inner = (
            one for one in self.children.values() if one not in without and (in_lists or not one.is_list)
        )
        return {
            term
            for one in inner
            for term in one.terms | one.collect_terms(in_lists=in_lists, without=without)
        }


def find_shape(roots: Sequence[Element], source: TableSource, given: Mapping[str, str]) -> TableSource:
    """Return a source with the samples' structure. given: the operator's answers. Raises SampleError."""
    top, parts = _Part(()), Counter[tuple[str, ...]]()
    for root in roots:
        _add_element(top, root, parts)
    if "records" in source.layout:  # a fixed-width layout has told the records apart
        record = _follow_path(top, "/".join(source.record_path), RECORDS)
    else:
        record = _follow_path(top, given[RECORDS], RECORDS) if RECORDS in given else _find_record(top)
        source = replace(source, layout={**source.layout, "messages": "/".join(record.path)})
    named = given.get(FUNDS)
    funds = (
        None if named == NO_FUNDS else _follow_path(record, named, FUNDS) if named else _find_funds(record)
    )
    depth, envelope = len(record.path), list(_iter_envelope(record))
    way = set(_iter_ancestors(funds)) | {funds} if funds else {record}
    lists = {"/".join(one.path[depth:]): one for one in record.iter_parts() if one not in way}
    lists |= {"/" + "/".join(one.path): one for part in envelope for one in part.iter_parts()}
    shape = {
        "funds": "/".join(funds.path[depth:]) if funds else "",
        "envelope": tuple("/" + "/".join(one.path) for one in envelope),
        "lists": {path: one.code_name for path, one in lists.items() if one.children},
    }
    return replace(source, rule=source.rule.model_copy(update=shape))


def _add_element(part: _Part, element: Element, parts: Counter[tuple[str, ...]]) -> None:
    part.count, part.example = part.count + 1, part.example or element.text
    parts[part.path] += 1
    if len(parts) > 2 * DOCUMENT_PATHS_MAX:
        raise SampleError(
            f"the sample has more than {DOCUMENT_PATHS_MAX} paths: give trades as a list of like records"
        )
    seen = set[str]()
    for child in element.children:
        if (own := part.children.get(child.name)) is None:
            own = part.children[child.name] = _Part((*part.path, child.name), part)
        own.is_list |= child.is_listed or child.name in seen
        seen.add(child.name)
        _add_element(own, child, parts)


def _follow_path(start: _Part, path: str, answer: str) -> _Part:
    known = {"/".join(one.path[len(start.path) :]): one for one in start.iter_parts() if one.children}
    if path.strip("/") not in known:
        raise AnswerError(answer, path, f"give one of {', '.join(filter(None, known)) or '/'}")
    return known[path.strip("/")]


def _iter_ancestors(part: _Part) -> Iterator[_Part]:
    while part.parent is not None:
        yield (part := part.parent)


def _find_record(top: _Part) -> _Part:
    """Find the part that is one trade: the innermost with its price, quantity and security, or its block."""
    cover = {
        one: len(one.collect_terms(in_lists=True) & _CORE)
        for one in top.iter_parts()
        if one.children or one is top
    }
    full = [one for one in cover if cover[one] == cover[top]]
    innermost = [one for one in full if not any(child in full for child in one.children.values())]
    record = max(innermost, key=_rank_record)
    # An order without a price of its own only encloses its executions.
    if PRICE not in record.collect_terms(in_lists=False):
        priced = (
            one
            for one in record.iter_parts()
            if one.is_list and one.collect_terms(in_lists=False) >= {PRICE, QUANTITY}
        )
        if (fills := next(priced, None)) and fills is not _find_funds(record):
            return fills
    for outer in _iter_ancestors(record):
        terms = outer.collect_terms(in_lists=False, without=full)
        is_whole = record.is_list or not _TRADE_WORDS.isdisjoint(expand_words(record.name)[-1:])
        # Its entries are the funds or fills of a block, or a leg among the trade's charges.
        is_block = SECURITY in terms and not terms.isdisjoint((PRICE, QUANTITY)) and _has_own_figure(outer)
        has_charges = not CHARGE_WORDS.isdisjoint(expand_words(record.code_name)) and record.is_list
        # The rest of the trade stands beside it.
        is_section = (
            not is_whole
            and outer is record.parent
            and (
                outer.is_list
                or not terms.isdisjoint((SIDE, REFERENCE, ACCOUNT))
                or not _TRADE_WORDS.isdisjoint(expand_words(outer.name)[-1:])
            )
        )
        has_funds = (
            not record.is_list
            and outer is record.parent
            and not _find_funds(record)
            and _find_funds(outer, full)
        )
        if is_block or has_charges or is_section or has_funds:
            record = outer
    return record


def _has_own_figure(part: _Part) -> bool:
    return any(one.terms & {PRICE, QUANTITY} for one in part.children.values())


def _rank_record(part: _Part) -> tuple[int, ...]:
    """Rank trades above cancellations, positions and orders, and then the part with more values first."""
    words = {one.removesuffix("s") for one in expand_words(part.name)}
    terms = part.collect_terms(in_lists=True) & {SIDE, TRADE_DATE}
    is_new = not names_change("/".join(part.path))
    return is_new, len(terms), bool(words & _TRADE_WORDS), sum(one.count for one in part.iter_parts())


def _find_funds(record: _Part, without: Sequence[_Part] = ()) -> _Part | None:
    """Find the part of a record that has one fund with its quantity, even if no sample has two."""
    found = list[_Part]()
    for part in (
        one for child in record.children.values() if child not in without for one in child.iter_parts()
    ):
        terms = part.collect_terms(in_lists=False)
        terms |= {QUANTITY} if part.children and looks_numeric(part.example) else set()  # <Fund id="F1">5
        is_named = not _FUND_WORDS.isdisjoint(expand_words(part.name))
        # A section with the security is the trade's body, and not a fund.
        is_body = SECURITY in terms and not (part.is_list or is_named)
        if (
            QUANTITY in terms
            and (is_named or ACCOUNT in terms)
            and not is_body
            and not names_change(part.name)
        ):
            found.append(part)
    return max(
        found,
        key=lambda one: (
            ACCOUNT in one.terms | one.collect_terms(in_lists=False),
            one.is_list,
            len(one.path),
        ),
        default=None,
    )


def _iter_envelope(record: _Part) -> Iterator[_Part]:
    """Yield the parts around the records that describe them, and are no records of another kind."""
    way = {record, *_iter_ancestors(record)}
    own = {one.name for one in record.children.values() if one.terms & {REFERENCE, SECURITY}}
    for part in (
        one for outer in _iter_ancestors(record) for one in outer.children.values() if one not in way
    ):
        terms, inner = part.collect_terms(in_lists=True), list(part.iter_parts())
        has_records = any(one.is_list and not one.code_name for one in inner)
        is_change = any(names_change(one.name) for one in inner if one.children or one is part)
        is_like_trade = terms >= {SECURITY, QUANTITY} or any(
            one.name in own and len(expand_words(one.name)) > 1 for one in inner
        )
        if part.children and not (has_records or is_change or is_like_trade):
            yield part
