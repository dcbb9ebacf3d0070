"""A notation for the matching's guard tables: a base case, and a named change of it for each clause.

    fill, single & allocation; fill2 400 price=101

`;` separates trades, `&` the two sides of a pair, and `,` the messages of a side. A message begins with its
reference, which is a kind and perhaps a digit. A reference that comes again changes or moves that message.
Unless it says otherwise, a message buys 1,000 Toyota at 100 yen: 600 for F1, and 400 for F2.

    fill, notice              the broker's block, with and without an execution
    report                    its confirmation of the block with all funds
    single, total             its confirmation of one fund, without and with a running total. single2 has F2
    allocation, figures       the investor's funds, without and with amounts
    amounts                   both of those in one entry
    fund                      its allocation of one fund. fund2 has F2
    cancel X, adopt X         the author of X cancels it, or adopts the calculation
    affirm X, accept X,       the counterparty or the trust bank answers X. `no` rejects it
    consent X, bank X
    rules                     no message: names from RULES, and `version=7`

Further words are a quantity, funds (`F1:600`, `F1:600@101+commission=7`), TERMS, LINKS (`order=O1+O2`,
`order=none`), the words of `scenes.trading.trades.message` (`price=101`), `with=X` for an entry that begins
with the `new` message X, and these states:

    absent, new               the message does not exist, or has not arrived
    affirmed, rejected        the counterparty has answered it
    requested, consented      it is a pending request, without or with consent. `whole` cancels the trade
    agreed, reopened,         its trade is agreed, was once agreed, or is being amended
    amending
    tied, combined            its side has several candidates, or adds up its reports
    changed, opened           the present entry has changed or opened its side

`arrange` puts the messages on exactly these sides. `play` sends them in turn, and the matching places them.
All examples are model-written.
"""

import re
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import cache

import pytest
from scenes.trading.trades import BROKER, INVESTOR, MORNING, Replica, message, submission

from canonical.contracts import NEWEST
from canonical.contracts.matching.engine.admission import (
    COUNTERPARTY,
    AdmittedMessage,
    RejectedError,
    build_source,
)
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.context import Context
from canonical.contracts.matching.engine.draft import store_drafts
from canonical.contracts.matching.engine.earlier.drafts import LikenessHandler
from canonical.contracts.matching.engine.effects import Effects
from canonical.contracts.matching.engine.lifecycle import Phase
from canonical.contracts.matching.engine.pending import Request, list_requests
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.single_funds import update_waiting
from canonical.contracts.matching.engine.statement import Statement, read_statement
from canonical.contracts.matching.engine.storage import Change, Response
from canonical.contracts.matching.engine.trade import Trade, read_trade
from canonical.contracts.matching.engine.unnamed_blocks import update_unnamed
from canonical.contracts.state import Entry, Working
from canonical.identifiers import Link, LinkKind
from canonical.message import Kind, Message, Role
from canonical.rules import Rules
from canonical.submission import Submission

