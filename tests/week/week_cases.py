"""The set-up and the known faults of the weeks of November, February and April, and their assertions."""

from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple

import april
import february
import november
from scenes.messages.fix_standard import assert_valid
from week_player import Practice, check_without_terms, play_week
from week_report import NOT_INSTRUCTED
from week_traffic import Week


class Case(NamedTuple):
    """A week, and its known faults. One that no longer occurs fails the test, so remove it with its fix.

    options: what the provider adds to a firm's `client add` after a question or an obstacle in its output.
    rules: the tariffs that a broker signs with an asset manager before the week.
    known_causes: a pattern for each cause of a touch. touched: the number of sound blocks that have one.
    touched_without_terms: that number if the firms sign only what Today offers.
    by_statement: the firm whose custodian reports only by statement.
    unsettled: the sound trades that do not settle as booked, since nobody mends a rejected correction.
    """

    build: Callable[[], Week]
    options: Mapping[str, Sequence[str]]
    rules: Mapping[str, str]
    known_causes: Mapping[str, str]
    touched: int
    touched_without_terms: int
    by_statement: str
    unsettled: Sequence[str] = ()


NOVEMBER = Case(
    november.build,
    options={
        "thamesgate": (
            "--answer=date_order=day",
            "--column=reference=Block Ref",
            "--column=allocation_id=Trade Ref",
        ),
        "copperfield": (
            "--answer=date_order=month",
            "--column=reference=BlockID",
            "--column=allocation_id=TradeID",
            "--answer=action_code:A=amend",  # the contract declares it: elsewhere, A adds a trade
        ),
    },
    rules={},
    known_causes={},
    touched=0,
    touched_without_terms=0,
    by_statement="bracken",
)
APRIL = Case(
    april.build,
    options={
        "ludgrove": (
            "--column=allocation_id=Contract Ref",
            "--column=reference=Bargain Ref",
            "--column=action=Status",
            "--column=account=Designation",
            "--column=side=Client B/S",
            "--column=ignored=Comm %",
            "--column=net=Net Total",
            "--answer=amount_unit:Net Total=1",
        ),
        "tsuzumi": ("--column=allocation_id=約定番号", "--column=reference=一括発注番号"),
        "saltmeadow": ("--answer=action_code:COR=amend", "--answer=tax:(JP, JPY)=none"),
    },
    rules={},
    known_causes={
        "a relationship without a sample gets its rule on Tuesday": r"^Tue .*\| kirishima counts unsent"
    },
    touched=1,
    touched_without_terms=16,
    by_statement="glenorrin",
)
RATE = "rules.commission.tariffs = [{{ bands = [{{ rate = {} }}] }}]\n"
CALCULATED = "rules.agreeing.confirm_by_calculation = true\n"
UNTAXED = "rules.consumption_tax.rates = [{ since = 2019-10-01, rate = 0 }]"
FEBRUARY = Case(
    february.build,
    options={
        "thorne": (
            "--column=allocation_id=Contract No",
            "--column=reference=Bargain Ref",
            "--column=action=Status",
            "--column=account=Designation",
            "--answer=date_order=day",
        ),
        "sumida": ("--column=allocation_id=約定番号", "--column=reference=注文番号"),
        "calder": (
            "--column=allocation_id=ALLOC_ID",
            "--column=reference=BLOCK_ID",
            "--answer=action_code:A=amend",
            "--answer=action_code:C=cancel",
            "--column=stamp_fee=TAX",
            "--column=ignored=PROGRAM_ID",
            "--answer=tax:(JP, JPY)=none",
        ),
    },
    rules={
        "kitano aoba": RATE.format("0.0006") + CALCULATED,
        "kitano larkspur": RATE.format("0.001") + CALCULATED + UNTAXED,
        "kitano calder": RATE.format("0.0008") + UNTAXED,  # Today offers the rule on Monday
    },
    known_causes={
        "a London firm allocates after midnight in Tokyo": r"\| kitano counts unsent",
        # Only a ListID (66) marks these orders, and a list need not be a program trade.
        "a program has half the rate, but no order format": r"program.*\| (kitano|aoba) counts charges",
    },
    touched=11,
    touched_without_terms=15,
    by_statement="aoba",
)


async def check_known_causes(case: Case) -> None:
    """Play a week in the current folder. Only its known causes may touch a sound trade."""
    outcome = await play_week(case.build(), case.options, case.rules, [case.by_statement])
    print(f"\n{outcome.format(case.known_causes)}")
    assert (outcome.wrong, outcome.violations) == ([], [])
    assert outcome.objections == {}
    unsettled = sorted((trade.description, cause) for trade, cause in outcome.unsettled.items())
    assert unsettled == [(name, NOT_INSTRUCTED) for name in case.unsettled]
    assert outcome.list_unnoticed_breaks() == []
    assert set(outcome.group_by_cause(case.known_causes)) == set(case.known_causes)
    assert len({one.trade for one in outcome.touches if one.trade and one.trade.sound}) == case.touched
    assert outcome.list_provider_actions() == []


async def check_cures(case: Case) -> None:
    """Play a week in which the firms sign only what Today offers."""
    touched = await check_without_terms(case.build(), case.options, Practice(tariffs=case.rules))
    assert touched == case.touched_without_terms


def check_fix_traffic(case: Case) -> None:
    """Validate a week's FIX messages with a stock engine."""
    week = case.build()
    versions = {firm.code: firm.channel for firm in week.firms if firm.comp_id}
    for message in week.messages:
        if message.sender in versions:
            assert_valid(versions[message.sender], message.content)
