"""The trades that a tariff, tax or fee covers: by security, kind of security, venue and currency."""

from dataclasses import dataclass
from datetime import date
from decimal import Decimal
from typing import Annotated, ClassVar

from pydantic import AfterValidator, Field, TypeAdapter

from canonical.amounts import Currency
from canonical.identifiers import Isin, Mic
from canonical.rules.clause import Clause
from canonical.security import SecurityKind, SecurityTerms

LISTED_SECURITIES_MAX = 2_000  # AIM, the longest list of exemptions, has some 700
VENUES_MAX = 100
ISIN_CHARACTERS = 12

_ISIN = TypeAdapter[str](Isin)


def _check_whole_isin(prefix: str) -> str:
    """Verify the check digit of a whole ISIN: with a typing error it would silently match nothing."""
    return _ISIN.validate_python(prefix) if len(prefix) == ISIN_CHARACTERS else prefix


IsinPrefix = Annotated[str, Field(pattern=r"^[A-Z]{2}[A-Z0-9]{0,10}$"), AfterValidator(_check_whole_isin)]
Securities = Annotated[tuple[IsinPrefix, ...], Field(min_length=1, max_length=LISTED_SECURITIES_MAX)]
Venues = Annotated[tuple[Mic, ...], Field(min_length=1, max_length=VENUES_MAX)]
SecurityKinds = Annotated[tuple[SecurityKind, ...], Field(min_length=1, max_length=len(SecurityKind))]


@dataclass(frozen=True, slots=True)
class TradeFacts:
    """The facts of a trade that select its rules; None where one is not known.

    security: its master data. face_amount: the trade's messages mark it as a bond.
    account, price: of the part whose tariff is selected.
    """

    currency: str | None = None
    isin: str | None = None
    venue: str | None = None
    security: SecurityTerms | None = None
    face_amount: bool = False
    trade_date: date | None = None
    settlement_date: date | None = None
    account: str | None = None
    price: Decimal | None = None

    @property
    def is_bond(self) -> bool:
        """Whether the messages or the master data say that the security is a bond."""
        return self.face_amount or (self.security is not None and self.security.is_bond)

    @property
    def possible_kinds(self) -> tuple[SecurityKind, ...]:
        """The kind in master data; without one, all kinds that are traded like this security."""
        if self.security is not None and self.security.kind is not None:
            return (self.security.kind,)
        return tuple(kind for kind in SecurityKind if kind.is_bond is self.is_bond)


@dataclass(frozen=True, slots=True)
class MissingFact:
    """A fact that a rule depends on and the trade lacks: isin, kind, venue, currency or settlement_date."""

    name: str


class ScopedClause(Clause):
    """A rule that covers only the trades that meet all of its conditions; without any, all trades.

    securities, except_securities: whole ISINs, or their beginnings such as "GB". currency: the trade's, and
    that of the rule's amounts.
    """

    SINCE_MATCHING_5: ClassVar[tuple[str, ...]] = (
        "securities",
        "except_securities",
        "kinds",
        "venues",
        "except_venues",
        "currency",
    )

    securities: Securities | None = None
    except_securities: Securities | None = None
    kinds: SecurityKinds | None = None
    venues: Venues | None = None
    except_venues: Venues | None = None
    currency: Currency | None = None

    @property
    def has_conditions(self) -> bool:
        """Whether the rule covers only some trades."""
        return bool(
            self.securities
            or self.except_securities
            or self.kinds
            or self.venues
            or self.except_venues
            or self.currency
        )

    def covers(self, facts: TradeFacts) -> bool | MissingFact:
        """Return whether the rule covers a trade, or the missing fact if the known ones do not decide."""
        if not self.has_conditions:
            return True
        verdicts = {
            "isin": _is_listed(facts.isin, self.securities, self.except_securities),
            "kind": self._is_of_kind(facts),
            "venue": _is_listed(facts.venue, self.venues, self.except_venues),
            "currency": _is_listed(facts.currency, (self.currency,) if self.currency else None, None),
        }
        if False in verdicts.values():
            return False
        return next((MissingFact(name) for name, verdict in verdicts.items() if verdict is None), True)

    def overlooks_bond(self, facts: TradeFacts) -> bool:
        """Whether the trade is in a bond, and the rule names neither kinds nor the bond's whole ISIN.

        Such a tariff or fee is meant for shares: bonds mostly trade without commission, duty or levy.
        """
        return facts.is_bond and self.kinds is None and facts.isin not in (self.securities or ())

    def _is_of_kind(self, facts: TradeFacts) -> bool | None:
        if self.kinds is None:
            return True
        listed = [kind in self.kinds for kind in facts.possible_kinds]
        return listed[0] if all(listed) or not any(listed) else None


def _is_listed(code: str | None, only: tuple[str, ...] | None, never: tuple[str, ...] | None) -> bool | None:
    """Check a code against a list and its exceptions; None if they need the code and it is not known."""
    if only is None and never is None:
        return True
    if code is None:
        return None
    return (only is None or code.startswith(only)) and not code.startswith(never or ())
