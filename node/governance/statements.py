"""Build, sign, write and read institutions' statements: governance acts signed with an identity key.

A statement is signed where the key is held, and any member can submit it. A file has one line of canonical
JSON per statement (node.network.act). It is public, and any change invalidates the signature.
"""

import datetime
import json
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, TypeVar

from adapters.unreadable import unreadable
from canonical.base import Canonical
from canonical.encoding import canonical_bytes
from node.base.private_file import write_private
from node.base.toml_files import made_of
from node.keys.identity import Identity, sign_statement
from node.network.act import (
    ACT_BYTES_MAX,
    ActInvalidError,
    AgreeRules,
    Delegate,
    InstitutionAct,
    Joint,
    ReplaceIdentity,
    Revoke,
    Shred,
    Statement,
    TakeBack,
    decode_act,
    encode_act,
)
from node.network.network_file import Network
from node.rules.document import RulesDocument
from node.sealing.document import OPENING_BYTES_MAX, About, Document, Opening, new_document
from node.setup.cards import Card, SetupError

SIGNATURE_BYTES = 88  # as base64
FILE_BYTES_MAX = 16 * 1024 * 1024  # of statements: a list of 20,000 funds takes a quarter of it

Signed = TypeVar("Signed", bound=Statement)
Made = TypeVar("Made", bound=Canonical)


def delegation_statement(
    identity: Identity, card: Card, network: Network, number: int, until: datetime.date | None
) -> Delegate:
    """Sign a statement that lets a card's SP act for the institution, until a day or until revoked.

    Raises SetupError if the card requests no delegation from this institution.
    """
    asked = card.asked_of(identity.lei).model_copy(update={"signature": "", "until": until})
    return statement_of(Delegate, identity, network, number, delegation=asked)


def revocation(identity: Identity, sp: str, network: Network, number: int) -> Revoke:
    """Sign a statement that revokes an SP's right to act for the institution."""
    return statement_of(Revoke, identity, network, number, sp=sp)


def new_identity(identity: Identity, successor: Identity, network: Network, number: int) -> ReplaceIdentity:
    """Sign a statement that replaces the identity key. Raises SetupError for another LEI or the same key."""
    if successor.lei != identity.lei:
        raise SetupError(
            f"the new identity belongs to {successor.lei}, the old one to {identity.lei}: give two of the "
            "same institution"
        )
    said = statement_of(ReplaceIdentity, identity, network, number, identity_key=successor.public_text)
    if successor.public_text == identity.public_text:
        raise SetupError("both are the same identity: make a new one with `yakujo identity`")
    return said


def destruction(identity: Identity, day: datetime.date, network: Network, number: int) -> Shred:
    """Sign a statement that has the institution's nodes destroy the keys of a business day."""
    return statement_of(Shred, identity, network, number, day=day)


def rules_agreement(
    identity: Identity, rules: RulesDocument, network: Network, number: int
) -> tuple[AgreeRules, Document]:
    """Sign the institution's agreement to matching rules, and return it with the document that it names.

    Raises SetupError.
    """
    if identity.lei not in (rules.broker, rules.investor):
        raise SetupError(
            f"{identity.lei} is not a party to these rules: the parties are {rules.broker} and "
            f"{rules.investor}"
        )
    document = document_of(network, rules.broker, rules.investor, About.RULES, canonical_bytes(rules))
    said = statement_of(
        AgreeRules,
        identity,
        network,
        number,
        broker=rules.broker,
        investor=rules.investor,
        version=rules.version,
        from_trade_date=rules.from_trade_date,
        document=document.id.hex(),
    )
    return said, document


def document_of(network: Network, broker: str, investor: str, about: About, text: bytes) -> Document:
    """Create a document between two institutions. Raises SetupError if it is empty or too large."""
    try:
        return new_document(network.id, broker, investor, about, text)
    except ValueError as error:
        raise SetupError(str(error)) from error


def write_opening(path: Path, document: Document) -> None:
    """Write a document with its key, for this user alone. Raises SetupError where there is a file already."""
    if path.exists():
        raise SetupError(f"{path} exists and is not overwritten: name another file with --output")
    write_private(path, Opening.of(document).to_bytes())


