"""The sides of one relationship while an entry is applied, and the indexes by which they are found.

A match reads and writes a few small records, however much is open (tests/canonical/test_bounded_work.py). A
statement's funds are one record, and unmatched sides are listed in buckets by entry number. Ordering them by
id would scatter the writes, for twice the processor time. A side is compared with some 100 others at most:
those with a common reference, its quantity or its price. That limits equal slices at one price.

The lists are not attested, because a restored node lacks the sides of a destroyed day. Its reminder may then
report less, and be disputed.
"""

from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from decimal import Decimal
from itertools import chain, islice
from typing import NamedTuple

from canonical.amounts import plain
from canonical.contracts.matching.engine.admission import AdmittedMessage, Register, reject
from canonical.contracts.matching.engine.executions import is_rounding, list_reports
from canonical.contracts.matching.engine.features import FIRST_VERSION, Feature
from canonical.contracts.matching.engine.lifecycle import NEEDS_CONSENT, TRANSITIONS, Event, Phase
from canonical.contracts.matching.engine.line_index import enter_side, strike_side
from canonical.contracts.matching.engine.links import (
    contradict,
    filter_orders,
    list_possible_orders,
    list_shared_kinds,
)
from canonical.contracts.matching.engine.side import AgreedRules, Revision, TradeSide
from canonical.contracts.matching.engine.statement import Statement
from canonical.contracts.matching.engine.storage import (
    LISTED_MAX,
    NEAR_MAX,
    Card,
    LastReport,
    LinksByKind,
    MessageRecord,
    Response,
    SideIndex,
    Standing,
    StoredSide,
    Values,
    decode_card,
    derive_side_id,
    details_key,
    discard,
    disclosed_key,
    economics_keys,
    encode_card,
    history_key,
    keep_mentions,
    lines_key,
    link_key,
    messages_key,
    price_keys,
    report_key,
    reports_key,
    revision_key,
    rules_key,
    security_key,
    side_key,
    update_open_list,
)
from canonical.contracts.state import Working
from canonical.message import Role
from canonical.problems import Rule
from canonical.rules import Rules
from canonical.rules.reading import read_rules
from canonical.rules.tolerance import EXACT, Tolerance
from canonical.rules.versions import RulesOn, rules_before
from canonical.submission import MESSAGES_MAX
from canonical.trade import Terms


class _Keys(NamedTuple):
    """The index keys of a side. near: those of its links and economics."""

    near: list[str]
    by_price: list[str]
    reported: list[str]


