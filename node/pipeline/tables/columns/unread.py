"""Watches the text that is not read as a trade's terms: remarks, columns that are not sent, cell comments.

Such text can still say that a row was rejected, or that its figures are in another unit. The person dismissed
a column for the values that it had then, so each new value that may matter is asked about once.
"""

import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import replace
from functools import lru_cache
from io import BytesIO
from typing import Any, Final
from zipfile import BadZipFile, ZipFile

from adapters.formats.delimited.cell_values import is_blank, looks_numeric
from adapters.formats.delimited.column_names import PEOPLE, expand_words, is_named, split_words
from adapters.formats.delimited.grid import GridRow
from adapters.formats.delimited.hints import (
    FigureHints,
    find_cancel_word,
    find_hints,
    find_status_word,
    is_ordinary_status,
)
from adapters.mapping.converters.human_input import normalize_code, parse_market_code
from adapters.mapping.converters.market_names import find_mic
from adapters.mapping.standards.order_formats import parse_order_format
from adapters.status_words import OWN_STATUS
from adapters.xml_file import parse_xml
from canonical.problems import Problem, shortened
from node.consortium.securities.descriptions import read_product
from node.pipeline.tables.base.findings import Finding
from node.pipeline.tables.base.questions import Option, Question, Scope, options_of
from node.pipeline.tables.columns.action_codes import read_action_word, read_short_side
from node.pipeline.tables.columns.column_doubts import is_contract_name, is_known_product
from node.pipeline.tables.columns.column_guess import (
    ACTION,
    COUNTERPARTY,
    CURRENCY,
    PRODUCT,
    SECURITY,
    has_word,
    is_cancelled,
    states_side,
)
from node.pipeline.tables.columns.declarations import name_column
from node.pipeline.tables.columns.layout import Layout
from node.pipeline.tables.columns.meanings import (
    ACCOUNT,
    ALLOCATION_ID,
    COMMISSION,
    IGNORED,
    NET,
    ORDER_FORMAT,
    PRICE,
    QUANTITY,
    REFERENCE,
    REMARKS,
    SECURITY_NAME,
    SETTLEMENT_CURRENCY,
    SIDE,
    SIDES,
    VENUE,
)

