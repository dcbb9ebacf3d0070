"""The guard for late releases: ask a firm whether it has instructed a trade by hand, before sending it.

A trade that has waited past its deadline may have been settled around the node. If something other than a
firm's own message then releases it, nobody has looked at that trade, and it could be instructed twice. For
example, Monday's break of one yen is faxed to the custodian, and a tolerance agrees it on Tuesday.

Each firm answers for its own instructions, once for the whole trade. To add a cause, give it a `LateCause`, a
row in `_FINDERS`, and the texts `question_late_CAUSE` and `release_late_CAUSE`. A finder must keep finding
its cause until the firm has answered.

The review of a cure can answer in advance, by an audit record for each trade that it names. That says what
was true at the click, so it counts only for an instruction that leaves within `ADVANCE_SECONDS`.

The review of a data cure offers no advance answer if the firm's approval rules cover `not_instructed`, if the
cure admits a new guest, or if it is too large for a preview (250 allocations).

If new rules move the last deadline, the earlier one counts. Without deadlines, a trade that settles on its
trade date is late from the start. The question follows any other hold and a trust bank's affirmation, so that
the instruction leaves on the answer. It outlasts an amendment and the settlement date, and is asked again if
the counterparty's SSI or the custodian's confirmation for a further fund comes after the answer. If the trade
is cancelled first, the work queue reminds the firm to cancel what it has sent itself.
"""

import datetime
import sqlite3
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from functools import partial
from itertools import takewhile
from typing import Final

from adapters.clock import epoch_microseconds
from canonical.base import Term
from canonical.contracts.facade import account_key
from canonical.release.finding import LATE_RELEASE, Finding, Supplier, build_finding
from canonical.result import Result
from canonical.settlement.disclosed_ssis import name_fund
from canonical.settlement.identifiers import cancellation_reference
from canonical.settlement.instruction import SettlementInstruction
from canonical.trade_ids import plain_id
from node.consortium.network.network_file import Network
from node.consortium.network_state.ledger_time import read_author_time, read_ledger_time
from node.consortium.network_state.state import NetworkState
from node.core.store import instruction_table, outcome_table
from node.core.store.position_reader import PositionReader
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.history.sides import load_side
from node.pipeline.settlement.checks.position_check import read_agreed_orders
from node.pipeline.settlement.details.ssi_enrichment import choose_ssi, is_with_guest, may_be_settled_manually
from node.pipeline.settlement.records.final_results import last_final_result
from node.pipeline.settlement.records.holds import OVERDUE_IN_QUEUE
from node.pipeline.settlement.records.records import WAS_SENT, InstructionRecord, load_instructions, was_sent
from node.pipeline.settlement.records.withdrawals import has_withdrawals
from node.pipeline.ssis.ssi import find_former_ssis, find_ssis
from node.pipeline.terms.market_dates import find_market_day
from node.pipeline.trade_notes.clearance import (
    Clearance,
    list_answers,
    list_open_requests,
    read_disclosures,
    request_clearance,
    start_request,
    was_asked,
)
from node.pipeline.trade_notes.delayed_messages import find_delay
from node.pipeline.trade_notes.user_action import iter_user_actions

ADVANCE_ANSWER: Final = "not_instructed_in_advance"  # the `act` of its audit record
ADVANCE_SECONDS: Final = 3_600

_FIRST_HELD: Final = "SELECT MIN(position) FROM instruction WHERE institution = ? AND trade = ?"
_SSI_STEPS: Final = "SELECT position FROM standing_change WHERE institution = ? AND position > ? ORDER BY 1"
_ASKED: Final = """SELECT MAX(upto) FROM clearance
    WHERE trade = ? AND addressee = ? AND note ->> 'question' = ? AND note ->> 'subject' = ?"""
_OVERDUE: Final = """SELECT MAX(answered.position) FROM instruction CROSS JOIN custodian_answer AS answered
    ON answered.institution = ?1 AND about = taken_back
    WHERE instruction.institution = ?1 AND trade = ?2 AND instr(answer, ?3)"""
