"""The network file (genesis): the public data that all SPs agree on before the ledger's first entry.

The SHA-256 of its canonical bytes, without the founders' signatures, is the network's id, which every block
carries. A node with a different file is in a different network. Later changes are governance acts on the
ledger (node.consortium.network.act, node.consortium.network_state.state).
"""

import datetime
import hashlib
import re
from functools import cached_property
from typing import Annotated, Any, Literal, LiteralString

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey
from pydantic import Field, model_validator

from adapters.charsets import find_usual_charset
from canonical.base import Canonical
from canonical.calendar import Calendar
from canonical.encoding import canonical_bytes
from canonical.guest_ids import is_guest_of
from canonical.identifiers import VISIBLE, Bic, Code, FundAccount, Isin, Lei, LocalCode
from canonical.market import Market
from canonical.message import Role
from canonical.problems import Rule, violation
from canonical.rules import Rules
from canonical.rules.timetable import Deadlines
from canonical.security import Coupon, SecurityKind, SecurityTerms
from node.core.keys.node_keys import parse_signing_key

ContractName = Annotated[str, Field(pattern=r"^[a-z][a-z0-9_]*/[1-9][0-9]*$")]
SpName = Annotated[str, Field(pattern=r"^[a-z0-9][a-z0-9-]{0,31}$")]
Name = Annotated[str, Field(max_length=140), VISIBLE]
"""The display name of an institution or a security, limited as in ISO 20022 (Max140Text)."""


FIRST_CONTRACT = "matching/1"
_JAPANESE = re.compile(r"[\u3040-\u30ff\u3400-\u9fff\uff66-\uff9f]")  # kana and kanji


class Member(Canonical):
    """A service provider (SP) in the network. signing_key: verifies its blocks. bic: for message headers.

    owner: set for an added node, to the member that runs it. Such a node counts towards no majority.
    """

    sp: SpName
    signing_key: str
    bic: Bic | None = None
    owner: SpName | None = None

    @property
    def provider(self) -> str:
        """The member that runs this node."""
        return self.owner or self.sp


class Delegation(Canonical):
    """An institution's authorisation of an SP to act for it. Day secrets are encrypted to `encryption_key`.

    signing_key: verifies its attestations. until: the last valid business day. signature: by the
    institution's identity key (node.consortium.network.founding_signatures); empty inside a governance act,
    which is signed as a whole.
    """

    sp: SpName
    encryption_key: str
    signing_key: str
    until: datetime.date | None = None
    signature: str = ""

    def is_valid_on(self, day: datetime.date) -> bool:
        """Return whether the delegation is still valid on a business day."""
        return self.until is None or day <= self.until


def delegation_id(lei: str, delegation: Delegation) -> bytes:
    """Return a 16-byte id that refers to a delegation without naming its institution."""
    identity = f"yakujo delegation 1\n{lei}\n{delegation.sp}\n{delegation.encryption_key}"
    return hashlib.sha256(identity.encode()).digest()[:16]


class Institution(Canonical):
    """A broker or an investor, with the identifiers that messages may use for it.

    identity_key: the Ed25519 key with which it authorises SPs (node.core.keys.identity); no SP holds it.
    name: it may end with an English name, as in "約定証券 / Yakujo Securities". A field of its own would
    make older nodes reject the master data.
    """

    lei: Lei
    name: Name
    role: Role
    identity_key: str
    bic: Bic | None = None
    codes: tuple[LocalCode, ...] = ()
    delegations: tuple[Delegation, ...] = ()

    @property
    def names(self) -> tuple[str, ...]:
        """The name as it is stated, followed by its Japanese and its English part if it has both."""
        return split_name(self.name)

    def name_in(self, language: str | None) -> str:
        """Return the name for readers of a language, "en" or "ja"; for None, as it is stated."""
        if language is None:
            return self.name
        return self.names[-1] if language == "en" else self.names[:2][-1]


def split_name(name: str) -> tuple[str, ...]:
    """Return a firm's name, followed by its parts if it has the form "Japanese / English"."""
    local, _, english = name.partition(" / ")
    is_bilingual = _JAPANESE.search(local) and english.strip() and not _JAPANESE.search(english)
    return (name, local.strip(), english.strip()) if is_bilingual else (name,)


class Relationship(Canonical):
    """A broker and an investor that confirm trades with one another."""

    broker: Lei
    investor: Lei
    rules: Rules = Rules()


class Security(Canonical):
    """An instrument that the members trade, by both of its codes.

    english_name, kind, coupon: always None before matching/5: older nodes do not know the fields.
    """

    isin: Isin
    japan_code: Code | None = None
    name: Name = ""
    english_name: Name | None = None
    kind: SecurityKind | None = None
    coupon: Coupon | None = None

    @model_validator(mode="after")
    def _coupon_of_bond(self) -> "Security":
        if self.coupon is not None and (self.kind is None or not self.kind.is_bond):
            text: LiteralString = "only a bond has a coupon: set kind to government_bond or corporate_bond"
            raise violation(Rule.NOT_ALLOWED, text)
        return self

    @property
    def has_newer_fields(self) -> bool:
        """Whether the security has a field that needs matching/5."""
        return self.english_name is not None or self.kind is not None

    def name_in(self, language: str) -> str:
        """Return the name for readers of a language, "en" or "ja"; empty if there is none."""
        english = self.english_name or ""
        return (english or self.name) if language == "en" else (self.name or english)


class FundEntry(Canonical):
    """An investor's fund. account: its code on the ledger. aliases: the codes that brokers use for it."""

    investor: Lei
    account: FundAccount
    aliases: tuple[FundAccount, ...] = ()


class NetworkDeadlines(Deadlines):
    """The network's default times for reminding each side of unmatched trades, from a trade date on.

    They apply to all relationships whose rules set no times of their own.
    """

    from_trade_date: datetime.date = datetime.date.min


