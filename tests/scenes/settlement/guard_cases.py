"""An agreed trade in a store in memory, for the tables that test the settlement guards. No node runs.

In the base case, the manager has bought 600 shares at 1,000 yen for the fund F1. Its instruction is planned,
and this provider has yet to decide on it. A row names the facts that differ, as in "sent busted cancelling".
A fact is a key of FIRST_TRADES, LATER_MESSAGES, HOLDS, ANSWERS, SSIS, DAYS or FACTS.
"""

import atexit
import math
from copy import copy
from dataclasses import replace
from datetime import date, datetime
from decimal import Decimal
from functools import cache, cached_property
from itertools import count

import pytest

from canonical.amounts import Money
from canonical.conditions import Conditions
from canonical.encoding import canonical_bytes
from canonical.guest_ids import derive_guest_prefix
from canonical.identifiers import Party
from canonical.message import Role
from canonical.release.finding import LATE_RELEASE, Supplier, build_finding
from canonical.result import Awaited, Result, Waiting
from canonical.settlement.answer import CustodianAnswer, CustodianStatus, Reason, SettledPart, Stage
from canonical.settlement.disclosed_ssis import DisclosedSsi, name_fund
from canonical.settlement.markers import Marker, as_repairable
from canonical.settlement.next_step import build_cancellation, build_release
from canonical.settlement.participants import build_side
from canonical.settlement.standing_details import StandingDetail
from node.consortium.encryption.cipher import SECRET_BYTES, DaySecret
from node.consortium.encryption.document import DocumentKind, new_document
from node.consortium.network_state.state import NetworkState
from node.core.store import attempt_table, decrypted_table, delivery_table, instruction_table, set_aside
from node.core.store.connections import connect_in_memory
from node.core.store.file import SCHEMA
from node.core.store.instruction_table import DispatchState
from node.core.store.store import save_setting
from node.pipeline.clients.client import Client
from node.pipeline.history.after_restore import mark_repeated_so_far
from node.pipeline.history.sides import open_state
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.preview.dry_run import DryRun
from node.pipeline.publishing.outbox import queue_submission
from node.pipeline.settlement.checks.facts import FactLoader
from node.pipeline.settlement.checks.inherited_instructions import mark_inherited
from node.pipeline.settlement.dispatch.instructor import SettlementInstructor
from node.pipeline.settlement.records import due_messages, holds
from node.pipeline.settlement.records.attempts import name_attempt
from node.pipeline.settlement.records.decisions import build_cancelled
from node.pipeline.settlement.records.dispatch_record import decode_records
from node.pipeline.settlement.records.holds import HoldReason, InstructionHold
from node.pipeline.settlement.records.in_transit import start_transit
from node.pipeline.settlement.records.notes import NOTE
from node.pipeline.settlement.records.quarantine import Quarantine, store_quarantine
from node.pipeline.settlement.records.records import find_instruction, load_instructions
from node.pipeline.ssis.ssi import SsiDecision, SsiProposal, apply_ssi_document, next_decision_number
from node.pipeline.trade_notes.clearance import CLEARANCE, start_request, store_clearance
from node.pipeline.trade_notes.user_action import UserAction, UserActionKind
from scenes.nodes.network_setup import BROKER, INVESTOR, OPEN_FIGURES, SERVED, client, founded, lei, network
from scenes.settlement.custodians import custodian_settings
from scenes.trading import amended_trades as steps
from scenes.trading.trades import message, submission

HERE, ELSEWHERE = "sp2", "sp3"
TRADE_DATE, PLACE, BANK = date(2026, 11, 20), "JJSDJPJT", "CUSTJPJT"
GUEST = lei(derive_guest_prefix(INVESTOR))
SECRET = DaySecret(bytes(32), INVESTOR, INVESTOR, TRADE_DATE, bytes(SECRET_BYTES))
BROKER_DETAILS = f"settlement_place={PLACE} broker_agent=BAGTJPJT broker_account=B1"


