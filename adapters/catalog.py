"""Registry of all formats, layouts and links. Other code looks them up here, never by import.

CONTRIBUTING.md explains how to add one.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from importlib import import_module
from pathlib import Path
from typing import Any

from adapters.format import FormatSettings
from adapters.formats.canonical_json.settings import CanonicalSettings
from adapters.formats.delimited.layout import DelimitedLayout
from adapters.formats.delimited.settings import DelimitedSettings
from adapters.formats.fix.settings import FixSettings
from adapters.formats.fixed_width.layout import FixedWidthLayout
from adapters.formats.fixed_width.settings import FixedWidthSettings
from adapters.formats.iso20022.settings import Iso20022Settings
from adapters.formats.json.layout import JsonLayout
from adapters.formats.json.settings import JsonSettings
from adapters.formats.swift_mt.settings import SwiftMtSettings
from adapters.formats.xml.layout import XmlLayout
from adapters.formats.xml.settings import XmlSettings
from adapters.layout import LayoutEntry
from adapters.link import Link, LinkSettings, RejectionHandler
from adapters.links.amqp.settings import AmqpLinkSettings
from adapters.links.copies.settings import CopiesLinkSettings
from adapters.links.fix.settings import FixLinkSettings
from adapters.links.folder.settings import FolderLinkSettings
from adapters.links.http.settings import HttpLinkSettings
from adapters.links.mqtt.settings import MqttLinkSettings
from adapters.links.sftp.settings import SftpLinkSettings
from adapters.links.sftp_server.settings import SftpServerSettings


@dataclass(frozen=True, slots=True)
class LinkEntry:
    """Registry entry of one kind of link (transport).

    settings: the model of [link] in a client's file. make: builds one link for all its clients, from their
    settings, a state folder and the rejection handler; None if clients poll the API or get no answers.
    """

    settings: type[LinkSettings]
    make: Callable[[Mapping[str, Any], Path, RejectionHandler], Link] | None


def _on_use(module: str, function: str) -> Callable[..., Any]:
    """Import a function when it is called: every command reads the settings, but few open a link."""

    def call(*arguments: Any, **named: Any) -> Any:
        return getattr(import_module(module), function)(*arguments, **named)

    return call


FORMATS: dict[str, type[FormatSettings]] = {
    "canonical": CanonicalSettings,
    "delimited": DelimitedSettings,
    "fix": FixSettings,
    "fixed_width": FixedWidthSettings,
    "iso20022": Iso20022Settings,
    "json": JsonSettings,
    "swift_mt": SwiftMtSettings,
    "xml": XmlSettings,
}

LAYOUTS: dict[str, LayoutEntry] = {
    "json": LayoutEntry(
        JsonLayout,
        None,
        read_elements=_on_use("adapters.formats.json.elements", "read_elements"),
    ),
    "xml": LayoutEntry(
        XmlLayout,
        None,
        read_elements=_on_use("adapters.formats.xml.elements", "read_elements"),
    ),
    "delimited": LayoutEntry(
        DelimitedLayout,
        _on_use("adapters.formats.delimited.sketch", "places"),
        _on_use("adapters.formats.delimited.sketch", "sketch"),
    ),
    "fixed_width": LayoutEntry(
        FixedWidthLayout,
        _on_use("adapters.formats.fixed_width.sketch", "places"),
        _on_use("adapters.formats.fixed_width.sketch", "sketch"),
        _on_use("adapters.formats.fixed_width.elements", "read_elements"),
    ),
}
"""The formats whose structure a mapping defines under [layout]."""

LINKS: dict[str, LinkEntry] = {
    "amqp": LinkEntry(AmqpLinkSettings, _on_use("adapters.links.amqp.link", "build_amqp_link")),
    "copies": LinkEntry(CopiesLinkSettings, None),
    "fix": LinkEntry(FixLinkSettings, _on_use("adapters.links.fix.link", "build_fix_link")),
    "folder": LinkEntry(FolderLinkSettings, _on_use("adapters.links.folder.link", "build_folder_link")),
    "http": LinkEntry(HttpLinkSettings, None),
    "mqtt": LinkEntry(MqttLinkSettings, _on_use("adapters.links.mqtt.link", "build_mqtt_link")),
    "sftp": LinkEntry(SftpLinkSettings, _on_use("adapters.links.sftp.link", "build_sftp_link")),
    "sftp_server": LinkEntry(
        SftpServerSettings, _on_use("adapters.links.sftp_server.link", "build_sftp_server_link")
    ),
}
