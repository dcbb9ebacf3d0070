"""A block row without a fund, followed by its allocations."""

import pytest
from uploading import confirmed, errors, open_topics, read, sent

FILE = b"""Ref,Date,Settle Date,ISIN,Currency,Side,Price,Fund,Qty,Commission,Status
T1,2026-11-20,2026-11-25,JP3633400001,JPY,Buy,2800,,500,50,Done
,,,,,,,F1,300,30,
,,,,,,,F2,200,20,
T2,2026-11-20,2026-11-25,JP3633400001,JPY,Sell,2810,,70,7,Filled
T2,2026-11-20,2026-11-25,JP3633400001,JPY,Sell,2810,F1,70,7,Filled
Total,,,,,,,,570,57,
"""
NO_TOTAL = FILE.partition(b"Total")[0]


def read_blocks(file: bytes, unit: str = "1"):
    form = confirmed(file, block_rows="yes", tax="none").form
    units = {key: unit for key, one in form.questions.items() if one.topic == "amount_unit"}
    return read(file, form.answers | units)


@pytest.mark.parametrize(
    ("file", "unit"),
    [
        (FILE, "1"),
        (b"\n".join(line.partition(b",")[2] for line in NO_TOTAL.splitlines()), "1"),
        (NO_TOTAL.replace(b",30,", b",,").replace(b",20,", b",,"), "per_trade"),
        (NO_TOTAL.replace(b",30,", b",0,").replace(b",20,", b",0,"), "per_trade"),
    ],
    ids=["numbered", "unnumbered", "charge of the block", "zeros for the funds"],
)
def test_a_block_is_booked_once(file: bytes, unit: str):
    preview = read_blocks(file, unit)
    assert [
        (trade.terms.side, trade.block.quantity, [one.commission.amount for one in figures.funds])
        for trade, figures in sent(preview)
    ] == [("buy", 500, [30, 20]), ("sell", 70, [7])]


def test_the_funds_own_charges_are_never_split():
    file = NO_TOTAL.replace(b",30,", b",25,").replace(b",20,", b",25,")
    (_, figures), _ = sent(read_blocks(file, "per_trade"))
    assert [one.commission.amount for one in figures.funds] == [25, 25]
    assert errors(read_blocks(file.replace(b",50,", b",,"), "per_trade")) == [("J2", "block_charge")]
    (_, figures), _ = sent(
        read_blocks(NO_TOTAL.replace(b",30,", b",50,").replace(b",20,", b",0,"), "per_trade")
    )
    assert [one.commission.amount for one in figures.funds] == [50, 0]


def test_the_id_of_a_block_is_not_dropped():
    assert errors(read_blocks(NO_TOTAL.replace(b"Ref", b"AllocID"))) == [("A2", "block_id")]


def test_two_blocks_with_equal_terms_are_two_trades():
    lines = NO_TOTAL.replace(b"Sell,2810", b"Buy,2800").splitlines()
    preview = read_blocks(b"\n".join(line.partition(b",")[2] for line in lines))
    assert [trade.block.quantity for trade, _ in sent(preview)] == [500, 70]


def test_a_forgotten_fund_is_not_taken_for_a_block():
    assert open_topics(confirmed(NO_TOTAL, tax="none")) == ["block_rows"]
    assert errors(confirmed(NO_TOTAL, tax="none", block_rows="no")) == [("H2", "missing"), ("H5", "missing")]


@pytest.mark.parametrize(
    ("old", "new", "error"),
    [
        (b"F2,200", b"F2,199", ("I2", "block_differs")),
        (b"200,20,", b"200,20,\n,,,,,,,F3,10,0,", ("I2", "block_differs")),
        (b"200,20", b"200,22", ("J2", "block_differs")),
        (b"2810,F1", b"2811,F1", ("G6", "differs_in_trade")),
        (b"Sell,2810,F1", b"Buy,2810,F1", ("F6", "differs_in_trade")),
        (b"Done", b"Rejected", ("3", "block_skipped")),
    ],
)
def test_allocations_must_agree_with_their_block(old: bytes, new: bytes, error: tuple[str, str]):
    assert errors(confirmed(NO_TOTAL.replace(old, new), block_rows="yes", tax="none", status="skip")) == [
        error
    ]
