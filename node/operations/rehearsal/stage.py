"""One run of the real pipeline in a temporary store, read as the firm's clerks and custodians see it."""

import hashlib
import json
from collections.abc import Iterator, Sequence
from datetime import UTC, date, datetime, time, timedelta
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final, NamedTuple

from canonical.message import Message
from canonical.settlement.lifecycle import State
from canonical.settlement.quantity_type import KindStatement
from node.core.store.delivery_table import list_contents_after
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.operations.enrolment.planned_node import PlannedNode
from node.operations.rehearsal.readiness import Specimen
from node.pipeline.clients.staff import encode_staff_messages, staff_name
from node.pipeline.history.message_state import find_senders, store_origins
from node.pipeline.preview.dry_run import DryRun
from node.pipeline.settlement.details.ssi_enrichment import list_disputes
from node.pipeline.settlement.records.holds import BY_HAND
from node.pipeline.settlement.records.records import find_instruction
from node.pipeline.settlement.status.fund_status import describe_finding, list_settlement_statuses
from node.pipeline.terms.security_kind import KIND
from node.reporting.breaks.base.touch_causes import Touch, TouchCause
from node.reporting.breaks.touches.touches import list_touches
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.inspection.trace_models import to_printable
from node.reporting.trade_index.index import TradeIndex

BATCH: Final = 100  # messages that arrive together
HOLD_CAUSES: Final = (TouchCause.MISSING_SSI, TouchCause.HELD, TouchCause.POSSIBLE_DUPLICATE)
_CANCELLING: Final = "SELECT reference FROM instruction WHERE standing = 'cancelling'"


class Hold(NamedTuple):
    """One reason why a fund's instruction is not sent. is_unconnected: its bank has no client here."""

    fund: str
    reason: str
    is_duplicate: bool = False
    is_unconnected: bool = False


class SampleOrigin(NamedTuple):
    """How a client's message was read. echo: the fields that its answers repeat, as JSON."""

    client: str
    mapping: str
    echo: str
    reference: str


class RehearsalStage:
    """A dry run for the plan's firm."""

    def __init__(self, plan: PlannedNode, run: DryRun) -> None:
        self.plan, self.run, self._delivered = plan, run, 0

    def send(self, lei: str, *submissions: Sequence[Message]) -> None:
        """Submit made-up messages for a firm."""
        self.run.receive(staff_name(lei), *(encode_staff_messages((*one,)) for one in submissions))

    def find_origins(self) -> list[SampleOrigin]:
        """Return for each client of the firm the origin of its first message, if possible with amounts."""
        own = (one for one in self.run.submissions if one.sender == self.plan.firm.lei)
        trades = (one for one in own if hasattr(one.messages[0], "terms") and not one.messages[0].replaces)
        found = dict[str, SampleOrigin]()
        for one in sorted(trades, key=lambda one: not hasattr(one.messages[-1], "funds")):
            for client, (mapping, echo) in find_senders(self.run.connection, one.source).items():
                found.setdefault(client, SampleOrigin(client, mapping, echo, one.messages[0].reference))
        return [*found.values()]

    def attribute(self, messages: Sequence[Message], origins: Sequence[SampleOrigin]) -> None:
        """Record clients as the senders of made-up messages, so that they are answered in their formats."""
        source, own = hashlib.sha256(encode_staff_messages((*messages,))).hexdigest(), messages[0].reference
        for one in origins:
            echo = {at: own if text == one.reference else text for at, text in json.loads(one.echo).items()}
            echo[KIND] = KindStatement.NONE.value  # the sample's message may be about a bond
            store_origins(
                self.run.connection, json.dumps([[source, one.client, one.mapping, echo, ""]]).encode(), 0
            )

    def confirm_cancellations(self) -> None:
        """Go on as if the custodians confirmed all cancellations, which lets the replacements follow."""
        rows = fetch_all(self.run.connection, declare(_CANCELLING, "instruction"))
        self.run.assume_cancelled([one for (one,) in rows])

    def list_touches(self, days: Sequence[date]) -> list[Touch]:
        """List the firm's touches of some trade dates and of today, once their deadlines have passed."""
        state, today, day = self.run.parser.directory.state, self.plan.today, timedelta(days=1)
        first, last = min([today - day, *days]), max([today + day, *days])
        with TemporaryDirectory() as folder, TradeIndex(Path(folder)) as index:
            settings = self.plan.settings.model_copy(update={"data_folder": Path(folder)})
            view = StoreReader(settings, state.genesis, self.run.connection)
            vars(view)["network_state"] = state  # no ledger has it
            at = datetime.combine(min(last, date.max - 3 * day) + day, time.max, UTC)
            return list_touches(view, index, self.plan.firm.lei, first, last, at)

    def list_holds(self, lei: str, trade: str) -> Iterator[Hold]:
        """Yield why a firm's instructions for a trade are held, as by its custodians' requirements."""
        for status in list_settlement_statuses(self.run.connection, lei, trade):
            if (status.state is not State.HELD and status.hold is None) or status.hold == BY_HAND:
                continue
            findings = status.hold.list_findings() if status.hold else ()
            duplicates, banks = (
                tuple(describe_finding(one)[0][0] for one in findings if one.text_code == code)
                for code in ("release_possible_duplicate", "release_other_custodian")
            )
            for text, _ in status.why:
                yield Hold(status.account, text, text.startswith(duplicates), text.startswith(banks))
            for detail, own, claimed in list_disputes(self.run.connection, status.reference):
                name = self.plan.firms[lei].name
                why = f"the {detail.replace('_', ' ')} is {own} for {name} and {claimed} for its counterparty"
                remedy = "correct the wrong sample or SSI, with --replace and --ssis or on the page"
                yield Hold(status.account, f"{why}: {remedy}")

    def list_funds_without_account(self, lei: str, trade: str) -> list[str]:
        """List a trade's funds whose instruction leaves with their code as the safekeeping account."""
        statuses = list_settlement_statuses(self.run.connection, lei, trade)
        sent = (one for one in statuses if one.state is not State.HELD and one.hold is None)
        records = (find_instruction(self.run.connection, one.reference) for one in sent)
        instructions = (one.instruction for one in records if one)
        return [one.account.code for one in instructions if not (one.own and one.own.account)]

    def take_deliveries(self) -> list[Specimen]:
        """Return what the node would have sent since the last call."""
        rows = list_contents_after(self.run.connection, self._delivered)
        self._delivered = rows[-1][0] if rows else self._delivered
        return [
            Specimen(client, f"copy of {status}" if kind == "copy" else status, self._decode(client, raw))
            for _, client, kind, status, raw in rows
            if raw
        ]

    def _decode(self, name: str, raw: bytes) -> str:
        client = next(one for one in self.run.deliveries.served.clients if one.name == name)
        return to_printable(raw, client.charset)
