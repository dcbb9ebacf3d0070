"""A faulty keyed row stops only the blocks that it may belong to, and the answer names what is stopped."""

import re
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from functools import cache

import pytest
from scenes.messages.table_links import Link, add, list_sides

pytestmark = pytest.mark.heavy
USUAL = {
    "Action": "NEW",
    "Side": "Buy",
    "ISIN": "US5949181045",
    "Broker": "Example Securities",
    "Price": "10",
    "Currency": "USD",
    "Trade Date": "2026-11-20",
    "Settle Date": "2026-11-23",
}
A = {"Allocation ID": "7770201", "Fund": "F1", "Qty": "600"}
B = {"Allocation ID": "7770202", "Fund": "F2", "Qty": "400"}
C = {"Allocation ID": "7770301", "Fund": "F1", "Qty": "100"}
CANCEL, AMEND, FILLED = {"Action": "CANCEL"}, {"Action": "AMEND"}, {"Action": ""}
RIVAL, NO_SIDE, APPLE, DEARER = {"Broker": "MSCO"}, {"Side": "Q7"}, {"ISIN": "US0378331005"}, {"Price": "11"}


def write(*rows: dict[str, str]) -> bytes:
    lines = [USUAL | rows[0], *((USUAL | one).values() for one in rows)]
    return "".join(",".join(one) + "\n" for one in lines).encode()


def list_quantities(link: Link) -> list[int]:
    return sorted(int(messages[0].block.quantity) for _, messages in list_sides(link))


@pytest.fixture(scope="module")
def links(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callable[..., Link]]:
    @cache
    def start(**block: str) -> Link:
        folder, contract = tmp_path_factory.mktemp("faulty"), 'key = "allocation_id"\nfiles = "state"'
        return stack.enter_context(add(folder, write(A | block, B | block), contract=contract))

    with ExitStack() as stack:
        yield start


CASES = {
    "cancellations beside a rival's trade": ([[A, B], [A | CANCEL, B | CANCEL, C | RIVAL | APPLE]], [], [C]),
    "a rival's trade": ([[A, B, C | RIVAL | APPLE]], [1000], [C]),
    "a rival's trade with equal terms": ([[A, B, C | RIVAL]], [1000], [C]),
    "no side, another security": ([[A | FILLED, B | FILLED, C | FILLED | NO_SIDE | APPLE]], [1000], [C]),
    "no side, equal terms": ([[A, B | NO_SIDE, C | DEARER]], [100], [A, B]),
    "no security": ([[A, B | {"ISIN": "US5949181046"}, C | DEARER]], [100], [A, B]),
    "a negative price": ([[A, B | {"Price": "-10"}, C | APPLE]], [100], [A, B]),
    "a wrong year": ([[A, B | {"Trade Date": "2062-11-20"}, C | DEARER]], [100], [A, B]),
    "an unknown fund": ([[A, B | {"Fund": "F9"}, C | DEARER]], [100], [A, B]),
    "the corrected file": ([[A, B | NO_SIDE, C | DEARER], [A, B, C | DEARER]], [100, 1000], []),
    "its key further up": ([[A, B, B | AMEND | RIVAL]], [], [A, B]),
    "rebooked with a rival": ([[A], [A | CANCEL, A | RIVAL]], [], [A]),
    "a rebooking of a faulty cancellation": ([[A], [A | CANCEL | NO_SIDE, C | DEARER]], [600], [A, C]),
}


@pytest.mark.parametrize(("files", "quantities", "stopped"), CASES.values(), ids=CASES)
def test_a_faulty_row_stops_only_its_blocks(links, files, quantities, stopped):
    with links().restart() as link:
        link.run._clients["desk"].settings = link.client.settings  # a dry run's own client never waits
        for rows in files:
            link.take_rejections()
            link.send(write(*rows))
        told = link.take_rejections()
        assert list_quantities(link) == quantities, told
        assert set(re.findall(r"777\d{4}", told)) == {one["Allocation ID"] for one in stopped}, told


def test_a_block_keeps_its_source_when_a_faulty_row_above_joins_another(links):
    before, after = (links().parse(write(A, one, C | DEARER)) for one in (B | NO_SIDE, B))
    assert {one.source for one in before} & {one.source for one in after} == {after[-1].source}
    assert before[-1].source == after[-1].source


def test_a_row_that_has_lost_a_cell_stops_the_blocks_in_its_security(links):
    rows = A | {"Ref": "T1"}, B | {"Ref": "T1", "Side": "LOST"}, C | APPLE | {"Ref": "T2"}
    with links(Ref="T1").restart() as link:
        assert link.send(write(*rows).replace(b"LOST,", b"").replace(b"400,T1", b"400,T1,T9")) == [
            "F1=100"
        ], link.take_rejections()


def test_the_rejection_of_a_whole_file_says_so(links):
    with links().restart() as link:
        assert link.send(write(A, C | {"Allocation ID": "", "ISIN": "?", "Price": "?"})) == []
        assert "whole file is rejected, including any corrections" in link.take_rejections()


@pytest.mark.parametrize("block", [{}, {"Ref": "T1"}])
@pytest.mark.parametrize("action", [AMEND, FILLED])
def test_a_move_to_an_unknown_broker_says_how_to_cancel_the_trade(links, block, action):
    with links(**block).restart() as link:
        for change in ({}, action | RIVAL):
            link.send(write(A | block | change, B | block | change))
        assert "still stands, and is held if these rows may change it. To cancel it" in link.take_rejections()
        assert list_quantities(link) == [1000]
        assert link.send(write(A | block | CANCEL, B | block | CANCEL)) == ["cancel"]
