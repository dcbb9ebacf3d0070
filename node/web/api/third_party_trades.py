"""Trades as a third party may see them: only what its drop copies and results contain.

The view is rebuilt result by result, by the rules of node.pipeline.outbound.third_party.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import chain

from canonical.contracts.facade import Spoken, Stating, account_of, block_values, stated_in
from canonical.message import Message, Role, whole_reference
from canonical.result import BlockState, Result, Source
from canonical.trade_ids import plain_id
from node.pipeline.clients.permissions import DropCopyScope
from node.pipeline.contracts.finality import FINAL
from node.pipeline.history.agreed_trades import load_agreed
from node.pipeline.history.generations import find_uti_scope
from node.pipeline.history.short_references import find_aliased_references
from node.pipeline.history.trade_results import is_reply_only, read_history
from node.pipeline.outbound.confirmation_copies import load_plan
from node.pipeline.outbound.third_party import (
    build_third_party_answer,
    filter_for_third_party,
    is_agreed_by_both,
    iter_other_copies,
    takes_confirmations,
)
from node.pipeline.trade_view.statements import SaidLine, SaidOfTrade
from node.pipeline.trade_view.trade_ids import find_parties, find_trade_start
from node.reporting.inspection.released_state import ReleasedState
from node.reporting.inspection.security_names import bond_terms_of
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.inspection.trades import find_trade_ids, list_mismatched_fields
from node.web.api.trade_models import Agreement, ListedTrade, TradeShown, build_agreement, list_fund_states


def build_third_party_trade(
    view: StoreReader, copy_scope: DropCopyScope, name: str, standing: Sequence[SaidOfTrade]
) -> TradeShown | None:
    """Build a third party's view of a trade; None if nothing was reported to it.

    standing: the counterparty's current messages, for a third party that gets its copies immediately.
    """
    state, agreed = _reported_state(view, copy_scope, name)
    if copy_scope.at_once:
        statements = tuple(_without_digest(one) for one in standing if one.message.kind in copy_scope.copies)
    else:
        statements = tuple(_copied(view, copy_scope, agreed)) if agreed is not None else ()
    telling = state.last or next(iter(statements), None)
    if telling is None:
        return None
    agreement = _load_agreement(view, copy_scope, agreed, statements) if agreed is not None else None
    return TradeShown(
        trade=_listed(view, copy_scope, name, state, statements, agreement),
        terms=telling.terms,
        broker_said=statements if copy_scope.role is Role.INVESTOR else (),
        investor_said=statements if copy_scope.role is Role.BROKER else (),
        block_differences=state.block_differences,
        funds=list_fund_states(state, find_uti_scope(view.connection, view.network.id.hex(), state.last)),
        calculation=state.calculation,
        problems=(),
        change=None,
        candidates=(),
        also=(),
        agreed=agreement,
    )


def find_candidate_trades(view: StoreReader, reference: str, of: str) -> list[str]:
    """List the ids of an institution's trades that a reference, or a per-fund copy's, may name."""
    names = (reference, whole_reference(reference)[0])
    return list(dict.fromkeys(trade for name in names for trade in find_trade_ids(view, name, of)))


def is_known_reference(view: StoreReader, shown: TradeShown, reference: str) -> bool:
    """Return whether a third party knows a trade by this reference. Other funds' do not count."""
    trade = shown.trade
    known_names = {trade.trade, plain_id(trade.trade), *trade.broker_references, *trade.investor_references}
    known_names |= {whole_reference(name)[0] for name in known_names}
    return not known_names.isdisjoint((reference, *find_aliased_references(view.connection, reference)))


def _reported_state(
    view: StoreReader, copy_scope: DropCopyScope, name: str
) -> tuple[ReleasedState, Result | None]:
    """Return the state reported to a third party, and the last result while the sides agree.

    A party that gets only copies learns of the agreement from them, and sees nothing once it ends.
    """
    state, agreed = ReleasedState(), None
    for result, finality in read_history(view.connection, name):
        known = filter_for_third_party(view.connection, copy_scope, result) if finality == FINAL else None
        if known is None:
            continue
        if agreed is None or not is_reply_only(known):
            agreed = known if is_agreed_by_both(known) else None
        if copy_scope.results:
            state.add(known, FINAL)
        else:
            state = ReleasedState()
            if agreed is not None and not copy_scope.at_once:
                state.add(_without_results(agreed), FINAL)
    return state, agreed


def _without_results(agreed: Result) -> Result:
    block = BlockState(status=agreed.block.status)
    return agreed.model_copy(update={"block": block, "funds": (), "calculation": None})


