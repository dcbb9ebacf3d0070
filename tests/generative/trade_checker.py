"""Plays a script against the network, and checks after each message what firms and custodians have received.

The checker does not imitate the matching. It keeps what each side has stated, and demands evidence there
for every match and every instruction.
"""

from dataclasses import dataclass, field, replace
from decimal import Decimal

import swift_writers
from generated_network import CUSTODIANS, PARTIES, format_of, security
from generated_trades import AMOUNTS, BROKER, CHARGES, MANAGER, TAX_RATE, Fund
from party_messages import OTHER, Draft, element
from party_readers import Cancellation, read_answers, read_instruction, readable


@dataclass
class Message:
    """A sent message. after_match: something had matched before. heard: the statuses of its answers."""

    draft: Draft
    raw: bytes
    funds: tuple[Fund, ...]
    after_match: bool
    is_rejected: bool = False
    heard: set[str] = field(default_factory=set)


class TradeChecker:
    """One trade between two parties. reached: what has happened to it, for the statistics of the test."""

    def __init__(self, network, broker, manager):
        network.trades += 1
        self._network, self._order = network, f"T{network.trades}"
        self._parties = {BROKER: PARTIES[BROKER][broker], MANAGER: PARTIES[MANAGER][manager]}
        self._messages, self._latest, self._versions = {}, {BROKER: [], MANAGER: []}, 0
        self._instructions = {}
        self.reached, self.transcript = set(), []

    def play(self, script):
        """Send every step. At the end, look at the trade on the page."""
        for number, step in enumerate(script, 1):
            party = self._parties[step.role]
            statement = _fitted(step, party, is_first=not self._sent_by(step.role))
            if step.action == "repeat":
                for message in self._latest[step.role][:1]:
                    self._send(message)
            elif step.action == "correct" and "correct" in party.cannot:
                self._act(step.role, "cancel", statement)
                self._act(step.role, "new", statement)
            elif step.action not in party.cannot:
                self._act(step.role, step.action, statement)
            if number == 2:
                self._check_opening(script[:2])
        for message in [m for m in self._accepted("new") if m.heard - {"other"} and not m.draft.place][-1:]:
            self._network.check_overview(message.draft.role, message.draft.reference)
            self._check_confirmation(message.draft.role, message.draft.reference)

    def _check_confirmation(self, role, reference):
        """A side's confirmation names only live instructions, and has their figures."""
        live = {
            name: one for name, (client, one) in self._instructions.items() if CUSTODIANS[client][0] == role
        }
        rows = self._network.read_confirmation(role, reference) if live else ()
        for row in (one for one in rows if one["Instruction"] and one["Status"] in ("New", "Amendment")):
            sent = live[row["Instruction"]]
            texts = [row[one] for one in ("ISIN", "Settlement date", "Settlement currency")]
            assert texts == [sent.isin, sent.settles, sent.currency]
            assert (Decimal(row["Quantity"]), Decimal(row["Settlement amount"])) == (sent.quantity, sent.net)
            assert Decimal(row["Price"]) == sent.price * (100 if sent.is_bond else 1)
            self.reached.add("bond confirmed" if sent.is_bond else "confirmed")

    def _act(self, role, action, statement):
        """Send one message, or one for each fund. It names the latest accepted one, or an unknown one."""
        party, is_answer = self._parties[role], action in ("accept", "refuse")
        about = OTHER[role] if is_answer else role
        self._versions += 1
        isin, code = security(self._network.trades, is_bond=statement.is_bond)
        sent = []
        for place in range(len(statement.funds) if self._parties[about].by_fund else 1):
            known = [each.draft.reference for each in self._latest[about] if each.draft.place == place]
            earlier = None if action == "new" else (*known, f"{self._order}V{self._versions + 1}N{place}")[0]
            reference = f"{self._order}V{self._versions}N{place}"
            draft = Draft(role, action, reference, earlier, statement, isin, code, self._order, place)
            funds = statement.funds[place : place + 1] if party.by_fund else statement.funds
            message = Message(draft, party.write(draft), funds, after_match="agreed" in self.reached)
            self._messages[reference] = message
            self._send(message)
            sent += [message] if not is_answer and not message.is_rejected else []
        self._latest[role] = [*sent, *self._latest[role]]
        self._network.check_why(f"{self._order}V{self._versions}N0")

    def _send(self, message):
        draft, party = message.draft, self._parties[message.draft.role]
        is_repeated = bool(message.heard)
        deliveries = self._exchange(party.client, message.raw)
        if not is_repeated:
            message.is_rejected = any(d.kind == "refusal" and d.client == party.client for d in deliveries)
            self._check_rejection(message)
        answered = self._read_answers(deliveries)
        is_silent = format_of(party.client) == "fix" and draft.action in ("accept", "refuse")
        assert is_silent or draft.reference in answered, "the message got no answer"
        self._read_instructions(deliveries)
        for custodian, instruction in self._instructions.values():
            self._check_instruction(custodian, instruction)

    def _exchange(self, client, raw):
        self.transcript.append(f"{client} sends\n{readable(raw)}")
        deliveries = self._network.send(client, raw)
        self.transcript += [f"{d.client} receives\n{readable(d.raw)}" for d in deliveries if d.kind != "copy"]
        assert not (faults := self._network.set_aside()), faults
        return deliveries

    def _check_opening(self, steps):
        """Two ordinary first messages with the same figures must match."""
        statements = [_fitted(step, self._parties[step.role]) for step in steps if step.action == "new"]
        if len(statements) == 2 and steps[0].role != steps[1].role and all(map(_is_ordinary, statements)):
            if not any(each.absent & {"amounts", "order"} for each in statements):
                assert "agreed" in self.reached, "equal figures did not match"

    def _check_rejection(self, message):
        statement = message.draft.statement
        if message.is_rejected:
            self.reached.add("rejected")
            is_first = message.draft.action == "new" and not self._latest[message.draft.role]
            assert not (is_first and _is_ordinary(statement)), "an ordinary message was rejected"
        elif message.draft.states:
            # The stated amounts leave the multiplier out, which proves that it only describes the security.
            is_proven = all(fund.net is not None for fund in message.funds)
            allowed = (None, "multiplier") if is_proven else (None,)
            assert statement.unsupported in allowed, "a field that changes the money was ignored"

    def _read_answers(self, deliveries):
        """Note how each message stands. Return the references that were answered."""
        clients = {party.client for party in self._parties.values()}
        answers = [
            (self._messages[reference], "other" if delivery.kind == "refusal" else status)
            for delivery in deliveries
            if delivery.client in clients and delivery.kind != "copy"
            for reference, status in read_answers(format_of(delivery.client), delivery.raw)
            if reference in self._messages
        ]
        for message, status in answers:
            message.heard.add(status)
        self.reached |= {{"matched": "agreed"}.get(status, status) for _, status in answers} - {"other"}
        for message, status in answers:
            for fund in message.funds if status == "matched" and message.draft.states else ():
                assert self._agreed(fund.code), f"{fund.code} is matched, but the sides have not agreed on it"
        return {message.draft.reference for message, _ in answers}

    def _read_instructions(self, deliveries):
        """Keep the instructions that stand. A custodian confirms each cancellation at once."""
        for delivery in deliveries:
            if delivery.client not in CUSTODIANS:
                continue
            read, (_, _, standard) = read_instruction(delivery.raw), CUSTODIANS[delivery.client]
            if isinstance(read, Cancellation):
                del self._instructions[read.cancels]
                self.reached.add("instruction cancelled")
                self._read_instructions(self._exchange(delivery.client, _cancelled(read, standard)))
            else:
                standing = [custodian for custodian, _ in self._instructions.values()]
                assert delivery.client not in standing or self._is_sent_twice(), "instructed twice"
                self.reached |= {"instructed anew"} if "instruction cancelled" in self.reached else set()
                self._instructions[read.reference] = delivery.client, read
                self.reached |= {"instructed", f"instructed in {standard}"}
                self.reached |= {f"instructed for {CUSTODIANS[delivery.client][0]}"}
                self.reached |= {"bond instructed"} if read.is_bond else set()

    def _is_sent_twice(self):
        """Whether both sides have sent the trade as new more than once, so that there may be two trades."""
        new = [m.draft for m in self._messages.values() if m.draft.action == "new" and not m.is_rejected]
        return any(sum(draft.role == role and not draft.place for draft in new) > 1 for role in OTHER)

    def _check_instruction(self, custodian, instruction):
        role, code, _ = CUSTODIANS[custodian]
        agreed = [
            (said.buys == (role == MANAGER), fund.quantity, said.price, said.settles)
            + ((said.currency, fund.net) if fund.paid is None else (said.paid_in, fund.paid))
            for said, fund in self._agreed(code)
        ]
        names = ("receives", "quantity", "price", "settles", "currency", "net")
        assert tuple(getattr(instruction, name) for name in names) in agreed, custodian
        stated = [said for side in OTHER for _, said, _ in self._stated(side, code)]
        assert instruction.factor in {said.factor for said in stated}, (
            "instructed with a factor that nobody stated"
        )
        draft = next(iter(self._messages.values())).draft
        assert instruction.isin == draft.isin
        own = [message.draft.statement for message in self._sent_by(role) if message.draft.states]
        states_kind = format_of(self._parties[role].client) in ("fix", "swift_mt", "iso20022")
        states_kind = states_kind and own and "price_type" not in own[0].absent
        if self._network.lists_bonds or states_kind or not draft.statement.is_bond:
            assert instruction.is_bond == draft.statement.is_bond, "instructed as the wrong kind of security"

    def _agreed(self, code):
        """List the figures of a fund on which both sides can be said to agree, each with its statement."""
        rules, found = self._network.rules, []
        stated = {role: list(self._stated(role, code)) for role in OTHER}
        for _, broker, ours in stated[BROKER]:
            for _, manager, theirs in stated[MANAGER]:
                if _terms(broker, ours) != _terms(manager, theirs) and "amounts" not in broker.absent:
                    continue
                if None not in (broker.factor, manager.factor) and broker.factor != manager.factor:
                    continue
                if ours.net is not None and theirs.net is not None:
                    found += [(broker, ours)] if _match(ours, theirs, 1 if rules == "tolerant" else 0) else []
                elif rules == "calculating" and _terms(broker, theirs) == _terms(manager, theirs):
                    calculated = manager.calculated(
                        Fund(code, theirs.quantity, accrued=ours.accrued or theirs.accrued)
                    )
                    if all(each.net in (None, calculated.net) for each in (ours, theirs)):
                        found.append((manager, calculated))
        accepted = {m.draft.earlier for m in self._accepted("accept")}
        every = (*stated[BROKER], *stated[MANAGER])
        return found + [(said, fund) for reference, said, fund in every if reference in accepted]

    def _stated(self, role, code):
        """Yield what a side's messages say of a fund, except those that were corrected or cancelled."""
        gone = {
            message.draft.earlier
            for message in self._accepted("correct", "cancel")
            if not message.after_match or message.heard & {"matched", "cancelled"}
        }
        for message in self._accepted("new", "correct"):
            draft = message.draft
            for fund in message.funds if draft.role == role and draft.reference not in gone else ():
                if fund.code == code:
                    yield draft.reference, draft.statement, _completed(draft.statement, fund)

    def _sent_by(self, role):
        return [message for message in self._messages.values() if message.draft.role == role]

    def _accepted(self, *actions):
        return [m for m in self._messages.values() if m.draft.action in actions and not m.is_rejected]


