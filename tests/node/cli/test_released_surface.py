"""Released interfaces keep working; docs/operators/upgrade.md says which.

tests/released/<commit>/surface/ holds what a release offered to programs. A new release is recorded with
scripts/surface.py.
"""

import json
from functools import cache
from pathlib import Path
from typing import Any

import pytest
from scenes.releases.released_surface import gone

from canonical.contracts import CONTRACTS, NEWEST
from canonical.trade import FundFigures
from node.web.api.parameters import CLOCK_TIME
from node.web.api.schemas import PATTERNS, build_schemas
from scripts.surface import describe_surface

ROOT = Path(__file__).parents[3]
RECORDED = sorted((ROOT / "tests" / "released").glob("*/surface/*.json"))


def release(path: Path) -> str:
    return path.parts[-3]


@cache
def today() -> dict[str, dict[str, Any]]:
    return describe_surface(ROOT)


# The API's document described these wrongly. What the node takes is as it was.
DESCRIBED_WRONGLY = {
    # only nodes send reminders: a client's was always rejected. The last is that of what is most like one
    f"POST /v1/submissions: body application/json.messages.[].{wrong}"
    for wrong in (
        "kind does not take 'reminder'",
        "after is gone",
        "deadline is gone",
        "trade_date is gone",
        "cancels must be given",
    )
}

# The alarm about open trades came an hour before their deadline, while the exchange was open.
# The alarm about a silent member came after five minutes of a confirmation window of thirty.
ALARMS = '{"before_deadline_seconds": %s, "member_silent_seconds": %s, "client_late_seconds": 1800.0}'
OTHER_DEFAULTS = {
    "node.toml: alarms.before_deadline_seconds is 900.0 where it is left out, and was 3600.0",
    "node.toml: alarms.member_silent_seconds is 40.0 where it is left out, and was 300.0",
    *(
        f"node.toml: alarms is {ALARMS % (900.0, 40.0)} where it is left out, and was {ALARMS % (was, 300.0)}"
        for was in (900.0, 3600.0)
    ),
}

# Accrued interest and fees may be negative, and a price has more decimals. Whatever a release could hold is
# still a Charge: test_known_fields.py.
WIDENED = {
    "canonical.amounts.Fee.charge is SignedCharge, and was Charge",
    "canonical.amounts.Price.value is UnitPrice, and was Rate",
    "canonical.trade.FundFigures.accrued is Accrued | None = ..., and was Charge | None = ...",
    "canonical.calculation.calculation.Totals.accrued is Accrued | None = ..., and was Charge | None = ...",
    "canonical.calculation.deal.Portion.accrued is SignedAmount | None = ..., and was Amount | None = ...",
    "canonical.settlement.agreed.AgreedFund.accrued is Accrued | None, and was Charge | None",
    "canonical.settlement.instruction.SettlementInstruction.accrued is Accrued | None = ..., "
    "and was Charge | None = ...",
}
UNSIGNED = r"0\.[0-9]*[1-9]|[1-9][0-9]*(\.[0-9]*[1-9])?"
WIDENED |= {
    f"the layout: {place}.{name}.amount takes string ..21 /^(0|-?({UNSIGNED}))$/ alone, "
    f"and took string ..21 /^(0|{UNSIGNED})$/"
    for name in ("accrued", "fees.[].charge")
    for place in (
        "messages.[].funds.[]",
        "calculation.funds.[]",
        "calculation.totals",
        "calculated.[].figures",
    )
}
# The same types, written in another way: ScopedClause derives from Clause, and a private validator has moved.
RESPELT = {
    *(
        f"canonical.rules.charges.{name}.class is ScopedClause, and was Clause"
        for name in ("ConsumptionTax", "FeeRule", "Tariff")
    ),
    "canonical.rules.Agreeing.own_figures_first is Annotated[bool | None, AfterValidator(true_or_absent)] "
    "= ..., and was Annotated[bool | None, AfterValidator(_if_true)] = ...",
}
WIDENED |= {
    r"trade.toml: funds.[].accrued takes string ..21 /^(0|-?(0\.[0-9]*[1-9]|[1-9][0-9]*(\.[0-9]*[1-9])?))$/ "
    r"alone, and took string ..21 /^(0|0\.[0-9]*[1-9]|[1-9][0-9]*(\.[0-9]*[1-9])?)$/"
}
# The same calls work: an alias became a function, and `Due` takes `Rules` too, with optional additions.
RESPELT |= {
    "canonical.contracts.is_list is (key: str) -> bool, and was = ...",
    "canonical.contracts.Reminding.due is 'Due', "
    "and was Callable[[View, tuple[date, str, str], Rules, datetime], Reminder | None]",
}
# The option became repeatable. Left out or empty, it still names no custodian.
RESPELT |= {'yakujo client add: --custodian is nothing where it is left out, and was ""'}
# This constant is meant to change with each matching version.
ADVANCED = {f"canonical.contracts.NEWEST is = {NEWEST!r}, and was = {one!r}" for one in CONTRACTS}
CORRECTED = DESCRIBED_WRONGLY | OTHER_DEFAULTS | WIDENED | RESPELT | ADVANCED


