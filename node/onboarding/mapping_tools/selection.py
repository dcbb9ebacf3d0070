"""Select and load a mapping with its codec: by name, from a client's file, or to fit a sample."""

import tomllib
from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import cache
from itertools import chain
from pathlib import Path

from pydantic import ValidationError

from adapters.catalog import FORMATS
from adapters.errors import YakujoError
from adapters.format import Format, FormatSettings, NativeMessage
from adapters.mapping.file import MappingError, load_mapping
from adapters.mapping.rules.rules import MappingFile
from node.consortium.setup.package_data import shared_folder
from node.consortium.setup.reading_settings import ReadingSettings
from node.consortium.setup.settings import ClientSettings, load_client_settings
from node.onboarding.mapping_tools.message_types import (
    Standard,
    detect_standard,
    find_message_type,
    split_log,
)
from node.onboarding.mapping_tools.stated_table import read_stated_table
from node.pipeline.clients.settings_files import find_declared_charset, find_fallback_folder


class NoMappingError(YakujoError):
    """No usable mapping was found; the text says what to supply."""


@dataclass(frozen=True, slots=True)
class LoadedMapping:
    """A mapping with the codec for its message. name: "fix44/AS", or a file path.

    settings: the format's settings, which a mapping does not fully determine. reading, charset: the client's.
    """

    name: str
    mapping: MappingFile
    settings: FormatSettings
    codec: Format
    reading: ReadingSettings = field(default_factory=ReadingSettings)
    charset: str = ""

    def decode(self, raw: bytes) -> tuple[NativeMessage, ...]:
        """Decode `raw` into native messages. A table's are trades that are already read."""
        if self.mapping.table is not None:
            return read_stated_table(raw, self.mapping, self.charset)
        return self.codec.decode(raw)

    def reads(self, message: str) -> bool:
        """Return whether a native type is the mapping's own, in any version."""
        return self.settings.resolve_message_type(message, [self.mapping.message]) == self.mapping.message


def select_mapping(given: str, raw: bytes = b"") -> LoadedMapping:
    """Load a mapping by path or shipped name. raw: a sample, to choose the best format settings.

    Raises MappingError, NoMappingError.
    """
    path = find_mapping_file(given)
    mapping = load_mapping(path, shared_folder("mappings"))
    found = list(pair_with_codecs(given, mapping))
    if not found:
        # raises an error that explains the problem
        build_mapping_codec(mapping, FORMATS[mapping.format](kind=mapping.format), given)
    if not raw or mapping.table is not None:
        return found[0]
    return min(found, key=lambda one: count_problems(one.decode(raw)))


def find_mapping_file(given: str) -> Path:
    """Resolve a path or a shipped mapping's name to its file. Raises NoMappingError."""
    shipped = shared_folder("mappings") / f"{given.removesuffix('.toml')}.toml"
    path = Path(given)
    if path.is_file() or not shipped.is_file():
        if not path.exists():
            text = (
                "no such file, and no shipped mapping: give its path, or a name such as delimited/allocations"
            )
            raise NoMappingError(f"{given}: {text}")
        return path
    return shipped


def pair_with_codecs(name: str, mapping: MappingFile) -> Iterator[LoadedMapping]:
    """Yield the mapping with each compatible variant of its format's settings among shipped clients."""
    if mapping.format not in FORMATS:
        raise MappingError(f"{name}: format: there is no {mapping.format!r}; there are {', '.join(FORMATS)}")
    for settings in _known_settings(mapping.format):
        try:
            yield LoadedMapping(name, mapping, settings, settings.codec(mapping.message, mapping.layout))
        except (YakujoError, ValueError):
            continue


def build_mapping_codec(
    mapping: MappingFile, settings: FormatSettings, name: str, charset: str = ""
) -> Format:
    """Build the codec for a mapping's message and layout. Raises MappingError."""
    try:
        return settings.build_reader(mapping.message, mapping.layout, charset)
    except (YakujoError, ValueError) as error:
        raise MappingError(f"{name}: layout: {error}") from error


def count_problems(messages: tuple[NativeMessage, ...]) -> int:
    """Count the problems and objections that decoding found in the messages."""
    return sum(len(one.problems) + len(one.objections) for one in messages)


