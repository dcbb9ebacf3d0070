"""Conditions of settlement, and how those of the two sides are compared and merged.

Values are the codes of ISO 15022, with the data source scheme in front of a proprietary one: "CRST/GBSX".
"""

from collections.abc import Iterable, Iterator
from typing import Annotated, Final, Literal, NamedTuple

from pydantic import AfterValidator, BeforeValidator, Field

from canonical.base import Canonical

CODES_MAX: Final = 8
CARRIED_MAX: Final = 8


def _sort_codes(codes: tuple[str, ...]) -> tuple[str, ...]:
    return tuple(sorted(set(codes)))


def _split_codes(value: object) -> object:
    """Accept a list that a mapping has read from one field, such as "SPEX XRTS"."""
    codes = value.split() if isinstance(value, str) else value
    return tuple(codes) if isinstance(codes, list) else codes  # strict reading of the ledger takes no list


Indicator = Annotated[str, Field(pattern=r"^([A-Z0-9]{1,8}/)?[A-Z0-9]{4}$")]
Indicators = Annotated[
    tuple[Indicator, ...],
    Field(min_length=1, max_length=CODES_MAX),
    BeforeValidator(_split_codes),
    AfterValidator(_sort_codes),
]
SafekeepingPlace = Annotated[
    str, Field(pattern=r"^(CUST|ICSD|NCSD|SHHE)/[A-Z0-9]{4}[A-Z]{2}[A-Z0-9]{2}([A-Z0-9]{3})?$")
]


class CarriedField(Canonical):
    """A value for its author's own instruction, which matching carries and never compares.

    Any name is valid, so that a node can match a field that only a later release can write. For the same
    reason the limits of name, code and list are part of matching/8, and never change.
    """

    name: Annotated[str, Field(pattern=r"^[a-z][a-z0-9_]{0,34}$")]
    """Up to 35 of `a` to `z`, digits and `_`, beginning with a letter. An example is `clearing_place`."""
    code: Annotated[str, Field(pattern=r"^[!-~]([ -~]{0,62}[!-~])?$")]
    """Up to 64 printable ASCII characters without a space at either end, such as a BIC."""


def sort_carried(fields: Iterable[CarriedField]) -> tuple[CarriedField, ...]:
    """Put carried fields into their canonical order, each pair once."""
    return tuple(sorted(set(fields), key=lambda one: (one.name, one.code)))


CarriedFields = Annotated[
    tuple[CarriedField, ...], Field(min_length=1, max_length=CARRIED_MAX), AfterValidator(sort_carried)
]


class Conditions(Canonical):
    """The settlement conditions that one side states for a fund.

    A field with an MT qualifier holds ISO 15022 indicators: four characters, or `SCHEME/CODE`. The fields up
    to `carried` are for the author's own instruction. Those from `trade` on are for both instructions.
    """

    # For the author's own instruction.
    do_not_instruct: bool | None = None  # SETG//NOGE
    """The author's instruction is not sent."""
    hold: bool | None = None  # 23G PREA: the instruction matches, and settles only after its release
    """The author's instruction is sent on hold, so that it matches but does not settle yet."""
    safekeeping_place: SafekeepingPlace | None = None  # 94F SAFE
    """The place of safekeeping as `TYPE/BIC`. The type is `CUST`, `ICSD`, `NCSD` or `SHHE`."""
    borrowing: Indicator | None = None
    """Securities borrowing (BORR)."""
    standing_fx: Indicator | None = None
    """The standing instruction for foreign exchange (FXCX)."""
    carried: CarriedFields | None = None
    """Further values for the author's instruction, sorted by name and code, each once. From matching/8 on."""

    # One side's statement is enough, and a difference is no break.
    partial_settlement: Literal["PART", "NPAR", "PARC", "PARQ"] | None = None
    """Whether the trade may settle in parts (STCO)."""
    short_sale: Literal["short", "short_exempt"] | None = None
    """Marks a short sale."""

    # Terms of the trade, for both instructions.
    trade: Indicators | None = None
    """Trade conditions, such as ex, cum or guaranteed delivery (TTCO)."""
    delivery: Indicators | None = None
    """Settlement conditions, such as physical delivery or no market claim (STCO)."""
    transaction: Indicator | None = None
    """The type of transaction, such as placement, issue, subscription or redemption (SETR)."""
    stamp_duty: Indicator | None = None
    """The stamp duty status (STAM)."""
    ownership_change: Indicator | None = None
    """Whether the beneficial owner changes (BENE)."""
    registration: Indicator | None = None
    """Whether the securities are to be registered (REGT)."""
    restriction: Indicator | None = None
    """Legal restrictions (REST)."""
    gross_settlement: Indicator | None = None
    """Real-time gross settlement (RTGS)."""
    cash_system: Indicator | None = None
    """The cash settlement system (CASY)."""
    settlement_system: Indicator | None = None
    """The settlement system or method (SETS)."""
    netting: Indicator | None = None
    """Eligibility for netting (NETT)."""
    central_counterparty: Indicator | None = None
    """Eligibility for a central counterparty (CCPT)."""
    guarantee_letter: Indicator | None = None
    """Whether a letter of guarantee is accepted (LEOG)."""


