"""An institution's staff as a virtual client, so that their actions on the page are processed as messages.

Nobody connects as this client and nothing is sent to it: its answers go to the institution's clients.
"""

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import islice

from typing_extensions import override

from adapters.format import NativeMessage
from adapters.formats.canonical_json.format import CANONICAL, Submitted
from adapters.links.http.settings import HttpLinkSettings
from adapters.mapping.mapping import LEFT, RAW, Completer, MappingResult, locate_problems, read_native
from adapters.mapping.rules.rules import MappingFile
from canonical.answer import Answer
from canonical.encoding import canonical_bytes
from canonical.message import Message
from canonical.problems import Problem
from canonical.settlement.quantity_type import KindStatement
from node.consortium.network.network_file import Network
from node.consortium.setup.settings import ClientSettings
from node.pipeline.clients.action_origins import STAFF_PREFIX
from node.pipeline.clients.action_origins import staff_name as staff_name  # noqa: PLC0414 - also imported from here
from node.pipeline.clients.canonical_client import CanonicalClient
from node.pipeline.clients.client import Client
from node.pipeline.clients.stored_upload import StoredUploadTrade, UploadMapping, unpack_upload
from node.pipeline.terms.security_kind import KIND
from node.pipeline.terms.upload_defaults import with_upload_defaults

SHEETS_MAX = 50  # cached upload mappings


def encode_staff_messages(messages: tuple[Message, ...]) -> bytes:
    """Encode messages from staff as the canonical bytes that the node receives."""
    return canonical_bytes(Submitted(messages=messages))


class StaffClient(CanonicalClient):
    """The virtual client for an institution's staff: sends canonical messages and gets no answers."""

    @override
    def _load(self, provider_bic: str | None) -> None:
        super()._load(provider_bic)
        self._sheets: dict[str, MappingFile] = {}

    @override
    def decode(self, raw: bytes) -> tuple[NativeMessage, ...]:
        """Decode canonical messages or an upload; a legacy upload uses the mapping stored with it."""
        head, file = unpack_upload(raw)
        if head is None:
            return super().decode(raw)
        if not head.mapping:
            return tuple(map(self._decode_trade, head.trades))
        name, sheet = head.mapping_name, UploadMapping(head.mapping)
        self._sheets = {name: sheet.mapping, **dict(islice(self._sheets.items(), SHEETS_MAX - 1))}
        return tuple(replace(one, message=name) for one in sheet.codec.decode(file))

    def _decode_trade(self, trade: StoredUploadTrade) -> NativeMessage:
        [decoded] = super().decode(trade.messages.encode())
        kind = {KIND: KindStatement.PERCENT_OF_FACE.value} if trade.in_percent else {}
        return replace(decoded, fields={**decoded.fields, **kind})

    @override
    def echo(self, name: str, *parts: NativeMessage) -> dict[str, str]:
        """Return the kind of security that an upload has stated, for the settlement instruction."""
        return {KIND: str(parts[0].fields[KIND])} if parts and KIND in parts[0].fields else {}

    @override
    def mapping_name(self, native: str) -> str | None:
        """Return the name of the mapping for a message type; None if the type is unknown."""
        return native if native in self._sheets else super().mapping_name(native)

    @override
    def mapping(self, name: str) -> MappingFile:
        """Return the cached mapping of a recent legacy upload."""
        return self._sheets[name]

    @override
    def restates(self, name: str) -> bool:
        """Return whether the mapping is a legacy upload's, which may repeat earlier trades."""
        return name in self._sheets

    @override
    def read(
        self,
        name: str,
        parts: Sequence[NativeMessage],
        given: Mapping[str, str],
        complete: Completer = LEFT,
        head: NativeMessage | None = None,
        *,
        guests: Collection[str] = (),
    ) -> MappingResult:
        """Parse a canonical submission, or the rows of a legacy upload."""
        if name not in self._sheets:
            return super().read(name, parts, given, complete, head)
        return read_native(self._sheets[name], parts, given, with_upload_defaults(complete, given[RAW]))

    @override
    def locate_problems(
        self, name: str, parts: Sequence[NativeMessage], given: Mapping[str, str], problems: Sequence[Problem]
    ) -> tuple[Problem, ...]:
        """Return the problems, each pointing at a JSON field or a column of the upload."""
        if name not in self._sheets:
            return super().locate_problems(name, parts, given, problems)
        return locate_problems(self._sheets[name], parts, given, problems)

    @override
    def answer(self, name: str, answer: Answer, echo: Mapping[str, str]) -> list[bytes]:
        """Return no bytes: staff see the outcome on the page."""
        return []


class ClientsWithStaff(Mapping[str, Client]):
    """A node's clients by name, plus a staff client for each institution that its provider acts for."""

    def __init__(self, clients: Mapping[str, Client], network: Callable[[], Network], sp: str) -> None:
        self._clients = clients
        self._network = network
        self._sp = sp
        self._made: dict[str, Client] = {}

    @override
    def __getitem__(self, name: str) -> Client:
        if name in self._clients:
            return self._clients[name]
        if (lei := name.removeprefix(STAFF_PREFIX)) == name or lei not in self._list_served():
            raise KeyError(name)
        network, made = self._network(), self._made.get(lei)
        if made is None or made.institution != network.by_lei[lei]:
            made = self._made[lei] = build_staff_client(lei, network)
        return made

    @override
    def __iter__(self) -> Iterator[str]:
        yield from self._clients
        yield from map(staff_name, sorted(self._list_served()))

    @override
    def __len__(self) -> int:
        return len(self._clients) + len(self._list_served())

    def _list_served(self) -> frozenset[str]:
        network = self._network()
        return frozenset() if network.shadow else network.served_by(self._sp)


def build_staff_client(institution: str, network: Network) -> StaffClient:
    """Build the virtual client for an institution's staff."""
    settings = ClientSettings.model_validate(
        {"name": "staff", "institution": institution, "format": CANONICAL, "link": HttpLinkSettings()}
    )
    own = {"name": staff_name(institution), "unknown_code_wait_seconds": 0}
    return StaffClient(settings.model_copy(update=own), network, None)


def parse_staff_messages(text: str | bytes) -> tuple[Message, ...]:
    """Parse messages that `encode_staff_messages` wrote. Raises pydantic's ValidationError."""
    return Submitted.model_validate_json(text).messages
