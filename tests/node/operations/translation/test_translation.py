"""Reading, writing and comparing without a node. The messages are model-written."""

import json
import re
import subprocess
import sys
from decimal import Decimal
from functools import cache
from pathlib import Path

import pytest
from scenes.messages.mt_network_rules import find_violations
from scenes.messages.outside_standards import list_violations
from typer.testing import CliRunner

import yakujo
from node.cli.map import map as map_command

SAMPLES = Path(__file__).parents[4] / "conf" / "samples" / "pair"
FORMATS = ("canonical", "fix", "fix42", "fix50sp2", "mt", "iso20022", "csv")
AK = (SAMPLES / "confirmation.fix").read_text()
APPLE = "55=AAPL|48=US0378331005|22=4"
J = f"35=J|70=AL-1|71=0|626=2|857=0|54=1|{APPLE}|53=1000|6=250.10|15=USD"
J += "|75=20261231|64=20270104|78=1|79=GROWTH|80=1000"
PRICED_J = J.replace("626=2", "626=1") + "|12=10|13=3|154=250110"
TWO_FUNDS = J.replace("53=1000", "53=1500").replace("78=1", "78=2") + "|79=VALUE|80=500"
FILL = (
    "8=FIX.4.2|35=8|37=X|11=O|17=E|20=0|150=2|39=2|55=AAPL|54=1|151=0|14=1000|6=250.10|60=20261231-20:01:00"
)
HEAD = "35=AK|664=C|666=0|773=2|665=4|75=20261230|64=20270104|22=4|79=F|"
TRADES = {
    "confirmation": (
        AK,
        {"quantity": "1000", "price": "250.1", "gross": "250100", "commission": "10", "net": "250110"},
    ),
    "pence and stamp duty": (
        f"{HEAD}48=GB00BH4HKS39|54=1|80=1000|15=GBp|6=72.5|381=725|12=1|13=3|479=GBP|136=1|137=3.63|138=GBP|139=5|118=729.63",
        {"price": "0.725", "commission": "1", "fees": "3.63", "net": "729.63"},
    ),
    "bond": (
        f"{HEAD}48=US912828U816|54=2|80=100000|15=USD|423=1|6=99.5|381=99500|159=120.55|118=99620.55",
        {"quantity": "100000", "price": "0.995", "accrued": "120.55", "net": "99620.55"},
    ),
    "allocation": (TWO_FUNDS, {"quantity": "500"}),
    "manager's amounts": (PRICED_J, {"quantity": "1000", "commission": "10", "net": "250110"}),
    "block": (f"{FILL}|15=USD", {"quantity": "1000", "price": "250.1"}),
}


@cache
def translate(text: str, to: str) -> yakujo.Translation:
    translation = yakujo.write(text, to)
    assert translation.problems == ()
    return translation


def read_figure(message, name: str) -> Decimal | None:
    part = (getattr(message, "funds", ()) or getattr(message, "allocations", ()) or [message.block])[-1]
    value = sum(fee.charge.amount for fee in part.fees) if name == "fees" else getattr(part, name, None)
    return getattr(value, "amount", getattr(value, "value", value))


@pytest.mark.heavy
@pytest.mark.parametrize("source", FORMATS)
@pytest.mark.parametrize("trade", TRADES)
def test_each_pair_of_formats_keeps_a_figure_or_names_its_loss(trade, source):
    text, figures = TRADES[trade]
    first = translate(text, source)
    for target in FORMATS:
        second = translate(first.text, target)
        losses = " ".join(note.text for note in (*first.notes, *second.notes) if note.kind == "lost")
        message = yakujo.read(second.text).messages[-1]
        assert message.terms.side == ("sell" if trade == "bond" else "buy")
        for name, expected in figures.items():
            if (found := read_figure(message, name)) is None:
                assert f"{name} {expected}" in losses or "the MT514 has no amounts" in losses, target
            else:
                assert found == Decimal(expected), (target, name)
        raw = second.text.encode()
        assert list_violations(raw.splitlines() if target.startswith("fix") else [raw]) == []
        for mt in second.text.split("$") if "{2:I515" in second.text else ():
            assert find_violations(mt) == []


