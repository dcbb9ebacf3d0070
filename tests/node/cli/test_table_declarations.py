"""A firm declares its cells once, descriptive cells stop no trade, and a bad row stops only its own deal."""

import json
from contextlib import contextmanager
from datetime import date
from decimal import Decimal
from pathlib import Path

import pytest
from scenes.messages.question_files import read_details, read_questions
from scenes.messages.table_links import MANAGER, Link, list_sides
from scenes.nodes.running_node import yakujo

from adapters.formats.delimited.cell_values import split_affix
from adapters.formats.delimited.date_patterns import read_patterned_date
from node.consortium.setup.settings import load_settings
from node.operations.enrolment.planned_node import PlannedNode

pytestmark = pytest.mark.heavy
SECURITIES = """isin,name,kind,ticker,market,currency
US0378331005,Apple Inc,share,AAPL,XNAS,USD
US1729674242,Citigroup Inc,share,C,XNYS,USD
US02079K3059,Alphabet Inc Class A,share,GOOGL,XNAS,USD
US02079K1079,Alphabet Inc Class C,share,GOOG,XNAS,USD
US1912161007,The Coca-Cola Company,share,KO,XNYS,USD
US1910981026,Coca-Cola Consolidated Inc,share,COKE,XNAS,USD
US03784Y2000,Apple Hospitality REIT Inc,share,APLE,XNYS,USD
"""
USUAL = {
    "Trade Date": "2026-11-20",
    "Settle Date": "2026-11-23",
    "Broker": "Example Securities",
    "Side": "Buy",
    "Fund": "F1",
    "Quantity": "600",
    "Price": "10",
    "Currency": "USD",
    "ISIN": "US0378331005",
}
CITI, SECOND = {"ISIN": "US1729674242", "Price": "70", "Quantity": "50"}, {"Fund": "F2", "Quantity": "400"}


def write(*rows: dict[str, str | None]) -> bytes:
    headings = [name for name, text in (USUAL | rows[0]).items() if text is not None]
    lines = [headings, *([(USUAL | row).get(name, "") for name in headings] for row in rows)]
    return "".join(",".join(one) + "\n" for one in lines).encode()


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def add(*given: bytes | str) -> tuple[int, str]:
    """Draft the client from a folder of samples, with answers and options. Open questions end the text."""
    if not Path("sp1").exists():
        Path("securities.csv").write_text(SECURITIES)
        Path("days").mkdir()
        yakujo("init", "sp1")
        yakujo("data", "securities", "import", "securities.csv", "sp1")
    for number, raw in enumerate(one for one in given if isinstance(one, bytes)):
        Path(f"days/day{number}.csv").write_bytes(raw)
    options = (one if one[0] == "-" else f"--answer={one}" for one in given if isinstance(one, str))
    done = yakujo(
        "client", "add", "desk", "sp1", "--sample=days", f"--institution={MANAGER}", "--replace", *options
    )
    asked = (
        f"{key}=? {' '.join(row.values())}" for key, row in read_questions().items() if not row["Answer"]
    )
    return done.returncode, " ".join((*(done.stdout + done.stderr).split(), read_details(), *asked))


@contextmanager
def connect(*given: bytes | str):
    code, said = add(*given)
    assert not code, said
    plan = PlannedNode(Path("sp1"), load_settings(Path("sp1/node.toml")), MANAGER)
    with plan.run(plan.drafts) as run:
        yield Link(plan, run)


def read_amounts(link: Link, *rows: dict) -> list[tuple[Decimal, Decimal]]:
    funds = (fund for item in link.parse(write(*rows)) for fund in item.submission.messages[1].funds)
    return [(one.commission.amount, one.net.amount) for one in funds]


def test_a_unit_beside_a_figure_holds_only_for_the_cells_that_have_it():
    sample = write({"Commission": ".04e"}, SECOND | {"Commission": ".04e"})
    code, said = add(sample)
    assert code == 1
    assert ".04e → .04" in said
    with connect(sample, "strip:Commission: e=per_share") as link:
        rows = {"Commission": ".04e"}, SECOND | {"Commission": "15"}
        assert read_amounts(link, *rows) == [(24, 6024), (15, 4015)]
        assert "strip:Commission: b=" in link.read(write({"Commission": "5b"}))[0]
        assert "rounding:Commission=" in link.read(write({"Commission": ".035e", "Quantity": "7"}))[0]