def table(expected_by_facts: dict):
    """Parametrise a test by `facts` and `expected`. The facts are the row's name."""
    names = [facts or "base case" for facts in expected_by_facts]
    return pytest.mark.parametrize(("facts", "expected"), list(expected_by_facts.items()), ids=names)


def rows(parameters: str, values_by_name: dict):
    """Parametrise a test by named rows."""
    return pytest.mark.parametrize(parameters, list(values_by_name.values()), ids=list(values_by_name))


def side(text: str | None):
    """Build settlement details from words such as "agent=CUSTJPJT account=A1"."""
    return build_side(dict(word.split("=") for word in text.split())) if text else None


def ssi(own: str = f"agent={BANK} account=A1", **changes) -> StandingDetail:
    """Build an SSI; by default the manager's."""
    return StandingDetail(**{"since": date(2020, 1, 1), "place": PLACE, "own": side(own)} | changes)


def unproven(*codes: str, **values: str) -> InstructionHold:
    findings = tuple(build_finding(code, Supplier.BOTH, **values) for code in codes)
    return InstructionHold(HoldReason.UNPROVEN, findings=findings)


def status(stage: str, *codes: str) -> CustodianStatus:
    return CustodianStatus(stage=Stage(stage), reasons=tuple(Reason(code=code) for code in codes))


def part(quantity: int, amount: int | None = None, **more) -> SettledPart:
    money = amount and Money(amount=Decimal(amount), currency="JPY")
    return SettledPart(quantity=Decimal(quantity), amount=money, **more)


def _state(step, name: str, funds: str, details: str, order: str = "O1", **more):
    lines = [f"{fund} {details}" for fund in funds.split(", ")]
    quantity = sum(int(line.split()[1]) for line in lines)
    return step(name, lines, quantity=str(quantity), links={"client_order": order} if order else {}, **more)


def _allocate(name: str, funds: str = "F1 600", own: str = "", other: str = BROKER_DETAILS, **more):
    allocation = _state(steps.figures, f"J{name}", funds, own, **more)
    return [allocation, _state(steps.report, name, funds, other, **more)]


def _affirm(name: str, funds: str = "F1 600", **more):
    affirmation = steps.Step("manager", [{"affirmation": f"U{name}", "answers": name, "affirmed": True}])
    return [_state(steps.report, name, funds, BROKER_DETAILS, **more), affirmation]


def _amend(funds: str):
    return [_state(steps.report, "S2", funds, BROKER_DETAILS, replaces="S"), steps.answer("manager", "S2")]