_WITHDRAWN: Final = "SELECT MAX(position) FROM custodian_answer WHERE institution = ? AND about = ?"
_ANSWERED: Final = """SELECT 1 FROM instruction CROSS JOIN custodian_answer AS answered
    ON answered.institution = ?1 AND about IN (instruction.reference, taken_back)
    WHERE instruction.institution = ?1 AND trade = ?2 LIMIT 1"""
_CANCELLED: Final = f"""SELECT account, number, latest, (SELECT MAX(answered.position)
        FROM custodian_answer AS answered
        WHERE answered.institution = ?1 AND about IN (instruction.reference, taken_back))
    FROM instruction WHERE institution = ?1 AND trade = ?2 AND standing = 'cancelled' AND {WAS_SENT}
"""  # noqa: S608 - a constant
"""The sent instructions that are cancelled, with the positions of the change and of the confirmation."""
_TIMES: Final = """
    SELECT (SELECT time FROM archive WHERE first + entries <= ?1 AND first <= ?1 AND time > 0
            ORDER BY first DESC LIMIT 1),
        (SELECT time FROM archive WHERE first <= ?2 AND time > 0 ORDER BY first DESC LIMIT 1)
"""
"""The time before one entry's block, which is known while that block is applied, and the time of another."""


class LateCause(Term):
    """The event that has released a trade late."""

    RULES = "rules"  # new rules have agreed it after its last deadline
    REBOOKED = "rebooked"  # it may rebook a cancelled trade that its firm may have instructed by hand
    DETAILS = "details"  # the counterparty's SSI has completed an instruction that was held on an earlier day
    OWN_SSI = "own_ssi"  # the firm's own SSI, or its guest's, has done so
    DELAYED = "delayed"  # either party's message was read on a later day, as after a new alias
    LINK = "link"  # it has waited past its settlement date for the custodian's link, or for a cancellation


def _find_late_details(
    connection: sqlite3.Connection, result: Result, new: SettlementInstruction, network: Network
) -> int | None:
    """Return the position of the last disclosure that came late for an unsent instruction; None if none."""
    if not (disclosed := read_disclosures(connection, result.trade, new.counterparty.lei or "")):
        return None
    late = list[int]()
    for one, since in _iter_unsent(connection, result, new):
        if (found := disclosed.get(name_fund(one.instruction))) is None:
            continue
        is_later = _is_later_day(connection, network, one.instruction, found.position, since)
        if is_later or may_be_settled_manually(connection, one.instructed, network):
            late.append(found.position)
    return max(late, default=None)


def _iter_unsent(
    connection: sqlite3.Connection, result: Result, new: SettlementInstruction
) -> Iterator[tuple[InstructionRecord, int]]:
    """Yield the firm's instructions that follow their fund's last sent one, with their ledger positions."""
    for records in load_instructions(connection, new.owner.lei or "", result.trade).values():
        for one in takewhile(lambda one: not was_sent(connection, one), reversed(records)):
            if (row := instruction_table.find_row(connection, one.instruction.reference)) is not None:
                yield one, row.position


def _is_later_day(
    connection: sqlite3.Connection, network: Network, of: SettlementInstruction, position: int, since: int
) -> bool:
    """Return whether one ledger position is of a later day than another, in an instruction's market."""
    day = partial(find_market_day, network, of)
    [(came, held)] = fetch_all(connection, _TIMES, position, since)
    if day(came or 0) > day(held or 0):
        return True
    if day(epoch_microseconds()) <= day(held or 0):
        return False
    # Ledger time stands still while the ledger is idle or half of the members are down. The node's own day
    # is later, so the clocks of the two blocks' authors tell whether a night has passed between them.
    return day(read_author_time(connection, position)) > day(read_author_time(connection, since))


