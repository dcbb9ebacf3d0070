"""Detect implausible codes in master data files before they are signed or voted on.

Nodes still accept such codes if they are already on a ledger or in a network file.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from typing import Final, TypeVar

from pydantic import ValidationError

from adapters.mapping.converters.converter import ConversionError, RuleOptions
from adapters.mapping.converters.converters import CONVERTERS
from canonical.identifiers import Instrument, LocalCode, is_japan_code
from canonical.security import SecurityKind
from node.consortium.network.act import (
    AdmitInstitution,
    DeclareCodes,
    DeclareFunds,
    GovernanceAct,
    ListSecurities,
)
from node.consortium.network.network_file import FundEntry, Network, Security
from node.core.rules.lint import list_rule_errors

Checked = TypeVar("Checked", bound=GovernanceAct)

ISINS_MAX: Final = 10  # named in one message
_POWER: Final = re.compile(r"[0-9](?:[.,][0-9]+)?[Ee]\+[0-9]{2,3}")
_ROUNDED: Final = "looks like a longer code that a spreadsheet has rounded: write all digits of the code"


def code_faults(act: GovernanceAct) -> Iterator[str]:
    """Yield an error, with its place in the file, for each invalid or duplicate code in an act."""
    match act:
        case ListSecurities():
            yield from _of_securities(act.securities)
            yield from _repeated("securities", ([one.isin, one.japan_code] for one in act.securities))
        case DeclareFunds():
            yield from _of_funds(act.funds)
            accounts = ([one.account, *one.aliases] for one in act.funds)
            yield from _repeated("funds", ([f"{a.code} ({a.scheme})" for a in one] for one in accounts))
            stated = {one.account for one in act.funds}
            for number, account in enumerate(act.closed, start=1):
                if account in stated:
                    yield f"closed[{number}]: {account.code} is also listed under funds: remove one entry"
        case DeclareCodes():
            yield from _of_institution("codes", act.codes)
        case AdmitInstitution():
            yield from _of_institution("institution.codes", act.institution.codes)


def describe_missing_kinds(securities: Iterable[Security]) -> str:
    """Name the securities that may be bills; empty if none. A listed one without a kind counts in units."""
    # Only shares and funds have a Japanese code such as 7203.
    kindless = (one for one in securities if one.kind is None)
    isins = [one.isin for one in kindless if not is_japan_code(_meant(one.japan_code or ""))]
    if not isins:
        return ""
    more = f" and {len(isins) - ISINS_MAX:,} more" if isins[ISINS_MAX:] else ""
    return (
        f"no kind for {', '.join(isins[:ISINS_MAX])}{more}, so a bill would be instructed in units:"
        f" give each security a kind, one of {', '.join(SecurityKind)}"
    )


def normalize_codes(act: Checked) -> Checked:
    """Return the act with vendor suffixes removed from Japanese security codes: 7203.T becomes 7203."""
    if not isinstance(act, ListSecurities):
        return act
    plain = ({"japan_code": _meant(one.japan_code or "") or one.japan_code} for one in act.securities)
    securities = tuple(one.model_copy(update=each) for one, each in zip(act.securities, plain, strict=True))
    return act.model_copy(update={"securities": securities})


def plan_faults(network: Network) -> Iterator[str]:
    """Yield an error for each invalid code or rule in a new network. Nodes reject duplicates anyway."""
    for number, one in enumerate(network.institutions, start=1):
        yield from _of_institution(f"institutions[{number}].codes", one.codes)
    yield from _of_securities(network.securities)
    if fault := describe_missing_kinds(network.securities):
        yield f"securities: {fault}"
    yield from _of_funds(network.funds)
    for number, relationship in enumerate(network.relationships, start=1):
        for place, text in list_rule_errors(relationship.rules):
            yield f"relationships[{number}].{place}: {text}"


def _of_institution(place: str, codes: Sequence[LocalCode]) -> Iterator[str]:
    return _rounded((f"{place}[{number}].code", one.code) for number, one in enumerate(codes, start=1))


def _of_funds(funds: Sequence[FundEntry]) -> Iterator[str]:
    for number, fund in enumerate(funds, start=1):
        place = f"funds[{number}]"
        yield from _rounded([(f"{place}.account.code", fund.account.code)])
        aliases = enumerate(fund.aliases, start=1)
        yield from _rounded((f"{place}.aliases[{at}].code", alias.code) for at, alias in aliases)


def _rounded(codes: Iterable[tuple[str, str]]) -> Iterator[str]:
    return (f"{place}: {code} {_ROUNDED}" for place, code in codes if _POWER.fullmatch(code.strip()))


def _of_securities(securities: Sequence[Security]) -> Iterator[str]:
    for number, one in enumerate(securities, start=1):
        if one.japan_code is not None and not _meant(one.japan_code):
            remedy = "write one such as 7203 or 130A, or leave it out"
            yield (
                f"securities[{number}].japan_code: {one.japan_code} is not a Japanese security code: {remedy}"
            )


def _meant(code: str) -> str:
    """Parse a Japanese security code, also in vendor form (7203.T); empty if invalid."""
    try:
        found = str(CONVERTERS["security_code"].decode(code.strip(), RuleOptions()))
        return found if Instrument(japan_code=found).japan_code == found else ""
    except (ConversionError, ValidationError):
        return ""


def _repeated(place: str, entries: Iterable[Sequence[str | None]]) -> Iterator[str]:
    """Yield an error for each entry that repeats a code, its own or an earlier entry's."""
    seen: dict[str, int] = {}
    for number, codes in enumerate(entries, start=1):
        for code in filter(None, codes):
            if first := seen.get(code):
                yield f"{place}[{number}]: {code} is already listed in {place}[{first}]: write it once"
                break
            seen[code] = number
