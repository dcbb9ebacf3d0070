"""Which holder a citation means, and when a reference recurs. Each row differs from the usual in one fact."""

from dataclasses import replace
from datetime import date
from decimal import Decimal

import pytest

from canonical.identifiers import LinkKind
from node.pipeline.history.trade_outline import OutlinedFund, TradeOutline
from node.pipeline.inbound.register.choices import (
    Holder,
    HolderState,
    OneHolder,
    Use,
    choose_answered,
    choose_changed,
    compare_blocks,
    compare_uses,
)
from node.pipeline.inbound.register.claims import Claim

MON, TUE, WED = (date(2027, 8, day) for day in (2, 3, 4))
STATES, CANCELS, AFFIRMS = ("allocation_instruction",), ("cancellation",), ("affirmation",)


def claim(day, quantity=700, *, kinds=STATES, net=1, fund="F1", block="", cites="", **changes):
    """A purchase that settles two days after `day`."""
    terms = {"counterparty": "B", "isin": "A", "side": "buy", "price": Decimal(10), "trade_date": day}
    terms |= {"settlement_date": day and day.replace(day=day.day + 2), "quantity": Decimal(quantity)}
    flags = {name: changes.pop(name) for name in ("is_table", "restates") if name in changes}
    funds = (OutlinedFund(fund, Decimal(quantity), net=Decimal(net)),)
    return Claim(
        TradeOutline(kinds=kinds, funds=funds, **terms | changes),
        changed=(cites,) if cites else (),
        links=((LinkKind.INVESTOR_BLOCK, block),) if block else (),
        **flags,
    )


def cancel(day, quantity=700, **changes):
    return claim(day, quantity, kinds=CANCELS, **changes)


def bare(kinds, day=None, **flags):
    return Claim(TradeOutline(kinds=kinds, trade_date=day), **flags)


def holder(name, stated, *, live=True, accepted=False, later=(), **changes):
    facts = {"is_live": lambda: live, "is_accepted": lambda: accepted, "list_others": lambda: later}
    return Holder(name, stated, **{"is_recent": False} | facts | changes)


def name(choice):
    return choice.holder.name if isinstance(choice, OneHolder) else sorted(one.name for one in choice.between)


