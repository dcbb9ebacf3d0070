"""A firm's book changes and is exported in several styles. The trades in force must always equal the book."""

import os
from collections import Counter
from collections.abc import Iterator
from decimal import Decimal
from itertools import count, product
from random import Random
from typing import NamedTuple

import pytest
from scenes.messages.table_links import Link, add, agree_to_all, list_sides

from canonical.message import InvestorCalculation

pytestmark = pytest.mark.heavy
SEEDS = int(os.environ.get("YAKUJO_TABLE_HISTORIES", "1"))
HEADER = "Allocation ID,Action,Side,Fund,Qty,Price,Commission,Trade Date,Settle Date,ISIN,Currency"
NUMBERS = "Ref,Orig Trade ID,"


class Trade(NamedTuple):
    """A purchase, with each fund's quantity. settles: the day of the month."""

    quantities: tuple[int, ...] = (100,)
    price: Decimal = Decimal("50.25")
    commission: int = 1
    settles: int = 23

    def write(self, action: str, number: str = "", ids: str = "") -> list[str]:
        """Write a row for each fund. The second pays 100 times the commission."""
        return [
            f"{number}{ids and f'{ids}-{fund}'},{action},Buy,F{fund},{quantity},{self.price},"
            f"{self.commission * 100 ** (fund - 1)}.00,2026-11-20,2026-11-{self.settles},US5949181045,USD"
            for fund, quantity in enumerate(self.quantities, start=1)
            if quantity
        ]


def build_file(rows: list[str], *, is_numbered: bool) -> bytes:
    return "\n".join([NUMBERS * is_numbered + HEADER, *rows, ""]).encode()


@pytest.fixture(scope="module")
def links(tmp_path_factory: pytest.TempPathFactory) -> Iterator[dict[bool, Link]]:
    def start(number: str):
        sample = build_file(Trade((100, 300)).write("NEW", number, "AL"), is_numbered=bool(number))
        return add(tmp_path_factory.mktemp("history"), sample, contract="")

    with start("T1,,") as numbered, start("") as unnumbered:
        yield {True: numbered, False: unnumbered}


def count_in_force(link: Link) -> Counter[Trade]:
    return Counter(
        Trade(
            (0,) * (funds[0].account.code == "F2") + tuple(fund.quantity for fund in funds),
            one.funds[0].price.value,
            funds[0].commission.amount / (100 if funds[0].account.code == "F2" else 1),
            one.terms.settlement_date.day,
        )
        for _, messages in list_sides(link)
        for one in messages
        if isinstance(one, InvestorCalculation)
        and (funds := sorted(one.funds, key=lambda fund: fund.account.code))
    )


def iter_bookings(random: Random, style: str, export: str) -> Iterator[tuple[list[str], Counter[Trade]]]:
    """Yield the rows of one booking after another, with the book after it. No figures recur."""
    book, numbers = dict[int, Trade](), dict[int, str]()

    def write(key: int, action: str, *, renumber: str = "") -> list[str]:
        number = f"{renumber},{numbers[key]}," if renumber else f"{numbers[key]},,"
        numbers[key] = renumber or numbers[key]
        return book[key].write(action, number * ("number" in style), f"AL{key}" * (style == "allocation IDs"))

    for step in count(2):
        kind = random.choice(("new", "amend", "rebook", "rebook", "cancel")) if book else "new"
        key, fresh = step if kind == "new" else random.choice(list(book)), f"T{step}"
        old = book.setdefault(key, Trade((100, 300)[: random.randint(1, 2)], Decimal(f"{step}0.25")))
        numbers.setdefault(key, fresh)
        changes = (
            {"quantities": (100 + step, *old.quantities[1:])},
            {"price": old.price + Decimal(random.choice(("0.0049", "0.5")))},
            {"commission": step},
            {"settles": old.settles + 1} if old.settles < 25 else {"commission": step},
        )
        rows = write(key, "NEW" if kind == "new" else "CANCEL")
        if kind == "cancel":
            del book[key]
        elif kind != "new":
            book[key] = old._replace(**random.choice(changes))
            if kind == "amend" and style != "no IDs":
                rows = write(key, "AMEND", renumber=fresh * (style == "new numbers"))
            else:
                numbers[key] = fresh if style == "new numbers" else numbers[key]
                rows += write(key, "NEW")
            if export == "growing" and style != "new numbers" and old[1:] == book[key][1:]:
                if kind == "rebook" or style == "allocation IDs":
                    rows = [one for one in rows if ",F1," in one]  # only this fund has changed
        yield rows, Counter(book.values())


