"""Plays random conversations on matching/5 and matching/6, and names the correction behind each difference.

Half are drawn message by message. The others are the golden scenarios with steps moved, dropped and repeated.
"""

from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from functools import cache
from random import Random
from typing import Any

from scenarios import FOLDER, calendars_of, rules_of, steps
from scenes.trading.random_conversations import TARIFF, Conversation, Part
from scenes.trading.trades import BROKER, INVESTOR, Replica, message, submission

from canonical.agreed.builder import build_agreed
from canonical.agreed.record import AgreedTrade
from canonical.agreed.revisions import is_locked
from canonical.calendar import Calendar
from canonical.contracts.matching.engine.calculation import reword
from canonical.contracts.matching.engine.side import History
from canonical.contracts.matching.engine.statement import Reason, list_funds
from canonical.contracts.matching.engine.storage import StoredSide
from canonical.contracts.state import Entry
from canonical.message import Affirmation, Cancellation, Confirmation, ExecutionNotice, Kind, Message
from canonical.result import AnyOutcome, Difference, Rejection, Result, TradeStatus
from canonical.rules import Rules
from canonical.rules.reading import ESSENTIAL
from canonical.rules.tolerance import Holder
from canonical.submission import Submission

NEAR = {"code": "MNMX", "below": 2, "above": 2}
AMOUNTS = ("commission", "consumption_tax", "net")
RULES = [
    Rules.model_validate({"commission": TARIFF, **more})
    for more in (
        {},
        *({"compare": {"fund": dict.fromkeys(AMOUNTS, NEAR | {"holds": one})}} for one in Holder),
        {"agreeing": {"auto_affirm": True, "confirm_by_calculation": True}},
        {"agreeing": {"own_figures_first": True, "resolve": "propose"}},
    )
]


class Talk(Conversation):
    """A conversation that only draws steps, and has no opinion on the figures."""

    def _agree(self) -> tuple[Part, ...]:
        return tuple((self.last_stated("broker") or self.last_stated("manager")).values())


@dataclass
class Pair:
    """Both versions with the same input. old, new: their outcomes of the last entry.

    request, was_agreed: the pending change, and whether a trade was agreed, before that entry.
    superseded: the references that have stood for a consent. has_lapsed: affirmed figures have ended.
    """

    five: Replica
    six: Replica
    sent: list[Submission] = field(default_factory=list)
    old: tuple[AnyOutcome, ...] = ()
    new: tuple[AnyOutcome, ...] = ()
    request: Any = None
    was_agreed: bool = False
    superseded: set[str] = field(default_factory=set)
    has_lapsed: bool = False

    def apply(self, entry: Submission) -> bool:
        """Apply an entry. Return whether outcomes and agreed figures are equal."""
        before = dict(self.five.state)
        self.request = next((one for key, one in before.items() if key.startswith("change/")), None)
        self.was_agreed = any(getattr(one, "agreed", False) for one in before.values())
        self.sent.append(entry)
        consents = filter(
            None, (one.superseded for one in self.six.state.values() if isinstance(one, History))
        )
        for consent in consents:
            sources = (*consent.messages, *(one.source for one in consent.parts))
            self.superseded.update(one.reference for one in sources)
        affirmed = count_affirmed(self.six)
        self.old, self.new = self.five.apply(entry), self.six.apply(entry)
        if count_affirmed(self.six) < affirmed:
            self.has_lapsed |= any(isinstance(one, Confirmation) for one in list_withdrawn(self))
        if list(map(normalize, self.old)) != list(map(normalize, self.new)):
            return False
        for one in self.new:
            if (
                isinstance(one, Result)
                and is_locked(self.five.view, one.trade)
                and not is_locked(before.get, one.trade)
            ):
                given = Entry(
                    one.position, entry, self.five.time, self.five.calendars, securities=self.five.securities
                )
                built = build_agreed(
                    self.five.view, replace(one, contract="matching/5"), given, self.five.rules
                )
                if not one.requests and list_figures(built) != list_figures(one.agreed):
                    return False
        return True

    @property
    def last(self) -> Message:
        """The last message."""
        return self.sent[-1].messages[-1]

    @property
    def messages(self) -> list[Message]:
        """All messages."""
        return [one for entry in self.sent for one in entry.messages]

    @property
    def statuses(self) -> tuple[str, str]:
        """Each version's last status, or else "receipt" or "rejection"."""
        return get_status(self.old), get_status(self.new)

    def is_rejected(self, text: str) -> bool:
        """Return whether version 6 rejects the entry with a text."""
        return any(
            text in problem.text for one in self.new if isinstance(one, Rejection) for problem in one.problems
        )


