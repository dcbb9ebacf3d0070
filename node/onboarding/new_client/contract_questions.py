"""The questions that only a sample raises: which columns have the counterparty, the key and missing terms."""

import re
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import pairwise
from typing import Final

from adapters.formats.delimited.cell_values import is_blank, is_date, looks_numeric, split_affix
from adapters.formats.delimited.column_names import (
    ROW_NUMBERS,
    expand_words,
    find_meaning,
    is_identifier_name,
    is_named,
)
from adapters.formats.delimited.table import TableColumn
from node.onboarding.new_client.proved_columns import suggest_by_sum
from node.pipeline.tables.answered_file import COLUMN_PREFIX
from node.pipeline.tables.base.contract import RowKey
from node.pipeline.tables.base.questions import Option, Question, Scope, options_of
from node.pipeline.tables.columns.action_codes import read_action_word
from node.pipeline.tables.columns.column_doubts import may_name_counterparty
from node.pipeline.tables.columns.column_guess import (
    ACTION,
    COUNTERPARTY,
    CURRENCY,
    FITS,
    SECURITY,
    format_examples,
    is_security_code,
)
from node.pipeline.tables.columns.meanings import (
    ACCOUNT,
    ALLOCATION_ID,
    COMMISSION,
    FIELDS,
    IGNORED,
    ORDER,
    PRICE,
    QUANTITY,
    REFERENCE,
    REPEATABLE,
    SECURITY_NAME,
    SIDE,
    TRADE_DATE,
    UNOWNED_ORDER,
    VERSION,
    is_numeric,
    is_quantity,
    name_field,
)
from node.pipeline.tables.columns.proposals import guess_meanings
from node.pipeline.tables.columns.unread import CANCELLED_SIDES, is_cancel_heading
from node.pipeline.tables.documents.flatten import RECORD_COLUMN
from node.pipeline.tables.link_file import LinkFile

COLUMN_OF: Final = "column_of"
"""The topic of the question which column has a field. Its answer is a heading."""
NO_COLUMN: Final = "none"
PARTY_QUESTION: Final = f"{COLUMN_OF}:{COUNTERPARTY}"
ACTION_QUESTION: Final = f"{COLUMN_OF}:{ACTION}"
_NEEDED: Final[Mapping[str, Callable[[str], object]]] = {
    TRADE_DATE: is_date,
    SIDE: lambda text: (
        FITS[SIDE](text) or (text.isalpha() and not FITS[CURRENCY](text) and not read_action_word(text))
    ),
    QUANTITY: re.compile(r"-?[\d,]+(?:\.0*)?").fullmatch,
    PRICE: looks_numeric,
    SECURITY: is_security_code,
}
"""The terms without which no row can be read, each with a test of a column's values."""
_CODE_WITH_AFFIX: Final = (
    re.compile(r"(?P<code>\S+)(?P<affix>[-:/_.]\w+)"),
    re.compile(r"(?P<affix>\w+[-:/_.])(?P<code>\S+)"),
)
_CHARGE: Final = re.compile(
    r"(?i)fee|charge|levy|duty|tax|cost|expense|stamp|gebühr|gebuehr|spesen|frais|courtage|費|料|税"
)
_COUNTER_WORDS: Final = ("revision", "version", "count", "sequence")
_VERSION_NAME: Final = re.compile(r"\b(?:version|ver|vers|revision|rev)\b|版数|バージョン")
_ACTION_WORDS: Final = (
    "action ind indicator flag record rec function func event type code trade transaction message"
)


def list_contract_questions(file: LinkFile, given: Mapping[str, str]) -> Iterator[Question]:
    """Yield the questions about columns that the reader has taken or skipped without asking."""
    layout = file.layout
    free = [one for one in layout.table.columns if COLUMN_PREFIX + file.headings[one.index] not in given]
    free = [one for one in free if file.headings[one.index] != RECORD_COLUMN]
    unread = [one for one in free if layout.assigned[one.index] == IGNORED]
    parties = [
        one
        for one in unread
        if any(map(layout.known.party, set(one.values) - {""}))
        or (may_name_counterparty(one.name, one.values) and (one.name or not _all(one, FITS[CURRENCY])))
    ]
    if parties and COUNTERPARTY not in layout.columns and PARTY_QUESTION not in given:
        undecided = (one for one in free if not layout.meanings[one.index] and one not in parties)
        with_codes = [one for one in undecided if any(map(layout.known.party, set(one.values) - {""}))]
        yield _ask_for_column(file, COUNTERPARTY, [*with_codes, *parties], options_of(COLUMN_OF, NO_COLUMN))
    coded = [
        one
        for one in free
        if layout.meanings[one.index] == ACTION and not any(map(read_action_word, one.values))
    ]
    worded = [one for one in unread if any(len(text) > 1 and read_action_word(text) for text in one.values)]
    if coded and worded:  # such as "Type: TR001" beside "Status: NEW"
        yield _ask_for_column(file, ACTION, [*worded, *coded])
    for column in unread if "key" not in given else ():
        if (is_of_row := _may_be_row_key(file, column)) or _may_be_block_key(file, column):
            yield _ask_for_field(file, column, "allocation_id" if is_of_row else "reference", IGNORED)
    for column in free:
        if fields := _list_rival_fields(file, column):
            yield _ask_for_field(file, column, *fields)
    if all(layout.meanings.values()):
        asked = {one.topic for one in file.form.unanswered[None].values()}
        for meaning, fits in _NEEDED.items():
            field, columns = name_field(meaning), [one for one in unread if _all(one, fits)]
            has_no_other_source = meaning not in (SIDE, TRADE_DATE) or field in asked
            if columns and field in list_missing_fields(file) and has_no_other_source:
                yield _ask_for_column(file, field, columns)


