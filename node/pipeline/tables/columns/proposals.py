"""Proposes a meaning for each column of a new layout, from its name, its values and the master data.

An unknown column of zeros is skipped until a file has figures in it, and a second price or quantity until it
differs from the first. Gains, cash balances, yields, bids and asks are skipped.

The person must assign a column that may be the missing trade number, or later corrections could not find
their trades. So too a supposed number that only follows the security, since the next day's trade would count
as a repetition, and "CumQty" beside "ExecID", since fills would count twice. Without a commission column,
"Fee" must be assigned too, because commission and fees are compared separately.
"""

import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import Final

from adapters.formats.delimited.cell_values import (
    COMMA,
    POINT,
    is_date,
    looks_numeric,
    read_number_text,
    read_thirty_seconds,
    split_affix,
)
from adapters.formats.delimited.column_names import (
    COMMISSION_RATES,
    CONVERSION_NAMES,
    FEE_WORDS,
    FUND_NAMES,
    INFORMATIVE_FIGURES,
    INFORMATIVE_WORDS,
    NAMES,
    OTHER_DATES,
    ROW_NUMBERS,
    SIDE_OR_OTHER,
    SIDED_QUANTITIES,
    TOTAL_NAMES,
    UPLOAD_NAMES,
    expand_words,
    find_meaning,
    is_identifier_name,
    is_named,
    normalize_name,
)
from adapters.formats.delimited.hints import find_hints, is_ordinary_status
from adapters.formats.delimited.recogniser import NAMED, SUGGESTIVE
from adapters.formats.delimited.table import TableColumn
from adapters.layout import SampleColumn
from adapters.mapping.standards.order_formats import is_order_format_column
from canonical.message import Role
from node.pipeline.tables.base.master_data import MasterDataLookup
from node.pipeline.tables.columns.action_codes import is_action_word, read_action_word
from node.pipeline.tables.columns.amounts import infer_amount_columns, is_net_amount, prove_amount_columns
from node.pipeline.tables.columns.column_doubts import find_column_doubts, list_qualifiers
from node.pipeline.tables.columns.column_guess import (
    ACTION,
    COUNTERPARTY,
    CURRENCY,
    FITS,
    SECURITY,
    guess_columns,
    has_word,
    is_security_code,
    recognise_trade_columns,
    states_side,
)
from node.pipeline.tables.columns.heading_words import may_identify_trade, names_client, recognise_by_words
from node.pipeline.tables.columns.meanings import (
    ACCOUNT,
    ALLOCATION_ID,
    BLOCK_QUANTITY,
    CHARGES,
    COMMISSION,
    EXCHANGE_RATE,
    GROSS,
    IGNORED,
    MEANINGS,
    NET,
    ORDER,
    ORDER_FORMAT,
    PRICE,
    QUANTITY,
    QUANTITY_OF,
    REFERENCE,
    REMARKS,
    SECURITY_NAME,
    SETTLEMENT_AMOUNT,
    SETTLEMENT_CURRENCY,
    SETTLEMENT_DATE,
    SIDE,
    SIDES,
    TRADE_DATE,
    UNOWNED_ORDER,
    VENUE,
    is_numeric,
    is_quantity,
)
from node.pipeline.tables.columns.sheets import SHEET_COLUMN

_CUMULATIVE: Final = re.compile(r"\bcum|累計", re.IGNORECASE)
_MULTIPLIER: Final = re.compile(r"multiplier|factor|fx|contract.?size", re.IGNORECASE)
_SHORT_NUMBER: Final = re.compile(r"[1-9]\d{0,2}")
_YES_OR_NO: Final = re.compile(r"(?i:y|n|yes|no)")  # under "FX", it says whether to convert
_DATE: Final = re.compile(r"\d+[./-]\d+[./-]\d+")
_COUNTER_SLACK: Final = 50  # how far a file's row numbers may exceed its row count