@pytest.mark.parametrize("seed", range(SEEDS))
@pytest.mark.parametrize("export", ["growing", "changes"])
@pytest.mark.parametrize(
    ("style", "channel"),
    [*product(("one number", "new numbers", "allocation IDs"), ("send", "upload")), ("no IDs", "upload")],
)
def test_the_trades_in_force_follow_the_book(links, style: str, export: str, channel: str, seed: int):
    random, files, rows = Random(f"{style} {export} {seed}"), [], []
    bookings, is_agreed = iter_bookings(random, style, export), random.random() < 0.5
    with links["number" in style].restart() as link:
        for _ in range(5):
            batch = [next(bookings) for _ in range(random.randint(1, 3) if export == "growing" else 1)]
            rows = [*rows * (export == "growing"), *(row for new, _ in batch for row in new)]
            files.append(build_file(rows, is_numbered="number" in style))
            resent = random.choice(files) + b"\n" * random.randint(0, 1) if channel == "send" else files[-1]
            for file in (files[-1], resent):
                print(file.decode(), getattr(link, channel)(file), link.take_rejections())
                if is_agreed:
                    agree_to_all(link)
                assert count_in_force(link) == batch[-1][1]


VERSIONS = {
    "a": Trade(),
    "b": Trade(price=Decimal("51.25")),
    "c": Trade(commission=2),
    "d": Trade(settles=24),
    "e": Trade(commission=3),
    "r": Trade(price=Decimal("50.2549")),
    "t": Trade((100, 200)),
    "u": Trade((100, 250)),
    "2": Trade((0, 200)),
    "3": Trade((0, 250)),
    "4": Trade((0, 200), Decimal(42)),
    "v": Trade((100, 250), Decimal(41)),
    "0": Trade(price=Decimal(0), commission=0),
}
ACTIONS = {"+": "NEW", "-": "CANCEL", "~": "AMEND"}
CHANGES = (
    # files; the versions in force afterwards; the rejection of the last file
    ("+a | -a +c | -a", "c", None),
    ("+a | -a +d | -a", "d", None),
    ("+a | -a +r | -a", "r", None),
    ("+a | -a +r | -r", "", ""),
    ("+a | -a +c | -c", "", ""),
    ("+a | -a +b | -b +a", "a", ""),
    ("+a | -a | +c", "c", ""),
    ("+a | +c -a", "c", ""),
    ("+r | -a", "", ""),
    ("+r | +r -a", "", ""),
    ("+a | +r -a", "a", "differs from the trade in force"),
    ("+a | -a +a", "a", "which is later"),
    ("+a | +a -a | +a -a +a", "a", ""),
    ("+a | +a -a | +a -a +a | +a -a", "a", None),
    ("+a | +a -a +b -b +a | +a -a +b -b +a -a", "", ""),
    ("+a | -a | +a", "", None),
    ("-a | +a", "", "sent a cancellation"),
    ("+a -a | +a", "", "sent a cancellation"),
    ("+a -a | +c", "c", ""),
    ("+t | -2 | -t +u", "u", ""),
    ("+t | -a", "t", "differs from the trade in force"),
    ("+t | +t -a", "2", ""),
    ("+a | +t -a", "2", ""),
    ("+t -a | +t", "2", None),
    ("+t | +t -2 +3", "u", ""),
    ("+t | +t -2 | +t -2 -a", "", ""),
    ("+t | +t -2 +3 | +t -2 +3 -a -3", "", ""),
    ("+t | +t -r", "t", "differs from the trade in force"),
    ("+t | -a +b", "t", None),
    ("+t | -t +u", "u", ""),
    ("+a | -b +c | -b +c", "a", None),
    ("+a | -b +c | -a +b", "b", ""),
    ("+a | -0", "", ""),
    ("+a | -c", "", ""),
    ("+b | ~a | -c", "", ""),
    ("+a | ~c | -e", "c", "differs from the trade in force"),
    ("+a | -e | +c | -e", "c", None),
    ("+a | ~b | ~a", "a", ""),
    ("+a | ~b -b", "", ""),
    ("+t | ~a -a", "t", "differs from the trade in force"),
    ("+t | +t ~a ~a", "t", "would remove fund F2"),
    ("+a ~b ~c | +a ~b", "c", "other figures now"),
    ("+a | ~b | +a ~b", "b", ""),
    ("+a | -0 | +b | -0", "b", "has replaced this message"),
    ("+a | +a ~b ~c | ~b", "c", "other figures now"),
    ("+a ~b | -b | +a", "", "sent a cancellation"),
    ("+a | -a ~b", "b", ""),
    ("+a | ~b | -b ~b", "b", "which is later"),
    ("+a | +a -a | +a -a +b ~c", "c", ""),
    ("~b | ~b", "", "No trade with this counterparty"),
)


