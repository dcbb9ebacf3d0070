"""Governance statements that institutions sign with their identity keys.

Each has a number that rises by one, so that it cannot be replayed; any member may publish it. A change that
binds two institutions takes effect once both have signed statements with the same content.
"""

import datetime
import hashlib
from typing import Annotated, Literal

from pydantic import Field

from canonical.base import WHOLE_NUMBER_MAX, Canonical
from canonical.encoding import canonical_bytes
from canonical.identifiers import Bic, FundAccount, Lei, LocalCode
from node.consortium.network.act_votes import LISTED_MAX, Digest, Position
from node.consortium.network.network_file import (
    Delegation,
    FundEntry,
    Name,
    SpName,
)


class InstitutionStatement(Canonical):
    """Base of an institution's signed governance acts. number: 1, 2 … per institution. signature: base64."""

    institution: Lei
    number: Annotated[int, Field(ge=1, le=WHOLE_NUMBER_MAX)]
    signature: str = ""

    def bytes_to_sign(self, network: str) -> bytes:
        """Return the bytes that the identity key signs. network: the network's id in hexadecimal."""
        unsigned = self.model_copy(update={"signature": ""})
        return f"{network}\n".encode() + canonical_bytes(unsigned)


class Delegate(InstitutionStatement):
    """A statement that authorises an SP to act for the institution, or replaces that SP's keys."""

    act: Literal["delegate"] = "delegate"
    delegation: Delegation


class Revoke(InstitutionStatement):
    """A statement that ends an SP's authority to act for the institution."""

    act: Literal["revoke"] = "revoke"
    sp: SpName


class ReplaceIdentity(InstitutionStatement):
    """A statement, signed with the old identity key, that gives the institution a new one."""

    act: Literal["replace_identity"] = "replace_identity"
    identity_key: str


class DestroyDay(InstitutionStatement):
    """A statement that makes all of the institution's nodes destroy its keys for one business day."""

    act: Literal["shred"] = "shred"
    day: datetime.date


class WithdrawStatement(InstitutionStatement):
    """A statement that withdraws the institution's proposal before the counterparty has agreed to it."""

    act: Literal["take_back"] = "take_back"
    proposal: Digest


class JointStatement(InstitutionStatement):
    """Base of statements that take effect only once both broker and investor have signed them."""

    broker: Lei
    investor: Lei

    @property
    def id(self) -> str:
        """The proposal id that both sides' identical statements share, 64 hexadecimal digits."""
        content = self.model_copy(update={"institution": self.broker, "number": 1, "signature": ""})
        return hashlib.sha256(b"yakujo joint 1\n" + canonical_bytes(content)).hexdigest()


class DocumentAgreement(JointStatement):
    """Base of statements by which broker and investor agree on an encrypted document.

    document: the id of the document, which only the two sides can read (node.consortium.encryption.document).
    """

    document: Digest


class AgreeRules(DocumentAgreement):
    """A joint statement that adopts the next version of a relationship's rules from a trade date on."""

    act: Literal["agree_rules"] = "agree_rules"
    version: Annotated[int, Field(ge=2, le=WHOLE_NUMBER_MAX)]
    from_trade_date: datetime.date


class DeclareCodes(InstitutionStatement):
    """A statement of the name, BIC and local codes by which messages may refer to the institution."""

    act: Literal["state_codes"] = "state_codes"
    name: Name
    bic: Bic | None = None
    codes: Annotated[tuple[LocalCode, ...], Field(max_length=LISTED_MAX)] = ()


class DeclareFunds(InstitutionStatement):
    """A statement by which an investor adds funds, changes their aliases, or closes funds."""

    act: Literal["state_funds"] = "state_funds"
    funds: Annotated[tuple[FundEntry, ...], Field(max_length=LISTED_MAX)] = ()
    closed: Annotated[tuple[FundAccount, ...], Field(max_length=LISTED_MAX)] = ()


class StartRelationship(JointStatement):
    """A joint statement that lets a broker and an investor confirm trades. Rules are agreed separately."""

    act: Literal["relate"] = "relate"


class EndRelationship(InstitutionStatement):
    """One side's statement that it confirms no trades with the other after a trade date."""

    act: Literal["end_relationship"] = "end_relationship"
    broker: Lei
    investor: Lei
    last_trade_date: datetime.date


class CorrectEntry(DocumentAgreement):
    """A joint statement that records an agreed correction to a ledger entry, which itself stays unchanged."""

    act: Literal["correct"] = "correct"
    position: Position
