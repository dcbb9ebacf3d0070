"""Answer the questions that a sample's own values settle, whatever its headings are.

The answers are saved in the contract like a person's, who can overrule each. Any doubt leaves the question
open: a second column that fits, or a heading that names another security, fund or firm.
"""

import re
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from itertools import combinations
from typing import Final

from adapters.formats.delimited.cell_values import POINT, is_blank, is_date, looks_numeric
from adapters.formats.delimited.column_names import expand_words, is_identifier_name
from adapters.formats.delimited.hints import find_status_word
from adapters.formats.delimited.table import TableColumn
from adapters.mapping.converters.security_codes import detect_scheme
from node.consortium.securities.descriptions import read_product
from node.pipeline.tables.answered_file import COLUMN_PREFIX
from node.pipeline.tables.columns.action_codes import read_action_abbreviation, read_action_word
from node.pipeline.tables.columns.amounts import charges_explain_net, is_row_balanced
from node.pipeline.tables.columns.column_guess import ACTION, COUNTERPARTY, SECURITY, is_isin
from node.pipeline.tables.columns.meanings import (
    ACCOUNT,
    ALLOCATION_ID,
    COMMISSION,
    FIELDS,
    GROSS,
    IGNORED,
    NET,
    REFERENCE,
    SETTLEMENT_DATE,
    TRADE_DATE,
    name_field,
)
from node.pipeline.tables.columns.units import AS_WRITTEN
from node.pipeline.tables.columns.unread import SEND, is_cancel_heading, may_mark_change, names_other_event
from node.pipeline.tables.documents.coded_lists import CHARGE_WORDS
from node.pipeline.tables.documents.labels import names_change
from node.pipeline.tables.link_file import LinkFile
from node.pipeline.tables.open_questions import list_open_questions

_OTHER_FEE: Final = FIELDS["other_fee"]
_OF_ANOTHER: Final = {
    SECURITY: "underlying parent old previous original benchmark collateral hedge related new",
    ACCOUNT: "from contra counter counterparty old previous original parent master block related custody",
    COUNTERPARTY: "clearing clearer custodian custody prime settlement agent give giveup step research"
    " original previous issuer credit soft",
}
"""Words of headings whose registered codes are not the trade's own."""
_NO_FEE: Final = "tax taxes vat gst interest accrued rate rebate base percent pct bps"
_OF_A_TRADE_DAY: Final = "trade deal settlement value execution cancel cancelled void delivery payment actual"
_OF_A_RECORD: Final = (
    "created creation updated modified generated sent sending received exported printed tm dtasof"
)
_OF_A_FILE: Final = "version v schema page count records sequence seq"
_OF_A_STATE: Final = "status state stage stat flag action active valid event"
_OF_A_CODE: Final = "type source src scheme"
_NO_REAL_TRADE: Final = re.compile(
    r"(?i)test|draft|simul|dummy|sample|paper|hypo|order|quote|forward|short|loan"
)
_SUMMED_MAX: Final = 8  # columns: all their combinations are tried
_ROWS_SUMMED_FIRST: Final = 20
_WORD_LETTERS_MIN: Final = 4


def prove_answers(file: LinkFile, stated: Collection[str]) -> dict[str, str]:
    """Return the next answers that the values prove. stated: the headings that have been assigned."""
    sample = _Sample(file, stated)
    found = dict(sample.iter_codes()) or sample.prove_sum() or dict(sample.iter_idle())
    answers = {COLUMN_PREFIX + file.headings[at]: name_field(one) for at, one in found.items()}
    answers |= {f"amount_unit:{file.headings[at]}": AS_WRITTEN for at, one in found.items() if one == NET}
    return answers or dict(sample.iter_statuses())


def suggest_by_sum(file: LinkFile) -> dict[int, str]:
    """Return the open columns with which all rows add up to their net amounts, each with its meaning."""
    return _Sample(file, ()).find_sum()


