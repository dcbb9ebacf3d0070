"""Fill in the details that a trade's messages omit from an instruction, using the institution's SSIs.

The counterparty's details come from its messages, and from the SSI that it has disclosed for the trade.

A change of SSIs never cancels an instruction already sent, nor resends one that the custodian rejected: users
may have settled it manually. The same holds for a held instruction once its day is over.
"""

import sqlite3
from collections.abc import Sequence
from dataclasses import replace
from itertools import chain

from canonical.chain_comparison import flatten_side
from canonical.depositories import can_settle_between, is_same_depository
from canonical.guest_ids import is_guest_of
from canonical.release.finding import UNAPPROVED
from canonical.settlement.approved_details import has_all, list_stated_values
from canonical.settlement.disclosed_ssis import DisclosedSsi, name_fund
from canonical.settlement.disputes import Dispute, find_disputes, is_same_detail
from canonical.settlement.instruction import CounterpartyClaim, SettlementInstruction
from canonical.settlement.next_step import Instructed, Standing, next_instruction
from canonical.settlement.participants import (
    compare_sides,
    find_custodian,
    is_among,
    is_same_agent,
    list_additions,
    list_details,
)
from canonical.settlement.places import assign_places, keep_places
from canonical.settlement.standing_details import StandingDetail, Traded, is_same_place
from canonical.trade import SettlementSide
from node.consortium.network.network_file import Network
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.ssis.ssi import find_ssis, list_ssi_changes
from node.pipeline.ssis.ssi_market import choose_by_terms
from node.pipeline.terms.market_dates import find_market_day
from node.pipeline.trade_notes.clearance import list_answers, read_disclosures

_DAYS = """
    SELECT time, COALESCE((
        SELECT time FROM archive WHERE first <= (SELECT position FROM instruction WHERE reference = ?)
        AND time > 0 ORDER BY first DESC LIMIT 1
    ), time) FROM archive WHERE time > 0 ORDER BY sequence DESC LIMIT 1
"""
"""Now, and when an instruction was written down. The block that is being applied has no time yet, so a store
that is rebuilt comes to the same."""


def enrich_instruction(
    connection: sqlite3.Connection,
    due: SettlementInstruction,
    before: Sequence[Instructed],
    network: Network,
    trade: str = "",
) -> SettlementInstruction:
    """Complete an instruction from its owner's SSIs, and compare it with the counterparty's details.

    due: the instruction as the trade's messages give it. before: all earlier instructions for the fund, the
    latest last. A result that has a `claim` is disputed, and will be held.
    trade: its id; empty to leave out what the counterparty has disclosed.
    """
    disclosed = find_disclosed(connection, trade, due) if trade else None
    # A first instruction, or the successor of a cancelled one, has no details that must be kept.
    if not before or before[-1].standing is Standing.CANCELLED:
        return _apply_current_ssis(connection, due, disclosed, trade)

    last = before[-1]
    stated, recorded = _keep_guest_details(connection, due, last), last.instruction
    # Details that a disclosed SSI has completed stand as long as the messages state no others.
    if disclosed and _fill_blanks(due.other, recorded.other, recorded.place) == recorded.other:
        stated = replace(stated, other=None)
    as_recorded = _keep_recorded_details(connection, stated, recorded)
    # The custodian has the last instruction, live or settled. Details from a changed SSI would cancel it,
    # although the counterparty still instructs the former account.
    if last.standing not in (Standing.INCOMPLETE, Standing.REFUSED):
        return as_recorded
    # The last instruction is held or rejected. If the trade has changed since, its replacement is due
    # anyway, and should have today's details.
    if not _is_unchanged(as_recorded, last):
        return _apply_current_ssis(connection, due, disclosed, trade)
    # After a rejection, or once a held instruction is overdue, the firm may have settled by hand. A new SSI
    # alone must not send it then, or the trade would settle twice.
    # The exception is the counterparty's SSI for a held one, about which `late_releases` asks the firm.
    if may_be_settled_manually(connection, last, network) and not _is_completed_by(disclosed, last):
        return as_recorded
    # The instruction is held and still in time, so a new SSI may complete it.
    return _apply_current_ssis(connection, due, disclosed, trade)


