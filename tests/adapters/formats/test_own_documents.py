"""JSON and XML of a client's own: read as meant however they were saved, or refused with the cause."""

import json
from typing import Any

import pytest

from adapters.catalog import FORMATS
from adapters.format import Format, NativeMessage
from canonical.problems import Rule

JSON = '{"trades": [{"ref": "A1", "name": "三菱商事 ﾄﾖﾀ", "net": 56972601, "price": 2845.50}]}'
XML = (
    "<Trades><Trade><ref>A1</ref><name>三菱商事 ﾄﾖﾀ</name><net>56972601</net><price>2845.50</price></Trade>"
    "</Trades>"
)
FIELDS = {"ref": "A1", "name": "三菱商事 ﾄﾖﾀ", "net": "56972601", "price": "2845.50"}


def codec(kind: str, **layout: Any) -> Format:
    place = {"json": "trades", "xml": "Trades/Trade"}[kind]
    return FORMATS[kind](kind=kind).codec("trades", {"messages": place} | layout)


def fields(read: tuple[NativeMessage, ...]) -> list[Any]:
    assert [one.problems for one in read] == [()] * len(read)
    return [one.fields for one in read]


@pytest.mark.parametrize(
    "encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be", "cp932", "euc_jp"]
)
@pytest.mark.parametrize("expected", ["utf-8", "cp932", "euc_jp"])
@pytest.mark.parametrize(("kind", "text"), [("json", JSON), ("xml", XML)])
def test_a_document_says_the_same_in_every_character_set(kind: str, text: str, encoding: str, expected: str):
    """Unicode is read whatever the mapping expects, and without a declaration in the file."""
    own = codec(kind, encoding=expected if encoding.startswith("utf") else encoding)
    for end in ("", "\r\n", "\x1a", "\0"):
        assert fields(own.decode((text + end).encode(encoding))) == [FIELDS]


TRADES = [{"ref": "A1", "side": "buy", "net": "1"}, {"ref": "A2"}]


@pytest.mark.parametrize("place", ["trades", "batch/trades"])
def test_json_without_anything_around_its_messages_is_understood(place: str):
    """A list of trades, one trade, or one on each line, where a name should stand before them."""
    own = FORMATS["json"](kind="json").codec("trades", {"messages": place})
    lines = "\n".join(map(json.dumps, TRADES))
    assert fields(own.decode(json.dumps(TRADES).encode())) == TRADES
    assert fields(own.decode(json.dumps(TRADES, indent=2).encode())) == TRADES
    assert fields(own.decode(lines.encode())) == TRADES
    assert fields(own.decode(json.dumps(TRADES[0]).encode())) == TRADES[:1]


@pytest.mark.parametrize(
    "text",
    [
        '{"sent": "2026-11-20", "sender": "A", "count": 0, "trades": []}',
        '{"sent": "2026-11-20", "sender": "A", "count": 0, "trades": null}',
        '{"sent": "2026-11-20", "count": 0}',
        "[]",
    ],
)
def test_a_wrapper_without_messages_is_rejected(text: str):
    [message] = codec("json").decode(text.encode())
    assert "There is no message at trades" in message.problems[0].text


def test_messages_of_several_kinds_need_their_names():
    """Nobody knows whether a bare one is an order or a cancellation."""
    own = codec("json", messages={"orders": "orders", "cancellations": "cancelled"})
    [message] = own.decode(json.dumps(TRADES).encode())
    assert "There is no message at orders, cancelled" in message.problems[0].text


def test_few_characters_that_may_be_of_two_sets_are_not_guessed():
    """Four katakana of half width in CP932 are two kanji in EUC-JP."""
    raw = '{"trades": {"name": "ﾄﾖﾀｼ"}}'.encode("cp932")
    assert fields(codec("json", encoding="cp932").decode(raw)) == [{"name": "ﾄﾖﾀｼ"}]
    [message] = codec("json").decode(raw)
    assert "Line 1 has a byte that is not in the character set utf-8" in message.problems[0].text


