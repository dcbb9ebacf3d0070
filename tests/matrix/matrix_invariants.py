"""Check a conversation against the invariants of docs/auditors/matching.md.

The checker knows only what each firm has sent and what the results say. It reads no state of the matching.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from matrix_canonical import Line, Sent
from matrix_conversation import OTHER, TOLERANCE, Conversation, Rest, Retraction, Step
from matrix_styles import states

from canonical.agreed.record import AgreedTrade
from canonical.result import Result, TradeStatus

AGREED = (TradeStatus.MATCH_AGREED, TradeStatus.CHANGE_REQUESTED)
ENDED = (TradeStatus.CANCELLED, TradeStatus.CANCEL_AGREED)


class Violation(NamedTuple):
    """A broken invariant. event: the number of the event after which it shows."""

    invariant: int
    event: int
    text: str


def find_violations(conversation: Conversation) -> list[Violation]:
    """List the first violation of each of the invariants 1 to 6. Later phases would only repeat them."""
    checker, found = Checker(conversation), {}
    for number, event in enumerate(conversation.events):
        for invariant, text in checker.check(event):
            found.setdefault(invariant, Violation(invariant, number, text))
        if found and isinstance(event, Rest):
            break
    return list(found.values())


class Firm:
    """One firm's submissions, as it sees it. Each method takes only entries that were accepted."""

    def __init__(self) -> None:
        self.sent = dict[str, Sent]()
        self.in_force = dict[str, Sent]()
        self.accepted = list[Sent]()  # the counterparty's messages
        self.consented = list[Sent]()  # the requests among them since the last rest
        self.released = set[tuple]()  # the lines that it has withdrawn since the last rest, without amounts
        self.most = Counter()  # the highest quantity that it has stated or accepted, by block and fund

    def state(self, sent: Sent) -> None:
        """Note a statement or cancellation."""
        self.sent[sent.reference] = sent
        if gone := self.in_force.pop(sent.withdraws, None):
            self.released |= {one[:4] for one in gone.lines}
        elif (request := self.sent.get(sent.withdraws)) and sent.kind == "withdrawal":
            self.retract([request.reference])
        if gone and sent.kind == "withdrawal":
            self.retract([gone.reference])
        if sent.lines:
            self.in_force[sent.reference] = sent
            self._raise_most(sent)

    def accept(self, theirs: Sent, *, is_request: bool) -> None:
        """Note the acceptance of the counterparty's message."""
        self.accepted.append(theirs)
        self.consented += [theirs] if is_request else []
        self._raise_most(theirs)

    def retract(self, references: Iterable[str]) -> None:
        """Take requests back, the latest first."""
        for reference in references:
            self.in_force.pop(reference, None)
            if (earlier := self.sent.get(self.sent[reference].withdraws)) and earlier.lines:
                self.in_force[earlier.reference] = earlier

    def count_blocks(self, line: Line) -> int:
        """Count its blocks that have a line's fund, quantity, price and date. A report states no fund."""
        kinds = {one.kind for one in self.sent.values()} - {"8"}
        kinds = kinds & {"AS"} or kinds  # cancelling an AS also cancels the AKs that repeat it
        statements = (one for one in self.in_force.values() if one.kind in kinds)
        return len({one.blocks[0] for one in statements if any(each[:4] == line[:4] for each in one.lines)})

    def _raise_most(self, sent: Sent) -> None:
        self.most |= Counter(
            {(block, one.fund): one.quantity for block, one in zip(sent.blocks, sent.lines, strict=True)}
        )


