"""A firm's desk in one conversation. It knows its books and what its link delivers, and has fixed habits."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import NamedTuple

from desk_messages import (
    CANCEL,
    NEW,
    REPLACE,
    WRITERS,
    Draft,
    read_answered,
    read_confirmation,
    read_reason,
    read_requests,
    write_acceptance,
)
from desk_truth import Block, Habits
from scenes.nodes.network_setup import BROKER, INVESTOR, client

from node.consortium.setup.settings import ClientSettings

ROLES = {BROKER: "broker", INVESTOR: "manager"}
_BY_FUND = ("AK", "MT514", "MT515")
_WITHOUT_AMOUNTS = ("J-split", "MT514")
_FORMATS = {"MT514": "mt", "MT515": "mt", "setr": "iso", "CSV": "csv", "J42": "fix42"}
_SETR = ("setr.027.001.05", "setr.029.001.02", "setr.030.001.03")
_FIX_42 = {"format": {"kind": "fix", "begin_string": "FIX.4.2"}, "mappings": "fix42"}
DESK_CLIENTS: Mapping[str, ClientSettings] = {
    name: client(like, **changes).model_copy(update={"name": name})
    for name, like, changes in (
        ("broker-desk-fix", "broker", {"reads": {one: one for one in ("8", "AS", "AK", "P")}}),
        ("broker-desk-mt", "mt-broker", {"copies": {}}),
        ("broker-desk-iso", "iso", {"institution": BROKER, "reads": {n: f"{n[:8]}.broker" for n in _SETR}}),
        ("manager-desk-fix", "fix", {}),
        ("manager-desk-mt", "mt", {"copies": {"confirmation": "MT515"}}),
        ("manager-desk-iso", "iso", {}),
        ("manager-desk-csv", "investor", {"copies": {}}),
    )
}
FIX_42_CLIENTS = tuple(
    client(like, **_FIX_42, reads=reads, copies={}).model_copy(update={"name": name})
    for name, like, reads in (
        ("broker-desk-fix42", "broker", {"8": "8", "J": "J.calculated"}),
        ("manager-desk-fix42", "fix", {"J": "J"}),
    )
)


class Outgoing(NamedTuple):
    """A desk's message. label: what it says, in one line."""

    client: str
    raw: bytes
    label: str


class Statement(NamedTuple):
    """A message that the desk takes to be in force."""

    reference: str
    block: Block