def list_optional_questions(file: LinkFile, given: Mapping[str, str]) -> dict[str, Question]:
    """List the questions whose default is safe, and so keep no draft from being ready."""
    layout, found = file.layout, list[Question]()
    if layout.contract.is_blotter:
        return {}
    for column in layout.table.columns if ALLOCATION_ID not in layout.columns else ():
        if layout.meanings[column.index] == REFERENCE and splits_blocks(file, column.index):
            found.append(_ask_for_field(file, column, "reference", "allocation_id"))
        elif layout.meanings[column.index] in (ORDER, UNOWNED_ORDER) and REFERENCE not in layout.columns:
            found.append(
                _ask_for_field(
                    file, column, name_field(layout.meanings[column.index]), "reference", "allocation_id"
                )
            )
    if VERSION not in layout.columns:
        found += (_ask_for_field(file, one, VERSION, IGNORED) for one in _list_version_columns(file))
    if layout.contract.key is not RowKey.NONE and ACTION not in layout.columns:
        found.append(Question("files", "", options_of("files", "changes", "state")))
    found += (one for one in file.form.questions.values() if one.topic == "whose_side")
    return {one.name: one for one in (*found, *_iter_code_affixes(file)) if one.name not in given}


def _list_version_columns(file: LinkFile) -> list[TableColumn]:
    """List the columns that may number the changes of each trade. An envelope's version is its schema's."""
    layout = file.layout
    if layout.contract.is_blotter or layout.columns.keys().isdisjoint((REFERENCE, ALLOCATION_ID)):
        return []
    return [
        one
        for one in layout.table.columns
        if layout.meanings[one.index] in (("", IGNORED) if VERSION not in layout.columns else (VERSION,))
        and _VERSION_NAME.search(" ".join((*expand_words(one.name), one.name)))
        and not file.headings[one.index].startswith("/")
        and _all(one, re.compile(r"[vV]?[0-9]+").fullmatch)
    ]


def prove_version_column(file: LinkFile) -> dict[str, str]:
    """Assign the version, if the samples change a trade, and only one column rises with each such change."""
    layout, found = file.layout, list[str]()
    keys = [
        at for one in (COUNTERPARTY, REFERENCE, ALLOCATION_ID, ACCOUNT) for at in layout.columns.get(one, ())
    ]
    for column in _list_version_columns(file):
        histories = defaultdict[tuple[str, ...], list[int]](list)
        for row, text in zip(layout.table.trade_rows, column.values, strict=True):
            histories[tuple(row.cells[at].text for at in keys)] += (
                [int(text.lstrip("vV")[:18])] if text else []
            )
        steps = [new > old for own in histories.values() for old, new in pairwise(own)]
        if steps and all(steps) and all(column.values):
            found.append(file.headings[column.index])
    return {COLUMN_PREFIX + found[0]: VERSION} if len(found) == 1 else {}


def _iter_code_affixes(file: LinkFile) -> Iterator[Question]:
    """Offer to strip the text that keeps a security or fund from being known, as in ACC/F1."""
    layout = file.layout
    tests: dict[str, Callable[[str], object]] = {
        SECURITY: layout.known.is_security,
        ACCOUNT: layout.known.fund,
    }
    for column in (one for one in layout.table.columns if layout.meanings[one.index] in tests):
        is_known = tests[layout.meanings[column.index]]
        for text in (one for one in dict.fromkeys(column.values) if one and not is_known(one)):
            splits = filter(None, (one.fullmatch(text) for one in _CODE_WITH_AFFIX))
            if found := next((one for one in splits if is_known(one["code"])), None):
                yield layout.declarations[column.index].build_strip_question(
                    text, found["affix"], found["code"]
                )


