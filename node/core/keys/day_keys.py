"""One encryption key per day, derived from a seed tree in which any single day can be destroyed.

The tree is that of Goldreich, Goldwasser and Micali ("How to construct random functions", 1986). A seed's
children are HMAC-SHA256(seed, label | 0) and (seed, label | 1), 16 levels down to one leaf per day from
1970-01-01 to 2149-06-06. A seed yields all days below it and nothing above it. Destroying a day replaces the
seed above it with the siblings along the path down, which yield every other day as before.
"""

import datetime
import hmac
import secrets
from collections.abc import Mapping
from dataclasses import dataclass, field

from node.core.base import cbor
from node.core.keys.xwing import SEED_BYTES, EncryptionKey, encryption_key

LEVELS = 16
FIRST_DAY = datetime.date(1970, 1, 1)
LAST_DAY = FIRST_DAY + datetime.timedelta(days=2**LEVELS - 1)

_FORMAT = "yakujo day tree 1"
_CHILD_LABEL = b"yakujo day tree 1\x00"
_OWN_LABEL = b"yakujo own day key 1"
_ROOT = 1
_FIRST_LEAF = 1 << LEVELS
_KEYS_KEPT = 8


class DayKeyError(Exception):
    """There is no encryption key for the requested day."""


class DayDestroyedError(DayKeyError):
    """A day's key was destroyed, so data encrypted only to that key can no longer be read."""


class DayOutOfRangeError(DayKeyError):
    """A day lies outside the range of day keys, 1970-01-01 to 2149-06-06."""


class DayTreeBrokenError(ValueError):
    """The bytes are not a valid serialized tree of day keys."""


@dataclass(frozen=True, slots=True)
class DayTree:
    """An immutable tree of seeds that yields an encryption key for each day not yet destroyed.

    seeds: 32 bytes each, by their place in the tree, numbered like a heap: the root is 1, below n are 2n and
    2n + 1, and day d of the era is 65536 + d. No seed lies above another one.
    """

    seeds: Mapping[int, bytes] = field(repr=False)
    _keys: dict[int, EncryptionKey] = field(default_factory=dict, init=False, repr=False, compare=False)
    _own_keys: dict[int, bytes] = field(default_factory=dict, init=False, repr=False, compare=False)

    def __contains__(self, day: datetime.date) -> bool:
        return FIRST_DAY <= day <= LAST_DAY and self._above(_leaf(day)) is not None

    def key(self, day: datetime.date) -> EncryptionKey:
        """Derive the encryption key of `day`. Raises DayDestroyedError or DayOutOfRangeError.

        Takes about 0.3 ms; the last few keys are cached.
        """
        leaf = _leaf(day)
        above = self._above(leaf)
        if above is None:
            raise DayDestroyedError(f"the key of {day} was destroyed: data encrypted with it cannot be read")
        key = self._keys.get(leaf)
        if key is None:
            if len(self._keys) >= _KEYS_KEPT:
                self._keys.clear()
            key = self._keys[leaf] = encryption_key(_descended(self.seeds[above], above, leaf))
        return key

    def own_key(self, day: datetime.date) -> bytes | None:
        """Derive the day's 32-byte symmetric key for the owner's private data; None if there is none."""
        if day not in self:
            return None
        leaf = _leaf(day)
        above = self._above(leaf)
        assert above is not None, "the tree has the day"
        key = self._own_keys.get(leaf)
        if key is None:
            if len(self._own_keys) >= _KEYS_KEPT:
                self._own_keys.clear()
            seed = _descended(self.seeds[above], above, leaf)
            key = self._own_keys[leaf] = hmac.digest(seed, _OWN_LABEL, "sha256")
        return key

    def without_day(self, day: datetime.date) -> "DayTree":
        """Return a tree without the key of `day`, or this tree if that key is already gone.

        Raises DayOutOfRangeError. `self` still holds the day: drop it, and see
        node.core.keys.files.destroy_day.
        """
        leaf = _leaf(day)
        above = self._above(leaf)
        if above is None:
            return self
        seeds = dict(self.seeds)
        seed = seeds.pop(above)
        for number in _way_down(above, leaf):
            seeds[number ^ 1] = _child(seed, number & 1 ^ 1)
            seed = _child(seed, number & 1)
        return DayTree(seeds)

    def to_bytes(self) -> bytes:
        """Serialize the tree as deterministic CBOR, [format, {place: seed}]. The result is secret."""
        return cbor.encode([_FORMAT, self.seeds])

    @classmethod
    def from_bytes(cls, raw: bytes) -> "DayTree":
        """Parse a tree that `to_bytes` wrote. Raises DayTreeBrokenError."""
        try:
            name, seeds = cbor.as_record(cbor.decode(raw), str, dict)
        except cbor.CborInvalidError as error:
            raise DayTreeBrokenError(f"not a day tree: {error}") from error
        if name != _FORMAT or not all(_is_seed(number, seed) for number, seed in seeds.items()):
            raise DayTreeBrokenError("not a day tree of this version")
        tree = cls(seeds)
        if any(number > _ROOT and tree._above(number >> 1) is not None for number in seeds):
            raise DayTreeBrokenError("not a day tree: two seeds overlap")
        return tree

    def _above(self, number: int) -> int | None:
        """Return the index of the stored seed at or above `number`; there is at most one."""
        return next((place for up in range(LEVELS + 1) if (place := number >> up) in self.seeds), None)


NO_DAYS = DayTree({})  # for a key set without day keys


def new_day_tree() -> DayTree:
    """Create a complete tree of day keys from a random seed."""
    return day_tree(secrets.token_bytes(SEED_BYTES))


def day_tree(root: bytes) -> DayTree:
    """Create the complete tree of day keys from the 32-byte seed `root`."""
    if len(root) != SEED_BYTES:
        raise ValueError(f"a seed must have {SEED_BYTES} bytes")
    return DayTree({_ROOT: root})


def _leaf(day: datetime.date) -> int:
    if not FIRST_DAY <= day <= LAST_DAY:
        raise DayOutOfRangeError(f"day keys exist only from {FIRST_DAY} to {LAST_DAY}, not for {day}")
    return _FIRST_LEAF + (day - FIRST_DAY).days


def _way_down(above: int, leaf: int) -> list[int]:
    """Return the indexes on the path from below `above` down to `leaf`."""
    steps = leaf.bit_length() - above.bit_length()
    return [leaf >> step for step in reversed(range(steps))]


def _descended(seed: bytes, above: int, leaf: int) -> bytes:
    for number in _way_down(above, leaf):
        seed = _child(seed, number & 1)
    return seed


def _child(seed: bytes, bit: int) -> bytes:
    return hmac.digest(seed, _CHILD_LABEL + bytes([bit]), "sha256")


def _is_seed(number: object, seed: object) -> bool:
    """Return whether the pair is a valid tree node number and a 32-byte seed."""
    return (
        type(number) is int
        and _ROOT <= number < 2 * _FIRST_LEAF
        and type(seed) is bytes
        and len(seed) == SEED_BYTES
    )