def normalize(outcome: AnyOutcome) -> AnyOutcome:
    """Leave out the record, the order of a change's addressees, and the bond mark of a cancelled trade."""
    if isinstance(outcome, Rejection | Result):
        outcome = replace(
            outcome, problems=tuple(replace(one, text=unify_wording(one.text)) for one in outcome.problems)
        )
    if not isinstance(outcome, Result):
        return outcome
    changes: dict[str, object] = {"agreed": None}
    if outcome.change is not None:
        changes["block"] = outcome.block.model_copy(update={"sources": set(outcome.block.sources)})
    if outcome.status is TradeStatus.CANCEL_AGREED:
        changes["terms"] = outcome.terms.model_copy(update={"bond": None})
    return outcome.model_copy(update=changes)


REWORDED = {
    "take that back first": "send this again once it is answered",
    "say it by itself": "send it separately",
    "take or refuse that first": "accept or reject that first",
    "is said alone": "the only message of its entry",
    "take the calculated figures over": "adopt the calculation",
    "side of this trade": "manager of the trade",
    "done once: nothing to do": "processed: no action is needed",
    "say it again, give it a new reference": "send it again, give it a new reference",
    "each message its own": "only a different trade as new",
    "them, then ask again": "then request the calculation",
    "or confirms with its own figures": "too, or send its own figures",
    "interest: the broker confirms with its own figures": "interest: the broker must send its own figures",
    "rate: the broker confirms with its own figures": "rate: the broker must send its own figures",
    "then take that over": "then adopt it again",
    "change under this reference": "request with this reference",
    "say: correct their quantities": "large: correct their quantities",
    "one: split or shorten it": "long: split or shorten it",
    "stated its own: send commission, tax and net amount first": (
        "states its own: send commission, tax and net amount first"
    ),
    "by its own reference": "reference of its block",
    "with the other side": "the counterparty must consent",
    "block: replace or cancel that one": "account: replace or cancel that one",
    "under a new reference": "with a new reference",
    "message of yours with this reference and this fund is in force": (
        "have no message in force with this reference and fund: check both"
    ),
    "all of the message": "replace the whole message",
    "side with this reference is in force": "in force with this reference: check it",
    "yours with this reference is in force": "no message in force with this reference",
    "know no such deadline": "have no such deadline",
    "deadline has not passed": "on the ledger's clock",
    "trust bank: nothing to do": "trade: no action is needed",
    "with this reference, or no such fund in it, is in force": (
        "has no message in force with this reference and fund: check both"
    ),
    "as it has it": "code from that message",
    "take back, not both": "one of the two",
    "not from the broker": "the asset manager can send a message of this kind",
    "not from the investor": "the broker can send a message of this kind",
}
"""The endings of the rejections that version 6 words differently."""


def unify_wording(text: str) -> str:
    return next((new for old, new in REWORDED.items() if text.endswith((old, new))), reword(text))


def get_status(outcomes: Sequence[AnyOutcome]) -> str:
    return str(getattr(outcomes[-1], "status", outcomes[-1].kind)) if outcomes else ""


def list_figures(record: AgreedTrade | None) -> list[object]:
    return [(one.figures, one.terms.settlement_date) for one in record.parts] if record else []


def list_differences(outcomes: Sequence[AnyOutcome]) -> list[Difference]:
    states = (state for one in outcomes if isinstance(one, Result) for state in (one.block, *one.funds))
    return [one for state in states for one in state.differences]


