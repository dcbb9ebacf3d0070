"""Describe the trades of a dry run, each with the differences that the matching has found."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from decimal import Decimal
from typing import Final

from canonical.amounts import plain, total
from canonical.diagnosis.cause import Diagnosis
from canonical.difference_words import explained
from canonical.message import AllocationInstruction, Cancellation, Message, Role
from canonical.release.comparison import compare_terms
from canonical.result import Difference, Result, Status, TradeStatus, is_settlement_detail, is_told_alone
from canonical.settlement.annotations import list_parts
from node.operations.rehearsal.stand_in import TradeMessage, get_sender, list_current_results
from node.operations.translation.implied_codes import ImpliedCodes
from node.operations.translation.placeholders import BICS
from node.operations.translation.results import FieldDifference, Statement, TradeMatch, Verdict
from node.operations.translation.stated_amounts import compare_stated_amounts
from node.pipeline.history.sides import iter_open_sides, list_messages_in_force, load_side
from node.pipeline.preview.dry_run import DryRun
from node.pipeline.trade_view.pairing import find_near_match
from node.pipeline.trade_view.trade_ids import resolve_trade_id

_Sides = dict[Role, list[TradeMessage]]
_LACKS_FUND: Final = "only one side has this fund; a node would also know a broker's alias for it"


class ComparedTrades:
    """Follows a dry run. statements: its messages as they were read, with their own firms."""

    def __init__(self, run: DryRun, statements: Sequence[Statement], codes: ImpliedCodes) -> None:
        self._run, self._codes = run, codes
        self._originals = {
            (message.kind, message.reference): message
            for statement in reversed(statements)  # a second use of a reference is rejected
            for message in reversed(statement.messages)
            if isinstance(message, TradeMessage)
        }
        self._statements = {
            (message.kind, message.reference): each
            for each in reversed(statements)
            for message in each.messages
        }
        self._changes = {
            (each.sender, earlier): each.messages[0]
            for each in statements
            if (earlier := get_superseded(each.messages[0]))
        }
        self._cancelled = [
            message
            for message in reversed(self._originals.values())
            if isinstance(self._get_change(message), Cancellation)
        ]
        self._seen = set[str]()
        self._by_fund = defaultdict[str, dict[str, list[FieldDifference]]](dict)

    def take_results(self) -> None:
        """Note the latest results. Call it after each message: a result has only the funds that changed."""
        for result in self._run.results.values():
            if result.id in self._seen:
                continue
            self._seen.add(result.id)
            changed = defaultdict[str, list[FieldDifference]](list)
            for fund in result.funds:
                changed[fund.account.code] += _explain(fund.differences, result.diagnosis, fund.account.code)
            self._by_fund[result.trade] |= changed

    def describe(self) -> Iterator[TradeMatch]:
        """Yield the paired trades, and then the others."""
        connection, results = self._run.connection, list_current_results(self._run)
        open_trades = [resolve_trade_id(connection, side.id) for side in iter_open_sides(connection)]
        lone = dict[str, _Sides]()
        for name in dict.fromkeys((*results, *open_trades)):
            sides = self._load_sides(name)
            if len(sides) == len(Role):
                yield self._describe_paired(results[name], sides)
            elif sides and name in results and results[name].status is TradeStatus.MATCH_AGREED:
                yield self._build_trade(sides, "agreed", [*self._compare_statuses(sides)])  # by affirmation
            elif sides:
                lone[name] = sides
        yield from self._describe_unpaired(lone)

    def _load_sides(self, name: str) -> _Sides:
        connection, sides = self._run.connection, _Sides()
        first = load_side(connection, name)
        for side in filter(None, (first, first and load_side(connection, first.other))):
            for _, messages in list_messages_in_force(connection, side):
                for message in messages:
                    if isinstance(message, TradeMessage):
                        sides.setdefault(get_sender(message), []).append(message)
        return sides

    def _describe_paired(self, result: Result, sides: _Sides) -> TradeMatch:
        firms = [*self._compare_firms(sides)]
        broker, investor = (_sum_funds(sides[role]) for role in Role)
        differences = [*firms, *_explain(result.block.differences, result.diagnosis, None)]
        of_block = {(each.field, each.broker, each.investor) for each in differences}
        missing = [*self._compare_presumed_securities(sides)]
        for fund in broker | investor:
            found = self._by_fund[result.trade].get(fund, ())
            differences += (
                each for each in found if (each.field, each.broker, each.investor) not in of_block
            )
            if broker and not found and not (fund in broker and fund in investor):
                missing.append(
                    FieldDifference(
                        fund, "quantity", broker.get(fund, ""), investor.get(fund, ""), _LACKS_FUND
                    )
                )
        # The matching compares an average price only once the broker's funds make up the block.
        if missing and result.block.status is Status.UNMATCHED:
            prices = (each for each in _compare_outlines(sides) if each.field in ("price", "currency"))
            missing += (replace(each, explanation="not matched until all funds are there") for each in prices)
        keys = ((message.kind, message.reference) for own in sides.values() for message in own)
        statements = dict.fromkeys(self._statements[key] for key in keys if key in self._statements)
        reported = {(each.fund, each.field) for each in differences}
        differences += (
            each for each in compare_stated_amounts([*statements]) if (each.fund, each.field) not in reported
        )
        differences += self._compare_statuses(sides)
        verdict: Verdict
        # The dry run has only two firms. A node would never bring these messages together.
        if firms:
            verdict = "unpaired"
        elif result.status is TradeStatus.MATCH_AGREED and not differences:
            verdict = "incomplete" if missing else "agreed"
        elif result.status is not TradeStatus.PENDING or differences:
            verdict = "differs"
        else:
            verdict = "incomplete" if missing else "consistent"
        return self._build_trade(sides, verdict, [*differences, *missing])

    def _describe_unpaired(self, lone: dict[str, _Sides]) -> Iterator[TradeMatch]:
        """Show each trade beside its near match, or beside the only trade that the other side has left."""
        is_single_pair = sorted(role for sides in lone.values() for role in sides) == sorted(Role)
        while lone:
            name = next(iter(lone))
            sides, partner = lone.pop(name), find_near_match(self._run.connection, name)
            differences = []
            if partner and partner.trade in lone:
                sides |= lone.pop(partner.trade)
                differences = _explain(partner.apart, None, None)
            elif is_single_pair:
                sides |= lone.popitem()[1]
                differences = [*_compare_outlines(sides)]
            differences = [
                replace(each, explanation="the matching pairs trades by this") for each in differences
            ]
            if len(sides) == 1:
                sides = self._find_cancelled(sides) | sides
            yield self._build_trade(sides, "unpaired", [*differences, *self._compare_statuses(sides)])

    def _find_cancelled(self, sides: _Sides) -> _Sides:
        """Find the cancelled messages that have a lone trade's security, side and trade date."""
        [messages] = sides.values()
        terms, found = messages[0].terms, _Sides()
        for message in self._cancelled:
            other = self._codes.restate_terms(message.terms)
            if (other.instrument.isin, other.side, other.trade_date) == (
                terms.instrument.isin,
                terms.side,
                terms.trade_date,
            ):
                found.setdefault(get_sender(message), []).append(message.model_copy(update={"terms": other}))
        return found

    def _compare_statuses(self, sides: _Sides) -> Iterator[FieldDifference]:
        """Report the messages of a trade that their sender has since cancelled or replaced."""
        statuses = dict[Role, str]()
        for role, messages in sides.items():
            for message in messages:
                change = self._get_change(message)
                if isinstance(change, Cancellation):
                    fund = f" for {change.account.code}" if change.account else ""
                    statuses[role] = f"cancelled by {change.reference}{fund}"
                elif change and change.reference != message.reference:
                    statuses[role] = f"replaced by {change.reference}"
        if statuses:
            broker, investor = (statuses.get(role, "live" if role in sides else "") for role in Role)
            yield FieldDifference("", "status", broker, investor)

    def _get_change(self, message: TradeMessage) -> Message | None:
        return self._changes.get((get_sender(message), message.reference))

    def _compare_firms(self, sides: _Sides) -> Iterator[FieldDifference]:
        """Compare the firms where both sides name them by BIC, or both by LEI."""
        for role in Role:
            firms = [[getattr(self._get_original(each), role.value) for each in sides[side]] for side in Role]
            bics = [{firm.bic[:8] for firm in own if firm.bic} - {BICS[role]} for own in firms]
            leis = [{firm.lei for firm in own if firm.lei} for own in firms]
            for broker, investor in (bics, leis):
                if broker and investor and broker != investor:
                    names = ", ".join(sorted(broker)), ", ".join(sorted(investor))
                    yield FieldDifference("", role.value, *names, "the two sides name different firms")

    def _compare_presumed_securities(self, sides: _Sides) -> Iterator[FieldDifference]:
        """Report codes that the dry run has taken for one security, without evidence in the messages."""
        if len({own[0].terms.instrument.isin for own in sides.values()}) > 1:
            return  # the matching reports these
        stated = [self._get_original(sides[role][0]).terms for role in Role]
        if len(set(map(self._codes.identify, stated))) > 1:
            broker, investor = (
                terms.instrument.isin or terms.instrument.japan_code or "" for terms in stated
            )
            yield FieldDifference(
                "", "instrument", broker, investor, "not compared: a node looks the code up"
            )

    def _get_original(self, message: TradeMessage) -> TradeMessage:
        return self._originals.get((message.kind, message.reference), message)

    def _build_trade(
        self, sides: _Sides, verdict: Verdict, differences: Sequence[FieldDifference]
    ) -> TradeMatch:
        description = describe_trade(sides.get(Role.INVESTOR) or sides[Role.BROKER])
        broker, investor = (
            tuple(dict.fromkeys(each.reference for each in sides.get(role, ()))) for role in Role
        )
        return TradeMatch(description, verdict, broker, investor, tuple(dict.fromkeys(differences)))


