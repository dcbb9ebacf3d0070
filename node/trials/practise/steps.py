"""The simulated counterparty's next step for a trade, as a pure function of situation and outcome."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from decimal import Decimal
from typing import Any, Final

from canonical.identifiers import FundAccount
from canonical.message import (
    Affirmation,
    AllocationInstruction,
    AllocationResponse,
    BlockResponse,
    Cancellation,
    Confirmation,
    InvestorCalculation,
    Message,
    Role,
)
from canonical.result import TradeStatus
from canonical.submission import MESSAGES_MAX
from node.consortium.setup.page_settings import Act
from node.trials.practise.messages import (
    ClientMessages,
    ReplyBuilder,
    copy_client_figures,
    derive_reference,
    increase_price,
    minor_unit,
    shift_commission,
)
from node.trials.practise.outcomes import PracticeOutcome
from node.workflow.trade_actions.offers import TradeAction

REST, ASK = "rest", "ask"
FIRST, TAKE, CONSENT, REFUSE, BACK = "first", "take", "consent", "refuse", "back"
"""The names of steps. The second line can come again: what they are about stands behind them."""

_OPEN: Final = (TradeStatus.UNMATCHED, TradeStatus.PENDING, TradeStatus.MISMATCHED, TradeStatus.DISQUALIFIED)
_MONEY: Final = (Confirmation, InvestorCalculation)
_WHY: Final = "practice: the counterparty rejects this trade"


@dataclass(frozen=True, slots=True)
class PracticeSituation:
    """The facts about a trade from which the simulated counterparty chooses its next step.

    role: the counterparty's. client_messages, own_messages: the client's current messages, and its own.
    answers_last: the client sent last. has_likes: the client has unmatched look-alike trades. status: as last
    reported, or None. awaited: a result is pending. asked: the client requests a change to the agreed trade.
    offers: the actions available on the page. is_quiet: nothing has arrived for a while.
    """

    trade: str
    role: Role
    client_messages: tuple[Message, ...] = ()
    own_messages: tuple[Message, ...] = ()
    answers_last: bool = True
    has_likes: bool = False
    status: TradeStatus | None = None
    awaited: bool = False
    asked: bool = False
    offers: tuple[TradeAction, ...] = ()
    is_quiet: bool = True


@dataclass(frozen=True, slots=True)
class PracticeStep:
    """The simulated counterparty's next messages. groups: one tuple per submission."""

    name: str
    groups: tuple[tuple[Message, ...], ...]
    description: str


def _step(name: str, messages: tuple[Message, ...], description: str) -> PracticeStep:
    return PracticeStep(name, (messages,), description)


def choose_next_step(
    now: PracticeSituation,
    turn: PracticeOutcome,
    taken: Collection[str],
    accounts: Sequence[FundAccount],
    *,
    consents: bool,
) -> PracticeStep | None:
    """Choose the simulated counterparty's next step; None if it must wait or has finished.

    taken: the names of earlier steps. accounts: the investor's funds. consents: accept a pending request.
    """
    if now.awaited:
        return None
    if now.asked:
        return _answering(now, consents=consents)
    if not now.client_messages:
        return (
            _build_cancellation_step(now, BACK, "the counterparty follows your cancellation")
            if now.own_messages
            else None
        )
    if not now.own_messages:
        return _first(now, turn if is_new(taken) else PracticeOutcome.MATCHED, taken, accounts)
    if now.status is TradeStatus.MATCH_AGREED:
        return (
            _request_change(now, turn)
            if ASK not in taken and turn in (PracticeOutcome.CANCELLED, PracticeOutcome.AMENDED)
            else None
        )
    if now.status not in _OPEN:
        return None
    if turn is PracticeOutcome.WITHDRAWN:
        return _build_cancellation_step(now, ASK, "the counterparty withdraws its message")
    if REST not in taken and all(not isinstance(one, _MONEY) for one in now.own_messages):
        is_refused = turn is PracticeOutcome.REFUSED and not now.answers_last
        return None if is_refused else _rest(now, turn)
    return _accept_figures(now) if now.answers_last else None


def is_new(taken: Collection[str]) -> bool:
    """Return whether these step names show that the counterparty has not yet answered the trade."""
    return not any(name.startswith(FIRST) for name in taken)


def _first(
    now: PracticeSituation, turn: PracticeOutcome, taken: Collection[str], accounts: Sequence[FundAccount]
) -> PracticeStep | None:
    """Build the first reply, once the client has sent enough or has gone quiet.

    There is a new first reply if the earlier one was cancelled or the client's messages have changed.
    """
    client_messages = ClientMessages(now.client_messages)
    if (
        not client_messages.with_details
        or client_messages.block is None
        or not (client_messages.is_whole or now.is_quiet)
    ):
        return None
    reference = derive_reference(now.trade, f"{FIRST}-{client_messages.with_details[0].reference}")
    name = f"{FIRST}-{reference}"
    if name in taken:
        return None
    saying = ReplyBuilder(now.role, client_messages, reference, names_block=now.has_likes)
    if now.role is Role.INVESTOR and not client_messages.is_whole:
        if turn is PracticeOutcome.REFUSED:
            return _step(name, _refusing_block(saying), "the counterparty rejects the block")
        split = saying.block(accounts)
        return _step(name, split, "the counterparty allocates the block and awaits your fund amounts")
    if turn is PracticeOutcome.LATE:
        return _step(name, saying.block(accounts), "the counterparty sends the block without amounts")
    funds, side = copy_client_figures(client_messages), client_messages.terms.side
    if turn is PracticeOutcome.REFUSED:
        refusal = _refusing(saying)
        if refusal:
            first = saying.whole(funds)[: MESSAGES_MAX - len(refusal)]
            messages = first if now.role is Role.BROKER else first[:1]
            return _step(name, (*messages, *refusal), "the counterparty rejects the trade")
    if turn is PracticeOutcome.OTHER_PRICE:
        block, dearer = increase_price(client_messages.block, funds, side)
        description = (
            f"the counterparty's price is {_amount(Decimal(1), block.price.currency)} higher than yours"
        )
        return _step(name, saying.whole(dearer, block), description)
    if turn in (PracticeOutcome.ONE_YEN_OFF, PracticeOutcome.REFUSED, PracticeOutcome.WITHDRAWN):
        return _step(
            name,
            saying.whole(shift_commission(funds, side)),
            f"the counterparty sends {_off(client_messages)}",
        )
    description = "the same figures" if client_messages.funds else "amounts for your allocations"
    return _step(name, saying.whole(funds), f"the counterparty sends {description}")