def without_checks(surface: Any) -> Any:
    """A surface without the patterns of identifiers, amounts and times.

    The node has always held texts to them. The documents of the first releases did not say so, and called
    times without an offset `time`, which has one in JSON Schema.
    """
    text = json.dumps(surface).replace(f"string /^{CLOCK_TIME}$/", "time")
    for pattern in (*PATTERNS.values(), *decimal_patterns()):
        text = text.replace(json.dumps(f" /{pattern}/")[1:-1], "")
    return json.loads(text)


@cache
def decimal_patterns() -> frozenset[str]:
    fields = (
        one
        for schema in build_schemas([FundFigures], []).values()
        for one in schema.get("properties", {}).values()
    )
    return frozenset(one["pattern"] for one in fields if one.get("format") == "decimal")


@pytest.mark.parametrize("recorded", RECORDED, ids=lambda path: f"{release(path)}-{path.stem}")
def test_nothing_that_programs_rely_on_is_gone(recorded: Path):
    """Each sentence names something that a program of today would miss: bring it back, beside what is new."""
    released, of_today = json.loads(recorded.read_text(encoding="utf-8")), today()[recorded.stem]
    if recorded.stem == "api":
        released, of_today = without_checks(released), without_checks(of_today)
    missed = gone(released, of_today)
    assert CORRECTED.issuperset(missed), "\n".join(missed)


@pytest.mark.parametrize("recorded", [path for path in RECORDED if path.stem == "api"], ids=release)
def test_schemas_of_the_api_keep_their_names(recorded: Path):
    """Programs that were generated from docs/openapi.json have classes of these names."""
    names = json.loads(recorded.read_text(encoding="utf-8"))["types"]
    assert sorted(names.keys() - today()["api"]["types"].keys()) == []


TYPES = {
    "Trade": {"price": "string", "note?": "string", "side": ["'buy'", "'sell'"]},
    "Fund": {"net": "string"},
}


def judged(direction: str, old: Any, new: Any, **types: Any) -> list[str]:
    return gone(
        {direction: {"yakujo x": old}, "types": TYPES}, {direction: {"yakujo x": new}, "types": TYPES | types}
    )