def start(rules: Rules, calendars: tuple[Calendar, ...] = ()) -> Pair:
    return Pair(*(Replica(contract=f"matching/{one}", rules=rules, calendars=calendars) for one in (5, 6)))


def play(seed: int) -> tuple[Pair, bool]:
    """Play a conversation up to its first difference. Return whether it had none."""
    chance = Random(seed)
    return play_scenario(chance) if seed % 2 else play_drawn(chance)


def play_drawn(chance: Random) -> tuple[Pair, bool]:
    pair, talk, status = start(chance.choice(RULES)), Talk(chance.randrange(4), chance), "NMAT"
    while len(pair.sent) < 10 and not talk.is_over:
        step = talk.draw()
        if not pair.apply(
            submission(BROKER if step.party == "broker" else INVESTOR, *map(message, talk.write(step)))
        ):
            return pair, False
        status = getattr(pair.old[-1], "status", status)
        talk.follow(step, None if isinstance(pair.old[0], Rejection) else status)
    return pair, True


@cache
def load_scenarios():
    paths = (one for one in sorted(FOLDER.glob("*.toml")) if '"matching/6"' not in one.read_text())
    return [(rules_of(path), calendars_of(path), steps(path)) for path in paths]


def play_scenario(chance: Random) -> tuple[Pair, bool]:
    rules, calendars, script = chance.choice(load_scenarios())
    pair = start(rules, calendars)
    places = [n for n in range(len(script)) for _ in range(chance.choices((0, 1, 2), (1, 8, 1))[0])]
    for step in (script[n] for n in sorted(places, key=lambda n: n + chance.uniform(0, 3))):
        for replica in (pair.five, pair.six):
            replica.time = max(replica.time, step.time)
            replica.securities = step.securities or replica.securities
        if not pair.apply(step.submission):
            return pair, False
    return pair, True


def list_changed_fields(pair: Pair) -> set[str]:
    old, new = (Counter(list_differences(one)) for one in (pair.old, pair.new))
    return {one.field for one in (old - new) + (new - old)}


def has_several_prices(pair: Pair) -> bool:
    parts = {(fund.account, fund.price) for one in pair.messages for fund in list_funds(one) if fund.price}
    return len(parts) > len({account for account, _ in parts})


def has_sent(pair: Pair, kind: Kind) -> bool:
    return any(one.kind is kind for one in pair.messages)


def cancels_after_adoption(pair: Pair) -> bool:
    is_whole = any(
        isinstance(one, Result) and (one.cancelled_by or (one.change and one.change.cancels))
        for one in pair.new
    )
    return is_whole and isinstance(pair.last, Cancellation) and has_sent(pair, Kind.CALCULATION_REQUEST)


def amends_one_message(pair: Pair) -> bool:
    if has_adjustment(pair, Reason.AMENDED) and "settlement_date" in list_changed_fields(pair):
        return True
    if pair.request is None or pair.statuses[1] != "MAGR" or len(pair.request.messages) > 1:
        return False
    [amended] = pair.request.messages
    return isinstance(amended, ExecutionNotice) or (isinstance(amended, Confirmation) and not amended.block)


def lowers_quantity(pair: Pair) -> bool:
    if pair.request is None or pair.request.by != "investor" or pair.statuses[0] == "MAGR":
        return False
    new = list_funds(pair.request.messages[-1])
    old = (sum(fund.quantity for fund in list_funds(one)) for one in pair.messages)
    return pair.statuses[1] == "MAGR" and 0 < sum(one.quantity for one in new) < max(old, default=0)


def has_adjustment(pair: Pair, reason: Reason) -> bool:
    kept = (each for one in pair.six.state.values() if isinstance(one, History) for each in one.statements)
    return any(adjustment.reason is reason for one in kept for adjustment in one.adjustments)


