"""Read a list of securities as it comes: any columns, and any number of rows for an ISIN.

- A row is rejected if its ISIN contradicts its CUSIP, or is that of an ADR's underlying share.
- Derivatives are skipped, by type or CFI code. The asset class in a list of funds is not read as the kind.
- Beside Holding Ticker or Constituent ISIN, the fund's own codes, such as Fund ISIN, are skipped.
- A bond keeps `local` but not `ticker`, which may be the issuer's. A row without a type may be a bond by its
  stored kind, its coupon and maturity, its CUSIP, or an ISIN that begins with XS.
- NSE, BSE and TSE each mean several exchanges, so the ISIN's country decides.
- The import stops if Currency is the same for markets that trade in different ones.
"""

import csv
import re
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from decimal import Decimal
from functools import lru_cache
from itertools import chain, islice, product
from pathlib import Path
from typing import Final

from pydantic import ValidationError
from stdnum import cusip
from stdnum.gb import sedol

from adapters.errors import YakujoError
from adapters.formats.delimited.column_names import normalize_name, rank_heading
from adapters.formats.delimited.grid import GridCell, decode_table, read_grid
from adapters.formats.delimited.recogniser import ColumnChoiceError, RivalColumns, build_columns
from adapters.formats.delimited.rows import FileRejectedError, split_lines
from adapters.formats.delimited.workbook import is_workbook
from adapters.mapping.converters.human_input import normalize_code, parse_typed_date
from canonical.identifiers import INVISIBLE, is_isin, is_japan_code
from canonical.security import Coupon
from canonical.settlement.instruction import QuantityType
from node.consortium.securities.descriptions import compare_names, read_product
from node.consortium.securities.directory import CODE_LENGTHS, SecurityDirectory
from node.consortium.securities.markets import (
    HOME_CURRENCIES,
    JAPAN,
    get_code_area,
    get_country,
    split_vendor_code,
)
from node.consortium.securities.record import (
    BLOOMBERG,
    CUSIP,
    LOCAL,
    NO_END,
    RIC,
    SEDOL,
    TICKER,
    Listing,
    SecurityRecord,
    fold_code,
    shorten_japan_code,
)
from node.consortium.securities.resolver import StatedFacts, may_be_debt
from node.operations.governance.security_rows import COUPON_COLUMNS, SECURITY_COLUMNS, convert_security_row
from node.operations.securities.columns import (
    find_columns,
    has_receipts,
    may_be_currencies,
    read_currency,
    read_market,
    read_type,
)

BYTES_MAX: Final = 300_000_000
ROWS_MAX: Final = 2_000_000
ROWS_AT_ONCE: Final = 5_000

Progress = Callable[[int, int], None]
"""A callback that receives the steps done and their total."""

_TITLE_ROWS_MAX, _NAME_MAX, _CODE_MAX = 30, 140, 34
_SAMPLE_ROWS: Final = 500  # by whose values the columns are recognised
_BLANK: Final = frozenset(("", "-", "--", "N/A", "n/a", "#N/A", "N.A.", "NULL", "null"))
_ETF: Final = re.compile(r"\bETF\b")
_YES: Final = ("Y", "YES", "TRUE", "1")
_DERIVATIVE_CFI: Final = re.compile("[OFSHJ][A-Z]{5}")
CODE_FIELDS: Final = ("japan_code", LOCAL, TICKER, SEDOL, CUSIP, RIC, BLOOMBERG)


class SecurityListError(YakujoError):
    """A file cannot be read as a list of securities."""