def find_disclosed(
    connection: sqlite3.Connection, trade: str, instruction: SettlementInstruction
) -> DisclosedSsi | None:
    """Find what an instruction's counterparty has last disclosed for its fund and terms."""
    fund = name_fund(instruction)
    found = read_disclosures(connection, trade, instruction.counterparty.lei or "", fund).get(fund)
    return found.ssi if found is not None else None


def _is_completed_by(disclosed: DisclosedSsi | None, last: Instructed) -> bool:
    """Return whether a disclosed SSI has a detail that an incomplete instruction lacks."""
    if disclosed is None or last.standing is not Standing.INCOMPLETE:
        return False
    held = last.instruction
    has_place = held.place is None and disclosed.place is not None
    return has_place or _with_disclosed(held, disclosed).other != held.other


def _with_disclosed(due: SettlementInstruction, disclosed: DisclosedSsi) -> SettlementInstruction:
    """Fill in the counterparty's place and details. An SSI that contradicts a stated one fills nothing."""
    claim = due.claim or CounterpartyClaim()
    if claim.place and disclosed.place and not is_same_depository(claim.place, disclosed.place):
        return due
    place = claim.place or disclosed.place
    other = _fill_blanks(due.other, disclosed.side, place)
    if other is None and due.other is not None:
        return due
    return replace(due, other=other, claim=replace(claim, place=place))


def _fill_blanks(
    stated: SettlementSide | None, known: SettlementSide | None, place: str | None
) -> SettlementSide | None:
    """Complete a counterparty's stated details from known ones; None if the two contradict each other."""
    if stated is None or known is None:
        return stated or known
    if not all(is_same_detail(*one) for one in compare_sides(stated, known, place)):
        return None
    completed = with_accounts(stated, known, place)
    # A participant number belongs to one agent.
    if completed.participant is None and is_same_agent(completed, known, place):
        return replace(completed, participant=known.participant)
    return completed


def _apply_current_ssis(
    connection: sqlite3.Connection, due: SettlementInstruction, disclosed: DisclosedSsi | None, trade: str
) -> SettlementInstruction:
    """Complete an instruction from the SSIs that are approved now, whatever was instructed before."""
    completed, is_approved = _apply_own_ssi(connection, due, disclosed, trade)
    if disclosed is not None:
        completed = _with_disclosed(completed, disclosed)
    # A guest's details come only from the SSI that its sponsor has approved, since no second person has
    # checked a message. Without that SSI the instruction has none, and is held.
    if is_with_guest(due):
        guest_ssi = find_guest_ssi(connection, completed)
        if guest_ssi is None:
            completed = replace(completed, other=None)
        else:
            completed = _with_guest_ssi(completed, guest_ssi)
    completed = assign_places(completed, is_approved=is_approved)
    # The two sides' instructions would not match at the depository, so the claim stays and holds this one.
    if find_disputes(completed):
        return completed
    return completed.model_copy(update={"claim": None})


def _with_guest_ssi(due: SettlementInstruction, ssi: StandingDetail) -> SettlementInstruction:
    """Take a guest's details and depository from its SSI. `check_guest_details` compares the messages."""
    claim = due.claim or CounterpartyClaim()
    return replace(due, other=ssi.own, claim=replace(claim, place=ssi.place or claim.place))


def _apply_own_ssi(
    connection: sqlite3.Connection, due: SettlementInstruction, disclosed: DisclosedSsi | None, trade: str
) -> tuple[SettlementInstruction, bool]:
    """Fill in the owner's place and accounts. Also return whether an SSI has a place."""
    book = find_ssis(connection, due.owner.lei or "", due.account.code)
    ssi = _choose_own(book, due, disclosed)
    # After an approval, both sides' instructions name the SSI's banks. If a correction states yet another
    # account, the checks hold the instruction for a new approval.
    if ssi is not None and trade:
        adapted = with_stated_account(ssi, due)
        if adapted is not ssi and list_answers(connection, trade, due.owner.lei or "", UNAPPROVED):
            ssi = adapted
    ssi_place, ssi_side = (ssi.place, ssi.own) if ssi is not None else (None, None)

    # An SSI never overwrites what its owner has stated: it only fills the gaps.
    own_place = due.place or ssi_place
    own_side = _complete_own(due.own, ssi_side, own_place)
    return due.model_copy(update={"place": own_place, "own": own_side}), ssi_place is not None


