"""`yakujo replay`: run past messages through a client's mappings, and compare a candidate mapping.

Decoding, mapping and master data are the node's. Facts that only the ledger knows are assumed: that an
answered or cancelled message exists, and who sent it.
"""

from collections.abc import Iterable, Mapping
from pathlib import Path

from adapters.mapping.file import load_mapping
from node.base.printed import PrintedModel
from node.base.toml_files import tables_in
from node.clients.canonical_client import client_of
from node.inspection.view import network_now
from node.setup.settings import ClientSettings, NodeSettings, SettingsError, client_in
from node.setup.shipped import shared_folder
from node.shadow.past_messages import PastMessage, past_messages
from node.shadow.readings import Cause, Causes, Reader, Reading, by_reference, unnumbered


class Tally(PrintedModel):
    """Counts of replayed messages by result, for one mapping.

    read: would go on the ledger. noted: copies for information. silent: files and messages that give no
    submission. incomplete: fragments whose other fragments are missing.
    """

    read: int = 0
    refused: int = 0
    noted: int = 0
    silent: int = 0
    incomplete: int = 0
    causes: tuple[Cause, ...] = ()


class Change(PrintedModel):
    """A field that the candidate mapping reads differently. messages: the number affected.

    before, after (empty for no value), place and reference come from the first message.
    """

    field: str
    before: str
    after: str
    messages: int
    place: str
    reference: str


class Compared(PrintedModel):
    """The effect of a candidate mapping. accepted, refused: messages newly accepted, newly rejected.

    same, changed: messages that both mappings accept, with equal or different values.
    """

    mapping: str
    result: Tally
    accepted: int
    refused: int
    same: int
    changed: int
    changes: tuple[Change, ...]


class Replayed(PrintedModel):
    """The result of replaying a client's past messages. files: the number of files read."""

    client: str
    files: int
    result: Tally
    candidate: Compared | None = None

    @property
    def is_refused(self) -> bool:
        """Whether any message is rejected; by the candidate mapping if there is one."""
        result = self.candidate.result if self.candidate is not None else self.result
        return bool(result.refused)


def replay(
    folder: Path, node: NodeSettings, name: str, candidate: Path | None = None, sender: str = ""
) -> Replayed:
    """Replay a client's past messages. candidate: a mapping, a folder of mappings, or a client's file.

    Raises SettingsError, MappingError, PastMessagesError.
    """
    settings = next((client for client in node.clients if client.name == name), None)
    if settings is None:
        known = ", ".join(client.name for client in node.clients) or "none"
        raise SettingsError(f"{name} is no client of this node: there are {known}")
    network = network_now(node)
    wanted = [settings, *([with_candidate(settings, candidate)] if candidate is not None else [])]
    clients = [client_of(one, network, node.provider_bic) for one in wanted]
    readers = [Reader(client, network) for client in clients]
    tallies = [_Counted() for _ in wanted]
    changes, files = _Changes(), set[str]()
    for message in past_messages(folder, clients[0], sender):
        files.add(message.file)
        found = [_counted(reader, tally, message) for reader, tally in zip(readers, tallies, strict=True)]
        if candidate is not None:
            changes.add(*found)
    results = [tally.told(reader) for reader, tally in zip(readers, tallies, strict=True)]
    compared = changes.told(str(candidate), results[-1]) if candidate is not None else None
    return Replayed(client=name, files=len(files), result=results[0], candidate=compared)


def with_candidate(client: ClientSettings, path: Path) -> ClientSettings:
    """Return the client's settings with the candidate mappings. Raises SettingsError, MappingError."""
    if path.is_dir():
        return client.model_copy(update={"mappings": str(path.absolute())})
    if "institution" in tables_in(path, SettingsError):
        return client_in(path)
    mapping, name = load_mapping(path, shared_folder("mappings")), str(path.absolute().with_suffix(""))
    known = client.format.read_as(mapping.message, client.reads)
    if known in client.reads:
        return client.model_copy(update={"reads": {**client.reads, known: name}})
    # Files of another layout take the place of the one that there is; else it is a further message.
    others = client.reads if len(client.reads) > 1 else {}
    return client.model_copy(update={"reads": {**others, mapping.message: name}})


class _Counted:
    """Running counts of replayed messages."""

    def __init__(self) -> None:
        self._read = self._refused = self._noted = 0
        self._causes = Causes()

    def add(self, reading: Reading) -> None:
        if reading.noted:
            self._noted += 1
        elif reading.problems:
            self._refused += 1
            self._causes.add(reading)
        else:
            self._read += 1

    def told(self, reader: Reader) -> Tally:
        """Return the counts, including those that the parser keeps."""
        return Tally(
            read=self._read,
            refused=self._refused,
            noted=self._noted,
            silent=reader.silent - reader.incomplete,
            incomplete=reader.incomplete,
            causes=self._causes.found,
        )


def _counted(reader: Reader, tally: _Counted, message: PastMessage) -> list[Reading]:
    readings = reader.read(message)
    for reading in readings:
        tally.add(reading)
    return readings


class _Changes:
    """A collector of the differences between two mappings' results."""

    def __init__(self) -> None:
        self._accepted = self._refused = self._same = self._changed = 0
        self._changes: dict[str, Change] = {}

    def add(self, before: Iterable[Reading], after: Iterable[Reading]) -> None:
        """Compare what one file says."""
        old, new = by_reference(before), by_reference(after)
        nothing = Reading("", "")
        for key in dict.fromkeys((*old, *new)):
            self._compare(old.get(key, nothing), new.get(key, nothing))

    def _compare(self, old: Reading, new: Reading) -> None:
        if old.said and new.said:
            differing = _differing(old.said, new.said)
            self._same += not differing
            self._changed += bool(differing)
            for field, values in differing.items():
                self._note(field, *values, new)
        else:
            self._accepted += bool(new.said)
            self._refused += bool(old.said)

    def _note(self, field: str, before: str, after: str, reading: Reading) -> None:
        known = self._changes.get(field) or Change(
            field=field,
            before=before,
            after=after,
            messages=0,
            place=reading.place,
            reference=reading.reference,
        )
        self._changes[field] = known.model_copy(update={"messages": known.messages + 1})

    def told(self, mapping: str, result: Tally) -> Compared:
        """Return the comparison, most frequent change first."""
        return Compared(
            mapping=mapping,
            result=result,
            accepted=self._accepted,
            refused=self._refused,
            same=self._same,
            changed=self._changed,
            changes=tuple(sorted(self._changes.values(), key=lambda change: -change.messages)),
        )


def _differing(old: Mapping[str, str], new: Mapping[str, str]) -> dict[str, tuple[str, str]]:
    """The fields in which two messages differ, without the numbers of entries; the first values of each."""
    found: dict[str, tuple[str, str]] = {}
    for place in dict.fromkeys((*old, *new)):
        values = old.get(place, ""), new.get(place, "")
        if values[0] != values[1]:
            found.setdefault(unnumbered(place), values)
    return found
