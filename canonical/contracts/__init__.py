"""Contracts: pure functions that every entitled node runs on the same entries in the same order.

    apply(view, entry, rules, contract) -> Decision

`view` looks up state records by key, `rules` returns the rules of a trade date, and `Decision.changes` holds
the new records: None deletes one. A version's decisions never change once it is released. Versions 1 to 5
each have their own code; later ones share the `engine`, and differ by its `features`.

    halves_of(view, submission) -> the sides of trades that an accepted submission refers to
    forget(view, halves) -> changes

These remove from the state the data that both sides have destroyed. They too run at the same ledger position
on every entitled node, so that the states stay equal. The ledger decides which version applies to an entry.

    Reminding.due(view, place, rules, now) -> Reminder

returns the reminder that a node must submit once a deadline has passed.
"""

from collections.abc import Callable
from dataclasses import dataclass
from datetime import date, datetime
from functools import partial
from typing import Protocol

from canonical.base import Canonical
from canonical.calendar import Calendar
from canonical.contracts.matching.engine import (
    erasure,
    fund_records,
    pending,
    released_reports,
    rematch,
    reminders,
    side,
)
from canonical.contracts.matching.large_sums import rejecting_large_sums
from canonical.contracts.matching.v1 import cards, lines, lists, messages, open_list, records, reminding
from canonical.contracts.matching.v1 import contract as matching_v1
from canonical.contracts.matching.v1 import forgetting as forgetting_v1
from canonical.contracts.matching.v2 import contract as matching_v2
from canonical.contracts.matching.v3 import contract as matching_v3
from canonical.contracts.matching.v3 import records as records_v3
from canonical.contracts.matching.v4 import contract as matching_v4
from canonical.contracts.matching.v4 import records as records_v4
from canonical.contracts.matching.v4 import reminding as reminding_v4
from canonical.contracts.matching.v5 import contract as matching_v5
from canonical.contracts.matching.v5 import records as records_v5
from canonical.contracts.matching.v6 import contract as matching_v6
from canonical.contracts.matching.v7 import contract as matching_v7
from canonical.contracts.matching.v8 import contract as matching_v8
from canonical.contracts.matching.v9 import contract as matching_v9
from canonical.contracts.matching.v10 import contract as matching_v10
from canonical.contracts.state import View
from canonical.market import Market
from canonical.message import Reminder
from canonical.rules.versions import RulesOn

CONTRACTS = {
    "matching/1": erasure.extend_matching(rejecting_large_sums(matching_v1.apply)),
    "matching/2": erasure.extend_matching(rejecting_large_sums(matching_v2.apply)),
    "matching/3": erasure.extend_matching(rejecting_large_sums(matching_v3.apply)),
    "matching/4": erasure.extend_matching(matching_v4.apply),
    "matching/5": erasure.extend_matching(matching_v5.apply),
    "matching/6": matching_v6.apply,
    "matching/7": matching_v7.apply,
    "matching/8": matching_v8.apply,
    "matching/9": matching_v9.apply,
    "matching/10": matching_v10.apply,
}
NEWEST = "matching/10"
"""The matching version that new networks start with."""

OLDEST_FOR_NEW_MESSAGES = "matching/8"
"""The oldest version on which a node reads its clients' messages. Earlier ones only replay and audit."""

DRAFTS = frozenset({"matching/10"})
"""Versions that may still change. A release has none."""

WITHOUT_SETTLEMENT_DETAILS = frozenset({"matching/1", "matching/2"})
"""Versions that know no settlement details, trust bank's affirmation or cancellation of one fund."""

SPEAKING_FIRST = frozenset(CONTRACTS) - WITHOUT_SETTLEMENT_DETAILS - {"matching/3"}
"""Versions whose rules can withhold amounts until a side has stated its own (canonical.withheld_amounts)."""

WITH_MARKETS = SPEAKING_FIRST
"""Versions that support markets, and the fields added to canonical/trade.py with them."""

WITH_BONDS = WITH_MARKETS - {"matching/4"}
"""Versions that support bond terms, negative accrued interest, a second currency and security terms."""

WITH_AGREED_TRADE = WITH_BONDS - {"matching/5"}
"""Versions that attest the agreed trade, and support settlement chains, conditions and signed charges."""

