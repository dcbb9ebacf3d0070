"""List a node's keys and day secrets for operators: fingerprints and dates, never key material."""

import datetime

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from node.base.printed import PrintedModel
from node.inspection.view import View
from node.keys.node_keys import NodeKeys, signing_text
from node.network.act_words import fingerprint
from node.register.register import Register
from node.register.stored import stored_register
from node.setup.cards import card_of
from node.store.store import each


class SigningKeyShown(PrintedModel):
    """The fingerprint of a block-signing key. in_use: the members know this node by this key."""

    key: str
    is_next: bool
    in_use: bool


class InstitutionKeysShown(PrintedModel):
    """The keys that this node holds for an institution. keys: their fingerprint.

    delegated: this SP may act for it. announced_until: the last day for which a key is announced.
    """

    lei: str
    name: str
    keys: str
    delegated: bool
    announced_until: datetime.date | None


class ChainShown(PrintedModel):
    """The state of a relationship's chain of day secrets. day: of the last secret.

    retired: that secret encrypts nothing more. complete: this node can read the relationship from its start.
    granted: known only from grants; the next secret will show whether any is missing.
    """

    broker: str
    investor: str
    day: datetime.date
    retired: bool
    complete: bool
    granted: bool


class KeyList(PrintedModel):
    """The output of `yakujo keys list`. secrets: the number of day secrets that this node holds."""

    sp: str
    signing: tuple[SigningKeyShown, ...]
    institutions: tuple[InstitutionKeysShown, ...]
    chains: tuple[ChainShown, ...]
    secrets: int


def keys_of(view: View, keys: NodeKeys, following: Ed25519PrivateKey | None) -> KeyList:
    """Describe this node's keys and secrets. following: the next signing key, during a rotation."""
    register = stored_register(view.connection, view.network)
    (secrets,) = view.connection.execute("SELECT COUNT(*) FROM day_key").fetchone()
    rows = each(
        view.connection,
        "SELECT broker, investor, day, retired, complete, granted FROM chain ORDER BY broker, investor",
    )
    return KeyList(
        sp=view.settings.sp,
        signing=tuple(_signing(view.settings.sp, register, keys, following)),
        institutions=tuple(_institutions(view, register, keys)),
        chains=tuple(
            ChainShown(
                broker=broker,
                investor=investor,
                day=datetime.date.fromisoformat(day),
                retired=bool(retired),
                complete=bool(complete),
                granted=bool(granted),
            )
            for broker, investor, day, retired, complete, granted in rows
        ),
        secrets=secrets,
    )


def _signing(
    sp: str, register: Register, keys: NodeKeys, following: Ed25519PrivateKey | None
) -> list[SigningKeyShown]:
    known = next((fingerprint(m.signing_key) for m in register.now.members if m.sp == sp), None)
    texts = [(signing_text(keys.signing.public_key()), False)]
    if following is not None:
        texts.append((signing_text(following.public_key()), True))
    return [
        SigningKeyShown(key=fingerprint(text), is_next=is_next, in_use=fingerprint(text) == known)
        for text, is_next in texts
    ]


def _institutions(view: View, register: Register, keys: NodeKeys) -> list[InstitutionKeysShown]:
    sp = view.settings.sp
    card = card_of(sp, keys, None)
    served = register.served_by(sp)
    return [
        InstitutionKeysShown(
            lei=lei,
            name=view.name_of(lei),
            keys=card.fingerprint_of(lei),
            delegated=lei in served,
            announced_until=max(register.announced(lei, sp), default=None),
        )
        for lei in sorted(keys.institutions)
    ]
