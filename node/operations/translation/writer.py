"""Write canonical messages in another format, as a node writes the copies for a client."""

import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import UTC
from functools import lru_cache
from typing import Any, Final, NamedTuple

from adapters.bounded_problem import build_problem
from adapters.clock import current_time
from adapters.errors import YakujoError
from adapters.format import merge_files
from canonical.identifiers import Party
from canonical.message import Kind, Message, Role
from canonical.problems import Rule
from canonical.settlement.annotations import list_parts
from node.consortium.network.network_file import copy_network
from node.consortium.setup.settings import ClientSettings
from node.onboarding.fix_tools.recorded_log import reframe
from node.onboarding.mapping_tools.message_types import FIX
from node.operations.rehearsal.readiness import join_examples
from node.operations.translation.losses import describe_losses
from node.operations.translation.placeholders import BICS, LEIS, OPPOSITE, ROLE_NAMES, UNNAMED, build_network
from node.operations.translation.reader import OWN_MAPPINGS, iter_readings, join_readings
from node.operations.translation.results import ParsedInput, Statement, Translation, TranslationNote
from node.pipeline.clients.client import Client
from node.pipeline.clients.staff import encode_staff_messages


class Target(NamedTuple):
    """A format to write. folder: of its mappings. mappings: their names, in the order of `_KINDS`."""

    format: Mapping[str, Any]
    folder: str
    mappings: tuple[str, ...]


_KINDS: Final = (
    Kind.EXECUTION_NOTICE,
    Kind.CONFIRMATION,
    Kind.ALLOCATION_INSTRUCTION,
    Kind.INVESTOR_CALCULATION,
    Kind.AFFIRMATION,
    Kind.CANCELLATION,
)
_FIX: Final = {"kind": "fix", "extension_tags": ()}
CANONICAL: Final = "canonical"
TARGETS: Final = {
    "fix": Target(_FIX, "fix44", ("AS", "AK", "J", "J")),
    "fix42": Target({**_FIX, "begin_string": "FIX.4.2"}, "fix42", ("8", "J.calculated", "J", "J")),
    "fix50sp2": Target({**_FIX, "begin_string": "FIXT.1.1"}, "fix50sp2", ("AS", "AK", "J", "J")),
    "mt": Target({"kind": "swift_mt"}, "mt", ("MT513", "MT515", "MT514", "MT518")),
    "iso20022": Target(
        {"kind": "iso20022"},
        "iso20022",
        (
            "setr.027",
            "setr.027",
            str(OWN_MAPPINGS / "setr.027.allocation"),
            "setr.027",
            "setr.030",
            "setr.029",
        ),
    ),
    "csv": Target(
        {"kind": "delimited"}, "delimited", ("notice", "confirmation", "allocations", "allocations")
    ),
}
_NOTES_BY_FIELD: Final = {
    "\x0134=": TranslationNote("placeholder", "the FIX header (49, 56, 34 and 52), which a session sets"),
    "\x0160=": TranslationNote("placeholder", "TransactTime (60) is the time of writing"),
    "\x01528=A": TranslationNote("assumed", "capacity agency (528=A), as the input states no other"),
    "{2:I518": TranslationNote(
        "lost", "the MT514 has no amounts: they follow as MT518, which a node does not read"
    ),
}


def check_target(name: str) -> str:
    """Return a format's name in lower case. Raises YakujoError for an unknown one."""
    if name.lower() not in (CANONICAL, *TARGETS):
        raise YakujoError(f"there is no format {name!r}: choose one of {CANONICAL}, {', '.join(TARGETS)}")
    return name.lower()


def write_messages(reading: ParsedInput, target: str) -> Translation:
    """Write the messages of a reading. Raises YakujoError for an unknown format."""
    target = check_target(target)
    notes, problems = [*reading.notes, *_note_lookups(reading.messages)], [*reading.problems]
    if target == CANONICAL:
        notes += (
            TranslationNote(
                "placeholder", f"UNKNOWN for the {ROLE_NAMES[role]}, whom the input does not name"
            )
            for role in Role
            if any(getattr(message, role.value) == UNNAMED for message in reading.messages)
        )
        return Translation("".join(map(_write_canonical, reading.statements)), (*problems,), (*notes,))
    files, written = list[bytes](), list[Statement]()
    for statement in reading.statements:
        addressed = _add_bics(statement, notes)
        client = _find_receiver(addressed, target)
        try:
            copies = _write_copies(addressed, client)
        except ValueError as error:  # a value that the format cannot hold is never cut
            reference, text = statement.messages[0].reference, f"not written as {target}: {error}"
            problems.append(build_problem(field="message", value=reference, rule=Rule.UNSUPPORTED, text=text))
        else:
            for copy in copies:
                files.append(
                    _add_fix_header(copy, statement, len(files) + 1) if FIX.mark.match(copy) else copy
                )
            written.append(addressed)
    text = _join_files(files, written, target) if files else ""
    notes += (note for mark, note in _NOTES_BY_FIELD.items() if mark in text)
    notes += _read_back(text, written) if files else ()
    return Translation(text, tuple(problems), tuple(dict.fromkeys(notes)))


