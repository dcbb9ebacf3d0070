"""Finds what earlier releases may have guessed, or left unread, in a client's mappings."""

import re
import shlex
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from adapters.catalog import LAYOUTS
from adapters.messages import CodedText
from node.pipeline.clients.client import Client, mappings_folder
from node.pipeline.clients.table_client import TableClient
from node.pipeline.tables.action_codes import read_action_word
from node.pipeline.tables.amounts import is_vague_tax
from node.pipeline.tables.meanings import FIELDS, TAX

_DRAFTED: Final = re.compile(
    rb"(?m)^\[\[field]] +# (?:the firm that the client sends for|whom the client speaks for)"
)
"""The comment that each release up to 0.8.0 wrote into the field rules that it drafted."""


def describe_guessed_codes(client: Client) -> Iterator[str]:
    """Yield a warning for a mapping with doubtful codes and no key, which that release never wrote."""
    for mapping in client.settings.reads.values() if isinstance(client, TableClient) else ():
        rule, doubtful = client.mapping(mapping).table, list[str]()
        for name, action in rule.answers.items() if rule and rule.key is None else ():
            topic, _, code = name.partition(":")
            if topic == "action_code" and read_action_word(code) != action:
                doubtful.append(f"{code} = {action}")
        if doubtful:
            yield (
                f"release 0.6.0 may have guessed the action codes {', '.join(doubtful)}. Confirm them with "
                f"the firm, and correct them in the mapping {mapping}.toml. Setting `key` under [table] ends "
                "this warning"
            )


def describe_guessed_taxes(client: Client) -> Iterator[str]:
    """Yield a warning for each vague heading that a table of release 0.7.0 reads as consumption tax."""
    for mapping in client.settings.reads.values() if isinstance(client, TableClient) else ():
        rule = client.mapping(mapping).table
        if rule is None or rule.constants is not None:  # a later release has saved only declared kinds
            continue
        for heading, field in rule.columns.items():
            is_vague = FIELDS.get(field, field) == TAX and is_vague_tax(heading)
            if is_vague and rule.answers.get("tax_kind") != field:
                yield CodedText("check_guessed_tax", heading=heading, mapping=mapping)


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
