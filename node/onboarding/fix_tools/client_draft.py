"""Draft a client's settings file from a FIX log, with a comment on the confidence of each line."""

import json
import re
import tomllib
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import tomli_w
from pydantic import TypeAdapter, ValidationError

from adapters.errors import YakujoError
from adapters.formats.fix.stock_engines import FACTOR, LATER_TAGS, PRICE_TYPE
from adapters.links.fix.settings import CompId, FixLinkSettings
from adapters.mapping.file import load_mapping
from canonical.message import Kind, Role
from node.consortium.setup.package_data import shared_folder
from node.consortium.setup.settings import ClientSettings
from node.onboarding.fix_tools.conventions import InferenceConfidence
from node.onboarding.fix_tools.log_evidence import TYPES, LogParties, RecordedHeader

_UNKNOWN = "FILL IN"
ADMINISTRATIVE = frozenset(("0", "1", "2", "3", "4", "5", "A"))
_WITHOUT = {
    PRICE_TYPE: "a bond's price per unit of face amount (0.995 for 99.5 %)",
    FACTOR: "a bond's factor only in the text (58)",
}
_TABLES = ("", "reads", "copies", "counterparties", "link")


class UnsupportedFixVersionError(YakujoError):
    """The node has no mappings for the client's FIX version; the text lists the supported versions."""


@dataclass
class ClientDraft:
    """A drafted client's file: settings by table ("" for the top level) and name, with comments."""

    settings: dict[str, dict[str, Any]] = field(default_factory=lambda: {table: {} for table in _TABLES})
    remarks: dict[tuple[str, str], str] = field(default_factory=dict)
    notes: list[str] = field(default_factory=list)  # remaining manual steps

    def put(self, table: str, name: str, value: Any, sure: InferenceConfidence, why: str = "") -> None:
        """Set one value, with its confidence and a short reason."""
        self.settings[table][name] = value
        self.remarks[table, name] = f"{sure}: {why}" if why else sure.value

    def client(self, institution: str) -> ClientSettings:
        """Build settings for parsing the client's messages; the CompIDs are placeholders."""
        top = {**self.settings[""], "institution": institution}
        tables = {name: table for name, table in self.settings.items() if name and table}
        link = {**tables["link"], "sender_comp_id": "SP", "target_comp_id": "CLIENT"}
        return ClientSettings.model_validate({**top, **tables, "link": link})

    def text(self) -> str:
        """Render the draft as a TOML file."""
        return "\n".join(self._lines()) + "\n"

    def _lines(self) -> Iterator[str]:
        yield (
            "# Proposed by `yakujo fix learn`. Each comment gives the confidence, and the evidence in the "
            "log."
        )
        for table, values in self.settings.items():
            if values:
                yield f"\n[{table}]" if table else ""
            for name, value in values.items():
                line = tomli_w.dumps({name: value}).strip().replace("\n", " ")
                yield f"{line} # {self.remarks[table, name]}"
        yield from (f"# {note}" for note in self.notes)


def draft_client_file(parties: LogParties, headers: Sequence[RecordedHeader]) -> ClientDraft:
    """Draft a client's settings from a log. headers: all messages between the two parties."""
    example = _example(headers, parties)
    draft = ClientDraft()
    name = re.sub(r"[^a-z0-9._-]+", "-", parties.client.lower()).strip("-._") or "client"
    draft.put("", "name", name, InferenceConfidence.GUESS, "any name will do")
    draft.put(
        "",
        "institution",
        _UNKNOWN,
        InferenceConfidence.GUESS,
        "the LEI that the client sends for: the log has none",
    )
    draft.put("", "format", "fix", InferenceConfidence.CERTAIN)
    draft.put(
        "", "mappings", example.mappings, InferenceConfidence.CERTAIN, "the shipped ones for this version"
    )
    draft.put(
        "", "affirmations", "automatic", InferenceConfidence.GUESS, 'or "deliberate", if it compares first'
    )
    _put_messages(draft, parties, headers, example)
    _put_link(draft, parties, headers)
    _put_extensions(draft, headers)
    return draft


def _put_messages(
    draft: ClientDraft, parties: LogParties, headers: Sequence[RecordedHeader], example: ClientSettings
) -> None:
    """Draft the message types that the client sends, and the copies that it received in the log."""
    sent = {one.type: one.recorded.line for one in reversed(headers) if one.sender == parties.client}
    came = {one.type: one.recorded.line for one in reversed(headers) if one.sender != parties.client}
    folder = shared_folder("mappings") / example.mappings
    others = {kind: kind for kind in sent if kind.isalnum() and _is_read(folder / f"{kind}.toml")}
    reads = others | example.reads
    # A broker can get an AK too, with calculated figures or its staff's, and its engine acknowledges that.
    if "AK" in reads:
        reads.setdefault("AU", "AU")
    for native, mapping in reads.items():
        line = sent.get(native)
        sure, why = (
            (InferenceConfidence.CERTAIN, f"line {line}")
            if line
            else (InferenceConfidence.GUESS, "usual, but not in the log")
        )
        draft.put("reads", native, mapping, sure, why)
    for kind, mapping in example.copies.items():
        line = came.get(mapping.partition(".")[0])
        sure, why = (
            (InferenceConfidence.LIKELY, f"the client receives these, line {line}")
            if line
            else (InferenceConfidence.GUESS, "usual")
        )
        draft.put("copies", kind.value, mapping, sure, why)
    if (mapping := example.staff.get(Kind.CONFIRMATION, "")) and sent.keys().isdisjoint(("AK", "J")):
        why = "the figures of trades that the rules calculate"
        draft.put("copies", Kind.CONFIRMATION.value, mapping, InferenceConfidence.GUESS, why)


