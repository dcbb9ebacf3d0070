"""A row that names another broker is never booked beside the trade that has its key."""

from collections.abc import Callable, Iterator
from contextlib import ExitStack
from functools import cache

import pytest
from table_links import Link, add, agree_to_all, list_sides, table

pytestmark = pytest.mark.heavy
BROKERS = {"A": "YAKUJOTRIALBROKER023", "B": "YAKUJOTRIALRIVAL0083"}
ACTIONS = {"+": "NEW", "~": "AMEND", "-": "CANCEL", "=": ""}
ROW_STATE = 'key = "allocation_id"\nfiles = "state"'
LAYOUTS = {  # the contract, the key's headings and its cells
    "number": ('key = "reference"\nfiles = "state"', "Ref", "T1"),
    "row of a block": (ROW_STATE, "Ref,Allocation ID", "T1,1"),
    "row": (ROW_STATE, "Allocation ID", "AL1"),
    "short key": (ROW_STATE, "Allocation ID", "1"),
    "0.6.0": ("", "Ref", "T1"),
}
STATES, MOVED = list(LAYOUTS)[:-1], "in force with another counterparty"


def write(headings: str, key: str, file: str) -> bytes:
    rows = (f"{key},{ACTIONS[sign]},{BROKERS[name]},Buy,F1,600" for sign, name in file.split())
    return table(f"{headings},Action,Broker,Side,Fund,Qty", *rows)


@pytest.fixture(scope="module")
def links(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callable[[str, str], Link]]:
    @cache
    def start(contract: str, headings: str) -> Link:
        sample = write(headings, headings.replace("Ref", "T1").replace("Allocation ID", "AL1"), "+A")
        link = stack.enter_context(add(tmp_path_factory.mktemp("moved"), sample, contract=contract))
        link.add_broker(BROKERS["B"])
        return link

    with ExitStack() as stack:
        yield start


@pytest.mark.parametrize(
    ("layout", "files", "brokers", "rejection"),
    [
        *((one, files, "A", MOVED) for one in STATES for files in ("=A | =B", "+A | ~B")),
        *(
            (one, f"=A | =B | {remedy}", "B", "")
            for one in STATES[:3]
            for remedy in ("-A | =B", "-A +B", "=B -A", "-A ~B | -A ~B")
        ),
        *((one, "+A | +B | =A | =B", "AB", "") for one in STATES if one != "row"),
        ("0.6.0", "=A | =B", "AB", ""),
        ("0.6.0", "+A | ~B", "A", "No trade with this counterparty"),
    ],
)
def test_a_trade_moves_only_by_cancelling_and_rebooking(links, layout, files, brokers, rejection):
    contract, headings, key = LAYOUTS[layout]
    with links(contract, headings).restart() as link:
        for file in files.split("|"):
            print(link.take_rejections(), link.send(write(headings, key, file)))
            agree_to_all(link)
        told = link.take_rejections()
        assert sorted(side.broker for side, _ in list_sides(link)) == [BROKERS[one] for one in brokers], told
        assert rejection in told if rejection else not told, told
