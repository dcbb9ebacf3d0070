"""What is open, why, and what to do, in plain English: no status codes, no words of the program."""

import re
from datetime import timedelta
from decimal import Decimal

from canonical.amounts import plain
from canonical.diagnosis.cause import Cause
from canonical.diagnosis.cause import Kind as CauseKind
from canonical.diagnosis.english import FEES, FIELD_NAMES, field_of, inputs_to_check, ways
from canonical.diagnosis.written import grouped, has_uncompared_inputs
from canonical.message import Role
from canonical.problems import Problem
from canonical.result import TradeStatus
from node.overview.facts import OTHER, OpenTrade
from node.overview.grouping import MONEY, Group, correction_of, values_of, worth
from node.overview.mistakes import NO_FIELDS
from node.overview.reasons import Kind, is_wrong
from node.overview.today import Acts

_NAMES = {**{kind.value: name for kind, name in FEES.items()}, **FIELD_NAMES}
ENDED = {
    TradeStatus.MATCH_AGREED: "Both sides agree. Nobody has to act.",
    TradeStatus.CANCELLED: "It was cancelled. Nobody has to act.",
    TradeStatus.CANCEL_AGREED: "Both sides have cancelled it. Nobody has to act.",
    TradeStatus.UNKNOWN: "Nobody here can tell how it stands: it rests on a day whose keys were destroyed.",
}
"""Of trades that are not open."""
NOT_ACCEPTED = "Your message {called} was not accepted."
SEND_AGAIN = "Correct it, and send it again."
SEND_LATER = "Nothing is wrong with it. Send it again later."
_VERBS = {"has": "have", "applies": "apply", "taxes": "tax"}
_VERB = re.compile(
    r"(^|and )(has|applies|taxes|truncates|rounds|books|gives|leaves|observes|counts|takes|charges|starts|"
    r"uses|adds|includes|computes|spreads|keeps|settles)\b"
)
_HOUR = 60
_SOON = 2 * _HOUR  # minutes, which are counted one by one


def name_of(field: str) -> str:
    """What a field is called, or a fee by its kind."""
    return _NAMES.get(field.removeprefix("total_"), field.replace("_", " "))


def headline(
    trades: int, open_trades: int, needs_you: int, left: timedelta | None, *, is_past: bool = False
) -> str:
    """The day in a sentence or two."""
    if not trades:
        return "There were no trades on this day." if is_past else "There are no trades yet."
    if not open_trades:
        return f"All {trades:,} trades are agreed." if trades > 1 else "The only trade is agreed."
    verb = "is" if open_trades == 1 else "are"
    first = f"{open_trades:,} of {trades:,} trades {verb} open." if trades > 1 else "The only trade is open."
    who = f"{needs_you:,} {'needs' if needs_you == 1 else 'need'} you" if needs_you else "None needs you"
    return f"{first} {who}{_left(left)}."


def held_up(messages: int) -> str:
    """Of messages that wait for the ledger, as a sentence after the headline."""
    if messages == 1:
        return " One of your messages has not reached the other side yet."
    return f" {messages:,} of your messages have not reached the other side yet." if messages else ""


def _left(left: timedelta | None) -> str:
    if left is None:
        return ""
    minutes = int(left.total_seconds()) // 60
    if minutes < 1:
        return ", less than a minute is left"
    if minutes < _SOON:
        return f", {minutes} minute{' is' if minutes == 1 else 's are'} left"
    return f", {minutes // _HOUR} hours are left"


