"""Build the possible actions on a trade, each with the messages that it would send.

Pure: the same trade state gives the same messages with the same references.
"""

import base64
import hashlib
import string
from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from decimal import Decimal
from itertools import chain
from typing import NamedTuple

from pydantic import ValidationError

from canonical.agreed.record import AgreedTrade
from canonical.amounts import total
from canonical.calculation.calculation import Calculation
from canonical.contracts.facade import account_key
from canonical.encoding import canonical_bytes, digest
from canonical.identifiers import Link, Party
from canonical.journal.conflicts import Conflict
from canonical.message import (
    MESSAGE,
    Affirmation,
    Cancellation,
    ChangeResponse,
    Confirmation,
    Kind,
    Message,
    Role,
)
from canonical.result import Source
from canonical.rules import Rules
from canonical.settlement.agreed import AgreedFund
from canonical.settlement.approved_details import UnapprovedDetail
from canonical.settlement.instruction import SettlementInstruction
from canonical.settlement.lifecycle import Progress
from canonical.submission import MESSAGES_MAX
from canonical.trade import BlockFigures, FundFigures, Terms
from node.consortium.setup.page_settings import Act
from node.pipeline.preview.models import add_by_currency
from node.pipeline.settlement.details.contradictions import OutdatedInstruction
from node.pipeline.trade_view.drafts import Draft
from node.reporting.breaks.agreed_trades.due_revisions import SETTLED_REMARK, DueRevision
from node.workflow.trade_actions.restatement import (
    UNNAMED,
    Group,
    Parts,
    Stating,
    build_confirmation,
    figures_by_account,
    last_block,
    restate_messages,
)

REFERENCE_CHARACTERS = 16  # the limit in SWIFT MT
ACT_MESSAGES_MAX = 1_000
ACCEPTING = (Act.ACCEPT, Act.AFFIRM, Act.CONFIRM)
DEFAULT_RULES = Rules()
_NUMBERS = string.digits + string.ascii_uppercase


class OwnResponse(NamedTuple):
    """A party's response in force to a counterparty's message. is_dispute: it rejects a whole message."""

    reference: str
    agreed: bool
    is_dispute: bool


class LikelyPartner(NamedTuple):
    """A counterparty's unpaired trade that may be the other side of a party's own.

    apart: the fields that keep the two apart; none if several trades fit equally well.
    """

    trade: str
    references: tuple[str, ...]
    terms: Terms
    links: tuple[Link, ...]
    apart: frozenset[str]


@dataclass(frozen=True, slots=True)
class PartyTradeState:
    """A trade's state as one party sees it. position: of the last ledger entry that it rests on.

    own_groups: the party's own messages in force, grouped by submission. their_messages: the counterparty's,
    except those withheld until this party states its figures; waits: whether any are withheld. matched: the
    agreed accounts, by account_key. is_open: something is left to agree. block_differs: the block differs,
    not only its funds. asked: the counterparty's change request after match agreed; cancels: it cancels the
    trade.

    parties: broker and investor. is_near_match: `own_groups` belongs to a separate trade, the likely partner
    of this one. alleged: the counterparty's statements in this trade, those with a block first. requested:
    the party's own change request. agreed: the record of an agreed trade. has_trust_bank: one has affirmed
    it. decisions: its actions that end a wait of its instructions.
    """

    trade: str
    position: int
    role: Role
    own_groups: tuple[Group, ...] = ()
    their_messages: tuple[Message, ...] = ()
    waits: bool = False
    matched: frozenset[str] = frozenset()
    is_open: bool = True
    block_differs: bool = False
    asked: tuple[Message, ...] = ()
    cancels: bool = False
    parties: tuple[Party, ...] = ()
    is_agreed: bool = False
    rules: Rules = DEFAULT_RULES
    is_near_match: bool = False
    alleged: tuple[Source, ...] = ()
    responses: tuple[OwnResponse, ...] = ()
    requested: tuple[Message, ...] = ()
    their_draft: Draft | None = None  # the requests behind `asked`
    own_draft: Draft | None = None  # those behind `requested`
    partners: tuple[LikelyPartner, ...] = ()
    agreed: AgreedTrade | None = None
    agreed_details: tuple[AgreedFund, ...] = ()  # loaded only while the counterparty asks for a change
    has_trust_bank: bool = False
    superseded: tuple[Group, ...] = ()  # own statements in whose place a consent to an amendment stands
    decisions: tuple["TradeAction", ...] = ()
    outdated: tuple[OutdatedInstruction, ...] = ()
    revision: DueRevision | None = None  # how corrected rules or calendars would change it
    adopted: AgreedTrade | None = None  # the record after consent, if `asked` adopts the calculation
    successors: tuple[tuple[str, AgreedTrade], ...] = ()  # the trades that may replace its single funds
    overruling: tuple[LikelyPartner, AgreedTrade] | None = None  # the trade that has overruled this one
    is_counterpartys_turn: bool = False  # it has to follow its consent, or to end its overruled trade
    tariff: tuple[Calculation, ...] = ()  # by the signed tariff, if the party states amounts in an open trade

    @property
    def requested_revision(self) -> DueRevision | None:
        """The revision, if the counterparty has asked for it."""
        due = self.revision
        return due if due is not None and due.recalculation.matches_request(self.asked) else None

    @property
    def has_sent(self) -> bool:
        """Whether the party has stated its own side of this very trade."""
        return bool(self.own_groups) and not self.is_near_match

    @property
    def is_disputed(self) -> bool:
        """Whether the party has rejected the counterparty's block or allocation."""
        return any(one.is_dispute for one in self.responses)

    @property
    def currency(self) -> str | None:
        """The currency of the stated amounts; None if there are none, or if the sides differ in it."""
        messages = (*chain.from_iterable(self.own_groups), *self.their_messages, *self.asked)
        found = {fund.net.currency for message in messages for fund in getattr(message, "funds", ())}
        return found.pop() if len(found) == 1 else None

    @property
    def is_bond(self) -> bool:
        """Whether either side states that the quantity is a face amount."""
        every = (
            *(one for together in self.own_groups for one in together),
            *self.their_messages,
            *self.asked,
        )
        return any(isinstance(one, Stating) and one.terms.bond is not None for one in every)


