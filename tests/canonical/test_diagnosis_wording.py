"""Every cause that the diagnosis can produce has a sentence in both languages, whatever a side leaves out."""

from collections import Counter
from dataclasses import replace
from decimal import Decimal
from random import Random

import pytest

from canonical.diagnosis import FundSides, Kind, diagnose
from canonical.diagnosis.english import in_english
from canonical.diagnosis.japanese import in_japanese
from canonical.diagnosis.written import grouped
from node.trials.bench.diagnosis_pairs import draw_convention_pair

OPTIONAL = ("gross", "venue", "order_format")
FIGURES = ("quantity", "price", "gross", "commission", "consumption_tax", "accrued", "net")
OTHER_TERMS = {
    "side": "sell",
    "currency": "KWD",
    "venue": "XNGO",
    "order_format": "principal",
    "trade_date": "2026-11-19",
    "settlement_date": "2026-11-23",
    "isin": "JP3435000009",
    "fees": "stamp 5 EUR",
}


def distorted(random: Random, levels: list[dict[str, str]]) -> list[dict[str, str] | None]:
    """Return one side's block and funds with fields left out, other terms, wrong figures or missing funds."""
    absent = [name for name in OPTIONAL if random.random() < 0.4]
    terms = {name: value for name, value in OTHER_TERMS.items() if random.random() < 0.04}
    found = []
    for level in levels:
        values = {name: terms.get(name, value) for name, value in level.items() if name not in absent}
        if random.random() < 0.3 and (name := random.choice(FIGURES)) in values:
            old = Decimal(values[name])
            new = random.choice((old + 1, old * 2, old * 100, old / 1000, *([-old] if name == "net" else [])))
            values[name] = f"{new:f}"
            if name == "gross" and "net" in values:
                values["net"] = f"{Decimal(values['net']) + new - old:f}"
        found.append(None if random.random() < 0.03 else values)
    return found


@pytest.mark.heavy
def test_every_cause_has_a_sentence_in_both_languages():
    random, seen = Random(20261120), Counter()
    for _ in range(400):
        sides = draw_convention_pair(random).sides
        funds = sides.funds[:3]
        broker = distorted(random, [sides.broker, *(fund.broker for fund in funds)])
        investor = distorted(random, [sides.investor, *(fund.investor for fund in funds)])
        pairs = zip(funds, broker[1:], investor[1:], strict=True)
        funds = tuple(FundSides(fund.account, ours, theirs) for fund, ours, theirs in pairs if ours or theirs)
        diagnosis = diagnose(replace(sides, broker=broker[0], investor=investor[0], funds=funds))
        for cause in diagnosis.causes if diagnosis else ():
            english, japanese = in_english(cause), in_japanese(cause)
            assert in_english(cause, beside_figures=True)
            assert {"broker", "investor"} <= set(english.replace("'", " ").replace("(", " ").split())
            assert "ブローカー" in japanese
            assert "投資家" in japanese
            assert english.count("as agreed") < 2, "two figures that differ are not both as agreed"
            assert japanese.count("合意どおり") < 2
            seen[cause.kind] += 1
            seen["computed alike"] += "computed alike" in english
    assert min(seen[kind] for kind in (*set(Kind) - {Kind.EXCHANGED}, "computed alike")) >= 5, seen


def test_a_small_negative_figure_keeps_its_sign():
    assert [grouped(text) for text in ("-0.5", "-1234.5 USD", "1234")] == ["-0.5", "-1,234.5 USD", "1,234"]
