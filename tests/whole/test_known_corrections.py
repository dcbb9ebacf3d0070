"""The kinds of correction that once doubled an instruction, and the sound trades that resemble them."""

from dataclasses import replace

from desk_truth import Habits
from position_checker import Outcome
from search_desks import format_conversation
from simulation import simulate
from simulation_plan import draw_desk_plan

# right: the custodians end with exactly the truth. once: nothing is ever doubled, but a person may be needed.
# Then the events, the fields of `Habits` from `notice` to `custodian`, and the number of funds.
CASES = """
right rebook        8     AK    J-split allocation manager replace      replace      turn    slow    1
right price         none  AS    setr    allocation manager cancel-first cancel-first turn    slow    1
right date          none  AS    MT514   allocation broker  cancel-first replace      turn    slow    1
once  price         none  AS    setr    allocation manager cancel-first cancel-first turn    ignores 1
once  split         none  AK    CSV     allocation manager cancel-first cancel-first turn    ignores 2
once  rebook        none  MT515 MT514   allocation manager cancel-first replace      turn    denies  2
once  price         none  AS    J       allocation manager replace      replace      turn    ignores 1
once  rebook-order  none  AS    J       order      manager cancel-first consent      event   prompt  2
right rebook-order  8     AK    none    allocation broker  cancel-first consent      turn    prompt  1
right price,bust    none  AS    J       allocation manager replace      consent      turn    lags    1
right price,price   none  AS    J       allocation manager replace      consent      turn    lags    1
once  commission    none  AS    J-split order      manager new-only     consent      turn    prompt  1
once  commission    none  AS    none    none       broker  new-only     consent      event   prompt  2
once  rename-broker none  AS    none    allocation broker  replace      consent      turn    prompt  2
once  price         none  AS    none    none       broker  new-first    consent      message prompt  1
right price         8     AK    J-split allocation manager replace      replace      turn    prompt  2
right second        none  AS    none    order      broker  replace      consent      turn    prompt  2
right second-slice  8     AK    J-split allocation manager replace      replace      turn    prompt  2
right second-slice  none  AS    CSV     none       manager replace      replace      turn    prompt  1
"""


def test_no_known_correction_doubles_and_sound_trades_go_out():
    rows = [line.split() for line in CASES.strip().splitlines()]
    desks = [
        Habits(number, tuple(events.split(",")), *habits, funds=int(funds))
        for number, (_, events, *habits, funds) in enumerate(rows)
    ]
    story = simulate(replace(draw_desk_plan(0, desks), rounds=(), standby=None))
    assert story.finding is None, story.format()
    forbidden = {"right": set(Outcome), "once": {Outcome.DOUBLED, Outcome.WRONG, Outcome.UNOPENED}}
    judged = zip(rows, story.verdicts, strict=True)
    wrong = [format_conversation(one) for row, one in judged if forbidden[row[0]].intersection(one.outcomes)]
    assert not wrong, "\n\n".join(wrong)
