"""Draft a client's settings and mappings: from a FIX log, from a file, or for a custodian."""

import re
import tomllib
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from adapters.catalog import FORMATS, LAYOUTS
from adapters.charsets import decode_text
from canonical.message import Role
from canonical.problems import Rule
from node.consortium.network.network_file import Institution
from node.consortium.setup.package_data import shared_folder
from node.onboarding.fix_tools.client_draft import ADMINISTRATIVE, describe_logged_resets
from node.onboarding.fix_tools.log_analysis import FRONT_OFFICE, analyze_log
from node.onboarding.fix_tools.log_evidence import RecordedHeader
from node.onboarding.fix_tools.recorded_log import read_fix_log, reframe
from node.onboarding.fix_tools.secrets import mask_passwords
from node.onboarding.mapping_tools.client_file import read_client_file
from node.onboarding.mapping_tools.draft_options import DraftOptions, SampleError
from node.onboarding.mapping_tools.selection import (
    LoadedMapping,
    count_problems,
    find_fitting_mappings,
    load_client_mappings,
)
from node.onboarding.mapping_tools.trial import MappingTrialMessage, try_mappings
from node.onboarding.new_client.answer_mappings import draft_answer_mappings, name_answer_mappings
from node.onboarding.new_client.client_files import NewClient
from node.onboarding.new_client.sample_dialect import draft_fix_dialect, draft_mapped_dialect
from node.onboarding.new_client.sample_source import detect_source
from node.onboarding.new_client.standard_questions import ask_about_sender
from node.onboarding.new_client.wanted_copies import choose_fix_copies, choose_swift_copies, list_swift_copies
from node.pipeline.tables.columns.source import TableSource
from node.pipeline.terms.party_fields import has_lone_local_commission

_INBOUND = "trades"
INBOUND_FILE = f"{_INBOUND}.toml"
"""The inbound mapping. A table's is empty at first: reading its sample needs the firm's master data."""
_EXAMPLES = {"swift_mt": "mt", "iso20022": "iso20022"}  # as in the names of conf/clients
_EXTENSIONS = {"delimited": "csv", "fixed_width": "txt"}
_SESSION = "FIX {role} on {host}:{port}, between {sender_comp_id} and the client {target_comp_id}"
_COPIES = {
    ("delimited", Role.BROKER): {"confirmation": "confirmation"},
    ("delimited", Role.INVESTOR): {"execution_notice": "notice", "confirmation": "confirmation"},
}


def is_fix_log(sample: Path) -> bool:
    """Return whether a sample has FIX messages."""
    return read_client_file(sample).startswith(b"8=FIX")


def draft_fix_client(
    name: str,
    lei: str,
    log: Path,
    sender: str,
    link: Mapping[str, Any] | None,
    counterparty: str,
    *,
    answers: Sequence[tuple[str, str]] = (),
    role: Role | None = None,
) -> NewClient:
    """Draft a FIX client. sender, role: its CompID and its firm's role, if known.

    link: the session's settings that no log shows; None if the client exchanges files.
    """
    found = analyze_log(log, None, sender, lei, counterparty, role=role)
    settings: dict[str, Any] = tomllib.loads(found.file) | {"name": name}
    logged = [*map(RecordedHeader.of, read_fix_log(log).messages)]
    _, *notes = re.findall(r"^# (.*)$", found.file, re.MULTILINE)  # the first comment is a heading
    possible = settings.get("copies", {})
    unwanted = _learn_from_log(settings, logged, found.client)
    if link is None:
        _use_folders(settings)
        logged = [one for one in logged if one.sender == found.client]  # no setting names the client now
        notes = [one for one in notes if one.startswith("messages to ")]  # the others concern a session
        connection = "FIX as files: each has one message, with SOH between its fields"
    else:
        settings["link"] |= link
        connection = _SESSION.format(**settings["link"])
        if not link and all(one.type not in ADMINISTRATIVE for one in logged):
            connection += ". The sample has no logon: give --files if the client exchanges files"
    if skipped := ", ".join(sorted(FRONT_OFFICE & {one.type for one in found.refused})):
        notes.append(f"the log's 35={skipped} are skipped: the session rejects all but post-trade messages")
    guesses = [f"{one.name} guesses the meaning of the client's own codes" for one in found.dialect]
    mappings = {one.name: one.text for one in found.dialect}
    for path in (shared_folder("mappings") / str(settings["mappings"])).glob("*.toml") if mappings else ():
        mappings.setdefault(path.name, f'extends = "{path.parent.name}/{path.stem}"\n')
    draft = NewClient(settings, mappings, (connection, *notes, *guesses, *unwanted), _copy_log(logged))
    sent = {one.type for one in logged if one.sender == found.client}
    shows_resets = bool(describe_logged_resets(logged, found.client))
    unread = sent - {*settings["reads"], *ADMINISTRATIVE, *FRONT_OFFICE - {"B", "C"}, ""}
    return ask_about_sender(draft, answers, possible, sent, unread=unread, shows_resets=shows_resets)


