"""A comparison lists each message with a trade, or with the cause of its rejection. Model-written FIX 4.4."""

import pytest

import yakujo

TERMS = (
    "54=1|55=[N/A]|48=JP3633400001|22=4|207=XTKS|15=JPY|453=2|448=EXSCJPJT|447=B|452=1|448=EXAMJPJT|447=B|452=9|"
    "75=20270106|64=20270108|60=20270106-06:00:00|"
)


def fix(kind, body, terms=TERMS):
    body = f"35={kind}|49=FIRM|56=YAKUJO|34=1|52=20270106-06:31:00.000|{terms}{body}"
    raw = f"8=FIX.4.4|9={len(body)}|{body}".replace("|", "\x01").encode()
    return raw + b"10=%03d\x01\n" % (sum(raw) % 256)


def fund(price):
    return f"53=1000|6={price}|78=1|79=F1|80=1000|12=0|13=3|153={price}|154={1000 * price}|"


def allocate(name, price=2000, change="71=0"):
    return fix("J", f"70={name}|{change}|626=1|857=0|{fund(price)}")


def confirm(name, price=2000, cites=""):
    amounts = f"6={price}|381={1000 * price}|12=0|13=3|118={1000 * price}|"
    return fix("AK", f"664={name}|666=0|773=2|665=4|{cites}862=1|528=A|863=1000|79=F1|80=1000|{amounts}")


def report(name, price=2000, cites=""):
    return fix("AS", f"755={name}|{cites}71=0|794=4|87=3|857=0|{fund(price)}")


def affirm(name):
    return fix("AU", f"664={name}|75=20270106|60=20270106-06:00:00|940=3|", "")


CASES = {
    "a new block at another price": (
        [allocate("A1")],
        [confirm("C1"), report("B2", 2100)],
        [("agreed", ("C1",), ("A1",)), ("unpaired", ("B2",), ())],
        [],
    ),
    "a block that the matching rejects": (
        [allocate("A1")],
        [confirm("C1"), report("B2", 2100, "70=A1|")],
        [("agreed", ("C1",), ("A1",))],
        ["B2"],
    ),
    "a repeated confirmation": (
        [allocate("A1")],
        [report("B1", cites="70=A1|"), confirm("C1", cites="70=A1|")],
        [("agreed", ("B1", "C1"), ("A1",))],
        [],
    ),
    "a replaced allocation": (
        [allocate("A1", 1900), allocate("A2", change="71=1|72=A1")],
        [confirm("C1")],
        [("agreed", ("C1",), ("A2", "A1"))],
        [],
    ),
    "a trade that only one file has, and cancels": (
        [allocate("A1"), allocate("A2", 2100), allocate("A3", 2100, "71=2|72=A2")],
        [confirm("C1")],
        [("agreed", ("C1",), ("A1",)), ("unpaired", (), ("A2", "A3"))],
        [],
    ),
    "nothing readable in the other file": (
        [allocate("A1")],
        [confirm("C1", 0)],
        [("unpaired", (), ("A1",))],
        ["file"],
    ),
}


def compare(investor, broker):
    return yakujo.compare(
        yakujo.read(b"".join(investor), sender="investor"), yakujo.read(b"".join(broker), sender="broker")
    )


@pytest.mark.parametrize(("investor", "broker", "trades", "rejected"), CASES.values(), ids=CASES)
def test_each_message_is_listed_or_rejected(investor, broker, trades, rejected):
    found = compare(investor, broker)
    assert [(one.verdict, one.broker, one.investor) for one in found.trades] == trades
    assert (
        list({one.text.removesuffix(")").split()[-1].lstrip("("): None for one in found.problems}) == rejected
    )


def test_an_affirmation_is_listed_with_its_trade_or_rejected():
    found = compare([allocate("A1"), affirm("C1"), affirm("C9")], [confirm("C1")])
    [trade], [problem] = found.trades, found.problems
    assert (len(trade.investor), problem.rule, found.matches) == (2, "unknown_reference", False)


def test_a_rejected_second_use_of_a_reference_changes_no_verdict():
    found = compare([allocate("A1")], [confirm("C1"), confirm("C1", 2700)])
    assert ([one.verdict for one in found.trades], len(found.problems)) == (["agreed"], 1)


def test_a_confirmation_with_its_affirmation_is_agreed():
    assert [one.verdict for one in compare([affirm("C1")], [confirm("C1")]).trades] == ["agreed"]
