"""Formats the free text of answers, for the text fields that every format has."""

from collections.abc import Iterable, Iterator
from datetime import time

from canonical.amounts import Money, plain
from canonical.calculation.calculation import Calculation
from canonical.calculation.working import Step, Working, steps_of_funds
from canonical.difference_words import difference_text
from canonical.identifiers import UNOWNED_ORDERS, FundAccount
from canonical.message import Role
from canonical.problems import Problem
from canonical.result import Allegement, Awaited, Difference, Result, Status, TradeStatus
from canonical.trade import FundFigures
from canonical.trade_ids import plain_id

TEXT_CHARACTERS_MAX = 200_000  # a hundred funds in which every figure differs are less than half of it
SEPARATOR = "; "  # between what is said
AWAITING_COUNTERPARTY = "the other side has said nothing yet"
ROLE_NAMES = {Role.BROKER: "broker", Role.INVESTOR: "asset manager"}
_WORD_CHARACTERS_MAX = 64  # the longest reference; figures are shorter


def unaffirmed_text(differences: tuple[Difference, ...], *, japanese: bool = False) -> str:
    """Format the differences that prevent a fund's automatic affirmation; empty if there are none."""
    text = difference_text(differences, japanese=japanese)
    return f"not affirmed by the rules: {text}" if text else ""


def problem_text(problems: tuple[Problem, ...]) -> str:
    """Format the problems of a rejected message as one text."""
    parts = [
        (f"{p.field}: " if p.field else "") + p.text + (f" (was: {p.value})" if p.value else "")
        for p in problems
    ]
    return shortened_text(SEPARATOR.join(parts))


def figures_text(fund: FundFigures) -> str:
    """Format a fund's calculated figures: "by the rules: gross 28455000, … net 28486300"."""
    amounts: dict[str, Money] = {"commission": fund.commission, "consumption tax": fund.consumption_tax}
    amounts |= {fee.kind.value: fee.charge for fee in fund.fees}
    amounts |= {"accrued interest": fund.accrued} if fund.accrued is not None else {}
    gross = {} if fund.gross is None else {"gross": fund.gross}
    named = (f"{name} {plain(amount.amount)}" for name, amount in (gross | amounts).items())
    return f"by the rules: {', '.join(named)}, net {plain(fund.net.amount)}"


def worked_out(calculation: Calculation) -> Iterable[tuple[FundFigures, Working]]:
    """Pair each fund's calculated figures with the steps that produced them."""
    funds = calculation.funds
    return zip(funds, steps_of_funds(calculation.working, [fund.account for fund in funds]), strict=True)


def calculated_texts(result: Result) -> dict[FundAccount, list[str]]:
    """Format each fund's calculated figures, if any, with the working if a side requested it."""
    found: dict[FundAccount, list[str]] = {}
    for fund, steps in worked_out(result.calculation) if result.calculation is not None else ():
        working = [working_text(steps)] if result.requests else []
        found.setdefault(fund.account, []).extend((figures_text(fund), *working))
    return found


def working_text(steps: Iterable[Step]) -> str:
    """Format calculation steps: "gross 100 = 20 x 5 (down); commission 1 = 100 x 0.01 (down)"."""
    return SEPARATOR.join(map(_step_text, steps))


def _step_text(step: Step) -> str:
    name = step.label or (step.kind or step.name).value.replace("_", " ")
    rule = f" ({step.rule.replace('_', ' ')})" if step.rule else ""
    return f"{name} {plain(step.rounded)} = {step.of}{rule}"


def change_text(result: Result, role: Role) -> str:
    """Describe a change requested after match agreed, with its references."""
    change = result.change
    assert change is not None, "only a change is told so"
    what = "cancel" if change.cancels else "amend"
    names = ", ".join(dict.fromkeys(s.reference for s in result.block.sources if s.author is change.by))
    if change.refused:
        return f"the {ROLE_NAMES[change.by]}'s request {names} is rejected: the trade stays agreed"
    if role is change.by:
        text = f"your request to {what} it awaits the counterparty's consent"
    else:
        text = f"the {ROLE_NAMES[change.by]} asks to {what} it by {names}: consent or reject"
    if change.differences is None:
        return text
    crossing = "the counterparty's own request" if role is change.by else "your own request"
    details = (
        f"{f'fund {one.account.code}' if one.account else 'block'}: {difference_text((one.difference,))}"
        for one in change.differences
    )
    remedy = f"{crossing} is pending too, and differs: accept theirs, or correct or withdraw yours"
    return SEPARATOR.join((text, remedy, *details))


def result_text(
    result: Result,
    role: Role,
    differences: tuple[Difference, ...],
    funds: Iterable[tuple[str, str]],
    *,
    japanese: bool = False,
) -> str:
    """Describe a result to one side. funds: pairs of a fund's code and its text."""
    parts = [_standing(result), *list_warnings(result, japanese=japanese)]
    if _is_unlike(result):
        parts.append("the trade stays as agreed; these figures differ from it")
    if result.alleged is not None:
        parts.append(AWAITING_COUNTERPARTY)
    if result.change is not None:
        parts.append(change_text(result, role))
    parts += _counted(result)
    if waiting := sum(bool(fund.unaffirmed) for fund in result.funds):
        parts.append(
            f"{waiting} not affirmed by the rules, which give other figures: affirm, or correct them"
        )
    if differences:
        parts.append(f"block: {difference_text(differences, japanese=japanese)}")
    if result.requests and result.calculation is not None:
        of_block = tuple(step for step in result.calculation.working if step.account is None)
        parts.append(f"block: {working_text(of_block)}")
    parts += [f"fund {code}: {text}" for code, text in funds if text]
    if result.problems:
        parts.append(f"not calculated: {problem_text(result.problems)}")
    if result.candidates:
        names = ", ".join(map(plain_id, result.candidates))
        parts.append(f"possible matches: {names}; give a common reference")
    return shortened_text(SEPARATOR.join(parts))


