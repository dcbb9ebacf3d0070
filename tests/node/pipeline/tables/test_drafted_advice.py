"""A drafted client can cancel or is told that it cannot, and no advice doubles a trade."""

import pytest
from scenes.messages.own_documents import Drafted, as_csv, fund, trade
from scenes.messages.table_links import MANAGER
from scenes.nodes.running_node import yakujo

from node.onboarding.new_client.contract_text import iter_other_causes, list_remarks

BOOKED = "T-101 F1=600 F2=400"
OMNIBUS = as_csv(trade("T-101", fund("038000111", 1000), fund("F1", 600), fund("F2", 400)))


def test_an_account_that_totals_the_others_is_asked_about_and_not_called_a_fund():
    client = Drafted(OMNIBUS)
    assert client.questions == ["block_rows_of:038000111"]
    assert not list(iter_other_causes(client.survey))


@pytest.mark.parametrize("answer", ["@block_rows_of:038000111=yes", "@block_rows=yes"])
def test_only_the_declared_account_is_a_block(answer):
    client = Drafted(OMNIBUS, answer)
    assert client.read(OMNIBUS) == [BOOKED]
    assert "add up to 900" in client.read(OMNIBUS.replace(b",400", b",300"))[0]
    assert "block_rows_of:F9" in client.read(OMNIBUS.replace(b"038000111", b"F9"))[0]


@pytest.mark.parametrize(
    ("shares", "is_asked"),
    [
        ({"F9": 500, "F1": 500}, True),
        ({"F7": 300, "F8": 200, "F9": 500}, True),
        ({"F1": 500, "F9": 500}, False),
        ({"F9": 500, "F8": 500}, False),
        ({"F9": 900, "F1": 600, "F2": 400}, False),
        ({"F1": 500, "F2": 500}, False),
    ],
    ids=str,
)
def test_a_new_fund_is_rarely_taken_for_a_block(shares, is_asked):
    raw = as_csv(trade("T-101", *(fund(*one) for one in shares.items())))
    assert Drafted(raw).questions == ["block_rows_of:F9"] * is_asked


def test_a_link_without_blocks_has_an_unknown_fund_and_no_question():
    assert Drafted(as_csv(trade())).read(OMNIBUS)[0].startswith("rejected Account")


@pytest.mark.parametrize(
    ("code", "answer"), [("A", "cancel_buy"), ("CXL", "cancel"), ("Cancel Buy", "cancel_buy")]
)
def test_a_side_code_can_cancel(code, answer):
    client = Drafted(as_csv(trade()), f"@side_code:{code}={answer}")
    assert client.read(as_csv(trade(Side=code))) == ["cancel T-101"]


def test_the_question_about_a_side_code_offers_cancelling():
    assert (
        "buy|sell|cancel_buy|cancel_sell|cancel" in Drafted(as_csv(trade())).read(as_csv(trade(Side="A")))[0]
    )


@pytest.mark.parametrize("mark", [{"Cancelled": "N"}, {"Cancelled": ""}, {"Status": "Booked"}], ids=str)
def test_an_order_number_beside_a_mark_may_be_the_key(mark):
    raw = as_csv(trade(None, OrderID="O-501", **mark))
    assert Drafted(raw).questions == ["column:OrderID"]
    client = Drafted(raw, "reference=OrderID", f"@status:{min(mark)}: Y=cancel")
    assert client.read(as_csv(trade(None, OrderID="O-501", **{min(mark): "Y"}))) == ["cancel O-501"]


@pytest.mark.parametrize(
    ("sample", "advice"),
    [
        (trade(None, OrderID="O-501"), ["'reference=OrderID'"]),
        (trade(None), ["only on the page"]),
        (trade(), ["until it adds a Status"]),
        (trade(Action="NEW"), []),
    ],
)
def test_a_firm_that_cannot_cancel_is_told(sample, advice):
    remarks = [one for one in list_remarks(Drafted(as_csv(sample)).survey) if "cannot cancel" in one]
    assert all(words in remark for words, remark in zip(advice, remarks, strict=True))


@pytest.mark.heavy
def test_the_rehearsal_passes_no_change_without_a_key(tmp_path):
    (sample := tmp_path / "day.csv").write_bytes(as_csv(trade(None)))
    yakujo("init", node := tmp_path / "sp1")
    done = yakujo("client", "add", "desk", node, "--sample", sample, "--institution", MANAGER)
    assert "Go-live cases: 4 of 11 pass" in done.stdout, done.stdout + done.stderr
    assert next(node.rglob("*.html")).read_text().count("Not by file") == 7


def test_a_column_of_zeros_stays_unread_until_it_has_a_figure():
    def write(*funds, interest=0):
        parts = (
            fund(code, one, Principal=one * 2800, Interest=interest, Fees=5, Cash=one * 2800 - 5)
            for code, one in funds
        )
        return as_csv(trade("T-101", *parts, Side="SELL"))

    client = Drafted(write(("F1", 600), ("F2", 400)), "commission=Fees", "net=Cash")
    assert client.read(write(("F2", 300))) == ["T-101 sell F2=300 commission 5"]
    assert client.read(write(("F2", 300), interest=9))[0].startswith("rejected Interest")


def test_a_short_row_of_an_unknown_fund_is_no_note_to_skip():
    raw = as_csv(trade("T-101", fund("F1", 600))) + b",,,,,,F9,400\n"
    assert Drafted(raw).read(raw)[0].startswith("rejected Account, line 3")


def test_a_field_may_say_whose_side_its_column_has():
    raw = as_csv(trade())
    assert Drafted(raw, "broker_side=Side").read(raw) == ["T-101 sell F1=600 F2=400"]
