"""Decides which of the settlement details that matching reports as missing are a trade's own problem.

Matching sees only the current statements. A detail may come from elsewhere, as a guest's does from the SSI
that its sponsor has approved, or be a gap of an SSI, which `ssi_gaps` reports once for all trades.
"""

import sqlite3
from collections.abc import Container, Iterator

from canonical.contracts.facade import account_key
from canonical.guest_ids import is_guest_id
from canonical.message import Role
from canonical.result import Difference, FundState, Result, Status, TradeStatus
from canonical.settlement.agreed import add_settlement_details
from canonical.settlement.conditions import flatten_settlement
from canonical.settlement.disclosed_ssis import build_draft, name_fund
from canonical.settlement.next_step import Standing
from canonical.settlement.standing_details import StandingDetail
from canonical.settlement.would_fail import can_fail_settlement, knows_best
from canonical.trade import Settlement
from node.consortium.securities.trade_market import have_same_currency
from node.pipeline.history.sides import load_side
from node.pipeline.settlement.details.ssi_gaps import find_ssi_country, select_current
from node.pipeline.settlement.records.holds import get_need
from node.pipeline.settlement.records.records import load_instructions
from node.pipeline.ssis.ssi import find_ssis
from node.pipeline.trade_notes.clearance import read_disclosures


def list_failing_differences(
    connection: sqlite3.Connection, result: Result, served: Container[str] | None = None
) -> Iterator[tuple[str | None, Difference]]:
    """Yield a result's differing or missing settlement details, each with its fund's code.

    The block's details come first, with None for the code. served: this provider's firms; without them, the
    details that are left to another provider's firm are yielded too.
    """
    for difference in result.block.differences:
        if can_fail_settlement(difference) and _needs_correction(connection, result, difference):
            yield None, difference

    for fund in drop_supplied_details(connection, result).funds:
        for difference in filter(can_fail_settlement, fund.differences):
            if served is not None and _is_left_to_owner(connection, result, fund, difference, served):
                continue
            if not _is_gap_of_ssi(connection, result, fund.account.code, difference):
                yield fund.account.code, difference


def drop_supplied_details(connection: sqlite3.Connection, result: Result) -> Result:
    """Return a result without the missing details that come from elsewhere, or that nobody needs."""
    if not any(is_missing_detail(one) for fund in result.funds for one in fund.differences):
        return result
    supplied = set(_list_supplied_details(connection, result))

    def drop(fund: FundState) -> FundState:
        # An agreed trade lists an unmatched fund only to answer its cancellation. That fund does not settle.
        if result.status is TradeStatus.MATCH_AGREED and fund.status is Status.UNMATCHED:
            return fund.model_copy(update={"differences": ()})
        key = account_key(fund.account)
        kept = (
            one for one in fund.differences if not is_missing_detail(one) or (key, one.field) not in supplied
        )
        return fund.model_copy(update={"differences": tuple(kept)})

    return result.model_copy(update={"funds": tuple(map(drop, result.funds))})


def is_missing_detail(one: Difference) -> bool:
    """Return whether a difference is a settlement detail that neither party states."""
    return can_fail_settlement(one) and not (one.broker or one.investor)


def _is_left_to_owner(
    connection: sqlite3.Connection, result: Result, fund: FundState, one: Difference, served: Container[str]
) -> bool:
    """Return whether a missing detail concerns only a firm whose SSIs are at another provider.

    That firm's node tells it. The counterparty's instruction reports by itself any detail that it needs.
    """
    role = knows_best(one.field)
    if role is None or not is_missing_detail(one):
        return False
    owner, other = (
        (result.broker, result.investor) if role is Role.BROKER else (result.investor, result.broker)
    )
    # This node has the SSIs of its own firms and of their guests.
    if owner in served or is_guest_id(owner):
        return False
    # Without an instruction, nothing shows that the counterparty can settle without the detail.
    records = load_instructions(connection, other, result.trade).get(account_key(fund.account))
    return records is not None and records[-1].standing is not Standing.INCOMPLETE


