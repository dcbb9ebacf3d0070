"""Find the SSIs for which a trade's instructions are held: missing ones, and those that lack a field."""

import sqlite3
from collections.abc import Iterator, Mapping
from datetime import date
from typing import Final, NamedTuple

from canonical.guest_ids import is_guest_id
from canonical.settlement.participants import find_custodian, identify_agent
from canonical.settlement.standing_details import StandingDetail, Traded
from canonical.settlement.would_fail import lacking
from node.consortium.securities.trade_market import find_euro_listing, find_stated_country
from node.consortium.setup.profiles import find_profile
from node.core.store.instruction_table import incomplete_trades
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.settlement.details.ssi_enrichment import find_own_ssi
from node.pipeline.settlement.details.ssi_gaps import get_place
from node.pipeline.settlement.records.final_results import last_final_result
from node.pipeline.settlement.records.holds import get_need
from node.pipeline.settlement.records.records import InstructionRecord, load_instructions
from node.pipeline.ssis.ssi import find_ssis
from node.pipeline.ssis.ssi_market import choose_by_terms
from node.pipeline.trade_notes.clearance import list_requested_trades
from node.reporting.inspection.store_reader import StoreReader

_OWN_FIELDS: Final[Mapping[str, str]] = {
    "release_no_stamp_duty": "stamp_duty",
    "release_no_ssi": "safekeeping",
    "release_other_custodian": "agent",
    "settlement_place": "place",
    "broker_account": "safekeeping",
}
"""The field of the SSI's form that ends a finding, or supplies a detail that an instruction lacks."""
_GUEST_FIELDS: Final[Mapping[str | None, str]] = {
    "guest_participant": "participant",
    "guest_account": "safekeeping",
}
_HELD: Final = """SELECT DISTINCT trade FROM hold CROSS JOIN instruction USING (reference)
    WHERE awaits_release AND hold.institution = ?
    AND (instr(hold.hold, '"no_ssi"') OR instr(hold.hold, '"other_custodian"'))"""


class SsiHold(NamedTuple):
    """An SSI that holds a fund's instruction. owner: the firm or its guest.

    ssi: None if it is missing. fields: those to complete or correct, as the SSI's form names them.
    """

    owner: str
    market: str
    traded: Traded
    ssi: StandingDetail | None = None
    fields: tuple[str, ...] = ()


def list_held_trades(connection: sqlite3.Connection, lei: str) -> set[str]:
    """List the trades in which a firm's own instruction may be held for an SSI."""
    rows = fetch_all(connection, declare(_HELD, "instruction"), lei)
    return {*(trade for (trade,) in rows), *incomplete_trades(connection, lei)}


def list_asked_trades(connection: sqlite3.Connection, lei: str, since: date) -> set[str]:
    """List the trades for whose instructions the counterparty has asked for a firm's SSI."""
    return set(list_requested_trades(connection, lei, since))


def is_held_for_ssi(connection: sqlite3.Connection, lei: str, trade: str) -> bool:
    """Return whether a firm's SSI can release one of its instructions for a trade."""
    return any(_list_own_fields(one[-1]) for one in load_instructions(connection, lei, trade).values())


def list_ssi_holds(
    view: StoreReader, lei: str, trade: str, currency: str, *, is_asked: bool
) -> Iterator[SsiHold]:
    """Yield each SSI of a firm or its guest that holds a trade. is_asked: by the counterparty."""
    store = view.connection
    if (result := last_final_result(store, trade)) is None:
        return
    latest = {
        one[-1].instruction.account.code: one[-1] for one in load_instructions(store, lei, trade).values()
    }
    terms, other = result.terms, result.investor if lei == result.broker else result.broker
    # A held instruction chooses its SSI by its terms alone, so an imported listing does not count.
    market = find_euro_listing(terms, currency) or find_stated_country(terms, currency)

    for fund in dict.fromkeys(one.account.code for one in result.funds):
        traded = Traded(fund, currency, terms.instrument.isin, None, terms.settlement_date)
        keys = {result.investor: traded, result.broker: traded._replace(account="")}
        record = latest.get(fund)

        ssi = find_own_ssi(store, trade, record.instruction) if record else None
        ssi = ssi or choose_by_terms(find_ssis(store, lei, fund), terms, traded, None)
        fields = _list_own_fields(record)
        if ssi is not None and is_asked:
            fields |= _list_counterpartys_needs(ssi, view.network_state.now.by_lei[lei].bic)
        if ssi is not None and fields:
            yield SsiHold(lei, market, keys[lei], ssi, tuple(sorted(fields)))
        # A firm whose messages state its details needs no SSI.
        elif ssi is None and (fields or is_asked):
            yield SsiHold(lei, market, keys[lei])

        # A guest's details come only from the SSI that its sponsor keeps.
        if is_guest_id(other):
            ssi = choose_by_terms(find_ssis(store, other, fund), terms, traded, None)
            if ssi is None:
                yield SsiHold(other, market, keys[other])
            elif fields := _list_guests_fields(record):
                yield SsiHold(other, market, keys[other], ssi, tuple(sorted(fields)))


def _list_own_fields(record: InstructionRecord | None) -> set[str]:
    # A final hold is never released, whatever the SSI says.
    if record is None or (record.hold and record.hold.is_final):
        return set()
    codes = [one.text_code for one in record.hold.findings] if record.hold else []
    fields = {_OWN_FIELDS[one] for one in (*codes, *lacking(record.instruction)) if one in _OWN_FIELDS}
    # This finding stands for an unknown custodian as well as for an unknown account.
    if "release_no_ssi" in codes and not find_custodian(record.instruction.own):
        fields.add("agent")
    return fields


def _list_counterpartys_needs(ssi: StandingDetail, bic: str | None) -> set[str]:
    """List what an SSI lacks for the counterparty's instruction, whose hold only that firm can read."""
    place = get_place(ssi)
    if ssi.own is None or identify_agent(ssi.own, place) is None:
        return {"agent"}
    needs = find_profile((), place).list_unmet_needs(ssi.own, place, bic)
    return {"safekeeping" if one == "account" else one for one in needs}


def _list_guests_fields(record: InstructionRecord | None) -> set[str]:
    needs = map(get_need, record.hold.findings) if record and record.hold else ()
    return {_GUEST_FIELDS[one] for one in needs if one in _GUEST_FIELDS}