def describe_trade(messages: Sequence[TradeMessage]) -> str:
    """Describe the trade of one side's messages: "buy 1000 of US0378331005 on 2027-01-06"."""
    terms, quantity = messages[0].terms, _outline(messages)["quantity"]
    security = terms.instrument.isin or terms.instrument.japan_code
    return f"{terms.side.value} {quantity} of {security} on {terms.trade_date}"


def get_superseded(message: Message) -> str | None:
    """Return the reference that a message cancels or replaces."""
    return message.cancels if isinstance(message, Cancellation) else message.replaces


def _explain(
    differences: tuple[Difference, ...], diagnosis: Diagnosis | None, fund: str | None
) -> list[FieldDifference]:
    found = []
    for difference in explained(differences, diagnosis, fund):
        # A node takes settlement details that a message lacks from the SSIs.
        if is_told_alone(difference) and not (difference.broker and difference.investor):
            continue
        explanation = difference.explanation
        if difference.expected is not None:
            explanation = f"the rest of the trade gives {difference.expected}"
        elif is_told_alone(difference):
            explanation = "it does not prevent the match" + (
                ", but can fail settlement" if is_settlement_detail(difference) else ""
            )
        elif difference.within:
            explanation = "within tolerance"
        found.append(
            FieldDifference(fund or "", difference.field, difference.broker, difference.investor, explanation)
        )
    return found


