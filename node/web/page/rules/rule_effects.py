"""The effects of proposed rules, for their review: the trades that go on, their money, and lost checks."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from decimal import Decimal
from itertools import islice
from typing import Final, NamedTuple

from adapters.messages import CodedText
from canonical.amounts import difference, total
from canonical.result import Result, TradeStatus
from canonical.rules import Rules
from node.consortium.network_state.market_rules import has_tokyo_time
from node.core.rules.document import RulesDocument
from node.core.rules.rounding_term import describe_loss
from node.core.rules.rule_cures import describe_rule_cure, find_added_cure
from node.pipeline.trade_view.own_terms import role_in
from node.pipeline.trade_view.rules_preview import preview_rematch
from node.pipeline.trade_view.trade_summary import TradeSummary
from node.reporting.breaks.base.queue_models import total_by_currency
from node.reporting.breaks.open_trades.signed_tariff import read_stated_funds
from node.reporting.inspection.store_reader import StoreReader

ENTRIES_MAX: Final = 10  # of the rematch, in one review


class ReleasedTrade(NamedTuple):
    """A trade that the rules would agree. net: None if it is withheld, or a trust bank has yet to affirm.

    own: the net amount that the viewer has stated, if any.
    """

    trade: TradeSummary
    reference: str
    net: Decimal | None = None
    own: Decimal | None = None
    currency: str = ""

    @property
    def difference(self) -> Decimal | None:
        """The amount that would settle, less the viewer's own."""
        return None if self.net is None or self.own is None else difference(self.net, self.own)


@dataclass(slots=True)
class RuleEffects:
    """The effects of rules. unchecked, withdrawn: the cures that they add and remove, in plain words."""

    unchecked: Sequence[CodedText] = ()
    withdrawn: Sequence[CodedText] = ()
    released: list[ReleasedTrade] = field(default_factory=list)
    is_complete: bool = True

    @property
    def totals(self) -> dict[str, str]:
        """The net amounts of purchases and sales together, by currency."""
        return total_by_currency((one.currency, one.net) for one in self.released if one.net is not None)

    @property
    def differences(self) -> dict[str, str]:
        """The sizes of all differences from the viewer's amounts, by currency."""
        return total_by_currency((one.currency, abs(gap)) for one in self.released if (gap := one.difference))


def find_effects(
    store: StoreReader,
    document: RulesDocument,
    firm: str,
    replaced: Sequence[Rules],
    trades: Mapping[str, ReleasedTrade],
) -> RuleEffects:
    """Compare a document with the rules that it replaces, and try it on the open trades that it covers."""
    new = document.rules
    added = (one for old in replaced for one in find_added_cure(old, new).tolerances)
    is_in_tokyo = has_tokyo_time(store.network_state.now, document.from_trade_date)
    loss = describe_loss(new, added, is_in_tokyo=is_in_tokyo)
    effects = RuleEffects(
        unchecked=[*loss, *_describe_additions((old, new) for old in replaced)],
        withdrawn=_describe_additions((new, old) for old in replaced),
    )
    # An automatic step would show the counterparty's amounts to a firm that has not stated its own.
    is_withheld = any(one.agreeing.speaks_first for one in replaced) and not new.agreeing.speaks_first
    days = sorted({one.trade.trade_date for one in trades.values()})
    entries = preview_rematch(store.connection, store.network_state, document, days)
    for result in (one for results in islice(entries, ENTRIES_MAX) for one in results):
        if result.trade in trades and (result.status is TradeStatus.MATCH_AGREED or result.waiting):
            one = trades[result.trade]
            effects.released.append(one if is_withheld else _with_amounts(store, one, result, firm))
    effects.is_complete = next(entries, None) is None
    return effects


def _describe_additions(changes: Iterable[tuple[Rules, Rules]]) -> list[CodedText]:
    """Describe the cures that the second rules of each pair have beyond the first."""
    texts = (text for old, new in changes for text in describe_rule_cure(find_added_cure(old, new)))
    return list(dict.fromkeys(texts))


def _with_amounts(store: StoreReader, one: ReleasedTrade, result: Result, firm: str) -> ReleasedTrade:
    if result.agreed is None:
        return one
    nets, role = [part.figures.net for part in result.agreed.parts], role_in(one.trade, firm)
    stated = read_stated_funds(store.connection, one.trade.id, role).get(role, [])
    own = total(fund.net.amount for fund in stated) if len(stated) == len(nets) else None
    return one._replace(net=total(net.amount for net in nets), own=own, currency=nets[0].currency)