@pytest.mark.parametrize("encoding", ["utf-8", "cp932", "euc_jp"])
@pytest.mark.parametrize("kind", ["json", "xml"])
def test_outgoing_documents_are_read_back(kind: str, encoding: str):
    """Also characters that the client's character set lacks."""
    said = {"name": '三菱商事 ﾄﾖﾀ café 𠮷 "<&>\\', "note": "two\nlines"}
    own = codec(kind, encoding=encoding)
    assert fields(own.decode(own.encode([NativeMessage("trades", {**said})]))) == [said]


@pytest.mark.parametrize(
    ("number", "text"),
    [
        ("0.10", "0.10"),
        ("5.6972601E7", "56972601"),
        ("1e-3", "0.001"),
        ("-0", "-0"),
        ("123456789012345678901234567890.123456789", "123456789012345678901234567890.123456789"),
        ("1e999999999", "1e999999999"),
        ("NaN", "NaN"),
    ],
)
def test_numbers_of_json_are_exact(number: str, text: str):
    """Never by way of a binary fraction."""
    assert fields(codec("json").decode(f'{{"trades": {{"x": {number}}}}}'.encode())) == [{"x": text}]


@pytest.mark.parametrize(
    ("kind", "raw", "rule", "cause"),
    [
        ("json", "", Rule.EMPTY, "no message at trades"),
        ("json", '{"trades": []}', Rule.EMPTY, "no message at trades"),
        ("json", '{"trades": [{"a": 1},', Rule.STRUCTURE, "not valid JSON: the file ends before"),
        ("json", '{"trades": [{"a": 1}], "sent": 1, "sent": 2}', Rule.STRUCTURE, "occurs twice"),
        ("json", '{"trades": [{"a": 1, "a": 1}]}', Rule.STRUCTURE, "occurs twice"),
        ("json", '{"trades": ["A1"]}', Rule.STRUCTURE, "must be an object"),
        ("json", '{"trades": [{"a": "\\ud83d"}]}', Rule.MALFORMED, "incomplete Unicode character"),
        ("json", '{"trades": [{"a": ' + "[" * 40 + "]" * 40 + "}]}", Rule.TOO_LARGE, "32 levels"),
        ("json", "[" + "1," * 2_000_000 + "1]", Rule.TOO_LARGE, "more than 2,000,000 values"),
        ("xml", "<Trades/>", Rule.EMPTY, "no message at Trades/Trade"),
        ("xml", "<Trades><Trade/></Trades>", Rule.EMPTY, "The message is empty"),
        ("xml", "<Trades><Trade><a>1</a>", Rule.STRUCTURE, "not well-formed"),
        ("xml", "<!DOCTYPE a SYSTEM 'file:///etc/hostname'><Trades/>", Rule.STRUCTURE, "a DTD"),
        ("xml", "<Trades><Trade>&a;</Trade></Trades>", Rule.STRUCTURE, "not well-formed"),
        ("xml", f"<Trades><Trade>{'<a>' * 40}{'</a>' * 40}</Trade></Trades>", Rule.TOO_LARGE, "32 levels"),
        ("xml", f"<Trades>{'<a/>' * 1_000_001}</Trades>", Rule.TOO_LARGE, "more than 1000000 elements"),
    ],
)
def test_an_unusable_document_is_rejected_with_its_cause(kind: str, raw: str, rule: Rule, cause: str):
    [message] = codec(kind).decode(raw.encode())
    [problem] = message.problems
    assert problem.rule is rule
    assert cause in problem.text


@pytest.mark.parametrize(
    ("typed", "line", "remedy"),
    [
        ('[{"a": "1",\n "b": "2",}]', 2, "there is a comma before the }: leave it out"),
        ('[{"a": "1",\n "b": "2"},\n]', 3, "there is a comma before the ]: leave it out"),
        ("[{'a': 1}]", 1, "between plain double quotation marks"),
        ("[{“a”: 1}]", 1, "between plain double quotation marks"),
        (
            '[{"a": 1\n "b": 2}]',
            2,
            "a comma, a closing bracket or a quotation mark is missing before '\"b\": 2}]'",
        ),
        ('[{"a": 1,000}]', 1, "without commas between its digits"),
        ('[{"a": None}]', 1, "None is not a JSON value: write null"),
        ('[{"a": "C:\\keys"}]', 1, "write each"),
        ('// of today\n[{"a": 1}]', 1, "send only the JSON"),
    ],
)
def test_a_slip_in_json_is_reported_at_its_line_with_a_remedy(typed: str, line: int, remedy: str):
    """People correct such files by hand."""
    [message] = codec("json").decode(typed.encode())
    [problem] = message.problems
    assert (problem.line, remedy in problem.text) == (line, True), problem.text


