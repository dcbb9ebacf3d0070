"""Which rebookings a manager's earlier allocation stands for, with a model-written row for each clause.

`journal_notation` explains the texts.
"""

from journal_notation import deals, read_entries

from canonical.journal.rebookings import collect_allocated_rebookings

AGREED = "J A:600 B:400; S A:600 B:400; match S J"
CANCELLED = f"{AGREED}; cancel S request; end"


@deals(
    another_price=(f"{CANCELLED}; S2 A:600 B:400 price=110; affirm S2 T2", "T2"),
    a_lower_quantity=(f"{CANCELLED}; S2 A:600 B:300; affirm S2 T2", "T2"),
    a_higher_quantity=(f"{CANCELLED}; S2 A:600 B:500; affirm S2 T2", ""),
    no_quantity_is_kept=(f"{CANCELLED}; S2 A:500 B:300; affirm S2 T2", ""),
    a_further_fund=(f"{CANCELLED}; S2 A:600 C:400; affirm S2 T2", ""),
    another_side=(f"{CANCELLED}; S2 sell; affirm S2 T2", ""),
    another_order=("J order=O1; S order=O1; match S J; end; S2 order=O2; affirm S2 T2", ""),
    the_trade_stands=(f"{AGREED}; S2; affirm S2 T2", ""),
    the_allocation_is_cancelled=(f"{AGREED}; cancel J request; end; S2; affirm S2 T2", ""),
    an_allocation_that_was_never_agreed=("J; S2 price=110; affirm S2 T2", ""),
    an_earlier_trade=(f"S2; affirm S2 T2; {CANCELLED}", ""),
    rebooked_twice=(f"{CANCELLED}; S2; affirm S2 T2; S3; affirm S3 T3", "T2"),
    the_first_rebooking_is_cancelled=(f"{CANCELLED}; S2; affirm S2 T2; end T2; S3; affirm S3 T3", "T3"),
)
def test_an_allocation_stands_for_one_rebooking(text, expected):
    assert " ".join(sorted(collect_allocated_rebookings(read_entries(text)[0]))) == expected
