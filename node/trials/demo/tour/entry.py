"""One ledger entry as providers can read it: each from its own archive, and with only its own keys."""

import hashlib
from collections.abc import Mapping
from typing import Final, NamedTuple

from canonical.submission import Submission, read_submission
from node.consortium.encryption.cipher import decrypt_entry, decrypt_secret
from node.core.keys.files import load_keys
from node.core.ledger.entry import KeyEntry, SealedEntry, decode_entry
from node.core.store import decrypted_table
from node.operations.proofs.export import stored_entry
from node.reporting.inspection.store_reader import open_reader
from node.trials.demo.ledger_view import query_store
from node.trials.demo.market import BROKER, MANAGER_B
from node.trials.demo.providers import DemoProvider
from node.trials.demo.tour.trades import BREAK

PARTY, RIVAL = BREAK.manager, MANAGER_B
_BYTES_SHOWN: Final = 96


class EntryReading(NamedTuple):
    """An entry as one provider reads it. digest, size: of the whole entry. ciphertext: its first bytes.

    submission: None if none of the provider's keys opens the day secret.
    """

    sp: str
    position: int
    digest: str
    size: int
    ciphertext: str
    submission: Submission | None


def compare_readings(providers: Mapping[str, DemoProvider]) -> tuple[EntryReading, EntryReading]:
    """Read the broker's report of the tour's break at its asset manager's provider, and at a rival's."""
    author = providers[BROKER.sp]
    with open_reader(author.settings) as view:
        position = decrypted_table.find_first_position(view.connection, BREAK.broker_reference, BROKER.lei)
        key_id = decrypted_table.key_at(view.connection, position)
    assert position is not None, "the tour starts once its trades are on the ledger"
    [(key_position,)] = query_store(author, "SELECT position FROM day_key WHERE key_id = ?", key_id)
    party, rival = (_read(providers[firm.sp], position, key_position) for firm in (PARTY, RIVAL))
    return party, rival


def shows_privacy(party: EntryReading, rival: EntryReading) -> bool:
    """Return whether both providers hold the same bytes, and only the party's can read them."""
    return party.digest == rival.digest and party.submission is not None and rival.submission is None


def _read(provider: DemoProvider, position: int, key_position: int) -> EntryReading:
    """Try all of a provider's keys on the entry that carries the day secret, and decrypt if one fits."""
    with open_reader(provider.settings) as view:
        raw, raw_key = (stored_entry(view.connection, one).entry for one in (position, key_position))
        network = view.network_state.id
    entry, key_entry = decode_entry(raw), decode_entry(raw_key)
    assert isinstance(entry, SealedEntry)
    assert isinstance(key_entry, KeyEntry)
    keys = load_keys(provider.folder / "keys", None).decryption_keys(key_entry.day)
    opened = decrypt_secret(key_entry, network, keys)
    submission = (
        read_submission(decrypt_entry(entry, opened.secret, BROKER.sp)).submission if opened else None
    )
    digest, shown = hashlib.sha256(raw).hexdigest(), entry.box[:_BYTES_SHOWN].hex(" ")
    return EntryReading(provider.sp, position, digest, len(raw), shown, submission)