def list_warnings(result: Result, *, japanese: bool = False) -> list[str]:
    """List the warning that a matched trade may rebook one which is not cancelled yet, if it may."""
    if result.awaits_cancellation is None:
        return []
    trade = plain_id(result.awaits_cancellation)
    if japanese:
        return ["決済はお待ちください", f"約定{trade}が取消の同意待ちです"]
    return ["do not settle yet", f"trade {trade} awaits cancellation"]  # a short field keeps the first part


def _counted(result: Result) -> Iterator[str]:
    """How many funds match; once the two sides agree on all, how many are affirmed by who has a say too."""
    waiting, part = result.waiting, result.allocated
    if part is not None:
        yield f"{plain(part.quantity)} of {plain(part.block)} allocated, the rest is missing"
    if waiting is not None:
        yield f"both sides agree; {awaited_text(waiting.of, waiting.until)}"
    if result.funds_total:
        done = "matched" if waiting is None else "affirmed"
        yield f"{result.funds_matched} of {result.funds_total} funds {done}"


def _is_unlike(result: Result) -> bool:
    """Return whether a side has stated different figures after it had affirmed."""
    statuses = (result.block.status, *(fund.status for fund in result.funds))
    return result.status is TradeStatus.MATCH_AGREED and Status.MISMATCHED in statuses


def awaited_text(of: Awaited, until: time | None = None) -> str:
    """Describe whose affirmation is still missing, and its deadline."""
    by = f" until {until:%H:%M}" if until is not None else ""
    return f"awaiting the {of.replace('_', ' ')}'s affirmation{by}"


def alleged_text(result: Result, alleged: Allegement) -> str:
    """Describe an alleged trade to the side that has not submitted it yet."""
    other, terms = Role.BROKER if alleged.to is Role.INVESTOR else Role.INVESTOR, result.terms
    name = terms.instrument.isin or terms.instrument.japan_code or ""
    what = f"{terms.side.value} {name}"
    if (block := alleged.block) is not None:
        price = f"{plain(block.price.value)} {block.price.currency}"
        what = f"{terms.side.value} {plain(block.quantity)} {name} at {price}"
    links = (f"{link.kind.value} {link.value}" for link in alleged.links if link.kind not in UNOWNED_ORDERS)
    parts = (_standing(result), f"the {ROLE_NAMES[other]} awaits your side of this trade: {what}", *links)
    return shortened_text(SEPARATOR.join(parts))


def _standing(result: Result) -> str:
    text = f"trade {plain_id(result.trade)} {result.status}"
    if (deadline := result.deadline) is not None:
        where = f", {deadline.market}" if deadline.market else ""
        text += f"; open at the deadline {deadline.at} ({deadline.number} of {deadline.of}{where})"
    return text


def shortened_text(text: str, characters_max: int = TEXT_CHARACTERS_MAX, mark: str = "…") -> str:
    """`text` in at most so many characters. Where it is cut, it says how much is left out, and where that is.

    What is said stands between semicolons and is kept whole, as much of it as there is room for. Where not
    even the first of it fits, it is cut between words: half a figure would be another figure, half a
    reference another reference.
    """
    if len(text) <= characters_max:
        return text
    clauses = text.split(SEPARATOR)
    room, kept = characters_max - len(_more(len(clauses), mark)) + len(SEPARATOR), 0
    while kept < len(clauses) and (room := room - len(clauses[kept]) - len(SEPARATOR)) >= 0:
        kept += 1
    if kept:
        return SEPARATOR.join(clauses[:kept]) + _more(len(clauses) - kept, mark)
    return _cut(text, characters_max, mark)


def _more(left_out: int, mark: str) -> str:
    return f" {mark} {left_out} more: see trade history"


def _cut(text: str, characters_max: int, mark: str) -> str:
    room = characters_max - len(mark) - 1
    kept = text[:room]
    if not text[room].isspace():
        gap = kept.rfind(" ", max(0, room - _WORD_CHARACTERS_MAX))
        kept = kept[:gap] if gap >= 0 else kept.rstrip("0123456789.,")
    return f"{kept.rstrip(' ,;:')} {mark}"


def pieces_of(text: str, characters_max: int) -> list[str]:
    """`text` in pieces of at most so many characters: nothing is lost.

    They end where something is said to the end, if that is in their second half, else between words.
    """
    pieces: list[str] = []
    while len(text) > characters_max:
        clause_end = text.rfind(SEPARATOR, characters_max // 2, characters_max) + 1
        gap = text.rfind(" ", max(0, characters_max - _WORD_CHARACTERS_MAX), characters_max + 1)
        end = clause_end or (gap if gap > 0 else characters_max)
        pieces.append(text[:end])
        text = text[end:].removeprefix(" ")
    return [*pieces, text]