_TITLES: dict[Kind, tuple[str, str]] = {
    Kind.REFUSED: (NOT_ACCEPTED, ""),
    Kind.ONE_SIDED: (
        "{name} reports {trades} for which you have sent nothing.",
        "{name} has sent nothing for {trades} of yours.",
    ),
    Kind.NEARLY: ("", "One thing keeps your trade and {whose} apart: the {field}."),
    Kind.TWICE: ("You have probably sent {trades} with {name} twice, each time as new.", ""),
    Kind.AGREED: ("You have agreed on the same order with {name} already.", ""),
    Kind.AMBIGUOUS: ("", "{trades} of yours could belong to several of {whose}."),
    Kind.OVER: (
        "Your funds add up to more than the whole trade with {name}.",
        "{whose} funds add up to more than the whole trade.",
    ),
    Kind.SPLIT: (
        "You have not split all of {trades} with {name} between funds.",
        "{name} has not split all of {trades} between funds.",
    ),
    Kind.FIGURES: (
        "You have not confirmed all funds of {trades} with {name}.",
        "{name} has not confirmed all funds of {trades}.",
    ),
    Kind.WORD: (
        "You have neither sent figures for {trades} with {name} nor affirmed.",
        "{name} has neither sent figures for {trades} nor affirmed.",
    ),
    Kind.OWN: (
        "You have not sent your figures for {trades} with {name}.",
        "{name} has not sent its figures for {trades}.",
    ),
    Kind.UNAFFIRMED: (
        "Your {field} for {name}: the agreed rules come to another figure.",
        "{whose} {field}: the agreed rules come to another figure.",
    ),
    Kind.REJECTED: (
        "You do not accept {whose} figures: {says}.",
        "{name} does not accept your figures: {says}.",
    ),
    Kind.TRUST_BANK: ("", "You and {name} agree on {trades}. The trust bank has not affirmed yet."),
    Kind.CANCEL_ASKED: (
        "You have asked {name} to cancel {trades}.",
        "{name} asks you to cancel {trades}.",
    ),
    Kind.AMEND_ASKED: (
        "You have asked {name} to accept a change of {trades}.",
        "{name} asks you to accept a change of {trades}.",
    ),
    Kind.HELD: ("", "The result is on its way: {whose} service provider has yet to confirm it."),
    Kind.DISPUTED: ("", "Your service provider and {whose} come to different results, and look into it."),
}
"""What keeps trades open, by whether it is the reader that it speaks of."""


def deal(trade: OpenTrade) -> str:
    """What is traded: "Buy 30,000 of 7203 Toyota Motor at 2,845.5"."""
    quantity = f"{grouped(trade.quantity)} of " if trade.quantity else ""
    price = f" at {grouped(trade.price)}" if trade.price else ""
    return _upper(f"{trade.side} {quantity}{trade.security}{price}")


def title(group: Group) -> str:
    """What keeps the trades open."""
    reason = group.reason
    if reason.kind is Kind.DIFFERS:
        return _differs(group)
    if reason.kind is Kind.REJECTED and reason.by is None:
        return f"The trust bank does not affirm what you and {group.name} state: {_quoted(reason.says)}."
    return _TITLES[reason.kind][not group.is_own].format(
        name=group.name,
        whose=_whose(group.name),
        trades=_trades(len(group.trades)),
        field=name_of(group.field) if group.field else "figures",
        says=_quoted(reason.says),
        called=group.refusal.called if reason.kind is Kind.REFUSED else "",
    )


_WAITED_FOR = {
    Kind.TRUST_BANK: "the trust bank",
    Kind.HELD: "{whose} service provider",
    Kind.DISPUTED: "both service providers",
}


def whose_turn(group: Group) -> str:
    """Who must act, by name."""
    if group.acts is not Acts.THEY:
        return "you" if group.acts is Acts.YOU else f"you and {group.name}"
    return _WAITED_FOR.get(group.reason.kind, "{name}").format(name=group.name, whose=_whose(group.name))


def _whose(name: str) -> str:
    return f"{name}'" if name.endswith("s") else f"{name}'s"


def _quoted(says: str) -> str:
    return f"“{says}”" if says else "no reason given"


def _differs(group: Group) -> str:
    cause = group.reason.cause
    field = _upper(field_of(cause) if cause is not None else name_of(group.field))
    told = _both_ways(cause, group) if cause is not None else _both_figures(group)
    return f"{field}{'' if group.name in told else f' with {group.name}'}: {told}."


