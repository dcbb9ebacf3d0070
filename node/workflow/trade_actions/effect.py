"""Classify a user's submission for the approval rules: its kinds of action and its amount.

The bytes are parsed and rewritten as the node will do it, so the effect never depends on how they arrived.
"""

import hashlib
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from decimal import Decimal
from functools import partial
from itertools import chain
from typing import Final, NamedTuple

from canonical.amounts import Money, total
from canonical.contracts.facade import (
    Values,
    account_key,
    figures_of,
    terms_values,
)
from canonical.message import (
    Affirmation,
    AllocationResponse,
    BlockResponse,
    CalculationRequest,
    Cancellation,
    ChangeResponse,
    Message,
    Role,
)
from canonical.settlement.annotations import list_settlements
from canonical.submission import Submission
from canonical.trade import BlockFigures, FundFigures
from node.consortium.setup.page_settings import Act
from node.pipeline.clients.direct_replies import DirectReply
from node.pipeline.clients.message_parser import MessageParser, ParsedSubmission
from node.pipeline.clients.staff import build_staff_client
from node.pipeline.history.by_reference import find_submissions
from node.pipeline.history.pending_submissions import has_pending_cancellation, iter_pending_submissions
from node.pipeline.inbound.steps.consent import is_consent
from node.pipeline.inbound.steps.rewrite_types import LocalRecord, Repeat, RewriteContext
from node.pipeline.inbound.steps.rewrites import apply_rewrites
from node.pipeline.ssis.ssi import has_ssis
from node.pipeline.terms.code_lookup import MasterDataIndex
from node.pipeline.trade_view.drafts import Draft, list_drafts
from node.pipeline.trade_view.dry_run import MatchRun, PredictedResult, try_messages
from node.pipeline.trade_view.sides import TradeSide, read_sides
from node.pipeline.trade_view.trade_ids import find_halves
from node.pipeline.trade_view.trade_summary import read_trade
from node.reporting.breaks.agreed_trades.recalculations import recalculate_trade
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.trade_actions.restatement import Calculated, Group, Parts, figures_by_account, last_block
from node.workflow.trade_actions.withdrawals import list_replaced, withdrawn_from, withdrawn_references

_Answer = Affirmation | AllocationResponse | BlockResponse
_Response = _Answer | ChangeResponse
_Amounts = dict[str, Decimal]  # by currency


class ActionEffect(NamedTuple):
    """The kinds of action that a submission amounts to on one trade, and the money involved.

    acts: empty for a new trade. amounts: by currency, the larger of before and after; empty without any
    net amount.
    """

    acts: frozenset[Act]
    amounts: _Amounts


UNKNOWN_EFFECT: Final = ActionEffect(frozenset(Act), {})


class _Trade(NamedTuple):
    """A trade before the messages. own: the sender's statements in force. theirs: the other side's.

    is_bound: the sender has agreed to some of theirs. change: a request that waits for the sender's consent.
    earlier: the sender's replaced and cancelled statements. given_up: those of them that the sender had
    against the other side's, about accounts for which it has no figures now.
    gets_paired: the messages pair a trade of the sender that stood alone. has_asked: a request of the
    sender waits for consent.
    """

    role: Role
    own: tuple[Group, ...]
    theirs: tuple[Message, ...]
    is_agreed: bool
    is_bound: bool
    change: Draft | None
    earlier: tuple[Group, ...]
    given_up: tuple[Group, ...]
    gets_paired: bool
    has_asked: bool


_Share = tuple[str | None, str | None, str, Decimal]
"""Broker, investor, account and quantity: what a statement must repeat to agree with the other side's."""