TERMS = {
    "sell": {"side": "sell"},
    "sony": {"isin": "JP3435000009"},
    "yesterday": {"trade_date": "2026-11-19"},
    "later": {"settlement_date": "2026-11-26"},
    "dollars": {"currency": "USD"},
    "bond": {"bond": True},
    "apple": {"isin": "US0378331005"},
}
LINKS = {
    "order": LinkKind.CLIENT_ORDER,
    "broker_order": LinkKind.BROKER_ORDER,
    "execution": LinkKind.EXECUTION,
    "block": LinkKind.BROKER_BLOCK,
    "cites": LinkKind.INVESTOR_BLOCK,
    "common": LinkKind.COMMON,
}
WITHIN_FIVE = {"code": "MNMX", "below": "5", "above": "5"}
RULES = {
    "by_calculation": {"agreeing": {"confirm_by_calculation": True}},
    "by_acceptance": {"agreeing": {"confirm_by_acceptance": True}},
    "auto_affirm": {"agreeing": {"auto_affirm": True}},
    "trust_bank": {"agreeing": {"trust_bank_affirms": True}},
    "near_amounts": {"compare": {"fund": dict.fromkeys(("commission", "net"), WITHIN_FIVE)}},
    "near_quantity": {"compare": {"fund": {"quantity": WITHIN_FIVE}}},
    "near_price": {"compare": {"block": {"price": WITHIN_FIVE}, "fund": {"price": WITHIN_FIVE}}},
    "speaks_first": {"agreeing": {"own_figures_first": True}},
    "any_price": {"compare": {"block": {"price": "NUFM"}}},
    "exact_total": {"compare": {"total": {"net": "EXCT"}}},
}
_STATES = {"absent", "new", "affirmed", "rejected", "requested", "consented", "whole", "no"}
_STATES |= {"agreed", "reopened", "amending", "tied", "combined", "changed", "opened"}
_STATEMENTS = {
    "fill": (Role.BROKER, "notice"),
    "notice": (Role.BROKER, "notice"),
    "report": (Role.BROKER, "confirmation"),
    "single": (Role.BROKER, "confirmation"),
    "total": (Role.BROKER, "notice", "confirmation"),
    "allocation": (Role.INVESTOR, "instruction"),
    "fund": (Role.INVESTOR, "instruction"),
    "figures": (Role.INVESTOR, "calculation"),
    "amounts": (Role.INVESTOR, "instruction", "calculation"),
}
_ANSWERS = {
    "affirm": ("affirmation", "affirmed"),
    "accept": ("allocation_response", "agreed"),
    "consent": ("change_response", "agreed"),
    "bank": ("trust_bank", "affirmed"),
}
_FUND_BY_DIGIT = {"": "F1 600", "2": "F2 400", "3": "F3 100", "4": "F4 100"}


def cases(base: str, *, expect: object, **rows: tuple[str, object]) -> pytest.MarkDecorator:
    """Run a test on a base case and on each row, which is a change of it with the expected decision."""
    changed = [(f"{base}; {change}", expected) for change, expected in rows.values()]
    return pytest.mark.parametrize(("text", "expected"), [(base, expect), *changed], ids=["base", *rows])


@dataclass
class _Item:
    """One reference of a text, with all that is written about it."""

    words: dict[str, object] = field(default_factory=dict)
    states: set[str] = field(default_factory=set)
    side: str = ""
    counterpart: str = ""


class TableBook(Book):
    """The matching's own book, whose sides and messages are also found by reference."""

    def __init__(self, text: str) -> None:
        self.items = _parse(text)
        chosen = self.items.pop("rules", _Item())
        rules = _build_rules(frozenset(chosen.states))
        version = int(chosen.words.get("version", NEWEST.removeprefix("matching/")))
        self.replica, self.outcomes = Replica(contract=f"matching/{version}", rules=rules), ()
        entry = Entry(len(self.items), self.submission(list(self.items)[-1]), MORNING)
        self.context = Context(entry, rules, "c" * 64, version=version)
        self.reopen(0)

    def reopen(self, position: int) -> None:
        """Begin the next entry on the stored state."""
        state, context = Working(self.replica.view), self.context
        super().__init__(state, BROKER, INVESTOR, context.version, context.rules, position)

    def __getitem__(self, name: str) -> TradeSide | None:
        records = self.register.list_records(self.role(name), name) if name in self.items else ()
        return self.find(records[-1].half) if records else None

    def pick(self, names: str) -> list[TradeSide]:
        """List the sides of those messages that exist."""
        return [side for name in names.split() if (side := self[name])]

    def role(self, name: str) -> Role:
        """Return the author of a message."""
        if (kind := _get_kind(name)) in _STATEMENTS:
            return _STATEMENTS[kind][0]
        author = self.role(self.items[name].words["target"])
        return COUNTERPARTY[author] if kind in _ANSWERS else author

    def submission(self, name: str) -> Submission:
        """Return the entry that a reference stands for."""
        words = self.items[name].words
        own = _build_submission(name, self.role(name), tuple(words.items()))
        if "with" in words:
            return submission(own.sender, *self.submission(words["with"]).messages, *own.messages)
        return own

    def admitted(self, name: str) -> list[AdmittedMessage]:
        """List the messages of an entry, with their places on the ledger."""
        entry, role, position = self.submission(name), self.role(name), list(self.items).index(name)
        return [
            AdmittedMessage(sent, build_source(sent, role, entry.source), entry.source, position, number)
            for number, sent in enumerate(entry.messages)
        ]

    def statement(self, name: str = "") -> Statement:
        """Return a message as a statement; by default the last one that is `new`."""
        incoming = self.admitted(name or self.new)[-1]
        return read_statement(incoming.message, incoming.source)

    @property
    def new(self) -> str:
        """The reference of the last message that is `new`."""
        return [name for name, item in self.items.items() if "new" in item.states][-1]

    def change(self, name: str) -> Change:
        """Return a message as a change request."""
        entry, position = self.submission(name), list(self.items).index(name)
        cancels, by = "whole" in self.items[name].states, self.role(name)
        return Change(by=by, position=position, raw=entry.source, messages=entry.messages, cancels=cancels)

    def requests(self, name: str) -> list[Request]:
        """List the pending requests of a message's trade."""
        return list_requests(self, self[name])

    def trade(self, name: str) -> Trade:
        """Derive the trade of a message."""
        return read_trade(self, self.context, self[name])

    def layout(self, name: str) -> str:
        """Write a message's trade in the notation, with the references in alphabetical order."""
        sides = sorted(self.list_pair(self[name]), key=lambda side: side.role)
        return " & ".join(", ".join(sorted({source.reference for source in side.sources})) for side in sides)

    @property
    def answer(self) -> str:
        """The rule that rejects the last played entry, or else the statuses in its results."""
        first, *results = self.outcomes
        if first.kind == "rejection":
            return first.problems[0].rule
        return " ".join(sorted(result.status for result in results))