def propose_meanings(columns: Sequence[TableColumn], known: MasterDataLookup) -> dict[int, str]:
    """Return a meaning for each column, by its index; an empty one where the person has to choose."""
    named, found, worded = _guess(columns, known)
    doubts = find_column_doubts(named, found, known.fund).keys() - _list_qualified_sides(named, found)
    figures = [column for column in columns if is_numeric(found.get(str(column.index), ""))]
    copies = {str(column.index) for column in columns if is_copy(column, figures)}
    proposed = dict[str, str]()
    for column in named:
        is_certain = column.place not in doubts and _is_certain(column, named, found, copies)
        proposed[column.place] = found.get(column.place, IGNORED) if is_certain else ""
    proposed |= worded
    _apply_sums(named, proposed, doubts)
    _withdraw_false_keys(named, proposed)
    proposed |= {column.place: IGNORED for column in named if _only_counts_funds(column, named, proposed)}
    for column in named:
        # An order's number may be either firm's, unless its heading says that it is the client's.
        if proposed[column.place] == ORDER and not names_client(column.name):
            proposed[column.place] = UNOWNED_ORDER
    return {int(place): meaning for place, meaning in proposed.items()}


def _apply_sums(columns: Sequence[SampleColumn], proposed: dict[str, str], doubts: set[str]) -> None:
    """Propose the open amounts that the rows' sums prove, and correct a gross amount that is the net."""
    free = [column for column in columns if not proposed[column.place] and column.place not in doubts]
    proposed.update(prove_amount_columns(free, _list_figures(columns, proposed)))
    figures = _list_figures(columns, proposed)
    for meaning, column in figures:
        if meaning == GROSS and is_net_amount(column, figures):
            proposed[column.place] = NET


def _list_figures(
    columns: Sequence[SampleColumn], proposed: dict[str, str]
) -> list[tuple[str, SampleColumn]]:
    return [(proposed[column.place], column) for column in columns if is_numeric(proposed[column.place])]


def _withdraw_false_keys(columns: Sequence[SampleColumn], proposed: dict[str, str]) -> None:
    """Leave open a key that seems to number securities, and the unread columns that may be the true key."""
    false_keys = [column for column in columns if _only_follows_security(column, columns, proposed)]
    if not false_keys:
        return
    rivals = [
        column for column in columns if proposed[column.place] == IGNORED and may_identify_trade(column)
    ]
    for column in (*false_keys, *rivals):
        proposed[column.place] = ""


def _only_counts_funds(key: SampleColumn, every: Sequence[SampleColumn], found: dict[str, str]) -> bool:
    """Tell whether the only supposed key is a line number that begins anew in each trade of a day."""
    values = {found[one.place]: one.values for one in every}
    if found[key.place] != ALLOCATION_ID or REFERENCE in values or not _is_row_counter(key):
        return False
    if any(read_action_word(text) in ("amend", "cancel") for text in set(values.get(ACTION, ()))):
        return False  # the rows may be versions of one trade
    day = [values[one] for one in (TRADE_DATE, COUNTERPARTY) if one in values]
    terms = [values[one] for one in (SECURITY, SIDE) if one in values]
    return len({*zip(key.values, *day, *terms, strict=True)}) > len({*zip(key.values, *day, strict=True)})


def _only_follows_security(key: SampleColumn, every: Sequence[SampleColumn], found: dict[str, str]) -> bool:
    """Tell whether a supposed trade number is only a code of the security.

    All rows of 7203 have the number 11, and those of 6758 have 12, although the rows of 7203 differ in price.
    """
    values = {found[one.place]: one.values for one in every}
    if found[key.place] not in (REFERENCE, ALLOCATION_ID) or SECURITY not in values:
        return False
    pairs = set(zip(key.values, values[SECURITY], strict=True))
    if not len(pairs) == len(set(key.values)) == len(set(values[SECURITY])) > 1:
        return False
    if any(read_action_word(text) in ("amend", "cancel") for one in every for text in set(one.values)):
        return False  # the rows may be versions of one trade

    def count(*meanings: str) -> int:
        return len(set(zip(key.values, *(values[one] for one in meanings if one in values), strict=True)))

    is_complete = all(all(values.get(one, "x")) for one in (SECURITY, SIDE, PRICE, TRADE_DATE))
    has_other_terms = count(ACTION, SIDE, PRICE, TRADE_DATE) > count(ACTION)
    return is_complete and (has_other_terms or count(ACTION, ACCOUNT, ALLOCATION_ID) < len(key.values))