def load_client_mappings(given: str, folder: Path) -> dict[str, LoadedMapping]:
    """Load the mappings that read a client's messages, by native type.

    given: the path of the client's file, or the client's name in the node's `folder`.
    """
    path = Path(given)
    if not path.is_file():
        path = folder / "clients" / f"{given}.toml"
        if not path.is_file():
            raise NoMappingError(
                f"{given}: neither a client file nor a client in {folder / 'clients'}: name one"
            )
    client = load_client_settings(path)
    settings = client.whole_format
    if settings.unmapped:
        raise NoMappingError(f"{given}: its format is the canonical layout and needs no mapping")
    own = Path(client.mappings)
    dialect = own if own.is_absolute() else shared_folder("mappings") / own

    def load(name: str) -> MappingFile:
        return load_mapping(dialect / f"{name}.toml", shared_folder("mappings"), find_fallback_folder(client))

    found = {}
    for native, name in client.reads.items():
        mapping = load(name)
        answers = (load(one) for one in mapping.answer if (dialect / f"{one}.toml").exists())
        charset = find_declared_charset(client, chain((mapping,), answers)) if settings.takes_charset else ""
        codec = build_mapping_codec(mapping, settings, name, charset)
        shown = f"{client.mappings}/{name}"
        found[native] = LoadedMapping(shown, mapping, settings, codec, client.reading, charset)
    if not found:
        raise NoMappingError(
            f"{given}: this client sends nothing: it has no [reads]. Name another client, or give --mapping"
        )
    return found


def list_shipped_mappings(standard: Standard | None = None) -> Iterator[LoadedMapping]:
    """Yield the shipped inbound mappings. Variants with settlement columns come last, to lose a tie."""
    paths = sorted(shared_folder("mappings").glob(f"{standard.folders if standard else '*'}/*.toml"))
    for path in sorted(paths, key=lambda one: ".settlement" in one.suffixes):
        mapping = _loaded(path)
        if mapping.says:
            yield from pair_with_codecs(f"{path.parent.name}/{path.stem}", mapping)


def find_fitting_mappings(raw: bytes) -> dict[str, LoadedMapping]:
    """Find the shipped mappings that read the messages in `raw`, by native type; empty if none does.

    For each type, the mapping that understands most wins. If no message is valid, a mapping that knows its
    fields is chosen, so that it can report the problems.
    """
    found: dict[str, LoadedMapping] = {}
    for _, mapping in rank_mappings(raw):
        found.setdefault(mapping.mapping.message, mapping)
    return dict(sorted(found.items(), key=lambda item: item[1].name))


def rank_mappings(raw: bytes) -> list[tuple[int, LoadedMapping]]:
    """List the shipped mappings that understand messages in `raw`, with their scores, the best first."""
    standard = detect_standard(raw)
    decoded = dict[str, tuple[NativeMessage, ...]]()
    pieces = {find_message_type(piece): piece for piece in split_log(raw)}.values()  # the last of each type
    candidates = []
    for mapping in list_shipped_mappings(standard):
        # A standard's codec reads all its message types, so the file is decoded once for all of them.
        key = f"{mapping.settings!r} {mapping.mapping.layout}"
        if key not in decoded:
            decoded[key] = tuple(message for piece in pieces for message in mapping.decode(piece))
        candidates.append((mapping, [message for message in decoded[key] if mapping.reads(message.message)]))
    scored = [*_score(candidates, with_problems=False)] or [*_score(candidates, with_problems=True)]
    return sorted(scored, key=lambda pair: -pair[0])


def _score(
    candidates: list[tuple[LoadedMapping, list[NativeMessage]]], *, with_problems: bool
) -> Iterator[tuple[int, LoadedMapping]]:
    for one, own in candidates:
        sound = [each for each in own if len(each.fields) > 1 and (with_problems or not each.problems)]
        if not sound:
            continue
        score = sum(_understood(one.mapping, message) for message in sound) - count_problems(tuple(own))
        if score > 0:
            yield score, one


def _understood(mapping: MappingFile, message: NativeMessage) -> int:
    """Score a mapping for a message: 0 if no message kind applies, else 1 plus the fields found."""
    says = any(rule.holds(message.fields) for rule in mapping.says)
    return says * (1 + sum(rule.look_up(message.fields) is not None for rule in mapping.field if rule.reads))


@cache
def _loaded(path: Path) -> MappingFile:
    return load_mapping(path, shared_folder("mappings"))


@cache
def _known_settings(kind: str) -> tuple[FormatSettings, ...]:
    """Return a format's default settings, then the shipped clients' variants, such as other versions."""
    found: list[FormatSettings] = []
    for path in sorted((shared_folder("conf") / "clients").glob("*.toml")):
        try:
            client = ClientSettings.model_validate(tomllib.loads(path.read_text(encoding="utf-8")))
        except ValidationError:  # written for a later release
            continue
        if client.format.kind == kind and client.whole_format not in found:
            found.append(client.whole_format)
    default = FORMATS[kind].model_validate({"kind": kind})
    return (default, *(one for one in found if one != default))