def _find_late_ssi(
    connection: sqlite3.Connection, result: Result, new: SettlementInstruction, network: Network
) -> int | None:
    """Find an unsent instruction that has another SSI now than at the end of the day on which it was held."""
    lei = new.owner.lei or ""
    [(first,)] = fetch_all(connection, declare(_FIRST_HELD, "instruction", text=2), lei, result.trade)
    # Nearly all instructions leave on their first day.
    if first is None:
        return None
    today = find_market_day(network, new, max(epoch_microseconds(), read_ledger_time(connection)))
    if today <= _find_day(connection, network, new, first):
        return None
    late = list[int]()
    for one, since in _iter_unsent(connection, result, new):
        held = one.instruction
        for firm in (lei, held.counterparty.lei or "") if is_with_guest(held) else (lei,):
            steps = [position for (position,) in fetch_all(connection, _SSI_STEPS, firm, since)]
            later = [step for step in steps if _is_later_day(connection, network, held, step, since)]
            if not later:
                continue
            former = find_former_ssis(connection, firm, later[0] - 1) or []
            current = find_ssis(connection, firm, held.account.code)
            # The SSI that the instruction takes by its market, or else by the place that it has by now.
            forms = (replace(held, place=None, own_place=None), held)
            if any(choose_ssi(former, form) != choose_ssi(current, form) for form in forms):
                late.append(later[-1])
    return max(late, default=None)


def _find_delayed_message(
    connection: sqlite3.Connection, result: Result, new: SettlementInstruction, _: Network
) -> int | None:
    """Find a delayed message of a trade that the firm's custodian has not been told of before."""
    lei = new.owner.lei or ""
    # An amendment may replace the delayed message, but not an instruction that was faxed.
    names = (plain_id(result.trade), lei, LATE_RELEASE, LateCause.DELAYED.value)
    [(asked,)] = fetch_all(connection, _ASKED, *names)
    if asked is not None:
        return 0
    sources = (*result.block.sources, *(one for fund in result.funds for one in fund.sources))
    if find_delay(connection, {one.raw for one in sources}) is None:
        return None
    # A delayed correction replaces the node's own instruction. Its custodian does have one, and that answer
    # would leave the trade with only the cancellation.
    funds = load_instructions(connection, lei, result.trade).values()
    earlier = (one for records in funds for one in records if one.instruction.reference != new.reference)
    return None if any(was_sent(connection, one) for one in earlier) else 0


def _find_late_link(
    connection: sqlite3.Connection, result: Result, new: SettlementInstruction, network: Network
) -> int | None:
    """Return the position at which a fund's wait for its custodian has last ended too late, if any."""
    lei, today = new.owner.lei or "", find_market_day(network, new, epoch_microseconds())
    # Each such wait ends with an answer, which the first instructions of a trade do not have.
    if not fetch_all(connection, declare(_ANSWERED, "instruction", text=2), lei, result.trade):
        return None
    late = (
        _find_overdue(connection, result.trade, lei),
        *_iter_outlasted(connection, network, result, new, today),
        *_iter_late_cancellations(connection, network, result, new),
    )
    return max((one for one in late if one is not None), default=None)


def _iter_outlasted(
    connection: sqlite3.Connection,
    network: Network,
    result: Result,
    new: SettlementInstruction,
    day: datetime.date,
) -> Iterator[int]:
    """Yield the positions of the withdrawals after which nothing was sent, although it is late by a day.

    For example, a request comes during the outage, and is answered only after the settlement date.
    """
    for one, _ in _iter_unsent(connection, result, new) if has_withdrawals(connection) else ():
        old = one.instruction
        is_due = day > min(old.terms.settlement_date, new.terms.settlement_date)
        if is_due and instruction_table.is_withdrawn(connection, old.reference):
            names = new.owner.lei or "", cancellation_reference(old.reference)
            [(position,)] = fetch_all(connection, _WITHDRAWN, *names)
            if position is not None and day > _find_day(connection, network, old, position):
                yield position


