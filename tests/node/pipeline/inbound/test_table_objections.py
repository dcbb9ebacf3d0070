"""A table's rejected rows hold the trade that they correct or cancel, but an old file holds nothing.

A case lists files, which `/` separates. A file lists rows, which `;` separates. The trade is then confirmed.
"""

from collections.abc import Callable

import pytest
from scenes.messages.table_links import MANAGER, Link, add, list_sides, table

from canonical.journal.conflicts import OBJECTIONS
from canonical.message import Role
from node.core.store import journal_table
from node.operations.rehearsal.stand_in import build_missing_messages
from node.pipeline.clients.staff import encode_staff_messages, staff_name
from node.pipeline.settlement.checks.conflicts import ConflictReader
from node.pipeline.settlement.records.answered_conflicts import Parties

pytestmark = pytest.mark.heavy
NEW, AMENDED = "T-101,NEW,F1,600", "T-101,AMEND,F1,500"
NUMBERED = {
    f"{NEW} / T-101,AMEND,F1,many": True,
    f"{NEW} / T-101,AMEND,F9,600": True,
    f"{NEW} / T-101,CANCEL,F1,500": True,
    f"{NEW} / T-101,UNDO THAT,F1,600": True,
    f"{NEW} / T-101,NEW,F1,-600": True,
    f"{NEW} / {NEW},Y": True,
    f"{NEW} / {NEW},Y; T-102,NEW,F2,50,Y": True,
    f"{NEW} / {AMENDED},5; T-102,NEW,F2,50,5": True,
    f"{NEW} / T-101,AMEND,F1,many; ,NEW,F2,many": True,
    f"{NEW} / T-101,AMEND,F1,many / {NEW}": True,
    # The number may be mistyped, missing or used again.
    f"{NEW} / T-102,NEW,F1,many": True,
    f"{NEW} / T-102,CANCEL,F1,600": True,
    f"{NEW} / ,CANCEL,F1,500": True,
    f"{NEW} / ,AMEND,F1,many": True,
    f"{NEW} / T-101,NEW,F2,50": True,
    f"{NEW} / T-101,NEW,F1,500": True,
    # Another trade is meant.
    f"{NEW} / T-102,NEW,F2,many": False,
    f"{NEW} / T-102,NEW,F9,600": False,
    f"{NEW} / T-102,CANCEL,F2,600": False,
    f"{NEW}; T-102,NEW,F1,many": False,
    f"T-102,NEW,F1,many / {NEW}": False,
    f"{NEW} / {NEW}; T-102,NEW,F1,many": False,
    # The rejected trade is repaired.
    f"{NEW} / T-102,NEW,F1,many / T-102,NEW,F1,50": False,
    f"{NEW} / T-102,NEW,F1,many / T-102,NEW,F1,50 / T-102,NEW,F1,many": False,
    # The correction comes again.
    f"{NEW} / T-101,AMEND,F1,many / {AMENDED}": False,
    f"{NEW} / T-101,AMEND,F1,many / T-101,AMEND,F1,600": False,
    f"{NEW} / T-101,AMEND,F1,many / {AMENDED} / T-101,AMEND,F1,many": False,
    # An old file, or a growing one with a new column.
    f"{NEW} / {AMENDED} / T-101,AMEND,F1,400 / {NEW}; {AMENDED}": False,
    f"{NEW} / {NEW},5; T-102,NEW,F2,50,5": False,
    f"{NEW} / {AMENDED} / {AMENDED},5; T-102,NEW,F2,50,5": False,
}
BOOKED = "A-101,NEW,F1,600; A-102,NEW,F2,400"
KEYED = {
    f"{BOOKED} / A-102,AMEND,F2,many": True,
    f"{BOOKED} / A-102,CANCEL,F2,300": True,
    f"{BOOKED} / A-102,NEW,F2,400,Y": True,
    f"{BOOKED} / A-103,NEW,F2,many": True,
    f"{BOOKED} / A-103,NEW,F9,many": False,
    f"{BOOKED} / A-103,NEW,F2,many / A-103,NEW,F2,50": False,
    f"{BOOKED} / A-102,AMEND,F2,many / A-102,AMEND,F2,300": False,
    f"{BOOKED} / A-102,AMEND,F2,300 / A-102,AMEND,F2,300; A-103,NEW,F9,many": False,
}


