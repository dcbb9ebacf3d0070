"""Validate a change of a fund against the current records."""

import sqlite3
from collections.abc import Iterable, Iterator

from adapters.messages import CodedText
from canonical.identifiers import FundAccount
from node.consortium.network.network_file import FundEntry
from node.consortium.network_state.state import NetworkState
from node.pipeline.funds.directory import FundDirectory, list_investors
from node.pipeline.funds.records import ALIASES_MAX, Fund, FundChange, build_key
from node.pipeline.funds.shared_lists import read_grant


def check_change(
    connection: sqlite3.Connection, state: NetworkState, firm: str, change: FundChange
) -> Iterator[tuple[str, CodedText]]:
    """Yield each field that keeps a firm from making a change now, with the cause. "" stands for all."""
    fund, directory = change.fund, FundDirectory(state)
    if obstacle := find_obstacle(connection, state, firm):
        yield "", obstacle
    elif fund.investor not in list_investors(state, firm):
        yield "investor", CodedText("funds_not_counterparty")
    elif firm != fund.investor and directory.get(fund.investor, fund.account, firm) is None:
        yield "code", CodedText("funds_unknown", fund=fund.account.code)
    elif read_current(directory, firm, fund.investor, fund.account) != change.before:
        yield "", CodedText("funds_outdated")
    elif len(set(fund.aliases).difference(change.public or ())) > ALIASES_MAX:
        yield "aliases", CodedText("funds_too_many_aliases", count=ALIASES_MAX)
    else:
        yield from _check_codes(directory, firm, change)


def find_obstacle(connection: sqlite3.Connection, state: NetworkState, firm: str) -> CodedText | None:
    """Return why a firm's staff can change no fund at all. Guests and brokers' aliases need no grant."""
    grant = read_grant(connection, firm)
    if (
        state.guests.get(firm) is None
        and firm in list_investors(state, firm)
        and (grant is None or not grant.allows)
    ):
        return CodedText("funds_not_granted")
    return None


def read_current(directory: FundDirectory, firm: str, investor: str, account: FundAccount) -> Fund | None:
    """Return the part of a fund that a firm can change: all of its own, or a broker's aliases."""
    if firm == investor:
        return directory.get(investor, account)
    record = directory.get_record(firm, investor, account)
    return record.fund if record is not None else Fund(investor=investor, account=account)


def _check_codes(directory: FundDirectory, firm: str, change: FundChange) -> Iterator[tuple[str, CodedText]]:
    """Refuse a new code that any spelling could confuse with another fund's."""
    fund, earlier = change.fund, change.before.codes if change.before else ()
    for code in (one for one in fund.codes if one not in earlier):
        for other in _list_holders(directory, fund, code, firm):
            text = CodedText("funds_code_taken", value=code.code, fund=other.account.code)
            yield "code" if code == fund.account else "aliases", text


def check_public_funds(state: NetworkState, funds: Iterable[FundEntry]) -> Iterator[CodedText]:
    """Yield each new public code that a private record gives to another fund. The ledger cannot see those."""
    directory = FundDirectory(state)
    for fund in funds:
        known = directory.get_public(fund.investor, fund.account)
        for code in (one for one in (fund.account, *fund.aliases) if not known or one not in known.codes):
            for other in _list_holders(directory, fund, code, fund.investor):
                public = directory.get_public(fund.investor, other.account)
                if public is None or not _has_similar_code(public, code):
                    yield CodedText("funds_code_taken", value=code.code, fund=other.account.code)


def _list_holders(
    directory: FundDirectory, fund: Fund | FundEntry, code: FundAccount, firm: str
) -> list[Fund]:
    """Return the other funds that have a code in any spelling."""
    similar = directory.list_similar(fund.investor, code.code, firm)
    return [one for one in similar if one.account != fund.account and _has_similar_code(one, code)]


def _has_similar_code(fund: Fund, code: FundAccount) -> bool:
    return build_key(code.code) in {build_key(one.code) for one in fund.codes}
