"""Play messages through a matching version in memory, and run the release check on what they agree."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from canonical.agreed.builder import build_agreed
from canonical.agreed.from_messages import rebuild_trade
from canonical.agreed.record import AgreedTrade
from canonical.contracts import WITH_AGREED_TRADE
from canonical.contracts.state import Entry
from canonical.release.check import ReleaseCheck
from canonical.release.evidence import Evidence
from canonical.release.finding import Finding
from canonical.release.signed_rules import TradeRules
from canonical.result import AnyOutcome, Rejection, Result, TradeStatus
from canonical.rules.reading import read_rules
from canonical.rules.spread import Remainder
from canonical.settlement.agreed import AgreedFund, add_settlement_details
from canonical.submission import Submission
from node.pipeline.history.agreed_trades import states_agreement
from scenes.trading.trades import Replica


@dataclass(frozen=True)
class Agreement:
    """The inputs of the release check for one agreed trade."""

    record: AgreedTrade
    evidence: Evidence
    rules: TradeRules

    def check(self) -> dict[str, Finding]:
        """Return the finding of each held fund, by its code."""
        check = ReleaseCheck(self.record, self.evidence, self.rules)
        return {fund.account.code: found for fund in self.record.funds if (found := check.check_fund(fund))}


def iter_agreements(
    replica: Replica, accepted: list[Submission], last: Submission, outcomes: tuple[AnyOutcome, ...]
) -> Iterator[Agreement]:
    """Yield the trades that the last submission has agreed, and add it to `accepted` unless rejected."""
    if outcomes and not isinstance(outcomes[0], Rejection):
        accepted.append(last)
    entry = Entry(replica.position, last, replica.time, replica.calendars, (), (), replica.securities)
    remainder = Remainder.LARGEST_FUND if replica.contract == "matching/1" else Remainder.LARGER_FRACTION
    for result in outcomes:
        if (
            isinstance(result, Result)
            and result.status is TradeStatus.MATCH_AGREED
            and states_agreement(result)
        ):
            is_attested, signed = replica.contract in WITH_AGREED_TRADE, replica.rules
            named = replace(result, contract=replica.contract)
            record = result.agreed if is_attested else build_agreed(replica.view, named, entry, signed)
            if is_attested and record is None:
                continue  # no new revision
            assert record is not None
            if is_attested:
                signed = read_rules(signed, record.block.price.currency, is_in_tokyo=True)
            security = record.terms.security_terms or replica.securities.get(
                result.terms.instrument.isin or ""
            )
            rules = TradeRules(
                signed,
                follows_amendments=is_attested,
                security=security,
                calendars=replica.calendars,
                remainder=remainder,
            )
            yield Agreement(record, Evidence(result, accepted), rules)


def rebuild_funds(
    result: Result, submissions: Sequence[Submission], earlier: Sequence[Submission] = ()
) -> tuple[AgreedFund, ...]:
    """Rebuild an agreed trade's funds from its messages, with both sides' settlement details."""
    record = rebuild_trade(result, (*earlier, *submissions))
    assert record is not None
    return add_settlement_details(record.funds, result, submissions, earlier)