def test_an_amount_that_stands_twice_is_no_amount():
    """The repeat rejects the trade if the mapping reads the field, and is shown in the trace otherwise."""
    raw = "<Trades><Trade><Fund><Tax>1</Tax><Tax>2</Tax></Fund><Note>a</Note><Note>b</Note></Trade></Trades>"
    [message] = codec("xml").decode(raw.encode())
    assert [(doubt.field, doubt.value) for doubt in message.doubts] == [
        ("Fund/Tax", "1, 2"),
        ("Note", "a, b"),
    ]
    assert codec("xml", lists=["Tax", "Note"]).decode(raw.encode())[0].doubts == ()


def test_a_wrong_line_spoils_its_own_message_alone():
    """Where each line is a document; the last one was cut off."""
    read = codec("json").decode(
        b'{"trades": {"a": 1}}\n{"trades": {"a": }}\n\n{"trades": {"a": 3}}\n{"trades": {"a"'
    )
    assert [(one.fields, one.line, len(one.problems)) for one in read] == [
        ({"a": "1"}, 1, 0),
        ({}, None, 1),
        ({"a": "3"}, 4, 0),
        ({}, None, 1),
    ]
    assert [problem.line for one in read for problem in one.problems] == [2, 5]


@pytest.mark.parametrize(
    ("kind", "places", "raw"),
    [
        ("json", {"orders": "new", "ends": "cancelled"}, '{"new": [{"a": 1}], "cancelled": [{"a": 2}]}'),
        (
            "xml",
            {"orders": "Day/Order", "ends": "Day/Cancel"},
            "<Day><Order><a>1</a></Order><Cancel><a>2</a></Cancel></Day>",
        ),
    ],
)
def test_several_kinds_of_message_in_one_document(kind: str, places: dict[str, str], raw: str):
    """Each has the name by which the client's file finds its mapping, and goes out to its own place."""
    own = codec(kind, messages=places)
    read = own.decode(raw.encode())
    assert [(one.message, one.fields) for one in read] == [("orders", {"a": "1"}), ("ends", {"a": "2"})]
    for one in read:
        assert own.decode(own.encode([one]))[0].message == one.message


def test_answers_have_the_shape_that_the_layout_asks_for():
    """The order of a schema, numbers and words without quotation marks, and names where there is nothing."""
    said: Any = {"b": "2.50", "c": "", "a": [{"ok": "true"}, {"ok": ""}], "..": {"day": "1"}}
    shape = {"numbers": ["b", "c"], "booleans": ["a/ok"]}
    written = codec("json", **shape).encode([NativeMessage("trades", said)]).decode()
    assert "".join(written.split()) == (
        '{"day":"1","trades":[{"b":2.50,"c":null,"a":[{"ok":true},{"ok":null}]}]}'
    )
    line = codec("json", **shape, lines=True).encode([NativeMessage("trades", {"b": "1"})] * 2)
    assert line == b'{"trades": [{"b": 1}]}\n' * 2
    written = codec("xml", order=["a", "b"]).encode([NativeMessage("trades", said)]).decode()
    assert "<day>1</day><Trade><a><ok>true</ok></a><a><ok></ok></a><b>2.50</b><c></c></Trade>" in "".join(
        written.split()
    )


def test_layouts_that_are_at_odds_say_so():
    with pytest.raises(ValueError, match="from the root on"):
        codec("xml", messages="")
    with pytest.raises(ValueError, match="no prefix x"):
        codec("xml", messages="x:Trades/Trade")