SEND, SKIP, NEW, AMEND, CANCEL = "send", "skip", "new", "amend", "cancel"
ANY_VALUE: Final = "(any)"
LEAVE_OUT: Final = Option("leave_out", "answer_status_skip")
"""The answer for a side or action code whose rows are no trades."""
CANCELLED_SIDES: Final = {"cancel_buy": "buy", "cancel_sell": "sell", CANCEL: ""}
"""The answers for a side code that cancels its trade, each with that trade's side."""
CODE_OPTIONS: Final = {
    "side_code": (
        *options_of("side", "buy", "sell", *CANCELLED_SIDES),
        *options_of("minus", SKIP),
        LEAVE_OUT,
    ),
    "action_code": (*options_of("action", NEW, AMEND, CANCEL), LEAVE_OUT),
}
_GENERATED_ID: Final = re.compile(
    r"(?i)\b(?:[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}|(?=[a-z]*\d+[a-z]+\d)[0-9a-z]{16,})\b"
)
"""A UUID or the like, in which 01M is no million."""
_EVENT_NAME: Final = re.compile(r"[A-Za-z._:-]{6,80}(?:[vV]\d)?")
_PER_SHARE: Final = re.compile(r"\bcps\b|per.?(?:share|unit)|1?株(?:当|あ)", re.IGNORECASE)
_UNIT_NAME: Final = re.compile(r"単位|unit|uom|scale|multipl|basis|quot|einheit|notier", re.IGNORECASE)
_COMMISSION_BASIS: Final = re.compile(
    r"(?i:comm(?:ission)?|brokerage)[ _.]*(?i:calc(?:ulation)?[ _]?)?(?i:type?|method|code|cd|basis|ind|flag)"
    r"|手数料(?:区分|種別|方式)"
)
_WHOLE_AMOUNT: Final = re.compile(r"(?i:total|flat|abs(?:olute)?|amount|amt|金額)")
_UNREAD: Final[dict[str, Callable[[str], bool]]] = {
    IGNORED: bool,
    REMARKS: bool,
    ORDER_FORMAT: lambda text: not parse_order_format(text),
    PRODUCT: lambda text: not is_known_product(text),
    SECURITY_NAME: is_contract_name,
    VENUE: lambda text: not read_venue(text),
}
UNREAD_MEANINGS: Final = frozenset(_UNREAD)
_FLAG: Final = re.compile(
    r"[a-z]{1,2}|[*×✓○●]|yes|true|oui|can|cnl|cnc|xcl|xld|del|rev|rvs|rvsl|corr?|amd|amn?d|mod|repl?|rpl|upd"
    r"|dup\w*|rebook\w*|supersed\w*|withdrawn|revoked|rescinded|removed|broken|error|inactive",
    re.IGNORECASE,
)
_HARMLESS_CODE: Final = re.compile(r"(?!(?:[cx]|ca|cx|xl|xx)$)[a-z]{1,2}", re.IGNORECASE)
"""The short codes that do not look like a cancellation."""
_TAX_STATUS: Final = re.compile(r"(?i)(?:stamp(?:[ _-]?duty)?|sdrt|ftt|vat|gst|tax)[ _-]?status")
_REASON: Final = re.compile(r"(?i)(?:cancel(?:lation)?[ _]?)?reason(?:[ _]?code)?")
_ROW_KIND: Final = re.compile(
    r"(?i:(?:trade|trans(?:action)?|tran|txn|rec(?:ord)?|row|activity|event)[ _]?(?:type|code|kind))"
    r"|取引(?:区分|種別)"
)
_CHANGING: Final = re.compile(r"amend|cancel|chang|correct|modif|rebook|replac|revers|revis|supersed|updat")
_CODE_LETTERS_MAX: Final = 3  # longer flags, such as "withdrawn", are words
_DESCRIPTIVE: Final = f"""
    {PEOPLE} capacity country exchange market venue route desk book strategy sector region rating liquidity
    series tif open solicited name currency ccy symbol ticker unit sheet liq oc office branch repcode cust
    destination algo timeinforce industry team sales sleeve location language taxlot
"""
"""Words in the headings of columns whose short codes are no status."""
_ACCOUNT_KINDS: Final = "accounttype 預り区分 口座区分 税区分 課税区分"
_ORDINARY_ACCOUNT: Final = re.compile(r"(?i:[12cm]|margin|brokerage|individual|特定|一般|nisa|申告|源泉)")
_OTHER_EVENT: Final = re.compile(
    r"\b(?:c?div|dividend[eo]?s?|distributions?|income|interest|coupons?|deposits?|withdrawals?|withholding"
    r"|fees?|ach|wire|journal|transfers?|split|(?:inv)?(?:banktran|bal)|balances?|positions?|holdings?"
    r"|invpos(?:list)?|seclist\w*|utdelning|zinsen)\b|配当|分配金|利金|入金|出金|残高"
)
"""Words for what an account's activity lists beside its trades."""
_DENIALS: Final = ("N", "NO", "FALSE")
_ASKS_WHETHER: Final = re.compile(r"^(?:trade[ _]?)?(?:is[ _]?)?", re.IGNORECASE)
_COMMENTS: Final = re.compile(r"xl/(?:comments/)?comments?\d*\.xml", re.IGNORECASE)


def read_venue(text: str) -> str:
    """Return the MIC that a cell names; empty if it is unknown."""
    return "" if is_blank(text) else _find_venue(text)


@lru_cache(maxsize=256)  # a file has few venues
def _find_venue(text: str) -> str:
    return find_mic(text) or parse_market_code(normalize_code(text)) or ""


def build_status_question(heading: str, text: str, proposed: str = "") -> Question:
    """Build the question what the rows with a value do."""
    options = options_of("status", SEND, SKIP, AMEND, CANCEL)
    return Question("status", f"{heading}: {shortened(text)}", options, proposed=proposed)


def find_any_value_question(layout: Layout, index: int) -> Question | None:
    """Return the declaration that any value in a column acts, as a date of cancellation does."""
    if index not in layout.declared_statuses:
        return None
    question = build_status_question(name_column(layout.table, index), ANY_VALUE)
    # "send" would let a later word that cancels pass unseen.
    return question if layout.form.known_answer(question) in (SKIP, AMEND, CANCEL) else None