def _iter_late_cancellations(
    connection: sqlite3.Connection, network: Network, result: Result, new: SettlementInstruction
) -> Iterator[int]:
    """Yield the positions of the confirmations for which a replacement has waited past its settlement date.

    For example, Monday's correction is due on Wednesday, and the custodian confirms the cancellation on
    Thursday. The firm may have faxed the change on Tuesday.
    """
    statement = declare(_CANCELLED, "delivery instruction", text=2)
    late = {
        (key, number + 1): confirmed
        for key, number, changed, confirmed in fetch_all(connection, statement, new.owner.lei, result.trade)
        if confirmed is not None
        and find_market_day(network, new, read_author_time(connection, confirmed)) > new.terms.settlement_date
        # On the day of the change, somebody has just worked on the trade.
        and _is_later_day(connection, network, new, confirmed, changed)
    }
    for one, since in _iter_unsent(connection, result, new) if late else ():
        # A fund that has returned to the trade only after the confirmation has not waited for it.
        if (confirmed := late.get((one.fund_key, one.number), 0)) > since:
            yield confirmed


def _find_day(
    connection: sqlite3.Connection, network: Network, of: SettlementInstruction, position: int
) -> datetime.date:
    """Return the day of a ledger position in an instruction's market."""
    [(_, time)] = fetch_all(connection, _TIMES, position, position)
    return find_market_day(network, of, time or 0)


def _find_overdue(connection: sqlite3.Connection, trade: str, lei: str) -> int | None:
    """Return the position of the last withdrawal of an instruction that was overdue in its queue, if any."""
    statement = declare(_OVERDUE, "instruction", text=2)
    position: int | None = fetch_all(connection, statement, lei, trade, OVERDUE_IN_QUEUE)[0][0]
    return position


def _rebooks_late_trade(
    connection: sqlite3.Connection, result: Result, new: SettlementInstruction, network: Network
) -> bool:
    """Return whether a trade shares a position or an order with a cancelled one that may be live by hand.

    A cancellation ends the question about a late trade, but not a faxed instruction. Only the answer "not
    instructed" rules that out. The position check has run before, so each exposure is up to date.
    """
    funds = [account_key(one.account) for one in result.funds if one.status.is_matched]
    for trade, shares_fund in PositionReader(connection, new.reference, funds).list_ended().items():
        if _may_be_instructed_by_hand(connection, network, trade, new) and (
            shares_fund or _share_order(connection, trade, result.trade)
        ):
            return True
    return False


_Finder = Callable[[sqlite3.Connection, Result, SettlementInstruction, Network], int | None]
_FINDERS: Final[Mapping[LateCause, _Finder]] = {
    LateCause.RULES: lambda connection, result, *_: (
        0 if outcome_table.was_agreed_late(connection, result.trade) else None
    ),
    LateCause.REBOOKED: lambda connection, result, new, network: (
        0 if _rebooks_late_trade(connection, result, new, network) else None
    ),
    LateCause.DETAILS: _find_late_details,
    LateCause.OWN_SSI: _find_late_ssi,
    LateCause.DELAYED: _find_delayed_message,
    LateCause.LINK: _find_late_link,
}
"""Each is given one of a firm's instructions for a trade, and returns None unless its cause applies to them.

Otherwise it returns the ledger position that an answer must cover: 0 if the cause cannot arise again.
"""


