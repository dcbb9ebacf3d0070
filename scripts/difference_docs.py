"""Write docs/appendix/read-a-difference.md, which explains the phrases that answers use for a mismatch."""

import sys
import tomllib
from collections.abc import Iterator
from datetime import date
from pathlib import Path

ROOT = Path(__file__).parent.parent
sys.path.insert(0, str(ROOT))

from canonical.answer import AnswerStatus  # noqa: E402 - after the path
from canonical.diagnosis import Cause, Kind, View  # noqa: E402 - after the path
from canonical.diagnosis.cause import Aspect, Choice, Convention  # noqa: E402 - after the path
from canonical.diagnosis.english import in_english  # noqa: E402 - after the path
from canonical.diagnosis.japanese import in_japanese  # noqa: E402 - after the path

PAGE = ROOT / "docs" / "appendix" / "read-a-difference.md"
GOLDEN = ROOT / "tests" / "golden" / "diagnosis"
HEAD = """\
# Read a difference

If two figures differ, both sides receive the field, both values and the reason, in English or in Japanese:

| | |
|---|---|
| English | {english} |
| 日本語 | {japanese} |

`investor` (投資家) is the asset manager. Each side's figure is in brackets, behind the way in which that side
comes to it.

1. **Begin with the first difference.** One that "follows from" another (…の差による) goes away with it.
2. **Look its words up** in the tables below.
3. **Compare them with the rules** that both sides have signed: they say who is right. Your service provider
   can print them (`yakujo rules show`), and the [API](../integrators/api.md#query-trades) has them.
4. **The side that is wrong** replaces its message. [Each format](../integrators/onboarding.md) says how.
   After a [corrected tariff](../clerks/rules.md#open-trades-under-new-rules), both may be wrong.

## Who has to act

Your service provider can print what is open on a day, why, and what you have to do
(`yakujo trade breaks`), and the corrected rows for your next file (`yakujo trade explain REFERENCE --rows`).
The table goes by the answer that you have.

結果 is the word in [CSV files](../integrators/tables.md#answers). The
[sequence](../integrators/sequence.md#answers-that-a-client-receives) says when each answer comes.

| answer | 結果 | trade | who has to act |
|---|---|---|---|
{statuses}

## Whole sentences

| the text says | 日本語 | what to do |
|---|---|---|
{sentences}
"""
BEFORE_PHRASES = """\
## How a figure was computed

Where an example says nothing else, 20,000 shares are bought at 2,845.5 yen: gross amount 56,910,000,
commission (10 bp) 56,910, consumption tax (10 %) 5,691, net amount 56,972,601. Bands are 10 bp up to
10,000,000 yen, and 8 bp above.
"""
FOOT = """
`scripts/difference_docs.py` writes this page, with the same words as in the answers.
"""

ACTS = {
    AnswerStatus.RECEIVED: ("", "nobody: a result follows"),
    AnswerStatus.REFUSED: ("", "you: correct what the answer lists, and send the message again"),
    AnswerStatus.PENDING: (
        "PEND",
        "the side that has not sent everything: the broker its figures, the asset manager its split, and "
        "figures or an affirmation. If the text says so, the trust bank its affirmation",
    ),
    AnswerStatus.MISMATCHED: (
        "MISM, DISQ",
        "the side that is wrong about the block trade, or whose funds do not add up to it",
    ),
    AnswerStatus.FUNDS_MISMATCHED: ("MISM", "the side that is wrong about the funds that the answer lists"),
    AnswerStatus.MATCHED: ("MAGR", "nobody"),
    AnswerStatus.WITHIN_TOLERANCE: (
        "MAGR",
        "nobody. If the text names settlement details, their owner corrects them before the settlement date",
    ),
    AnswerStatus.UNMATCHED: (
        "NMAT",
        "the counterparty: it has sent nothing that fits. If the text names a similar trade, compare both",
    ),
    AnswerStatus.ALLEGED: (
        "NMAT",
        "you: send your message, or tell the counterparty that the trade is not yours",
    ),
    AnswerStatus.CANCELLED: ("CANC, CANA", "nobody"),
    AnswerStatus.CANCEL_REQUESTED: ("CREQ", "the counterparty: it consents or rejects"),
    AnswerStatus.CANCEL_ASKED: ("CREQ", "you: consent or reject"),
    AnswerStatus.AMEND_REQUESTED: ("CREQ", "the counterparty: it consents or rejects"),
    AnswerStatus.AMEND_ASKED: ("CREQ", "you: consent or reject"),
    AnswerStatus.CANCEL_REFUSED: ("MAGR", "nobody: the trade stays as it was agreed"),
    AnswerStatus.AMEND_REFUSED: ("MAGR", "nobody: the trade stays as it was agreed"),
    AnswerStatus.CALCULATED: ("", "you, if you want to adopt the calculation"),
}
"""The trade's status beside each answer, and who has to act."""