class SecurityListReader:
    """Reads one file into `records`. market: for rows that state none. headings: chosen ones, by field.

    rejected: the errors of the rows that are left out. notes: the lines with an unused value, by cause.
    skipped: counts the rows that identify no security. unknown_types: counts the rows of each.
    """

    def __init__(
        self, known: SecurityDirectory, market: str, headings: Mapping[str, str], ignored: Sequence[str]
    ) -> None:
        self._known, self._market, self._headings, self._ignored = known, market, headings, ignored
        self._rivals: list[tuple[RivalColumns, int, int]] = []
        self._has_receipts = False
        self._contradicted: set[str] = set()
        self._line = self.skipped = 0
        self.records: dict[str, SecurityRecord] = {}
        self.columns: dict[str, str] = {}
        self.unused: list[str] = []
        self.currency_columns: list[str] = []
        self.unknown_types = Counter[str]()
        self.rejected: list[str] = []
        self.notes: defaultdict[str, list[int]] = defaultdict(list)

    def read(self, path: Path, charset: str, progress: Progress) -> None:
        """Read a CSV file or workbook. Raises SecurityListError, OSError."""
        try:
            total, rows = _open_rows(path, charset)
            top = list[tuple[int, list[str]]]()
            for self._line, cells in islice(rows, _SAMPLE_ROWS):
                top.append((self._line, cells))
            at = self._find_header([cells for _, cells in top[:_TITLE_ROWS_MAX]])
            columns, width = self._read_header([cells for _, cells in top[at:]]), len(top[at][1])
            for self._line, cells in chain(top[at + 1 :], rows):
                if self._line % ROWS_AT_ONCE == 0:
                    progress(self._line, total)
                self._read_row(cells, columns, width)
            self._check_currency()
        except FileRejectedError as error:
            raise SecurityListError(f"{path}: {error.problems[0].text}") from error
        except csv.Error as error:
            raise SecurityListError(
                f"{path}: after line {self._line}, a quotation mark is misplaced or not closed"
            ) from error
        except (ValueError, ColumnChoiceError) as error:
            raise SecurityListError(f"{path}: {error}") from error
        for isin in self._contradicted:
            del self.records[isin]

    def _find_header(self, rows: Sequence[list[str]]) -> int:
        """Return the first row that names a code, or else the one above the first ISIN and its subtitle."""
        for at, cells in enumerate(rows):
            if at and any(map(is_isin, cells)) and not any(map(is_isin, rows[at - 1])):
                return next((one for one in reversed(range(at)) if any(rows[one][1:])), at - 1)
            headings = set(map(normalize_name, filter(None, cells)))
            chosen = {
                name for name, text in self._headings.items() if text and normalize_name(text) in headings
            }
            named = chosen | find_columns(build_columns(cells), {})[0].keys()
            if "isin" in named or ((chosen or len(named) > 1) and not named.isdisjoint(CODE_FIELDS)):
                return at
        raise ValueError("no column of ISINs or codes is found: use --column isin=HEADING, or local=HEADING")

    def _read_header(self, rows: Sequence[list[str]]) -> dict[str, int]:
        header, *body = rows
        self._has_receipts = has_receipts(header)
        samples = build_columns(header, body)
        columns, rivals = find_columns(samples, self._headings, self._ignored)
        self._rivals = [(one, columns[one.field], samples.index(one.other)) for one in rivals]
        self.columns = {name: header[at] for name, at in columns.items()}
        self.unused = [one for at, one in enumerate(header) if one and at not in columns.values()]
        self.currency_columns = [one.name for one in samples if may_be_currencies(one)]
        return columns

    def _read_row(self, cells: list[str], columns: Mapping[str, int], width: int) -> None:
        cells += [""] * (width - len(cells))
        row = {name: text for name, at in columns.items() if (text := cells[at].strip()) not in _BLANK}
        for rival, at, other in () if any(cells[width:]) else self._rivals:
            pair = cells[at].strip(), cells[other].strip()
            if _BLANK.isdisjoint(pair) and rival.differ(*pair):
                remedy = f"choose one with --column {rival.field}=HEADING"
                raise ColumnChoiceError(f"line {self._line}: {rival.describe()}: {remedy}")
        try:
            if any(cells[width:]):
                self.rejected.append(f"line {self._line}: more cells than headings: quote names with a comma")
            elif row and (record := self._build_record(row)):
                self._add(record)
        except ValidationError as error:
            self.rejected.append(f"line {self._line}: {error.errors()[0]['msg']}")
        except ValueError as error:
            self.rejected.append(f"line {self._line}: {error}")

    def _check_currency(self) -> None:
        """Raise ColumnChoiceError for a list of holdings that gives all shares the fund's currency."""
        heading = self.columns.get("currency", "")
        if "currency" in self._headings or rank_heading(heading, "currency currencycode 通貨") is None:
            return
        shares = (one for one in self.records.values() if one.kind in ("", "share") and not one.quantity_type)
        pairs = {(own.market, own.currency) for one in shares for own in one.listings if own.currency}
        homes = {HOME_CURRENCIES.get(get_country(market)) for market, _ in pairs} - {None}
        if len(homes) > 1 and len({currency for _, currency in pairs}) == 1:
            raise ColumnChoiceError(
                f'the column "{heading}" has one currency for markets that trade in several: skip it with'
                " --column currency=, or confirm it with --column currency=HEADING"
            )

    def _build_record(self, row: Mapping[str, str]) -> SecurityRecord | None:
        isin = row.get("isin", "")
        if isin and not is_isin(isin) and not is_isin(isin := normalize_code(isin)):
            raise ValueError(f"{isin[:_CODE_MAX]} is not a valid ISIN: correct it")
        kind, counted = read_type(_get_type(row), row.get("cfi", ""))
        if cause := _find_exclusion(row, kind, counted):
            self.skipped += 1
            self._note(f"the row is skipped, as it is {cause}")
            return None
        is_bond = kind.endswith("bond") or counted == "face_amount"
        is_bond = is_bond or (not (kind or counted) and self._may_be_bond(row, isin))
        listings = tuple(dict.fromkeys(self._read_listings(row, isin, is_bond=is_bond)))
        by_code = (self._known.find_by_code(one.scheme, one.code, one.market) for one in listings if one.code)
        if not (isin := isin or next(filter(None, by_code), "")):
            self.skipped += 1
            self._note(
                "no ISIN is known for the code, so the row is skipped: first import a list that has both"
            )
            return None
        _check_isin(isin, row, listings, is_receipt=self._has_receipts)
        if (stated := row.get("kind") or row.get("cfi")) and not kind and not counted:
            self.unknown_types[stated[:_CODE_MAX]] += 1
        texts = (row.get(one, "")[:_NAME_MAX].replace("\xa0", " ") for one in ("name", "english_name"))
        name, english = (INVISIBLE.sub(" ", one) for one in texts)
        coupon = self._read_coupon(row, kind) if is_bond and "coupon" in row else ""
        return SecurityRecord(isin, name, english, kind, counted, coupon, listings)

    def _may_be_bond(self, row: Mapping[str, str], isin: str) -> bool:
        """Return whether a row without a type may have its issuer's ticker, as a bond fund's holdings do."""
        if row.keys().isdisjoint((TICKER, BLOOMBERG)):
            return False
        if "maturity" in row and row.get("coupon", "").strip("0.,% "):
            return True
        if not isin:  # the CUSIP of a bond has a letter in its issue number
            return any(map(str.isalpha, row.get(CUSIP, "")[-3:]))
        is_debt = may_be_debt(self._known, isin, StatedFacts())
        return is_debt and self._known.find_quantity_type(isin) is not QuantityType.UNITS

    def _read_listings(self, row: Mapping[str, str], isin: str, *, is_bond: bool) -> Iterator[Listing]:
        currency = read_currency(row.get("currency", ""))
        stated = read_market(row.get("market", ""), isin[:2], currency)
        ticker, market = _split_ticker(row, stated or self._market)
        if "market" in row and not stated:
            effect = f"{market} is used" if market else "write its MIC, or use --market"
            self._note(f"the market {row['market'][:_CODE_MAX]} is unknown: {effect}")
        if "currency" in row and not currency:
            self._note(f"the currency {row['currency'][:_CODE_MAX]} is unknown, and is left out")
        days = _read_period(row.get("valid_from", ""), row.get("valid_until", ""))
        if market or currency:
            yield Listing("", "", market, currency, *days)
        for scheme in (one for one in CODE_FIELDS if one in row):
            if is_bond and scheme in (TICKER, BLOOMBERG):
                self._note("a bond's ticker is left out, as it may be the issuer's: use a column local")
                continue
            code = _read_code(scheme, ticker if scheme == TICKER else row[scheme])
            if scheme in (SEDOL, CUSIP, RIC, BLOOMBERG):
                yield Listing(scheme, code, "", "", *days)
            elif market and get_code_area(market) != JAPAN:
                yield Listing(TICKER if scheme == TICKER else LOCAL, code, market, currency, *days)
            elif not (market or scheme == "japan_code" or (isin[:2] == JAPAN and currency in ("", "JPY"))):
                self._note("a ticker or local code needs its market: add a column mic, or use --market")
            elif is_japan_code(code := code.removesuffix(".T")):
                yield Listing(LOCAL, shorten_japan_code(code), JAPAN, "", *days)
            else:
                self._note("the code is not a Japanese code such as 7203, and is left out")

    def _read_coupon(self, row: Mapping[str, str], kind: str) -> str:
        is_fixed = normalize_name(row.get("coupon_type", "fixed")) in (
            "fixed",
            "fixedrate",
            "固定",
            "zerocoupon",
        )
        if not (kind and is_fixed and row.keys() >= {"frequency", "convention", "maturity"}):
            self._note("the coupon is left out: it needs a fixed rate, kind, frequency, convention, maturity")
            return ""
        terms = {name: row.get(name, "") for name in COUPON_COLUMNS.values()}
        table, errors = convert_security_row(dict.fromkeys(SECURITY_COLUMNS, "") | terms)
        if errors:
            self._note(f"the coupon is left out: {' '.join(next(iter(errors.items())))}")
            return ""
        return Coupon.model_validate(table.get("coupon")).model_dump_json(exclude_none=True)

    def _add(self, record: SecurityRecord) -> None:
        """Add a row to its ISIN's record. The first name counts; different terms reject all its rows."""
        if (first := self.records.setdefault(record.isin, record)) is record:
            return
        for name in ("kind", "quantity_type", "coupon", *(("name",) if _are_two(first, record) else ())):
            if len({getattr(first, name), getattr(record, name)} - {""}) > 1:
                self._contradicted.add(record.isin)
                raise ValueError(
                    f"an earlier row gives {record.isin} another {name}: none of them is used."
                    " Correct the wrong row"
                )
        texts = (one or other for one, other in zip(first[:-1], record[:-1], strict=True))
        listings = tuple(dict.fromkeys(first.listings + record.listings))
        self.records[record.isin] = SecurityRecord._make((*texts, listings))

    def _note(self, cause: str) -> None:
        self.notes[cause].append(self._line)


