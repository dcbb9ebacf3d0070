"""A link with a declared contract: each row replaces the row with its key, and its block is rebuilt."""

import os
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from dataclasses import replace
from functools import cache
from itertools import count
from random import Random
from typing import NamedTuple

import pytest
from scenes.messages.table_links import MANAGER, Link, add, agree_to_all, list_sides

from canonical.message import Cancellation, InvestorCalculation, Role
from node.operations.rehearsal.stand_in import build_missing_messages
from node.pipeline.clients.staff import encode_staff_messages, staff_name
from node.pipeline.history.waiting_messages import list_sources
from node.pipeline.inbound.register.holders import HolderReader

SEEDS = int(os.environ.get("YAKUJO_TABLE_HISTORIES", "2"))
HEADER = "Allocation ID,Action,Fund,Qty,Price,Commission,Side,Trade Date,Settle Date,ISIN,Currency"
CHANGES, STATE = 'key = "allocation_id"', 'key = "allocation_id"\nfiles = "state"'


class Fill(NamedTuple):
    """A row of the firm's book. Its commission is a cent for each share."""

    key: str
    fund: str
    quantity: int
    price: int = 50
    block: str = "T1"


def write(rows: list[tuple[str, Fill]], *, has_blocks: bool = True) -> bytes:
    lines = (
        f"{one.block},"
        * has_blocks
        + f"{one.key},{action},{one.fund},{one.quantity},{one.price},{one.quantity / 100:.2f},"
        "Buy,2026-11-20,2026-11-23,US5949181045,USD"
        for action, one in rows
    )
    return "\n".join(["Ref," * has_blocks + HEADER, *lines, ""]).encode()


@pytest.fixture(scope="module")
def links(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callable[..., Link]]:
    @cache
    def start(contract: str, *, has_blocks: bool) -> Link:
        rows = [("NEW", Fill("AL1", "F1", 100)), ("NEW", Fill("AL2", "F2", 300))]
        folder, sample = tmp_path_factory.mktemp("keyed"), write(rows, has_blocks=has_blocks)
        return stack.enter_context(add(folder, sample, contract=contract))

    with ExitStack() as stack:
        yield start


def list_blocks(link: Link) -> list[dict[tuple[str, int], int]]:
    """List each block's quantities by fund and price, and check the amounts that follow from them."""
    found = []
    # A fund that moves to a new block with equal figures stays in its trade, so a side may have two blocks.
    blocks = (
        [one for one in messages if one.reference == reference]
        for _, messages in list_sides(link)
        for reference in dict.fromkeys(one.reference for one in messages)
    )
    for messages in blocks:
        [funds] = (one.funds for one in messages if isinstance(one, InvestorCalculation))
        assert messages[0].block.quantity == sum(one.quantity for one in funds)
        assert all(one.net.amount == one.quantity * one.price.value + one.quantity / 100 for one in funds)
        found.append({(one.account.code, int(one.price.value)): int(one.quantity) for one in funds})
    return found


def iter_bookings(
    random: Random, book: dict[str, Fill], *, has_blocks: bool, is_state: bool
) -> Iterator[list]:
    """Change the book, and yield the rows of each booking. No row returns to earlier figures."""
    for step in count(1):
        kind = random.choice(("block", "row", "row", "amend", "amend", "price", "rebook", "cancel"))
        fresh = Fill(f"AL{step}", random.choice(("F1", "F2")), 100 + step, 50 + step, f"T{step}")
        old = random.choice(list(book.values())) if book else fresh
        changed = old._replace(fund=fresh.fund, quantity=fresh.quantity)
        if kind == "block" or not book:
            rows = [("NEW", fresh)]
        elif kind == "row":
            rows = [("NEW", changed._replace(key=fresh.key))]
        elif kind == "price":
            moved = [one for one in book.values() if one.block == old.block] if has_blocks else [old]
            rows = [("AMEND", one._replace(price=fresh.price)) for one in moved]
        else:
            rows = [("AMEND", changed) if kind == "amend" else ("CANCEL", old)]
        for action, one in rows:
            book[one.key] = one
            if action == "CANCEL":
                del book[one.key]
        yield rows
        if kind == "rebook" and old.key not in book and not is_state:
            book[old.key] = changed
            yield [("NEW", changed)]


