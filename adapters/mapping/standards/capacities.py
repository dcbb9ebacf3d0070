"""Reads the broker's capacity from a standard confirmation, and writes it into copies, after any mapping."""

from collections.abc import Sequence
from typing import Any, Final

from adapters.format import NativeMessage
from adapters.mapping.base.paths import Path, Tree, get_first, parse_path
from canonical.amounts import plain, total
from canonical.capacities import select_capacities
from canonical.message import CAPACITIES_MAX, Capacity, CapacityShare, Confirmation, Message
from canonical.settlement.annotations import Annotation, AnnotationKind, annotate, read_annotations
from canonical.trade import FundFigures, OrderFormat, Side

_FIX: Final = {
    "A": Capacity.AGENCY,
    "G": Capacity.PROPRIETARY,
    "I": Capacity.INDIVIDUAL,
    "P": Capacity.PRINCIPAL,
    "R": Capacity.RISKLESS_PRINCIPAL,
    "W": Capacity.AGENT_FOR_MEMBER,
}
_ISO: Final = {
    **dict.fromkeys(("PRIN", "CPRN", "MKTM", "SINT"), Capacity.PRINCIPAL),
    "RISP": Capacity.RISKLESS_PRINCIPAL,
    "PROP": Capacity.PROPRIETARY,
}
"""The codes of trading for the own account, in MT and ISO 20022. The first of each capacity is written."""
_MIXED: Final = Annotation(AnnotationKind.OWN_CONDITION, "trading_capacity", "PRAG")
"""Partly principal and partly agent, in unknown shares. It names no side, so it binds no instruction."""
_CODES: Final = {"fix": _FIX, "swift_mt": _ISO, "iso20022": _ISO}
_PLACES: Final = {
    "fix": ("862[0]/528",),
    "swift_mt": tuple(f"CONFDET/CONFPRTY[95{{mt}}.option={one}]/22TRCA" for one in "PQR"),
    "iso20022": ("ConfPties/{iso}/TradgPtyCpcty/Cd",),
}
_BROKER: Final = {Side.BUY: {"mt": "SELL", "iso": "Sellr"}, Side.SELL: {"mt": "BUYR", "iso": "Buyr"}}
"""The broker's role, by the investor's side."""
_PATHS: Final = {
    (kind, side): [parse_path(place.format_map(role)) for place in places]
    for kind, places in _PLACES.items()
    for side, role in _BROKER.items()
}


def read_capacities(kind: str, parts: Sequence[NativeMessage], message: Message) -> Message:
    """Add the capacities to a confirmation that is not all agency, the default. kind: of the format."""
    if not isinstance(message, Confirmation) or message.capacities or kind not in _PLACES:
        return message
    codes, funds = _CODES[kind], message.funds
    paths = _PATHS[kind, message.terms.side]
    stated = [_read_code(one.fields, paths) for one in parts]
    # The block's message comes first, and speaks for the funds that do not.
    of_funds = stated[-len(funds) :] if len(stated) >= len(funds) else [""] * len(funds)
    of_block = stated[0] if len(stated) != len(funds) else ""
    if all((one or of_block) == _MIXED.value for one in of_funds):
        return annotate(message, (*read_annotations(message), _MIXED))
    found = [codes.get(one or of_block, Capacity.AGENCY) for one in of_funds]
    if set(found) == {_imply_capacity(message)} or not any(stated):
        return message
    shares = [CapacityShare(capacity=a, quantity=b.quantity) for a, b in zip(found, funds, strict=True)]
    if len(set(found)) == 1 or len(shares) > CAPACITIES_MAX:
        shares = [
            CapacityShare(capacity=one, quantity=total(x.quantity for x in shares if x.capacity is one))
            for one in dict.fromkeys(found)
        ]
    return message.model_copy(update={"capacities": tuple(shares)})


def is_principal(kind: str, fields: Tree, side: str) -> bool:
    """Return whether a standard message says that the broker dealt as principal. side: the investor's."""
    paths = _PATHS[kind, Side(side)] if side in _BROKER else ()
    return _CODES[kind].get(_read_code(fields, paths)) is Capacity.PRINCIPAL


def _read_code(fields: Tree, paths: Sequence[Path]) -> str:
    """Return the standard code at the first path that has a value; empty for a proprietary one."""
    value: Any = next(filter(None, (get_first(fields, path) for path in paths)), "")
    return value if isinstance(value, str) else "" if value.get("issuer") else str(value.get("code", ""))


def _imply_capacity(message: Confirmation) -> Capacity:
    return Capacity.PRINCIPAL if message.terms.order_format is OrderFormat.PRINCIPAL else Capacity.AGENCY


def has_capacity(message: Confirmation) -> bool:
    """Return whether a confirmation says more of its capacity than the default."""
    is_agency = _imply_capacity(message) is Capacity.AGENCY and _MIXED not in read_annotations(message)
    return bool(message.capacities) or not is_agency


def name_capacities(message: Confirmation, fund: FundFigures) -> tuple[str, ...]:
    """Name a fund's stated capacities, or those of all funds if the message does not divide them."""
    if _MIXED in read_annotations(message):
        return Capacity.PRINCIPAL.value, Capacity.AGENCY.value
    shares = message.capacities and (select_capacities(message, (fund,)) or message.capacities)
    return tuple(one.capacity.value for one in shares or ())


def write_capacity(fields: Tree, message: Confirmation, fund: FundFigures) -> None:
    """State a fund's capacity in its AK, MT515, MT518 or setr.027."""
    implied = (
        ()
        if message.capacities
        else (CapacityShare(capacity=_imply_capacity(message), quantity=fund.quantity),)
    )
    shares = select_capacities(message, (fund,)) or implied
    stated, role = {one.capacity for one in shares}, _BROKER[message.terms.side]
    own = [code for code, capacity in _ISO.items() if capacity in stated]
    if "862" in fields and shares and message.capacities:
        codes = {capacity: code for code, capacity in _FIX.items()}
        fields["862"] = [{"528": codes[one.capacity], "863": plain(one.quantity)} for one in shares]
    is_mixed = _MIXED in read_annotations(message) or bool(own and stated - set(_ISO.values()))
    if not (own or is_mixed):
        return
    for party in fields.get("CONFDET", {}).get("CONFPRTY", ()):
        if f"95{role['mt']}" in party:  # MT has no code for riskless or proprietary trading
            party.setdefault("22TRCA", {"code": "PRAG" if is_mixed else "PRIN"})
    for parties in fields.get("ConfPties", ()):
        if role["iso"] in parties:
            parties[role["iso"]].setdefault("TradgPtyCpcty", {"Cd": "PRAG" if is_mixed else own[0]})