def write(key: str, rows: str) -> bytes:
    """Write a file. A fifth cell is in a column that the sample lacks."""
    listed = rows.split("; ")
    more = (",Deleted" if ",Y" in rows else ",Commission") * (listed[0].count(",") == 4)
    return table(f"Side,{key},Action,Fund,Quantity{more}", *(f"BUY,{row}" for row in listed))


def is_held(link: Link, key: str, case: str, write_file: Callable[[str, str], bytes] = write) -> bool:
    with link.restart() as fresh:
        for rows in case.split(" / "):
            fresh.send(write_file(key, rows))
        for side, messages in list(list_sides(fresh)):
            for role, missing in build_missing_messages(messages, None).items():
                firm = side.broker if role is Role.BROKER else side.investor
                fresh.run.receive(staff_name(firm), encode_staff_messages(missing))
        store = fresh.run.connection
        assert store.execute("SELECT 1 FROM outcome WHERE status = 'MAGR'").fetchall(), case
        deals = journal_table.list_watched(store, MANAGER)
        found = (
            ConflictReader(None).read_deal(store, Parties(*one.watchers.split()), one.deal) for one in deals
        )
        return any(one.cause in OBJECTIONS for own in found for one in own)


@pytest.mark.parametrize(
    ("key", "first", "cases"),
    [("Trade ID", NEW, NUMBERED), ("Allocation ID", BOOKED, KEYED)],
    ids=["trades", "rows"],
)
def test_which_rejected_rows_hold_their_trade(tmp_path, key: str, first: str, cases: dict[str, bool]):
    with add(tmp_path, write(key, first)) as link:
        assert {case: is_held(link, key, case) for case in cases} == cases


VERSIONS = {
    "NEW,1,600 / AMEND,3,many / AMEND,2,500": True,
    "NEW,1,600 / AMEND,3,many / AMEND,2,600": True,
    "NEW,1,600 / AMEND,3,many / CANCEL,2,600": True,
    "NEW,1,600 / AMEND,2,500 / AMEND,3,many / AMEND,2,500.0": True,
    "NEW,1,600 / AMEND,3,400 / AMEND,3,many": True,
    "NEW,1,600 / AMEND,3,many / AMEND,2,500 / AMEND,3,400": False,
    "NEW,1,600 / AMEND,3,400 / AMEND,2,500": False,
    "NEW,1,600 / AMEND,3,400 / AMEND,2,many": False,
    "NEW,1,600 / AMEND,3,400 / CANCEL,2,400": False,
    "NEW,1,600 / AMEND,3,400; AMEND,2,500": False,
}


def write_versions(key: str, rows: str) -> bytes:
    return table(
        f"Side,{key},Fund,Action,Version,Quantity", *(f"BUY,T-101,F1,{one}" for one in rows.split("; "))
    )


@pytest.mark.parametrize("key", ["Trade ID", "Allocation ID"])
def test_a_lower_version_neither_begins_nor_ends_a_hold(tmp_path, key: str):
    with add(tmp_path, write_versions(key, "NEW,1,600"), "--column=version=Version") as link:
        assert {case: is_held(link, key, case, write_versions) for case in VERSIONS} == VERSIONS
        if key == "Trade ID":  # the corrected version may change nothing
            assert not is_held(
                link, key, "NEW,1,600 / AMEND,3,many / AMEND,2,500 / AMEND,3,600", write_versions
            )


FIRST, SECOND = "T-101,NEW,Trade,,BUY,F1,600", "T-102,NEW,Trade,,SELL,F2,50"
SHORT = {
    "T-101,,Cancel": True,
    "T-101,,Cancel,,BUY": True,
    "T-101,,Reversal": True,
    "T-101,,Adj": True,
    "T-101,,,please cancel": True,
    "T-101,AMEND": True,
    f"T-101,,Reversal; {SECOND}": True,
    f"{SECOND}; T-101,,Cancel,,BUY": True,
    f"{SECOND}; T-101,AMEND,Trade": True,
    "T-101,,,,,,0,": True,
    f"T-101,,,,,,0,; {SECOND}": True,
    "T-109,,,,,,0,": False,
    "T-109,,Cancel": False,
    "T-101,,Trade": False,
    "No trades": False,
}


def write_short(key: str, rows: str) -> bytes:
    """Write a file in which only the rows that end with a quantity have the trade's terms."""
    head, *lines = (
        table(f"{key},Action,Type,Comment,Side,Fund,Quantity", *rows.split("; ")).decode().splitlines()
    )
    pairs = zip(rows.split("; "), lines, strict=True)
    return "\n".join([head, *(full if row[-1].isdigit() else row for row, full in pairs), ""]).encode()


