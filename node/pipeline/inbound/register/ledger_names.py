"""Write a message's names on the ledger into a submission, a rejection or a native message."""

import dataclasses
import json
from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any

from adapters.format import NativeMessage
from adapters.mapping.base.paths import parse_path, replace_text
from adapters.mapping.rules.rules import MappingFile
from canonical.journal.stances import RESPONSES, Stance
from canonical.message import Message
from canonical.trade import Allocation, FundFigures
from node.pipeline.clients.control_values import CONTROL, load_control_values
from node.pipeline.clients.direct_replies import DirectReply
from node.pipeline.clients.fingerprints import RenamedMessage
from node.pipeline.clients.message_parser import ParsedSubmission
from node.pipeline.history.message_state import CANCELS, REPLACES
from node.pipeline.history.trade_outline import TradeOutline, echo_outlines, load_outlines
from node.pipeline.inbound.register.claims import BLOCK_LINKS
from node.pipeline.inbound.register.message_namer import Names
from node.pipeline.tables.changed_trades import rename_changes
from node.pipeline.tables.changes.identity import IDENTITY, RowIdentity
from node.pipeline.tables.changes.keyed_rows import CITING_ROW, KEYED_ROWS, KeyedRows
from node.pipeline.tables.changes.trade_figures import TradeFigures


def rename_submission(ready: ParsedSubmission, names: Names) -> ParsedSubmission:
    """Return a valid message with its names on the ledger."""
    messages = tuple(rename_message(one, names) for one in ready.submission.messages)
    renamed = ready.saying(ready.submission.model_copy(update={"messages": messages}))
    return replace(renamed, echo=_rename_echo(ready.echo, names))


def rename_mentions(ready: ParsedSubmission, name: Callable[[str], str]) -> ParsedSubmission:
    """Rename the references that a new message mentions beside its canonical fields."""
    values = load_control_values(ready.echo)
    update = {"cited": tuple(map(name, values.cited)), "related": tuple(map(name, values.related))}
    if (renamed := values.model_copy(update=update)) == values:
        return ready
    return replace(ready, echo=ready.echo | {CONTROL: renamed.model_dump_json(exclude_defaults=True)})


def rename_reply(reply: DirectReply, names: Names) -> DirectReply:
    """Return a rejection that is recorded under its message's name, and objects to the cited holder."""
    to = tuple(replace(one, reference=_get(names.own, one.reference)) for one in reply.answer.to)
    content = reply.content
    if content is not None:
        document = {
            key: _get(table, value)
            if (table := _choose_table(names, key)) and isinstance(value, str)
            else value
            for key, value in content.document.items()
        }
        messages = tuple(rename_message(one, names) for one in content.messages)
        content = replace(
            content, reference=_get(names.own, content.reference), document=document, messages=messages
        )
    return replace(
        reply,
        answer=reply.answer.model_copy(update={"to": to}),
        echo=_rename_echo(reply.echo, names),
        content=content,
        objections=tuple(rename_stance(one, names) for one in reply.objections),
    )


def rename_stance(stance: Stance, names: Names) -> Stance:
    """Point a stance at the holder that it means."""
    table = names.answered if stance.kind in RESPONSES else names.own | names.changed
    return stance._replace(reference=_get(table, stance.reference))


def rename_native(mapping: MappingFile, message: NativeMessage, names: Names) -> NativeMessage:
    """Rename the fields by which a message is looked up or joined with others before it is read."""
    places = [(mapping.looks_up, names.answered), (mapping.looks_up_own, names.changed)]
    places += ((at, names.links) for at in mapping.looks_up_links)
    paths = [(parse_path(at), table) for at, table in places if at]
    for place in ("reference", "replaces", "cancels"):
        rules = mapping.readers.get(place, ())
        paths += ((path, _choose_table(names, place)) for rule in rules for path in rule.at_paths)
    if mapping.parts is not None:
        paths.append((parse_path(mapping.parts.key), names.links))
    fields = message.fields
    for path, table in paths:
        for text, name in table.items():
            fields = replace_text(fields, path, text, name) if text != name else fields
    if fields == message.fields:
        return message
    values = {one.name: getattr(message, one.name) for one in dataclasses.fields(NativeMessage)}
    values["fields"] = fields
    return RenamedMessage(**values, as_sent=message)