def ask_about_status(layout: Layout, row: GridRow, declared: Iterable[str]) -> set[str]:
    """Add to `declared` what the statuses in unread cells make of a row: SEND, SKIP, AMEND or CANCEL."""
    answers = set(declared)
    reasons_last = sorted(iter_unread_cells(layout, row), key=lambda cell: bool(_REASON.fullmatch(cell[1])))
    for index, name, text in reasons_last:
        # "Error" or "duplicate" only says why the trade is cancelled.
        if CANCEL in answers and _REASON.fullmatch(name) and _FLAG.fullmatch(text):
            continue
        if find_any_value_question(layout, index):  # its answer is among the declared ones
            continue
        if not _may_be_status(layout, index, name, text):
            continue
        # "Cash" is a kind of trade, but in a row without any terms it is a payment.
        proposed = SEND if _is_harmless_status(name, text) and _states_any_term(layout, row) else ""
        question = build_status_question(name_column(layout.table, index), text, proposed)
        action = read_action_word(text) if OWN_STATUS.fullmatch(name) else ""
        if action in (AMEND, CANCEL) and layout.takes_plain_word(question):
            # A plain word under the trade's own status has only one meaning.
            answers.add(action)
        elif not _is_descriptive(layout, row, index, question) and not is_own_code(layout, row, index):
            answers.add(layout.form.ask(question, is_implied=bool(proposed)))
    return answers


def _may_be_status(layout: Layout, index: int, heading: str, text: str) -> bool:
    """Tell whether an unread cell has a word or a code that may say what its row does."""
    if find_status_word(text) or (layout.contract.knows_sample and _has_change_word(text)):
        return True
    is_code = _may_be_flag(heading, text) or (_is_status_column(layout, index) and text.upper() not in SIDES)
    # A code under "Commission Type" states a unit, which is left to `check_unread_cells`.
    return is_code and not _COMMISSION_BASIS.search(heading)


def _is_status_column(layout: Layout, index: int) -> bool:
    return index in layout.status_columns or layout.meanings[index] == PRODUCT


def _is_harmless_status(heading: str, text: str) -> bool:
    """Tell whether a cell is like "Filled", "N" under "Is Cancelled", or "Margin" under "Account Type"."""
    denies_cancellation = text.upper() in _DENIALS and is_cancelled(_ASKS_WHETHER.sub("", heading))
    is_account_kind = is_named(heading, _ACCOUNT_KINDS) and _ORDINARY_ACCOUNT.fullmatch(text)
    return bool(is_ordinary_status(text) or denies_cancellation or is_account_kind)


def _has_change_word(text: str) -> bool:
    """Tell whether a cell has a word that cancels, or is an event such as TradeAmended or DEAL_REMOVED."""
    if find_cancel_word(text):
        return True
    words = split_words(text) if _EVENT_NAME.fullmatch(text) else []
    is_flag = len(words) > 1 and any(_FLAG.fullmatch(one) for one in words if len(one) > len("true"))
    spaced = " ".join(words)
    return bool(is_flag or "cancel" in spaced or find_cancel_word(spaced) or find_status_word(spaced))


def list_kind_columns(layout: Layout) -> list[int]:
    """List the columns that may say what kind of row one is. A document's first has the record's name."""
    named = (at for one in (SIDE, ACTION, PRODUCT) for at in layout.columns.get(one, ()))
    kinds = (at for at in layout.columns.get(IGNORED, ()) if _ROW_KIND.fullmatch(_get_label(layout, at)))
    return sorted({*named, *kinds, *layout.status_columns, *([0] if layout.table.paths else [])})


def names_other_event(text: str) -> bool:
    """Tell whether a row's kind is one such as DIVIDEND_OR_INTEREST or Positions."""
    return bool(text and _OTHER_EVENT.search(f"{' '.join(split_words(text))} {text.casefold()}"))


def may_mark_change(text: str) -> bool:
    """Tell whether a cell has a word or code such as TradeVoid, Corrected or X. "Pending" is none."""
    words = [one.removesuffix("s") for one in split_words(text)]
    is_code = _FLAG.fullmatch(text) and not _HARMLESS_CODE.fullmatch(text)
    is_word = any(len(one) > _CODE_LETTERS_MAX and _CHANGING.match(one) for one in words)
    return bool(is_code or is_word or find_cancel_word(" ".join((text, *words))) or "訂正" in text)


def _is_descriptive(layout: Layout, row: GridRow, index: int, question: Question) -> bool:
    """Tell whether a code on a link needs no answer, although it may look like a status."""
    contract, name, text = layout.contract, _get_label(layout, index), row.cells[index].text
    is_status = _is_status_column(layout, index)
    if not layout.takes_plain_word(question):
        return False
    # If one code of a column acts, the others may too.
    prefix = f"status:{name_column(layout.table, index)}:"
    if any(answer != SEND for key, answer in layout.form.saved.items() if key.startswith(prefix)):
        return False
    # The row says elsewhere what it does, so X under "Stamp Status" is about the tax.
    if _is_tax_status(name, text) and _states_action(layout, row):
        return True
    if _states_status(text, is_status_column=is_status) or _is_deciding_heading(name):
        return False
    # A row that is no trade can be left out by its kind.
    if is_status and lacks_terms(layout, row):
        return False
    return not contract.is_new_value(layout.headings[index], text)