def affirms_one_fund(pair: Pair) -> bool:
    singles = {one.reference for one in pair.messages if isinstance(one, Confirmation) and not one.block}
    is_affirmed = any(isinstance(one, Affirmation) and one.answers in singles for one in pair.messages)
    return is_affirmed and not list_changed_fields(pair).isdisjoint(("settlement_date", "quantity", "price"))


def affirms_several_prices(pair: Pair) -> bool:
    return (
        has_several_prices(pair)
        and has_adjustment(pair, Reason.AFFIRMED)
        and list_changed_fields(pair) <= set(AMOUNTS)
    )


def differs_only_in_foreign_tax(pair: Pair) -> bool:
    def strip(one: AnyOutcome) -> AnyOutcome:
        found = getattr(one, "calculation", None)
        is_foreign = found is not None and found.totals.net.currency != "JPY"
        return normalize(one).model_copy(update={"calculation": found.funds} if is_foreign else {})

    return pair.old[-1] != normalize(pair.new[-1]) and list(map(strip, pair.old)) == list(
        map(strip, pair.new)
    )


def only_adds_calculation(pair: Pair) -> bool:
    without = normalize(pair.new[-1]).model_copy(update={"calculation": None})
    return pair.statuses[1] == "MAGR" and without == pair.old[-1] != normalize(pair.new[-1])


def only_lists_all_parts(pair: Pair) -> bool:
    new = normalize(pair.new[-1])
    if not isinstance(new, Result) or not new.cancellations or new == pair.old[-1]:
        return False
    return replace(new, funds=tuple({one.account: one for one in new.funds}.values())) == pair.old[-1]


def compares_waived_field(pair: Pair) -> bool:
    waived = {name for name, one in pair.six.rules.compare.fund.tolerances.items() if not one.compares}
    return pair.statuses[1] == "MISM" and set() < list_changed_fields(pair) <= waived & {"net", *ESSENTIAL}


def list_withdrawn(pair: Pair) -> list[Message]:
    """List the messages that the last entry, or the request that it answers, replaces or cancels."""
    last = (*pair.sent[-1].messages, *(pair.request.messages if pair.request else ()))
    names = {one.cancels if isinstance(one, Cancellation) else one.replaces for one in last}
    return [one for one in pair.messages if one.reference in names]


def withdraws_superseded(pair: Pair) -> bool:
    names = {one.reference for one in list_withdrawn(pair)}
    return pair.statuses[0] == "rejection" and not names.isdisjoint(pair.superseded)


def restores_own_figures(pair: Pair) -> bool:
    """Return whether version 6 has dropped an affirmation's figures along with a confirmation."""
    old, new = ((get_status(one), getattr(one[-1], "allocated", None)) for one in (pair.old, pair.new))
    only_record = list(map(normalize, pair.old)) == list(map(normalize, pair.new))  # as in its gross amount
    return pair.has_lapsed and bool(list_changed_fields(pair) or old != new or only_record)


def count_affirmed(replica: Replica) -> int:
    kept = (each for one in replica.state.values() if isinstance(one, History) for each in one.statements)
    return sum(
        1 + len(each.figures) for one in kept for each in one.adjustments if each.reason is Reason.AFFIRMED
    )


def keeps_tolerated_amount(pair: Pair) -> bool:
    is_equal = list(map(normalize, pair.old)) == list(map(normalize, pair.new))
    return is_equal and pair.request is not None and pair.six.rules.compare.fund.net.allows_deviation


def withdraws_repetition(pair: Pair) -> bool:
    is_single = any(isinstance(one, Confirmation) and not one.block for one in list_withdrawn(pair))
    return pair.was_agreed and is_single and has_adjustment(pair, Reason.REPEATED)


def withdraws_repeated_report(pair: Pair) -> bool:
    is_report = any(isinstance(one, Confirmation) and one.block for one in list_withdrawn(pair))
    has_single = any(isinstance(one, Confirmation) and not one.block for one in pair.messages)
    return pair.was_agreed and is_report and has_single and pair.statuses[1] in ("CREQ", "MAGR")


