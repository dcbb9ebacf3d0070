"""Field rules reject the cancellations, records, funds and values that they would lose, and nothing else."""

import json

import pytest
from scenes.releases.released_drafts import (
    as_delimited,
    as_fixed_width,
    as_json,
    as_xml,
    fund,
    read_draft,
    trade,
)

from adapters.mapping.guards import cancel_signals
from node.onboarding.mapping_tools.selection import select_mapping
from node.onboarding.mapping_tools.trial import try_mappings

TWO = [fund(), fund("F2", 400)]


@pytest.fixture
def read(tmp_path):
    """Give a function that lists the rejected paths of each message. edit: replacements in the mapping."""

    def paths(raw, name="json", *, ignores=(), rules="", edit=()):
        text = read_draft(name)
        for old, new in dict(edit).items():
            text = text.replace(old, new)
        path = tmp_path / f"{len(list(tmp_path.iterdir()))}.toml"
        path.write_text((f"ignores = {ignores}\n" if ignores else "") + text + rules)
        messages = try_mappings(raw, {"trades": select_mapping(str(path), raw)}).messages
        return [" ".join(field.native for field in one.fields if field.problem) for one in messages]

    return paths


@pytest.mark.parametrize(
    ("more", "path"),
    [
        ({"Status": "Cancelled"}, "Status"),
        ({"Status": "Cancelled, not executed"}, "Status"),
        ({"Status": "取消済"}, "Status"),
        ({"eventType": "oms.equity.tradeCancelled"}, "eventType"),
        ({"status": {"name": "VOID"}}, "status/name"),
        ({"Note": "Cancelled by the desk"}, "Note"),
        ({"tags": ["late", "CXL"]}, "tags[2]"),
        ({"cancelled": True}, "cancelled"),
        ({"cancelled": 1}, "cancelled"),
        ({"取消区分": "*"}, "取消区分"),
        ({"cancel_trade_id": "T-100"}, "cancel_trade_id"),
        ({"cancelledAt": "2026-11-20T10:00:00"}, "cancelledAt"),
        ({"cancellation": {"reason": "error"}}, "cancellation/reason"),
        ({"Allocation": [fund(), fund("F2", Status="Deleted")]}, "Allocation[2]/Status"),
        ({"Extra": [fund("F2")]}, "Extra[1]/Account"),
    ],
)
def test_an_unread_cancellation_or_fund_rejects_only_its_trade(read, more, path):
    raw = as_json(trade(1, **more), trade(2))
    assert read(raw) == [path, ""]
    assert read(raw, ignores=[path.replace("[1]", "").replace("[2]", "")]) == ["", ""]


@pytest.mark.parametrize(
    ("more", "path"),
    [
        ({"SettleDate": "2026-11-27"}, "SettleDate"),
        ({"settlementCurrency": "USD"}, "settlementCurrency"),
        ({"Allocation": [fund(StampDuty="50")]}, "Allocation[1]/StampDuty"),
        ({"fees": [{"type": "clearing", "amount": 5}]}, "fees[1]/amount"),
        *(({name: 50}, name) for name in ("HandlingFee", "消費税", "Tax", "AccruedInterest", "NetAmount")),
        *(({"Status": code}, "Status") for code in ("C", "D", "9", "Rejected")),
        ({"status": {"code": "X"}}, "status/code"),
        ({"Action": "Amend"}, "Action"),
        ({"Allocation": [fund(Status="X")]}, "Allocation[1]/Status"),
    ],
)
def test_an_unread_term_amount_or_status_rejects_only_its_trade(read, more, path):
    raw = as_json(trade(1, **more), trade(2))
    assert read(raw) == [path, ""]
    assert read(raw, ignores=[path.replace("[1]", "")]) == ["", ""]


def test_a_value_passes_if_a_rule_reads_its_like(read):
    raw = as_json(trade(SettleDate="2026-11-25", ValueDate="2026-11-25"))
    rule = '[[field]]\nat = "ValueDate"\nto = "terms/settlement_date"\nconvert = "date_slash"'
    assert read(raw, rules=rule) == [""]

    parts = dict.fromkeys(("Tax", "Levy", "AccruedInterest", "VAT"), "1")
    raw = as_json(trade(Allocation=[fund(Commission="0", Net="1260000", Nil="0", **parts)]))
    rule = '[[group.field]]\nat = "{}"\nto = "{}"\nconvert = "money"\n'
    assert read(raw, rules=rule.format("Net", "net") + rule.format("Nil", "consumption_tax")) == [""]