def _learn_from_log(settings: dict[str, Any], logged: Sequence[RecordedHeader], client: str) -> list[str]:
    """Give a FIX client's settings its log's dialect, character set and copies. Return remarks."""
    business = [one for one in logged if one.type not in ADMINISTRATIVE and one.type not in FRONT_OFFICE]
    sent = [one for one in business if one.sender == client]
    settings["dialect"] = draft_fix_dialect(one.recorded.raw for one in sent)
    settings["link"] |= FORMATS[settings["format"]].draft_settings([one.recorded.raw for one in sent])[0]
    received = {one.type for one in business if one.target == client != one.sender}
    copies, remarks = choose_fix_copies(settings.get("copies", {}), {one.type for one in sent}, received)
    settings.update(copies=copies)
    return remarks


def _use_folders(settings: dict[str, Any]) -> None:
    """Replace a FIX client's session by folders."""
    session = settings["link"]
    settings["format"] = {"kind": "fix"} | {
        one: session[one] for one in ("begin_string", "charset") if one in session
    }
    settings["link"] = {
        "kind": "folder",
        **_name_folders(settings["name"]),
        "pattern": "*",
        "extension": "fix",
    }
    if session["sender_comp_id"] in settings.get("counterparties", ()):
        settings["dialect"]["counterparty_codes"] = False  # its only code is the provider's CompID


def _copy_log(logged: Sequence[RecordedHeader]) -> bytes:
    """Return a log's messages without passwords, each on its original line."""
    pieces: list[bytes] = []
    line = 1
    for one in (each.recorded for each in logged):
        pieces += [b"\n" * (one.line - line), reframe(mask_passwords(one.raw))]
        line = one.line + one.raw.count(b"\n")
    return b"".join(pieces)


def draft_file_client(
    name: str, firm: Institution, samples: Sequence[Path], fields: Path | None, options: DraftOptions
) -> NewClient:
    """Draft a client that exchanges files in folders. fields: its field list. Raises SampleError."""
    raw = read_client_file(samples[0])
    further = {str(one): read_client_file(one) for one in samples[1:]}
    every = [raw, *further.values()]
    # A shipped table may be saved in another character set than its mapping's.
    fitted = every if fields or find_fitting_mappings(raw) else [_recode(one, options) for one in every]
    known = [] if fields else [*find_fitting_mappings(fitted[0]).values()]
    if not known or (form := known[0].mapping.format) in LAYOUTS:
        source = detect_source(
            every, fields.read_bytes() if fields else None, options.answers, options.charset
        )
        is_declared = options.answers or options.is_blotter
        shipped = None if is_declared else _find_shipped(known, source.format, fitted)
        client = _draft_layout(source, shipped, raw, fitted[0], firm.role)
    elif form in _EXAMPLES:
        client = _draft_swift(form, every, firm.role, options.answers)
    else:
        raise SampleError(f"no client can be drafted for the format {form}: copy an example's file")
    client.settings.update(name=name, institution=firm.lei, affirmations="automatic")
    suffix, *others = {one.suffix for one in samples}
    client.settings["link"].update(_name_folders(name), pattern="*" if others else f"*{suffix}")
    return replace(client, further_samples=further)


def draft_custodian(name: str, lei: str, bics: Sequence[str]) -> NewClient:
    """Draft a custodian that gets an institution's instructions as SWIFT MT files. bics: of its banks."""
    settings: dict[str, Any] = _read_example("custodian") | {"name": name, "institution": lei}
    settings["link"] |= _name_folders(name)
    if len(bics) == 1:
        return NewClient(settings | {"bic": bics[0]})
    remark = "with several BICs, each instruction is addressed to the bank that its SSI or message names"
    return NewClient(settings, remarks=(remark,))