@dataclass(frozen=True, slots=True)
class TradeAction:
    """An action that a user can take on a trade. groups: its messages, grouped by submission.

    funds: the figures that will apply, if any. block, terms: the counterparty's, if they will apply.
    is_bond: a side states that the quantity is a face amount. reason: for the counterparty. partner: the
    trade that it pairs with. key: the name of a decision, which has no messages. instructions: those that it
    is about. earlier: the trade that it withdraws.
    """

    act: Act
    groups: tuple[Group, ...]
    funds: tuple[FundFigures, ...] = ()
    block: BlockFigures | None = None
    terms: Terms | None = None
    is_bond: bool = False
    reason: str = ""
    partner: LikelyPartner | None = None
    key: str = ""
    instructions: tuple[SettlementInstruction, ...] = ()
    settled: tuple[Progress, ...] = ()  # how much of each
    reverses: bool = False  # what has settled; otherwise only the rest is cancelled
    earlier: str = ""
    details: tuple[UnapprovedDetail, ...] = ()  # those that it approves
    outdated: tuple[OutdatedInstruction, ...] = ()  # those that it replaces
    revised: AgreedTrade | None = None  # the record after a recalculation
    further: tuple[str, ...] = ()  # marks of the similar trades that its user has declared distinct
    is_by_books: bool = False  # offered only in bulk, and only while the firm's blotter proves it
    successor: str = ""  # the trade in whose favour it withdraws funds, and on which alone it is offered
    is_by_tariff: bool = False  # a correction to the amounts of the signed tariff
    is_as_stated: bool = False  # an amendment to the figures of the firm's own contradicting messages
    conflicts: tuple[Conflict, ...] = ()  # those that it answers

    @property
    def name(self) -> str:
        """The action's id: its first message's reference, which changes with the trade or content."""
        return self.key or self.groups[0][0].reference

    @property
    def text_code(self) -> str:
        """The action's name in the codes of the message catalogue."""
        if self.is_by_tariff:
            return "use_tariff"
        if self.is_as_stated:
            return "ask_own_figures"
        return "custodian_reversed" if self.reverses else self.act.value

    @property
    def reversed_amounts(self) -> dict[str, Decimal]:
        """The cash that it records as reversed, by currency; empty if a confirmation is in doubt."""
        if not self.reverses or any(one.discrepancies for one in self.settled):
            return {}
        pairs = zip(self.instructions, self.settled, strict=True)
        return add_by_currency((one.net.currency, progress.settled_amount) for one, progress in pairs)