@pytest.mark.parametrize(("files", "in_force", "rejection"), CHANGES)
def test_a_link_applies_a_change_whole_or_not_at_all(links, files, in_force, rejection):
    with links[True].restart() as link:
        for file in files.split("|"):
            rows = [row for sign, name in file.split() for row in VERSIONS[name].write(ACTIONS[sign], "T1,,")]
            print(link.take_rejections(), link.send(build_file(rows, is_numbered=True)))
            agree_to_all(link)
        told = link.take_rejections()
        assert count_in_force(link) == Counter(map(VERSIONS.get, in_force)), told
        assert rejection is None or (rejection in told if rejection else not told), told


@pytest.mark.parametrize("rows", ["-a", "-a +c", "+c -a", "+a -a +b", "~b", "-t +v"])
def test_a_link_changes_no_trade_by_its_figures(links, rows: str):
    with links[False].restart() as link:
        link.send(build_file(Trade().write("NEW"), is_numbered=False))
        agree_to_all(link)
        lines = [row for sign, name in rows.split() for row in VERSIONS[name].write(ACTIONS[sign])]
        assert link.send(build_file(lines, is_numbered=False)) == []
        assert link.take_rejections()


@pytest.mark.parametrize("files", ["+a ~b ~c | ~b", "+a -0 +c | -0"])
def test_an_old_change_is_recognised_from_the_ledger_alone(links, files: str):
    *uploaded, resent = (
        build_file(VERSIONS[name].write(ACTIONS[sign], "T1,,"), is_numbered=True)
        for sign, name in files.replace("|", "").split()
    )
    with links[True].restart() as link:
        for file in uploaded:  # the link has no record of these, as at another provider
            link.upload(file)
            agree_to_all(link)
        assert link.send(resent) == []
        assert "on the page" in link.take_rejections()
        assert count_in_force(link) == {VERSIONS["c"]: 1}


def test_an_old_chain_of_corrections_does_not_undo_a_later_one(links):
    chain = [*VERSIONS["b"].write("AMEND", "T2,T1,"), *VERSIONS["d"].write("AMEND", "T3,T2,")]
    with links[True].restart() as link:
        for rows in (Trade().write("NEW", "T1,,"), chain, VERSIONS["c"].write("AMEND", "T4,T3,")):
            link.upload(build_file(rows, is_numbered=True))
        assert link.send(build_file(chain, is_numbered=True)) == []
        assert count_in_force(link) == {VERSIONS["c"]: 1}


def test_a_rebooking_may_be_written_fund_by_fund(links):
    old, new = VERSIONS["t"], VERSIONS["u"]
    pairs = zip(old.write("CANCEL", "T1,,"), new.write("NEW", "T1,,"), strict=True)
    with links[True].restart() as link:
        link.send(build_file(old.write("NEW", "T1,,"), is_numbered=True))
        assert link.send(build_file([row for pair in pairs for row in pair], is_numbered=True)) == [
            "F1=100 F2=250"
        ]
        assert count_in_force(link) == {new: 1}


@pytest.mark.parametrize(("last", "in_force"), [("AMEND", "c"), ("CANCEL", "")])
def test_a_correction_that_the_file_supersedes_is_not_requested(links, last: str, in_force: str):
    rows = [*VERSIONS["b"].write("AMEND", "T2,T1,"), *VERSIONS[in_force or "b"].write(last, "T3,T2,")]
    with links[True].restart() as link:
        for file in (VERSIONS["a"].write("NEW", "T1,,"), rows, rows):
            assert len(link.send(build_file(file, is_numbered=True))) == 1
            agree_to_all(link)
        assert (count_in_force(link), link.take_rejections()) == (Counter(map(VERSIONS.get, in_force)), "")


