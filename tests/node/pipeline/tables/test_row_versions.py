"""A declared version column orders a table's changes, in whatever order its files arrive."""

from collections.abc import Iterator

import pytest
from scenes.messages.own_documents import Drafted
from scenes.messages.table_links import Link, add, list_sides, table

pytestmark = pytest.mark.heavy


def write(key: str, rows: str) -> bytes:
    """rows: each as action, version and quantity, such as "NEW 1 600; AMEND 2 500"."""
    cells = (one.split() for one in rows.split(";"))
    lines = (f"T-101,{action},{version.strip('-')},Buy,F1,{size}" for action, version, size in cells)
    return table(f"{key},Action,Version,Side,Fund,Quantity", *lines)


@pytest.fixture(scope="module", params=["Trade Ref", "Allocation ID"])
def keyed(request, tmp_path_factory) -> Iterator[tuple[str, Link]]:
    sample = write(request.param, "NEW 1 600")
    with add(tmp_path_factory.mktemp("versions"), sample, "--column=version=Version") as link:
        yield request.param, link


LOWER = "but version"
CASES = {
    "in order": (["NEW 1 600", "AMEND 2 500", "AMEND 3 400"], [400], ""),
    "a late correction": (["NEW 1 600", "AMEND 3 400", "AMEND 2 500"], [400], LOWER),
    "ten is above nine": (["NEW 1 600", "AMEND 9 400", "AMEND 10 500"], [500], ""),
    "behind one that changed nothing": (["NEW 1 600", "AMEND 3 600", "AMEND 2 500"], [600], LOWER),
    "in one file": (["NEW 1 600", "AMEND 3 400; AMEND 2 500"], [400], ""),
    "a cancellation in one file": (["NEW 1 600", "AMEND 3 400; CANCEL 2 400"], [600], LOWER),
    "below a rejected one": (["NEW 1 600", "AMEND 3 many", "AMEND 2 500"], [600], "and was rejected"),
    "the rejected one again": (["NEW 1 600", "AMEND 3 many", "AMEND 2 500", "AMEND 3 400"], [400], "many"),
    "a correction ahead of its trade": (["AMEND 2 500", "NEW 1 600"], [500], "T-101"),
    "a change of that booking": (["AMEND 3 400", "NEW 1 600", "AMEND 2 500"], [400], LOWER),
    "that booking with its change": (["AMEND 2 500", "NEW 1 600", "NEW 1 600; AMEND 2 500"], [500], "T-101"),
    "a corrected booking": (["NEW 1 many", "NEW 1 600"], [600], "many"),
    "the rejected version as new": (["AMEND 2 500", "NEW 1 600", "NEW 2 500"], [500], "T-101"),
    "a growing file": (["NEW 1 600", "AMEND 3 400", "NEW 1 600; AMEND 2 500; AMEND 3 400"], [400], ""),
    "a late cancellation": (["NEW 1 600", "AMEND 3 600", "CANCEL 2 600"], [600], LOWER),
    "a cancellation that is not counted": (["NEW 1 600", "AMEND 2 500", "CANCEL 2 500"], [], ""),
    "a cancellation without one": (["NEW 1 600", "AMEND 2 500", "CANCEL - 500"], [], ""),
    "a cancellation ahead of its trade": (["CANCEL 3 500", "NEW 1 600"], [], "T-101"),
    "a return to earlier figures": (["NEW 1 600", "AMEND 2 500", "AMEND 3 400", "AMEND 4 500"], [500], ""),
    "a correction without one": (["NEW 1 600", "AMEND - 500"], [600], "“Version” is missing"),
    "no number": (["NEW 1 600", "AMEND two 500"], [600], "two"),
}


@pytest.mark.parametrize(("files", "quantities", "cause"), CASES.values(), ids=CASES)
def test_a_lower_version_changes_nothing(keyed, files, quantities, cause):
    key, first = keyed
    with first.restart() as link:
        for rows in files:
            link.send(write(key, rows))
        told = link.take_rejections()
        assert [int(messages[0].block.quantity) for _, messages in list_sides(link)] == quantities, told
        assert cause in told if cause else not told


def test_a_numbered_correction_that_has_overtaken_its_booking_is_applied_with_it(tmp_path):
    with add(tmp_path, write("Trade Ref", "NEW 1 600"), "--column=version=Version") as link:
        sent = [link.send(write("Trade Ref", one)) for one in ("AMEND 2 500", "NEW 1 600")]
        assert sent == [[], ["F1=600", "F1=500"]]


def test_a_lower_version_adds_no_fund_to_the_higher_one_above_it(tmp_path):
    def write_funds(*rows: str) -> bytes:
        return table("Trade Ref,Side,Action,Version,Fund,Quantity", *(f"T-101,Buy,{one}" for one in rows))

    booked = write_funds("NEW,1,F1,600")
    with add(tmp_path, booked, "--column=version=Version") as link:
        link.send(booked)
        late = ("AMEND,2,F1,300", "AMEND,2,F2,300")
        assert link.send(write_funds("AMEND,3,F1,500", *late)) == []
        assert link.send(write_funds("AMEND,3,F1,500", "AMEND,3,F2,100", *late)) == ["F1=500 F2=100"]


@pytest.mark.parametrize(
    ("rows", "given", "field"),
    [
        ("NEW 1 600; AMEND 2 500", (), "version"),
        ("NEW 1 600; AMEND 2 500", ("ignored=Version",), "ignored"),
        ("NEW 1 600", (), "ignored"),
        ("NEW 1 600; AMEND 2 500; AMEND 1 400", (), "ignored"),
    ],
)
def test_the_draft_asks_about_a_version_and_takes_it_only_if_the_sample_proves_it(rows, given, field):
    drafted = Drafted(write("Trade Ref", rows), *given)
    assert (drafted.source.rule.columns["Version"], drafted.questions) == (field, [])
    assert ("column:Version" in drafted.survey.optional) is (field == "ignored" and not given)