def build_actions(standing: PartyTradeState) -> tuple[TradeAction, ...]:
    """Build the actions that a trade's state allows: accept, affirm, confirm or answer a change."""
    # The counterparty's pending change must be answered first.
    if standing.asked:
        return _build_change_answers(standing)
    theirs = figures_by_account(standing.their_messages, standing.matched)
    # Withheld figures cannot be accepted.
    if standing.waits:
        return ()
    if not standing.is_open:
        return ()
    # The counterparty states no open fund and no other block, so there is nothing to take.
    if not theirs and not standing.block_differs:
        return ()
    return _build_acceptance(standing, theirs)


def _build_change_answers(standing: PartyTradeState) -> tuple[TradeAction, ...]:
    """Build the consent to the counterparty's amendment or cancellation, and its refusal."""
    revision = standing.requested_revision
    # Settlement has begun, and a consent would cancel the rest of the instructions.
    if revision is not None and revision.has_moved:
        return (_answering(standing, Act.REFUSE),)
    consent = Act.CANCEL if standing.cancels else Act.CONSENT
    return _answering(standing, consent), _answering(standing, Act.REFUSE)


def _build_acceptance(standing: PartyTradeState, theirs: Parts) -> tuple[TradeAction, ...]:
    """Build the action that takes the counterparty's open figures; none if its messages cannot be sent."""
    ours = figures_by_account(chain.from_iterable(standing.own_groups), standing.matched)
    if _fill_unequal_blocks(standing, ours, theirs):
        standing = replace(standing, block_differs=True)
    groups = tuple(_taking(standing, ours, theirs))
    messages = list(chain.from_iterable(groups))
    if not 0 < len(messages) <= ACT_MESSAGES_MAX or not all(map(is_valid_message, messages)):
        return ()

    # To accept is to give up own figures. A firm without any confirms or affirms, by its role.
    if ours:
        act = Act.ACCEPT
    elif standing.role is Role.BROKER:
        act = Act.CONFIRM
    else:
        act = Act.AFFIRM

    # The counterparty's block and terms apply too if the firm's own differ, or if it has sent none.
    statements = [message for message in standing.their_messages if isinstance(message, Stating)]
    takes_block = standing.block_differs or not standing.own_groups
    block, terms = None, None
    if statements and takes_block:
        block, terms = last_block(statements), statements[-1].terms
    funds = tuple(chain.from_iterable(theirs.values()))
    groups = assign_references(standing, act, groups)
    return (TradeAction(act, groups, funds, block, terms, standing.is_bond),)


def _fill_unequal_blocks(standing: PartyTradeState, ours: Parts, theirs: Parts) -> bool:
    """Return whether the same funds fill each side's block, and the blocks' quantities differ.

    The matching does not report that for a block of one fund, which more funds may follow.
    """
    blocks = (
        last_block(one for together in standing.own_groups for one in together),
        last_block(standing.their_messages),
    )
    sums = [total(_quantities(parts).values()) for parts in (ours, theirs)]
    return (
        ours.keys() == theirs.keys()
        and sums[0] != sums[1]
        and sums == [one and one.quantity for one in blocks]
    )


def _taking(standing: PartyTradeState, ours: Parts, theirs: Parts) -> Iterator[Group]:
    """Yield the messages that adopt the counterparty's figures."""
    is_investor, whole = standing.role is Role.INVESTOR, standing.block_differs
    is_alike = not whole and _quantities(ours) == _quantities(theirs)
    affirms = is_investor and (not ours or is_alike)
    if not affirms or not ours:
        yield from restate_messages(
            standing.own_groups, standing.their_messages, standing.matched, with_block=whole
        )
    if affirms:
        yield from ((one,) for one in _affirmations(standing, theirs))
    if (
        not is_investor
        and not ours
        and (confirmation := build_confirmation(standing.own_groups, standing.their_messages))
    ):
        yield confirmation


def _quantities(parts: Parts) -> dict[str, Decimal]:
    """Return each fund's total quantity."""
    return {key: total(part.quantity for part in of) for key, of in parts.items()}


