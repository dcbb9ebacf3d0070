"""Errors that the demo injects into messages of each format, with the texts their rejections must contain.

Each error is made by altering a valid message, as a client's own error would be.
"""

import re
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Final, Generic, TypeVar

from node.trials.demo.csv_messages import Row

UNDECODABLE: Final = "〓"
"""Placeholder in CSV rows for undecodable bytes, like "ZZZ" in FIX; see `insert_bad_bytes`."""

Change = TypeVar("Change")
FixChange = Callable[[dict[str, Any]], None]
RowsChange = Callable[[list[Row]], None]
BytesChange = Callable[[bytes], bytes]


@dataclass(frozen=True, slots=True)
class BadInput(Generic[Change]):
    """An error to inject into a message or file. names: texts that the rejection must contain.

    is_parts: the last fund's message breaks the format itself, so it alone is rejected and the block waits.
    """

    detail: str
    names: tuple[str, ...]
    change: Change
    is_parts: bool = False


def _set(tag: str, value: str) -> FixChange:
    return lambda fields: fields.update({tag: value})


def _set_in(group: str, tag: str, value: str) -> FixChange:
    return lambda fields: fields[group][0].update({tag: value})


def _without(tag: str) -> FixChange:
    return lambda fields: fields.pop(tag) and None


def _several(*changes: Callable[[Any], None]) -> Callable[[Any], None]:
    def change(content: Any) -> None:
        for one in changes:
            one(content)

    return change


def _with_unknown_counterparty(fields: dict[str, Any]) -> None:
    broker, investor = fields["453"]
    (investor if "755" in fields else broker)["448"] = "NONEJPJT"


# These apply to both a broker's report (AS) and an investor's instruction (J).
FIX_FAULTS: Final[tuple[BadInput[FixChange], ...]] = (
    BadInput(
        "wrong check digit of the ISIN", ("48: ISIN has a wrong check digit",), _set("48", "JP3633400002")
    ),
    BadInput("price with an exponent", ("6: ", "2.8455E3"), _set("6", "2.8455E3")),
    BadInput("yen with decimals", ("78[1]/12: JPY has 0 decimals",), _set_in("78", "12", "1234.5")),
    BadInput("funds do not add up", ("add up to",), _set("53", "77700")),
    BadInput("settlement before trade", ("settlement date is before trade date",), _set("64", "20200106")),
    BadInput("unknown account", ("78[1]/79: ", "NOFUND"), _set_in("78", "79", "NOFUND")),
    BadInput("unknown counterparty", ("NONEJPJT",), _with_unknown_counterparty),
    BadInput(
        "unknown security",
        ("not a security of this network",),
        _several(_set("22", "8"), _set("48", "1111"), _set("55", "1111")),
    ),
    BadInput("trade date missing", ("75: ",), _without("75")),
    BadInput("unknown side", ("54: ",), _set("54", "Z")),
    BadInput("negative quantity", ("78[1]/80: ",), _set_in("78", "80", "-100")),
    BadInput("zero quantity", ("53: ",), _set("53", "0")),
    BadInput("Japanese where a code belongs", ("48: ",), _set("48", "ZZZ")),
    BadInput(
        "three faults at once",
        ("48: ISIN has a wrong check digit", "6: ", "78[1]/12: "),
        _several(_set("48", "JP3633400002"), _set("6", "1e3"), _set_in("78", "12", "0.5")),
    ),
)


def _column(name: str, value: str) -> RowsChange:
    """Return a change that sets a column in all rows, as block-level columns require."""

    def change(rows: list[Row]) -> None:
        for row in rows:
            row[name] = value

    return change


def _cell(name: str, value: str) -> RowsChange:
    return lambda rows: rows[-1].update({name: value})