MONDAY, TUESDAY, TWIN = holder("mon", claim(MON)), holder("tue", claim(TUE, 450)), holder("tue", claim(TUE))
OTHER_SHARE = holder("tue", claim(TUE, 450, isin="Z"))
WAITING = holder("tue", bare(STATES, TUE), state=HolderState.WAITING)
ORDERED = holder("mon", claim(MON, orders=("o=1",), block="K1"))
BOTH = ["mon", "tue"]
CHANGES = {
    "the only holder, with other figures": (cancel(MON, 1), [MONDAY], "mon"),
    "the only holder, without a date": (cancel(None, 1), [MONDAY], "mon"),
    "but not with another order too": (cancel(None, orders=("o=2",)), [ORDERED], ["mon"]),
    "or another block": (cancel(None, block="K2"), [ORDERED], ["mon"]),
    "another order with its date": (cancel(MON, orders=("o=2",)), [ORDERED], "mon"),
    "the only holder gets other dates": (claim(TUE), [MONDAY], "mon"),
    "or another trade date and size": (claim(TUE, 450, settlement_date=WED), [MONDAY], "mon"),
    "but not other dates and another size": (claim(TUE, 450), [MONDAY], ["mon"]),
    "nor is it cancelled with those": (cancel(TUE, 450), [MONDAY], ["mon"]),
    "the only holder gets another security": (claim(MON, isin="Z"), [MONDAY], "mon"),
    "but not both": (claim(TUE, isin="Z", settlement_date=WED), [MONDAY], ["mon"]),
    "nor another date and side": (claim(TUE, side="sell"), [MONDAY], ["mon"]),
    "unless it was rejected": (claim(TUE, isin="Z"), [replace(MONDAY, state=HolderState.REJECTED)], "mon"),
    "the quantity decides": (cancel(TUE, 450), [MONDAY, TUESDAY], "tue"),
    "also against the day of sending": (cancel(TUE), [MONDAY, TUESDAY], "mon"),
    "the price decides": (cancel(TUE), [MONDAY, holder("tue", claim(TUE, price=11))], "mon"),
    "the fund decides": (cancel(TUE), [MONDAY, holder("tue", claim(TUE, fund="F2"))], "mon"),
    "the side decides": (cancel(TUE), [MONDAY, holder("tue", claim(TUE, side="sell"))], "mon"),
    "the counterparty decides": (cancel(TUE), [MONDAY, holder("tue", claim(TUE, counterparty="C"))], "mon"),
    "the order decides": (
        cancel(TUE, orders=("o=1",)),
        [holder("mon", claim(MON, orders=("o=1",))), holder("tue", claim(TUE, orders=("o=2",)))],
        "mon",
    ),
    "the block decides": (
        cancel(TUE, block="K1"),
        [holder("mon", claim(MON, block="K1(20270802)")), holder("tue", claim(TUE, block="K2"))],
        "mon",
    ),
    "a later version decides": (
        cancel(WED, 5),
        [holder("mon", claim(MON), later=[claim(MON, 5)]), TWIN],
        "mon",
    ),
    "the date alone does not": (cancel(TUE), [MONDAY, TWIN], BOTH),
    "nor for a replacement": (claim(TUE, net=2), [MONDAY, TWIN], BOTH),
    "no terms": (bare(CANCELS), [MONDAY, TUESDAY], BOTH),
    "no terms, and one is cancelled": (bare(CANCELS), [holder("mon", claim(MON), live=False), TUESDAY], BOTH),
    "its twin is cancelled": (cancel(TUE), [holder("mon", claim(MON), live=False), TWIN], "tue"),
    "no terms, and one has replaced the other": (
        bare(CANCELS),
        [MONDAY, holder("tue", claim(MON, cites="mon"))],
        "tue",
    ),
    "no terms, and one has tried to": (
        bare(CANCELS),
        [MONDAY, holder("tue", claim(MON, cites="mon"), state=HolderState.REJECTED)],
        BOTH,
    ),
    "new figures with both of one's dates": (claim(TUE, 300), [MONDAY, TUESDAY], "tue"),
    "new figures with one of its dates": (claim(TUE, 300, settlement_date=WED), [MONDAY, TUESDAY], BOTH),
    "a cancellation with figures of neither": (cancel(TUE, 300), [MONDAY, TUESDAY], BOTH),
    "a cancellation near one, with the other's date": (cancel(TUE, price=9), [MONDAY, TUESDAY], BOTH),
    "a cancellation near one, with its date": (cancel(MON, price=9), [MONDAY, TUESDAY], "mon"),
    "a cancellation near one, with nobody's date": (cancel(WED, price=9), [MONDAY, TUESDAY], ["mon"]),
    "a replacement near one, with nobody's date": (
        claim(WED, price=9, settlement_date=WED),
        [MONDAY, TUESDAY],
        "mon",
    ),
    "and nobody's settlement date": (claim(WED, price=9), [MONDAY, TUESDAY], ["mon"]),
    "but with nobody's security": (claim(WED, isin="Y", settlement_date=WED), [MONDAY, TUESDAY], ["mon"]),
    "one's figures with the other's date": (claim(TUE), [MONDAY, TUESDAY], BOTH),
    "unless the other is cancelled": (
        claim(TUE),
        [MONDAY, holder("tue", claim(TUE, 450), live=False)],
        "mon",
    ),
    "or has another security and size": (claim(TUE), [MONDAY, OTHER_SHARE], "mon"),
    "but not only another security": (claim(TUE), [MONDAY, holder("tue", claim(TUE, isin="Z"))], BOTH),
    "one's figures with the other's settlement date": (
        claim(TUE, 450, settlement_date=WED),
        [MONDAY, TUESDAY],
        BOTH,
    ),
    "a waiting message of another day": (cancel(MON), [MONDAY, WAITING], "mon"),
    "a waiting message of its day": (cancel(TUE, 450), [MONDAY, WAITING], "tue"),
    "a waiting message that may be its twin": (cancel(TUE), [MONDAY, WAITING], BOTH),
}


@pytest.mark.parametrize("case", CHANGES)
def test_a_change_means_the_one_holder_that_fits(case):
    change, holders, expected = CHANGES[case]
    assert name(choose_changed(change, holders)) == expected
    assert name(choose_changed(change, holders[::-1])) == expected


ACCEPTED = holder("mon", claim(MON), accepted=True)
YES, NO = bare(AFFIRMS, is_acceptance=True), bare(AFFIRMS)
RESPONSES = {
    "the only holder has another order": (claim(None, kinds=AFFIRMS, orders=("o=2",)), [ORDERED], ["mon"]),
    "but its date": (claim(MON, kinds=AFFIRMS, orders=("o=2",)), [ORDERED], "mon"),
    "the only holder": (bare(AFFIRMS, TUE), [MONDAY], "mon"),
    "its trade date": (bare(AFFIRMS, TUE), [MONDAY, TWIN], "tue"),
    "nobody's date": (bare(AFFIRMS, WED, is_acceptance=True), [ACCEPTED, TWIN], BOTH),
    "its terms": (claim(None, kinds=AFFIRMS), [MONDAY, OTHER_SHARE], "mon"),
    "neither": (YES, [MONDAY, TUESDAY], BOTH),
    "the other is cancelled": (NO, [holder("mon", claim(MON), live=False), TUESDAY], "tue"),
    "the other is accepted": (YES, [ACCEPTED, TUESDAY], "tue"),
    "but one with a date may be its resend": (
        bare(AFFIRMS, MON, is_acceptance=True),
        [ACCEPTED, holder("tue", claim(MON, 450))],
        BOTH,
    ),
    "both are accepted": (YES, [holder("tue", claim(TUE), accepted=True), ACCEPTED], "mon"),
    "but a rejection may take that back": (NO, [ACCEPTED, TUESDAY], BOTH),
}


