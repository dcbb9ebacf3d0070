"""Migrates a [table] that lacks `key` or `constants`, and reports field rules of earlier releases."""

import os
import re
import shlex
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Final

import structlog
import tomli_w

from adapters.catalog import LAYOUTS
from adapters.mapping.file import MappingError, MappingFile, load_mapping
from adapters.messages import CodedText
from adapters.toml_text import parse_toml
from node.consortium.setup.package_data import shared_folder
from node.consortium.setup.settings import ClientSettings
from node.core.base.private_file import write_private
from node.pipeline.clients.client import Client, mappings_folder
from node.pipeline.tables.answered_file import COLUMN_PREFIX
from node.pipeline.tables.base.contract import ANY_VALUE_IS_NEW
from node.pipeline.tables.columns.source import TableSource
from node.pipeline.tables.columns.unread import only_describes

log = structlog.get_logger(__name__)

_DRAFTED: Final = re.compile(
    rb"(?m)^\[\[field]] +# (?:the firm that the client sends for|whom the client speaks for)"
)
"""The comment that each release up to 0.8.0 wrote into the field rules that it drafted."""


def migrate_tables(client: ClientSettings) -> None:
    """Save a client's incomplete [table] as it is read, so that answers can be added. Keep the old file."""
    for path, mapping in _iter_incomplete(client):
        rule = TableSource.of(mapping).rule.model_dump(exclude_defaults=True)
        rule["answers"] = rule.pop("answers", {})  # last, as in a draft, so that a new one can be appended
        old, raw = path.with_name(f"{path.name}.old"), path.read_bytes()
        try:
            if not os.access(path, os.W_OK):
                raise PermissionError("the file is read-only")
            write_private(old, raw)
            shutil.copymode(path, old)
            write_private(path.resolve(), tomli_w.dumps(parse_toml(raw) | {"table": rule}).encode())
            shutil.copymode(old, path)
        except OSError as error:  # it is read alike, and `check` goes on reporting it
            log.warning("mapping_not_migrated", file=str(path), reason=str(error))
        else:
            log.warning("mapping_migrated", file=str(path), open=_list_guesses(mapping))


def describe_table_migration(client: ClientSettings) -> Iterator[str]:
    """Yield what `migrate_tables` will change, and how the operator can prevent each question."""
    for path, mapping in _iter_incomplete(client):
        assert mapping.table is not None
        rule = TableSource.of(mapping).rule
        yield CodedText("check_table_incomplete", mapping=path.name, key=str(rule.key))
        if guesses := _list_guesses(mapping):
            yield CodedText("check_table_guesses", mapping=path.name, guesses=", ".join(guesses))
        unknown = (heading for heading, one in (rule.constants or {}).items() if one == ANY_VALUE_IS_NEW)
        unread = [heading for heading in unknown if heading in rule.columns and not only_describes(heading)]
        if unread and mapping.table.constants is None:
            yield CodedText("check_table_unread", mapping=path.name, headings=", ".join(unread))


def _iter_incomplete(client: ClientSettings) -> Iterator[tuple[Path, MappingFile]]:
    for name in client.reads.values() if client.format.kind in LAYOUTS else ():
        path = mappings_folder(client) / f"{name}.toml"
        try:
            mapping = load_mapping(path, shared_folder("mappings"))
        except MappingError:  # building the client reports it
            continue
        if mapping.table is not None and None in (mapping.table.key, mapping.table.constants):
            yield path, mapping


def _list_guesses(mapping: MappingFile) -> list[str]:
    """List the answers that no longer count, as `--answer` takes them."""
    old, new = mapping.table, TableSource.of(mapping).rule
    assert old is not None
    codes = (f"{name}={one}" for name, one in old.answers.items() if name not in new.answers)
    columns = (f"{COLUMN_PREFIX}{name}={one}" for name, one in old.columns.items() if name not in new.columns)
    return [*codes, *columns]


def describe_old_drafts(client: Client, folder: Path) -> Iterator[str]:
    """Yield a warning for field rules that were drafted from JSON, XML or fixed width. folder: the node's."""
    settings, entry = client.settings, LAYOUTS.get(client.format.kind)
    for name in settings.reads.values() if entry and entry.read_elements else ():
        if _DRAFTED.search((mappings_folder(settings) / f"{name}.toml").read_bytes()):
            add = ["yakujo", "client", "add", client.name, str(folder), "--institution", settings.institution]
            for rule in client.mapping(name).field:
                add += (
                    ["--counterparty", rule.default] if rule.default and rule.to[0].endswith("/lei") else []
                )
            add += ["--fields", "FIELD_LIST"] if "records" in client.mapping(name).layout else []
            yield CodedText(
                "check_old_draft",
                mapping=name,
                add=shlex.join([*add, "--sample", "SAMPLES", "--replace"]),
                activate=shlex.join(["yakujo", "client", "activate", str(folder), client.name]),
            )