def name_sides(*sides: TradeSide | None) -> str:
    """Name each side by its first message."""
    return " ".join(side.sources[0].reference for side in sides if side)


def decide(guard: Callable[[], object]) -> object:
    """Return the decision of a guard, or the rule under which it rejects the entry."""
    try:
        return guard()
    except RejectedError as error:
        return error.problems[0].rule


def open_handler(book: TableBook) -> LikenessHandler:
    """Return the handler of the next entry's change requests."""
    return LikenessHandler(book, book.context, Effects())


def play(text: str) -> TableBook:
    """Send a text's messages. Only the last may be rejected."""
    book = TableBook(text)
    for name, item in book.items.items():
        if "new" not in item.states:
            assert not book.outcomes or book.outcomes[0].kind == "receipt", book.outcomes[0].problems
            book.outcomes = book.replica.apply(book.submission(name))
    return _begin_entry(book)


def arrange(text: str) -> TableBook:
    """Store a text's sides and pairs as they are written, oldest first."""
    book, sides = TableBook(text), {}
    arrived = {name: item for name, item in book.items.items() if "new" not in item.states}
    for name, item in arrived.items():
        if item.side not in sides:
            sides[item.side] = book.open_side(book.admitted(name)[0], book.statement(name).header.terms)
        _add_message(book, sides[item.side], name, item.states)
    for item in arrived.values():
        if item.counterpart in sides:
            book.pair(sides[item.side], sides[item.counterpart])
    for name, item in arrived.items():
        _set_states(book, name, item.states)
    update_waiting(book)
    update_unnamed(book)
    book.close(book.context.local_time)
    book.replica.state |= book.state.changes
    return _begin_entry(book)


def _add_message(book: TableBook, side: TradeSide, name: str, states: set[str]) -> None:
    is_request = bool(states & {"requested", "consented"})
    for incoming in book.admitted(name):
        book.record_message(incoming, side.id, is_request=is_request)
        if not is_request:
            book.restate(side, (*side.statements, read_statement(incoming.message, incoming.source)))
    if states & {"affirmed", "rejected"}:
        last, agreed = side.statements[-1], "rejected" not in states
        source, lines = _build_answer_source(book, name), tuple(last.lines)
        book.add_responses(side, [Response(source=source, answers=last.source, lines=lines, agreed=agreed)])


def _build_answer_source(book: TableBook, name: str):
    source = book.admitted(name)[-1].source
    kind = Kind.AFFIRMATION if source.author is Role.BROKER else Kind.ALLOCATION_RESPONSE
    update = {"author": COUNTERPARTY[source.author], "kind": kind, "reference": f"re-{name}"}
    return source.model_copy(update=update)


