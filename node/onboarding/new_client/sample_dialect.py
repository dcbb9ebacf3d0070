"""Draft a client's [dialect] from the codes in its sample."""

from collections import Counter
from collections.abc import Collection, Iterable, Sequence
from typing import Any, Final

from adapters.mapping.converters.security_codes import detect_scheme
from canonical.identifiers import AccountScheme, is_isin, is_japan_code
from node.onboarding.mapping_tools.trial import MappingTrialMessage
from node.pipeline.tables.columns.column_guess import SECURITY
from node.pipeline.tables.columns.meanings import ACCOUNT
from node.pipeline.tables.link_file import LinkFile

# Most securities have a SEDOL, so a firm that also sends ISINs gets those. CUSIPs are of one region.
_SCHEMES: Final = ("cusip", "isin", "sedol", "ticker")
_FIX_SCHEMES: Final = {"1": "cusip", "2": "sedol", "4": "isin"}
_MANAGER_ROLES: Final = ("3", "9", "13")  # ClientID, FundManagerClientID, OrderOriginationFirm
_OF_ALL: Final[dict[str, Any]] = {"omit_zero_tax": True}


def draft_fix_dialect(messages: Iterable[bytes]) -> dict[str, Any]:
    """Draft the dialect of a client that has sent these FIX messages."""
    funds, schemes, roles, source = set[str](), set[str](), Counter[int](), ""
    for field in (one for raw in messages for one in raw.decode(errors="replace").split("\x01")):
        match field.partition("="):
            case "79", _, code:
                funds.add(code)
            case "22", _, code if code in _FIX_SCHEMES:
                schemes.add(_FIX_SCHEMES[code])
            case "55", _, symbol if symbol != "[N/A]":
                schemes.add("ticker")
            case "447", _, code:
                source = code
            case "452", _, role if role in _MANAGER_ROLES and source == "D":
                roles[int(role)] += 1
            case _:
                pass
    party = {"party_role": roles.most_common(1)[0][0]} if roles else {}
    usual = {"pending_as_accepted": True, "counterparty_codes": True, **_OF_ALL}
    return usual | party | _draft_codes(funds, schemes)


def draft_table_dialect(file: LinkFile) -> dict[str, Any]:
    """Draft the dialect of a client that has sent this table."""
    rows, columns = file.layout.table.trade_rows, file.layout.columns
    funds, securities = (
        {row.cells[at].text for at in columns.get(meaning, ()) for row in rows} - {""}
        for meaning in (ACCOUNT, SECURITY)
    )
    foreign = (one for one in securities if not is_japan_code(one))
    schemes = {"isin" if is_isin(one) else detect_scheme(one) or "ticker" for one in foreign}
    return {"counterparty_codes": True, **_OF_ALL, **_draft_codes(funds, schemes)}


def draft_mapped_dialect(messages: Sequence[MappingTrialMessage]) -> dict[str, Any]:
    """Draft the fund codes of a client whose messages a mapping has read."""
    fields = [one for message in messages for one in message.fields]
    funds = {one.value for one in fields if one.canonical.replace(".", "/").endswith("account/code")}
    issuers = {one.value for one in fields if one.canonical.replace(".", "/").endswith("account/scheme")}
    known = [one.value for one in AccountScheme if issuers == {one} and one is not AccountScheme.PROPRIETARY]
    return _OF_ALL | _draft_codes(funds, ()) | ({"fund_scheme": known[0]} if known else {})


def _draft_codes(funds: Collection[str], schemes: Collection[str]) -> dict[str, Any]:
    securities = {"security_codes": [one for one in _SCHEMES if one in schemes]} if schemes else {}
    return {**securities, "fund_aliases": True, "fund_codes": sorted(filter(None, funds))}
