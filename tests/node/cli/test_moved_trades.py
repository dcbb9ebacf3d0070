"""A row that names another broker is never booked beside the trade that has its key."""

from collections.abc import Callable, Iterator
from contextlib import ExitStack
from functools import cache

import pytest
from scenes.messages.table_links import Link, add, agree_to_all, list_sides, table

from node.workflow.uploads.stopped_files import StoppedFiles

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
        *((one, files, "A", MOVED) for one in STATES for files in ("=A | =B", "+A | ~B", "=A | -B")),
        *((one, files, "B", "") for one in STATES[:3] for files in ("=A | -B | -A +B", "-A =B | -A =B")),
        *(
            (one, f"=A | =B | {remedy}", "B", "")
            for one in STATES[:3]
            for remedy in ("-A | =B", "-A +B", "=B -A", "-A ~B | -A ~B")
        ),
        *((one, "+A | +B | =A | =B", "AB", "") for one in STATES if one not in ("row", "number")),
        ("number", "+A | +B", "A", MOVED),
        ("0.6.0", "=A | =B", "A", MOVED),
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


@pytest.mark.parametrize("other", ["Buy,F1,500", "Buy,F2,600", "Sell,F1,600"])
def test_two_counterparties_may_have_different_trades_under_one_number(links, other):
    with links(*LAYOUTS["number"][:2]).restart() as link:
        assert link.send(write_rows("Ref", "T1,NEW,{A},Buy,F1,600"))
        agree_to_all(link)
        assert link.send(write_rows("Ref", "T1,NEW,{B}," + other))


@pytest.mark.parametrize(
    ("second", "is_booked"),
    [
        (("F2,300,1000", "F1,600,1001"), False),
        (("F1,600,1001", "F2,300,1000"), False),
        (("F2,300,1000", "F3,600,1001"), False),
        (("F2,300,1000", "F1,600,1000", "F1,600,1001"), True),
        (("F2,300,1000", "F1,500,1001"), True),
        (("F2,400,1002", "F1,600,1001"), True),
        (("F1,600,1001",), True),
    ],
    ids=[
        "in place",
        "and moved",
        "to another fund",
        "a further slice",
        "another quantity",
        "another file",
        "a file of its own",
    ],
)
def test_a_file_that_comes_again_books_no_repriced_row_on_top(tmp_path, second, is_booked):
    def write_file(*rows: str) -> bytes:
        lines = (
            f"{BROKERS['A']},{'Sell' if 'F2' in one else 'Buy'},{one},JP3633400001,2026-11-20,2026-11-25"
            for one in rows
        )
        return "\n".join(("Broker,Side,Fund,Qty,Price,ISIN,Trade Date,Settlement Date", *lines, "")).encode()

    first = write_file("F2,300,1000", "F1,600,1000")
    with add(tmp_path, write_file("F1,600,1000")) as link:
        assert len(link.send(first)) == 2
        agree_to_all(link)
        link.send(write_file(*second))
        prices = [one.block.price.value for _, messages in list_sides(link) for one in messages[:1]]
        assert (1001 in prices) is is_booked, link.take_rejections()


def write_rows(headings: str, *rows: str) -> bytes:
    return table(f"{headings},Action,Broker,Side,Fund,Qty", *(one.format(**BROKERS) for one in rows))


def test_a_cancellation_that_names_the_new_broker_stops_its_rebooking(links):
    headings = "Ref,Allocation ID"
    booked = write_rows(headings, "B1,AL1,Filled,{A},Buy,F1,700", "B1,AL2,Filled,{A},Buy,F2,500")
    moved = write_rows(headings, "B1,AL2,Cancelled,{B},Buy,F2,500", "C1,AL4,Filled,{B},Buy,F2,500")
    with links(ROW_STATE, headings).restart() as link:
        assert link.send(booked) == ["F1=700 F2=500"]
        agree_to_all(link)
        assert link.send(moved) == link.send(moved) == []
        told = link.take_rejections()
        assert MOVED in told
        assert "may rebook what row 2 cancels" in told


@pytest.mark.parametrize("grows", [False, True])
def test_a_booking_without_a_block_number_goes_on_with_the_cancellation_that_stopped_it(links, grows):
    headings, answers = "Allocation ID", {"action_code:RV": "cancel"}
    booked = ("AL1,NEW,{A},Buy,F1,700", "AL2,NEW,{A},Buy,F2,500")
    moved = ("AL2,RV,{A},Buy,F2,500", "AL4,NEW,{B},Buy,F2,500")
    files = [(*booked, moved[0]), (*booked, *moved)] if grows else [moved]
    with links('key = "allocation_id"', headings).restart() as link:
        assert link.send(write_rows(headings, *booked)) == ["F1=700 F2=500"]
        agree_to_all(link)
        assert not any(link.send(write_rows(headings, *rows)) for rows in files)
        link.view.network_state = link.run.parser.directory.state  # with the second broker
        for expected in (["F1=700", "F2=500"], []):
            arrivals = list(StoppedFiles(link.view, link.client).build_arrivals("proposal", answers))
            assert [sent for one in arrivals for sent in link.send(one.raw)] == expected
