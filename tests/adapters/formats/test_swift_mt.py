"""The SWIFT MT format: what people plainly mean is read, and what goes out is right by a judge of its own."""

import re
from collections.abc import Callable
from copy import deepcopy
from decimal import Decimal
from pathlib import Path
from typing import Any

import pytest
from hypothesis import assume, example, given, settings
from hypothesis import strategies as st
from scenes.messages.swift_mt_checker import faults

from adapters.format import Fields, NativeMessage
from adapters.formats.swift_mt.format import MESSAGES_MAX, SwiftMtFormat
from adapters.mapping.base.paths import get_first, parse_path
from canonical.problems import Problem, Rule

GOLDEN = Path(__file__).parents[2] / "golden" / "swift_mt"
CODEC = SwiftMtFormat()
FUND = (GOLDEN / "confirmation_of_a_fund" / "message.fin").read_bytes().decode("ascii")


def read(text: str | bytes) -> NativeMessage:
    """The one message in a text."""
    [message] = CODEC.decode(text if isinstance(text, bytes) else text.encode())
    return message


def fund_with(old: str, new: str) -> NativeMessage:
    """The sound confirmation with one place in it changed."""
    assert FUND.count(old) == 1, old
    return read(FUND.replace(old, new))


def at(message: NativeMessage, place: str) -> Any:
    """Return the value at a place as problems name it, with entries counted from 1."""
    path = re.sub(r"\[(\d+)\]", lambda found: f"[{int(found[1]) - 1}]", place)
    return get_first(message.fields, parse_path(path))


def list_codes(problems: tuple[Problem, ...]) -> list[tuple[str, str]]:
    """Fields with the first word about them: the code of the standard, where it has one."""
    return [(problem.field, problem.text.partition(":")[0]) for problem in problems]


@pytest.mark.parametrize(
    ("written", "meant"),
    [
        ("JPY56941300,", "56941300"),
        ("JPY56941300", "56941300"),
        ("JPY+56941300,", "56941300"),
        ("JPY56941300,00", "56941300.00"),
        ("JPY56 941 300,", "56941300"),
        ("JPY56'941'300", "56941300"),
        ("JPY56941300.00", "56941300.00"),
        ("JPY ,5", "0.5"),
        ("jpy0.125", "0.125"),
        ("NJPY28455,", "-28455"),
    ],
)
def test_numbers_are_taken_as_they_are_meant(written: str, meant: str) -> None:
    """Nobody is refused for a comma that everybody can supply."""
    message = fund_with("JPY56941300,", written)
    assert (message.problems, message.doubts) == ((), ())
    assert at(message, "SETDET/AMT[4]/19SETT/amount") == meant
    assert at(message, "SETDET/AMT[4]/19SETT/currency") == "JPY"


@pytest.mark.parametrize("margin", ["  ", "\t", "\N{NO-BREAK SPACE} ", "> ", ">> "])
def test_a_message_may_be_copied_from_a_mail(margin: str) -> None:
    """All lines are indented or quoted; those that go on with a field keep what is theirs."""
    sent = FUND.replace("\r\n", "\n").replace(":16S:GENL", ":70E::TRDE//FIRST\n  SECOND\n\n:16S:GENL", 1)
    copied = "".join(f"{margin}{line}".rstrip(" ") + "\n" for line in sent.split("\n"))
    assert (read(copied).fields, read(copied).problems) == (read(sent).fields, read(sent).problems)


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("98A::SETT//20261124", "98A::SETT//2026-11-24"),
        ("98A::SETT//20261124", "98A::SETT//2026/11/24"),
        ("98C::TRAD//20261120103000", "98C::TRAD//2026-11-20T10:30:00"),
        ("98C::TRAD//20261120103000", "98A::TRAD//20261120103000"),
        ("98A::SETT//20261124", "98C::SETT//20261124"),
        ("95P::PSET//JJSDJPJT", "95P::PSET//jjsdjpjt"),
        (":95P::PSET//JJSDJPJT", ":95P:PSET//JJSDJPJT"),
        ("22H::BUSE//BUYI", "22H::BUSE/BUYI"),
        ("22H::BUSE//BUYI", "22H::buse//buyi"),
        ("97A::SAFE//FUND-0071", "97A::SAFE// FUND-0071"),
        ("36B::CONF//UNIT/20000,", "36B::CONF/UNIT/20000"),
    ],
)
def test_a_slip_of_the_pen_changes_nothing(old: str, new: str) -> None:
    """An unambiguous slip is read as what it must mean."""
    message = fund_with(old, new)
    assert message.fields == read(FUND).fields
    assert (message.problems, message.doubts) == ((), ())