def cancels_execution(pair: Pair) -> bool:
    notices = (one for one in list_withdrawn(pair) if isinstance(one, ExecutionNotice))
    return isinstance(pair.last, Cancellation) and any(
        link.kind == "execution" for one in notices for link in one.links
    )


def joins_equal_notice(pair: Pair) -> bool:
    def count_sides(replica: Replica) -> int:
        return sum(isinstance(one, StoredSide) for one in replica.state.values())

    has_notice = any(isinstance(one, ExecutionNotice) for one in pair.sent[-1].messages)
    return has_notice and pair.statuses[1] != "rejection" and count_sides(pair.six) < count_sides(pair.five)


CORRECTIONS: dict[str, Callable[[Pair], object]] = {
    "inconsistent trade": lambda p: (
        p.statuses == ("MAGR", "MISM") and any(one.expected for one in list_differences(p.new))
    ),
    "repetition": lambda p: p.is_rejected("on another date") or withdraws_repetition(p),
    "crossing amendments": lambda p: (
        (p.statuses[0] == "MISM" and p.is_rejected("answer that first")) or p.is_rejected("other funds")
    ),
    "confirmed twice": lambda p: (
        (p.is_rejected("is agreed already") or p.is_rejected("asks to cancel a similar trade"))
        and p.statuses[0] != "rejection"
    ),
    "amendment by message": amends_one_message,
    "several requests": lambda p: p.request is not None and p.statuses == ("rejection", "CREQ"),
    "cancelled fund": lambda p: (
        p.request is not None
        and p.request.messages[0].kind is Kind.CANCELLATION
        and p.statuses[0] in ("PEND", "MISM")
        and p.statuses[1] == "MAGR"
    ),
    "lower quantity": lowers_quantity,
    "cancellation after adoption": cancels_after_adoption,
    "routine affirmation": lambda p: (
        p.was_agreed
        and p.last.kind is Kind.AFFIRMATION
        and p.statuses[0] in ("MAGR", "CREQ")
        and p.statuses[1] in (p.statuses[0], "receipt")
        and not any(getattr(one, "agreed", None) for one in p.new)
    ),
    "affirmation of one fund": affirms_one_fund,
    "affirmation at several prices": affirms_several_prices,
    "withheld amounts": lambda p: p.is_rejected("figures are withheld") and p.statuses[0] != "rejection",
    "essential fields": compares_waived_field,
    "adopted calculation": only_adds_calculation,
    "result of a cancellation": only_lists_all_parts,
    "currencies": differs_only_in_foreign_tax,
    "calculated figure": lambda p: (
        p.six.rules.compare.fund.rests_on_calculation
        and any(
            one.holds not in ("", one.investor)
            for one in set(list_differences(p.old)) - set(list_differences(p.new))
        )
    ),
    "repeated report": withdraws_repeated_report,
    "cancelled execution": cancels_execution,
    "equal notices": joins_equal_notice,
    "unchanged fund": keeps_tolerated_amount,
    "change after consent": withdraws_superseded,
    "overtaken affirmation": restores_own_figures,
    "overtaken dispute": lambda p: (
        "response" in {one.field for one in set(list_differences(p.old)) - set(list_differences(p.new))}
    ),
    "amendment with a trust bank": lambda p: (
        p.statuses[1] in ("CREQ", "rejection")
        and any(getattr(one, "is_binding", None) for one in p.six.state.values())
    ),
    "calculated trade": lambda p: (
        p.six.rules.agreeing.confirm_by_calculation
        and (
            has_adjustment(p, Reason.CONSENTED)
            or (
                p.last.kind is Kind.CHANGE_RESPONSE
                and p.statuses == ("PEND", "MISM")
                and list_changed_fields(p) == {"account"}
            )
            or (p.last.kind is Kind.CONFIRMATION and p.statuses == ("rejection", "MAGR"))
        )
    ),
}
"""How each correction of CHANGELOG.md shows."""


def name_correction(pair: Pair) -> str | None:
    return next((name for name, shows in CORRECTIONS.items() if shows(pair)), None)