@pytest.mark.heavy
@pytest.mark.parametrize("seed", range(SEEDS))
@pytest.mark.parametrize("has_blocks", [True, False])
@pytest.mark.parametrize("contract", [CHANGES, STATE], ids=["changes", "state"])
@pytest.mark.parametrize("is_same_day", [True, False])
def test_any_history_ends_with_the_firms_trades(
    links, monkeypatch, contract: str, seed: int, *, has_blocks: bool, is_same_day: bool
):
    """A file starts anywhere in what was sent, so files grow, overlap or follow on. Any part comes again."""
    if not is_same_day:  # each file comes on another day
        monkeypatch.setattr(HolderReader, "_is_recent", lambda *_: False)
    random, book, log, files = Random(f"{contract} {has_blocks} {seed}"), {}, [], []
    bookings = iter_bookings(random, book, has_blocks=has_blocks, is_state=contract == STATE)

    def export(start: int, end: int) -> bytes:
        rows = [row for booking in log[start:end] for row in booking]
        if contract == STATE:
            rows = list({one.key: (action * (action == "CANCEL"), one) for action, one in rows}.values())
            random.shuffle(rows)
        return write(rows, has_blocks=has_blocks)

    with links(contract, has_blocks=has_blocks).restart() as link:
        for _ in range(6):
            start = random.choice((0, len(log), random.randint(0, len(log))))
            log += (next(bookings) for _ in range(random.randint(1, 4)))
            files.append(export(start, len(log)))
            cut = files[-1] if contract == STATE else export(*sorted(random.sample(range(len(log) + 1), 2)))
            for at, file in enumerate((files[-1], random.choice(files) + b"\n" * random.randint(0, 1), cut)):
                print(file.decode(), link.send(file), rejections := link.take_rejections())
                assert at or not rejections
                if seed % 2:
                    agree_to_all(link)
                blocks = list_blocks(link)
                booked = (Counter({(one.fund, one.price): one.quantity}) for one in book.values())
                assert sum(map(Counter, blocks), Counter()) == sum(booked, Counter())
                assert not has_blocks or len(blocks) == len({one.block for one in book.values()})


ROWS = {
    "a": Fill("AL1", "F1", 600),
    "b": Fill("AL1", "F1", 500),
    "c": Fill("AL1", "F1", 550),
    "0": Fill("AL1", "F1", 0),
    "?": Fill("AL1", "F9", 600),
    "p": Fill("AL1", "F1", 600, price=51),
    "t": Fill("AL1", "F1", 600, block="T2"),
    "f": Fill("AL3", "F1", 170),
    "x": Fill("AL2", "F2", 400),
    "y": Fill("AL2", "F2", 300),
    "k": Fill("", "F1", 600),
}
ACTIONS = {"+": "NEW", "~": "AMEND", "-": "CANCEL", "=": ""}
WHOLE_STATE = 'key = "reference"\nfiles = "state"'


def send(link: Link, file: str, *, has_blocks: bool = True) -> list[str]:
    return link.send(
        write([(ACTIONS[sign], ROWS[name]) for sign, name in file.split()], has_blocks=has_blocks)
    )