@pytest.mark.parametrize("written", ["JPY56,941,300", "JPY56,941,300,", "JPY1.234", "JPY56.941,3", "JPYall"])
def test_numbers_that_can_mean_two_things_are_doubted(written: str) -> None:
    """One thousand or one and a bit: the sender says which, we do not guess."""
    [doubt] = fund_with("JPY56941300,", written).doubts
    assert doubt.field == "SETDET/AMT[4]/19SETT/amount"
    assert doubt.value == written.removeprefix("JPY")
    assert doubt.text.startswith(("T40", "T43"))


def test_a_text_may_hold_what_ends_a_message() -> None:
    """The message's figures follow that text, and would otherwise be read as zero."""
    message = fund_with("2840,5 and 2850,5", "see below -} and above")
    assert at(message, "SETDET/AMT[4]/19SETT/amount") == "56941300"


def test_an_amount_can_be_zero() -> None:
    """As a commission of nothing: the standard asks for a digit before the comma, and for no sign."""
    message = fund_with("JPY28455,", "JPY0,")
    assert (message.problems, message.doubts, message.objections) == ((), (), ())


@pytest.mark.parametrize(
    ("old", "new", "place", "code"),
    [
        ("C-20261120-1", "C//1", "GENL/20SEME/reference", "T26"),
        ("//20261124\r\n:90B", "//20261324\r\n:90B", "CONFDET/98SETT/date", "T50"),
        ("20261120103000", "20261120253000", "CONFDET/98TRAD/time", "T38"),
        ("JPY2845,5", "JPX2845,5", "CONFDET/90DEAL[1]/currency", "T52"),
        ("JPY28455,", "JPY28455,25", "SETDET/AMT[2]/19EXEC/amount", "C03"),
        ("95P::PSET//JJSDJPJT", "95P::PSET//JASDEC", "SETDET/SETPRTY[1]/95PSET/bic", "T27"),
        ("22H::BUSE", "22F::BUSE", "CONFDET/22BUSE", "T13"),
        ("SETT//JPY56941300,", "SETT//NJPY0,", "SETDET/AMT[4]/19SETT/sign", "T14"),
    ],
)
def test_the_standard_objects_by_its_codes(old: str, new: str, place: str, code: str) -> None:
    """Each objection has a code that the standard explains. The fields are read all the same."""
    message = fund_with(old, new)
    assert (place, code) in list_codes(message.objections)
    assert (message.problems, message.doubts) == ((), ())
    assert at(message, place.rpartition("/")[0]) is not None


RULES: list[tuple[str, str, str, str]] = [
    ("JPY56910000,", "JPY56910000,\r\n:92B::EXCH//USD/JPY/150,", "SETDET/AMT[1]/19RESU", "E62"),
    ("//BUYI", "//BUYI\r\n:19A::SETT//JPY56941300,", "SETDET/AMT[4]/19SETT", "E73"),
    ("23G:NEWM", "23G:CANC", "GENL/LINK/20PREV/reference", "E08"),
    ("95R::DEAG/JASDEC/1234567", "95P::SELL//BRKAJPJT", "SETDET/SETPRTY[3]/95SELL", "E84"),
    ("95R::DEAG/JASDEC/1234567", "95P::DEI1//BRKAJPJT", "SETDET/SETPRTY/95DECU", "E86"),
]  # fmt: skip


@pytest.mark.parametrize(("old", "new", "place", "code"), RULES, ids=[rule[3] for rule in RULES])
def test_network_rules_of_trades(old: str, new: str, place: str, code: str) -> None:
    """A broken rule refuses nothing by itself: it explains a field that is then missing."""
    message = fund_with(old, new)
    assert (place, code) in list_codes(message.objections)
    assert message.doubts == ()