def _fitted(step, party, *, is_first=True):
    """Fit a statement to a format: without what it has no place for, with what it requires.

    Only a side's first messages are counted: a later count would join them in one set.
    """
    statement, absent = step.statement, step.absent.difference(party.needs).union(party.lacks)
    absent |= set() if is_first else {"count"}
    unsupported = statement.unsupported if statement.unsupported in party.says else None
    if unsupported == "free" and step.role == BROKER and "amounts" in absent:
        unsupported = None  # FIX says it of an account, and a notice of the block trade has none
    return replace(statement, unsupported=unsupported).without(absent)


def _is_ordinary(statement):
    """Whether a statement is free of mistakes, and leaves out nothing that its figures rest on."""
    needed = {*CHARGES, "accrued", *(["price_type"] if statement.is_bond else [])}
    if statement.is_bond and any(fund.accrued is None for fund in statement.funds):
        needed.add("net")  # without a coupon in master data, the node does not assume that no interest is due
    return statement.mistake is None and not statement.absent & needed


def _completed(statement, fund):
    """Add what the manual says that the node takes where a net amount is left out."""
    if fund.net is not None or "amounts" in statement.absent:
        return fund
    if fund.tax is None:
        fund = replace(fund, tax=statement.cut((fund.commission or 0) * TAX_RATE))
    return replace(fund, net=statement.net_of(fund))


def _terms(statement, fund):
    currencies = statement.currency, statement.paid_in
    return statement.buys, currencies, statement.price, statement.settles, fund.quantity


def _match(ours, theirs, tolerance):
    pairs = [(getattr(ours, name), getattr(theirs, name)) for name in AMOUNTS]
    return all(abs(one - other) <= tolerance for one, other in pairs if None not in (one, other))


def _cancelled(cancellation, standard):
    """Write a custodian's confirmation that it has cancelled an instruction."""
    if standard == "mt":
        lines = swift_writers.mt_status("C1", cancellation.reference, "CAST", "CPRC//CAND")
        return swift_writers.fin(548, "CUSTJPJT", "YKJOJPJT", lines)
    status = element("CxlReqRef", cancellation.reference), element("PrcgSts/Canc/NoSpcfdRsn", "NORE")
    return swift_writers.document("sese.027.001.09", element("SctiesTxCxlReqStsAdvc", *status)).encode()