def guess_meanings(columns: Sequence[TableColumn], known: MasterDataLookup) -> dict[int, str]:
    """Return the likeliest meanings, including those that are too doubtful to be proposed."""
    return {int(place): meaning for place, meaning in _guess(columns, known)[1].items()}


def _guess(
    columns: Sequence[TableColumn], known: MasterDataLookup
) -> tuple[list[SampleColumn], dict[str, str], dict[str, str]]:
    """Return the columns, their likeliest meanings by place, and those that a heading's words prove."""
    named = _drop_prefix(
        [
            SampleColumn(str(column.index), _best_name(column), _with_points(column.values))
            for column in columns
        ]
    )
    fund_names = [
        column.place for column in named if column.name == SHEET_COLUMN or is_named(column.name, FUND_NAMES)
    ]
    found = dict(_by_own_names(named, known)) | _find_conversion(named)
    found |= dict.fromkeys(fund_names, IGNORED)
    found |= _find_order_format(named)

    # Each step takes what the one before has left: known headings, a heading's single words, then values.
    found |= _recognise(_list_unassigned(named, found), set(found.values()), known)
    by_words = recognise_by_words(_list_unassigned(named, found), found)
    worded = {column.place: meaning for column, meaning in by_words if _fits(column, meaning)}
    found |= worded
    unknown = [column for column in named if not is_named(column.name, *NAMES.values())]
    found |= dict(_by_values(unknown, named, found, known))

    # The name of a fund or of a sheet identifies the fund only if no other column does.
    has_funds = any(meaning == ACCOUNT or meaning.startswith(QUANTITY_OF) for meaning in found.values())
    if fund_names and not has_funds:
        found[fund_names[0]] = ACCOUNT
    _settle_quantities(found)
    return named, found, worded


def _list_unassigned(columns: Sequence[SampleColumn], found: dict[str, str]) -> list[SampleColumn]:
    return [column for column in columns if column.place not in found]


def _find_order_format(columns: Sequence[SampleColumn]) -> dict[str, str]:
    """Recognise one column of order formats. A heading that suffices without its values goes first."""
    fitting = [column for column in columns if is_order_format_column(column.name, column.values)]
    if not fitting:
        return {}
    best = next((column for column in fitting if is_order_format_column(column.name, ())), fitting[0])
    return {best.place: ORDER_FORMAT}


def _drop_prefix(columns: list[SampleColumn]) -> list[SampleColumn]:
    """Remove a system's name with which all headings begin, as in OMS_SIDE."""
    parts = [one.name.partition("_") for one in columns]
    if len({prefix for prefix, _, _ in parts}) > 1 or not all(rest for _, _, rest in parts):
        return columns
    return [replace(one, name=rest) for one, (_, _, rest) in zip(columns, parts, strict=True)]


def _list_qualified_sides(columns: Sequence[SampleColumn], found: dict[str, str]) -> set[str]:
    """Find a column such as "Broker Side", for which the layout asks whose side it states."""
    sides = (one for one in columns if found.get(one.place) == SIDE and has_word(one.name, NAMES[SIDE]))
    return {one.place for one in sides if list_qualifiers(one.name, SIDE)}


def _best_name(column: TableColumn) -> str:
    """Choose among the cells of a header with several rows: joined, else the lowest that is known."""
    names = ("".join(column.names), *reversed(column.names))
    if len(column.names) <= 1:
        return names[0]
    known = (
        name
        for name in names
        if _own_meaning(name) or any(g.is_sure for g in guess_columns([SampleColumn("", name, ())]))
    )
    return next(known, column.names[-1])


def _with_points(values: Sequence[str]) -> tuple[str, ...]:
    """Rewrite numbers that only a decimal comma or a currency mark makes sense of, for the guessing."""
    numbers = (read_number_text(value, POINT) or read_number_text(value, COMMA) for value in values)
    return tuple(
        str(number.value) if number and not value.isdecimal() else value
        for value, number in zip(values, numbers, strict=True)
    )


def _own_meaning(name: str) -> str:
    if find_meaning(name) in SIDED_QUANTITIES:
        return QUANTITY
    return next((meaning for meaning, names in UPLOAD_NAMES.items() if is_named(name, names)), "")


