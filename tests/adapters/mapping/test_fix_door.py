"""A FIX message is rejected only if its meaning is in doubt. Other faults are ignored, and reported."""

import pytest
from scenes.messages.mapping_scene import GIVEN, codec, fix_bytes, mapping

from adapters.format import NativeMessage
from adapters.formats.fix.scan import GROUP_ENTRIES_MAX
from adapters.mapping.mapping import MappingResult, read_native
from adapters.mapping.reader.objections import list_ignored_problems
from canonical.problems import PROBLEMS_PER_MESSAGE_MAX, Rule

SECURITY = "55=7203|48=JP3633400001|22=4"
DAYS = "75=20261113|60=20261113-01:00:00|64=20261117"
BROKER, INVESTOR = "453=1|448=EXSCJPJT|447=B|452=1", "453=1|448=EXAMJPJT|447=B|452=9"
BLOCK = f"71=0|626=2|857=1|73=1|11=O1|54=1|{SECURITY}|53=1000|6=500|15=JPY|{DAYS}|{BROKER}"
ACCOUNTS = "78=2|79=F1|80=600|79=F2|80=400"
J = f"70=J1|{BLOCK}|{ACCOUNTS}"
AK = (
    f"664=K1|666=0|773=2|665=4|54=1|{SECURITY}|80=600|6=500|15=JPY|{DAYS}|{INVESTOR}|862=1|528=A|863=600|79=F1"
    "|381=300000|118=300000"
)


def read_fix(kind: str, text: str) -> tuple[MappingResult, NativeMessage]:
    raw = fix_bytes(f"35={kind}|49=CLIENT|56=SP|34=2|52=20261113-01:00:00|{text}|")
    [decoded] = codec(f"fix44/{kind}").decode(raw)
    return read_native(mapping(f"fix44/{kind}"), [decoded], GIVEN), decoded


@pytest.mark.parametrize(
    ("kind", "sound", "changes", "fields"),
    [
        ("J", J, {"70=J1": "9001=x|70=J1"}, {"9001"}),
        ("J", J, {"80=600": "80=600|5751=a b", "80=400": "80=400|5751=c"}, {"78[1]/5751", "78[2]/5751"}),
        ("J", J, {"80=600": "80=600|5751=a|5751=b"}, {"78[1]/5751"}),  # also twice
        ("J", J, {"11=O1": "11=O1|37="}, {"73[1]/37"}),
        ("J", J, {"70=J1": "70=J1|44=500|38=1000"}, {"44", "38"}),
        ("J", J, {"80=600": "80=600|44=500", "80=400": "80=400|44=500"}, {"78[1]/44", "78[2]/44"}),
        ("J", J, {"80=600": "80=600|58=one", "80=400": "80=400|58=two"}, {"78[1]/58", "78[2]/58"}),
        ("J", J, {"78=2": "78=3"}, {"78"}),
        ("J", J, {"78=2": "78=1"}, {"78"}),
        ("J", J, {"79=F1|80=600": "80=600|79=F1", "79=F2|80=400": "80=400|79=F2"}, {"78[1]/80"}),
        ("J", J, {"80=600": "80=600|136=0"}, {"78[1]/136"}),
        ("J", J, {"80=600": "80=600|136="}, {"78[1]/136"}),
        ("J", J, {"54=1": "54=1|54=1"}, {"54"}),
        ("J", J, {"857=1": "857=7"}, {"857"}),
        ("J", J, {"60=20261113-01:00:00": "60=yesterday"}, {"60"}),
        ("J", J, {"80=600": "80=600|360=9|361=note"}, {"361"}),
        ("J", J, {"80=400": "80=400|49=CLIENT"}, {"49"}),
        ("AK", AK, {"118=300000": "118=300000|136=0"}, {"136"}),
        ("AK", AK, {"|862=1|528=A|863=600": ""}, {"862"}),
        ("AK", AK, {"118=300000": "118=300000|12=|13=|136="}, {"12", "13", "136"}),
    ],
)  # fmt: skip
def test_a_stray_field_is_ignored_and_reported(
    kind: str, sound: str, changes: dict[str, str], fields: set[str]
) -> None:
    """The message means the same without the field, and a trace names it."""
    text = sound
    for old, new in changes.items():
        text = text.replace(old, new, 1)
    told, decoded = read_fix(kind, text)
    assert (told.messages, told.problems) == (read_fix(kind, sound)[0].messages, ())
    assert {problem.field for problem in list_ignored_problems(mapping(f"fix44/{kind}"), decoded)} == fields