@pytest.mark.parametrize("channel", ["send", "upload"])
def test_allocations_join_change_and_leave_a_growing_file(links, channel: str):
    rows = []
    with links[False].restart() as link:
        for sign, name, in_force in ("+aa", "+2t", "~3u", "-a3"):
            rows += VERSIONS[name].write(ACTIONS[sign], ids="AL")
            getattr(link, channel)(build_file(rows, is_numbered=False))
            agree_to_all(link)
            assert (count_in_force(link), link.take_rejections()) == ({VERSIONS[in_force]: 1}, "")


@pytest.mark.parametrize(("action", "name"), [("AMEND", "b"), ("NEW", "t")])
def test_a_correction_by_allocation_id_restores_the_first_figures(links, action: str, name: str):
    removed = [row.replace(",200,", ",0,") for row in VERSIONS[name].write("AMEND", ids="AL")[1:]]
    first, changed = Trade().write("NEW", ids="AL"), VERSIONS[name].write(action, ids="AL")
    with links[False].restart() as link:
        for rows, in_force in (
            (first, "a"),
            (changed, name),
            (Trade().write("AMEND", ids="AL") + removed, "a"),
        ):
            for resent in (b"", b"\n"):
                link.send(build_file(rows, is_numbered=False) + resent)
                agree_to_all(link)
                assert (count_in_force(link), link.take_rejections()) == ({VERSIONS[in_force]: 1}, "")
        link.send(build_file(changed, is_numbered=False) + b"\n")
        agree_to_all(link)
        assert count_in_force(link) == {Trade(): 1}


def test_a_cancellation_with_its_own_number_may_arrive_first(links):
    with links[True].restart() as link:
        for action, number in (("CANCEL", "T2,T1,"), ("NEW", "T1,,")):
            assert link.send(build_file(Trade().write(action, number), is_numbered=True)) == []
        assert "sent a cancellation" in link.take_rejections()


def test_a_rejected_correction_does_not_return_as_a_new_trade(links):
    with links[True].restart() as link:
        link.send(build_file(VERSIONS["t"].write("NEW", "T1,,"), is_numbered=True))
        for action, number in (("AMEND", "T2,T1,"), ("NEW", "T2,,")):
            assert link.send(build_file(VERSIONS["b"].write(action, number), is_numbered=True)) == []


def test_one_fund_and_then_all_are_amended_in_a_growing_file(links):
    rows = []
    with links[True].restart() as link:
        for sign, name, in_force in ("+tt", "~3u", "~vv"):
            rows += VERSIONS[name].write(ACTIONS[sign], "T1,,", "AL")
            link.send(build_file(rows, is_numbered=True))
            assert count_in_force(link) == {VERSIONS[in_force]: 1}


def test_two_allocation_ids_of_one_fund_are_two_trades(links):
    with links[False].restart() as link:
        for action, in_force in (("NEW", 2), ("CANCEL", 0)):
            rows = [row for ids in ("AL", "AM") for row in Trade().write(action, ids=ids)]
            link.send(build_file(rows, is_numbered=False))
            assert count_in_force(link)[Trade()] == in_force


@pytest.mark.parametrize("change", [(b"Buy", b"Sell"), (b"11-20", b"11-19")])
def test_a_fund_is_not_rebooked_while_its_cancellation_is_rejected(links, change):
    with links[True].restart() as link:
        for name, action in (("t", "NEW"), ("2", "CANCEL")):
            link.send(build_file(VERSIONS[name].write(action, "T1,,"), is_numbered=True))
        assert (
            link.send(build_file(VERSIONS["2"].write("NEW", "T2,,"), is_numbered=True).replace(*change)) == []
        )
        assert "still stands" in link.take_rejections()


@pytest.mark.parametrize("channel", ["send", "upload"])
def test_a_complete_row_does_not_take_the_cancellation_of_the_fund_above(links, channel: str):
    rows = [*VERSIONS["a"].write("CANCEL", "T1,,"), *VERSIONS["2"].write("", "T1,,")]
    with links[True].restart() as link:
        link.send(build_file(VERSIONS["t"].write("NEW", "T1,,"), is_numbered=True))
        getattr(link, channel)(build_file(rows, is_numbered=True))
        assert count_in_force(link) == {VERSIONS["t"]: 1}
        rows = [*VERSIONS["a"].write("AMEND", "T1,,"), *VERSIONS["3"].write("", "T1,,")]
        getattr(link, channel)(build_file(rows, is_numbered=True))
        assert count_in_force(link) == {VERSIONS["u"]: 1}