def _find_exclusion(row: Mapping[str, str], kind: str, counted: str) -> str:
    """Return why a row is no security that can be traded; else empty."""
    status = "delisted" if row.get("is_delisted", "").upper() in _YES else row.get("status", "").lower()
    if status in ("delisted", "inactive") and "valid_until" not in row:
        return status
    by_cfi = not kind and _DERIVATIVE_CFI.fullmatch(row.get("cfi", ""))
    return (
        "a derivative"
        if not counted and (by_cfi or read_product(row.get("kind", "")) == "derivative")
        else ""
    )


def _split_ticker(row: Mapping[str, str], market: str) -> tuple[str, str]:
    """Return a row's ticker without a vendor's suffix, and its market, which a vendor's code may supply."""
    ticker = row.get(TICKER, "")
    for code in (fold_code(row[one]) for one in (TICKER, BLOOMBERG, RIC) if one in row):
        bare, country = split_vendor_code(code) or ("", "")
        is_local = get_country(market) == country and not code.endswith(" UN")  # which may mean units
        fits = is_local or not (market or "market" in row)
        if bare and fits and fold_code(ticker) in (code, fold_code(bare)):
            return bare if code == fold_code(ticker) else ticker, market or country
    return ticker, market


def _check_isin(isin: str, row: Mapping[str, str], listings: Sequence[Listing], *, is_receipt: bool) -> None:
    """Raise ValueError if a row describes another security than its ISIN's, such as the share's ADR."""
    for one in listings:
        if one.scheme == CUSIP and isin.startswith(("US", "CA")) and one.code not in isin:
            raise ValueError(f"the CUSIP {one.code} is not that of {isin}: correct the wrong one")
    is_foreign = not isin.startswith("US") and any(get_country(one.market) == "US" for one in listings)
    if is_foreign and (
        is_receipt or any(read_product(row.get(one, "")) == "adr" for one in ("kind", "name"))
    ):
        raise ValueError(f"{isin} is not the ISIN of an ADR: write the receipt's own ISIN")