def _copied(view: StoreReader, copy_scope: DropCopyScope, agreed: Result) -> Iterator[SaidOfTrade]:
    """Yield the counterparty's messages behind an agreed trade, as far as the third party gets copies."""
    other = Role.BROKER if copy_scope.role is Role.INVESTOR else Role.INVESTOR

    def wanted(messages: Sequence[Message]) -> Sequence[Message]:
        return [message for message in messages if message.kind in copy_scope.copies]

    for message in (
        *iter_other_copies(view.connection, copy_scope, agreed, wanted),
        *_list_confirmations(view, copy_scope, agreed),
    ):
        if isinstance(message, Stating):
            source = Source(author=other, kind=message.kind, reference=message.reference, raw="")
            stated = stated_in(Spoken(message, other, source, "", 0, 0, ""), message)
            lines = [(account_of(line.account), line.reference, line.figures.values) for line in stated.lines]
            yield SaidOfTrade(
                message=source,
                terms=message.terms,
                block=stated.statement.block,
                funds=tuple(SaidLine(account=a, reference=r, values=v) for a, r, v in lines),
            )


def _list_confirmations(view: StoreReader, copy_scope: DropCopyScope, agreed: Result) -> Iterator[Message]:
    """Yield the confirmations that a third party holds, without the lines that were replaced since."""
    held = (
        load_plan(view.connection, copy_scope, agreed).held.values()
        if takes_confirmations(copy_scope)
        else ()
    )
    counts = Counter(line.message.reference for line in held)
    for line in held:
        if counts[line.message.reference] < len(line.message.funds):
            yield line.alone()
        elif line.number == 0:
            yield line.message


def _load_agreement(
    view: StoreReader, copy_scope: DropCopyScope, agreed: Result, statements: Sequence[SaidOfTrade]
) -> Agreement | None:
    """Load the agreed figures for a third party that has amounts, and learns which of them apply."""
    has_amounts = any("net" in line.values for one in statements for line in one.funds)
    if not has_amounts or not (
        copy_scope.results or (takes_confirmations(copy_scope) and not copy_scope.at_once)
    ):
        return None
    return build_agreement(load_agreed(view.connection, agreed), copy_scope.funds)


def _without_digest(statement: SaidOfTrade) -> SaidOfTrade:
    """Remove the digest of the raw bytes, which a drop copy does not contain."""
    return statement.model_copy(update={"message": statement.message.model_copy(update={"raw": ""})})


def _listed(
    view: StoreReader,
    copy_scope: DropCopyScope,
    name: str,
    state: ReleasedState,
    statements: tuple[SaidOfTrade, ...],
    agreement: Agreement | None,
) -> ListedTrade:
    """Build a trade's list entry, with block figures only if a drop copy has them."""
    last = state.last
    terms = last.terms if last is not None else statements[0].terms
    own, others = _references(copy_scope, last)
    others = tuple(dict.fromkeys(one.message.reference for one in statements)) or others
    block = next((one.block for one in statements if one.block), None) or {}
    if block and agreement is not None and agreement.block is not None:
        block = block_values(agreement.block)
    sides = find_parties(view.connection, name)
    assert sides is not None, "something was heard of it"
    broker, investor = sides
    opening = find_trade_start(view.connection, name)
    changed = last.position if last is not None else None
    funds = list(chain(*state.funds.values()))
    named = len({line.account for one in statements for line in one.funds})
    return ListedTrade(
        trade=name,
        status=state.status,
        block=state.block.status,
        broker=view.name_of(broker),
        investor=view.name_of(investor),
        side=terms.side,
        isin=terms.instrument.isin,
        japan_code=terms.instrument.japan_code,
        trade_date=terms.trade_date,
        settlement_date=terms.settlement_date,
        quantity=block.get("quantity"),
        price=block.get("price"),
        currency=block.get("currency"),
        bond=bond_terms_of(view.network_state, terms.instrument.isin, terms.bond),
        funds_matched=last.funds_matched if last is not None else 0,
        funds_total=(last.funds_total or len(funds)) if last is not None else named,
        differing=list_mismatched_fields(state.status, state.block, state.standing, funds),
        broker_references=others if copy_scope.role is Role.INVESTOR else own,
        investor_references=own if copy_scope.role is Role.INVESTOR else others,
        opened=opening[0] if opening is not None else changed or 0,
        changed=changed,
        waiting=last.waiting if last is not None else None,
        broker_lei=broker,
        investor_lei=investor,
        finality=state.finality,
        awaited=False,
    )


def _references(copy_scope: DropCopyScope, last: Result | None) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """Return the institution's and the counterparty's references, as a result reports them."""
    if last is None or not last.block.sources:
        return (), ()
    answer = build_third_party_answer(copy_scope, last)
    own = dict.fromkeys(source.reference for source in answer.to if source.author is copy_scope.role)
    others = (source.reference for source in answer.to if source.author is not copy_scope.role)
    return tuple(own), tuple(dict.fromkeys((*others, *answer.theirs)))
