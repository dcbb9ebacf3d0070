"""The trust bank's affirmation, which the rules can require in addition to the two sides' agreement."""

from dataclasses import replace
from datetime import datetime
from typing import Final

from canonical.contracts.matching.engine.comparison import BREAKS, Comparison, add_breaks
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.storage import Response, account_key
from canonical.contracts.matching.engine.trade import Trade
from canonical.message import Kind
from canonical.result import Awaited, Difference, FundState, Status, TradeStatus, Waiting
from canonical.trade import MatchingModel

_TWO_SIDED: Final = (MatchingModel.BILATERAL, MatchingModel.OWN_ACCOUNT)


def needs_trust_bank(trade: Trade) -> bool:
    """Return whether the rules ask the trust bank, and the stated matching models do not all leave it out."""
    if not trade.rules.agreeing.trust_bank_affirms:
        return False
    models = [
        one.terms.matching_model for side in trade.sides for one in side.headers if one.terms.matching_model
    ]
    return not models or any(model not in _TWO_SIDED for model in models)


def is_from_trust_bank(response: Response) -> bool:
    """Return whether a response comes from the trust bank. It never counts as the investor's."""
    return response.source.kind is Kind.TRUST_BANK_AFFIRMATION


def collect_affirmations(broker: TradeSide) -> dict[str, list[Response | None]]:
    """Return the trust bank's last response to each of the broker's lines, by account."""
    last = {
        (one.answers, number): one
        for one in broker.responses
        if is_from_trust_bank(one)
        for number in one.lines
    }
    found: dict[str, list[Response | None]] = {}
    for statement in broker.statements:
        for number, line in statement.lines.items():
            found.setdefault(line.account, []).append(last.get((statement.source, number)))
    return found


def include_trust_bank(trade: Trade, found: Comparison) -> Comparison:
    """Let a trade wait for the trust bank's affirmations, and make its rejections breaks."""
    if trade.broker.side is None or not needs_trust_bank(trade):
        return found
    responses = collect_affirmations(trade.broker.side)
    funds = tuple(
        _include(fund, responses[key]) if (key := account_key(fund.account)) in trade.broker.parts else fund
        for fund in found.funds
    )
    if found.status not in BREAKS and any(fund.status is Status.MISMATCHED for fund in funds):
        return replace(found, funds=funds, status=TradeStatus.MISMATCHED)
    if found.status is not TradeStatus.MATCH_AGREED or all(fund.status.is_matched for fund in funds):
        return replace(found, funds=funds)
    day, now = trade.terms.trade_date, trade.context.local_time
    until = next((at for at in trade.rules.deadlines.remind_at if datetime.combine(day, at) > now), None)
    return replace(
        found, funds=funds, status=TradeStatus.PENDING, waiting=Waiting(of=Awaited.TRUST_BANK, until=until)
    )


def _include(fund: FundState, responses: list[Response | None]) -> FundState:
    given = [one for one in responses if one is not None]
    fund = fund.model_copy(update={"sources": (*fund.sources, *dict.fromkeys(one.source for one in given))})
    rejections = tuple(
        Difference(field="affirmation", broker="", investor=reason, refused_by=Awaited.TRUST_BANK)
        for reason in dict.fromkeys(one.reason for one in given if not one.agreed)
    )
    if not rejections and fund.status.is_matched and len(given) < len(responses):
        return fund.model_copy(update={"status": Status.UNMATCHED, "awaits": Awaited.TRUST_BANK})
    return add_breaks(fund, rejections)
