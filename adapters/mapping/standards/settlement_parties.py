"""Lists the settlement parties of a FIX, MT or ISO 20022 message by the standards' own field names.

No mapping is involved, so that `settlement_annotations` finds the parties that any mapping leaves unread.
"""

import re
from collections.abc import Callable, Iterator, Mapping
from enum import Enum, auto
from typing import Any, Final, NamedTuple

from adapters.mapping.base.paths import Tree
from adapters.mapping.converters.cash_party import BIC
from adapters.mapping.converters.converters import flatten_text
from canonical.message import Role

PARTY_CODE: Final = re.compile(r"([A-Z0-9]{4,8})/([A-Za-z0-9.-]{1,34})")


class Position(Enum):
    """A party's position in a settlement chain, from the depository to the owner of the securities."""

    PLACE = auto()
    AGENT = auto()
    INTERMEDIARY = auto()
    CUSTODIAN = auto()
    OWNER = auto()
    CASH_AGENT = auto()
    CASH_OWNER = auto()  # the debtor or the creditor
    OTHER = auto()  # a further cash party, or one whose position the message does not give


class StatedParty(NamedTuple):
    """A settlement party. side: None if unknown. field: its native name. name: its BIC, number or name.

    scheme: the data source scheme of a number. is_participant: FIX marks it as a participant number.
    """

    side: Role | None
    position: Position
    field: str
    name: str
    account: str = ""
    scheme: str = ""
    is_participant: bool = False

    @property
    def full_name(self) -> str:
        """The name as a chain has it: a number after its scheme, if an instruction can write that."""
        named = f"{self.scheme}/{self.name}"
        return named if PARTY_CODE.fullmatch(named) else self.name


class Sides(NamedTuple):
    """The roles that a message's author, the buyer and the seller have in a trade."""

    author: Role
    buyer: Role
    seller: Role


_FIX_POSITIONS: Final = {
    "10": Position.PLACE,
    "30": Position.AGENT,
    "29": Position.INTERMEDIARY,
    "31": Position.INTERMEDIARY,
    "28": Position.CUSTODIAN,
    "27": Position.OWNER,
}
_FIX_CASH_POSITIONS: Final = {"30": Position.CASH_AGENT, "28": Position.CASH_AGENT, "27": Position.CASH_OWNER}
_FIX_PLACES: Final = {"CED": "CEDELULL", "DTC": "DTCYUS33", "EUR": "MGTCBEBE", "FED": "FRNYUS33"}
_FIX_TRADE_PARTIES: Final = (("453", "448", "447", "452"), ("539", "524", "525", "538"))
_FIX_SUB_IDS: Final = (("802", "523", "803"), ("804", "545", "805"))
_MT_CHAIN: Final = (
    ("95REAG", "95DEAG", Position.AGENT),
    ("95REI1", "95DEI1", Position.INTERMEDIARY),
    ("95REI2", "95DEI2", Position.INTERMEDIARY),
    ("95RECU", "95DECU", Position.CUSTODIAN),
    ("95BUYR", "95SELL", Position.OWNER),
    ("95PAYE", "95ACCW", Position.CASH_AGENT),
    ("95DEBT", "95BENM", Position.CASH_OWNER),
)
"""The buyer's qualifier and the seller's for each position."""


def _read_fix(level: Tree, sides: Sides) -> Iterator[StatedParty]:
    """Yield the parties of a FIX message, or of one of its accounts or sides."""
    for entry in (*_entries(level, "85"), *_entries(level, "1158")):
        sources = {
            "1": Role.BROKER,
            "2": Role.INVESTOR,
            "3": Role.INVESTOR,
            "4": sides.buyer,
            "5": sides.seller,
        }
        side = sources.get(entry.get("165") or entry.get("1164", ""), sides.author)
        for party in _entries(entry, "781"):
            yield from _read_fix_party(party, side, is_cash=entry.get("787") == "C")
    for group, id_tag, source_tag, role_tag in _FIX_TRADE_PARTIES:
        for party in _entries(level, group):
            if (role := party.get(role_tag)) in ("10", "28", "31"):
                name = party.get(id_tag, "")
                if role == "10" and name in _FIX_PLACES:
                    yield StatedParty(None, Position.PLACE, f"{role_tag}={role}", _FIX_PLACES[name])
                elif party.get(source_tag, "B") == "B" and BIC.fullmatch(name):  # other codes only describe
                    position = Position.PLACE if role == "10" else Position.OTHER
                    yield StatedParty(None, position, f"{role_tag}={role}", name)
            if role == "28":
                yield from _read_custody_accounts(party, f"{role_tag}={role}")


def _read_custody_accounts(party: Tree, field: str) -> Iterator[StatedParty]:
    """Yield the securities and cash accounts of a custodian among the trade's parties."""
    for group, id_tag, type_tag in _FIX_SUB_IDS:
        for one in _entries(party, group):
            if one.get(type_tag) in ("10", "15"):
                yield StatedParty(None, Position.OTHER, field, "", one.get(id_tag, ""))