@pytest.mark.parametrize(
    ("old", "new", "place", "code"),
    [
        (RULES[1][0], RULES[1][1].replace("300", "301"), "SETDET/AMT[4]/19SETT/amount", "E73"),
        ("95R::DEAG/JASDEC/1234567", "95P::SELL//OTHRJPJT", "SETDET/SETPRTY[3]/95SELL", "E84"),
        ("//BUYI", "//BUYI\r\n:22H::BUSE//SELL", "CONFDET/22BUSE", "occurs twice with two values"),
    ],
)  # fmt: skip
def test_a_field_with_two_values_is_doubted(old: str, new: str, place: str, code: str) -> None:
    """Either value could be the right one."""
    assert list_codes(fund_with(old, new).doubts) == [(place, code)]


def status(code: str, reason: str) -> NativeMessage:
    text = (GOLDEN / "status_with_reasons" / "message.fin").read_bytes().decode("ascii")
    return read(text.replace("//NMAT", code).replace("NMAT//DDEA", f"{reason}//DDEA"))


def test_status_and_reason_belong_together() -> None:
    """The status is matched and the reason a price difference: either could be the right one."""
    assert list_codes(status("//MACH", "NMAT").doubts) == [("GENL/STAT[1]/25MTCH/code", "E37")]
    wrong = status("//NMAT", "REJT")
    assert wrong.doubts == ()
    assert ("GENL/STAT[1]/REAS[1]/24REJT", "E37") in list_codes(wrong.objections)


def test_affirmation_names_its_confirmation() -> None:
    text = (
        "{1:F01ASMGJPJTAXXX0000000000}{2:I517BRKAJPJTXXXXN}{4:\n:16R:GENL\n:20C::SEME//F1\n:23G:NEWM\n"
        ":95P::AFFM//ASMGJPJT\n:16R:LINK\n:13A::LINK//515\n:20C::RELA//C1\n:16S:LINK\n:16S:GENL\n-}"
    )
    assert read(text).objections == ()
    assert list_codes(read(text.replace(":13A::LINK//515\n", "")).objections) == [
        ("GENL/LINK/13LINK/number", "E59")
    ]


FRAMES: dict[str, Callable[[str], str]] = {
    "as the standard has it": lambda text: text,
    "line feeds alone": lambda text: text.replace("\r\n", "\n"),
    "old line ends": lambda text: text.replace("\r\n", "\r"),
    "empty lines": lambda text: text.replace("\r\n", "\n\n") + "\n\n\n",
    "spaces at the ends": lambda text: text.replace("\r\n", "  \r\n"),
    "without blocks 3 and 5": lambda text: text.replace("{3:{108:YK20261120001}}", "").partition("{5:")[0],
    "lines between blocks": lambda text: text.replace("}{", "}\r\n{"),
    "a dollar in front and behind": lambda text: f"$\r\n{text}\r\n$\r\n",
    "an acknowledgement in front": lambda text: (
        "{1:F21BRKAJPJTAXXX0000000000}{4:{177:2611201131}{451:0}}" + text
    ),
    "byte order mark": lambda text: f"\ufeff{text}",
    "end without hyphen": lambda text: text.replace("\r\n-}", "\r\n}"),
    "no end, but whole": lambda text: text.partition("\r\n-}")[0],
    "a sequence not closed": lambda text: text.replace(":16S:SETDET\r\n", ""),
    "one within not closed": lambda text: text.replace(":16S:CONFPRTY\r\n:36B", ":36B"),
    "one closed that was not open": lambda text: text.replace(":16R:SETDET", ":16S:LINK\r\n:16R:SETDET"),
}


@pytest.mark.parametrize("frame", FRAMES.values(), ids=FRAMES)
def test_files_are_read_as_people_leave_them(frame: Callable[[str], str]) -> None:
    """Line ends, dividers and what an interface puts around a message change nothing in it."""
    message, sound = read(frame(FUND)), read(FUND)
    assert (message.problems, message.doubts) == ((), ())
    assert message.fields | {"header": 0} == sound.fields | {"header": 0}


@pytest.mark.parametrize(("reason", "code"), [("{405:T27003}", "T27003"), ("", "")])
def test_a_message_that_swift_has_rejected_is_rejected(reason: str, code: str) -> None:
    """Nobody has received it. The one behind it in the file, which the network took, is read."""
    network = "{{1:F21BRKAJPJTAXXX0000000000}}{{4:{{177:2611201131}}{{451:{}}}{}}}"
    resent = FUND.replace("C-20261120-1", "C-2")
    refused, taken = CODEC.decode(
        f"{network.format(1, reason)}{FUND}{network.format(0, '')}{resent}".encode()
    )
    assert [(one.field, one.value, one.rule) for one in refused.problems] == [("451", code, Rule.NOT_ALLOWED)]
    assert at(refused, "GENL/20SEME/reference") == "C-20261120-1"
    assert (at(taken, "GENL/20SEME/reference"), taken.problems) == ("C-2", ())