def _both_ways(cause: Cause, group: Group) -> str:
    """How the two come to their figures; the one that departs from what is agreed comes first."""
    if cause.kind is CauseKind.EXCHANGED:
        return "two funds have each other's"
    if has_uncompared_inputs(cause):
        return f"{_both_figures(group)}, {inputs_to_check(cause)}"
    if cause.kind is CauseKind.FOLLOWS:
        return f"{_both_figures(group)}, because of the {' and the '.join(map(name_of, cause.follows))}"
    if cause.field == "account":
        names = "you name" if _is_readers(cause, group) else f"{group.name} names"
        return f"{names} {_funds(group)}, the other side does not"
    told = {
        role: view
        for role, view in ((Role.BROKER, cause.broker), (Role.INVESTOR, cause.investor))
        if view.conventions
    }
    wrong = [role for role, view in told.items() if is_wrong(cause, view)]
    if len(told) == 1 and not wrong:
        return _not_as_agreed(cause, group, *told)
    if cause.kind is CauseKind.NOT_COMPUTED:
        return f"{_both_figures(group)}. The agreed rules do not say how to compute it"
    if cause.kind is not CauseKind.EXPLAINED:
        return _both_figures(group)
    if cause.parts_at is None:
        return "two digits have changed places"
    ordered = sorted(told, key=lambda role: (role not in wrong, role is group.reader.role))
    words = [_does(group, role, ways(cause, told[role])) for role in ordered]
    is_clear = len(wrong) == 1 and "as agreed" not in words[1]
    return f"{', '.join(words)}{', as agreed' if is_clear else ''}"


def _not_as_agreed(cause: Cause, group: Group, agreed: Role) -> str:
    """Where the figure of one side is what the agreed rules come to, and nothing explains the other's."""
    is_yours = agreed is not group.reader.role
    if cause.fee is not None and "0" in (cause.broker.figure, cause.investor.figure):
        leaves_out = (cause.investor if agreed is Role.BROKER else cause.broker).figure == "0"
        does = "leaves out one that is agreed" if leaves_out else "includes one that is not agreed"
        return _does(group, OTHER[agreed], does)
    whose = "yours" if is_yours else _whose(group.name)
    return f"{whose} is not what the agreed rules come to"


def _is_readers(cause: Cause, group: Group) -> bool:
    """Whether it is the reader that names a fund."""
    return bool(cause.broker.figure) is (group.reader.role is Role.BROKER)


def _both_figures(group: Group) -> str:
    """Both figures where there is one pair, else that they differ."""
    values = {values_of(parted, group.reader.role) for _, parted in group.parted}
    if len(values) != 1:
        return f"yours and {_whose(group.name)} differ"
    ((yours, theirs),) = values
    return f"you have {yours or 'none'}, {group.name} has {theirs or 'none'}"


def _does(group: Group, role: Role, way: str) -> str:
    """What one side does: "Example Securities truncates", "you truncate"."""
    if role is not group.reader.role:
        return f"{group.name} {way}"
    return f"you {_VERB.sub(lambda found: found[1] + _VERBS.get(found[2], found[2][:-1]), way)}"


def text(group: Group) -> str:
    """What it comes to."""
    reason = group.reason
    if reason.kind is Kind.REFUSED:
        return " ".join(map(fault, group.refusal.problems[:1]))
    if reason.kind is Kind.ONE_SIDED or not group.parted:
        return _about(group)
    if reason.kind is Kind.REJECTED:
        return f"{_about(group)}"
    if len(group.parted) == 1:
        return f"{_one(group)}{_net(group)}"
    return f"{_several(group)}{_net(group)}"


def fault(problem: Problem, *, with_line: bool = True) -> str:
    """What is wrong with a message, in a sentence. with_line: and where in its file."""
    text = problem.text.removesuffix(".")
    is_named = problem.field in NO_FIELDS or text.startswith(f"{problem.field} ")
    line = f"line {problem.line}" if with_line and problem.line is not None else ""
    place = _upper(line) if is_named else ", ".join(filter(None, (problem.field, line)))
    return f"{place}: {text}." if place else f"{_upper(text)}."


def _about(group: Group) -> str:
    """Which trades: the first of them by name, and what all come to."""
    more, comes_to = len(group.trades) - 1, worth(group.trades)
    told = deal(group.trades[0]) + (f", and {more:,} more" if more else "")
    sum_of_all = f", worth {money(comes_to, group.currency)}{' in all' if more else ''}" if comes_to else ""
    return f"{told}{sum_of_all}."


def _one(group: Group) -> str:
    """Where the only difference is, with both figures, if they have not been told."""
    trade, parted = group.parted[0]
    yours, theirs = values_of(parted, group.reader.role)
    where = f"{trade.security}, fund {parted.account}" if parted.account else trade.security
    figures = f"you have {yours or 'none'}, they have {theirs or 'none'}"
    apart = f"{_amount(group.apart[0], group)} apart" if group.apart else ""
    said = [apart] if f"you have {yours or 'none'}, " in title(group) else [figures, apart]
    told = ", ".join(filter(None, said))
    return f"{where}: {told}." if told else f"{where}."


