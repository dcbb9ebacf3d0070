"""A sample's values answer a question only where they leave no doubt."""

import json

import pytest
from scenes.messages.own_documents import Drafted

TOYOTA, SONY, BROKER = "JP3633400001", "JP3435000009", "EXSCJPJT"
TERMS = {
    "Side": "BUY",
    "TradeDate": "2026-11-20",
    "SettleDate": "2026-11-25",
    "Currency": "JPY",
    "Price": 2800,
}


def write(changes: dict, envelope: dict | None = None, count: int = 2) -> bytes:
    """Write two trades. A change is a value, a value for each trade, or None to omit a field."""
    trades = []
    for at in range(count):
        usual = {"TradeId": f"T-10{at}", "ISIN": TOYOTA, "Account": f"F{at + 1}", "Quantity": 100 * (at + 1)}
        own = {name: one[at] if isinstance(one, tuple) else one for name, one in changes.items()}
        trades.append({name: one for name, one in (usual | TERMS | own).items() if one is not None})
    return json.dumps({**(envelope or {}), "Trades": trades}).encode()


SUMMED = {"Commission": (30, 60), "NetAmount": (280035, 560067)}
BALANCED = {"Commission": (30, 60), "NetAmount": (280030, 560060)}
STAMP = "2026-11-20T09:00:00Z"


@pytest.mark.parametrize(
    ("changes", "envelope", "heading", "field"),
    [
        ({"ISIN": None, "Instrmt": {"Key": TOYOTA}}, None, "Instrmt/Key", "security"),
        ({"ISIN": None, "TradeId": None, "UniqueId": TOYOTA}, None, "UniqueId", "security"),
        ({"Account": None, "to_account_id": ("F1", "F2")}, None, "to_account_id", "account"),
        ({"InstructingParty": BROKER}, None, "InstructingParty", "counterparty"),
        (SUMMED | {"Charge XQ": (5, 7)}, None, "Charge XQ", "other_fee"),
        ({"Commission": (30, 60), "NetMny": (280030, 560060)}, None, "NetMny", "net"),
        (BALANCED | {"lotSize": 100}, None, "lotSize", "ignored"),
        ({"Src": 4}, None, "Src", "ignored"),
        ({"createdAt": STAMP}, None, "createdAt", "ignored"),
        ({}, {"page": 1}, "/page", "ignored"),
        ({"TradeType": "unit"}, None, "TradeType", "ignored"),
    ],
)
def test_conclusive_values_need_no_question(changes, envelope, heading, field):
    drafted = Drafted(write(changes, envelope))
    assert (drafted.questions, drafted.source.rule.columns[heading]) == ([], field)
    assert not any(one.startswith("rejected") for one in drafted.read(write(changes, envelope)))


@pytest.mark.parametrize(
    ("changes", "envelope", "key"),
    [
        ({"ISIN": None, "Underlying": {"Key": TOYOTA}}, None, "column:Underlying/Key"),
        ({"Leg": SONY}, None, "column:Leg"),
        ({"Account": None, "from_account_id": ("F1", "F2")}, None, "column:from_account_id"),
        ({"Account": None, "to_account_id": ("F1", "F9")}, None, "column:to_account_id"),
        ({"Account": None, "to_account_id": "F1", "via_account_id": "F2"}, None, "column:to_account_id"),
        ({"to_account_id": ("F2", "F1")}, None, "column:to_account_id"),
        ({"ClearingParty": BROKER}, None, "column:ClearingParty"),
        ({"InstructingParty": (BROKER, "RIVAL")}, None, "column:InstructingParty"),
        (SUMMED | {"Charge XQ": (5, 8)}, None, "column:Charge XQ"),
        (SUMMED | {"Charge XQ": (5, 7), "Charge XR": (5, 7)}, None, "column:Charge XQ"),
        (SUMMED | {"Alpha": (5, 7)}, None, "column:Alpha"),
        (SUMMED | {"Charge Tax XQ": (5, 7)}, None, "column:Charge Tax XQ"),
        ({"NetAmount": (280005, 560007), "Charge XQ": (5, 7)}, None, "column:Charge XQ"),
        ({"lotSize": 100}, None, "column:lotSize"),
        (BALANCED | {"Ticket Charge": 100}, None, "column:Ticket Charge"),
        ({"Src": (4, 5)}, None, "column:Src"),
        ({"settlementUpdated": STAMP}, None, "column:settlementUpdated"),
        ({"TradeDate": None, "createdAt": STAMP}, None, "column:createdAt"),
        ({"SettleDate": None}, {"due": "2026-11-26"}, "column:/due"),
        ({}, {"scale": 1000}, "column:/scale"),
        *(
            ({"TradeType": one}, None, f"status:TradeType: {one}")
            for one in ("dividend", "pending", "simulated", "X", "Void")
        ),
        ({"TradeType": "swap"}, None, "column:TradeType"),
        ({"Status": "parked"}, None, "status:Status: parked"),
        ({"TradeType": ("unit", "parked")}, None, "status:TradeType: parked"),
    ],
)
def test_a_misleading_column_still_gets_its_question(changes, envelope, key):
    assert key in Drafted(write(changes, envelope)).questions


def test_one_trade_proves_no_constant_and_a_later_value_still_stops():
    assert Drafted(write({"TradeType": "unit"}, count=1)).questions == ["status:TradeType: unit"]
    later = Drafted(write({"TradeType": "unit"})).read(write({"TradeType": ("unit", "parked")}))
    assert [one.startswith("rejected") for one in later] == [False, True]


@pytest.mark.parametrize("heading", ["Status", "Action"])
@pytest.mark.parametrize(("code", "action"), [("COR", "amend"), ("CAN", "cancel")])
def test_an_abbreviation_is_read_only_after_a_new_row_with_its_number(heading, code, action):
    first = write({heading: "NEW"})
    proved = Drafted([first, write({heading: code})])
    assert not proved.questions
    assert [one for name, one in proved.source.rule.answers.items() if name.endswith(code)] == [action]
    [asked] = Drafted(
        [first, write({heading: code, "TradeId": ("T-100", "T-109")})]
    ).survey.questions.values()
    assert (asked.subject.endswith(code), asked.proposed) == (True, action)


def test_an_open_column_makes_no_question_of_a_constant():
    sample = write({"Price": None, "Lvl": ("2800.5", "2801.5"), "Basis": {"type": "plain"}})
    assert not any(one.startswith("status:") for one in Drafted(sample).questions)
