"""Write canonical messages in another format, as a node writes the copies for a client."""

import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import UTC
from functools import lru_cache, partial
from typing import Any, Final, NamedTuple

from adapters.bounded_problem import build_problem
from adapters.clock import current_time
from adapters.errors import YakujoError
from adapters.format import merge_files
from canonical.amounts import plain
from canonical.identifiers import Link, LinkKind, Party
from canonical.message import Cancellation, Kind, Message, Role
from canonical.problems import Rule
from canonical.settlement.annotations import list_parts
from node.consortium.network.network_file import copy_network
from node.consortium.setup.settings import ClientSettings
from node.onboarding.fix_tools.recorded_log import reframe
from node.onboarding.mapping_tools.message_types import FIX
from node.operations.rehearsal.readiness import join_examples
from node.operations.translation.losses import describe_losses
from node.operations.translation.missing_currency import (
    lacks_currency,
    make_readable,
    relabel_prices,
    write_with_placeholder,
)
from node.operations.translation.placeholders import BICS, LEIS, OPPOSITE, ROLE_NAMES, UNNAMED, build_network
from node.operations.translation.reader import OWN_MAPPINGS, iter_readings, join_readings
from node.operations.translation.results import ParsedInput, Statement, Translation, TranslationNote
from node.operations.translation.stated_amounts import note_lost_amounts
from node.operations.translation.stated_fields import AGENCY, describe_field_losses
from node.pipeline.clients.client import Client
from node.pipeline.clients.staff import encode_staff_messages
from node.pipeline.terms.security_kind import is_bond, iter_prices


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
    "mt": Target({"kind": "swift_mt"}, "mt", (str(OWN_MAPPINGS / "MT513.copy"), "MT515", "MT514", "MT518")),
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
        {"kind": "delimited"},
        "delimited",
        ("notice", "confirmation", *(str(OWN_MAPPINGS / "allocations.copy"),) * 2),
    ),
}
_FIGURES_SUFFIX: Final = "-F"
_NOTES_BY_FIELD: Final = {
    "\x0134=": TranslationNote("placeholder", "the FIX header (49, 56, 34 and 52), which a session sets"),
    "\x0160=": TranslationNote("placeholder", "TransactTime (60) is the time of writing"),
    "{2:I518": TranslationNote(
        "lost",
        f"the MT514 has no amounts: they follow as MT518, which a node does not read, with {_FIGURES_SUFFIX}"
        " added to the reference",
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
    notes += _note_price_units(reading.messages, target)
    if target == CANONICAL:
        notes += (
            TranslationNote(
                "placeholder", f"UNKNOWN for the {ROLE_NAMES[role]}, whom the input does not name"
            )
            for role in Role
            if any(getattr(message, role.value) == UNNAMED for message in reading.messages)
        )
        text = "".join(map(_write_canonical, reading.statements))
        notes += describe_field_losses(reading.statements, (), text)
        notes += note_lost_amounts(reading.statements, ())
        return Translation(text, (*problems,), tuple(dict.fromkeys(notes)))
    files, written = list[bytes](), list[Statement]()
    trades = dict[tuple[Role, str], Statement]()
    for statement in reading.statements:
        addressed = _add_bics(statement, notes)
        try:
            copies = _write_statement(addressed, trades, target)
        except ValueError as error:  # a value that the format cannot hold is never cut
            reference, text = statement.messages[0].reference, f"not written as {target}: {error}"
            problems.append(build_problem(field="message", value=reference, rule=Rule.UNSUPPORTED, text=text))
        else:
            for copy in copies:
                files.append(
                    _add_fix_header(copy, statement, len(files) + 1) if FIX.mark.match(copy) else copy
                )
            written.append(addressed)
            if not isinstance(addressed.messages[0], Cancellation):
                trades[statement.sender, addressed.messages[0].reference] = addressed
            notes += _note_capacity(statement, copies)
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


def _note_price_units(messages: Sequence[Message], target: str) -> Iterator[TranslationNote]:
    for message in messages:
        # These two have no field that marks a price as a percentage.
        if is_bond(message) and target in (CANONICAL, "fix42"):
            for price in iter_prices([message]):
                change = (
                    f"{plain(price.value * 100)} percent becomes {plain(price.value)} per unit of face amount"
                )
                yield TranslationNote("changed", f"price {change}: {target} has no price type")
        elif not is_bond(message) and any(fund.accrued for fund in getattr(message, "funds", ())):
            text = (
                "a quantity in units and a price per unit, despite accrued interest: no face amount is stated"
            )
            yield TranslationNote("assumed", text)


def _note_capacity(statement: Statement, copies: Sequence[bytes]) -> Iterator[TranslationNote]:
    is_stated = ("capacity", AGENCY) in statement.fields or getattr(
        statement.messages[-1], "capacities", None
    )
    if not is_stated and any(b"\x01528=A" in copy for copy in copies):
        yield TranslationNote("assumed", "capacity agency (528=A), as the input states none")


def _write_canonical(statement: Statement) -> str:
    [raw] = write_with_placeholder(statement, lambda each: [encode_staff_messages(each.messages)])
    return json.dumps(json.loads(raw), indent=2, ensure_ascii=False) + "\n"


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


def _write_statement(
    statement: Statement, trades: Mapping[tuple[Role, str], Statement], target: str
) -> list[bytes]:
    """Write one message. trades: the earlier ones, by sender and reference. Raises ValueError."""
    first, client = statement.messages[0], _find_receiver(statement, target)
    write = partial(_write_copies, client=client)
    if isinstance(first, Cancellation) and first.kind not in client.settings.copies:
        if (statement.sender, first.cancels) not in trades:
            raise ValueError(f"a cancellation repeats its trade: put {first.cancels} before it in the file")
        statement = trades[statement.sender, first.cancels]
        write = partial(_write_cancellation, first, target=target)
    return write_with_placeholder(statement, write) if target == "mt" else write(statement)


def _select_messages(statement: Statement, client: Client) -> Sequence[Message]:
    """Select the most complete message: a confirmation restates its block, and figures their allocation."""
    messages = [each for each in statement.messages if hasattr(each, "funds")] or statement.messages
    # An MT518 has an asset manager's amounts, but only the MT514 allocates.
    if _is_mt518(messages[0], client):
        return [_rename_figures(each) if _is_mt518(each, client) else each for each in statement.messages]
    return messages


def _is_mt518(message: Message, client: Client) -> bool:
    return client.settings.copies.get(message.kind) == "MT518"


def _rename_figures(message: Message) -> Message:
    """Give an MT518 a reference of its own, since a receiver takes a repeated SEME for a duplicate."""
    links = message.links
    if all(link.kind is not LinkKind.INVESTOR_BLOCK for link in links):
        links = (*links, Link(kind=LinkKind.INVESTOR_BLOCK, value=message.reference))
    replaces = message.replaces and message.replaces + _FIGURES_SUFFIX
    return message.model_copy(
        update={"reference": message.reference + _FIGURES_SUFFIX, "replaces": replaces, "links": links}
    )


def _write_cancellation(cancellation: Cancellation, trade: Statement, target: str) -> list[bytes]:
    """Repeat a trade with the mark of a cancellation. Raises ValueError."""
    files, client, account = [], _find_receiver(trade, target), cancellation.account
    for message in _select_messages(trade, client):
        parts = enumerate(list_parts(message))
        funds = [number for number, part in parts if account is None or part.account.code == account.code]
        own = _rename_figures(cancellation) if _is_mt518(message, client) else cancellation
        # Without the mark, the copy would read as a live trade.
        copies = client.can_copy_cancellation(message) and client.copy_of_cancellation(message, own, funds)
        if not copies:
            raise ValueError("no mapping writes this cancellation. The canonical layout shows it")
        files += copies
    return files


def _write_copies(statement: Statement, client: Client) -> list[bytes]:
    files = []
    for message in _select_messages(statement, client):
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
        "price_units": ("percent",),
        "dialect": {"omit_zero_tax": True},
        "link": {"kind": "folder", "pattern": "*", "extension": "txt", **folders},
    }
    return Client(
        ClientSettings.model_validate(settings), copy_network(network, institutions=firms), sender_bic
    )


def _join_files(files: Sequence[bytes], statements: Sequence[Statement], target: str) -> str:
    client = _find_receiver(statements[0], target)
    if client.format.sends_alone:
        return "".join(f"{file.decode()}\n" for file in files)
    kinds = (statement.messages[-1].kind for statement in statements)
    mappings = [client.copies[kind] for kind in kinds if kind in client.copies]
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
    source = ParsedInput(tuple(statements)).messages
    if has_placeholder := lacks_currency(source):
        readable = make_readable(readable)
    try:
        reading = join_readings(iter_readings(readable.encode(), "", statements[0].sender))
    except YakujoError as error:
        yield TranslationNote("lost", f"unknown, because the output cannot be read back: {error}")
        return
    for problem in reading.problems:
        yield TranslationNote("lost", f"a node would reject the output at {problem.field}: {problem.text}")
    if has_placeholder:
        reading = replace(reading, statements=tuple(map(relabel_prices, reading.statements)))
    losses = [*describe_losses(source, reading.messages)] if reading.messages else []
    yield from losses
    # A value whose loss is already noted needs no second note.
    noted = (note.text.rpartition(" ")[2] for note in losses if note.kind == "lost")
    yield from describe_field_losses(statements, reading.statements, " ".join((text, *noted)))
    yield from note_lost_amounts(statements, reading.statements)