class FoundingSignature(Canonical):
    """A founding SP's Ed25519 signature of the network file, in base64."""

    sp: SpName
    signature: str


def _none(given: tuple[Canonical, ...]) -> bool:
    return not given


def _is_false(given: bool) -> bool:  # noqa: FBT001 - pydantic's callback signature
    return not given


class Network(Canonical):
    """A network's members, institutions and master data. replicas: of the ledger. time_zone: of trade dates.

    calendars: for settlement. shadow: a dry run, in which clients get no answers. route_tls: the members'
    nats-servers encrypt their connections. deadlines, markets: if several cover a trade date, the last
    applies. contract: the matching version until the members vote for another; by default FIRST_CONTRACT.
    members: one for each provider; only these vote. added_nodes: their other nodes; none in a network file.
    """

    name: Code
    replicas: Literal[1, 3, 5]
    shadow: Annotated[bool, Field(exclude_if=_is_false)] = False  # keeps existing networks' ids
    route_tls: Annotated[bool, Field(exclude_if=_is_false)] = False
    time_zone: str = "Asia/Tokyo"
    contract: ContractName | None = None
    members: Annotated[tuple[Member, ...], Field(min_length=1)]
    added_nodes: Annotated[tuple[Member, ...], Field(exclude_if=_none)] = ()
    institutions: tuple[Institution, ...] = ()
    relationships: tuple[Relationship, ...] = ()
    securities: tuple[Security, ...] = ()
    calendars: tuple[Calendar, ...] = ()
    # keeps existing networks' ids
    deadlines: Annotated[tuple[NetworkDeadlines, ...], Field(exclude_if=_none)] = ()
    markets: Annotated[tuple[Market, ...], Field(exclude_if=_none)] = ()  # used from matching/4 on
    funds: tuple[FundEntry, ...] = ()
    signatures: tuple[FoundingSignature, ...] = ()

    @cached_property
    def id(self) -> bytes:
        """The network's id, 32 bytes."""
        unsigned = self.model_copy(update={"signatures": ()})
        return hashlib.sha256(b"yakujo network 1\n" + canonical_bytes(unsigned)).digest()

    @property
    def first_contract(self) -> str:
        """The name of the matching version that applies until the members vote for another."""
        return self.contract or FIRST_CONTRACT

    @property
    def lone_founder(self) -> str | None:
        """Of a network file: the SP that founded it alone, if one did. Such a ledger gains replicas later."""
        return self.members[0].sp if len(self.members) == self.replicas == 1 else None

    @property
    def nodes(self) -> tuple[Member, ...]:
        """All nodes that publish blocks: the members' first nodes, then the added ones."""
        return (*self.members, *self.added_nodes)

    @property
    def voters(self) -> list[str]:
        """The members' names. Every majority is counted among these."""
        return [member.sp for member in self.members]

    @cached_property
    def signing_keys(self) -> dict[str, Ed25519PublicKey]:
        """The keys of all nodes, by name."""
        return {member.sp: parse_signing_key(member.signing_key) for member in self.nodes}

    @cached_property
    def by_lei(self) -> dict[str, Institution]:
        """Institutions by LEI."""
        return {institution.lei: institution for institution in self.institutions}

    def find_charset(self, lei: str = "") -> str:
        """Return the usual character set of a firm's files; by the time zone for one without a BIC."""
        firm = self.by_lei.get(lei)
        return find_usual_charset(firm.bic if firm else None, self.time_zone)

    @cached_property
    def by_isin(self) -> dict[str, Security]:
        """The voted securities by ISIN."""
        return {security.isin: security for security in self.securities}

    @cached_property
    def first_rules(self) -> dict[tuple[str, str], Rules]:
        """Version 1 of each relationship's rules. For a trade, use `NetworkState.rules_for` instead."""
        return {(r.broker, r.investor): r.rules for r in self.relationships}

    @cached_property
    def sponsors(self) -> dict[str, str]:
        """The LEI of each guest's sponsor, by the guest's pseudonym."""
        pairs = (pair for sides in self.first_rules for pair in (sides, sides[::-1]))
        return {guest: sponsor for guest, sponsor in pairs if is_guest_of(guest, sponsor)}

    def list_guests(self, sponsor: str) -> list[str]:
        """List the pseudonyms of a firm's admitted guests."""
        return [guest for guest, lei in self.sponsors.items() if lei == sponsor]

    @cached_property
    def security_terms(self) -> dict[str, SecurityTerms]:
        """The terms of the securities that have a kind, by ISIN."""
        return {
            one.isin: SecurityTerms(isin=one.isin, kind=one.kind, coupon=one.coupon)
            for one in self.securities
            if one.kind is not None
        }

    @cached_property
    def _served(self) -> dict[str, frozenset[str]]:
        sps = [member.sp for member in self.nodes]
        return {
            sp: frozenset(i.lei for i in self.institutions if any(d.sp == sp for d in i.delegations))
            for sp in sps
        }

    def served_by(self, sp: str) -> frozenset[str]:
        """Return the LEIs of the institutions that have delegated to `sp`; empty for a non-member."""
        return self._served.get(sp, frozenset())


def copy_network(network: Network, **changes: Any) -> Network:
    """Return a copy of a network with some fields changed, without the original's cached properties."""
    fields = {name: getattr(network, name) for name in Network.model_fields} | changes
    long_lists = {  # their entries were validated when they were built
        name: fields.pop(name)
        for name in ("institutions", "relationships", "securities", "funds")
        if isinstance(fields[name], tuple) and all(isinstance(one, Canonical) for one in fields[name][-1:])
    }
    return Network(**fields).model_copy(update=long_lists)
