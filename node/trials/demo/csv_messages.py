"""The CSV files of the demo's asset manager A: CP932, Japanese column names, one row per fund."""

import csv
import io
from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Final

from canonical.amounts import plain
from node.trials.demo.figures import DemoAllocation, DemoFigures
from node.trials.demo.market import BROKER, BROKER_CODE, MARKET
from node.trials.demo.scenario import DemoPayload

ENCODING: Final = "cp932"
COLUMNS: Final[tuple[str, ...]] = (
    "取引参照番号",
    "処理区分",
    "元参照番号",
    "注文番号",
    "証券会社コード",
    "証券会社BIC",
    "銘柄コード",
    "売買区分",
    "約定日",
    "受渡日",
    "市場",
    "合計数量",
    "平均単価",
    "通貨",
    "ファンドコード",
    "明細番号",
    "数量",
    "約定代金",
    "手数料",
    "消費税",
    "取引所手数料",
    "受渡金額",
    "備考",
)
Row = dict[str, str]


def build_rows(reference: str, figures: DemoFigures, *, remark: str = "") -> list[Row]:
    """Build the CSV rows of one block: each fund's allocation and the amounts that the manager computed."""
    terms = _terms(reference, figures, remark)
    return [
        terms | _share(share, f"{reference}-{number}") for number, share in enumerate(figures.shares, start=1)
    ]


def mark_as_replacement(given: Iterable[Row], earlier: str) -> list[Row]:
    """Return the CSV rows marked as a replacement of the block whose reference is `earlier`."""
    return [row | {"処理区分": "訂正", "元参照番号": earlier} for row in given]


def build_cancellation(given: list[Row], reference: str) -> list[Row]:
    """Build the single CSV row that cancels a block, under a new `reference`."""
    row = given[0]
    return [row | {"処理区分": "取消", "元参照番号": row["取引参照番号"], "取引参照番号": reference}]


def encode_rows(given: Iterable[Row]) -> bytes:
    """Encode the rows as a CP932 CSV file with a header line."""
    out = io.StringIO()
    writer: csv.DictWriter[str] = csv.DictWriter(out, COLUMNS, lineterminator="\r\n")
    writer.writeheader()
    writer.writerows(given)
    return out.getvalue().encode(ENCODING)


def merge_files(files: Iterable[DemoPayload], blocks_max: int) -> Iterator[DemoPayload]:
    """Merge single-block CSV files, in order, into files of up to `blocks_max` blocks.

    A reference appears only once in a file; a file with a different header is not merged.
    """
    header = encode_rows([])
    bodies: dict[bytes, bytes] = {}
    names: list[DemoPayload] = []
    for file in files:
        body = file.raw.removeprefix(header)
        reference = body.partition(b",")[0]
        is_own = body == file.raw
        if names and (is_own or reference in bodies or len(bodies) == blocks_max):
            yield replace(names[0], raw=header + b"".join(bodies.values()))
            bodies, names = {}, []
        if is_own:
            yield file
        else:
            bodies[reference] = body
            names.append(file)
    if names:
        yield replace(names[0], raw=header + b"".join(bodies.values()))


def read_rows(raw: bytes) -> Iterator[Row]:
    """Parse the rows of a CSV answer file."""
    return csv.DictReader(io.StringIO(raw.decode(ENCODING), newline=""))


def _terms(reference: str, figures: DemoFigures, remark: str) -> Row:
    return {
        "取引参照番号": reference,
        "処理区分": "新規",
        "注文番号": figures.order,
        "証券会社コード": BROKER_CODE,
        "証券会社BIC": BROKER.bic,
        "銘柄コード": figures.security.code,
        "売買区分": "買" if figures.buys else "売",
        "約定日": f"{figures.dates.traded:%Y/%m/%d}",
        "受渡日": f"{figures.dates.settles:%Y/%m/%d}",
        "市場": MARKET,
        "合計数量": f"{figures.quantity:,}",
        "平均単価": plain(figures.price),
        "通貨": "JPY",
        "備考": remark,
    }


def _share(share: DemoAllocation, line: str) -> Row:
    return {
        "ファンドコード": share.fund.name,
        "明細番号": line,
        "数量": f"{share.quantity:,}",
        "約定代金": f"{share.gross:,}",
        "手数料": f"{share.commission:,}",
        "消費税": f"{share.tax:,}",
        "取引所手数料": f"{share.fee:,}" if share.fee else "",
        "受渡金額": f"{share.net:,}",
    }