class Checker:
    """Follows a conversation. Each `_check` method yields what contradicts one invariant."""

    def __init__(self, conversation: Conversation) -> None:
        self.conversation, self.agreeing = conversation, conversation.replica.rules.agreeing
        self.firms = {role: Firm() for role in OTHER}
        self.steps, self.requests = list[Step](), dict[str, str]()  # requests: each one's trade
        self.pending = set[str]()
        self.statuses, self.records = dict[str, TradeStatus](), dict[str, list[Line]]()
        self.named = defaultdict[str, set[str]](set)  # the references in each trade's results
        self.ended = set[str]()  # the references that a cancelled trade's result has named
        self.rested = Counter[Line]()  # the agreed lines at the last rest
        self.dropped = set[Line]()  # those that have left their record since, while a firm still had them

    def check(self, event: Step | Rest | Retraction) -> Iterator[tuple[int, str]]:
        """Follow an event, and yield each violation with the number of its invariant."""
        if isinstance(event, Retraction):
            self.firms[event.role].retract(reversed(event.references))
        elif isinstance(event, Rest):
            yield from ((3, text) for text in self._check_convergence(event))
            yield from ((5, text) for text in self._check_unchanged_funds(event))
            yield from ((6, text) for text in self._check_statements(event))
            self._note_rest()
        elif event.is_rejected:
            yield from ((1, text) for text in self._check_rejection(event))
        else:
            before = self._count_agreed()
            self._note_step(event)
            if event.sent.answers not in self.requests:  # an explicit consent may reopen the trade
                self._note_dropped(before)
            yield from ((2, text) for text in self._check_consent(before))
            yield from ((4, text) for text in self._check_quantities())

    def _note_step(self, step: Step) -> None:
        sent, firm = step.sent, self.firms[step.sent.role]
        self.steps.append(step)
        if not sent.answers:
            firm.state(sent)
        elif sent.kind != "refusal":
            theirs = self.firms[OTHER[sent.role]].sent[sent.answers]
            firm.accept(theirs, is_request=sent.answers in self.pending)
        for result in step.results:
            self._note_result(result)
            if step.is_request and result.status is TradeStatus.CHANGE_REQUESTED:
                self.requests[sent.reference] = result.trade
                self.pending.add(sent.reference)
        self.pending = {
            one for one in self.pending if self.statuses[self.requests[one]] is TradeStatus.CHANGE_REQUESTED
        }

    def _note_result(self, result: Result) -> None:
        self.statuses[result.trade] = result.status
        self.named[result.trade] |= list_named(result)
        if result.status in ENDED:
            self.ended |= list_named(result)
        if result.agreed:
            self.records[result.trade] = read_lines(result.agreed)
        elif result.status not in AGREED:
            self.records.pop(result.trade, None)

    def _note_dropped(self, before: Counter[Line]) -> None:
        now = self._count_agreed()
        for line in before - now:
            if now[line] < max(firm.count_blocks(line) for firm in self.firms.values()):
                self.dropped.add(line)

    def _note_rest(self) -> None:
        self.rested, self.dropped = self._count_agreed(), set()
        for firm in self.firms.values():
            firm.consented, firm.released = [], set()

    def _count_agreed(self) -> Counter[Line]:
        return Counter(line for lines in self.records.values() for line in lines)

    def _check_rejection(self, step: Step) -> Iterator[str]:
        """1. The entry must also be rejected without the counterparty's pending requests."""
        theirs = self.pending & self.firms[OTHER[step.sent.role]].sent.keys()
        if step.sent.answers or not theirs:
            return
        replica = self.conversation.start_replica()
        for one in self.steps:
            if theirs.isdisjoint((one.sent.reference, one.sent.answers)):
                replica.apply(one.sent.submission)
        if not Step(step.sent, replica.apply(step.sent.submission)).is_rejected:
            yield f"rejected only because of a pending request: {step.outcomes[0].problems[0].text}"

    def _check_consent(self, before: Counter[Line]) -> Iterator[str]:
        """2. Both firms must have stated or accepted each new line, and given up each line that leaves."""
        now = self._count_agreed()
        for role, firm in self.firms.items():
            for line in now - before:
                if not self._is_backed(role, line):
                    yield f"the {role} has neither stated nor accepted {line}"
            has_moved = firm.released or firm.consented or self._has_accepted_news(firm)
            if (gone := before - now) and not has_moved:
                yield f"the {role} has not given up {next(iter(gone))}"

    def _has_accepted_news(self, firm: Firm) -> bool:
        """Return whether a firm has accepted figures that were not agreed at the last rest."""
        known = {(*one[:4], net) for one in self.rested for net in (one.net, None)}
        return any(line not in known for one in firm.accepted[-1:] for line in one.lines)

    def _is_backed(self, role: str, line: Line) -> bool:
        firm = self.firms[role]
        calculates = self.agreeing.confirm_by_calculation if role == "broker" else self.agreeing.auto_affirm
        own = [one for sent in firm.in_force.values() for one in sent.lines if calculates or sent.kind != "8"]
        accepted = [one for sent in firm.accepted for one in sent.lines]
        nets = {one.net for one in (*own, *accepted) if one[:4] == line[:4]}
        said = (one for sent in (*firm.in_force.values(), *firm.accepted) for one in sent.lines)
        if line._replace(net=None) in said:  # a new date without amounts leaves the amounts as they are
            nets |= {one.net for one in (*own, *accepted) if one[:3] == line[:3]}
        if line.net in nets or (calculates and None in nets):
            return True
        # A tolerance bridges two new statements, and is no consent to one firm's change.
        has_restated = not self.rested or line[:4] in firm.released
        return has_restated and any(one and abs(one - line.net) <= self._get_tolerance() for one in nets)

    def _get_tolerance(self):
        return TOLERANCE if self.conversation.plan.detour == "tolerated" else 0

    def _check_convergence(self, rest: Rest) -> Iterator[str]:
        """3. Once both firms have stated their equal books, the records must be those books."""
        desks = self.conversation.desks.values()
        if any(not states(("", *one.kinds)) or (one.way == "ack" and self.rested) for one in desks):
            return
        agreed, true = self._count_agreed(), Counter(rest.lines)
        if TradeStatus.CHANGE_REQUESTED in self.statuses.values():
            yield "a request is still open"
        elif outdated := agreed - true:
            yield f"an outdated line is agreed: {next(iter(outdated))}"
        elif (missing := true - agreed) and not (rest.reminded and self._has_consented_to_cancel()):
            yield f"not agreed: {next(iter(missing))}"

    def _has_consented_to_cancel(self) -> bool:
        return any(one.is_cancellation for firm in self.firms.values() for one in firm.accepted)

    def _check_quantities(self) -> Iterator[str]:
        """4. No fund may have more than each firm has stated or accepted, with each block counted once."""
        agreed = Counter()
        for line in self._count_agreed().elements():
            agreed[line.fund] += line.quantity
        for role, firm in self.firms.items():
            limits = defaultdict(int)
            for (_, fund), quantity in firm.most.items():
                limits[fund] += quantity
            for fund in (one for one in agreed if agreed[one] > limits[one]):
                yield f"{fund} has {agreed[fund]} agreed, and the {role} knows of {limits[fund]}"

    def _check_unchanged_funds(self, rest: Rest) -> Iterator[str]:
        """5. A line that is true before and after a correction must stay agreed while either firm has it."""
        if not self._has_consented_to_cancel():
            for line in self.dropped & set(Counter(rest.lines) & self.rested):
                if rest.lines.count(line) >= self.rested[line]:
                    yield f"an unchanged line has left the record: {line}"

    def _check_statements(self, rest: Rest) -> Iterator[str]:
        """6. A statement that its firm has not withdrawn must be agreed, open, pending or named as ended."""
        agreed = {one[:4] for one in self._count_agreed()}
        known = (
            self.pending
            | self.ended
            | {one for result in rest.reminded for one in list_named(result) | self.named[result.trade]}
        )
        for firm in self.firms.values():
            for reference, sent in firm.in_force.items():
                is_agreed = sent.kind == "8" or {one[:4] for one in sent.lines} <= agreed
                if not (is_agreed or reference in known or self._is_superseded(firm, sent)):
                    yield f"the {sent.role}'s {sent.kind} {reference} is lost without an answer"

    def _is_superseded(self, firm: Firm, sent: Sent) -> bool:
        """Return whether a firm has accepted a change of a statement's block, in place of correcting it."""
        later = [one.sent for one in self.steps]
        later = later[later.index(sent) :]
        return any(one.role == sent.role and one.answers in self.requests for one in later) and bool(
            firm.accepted
        )