@pytest.mark.parametrize("between", ["", "\r\n", "$", "\r\n$\r\n", "\n\n\n"])
def test_several_messages_in_a_file_are_separated(between: str) -> None:
    """With a divider or without, and each with the line where it starts."""
    file = between.join((FUND, FUND.replace("C-20261120-1", "C-2"), FUND))
    messages = CODEC.decode(file.encode())
    assert [at(one, "GENL/20SEME/reference") for one in messages] == ["C-20261120-1", "C-2", "C-20261120-1"]
    assert [one.line for one in messages] == [
        1 + file[: file.index("{1:", number)].count("\n")
        for number in (0, len(FUND), 2 * len(FUND) + len(between) - len("C-20261120-1") + len("C-2"))
    ]
    assert all(one.problems == () for one in messages)


def test_both_forms_of_block_2_name_sender_and_receiver() -> None:
    """In a message from the network, the sender is in the reference that the network assigned."""
    sent, received = read(FUND), read(
        FUND.replace("F01BRKAJPJTAXXX", "F01ASMGJPJTAMF1").replace(
            "{2:I515ASMGJPJTXXXXN}", "{2:O5151131261120BRKAJPJTAXXX00000000002611201131N}"
        )
    )  # fmt: skip
    assert at(sent, "header/sender") == at(received, "header/sender") == "BRKAJPJT"
    assert at(sent, "header/receiver") == "ASMGJPJT"
    assert at(received, "header/receiver") == "ASMGJPJTMF1"
    assert at(received, "header/type") == "515"


@pytest.mark.parametrize(
    ("raw", "field", "rule"),
    [
        ("", "file", Rule.EMPTY),
        ("35=AS|", "file", Rule.STRUCTURE),
        (FUND.replace("I515", "I540"), "header/type", Rule.UNSUPPORTED),
        (FUND.replace("{2:I515ASMGJPJTXXXXN}", ""), "header/type", Rule.REQUIRED),
        (FUND.partition("{4:")[0], "text", Rule.REQUIRED),
        (FUND[: FUND.index("SETDET") + 50], "text", Rule.STRUCTURE),
        (FUND.replace("1/ONLY", "1/MORE"), "GENL/28/code", Rule.UNSUPPORTED),
    ],
)
def test_input_without_a_message_is_rejected(raw: str, field: str, rule: Rule) -> None:
    """The rejection says what to send; a message of another type is answered by its reference."""
    message = read(raw)
    assert [(problem.field, problem.rule) for problem in message.problems] == [(field, rule)]
    if "SEME" in raw:
        assert at(message, "GENL/20SEME/reference") == "C-20261120-1"


def test_fields_of_an_unclosed_sequence_are_where_they_belong() -> None:
    """A quantity behind a party without its 16S is the trade's, for no party has one."""
    message = fund_with(":22F::TRCA//AGEN\r\n:16S:CONFPRTY\r\n", ":22F::TRCA//AGEN\r\n")
    assert at(message, "CONFDET/36CONF/quantity") == "20000"
    assert ("CONFDET/CONFPRTY[3]", "not closed") in list_codes(message.objections)


def test_an_unknown_sequence_is_one_doubt_and_gives_no_field() -> None:
    """Its amount must not pass for the trade's."""
    own = ":16R:OWN\r\n:16R:AMT\r\n:19A::SETT//JPY1,\r\n:16S:AMT\r\n:16S:OWN\r\n"
    message = fund_with(":16S:SETDET", f"{own}:16S:SETDET")
    assert (message.problems, [one.field for one in message.doubts]) == ((), ["SETDET/OWN"])
    assert message.fields == read(FUND).fields


def test_text_that_looks_like_a_field_is_text() -> None:
    """A field starts with a colon, its number and a colon. Nothing else does."""
    text = fund_with("2840,5 and 2850,5", ":see below\r\n:A1: and :20C::SEME//X")
    assert at(text, "CONFDET/70TPRO/text") == ":AVERAGE OF TWO FILLS\n:see below\n:A1: and :20C::SEME//X"


