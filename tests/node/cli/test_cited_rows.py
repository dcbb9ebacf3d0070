"""In a table with block numbers, a row may cite the row that it cancels or replaces."""

import pytest
from scenes.messages.table_links import MANAGER, add, agree_to_all, list_sides, table

from canonical.identifiers import FundAccount
from node.core.store.raw_table import StoredArrival
from node.pipeline.clients.fingerprints import digest_item
from node.pipeline.funds.records import Fund, FundChange
from node.pipeline.inbound.long_arrivals import SliceCursor

HEADER = "Ref,Allocation ID,Action,Orig ID,Fund,Qty,Side"
BOOKED = ("T1,R1,NEW,,F1,600", "T1,R2,NEW,,F2,400", "T5,R9,NEW,,F1,70")
CHANGES = {
    "cancel one": ("T1,R3,CANCEL,R1,F1,600", "F2=400 | F1=70"),
    "cancel both": ("T1,R3,CANCEL,R1,F1,600 T1,R4,CANCEL,R2,F2,400", "F1=70"),
    "amend one": ("T1,R3,AMEND,R1,F1,500", "F1=500 F2=400 | F1=70"),
    "amend both": ("T1,R3,AMEND,R1,F1,500 T1,R4,AMEND,R2,F2,300", "F1=500 F2=300 | F1=70"),
    "rebook": ("T1,R3,CANCEL,R1,F1,600 T1,R4,NEW,,F1,500", "F1=500 F2=400 | F1=70"),
    "only the rebooking cites": ("T1,R1,CANCEL,,F1,600 T1,R4,NEW,R1,F1,500", "F1=500 F2=400 | F1=70"),
    "cite the amendment": ("T1,R3,AMEND,R1,F1,500 / T1,R4,AMEND,R3,F1,200", "F1=200 F2=400 | F1=70"),
    "cite the first again": ("T1,R3,AMEND,R1,F1,500 / T1,R4,AMEND,R1,F1,200", "F1=200 F2=400 | F1=70"),
    "cancel the amendment": ("T1,R3,AMEND,R1,F1,500 / T1,R3,CANCEL,,F1,500", "F2=400 | F1=70"),
    "rebook a block": ("T6,R3,CANCEL,T5,F1,70 T6,R4,NEW,T5,F1,80", "F1=600 F2=400 | F1=80"),
    "cite a block": ("T6,R3,AMEND,T5,F1,80", "F1=600 F2=400 | F1=80"),
}
"""The rows of later files, with a slash between two files, and the blocks that are then in force."""


def write(*rows: str) -> bytes:
    return table(HEADER, *(f"{one},Buy" for one in rows))


@pytest.fixture(scope="module")
def drafted(tmp_path_factory):
    with add(tmp_path_factory.mktemp("cited"), write(*BOOKED[:2])) as link:
        yield link


def list_blocks(link) -> set[str]:
    blocks = (messages[0].allocations for _, messages in list_sides(link))
    return {" ".join(sorted(f"{one.account.code}={int(one.quantity)}" for one in block)) for block in blocks}


@pytest.mark.parametrize("grows", [False, True])
@pytest.mark.parametrize("name", CHANGES)
def test_only_the_cited_row_changes_and_no_old_file_undoes_that(drafted, name, grows):
    changes, expected = CHANGES[name]
    files = [BOOKED]
    for rows in changes.split("/"):
        files.append((*(files[-1] if grows else ()), *rows.split()))
    with drafted.restart() as link:
        for rows in files:
            link.send(write(*rows))
        assert (link.take_rejections(), list_blocks(link)) == ("", set(expected.split(" | ")))
        for rows in reversed(files):
            link.send(write(*rows) + b"\n")
        assert list_blocks(link) == set(expected.split(" | "))


WAITING = "T1,R1,NEW,,F1,600 T1,R2,NEW,,F9,400"
QUEUED = "SELECT (SELECT COUNT(*) FROM outbox), (SELECT COUNT(*) FROM submission)"
WHILE_WAITING = {
    "cite each row": ("/ T1,R3,AMEND,R1,F1,500 / T1,R4,AMEND,R2,F9,300", "F1=500 F9=300"),
    "amend by its own key": ("/ T1,R1,AMEND,,F1,500", "F1=500 F9=400"),
    "cancel the unknown fund": (f"/ {WAITING} T1,R3,CANCEL,R2,F9,400", "F1=600"),
    "two blocks change their order": (
        f"T2,R5,NEW,,F1,60 T2,R6,NEW,,F9,40 / {WAITING} T1,R3,AMEND,R2,F9,300 T2,R7,AMEND,R6,F9,30",
        "F1=600 F9=300 | F1=60 F9=30",
    ),
}


@pytest.fixture(scope="module")
def released(tmp_path_factory):
    """A client whose mapping is as 0.7.0 saved it."""
    with add(
        tmp_path_factory.mktemp("released"), write(*BOOKED[:2]), contract='key = "allocation_id"'
    ) as link:
        yield link