BARE = re.sub(r"\|(9|10)=\d+", "", AK).strip("|\n")


@pytest.mark.parametrize(
    ("pasted", "count"),
    [
        (AK.replace("|", "\x01"), 1),
        (AK.replace("|", "^A"), 1),
        (AK.replace("|", " | "), 1),
        (AK.encode("utf-16"), 1),
        (AK.encode("utf-8-sig"), 1),
        (AK[AK.index("35=") :], 1),
        (BARE.replace("|", "\r\n"), 1),
        (f"21:05 IN 8=FIX.4.4|9=5|35=0|10=163|\n21:06 IN {AK}21:07 IN {AK}", 2),
        (f"1 {BARE}\n2 {BARE}\n", 2),
    ],
    ids=range(9),
)
def test_pasted_fix_is_read(pasted, count):
    assert [read_figure(message, "net") for message in yakujo.read(pasted).messages] == [250110] * count


@pytest.mark.parametrize(
    ("text", "kind"), [(AK, "MT515"), (J, "MT514"), (f"{FILL}|15=USD", "MT513")], ids=range(3)
)
def test_an_indented_text_block_is_read_as_its_type(text, kind):
    reading = yakujo.read("\n".join(f"    {line}" for line in translate(text, "mt").text.splitlines()[1:-1]))
    assert read_figure(reading.messages[0], "quantity") == 1000
    assert kind in reading.notes[0].text


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        (" \n", "empty"),
        (AK[:-22], "cut off"),
        (AK.replace("|", ""), "not separated"),
        (AK.replace("4.4", "4.1"), "FIX.4.1 is not read"),
        ("8=FIX.4.4|35=D|11=1|", "35=D is an order"),
        ("{1:F01AAAAUS33AXXX0000000000}{2:I541BBBBUS33XXXXN}{4:\n-}", "MT541 is a settlement instruction"),
        (":16R:GENL\n:16S:GENL\n:16R:TRADDET\n:95P::DEAG//AAAAUS33", "MT541 is a settlement instruction"),
        ('<Document xmlns="urn:iso:std:iso:20022:tech:xsd:pacs.008.001.08"/>', "pacs.008 is a payment"),
        ("x" * 4_000_001, "4,000,000 bytes"),
    ],
    ids=range(9),
)
def test_unreadable_input_gets_its_cause(text, cause):
    with pytest.raises(yakujo.YakujoError, match=cause):
        yakujo.read(text)


@pytest.mark.parametrize(
    ("text", "field"),
    [
        (PRICED_J.replace("|15=USD", ""), "15"),
        (J.replace("15=USD", "381=250100"), "15"),
        (J.replace("15=USD", "118=250110"), "15"),
        (AK.replace("US0378331005", "US0378331006"), "48"),
        (AK.replace("118=250110", "118=250111"), "118"),
    ],
    ids=range(5),
)
def test_no_placeholder_hides_a_fault(text, field):
    translation = yakujo.write(text, "mt")
    assert (translation.text, translation.problems[0].field) == ("", field)


@pytest.mark.parametrize(
    ("text", "note"),
    [
        (FILL.replace("AAPL", "7203"), "assumed: currency JPY"),
        (f"{FILL}|15=USD", "placeholder: ISIN XF00000AAPL5 for AAPL"),
        (f"{FILL}|15=USD", "placeholder: settlement date"),
        (f"{FILL}|15=USD", "derived: trade date 2026-12-31"),
        (J, "placeholder: BIC XXXXAQB0"),
        (J.replace("|64=20270104", ""), "derived: settlement date 2027-01-04"),
        (PRICED_J.replace("|154=250110", ""), "derived: net 250110 USD"),
        (TRADES["bond"][0], "assumed: commission 0"),
        (AK.replace("6=250.10", "6=250.10|58=A & B"), "changed: remarks"),
    ],
    ids=range(9),
)
def test_all_that_is_not_stated_is_noted(text, note):
    assert note in "\n".join(map(str, translate(text, "mt").notes))


