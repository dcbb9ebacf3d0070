"""The fixed-width files of the demo's asset manager E: one record of 220 bytes for each fund."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final

from node.trials.demo.figures import DemoAllocation, DemoFigures
from node.trials.demo.market import BROKER_CODE, MANAGER_E, MARKET

ENCODING: Final = "cp932"
RECORD_BYTES: Final = 220
ANSWER_BYTES: Final = 260


@dataclass(frozen=True, slots=True)
class FixedWidthAnswer:
    """One record of a fixed-width answer file. fund: empty if it concerns the whole block."""

    reference: str
    fund: str
    status: str


def encode_block(reference: str, figures: DemoFigures) -> bytes:
    """Encode one block as a fixed-width file with header and trailer."""
    details = [_detail(reference, figures, share) for share in figures.shares]
    header = f"H{figures.dates.traded:%Y%m%d}{MANAGER_E.lei}"
    trailer = f"T{len(details):08}{sum(share.net for share in figures.shares):015}"
    records = (record.ljust(RECORD_BYTES) for record in (header, *details, trailer))
    return "".join(f"{record}\r\n" for record in records).encode(ENCODING)


def read_answers(raw: bytes) -> Iterator[FixedWidthAnswer]:
    """Parse the records of a fixed-width answer file."""
    for record in raw.split(b"\r\n"):
        if record:
            assert len(record) == ANSWER_BYTES, "all records of a file have one length"
            places = (slice(64, 96), slice(96, 108), slice(124, 130))
            yield FixedWidthAnswer(*(record[place].decode(ENCODING).strip() for place in places))


def _detail(reference: str, figures: DemoFigures, share: DemoAllocation) -> str:
    return "".join(
        (
            f"D{reference:32}N{'':32}{figures.order:16}{BROKER_CODE:5}{figures.security.code:5}",
            f"{'B' if figures.buys else 'S'}{figures.dates.traded:%Y%m%d}{figures.dates.settles:%Y%m%d}",
            f"{figures.quantity:011}{int(figures.price.scaleb(4)):011}",
            f"{share.fund.code:12}{share.quantity:011}{share.gross:013}{share.commission:011}{share.tax:011}",
            f"{share.net:013}{share.fee or '':11}{MARKET}",
        )
    )