def send_waiting(link, files: str, *, before_upgrade: bool = False) -> None:
    """Send files that may wait. before_upgrade: name their trades by position, as 0.7.0 did."""
    link.run._clients["desk"].settings = link.client.settings  # a dry run's own client never waits
    with pytest.MonkeyPatch.context() as patch:
        for module in ("table_client", "message_parser") if before_upgrade else ():
            patch.setattr(f"node.pipeline.clients.{module}.digest_source", lambda *at: digest_item(*at[:2]))
        for rows in files.split("/"):
            link.send(write(*rows.split()))


def add_fund(link, code: str) -> None:
    fund = Fund(investor=MANAGER, account=FundAccount(code=code))
    link.run.change_standing_data(MANAGER, (), [FundChange(fund=fund)])
    for _ in range(2):
        link.run._resume_waiting(MANAGER)


@pytest.mark.parametrize("client", ["drafted", "released", "released before the upgrade"])
@pytest.mark.parametrize("name", WHILE_WAITING)
def test_no_change_of_a_waiting_block_is_lost(request, name, client):
    changes, expected = WHILE_WAITING[name]
    with request.getfixturevalue(client.split()[0]).restart() as link:
        send_waiting(link, f"{WAITING} {changes}", before_upgrade="upgrade" in client)
        add_fund(link, "F9")
        assert (link.take_rejections(), list_blocks(link)) == ("", set(expected.split(" | ")))
        send_waiting(link, changes.rpartition("/")[2])
        assert list_blocks(link) == set(expected.split(" | "))
        assert len(list(list_sides(link))) == len(expected.split(" | "))


@pytest.mark.heavy
@pytest.mark.parametrize("codes", ["F8 F9", "F9 F8"])
@pytest.mark.parametrize("before_upgrade", [False, True])
def test_a_file_is_resent_while_a_part_of_it_still_waits(released, codes, before_upgrade):
    last = f"{WAITING} T1,R3,AMEND,R2,F9,300 T2,R7,AMEND,R6,F8,30"
    with released.restart() as link:
        send_waiting(
            link, f"{WAITING} T2,R5,NEW,,F1,60 T2,R6,NEW,,F8,40 / {last}", before_upgrade=before_upgrade
        )
        for code in codes.split():
            add_fund(link, code)
            send_waiting(link, last)
        assert (list_blocks(link), len(list(list_sides(link)))) == ({"F1=600 F9=300", "F1=60 F8=30"}, 2)


def test_a_rebooking_that_waits_across_the_upgrade_finds_its_cancellation(released):
    with released.restart() as link:
        send_waiting(link, "T5,R9,NEW,,F1,70 / T6,R4,NEW,,F9,70 T5,R9,CANCEL,,F1,70", before_upgrade=True)
        add_fund(link, "F9")
        assert (link.take_rejections(), list_blocks(link)) == ("", {"F9=70"})


@pytest.mark.parametrize("in_slices", [False, True])
def test_a_file_that_is_read_again_after_the_upgrade_repeats_nothing(released, in_slices):
    with released.restart() as link:
        send_waiting(link, " ".join(BOOKED), before_upgrade=True)
        connection, processor = link.run.connection, link.run._intake
        [row] = connection.execute("SELECT id, client, digest, bytes FROM raw WHERE client = 'desk'")
        items, before = link.run._parse(raw := StoredArrival(*row)), connection.execute(QUEUED).fetchone()
        if in_slices:
            cursor = SliceCursor(connection, raw, items, {})
            processor.process_slice(connection, [(raw, items)], cursor, 10)
        else:
            processor.process_batch(connection, [(raw, items)])
        assert connection.execute(QUEUED).fetchone() == before


def test_an_agreed_block_is_amended_by_a_citing_row(drafted):
    with drafted.restart() as link:
        link.send(write(*BOOKED))
        agree_to_all(link)
        assert link.send(write("T1,R3,CANCEL,R1,F1,600")) == ["F2=400"]
        assert link.run.submissions[-1].messages[0].replaces == "T1"


@pytest.mark.parametrize(
    "rows",
    [
        "T1,R3,CANCEL,R2,F1,600",  # other figures
        "T1,R3,CANCEL,R9,F1,70",  # a row of another block
        "T7,R3,AMEND,R1,F1,500",
        "T1,R3,NEW,R1,F1,500",  # the cited row still stands
        "T1,R1,NEW,,F1,600 T1,R3,NEW,R1,F1,500",
        "T1,R3,AMEND,R1,F1,500 T1,R4,AMEND,R2,F2,300 T1,R5,AMEND,R9,F1,80",
        "T1,R3,CANCEL,R8,F1,600 T1,R4,NEW,R8,F1,500",  # no such row
        "T6,R3,CANCEL,T1,F1,600 T6,R4,NEW,,F1,500",  # only a part of the cited block
    ],
)
def test_a_doubtful_citation_changes_nothing(drafted, rows):
    with drafted.restart() as link:
        link.send(write(*BOOKED))
        assert link.send(write(*rows.split())) == []
        assert link.take_rejections()