def _draft_swift(
    form: str, samples: Sequence[bytes], role: Role, answers: Sequence[tuple[str, str]]
) -> NewClient:
    """Adapt the example of an MT or ISO 20022 client to its samples."""
    example = f"{'broker' if role is Role.BROKER else 'manager'}-{_EXAMPLES[form]}"
    settings, folder = _read_example(example), shared_folder("conf") / "clients"
    mappings = load_client_mappings(str(folder / f"{example}.toml"), folder)
    messages = [one for raw in samples for one in try_mappings(raw, mappings).messages]
    wrapper, remarks = FORMATS[form].draft_settings(samples)
    settings["format"] = {"kind": form, **wrapper}
    possible = list_swift_copies(form, role, settings.get("copies", {}))
    copies, unwanted = choose_swift_copies(form, role, settings.get("copies", {}), messages, samples)
    settings.update(copies=copies, dialect={"pending_as_accepted": True, **draft_mapped_dialect(messages)})
    draft = NewClient(settings, remarks=(*remarks, *unwanted), sample=samples[0])
    decoded = [one for raw in samples for one in next(iter(mappings.values())).decode(raw)]
    sent, is_lone = {one.message for one in decoded}, any(map(has_lone_local_commission, decoded))
    unread = {one.message for one in messages if is_other_type(one)}
    return ask_about_sender(draft, answers, possible, sent, unread=unread, has_lone_commission=is_lone)


def is_other_type(message: MappingTrialMessage) -> bool:
    """Return whether a message's only fault is that no mapping reads its type."""
    is_unread = bool(message.message) and not message.mapping
    return is_unread and all(one.rule is Rule.UNSUPPORTED for one in message.fields)


def _recode(raw: bytes, options: DraftOptions) -> bytes:
    return decode_text(raw, options.charset, is_strict=False).encode("utf-8-sig", "replace")


def _draft_layout(
    source: TableSource, shipped: LoadedMapping | None, raw: bytes, fitted: bytes, role: Role
) -> NewClient:
    """Draft a client with its own layout. Its table is read later. fitted: the sample as `shipped` reads."""
    read: Sequence[MappingTrialMessage] = ()
    form, message, text, layout = source.format, _INBOUND, "", source.layout
    if shipped:
        message, text = shipped.mapping.message, f'extends = "{shipped.name}"\n'
        layout, read = shipped.mapping.layout, try_mappings(fitted, {message: shipped}).messages
    # A shipped mapping has read the sample in its own character set, which its headings prove.
    charset = layout["encoding"] if shipped and "columns" in layout and fitted == raw else source.charset
    copies = _COPIES.get((form, role), {})
    outbound = [*(one for names in name_answer_mappings(form).values() for one in names), *copies.values()]
    mappings = draft_answer_mappings(form, outbound, layout, raw, role, charset)
    settings = {
        "format": form,
        "reads": {message: _INBOUND},
        "copies": copies,
        "dialect": {"counterparty_codes": True, **draft_mapped_dialect(read)},
        "link": {"kind": "folder", "extension": _EXTENSIONS.get(form, form)},
    }
    if FORMATS[form].takes_charset:
        settings["charset"] = charset
    return NewClient(settings, {INBOUND_FILE: text, **mappings}, (), raw, source=source)


def _find_shipped(
    known: Sequence[LoadedMapping], form: str, samples: Sequence[bytes]
) -> LoadedMapping | None:
    """Return a shipped mapping that accepts all samples and uses all their fields."""
    fitting = (one for one in known if one.mapping.format == form)
    return next((one for one in fitting if all(_reads_wholly(one, raw) for raw in samples)), None)


def _reads_wholly(shipped: LoadedMapping, raw: bytes) -> bool:
    trial = try_mappings(raw, {shipped.mapping.message: shipped})
    unused = (field.native for message in trial.messages for field in message.fields if field.unused)
    has_unused = any(not name.startswith("trailer/") for name in unused)  # the layout checks its totals
    return not trial.rejected and not has_unused and not count_problems(shipped.decode(raw))


def _read_example(name: str) -> dict[str, Any]:
    return tomllib.loads((shared_folder("conf") / "clients" / f"{name}.toml").read_text(encoding="utf-8"))


def _name_folders(name: str) -> dict[str, str]:
    return {f"{one}_folder": f"../exchange/{name}/{one}" for one in ("in", "out", "error", "archive")}