@pytest.mark.parametrize(
    ("old", "new", "field", "rule", "words"),
    [
        ("54=1|", "", "54", Rule.REQUIRED, "54 (Side) is required"),
        ("54=1|", "54=|", "54", Rule.EMPTY, "54 (Side) has no value"),
        ("54=1|", "54=Z|", "54", Rule.UNKNOWN_CODE, "54 (Side) must be one of 1, 2"),
        ("54=1|", "54=1|54=2|", "54", Rule.STRUCTURE, "twice"),
        ("80=600", "80=600|80=500", "78[1]/80", Rule.STRUCTURE, "twice"),
        ("6=500|", "6=5e2|", "6", Rule.MALFORMED, "6 (AvgPx) must be a number"),
        ("79=F2|", "", "78[2]/79", Rule.REQUIRED, "79 (AllocAccount) is required in each allocation"),
        ("71=0|", "71=1|", "72", Rule.REQUIRED, "72 (RefAllocID) is required when an"),
        ("64=20261117", "64=20261131", "64", Rule.MALFORMED, "64 (SettlDate) must be a date that exists"),
    ],
)
def test_a_fault_in_a_needed_field_is_rejected_in_the_terms_of_the_standard(
    old: str, new: str, field: str, rule: Rule, words: str
) -> None:
    """The sender reads the tag, its name and what to send; beside it nothing that would not matter."""
    assert old in J
    told, _ = read_fix("J", J.replace(old, new, 1).replace("70=J1", "70=J1|44=1|9001=x"))
    [problem] = [problem for problem in told.problems if problem.field == field]
    assert (problem.rule, words in problem.text) == (rule, True)
    assert not {"44", "9001"} & {problem.field for problem in told.problems}


def test_own_tag_that_the_mapping_reads_is_not_ignored() -> None:
    """A client's own tags stand in its mapping."""
    _, decoded = read_fix("J", J.replace("70=J1", "70=J1|9001=C7"))
    own = mapping("fix44/J").model_dump(exclude_unset=True)
    own["field"] = [each | {"at": ("9001",)} if each["at"] == ("793",) else each for each in own["field"]]
    assert list_ignored_problems(type(mapping("fix44/J")).model_validate(own), decoded) == []


def test_endless_groups_cost_no_more_than_their_bytes() -> None:
    """Tens of thousands of equal accounts are refused at once, by their number; nobody else has to wait."""
    endless = J.replace(ACCOUNTS, f"78=20000|{'79=F1|80=1|' * 20_000}").removesuffix("|")
    told, decoded = read_fix("J", endless)
    assert told.problems[0].rule is Rule.TOO_LARGE
    assert len(told.problems) <= PROBLEMS_PER_MESSAGE_MAX
    assert len(decoded.fields["78"]) == GROUP_ENTRIES_MAX


def test_nothing_is_read_from_what_is_only_sent():
    """A client file may list such a mapping under [reads]. The client gets advice, not an internal error."""
    decoded = codec("fix44/Q").decode(fix_bytes("35=Q|49=A|56=B|34=2|52=20261120-06:30:00|17=E1|127=A|"))
    told = [problem.text for problem in read_native(mapping("fix44/Q"), decoded, GIVEN).problems]
    assert told == ["Q is only sent to you, and is not accepted from you: stop sending it"]
