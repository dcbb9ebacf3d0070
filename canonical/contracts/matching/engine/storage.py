"""The stored form of trades, which matching/6 takes over from versions 1 to 5.

Their records, keys and indexes stay as they are, so a trade of any version goes on without a conversion.
This is the only module that imports them, and it imports nothing that pairs, compares or agrees.

Lines that an earlier version has edited count as if they had come that way.
"""

from collections.abc import Iterable
from datetime import datetime
from decimal import ROUND_CEILING, ROUND_FLOOR, Context, Decimal
from functools import lru_cache
from typing import Final

from canonical.base import Canonical
from canonical.contracts.matching.v1 import cards, lines, lists, messages, open_list, records
from canonical.contracts.matching.v1.cards import Card, Standing
from canonical.contracts.matching.v1.lines import Figures, Line, Lines, account_key, account_of
from canonical.contracts.matching.v1.lists import LISTED_MAX, NEAR_MAX
from canonical.contracts.matching.v1.messages import (
    Mentions,
    MessageRecord,
    Messages,
    mentions_key,
    messages_key,
)
from canonical.contracts.matching.v1.records import Change, Values, change_key, lines_key, link_key
from canonical.contracts.matching.v1.reminding import Reminded
from canonical.contracts.matching.v3.records import Singles
from canonical.contracts.matching.v4 import records as records_v4
from canonical.contracts.matching.v4.records import Details, TradedIn, details_key, traded_key
from canonical.contracts.matching.v5.records import AgreedSecurity, security_key
from canonical.contracts.state import Working
from canonical.trade import FUNDS_MAX, Terms

__all__ = [
    "LISTED_MAX", "NEAR_MAX", "AgreedSecurity", "Card", "Change", "Details", "Figures", "Line", "Lines",
    "Mentions", "MessageRecord", "Messages", "Reminded", "Singles", "Standing", "TradedIn", "Values",
    "account_key", "account_of", "change_key", "details_key", "lines_key", "link_key", "mentions_key",
    "messages_key", "security_key", "traded_key",
]  # fmt: skip

StoredSide = records.Half
Header = records.Statement  # a statement without its lines
Response = records.Word  # an affirmation, acceptance or rejection of a statement
LastReport = records.Trade
Disclosed = records_v4.Heard
LinksByKind = cards.Named
SideIndex = lists.Lists

derive_side_id = records.half_id
side_key = records.half_key
report_key = records.trade_key
disclosed_key = records_v4.heard_key
open_day_key = open_list.day_key

pack_figures = lines.figures_in
encode_lines = lines.kept_lines
decode_card = cards.card_in
encode_link = records.link_text
decode_link = records.link_in
store_message = messages.keep
keep_mentions = messages.outlive
iter_open = open_list.listed_after

PARTS_CACHED_MAX: Final = 8 * FUNDS_MAX
"""The size of each cache of a part's work. A block's funds change state several times, and blocks overlap."""

_INDEXED_STEP, _DIGITS = Decimal("0.0001"), Context(prec=32)


def decode_lines(kept: Lines) -> tuple[Line, ...]:
    """Decode a statement's lines. A single one is cached: each message about its block reads it again."""
    return decode_single(kept) if len(kept.rows) == 1 else lines.lines_of(kept)


decode_single = lru_cache(PARTS_CACHED_MAX)(lines.lines_of)


def group_links(links: Iterable[str]) -> LinksByKind:
    """Group the values of some links by kind. The frozen `cards.named` takes quadratic time for that."""
    found: dict[str, list[str]] = {}
    for link in links:
        kind, _, value = link.partition("/")
        found.setdefault(kind, []).append(value)
    return {kind: frozenset(values) for kind, values in found.items()}


def encode_card(card: Card, links: tuple[str, ...]) -> str:
    """Encode a side's entry in an index. With too many links it says only that the side must be read."""
    if len(links) > cards.LINKS_LISTED_MAX:
        return f"{card.half}\n{card.role}\n"
    standing = f"{card.standing}, other lacks block" if card.other_lacks_block else card.standing
    return "\n".join((card.half, card.role, standing, *links))


def economics_keys(relationship: str, terms: Terms, quantity: str) -> list[str]:
    """Return the keys of the index by side, security, trade date and quantity: one for each code."""
    codes = (terms.instrument.isin, terms.instrument.japan_code)
    return [
        f"economics/{relationship}/{terms.side}/{code}/{terms.trade_date}/{quantity}"
        for code in codes
        if code
    ]


def price_keys(relationship: str, terms: Terms, price: str) -> list[str]:
    """Return the keys of the index by side, security, trade date and price.

    A price with more than four decimals has two, so that it is found however it is rounded to four.
    """
    rounded = (Decimal(price).quantize(_INDEXED_STEP, mode, _DIGITS) for mode in (ROUND_FLOOR, ROUND_CEILING))
    return [economics_keys(relationship, terms, f"@{one}")[0] for one in dict.fromkeys(rounded)]


def reports_key(relationship: str, terms: Terms) -> str:
    """Return the key of the index of a deal's sides that have nothing but execution reports."""
    return economics_keys(relationship, terms, "reports")[0]


def update_open_list(
    state: Working, old: StoredSide | None, new: StoredSide | None, now: datetime | None
) -> None:
    """Enter a side in the list of open trades, move it, or take it out."""
    if open_list.is_moved(old, new):
        open_list.relist(state, old, new, now)


def drop_details(state: Working, side: str, withdrawn: Iterable[Line]) -> None:
    """Drop the settlement details that versions 4 and 5 kept beside some lines."""
    if (details := state.get(details_key(side), Details)) is not None:
        accounts = {line.account for line in withdrawn}
        funds = {account: values for account, values in details.funds.items() if account not in accounts}
        state.put(details_key(side), Details(block=details.block, funds=funds))


def history_key(side: str) -> str:
    """Return the key of a side's `History`."""
    return f"half/{side}/history"


def revision_key(trade: str) -> str:
    """Return the key of a trade's `Revision`."""
    return f"half/{trade}/revision"


def rules_key(side: str) -> str:
    """Return the key of a side's `AgreedRules`."""
    return f"half/{side}/rules"


def requests_key(trade: str) -> str:
    """Return the key of a trade's `Requests`."""
    return f"half/{trade}/requests"


def discard(state: Working, *keys: str) -> None:
    """Delete records. One that is not there leaves no change."""
    for key in keys:
        if state.get(key, Canonical) is not None:
            state.delete(key)