@pytest.mark.parametrize(
    ("written", "meant"),
    [
        ("ISIN JP3633400001", {"isin": "JP3633400001"}),
        ("isin jp3633400001 Toyota", {"isin": "JP3633400001", "description": "Toyota"}),
        ("JP3633400001", {"isin": "JP3633400001"}),
        ("/JP/7203\r\nToyota", {"issuer": "JP", "code": "7203", "description": "Toyota"}),
        ("Toyota\r\n\r\nMotor", {"description": "Toyota\nMotor"}),
    ],
)
def test_securities_are_named_in_several_ways(written: str, meant: dict[str, str]) -> None:
    message = fund_with("ISIN JP3633400001\r\n/JP/7203\r\nTOYOTA MOTOR CORP", written)
    assert at(message, "CONFDET/35") == {"option": "B", **meant}


def test_bytes_that_are_no_text_are_doubted_where_they_matter() -> None:
    """A Japanese name in Shift-JIS refuses nothing, unless the mapping reads it."""
    message = read(FUND.encode().replace(b"TOYOTA MOTOR CORP", "トヨタ".encode("cp932")))
    assert [doubt.rule for doubt in message.doubts] == [Rule.UNDECODABLE]
    assert message.problems == ()


# What goes out.

NUMBERS = st.decimals(min_value=0, max_value=10**12, places=2, allow_nan=False)
TEXTS = st.text(st.characters(codec="utf-8", exclude_characters="\r"), max_size=400)
REFERENCES = st.from_regex(r"[A-Za-z0-9][A-Za-z0-9\-.+]{0,15}", fullmatch=True)


def confirmation(reference: str, price: Decimal, net: int, text: str, name: str) -> Fields:
    """A confirmation as a mapping makes it: without options, in any order."""
    return {
        "header": {"sender": "SPCCJPJT", "receiver": "ASMGJPJTMF1", "reference": reference},
        "SETDET": {
            "AMT": [{"19SETT": {"currency": "JPY", "amount": f"{net}.00"}}],
            "SETPRTY": [{"95SELL": {"bic": "BRKAJPJT"}}, {"95PSET": {"bic": "JJSDJPJT"}}],
            "22SETR": {"code": "TRAD"},
        },
        "CONFDET": {
            "36CONF": {"type": "UNIT", "quantity": "20000"},
            "35": {"isin": "JP3633400001", "issuer": "JP", "code": "7203", "description": text or "x"},
            "70TPRO": {"text": text or "x"},
            "CONFPRTY": [{"95SELL": {"bic": "BRKAJPJT"}}, {"95INVE": {"name": f"A{name}"}}],
            "90DEAL": {"type": "ACTU", "currency": "JPY", "price": str(price)},
            "22BUSE": {"code": "BUYI"},
            "22PAYM": {"code": "APMT"},
            "98TRAD": {"date": "20261120", "time": "103000"},
            "98SETT": {"date": "20261124"},
        },
        "GENL": {
            "LINK": {"20RELA": {"reference": reference}, "13LINK": {"number": "514"}},
            "22TRTR": {"code": "TRAD"},
            "98PREP": {"moment": "2026-11-20T06:31:02Z"},
            "23": {"function": "NEWM"},
            "20SEME": {"reference": reference},
        },
    }


@pytest.mark.heavy
@settings(max_examples=150, deadline=None)
@given(REFERENCES, NUMBERS, st.integers(0, 10**13), TEXTS, TEXTS)
@example("0", Decimal("0.00"), 0, "0", " /")
def test_whatever_is_written_is_right_and_read_back(
    reference: str, price: Decimal, net: int, text: str, name: str
) -> None:
    """References and numbers come back as they were, people's text in characters that the network takes."""
    assume(text.strip())
    raw = CODEC.encode([NativeMessage("MT515", confirmation(reference, price, net, text, name))])
    assert faults(raw) == []
    message = read(raw)
    assert (message.problems, message.doubts, message.objections) == ((), (), ())
    assert at(message, "GENL/20SEME/reference") == at(message, "header/reference") == reference
    assert Decimal(at(message, "CONFDET/90DEAL/price")) == price
    assert at(message, "SETDET/AMT/19SETT/amount") == str(net)
    assert at(message, "GENL/98PREP/moment") == "2026-11-20T06:31:02Z"
    assert CODEC.encode([message]) == raw