FIRST_TRADES = {
    "one_fund": _allocate("S"),
    "only_affirmed": _affirm("S"),
    "two_funds": _allocate("S", "F1 600, F2 400"),
    "no_broker_details": _allocate("S", other=""),
    "own_details_stated": _allocate("S", own=f"investor_agent={BANK} investor_account=A1"),
}
LATER_MESSAGES = {
    "bust_requested": [steps.cancel("broker", "S")],
    "busted": [steps.cancel("broker", "S"), steps.answer("manager", "XS")],
    "commission_requested": _amend("F1 600 commission=0")[:1],
    "commission_amended": _amend("F1 600 commission=0"),
    "reduced": _amend("F1 200"),
    "reallocated": _amend("F1 400, F2 600"),
    "moved_to_f2": _amend("F2 600"),
    "allocation_cancelled": [_allocate("S", "F1 600 commission=601")[0], steps.cancel("manager", "JS")],
    "own_account_differs": _allocate("S", "F1 600 commission=601", own="investor_account=A2")[:1],
    "own_account_agrees": _allocate("S", "F1 600 commission=601", own="investor_account=A1")[:1],
    "second_affirmed": _affirm("T", "F1 500", order="", price="1010"),
    "second_order": _allocate("T", "F1 500", order="O2"),
    "second_equal_order": _allocate("T", order="O2"),
    "second_day_before": _allocate("T", order="O2", trade_date="2026-11-19"),
}
"""The matching has seen these, and the instructor has not."""
HOLDS = {
    "held": InstructionHold(HoldReason.NO_CUSTODIAN),
    "unproven": unproven("record"),
    "asked_if_late": unproven(LATE_RELEASE),
    "lacks_account": unproven("no_ssi", need="account"),
    "lacks_venue": unproven("no_ssi", need="venue"),
    "expired": unproven("no_ssi", need="account").expire(),
    "dismissed": InstructionHold(HoldReason.DISMISSED),
    "paired": InstructionHold(HoldReason.DISMISSED, ("YLOSTLEDGER00001",)),
    "unrecorded": holds.UNRECORDED,
}
ANSWERS = {
    "matched": {"statuses": (status("matched"),)},
    "unmatched": {"statuses": (status("unmatched", "DMON"),)},
    "rejected": {"statuses": (as_repairable(status("refused")),)},
    "rejected_unmarked": {"statuses": (status("refused"),)},
    "nak": {"statuses": (status("refused", Marker.NAK.value),)},
    "dropped": {"statuses": (status("cancelled"),)},
    "split": {"statuses": (status("cancelled", "CANZ"),)},
    "settled": {"settled": part(600, 600_660)},
    "part_settled": {"settled": part(200, 200_220)},
    "settled_wrongly": {"settled": part(600, 900_000)},
    "reversed": {"settled": part(600, 600_660), "takes_back": True},
    "cancel_pending": {"statuses": (status("cancel_pending"),)},
    "cancel_confirmed": {"statuses": (status("cancelled"),)},
    "cancel_denied": {"statuses": (status("cancel_refused"),)},
}
"""The custodian's answers. Those that begin with "cancel" name the cancellation."""
SSIS = {
    "same_ssi": (INVESTOR, ssi()),
    "new_account": (INVESTOR, ssi(f"agent={BANK} account=A2")),
    "new_place": (INVESTOR, ssi(place="BOJPJPJT")),
    "ssi_ended": (INVESTOR, ssi("", place=None)),
    "other_funds_ssi": (INVESTOR, ssi(f"agent={BANK} account=A2", account="F2")),
    "guest_ssi": (GUEST, ssi("agent=BAGTJPJT account=B1")),
    "new_guest_account": (GUEST, ssi("agent=BAGTJPJT account=B2")),
}
DAYS = {"next_day": 21, "settlement_day": 25, "overdue": 26}


def given(facts: str = "") -> "TradeCase":
    """Build a case, with its facts in this order. The previous case's changes are rolled back."""
    names = facts.split()
    first = next((name for name in names if name in FIRST_TRADES), "one_fund")
    store, first_result, last_result = _match(first, *(name for name in names if name in LATER_MESSAGES))
    store.execute("ROLLBACK")
    store.execute("BEGIN")
    case = TradeCase(store, first_result, last_result)
    case.add(facts)
    return case


@cache
def custodian(**changes) -> Client:
    settings = custodian_settings("mt", {"MT548": "MT548"}, institution=INVESTOR)
    return Client(settings.model_copy(update=changes), network(), "YKJOJPJT")


@cache
def _build_desk() -> Client:
    return Client(client("mt", reads={"MT517": "MT517"}, copies={}), network(), "YKJOJPJT")


@cache
def _build_state(**served) -> NetworkState:
    return NetworkState(founded(SERVED | served, agreeing=OPEN_FIGURES))