def list_named(result: Result) -> set[str]:
    of_funds = (source for fund in result.funds for source in fund.sources)
    return {one.reference for one in (*result.block.sources, *of_funds, *result.cancellations)}


def read_lines(agreed: AgreedTrade) -> list[Line]:
    return [
        Line(
            part.figures.account.code,
            part.figures.quantity,
            (part.figures.price or agreed.block.price).value,
            part.terms.settlement_date,
            part.figures.net.amount,
        )
        for part in agreed.parts
    ]


def format_conversation(conversation: Conversation) -> str:
    """Format each entry with its outcomes, and each violation where it shows."""
    violations, trades = find_violations(conversation), defaultdict(lambda: f"T{len(trades) + 1}")
    lines = [f"conversation {conversation.plan.seed}: {conversation.plan}"]
    for number, event in enumerate(conversation.events):
        if isinstance(event, Step):
            lines += _format_step(event, trades)
        else:
            lines.append(
                "-- at rest" if isinstance(event, Rest) else f"-- the {event.role} has taken its mistake back"
            )
        lines += (f"!! invariant {one.invariant}: {one.text}" for one in violations if one.event == number)
    return "\n".join(lines).replace(conversation.talk.tag, "")


def _format_step(step: Step, trades: dict[str, str]) -> Iterator[str]:
    sent, last = step.sent, step.sent.submission.messages[-1]
    verb = f"{'cancels' if sent.is_cancellation else 'replaces'} {sent.withdraws}" * bool(sent.withdraws)
    figures = ", ".join(map(str, sent.lines))
    if sent.kind == "8" and sent.lines:
        figures = f"{last.block.quantity} at {last.block.price.value} {last.terms.settlement_date:%d}th"
    links = "+".join(one.value for one in last.links if one.kind in ("client_order", "investor_block"))
    words = (sent.reference, sent.kind, verb, sent.answers and f"answers {sent.answers}", figures, links)
    yield f"{sent.role:8}{' '.join(filter(None, words))}"
    if step.is_rejected:
        yield f"            REJECTED: {step.outcomes[0].problems[0].text}"
    for one in step.results:
        agreed = f": {', '.join(map(str, read_lines(one.agreed)))}" if one.agreed else ""
        yield f"            {trades[one.trade]} {one.status}{agreed}"
