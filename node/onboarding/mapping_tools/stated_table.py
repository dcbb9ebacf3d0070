"""Read a file with a [table] mapping as a client's link does, but without a node."""

from dataclasses import replace
from datetime import UTC

from adapters.clock import current_time
from adapters.format import NativeMessage
from adapters.mapping.rules.rules import MappingFile
from node.pipeline.clients.table_client import TableClient
from node.pipeline.tables.base.limits import LINK_ROWS_MAX
from node.pipeline.tables.columns.source import TableSource
from node.pipeline.tables.columns.stated_master_data import StatedMasterData
from node.pipeline.tables.link_file import LinkFile, build_finding_problem
from node.pipeline.tables.reader import read_table


def read_stated_table(raw: bytes, mapping: MappingFile, charset: str = "") -> tuple[NativeMessage, ...]:
    """Return a file's trades and rejections, with its own codes as master data."""
    source = TableSource.of(mapping)
    source = replace(source, charset=charset or source.charset)
    table = read_table(raw, StatedMasterData(source.rule), LINK_ROWS_MAX, source)
    if isinstance(table, tuple):
        return TableClient.split_file([build_finding_problem(one) for one in table], mapping.message)
    known, today = StatedMasterData(source.rule, table), current_time(UTC).date()
    file = LinkFile(table, raw, known, source.rule, headings=source.headings, today=today)
    return TableClient.split_file(file, mapping.message)