def _is_read(mapping: Path) -> bool:
    """Return whether the mapping exists and parses inbound messages; some are outbound only."""
    return mapping.exists() and bool(load_mapping(mapping).says)


def _put_link(draft: ClientDraft, parties: LogParties, headers: Sequence[RecordedHeader]) -> None:
    logons = [one for one in headers if one.type == "A"]
    first = logons[0] if logons else None
    connects = first is None or first.sender == parties.client
    where = f"line {first.recorded.line}" if first else ""
    sure = InferenceConfidence.CERTAIN if first else InferenceConfidence.GUESS
    draft.put("link", "kind", "fix", InferenceConfidence.CERTAIN)
    why = f"who logs on first, {where}" if first else "the log has no logon"
    draft.put("link", "role", "acceptor" if connects else "initiator", sure, why)
    draft.put(
        "link",
        "begin_string",
        headers[0].begin_string,
        InferenceConfidence.CERTAIN,
        f"line {headers[0].recorded.line}",
    )
    why = "the client's current TargetCompID, so it need not change" if parties.other else ""
    draft.put("link", "sender_comp_id", parties.other, InferenceConfidence.CERTAIN, why)
    draft.put(
        "link",
        "target_comp_id",
        parties.client,
        InferenceConfidence.CERTAIN if parties.certain else InferenceConfidence.LIKELY,
    )
    for comp_id in (parties.other, parties.client):
        if fault := _fault_of(comp_id):
            draft.notes.append(f"The node cannot have the CompID {comp_id!r}: {fault}")
    draft.put("link", "host", "127.0.0.1", InferenceConfidence.GUESS, "not in the log")
    draft.put("link", "port", 9876, InferenceConfidence.GUESS, "not in the log")
    beats = first.value("108") if first else ""
    if re.fullmatch(r"[1-9]\d{0,2}", beats):
        draft.put("link", "heartbeat_seconds", int(beats), InferenceConfidence.CERTAIN, where)
    shown = describe_logged_resets(headers, parties.client)
    sure = InferenceConfidence.LIKELY if shown else InferenceConfidence.GUESS
    draft.put(
        "link", "reset_on", ["client_reset"], sure, shown or "the log does not show when its engine resets"
    )
    login = next((one for one in logons if one.value("553")), None)
    if login is not None:
        draft.notes.append(
            f"The client logs on with a name and a password (553, 554, line {login.recorded.line}):"
            f" username = {json.dumps(login.value('553'))} and password_file"
            " belong under [link]. Without them, neither is checked"
        )


def describe_logged_resets(headers: Sequence[RecordedHeader], client: str) -> str:
    """Say how a log shows that the client's engine resets its sequence numbers; empty if it does not."""
    logons = [one for one in headers if one.type == "A" and one.sender == client]
    plain = [one for one in logons if one.value("34") == "1" and one.value("141") != "Y"]
    if len(plain) > 1:  # one alone may be the session's very first
        return f"its engine resets, lines {plain[0].recorded.line} and {plain[1].recorded.line}"
    if logons and all(one.value("141") == "Y" for one in logons):
        return f"its logons have 141=Y, line {logons[0].recorded.line}"
    return ""


def _put_extensions(draft: ClientDraft, headers: Sequence[RecordedHeader]) -> None:
    """Limit the client to its plain version and the later tags in its log, and note what they lack."""
    if not (later := LATER_TAGS.get(headers[0].begin_string)):
        return
    used = [tag for tag in later if any(one.value(str(tag)) for one in headers)]
    draft.put("", "extension_tags", used, InferenceConfidence.LIKELY, "the later tags that the log has")
    if lacking := [tag for tag in _WITHOUT if tag in later and tag not in used]:
        draft.notes.append(
            f"messages to the client have {' and '.join(_WITHOUT[tag] for tag in lacking)}."
            f" For bonds, add {' and '.join(map(str, lacking))} to its dictionary and to extension_tags"
        )


def _fault_of(comp_id: str) -> str:
    """Return the reason why a CompID is invalid for a session; empty if it is valid."""
    try:
        TypeAdapter(CompId).validate_python(comp_id)
    except ValidationError as error:
        return error.errors()[0]["msg"].removeprefix("Value error, ")
    return ""


def _example(headers: Sequence[RecordedHeader], parties: LogParties) -> ClientSettings:
    """Return the shipped example client for this FIX version, preferring one with the same role."""
    begin = headers[0].begin_string
    files = sorted((shared_folder("conf") / "clients").glob("*.toml"))
    trees = (tomllib.loads(file.read_text(encoding="utf-8")) for file in files)
    found = [c for c in map(ClientSettings.model_validate, trees) if isinstance(c.link, FixLinkSettings)]
    versions = {c.link.begin_string: c for c in found if isinstance(c.link, FixLinkSettings)}
    if begin not in versions:
        known = ", ".join(sorted(versions))
        raise UnsupportedFixVersionError(
            f"the log has {begin}, but the node supports {known}: ask the client for one of them"
        )
    alike = [c for c in found if isinstance(c.link, FixLinkSettings) and c.link.begin_string == begin]
    return next((c for c in alike if _find_role(c) is parties.role), versions[begin])


def _find_role(example: ClientSettings) -> Role:
    """Tell an example's role by the broker's message types: in FIX 4.2, both roles send J."""
    return Role.INVESTOR if example.reads.keys().isdisjoint(TYPES[Role.BROKER]) else Role.BROKER