def test_a_net_amount_of_unrounded_parts_is_sent_as_their_sum_once_declared():
    row = {"Trade ID": "T1", "Allocation ID": "A1", "Action": "NEW", "Gross Amount": "6000.00"}
    row |= {"Commission": "5.38", "Net Amount": "6005.39"}
    code, said = add(write(row))
    assert code == 1
    assert "unrounded_parts:Net Amount=?" in said
    assert "6005.39 → 6005.38" in said
    with connect(write(row), "unrounded_parts:Net Amount=yes") as link:
        assert read_amounts(link, row) == [(Decimal("5.38"), Decimal("6005.38"))]
        assert link.send(write(row | {"Net Amount": "6005.40"})) == []
        assert link.send(write(row | {"Commission": "0", "Net Amount": "6000.01"})) == []
        assert link.send(write(row)) == ["F1=600"]
        assert link.send(write(row | {"Action": "CANCEL"})) == ["cancel"]


def test_unrounded_amounts_follow_the_declared_rounding_and_must_still_add_up():
    row = {"Commission": "5.3856", "Exchange Fee": "0.979", "Net Amount": "6006.3646"}
    said = add(write(row))[1]
    assert all(f"rounding:{heading}=?" in said for heading in row)
    assert "5.3856 → 5.39" in said
    answers = "rounding:Commission=half_up", "rounding:Exchange Fee=up", "rounding:Net Amount=sum"
    with connect(write(row), *answers) as link:
        assert read_amounts(link, row) == [(Decimal("5.39"), Decimal("6006.37"))]
        assert read_amounts(link, row | {"Side": "Sell", "Net Amount": "5993.6354"})[0][1] == Decimal(
            "5993.63"
        )
        assert link.send(write(row | {"Net Amount": "6016.3646"})) == []


@pytest.mark.parametrize("declared", [(), ("rounding:Net Amount=sum",)])
def test_a_net_amount_that_the_firm_has_rounded_is_not_rounded_again(declared):
    # 6,000.00 + 6.16 + 1.96, which is the fee rounded up.
    row = {"Gross Amount": "6000", "Commission": "6.16", "Exchange Fee": "1.9532", "Net Amount": "6008.12"}
    with connect(write(row), "rounding:Exchange Fee=up", *declared) as link:
        assert read_amounts(link, row)[0][1] == Decimal("6008.12")
        assert read_amounts(link, row | {"Side": "Sell", "Net Amount": "5991.88"})[0][1] == Decimal("5991.88")
        assert link.send(write(row | {"Net Amount": "6008.10"})) == []
        # The total of the unrounded parts becomes their rounded sum only if the firm has said so.
        total = row | {"Net Amount": "6008.11"}
        if declared:
            assert read_amounts(link, total)[0][1] == Decimal("6008.12")
        else:
            assert link.send(write(total)) == []


def test_a_net_amount_stays_if_the_gross_amount_is_rounded_and_not_stated():
    # 308 x 228.1234 = 70,262.01, less 6.16 and 1.96.
    row = {"Side": "Sell", "Quantity": "308", "Price": "228.1234", "Commission": "6.16"}
    row |= {"Exchange Fee": "1.953283878", "Net Amount": "70253.89"}
    with connect(write(row), "rounding:Exchange Fee=up", "rounding:Net Amount=sum") as link:
        assert read_amounts(link, row)[0][1] == Decimal("70253.89")
        assert link.send(write(row | {"Net Amount": "70263.89"})) == []


def test_an_answer_is_saved_although_the_last_sample_proves_it():
    row = {"Quantity": "1505", "Commission": "30.10", "Levied": "2.99"}
    days = {"Price": "71.235", "Net Amount": "107241.77"}, {"Price": "71.25", "Net Amount": "107264.34"}
    code, said = add(*(write(row | one) for one in days), "--column=other_fee=Levied", "amount_unit:Levied=1")
    assert not code, said


def test_dates_codes_and_values_are_read_as_declared():
    row = {"Trade Date": "20_11_26", "Fund": "ACC/F1", "Currency": "Bucks", "Price": "@10"}
    said = add(write(row))[1]
    assert all(one in said for one in ("20_11_26 → 2026-11-20", "value:Currency: Bucks=?", "ACC/F1 → F1"))
    answers = "date_pattern:Trade Date=DD_MM_YY", "strip:Fund: ACC/=yes", "value:Currency: Bucks=USD"
    with connect(write(row), *answers) as link:
        [item] = link.parse(write(row | {"Fund": "ACC/F2", "Trade Date": "19_11_26"}))
        [sent] = item.submission.messages
        assert (sent.terms.trade_date, sent.allocations[0].account.code) == (date(2026, 11, 19), "F2")
        assert (sent.block.price.value, sent.block.price.currency) == (10, "USD")
        assert link.send(write(row | {"Trade Date": "46346"})) == []