def _is_tax_status(heading: str, text: str) -> bool:
    """Tell whether a cell only says how a tax applies. CXL or VOID may cancel a row under any heading."""
    if not _TAX_STATUS.fullmatch(heading):
        return False
    return len(text) == 1 or not _states_status(text, is_status_column=True)


def _states_action(layout: Layout, row: GridRow) -> bool:
    return any(not is_blank(row.cells[at].text) for at in layout.columns.get(ACTION, ()))


def _states_status(text: str, *, is_status_column: bool) -> bool:
    """Tell whether a cell speaks for itself. A word does, and so does X under a heading such as Flag."""
    if find_status_word(text) or _has_change_word(text):
        return True
    if not _FLAG.fullmatch(text) or _HARMLESS_CODE.fullmatch(text):
        return False
    return is_status_column or len(text) > _CODE_LETTERS_MAX


def _is_deciding_heading(name: str) -> bool:
    """Tell whether a heading says that its column decides what a row does."""
    if is_cancel_heading(name) or _ROW_KIND.fullmatch(name):
        return True
    return bool(find_status_word(" ".join(split_words(name))))


def is_cancel_heading(name: str) -> bool:
    """Tell whether a heading is that of a trade's own status, or a flag such as Cancelled."""
    return bool(OWN_STATUS.fullmatch(name) or find_cancel_word(" ".join(split_words(name))))


def lacks_terms(layout: Layout, row: GridRow) -> bool:
    """Tell whether a row has no security, side, quantity or price, although the table has that column."""
    needed = filter(None, map(layout.columns.get, (SECURITY, SIDE, QUANTITY, PRICE)))
    return any(all(is_blank(row.cells[at].text) for at in columns) for columns in needed)


def _states_any_term(layout: Layout, row: GridRow) -> bool:
    """Tell whether a row says anything of a trade. A cancellation may have only its number."""
    meanings = (REFERENCE, ALLOCATION_ID, ACTION, SECURITY, SIDE, QUANTITY, PRICE)
    places = [at for one in meanings for at in layout.columns.get(one, ())]
    return not places or not all(is_blank(row.cells[at].text) for at in places)


def is_own_code(layout: Layout, row: GridRow, index: int) -> bool:
    """Tell whether a cell is the ticker of its row's security, such as C for Citigroup.

    In a column of flags, C may still cancel that very trade.
    """
    text, known = row.cells[index].text, layout.known
    if layout.meanings.get(index) == SECURITY:
        return known.is_security(text)
    codes = [row.cells[at].text for at in layout.columns.get(SECURITY, ())]
    is_own = text in codes or any(known.is_code_of(text, known.security(one)) for one in codes)
    return is_own and layout.may_hold_tickers(index)


def is_restated(layout: Layout, row: GridRow) -> bool:
    """Tell whether a row in a file of the current state has no action. Filled is none, but New is."""
    if not layout.contract.holds_state:
        return False
    statuses = (at for at in layout.status_columns if OWN_STATUS.fullmatch(" ".join(layout.table.names[at])))
    actions = (row.cells[at].text for at in layout.columns.get(ACTION, ()))
    is_marked = any(
        read_action_word(one) or not (is_blank(one) or is_ordinary_status(one)) for one in actions
    )
    return not is_marked and not any(read_action_word(row.cells[at].text) for at in statuses)


def _may_be_flag(heading: str, text: str) -> bool:
    """Tell whether a cell has a code, such as Ca or X, by which a system may mark a row as void."""
    codes = (one.strip(" .") for one in re.split(r"[;,|]", text))
    flags = (one for one in codes if _FLAG.fullmatch(one) and one.upper() not in _DENIALS)
    is_unknown = any(not states_side(one) and not is_ordinary_status(one) for one in flags)
    return is_unknown and not only_describes(heading)


def only_describes(heading: str) -> bool:
    """Tell whether a heading, such as Trader or Country, shows that its short codes change no row."""
    return has_word(" ".join(expand_words(heading)), _DESCRIPTIVE)