@cache
def _match(first: str, *later: str):
    """Match each history once. Return the store, the first agreement and the last result."""
    store = connect_in_memory()
    atexit.register(store.close)
    store.executescript(SCHEMA.read_text(encoding="utf-8"))
    store.execute("BEGIN")
    run = DryRun(store, _build_state(), HERE, {"custodian": custodian()}, TRADE_DATE, limit=math.inf)
    run.start_instructing(INVESTOR)
    run.change_standing_data(INVESTOR, [ssi()])
    first_result = _play(run, FIRST_TRADES[first])
    store.execute("UPDATE instructing SET institution = 'nobody'")
    last_result = _play(run, [step for name in later for step in LATER_MESSAGES[name]])
    store.execute("UPDATE instructing SET institution = ?", (INVESTOR,))
    store.execute("UPDATE instruction SET sender = '', recipients = '', dispatched = ''")
    store.execute("DELETE FROM delivery")
    store.execute("DELETE FROM clearance WHERE note ->> 'question' = 'ssis'")
    store.execute("DELETE FROM outbox")
    for sp in SERVED:
        due_messages.start_recording(store, sp, 0)
    _add_block(store, 0, TRADE_DATE.day)
    store.execute("COMMIT")
    store.execute("BEGIN")
    return store, first_result, last_result


def _play(run: DryRun, conversation) -> Result:
    for party, messages, *_ in conversation:
        sender = BROKER if party == "broker" else INVESTOR
        parsed = (message({"broker": BROKER, "investor": INVESTOR, **words}) for words in messages)
        queue_submission(
            run.connection, canonical_bytes(submission(sender, *parsed)), sender, BROKER, INVESTOR
        )
        run.record_actions([])
    assert not run.connection.execute("SELECT outcome FROM outcome WHERE kind = 'rejection'").fetchall()
    query = "SELECT outcome FROM outcome WHERE kind = 'result' ORDER BY rowid DESC LIMIT 1"
    return Result.model_validate_json(run.connection.execute(query).fetchone()[0])


def _add_block(store, first: int, day: int) -> None:
    time = int(datetime.fromisoformat(f"2026-11-{day}T12:00+09:00").timestamp()) * 1_000_000
    query = "INSERT INTO archive VALUES (?1, x'', x'', ?2, ?1, ?1, 100, NULL, x'', ?3)"
    store.execute(query, (first, HERE, time))