def _choose_table(names: Names, field: str) -> dict[str, str]:
    tables = {"reference": names.own, "replaces": names.changed, "cancels": names.changed}
    return names.answered if field == "answers" else tables.get(field, {})


def _get(table: Mapping[str, str], text: str) -> str:
    return table.get(text, text)


def rename_message(message: Message, names: Names) -> Message:
    """Return a message with its references, citations and links as they are on the ledger."""
    texts = {
        field: getattr(message, field, None) for field in ("reference", "replaces", "cancels", "answers")
    }
    update: dict[str, Any] = {
        field: _get(_choose_table(names, field), text) for field, text in texts.items() if text
    }
    update["links"] = tuple(
        replace(one, value=_get(names.links, one.value)) if one.kind in BLOCK_LINKS else one
        for one in message.links
    )
    for field in ("allocations", "funds"):
        if lines := getattr(message, field, ()):
            update[field] = tuple(_rename_line(one, names) for one in lines)
    return message.model_copy(update=update)


def _rename_line(line: Allocation | FundFigures, names: Names) -> Allocation | FundFigures:
    return replace(line, reference=_get(names.own, line.reference)) if line.reference else line


def _rename_echo(echo: Mapping[str, str], names: Names) -> dict[str, str]:
    """Rename what the readers have noted for later stages. A table cites a trade or row by its own name."""
    cited = names.own | names.changed
    renamed = {**echo, **rename_changes(echo, cited)}
    renamed |= {key: _get(names.changed, echo[key]) for key in (REPLACES, CANCELS) if key in echo}
    if outlines := load_outlines(echo):
        renamed |= echo_outlines([_rename_outline(one, names) for one in outlines])
    if IDENTITY in echo:
        rename_rows(rows := RowIdentity.model_validate_json(echo[IDENTITY]), names)
        renamed[IDENTITY] = rows.model_dump_json(exclude_defaults=True)
    for key in echo.keys() & {KEYED_ROWS, CITING_ROW}:
        group = KeyedRows.model_validate_json(echo[key])
        for row in group.rows:
            row.key, row.own_key = _get(cited, row.key), _get(names.own, row.own_key)
            row.cancels = _rename_figures(row.cancels, cited)
        parts = {at: tuple(rename_message(one, names) for one in part) for at, part in group.parts.items()}
        alone = KeyedRows(rows=group.rows).model_dump(mode="json", exclude_defaults=True)
        renamed[key] = json.dumps(KeyedRows(rows=[], parts=parts).model_dump(mode="json") | alone)
    return renamed


def rename_rows(rows: RowIdentity, names: Names) -> None:
    """Rename the trades and allocations that a table's rows cite."""
    cited = names.own | names.changed
    rows.targets = tuple(_get(cited, one) for one in rows.targets)
    rows.row_keys = tuple(_get(cited, one) for one in rows.row_keys)
    rows.figures = _rename_figures(rows.figures, cited)
    rows.history = tuple(_rename_figures(one, cited) for one in rows.history)


def _rename_outline(outline: TradeOutline, names: Names) -> TradeOutline:
    return replace(
        outline,
        names=tuple(_get(names.own, one) for one in outline.names),
        funds=tuple(replace(one, key=_get(names.own, one.key)) for one in outline.funds),
        answers=_get(names.answered, outline.answers),
        changes=_get(names.own | names.changed, outline.changes),
    )


def _rename_figures(figures: TradeFigures, names: Mapping[str, str]) -> TradeFigures:
    funds = {
        code: one._replace(allocation_id=_get(names, one.allocation_id)) if one.allocation_id else one
        for code, one in figures.funds.items()
    }
    return figures.model_copy(update={"funds": funds})
