"""Read a table in a firm's own layout, with the mapping that `yakujo map new` would draft."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from adapters.errors import YakujoError
from canonical.amounts import FeeKind
from canonical.identifiers import Instrument, Party
from canonical.message import Message, Role
from node.onboarding.mapping_tools.selection import LoadedMapping, select_mapping
from node.onboarding.mapping_tools.trial import MappingTrialField
from node.onboarding.new_client.new_mapping import draft_new_mapping, save_new_mapping
from node.onboarding.new_client.table_mapping import iter_trades
from node.operations.translation.placeholders import OPPOSITE, UNNAMED, build_isin, note_isin
from node.operations.translation.results import ParsedInput, Statement, TranslationNote
from node.pipeline.clients.table_client import TableTrade
from node.pipeline.tables.columns.column_guess import COUNTERPARTY, SECURITY
from node.pipeline.tables.columns.meanings import SECURITY_NAME
from node.pipeline.tables.columns.stated_master_data import NO_COUNTRY, find_role
from node.pipeline.terms.code_lookup import try_validate

_QUESTIONS_SHOWN = 5
_OTHER_FEE = "fund/fees[kind=other]"
_REGULATORY = re.compile(r"(sec|(sec|section) ?31|reg|regulatory|(finra )?taf)[ _.-]*(fees?)?", re.IGNORECASE)


def draft_table_mapping(raw: bytes, sender: Role | None) -> tuple[LoadedMapping, list[TranslationNote]]:
    """Draft a table's mapping, and note its guesses. Raises YakujoError if it leaves a question open."""
    draft = draft_new_mapping(raw, "trades", sender)
    if draft.undecided:
        advice = (
            "this is no FIX, MT or ISO 20022 message, and as a table it leaves questions open. Run `yakujo"
            " map new FILE --output own.toml`, answer them there, and give --mapping own.toml"
        )
        raise YakujoError("\n- ".join((advice, *draft.undecided[:_QUESTIONS_SHOWN])))
    with TemporaryDirectory() as folder:
        path, *_ = save_new_mapping(draft, Path(folder) / "trades.toml")
        mapping = select_mapping(str(path))
    return mapping, [
        TranslationNote("assumed", f"{guess.at} is read as {guess.to}: {guess.why}") for guess in draft.unsure
    ]


def read_table_trades(raw: bytes, chosen: LoadedMapping) -> Iterator[ParsedInput]:
    """Read each trade of a table by a mapping with [table]."""
    assert chosen.mapping.table is not None
    sender = find_role(chosen.mapping.table)
    for trade, cells in iter_trades(chosen.decode(raw)):
        problems = trade.result.problems if isinstance(trade, TableTrade) else trade.problems
        if problems:
            yield ParsedInput(problems=problems)
        elif isinstance(trade, TableTrade) and trade.result.messages:
            yield _restate_codes(trade.result.messages, [cell for cell in cells if cell.text], sender)
        else:
            yield ParsedInput(notes=(TranslationNote("unread", f"line {trade.line} states no trade"),))


def _restate_codes(
    messages: Sequence[Message], cells: Sequence[MappingTrialField], sender: Role
) -> ParsedInput:
    """Replace the table reader's stand-ins for firms and security by the codes in a trade's cells."""
    notes = [TranslationNote("unread", f"column {cell.native}") for cell in cells if cell.unused]
    name = next((cell.text for cell in cells if cell.canonical == COUNTERPARTY), "")
    forms = ({"lei": name}, {"bic": name}, {"local": {"code": name, "issuer": "TABLE"}})
    other = next(filter(None, (try_validate(Party, form) for form in forms)), UNNAMED)
    changes: dict[str, Any] = {sender.value: UNNAMED, OPPOSITE[sender].value: other}
    codes = [
        cell.text for meaning in (SECURITY, SECURITY_NAME) for cell in cells if cell.canonical == meaning
    ]
    if terms := getattr(messages[0], "terms", None):
        isin = terms.instrument.isin
        if isin.startswith("JPX"):
            changes["terms"] = replace(terms, instrument=Instrument(japan_code=codes[0][:4]))
        elif isin.startswith(NO_COUNTRY) and isin not in codes:
            changes["terms"] = replace(terms, instrument=Instrument(isin=build_isin(codes[0])))
            notes.append(note_isin(codes[0]))
        if not any(cell.canonical == "terms/settlement_date" for cell in cells):
            notes.append(
                TranslationNote("assumed", f"settlement date {terms.settlement_date}: the row states none")
            )
    restated = tuple(message.model_copy(update=changes) for message in messages)
    # The table reader adds up all fees for which it has no kind, and it has none for a regulator's.
    headings = dict.fromkeys(cell.native for cell in cells if cell.canonical == _OTHER_FEE)
    is_regulatory = bool(headings) and all(map(_REGULATORY.fullmatch, headings))
    if is_regulatory:
        restated = tuple(map(_mark_regulatory, restated))
    kind = 'a regulatory fee, which a node reads as "other"' if is_regulatory else 'a fee of the kind "other"'
    notes += (TranslationNote("assumed", f"column {heading} is {kind}") for heading in headings)
    return ParsedInput((Statement(sender, restated),), notes=tuple(notes))


def _mark_regulatory(message: Message) -> Message:
    funds = []
    for fund in getattr(message, "funds", ()):
        fees = (
            replace(fee, kind=FeeKind.REGULATORY) if fee.kind is FeeKind.OTHER else fee for fee in fund.fees
        )
        funds.append(replace(fund, fees=tuple(fees)))
    return message.model_copy(update={"funds": tuple(funds)}) if funds else message