def classify_effects(view: StoreReader, institution: str, raws: Sequence[bytes]) -> Iterator[ActionEffect]:
    """Yield the effect on each trade. raws: one spreadsheet, or the parts of one action on one trade."""
    network, connection = view.network_state.now, view.connection
    parser = MessageParser(MasterDataIndex(view.network_state))
    client, books = build_staff_client(institution, network), partial(has_ssis, connection)
    groups = list[Group]()
    for raw in raws:
        for item in parser.items(client, hashlib.sha256(raw).hexdigest(), raw):
            if isinstance(item, ParsedSubmission):
                meant = apply_rewrites(
                    RewriteContext(connection, client, item, parser, lambda _: False, books)
                )
                # A message that would be rejected now may be accepted in a moment.
                if not isinstance(meant, Repeat | LocalRecord):
                    groups.append((meant if isinstance(meant, Submission) else item.submission).messages)
            elif not isinstance(item, DirectReply):
                yield UNKNOWN_EFFECT
    for batch in [groups] if len(raws) > 1 and groups else [[group] for group in groups]:
        yield _effect(view, institution, batch)
    yield from _effects_of_substitutions(view, institution, groups)


def _effects_of_substitutions(
    view: StoreReader, institution: str, groups: Sequence[Group]
) -> Iterator[ActionEffect]:
    """Yield an acceptance where one message withdraws figures from a break, and another states new ones.

    They stand in the same spreadsheet, or one of them waits for the ledger, so no simulation sees both.
    """
    cancels = any(isinstance(one, Cancellation) for one in chain.from_iterable(groups))
    looks_back = cancels or (
        any(map(_is_new, groups)) and has_pending_cancellation(view.connection, institution)
    )
    waiting = list(iter_pending_submissions(view.connection, institution)) if looks_back else []
    for withdrawing, stating in ((groups, [*groups, *waiting]), (waiting, groups)):
        new = {share: group for group in stating if _is_new(group) for share in _shares(group)}
        for group in filter(withdrawn_references, withdrawing) if new else ():
            trade = _trade_before(view, institution, group, MatchRun())
            own = tuple(chain.from_iterable(trade.own))
            others = [new[share] for share in _shares(trade.theirs) if share in new]
            if others and figures_by_account(own) and not trade.is_agreed and not figures_by_account(group):
                taking = Act.CONFIRM if trade.role is Role.BROKER else Act.AFFIRM
                yield ActionEffect(
                    frozenset({Act.ACCEPT, taking}), _largest(_value(own), _value(trade.theirs))
                )


def _is_new(messages: Group) -> bool:
    return bool(figures_by_account(messages)) and not withdrawn_references(messages)


def _shares(messages: Group) -> Iterator[_Share]:
    for key, funds in figures_by_account(messages).items():
        yield messages[0].broker.lei, messages[0].investor.lei, key, total(fund.quantity for fund in funds)


def _effect(view: StoreReader, institution: str, groups: Sequence[Group]) -> ActionEffect:
    messages = tuple(chain.from_iterable(groups))
    simulation = try_messages(view.connection, view.network_state, institution, groups)
    trade = _trade_before(view, institution, messages, simulation)
    foreseen = PredictedResult.AGREES if simulation.agrees else simulation.predicted
    acts, amounts = frozenset(_classify(trade, messages, foreseen)), _amounts(trade, messages)
    if not acts.isdisjoint((Act.WITHDRAW, Act.DISPUTE)) and amounts:
        ended = trade.theirs if Act.DISPUTE in acts else sum(trade.own, ())
        amounts = _largest(amounts, _unconfirmed_value(ended))
    if Act.ACCEPT in acts and amounts:
        taken = (trade.theirs,) if simulation.agrees else ()
        amounts = _largest(amounts, _peak_value(trade), *map(_value, (*trade.earlier, *taken)))
    if (
        trade.is_agreed
        and simulation.results
        and _is_recalculation(view, simulation.results[-1].trade, messages)
    ):
        acts |= {Act.RECALCULATE, Act.CORRECT}
    return ActionEffect(acts, amounts)