@pytest.mark.heavy
@pytest.mark.parametrize(
    ("other", "verdict", "fields"),
    [
        (PRICED_J, "agreed", ""),
        (PRICED_J.replace(APPLE, "55=AAPL"), "agreed", ""),
        (PRICED_J.replace(APPLE, "48=037833100|22=1"), "agreed", ""),
        (PRICED_J.replace(APPLE, "55=MSFT"), "incomplete", "instrument"),
        (PRICED_J.replace("US0378331005", "US5949181045"), "differs", "instrument"),
        (J, "consistent", ""),
        (f"{J}\n35=AU|664=C-1|940=3|75=20261231", "agreed", ""),
        (J.replace("54=1", "54=2"), "differs", "side"),
        (J.replace("USD", "CAD"), "differs", "currency"),
        (J.replace("250.10", "250.20"), "differs", "price"),
        (TWO_FUNDS.replace("250.10", "250.20"), "incomplete", "quantity price"),
        ((SAMPLES / "manager.csv").read_text(), "differs", "commission net"),
        (J.replace("AL-1", "AL-2").replace("=1000", "=900"), "unpaired", "quantity investor_block"),
        (PRICED_J.replace("|75=", "|453=1|448=SOUTUS33|447=B|452=1|75="), "unpaired", "broker"),
    ],
    ids=range(14),
)
def test_a_comparison_names_each_difference(other, verdict, fields):
    for comparison in (yakujo.compare(AK, other), yakujo.compare(other, AK)):
        [trade] = comparison.trades
        assert (trade.verdict, {each.field for each in trade.differences}) == (verdict, {*fields.split()})
        assert comparison.matches == (not fields)


@pytest.mark.parametrize("target", FORMATS)
@pytest.mark.parametrize("symbol", ["AAPL", "1357|207=HKE", "1357.HK"])
def test_a_missing_currency_is_a_marked_placeholder(symbol, target):
    translation = translate(FILL.replace("AAPL", symbol), target)
    notes = "\n".join(map(str, translation.notes))
    assert re.search(r"\bXXX(?![A-Z])", translation.text)
    assert "placeholder: currency XXX" in notes
    assert not re.search("JPY|BTN|reject|block/price", translation.text + notes)


def test_a_price_without_a_currency_is_not_compared():
    comparison = yakujo.compare(FILL, J)
    [trade] = comparison.trades
    assert (trade.verdict, trade.broker, comparison.problems[0].field) == ("unpaired", (), "15")


def test_two_files_of_one_side_are_refused():
    with pytest.raises(yakujo.YakujoError, match="both files are the broker's"):
        yakujo.compare(AK, AK)


def test_the_command_keeps_notes_out_of_the_result():
    done = CliRunner().invoke(map_command, ["try", "-", "--to", "canonical"], input=AK)
    assert (done.exit_code, json.loads(done.stdout)["messages"][0]["reference"]) == (0, "C-1")
    assert "lookup: " in done.stderr
    assert (
        CliRunner()
        .invoke(map_command, ["try", "-", "--to", "mt"], input=AK.replace("118=250110", "118=1"))
        .exit_code
        == 1
    )


def test_the_field_view_shows_apple_neither_in_yen_nor_a_day_late():
    done = CliRunner().invoke(map_command, ["try", "-", "--json"], input=FILL)
    values = {
        field["canonical"]: field["value"] for field in json.loads(done.stdout)["messages"][0]["fields"]
    }
    assert (done.exit_code, values["block/price"], values["terms/trade_date"]) == (0, "250.1", "2026-12-31")


def try_text(text: str, *options: str):
    return CliRunner().invoke(map_command, ["try", "-", *options], input=text)


BY_CUSIP = f"{HEAD}54=1|48=037833100|80=600|6=190.25|15=USD|12=0.02|13=1".replace("22=4", "22=1")
IN_LOTS = J.replace("78=1|79=GROWTH|80=1000", "78=2|79=GROWTH|80=600|79=GROWTH|80=400")