def with_stated_account(ssi: StandingDetail, due: SettlementInstruction) -> StandingDetail:
    """Return an SSI as it applies once its firm has approved another safekeeping account for one trade."""
    stated = due.own
    if stated is None or ssi.own is None or stated.account is None:
        return ssi
    # The SSI has this account, if perhaps in another role.
    if stated.account in list_details(ssi.own):
        return ssi
    # The SSI says nothing about the banks at another depository.
    if due.place and ssi.place and not is_same_depository(due.place, ssi.place):
        return ssi
    parties = ssi.own.chain
    if parties is not None:  # its last party has the safekeeping account
        parties = (*parties[:-1], replace(parties[-1], account=stated.account))
    # The SSI's account name and cash account go with its own safekeeping account.
    side = replace(stated, agent=ssi.own.agent, participant=ssi.own.participant, chain=parties)
    # The message names another bank, so the account is not at the SSI's.
    if any(compare_sides(stated, side, ssi.place)):
        return ssi
    return replace(ssi, own=side)


def _choose_own(
    book: Sequence[StandingDetail], due: SettlementInstruction, disclosed: DisclosedSsi | None
) -> StandingDetail | None:
    """Choose the owner's SSI by the messages, or else by the counterparty's disclosed place.

    The messages come first, or each side's disclosure could change the other's without end.
    """
    claimed = due.claim.place if due.claim else None
    ssi = choose_ssi(book, due, claimed)
    return choose_ssi(book, due, disclosed.place) if disclosed and not ssi and not claimed else ssi


def find_own_ssi(
    connection: sqlite3.Connection, trade: str, due: SettlementInstruction
) -> StandingDetail | None:
    """Find the owner's SSI for an instruction as the messages give it."""
    book = find_ssis(connection, due.owner.lei or "", due.account.code)
    return _choose_own(book, due, find_disclosed(connection, trade, due))


def _complete_own(
    stated: SettlementSide | None, approved: SettlementSide | None, place: str | None
) -> SettlementSide | None:
    """Complete the owner's stated details from its SSI, which may have been approved after its message."""
    if stated is None or approved is None:
        return stated or approved
    completed = with_accounts(stated, approved, place)
    # The message has only the SSI's parties and accounts, but in other roles, as a custodian in the buyer's.
    has_other_roles = flatten_side(completed).keys() - flatten_side(approved).keys() or any(
        compare_sides(completed, approved, place)
    )
    if has_other_roles and has_all(approved, list_stated_values(stated), place):
        return replace(approved, account_name=stated.account_name or approved.account_name)
    return completed


def is_with_guest(instruction: SettlementInstruction) -> bool:
    """Return whether an instruction's counterparty is a guest of its owner."""
    return is_guest_of(instruction.counterparty.lei or "", instruction.owner.lei or "")


def find_guest_ssi(connection: sqlite3.Connection, due: SettlementInstruction) -> StandingDetail | None:
    """Find the SSI that an instruction's owner has approved for its guest."""
    book = find_ssis(connection, due.counterparty.lei or "", due.account.code)
    place = due.own_depository or (due.claim.place if due.claim else None)
    # The sponsor's place chooses among the guest's SSIs as any counterparty's does, also over a link.
    ssi = choose_ssi(book, replace(due, place=None, own_place=None), place)
    if ssi and ssi.place and place and can_settle_between(ssi.place, place):
        return ssi
    return choose_ssi(book, replace(due, place=place, own_place=None))


def _keep_guest_details(
    connection: sqlite3.Connection, due: SettlementInstruction, last: Instructed
) -> SettlementInstruction:
    """Replace a guest's recorded details only if a message states others, which its SSI has too."""
    if not is_with_guest(due):
        return due
    recorded = last.instruction
    ssi = find_guest_ssi(connection, replace(due, place=due.place or recorded.own_depository))
    approved = ssi.own if ssi and ssi.own and not list_deviations(ssi.own, due.other, recorded) else None
    return replace(
        due,
        other=approved if recorded.other and list_deviations(recorded.other, due.other, recorded) else None,
        # A guest's message never moves the instruction to a linked depository.
        claim=CounterpartyClaim(place=recorded.place) if recorded.own_place else due.claim,
    )


