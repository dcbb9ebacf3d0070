"""Write a suggested correction as rows in the viewer's own file format, ready to send.

The viewer's last message about the trade is copied, with figures changed in place. The rows are then parsed
again through the client's mapping, and discarded unless they state exactly the correction.
"""

from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from adapters.format import Fields, NativeMessage
from adapters.mapping.rules.rules import FieldRule, MappingFile, RuleLevel
from canonical.diagnosis.written import grouped
from canonical.fund_amounts import FUND_AMOUNTS, SINGLE_AMOUNTS
from canonical.message import Confirmation, InvestorCalculation
from canonical.submission import SUBMISSION
from node.core.store import decrypted_table
from node.core.store.archived_days import skip_if_unreadable
from node.pipeline.clients.client import Client
from node.pipeline.history.message_state import format_origin
from node.reporting.breaks.base.models import CorrectionRow
from node.reporting.breaks.open_trades.break_groups import CorrectedFigure, SuggestedCorrection
from node.reporting.inspection.store_reader import StoreReader

FUNDS = "funds"


class _Original(NamedTuple):
    """The message to replace, as its client sent it. fund: the index of the mismatched fund."""

    client: Client
    mapping: MappingFile
    name: str
    source: str
    file: str
    native: NativeMessage
    fund: int


def build_correction_rows(
    view: StoreReader, institution: str, correction: SuggestedCorrection
) -> tuple[CorrectionRow, ...]:
    """Build a correction as file rows; none if the client sends no such files, or it is not safe."""
    if correction.account is None or correction.has_more:
        return ()
    came = None
    with skip_if_unreadable(view.connection):  # the explanation of a break is complete without the rows
        came = next(_came(view, institution, correction), None)
    changed = _changed(view, institution, came, correction) if came is not None else None
    if came is None or changed is None:
        return ()
    raw = came.client.format.codec(came.mapping.message, came.mapping.layout).encode((changed,))
    if not _matches_correction(came, raw, correction):
        return ()
    header, *rows = raw.decode(came.mapping.layout.get("encoding", "utf-8")).splitlines()
    return (CorrectionRow(file=came.file, header=header, row="\n".join(rows)),)


def _came(view: StoreReader, institution: str, correction: SuggestedCorrection) -> Iterator[_Original]:
    """Yield the viewer's original message, if it arrived as rows below a header."""
    clients = (one for one in view.settings.clients if one.institution == institution)
    own = {one.name: one for one in clients if not one.format.unmapped}
    arrivals = decrypted_table.arrivals_with(view.connection, correction.reference, institution)
    for name, mapping, source, submission, origin, raw in arrivals:
        if name not in own or not raw:
            continue
        client = Client(own[name], view.network_state.now, view.settings.provider_bic)
        messages = SUBMISSION.validate_json(submission).messages
        message = next((one for one in messages if isinstance(one, InvestorCalculation | Confirmation)), None)
        if not mapping or not client.mapping(mapping).layout.get("columns") or message is None:
            continue
        accounts = [fund.account.code for fund in message.funds]
        if accounts.count(correction.account or "") != 1:
            continue
        for native in client.decode(raw):
            rule = _rule(client.mapping(mapping), "reference")
            if rule is not None and native.fields.get(rule.at[0]) == correction.reference:
                fund = accounts.index(correction.account or "")
                yield _Original(
                    client, client.mapping(mapping), mapping, source, format_origin(origin), native, fund
                )


def _changed(
    view: StoreReader, institution: str, came: _Original, correction: SuggestedCorrection
) -> NativeMessage | None:
    """Build the replacement message with corrected figures; None if the mapping lacks a field."""
    group = next((one for one in came.mapping.group if one.to == FUNDS), None)
    replaces, reference = (_rule(came.mapping, name) for name in ("replaces", "reference"))
    rows = came.native.fields.get(group.at) if group is not None else None
    if group is None or replaces is None or reference is None or not isinstance(rows, list):
        return None
    figures = [(_place_of(group, each), each.value) for each in correction.figures]
    if any(place is None for place, _ in figures) or len(rows) <= came.fund:
        return None
    name = _unused(view, institution, correction.reference)
    whole = {at: values[0] for at, values in replaces.when.items()}
    whole |= {replaces.at[0]: correction.reference, reference.at[0]: name}
    changed: list[Fields] = [{**row, **whole} for row in rows]
    for place, value in figures:
        assert place is not None, "as seen above"
        changed[came.fund][place] = _written_like(str(changed[came.fund].get(place, "")), value)
    return NativeMessage(came.native.message, {**came.native.fields, **whole, group.at: changed})


def _rule(level: RuleLevel, to: str) -> FieldRule | None:
    return next((rule for rule in level.field if rule.to[0] == to and rule.reads), None)


def _place_of(group: RuleLevel, figure: CorrectedFigure) -> str | None:
    """Return the column that holds a figure, or None."""
    if figure.fee is None:
        rule = _rule(group, figure.field)
    else:
        kind = next((one for one in group.group if one.to == f"fees[kind={figure.fee}]"), None)
        rule = _rule(kind, "charge") if kind is not None else None
    return rule.at[0] if rule is not None else None


def _written_like(before: str, value: str) -> str:
    """Format a figure with thousands separators if `before` had them; zero becomes empty."""
    plain = value.replace(",", "")
    return "" if plain == "0" else grouped(plain) if "," in before else plain


def _unused(view: StoreReader, institution: str, reference: str) -> str:
    """Return a reference for the correction that the institution has not used yet."""
    number = 1
    while True:
        name = f"{reference}-R{number}"
        if not decrypted_table.has_reference(view.connection, name, institution):
            return name
        number += 1


def _matches_correction(came: _Original, raw: bytes, correction: SuggestedCorrection) -> bool:
    """Return whether the rows, parsed again, equal the original apart from the correction."""
    before = _parse_to_canonical(came, (came.native,))
    after = _parse_to_canonical(came, came.client.decode(raw))
    if not before or len(before) != len(after):
        return False
    wanted = {each.fee or each.field: each.value.replace(",", "") for each in correction.figures}
    for old, new in zip(before, after, strict=True):
        if new.pop("replaces") != old.pop("reference") or new.pop("reference") == correction.reference:
            return False
        old.pop("replaces")
        if FUNDS in new:
            stated = _figures(new[FUNDS][came.fund])
            expected = {**_figures(old[FUNDS][came.fund]), **wanted}
            if {k: v for k, v in expected.items() if v != "0"} != {
                k: v for k, v in stated.items() if v != "0"
            }:
                return False
            old[FUNDS][came.fund] = new[FUNDS][came.fund] = None
        if old != new:
            return False
    return True


def _parse_to_canonical(came: _Original, native: Sequence[NativeMessage]) -> list[dict[str, Any]]:
    """Parse native messages to canonical data; empty if they have any problem."""
    if len(native) != 1 or native[0].problems:
        return []
    found = came.client.read(came.name, native, came.client.given(None, came.source))
    return [] if found.problems else [message.model_dump(mode="json") for message in found.messages]


def _figures(fund: dict[str, Any]) -> dict[str, str]:
    """Return a fund's non-zero values by field name, and its fees by kind."""
    figures = {name: value for name, value in fund.items() if name not in FUND_AMOUNTS}
    figures |= {name: fund[name]["amount"] for name in SINGLE_AMOUNTS if fund.get(name)}
    figures |= {fee["kind"]: fee["charge"]["amount"] for fee in fund["fees"]}
    return {name: value for name, value in figures.items() if value != "0"}
