"""A clerk reads each problem of a rejected message with its field in words, its place and its value."""

import json
import re
from pathlib import Path

import pytest

from canonical.problems import Problem, Rule
from node.reporting.breaks.rejections.problem_texts import describe_field, describe_problem

GOLDEN = Path(__file__).parents[3] / "golden" / "mapping" / "read"


@pytest.mark.parametrize(
    ("field", "path", "line", "en", "ja"),
    [
        ("53", "block.quantity", None, "Quantity (tag 53)", "数量（タグ53）"),
        ("53", "", None, "Quantity (tag 53)", "数量（タグ53）"),  # found by the dictionary
        ("78[2]/12", "funds.1.commission", None, "Commission (tag 12, entry 2)", "手数料（タグ12、2件目）"),
        ("453[452=1,447=B]/448", "broker.bic", None, "Broker (tag 448)", "証券会社（タグ448）"),
        ("数量", "funds.0.quantity", 3, "Quantity (field 数量, line 3)", "数量（3行目）"),
        ("CONFDET/98TRAD/date", "", None, "Trade date (field CONFDET/98TRAD/date)", "約定日（項目 CONFDET"),
        ("TradDtls/DealPric/Val/Amt", "", None, "Price (field TradDtls/DealPric/Val/Amt)", "約定単価"),
        ("/messages/0/funds/1/net", "", None, "Net amount (field /messages/0/funds/1/net)", "受渡金額"),
        ("78[1]/782", "funds.0.settlement.place", None, "Settlement details (tag 782, entry 1)", "決済"),
        ("@block_net", "block.net", None, "Net amount", "受渡金額"),
        ("備考", "", 41, "Field 備考 (line 41)", "項目 備考（41行目）"),
    ],
)  # fmt: skip
def test_a_problem_names_field_place_and_value(field: str, path: str, line: int | None, en: str, ja: str):
    text = "must be more than zero"
    found = describe_problem(
        Problem(field=field, path=path, line=line, value="0", rule=Rule.OUT_OF_RANGE, text=text)
    )
    assert found.en == f'{en} is "0": must be more than zero.'
    assert found.ja.startswith(ja)
    assert "「0」: ゼロか負の値" in found.ja


@pytest.mark.parametrize(
    ("field", "line", "text", "en", "ja"),
    [
        ("file", None, "The file is damaged.", "The file is damaged.", "文字化け"),
        ("row", 3, "it has no end", "Line 3: it has no end.", "3行目: 文字化け"),
        (
            "54",
            None,
            "54 (Side) must be 1 or 2",
            "Side (tag 54): must be 1 or 2.",
            "売買区分（タグ54）: 文字",
        ),
        (
            "21",
            None,
            "21 (HandlInst) must be 1",
            "HandlInst (tag 21): must be 1.",
            "HandlInst（タグ21）: 文字",
        ),
    ],
)
def test_a_problem_without_a_value_has_its_place(field: str, line: int | None, text: str, en: str, ja: str):
    found = describe_problem(Problem(field=field, line=line, rule=Rule.UNDECODABLE, text=text))
    assert found.en == en
    assert found.ja.startswith(ja)


def test_several_messages_share_a_text_without_one_message_s_line_and_value():
    problem = Problem(field="53", value="-5", line=2, rule=Rule.OUT_OF_RANGE, text="too small")
    assert describe_problem(problem, with_line=False).en == "Quantity (tag 53): too small."


@pytest.mark.parametrize("form", ["fix44", "iso20022", "mt"])
def test_no_tag_or_element_of_the_golden_messages_stands_alone(form: str):
    """Even without the canonical path, which problems found before the mapping lack."""
    said = [one for file in (GOLDEN / form).rglob("said.json") for one in json.loads(file.read_bytes())]
    fields = {problem["field"] for one in said for problem in one.get("problems", ())} - {"file"}
    assert fields
    for field in fields:
        named = describe_field(Problem(field=field, rule=Rule.MALFORMED, text=""))
        assert re.fullmatch(r"[A-Za-z, ]+ \((tag|field) .+\)", named.en), named
        assert not named.ja.partition("（")[0].isascii(), named