def _sum_funds(messages: Sequence[TradeMessage]) -> dict[str, str]:
    """Return each fund's quantity. An asset manager's figures repeat its allocation."""
    kinds = [message.kind for message in messages if list_parts(message)]
    quantities = defaultdict[str, list[Decimal]](list)
    for message in messages:
        for part in list_parts(message) if message.kind in kinds[:1] else ():
            quantities[part.account.code].append(part.quantity)
    return {fund: plain(total(parts)) for fund, parts in quantities.items()}


def _outline(messages: Sequence[TradeMessage]) -> dict[str, str]:
    """Return the figures and links by which a side's trade is paired."""
    allocations = [message for message in messages if isinstance(message, AllocationInstruction)]
    blocks = [message.block for message in messages if message.block]
    parts = blocks[:1] or [fund for message in messages for fund in getattr(message, "funds", ())]
    return {
        "quantity": plain(total(part.quantity for part in parts)),
        "price": plain(parts[0].price.value),
        "currency": parts[0].price.currency,
        **({"investor_block": allocations[-1].reference} if allocations else {}),
        **{link.kind.value: link.value for message in messages for link in message.links},
    }


def _compare_outlines(sides: _Sides) -> Iterator[FieldDifference]:
    for deviation in compare_terms(sides[Role.BROKER][0].terms, sides[Role.INVESTOR][0].terms):
        yield FieldDifference("", *deviation[:3])
    broker, investor = (_outline(sides[role]) for role in Role)
    for field, value in broker.items():
        if investor.get(field, value) != value:
            yield FieldDifference("", field, value, investor[field])