class Book:
    """Reads each side once, and writes the changed ones in `close`.

    sides: those read so far; None for one that is gone. touched: those whose trades must be compared again.
    version, rules, position: those of the entry that is applied, if any. The rest is as in `Context`.
    """

    def __init__(
        self,
        state: Working,
        broker: str,
        investor: str,
        version: int = 6,
        rules: RulesOn | None = None,
        position: int = 0,
        *,
        is_in_tokyo: bool = False,
        omitted: Mapping[str, Decimal] | None = None,
    ) -> None:
        self._is_in_tokyo, self._omitted = is_in_tokyo, omitted or {}
        self.state, self.broker, self.investor = state, broker, investor
        self._version, self._rules, self._position, self._split = version, rules, position, 0
        self.relationship = f"{broker}/{investor}"
        self.register = Register(state, self.relationship)
        self.sides: dict[str, TradeSide | None] = {}
        self.touched: dict[str, TradeSide] = {}
        self._unsaved: dict[str, TradeSide] = {}
        self._index = SideIndex(state)
        self._keys: dict[str, _Keys] = {}  # where each restated side is indexed
        self._restated: dict[str, TradeSide] = {}  # those whose keys may be out of date
        self._affected: dict[str, str] = {}  # the cards that share a key with a restated side

    def has(self, feature: Feature) -> bool:
        """Return whether the matching version in force has a feature."""
        return self._version >= FIRST_VERSION[feature]

    def find_rules_position(self, side: TradeSide) -> int | None:
        """Return the position whose rules a side's agreed trade keeps; None if the present ones apply."""
        if not self._has_rules_since(side.stored.opened) or (
            side.phase is Phase.OPEN and not side.was_agreed
        ):
            return None
        kept = self.state.get(rules_key(side.id), AgreedRules)
        position = kept.position if kept is not None else side.stored.opened
        return position if self._has_rules_since(position) else None

    def keep_rules(self, side: TradeSide, position: int | None) -> None:
        """Record the position whose rules a side's trade is agreed under. None: that of this entry."""
        kept = AgreedRules(position=self._position if position is None else position)
        for one in self.list_pair(side):
            if self._has_rules_since(one.stored.opened):
                self.state.put(rules_key(one.id), kept)

    def has_later_rules(self, side: TradeSide) -> bool:
        """Return whether rules were signed after a side was opened."""
        return self._has_rules_since(side.stored.opened)

    def _has_rules_since(self, position: int) -> bool:
        return rules_before(self._rules, position) is not self._rules if self._rules else False

    def get_price_decimals(self, terms: Terms, side: TradeSide | None = None) -> int:
        """Return the decimals of an average price by the signed rules. A bond's are those of a percentage.

        side: one that may be agreed, and then keeps its rules.
        """
        assert self._rules is not None, "prices are compared only while an entry is applied"
        rules = rules_before(self._rules, self.find_rules_position(side) if side else None)
        return rules.on(terms.trade_date).average_price.decimals + (2 if terms.bond else 0)

    def get_rules(self, terms: Terms) -> Rules:
        """Return the present rules of a trade date, without regard to market and currency."""
        assert self._rules is not None, "rules are read only while an entry is applied"
        return self._rules.on(terms.trade_date)

    def get_price_tolerance(self, terms: Terms, currency: str) -> Tolerance:
        """Return the tolerance within which pairing takes two prices for equal: that of a fund's price."""
        if not self.has(Feature.SAME_TRADE):
            return EXACT
        return read_rules(self.get_rules(terms), currency, is_in_tokyo=self._is_in_tokyo).compare.fund.price

    def fits_average(
        self, terms: Terms, executed: Values, booked: Values, side: TradeSide | None = None
    ) -> bool:
        """Return whether a booked price is an executed average, exactly or rounded."""
        if executed["price"] == booked["price"]:
            return executed["currency"] == booked["currency"]
        return is_rounding(executed, booked, self.get_price_decimals(terms, side))

    def find(self, name: str | None) -> TradeSide | None:
        """Return the side with an id; None if it is gone."""
        if name is None:
            return None
        if name not in self.sides:
            stored = self.state.get(side_key(name), StoredSide)
            side = self.sides[name] = (
                TradeSide(self.state, stored, self._read_phase(stored)) if stored else None
            )
            if side is not None and name in self._omitted:
                side.omitted = self._omitted[name]
        return self.sides[name]

    def _read_phase(self, stored: StoredSide) -> Phase:
        if not stored.agreed:
            names = (stored.id, stored.other) if stored.other or stored.words else ()
            revisions = (self.state.get(revision_key(name), Revision) for name in names if name)
            return Phase.REVISED if any(one and one.is_binding for one in revisions) else Phase.OPEN
        other = self.state.get(side_key(stored.other), StoredSide) if stored.other else None
        return Phase.CHANGE_REQUESTED if stored.waits or (other and other.waits) else Phase.AGREED

    def get(self, name: str) -> TradeSide:
        """Return a side that must exist."""
        side = self.find(name)
        assert side is not None, f"side {name} is missing"
        return side

    def list_pair(self, side: TradeSide) -> tuple[TradeSide, ...]:
        """List a side and its counterpart, if it has one."""
        return (side,) if side.counterpart is None else (side, self.get(side.counterpart))

    def find_by_role(self, side: TradeSide, role: Role) -> TradeSide | None:
        """Return one party's side of the trade that `side` belongs to."""
        return side if side.role is role else self.find(side.counterpart)

    def get_trade_id(self, side: TradeSide) -> str:
        """Return the id of a side's trade, which is that of its earlier side."""
        other = self.find(side.counterpart) or side
        return min((side.stored.opened, side.id), (other.stored.opened, other.id))[1]

    def open_side(self, incoming: AdmittedMessage, terms: Terms) -> TradeSide:
        """Open an empty side for a message."""
        role = incoming.source.author
        name = derive_side_id(self.relationship, role, incoming.position, incoming.number)
        return self._open(name, role, incoming.position, terms)

    def split_off(self, side: TradeSide, *statements: Statement) -> TradeSide:
        """Move some of a side's statements to a new side of their own, and return that."""
        self._split += 1  # numbered after the sides that the entry's messages may open
        name = derive_side_id(self.relationship, side.role, self._position, MESSAGES_MAX + self._split)
        new = self._open(name, side.role, side.stored.opened, statements[0].header.terms)
        self.move_statements(side, new, statements)
        new.is_orphaned = True
        return new

    def move_statements(self, side: TradeSide, to: TradeSide, statements: Sequence[Statement]) -> None:
        """Move some of a side's statements, and the responses to them, to another side of its party."""
        moved = [one.source for one in statements]
        responses, dormant = [one for one in side.responses if one.answers in moved], side.dormant
        sources = (*moved, *(one.source for one in responses))
        self.move_mentions(side, to, [f"{one.author}/{one.reference}" for one in sources])
        self.restate(side, [one for one in side.statements if one not in statements])
        self.restate(to, (*to.statements, *statements))
        self.add_responses(to, responses)
        to.set_dormant((*to.dormant, *dormant))

    def move_mentions(self, side: TradeSide, to: TradeSide, mentions: Sequence[str]) -> None:
        """Register some of the messages about a side under another."""
        for mention in mentions:
            for record in self.register.list_records(*_parse_mention(mention)):
                if record.half == side.id:
                    self.register.store(record.model_copy(update={"half": to.id}))
        to.mentions = tuple(dict.fromkeys((*to.mentions, *mentions)))
        side.mentions = tuple(one for one in side.mentions if one not in mentions)

    def _open(self, name: str, role: Role, opened: int, terms: Terms) -> TradeSide:
        self.state.know_absent(*_list_record_keys(name))
        stored = StoredSide(
            id=name,
            role=role,
            broker=self.broker,
            investor=self.investor,
            opened=opened,
            terms=terms,
        )
        side = self.sides[name] = TradeSide(self.state, stored)
        return side

    def open_extra_side(self, role: Role, terms: Terms) -> TradeSide:
        """Open an empty side that no message of the entry opens."""
        self._split += 1
        name = derive_side_id(self.relationship, role, self._position, MESSAGES_MAX + self._split)
        return self._open(name, role, self._position, terms)

    def touch(self, side: TradeSide) -> None:
        """Note that a side has changed."""
        self.touched[side.id] = self._unsaved[side.id] = side

    def list_touched(self) -> list[TradeSide]:
        """List the changed sides that are still there, in the order of their first change."""
        return [side for name, side in self.touched.items() if self.sides[name] is not None]

    def restate(self, side: TradeSide, statements: Iterable[Statement]) -> None:
        """Give a side other statements."""
        self._keys[side.id] = self._get_keys(side)
        self._restated[side.id] = side
        side.set_statements(statements)
        self.touch(side)

    def set_quantity(self, side: TradeSide, quantity: Decimal) -> None:
        """Give a side's block the total quantity of its funds, such as 300 once 400 of 700 are cancelled."""
        text = plain(quantity)
        if any(one.block and one.block["quantity"] != text for one in side.headers):
            side.content.summed_quantity = text
            self.restate(side, side.statements)

    def add_responses(self, side: TradeSide, responses: Iterable[Response]) -> None:
        """Add responses to a side's statements."""
        side.content.responses += tuple(responses)
        self.touch(side)

    def record_message(self, incoming: AdmittedMessage, name: str, *, is_request: bool = False) -> None:
        """Register an accepted message under the side that it is about, so that both are erased together."""
        source = incoming.source
        self.register.store(MessageRecord(digest=incoming.digest, source=source, half=name, asks=is_request))
        if (side := self.find(name)) is None:
            keep_mentions(
                self.state, name, (messages_key(self.relationship, source.author, source.reference),)
            )
        elif (mention := f"{source.author}/{source.reference}") not in side.mentions:
            side.mentions += (mention,)
            self._unsaved[name] = side

    def advance(self, side: TradeSide, event: Event) -> None:
        """Move a trade to its next phase. Raises RejectedError if the table has none."""
        phase = TRANSITIONS.get((side.phase, event))
        if phase is None:
            raise reject("reference", side.sources[-1].reference, Rule.NOT_ALLOWED, NEEDS_CONSENT)
        for one in self.list_pair(side):
            if one.phase is not phase:
                one.phase = phase
                self.touch(one)

    def pair(self, side: TradeSide, other: TradeSide) -> None:
        """Make one trade of two sides that are alone."""
        for one, counterpart in ((side, other), (other, side)):
            discard(self.state, report_key(one.id))
            one.counterpart, one.candidates, one.is_orphaned = counterpart.id, (), False
            self.touch(one)

    def unpair(self, side: TradeSide) -> None:
        """Separate a side from its counterpart, if it has one."""
        if side.counterpart is not None:
            trade = self.get_trade_id(side)
            was_reported = self.state.get(report_key(trade), LastReport) is not None
            discard(self.state, report_key(trade), revision_key(trade))
            for one in self.list_pair(side):
                one.counterpart, one.is_orphaned = None, was_reported
                self.touch(one)

    def remove(self, side: TradeSide) -> None:
        """Remove a side with its records. The references of its messages stay used."""
        self.restate(side, ())
        self.sides[side.id] = None
        lines = (lines_key(side.id, one.source) for one in side.stored.statements if one.funds)
        discard(self.state, *_list_record_keys(side.id), *lines)
        if keys := tuple(messages_key(self.relationship, *one) for one in list_mentions(side)):
            keep_mentions(self.state, side.id, keys)

    def build_keys(self, links: Iterable[str], terms: Terms, block: Values | None) -> list[str]:
        """Build the index keys of some links, followed by those of a block's economics."""
        stated = tuple(links)
        possible = (one for one in list_possible_orders(stated) if one not in stated)
        keys = [link_key(self.relationship, link) for link in (*stated, *possible)]
        return keys + economics_keys(self.relationship, terms, block["quantity"]) if block else keys

    def _get_keys(self, side: TradeSide) -> _Keys:
        if side.id not in self._keys:
            by_price = price_keys(self.relationship, side.terms, side.block["price"]) if side.block else []
            is_reported = side.block is not None and len(list_reports(side.headers)) == len(side.headers)
            reported = [reports_key(self.relationship, side.terms)] if is_reported else []
            near = self.build_keys(side.links, side.terms, side.block)
            self._keys[side.id] = _Keys(near, by_price, reported)
        return self._keys[side.id]

    def look_up(self, keys: Iterable[str], limit: int | None = None) -> list[Card]:
        """List the sides under some keys. Their cards say enough to pass over most of them unread."""
        self._update_index()
        return self._read_cards(self._index.at_any(keys, limit))

    def list_neighbours(self, side: TradeSide, limit: int | None = NEAR_MAX) -> list[Card]:
        """List both parties' sides that share a link or the economics with a side."""
        self._update_index()
        cards = self.look_up(self._get_keys(side).near, limit)
        if side.block is None:
            return cards
        return self.add_slices(cards, side.terms, side.names, side.block["price"], side.block["quantity"])

    def add_slices(
        self, cards: list[Card], terms: Terms, names: LinksByKind, price: str, quantity: str | None = None
    ) -> list[Card]:
        """Add the sides at a price that have a common link or the quantity, and have left those lists.

        A list keeps only the latest sides, and an order may have many more slices than that.
        """
        self._update_index()
        known, added = {one.half for one in cards}, list[Card]()
        for name, text in self._index.at_any(price_keys(self.relationship, terms, price)).items():
            card = decode_card(text) if name not in known and name not in self.sides else None
            if name in known or (card and not _may_fit(card, names, has_quantity=quantity is not None)):
                continue
            side = self.find(name)
            if side and (_shares_link(side.names, names) or quantity == (side.get_figure("quantity") or "")):
                added.append(self._build_card(side))
        return added + cards

    def list_affected(self) -> list[Card]:
        """List the sides whose pairing may depend on the entry."""
        self._update_index()
        cards = self._affected | dict.fromkeys(self.touched, "")
        return self._read_cards({name: text for name, text in cards.items() if self.sides.get(name, text)})

    def _read_cards(self, cards: Mapping[str, str]) -> list[Card]:
        return [
            (name not in self.sides and decode_card(text)) or self._build_card(self.get(name))
            for name, text in cards.items()
        ]

    def _build_card(self, side: TradeSide) -> Card:
        other = self.find(side.counterpart)
        standing = Standing.UNCLEAR if side.candidates else Standing.ALONE
        if side.is_locked or other is not None:
            standing = Standing.AGREED if side.is_locked else Standing.PAIRED
        return Card(side.id, side.role, standing, other is not None and other.block is None, side.names)

    def _update_index(self) -> None:
        for name, side in self._restated.items():
            old, new = self._keys.pop(name), self._get_keys(side)
            for key in dict.fromkeys(old.near + new.near):
                if (cards := self._index.at(key)) and len(self._affected) < NEAR_MAX:
                    self._affected.update(cards)
                self._relist(key, name, is_listed=key in new.near)
            for feature, before, after in (
                (Feature.SLICES_BY_PRICE, old.by_price, new.by_price),
                (Feature.UNNAMED_ORDERS, old.reported, new.reported),
            ):
                for key in dict.fromkeys(before + after):
                    # A network that has voted its way back enters no side, but still removes them.
                    if key not in after or self.has(feature):
                        self._relist(key, name, is_listed=key in after)
        self._restated.clear()

    def _relist(self, key: str, name: str, *, is_listed: bool) -> None:
        if is_listed and name not in self._index.at(key):
            self._index.enter(key, name, "")  # `close` writes the card
        elif not is_listed and name in self._index.at(key):
            self._index.strike(key, name)

    def close(self, now: datetime | None) -> None:
        """Write the changed sides and indexes. now: None if no side can have become open."""
        self._update_index()
        self._update_line_index()
        for name, side in self._unsaved.items():
            record = None
            if self.sides[name] is not None:
                record = side.save(
                    waits=side.phase is Phase.CHANGE_REQUESTED and self.get_trade_id(side) == name
                )
            update_open_list(self.state, side.stored if side.stored.statements else None, record, now)
        self.write_cards(dict.fromkeys(one for each in self.list_touched() for one in self.list_pair(each)))

    def _update_line_index(self) -> None:
        if not self.has(Feature.LINES):  # a network that has voted its way back only removes sides
            for side in self.touched.values():
                strike_side(self.state, side)
            return
        for side in list(self.touched.values()):
            # Blocks of several funds that each name an order are found by it, however many there are.
            is_named = any(one.funds > 1 for one in side.headers) and filter_orders(side.links)
            listed = {} if side.is_locked or is_named else self._index.at_any(self._get_keys(side).by_price)
            is_crowded = len(listed) >= LISTED_MAX
            self._enter(side, is_crowded=is_crowded)
            if is_crowded:
                for card in self._read_cards(dict(islice(listed.items(), 1))):  # the next one to be dropped
                    if card.standing != Standing.AGREED:
                        self._enter(self.get(card.half), is_crowded=True)

    def _enter(self, side: TradeSide, *, is_crowded: bool) -> None:
        by_deal = self.has(Feature.SAME_TRADE) and bool(side.headers)
        # Single confirmations and allocations of several funds pair at any price, so that a break shows.
        if by_deal and side.block and (side.role is Role.BROKER or side.headers[0].funds == 1):
            by_deal = self.get_price_tolerance(side.terms, side.currency).allows_deviation
        enter_side(self.state, side, self.find(side.counterpart), is_crowded=is_crowded, by_deal=by_deal)

    def write_cards(self, sides: Iterable[TradeSide]) -> None:
        """Bring some sides' entries in the indexes up to date, and write the changed indexes."""
        for side in sides:
            card = encode_card(self._build_card(side), side.links)
            for key in chain(*self._get_keys(side)):
                self._index.rewrite(key, side.id, card)
        self._index.write()


def _may_fit(card: Card, names: LinksByKind, *, has_quantity: bool) -> bool:
    """Return whether a side is worth reading: it has a common link, or is open and names no other order."""
    if contradict(names, card.names):
        return False
    return _shares_link(card.names, names) or (has_quantity and card.standing != Standing.AGREED)


def _shares_link(ours: LinksByKind, theirs: LinksByKind) -> bool:
    return bool(list_shared_kinds(ours, theirs))


def list_mentions(side: TradeSide) -> list[tuple[Role, str]]:
    """List author and reference of each message about a side."""
    return list(map(_parse_mention, side.mentions))


def _parse_mention(mention: str) -> tuple[Role, str]:
    author, _, reference = mention.partition("/")
    return Role(author), reference


def _list_record_keys(side: str) -> list[str]:
    keys = (side_key, report_key, history_key, revision_key, disclosed_key, details_key, security_key)
    return [key(side) for key in (*keys, rules_key)]
