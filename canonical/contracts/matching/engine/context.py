"""The facts under which an entry is decided: its market, clock and rules.

A trade's market is that of `terms.market_country`, which the sender's node sets, or else that of its ISIN.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from datetime import date, datetime, time
from decimal import Decimal
from typing import Any, Final

from canonical.calendar import Calendar
from canonical.contracts.matching.engine.admission import StatementMessage
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.features import FIRST_VERSION, Feature
from canonical.contracts.state import Entry, View, Working
from canonical.market import Market, market_of
from canonical.message import Message, Role, whole_reference
from canonical.result import result_id
from canonical.rules import Rules
from canonical.rules.reading import TOKYO_OFFSET, read_rules
from canonical.rules.spread import Remainder
from canonical.rules.versioned import without_fee_tolerance
from canonical.rules.versions import RulesOn, RulesVersions, rules_before
from canonical.trade import Terms

REMAINDER: Final = Remainder.LARGER_FRACTION
"""Who gets the units left over when a block's charge is spread, unless the rules say."""


@dataclass(frozen=True, slots=True)
class Context:
    """An entry with its relationship's rules, the version's id, and the market of its trade, if any.

    version: the number of the matching version, which selects the `features`.
    omitted: by side, the quantity of the funds that an excerpt of its trade leaves out (`fund_steps`).
    """

    entry: Entry
    rules: RulesOn
    contract: str
    market: Market | None = None
    version: int = 6
    omitted: Mapping[str, Decimal] = field(default_factory=dict)

    @property
    def local_time(self) -> datetime:
        """The ledger's time on the market's clock, or else on the network's."""
        moment = self.market.on_its_clock(self.entry.time) if self.market else self.entry.time
        return moment.replace(tzinfo=None)

    @property
    def _is_in_tokyo(self) -> bool:
        return self.entry.time.utcoffset() == TOKYO_OFFSET

    def get_rules(self, trade_date: date, currency: str | None = None, position: int | None = None) -> Rules:
        """Return the rules of a trade date in this market, as they are read for a trade's currency.

        position: the one whose rules an agreed trade keeps.
        """
        rules = _select_version(rules_before(self.rules, position), self.market, trade_date)
        if currency is not None:
            rules = read_rules(rules, currency, is_in_tokyo=self._is_in_tokyo)
        if self.version < FIRST_VERSION[Feature.FEE_TOLERANCE]:
            rules = without_fee_tolerance(rules)
        calendars = select_deadline_calendars(self.version, self.entry.calendars)
        return self.market.rules_on(trade_date, rules, calendars) if self.market else rules

    def open_book(self, view: View) -> Book:
        """Open the book of the entry's relationship, as it was before the entry."""
        first = self.entry.submission.messages[0]
        return Book(
            Working(view),
            str(first.broker.lei),
            str(first.investor.lei),
            self.version,
            self.rules,
            self.entry.position,
            is_in_tokyo=self._is_in_tokyo,
            omitted=self.omitted,
        )

    def identify(self, subject: str) -> dict[str, Any]:
        """Return the fields that every outcome has. subject: makes its id unique within the entry."""
        first, position = self.entry.submission.messages[0], self.entry.position
        return {
            "id": result_id(self.contract, position, subject),
            "position": position,
            "contract": self.contract,
            "broker": first.broker.lei,
            "investor": first.investor.lei,
        }


def select_deadline_calendars(version: int, calendars: tuple[Calendar, ...]) -> tuple[Calendar, ...]:
    """Return the calendars whose closed days have no deadlines, in a matching version."""
    # A calendar lists the days without settlement. Exchanges trade on some of them, such as Veterans Day in
    # New York, and a trade of that date shows that this one did.
    return () if version >= FIRST_VERSION[Feature.DAILY_DEADLINES] else calendars


def _select_version(rules: RulesOn, market: Market | None, day: date) -> Rules:
    if market is not None and isinstance(rules, RulesVersions):
        rules = replace(rules, deadlines=())  # the market's deadlines replace the network's
    return rules.on(day)


def list_deadlines(
    rules: RulesOn, market: Market | None, day: date, calendars: tuple[Calendar, ...]
) -> tuple[time, ...]:
    """List a trade date's deadlines on the market's clock."""
    own = _select_version(rules, market, day)
    return (market.rules_on(day, own, calendars) if market else own).deadlines.remind_at


def find_market(book: Book, entry: Entry) -> Market | None:
    """Find the market of the entry's own terms, or else of the trade that it refers to."""
    terms = next(_iter_terms(book, entry.submission.messages), None) if entry.markets else None
    return market_of(entry.markets, terms) if terms is not None else None


def _iter_terms(book: Book, messages: tuple[Message, ...]) -> Iterator[Terms]:
    yield from (one.terms for one in messages if isinstance(one, StatementMessage))
    cited = (getattr(one, name, None) for one in messages for name in ("answers", "cancels", "about"))
    for reference in (each for one in cited if one for each in (one, whole_reference(one)[0])):
        records = (one for role in Role for one in book.register.list_records(role, reference))
        yield from (side.terms for one in records if (side := book.find(one.half)))