def _answering(standing: PartyTradeState, act: Act) -> TradeAction:
    """Accept or reject the counterparty's whole draft."""
    asking, draft = standing.asked[0], standing.their_draft
    names = (asking.reference,) if draft is None else draft.to_end if act is Act.REFUSE else draft.to_accept
    message = ChangeResponse(
        reference=UNNAMED,
        broker=asking.broker,
        investor=asking.investor,
        answers=asking.reference,
        agreed=act is not Act.REFUSE,
    )
    if act is Act.REFUSE and (due := standing.requested_revision) is not None and due.is_settled:
        message = message.model_copy(update={"remarks": SETTLED_REMARK})
    funds = figures_by_account(standing.asked) if act is not Act.REFUSE else {}
    figures = tuple(part for of in funds.values() for part in of)
    must_confirm = bool(figures) and standing.has_trust_bank and standing.role is Role.BROKER
    responses = tuple((message.model_copy(update={"answers": name}),) for name in names)
    groups = (_confirm_amendment(standing) if must_confirm else ()) or responses
    adopted = standing.adopted if act is Act.CONSENT else None
    figures = tuple(one.figures for one in adopted.parts) if adopted else figures
    return TradeAction(
        act, assign_references(standing, act, groups), figures, is_bond=standing.is_bond, revised=adopted
    )


def _confirm_amendment(standing: PartyTradeState) -> tuple[Group, ...]:
    """Consent by replacing the broker's confirmations, since a trust bank can affirm nothing else."""
    replaced = {one.replaces for one in standing.asked}
    replaced.update(
        one.cancels for one in standing.asked if isinstance(one, Cancellation) and not one.account
    )
    kept = [one for one in standing.their_messages if one.reference not in replaced]
    unchanged = figures_by_account(kept).keys() - figures_by_account(standing.asked).keys()
    groups = tuple(restate_messages(standing.own_groups, standing.asked, unchanged, with_block=not unchanged))
    if not all(is_valid_message(one) for together in groups for one in together):
        return ()
    return groups or tuple(
        tuple(one.model_copy(update={"reference": UNNAMED, "replaces": one.reference}) for one in together)
        for together in standing.own_groups[-1:]
    )


def _affirmations(standing: PartyTradeState, theirs: Parts) -> Iterator[Message]:
    """Affirm the broker's figures: fund by fund if others are agreed and few remain."""
    confirmations = [one for one in standing.their_messages if isinstance(one, Confirmation)]
    are_few = len(theirs) <= MESSAGES_MAX
    for one in confirmations:
        waiting = {account_key(fund.account): fund.account for fund in one.funds}
        meant = [account for key, account in waiting.items() if key in theirs]
        by_fund = are_few and len(meant) < len(waiting)
        for account in meant if by_fund else [None] if meant else []:
            yield Affirmation(
                reference=UNNAMED,
                broker=one.broker,
                investor=one.investor,
                answers=one.reference,
                account=account,
                affirmed=True,
            )


def is_valid_message(message: Message) -> bool:
    """Return whether a message passes validation: adopted quantities may not add up to the block."""
    try:
        MESSAGE.validate_json(canonical_bytes(message))
    except ValidationError:
        return False
    return True


def assign_references(standing: PartyTradeState, act: Act, groups: Iterable[Group]) -> tuple[Group, ...]:
    """Give messages unique references, derived from the trade, its position and their content.

    Groups are merged as far as the size limit of a submission allows.
    """
    every = tuple(groups)
    digests = (digest(message) for together in every for message in together)
    whole = "\n".join((standing.trade, str(standing.position), act, *digests))
    name = base64.b32encode(hashlib.sha256(f"yakujo act 1\n{whole}".encode()).digest()).decode()
    kinds, found = Counter[Kind](), list[list[Message]]()
    replaced = dict[str | None, int]()
    is_long = sum(map(len, every)) > len(_NUMBERS)
    for together in every:
        if not found or len(found[-1]) + len(together) > MESSAGES_MAX:
            found.append([])
        for message in together:
            count = kinds[message.kind]
            if act is Act.RECALCULATE:  # one reference for each replaced one, which its system may still cite
                count = replaced.setdefault(message.replaces, len(replaced))
            tens, ones = divmod(count, len(_NUMBERS))
            number = f"{_NUMBERS[tens] if is_long else ''}{_NUMBERS[ones]}"
            reference = f"P{name}"[: REFERENCE_CHARACTERS - len(number)] + number
            found[-1].append(message.model_copy(update={"reference": reference}))
            kinds[message.kind] += 1
    return tuple(map(tuple, found))


def list_touched(offer: TradeAction) -> set[tuple[str | None, ...]]:
    """Return keys for the own messages that an action replaces, and for the trade that it pairs with."""
    keys: set[tuple[str | None, ...]] = {(offer.partner.trade,)} if offer.partner is not None else set()
    messages = (one for together in offer.groups for one in together)
    return keys | {(one.broker.lei, one.investor.lei, one.replaces) for one in messages if one.replaces}