def test_a_short_row_that_may_change_a_trade_holds_it_and_stops_no_other(tmp_path):
    with add(tmp_path, write_short("Trade ID", FIRST)) as link:
        assert {one: is_held(link, "Trade ID", f"{FIRST} / {one}", write_short) for one in SHORT} == SHORT
        for rows, sent in {
            f"T-101,,Reversal; {SECOND}": ["F2=50"],
            f"{SECOND}; T-101,,Cancel,,BUY": ["F2=50"],
            f"{SECOND}; T-101,AMEND,Trade": [],  # the file may be cut off
        }.items():
            with link.restart() as fresh:
                fresh.send(write_short("Trade ID", FIRST))
                assert fresh.send(write_short("Trade ID", rows)) == sent, rows


def test_a_rejected_short_row_stops_only_what_may_rebook_its_trade(tmp_path):
    rebooking = "T-103,NEW,Trade,,BUY,F1,500"
    cases = {
        f"T-101,,Cancel; {rebooking}; {SECOND}": ["F2=50"],
        f"{rebooking}; T-101,,Storno; {SECOND}": ["F2=50"],
        f"T-101,,Adj; {rebooking}; {SECOND}": ["F2=50"],
        f"T-101,X; {rebooking}; {SECOND}": ["F2=50"],
        f"T-101,,,,,,0,; {rebooking}; {SECOND}": ["F2=50"],
        f"T-101,CANCEL,,,,,7,; {rebooking}; {SECOND}": ["F2=50"],
        f"T-101,CANCEL; {rebooking}; {SECOND}": ["cancel", "F1=500", "F2=50"],
        f"{rebooking}; T-101,CANCEL; {SECOND}": ["cancel", "F1=500", "F2=50"],
        f"{rebooking}; T-101,CANCEL,,,,,7,; {SECOND}": ["F2=50"],
        f"T-109,,Cancel; {rebooking}; {SECOND}": ["F1=500", "F2=50"],
    }
    found = {}
    with add(tmp_path, write_short("Trade ID", FIRST)) as link:
        for rows in cases:
            with link.restart() as fresh:
                fresh.send(write_short("Trade ID", FIRST))
                found[rows] = fresh.send(write_short("Trade ID", rows))
    assert found == cases


def test_a_change_in_a_file_that_lacks_a_column_holds_its_trade(tmp_path):
    def write_file(key: str, rows: str) -> bytes:
        return write(key, rows) if rows == NEW else table(f"Side,{key},Action,Quantity", f"BUY,{rows}")

    cases = dict.fromkeys(("T-101,CANCEL,600", "T-102,CANCEL,600", "T-101,X,600", "T-101,AMEND,500"), True)
    cases |= {"T-101,NEW,600": False}
    with add(tmp_path, write("Trade ID", NEW)) as link:
        assert {one: is_held(link, "Trade ID", f"{NEW} / {one}", write_file) for one in cases} == cases


BLOCK_ROWS = {
    "NEW,F1,600; NEW,F2,400 / AMEND,F1,many / AMEND,F2,300": True,
    "NEW,F1,600; NEW,F2,400 / AMEND,F1,many / AMEND,F2,300 / AMEND,F1,500": False,
    "NEW,F1,600; NEW,F2,400 / AMEND,F1,many / AMEND,F1,500 / AMEND,F1,many": False,
    "NEW,F1,600; NEW,F2,400 / AMEND,F1,many / AMEND,F1,500 / AMEND,F2,300": False,
}


def write_block(_: str, rows: str) -> bytes:
    lines = (f"BUY,T-101,A-{one.split(',')[1]},{one}" for one in rows.split("; "))
    return table("Side,Trade ID,Allocation ID,Action,Fund,Quantity", *lines)


def test_only_its_own_row_ends_a_rows_hold(tmp_path):
    with add(tmp_path, write_block("", "NEW,F1,600; NEW,F2,400"), contract='key = "allocation_id"') as link:
        assert {one: is_held(link, "", one, write_block) for one in BLOCK_ROWS} == BLOCK_ROWS
        with link.restart() as fresh:
            fresh.send(write_block("", "AMEND,F1,500; AMEND,F2,300"))
            assert fresh.send(write_block("", "NEW,F1,600; NEW,F2,400")) == ["F1=600 F2=400", "F1=500 F2=300"]