def _read_fix_party(party: Tree, side: Role, *, is_cash: bool) -> Iterator[StatedParty]:
    role, name = party.get("784", ""), party.get("782", "")
    position, field = _FIX_POSITIONS.get(role, Position.OTHER), f"784={role}"
    if position is Position.PLACE:
        if not is_cash:
            yield StatedParty(None, position, field, _FIX_PLACES.get(name) or name)
        return
    if is_cash:
        position = _FIX_CASH_POSITIONS.get(role, Position.OTHER)
    yield StatedParty(side, position, field, name, is_participant=bool(name) and party.get("783") == "H")
    for one in _entries(party, "801"):
        if one.get("786") == ("15" if is_cash else "10"):
            yield StatedParty(side, position, field, name, one.get("785", ""))
        elif one.get("786") == "15":
            yield StatedParty(side, Position.CASH_AGENT, field, "", one.get("785", ""))


def _read_mt(level: Tree, sides: Sides) -> Iterator[StatedParty]:
    positions: dict[str, tuple[Role | None, Position]] = {"95PSET": (None, Position.PLACE)}
    for buyer, seller, position in _MT_CHAIN:
        positions |= {buyer: (sides.buyer, position), seller: (sides.seller, position)}
    for details in _entries(level, "SETDET"):
        for entry in (*_entries(details, "SETPRTY"), *_entries(details, "CSHPRTY")):
            account = _text(entry, "97SAFE", "account") or _text(entry, "97CASH", "account")
            for field in (one for one in entry if one.startswith("95") and one != "95ALTE"):
                names = (_text(entry, field, part) for part in ("bic", "party", "name", "code"))
                name = next(filter(None, names), _text(entry, field))
                side, position = positions.get(field, (None, Position.OTHER))
                yield StatedParty(side, position, field, name, account, _text(entry, field, "issuer"))
    own_party = "95BUYR" if sides.author is sides.buyer else "95SELL"
    for trade in _entries(level, "CONFDET"):
        for entry in _entries(trade, "CONFPRTY"):
            account = _text(entry, "97CASH", "account")
            if "95INVE" in entry:
                yield from _read_fund_cash("97CASH", account, sides)
            elif account and own_party in entry:
                yield StatedParty(sides.author, Position.CASH_OWNER, "97CASH", "", account)


def _read_fund_cash(field: str, account: str, sides: Sides) -> Iterator[StatedParty]:
    """Yield the cash account beside a fund's code. In a broker's message it may be one in its own books."""
    if account and sides.author is Role.INVESTOR:
        yield StatedParty(Role.INVESTOR, Position.CASH_OWNER, field, "", account)


def _read_iso(level: Tree, sides: Sides) -> Iterator[StatedParty]:
    for others in _entries(level, "OthrBizPties"):
        for investor in _entries(others, "Invstr"):
            yield from _read_fund_cash("CshAcct", _text(investor, "CshAcct"), sides)
    for side, chain, payer in ((sides.buyer, "Rcvg", "Dbtr"), (sides.seller, "Dlvrg", "Cdtr")):
        yield from _read_iso_chain(level, f"{chain}SttlmPties", side)
        for standing in _entries(level, "StgSttlmInstr"):
            yield from _read_iso_chain(standing, f"Othr{chain}SttlmPties", side)
        for cash in _entries(level, "CshPties"):
            yield from _read_iso_party(cash, payer, side, Position.CASH_OWNER)
            yield from _read_iso_party(cash, f"{payer}Agt", side, Position.CASH_AGENT)
    for cash in _entries(level, "CshPties"):
        yield from _read_iso_party(cash, "Intrmy", None, Position.OTHER)


def _read_iso_chain(level: Tree, element: str, side: Role) -> Iterator[StatedParty]:
    """Yield a chain's parties: the first is the agent, the last the owner, and before it its custodian."""
    for chain in _entries(level, element):
        yield from _read_iso_party(chain, "Dpstry", None, Position.PLACE)
        yield from _read_iso_party(chain, "Pty1", side, Position.AGENT)
        positions = iter((Position.OWNER, Position.CUSTODIAN))
        for field in (one for one in ("Pty5", "Pty4", "Pty3", "Pty2") if one in chain):
            yield from _read_iso_party(chain, field, side, next(positions, Position.INTERMEDIARY))


def _read_iso_party(holder: Tree, field: str, side: Role | None, position: Position) -> Iterator[StatedParty]:
    for party in _entries(holder, field):
        name = (
            _text(party, "Id", "PrtryId", "Id") or _text(party, "Id", "NmAndAdr", "Nm") or _text(party, "Id")
        )
        account = _text(party, "SfkpgAcct", "Id") or _text(party, "SfkpgAcct") or _text(party, "CshAcct")
        scheme = _text(party, "Id", "PrtryId", "Issr") + _text(party, "Id", "PrtryId", "SchmeNm")
        yield StatedParty(side, position, field, name, account, scheme)


PARTY_READERS: Final[Mapping[str, Callable[[Tree, Sides], Iterator[StatedParty]]]] = {
    "fix": _read_fix,
    "swift_mt": _read_mt,
    "iso20022": _read_iso,
}


def _entries(level: Tree, name: str) -> list[Tree]:
    found = level.get(name)
    return (
        [one for one in (found if isinstance(found, list) else [found]) if isinstance(one, dict)]
        if found
        else []
    )


def _text(level: Any, *names: str) -> str:
    for name in names:
        level = level.get(name) if isinstance(level, dict) else None
    return flatten_text(level) if level else ""