def _off(client_messages: ClientMessages) -> str:
    """Describe the change that `shift_commission` makes."""
    first = copy_client_figures(client_messages)[0]
    unit, currency = minor_unit(first.net.currency), first.net.currency
    word = "less" if first.commission.amount >= unit else "more"
    than = "you" if client_messages.funds else "usual"  # an affirming client has sent no figures
    return f"{_amount(unit, currency)} {word} commission than {than} for {first.account.code}"


def _amount(value: Decimal, currency: str) -> str:
    """Format one currency unit, or a fraction of it, for the user."""
    return "one yen" if currency == "JPY" else f"{value} {currency}"


def _refusing_block(saying: ReplyBuilder) -> tuple[Message, ...]:
    first = saying.client.with_details[0]
    return (
        BlockResponse(
            reference=saying.reference,
            broker=first.broker,
            investor=first.investor,
            answers=first.reference,
            agreed=False,
            remarks=_WHY,
        ),
    )


def _refusing(saying: ReplyBuilder) -> tuple[Message, ...]:
    """Build rejections of the client's allocations or confirmations; none if it sent neither separately."""
    of_role = AllocationInstruction if saying.role is Role.BROKER else Confirmation
    found = [one for one in saying.client.with_details if isinstance(one, of_role)][: MESSAGES_MAX - 1]
    parties: list[dict[str, Any]] = [
        {"broker": one.broker, "investor": one.investor, "answers": one.reference} for one in found
    ]
    if saying.role is Role.BROKER:
        return tuple(
            AllocationResponse(reference=saying.reference, agreed=False, remarks=_WHY, **one)
            for one in parties[-1:]
        )
    return tuple(
        Affirmation(reference=f"{saying.reference}{number}", affirmed=False, remarks=_WHY, **one)
        for number, one in enumerate(parties)
    )


def _rest(now: PracticeSituation, turn: PracticeOutcome) -> PracticeStep | None:
    """Build the amounts that follow a block sent alone: the client's, or as the outcome requires."""
    client_messages = ClientMessages(now.client_messages)
    if not (client_messages.is_whole or (now.role is Role.BROKER and client_messages.allocations)):
        return None
    funds = copy_client_figures(client_messages)
    is_off = turn is PracticeOutcome.ONE_YEN_OFF
    description = f"the counterparty sends {_off(client_messages) if is_off else 'its amounts'}"
    if is_off:
        funds = shift_commission(funds, client_messages.terms.side)
    return _step(
        REST,
        ReplyBuilder(now.role, client_messages, derive_reference(now.trade, REST)).money(funds),
        description,
    )


def _request_change(now: PracticeSituation, turn: PracticeOutcome) -> PracticeStep:
    """Build a request to cancel or amend the agreed trade."""
    client_messages, own = ClientMessages(now.client_messages), now.own_messages[0].reference
    saying = ReplyBuilder(now.role, client_messages, derive_reference(now.trade, ASK))
    if turn is PracticeOutcome.CANCELLED:
        return _build_cancellation_step(now, ASK, "the counterparty asks you to cancel the trade")
    changed = saying.whole(
        shift_commission(copy_client_figures(client_messages), client_messages.terms.side), replaces=own
    )
    return _step(ASK, changed, f"the counterparty asks you to amend the trade to {_off(client_messages)}")


def _build_cancellation_step(now: PracticeSituation, name: str, description: str) -> PracticeStep:
    own = now.own_messages[0]
    reference = derive_reference(now.trade, f"{name}-{own.reference}")
    return _step(name, (_cancelling(own, reference),), description)


def _cancelling(own: Message, reference: str) -> Cancellation:
    return Cancellation(reference=reference, broker=own.broker, investor=own.investor, cancels=own.reference)


def _answering(now: PracticeSituation, *, consents: bool) -> PracticeStep | None:
    offer = next((one for one in now.offers if (one.act is Act.REFUSE) is not consents), None)
    if offer is None:
        return None
    name, verb = (CONSENT, "accepts") if consents else (REFUSE, "rejects")
    return PracticeStep(f"{name}-{offer.name}", offer.groups, f"the counterparty {verb} your request")


def _accept_figures(now: PracticeSituation) -> PracticeStep | None:
    """Accept the client's figures, after it has corrected them to values unlike the counterparty's."""
    offer = next(iter(now.offers), None)
    if offer is None:
        return None
    return PracticeStep(f"{TAKE}-{offer.name}", offer.groups, "the counterparty adopts your new figures")
