"""Stand-ins for what a node has in its master data. Each can be told from a real code."""

import re
from datetime import date
from functools import cache
from typing import Final

from stdnum.isin import calc_check_digit
from stdnum.iso7064.mod_97_10 import calc_check_digits

from canonical.contracts import NEWEST
from canonical.identifiers import LocalCode, Party, short_form
from canonical.message import Role
from node.consortium.network.network_file import Network
from node.consortium.network.placeholder import build_placeholder_network
from node.consortium.setup.market_clocks import with_clocks
from node.consortium.setup.shipped_markets import with_shipped_markets
from node.operations.translation.results import TranslationNote
from node.pipeline.tables.columns.stated_master_data import NO_COUNTRY

ROLE_NAMES: Final = {Role.BROKER: "broker", Role.INVESTOR: "asset manager"}
OPPOSITE: Final = {Role.BROKER: Role.INVESTOR, Role.INVESTOR: Role.BROKER}
_LEI_STEMS: Final = {Role.BROKER: "PLACEHOLDERBROKER0", Role.INVESTOR: "PLACEHOLDERMANAGER"}
LEIS: Final = {role: stem + calc_check_digits(stem) for role, stem in _LEI_STEMS.items()}
BICS: Final = {Role.BROKER: "XXXXAQB0", Role.INVESTOR: "XXXXAQM0"}  # the last 0 marks a BIC for tests
UNNAMED: Final = Party(local=LocalCode(code="UNKNOWN", issuer="PLACEHOLDER"))
NO_DATE: Final = date(2099, 12, 31)  # mappings reject far later years


@cache
def build_network() -> Network:
    """Build a network of the two placeholder firms, with the markets and calendars of a new network."""
    bare = build_placeholder_network(LEIS[Role.BROKER], LEIS[Role.INVESTOR])
    shipped = with_clocks(with_shipped_markets({"contract": NEWEST}))
    return Network.model_validate({**bare.model_dump(), **shipped})


def build_isin(code: str) -> str:
    """Build the placeholder ISIN for a ticker or another code, which shows that code if it fits."""
    shown = code if re.fullmatch(r"[A-Z0-9]{1,9}", code) else short_form(code)[:9].upper()
    body = NO_COUNTRY + shown.rjust(9, "0")
    return body + calc_check_digit(body)


def note_isin(code: str) -> TranslationNote:
    """Mark the placeholder ISIN of a code."""
    return TranslationNote(
        "placeholder", f"ISIN {build_isin(code)} for {code}, which a node looks up in its securities"
    )