SENTENCES = {
    ("worked_trade", 1): "nothing here: correct the field that it follows from",
    ("gross_of_one_side_alone", 0): (
        "only one side states a gross amount, so it was not compared: that side checks it, and its rounding"
    ),
    (
        "error",
        0,
    ): "check the figure that no convention explains: it is mistyped, or was computed from something else",
    (
        "commission_that_implies_no_rate",
        0,
    ): "compare both figures with your own agreement: the rules on the ledger have none",
    ("settlement_without_a_calendar", 0): "count the business days yourself: the network has no calendar",
    ("price_in_pence", 0): "state pounds, or mark the price as GBX",
    ("price_transposed", 0): "look the figure up in your own system",
    ("funds_exchanged", 0): "check which fund has which figure",
    ("fund_missing", 0): "add the fund, or have the counterparty take it out",
    ("side_reversed", 0): "look up which of the two is right: nothing was computed",
}
"""Examples of tests/golden/diagnosis, by file and cause, and what to do."""

Examples = dict[tuple[Aspect, str], tuple[str, str]]
PHRASES: dict[str, tuple[str, Examples]] = {
    "Quantity and price": (
        "quantity",
        {
            (Aspect.TIMES, "1"): ("30,000 shares", "whether the counterparty has sent the trade twice"),
            (Aspect.TIMES, "2"): ("60,000 shares for 30,000", "whether you have sent the trade twice"),
            (Aspect.UNIT, "1"): ("20,000 shares", "the unit of the counterparty's file"),
            (Aspect.UNIT, "100"): ("200 for 20,000 shares", "the unit of your file"),
        },
    ),
    "Amounts": (
        "gross",
        {
            (Aspect.UNIT, "1"): ("56,910,000", "the unit of the counterparty's file"),
            (Aspect.UNIT, "1000"): ("56,910 for 56,910,000", "the unit of your file"),
            (Aspect.UNIT, "0.01"): ("1,234 for 12.34 dollars", "the decimal point in your file"),
            (Aspect.PRICE, "rounded"): (
                "30,000 × 2,845.5333 → 85,365,999",
                "which price the gross amount is computed from",
            ),
            (Aspect.PRICE, "unrounded"): ("30,000 × 2,845.53333… → 85,366,000", ""),
        },
    ),
    "Settlement date": (
        "settlement_date",
        {
            (Aspect.DAYS, "2"): ("Friday 2026-11-20 → Wednesday 25", "the days in the rules"),
            (Aspect.CALENDAR, "business_days"): (
                "T+2 is Wednesday 25: Monday 23 is a holiday",
                "the holidays in your system",
            ),
            (Aspect.CALENDAR, "weekdays"): ("T+2 is Tuesday 24", "the holidays in your system"),
            (Aspect.CALENDAR, "all_days"): ("T+2 is Sunday 22", "the calendar in your system"),
        },
    ),
    "Commission": (
        "commission",
        {
            (Aspect.CHARGED, "yes"): ("56,910", "whether a commission is agreed"),
            (Aspect.CHARGED, "no"): ("0", ""),
            (Aspect.TARIFF, "any XTKS"): ("8 bp there: 45,528", "the market (市場) in both messages"),
            (Aspect.TARIFF, "algorithmic any"): (
                "5 bp for these: 28,455",
                "the order format in both messages",
            ),
            (Aspect.TARIFF, "any any"): ("10 bp: 56,910", "whether market or order format is missing"),
            (Aspect.RATE, "table"): ("10 bp: 56,910", "the counterparty's rate"),
            (Aspect.RATE, "0.0012"): ("12 bp: 68,292", "the rate in the rules"),
            (Aspect.BASE, "gross"): ("10 bp of 56,910,000", "the amount that the rate applies to"),
            (Aspect.BASE, "sum_of_funds"): ("three funds of 333,333 make 999,999, the block 1,000,000", ""),
            (Aspect.BASE, "unrounded"): ("10 bp of 1,012,900.9, not of 1,012,900", ""),
            (Aspect.BANDS, "whole"): (
                "30,000,000 × 8 bp = 24,000",
                "`applied` in the rules",
            ),
            (Aspect.BANDS, "marginal"): ("10,000,000 × 10 bp + 20,000,000 × 8 bp = 26,000", ""),
            (Aspect.BAND, "own"): ("8,000,000 × 10 bp = 8,000", "where the bands begin"),
            (Aspect.BAND, "lower"): ("30,000,000 × 10 bp = 30,000", ""),
            (Aspect.BAND, "higher"): ("8,000,000 × 8 bp = 6,400", ""),
            (Aspect.BAND, "of_block"): (
                "8,000,000 × 8 bp = 6,400, as the block has 30,000,000",
                "whether the rate goes by the fund or the block",
            ),
            (Aspect.BAND, "on_border"): (
                "10,000,000 × 8 bp = 8,000, not 10,000",
                "an amount on the border is in the band below",
            ),
            (Aspect.MINIMUM, "applied"): ("1,000 → 2,500", "`minimum` in the rules"),
            (Aspect.MINIMUM, "none"): ("1,000", ""),
            (Aspect.MINIMUM, "of_block"): ("2,500 for two funds: 1,250 each", ""),
            (Aspect.MAXIMUM, "applied"): ("600,000 → 500,000", "`maximum` in the rules"),
            (Aspect.MAXIMUM, "none"): ("600,000", ""),
            (Aspect.DISCOUNT, "applied"): ("56,910 less 10 % = 51,219", "`discount_percent` in the rules"),
            (Aspect.DISCOUNT, "none"): ("56,910", ""),
            (Aspect.DISCOUNTED, "first"): (
                "2,600 less 10 % = 2,340; at least 2,500: 2,500",
                "`discounted` in the rules",
            ),
            (Aspect.DISCOUNTED, "last"): ("2,600, at least 2,500; less 10 % = 2,340", ""),
            (Aspect.TAX, "added"): ("56,910, and 5,691 beside it", "in which field the tax belongs"),
            (Aspect.TAX, "included"): ("62,601", ""),
            (Aspect.TAX, "taken_out"): (
                "56,910 less its tax of 5,173 = 51,737",
                "whether the rate is with tax",
            ),
        },
    ),
    "Consumption tax and fees": (
        "consumption_tax",
        {
            (Aspect.CHARGED, "in_commission"): (
                "0, and a commission of 62,601",
                "in which field the tax belongs",
            ),
            (Aspect.CHARGED, "other_side"): (
                "a fee on sales, for a purchase",
                "whether you bought or sold, and the fee's `side` in the rules",
            ),
            (Aspect.RATE, "0.08"): ("56,910 × 8 % → 4,552", "the rate on the trade date"),
            (Aspect.BASE, "commission"): ("5,691", "`on_fees` in the rules"),
            (Aspect.BASE, "commission_and_fees"): ("with a fee of 1,000: 5,791", ""),
            (Aspect.BASE, "unrounded_commission"): (
                "1,012.9 × 8 % → 81, not 1,012 × 8 % → 80",
                "tax is on the rounded commission",
            ),
        },
    ),
    "Rounding and spreading": (
        "commission",
        {
            (Aspect.LEVEL, "fund"): (
                "1,004.5 for each of three funds: 1,004, 1,004, 1,004",
                "`level` in the rules",
            ),
            (Aspect.LEVEL, "block"): ("3,013.5 → 3,013: 1,005, 1,004, 1,004", ""),
            (Aspect.LEVEL, "account"): ("two parts of one fund: 2,009 together", ""),
            (Aspect.DECIMALS, "0"): ("12.34 dollars → 12", "yen have no decimals, dollars two"),
            (Aspect.DECIMALS, "2"): ("12.34", ""),
            (Aspect.ROUNDING, "down"): ("2,845.5 → 2,845", "`rounding` of this amount in the rules"),
            (Aspect.ROUNDING, "up"): ("2,845.1 → 2,846", ""),
            (Aspect.ROUNDING, "half_up"): ("2,845.5 → 2,846", ""),
            (Aspect.ROUNDING, "half_even"): ("2,844.5 → 2,844", ""),
            (Aspect.ROUNDING, "floor"): ("2,845.5 → 2,845", ""),
            (Aspect.SPREAD_BY, "quantity"): (
                "1,000 yen for two funds with 100 shares each: 500, 500",
                "`spread` in the rules",
            ),
            (Aspect.SPREAD_BY, "gross"): ("1,000 yen for funds with 1,000,000 and 3,000,000: 250, 750", ""),
            (Aspect.REMAINDER, "largest_fund"): (
                "1,007 yen for 200, 230, 270 and 300 shares: 201, 231, 271, 304",
                "`remainder` in the rules",
            ),
            (Aspect.REMAINDER, "larger_fraction"): ("201, 232, 272, 302", ""),
            (Aspect.REMAINDER, "larger_order"): ("201, 231, 272, 303", ""),
            (Aspect.REMAINDER, "receipt"): ("202, 232, 271, 302", ""),
        },
    ),
    "Bonds": (
        "accrued",
        {
            (Aspect.DAYS_ACCRUED, "147"): (
                "both the first and the last day, not 146",
                "the settlement date, and the last coupon date",
            ),
            (Aspect.DAY_COUNT, "30/360"): (
                "25 January to 25 November: 300 of 360 days, not 304 of 365",
                "the day count in the prospectus and in master data",
            ),
            (Aspect.DAY_COUNT, "nl/365"): ("one day less", "leap days count for accrued interest"),
            (Aspect.HALF_YEAR, "half_coupon"): ("2.9 %: 1.45 per 100", "Japan's rule for 183 days"),
            (Aspect.HALF_YEAR, "by_days"): ("1.4539726 per 100", ""),
            (Aspect.PER_FACE, "100 7 down"): (
                "10,000,000,000 x 0.1664383 / 100 = 16,643,830",
                "the [market's rounding](../integrators/amounts.md#accrued-interest)",
            ),
            (Aspect.PER_FACE, "total"): ("16,643,835", ""),
            (Aspect.EX_DIVIDEND, "ex"): ("5 days before the coupon: -546.45", "the gilt's ex-dividend date"),
            (Aspect.EX_DIVIDEND, "cum"): ("178 days after the last one: 19,453.55", ""),
            (Aspect.SIGN, "reversed"): ("546.45 for -546.45", "the sign in your message"),
            (Aspect.FACTOR, "applied"): (
                "1,000,000 x 0.85 x 99.5 % = 845,750",
                "the pool factor or index ratio",
            ),
            (Aspect.FACTOR, "none"): ("995,000", ""),
            (Aspect.UNIT, "percent"): ("9,950 % for 99.5 %", "the price type in your message"),
        },
    ),
    "Market charges": (
        "fees",
        {
            (Aspect.DATED_RATE, "until 2025-03-31 0.3 %"): (
                "170.34 on 56,780, not 227.12",
                "the rates in your system",
            ),
            (Aspect.DATED_BY, "trade_date"): ("traded on 31 March: 0.3 %", "`dated_by` in the rules"),
            (Aspect.DATED_BY, "settlement_date"): ("settled on 2 April: 0.4 %", ""),
            (Aspect.THRESHOLD, "above 10000"): (
                "nothing on 8,622.50",
                "`threshold` and `level` in the rules",
            ),
            (Aspect.THRESHOLD, "none"): ("1.50 on 8,622.50", ""),
            (Aspect.THRESHOLD, "from 10000"): ("1.50 on 10,000", ""),
            (Aspect.THRESHOLD, "block 10000"): ("1.50 on each of two funds with 6,000", ""),
            (Aspect.ROUNDING_UNIT, "0.01"): ("123.45, not 124", "`rounding_unit` in the rules"),
            (Aspect.EXEMPTION, "applied"): ("0", "`exempt_funds` in the rules"),
            (Aspect.EXEMPTION, "none"): ("86.23", ""),
            (Aspect.FEE_RULE, "UK SDRT"): ("0.5 % on an AIM share", "the rule's securities and venues"),
            (Aspect.OMITTED, "AFRC levy"): (
                "3.33, not 3.33 + 0.19",
                "that fees of one kind are stated as their sum",
            ),
            (Aspect.BASE, "trade"): (
                "1,000 shares: 227.12",
                "whether the fund sold the security on the same day. If so, the lower tax is right",
            ),
            (Aspect.BASE, "net_purchases"): ("400 were sold again: 136.27", ""),
            (Aspect.BASE, "less"): ("no whole number of shares gives it at this price", ""),
        },
    ),
    "Settlement in another currency": (
        "settlement_amount",
        {
            (Aspect.EXCHANGE_RATE, "USD/JPY 150.3"): (
                "27,829,228, not 27,819,970 at 150.25",
                "the rate that was dealt: the rules have none",
            ),
            (Aspect.EXCHANGE_RATE, "USD/JPY 150.3 estimated"): (
                "no rate is stated, and the amount is small",
                "",
            ),
            (Aspect.CONVERTED, "net"): ("185,157.88 x 150.25 → 27,819,971", "agree on one way"),
            (Aspect.CONVERTED, "parts"): ("27,833,888 - 13,916 = 27,819,972", ""),
            (Aspect.CONVERTED, "inverted"): ("185,157.88 / 150.25", "multiply or divide (FIX 156)"),
        },
    ),
    "Net amount": (
        "net",
        {
            (Aspect.PARTS, "all"): ("56,972,601", "what the counterparty leaves out"),
            (Aspect.PARTS, "without_tax"): ("56,966,910", "which charges your net amount has"),
            (Aspect.PARTS, "without_fees"): ("with a fee of 1,000: 56,972,601, not 56,973,601", ""),
            (Aspect.PARTS, "without_commission"): ("with a fee of 1,000: 56,911,000", ""),
            (Aspect.PARTS, "without_accrued"): ("a bond for 1,000,000, not 1,001,200", ""),
            (Aspect.PARTS, "gross_alone"): ("56,910,000", ""),
            (Aspect.SIGN, "own"): ("56,910,000 + 62,601 = 56,972,601", "whether you bought or sold"),
            (Aspect.SIGN, "reversed"): ("56,910,000 - 62,601 = 56,847,399", ""),
        },
    ),
}
"""By heading: the field, and for each way to compute it an example, and what to check; empty: as above."""