@pytest.mark.parametrize("case", sorted(GOLDEN.iterdir()), ids=lambda case: case.name)
def test_golden_messages_are_right_when_written(case: Path) -> None:
    [file] = case.glob("message.*")
    for message in CODEC.decode(file.read_bytes()):
        assert faults(CODEC.encode([message])) == []


SOUND = confirmation("A1", Decimal("2845.5"), 56941300, "x", "")


@pytest.mark.parametrize(
    ("place", "value"),
    [
        ("GENL/20SEME/reference", "A-REFERENCE-OF-MORE-THAN-16"),
        ("GENL/20SEME/reference", "A//1"),
        ("GENL/20SEME/reference", "注文1"),
        ("CONFDET/90DEAL/price", "123456789012.345"),
        ("CONFDET/90DEAL/price", "1e5"),
        ("CONFDET/90DEAL/price", "-1"),
        ("CONFDET/90DEAL/currency", "YEN"),
        ("SETDET/AMT/19SETT/amount", "100.5"),
        ("CONFDET/98SETT/date", "20261131"),
        ("CONFDET/98SETT/date", "2026-11-24"),
        ("CONFDET/22BUSE/code", "BUY"),
        ("CONFDET/22BUSE/codes", "BUYI"),
        ("CONFDET/35/isin", "JP36334"),
        ("CONFDET/95OWN/bic", "BRKAJPJT"),
        ("GENL/98PREP/moment", "2026-11-20"),
        ("header/receiver", "ASMG"),
        ("header/reference", "A-REFERENCE-OF-MORE-THAN-16"),
    ],
)
def test_nothing_is_cut_that_counts(place: str, value: str) -> None:
    """A number, date, code or reference that does not fit stops loudly."""
    fields = deepcopy(SOUND)
    *holders, name = place.split("/")
    inner: Any = fields
    for holder in holders:
        inner = inner.setdefault(holder, {})
        inner = inner[0] if isinstance(inner, list) else inner
    inner[name] = value
    with pytest.raises(ValueError, match=holders[-1]):
        CODEC.encode([NativeMessage("MT515", fields)])


def test_message_that_breaks_a_rule_is_not_sent() -> None:
    """The network would refuse it."""
    fields = deepcopy(SOUND)
    general: Any = fields["GENL"]
    general["23"]["function"] = "CANC"
    with pytest.raises(ValueError, match="E08"):
        CODEC.encode([NativeMessage("MT515", fields)])


def test_long_text_is_cut_with_a_mark() -> None:
    """Between words, in lines that may start neither with a hyphen nor with a colon."""
    fields = deepcopy(SOUND)
    details: Any = fields["CONFDET"]
    details["70TPRO"] = {"text": "Ｔｗｏ fills – “average” price: " + "- 約定 é " * 60}
    message = read(CODEC.encode([NativeMessage("MT515", fields)]))
    lines = at(message, "CONFDET/70TPRO/text").split("\n")
    assert lines[0] == "Two fills - 'average' price: - .."
    assert len(lines) == 10
    assert lines[-1].endswith("...")


# Limits.


PIECES = (
    "{1:",
    "{4:",
    "{1:}{2:}{4:",
    "{4:{",
    ":16R:GENL\n",
    ":16R:OWN\n",
    ":20C::SEME//A\n",
    "//",
    "\n:",
    "}",
    FUND,
)


@pytest.mark.parametrize("piece", PIECES)
def test_hostile_files_are_read_in_one_go(piece: str) -> None:
    """A megabyte of whatever takes a second: no piece makes another be read again."""
    read = CODEC.decode((FUND[:900] + piece * (1_000_000 // len(piece))).encode())
    assert 1 <= len(read) <= MESSAGES_MAX


def test_files_over_the_limits_are_refused() -> None:
    """The rejection names the limit, and no message of the file counts."""
    [too_long] = SwiftMtFormat(bytes_max=100).decode(FUND.encode())
    [too_many] = CODEC.decode(b"{1:}{2:I515}{4:-}" * (MESSAGES_MAX + 1))
    assert [one.problems[0].rule for one in (too_long, too_many)] == [Rule.TOO_LARGE] * 2
