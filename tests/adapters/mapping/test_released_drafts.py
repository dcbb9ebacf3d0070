"""The field rules that `map new` of release 0.8.0 drafted keep their signs, units and guards."""

from pathlib import Path

import pytest
from scenes.messages.drafted_mappings import SIGNED, SIGNED_WITHOUT_SIDE, table

from adapters.mapping.file import MappingError
from node.onboarding.mapping_tools.check import check_mapping_file
from node.onboarding.mapping_tools.selection import select_mapping
from node.onboarding.mapping_tools.trial import try_mappings

DRAFTS = Path(__file__).parent / "released_drafts"
GUARDED = {"Action": "NEW", "Code": "GB00BH4HKS39", "Ccy": "USD", "Booking": "Cash", "Comment": ""}
GUARDED |= {"Custody Account": "", "Orig Trade ID": "", "Status": "Filled"}


def read(name: str, file: bytes) -> list[dict]:
    messages = try_mappings(file, {"trades": select_mapping(str(DRAFTS / f"{name}.toml"), file)}).messages
    return [
        {f.canonical: f.problem or f.value for f in one.fields} | {"ok": not one.rejected} for one in messages
    ]


@pytest.mark.parametrize(("name", "file"), [("signs", SIGNED), ("signs-without-side", SIGNED_WITHOUT_SIDE)])
def test_a_minus_is_still_a_sale(name: str, file: str):
    places = ("ok", "terms/side", "block/quantity", "funds/0/net")
    assert [[one[place] for place in places] for one in read(name, file.encode())] == [
        [True, "sell", "30000", "56847399 JPY"],
        [True, "buy", "20000", "56972601 JPY"],
    ]


def test_a_sign_is_still_compared_with_the_side():
    _, wrong = read("signs", SIGNED.replace("F1,20000", "F1,-20000").encode())
    assert not wrong["ok"]
    assert "its sign says sell, and the side says buy: correct one of them" in wrong.values()


@pytest.mark.parametrize(
    ("column", "sound", "unproved"),
    [
        ("Ccy", "GBp", "GBP"),
        ("Booking", "Margin", "Equity Swap"),
        ("Comment", "in place of the cancelled order", "CANCELLED"),
        ("Custody Account", "", "AB-778"),
        ("Orig Trade ID", "", "T1"),
        ("Status", "Filled", "Cancelled"),
    ],
)
def test_a_guard_rejects_an_unproved_row(column: str, sound: str, unproved: str):
    later = table(GUARDED | {column: sound}, GUARDED | {column: unproved})
    assert [one["ok"] for one in read("guards", later)] == [True, False]


@pytest.mark.parametrize(("column", "text"), [("Custody Account", "AB-778"), ("Booking", "CFD")])
def test_a_guard_checks_each_row_of_a_trade(column: str, text: str):
    later = table(GUARDED, GUARDED | {"Ref": "T1", "Fund": "F2", column: text})
    assert [one["ok"] for one in read("guards", later)] == [False]


def test_a_title_in_thousands_is_rejected():
    assert "in thousands" in read("guards", table(GUARDED, above="約定一覧（単位：円、千株）"))[0][""]


def test_pence_are_converted_and_the_count_is_required():
    trade = {"Ccy": "GBP", "Code": "GB00BH4HKS39"}
    [counted] = read("pence", table(trade, below="TRL,1"))
    assert (counted["ok"], counted["block/price"]) == (True, "28.5 GBP")
    assert not all(one["ok"] for one in read("pence", table(trade)))


def test_an_undecided_entry_stops_field_rules(tmp_path: Path):
    (file := tmp_path / "own.toml").write_bytes(b'undecided = ["x"]\n' + (DRAFTS / "signs.toml").read_bytes())
    with pytest.raises(MappingError, match="undecided: x"):
        select_mapping(str(file))


@pytest.mark.parametrize(
    ("old", "new", "text", "is_open"),
    [
        ('to = "reference"\n', 'to = "reference"\nunsigned = true\n', "reads no number", False),
        ('at = "Price"', 'at = "FILL IN"', "name the field that has block/price", True),
    ],
)
def test_the_check_names_a_rule_to_change(tmp_path: Path, old: str, new: str, text: str, is_open):
    file = tmp_path / "own.toml"
    file.write_text((DRAFTS / "signs.toml").read_text("utf-8").replace(old, new, 1), "utf-8")
    assert [one.is_open for one in check_mapping_file(str(file)) if text in one.text] == [is_open]
