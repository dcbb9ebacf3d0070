"""Check that each of an institution's funds has exactly one custodian, and say why one has none."""

import sqlite3
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence

from canonical.release.finding import Supplier, build_finding
from canonical.settlement.instruction import SettlementInstruction
from node.consortium.network.network_file import Network
from node.consortium.setup.settings import ClientSettings
from node.pipeline.funds.custodians import BIC_OF_BANK, has_distinct_bics, select_by_bank, select_holders
from node.pipeline.settlement.records.holds import BY_HAND, HoldReason, InstructionHold
from node.pipeline.ssis.ssi_routing import find_approved_bank

FUNDS_MAX = 10  # funds listed in one message


def choose_unrouted_hold(
    connection: sqlite3.Connection,
    holders: Sequence[ClientSettings],
    instruction: SettlementInstruction,
    own_banks: Iterable[str] = (),
) -> InstructionHold:
    """Return the hold of a new instruction without a receiver. holders: those that may hold its fund.

    own_banks: those that the firm has said it instructs itself.
    """
    bank, owner = find_approved_bank(connection, instruction), Supplier(instruction.role.value)
    if bank is not None and any(bank[:BIC_OF_BANK] == one[:BIC_OF_BANK] for one in own_banks):
        return BY_HAND
    # Only the operator can help if no file covers the fund, or if no SSI could single one out.
    if not holders or not all(one.bic for one in holders) or select_by_bank(holders, bank):
        return InstructionHold(HoldReason.NO_CUSTODIAN)
    # The firm must say which bank keeps the fund's account.
    if bank is None:
        return InstructionHold(HoldReason.UNPROVEN, findings=(build_finding("no_ssi", owner),))
    # The SSI names a bank that is not connected. Either it is wrong, or that bank must be added.
    known = " / ".join(sorted({one.bic or "" for one in holders}))
    finding = build_finding("other_custodian", owner, stated=bank, bic=known)
    return InstructionHold(HoldReason.UNPROVEN, findings=(finding,))


def find_coverage_errors(
    clients: Iterable[ClientSettings], network: Network, chosen: Collection[tuple[str, str]] = ()
) -> Iterator[str]:
    """Yield a message for operators about the funds with no custodian, or several that no SSI tells apart.

    chosen: investor and code of the funds whose own record names a custodian.
    """
    # An institution without any custodian here instructs by other means, so its funds are not checked.
    by_institution: dict[str, list[ClientSettings]] = {}
    for client in clients:
        if client.instructions:
            by_institution.setdefault(client.institution, []).append(client)

    for lei, custodians in by_institution.items():
        holders = dict[str, list[str]]()
        for code in _list_fund_codes(network, lei, custodians):
            # A fund's own record decides its custodian, whatever the files say.
            if (lei, code) in chosen:
                continue
            names = select_holders(custodians, code, None)
            if not names or not has_distinct_bics([one for one in custodians if one.name in names]):
                holders[code] = names
        name = network.by_lei[lei].name if lei in network.by_lei else lei
        yield from _describe_errors(name, holders)


def _list_fund_codes(network: Network, lei: str, custodians: Iterable[ClientSettings]) -> list[str]:
    """List an institution's registered funds, and then any others that its custodians' files name."""
    codes = [fund.account.code for fund in network.funds if fund.investor == lei]
    for custodian in custodians:
        codes += custodian.funds
    return list(dict.fromkeys(codes))


def _describe_errors(name: str, holders: Mapping[str, Sequence[str]]) -> Iterator[str]:
    """Yield the messages about one institution. holders: the names of the custodians, by fund code."""
    shared = [code for code, custodians in holders.items() if len(custodians) > 1]
    if shared:
        names = " and ".join(dict.fromkeys(custodian for code in shared for custodian in holders[code]))
        yield (
            f"{name}: {names} both cover {_listed(shared)}, whose instructions may be held. In each"
            " custodian's file, set its own `bic`, or list only its own accounts under `funds`"
        )

    uncovered = [code for code, custodians in holders.items() if not custodians]
    if uncovered:
        yield (
            f"{name}: no custodian's file names {_listed(uncovered)} under `funds`. Instructions for it would"
            " wait: add it to the file of the custodian that holds it"
        )


def _listed(codes: Sequence[str]) -> str:
    more = f" and {len(codes) - FUNDS_MAX} more" if len(codes) > FUNDS_MAX else ""
    return ", ".join(codes[:FUNDS_MAX]) + more