def _ask_for_field(file: LinkFile, column: TableColumn, *fields: str) -> Question:
    heading, example = file.headings[column.index], format_examples(column.values)
    return Question("column", heading, options_of("field", *fields), Scope.COLUMN, example=example)


def _ask_for_column(
    file: LinkFile, field: str, columns: Sequence[TableColumn], more: Sequence[Option] = ()
) -> Question:
    options = (Option(file.headings[one.index], "", format_examples(one.values)) for one in columns)
    return Question(COLUMN_OF, field, (*more, *options))


def _list_rival_fields(file: LinkFile, column: TableColumn) -> tuple[str, ...]:
    """List the fields between which the operator must choose for a column that the reader has decided.

    An order number is no key, and rows of different orders form no block. A skipped column in which every row
    has N may later have a code that removes a trade. A house code beside a known ticker rejects every row.
    """
    layout = file.layout
    has, meaning = layout.columns.keys(), layout.meanings[column.index]
    if meaning in (ORDER, UNOWNED_ORDER) and has.isdisjoint((REFERENCE, ALLOCATION_ID)):
        if marks_cancellations(file) or splits_blocks(file, column.index):
            return name_field(meaning), "reference", "allocation_id"
    if meaning == IGNORED and ACTION not in has and column.index not in file.layout.status_columns:
        codes = {one.upper() for one in column.values}
        is_vague = set(expand_words(column.name)) <= set(_ACTION_WORDS.split())
        if "NEW" in codes or (is_vague and not codes.isdisjoint("NAI")):
            return ACTION, IGNORED
    if meaning == CURRENCY and not any(map(FITS[CURRENCY], column.values)):  # as under "Price Denomination"
        if any(_all(one, FITS[CURRENCY]) for one in layout.table.columns if not layout.meanings[one.index]):
            return IGNORED, CURRENCY
    if meaning == SECURITY and not any(map(layout.known.is_security, set(column.values))):
        others = (one for one in layout.table.columns if layout.meanings[one.index] == SECURITY)
        is_rejected = any(one.column == column.index for draft in file.drafts for one in draft.errors)
        if is_rejected and any(_all(one, layout.known.is_security) for one in others):
            return IGNORED, "security"
    return ()


def marks_cancellations(file: LinkFile) -> bool:
    """Tell whether a column, even an empty one, or a declared value can say that a row is cancelled."""
    layout, saved = file.layout, file.form.saved
    has_flag = any(is_cancel_heading(" ".join(names)) for names in layout.table.names)
    is_declared = any(one in CANCELLED_SIDES for one in saved.values())
    return ACTION in layout.columns or has_flag or is_declared


def _may_be_row_key(file: LinkFile, column: TableColumn) -> bool:
    """Tell whether a second trade number tells apart the rows that share the first."""
    block = file.layout.column(REFERENCE)
    if block is None or ALLOCATION_ID in file.layout.columns:
        return False
    is_number = find_meaning(column.name) == REFERENCE and not is_named(column.name, ROW_NUMBERS)
    return is_number and splits_blocks(file, column.index) and not splits_blocks(file, block)


def _may_be_block_key(file: LinkFile, column: TableColumn) -> bool:
    """Tell whether a second trade number joins rows that have the same terms, and each its own first one."""
    layout, own = file.layout, file.layout.column(REFERENCE)
    if own is None or ALLOCATION_ID in layout.columns or not splits_blocks(file, own):
        return False
    if find_meaning(column.name) != REFERENCE and "block" not in expand_words(column.name):
        return False
    places = [at for at, one in layout.meanings.items() if one in (COUNTERPARTY, SECURITY, SIDE, TRADE_DATE)]
    rows = [row for row in layout.table.trade_rows if row.cells[column.index].text]
    numbers = {row.cells[column.index].text for row in rows}
    trades = {tuple(row.cells[at].text for at in (column.index, *places)) for row in rows}
    return len(trades) == len(numbers) < len(rows)


def splits_blocks(file: LinkFile, index: int) -> bool:
    """Tell whether a column differs in every row, even between funds whose trades have the same terms."""
    layout, funds = file.layout, defaultdict[tuple[str, ...], set[str]](set)
    if (account := layout.column(ACCOUNT)) is None:
        return False
    # A feed's heartbeats have neither a number nor a fund.
    rows = [row for row in layout.table.trade_rows if row.cells[index].text or row.cells[account].text]
    if len({row.cells[index].text for row in rows}) < len(rows):
        return False
    terms = [
        at for at, one in layout.meanings.items() if one in (COUNTERPARTY, SECURITY, SIDE, PRICE, TRADE_DATE)
    ]
    for row in rows:
        funds[tuple(row.cells[at].text for at in terms)].add(row.cells[account].text)
    return any(len(one) > 1 for one in funds.values())