def _is_recalculation(view: StoreReader, trade: str, messages: Group) -> bool:
    """Return whether messages ask to amend an agreed trade to corrected rules or calendars."""
    stored = read_trade(view.connection, trade)
    found = recalculate_trade(view, stored.summary) if stored is not None else None
    return found is not None and found.differs and found.matches_request(messages)


def _trade_before(view: StoreReader, institution: str, messages: Group, simulation: MatchRun) -> _Trade:
    """Find the trade that the messages refer to, or that matching would assign them to."""
    connection = view.connection
    is_broker = institution == messages[0].broker.lei
    role, their_role = (Role.BROKER, Role.INVESTOR) if is_broker else (Role.INVESTOR, Role.BROKER)

    # A new statement cites nothing, so only the simulation finds its trade. The sides are then read from
    # the store, because the simulated ones already have the messages.
    cited = read_sides(connection, *find_halves(connection, _list_citations(messages, role, their_role)))
    sides = read_sides(connection, *_list_ids_with_partners((*cited, *simulation.sides)))
    their_sides = [side for side in sides if side.role is their_role]

    own = _list_statements(sides, role)
    theirs = _list_statements(sides, their_role)
    own += _find_missing_originals(view, institution, messages, own)
    drafts = {draft.by: draft for side in sides for draft in list_drafts(connection, side.id)}

    # Withdrawing figures and then taking the other side's is an acceptance in two steps.
    withdrawn = [group for side in their_sides for group in withdrawn_from(connection, institution, side)]
    stated_accounts = figures_by_account(chain.from_iterable(own)).keys()
    given_up = tuple(group for group in withdrawn if figures_by_account(group, without=stated_accounts))

    return _Trade(
        role=role,
        own=tuple(own),
        theirs=tuple(chain.from_iterable(theirs)),
        is_agreed=any(side.agreed for side in sides),
        # A response is kept with the side that it answers.
        is_bound=any(response.agreed for side in their_sides for response in side.responses),
        change=drafts.get(their_role),
        earlier=(*withdrawn, *list_replaced(connection, institution, own)),
        given_up=given_up,
        has_asked=role in drafts,
        gets_paired=_gets_paired(role, cited, simulation),
    )


def _list_citations(messages: Group, role: Role, their_role: Role) -> list[tuple[str, str, Role, str]]:
    """List the broker, investor, author and reference of each earlier message that the messages name."""
    parties = messages[0].broker.lei or "", messages[0].investor.lei or ""
    # A firm cancels or replaces its own messages.
    citations = [(*parties, role, reference) for reference in withdrawn_references(messages)]
    # A response answers the counterparty's.
    answered = {message.answers for message in messages if isinstance(message, _Response)}
    citations += [(*parties, their_role, reference) for reference in answered]
    # A request to adopt the calculation may name either firm's.
    for message in messages:
        if isinstance(message, CalculationRequest) and message.adopts:
            citations += [(*parties, author, message.about) for author in Role]
    return citations


def _list_ids_with_partners(sides: Iterable[TradeSide]) -> list[str]:
    """List the ids of some sides, and of the sides that they are paired with."""
    return sorted({side_id for side in sides for side_id in (side.id, side.other) if side_id})


def _list_statements(sides: Iterable[TradeSide], author: Role) -> list[Group]:
    """List a firm's messages in force, by submission."""
    return [group for side in sides if side.role is author for _, group in side.list_messages()]


def _find_missing_originals(
    view: StoreReader, institution: str, messages: Group, own: Sequence[Group]
) -> list[Group]:
    """Find the submissions that messages cancel or replace and `own` lacks, as when they await the ledger."""
    in_force = {message.reference for message in chain.from_iterable(own)}
    originals = list[Group]()
    for reference in withdrawn_references(messages) - in_force:
        if original := next(find_submissions(view.connection, reference, institution, messages[0]), ()):
            originals.append(original)
    return originals