class LateReleaseGuard:
    """Holds late releases until their firm has answered. Writer thread only."""

    def __init__(self, network_state: NetworkState) -> None:
        self._network_state = network_state
        self._causes: tuple[tuple[str, str], dict[LateCause, int]] = (("", ""), {})  # by result and firm

    def check(
        self, connection: sqlite3.Connection, result: Result, new: SettlementInstruction
    ) -> Iterator[Finding]:
        """Yield a finding, and ask the instruction's owner, for the first cause that it has not answered."""
        causes = self._find_causes(connection, result, new)
        if not causes:
            return
        answered = _read_answers(connection, result.trade, new.owner.lei or "")
        for cause, upto in causes.items():
            # Either answer ends the question. "Already instructed" acts through `is_instructed_by_hand`.
            if any(subject == cause and covered >= upto for subject, covered in answered):
                continue
            request = start_request(connection, result, new, new.role, LATE_RELEASE, cause.value)
            # The question stays in the queue after the settlement date, as its hold does not expire.
            request = replace(request, settlement_date=datetime.date.max, upto=upto)
            # The answer goes on the ledger like any other, so that a later amendment does not ask again.
            if _is_answered_in_advance(connection, result.trade, request):
                request_clearance(connection, replace(request, is_answer=True))
                continue
            request_clearance(connection, request)
            yield build_finding(LATE_RELEASE, Supplier(new.role.value), variant=f"late_{cause}")
            return

    def _find_causes(
        self, connection: sqlite3.Connection, result: Result, new: SettlementInstruction
    ) -> dict[LateCause, int]:
        """Find the causes that apply. They are the same for all of a firm's funds, and so are found once."""
        key, network = (result.id, new.owner.lei or ""), self._network_state.now
        if self._causes[0] != key:
            found = {cause: find(connection, result, new, network) for cause, find in _FINDERS.items()}
            self._causes = key, {cause: upto for cause, upto in found.items() if upto is not None}
        return self._causes[1]

    def reset(self) -> None:
        """Drop the causes that are kept, as one may have arisen without a new result."""
        self._causes = (("", ""), {})


def _is_answered_in_advance(connection: sqlite3.Connection, trade: str, request: Clearance) -> bool:
    """Return whether a user has just said, in a cure's review, that the firm has not instructed a trade."""
    lei = request.addressee
    # This question is about another trade, the cancelled one, which the review has not named.
    if request.subject == LateCause.REBOOKED:
        return False
    # A colleague who has been asked already may be answering otherwise.
    if any(one.question == LATE_RELEASE for one in list_open_requests(connection, lei, trade=trade)):
        return False
    # The review may have named the trade by its other side, before the two were paired.
    side = load_side(connection, trade)
    names = (trade, side.other) if side is not None and side.other else (trade,)
    actions = (one.action for name in names for one in iter_user_actions(connection, lei, trade=name))
    # The firm may have faxed the trade since an older answer, as while the counterparty had yet to sign.
    now, limit = epoch_microseconds(), ADVANCE_SECONDS * 1_000_000
    return any(one.act == ADVANCE_ANSWER and abs(now - one.at) <= limit for one in actions)


def is_instructed_by_hand(connection: sqlite3.Connection, trade: str, lei: str) -> bool:
    """Return whether a firm has said that it instructed a trade itself. That covers all its later changes."""
    return any(one.is_by_hand for one in _read_answers(connection, trade, lei).values())


def _may_be_instructed_by_hand(
    connection: sqlite3.Connection, network: Network, trade: str, new: SettlementInstruction
) -> bool:
    """Return whether the owner of the instruction `new` may have instructed a cancelled trade by hand.

    Its answer decides. Without one it may have, if it was asked, or if the trade or its instruction was late.
    """
    lei = new.owner.lei or ""
    if list_answers(connection, trade, lei, LATE_RELEASE):
        return is_instructed_by_hand(connection, trade, lei)
    if was_asked(connection, trade, lei, LATE_RELEASE):
        return True
    # Another hold, or the cancellation itself, has come before the question.
    if outcome_table.was_agreed_late(connection, trade) or _find_overdue(connection, trade, lei) is not None:
        return True
    # Its instruction was withdrawn in time, but the trade was cancelled only after its settlement date.
    if (last := last_final_result(connection, trade)) is None:
        return False
    day = _find_day(connection, network, new, last.position)
    return any(_iter_outlasted(connection, network, last, new, day))


def _share_order(connection: sqlite3.Connection, one: str, other: str) -> bool:
    ours, theirs = (set(read_agreed_orders(connection, trade).split()) for trade in (one, other))
    return not ours.isdisjoint(theirs)


def _read_answers(connection: sqlite3.Connection, trade: str, lei: str) -> dict[tuple[str, int], Clearance]:
    """Return a firm's answers by cause and `upto`. Of two that cross, the first on the ledger counts."""
    answers = reversed(list_answers(connection, trade, lei, LATE_RELEASE))
    return {(one.subject, one.upto): one for one in answers}
