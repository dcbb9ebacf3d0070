"""Applies one party's messages to its side of a trade."""

from collections.abc import Sequence

from canonical.contracts.matching.engine.admission import (
    COUNTERPARTY,
    AdmittedMessage,
    RejectedError,
    ResponseMessage,
    StatementMessage,
    reject,
)
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.calculation import build_adoption
from canonical.contracts.matching.engine.context import Context
from canonical.contracts.matching.engine.effects import Effects, empty_side
from canonical.contracts.matching.engine.executions import list_reports
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.figures import format_line
from canonical.contracts.matching.engine.grouping import SideSearch, find_duplicate_account
from canonical.contracts.matching.engine.lapses import lapse_affirmed_lines, lapse_responses
from canonical.contracts.matching.engine.lifecycle import NEEDS_CONSENT, TRANSITIONS, Event, Phase
from canonical.contracts.matching.engine.order_shares import (
    check_unshared,
    follow_changes,
    is_bust,
    is_left_out,
    rejoin_reports,
)
from canonical.contracts.matching.engine.order_totals import changes_report, find_share, is_report
from canonical.contracts.matching.engine.references import check_unconfirmed
from canonical.contracts.matching.engine.repetition import (
    Singles,
    carry_repetitions,
    drop_confirmed,
    drop_from_reports,
    find_reported_side,
    get_part_key,
    is_spare,
    map_singles,
    note_repetition,
    take_uncited_singles,
)
from canonical.contracts.matching.engine.responses import ANSWERED_KINDS, apply_response
from canonical.contracts.matching.engine.side import SupersededPart, TradeSide
from canonical.contracts.matching.engine.single_funds import absorb_side, is_split_up, total_investor_block
from canonical.contracts.matching.engine.statement import (
    Adjustment,
    Reason,
    Statement,
    collect_accounts,
    list_funds,
    list_given_links,
    read_statement,
)
from canonical.contracts.matching.engine.storage import (
    Header,
    Line,
    MessageRecord,
    Response,
    account_key,
    drop_details,
    group_links,
)
from canonical.contracts.matching.engine.supersession import (
    drop_consented,
    drop_notice,
    find_superseded_parts,
    forget_parts,
    has_own_block,
    is_redundant,
    is_removed,
    select_added,
    select_consented,
    select_fund,
    total_consented_block,
)
from canonical.contracts.matching.engine.trade import read_trade
from canonical.identifiers import FundAccount
from canonical.message import CalculationRequest, Cancellation, Kind, Message, Role
from canonical.problems import Rule
from canonical.source import Source


class ConsentNeededError(RejectedError):
    """A message would change an agreed trade. The entry is then applied as a change request instead."""

    def __init__(self, side: TradeSide, field: str, reference: str) -> None:
        super().__init__(*reject(field, reference, Rule.NOT_ALLOWED, NEEDS_CONSENT).problems)
        self.side = side.id