def _note_lookups(messages: Sequence[Message]) -> Iterator[TranslationNote]:
    funds = dict.fromkeys(part.account.code for message in messages for part in list_parts(message))
    if funds:
        yield TranslationNote(
            "lookup", f"a node checks both firms, and finds fund and SSIs for {join_examples(funds)}"
        )


def _write_canonical(statement: Statement) -> str:
    return (
        json.dumps(json.loads(encode_staff_messages(statement.messages)), indent=2, ensure_ascii=False) + "\n"
    )


def _add_bics(statement: Statement, notes: list[TranslationNote]) -> Statement:
    """Give each firm a BIC, by which all shipped mappings can name it."""
    firms = {}
    for role in Role:
        firm: Party = getattr(statement.messages[0], role.value)
        if firm.bic is None:
            local = None if firm == UNNAMED else firm.local
            name = f"{ROLE_NAMES[role]} {local.code if local else firm.lei or ''}".strip()
            notes.append(TranslationNote("placeholder", f"BIC {BICS[role]} for the {name}"))
            firms[role.value] = Party(lei=firm.lei, bic=BICS[role])
    return replace(
        statement, messages=tuple(message.model_copy(update=firms) for message in statement.messages)
    )


def _write_copies(statement: Statement, client: Client) -> list[bytes]:
    """Write the most complete message: a confirmation restates its block, and figures their allocation."""
    files = []
    messages = [each for each in statement.messages if hasattr(each, "funds")] or statement.messages
    # An MT518 has an asset manager's amounts, but only the MT514 allocates.
    if client.settings.copies.get(messages[0].kind) == "MT518":
        messages = statement.messages
    for message in messages:
        copies = client.copy(message)
        if not copies:
            kind = message.kind.replace("_", " ")
            raise ValueError(
                f"no mapping writes this {kind} without its trade. The canonical layout shows it"
            )
        files += copies
    return files


def _add_fix_header(raw: bytes, statement: Statement, number: int) -> bytes:
    """Add the header fields that a session's engine would, with the firms' codes as CompIDs."""
    names = []
    for role in (statement.sender, OPPOSITE[statement.sender]):
        firm: Party = getattr(statement.messages[0], role.value)
        names.append(firm.local.code if firm.local and firm.local.code.isascii() else firm.bic or BICS[role])
    *head, body = raw.split(b"\x01", 3)
    header = f"49={names[0]}\x0156={names[1]}\x0134={number}\x0152={current_time(UTC):%Y%m%d-%H:%M:%S}"
    return reframe(b"\x01".join((*head, header.encode(), body)))


def _find_receiver(statement: Statement, target: str) -> Client:
    first, receiver = statement.messages[0], OPPOSITE[statement.sender]
    return _build_client(
        target, receiver, getattr(first, receiver.value).bic, getattr(first, statement.sender.value).bic
    )


@lru_cache(maxsize=64)
def _build_client(target: str, role: Role, bic: str, sender_bic: str) -> Client:
    """Build the receiving client. The sender takes the provider's place in the headers."""
    form, network = TARGETS[target], build_network()
    firms = tuple(replace(firm, bic=bic) if firm.role is role else firm for firm in network.institutions)
    folders = {f"{name}_folder": name for name in ("in", "out", "error", "archive")}  # never opened
    settings = {
        "name": target,
        "institution": LEIS[role],
        "format": form.format,
        "mappings": form.folder,
        "reads": {form.mappings[0]: form.mappings[0]},  # required, and never used
        "copies": dict(zip(_KINDS, form.mappings, strict=False)),
        "link": {"kind": "folder", "pattern": "*", "extension": "txt", **folders},
    }
    return Client(
        ClientSettings.model_validate(settings), copy_network(network, institutions=firms), sender_bic
    )


def _join_files(files: Sequence[bytes], statements: Sequence[Statement], target: str) -> str:
    client = _find_receiver(statements[0], target)
    if client.format.sends_alone:
        return "".join(f"{file.decode()}\n" for file in files)
    mappings = [client.copies[statement.messages[-1].kind] for statement in statements]
    mapping = mappings[0]
    if any(other.layout != mapping.layout for other in mappings):
        raise YakujoError(
            f"blocks, allocations and confirmations have different columns in {target}: give one kind"
        )
    raw = (
        files[0]
        if len(files) == 1
        else merge_files(client.format.codec(mapping.message, mapping.layout), files)
    )
    text = raw.decode(mapping.layout.get("encoding", "utf-8"))
    return text if text.endswith("\n") else f"{text}\n"


def _read_back(text: str, statements: Sequence[Statement]) -> Iterator[TranslationNote]:
    # An MT518 has the fields of an MT515.
    readable = text.replace("{2:I518", "{2:I515")
    try:
        reading = join_readings(iter_readings(readable.encode(), "", statements[0].sender))
    except YakujoError as error:
        yield TranslationNote("lost", f"unknown, because the output cannot be read back: {error}")
        return
    for problem in reading.problems:
        yield TranslationNote("lost", f"a node would reject the output at {problem.field}: {problem.text}")
    if reading.messages:
        yield from describe_losses(ParsedInput(tuple(statements)).messages, reading.messages)