def test_a_default_does_not_stand_for_a_stated_currency_or_broker(read):
    edit = {'at = "Currency"': 'default = "JPY"'}
    assert read(as_json(trade(1, Currency="USD"), trade(2)), edit=edit) == ["Currency", ""]
    assert read(as_json(trade()), edit={'at = "Broker"': 'at = "@none"\ndefault = "BRKA"'}) == ["Broker"]


@pytest.mark.parametrize(
    "more",
    [
        *({"Status": one} for one in ("Booked", "NEW", "N", "0")),
        {"address": {"State": "NY"}, "OrderStatus": "C"},
        {"StampDuty": "0.00", "SettleDate": "N/A", "settlementCurrency": "JPY"},
        {"TotalCommission": 12, "Counterparty": "BRKA", "Ccy": "USD", "FeeCode": 3, "Other": 5},
        {"Status": "Not cancelled"},
        {"OrderType": "Good till cancelled"},
        {"OrderType": "IMMEDIATE_OR_CANCEL"},
        *({"cancelled": one} for one in (False, None, "", "N", 0, "N/A", "Active", "0001-01-01T00:00:00")),
        {"cancelDeadline": "16:00", "canCancel": True, "cancelledQuantity": 200},
        {"Description": "Cancer Genetics", "Company": "Void Interactive"},
        {"Ticker": "CXL", "StrategyType": "Reversal", "security": {"code": "CANC"}},
        {"Note": "rest of the order cancelled at the close"},
        {"Fills": [fund(quantity=100), fund(quantity=500)], "Custody": {"Account": "123"}},
    ],
)
def test_a_sound_trade_passes(read, more):
    assert read(as_json(trade(**more))) == [""]


@pytest.mark.parametrize(
    ("beside", "paths"),
    [
        ({"action": "CANCEL"}, ["action", "action"]),
        ({"action": "C"}, ["action", "action"]),
        ({"header": {"valueDate": "2026-11-27"}}, ["header/valueDate", "header/valueDate"]),
        ({"flags": ["CANCEL"]}, ["flags[1]", "flags[1]"]),
        ({"orders": [{"orderId": "9", "status": "Cancelled"}]}, ["", "", "orders[1]"]),
        ({"cancelFlag": 1}, ["cancelFlag", "cancelFlag"]),
        ({"header": {"type": "TradeCancel"}}, ["header/type", "header/type"]),
        ({"cancels": [{"TradeId": "T-100"}]}, ["", "", "cancels[1]"]),
        ({"cancels": ["T-100"]}, ["", "", "cancels[1]"]),
        ({"cancels": [{"header": {"id": "T-100"}}]}, ["", "", "cancels[1]/header"]),
        ({"cancels": [{"ref": "T-102"}]}, ["", "cancels[1]", "cancels[1]"]),
        ({"events": [{"TradeId": "T-102", "type": "void"}]}, ["", "events[1]", "events[1]"]),
        ({"amendments": [{"ref": "T-102"}]}, ["", "", "amendments[1]"]),
        ({"other": {"list": [{"origTradeRef": "T-100"}]}}, ["", "", "other/list[1]"]),
        ({"bonds": [{"Side": "BUY", "Quantity": 5}]}, ["", "", "bonds[1]"]),
    ],
)
def test_the_envelope_counts_before_and_after_the_trades(read, beside, paths):
    trades = [trade(1), trade(2)]
    assert read(as_json(*trades, **beside)) == paths
    assert read(json.dumps({**beside, "Trade": trades}).encode()) == paths
    assert read(as_json(*trades, **beside), ignores=list(beside)) == ["", ""]


@pytest.mark.parametrize(
    "beside",
    [
        {"cancellations": 0, "cancelled": 1, "cancels": [], "includeCancelled": True},
        {"header": {"TradeId": "T-101", "type": "New and cancelled trades"}},
        {"summary": [{"status": "Cancelled", "count": 0}]},
        {"range": {"firstTradeId": "T-101"}, "positions": [{"Account": "F1", "Quantity": 5}]},
        {"TradeId": "T-101"},
        {"netAmount": 1260012, "account": {"valueDate": "2026-11-27"}},
    ],
)
def test_headers_and_summaries_pass(read, beside):
    assert read(as_json(trade(), **beside)) == [""]


@pytest.mark.parametrize(
    ("beside", "paths"),
    [
        ({"sender": {"id": "7"}, "desks": [{"id": "8"}]}, [""]),
        ({"lateTrade": {"id": "7"}}, ["", "lateTrade"]),
        ({"bond": {"id": "7", "Quantity": 5}}, ["", "bond"]),
        ({"events": [{"id": "7", "type": "cancel"}]}, ["", "events[1]"]),
        ({"event": {"id": "7", "type": "cancel"}}, ["event/type"]),
    ],
)
def test_a_plain_id_needs_more_evidence(read, beside, paths):
    assert read(as_json(trade(id="1"), **beside), edit={'"TradeId"': '"id"'}) == paths