class TradeCase:
    """The store of the manager's provider. result: agrees the first trade. new: its instruction for F1."""

    def __init__(self, store, result: Result, last_result: Result) -> None:
        self.store, self.result, self.last_result, self.trade = store, result, last_result, result.trade
        self.key, [stored] = next(iter(load_instructions(store, INVESTOR, self.trade).items()))
        self.new, self.reference = stored.instruction, stored.instruction.reference
        self.state, self.positions, self.is_replaying = copy(_build_state()), count(100), False
        self.deliveries = DeliveryRouter(HERE, {"custodian": custodian()})
        self.deliveries.set_record_source(lambda connection, key: open_state(connection)(key))
        self.deliveries.begin(TRADE_DATE, lambda: self.is_replaying)

    def add(self, facts: str) -> None:
        """Apply further facts."""
        for name in facts.split():
            if name in HOLDS:
                holds.record_hold(self.store, INVESTOR, self.reference, HOLDS[name])
            elif name in ANSWERS:
                self.store_answer(self.build_answer(name))
            elif name in SSIS:
                self.approve(*SSIS[name])
            elif name in DAYS:
                _add_block(self.store, 100 * DAYS[name], DAYS[name])
                self.positions = count(100 * DAYS[name] + 100)
                self.deliveries.begin(TRADE_DATE.replace(day=DAYS[name]), lambda: self.is_replaying)
            elif name not in FIRST_TRADES | LATER_MESSAGES:
                FACTS[name](self)

    @cached_property
    def instructor(self) -> SettlementInstructor:
        """The node's instructor."""
        return SettlementInstructor(self.state, self.deliveries)

    @cached_property
    def loader(self) -> FactLoader:
        """A loader of the trade's facts."""
        return FactLoader(self.state, self.deliveries)

    @property
    def fund(self):
        """F1 as first agreed, with its stated details."""
        return self.loader.find_fund(self.store, self.result, self.key)

    @property
    def record(self):
        """The instruction as it is stored now."""
        return find_instruction(self.store, self.reference)

    @cached_property
    def cancel(self):
        """The instruction's cancellation."""
        return build_cancellation(self.new)

    @cached_property
    def release(self):
        """The instruction's release."""
        return build_release(self.new)

    def change(self, **fields) -> None:
        """Change the stored instruction."""
        self.new = replace(self.new, **fields)
        instruction_table.set_content(self.store, self.reference, canonical_bytes(self.new).decode())

    def change_result(self, **fields) -> None:
        """Change the result that agrees the first trade."""
        self.result = self.result.model_copy(update=fields)
        text = canonical_bytes(self.result).decode()
        self.store.execute("UPDATE outcome SET outcome = ? WHERE id = ?", (text, self.result.id))

    def serve(self, *clients: Client) -> None:
        """Replace the clients' files."""
        self.deliveries.serve({each.name: each for each in clients})

    def build_answer(self, name: str) -> CustodianAnswer:
        """Build one of ANSWERS."""
        about = self.cancel.reference if name.startswith("cancel") else self.reference
        return CustodianAnswer(reference=f"A{next(self.positions)}", about=about, **ANSWERS[name])

    def store_answer(self, answer: CustodianAnswer) -> None:
        """Store an answer and the standing that follows, without planning the next step."""
        names = (next(self.positions), INVESTOR, str(TRADE_DATE), answer.about, answer.reference)
        query = "INSERT INTO custodian_answer VALUES (?, ?, ?, ?, ?, ?, NULL, 0)"
        self.store.execute(query, (*names, canonical_bytes(answer).decode()))
        instruction_table.set_standing(self.store, self.reference, self.record.standing.value)

    def store_note(self, note) -> None:
        """Put a question or an answer on the ledger."""
        store_clearance(self.store, next(self.positions), SECRET, note)

    def build_action(self, act: str, did: str = "acted", **fields) -> UserAction:
        """Build the action of one of the manager's users."""
        usual = {"id": did, "trade": self.trade, "position": 99, "offer": "offer", "at": 0} | fields
        user = {"institution": INVESTOR, "person": "sato", "full_name": "Sato"}
        return UserAction(act=act, did=UserActionKind(did), **user | usual)

    def store_action(self, act: str, did: str = "acted", **fields) -> UserAction:
        """Put such an action on the ledger."""
        action = self.build_action(act, did, **fields)
        row = (next(self.positions), action.institution, action.id, str(TRADE_DATE), action.trade, HERE)
        query = "INSERT INTO deed VALUES (?, ?, ?, ?, ?, ?, ?)"
        self.store.execute(query, (*row, canonical_bytes(action).decode()))
        return action

    def approve(self, firm: str, *ssis: StandingDetail):
        """Have two users approve SSIs, and return the update."""
        proposal, _ = self.store_ssi_step(firm, SsiProposal(person="a", full_name="A", at=0, details=ssis))
        number = next_decision_number(self.store, firm)
        approval = SsiDecision(person="b", full_name="B", at=0, about=proposal, approves=True, number=number)
        return self.store_ssi_step(firm, approval)[1]

    def store_ssi_step(self, firm: str, step):
        """Put a proposal or decision on the ledger. Return its id and the update."""
        document = new_document(bytes(32), firm, firm, DocumentKind.STANDING_DETAILS, canonical_bytes(step))
        return document.id.hex(), apply_ssi_document(self.store, next(self.positions), document)

    def read_column(self, query: str, *values) -> list:
        """Return the first column of a query's rows."""
        return [row[0] for row in self.store.execute(query, values)]

    def list_published(self, kind: str) -> list:
        """List the records ("dispatch"), answers ("custodian") or clearances ("word") in the outbox."""
        bodies = self.read_column("SELECT body FROM outbox WHERE kind = ? ORDER BY id", kind)
        if kind == "dispatch":
            return decode_records(bodies)
        if kind == "custodian":
            return [NOTE.validate_json(body).answer for body in bodies]
        return [CLEARANCE.validate_json(body) for body in bodies]

    def describe(self) -> str:
        """Say what is published, and then what is held, due, queued or set aside.

        The messages are "new", its "cancel" and "release", and "next" for any other.
        """
        names = {self.reference: "new", self.cancel.reference: "cancel", self.release.reference: "release"}
        found = [
            f"{name_decision(record)} {names.get(record.reference, 'next')}"
            for record in self.list_published("dispatch")
        ]
        for answer in self.list_published("custodian"):
            found.append({"W": "withdraw", "T": "confirm", "R": "reverse"}.get(answer.reference[0], "answer"))
        for reference in self.read_column("SELECT reference FROM hold"):
            hold = holds.find_hold(self.store, reference)
            reason = "unrecorded" if hold == holds.UNRECORDED else hold.reason.value
            is_foreign = not hold.is_final and not holds.awaits_release(self.store, reference)
            found.append(f"{names.get(reference, 'next')} {reason}{' elsewhere' if is_foreign else ''}")
        for reference in self.read_column("SELECT reference FROM due_message ORDER BY rowid"):
            found.append(f"{names.get(reference, 'next')} due")
        for reference, _ in delivery_table.list_queued(self.store):
            found.append(f"{names.get(reference, 'next')} queued")
        found += ("set aside" for _ in set_aside.list_failed(self.store))
        return ", ".join(found)