@pytest.mark.heavy
@pytest.mark.parametrize(
    ("contract", "files", "quantities", "rejection"),
    [
        (CHANGES, "+a +x | ~y", "600 300", ""),
        (CHANGES, "+a +x | -x", "600", ""),
        (CHANGES, "+a +x | ~0", "400", ""),
        (CHANGES, "+a +f | ~b", "670", ""),
        (CHANGES, "+a | ~b | ~a", "600", ""),
        (CHANGES, "+a ~b ~a | +a ~b ~a ~b", "500", ""),
        (CHANGES, "+a | ~b ~x", "500 400", ""),
        (CHANGES, "+a +x | -a -x | +a +y", "600 300", ""),
        (CHANGES, "+a +x | -a -x +a +y | -a", "300", ""),
        (CHANGES, "+? +x | ~a ~x", "600 400", ""),
        (CHANGES, "+? +x | +? +x ~a", "600 400", ""),
        (CHANGES, "+? | -? +a", "600", ""),
        (CHANGES, "+? | -? | +a", "600", ""),
        (CHANGES, "+a +x | -a +t", "400 600", ""),
        (CHANGES, "+k | ~b", "500", ""),
        (CHANGES, "+a +x | +b ~y", "600 400", "received before with other figures"),
        (CHANGES, "+a | =b", "600", "received before with other figures"),
        (CHANGES, "+a | ~b | ~c | ~b", "550", "other figures now"),
        (CHANGES, "+a | ~a | ~c | ~a", "550", "other figures now"),
        (CHANGES, "+a | ~b ~f +x +y | ~c | ~b", "550", "other figures now"),
        (CHANGES, "+a +x | ~p", "600 400", "would differ in price"),
        (CHANGES, "+a | ~f", "600", "has the key AL3"),
        (CHANGES, "+a | -b", "600", "differs from the row in force"),
        (CHANGES, "+a | -a +a", "600", "which is later"),
        (CHANGES, "-a | +a", "", "sent a cancellation"),
        (CHANGES, "+a | +t", "600", "belongs to T1"),
        (CHANGES, "+k | +a +f", "600", "does not know the key"),
        (STATE, "=a =x | =y", "600 300", ""),
        (STATE, "=a =x | =a -y", "600", ""),
        (WHOLE_STATE, "=a | -b", "", ""),
        (STATE, "~a -x", "600", ""),
        (STATE, "=a | +b", "600", "received before with other figures"),
        (STATE, "=a =b", "", "received before with other figures"),
        (STATE, "=a | =b | =a", "500", "other figures now"),
        (WHOLE_STATE, "=a =x | =b =x", "500 400", ""),
        (WHOLE_STATE, "=a =x | =b", "600 400", "would remove fund F2"),
        (WHOLE_STATE, "=a =x | =b =x | =x =a", "500 400", "other figures now"),
        (WHOLE_STATE, "=a | -a | =b", "", "sent a cancellation"),
    ],
)
def test_a_correction_has_the_verdict_of_the_manual(links, contract, files, quantities, rejection):
    with links(contract, has_blocks=True).restart() as link:
        for file in files.split("|"):
            print(link.take_rejections(), send(link, file))
            agree_to_all(link)
        told, in_force = (
            link.take_rejections(),
            (one for block in list_blocks(link) for one in block.values()),
        )
        assert sorted(map(str, in_force)) == sorted(quantities.split()), told
        assert rejection in told if rejection else not told, told


@pytest.mark.heavy
@pytest.mark.parametrize("contract", [STATE, WHOLE_STATE])
def test_a_number_that_restarts_each_day_overwrites_no_trade(links, contract: str):
    with links(contract, has_blocks=True).restart() as link:
        link.send(write([("", ROWS["a"])]).replace(b"11-20", b"11-19"))
        assert send(link, "=b") == []
        assert "received before" in link.take_rejections()


@pytest.mark.heavy
def test_the_bust_of_an_equal_fill_does_not_cancel_the_first(links):
    with links('key = "none"', has_blocks=False).restart() as link:
        assert [send(link, one, has_blocks=False) for one in ("+k", "=k", "-k")] == [["F1=600"], [], []]
        assert "have no key" in link.take_rejections()


@pytest.mark.heavy
@pytest.mark.parametrize("means", ["cancellation", "consent"])
def test_a_kept_row_does_not_undo_a_change_by_other_means(links, means: str):
    with links(CHANGES, has_blocks=True).restart() as link:
        send(link, "+a +x")
        first = link.run.submissions[-1].messages[0]
        if means == "cancellation":
            parties, fund = {"broker": first.broker, "investor": first.investor}, first.allocations[1].account
            cancellation = Cancellation(reference="C1", cancels="T1", account=fund, **parties)
            link.run.receive(staff_name(MANAGER), encode_staff_messages([cancellation]))
        else:
            agree_to_all(link)
            old = link.run.submissions[-1].messages[0].reference
            [item] = link.parse(write([("NEW", ROWS["a"]), ("NEW", ROWS["y"])]))
            stated = build_missing_messages(item.submission.messages, None)[Role.BROKER]
            amendment = [replace(one, reference="B2", replaces=old) for one in stated]
            link.run.receive(staff_name(first.broker.lei), encode_staff_messages(amendment))
            link.run.assume_answers(first.broker.lei, (), {})
        assert link.take_rejections() == ""
        assert send(link, "~b") == []
        assert "changed by other means" in link.take_rejections()


@pytest.mark.heavy
@pytest.mark.parametrize(
    ("files", "waiting"), [("+? +x | -x", 2), ("+? +x | -? -x", 0), ("+a | +x | ~? | +a", 1)]
)
def test_rows_that_wait_for_a_fund_end_only_with_their_own_keys(links, files: str, waiting: int):
    with links(CHANGES, has_blocks=True).restart() as link:
        link.run._clients["desk"].settings = link.client.settings  # a dry run's own client never waits
        for file in files.split("|"):
            send(link, file)
        link.run._resume_waiting(MANAGER)
        assert len(list_sources(link.run.connection)) == waiting
