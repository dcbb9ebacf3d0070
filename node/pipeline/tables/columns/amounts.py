"""Identify unlabelled numeric columns and their notation by how they add up to the net amount."""

from collections.abc import Iterator, Mapping, Sequence
from decimal import Decimal
from itertools import permutations
from typing import Final

from adapters.formats.delimited.cell_values import read_number
from adapters.formats.delimited.column_names import (
    AMOUNT_WORDS,
    FEE_KINDS,
    FEE_WORDS,
    find_meaning,
    has_only_words,
    simplify_name,
)
from adapters.formats.delimited.grid import GridRow
from adapters.layout import SampleColumn
from node.pipeline.tables.columns.column_guess import has_word, is_number, parse_numbers
from node.pipeline.tables.columns.meanings import (
    ACCRUED,
    CHARGES,
    COMMISSION,
    GROSS,
    NET,
    OTHER_TAX,
    PRICE,
    QUANTITY,
    TAX,
)

_ORDER: Final = (QUANTITY, PRICE, COMMISSION, OTHER_TAX, NET)
_OTHER_FEE: Final = "fund/fees[kind=other]"
_VAGUE: Final = {COMMISSION: "costs", ACCRUED: "interest", _OTHER_FEE: f"{FEE_WORDS} {FEE_KINDS}"}
_CENT: Final = Decimal("0.01")
_COLUMNS_MAX: Final = 8  # all combinations are tried
_TAX_MAX: Final = Decimal("0.2")  # as a fraction of the commission


def infer_amount_columns(
    free: Sequence[SampleColumn], found: Mapping[str, SampleColumn]
) -> dict[str, SampleColumn]:
    """Find the quantity, price, commission, tax and net among unassigned columns; empty if uncertain."""
    known = {to: column for to, column in found.items() if to in _ORDER}
    known |= {OTHER_TAX: found[TAX]} if TAX in found else {}
    open_ones = [to for to in _ORDER if to not in known]
    figures = [one for one in free if any(one.values) and all(is_number(v) for v in one.values if v)]
    if NET in known or COMMISSION in known or not len(open_ones) <= len(figures) <= _COLUMNS_MAX:
        return {}
    for chosen in permutations(figures, len(open_ones)):
        every = {**known, **dict(zip(open_ones, chosen, strict=True))}
        rows = list(zip(*(parse_numbers(every[to]) for to in _ORDER), strict=True))
        if all(_adds_up(*row) for row in rows) and _tells_price(rows):
            return {to: every[to] for to in open_ones}
    return {}


def prove_amount_columns(
    free: Sequence[SampleColumn], read: Sequence[tuple[str, SampleColumn]]
) -> dict[str, str]:
    """Return the meanings, by place, that the sums of all rows give columns such as "Amount" and "Fees"."""
    found = dict(read)
    filled = [column for column in free if any(parse_numbers(column))]
    totals = [column for column in filled if _has_only(column, f"{AMOUNT_WORDS} local")]
    parts = list(_iter_supposed_parts([column for column in filled if column not in totals], found))
    proved_totals = _prove_totals(totals, read, parts)
    found |= proved_totals
    proved = {column.place: meaning for meaning, column in proved_totals.items()}
    # Only a net amount that adds up with all the supposed parts proves them.
    if NET not in found or not _is_balanced([*read, *parts, (NET, found[NET])], NET):
        return proved
    has_commission = COMMISSION in found or COMMISSION in dict(parts)
    for meaning, column in parts:
        may_be_commission = meaning == _OTHER_FEE and not has_commission
        if not may_be_commission:
            proved[column.place] = meaning
    return proved


def _iter_supposed_parts(
    free: Sequence[SampleColumn], found: Mapping[str, SampleColumn]
) -> Iterator[tuple[str, SampleColumn]]:
    """Yield the columns whose vague headings suggest a charge or interest, each with that meaning."""
    for meaning, words in _VAGUE.items():
        # A table has one commission and one accrued interest, but any number of fees.
        if meaning == _OTHER_FEE or meaning not in found:
            yield from ((meaning, column) for column in free if _has_only(column, words))


def _prove_totals(
    totals: Sequence[SampleColumn],
    read: Sequence[tuple[str, SampleColumn]],
    parts: Sequence[tuple[str, SampleColumn]],
) -> dict[str, SampleColumn]:
    """Find the gross and the net amount among columns such as "Amount", unless they are read already."""
    proved = dict[str, SampleColumn]()
    figures = [*read, *parts]
    has_charges = any(meaning in CHARGES for meaning, _ in figures)
    for column in totals:
        fitting = {
            meaning for meaning in (GROSS, NET) if _is_balanced([*figures, (meaning, column)], meaning)
        }
        if not fitting and _is_balanced([*read, (NET, column)], NET):
            fitting = {NET}  # the unread fees are part of the commission
        if GROSS in fitting and GROSS in proved:
            continue  # it may be the gross amount again, in the account's currency
        fitting -= {*dict(read), *proved}
        if len(fitting) == 1:
            proved[fitting.pop()] = column
        elif fitting and not has_charges:
            # Both fit. With a column of charges that would prove neither: a later file may fill it.
            proved[GROSS] = column
    return proved