def test_each_line_has_its_own_envelope(read):
    lines = [{"Trade": trade(1)}, {"id": "T-100", "do": "cancel"}, {"Trade": trade(2), "do": "cancel"}]
    raw = "\n".join(map(json.dumps, lines)).replace("TradeId", "id").encode()
    assert read(raw, edit={'"TradeId"': '"id"'}) == ["", "do", "id"]


def test_a_rule_that_checks_a_field_takes_it_over_but_a_remark_does_not(read):
    raw, rule = as_json(trade(Status="Void"), kind="Void"), '[[field]]\nat = ["Status", "../kind"]\nto = '
    assert read(raw, rules=f'{rule}"@"') == [""]
    assert set(read(raw, rules=f'{rule}"remarks"')[0].split()) == {"Status", "kind"}
    assert read(raw, rules=f'{rule}"@"\npassing = true') == ["kind Status"]


@pytest.mark.parametrize(
    ("more", "path"),
    [
        ({"Action": "CANCEL", "Status": "Cancelled"}, ""),
        ({"Action": "new", "Status": "Cancelled"}, "Status"),
        ({"Action": "NEW", "Status": "CancelReplace"}, "Status"),
        ({"Action": "AMEND", "Status": "CancelReplace", "cancel_trade_id": "T-101"}, ""),
        ({"Action": "AMEND", "cancel_trade_id": "T-100"}, "cancel_trade_id"),
        ({"Action": "AMEND", "Status": "Cancelled"}, "Status"),
    ],
)
def test_a_change_that_is_read_may_describe_itself(read, more, path):
    assert read(as_json(trade(**more)), "json_actions") == [path]


def test_a_correction_is_stopped_by_its_cancellation_in_the_same_file(read):
    raw = as_json(trade(Action="AMEND"), cancels=["T-101"])
    assert read(raw, "json_actions") == ["cancels[1]", "cancels[1]"]


def test_xml_loses_no_fund_and_no_record(read):
    raw = as_xml(trade(1, Allocation=TWO), trade(2), TradeCancel={"TradeId": "T-100"})
    assert read(raw, "xml") == ["Allocation[2]/Account", "", "Export/TradeCancel"]
    assert read(raw, "xml", ignores=["Allocation/Account", "TradeCancel"]) == ["", ""]
    assert read(as_xml(trade()).replace(b"<Trade>", b'<Trade state="void">'), "xml") == [".@state"]
    assert read(b"<Cancellation>%s</Cancellation>" % as_xml(trade()), "xml") == ["#"]
    assert read(b"<Body>%s</Body>" % as_xml(trade()), "xml") == [""]


def test_an_index_leaves_the_later_funds_unread(read):
    edit = {'at = "Allocation"': 'at = "Allocation[0]"', "Allocation/Q": "Allocation[0]/Q"}
    assert read(as_json(trade(Allocation=TWO), trade(2)), edit=edit) == ["Allocation[2]/Account", ""]


def test_a_fixed_width_row_is_watched(read):
    raw = as_fixed_width(trade(Allocation=[fund(), fund("F2", Status="Cancelled")]), trade(2, Allocation=TWO))
    assert read(raw, "fixed_width") == ["Status", ""]
    assert read(raw, "fixed_width", ignores=["rows/Status"]) == ["", ""]
    assert read(raw, "fixed_width", rules='[[field]]\nat = "rows/Status"\nto = "@"') == ["", ""]


@pytest.mark.parametrize(("value", "path"), [(b"2", ""), (b"Y", "header/Cancels")])
def test_a_fixed_width_header_may_count_cancellations(read, value, path):
    header = 'role = "header"\nstarts = "H"\nfields = [{ name = "Cancels", at = 2, bytes = 1 }]\n'
    edit = {'role = "detail"': f'{header}[[layout.records]]\nrole = "detail"\nstarts = "T"'}
    assert read(b"H%s\n" % value + as_fixed_width(trade()), "fixed_width", edit=edit) == [path]


def test_a_delimited_row_is_watched(read):
    assert read(as_delimited(trade(Status="VOID"), trade(2, Status="Booked")), "delimited") == ["Status", ""]


def test_an_envelope_is_searched_once_for_all_its_trades(read, monkeypatch):
    asked = []
    monkeypatch.setattr(cancel_signals, "says_cancelled", lambda *field, **_: asked.append(field))
    read(json.dumps({"sender": "X", "Trade": [trade(1), trade(2)]}).encode())
    assert len(asked) == 1