@pytest.mark.parametrize(
    ("text", "pattern", "day"),
    [
        ("10427", "MMDDYY", date(2027, 1, 4)),
        ("4JAN27", "DDMMMYY", date(2027, 1, 4)),
        ("4.1.2027 kl. 9", "DD.MM.YYYY*", date(2027, 1, 4)),
        ("4.1.2027", "DD.MM.YY*", None),
        ("2027111", "YYYYMMDD", None),
        ("310227", "DDMMYY", None),
    ],
)
def test_a_pattern_reads_only_dates_that_fit_it(text, pattern, day):
    assert read_patterned_date(text, pattern) == day


def test_stripping_leaves_sign_and_decimal_mark_to_the_number():
    texts = ("c.04", "Rs.50", "ca -5", "5-x", "1O0")
    assert [*map(split_affix, texts)] == [("c", ".04"), ("Rs.", "50"), ("ca", "-5"), None, None]


def test_a_side_can_cancel_or_leave_out_its_row_and_the_receipt_counts_it():
    trade, cash = {"Ref": "T1"}, {"Ref": "T9", "Side": "Forex credit", "ISIN": ""}
    bust = trade | {"Side": "Cancel Buy"}
    sample, answers = write(trade, cash, bust), ("status:Side: Cancel Buy=cancel", "side_code:Cancel Buy=buy")
    assert "status:Side: Cancel Buy=?" in add(sample)[1]
    with connect(sample, *answers, "side_code:Forex credit=leave_out") as link:
        read, receipt = link.read(write(trade, cash, cash))
        assert read == "buy F1=600"
        assert "Rows left out as no trades or outdated: 2. Lines: 3, 4." in receipt
        assert [link.send(write(one)) for one in (trade, cash, bust)] == [["F1=600"], [], ["cancel"]]
        assert not link.take_rejections()
        assert link.send(write({"Ref": "T2", "Side": "Cancel Sell"})) == []


def test_a_name_stops_only_if_it_fits_another_security():
    def name(ticker, text):
        return write({"ISIN": None, "Symbol": ticker, "Name": text})

    with connect(name("AAPL", "Apple Inc")) as link:
        assert link.read(name("GOOGL", "ALPHABET INC-A")) == ["buy F1=600"]
        for other in ("Citigroup Inc", "CITIGROUP INC COM NEW", "ALPHABET INC-A", "CITIGRO"):
            assert link.send(name("AAPL", other)) == [], other
        assert link.read(name("KO", "COCA-COLA CO/THE")) == ["buy F1=600"]
        for wrong in (("COKE", "COCA COLA CO"), ("GOOG", "ALPHABET INC-CL A"), ("AAPL", "APPLE HOSP REIT")):
            assert link.send(name(*wrong)) == [], wrong


def test_an_unread_column_asks_about_words_and_about_new_codes_where_it_was_constant():
    row = {"Dom": "US", "Misc": "", "Investment": "AAPL", "Venue": "XNAS"}
    sample = write(row, row | SECOND | {"Dom": "IN"})
    ignored = (f"--column=ignored={one}" for one in ("Dom", "Misc", "Investment"))
    with connect(sample, *ignored) as link:

        def is_read(cells):
            return link.read(write(row | cells))[0].startswith("buy")

        assert is_read(CITI | {"Investment": "C"})
        assert is_read({"Venue": "PTS", "Desk": "East"})
        assert is_read({"Dom": "CA"})
        assert not is_read(CITI | {"Investment": "C", "Misc": "C"})
        for cells in (
            {"Dom": "VOID"},
            {"Misc": "X"},
            {"Investment": "C"},
            {"Venue": "CFD"},
            {"Broker": "MSCO"},
        ):
            assert not is_read(cells), cells


def test_a_unit_follows_its_column_to_another_place():
    with connect(write({"Commission": "0.04"}), "amount_unit:Commission=per_share") as link:
        assert read_amounts(link, {"Desk": "East", "Commission": "0.05"}) == [(30, 6030)]


def test_an_amount_proves_a_share_in_a_table_that_may_also_have_bonds():
    row = {"Commission": "5", "Accrued Interest": "0", "Net Amount": "6005"}
    with connect(write(row)) as link:
        assert read_amounts(link, row | {"ISIN": "US5949181045"}) == [(5, 6005)]
        assert "in which unit is the price" in link.read(write(row | {"ISIN": "US91282CJL63"}))[0]


