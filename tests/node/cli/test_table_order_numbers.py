"""A table's order number is the client's only if its heading or its mapping says so."""

import pytest
from scenes.messages.table_links import add, table


@pytest.mark.heavy
@pytest.mark.parametrize(
    ("heading", "options", "marks"),
    [
        ("Order ID", (), ["unowned_from_investor"]),
        ("ClOrdID", (), []),
        ("Order ID", ("--column=order=Order ID",), []),
    ],
)
def test_a_vague_heading_names_no_owner(tmp_path, heading, options, marks):
    sample = table(f"Ref,{heading},Side,Fund,Qty", "T1,N77,Buy,F1,100")
    with add(tmp_path, sample, *options) as link:
        [item] = link.parse(sample)
    links = [(one.kind, one.value) for one in item.submission.messages[0].links]
    assert links == [(kind, "N77") for kind in ("client_order", *marks)]