def _gets_paired(role: Role, cited: Iterable[TradeSide], simulation: MatchRun) -> bool:
    """Return whether the messages name an unpaired side of their sender, and the simulation has a pair."""
    ends_paired = any(side.other for side in simulation.sides)
    stood_alone = any(side.role is role and side.other is None for side in cited)
    return ends_paired and stood_alone


def _classify(trade: _Trade, messages: Group, foreseen: PredictedResult | None) -> Iterator[Act]:
    """Yield every kind of action that the messages amount to."""
    responses = [one for one in messages if isinstance(one, _Response)]
    own, new = figures_by_account(chain.from_iterable(trade.own)), figures_by_account(messages)
    is_refusal = not all(map(is_consent, responses))
    if is_refusal:
        yield Act.REFUSE
    yield from _classify_endings(trade, messages, is_refusal=is_refusal)
    if withdrawn_references(messages) or own.keys() & new.keys() or _affirms_over_own(trade, messages):
        yield Act.CORRECT
    if is_refusal:
        return
    if trade.change is not None:
        yield Act.CANCEL if trade.change.cancels else Act.CONSENT
    elif responses or _takes_their_figures(trade, messages, foreseen):
        if own or trade.given_up:
            yield Act.ACCEPT
        if not own or own.keys() < figures_by_account(trade.theirs).keys():
            yield Act.CONFIRM if trade.role is Role.BROKER else Act.AFFIRM


def _affirms_over_own(trade: _Trade, messages: Group) -> bool:
    """Return whether an affirmation overrides figures or terms that the sender has stated for a fund."""
    affirmed = {
        (one.answers, one.account and account_key(one.account))
        for one in messages
        if isinstance(one, Affirmation) and one.affirmed
    }
    own = defaultdict[str, list[Values]](list)
    for _, key, values in _iter_parts(chain.from_iterable(trade.own) if affirmed else ()):
        own[key].append(values)
    return any(
        all(any(values.get(name, value) != value for name, value in part.items()) for part in own[key])
        for reference, key, values in _iter_parts(trade.theirs if own else ())
        if key in own and not affirmed.isdisjoint({(reference, None), (reference, key)})
    )


def _iter_parts(messages: Iterable[Message]) -> Iterator[tuple[str, str, Values]]:
    """Yield the message's reference, the account and the compared values of each fund with amounts."""
    for one in messages:
        if isinstance(one, Calculated):
            for fund in one.funds:
                yield (
                    one.reference,
                    account_key(fund.account),
                    terms_values(one.terms) | figures_of(fund).values,
                )


def _classify_endings(trade: _Trade, messages: Group, *, is_refusal: bool) -> Iterator[Act]:
    """Yield the kinds that reject, cancel or pair a trade. Rules for `cancel` or `correct` hold a dispute."""
    if is_refusal and trade.change is None:
        yield from (Act.DISPUTE, Act.CANCEL, Act.CORRECT)
    if cancelled := {one.cancels for one in messages if isinstance(one, Cancellation)}:
        yield Act.CANCEL
        stated = {one.reference for one in chain.from_iterable(trade.own) if not isinstance(one, _Answer)}
        ends_trade = trade.is_agreed or not stated.isdisjoint(cancelled)
        yield Act.WITHDRAW if ends_trade and not trade.has_asked else Act.RETRACT
    if trade.gets_paired:
        yield Act.PAIR
    known = [None, *(one for message in chain.from_iterable(trade.own) for one in list_settlements(message))]
    if trade.is_agreed and any(one not in known for message in messages for one in list_settlements(message)):
        yield Act.REINSTRUCT


