"""FIX 4.2 and 5.0 SP2 beside 4.4: each client sees only messages and codes of its version."""

import json
import re
from datetime import datetime
from decimal import Decimal
from pathlib import Path
from zoneinfo import ZoneInfo

import pytest
from pydantic import BaseModel
from scenes.messages.answer_samples import FIELDS, answer
from scenes.messages.fix_standard import assert_valid
from scenes.messages.mapping_scene import (
    FILES,
    FIX_VERSIONS,
    fix_bytes,
    mapping,
    read_with_mapping,
    written_bytes,
)

from adapters.formats.fix.settings import FixSettings
from adapters.mapping.mapping import write_native
from canonical.answer import Answer, AnswerStatus, Finality, FundAnswer
from canonical.finality import with_finality
from canonical.identifiers import FundAccount
from canonical.message import MESSAGE
from canonical.problems import Rule
from canonical.result import Difference, Status
from canonical.rules.tolerance import Code, Tolerance

BESIDE = {
    "@now": datetime(2026, 11, 20, 15, 31, 2, tzinfo=ZoneInfo("Asia/Tokyo")),
    "@message": "J",
    "@echo": {"34": "7", "70": "J1", "37": "B1", "17": "E1", "54": "1"},
}
OTHERS = ("fix42", "fix50sp2")  # 4.4 is tried by itself
ANSWERS = sorted(
    f"{file.parent.name}/{name}"
    for file in FILES
    if file.parent.name in OTHERS
    for name in {*mapping(f"{file.parent.name}/{file.stem}").answer, "reject"}
)


@pytest.mark.heavy
@pytest.mark.parametrize("name", ANSWERS)
def test_every_answer_is_valid_in_its_version(name: str):
    """Whatever the status and the reason, a client's engine with the standard dictionary accepts it."""
    for status in AnswerStatus:
        explained = status in (AnswerStatus.REFUSED, AnswerStatus.MISMATCHED, AnswerStatus.FUNDS_MISMATCHED)
        for reason in ("", "sum", *FIELDS, *(rule.value for rule in Rule)) if explained else ("",):
            for finality in Finality:
                told = with_finality(answer(status, reason), finality)
                for piece in written_bytes(name, write_native(mapping(name), told, BESIDE)):
                    assert_valid(FIX_VERSIONS[name.partition("/")[0]], piece)


GOLDEN = Path(__file__).parents[2] / "golden" / "mapping"
READ = sorted(GOLDEN.glob("read/fix44/*/*"))
WRITTEN = [case for case in sorted(GOLDEN.glob("write/fix44/*/*")) if case.parent.name not in "P AT AU"]


def named(case: Path) -> str:
    return "-".join(case.parts[-2:])


@pytest.mark.parametrize("case", WRITTEN, ids=named)
def test_fix44_output_is_valid_in_fix50sp2(case: Path):
    """Copies and calculations too."""
    name = f"fix50sp2/{case.parent.name}"
    told = (case / "object.json").read_bytes()
    is_answer = "status" in json.loads(told)
    value: BaseModel = Answer.model_validate_json(told) if is_answer else MESSAGE.validate_json(told)
    pieces = written_bytes(name, write_native(mapping(name), value, BESIDE))
    assert pieces
    for piece in pieces:
        assert_valid(FIX_VERSIONS[name.partition("/")[0]], piece)


@pytest.mark.parametrize("case", READ, ids=named)
def test_fix50sp2_says_what_fix44_says(case: Path):
    """A client that moves to the newer version is understood as before."""
    text = (case / "message.fix").read_text(encoding="utf-8")
    old, new = (
        read_with_mapping(f"{dialect}/{case.parent.name}", fix_bytes(text, FIX_VERSIONS[dialect]))
        for dialect in ("fix44", "fix50sp2")
    )
    assert [one.messages for one in new] == [one.messages for one in old]
    assert [len(one.problems) for one in new] == [len(one.problems) for one in old]


@pytest.mark.parametrize("case", [c for c in WRITTEN if c.parent.name in ("AS", "AK")], ids=named)
def test_copies_are_valid_in_fix42(case: Path):
    """A manager on FIX 4.2 gets the broker's notice as ExecutionReport and its figures as Allocation."""
    name = {"AS": "fix42/8", "AK": "fix42/J.calculated"}[case.parent.name]
    copied = MESSAGE.validate_json((case / "object.json").read_bytes())
    [piece] = written_bytes(name, write_native(mapping(name), copied, BESIDE))
    assert_valid("FIX.4.2", piece)