def name_decision(record) -> str:
    """Name what a dispatch record does. "resend" marks a possible duplicate."""
    if record.function in ("delivered", "dismissed"):
        return record.function
    if record.function == "withdrawn":
        return f"withdraw {record.cause}"
    if record.is_past:
        return "restate"
    if record.addressees:
        return "resend" if record.may_be_known else "send"
    return "hold" if record.hold else "state"


def _dispatch(case: TradeCase, sender: str, *functions: str) -> None:
    state = DispatchState(INVESTOR, sender, {"custodian": BANK}, functions)
    for reference in instruction_table.list_of_firm(case.store, INVESTOR):
        instruction_table.set_dispatch(case.store, reference, state)


def _queue(case: TradeCase, sent, delivered: int | None = None) -> None:
    about = ("answer", case.result.id, f"{sent.function.value} instruction", "source")
    row = (f"{sent.reference}-0-custodian", "custodian", *about, b"MT541", 1, delivered)
    delivery_table.insert(case.store, row)


def _add_due(case: TradeCase, due, **more) -> None:
    names = (due.reference, case.reference, INVESTOR, HERE)
    due_messages.add_due(case.store, due_messages.DueMessage(*names, **more))


def _record_since(case: TradeCase, position: int | None) -> None:
    for sp in SERVED:
        due_messages.end_recording(case.store, sp)
        if position is not None:
            due_messages.start_recording(case.store, sp, position)


def _mark_cancelling(case: TradeCase) -> None:
    [position] = case.read_column("SELECT MAX(position) FROM outcome WHERE trade = ?", case.trade)
    instruction_table.mark_cancelling(case.store, case.reference, position)


def _add_replacement(case: TradeCase) -> None:
    second = replace(case.new, reference="YSECOND000000002")
    content = (canonical_bytes(second).decode(), "instructed", build_cancellation(second).reference)
    names = (second.reference, INVESTOR, case.trade, case.key, case.result.position)
    instruction_table.insert_next(case.store, (*names, *content))


def _add_changing(case: TradeCase, difference: str) -> None:
    """Add another trade's instruction that is being cancelled. difference: from the case's, in SQL."""
    _add_replacement(case)
    changes = f"trade = 'other', account = 'F9', number = 1, standing = 'cancelling', {difference}"
    case.store.execute(f"UPDATE instruction SET {changes} WHERE number = 2")  # noqa: S608 - constants


def _join(case: TradeCase, before: NetworkState) -> None:
    case.state = copy(before)
    case.state.public = _build_state(sp3=(INVESTOR,)).public


def disclose(case: TradeCase, details: str = "agent=BAGTJPJT account=B1") -> None:
    """Have the broker disclose its SSI for F1."""
    disclosed = DisclosedSsi(fund=name_fund(case.new), place=PLACE, side=side(details))
    note = start_request(case.store, case.result, case.new, Role.BROKER, "ssis", "")
    case.store_note(replace(note, is_answer=True, ssis=(disclosed,)))