def check_unread_cells(layout: Layout, row: GridRow, values: Mapping[str, Any]) -> Iterator[Finding]:
    """Ask about unread cells that state a unit, tax, a derivative, another currency, side, fund or firm."""
    for index, name, text in iter_unread_cells(layout, row):
        may_matter = (
            _has_figure_hints(text, values)
            or _states_other_side(layout, text, values)
            or _names_other_fund(layout, text, values.get(ACCOUNT))
            or _may_name_counterparty(layout, index, text)
            or (read_product(text) == "derivative" and index not in layout.status_columns)
            or _may_state_basis(layout, name, text, values)
        )
        if not may_matter or is_own_code(layout, row, index):
            continue
        options = options_of("unread", "irrelevant", "matters")
        question = Question("unread", f"{name_column(layout.table, index)}: {shortened(text)}", options)
        if layout.form.ask(question) == "matters":
            yield Finding("unread", row.line, index)


def _has_figure_hints(text: str, values: Mapping[str, Any]) -> bool:
    """Tell whether a text speaks of a scale, percent, tax, or a currency other than its row's."""
    if looks_numeric(text):
        return False
    hints = find_hints(_GENERATED_ID.sub("", text))
    if CURRENCY not in values or hints.currency in (values[CURRENCY], values.get(SETTLEMENT_CURRENCY)):
        hints = replace(hints, currency="")
    return hints != FigureHints()


def _states_other_side(layout: Layout, text: str, values: Mapping[str, Any]) -> bool:
    is_phrase = layout.contract.is_declared and not _HARMLESS_CODE.fullmatch(text)  # SS may be initials
    side = SIDES.get(text.upper(), read_short_side(text) if is_phrase else "")
    return bool(side) and SIDE in values and values[SIDE] != side


def _may_state_basis(layout: Layout, heading: str, text: str, values: Mapping[str, Any]) -> bool:
    """Tell whether a cell may say that a figure of its row is a rate, or in another unit."""
    if _PER_SHARE.search(text):
        return True
    # A commission's type may make it a rate. A net amount would show that, by not adding up.
    is_unchecked = COMMISSION in layout.columns and NET not in values
    if is_unchecked and _COMMISSION_BASIS.search(heading) and not _WHOLE_AMOUNT.fullmatch(text):
        return True
    return bool(_UNIT_NAME.search(heading)) and not looks_numeric(text)


def _names_other_fund(layout: Layout, text: str, account: str | None) -> bool:
    """Tell whether a cell has the code of another fund than its row's. Digits can be equal by chance."""
    if not layout.contract.is_declared or not account or looks_numeric(text):
        return False
    return layout.known.own_fund(text) not in ("", layout.known.own_fund(account))


def _may_name_counterparty(layout: Layout, index: int, text: str) -> bool:
    """Tell whether a table without a counterparty column begins to name another firm than it is sent to."""
    contract = layout.contract
    if COUNTERPARTY in layout.columns or not contract.is_new_value(layout.headings[index], text):
        return False
    receiver = layout.form.known_answer(Question("counterparty", "", ()))
    return bool(receiver) and layout.known.party(text) not in ("", receiver)


def iter_unread_cells(layout: Layout, row: GridRow) -> Iterator[tuple[int, str, str]]:
    """Yield the column, label and text of each cell that nothing reads."""
    for meaning, is_unread in _UNREAD.items():
        for index in layout.columns.get(meaning, ()):
            text = row.cells[index].text
            is_read_apart = row.record and (index == 0 or index in layout.table.block_totals)
            if not is_blank(text) and is_unread(text) and not is_read_apart:
                yield index, _get_label(layout, index), text


def _get_label(layout: Layout, index: int) -> str:
    """Return the name that says what a column holds: its heading, or the label of its path."""
    return " / ".join(layout.table.names[index]) or name_column(layout.table, index)


def ask_about_comments(layout: Layout, file: bytes) -> None:
    """Ask the person to confirm that each cell comment of a workbook changes nothing."""
    for cell, text in _read_comments(file):
        options = options_of("unread", "irrelevant")
        layout.form.ask(Question("comment", cell, options, Scope.FILE, example=text, evidence=text))


def _read_comments(file: bytes) -> Iterator[tuple[str, str]]:
    try:
        with ZipFile(BytesIO(file)) as archive:
            parts = [archive.read(name) for name in archive.namelist() if _COMMENTS.fullmatch(name)]
    except BadZipFile:  # a text file
        return
    for root in map(parse_xml, parts):
        if isinstance(root, Problem):
            yield "?", ""
            continue
        for comment in root.iter("{*}comment"):
            yield (
                shortened(comment.get("ref", "")),
                " ".join("".join(map(str, comment.itertext())).split())[:300],
            )