def _takes_their_figures(trade: _Trade, messages: Group, foreseen: PredictedResult | None) -> bool:
    """Return whether the messages adopt counterparty figures that the sender had not yet agreed to."""
    if trade.is_agreed:
        return False
    if all(isinstance(one, Cancellation) for one in messages):
        return foreseen is PredictedResult.AGREES  # another message of the sender takes the place
    own, new, theirs = (
        _nets(figures_by_account(each)) for each in (chain.from_iterable(trade.own), messages, trade.theirs)
    )
    if (new & theirs) - own:
        return True
    if withdrawn_references(messages):  # where the matching cannot tell yet, the correction may end the break
        return bool(trade.theirs) and foreseen is not PredictedResult.DIFFERS
    return bool(theirs) and (
        foreseen is PredictedResult.AGREES or (foreseen is PredictedResult.FITS and bool(new))
    )


def _nets(parts: Parts) -> set[tuple[str, str, Decimal]]:
    return {(key, net.currency, net.amount) for key, funds in parts.items() for net in _net_amounts(funds)}


def _net_amounts(funds: Iterable[FundFigures]) -> Iterator[Money]:
    """Yield each fund's net amount, also in its settlement currency."""
    for fund in funds:
        yield fund.net
        if fund.settlement_amount is not None:
            yield fund.settlement_amount.net


def _amounts(trade: _Trade, messages: Group) -> _Amounts:
    """Return the largest value that the whole trade has for the sender, before or after the messages."""
    withdrawn, before = withdrawn_references(messages), tuple(chain.from_iterable(trade.own))
    kept = (group for group in trade.own if not any(one.reference in withdrawn for one in group))
    versions = [before, (*chain.from_iterable(kept), *messages)]
    responds = any(isinstance(one, _Response) for one in messages)
    if responds or trade.is_agreed or trade.is_bound or not any(map(figures_by_account, versions)):
        versions.append(trade.theirs)
    if trade.change is not None:
        replaced = withdrawn_references(trade.change.messages)
        versions.append((*(m for m in trade.theirs if m.reference not in replaced), *trade.change.messages))
    return _largest(*map(_value, versions)) if any(map(figures_by_account, versions)) else {}


def _peak_value(trade: _Trade) -> _Amounts:
    """Return the trade's value with the largest amount that the sender has ever stated for each fund.

    So correcting one fund after another to below a threshold does not free the acceptance that follows.
    """
    accounts = figures_by_account(chain(*trade.own, trade.theirs)).keys()
    peaks = defaultdict[str, dict[str, Decimal]](dict)
    for group in (tuple(chain(*trade.own)), *trade.earlier):
        for key, funds in figures_by_account(group).items():
            for currency, value in _totals(funds).items() if key in accounts else ():
                peaks[currency][key] = max(value, peaks[currency].get(key, value))
    return {currency: total(one.values()) for currency, one in peaks.items()}


def _unconfirmed_value(messages: Group) -> _Amounts:
    """Return quantity times price of a block of which only some funds have amounts; else nothing."""
    block, funds = last_block(messages), chain.from_iterable(figures_by_account(messages).values())
    is_partial = block is not None and total(fund.quantity for fund in funds) < block.quantity
    return _block_value(block) if is_partial else {}


def _value(messages: Group) -> _Amounts:
    """Return the totals of the net amounts; without any, quantity times price."""
    funds = chain.from_iterable(figures_by_account(messages).values())
    return _totals(funds) or _block_value(last_block(messages))


def _block_value(block: BlockFigures | None) -> _Amounts:
    return {block.price.currency: abs(block.quantity * block.price.value)} if block is not None else {}


def _largest(*values: _Amounts) -> _Amounts:
    """Return the largest amount in each currency."""
    return {code: max(one[code] for one in values if code in one) for code in set(chain(*values))}


def _totals(funds: Iterable[FundFigures]) -> dict[str, Decimal]:
    """Add up funds' net amounts by currency."""
    nets = defaultdict[str, list[Decimal]](list)
    for net in _net_amounts(funds):
        nets[net.currency].append(abs(net.amount))
    return {currency: total(amounts) for currency, amounts in nets.items()}
