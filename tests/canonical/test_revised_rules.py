"""Corrected rules leave agreed trades alone, and a recalculation moves only what they touch.

The trade is 600 and 400 shares at 1,000 yen. The tariff falls from 10 to 8 basis points; tax is 10 %.
"""

from datetime import date

import pytest
from scenes.trading.amended_trades import AUTOMATIC, CALCULATED, Step, answer, notice, report, state
from scenes.trading.trades import BROKER, INVESTOR, Replica, message, submission

from canonical.calendar import Calendar
from canonical.release.recalculation import _lacks_new_interest, recalculate
from canonical.release.signed_rules import TradeRules
from canonical.rules import Rules
from canonical.rules.versions import RulesVersions


def build_rules(*tariffs):
    return Rules.model_validate(AUTOMATIC | {"commission": {"tariffs": list(tariffs)}}, strict=False)


TEN, EIGHT = ({"bands": [{"rate": rate}]} for rate in ("0.001", "0.0008"))
OLD, NEW = build_rules(TEN), build_rules(EIGHT)
ASK = Step("manager", [{"calculation_request": "Q", "about": "L"}])


def play(replica, *steps):
    for step in steps:
        outcomes = replica.apply(
            submission(BROKER if step.party == "broker" else INVESTOR, *map(message, step.messages))
        )
    return outcomes[-1]


def sign(replica, rules):
    old = replica.rules
    replica.rules = RulesVersions(
        OLD, (*old.later, (date(2026, 11, 19), rules)), (), (*old.signed_at, replica.position)
    )
    replica.position += 1


def nets(found):
    return [one.net.amount for one in found.funds]


def agree(funds, **terms):
    return play(
        Replica(), state("manager", "calculation", "J", funds, **terms), report("S", funds, **terms)
    ).agreed


@pytest.mark.parametrize(("first", "then"), [(6, 7), (7, 7), (7, 6), (7, 8), (8, 8)])
def test_an_agreed_trade_keeps_its_tariff_across_a_vote_and_an_amendment(first, then):
    replica = Replica(stored=True, contract=f"matching/{first}", rules=RulesVersions(OLD))
    play(replica, *CALCULATED)
    sign(replica, NEW)
    replica.contract = f"matching/{then}"
    assert nets(play(replica, ASK).calculation) == [600_660, 400_440]
    amended = play(replica, notice("N2", replaces="N", price="1100"), answer("manager", "N2")).agreed
    assert nets(amended) == [660_726, 440_484]
    assert replica.rules.before(amended.rules_as_of).on(amended.terms.trade_date) == OLD


def test_an_open_trade_takes_the_corrected_tariff_and_then_keeps_that():
    replica = Replica(stored=True, rules=RulesVersions(OLD))
    play(replica, CALCULATED[1])
    sign(replica, NEW)
    assert nets(play(replica, CALCULATED[0]).agreed) == [600_528, 400_352]
    sign(replica, OLD)
    assert nets(play(replica, ASK).calculation) == [600_528, 400_352]


def test_amounts_agreed_by_hand_stay_unless_the_change_touches_them():
    record, old = agree(["A 600 commission=0", "B 400 stamp=200"], side="sell"), TradeRules(OLD)
    assert not recalculate(record, old, TradeRules(build_rules(EIGHT | {"funds": ["C"]}, TEN))).differs
    found = recalculate(record, old, TradeRules(build_rules(EIGHT | {"funds": ["B"]}, TEN)))
    assert (nets(found.new), [one.owed for one in found.funds]) == ([600_000, 399_448], [-88])
    assert (found.was_off_rules, recalculate(record, old, TradeRules(NEW)).was_off_rules) == (False, True)


@pytest.mark.parametrize(
    ("commission", "revised", "is_special"),
    [
        (1000, 1_000_880, False),
        (1001, 1_000_880, True),
        (0, 1_000_880, True),
        (800, None, False),
        (801, None, False),
    ],
)
def test_amounts_agreed_after_a_correction_may_follow_the_superseded_tariff(commission, revised, is_special):
    record, new = agree([f"A 1000 commission={commission}"]), TradeRules(NEW)
    found = recalculate(record, new, new, superseded=[TradeRules(OLD)])
    assert (found.net.amount if found.differs else None, found.was_off_rules) == (revised, is_special)
    assert not recalculate(record, new, new).differs


def test_each_fund_may_follow_another_superseded_tariff():
    five = TradeRules(build_rules({"bands": [{"rate": "0.0005"}]}))
    record, new = agree(["A 600", "B 400 commission=200"]), TradeRules(NEW)
    found = recalculate(record, new, new, superseded=[TradeRules(OLD), five])
    assert ([one.new.commission.amount for one in found.funds], found.was_off_rules) == ([480, 320], False)


@pytest.mark.parametrize(("rate", "paid"), [(" rate=USD/JPY:100", "10008.8"), ("", None)])
def test_a_second_currency_follows_only_at_an_agreed_rate(rate, paid):
    found = recalculate(agree([f"A 1000 settles=USD:10011{rate}"]), TradeRules(OLD), TradeRules(NEW))
    assert (str(found.new.funds[0].paid.amount.normalize()) if found.is_complete else None) == paid


@pytest.mark.parametrize(("agreed", "holiday", "moved"), [(24, 23, 25), (27, 23, None), (27, 27, 30)])
def test_a_chosen_date_moves_only_off_a_new_holiday(agreed, holiday, moved):
    span = {"name": "JPX", "first": date(2026, 1, 1), "last": date(2026, 12, 31)}
    old, new = (
        TradeRules(OLD, calendars=(Calendar(**span, closed=days),))
        for days in ((), (date(2026, 11, holiday),))
    )
    found = recalculate(agree(["A 1000"], settlement_date=f"2026-11-{agreed}"), old, new)
    assert found.new_date == (moved and date(2026, 11, moved))


@pytest.mark.parametrize(
    ("before", "after", "lacks"),
    [
        ("with coupon", "with coupon", False),
        ("none", "with coupon", True),
        ("with coupon", "none", True),
        ("with coupon", "without coupon", True),
    ],
)
def test_a_bonds_new_date_needs_both_calculations_of_its_interest(before, after, lacks):
    bond, plain = agree(["A 1000 accrued=50"], bond=True), TradeRules(OLD).calculate(agree(["A 1000"]))
    moved = agree(["A 1000 accrued=50"], bond=True, settlement_date="2026-11-26")
    calculations = {"with coupon": plain.model_copy(update={"days_accrued": 5}), "without coupon": plain}
    assert _lacks_new_interest(bond, moved, calculations.get(before), calculations.get(after)) is lacks
    assert not _lacks_new_interest(bond, bond, calculations.get(before), calculations.get(after))