@pytest.mark.parametrize("options", [(), ("--to", "canonical"), ("--to", "mt")])
@pytest.mark.parametrize(
    ("text", "cause"),
    [
        (BY_CUSIP, ""),
        (FILL, ""),
        (IN_LOTS, ""),
        (IN_LOTS.replace("80=400", "80=600"), "add up to 1200"),
        (FILL.replace("250.10", "250,10"), "AvgPx"),
        (BY_CUSIP.replace("|15=USD", ""), "currency is missing"),
    ],
)
def test_each_form_of_try_gives_the_same_verdict_and_only_its_cause(text, cause, options):
    done = try_text(text, *options, "--json")
    assert (done.exit_code, cause in done.stdout) == (1 if cause else 0, True)
    assert ("currency is missing" in done.stdout) is (cause == "currency is missing")


def test_the_field_view_shows_the_amounts_that_a_node_would_send():
    [message] = json.loads(try_text(BY_CUSIP, "--json").stdout)["messages"]
    values = {one["canonical"]: one["value"] for one in message["fields"] if "funds/0/" in one["canonical"]}
    assert (values["funds/0/commission"], values["funds/0/net"]) == ("12 USD", "114162 USD")
    assert "funds/0/consumption_tax" not in values


def test_a_type_that_its_fix_version_lacks_is_named_with_that_version():
    with pytest.raises(Exception, match=r"35=AE in FIX\.4\.2"):
        yakujo.read("8=FIX.4.2|35=AE|571=T1|570=N|48=US0378331005|22=4|32=6|31=89|75=20261214")


@pytest.mark.parametrize(
    ("target", "tax"), [("fix", "139=9"), ("fix42", "139=9"), ("mt", "COAX"), ("iso20022", "CsmptnTax")]
)
def test_a_tax_of_zero_is_written_only_in_yen(target, tax):
    in_yen = PRICED_J.replace(APPLE, "55=7203").replace("USD", "JPY")
    taxed = PRICED_J.replace("154=250110", "154=250111|136=1|137=1|139=9")
    written = [yakujo.write(yakujo.read(one), target).text for one in (PRICED_J, in_yen, taxed)]
    assert [tax in one for one in written] == [False, True, True]


@pytest.mark.parametrize(("currency", "is_rejected"), [("USD", False), ("JPY", True)])
def test_only_a_csv_row_in_yen_must_state_its_tax(currency, is_rejected):
    text = yakujo.write(yakujo.read(PRICED_J), "csv").text
    assert ",10,," in text
    assert bool(yakujo.read(text.replace("USD", currency)).problems) is is_rejected


def test_no_engine_is_loaded_and_no_process_started():
    program = f"""
import sys
events = set()
sys.addaudithook(lambda event, _: events.add(event))
import yakujo
assert yakujo.compare(yakujo.write({AK!r}, "fix").text, {J!r}).matches
assert not events & {{"subprocess.Popen", "os.fork", "os.posix_spawn", "os.system", "socket.connect"}}
assert not sys.modules.keys() & {{"quickfix", "_quickfix"}}
"""
    subprocess.run([sys.executable, "-c", program], check=True)


@pytest.mark.parametrize(("gross", "differences"), [(250100, []), (250095, [("gross", "250100", "250095")])])
def test_a_blocks_gross_amount_is_compared_with_the_other_sides_funds(gross, differences):
    deal = "75=20261231|64=20270104|54=1|55=AAPL|48=US0378331005|22=4|6=250.10|15=USD"
    confirmed = (
        f"8=FIX.4.4|35=AK|664=C1|666=0|773=2|665=4|{deal}|79=F1|80=1000|381=250100|12=10|13=3|118=250110"
    )
    allocated = f"8=FIX.4.4|35=J|70=A1|71=0|626=2|857=0|53=1000|{deal}|381={gross}|78=1|79=F1|80=1000"
    [trade] = yakujo.compare(confirmed, allocated).trades
    assert [(each.field, each.broker, each.investor) for each in trade.differences] == differences