def _by_own_names(columns: Sequence[SampleColumn], known: MasterDataLookup) -> Iterator[tuple[str, str]]:
    """Recognise columns that only uploads have: one for each fund, and those that are cross-checked."""
    funds = {one.place: code for one in columns if (code := _fund_named(one, known))}
    yield from ((place, QUANTITY_OF + code) for place, code in funds.items())
    for column in columns:
        meaning = _own_meaning(column.name)
        if funds and normalize_name(column.name) in TOTAL_NAMES:
            meaning = BLOCK_QUANTITY
        if meaning and _fits(column, meaning) and column.place not in funds:
            yield column.place, meaning


def _find_conversion(columns: Sequence[SampleColumn]) -> dict[str, str]:
    """Recognise the columns of a second currency. Alone, a settlement amount is the net amount."""
    found = {
        meaning: one
        for one in columns
        for meaning, names in CONVERSION_NAMES.items()
        if is_named(one.name, names) and not _mostly(one, _YES_OR_NO.fullmatch)
    }
    others = [replace(one, values=()) for one in columns if one not in found.values()]
    named = {guess.to for guess in guess_columns(others) if guess.is_sure}
    if NET not in named and not found.keys() >= {SETTLEMENT_CURRENCY, EXCHANGE_RATE}:
        found.pop(SETTLEMENT_AMOUNT, None)
    if SETTLEMENT_AMOUNT not in found:
        found.pop(EXCHANGE_RATE, None)
    return {one.place: meaning for meaning, one in found.items()}


def _fund_named(column: SampleColumn, known: MasterDataLookup) -> str:
    if known.own.role is not Role.INVESTOR:
        return ""
    if not _mostly(column, looks_numeric):  # empty or garbled today, and still that fund's column
        return known.own_fund(column.name)
    return next(filter(None, map(known.own_fund, (column.name, *re.split(r"[\s()（）]", column.name)))), "")


def _meaning(guess: str, known: MasterDataLookup) -> str:
    """Translate a meaning of column_guess. The firm's own role is no counterparty."""
    meaning = (
        SECURITY if guess.startswith(SECURITY) else COUNTERPARTY if guess == known.other.value else guess
    )
    return meaning if meaning in MEANINGS else IGNORED


def _recognise(columns: Sequence[SampleColumn], taken: set[str], known: MasterDataLookup) -> dict[str, str]:
    """Recognise columns by their names and values, which may be known funds, counterparties or securities."""
    tests = {ACCOUNT: known.fund, COUNTERPARTY: known.party, SECURITY: known.is_security}
    evidence = {to: partial(_score_known, to, test) for to, test in tests.items()}
    guesses = recognise_trade_columns(columns, _fits, evidence).values()
    found: dict[str, str] = {}
    for guess in sorted(guesses, key=lambda one: not one.is_sure):
        meaning, column = _meaning(guess.to, known), guess.column
        is_free = meaning not in (*taken, *found.values())
        if guess.is_sure and (is_free or meaning in (SECURITY, IGNORED)):
            found[column.place] = meaning
        elif is_free and meaning == SIDE:
            found[column.place] = ""
        elif is_free and guess.to in evidence and evidence[guess.to](column):
            found[column.place] = meaning
    codes = [one for one in columns if found.get(one.place, find_meaning(one.name)) == SECURITY]
    names = [
        one for one in codes if find_meaning(one.name) == SECURITY and not _mostly(one, is_security_code)
    ]
    return found | {one.place: SECURITY_NAME for one in names if len(names) < len(codes)}


def _score_known(meaning: str, test: Callable[[str], object], column: SampleColumn) -> float:
    """Score values that the master data has. Codes can be equal by chance, so a known heading goes first."""
    named = find_meaning(column.name)
    if (named != meaning and _has_short_numbers(column)) or not _mostly(column, test):
        return 0
    return SUGGESTIVE if named else NAMED - SUGGESTIVE


def _has_short_numbers(column: SampleColumn) -> bool:
    """Tell whether a column's values may equal codes by chance: 1 is a rate, a side or the fund 0001."""
    return _mostly(column, _SHORT_NUMBER.fullmatch)