class Desk:
    """One firm's desk. books: the blocks that are really traded now, by booking number.

    A desk's methods are generators, so that it reads its link between two messages.
    """

    other: "Desk"

    def __init__(self, firm: str, habits: Habits, books: Mapping[int, Block], day: str) -> None:
        self.firm, self._habits, self._books, self._day = firm, habits, books, day
        self._kind = habits.confirmation if firm == BROKER else habits.allocation
        self._format = _FORMATS.get(self._kind, "fix")
        habit = habits.broker_corrects if firm == BROKER else habits.manager_corrects
        self.habit = "cancel-first" if (habit, self._kind) == ("replace", "setr") else habit
        self.client = f"{ROLES[firm]}-desk-{self._format}"
        self.sent: dict[str, Outgoing] = {}
        self.stated: set[str] = set()  # references of new and replacing statements
        self._changes: list[str] = []  # references of replacements and cancellations
        self._in_force: dict[int, dict[str | None, Statement]] = {}
        self._notices: dict[int, str] = {}
        self._inbox: list[str] = []
        self._accepted: set[str] = set()
        self._ended: set[str] = set()
        self._too_early: list[str] = []

    def notify(self, booking: int, old: Block | None, new: Block | None) -> Iterator[Outgoing]:
        """Send, correct or bust the broker's notice of a block."""
        kind = {"AS": "AS-block"}.get(self._habits.notice, self._habits.notice)
        if kind == "none" or (old and new and _describe_block(old) == _describe_block(new)):
            return
        action = NEW if old is None else REPLACE if new else CANCEL
        earlier, self._notices[booking] = self._notices.get(booking, ""), self._name_next()
        yield self._write(kind, booking, action, earlier, new or old, None)

    def restate(
        self, booking: int, block: Block | None, habit: str = "", *, is_whole: bool = False
    ) -> Iterator[Outgoing]:
        """Bring the desk's statements of a booking in line with its books. is_whole: also unchanged funds."""
        habit, in_force = habit or self.habit, self._in_force.setdefault(booking, {})
        if self._kind == "none" or (in_force and habit == "consent"):
            return
        wanted = [] if block is None else list(block.funds) if self._kind in _BY_FUND else [None]
        outdated = {
            fund: in_force.pop(fund)
            for fund, one in list(in_force.items())
            if is_whole or fund not in wanted or self.would_differ(one.block, block, fund)
        }
        statements = []
        for fund in (one for one in wanted if one not in in_force):
            earlier = outdated.pop(fund).reference if habit == "replace" and fund in outdated else ""
            statements.append((REPLACE if earlier else NEW, earlier, block, fund))
        cancellations = [(CANCEL, *one, fund) for fund, one in outdated.items() if habit != "new-only"]
        for one in statements + cancellations if habit == "new-first" else cancellations + statements:
            yield self._state(booking, *one)

    def would_differ(self, old: Block, new: Block, fund: str | None = None) -> bool:
        """Return whether the desk's message for a fund or block changes with its books."""
        if self._kind in _WITHOUT_AMOUNTS:
            return old != replace(new, rate=old.rate)
        if fund is None:
            return old != new
        return old.funds[fund] != new.funds[fund] or old != replace(new, funds=old.funds)

    def receive(self, text: str, *, is_rejection: bool) -> None:
        """Take a message from the link."""
        self._inbox.append(text)
        if is_rejection:
            self._too_early += re.findall(
                r"(?:affirm this again|decided first) \(was: (\S+)\)", read_reason(text)
            )
        if is_rejection or re.search(r" CANA\b|CPRC//CAND", text):
            self._ended.update(read_answered(text))

    def answer(self) -> Iterator[Outgoing]:
        """Affirm each confirmation that agrees with the books, and consent to each request."""
        booked = {
            (one.isin, quantity, one.calculate(fund).net)
            for one in self._books.values()
            for fund, quantity in one.funds.items()
        }
        texts, self._inbox = self._inbox, []
        for text in texts:
            if (copy := read_confirmation(text)) is None:
                asked = [one for one in read_requests(text) if one not in self.sent]
            else:
                asked = [copy.reference] * (self._kind in ("none", *_WITHOUT_AMOUNTS) and copy[1:] in booked)
            for reference in asked:
                if reference not in self._accepted:
                    yield self._accept(reference, affirms=copy is not None)

    def repair(self) -> Iterator[Outgoing]:
        """Act as the desk's clerk, who looks at the page after each event.

        The clerk consents to requests that the link has not shown, repeats an affirmation that came too
        early, and sends again what is in the books but was rejected or reported as cancelled. A desk that
        only consents corrects its own figures if the other desk has not asked to amend them.
        """
        for reference in self.other._changes if self._kind == "none" else ():
            if reference not in self._accepted:
                yield self._accept(reference, affirms=False)
        early, self._too_early = self._too_early, []
        for reference in dict.fromkeys(early):
            yield self._accept(reference, affirms=True)
        for booking, block in self._books.items():
            in_force = self._in_force.get(booking, {})
            for fund in [fund for fund, one in in_force.items() if one.reference in self._ended]:
                yield self._state(booking, NEW, "", block, fund)
            if self.habit == "consent" and self.other.habit == "cancel-first":
                yield from self.restate(booking, block, "cancel-first" if self._kind == "setr" else "replace")

    def _state(self, booking: int, action: int, earlier: str, block: Block, fund: str | None) -> Outgoing:
        if action != CANCEL:
            self._in_force[booking][fund] = Statement(self._name_next(), block)
        return self._write(self._kind, booking, action, earlier, block, fund)

    def _write(
        self, kind: str, booking: int, action: int, earlier: str, block: Block, fund: str | None
    ) -> Outgoing:
        habits, reference = self._habits, self._name_next()
        cites = self.firm == BROKER and kind == self._kind and habits.links == "allocation"
        draft = Draft(
            *(self.firm, reference, action, earlier, block, fund),
            order=block.order if habits.links != "none" else "",
            allocation=self.other._name_allocation(booking) if cites else "",
            group=self._name_group(booking),
            names_custodians=habits.allocation == "none",
        )
        self._changes += [reference] * bool(earlier)
        self.stated |= {reference} if action != CANCEL else set()
        return self._record_draft(kind, draft)

    def _record_draft(self, kind: str, draft: Draft) -> Outgoing:
        block, fund = draft.block, draft.fund
        funds = " ".join(f"{name}={size}" for name, size in block.funds.items() if fund in (None, name))
        what = f"{kind} {('new', 'replaces', 'cancels')[draft.action]} {draft.earlier}".strip()
        return self._record(
            WRITERS[kind](draft), f"{what}: {_describe_block(block)}, {funds}, {block.rate} bp"
        )

    def _accept(self, about: str, *, affirms: bool) -> Outgoing:
        self._accepted.add(about)
        if self._format == "mt":
            kind = "MT517" if affirms else "MT509"
        elif self._format != "fix":
            kind = self._kind
        elif self.firm == BROKER:
            kind = "P"
        else:
            is_confirmation = about in self.other.sent and self.other.sent[about].label.split()[1] == "AK"
            kind = "AU" if affirms or is_confirmation else "AT"
        raw = write_acceptance(kind, self.firm, self._name_next(), about, self._day)
        return self._record(raw, f"{kind} {'affirms' if affirms else 'accepts'} {about}")

    def _record(self, raw: bytes, text: str) -> Outgoing:
        reference = self._name_next()
        self.sent[reference] = Outgoing(self.client, raw, f"{reference} {text}")
        return self.sent[reference]

    def _name_next(self) -> str:
        return f"{self._habits.tag}{ROLES[self.firm][0].upper()}{len(self.sent) + 1}"

    def _name_group(self, booking: int) -> str:
        return f"{self._habits.tag}G{ROLES[self.firm][0].upper()}{booking}"

    def _name_allocation(self, booking: int) -> str:
        """Return the reference by which the broker cites the manager's allocation, once there is one."""
        if not (in_force := self._in_force.get(booking)):
            return ""
        return in_force[None].reference if None in in_force else self._name_group(booking)


def _describe_block(block: Block) -> str:
    terms = f"{block.quantity} {block.isin} at {block.price} for {block.settlement_date:%m-%d}"
    return f"{terms}, order {block.order}"