def _are_two(first: SecurityRecord, second: SecurityRecord) -> bool:
    """Return whether two rows have unrelated names and tickers in one market, as a fund's holdings have."""
    tickers = ([own for own in one.listings if own.scheme == TICKER][:1] for one in (first, second))
    differ = any(
        one.code != other.code and one._replace(code=other.code) == other for one, other in product(*tickers)
    )
    return differ and compare_names(first.name, second.name) is False


def _get_type(row: Mapping[str, str]) -> str:
    """Return a row's type. Nasdaq's lists have a flag for ETFs, and other types behind the name."""
    if _ETF.search(row.get("name", "")) and re.search("(?i)bond|debt|fixed|govt", row.get("kind", "")):
        return "etf"  # the type is that of its holdings
    if row.get("is_etf", "").upper() in _YES:
        return "etf"
    return row.get("kind") or (row.get("name", "").partition(" - ")[2] if "is_etf" in row else "")


def _open_rows(path: Path, charset: str) -> tuple[int, Iterator[tuple[int, list[str]]]]:
    """Return the number of lines, and each row with its line. Raises FileRejectedError, ValueError."""
    if path.stat().st_size > BYTES_MAX:
        raise ValueError(f"the file has more than {BYTES_MAX:,} bytes: split it")
    if is_workbook(raw := path.read_bytes()):
        rows = read_grid(raw, bytes_max=BYTES_MAX, rows_max=ROWS_MAX).rows
        return len(rows), ((row.line, _read_cells(row.cells)) for row in rows)
    text = decode_table(raw, charset)
    if (total := text.count("\n") + 1) > ROWS_MAX:
        raise ValueError(f"the file has more than {ROWS_MAX:,} lines: split it")
    top = "".join(islice(split_lines(text), _TITLE_ROWS_MAX))
    reader = csv.reader(split_lines(text), delimiter=max("\t;|,", key=top.count), strict=True)
    return total, ((reader.line_num, cells) for cells in reader)