def read_opening(path: Path, network: bytes) -> Document:
    """Read a document and its key from a file. network: the network's id. Raises SetupError."""
    try:
        with path.open("rb") as file:
            return Opening.from_bytes(file.read(OPENING_BYTES_MAX + 1)).document(network)
    except OSError as error:
        raise SetupError(unreadable(path, error)) from error
    except ValueError as error:
        raise SetupError(f"{path} is not a document written by `yakujo propose`: {error}") from error


def as_said_by(identity: Identity, act: Joint, network: Network, number: int) -> InstitutionAct:
    """Sign the counterparty's joint statement as this institution. Raises SetupError if not a party."""
    if identity.lei not in (act.broker, act.investor):
        raise SetupError(
            f"{identity.lei} is not a party to it: the parties are {act.broker} and {act.investor}"
        )
    said = act.model_copy(update={"institution": identity.lei, "number": number, "signature": ""})
    signed: InstitutionAct = said.model_copy(update=_signature(said, identity, network))  # type: ignore[assignment] # all joint statements are of the union
    return signed


def taking_back(identity: Identity, proposal: str, network: Network, number: int) -> TakeBack:
    """Sign a statement that withdraws a proposal which the counterparty has not yet approved."""
    return statement_of(TakeBack, identity, network, number, proposal=proposal)


def write_statements(path: Path, statements: Sequence[InstitutionAct]) -> None:
    """Write statements, each in a line of its own. Raises SetupError where there is a file already."""
    raw = b"".join(encode_act(statement) + b"\n" for statement in statements)
    try:
        with path.open("xb") as file:
            file.write(raw)
    except FileExistsError as error:
        raise SetupError(f"{path} exists and is not overwritten: name another file with --output") from error


def read_statements(path: Path) -> list[InstitutionAct]:
    """Read the one or more signed statements in a file. Raises SetupError."""
    try:
        with path.open("rb") as file:
            raw = file.read(FILE_BYTES_MAX)
    except OSError as error:
        raise SetupError(unreadable(path, error)) from error
    return [_statement(path, line) for line in raw.removesuffix(b"\n").split(b"\n")]


def _statement(path: Path, line: bytes) -> InstitutionAct:
    try:
        act = decode_act(line)
    except ActInvalidError as error:
        words = (
            str(error) if _is_act(line) else "name the file that `yakujo delegate` or a similar command wrote"
        )
        raise SetupError(f"{path} is not an institution's statement: {words}") from error
    if not isinstance(act, Statement):
        raise SetupError(f"{path} is a vote for members: they vote with `yakujo admit` and similar commands")
    return act


def _is_act(line: bytes) -> bool:
    """Whether a line is meant as one, be it of another release."""
    try:
        return "act" in json.loads(line)
    except (ValueError, TypeError):
        return False


def statement_of(
    kind: type[Signed], identity: Identity, network: Network, number: int, **fields: object
) -> Signed:
    """Build and sign an institution's statement with these fields. Raises SetupError if invalid."""
    given = {"institution": identity.lei, "number": number, **fields}
    return signed_by(identity, network, act_of(kind, given))


def act_of(model: type[Made], given: Mapping[str, Any], place: str = "") -> Made:
    """Build a governance act from operator input, checking its fields and size before it is signed.

    place: a prefix for errors, such as "FILE: ". Raises SetupError.
    """
    made = made_of(model, given, SetupError, place)
    refuse_too_large(made, place)
    return made


def refuse_too_large(act: Canonical, place: str = "") -> None:
    """Raise SetupError where an act is larger than an entry of the ledger may be. place: "FILE: "."""
    if (size := size_of(act)) > ACT_BYTES_MAX:
        text = f"this takes {size:,} bytes on the ledger, and the limit is {ACT_BYTES_MAX:,}"
        raise SetupError(f"{place}{text}: split it into {size // ACT_BYTES_MAX + 1} parts")


def size_of(act: Canonical) -> int:
    """Return an act's size on the ledger in bytes, allowing for a signature."""
    return len(canonical_bytes(act)) + SIGNATURE_BYTES


def signed_by(identity: Identity, network: Network, said: Signed) -> Signed:
    """Return a copy of a statement, signed with the institution's identity key."""
    return said.model_copy(update=_signature(said, identity, network))


def _signature(said: Statement, identity: Identity, network: Network) -> dict[str, str]:
    return {"signature": sign_statement(identity.signing, said.signed(network.id.hex()))}