class Processor:
    """Applies the messages of one submission in order. Its statements all go to one side."""

    def __init__(
        self,
        book: Book,
        context: Context,
        effects: Effects,
        messages: Sequence[Message],
        side: str | None = None,
    ) -> None:
        self._book, self._context, self._effects, self._messages = book, context, effects, messages
        self._side = side
        self._singles: Singles | None = None  # those of the agreed report that the submission withdraws
        self._replaced: dict[str, dict[Kind, str]] = {}
        self._withdrawn: list[Header] = []

    def process(self, incoming: AdmittedMessage) -> None:
        """Apply a message. Raises RejectedError, after which the book must be discarded."""
        message, source = incoming.message, incoming.source
        if self._change_share(incoming):
            return
        target = self._replace(message.replaces, source) if message.replaces is not None else self._side
        if isinstance(message, StatementMessage):
            side = self._add_statement(incoming, message, self._book.find(target)).id
        elif isinstance(message, Cancellation):
            side = self._cancel(message, source)
        elif isinstance(message, CalculationRequest):
            side = self._request_calculation(message, source, incoming.position).id
        else:
            assert isinstance(message, ResponseMessage), "reminders and change responses do not come here"
            side = apply_response(self._book, self._context, message, source).id
        self._book.record_message(incoming, side)
        if (changed := self._book.find(side)) is not None and changed.phase is Phase.AMENDING:
            follow_changes(self._book, changed)

    def _change_share(self, incoming: AdmittedMessage) -> bool:
        """Carry out a later report in a trade that shares its order's. Return False for any other message."""
        book, message, source = self._book, incoming.message, incoming.source
        side = book.find(self._side)
        if side is None or side.phase is not Phase.AMENDING or not find_share(side):
            return False
        if len(self._messages) > 1 or not (is_report(message) or changes_report(book, [message])):
            return False
        book.record_message(incoming, side.id)
        new = read_statement(message, source) if is_report(message) else None
        if new is None or is_left_out(book, side, new):
            empty_side(book, self._effects, side, source)
        else:
            follow_changes(book, side, new)
        return True

    def _add_statement(
        self, incoming: AdmittedMessage, message: StatementMessage, side: TradeSide | None
    ) -> TradeSide:
        book, new = self._book, read_statement(message, incoming.source)
        responses = list[Response]()
        given = group_links(list_given_links(message)) if side is None else {}
        is_loose = side is None or (not message.links and _was_loose(book, side))
        if is_loose and new.is_single and (reported := find_reported_side(book, new, given)):
            if side is not None:
                absorb_side(book, reported, side)
            side = reported
            statements, responses = drop_from_reports(side, new)
            if side.is_locked:
                note_repetition(side, new)
                self._effects.repetitions.append((side.id, new))
                return side
            book.restate(side, statements)
        if side is None:
            search = SideSearch(book, new, given, self._messages)
            if (side := search.find_side()) is None:
                check_unconfirmed(book, self._messages)
                side = book.open_side(incoming, message.terms)
                if search.allocation is not None and search.allocation.counterpart is None:
                    book.pair(side, search.allocation)
            if search.continues_block:
                self._effects.continued.append(side.id)
        self._join(side, message, new)
        book.add_responses(side, responses)
        self._side = side.id
        return side

    def _join(self, side: TradeSide, message: StatementMessage, new: Statement) -> None:
        """Add a statement to a side, so that each part counts once."""
        book = self._book
        if new.is_report:
            if book.has(Feature.SAME_TRADE) and not (side.stored.statements or message.links):
                take_uncited_singles(book, side, new)
            if self._singles is not None:
                new = carry_repetitions(book, side, self._singles, new)
            new = drop_confirmed(new, side)
        if (code := find_duplicate_account(side, new)) is not None:
            text = "another of your messages for this block has this account: replace or cancel that one"
            raise reject("account", code, Rule.DUPLICATE, text)
        if message.replaces is None and (added := select_added(side, new)):
            _check_unlocked(side, "reference", message.reference)
            drop_consented(book, side, added, (), new.source)
        if message.block is not None:
            side.content.summed_quantity = None
        if book.has(Feature.ORDER_TOTALS):
            report = new if len(self._messages) == 1 and is_report(message) else None
            rejoin_reports(book, side, self._effects.reports.pop(side.id, ()), report)
        book.restate(side, (*side.statements, new))
        if new.lines and side.superseded is not None:
            total_consented_block(book, side)
        elif is_split_up(side.headers):
            total_investor_block(book, side)

    def _replace(self, reference: str, by: Source) -> str:
        """Withdraw all that the replaced raw message stated. Return the side for its replacement."""
        if reference not in self._replaced:
            records = self._list_in_force(by.author, reference)
            if any(
                isinstance(one, StatementMessage) and one.block and list_funds(one) for one in self._messages
            ):
                records = records or self._list_superseded(by.author, reference)
            if not records and (
                side := self._replace_consented(reference, by) or self._replace_notice(reference, by)
            ):
                self._replaced[reference] = {by.kind: side.id}
                return side.id
            kinds = [one.kind for one in self._messages if one.replaces == reference]
            if not (raws := [one.source.raw for one in records if one.source.kind in kinds]):
                raise _reject_not_in_force("replaces", reference)
            records = [one for one in records if one.source.raw in raws]
            for record in records:
                self._withdraw(record, by, "replaces")
            self._replaced[reference] = {one.source.kind: one.half for one in records}
        sides = self._replaced[reference]
        return sides.get(by.kind) or next(iter(sides.values()))

    def _list_in_force(self, author: Role, reference: str) -> list[MessageRecord]:
        """List the messages in force with a reference, except those that stand for a consent."""
        return [
            one
            for one in self._book.register.list_in_force(author, reference)
            if (side := self._book.find(one.half)) is None or one.source not in side.restatements
        ]

    def _replace_notice(self, reference: str, by: Source) -> TradeSide | None:
        """Withdraw a superseded notice that came without funds."""
        kinds = {one.source.kind for one in self._book.register.list_records(by.author, reference)}
        if kinds | {by.kind} != {Kind.EXECUTION_NOTICE} or not (
            found := self._list_superseded(by.author, reference)
        ):
            return None
        side = self._book.get(found[0].half)
        _check_unlocked(side, "replaces", reference)
        drop_notice(self._book, side, found[0].source)
        return side

    def _replace_consented(self, reference: str, by: Source) -> TradeSide | None:
        """Withdraw the lines of a consent that a superseded message about single funds stands for."""
        funds = [fund for one in self._messages if one.replaces == reference for fund in list_funds(one)]
        if not funds or (found := find_superseded_parts(self._book, by.author, reference)) is None:
            return None
        side, parts = found
        _check_unlocked(side, "replaces", reference)
        lines = select_consented(side, ((one.account, one.price) for one in parts))
        accounts = {line.account for line in lines.values()}
        others = (get_part_key(line) for line in map(format_line, funds) if line.account not in accounts)
        drop_consented(self._book, side, lines | select_consented(side, others), parts, by)
        return side

    def _cancel_consented(self, message: Cancellation, by: Source) -> TradeSide | None:
        """Cancel the lines of a consent that a superseded message about single funds stands for."""
        book, only = self._book, message.account
        if (found := find_superseded_parts(book, by.author, message.cancels)) is None:
            return None
        side, parts = found[0], [one for one in found[1] if only is None or one.account == account_key(only)]
        if parts and all(is_redundant(side, one) for one in parts) and side.is_locked:
            forget_parts(book, side, parts)
            self._effects.cancellations.setdefault(side.id, []).append(by)
            return side
        if not (lines := select_consented(side, ((one.account, one.price) for one in parts))):
            raise _reject_not_in_force("cancels", message.cancels)
        return self._cancel_lines(side, lines, parts, message, by)

    def _cancel_fund(self, message: Cancellation, by: Source) -> TradeSide | None:
        """Cancel one of a consent's several funds through a superseded message about the whole block."""
        if message.account is None or not self._book.has(Feature.NEEDLESS):
            return None
        if not (found := self._list_superseded(by.author, message.cancels)):
            return None
        side, account = self._book.get(found[0].half), account_key(message.account)
        if is_removed(side, account):  # the consent has done what this message asks for
            self._effects.cancellations.setdefault(side.id, []).append(by)
            return side
        if side.accounts == {account} or not (lines := select_fund(side, account)):
            return None
        return self._cancel_lines(side, lines, (), message, by)

    def _cancel_lines(
        self,
        side: TradeSide,
        lines: dict[int, Line],
        parts: Sequence[SupersededPart],
        message: Cancellation,
        by: Source,
    ) -> TradeSide:
        _check_unlocked(side, "cancels", message.cancels)
        drop_consented(self._book, side, lines, parts, by)
        self._effects.withdrawn_by[side.id] = by
        self._effects.cancellations.setdefault(side.id, []).append(by)
        self._effects.cancelled_funds.setdefault(side.id, []).extend((one, by) for one in lines.values())
        self._cancel_remains(side)
        self._side = side.id
        return side

    def _list_superseded(
        self, author: Role, reference: str, only: FundAccount | None = None
    ) -> list[MessageRecord]:
        """List the messages with a reference that stand for a consent. only: it must have no other fund."""
        return [
            one
            for one in self._book.register.list_records(author, reference)
            if (side := self._book.find(one.half))
            and side.resolve(one.source) != one.source
            and (only is None or side.accounts == {account_key(only)})
        ]

    def _withdraw(self, record: MessageRecord, by: Source, field: str) -> None:
        """End a message and its effects on both sides. field: "cancels" or "replaces", as `by` names it."""
        book, side = self._book, self._book.find(record.half)
        if side is None:
            book.register.retire(record.source)
            return
        # The trade does not rest on a spare message, so cancelling that needs no consent.
        if field == "cancels" and is_spare(book, side, record.source):
            book.register.retire(record.source)
            book.touch(side)
            return
        check_unshared(side, field, record.source)
        _check_unlocked(side, field, record.source.reference)

        source = side.resolve(record.source)
        book.register.retire(source)
        if (statement := side.find_statement(source)) is not None:
            self._withdrawn.append(statement.header)
            drop_details(book.state, side.id, statement.lines.values())
            is_consent = side.role is Role.BROKER and source != record.source
            # A replaced report outdates its single confirmations, as it does after agreement.
            is_redrafted = field == "replaces" and book.has(Feature.DRAFTS)
            if (statement.is_report or is_consent) and (side.phase is Phase.AMENDING or is_redrafted):
                self._singles = map_singles(book, side, statement)
        self._revert(side, source, by)
        if statement is not None:
            lapse_affirmed_lines(book, side, statement.lines.values())

    def _revert(self, side: TradeSide, source: Source, by: Source) -> None:
        """Take a message out of a side's trade, as a response, a statement and the cause of adjustments."""
        book = self._book
        side.content.responses = tuple(response for response in side.responses if response.source != source)
        # An affirmation or a consent also has an effect on its author's side.
        for party in book.list_pair(side):
            kept = tuple(stated.revert(source) for stated in party.statements if stated.source != source)
            # A consent is about the whole block, so only execution reports outlive it.
            if party.superseded is not None and party.superseded.consent == source:
                reports = _list_lasting_reports(book, party)
                _retire_all_but(book, party, reports)
                kept = tuple(stated for stated in kept if stated.source in reports)
            if party is side or kept != party.statements:
                book.restate(party, kept)
                total_investor_block(book, party)
                self._effects.withdrawn_by[party.id] = by

    def _cancel(self, message: Cancellation, by: Source) -> str:
        """Cancel the author's messages of every kind with a reference, or one fund of them."""
        if message.replaces is not None:
            text = "a cancellation cannot be replaced: to undo it, resend the message with a new reference"
            raise reject("replaces", message.replaces, Rule.NOT_ALLOWED, text)
        in_force = self._list_in_force(by.author, message.cancels)
        if not in_force and (side := self._cancel_consented(message, by) or self._cancel_fund(message, by)):
            return side.id
        records = [
            one
            for one in in_force or self._list_superseded(by.author, message.cancels, message.account)
            if one.source.kind is not Kind.CANCELLATION and self._cancel_one(one, message.account, by)
        ]
        if not records and (name := self._find_restated(message, by)) is not None:
            return name
        if not records and message.account is not None:
            text = "you have no message in force with this reference and fund: check both"
            raise reject("account", message.account.code, Rule.UNKNOWN_ACCOUNT, text)
        if not records:
            raise _reject_not_in_force("cancels", message.cancels)
        for name in dict.fromkeys(one.half for one in records):
            self._effects.cancellations.setdefault(name, []).append(by)
            if (side := self._book.find(name)) is not None:
                self._cancel_remains(side)
        self._side = next((one.half for one in records if one.source.kind not in ANSWERED_KINDS), self._side)
        return records[0].half

    def _find_restated(self, message: Cancellation, by: Source) -> str | None:
        """Find the side of a fund that the entry replaces, although its author has cancelled it already."""
        if message.account is None or not self._book.has(Feature.NEEDLESS):
            return None
        records = self._book.register.list_records(by.author, message.cancels)
        if not records or account_key(message.account) not in collect_accounts(self._messages):
            return None
        if (side := self._book.find(records[0].half)) is not None:
            _check_unlocked(side, "cancels", message.cancels)
            self._side = side.id
        return records[0].half

    def _cancel_one(self, record: MessageRecord, account: FundAccount | None, by: Source) -> bool:
        """Cancel a message or one of its funds. Return False if it has no such fund."""
        book = self._book
        side = book.find(record.half)
        statement = side.find_statement(side.resolve(record.source)) if side is not None else None
        stated = statement.lines if statement is not None else {}
        lines = {
            n: line for n, line in stated.items() if account is None or line.account == account_key(account)
        }
        if account is not None and not lines:
            return False
        if side is None or account is None or len(lines) == len(stated):
            self._withdraw(record, by, "cancels")
        else:
            _check_unlocked(side, "cancels", record.source.reference)
            if len(lines) > 1:
                text = "the message has this fund at several prices: cancel or replace the whole message"
                raise reject("account", account.code, Rule.NOT_ALLOWED, text)
            adjustment = Adjustment(reason=Reason.CANCELLED, by=by, dropped=tuple(lines))
            book.restate(
                side, [one.adjust(adjustment) if one is statement else one for one in side.statements]
            )
            total_investor_block(book, side)
            lapse_affirmed_lines(book, side, lines.values())
        self._effects.cancelled_funds.setdefault(record.half, []).extend(
            (line, by) for line in lines.values()
        )
        if side is not None and side.role is Role.INVESTOR and (broker := book.find(side.counterpart)):
            lapse_responses(book, broker, {line.account for line in lines.values()})
        return True

    def _cancel_remains(self, side: TradeSide) -> None:
        """Cancel what cannot stand alone: an adoption or consent, a second notice, or a busted trade."""
        book, remaining = self._book, set(side.sources)
        cancelled = [header for header in side.stored.statements if header.source not in remaining]
        # Only this submission counts, since a draft may have changed other messages before it.
        withdrawn = self._withdrawn if book.has(Feature.ORDER_TOTALS) else cancelled
        dependent_kinds = self._collect_dependent_kinds(side, withdrawn)
        reports = _list_lasting_reports(book, side)

        is_busted = len(self._messages) == len(withdrawn) == 1 and is_bust(side, withdrawn[0])
        goes_on = bool(side.lines or side.id in self._effects.reconfirming or reports)
        is_spent_consent = side.superseded is not None and not goes_on and not has_own_block(side)
        is_dependent = all(
            source.kind in dependent_kinds or _is_remainder(book, side, source) for source in side.sources
        )
        if is_busted or is_spent_consent or (cancelled and is_dependent):
            # The side ends. Its reports are set aside, for a new statement that may follow.
            self._effects.reports[side.id] = [
                report for report in side.statements if report.source in reports
            ]
            _retire_all_but(book, side, reports)
            book.restate(side, ())
        elif goes_on and not side.lines:
            # The whole block awaits new confirmations.
            side.content.summed_quantity = None
            book.restate(side, side.statements)
        elif side.superseded is not None:
            total_consented_block(book, side)

    def _collect_dependent_kinds(self, side: TradeSide, withdrawn: Sequence[Header]) -> set[Kind]:
        """Return the kinds of message that do not keep a side in force once some others are withdrawn."""
        # An adoption only gives the amounts for what its author has stated.
        dependent = {Kind.CALCULATION_REQUEST}
        # The broker has cancelled an agreed block with its funds, which a second notice only repeats.
        withdrawn_kinds = {header.source.kind for header in withdrawn}
        if side.phase is Phase.AMENDING and withdrawn_kinds >= {Kind.EXECUTION_NOTICE, Kind.CONFIRMATION}:
            dependent.add(Kind.EXECUTION_NOTICE)
        # The single confirmations only repeat the cancelled report.
        if self._singles is not None and not any(statement.is_report for statement in side.statements):
            dependent.add(Kind.CONFIRMATION)
        return dependent

    def _request_calculation(self, message: CalculationRequest, source: Source, position: int) -> TradeSide:
        """Note a request for the shared calculation, or let it replace the author's own amounts."""
        book, authors = self._book, (source.author, COUNTERPARTY[source.author])
        records = (one for author in authors for one in book.register.list_in_force(author, message.about))
        if (side := next(filter(None, (book.find(one.half) for one in records)), None)) is None:
            text = "neither party has a message in force with this reference: check it"
            raise reject("about", message.about, Rule.UNKNOWN_REFERENCE, text)
        if not message.adopts:
            self._effects.requests.append((side.id, message, source))
            return side
        if (own := book.find_by_role(side, source.author)) is None or not own.headers:
            text = "you have not stated this trade yet: send it, then adopt the calculation"
            raise reject("adopts", message.reference, Rule.NOT_ALLOWED, text)
        _check_unlocked(own, "about", message.about)
        book.keep_rules(own, position)  # an adoption is by the rules at its request, also in an agreed trade
        trade = read_trade(book, self._context, own)
        adoption = build_adoption(
            trade, trade.broker if own.role is Role.BROKER else trade.investor, message, source
        )
        book.register.retire(*(one.source for one in own.statements if one.has_amounts))
        book.restate(own, (*(one for one in own.statements if not one.has_amounts), adoption))
        return own