def _read_cells(cells: Sequence[GridCell]) -> list[str]:
    """Return a workbook's cells as text: 0.008 in the format of a percentage is 0.8."""
    shown = ((one, re.sub(r'"[^"]*"|\\.', "", one.number_format) if one.is_number else "") for one in cells)
    return [f"{Decimal(one.text).scaleb(2):f}" if "%" in style else one.text for one, style in shown]


@lru_cache(maxsize=4096)
def _read_period(since: str, until: str) -> tuple[str, str]:
    first = since and parse_typed_date(since).isoformat()
    last = parse_typed_date(until).isoformat() if until and "9999" not in until else NO_END
    if last < first:
        raise ValueError("valid_until is before valid_from")
    return first, last


def _read_code(scheme: str, text: str) -> str:
    code = text.upper() if text.isascii() and text.isalnum() else normalize_code(text)
    if scheme in CODE_LENGTHS:
        code = code.zfill(CODE_LENGTHS[scheme])  # a spreadsheet drops leading zeros
        if not (cusip if scheme == CUSIP else sedol).is_valid(code):
            raise ValueError(f"{text[:_CODE_MAX]} is not a valid {scheme.upper()}")
    if len(code) > _CODE_MAX or not code.isprintable():
        raise ValueError(f"{scheme}: not a code of up to {_CODE_MAX} characters")
    return code