@pytest.mark.parametrize("case", RESPONSES)
def test_a_response_means_the_one_holder_that_fits(case):
    response, holders, expected = RESPONSES[case]
    assert name(choose_answered(response, holders)) == expected


TODAYS, ENDED = replace(MONDAY, is_recent=True), holder("mon", claim(MON), live=False)
OTHER = {"isin": "Z", "price": 11}
USES = {
    "the next day's trade": (claim(TUE, 450), MONDAY, Use.RECURS),
    "the next day's twin": (claim(TUE), MONDAY, Use.RECURS),
    "two days' trades together": (claim(TUE, 450), TODAYS, Use.RECURS),
    "two days' twins together": (claim(TUE), TODAYS, Use.MOVES_DATE),
    "another security together": (claim(TUE, isin="Z", settlement_date=WED), TODAYS, Use.RECURS),
    "only the trade date is new": (claim(TUE, 450, settlement_date=WED), MONDAY, Use.MOVES_DATE),
    "and the price": (claim(TUE, settlement_date=WED, price=11), MONDAY, Use.RECURS),
    "only the trade date, after a cancellation": (claim(TUE, settlement_date=WED), ENDED, Use.RECURS),
    "a state file's new trade date": (claim(TUE, 450, settlement_date=WED, restates=True), MONDAY, Use.SAME),
    "a state file's new dates": (claim(TUE, restates=True), MONDAY, Use.SAME),
    "a state file's new dates on that day": (claim(TUE, 450, restates=True), TODAYS, Use.SAME),
    "a state file's next trade": (claim(TUE, 450, restates=True), MONDAY, Use.RECURS),
    "other content on that day": (claim(MON, 450, **OTHER), TODAYS, Use.SAME),
    "a late booking of another trade": (claim(MON, 450, **OTHER), MONDAY, Use.RECURS),
    "a late booking of that deal": (claim(MON, 450), MONDAY, Use.SAME),
    "a late booking with only another security": (claim(MON, isin="Z"), MONDAY, Use.SAME),
    "a late rebooking": (claim(MON, net=2), ENDED, Use.RECURS),
    "a late resend of a cancelled trade": (claim(MON), ENDED, Use.SAME),
    "a table's late rebooking": (claim(MON, net=2, is_table=True), ENDED, Use.SAME),
    "a table's late booking of another trade": (claim(MON, is_table=True, **OTHER), MONDAY, Use.RECURS),
    "a state file's new security": (claim(MON, restates=True, **OTHER), MONDAY, Use.SAME),
    "the next day's replacement": (claim(MON, 450, cites="J9"), MONDAY, Use.RECURS),
    "a trade under a cancellation's reference": (
        claim(MON),
        holder("x", cancel(MON, cites="J9")),
        Use.RECURS,
    ),
    "a cancellation again": (cancel(MON, cites="J9"), holder("x", cancel(MON, cites="J9")), Use.SAME),
    "another's cancellation": (cancel(MON, cites="J8"), holder("x", cancel(MON, cites="J9")), Use.RECURS),
    "the repair of a waiting message": (claim(TUE), WAITING, Use.SAME),
    "beside another day's waiting message": (claim(WED), WAITING, Use.RECURS),
}


@pytest.mark.parametrize("case", USES)
def test_a_reference_recurs_only_for_another_message(case):
    message, earlier, expected = USES[case]
    assert compare_uses(message, message.trade.trade_date, earlier) is expected


THEIRS = replace(MONDAY, is_own=False)
LINKS = {
    "its day's block": (claim(MON, fund="F2"), MONDAY, Use.SAME),
    "a wrong security on that day": (claim(MON, isin="Z"), TODAYS, Use.SAME),
    "a late booking of another security": (claim(MON, isin="Z"), MONDAY, Use.RECURS),
    "the next day's block": (claim(TUE, 450), MONDAY, Use.RECURS),
    "only another trade date": (claim(TUE, fund="F2", settlement_date=WED), MONDAY, Use.MOVES_DATE),
    "a rebooking with the right date": (claim(TUE, settlement_date=WED), ENDED, Use.SAME),
    "the next day's after a cancellation": (claim(TUE), ENDED, Use.RECURS),
    "the firms disagree about the date": (claim(TUE, 450, settlement_date=WED), THEIRS, Use.SAME),
    "or about both on that day": (claim(TUE), replace(THEIRS, is_recent=True), Use.SAME),
    "but not about an agreed trade": (
        claim(TUE, settlement_date=WED),
        replace(ACCEPTED, is_own=False),
        Use.RECURS,
    ),
    "or another security": (claim(TUE, isin="Z", settlement_date=WED), THEIRS, Use.RECURS),
    "it comes before the counterparty's": (claim(TUE), THEIRS, Use.RECURS),
}


@pytest.mark.parametrize("case", LINKS)
def test_a_link_names_only_its_own_trades_block(case):
    message, block, expected = LINKS[case]
    assert compare_blocks(message, block) is expected