def _by_values(
    free: Sequence[SampleColumn],
    every: Sequence[SampleColumn],
    found: dict[str, str],
    known: MasterDataLookup,
) -> Iterator[tuple[str, str]]:
    """Guess the remaining columns by similar names, by their values, and by how the amounts add up."""
    free = [one for one in free if one.place not in found]
    taken = {found[one.place]: one for one in every if one.place in found}
    for guess in guess_columns([*(one for one in taken.values() if one.name), *free]):
        meaning = _meaning(guess.to, known)
        is_open = guess.column in free and meaning not in (*taken, SIDE, ACTION, REFERENCE, IGNORED)
        rivals = [one for one in free if meaning == PRICE and _is_like_price(one)]
        if is_open and len(rivals) <= 1 and _fits(guess.column, meaning):
            taken[meaning] = guess.column
            yield guess.column.place, meaning
    summed = infer_amount_columns([one for one in free if one not in taken.values()], taken)
    yield from ((column.place, meaning) for meaning, column in summed.items())


def _is_like_price(column: SampleColumn) -> bool:
    return any(guess.to == PRICE for guess in guess_columns([column]))


def _fits(column: SampleColumn, meaning: str) -> bool:
    """Tell whether the values allow a meaning. Odd cells are marked later, so most of them are enough."""
    if meaning == REFERENCE:
        return not _is_row_counter(column)
    if meaning in CHARGES and find_hints(column.name).is_percent:
        return False
    if is_quantity(meaning) and _CUMULATIVE.search(column.name):
        return False
    if meaning in (TRADE_DATE, SETTLEMENT_DATE):
        return not _mostly(column, str.isalpha)
    if meaning == CURRENCY:
        return not _mostly(column, re.compile(r"\d{4}|\d[./-]").search)
    if meaning == VENUE:
        return _mostly(column, FITS[VENUE])
    if meaning == SECURITY_NAME:
        return not _mostly(column, lambda text: looks_numeric(text) or (text[1:] and text.upper() in SIDES))
    return not is_numeric(meaning) or len(column.values) == 1 or _has_figures(column)


def _has_figures(column: SampleColumn) -> bool:
    """Tell whether a column has figures. Under a figure's heading, a declaration may strip text from them."""
    is_headed = is_numeric(find_meaning(column.name)) or has_word(column.name, f"commission comm {FEE_WORDS}")
    return _mostly(column, lambda text: _is_figure(text) or (is_headed and split_affix(text)))


def _is_row_counter(column: SampleColumn) -> bool:
    """Tell whether a column counts 1, 2, 3. The next file has the same numbers for other trades."""
    limit = len(column.values) + _COUNTER_SLACK
    numbers = [read_number_text(value, POINT) for value in column.values if value]
    return all(number is not None and number.value <= limit for number in numbers)


def _mostly(column: SampleColumn, test: Callable[[str], object]) -> bool:
    values = set(filter(None, column.values))
    return 2 * sum(bool(test(value)) for value in values) >= len(values) > 0


def _settle_quantities(found: dict[str, str]) -> None:
    """Decide whether a lone quantity column is about funds or about the block."""
    meanings = set(found.values())
    if any(meaning.startswith(QUANTITY_OF) for meaning in meanings):
        old, new = QUANTITY, IGNORED if BLOCK_QUANTITY in meanings else BLOCK_QUANTITY
    elif ACCOUNT in meanings and QUANTITY not in meanings:
        old, new = BLOCK_QUANTITY, QUANTITY
    else:
        return
    found.update({place: new for place, meaning in found.items() if meaning == old})


def _is_certain(
    column: SampleColumn, every: Sequence[SampleColumn], found: dict[str, str], copies: set[str]
) -> bool:
    """Tell whether a meaning may be preselected. Figures, dates and currencies need a wholly known name."""
    meaning = found.get(column.place)
    # The table has no column of sides so far, and this may be it.
    if meaning in (None, ACTION) and SIDE not in found.values() and _may_be_side(column):
        return False
    if meaning is None:
        return _may_stay_unread(column, every, found, copies)
    if meaning == QUANTITY and _may_be_block_quantity(column, every, found):
        return False
    # A fund's code is name enough for its quantities, and so is "Total" for the block's.
    if meaning.startswith(QUANTITY_OF) or (meaning == BLOCK_QUANTITY and is_named(column.name, *TOTAL_NAMES)):
        return True
    if find_meaning(column.name):
        return True
    # A table without a header has a net amount only if its figures add up.
    if NET in found.values() and not any(other.name for other in every):
        return True
    if meaning == REMARKS:  # a figure would be lost in them
        return not _may_matter(column)
    return not is_numeric(meaning) and meaning not in (CURRENCY, TRADE_DATE, SETTLEMENT_DATE)


