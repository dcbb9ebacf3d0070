"""Parse a page of a custodian's statement into one item for each line, and one for the page itself.

As separate items, the lines of a long statement are stored in portions, and a faulty one fails alone.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cache
from typing import Final, TypeAlias
from zoneinfo import ZoneInfo

from adapters.format import NativeMessage, NativeStatement
from adapters.mapping.custodian import CustodianReadResult, read_custodian
from adapters.mapping.file import MappingFile, load_mapping
from adapters.mapping.mapping import ZONE, MappingResult
from adapters.statement import StatementLine, StatementPage
from canonical.problems import PROBLEMS_PER_MESSAGE_MAX, Problem
from canonical.settlement.allegement import SettlementAllegement
from canonical.settlement.answer import CustodianAnswer
from node.consortium.setup.package_data import shared_folder
from node.pipeline.clients.client import Client
from node.pipeline.clients.direct_replies import DirectReply, build_rejection
from node.pipeline.clients.fingerprints import digest_item

ABOUT: Final = "@about"  # echo key: the reference that a single answer names
PREPARED: Final = "@prepared"  # echo key: when the custodian has prepared a single answer


@dataclass(frozen=True, slots=True)
class ParsedStatement:
    """A statement, or one of its pages, which follows its lines. page: None if its type is not read.

    allegement: set instead if the message is a settlement allegement, or its end.
    """

    source: str
    message: str
    lines: int = 0
    page: StatementPage | None = None
    allegement: SettlementAllegement | None = None


@dataclass(frozen=True, slots=True)
class ParsedStatementLine:
    """A line of a statement, and the single answer that says the same."""

    source: str
    page: StatementPage
    line: StatementLine
    read: CustodianReadResult


StatementItem: TypeAlias = ParsedStatement | ParsedStatementLine


def parse_statement(client: Client, decoded: NativeMessage, source: str) -> list[StatementItem | DirectReply]:
    """List a statement's lines and rejections, and then the page; nothing for any other message."""
    if not client.settings.instructions:
        return []
    zone = _get_zone(client)
    if (reading := client.format.read_allegement(decoded, zone)) is not None:
        if reading.allegement is None:
            return [_reject(client, reading.reference, source, reading.problems)]
        return [ParsedStatement(source, decoded.message, allegement=reading.allegement)]
    if (statement := client.format.read_statement(decoded, zone)) is None:
        return []
    if (page := statement.page) is None:
        return [ParsedStatement(source, decoded.message)]
    if problems := statement.problems + (
        statement.settling_problems if client.settings.statements_only else ()
    ):
        return [reject_in_statement(client, page, source, problems)]
    items = list(_parse_lines(client, statement, page, source))
    parsed = ParsedStatement(source, decoded.message, len(items), page)
    if statement.strays:
        items.append(reject_in_statement(client, page, digest_item(f"{source}/line", 0), statement.strays))
    return [*items, parsed]


def _parse_lines(
    client: Client, statement: NativeStatement, page: StatementPage, source: str
) -> Iterator[ParsedStatementLine | DirectReply]:
    """Read each line by the custodian's mapping for its single message, or else by the shipped one."""
    given = client.given(None, source)
    for number, (line, message, shipped) in enumerate(statement.lines, start=1):
        own = digest_item(f"{source}/line", number)
        if line.problems:
            yield reject_in_statement(client, page, own, line.problems, line)
            continue
        mapping = client.reads.get(message.message)
        if mapping is None or not mapping.custodian:
            mapping = _load_shipped(shipped)
        yield ParsedStatementLine(own, page, line, read_custodian(mapping, message, given))


@cache
def _load_shipped(name: str) -> MappingFile:
    folder = shared_folder("mappings")
    return load_mapping(folder / f"{name}.toml", folder)


def _get_zone(client: Client) -> ZoneInfo:
    return ZoneInfo(client.given(None, "")[ZONE])


def reject_in_statement(
    client: Client,
    page: StatementPage,
    source: str,
    problems: Sequence[Problem],
    line: StatementLine | None = None,
) -> DirectReply:
    """Build the rejection of a page, or of a line, which goes by its own reference if it has one."""
    return _reject(client, (line.reference if line is not None else "") or page.reference, source, problems)


def _reject(client: Client, reference: str, source: str, problems: Sequence[Problem]) -> DirectReply:
    shown = tuple(problems[:PROBLEMS_PER_MESSAGE_MAX])
    mapped = MappingResult((), shown, reference, None, ())
    name = next(iter(client.settings.reads.values()), "")
    return build_rejection(client, name, mapped, source, {}, shown, unread=True)


def echo_answer(client: Client, decoded: NativeMessage, answer: CustodianAnswer) -> dict[str, str]:
    """Return the echo of a single answer, by which a statement is found to be older or newer."""
    prepared = client.format.read_preparation(decoded, _get_zone(client))
    return {ABOUT: answer.about} | ({PREPARED: prepared.format()} if prepared is not None else {})