def _is_gap_of_ssi(connection: sqlite3.Connection, result: Result, code: str, one: Difference) -> bool:
    """Return whether a missing detail is for its owner's SSI to supply. code: the fund's.

    That stays so once the SSI has it, or completing an SSI would make an item of each earlier trade.
    """
    role = knows_best(one.field)
    if role is None or not is_missing_detail(one):
        return False
    book = find_ssis(connection, result.broker if role is Role.BROKER else result.investor, code)
    country = result.terms.market_country or (result.terms.instrument.isin or "")[:2]
    # Only an SSI for the trade's market is checked against that market's needs.
    current = select_current(book, result.terms.settlement_date)
    return any(ssi.own is not None and _is_for_market(ssi, country) for ssi in current)


def _is_for_market(ssi: StandingDetail, country: str) -> bool:
    """Return whether an SSI is for a country, or for another one of its currency area."""
    own = find_ssi_country(ssi)
    return own == country or have_same_currency(own, country)


def load_guest_sides(connection: sqlite3.Connection, result: Result) -> dict[str, Settlement]:
    """Return the guest's side of each fund's latest instruction, by `account_key`; none between members."""
    if is_guest_id(result.investor):
        role, sponsor = Role.INVESTOR, result.broker
    elif is_guest_id(result.broker):
        role, sponsor = Role.BROKER, result.investor
    else:
        return {}
    return {
        key: Settlement.model_validate({role.value: records[-1].instruction.other})
        for key, records in load_instructions(connection, sponsor, result.trade).items()
    }


def _list_supplied_details(connection: sqlite3.Connection, result: Result) -> Iterator[tuple[str, str]]:
    """Yield the details that each fund's instructions have, as the fund's `account_key` and a field."""
    from node.pipeline.settlement.checks.facts import load_detail_inputs  # noqa: PLC0415 - slow to import

    # A sponsor's instruction takes its guest's details from the SSI that the sponsor has approved.
    for key, details in load_guest_sides(connection, result).items():
        yield from ((key, field) for field in flatten_settlement(details))

    # A firm that consents or only affirms has no statement of its own. Its details come from its earlier
    # messages, or from the SSI that its answer carries.
    side = load_side(connection, result.trade)
    inputs = load_detail_inputs(connection, result, side.other if side is not None else None)
    firms = {Role.BROKER: result.broker, Role.INVESTOR: result.investor}
    disclosed = {role: read_disclosures(connection, result.trade, lei) for role, lei in firms.items()}
    for fund in add_settlement_details(*inputs) if inputs else ():
        sides = {role.value: fund.sides.get(role) or fund.last_known.get(role) for role in Role}
        details = Settlement.model_validate({"place": fund.place, **sides})
        yield from ((account_key(fund.account), field) for field in flatten_settlement(details))

        # A firm's node has disclosed its SSI, because the counterparty's instruction was held without it.
        for role in (one for one in Role if disclosed[one]):
            if found := disclosed[role].get(name_fund(build_draft(result, fund, role))):
                details = Settlement.model_validate({"place": found.ssi.place, role.value: found.ssi.side})
                yield from ((account_key(fund.account), field) for field in flatten_settlement(details))


def _needs_correction(connection: sqlite3.Connection, result: Result, one: Difference) -> bool:
    """Return whether the firms should correct a detail of the block.

    Matching admits only purchases and sales, so the type of transaction is known, and instructions say TRAD.
    The place of trade is never assumed. But depositories do not match on it, and stating it later replaces no
    live instruction. So once an instruction has left, the custodian's answer says whether anybody must act.
    """
    if one.broker or one.investor:
        return True
    if one.field == "venue":
        firms = (result.broker, result.investor)
        of_firms = (load_instructions(connection, lei, result.trade) for lei in firms)
        latest = [records[-1] for funds in of_firms for records in funds.values()]
        holds = (record.hold for record in latest if record.hold is not None)
        # One firm's instruction may wait for it, and the other firm may be the one that knows it.
        return not latest or any(get_need(each) == "venue" for hold in holds for each in hold.findings)
    return one.field != "transaction_type"
