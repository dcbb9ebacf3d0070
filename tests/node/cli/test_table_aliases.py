"""A broker's table may name its funds by aliases, also in a cancellation or correction."""

import json

import pytest
from scenes.messages.table_links import MANAGER, TERMS, TOYOTA, add, table
from scenes.nodes.network_setup import RIVAL

pytestmark = pytest.mark.heavy
BROKER = "YAKUJOTRIALBROKER023"
HEADER = "Ref,Action,Side,Fund,Qty,Commission,Consumption Tax,Net Amount"
ALIAS = "00000002"  # of F2, in the example network


def write(action, *shares):
    rows = (f"T1,{action},Buy,{fund},{size},1000,100,{size * 2800 + 1100}" for fund, size in shares)
    return table(HEADER, *rows)


@pytest.fixture(scope="module")
def drafted(tmp_path_factory):
    sample = write("NEW", ("F1", 100), (ALIAS, 300))
    with add(tmp_path_factory.mktemp("aliases"), sample, firm=BROKER, contract="") as link:
        yield link


@pytest.mark.parametrize(
    ("action", "shares", "is_sent"),
    [
        ("CANCEL", [("F1", 100), (ALIAS, 300)], True),
        ("CANCEL", [("F1", 100), ("F2", 300)], True),
        ("CANCEL", [("F1", 300), (ALIAS, 100)], False),
        ("CANCEL", [(ALIAS, 300)], False),
        ("AMEND", [("F1", 100), (ALIAS, 500)], True),
        ("AMEND", [(ALIAS, 400)], False),  # it would drop F1 without saying so
    ],
)
def test_an_alias_counts_as_its_fund(drafted, action, shares, is_sent):
    with drafted.restart() as link:
        assert link.send(write("NEW", ("F1", 100), (ALIAS, 300)))
        sent, rejections = link.send(write(action, *shares)), link.take_rejections()
        assert (bool(sent), bool(rejections)) == (is_sent, not is_sent), rejections


@pytest.mark.parametrize(("size", "expected"), [(300, ["cancel"]), (500, [])])
def test_a_cancellation_without_a_counterparty_may_use_an_alias(tmp_path, size, expected):
    """The broker has two clients, and only the second has that alias."""
    values = f"T1,NEW,Buy,{ALIAS},300,1000,100,841100,{TOYOTA},{MANAGER}"
    trade = dict(zip(f"{HEADER},{TERMS},Counterparty".split(","), values.split(","), strict=True))
    sample = json.dumps([trade]).encode()
    cancellation = json.dumps([{"Ref": "T1", "Action": "CANCEL", "Fund": ALIAS, "Qty": str(size)}]).encode()
    with add(tmp_path, sample, firm=BROKER) as first:
        first.add_first_investor(RIVAL)
        with first.restart() as link:
            assert link.send(sample)
            assert link.send(cancellation) == expected, link.take_rejections()
