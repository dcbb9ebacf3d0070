"""The records of private funds, as ledger documents and the store hold them."""

from datetime import date
from typing import Annotated, Final, Literal
from unicodedata import normalize

from pydantic import Field

from canonical.base import WHOLE_NUMBER_MAX, Canonical
from canonical.encoding import canonical_bytes
from canonical.identifiers import AccountScheme, Bic, FundAccount, Lei
from node.consortium.network.network_file import Name

ALIASES_MAX: Final = 100

Count = Annotated[int, Field(ge=0, le=WHOLE_NUMBER_MAX)]


class Fund(Canonical):
    """An investor's fund. account: its code on the ledger. aliases: other codes that messages may use.

    last_trade_date: the fund is closed for later trades. custodian, custodian_bic: the client that gets its
    instructions; counterparties do not see them. A broker's record has only that broker's own aliases.
    """

    investor: Lei
    account: FundAccount
    name: Name = ""
    aliases: tuple[FundAccount, ...] = ()
    last_trade_date: date | None = None
    custodian: Name | None = None
    custodian_bic: Bic | None = None

    @property
    def codes(self) -> tuple[FundAccount, ...]:
        """The account and its aliases."""
        return (self.account, *self.aliases)

    def is_closed_on(self, trade_date: date) -> bool:
        """Return whether the fund takes no trades of this date."""
        return self.last_trade_date is not None and trade_date > self.last_trade_date


class FundChange(Canonical):
    """A proposed record of a fund. before: the record that the proposer saw; None for a new one.

    public: the fund's aliases in the network's public master data at that time; None if it was not there.
    """

    fund: Fund
    before: Fund | None = None
    public: tuple[FundAccount, ...] | None = None


class FundRecord(Canonical):
    """An approved change. number, decision: the approval's number and document id.

    The record with the highest pair counts, so all nodes agree in whatever order they read.
    """

    fund: Fund
    public: tuple[FundAccount, ...] | None = None
    number: Count
    decision: str


class FundGrant(Canonical):
    """An investor's statement that its staff may manage its funds, or no longer may. The latest counts.

    at: when its identity key signed, in microseconds since 1970. signature: base64.
    """

    grant: Literal["funds"] = "funds"
    institution: Lei
    allows: bool
    at: Count
    signature: str = ""

    def bytes_to_sign(self, network: bytes) -> bytes:
        """Return the bytes that the identity key signs. network: the network's id."""
        return f"{network.hex()}\n".encode() + canonical_bytes(self.model_copy(update={"signature": ""}))


def format_code(account: FundAccount) -> str:
    """Write a code as users type it: with its scheme first, as in jasdec:12345, unless it is proprietary."""
    is_bare = account.scheme is AccountScheme.PROPRIETARY and split_code(account.code)["code"] == account.code
    return account.code if is_bare else f"{account.scheme}:{account.code}"


def split_code(text: str) -> dict[str, str]:
    """Split a typed code into the fields of a FundAccount."""
    scheme, colon, code = text.partition(":")
    if colon and scheme.lower() in set(AccountScheme):
        return {"scheme": scheme.lower(), "code": code.strip()}
    return {"scheme": AccountScheme.PROPRIETARY.value, "code": text}


def fold_code(code: str) -> str:
    """Normalize spaces, character width and case, which are easy to miss in a pasted code."""
    return code if code.isdecimal() and code.isascii() else normalize("NFKC", code).strip().casefold()


def build_key(text: str) -> str:
    """Return the lookup key of a code or a name. All spellings that may mean one fund share it."""
    folded = fold_code(text)
    return folded.lstrip("0") or "0" if folded.isdecimal() else " ".join(folded.split())