@pytest.mark.parametrize(
    ("tolerance", "said"),
    [
        (Tolerance(code=Code.MNMX, below=Decimal(10), above=Decimal(10)), "2778=10|2779=1|"),
        (Tolerance(code=Code.PTOL, percent=Decimal("0.05")), "2778=0.0005|2779=2|"),
    ],
)
def test_a_match_within_tolerance_says_what_is_allowed(tolerance: Tolerance, said: str):
    """FIX 5.0 SP2 has fields for it; percentages are parts of one there."""
    unlike = Difference(field="net", broker="1002", investor="1000", tolerance=tolerance, within=True)
    fund = FundAnswer(account=FundAccount(code="F1"), status=Status.WITHIN_TOLERANCE, differences=(unlike,))
    told = answer(AnswerStatus.WITHIN_TOLERANCE).model_copy(update={"funds": (fund,)})
    [piece] = written_bytes("fix50sp2/AU", write_native(mapping("fix50sp2/AU"), told, BESIDE))
    assert_valid("FIXT.1.1", piece)
    group = f"|2772=1|2773=5|2774=11|2775=net|2776=1000|2777=1002|{said}"
    assert group in piece.decode().replace("\x01", "|")


def test_mappings_of_another_version_are_reported_at_the_start():
    """A forgotten `begin_string` is found before a client's engine rejects an answer."""
    newer = mapping("fix50sp2/P")
    with pytest.raises(ValueError, match=r"for FIXT\.1\.1: give begin_string"):
        FixSettings().codec("P", newer.layout)


@pytest.mark.parametrize(
    ("case", "group"),
    [
        ("AS/two-funds", "2653=2|2654={}|2657=JPY|2654=10|2657=JPY|"),
        ("J/calculated", "2653=2|2654={}|2654=10|"),
        ("AK/confirmation", "2639=2|2640={}|2643=JPY|2640=10|"),
    ],
)
def test_commission_in_its_own_group(case: str, group: str):
    """FIX 5.0 SP2 has room for several, such as one for research: all of them are the commission."""
    text = (GOLDEN / "read" / "fix44" / case / "message.fix").read_text(encoding="utf-8")
    grouped = re.sub(r"\|12=(\d+)\|(13=3\|)?", lambda m: "|" + group.format(int(m[1]) - 10), text)
    name = f"fix50sp2/{case.partition('/')[0]}"
    old, new = (
        read_with_mapping(name, fix_bytes(one, "FIXT.1.1"))[0].messages[-1] for one in (text, grouped)
    )
    assert new == old
    assert '"commission":{"amount":"0"' not in new.model_dump_json()


TERMS = "54=1|48=JP3633400001|22=4|15=JPY|75=20261120|60=20261120-06:31:01|64=20261125|6=2845.5"
FUND = "79=F1|80=20000|12=56910|13=3|136=3|137=5691|139=9|137=300|139=32|137=20|139=13"


@pytest.mark.parametrize(
    ("name", "text"),
    [
        (
            "AK",
            f"664=C1|666=0|773=2|665=4|453=1|448=ASMGJPJT|447=B|452=9|{TERMS}|381=56910000|118=56972921|{FUND}",
        ),
        (
            "J",
            f"70=J2|71=0|626=1|857=0|453=1|448=BRKAJPJT|447=B|452=1|{TERMS}|53=20000|78=1|{FUND}|154=56972921",
        ),
    ],
)
def test_fix50sp2_knows_more_kinds_of_fees(name: str, text: str):
    """A fee that the canonical layout has no name for becomes `other`, and keeps its amount."""
    raw = fix_bytes(f"35={name}|49=CLIENT|56=SP1|34=7|52=20261120-06:31:02|{text}|", FIX_VERSIONS["fix50sp2"])
    [one] = read_with_mapping(f"fix50sp2/{name}", raw)
    fees = one.messages[-1].funds[0].fees
    assert [(fee.kind, fee.charge.amount) for fee in fees] == [("other", 300), ("other", 20)]