NO_CONDITIONS: Final = Conditions()
OWN: Final = ("do_not_instruct", "hold", "safekeeping_place", "borrowing", "standing_fx")
ADVISORY: Final = ("partial_settlement", "short_sale")
CODE_LISTS: Final = ("trade", "delivery")
BINDING: Final = (
    *CODE_LISTS,
    "transaction",
    "stamp_duty",
    "ownership_change",
    "registration",
    "restriction",
    "gross_settlement",
    "cash_system",
    "settlement_system",
    "netting",
    "central_counterparty",
    "guarantee_letter",
)

_SPECIAL: Final = ("SPCU", "SPEX")
"""These move an entitlement against the market's calendar, so a silent side has not agreed to them."""
_OPPOSITES: Final = (
    _SPECIAL,
    ("CDIV", "XDIV"),
    ("CCPN", "XCPN"),
    ("CBNS", "XBNS"),
    ("CRTS", "XRTS"),
    ("CWAR", "XWAR"),
    ("CLEN", "DIRT"),
)


class ConditionDifference(NamedTuple):
    """A condition that the sides state differently. A silent side's value is empty."""

    field: str
    broker: str
    investor: str
    is_break: bool


def compare_conditions(
    broker: Conditions | None, investor: Conditions | None
) -> Iterator[ConditionDifference]:
    """Yield the differences for one fund. Silence differs only from special ex or cum."""
    if broker is None and investor is None:
        return
    for name in (*BINDING, *ADVISORY):
        ours, theirs = list_codes(broker, name), list_codes(investor, name)
        if _list_overruled(name, ours, theirs) or _list_overruled(name, theirs, ours):
            yield ConditionDifference(f"condition_{name}", " ".join(ours), " ".join(theirs), name in BINDING)


def merge_conditions(prevailing: Conditions | None, other: Conditions | None) -> Conditions | None:
    """Return the conditions that bind both sides; None if there are none.

    prevailing: those that the other side has affirmed or consented to. Without a break, either side's.
    """
    if prevailing is None and other is None:
        return None
    merged: dict[str, object] = {}
    for name in BINDING:
        first, second = list_codes(prevailing, name), list_codes(other, name)
        overruled = _list_overruled(name, first, second)
        if codes := _sort_codes((*first, *(one for one in second if one not in overruled))):
            merged[name] = codes if name in CODE_LISTS else codes[0]
    return Conditions.model_validate(merged) if merged else None


def accept_conditions(prevailing: Conditions | None, own: Conditions | None) -> Conditions | None:
    """Return a side's binding conditions and carried fields once it has accepted the prevailing conditions.

    Only special ex or cum becomes its own. Any other condition stays its author's, who can amend it away.
    """
    merged, kept = merge_conditions(prevailing, own), dict[str, object]()
    for name in BINDING if merged is not None else ():
        if codes := tuple(
            one for one in list_codes(merged, name) if one in (*_SPECIAL, *list_codes(own, name))
        ):
            kept[name] = codes if name in CODE_LISTS else codes[0]
    # If the side lost its carried fields, its own correction would later seem to add them, and need consent.
    if carried := get_carried(own):
        kept["carried"] = carried
    return Conditions.model_validate(kept) if kept else None


def overlay_conditions(general: Conditions | None, specific: Conditions | None) -> Conditions | None:
    """Combine two statements of one side, such as its block's and a fund's. The specific one prevails."""
    if general is None or specific is None:
        return specific or general
    stated = specific.model_dump(exclude_none=True)
    for name in CODE_LISTS:
        codes = list_codes(specific, name)
        kept = (one for one in list_codes(general, name) if one not in _list_opposed(codes))
        stated[name] = _sort_codes(tuple(dict.fromkeys((*codes, *kept)))[:CODES_MAX]) or None
    carried = overlay_carried(general.carried or (), specific.carried or ())
    stated["carried"] = sort_carried(carried[:CARRIED_MAX]) or None
    return general.model_copy(update=stated)


def overlay_carried(general: Iterable[CarriedField], specific: Iterable[CarriedField]) -> list[CarriedField]:
    """List the specific fields, and then the general ones with other names. The list has no limit."""
    prevailing = list(dict.fromkeys(specific))
    names = {one.name for one in prevailing}
    return [*prevailing, *dict.fromkeys(one for one in general if one.name not in names)]


def get_carried(conditions: Conditions | None) -> tuple[CarriedField, ...]:
    """Return the carried fields of conditions that may be absent."""
    return (conditions.carried or ()) if conditions is not None else ()


def list_codes(conditions: Conditions | None, name: str) -> tuple[str, ...]:
    """List the codes of one condition. A flag that is set has the code "true"."""
    value = getattr(conditions, name, None)
    if isinstance(value, tuple):
        return value
    return ("true" if value is True else value,) if value else ()


def _list_overruled(name: str, prevailing: tuple[str, ...], other: tuple[str, ...]) -> list[str]:
    """List the codes of `other` that cannot stand beside the prevailing ones."""
    added = [one for one in other if one not in prevailing]
    if name not in CODE_LISTS or len(prevailing) + len(added) > CODES_MAX:
        return added if prevailing else []
    return [one for one in added if one in _SPECIAL or one in _list_opposed(prevailing)]


def _list_opposed(codes: tuple[str, ...]) -> list[str]:
    return [one for pair in _OPPOSITES for one, opposite in (pair, pair[::-1]) if opposite in codes]