def _set_states(book: TableBook, name: str, states: set[str]) -> None:
    own = book[name]
    if "tied" in states:
        own.candidates = tuple(side.id for side in book.list_touched() if side.role is not own.role)
    if "combined" in states:
        own.content.is_combined = True
        book.restate(own, own.statements)
    if states & {"requested", "consented"}:
        consent = _build_answer_source(book, name) if "consented" in states else None
        store_drafts(book, own, [*book.requests(name), Request(change=book.change(name), consent=consent)])
    for side in book.list_pair(own):
        if book.requests(name):
            side.phase = Phase.CHANGE_REQUESTED
        elif "agreed" in states:
            side.phase = Phase.AGREED
        if "reopened" in states:
            side.content.was_agreed = True


def _begin_entry(book: TableBook) -> TableBook:
    """Set the states that last only for one entry."""
    book.reopen(len(book.items))
    for name, item in book.items.items():
        if "amending" in item.states:
            for side in book.list_pair(book[name]):
                side.phase = Phase.AMENDING
        if item.states & {"changed", "opened"}:
            book.restate(book[name], book[name].statements)
        if "opened" in item.states:
            book[name].stored = book[name].stored.model_copy(update={"statements": ()})
    return book


def _parse(text: str) -> dict[str, _Item]:
    items: dict[str, _Item] = {}
    for trade in text.split(";"):
        pair = [
            [_read_words(items, *words.split()) for words in side.split(",")] for side in trade.split("&")
        ]
        for side, other in zip(pair, reversed(pair), strict=True):
            for item in side:
                item.side = side[0].side
                item.counterpart = item.counterpart if other is side else other[0].side
    return {name: item for name, item in items.items() if "absent" not in item.states}


def _read_words(items: dict[str, _Item], name: str, *words: str) -> _Item:
    item, funds = items.setdefault(name, _Item(side=name)), []
    for word in words:
        if re.match(r"F\d+:", word):
            funds.append(word.replace(":", " ", 1).replace("@", " price=").replace("+", " "))
        elif "=" in word:
            item.words.update([word.split("=")])
        elif word.isdigit():
            item.words["quantity"] = word
        elif word in TERMS:
            item.words |= TERMS[word]
        elif word in _STATES or word in RULES:
            item.states.add(word)
        else:
            assert word in items, f"{word} is neither a known word nor an earlier message"
            item.words["target"] = word
    if funds:
        item.words["funds"] = tuple(funds)
    item.words["accepts"] = "no" not in item.states
    return item


def _get_kind(name: str) -> str:
    return name.rstrip("0123456789")


@cache
def _build_rules(names: frozenset[str]) -> Rules:
    document = {"commission": {"tariffs": [{"bands": [{"rate": "0.001"}]}]}}
    for name in sorted(names):
        for section, terms in RULES[name].items():
            document[section] = document.get(section, {}) | terms
    return Rules.model_validate(document, strict=False)


@cache
def _build_submission(name: str, role: Role, written: tuple[tuple[str, object], ...]) -> Submission:
    words = ({"execution": name} if _get_kind(name) == "fill" else {}) | dict(written)
    words = {key: value for key, value in words.items() if value != "none"}
    named = [(kind, words.pop(word)) for word, kind in LINKS.items() if word in words]
    if number := words.get("unowned"):
        named += [(LinkKind.CLIENT_ORDER, number), (LinkKind(f"unowned_from_{role}"), number)]
    links = tuple(Link(kind=kind, value=value) for kind, values in named for value in values.split("+"))
    messages = (built.model_copy(update={"links": links}) for built in _build_messages(name, words))
    return submission(BROKER if role is Role.BROKER else INVESTOR, *messages)


def _build_messages(name: str, words: dict) -> list[Message]:
    kind = _get_kind(name)
    if kind == "cancel":
        return [message({"cancellation": name, "cancels": words["target"], **words})]
    if kind == "adopt":
        return [message({"calculation_request": name, "about": words["target"], "adopts": True, **words})]
    if kind in _ANSWERS:
        key, verdict = _ANSWERS[kind]
        return [message({key: name, "answers": words["target"], verdict: words["accepts"], **words})]
    digits = [name.removeprefix(kind)] if kind in ("single", "total", "fund") else ["", "2"]
    funds = words.get("funds") or [_FUND_BY_DIGIT[digit] for digit in digits]
    usual = {"price": "100", "funds": funds, "quantity": str(sum(int(fund.split()[1]) for fund in funds))}
    usual["block"] = kind not in ("single", "total")
    return [message({key: name, **usual, **words}) for key in _STATEMENTS[kind][1:]]