FORGET = {
    "matching/1": erasure.extend_erasure(forgetting_v1.forget),
    "matching/2": erasure.extend_erasure(matching_v2.forget),
    "matching/3": erasure.extend_erasure(matching_v3.forget),
    "matching/4": erasure.extend_erasure(matching_v4.forget),
    "matching/5": erasure.extend_erasure(matching_v5.forget),
    **dict.fromkeys(sorted(WITH_AGREED_TRADE), erasure.erase_sides),
}
HALVES_OF = {
    "matching/1": forgetting_v1.halves_of,
    "matching/2": matching_v2.halves_of,
    "matching/3": matching_v3.halves_of,
    "matching/4": matching_v4.halves_of,
    "matching/5": matching_v5.halves_of,
    **dict.fromkeys(sorted(WITH_AGREED_TRADE), erasure.list_sides),
}


@dataclass(frozen=True, slots=True)
class Reminding:
    """The functions of a matching version that find open trades at a deadline.

    days_from, days_end: the range of state keys of the trade dates with open trades, from a date on.
    day_of_key: parses such a key into trade date, broker and investor. due: finds the next reminder.
    """

    days_from: Callable[[date], str]
    days_end: str
    day_of_key: Callable[[str], tuple[date, str, str]]
    due: "Due"


class Due(Protocol):
    """The signature of a function that finds the next reminder."""

    def __call__(
        self,
        view: View,
        place: tuple[date, str, str],
        rules: RulesOn,
        now: datetime,
        markets: tuple[Market, ...] = (),
        calendars: tuple[Calendar, ...] = (),
    ) -> Reminder | None:
        """Return the reminder due for a (trade date, broker, investor) at `now`, by the network's clock."""
        ...


def _due_without_markets(
    view: View,
    place: tuple[date, str, str],
    rules: RulesOn,
    now: datetime,
    markets: tuple[Market, ...] = (),  # noqa: ARG001 - earlier versions know none
    calendars: tuple[Calendar, ...] = (),  # noqa: ARG001 - nor their days
) -> Reminder | None:
    return reminding.due(view, place, rules.on(place[0]), now)


_KEYS = (open_list.days_from, open_list.DAYS_END, open_list.day_of_key)
REMINDING = {
    **dict.fromkeys(CONTRACTS, Reminding(*_KEYS, _due_without_markets)),
    "matching/4": Reminding(*_KEYS, reminding_v4.due),
    "matching/5": Reminding(*_KEYS, reminding_v4.due),
    "matching/6": Reminding(*_KEYS, reminders.find_due_reminder),
    "matching/7": Reminding(*_KEYS, reminders.find_due_reminder),
    "matching/8": Reminding(*_KEYS, partial(reminders.find_due_reminder, version=8)),
    "matching/9": Reminding(*_KEYS, partial(reminders.find_due_reminder, version=9)),
    "matching/10": Reminding(*_KEYS, partial(reminders.find_due_reminder, version=10)),
}


def takes_new_messages(contract: str) -> bool:
    """Return whether a version, by its name or id, is OLDEST_FOR_NEW_MESSAGES or later, installed or not."""
    number = contract.partition(":")[0].partition("/")[2]
    return number.isdecimal() and int(number) >= int(OLDEST_FOR_NEW_MESSAGES.partition("/")[2])


def choose_trial_version(contract: str) -> str:
    """Return the version on which to try new messages offline: a network's own, or else the newest."""
    return contract if takes_new_messages(contract) else NEWEST


def is_list(key: str) -> bool:
    """Return whether the record at a key is only an index of others, which the sides do not attest.

    A node that cannot read a destroyed day lacks that day's entries in its indexes, yet must agree on all
    other records.
    """
    return lists.is_list(key) or key.startswith(records_v4.TRADED_BEGIN)


RECORDS: dict[str, type[Canonical]] = {
    record.__name__: record
    for record in (
        messages.Messages,
        messages.Mentions,
        records.Half,
        lines.Lines,
        cards.Index,
        records.Trade,
        open_list.OpenBucket,
        reminding.Reminded,
        records.Change,
        records_v3.Singles,
        records_v4.Heard,
        records_v4.Details,
        records_v4.TradedIn,
        records_v5.AgreedSecurity,
        fund_records.FundRecord,
        fund_records.FundTotals,
        side.AgreedRules,
        side.History,
        side.Revision,
        pending.Requests,
        released_reports.ReleasedReports,
        rematch.RematchProgress,
    )
}