CSV_FAULTS: Final[tuple[BadInput[RowsChange], ...]] = (
    BadInput("unknown security", ("銘柄コード unknown_instrument",), _column("銘柄コード", "1111")),
    BadInput("malformed security code", ("銘柄コード malformed",), _column("銘柄コード", "72O3")),
    BadInput("price with an exponent", ("平均単価 malformed",), _column("平均単価", "2.8E3")),
    BadInput("yen with decimals", ("手数料 decimals",), _cell("手数料", "123.5")),
    BadInput("funds do not add up", ("sum",), _column("合計数量", "77,700")),
    BadInput("settlement before trade", ("date_order",), _column("受渡日", "2020/01/06")),
    BadInput("unknown fund", ("ファンドコード unknown_account",), _cell("ファンドコード", "存在しない号")),
    BadInput("unknown broker", ("証券会社BIC unknown_party",), _column("証券会社BIC", "NONEJPJT")),
    BadInput("trade date missing", ("約定日 required",), _column("約定日", "")),
    BadInput("unknown side", ("売買区分 unknown_code",), _column("売買区分", "借")),
    BadInput("negative quantity", ("数量 out_of_range",), _cell("数量", "-100")),
    BadInput("bytes that are no text", ("備考 undecodable",), _column("備考", UNDECODABLE)),
    BadInput("net amount does not add up", ("受渡金額", "sum"), _cell("受渡金額", "1,234,567")),
    BadInput(
        "three faults at once",
        ("売買区分 unknown_code", "約定日 malformed", "消費税 malformed"),
        _several(_column("売買区分", "借"), _column("約定日", "2026/13/20"), _cell("消費税", "1e2")),
    ),
)


def _swap(pattern: bytes, new: bytes, count: int = 0) -> BytesChange:
    return lambda raw: re.sub(pattern, new, raw, count=count)


def _last(pattern: bytes, new: bytes) -> BytesChange:
    """Return a change of the last match in the file, which lies in the last fund's message."""

    def change(raw: bytes) -> bytes:
        *_, place = re.finditer(pattern, raw)
        return raw[: place.start()] + place.expand(new) + raw[place.end() :]

    return change


_ACCOUNT = rb"(<PrtryId>\s*<Id>)[^<]*(</Id>\s*<Issr>[^<]*</Issr>\s*</PrtryId>\s*</Id>\s*<SfkpgAcct>)[^<]*<"

ISO_FAULTS: Final[tuple[BadInput[BytesChange], ...]] = (
    BadInput(
        "wrong check digit of the ISIN",
        ("FinInstrmId/ISIN", "check digit"),
        _swap(rb"<ISIN>.*?<", b"<ISIN>JP3633400002<"),
    ),
    BadInput(
        "unknown security",
        ("FinInstrmId/OthrId", "contains this SEDOL"),
        _swap(
            rb"(?s)<ISIN>.*?(?=</FinInstrmId>)", b"<OthrId><Id>6248990</Id><Tp><Cd>SEDL</Cd></Tp></OthrId>"
        ),
    ),
    BadInput(
        "yen with decimals", ("JPY has 0 decimals",), _last(rb'(<CsmptnTax>\s*<Amt Ccy="JPY">\d+)', rb"\1.5")
    ),
    BadInput("funds do not add up", ("add up to",), _swap(rb"<Unit>\d+<", b"<Unit>77700<", 1)),
    BadInput(
        "settlement before trade",
        ("settlement date is before",),
        _swap(rb"(<SttlmDt>\s*<Dt>\s*<Dt>)[\d-]+", rb"\g<1>2020-01-06"),
    ),
    BadInput("unknown account", ("SfkpgAcct", "NOFUND"), _last(_ACCOUNT, rb"\1NOFUND\2NOFUND<")),
    BadInput("unknown broker", ("NONEJPJT",), _swap(rb"<AnyBIC>DEMOJPJT<", b"<AnyBIC>NONEJPJT<")),
    BadInput(
        "price with an exponent",
        ("DealPric/Val/Amt",),
        _last(rb'(<DealPric>\s*<Val>\s*<Amt Ccy="JPY">)[\d.]+', rb"\g<1>2.8E3"),
        is_parts=True,
    ),
    BadInput(
        "trade date missing",
        ("TradDt",),
        _last(rb"<TradDt>\s*<Dt>\s*<Dt>[^<]*</Dt>\s*</Dt>\s*</TradDt>", b""),
        is_parts=True,
    ),
    BadInput("unknown side", ("TradDtls/Sd", "LEND"), _last(rb"<Sd>....<", b"<Sd>LEND<")),
)


def insert_bad_bytes(raw: bytes) -> bytes:
    """Replace the placeholders in `raw` with bytes that are undecodable, or invalid in a code field."""
    raw = raw.replace(UNDECODABLE.encode("cp932"), b"\x81\x7f")
    return raw.replace(b"\x0148=ZZZ\x01", "\x0148=あ\x01".encode())  # FIX engines expect UTF-8