def _was_loose(book: Book, side: TradeSide) -> bool:
    """Return whether a side had only a replaced message and no trade, so that a report may take it."""
    is_alone = not (side.headers or side.counterpart or side.was_agreed)
    return book.has(Feature.SAME_TRADE) and is_alone and side.phase is Phase.OPEN


def _list_lasting_reports(book: Book, side: TradeSide) -> list[Source]:
    """List the execution reports that stay in force when the rest of a side ends (`ORDER_TOTALS`)."""
    if not book.has(Feature.ORDER_TOTALS):
        return []
    return [report.source for report in list_reports(side.headers)]


def _retire_all_but(book: Book, side: TradeSide, kept: Sequence[Source]) -> None:
    book.register.retire(*(source for source in side.sources if source not in kept), *side.restatements)


def _is_remainder(book: Book, side: TradeSide, source: Source) -> bool:
    """Return whether a message is the block that is left, which a node adds to one fund's cancellation."""
    if source.kind is not Kind.EXECUTION_NOTICE:
        return False
    return book.register.find(side.role, source.reference, Kind.CANCELLATION) is not None


def _check_unlocked(side: TradeSide, field: str, reference: str) -> None:
    """Raise ConsentNeededError unless a withdrawal leaves the trade in its phase."""
    if TRANSITIONS.get((side.phase, Event.WITHDRAW)) is not side.phase:
        raise ConsentNeededError(side, field, reference)


def _reject_not_in_force(field: str, reference: str) -> RejectedError:
    return reject(
        field, reference, Rule.UNKNOWN_REFERENCE, "you have no message in force with this reference"
    )