@pytest.mark.parametrize(
    ("old", "new", "sentence"),
    [
        ({"--all?": "nothing"}, {"--every?": "nothing"}, "yakujo x: --all is gone"),
        ({"--all?": "nothing"}, {"--all": "nothing"}, "yakujo x: --all must be given"),
        ({}, {"--all": "nothing"}, "yakujo x: --all must be given"),
        ({"--all?": "nothing"}, {"--all?": "string"}, "yakujo x: --all does not take nothing"),
        ({"a = 5": "integer"}, {"a = 6": "integer"}, "yakujo x: a is 6 where it is left out, and was 5"),
        (
            {"a": "integer 1..9"},
            {"a": "integer 1..8"},
            "yakujo x: a takes integer 1..8 alone, and took integer 1..9",
        ),
        ({"a": "number"}, {"a": "integer"}, "yakujo x: a does not take number"),
        ({"a": ["'b'", "'c'"]}, {"a": "'b'"}, "yakujo x: a does not take 'c'"),
        ({"a": {"[]": "Trade"}}, {"a": {"[]": "Fund"}}, "yakujo x: a.[].price is gone"),
        ({"a": "string"}, {"a": "string /[a-z]/"}, "yakujo x: a takes string /[a-z]/ alone, and took string"),
    ],
)
def test_input_that_is_no_longer_accepted_is_a_break(old: Any, new: Any, sentence: str):
    assert sentence in judged("given", old, new)


@pytest.mark.parametrize(
    ("old", "new", "sentence"),
    [
        ("Trade", {"price": "string"}, "yakujo x: side is gone"),
        ({"a": "string"}, {"a?": "string"}, "yakujo x: a may be missing"),
        ({"a": "string"}, {"a": ["string", "null"]}, "yakujo x: a may be null"),
        ({"a": "integer"}, {"a": "string"}, "yakujo x: a is never integer"),
        ({"a": ["'b'", "'c'"]}, {"a": ["'b'"]}, "yakujo x: a is never 'c'"),
        ({"[]": "Trade"}, "Trade", "yakujo x is never a list"),
    ],
)
def test_output_that_is_no_longer_given_is_a_break(old: Any, new: Any, sentence: str):
    assert sentence in judged("told", old, new)


@pytest.mark.parametrize(
    ("direction", "old", "new"),
    [
        ("given", {"a": "integer 1..8"}, {"a": "number 0..9", "more?": "string"}),
        (
            "given",
            {"a": "'b'", 'c = {"d": 1}': "Trade"},
            {'a = "b"': "string", 'c = {"d": 1, "e": 2}': "Trade"},
        ),
        ("given", "Fund", ["Trade", "Fund"]),
        ("given", {"--of?": "Trade"}, {"--of?": {"[]": {"[]": "Trade"}}}),
        ("told", {"a": ["string", "null"]}, {"a": "date", "more": "string"}),
        ("told", {"a": ["'b'", "null"]}, {"a": ["'b'", "'c'"]}),
        ("told", "Fund", ["Trade", "Fund"]),
    ],
)
def test_an_addition_is_no_break(direction: str, old: Any, new: Any):
    assert judged(direction, old, new) == []


@pytest.mark.parametrize(
    ("old", "new", "sentence"),
    [
        ("(a: int) -> str", "() -> str", "f takes no a"),
        ("(a: int, b: int=1) -> str", "(a: int, c: int=1, b: int=1) -> str", "f takes b at another place"),
        ("(a: int) -> str", "(a: int, *, b: int) -> str", "f must be given b"),
        ("(*, a: int=1) -> str", "(*, a: int) -> str", "f must be given a"),
        ("(a: int) -> str", "(a: int) -> bytes", "f returns bytes, and returned str"),
        ("= 5", "= 6", "f is = 6, and was = 5"),
        ({"class": "Term", "A": "= 'a'"}, {"class": "Term"}, "f.A is gone"),
        ({"class": "Canonical"}, {"class": "Canonical", "a": "int"}, "f.a must be given"),
    ],
)
def test_a_missing_python_name_is_a_break(old: Any, new: Any, sentence: str):
    assert gone({"f": old}, {"f": new}) == [sentence]


def test_python_additions_are_no_break():
    old = {"f": "(a: int) -> str", "C": {"class": "Canonical", "a": "int"}}
    new = {
        "f": "(a: int, b: int=1, *, c: int=2) -> str",
        "C": {"class": "Canonical", "a": "int = ...", "b": "int = ..."},
    }
    assert gone(old, new | {"g": "() -> int"}) == []
