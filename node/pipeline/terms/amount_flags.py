"""Read the fields of FIX, MT and ISO 20022 that change how a net amount follows from a price.

They matter only where the node derives an amount, so they are read on demand, whichever mapping is used.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from decimal import Decimal
from enum import Enum
from functools import cached_property
from typing import Final

from adapters.format import NativeMessage
from adapters.mapping.base.paths import Tree
from node.pipeline.terms.fix_amounts import positive_number


class Flag(Enum):
    """A statement about a trade's amounts. The value lists the fields and codes that make it."""

    NO_INTEREST_ADDED = "258=Y 871=1 2710=0 IntrstTp=FRAN 17ACRU=Y"  # flat, or a dirty price
    EX_COUPON = (
        "828=28 855=28 1839=6 828=26 1839=2 22TTCO=XCPN 22TTCO=XDIV 22TTCO=SPEX TradTxCond=XCPN IntrstTp=XINT"
    )
    CUM_COUPON = (
        "828=27 855=27 1839=4 828=25 1839=0 22TTCO=CCPN 22TTCO=CDIV 22TTCO=SPCU TradTxCond=CCPN IntrstTp=CINT"
    )
    IRREGULAR_COUPON = "871=5 871=7 871=15 1946=2 1946=3 167=FRN 167=EUFRN 167=VRDN 167=DEFLTED 17FRNF=Y"
    ZERO_COUPON = "871=2 1946=0 167=TBILL 167=USTB 167=TB 167=CTB 167=TINT 167=TPRN 167=CP 167=EUCP 167=FADN"
    NEEDS_FACTOR = "167=TIPS 167=XLINKD 871=18 167=MBS 167=CMBS 167=CMO 167=MPT 167=ABS"
    FACTOR_IN_PRICE = "2710=2"
    FEE_INCLUDED = "2712=1"
    RESEARCH_INCLUDED = "17RSCH=Y"
    CHARGES_INCLUDED = (
        "2710=1 22PRIC=NET1 22PRIC=NET2 22PRIC=GREX 17EXEC=Y 17STAM=Y "
        "TpOfPric=NET1 TpOfPric=NET2 TpOfPric=GREX"
    )


COUPON_RATE: Final = ("223", "92INTR", "IntrstRate")
ACCRUED_RATE: Final = ("158", "AcrdIntrstPctg")
DAYS_ACCRUED: Final = ("157", "99DAAC", "NbOfDaysAcrd")
FACTOR: Final = ("228", "92CUFC", "92INDX", "CurFctr", "IndxRateBsis")
PRICE: Final = ("6", "31", "153", "366", "90DEAL")
EX_DATE, COMMISSION_CURRENCY = "230", "479"

_CODES: Final = {flag: [word.split("=") for word in flag.value.split()] for flag in Flag}


class AmountFlags:
    """The flags and descriptive figures of one native message, wherever in it they stand."""

    def __init__(self, parts: Sequence[NativeMessage] = ()) -> None:
        self._parts = parts

    def find(self, flag: Flag) -> str:
        """Return the field and code that state a flag, such as "258=Y"; empty if none does."""
        return next((f"{name}={code}" for name, code in _CODES[flag] if code in self.texts(name)), "")

    def numbers(self, names: Sequence[str]) -> list[Decimal]:
        """List the numbers other than zero in these fields, without their signs."""
        return [
            one for name in names for text in self.texts(name) if (one := positive_number(text.lstrip("-")))
        ]

    def texts(self, name: str) -> Sequence[str]:
        """List the values of a field, or of its components."""
        return self._values.get(name, ())

    @cached_property
    def _values(self) -> dict[str, list[str]]:
        found = defaultdict[str, list[str]](list)
        for part in self._parts:
            for holder, name, text in _walk(part.fields, ""):
                found[name].append(text)
                found[holder].append(text)
        return found


NO_FLAGS: Final = AmountFlags()


def _walk(tree: Tree, holder: str) -> Iterator[tuple[str, str, str]]:
    for name, value in tree.items():
        for one in value if isinstance(value, list) else (value,):
            if isinstance(one, str):
                yield holder, name, one.strip().upper()
            elif isinstance(one, dict):
                yield from _walk(one, name)