def _delay(case: TradeCase) -> None:
    note = start_request(case.store, case.result, case.new, Role.BROKER, "delayed", "")
    case.store_note(replace(note, is_answer=True, trade=case.result.block.sources[0].raw))


def _run_sql(query: str):
    return lambda case: case.store.execute(query)


FACTS = {
    # The instruction
    "unplanned": _run_sql("DELETE FROM instruction"),
    "incomplete": _run_sql("UPDATE instruction SET standing = 'incomplete'"),
    "kept": _run_sql("UPDATE instruction SET standing = 'kept'"),
    "cancelled": _run_sql("UPDATE instruction SET standing = 'cancelled'"),
    "cancelling": _mark_cancelling,
    "replaced": _add_replacement,
    "changed_now": lambda case: instruction_table.mark_cancelling(
        case.store, case.reference, next(case.positions)
    ),
    "returned_now": lambda case: case.store.execute(
        "UPDATE instruction SET position = ?1, latest = ?1 WHERE number = 2", (next(case.positions),)
    ),
    "beside_changing": lambda case: _add_changing(case, "price = '1'"),
    "beside_changing_at_its_price": lambda case: _add_changing(case, "position_key = 'other'"),
    "beside_manual": _run_sql(
        "INSERT INTO manual_fund SELECT position_key, 'other', 'F9', 0 FROM instruction"
    ),
    "inherited": lambda case: mark_inherited(case.store, case.reference, case.result.position),
    "on_hold": lambda case: case.change(conditions=Conditions(hold=True)),
    "wrong_quantity": lambda case: case.change(quantity=Decimal(700)),
    "no_agent": lambda case: case.change(own=side("account=A1")),
    "wrong_account": lambda case: case.change(other=side("agent=BAGTJPJT account=B9")),
    "with_guest": lambda case: case.change(counterparty=Party(lei=GUEST, bic="BRKAJPJT")),
    "telephoned": lambda case: case.store_answer(build_cancelled(case.reference, "by telephone")),
    # Its dispatch
    "addressed": lambda case: _dispatch(case, ""),
    "hold_recorded": _run_sql("UPDATE instruction SET sender = 'sp2'"),
    "sent": lambda case: _dispatch(case, HERE, "new"),
    "sent_elsewhere": lambda case: _dispatch(case, ELSEWHERE, "new"),
    "cancel_sent": lambda case: _dispatch(case, HERE, "new", "cancel"),
    "release_sent": lambda case: _dispatch(case, HERE, "new", "release"),
    "queued": lambda case: _queue(case, case.new),
    "delivered": lambda case: _queue(case, case.new, 5),
    "attempted": lambda case: attempt_table.mark_in_doubt(case.store, f"{case.reference}-0-custodian"),
    "on_trial": _run_sql(
        """INSERT OR REPLACE INTO delivery_attempt
        SELECT id, client, 1 + (SELECT COUNT(*) FROM delivery_attempt), 'sending', '' FROM delivery"""
    ),
    "restored": lambda case: mark_repeated_so_far(case.store),
    "withdrawing": lambda case: save_setting(case.store, f"withdrawing/{case.reference}", "outdated"),
    "withdrawn": _run_sql("UPDATE instruction SET recipients = '', dispatched = 'withdrawn'"),
    "withdrawal_answered": lambda case: case.store_answer(holds.build_withdrawal(case.reference)),
    "cancel_queued": lambda case: _queue(case, case.cancel),
    "cancel_delivered": lambda case: _queue(case, case.cancel, 5),
    "due": lambda case: _add_due(case, case.new),
    "due_unrecorded": lambda case: _add_due(case, case.new, may_be_known=True),
    "cancel_due": lambda case: _add_due(case, case.cancel),
    "in_transit": lambda case: start_transit(case.store, case.reference, ELSEWHERE),
    "in_own_transit": lambda case: start_transit(case.store, case.reference, HERE),
    "by_other_holder": _run_sql("UPDATE hold SET awaits_release = 0"),
    "cancel_held": lambda case: holds.record_hold(case.store, INVESTOR, case.cancel.reference, HOLDS["held"]),
    "cancel_behind": lambda case: holds.record_hold(
        case.store, INVESTOR, case.cancel.reference, holds.BEHIND_INSTRUCTION
    ),
    "cancel_dismissed": lambda case: holds.record_hold(
        case.store, INVESTOR, case.cancel.reference, HOLDS["dismissed"]
    ),
    "release_held": lambda case: holds.record_hold(
        case.store, INVESTOR, case.release.reference, HOLDS["held"]
    ),
    "fund_dismissed": lambda case: set_aside.store_dismissed(
        case.store, name_attempt(INVESTOR, case.trade, case.key)
    ),
    "trade_dismissed": lambda case: set_aside.store_dismissed(
        case.store, name_attempt(INVESTOR, case.trade, "")
    ),
    # The trade
    "disclosed": disclose,
    "delayed": _delay,
    "not_final": lambda case: case.store.execute(
        "UPDATE decided SET finality = 'open'"
        " WHERE position IN (SELECT position FROM outcome WHERE trade = ?)",
        (case.trade,),
    ),
    "no_results": lambda case: case.store.execute("DELETE FROM outcome WHERE trade = ?", (case.trade,)),
    "no_figures": lambda case: case.store.execute(
        "UPDATE outcome SET agreed = 'null' WHERE trade = ?", (case.trade,)
    ),
    "no_messages": _run_sql("DELETE FROM said"),
    "awaits_trust_bank": lambda case: case.change_result(waiting=Waiting(of=Awaited.TRUST_BANK)),
    "agreed_late": lambda case: case.change_result(agreed_late=True),
    "before_range": lambda case: case.store.execute(
        "UPDATE instructing SET since = ?", (case.result.position + 1,)
    ),
    # The node and the firm's providers
    "standby": lambda case: setattr(case, "is_replaying", True),
    "other_sender": lambda case: decrypted_table.set_last_provider(case.store, INVESTOR, ELSEWHERE, 99),
    "no_records": lambda case: _record_since(case, None),
    "records_from_trade": lambda case: _record_since(case, case.result.position),
    "records_after_trade": lambda case: _record_since(case, case.result.position + 1),
    "two_providers": lambda case: _join(case, _build_state(sp3=(INVESTOR,))),
    "other_joined_since": lambda case: _join(case, _build_state()),
    "not_served": lambda case: setattr(case.deliveries, "sp", ELSEWHERE),
    "no_range": _run_sql("DELETE FROM instructing"),
    "no_ssis": _run_sql("DELETE FROM standing_detail"),
    "no_custodian": lambda case: case.serve(),
    "fund_moved": lambda case: case.serve(custodian(funds=("F9",)), custodian(name="second")),
    "two_custodians": lambda case: case.serve(custodian(), custodian(name="second", funds=("F9",))),
    "silent_custodian": lambda case: case.serve(custodian(confirms_cancellations=False)),
    "asks_always": lambda case: case.serve(custodian(ask_about_further_trades=True)),
    "with_desk": lambda case: case.serve(custodian(), _build_desk()),
    "desk_unread": _run_sql("INSERT INTO raw VALUES (1, 'mt', '', 0, '', x'', 'stored', NULL)"),
    "custodian_unread": _run_sql("INSERT INTO raw VALUES (2, 'custodian', '', 0, '', x'', 'stored', NULL)"),
    "message_unpublished": lambda case: queue_submission(case.store, b"{}", INVESTOR, BROKER, INVESTOR),
    "quarantine": lambda case: store_quarantine(
        case.store, Quarantine(since=None, ssis=(), users=(), sp=HERE)
    ),
    "quarantine_compared": lambda case: store_quarantine(
        case.store, Quarantine(since=None, ssis=(), users=(), sp=HERE, compared=("custodian",))
    ),
}