def _several(group: Group) -> str:
    """By how much several figures differ."""
    many = len(group.parted)
    are_funds = all(parted.account for _, parted in group.parted)
    where = f"{many:,} funds" if are_funds else _trades(len(group.trades))
    if group.are_pairs:
        where = f"{many:,} pairs"
    if not group.apart:
        return f"In {where}."
    least, most, total = min(group.apart), max(group.apart), sum(group.apart, Decimal(0))
    if least == most:
        return f"{_amount(most, group)} in each of {where}, {_amount(total, group)} in all."
    return f"{grouped(plain(least))} to {_amount(most, group)} in {where}, {_amount(total, group)} in all."


def _net(group: Group) -> str:
    """What it makes of net amounts, where that is another sum."""
    if group.net is None or not group.net or (group.field in MONEY and sum(group.apart) == group.net):
        return ""
    return f" The net amounts are {money(group.net, group.currency)} apart."


def _amount(value: Decimal, group: Group) -> str:
    return money(value, group.currency) if group.field in MONEY else f"{grouped(plain(value))}"


def money(value: Decimal, currency: str | None) -> str:
    """An amount: "9 yen", "12.34 USD"."""
    return f"{grouped(plain(value))} {'yen' if currency == 'JPY' else currency or ''}".rstrip()


_STEPS = {
    Kind.REFUSED: SEND_AGAIN,
    Kind.ONE_SIDED: "Send your side, or tell {name} what is not yours.",
    Kind.NEARLY: "Compare the two. If they are one trade, correct the side that is wrong.",
    Kind.TWICE: "If it is one trade, cancel the wrong one. If that is {called}, the newer takes its place.",
    Kind.AGREED: "If this corrects {called}, cancel this one, and correct {called} instead.",
    Kind.AMBIGUOUS: "Send a correction that names the order's number, or the other side's reference.",
    Kind.REJECTED: "Check your figures. Correct them, or speak to {name}.",
    Kind.OVER: "Send a correction in which the funds add up to the whole.",
    Kind.SPLIT: "Send the funds that are missing.",
    Kind.FIGURES: "Send the figures of the funds that are missing.",
    Kind.WORD: "Send your figures, or affirm theirs.",
    Kind.OWN: "Send your figures. You receive theirs at once.",
    Kind.UNAFFIRMED: "Either the broker corrects it, or the asset manager affirms it as it is.",
    Kind.CANCEL_ASKED: "Consent, or refuse.",
    Kind.AMEND_ASKED: "Consent, or refuse.",
}


def step(group: Group) -> str:
    """What the reader does next; empty where it can only wait."""
    if group.acts is Acts.THEY:
        return ""
    told = _STEPS.get(group.reason.kind)
    return told.format(name=group.name, called=group.corrects) if told is not None else _correct(group)


def _correct(group: Group) -> str:
    """The correction that closes it, with the figures that it must have."""
    name, one = group.name, _correction(group)
    if group.acts is Acts.YOU:
        return f"Send {one}." if one else f"Send corrections with {_whose(name)} figures: they are as agreed."
    if one:
        return f"Check yours. If theirs is right, send {one}. Else ask {name} to correct it."
    return f"Check yours. Send corrections where {name} is right, else ask them to correct."


def _correction(group: Group) -> str:
    """The one message that is to be sent; empty where there are several, or it is not clear."""
    found = correction_of(group)
    if found is None:
        return ""
    what = f"{group.reader.corrects} for" if group.reader.corrects else "a correction of"
    names = [name_of(each.fee or each.field) for each in found.figures]
    told = _listed([f"{name} {each.value}" for name, each in zip(names, found.figures, strict=True)])
    fund = f" for fund {found.account}" if found.account else ""
    return (
        f"{what} {found.reference} with {told}{fund}{', and what follows from it' if found.has_more else ''}"
    )


def _listed(names: list[str]) -> str:
    return " and ".join(filter(None, (", ".join(names[:-1]), names[-1])))


def _trades(count: int) -> str:
    return "1 trade" if count == 1 else f"{count:,} trades"


def _funds(group: Group) -> str:
    funds = list(dict.fromkeys(parted.account for _, parted in group.parted))
    return f"fund {funds[0]}" if len(funds) == 1 else f"{len(funds):,} funds"


def _upper(words: str) -> str:
    return words[:1].upper() + words[1:]
