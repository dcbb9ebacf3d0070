"""Hold both sides' instructions while the details that one firm has stated contradict its later SSI.

Only that firm's provider reads its SSIs. It says so in a note that names the message and the fund, and has
the form of an answer without a question. The notes are numbered: an odd one begins the hold, and an even one
ends it. A correction of the message ends it too.

For example, a fund moves to another bank while both links are down. The broker's instruction names the old.
"""

from collections.abc import Iterable, Iterator
from dataclasses import replace

from canonical.journal.objections import shorten_digest
from canonical.release.finding import THEIR_OUTDATED_SSI, Finding, Supplier, build_finding
from canonical.settlement.agreed import AgreedFund
from canonical.settlement.instruction import SettlementInstruction
from node.pipeline.settlement.checks.trade_side import SideFacts
from node.pipeline.settlement.details.contradictions import OUTDATED_SSI
from node.pipeline.trade_notes.clearance import (
    find_cleared_position,
    request_clearance,
    start_request,
)


def share_outdated_details(
    side: SideFacts, fund: AgreedFund | None, new: SettlementInstruction, own: Iterable[Finding]
) -> Iterator[Finding]:
    """Tell the counterparty whether the owner's details are outdated, and yield a finding if its own are.

    own: the findings about the instruction's parties.
    """
    is_outdated = any(one.code == OUTDATED_SSI and not one.values for one in own)
    if fund is None or not (is_outdated or side.has_answers):
        return
    connection, result = side.connection, side.result
    for role, source in fund.stated_in.items():
        subject = shorten_digest(f"{source} {fund.account.code}")
        note = start_request(connection, result, new, role, OUTDATED_SSI, subject)
        number = max(find_cleared_position(connection, note), 0)
        if role is new.role and is_outdated != bool(number % 2):
            request_clearance(connection, replace(note, upto=number + 1, is_answer=True))
        elif role is not new.role and number % 2:
            yield build_finding("record", Supplier(role.value), variant=THEIR_OUTDATED_SSI, firm=role.value)