def render_page() -> str:
    """Render docs/appendix/read-a-difference.md as Markdown."""
    [worked, *_] = _causes("worked_trade")
    statuses = "\n".join(_row(f"`{status}`", _WORDS[status], *ACTS[status]) for status in AnswerStatus)
    sentences = "\n".join(
        _row(_causes(name)[number]["english"], _causes(name)[number]["japanese"], to_do)
        for (name, number), to_do in SENTENCES.items()
    )
    head = HEAD.format(
        english=worked["english"], japanese=worked["japanese"], statuses=statuses, sentences=sentences
    )
    return "\n".join([head, BEFORE_PHRASES, *_tables()]) + FOOT


def _causes(name: str) -> list[dict[str, str]]:
    text = (GOLDEN / f"{name}.toml").read_text(encoding="utf-8")
    causes: list[dict[str, str]] = tomllib.loads(text)["cause"]
    return causes


def _tables() -> Iterator[str]:
    for heading, (field, examples) in PHRASES.items():
        yield f"### {heading}\n\n| a side | 日本語 | example | what to check |\n|---|---|---|---|"
        to_check = ""
        for (aspect, value), (example, check) in examples.items():
            to_check = check or to_check
            yield _row(
                *render_phrases(field, Choice(agreed=False, aspect=aspect, value=value)), example, to_check
            )
        yield ""


def render_phrases(field: str, choice: Choice) -> tuple[str, str]:
    """Return the English and Japanese phrases for a side that computes a field by this convention."""
    cause = Cause(
        kind=Kind.EXPLAINED,
        field=field,
        broker=View(figure="@", conventions=(Convention(choices=(choice,)),)),
        investor=View(figure="@", conventions=(Convention(),)),
        parts_at=choice.aspect,
        closed=(date(2026, 11, 23),),
    )
    english, japanese = (words(cause, ("|", "|")).split("|")[1] for words in (in_english, in_japanese))
    return english.rpartition("(@")[0].strip(), japanese.rpartition("(@")[0].removeprefix("は")


def _row(*cells: str) -> str:
    return f"| {' | '.join(cells)} |"


def _words_of_answers() -> dict[str, str]:
    """Return the word that the shipped CSV mapping writes for each answer status."""
    mapping = tomllib.loads((ROOT / "mappings" / "delimited" / "result.toml").read_text(encoding="utf-8"))
    written: dict[str, str] = next(rule for rule in mapping["field"] if rule["at"] == "結果")["written_as"]
    return written


_WORDS = _words_of_answers()

if __name__ == "__main__":
    PAGE.write_text(render_page(), encoding="utf-8")
