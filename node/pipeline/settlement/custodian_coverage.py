"""Check that each of an institution's funds has exactly one custodian."""

from collections.abc import Collection, Iterable, Iterator, Sequence

from node.consortium.network.network_file import Network
from node.consortium.setup.settings import ClientSettings

FUNDS_MAX = 10  # funds listed in one message


def find_coverage_errors(
    clients: Iterable[ClientSettings], network: Network, chosen: Collection[tuple[str, str]] = ()
) -> Iterator[str]:
    """Yield a message for operators about the funds that have several custodians, or none.

    chosen: investor and code of the funds whose own record names a custodian.
    """
    by_institution: dict[str, list[ClientSettings]] = {}
    for one in clients:
        if one.instructions:
            by_institution.setdefault(one.institution, []).append(one)
    for lei, custodians in by_institution.items():
        name = network.by_lei[lei].name if lei in network.by_lei else lei
        own = [fund.account.code for fund in network.funds if fund.investor == lei]
        codes = dict.fromkeys([*own, *(code for one in custodians for code in one.funds)])
        known = [code for code in codes if (lei, code) not in chosen]
        holding = {code: [one.name for one in custodians if code in (one.funds or (code,))] for code in known}
        if twice := [code for code in known if len(holding[code]) > 1]:
            them = " and ".join(dict.fromkeys(each for code in twice for each in holding[code]))
            yield (
                f"{name}: {them} are both instructed for {_listed(twice)}, which would settle twice. In each"
                " custodian's file, list only its own accounts under `funds`"
            )
        if none := [code for code in known if not holding[code]]:
            yield (
                f"{name}: no custodian's file names {_listed(none)} under `funds`. Instructions for it would"
                " wait: add it to the file of the custodian that holds it"
            )


def _listed(codes: Sequence[str]) -> str:
    more = f" and {len(codes) - FUNDS_MAX} more" if len(codes) > FUNDS_MAX else ""
    return ", ".join(codes[:FUNDS_MAX]) + more