def _has_only(column: SampleColumn, known: str) -> bool:
    words, letters = simplify_name(column.name)
    return bool(letters) and has_only_words(words, known)


def is_vague_tax(heading: str) -> bool:
    """Tell whether a heading names a tax, but not which one."""
    return find_meaning(heading) == OTHER_TAX


def is_net_amount(column: SampleColumn, read: Sequence[tuple[str, SampleColumn]]) -> bool:
    """Tell whether the sums prove that a heading such as "Trade Amount" means net, and not gross."""
    others = [(to, one) for to, one in read if one is not column]
    if NET in dict(others) or has_word(column.name, "gross brutto brut principal"):
        return False
    return _is_balanced([*others, (NET, column)], NET) and not _is_balanced(read, GROSS)


def _is_balanced(read: Sequence[tuple[str, SampleColumn]], meaning: str) -> bool:
    """Tell whether quantity x price gives the gross amount or, with interest and charges, the net."""
    found = dict(read)
    result = GROSS if meaning == GROSS else NET
    if not found.keys() >= {QUANTITY, PRICE, result}:
        return False
    for cells in zip(*(parse_numbers(one) for _, one in read), strict=True):
        pairs = [(to, abs(cell)) for (to, _), cell in zip(read, cells, strict=True)]
        row = dict(pairs)
        if not row[QUANTITY] and not row[PRICE]:  # a dividend, or other cash
            continue
        if all(_compute_gap(pairs, result, unit) >= _CENT for unit in (1, 100)):
            return False
    return True


def is_row_balanced(
    row: GridRow, meanings: Mapping[int, str], mark: str, unit: int = 1, *, is_rounded: bool = False
) -> bool:
    """Tell whether a row adds up with a decimal mark: exactly, or to the cent if `unit` divides its price.

    is_rounded: to the cent in any case.
    """
    numbers = ((to, read_number(row.cells[index], mark)) for index, to in meanings.items())
    pairs = [(to, abs(one.value)) for to, one in numbers if one and one.value]
    results = (to for to in (GROSS, NET) if dict(pairs).keys() >= {QUANTITY, PRICE, to})
    gaps = (_compute_gap(pairs, to, unit) for to in results)
    return any(gap < _CENT if unit > 1 or is_rounded else not gap for gap in gaps)


def charges_explain_net(row: GridRow, meanings: Mapping[int, str], mark: str, side: str) -> bool:
    """Tell whether a row's charges lead exactly from its gross to its net amount.

    side: the fund's. Empty if it is not known yet; the row's own check then finds a wrong sign.
    """
    numbers = ((to, read_number(row.cells[index], mark)) for index, to in meanings.items())
    pairs = [(to, abs(one.value)) for to, one in numbers if one]
    amounts, charges = dict(pairs), sum(value for to, value in pairs if to in CHARGES)
    if not amounts.keys() >= {GROSS, NET}:
        return False
    added = amounts[NET] - amounts[GROSS] - amounts.get(ACCRUED, 0)
    # A buyer pays the charges on top, and a seller receives that much less.
    return charges == {"buy": added, "sell": -added}.get(side, abs(added))


def _compute_gap(pairs: Sequence[tuple[str, Decimal]], result: str, unit: int) -> Decimal:
    """Return the part of a gross or net amount that the other figures do not explain, on either side."""
    row, charges = dict(pairs), sum(cell for to, cell in pairs if to in CHARGES and result == NET)
    paid = row[result] - (row.get(ACCRUED, 0) if result == NET else 0)
    return abs(abs(paid - row[QUANTITY] * row[PRICE] / unit) - charges)


def _adds_up(quantity: Decimal, price: Decimal, commission: Decimal, tax: Decimal, net: Decimal) -> bool:
    gross = quantity * price
    is_charge = 0 < tax <= commission * _TAX_MAX and commission < gross
    return is_charge and abs(abs(net - gross) - commission - tax) < 1


def _tells_price(rows: Sequence[tuple[Decimal, ...]]) -> bool:
    """Return whether the price is distinguishable from the quantity: it has decimals, or varies less."""
    quantities, prices = ([row[place] for row in rows] for place in (0, 1))
    is_whole = all(one == one.to_integral_value() for one in quantities)
    has_decimals = any(one != one.to_integral_value() for one in prices)
    return is_whole and (has_decimals or len(set(prices)) < len(set(quantities)))