class _Sample:
    """The rows of all samples, and their columns that have no meaning yet."""

    def __init__(self, file: LinkFile, stated: Collection[str]) -> None:
        self._file, self._layout, self._known = file, file.layout, file.layout.known
        self._rows, self._meanings = file.layout.table.trade_rows, file.layout.meanings
        columns = file.layout.table.columns
        self._free = [one for one in columns if file.headings[one.index] not in stated and _list_values(one)]
        self._open = [one for one in self._free if not self._meanings[one.index]]

    def iter_codes(self) -> Iterator[tuple[int, str]]:
        """Yield the columns of registered securities, funds and counterparties."""
        known, layout = self._known, self._layout
        # A registered code with a check digit is no trade's number, even under "UniqueID".
        weak = (REFERENCE, ALLOCATION_ID, *([] if SECURITY in layout.columns else [IGNORED]))
        keys = [one for one in self._free if self._meanings[one.index] in weak]
        codes = [one for one in (*self._open, *keys) if _all(one, self._is_checked_security)]
        read = [one for one in layout.table.columns if self._meanings[one.index] == SECURITY]
        named = [one for one in (*codes, *read) if _all(one, known.security)]
        if len({tuple(map(known.security, one.values)) for one in named}) == 1:
            yield from ((one.index, SECURITY) for one in codes if not self._has(one, _OF_ANOTHER[SECURITY]))
        for meaning, look_up in ((ACCOUNT, known.fund), (COUNTERPARTY, known.party)):
            fitting = [one for one in self._free if any(map(look_up, _list_values(one)))]
            own = [one for one in fitting if self._is_own(one, meaning, look_up)]
            # A firm's name beside its code is no rival, and is recognised only once that firm is added.
            rows = zip(*(map(look_up, one.values) for one in fitting), strict=True)
            agree = meaning == COUNTERPARTY and all(len(set(row) - {""}) <= 1 for row in rows)
            if meaning not in layout.columns and own and (len(fitting) == 1 or agree):
                yield own[0].index, meaning

    def prove_sum(self) -> dict[int, str]:
        """Return the net amount and the charges that add up, as far as their headings say what they are."""
        found = self.find_sum()
        has_commission = COMMISSION in (*found.values(), *self._layout.columns)
        proved = dict[int, str]()
        for column in (one for one in self._open if one.index in found):
            meaning = found[column.index]
            # Commission and fees are compared separately, and a tax or interest is no fee.
            is_charge = has_commission and self._has(column, " ".join(CHARGE_WORDS))
            if (is_charge or self._is_named(column, "net")) and not self._is_named(column, _NO_FEE):
                proved[column.index] = meaning
        return proved if len(proved) == len(found) else {}

    def find_sum(self) -> dict[int, str]:
        """Return the only choice of open figures with which each row adds up; else none."""
        figures = [one for one in self._open if _all(one, looks_numeric) and _has_amounts(one)]
        figures = [one for one in figures if not self._is_of_file(one) and not is_identifier_name(one.name)]
        if len(figures) > _SUMMED_MAX:
            return {}
        nets: Sequence[TableColumn | None] = [None] if NET in self._layout.columns else figures
        choices = (
            self._name_charges(charges) | ({net.index: NET} if net else {})
            for net in nets
            for count in range(len(figures) + 1)
            for charges in combinations([one for one in figures if one is not net], count)
        )
        fitting = [one for one in choices if self._adds_up(one, _ROWS_SUMMED_FIRST) and self._adds_up(one)]
        return fitting[0] if len(fitting) == 1 else {}

    def iter_idle(self) -> Iterator[tuple[int, str]]:
        """Yield the open columns that describe the file or the record, and nothing of the trade."""
        has_dates = self._layout.columns.keys() >= {TRADE_DATE}
        is_summed = NET in self._layout.columns and self._adds_up({})
        for column in self._open:
            values, is_of_file = _list_values(column), self._is_of_file(column)
            is_constant = len(values) == 1 and self._is_repeated(column)
            if _all(column, is_date) and not _all(column, lambda text: len(text) < len("20261120")):
                is_spare = SETTLEMENT_DATE in self._layout.columns and is_of_file
                is_stamp = is_spare or self._is_named(column, _OF_A_RECORD)
                is_idle = has_dates and is_stamp and not self._is_named(column, _OF_A_TRADE_DAY)
            elif _all(column, looks_numeric):
                # The net amounts prove that a constant is no charge and no factor.
                is_code = is_constant and (is_summed or self._is_named(column, _OF_A_CODE))
                is_count = is_of_file and self._is_named(column, _OF_A_FILE)
                is_idle = (is_code or is_count) and not self._has(
                    column, f"{' '.join(CHARGE_WORDS)} {_NO_FEE}"
                )
            else:  # the number of a file with several trades is not that of a trade
                is_idle = is_of_file and is_identifier_name(column.name) and self._is_repeated(column)
                is_idle = is_idle and not any(map(self._is_registered, values))
            if is_idle:
                yield column.index, IGNORED

    def iter_statuses(self) -> Iterator[tuple[str, str]]:
        """Yield the answers for constants that cannot be a status, and for abbreviated changes."""
        asked = list_open_questions(self._file)
        for column in self._layout.table.columns:
            heading, values = self._file.headings[column.index], _list_values(column)
            name = f"status:{heading}: {min(values, default='')}"
            if name in asked and len(set(column.values)) == 1 and self._is_repeated(column):
                is_of_state = is_cancel_heading(column.name) or self._is_named(column, _OF_A_STATE)
                if _is_description(min(values)) and not is_of_state and not names_change(column.name):
                    yield name, SEND
            is_action = self._meanings[column.index] == ACTION
            for code in (one for one in sorted(values) if read_action_abbreviation(one)):
                name = f"action_code:{code}" if is_action else f"status:{heading}: {code}"
                if name in asked and self._follows_new_row(column, code):
                    yield name, read_action_abbreviation(code)

    def _follows_new_row(self, column: TableColumn, code: str) -> bool:
        """Tell whether each row with a code has the number of a row that is marked as new."""
        at = (
            self._layout.column(REFERENCE)
            if REFERENCE in self._layout.columns
            else self._layout.column(ALLOCATION_ID)
        )
        pairs = [(row.cells[at].text, row.cells[column.index].text) for row in self._rows if at is not None]
        new = {number for number, text in pairs if number and read_action_word(text) == "new"}
        return bool(new) and all(number in new for number, text in pairs if text == code)

    def _is_own(self, column: TableColumn, meaning: str, look_up: Callable[[str], str]) -> bool:
        """Tell whether an open column has only registered codes. A short number may be one by chance."""
        is_telling = _all(column, lambda text: look_up(text) and not re.fullmatch(r"\d{1,3}", text))
        is_beside_funds = meaning == ACCOUNT and column.index in self._layout.table.of_block
        is_plain = not is_beside_funds and not self._has(column, _OF_ANOTHER[meaning])
        return column in self._open and all(column.values) and is_telling and is_plain

    def _is_checked_security(self, text: str) -> bool:
        has_check_digit = is_isin(text) or detect_scheme(text) in ("cusip", "sedol")
        return has_check_digit and self._known.directory.securities.is_listed(self._known.security(text))

    def _is_registered(self, text: str) -> bool:
        return bool(self._known.fund(text) or self._known.party(text) or self._known.is_security(text))

    def _is_of_file(self, column: TableColumn) -> bool:
        return bool(self._layout.table.paths) and self._file.headings[column.index].startswith("/")

    def _is_repeated(self, column: TableColumn) -> bool:
        """Tell whether different trades share a value of a column."""
        terms = [
            at for one in (REFERENCE, SECURITY, FIELDS["price"]) for at in self._layout.columns.get(one, ())
        ]
        pairs = {(row.cells[column.index].text, *(row.cells[at].text for at in terms)) for row in self._rows}
        return len(pairs) > len(set(column.values))

    def _has(self, column: TableColumn, words: str) -> bool:
        """Tell whether a heading, or any step of a path, has one of some words."""
        return not set(words.split()).isdisjoint(expand_words(self._file.headings[column.index]))

    def _is_named(self, column: TableColumn, words: str) -> bool:
        """Tell whether the step of a path that names its value has one of some words."""
        steps = [set(expand_words(one)) for one in self._file.headings[column.index].split("/")]
        own = steps[-1].union(*steps[-2:]) if steps[-1] <= {"amount", "value"} else steps[-1]
        return not own.isdisjoint(words.split())

    def _name_charges(self, charges: Sequence[TableColumn]) -> dict[int, str]:
        named = [one for one in charges if self._is_named(one, "commission brokerage")]
        commission = named[0] if len(named) == 1 and COMMISSION not in self._layout.columns else None
        return {one.index: COMMISSION if one is commission else _OTHER_FEE for one in charges}

    def _adds_up(self, more: Mapping[int, str], count: int | None = None) -> bool:
        meanings = {at: one for at, one in {**self._meanings, **more}.items() if one not in ("", IGNORED)}
        summed = {at: one for at, one in meanings.items() if one != GROSS}
        net = next(at for at, one in meanings.items() if one == NET)
        rows = [row for row in self._rows if row.cells[net].text][:count]
        return bool(rows) and all(
            charges_explain_net(row, meanings, POINT, "")
            or is_row_balanced(row, summed, POINT, is_rounded=True)
            for row in rows
        )


def _is_description(text: str) -> bool:
    """Tell whether a cell is a word such as "unit", which says nothing about the state or kind of a trade."""
    is_word = text.isascii() and text.replace("_", "").isalpha() and len(text) >= _WORD_LETTERS_MIN
    says_more = (
        find_status_word(text) or may_mark_change(text) or names_other_event(text) or read_product(text)
    )
    return is_word and not says_more and not _NO_REAL_TRADE.search(text)


def _list_values(column: TableColumn) -> set[str]:
    return {one for one in column.values if not is_blank(one)}


def _has_amounts(column: TableColumn) -> bool:
    return any(one.strip("-0.,") for one in _list_values(column))


def _all(column: TableColumn, test: Callable[[str], object]) -> bool:
    return all(map(test, _list_values(column)))