def list_deviations(
    known: SettlementSide, stated: SettlementSide | None, of: SettlementInstruction
) -> list[str]:
    """List the values in a counterparty's stated details that the known ones contradict or lack.

    known: its approved or instructed details. of: the instruction in which it is the counterparty.
    """
    # A message without details redirects nothing.
    if stated is None:
        return []
    # Nor does one that has only known parties and accounts, in whichever roles: the known ones are used.
    if has_all(known, list_stated_values(stated), of.place):
        return []

    deviations = list[str]()
    # Another value for a known detail would redirect the delivery. Another spelling of a name would not.
    for name, known_value, stated_value in compare_sides(known, stated, of.place):
        if not is_same_detail(name, known_value, stated_value):
            deviations.append(stated_value)

    # So would a party or an account that the known details lack. `list_additions` omits the safekeeping
    # account, which counts here unless the known details have it in some role.
    added = [value for _, value in list_additions(known, stated)]
    if stated.account and not is_among(stated.account, list_details(known)):
        added.append(stated.account)
    for value in added:
        # The counterparty's own BIC and the fund's code only repeat who trades.
        if not is_among(value, (of.counterparty.bic, of.account.code)):
            deviations.append(value)
    return deviations


def _keep_recorded_details(
    connection: sqlite3.Connection, due: SettlementInstruction, recorded: SettlementInstruction
) -> SettlementInstruction:
    """Keep the recorded details, unless messages have changed them."""
    place = due.place or recorded.own_depository
    own = recorded.own if _is_completed_as(connection, due.own, recorded, place) else due.own
    kept = keep_places(due.model_copy(update={"own": own, "other": due.other or recorded.other}), recorded)
    return kept.model_copy(update={"claim": recorded.claim})


def _is_completed_as(
    connection: sqlite3.Connection,
    stated: SettlementSide | None,
    recorded: SettlementInstruction,
    place: str | None,
) -> bool:
    """Return whether an instruction's own details are the stated ones, as an SSI has completed them."""
    if stated is None or with_accounts(stated, recorded.own, place) == recorded.own:
        return True
    if recorded.own is None or _complete_own(stated, recorded.own, place) != recorded.own:
        return False
    # Only an SSI can overrule a message's roles, even one that has changed since. Without one, a correction
    # that swaps two banks is a change.
    changes = list_ssi_changes(connection, recorded.owner.lei or "")
    approved = (one.proposed.details for one in changes if one.answer is not None and one.answer.approves)
    nameless = replace(recorded.own, account_name=None)
    return any(ssi.own and replace(ssi.own, account_name=None) == nameless for ssi in chain(*approved))


def choose_ssi(
    book: Sequence[StandingDetail], due: SettlementInstruction, claimed_place: str | None = None
) -> StandingDetail | None:
    """Choose the SSI for an instruction; None if none fits, or two fit equally well.

    book: the SSIs that may apply to its fund. claimed_place: the place that the counterparty states.
    """
    return choose_by_terms(book, due.terms, describe_traded(due), claimed_place)


def describe_traded(due: SettlementInstruction) -> Traded:
    """Return the attributes of an instruction that select its SSI."""
    isin, settles = due.terms.instrument.isin, due.terms.settlement_date
    currency, place = due.trade_net.currency, due.own_depository
    return Traded(due.account.code, currency, isin, place, settles, due.settlement_currency)


def with_accounts(
    stated: SettlementSide, known: SettlementSide | None, place: str | None = None
) -> SettlementSide:
    """Complete a message's details from known ones, if both mean the same account at the same bank.

    known: from an SSI or an earlier instruction. place: the depository, which gives a bare participant
    number its scheme.
    """
    if known is None or stated == known:
        return stated

    # A message may name only some parties of a chain, such as the global custodian. An instruction needs all.
    if known.chain is not None and is_part_of_chain(stated, known, place):
        stated = replace(stated, agent=known.agent, participant=known.participant, chain=known.chain)
    if stated.chain is None:
        return _add_accounts_at_agent(stated, known, place)

    # In a chain the owner's accounts are at the custodian, whichever local agent that uses. So the two
    # custodians are compared in the agents' stead, and the chain is put back afterwards.
    at_stated_custodian = replace(stated, agent=find_custodian(stated), chain=None)
    at_known_custodian = replace(known, agent=find_custodian(known), chain=None)
    completed = with_accounts(at_stated_custodian, at_known_custodian, place)
    return replace(completed, agent=stated.agent, chain=stated.chain)


