"""A guest: a counterparty that has not joined, and confirms only with its sponsor.

The ledger knows a guest by a pseudonym (canonical.guest_ids). Only the sponsor's provider has its record.

Admissions and relationships are public, so real names would publish the sponsor's list of clients. The
provider puts the real firm into answers and instructions. The matching never reads the record, so results do
not depend on who has it.
"""

import secrets
import unicodedata
from collections.abc import Iterable
from dataclasses import replace
from datetime import date
from string import ascii_uppercase, digits
from typing import Annotated, Final

from pydantic import Field, model_validator
from stdnum.iso7064 import mod_97_10

from canonical.base import Canonical
from canonical.guest_ids import derive_guest_prefix
from canonical.identifiers import Bic, Lei, LocalCode, Party
from canonical.message import Role
from canonical.problems import Rule, violation
from node.consortium.network.act_votes import AdmitInstitution
from node.consortium.network.network_file import Institution, Name, Relationship, split_name

GUESTS_MAX: Final = 1_000  # of one sponsor
FIX_ISSUER: Final = "FIX"  # mappings give it to a FIX party's code, which states no issuer
_LISTED_MAX: Final = 20
_SPONSOR_CHARACTERS: Final = 80  # of its name, in a guest's public name

MailAddress = Annotated[str, Field(pattern=r'^[^\s@<>,;"]+@[^\s@<>,;"]+$', max_length=254)]


class Successor(Canonical):
    """The member that takes a guest's place from a trade date on.

    identity_key: a new public key of that firm. It becomes the guest's, so the firm can get its history.
    """

    lei: Lei
    from_trade_date: date
    identity_key: str | None = None


class GuestParty(Party):
    """A guest in a message that is being written. It is serialised as a plain `Party`.

    name: in Latin letters, if the guest has such a name. code: the one that the sponsor's systems use.
    """

    name: str | None = None
    code: str | None = None


class Guest(Canonical):
    """A guest's private record. id: its pseudonym. lei, bic, codes: of the real firm.

    The sponsor's own codes have its LEI as their issuer. closed: it has no users and takes no new trades.
    receipt_figures: its receipts have the confirmations attached.
    """

    id: Lei
    sponsor: Lei
    name: Annotated[Name, Field(min_length=1)]
    lei: Lei | None = None
    bic: Bic | None = None
    codes: Annotated[tuple[LocalCode, ...], Field(max_length=_LISTED_MAX)] = ()
    addresses: Annotated[tuple[MailAddress, ...], Field(max_length=_LISTED_MAX)] = ()
    successor: Successor | None = None
    closed: bool | None = None
    receipt_figures: bool | None = None

    @model_validator(mode="after")
    def _check_identified(self) -> "Guest":
        if not self.code:
            raise violation(Rule.REQUIRED, "a guest needs a code, an LEI or a BIC")
        return self

    @property
    def code(self) -> str:
        """The real LEI, or else the BIC, or else the first code."""
        return self.lei or self.bic or next((one.code for one in self.codes), "")

    @property
    def own_codes(self) -> list[str]:
        """The sponsor's own codes for the guest. They name it in every format, under any issuer."""
        return [one.code for one in self.codes if one.issuer == self.sponsor]

    @property
    def open_addresses(self) -> tuple[str, ...]:
        """The addresses that can sign in and get mail."""
        return () if self.closed else self.addresses

    @property
    def latin_name(self) -> str | None:
        """The name for SWIFT and ISO 20022 messages; None if it has letters of another script."""
        name = unicodedata.normalize("NFKC", split_name(self.name)[-1])
        scripts = {unicodedata.name(one, "").partition(" ")[0] for one in name if one.isalpha()}
        return name if scripts == {"LATIN"} else None

    @property
    def party(self) -> GuestParty:
        """The real firm, as messages name it."""
        used = (one.code for one in self.codes if one.issuer in (self.sponsor, FIX_ISSUER))
        local, code = next(iter(self.codes), None), next(used, None if self.bic else self.code)
        return GuestParty(lei=self.lei, bic=self.bic, local=local, name=self.latin_name, code=code)

    def get_firm(self, trade_date: date | None) -> str:
        """Return the ledger's LEI for a trade: the pseudonym, or the successor's from its date on."""
        if self.successor and trade_date and trade_date >= self.successor.from_trade_date:
            return self.successor.lei
        return self.id


def new_guest_id(sponsor: str) -> str:
    """Create a random pseudonym for a sponsor's guest."""
    stem = derive_guest_prefix(sponsor) + "".join(secrets.choice(ascii_uppercase + digits) for _ in range(6))
    return f"{stem}{mod_97_10.calc_check_digits(stem)}"


def build_admission(guest: str, sponsor: Institution, sp: str, identity_key: str) -> AdmitInstitution:
    """Build the vote that admits a guest. Members vote automatically for this form only."""
    is_broker = sponsor.role is Role.INVESTOR
    firm = Institution(
        lei=guest,
        name=f"Guest of {sponsor.name_in('en')[:_SPONSOR_CHARACTERS]}, key held by {sp}",
        role=Role.BROKER if is_broker else Role.INVESTOR,
        identity_key=identity_key,
    )
    broker, investor = (guest, sponsor.lei) if is_broker else (sponsor.lei, guest)
    return AdmitInstitution(institution=firm, relationships=(Relationship(broker=broker, investor=investor),))


def format_codes(codes: Iterable[LocalCode], sponsor: str) -> str:
    """Write codes as users type them: the sponsor's own as they are, and others as ISSUER:CODE."""
    return ", ".join(
        one.code if one.issuer == sponsor and ":" not in one.code else f"{one.issuer}:{one.code}"
        for one in codes
    )


def format_stated_party(party: Party, sponsor: str) -> dict[str, str]:
    """Return the identifiers of a message's unknown counterparty as the fields of a new guest."""
    codes = [party.local] if party.local else []
    codes = [replace(one, issuer=sponsor) if one.issuer == FIX_ISSUER else one for one in codes]
    return {"lei": party.lei or "", "bic": party.bic or "", "codes": format_codes(codes, sponsor)}
