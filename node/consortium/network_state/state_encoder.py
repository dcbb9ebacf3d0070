"""Encode the network state for its digest. Each act needs one, so unchanged entries keep their bytes."""

import hashlib
import json
from collections.abc import Callable, Sequence

from canonical.base import Model
from canonical.encoding import canonical_bytes
from node.consortium.network.network_file import Network


class StateEncoder:
    """Writes the bytes that every release hashes. Writer thread only."""

    def __init__(self) -> None:
        self._entries: dict[int, tuple[Model, bytes]] = {}  # by id, which the entry keeps from being reused
        self._digests: dict[int, tuple[Sequence[Model], str]] = {}

    def __deepcopy__(self, memo: object) -> "StateEncoder":
        return StateEncoder()

    def encode(self, network: Network, rest: Sequence[object]) -> bytes:
        """Return a JSON array of the members, the institutions, and each of the other parts."""
        members, firms = (
            b",".join(self._encode_each(part, lambda one: _dump(json.loads(canonical_bytes(one)))))
            for part in (network.nodes, network.institutions)
        )
        return b"[[%b],[%b],%b" % (members, firms, _dump(rest)[1:])

    def digest_master_data(self, network: Network) -> list[str]:
        """Return a digest of each list. Markets count only if there are any, as in releases without them."""
        lists: list[Sequence[Model]] = [
            network.securities,
            network.funds,
            network.calendars,
            network.deadlines,
        ]
        digests = [_digest(self._encode_each(network.relationships, canonical_bytes))]
        for number, values in enumerate([*lists, network.markets] if network.markets else lists):
            if number not in self._digests or self._digests[number][0] is not values:
                self._digests[number] = values, _digest([canonical_bytes(one) for one in values])
            digests.append(self._digests[number][1])
        return digests

    def _encode_each(self, values: Sequence[Model], encode: Callable[[Model], bytes]) -> list[bytes]:
        known = self._entries
        return [(known.get(id(one)) or known.setdefault(id(one), (one, encode(one))))[1] for one in values]


def _dump(value: object) -> bytes:
    return json.dumps(value, sort_keys=True, separators=(",", ":")).encode()


def _digest(entries: Sequence[bytes]) -> str:
    return hashlib.sha256(b"\n".join(entries)).hexdigest()