def list_missing_fields(file: LinkFile) -> list[str]:
    """List the necessary fields that no column has yet."""
    has = {
        QUANTITY if is_quantity(one) else SECURITY if one == SECURITY_NAME else one
        for one in file.layout.columns
    }
    return [name_field(one) for one in _NEEDED if one not in has]


def list_possible_figures(file: LinkFile, column: TableColumn) -> list[str]:
    """List the meanings with different units that a column of figures may be given."""
    if is_identifier_name(column.name) or not _all(column, looks_numeric):
        return []
    missing = list_missing_fields(file)
    needed = [one for one in (PRICE, QUANTITY) if name_field(one) in missing and _all(column, _NEEDED[one])]
    return needed if _is_counter(column) else [*needed, COMMISSION]


def _is_counter(column: TableColumn) -> bool:
    """Tell whether a column numbers versions or counts things, and so is unlikely to be a charge."""
    return any(word in _COUNTER_WORDS for word in expand_words(column.name)) and _all(column, str.isdecimal)


def _is_figure(text: str) -> bool:
    return looks_numeric(text) or split_affix(text) is not None


def suggest_fields(file: LinkFile) -> dict[str, str]:
    """Return the likeliest field of each undecided column, by its heading. No field is suggested twice."""
    layout, found = file.layout, dict[str, str]()
    undecided = [one for one in layout.table.columns if not layout.meanings[one.index]]
    guesses = guess_meanings(layout.table.columns, layout.known) | suggest_by_sum(file) if undecided else {}
    read = (one for one in layout.table.columns if not _list_rival_fields(file, one))
    taken = {
        name_field(layout.meanings[one.index]) for one in read if layout.meanings[one.index] not in REPEATABLE
    }
    taken.discard("")
    # The price's own currency goes first, because it may be pence.
    currencies = [one.index for one in undecided if _all(one, FITS[CURRENCY])]
    if of_price := [at for at in currencies if "price" in expand_words(file.headings[at])][:1]:
        taken.discard(CURRENCY)
        guesses = {at: one for at, one in guesses.items() if at not in currencies} | {of_price[0]: CURRENCY}
    guessed = {
        one.index: name_field(guesses[one.index])
        for one in undecided
        if guesses.get(one.index) and name_field(guesses[one.index]) not in taken
        if guesses[one.index] != SECURITY
        or SECURITY not in layout.columns
        or _all(one, layout.known.is_security)
    }
    missing = set(list_missing_fields(file)).difference(guessed.values())
    for column in sorted(undecided, key=lambda one: one.index not in guessed):
        fitting = (name_field(one) for one, fits in _NEEDED.items() if _all(column, fits))
        likely = (
            guessed.get(column.index),
            *(one for one in fitting if one in missing),
            *_iter_optional(file, column),
        )
        found[file.headings[column.index]] = field = next(
            (one for one in likely if one is not None and one not in taken), IGNORED
        )
        taken |= set() if FIELDS.get(field) in REPEATABLE else {field} - {""}
        missing.discard(field)
    return found


def _iter_optional(file: LinkFile, column: TableColumn) -> Iterator[str]:
    """Yield the further fields that a column's values allow, the likeliest first.

    Figures that neither their heading nor a sum explains get an empty one: they may be a charge, or a rate.
    """
    known, is_of_file = file.layout.known, file.headings[column.index].startswith("/")
    if _all(column, FITS[CURRENCY]):
        yield from (CURRENCY, "")  # a second one may be that of the payment
    is_listed = any(row.cells[column.index].repeated for row in file.layout.table.trade_rows)
    if _is_counter(column) or is_of_file or is_listed:
        return
    if any(map(known.party, set(column.values) - {""})):
        yield COUNTERPARTY
    is_number = is_identifier_name(column.name) or (
        column.name.upper().endswith("ID") and _all(column, str.isalnum)
    )
    if is_number and len(set(column.values)) == len(column.values) > 1:
        yield REFERENCE
    has_figures = any(map(looks_numeric, column.values)) or is_numeric(find_meaning(column.name))
    if has_figures and _all(column, _is_figure) and not is_number:
        yield from ["commission"] * bool(re.search("(?i)comm|手数料", column.name))
        yield "other_fee" if _CHARGE.search(" ".join((*expand_words(column.name), column.name))) else ""
    if _all(column, lambda text: is_date(text) and ":" not in text):
        yield "settlement_date"


def _all(column: TableColumn, test: Callable[[str], object]) -> bool:
    return all(test(one) for one in set(column.values) if not is_blank(one))