def _add_accounts_at_agent(
    stated: SettlementSide, known: SettlementSide, place: str | None
) -> SettlementSide:
    """Add the known agent's BIC and accounts to details without a chain, as far as they omit them."""
    # A message may give only the account or the agent's number. If those are the known ones, so is the agent.
    if stated.agent is None and _lacks_only_bic(stated, known, place):
        stated = replace(stated, agent=known.agent)

    # The known accounts do not exist at another bank.
    if _is_at_other_bank(stated, known, place):
        return stated
    # The known cash account goes with the known safekeeping account, and must not pay for another.
    if stated.account not in (None, known.account):
        return stated

    # A stated cash account stands, and the known one does not exist at another cash agent.
    is_same_cash_agent = stated.cash_agent is None or is_same_place(stated.cash_agent, known.cash_agent or "")
    if stated.cash_account is None and is_same_cash_agent:
        cash_agent = stated.cash_agent or known.cash_agent
        stated = replace(stated, cash_agent=cash_agent, cash_account=known.cash_account)
    return replace(stated, account=known.account)


def _is_at_other_bank(stated: SettlementSide, known: SettlementSide, place: str | None) -> bool:
    """Return whether two details without a chain may be at different banks."""
    if is_same_agent(stated, known, place):
        return False
    # Two numbers that are not shown to mean one bank mean two, unless both details also have the same BIC.
    if stated.participant and known.participant and not (stated.agent and known.agent):
        return True
    # Details that both lack a BIC, and have at most one number, do not contradict each other.
    return not is_same_place(stated.agent or "", known.agent or "")


def is_part_of_chain(stated: SettlementSide, known: SettlementSide, place: str | None) -> bool:
    """Return whether an SSI's chain has every party and securities account that a message states."""
    named = flatten_side(stated).keys() - {"account_name", "cash_agent", "cash_account", "agent", "account"}
    differing = {name for name, _, _ in compare_sides(stated, known, place)}
    has_agent = stated.agent is None or is_among(stated.agent, (known.agent, find_custodian(known)))
    return (
        has_agent
        and named <= flatten_side(known).keys()
        and differing.isdisjoint((*named, "agent", "account"))
    )


def _lacks_only_bic(stated: SettlementSide, known: SettlementSide, place: str | None) -> bool:
    """Return whether details without an agent's BIC have no other number and account than the known ones."""
    has_number = stated.participant is None or is_same_agent(stated, known, place)
    return has_number and stated.account in (None, known.account)


def list_disputes(connection: sqlite3.Connection, reference: str) -> tuple[Dispute, ...]:
    """List the settlement details on which the parties differ, for which an instruction is held."""
    query = "SELECT expand(instruction) FROM instruction WHERE reference = ?"
    rows = fetch_all(connection, declare(query, "instruction", text=1), reference)
    return tuple(
        one for (text,) in rows for one in find_disputes(SettlementInstruction.model_validate_json(text))
    )


def _is_unchanged(due: SettlementInstruction, last: Instructed) -> bool:
    """Return whether the trade is unchanged since its last instruction was recorded."""
    return next_instruction(due, [replace(last, standing=Standing.INSTRUCTED)]) is None


def may_be_settled_manually(connection: sqlite3.Connection, last: Instructed, network: Network) -> bool:
    """Return whether an unsent or rejected instruction may have been settled manually by now."""
    if last.standing is Standing.REFUSED:
        return True
    times = fetch_all(connection, declare(_DAYS, "instruction", text=1), last.instruction.reference)
    days = [[find_market_day(network, last.instruction, time) for time in row] for row in times]
    return any(today > max(since, last.instruction.terms.settlement_date) for today, since in days)