FAULTS = (
    {"Fund": "F9"},
    {"Side": "Q7"},
    {"Price": "1O.0"},
    {"ISIN": "US0378331006"},
    {"Broker": "Exmaple"},
    {"Trade Date": "2026-11-31"},
    {"Price": "100"},  # only its gross amount shows that
)


def test_a_bad_row_without_a_key_stops_its_own_deal_and_the_corrected_file_books_it_once():
    first, second, other = {"Gross": "6000"}, SECOND | {"Gross": "4000"}, CITI | {"Gross": "3500"}
    with connect(write(first, second)) as drafted:
        for fault in FAULTS:
            with drafted.restart() as link:
                assert link.send(write(first, second | fault, other)) == ["F1=50"], fault
                assert "These lines are not applied: 2, 3." in link.take_rejections()
                assert link.send(write(first, second, other)) == ["F1=600 F2=400"]
                assert not link.take_rejections()
                assert sorted(sent[0].block.quantity for _, sent in list_sides(link)) == [50, 1000]
                unrelated = {"ISIN": "US1912161007", "Price": "1", "Gross": "600"}
                assert link.send(write(unrelated, unrelated | {"Fund": "F2"}, other)) == ["F1=600 F2=600"]
                assert "If they are a further trade" in link.take_rejections()
        assert drafted.send(write(first, second | {"ISIN": "?", "Price": "?"}, other)) == []
        assert "The whole file is rejected" in drafted.take_rejections()


def test_a_doubtful_cancellation_without_a_key_stops_its_rebooking_in_another_security():
    with connect(write({"Storno": "N"})) as link:
        rebooked = {"ISIN": "US02079K3059", "Storno": "N"}
        assert link.send(write({"Storno": "J"}, rebooked, CITI | {"Storno": "N"})) == ["F1=50"]


def test_a_german_action_column_is_recognised_and_its_codes_are_asked_once():
    new = {"Referenz": "DM110", "Aktion": "Neu"}
    assert "action_code:Neu" in add(write(new))[1]
    with connect("action_code:Neu=new", "action_code:Änderung=amend", "action_code:Storno=cancel") as link:
        assert link.send(write(new)) == ["F1=600"]
        link.send(write(new | {"Aktion": "Änderung", "Quantity": "500"}))
        assert [sent[0].block.quantity for _, sent in list_sides(link)] == [500]
        link.send(write(new | {"Aktion": "Storno", "Quantity": "500"}))
        assert not list(list_sides(link))


def test_aktion_may_also_be_the_side():
    with connect(sample := write({"Side": None, "Aktion": "Verkauf"})) as link:
        assert [one.submission.messages[0].terms.side for one in link.parse(sample)] == ["sell"]


def test_a_new_cash_row_is_asked_about_and_stops_no_trade():
    cash = {"Side": "Journal", "ISIN": "", "Quantity": "", "Price": "", "Name": "JOURNAL FRM 123"}
    with connect(write(trade := {"Name": "Apple Inc"})) as link:
        assert link.send(write(trade, cash)) == ["F1=600"]
        assert "status:Side: Journal=" in link.take_rejections()


def test_all_samples_are_asked_about_and_tried():
    days = write({}), write(CITI | {"Side": "7"})
    assert "side_code:7=?" in add(*days)[1]
    assert "trades: 2; rejected messages: 0;" in add(*days, "side_code:7=sell")[1]
    assert "day1.csv, line 2, Price" in add(days[0], write({"Price": "1O0"}))[1]
    assert "day1.csv has other columns" in add(days[0], write({"Desk": "East"}))[1]


def test_a_code_that_only_follows_the_security_is_not_taken_as_the_key():
    rows = {"Ref": "EQ1"}, {"Ref": "EQ1", "Price": "11"}, CITI | {"Ref": "EQ2"}
    assert "column:Ref=?" in add(write(*rows))[1]
    assert "reference=Ref" in add(write(rows[0], rows[0] | SECOND, rows[2]))[1]


def test_a_blotter_is_tried_as_its_link_reads_it():
    code, said = add(write({"Price": "1O0"}), "--blotter")
    assert code == 1
    assert "line 2, Price" in said.partition("is not ready")[2]
    assert add(write({}, {}), "--blotter")[0] == 0
    done = yakujo("map", "try", "days/day0.csv", "--client=sp1/onboarding/desk.toml", "--json")
    assert [one["rejected"] for one in json.loads(done.stdout)["messages"]] == [False, False]
