"""A broker's table may name its funds by aliases, also in a cancellation or correction."""

import pytest
from scenes.messages.table_links import add, table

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