def _may_stay_unread(
    column: SampleColumn, every: Sequence[SampleColumn], found: dict[str, str], copies: set[str]
) -> bool:
    """Tell whether a column without a meaning may be skipped without a question."""
    # The column may have the trades' numbers, which the table otherwise lacks.
    if REFERENCE not in found.values() and may_identify_trade(column) and not _is_row_counter(column):
        return False
    # A second column of currencies is harmless only if it repeats a recognised one.
    if CURRENCY in found.values() and _mostly(column, FITS[CURRENCY]):
        return any(other.values == column.values for other in every if other.place in found)
    # A commission rate adds nothing to the commission that was calculated from it.
    if COMMISSION in found.values() and is_named(column.name, COMMISSION_RATES):
        return True
    return column.place in copies or not _may_matter(column)


def _may_be_block_quantity(
    column: SampleColumn, every: Sequence[SampleColumn], found: dict[str, str]
) -> bool:
    """Tell whether a supposed quantity of a fund may be the block's, repeated in each fund's row."""
    funds = (other.values for other in every if found.get(other.place) == ACCOUNT)
    repeats_across_funds = len(set(zip(column.values, *funds, strict=True))) > len(set(column.values))
    if not repeats_across_funds or BLOCK_QUANTITY in found.values():
        return False
    if find_meaning(column.name) == BLOCK_QUANTITY:
        return True
    # An unknown column of numbers may hold the funds' true shares.
    return any(
        _may_matter(other) and _mostly(other, looks_numeric) for other in _list_unassigned(every, found)
    )


def _may_be_side(column: SampleColumn) -> bool:
    """Tell whether a column such as Action has codes of its own, which may mean buy and sell."""
    is_known = all(is_action_word(one) or is_ordinary_status(one) for one in column.values if one)
    return (is_named(column.name, SIDE_OR_OTHER) and not is_known) or _mostly(column, states_side)


def has_no_effect(name: str, values: Sequence[str]) -> bool:
    """Tell whether a column of unknown meaning has only zeros or, as a multiplier or rate, only ones."""
    numbers = (read_number_text(one, POINT) or read_number_text(one, COMMA) for one in set(values) if one)
    neutral = 1 if _MULTIPLIER.search(name) else 0
    return find_meaning(name) in ("", SECURITY) and all(
        one is not None and one.value == neutral for one in numbers
    )


def is_copy(column: TableColumn, others: Sequence[TableColumn]) -> bool:
    """Tell whether a price or quantity repeats another in every row. It is skipped only while it does."""
    words = {"price", "quantity"}.intersection(expand_words(column.name))
    alike = (one for one in others if one is not column and find_meaning(one.name).endswith(tuple(words)))
    return any(one.values == column.values for one in alike)


def _may_matter(column: SampleColumn) -> bool:
    """Tell whether a column without a meaning could hold a figure, a date or a currency of the trade."""
    if is_named(column.name, INFORMATIVE_FIGURES, OTHER_DATES, CONVERSION_NAMES[EXCHANGE_RATE]):
        return False
    if has_word(column.name, INFORMATIVE_WORDS) and not has_word(column.name, f"tax 税 {FEE_WORDS}"):
        return False
    if has_no_effect(column.name, column.values) or is_identifier_name(column.name):
        return False
    if (
        column.name in ("", "#")
        or is_named(column.name, ROW_NUMBERS)
        or find_meaning(column.name) == REFERENCE
    ):
        counts = all(one.isdecimal() for one in column.values if one) and _is_row_counter(column)
        if counts and (column.name or column.place == "0"):
            return False
    return _has_figures(column) or any(
        _mostly(column, test) for test in (is_date, _DATE.fullmatch, FITS[CURRENCY])
    )


def _is_figure(text: str) -> bool:
    return looks_numeric(text) or read_thirty_seconds(text) is not None
